/* SPDX-License-Identifier: Apache-2.0 */
/* redis_import_stream.c: copies a stream with its consumer groups. */
#include <stdio.h>

#include "services/protocols/resp/import/redis_import.h"

enum { ID_TEXT_MAX = 48 };

/* Takes a list of names and values, and finds two of them. */
static sdb_status take_facts(sdb_slice *reply, const char *const names[2], sdb_slice out_values[2])
{
    struct resp_value list, name, value;

    out_values[0] = out_values[1] = RESP_EMPTY;
    TRY(sdb__source_take(reply, "*", &list));
    for (size_t i = 0; i < list.children; i += 2) {
        TRY(sdb__source_take(reply, "$+", &name));
        if (!topic_text_is(name.text, names[0]) && !topic_text_is(name.text, names[1])) {
            TRY(sdb__source_skip(reply));
            continue;
        }
        TRY(sdb__source_take(reply, "$:", &value));
        out_values[topic_text_is(name.text, names[1])] = value.text;
    }
    return SDB_OK;
}

/* Calls the server, and keeps the reply beyond the next call. */
static sdb_status call_and_keep(struct redis_import *import, sdb_slice *out_reply,
                                const sdb_slice *args, size_t count)
{
    void *copy;

    TRY(sdb__source_call(&import->source, out_reply, args, count));
    copy = sdb__arena_alloc(&import->keys, out_reply->size);
    if (!copy) return FAIL(SDB_NOMEM, "out of memory for a stream");
    out_reply->data = memcpy(copy, out_reply->data, out_reply->size);
    return SDB_OK;
}

/* Takes the start of an entry, and notes where the next page begins. */
static sdb_status take_id(sdb_slice *reply, char next[ID_TEXT_MAX], sdb_slice *out_id)
{
    struct resp_value value;

    *out_id = RESP_EMPTY;
    TRY(sdb__source_take(reply, "*", &value));
    TRY(sdb__source_take(reply, "$", &value));
    *out_id = value.text;
    (void)snprintf(next, ID_TEXT_MAX, "(%.*s", QUOTE(value.text));
    return SDB_OK;
}

static sdb_status copy_entries(struct redis_import *import, sdb_slice key)
{
    struct resp_value page, fields;
    char from[ID_TEXT_MAX] = "-";
    sdb_slice reply, id;

    do {
        TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("XRANGE"), key, topic_text(from),
                                                            WORD("+"), WORD("COUNT"),
                                                            IMPORT_PAGE_TEXT)));
        TRY(sdb__source_take(&reply, "*", &page));
        for (size_t i = 0; i < page.children; i++) {
            TRY(take_id(&reply, from, &id));
            TRY(sdb__source_take(&reply, "*", &fields));
            TRY(sdb__import_run_with(import, WORDS(WORD("xadd"), key, id), &reply,
                                     fields.children));
        }
    } while (page.children == IMPORT_PAGE);
    return SDB_OK;
}

static sdb_status copy_pending(struct redis_import *import, sdb_slice key, sdb_slice group)
{
    struct resp_value page, consumer, idle, deliveries;
    char from[ID_TEXT_MAX] = "-";
    sdb_slice reply, id;

    do {
        TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("XPENDING"), key, group,
                                                            topic_text(from), WORD("+"),
                                                            IMPORT_PAGE_TEXT)));
        TRY(sdb__source_take(&reply, "*", &page));
        for (size_t i = 0; i < page.children; i++) {
            TRY(take_id(&reply, from, &id));
            TRY(sdb__source_take(&reply, "$", &consumer));
            TRY(sdb__source_take(&reply, ":", &idle));
            TRY(sdb__source_take(&reply, ":", &deliveries));
            TRY(sdb__import_run(import, WORDS(WORD("xclaim"), key, group, consumer.text, WORD("0"),
                                              id, WORD("idle"), idle.text, WORD("retrycount"),
                                              deliveries.text, WORD("force"), WORD("justid"))));
        }
    } while (page.children == IMPORT_PAGE);
    return SDB_OK;
}

static sdb_status copy_group(struct redis_import *import, sdb_slice key, sdb_slice group,
                             sdb_slice last_id)
{
    static const char *const names[] = {"name", "pending"};
    struct resp_value consumers;
    sdb_slice reply, facts[2];

    TRY(sdb__import_run(import, WORDS(WORD("xgroup"), WORD("create"), key, group, last_id)));
    TRY(sdb__source_call(&import->source, &reply,
                         WORDS(WORD("XINFO"), WORD("CONSUMERS"), key, group)));
    TRY(sdb__source_take(&reply, "*", &consumers));
    for (size_t i = 0; i < consumers.children; i++) {
        TRY(take_facts(&reply, names, facts));
        TRY(sdb__import_run(import,
                            WORDS(WORD("xgroup"), WORD("createconsumer"), key, group, facts[0])));
    }
    return copy_pending(import, key, group);
}

sdb_status sdb__import_stream(struct redis_import *import, sdb_slice key)
{
    static const char *const stream_names[] = {"last-generated-id", "length"};
    static const char *const group_names[] = {"name", "last-delivered-id"};
    struct resp_value groups;
    sdb_slice reply, facts[2];
    struct topic_log log;

    TRY(sdb__xstream_open(&import->call, key, &log));
    if (log.topic.id) return FAIL(SDB_EXISTS, "a topic has its name");
    TRY(sdb__xstream_create(&import->call, key, &log));
    TRY(copy_entries(import, key));
    TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("XINFO"), WORD("STREAM"), key)));
    TRY(take_facts(&reply, stream_names, facts));
    TRY(sdb__import_run(import, WORDS(WORD("xsetid"), key, facts[0])));
    TRY(call_and_keep(import, &reply, WORDS(WORD("XINFO"), WORD("GROUPS"), key)));
    TRY(sdb__source_take(&reply, "*", &groups));
    for (size_t i = 0; i < groups.children; i++) {
        TRY(take_facts(&reply, group_names, facts));
        TRY(copy_group(import, key, facts[0], facts[1]));
    }
    return SDB_OK;
}
