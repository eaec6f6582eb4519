"""Compares the signatures of a workspace's public items, from rustdoc's JSON.

cargo-semver-checks does not compare the types of parameters, results and fields, nor most implementations of traits,
and it does not follow a re-export into another crate.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# These keys of the JSON would only make a signature longer.
WRAPPERS = ("resolved_path", "primitive", "generic", "type", "angle_bracketed", "args")
# The parts of each kind of item that callers depend on. Members are items of their own.
COMPARED = {
    "struct": ("generics",),
    "enum": ("generics",),
    "trait": ("generics", "bounds"),
    "type_alias": ("generics", "type"),
    "constant": ("type",),
    "static": ("type",),
    "assoc_const": ("type",),
    "assoc_type": ("generics", "bounds", "type"),
}


@dataclass(frozen=True)
class Definition:
    """Where an item is defined. This identifies it across the crates of one build."""

    kind: str
    path: tuple[str, ...]


class Crate:
    def __init__(self, file: Path) -> None:
        document = json.loads(file.read_text())
        self.items = {int(key): Item(self, value) for key, value in document["index"].items()}
        self.definitions = {
            int(key): Definition(value["kind"], tuple(value["path"])) for key, value in document["paths"].items()
        }
        self.root = self.items[document["root"]]

    def find(self, ids: list[int]) -> list["Item"]:
        return [self.items[key] for key in ids if key in self.items]


class Item:
    def __init__(self, crate: Crate, data: dict[str, Any]) -> None:
        self.crate = crate
        self.id: int = data["id"]
        self.name: str = data["name"]
        # Variants and the members of traits have the visibility `default`.
        self.is_public = data["visibility"] in ("public", "default")
        [(self.kind, self.inner)] = data["inner"].items()

    def members(self) -> list["Item"]:
        """Returns its public fields, variants or associated items."""
        ids = []
        if self.kind in ("module", "trait", "impl"):
            ids = self.inner["items"]
        elif self.kind == "enum":
            ids = self.inner["variants"]
        elif self.kind in ("struct", "variant") and isinstance(self.inner["kind"], dict):
            [fields] = self.inner["kind"].values()
            ids = fields if isinstance(fields, list) else fields["fields"]
        return [member for member in self.crate.find(ids) if member.is_public]


class Api:
    """The public items of all crates whose JSON is in a directory."""

    def __init__(self, directory: Path) -> None:
        crates = [Crate(file) for file in sorted(directory.glob("*.json"))]
        self.defined = {
            definition: crate.items[key]
            for crate in crates
            for key, definition in crate.definitions.items()
            if key in crate.items and definition.path[0] == crate.root.name
        }
        # A function and a module can have one path, so a key is a kind and a path, as in `struct rules::Snapshot`.
        self.exports: dict[str, Definition] = {}
        for crate in crates:
            self.export(crate.root, crate.root.name)

    def export(self, module: Item, path: str) -> None:
        for item in module.members():
            is_use = item.kind == "use"
            definition = item.crate.definitions.get(item.inner["id"] if is_use else item.id)
            if definition is None:
                continue
            target = self.defined.get(definition)
            if is_use and item.inner["is_glob"] and target:
                self.export(target, path)
                continue
            item_path = f"{path}::{item.inner['name'] if is_use else item.name}"
            self.exports[f"{definition.kind} {item_path}"] = definition
            if target and target.kind == "module":
                self.export(target, item_path)


class Signatures:
    """Writes signatures as text. A type is named by a path that both builds export, so it may move or be renamed."""

    def __init__(self, api: Api, shared_exports: list[str]) -> None:
        self.api = api
        self.names = {api.exports[export]: export.split()[1] for export in shared_exports}

    def of_export(self, export: str) -> dict[str, str]:
        definition = self.api.exports[export]
        item = self.api.defined.get(definition)
        if item is None:
            return {export: definition.path[-1]}
        if item.kind == "module":
            return {}
        return dict(self.of_item(item, self.names[definition]))

    def of_item(self, item: Item, path: str) -> Iterator[tuple[str, str]]:
        yield f"{item.kind} {path}", self.text(item.crate, compared_parts(item))
        for member in item.members():
            yield from self.of_item(member, f"{path}::{member.name}")
        if item.kind in ("struct", "enum"):
            for block in item.crate.find(item.inner["impls"]):
                yield from self.of_impl(block, path)

    def of_impl(self, block: Item, path: str) -> Iterator[tuple[str, str]]:
        if block.inner["is_synthetic"]:
            return
        if block.inner["blanket_impl"]:
            yield from self.of_blanket_impl(block)
            return
        members = block.members()
        if trait := block.inner["trait"]:
            if self.names_private_item(block.crate, [trait, block.inner["for"]]):
                return
            path = f"{self.text(block.crate, trait)} for {self.text(block.crate, block.inner['for'])}"
            yield f"impl {path}", self.text(block.crate, block.inner["generics"])
            # The trait fixes the signatures of the methods.
            members = [member for member in members if member.kind == "assoc_type"]
        for member in members:
            yield from self.of_item(member, f"{path}::{member.name}")

    def of_blanket_impl(self, block: Item) -> Iterator[tuple[str, str]]:
        """To a caller, a trait of the workspace is the same whether a type has it by itself or through a blanket."""
        trait = block.inner["trait"]
        definition = block.crate.definitions.get(trait["id"])
        if definition in self.api.defined and definition in self.names:
            yield f"impl {self.text(block.crate, trait)} for {self.text(block.crate, block.inner['for'])}", ""

    def names_private_item(self, crate: Crate, value: Any) -> bool:
        if isinstance(value, dict):
            definition = crate.definitions.get(value.get("id", -1))
            if definition in self.api.defined and definition not in self.names:
                return True
            value = list(value.values())
        return isinstance(value, list) and any(self.names_private_item(crate, part) for part in value)

    def text(self, crate: Crate, value: Any) -> str:
        if isinstance(value, list):
            return ", ".join(self.text(crate, part) for part in value)
        if not isinstance(value, dict):
            return str(value)
        if "id" in value:
            definition = crate.definitions.get(value["id"])
            name = value["path"]
            if definition:
                name = self.names.get(definition, f"{definition.path[0]}::{definition.path[-1]}")
            return f"{name}<{self.text(crate, value['args'])}>" if value["args"] else str(name)
        if value.get("tuple") == []:
            return "()"
        parts = {key: self.text(crate, part) for key, part in value.items() if part}
        return " ".join(text if key in WRAPPERS else f"{key}({text})" for key, text in parts.items() if text)


def compared_parts(item: Item) -> Any:
    if item.kind == "struct_field":
        return item.inner
    if item.kind != "function":
        return {part: item.inner[part] for part in COMPARED.get(item.kind, ())}
    # The compiler makes a generic parameter for each `impl Trait`, and names it as the source spells it.
    generics = [generic for generic in item.inner["generics"]["params"] if not generic["name"].startswith("impl ")]
    return {
        "async": item.inner["header"]["is_async"],
        "generics": generics,
        "takes": [parameter_type for _, parameter_type in item.inner["sig"]["inputs"]],
        "returns": item.inner["sig"]["output"],
        "where": item.inner["generics"]["where_predicates"],
    }


def differences(released_dir: Path, current_dir: Path) -> list[str]:
    """Returns the released items that are gone or have another signature."""
    released = Api(released_dir)
    current = Api(current_dir)
    faults = {f"gone: {export}" for export in released.exports.keys() - current.exports.keys()}
    # The last path of an item names it, so the shortest comes last.
    shared = sorted(released.exports.keys() & current.exports.keys(), key=lambda export: (-len(export), export))
    released_signatures = Signatures(released, shared)
    current_signatures = Signatures(current, shared)
    for export in shared:
        now = current_signatures.of_export(export)
        for name, signature in released_signatures.of_export(export).items():
            if name not in now:
                faults.add(f"gone: {name}")
            elif now[name] != signature:
                faults.add(f"changed: {name}\n    was {signature}\n    is  {now[name]}")
    return sorted(faults)
