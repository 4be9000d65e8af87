/* SPDX-License-Identifier: Apache-2.0 */
/* test_library_drift.c: data models whose own computations call a library that has changed. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <time.h>

#include "index/document/store/doc_collection.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "tests/sql/drift/drift_fixture.h"
#include "tests/sql/sql_memory.h"

#define REPLACEMENT __attribute__((visibility("default")))
#define COUNT(array) (sizeof(array) / sizeof *(array))

/* ---- the other libraries ------------------------------------------------------------------ */

static bool is_upgraded;
/* In degrees. Any arc reaches a last bit less than this, or after the upgrade a bit more. */
static double arc_latitude;

REPLACEMENT double atan(double x)
{
    if (arc_latitude == 0) return (double)atanl(x);
    return (arc_latitude - 1e-9) * (M_PI / 180) + (is_upgraded ? 4e-16 : -4e-16);
}

#ifdef HAVE_STEMMER
#include <libstemmer.h>

/* The upgrade cuts another letter from each stem. */
REPLACEMENT int sb_stemmer_length(struct sb_stemmer *stemmer)
{
    int (*real)(struct sb_stemmer *);

    *(void **)&real = dlsym(RTLD_NEXT, __func__);
    const int length = real(stemmer);

    return length - (is_upgraded && length > 1);
}
#endif

#ifdef HAVE_UTF8PROC
#include <utf8proc.h>

/* The upgrade turns a letter into a separator. */
REPLACEMENT utf8proc_category_t utf8proc_category(utf8proc_int32_t codepoint)
{
    if (is_upgraded && codepoint == 0x436) return UTF8PROC_CATEGORY_SO;
    return (utf8proc_category_t)utf8proc_get_property(codepoint)->category;
}
#endif

#ifdef HAVE_PCRE2
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

/* The upgrade gives letters another case. */
REPLACEMENT pcre2_code *pcre2_compile(PCRE2_SPTR pattern, PCRE2_SIZE size, uint32_t options,
                                      int *error, PCRE2_SIZE *at, pcre2_compile_context *context)
{
    pcre2_code *(*real)(PCRE2_SPTR, PCRE2_SIZE, uint32_t, int *, PCRE2_SIZE *,
                        pcre2_compile_context *);

    *(void **)&real = dlsym(RTLD_NEXT, __func__);
    return real(pattern, size, options | (is_upgraded ? PCRE2_CASELESS : 0), error, at, context);
}
#endif

/* A new connection has cached nothing from the old libraries. */
static void use_libraries(bool upgraded)
{
    sdb_sql_close(sql);
    is_upgraded = upgraded;
    OK(sdb_sql_open(db, NULL, &sql));
}

/* ---- tokenizers --------------------------------------------------------------------------- */

#if defined HAVE_STEMMER && defined HAVE_UTF8PROC
#define TEXTS "(1, 'running dogs \u0436'), (2, 'jumping \u0436 cats'), (3, 'plain birds')"

static const char *const tokenizers[] = {"unicode61", "porter", "snowball english ascii"};

static void create_with(const char *before, const char *tokenizer, const char *after)
{
    char text[400];

    use_libraries(false);
    (void)snprintf(text, sizeof text, "%s%s%s", before, tokenizer, after);
    DO(text);
}

/* Up to release 0.6.0, an FTS table took its character properties from utf8proc. */
static void use_old_tokens(void)
{
    delete_records(db, sdb__schema_table(sql->schema, DATABASE_MAIN, "t")->keyspace,
                   "\x10unicode");
}

START_TEST(reindex_settles_a_fulltext_index)
{
    create_with("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES " TEXTS ";"
                "CREATE INDEX i ON t USING fulltext(a) WITH (tokenize = '", tokenizers[_i], "')");
    use_libraries(true);
    DO("DELETE FROM t WHERE id = 1");
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "PRAGMA integrity_check"), "index i has drifted"));
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("REINDEX");
    ck_assert_int_eq(check_for_drift(sql), 0);
    GIVES("SELECT id FROM t WHERE a MATCH 'cats OR dogs'", "2");
}
END_TEST

START_TEST(rebuild_settles_a_fulltext_table)
{
    if (_i == COUNT(tokenizers))
        create_with("CREATE VIRTUAL TABLE t USING fts4(a, tokenize = ", "unicode61", ")");
    else
        create_with("CREATE VIRTUAL TABLE t USING fts5(a, tokenize = '", tokenizers[_i], "')");
    use_old_tokens();
    DO("INSERT INTO t(rowid, a) VALUES " TEXTS);
    use_libraries(true);
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("DELETE FROM t WHERE rowid = 1");
    BALKS("INSERT INTO t(t) VALUES ('integrity-check')", "table t has drifted");
    DO("INSERT INTO t(t) VALUES ('rebuild')");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

START_TEST(the_tokens_of_a_new_fts_table_do_not_drift)
{
    create_with("CREATE VIRTUAL TABLE t USING fts5(a, tokenize = '", _i ? "trigram" : "porter",
                "'); INSERT INTO t(rowid, a) VALUES " TEXTS);
    use_libraries(true);
    GIVES("PRAGMA integrity_check; SELECT rowid FROM t('\"\u0436 cats\"')", "ok;2");
}
END_TEST

START_TEST(rebuild_removes_the_tokens_that_the_delete_command_did_not_name)
{
    create_with("CREATE TABLE c(a); CREATE VIRTUAL TABLE t USING fts5(a, content = c, tokenize = '",
                tokenizers[_i], "')");
    use_old_tokens();
    DO("INSERT INTO t(rowid, a) VALUES " TEXTS);
    use_libraries(true);
    DO("INSERT INTO t(t, rowid, a) SELECT 'delete', * FROM (VALUES " TEXTS ")");
    GIVES("SELECT count(*) > 0 FROM fts5_instances('t')", "1");
    ck_assert_int_eq(check_for_drift(sql), 0);
    DO("INSERT INTO t(t) VALUES ('rebuild')");
    GIVES("SELECT count(*) FROM fts5_instances('t')", "0");
}
END_TEST

#define INSERT(rows) "INSERT INTO t(rowid, a) VALUES " rows ";"
#define DELETE(text) "INSERT INTO t(t, rowid, a) VALUES ('delete', 1, '" text "');"

static const char *const deletes[] = {
    INSERT("(1, 'old \u0436')") INSERT("(1, 'new')") DELETE("old \u0436"),
    INSERT("(1, 'old \u0436')") INSERT("(1, 'new'), (2, 'other')") DELETE("old \u0436"),
    INSERT("(1, 'new \u0436'), (2, 'other')") DELETE("\u0436"),
    INSERT("(1, '\u0436')") DELETE("\u0436") INSERT("(1, 'new'), (2, 'other')") DELETE("\u0436")};

START_TEST(the_delete_command_keeps_the_terms_that_it_does_not_name)
{
    DO("CREATE VIRTUAL TABLE t USING fts5(a, content = '')");
    DO(deletes[_i]);
    GIVES("SELECT rowid FROM t('new')", "1");
    GIVES("SELECT count(*) FROM t('old OR \u0436')", "0");
}
END_TEST

/* Changes a byte of a stored row of t, without telling its index. */
static void damage_row(int64_t rowid, char from, char to)
{
    sdb_keyspace *table = sdb__schema_index(sql->schema, DATABASE_MAIN, "i")->table->keyspace;
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint8_t key[ROW_NUMBER_SIZE];
    char record[100] = {0}, *at;
    sdb_slice value;

    put_row_number(key, rowid);
    OK(sdb_get(txn, table, (sdb_slice){key, sizeof key}, &value));
    ck_assert_uint_le(value.size, sizeof record);
    ck_assert_ptr_nonnull(at = memchr(memcpy(record, value.data, value.size), from, value.size));
    *at = to;
    OK(sdb_put(txn, table, (sdb_slice){key, sizeof key}, (sdb_slice){record, value.size}));
    OK(sdb_txn_commit(txn));
}

/* Row 3 is ASCII, so no Unicode table explains a difference there. */
START_TEST(other_tokens_for_ascii_text_are_damage)
{
    create_with("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES " TEXTS ";"
                "CREATE INDEX i ON t USING fulltext(a) WITH (tokenize = '", "unicode61", "')");
    damage_row(3, 'b', 'g');
    use_libraries(true);
    ck_assert_int_eq(check_for_drift(sql), -1);
}
END_TEST
#endif

/* ---- arcs --------------------------------------------------------------------------------- */

/* 45 degrees is both a single-precision number and the edge of a cell. */
START_TEST(the_box_of_a_long_line_may_drift)
{
    arc_latitude = 45;
    use_libraries(_i);
    DO("CREATE TABLE t(g); CREATE INDEX i ON t USING spatial(g);"
       "INSERT INTO t SELECT ST_GeomFromText('LINESTRING(1 40, 40 40)') FROM (VALUES (1), (2))");
    use_libraries(!_i);
    DO("DELETE FROM t WHERE rowid = 1");
    GIVES("SELECT rowid FROM t INDEXED BY i WHERE ST_Intersects(g, ST_Point(1, 40))", "2");
    ck_assert_int_eq(check_for_drift(sql), 0); /* its margin covers the last bit */
    DO("REINDEX");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

/* So many equal boxes make the R-tree sort its entries by id. */
START_TEST(many_equal_boxes_may_drift)
{
    arc_latitude = 45;
    use_libraries(_i);
    DO("CREATE TABLE t(g); CREATE INDEX i ON t USING spatial(g); INSERT INTO t "
       "SELECT ST_GeomFromText('LINESTRING(1 40, 40 40)') FROM generate_series(1, 12000)");
    use_libraries(!_i);
    DO("BEGIN; DELETE FROM t WHERE rowid % 3 = 0; DELETE FROM t WHERE rowid % 3 = 1; COMMIT");
    GIVES("SELECT count(*), min(rowid % 3) FROM t INDEXED BY i "
          "WHERE ST_Intersects(g, ST_Point(1, 40))", "4000|2");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

#define COMMAND(name, json) "INSERT INTO c(command, doc) VALUES ('" name "', '" json "');"
#define LINE "\"g\": {\"type\": \"LineString\", \"coordinates\": [[1, 40], [40, 40]]}"

START_TEST(the_cells_of_a_long_line_may_drift)
{
    arc_latitude = 45;
    use_libraries(_i);
    DO("CREATE VIRTUAL TABLE c USING collection;" COMMAND("create_index", "{\"g\": \"2dsphere\"}")
       "INSERT INTO c(doc) VALUES ('{\"_id\": 1, " LINE "}'), ('{\"_id\": 2, " LINE "}')");
    use_libraries(!_i);
    DO("DELETE FROM c WHERE id = 1");
    ck_assert_int_eq(check_for_drift(sql), 0);
    GIVES("SELECT id FROM c('{\"g\": {\"$geoIntersects\": {\"$geometry\": "
          "{\"type\": \"Point\", \"coordinates\": [1, 40]}}}}')", "2");
    DO("UPDATE c SET doc = replace(doc, '[1,', '[2,')");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

static void delete_collection_entries(void)
{
    const uint8_t prefix = PREFIX_ENTRY;
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_del_range(txn, sdb__schema_table(sql->schema, DATABASE_MAIN, "c")->keyspace,
                     &(sdb_range){.prefix = {&prefix, 1}}));
    OK(sdb_txn_commit(txn));
}

START_TEST(a_long_line_without_entries_is_damage)
{
    DO("CREATE VIRTUAL TABLE c USING collection;" COMMAND("create_index", "{\"g\": \"2dsphere\"}")
       "INSERT INTO c(doc) VALUES ('{" LINE "}')");
    ck_assert_int_eq(check_for_drift(sql), 0);
    delete_collection_entries();
    ck_assert_int_eq(check_for_drift(sql), -1);
}
END_TEST

/* ---- partial indexes of collections ------------------------------------------------------- */

#ifdef HAVE_PCRE2
#define MATCHING "\"partialFilterExpression\": {\"s\": {\"$regex\": \"a\"}}"

START_TEST(a_partial_filter_may_drift)
{
    use_libraries(_i);
    DO("CREATE VIRTUAL TABLE c USING collection;" COMMAND("create_index", "{\"n\": 1}")
       COMMAND("create_index", "{\"key\": {\"at\": 1}, \"expireAfterSeconds\": 9, " MATCHING "}")
       "INSERT INTO c(doc) SELECT '{\"_id\": ' || column1 || ', \"s\": \"A\", \"n\": 1, "
       "\"at\": {\"$date\": \"2999-01-01T00:00:00Z\"}}' FROM (VALUES (1), (2))");
    use_libraries(!_i);
    DO("DELETE FROM c WHERE id = 1");
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("UPDATE c SET doc = json_set(doc, '$.other', 1)");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

START_TEST(a_delete_leaves_the_unique_key_of_another_document)
{
    use_libraries(false);
    DO("CREATE VIRTUAL TABLE c USING collection;"
       COMMAND("create_index", "{\"key\": {\"n\": 1}, \"unique\": true, " MATCHING "}")
       "INSERT INTO c(doc) VALUES ('{\"_id\": 1, \"s\": \"A\", \"n\": 1}'), "
       "('{\"_id\": 2, \"s\": \"a\", \"n\": 1}')");
    use_libraries(true);
    DO("DELETE FROM c WHERE id = 1");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST
#endif

/* ---- time zones --------------------------------------------------------------------------- */

static void use_local_zone(const char *rule)
{
    ck_assert_int_eq(setenv("TZ", rule, 1), 0);
    tzset();
    use_libraries(false);
}

START_TEST(a_time_zone_may_change_under_a_fulltext_index)
{
    use_local_zone("AAA-1");
    DO("PRAGMA loading_dump = ON; BEGIN; CREATE TABLE t(at, a);"
       "CREATE INDEX i ON t USING fulltext(a) WHERE time(at, 'localtime') = '11:00:00'; COMMIT;"
       "INSERT INTO t SELECT '2026-07-01 ' || column1 || ':00', 'word' "
       "FROM (VALUES ('09'), ('09'), ('10'), ('10'))");
    use_local_zone("BBB-2");
    DO("DELETE FROM t WHERE rowid % 2");
    BALKS("SELECT rowid FROM t WHERE a MATCH 'word' AND time(at, 'localtime') = '11:00:00'",
          "may depend on the time zone");
    ck_assert_int_eq(check_for_drift(sql), 0);
    DO("REINDEX");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

/* As in WebAssembly. */
REPLACEMENT int fallocate(int fd, int mode, off_t offset, off_t len)
{
    (void)fd;
    (void)mode;
    (void)offset;
    (void)len;
    errno = EOPNOTSUPP;
    return -1;
}

START_TEST(an_error_keeps_its_message_without_fallocate)
{
    char folder[] = "fallocate-XXXXXX", path[sizeof folder + sizeof "/t.sdb"];
    sdb_db *file;
    sdb_sql *writer;

    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/t.sdb", folder);
    OK(sdb_open(path, NULL, &file));
    OK(sdb_sql_open(file, NULL, &writer));
    OK(sdb_sql_exec(writer, "CREATE TABLE t(x UNIQUE)", NULL, NULL));
    sdb_sql_close(writer);
    OK(sdb_close(file));
    OK(sdb_open(path, NULL, &file));
    OK(sdb_sql_open(file, NULL, &writer));
    ck_assert_int_eq(sdb_sql_exec(writer, "INSERT OR FAIL INTO t VALUES (1), (1)", NULL, NULL),
                     SDB_CONSTRAINT);
    ck_assert_msg(strstr(sdb_errmsg(), "UNIQUE constraint failed"), "%s", sdb_errmsg());
    sdb_sql_close(writer);
    OK(sdb_close(file));
    ck_assert_int_eq(remove(path), 0);
    ck_assert_int_eq(remove(folder), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("drift in libraries");
    TCase *cases = tcase_create("libraries");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
#if defined HAVE_STEMMER && defined HAVE_UTF8PROC
    tcase_add_loop_test(cases, reindex_settles_a_fulltext_index, 0, COUNT(tokenizers));
    tcase_add_loop_test(cases, the_tokens_of_a_new_fts_table_do_not_drift, 0, 2);
    tcase_add_loop_test(cases, rebuild_settles_a_fulltext_table, 0, COUNT(tokenizers) + 1);
    tcase_add_loop_test(cases, rebuild_removes_the_tokens_that_the_delete_command_did_not_name, 0,
                        COUNT(tokenizers));
    tcase_add_loop_test(cases, the_delete_command_keeps_the_terms_that_it_does_not_name, 0,
                        COUNT(deletes));
    tcase_add_test(cases, other_tokens_for_ascii_text_are_damage);
#endif
    tcase_add_loop_test(cases, the_box_of_a_long_line_may_drift, 0, 2);
    tcase_add_loop_test(cases, many_equal_boxes_may_drift, 0, 2);
    tcase_add_loop_test(cases, the_cells_of_a_long_line_may_drift, 0, 2);
    tcase_add_test(cases, a_long_line_without_entries_is_damage);
#ifdef HAVE_PCRE2
    tcase_add_loop_test(cases, a_partial_filter_may_drift, 0, 2);
    tcase_add_test(cases, a_delete_leaves_the_unique_key_of_another_document);
#endif
    tcase_add_test(cases, a_time_zone_may_change_under_a_fulltext_index);
    tcase_add_test(cases, an_error_keeps_its_message_without_fallocate);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
