# SPDX-License-Identifier: Apache-2.0
"""Parameters keep their SQL types, and plain tables store what sqlite3's adapters would."""

from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from unittest import mock
from uuid import UUID

import sdb
from support import DatabaseTest

THIRD = Decimal(100) / 3
EAST, WEST = timezone(timedelta(hours=2)), timezone(timedelta(hours=-5))

# Each value, and what a column without a type stores for it.
TYPED: list[tuple[object, object]] = [
    (True, 1),
    (date(2024, 2, 29), "2024-02-29"),
    (time(8, 0, 0, 500000), "08:00:00.500000"),
    (datetime(2024, 2, 29, 8, 0, 0, 500000), "2024-02-29 08:00:00.500000"),
    (datetime(2024, 2, 29, 8, tzinfo=EAST), "2024-02-29 08:00:00+02:00"),
    (timedelta(1, 5), "1 days 00:00:05"),
    (Decimal(7), 7),
    (Decimal("7.50"), 7.5),
    (Decimal(2**62), 2**62),
    (Decimal("1E+25"), 1e25),
    (THIRD, str(THIRD)),
    (UUID(int=5), str(UUID(int=5))),
]
UNTYPED: list[tuple[object, object]] = [
    (time(8, tzinfo=EAST), "08:00:00+02:00"),
    (datetime.max.replace(tzinfo=WEST), "9999-12-31 23:59:59.999999-05:00"),
    (datetime(1900, 1, 1, tzinfo=timezone(timedelta(seconds=61))), "1900-01-01 00:00:00+00:01:01"),
]


class ParameterTest(DatabaseTest):
    def setUp(self) -> None:
        super().setUp()
        self.db.executescript("""
            CREATE TABLE visit(day DATE, at TIMESTAMP, fee DECIMAL(9, 2), units INTEGER) STRICT;
            INSERT INTO visit VALUES ('2019-05-05', '2019-05-05 08:00', NULL, 50),
                                     ('2024-02-27', '2024-02-27 08:00', 9.5, 10);
            CREATE TABLE plain(v)""")

    def test_one_statement_returns_each_type(self) -> None:
        for value in [value for value, _ in TYPED] + [None, 1, "2024-02-29"]:
            with self.subTest(value):
                found = self.value("SELECT ?", value)
                self.assertEqual((found, type(found)), (value, type(value)))

    def test_plain_tables_store_and_find_the_adapted_value(self) -> None:
        self.db.executemany("INSERT INTO plain VALUES (?)", [[v] for v, _ in TYPED + UNTYPED])
        for value, stored in TYPED + UNTYPED:
            with self.subTest(value):
                found = self.value("SELECT v FROM plain WHERE v = ?", value)
                self.assertEqual(repr(found), repr(stored))

    def test_a_subquery_stores_the_adapted_value(self) -> None:
        for sql in ("INSERT INTO plain SELECT x FROM (SELECT ? AS x)",
                    "WITH c(x) AS (VALUES (?)) UPDATE plain SET v = x FROM c"):
            for value, stored in TYPED:
                with self.subTest(value, sql=sql):
                    self.assertEqual(repr(self.value(sql + " RETURNING v", value)), repr(stored))

    def test_a_plain_column_is_ordered_against_an_interval_by_length(self) -> None:
        self.db.executemany("INSERT INTO plain VALUES (?)", [[timedelta(n)] for n in (2, 10)])
        self.assertEqual(self.value("SELECT count(*) FROM plain WHERE v < ?", timedelta(3)), 1)

    def test_the_value_selects_the_operator(self) -> None:
        self.assertEqual(self.value("SELECT count(*) FROM visit WHERE day > ? - 7",
                                    date(2024, 2, 29)), 1)
        for value, result in (date(2024, 2, 1), 26), (2, date(2024, 2, 25)), (
                timedelta(hours=1), datetime(2024, 2, 26, 23)):
            self.assertEqual(self.value("SELECT max(day) - ? FROM visit", value), result)
        self.assertEqual(self.value("SELECT ? / 2", Decimal(7)), 3.5)

    def test_a_long_decimal_is_a_number(self) -> None:
        cursor = self.db.executemany("DELETE FROM visit WHERE units * 2 < ?", [[1], [THIRD]])
        self.assertEqual((cursor.rowcount, self.value("SELECT units FROM visit")), (1, 50))
        longest = "0." + "3" * 1000
        self.assertEqual(self.value("SELECT ?", Decimal(longest)), Decimal(longest))
        with self.assertRaisesRegex(sdb.DataError, "at most 1000 digits"):
            self.value("SELECT ?", Decimal(longest + "3"))

    def test_a_registered_adapter_decides(self) -> None:
        with mock.patch.dict(sdb.adapters):
            sdb.register_adapter(date, date.toordinal)
            sdb.register_adapter(Decimal, str)
            sdb.register_adapter(range, lambda days: timedelta(len(days)))
            self.assertEqual(self.value("SELECT ? - 7", date(1, 1, 10)), 3)
            self.assertEqual(self.value("SELECT ?", Decimal("1.50")), "1.50")
            self.assertEqual(self.value("SELECT ?", range(3)), timedelta(3))

    def test_functions_take_and_return_plain_values(self) -> None:
        self.db.create_function("show", 1, repr)
        self.db.create_function("nth", 1, lambda n: TYPED[n][0])
        for number, (value, stored) in enumerate(TYPED):
            self.assertEqual(self.value("SELECT show(?)", value), repr(stored))
            self.assertEqual(self.value("SELECT nth(?)", number), stored)

    def test_bound_values_keep_their_digits_and_zone(self) -> None:
        at = datetime(2024, 1, 31, 23, 30, tzinfo=EAST)
        db = self.connect(dialect="standard")
        db.execute("CREATE TABLE t(price DECIMAL(8, 2), at TEXT)")
        db.execute("INSERT INTO t VALUES (coalesce(?, 0), ?)", ["9.99", at])
        self.assertEqual(db.execute("SELECT * FROM t").fetchall(),
                         [(Decimal("9.99"), "2024-01-31 23:30:00+02:00")])
