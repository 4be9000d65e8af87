# SPDX-License-Identifier: Apache-2.0
"""suite.py SDB DATA: runs outside geo data through the sdb shell, and prints TAP.

DATA holds cities.csv, countries-110m.geojson, golden/ and the XML test cases of GEOS in geos-xml/.
Each check is an SQL expression and a test of its value. XML cases that sdb cannot express are
counted by reason.
"""
import collections
import csv
import json
import math
import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path

SDB, DATA = sys.argv[1], Path(sys.argv[2])
FULL = os.environ.get("SDB_TEST_FULL") == "1"
MALFORMED = re.compile("a ring must|a ring needs|a line needs|have holes|(?i:nan|inf).*a number")
left_out = collections.Counter()
groups = 0
failed_groups = 0


def quote(text):
    return "'" + text.replace("'", "''") + "'"


def evaluate(expressions, setup=""):
    """Returns a pair for each expression: its value as text or None, and its error message."""
    setup = ".bail off\n" + setup
    script = setup + "".join(f"SELECT {i}, {e};\n" for i, e in enumerate(expressions))
    done = subprocess.run([SDB, ":memory:"], input=script, capture_output=True, encoding="utf-8")
    if done.returncode not in (0, 1):
        sys.exit(f"Bail out! sdb ended with status {done.returncode}: {done.stderr[-500:]}")
    values = dict(line.split("|", 1) for line in done.stdout.splitlines())
    errors = dict(re.findall(r"^sdb: .*?: line (\d+): (.*)", done.stderr, re.MULTILINE))
    first = setup.count("\n") + 1
    return [(values.get(str(i)), errors.get(str(first + i), "")) for i in range(len(expressions))]


def run(name, checks, setup=""):
    """Reports one TAP line for a list of (expression, test). A test returns a bool or a reason."""
    global groups, failed_groups
    passed, failures = 0, []
    for (expression, test), (value, error) in zip(checks, evaluate([c[0] for c in checks], setup)):
        if expression.startswith("ST_IsValid(") and MALFORMED.search(error):
            value = "0"  # sdb refuses these geometries when it reads them
        verdict = value is not None and test(value)
        if isinstance(verdict, str):
            left_out[verdict] += 1
        elif verdict:
            passed += 1
        else:
            failures.append(f"{expression[:400]} returned {(value or error)[:300]}")
    if not passed and not failures:
        return
    groups += 1
    failed_groups += bool(failures)
    print(f"{'not ok' if failures else 'ok'} {groups} - {name}: {passed} of "
          f"{passed + len(failures)}")
    for line in failures[:5]:
        print("#", line[:800])


def equals(wanted):
    return lambda value: value == wanted


def near(wanted, tolerance):
    return lambda value: bool(value) and abs(float(value) - wanted) <= tolerance


# ---- golden files and countries ------------------------------------------------------------------

def golden_rows(name):
    with open(DATA / "golden" / name, encoding="utf-8") as file:
        return list(csv.DictReader(file))


def check_golden(cities):
    checks = []
    for row in golden_rows("distance_pairs.csv"):
        points = ", ".join("ST_Point(%s, %s)" % cities[row[end]] for end in "ab")
        checks.append((f"ST_DistanceSphere({points})", near(float(row["sphere_m"]), 1e-6)))
        checks.append((f"ST_DistanceSpheroid({points})", near(float(row["spheroid_m"]), 1e-6)))
    run("distances within a micrometre", checks)
    run("geohashes", [(f"ST_GeoHash(ST_Point({row['x']}, {row['y']}), {n})", equals(row[f"gh{n}"]))
                      for row in golden_rows("geohash12.csv") for n in (12, 5)])


def contains(geometry, x, y):
    """The even-odd rule, as a model for ST_Contains."""
    polygons = geometry["coordinates"]
    if geometry["type"] == "Polygon":
        polygons = [polygons]
    return sum((ay > y) != (by > y) and x < ax + (y - ay) / (by - ay) * (bx - ax)
               for polygon in polygons for ring in polygon
               for (ax, ay), (bx, by) in zip(ring, ring[1:])) % 2


def check_countries(cities):
    path = DATA / "countries-110m.geojson"
    geometries = [f["geometry"] for f in json.loads(path.read_text("utf-8"))["features"]]
    sample = [tuple(map(float, p)) for p in list(cities.values())[::20 if FULL else 400]]
    setup = ("CREATE TABLE country AS SELECT key AS id, ST_GeomFromGeoJSON(value) AS g FROM "
             f"json_each(CAST(readfile({quote(str(path))}) AS TEXT), '$.features');\n"
             "CREATE TABLE city(g); INSERT INTO city VALUES "
             + ",".join("(ST_Point(%r, %r))" % p for p in sample) + ";\n")
    trips, counts = [], []
    for i, geometry in enumerate(geometries):
        trips.append((f"ST_AsGeoJSON(ST_GeomFromEWKT(ST_AsEWKT(g))) FROM country WHERE id = {i}",
                      lambda value, wanted=geometry: json.loads(value) == wanted))
        counts.append((f"count(*) FROM country c, city WHERE id = {i} AND ST_Contains(c.g, city.g)",
                       equals(str(sum(contains(geometry, x, y) for x, y in sample)))))
    run("countries survive GeoJSON, EWKT and GeoJSON unchanged", trips, setup)
    run(f"countries contain the right ones of {len(sample)} cities", counts, setup)


# ---- the XML cases of GEOS -----------------------------------------------------------------------

PREDICATES = {name.lower(): "ST_" + name for name in
              "Intersects Disjoint Contains Within Covers CoveredBy Touches Crosses Overlaps Equals"
              .split()}
PREDICATES["equalstopo"] = "ST_Equals"
OVERLAYS = {name.lower() + suffix: "ST_" + name for suffix in ("", "ng")
            for name in "Intersection Union Difference SymDifference".split()}
UNARY = {"convexhull": "ST_ConvexHull", "getboundary": "ST_Boundary"}
NUMBER = r"[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?"


def vertices(text):
    return [(float(x), float(y)) for x, y in re.findall(rf"({NUMBER})\s+({NUMBER})[^,)]*", text)]


def type_of(text):
    """Versions of GEOS differ in whether a result with one member keeps its MULTI form."""
    return re.match(r"\s*(?:MULTI)?([A-Z]*)", text.upper()).group(1)


def same_geometry(call, wanted, rounds):
    """The same type, and the same vertices up to rounding or the same set of points."""
    def test(value):
        got = vertices(value)
        if rounds and any(c != round(c) for vertex in got for c in vertex):
            return "the expected result is rounded to a fixed precision model"
        if type_of(value) != type_of(wanted):
            return False
        ours, theirs = ({(f"{x:.10g}", f"{y:.10g}") for x, y in v} for v in (got, vertices(wanted)))
        a, b = quote(value.split("|")[0]), quote(wanted)
        if ours == theirs:
            return value.endswith("|1")
        return evaluate([f"ST_Equals({a}, {b})"])[0][0] == "1"
    sizes = " AND ".join(f"abs({f}(g) - {f}(w)) <= 1e-9 * (1 + {f}(w))"
                         for f in ("ST_Area", "ST_Length", "ST_Perimeter"))
    return (f"ST_AsText(g), {sizes} FROM (SELECT {call} AS g, {quote(wanted)} AS w)", test)


def same_buffer(call, wanted):
    """Implementations may place the vertices of an arc differently, so compare the areas."""
    wanted = quote(wanted)
    return (f"ST_Area(ST_SymDifference({call}, {wanted})) <= ST_Area({wanted}) / 100", equals("1"))


def same_centroid(a, wanted):
    def test(value):
        got, expected = vertices(value), vertices(wanted)
        return len(got) == len(expected) and all(
            math.dist(p, q) <= 1e-12 * (1 + math.hypot(*q)) for p, q in zip(got, expected))
    return (f"ST_AsText(ST_Centroid({a}))", test)


def implied_by(matrix, a, b):
    """The predicates that a complete matrix decides; they take other code paths than ST_Relate."""
    meets = any(matrix[i] != "F" for i in (0, 1, 3, 4))
    b_in_a, a_in_b = matrix[6:8] == "FF", matrix[2] + matrix[5] == "FF"
    truths = {"Intersects": meets, "Covers": meets and b_in_a, "CoveredBy": meets and a_in_b,
              "Contains": matrix[0] != "F" and b_in_a, "Within": matrix[0] != "F" and a_in_b,
              "Touches": meets and matrix[0] == "F"}
    return [(f"ST_{name}({a}, {b})", equals(str(int(truth)))) for name, truth in truths.items()]


def checks_of(op, case, rounds):
    """Returns the checks for one <op>, or the reason to leave it out."""
    name, wanted = op.get("name").lower(), " ".join((op.text or "").split())
    texts = [" ".join((case.findtext(op.get(arg, "-").strip().lower()) or "").split())
             if op.get(arg, "").strip().lower() in ("a", "b") else "" for arg in ("arg1", "arg2")]
    a, b = map(quote, texts)
    truth = equals("1" if wanted.lower() == "true" else "0")
    if "LINEARRING" in " ".join(texts + [wanted]).upper():
        return "LINEARRING is not a type of WKB"
    if any(text.count("(") != text.count(")") for text in texts + [wanted]):
        return "the WKT of the case has unbalanced parentheses"
    if name == "isvalid":
        return [(f"ST_IsValid({a})", truth)]
    if name in PREDICATES:
        return [(f"{PREDICATES[name]}({a}, {b})", truth)]
    if name == "relate":
        pattern = op.get("arg3").strip()
        complete = wanted == "true" and re.fullmatch("[F012]{9}", pattern)
        return ([(f"ST_Relate({a}, {b}, {quote(pattern)})", truth)]
                + (implied_by(pattern, a, b) if complete else []))
    if name == "iswithindistance":
        return [(f"ST_DWithin({a}, {b}, {op.get('arg3')})", truth)]
    if name == "distance":
        if "EMPTY" in texts[0].split()[1:2] + texts[1].split()[1:2]:
            return "the distance to an empty geometry is NULL, as in PostGIS"
        return [(f"ST_Distance({a}, {b})", near(float(wanted), 1e-12 * (1 + float(wanted))))]
    if name == "getcentroid":
        return [same_centroid(a, wanted)]
    if name in ("buffer", "buffermitredjoin"):
        style = "" if name == "buffer" else ", 'join=mitre'"
        return [same_buffer(f"ST_Buffer({a}, {op.get('arg2')}{style})", wanted)]
    if name in ("union", "unionng") and not texts[1]:
        return [same_geometry(f"ST_UnaryUnion({a})", wanted, rounds)]
    if name in OVERLAYS:
        return [same_geometry(f"{OVERLAYS[name]}({a}, {b})", wanted, rounds)]
    if name in UNARY:
        return [same_geometry(f"{UNARY[name]}({a})", wanted, False)]
    return f"sdb has no {op.get('name')}"


def check_xml(path):
    root = ElementTree.fromstring(path.read_bytes().lstrip())
    model = root.find("precisionModel")
    rounds = model is not None and model.get("scale") is not None
    checks = []
    for case in root.iter("case"):
        for op in case.iter("op"):
            found = checks_of(op, case, rounds)
            if isinstance(found, str):
                left_out[found] += 1
            else:
                checks += found
    if checks:
        run(path.name, checks)


def main():
    with open(DATA / "cities.csv", encoding="utf-8") as file:
        cities = {row[0]: (row[1], row[2]) for row in csv.reader(file)}
    check_golden(cities)
    check_countries(cities)
    error = evaluate(["ST_IsValid('LINESTRING(0 0,1 1)')"])[0][1]
    if "needs" in error and "GEOS" in error:
        print("# the XML cases are left out:", error)
    else:
        for path in sorted((DATA / "geos-xml").rglob("*.xml")):
            check_xml(path)
    for reason, count in left_out.most_common():
        print(f"# left out {count}: {reason}")
    print(f"1..{groups}")
    return 1 if failed_groups else 0


sys.exit(main())
