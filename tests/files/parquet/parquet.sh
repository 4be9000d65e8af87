#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# parquet.sh: sdb export and sdb import with Parquet files.
. "${srcdir:-.}/tests/lib/tap.sh"

rows='1|2.50|2024-02-29|é
2|||'
"$sdb" a.sdb "CREATE TABLE t(id INTEGER, price DECIMAL(6, 2), day DATE, name TEXT) STRICT;
    INSERT INTO t VALUES(1, 2.5, '2024-02-29', 'é'), (2, NULL, NULL, NULL)"

run "$sdb" export a.sdb t.parquet --table t
like "$status $out" "0 exported 2 rows to t.parquet*" "a table is exported"
run "$sdb" :memory: "SELECT * FROM 't.parquet'"
is "$out" "$rows" "the file can be queried"
for engine in "" --engine=column; do
    rm -f b.sdb
    "$sdb" import b.sdb t.parquet --table u $engine >/dev/null
    run "$sdb" b.sdb "SELECT * FROM u; SELECT group_concat(type, ';') FROM pragma_table_info('u')"
    like "$out" "$rows
INTEGER;DECIMAL(6,*2);DATE;TEXT" "import $engine keeps the values and the types"
done

run "$sdb" export a.sdb t.parquet --table t
like "$status $err" "1 *--force*" "an existing file is not replaced"
"$sdb" export a.sdb - --format parquet --query "SELECT id * 2 AS n FROM t" --compression zstd:9 \
    --row-group 1 --parquet-version 2 >q.parquet
run "$sdb" :memory: "SELECT sum(n) FROM 'q.parquet'"
is "$out" 6 "a query is exported to standard output, with options"
run "$sdb" export a.sdb x.parquet --table t --compression lzma
like "$status $err" "2 *none, snappy*" "an unknown codec is refused"
run "$sdb" export a.sdb x.parquet --row-group 1 --query "SELECT iif(id = 1, 1, 'x') AS v FROM t"
like "$status $err" '1 *column "v" has values of several types*' "a mixed column is named"
is "$(echo x.parquet*)" "x.parquet*" "a failed export leaves no file"

"$sdb" a.sdb "CREATE TABLE times(at TIMESTAMP) STRICT;
    INSERT INTO times VALUES('2024-01-01 00:00:00'), ('2024-01-01 00:00:00.000000001')"
run "$sdb" export a.sdb n.parquet --table times --row-group 1
like "$status $err" '1 *column "at"*--nanoseconds*' "a late nanosecond names the option for it"
"$sdb" export a.sdb n.parquet --table times --row-group 1 --nanoseconds >/dev/null
run "$sdb" a.sdb "SELECT count(*) FROM times JOIN 'n.parquet' USING (at)"
is "$out" 2 "--nanoseconds keeps a nanosecond in a later row group"

printf '\377' | dd of=t.parquet bs=1 seek=40 conv=notrunc 2>/dev/null
run "$sdb" import b.sdb t.parquet --table v
like "$status $err" '1 *column "id"*checksum*' "a damaged file's error names the column and cause"
run "$sdb" b.sdb "SELECT name FROM sqlite_schema"
is "$out" u "a failed import leaves no table"

done_testing
