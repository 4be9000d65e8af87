# SPDX-License-Identifier: Apache-2.0
"""Tests of the rules by which a replay passes or fails."""
import random
import unittest

import allowed
import comparison
from recording import Answer, Case, Script, Step
from runners import defines_order, read_driver_answer

ONE, TWO, FAILS = Answer("1"), Answer("2"), Answer("INVALID", "INVALID no")
LIST = "sql, 1 answer: One is now two.\n    s/{a,b}\n"
CHANGELOG = "- One is now two. Subtract one.\n"


def answered(*answers):
    return [Script("s", [Case("s/a", [Step("SELECT", (), answer) for answer in answers])])]


def unlisted(old, now, kind="answer"):
    entries = allowed.parse(LIST.replace("answer", kind), CHANGELOG)
    found = comparison.differences(answered(*old), answered(*now))
    return len(allowed.unlisted(entries, found)), len(entries[0].problems())


class Rules(unittest.TestCase):
    def test_another_value_or_a_new_error_differs(self):
        found = comparison.differences(answered(ONE, ONE, ONE, FAILS),
                                       answered(ONE, TWO, FAILS, ONE))
        self.assertEqual([difference.number for difference in found], [1, 2, 3])

    def test_a_lost_index_differs_and_needs_an_entry_for_plans(self):
        search, scan = Answer("1", visited=1), Answer("1", visited=300)
        self.assertTrue(comparison.matches(scan, search))
        self.assertEqual(unlisted([search], [scan]), (1, 2))
        self.assertEqual(unlisted([search], [scan], "plan"), (0, 0))
        self.assertEqual(unlisted([ONE], [TWO], "plan"), (1, 2))

    def test_a_large_growth_of_bytes_read_differs(self):
        few, more, many = (Answer("1", bytes_read=size) for size in (100_000, 400_000, 4_000_000))
        self.assertTrue(comparison.matches(few, more))
        self.assertTrue(comparison.matches(many, few))
        self.assertTrue(comparison.matches(ONE, many))
        self.assertFalse(comparison.matches(few, many))
        self.assertEqual(unlisted([few], [many]), (1, 2))

    def test_the_drop_in_library_keeps_codes_and_the_messages_of_constraints(self):
        def value(code, message):
            return read_driver_answer(f"code\t{code}\nmessage\t{message}\nrows\tt 1").value

        self.assertEqual(value(1, "no such table"), value(1, "unknown table"))
        self.assertNotEqual(value(1, "busy"), value(5, "busy"))
        self.assertNotEqual(value(19, "constraint failed: a"), value(19, "constraint failed: b"))

    def test_an_entry_covers_only_its_count_of_steps(self):
        self.assertEqual(unlisted([ONE], [TWO]), (0, 0))
        self.assertEqual(unlisted([ONE, ONE], [TWO, TWO]), (0, 1))

    def test_an_entry_must_quote_one_place_in_the_changelog(self):
        for changelog in ["- One is now three.\n", CHANGELOG * 2]:
            with self.assertRaisesRegex(ValueError, r"^differences\.txt:1: the changelog has"):
                allowed.parse(LIST, changelog)

    def test_an_entry_without_a_difference_fails(self):
        self.assertEqual(unlisted([ONE], [ONE]), (0, 2))

    def test_only_an_outer_order_by_defines_the_order(self):
        self.assertTrue(defines_order("SELECT (1) FROM t ORDER BY (a)"))
        self.assertFalse(defines_order("SELECT rank() OVER (ORDER BY abs(a)) FROM t"))

    def test_a_damaged_list_is_read_or_refused_with_its_line(self):
        rng, refused = random.Random(1), 0
        for _ in range(5000):
            text = list(LIST * 2)
            for _ in range(rng.randint(1, 4)):
                text[rng.randrange(len(text))] = rng.choice(["", *"{},*()[\\#9 \n"])
            try:
                allowed.parse("".join(text), CHANGELOG)
            except ValueError as error:
                self.assertRegex(str(error), r"^differences\.txt:\d+: ")
                refused += 1
        self.assertGreater(refused, 0)


if __name__ == "__main__":
    unittest.main()
