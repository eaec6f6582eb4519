"""The routes, parameters, statuses and JSON fields of an OpenAPI document, as lines."""

from collections.abc import Iterator
from typing import Any


def type_of(schema: dict[str, Any]) -> str:
    if "$ref" in schema:
        return str(schema["$ref"].rsplit("/", 1)[1])
    if "items" in schema:
        return f"list of {type_of(schema['items'])}"
    if isinstance(schema.get("additionalProperties"), dict):
        return f"map of {type_of(schema['additionalProperties'])}"
    alternatives = [one for key in ("allOf", "anyOf", "oneOf") for one in schema.get(key, [])]
    return " or ".join(map(type_of, alternatives)) or str(schema.get("type", "any"))


def of_schema(where: str, schema: dict[str, Any]) -> Iterator[str]:
    yield f"{where} {type_of(schema)}"
    yield from (f"{where}={value}" for value in schema.get("enum", []))
    for name, field in schema.get("properties", {}).items():
        yield from of_schema(f"{where}.{name}", field)


def of_operation(route: str, operation: dict[str, Any]) -> Iterator[str]:
    # Generated clients name their methods by it.
    yield f"{route} is {operation['operationId']}"
    for parameter in operation.get("parameters", []):
        if "$ref" in parameter:
            yield f"{route} takes {type_of(parameter)}"
        else:
            yield from of_schema(f"{route} {parameter['in']} {parameter['name']}", parameter["schema"])
    successes = {status: answer for status, answer in operation["responses"].items() if status.startswith("2")}
    yield from (f"{route} {status}" for status in successes)
    for part, message in ({"body": operation.get("requestBody", {})} | successes).items():
        for media, content in message.get("content", {}).items():
            yield from of_schema(f"{route} {part} {media}", content["schema"])


def surface(document: dict[str, Any]) -> set[str]:
    lines: set[str] = set()
    for path, operations in document.get("paths", {}).items():
        for method, operation in operations.items():
            lines.update(of_operation(f"http {method.upper()} {path}", operation))
    for name, schema in document.get("components", {}).get("schemas", {}).items():
        lines.update(of_schema(f"http json {name}", schema))
    return lines
