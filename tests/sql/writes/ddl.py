# SPDX-License-Identifier: Apache-2.0
"""Generates the statements that create and alter tables, indexes, triggers and views."""

import itertools

from dml import Dml
from model import Column
from vocabulary import (BULK_TYPES, CONFLICT_ACTIONS, KIND_OF_TYPE, REFERENCE_ACTIONS,
                        STRICT_TYPES, TYPES, VALUES)

Types = dict[str, list[str]]
ENGINES = ["LSM", "LSM_LEVELED", "LSM_TIERED"]


class Ddl(Dml):
    """Names are unique across schemas. A letter gives the role: t table, v view, i index,
    c column, d column for bulk values, r referencing column, g generated column."""

    def __init__(self, seed: int, features: set[str]) -> None:
        super().__init__(seed, features)
        self._numbers = itertools.count(1)

    def name(self, letter: str) -> str:
        return f"{letter}{next(self._numbers)}"

    def log_tables(self, schema: str) -> list[str]:
        """Triggers append to `log`, whose rowids show their order, or count in `counter`."""
        return [f"CREATE TABLE {schema}.log(what, id, value)",
                f"CREATE TABLE {schema}.counter(name TEXT PRIMARY KEY, n INT) WITHOUT ROWID"]

    def _log(self, what: str, first: str, second: str) -> str:
        if self.is_order_free or self.chance(0.25):
            if ".d" in second:
                second = f"length({second}) || substr(hex({second}), -18)"
            return (f"INSERT INTO counter VALUES ('{what}' || quote({first}) || quote({second}), 1)"
                    " ON CONFLICT (name) DO UPDATE SET n = n + 1")
        return f"INSERT INTO log VALUES ('{what}', {first}, {second})"

    def _on_conflict(self, probability: float) -> str:
        if self.is_order_free:
            return ""
        return self.maybe(probability, " ON CONFLICT " + self.pick(CONFLICT_ACTIONS))

    def _column(self, name: str, types: Types, may_be_unique: bool = True) -> tuple[Column, str]:
        c = Column(name, self.pick([*types, "int", "text"]))
        collation = self.pick(["NOCASE", "NOCASE", "RTRIM"])
        return c, "".join([
            f"{name} {self.pick(types[c.kind])}",
            self.maybe(0.2, " NOT NULL" + self._on_conflict(0.2)),
            self.maybe(0.15 * may_be_unique, " UNIQUE" + self._on_conflict(0.2)),
            self.maybe(0.35, f" DEFAULT {self.value(c)}"),
            self.maybe(0.4 * (c.kind in ("text", "uuid")), f" COLLATE {collation}"),
            self.maybe(0.1, f" CHECK ({name} <> {self.value(c)})"),
        ])

    def _actions(self) -> str:
        actions = ["CASCADE", "SET NULL", "NO ACTION"] if self.is_order_free else REFERENCE_ACTIONS
        return (self.maybe(0.8, " ON DELETE " + self.pick(actions))
                + self.maybe(0.6, " ON UPDATE " + self.pick(actions))
                + self.maybe(0.3, " DEFERRABLE INITIALLY DEFERRED"))

    def _references(self, schema: str, types: Types,
                    own: list[tuple[str, list[Column]]]) -> tuple[list[str], list[str]]:
        """Returns the definitions of referencing columns, and their constraints."""
        keys = [(t, self.model.key(t)) for t in self.tables(schema)]
        columns, constraints = [], []
        for parent, key in self.some([k for k in keys if k[1][0].key_position] + own, 2):
            if not self.chance(0.7) or any(c.kind not in types for c in key):
                continue
            names = [self.name("r") for _ in key]
            actions = self._actions()
            for name, c in zip(names, key):
                kind = c.kind if " ON " in actions else self.pick([c.kind, "int", "text"])
                default = self.maybe(0.2, " DEFAULT " + VALUES[c.kind][1])
                columns.append(f"{name} {self.pick(types[kind])}{default}")
            constraints.append(f"«, FOREIGN KEY ({', '.join(names)}) REFERENCES {parent}"
                               f"({', '.join(c.name for c in key)}){actions}»")
        return columns, constraints

    def _first_column(self, style: str, declared: str) -> str:
        if style == "rowid":
            return "id INTEGER PRIMARY KEY" + self.maybe(0.5, " AUTOINCREMENT")
        if style == "natural":
            return f"id {declared}{self.maybe(0.3, ' COLLATE NOCASE')} NOT NULL PRIMARY KEY"
        return f"id {declared}" + " NOT NULL" * (style == "pair")

    def _options(self, options: list[str]) -> str:
        text = f"« {', '.join(options)}»" if options else ""
        if "lsm" not in self.features or self.chance(0.3):
            return text
        engine = f"ENGINE = {self.pick(ENGINES)}"
        return f" {', '.join(options)}«⟦, {engine}⟧»" if options else f"«⟦ {engine}⟧»"

    def create_table(self, schema: str) -> str:
        table, types = self.name("t"), STRICT_TYPES if self.chance(0.12) else TYPES
        made = [self._column(self.name("c"), types) for _ in range(self.shape.randint(2, 4))]
        columns, parts = [c for c, _ in made], [text for _, text in made]
        style = self.pick(["rowid", "rowid", "rowid", "natural", "pair", "none"])
        declared = self.pick(types[self.pick([k for k in ("text", "uuid", "int") if k in types])])
        key = [Column("id", "int" if style == "rowid" else KIND_OF_TYPE[declared.upper()])]
        refers_to_itself = style in ("rowid", "natural") and not self.is_order_free
        children, constraints = self._references(schema, types, [(table, key)] * refers_to_itself)
        parts += children
        if "large-values" in self.features and types is TYPES:
            for kind in self.some(list(BULK_TYPES), 2):
                parts.insert(self.shape.randint(0, len(parts)),
                             f"{self.name('d')} {BULK_TYPES[kind][0]}")
        if style == "pair":
            direction = self.maybe(0.2, " DESC")
            constraints.insert(0, f", PRIMARY KEY (id, {columns[0].name}{direction})")
        if "generated" in self.features and self.chance(0.5):
            c = self.pick(columns)
            parts.append(f"{self.name('g')} {self.pick(types[c.kind])} AS ({self.expression(c)})"
                         + self.maybe(0.5, " STORED")
                         + self.maybe(0.2, self.pick([" UNIQUE", " NOT NULL"])))
        unique = ", ".join(c.name for c in self.some(columns, 2))
        constraints.append(self.maybe(0.25, f", UNIQUE ({unique}){self._on_conflict(0.3)}"))
        options = ["WITHOUT ROWID"] * (style in ("natural", "pair") and self.chance(0.6))
        options += ["STRICT"] * (types is STRICT_TYPES)
        return (f"CREATE TABLE {schema}.{table}({self._first_column(style, declared)}"
                + "".join(f"«, {part}»" for part in parts)
                + f"{''.join(constraints)}){self._options(options)}")

    def _keyable(self, table: str) -> list[Column]:
        return [c for c in self.model.columns(table) if c.kind not in BULK_TYPES]

    def create_index(self, table: str) -> str:
        columns = self._keyable(table)
        terms = [self.pick([c.name] * 5 + [f"{c.name} DESC", f"{c.name} COLLATE NOCASE",
                                           self.expression(c)]) for c in self.some(columns, 2)]
        return (f"CREATE {self.maybe(0.35, 'UNIQUE ')}INDEX {self.model.schema_of(table)}."
                f"{self.name('i')} ON {table}({', '.join(terms)})"
                + self.maybe(0.3, f" WHERE {self.condition(columns)}"))

    def _trigger_writes(self, table: str, row: str, others: list[str]) -> list[str]:
        """Steps for an AFTER trigger that change its own row or a related table."""
        columns, other = self.model.columns(table), self.pick(others)
        mine = self.pick(self._keyable(table)).name
        own = self.pick(self.model.writable(table)[1:] or columns)
        theirs = self.pick(self.model.writable(other))
        linked = self.pick([self.model.key(other)[0], self.pick(self.model.columns(other))])
        link = f"{linked.name} = {row}{self.pick([columns[0].name, mine])}"
        same_row = " AND ".join(f"{c.name} = {row}{c.name}" for c in self.model.key(table))
        return [f"UPDATE {other} SET {theirs.name} = {self.expression(theirs)} WHERE {link}",
                f"DELETE FROM {other} WHERE {link}",
                f"UPDATE {table} SET {own.name} = {self.expression(own)} WHERE {same_row}",
                f"INSERT{self.or_action(0.6)} INTO {other}({theirs.name}) VALUES ({row}{mine})"]

    def create_trigger(self, table: str, is_temporary: bool) -> str:
        schema = "temp" if is_temporary else self.model.schema_of(table)
        event = self.pick(["INSERT", "UPDATE", "DELETE"])
        moment = self.pick(["BEFORE", "AFTER", "AFTER"])
        row = "old." if event == "DELETE" or (event == "UPDATE" and self.chance(0.3)) else "new."
        name, columns = self.name(f"{moment}_{event}_"), self.model.columns(table)
        tested = self.pick(self.model.writable(table)[1:] or columns)
        errors = ["ABORT, 'no'"]
        if not self.is_order_free:
            errors += ["IGNORE", "ROLLBACK, 'no'", "FAIL, 'no'"]
        steps = [self._log(name, row + columns[0].name, row + self.pick(columns).name)
                 for _ in range(3)]
        steps.append(f"SELECT RAISE({self.pick(errors)}) "
                     f"WHERE {row}{tested.name} = {self.value(tested)}")
        if moment == "AFTER" and not self.is_order_free:
            steps += self._trigger_writes(table, row,
                                          self.tables(None if schema == "temp" else schema))
        return (f"CREATE TRIGGER {schema}.{name} {moment} {event}"
                + self.maybe(0.4 * (event == "UPDATE"), " OF " + self.pick(columns).name)
                + f" ON {table}" + self.maybe(0.3, " WHEN " + self.condition(columns, row))
                + f" BEGIN {''.join(f'«{step}; »' for step in self.some(steps, 2))}END")

    def create_view(self, table: str) -> list[str]:
        """A view, and the triggers that make it writable. ORDER BY decides how they fire."""
        view, schema = self.name("v"), self.model.schema_of(table)
        columns = self.model.columns(table)
        key, c = columns[0].name, self.pick(self.model.writable(table)[1:] or columns).name
        steps = {"INSERT": f"INSERT INTO {table}({key}, {c}) VALUES (new.{key}, new.{c})",
                 "DELETE": f"DELETE FROM {table} WHERE {key} = old.{key}",
                 "UPDATE": f"UPDATE {table} SET {c} = new.{c} WHERE {key} = old.{key}"}
        statements = [f"CREATE VIEW {schema}.{view} AS SELECT {key}, {c} FROM {table}"
                      + self.maybe(0.3, f" WHERE {self.condition(columns)}")
                      + f" ORDER BY quote({key}), quote({c})"]
        for event, step in steps.items():
            row = "old." if event == "DELETE" else "new."
            statements.append(f"CREATE TRIGGER {schema}.{view}_{event} INSTEAD OF {event} ON {view}"
                              f" BEGIN «{step}; »«{self._log(view, row + key, row + c)}; »END")
        return statements

    def alter(self, table: str) -> str:
        columns, new = self.model.columns(table), self.name("c")
        c = self.pick(columns[1:] or columns)
        added = [self._column(new, STRICT_TYPES, may_be_unique=False)[1]]
        if "generated" in self.features and c.kind not in BULK_TYPES:
            added.append(f"{new} INT AS ({self.expression(c)})")
        if "INTEGER PRIMARY" in self.model.objects()[table].sql and not self.is_order_free:
            added.append(f"{new} INTEGER REFERENCES {table}(id){self._actions()}")
        changes = [f"ADD COLUMN {self.pick(added)}"] * 2 + [
            f"DROP COLUMN {c.name}", f"RENAME TO {self.name('t')}",
            f"RENAME COLUMN {c.name} TO {c.name[0]}{new}"]
        return f"ALTER TABLE {table} {self.pick(changes)}"

    def rebuild(self, table: str) -> list[str]:
        """Replaces a table by a copy, as migration tools do."""
        names = ", ".join(c.name for c in self.model.writable(table))
        order = ", ".join(f"quote({c.name})" for c in self.model.writable(table))
        found = self.model.objects()[table]
        return [f"CREATE TABLE {found.schema}.n{table}({found.sql.split('(', 1)[1]}",
                f"INSERT INTO n{table}({names}) SELECT {names} FROM {table} ORDER BY {order}",
                f"DROP TABLE {table}", "PRAGMA legacy_alter_table = ON",
                f"ALTER TABLE n{table} RENAME TO {table}", "PRAGMA legacy_alter_table = OFF"]
