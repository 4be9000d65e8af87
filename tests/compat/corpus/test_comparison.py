# SPDX-License-Identifier: Apache-2.0
"""Tests of the rules by which a replay passes or fails."""
import random
import unittest

import allowed
import comparison
from recording import Answer, Case, Script, Step
from runners import defines_order, read_driver_answer

ONE, TWO, FAILS = Answer("1"), Answer("2"), Answer("INVALID", "INVALID no")
LIST = "sql 0.3.0, 1 step: {}\n  Why.\n    s/{{a,b}}\n"


def answered(*answers):
    return [Script("s", [Case("s/a", [Step("SELECT", (), answer) for answer in answers])])]


def differing(old, new, now):
    found = comparison.differences("0.4.0", answered(new), answered(now), ("0.3.0", answered(old)))
    return [difference.release for difference in found]


def unlisted(reason, old, now, file="differences.txt"):
    entries = allowed.parse(LIST.format(reason), file)
    found = comparison.differences("0.3.0", answered(old), answered(now))
    return len(allowed.unlisted(entries, found)), len(entries[0].problems())


class Rules(unittest.TestCase):
    def test_defaults_follow_the_later_release(self):
        self.assertEqual(differing(ONE, TWO, TWO), [])
        self.assertEqual(differing(ONE, TWO, ONE), ["0.4.0"])
        self.assertEqual(differing(FAILS, FAILS, ONE), ["0.4.0"])

    def test_defaults_accept_what_the_earlier_release_accepted(self):
        self.assertEqual(differing(ONE, FAILS, ONE), [])
        self.assertEqual(differing(ONE, FAILS, FAILS), ["0.3.0"])
        self.assertEqual(differing(ONE, FAILS, TWO), ["0.3.0"])

    def test_defaults_keep_the_indexes_of_both_releases(self):
        search, scan = Answer("1", visited=1), Answer("1", visited=300)
        self.assertEqual(differing(search, scan, scan), ["0.3.0"])
        self.assertEqual(differing(scan, search, scan), ["0.4.0"])
        self.assertEqual(differing(scan, scan, search), [])

    def test_only_a_contradiction_of_two_releases_needs_the_setting(self):
        for later, expected in [(TWO, 0), (ONE, 1)]:
            entries = allowed.parse(LIST.format("needs the setting"), "contradictions.txt")
            found = list(comparison.differences("0.3.0", answered(ONE), answered(TWO)))
            comparison.mark_inherited(found, answered(later))
            self.assertEqual(len(allowed.unlisted(entries, found)), expected)

    def test_a_large_growth_of_bytes_read_differs(self):
        few, more, many = (Answer("1", bytes_read=size) for size in (100_000, 400_000, 4_000_000))
        self.assertTrue(comparison.matches(few, more))
        self.assertTrue(comparison.matches(many, few))
        self.assertTrue(comparison.matches(ONE, many))
        self.assertFalse(comparison.matches(few, many))
        self.assertEqual(unlisted("was a wrong result", few, many), (1, 2))

    def test_the_drop_in_library_keeps_codes_and_the_messages_of_constraints(self):
        def value(code, message):
            return read_driver_answer(f"code\t{code}\nmessage\t{message}\nrows\tt 1").value

        self.assertEqual(value(1, "no such table"), value(1, "unknown table"))
        self.assertNotEqual(value(1, "busy"), value(5, "busy"))
        self.assertNotEqual(value(19, "constraint failed: a"), value(19, "constraint failed: b"))

    def test_a_reason_must_fit(self):
        self.assertEqual(unlisted("was a wrong result", ONE, TWO), (0, 0))
        self.assertEqual(unlisted("was an error", FAILS, TWO), (0, 0))
        self.assertEqual(unlisted("was an error", ONE, TWO), (1, 2))
        self.assertEqual(unlisted("needs the setting", ONE, FAILS, "contradictions.txt"), (1, 2))
        self.assertEqual(unlisted("was a wrong result", ONE, Answer("1", visited=300)), (1, 2))
        with self.assertRaises(ValueError):
            unlisted("needs the setting", ONE, TWO)

    def test_an_entry_without_a_difference_fails(self):
        self.assertEqual(unlisted("was a wrong result", ONE, ONE), (0, 2))

    def test_only_an_outer_order_by_defines_the_order(self):
        self.assertTrue(defines_order("SELECT (1) FROM t ORDER BY (a)"))
        self.assertFalse(defines_order("SELECT rank() OVER (ORDER BY abs(a)) FROM t"))

    def test_a_damaged_list_is_read_or_refused_with_its_line(self):
        rng, refused = random.Random(1), 0
        for _ in range(5000):
            text = list(LIST.format("was an error") * 2)
            for _ in range(rng.randint(1, 4)):
                text[rng.randrange(len(text))] = rng.choice(["", *"{},*()[\\#9 \n"])
            try:
                allowed.parse("".join(text), "differences.txt")
            except ValueError as error:
                self.assertRegex(str(error), r"^differences\.txt:\d+: ")
                refused += 1
        self.assertGreater(refused, 0)


if __name__ == "__main__":
    unittest.main()
