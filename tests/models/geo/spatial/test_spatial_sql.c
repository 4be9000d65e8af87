/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_spatial_sql.c: the index methods spatial and quadtree. Random queries must return the same
 * rows with the index as without it.
 */
#include <stdarg.h>

#include "engine/base/clock.h"
#include "tests/models/geo/spatial/spatial_sql.h"
#include "tests/sql/sql_memory.h"

static const char *const methods[] = {
    "spatial(g)", "quadtree(g)",
    "quadtree(g) WITH (min_x = -1, max_x = 100.5, min_y = 0, max_y = 7)"};

const char *format(const char *pattern, ...)
{
    static char texts[16][1024];
    static unsigned next;
    char *text = texts[next++ % 16];
    va_list args;

    va_start(args, pattern);
    ck_assert_int_lt(vsnprintf(text, sizeof *texts, pattern, args), sizeof *texts);
    va_end(args);
    return text;
}

/* Often near the antimeridian, a pole or one crowded spot. */
static void random_position(uint64_t *random, double *x, double *y)
{
    uint64_t kind = random_below(random, 8);

    *x = (double)random_below(random, 3601) / 10 - 180;
    *y = (double)random_below(random, 1801) / 10 - 90;
    if (kind < 2) *x = (kind ? 1 : -1) * (180 - (double)random_below(random, 30) / 10);
    if (kind == 2) *y = (*y < 0 ? -1 : 1) * (90 - (double)random_below(random, 30) / 10);
    if (kind == 3) *x = *y = 5 + (double)random_below(random, 2) * 1e-9;
}

static const char *random_geometry(uint64_t *random, bool points_only)
{
    uint64_t kind = random_below(random, 40);
    double x, y, x2, y2;

    random_position(random, &x, &y);
    random_position(random, &x2, &y2);
    if (kind == 0) return "NULL";
    if (kind == 1) return "'POINT EMPTY'";
    if (kind < 8) return format("'POINT(%.12g %.12g)'", x, y);
    if (kind < 20 || points_only) return format("ST_Point(%.12g, %.12g)", x, y);
    if (kind < 24) return format("'MULTIPOINT(%.12g %.12g, %.12g %.12g)'", x, y, x2, y2);
    x2 = x * 0.8 + 1;
    y2 = y * 0.7 + 1;
    if (kind < 32) return format("'LINESTRING(%.12g %.12g, %.12g %.12g)'", x, y, x2, y2);
    return format("'POLYGON((%.12g %.12g, %.12g %.12g, %.12g %.12g, %.12g %.12g))'", x, y, x2, y,
                  x2, y2, x, y);
}

/* `rest` follows FROM t. */
static void expect_same(const char *columns, const char *rest)
{
    const char *scan = format("SELECT %s FROM t NOT INDEXED %s", columns, rest);
    char *expected = strdup(sql_rows(sql, scan));
    const char *indexed = format("SELECT %s FROM t INDEXED BY i %s", columns, rest);
    const char *found = sql_rows(sql, indexed);

    ck_assert_msg(!strstr(expected, "SDB_") && !strcmp(found, expected), "%s:\n%.900s\n%.900s",
                  indexed, found, expected);
    free(expected);
}

static void compare_predicate(uint64_t *random)
{
#ifdef HAVE_GEOS
    static const char *const names[] = {"Intersects", "Contains", "Within",   "Covers", "CoveredBy",
                                        "Touches",    "Crosses",  "Overlaps", "Equals"};
#else
    static const char *const names[] = {"Intersects"};
#endif
    static const char *const radii[] = {"0", "12.5", "'40'", "NULL", "9e5, 0", "2e6, 1", "3e7, 0"};
    const char *other = random_geometry(random, false);
    const char *pair = format(random_below(random, 2) ? "g, %s" : "%s, g", other);

    if (random_below(random, 2))
        expect_same("id", format("WHERE ST_%s(%s) ORDER BY +id",
                                 names[random_below(random, sizeof names / sizeof *names)], pair));
    else
        expect_same("id", format("WHERE ST_DWithin(%s, %s) ORDER BY +id", pair,
                                 radii[random_below(random, sizeof radii / sizeof *radii)]));
}

static void compare_nearest(uint64_t *random)
{
    static const char *const forms[] = {"ST_Distance(%s)", "ST_Distance(%s)",
                                        "ST_DistanceSphere(%s)", "ST_DistanceSpheroid(%s)",
                                        "ST_Distance(%s, 0)"};
    const char *other = random_geometry(random, random_below(random, 3));
    const char *call = format(forms[random_below(random, sizeof forms / sizeof *forms)],
                              format(random_below(random, 2) ? "g, %s" : "%s, g", other));
    const char *where = random_below(random, 3) ? "" : "WHERE id % 3";
    const char *nulls = random_below(random, 2) ? "NULLS FIRST" : "";
    bool has_tiebreak = random_below(random, 2);

    expect_same(has_tiebreak ? format("id, %s", call) : call,
                format("%s ORDER BY %s %s %s LIMIT %d", where, call, nulls,
                       has_tiebreak ? ", id DESC" : "", random_below(random, 8) ? 25 : 1000));
}

static void change_rows(uint64_t *random, bool points_only)
{
    const char *g = random_geometry(random, points_only);
    unsigned id = (unsigned)random_below(random, 300);

    switch (random_below(random, 5)) {
    case 0: DO(format("DELETE FROM t WHERE id = %u", id)); break;
    case 1: DO(format("UPDATE t SET g = %s WHERE id %% 100 = %u", g, id % 100)); break;
    case 2: BALKS(format("INSERT INTO t(g) VALUES (%s), ('POINT(1 x)')", g), "SDB_INVALID"); break;
    case 3:
        DO(format("SAVEPOINT s; DELETE FROM t WHERE id > %u", id));
        compare_predicate(random);
        DO("ROLLBACK TO s; RELEASE s");
        break;
    default: DO(format("INSERT OR REPLACE INTO t VALUES (%u, %s)", id, g));
    }
}

START_TEST(indexed_queries_equal_full_scans)
{
    uint64_t random = suite_seed("indexed_queries", 1) * 4 + (uint64_t)_i;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, g)");
    for (int i = 0; i < 260; i++) {
        if (i == 200) DO(format("CREATE INDEX i ON t USING %s", methods[_i]));
        DO(format("INSERT INTO t(g) VALUES (%s)", random_geometry(&random, _i)));
    }
    for (unsigned round = 0; round < suite_counts(40, 100, 1200); round++) {
        if (round % 20 == 10) DO("BEGIN");
        change_rows(&random, _i);
        compare_predicate(&random);
        compare_nearest(&random);
        if (round % 20 == 19) DO(round % 40 == 19 ? "COMMIT" : "ROLLBACK");
    }
    GIVES("PRAGMA integrity_check", "ok");
    DO("REINDEX i");
    GIVES("PRAGMA integrity_check", "ok");
    DO("DELETE FROM t; INSERT INTO t VALUES (1, NULL), (2, 'POINT(1 2)')");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

/* 100 by 50 points at whole degrees; the id of (x, y) is 100 y + x. */
static void create_grid(const char *method)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, g);"
       "WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < 4999) "
       "INSERT INTO t SELECT i, ST_Point(i % 100, i / 100) FROM n");
    DO(format("CREATE INDEX i ON t USING %s", method));
}

static void expect_indexed(const char *query, const char *rows)
{
    const char *plan = sql_rows(sql, format("EXPLAIN %s", query));

    ck_assert_msg(strstr(plan, "st_") || strstr(plan, "nearest first"), "%s: %s", query, plan);
    GIVES(query, rows);
}

START_TEST(the_planner_chooses_the_index)
{
    create_grid(methods[_i]);
    expect_indexed("SELECT sum(id) FROM t WHERE ST_Intersects(g, ST_MakeEnvelope(1, 1, 2, 2))",
                   "606");
    expect_indexed("SELECT id FROM t ORDER BY ST_Distance(g, ST_Point(3.1, 4.2)) LIMIT 3",
                   "403;503;404");
    DO("CREATE TABLE zones(name, area); INSERT INTO zones VALUES "
       "('a', ST_MakeEnvelope(0.5, 0.5, 3.5, 2.5)), ('b', ST_MakeEnvelope(-9, -9, -8, -8))");
    expect_indexed("SELECT name, count(id) FROM zones LEFT JOIN t ON ST_Contains(area, g) "
                   "GROUP BY name", "a|6;b|0");
    expect_indexed("SELECT count(*) FROM t a, t b WHERE a.id < 100 AND ST_DWithin(a.g, b.g, 1)",
                   "398");
    expect_indexed("SELECT (SELECT id FROM t ORDER BY ST_Distance(g, area) LIMIT 1) FROM zones",
                   "101;0");
}
END_TEST

/* The far row has another SRID, so measuring it is an error. */
START_TEST(nearest_neighbours_stop_early)
{
    create_grid(methods[_i]);
    DO("INSERT INTO t VALUES (9999, 'SRID=3857;POINT(99 6)')");
    GIVES("SELECT id FROM t ORDER BY ST_Distance(g, 'SRID=4326;POINT(0.1 0)') LIMIT 2", "0;1");
    BALKS("SELECT id FROM t NOT INDEXED ORDER BY ST_Distance(g, 'SRID=4326;POINT(0.1 0)') LIMIT 2",
          "SRID");
}
END_TEST

START_TEST(keys_may_be_expressions_and_indexes_partial)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, x, y, open);"
       "CREATE INDEX i ON t USING spatial(ST_Point(x, y)) WHERE open;"
       "INSERT INTO t VALUES (1, 0, 0, 1), (2, 1, 1, 0), (3, 2, 2, 1), (4, NULL, 2, 1);"
       "UPDATE t SET open = id > 1");
    GIVES("SELECT id FROM t INDEXED BY i WHERE open "
          "ORDER BY ST_Distance(ST_Point(x, y), 'POINT(9 9)') NULLS FIRST LIMIT 9", "4;3;2");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(invalid_definitions_and_values_change_nothing)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, g); INSERT INTO t VALUES (7, 'POINT(1 2')");
    BALKS("CREATE INDEX i ON t USING spatial(g)", "row 7");
    DO("UPDATE t SET g = 'LINESTRING(0 0, 1 1)'");
    BALKS("CREATE INDEX i ON t USING quadtree(g)", "only points");
    BALKS("CREATE INDEX i ON t USING spatial(g, id)", "one key");
    BALKS("CREATE INDEX i ON t USING spatial(g) WITH (a = 1)", "no options");
    BALKS("CREATE INDEX i ON t USING quadtree(g) WITH (min_x = a)", "invalid quadtree option");
    BALKS("CREATE INDEX i ON t USING quadtree(g) WITH (min_x = 180)", "width");
    GIVES("SELECT count(*) FROM sqlite_schema", "1");
    DO("CREATE INDEX i ON t USING spatial(g); BEGIN; INSERT INTO t VALUES (1, 'POINT(0 0)')");
    BALKS("INSERT INTO t VALUES (2, 'POINT(0 0)'), (3, 'POINT(0 zero)')", "position 9");
    BALKS("UPDATE t SET g = iif(id = 7, x'0101', 'POINT(5 5)')", "offset");
    BALKS("SELECT id FROM t INDEXED BY i WHERE ST_DWithin(g, 'POINT(0 0)', -1)", "negative");
    GIVES("COMMIT; SELECT id FROM t INDEXED BY i WHERE ST_Intersects(g, 'POINT(0 0)') ORDER BY 1",
          "1;7");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

sdb_keyspace *keyspace_of(sdb_db *in, const char *name)
{
    char found[SDB_KEYSPACE_NAME_MAX + 1] = "";
    const char *prefix = format("sql/%s/", name);

    OK(sdb_keyspace_next(in, prefix, found));
    ck_assert_msg(!strncmp(found, prefix, strlen(prefix)), "%s has no keyspace", name);
    return kv_keyspace(in, found);
}

START_TEST(the_integrity_check_finds_a_lost_entry)
{
    DO(format("CREATE TABLE t(g); CREATE INDEX i ON t USING %s; "
              "INSERT INTO t VALUES ('POINT(1 2)'), (NULL)", methods[_i]));
    OK(sdb_del_range(NULL, keyspace_of(db, "i"), &(sdb_range){.prefix = {_i ? "c" : "d", 1}}));
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "PRAGMA integrity_check"), "1 entries for 2 rows"));
}
END_TEST

/* Foreign keys make the transactions serializable. */
START_TEST(two_connections_write_different_rows)
{
    sdb_sql *other;

    DO(format("CREATE TABLE t(id INTEGER PRIMARY KEY, g); CREATE INDEX i ON t USING %s;"
              "CREATE VIRTUAL TABLE r USING rtree(id, a, b); PRAGMA foreign_keys = ON",
              methods[_i]));
    OK(sdb_sql_open(db, NULL, &other));
    DO("BEGIN; INSERT INTO t VALUES (1, 'POINT(1 1)'); INSERT INTO r VALUES (NULL, 1, 2)");
    ck_assert_str_eq(sql_rows(other, "PRAGMA foreign_keys = ON; INSERT INTO r VALUES (NULL, 1, 2);"
                                     "INSERT INTO t VALUES (2, 'POINT(1 1)')"), "");
    DO("COMMIT");
    GIVES("SELECT count(*) FROM t INDEXED BY i, r WHERE ST_Intersects(g, 'POINT(1 1)') AND a < 2",
          "4");
    sdb_sql_close(other);
}
END_TEST

START_TEST(statements_survive_every_failed_allocation)
{
    static const char *const script[] = {
        "CREATE INDEX i ON t USING spatial(g)", "CREATE INDEX q ON t USING quadtree(g)",
        "CREATE VIRTUAL TABLE r USING rtree(id, a, b, +c)",
        "INSERT INTO r SELECT id, id, id + 1, g FROM t", "UPDATE t SET g = 'POINT(3 4)'",
        "SELECT id FROM t INDEXED BY i ORDER BY ST_Distance(g, 'LINESTRING(0 0, 1 1)') LIMIT 2",
        "SELECT id FROM t INDEXED BY q ORDER BY ST_DistanceSphere(g, 'POINT(0 0)') LIMIT 2",
        "SELECT c FROM r WHERE a > 3", "DELETE FROM r WHERE b < 9"};
    struct kv_ledger ledger = {.left = -1};
    sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = SDB_OPTIONS_INIT;

    close_memory();
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, g);"
       "WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < 39) "
       "INSERT INTO t SELECT i, ST_Point(i, i) FROM n");
    for (size_t line = 0; line < sizeof script / sizeof *script; line++) {
        sdb_status status = SDB_NOMEM;

        if (line == 3) DO("BEGIN"); /* a failure inside a commit would disable the database */
        for (long allowed = 0; line >= 3 && status == SDB_NOMEM; allowed++) {
            ledger.once = true;
            ledger.left = allowed;
            status = sdb_sql_exec(sql, script[line], NULL, NULL);
            ledger.left = -1;
        }
        OK(line < 3 ? sdb_sql_exec(sql, script[line], NULL, NULL) : status);
    }
    GIVES("COMMIT; PRAGMA integrity_check; SELECT count(*) FROM r", "ok;32");
    close_memory();
    ck_assert_int_eq(ledger.out, 0);
    open_memory();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("spatial_sql");
    TCase *cases = tcase_create("indexes");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, indexed_queries_equal_full_scans, 0, 3);
    tcase_add_loop_test(cases, the_planner_chooses_the_index, 0, 2);
    tcase_add_loop_test(cases, nearest_neighbours_stop_early, 0, 2);
    tcase_add_test(cases, keys_may_be_expressions_and_indexes_partial);
    tcase_add_test(cases, invalid_definitions_and_values_change_nothing);
    tcase_add_loop_test(cases, the_integrity_check_finds_a_lost_entry, 0, 2);
    tcase_add_loop_test(cases, two_connections_write_different_rows, 0, 2);
    tcase_add_test(cases, statements_survive_every_failed_allocation);
    suite_add_tcase(suite, cases);
    add_rtree_table_cases(suite);
    add_format_cases(suite);
    return kv_main(suite);
}
