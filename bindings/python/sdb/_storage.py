# SPDX-License-Identifier: Apache-2.0
"""The storage options of keyspaces."""

from typing import NamedTuple

from . import _native
from ._errors import OperationalError
from ._values import check_range

# In the order of sdb_engine and sdb_compression.
_ENGINES = ("btree", "lsm", "lsm-leveled", "lsm-tiered")
_COMPRESSIONS = ("none", "lz4", "zstd")


class KeyspaceStats(NamedTuple):
    """`stored_bytes` is what the pages take in the file, as far as they have been written."""

    engine: str
    compression: str
    page_bytes: int
    stored_bytes: int
    compactions: int


def stats(keyspace: _native.Keyspace) -> KeyspaceStats:
    engine, compression, *counts = _native.keyspace_stats(keyspace)
    return KeyspaceStats(_ENGINES[engine], _COMPRESSIONS[compression], *counts)


def _number(option: str, value: str | None, names: tuple[str, ...]) -> int:
    if value is not None and value not in names:
        raise ValueError(f"{option} must be one of {', '.join(names)}, got {value!r}")
    return names.index(value) if value else 0


def require(
    connection: _native.Connection, name: str, create: bool, engine: str | None,
    compression: str | None, level: int | None, filter_prefix: int | None,
) -> None:
    """Create a keyspace with the options that are not None, or check that it has them."""
    if all(option is None for option in (engine, compression, level, filter_prefix)):
        return
    stored = _native.keyspace_settings(connection, name, create, (
        _number("engine", engine, _ENGINES), _number("compression", compression, _COMPRESSIONS),
        0 if level is None else check_range("level", level, 1, 19),
        check_range("filter_prefix", filter_prefix or 0, 0, 255),
    ))
    for option, wanted, actual in (
        ("engine", engine, _ENGINES[stored[0]]),
        ("compression", compression, _COMPRESSIONS[stored[1]]),
        ("level", level, stored[2]),
        ("filter_prefix", filter_prefix, stored[3]),
    ):
        if wanted not in (None, actual):
            raise OperationalError(
                f"keyspace {name} already exists with {option}={actual!r}, not {wanted!r}"
            )
