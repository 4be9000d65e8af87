# SPDX-License-Identifier: Apache-2.0
"""Starts the exit sequence of src/py_exit.c after the last atexit handler."""

import atexit
import sys
import threading

from . import _native


class _AfterHandlers:
    """atexit frees its handlers after all have run, so those of the program can still use sdb."""

    is_exiting = False

    def __call__(self) -> None:
        # A program can also run or clear the handlers without exiting.
        self.is_exiting = not threading.main_thread().is_alive()

    def __del__(self) -> None:
        if self.is_exiting:
            _native.begin_exit()


def is_worker() -> bool:
    """Whether multiprocessing has started this process, which it may end without atexit."""
    process = sys.modules.get("multiprocessing.process")
    return process is not None and process.parent_process() is not None


def install() -> None:
    atexit.register(_AfterHandlers())
