# SPDX-License-Identifier: Apache-2.0
"""The accepted differences after which SQLite and sdb may hold other data, each with its reason.

Such a rule needs a bug in SQLite, or a result that its manual leaves undefined. It cannot accept a
difference by itself. It yields the data that sdb may then hold, mostly that of SQLite after a
variant of the program, and compare.py checks sdb against it. A rule that does not apply yields
nothing. Each rule has a program in rule_examples.py.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

import changesets
import template
from difference import Difference
from drivers import VALUE, Driver, parse
from explicit_replace import with_explicit_replace
from stored_data import Data, read_data

_COMMIT = "COMMIT|END|RELEASE"
Expectation = Callable[[Difference], Iterator[Data]]


@dataclass
class Rule:
    name: str
    expected_data: Expectation
    always_ends: bool  # even if the data is equal, because locks or caches are not


RULES: list[Rule] = []


def rule(name: str, always_ends: bool = False) -> Callable[[Expectation], Expectation]:
    """Registers a generator, whose docstring is the reason."""
    def register(expected_data: Expectation) -> Expectation:
        assert expected_data.__doc__
        RULES.append(Rule(name, expected_data, always_ends))
        return expected_data
    return register


def _before(d: Difference) -> Data:
    return read_data(d.sqlite_driver, d.program[:-1])


def _if_agrees(d: Difference, variant: list[str]) -> Iterator[Data]:
    """SQLite's data after a variant, if that makes the difference go away."""
    if d.agrees_in(variant):
        yield read_data(d.sqlite_driver, variant)


def _with_own_schema(d: Difference, variant: list[str]) -> Data:
    """SQLite's data after a variant that defines things differently, with the real definitions."""
    data, real = read_data(d.sqlite_driver, variant), read_data(d.sqlite_driver, d.program)
    if data.autocommit != real.autocommit:  # only one of the two has rolled back
        ending = ["ROLLBACK"] if data.autocommit == ["1"] else []
        real = read_data(d.sqlite_driver, d.program[:-1] + ending)
    return replace(data, schema=real.schema)


def _if_agrees_redefined(d: Difference, variant: list[str]) -> Iterator[Data]:
    if variant != d.program and d.agrees_in(variant):
        yield _with_own_schema(d, variant)


def _without_failed(d: Difference, verbs: tuple[str, ...]) -> list[str]:
    """The program without the earlier statements of these kinds that SQLite found invalid."""
    return [step for step, output in zip(d.program[:-1], d.sqlite_outputs)
            if not (step.startswith(verbs) and b"code\t1\n" in output)] + d.program[-1:]


def _orphans(driver: Driver, program: list[str]) -> int:
    """The number of rows without a parent that a program leaves."""
    checks = [f"PRAGMA {schema}.foreign_key_check" for schema in ("main", "temp", "aux")]
    return sum(len(parse(output).get("result", [])) for output in driver.run(program + checks)[-3:])


@rule("the write lock after a failed ALTER TABLE", always_ends=True)
def _lock_of_failed_alter(d: Difference) -> Iterator[Data]:
    """The manual does not say whether a statement that fails makes its transaction a writer. An
    invalid ALTER TABLE never does in sdb, and in SQLite does for some errors."""
    if d.aspect == "code" and d.wanted == ["5"]:
        yield from _if_agrees(d, _without_failed(d, ("ALTER",)))


@rule("a snapshot after a commit without changes", always_ends=True)
def _unchanged_snapshot(d: Difference) -> Iterator[Data]:
    """In SQLite, a commit can make other snapshots stale although ROLLBACK TO has undone all of its
    changes. sdb lets them write. Accepted if a new snapshot has the same contents, and SQLite
    agrees in that one."""
    if d.aspect != "code" or d.wanted != ["517"] or not d.has("ROLLBACK TO"):
        return
    defers, = d.ask_before("PRAGMA defer_foreign_keys")
    variant = d.with_setup("ROLLBACK", "BEGIN", f"PRAGMA defer_foreign_keys ={defers}")
    if read_data(d.sqlite_driver, variant[:-1]) == _before(d):
        yield from _if_agrees(d, variant)


@rule("FTS5 after a rollback", always_ends=True)
def _fts5_rollback(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: after a failed ALTER TABLE and a rollback, FTS5 can go on using the index
    that was rolled back, and reports a sound database as corrupt. Accepted if it agrees without
    the statements that failed."""
    if d.aspect == "code" and d.wanted == ["267"] and d.has("(?s)fts5.*(ALTER|DROP).*ROLLBACK"):
        yield from _if_agrees(d, _without_failed(d, ("ALTER", "DROP")))


@rule("rowids from a changeset")
def _changeset_rowids(d: Difference) -> Iterator[Data]:
    """A changeset has no rowids for a table with another key, so the rows that it inserts are
    numbered in its undefined order. Accepted if the changes are the same, and SQLite agrees when
    it applies sdb's changeset."""
    if d.aspect == "rows" and "applied" in d.sqlite and all(
            d.sqlite[x] == d.sdb.get(x) for x in ("changeset", "applied")):
        yield from changesets.applied_by_sqlite(d)


@rule("equal keys in a session")
def _session_keys(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: a session tells 'a' from 'A' under NOCASE when it records a change, but not
    when it reads the row. It then reports an UPDATE of the key, or an INSERT of a row that existed,
    both against its manual. Accepted if the changesets differ only in the changes of such keys."""
    if changesets.differ_only_in_equal_keys(d):
        yield from changesets.applied_by_sqlite(d)


@rule("order of the tables in a changeset")
def _table_order(d: Difference) -> Iterator[Data]:
    """Tables are in the order in which the session met them, which decides whether a cascade
    makes a change conflict. The manual does not say whether a row that fails its foreign key
    counts, and in sdb it always does. Accepted if the two agree without those INSERTs."""
    if "applied" not in d.sqlite or d.sqlite["changeset"] != d.sdb.get("changeset"):
        return
    program = [step for step, output in zip(d.program, d.sqlite_outputs)
               if not (b"code\t787\n" in output and template.plain(step).startswith("INSERT"))]
    if program != d.program and d.both_agree_in(program):
        yield from changesets.applied_by_sqlite(d)


@rule("old SQLite: conflict actions of FTS5")
def _old_fts5_conflict(d: Difference) -> Iterator[Data]:
    """SQLite 3.40 aborts at a duplicate rowid, even with OR IGNORE, OR FAIL or OR ROLLBACK. The
    data must be what it leaves in an ordinary table."""
    if not (d.has_old_sqlite and d.matches(r"\w+ OR (IGNORE|FAIL|ROLLBACK)")
            and d.sqlite.get("code") == ["1555"] and d.sqlite["message"] == ["constraint failed"]
            and d.aspect in ("code", "autocommit", "rows", "changes", "last_insert_rowid")):
        return
    steps = [".blob close"]  # an open handle prevents DROP TABLE
    for line in _before(d).schema:
        if found := re.match(r"(\w+) 'table' '(\w+)' .* USING fts5", line):
            table = f"{found[1]}.{found[2]}"
            steps += [f"CREATE TABLE {table}_rows AS SELECT rowid AS id, a, b FROM {table}",
                      f"DROP TABLE {table}", f"CREATE TABLE {table}(a, b)",
                      f"INSERT INTO {table}(rowid, a, b) SELECT * FROM {table}_rows"]
    yield _with_own_schema(d, d.with_setup(*steps))


@rule("old SQLite: ADD COLUMN in a STRICT table")
def _old_strict_column(d: Difference) -> Iterator[Data]:
    """SQLite 3.40 does not check the type of a new column's values. sdb refuses the column."""
    if (d.has_old_sqlite and d.aspect == "code" and not d.wanted and d.got == ["3091"]
            and d.matches(r"ALTER TABLE \w+ ADD")):
        yield _before(d)


@rule("foreign keys that hold again")
def _counted_violations(d: Difference) -> Iterator[Data]:
    """SQLite counts violations, and misses some repairs, such as a parent table that is renamed
    into place. Its manual says that only a violation that still exists is an error. Accepted if
    sdb is left without any, and with the data that SQLite has before it counts."""
    if d.aspect != "code" or d.wanted != ["787"] or d.got not in ([], ["531"]):
        return
    program = d.program[:-2] + d.program[-1:] if d.got else d.program  # without the veto
    if "code" in parse(d.sdb_driver.run(program)[-1]) or _orphans(d.sdb_driver, program):
        return
    if d.matches(_COMMIT):
        unchecked = replace(_before(d), autocommit=["1"])
    else:
        deferred = ["SAVEPOINT unchecked", "PRAGMA defer_foreign_keys = ON", program[-1]]
        unchecked = replace(read_data(d.sqlite_driver, program[:-1] + deferred),
                            autocommit=_before(d).autocommit)
    if not d.got:
        yield unchecked
    elif read_data(d.sdb_driver, program) == unchecked:
        yield read_data(d.sqlite_driver, program[:-1] + ["ROLLBACK"])


@rule("an orphan that SQLite stores")
def _stored_orphan(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: its count of violations can return to 0 while a row has no parent, as in a
    REPLACE into a table that refers to itself. Accepted if its own check then finds an orphan
    that is new, or that it has just committed. sdb refuses the statement."""
    if d.sdb.get("code") != ["787"] or d.sqlite.get("code") == ["787"]:
        return
    is_vetoed = d.sqlite.get("code") == ["531"]
    program = d.program[:-2] + d.program[-1:] if is_vetoed else d.program
    before = 0 if d.matches(_COMMIT) else _orphans(d.sqlite_driver, program[:-1])
    if _orphans(d.sqlite_driver, program) > before:
        yield _before(d)


@rule("DROP TABLE whose cascade reaches an R*Tree")
def _locked_drop(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: its R*Tree leaves a blob handle open, which then locks the statement out.
    Accepted if it agrees when the table is emptied first."""
    if (d.aspect == "code" and d.wanted == ["6"] and not d.got and d.matches("DROP TABLE")
            and d.has("rtree")):
        yield from _if_agrees(d, d.with_setup("DELETE FROM " + d.statement.split()[-1]))


@rule("half a statement that SQLite keeps")
def _no_statement_journal(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: within a transaction, it can undo a statement only if it has foreseen the
    error. It overlooks a wrong type, too deep a recursion, and the orphans that are left by a
    cascade that FAIL stops. Its manual says that these are undone, as they are in sdb."""
    if d.aspect == "rows" and d.both_failed and d.sdb["autocommit"] == ["0"] and (
            d.sqlite["code"] in (["1"], ["20"], ["3091"])
            or (d.sqlite["code"] == ["787"] and _orphans(d.sqlite_driver, d.program) > 0)):
        yield _before(d)


@rule("a generated column in a BEFORE UPDATE trigger")
def _unloaded_operand(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: it computes the new value from NULL in place of a column that neither the
    statement nor a trigger names. Accepted if it agrees once the trigger names that column."""
    operands = dict(re.findall(r"(g\d+) [^«]*? AS \(.*?\b(c\d+)", "\n".join(d.program)))

    def name_operands(step: str) -> str:
        used = re.findall(r"new\.(g\d+)", step) if "BEFORE UPDATE" in step else []
        return step.replace(" BEGIN ", " BEGIN " + "".join(f"SELECT new.{operands[name]}; "
                                                           for name in used))

    if d.aspect != "schema":
        yield from _if_agrees_redefined(d, [name_operands(step) for step in d.program])


@rule("a statement that was prepared under defer_foreign_keys", always_ends=True)
def _stale_deferral(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: after the pragma has ended, a reused statement still ignores RESTRICT, and
    can fail but keep its orphans. Accepted if it agrees when it is prepared again."""
    if d.program[-1].startswith(template.BIND) and d.has("defer_foreign_keys"):
        yield from _if_agrees(d, d.program[:-1] + [d.program[-1].lstrip(template.BIND)])


@rule("an unknown column in DO UPDATE", always_ends=True)
def _unchecked_upsert(d: Difference) -> Iterator[Data]:
    """SQLite does not check a DO UPDATE whose only key is a rowid that the INSERT omits. sdb
    refuses the invalid statement. Accepted if the table lacks the column in SQLite too."""
    column = re.fullmatch(r"no such column: (?:\w+\.)?(\w+)", d.sdb.get("message", [""])[0])
    upsert = re.search(r"INTO (\w+)\(.* DO UPDATE (.*)", d.statement)
    if d.aspect != "code" or not column or not upsert or column[1] not in upsert[2]:
        return
    query = f"SELECT {column[1]} FROM {upsert[1]}"
    if b"no such column" in d.sqlite_driver.run(d.program + [query])[-1]:
        yield _before(d)


@rule("a stale copy of the schema", always_ends=True)
def _stale_copy(d: Difference) -> Iterator[Data]:
    """SQLite can refuse a valid statement, because it has not read the schema since a failed ALTER
    TABLE or another connection's change. Accepted if it agrees once it has."""
    if d.aspect == "code" and d.wanted == ["1"] and ".read-seldom" in d.program:
        yield from _if_agrees(d, d.with_setup(".state"))


def _preupdate_calls(d: Difference) -> str:
    """The calls of SQLite's pre-update hook in the last step. A session would own the hook."""
    program = [step for step in d.with_setup(".hooks") if not step.startswith(".record")]
    calls = parse(d.sqlite_driver.run(program)[-1]).get("hooks", [])
    return "".join(f"{line}\n" for line in calls if line.startswith("preupdate"))


@rule("a pinned table")
def _pinned(d: Difference) -> Iterator[Data]:
    """The manual defines SQLITE_CONSTRAINT_PINNED for a trigger that deletes the row which is being
    updated. SQLite returns it for any write to the table by the triggers of a REPLACE. The data
    must be what it leaves if a trigger deletes the replaced rows."""
    if d.aspect == "code" and d.wanted == ["2835"] and d.has("REPLACE"):
        tables = set(re.findall(r"preupdate DELETE (\w+\.t\d+) ", _preupdate_calls(d)))
        yield from _if_agrees_redefined(d, with_explicit_replace(d, tables))


@rule("a change by REPLACE's action that SQLite overwrites")
def _overwritten_action(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: if an UPDATE replaces a row, and ON DELETE then changes the row that is
    being updated, it writes the earlier values back. Accepted if its pre-update hook shows that.
    The data must be what it leaves if a trigger deletes the replaced rows."""
    if not d.has("REPLACE") or not d.has("ON DELETE SET") or d.has(r"\.record"):
        return
    deeper = r"(?:preupdate \w+ \S+ depth (?!\2 ).*\n)*"
    row = rf"old -?\d+: (?:{VALUE.pattern})"
    if found := re.search(rf"preupdate DELETE (\S+) depth (\d+) .*\n{deeper}"
                          rf"preupdate UPDATE \1 depth (?!\2 )\d+ ({row}) .*\n"
                          rf"{deeper}preupdate UPDATE \1 depth \2 \3 ", _preupdate_calls(d)):
        yield _with_own_schema(d, with_explicit_replace(d, {found[1]}))


@rule("`excluded` without its column's affinity")
def _unconverted_excluded(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: its manual says that `excluded` has the values that would have been
    inserted. After a conflict on the rowid they are not yet converted, unless the table has a
    CHECK constraint. Accepted if SQLite agrees once it has one."""
    if "excluded." in d.statement:
        yield from _if_agrees_redefined(d, [
            step.replace("(id INTEGER PRIMARY", "(id INTEGER CHECK (1) PRIMARY")
            for step in d.program])


@rule("RENAME COLUMN in a temporary table")
def _temporary_rename(d: Difference) -> Iterator[Data]:
    """A bug in SQLite: it fails if a trigger uses the column, and says the new name is unknown.
    In sdb only the name may change, in the definitions of the table and of what uses it."""
    names = re.fullmatch(r"ALTER TABLE \w+ RENAME COLUMN (\w+) TO (\w+)", d.statement)
    if (d.aspect == "code" and not d.got and names and d.has(r"CREATE TABLE temp\.")
            and re.search(rf"no such column.*\b{names[2]}\b", d.sqlite["message"][0])):
        before = _before(d)
        yield replace(before, schema=sorted(re.sub(rf"\b{names[1]}\b", names[2], line)
                                            for line in before.schema))


@rule("an automatic index in a subquery")
def _automatic_index(d: Difference) -> Iterator[Data]:
    """The manual leaves it undefined whether a query sees the changes made while it runs. SQLite's
    subquery does not if it builds an automatic index. Accepted if it agrees without one."""
    if "(SELECT count(*)" in d.statement:
        yield from _if_agrees(d, d.with_setup("PRAGMA automatic_index = OFF"))


@rule("order of an index scan")
def _plan_order(d: Difference) -> Iterator[Data]:
    """The order in which UPDATE and DELETE visit rows is undefined, and follows the index that
    SQLite's planner picks. Accepted if the two agree under NOT INDEXED, and SQLite does what sdb
    did when it has no statistics, or is told to use no index or one of the table's indexes."""
    table = re.search(r"(\w+)¤", d.program[-1])
    if not table:
        return
    hints = [" NOT INDEXED"] + [" INDEXED BY " + name.strip(" '") for name in d.ask_before(
        f"SELECT name FROM pragma_index_list('{table[1]}')")]
    variants = [d.program[:-1] + [d.program[-1].replace("¤", hint)] for hint in hints]
    if d.both_agree_in(variants[0]):
        for variant in variants + [[step for step in d.program if step != "ANALYZE"]]:
            yield from _if_agrees(d, variant)


@rule("a false duplicate after REPLACE under foreign keys")
def _false_duplicate(d: Difference) -> Iterator[Data]:
    """If foreign keys are on, SQLite checks the keys again after REPLACE has deleted a row, and
    UPDATE OR REPLACE can then fail although no two rows are equal."""
    if d.aspect == "code" and not d.got and d.matches("UPDATE OR REPLACE"):
        yield from _if_agrees(d, d.program[:-1] + ["PRAGMA foreign_keys = OFF"] + d.program[-1:])
        unchecked = [step for step, output in zip(d.program[:-1], d.sqlite_outputs)
                     if step != "PRAGMA foreign_keys = ON" and b"FOREIGN KEY constr" not in output]
        yield from _if_agrees(d, unchecked + d.program[-1:])  # the pragma is fixed in a transaction


@rule("order of an index scan without a hint")
def _unhinted_order(d: Difference) -> Iterator[Data]:
    """The same for the steps of triggers and for WITHOUT ROWID tables, where NOT INDEXED is refused
    or ignored. Accepted if the two agree without the indexes that are not unique, and SQLite does
    what sdb did when it lacks statistics, or all of those, or one, or all but one. That also covers
    a bug in SQLite 3.40, whose NOT IN overlooks a NULL in a descending index."""
    indexes = {step for step in d.program if template.plain(step).startswith("CREATE INDEX")}
    if d.aspect == "schema" or not indexes or not d.has("WITHOUT ROWID|TRIGGER"):
        return
    omissions = [indexes, {"ANALYZE"}] + [omitted for index in sorted(indexes)
                                          for omitted in ({index}, indexes - {index})]
    variants = [[step for step in d.program if step not in omitted] for omitted in omissions]
    if d.both_agree_in(variants[0]):
        for variant in variants:
            yield from _if_agrees_redefined(d, variant)
