#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# fts_queries.sh: shadow tables, MATCH under OR, and functions through views, beside SQLite.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! command -v sqlite3 >/dev/null; then
    skip "there is no sqlite3"
    done_testing
fi
rows="INSERT INTO f VALUES('x y', 'z'), ('q', 'z w'), ('x', 'r'), ('n', NULL), ('m', 'm'),
    ('k', replace(hex(zeroblob(200)), '00', 'k '));
CREATE VIEW v AS SELECT f, rowid AS id, * FROM f;
CREATE TABLE o(id, word); INSERT INTO o VALUES(1, 'x'), (2, 'w'), (9, 'm')"

# same QUERY [QUERY FOR SQLITE]
same()
{
    is "$("$sdb" :memory: "${own:-$schema}; $rows; $1" 2>&1)" \
        "$(sqlite3 :memory: "$schema; $rows; ${2:-$1}")" "$(echo "$1" | tr -s '\n ' ' ')"
}

refused()
{
    run "$sdb" :memory: "$schema; $rows; $1"
    like "$status:$err" "1:*$2*" "$2"
}

schema="CREATE VIRTUAL TABLE f USING fts5(a, b)"
marked="highlight(f, 0, '[', ']'), snippet(f, 1, '[', ']', '', 3)"
either="(a MATCH 'x' OR b MATCH 'z')"
same "SELECT rowid, *, c1 FROM main.F_Content; SELECT rowid, id, hex(sz) FROM f_docsize"
same "SELECT hex(sz) FROM o JOIN f_docsize USING (id); SELECT hex(block) FROM f_data WHERE id = 1"
same "INSERT INTO f(f, rank) VALUES('rank', 'bm25(2)'); SELECT * FROM f_config"
same "DROP VIEW v; ALTER TABLE f RENAME TO g; SELECT count(*) FROM g_docsize"
refused "DELETE FROM f_docsize" "no such table: f_docsize"
same "SELECT rowid, round(rank, 9), round(bm25(f, 2), 9), $marked FROM f WHERE $either ORDER BY 1"
same "SELECT rowid FROM f WHERE $either ORDER BY rank, rowid LIMIT 2"
same "SELECT round(min(rank), 9), count(rank) FROM f WHERE a MATCH (SELECT 'x') OR rowid = 4" \
    "SELECT round(min(rank), 9), count(rank) FROM f WHERE a MATCH 'x'"
same "SELECT $marked FROM f WHERE a MATCH 'x' AND b MATCH 'z' OR f MATCH 'm' ORDER BY rowid"
same "SELECT round(rank, 9), $marked FROM f WHERE a MATCH 'x' AND rowid = 3 OR b MATCH 'z'
    ORDER BY rowid"
same "SELECT round(rank, 9) FROM f WHERE $either AND rank MATCH 'bm25(3)' ORDER BY 1" \
    "SELECT round(bm25(f, 3), 9) FROM f WHERE $either ORDER BY 1"
same "SELECT word, round(rank, 9) FROM o JOIN f ON a MATCH word OR b MATCH word ORDER BY 1, 2" \
    "SELECT word, round(rank, 9) FROM o JOIN f ON a MATCH word
    UNION SELECT word, round(rank, 9) FROM o JOIN f ON b MATCH word"
for own in "" "CREATE TABLE f(a, b); CREATE INDEX i ON f USING fulltext(a, b)"; do
    same "SELECT $marked FROM v WHERE f MATCH 'x' ORDER BY bm25(f)"
    same "SELECT $marked FROM v WHERE $either ORDER BY id"
    same "SELECT rank < 0 FROM f WHERE $either"
    same "WITH c AS MATERIALIZED (SELECT f FROM f('z')) SELECT $marked FROM c" \
        "SELECT $marked FROM f('z')"
done
own=
refused "CREATE VIRTUAL TABLE g USING fts5(a);
    SELECT $marked FROM (SELECT f FROM f('x') UNION ALL SELECT g FROM g)" "not a full-text query"

schema="CREATE VIRTUAL TABLE f USING fts4(a, b, languageid=lid)"
same "SELECT docid, snippet(f), offsets(f) FROM f WHERE $either ORDER BY 1"
same "SELECT snippet(f) FROM v WHERE f MATCH 'x'; SELECT c0a, langid FROM f_content"
same "SELECT id, a FROM o LEFT JOIN f ON docid = id; SELECT a FROM f WHERE docid IN (1, 3, 99)"
same "SELECT docid FROM f WHERE $either AND lid = 1;
    SELECT docid FROM f WHERE $either AND lid = 0" \
    "SELECT docid FROM f WHERE $either ORDER BY 1"
refused "SELECT * FROM f WHERE $either AND lid > 0" "the language column lid"
refused "SELECT * FROM f WHERE f MATCH printf('%.101c', '(')" "maximum depth 100"
refused "CREATE VIRTUAL TABLE g USING fts4(a, compress=hex, uncompress=hex)" "not supported"
same "CREATE VIRTUAL TABLE g USING fts3(rowid); INSERT INTO g VALUES('a');
    SELECT rowid, * FROM g_content"
done_testing
