# SPDX-License-Identifier: Apache-2.0
"""The types of vector columns, and their values as lists, for the ORMs (docs/format/vector.md)."""

import json
import re
import struct
from typing import Any, NamedTuple

from ._vector import vector

MAX_DIMENSIONS = 16_000
_MAX_NUMBER_SIZE = 64

# By the name of a type: the format of its elements.
_FORMATS = {
    "VECTOR": "float32", "F32_BLOB": "float32", "FLOAT32": "float32",
    "HALFVEC": "float16", "F16_BLOB": "float16", "FLOAT16": "float16",
    "BIT": "bit", "F1BIT_BLOB": "bit", "FLOAT1BIT": "bit", "INT8VEC": "int8",
    "F64_BLOB": "float64", "FLOAT64": "float64", "FB16_BLOB": "bfloat16", "FLOATB16": "bfloat16",
    "F8_BLOB": "float8", "FLOAT8": "float8",
}
_TYPE = re.compile(r"\s*(\w+)\s*(?:\(\s*([0-9]{1,5})\s*\)\s*)?")


class ColumnType(NamedTuple):
    name: str
    format: str
    dimensions: int | None

    @property
    def is_number_in_plain_table(self) -> bool:
        is_small = (self.dimensions or 0) <= _MAX_NUMBER_SIZE
        return self.name == "FLOAT8" or (
            is_small and self.name in ("BIT", "FLOAT16", "FLOAT32", "FLOAT64"))


def parse_type(declared: str) -> ColumnType | None:
    """Return the vector type that a column's declared type names, if any."""
    parts = _TYPE.fullmatch(declared.upper())
    if not parts or parts[1] not in _FORMATS:
        return None
    if parts[2] is None:
        return ColumnType("VECTOR", "float32", None) if parts[1] == "VECTOR" else None
    dimensions = int(parts[2])
    is_valid = 1 <= dimensions <= MAX_DIMENSIONS
    return ColumnType(parts[1], _FORMATS[parts[1]], dimensions) if is_valid else None


def check_dimensions(dimensions: int | None) -> int | None:
    if dimensions is not None and (
        not isinstance(dimensions, int) or not 1 <= dimensions <= MAX_DIMENSIONS
    ):
        raise ValueError(f"a vector has 1 to {MAX_DIMENSIONS} dimensions, got {dimensions!r}")
    return dimensions


def declare(format: str, dimensions: int | None) -> str:
    """Return a type that is a vector in every kind of table."""
    name = next(name for name, its_format in _FORMATS.items() if its_format == format)
    if dimensions is None:
        return name
    if ColumnType(name, format, dimensions).is_number_in_plain_table:
        name = "F1BIT_BLOB"
    return f"{name}({dimensions})"


def as_list(values: Any) -> Any:
    """Return an array or a tuple as a list, and anything else as it is."""
    if isinstance(values, tuple):
        return list(values)
    is_array = hasattr(values, "tolist") and not isinstance(values, memoryview)
    return values.tolist() if is_array else values


def encode(values: Any, format: str) -> Any:
    """Return a sequence as a blob. Blobs and JSON text are left for the database to check."""
    if format == "bit" and isinstance(values, str) and re.fullmatch("[01]+", values):
        values = [digit == "1" for digit in values]
    if values is None or isinstance(values, (str, bytes, bytearray, memoryview)):
        return values
    values = as_list(values)
    if not isinstance(values, list):
        raise ValueError(f"a vector must be a sequence of numbers, got {type(values).__name__}")
    check_dimensions(len(values))
    if format == "bit":
        if any(bit not in (0, 1) for bit in values):
            raise ValueError("the elements of a bit vector must be 0 or 1")
        return vector(memoryview(bytes(map(bool, values))).cast("?"))
    try:
        if format == "float16":
            return struct.pack(f"<{len(values)}e", *values) + b"\x05"
        if format == "int8":
            return vector(memoryview(struct.pack(f"{len(values)}b", *values)).cast("b"))
        return vector(values)
    except (struct.error, OverflowError) as error:
        raise ValueError(f"a vector has an element that is no {format}: {error}") from None


def _unpack(code: str, data: bytes) -> list[Any]:
    return list(struct.unpack(f"<{len(data) // struct.calcsize(code)}{code}", data))


def _blob_elements(blob: bytes) -> list[Any]:
    if len(blob) % 2 == 0:
        return _unpack("f", blob)
    data, trailer = blob[:-1], blob[-1]
    if code := {1: "f", 2: "d", 5: "e"}.get(trailer):
        return _unpack(code, data)
    if trailer == 3:
        return [data[i // 8] >> i % 8 & 1 for i in range(8 * len(data) - data[-1])]
    if trailer == 4:
        scale, offset = _unpack("f", data[-10:-2])
        return [scale * byte + offset for byte in data[: -10 - data[-1]]]
    if trailer == 6:
        return _unpack("f", b"".join(b"\0\0" + data[i : i + 2] for i in range(0, len(data), 2)))
    if trailer == 16:
        return _unpack("b", data[: len(data) - data[-1]])
    raise ValueError(f"unknown format {trailer}")


def decode(stored: Any, format: str) -> Any:
    """Return a list of numbers, or for bits a string such as "0110".

    A plain table stores a vector as it was given, so `stored` can be text or have any format.
    """
    if not isinstance(stored, (str, bytes)):
        return stored
    if format == "bit" and isinstance(stored, str) and re.fullmatch("[01]+", stored):
        return stored
    try:
        if isinstance(stored, bytes):
            elements = _blob_elements(stored)
        else:
            elements = json.loads(stored, parse_int=float)
            if not isinstance(elements, list) or not all(type(x) is float for x in elements):
                raise ValueError("expected an array of numbers")
        if format == "bit":
            return "".join("1" if element > 0 else "0" for element in elements)
        return list(map(int if format == "int8" else float, elements))
    except (ValueError, IndexError, OverflowError, RecursionError, struct.error) as error:
        raise ValueError(f"{stored[:40]!r} is not a vector: {error}") from None


def effort_literal(effort: float) -> str:
    """The planner uses an index only if a distance's third argument is a literal."""
    if not 0 < effort <= 1_000_000:
        raise ValueError(f"effort must be above 0 and at most 1000000, got {effort!r}")
    return repr(float(effort))
