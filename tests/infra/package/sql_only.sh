#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sql_only.sh: builds with --with-features=sql, measures static programs, and uses that build on a
# file with the data of other features.
. "${srcdir:-.}/tests/infra/package/common.sh"
: "${top:?}" "${build:?}" "${work:?}" "${sdb:?}"

run "$top/configure" --with-features=sql,teleport
like "${status:?}:${err?}" '1:*unknown feature "teleport"*' "configure refuses an unknown feature"
must "configure succeeds" "$top/configure" --with-features=sql --prefix="$work/prefix" \
    --disable-tests --enable-werror --disable-dependency-tracking
must "it builds without warnings" make -j"$(nproc)"
must "it installs" make install
small=$work/prefix/bin/sdb

check_examples static "-static -s $(PKG_CONFIG_PATH=$work/prefix/lib/pkgconfig \
    pkg-config --static --cflags --libs sdb)"
# Here only sdb is static, so the sizes do not depend on how the system's libraries were built.
system_libs=$(PKG_CONFIG_PATH=$work/prefix/lib/pkgconfig pkg-config --static --cflags --libs sdb)
check_examples sized "-s $work/prefix/lib/libsdb.a -Wl,--as-needed $system_libs"
for limit in 01-hello:700000 15-sql:2400000; do
    size=$(wc -c <"sized-${limit%:*}/program")
    echo "# ${limit%:*}: $size bytes; $(wc -c <"static-${limit%:*}/program") with -static"
    ok "${limit%:*} has at most ${limit#*:} bytes" test "$size" -le "${limit#*:}"
done

must "the full build writes a file" "$sdb" all.sdb "CREATE TABLE t(a); INSERT INTO t VALUES (1);
    CREATE TABLE c(a INT) ENGINE = COLUMN; INSERT INTO c VALUES (2);
    CREATE TABLE s(time TIMESTAMP, a INT) ENGINE = SERIES; INSERT INTO s VALUES ('2024-01-01', 3);
    CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('tea');
    CREATE TABLE p(a); CREATE INDEX p_at ON p USING spatial(ST_Point(a, a));
    SELECT queue_create('q'), queue_send('q', 'work')"
is "$("$small" all.sdb "CREATE INDEX i ON t(a); INSERT INTO t VALUES (4); VACUUM;
    SELECT sum(a) FROM t")" 5 "its ordinary tables are usable"
while IFS='|' read -r feature statement; do
    run "$small" all.sdb "$statement"
    like "$status:$err" "1:*lacks the feature \"$feature\"*" "$statement is refused by name"
done <<'END'
column|SELECT * FROM c
column|CREATE TABLE d(a) ENGINE = COLUMN
series|DELETE FROM s
text|SELECT * FROM f
geo|INSERT INTO p VALUES (1)
queues|SELECT queue_send('q', 'more')
queues|SELECT * FROM queue_list()
column|.dump
END
must "it checks the file" "$small" check all.sdb
must "it backs the file up" "$small" backup all.sdb copy.sdb
is "$("$sdb" copy.sdb "SELECT c.a, s.a, f.a, body FROM c, s, f('tea'), queue_messages('q')")" \
    "2|3|tea|work" "the backup is whole"
done_testing
