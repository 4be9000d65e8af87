# SPDX-License-Identifier: Apache-2.0
"""Opens the connections of jobs and applications, with the settings of the run."""
import sqlite3

PRAGMAS: list[str] = []  # every new connection runs these


def connect(path: str, autocommit: bool = False) -> sqlite3.Connection:
    db = sqlite3.connect(path)
    if autocommit:
        db.isolation_level = None
    for pragma in PRAGMAS:
        db.execute(pragma)
    return db
