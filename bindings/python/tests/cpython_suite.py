# SPDX-License-Identifier: Apache-2.0
"""Runs the interpreter's own test.test_sqlite3 with sdb in the place of sqlite3."""

import importlib
import sys
import unittest

import sdb
import sdb.dbapi2

sys.modules.update({"sqlite3": sdb, "sqlite3.dbapi2": sdb.dbapi2, "_sqlite3": sdb})
unittest.main(importlib.import_module("test.test_sqlite3"))
