/* SPDX-License-Identifier: Apache-2.0 */
/* redis_import.c: copies the databases of a running Redis server, in one transaction. */
#include "services/protocols/resp/import/redis_import.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/ascii.h"

sdb_status sdb__import_keep(struct arena *arena, sdb_slice *text)
{
    void *copy = sdb__arena_alloc(arena, text->size + 1);

    if (!copy) return FAIL(SDB_NOMEM, "out of memory for a key");
    text->data = memcpy(copy, text->data, text->size);
    return SDB_OK;
}

void sdb__import_digest(struct redis_import *import, const sdb_slice *args, size_t count)
{
    for (size_t i = 0; import->pass != PASS_STORE && i < count; i++) {
        uint8_t next[SHA256_SIZE];

        sdb__sha256(import->digest, sizeof import->digest, args[i].data, args[i].size, next);
        memcpy(import->digest, next, sizeof next);
    }
}

void sdb__import_warn(const struct redis_import *import, const char *format, ...)
{
    char message[512];
    va_list arguments;

    if (!import->options.warning || import->pass == PASS_DIGEST) return;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    for (char *at = message; *at; at++)
        if ((unsigned char)*at < ' ') *at = '?';
    import->options.warning(import->options.context, message);
}

sdb_status sdb__import_run(struct redis_import *import, const sdb_slice *args, size_t count)
{
    struct resp_call *call = &import->call;
    const struct buffer *reply = &call->reply->bytes;

    sdb__import_digest(import, args, count);
    if (import->pass == PASS_DIGEST) return SDB_OK;
    sdb__resp_truncate_reply(call->reply, 0);
    call->args = args;
    call->count = count;
    call->command = sdb__resp_resolve(args, count);
    assert(call->command);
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

/* ---- databases ---------------------------------------------------------------------------- */

static bool skip_if_named(const sdb_redis_import_options *options, sdb_slice key)
{
    for (size_t i = 0; i < options->skip_count; i++) {
        if (!sdb__resp_glob_matches(options->skip[i], key)) continue;
        if (options->skipped) options->skipped(options->context, key);
        return true;
    }
    return false;
}

static sdb_status copy_scanned(struct redis_import *import, struct page_cursor *cursor,
                               uint64_t *done)
{
    struct source_key *keys;
    struct resp_value value;
    sdb_slice reply;
    size_t count, wanted = 0;

    TRY(sdb__source_call(
        &import->source, &reply,
        WORDS(WORD("SCAN"), topic_text(cursor->text), WORD("COUNT"), WORD("256"))));
    TRY(sdb__import_take_scan(&reply, cursor, &count));
    sdb__arena_reset(&import->keys);
    keys = sdb__arena_alloc(&import->keys, count * sizeof *keys + reply.size + 1);
    if (!keys) return FAIL(SDB_NOMEM, "out of memory for keys");
    reply.data = memcpy(keys + count, reply.data, reply.size);
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__source_take(&reply, "$", &value));
        if (!skip_if_named(&import->options, value.text))
            keys[wanted++] = (struct source_key){.name = value.text};
    }
    *done += count;
    return sdb__import_keys(import, keys, wanted);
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
    bool has_keys[RESP_DATABASES];
    uint64_t done, total, imported;
};

static sdb_status copy_database(struct redis_import *import, struct import_plan *plan, int number)
{
    const sdb_redis_import_options *options = &import->options;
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

/* Returns 0 if INFO has no such label. */
static uint64_t info_number(sdb_slice info, const char *label)
{
    const char *at = memmem(info.data, info.size, label, strlen(label));

    if (!at) return 0;
    at += strlen(label);
    return take_digits(&at, (const char *)info.data + info.size);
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
    import->has_expiretime = info_number(info.text, "redis_version:") >= 7;
    if (info_number(info.text, "number_of_libraries:"))
        sdb__import_warn(import, "the server's function libraries are not copied");
    if (info_number(info.text, "number_of_cached_scripts:"))
        sdb__import_warn(import, "the server's cached scripts are not copied");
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

/* A version does not tell which commands a server has, or which this user may call. */
static sdb_status probe_commands(struct redis_import *import)
{
    struct redis_source *source = &import->source;
    sdb_slice reply;

    TRY(sdb__source_try(source, &reply, WORDS(WORD("MULTI"))));
    if (source_reply_begins(reply, "+")) TRY(sdb__source_try(source, &reply, WORDS(WORD("EXEC"))));
    import->has_multi = source_reply_begins(reply, "*");
    TRY(sdb__source_try(source, &reply, WORDS(WORD("HPEXPIRETIME"))));
    import->has_field_expiry = !source_reply_begins(reply, "-ERR unknown command");
    TRY(sdb__source_try(source, &reply, WORDS(WORD("FT._LIST"))));
    if (source_reply_begins(reply, "*") && !source_reply_begins(reply, "*0"))
        sdb__import_warn(import, "the server's search indexes are not copied");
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

    TRY(sdb__source_open(&import->source, import->server.allocator, url, import->options.password));
    TRY(sdb__resp_check_keyspace(&import->service));
    TRY(list_databases(import, plan));
    TRY(probe_commands(import));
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
    struct import_plan plan = {0};
    struct redis_import *import;
    sdb_status status;

    if (!db || !url) return FAIL(SDB_INVALID, "sdb_redis_import: an argument is NULL");
    if (options)
        memcpy(&given, options, options->size < sizeof given ? options->size : sizeof given);
    if (given.skip_count && !given.skip) return FAIL(SDB_INVALID, "sdb_redis_import: skip is NULL");
    import = sdb__mem_zalloc(allocator, 1, sizeof *import);
    if (!import) return FAIL(SDB_NOMEM, "out of memory for an import");
    import->server = (sdb_server){.db = db, .allocator = allocator};
    import->options = given;
    import->keys.allocator = import->fields.allocator = allocator;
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
    sdb__arena_done(&import->fields);
    sdb__mem_free(allocator, import->args);
    sdb__mem_free(allocator, import);
    return status;
}
