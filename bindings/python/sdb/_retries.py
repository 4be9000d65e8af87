# SPDX-License-Identifier: Apache-2.0
"""The policy by which run_transaction repeats a transaction."""

import random
import time

from ._values import Duration, milliseconds

_CONCURRENT_ATTEMPTS = 3
_jitter = random.SystemRandom()  # leaves the program's own random sequence alone


class Retries:
    """When and how a transaction is repeated after a conflict."""

    def __init__(self, timeout: Duration) -> None:
        self._deadline = time.monotonic() + milliseconds(timeout) / 1000
        self._conflicts = 0

    @property
    def locks(self) -> bool:
        return self._conflicts >= _CONCURRENT_ATTEMPTS

    def pause_after(self, conflict: Exception) -> float:
        """Return the seconds until the next attempt, or raise the conflict after the timeout."""
        if time.monotonic() >= self._deadline:
            raise conflict
        self._conflicts += 1
        return _jitter.uniform(0, 0.00025 * 2 ** min(self._conflicts, 9))
