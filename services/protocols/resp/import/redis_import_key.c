/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redis_import_key.c: copies each key as it was at one moment.
 *
 * The keys of a SCAN are requested together, each in a MULTI block with its expiry. One that does
 * not fit in a reply is read again in pages under WATCH. Read rights do not include those commands.
 * Without them, the expiry is read before and after the value, and pages are read twice.
 */
#include <stdio.h>

#include "services/protocols/resp/import/redis_import.h"

enum { ATTEMPTS_PER_KEY = 5 };

#define KEEPS_CHANGING "it keeps changing while it is read; pause its writers"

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

sdb_status sdb__import_take_scan(sdb_slice *reply, struct page_cursor *cursor, size_t *out_count)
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

static sdb_status store_page(struct redis_import *import, struct source_key *key,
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
        TRY(sdb__import_take_scan(&reply, cursor, &count));
    }
    if (key->type == RESP_HASH) TRY(sdb__import_request_field_times(import, key, reply, count / 2));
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
    struct redis_source *source = &import->source;

    if (import->has_multi) sdb__source_queue(source, WORDS(WORD("MULTI")));
    sdb__source_queue(source, WORDS(expiry_query(import), key->name));
    request_page(import, key, &(struct page_cursor){.text = "0"});
    if (import->has_multi) sdb__source_queue(source, WORDS(WORD("EXEC")));
    else sdb__source_queue(source, WORDS(expiry_query(import), key->name));
}

static sdb_status store_first_page(struct redis_import *import, struct source_key *key,
                                   sdb_slice reply)
{
    struct page_cursor cursor = {.text = "0"};

    TRY(sdb__import_run(import, WORDS(WORD("del"), key->name))); /* SCAN may repeat a key */
    if (!source_reply_begins(reply, "-WRONGTYPE")) {
        TRY(sdb__source_check(reply));
        TRY(store_page(import, key, reply, &cursor));
    }
    key->needs_pages = !cursor.is_done;
    return SDB_OK;
}

static sdb_status receive_expiry(struct redis_import *import, struct resp_value *out_ttl)
{
    sdb_slice reply;

    *out_ttl = (struct resp_value){0};
    TRY(sdb__source_receive(&import->source, &reply));
    return sdb__source_take(&reply, ":", out_ttl);
}

static bool is_same_expiry(const struct redis_import *import, int64_t before, int64_t after)
{
    return after == before || (!import->has_expiretime && after >= 0 && after < before);
}

static sdb_status receive_whole(struct redis_import *import, struct source_key *key)
{
    struct resp_value before, ttl;
    sdb_slice reply;

    if (import->has_multi) {
        for (int i = 0; i < 4; i++) TRY(sdb__source_receive(&import->source, &reply));
        TRY(sdb__source_take(&reply, "*", &ttl));
        TRY(sdb__source_take(&reply, ":", &ttl));
        TRY(store_first_page(import, key, reply));
    } else {
        TRY(receive_expiry(import, &before));
        TRY(sdb__source_receive_any(&import->source, &reply));
        TRY(store_first_page(import, key, reply));
        TRY(receive_expiry(import, &ttl));
        key->needs_pages |= !is_same_expiry(import, before.integer, ttl.integer);
    }
    return store_expiry(import, key->name, ttl);
}

static sdb_status read_pages(struct redis_import *import, struct source_key *key)
{
    struct page_cursor cursor = {.text = "0"};
    sdb_slice reply;

    memset(import->digest, 0, sizeof import->digest);
    sdb__source_queue(&import->source, WORDS(WORD("TYPE"), key->name));
    TRY(receive_type(import, key));
    TRY(sdb__import_run(import, WORDS(WORD("del"), key->name)));
    if (key->type == RESP_STREAM) return sdb__import_stream(import, key->name);
    while (key->type != RESP_NONE && !cursor.is_done) {
        sdb__arena_reset(&import->fields);
        request_page(import, key, &cursor);
        TRY(sdb__source_receive(&import->source, &reply));
        TRY(store_page(import, key, reply, &cursor));
        TRY(sdb__import_receive_field_times(import, key));
    }
    return SDB_OK;
}

static sdb_status copy_and_compare(struct redis_import *import, struct source_key *key)
{
    uint8_t stored[SHA256_SIZE];
    struct resp_value ttl;

    import->pass = PASS_STORE_AND_DIGEST;
    TRY(read_pages(import, key));
    memcpy(stored, import->digest, sizeof stored);
    sdb__source_queue(&import->source, WORDS(expiry_query(import), key->name));
    TRY(receive_expiry(import, &ttl));
    TRY(store_expiry(import, key->name, ttl));
    import->pass = PASS_DIGEST;
    TRY(read_pages(import, key));
    import->pass = PASS_STORE;
    if (!memcmp(stored, import->digest, sizeof stored)) return SDB_OK;
    return FAIL(SDB_CONFLICT, KEEPS_CHANGING);
}

/* SDB_CONFLICT: the key has changed meanwhile. */
static sdb_status copy_pages_once(struct redis_import *import, struct source_key *key)
{
    struct redis_source *source = &import->source;
    sdb_slice reply = RESP_EMPTY;
    struct resp_value value;

    if (import->has_multi) TRY(sdb__source_try(source, &reply, WORDS(WORD("WATCH"), key->name)));
    if (!source_reply_begins(reply, "+")) return copy_and_compare(import, key);
    TRY(read_pages(import, key));
    TRY(sdb__source_call(source, &reply, WORDS(WORD("MULTI"))));
    TRY(sdb__source_call(source, &reply, WORDS(expiry_query(import), key->name)));
    TRY(sdb__source_call(source, &reply, WORDS(WORD("EXEC"))));
    TRY(sdb__source_take(&reply, "*_", &value));
    if (value.kind == '_') return FAIL(SDB_CONFLICT, KEEPS_CHANGING);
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

static sdb_status blame_key(const struct source_key *key, sdb_status status)
{
    if (status == SDB_OK || status == SDB_CANCELLED) return status;
    return sdb__status_add(status, "cannot import the key '%.*s' (--skip-key leaves it out)",
                           QUOTE(key->name));
}

sdb_status sdb__import_keys(struct redis_import *import, struct source_key *keys, size_t count)
{
    struct source_key *const end = keys + count;

    sdb__arena_reset(&import->fields);
    for (const struct source_key *key = keys; key < end; key++)
        sdb__source_queue(&import->source, WORDS(WORD("TYPE"), key->name));
    for (struct source_key *key = keys; key < end; key++)
        TRY(blame_key(key, receive_type(import, key)));
    for (const struct source_key *key = keys; key < end; key++)
        if (is_fetched_at_once(key)) request_whole(import, key);
    for (struct source_key *key = keys; key < end; key++)
        if (is_fetched_at_once(key)) TRY(blame_key(key, receive_whole(import, key)));
    for (struct source_key *key = keys; key < end; key++)
        TRY(blame_key(key, sdb__import_receive_field_times(import, key)));
    for (struct source_key *key = keys; key < end; key++)
        if (key->needs_pages || key->type == RESP_STREAM)
            TRY(blame_key(key, copy_pages(import, key)));
    return SDB_OK;
}
