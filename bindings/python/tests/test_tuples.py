# SPDX-License-Identifier: Apache-2.0
import math
import pathlib
import pickle
import unittest

from sdb import Descending, decode_tuple, encode_tuple
from support import DatabaseTest

GOLDEN = pathlib.Path(__file__).resolve().parents[3] / "tests/golden/tuples.txt"
READERS = {"null": lambda _: None, "int": int, "real": float, "bytes": bytes.fromhex,
           "text": lambda digits: bytes.fromhex(digits).decode()}


def parse_field(token):
    kind, _, text = token.removeprefix("-").partition(":")
    value = READERS[kind](text)
    return Descending(value) if token.startswith("-") else value


class CodecTest(unittest.TestCase):
    def test_golden_vectors(self):
        lines = [line.split() for line in GOLDEN.read_text().splitlines() if line[0] != "#"]
        self.assertGreater(len(lines), 100)
        for digits, *tokens in lines:
            with self.subTest(digits):
                key = bytes.fromhex(digits)
                if tokens == ["invalid"]:
                    self.assertRaisesRegex(ValueError, "not a tuple", decode_tuple, key)
                    continue
                fields = tuple(map(parse_field, tokens))
                self.assertEqual(encode_tuple(fields), key)
                self.assertEqual(repr(decode_tuple(key)), repr(fields))

    def test_equal_values_have_one_key(self):
        self.assertEqual(encode_tuple([1.0, -0.0, True, bytearray(b"a"), memoryview(b"b")]),
                         encode_tuple((1, 0, 1, b"a", b"b")))
        self.assertEqual((encode_tuple(()), decode_tuple(b"")), (b"", ()))
        self.assertEqual(decode_tuple(memoryview(encode_tuple(["a"]))), ("a",))
        self.assertEqual(pickle.loads(pickle.dumps(Descending(1))), Descending(1))

    def test_bad_fields_are_refused(self):
        for error, message, fields in [
            (ValueError, "field 2 is NaN", (1, math.nan)),
            (ValueError, "at most 65536 bytes", (bytes(40000),)),
            (UnicodeEncodeError, "surrogates", ("\ud800",)),
            (OverflowError, "64 bits", (2**63,)),
            (OverflowError, "64 bits", (-2**63 - 1,)),
            (TypeError, "tuple field must be", ((1, 2),)),
            (TypeError, "tuple field must be", (Descending(Descending(1)),)),
            (TypeError, "a tuple or a list", "ab"),
            (TypeError, "a tuple or a list", {1, 2}),
        ]:
            self.assertRaisesRegex(error, message, encode_tuple, fields)
        self.assertRaises(TypeError, decode_tuple, 1)


class KeyspaceTest(DatabaseTest):
    def test_prefix_selects_whole_fields_in_order(self):
        rows = [("a",), ("a", Descending(10)), ("a", Descending(-1.5)), ("a\0",), ("ab", 1)]
        keyspace = self.db.keyspace("k")
        keyspace.update((encode_tuple(row), b"") for row in reversed(rows))
        self.assertEqual(list(map(decode_tuple, keyspace)), rows)
        found = keyspace.range(prefix=encode_tuple(["a"]))
        self.assertEqual([decode_tuple(key) for key, _ in found], rows[:3])
        self.assertEqual(keyspace.count(stop=encode_tuple(["a"]) + b"\xff"), 3)
