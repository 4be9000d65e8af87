#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sqlite_answers.sh: a copy for SQLite keeps the answers of definitions on sdb's types, or fails.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! command -v sqlite3 >/dev/null || ! is_configured HAVE_SQLITE_FILES; then
    skip "needs sqlite3 and libsqlite3"
    done_testing
fi

"$sdb" base.sdb <<'END'
CREATE TABLE t(id INTEGER PRIMARY KEY, price DECIMAL(8, 2) CHECK(price BETWEEN 0 AND 1000),
    wide DECIMAL(30, 2), ok BOOLEAN, day DATE, at TIMESTAMP, zoned TIMESTAMPTZ, span INTERVAL,
    doc JSON, list INTEGER[]) STRICT;
CREATE INDEX by_price ON t(price) WHERE price > 50;
INSERT INTO t VALUES
    (1, 9.5, 9.5, true, '2024-01-31', '2024-01-31', '2024-01-31 01:00+02', '2 days',
        '{"a":1}', '[9]'),
    (2, 100, 100, false, '2024-03-01', '2024-03-01 12:00', '2024-03-01', '10 days',
        '{"a":2}', '[10]');
END

copy() { # SQL that defines something
    rm -rf t.sdb* t.db dumped.db
    "$sdb" backup base.sdb t.sdb >/dev/null
    "$sdb" t.sdb "$1"
    run "$sdb" export t.sdb t.db --sqlite
}

while read -r query; do
    copy "CREATE VIEW v AS $query"
    "$sdb" t.sdb .dump --sqlite | sqlite3 dumped.db
    want=$("$sdb" t.sdb "SELECT * FROM v")
    is "$status:$err:$(sqlite3 t.db "SELECT * FROM v"):$(sqlite3 dumped.db "SELECT * FROM v")" \
        "0::${want:-no rows}:$want" "kept: $query"
done <<'END'
SELECT id FROM t WHERE price > 50
SELECT id FROM t WHERE price IN (9.50, 7) AND price = 9.5 AND coalesce(price, 0) < 10
SELECT id FROM (SELECT * FROM t) ORDER BY price
SELECT id FROM t WHERE price = (SELECT max(price) FROM t)
SELECT rank() OVER (ORDER BY price DESC), wide FROM t ORDER BY id
SELECT id FROM t WHERE ok AND ok = true AND span NOT NULL AND list IS NOT NULL
SELECT id, strftime('%Y', day) FROM t WHERE day BETWEEN '2024-02-01' AND date('now')
SELECT id FROM t WHERE at >= '2024-03-01' AND zoned = '2024-03-01 00:00:00'
SELECT id FROM t WHERE doc ->> 'a' = 2
END

while IFS='|' read -r cause definition; do
    copy "$definition"
    like "$status:$(echo t.db*):$err" "1:t.db[*]:*other answers in SQLite: $cause*" \
        "refused: $definition"
    run "$sdb" t.sdb .dump --sqlite
    like "$status:$err" "1:*other answers in SQLite*" "also by .dump --sqlite"
done <<'END'
price (DECIMAL*arithmetic|CREATE VIEW v AS SELECT price * 3 FROM t
price*sum()|CREATE VIEW v AS SELECT sum(price) FROM t
price*concatenation|CREATE VIEW v AS SELECT '$' || price FROM t
wide*comparison*15 digits|CREATE VIEW v AS SELECT id FROM t WHERE wide > 50
wide*ORDER BY|CREATE VIEW v AS SELECT id FROM (SELECT * FROM t) ORDER BY wide
wide*comparison|CREATE INDEX i ON t(id) WHERE wide > 50
wide*comparison|CREATE VIEW v AS SELECT 1 WHERE 100 IN (SELECT wide FROM t)
ok*comparison|CREATE VIEW v AS SELECT id FROM t WHERE ok = 'true'
day*arithmetic|CREATE VIEW v AS SELECT day + 30 FROM t
day*arithmetic|CREATE UNIQUE INDEX i ON t(day + 1)
day*comparison|CREATE VIEW v AS SELECT id FROM t WHERE day = at
day*mix of types|CREATE VIEW v AS SELECT day FROM t UNION SELECT at FROM t
at*comparison|CREATE VIEW v AS SELECT id FROM t WHERE at <= '2024-01-31'
span*comparison|CREATE VIEW v AS SELECT id FROM t WHERE span > '3 days'
list*comparison|CREATE VIEW v AS SELECT max(list) FROM t
?*arithmetic|CREATE TABLE u(a DATE, b DATE, CHECK(b - a < 30)) STRICT
a*arithmetic|CREATE TABLE u(a DECIMAL(4, 2), b ANY AS (a * 3)) STRICT
day*arithmetic|CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET day = new.day + 1; END
END

copy "CREATE VIEW broken AS SELECT * FROM missing"
is "$status:$err" 0: "a view that gives no answers is copied"
run sqlite3 t.db "UPDATE t SET price = 2000"
like "$err" "*CHECK constraint failed*" "a CHECK compares numbers"
done_testing
