#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# geometry_duckdb.sh: DuckDB reads sdb's geometries from Parquet, and sdb reads DuckDB's.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

PATH=$PATH:$build/duckdb/bin:$top/build/duckdb/bin
duck() { duckdb -no-init -list -noheader -c "SET autoinstall_known_extensions = false; $1"; }
if ! duck "SELECT 'POINT(1 2)'::GEOMETRY('OGC:CRS84')" >/dev/null 2>&1; then
    skip "needs DuckDB 1.5"
    done_testing
fi

shapes="VALUES ('POINT(1 2)'), (NULL), ('POINT EMPTY'), ('POINT Z (1 2 3)'), ('POLYGON EMPTY'),
    ('LINESTRING(0 0, 1.5 1)'), ('MULTIPOLYGON Z (((0 0 1, 1 0 1, 1 1 1, 0 0 1)))'),
    ('GEOMETRYCOLLECTION(POINT(1 2), MULTIPOINT((3 4)))')"
with_m="$shapes, ('POINT M (1 2 3)'), ('LINESTRING ZM (0 0 1 2, 1 1 3 4)')"
query() { echo "WITH s(w) AS ($1) SELECT w::$2 AS g FROM s"; }
converted="read_parquet('d.parquet', geometry = true)"
duck_wkb() { duck "SELECT coalesce(hex(ST_AsWKB(g)), '') FROM $1"; }

for rows in "$shapes" "$with_m"; do
    for type in geometry "geometry(Geometry, 4326)" "geometry(Geometry, 3857)" geography; do
        "$sdb" :memory: "COPY (SELECT ST_SetSRID(g, ST_SRID('POINT(0 0)'::$type))::${type%(*} AS g
            FROM ($(query "$rows" geometry))) TO 'f.parquet' (GEOMETRY)"
        is "$(duck "SELECT DISTINCT typeof(g)[:8] FROM 'f.parquet'"; duck_wkb "'f.parquet'")" \
            "$(echo GEOMETRY; duck_wkb "($(query "$rows" geometry))")" "DuckDB reads a $type"
    done
done
"$sdb" :memory: "COPY (SELECT ST_Point(1, 2, 4326) AS g) TO 'f.parquet' (GEOMETRY)"
is "$(duck "SELECT ST_CRS(g) FROM 'f.parquet' WHERE g && 'POINT(1 2)'::GEOMETRY")" OGC:CRS84 \
    "it gets the default CRS, and its filter finds the value"
is "$(duck "SELECT count(stats_min_value), count(stats_max_value), sum(stats_null_count)
    FROM parquet_metadata('f.parquet')")" "0|0|0" "a geometry has no minimum or maximum"

has_proj=$("$sdb" :memory: "SELECT ST_SRID(ST_Transform(ST_Point(0, 51, 4326), 27700))" 2>/dev/null)
"$sdb" :memory: "COPY (SELECT ST_Point(1, 2, 27700) AS g) TO 'uk.parquet' (GEOMETRY)"
for version in V1 V2 BOTH NONE; do
    rows=$with_m
    [ $version != V1 ] || rows=$shapes # a column with M would be plain binary
    for type in GEOMETRY "GEOMETRY('OGC:CRS84')"; do
        duck "COPY ($(query "$rows" "$type")) TO 'd.parquet' (GEOPARQUET_VERSION '$version')"
        run "$sdb" :memory: "SELECT hex(g) FROM $converted"
        is "$out$err" "$("$sdb" :memory: "SELECT hex(ST_SetSRID(g, 4326))
            FROM ($(query "$rows" geometry))")" "sdb reads a $type in $version"
        run "$sdb" :memory: "SELECT hex(g) FROM 'd.parquet'"
        is "$out$err" "$(duck_wkb "($(query "$rows" geometry))")" "and by default its stored bytes"
    done
    if [ "$has_proj" ]; then
        duck "COPY (FROM 'uk.parquet') TO 'd.parquet' (GEOPARQUET_VERSION '$version')"
        run "$sdb" :memory: "SELECT ST_AsEWKT(g) FROM $converted"
        is "$out$err" "SRID=27700;POINT(1 2)" "an SRID passes through DuckDB in $version"
    else
        skip "needs PROJ"
    fi
done

duck "COPY (SELECT [g, NULL] AS l, {'at': g} AS s FROM (SELECT 'POINT Z (1 2 3)'::GEOMETRY AS g))
    TO 'd.parquet' (GEOPARQUET_VERSION V2)"
run "$sdb" -dialect standard :memory: "SELECT ST_AsEWKT(l[1]), l[2], ST_SRID(s.at) FROM $converted"
is "$out$err" "SRID=4326;POINT(1 2 3)||4326" "members of lists and structs get the SRID"

describes() { # the columns in the metadata, a pattern for the result, what
    duck "COPY (SELECT ST_AsWKB('POINT(1 2)'::GEOMETRY) AS g, 1 AS n) TO 'd.parquet'
        (KV_METADATA {geo: '{\"columns\": $1}'})"
    run "$sdb" :memory: "SELECT ST_SRID(g), round(ST_Distance(g, 'POINT(1 3)')) FROM $converted"
    like "$out$err" "$2" "$3"
}
describes '{"g": {"encoding": "WKB", "edges": "spherical"}}' "4326|110576.0" "spherical edges"
run "$sdb" :memory: "SELECT ST_SRID(g) FROM 'd.parquet'"
like "$out$err" "0*spherical edges*" "by default, they get a warning"
describes '{"g": {"encoding": "WKB", "crs": null}}' "0|1.0" "a CRS of null is unknown"
describes '{"gone": {"encoding": "WKB"}, "n": {"encoding": "WKB"}}' "0|1.0" "stale entries"
describes '{"g": {"encoding": "WKB", "crs": "EPSG:-1"}}' "0|1.0*no EPSG*" "a negative code"
describes '{"g": {"encoding": "WKB", "crs": {"id": []}}}' "0|1.0*no EPSG*" "a malformed id"
describes '{"g": {"encoding": "WKB", "crs": 7}}' "*its crs*" "a malformed CRS"
describes '{"g": {"encoding": "WKB", "edges": 7}}' "*its edges*" "malformed edges"
describes '{"g": {"encoding": "TWKB"}}' "*encoding WKB*" "another encoding"
describes '{"g": 1}' "*encoding WKB*" "a description that is no object"
describes '[]' '*no object "columns"*' "columns that are no object"
describes "{$(seq -f '"c%g": 1,' 2000 | tr -d '\n') \"g\": 1}" "*over 2,000*" "too many columns"
done_testing
