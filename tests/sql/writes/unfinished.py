# SPDX-License-Identifier: Apache-2.0
"""Generates episodes in which two connections write beside unfinished statements and handles.

While SQLite has an unfinished statement, later ones read its snapshot, and in sdb they read the
newest. So an episode has a table of its own, and reads only values that never change. What is
compared is which writes are refused, and the rows at the end.
"""

import random

STEPS_MAX = 24


class Episodes:
    def __init__(self, chooser: random.Random, schemas: list[str]) -> None:
        self.chooser, self.schemas = chooser, sorted(set(schemas) - {"temp"})

    def create_tables(self) -> list[str]:
        return [step for schema in self.schemas for step in (
            f"CREATE TABLE {schema}.ledger(id INTEGER PRIMARY KEY, n, note)",
            f"INSERT INTO {schema}.ledger VALUES (1, 0, 'a'), (2, 0, 'b'), (3, 0, 'c')")]

    def _steps(self) -> list[str]:
        schema, row = self.chooser.choice(self.schemas), self.chooser.randint(1, 3)
        table = f"{schema}.ledger"
        # If it fails for one file, SQLite keeps reading the files before that one.
        begin_now = "BEGIN IMMEDIATE" if len(self.schemas) == 1 else "BEGIN"
        forms = [
            (4, [f".hold SELECT id FROM {table} ORDER BY id"]),
            (1, [f".hold SELECT count(*) FROM {table}"]),
            (1, [".hold VALUES (1), (2)"]),
            (1, [f".hold-blob {schema} ledger note {row}"]),
            (3, [".finish"]),
            (1, [f"SELECT count(*) FROM {table}"]),
            (8, [f"UPDATE {table} SET n = n + 1 WHERE id = {row}"]),
            (1, [f"DELETE FROM {table} WHERE id = 9"]),
            (2, ["ROLLBACK", self.chooser.choice(["BEGIN", "SAVEPOINT a", begin_now])]),
            (2, ["COMMIT"]),
            (6, [".switch"]),
        ]
        return self.chooser.choices([steps for _, steps in forms], [n for n, _ in forms])[0]

    def generate(self) -> list[str]:
        steps = ["ROLLBACK", ".switch"] * 2
        for _ in range(self.chooser.randint(4, STEPS_MAX)):
            steps += self._steps()
        return steps + [".finish all", "COMMIT", ".switch"] * 2
