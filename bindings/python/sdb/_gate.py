# SPDX-License-Identifier: Apache-2.0
"""A semaphore for the tasks of one event loop, which gives up only if its line stands still."""

import asyncio
import time

from ._constants import SQLITE_BUSY
from ._errors import make_error


class Gate:
    """Admits up to `capacity` tasks in FIFO order. The timeout applies to each one ahead."""

    def __init__(self, capacity: int, timeout: float, message: str) -> None:
        self._places = asyncio.Semaphore(capacity)
        self._timeout = timeout
        self._message = message
        self._progressed_at = 0.0

    def note_progress(self) -> None:
        """Restart the timeout of the waiting tasks."""
        self._progressed_at = time.monotonic()

    async def enter(self) -> None:
        timer: asyncio.TimerHandle

        def check(seen: float) -> None:
            nonlocal timer
            if self._progressed_at == seen:
                limit.reschedule(loop.time())
            else:
                remaining = self._progressed_at + self._timeout - time.monotonic()
                timer = loop.call_later(remaining, check, self._progressed_at)

        loop = asyncio.get_running_loop()
        timer = loop.call_later(self._timeout, check, self._progressed_at)
        try:
            async with asyncio.timeout(None) as limit:
                await self._places.acquire()
        except TimeoutError:
            raise make_error(SQLITE_BUSY, self._message.encode()) from None
        finally:
            timer.cancel()

    def leave(self) -> None:
        self._places.release()
