# SPDX-License-Identifier: Apache-2.0
"""A ctypes binding of SQLite's session API, so that one process can use two implementations."""
import ctypes
from ctypes import CFUNCTYPE, POINTER, byref, c_char_p, c_double, c_int, c_int64, c_void_p

ROW = 100
Input = CFUNCTYPE(c_int, c_void_p, c_void_p, POINTER(c_int))
Output = CFUNCTYPE(c_int, c_void_p, c_void_p, c_int)
Handler = CFUNCTYPE(c_int, c_void_p, c_int, c_void_p)
Hook = CFUNCTYPE(None, c_void_p, c_void_p, c_int, c_char_p, c_char_p, c_int64, c_int64)


def ok(code):
    assert code == 0, code


class Library:
    """With `streams` set, the calls use the _strm functions, and input comes 7 bytes at a time."""

    def __init__(self, path):
        self.c = c = ctypes.CDLL(path)
        self.streams = False
        c.sqlite3_value_int64.restype = c_int64
        c.sqlite3_value_double.restype = c_double
        c.sqlite3_value_blob.restype = c.sqlite3_column_value.restype = c_void_p
        c.sqlite3_value_dup.restype = c_void_p

    def function(self, name):
        return getattr(self.c, name + ("_strm" if self.streams else ""))

    def input(self, data):
        if not self.streams:
            return len(data), data

        def read(_, to, size):
            nonlocal data
            size[0] = min(size[0], 7, len(data))
            ctypes.memmove(to, data, size[0])
            data = data[size[0]:]
            return 0
        return Input(read), None

    def take(self, memory, size):
        data = ctypes.string_at(memory, size.value)
        self.c.sqlite3_free(memory)
        return data

    def produce(self, name, *args):
        if self.streams:
            parts = []
            write = Output(lambda _, data, size: parts.append(ctypes.string_at(data, size)) or 0)
            ok(self.function(name)(*args, write, None))
            return b"".join(parts)
        size, memory = c_int(), c_void_p()
        ok(self.function(name)(*args, byref(size), byref(memory)))
        return self.take(memory, size)

    def value(self, v):
        """Its type, and its forms as an integer, a real and bytes."""
        c = self.c
        if not v:
            return ()
        return (c.sqlite3_value_type(v), c.sqlite3_value_int64(v), c.sqlite3_value_double(v),
                ctypes.string_at(c.sqlite3_value_blob(v), c.sqlite3_value_bytes(v)))

    def record(self, get, source, count):
        fields = []
        for i in range(count):
            v = c_void_p()
            code = get(source, i, byref(v))
            copy = c_void_p()
            if v and not code:  # reading a value as a blob changes its type in SQLite
                copy = c_void_p(self.c.sqlite3_value_dup(v))
            fields.append((code, self.value(copy)))
            self.c.sqlite3_value_free(copy)
        return fields

    def change(self, it):
        c = self.c
        table, count, op, indirect, key = c_char_p(), c_int(), c_int(), c_int(), c_void_p()
        ok(c.sqlite3changeset_op(it, byref(table), byref(count), byref(op), byref(indirect)))
        ok(c.sqlite3changeset_pk(it, byref(key), None))
        return (table.value, op.value, indirect.value, ctypes.string_at(key, count.value),
                [self.record(get, it, count.value) for get in
                 (c.sqlite3changeset_old, c.sqlite3changeset_new, c.sqlite3changeset_conflict)])

    def decode(self, data, flags=0):
        """Sorted, because the order of a table's changes is undefined."""
        it, source, changes = c_void_p(), self.input(data), []
        ok(self.function("sqlite3changeset_start_v2")(byref(it), *source, flags))
        while self.c.sqlite3changeset_next(it) == ROW:
            changes.append(self.change(it))
        ok(self.c.sqlite3changeset_finalize(it))
        return sorted(changes)

    def invert(self, data):
        return self.produce("sqlite3changeset_invert", *self.input(data))

    def concat(self, a, b):
        return self.produce("sqlite3changeset_concat", *self.input(a), *self.input(b))

    def group(self, changesets):
        group = c_void_p()
        ok(self.c.sqlite3changegroup_new(byref(group)))
        for data in changesets:
            ok(self.function("sqlite3changegroup_add")(group, *self.input(data)))
        result = self.produce("sqlite3changegroup_output", group)
        self.c.sqlite3changegroup_delete(group)
        return result

    def rebase(self, buffers, data):
        rebaser = c_void_p()
        ok(self.c.sqlite3rebaser_create(byref(rebaser)))
        for buffer in buffers:
            ok(self.c.sqlite3rebaser_configure(rebaser, len(buffer), buffer))
        result = self.produce("sqlite3rebaser_rebase", rebaser, *self.input(data))
        self.c.sqlite3rebaser_delete(rebaser)
        return result


class Database:
    def __init__(self, library, statements):
        self.library, self.c, self.db = library, library.c, c_void_p()
        ok(self.c.sqlite3_open(b":memory:", byref(self.db)))
        self.run(statements)

    def __del__(self):
        ok(self.c.sqlite3_close(self.db))

    def run(self, statements):
        for text in statements:
            code = self.c.sqlite3_exec(self.db, text.encode(), None, None, None)
            assert code in (0, 19), (code, text)  # a constraint may fail

    def rows(self, table):
        c, stmt, rows = self.c, c_void_p(), []
        ok(c.sqlite3_prepare_v2(self.db, b"SELECT * FROM " + table.encode(), -1, byref(stmt), None))
        while c.sqlite3_step(stmt) == ROW:
            rows.append([self.library.value(c_void_p(c.sqlite3_column_value(stmt, i)))
                         for i in range(c.sqlite3_column_count(stmt))])
        ok(c.sqlite3_finalize(stmt))
        return sorted(rows)

    def record(self, statements, diff=()):
        """Returns the changeset and the patchset. `diff` names tables to compare with aux."""
        session = c_void_p()
        ok(self.c.sqlite3session_create(self.db, b"main", byref(session)))
        ok(self.c.sqlite3session_attach(session, None))
        self.run(statements)
        for table in diff:
            ok(self.c.sqlite3session_diff(session, b"aux", table.encode(), byref(c_char_p())))
        both = [self.library.produce("sqlite3session_" + kind, session)
                for kind in ("changeset", "patchset")]
        self.c.sqlite3session_delete(session)
        return both

    def watch(self, statements):
        """Returns what the pre-update hook is told."""
        c, calls = self.c, []

        def hook(_context, _db, *facts):
            count = c.sqlite3_preupdate_count(self.db)
            calls.append((facts, c.sqlite3_preupdate_depth(self.db),
                          self.library.record(c.sqlite3_preupdate_old, self.db, count + 1),
                          self.library.record(c.sqlite3_preupdate_new, self.db, count + 1)))
        callback = Hook(hook)
        c.sqlite3_preupdate_hook(self.db, callback, None)
        self.run(statements)
        c.sqlite3_preupdate_hook(self.db, None, None)
        return calls

    def apply(self, data, decide=lambda kind, change: 2, flags=0):
        """Returns the result code, the conflicts and the rebase buffer."""
        library, conflicts, size, memory = self.library, [], c_int(), c_void_p()

        def handler(_, kind, it):
            conflicts.append((kind, library.change(c_void_p(it)) if kind != 5 else ()))
            return decide(*conflicts[-1])
        code = library.function("sqlite3changeset_apply_v2")(
            self.db, *library.input(data), None, Handler(handler), None, byref(memory),
            byref(size), flags)
        return code, sorted(conflicts), library.take(memory, size)
