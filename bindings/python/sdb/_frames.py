# SPDX-License-Identifier: Apache-2.0
"""Arrow, pandas and Polars, which are imported only when they are used."""

import sys
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from types import SimpleNamespace
from typing import Any

from ._errors import DataError, Error, ProgrammingError
from ._native import Cursor, Handle, arrow_calendar_column, arrow_read, arrow_unread

_MIN_INFERRED_PRECISION = 18
_used_readers: weakref.WeakSet[Any] = weakref.WeakSet()


class Batch:
    """Some rows of a result, from Cursor.batches(). They can be converted or exported once."""

    def __init__(self, stream: object, rows: int) -> None:
        self._stream = stream
        self._rows = rows

    def __len__(self) -> int:
        return self._rows

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        if stream := arrow_unread(self._stream):
            return stream
        raise ProgrammingError("the rows of this batch have already been read")

    def to_arrow(self) -> Any:
        """Return the rows as a pyarrow.Table."""
        return to_arrow(self)

    def to_pandas(self) -> Any:
        """Return the rows as a pandas.DataFrame."""
        return to_pandas(self)

    def to_polars(self) -> Any:
        """Return the rows as a polars.DataFrame."""
        return to_polars(self)

    df = to_pandas
    pl = to_polars


def _exporter(stream: object) -> object:
    return SimpleNamespace(__arrow_c_stream__=lambda *_, **__: stream)


def batches(reader: Handle) -> Iterator[Batch]:
    while batch := Batch(*arrow_read(reader, 1)):
        yield batch


def to_arrow_reader(reader: Handle) -> Any:
    kind = import_module("pyarrow").RecordBatchReader
    schema = kind.from_stream(_exporter(arrow_read(reader, 0)[0])).schema
    return kind.from_batches(
        schema, (kind.from_stream(batch).read_next_batch() for batch in batches(reader))
    )


def to_arrow(cursor: Cursor | Batch) -> Any:
    return import_module("pyarrow").table(cursor)


def to_polars(cursor: Cursor | Batch) -> Any:
    polars = import_module("polars")
    stream = cursor.__arrow_c_stream__()
    if (column := arrow_calendar_column(stream)) is not None:  # on which Polars panics
        raise DataError(f"Polars cannot hold the months in column {column}; cast it to TEXT")
    return polars.DataFrame(_exporter(stream))


def to_pandas(cursor: Cursor | Batch) -> Any:
    nullable = {import_module("pyarrow").int64(): import_module("pandas").Int64Dtype()}
    table = to_arrow(cursor)
    frame = table.to_pandas()
    for position, column in enumerate(table.columns):
        if column.null_count and column.type in nullable:  # float64 would round large integers
            frame.isetitem(position, column.to_pandas(types_mapper=nullable.get))
    return frame


def _data_error(base: type[Exception], message: str) -> Exception:
    """Return a DataError that is also of pyarrow's class `base`, and can be pickled."""
    members = {"__module__": "sdb", "__reduce__": lambda _: (_data_error, (base, message))}
    error: Exception = type("DataError", (DataError, base), members)(message)
    return error


def _from_pandas(frame: Any) -> Any:
    pyarrow = import_module("pyarrow")
    is_named = any(name is not None for name in frame.index.names)
    try:
        table = pyarrow.Table.from_pandas(frame, preserve_index=is_named)
    except (pyarrow.ArrowInvalid, pyarrow.ArrowTypeError) as error:
        raise _data_error(type(error), "; ".join(map(str, error.args))
                          + "; give the column one type, as with astype(str)") from error
    for position, field in enumerate(table.schema):
        if getattr(field.type, "extension_name", None) == "pandas.period":
            raise TypeError(f"SQL has no type for the periods in column {field.name}; "
                            "convert them with to_timestamp() or astype(str)")
        # The precision of Decimal objects is that of the longest, which later rows may exceed.
        is_inferred = position >= frame.shape[1] or frame.dtypes.iloc[position] == object
        if (pyarrow.types.is_decimal128(field.type) and is_inferred
                and field.type.precision < _MIN_INFERRED_PRECISION):
            wider = pyarrow.decimal128(_MIN_INFERRED_PRECISION, field.type.scale)
            table = table.set_column(position, field.name, table.column(position).cast(wider))
    return table


def _is_a(data: object, module: str, name: str) -> bool:
    return isinstance(data, getattr(sys.modules.get(module), name, ()))


def is_frame(data: object) -> bool:
    return (_is_a(data, "pandas", "DataFrame") or _is_a(data, "polars", "LazyFrame")
            or hasattr(data, "__arrow_c_stream__"))


@contextmanager
def reading(data: Any) -> Iterator[object]:
    """Provide the capsule of an Arrow stream to a block that reads it to its end."""
    is_reader = _is_a(data, "pyarrow", "RecordBatchReader")
    if is_reader and data in _used_readers:
        raise ProgrammingError("this RecordBatchReader has already been read: use register() or "
                               "read_all() to query its rows more than once")
    try:
        yield _stream_of(data)
    except Error as error:
        if "cannot use the connection" in str(error):  # Arrow passes on only the text
            error.args = ("a stream cannot use the connection that is reading it: use to_arrow(), "
                          "or another connection",)
        raise
    if is_reader:
        _used_readers.add(data)


def _stream_of(data: Any) -> object:
    if _is_a(data, "polars", "LazyFrame"):
        raise TypeError("a LazyFrame has no rows yet: call collect() first")
    if _is_a(data, "pandas", "DataFrame"):
        data = _from_pandas(data)
    if not hasattr(data, "__arrow_c_stream__"):
        raise TypeError(
            f"expected a DataFrame or an object with __arrow_c_stream__, got {type(data).__name__}"
        )
    return data.__arrow_c_stream__()
