# SPDX-License-Identifier: Apache-2.0
"""The accepted differences between SQLite and sdb that leave the same data, each with its reason.

These rules are never asked about stored rows. Those that accept other data are in diverging.py.
"""

import re
from collections.abc import Callable

import template
from difference import Difference
from drivers import parse
from stored_data import unnumbered

Predicate = Callable[[Difference], bool]
RULES: dict[str, Predicate] = {}


def rule(name: str) -> Callable[[Predicate], Predicate]:
    """Registers a predicate, whose docstring is the reason."""
    def register(applies: Predicate) -> Predicate:
        assert applies.__doc__
        RULES[name] = applies
        return applies
    return register


def find_rule(d: Difference) -> str | None:
    if d.aspect in ("rows", "sqlite_sequence"):
        return None
    return next((name for name, applies in RULES.items() if applies(d)), None)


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


@rule("numbers of automatic indexes")
def _automatic_indexes(d: Difference) -> bool:
    """In a WITHOUT ROWID table, SQLite numbers an INTEGER PRIMARY KEY after the unique keys."""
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


@rule("rollback hook of a statement that is prepared again")
def _reprepared(d: Difference) -> bool:
    """SQLite reports a rollback when a reused statement finds that the schema has changed."""
    return (d.aspect == "transaction_hooks" and d.program[-1].startswith(template.BIND)
            and d.wanted[:1] == ["rollback"] and len(d.wanted) > 1
            and (d.wanted[1:] == d.got or (d.wanted[1] == "commit" and not d.got)))


@rule("RAISE(FAIL) in the cascade of DROP TABLE")
def _failed_drop(d: Difference) -> bool:
    """sdb undoes all of a DROP TABLE that fails, and reports the trigger's error. SQLite undoes it
    only because the half-finished cascade has left orphans, and reports those."""
    return (d.aspect in ("code", "message") and d.matches("DROP TABLE") and d.has(r"RAISE\(FAIL")
            and d.sqlite.get("code") == ["787"] and d.sdb.get("code") == ["1811"])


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


@rule("order of output from an index scan")
def _output_order(d: Difference) -> bool:
    """Hooks and RETURNING follow the undefined order in which rows are visited. Accepted if SQLite
    takes that order from an index."""
    if d.aspect not in ("hooks", "result") or not d.is_reordered or not d.matches("UPDATE|DELETE"):
        return False
    plan = d.sqlite_driver.run(d.program[:-1] + ["EXPLAIN QUERY PLAN " + d.statement])[-1]
    return b" INDEX " in plan


@rule("which error an index scan meets first")
def _first_error(d: Difference) -> bool:
    """Between indexes of nearly equal cost, sdb may predict another than SQLite picks. Accepted if
    both fail, SQLite uses an index, and the two agree under NOT INDEXED."""
    if not d.both_failed or d.aspect not in ("code", "message", "hooks", "total_changes"):
        return False
    unindexed = d.program[:-1] + [d.program[-1].replace("¤", " NOT INDEXED")]
    plan = d.sqlite_driver.run(d.program[:-1] + ["EXPLAIN QUERY PLAN " + d.statement])[-1]
    return b" INDEX " in plan and d.both_agree_in(unindexed)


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
