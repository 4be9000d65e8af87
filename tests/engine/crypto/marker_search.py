# SPDX-License-Identifier: Apache-2.0
"""Searches what sdb stores for a marker. The first argument of the script is the sdb program.

Each search for plain text has a control: the same work without a key, where it must be found.
"""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

sys.path.append(os.path.join(os.path.dirname(__file__), "../../sql/kinds"))
import every_kind  # noqa: E402

SDB = sys.argv[1]
MARKER = "a-secret-marker"
ROWS = f"SELECT value, printf('%d {MARKER} %.200c', random(), 'x') FROM generate_series(1, 8000)"


def sdb(*arguments: str, **options: object) -> bytes:
    return every_kind.run(SDB, *arguments, **options)[0]


def errors_of(*arguments: str, status: int = 0) -> str:
    result = subprocess.run([SDB, *arguments], capture_output=True, text=True, timeout=240)
    assert result.returncode == status, result
    return result.stderr


@contextlib.contextmanager
def new_folder(is_encrypted: bool) -> Iterator[None]:
    name = "encrypted" if is_encrypted else "plain"
    pathlib.Path("key").write_text("x'" + "5a" * 32 + "'\n")
    os.environ["SDB_KEY_FILE"] = os.path.abspath("key") if is_encrypted else ""
    os.mkdir(name)
    os.chdir(name)
    os.environ["TMPDIR"] = os.getcwd()
    yield
    os.chdir("..")


def stored_files() -> dict[str, bytes]:
    """Maps each file in the current folder to its contents."""
    found = {}
    for path in pathlib.Path().rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                found[str(path)] = path.read_bytes()
    return found


def marked(files: dict[str, bytes]) -> list[str]:
    return sorted(name for name, data in files.items() if MARKER.encode() in data)


def expect_marked(files: dict[str, bytes], is_encrypted: bool, *patterns: str) -> None:
    names = marked(files)
    for pattern in patterns:
        assert any(re.search(pattern, name) for name in (files if is_encrypted else names)), (
            pattern, names)
    assert not (is_encrypted and names), names
