# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Vector types and distances for SQLAlchemy. sdb.sqlalchemy exports them."""

from collections.abc import Callable
from typing import Any

from sqlalchemy import literal_column, type_coerce, types
from sqlalchemy.sql import functions

from . import _vector_columns as columns


class _Distances(types.UserDefinedType.Comparator):
    def _distance(self, function: str, other: Any, kind: Any, effort: float | None) -> Any:
        extra = [] if effort is None else [literal_column(columns.effort_literal(effort))]
        arguments = self.expr, type_coerce(other, kind), *extra
        return functions.Function(function, *arguments, type_=types.Float())

    def l2_distance(self, other: Any, *, effort: float | None = None) -> Any:
        return self._distance("l2_distance", other, VECTOR(), effort)

    def cosine_distance(self, other: Any, *, effort: float | None = None) -> Any:
        return self._distance("cosine_distance", other, VECTOR(), effort)

    def max_inner_product(self, other: Any, *, effort: float | None = None) -> Any:
        """Minus the inner product, so that the nearest row sorts first."""
        return self._distance("vector_negative_inner_product", other, VECTOR(), effort)

    def l1_distance(self, other: Any) -> Any:
        return self._distance("l1_distance", other, VECTOR(), None)

    def hamming_distance(self, other: Any, *, effort: float | None = None) -> Any:
        return self._distance("hamming_distance", other, BIT(), effort)

    def jaccard_distance(self, other: Any) -> Any:
        return self._distance("jaccard_distance", other, BIT(), None)


class VectorType(types.UserDefinedType):
    """Binds a list or an array as a blob in the column's format, and returns a list."""

    format: str
    hashable = False
    comparator_factory = _Distances

    def __init__(self, dim: int | None = None) -> None:
        self.dim = columns.check_dimensions(dim)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.dim or ''})"

    @property
    def python_type(self) -> type:
        return str if self.format == "bit" else list

    def get_col_spec(self, **_: Any) -> str:
        return columns.declare(self.format, self.dim)

    def compare_values(self, x: Any, y: Any) -> bool:
        return bool(columns.as_list(x) == columns.as_list(y))

    def bind_processor(self, dialect: Any) -> Callable[[Any], Any]:
        return lambda value: columns.encode(value, self.format)

    def literal_processor(self, dialect: Any) -> Callable[[Any], str]:
        quote = types.String().literal_processor(dialect)

        def write(value: Any) -> str:
            value = columns.encode(value, self.format)
            return str(quote(value)) if isinstance(value, str) else f"X'{value.hex()}'"

        return write

    def result_processor(self, dialect: Any, coltype: Any) -> Callable[[Any], Any] | None:
        return lambda value: columns.decode(value, self.format)


class VECTOR(VectorType):
    """A list of 32-bit floats."""

    cache_ok = True
    format = "float32"


class HALFVEC(VectorType):
    """A list of 16-bit floats."""

    cache_ok = True
    format = "float16"


class INT8VEC(VectorType):
    """A list of integers from -128 to 127."""

    cache_ok = True
    format = "int8"


class BIT(VectorType):
    """A string of bits, such as "0110"."""

    cache_ok = True
    format = "bit"


class RawVector(VectorType):
    """A vector column of the type `spec`, such as "F64_BLOB(3)". It returns what is stored."""

    cache_ok = True

    def __init__(self, spec: str) -> None:
        if not (parsed := columns.parse_type(spec)):
            raise ValueError(f"{spec!r} is not a vector type")
        super().__init__(parsed.dimensions)
        self.spec = spec
        self.format = parsed.format

    def __repr__(self) -> str:
        return f"RawVector({self.spec!r})"

    @property
    def python_type(self) -> type:
        return bytes

    def get_col_spec(self, **_: Any) -> str:
        return self.spec

    def bind_processor(self, dialect: Any) -> Callable[[Any], Any]:
        encode = super().bind_processor(dialect)
        return lambda value: encode(value) if isinstance(value, (list, tuple)) else value

    def result_processor(self, dialect: Any, coltype: Any) -> None:
        return None


def reflect(declared: columns.ColumnType) -> VectorType:
    """Programs rely on getting the stored bytes from reflected columns of the other types."""
    if kind := {"VECTOR": VECTOR, "HALFVEC": HALFVEC, "BIT": BIT}.get(declared.name):
        return kind(declared.dimensions)
    return RawVector(f"{declared.name}({declared.dimensions})")
