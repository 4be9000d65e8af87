# SPDX-License-Identifier: Apache-2.0
"""Generates the program of a seed: a schema, then transactions and writes, then checks."""

import random

import template
from blob_handles import BlobHandles
from ddl import Ddl
from unfinished import Episodes
from virtual_tables import VirtualTables

# The share of programs that have each feature.
FEATURES = {
    "alter": 0.7, "attach": 0.25, "bind": 0.5, "file": 0.25, "foreign-keys": 0.9,
    "generated": 0.5, "hooks": 0.3, "large": 0.04, "lsm": 0.25, "read-seldom": 0.2,
    "recursive-triggers": 0.1, "sessions": 0.15, "temp": 0.25,
    "triggers": 0.8, "two-connections": 0.15, "views": 0.7, "virtual": 0.25, "large-values": 0.06,
    "unfinished": 0.8,  # of those with two connections
}
STEPS = 120
EPISODES = 4


def choose_features(seed: int, required: set[str], excluded: set[str]) -> set[str]:
    chooser = random.Random(f"features {seed}")
    features = {name for name, share in FEATURES.items() if chooser.random() < share}
    features = (features | required) - excluded
    if "unfinished" in required:
        features |= {"two-connections"}
    if "sessions" in features:  # SQLite's sessions need the pre-update hook for themselves
        features -= {"hooks"}
    if features & {"hooks", "sessions"}:  # see NOT_GENERATED in accepted.py
        features -= {"alter", "generated", "read-seldom"}
    if "hooks" in features:  # the rule for empty commits compares with the last state
        features -= {"two-connections"}
    if "sessions" in features:
        features |= {"order-free"}
    if "order-free" in features:  # a view's triggers write to rows that it has yet to visit
        features -= {"views"}
    if "two-connections" in features:
        features |= {"file"}
        if "temp" in features:  # see NOT_GENERATED
            features -= {"foreign-keys"}
    else:
        features -= {"unfinished"}
    return features


class Program(Ddl):
    def __init__(self, seed: int, features: set[str]) -> None:
        super().__init__(seed, features)
        self.steps: list[str] = []
        self.virtual = VirtualTables(self)
        self.blobs = BlobHandles(self)
        self.has_file = "file" in features
        self.schemas = ["main", "main"] + ["aux"] * ("attach" in features)
        self.schemas += ["temp"] * ("temp" in features)

    def emit(self, *steps: str) -> None:
        for step in steps:
            binds = "bind" in self.features and template.is_data_statement(step)
            self.steps.append(template.BIND * binds + step if self.model.run(step) else "ROLLBACK")

    def set_up_connection(self) -> None:
        steps = {
            "attach": ".attach " + ("aux.db" if self.has_file else ":memory:"),
            "foreign-keys": "PRAGMA foreign_keys = ON",
            "recursive-triggers": "PRAGMA recursive_triggers = ON",
            "hooks": ".hooks",
        }
        self.emit(*[step for feature, step in steps.items() if feature in self.features])

    def add_table(self, schema: str) -> None:
        before = self.tables()
        self.emit(self.create_table(schema))
        for table in sorted(set(self.tables()) - set(before)):
            for _ in range(self.pick([0, 1, 2])):
                self.emit(self.create_index(table))

    def create_schema(self) -> None:
        for schema in sorted(set(self.schemas)):
            self.emit(*self.log_tables(schema))
        while len(self.tables()) < self.pick([2, 3, 4]) or not self.tables("main"):
            self.add_table(self.pick(self.schemas))
        for _ in range(self.pick([1, 2]) * ("virtual" in self.features)):
            self.emit(*self.virtual.create(self.pick(self.schemas)))
        for table in self.tables():
            for number in range(3 * ("triggers" in self.features)):
                if self.chance(0.4):
                    is_temporary = number == 0 and "temp" in self.features
                    self.emit(self.create_trigger(table, is_temporary))
            if "views" in self.features and self.chance(0.25):
                self.emit(*self.create_view(table))
            for _ in range(5):
                self.emit(self.insert(table))

    def control_transaction(self) -> None:
        point, may_defer = self.pick(["a", "b"]), "sessions" not in self.features
        if self.model.in_transaction:
            self.emit(self.pick(["COMMIT", "COMMIT", "ROLLBACK", f"RELEASE {point}"]
                                + [f"SAVEPOINT {point}", f"ROLLBACK TO {point}"] * 2
                                + ["PRAGMA defer_foreign_keys = ON"] * may_defer))
        elif self.has_file and self.chance(0.15):
            self.emit(".reopen")
            self.set_up_connection()
        else:
            # With two connections, the model cannot know whether this one is in a transaction.
            self.emit(*["ROLLBACK"] * ("two-connections" in self.features))
            self.emit(self.pick(["BEGIN", "BEGIN", "BEGIN IMMEDIATE", "SAVEPOINT a"]))

    def change_schema(self) -> None:
        table, form = self.pick(self.tables()), self.shape.randrange(10)
        if form == 0:
            self.emit(*self.rebuild(table))
        elif form == 1 and len(self.tables()) < 6:
            self.add_table(self.pick(self.schemas))
        elif form < 5:
            self.emit(self.create_index(table))
        else:
            self.emit(self.alter(table))

    def use_feature(self) -> None:
        choices = ["PRAGMA integrity_check"]
        if "two-connections" not in self.features:
            choices += ["ANALYZE", "REINDEX"]
        if "alter" in self.features:
            choices += [f"DROP INDEX {name}" for name in self.model.names("i")[:1]]
        if "sessions" in self.features:
            choices += [".record main"] * 6 + [".changeset", ".changeset undo"] * 2
            choices += [".changeset undo redo"] * 2
        if "read-seldom" in self.features:
            choices.append(".state")
        if "two-connections" in self.features:
            choices += [".switch"] * 12
        self.emit(self.pick(choices))

    def write(self, form: float) -> None:
        """A form comes back with other values, as a prepared statement does."""
        outer, self.shape = self.shape, random.Random(form)
        table = self.pick(self.tables() * 4 + self.model.names("v") + self.model.names("fb") * 5)
        if table[0] in "fb":
            self.emit(self.virtual.statement(table))
        elif self.model.columns(table):  # a migration can break a view
            makers = [self.insert] * 5 + [self.update] * 4 + [self.delete, self.select]
            self.emit(self.pick(makers)(table))
        self.shape = outer

    def use_blob(self, forms: list[float]) -> None:
        """In a transaction, a handle may stay open while statements run. Outside one, SQLite
        would not commit them until it closes."""
        handle = self.blobs.choose()
        if not handle:
            return
        calls = f".blob {handle.opening}{self.blobs.calls(handle)}"
        if "two-connections" not in self.features and self.model.in_transaction:
            for _ in range(self.pick([0, 1, 3])):
                self.emit(calls)
                self.write(self.pick(forms))
                calls = f".blob read:0:0{self.blobs.calls(handle)}"
        self.emit(calls + " close")

    def write_beside_unfinished_statements(self) -> None:
        episodes = Episodes(self.data, self.schemas)
        self.emit(".switch", "ROLLBACK", *episodes.create_tables())
        for _ in range(EPISODES):
            self.emit(*episodes.generate())

    def generate(self) -> list[str]:
        """The first item is the path of the database, and the others are steps."""
        self.steps = ["main.db" if self.has_file else ":memory:"]
        self.emit(*[".read-seldom"] * ("read-seldom" in self.features))
        if "two-connections" in self.features:
            self.set_up_connection()
            self.emit(".switch")
        self.set_up_connection()
        self.create_schema()
        forms = [self.shape.random() for _ in range(STEPS // 2)]
        feature_share = 0.12 if self.features & {"sessions", "two-connections"} else 0.02
        for _ in range(STEPS):
            roll = self.data.random()
            if not self.tables():  # a rebuild has failed halfway
                self.add_table("main")
            elif roll < 0.12:
                self.control_transaction()
            elif roll < 0.16 and "alter" in self.features:
                self.change_schema()
            elif roll < 0.18 and "hooks" in self.features:
                self.emit(".veto")
                if self.model.in_transaction:
                    self.emit("COMMIT")
                else:
                    self.write(self.pick(forms))
            elif 0.18 <= roll < 0.33 and "large-values" in self.features:
                self.use_blob(forms)
            elif roll > 1 - feature_share:
                self.use_feature()
            else:
                self.write(self.pick(forms))
        self.emit("COMMIT", "ROLLBACK", ".state")
        if "unfinished" in self.features:
            self.write_beside_unfinished_statements()
        if self.has_file:
            self.emit(".reopen")
            self.set_up_connection()
        self.emit("PRAGMA integrity_check", ".state")
        self.model.close()
        return self.steps
