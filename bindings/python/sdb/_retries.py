# SPDX-License-Identifier: Apache-2.0
"""The policy by which run_transaction repeats a transaction."""

import random
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager

from ._values import Duration, milliseconds

_CONCURRENT_ATTEMPTS = 3
_DEFAULT_TIMEOUT_MS = 10_000
_jitter = random.SystemRandom()  # leaves the program's own random sequence alone


class Retries:
    """When and how a transaction is repeated after a conflict."""

    def __init__(self, timeout: Duration | None) -> None:
        timeout_ms = _DEFAULT_TIMEOUT_MS if timeout is None else milliseconds(timeout)
        self._deadline = time.monotonic() + timeout_ms / 1000
        self._min_attempts = _CONCURRENT_ATTEMPTS + 2 if timeout is None else 1
        self._conflicts = 0
        self._begun = time.monotonic()
        self._longest_ms = 0

    @property
    def locks(self) -> bool:
        return self._conflicts >= _CONCURRENT_ATTEMPTS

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
        if now >= self._deadline and self._conflicts >= self._min_attempts:
            raise conflict
        self._longest_ms = max(self._longest_ms, int((now - self._begun) * 1000))
        return _jitter.uniform(0, 0.00025 * 2 ** min(self._conflicts, 9))
