# SPDX-License-Identifier: Apache-2.0
"""The merge operators of sdb/kv.h, and the encoding of their operands."""

from typing import Any

from ._errors import DataError
from ._values import Bytes, check_range

OPERATORS = {"add": 1, "append": 2, "max": 3, "min": 4, "union": 5}
_SIZE_BYTES = 4


def to_bytes(data: Bytes) -> bytes:
    return data.encode() if isinstance(data, str) else memoryview(data).tobytes()


def encode_operand(operator: str, operand: Any) -> bytes:
    if operator not in OPERATORS:
        raise ValueError(f"operator must be one of {', '.join(OPERATORS)}, got {operator!r}")
    if operator == "add":
        return check_range("the operand", operand, -(2**63)).to_bytes(8, "little", signed=True)
    if operator != "union":
        return to_bytes(operand)
    if isinstance(operand, (str, bytes, bytearray, memoryview)):
        raise TypeError("the operand of union must be a collection of strings, not one string")
    members = sorted(set(map(to_bytes, operand)))
    return b"".join(len(member).to_bytes(_SIZE_BYTES, "little") + member for member in members)


def decode_counter(value: bytes) -> int:
    if len(value) != 8:
        raise DataError(f"a counter has 8 bytes, but this value has {len(value)}")
    return int.from_bytes(value, "little", signed=True)


def decode_set(value: bytes) -> list[bytes]:
    members: list[bytes] = []
    end = 0
    while end < len(value):
        start = end + _SIZE_BYTES
        end = start + int.from_bytes(value[end:start], "little")
        if end > len(value) or (members and value[start:end] <= members[-1]):
            raise DataError("the value is not a set of the union operator")
        members.append(value[start:end])
    return members
