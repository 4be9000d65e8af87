# SPDX-License-Identifier: Apache-2.0
"""Issues the library's warnings, each attributed to the line of the program that caused it."""

import sys
import warnings
from collections.abc import Sequence
from contextvars import Context, ContextVar
from types import FrameType

from ._errors import DatabaseWarning

# Packages whose frames lie between a program and its statements.
_INTERMEDIARIES = frozenset({
    "alembic", "asgiref", "asyncio", "concurrent", "contextlib", "django", "pandas", "polars",
    "pyarrow", "sdb", "sqlalchemy", "threading",
})

_deferred: ContextVar[list[str] | None] = ContextVar("sdb_deferred_warnings", default=None)


def _program_level() -> int | None:
    """Return the caller's `stacklevel` of the innermost frame of the program, if there is one."""
    frame: FrameType | None = sys._getframe(1)
    level = 1
    while frame and str(frame.f_globals.get("__name__")).partition(".")[0] in _INTERMEDIARIES:
        frame, level = frame.f_back, level + 1
    return level if frame else None


def report(messages: Sequence[str], error: BaseException | None = None) -> None:
    """Issue each message.

    If filters turn several into exceptions, the first is raised and the others become its notes.
    With `error`, which the caller is about to raise, they all become notes of that.
    """
    level, deferred = _program_level(), _deferred.get()
    if level is None and deferred is not None:
        deferred.extend(messages)
        return
    raised = error
    for message in messages:
        try:
            warnings.warn(message, DatabaseWarning, level or 1)
        except DatabaseWarning as warning:
            if raised is None:
                raised = warning
            else:
                raised.add_note(f"warning: {message}")
    if raised is not None and error is None:
        raise raised


def defer(context: Context) -> list[str]:
    """Return the list that collects the warnings of a thread that runs in `context`.

    Such a thread has no frame of the program, so the awaiting task has to report them.
    """
    messages: list[str] = []
    context.run(_deferred.set, messages)
    return messages
