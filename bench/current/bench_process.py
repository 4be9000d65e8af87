# SPDX-License-Identifier: Apache-2.0
"""Runs sdb_bench, and collects its JSON records, its peak memory and samples of its disk space."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, TextIO

MIB = 1 << 20
SAMPLE_SECONDS = 0.2


class Sample(NamedTuple):
    allocated: int
    length: int


@dataclass
class Run:
    records: list[dict[str, Any]] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)  # the last is taken after the exit
    peak_memory: int = 0  # resident, with the pages of mapped files
    peak_allocated: int = 0  # resident, without them
    failed: bool = False

    def of_kind(self, kind: str) -> list[dict[str, Any]]:
        return [record for record in self.records if record["kind"] == kind]

    @property
    def peak_disk(self) -> int:
        return max(sample.allocated for sample in self.samples)


def take_sample(folder: Path) -> Sample:
    files = []
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # the engine is running
                files.append(os.lstat(os.path.join(parent, name)))
    return Sample(sum(file.st_blocks * 512 for file in files), sum(file.st_size for file in files))


def allocated_memory(pid: int) -> int:
    """A process that has just ended has none."""
    status = Path(f"/proc/{pid}/status").read_text("utf-8")
    return 1024 * sum(map(int, re.findall(r"^Rss(?:Anon|Shmem):\s*(\d+)", status, re.M)))


def execute(command: list[str], folder: Path, log: TextIO) -> Run:
    run = Run()
    command = [*command, "--json", "--keep_db", f"--db={folder}"]
    with tempfile.TemporaryFile("w+") as output:
        print(*command, file=log, flush=True)
        with subprocess.Popen(command, stdout=output, stderr=log) as process:
            ended = 0
            while not ended:
                time.sleep(SAMPLE_SECONDS)
                run.peak_allocated = max(run.peak_allocated, allocated_memory(process.pid))
                ended, status, usage = os.wait4(process.pid, os.WNOHANG)
                run.samples.append(take_sample(folder))
        output.seek(0)
        lines = output.readlines()
        log.writelines(lines)
    run.failed, run.peak_memory = status != 0, usage.ru_maxrss * 1024
    run.records = [] if run.failed else [json.loads(line) for line in lines]
    return run


def describe(program: str, engines: list[str], folder: Path) -> str:
    """Returns a line with the machine and the folder's file system, and one with the versions."""
    with tempfile.TemporaryDirectory(dir=folder) as scratch:
        output = subprocess.check_output(
            [program, "--json", f"--engine={','.join(engines)}", "--benchmarks=fillseq",
             "--num=100", f"--db={scratch}"], text=True)
    run = Run([json.loads(line) for line in output.splitlines()])
    head = run.of_kind("head")[0]
    versions = [f"{record['engine']} {record['version']}" for record in run.of_kind("engine")]
    return f"Machine: {head['machine']}, {head['filesystem']}.\nEngines: {', '.join(versions)}.\n"
