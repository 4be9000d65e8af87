# SPDX-License-Identifier: Apache-2.0
"""The counterpart of sqlite3.dbapi2."""

from . import *
