# SPDX-License-Identifier: Apache-2.0
"""Views and materialized views: their rows after each kind of write, and what those cost."""
import itertools
from collections.abc import Iterator

from recording import Script
from sql_reports import shop
from sql_tables import named

QUERIES = named("""
rows: SELECT id AS k, price * quantity AS v FROM orders WHERE status = 'new' AND id < 40
totals: SELECT count(*) AS k, sum(price) AS v, avg(discount) AS w FROM orders
groups: SELECT customer AS k, sum(price) AS v, min(placed) AS w FROM orders GROUP BY customer
filtered: SELECT status AS k, count(*) FILTER (WHERE quantity > 4) AS v FROM orders GROUP BY 1
having: SELECT customer AS k, max(price) AS v FROM orders GROUP BY 1 HAVING count(*) > 5
distinct: SELECT DISTINCT quantity AS k, status AS v FROM orders
join: SELECT city AS k, sum(quantity) AS v FROM orders JOIN customer c ON c.id = customer GROUP BY 1
top: SELECT id AS k, price AS v FROM orders ORDER BY price DESC, id LIMIT 3
monthly: SELECT strftime('%Y-%m', placed) AS k, sum(price) AS v FROM orders GROUP BY 1
weekly: SELECT date(placed, 'weekday 0') AS k, count(*) AS v FROM orders GROUP BY 1
truncated: SELECT date_trunc('month', placed) AS k, avg(price) AS v FROM orders GROUP BY 1
buckets: SELECT time_bucket(INTERVAL 10 DAY, placed) AS k, count(*) AS v FROM orders GROUP BY 1
defaults: SELECT coalesce(discount, 0) AS k, sum(coalesce(price, 0)) AS v FROM orders GROUP BY 1
ratio: SELECT status AS k, sum(quantity) / count(*) AS v FROM orders GROUP BY 1
json: SELECT id AS k, json_object('price', price, 'at', placed) AS v FROM orders WHERE id < 4
listed: SELECT id AS k, note AS v FROM orders WHERE id = ANY(list_value(1, 2, 200))
outer: SELECT c.id AS k, count(o.id) AS v FROM customer c LEFT JOIN orders o ON o.customer = c.id
    GROUP BY 1
window: SELECT id AS k, sum(price) OVER (ORDER BY id) AS v FROM orders WHERE id < 6
""")
KINDS = {"view": "VIEW v", "current": "MATERIALIZED VIEW v",
         "on-demand": "MATERIALIZED VIEW v REFRESH ON DEMAND"}
WRITES = [
    "INSERT INTO orders VALUES (200, 3, '2024-03-31 23:30:00', 'new', 2, '19.99', NULL, 'late')",
    "UPDATE orders SET price = price * 2, status = 'new' WHERE id = 2",
    "DELETE FROM orders WHERE customer = 7", "UPDATE customer SET city = 'city 9' WHERE id = 3"]
READ = "SELECT * FROM v"

# The view is the one named `groups`.
USES = named("""
search: SELECT v FROM v WHERE k = 3
join: SELECT city, v FROM customer JOIN v ON k = id WHERE id = 3
nested: CREATE VIEW w AS SELECT k FROM v WHERE v > 70 ; SELECT * FROM w
copy: CREATE TABLE c AS SELECT * FROM v WHERE k < 3 ; SELECT * FROM c
write: DELETE FROM v
savepoint: SAVEPOINT s ; DELETE FROM orders ; ROLLBACK TO s ; SELECT count(*) FROM v
rename: ALTER TABLE orders RENAME COLUMN price TO cost ; SELECT v FROM v WHERE k = 3
add-column: ALTER TABLE orders ADD COLUMN extra INTEGER ; SELECT v FROM v WHERE k = 3
drop-column: ALTER TABLE orders DROP COLUMN price
drop: DROP VIEW v ; SELECT name FROM sqlite_schema WHERE type = 'view'
columns: SELECT name, type FROM pragma_table_info('v')
index: CREATE INDEX i ON v(v) ; SELECT k FROM v WHERE v > 80
""")


def views(dialect: str, table_kind: str) -> Script:
    script = Script(f"view/{dialect}/{table_kind}")
    script.add("setup", [f"PRAGMA dialect = {dialect}", *shop(table_kind)])
    for (kind, head), (name, query) in itertools.product(KINDS.items(), QUERIES.items()):
        refresh = [READ, "REFRESH MATERIALIZED VIEW v"] if kind == "on-demand" else []
        script.add(f"{kind}/{name}", [f"CREATE {head} AS {query}", READ, *WRITES, *refresh, READ],
                   True)
    for (kind, head), (name, text) in itertools.product(KINDS.items(), USES.items()):
        script.add(f"{kind}/use/{name}",
                   [f"CREATE {head} AS {QUERIES['groups']}", *text.split(" ; ")], True)
    return script


def stored_views(dialect: str) -> Script:
    """The release has created the views, so a later one may have to migrate them."""
    names = [name for name in QUERIES if name not in ("outer", "window")]
    script = Script(f"stored-view/{dialect}", stored=[
        f"PRAGMA dialect = {dialect}", *shop("plain" if dialect == "standard" else "strict"),
        *(f'CREATE MATERIALIZED VIEW "{name}" AS {QUERIES[name]}' for name in names)])
    reads = [f'SELECT * FROM "{name}"' for name in names]
    script.add("all", [*reads, *WRITES, *reads, "PRAGMA integrity_check"])
    return script


def scripts() -> Iterator[Script]:
    yield from [views("sqlite", "plain"), views("sqlite", "strict"), views("standard", "plain"),
                stored_views("sqlite"), stored_views("standard")]
