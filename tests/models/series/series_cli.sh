#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# series_cli.sh: import, export, dump, backup and check of series tables.
. "${srcdir:-.}/tests/lib/tap.sh"

cat >in.lp <<'END'
cpu,host=a\ b\,c usage=0.1,n=3i,up=true 1704067200000000001
cpu,host=z usage=0.30000000000000004 1704067260000000000
END
run "$sdb" import t.sdb in.lp
like "$status:$out" "0:imported 2 rows into 1 table*" "imports line protocol"
run "$sdb" export t.sdb --table cpu --format influx -
is "$out" "$(cat in.lp)" "the export is the same text"
run "$sdb" export t.sdb --table cpu out.lp --precision s
like "$status:$err" "1:*finer than --precision*" "an export does not round times"
ok "and leaves no file" test ! -e out.lp
"$sdb" gaps.sdb "CREATE TABLE m(time TIMESTAMP, v REAL);
    INSERT INTO m VALUES ('2024-01-01 00:00:00', 1.5), ('2024-01-01 00:00:01', NULL)"
run "$sdb" export gaps.sdb --table m gaps.lp
like "$status:$(echo gaps.lp*):$err" "1:gaps.lp[*]:*row 2 of m*--keep-going*" \
    "nor does it drop a row without a metric"
run "$sdb" export gaps.sdb --table m gaps.lp --keep-going --precision s
is "$status:$(cat gaps.lp)" "0:m v=1.5 1704067200" "unless that is asked for"
run "$sdb" export gaps.sdb --table m gaps.csv --keep-going
like "$status:$err" "2:*applies only to*" "other formats do not take that option"

printf 'm v=1 1\nm v= 2\nm v=3,s="x" 3\n' >bad.lp
run "$sdb" import new.sdb bad.lp --precision s
like "$status:$err" "1:*bad.lp: line 2: a field has no value*" "a bad line is named"
ok "and no database is left" test ! -e new.sdb
run "$sdb" import new.sdb bad.lp --keep-going --skip-strings --json
like "$out" '{"rows":2,"values":2,"tables":1,"expired":0,"skipped":1,"skipped_strings":1,*' \
    "bad lines and strings can be skipped"
echo 'm v=1 1700000000' >early.lp
run "$sdb" import early.sdb early.lp
like "$status:$err" "1:*early 1970*precision*" "timestamps that look like seconds are refused"
"$sdb" import early.sdb early.lp --precision ns >/dev/null
is "$("$sdb" early.sdb "SELECT epoch_ns(time) FROM m")" 1700000000 "unless their unit is given"
run "$sdb" import new.sdb bad.lp --separator ';'
like "$status:$err" "2:*--separator does not apply*" "options of other formats are refused"
run "$sdb" import new.sdb in.lp --readonly
is "$status" 1 "options for opening the database apply"

# The rows of 2001 have expired, so the dump must carry their bucket.
"$sdb" t.sdb "CREATE TABLE old(time TIMESTAMP, host TEXT, v REAL) ENGINE = SERIES(retention = '7d');
    CREATE VIRTUAL TABLE days USING series_rollup(old, '1d');
    INSERT INTO old VALUES ('2001-01-01', 'a', 1), ('2001-01-01 01:00', 'a', 2),
        ('2150-01-01', 'a', 4)"
everything="SELECT * FROM cpu; SELECT * FROM old; SELECT time, v_sum, v_last FROM days"
run "$sdb" t.sdb "$everything"
expected=$out
like "$out" "*2001-01-01 00:00:00|3.0|2.0*2150-01-01 00:00:00|4.0|4.0" "a rollup keeps expired rows"
"$sdb" t.sdb .dump | "$sdb" dumped.sdb
like "$("$sdb" t.sdb .dump)" "*PRAGMA loading_dump=ON;*CREATE TABLE old*" \
    "a dump says that it may hold expired rows"
aged="BEGIN; CREATE TABLE old(time TIMESTAMP, v REAL) ENGINE = SERIES(retention = '7d');
    INSERT INTO old VALUES ('2150-01-01', 1)"
run "$sdb" :memory: "PRAGMA loading_dump = ON; $aged; COMMIT"
is "$status:$err" 0: "a dump without expired rows gets no warning"
run "$sdb" :memory: "PRAGMA loading_dump = ON; $aged; INSERT INTO old VALUES ('2001-01-01', 2);
    INSERT INTO old VALUES ('2001-01-02', 3); COMMIT; SELECT count(*) FROM old"
is "$status:$out:$(echo "$err" | grep -c '"old" is loaded.*have expired')" 0:1:1 \
    "one with them gets one warning that names the table"
"$sdb" backup t.sdb copied.sdb >/dev/null
for copy in dumped copied; do
    run "$sdb" $copy.sdb "$everything"
    is "$out$err" "$expected" "the $copy database has the same rows"
    run "$sdb" check $copy.sdb
    is "$status" 0 "and passes the check"
done
done_testing
