# SPDX-License-Identifier: Apache-2.0
"""Runs programs in the driver processes, and reads what they print."""

import os
import re
import shutil
import subprocess
import tempfile

import template

# What one step printed: the lines of each aspect.
Observation = dict[str, list[str]]
UNORDERED_ASPECTS = ("rows", "schema", "sqlite_sequence", "changeset")
VALUE = re.compile(r"x?'[^']*'|\S+")  # as the driver prints it
_ENGINE_CLAUSE = re.compile(rb",? ENGINE = LSM\w*")


class DriverDied(Exception):
    pass


class Driver:
    """A driver process, in a folder of its own. It is started again after it has died."""

    def __init__(self, path: str, is_sdb: bool, library_folder: str | None = None) -> None:
        self._path, self._is_sdb = os.path.abspath(path), is_sdb
        self._environment = dict(os.environ)
        if library_folder:
            self._environment["LD_LIBRARY_PATH"] = os.path.abspath(library_folder)
        self._folder = tempfile.mkdtemp(prefix="sdb-writes.")
        self._process = self._start()
        self.version = self._read().decode()

    def _start(self) -> "subprocess.Popen[bytes]":
        return subprocess.Popen([self._path], cwd=self._folder, env=self._environment, bufsize=0,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def _read(self) -> bytes:
        assert self._process.stdout
        chunks: list[bytes] = []
        while not chunks or not chunks[-1].endswith(b"\0"):
            chunks.append(self._process.stdout.read(1 << 16))
            if not chunks[-1]:
                raise DriverDied(f"{self._path} ended with status {self._process.wait()}")
        return b"".join(chunks)[:-1]

    def close(self) -> int:
        """Returns the exit status, which shows the leaks that a sanitizer has found."""
        self._process.communicate()
        shutil.rmtree(self._folder)
        return self._process.returncode

    def run(self, program: list[str]) -> list[bytes]:
        """Returns the output of each item of the program. That of the path is empty."""
        assert self._process.stdin
        lines = [template.driver_line(step, self._is_sdb) for step in program]
        self._process.stdin.write("\n".join(lines).encode() + b"\0")
        try:
            output = self._read()
        except DriverDied:
            self._process.communicate()
            self._process = self._start()
            self._read()
            raise
        finally:
            for entry in os.scandir(self._folder):
                if entry.is_dir():
                    shutil.rmtree(entry.path)
                else:
                    os.unlink(entry.path)
        if self._is_sdb and any("⟦" in step for step in program):
            output = _ENGINE_CLAUSE.sub(b"", output)
        outputs = [b""] + output.split(b"\n\n")[:-1]
        assert len(outputs) == len(program)
        return outputs


def parse(output: bytes) -> Observation:
    seen: Observation = {}
    for line in output.decode(errors="backslashreplace").split("\n"):
        aspect, _, text = line.partition("\t")
        seen.setdefault(aspect, []).append(text)
    for aspect in UNORDERED_ASPECTS:
        seen.get(aspect, []).sort()
    return seen
