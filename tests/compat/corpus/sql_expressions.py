# SPDX-License-Identifier: Apache-2.0
"""Comparisons, functions and aggregates over each type, in each kind of table."""
import itertools
import random
from collections.abc import Iterator

from recording import Script, Step
from sql_tables import (COLUMNS, COMMON, FAMILIES, KINDS, LIKELY, SEED, TYPED_COLUMNS,
                        create_table, form, named, with_value)

ROWS = 7

# In these templates, @ is a column and $ is a value.
PREDICATES = named("""
eq: @ = $
ne: @ <> $
lt: @ < $
ge: @ >= $
reversed: $ < @
is: @ IS $
in: @ IN ($, NULL)
between: @ BETWEEN $ AND $
case: CASE @ WHEN $ THEN 1 END
row: (@, id) > ($, 0)
default: coalesce(@, $) = $
optional: ($ IS NULL OR @ >= $)
""")

COMPUTED = named("""
date: date('2024-02-07', '-7 days')
datetime: datetime(1706695200, 'unixepoch')
strftime: strftime('%Y-%m-%dT%H:%M:%f', '2024-01-31 10:00')
concat: '2024-01' || '-31'
unixepoch: unixepoch('2024-01-31')
julianday: julianday('2024-01-31')
text-minus: '2024-02-07' - 7
json: '{"day": "2024-01-31"}' ->> 'day'
typed-date: DATE '2024-01-31'
typed-timestamp: TIMESTAMP '2024-02-01 10:00' - INTERVAL 1 DAY
own-min: (SELECT min(@) FROM t)
max-or-zero: (SELECT coalesce(max(@), 0) FROM t WHERE id < 0)
max-or-empty: (SELECT coalesce(max(@), '') FROM t WHERE id < 0)
max-or-minus-one: ifnull((SELECT max(@) FROM t WHERE id < 0), -1)
max-or-1970: (SELECT coalesce(max(@), '1970-01-01') FROM t WHERE id < 0)
filled-max-or-zero: (SELECT coalesce(max(@), 0) FROM t WHERE id < 4)
case-zero: CASE WHEN id % 2 THEN 0 ELSE @ END
stored-word: (SELECT value FROM setting WHERE name = 'word')
stored-zero: (SELECT value FROM setting WHERE name = 'zero')
stored-date: (SELECT value FROM setting WHERE name = 'date')
stored-empty: (SELECT value FROM setting WHERE name = 'empty')
""")

SCALARS = named("""
itself: @
typeof: typeof(@)
quote: quote(@)
concat: 'v=' || @
length: length(@)
substr: substr(@, 1, 7)
upper: upper(@)
like: @ LIKE '2024-01%'
printf: printf('%s|%d|%.1f', @, @, @)
negate: -@
not: NOT @
plus-one: @ + 1
minus-self: @ - @
times: @ * 2
times-real: @ * 1.5
divide: @ / 2
divide-column: @ / n
modulo: @ % 2
plus-interval: @ + INTERVAL 1 MONTH
abs: abs(@)
round: round(@, 1)
floor: floor(@)
cast-text: CAST(@ AS TEXT)
cast-integer: CAST(@ AS INTEGER)
cast-real: CAST(@ AS REAL)
cast-numeric: CAST(@ AS NUMERIC)
cast-date: CAST(@ AS DATE)
cast-decimal: CAST(@ AS DECIMAL(9, 2))
cast-decimal-divide: CAST(@ AS DECIMAL(9, 2)) / 2
cast-decimal-divide-column: CAST(@ AS DECIMAL(9, 2)) / id
try-date: TRY_CAST(@ AS DATE)
try-timestamp: TRY_CAST(@ AS TIMESTAMP)
try-decimal: TRY_CAST(@ AS DECIMAL(12, 1))
to-varchar: @::VARCHAR
to-double: @::DOUBLE
date: date(@)
datetime: datetime(@, '+1 day')
strftime: strftime('%Y-%m', @)
unixepoch: unixepoch(@)
year: year(@)
trunc: date_trunc('month', @)
coalesce-zero: coalesce(@, 0)
coalesce-word: coalesce(@, 'none')
nullif-empty: nullif(@, '')
nullif-zero: nullif(@, 0)
max-zero: max(@, 0)
iif: iif(id > 2, @, NULL)
case-word: CASE WHEN id > 2 THEN @ ELSE 'early' END
json-object: json_object('v', @)
json-extract: json_array(@) ->> 0
subquery: (SELECT max(o.@) FROM t AS o WHERE o.id <= t.id)
lag: lag(@) OVER (ORDER BY id)
lag-default: lag(@, 1, 0) OVER (ORDER BY id)
running-max: max(@) OVER (ORDER BY id ROWS 1 PRECEDING)
running-sum: sum(@) OVER (ORDER BY id)
rank: rank() OVER (ORDER BY @ DESC)
""")

QUERIES = named("""
extremes: SELECT min(@), max(@), count(@), count(DISTINCT @) FROM t
sum: SELECT sum(@) FROM t
avg: SELECT avg(@) FROM t
total: SELECT total(@) FROM t
median: SELECT median(@) FROM t
empty-sum: SELECT coalesce(sum(@), 0) FROM t WHERE id < 0
group-concat: SELECT group_concat(@, ';' ORDER BY id) FROM t
json-array: SELECT json_group_array(@ ORDER BY id) FROM t
arg-max: SELECT arg_max(@, id), arg_min(id, @) FROM t WHERE id < 3
group: SELECT @, count(*) FROM t GROUP BY @
having: SELECT id % 2 FROM t GROUP BY 1 HAVING max(@) > min(@)
rollup: SELECT @, count(*) FROM t GROUP BY ROLLUP (@)
distinct: SELECT DISTINCT @ FROM t
order: SELECT id FROM t ORDER BY @ DESC, id
top: SELECT @ FROM t ORDER BY @ NULLS LAST, id LIMIT 2 OFFSET 1
total-row: SELECT @ FROM t WHERE id < 3 UNION ALL SELECT 'total'
zero-row: SELECT @ FROM t WHERE id < 3 UNION SELECT 0
sorted-total-row: SELECT @ FROM t WHERE id < 3 UNION ALL SELECT 'total' ORDER BY 1
cte: WITH w AS MATERIALIZED (SELECT id, @ AS v FROM t) SELECT v FROM w WHERE id = 3
recursive: WITH RECURSIVE w(v, k) AS (SELECT @, 0 FROM t WHERE id = 1
    UNION ALL SELECT v, k + 1 FROM w WHERE k < 1) SELECT v FROM w
truth: SELECT id FROM t WHERE @
""")

PAIRS = named("""
eq: SELECT id FROM t WHERE @ = $
lt: SELECT a.id FROM t AS a, t AS b WHERE b.id = 3 AND a.@ < b.$
in: SELECT id FROM t WHERE @ IN (SELECT $ FROM t WHERE id < 4)
coalesce: SELECT coalesce(@, $) FROM t WHERE id = 3
max: SELECT max(@, $) FROM t WHERE id = 3
nullif: SELECT nullif(@, $) FROM t WHERE id = 3
minus: SELECT @ - $ FROM t WHERE id = 3
union: SELECT count(*) FROM (SELECT @ FROM t UNION SELECT $ FROM t)
""")
UNRELATED_PAIRS = [("day", "at"), ("at", "day"), ("day", "at_text"), ("at", "day_text"),
                   ("at", "day_any"), ("at", "epoch"), ("day", "n"), ("day", "s"), ("price", "n"),
                   ("price", "s"), ("price", "num_any"), ("flag", "s"), ("span", "n")]

ARITHMETIC = named("""
plus: SELECT @ + $ FROM t WHERE id = 3
minus: SELECT @ - $ FROM t WHERE id = 3
times: SELECT @ * $ FROM t WHERE id = 3
divide: SELECT $ / @ FROM t WHERE id = 3
coalesce: SELECT coalesce(@, $) FROM t WHERE id IN (3, 7)
max: SELECT max(@, $) FROM t WHERE id = 3
nullif: SELECT nullif(@, $) FROM t WHERE id = 3
week-before: SELECT id FROM t WHERE @ > $ - 7
""")


def new_script(name: str, kind: str) -> Script:
    script = Script(f"{name}/{kind}")
    script.add("setup", [*create_table(kind, "t", ROWS), "CREATE TABLE setting(name TEXT, value)",
                         "INSERT INTO setting VALUES ('word', 'never'), ('zero', 0), "
                         "('date', '2024-01-31'), ('empty', '')"])
    return script


def comparisons(kind: str, rng: random.Random) -> Script:
    script = new_script("compare", kind)
    for column, likely in LIKELY.items():
        for value, is_bound in itertools.product(likely + COMMON, [False, True]):
            for name in ["eq", "lt", *rng.sample(sorted(PREDICATES.keys() - {"eq", "lt"}), 2)]:
                query = "SELECT id FROM t WHERE " + PREDICATES[name].replace("@", column)
                script.add(f"{column}/{value}/{form(is_bound)}/{name}",
                           [with_value(query, value, is_bound)])
    return script


def computed_comparisons(kind: str) -> Script:
    script = new_script("computed", kind)
    for column, (name, bound) in itertools.product(TYPED_COLUMNS, COMPUTED.items()):
        if column in ("day", "at", "tz") or "@" in bound or name.startswith("stored"):
            for label, operator in [("gt", ">"), ("eq", "=")]:
                query = f"SELECT id FROM t WHERE @ {operator} {bound}".replace("@", column)
                script.add(f"{column}/{name}/{label}", [query])
    return script


def functions(kind: str) -> Script:
    script = new_script("function", kind)
    for column in list(COLUMNS)[:13]:
        for name, expression in SCALARS.items():
            query = f"SELECT id, {expression} AS v FROM t WHERE id IN (2, 3, 7)"
            script.add(f"{column}/{name}", [query.replace("@", column)])
        for name, query in QUERIES.items():
            script.add(f"{column}/{name}", [query.replace("@", column)])
    return script


def column_pairs(kind: str) -> Script:
    script = new_script("pair", kind)
    pairs = [pair for family in FAMILIES for pair in itertools.permutations(family, 2)]
    for (left, right), (name, query) in itertools.product(pairs + UNRELATED_PAIRS, PAIRS.items()):
        script.add(f"{left}/{right}/{name}", [query.replace("@", left).replace("$", right)])
    return script


def arithmetic(kind: str, rng: random.Random) -> Script:
    script = new_script("arithmetic", kind)
    for column in [*TYPED_COLUMNS, "n"]:
        for value in sorted({*LIKELY[column][:4], "three", "real"}):
            for name, query in ARITHMETIC.items():
                is_bound = rng.random() < 0.6
                step: Step = with_value(query.replace("@", column), value, is_bound)
                script.add(f"{column}/{value}/{form(is_bound)}/{name}", [step])
    return script


def scripts() -> Iterator[Script]:
    for kind in KINDS:
        rng = random.Random(f"{SEED} expressions {kind}")
        yield from [computed_comparisons(kind), column_pairs(kind)]
        if kind != "view":
            yield from [comparisons(kind, rng), functions(kind)]
        if kind not in ("view", "copy", "typed"):
            yield arithmetic(kind, rng)
