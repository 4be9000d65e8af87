/* SPDX-License-Identifier: Apache-2.0 */
/* deep_statements.h: each way in which a statement or a value can nest. */
#ifndef SDB_TESTS_SAFETY_DEEP_STATEMENTS_H
#define SDB_TESTS_SAFETY_DEEP_STATEMENTS_H

/*
 * The text is before, `open` n times, core, `close` n times, after. A # stands for the level, a @
 * for the next level, and a ^ for n + 1.
 */
struct shape {
    const char *name;
    int deepest;
    const char *before, *open, *core, *close, *after;
};

static const char deep_schema[] =
    "CREATE TABLE t(a INTEGER PRIMARY KEY, b, c TEXT); CREATE INDEX by_b ON t(b);"
    "INSERT INTO t VALUES (1, 1, 'x');"
    "CREATE TABLE s(a INT, b DECIMAL(9, 2), d DATE) STRICT;"
    "INSERT INTO s VALUES (1, 1, '2020-01-01');"
    "CREATE TABLE k(a INT, b INT) ENGINE = COLUMN; INSERT INTO k VALUES (1, 1);"
    "CREATE VIRTUAL TABLE words USING fts5(body); INSERT INTO words VALUES ('x');"
    "CREATE VIRTUAL TABLE docs USING collection; INSERT INTO docs(doc) VALUES ('{\"a\":1}');"
    "CREATE VIRTUAL TABLE graph USING graph;"
    "CREATE TABLE countdown(n); PRAGMA recursive_triggers = ON; PRAGMA foreign_keys = ON;"
    "CREATE TRIGGER again AFTER INSERT ON countdown WHEN new.n > 0"
    "  BEGIN INSERT INTO countdown VALUES (new.n - 1); END;"
    "CREATE TABLE chain(id INTEGER PRIMARY KEY, up REFERENCES chain ON DELETE CASCADE);"
    "CREATE INDEX by_up ON chain(up);";

#define STANDARD "PRAGMA dialect = standard;"

static const struct shape shapes[] = {
    {"sum", 990, "SELECT ", "", "b", " + b", " FROM t"},
    {"typed sum", 990, STANDARD "SELECT ", "", "b", " + b", " FROM s"},
    {"vector sum", 990, "SELECT sum(", "", "b", " + b", ") FROM k"},
    {"concatenation", 990, "SELECT ", "", "c", " || c", " FROM t"},
    {"constant", 990, "SELECT ", "", "1", " + #", ""},
    {"or", 990, "SELECT a FROM t WHERE ", "", "b = 0", " OR b = #", ""},
    {"or of ranges", 490, "SELECT a FROM t WHERE ", "", "b = 0", " OR (b > # AND a < #)", ""},
    {"and", 990, "SELECT a FROM t WHERE ", "", "b > 0", " AND b <> -#", ""},
    {"vector or", 990, "SELECT count(*) FROM k WHERE ", "", "b < 0", " OR a > b - #", ""},
    {"and in or", 45, "SELECT a FROM t WHERE ", "(b = # OR (a = # AND ", "b = 1", "))", ""},
    {"not", 280, "SELECT a FROM t WHERE ", "NOT ", "b", "", ""},
    {"comparison", 990, STANDARD "SELECT ", "", "a", " = true", " FROM s"},
    {"between", 490, "SELECT ", "", "b", " BETWEEN 0 AND 2", " FROM t"},
    {"in list", 990, "SELECT ", "", "b", " IN (1, a)", " FROM t"},
    {"cast", 490, STANDARD "SELECT ", "", "a", "::TEXT::INT", " FROM s"},
    {"collate", 990, "SELECT ", "", "c", " COLLATE nocase", " FROM t"},
    {"json operator", 990, "SELECT ", "", "b", " -> '$'", " FROM t"},
    {"call", 90, "SELECT ", "abs(", "b", ")", " FROM t"},
    {"coalesce", 55, STANDARD "SELECT ", "coalesce(NULL, ", "b", ")", " FROM s"},
    {"case", 55, "SELECT ", "CASE WHEN b THEN ", "b", " END", " FROM t"},
    {"lambda", 30, STANDARD "SELECT ", "list_transform([1], x# -> ", "a", ")[1]", " FROM s"},
    {"scalar subquery", 45, "SELECT ", "(SELECT ", "b", " FROM t)", ""},
    {"exists", 25, "SELECT 1 FROM t o WHERE ", "EXISTS (SELECT 1 FROM t WHERE b = o.b AND ", "1",
     ")", ""},
    {"in subquery", 30, "SELECT a FROM t WHERE ", "b IN (SELECT b FROM t WHERE ", "1", ")", ""},
    {"from subquery", 45, "SELECT * FROM ", "(SELECT * FROM ", "t", " LIMIT 1)", ""},
    {"grouping", 45, "SELECT * FROM ", "(SELECT a, sum(b) b FROM ", "t", " GROUP BY a ORDER BY 2)",
     ""},
    {"vector grouping", 45, "SELECT * FROM ", "(SELECT a, sum(b) b FROM ", "k", " GROUP BY a)", ""},
    {"window", 45, "SELECT * FROM ", "(SELECT a, sum(b) OVER (ORDER BY a) b FROM ", "k", ")", ""},
    {"qualify", 25, STANDARD "SELECT * FROM ", "(SELECT * FROM ", "t",
     " QUALIFY row_number() OVER () = 1)", ""},
    {"joined subquery", 30, "SELECT * FROM ", "(SELECT DISTINCT x.a, x.b FROM t y LEFT JOIN ", "t",
     " x ON x.b = y.b OR x.a = y.a)", ""},
    {"cte", 95, "WITH ", "c# AS (SELECT * FROM c@ LIMIT 1), ", "c^ AS (SELECT 1)", "",
     " SELECT * FROM c1"},
    {"compound", 490, "SELECT b FROM t", "", "", " UNION SELECT b + # FROM t", ""},
    {"mixed compound", 240, "SELECT b FROM t", "", "",
     " UNION ALL SELECT b FROM t EXCEPT SELECT # + 1", ""},
    {"sorted compound", 490, "SELECT b FROM t", "", "", " UNION ALL SELECT b FROM t",
     " ORDER BY 1"},
    {"join", 60, "SELECT count(*) FROM t", "", "", " JOIN t t# ON t#.b = t.b", ""},
    {"hash join", 60, "SELECT count(*) FROM s", "", "", " JOIN s s# ON s#.a = s.a", ""},
    {"outer join", 60, "SELECT count(*) FROM t", "", "", " FULL JOIN t t# ON t#.c = t.c", ""},
    {"vector join", 60, "SELECT count(*) FROM k", "", "", " JOIN k k# ON k#.b = k.b", ""},
    {"windows", 400, "SELECT 1", "", "", ", sum(b) OVER (ORDER BY a + #)", " FROM t"},
    {"update", 990, "UPDATE t SET b = b", "", "", " + 0", " RETURNING b"},
    {"check", 990, "CREATE TABLE u(a CHECK (a", "", "", " + a",
     ")); INSERT INTO u VALUES (1); SELECT * FROM u"},
    {"view", 990, "CREATE VIEW v AS SELECT b", "", "", " + b", " FROM t; SELECT * FROM v"},
    {"generated column", 990, "CREATE TABLE u(a, g AS (a", "", "", " + a",
     ")); CREATE INDEX by_g ON u(g); INSERT INTO u VALUES (1); SELECT g FROM u WHERE g > 0"},
    {"index", 990, "CREATE INDEX deep ON t((b", "", "", " + b",
     ")); INSERT INTO t VALUES (2, 2, 'y'); SELECT a FROM t WHERE b = 2; PRAGMA integrity_check"},
    {"partial index", 990, "CREATE INDEX deep ON t(c) WHERE b = 0", "", "", " OR b = #",
     "; UPDATE t SET b = 2; SELECT a FROM t WHERE c = 'x'; PRAGMA integrity_check"},
    {"maintained view", 990, "CREATE MATERIALIZED VIEW m AS SELECT sum(b", "", "", " + b",
     ") FROM t; INSERT INTO t VALUES (2, 2, 'y'); SELECT * FROM m; PRAGMA integrity_check"},
    {"trigger body", 990, "CREATE TRIGGER w AFTER DELETE ON t BEGIN INSERT INTO k VALUES (2, 1", "",
     "", " + old.b", "); END; DELETE FROM t; SELECT sum(b) FROM k"},
    {"views", 95, "CREATE VIEW v1 AS SELECT b FROM t;",
     "CREATE VIEW v@ AS SELECT b + 1 AS b FROM v#;", "SELECT * FROM v^", "", ""},
    {"triggers", 60, "CREATE TABLE u1(a);", "CREATE TABLE u@(a); CREATE TRIGGER w# AFTER INSERT "
     "ON u# BEGIN INSERT INTO u@ VALUES (new.a); END;", "INSERT INTO u1 VALUES (1)", "",
     "; SELECT * FROM u^"},
    {"trigger", 900, "INSERT INTO countdown VALUES (^); SELECT count(*) FROM countdown", "", "", "",
     ""},
    {"cascade", 900, "INSERT INTO chain SELECT value, nullif(value - 1, 0) FROM "
     "generate_series(1, ^); DELETE FROM chain WHERE id = 1; SELECT count(*) FROM chain", "", "",
     "", ""},
    {"json", 990, "SELECT json('", "[", "1", "]", "')"},
    {"json5", 990, "SELECT json(jsonb('", "{a:", "1", "}", "'))"},
    {"json path", 990, "SELECT json_set('{}', '$", "", "", ".a", "', 1)"},
    {"json patch", 990, "SELECT json_patch('{}', '", "{\"a\":", "1", "}", "')"},
    {"json tree", 990, "SELECT count(*) FROM json_tree('", "[", "1", "]", "')"},
    {"json pretty", 990, "SELECT length(json_pretty('", "[", "1", "]", "'))"},
    {"list", 30, STANDARD "SELECT ", "[", "a", "]", "::TEXT FROM s"},
    {"regexp", 95, "SELECT regexp_replace('x', '", "(", "x", ")+", "', 'y')"},
    {"glob", 990, "SELECT printf('%.*c', ^, 'x') GLOB '", "*x", "", "", "'"},
    {"full text", 48, "SELECT count(*) FROM words WHERE words MATCH '", "(x OR (x AND ", "x", "))",
     "'"},
    {"full text chain", 250, "SELECT count(*) FROM words WHERE words MATCH 'x", "", "", " NOT y#",
     "'"},
    {"geometry", 30, "SELECT ST_AsText(ST_GeomFromText('", "GEOMETRYCOLLECTION(", "POINT(1 1)", ")",
     "'))"},
    {"document", 95, "INSERT INTO docs(doc) VALUES ('", "{\"a\":", "1", "}",
     "'); SELECT count(doc ->> 'a') FROM docs"},
    {"document filter", 60, "SELECT count(*) FROM doc_find('docs', '", "{\"$or\":[{\"b\":#},",
     "{\"a\":1}", "]}", "')"},
    {"document expression", 60,
     "SELECT doc ->> 'x' FROM doc_aggregate('docs', '[{\"$set\":{\"x\":",
     "{\"$add\":[1,", "\"$a\"", "]}", "}}]')"},
    {"document pipeline", 45, "SELECT count(*) FROM doc_aggregate('docs', '[",
     "{\"$unwind\":\"$a\"},", "{\"$limit\":1}", "", "]')"},
    {"cypher expression", 190, "SELECT cypher('UNWIND [1] AS x RETURN x", "", "", " + x",
     " AS y')"},
    {"cypher list", 190, "SELECT cypher('RETURN ", "[", "1", "]", " AS y')"},
    {"cypher subquery", 60, "SELECT cypher('", "CALL { ", "RETURN 1 AS y", " } RETURN y", "')"},
    {"cypher clauses", 990, "SELECT cypher('", "UNWIND [1] AS x# ", "RETURN 1 AS y", "", "')"},
    {"cypher groups", 400, "SELECT cypher('UNWIND [1] AS x ", "WITH count(x) AS x ", "RETURN x", "",
     "')"},
    {"aliases", 240, STANDARD "SELECT b AS x1", ", x# + 1 AS x@", " FROM t", "", ""},
};

#endif
