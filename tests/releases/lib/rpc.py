"""As much of gRPC and protobuf as it takes to ask a controller without generated code, which would be today's."""

import socket
import struct
from typing import Any

from .programs import TIMEOUT

Fields = dict[int, list[Any]]
# For each message, by the numbers of its fields: their name, the name of their type, and its code.
Messages = dict[str, dict[int, tuple[str, str, int]]]

DATA, HEADERS, RST_STREAM, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
TYPE_STRING, TYPE_MESSAGE = 9, 11


def varint(data: bytes, at: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        value, shift, at = value | (data[at] & 127) << shift, shift + 7, at + 1
        if data[at - 1] < 128:
            return value, at


def fields(data: bytes) -> Fields:
    found: Fields = {}
    at = 0
    while at < len(data):
        key, at = varint(data, at)
        value: int | bytes
        if key & 7 == 0:
            value, at = varint(data, at)
        else:
            size, at = varint(data, at) if key & 7 == 2 else (8 if key & 7 == 1 else 4, at)
            value, at = data[at : at + size], at + size
        found.setdefault(key >> 3, []).append(value)
    return found


def as_varint(value: int) -> bytes:
    if value < 128:
        return bytes([value])
    return bytes([value & 127 | 128]) + as_varint(value >> 7)


def field(number: int, data: bytes) -> bytes:
    return as_varint(number << 3 | 2) + as_varint(len(data)) + data


def number_field(number: int, value: int) -> bytes:
    return as_varint(number << 3) + as_varint(value)


def fixed64_field(number: int, value: int) -> bytes:
    return as_varint(number << 3 | 1) + value.to_bytes(8, "little")


def frame(kind: int, flags: int, stream: int, data: bytes) -> bytes:
    return len(data).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + data


def call(address: str, path: str, request: bytes) -> bytes | None:
    """The first message of the answer; None if the call is refused."""
    headers = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "localhost"}
    headers |= {"content-type": "application/grpc", "te": "trailers"}
    head = b"".join(b"\0" + bytes([len(k)]) + k.encode() + bytes([len(v)]) + v.encode() for k, v in headers.items())
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout=TIMEOUT) as link:
        link.sendall(
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
            + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 1 << 24))
            + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 24))
            + frame(HEADERS, 4, 1, head)
            + frame(DATA, 1, 1, struct.pack(">BI", 0, len(request)) + request)
        )
        reader, body = link.makefile("rb"), b""
        while len(top := reader.read(9)) == 9:
            data, kind, flags = reader.read(int.from_bytes(top[:3], "big")), top[3], top[4]
            if kind == SETTINGS and not flags & 1:
                link.sendall(frame(SETTINGS, 1, 0, b""))
            body += data if kind == DATA else b""
            if len(body) >= 5 and len(body) >= 5 + (size := int.from_bytes(body[1:5], "big")):
                return body[5 : 5 + size]
            if kind in (RST_STREAM, GOAWAY) or kind in (DATA, HEADERS) and flags & 1:
                break
    return None


def text(one: Fields, number: int = 1) -> str:
    return str(one.get(number, [b""])[0].decode())


def protocol(address: str) -> tuple[set[str], Messages]:
    """What a controller describes by reflection: as lines of its surface, and to decode its answers."""
    lines: set[str] = set()
    messages: Messages = {}

    def enum(scope: str, one: Fields) -> None:
        for value in map(fields, one.get(2, [])):
            lines.add(f"grpc enum {scope}.{text(one)} {text(value)}={value.get(2, [0])[0]}")

    def message(scope: str, one: Fields) -> None:
        name = f"{scope}.{text(one)}"
        messages[name] = {}
        for own in map(fields, one.get(2, [])):
            number, is_repeated, code = own[3][0], own[4][0] == 3, own[5][0]
            messages[name][number] = (text(own), text(own, 6), code)
            kind = "repeated " * is_repeated + (text(own, 6) or f"type{code}")
            lines.add(f"grpc field {name}.{text(own)}={number} {kind}")
        for inner in one.get(3, []):
            message(name, fields(inner))
        for inner in one.get(4, []):
            enum(name, fields(inner))

    asks, seen = [field(4, b"forge.Forge"), field(4, b"site.Site")], set()
    while asks:
        answer = fields(call(address, "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", asks.pop()) or b"")
        for file in map(fields, fields(answer.get(4, [b""])[0]).get(1, [])):
            scope = "." + text(file, 2)
            asks += [field(3, other) for other in file.get(3, []) if other not in seen]
            seen.update(file.get(3, []))
            for one in file.get(4, []):
                message(scope, fields(one))
            for one in file.get(5, []):
                enum(scope, fields(one))
            for service in map(fields, file.get(6, [])):
                for method in map(fields, service.get(2, [])):
                    result = "stream " * method.get(6, [0])[0] + text(method, 3)
                    lines.add(f"grpc method {scope}.{text(service)}/{text(method)}({text(method, 2)}) {result}")
    return {line for line in lines if not line.split()[2].startswith(".google.")}, messages


def decoded(messages: Messages, kind: str, data: bytes) -> dict[str, list[Any]]:
    def value(raw: Any, inner: str, code: int) -> Any:
        if code == TYPE_MESSAGE:
            return decoded(messages, inner, raw)
        return raw.decode() if code == TYPE_STRING else raw if isinstance(raw, int) else raw.hex()

    found = {}
    for number, values in fields(data).items():
        name, inner, code = messages.get(kind, {}).get(number, (str(number), "", 0))
        found[name] = [value(raw, inner, code) for raw in values]
    return found
