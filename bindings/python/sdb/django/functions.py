# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Query expressions: vector distances, and full-text matching and ranking."""

from collections.abc import Sequence
from typing import Any

from django.db import models

from .._search_index import choose_fulltext
from .._text_query import text_query
from .._vector_columns import as_list, effort_literal
from .fields import BitField, VectorField
from .indexes import FullTextIndex


class _Distance(models.Func):
    output_field = models.FloatField()
    operand: type[VectorField] = VectorField

    def __init__(self, expression: Any, vector: Any, *, effort: float | None = None) -> None:
        if not hasattr(vector, "resolve_expression"):
            vector = models.Value(as_list(vector), self.operand())
        super().__init__(expression, vector)
        if effort is not None:
            self.template = f"%(function)s(%(expressions)s, {effort_literal(effort)})"


class L2Distance(_Distance):
    function = "l2_distance"


class CosineDistance(_Distance):
    function = "cosine_distance"


class MaxInnerProduct(_Distance):
    """Minus the inner product, so that the nearest row sorts first."""

    function = "vector_negative_inner_product"


class L1Distance(_Distance):
    function = "l1_distance"


class HammingDistance(_Distance):
    function = "hamming_distance"
    operand = BitField


class JaccardDistance(_Distance):
    function = "jaccard_distance"
    operand = BitField


class _IndexColumn(models.Func):
    """The hidden column that has the name of a full-text index.

    Its argument is a real column of the table, which follows the query's aliases.
    """

    output_field = models.TextField()

    def __init__(self, anchor: str, name: str) -> None:
        super().__init__(anchor)
        self.index_name = name

    def as_sql(self, compiler: Any, connection: Any, **_: Any) -> tuple[str, tuple[Any, ...]]:
        (anchor,) = self.source_expressions
        quote = connection.ops.quote_name
        qualifier = compiler.compile(anchor)[0].removesuffix(quote(anchor.target.column))
        return qualifier + quote(self.index_name).replace("%", "%%"), ()


def _follow(model: Any, path: str | None) -> Any:
    """Return the model to which a path of relations leads, or None if it ends at another field."""
    for name in path.split("__") if path else ():
        model = model and model._meta.get_field(name).related_model
    return model


def _find_index(model: Any, path: str | None, name: str | None) -> tuple[_IndexColumn, str]:
    """Return the hidden column of a full-text index, and the function that ranks by it."""
    meta = model._meta.concrete_model._meta
    declared = {index.name: index for owner in (meta.model, *meta.get_parent_list())
                for index in owner._meta.indexes if isinstance(index, FullTextIndex)}
    name = choose_fulltext(meta.db_table, list(declared), name)
    if index := declared.get(name):
        field, is_tfidf = index.fields[0], index.options.get("ranking", "").lower() == "tfidf"
    else:  # Django would leave out the join for a key
        fields = sorted(meta.local_concrete_fields, key=lambda f: bool(f.unique or f.is_relation))
        field, is_tfidf = fields[0].name, False
    column = _IndexColumn(f"{path}__{field}" if path else field, name)
    return column, "tfidf" if is_tfidf else "bm25"


class _FullText(models.Func):
    """An expression whose first argument depends on the query's model."""

    def __init__(self, *arguments: Any, on: str | None, index: str | None) -> None:
        super().__init__(*map(models.Value, arguments))
        self.on = on
        self.index = index
        self.is_bound = False

    def bind(self, model: Any) -> Any:
        """Return the first argument."""
        raise NotImplementedError

    def resolve_expression(self, query: Any = None, *arguments: Any, **keywords: Any) -> Any:
        bound = self.copy()
        if not self.is_bound:  # a subquery is resolved again, against the outer query
            bound.source_expressions.insert(0, bound.bind(_follow(query.model, self.on)))
            bound.is_bound = True
        return super(_FullText, bound).resolve_expression(query, *arguments, **keywords)


class Match(_FullText):
    """The condition that a row has the words of `text`. `on` names one field, or a relation."""

    output_field = models.BooleanField()
    template = "(%(expressions)s)"
    arg_joiner = " MATCH "

    def __init__(
        self, text: str, *, on: str | None = None, mode: str = "all", prefix: bool = False,
        index: str | None = None,
    ) -> None:
        super().__init__(text_query(text, mode, prefix), on=on, index=index)

    def bind(self, model: Any) -> Any:
        if model:
            return _find_index(model, self.on, self.index)[0]
        if self.index is not None:
            raise ValueError("a search in one field cannot name an index")
        return models.F(self.on)


class Rank(_FullText):
    """The score that the query's Match gives a row. Smaller is better. `on` names a relation."""

    output_field = models.FloatField()

    def __init__(
        self, *, on: str | None = None, weights: Sequence[float] = (), index: str | None = None
    ) -> None:
        super().__init__(*map(float, weights), on=on, index=index)

    def bind(self, model: Any) -> Any:
        if not model:
            raise ValueError(f"Rank's `on` must name a relation, got {self.on!r}")
        column, self.function = _find_index(model, self.on, self.index)
        return column
