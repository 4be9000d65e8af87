/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_engine_mongodb.c: the benchmark on a mongod that bench.sh has started on a socket in the
 * folder. It is a plug-in, so that nothing else needs libmongoc. Documents go in and come out as
 * JSON text, as they do for the other engines.
 */
#include "bench/models/document/doc_bench.h"

#if __has_include(<mongoc/mongoc.h>)
#include <mongoc/mongoc.h>

static mongoc_client_t *client;
static mongoc_collection_t *orders;
static bson_error_t error;

static void must(bool condition)
{
    if (condition) return;
    (void)fprintf(stderr, "doc_bench: MongoDB: %s\n", error.message);
    exit(1);
}

static bson_t *parse(const char *json)
{
    bson_t *document = bson_new_from_json((const uint8_t *)json, -1, &error);

    must(document);
    return document;
}

/* Returns a numeric field of the reply, or 0. `text` may be NULL, or receives a string field. */
static uint64_t command(const char *database, const char *json, const char *field, char *text)
{
    bson_t *request = parse(json), reply;
    uint64_t number = 0;
    bson_iter_t it;

    must(mongoc_client_command_simple(client, database, request, NULL, &reply, &error));
    if (bson_iter_init_find(&it, &reply, field)) {
        number = (uint64_t)bson_iter_as_int64(&it);
        if (text) bson_strncpy(text, bson_iter_utf8(&it, NULL), 32);
    }
    bson_destroy(&reply);
    bson_destroy(request);
    return number;
}

static const char *open_orders(const char *folder)
{
    static char version[32];
    bson_string_t *uri = bson_string_new("mongodb://");

    mongoc_init();
    for (; *folder; folder++) bson_string_append_printf(uri, "%%%02X", (unsigned char)*folder);
    bson_string_append(uri, "%2Fmongodb.sock");
    client = mongoc_client_new(uri->str);
    bson_string_free(uri, true);
    must(client);
    orders = mongoc_client_get_collection(client, "bench", "orders");
    command("bench", "{\"createIndexes\":\"orders\",\"indexes\":[{\"key\":{\"reference\":1},"
            "\"name\":\"reference_1\"}]}", "ok", NULL);
    command("admin", "{\"buildInfo\":1}", "version", version);
    return version;
}

static void execute(mongoc_bulk_operation_t *bulk)
{
    must(mongoc_bulk_operation_execute(bulk, NULL, &error));
    mongoc_bulk_operation_destroy(bulk);
}

static void insert(char *const *documents, unsigned first, unsigned count)
{
    mongoc_bulk_operation_t *bulk = mongoc_collection_create_bulk_operation_with_opts(orders, NULL);

    (void)first;
    for (unsigned i = 0; i < count; i++) {
        bson_t *document = parse(documents[i]);

        mongoc_bulk_operation_insert(bulk, document);
        bson_destroy(document);
    }
    execute(bulk);
}

static void add_visit(const unsigned *ids, unsigned count)
{
    mongoc_bulk_operation_t *bulk = mongoc_collection_create_bulk_operation_with_opts(orders, NULL);
    bson_t *update = parse("{\"$inc\":{\"visits\":1}}");

    for (unsigned i = 0; i < count; i++) {
        bson_t *filter = BCON_NEW("_id", BCON_INT32((int32_t)ids[i]));

        mongoc_bulk_operation_update_one(bulk, filter, update, false);
        bson_destroy(filter);
    }
    bson_destroy(update);
    execute(bulk);
}

static uint64_t first_number(mongoc_cursor_t *cursor, bson_t *query)
{
    const bson_t *document;
    uint64_t number;
    char *json;

    must(mongoc_cursor_next(cursor, &document));
    json = bson_as_relaxed_extended_json(document, NULL);
    number = strtoull(strchr(json, ':') + 1, NULL, 10);
    bson_free(json);
    must(!mongoc_cursor_next(cursor, &document));
    mongoc_cursor_destroy(cursor);
    bson_destroy(query);
    return number;
}

static unsigned find(const char *reference)
{
    bson_t *filter = BCON_NEW("reference", BCON_UTF8(reference));

    return (unsigned)first_number(mongoc_collection_find_with_opts(orders, filter, NULL, NULL),
                                  filter);
}

static unsigned scan(const char *country, unsigned total)
{
    char json[160];

    (void)snprintf(json, sizeof json, "{\"count\":\"orders\",\"query\":{\"customer.country\":"
                   "\"%s\",\"total\":{\"$gt\":%u}}}", country, total);
    return (unsigned)command("bench", json, "n", NULL);
}

static uint64_t sum_visits(void)
{
    bson_t *pipeline = parse("{\"pipeline\":[{\"$group\":{\"_id\":null,\"n\":{\"$sum\":"
                             "\"$visits\"}}},{\"$unset\":\"_id\"}]}");

    return first_number(
        mongoc_collection_aggregate(orders, MONGOC_QUERY_NONE, pipeline, NULL, NULL), pipeline);
}

static uint64_t checkpoint(void)
{
    command("admin", "{\"fsync\":1}", "ok", NULL);
    return command("bench", "{\"collStats\":\"orders\"}", "totalSize", NULL);
}

static void close_orders(void)
{
    mongoc_collection_destroy(orders);
    mongoc_client_destroy(client);
    mongoc_cleanup();
}

const struct doc_engine doc_engine_mongodb = {"MongoDB", open_orders, insert, add_visit, find, scan,
                                              sum_visits, checkpoint, close_orders};
#endif
