/* SPDX-License-Identifier: Apache-2.0 */
/* doc_engine_sdb.c: the benchmark through <sdb/doc.h>. Every call parses its JSON. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sdb/doc.h>
#include <sdb/sdb.h>

#include "bench/models/document/doc_bench.h"

static sdb_db *db;
static sdb_sql *sql;
static sdb_collection *orders;
static char path[4096];

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "doc_bench: sdb: %s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static const char *open_orders(const char *folder)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.durability = SDB_DURABILITY_NONE;
    (void)snprintf(path, sizeof path, "%s/orders.sdb", folder);
    must(sdb_open(path, &options, &db));
    must(sdb_sql_open(db, NULL, &sql));
    must(sdb_collection_open(sql, "orders", SDB_DOC_CREATE, &orders));
    must(sdb_doc_create_index(orders, "{\"reference\":1}"));
    return sdb_version();
}

static void insert(char *const *documents, unsigned first, unsigned count)
{
    (void)first;
    must(sdb_sql_exec(sql, "BEGIN", NULL, NULL));
    for (unsigned i = 0; i < count; i++)
        must(sdb_doc_insert(orders, documents[i], SDB_SQL_WHOLE, NULL));
    must(sdb_sql_exec(sql, "COMMIT", NULL, NULL));
}

static void add_visit(const unsigned *ids, unsigned count)
{
    must(sdb_sql_exec(sql, "BEGIN", NULL, NULL));
    for (unsigned i = 0; i < count; i++) {
        char filter[32];

        (void)snprintf(filter, sizeof filter, "{\"_id\":%u}", ids[i]);
        must(sdb_doc_update(orders, filter, "{\"$inc\":{\"visits\":1}}", NULL, NULL));
    }
    must(sdb_sql_exec(sql, "COMMIT", NULL, NULL));
}

/* Returns the number in the first field of the only result. */
static uint64_t first_number(sdb_doc_cursor *cursor)
{
    sdb_slice json;
    uint64_t number;

    must(sdb_doc_next(cursor, &json));
    number = strtoull(strchr(json.data, ':') + 1, NULL, 10);
    must(sdb_doc_next(cursor, &json) == SDB_END ? SDB_OK : SDB_EXISTS);
    sdb_doc_cursor_close(cursor);
    return number;
}

static unsigned find(const char *reference)
{
    sdb_doc_cursor *cursor;
    char filter[64];

    (void)snprintf(filter, sizeof filter, "{\"reference\":\"%s\"}", reference);
    must(sdb_doc_find(orders, filter, NULL, &cursor));
    return (unsigned)first_number(cursor);
}

static unsigned scan(const char *country, unsigned total)
{
    char filter[80];
    uint64_t count;

    (void)snprintf(filter, sizeof filter, "{\"customer.country\":\"%s\",\"total\":{\"$gt\":%u}}",
                   country, total);
    must(sdb_doc_count(orders, filter, &count));
    return (unsigned)count;
}

static uint64_t sum_visits(void)
{
    sdb_doc_cursor *cursor;

    must(sdb_doc_aggregate(orders, "[{\"$group\":{\"_id\":null,\"n\":{\"$sum\":\"$visits\"}}},"
                           "{\"$unset\":\"_id\"}]", NULL, &cursor));
    return first_number(cursor);
}

static uint64_t checkpoint(void)
{
    struct stat file;

    must(sdb_checkpoint(db));
    must(stat(path, &file) == 0 ? SDB_OK : SDB_IO);
    return (uint64_t)file.st_size;
}

static void close_orders(void)
{
    sdb_collection_close(orders);
    sdb_sql_close(sql);
    must(sdb_close(db));
}

const struct doc_engine doc_engine_sdb = {"sdb", open_orders, insert, add_visit, find, scan,
                                          sum_visits, checkpoint, close_orders};
