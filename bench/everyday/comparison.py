# SPDX-License-Identifier: Apache-2.0
"""What the comparisons of this folder share: their options, their engines and their table."""
import argparse
import os
import re
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
MMAP_BYTES = 1 << 30
# The cache is as large as sdb's default, 256 MiB.
TUNING = ("PRAGMA cache_size = -262144", f"PRAGMA mmap_size = {MMAP_BYTES}")


class Engine(NamedTuple):
    name: str
    library: Path
    pragmas: tuple[str, ...] = ()  # every new connection runs these


class Result(NamedTuple):
    seconds: float
    peak_mib: float = 0
    digest: str = ""


def add_library_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("sdb", type=Path, help="the path of libsdb-sqlite3.so")
    parser.add_argument("sqlite", type=Path,
                        help="the path of SQLite's lib/libsqlite3.so.0, beside include/")
    parser.add_argument("--previous", type=Path, metavar="PATH",
                        help="also compare with this libsdb-sqlite3.so of an earlier release")
    parser.add_argument("--only", default="", help="a regular expression that selects rows")


def add_timing_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--tuned", action="store_true",
                        help="also compare with SQLite after " + " and ".join(TUNING))
    parser.add_argument("--cpu", action="store_true",
                        help="measure CPU time: user and system, of all threads")


@contextmanager
def scratch_folder(engine: Engine) -> Iterator[tuple[Path, dict[str, str]]]:
    """Yields an empty folder, and an environment in which programs load the engine as SQLite."""
    with tempfile.TemporaryDirectory(prefix="sdb-everyday.") as folder:
        Path(folder, "libsqlite3.so.0").symlink_to(engine.library)
        yield Path(folder), {**os.environ, "BENCH_PRAGMAS": ";".join(engine.pragmas),
                             "LD_LIBRARY_PATH": f"{folder}{os.pathsep}{engine.library.parent}"}


def require_own_libsdb(engine: Engine) -> None:
    """A run path in the library could make two releases load the same libsdb.so."""
    with scratch_folder(engine) as (_, env):
        needed = subprocess.run(["ldd", engine.library], env=env, text=True, check=True,
                                stdout=subprocess.PIPE).stdout
    found = re.search(r"libsdb\.so\S* => (/.*) \(", needed)
    if not found or Path(found[1]).parent != engine.library.parent:
        sys.exit(f"{engine.library} does not load a libsdb.so from its own folder:\n{needed}")


def choose_engines(options: argparse.Namespace, tuned: bool) -> list[Engine]:
    """The first is sdb, and the second SQLite with its defaults."""
    engines = [Engine("sdb", options.sdb.resolve()), Engine("SQLite", options.sqlite.resolve())]
    if tuned:
        engines.append(Engine("tuned SQLite", engines[1].library, TUNING))
    if options.previous:
        engines.append(Engine("previous sdb", options.previous.resolve()))
    for engine in engines:
        if not engine.library.is_file():
            sys.exit(f"{engine.library} does not exist")
    if options.previous:
        require_own_libsdb(engines[0])
        require_own_libsdb(engines[-1])
    return engines


def compile_program(program: Path, sqlite: Engine, arguments: Sequence[str | Path]) -> None:
    """The program runs on whichever library it finds under the name libsqlite3.so.0."""
    subprocess.run(["cc", "-O2", "-g1", "-I", sqlite.library.parent.parent / "include",
                    "-o", program, *arguments, HERE / "c/c_tuning.c", sqlite.library], check=True)


class Table:
    """Prints rows in Markdown as they are measured. A ratio is a peer's time divided by sdb's."""

    def __init__(self, engines: Sequence[Engine], has_memory: bool = True) -> None:
        self.peers = [engine.name for engine in engines[1:]]
        self.has_memory = has_memory
        self.ratios: list[list[float]] = []
        self.memory_ratios: list[float] = []
        titles = ["sdb, ms", "SQLite, ms", "ratio", *["sdb, MiB", "SQLite, MiB"] * has_memory,
                  *(f"{peer}, {what}" for peer in self.peers[1:]
                    for what in ("ms", "ratio", *["MiB"] * has_memory))]
        self.columns = len(titles)
        print(f"| work | {' | '.join(titles)} |\n|---|{'--:|' * self.columns}")

    def print_row(self, name: str, cells: Sequence[str]) -> None:
        padded = [name.replace("|", "\\|"), *cells, *[""] * (self.columns - len(cells))]
        print(f"| {' | '.join(padded)} |", flush=True)

    def add(self, name: str, turns: Sequence[Sequence[Result]]) -> None:
        """Each turn has a result for each engine."""
        if len({result.digest for turn in turns for result in turn}) > 1:
            sys.exit(f"{name}: the engines give different results")
        by_engine = list(zip(*turns))
        ours, *theirs = (statistics.median(run.seconds for run in runs) for runs in by_engine)
        self.ratios.append([seconds / ours for seconds in theirs])
        peaks = [max(run.peak_mib for run in runs) for runs in by_engine]
        cells = [f"{ours * 1e3:.1f}"]
        for seconds, peak in zip(theirs, peaks[1:]):
            cells += [f"{seconds * 1e3:.1f}", f"{seconds / ours:.2f}",
                      *[f"{peak:.0f}"] * self.has_memory]
        if self.has_memory:
            self.memory_ratios.append(peaks[0] / peaks[1])
            cells.insert(3, f"{peaks[0]:.0f}")
        self.print_row(name, cells)

    def print_means(self) -> None:
        print()
        for peer, ratios in zip(self.peers, zip(*self.ratios)):
            print("The" if peer == self.peers[0] else f"Against {peer}, the",
                  f"geometric mean is {statistics.geometric_mean(ratios):.2f} and the lowest "
                  f"ratio {min(ratios):.2f}. sdb is slower in {sum(r < 1 for r in ratios)} of "
                  f"{len(ratios)}.")
        if self.memory_ratios:
            print(f"sdb's peak memory is {statistics.geometric_mean(self.memory_ratios):.2f} times "
                  f"SQLite's in the geometric mean, and at most {max(self.memory_ratios):.2f} "
                  "times.")


def describe_runs(options: argparse.Namespace) -> str:
    return f"medians of {options.runs} runs{' by CPU time' * options.cpu}"
