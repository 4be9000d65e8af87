# SPDX-License-Identifier: Apache-2.0
"""A cursor returns each message that it takes, or gives it back in its turn to write."""

import threading

import sdb
from support import DatabaseTest

CONSUME = "SELECT value FROM topic_consume('log', 'g', 3)"


class TakenMessages(DatabaseTest):
    def setUp(self) -> None:
        super().setUp()
        self.consumer = self.connect(autocommit=True, timeout=0)
        self.other = self.connect(autocommit=True, check_same_thread=False)
        self.consumer.executescript(
            "SELECT topic_create('log');"
            "SELECT topic_publish('log', char(value)) FROM generate_series(97, 102)")

    def rest(self) -> str:
        rows = self.other.execute("SELECT value FROM topic_consume('log', 'g')")
        return "".join(value for value, in rows)

    def test_a_loop_acknowledges_beside_a_producer(self) -> None:
        queue = self.other.queue("jobs")
        for body in "abc":
            queue.send(body)
        for receipt, in self.consumer.execute("SELECT receipt FROM queue_receive('jobs', 9)"):
            queue.send("later")
            self.consumer.execute("SELECT queue_ack('jobs', ?)", (receipt,))
        bodies = self.other.execute("SELECT body FROM queue_messages('jobs')").fetchall()
        self.assertEqual(bodies, [("later",)] * 3)

    def test_a_fetch_that_fails_gives_its_rows_back(self) -> None:
        cursor = self.consumer.execute(
            "SELECT CAST(iif(value = 'c', x'ff', value) AS TEXT) FROM topic_consume('log', 'g')")
        self.assertEqual(cursor.fetchone(), ("a",))
        with self.assertRaisesRegex(sdb.Error, "UTF-8"):
            cursor.fetchall()
        self.assertEqual(self.rest(), "bcdef")

    def test_an_interrupt_between_rows_loses_none(self) -> None:
        cursor = self.consumer.execute(CONSUME)
        self.consumer.interrupt()
        self.assertEqual(cursor.fetchone(), ("a",))
        cursor.close()
        self.assertEqual(self.rest(), "bcdef")

    def test_a_row_factory_fails_on_the_last_row(self) -> None:
        cursor = self.consumer.execute(CONSUME)
        cursor.row_factory = lambda _, row: {"a": 1, "b": 2}[row[0]]
        with self.assertRaises(KeyError):
            cursor.fetchall()
        self.assertEqual(self.rest(), "abcdef")

    def test_a_call_that_could_drop_rows_is_refused(self) -> None:
        for call in (lambda: self.consumer.executescript(CONSUME),
                     lambda: self.consumer.executemany(CONSUME, [()]),
                     lambda: self.consumer.execute(CONSUME).__arrow_c_stream__(),
                     lambda: next(self.consumer.execute(CONSUME).batches())):
            with self.assertRaisesRegex(sdb.OperationalError, "could drop the messages"):
                call()
        self.consumer.executescript("SELECT count(*) FROM topic_consume('log', 'g', 1)")
        self.assertEqual(self.rest(), "bcdef")

    def test_a_give_back_changes_the_data_version(self) -> None:
        cursor = self.consumer.execute(CONSUME)
        before = self.other.execute("PRAGMA data_version").fetchall()
        cursor.close()
        self.assertNotEqual(self.other.execute("PRAGMA data_version").fetchall(), before)

    def give_back_beside_a_writer(self) -> None:
        cursor = self.consumer.execute(CONSUME)
        self.assertEqual(cursor.fetchone(), ("a",))
        self.other.execute("BEGIN IMMEDIATE")
        self.assertEqual(self.rest(), "def")
        cursor.close()

    def test_a_give_back_without_the_lock_precedes_the_next_write(self) -> None:
        self.give_back_beside_a_writer()
        self.other.execute("COMMIT")
        self.assertEqual(self.consumer.execute(CONSUME).fetchall(), [("b",), ("c",)])
        self.assertEqual(self.rest(), "")

    def test_a_give_back_without_the_lock_precedes_the_close(self) -> None:
        self.give_back_beside_a_writer()
        self.other.execute("COMMIT")
        self.consumer.close()
        self.assertEqual(self.rest(), "bc")

    def test_a_close_loses_nothing_while_the_lock_stays_busy(self) -> None:
        self.give_back_beside_a_writer()
        self.consumer.close()
        with self.assertRaises(sdb.ConflictError):
            self.other.execute("COMMIT")
        self.assertEqual(self.rest(), "bcdef")

    def test_a_give_back_waits_for_another_thread(self) -> None:
        cursor = self.connect(autocommit=True, timeout=600).execute(CONSUME)
        self.other.execute("BEGIN IMMEDIATE")
        self.assertEqual(self.rest(), "def")
        committer = threading.Timer(0.05, self.other.execute, ["COMMIT"])
        committer.start()
        cursor.close()
        committer.join()
        self.assertEqual(self.rest(), "abc")
