# SPDX-License-Identifier: Apache-2.0
"""Keys of several typed fields (docs/engine/tuples.md)."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias

from . import _native
from ._values import Bytes

_Value: TypeAlias = None | int | float | Bytes


@dataclass(frozen=True, slots=True)
class Descending:
    """A field of a tuple key that sorts in reverse."""

    value: _Value


def _to_pair(field: _Value | Descending) -> tuple[_Value, bool]:
    value = field.value if isinstance(field, Descending) else field
    if isinstance(value, (bytes, bytearray, memoryview)):
        value = bytes(value)
    return value, isinstance(field, Descending)


def encode_tuple(fields: Sequence[_Value | Descending], /) -> bytes:
    """Return a key that sorts by its fields, with None < numbers < str < bytes.

    As a prefix, it selects exactly the keys that start with these fields. Equal numbers, such as
    1 and 1.0, give the same key. NaN and a result above 65,536 bytes raise ValueError.
    """
    if isinstance(fields, (str, bytes, bytearray, memoryview)) or not isinstance(fields, Sequence):
        raise TypeError(f"the fields must be a tuple or a list, got {type(fields).__name__}")
    return _native.encode_tuple(tuple(map(_to_pair, fields)))


def decode_tuple(key: Bytes, /) -> tuple[Any, ...]:
    """Return the fields of a key from encode_tuple. Any other key raises ValueError.

    A descending field is a Descending. A whole number that fits in 64 bits is an int.
    """
    return tuple(Descending(value) if descending else value
                 for value, descending in _native.decode_tuple(key))
