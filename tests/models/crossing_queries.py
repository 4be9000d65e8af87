# SPDX-License-Identifier: Apache-2.0
"""What each model is asked about crossing_data.py's rows, its answers, and the refusals.

In a step, @ is the source as it stands in FROM, and $ is a name of that source for new objects.
An answer has ; between rows and | between columns, and its numbers are compared by value.
It may be a dictionary by the kind of table.
"""
from collections import namedtuple

from crossing_data import ROWS

Step = namedtuple("Step", "name sql answer")

NEAR = "'[1, 0.25, 0]'"
PARIS = "ST_Point(2.35, 48.85)"
HOURS = "time >= '2024-05-01 00:00:00' AND time < '2024-05-01 06:00:00'"
GRID = 'WITH "sdb grid"(c0, c1, c2) AS (SELECT id, price, time FROM @) SELECT {} FROM "sdb grid"'

# These work on every source.
QUERIES = [
    Step("columns: groups", "SELECT site, count(*), count(price), sum(price), max(price), "
         "avg(hits) FROM @ GROUP BY site ORDER BY site",
         "north|3|3|119.75|100|83.333333;south|4|3|24.25|20|5050"),
    Step("columns: filter", "SELECT id FROM @ WHERE price > 9.5 AND time < '2024-05-01 04:00:00' "
         "ORDER BY price DESC", "5;2"),
    Step("columns: window", "SELECT id, sum(price) OVER (PARTITION BY site ORDER BY time) FROM @ "
         "WHERE id < 6 ORDER BY id", "1|9.5;2|19.75;3|119.75;4|0.75;5|20.75"),
    Step("series: buckets", "SELECT time_bucket('2h', time) AS h, count(*) FROM @ GROUP BY h "
         "ORDER BY h", "2024-05-01 00:00:00|2;2024-05-01 02:00:00|4;2024-05-01 04:00:00|1"),
    Step("series: one bucket", "SELECT count(*) FROM @ "
         "WHERE time_bucket('1d', time) = '2024-05-01'", "7"),
    Step("series: counters", "SELECT site, increase(hits, time), rate(hits, time) * 3600, "
         "first(price, time), last(price, time) "
         "FROM (SELECT DISTINCT site, time, hits, price FROM @) GROUP BY site ORDER BY site",
         "north|50|16.666667|9.5|100;south|90|90|0.75|3.5"),
    Step("series: last by price", "SELECT last(id, price), max(epoch_ns(time)) % 1000000007 FROM @",
         f"3|{1714536600 * 10**9 % 1000000007}"),
    Step("series: gaps", "SELECT count(*), locf(max(hits)), interpolate(min(price)) FROM @ "
         f"WHERE site = 'north' AND {HOURS} GROUP BY time_bucket_gapfill('1h', time)",
         "||;2|130|9.5;|130|39.666667;|130|69.833333;1|20|100;|20|"),
    Step("series: gaps by site", "SELECT site, count(*) FROM (SELECT site, "
         f"time_bucket_gapfill('1h', time) AS h FROM @ WHERE {HOURS} GROUP BY h, site) "
         "WHERE h >= '2024-05-01 01:00:00' GROUP BY site ORDER BY site", "north|5;south|5"),
    Step("geo: distance", "SELECT id FROM @ WHERE "
         f"ST_DWithin(ST_Point(lon, lat)::geography, {PARIS}, 20000) ORDER BY id", "1;5"),
    Step("geo: text", "SELECT id, ST_X(shape) FROM @ "
         "WHERE ST_Intersects(shape, ST_MakeEnvelope(-1, 48.6, 3, 52)) ORDER BY id",
         "1|2.25;3|-0.25;5|2.375"),
    Step("vector: nearest", f"SELECT id, embedding <-> {NEAR} AS d FROM @ "
         "ORDER BY d NULLS LAST LIMIT 2", "1|0.25;2|0.353553"),
    Step("vector: forms", "SELECT vector_dims(embedding), vector_extract(vector(embedding)) "
         "FROM @ WHERE id = 2", "3|[0.75,0.5,0]"),
    Step("json: members", "SELECT attrs ->> 'kind' AS k, sum(CAST(attrs ->> 'stars' AS INTEGER)) "
         "FROM @ WHERE attrs IS NOT NULL GROUP BY k ORDER BY k", "coffee|3;tea|8;trip|14"),
    Step("json: elements", "SELECT sum(e.value) FROM (SELECT embedding FROM @) AS t, "
         "json_each(t.embedding) AS e", "5.5"),
    Step("documents: filter", "SELECT id FROM @ "
         """WHERE doc_match(attrs, '{"stars": {"$gt": 3}}') ORDER BY id""", "1;3;4"),
    Step("documents: update", """SELECT doc_update(attrs, '{"$inc": {"stars": 1}}') ->> 'stars' """
         "FROM @ WHERE id = 3", "11"),
    # In SQLite's dialect, json_object() writes a stored DECIMAL as a string.
    Step("documents: copy", "CREATE VIRTUAL TABLE $_docs USING collection; "
         """INSERT INTO $_docs(command, doc) VALUES ('create_index', '{"key": {"price": 1}}'); """
         "/* sdb:standard */ INSERT INTO $_docs(doc) SELECT json_object('_id', id, "
         "'price', price, 'attrs', json(attrs)) FROM @; "
         "SELECT body FROM @ JOIN (SELECT id AS found FROM "
         """$_docs('{"price": {"$gt": 9.5}, "attrs.kind": "tea"}')) ON found = id""",
         "black tea with milk"),
    Step("graph: copy", "CREATE VIRTUAL TABLE $_graph USING graph; "
         "INSERT INTO $_graph(id, properties) SELECT id, json_object('price', price) FROM @; "
         "INSERT INTO $_graph(type, source, target) SELECT 'HAS', parent, id FROM @ "
         "WHERE parent IS NOT NULL; SELECT id, depth FROM @ "
         "JOIN (SELECT node, depth FROM graph_bfs('$_graph', 2)) ON node = id ORDER BY id",
         "2|0;4|1;5|2;6|2"),
    Step("text: no index", "SELECT id FROM @ WHERE body MATCH 'tea'", None),
    Step("text: copy", "CREATE VIRTUAL TABLE $_words USING fts5(body); "
         "INSERT INTO $_words(rowid, body) SELECT id, body FROM @; SELECT id FROM @ "
         "WHERE id IN (SELECT rowid FROM $_words('cafe OR milk')) ORDER BY id", "2;6"),
    Step("view: on demand", "CREATE MATERIALIZED VIEW $_kept REFRESH ON DEMAND AS SELECT site, "
         "sum(price) AS total, increase(hits, time) "
         "FROM (SELECT DISTINCT site, time, hits, price FROM @) GROUP BY site; "
         "SELECT * FROM $_kept WHERE total > 25", "north|119.75|50"),
    # The queries of the console's series panel and of its grid.
    Step("console: time range", "SELECT unixepoch(min(time)), unixepoch(max(time)) FROM @",
         "1714525800|1714536600"),
    Step("console: chart", "SELECT unixepoch(time_bucket('3600s', time)), avg(price) + 0.0, "
         "total(hits) + 0.0 FROM @ WHERE time >= datetime(1714525800, 'unixepoch') "
         "AND site IS 'north' GROUP BY 1 ORDER BY 1", "1714525200|9.875|230;1714536000|100|20"),
    Step("console: page", GRID.format("c0") + " WHERE c1 >= 9.5 AND "
         "instr(lower(CAST(c2 AS TEXT)), '0:00') > 0 ORDER BY c1 DESC NULLS LAST, c0 "
         "LIMIT 2 OFFSET 1", "5;2"),
    Step("console: summary", GRID.format(
        "count(*) - count(c1), count(DISTINCT c1), min(c1), max(c2), "
        "avg(TRY_CAST(CAST(c1 AS TEXT) AS DOUBLE))"), "1|6|0.75|2024-05-01 04:10:00|24")]

EXPORTED = ";".join("|".join("" if v is None else str(v) for v in (
    r.id, r.time, r.body, r.price, r.lon, r.embedding and r.embedding[0],
    r.attrs and r.attrs["stars"])) for r in ROWS)
READ_EXPORT = ("SELECT id, time, body, price, ST_X(shape), inner_product(embedding, '[1, 0, 0]'), "
               "attrs ->> 'stars' FROM {} ORDER BY id")
QUERIES += [Step(f"export: {extension}",
                 f"COPY (SELECT * FROM @) TO '$.{extension}'; " +
                 READ_EXPORT.format(f"'$.{extension}'"), EXPORTED)
            for extension in ("csv", "jsonl", "parquet", "xlsx")]

WITHIN = f"SELECT id FROM @ WHERE ST_DWithin(place, {PARIS}, 20000) ORDER BY id"
NEAREST = f"SELECT id FROM @ {{}} ORDER BY cosine_distance(meaning, {NEAR}) NULLS LAST LIMIT 3"
NULL_LAST = ("/* sdb:standard */ SELECT id FROM @ INDEXED BY $_meaning "
             f"ORDER BY cosine_distance(meaning, {NEAR}) LIMIT 9")
MATCH = "SELECT id, highlight(@, 0, '[', ']') FROM @ WHERE @ MATCH 'walks' ORDER BY id"
TOTALS = "SELECT * FROM $_totals ORDER BY site"


def copied(column, result):
    """A column keeps its meaning in a copy of the table, and in a view of a join."""
    return (f"/* sdb:standard */ CREATE TABLE $_{column}_copy AS SELECT * FROM @; "
            f"CREATE VIEW $_{column}_view AS SELECT id, {column} FROM @ JOIN sites USING (site); "
            f"SELECT {result} FROM $_{column}_copy WHERE id = 1; "
            f"SELECT {result} FROM $_{column}_view WHERE id = 1")


# These change a table. A chain ends at its first refusal. A plan need only contain its answer.
CHAINS = [
    [Step("geo: column", "ALTER TABLE @ ADD COLUMN place geography; "
          "UPDATE @ SET place = ST_Point(lon, lat)", ""),
     Step("geo: scan", WITHIN, "1;5"),
     Step("geo: copied", copied("place", f"round(ST_Distance(place, {PARIS}) / 1000)"), "13;13"),
     Step("geo: index", "CREATE INDEX $_place ON @ USING spatial(place)", ""),
     Step("geo: search", WITHIN, "1;5"),
     Step("geo: plan", "EXPLAIN QUERY PLAN " + WITHIN.replace("@", "@ INDEXED BY $_place"),
          "$_place"),
     Step("geo: metres", f"SELECT id, round(ST_Distance(place, {PARIS}) / 1000) FROM @ "
          f"INDEXED BY $_place WHERE ST_DWithin(place, {PARIS}, 20000) ORDER BY id", "1|13;5|3")],
    [Step("vector: column", "ALTER TABLE @ ADD COLUMN meaning VECTOR(3); "
          "UPDATE @ SET meaning = embedding", ""),
     Step("vector: scan", NEAREST.format(""), "1;2;5"),
     Step("vector: copied", copied("meaning", f"meaning <-> {NEAR}"), "0.25;0.25"),
     Step("vector: equal", "SELECT id FROM $_meaning_copy WHERE meaning = '[1.0, 0.0, 0.0]' OR "
          "meaning = '[1.0,0.0,0.0]'", "1"),
     Step("vector: index", "CREATE INDEX $_meaning ON @ USING vector(meaning)", ""),
     Step("vector: search", NEAREST.format("INDEXED BY $_meaning"), "1;2;5"),
     Step("vector: plan", "EXPLAIN QUERY PLAN " + NEAREST.format("INDEXED BY $_meaning"),
          "USING VECTOR INDEX"),
     Step("vector: NULL is last", NULL_LAST, "1;2;5;3;4;6;7"),
     Step("vector: its plan", NULL_LAST.replace("SELECT", "EXPLAIN QUERY PLAN SELECT"),
          "USING VECTOR INDEX")],
    [Step("text: index", "CREATE INDEX $_body ON @ USING fulltext(body) "
          "WITH (tokenize = 'english')", ""),
     Step("text: search", MATCH, "3|[walking] by the river;4|a [walk] for tea"),
     Step("text: with series", "SELECT count(*) FROM @ WHERE body MATCH 'tea' AND "
          f"{HOURS} GROUP BY time_bucket_gapfill('2h', time)", "2;1;")],
    [Step("json: index", "CREATE INDEX $_kind ON @((attrs ->> 'kind'))", ""),
     Step("json: search", "SELECT id FROM @ INDEXED BY $_kind WHERE attrs ->> 'kind' = 'trip' "
          "ORDER BY id", "3;4")],
    [Step("series: rollup", "CREATE VIRTUAL TABLE $_hourly USING series_rollup(@, '1h')", ""),
     Step("series: rolled up", "SELECT increase(hits, time) FROM @", "140")],
    [Step("view: current", "CREATE MATERIALIZED VIEW $_totals AS SELECT site, count(*), "
          f"sum(price), max(time) FROM @ JOIN sites USING (site) GROUP BY site; {TOTALS}",
          "north|3|119.75|2024-05-01 04:10:00;south|4|24.25|2024-05-01 03:50:00"),
     Step("view: follows", f"BEGIN; DELETE FROM @ WHERE id IN (3, 7); {TOTALS}; ROLLBACK",
          "north|2|19.75|2024-05-01 01:40:00;south|3|24.25|2024-05-01 03:20:00")],
    [Step("console: engine", "PRAGMA table_engine(@)",
          {"row": "main|@|btree", "column": "main|@|column", "series": "main|@|series"})],
    [Step("console: edit", "BEGIN; UPDATE @ SET hits = 1 WHERE id = 2 AND "
          "price IS '10.25' COLLATE BINARY AND time IS '2024-05-01 01:40:00' COLLATE BINARY; "
          "SELECT changes(); ROLLBACK", "1")]]

# (steps, kinds of table, part of the message). Each must occur wherever it applies.
REFUSALS = [
    ("geo: index|vector: index|text: index|json: index", "column series", "index"),
    ("text: no index", "row column series file query", "MATCH"),
    ("view: on demand", "file", "cannot read files"),
    ("series: rollup", "row column", "no such series table"),
    ("view: current", "column series", "not an ordinary row table")]
