#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# fts5_api.sh: a program that extends FTS5 prints the same on SQLite and on the drop-in library.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! cc -o program "$top/tests/models/text/sql/fts5_api_program.c" -lsqlite3 2>/dev/null; then
    skip "there is no compiler or no libsqlite3"
    done_testing
fi
schema="BEGIN;
CREATE VIRTUAL TABLE t USING fts5(a, u UNINDEXED, b, tokenize = 'porter synonyms ascii');
INSERT INTO t VALUES('Green tea, black teas', 'tea', 'hot water for tea'), ('water', 7, NULL),
    ('', NULL, 'tea with hot water and more hot water'), ('tea', 1, 2), ('x', 'y', 'z');
CREATE VIRTUAL TABLE bare USING fts5(a, content = '', tokenize = synonyms);
INSERT INTO bare(rowid, a) SELECT rowid, b FROM t;
CREATE VIRTUAL TABLE old USING fts4(a, languageid=lid);
INSERT INTO old(docid, a, lid) VALUES(5, 'green tea', 2);
COMMIT"
queries="SELECT report(t, 'argument') FROM t('tea OR \"hot water\"');
SELECT report(t) FROM t('b: NEAR(tee h2o, 2)');
SELECT report(t), highlight(t, 0, '[', ']') FROM t('te*');
SELECT report(bare) FROM bare('tee');
SELECT rowid, rank FROM t('tea', 'weigh(-2)') ORDER BY rank;
SELECT weigh(t, 3) FROM t WHERE a MATCH 'green' OR b MATCH 'z' ORDER BY 1;
SELECT docid, snippet(old) FROM old WHERE a MATCH 'tea' AND lid = 2;
INSERT INTO t(t) VALUES('integrity-check')"
exercise()
{
    ./program "$1" "$schema" "$queries" "SELECT weigh(t) FROM t('tea')" \
        "INSERT INTO t(a) VALUES('a bad word')" \
        "CREATE VIRTUAL TABLE n USING fts5(a, tokenize = 'synonyms absent')" backup "$queries"
}
wanted=$(exercise lite.db)
answers=$(./program lite.db "$queries")
like "$wanted" "row 1 of 5*a weight is missing*backup: 101*destroyed" "the program runs on SQLite"
ok "a file converts without its tokenizer" "$sdb" convert lite.db
ok "and can be checked" "$sdb" check lite.db
run "$sdb" lite.db "SELECT a FROM t('tea')"
like "$status:$err" "1:*no such tokenizer: synonyms*" "but not searched"

# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
is "$(exercise own.db)" "$wanted" "functions, tokenizers, errors and backup agree"
is "$(./program lite.db "$queries")" "$answers" "the converted index has the program's tokens"
# The xRowid of SQLite 3.40 crashes here.
like "$(./program own.db "SELECT report(t) FROM t WHERE rowid = 2")" "row 2 of 5* water/0/0/5 *" \
    "a function also runs without MATCH"
done_testing
