#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# distance_order.sh: rows without a distance sort last, for vectors and geometries alike.
. "${srcdir:-.}/tests/lib/tap.sh"

# In t, row 3 is the nearest, row 1 the farthest, and row 2 has no distance. @ is the distance.
cat >queries <<'END'
3 1 2|SELECT id FROM t ORDER BY @
3 1|SELECT id FROM t ORDER BY @ LIMIT 2
1 3 2|SELECT id FROM t ORDER BY @ DESC
2 3 1|SELECT id FROM t ORDER BY @ NULLS FIRST LIMIT 3
2 1 3|SELECT id FROM t ORDER BY @ DESC NULLS FIRST
1 3 2|SELECT id FROM t ORDER BY -(@)
3 1 2|SELECT id FROM t ORDER BY round(2 * (@), 3)
3 1|SELECT id FROM (SELECT id, @ AS d FROM t ORDER BY d LIMIT 2)
3 1|SELECT id FROM (SELECT id, @ FROM t ORDER BY 2 LIMIT 2)
3 1 2|SELECT id FROM (SELECT * FROM (SELECT id, @ AS d FROM t)) ORDER BY d
3 1 2|CREATE TEMP VIEW v(id, d) AS SELECT id, @ FROM t; SELECT id FROM v ORDER BY d
3 1 2|WITH c(id, d) AS MATERIALIZED (SELECT id, @ FROM t) SELECT id FROM c ORDER BY d
3 1 2|SELECT id FROM t o ORDER BY (SELECT @ FROM t WHERE id = o.id)
3 1 2|SELECT id FROM t GROUP BY id ORDER BY min(@)
2 3 1|SELECT row_number() OVER (ORDER BY @) FROM t ORDER BY id
2 3 1|SELECT rank() OVER w FROM (SELECT id, @ AS d FROM t) WINDOW w AS (ORDER BY d) ORDER BY id
3|SELECT id FROM t QUALIFY row_number() OVER (ORDER BY @) = 1
3 1 2|SELECT id FROM t QUALIFY count(*) OVER () > 0 ORDER BY @
3,1,2|SELECT string_agg(id, ',' ORDER BY @) FROM t
3 1|SELECT id FROM (SELECT id, @ AS d FROM t UNION ALL SELECT 4, NULL ORDER BY d LIMIT 2)
3 1|SELECT id FROM (SELECT 4 AS id, NULL UNION SELECT id, @ FROM t ORDER BY 2 LIMIT 2)
3 1|SELECT id FROM (SELECT 4 AS id, NULL AS d UNION SELECT id, @ FROM t) ORDER BY d LIMIT 2
3|BEGIN; DELETE FROM t RETURNING id ORDER BY @ LIMIT 1; ROLLBACK
END

check() { # the column's type, the far and the near value, an index method, distances
    type=$1 far=$2 near=$3 method=$4
    shift 4
    for form in plain indexed column; do
        rm -rf t.sdb*
        case $form in
        plain) rest= ;;
        indexed) rest="; CREATE INDEX near ON t USING $method(x)" ;;
        column) rest="STRICT, ENGINE = COLUMN" ;;
        esac
        "$sdb" t.sdb "CREATE TABLE t(id INTEGER, x $type) $rest;
            INSERT INTO t VALUES (1, $far), (2, NULL), (3, $near)"
        for distance; do
            got=$(sed "s/^[^|]*|//; s/@/$distance/g; s/\$/; SELECT '.';/" queries |
                "$sdb" t.sdb 2>&1)
            is "$(echo "$got" | tr '\n' ' ')" "$(sed 's/|.*/ ./' queries | tr '\n' ' ')" \
                "$distance, $form"
        done
    done
}

check "VECTOR(2)" "'[0, 2]'" "'[1, 0]'" vector "x <=> '[1, 0]'" "x <-> '[1, 0]'" \
    "x <#> '[1, 0]'" "l1_distance(x, '[1, 0]')" "-inner_product(x, '[1, 0]')"
if "$sdb" :memory: "SELECT ST_Point(0, 0)" >/dev/null 2>&1; then
    check GEOMETRY "ST_Point(0, 2)" "ST_Point(1, 0)" spatial "x <-> ST_Point(1, 0)" \
        "ST_Distance(x, ST_Point(1, 0))" "ST_DistanceSphere(x, ST_Point(1, 0))"
fi

"$sdb" s.sdb "CREATE TABLE t(id INTEGER, x VECTOR(1), name TEXT) STRICT;
    INSERT INTO t VALUES (1, '[2]', 'a'), (2, NULL, 'b'), (3, '[1]', NULL);
    CREATE VIEW d AS SELECT id, l2_distance(x, '[0]') AS d FROM t;
    CREATE VIEW by_name AS SELECT id FROM d ORDER BY d LIMIT 1;
    CREATE VIEW by_place AS SELECT id, l2_distance(x, '[0]') FROM t ORDER BY 2 LIMIT 1"
run "$sdb" s.sdb "SELECT id FROM t ORDER BY first_value(name) OVER (PARTITION BY id
    ORDER BY l2_distance(x, '[0]')) LIMIT 1"
is "$out" 3 "a value that a distance only chooses has NULLs first"
run "$sdb" standardize s.sdb
is "$status:$("$sdb" s.sdb "SELECT id FROM by_name UNION SELECT id FROM by_place")" 0:3 \
    "the conversion to the standard dialect keeps the order"
done_testing
