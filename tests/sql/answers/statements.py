# SPDX-License-Identifier: Apache-2.0
"""Generates statements whose answers depend neither on the order of rows nor on rounding."""
import random

from groupings import filtered_window, grouped_query, random_labels
from sources import NAMES, POINT, SCANNED, SEARCHED, TABLES, TYPES, VECTOR, value

JOINS = ["JOIN"] * 10 + ["LEFT JOIN"] * 4 + ["RIGHT JOIN", "FULL JOIN", "SEMI JOIN", "ANTI JOIN"]
LINKED_COLUMNS = "id=f f=id f=f id=id id=f f=id x=f id=x s=s code=code t=t".split()
LONGER_THAN_A_KEY = "replace(hex(zeroblob(35000)), '0', 'w')"

EXPRESSIONS = ["upper($.s)", "substr($.code, 3, 3)", "length($.s)", "$.s || $.tag", "abs($.x)",
               "replace($.code, '0', '')", "instr($.code, '1')", "round($.x)", "floor($.x)",
               "$.f % 7", "$.f * 2 - $.k", "nullif($.k, 3)", "strftime('%m-%d', $.t)",
               "CASE WHEN $.k < 3 THEN $.s ELSE $.tag END", "twice($.f)",
               # Some bodies are stored in chunks, which are read only where a branch needs them.
               "CASE $.k WHEN 1 THEN $.body WHEN 2 THEN upper($.body) ELSE $.s END",
               "iif($.x > 9, 0, length($.body))", "coalesce($.s, $.body)", "$.body IS NULL"]
STANDARD_EXPRESSIONS = ["$.x::DECIMAL(9, 1) * 1.5", "date_trunc('day', $.t)", "hour($.t)",
                        "$.t + INTERVAL 1 MONTH", "$.t::DATE", "$.f // 3"]


class Generator:
    """Makes one statement (see template.py). `shape` decides all but its constants."""

    def __init__(self, shape, numbers, data):
        self.dice, self.numbers, self.data = random.Random(shape), numbers, data
        self.kinds = {}
        # Then a is filtered and b is vectorized, so that the two engines meet.
        self.is_mixed = self.dice.random() < 0.5

    def pick(self, *choices):
        return self.dice.choice(choices)

    def maybe(self, chance, text):
        return f"«{text}¦»" if self.dice.random() < chance else ""

    def number(self):
        sizes = self.data.sizes
        limit = self.numbers.choice([8, 40, 40, 40, sizes["mid"], sizes["big"]])
        return self.numbers.randrange(limit)

    def constant(self, column, n=None):
        text = repr(value(column, self.number() if n is None else n))
        return self.pick(text, text, f"«‹{text}›¦{text}»")

    def filter(self, a, may_nest=True):
        if may_nest and self.dice.random() < 0.25:
            operator = self.pick("OR", "OR", "AND", "AND NOT")
            return f"(«{self.filter(a, False)} {operator} ¦»{self.filter(a, False)})"
        name, n = self.pick(*"id id f f k x s code tag t".split()), self.number()
        x, y = f"{a}.{name}", self.constant(name, n)
        listed = y + "".join(f"«, {self.constant(name)}¦»" for _ in range(self.pick(1, 2, 5)))
        # A collection's id has no affinity, so only f is compared with text.
        other_name, other_type = self.pick(("f", repr(str(n))), *[
            (self.pick("id", "f"), other) for other in (n / 2, "NULL", 1e19)])
        return self.pick(
            *[f"{x} = {y}", f"{x} IN ({listed})",
              f"({x} = {y} OR {a}.f = {self.constant('f')})"] * 3,
            f"{x} {self.pick('<', '<=', '>', '>=', '<>', 'IS DISTINCT FROM')} {y}",
            f"{x} IS {self.pick('', 'NOT ')}NULL",
            f"{x} BETWEEN {y} AND {self.constant(name, n + self.pick(3, 400))}",
            f"{x} IN ({listed}«, NULL¦»)", f"{x} NOT IN ({listed})", f"coalesce({x}, {y}) = {y}",
            f"{a}.k = {n % 5}", f"{a}.f + 1 = {n}", f"{a}.f = ANY(list_value({n}, 3, 3, 8))",
            f"{a}.s LIKE '{self.pick('w', 'W', '%')}{n}%'", f"{a}.s = 'w{n}' COLLATE NOCASE",
            f"{a}.code GLOB 'c{n:04}*'", f"{a}.k < {a}.x", f"{a}.f / 2 = {n}",
            f"lower({a}.s) = 'w{n}'", f"{a}.code > 'c{n:05}' COLLATE backwards",
            f"{a}.{self.pick('s', 'code', 'code')} {self.pick(*'==<>')} {LONGER_THAN_A_KEY}",
            f"({a}.k, {a}.f) {self.pick('<', '>=')} ({n % 7}, {n})",
            f"{a}.{other_name} {self.pick('=', '<', '>=')} {other_type}",
            f"({a}.tag, {a}.id) IN (VALUES ('t1', 6), ('t{n % 5}', {n}))")

    def search(self, a):
        """A condition that only some kinds of source can answer."""
        word, n = self.pick(f"a{self.number() % 40}", f"b{self.number() % 900}"), self.number()
        text = f"⟦{a}.body MATCH '{word}'¦instr(' ' || {a}.body || ' ', ' {word} ') > 0⟧"
        fields = f"""⟦doc_match({a}.doc, '{{"f": {{"$lt": {n}}}}}')¦{a}.f < {n}⟧"""
        area = f"ST_Intersects({POINT.format(a + '.')}, ST_MakeEnvelope({n}, 1, {n + 90}, 4))"
        searches = dict(fts=text, searched=self.pick(text, area), documents=fields)
        return searches.get(self.kinds.get(a)) or self.filter(a)

    def link(self, a, b):
        x, y = self.pick(*LINKED_COLUMNS).split("=")
        later = (f"{a}.t + INTERVAL 3 HOUR" if self.data.dialect == "standard"
                 else f"datetime({a}.t, '+3 hours')")
        link = self.pick(
            *[f"{a}.{x} = {b}.{y}"] * 12, f"{a}.id IS NOT DISTINCT FROM {b}.f",
            f"{b}.f + 1 = {a}.id", f"abs({b}.x) = {a}.id", f"lower({b}.s) = {a}.s",
            f"{b}.id IN ({a}.f, {a}.k)", f"({a}.id = {b}.f OR {a}.f = {b}.id)",
            f"{a}.s = {b}.s COLLATE NOCASE", f"{b}.id BETWEEN {a}.f AND {a}.f + 2",
            f"{b}.t BETWEEN {a}.t AND {later}", f"{a}.tag = {b}.tag AND {a}.t = {b}.t",
            f"{a}.k = {b}.k AND {a}.id = {b}.id",
            f"{a}.tag = {b}.tag AND {b}.id BETWEEN {a}.f AND {a}.f + 9")
        return (link + self.maybe(0.25, " AND " + self.filter(self.pick(a, b, b)))
                + self.maybe(0.1, f" AND {a}.k {self.pick('<', '<>', '=')} {b}.k"))

    def table(self, alias, kinds=None):
        sides = {"a": SEARCHED, "b": SCANNED} if self.is_mixed else {}
        self.kinds[alias] = self.pick(*kinds or sides.get(alias, SEARCHED + SCANNED))
        return f"@{self.kinds[alias]}_{self.pick('small', 'mid', 'mid', 'mid', 'big', 'big')}"

    def source(self, alias):
        if self.dice.random() < 0.75:
            return f"{self.table(alias)} {alias}"
        table, down = self.table("q"), self.pick("", " DESC")
        rows, order = f"SELECT {NAMES} FROM {table} q", self.pick("id", "t", "code", f"f{down}, id")
        query = self.pick(
            f"{rows} WHERE {self.search('q')}",
            f"{rows} ORDER BY {order}{down} LIMIT {self.pick(5, 900)}",
            f"{rows} WHERE {self.filter('q')} ORDER BY {order}{down} "
            f"LIMIT 9 OFFSET {self.pick(2, 200)}",
            f"{rows} ORDER BY l2_distance({VECTOR}, '[{self.number()}.25,0]', 1000) LIMIT 6",
            f"{rows} WHERE id > {self.number()} ORDER BY l2_distance({VECTOR}, '[0,0]', 1000) "
            "LIMIT 6",
            rows.replace(" k,", f" {self.pick('count(*)', 'lead(k)', 'max(k)')} OVER "
                         f"(ORDER BY id ROWS UNBOUNDED PRECEDING) AS k,") + " ORDER BY id LIMIT 30",
            rows.replace(" k,", f" row_number() OVER (PARTITION BY f ORDER BY id{down}) AS k,"),
            rows.replace(" k,", " coalesce(k, 3) AS k,")
                .replace("SELECT", self.pick("SELECT", "SELECT DISTINCT")),
            f"{rows} WHERE {self.filter('q')} {self.pick('UNION ALL', 'UNION', 'EXCEPT')} "
            f"SELECT {NAMES} FROM {self.table('q')} q WHERE {self.filter('q')}")
        return f"«({query})¦{table}» {alias}"

    def subquery(self, a):
        rows = f"FROM {self.table('z')} z WHERE"
        no, name = self.pick("", "", "NOT "), self.pick("id", "f", "x", "s", "t")
        return self.pick(
            f"{no}EXISTS (SELECT 1 {rows} {self.link(a, 'z')})",
            f"{a}.{name} {no}IN (SELECT z.{name} {rows} {self.search('z')})",
            f"{a}.k >= (SELECT {self.pick('count(*)', 'max(z.k)')} {rows} {self.link(a, 'z')})")

    def where(self, *aliases):
        def term(a, b):
            either = f"(«{self.filter(a)} OR ¦»{self.pick(self.filter, self.subquery)(b)})"
            return self.pick(self.filter(a), self.filter(a), self.search(a), self.search(a),
                             self.subquery(a), either)

        count = self.pick(0, 1, 1, 2) - self.is_mixed
        terms = [term(self.pick(*aliases), self.pick(*aliases)) for _ in range(count)]
        terms += [self.filter("a")] * self.is_mixed
        return " WHERE true" + "".join(f"« AND {text}¦»" for text in terms)

    def joins(self):
        """Returns a FROM clause, and the aliases whose columns can be read."""
        aliases, sources = ["a"], self.source("a")
        for b in "bcd"[:self.pick(1, 1, 1, 2) if self.is_mixed else self.pick(0, 1, 1, 2, 2, 3)]:
            join, a, z, other = self.pick(*JOINS), self.pick(*aliases), b + "2", self.table("z")
            if self.dice.random() < 0.8:
                joined = f"«{join}¦JOIN» {self.source(b)} ON {self.link(a, b)}"
            else:
                joined = self.pick(
                    f"LEFT JOIN LATERAL (FROM {other} z WHERE {self.link(a, 'z')}"
                    f"« ORDER BY id LIMIT 1¦») {b} ON true",
                    f"{join} ({self.table('q')} {b} LEFT JOIN {other} {z} ON {self.link(b, z)}) "
                    f"ON {self.link(a, b)}",
                    f"ASOF {self.pick('', 'LEFT ')}JOIN {other} {b} "
                    f"ON «{a}.tag = {b}.tag AND ¦»{a}.f >= {b}.id")
            sources += f"« {joined}¦»"
            aliases += [b] * (join[:4] not in ("SEMI", "ANTI"))
        return sources, aliases

    def expression(self, a):
        choices = EXPRESSIONS + STANDARD_EXPRESSIONS * (self.data.dialect == "standard")
        return self.pick(*choices).replace("$", a)

    def analysis(self, rows):
        """A query of `rows`, which has the columns p, o and the number n. Rows that tie in a
        window's order are equal, so their order does not show."""
        n, order = self.pick(1, 3, 40), f"o{self.pick('', ' DESC')}, n"
        call = self.pick("min(n)", "max(o)", "sum(n)", "median(n)", "count(o)", "first_value(o)")
        frame = self.pick(f"BETWEEN {n} PRECEDING AND 2 FOLLOWING", "UNBOUNDED PRECEDING",
                          "BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING", f"{n} PRECEDING")
        over = f"OVER ({self.maybe(0.6, 'PARTITION BY p ')}ORDER BY {order}, p"
        return f"WITH w(p, o, n) AS {self.pick('', '', 'MATERIALIZED ')}({rows}) " + self.pick(
            *[f"SELECT *, {call} {over} ROWS {frame}) FROM w"] * 3,
            f"SELECT *, {self.pick(f'lag(n, {n})', 'lead(o)', f'ntile({n})')} {over}) FROM w",
            f"FROM (SELECT *, row_number() {over}) AS r FROM w) WHERE r <= {n}",
            "SELECT p, median(n), quantile_disc(n, 0.25), count(DISTINCT o) FROM w GROUP BY p",
            "SELECT p, o, grouping(p), count(*), sum(n) FROM w GROUP BY ROLLUP (p, o)",
            f"SELECT p, n FROM w WHERE n < {n} {self.pick('UNION', 'INTERSECT', 'EXCEPT')} "
            f"SELECT p, n + 1 FROM w WHERE n > 2 ORDER BY 1, 2 LIMIT {n}",
            "SELECT value, count(n) FROM generate_series(0, 9) LEFT JOIN w ON n = value GROUP BY 1",
            ", r(v) AS (SELECT 1 UNION SELECT CAST(n + 1 AS INT) FROM r JOIN w ON n = v) FROM r")

    def shared_cte(self):
        return (f"WITH w AS {self.pick('', '', 'MATERIALIZED ')}(FROM {self.source('b')}), "
                "u AS (FROM w), "
                f"v AS {self.pick('', 'MATERIALIZED ', 'NOT MATERIALIZED ')}"
                f"({self.pick('', 'WITH w AS MATERIALIZED (FROM u) ')}FROM w) "
                f"SELECT a.id, {self.expression('a')}, b.{self.pick('s', 'body', 'body IS NULL')} "
                f"FROM {self.pick(*'wv')} a JOIN {self.pick(*'wv')} b ON a.f = b.id "
                f"WHERE {self.filter('a')} AND {self.filter('b')}")

    def ordered_compound(self):
        left, right = self.pick(*LINKED_COLUMNS[:6]).split("=")
        return (f"SELECT {left} FROM {self.table('a')} a{self.where('a')} "
                f"{self.pick('EXCEPT', 'INTERSECT')} SELECT {right} FROM {self.table('z')} "
                f"ORDER BY 1{self.pick('', ' DESC')} LIMIT {self.pick(1, 7, 300)}")

    def query(self):
        sources, aliases = self.joins()

        def column(names=None):
            a = self.pick(*aliases)
            if not names and self.dice.random() < 0.2:
                return f"«{self.expression(a)}¦a.id»"
            return f"«{a}.{self.pick(*names.split() if names else TYPES)}¦a.id»"

        def top(count):
            ways = ("", "", " DESC", " NULLS LAST", " DESC NULLS FIRST")
            terms = ", ".join(f"{i + 1}«{self.pick(*ways)}¦»" for i in range(count))
            limit = f"{self.pick(1, 7, 300)}{self.maybe(0.2, ' OFFSET 3')}"
            return f"« ORDER BY {terms} LIMIT {limit}¦»"

        rest = f" FROM {sources}{self.where(*aliases)}"
        three = f"{column()}, {column()}, {column()}"
        most = [f"{a}.{name}" for a in aliases for name in TYPES if self.dice.random() < 0.8]
        totals = f"count(*), sum({column('id f x')})"
        totals += "".join(f"«, {self.pick('min', 'max')}({x})¦»" for x in most)
        call = self.pick("rank()", "count(*)", f"sum({column('f x')})", f"max({column()})")
        frame = self.maybe(0.3, f" GROUPS BETWEEN {self.pick(1, 4)} PRECEDING AND 1 FOLLOWING")
        return self.pick(
            f"SELECT {totals}{self.maybe(0.3, f', count(DISTINCT {column()})')}{rest}",
            f"SELECT {self.pick('min', 'max')}({column()}){rest}",
            f"SELECT {column()}{''.join(f'«, {x}¦»' for x in most)}{rest}",
            f"SELECT {three}{rest}{top(3)}",
            f"SELECT DISTINCT {column()}, {column()}{rest}{top(2)}",
            f"SELECT {column()}, {totals}{rest} GROUP BY 1"
            f"{self.maybe(0.3, ' HAVING count(*) > 1')}{top(1)}",
            f"WITH w(x, y, z) AS (SELECT {three}{rest}) "
            "FROM w WHERE y IN (SELECT max(y) FROM w GROUP BY z)",
            f"SELECT {column()}, {call} "
            f"OVER (PARTITION BY {column()} ORDER BY {column()}{frame}){rest}",
            *[self.analysis(f"SELECT {column()}, {column()}, {column('id f k x')}{rest}")] * 3,
            *[grouped_query(self, rest, aliases)] * 2,
            self.pick(filtered_window, random_labels)(self, rest),
            self.pick(self.shared_cte, self.ordered_compound)(),
            f"SELECT {three}{rest} § {self.filter(self.pick(*aliases))}")

    def write(self):
        """A change, and then queries of the table or of a materialized view that follows it."""
        table = self.table("a", TABLES)
        joined = f"{self.source('b')}{self.where('a', 'b')} AND {self.link('a', 'b')}"
        change = self.pick("f = a.f + 1", "x = a.id, s = NULL", "k = 3, f = a.k", "body = 'a1 b1'")
        write = self.pick(
            f"DELETE FROM {table} AS a{self.where('a')} AND {self.subquery('a')}",
            f"UPDATE {table} AS a SET {change}{self.where('a')} AND {self.filter('a')}",
            f"DELETE FROM {table} AS a USING {joined}",
            f"UPDATE {table} AS a SET {change} FROM {joined}")
        read = self.pick(table, table.replace("keyed", "kept").replace("heap", "grouped"))
        return (f"{write}«; SELECT count(*), sum(id * f), sum(x), sum(k), count(s) FROM {read}¦»"
                f"«; SELECT id, f, k, x FROM {read} a WHERE {self.search('a')}¦»")

    def statement(self):
        return self.pick(*[self.query] * 6, self.write)()
