# SPDX-License-Identifier: Apache-2.0
"""The key-value jobs, the sizes of their data, and the engines that take turns at each."""
from dataclasses import dataclass
from typing import NamedTuple

MMAP, NO_LOG = "--mmap_read", "--disable_wal"
PREVIOUS = "previous "  # before the name of an engine of the earlier release
PEERS = {"sdb": "lmdb", "sdb-lsm": "rocksdb"}
ENGINES = ["sdb-lsm", "sdb", "rocksdb", "lmdb"]
B_TREES = ["sdb", "lmdb"]
VECTOR_MEMTABLE = "memtable=vector;allow_concurrent_memtable_write=false;"
KEY_SIZE = 20


class Size(NamedTuple):
    label: str
    budget_share: float  # of --cache-mb
    data_per_budget: float


SIZES = {"cached": Size("in the cache", 1, 0.4), "ram": Size("in RAM", 1, 3.75),
         "10x": Size("beyond RAM", 1 / 8, 10)}


@dataclass(frozen=True)
class Job:
    workloads: str
    published: tuple[str, ...] = ()  # the sizes at which it runs by default
    flags: str = ""
    rocksdb_options: str = ""
    value_size: int = 400

    @property
    def loads(self) -> bool:
        return self.workloads.startswith("fill")

    @property
    def needs_data(self) -> bool:
        return not self.loads and self.workloads != "randomtransaction"

    @property
    def overwrites(self) -> bool:
        return self.workloads in ("overwrite", "mergerandom")

    @property
    def only_reads(self) -> bool:
        return self.workloads in ("readrandom", "multireadrandom", "seekrandom", "readheads")

    def runs_on(self, engine: str) -> bool:
        """LMDB has no merges, so the B+tree would have no peer."""
        return "merg" not in self.workloads or engine not in B_TREES


ALL_SIZES = tuple(SIZES)
JOBS = {
    "bulkload": Job("fillrandom,compact", (), "",
                    VECTOR_MEMTABLE + "disable_auto_compactions=true;"),
    "fillseq": Job("fillseq", ("ram",), "", VECTOR_MEMTABLE),
    "filluniquerandom": Job("filluniquerandom"),
    "readrandom": Job("readrandom", ALL_SIZES),
    "multireadrandom": Job("multireadrandom", (), "--batch_size=10"),
    "fwdrange": Job("seekrandom", ("cached", "ram")),
    "revrange": Job("seekrandom", ("cached",), "--reverse_iterator"),
    "readwhilewriting": Job("readwhilewriting", ALL_SIZES),
    "fwdrangewhilewriting": Job("seekrandomwhilewriting"),
    "revrangewhilewriting": Job("seekrandomwhilewriting", (), "--reverse_iterator"),
    "overwrite": Job("overwrite", ALL_SIZES),
    "updaterandom": Job("updaterandom"),
    "readwhilemerging": Job("readwhilemerging"),
    "fwdrangewhilemerging": Job("seekrandomwhilemerging"),
    "revrangewhilemerging": Job("seekrandomwhilemerging", (), "--reverse_iterator"),
    "mergerandom": Job("mergerandom", ("ram", "10x")),
    "randomtransaction": Job("randomtransaction", (), "--transaction_sets=5"),
    "scan4k": Job("readheads", ("cached",), value_size=4096),
}
# To save time, the LSM trees are not published at these jobs and sizes.
B_TREES_ONLY = {("overwrite", "ram"), ("scan4k", "cached")}


def published_engines(name: str, size: str) -> list[str]:
    return B_TREES if (name, size) in B_TREES_ONLY else ENGINES


def option_of(name: str, size: str) -> str:
    """Returns the flag that a job also runs with, or "". Direct I/O excludes a mapping."""
    job = JOBS[name]
    if job.loads:
        return NO_LOG
    return MMAP if size != "10x" and job.workloads != "overwrite" else ""


class Contender(NamedTuple):
    engine: str
    option: str = ""
    is_previous: bool = False

    @property
    def name(self) -> str:
        return PREVIOUS * self.is_previous + self.engine

    def __str__(self) -> str:
        return f"{self.name} {self.option}".strip()


def contenders(name: str, size: str, engines: list[str], has_previous: bool) -> list[Contender]:
    """LMDB always maps its file and has no log, and RocksDB's merges read nothing."""
    option, found = option_of(name, size), []
    for engine in filter(JOBS[name].runs_on, engines):
        found.append(Contender(engine))
        if option and (engine in PEERS or (engine == "rocksdb" and not JOBS[name].overwrites)):
            found.append(Contender(engine, option))
        if has_previous and engine in PEERS:
            found.append(Contender(engine, "", True))
    return found
