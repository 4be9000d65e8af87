# SPDX-License-Identifier: Apache-2.0
"""Long waits, in slices between which signal handlers run and a connection can close."""

import math
import time
from collections.abc import Iterator

from ._values import Duration, milliseconds

SLICE_MS = 50


def slices(wait: Duration | None) -> Iterator[int]:
    """Yield timeouts in milliseconds until `wait` has passed, and at least one. None is forever."""
    deadline = math.inf if wait is None else time.monotonic() + milliseconds(wait) / 1000
    while True:
        yield math.ceil(min(max(deadline - time.monotonic(), 0) * 1000, SLICE_MS))
        if time.monotonic() >= deadline:
            return
