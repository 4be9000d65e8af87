#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: window queries over the cities of SUITES/models, through each spatial
# index. golden/bbox_counts.csv has the number of cities in each window and the sum of their ids.
# SUITES may also be an unpacked folder of the geo data. Prints TAP.
builddir=$1
data=$(cd "$2" && pwd) || exit 1
srcdir=$(dirname "$0")/../../../..
. "$srcdir/tests/lib/tap.sh"

if ! [ -d "$data/golden" ]; then
    zstd -dc --long=27 "$data/models/models-dev.tar.zst" | tar x --wildcards '*/geo/*' || exit 1
    data=$(dirname "$(find "$work" -type d -name golden)")
fi
cut -d, -f1-3 "$data/cities.csv" >cities.csv
sed 1d "$data/golden/bbox_counts.csv" >windows.csv
windows=$(wc -l <windows.csv)

"$sdb" geo.sdb >out 2>&1 <<'END'
CREATE TABLE cities(id INTEGER PRIMARY KEY, x REAL, y REAL);
CREATE TABLE windows(i INTEGER PRIMARY KEY, x0 REAL, y0 REAL, x1 REAL, y1 REAL, n INT, ids INT);
.import --csv cities.csv cities
.import --csv windows.csv windows
CREATE TABLE places(id INTEGER PRIMARY KEY, g);
CREATE INDEX inserted ON places USING spatial(g);
INSERT INTO places SELECT id, ST_Point(x, y) FROM cities;
CREATE INDEX loaded ON places USING spatial(g);
CREATE INDEX cells ON places USING quadtree(g);
CREATE VIRTUAL TABLE boxes USING rtree(id, min_x, max_x, min_y, max_y, +x, +y);
INSERT INTO boxes SELECT id, x, x, y, y, x, y FROM cities;
END
is "$?:$(cat out)" "0:" "the cities are imported and indexed"
ok "there are windows" test "$windows" -gt 0

# expect_windows NAME JOIN
expect_windows()
{
    run "$sdb" geo.sdb "SELECT sum(agrees) FROM (SELECT count(id) = n AND total(id) = ids AS agrees
        FROM windows LEFT JOIN $2 GROUP BY i)"
    is "$out$err" "$windows" "$1: all $windows windows agree"
}

for index in inserted loaded cells; do
    expect_windows "index $index" \
        "places INDEXED BY $index ON ST_Intersects(g, ST_MakeEnvelope(x0, y0, x1, y1))"
done
expect_windows "rtree table" "boxes ON max_x >= x0 AND min_x <= x1 AND max_y >= y0 AND min_y <= y1
    AND x BETWEEN x0 AND x1 AND y BETWEEN y0 AND y1"

# nearest ACCESS: the 5 nearest cities to some of the windows.
nearest()
{
    run "$sdb" geo.sdb "SELECT (SELECT group_concat(id) FROM (SELECT id FROM places $1
        ORDER BY ST_DistanceSphere(g, ST_Point(x0, y0)), id LIMIT 5))
        FROM windows WHERE i <= $(test_count 10 500) AND abs(x0) <= 180 AND abs(y0) <= 90"
}

nearest "NOT INDEXED"
expected=$out
like "$expected" "*,*,*,*,*" "a full scan finds the nearest cities"
for index in inserted loaded cells; do
    nearest "INDEXED BY $index"
    is "$out$err" "$expected" "index $index: the same nearest cities"
done

run "$sdb" geo.sdb "PRAGMA integrity_check"
is "$out" ok "the indexes match their tables"
done_testing
