# SPDX-License-Identifier: Apache-2.0
"""Generates the calls of `.blob` directives."""

from typing import NamedTuple

from dml import Dml
from vocabulary import BULK_TYPES, CHUNK, LARGE_VALUES


class Handle(NamedTuple):
    opening: str  # the call that opens it
    writes: bool
    size: int
    sizes: dict[int, int]  # of the text and blobs of its column, by rowid


class BlobHandles:
    def __init__(self, owner: Dml) -> None:
        self.owner, self.model, self.data = owner, owner.model, owner.data

    def _may_write(self, table: str) -> bool:
        """See NOT_GENERATED in accepted.py."""
        indexes = self.model.ask(f"PRAGMA index_list({table})")
        keys = [key for i in indexes for key in self.model.ask(f"PRAGMA index_info({i[1]})")]
        return not any(index[4] for index in indexes) and all(key[2] for key in keys)

    def choose(self) -> Handle | None:
        """Prefers large values. Returns None if the chosen table has no text or blob."""
        table = self.data.choice(self.owner.tables())
        kinds = BULK_TYPES if "alter" in self.owner.features else LARGE_VALUES  # NOT_GENERATED
        columns = [c.name for c in self.model.writable(table) if c.kind in kinds]
        if not columns or self.model.columns(table) != self.model.writable(table):
            return None
        column = self.data.choice(columns)
        sizes = dict(self.model.query(
            f"SELECT rowid, length(CAST({column} AS BLOB)) FROM {table} "
            f"WHERE typeof({column}) IN ('text', 'blob') ORDER BY 2 DESC, 1 LIMIT 4"))
        if not sizes:
            return None
        rowid = self.data.choice(list(sizes))
        writes = self._may_write(table) and self.data.random() < 0.85
        place = f"{self.model.schema_of(table)}:{table}:{column}:{rowid}"
        return Handle(f"{'open' if writes else 'view'}:{place}", writes, sizes[rowid], sizes)

    def _piece(self, size: int) -> str:
        """Pieces often end at the edge of a chunk or of the value, and some are out of range."""
        edges = [0, size] + [at + by for at in range(CHUNK, size, CHUNK) for by in (-1, 0, 0)]
        start, end = sorted(self.data.choice(edges + [self.data.randint(0, size)] * 2)
                            for _ in range(2))
        return f"{start}:{min(end - start, 3 * CHUNK) + (self.data.random() < 0.05)}"

    def calls(self, handle: Handle) -> str:
        """A hook hears of consecutive writes only once, so with one there is a single write."""
        size, text = handle.size, ""
        writes_left = 1 if "hooks" in self.owner.features else 4
        for _ in range(self.data.randint(1, 4)):
            call = self.data.choice(["read", "write", "write", "write", "zero", "reopen"])
            if call == "reopen":
                rowid = self.data.choice([*handle.sizes, 99])
                size = handle.sizes.get(rowid, 0)
                text += f"« reopen:{rowid}»"
            elif call == "read" or not handle.writes or not writes_left:
                text += f"« read:{self._piece(size)}»"
            else:
                writes_left -= 1
                text += f"« {call}:{self._piece(size)}»"
        return text
