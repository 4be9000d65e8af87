# SPDX-License-Identifier: Apache-2.0
"""The data models in SQL: full text, vectors, series, geometry, JSON, documents and graphs."""
import itertools
from collections.abc import Iterator

from recording import Script, Step
from sql_tables import COMMON, TIMES, form, named, with_value

WORDS = "json_array('green', 'tea', 'black', 'coffee', 'brewing', 'water', 'kettle')"
SEARCHES = {"word": "tea", "both": "green tea", "or": "coffee OR kettle", "not": "tea NOT water",
            "phrase": '"green tea"', "prefix": "brew*", "column": "title: water",
            "near": "NEAR(tea water, 1)", "absent": "cocoa", "malformed": "tea AND"}
# @ is the table, and ?1 the search.
TEXT_QUERIES = named("""
rows: SELECT rowid FROM @ WHERE @ MATCH ?1
ranked: SELECT rowid, round(rank, 4) FROM @ WHERE @ MATCH ?1 ORDER BY rank, rowid LIMIT 3
weights: SELECT round(bm25(@, 5, 1), 4) FROM @ WHERE @ MATCH ?1 AND rowid < 9
highlight: SELECT highlight(@, 1, '[', ']') FROM @ WHERE @ MATCH ?1 AND rowid < 9
snippet: SELECT snippet(@, 1, '[', ']', '..', 2) FROM @ WHERE @ MATCH ?1 AND rowid < 9
join: SELECT label FROM @ JOIN tag ON tag.id = @.rowid WHERE @ MATCH ?1
subquery: SELECT label FROM tag WHERE id IN (SELECT rowid FROM @ WHERE @ MATCH ?1)
outer: SELECT label, round(rank, 4) FROM tag LEFT JOIN @ ON @.rowid = tag.id AND @ MATCH ?1
or: SELECT rowid FROM @ WHERE @ MATCH ?1 OR rowid = 2
delete: DELETE FROM @ WHERE @ MATCH ?1
""")

DISTANCES = ["l2_distance", "cosine_distance", "l1_distance", "vector_negative_inner_product"]
# @ is a distance function, and ?1 a vector.
VECTOR_QUERIES = named("""
value: SELECT round(@(v, ?1), 2) FROM item WHERE id = 5
nearest: SELECT id FROM item ORDER BY @(v, ?1) LIMIT 1
filtered: SELECT id FROM item WHERE id % 2 ORDER BY @(v, ?1) LIMIT 1
threshold: SELECT count(*) FROM item WHERE @(v, ?1) < 0.0001
""")

SERIES_QUERIES = named("""
hourly: SELECT time_bucket('1h', time) AS hour, host, avg(usage) FROM cpu GROUP BY hour, host
latest: SELECT host, last(usage, time), max(time) FROM cpu GROUP BY host
rate: SELECT host, increase(requests, time), round(rate(requests, time), 3) FROM cpu GROUP BY host
gaps: SELECT time_bucket_gapfill('6h', time) AS hour, locf(avg(usage)) FROM cpu
    WHERE host = 'web1' AND time >= '2024-01-31' AND time < '2024-02-02' GROUP BY hour
newest: SELECT time FROM cpu WHERE host = 'web0' ORDER BY time DESC LIMIT 2
max-or-zero: SELECT count(*) FROM cpu WHERE time > (SELECT coalesce(max(at), 0) FROM mark WHERE 0)
join-text: SELECT usage FROM mark JOIN cpu ON cpu.time = mark.at_text
join-untyped: SELECT usage FROM mark JOIN cpu ON cpu.time = mark.at_any
asof: SELECT usage FROM mark ASOF JOIN cpu ON mark.at >= cpu.time
copy: CREATE TABLE c AS SELECT * FROM cpu ; SELECT max(time), sum(usage) FROM c
overwrite: INSERT INTO cpu VALUES ('2024-01-31 10:00', 'web0', 1, 1) ; SELECT count(*) FROM cpu
delete: DELETE FROM cpu WHERE time < '2024-01-31 10:00' ; SELECT min(time) FROM cpu
""")

GEO_QUERIES = named("""
within: SELECT id FROM place WHERE ST_DWithin(g, ST_Point(2.1, 48.1), 3000)
nearest: SELECT id FROM place ORDER BY ST_Distance(g, ST_Point(2.101, 48.1)) LIMIT 1
distance: SELECT round(ST_Distance(g, ST_Point(2, 48))) FROM place WHERE id = 9
planar: SELECT round(ST_Distance(g::geometry, ST_Point(2, 48)), 4) FROM place WHERE id = 9
text: SELECT ST_AsText(g), ST_AsGeoJSON(g), ST_GeoHash(g, 6), ST_X(g) FROM place WHERE id = 25
area: SELECT ST_Area(ST_GeomFromText('POLYGON((0 0, 4 0, 4 3, 0 0))'))
malformed: SELECT ST_GeomFromText('POINT(1, 2)')
mercator: SELECT ST_AsText(ST_Transform(ST_SetSRID(ST_Point(2, 48), 4326), 3857), 0)
mercator-height: SELECT ST_AsText(ST_Transform(
    ST_SetSRID(ST_GeomFromText('POINT Z(2 48 35)'), 4326), 3857), 0)
rtree: CREATE VIRTUAL TABLE box USING rtree(id, x0, x1) ;
    INSERT INTO box SELECT id, id, id + 2 FROM place ; SELECT id FROM box WHERE x0 <= 9 AND x1 >= 9
""")

JSON_PATHS = {"number": "$.n", "text": "$.s", "array": "$.a", "last": "$.a[#-1]",
              "nested": "$.o.day", "true": "$.yes", "null": "$.none", "absent": "$.other"}
JSON_QUERIES = named("""
extract: SELECT json_extract(doc, ?1), doc -> ?1, doc ->> ?1, json_type(doc, ?1) FROM j
set: SELECT json_set(doc, ?1, 7), json_remove(doc, ?1) FROM j
each: SELECT key, value, type FROM j, json_each(doc, ?1)
arrow-equal: SELECT count(*) FROM j WHERE doc -> ?1 = 3
arrow-text: SELECT count(*) FROM j WHERE doc -> ?1 = '3'
arrow-greater: SELECT count(*) FROM j WHERE doc -> ?1 > 20
value-greater: SELECT count(*) FROM j WHERE doc ->> ?1 > 2
value-date: SELECT count(*) FROM j WHERE doc ->> ?1 = DATE '2024-01-31'
binary: SELECT json(jsonb_extract(jsonb(doc), '$')) ->> ?1 FROM j
""")

DOCUMENT_QUERIES = named("""
find: SELECT id FROM doc_find('book', '{"year": {"$gte": 2010}}')
array: SELECT id FROM doc_find('book', '{"tags": "b"}')
columns: SELECT id, doc ->> 'year' FROM book WHERE doc ->> 'year' < 2005
duplicate: INSERT INTO book(doc) VALUES ('{"_id": 1}')
delete: DELETE FROM book WHERE id = 2 ; SELECT count(*) FROM book
match: SELECT * FROM cypher('MATCH (a)-[:KNOWS]->(b) RETURN a.name AS a, b.name AS b')
paths: SELECT * FROM cypher('MATCH ({name: "Ann"})-[*]->(b) RETURN count(b) AS n')
merge: SELECT * FROM cypher('MERGE (p:Person {name: "Bob"}) SET p.age = 3 RETURN p.age AS age')
""")


def add_all(script: Script, queries: dict[str, str]) -> Script:
    for name, text in queries.items():
        script.add(name, text.split(" ; "), not text.startswith("SELECT"))
    return script


def full_text() -> Script:
    script = Script("text")
    script.add("setup", [
        "CREATE TABLE indexed_text(title TEXT, body TEXT)",
        "CREATE INDEX words ON indexed_text USING fulltext(title, body)",
        f"INSERT INTO indexed_text SELECT w ->> (value % 7), concat_ws(' ', w ->> (value % 5), "
        f"w ->> (value % 3 + 1), w ->> (value * value % 7)) "
        f"FROM (SELECT {WORDS} AS w), generate_series(1, 105)",
        "CREATE VIRTUAL TABLE fts5_text USING fts5(title, body, tokenize = 'porter')",
        "INSERT INTO fts5_text SELECT * FROM indexed_text",
        "CREATE VIRTUAL TABLE fts4_text USING fts4(title, body)",
        "INSERT INTO fts4_text SELECT * FROM indexed_text",
        "CREATE TABLE tag(id INTEGER PRIMARY KEY, label TEXT)",
        "INSERT INTO tag VALUES (1, 'a'), (5, 'b'), (10, 'c'), (999, 'd')"])
    for table in ["indexed_text", "fts5_text", "fts4_text"]:
        for (label, search), (name, query) in itertools.product(SEARCHES.items(),
                                                                TEXT_QUERIES.items()):
            if table != "fts4_text" or name in ("rows", "join", "subquery", "delete"):
                script.add(f"{table}/{label}/{name}", [Step(query.replace("@", table), [search])],
                           name == "delete")
    return script


def vectors(column: str, options: str) -> Script:
    script = Script(f"vector/{column.lower()}/{options.lower() or 'plain'}")
    script.add("setup", [
        f"CREATE TABLE item(id INTEGER PRIMARY KEY, v {column}(3)) {options}",
        "INSERT INTO item SELECT value, json_array(value, 100 - value, value * value % 17) "
        "FROM generate_series(1, 90)", "CREATE INDEX near ON item USING vector(v)"])
    targets = {"text": "[5, 95, 8]", "blob": {"hex": "0000a0400000be4200000041"}, "short": "[1, 2]",
               "null": None}
    for distance, (name, query) in itertools.product(DISTANCES, VECTOR_QUERIES.items()):
        for label, target in targets.items():
            if target is not None or "LIMIT" not in query:
                script.add(f"{distance}/{name}/{label}",
                           [Step(query.replace("@", distance), [target])])
    return add_all(script, {
        "read": "SELECT v, vector_extract(v), vector_dims(v) FROM item WHERE id = 5",
        "equal": "SELECT id FROM item WHERE v = '[5,95,8]'",
        "wrong-size": "INSERT INTO item VALUES (0, '[1, 2]')",
        "copy": "CREATE TABLE c AS SELECT * FROM item ; SELECT v FROM c WHERE id = 5"})


def series() -> Script:
    script = Script("series")
    script.add("setup", [
        "CREATE TABLE cpu(time TIMESTAMP, host TEXT, usage REAL, requests INTEGER) ENGINE = SERIES",
        "INSERT INTO cpu SELECT datetime('2024-01-31 06:00', (value * 30) || ' minutes'), "
        "'web' || (value % 2), value / 4.0, value * 10 FROM generate_series(1, 24)",
        "CREATE TABLE mark(at TIMESTAMP, at_text TEXT, at_any) TYPED",
        "INSERT INTO mark SELECT t, t, t FROM (SELECT '2024-01-31 10:00:00' AS t)"])
    for value, is_bound in itertools.product(TIMES + COMMON, [False, True]):
        for name, test in {"eq": "= $", "gt": "> $", "le": "<= $", "in": "IN ($)",
                           "hour-before": "> $ - 3600"}.items():
            script.add(f"time/{value}/{form(is_bound)}/{name}",
                       [with_value(f"SELECT count(*) FROM cpu WHERE time {test}", value, is_bound)])
        script.add(f"store/{value}/{form(is_bound)}", [
            with_value("INSERT INTO cpu VALUES ($, 'new', 1, 1)", value, is_bound),
            "SELECT time FROM cpu WHERE host = 'new' AND time < '2025-01-01'"], True)
    return add_all(script, SERIES_QUERIES)


def geometry() -> Script:
    script = Script("geo")
    script.add("setup", [
        "CREATE TABLE place(id INTEGER PRIMARY KEY, g geography)",
        "CREATE INDEX place_g ON place USING spatial(g)",
        "INSERT INTO place SELECT value, ST_Point(2 + value / 100.0, 48 + value / 100.0) "
        "FROM generate_series(1, 200)"])
    return add_all(script, GEO_QUERIES)


def json_values(options: str) -> Script:
    script = Script(f"json/{options.lower() or 'plain'}")
    script.add("setup", [
        f"CREATE TABLE j(doc JSON) {options}",
        """INSERT INTO j VALUES ('{"n": 3, "s": "x", "a": [1, 2.5], "o": {"day": "2024-01-31"}, """
        """"yes": true, "none": null}')"""])
    for (label, path), (name, query) in itertools.product(JSON_PATHS.items(), JSON_QUERIES.items()):
        script.add(f"{label}/{name}", [Step(query, [path])])
    return script


def documents() -> Script:
    script = Script("document")
    script.add("setup", [
        "CREATE VIRTUAL TABLE book USING collection",
        "INSERT INTO book(doc) SELECT json_object('_id', value, 'year', 2000 + value, "
        "'tags', json_array('a', char(97 + value % 3))) FROM generate_series(1, 12)",
        """SELECT * FROM cypher('CREATE (:Person {name: "Ann"})-[:KNOWS]->"""
        """(:Person {name: "Bob"})-[:KNOWS]->(c:Person {name: "Cy"}) RETURN c.name AS name')"""])
    return add_all(script, DOCUMENT_QUERIES)


def scripts() -> Iterator[Script]:
    yield from [full_text(), series(), geometry(), documents()]
    yield from map(json_values, ["", "STRICT", "TYPED"])
    for column, options in itertools.product(["VECTOR", "HALFVEC", "INT8VEC"], ["", "STRICT"]):
        yield vectors(column, options)
