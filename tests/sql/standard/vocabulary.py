# SPDX-License-Identifier: Apache-2.0
"""The kinds of value in a program, and the random numbers that choose among them."""

import random
from collections.abc import Sequence
from typing import NamedTuple, TypeVar

T = TypeVar("T")


class Dice:
    """Uses only random.random(), whose sequence for a seed is the same in every Python."""

    def __init__(self, seed: int) -> None:
        self.fraction = random.Random(seed).random

    def chance(self, probability: float) -> bool:
        return self.fraction() < probability

    def below(self, count: int) -> int:
        return int(self.fraction() * count)

    def pick(self, items: Sequence[T]) -> T:
        return items[int(self.fraction() * len(items))]

    def sample(self, items: Sequence[T], count: int) -> list[T]:
        return sorted(items, key=lambda _: self.fraction())[:count]


class Kind(NamedTuple):
    declared: str  # the type of a column
    bound: str  # the type of a literal or parameter
    values: list[str]


def _kind(declared: str, values: str, bound: str = "") -> Kind:
    return Kind(declared, bound or declared, values.split("|"))


# A kind's name is also the name of its column. Few values, so that keys and groups meet.
KINDS = {
    "k": _kind("INTEGER", "0|1|2|3|-1|-2|5", "BIGINT"),
    "n": _kind("BIGINT", "0|1|2|-3|7|9|20|30|100|-128|1000"),
    "r": _kind("DOUBLE", "0.0|1.0|-0.5|2.5|9.5|20.25|-3.75|100.0|0.125"),
    "p": _kind("DECIMAL(10,2)", "9.50|100.00|20.25|-0.05|0.00|-12.55|1.00|999.99", "DECIMAL"),
    "q": _kind("DECIMAL(24,3)", "9.500|0.001|-2.555|9.995|20.000|1234567.915", "DECIMAL"),
    "b": _kind("BOOLEAN", "true|false"),
    "s": _kind("TEXT", "a|A|ab|b,a| b |abc abd|é|Ünï|日本|it's|10|9|a%|x_y|"),
    "x": _kind("BLOB", "61|6162|00|ff00|5c27|"),
    "d": _kind("DATE", "2024-01-31|2024-02-29|2024-03-01|2023-12-31|1969-12-31|2021-01-03"),
    "ts": _kind("TIMESTAMP", "2024-01-31 00:00:00|2024-01-31 09:30:00|2024-02-29 12:00:00.5|"
                "2024-03-01 00:00:00|1969-12-31 23:59:59.999999|2023-12-31 18:45:10.123"),
    "tz": _kind("TIMESTAMPTZ", "2024-01-31 00:00:00+00|2024-01-31 11:30:00+02|"
                "2024-02-29 22:00:00.25-09:30|2024-03-31 01:30:00+00|1969-12-31 23:00:00-01"),
    "tm": _kind("TIME", "00:00:00|09:30:00|23:59:59.999999|12:00:00.5|18:45:10"),
    "i": _kind("INTERVAL", "1 month|9 days|5 hours|1 year 2 days 03:04:05.5|90 minutes|0 seconds"),
    "u": _kind("UUID", "0189ab00-ffff-7abc-8def-001122334455|F189AB00-0000-7ABC-8DEF-001122334455|"
               "7f89ab00-0000-4abc-8def-00112233aabb"),
    "j": _kind("JSON", '{"a":1}|{"a":[1,2],"c":"é"}|[9,null]|{"c":{"a":true}}'),
    "ln": _kind("BIGINT[]", "[]|[1]|[1, 2, 3]|[9, 20, 100]|[2, null, 2]|[-3, 1]"),
    "ls": _kind("TEXT[]", '[]|["a"]|["ab", "A", "a"]|["é", null]|["b,a", "10", "9"]'),
    "lp": _kind("DECIMAL(10,2)[]", "[]|[9.5]|[100, 20.25, -0.05]|[null, 1]"),
    "ld": _kind("DATE[]", '[]|["2024-01-31"]|["2024-03-01", null, "1969-12-31"]'),
    "ll": _kind("BIGINT[][]", "[]|[[]]|[[1], [2, 3]]|[[1, 2, 3], null, [null]]"),
    "st": _kind("STRUCT(a BIGINT, c TEXT, e DATE)", '{"a": 1, "c": "a", "e": "2024-01-31"}|'
                '{"a": 20, "c": null, "e": "1969-12-31"}|{"a": null, "c": "é", "e": null}|'
                '{"a": 1, "c": "ab", "e": "2024-03-01"}'),
    "lt": _kind("STRUCT(a BIGINT, g TEXT[])[]",
                '[]|[{"a": 1, "g": ["a"]}]|[{"a": 9, "g": []}, null, {"a": null, "g": null}]'),
}
ELEMENTS = {"ln": "n", "ls": "s", "lp": "p", "ld": "d", "ll": "ln"}
NESTED = (*ELEMENTS, "st", "lt")
# The kinds whose values can be assigned to a column of a kind, besides its own.
ASSIGNABLE = {"n": "k p r b", "r": "n p", "p": "n q r", "q": "n p", "s": "n p b d ts u ln",
              "d": "ts", "ts": "d tz", "tz": "d ts", "b": "k", "ln": "lp", "lp": "ln",
              "ls": "ln ld"}
