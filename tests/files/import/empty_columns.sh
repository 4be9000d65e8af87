#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# empty_columns.sh: later files choose the type of a column that was empty in the first one.
. "${srcdir:-.}/tests/lib/tap.sh"

cells() { # name, then the cells of the column v
    name=$1
    shift
    { echo id,v; printf '1,%s\n' "$@"; } >"$name.csv"
}

cells empty ''
cells mixed 10115 'SW1A 1AA'
cells digits 10115 20095
cells reals 9.5 10.5
cells computed 0.30000000000000004
cells prices 9.50 10.25
cells versions 1.10 1.1
cells zeros 007
cells exponent 1e5
cells long 123456789012345678901234
cells zoned 2024-01-31T10:00:00+02:00
cells dotted 1.2.10
cells unclear '"1,234"'
cells truth true
cells truths true false true
cells infinite 5.5 inf -inf
cells words n/a
cells days 31.01.2024
cells sixteen 48.85837009999999 0.00001
values="SELECT group_concat(v, ' ') FROM t"
type="SELECT type FROM pragma_table_info('t') WHERE name = 'v'"

load() { # a new table from these files
    rm -f t.sdb
    "$sdb" t.sdb "PRAGMA dialect = $dialect" "${declared:-import empty.csv --table t}" >.out 2>&1
    for name; do
        if [ "$way" = copy ]; then "$sdb" t.sdb "COPY t FROM '$name.csv' (HEADER)"
        else "$sdb" import t.sdb "$name.csv" --table t; fi >.out 2>&1 || cat .out
    done
}

gives() { # expected, what, SQL...
    expected=$1 what=$2
    shift 2
    run "$sdb" t.sdb "$@"
    is "$(echo "$out$err" | tr '\n' ';')" "$expected;" "$dialect, $way: $what"
}

for setting in sqlite:import standard:copy; do
    dialect=${setting%:*} way=${setting#*:} declared=
    load mixed digits versions
    gives 'TEXT;10115 SW1A 1AA 10115 20095 1.10 1.1' "text keeps later cells" "$type" "$values"
    load reals
    gives '10.5|20.0|1' "numbers stay numbers" \
        "SELECT max(v), sum(v), count(*) FILTER (WHERE v > 10) FROM t"
    load digits
    gives '1;2;1;1;1' "text finds them" "SELECT count(*) FROM t WHERE v = '10115'" \
        "SELECT count(*) FROM t WHERE v IN ('10115', '20095', '010115')" \
        "SELECT count(*) FROM t WHERE v <> '10115'" \
        "SELECT count(*) FROM t WHERE v BETWEEN '10000' AND '19999'" \
        "CREATE TABLE area(code TEXT); INSERT INTO area VALUES ('20095'), ('010115');
         SELECT count(*) FROM t JOIN area ON v = code"
    gives '1;20095' "also in CASE and in a subquery" \
        "SELECT sum(CASE v WHEN '10115' THEN 1 WHEN 'x' THEN 2 END) FROM t" \
        "SELECT code FROM area WHERE code IN (SELECT v FROM t)"
    gives '2' "also text that was inserted, and with an index" \
        "CREATE INDEX i ON t(v); INSERT INTO t VALUES (2, '10115'), (3, 'x')" \
        "SELECT count(*) FROM t INDEXED BY i WHERE v = '10115'"
    load digits mixed
    gives 'TEXT;2' "stored numbers become text" "$type" \
        "SELECT max(n) FROM (SELECT count(*) AS n FROM t GROUP BY v)"
    load reals prices long
    gives 'DECIMAL;9.5 10.5 9.50 10.25 123456789012345678901234;3' "a decimal keeps its digits" \
        "$type" "$values" "SELECT count(*) FROM t WHERE v > 10"
    load computed prices
    gives '0.30000000000000004 9.50 10.25' "and those of stored reals" "$values"
    load prices zeros
    gives 'TEXT;9.50 10.25 007' "and gives way to text" "$type" "$values"
    for name in versions zeros exponent zoned dotted unclear; do
        load $name
        gives "TEXT;$(sed '1d; s/^1,//' "$name.csv" | xargs)" "$name are text" "$type" "$values"
    done
    load truth
    gives '1' "true is found in both forms" "SELECT count(*) FROM t WHERE v = 'true' AND v = 1"
    load truths
    gives '1|2|2|21' "and in each test of equality" "PRAGMA dialect = $dialect" \
        "SELECT sum(v <> 'true'), sum('true' IS v), sum(v IS NOT 'true'),
                sum(CASE v WHEN 'true' THEN 10 WHEN 'false' THEN 1 END) FROM t"
    like "$(load infinite prices)" '*cannot become DECIMAL*' "$way: trailing zeros are not dropped"
    if [ "$dialect" = standard ]; then inf=inf; else inf=Inf; fi
    gives "ANY;5.5 $inf -$inf" "infinity does not become a decimal" "$type" "$values"
    load infinite mixed
    gives 'TEXT;5.5 Inf -Inf 10115 SW1A 1AA' "or a finite number in text" "$type" "$values"
    load truth words truth
    gives 'ANY;2' "a word decides nothing" "$type" "SELECT count(*) FROM t WHERE v = 'true'"
    load days words days
    gives '2024-01-31 n/a 2024-01-31' "also between dates" "$values"
    load reals words prices words
    gives 'DECIMAL;9.5 10.5 n/a 9.50 10.25 n/a;2|20.75;4;2' "or between decimals" \
        "$type" "$values" \
        "SELECT count(*), sum(v) FROM t WHERE v > 10 AND v <> 'n/a'" \
        "SELECT count(*) FROM t WHERE v IN ('n/a', 9.5)" \
        "SELECT sum(CASE v WHEN 'n/a' THEN 1 END) FROM t"
    gives '9.5 10.5 n/a 9.50 10.25 n/a' "Parquet returns it" "COPY t TO 'out.parquet'" \
        "SELECT group_concat(v, ' ') FROM 'out.parquet'"
    load prices
    gives '9.50 10.25 SW1A 007 8.5;4;ok' "a decimal takes any text" \
        "INSERT INTO t VALUES (2, 'SW1A'), (3, '007'), (4, 8.5); CREATE TABLE u AS FROM t" \
        "$values" "SELECT count(*) FROM u WHERE v <> 'SW1A'" "PRAGMA integrity_check"
    declared="CREATE TABLE t(id INTEGER, v /* sdb:undecided */ ANY) STRICT"
    declared="$declared; INSERT INTO t VALUES (1, 5), (2, '007')"
    load prices
    gives '5 007 9.50 10.25' "and keeps the text that was stored" "$values"
    declared="$declared, (3, x'ff')"
    load mixed
    gives 'ANY;1' "a blob does not become text" "$type" "SELECT count(*) FROM t WHERE v = x'ff'"
    declared=
    load sixteen prices
    gives '48.85837009999999 0.00001 9.50 10.25' "a stored real gains no digit" "$values"

    # Release 0.5.0 wrote no note.
    declared="CREATE TABLE t(id INTEGER, v ANY) STRICT; INSERT INTO t VALUES (1, NULL)"
    load versions
    gives 'TEXT;1.10 1.1' "an older column without values" "$type" "$values"
    declared="$declared, (2, 'SW1A'), (3, 5)"
    load versions
    gives 'ANY;SW1A 5 1.10 1.1' "one that began with text is not altered" "$type" "$values"
    declared="CREATE TABLE t(id INTEGER, v ANY) STRICT; INSERT INTO t VALUES (1, 'x')"
    load digits
    gives 'ANY;30210' "a column that was never empty takes numbers" "$type" \
        "SELECT sum(v) FROM t WHERE v < 99999"
done

dialect=sqlite way=import declared=
load
"$sdb" t.sdb "CREATE MATERIALIZED VIEW m AS SELECT v, count(*) AS n FROM t GROUP BY v" \
    "CREATE INDEX by_value ON m(v)"
for name in digits prices mixed; do "$sdb" import t.sdb $name.csv --table t >.out 2>&1; done
gives 'TEXT;10115 20095 9.50 10.25 10115 SW1A 1AA;2;ok' "a maintained view follows the type" \
    "$type" "$values" "SELECT n FROM m WHERE v = '10115'" "PRAGMA integrity_check"
load
"$sdb" t.sdb "CREATE MATERIALIZED VIEW m REFRESH ON DEMAND AS SELECT v FROM t"
for name in mixed versions; do "$sdb" import t.sdb $name.csv --table t >.out 2>&1; done
gives 'ANY;10115 SW1A 1AA 1.10 1.1' "another view keeps the type, but no digit is lost" "$type" \
    "$values"

load
{ echo id,v; awk 'BEGIN { while (++n < 10500) print n ",7" }'; echo 0,007; } >late.csv
"$sdb" import t.sdb late.csv --table t >.out 2>&1
gives 'TEXT;007|7' "a code after the sample" "$type" "SELECT min(v), max(v) FROM t"

echo '{"id":1,"v":1.10}' >padded.jsonl
"$sdb" :memory: "COPY (SELECT 1 AS id, 1.10::DECIMAL(3, 2) AS v) TO 'padded.parquet'" \
    "COPY (SELECT 1 AS id, '1.10' AS v) TO 'padded.xlsx'" >.out 2>&1
for file in padded.*; do
    load
    "$sdb" import t.sdb "$file" --table t >.out 2>&1
    gives 1.10 "$file" "$values"
done

"$sdb" -dialect standard :memory: "COPY (FROM 'empty.csv') TO 'empty.parquet'"
for file in empty.csv empty.parquet; do
    dialect=standard way=copy declared="CREATE TABLE t AS FROM '$file'"
    load versions
    gives '1.10 1.1' "a table from a query of $file" "$values"
done
done_testing
