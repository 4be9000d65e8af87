/* SPDX-License-Identifier: Apache-2.0 */
/* doc_fixture.c: helpers for the document tests. */
#include "tests/models/document/doc_fixture.h"

sdb_db *db;
sdb_sql *sql;
sdb_collection *c;
static struct io *disk;

void doc_setup(void)
{
    const sdb_options options = kv_options(0);

    disk = kv_disk(1);
    db = kv_open(disk, &options);
    SUCCEEDS(sdb_sql_open(db, NULL, &sql));
    c = open_collection(sql, "c");
}

void doc_teardown(void)
{
    sdb_collection_close(c);
    sdb_sql_close(sql);
    SUCCEEDS(sdb_close(db));
    sdb__io_free(disk);
}

void must_at(sdb_status status, sdb_status expected, const char *what, int line)
{
    if (status != expected)
        ck_abort_msg("line %d: %s: %s (%s)", line, what, sdb_status_name(status), sdb_errmsg());
}

void expect_at(const char *actual, const char *expected, const char *what, int line)
{
    if (strncmp(expected, "error: ", 7) == 0 ? strstr(actual, expected + 7) != NULL
                                             : strcmp(actual, expected) == 0)
        return;
    ck_abort_msg("line %d: %s\n  is  %.900s\n  not %.900s", line, what, actual, expected);
}

static char *swap_quotes(char *text)
{
    for (char *at = text; (at = strpbrk(at, "'\"")); at++) *at = *at == '"' ? '\'' : '"';
    return text;
}

const char *json(const char *text)
{
    static char *recent[8];
    static unsigned next;
    char **slot = &recent[next++ % 8];

    if (!text) return NULL;
    free(*slot);
    *slot = strdup(text);
    ck_assert_ptr_nonnull(*slot);
    return swap_quotes(*slot);
}

static const char *results(sdb_status status, sdb_doc_cursor **cursor)
{
    static char *text;
    size_t size;
    FILE *out;
    sdb_slice document;

    free(text);
    out = open_memstream(&text, &size);
    ck_assert_ptr_nonnull(out);
    while (status == SDB_OK && (status = sdb_doc_next(*cursor, &document)) == SDB_OK)
        (void)fprintf(out, ftell(out) ? " %s" : "%s", (const char *)document.data);
    if (status != SDB_END) (void)fprintf(out, "error: %s", sdb_errmsg());
    sdb_doc_cursor_close(*cursor);
    ck_assert_int_eq(fclose(out), 0);
    return swap_quotes(text);
}

const char *find_with(sdb_collection *collection, const char *filter, sdb_doc_options options)
{
    sdb_doc_cursor *cursor = NULL;

    options.size = sizeof options;
    options.projection = json(options.projection);
    options.sort = json(options.sort);
    return results(sdb_doc_find(collection, json(filter), &options, &cursor), &cursor);
}

const char *find(sdb_collection *collection, const char *filter)
{
    return find_with(collection, filter, (sdb_doc_options){.flags = SDB_DOC_EXACT});
}

const char *aggregate(sdb_collection *collection, const char *pipeline)
{
    const sdb_doc_options options = {.size = sizeof options, .flags = SDB_DOC_EXACT};
    sdb_doc_cursor *cursor = NULL;

    return results(sdb_doc_aggregate(collection, json(pipeline), &options, &cursor), &cursor);
}

sdb_status insert(sdb_collection *collection, const char *documents)
{
    return sdb_doc_insert(collection, json(documents), SDB_SQL_WHOLE, NULL);
}

sdb_status update(sdb_collection *collection, const char *filter, const char *change,
                  unsigned flags)
{
    const sdb_doc_options options = {.size = sizeof options, .flags = flags};

    return change ? sdb_doc_update(collection, json(filter), json(change), &options, NULL)
                  : sdb_doc_delete(collection, json(filter), &options, NULL);
}

sdb_collection *open_collection(sdb_sql *connection, const char *name)
{
    sdb_collection *collection = NULL;

    SUCCEEDS(sdb_collection_open(connection, name, SDB_DOC_CREATE, &collection));
    return collection;
}
