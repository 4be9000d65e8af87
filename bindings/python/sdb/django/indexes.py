# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Vector and full-text indexes for Meta.indexes."""

from collections.abc import Sequence
from typing import Any

from django.db import models

from .._search_index import parameters
from .fields import public_path

CREATE_INDEX = (
    "CREATE INDEX %(name)s ON %(table)s USING %(using)s(%(columns)s)%(extra)s%(condition)s"
)


class SearchIndex(models.Index):
    method: str

    def __init__(self, *expressions: Any, options: dict[str, Any], **keywords: Any) -> None:
        super().__init__(*expressions, **keywords)
        if self.opclasses or self.include or any(order for _, order in self.fields_orders):
            raise ValueError(f"{type(self).__name__} takes no opclasses, include or descending "
                             "field; a vector index has `metric` in place of opclasses")
        self.options = {name: value for name, value in options.items() if value is not None}

    def deconstruct(self) -> Any:
        path, expressions, keywords = super().deconstruct()
        return public_path(path), expressions, {**keywords, **self.options}

    def create_sql(self, model: Any, editor: Any, using: str = "", **keywords: Any) -> Any:
        statement = super().create_sql(model, editor, self.method, sql=CREATE_INDEX, **keywords)
        statement.parts["extra"] = f" WITH ({parameters(self.options)})" if self.options else ""
        return statement


class VectorIndex(SearchIndex):
    """An index for nearest-neighbor queries on a field or an expression."""

    method = "vector"
    suffix = "vec"

    def __init__(
        self, *expressions: Any, metric: str | None = None, effort: float | None = None,
        codes: str | None = None, dimensions: int | None = None, **keywords: Any,
    ) -> None:
        options = {"metric": metric, "effort": effort, "codes": codes, "dimensions": dimensions}
        super().__init__(*expressions, options=options, **keywords)


class FullTextIndex(SearchIndex):
    """An index for Match and Rank on one or more fields."""

    method = "fulltext"
    suffix = "fts"

    def __init__(
        self, *, tokenize: str | None = None, ranking: str | None = None,
        weights: Sequence[float] | None = None, **keywords: Any,
    ) -> None:
        listed = None if weights is None else list(weights)
        options = {"tokenize": tokenize, "ranking": ranking, "weights": listed}
        super().__init__(options=options, **keywords)
