#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# fts3_copies.sh: FTS3 and FTS4 tables survive conversion, import, export, dumps and backup.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! command -v sqlite3 >/dev/null; then
    skip "there is no sqlite3"
    done_testing
fi
sqlite3 text.db <<'SQL'
PRAGMA synchronous = OFF; PRAGMA page_size = 512;
CREATE TABLE docs(id INTEGER PRIMARY KEY, body, lid);
INSERT INTO docs SELECT value * 7 - 90, 'brewing w' || value || ' tea m' || (value % 5), value % 2
    FROM generate_series(1, 150);
CREATE VIRTUAL TABLE plain USING fts3;
INSERT INTO plain(docid, content) VALUES(4, 'green tea');
CREATE VIRTUAL TABLE "it's" USING FTS4("a""b" TEXT, [c d], tokenize porter, languageid="lid");
INSERT INTO "it's"(docid, "a""b", [c d], lid) SELECT id, body, x'6162', lid FROM docs;
CREATE VIRTUAL TABLE whole USING fts4(content="docs", notindexed=id);
INSERT INTO whole(whole) VALUES('rebuild');
CREATE VIRTUAL TABLE terms USING fts4aux(whole);
CREATE VIRTUAL TABLE tokens USING fts3tokenize(porter);
SQL
queries="SELECT docid, snippet(plain) FROM plain WHERE content MATCH 'tea';
SELECT docid, *, offsets([it's]) FROM [it's] WHERE [it's] MATCH 'brew m3' AND lid = 1;
SELECT docid, hex(matchinfo(whole, 'nalx')) FROM whole WHERE body MATCH '\"tea m2\"';
SELECT * FROM terms; SELECT token FROM tokens WHERE input = 'brewed'; PRAGMA integrity_check"
wanted=$(sqlite3 text.db "$queries")

answers()
{
    is "$("$1" "$2" "$queries" 2>&1)" "$wanted" "$3"
}

"$sdb" import imported.sdb text.db >/dev/null
answers "$sdb" imported.sdb "import"
sqlite3 text.db .dump | "$sdb" loaded.sdb
answers "$sdb" loaded.sdb "a dump by sqlite3"
is "$("$sdb" loaded.sdb "SELECT count(*) FROM sqlite_schema")" 6 "which leaves no shadow tables"
"$sdb" export imported.sdb exported.db >/dev/null
answers sqlite3 exported.db "export"
"$sdb" imported.sdb ".dump --sqlite" | sqlite3 dumped.db
answers sqlite3 dumped.db "a dump for sqlite3"

sqlite3 text.db <<'SQL'
PRAGMA synchronous = OFF;
CREATE VIRTUAL TABLE bare USING fts4(a, b, content="", order=desc, prefix="1,0,3", languageid=l);
INSERT INTO bare(docid, a, b, l) SELECT id, body, 'tea', lid FROM docs ORDER BY lid, id;
INSERT INTO bare(docid) VALUES(5000);
DELETE FROM whole WHERE docid % 3 = 0;
INSERT INTO whole(docid, body) SELECT id, body FROM docs WHERE id % 9 = 0;
INSERT INTO whole(whole) VALUES('merge=2,2');
SQL
queries="$queries; SELECT docid, hex(matchinfo(bare, 'nlx')) FROM bare
    WHERE bare MATCH 'w1* NEAR/0 tea' AND l = 1"
wanted=$(sqlite3 text.db "$queries")
run "$sdb" import partial.sdb text.db
like "$status:$err" "1:*cannot import virtual table whole*sdb convert*" "import needs the text"
run "$sdb" import partial.sdb text.db --keep-going
like "$status:$err" "0:*skipped virtual table whole*bare*sdb convert*" "or leaves the tables out"
ok "conversion does not" "$sdb" convert text.db
answers "$sdb" text.db "it decodes the index"
is "$("$sdb" text.db "SELECT count(*) FROM sqlite_schema")" 7 "and leaves no shadow tables"
ok "sdb check accepts it" "$sdb" check text.db
"$sdb" text.db .dump | "$sdb" tokens.sdb
answers "$sdb" tokens.sdb "a dump has the tokens"
"$sdb" backup text.db backup.sdb >/dev/null
answers "$sdb" backup.sdb "backup"
run "$sdb" export text.db refused.db
like "$status:$err" "1:*cannot be rebuilt from text*" "export refuses to lose an index"

"$sdb" altered.sdb "CREATE TABLE c(a); INSERT INTO c VALUES('tea'), ('more tea');
    CREATE VIRTUAL TABLE f USING fts4(content=c); INSERT INTO f(f) VALUES('rebuild');
    ALTER TABLE c ADD b DEFAULT 'new'"
run "$sdb" altered.sdb "INSERT INTO c(a) VALUES('tea'); INSERT INTO f(docid, a) VALUES(3, 'tea');
    DELETE FROM f WHERE docid = 1; INSERT INTO f(f) VALUES('optimize');
    SELECT group_concat(docid || b) FROM f WHERE f MATCH 'tea NOT b:tea'"
is "$out$err" 2new,3new "a column that is added to the content leaves the index usable"
run "$sdb" altered.sdb "SELECT replace(hex(matchinfo(f, 'al')), 0, '') FROM f WHERE f MATCH 'more'"
is "$out$err" 22 "it has no tokens"
ok "and is no damage" "$sdb" check altered.sdb
run "$sdb" altered.sdb "INSERT INTO f(docid, b) VALUES(4, 'new')"
like "$err" "*column b was added*rebuild*" "it cannot be indexed"
rebuilt="INSERT INTO f(f) VALUES('rebuild'); SELECT count(*) FROM f WHERE b MATCH 'new'"
run "$sdb" altered.sdb "BEGIN; DELETE FROM f WHERE docid = 2; $rebuilt"
like "$err" "*first change in the transaction*" "not after another change"
is "$("$sdb" altered.sdb "DELETE FROM f WHERE docid = 2; $rebuilt" 2>&1)" 3 "but by a rebuild"
run "$sdb" altered.sdb "ALTER TABLE c DROP a; SELECT docid FROM f WHERE f MATCH 'new'"
like "$err" "*no longer has*rebuild*" "a dropped column is reported"
is "$("$sdb" altered.sdb "$rebuilt" 2>&1)" 3 "until a rebuild"
done_testing
