#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# geometry.sh: geometries go to Parquet and come back unchanged, and foreign ones keep their bytes.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

corpus=$top/tests/files/parquet/corpus/fuzz_parquet
point=0101000000000000000000F03F0000000000000040

gives() { # SQL, a pattern for its output and messages, what
    run "$sdb" t.sdb "$1"
    like "$(printf '%s\n' "$out$err" | tr '\n' ' ')" "$2 " "$3"
}
fill() { # the type of g, its rows
    # A geography of an earlier release can hold invalid values.
    "$sdb" t.sdb "DROP TABLE IF EXISTS t; DROP TABLE IF EXISTS u; PRAGMA loading_dump = ON; BEGIN;
        CREATE TABLE t(g $1); INSERT INTO t VALUES $2; COMMIT" 2>/dev/null
}
is_form() { # standard or binary, what
    form=binary
    if grep -aq '"encoding":"WKB"' f.parquet; then form=standard; fi
    is $form "$1" "$2"
}
is_unchanged() { # what
    run "$sdb" t.sdb "SELECT quote(g) FROM t"
    stored=$out
    run "$sdb" t.sdb "SELECT quote(g) FROM 'f.parquet'"
    is "$out$err" "$stored" "$1 comes back unchanged"
}
refuses() { # the type of g, its rows, a pattern for the cause, what
    fill "$1" "$2"
    run "$sdb" t.sdb "COPY t TO 'f.parquet' (GEOMETRY)"
    like "$status:$err" "1:$3" "$4: the export is refused"
    "$sdb" t.sdb "COPY t TO 'f.parquet'"
}
round_trips() { # the type of g, its rows, what
    fill "$1" "$2"
    run "$sdb" t.sdb "COPY t TO 'f.parquet' (GEOMETRY)"
    is "$status:$err" 0: "$3: the export succeeds"
    is_unchanged "$3"
}

shapes="(NULL)"
for wkt in "POINT(1 2)" "POINT EMPTY" "POINT Z(1 2 3)" "LINESTRING(0 0,1 1)" "POLYGON EMPTY" \
    "POLYGON((0 0,4 0,4 4,0 0),(2 1,3 1,3 2,2 1))" "MULTIPOINT Z((1 2 3),(4 5 6))" \
    "MULTILINESTRING((0 0,1 1))" "MULTIPOLYGON(((0 0,1 0,1 1,0 0)))" \
    "GEOMETRYCOLLECTION(POINT(1 2),GEOMETRYCOLLECTION EMPTY)"; do
    shapes="$shapes, (ST_GeomFromText('$wkt', SRID))"
done
for srid in 0 4326 3857 102003 999999; do
    round_trips geometry "$(echo "$shapes" | sed "s/SRID/$srid/g")" "each shape with SRID $srid"
    is_form standard "and is GeoParquet"
done
round_trips geometry "('SRID=27700;POINT M(1 2 3)'::geometry),
    ('SRID=27700;LINESTRING ZM(1 2 3 4,5 6 7 8)'::geometry)" "M"
round_trips geometry "('SRID=4326;POINT M(1 2 3)'::geometry)" "M with the default CRS"
for srid in 0 4326; do
    round_trips geography "(ST_Point(2, 48, $srid))" "a geography with SRID $srid"
    gives "SELECT round(ST_Distance(g, 'POINT(2 47)') / 1000) FROM 'f.parquet'" 111.0 "in metres"
done
round_trips "geometry(Point, 3857)" "(ST_Point(1, 2))" "a value without its column's SRID"
ok "but the file has the column's" grep -aq 3857 f.parquet
round_trips geometry "('POINT(1 2)')" "text"

refuses geometry "(ST_Point(1, 2, 4326)), (ST_Point(1, 2, 3857))" \
    "*plain binary*SRIDs 4326 and 3857*" "mixed SRIDs"
is_unchanged "a column of mixed SRIDs"
is_form binary "and is plain binary"
refuses geometry "(ST_Point(1, 2, 4326)), (x'0001E6100000')" "*plain binary*invalid WKB*" "no WKB"
is_unchanged "a column of other bytes"
refuses geography "(ST_Point(1, 200))" "*GEOGRAPHY*plain binary*latitude*" "off the globe"
is_unchanged "a position off the globe"
refuses geography "(ST_Point(1, 2)), (ST_Point(1, 2, 4326))" "*plain binary*SRIDs 0 and 4326*" \
    "a geography with and without its SRID"
is_unchanged "such a geography"
for form in "ST_AsBinary(ST_Point(1, 2), 'XDR')" "ST_AsBinary('POINT Z(1 2 3)')"; do
    refuses geometry "($form)" "*plain binary*little-endian EWKB*" "$form"
    is_unchanged "$form"
done

in_groups() { run "$sdb" export t.sdb f.parquet --table t --row-group 1 --force --geometry; }
z="'SRID=4326;POINT Z(1 2 3)'::geometry"
for late in "ST_Point(1, 2, 3857)" "ST_Point(1, 2)" "x''" "ST_Point(1, 95, 4326)" \
    "ST_AsBinary($z)" "'POINT(1 2)'::BLOB"; do
    fill geography "(ST_Point(1, 2, 4326)), (NULL), ($z), ($late), (ST_Point(3, 4, 4326))"
    in_groups
    like "$status:$err" "1:*column*plain binary*" "$late in a later row group is refused"
done
is_plain() { # what
    is "$status:$err:$(grep -ac -e sdb:converted -e '"encoding":"WKB"' f.parquet)" 0::0 \
        "$1 writes plain binary"
    is_unchanged "which"
}
fill geometry "(ST_Point(1, 2, 3857))"
run "$sdb" export t.sdb f.parquet --table t --force
is_plain "by default, sdb export"
for options in "" "(GEOMETRY false)"; do
    run "$sdb" t.sdb "COPY t TO 'f.parquet' $options"
    is_plain "COPY TO $options"
done
run "$sdb" t.sdb "export f.parquet --table t --force --geometry"
is_form standard "the shell's export has the option"
gives "COPY t TO 'f.csv' (GEOMETRY)" "*GEOMETRY applies only to Parquet*" "COPY refuses it for CSV"
run "$sdb" export t.sdb f.csv --table t --geometry
like "$status:$err" "2:*--geometry*only to parquet*" "and so does sdb export"
fill geometry "(ST_Point(1, 2, 4326))"
in_groups
LC_ALL=C sed 's/\[\[0,4326,1]]/[[7,4326,1]]/' f.parquet >damaged.parquet
gives "SELECT g FROM 'damaged.parquet'" "*sdb:converted_geometry*damaged*" \
    "a damaged entry is refused"
fill geometry "(NULL), ('POINT(1 2)'), ('n/a'),
    ('{\"type\":\"Feature\",\"properties\":{\"a\":1},\"geometry\":null}')"
in_groups
is_unchanged "text that begins with NULL"
fill geometry "(NULL), (ST_Point(1, 2, 3857)), (NULL), (ST_Point(3, 4, 3857))"
run "$sdb" export t.sdb f.parquet --query "SELECT g::geometry AS g FROM t" --row-group 1 --force \
    --parquet-version 2 --geometry
is_unchanged "a cast column that begins with NULL"
gives "SELECT ST_X(g) FROM 'f.parquet' WHERE g = ST_Point(3, 4, 3857)" 3.0 "a filter finds a value"
run "$sdb" t.sdb "import f.parquet --table u" "COPY u FROM 'f.parquet'" \
    "SELECT type, (SELECT sum(ST_SRID(g) = 3857) FROM u) FROM pragma_table_info('u')"
like "$out$err" "*GEOMETRY|4" "sdb import and COPY FROM keep the type and SRID"

writes() { # a query, standard or binary
    "$sdb" t.sdb "COPY ($1) TO 'f.parquet' (GEOMETRY)"
    is_form "$2" "$2: $1"
}
writes "SELECT ST_Centroid(g) FROM t" standard
writes "SELECT 'POINT(1 2)'::geometry" standard
writes "SELECT * FROM (SELECT coalesce(NULL, g) FROM t UNION ALL SELECT NULL) ORDER BY 1" standard
writes "SELECT g::geometry FROM t WHERE 0" standard
writes "SELECT ST_AsBinary(g) AS a, ST_AsEWKB(g) AS b, list_value(g::BLOB) AS c FROM t" binary
gives "COPY (SELECT {'a': 1, 'b': list_value(2)} AS s, g, x'00' AS b FROM t)
    TO 'f.parquet' (GEOMETRY);
    SELECT max(ST_SRID(g)), hex(max(b)) FROM 'f.parquet'" "3857|00" "a geometry follows a struct"
is_form standard "and is GeoParquet"
gives "COPY (SELECT ST_Point(value % 3, 2, 3857) AS g FROM generate_series(1, 3000))
    TO 'a.parquet' (GEOMETRY);
    COPY (SELECT ST_Point(1, 2, 4326) AS g) TO 'b.parquet' (GEOMETRY);
    SELECT ST_SRID(g), sum(ST_X(g)) FROM '[ab].parquet' GROUP BY 1" "3857|3000.0 4326|1.0" \
    "the values of each file get its SRID, also from a dictionary"

read_sample() { echo "read_parquet('$corpus/$1', geometry = true)"; }
gives "SELECT ST_AsEWKT(g), ST_SRID(y) FROM $(read_sample geometry_0_5_0)" \
    "SRID=3857;POINT(1 2 3)|4326 POINT(1 2)|4326" "a file of 0.5.0 loads"
gives "SELECT ST_AsEWKT(g) FROM $(read_sample geoparquet)" "SRID=4326;POINT(1 2)" \
    "GeoParquet has longitudes and latitudes by default"
gives "SELECT ST_SRID(a), ST_SRID(b), ST_SRID(c), ST_SRID(d), ST_SRID(e), ST_SRID(f), ST_SRID(n)
    FROM $(read_sample geometry_systems)" "3857|27700|2154|102003|4269|32631|0" \
    "each form of a CRS gives its SRID"
gives "SELECT ST_SRID(g) FROM $(read_sample geometry_foreign_crs)" "sdb:*no EPSG or ESRI code*" \
    "a CRS without a code is refused"
gives "SELECT g FROM $(read_sample geometry_bad_wkb)" '*column "g"*invalid WKB*' \
    "invalid WKB is refused"
gives "SELECT g FROM $(read_sample geometry_bad_metadata)" '*column "g"*"geo" is not valid JSON*' \
    "so is a binary column under malformed metadata"
gives "SELECT n FROM $(read_sample geometry_bad_metadata)" 1 "the other columns are readable"
gives "SELECT count(g) FROM $(read_sample geometry_dictionary) WHERE n < 99" 99 \
    "an invalid entry of a dictionary is no obstacle to the other rows"
gives "SELECT g FROM $(read_sample geometry_dictionary) WHERE n = 99" "*invalid WKB*" \
    "but to its own"
gives "SELECT sum(length(g)) FROM $(read_sample geometry_skewed)" 4000042975 \
    "rows share a large entry of a dictionary"

for name in geoparquet geometry_bad_metadata; do
    gives "SELECT hex(g) FROM read_parquet('$corpus/$name')" $point "by default, $name is its bytes"
done
imports() { # a sample, a query of the table v, a pattern for STATUS:RESULT, what, flags
    name=$1 query=$2 pattern=$3 what=$4
    shift 4
    rm -f v.sdb
    run "$sdb" import v.sdb "$corpus/$name" --format parquet --table v "$@"
    like "$status:$("$sdb" v.sdb "$query" 2>&1)" "$pattern" "$what"
}
imports geometry_bad_wkb "SELECT type, (SELECT count(g) > 0 FROM v) FROM pragma_table_info('v')" \
    "0:BLOB|1" "invalid WKB is imported as a blob"
gives "SELECT ST_SRID(a) FROM read_parquet('$corpus/geometry_systems')" 3857 \
    "another CRS is kept by default"
run "$sdb" import w.sdb "$corpus/geometry_foreign_crs" --format parquet --table v
like "$status:$err" "1:*no EPSG or ESRI code*geometry = false*" \
    "an import refuses one without a code"
imports geoparquet "SELECT type, (SELECT ST_SRID(g) FROM v) FROM pragma_table_info('v')" \
    "0:GEOMETRY|4326" "--geometry gives the type and SRID" --geometry
gives "SELECT ST_SRID(a) FROM read_parquet('$corpus/geometry_systems', geometry = false)" 0 \
    "geometry = false reads plain WKB"
gives "CREATE TABLE w(g); COPY w FROM '$corpus/geoparquet' (FORMAT parquet);
    COPY w FROM '$corpus/geoparquet' (FORMAT parquet, GEOMETRY);
    SELECT ST_SRID(g) FROM w" "0 4326" "COPY FROM has the option"
done_testing
