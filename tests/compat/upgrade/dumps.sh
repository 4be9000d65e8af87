#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# dumps.sh: this build loads the binary and text dumps of the release $SDB_PREVIOUS, with the rows
# that it would now refuse.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
version=${SDB_PREVIOUS_VERSION:?its version}
ten="'2024-01-31 10:00:00"

# An earlier release accepts some of the later rows, and a later one refuses them.
"$old" own.sdb >/dev/null 2>&1 <<END
.bail off
CREATE TABLE t(at TIMESTAMP PRIMARY KEY, n INT) STRICT;
CREATE TABLE w(at TIMESTAMP PRIMARY KEY, n INT) STRICT, WITHOUT ROWID;
CREATE TABLE c(x CHECK (round(x, 1) < 1.3));
CREATE TABLE u(x);
CREATE UNIQUE INDEX rounded ON u(round(x, 1));
INSERT INTO t VALUES ($ten.500', 7);
INSERT INTO w VALUES ($ten.500', 7);
INSERT INTO c VALUES (1);
INSERT INTO u VALUES (1.3);
INSERT INTO t VALUES ($ten.5', 8);
INSERT INTO w VALUES ($ten.5', 8);
INSERT INTO c VALUES (1.25);
INSERT INTO u VALUES (1.25);
END
rows="SELECT n FROM t UNION ALL SELECT n FROM w UNION ALL SELECT x FROM c UNION ALL SELECT x FROM u
    ORDER BY 1"
expected=$("$old" own.sdb "$rows" | xargs)
like "$expected" "1 *7*" "$version has written its rows"

"$old" export own.sdb own.dump >/dev/null && "$sdb" import binary.sdb own.dump >/dev/null
"$old" own.sdb .dump >own.sql
run "$sdb" plain.sdb ".read own.sql"
if [ "$status" = 0 ]; then
    is "$("$sdb" plain.sdb "$rows" | xargs)" "$expected" "the text dump loads whole"
else
    like "$err" "*PRAGMA loading_dump = ON*" "the text dump names the pragma that it needs"
fi
"$sdb" text.sdb "PRAGMA loading_dump = ON" ".read own.sql" 2>/dev/null
"$sdb" --readonly own.sdb .dump | "$sdb" unmigrated.sdb 2>/dev/null
"$sdb" own.sdb .dump | "$sdb" migrated.sdb 2>/dev/null
for name in own binary text unmigrated migrated; do
    is "$("$sdb" $name.sdb "$rows" 2>&1 | xargs)" "$expected" "$name.sdb has all rows of $version"
    run "$sdb" $name.sdb "DELETE FROM t WHERE at = $ten.50'; DELETE FROM w WHERE at = $ten.50';
        DELETE FROM c; DELETE FROM u WHERE x < 2; REINDEX; $rows; PRAGMA integrity_check"
    is "$status:$out$err" 0:ok "and they can be deleted"
done
done_testing
