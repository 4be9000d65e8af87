# SPDX-License-Identifier: Apache-2.0
"""Arrow, pandas and Polars, which are imported only when they are used."""

import sys
from importlib import import_module
from types import SimpleNamespace
from typing import Any

from ._errors import DataError
from ._native import Cursor, arrow_calendar_column

_MIN_INFERRED_PRECISION = 18


def to_arrow(cursor: Cursor) -> Any:
    return import_module("pyarrow").table(cursor)


def to_polars(cursor: Cursor) -> Any:
    polars = import_module("polars")
    stream = cursor.__arrow_c_stream__()
    if (column := arrow_calendar_column(stream)) is not None:  # on which Polars panics
        raise DataError(f"Polars cannot hold the months in column {column}; cast it to TEXT")
    return polars.DataFrame(SimpleNamespace(__arrow_c_stream__=lambda *_, **__: stream))


def to_pandas(cursor: Cursor) -> Any:
    nullable = {import_module("pyarrow").int64(): import_module("pandas").Int64Dtype()}
    table = to_arrow(cursor)
    frame = table.to_pandas()
    for position, column in enumerate(table.columns):
        if column.null_count and column.type in nullable:  # float64 would round large integers
            frame.isetitem(position, column.to_pandas(types_mapper=nullable.get))
    return frame


def _from_pandas(frame: Any) -> Any:
    pyarrow = import_module("pyarrow")
    is_named = any(name is not None for name in frame.index.names)
    table = pyarrow.Table.from_pandas(frame, preserve_index=is_named)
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


def stream_of(data: Any) -> object:
    """Return the capsule of an Arrow stream."""
    pandas = sys.modules.get("pandas")
    if pandas and isinstance(data, pandas.DataFrame):
        data = _from_pandas(data)
    if not hasattr(data, "__arrow_c_stream__"):
        raise TypeError(
            f"expected a DataFrame or an object with __arrow_c_stream__, got {type(data).__name__}"
        )
    return data.__arrow_c_stream__()
