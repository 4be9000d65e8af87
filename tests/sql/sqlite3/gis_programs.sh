#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# gis_programs.sh: PROJ, SpatiaLite and GDAL print the same on the drop-in library as on SQLite.
# It runs only with SDB_TEST_FULL=1, and uses no network.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "$(test_count no yes)" = no ]; then
    skip "real applications run with SDB_TEST_FULL=1"
    done_testing
fi
for program in projinfo spatialite ogr2ogr; do
    command -v $program >/dev/null && continue
    skip "there is no $program"
    done_testing
done
system_path=${LD_LIBRARY_PATH:-}
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
export PROJ_NETWORK=OFF
mkdir sqlite sdb

# same NAME PATTERN COMMAND...: in a folder for each library. The output must match PATTERN.
same()
{
    name=$1 pattern=$2
    shift 2
    expected=$(cd sqlite && LD_LIBRARY_PATH=$system_path "$@" 2>&1; echo "status $?")
    like "$expected" "${pattern}status 0" "$name on SQLite"
    is "$(cd sdb && "$@" 2>&1; echo "status $?")" "$expected" "$name on sdb"
}

same "projinfo finds a system by name" "*32633*" projinfo "WGS 84 / UTM zone 33N"
same "projinfo finds transformations" "*Candidate operations*" \
    projinfo -s EPSG:4230 -t EPSG:4258 --spatial-test intersects --summary

same "SpatiaLite indexes, searches and transforms" "*Bern|381*" spatialite -silent towns.db "
    CREATE TABLE town(id INTEGER PRIMARY KEY, name TEXT);
    SELECT AddGeometryColumn('town', 'geom', 4326, 'POINT'), CreateSpatialIndex('town', 'geom');
    INSERT INTO town VALUES(1, 'Bern', MakePoint(7.44, 46.95, 4326)),
                           (2, 'Oslo', MakePoint(0, 0, 4326));
    UPDATE town SET geom = MakePoint(10.75, 59.91, 4326) WHERE id = 2;
    SELECT name, round(X(Transform(geom, 32632))) FROM town WHERE id IN (
        SELECT rowid FROM SpatialIndex
        WHERE f_table_name = 'town' AND search_frame = BuildMbr(5, 45, 9, 48));
    SELECT CheckSpatialIndex('town', 'geom'), UpdateLayerStatistics();
    SELECT table_name, row_count, extent_max_y FROM vector_layers_statistics"

printf '%s\n' name,WKT 'Bern,POINT(7.44 46.95)' 'Oslo,POINT(10.75 59.91)' >town.csv
LD_LIBRARY_PATH=$system_path ogr2ogr -a_srs EPSG:4326 town.gpkg town.csv
cp town.gpkg original
same "GDAL searches a GeoPackage" "*Bern*" ogrinfo -al -spat 5 45 9 48 ../town.gpkg
same "GDAL's SQLite dialect joins and transforms" "*Bern*381*" \
    ogrinfo -q -dialect sqlite ../town.csv -sql "
    SELECT a.name, round(ST_X(ST_Transform(SetSRID(a.geometry, 4326), 32632))) AS x
    FROM town a JOIN town b ON a.name < b.name"
same "it gets its binary idxStr back" "*Oslo*" \
    ogrinfo -q -dialect sqlite ../town.csv -sql "SELECT * FROM town WHERE name > 'C' AND rowid < 9"
same "GDAL writes a SpatiaLite database" "" \
    ogr2ogr -f SQLite -dsco SPATIALITE=YES -dsco INIT_WITH_EPSG=NO out.db ../town.csv
# GDAL takes the extent from its statistics if they are newer than the last insert, and otherwise a
# rounded one from the index. The two can be written in the same millisecond.
same "SpatiaLite backdates the last insert" "*backdated|1*" spatialite -silent out.db "
    UPDATE geometry_columns_time SET last_insert = '2000-01-01T00:00:00.000Z';
    SELECT 'backdated', changes()"
same "GDAL searches it" "*Oslo*" ogrinfo -al -spat 9 55 12 62 SQLITE:out.db
run ogr2ogr new.gpkg town.csv
like "$status:$err" "1:*must be in SQLite's format*" "GDAL cannot create a GeoPackage"
ok "the existing one is unchanged" cmp town.gpkg original
done_testing
