# SPDX-License-Identifier: Apache-2.0
"""A property whose name programs may already use for an attribute of their own."""

from collections.abc import Callable
from typing import Generic, TypeVar, cast

T = TypeVar("T")


class Assignable(Generic[T]):
    """A non-data descriptor. Unlike cached_property, it makes no cycle that would delay a close."""

    def __init__(self, compute: Callable[..., T]) -> None:
        self._compute = compute
        self.__doc__ = compute.__doc__

    def __get__(self, instance: object, owner: type | None = None) -> T:
        return cast(T, self) if instance is None else self._compute(instance)
