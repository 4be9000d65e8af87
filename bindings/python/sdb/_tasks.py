# SPDX-License-Identifier: Apache-2.0
"""Keeps the asyncio tasks that share a connection out of each other's transactions."""

import sys
import weakref
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import AbstractContextManager
from contextvars import ContextVar
from functools import partial, wraps
from typing import Any, Generic, ParamSpec, TypeVar

from ._errors import ProgrammingError

T = TypeVar("T")
R = TypeVar("R")
P = ParamSpec("P")

_ASYNC_CODE_FLAGS = 0x80 | 0x200  # CO_COROUTINE and CO_ASYNC_GENERATOR; inspect is slow to import
_owners: ContextVar[tuple["weakref.ref[Owner]", ...]] = ContextVar("sdb_owners", default=())


def _running_loop() -> Any:
    events = sys.modules.get("asyncio.events")
    return events._get_running_loop() if events and hasattr(events, "_get_running_loop") else None


def current_task() -> Any:
    """Return the running asyncio task or None, without importing asyncio."""
    return sys.modules["asyncio"].current_task() if _running_loop() else None


class Owner:
    """The task of one transaction. Tasks that it starts meanwhile are inside the transaction."""

    def __init__(self, task: Any) -> None:
        self.task = task
        _owners.set((*(owner for owner in _owners.get() if owner()), weakref.ref(self)))

    def includes_caller(self) -> bool:
        return current_task() is self.task or any(owner() is self for owner in _owners.get())

    def admit(self) -> bool:
        """Refuse a task that is outside the transaction. Return False if the owner has finished."""
        if self.task.done():
            return False
        if _running_loop() and not self.includes_caller():
            raise ProgrammingError(
                f"another asyncio task, {self.task.get_name()}, has a transaction open on this "
                "connection: use sdb.asyncio, or a connection for each task"
            )
        return True

    def check_control(self) -> None:
        """Refuse any other task that would end the transaction or nest one in it."""
        if current_task() not in (None, self.task) and not self.task.done():
            raise ProgrammingError(
                "only the task that began a transaction can end it, or nest another in it"
            )


def claim() -> Owner | None:
    task = current_task()
    return Owner(task) if task else None


def is_async(function: object) -> bool:
    while isinstance(function, partial):
        function = function.func
    code = getattr(function, "__code__", None)
    return bool(code and code.co_flags & _ASYNC_CODE_FLAGS)


def _async_error() -> TypeError:
    return TypeError("expected a synchronous function, because nothing would await this one; "
                     "sdb.asyncio has transactions for async functions")


def synchronous(function: T) -> T:
    """Return the function, or refuse it if it is async."""
    if is_async(function):
        raise _async_error()
    return function


def finished(result: T) -> T:
    """Return the result of a function, or refuse it if it must be awaited."""
    if isinstance(result, Coroutine):
        result.close()
    if isinstance(result, Awaitable):
        raise _async_error()
    return result


class Block(Generic[T]):
    """A context manager that can also decorate a synchronous function."""

    def __init__(self, create: Callable[[], AbstractContextManager[T]]) -> None:
        self._create = create
        self._manager = create()

    def __enter__(self) -> T:
        return self._manager.__enter__()

    def __exit__(self, *exception: Any) -> None:
        self._manager.__exit__(*exception)

    def __call__(self, function: Callable[P, R]) -> Callable[P, R]:
        @wraps(synchronous(function))
        def run(*arguments: P.args, **keywords: P.kwargs) -> R:
            with self._create():
                return finished(function(*arguments, **keywords))

        return run
