# SPDX-License-Identifier: Apache-2.0
"""Helpers that find the parts of a database file, damage them, and run sdb on the result."""
import collections
import json
import os
import pathlib
import struct
import subprocess
import sys
import tempfile
import traceback

SDB = os.path.abspath(sys.argv[1])
FULL = os.environ.get("SDB_TEST_FULL") == "1"
Part = collections.namedtuple("Part", "role offset size tree level", defaults=(None, None))


def run(*args, stdin=b""):
    return subprocess.run([SDB, *args], input=stdin, capture_output=True, check=False)


def sdb(*args, stdin=b""):
    done = run(*args, stdin=stdin)
    assert done.returncode == 0, (args, done.returncode, done.stdout[-600:], done.stderr[-600:])
    return done.stdout.decode(errors="replace").strip()


def read(path):
    return pathlib.Path(path).read_bytes()


def parts(data):
    """Lists the blocks in use in a cleanly closed file (docs/format/file.md)."""
    def u64(at):
        return struct.unpack_from("<Q", data, at)[0]

    def span(address):
        return (address & (1 << 40) - 1) * 512, ((address >> 40 & (1 << 22) - 1) + 1) * 512

    directory = span(u64(72))[0]
    found = [Part("superblock", 0, 4096), Part("superblock", 4096, 4096),
             Part("directory", directory, u64(88) * 16)]
    for i in range(u64(88)):
        chunk, chunk_size = span(u64(directory + 16 * i))
        found.append(Part("map", chunk, chunk_size))
        for address in filter(None, map(u64, range(chunk, chunk + chunk_size, 16))):
            at, size = span(address)
            if address >> 62:
                found.append(Part("extent" if address >> 62 == 1 else "compressed", at, size))
                continue
            tree = struct.unpack_from("<I", data, at + 20)[0]
            role = ("catalog" if tree == 0 else "filter" if data[at + 1] & 2
                    else "inner" if data[at] else "leaf")
            found.append(Part(role, at, size, tree, data[at]))
    return found


def holding(data, marker):
    found = [p for p in parts(data) if marker in data[p.offset:p.offset + p.size]]
    assert found, marker
    return found


def write_bad(data):
    pathlib.Path("bad.sdb").write_bytes(data)


def wipe(data, *victims):
    """Writes bad.sdb, with some parts zeroed."""
    data = bytearray(data)
    for part in victims:
        data[part.offset:part.offset + part.size] = bytes(part.size)
    write_bad(data)


def recover():
    """Recovers bad.sdb as new.sdb, and returns the report."""
    pathlib.Path("new.sdb").unlink(missing_ok=True)
    before = read("bad.sdb")
    done = run("recover", "--json", "bad.sdb", "new.sdb")
    assert done.stdout and not done.stderr, done
    report = json.loads(done.stdout)
    assert done.returncode == bool(report["lost"] or report["uncertain"]), done
    assert read("bad.sdb") == before
    checked = run("check", "new.sdb")
    assert checked.returncode == 0, (checked.stdout, report)
    return report


def main(cases):
    print(f"1..{len(cases)}")
    for number, case in enumerate(cases, 1):
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            try:
                case()
                print(f"ok {number} - {case.__name__}", flush=True)
            except Exception:
                print(f"not ok {number} - {case.__name__}")
                print("# " + traceback.format_exc().replace("\n", "\n# "), flush=True)
            os.chdir("/")
