#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# match_scores.sh: wherever MATCH stands, rank and highlights are those of the plain search.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

rows="INSERT INTO n(rowid, owner, title, body) VALUES
    (1, 1, 'pot', 'tea is named only once among these words'), (2, 2, 'cup', 'tea tea'),
    (3, 2, 'jug', 'milk'), (4, 9, 'pot', 'tea with milk'), (5, 2, 'x', 'x'), (6, 1, 'y', 'y'),
    (7, 1, 'z', 'z'), (8, 1, 'w', 'w');
CREATE TABLE a(id INTEGER PRIMARY KEY, word); INSERT INTO a VALUES (1, 'tea'), (2, 'tea'), (3, 'q');
CREATE TABLE c(id INT) ENGINE = column; INSERT INTO c SELECT id FROM a;
CREATE VIEW v AS SELECT n, rank, rowid AS id, * FROM n"
scores="round(rank, 9), round(bm25(n, 2, 3), 9), highlight(n, 0, '[', ']'),
    snippet(n, 1, '[', ']', '', 3)"
tea="n MATCH 'tea'"

answer()
{
    "$sdb" :memory: "$schema; $rows; $1" 2>&1
}

# same SQL PLAIN_SQL: the second must find a row, and have highlights.
same()
{
    expected=$(answer "$2")
    case $expected in *sdb:*) expected= ;; *\[*) ;; *) expected= ;; esac
    is "$(answer "$1")" "${expected:-a highlighted row}" "$kind: $(echo "$1" | tr -s '\n ' ' ')"
}

# found FROM_AND_WHERE [PLAIN_CONDITION]: compares the rows that have a rank.
found()
{
    same "WITH r(id, score, weighted, title, body) AS MATERIALIZED (SELECT n.rowid, $scores FROM $1)
        SELECT * FROM r WHERE score NOT NULL ORDER BY 2, 1" \
        "SELECT rowid, $scores FROM n WHERE ${2:-$tea} ORDER BY rank, rowid"
}

refused()
{
    like "$(answer "$1")" "*$2*" "$kind: $2"
}

check_joins()
{
    owned="$tea AND owner < 9"
    found "a LEFT JOIN n ON owner = a.id WHERE $tea" "$owned"
    found "a LEFT JOIN n ON owner = a.id AND $tea" "$owned"
    found "a LEFT JOIN n ON owner = a.id AND n MATCH word" "$owned"
    found "a LEFT JOIN n ON owner = a.id WHERE n MATCH word" "$owned"
    found "a LEFT JOIN n ON owner = a.id AND $tea WHERE title MATCH 'pot'" \
        "$owned AND title MATCH 'pot'"
    found "n LEFT JOIN a ON owner = a.id AND $tea"
    found "a RIGHT JOIN n ON owner = a.id WHERE $tea"
    found "a RIGHT JOIN n ON owner = a.id AND $tea"
    found "a RIGHT JOIN n ON owner = a.id AND n MATCH word" "$owned"
    found "n RIGHT JOIN a ON owner = a.id WHERE $tea" "$owned"
    found "a FULL JOIN n ON owner = a.id WHERE $tea"
    found "n FULL JOIN a ON owner = a.id AND $tea"
    found "a ASOF JOIN n ON a.id >= n.rowid WHERE $tea" "$owned"
    found "a ASOF JOIN n ON a.id >= n.rowid AND n MATCH word" "$owned"
    found "c LEFT JOIN n ON owner = c.id WHERE $tea" "$owned"
    found "c JOIN n ON owner = c.id WHERE $tea OR c.id = 7" "$owned"
    same "SELECT n.rowid, $scores FROM a RIGHT JOIN n('tea') ON owner = a.id ORDER BY 1" \
        "SELECT rowid, $scores FROM n WHERE $tea"
    same "SELECT v.id, $scores FROM a LEFT JOIN v ON owner = a.id WHERE $tea ORDER BY rank" \
        "SELECT rowid, $scores FROM n WHERE $owned ORDER BY rank"
    same "SELECT n.rowid, $scores FROM a LEFT JOIN n ON owner = a.id
        WHERE $tea AND rank MATCH 'tfidf(2)' AND rank < 0 ORDER BY rank LIMIT 1" \
        "SELECT rowid, $scores FROM n WHERE $owned AND rank MATCH 'tfidf(2)' ORDER BY rank LIMIT 1"
    same "SELECT a.id, round(min(rank), 9), highlight(n, 1, '[', ']') FROM a LEFT JOIN n
        ON owner = a.id WHERE $tea GROUP BY a.id" \
        "SELECT owner, round(rank, 9), highlight(n, 1, '[', ']') FROM n WHERE $owned"
    same "SELECT row_number() OVER (ORDER BY rank), $scores FROM a FULL JOIN n ON owner = a.id
        WHERE $tea ORDER BY 1" \
        "SELECT row_number() OVER (ORDER BY rank), $scores FROM n WHERE $tea ORDER BY 1"
}

check_conditions()
{
    found "n WHERE CASE WHEN owner = 0 THEN 1 ELSE $tea END"
    found "n WHERE CASE WHEN $tea THEN 1 ELSE 0 END"
    found "n WHERE CASE owner WHEN 9 THEN n MATCH 'milk' WHEN 0 THEN $tea END" \
        "n MATCH 'milk' AND owner = 9"
    found "n WHERE iif(owner < 9, $tea, n MATCH 'milk') AND owner = 9" \
        "n MATCH 'milk' AND owner = 9"
    found "n WHERE NOT NOT $tea"
    found "n WHERE NOT (NOT $tea OR n MATCH 'milk')" "$tea AND NOT n MATCH 'milk'"
    found "n WHERE ($tea) = 1"
    found "n WHERE coalesce($tea, 0) IS TRUE"
    found "n WHERE likely($tea)"
    found "n WHERE n = 'tea' OR rowid = 3"
    found "n WHERE n IN ('tea', 'coffee') OR rowid = 3"
    found "n WHERE n = 'tea' OR n = 'coffee'"
    same "SELECT round(rank, 9), count(*), '[' FROM n WHERE ($tea) = 1 GROUP BY ROLLUP(rank)" \
        "SELECT round(rank, 9), count(*), '[' FROM n WHERE $tea GROUP BY ROLLUP(rank)"
    refused "SELECT 1 FROM n WHERE n IN (SELECT word FROM a) OR rowid = 3" "join the subquery"
    found "n WHERE ('' = '' OR title MATCH '') AND (NULL NOT NULL OR $tea)"
    found "n WHERE (owner = 0 OR title MATCH 'pot') AND (owner = 0 OR $tea)" \
        "title MATCH 'pot' AND $tea"
    found "n WHERE n MATCH iif(owner > 0, 'tea', 'milk')"
    found "n WHERE EXISTS (SELECT 1 FROM a WHERE $tea)"
    found "n ORDER BY $tea"
    same "SELECT (SELECT highlight(n, 1, '[', ']') FROM n WHERE ($tea) = 1 AND owner = a.id) FROM a
        WHERE id < 3" "SELECT highlight(n, 1, '[', ']') FROM n WHERE $tea AND owner < 9"
    same "WITH m AS MATERIALIZED (SELECT n, rank FROM n WHERE ($tea) = 1) SELECT $scores FROM m" \
        "SELECT $scores FROM n WHERE $tea"
    refused "SELECT rank FROM n WHERE EXISTS (SELECT 1 FROM a WHERE n MATCH word)" \
        "join that table instead"
}

check_writes()
{
    plain="SELECT rowid, $scores FROM n WHERE $tea"
    same "DELETE FROM n WHERE $tea RETURNING rowid, $scores" "$plain"
    same "DELETE FROM n WHERE ($tea) = 1 RETURNING rowid, $scores, n MATCH 'milk'" \
        "SELECT rowid, $scores, n MATCH 'milk' FROM n WHERE $tea"
    same "DELETE FROM n WHERE $tea RETURNING highlight(n, 1, (SELECT '['),
        (SELECT max(word) FROM a WHERE id IN (SELECT id FROM c)))" \
        "SELECT highlight(n, 1, '[', 'tea') FROM n WHERE $tea"
    refused "DELETE FROM n WHERE $tea RETURNING highlight(n, 1, (SELECT title), ']')" \
        "highlight() cannot have a correlated subquery"
    refused "DELETE FROM n WHERE $tea RETURNING (SELECT highlight(n, 1, word, ']') FROM a)" \
        "or a column of another table"
    same "UPDATE n SET owner = 0 WHERE $tea RETURNING rowid, $scores" "$plain"
    same "UPDATE n AS m SET owner = 0 FROM a WHERE a.id = 1 AND (body MATCH word OR owner = 0)
        RETURNING rowid, $scores" "$plain"
    same "UPDATE n SET owner = highlight(n, 1, '[', ']') WHERE ($tea) = 1 RETURNING owner" \
        "SELECT highlight(n, 1, '[', ']') FROM n WHERE $tea"
    same "UPDATE n SET body = 'hot ' || body, rowid = rowid + 20 WHERE $tea
        RETURNING round(rank, 9), highlight(n, 1, '[', ']'), n MATCH 'hot'" \
        "SELECT round(rank, 9), 'hot ' || highlight(n, 1, '[', ']'), 1 FROM n WHERE $tea"
}

kind=fts5
schema="CREATE VIRTUAL TABLE n USING fts5(title, body, owner UNINDEXED)"
check_joins
check_conditions
check_writes

kind=fulltext
table="CREATE TABLE n(title, body, owner, e VECTOR(2) DEFAULT '[1, 2]');
    CREATE INDEX by_owner ON n(owner); CREATE INDEX near ON n USING vector(e)"
schema="$table; CREATE INDEX words ON n USING fulltext(title, body)"
check_joins
check_conditions
check_writes
found "n NOT INDEXED WHERE $tea"
found "n NOT INDEXED WHERE n = 'tea'"
found "n INDEXED BY by_owner WHERE owner > 0 AND $tea"
found "n CROSS JOIN a WHERE n MATCH word AND a.id = 1"
for hint in "" "NOT INDEXED" "INDEXED BY near"; do
    found "n $hint WHERE $tea ORDER BY l2_distance(e, '[1, 1]') LIMIT 5"
done
like "$(answer "EXPLAIN QUERY PLAN SELECT * FROM n WHERE $tea ORDER BY rank LIMIT 1")" "*ranked*" \
    "the scan of a plain search still ranks"

kind="partial index"
schema="$table; CREATE INDEX words ON n USING fulltext(title, body) WHERE owner < 9"
found "n WHERE $tea" "$tea AND owner < 9"

kind="two indexes"
rows=${rows%;*}
schema="$table; CREATE INDEX titles ON n USING fulltext(title);
    CREATE INDEX bodies ON n USING fulltext(body)"
same "SELECT highlight(titles, 0, '[', ']'), highlight(bodies, 0, '[', ']'), bm25(bodies) < 0
    FROM n WHERE title MATCH 'cup' AND body MATCH 'tea'" "SELECT '[cup]', '[tea] [tea]', 1"

kind=fts4
schema="CREATE VIRTUAL TABLE n USING fts4(title, body, owner, languageid=lid)"
marks="docid, snippet(n, '[', ']'), offsets(n), hex(matchinfo(n))"
same "SELECT $marks FROM a RIGHT JOIN n ON owner = a.id WHERE $tea ORDER BY 1" \
    "SELECT $marks FROM n WHERE $tea"
same "UPDATE n SET lid = 1 WHERE docid = 2; SELECT $marks FROM n WHERE ($tea) = 1 AND lid = 1" \
    "UPDATE n SET lid = 1 WHERE docid = 2; SELECT $marks FROM n WHERE $tea AND lid = 1"
same "DELETE FROM n WHERE $tea RETURNING $marks" "SELECT $marks FROM n WHERE $tea"
done_testing
