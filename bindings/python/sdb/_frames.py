# SPDX-License-Identifier: Apache-2.0
"""Arrow, pandas and Polars, which are imported only when they are used."""

import sys
from importlib import import_module
from typing import Any

from ._native import Cursor


def to_arrow(cursor: Cursor) -> Any:
    return import_module("pyarrow").table(cursor)


def to_polars(cursor: Cursor) -> Any:
    return import_module("polars").DataFrame(cursor)


def to_pandas(cursor: Cursor) -> Any:
    nullable = {import_module("pyarrow").int64(): import_module("pandas").Int64Dtype()}
    table = to_arrow(cursor)
    frame = table.to_pandas()
    for position, column in enumerate(table.columns):
        if column.null_count and column.type in nullable:  # float64 would round large integers
            frame.isetitem(position, column.to_pandas(types_mapper=nullable.get))
    return frame


def stream_of(data: Any) -> object:
    """Return the capsule of an Arrow stream."""
    pandas = sys.modules.get("pandas")
    if pandas and isinstance(data, pandas.DataFrame):
        is_named = any(name is not None for name in data.index.names)
        data = import_module("pyarrow").Table.from_pandas(data, preserve_index=is_named)
    if not hasattr(data, "__arrow_c_stream__"):
        raise TypeError(
            f"expected a DataFrame or an object with __arrow_c_stream__, got {type(data).__name__}"
        )
    return data.__arrow_c_stream__()
