/* SPDX-License-Identifier: Apache-2.0 */
/* schema_changes.c: CREATE and DROP update the loaded schema in place. */
#include "sql-lite-frontend/schema/connection.h"
#include "tests/scaling/sql/sql_scaling.h"

static void add_word(struct buffer *text, const char *word)
{
    OK(sdb__buffer_append(&sdb__mem_default, text, word, strlen(word) + 1));
}

/* Lists the objects in their order, and checks that each is found by its name. */
static struct buffer describe(const struct schema *schema)
{
    struct buffer text = {0};

    OK(sdb__buffer_append(&sdb__mem_default, &text, schema->next_ids, sizeof schema->next_ids));
    for (const struct table *t = schema->tables; t; t = t->next) {
        ck_assert(sdb__schema_table(schema, t->database, t->name) == t);
        add_word(&text, t->schema);
        add_word(&text, t->text);
        for (const struct index *i = t->indexes; i; i = i->next) {
            ck_assert(sdb__schema_index(schema, t->database, i->name) == i);
            add_word(&text, sdb_keyspace_name(i->keyspace));
        }
        for (const struct trigger *g = t->triggers; g; g = g->next) {
            ck_assert(sdb__schema_trigger(schema, g->database, g->name) == g && g->table == t);
            add_word(&text, g->text);
        }
        for (struct child_key key = {0}; sdb__schema_next_child(schema, t, &key);)
            add_word(&text, key.table->name);
    }
    return text;
}

static void compare_with_stored_schema(void)
{
    const struct schema whole = {.is_whole = true, .attached = sql->attached + 1};
    struct buffer loaded, stored;
    struct schema *fresh;

    DO("SELECT 1 WHERE 0");
    OK(sdb__schema_parse(sql->schema, NULL));
    OK(sdb__schema_read(sql->databases, sql->txns, sql->attached, sql->allocator, &whole, &fresh));
    loaded = describe(sql->schema);
    stored = describe(fresh);
    ck_assert_uint_eq(loaded.size, stored.size);
    ck_assert_mem_eq(loaded.data, stored.data, stored.size);
    ck_assert_uint_eq(sql->schema->lookup.count, fresh->lookup.count);
    sdb__buffer_done(&sdb__mem_default, &loaded);
    sdb__buffer_done(&sdb__mem_default, &stored);
    sdb__schema_free(fresh, sql->allocator);
}

static const char *run_random_statement(uint64_t *random)
{
    static const char *const databases[] = {"main", "main", "temp", "side"};
    const char *in = databases[random_below(random, 4)];
    const unsigned a = (unsigned)random_below(random, 6), b = (unsigned)random_below(random, 6);

    switch (random_below(random, 14)) {
    case 0: return rows_of("CREATE TABLE %s.t%u(x UNIQUE, y REFERENCES T%u)", in, a, b);
    case 1: return rows_of("CREATE TABLE %s.t%u(x PRIMARY KEY, y CHECK (y)) WITHOUT ROWID", in, a);
    case 2: return rows_of("CREATE TABLE %s.t%u AS SELECT 1 x, 2 y", in, a);
    case 3: return rows_of("CREATE VIEW %s.t%u AS SELECT 1 x, 2 y", in, a);
    case 4: return rows_of("CREATE INDEX %s.i%u ON t%u(y)", in, a, b);
    case 5: return rows_of("CREATE TRIGGER %s.g%u INSERT ON t%u BEGIN SELECT 1; END", in, a, b);
    case 6: return rows_of("DROP TABLE %s.T%u", in, a);
    case 7: return rows_of("DROP VIEW t%u", a);
    case 8: return rows_of("DROP INDEX I%u", a);
    case 9: return rows_of("DROP TRIGGER G%u", a);
    case 10: return rows_of("ALTER TABLE t%u RENAME TO t%u", a, b);
    case 11: return rows_of("INSERT INTO t%u VALUES (%u, 1)", a, b);
    case 12: return rows_of("CREATE TABLE %s.t%u AS SELECT json('{') x", in, a); /* fails late */
    default: return sql_rows(sql, a > 1 ? "COMMIT; BEGIN; SAVEPOINT s" : "ROLLBACK TO s");
    }
}

START_TEST(an_updated_schema_equals_the_stored_one)
{
    uint64_t random = suite_seed("schema changes", 1);

    DO("ATTACH ':memory:' AS side; CREATE TEMP TABLE t0(x, y); BEGIN; SAVEPOINT s");
    for (unsigned i = suite_count(1000, 30000); i--;) {
        ck_assert_ptr_null(strstr(run_random_statement(&random), "SDB_CORRUPT"));
        compare_with_stored_schema();
    }
    GIVES("COMMIT; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(an_idle_statement_is_planned_again)
{
    sdb_stmt *insert;

    DO("CREATE TABLE t(x); CREATE TABLE log(x)");
    OK(sdb_stmt_prepare(sql, "INSERT INTO t VALUES (1)", SDB_SQL_WHOLE, &insert, NULL));
    DO("CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.x); END");
    ck_assert_int_eq(sdb_stmt_step(insert), SDB_END);
    GIVES("SELECT x FROM log; DROP TABLE t", "1");
    ck_assert_int_eq(sdb_stmt_step(insert), SDB_INVALID);
    sdb_stmt_free(insert);
}
END_TEST

START_TEST(a_running_statement_keeps_its_schema)
{
    sdb_stmt *select;
    unsigned rows = 0;

    DO("CREATE TABLE t(x); CREATE INDEX i ON t(x); BEGIN");
    OK(sdb_stmt_prepare(sql, "SELECT (SELECT count(*) FROM pragma_index_list('t') WHERE value) "
                        "FROM generate_series(1, 300)", SDB_SQL_WHOLE, &select, NULL));
    while (sdb_stmt_step(select) == SDB_OK) {
        ck_assert_int_eq(sdb_stmt_int(select, 0), 1);
        if (rows++ < 3) RUN("CREATE INDEX i%u ON t(x)", rows);
    }
    ck_assert_uint_eq(rows, 300);
    sdb_stmt_free(select);
}
END_TEST

/* Bytes allocated to create and drop `count` objects of each kind, beside a prepared statement. */
static uint64_t definition_cost(unsigned count, bool in_transaction)
{
    const uint64_t before = allocated_bytes();
    sdb_stmt *idle;

    OK(sdb_stmt_prepare(sql, "SELECT 1 WHERE 0", SDB_SQL_WHOLE, &idle, NULL));
    if (in_transaction) DO("BEGIN");
    for (unsigned i = 0; i < count; i++) {
        RUN("CREATE TABLE t%u(a PRIMARY KEY, b CHECK (b)); CREATE INDEX i%u ON t%u(b);"
            "CREATE VIEW v%u AS SELECT 1; CREATE TRIGGER g%u DELETE ON t%u BEGIN SELECT 1; END",
            i, i, i, i, i, i);
        ck_assert_int_eq(sdb_stmt_step(idle), SDB_END);
    }
    for (unsigned i = 0; i < count; i++)
        RUN("DROP TRIGGER g%u; DROP VIEW v%u; DROP INDEX i%u; DROP TABLE t%u", i, i, i, i);
    if (in_transaction) DO("COMMIT");
    sdb_stmt_free(idle);
    return allocated_bytes() - before;
}

START_TEST(a_definition_does_not_copy_the_schema)
{
    (void)definition_cost(1, _i); /* allocates what is kept for the connection's life */
    ck_assert_uint_le(definition_cost(300, _i), 15 * definition_cost(30, _i));
}
END_TEST

static uint64_t query_cost(const char *text, const char *rows)
{
    const uint64_t before = allocated_bytes();

    GIVES(text, rows);
    return allocated_bytes() - before;
}

START_TEST(catalog_queries_take_little_memory_for_each_table)
{
    enum { TABLES = 1000, TABLE_BYTES_MAX = 400 };
    static const char check[] = "PRAGMA foreign_key_check";
    static const char find[] = "SELECT type FROM sqlite_schema WHERE name = 'c'";
    uint64_t check_bytes, find_bytes;

    DO("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(x REFERENCES p);"
       "INSERT INTO c VALUES (1); BEGIN");
    check_bytes = query_cost(check, "c|1|p|0");
    find_bytes = query_cost(find, "table");
    for (unsigned i = 0; i < TABLES; i++) RUN("CREATE TABLE t%u(x REFERENCES p)", i);
    DO("COMMIT; SELECT 1 WHERE 0");
    ck_assert_uint_le(query_cost(find, "table"), find_bytes + (uint64_t)TABLES * TABLE_BYTES_MAX);
    ck_assert_uint_le(query_cost(check, "c|1|p|0"),
                      check_bytes + (uint64_t)TABLES * TABLE_BYTES_MAX);
}
END_TEST

START_TEST(a_prepared_pragma_reads_the_present_state)
{
    sdb_stmt *check, *version;

    DO("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(x REFERENCES p, y REFERENCES p)");
    OK(sdb_stmt_prepare(sql, "PRAGMA foreign_key_check", SDB_SQL_WHOLE, &check, NULL));
    OK(sdb_stmt_prepare(sql, "PRAGMA user_version", SDB_SQL_WHOLE, &version, NULL));
    for (int round = 1; round <= 3; round++) {
        int rows = 0;

        RUN("BEGIN; PRAGMA user_version = %d; INSERT INTO c SELECT 1, 1 FROM generate_series(1, "
            "200)", round);
        OK(sdb_stmt_step(version));
        ck_assert_int_eq(sdb_stmt_int(version, 0), round);
        sdb_stmt_reset(version);
        while (sdb_stmt_step(check) == SDB_OK)
            if (++rows == 1) DO("COMMIT");
        ck_assert_int_eq(rows, (int64_t)400 * round);
    }
    sdb_stmt_free(check);
    sdb_stmt_free(version);
}
END_TEST

void add_schema_tests(TCase *cases)
{
    tcase_add_test(cases, an_updated_schema_equals_the_stored_one);
    tcase_add_test(cases, catalog_queries_take_little_memory_for_each_table);
    tcase_add_test(cases, a_prepared_pragma_reads_the_present_state);
    tcase_add_test(cases, an_idle_statement_is_planned_again);
    tcase_add_test(cases, a_running_statement_keeps_its_schema);
    tcase_add_loop_test(cases, a_definition_does_not_copy_the_schema, 0, 2);
}
