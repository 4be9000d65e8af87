/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_fts_config.c: the parsers of table and index arguments, of rank functions and of token
 * lists. Each line of the input is one argument. An input that starts with "T" is instead a list
 * for the 'insert-tokens' command, after which the index must be sound.
 */
#include <stdlib.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

#include "sql-lite-frontend/method/method_args.h"
#include "sql-lite-frontend/models/text/fts_config.h"

enum { ARGS_MAX = 64 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static bool is_accepted(sdb_status status)
{
    require(status == SDB_OK || status == SDB_INVALID || status == SDB_LIMIT);
    return status == SDB_OK;
}

static void parse_argument(struct arena *arena, const char *text)
{
    struct fts_rank rank;

    require(strlen(argument_unquote(arena, text)) <= strlen(text));
    if (!is_accepted(sdb__fts_rank_parse(arena, text, &rank))) return;
    require(*rank.function && rank.arg_count <= FTS_RANK_ARGS_MAX);
    for (unsigned i = 0; i < rank.arg_count; i++) (void)sdb__value_double(&rank.args[i]);
}

static void parse_arguments(const uint8_t *data, size_t size)
{
    static const char *const keys[] = {"a", "b"};
    struct arena arena = {.allocator = &sdb__mem_default};
    const uint8_t *end = data + size;
    char *args[ARGS_MAX];
    struct fts_config config;
    unsigned count = 0;

    /* Each has its own allocation, so that a read past its end is noticed. */
    for (; data < end && count < ARGS_MAX; count++) {
        const uint8_t *line_end = memchr(data, '\n', (size_t)(end - data));

        args[count] = strndup((const char *)data, (size_t)((line_end ? line_end : end) - data));
        require(args[count]);
        parse_argument(&arena, args[count]);
        data = line_end ? line_end + 1 : end;
    }
    if (is_accepted(sdb__fts_config_table(&arena, "t", (const char *const *)args, count, &config)))
        require(config.column_count >= 1 && config.column_count <= count);
    if (is_accepted(
            sdb__fts_config_index(&arena, keys, 2, (const char *const *)args, count, &config)))
        require(config.rank.arg_count == 0 || config.rank.arg_count == 2);
    if (is_accepted(sdb__fts3_config(&arena, 4, (const char *const *)args, count, &config)))
        require(config.column_count || config.content == FTS_CONTENT_EXTERNAL);
    while (count) free(args[--count]);
    sdb__arena_done(&arena);
}

static void insert_tokens(const uint8_t *data, size_t size)
{
    static const char insert[] = "INSERT INTO t(t, rowid, a) VALUES('insert-tokens', 1, ?1)";
    sdb_status status;
    sdb_stmt *stmt;
    sdb_sql *sql = NULL;
    sdb_db *db;

    require(sdb_open(":memory:", NULL, &db) == SDB_OK && sdb_sql_open(db, NULL, &sql) == SDB_OK);
    require(sdb_sql_exec(sql, "CREATE VIRTUAL TABLE t USING fts5(a, content='')", NULL, NULL) ==
            SDB_OK);
    require(sdb_stmt_prepare(sql, insert, sizeof insert - 1, &stmt, NULL) == SDB_OK);
    require(sdb_stmt_bind_blob(stmt, 1, data, size) == SDB_OK);
    status = sdb_stmt_step(stmt);
    require(status == SDB_END || !is_accepted(status));
    sdb_stmt_free(stmt);
    require(sdb_sql_exec(sql, "INSERT INTO t(t) VALUES('integrity-check'); "
                              "SELECT rank FROM t('a* OR \"a b\"')", NULL, NULL) == SDB_OK);
    sdb_sql_close(sql);
    require(sdb_close(db) == SDB_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size && *data == 'T')
        insert_tokens(data + 1, size - 1);
    else if (size)
        parse_arguments(data, size);
    return 0;
}
