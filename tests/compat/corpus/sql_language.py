# SPDX-License-Identifier: Apache-2.0
"""Syntax, names that could become keywords, built-in functions, and limits on memory."""
import itertools
from collections.abc import Iterator

from recording import Script, Step
from sql_tables import OPTIONS, VALUES, named

NAMES = """alias array asof at concurrently cube day demand identity interval lambda lateral list
    map matched materialized merge name ordinality pivot power qualify range refresh regex rollup
    sample semi similar source struct target truncate type unchecked unnest unpivot value
    year zone""".split()
# @ is one of the names.
NAME_USES = named("""
column: CREATE TABLE c(@ INTEGER) ; INSERT INTO c(@) VALUES (1) ; SELECT @, c.@ FROM c
table: CREATE TABLE @(a) ; INSERT INTO @ VALUES (1) ; SELECT @.a FROM @
type: CREATE TABLE c(a @) ; INSERT INTO c VALUES ('1') ; SELECT a FROM c
result-alias: SELECT a @ FROM one
table-alias: SELECT @.a FROM one @ WHERE a = 1
join-alias: SELECT count(*) FROM one @ JOIN one AS other USING (a)
cte: WITH @(b) AS (SELECT 2) SELECT b FROM @
bracketed: SELECT a [@] FROM one
""")

EXPRESSIONS = """7 / 2; -7 / 2; 7 % -3; 7 / 0; 7.0 / 2; 9223372036854775807 + 1; 1 << 62; ~5; 1e999
    '7' + 1; 'a' + 1; '1' = 1; 1 = 1.0; NULL = NULL; NULL IS NULL; 'a' < 1; x'00' > 'z'
    1 || 2 * 3; - 1 || 2; 'A' LIKE 'a'; 'abc' GLOB 'a*'; 'a_' LIKE 'a\\_' ESCAPE '\\'; "text"
    1 IN (); 2 NOT IN (1, NULL); TRUE + TRUE; 1 IS TRUE; 0x10; 1_000; (1, 2) < (1, 3)
    CAST('12abc' AS INTEGER); CAST(2.9 AS INTEGER); CAST('2024-03-01' AS DATE); CAST(1 AS BOOLEAN)
    CAST(7 AS DECIMAL(9, 2)) / 2; CAST(7 AS VARCHAR(1)); CAST('1e2' AS NUMERIC); 2.5::INTEGER
    '7'::DECIMAL(4, 1) / 2; 'x'::INTEGER; 'yes'::BOOLEAN; '{"a":1}'::JSON; '[1]'::JSON -> 0
    DATE '2024-01-31' + INTERVAL 1 MONTH; DATE '2024-03-01' - DATE '2024-02-01'; DATE '2024-02-30'
    TIME '23:00' + INTERVAL '2 hours'; INTERVAL '90 minutes' * 2; DECIMAL '0.1' + 0.2
    EXTRACT(dow FROM DATE '2024-01-31'); TIMESTAMP '2024-01-31 10:00' AT TIME ZONE 'UTC'
    date('2024-01-31', '+1 month'); strftime('%s %j %W', '2024-01-31'); julianday('2024-01-31')
    timediff('2024-03-01', '2023-01-31'); make_date(2024, 2, 29); to_timestamp(1706695200)
    strptime('31.01.2024', '%d.%m.%Y'); date_diff('day', DATE '2024-01-01', DATE '2024-03-01')
    last_day(DATE '2024-02-10'); age(DATE '2024-03-01', DATE '2020-01-31'); round(2.5); round(-0.5)
    substr('hello', -3, 2); substr('hello', 0, 2); instr('hello', 'l'); replace('aaa', 'a', '')
    printf('%5.2f|%-4s|%,d', 1.005, 'a', 1234567); concat('a', NULL, 1); concat_ws('-', 1, NULL, 2)
    max(1, NULL); greatest(1, NULL); least('a', 2); log(100); ln(0); power(2, 10); mod(7, 2.5)
    split_part('a,b', ',', -1); lpad('7', 3, '0'); left('hello', -1); reverse('abc'); md5('a')
    regexp_replace('a1b2', '[0-9]', '#'); regexp_extract('a12', '([0-9]+)', 1); contains('ab', 'b')
    length(x'0001'); length('[1,2]'); hex('é'); upper('é'); unicode('é'); trim('xax', 'x')
    json('{a: 1}'); json_array(1, 'a', json('[]')); json_patch('{"a":1}', '{"a":null}')
    decimal_add('0.1', '0.2'); 1 < ALL (SELECT 2); 'É' ILIKE 'é'; POSITION('b' IN 'ab')"""

STATEMENTS = named("""
bare-column: SELECT a, max(a) FROM one
duplicate-names: SELECT * FROM (SELECT a, a FROM one)
alias-in-where: SELECT a + 1 AS b FROM one WHERE b = 2
null-order: SELECT column1 FROM (VALUES (2), (NULL), ('a'), (1.5)) ORDER BY 1
scalar-of-many: SELECT (SELECT value FROM generate_series(4, 6))
negative-limit: SELECT value FROM generate_series(1, 3) LIMIT -1 OFFSET 1
range: SELECT * FROM range(1, 7, 2)
exclude: SELECT * EXCLUDE (b) FROM (SELECT 1 AS a, 2 AS b)
from-first: FROM one
describe: DESCRIBE one
summarize: SUMMARIZE one
show: SHOW TABLES
schema: SELECT type, name, tbl_name, sql FROM sqlite_master
table-list: SELECT name, type, ncol, strict FROM pragma_table_list
autoincrement: CREATE TABLE c(id INTEGER PRIMARY KEY AUTOINCREMENT) ; INSERT INTO c VALUES (9) ;
    DELETE FROM c ; INSERT INTO c DEFAULT VALUES RETURNING id
not-null: CREATE TABLE c(a NOT NULL) ; INSERT INTO c VALUES (NULL)
savepoint: SAVEPOINT s ; DELETE FROM one ; ROLLBACK TO s ; SELECT * FROM one
array-type: CREATE TABLE c(a INTEGER[], b TEXT []) ; INSERT INTO c VALUES ('{1,2}', 'x') ;
    SELECT * FROM c
serial-type: CREATE TABLE c(id SERIAL PRIMARY KEY, a) ; INSERT INTO c(a) VALUES (1) ;
    SELECT * FROM c
varchar-type: CREATE TABLE c(a VARCHAR(2)) ; INSERT INTO c VALUES ('long') ; SELECT * FROM c
float-type: CREATE TABLE c(a FLOAT64(2)) ; INSERT INTO c VALUES ('[1, 2]') ; SELECT * FROM c
temporary: CREATE TEMP TABLE one(b) ; SELECT * FROM one
integrity: PRAGMA integrity_check
""")

# The table has 12,000 rows of about 120 bytes, and a statement may use 1 MB.
MEMORY_QUERIES = named("""
sort: SELECT count(*) FROM (SELECT s FROM big ORDER BY s DESC LIMIT -1 OFFSET 1)
top: SELECT id FROM big ORDER BY s DESC LIMIT 3
few-groups: SELECT id % 3, count(*), max(s) > '' FROM big GROUP BY 1
many-groups: SELECT count(*) FROM (SELECT s, count(*) FROM big GROUP BY s)
nocase-groups: SELECT count(*) FROM (SELECT 1 FROM big GROUP BY s COLLATE NOCASE)
distinct: SELECT count(DISTINCT s) FROM big
median: SELECT median(id), quantile_cont(id, 0.9) FROM big
join: SELECT count(*) FROM big AS a JOIN big AS b ON a.s = b.s
in: SELECT count(*) FROM big WHERE s IN (SELECT s FROM big WHERE id % 2)
union: SELECT count(*) FROM (SELECT s FROM big UNION SELECT s || 'x' FROM big WHERE id < 99)
window: SELECT max(w) FROM (SELECT row_number() OVER (PARTITION BY id % 50 ORDER BY s) w FROM big)
""")

# A conversion fails for a row that the outer query does not need.
GUARDS = named("""
where: SELECT v FROM (SELECT kind, s::INTEGER AS v FROM raw) WHERE kind = 'number'
inner-where: SELECT s::INTEGER FROM raw WHERE kind = 'number'
case: SELECT CASE kind WHEN 'number' THEN v END FROM (SELECT kind, s::INTEGER AS v FROM raw)
unused: SELECT count(*) FROM (SELECT kind, s::INTEGER AS v FROM raw)
limit: SELECT v FROM (SELECT s::INTEGER AS v FROM raw) LIMIT 1
two-limits: SELECT v FROM (SELECT s::INTEGER AS v FROM raw LIMIT 9) LIMIT 1
exists: SELECT EXISTS (SELECT 1 FROM (SELECT s::INTEGER AS v FROM raw LIMIT 9) WHERE v > 0)
groups: SELECT v FROM (SELECT kind, max(s)::INTEGER AS v, count(*) AS n FROM raw GROUP BY kind)
    WHERE n > 1
join: SELECT v FROM (SELECT kind, s::INTEGER AS v FROM raw) JOIN (SELECT 'number' AS kind)
    USING (kind)
cte: WITH w AS (SELECT kind, s::INTEGER AS v FROM raw) SELECT sum(v) FROM w WHERE kind = 'number'
filter: SELECT sum(v) FILTER (WHERE kind = 'number') FROM (SELECT kind, s::INTEGER AS v FROM raw)
and: SELECT count(*) FROM (SELECT kind, s::INTEGER AS v FROM raw) WHERE kind = 'number' AND v > 1
""")


def syntax() -> Script:
    script = Script("syntax")
    script.add("setup", ["CREATE TABLE one(a)", "INSERT INTO one VALUES (1)"])
    for word, (name, text) in itertools.product(NAMES, NAME_USES.items()):
        script.add(f"name/{word}/{name}", text.replace("@", word).split(" ; "), " ; " in text)
    for number, expression in enumerate(EXPRESSIONS.replace("\n    ", "; ").split("; ")):
        script.add(f"expression/{number}", [f"SELECT {expression}"])
    for name, text in STATEMENTS.items():
        script.add(name, text.split(" ; "), " ; " in text)
    for name, value in VALUES.items():
        script.add(f"parameter/{name}", [Step("SELECT ?1, typeof(?1), ?1 + 1, ?1 || ''", [value])])
    return script


def memory(kind: str, schema: str) -> Script:
    script = Script(f"memory/{kind}/{schema}")
    script.add("setup", [
        f"CREATE TABLE {schema}.big(id INTEGER, s TEXT) {OPTIONS[kind]}",
        "INSERT INTO big SELECT value, printf('%0110d', value * 7919 % 12007) "
        "FROM generate_series(1, 12000)", "PRAGMA soft_heap_limit = 1000000"])
    for name, query in MEMORY_QUERIES.items():
        script.add(name, [query])
    return script


def guards(kind: str) -> Script:
    script = Script(f"guard/{kind}")
    script.add("setup", [f"CREATE TABLE raw(kind TEXT, s TEXT) {OPTIONS[kind]}",
                         "INSERT INTO raw VALUES ('number', '5'), ('word', 'x'), ('number', '7')",
                         "VACUUM"])
    for name, query in GUARDS.items():
        script.add(name, [query])
    return script


def scripts() -> Iterator[Script]:
    yield from [syntax(), memory("plain", "main"), memory("column", "main"),
                memory("column", "temp"), *map(guards, ["plain", "column", "strict-column"])]
