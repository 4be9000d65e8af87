# SPDX-License-Identifier: Apache-2.0
"""Carries out for run_transaction what the library decides after a conflict."""

import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager

from . import _native
from ._values import Duration, milliseconds


class Retries:
    """When and how a transaction is repeated after a conflict."""

    def __init__(self, timeout: Duration | None) -> None:
        self.locks = False  # whether the next attempt takes the write lock
        self._timeout_ms = -1 if timeout is None else milliseconds(timeout)
        self._first_begun = self._begun = time.monotonic()
        self._conflicts = self._longest_ms = 0

    def attempt(
        self, block: AbstractContextManager[object], request_priority: Callable[[int, int], None]
    ) -> AbstractContextManager[object]:
        """Return the block of the next attempt, which has priority if the losses call for it."""
        return self._with_priority(block, request_priority) if self._conflicts else block

    @contextmanager
    def _with_priority(
        self, block: AbstractContextManager[object], request_priority: Callable[[int, int], None]
    ) -> Iterator[None]:
        with ExitStack() as stack:
            request_priority(self._conflicts, self._longest_ms)
            try:
                stack.enter_context(block)
            finally:
                request_priority(0, 0)
            self._begun = time.monotonic()
            yield

    def pause_after(self, conflict: Exception) -> float:
        """Return the seconds until the next attempt, or raise the conflict after the timeout."""
        now = time.monotonic()
        self._conflicts += 1
        self._longest_ms = max(self._longest_ms, int((now - self._begun) * 1000))
        decision = _native.after_conflict(
            self._conflicts, int((now - self._first_begun) * 1e9), self._timeout_ms)
        if decision is None:
            raise conflict
        self.locks, pause = decision
        return pause
