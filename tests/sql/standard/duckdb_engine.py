# SPDX-License-Identifier: Apache-2.0
"""Runs programs in libduckdb, through its C API, and keeps their answers in a folder."""

import ctypes
import datetime
import functools
import hashlib
import marshal
import os
import struct
import uuid
import zlib
from collections.abc import Callable
from concurrent.futures.process import BrokenProcessPool, ProcessPoolExecutor
from ctypes import byref, c_char_p, c_int, c_uint8, c_uint64, c_void_p, string_at
from typing import Any

import template
from answers import Answer
from sdb_engine import CRASHED, write_files


class _Result(ctypes.Structure):
    _fields_ = [("opaque", c_uint64 * 6)]


_P, _N = c_void_p, c_uint64
_FUNCTIONS = {
    "library_version": (c_char_p,), "open": (c_int, c_char_p, _P), "connect": (c_int, _P, _P),
    "disconnect": (None, _P), "close": (None, _P), "free": (None, _P),
    "query": (c_int, _P, c_char_p, _P), "result_error": (c_char_p, _P),
    "destroy_result": (None, _P), "column_count": (_N, _P), "column_logical_type": (_P, _P, _N),
    "destroy_logical_type": (None, _P), "get_type_id": (c_int, _P),
    "logical_type_get_alias": (_P, _P), "decimal_scale": (c_uint8, _P),
    "decimal_internal_type": (c_int, _P), "list_type_child_type": (_P, _P),
    "struct_type_child_count": (_N, _P), "struct_type_child_name": (_P, _P, _N),
    "struct_type_child_type": (_P, _P, _N), "fetch_chunk": (_P, _Result),
    "destroy_data_chunk": (None, _P), "data_chunk_get_size": (_N, _P),
    "data_chunk_get_vector": (_P, _P, _N), "vector_get_data": (_P, _P),
    "vector_get_validity": (_P, _P), "list_vector_get_child": (_P, _P),
    "list_vector_get_size": (_N, _P), "struct_vector_get_child": (_P, _P, _N)}
_SETTINGS = ("SET autoinstall_known_extensions = false; SET threads = 1; "
             "SET GLOBAL TimeZone = 'UTC'; PRAGMA disable_optimizer")
_EPOCH = datetime.datetime(1970, 1, 1)
# Returns the values of a vector, given the vector and its size.
Reader = Callable[[int, int], list[Any]]


def _clock(microseconds: int) -> str:
    seconds, fraction = divmod(microseconds, 10**6)
    return (f"{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}"
            + f".{fraction:06}".rstrip(".0"))


def _date(days: int) -> str:
    if not -719162 <= days <= 2932896:
        return f"day {days}, outside the years 1 to 9999"
    return (_EPOCH + datetime.timedelta(days)).date().isoformat()


def _timestamp(microseconds: int) -> str:
    days, rest = divmod(microseconds, 86400 * 10**6)
    return f"{_date(days)} {_clock(rest)}"


def _interval(months: int, days: int, microseconds: int) -> str:
    years = int(months / 12)
    words = [f"{count} {unit}{'s' * (abs(count) != 1)}" for count, unit in
             ((years, "year"), (months - 12 * years, "month"), (days, "day")) if count]
    if microseconds or not words:
        words.append("-" * (microseconds < 0) + _clock(abs(microseconds)))
    return " ".join(words)


def _decimal(number: int, scale: int) -> str:
    whole, fraction = divmod(abs(number), 10**scale)
    return f"{'-' * (number < 0)}{whole}" + f".{fraction:0{scale}}" * (scale > 0)


def _bytes(size: int, inline: bytes) -> bytes:
    return inline[:size] if size <= 12 else string_at(int.from_bytes(inline[4:], "little"), size)


_DECIMAL, _LIST, _STRUCT = 19, 24, 25
# duckdb_type: sdb's name for it, the layout of a value, and the function that converts its fields
_SCALARS: dict[int, tuple[str, str, Callable[..., Any]]] = {
    1: ("BOOLEAN", "b", int),
    **{2 + at: ("INTEGER", layout, int) for at, layout in enumerate("bhiqBHIQ")},
    11: ("REAL", "d", float), 12: ("TIMESTAMP", "q", _timestamp), 13: ("DATE", "i", _date),
    14: ("TIME", "q", _clock), 15: ("INTERVAL", "iiq", _interval),
    16: ("INTEGER", "Qq", lambda low, high: (high << 64) + low),
    17: ("TEXT", "I12s", lambda *fields: _bytes(*fields).decode()),
    18: ("BLOB", "I12s", lambda *fields: [_bytes(*fields).hex()]),
    27: ("UUID", "QQ", lambda low, high: str(uuid.UUID(int=((high ^ 1 << 63) << 64) + low))),
    31: ("TIMESTAMPTZ", "q", lambda microseconds: _timestamp(microseconds) + "+00"),
    36: ("NULL", "i", int)}


class _Connection:
    def __init__(self, library_path: str) -> None:
        library = ctypes.CDLL(library_path)
        self._c: Any = type("Functions", (), {})()
        for name, (result, *arguments) in _FUNCTIONS.items():
            function = getattr(library, "duckdb_" + name)
            function.restype, function.argtypes = result, arguments
            setattr(self._c, name, function)
        self.version: str = self._c.library_version().decode()
        self._database, self._connection = c_void_p(), c_void_p()
        self._open()

    def _open(self) -> None:
        if (self._c.open(None, byref(self._database))
                or self._c.connect(self._database, byref(self._connection))):
            raise RuntimeError("cannot open DuckDB")
        self._require(_SETTINGS)

    def _close(self) -> None:
        self._c.disconnect(byref(self._connection))
        self._c.close(byref(self._database))

    def _require(self, sql: str) -> None:
        if error := self._execute(sql, False).error:
            raise RuntimeError(f"DuckDB: {sql}: {error}")

    def _owned_text(self, pointer: int | None) -> str:
        text = string_at(pointer).decode() if pointer else ""
        self._c.free(pointer)
        return text

    def _validity(self, vector: int, size: int) -> int:
        mask = self._c.vector_get_validity(vector)
        return int.from_bytes(string_at(mask, (size + 7) // 8), "little") if mask else -1

    def _read(self, vector: int, size: int, layout: str, convert: Callable[..., Any]) -> list[Any]:
        valid = self._validity(vector, size)
        data = string_at(self._c.vector_get_data(vector), size * struct.calcsize(layout))
        return [convert(*fields) if valid >> row & 1 else None
                for row, fields in enumerate(struct.iter_unpack(layout, data))]

    def _describe_list(self, logical: int) -> tuple[str, Reader]:
        name, read_members = self._describe(self._c.list_type_child_type(logical))

        def read(vector: int, size: int) -> list[Any]:
            count = self._c.list_vector_get_size(vector)
            members = read_members(self._c.list_vector_get_child(vector), count) if count else []
            return self._read(vector, size, "QQ", lambda at, length: members[at:at + length])

        return name + "[]", read

    def _describe_struct(self, logical: int) -> tuple[str, Reader]:
        c = self._c
        fields = [(self._owned_text(c.struct_type_child_name(logical, at)),
                   *self._describe(c.struct_type_child_type(logical, at)))
                  for at in range(c.struct_type_child_count(logical))]

        def read(vector: int, size: int) -> list[Any]:
            valid = self._validity(vector, size)
            columns = [field[2](c.struct_vector_get_child(vector, at), size)
                       for at, field in enumerate(fields)]
            return [list(row) if valid >> at & 1 else None for at, row in enumerate(zip(*columns))]

        return f"STRUCT({', '.join(f'{field} {name}' for field, name, _ in fields)})", read

    def _describe(self, logical: int) -> tuple[str, Reader]:
        """Returns the name and the reader of a logical type, which it frees."""
        c = self._c
        try:
            type_id = c.get_type_id(logical)
            if type_id in (_LIST, _STRUCT):
                return (self._describe_list if type_id == _LIST else self._describe_struct)(logical)
            if type_id == _DECIMAL:
                _, layout, number = _SCALARS[c.decimal_internal_type(logical)]
                scale = c.decimal_scale(logical)
                return "DECIMAL", lambda vector, size: self._read(
                    vector, size, layout, lambda *fields: _decimal(number(*fields), scale))
            name, layout, convert = _SCALARS[type_id]
            if name == "TEXT":
                name = self._owned_text(c.logical_type_get_alias(logical)) or name
            return name, lambda vector, size: self._read(vector, size, layout, convert)
        finally:
            c.destroy_logical_type(byref(c_void_p(logical)))

    def _execute(self, sql: str, has_rows: bool) -> Answer:
        c, result = self._c, _Result()
        try:
            if c.query(self._connection, sql.encode(), byref(result)):
                return Answer(error=c.result_error(byref(result)).decode().split("\n")[0])
            if not has_rows:
                return Answer()
            columns = [self._describe(c.column_logical_type(byref(result), at))
                       for at in range(c.column_count(byref(result)))]
            rows: list[list[Any]] = []
            while chunk := c.fetch_chunk(result):
                size = c.data_chunk_get_size(chunk)
                rows += map(list, zip(*(read(c.data_chunk_get_vector(chunk, at), size)
                                        for at, (_, read) in enumerate(columns))))
                c.destroy_data_chunk(byref(c_void_p(chunk)))
            return Answer(types=tuple(name for name, _ in columns), rows=tuple(rows))
        finally:
            c.destroy_result(byref(result))

    def _answer(self, step: str, sql: str) -> Answer:
        if not sql:
            return Answer()
        counts = template.counts_changes(step)
        answer = self._execute(sql, counts or template.is_query(step) or "RETURNING" in sql)
        return answer._replace(types=()) if counts else answer

    def run(self, program: list[str], texts: list[str]) -> list[Answer]:
        write_files(program)
        self._require("ATTACH ':memory:' AS program; USE program")
        answers = [self._answer(step, sql) for step, sql in zip(program, texts)]
        self._execute("ROLLBACK", False)  # of a transaction that the shrinker has left open
        if self._execute("USE memory; DETACH program", False).error:
            self._close()  # an internal error has invalidated the database
            self._open()
        return answers


_connect = functools.cache(_Connection)


def _version(library_path: str) -> str:
    return _connect(library_path).version


def _run(library_path: str, program: list[str], texts: list[str]) -> list[Answer]:
    return _connect(library_path).run(program, texts)


class DuckDB:
    """A process with one connection. It is started again after DuckDB has crashed."""

    def __init__(self, library_path: str, cache_folder: str | None) -> None:
        self._library_path, self._cache_folder = library_path, cache_folder
        self._process = ProcessPoolExecutor(1)
        self.version = self._process.submit(_version, library_path).result()

    def close(self) -> None:
        self._process.shutdown()

    def _run(self, program: list[str], texts: list[str]) -> list[Answer]:
        try:
            return self._process.submit(_run, self._library_path, program, texts).result()
        except BrokenProcessPool:
            self.close()
            self._process = ProcessPoolExecutor(1)
            return [Answer(error=CRASHED)]

    def run(self, program: list[str], seed: int | None = None) -> list[Answer]:
        """With a seed, the answers are cached for as long as its program stays the same."""
        texts = ["" if step.startswith(".file") else template.for_duckdb(step) for step in program]
        if seed is None or not self._cache_folder:
            return self._run(program, texts)
        files = list(filter(None, map(template.file_of, program)))
        key = hashlib.sha256(repr((self.version, texts, files)).encode()).digest()
        path = os.path.join(self._cache_folder, str(seed))
        if os.path.exists(path):
            with open(path, "rb") as file:
                if file.read(len(key)) == key:
                    cached = marshal.loads(zlib.decompress(file.read()))
                    return [Answer(*fields) for fields in cached]
        answers = self._run(program, texts)
        with open(f"{path}.{os.getpid()}", "wb") as part:
            part.write(key + zlib.compress(marshal.dumps([tuple(a) for a in answers]), 1))
        os.replace(part.name, path)
        return answers
