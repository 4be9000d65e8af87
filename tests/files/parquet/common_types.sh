#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# common_types.sh: a column that has different types in the Parquet files of a pattern.
. "${srcdir:-.}/tests/lib/tap.sh"

gives() { # SQL, expected, what
    run "$sdb" :memory: "$1"
    is "$out$err" "$2" "$3"
}
write() { # path, the value of x
    "$sdb" :memory: "COPY (SELECT $2 AS x, 1 AS n) TO '$1.parquet'"
}
# The first value is the smaller one. The query for the second one skips files by their statistics.
merges() { # two values, their common type, the two as that type
    for order in "a b" "b a"; do
        write "m${order% *}" "$1"
        write "m${order#* }" "$2"
        gives "CREATE TABLE t AS SELECT x FROM 'm*.parquet';
            SELECT type FROM pragma_table_info('t');
            SELECT x FROM 'm*.parquet' ORDER BY x;
            SELECT count(*) FROM 'm*.parquet' WHERE x = $1;
            SELECT count(*) FROM 'm*.parquet' WHERE x > $1;
            SELECT max(x) FROM 'm*.parquet' WHERE x <= $2" \
            "$(printf '%s\n' "$3" "$4" "$5" 1 1 "$5")" "$1 and $2, in files $order"
    done
}

merges "9::DECIMAL(9, 2)" 100 "DECIMAL(21,2)" 9.00 100.00
merges "9.5::DECIMAL(2, 1)" "10.125::DECIMAL(9, 3)" "DECIMAL(9,3)" 9.500 10.125
merges "9::DECIMAL(9, 2)" 1e2 REAL 9.0 100.0
wide=12345678901234567890123456789012345678
merges "9.5::DECIMAL(9, 4)" "'$wide'::DECIMAL(38, 0)" DECIMAL 9.5000 $wide
merges "0.5::DECIMAL(38, 30)" 9007199254740993 DECIMAL 0.500000000000000000000000000000 \
    9007199254740993
merges "1::BOOLEAN" 7 INT 1 7
merges "DATE '2024-01-31'" "TIMESTAMP '2024-01-31 10:00'" TIMESTAMP "2024-01-31 00:00:00" \
    "2024-01-31 10:00:00"

write ma 9007199254740993
write mb 1.05e1
gives "SELECT x FROM 'm*.parquet' ORDER BY x;
    SELECT count(*) FROM 'm*.parquet' WHERE x > 9007199254740992" \
    "$(printf '10.5\n9007199254740993\n1')" "integers beside reals stay exact"

keeps() { # two values, the two as they are read
    write ma "$1"
    write mb "$2"
    gives "SELECT x FROM read_parquet('m*.parquet', mixed_types=true)" \
        "$(printf '%s\n' "$3" "$4")" "mixed_types converts neither $1 nor $2"
}
keeps "9::DECIMAL(9, 2)" 100 9.00 100
keeps "9::DECIMAL(9, 2)" "1::DECIMAL(9, 4)" 9.00 1.0000
keeps "9::DECIMAL(9, 2)" 1e2 9.00 100.0
keeps "DATE '2024-01-31'" "TIMESTAMP '2024-01-31 10:00'" 2024-01-31 "2024-01-31 10:00:00"

write ma "9::DECIMAL(9, 2)"
for null in NULL NULL::TEXT NULL::DATE NULL::REAL; do
    write mb "$null"
    gives "SELECT count(*), max(x), sum(x > 50) FROM 'm*.parquet'" "2|9.00|0" \
        "a file with only $null does not count"
done

write mb "'free'"
run "$sdb" :memory: "SELECT max(x) FROM 'm*.parquet'"
like "$status:$err" '1:*"x" is DECIMAL(9,2) in ma.parquet and TEXT in mb.parquet*' \
    "types without a common one are refused"
gives "SELECT sum(n) FROM 'm*.parquet'" 2 "the other columns can be read"
gives "SELECT x FROM read_parquet('m*.parquet', mixed_types=true)" "$(printf '9.00\nfree')" \
    "mixed_types keeps each value"

mkdir -p p/x=100 p/x=NULL p/old
write p/x=100/a "'replaced'"
write p/x=NULL/a 1
write p/old/a "9::DECIMAL(9, 2)"
gives "SELECT count(*), max(x), min(x) FROM 'p/*/a.parquet' WHERE x IS NULL OR x > 5" \
    "3|100.00|9.00" "a partition key and a stored column have a common type"
gives "SELECT x FROM 'p/*/a.parquet' WHERE x > 50" 100.00 "and a filter compares numbers"

"$sdb" :memory: "COPY (SELECT nullif(value, 7) AS x FROM generate_series(1, 5000)) TO 'mb.parquet'"
gives "SELECT count(x), sum(x) FROM 'm*.parquet' WHERE rowid % 2 = 0 OR x < 10" "2504|6250022.00" \
    "several batches with NULLs are converted"

write s1 "{'a': 1, 'l': list_value({'p': 'x'})}"
write s2 "{'b': 'y', 'a': 2.5e0, 'l': list_value({'q': 2})}"
gives "PRAGMA dialect = standard; SELECT x.a, x.b, x.l[1].p, x.l[1].q FROM 's?.parquet'" "1.0||x|
2.5|y||2" "structs have the fields of all files"
run "$sdb" -dialect standard :memory: "import s1.parquet --table t" "import s2.parquet --table t" \
    "SELECT sum(x.a), max(x.b), max(x.l[1].q) FROM t"
like "$out" "*3.5|y|2" "and so does a table that they are imported into"
write h1 "'9.5'::DECIMAL"
write h2 "'10.25'::DECIMAL"
gives "SELECT max(x) FROM 'h?.parquet' WHERE x > 9" 10.25 "a decimal of varying scale is a number"
write h3 "'word'"
gives "SELECT count(x) FROM 'h?.parquet'" 3 "unless another file has text"
done_testing
