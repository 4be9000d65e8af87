#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# as_lists.sh: vectors are lists of floats in casts, in SUMMARIZE and in Parquet.
. "${srcdir:-.}/tests/lib/tap.sh"

gives() { # SQL, its rows, what
    run "$sdb" t.sdb "$1"
    is "$(printf '%s' "$out$err" | tr '\n' ';')" "$2" "$3"
}

while IFS='|' read -r type value list; do
    for kind in "" STRICT; do
        rm -rf t.sdb*
        "$sdb" t.sdb "CREATE TABLE t(v $type) $kind; CREATE TABLE u(v $type) STRICT;
            INSERT INTO t VALUES ('$value'), (NULL)"
        gives "SELECT v::REAL[] FROM t" "$list" "$type $kind is cast to a list"
        gives "SELECT min = (SELECT v::REAL[] || '' FROM t), count, null_percentage
            FROM (SUMMARIZE t)" "1|2|50.00" "and summarized"
        gives "COPY t TO 'f.parquet'; COPY u FROM 'f.parquet'; SELECT v::REAL[] FROM u" "$list" \
            "and loads from Parquet"
    done
    gives "CREATE TABLE plain(v $type); INSERT INTO plain SELECT * FROM u;
        COPY plain TO 'p.parquet'; COPY plain FROM 'p.parquet';
        SELECT count(*), typeof(v) FROM plain WHERE v NOTNULL GROUP BY v;
        SELECT column_type FROM (DESCRIBE 'p.parquet')" "2|blob;$type" \
        "the blobs of a plain table return as they were"
    for version in 1 2; do
        "$sdb" export t.sdb f.parquet --table t --force --parquet-version $version >/dev/null
        gives "SELECT count(*) FROM (SELECT * FROM t INTERSECT SELECT * FROM 'f.parquet');
            SELECT column_type FROM (DESCRIBE 'f.parquet')" "2;$type" \
            "Parquet $version keeps its type and bytes"
    done
done <<'END'
VECTOR(2)|[0.1, -2]|[0.1,-2.0]
HALFVEC(2)|[0.5, -2]|[0.5,-2.0]
INT8VEC(2)|[127, -128]|[127.0,-128.0]
F64_BLOB(1)|[0.123456789012]|[0.123456789012]
FB16_BLOB(1)|[1.5]|[1.5]
F8_BLOB(2)|[0, 255]|[0.0,255.0]
F1BIT_BLOB(3)|101|[1.0,-1.0,1.0]
END

gives "CREATE TABLE l(v REAL[]) STRICT; COPY l FROM 'f.parquet'; SELECT v FROM l" "[1.0,-1.0,1.0]" \
    "the file also loads into a list column"

rm -rf t.sdb*
"$sdb" t.sdb "CREATE TABLE t(v VECTOR(2)); INSERT INTO t VALUES ('[3, 4]'), (vector('[0, -0.5]'))"
for query in "SELECT v FROM t" "SELECT vector(v) AS v FROM t" \
    "SELECT * FROM (SELECT coalesce(NULL, subvector(v, 1, 2)) AS v FROM t)" \
    "SELECT NULL AS v WHERE 0 UNION ALL SELECT vector64(v) FROM t"; do
    gives "COPY ($query) TO 'f.parquet'; SELECT v FROM 'f.parquet'" "[3.0,4.0];[0.0,-0.5]" \
        "the file has lists for $query"
    gives "SELECT v::REAL[] FROM ($query)" "[3.0,4.0];[0.0,-0.5]" "and so has the cast"
done
gives "COPY (SELECT CAST(vector(v) AS BLOB) AS v FROM t LIMIT 1) TO 'f.parquet';
    SELECT hex(v) FROM 'f.parquet'" 0000404000008040 "a cast to BLOB exports the bytes"
"$sdb" export t.sdb many.parquet --row-group 700 --query "SELECT iif(value % 7,
    vector(json_array(value, -value, 0)), NULL) AS v FROM generate_series(1, 3000)" >/dev/null
gives "SELECT count(v), sum(v ->> 0), sum(v ->> 1) FROM 'many.parquet'" \
    "2572|3858858.0|-3858858.0" "vectors and NULLs span row groups"
run "$sdb" t.sdb "PRAGMA ignore_check_constraints = ON; INSERT INTO t VALUES (7);
    COPY t TO 'f.parquet'"
like "$status:$err" '1:*column "v" is no list of floats*' "another value is refused"
gives "SELECT min, max, std FROM (SUMMARIZE SELECT x'00ff', 9e999 UNION ALL SELECT NULL, 1.0)" \
    '\x00FF|\x00FF|;1.0|Inf|' "SUMMARIZE describes blobs and infinity"
done_testing
