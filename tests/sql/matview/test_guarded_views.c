/* SPDX-License-Identifier: Apache-2.0 */
/* test_guarded_views.c: materialized views on a connection that has a use guard. */
#include <sdb/hook.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/use_record.h"
#include "tests/sql/sql_memory.h"

static char shown_warning[256], withheld_text[256];

static sdb_verdict allow_access(void *context, const sdb_access *access)
{
    (void)context;
    (void)access;
    return SDB_ALLOW;
}

static sdb_status hide_view(void *context, const struct sql_use *use)
{
    (void)context;
    return strcmp(use->name, "v") == 0 ? FAIL(SDB_DENIED, "v is hidden") : SDB_OK;
}

static const char *keep_withheld(void *context, const char *text)
{
    (void)context;
    (void)snprintf(withheld_text, sizeof withheld_text, "%s", text);
    return "withheld";
}

static void keep_warning(void *context, const char *message)
{
    (void)context;
    (void)snprintf(shown_warning, sizeof shown_warning, "%s", message);
}

/* The progress callback is a way to warn while a view's plan runs. */
static int warn_of_value(void *connection)
{
    if (!*withheld_text) sdb_sql_warn(connection, "private");
    return 0;
}

START_TEST(a_warning_of_a_hidden_view_is_withheld)
{
    struct use_guard guard = {allow_access, hide_view, .withhold = keep_withheld};

    DO("CREATE TABLE t(k); CREATE TABLE u(k);"
       "INSERT INTO u SELECT value FROM generate_series(1, 20000);"
       "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t JOIN u ON u.k > t.k");
    sdb__use_guard_install(sql, &guard);
    sdb_sql_on_warning(sql, keep_warning, NULL);
    sdb_sql_on_progress(sql, warn_of_value, sql);
    DO("INSERT INTO t(k) VALUES (0)");
    ck_assert_str_eq(withheld_text, "private");
    ck_assert_str_eq(shown_warning, "materialized view \"v\" has a warning; withheld");
    sdb_sql_warn(sql, "own");
    ck_assert_str_eq(shown_warning, "own");
    sdb_sql_on_access(sql, NULL, NULL);
}
END_TEST

static sdb_status refuse_unknown(void *context, const struct sql_use *use)
{
    (void)context;
    return use->kind == SQL_USES_UNKNOWN ? FAIL(SDB_DENIED, "unknown %s", use->name) : SDB_OK;
}

START_TEST(a_view_of_too_many_objects_has_no_known_origin)
{
    struct use_guard guard = {allow_access, refuse_unknown, .withhold = keep_withheld};
    char text[128];

    DO("CREATE TABLE names(name)");
    for (int i = 0; i <= USE_RECORD_MAX; i++) {
        (void)snprintf(text, sizeof text, "CREATE VIRTUAL TABLE k%d USING keyspace(k%d);"
                       "INSERT INTO k%d(key, value) VALUES (1, 1)", i, i, i);
        DO(text);
        (void)snprintf(text, sizeof text, "INSERT INTO names VALUES ('k%d')", i);
        DO(text);
    }
    DO("CREATE MATERIALIZED VIEW v REFRESH ON DEMAND AS"
       " SELECT count(*) FROM names, keyspace(name)");
    sdb__use_guard_install(sql, &guard);
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "FROM v"), "unknown v"));
    GIVES("DELETE FROM names WHERE name = 'k0'; REFRESH MATERIALIZED VIEW v; FROM v", "256");
    sdb_sql_on_access(sql, NULL, NULL);
}
END_TEST

enum { LOOKUPS = 5000 };
static char looked_up[LOOKUPS][16];
static unsigned replayed_uses, covered_keys;

static sdb_status count_covered(void *context, const struct sql_use *use)
{
    (void)context;
    replayed_uses++;
    ck_assert_int_eq(use->kind, SQL_USES_KEYS);
    ck_assert_uint_ge(use->prefix.size, strlen("a/"));
    for (unsigned i = 0; i < LOOKUPS; i++)
        covered_keys += strncmp(looked_up[i], use->prefix.data, use->prefix.size) == 0;
    return SDB_OK;
}

/* The keys are ascending in the first run, and scattered in the second. */
START_TEST(a_full_record_covers_each_key_once)
{
    struct use_guard guard = {allow_access, count_covered, .withhold = keep_withheld};
    struct use_recorder *recorder;
    struct buffer record = {0};

    replayed_uses = covered_keys = 0;
    ck_assert_int_eq(sdb__use_recorder_new(sql, &recorder), SDB_OK);
    for (unsigned i = 0; i < LOOKUPS; i++) {
        (void)snprintf(looked_up[i], sizeof *looked_up, "%c/%u", "abc"[i % 3],
                       _i ? i * 2654435761U : i);
        const struct sql_use use = {SQL_USES_KEYS, "k",
                                    .prefix = {looked_up[i], strlen(looked_up[i])}};

        ck_assert_int_eq(sdb__use_check(sql, &use), SDB_OK);
    }
    ck_assert_int_eq(sdb__use_recorder_write(recorder, &record), SDB_OK);
    sdb__use_recorder_free(recorder);
    sdb__use_guard_install(sql, &guard);
    ck_assert_int_eq(sdb__use_record_check(sql, "v", (sdb_slice){record.data, record.size}),
                     SDB_OK);
    ck_assert_uint_le(replayed_uses, USE_RECORD_MAX);
    ck_assert_uint_eq(covered_keys, LOOKUPS);
    sdb_sql_on_access(sql, NULL, NULL);
    sdb__buffer_done(sql->allocator, &record);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("guarded views");
    TCase *cases = tcase_create("guarded views");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, a_warning_of_a_hidden_view_is_withheld);
    tcase_add_test(cases, a_view_of_too_many_objects_has_no_known_origin);
    tcase_add_loop_test(cases, a_full_record_covers_each_key_once, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
