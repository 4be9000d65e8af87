# SPDX-License-Identifier: Apache-2.0
"""The program's SQL functions and collations, which the connections of a job runner get too."""

from collections.abc import Callable
from typing import Any

from . import _native
from ._tasks import synchronous


class Defining(_native.Connection):
    """The methods of a Connection that define names for SQL."""

    # It is replaced and never changed, so that other threads can read and compare it.
    _definitions: dict[tuple[str, int | None], tuple[Any, ...]] = {}

    def _define(self, kind: str, name: str, count: Any, *arguments: Any) -> None:
        if kind == "collation":
            _native.create_collation(self, name, *arguments)
        else:
            _native.create_function(self, kind, name, count, *arguments)
        key = name.encode().lower().decode(), count
        self._definitions = {**self._definitions, key: (kind, name, count, *arguments)}

    def _copy_definitions(self, original: "Defining") -> None:
        for key, definition in original._definitions.items():
            if self._definitions.get(key) != definition:
                self._define(*definition)

    def create_function(
        self, name: str, narg: int, func: Callable[..., Any] | None, *, deterministic: bool = False
    ) -> None:
        """Define an SQL function of `narg` arguments, or of any number for -1. None removes it."""
        self._define("scalar", name, narg, synchronous(func), deterministic)

    def create_aggregate(
        self, name: str, n_arg: int, aggregate_class: Callable[[], Any] | None
    ) -> None:
        """Define an aggregate from a class with the methods step and finalize."""
        synchronous(getattr(aggregate_class, "step", None))
        self._define("aggregate", name, n_arg, aggregate_class, False)

    def create_window_function(
        self, name: str, num_params: int, aggregate_class: Callable[[], Any] | None, /
    ) -> None:
        """Define a window function from a class with step, inverse, value and finalize."""
        synchronous(getattr(aggregate_class, "step", None))
        self._define("window", name, num_params, aggregate_class, False)

    def create_collation(self, name: str, callback: Callable[[str, str], int] | None, /) -> None:
        """Define a collation from a function that returns a negative, zero or positive integer."""
        self._define("collation", name, None, synchronous(callback))
