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
_RESULTS = ["", ", <z> IS NULL", ", grouping(<y>, <z>)", ", rank() OVER (ORDER BY <y>)",
            ", sum(count(*)) OVER (PARTITION BY <z>)"]
_TAILS = ["", "", " HAVING <y> IS NULL OR count(*) > 1", " HAVING grouping(<z>) = 0",
          " QUALIFY dense_rank() OVER (ORDER BY <z> DESC) < 3",
          " ORDER BY <z> DESC, <y>, grouping(<y>, <z>) LIMIT 4"]
_USE = re.compile("<([yz])>")


def grouped_query(dice: Dice, fill: Callable[[str], str]) -> str:
    """`fill` expands a rule. A term has no marks, because all its copies must shrink alike."""
    terms = {name: f"({template.without_marks(fill(rule))})"
             for name, rule in zip("yz", dice.sample(_TERMS, 2))}
    clause = dice.pick(_CLAUSES)
    extra, tail = ("", "") if clause == "ALL" else (dice.pick(_RESULTS), dice.pick(_TAILS))
    written = clause.format(*(dice.pick((name, str(place), terms[name]))
                              for name, place in (("y", 1), ("z", 2), ("y", 1))))
    our_extra, our_tail = (_USE.sub(lambda use: dice.pick((use[1], terms[use[1]])), text)
                           for text in (extra, tail))
    their_extra, their_tail = (_USE.sub(r"\1", text) for text in (extra, tail))
    results = f"{terms['y']} AS y, {terms['z']} AS z"
    distinct = "DISTINCT " * ("LIMIT" not in tail and dice.chance(0.3))
    call = "count(*)" if distinct else fill(dice.pick(AGGREGATES))  # reals may differ a little
    return (f"SELECT {distinct}⟦{results}¦y, z⟧, "
            f"{call}⟦{our_extra} FROM t GROUP BY {written}{our_tail}"
            f"¦{their_extra} FROM (SELECT *, {results} FROM t) "
            f"GROUP BY {clause.format('y', 'z', 'y')}{their_tail}⟧")
