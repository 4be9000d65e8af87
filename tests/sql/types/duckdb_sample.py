# SPDX-License-Identifier: Apache-2.0
"""Runs a random sample of DuckDB's test/sql on DuckDB and on sdb's standard dialect.

usage: duckdb_sample.py LIBSDB.so FOLDER SEED FILES

It counts the statements that DuckDB accepts, and prints those that sdb refuses or answers
differently. It needs the Python package duckdb. Files that need an extension, a loop, other files
or several connections are not sampled. A file ends where the two databases stop having the same
contents or settings. Rows are compared in order only under a final ORDER BY without ties.
"""
import collections
import ctypes
import decimal
import math
import random
import re
import sys
import threading
from pathlib import Path

import duckdb

NOT_SAMPLED = re.compile(r"^(require|loop|foreach|concurrent|load|restart|mode|include)|_DIR|data/|"
                         r"^(statement \w+|query \w+) con|\b(attach|copy|install|export)\b|://|"
                         r"[\d_]{6}\)", re.M | re.I)
NOT_COUNTED = re.compile(r"^\s*(explain|checkpoint|call|analyze|vacuum|pragma|set|reset)\b", re.I)
CHANGES_RESULTS = re.compile(r"^\s*(set|pragma)\b.*(order\b|collation|division|scalar_sub|zone|"
                             r"schema|search_path|ieee|implicit)", re.I)
VARIES = re.compile(r"\b(random|uuid\w*|now|current_\w+|approx_\w+)\b", re.I)
SECONDS, ROWS_MAX = 2, 5000


class Slice(ctypes.Structure):
    _fields_ = [("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]


class Refused(Exception):
    pass


class Sdb:
    def __init__(self, library):
        self.c = library
        self.db, self.sql = ctypes.c_void_p(), ctypes.c_void_p()
        self.check(library.sdb_open(b":memory:", None, ctypes.byref(self.db)))
        self.check(library.sdb_sql_open(self.db, None, ctypes.byref(self.sql)))
        self.run("PRAGMA dialect = standard")

    def check(self, status):
        if status < 0:
            raise Refused(self.c.sdb_errmsg().decode(errors="replace"))
        return status

    def text(self, stmt, column):
        if not self.c.sdb_stmt_type(stmt, column):
            return None
        text = self.c.sdb_stmt_text(stmt, column)
        return ctypes.string_at(text.data, text.size).decode(errors="replace")

    def run(self, text):
        stmt, rows = ctypes.c_void_p(), []
        self.check(self.c.sdb_stmt_prepare(self.sql, text.encode(), ctypes.c_size_t(-1),
                                           ctypes.byref(stmt), None))
        try:
            while stmt and len(rows) < ROWS_MAX and self.check(self.c.sdb_stmt_step(stmt)) == 0:
                rows.append([self.text(stmt, i) for i in range(self.c.sdb_stmt_columns(stmt))])
        finally:
            self.c.sdb_stmt_free(stmt)
        return rows

    def close(self):
        self.c.sdb_sql_close(self.sql)
        self.c.sdb_close(self.db)


def within_limit(interrupt, function, *args):
    timer = threading.Timer(SECONDS, interrupt)
    timer.start()
    try:
        return function(*args)
    finally:
        timer.cancel()


def peer_rows(peer, statement):
    """Returns the kinds of the columns, and the rows as text. Nested values are JSON."""
    if statement.type != duckdb.StatementType.SELECT:
        peer.execute(statement)
        return None, None
    relation = peer.sql(statement.query)
    if relation is None:
        raise duckdb.Error("a part of a statement that DuckDB has split")
    kinds = [t.id for t in relation.types]
    forms = {"boolean": "#{}::INT::TEXT", "blob": "#{}", "list": "to_json(#{})",
             "array": "to_json(#{})", "struct": "to_json(#{})"}
    columns = [forms.get(kind, "#{}::TEXT").format(i + 1) for i, kind in enumerate(kinds)]
    rows = relation.project(", ".join(columns)).fetchmany(ROWS_MAX)
    if len(rows) == ROWS_MAX:
        raise duckdb.Error("too many rows to compare")
    return kinds, rows


def rounded(text, digits):
    number = float(text)
    return f"{number + 0.0:.{digits}g}" if math.isfinite(number) else str(number)


def normal(kind, text):
    if isinstance(text, bytes):
        return text.decode(errors="replace")
    try:
        if text is None:
            return "\0"
        if kind in ("double", "float"):
            return rounded(text, 11 if kind == "double" else 5)
        if kind == "decimal" or "int" in kind.replace("interval", ""):
            return f"{decimal.Decimal(text).normalize(decimal.Context(100)) + 0:f}"
        if kind in ("list", "array", "struct"):
            return re.sub(r"\d+\.\d+(e[-+]?\d+)?", lambda m: rounded(m[0], 6), text)
    except (ValueError, decimal.InvalidOperation):
        pass
    return text


def are_equal(query, kinds, expected, actual):
    if actual and len(actual[0]) != len(kinds):
        return False
    a, b = ([list(map(normal, kinds, row)) for row in rows] for rows in (expected, actual))
    if sorted(a) != sorted(b):
        return False
    # Rows that tie may come in any order, but then their sort column is the same in both.
    return (not re.search(r"order by [^()]*$", query, re.I) or a == b or
            any(x == y and len(set(x)) > 1 for x, y in zip(zip(*a), zip(*b))))


def statements_of(path, peer):
    for record in re.split(r"\n\s*\n", re.sub(r"(?m)^#.*\n", "", path.read_text(errors="replace"))):
        head, _, body = record.strip().partition("\n")
        if head.startswith(("statement ok", "query")):
            try:
                yield from peer.extract_statements(body.partition("\n----")[0])
            except duckdb.Error:
                continue


def compare(path, own, peer):
    for statement in statements_of(path, peer):
        query = statement.query
        if CHANGES_RESULTS.search(query):
            return
        is_query = statement.type == duckdb.StatementType.SELECT
        if VARIES.search(query) and not is_query:
            return
        if NOT_COUNTED.search(query) or VARIES.search(query):
            continue
        try:
            kinds, expected = within_limit(peer.interrupt, peer_rows, peer, statement)
        except duckdb.Error:
            continue
        try:
            actual = within_limit(lambda: own.c.sdb_sql_interrupt(own.sql), own.run, query)
        except Refused as error:
            yield "refused", query, str(error)
            if not is_query:
                return
            continue
        if not is_query or are_equal(query, kinds, expected, actual):
            yield "equal", query, ""
        else:
            yield "different", query, f"{str(expected)[:120]} != {str(actual)[:120]}"


def main(library, folder, seed, files):
    library = ctypes.CDLL(library)
    library.sdb_errmsg.restype = ctypes.c_char_p
    library.sdb_stmt_text.restype = Slice
    paths = [path for path in sorted(Path(folder).rglob("*.test"))
             if not NOT_SAMPLED.search(path.read_text(errors="replace"))]
    counts = collections.Counter()
    for path in random.Random(int(seed)).sample(paths, int(files)):
        own = Sdb(library)
        with duckdb.connect(config={"enable_external_access": False, "threads": 1,
                                    "autoinstall_known_extensions": False}) as peer:
            for verdict, query, detail in compare(path, own, peer):
                counts[verdict] += 1
                if detail:
                    print(verdict, path.stem, " ".join(query.split())[:240],
                          " ".join(detail.split()), sep="\t", flush=True)
        own.close()
    for verdict, count in counts.most_common():
        print(f"{verdict}: {count} ({count / sum(counts.values()):.1%})")


if __name__ == "__main__":
    main(*sys.argv[1:])
