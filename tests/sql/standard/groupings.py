# SPDX-License-Identifier: Apache-2.0
"""Generates groupings that name each term by its alias, its position or its expression.

DuckDB refuses some uses of the alias of a subquery or of random(), so it computes the terms in a
subquery, and groups by that subquery's columns.
"""

import re
from collections.abc import Callable

import template
from statements import AGGREGATES
from vocabulary import Dice

# Each reads a column, since a constant term would also match other constants.
_TERMS = ["CASE WHEN id > 1 THEN {A} END", "id % {2|3} + {k!}",
          "CASE WHEN id % 4 < 2 THEN {A!} ELSE {A.} END",
          "CASE WHEN random() < 2 AND id > 2 THEN {A} END",
          "(SELECT {max(o_id)|count(*)} FROM other WHERE o_id {=} id % 5 + {k!})",
          "(SELECT {A} FROM other WHERE o_id = id % 6)",
          "{|NOT }EXISTS (SELECT 1 FROM other WHERE o_id = id AND {b})",
          "id % 7 {|NOT }IN (SELECT o_id FROM other WHERE o_id {=} {k!})"]
_CLAUSES = ["{0}, {1}", "ROLLUP ({0}, {1})", "CUBE ({0}, {1})", "{1}, ROLLUP ({0})",
            "GROUPING SETS (({0}), ({1}), ({2}, {1}), ())", "ALL"]
_RESULTS = ["", ", <w> IS NULL", ", grouping(<v>, <w>)", ", rank() OVER (ORDER BY <v>)",
            ", sum(count(*)) OVER (PARTITION BY <w>)"]
_TAILS = ["", "", " HAVING <v> IS NULL OR count(*) > 1", " HAVING grouping(<w>) = 0",
          " QUALIFY dense_rank() OVER (ORDER BY <w> DESC) < 3",
          " ORDER BY <w> DESC, <v>, grouping(<v>, <w>) LIMIT 4"]
_USE = re.compile("<([vw])>")


def grouped_query(dice: Dice, fill: Callable[[str], str]) -> str:
    """`fill` expands a rule. A term has no marks, because all its copies must shrink alike."""
    terms = {name: f"({template.without_marks(fill(rule))})"
             for name, rule in zip("vw", dice.sample(_TERMS, 2))}
    clause = dice.pick(_CLAUSES)
    extra, tail = ("", "") if clause == "ALL" else (dice.pick(_RESULTS), dice.pick(_TAILS))
    written = clause.format(*(dice.pick((name, str(place), terms[name]))
                              for name, place in (("v", 1), ("w", 2), ("v", 1))))
    our_extra, our_tail = (_USE.sub(lambda use: dice.pick((use[1], terms[use[1]])), text)
                           for text in (extra, tail))
    their_extra, their_tail = (_USE.sub(r"\1", text) for text in (extra, tail))
    results = f"{terms['v']} AS v, {terms['w']} AS w"
    distinct = "DISTINCT " * ("LIMIT" not in tail and dice.chance(0.3))
    call = "count(*)" if distinct else fill(dice.pick(AGGREGATES))  # reals may differ a little
    return (f"SELECT {distinct}⟦{results}¦v, w⟧, "
            f"{call}⟦{our_extra} FROM t GROUP BY {written}{our_tail}"
            f"¦{their_extra} FROM (SELECT *, {results} FROM t) "
            f"GROUP BY {clause.format('v', 'w', 'v')}{their_tail}⟧")
