# SPDX-License-Identifier: Apache-2.0
"""Random queries over a shop's tables: filters, joins, groups, windows and subqueries."""
import random
from collections.abc import Iterator

from recording import Script
from sql_tables import OPTIONS, SEED, named

QUERIES_PER_KIND = 250

# <name> stands for a random choice of that rule's alternatives, which " | " separates.
GRAMMAR = named("""
small: 1 | 2 | 3 | 5 | 8 | 13
cmp: = | <> | < | <= | > | >=
day: '2024-01-05' | '2024-01-20' | '2024-02-10' | date('2024-03-01', '-<small> days')
number: o.quantity | o.id % <small> | o.quantity * <small> | coalesce(o.discount, 0) |
    abs(o.quantity - <small>) | length(o.note) | o.price | o.price * o.quantity
key: o.status | o.customer % <small> | strftime('%Y-%m', o.placed) | o.discount IS NULL |
    date(o.placed) > <day> | CASE WHEN o.quantity > <small> THEN 'many' ELSE 'few' END
test: <number> <cmp> <small> | o.placed <cmp> <day> | o.status IN ('new', 'paid') |
    o.customer = <small> | o.id BETWEEN <small> AND 20 | o.note LIKE '%<small>%' |
    o.discount IS NOT NULL | o.placed BETWEEN '2024-01-10' AND <day> |
    o.customer IN (SELECT id FROM customer WHERE city = 'city <small>') |
    NOT EXISTS (SELECT 1 FROM customer WHERE id = o.customer AND joined < <day>) |
    o.price > (SELECT avg(price) FROM orders WHERE customer = <small>)
filter: <test> | <test> AND <test> | (<test> OR <test>) | NOT (<test>) AND <test>
aggregate: count(*) | sum(<number>) | min(<number>) | max(o.placed) | round(avg(<number>), 3) |
    count(DISTINCT <key>) | count(*) FILTER (WHERE o.quantity > <small>) | total(o.discount)
join: JOIN | LEFT JOIN | RIGHT JOIN | FULL JOIN
on: c.id = o.customer | c.id = o.customer AND c.joined <cmp> o.placed |
    c.id = o.customer OR c.id = o.quantity | c.id BETWEEN o.customer AND o.customer + 1
window: row_number() | sum(o.quantity) | lag(o.placed) | first_value(o.price) | ntile(<small>)
compound: UNION | UNION ALL | INTERSECT | EXCEPT
""")

SHAPES = named("""
filter: SELECT o.id, <number> AS v FROM orders o WHERE <filter>
top: SELECT o.id FROM orders o WHERE <filter> ORDER BY <number> DESC, o.id LIMIT <small>
totals: SELECT <aggregate> AS a, <aggregate> AS b FROM orders o WHERE <filter>
group: SELECT <key> AS k, <aggregate> AS a FROM orders o WHERE <filter> GROUP BY 1
having: SELECT <key> AS k, <aggregate> AS a FROM orders o GROUP BY 1 HAVING count(*) > <small>
join: SELECT c.city, <aggregate> AS a FROM orders o <join> customer c ON <on> WHERE <filter>
    GROUP BY c.city
correlated: SELECT c.id, (SELECT <aggregate> FROM orders o WHERE o.customer = c.id) AS a
    FROM customer c WHERE c.id <= <small>
window: SELECT o.id, <window> OVER (PARTITION BY <key> ORDER BY o.id) AS w FROM orders o
    WHERE o.id < 30 AND <filter>
compound: SELECT o.customer FROM orders o WHERE <filter> <compound>
    SELECT o.quantity FROM orders o WHERE <filter>
derived: SELECT count(*), max(a) FROM (SELECT o.customer, <aggregate> AS a FROM orders o
    GROUP BY o.customer) WHERE customer <cmp> <small>
latest: SELECT o.customer, o.id FROM orders o WHERE <filter>
    QUALIFY row_number() OVER (PARTITION BY o.customer ORDER BY o.placed DESC, o.id) = 1
update: UPDATE orders AS o SET quantity = quantity + <small> WHERE <filter> RETURNING id, quantity
delete: DELETE FROM orders AS o WHERE <filter> RETURNING id
""")


def expand(text: str, rng: random.Random) -> str:
    while places := [(text.index(f"<{name}>"), name) for name in GRAMMAR if f"<{name}>" in text]:
        name = min(places)[1]
        text = text.replace(f"<{name}>", rng.choice(GRAMMAR[name].split(" | ")), 1)
    return text


def shop(kind: str) -> list[str]:
    options = OPTIONS[kind]
    key = "" if "COLUMN" in options else "PRIMARY KEY"
    return [
        f"CREATE TABLE customer(id INTEGER {key}, city TEXT, joined DATE) {options}",
        f"CREATE TABLE orders(id INTEGER {key}, customer INTEGER, placed TIMESTAMP, status TEXT, "
        f"quantity INTEGER, price DECIMAL(8, 2), discount REAL, note TEXT) {options}",
        "INSERT INTO customer SELECT value, 'city ' || (value % 6), "
        "date('2024-01-01', (value * 2) || ' days') FROM generate_series(1, 24)",
        "INSERT INTO orders SELECT value, value * 7 % 27, "
        "datetime('2024-01-01', (value * 37 % 200 * 7) || ' hours'), "
        "CASE value % 4 WHEN 0 THEN 'new' WHEN 1 THEN 'paid' ELSE 'sent' END, value * 5 % 9 + 1, "
        "value * 11 % 80 / 4.0, nullif(value % 3, 0) / 8.0, 'note ' || value "
        "FROM generate_series(1, 160)",
        *(["CREATE INDEX orders_customer ON orders(customer, placed)",
           "CREATE INDEX orders_placed ON orders(placed)"] if key else ["VACUUM"])]


def reports(kind: str) -> Script:
    rng = random.Random(f"{SEED} reports {kind}")
    script = Script(f"report/{kind}")
    script.add("setup", shop(kind))
    for number in range(QUERIES_PER_KIND):
        name = rng.choice(list(SHAPES))
        script.add(f"{name}/{number}", [expand(SHAPES[name], rng)], name in ("update", "delete"))
    return script


def scripts() -> Iterator[Script]:
    yield from map(reports, OPTIONS)
