# SPDX-License-Identifier: Apache-2.0
"""The accepted differences between SQLite and sdb, each with its reason.

A rule may accept other stored data only where SQLite's manual leaves the result undefined. The
comparison of that program then ends, because the two databases no longer hold the same.
"""

import collections
import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property

import template
from drivers import Driver, Observation, parse
from programs import STANDARD_ORDER

_VALUE = re.compile(r"x?'[^']*'|\S+")  # as the driver prints it


@dataclass
class Difference:
    """A difference in one aspect, at the last step of a program."""

    program: list[str]
    aspect: str
    sqlite: Observation
    sdb: Observation
    sqlite_outputs: list[bytes]
    sdb_outputs: list[bytes]
    sqlite_driver: Driver
    sdb_driver: Driver

    @cached_property
    def statement(self) -> str:
        return template.plain(self.program[-1])

    @property
    def wanted(self) -> list[str]:
        return self.sqlite.get(self.aspect, [])

    @property
    def got(self) -> list[str]:
        return self.sdb.get(self.aspect, [])

    @property
    def both_failed(self) -> bool:
        return "code" in self.sqlite and "code" in self.sdb

    @property
    def is_reordered(self) -> bool:
        return sorted(self.wanted) == sorted(self.got)

    @property
    def differs_in_whole_reals(self) -> bool:
        """Whether the lines agree once 2.0 is taken for 2, and did not before."""
        wanted, got = (sorted(re.sub(r"(?<=\d)r\b", "", line) for line in lines)
                       for lines in (self.wanted, self.got))
        return wanted == got and not self.is_reordered

    @property
    def has_standard_order(self) -> bool:
        return STANDARD_ORDER in self.program

    @property
    def has_old_sqlite(self) -> bool:
        """Whether SQLite is older than the version that sdb follows."""
        return [int(part) for part in self.sqlite_driver.version.split(".")] < [3, 54]

    def agrees_in(self, variant: list[str]) -> bool:
        """Whether SQLite, given a variant of the program, does what sdb did in the original."""
        return parse(self.sqlite_driver.run(variant)[-1]).get(self.aspect, []) == self.got

    def matches(self, pattern: str) -> bool:
        """Whether the last step starts with a match."""
        return re.match(pattern, self.statement) is not None

    def has(self, pattern: str) -> bool:
        """Whether any step so far matches."""
        return re.search(pattern, template.plain("\n".join(self.program))) is not None


@dataclass
class Rule:
    name: str
    reason: str
    applies: Callable[[Difference], bool]
    ends_program: bool


RULES: list[Rule] = []
Predicate = Callable[[Difference], bool]


def rule(name: str, ends_program: bool = False) -> Callable[[Predicate], Predicate]:
    """Registers a predicate, whose docstring is the reason."""
    def register(applies: Predicate) -> Predicate:
        assert applies.__doc__
        RULES.append(Rule(name, applies.__doc__, applies, ends_program))
        return applies
    return register


def _orphans(driver: Driver, program: list[str]) -> int:
    """The number of rows without a parent that a program leaves."""
    checks = [f"PRAGMA {schema}.foreign_key_check" for schema in ("main", "temp", "aux")]
    return sum(len(parse(output).get("result", [])) for output in driver.run(program + checks)[-3:])


def _rows(driver: Driver, program: list[str]) -> list[str]:
    return parse(driver.run(program + [".state"])[-1]).get("rows", [])


def find_rule(d: Difference) -> Rule | None:
    return next((r for r in RULES if r.applies(d)), None)


@rule("order of query results")
def _query_order(d: Difference) -> bool:
    """A query without ORDER BY returns its rows in any order."""
    return d.aspect == "result" and d.statement.startswith("SELECT") and d.is_reordered


@rule("wording of errors")
def _wording(d: Difference) -> bool:
    """The text of SQLITE_ERROR changes between SQLite's own versions. For a commit that the hook
    has refused, SQLite keeps the text of an earlier OR FAIL."""
    return d.aspect == "message" and d.sqlite.get("code") == d.sdb.get("code") in (["1"], ["531"])


@rule("last_insert_rowid that already differed")
def _old_rowid(d: Difference) -> bool:
    """Neither value has changed since a step at which the difference was judged."""
    at = len(d.program) - 2
    return d.aspect == "last_insert_rowid" and (
        d.statement == ".switch" or (parse(d.sqlite_outputs[at]).get(d.aspect) == d.wanted
                                     and parse(d.sdb_outputs[at]).get(d.aspect) == d.got))


@rule("changes to shadow tables")
def _shadow_changes(d: Difference) -> bool:
    """SQLite's total_changes() counts the rows of a virtual table's shadow tables. sdb has none."""
    return (d.aspect == "total_changes" and d.has("VIRTUAL TABLE") and bool(d.got and d.wanted)
            and int(d.got[0]) < int(d.wanted[0]))


@rule("rowid of a shadow table")
def _shadow_rowid(d: Difference) -> bool:
    """Creating a virtual table, or changing its rows other than by INSERT, can leave SQLite's
    last_insert_rowid() at a row of a shadow table."""
    return d.aspect == "last_insert_rowid" and d.matches(
        r"CREATE VIRTUAL|(UPDATE( OR \w+)?|DELETE FROM) [fb]\d")


@rule("rowid of an FTS5 command")
def _command_rowid(d: Difference) -> bool:
    """A command such as 'optimize' inserts no row. SQLite sets last_insert_rowid() to 0 for it."""
    return d.aspect == "last_insert_rowid" and d.matches(r"INSERT INTO (f\d+)\(\1\)")


@rule("extended code of a virtual table")
def _virtual_code(d: Difference) -> bool:
    """Where SQLite's modules return plain SQLITE_CONSTRAINT, sdb adds the kind of constraint."""
    return (d.aspect == "code" and d.both_failed and d.wanted == ["19"]
            and int(d.got[0]) % 256 == 19 and d.sqlite["message"] == d.sdb["message"])


@rule("extended code of RESTRICT")
def _restrict_code(d: Difference) -> bool:
    """SQLite runs RESTRICT as a trigger, and can return SQLITE_CONSTRAINT_TRIGGER for it. sdb
    returns SQLITE_CONSTRAINT_FOREIGNKEY."""
    return (d.aspect == "code" and d.wanted == ["1811"] and d.got == ["787"]
            and d.sqlite["message"] == d.sdb["message"])


@rule("which of two NULLs is named")
def _null_order(d: Difference) -> bool:
    """With REPLACE, SQLite tests a column that has a default after those that have none."""
    return (d.aspect == "message" and d.sqlite.get("code") == d.sdb.get("code") == ["1299"]
            and d.has("REPLACE") and d.wanted[0].split(".")[0] == d.got[0].split(".")[0])


@rule("an invalid definition while another connection writes")
def _busy_definition(d: Difference) -> bool:
    """sdb checks a definition when it runs, and so first needs the write lock. Both fail."""
    return (d.aspect in ("code", "message") and d.matches("CREATE|ALTER|DROP")
            and d.sqlite.get("code") == ["1"] and d.sdb.get("code") in (["5"], ["517"]))


@rule("an invalid blob handle while another connection writes")
def _busy_blob(d: Difference) -> bool:
    """sdb takes the write lock before it looks at the table and the column. Both fail."""
    return (d.aspect == "result" and d.wanted[:1] == ["open status 1"]
            and d.got[:1] in (["open status 5"], ["open status 517"]))


@rule("an outdated statement while another connection writes")
def _busy_outdated(d: Difference) -> bool:
    """A reused statement no longer fits the schema, but sdb first needs the lock. Both fail."""
    return (d.aspect in ("code", "message", "changes") and d.has("ALTER|DROP")
            and d.program[-1].startswith(template.BIND)
            and d.sqlite.get("code") == ["1"] and d.sdb.get("code") in (["5"], ["517"]))


@rule("the write lock after a failed ALTER TABLE", ends_program=True)
def _lock_of_failed_alter(d: Difference) -> bool:
    """The manual does not say whether a statement that fails makes its transaction a writer. An
    invalid ALTER TABLE never does in sdb, and in SQLite does for some errors."""
    return d.aspect == "code" and d.wanted == ["5"] and d.agrees_in(
        [step for step, output in zip(d.program, d.sqlite_outputs)
         if not (step.startswith("ALTER") and output.startswith(b"code\t1\n"))])


@rule("a snapshot after a commit without changes", ends_program=True)
def _unchanged_snapshot(d: Difference) -> bool:
    """In SQLite, a commit can make other snapshots stale although ROLLBACK TO has undone all of its
    changes. sdb lets them write. Accepted if a new snapshot has the same contents."""
    if d.aspect != "code" or d.wanted != ["517"]:
        return False
    old, new = (parse(d.sqlite_driver.run(d.program[:-1] + steps)[-1])
                for steps in ([".state"], ["ROLLBACK", ".state"]))
    return d.has("ROLLBACK TO") and all(old.get(x) == new.get(x) for x in ("schema", "rows"))


@rule("FTS5 after a rollback", ends_program=True)
def _fts5_rollback(d: Difference) -> bool:
    """A bug in SQLite: after a failed ALTER TABLE and a rollback, FTS5 can go on using the index
    that was rolled back, and reports a sound database as corrupt."""
    return d.aspect == "code" and d.wanted == ["267"] and d.has("(?s)fts5.*(ALTER|DROP).*ROLLBACK")


@rule("rollback hook of an invalid definition")
def _invalid_definition(d: Difference) -> bool:
    """sdb checks a definition when it runs, and so has a transaction to roll back."""
    return (d.aspect == "transaction_hooks" and d.matches("CREATE") and not d.wanted
            and d.got == ["rollback"] and d.sqlite.get("code") == d.sdb.get("code") == ["1"])


@rule("a statement for a schema that another connection has changed")
def _stale_schema(d: Difference) -> bool:
    """sdb refuses to prepare it. SQLite prepares it for the old schema and fails when it runs,
    which resets changes(), or finds first that the database is busy."""
    return (d.aspect in ("code", "message", "changes", "total_changes")
            and d.has(r"\.switch") and d.has("ALTER|DROP") and d.sdb.get("code") == ["1"]
            and d.sqlite.get("code") in (["1"], ["5"], ["517"])
            and d.sqlite.get("changes") == ["0"])


@rule("commit hook of an empty transaction")
def _empty_commit(d: Difference) -> bool:
    """sdb does not call the commit hook for a transaction that has changed nothing, so the hook
    cannot fail it either. SQLite calls it for any transaction that has taken the write lock."""
    if ("commit" not in d.sqlite.get("transaction_hooks", [])
            or "commit" in d.sdb.get("transaction_hooks", [])
            or (d.sqlite.get("code") not in (d.sdb.get("code"), ["531"])
                and not (d.both_failed and d.aspect == "transaction_hooks"))
            or d.aspect not in ("transaction_hooks", "code", "message", "changes", "total_changes",
                                "schema")
            or (d.aspect == "schema" and d.got)):  # the driver prints it after any error
        return False
    earlier = reversed(d.sdb_outputs[:len(d.program) - 1])
    before = parse(next(output for output in earlier if b"autocommit\t1" in output))
    return before.get("rows") == d.sdb.get("rows") and (
        "code" in d.sdb or not d.statement.startswith("CREATE"))


@rule("order of a changeset")
def _changeset_order(d: Difference) -> bool:
    """A table's changes are in an undefined order, so any of its inserts can be applied last."""
    return d.aspect == "last_insert_rowid" and d.statement.startswith(".changeset undo")


@rule("rowids from a changeset", ends_program=True)
def _changeset_rowids(d: Difference) -> bool:
    """A changeset has no rowids for a table with another key, so the rows that it inserts are
    numbered in its undefined order. All columns must still agree, except in a virtual table
    that a trigger fills by those rowids."""
    def without_rowids(lines: list[str]) -> list[str]:
        return sorted(re.sub(r" -?\d+", "", line, count=1) for line in lines
                      if not line.startswith(copies))

    copies = tuple(f"main.{name} " for name in re.findall(r"copy_to_(\w+)", " ".join(d.program)))
    return (d.aspect == "rows" and d.matches(r"\.changeset undo")
            and without_rowids(d.wanted) == without_rowids(d.got))


def _respelled_keys(d: Difference) -> set[str]:
    """The tables in which the last session saw a primary key in two forms that compare equal."""
    steps = d.program[:-1]
    ended = max((at for at, step in enumerate(steps) if step.startswith((".changeset", ".reopen"))),
                default=0)
    start = steps.index(".record main", ended)
    steps[start:] = [".hooks" if step == ".record main" else step for step in steps[start:]]
    calls = b"\n".join(d.sqlite_driver.run(steps)[start:]).decode()
    forms = collections.defaultdict(set)
    for table, rows in re.findall(r"preupdate \w+ main\.(\w+) depth \d+(.*)", calls):
        size = 1 + d.has(rf"CREATE TABLE main\.{table}\(.*PRIMARY KEY \(id,")
        for row in re.split(r" (?:old|new) -?\d+:", rows)[1:]:
            key = tuple(_VALUE.findall(row)[:size])
            forms[table, re.sub(r" +(?=')|(?<=\d)r\b", "", ",".join(key).lower())].add(key)
    return {table for (table, _), seen in forms.items() if len(seen) > 1}


@rule("equal keys in a session", ends_program=True)
def _session_keys(d: Difference) -> bool:
    """A bug in SQLite: a session tells 'a' from 'A' under NOCASE when it records a change, but not
    when it reads the row. It then reports an UPDATE of the key, or an INSERT of a row that existed,
    both against its manual. Accepted if the changesets differ only in tables with such keys."""
    wanted, got = (collections.Counter(seen.get("changeset", [])) for seen in (d.sqlite, d.sdb))
    lines = (wanted - got) + (got - wanted)
    tables = {line.split()[2] if " status " not in " " + line else "" for line in lines}
    return bool(tables) and tables <= _respelled_keys(d)


@rule("order of the tables in a changeset", ends_program=True)
def _table_order(d: Difference) -> bool:
    """Tables are in the order in which the session met them, which decides whether a cascade
    makes a change conflict. The manual does not say whether a row that fails its foreign key
    counts, and in sdb it always does. Accepted if the two agree without those INSERTs."""
    if "applied" not in d.sqlite or d.sqlite["changeset"] != d.sdb.get("changeset"):
        return False
    program = [step for step, output in zip(d.program, d.sqlite_outputs)
               if not (b"code\t787\n" in output and template.plain(step).startswith("INSERT"))]
    wanted, got = (parse(driver.run(program)[-1]) for driver in (d.sqlite_driver, d.sdb_driver))
    return wanted.get(d.aspect) == got.get(d.aspect)


@rule("numbers of automatic indexes")
def _automatic_indexes(d: Difference) -> bool:
    """In a WITHOUT ROWID table, SQLite numbers an INTEGER PRIMARY KEY after the unique keys."""
    def unnumbered(lines: list[str]) -> list[str]:
        return sorted(re.sub(r"(sqlite_autoindex_\w+_)\d+", r"\1", line) for line in lines)

    return (d.aspect == "schema" and d.has("id INTEGER.*WITHOUT ROWID")
            and unnumbered(d.wanted) == unnumbered(d.got))


@rule("RETURNING before a failed commit")
def _returning_before_failure(d: Difference) -> bool:
    """If an autocommit statement cannot commit, sdb fails at the first step. SQLite first returns
    the rows, which it then rolls back."""
    return d.aspect == "result" and d.both_failed and not d.got and d.sdb["autocommit"] == ["1"]


@rule("whole reals in RETURNING")
def _returned_reals(d: Difference) -> bool:
    """A bug in SQLite: a RETURNING expression can see a whole number in a REAL column as an
    integer. What is stored agrees."""
    return d.aspect == "result" and " RETURNING " in d.statement and d.differs_in_whole_reals


@rule("old SQLite: whole reals in the pre-update hook")
def _old_hook_reals(d: Difference) -> bool:
    """SQLite 3.40 passes a whole number in a REAL column of an inserted row as an integer."""
    return d.has_old_sqlite and d.aspect == "hooks" and d.differs_in_whole_reals


@rule("old SQLite: conflict actions of FTS5", ends_program=True)
def _old_fts5_conflict(d: Difference) -> bool:
    """SQLite 3.40 aborts at a duplicate rowid, even with OR IGNORE, OR FAIL or OR ROLLBACK."""
    return d.has_old_sqlite and any(
        b"code\t1555\nmessage\tconstraint failed\n" in output
        and re.match(r"\w+ OR (IGNORE|FAIL|ROLLBACK)", template.plain(step))
        for step, output in zip(d.program, d.sqlite_outputs)
    ) and d.aspect in ("code", "autocommit", "rows", "changes", "last_insert_rowid")


@rule("old SQLite: ADD COLUMN in a STRICT table", ends_program=True)
def _old_strict_column(d: Difference) -> bool:
    """SQLite 3.40 does not check the type of a new column's values."""
    return (d.has_old_sqlite and d.aspect == "code" and not d.wanted and d.got == ["3091"]
            and d.matches(r"ALTER TABLE \w+ ADD"))


@rule("rollback hook of a statement that is prepared again")
def _reprepared(d: Difference) -> bool:
    """SQLite reports a rollback when a reused statement finds that the schema has changed."""
    return (d.aspect == "transaction_hooks" and d.program[-1].startswith(template.BIND)
            and d.wanted[:1] == ["rollback"] and len(d.wanted) > 1
            and (d.wanted[1:] == d.got or (d.wanted[1] == "commit" and not d.got)))


@rule("foreign keys that hold again", ends_program=True)
def _counted_violations(d: Difference) -> bool:
    """SQLite counts violations, and misses some repairs, such as a parent table that is renamed
    into place. Its manual says that only a violation that still exists is an error. Accepted if
    sdb is left without any, and with the rows that SQLite has before it counts."""
    if d.aspect != "code" or d.wanted != ["787"] or d.got not in ([], ["531"]):
        return False
    program = d.program[:-2] + d.program[-1:] if d.got else d.program  # without the veto
    seen = parse(d.sdb_driver.run(program)[-1])
    if "code" in seen or _orphans(d.sdb_driver, program):
        return False
    unchecked = ([] if d.matches("COMMIT|END|RELEASE")
                 else ["SAVEPOINT unchecked", "PRAGMA defer_foreign_keys = ON", program[-1]])
    return _rows(d.sdb_driver, program) == _rows(d.sqlite_driver, program[:-1] + unchecked)


@rule("an orphan that SQLite stores", ends_program=True)
def _stored_orphan(d: Difference) -> bool:
    """A bug in SQLite: its count of violations can return to 0 while a row has no parent, as in a
    REPLACE into a table that refers to itself. Accepted if its own check then finds an orphan
    that is new, or that it has just committed."""
    if d.aspect != "code" or d.got != ["787"]:
        return False
    is_vetoed = d.wanted == ["531"]
    program = d.program[:-2] + d.program[-1:] if is_vetoed else d.program
    before = 0 if d.matches("COMMIT|END|RELEASE") else _orphans(d.sqlite_driver, program[:-1])
    return _orphans(d.sqlite_driver, program) > before


@rule("RAISE(FAIL) in the cascade of DROP TABLE")
def _failed_drop(d: Difference) -> bool:
    """sdb undoes all of a DROP TABLE that fails, and reports the trigger's error. SQLite undoes it
    only because the half-finished cascade has left orphans, and reports those."""
    return (d.aspect in ("code", "message") and d.matches("DROP TABLE") and d.has(r"RAISE\(FAIL")
            and d.sqlite.get("code") == ["787"] and d.sdb.get("code") == ["1811"])


@rule("DROP TABLE whose cascade reaches an R*Tree", ends_program=True)
def _locked_drop(d: Difference) -> bool:
    """A bug in SQLite: its R*Tree leaves a blob handle open, which then locks the statement out.
    Accepted if it ends with sdb's schema and rows when the table is emptied first."""
    if d.aspect != "code" or d.wanted != ["6"] or not d.matches("DROP TABLE") or not d.has("rtree"):
        return False
    delete = "DELETE FROM " + d.statement.split()[-1]
    wanted = parse(d.sqlite_driver.run(d.program[:-1] + [delete, d.program[-1], ".state"])[-1])
    got = parse(d.sdb_driver.run(d.program + [".state"])[-1])
    return not d.got and all(wanted.get(x) == got.get(x) for x in ("schema", "rows"))


@rule("half a statement that SQLite keeps", ends_program=True)
def _no_statement_journal(d: Difference) -> bool:
    """A bug in SQLite: within a transaction, it can undo a statement only if it has foreseen the
    error. It overlooks a wrong type, too deep a recursion, and the orphans that are left by a
    cascade that FAIL stops. Its manual says that these are undone. Accepted if sdb's rows are as
    they were before."""
    if d.aspect != "rows" or not d.both_failed or d.sdb["autocommit"] != ["0"]:
        return False
    return d.got == parse(d.sdb_outputs[len(d.program) - 2]).get("rows", []) and (
        d.sqlite["code"] in (["1"], ["20"], ["3091"])
        or (d.sqlite["code"] == ["787"] and _orphans(d.sqlite_driver, d.program) > 0))


@rule("a generated column in a BEFORE UPDATE trigger", ends_program=True)
def _unloaded_operand(d: Difference) -> bool:
    """A bug in SQLite: it computes the new value from NULL in place of a column that neither the
    statement nor a trigger names. Accepted if it agrees once the trigger names that column."""
    operands = dict(re.findall(r"(g\d+) [^«]*? AS \(.*?\b(c\d+)", "\n".join(d.program)))

    def name_operands(step: str) -> str:
        used = re.findall(r"new\.(g\d+)", step) if "BEFORE UPDATE" in step else []
        return step.replace(" BEGIN ", " BEGIN " + "".join(f"SELECT new.{operands[name]}; "
                                                           for name in used))

    variant = [name_operands(step) for step in d.program]
    return d.aspect != "schema" and variant != d.program and d.agrees_in(variant)


@rule("a statement that was prepared under defer_foreign_keys", ends_program=True)
def _stale_deferral(d: Difference) -> bool:
    """A bug in SQLite: after the pragma has ended, a reused statement still ignores RESTRICT, and
    can fail but keep its orphans. Accepted if it agrees when it is prepared again."""
    return (d.program[-1].startswith(template.BIND) and d.has("defer_foreign_keys")
            and d.agrees_in(d.program[:-1] + [d.program[-1].lstrip(template.BIND)]))


@rule("an unknown column in DO UPDATE", ends_program=True)
def _unchecked_upsert(d: Difference) -> bool:
    """SQLite does not check a DO UPDATE whose only key is a rowid that the INSERT omits. sdb
    refuses the invalid statement. Accepted if the table lacks the column in SQLite too."""
    column = re.fullmatch(r"no such column: (?:\w+\.)?(\w+)", d.sdb.get("message", [""])[0])
    upsert = re.search(r"INTO (\w+)\(.* DO UPDATE (.*)", d.statement)
    if d.aspect != "code" or not column or not upsert or column[1] not in upsert[2]:
        return False
    query = f"SELECT {column[1]} FROM {upsert[1]}"
    return b"no such column" in d.sqlite_driver.run(d.program + [query])[-1]


@rule("a stale copy of the schema", ends_program=True)
def _stale_copy(d: Difference) -> bool:
    """SQLite can refuse a valid statement, because it has not read the schema since a failed ALTER
    TABLE or another connection's change. Accepted if it agrees once it has."""
    return (d.aspect == "code" and d.wanted == ["1"] and ".read-seldom" in d.program
            and d.agrees_in(d.program[:-1] + [".state"] + d.program[-1:]))


@rule("a pinned table", ends_program=True)
def _pinned(d: Difference) -> bool:
    """The manual defines SQLITE_CONSTRAINT_PINNED for a trigger that deletes the row which is being
    updated. SQLite returns it for any write to the table by the triggers of a REPLACE."""
    return d.aspect == "code" and d.wanted == ["2835"] and d.has("REPLACE")


@rule("a change by REPLACE's action that SQLite overwrites", ends_program=True)
def _overwritten_action(d: Difference) -> bool:
    """A bug in SQLite: if an UPDATE replaces a row, and ON DELETE then changes the row that is
    being updated, it writes the earlier values back. Accepted if its pre-update hook shows that."""
    if not d.has("REPLACE") or not d.has("ON DELETE SET") or d.has(r"\.record"):
        return False
    output = d.sqlite_driver.run(d.program[:-1] + [".hooks"] + d.program[-1:])[-1]
    calls = "".join(f"{line}\n" for line in parse(output).get("hooks", []) if line[0] == "p")
    deeper = r"(?:preupdate \w+ \S+ depth (?!\2 ).*\n)*"
    row = rf"old -?\d+: (?:{_VALUE.pattern})"
    return re.search(rf"preupdate DELETE (\S+) depth (\d+) .*\n{deeper}"
                     rf"preupdate UPDATE \1 depth (?!\2 )\d+ ({row}) .*\n"
                     rf"{deeper}preupdate UPDATE \1 depth \2 \3 ", calls) is not None


@rule("`excluded` without its column's affinity", ends_program=True)
def _unconverted_excluded(d: Difference) -> bool:
    """A bug in SQLite: its manual says that `excluded` has the values that would have been
    inserted. After a conflict on the rowid they are not yet converted, unless the table has a
    CHECK constraint. Accepted if SQLite agrees once it has one."""
    return "excluded." in d.statement and d.agrees_in(
        [step.replace("(id INTEGER PRIMARY", "(id INTEGER CHECK (1) PRIMARY")
         for step in d.program])


@rule("a row that fails its foreign key")
def _orphan_hooks(d: Difference) -> bool:
    """SQLite refuses some one-row INSERTs before it stores the row. sdb stores it, calls the hooks
    and undoes it, as both do for other statements."""
    return (d.aspect == "hooks" and not d.wanted and d.matches("INSERT")
            and d.sqlite.get("code") == d.sdb.get("code") == ["787"])


@rule("code of a failed ADD COLUMN")
def _add_column_code(d: Difference) -> bool:
    """If an existing row violates a new column's constraint, sdb returns SQLITE_CONSTRAINT, as it
    has in every release. SQLite returns SQLITE_ERROR, or for a type does not name the column."""
    return (d.aspect in ("code", "message") and d.matches(r"ALTER TABLE \w+ ADD")
            and d.sqlite.get("code") in (["1"], ["3091"])
            and int(d.sdb.get("code", ["0"])[0]) % 256 == 19)


@rule("RENAME COLUMN in a temporary table", ends_program=True)
def _temporary_rename(d: Difference) -> bool:
    """A bug in SQLite: it fails if a trigger uses the column, and says the new name is unknown."""
    return (d.aspect == "code" and not d.got and d.matches(r"ALTER TABLE \w+ RENAME COLUMN")
            and d.has("CREATE TABLE temp\\.") and "no such column" in d.sqlite["message"][0]
            and d.statement.split()[-1] in d.sqlite["message"][0])


@rule("standard order")
def _standard_order(d: Difference) -> bool:
    """With write_order = standard, rows and constraints are taken in another order. That shows in
    RETURNING and hooks, and in which of two errors a statement meets and how far it gets first."""
    if not d.has_standard_order:
        return False
    if d.aspect in ("result", "hooks") and d.is_reordered:
        return True
    if d.aspect == "last_insert_rowid":  # a target that fits two keys spares both from REPLACE
        return d.both_failed and d.matches("INSERT OR REPLACE.*ON CONFLICT")
    return d.both_failed and d.aspect in ("code", "message", "hooks", "total_changes")


@rule("an automatic index in a subquery", ends_program=True)
def _automatic_index(d: Difference) -> bool:
    """The manual leaves it undefined whether a query sees the changes made while it runs. SQLite's
    subquery does not if it builds an automatic index. Accepted if it agrees without one."""
    return "(SELECT count(*)" in d.statement and d.agrees_in(
        d.program[:-1] + ["PRAGMA automatic_index = OFF"] + d.program[-1:])


@rule("order of output from an index scan")
def _output_order(d: Difference) -> bool:
    """Hooks and RETURNING follow the undefined order in which rows are visited. Accepted if SQLite
    takes that order from an index."""
    if d.aspect not in ("hooks", "result") or not d.is_reordered or not d.matches("UPDATE|DELETE"):
        return False
    plan = d.sqlite_driver.run(d.program[:-1] + ["EXPLAIN QUERY PLAN " + d.statement])[-1]
    return b" INDEX " in plan


@rule("order of an index scan", ends_program=True)
def _plan_order(d: Difference) -> bool:
    """The order in which UPDATE and DELETE visit rows is undefined, and follows the index that
    SQLite's planner picks. Accepted if the two agree under NOT INDEXED, and the hint matters to
    SQLite, or statistics do, or only the order of the output differs."""
    program = [step.replace("¤", "") for step in d.program[:-1]] + d.program[-1:]
    wanted, got = (parse(driver.run(program, " NOT INDEXED")[-1]).get(d.aspect, [])
                   for driver in (d.sqlite_driver, d.sdb_driver))
    return wanted == got and (wanted != d.wanted or d.is_reordered
                              or d.agrees_in([step for step in program if step != "ANALYZE"]))


@rule("which error an index scan meets first")
def _first_error(d: Difference) -> bool:
    """Between indexes of nearly equal cost, sdb may predict another than SQLite picks. Accepted if
    both fail, SQLite uses an index, and the two agree under NOT INDEXED."""
    if not d.both_failed or d.aspect not in ("code", "message", "hooks", "total_changes"):
        return False
    program = [step.replace("¤", "") for step in d.program[:-1]] + d.program[-1:]
    wanted, got = (parse(driver.run(program, " NOT INDEXED")[-1]).get(d.aspect)
                   for driver in (d.sqlite_driver, d.sdb_driver))
    plan = d.sqlite_driver.run(d.program[:-1] + ["EXPLAIN QUERY PLAN " + d.statement])[-1]
    return wanted == got and b" INDEX " in plan


@rule("which error an index scan meets first in a WITHOUT ROWID table")
def _first_error_without_rowid(d: Difference) -> bool:
    """The same where SQLite ignores NOT INDEXED. Accepted if both fail, and SQLite agrees once
    INDEXED BY names the primary key."""
    table = re.search(r"(\w+)¤", d.program[-1])
    if not d.both_failed or d.aspect not in ("code", "message", "hooks") or not table:
        return False
    query = (f"SELECT i.name FROM pragma_table_list('{table[1]}') t, pragma_index_list(t.name) i "
             "WHERE t.wr AND i.origin = 'pk'")
    key = re.search(rb"result\t '(\w+)'", d.sqlite_driver.run(d.program[:-1] + [query])[-1])
    return key is not None and d.agrees_in(
        d.program[:-1] + [d.program[-1].replace("¤", " INDEXED BY " + key[1].decode())])


@rule("order of an index scan without a hint", ends_program=True)
def _unhinted_order(d: Difference) -> bool:
    """The same for the steps of triggers and for WITHOUT ROWID tables, where NOT INDEXED is refused
    or ignored. Accepted if the two agree without the indexes that are not unique, and those matter
    to SQLite or only the order of the output differs."""
    program = [step for step in d.program if not template.plain(step).startswith("CREATE INDEX")]
    if d.aspect == "schema" or program == d.program or not d.has("WITHOUT ROWID|TRIGGER"):
        return False
    wanted, got = (parse(driver.run(program)[-1]).get(d.aspect, [])
                   for driver in (d.sqlite_driver, d.sdb_driver))
    return wanted == got and (wanted != d.wanted or d.is_reordered)


# What the generator leaves out, and why.
NOT_GENERATED = {
    "a BEFORE trigger that changes its own table": "SQLite's manual leaves the result undefined.",
    "UPDATE ... FROM with several matches for a row": "The manual leaves the choice undefined.",
    "an upsert target with the rowid and another column":
        "SQLite fails to match it with its index, and sdb does match it.",
    "hooks or sessions with generated or added columns":
        "The values that SQLite passes for them differ between its versions.",
    "a statement of more than 20 million instructions in SQLite":
        "With recursive triggers it may practically never end. A ROLLBACK takes its place.",
    "a vetoed RELEASE":
        "SQLite rolls the transaction back, but goes on reporting that it is open.",
    "applying an empty changeset":
        "sdb takes the write lock first, and so can be busy where SQLite writes nothing.",
    "PRAGMA defer_foreign_keys with sessions":
        "Applying a changeset turns it off in SQLite. sdb restores the caller's setting.",
    "ANALYZE and REINDEX with two connections":
        "Whether they write, and so make another snapshot stale, depends on the storage format.",
    "BEGIN IMMEDIATE inside a transaction": "It fails in both, but SQLite keeps the write lock.",
    "`excluded.column` compared with a value, in the standard order":
        "Only in SQLite's order does it lose its collation, and a rowid its affinity.",
    "temporary triggers with foreign keys and two connections":
        "sdb plans foreign key actions when they run, so it first locks every file they may reach.",
    "several temporary triggers on a table of another database":
        "They fire in the order of a hash table in SQLite, and its manual defines none.",
    "UPDATE ... FROM on a view": "Its triggers fire in the order of SQLite's join.",
    "a foreign key action between columns of different affinity":
        "SQLite's actions do not apply the parent's affinity, as its manual and sdb do.",
    "a key of more than 64 KiB": "That is sdb's limit, also for a key that is only searched for.",
    "a blob handle beside a generated column, or one that writes beside a partial or expression "
    "index": "sdb refuses the columns that those use. SQLite refuses all of them, or none.",
    "a blob handle on an added column": "SQLite cannot open the default of an older row.",
    "using a blob handle after a ROLLBACK":
        "In SQLite it fails. In sdb it goes on, unless its value was rolled back.",
    "a conflict handler that omits changes": "The result depends on their undefined order.",
}
