/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redis_import.c: copies the keys of a running Redis server, in one transaction.
 *
 * The keys of each SCAN are requested together, each in a MULTI block with its expiry. One that
 * does not fit in a reply is read again in pages under WATCH, so that each key is copied as it was
 * at one moment.
 */
#include "services/protocols/resp/import/redis_import.h"

#include <sdb/redis.h>
#include <stdio.h>

#include "engine/base/ascii.h"

enum { ATTEMPTS_PER_KEY = 5, CURSOR_MAX = 24 };

struct source_key {
    sdb_slice name;
    enum resp_type type;
    bool needs_pages;
};

struct page_cursor {
    char text[CURSOR_MAX]; /* a list's offset, or the cursor of a scan */
    uint64_t offset;
    bool is_done;
};

sdb_status sdb__import_run(struct redis_import *import, const sdb_slice *args, size_t count)
{
    struct resp_call *call = &import->call;
    const struct buffer *reply = &call->reply->bytes;

    sdb__resp_truncate_reply(call->reply, 0);
    call->args = args;
    call->count = count;
    call->command = sdb__resp_resolve(args, count);
    if (!resp_arity_fits(call->command, count))
        return FAIL(SDB_INVALID, "the Redis server has sent an unexpected reply");
    TRY(call->command->run(call));
    if (reply->data[0] != '-') return SDB_OK;
    return FAIL(SDB_INVALID, "%.*s", (int)reply->size - 3, (const char *)reply->data + 1);
}

sdb_status sdb__import_run_with(struct redis_import *import, const sdb_slice *args, size_t given,
                                sdb_slice *reply, size_t count)
{
    const size_t swapped = topic_text_is(args[0], "zadd"); /* it takes each score first */
    struct resp_value value;

    if (sdb__mem_reserve(import->server.allocator, &import->args, &import->arg_capacity,
                         given + count + 1, sizeof *args) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a key");
    memcpy(import->args, args, given * sizeof *args);
    if (swapped && count % 2) return FAIL(SDB_INVALID, "a member of a sorted set has no score");
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__source_take(reply, "$", &value));
        import->args[given + (i ^ swapped)] = value.text;
    }
    return count ? sdb__import_run(import, import->args, given + count) : SDB_OK;
}

/* ---- one key ------------------------------------------------------------------------------ */

static sdb_status receive_type(struct redis_import *import, struct source_key *key)
{
    struct resp_value value;
    sdb_slice reply;

    TRY(sdb__source_receive(&import->source, &reply));
    TRY(sdb__source_take(&reply, "+", &value));
    for (key->type = RESP_NONE; key->type < RESP_TYPE_COUNT; key->type++)
        if (topic_text_is(value.text, resp_type_name(key->type))) return SDB_OK;
    return FAIL(SDB_INVALID, "sdb lacks the type %.*s", QUOTE(value.text));
}

static void request_page(struct redis_import *import, const struct source_key *key,
                         const struct page_cursor *cursor)
{
    const char *scan = key->type == RESP_HASH         ? "HSCAN"
                       : key->type == RESP_SORTED_SET ? "ZSCAN"
                                                      : "SSCAN";
    char last[CURSOR_MAX];

    (void)snprintf(last, sizeof last, "%llu", (unsigned long long)cursor->offset + IMPORT_PAGE - 1);
    if (key->type == RESP_STRING) sdb__source_queue(&import->source, WORDS(WORD("GET"), key->name));
    else if (key->type == RESP_LIST)
        sdb__source_queue(&import->source, WORDS(WORD("LRANGE"), key->name,
                                                 topic_text(cursor->text), topic_text(last)));
    else sdb__source_queue(&import->source, WORDS(topic_text(scan), key->name,
                                                  topic_text(cursor->text), WORD("COUNT"),
                                                  IMPORT_PAGE_TEXT));
}

/* Reads the cursor of a scan's reply, and the header of its items. */
static sdb_status take_scan(sdb_slice *reply, struct page_cursor *cursor, size_t *out_count)
{
    struct resp_value value;

    *out_count = 0;
    TRY(sdb__source_take(reply, "*", &value));
    TRY(sdb__source_take(reply, "$", &value));
    (void)snprintf(cursor->text, sizeof cursor->text, "%.*s", QUOTE(value.text));
    cursor->is_done = strcmp(cursor->text, "0") == 0;
    TRY(sdb__source_take(reply, "*", &value));
    *out_count = value.children;
    return SDB_OK;
}

static sdb_status store_page(struct redis_import *import, const struct source_key *key,
                             sdb_slice reply, struct page_cursor *cursor)
{
    static const char *const commands[RESP_TYPE_COUNT] = {"",      "set",  "hset", "",
                                                          "rpush", "sadd", "zadd"};
    struct resp_value value;
    size_t count;

    if (key->type == RESP_STRING) {
        count = sdb__source_take(&(sdb_slice){reply.data, reply.size}, "$", &value) == SDB_OK;
        cursor->is_done = true;
    } else if (key->type == RESP_LIST) {
        TRY(sdb__source_take(&reply, "*", &value));
        count = value.children;
        cursor->is_done = count < IMPORT_PAGE;
        cursor->offset += count;
        (void)snprintf(cursor->text, sizeof cursor->text, "%llu",
                       (unsigned long long)cursor->offset);
    } else {
        TRY(take_scan(&reply, cursor, &count));
    }
    return sdb__import_run_with(import, WORDS(topic_text(commands[key->type]), key->name), &reply,
                                count);
}

/* A time to live grows by the time that its reply waits, so prefer the expiry time itself. */
static sdb_slice expiry_query(const struct redis_import *import)
{
    return topic_text(import->has_expiretime ? "PEXPIRETIME" : "PTTL");
}

static sdb_status store_expiry(struct redis_import *import, sdb_slice name, struct resp_value ttl)
{
    const sdb_slice command = topic_text(import->has_expiretime ? "pexpireat" : "pexpire");

    if (ttl.integer >= 0) return sdb__import_run(import, WORDS(command, name, ttl.text));
    return sdb__import_run(import, WORDS(WORD("persist"), name));
}

static bool is_fetched_at_once(const struct source_key *key)
{
    return key->type != RESP_NONE && key->type != RESP_STREAM;
}

static void request_whole(struct redis_import *import, const struct source_key *key)
{
    sdb__source_queue(&import->source, WORDS(WORD("MULTI")));
    sdb__source_queue(&import->source, WORDS(expiry_query(import), key->name));
    request_page(import, key, &(struct page_cursor){.text = "0"});
    sdb__source_queue(&import->source, WORDS(WORD("EXEC")));
}

static sdb_status receive_whole(struct redis_import *import, struct source_key *key)
{
    struct page_cursor cursor = {.text = "0"};
    struct resp_value ttl;
    sdb_slice reply;

    for (int i = 0; i < 4; i++) TRY(sdb__source_receive(&import->source, &reply));
    TRY(sdb__source_take(&reply, "*", &ttl));
    TRY(sdb__source_take(&reply, ":", &ttl));
    TRY(sdb__import_run(import, WORDS(WORD("del"), key->name))); /* SCAN may repeat a key */
    /* An error means that the key has another type by now. */
    if (reply.size && *(const char *)reply.data != '-')
        TRY(store_page(import, key, reply, &cursor));
    key->needs_pages = !cursor.is_done;
    return store_expiry(import, key->name, ttl);
}

/* SDB_CONFLICT: the key has changed meanwhile. */
static sdb_status copy_pages_once(struct redis_import *import, struct source_key *key)
{
    struct redis_source *source = &import->source;
    struct page_cursor cursor = {.text = "0"};
    struct resp_value value;
    sdb_slice reply;

    TRY(sdb__source_call(source, &reply, WORDS(WORD("WATCH"), key->name)));
    sdb__source_queue(source, WORDS(WORD("TYPE"), key->name));
    TRY(receive_type(import, key));
    TRY(sdb__import_run(import, WORDS(WORD("del"), key->name)));
    if (key->type == RESP_STREAM) TRY(sdb__import_stream(import, key->name));
    while (is_fetched_at_once(key) && !cursor.is_done) {
        request_page(import, key, &cursor);
        TRY(sdb__source_receive(source, &reply));
        TRY(store_page(import, key, reply, &cursor));
    }
    TRY(sdb__source_call(source, &reply, WORDS(WORD("MULTI"))));
    TRY(sdb__source_call(source, &reply, WORDS(expiry_query(import), key->name)));
    TRY(sdb__source_call(source, &reply, WORDS(WORD("EXEC"))));
    TRY(sdb__source_take(&reply, "*_", &value));
    if (value.kind == '_')
        return FAIL(SDB_CONFLICT, "it keeps changing while it is read; pause its writers");
    TRY(sdb__source_take(&reply, ":", &value));
    return store_expiry(import, key->name, value);
}

static sdb_status copy_pages(struct redis_import *import, struct source_key *key)
{
    sdb_status status = SDB_CONFLICT;

    for (int i = 0; i < ATTEMPTS_PER_KEY && status == SDB_CONFLICT; i++)
        status = copy_pages_once(import, key);
    return status;
}

/* ---- databases ---------------------------------------------------------------------------- */

static sdb_status blame_key(const struct source_key *key, sdb_status status)
{
    if (status == SDB_OK || status == SDB_CANCELLED) return status;
    return sdb__status_add(status, "cannot import the key '%.*s'", QUOTE(key->name));
}

static sdb_status copy_keys(struct redis_import *import, struct source_key *keys, size_t count)
{
    struct source_key *const end = keys + count;

    for (const struct source_key *key = keys; key < end; key++)
        sdb__source_queue(&import->source, WORDS(WORD("TYPE"), key->name));
    for (struct source_key *key = keys; key < end; key++)
        TRY(blame_key(key, receive_type(import, key)));
    for (const struct source_key *key = keys; key < end; key++)
        if (is_fetched_at_once(key)) request_whole(import, key);
    for (struct source_key *key = keys; key < end; key++)
        if (is_fetched_at_once(key)) TRY(blame_key(key, receive_whole(import, key)));
    for (struct source_key *key = keys; key < end; key++)
        if (key->needs_pages || key->type == RESP_STREAM)
            TRY(blame_key(key, copy_pages(import, key)));
    return SDB_OK;
}

static sdb_status copy_scanned(struct redis_import *import, struct page_cursor *cursor,
                               uint64_t *done)
{
    struct source_key *keys;
    struct resp_value value;
    sdb_slice reply;
    size_t count;

    TRY(sdb__source_call(
        &import->source, &reply,
        WORDS(WORD("SCAN"), topic_text(cursor->text), WORD("COUNT"), WORD("256"))));
    TRY(take_scan(&reply, cursor, &count));
    sdb__arena_reset(&import->keys);
    keys = sdb__arena_alloc(&import->keys, count * sizeof *keys + reply.size + 1);
    if (!keys) return FAIL(SDB_NOMEM, "out of memory for keys");
    reply.data = memcpy(keys + count, reply.data, reply.size);
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__source_take(&reply, "$", &value));
        keys[i] = (struct source_key){.name = value.text};
    }
    *done += count;
    return copy_keys(import, keys, count);
}

static sdb_status count_local_keys(struct redis_import *import, uint64_t *out_count)
{
    const struct buffer *reply = &import->service.reply.bytes;
    struct resp_value value;

    *out_count = 0;
    TRY(sdb__import_run(import, WORDS(WORD("dbsize"))));
    TRY(sdb__source_take(&(sdb_slice){reply->data, reply->size}, ":", &value));
    *out_count = (uint64_t)value.integer;
    return SDB_OK;
}

struct import_plan {
    const sdb_redis_import_options *options;
    bool has_keys[RESP_DATABASES];
    uint64_t done, total, imported;
};

static sdb_status copy_database(struct redis_import *import, struct import_plan *plan, int number)
{
    const sdb_redis_import_options *options = plan->options;
    struct page_cursor cursor = {.text = "0"};
    char text[CURSOR_MAX];
    sdb_slice reply;
    uint64_t count;

    sdb__resp_use_database(&import->call, number);
    TRY(count_local_keys(import, &count));
    if (count)
        return FAIL(SDB_EXISTS, "the keyspace %s already has keys; empty it first, as with FLUSHDB",
                    import->call.space);
    (void)snprintf(text, sizeof text, "%d", number);
    TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("SELECT"), topic_text(text))));
    while (!cursor.is_done) {
        TRY(copy_scanned(import, &cursor, &plan->done));
        if (options->progress && options->progress(options->context, plan->done, plan->total))
            return FAIL(SDB_CANCELLED, "the import was interrupted");
    }
    TRY(count_local_keys(import, &count));
    plan->imported += count;
    return SDB_OK;
}

static uint64_t take_digits(const char **at, const char *end)
{
    uint64_t number = 0;

    while (*at < end && ascii_is_digit(**at)) number = number * 10 + (uint64_t)(*(*at)++ - '0');
    return number;
}

/* Reads the version and the lines "db0:keys=5,..." of INFO. */
static sdb_status list_databases(struct redis_import *import, struct import_plan *plan)
{
    const int only = import->source.database;
    struct resp_value info;
    const char *at, *end;
    sdb_slice reply;

    TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("INFO"))));
    TRY(sdb__source_take(&reply, "$", &info));
    end = (const char *)info.text.data + info.text.size;
    if (memmem(info.text.data, info.text.size, "cluster_enabled:1", 17))
        return FAIL(SDB_INVALID,
                    "the server is a node of a Redis Cluster, which has only some keys");
    if (!memmem(info.text.data, info.text.size, "# Keyspace", 10))
        return FAIL(SDB_INVALID, "the server's INFO does not list its databases");
    at = memmem(info.text.data, info.text.size, "redis_version:", 14);
    if (at) at += 14;
    import->has_expiretime = at && take_digits(&at, end) >= 7;
    for (at = info.text.data; (at = memmem(at, (size_t)(end - at), "\ndb", 3));) {
        const char *start = at += 3;
        const uint64_t number = take_digits(&at, end);

        if (at == start || end - at < 6 || memcmp(at, ":keys=", 6) != 0) continue;
        if (only >= 0 && number != (uint64_t)only) continue;
        if (number >= RESP_DATABASES)
            return FAIL(SDB_INVALID, "database %llu has keys, but sdb has only %d; name one in the "
                        "URL", (unsigned long long)number, RESP_DATABASES);
        at += 6;
        plan->has_keys[number] = true;
        plan->total += take_digits(&at, end);
    }
    return SDB_OK;
}

static sdb_status create_keyspaces(struct redis_import *import, const struct import_plan *plan)
{
    sdb_keyspace *keyspace;

    for (int number = 0; number < RESP_DATABASES; number++) {
        char name[SDB_KEYSPACE_NAME_MAX + 1];

        if (!plan->has_keys[number]) continue;
        sdb__resp_use_database(&import->call, number);
        (void)snprintf(name, sizeof name, RESP_PRIVATE_PREFIX "%s", import->call.space);
        TRY(sdb_keyspace_open(import->server.db, import->call.space, 0, &keyspace));
        TRY(sdb_keyspace_open(import->server.db, name, 0, &keyspace));
        TRY(sdb_keyspace_open(import->server.db, TOPIC_KEYSPACE, 0, &keyspace));
    }
    return SDB_OK;
}

static sdb_status run_import(struct redis_import *import, const char *url, struct import_plan *plan)
{
    sdb_txn *txn;

    TRY(sdb__source_open(&import->source, import->server.allocator, url, plan->options->password));
    TRY(sdb__resp_check_keyspace(&import->service));
    TRY(list_databases(import, plan));
    TRY(create_keyspaces(import, plan));
    TRY(sdb_txn_begin(import->server.db, SDB_TXN_WRITE, &import->call.txn));
    for (int number = 0; number < RESP_DATABASES; number++)
        if (plan->has_keys[number]) TRY(copy_database(import, plan, number));
    txn = import->call.txn;
    import->call.txn = NULL;
    return sdb_txn_commit(txn);
}

sdb_status sdb_redis_import(sdb_db *db, const char *url, const sdb_redis_import_options *options,
                            uint64_t *out_keys)
{
    const sdb_allocator *allocator = &sdb__mem_default;
    sdb_redis_import_options given = {0};
    struct import_plan plan = {.options = &given};
    struct redis_import *import;
    sdb_status status;

    if (!db || !url) return FAIL(SDB_INVALID, "sdb_redis_import: an argument is NULL");
    if (options)
        memcpy(&given, options, options->size < sizeof given ? options->size : sizeof given);
    import = sdb__mem_zalloc(allocator, 1, sizeof *import);
    if (!import) return FAIL(SDB_NOMEM, "out of memory for an import");
    import->server = (sdb_server){.db = db, .allocator = allocator};
    import->keys.allocator = allocator;
    import->service = (struct resp_service){
        .server = &import->server, .keyspace = given.keyspace ? given.keyspace : "redis",
        .max_request = SDB_VALUE_MAX, .reply = {.max_size = SDB_VALUE_MAX}};
    sdb__resp_init_scratch(&import->service);
    import->call = (struct resp_call){.service = &import->service, .reply = &import->service.reply,
                                      .connection = &import->service.stand_in,
                                      .txn_flags = SDB_TXN_WRITE};
    status = run_import(import, url, &plan);
    if (out_keys) *out_keys = status == SDB_OK ? plan.imported : 0;
    sdb_txn_abort(import->call.txn);
    sdb__source_close(&import->source);
    sdb__resp_trim_scratch(&import->service, 0);
    sdb__arena_done(&import->keys);
    sdb__mem_free(allocator, import->args);
    sdb__mem_free(allocator, import);
    return status;
}
