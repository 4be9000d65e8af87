# SPDX-License-Identifier: Apache-2.0
"""Stores the same rows in each kind of source. A source is named KIND_SIZE, as in lsm_mid."""
import datetime

TYPES = dict(id="INT", f="INT", k="INT", x="DOUBLE", s="TEXT", code="TEXT", tag="TEXT",
             t="TIMESTAMP", body="TEXT")
NAMES = ", ".join(TYPES)
POINT = "ST_Point({0}id, {0}k)"
VECTOR = "vector('[' || id || ',0]')"
TABLES = "heap keyed clustered lsm wide temp searched column series".split()
# What the vector engine reads, and what has indexes.
SCANNED = "column column column series csv parquet union view".split()
SEARCHED = TABLES[:-2] + "kept grouped stored fts rtree documents keyspace".split()

KEYS = ["f", "f DESC", "k, f", "x", "s", "s COLLATE NOCASE", "code", "t DESC", "tag, t", "k",
        "f, x"]
EXPRESSION_AND_PARTIAL_KEYS = ["f + 1", "f / 2", "lower(s)", "f) WHERE (k = 3",
                               "s) WHERE (s IS NOT NULL"]
ROWS_PER_INSERT = 100


def value(column, n):
    """The nth value of a column. Sums of these reals are exact in any order."""
    if column == "t":
        return str(datetime.datetime(2024, 1, 1) + datetime.timedelta(minutes=90 * n))
    if column == "body":
        return f"a{n % 40} b{n % 900}" + " long" * 1500 * (n % 700 in (5, 33))
    return {"k": n % 7, "x": n / 2 - 3, "s": "wWé"[n % 3] + str(n // 3), "code": f"c{n:05}",
            "tag": f"t{n % 5}"}.get(column, n)


class Data:
    """The rows of a seed, and the order of their columns."""

    def __init__(self, dice, dialect, sizes):
        self.dialect, self.sizes = dialect, sizes
        self.types = dict(dice.sample(list(TYPES.items()), len(TYPES)))
        self.columns = ", ".join(map(" ".join, self.types.items()))
        if dialect == "sqlite":
            self.types["t"] = "TEXT"  # for casts
        self.rows = {size: [self.make_row(dice, n, count) for n in range(count + 9)]
                     for size, count in sizes.items()}

    def make_row(self, dice, n, count):
        # The first rows meet in most joins and filters.
        limit = 40 if n < 120 else dice.choice([count, self.sizes["big"]])
        drawn = {name: value(name, dice.randrange(limit)) if dice.random() > 0.06 else None
                 for name in ("f", "k", "x", "s")}
        return {name: value(name, n) for name in TYPES} | drawn

    def load(self, db, table, rows):
        db.execute(f"CREATE TABLE {table}({self.columns})")
        marks = f"({', '.join('?' * len(TYPES))})"
        for start in range(0, len(rows), ROWS_PER_INSERT):
            some = rows[start:start + ROWS_PER_INSERT]
            db.execute(f"INSERT INTO {table} VALUES {', '.join([marks] * len(some))}",
                       [row[name] for row in some for name in self.types])

    def create_plain(self, db):
        db.execute(f"PRAGMA dialect = {self.dialect}")
        for size, count in self.sizes.items():
            self.load(db, f"plain_{size}", self.rows[size][:count])

    def create_all(self, db, dice):
        """The tables get outdated rows, which `update` corrects."""
        self.create_plain(db)
        db.execute("BEGIN")
        for size, rows in self.rows.items():
            self.load(db, f"outdated_{size}", [row | {"f": 7} if row["id"] % 41 == 1 else row
                                               for row in rows if row["id"] % 43 != 2])
            for make in (self.tables, self.views, self.virtual_tables):
                for statement in make(dice):
                    db.execute(statement.replace("$", size))
        db.execute("COMMIT")

    def update(self, db):
        """Leaves its transaction open, so that the tables have uncommitted changes."""
        db.execute("BEGIN")
        for size, count in self.sizes.items():
            for table in (f"{kind}_{size}" for kind in TABLES):
                db.execute(f"DELETE FROM {table} WHERE id >= {count}")
                db.execute(f"INSERT INTO {table}({NAMES}) SELECT {NAMES} FROM plain_{size} "
                           "WHERE id % 43 = 2")
                db.execute(f"UPDATE {table} AS a SET f = p.f FROM plain_{size} p "
                           "WHERE p.id = a.id AND p.id % 41 = 1")

    def tables(self, dice):
        keyed = self.columns.replace("id INT", "id INTEGER PRIMARY KEY")
        cluster = dice.choice(["id", "code DESC", "tag, t"])
        shapes = {"heap": f"({self.columns})", "lsm": f"({keyed}) ENGINE = LSM",
                  "wide": f"({keyed}, pad TEXT)",
                  "clustered": f"({self.columns}, PRIMARY KEY ({cluster})) WITHOUT ROWID",
                  "column": f"({self.columns}) ENGINE = COLUMN",
                  "series": f"({self.columns}, PRIMARY KEY (tag, t)) ENGINE = SERIES"}
        for kind in TABLES:
            shape = shapes.get(kind, f"({keyed})")
            yield f"CREATE {'TEMP ' * (kind == 'temp')}TABLE {kind}_${shape}"
            yield f"INSERT INTO {kind}_$({NAMES}) SELECT {NAMES} FROM outdated_$"
            if kind not in ("column", "series"):
                for key in dice.sample(KEYS + EXPRESSION_AND_PARTIAL_KEYS, 8):
                    yield f"CREATE INDEX ON {kind}_$({key})"
                if dice.random() < 0.5:
                    yield f"CREATE UNIQUE INDEX ON {kind}_$(code)"
        yield "UPDATE wide_$ SET pad = hex(zeroblob(id % 9000)) WHERE id % 37 = 0"
        for method in ("fulltext(body)", "fulltext(s) WITH (tokenize = 'trigram')",
                       f"vector({VECTOR}) WITH (dimensions = 2)",
                       f"{dice.choice(['spatial', 'quadtree'])}({POINT.format('')})"):
            yield f"CREATE INDEX ON searched_$ USING {method}"

    def views(self, dice):
        names = ", ".join(self.types)
        yield f"CREATE VIEW view_$ AS SELECT {names} FROM {dice.choice(['keyed', 'column'])}_$"
        yield ("CREATE VIEW union_$ AS SELECT * FROM lsm_$ WHERE id % 2 = 0 "
               "UNION ALL SELECT * FROM column_$ WHERE id % 2 = 1")
        groups = ", ".join(name if name in ("tag", "id")
                           else f"CAST(max({name}) AS {kind}) AS {name}"
                           for name, kind in self.types.items())
        for kind, query in (("kept", f"AS SELECT {names} FROM keyed_$"),
                            ("stored", "REFRESH ON DEMAND AS FROM plain_$"),
                            ("grouped", f"AS SELECT {groups} FROM heap_$ GROUP BY tag, id")):
            yield f"CREATE MATERIALIZED VIEW {kind}_$ {query}"
            for key in dice.sample(KEYS + ["id"], 5):
                yield f"CREATE INDEX ON {kind}_$({key})"

    def virtual_tables(self, _dice):
        rest = ", ".join(name for name in self.types if name != "id")
        document = f"json_object('_id', id, {', '.join(f'{name!r}, {name}' for name in TYPES)})"
        yield from f"""COPY plain_$ TO '$.csv'; COPY plain_$ TO '$.parquet';
            CREATE VIRTUAL TABLE words_$ USING fts5({rest});
            INSERT INTO words_$(rowid, {rest}) SELECT id, {rest} FROM plain_$;
            CREATE VIRTUAL TABLE boxes_$ USING rtree_i32(number, id, high,
                                                         +{rest.replace(' ', ' +')});
            INSERT INTO boxes_$ SELECT id, id, id, {rest} FROM plain_$;
            CREATE VIRTUAL TABLE docs_$ USING collection;
            INSERT INTO docs_$(doc) SELECT {document} FROM plain_$;
            INSERT INTO docs_$(command, doc) VALUES ('create_index', '{{"key": {{"f": 1}}}}');
            CREATE VIRTUAL TABLE pairs_$ USING keyspace(pairs_$);
            INSERT INTO pairs_$(key, value) SELECT code, {document} FROM plain_$""".split(";")
        for kind, table, member, own_columns in (
                ("fts", "words", "{}", dict(id="rowid", body="body")),
                ("rtree", "boxes", "{}", dict(id="id")),
                ("documents", "docs", "doc ->> '{}'", dict(id="id", doc="doc")),
                ("keyspace", "pairs", "value ->> '{}'", dict(code="key"))):
            terms = {name: f"CAST({member.format(name)} AS {type})"
                     for name, type in self.types.items()} | own_columns
            results = ", ".join(f"{term} AS {name}" for name, term in terms.items())
            yield f"CREATE VIEW {kind}_$ AS SELECT {results} FROM {table}_$"
