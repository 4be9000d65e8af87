# SPDX-License-Identifier: Apache-2.0
"""Generates groupings that name each term by its alias, its position or its expression.

The reference computes the terms in a subquery, and groups by that subquery's columns.
"""
import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from statements import Generator

CLAUSES = ["{0}, {1}", "{0}, {1}", "ROLLUP ({0}, {1})", "CUBE ({0}, {1})", "{1}, ROLLUP ({0})",
           "GROUPING SETS (({0}), ({1}), ({2}, {1}), ())"]
# The first of each pair can fail if # % 3 is 0. For other rows, the second has its value.
FALLIBLE = [("nonzero(# % 3)", "# % 3"),
            ("(9223372036854775807 - # % 3 + 1) % 7", "(8 - # % 3) % 7"),
            ("length(zeroblob(iif(# % 3 = 0, 4000000000, # % 50)))", "# % 50"),
            ("CAST(json_extract(iif(# % 3 = 0, '{', '' || #), '$') AS INT)", "#")]
_SHRINKING = re.compile("«([^«»¦]*)¦[^«»¦]*»")


def _settled(text: str) -> str:
    """Removes the choices, because all copies of a term must shrink alike."""
    return _settled(_SHRINKING.sub(r"\1", text)) if "«" in text else text


def _term(generator: "Generator", a: str) -> str:
    pick = generator.pick
    return _settled(pick(
        generator.expression(a), f"{a}.{pick('k', 'tag', 's')}", f"twice({a}.k)",
        f"unsteady({a}.{pick('k', 'f % 4')})", f"{a}.f % {generator.constant('f', pick(3, 5))}",
        f"({generator.filter(a)})", f"({generator.subquery(a)})",
        f"(SELECT {pick('max(z.tag)', 'unsteady(count(*))')} FROM {generator.table('z')} z "
        f"WHERE z.id = {a}.k)"))


def _filtered(generator: "Generator", column: str) -> tuple[str, str]:
    """An aggregate whose FILTER protects it, and the reference's, whose column is called n."""
    pick = generator.pick
    call = pick("sum({})", "max({})", "count({})", "median({})")
    condition = pick("#", "#", "twice(#)", "unsteady(#)") + " % 3 <> 0"
    subject, reference = (f"{call.format(x)} FILTER (WHERE {condition})" for x in pick(*FALLIBLE))
    return subject.replace("#", column), reference.replace("#", "n")


def grouped_query(generator: "Generator", rest: str, aliases: list[str]) -> str:
    """`rest` is a FROM clause with its WHERE, in which `aliases` can be read."""
    pick = generator.pick
    terms = {"v": _term(generator, pick(*aliases)), "w": _term(generator, pick(*aliases))}
    if terms["v"] == terms["w"]:
        terms["w"] = "a.code"

    def named(text: str, may_use_alias: bool = True) -> str:
        """Replaces each <v> and <w> with the alias or the expression."""
        return re.sub("<([vw])>", lambda m: pick(f"({terms[m[1]]})", *[m[1]] * may_use_alias), text)

    total, plain_total = _filtered(generator, "a.id")
    clause = pick(*CLAUSES)
    written = clause.format(*(pick(name, str(place), terms[name])
                              for name, place in (("v", 1), ("w", 2), ("v", 1))))
    extra = pick("", ", grouping(<v>, <w>)", ", coalesce(<w>, <w>) IS NULL",
                 ", rank() OVER (ORDER BY <v>)", ", sum(count(*)) OVER (PARTITION BY <w>)")
    tail = pick("", "", " HAVING coalesce(<v>, <v>) IS NULL OR count(*) > 2",
                " HAVING grouping(<w>) = 0",
                " QUALIFY dense_rank() OVER (ORDER BY <w> DESC) < 3",
                " ORDER BY <w> DESC, <v>, grouping(<v>, <w>) LIMIT 5")
    results = f"{terms['v']} AS v, {terms['w']} AS w"
    distinct = "" if "LIMIT" in tail else pick("", "", "DISTINCT ")
    plain_extra, plain_tail = (re.sub("<([vw])>", r"\1", text) for text in (extra, tail))
    return (f"SELECT {distinct}⟦{results}, count(*), {total}"
            f"{named(extra, generator.data.dialect == 'standard' or 'grouping' in extra)}"
            f"¦v, w, count(*), {plain_total}{plain_extra} FROM (SELECT {results}, a.id AS n⟧{rest}"
            f"⟦ GROUP BY {written}{named(tail)}"
            f"¦) GROUP BY {clause.format('v', 'w', 'v')}{plain_tail}⟧")


def filtered_window(generator: "Generator", rest: str) -> str:
    """Rows with one id are peers, so their order does not show."""
    call, plain_call = _filtered(generator, "n")
    over = generator.pick("", "PARTITION BY n % 5", "ORDER BY n GROUPS 3 PRECEDING")
    return f"SELECT n, ⟦{call}¦{plain_call}⟧ OVER ({over}) FROM (SELECT a.id AS n{rest})"


def random_labels(generator: "Generator", rest: str) -> str:
    """Whatever draw() returns, no label may occur twice, and each row is in one group."""
    term = generator.pick("v", "1", "draw(0)")
    clause = generator.pick(term, f"ROLLUP ({term})")
    return ("SELECT ⟦count(v) - count(DISTINCT v), coalesce(sum(n) FILTER (WHERE v >= 0), 0) "
            f"FROM (SELECT draw(0) AS v, count(*) AS n¦0, count(*)⟧{rest}⟦ GROUP BY {clause})¦⟧")
