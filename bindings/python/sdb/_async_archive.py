# SPDX-License-Identifier: Apache-2.0
"""The archive for asyncio. Whatever waits runs in the event loop's default executor."""

import asyncio
import threading
import time
from collections.abc import Callable
from typing import Any, Self

from . import _archive
from ._archive import ArchiveGeneration, ArchiveStatus, RestoreResult, S3Options
from ._async_objects import Call
from ._connection import Path
from ._constants import SQLITE_BUSY
from ._errors import Error, make_error
from ._values import Duration


class Archive:
    """The archive of a database, from open_archive(). Its methods are those of sdb.Archive."""

    def __init__(self, archive: _archive.Archive) -> None:
        self._archive = archive
        # Flushes share one thread. A caller joins the batch that has not started yet.
        self._last_batch: asyncio.Task[Error | None] | None = None
        self._batch_deadline: float | None = None  # None once that batch has started

    def status(self) -> ArchiveStatus:
        """Return the state of the archive. It does not wait, so it is not a coroutine."""
        return self._archive.status()

    async def _run_batch(self, previous: "asyncio.Task[Error | None] | None") -> Error | None:
        if previous and not previous.done():
            await asyncio.wait([previous])
        deadline, self._batch_deadline = self._batch_deadline or 0, None
        try:
            await asyncio.to_thread(self._archive.flush, max(deadline - time.monotonic(), 0))
        except Error as error:
            return error  # its callers may all be gone
        return None

    async def flush(self, timeout: Duration = 10.0) -> None:
        """Wait until all commits so far, of all processes, can be restored from the archive."""
        seconds = _archive.timeout_ms(timeout) / 1000
        if self._batch_deadline is None or not self._last_batch or self._last_batch.done():
            self._last_batch = asyncio.create_task(self._run_batch(self._last_batch))
        self._batch_deadline = max(self._batch_deadline or 0, time.monotonic() + seconds)
        batch = self._last_batch
        await asyncio.wait([batch], timeout=seconds)
        if not batch.done():
            cause = self.status().error
            message = "timed out waiting for the archive" + (f": {cause}" if cause else "")
            raise make_error(SQLITE_BUSY, message.encode())
        if error := batch.result():
            raise error

    async def checkpoint(self) -> None:
        """Archive a copy of the database now, and delete what has expired. Only the writer can."""
        await asyncio.to_thread(self._archive.checkpoint)

    async def close(self) -> None:
        """Flush, and close even if that fails. Archiving ends with the last connection."""
        if self._last_batch and not self._last_batch.done():
            await asyncio.wait([self._last_batch])
        await asyncio.to_thread(self._archive.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


async def _open(database: Path, location: Path, options: dict[str, Any]) -> Archive:
    opening = asyncio.ensure_future(
        asyncio.to_thread(_archive.open_archive, database, location, **options))
    try:
        return Archive(await asyncio.shield(opening))
    except asyncio.CancelledError:
        await asyncio.wait([opening])
        if not opening.cancelled() and not opening.exception():
            await Archive(opening.result()).close()
        raise


def open_archive(database: Path, location: Path, **options: Any) -> Call[Archive]:
    """sdb.open_archive(). Await the result, or use it in `async with`."""
    return Call(_open(database, location, options))


async def restore_archive(
    location: Path, database: Path, *, progress: Callable[[int, int], object] | None = None,
    **options: Any,
) -> RestoreResult:
    """sdb.restore_archive(). `progress` runs in another thread. Cancelling stops the restore."""
    has_ended = threading.Event()

    def report(done: int, total: int) -> None:
        if has_ended.is_set():
            raise InterruptedError("the restore was cancelled")
        if progress:
            progress(done, total)

    try:
        return await asyncio.to_thread(
            _archive.restore_archive, location, database, progress=report, **options)
    finally:
        has_ended.set()


async def list_archive(location: Path, *, s3: S3Options | None = None) -> list[ArchiveGeneration]:
    """sdb.list_archive()."""
    return await asyncio.to_thread(_archive.list_archive, location, s3=s3)
