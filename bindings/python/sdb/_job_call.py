# SPDX-License-Identifier: Apache-2.0
"""What the function of a callback job gets."""

import enum
import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TypeAlias

from . import _native
from ._connection import Connection
from ._errors import OperationalError, ProgrammingError
from ._job_table import time_of

Leased: TypeAlias = tuple[str, str, str, str, str, int, int, int, int]  # describe_call in py_job.c


class Outcome(enum.IntEnum):
    """As enum bridged_outcome."""

    SUCCESS, FAILURE, INTERRUPTED, NOT_STARTED = range(4)


class Attempt:
    """An attempt of a callback job.

    `key` is the same in all attempts of an occurrence, and `fence` is greater in each later one.
    After `deadline`, another runner may start the next attempt.
    """

    def __init__(self, leased: Leased) -> None:
        (self._lease, self.callback, self.name, self.payload, self.key, scheduled_ms, self.attempt,
         self.fence, deadline_ms) = leased
        self.scheduled, self.deadline = time_of(scheduled_ms), time_of(deadline_ms)

    def __repr__(self) -> str:
        return f"<attempt {self.attempt} of the job {self.name!r}>"

    def json(self) -> Any:
        """Return the payload, parsed as JSON, or None if there is none."""
        return json.loads(self.payload) if self.payload else None

    def _complete(self, connection: Any) -> None:
        db = getattr(connection, "dbapi_connection", connection)  # of a pool's proxy
        if not isinstance(db, Connection):
            raise TypeError(f"complete() needs a connection of sdb, got {connection!r}")
        with db._hold():
            db._join()
            if not db.in_transaction:
                raise ProgrammingError("complete() needs the transaction of the job's writes")
            if not _native.job_record(db, self._lease, Outcome.SUCCESS, ""):
                raise OperationalError(
                    f"this attempt of the job {self.name} is over: it was already completed, "
                    "exceeded its timeout, or the job was replaced or deleted")


class JobCall(Attempt):
    """The argument of a synchronous job function. `db` is a connection of the function's thread."""

    def __init__(self, leased: Leased, db: Connection) -> None:
        super().__init__(leased)
        self.db = db

    @contextmanager
    def transaction(self) -> Iterator[Connection]:
        """Commit a block's writes with the job's success, so that they happen exactly once."""
        with self.db.transaction(immediate=True):
            self.complete()
            yield self.db

    def complete(self, db: Any = None) -> None:
        """Record the success in the transaction of a connection, or of SQLAlchemy's proxy of it."""
        self._complete(db or self.db)
