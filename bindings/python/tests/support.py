# SPDX-License-Identifier: Apache-2.0
"""Helpers of the tests."""

import importlib.util
import os
import subprocess
import sys
import tempfile
import textwrap
import unittest
from concurrent.futures import ThreadPoolExecutor

import sdb

IS_FULL = os.environ.get("SDB_TEST_FULL") == "1"
ENDLESS = "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) "


def has(*modules):
    """Whether all are installed. Debian 12's Django is too old for the backend."""
    return all(map(importlib.util.find_spec, modules)) and (
        "django" not in modules or importlib.import_module("django").VERSION >= (4, 2))


def needs(*modules):
    return unittest.skipUnless(has(*modules), "needs " + ", ".join(modules))


def in_threads(count, function):
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(function, range(count)))


class DatabaseTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.path = os.path.join(self.folder, "test.sdb")
        self.db = self.connect()

    def connect(self, **options):
        db = sdb.connect(self.path, **{"check_same_thread": False, "timeout": 60, **options})
        if not db.in_transaction:
            db.execute("PRAGMA synchronous = OFF")
        self.addCleanup(db.close)
        return db

    def value(self, sql, *parameters):
        return self.db.execute(sql, parameters).fetchone()[0]

    def python(self, program):
        """Return the output of a program that must succeed without a message."""
        result = subprocess.run(
            [sys.executable, "-B", "-X", "faulthandler", "-c", textwrap.dedent(program)],
            cwd=self.folder, capture_output=True, text=True, timeout=120,
        )
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        return result.stdout
