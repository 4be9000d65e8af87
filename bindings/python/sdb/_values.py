# SPDX-License-Identifier: Apache-2.0
"""Conversions between Python's values and SQL's."""

import json
import math
import operator
import re
import sys
import time as clock
from collections import defaultdict
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from functools import lru_cache, partial
from typing import Any, NamedTuple, TypeAlias
from uuid import UUID

from ._errors import DataError, ProgrammingError

PARSE_DECLTYPES = 1
PARSE_COLNAMES = 2
PARSE_SQLTYPES = 4

Duration: TypeAlias = float | timedelta
Bytes: TypeAlias = bytes | bytearray | memoryview | str
_Converter: TypeAlias = tuple[Callable[[Any], Any], bool]  # and whether it takes bytes
_MISSING = object()
_MINUTE = timedelta(minutes=1)
_LAST_INSTANT = datetime.max.replace(tzinfo=UTC)
# By the format of a buffer: the type of a vector's elements.
_ELEMENTS = {"f": "float32", "d": "float64", "e": "float16", "b": "int8"}
_MAX_DIMENSIONS = 16000
_MAX_DIGITS = 1000
_MAX_DEPTH = 32
_Path: TypeAlias = tuple[str, ...]
_JSON_TYPES = {bool: "BOOLEAN", int: "INTEGER", float: "REAL", str: "TEXT"}


class PrepareProtocol:
    """The protocol that an object's __conform__ method is asked for."""


class Interval(NamedTuple):
    """An INTERVAL with months, which a timedelta cannot express."""

    months: int
    delta: timedelta


def milliseconds(duration: Duration) -> int:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not 0 <= seconds <= 1e11:
        raise ValueError(f"a duration must be between 0 and 1e11 seconds, got {duration!r}")
    return math.ceil(seconds * 1000)


def setting_ms(duration: Duration | None) -> int:
    """Convert an option of the C API, where 0 selects the default."""
    return 0 if duration is None else max(1, milliseconds(duration))


def key_text(key: str | bytes) -> str:
    """Convert an encryption key to the text that PRAGMA key takes."""
    if isinstance(key, bytes) and len(key) == 32:
        return f"x'{key.hex()}'"
    if not isinstance(key, str) or not key or "\0" in key:
        raise ValueError("key must be a passphrase without NUL, or 32 bytes")
    return key


def expiry_after(ttl: Duration) -> int:
    return clock.time_ns() // 1_000_000 + milliseconds(ttl)


def check_range(name: str, value: int, low: int = 0, high: int = 2**63 - 1) -> int:
    if not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an integer, got {value!r}")
    if not low <= operator.index(value) <= high:
        raise ValueError(f"{name} must be between {low} and {high}, got {value}")
    return int(value)


# ---- parameters ----


class TypedText(str):
    """Text that is bound with an SQL type. Logs and event handlers see an ordinary string."""

    kind: str

    @classmethod
    def of(cls, kind: str, text: str) -> "TypedText":
        typed = cls(text)
        typed.kind = kind
        return typed


def _decimal_text(value: Decimal) -> str:
    if not value.is_finite() or abs(value.adjusted()) > _MAX_DIGITS:
        raise DataError(f"a DECIMAL cannot hold {value}")
    return format(value, "f")


def _adapt_decimal(value: Decimal) -> int | float | str:
    """Prefer a number with the same digits, because SQL sorts any text after all numbers."""
    text = _decimal_text(value)
    if "." not in text and -(2**63) <= value < 2**63:
        return int(value)
    return float(value) if Decimal(f"{float(value):.15g}") == value else text


def _adapt_timedelta(value: timedelta) -> str:
    sign = "-" if value.days < 0 else ""
    size = abs(value)
    rest = (datetime.min + timedelta(0, size.seconds, size.microseconds)).time()
    return f"{sign}{size.days} days {sign}{rest}"


# These also apply to subclasses.
_BUILTIN_ADAPTERS: dict[type, Callable[[Any], Any]] = {
    datetime: lambda value: value.isoformat(" ") if value == value else None,  # or pandas.NaT
    date: date.isoformat,
    time: time.isoformat,
    timedelta: _adapt_timedelta,
    Interval: lambda value: f"{value.months} months {_adapt_timedelta(value.delta)}",
    Decimal: _adapt_decimal,
    UUID: str,
}

adapters: dict[tuple[type, type], Callable[[Any], Any]] = {
    (kind, PrepareProtocol): adapter for kind, adapter in _BUILTIN_ADAPTERS.items()
}


def adapt(value: Any, protocol: Any = PrepareProtocol, default: Any = _MISSING, /) -> Any:
    """Apply the value's registered adapter or its __conform__ method."""
    if adapter := adapters.get((type(value), protocol)):
        return adapter(value)
    for owner, name, argument in (protocol, "__adapt__", value), (value, "__conform__", protocol):
        try:
            if hasattr(owner, name) and (result := getattr(owner, name)(argument)) is not None:
                return result
        except TypeError:  # which means "cannot adapt" in PEP 246
            continue
    if default is _MISSING:
        raise ProgrammingError("can't adapt")
    return default


def _normalize(value: Any) -> Any:
    """Apply an adapter of the application, and replace a NumPy scalar with Python's."""
    builtin = _BUILTIN_ADAPTERS.get(type(value))
    if not builtin or adapters.get((type(value), PrepareProtocol)) is not builtin:
        value = adapt(value, PrepareProtocol, value)
    numpy = sys.modules.get("numpy")
    if numpy and isinstance(value, numpy.generic):  # its buffer would be stored as a blob
        kind = value.dtype.kind
        value = (value.astype(kind + "8[us]") if kind in "mM" else value).item()
    return value


def _plain_value(value: Any, number: int) -> Any:
    if value is None or isinstance(value, (str, int, float, bytes)):
        return value
    for base, adapter in _BUILTIN_ADAPTERS.items():
        if isinstance(value, base):
            return adapter(value)
    try:
        return memoryview(value)
    except TypeError:
        prefix = f"Error binding parameter {number}: " if number else ""
        raise ProgrammingError(f"{prefix}type '{type(value).__name__}' is not supported") from None


def _type_of_datetime(value: datetime) -> str | None:
    offset = value.utcoffset()
    if offset is None:
        return "TIMESTAMP"
    is_in_range = value.year < datetime.max.year or value <= _LAST_INSTANT
    return "TIMESTAMPTZ" if is_in_range and not offset % _MINUTE else None


def _type_of(value: Any) -> str | None:
    """Return the SQL type of a value that is adapted to text, or None if none can hold it."""
    if isinstance(value, date):
        return _type_of_datetime(value) if isinstance(value, datetime) else "DATE"
    if isinstance(value, time):
        return "TIME" if value.utcoffset() is None else None
    if isinstance(value, (timedelta, Interval)):
        return "INTERVAL"
    return "UUID" if isinstance(value, UUID) else None


def adapt_result(value: Any) -> Any:
    """Return the result of a function as a value of one of SQLite's five types."""
    return _plain_value(_normalize(value), 0)


class _NestedParameter:
    """A list, tuple or dict as JSON.

    A list has the type that its elements share, or else JSON[]. A dict is JSON, which converts
    where a type is expected.
    """

    def __init__(self, value: Any, number: int) -> None:
        self._number = number
        # What occurs at each path: the type of a scalar, "[]", or the keys of a dict.
        self._shapes: defaultdict[_Path, set[str | _Path]] = defaultdict(set)
        self.text = self._write(value, ())
        kind = "JSON" if isinstance(value, dict) else self._type_at(())
        self.kind = kind or "JSON[]"
        if not kind:
            texts = (self._write(_normalize(item), ()) for item in value)
            self.text = json.dumps([None if text == "null" else text for text in texts])

    def _type_at(self, path: _Path) -> str | None:
        shapes = self._shapes[path]
        if shapes & {"REAL", "DECIMAL"}:
            shapes.discard("INTEGER")
        shape, *others = shapes or {"ANY"}
        if others:
            return None
        if shape == "[]":
            element = self._type_at((*path, ""))
            return element and element + "[]"
        if isinstance(shape, str):
            return shape
        kinds = [self._type_at((*path, key)) for key in shape]
        if not (shape and all(kinds)) or len({key.lower() for key in shape if key}) < len(shape):
            return None
        names = (key.replace('"', '""') for key in shape)
        fields = (f'"{name}" {kind}' for name, kind in zip(names, kinds, strict=True))
        return f"STRUCT({', '.join(fields)})"

    def _write(self, value: Any, path: _Path) -> str:
        if len(path) > _MAX_DEPTH:
            raise DataError(f"parameter {self._number} is nested over {_MAX_DEPTH} deep")
        if isinstance(value, (list, tuple)):
            self._shapes[path].add("[]")
            return f"[{','.join(self._write(_normalize(item), (*path, '')) for item in value)}]"
        if isinstance(value, dict):
            if not all(isinstance(key, str) for key in value):
                raise ProgrammingError(f"the keys of parameter {self._number} must be strings")
            self._shapes[path].add(tuple(value))
            fields = (
                f"{json.dumps(key, ensure_ascii=False)}:{self._write(_normalize(v), (*path, key))}"
                for key, v in value.items()
            )
            return "{" + ",".join(fields) + "}"
        plain = _plain_value(value, self._number)
        if plain is None or (isinstance(plain, float) and math.isnan(plain)):
            return "null"
        if isinstance(value, Decimal):
            kind, text = "DECIMAL", _decimal_text(value)
        elif isinstance(plain, (bytes, memoryview)):
            kind, text = "BLOB", json.dumps("".join(f"\\x{byte:02X}" for byte in bytes(plain)))
        else:
            kind = next(name for base, name in _JSON_TYPES.items() if isinstance(plain, base))
            text = json.dumps(plain, ensure_ascii=False)
        self._shapes[path].add(_type_of(value) or kind)
        return text.replace("Infinity", "9e999") if kind == "REAL" else text


def _adapt_buffer(view: memoryview) -> Any:
    element = _ELEMENTS.get(view.format.lstrip("@=<"))
    if not element:
        return view
    return (element, view.tobytes()) if 0 < view.nbytes <= _MAX_DIMENSIONS * view.itemsize else view


def adapt_parameter(value: Any, number: int, takes_nested: bool = False) -> Any:
    """Return a value of one of SQLite's five types, or a pair: (type, text) or (element, bytes)."""
    value = _normalize(value)
    if takes_nested and isinstance(value, (list, tuple, dict)):
        nested = _NestedParameter(value, number)
        return nested.kind, nested.text
    if isinstance(value, TypedText):
        return value.kind, value
    if isinstance(value, Decimal):
        text = _decimal_text(value)
        if len(text.lstrip("-0").replace(".", "")) > _MAX_DIGITS:
            raise DataError(f"a DECIMAL has at most {_MAX_DIGITS} digits; round it, or bind a str")
        return "DECIMAL", text
    plain = _plain_value(value, number)
    if isinstance(plain, memoryview):
        return _adapt_buffer(plain)
    kind = None if plain is None else _type_of(value)
    return (kind, plain) if kind else plain


# ---- results ----

_INTERVAL = re.compile(
    r"(?:(-?\d+) years? ?)?(?:(-?\d+) months? ?)?(?:(-?\d+) days? ?)?"
    r"(?:(-?)(\d+):(\d+):([\d.]+))?"
)


def _parse_interval(text: str) -> timedelta | Interval:
    match = _INTERVAL.fullmatch(text)
    if not text or not match:
        raise ValueError("not an interval")
    years, months, days, sign, hours, minutes, seconds = match.groups("0")
    rest = timedelta(hours=int(hours), minutes=int(minutes), seconds=float(seconds))
    delta = timedelta(int(days)) + (-rest if sign == "-" else rest)
    total_months = 12 * int(years) + int(months)
    return Interval(total_months, delta) if total_months else delta


_PARSERS: dict[str, Callable[[Any], Any]] = {
    "BOOLEAN": {0: False, 1: True}.__getitem__,
    "DATE": date.fromisoformat,
    "DATETIME": datetime.fromisoformat,
    "DECIMAL": lambda value: Decimal(str(value)),
    "INTERVAL": _parse_interval,
    "TIME": time.fromisoformat,
    "TIMESTAMP": datetime.fromisoformat,
    "TIMESTAMPTZ": datetime.fromisoformat,
    "UUID": lambda value: UUID(bytes=value) if isinstance(value, bytes) else UUID(str(value)),
}

converters: dict[str, Callable[[bytes], Any]] = {
    "DATE": lambda text: date.fromisoformat(text.decode()),
    "TIMESTAMP": lambda text: datetime.fromisoformat(text.decode()),
}


def parse(column: str | None, kind: str, value: Any) -> Any:
    """Convert a stored value to Python's type for an SQL type."""
    try:
        return _PARSERS[kind](value)
    except (ArithmeticError, KeyError, TypeError, ValueError) as error:
        if kind == "DECIMAL" and isinstance(value, str):
            return value  # such as n/a, in a column whose type imports have not decided
        place = "" if column is None else f" in column {column}"
        raise DataError(
            f"cannot convert {value!r}{place} to Python's type for {kind}; cast it to TEXT"
        ) from error


_TYPE_TOKEN = re.compile(r'(?:"[^"]*")+ |\w+ |DECIMAL\(\d+,\d+\)|\w+|\[\]|\)')


class _Pairs(list[tuple[str, Any]]):
    """The members of a JSON object. Those of an unnamed struct all have the same key."""


_NESTED_JSON = json.JSONDecoder(parse_float=Decimal, object_pairs_hook=_Pairs)
_Reader: TypeAlias = Callable[[Any], Any]


def _read_untyped(value: Any) -> Any:
    """Convert a part of a document that the shape of its JSON column does not describe."""
    if isinstance(value, _Pairs):
        return {key: _read_untyped(member) for key, member in value}
    if isinstance(value, list):
        return [_read_untyped(element) for element in value]
    return float(value) if isinstance(value, Decimal) else value


def _json_text(value: Any) -> str:
    if isinstance(value, _Pairs):
        return "{" + ",".join(f"{_json_text(key)}:{_json_text(v)}" for key, v in value) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_json_text, value)) + "]"
    return str(value) if isinstance(value, Decimal) else json.dumps(value, ensure_ascii=False)


def _read_scalar(kind: str, value: Any) -> Any:
    if kind == "JSON" and not isinstance(value, str):
        return _json_text(value)
    if isinstance(value, list):
        return _read_untyped(value)
    if kind == "REAL" and isinstance(value, int):
        return float(value)
    if kind in _PARSERS:
        return parse(None, kind, value)
    if kind == "BLOB":
        return bytes.fromhex(value.replace("\\x", ""))
    return float(value) if isinstance(value, Decimal) else value


def _read_list(read: _Reader, elements: Any) -> Any:
    if isinstance(elements, _Pairs) or not isinstance(elements, list):
        return _read_untyped(elements)
    return [None if element is None else read(element) for element in elements]


def _read_row(readers: list[_Reader], pairs: _Pairs) -> tuple[Any, ...]:
    return tuple(
        None if value is None else read(value)
        for read, (_, value) in zip(readers, pairs, strict=True)
    )


def _read_struct(readers: dict[str, _Reader], pairs: Any) -> Any:
    """A document of a JSON column may lack fields of its shape, and have others."""
    if not isinstance(pairs, _Pairs):
        return _read_untyped(pairs)
    fields = dict.fromkeys(readers)
    for name, value in pairs:
        fields[name] = None if value is None else readers.get(name, _read_untyped)(value)
    return fields


def _take_field_name(tokens: list[str]) -> str:
    name = tokens.pop()[:-1] if tokens[-1].endswith(" ") else ""
    return name[1:-1].replace('""', '"') if name.startswith('"') else name


def _take_reader(tokens: list[str]) -> _Reader:
    """Consume one type from tokens in reverse order."""
    kind = tokens.pop().partition("(")[0]
    read: _Reader = partial(_read_scalar, kind)
    if kind == "STRUCT":
        fields = []
        while tokens[-1] != ")":
            fields.append((_take_field_name(tokens), _take_reader(tokens)))
        tokens.pop()
        if fields[0][0]:
            read = partial(_read_struct, dict(fields))
        else:
            read = partial(_read_row, [reader for _, reader in fields])
    while tokens and tokens[-1] == "[]":
        tokens.pop()
        read = partial(_read_list, read)
    return read


@lru_cache
def _nested_parser(kind: str) -> Callable[[str], Any]:
    read = _take_reader(_TYPE_TOKEN.findall(kind)[::-1])
    return lambda text: read(_NESTED_JSON.decode(text))


def _find_converter(name: str, declared: str, static: str | None, flags: int) -> _Converter | None:
    declared = declared.partition("(")[0].partition(" ")[0].upper()
    if flags & PARSE_COLNAMES and (match := re.search(r"\[([^][]*)\]", name)):
        if converter := converters.get(match[1].upper()):
            return converter, True
    if flags & PARSE_DECLTYPES and declared in converters:
        return converters[declared], True
    if static and static.endswith(("]", ")")):
        return _nested_parser(static), False
    if static in _PARSERS:
        return partial(parse, name, static), False
    if flags & PARSE_SQLTYPES and declared in _PARSERS:
        return partial(parse, name, declared), False
    return None


def describe(
    columns: list[tuple[str, str | None, str | None]], flags: int, native_types: bool
) -> tuple[tuple[Any, ...], tuple[_Converter | None, ...] | None]:
    """Return a cursor's description, and its converters if any column has one."""
    description, found = [], []
    for name, declared, static in columns:
        found.append(_find_converter(name, declared or "", static if native_types else None, flags))
        if flags & PARSE_COLNAMES and "[" in name:
            name = name.partition("[")[0].removesuffix(" ")
        description.append((name, None, None, None, None, None, None))
    return tuple(description), tuple(found) if any(found) else None
