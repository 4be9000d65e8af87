# SPDX-License-Identifier: Apache-2.0
"""Generates typed expressions. They cannot fail, because engines may skip different operands.

In a rule, {n} is an expression of the kind n, {n.} a column or a value, {n!} a value, and {'n} the
text of a value. In place of a kind, T is the rule's own, A and B are random kinds that stay the
same within the rule, S is one that is not nested, P is also not a blob, N has no decimals, L is a
list, and E is the kind of its elements.
{a|b} is one of the words, {=} is a comparison operator, and ¬ is a vertical bar.
"""

import functools
import re

from vocabulary import ELEMENTS, KINDS, NESTED, Dice


def _unfolded(constant: str) -> str:
    """Hides a constant from DuckDB, where a function of a constant NULL loses its type."""
    return f"⟦¦CASE WHEN random() < 2 THEN ⟧{constant}⟦¦ END⟧"


_PARTS = "year|quarter|month|week|day|dow|isodow|doy|hour|minute|second|decade|isoyear|yearweek"
_UNITS = "year|quarter|month|week|day|hour|minute|second"
_MIXED = [("n", "p"), ("p", "q"), ("n", "r"), ("r", "p"), ("k", "n"), ("d", "ts"), ("ts", "tz"),
          ("tz", "d"), ("ln", "lp")]
_CASTS_TO_TEXT = ("{A}::TEXT", "CAST({A} AS VARCHAR)")
RULES = {
    "k": ["-{k.}", "abs({k.})", "({n} % 4)::INTEGER", "{b}::INTEGER", "{k.} + {k.}"],
    "n": ["{n} {+|-} {n}", "{n} * {n.}", "{n.} {+|-|*} {k}",
          "{n.} {+|-|*} " + _unfolded("{'n}⟦¦::BIGINT⟧"), "-{n}",
          "abs({n})", "{n} {//|%} " + _unfolded("nullif({n}, 0)"), "{n} {&|¬} {n}", "xor({n}, {n})",
          "sign({n})::BIGINT", "round({n}, -1)", "CAST({p} AS BIGINT)", "{r.}::BIGINT",
          "{q}::BIGINT", "{d} - {d}", "TRY_CAST({s} AS BIGINT)", "({n}::TEXT)::BIGINT",
          "{length|strlen|ascii}({s})", "{strpos|instr|levenshtein}({s}, {s})", "octet_length({x})",
          "date_part('{%s}', {ts})" % _PARTS, "{year|month|day|dayofweek|week|dayofyear}({d})",
          "EXTRACT({year|day|hour} FROM {tz})", "{hour|minute|second}({tm})",
          "date_part('{year|month|day|hour|minute}', {i})",
          "{date_diff|date_sub}('{%s}', {ts}, {ts})" % _UNITS,
          "date_diff('{year|month|day}', {d}, {d})", "epoch_ms({ts}) // 86400000",
          "{len|length}({L})", "list_position({L}, {E})", "list_unique({L})⟦¦::BIGINT⟧",
          "list_count({L})", "list_sum({ln})", "({st}).a", f"({_unfolded('{lt}')})[{{k}}].a",
          "list_reduce(list_prepend({n.}, {ln}), lambda v, w: v + w)"],
    "r": ["{r} {+|-|*} {r}", "{r} {+|-|*} {n}", "{p} {+|*} {r.}::DOUBLE",
          "{r.} {+|*} " + _unfolded("{'r}⟦¦::DOUBLE⟧"), "-{r}", "{n} / {2|4|8}", "{r} / {2|4}",
          "{abs|floor|ceil|trunc|round}({r})", "round({r}, {1|-1})", "{n}::DOUBLE",
          "CAST({p} AS DOUBLE)", "{r} % {2|2.5e0}", "{k} ^ 2", "epoch({d}) / 86400",
          "TRY_CAST({s} AS DOUBLE)"],
    "p": ["{p} {+|-} {p}", "{p.} * {p.}", "{p} {+|-|*} {k.}", "{n} {+|-} {p}", "-{p}", "abs({p})",
          "{p.} * (1 - 0.15)", "{p} % 7.5", "round({p}, {0|1})", "round({p}::DECIMAL(18, 2), -1)",
          "{floor|ceil|trunc|round}({p})", "CAST({q} AS DECIMAL(18, 2))",
          "TRY_CAST(⟦¦round(⟧{p}⟦¦, 1)⟧ AS DECIMAL(4, 1))", "{n}::DECIMAL(18, 2)",
          "{r.}::DECIMAL(12, 2)",
          "TRY_CAST({s} AS DECIMAL(10, 2))", "coalesce({p}, {n.})", "coalesce({p.}, '2.50')",
          "CASE WHEN {b} THEN {k} ELSE {p} END", "list_sum({lp})::DECIMAL(18, 2)"],
    "q": ["{q} {+|-} {p}", "{q} {+|-} {n}", "{q.} * {k.}", "-{q}", "round({q}, 2)",
          "{p}::DECIMAL(24, 3)", "coalesce({q}, {p})", "greatest({p}, {q})"],
    "b": ["{A} {=} {A}", "{A} {=} {A}", "{A.} {=} {A!}", "{A} {=} {'A}", "{'A} {=} {A.}",
          "{S} {|NOT }BETWEEN {S} AND {S}", "{S.} BETWEEN {'S} AND {'S}",
          "{A} {|NOT }IN ({A}, {A})", "{A.} {|NOT }IN ({'A}, {'A}, {A!})", "{A} IS {|NOT }NULL",
          "{A} IS {|NOT }DISTINCT FROM {A}", "NOT {b}", "{b} AND {b}", "{b} OR {b}", "{b} AND {b}",
          "{b} IS {|NOT }{TRUE|FALSE}", "{k}::BOOLEAN",
          *("{%s} {=} {%s}" % pair for pair in _MIXED), "{p} IN ({n}, {q})", "{d} IN ({ts}, {d})",
          "{s} {|NOT }{LIKE|ILIKE} '{a%|%b%|_|A_|%é%|ü%|%}'", "{s} LIKE {s.}",
          "{starts_with|ends_with|contains}({s}, {s})", "regexp_matches({s}, '{^a|b$|[0-9]+|\\s}')",
          "{s} {~|!~|SIMILAR TO} '{a.*|[a-z]+|.}'", "list_contains({L}, {E})",
          "list_has_{any|all}({L}, {L})"],
    "s": ["{s} ¬¬ {s}", "{s} ¬¬ {P}", "{s} ¬¬ {st}", *_CASTS_TO_TEXT,
          "concat({s}, {P})", "concat_ws('-', {s}, {n}, {d})",
          "{upper|lower|reverse|trim|ltrim|rtrim|md5}({s})", "{left|right|repeat}({s}, {k})",
          "substr({s}, {1|2|-1|-2})", "substr({s}, {1|2}, abs({k}))", "replace({s}, {s.}, {s.})",
          "{lpad|rpad}({s}, {k}, '{*|xy}')", "trim({s}, {s.})", "split_part({s}, '{,| |b}', {k})",
          "translate({s}, 'ab', {s.})", "({s})[{k}]", "({s})[{k}:{k}]",
          "regexp_replace({s}, '{a|[a-z]|(b)}', '{|<\\0>}'{|, 'g'})",
          "regexp_extract({s}, '{[a-z]+|\\d}')", "hex({x})", "hex(abs({n}))",
          "strftime({ts}, '{%Y/%m/%d|%H:%M:%S.%f|%a %-d %b %y|%j %I %p}')",
          "strftime({d}, '%B %Y')", "{dayname|monthname}({d})", "printf('%d:%s', {n}, {s})",
          "({st}).c", "array_to_string({ls}, '{,|}')", "to_json({ln})::TEXT",
          "to_json({st}) ->> '{a|c|e}'", "{j} ->> '{a|$.c|$[0]}'"],
    "j": ["{j} -> '{a|$.c|$[0]}'", "to_json({ln})", "to_json({ls})", "to_json({st})", "{n}::JSON"],
    "x": ["{x} ¬¬ {x}", "({x}::TEXT)::BLOB", "unhex(hex({x}))"],
    "d": ["{d} {+|-} {k}", "{k} + {d}", "{d} - 30", "CAST({ts} AS DATE)", "{tz}::DATE",
          "last_day({d})", "make_date(2024, {1|2|12}, abs({k}) + 1)", "({d}::TEXT)::DATE",
          "({st}).e", "TRY_CAST(left({s}, 10) AS DATE)"],
    "ts": ["{d} {+|-} {i}", "{ts} {+|-} {i}", "{i} + {ts}", "{d} + {tm}", "{tz}::TIMESTAMP",
           "{d}::TIMESTAMP", "coalesce({d}, {ts})", "greatest({d}, {ts})", "{ts} + ({ts} - {ts})",
           "{ts} + INTERVAL ({k}) {MONTH|DAY|HOUR|YEAR}", "date_trunc('{%s}', {ts})" % _UNITS,
           "date_trunc('{year|month|week}', {d})", "epoch_ms({n}⟦¦::BIGINT⟧)",
           "date_add({ts}, {i})", "time_bucket(INTERVAL '{15 minutes|1 day|7 days|1 month}', {ts})",
           "({ts}::TEXT)::TIMESTAMP", "{tz} AT TIME ZONE 'UTC'",
           "strptime(strftime({ts}, '%d.%m.%Y %H'), '%d.%m.%Y %H')"],
    "tz": ["{tz} + {i}", "{tz} - INTERVAL ({k}) {MONTH|DAY|HOUR}", "{ts}::TIMESTAMPTZ",
           "{d}::TIMESTAMPTZ", "coalesce({tz}, {ts})", "date_trunc('{month|day|hour}', {tz})",
           "to_timestamp({n})", "{ts} AT TIME ZONE 'UTC'"],
    "tm": ["{tm} {+|-} {i}", "CAST({ts} AS TIME)", "make_time(abs({k}), 30, 1.5)"],
    "i": ["{i} + {i}", "{i.} * {2|3}", "INTERVAL (abs({k})) {DAY|MINUTE}"],
    "u": ["({u}::TEXT)::UUID"],
    "ln": ["list_transform({ln}, lambda v: v {+|*} {n.})",
           "list_transform({ls}, lambda v: length(v))", "[v + 1 FOR v IN {ln} IF v > {k.}]",
           "{range|generate_series}({k}, {k})", "flatten({ll})", "{lp}::BIGINT[]",
           "list_transform({lt}, lambda v: v.a)", "list_transform({ln}, lambda v, w: v * w)",
           "({ln}::TEXT)::BIGINT[]"],
    "ls": ["string_split({s}, '{,| |b}')", "{ln}::TEXT[]", "{ld}::TEXT[]",
           f"({_unfolded('{lt}')})[{{k}}].g", "list_transform({ls}, lambda v: upper(v) ¬¬ {s.})"],
    "lp": ["{ln}::DECIMAL(18, 2)[]", "list_transform({lp}, lambda v: v * 2)", "[{n.}, {p}]"],
    "ld": ["list_transform({ld}, lambda v: v + {k.})"],
    "ll": ["list_transform({ln}, lambda v: [v, {n.}])"],
    "st": ["{{'a': {n}, 'c': {s}, 'e': {d}}}", "struct_pack(a := {n}, c := {s}, e := {d})",
           "row({n}, {s}, {d})::STRUCT(a BIGINT, c TEXT, e DATE)"],
    "lt": ["[{{'a': {n}, 'g': {ls}}}]", "list_reverse({lt})", "{lt} ¬¬ {lt}"],
}
for _list, _element in ELEMENTS.items():
    RULES[_list] += [rule.replace("{E", "{" + _element) for rule in (
        "[{E}, {E}]", "list_value({E})", "{T} ¬¬ {T}", "list_concat({T}, {T})", "({T})[{k}:{k}]",
        "list_append({T}, {E})", "list_prepend({E}, {T})", "list_{sort|reverse|reverse_sort}({T})",
        "list_sort(list_distinct({T}))", "list_filter({T}, lambda v: v {=} {E.})",
        "list_resize({T}, {0|2|4})")]
    RULES[_element] += ["({%s})[{k}]" % _list, "list_{min|max|first|last}({%s})" % _list]
for _kind, _rules in RULES.items():
    _rules.append("coalesce({T.}, {'T})"
                  + (f"::{KINDS[_kind].declared}" if _kind in ("p", "q", "j") else ""))
_COMMON = ["coalesce({T}, {T})", "CASE WHEN {b} THEN {T} ELSE {T} END", "nullif({T}, {T})",
           "CASE {A} WHEN {A} THEN {T} END", "{greatest|least}({T}, {T})",
           "if({b}, {T}, {T})"]
_SUBQUERIES = {"b": ["{A} {|NOT }IN (SELECT {A} FROM $)", "EXISTS (SELECT 1 FROM $ WHERE {b})",
                     "{n} {=} {ANY|ALL} (SELECT {n} FROM $)", "{n} IN (SELECT {p} FROM $)",
                     "{ts} IN (SELECT {d} FROM $)", "{n} {=} {ANY|ALL}({ln.})"]}
_SUBQUERY = ["(SELECT {min|max}(v) FROM (SELECT {T} AS v FROM $))"]
_EXCLUDED = {"S": NESTED, "P": (*NESTED, "x"), "N": ("p", "q", "lp")}
_REFERENCE = re.compile(r"('?)([a-zA-Z]+)([.!]?)")


@functools.cache
def _parse(rule: str) -> list[str | list[str] | tuple[str, ...]]:
    """Returns text as a string, a choice of words as a list, and a reference as a tuple."""
    parts: list[str | list[str] | tuple[str, ...]] = []
    for text, field in re.findall(r"([^{}]*)(\{\{|\{[^{}]*\}|\}\}|$)", rule):
        parts.append(text.replace("¬", "|"))
        if field in ("{{", "}}"):
            parts.append(field[0])
        elif field == "{=}":
            parts.append(["=", "=", "<>", "<", "<=", ">", ">="])
        elif reference := _REFERENCE.fullmatch(field[1:-1]):
            parts.append(reference.groups())
        elif field:
            parts.append([word.replace("¬", "|") for word in field[1:-1].split("|")])
    return parts


@functools.cache
def _may_return_null(rule: str) -> bool:
    return bool(re.search(r"nullif|TRY_|CASE|list_|\)[.[]|->|to_string|ANY|IN ", rule))


class Scope:
    """The columns that an expression can read, as the names of each kind."""

    def __init__(self, dice: Dice, columns: dict[str, list[str]], binds: float = 0.0,
                 subquery_table: str = "", lambdas: bool = True) -> None:
        self.dice, self.columns = dice, columns
        self._binds, self._subquery_table, self._lambdas = binds, subquery_table, lambdas
        self._columns_read = 0
        self.kinds = list(columns) or list(KINDS)
        self.has_json_lists = False  # of a JSON Lines file, whose text is their JSON

    def value(self, kind: str, as_text: bool = False) -> str:
        dice, bound = self.dice, KINDS[kind].bound
        mark = "?" if dice.chance(self._binds) else ""
        if dice.chance(0.04):
            null = f"‹{mark}NULL=›"
            return null if as_text else _unfolded(f"CAST({null} AS {KINDS[kind].declared})")
        text = dice.pick(KINDS[kind].values)
        if kind == "j" and not as_text:
            return f"(‹{mark}TEXT={text}›::JSON)"
        return f"‹{mark}{'TEXT' if as_text and kind != 'x' else bound}={text}›"

    def leaf(self, kind: str) -> str:
        names = self.columns.get(kind)
        if names and self.dice.chance(0.8):
            self._columns_read += 1
            return self.dice.pick(names)
        return self.value(kind)

    def expression(self, kind: str, depth: int) -> str:
        dice = self.dice
        if depth <= 0 or dice.chance(0.25):
            return f"«{kind}:{self.leaf(kind)}»"
        roll = dice.fraction()
        if roll < 0.03 and self._subquery_table:
            rule = dice.pick(_SUBQUERIES.get(kind, _SUBQUERY)).replace("$", self._subquery_table)
        else:
            rule = dice.pick(_COMMON if roll < 0.2 else RULES[kind])
        if not self._lambdas and re.search("lambda| FOR | -> ", rule):
            return self.expression(kind, depth)
        if self.has_json_lists and rule in _CASTS_TO_TEXT:
            rule = rule.replace("{A}", "{S}")
        columns_read = self._columns_read
        text = self.expand(rule, depth - 1, kind)
        if self._columns_read == columns_read and _may_return_null(rule):
            text = _unfolded(text)
        return f"«{kind}:({text})»"

    def expand(self, rule: str, depth: int, own: str = "") -> str:
        dice, chosen, output = self.dice, {"T": own}, []
        for part in _parse(rule):
            if isinstance(part, str):
                output.append(part)
            elif isinstance(part, list):
                output.append(dice.pick(part))
            else:
                quote, name, form = part
                kind = name if name in KINDS else chosen.get(name) or self._choose(name, chosen)
                if quote or form == "!":
                    output.append(self.value(kind, as_text=bool(quote)))
                else:
                    output.append(self.expression(kind, 0 if form else depth))
        return "".join(output)

    def _choose(self, name: str, chosen: dict[str, str]) -> str:
        if name in "LE":
            lists = [kind for kind in ELEMENTS if kind in self.columns] or list(ELEMENTS)
            chosen["L"] = self.dice.pick(lists)
            chosen["E"] = ELEMENTS[chosen["L"]]
        else:
            excluded = _EXCLUDED.get(name, ())
            chosen[name] = self.dice.pick([k for k in self.kinds if k not in excluded] or ["n"])
        return chosen[name]
