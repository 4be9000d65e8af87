/* SPDX-License-Identifier: Apache-2.0 */
/* redis_import_stream.c: copies a stream with its consumer groups. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "services/protocols/resp/import/redis_import.h"

enum { ID_TEXT_MAX = 48 };

/* The offset of a pending entry that was deleted. No entry ever has it. */
#define DELETED_OFFSET UINT64_MAX

/* Where the next page of entries begins. Redis before 6.2 has no exclusive ranges. */
struct id_cursor {
    char from[ID_TEXT_MAX];
    struct entry_id last;
    bool has_next;
};

/* Takes a list of names and values. The value of a name that is absent or null has the kind 0. */
static sdb_status take_facts(sdb_slice *reply, const char *const *names, size_t count,
                             struct resp_value *out_values)
{
    struct resp_value list, name;

    for (size_t i = 0; i < count; i++) out_values[i] = (struct resp_value){.text = RESP_EMPTY};
    TRY(sdb__source_take(reply, "*", &list));
    for (size_t i = 0; i < list.children; i += 2) {
        size_t at = 0;

        TRY(sdb__source_take(reply, "$+", &name));
        while (at < count && !topic_text_is(name.text, names[at])) at++;
        if (at == count || source_reply_begins(*reply, "$-")) TRY(sdb__source_skip(reply));
        else TRY(sdb__source_take(reply, "$:", &out_values[at]));
    }
    return SDB_OK;
}

/* Takes the start of an entry. */
static sdb_status take_id(sdb_slice *reply, struct id_cursor *cursor, sdb_slice *out_id)
{
    struct resp_value value;
    struct entry_id id;

    *out_id = RESP_EMPTY;
    TRY(sdb__source_take(reply, "*", &value));
    TRY(sdb__source_take(reply, "$", &value));
    if (!sdb__xstream_parse_id(value.text, 0, &id) || !entry_id_less(cursor->last, id))
        return FAIL(SDB_INVALID, "the Redis server has sent entry IDs that do not ascend");
    *out_id = value.text;
    cursor->last = id;
    cursor->has_next = entry_id_increment(&id);
    (void)snprintf(cursor->from, sizeof cursor->from, "%" PRIu64 "-%" PRIu64, id.ms, id.sequence);
    return SDB_OK;
}

static sdb_status copy_entries(struct redis_import *import, sdb_slice key)
{
    struct id_cursor cursor = {.from = "-"};
    struct resp_value page, fields;
    sdb_slice reply, id;

    do {
        TRY(sdb__source_call(&import->source, &reply,
                             WORDS(WORD("XRANGE"), key, topic_text(cursor.from), WORD("+"),
                                   WORD("COUNT"), IMPORT_PAGE_TEXT)));
        TRY(sdb__source_take(&reply, "*", &page));
        for (size_t i = 0; i < page.children; i++) {
            TRY(take_id(&reply, &cursor, &id));
            TRY(sdb__source_take(&reply, "*", &fields));
            TRY(sdb__import_run_with(import, WORDS(WORD("xadd"), key, id), &reply,
                                     fields.children));
        }
    } while (page.children == IMPORT_PAGE && cursor.has_next);
    return SDB_OK;
}

/* Never returns 0, which would mark a consumer as missing. */
static uint64_t idle_since_ms(int64_t idle_ms)
{
    const uint64_t now_ms = sdb__clock_unix_ms();

    return (uint64_t)idle_ms < now_ms ? now_ms - (uint64_t)idle_ms : 1;
}

/* XCLAIM cannot do this: it drops an entry that is no longer in the stream. */
static sdb_status store_pending(struct stream_group *group, struct pending_entry *pending,
                                sdb_slice consumer)
{
    struct topic_entry entry;
    const sdb_status status = sdb__xstream_find_entry(&group->log, pending->id, &entry);

    TRY(topic_errors_only(status));
    pending->record.offset = status == SDB_OK ? entry.offset : DELETED_OFFSET;
    return sdb__xgroup_assign(group, pending, consumer);
}

static sdb_status copy_pending(struct redis_import *import, struct stream_group *group)
{
    struct resp_value page, consumer, idle, deliveries;
    struct id_cursor cursor = {.from = "-"};
    sdb_slice reply, id;

    do {
        TRY(sdb__source_call(&import->source, &reply,
                             WORDS(WORD("XPENDING"), group->key, group->name,
                                   topic_text(cursor.from), WORD("+"), IMPORT_PAGE_TEXT)));
        TRY(sdb__source_take(&reply, "*", &page));
        for (size_t i = 0; i < page.children; i++) {
            struct pending_entry pending = {0};

            TRY(take_id(&reply, &cursor, &id));
            TRY(sdb__source_take(&reply, "$", &consumer));
            TRY(sdb__source_take(&reply, ":", &idle));
            TRY(sdb__source_take(&reply, ":", &deliveries));
            sdb__import_digest(import, WORDS(id, consumer.text, deliveries.text));
            pending.id = cursor.last;
            pending.record.delivered_ms = idle_since_ms(idle.integer);
            pending.record.deliveries = (uint64_t)deliveries.integer;
            if (import->pass != PASS_DIGEST) TRY(store_pending(group, &pending, consumer.text));
        }
    } while (page.children == IMPORT_PAGE && cursor.has_next);
    return SDB_OK;
}

static sdb_status copy_consumers(struct redis_import *import, struct stream_group *group)
{
    enum { NAME, IDLE, FACTS };
    static const char *const names[FACTS] = {"name", "idle"};
    struct resp_value consumers, facts[FACTS];
    sdb_slice reply;

    TRY(sdb__source_call(&import->source, &reply,
                         WORDS(WORD("XINFO"), WORD("CONSUMERS"), group->key, group->name)));
    TRY(sdb__source_take(&reply, "*", &consumers));
    for (size_t i = 0; i < consumers.children; i++) {
        TRY(take_facts(&reply, names, FACTS, facts));
        sdb__import_digest(import, &facts[NAME].text, 1);
        if (import->pass == PASS_DIGEST) continue;
        TRY(sdb__xgroup_see_consumer(group, facts[NAME].text));
        group->consumer.seen_ms = idle_since_ms(facts[IDLE].integer);
    }
    return SDB_OK;
}

/* Takes one group from the reply of XINFO GROUPS. */
static sdb_status copy_group(struct redis_import *import, sdb_slice key, sdb_slice *reply)
{
    enum { NAME, LAST_ID, READ, FACTS };
    static const char *const names[FACTS] = {"name", "last-delivered-id", "entries-read"};
    struct stream_group group = {.key = key};
    struct resp_value facts[FACTS];

    TRY(take_facts(reply, names, FACTS, facts));
    group.name = facts[NAME].text;
    TRY(sdb__import_run(import, WORDS(WORD("xgroup"), WORD("create"), key, group.name,
                                      facts[LAST_ID].text, WORD("entriesread"),
                                      facts[READ].kind ? facts[READ].text : WORD("-1"))));
    if (import->pass != PASS_DIGEST) TRY(sdb__xgroup_open(&import->call, key, group.name, &group));
    TRY(copy_pending(import, &group));
    TRY(copy_consumers(import, &group));
    return import->pass == PASS_DIGEST ? SDB_OK : sdb__xgroup_save(&group);
}

static sdb_status copy_counters(struct redis_import *import, sdb_slice key)
{
    enum { LAST_ID, ADDED, DELETED_ID, IDEMPOTENT_IDS, FACTS };
    static const char *const names[FACTS] = {"last-generated-id", "entries-added",
                                             "max-deleted-entry-id", "iids-tracked"};
    struct resp_value facts[FACTS];
    sdb_slice reply;

    TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("XINFO"), WORD("STREAM"), key)));
    TRY(take_facts(&reply, names, FACTS, facts));
    if (facts[IDEMPOTENT_IDS].integer)
        sdb__import_warn(import, "the idempotency IDs of the stream '%.*s' are not copied",
                         QUOTE(key));
    if (!facts[ADDED].kind || !facts[DELETED_ID].kind) /* before Redis 7 */
        return sdb__import_run(import, WORDS(WORD("xsetid"), key, facts[LAST_ID].text));
    return sdb__import_run(import, WORDS(WORD("xsetid"), key, facts[LAST_ID].text,
                                         WORD("entriesadded"), facts[ADDED].text,
                                         WORD("maxdeletedid"), facts[DELETED_ID].text));
}

sdb_status sdb__import_stream(struct redis_import *import, sdb_slice key)
{
    struct resp_value groups;
    struct topic_log log;
    sdb_slice reply;

    if (import->pass != PASS_DIGEST) {
        TRY(sdb__xstream_open(&import->call, key, &log));
        if (log.topic.id) return FAIL(SDB_EXISTS, "a topic has its name");
        TRY(sdb__xstream_create(&import->call, key, &log));
    }
    TRY(copy_entries(import, key));
    TRY(copy_counters(import, key));
    TRY(sdb__source_call(&import->source, &reply, WORDS(WORD("XINFO"), WORD("GROUPS"), key)));
    TRY(sdb__import_keep(&import->keys, &reply));
    TRY(sdb__source_take(&reply, "*", &groups));
    for (size_t i = 0; i < groups.children; i++) TRY(copy_group(import, key, &reply));
    return SDB_OK;
}
