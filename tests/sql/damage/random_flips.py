# SPDX-License-Identifier: Apache-2.0
"""Recovers a database with every kind of data after random damage to the blocks in use."""
import collections
import functools
import os
import random
import sys

from damaged_file import FULL, SDB, main, parts, read, recover, run, sdb, write_bad

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../kinds"))
import every_kind  # noqa: E402

SEED = int(os.environ.get("SEED", "1"))
SHARED = ("superblock", "directory", "map", "catalog")


def keyspaces(path):
    """Maps each keyspace to its binary dump, which has its settings, entries and expiries."""
    names = sdb("--readonly", path, ".keyspaces").splitlines()
    done = run("--readonly", path, stdin="".join(
        f'.print @@next@@\nexport "{name}" - --format dump\n' for name in names).encode())
    assert done.returncode == 0 and "sql/schema" in names, done.stderr
    return dict(zip(names, done.stdout.split(b"@@next@@\n")[1:]))


@functools.lru_cache()
def original():
    every_kind.build(SDB, "all.sdb")
    every_kind.add_shard_catalog(SDB, "all.sdb")
    return read("all.sdb"), keyspaces("all.sdb"), every_kind.contents(SDB, "all.sdb")


def positions(rng, data, count):
    """Yields a byte of each role, then bytes that are spread evenly over the blocks in use."""
    used = parts(data)
    chosen = list({p.role: p for p in used}.values())
    for part in chosen + rng.choices(used, [p.size for p in used], k=count - len(chosen)):
        yield part, part.offset + rng.randrange(part.size)


def outcome(expected, report):
    """Asserts that only the keyspace that the report names has changed."""
    losses = [f for f in report["findings"] if f["type"] in ("lost", "uncertain")]
    named = {f["keyspace"] for f in losses if f["type"] == "lost" and "keyspace" in f}
    found = keyspaces("new.sdb")
    changed = {name for name in expected if found.get(name) != expected[name]}
    for table in {f["table"] for f in report["findings"] if "table" in f}:
        owned = sdb("new.sdb", f"SELECT name FROM sqlite_schema WHERE tbl_name = '{table}' "
                    f"OR name GLOB '{table}_*'").splitlines()
        rebuilt = ("sql/schema", *(f"sql/{name}/" for name in owned))
        changed = {name for name in changed if not name.startswith(rebuilt)}
    assert len(named) <= 1 and changed <= named, (changed, report)
    return "one keyspace lost a range" if losses else "nothing lost"


def a_flipped_bit_costs_no_other_kind():
    data, expected, contents = original()
    rng, counts = random.Random(SEED), collections.Counter()
    for part, at in positions(rng, data, 300 if FULL else 20):
        write_bad(data[:at] + bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1:])
        result = outcome(expected, recover())
        if part.role not in SHARED:
            assert sdb("bad.sdb", ".keyspaces").splitlines() == list(expected), part
        if result == "nothing lost":
            assert every_kind.contents(SDB, "new.sdb") == contents, part
        else:
            assert part.size > 65536, part
        counts[f"{part.role}: {result}"] += 1
    print(f"# SEED={SEED}, {len(data)} bytes, {len(expected)} keyspaces: {dict(counts)}")


def a_garbled_run_costs_one_keyspace():
    data, expected, _ = original()
    rng, counts = random.Random(SEED), collections.Counter()
    for part, at in positions(rng, data, 100 if FULL else 12):
        noise = bytes(rng.randrange(256) for _ in range(min(64, part.offset + part.size - at)))
        write_bad(data[:at] + noise + data[at + len(noise):])
        report = recover()
        is_shared = part.role in SHARED or any(
            f.get("keyspace") == "sql/schema" for f in report["findings"])
        if is_shared and (report["lost"] or report["uncertain"]):
            counts["shared metadata"] += 1
        else:
            counts[outcome(expected, report)] += 1
    print(f"# SEED={SEED}: {dict(counts)}")


main([a_flipped_bit_costs_no_other_kind, a_garbled_run_costs_one_keyspace])
