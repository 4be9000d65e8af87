/* SPDX-License-Identifier: Apache-2.0 */
/* topic_catalog.c: creates, finds, lists and drops topics. Data is keyed by id, not by name. */
#include "index/kv/core/txn_expiry.h"
#include "services/messaging/topic/store/topic_store.h"

enum { DEFAULT_MESSAGE_BYTES = 1024 * 1024, DEFAULT_TOMBSTONE_MS = 24 * 3600 * 1000 };

sdb_status sdb__topic_lookup(struct topic_store *store, sdb_slice name_key,
                             struct topic_record *out_topic)
{
    TRY(sdb__topic_get(store, name_key, out_topic, sizeof *out_topic));
    if (!out_topic->partitions || out_topic->partitions > SDB_TOPIC_PARTITIONS_MAX)
        return topic_fail_damaged();
    if (!out_topic->expiry_ms || out_topic->expiry_ms > store->expiry_now_ms) return SDB_OK;
    *out_topic = (struct topic_record){0};
    return SDB_NOTFOUND;
}

sdb_status sdb__topic_open(struct topic_store *store, const char *name, struct topic_log *out_log)
{
    struct topic_key key;
    sdb_status status;

    *out_log = (struct topic_log){.store = store};
    TRY(sdb__topic_check_name("topic", name));
    status = sdb__topic_lookup(store, sdb__topic_name_key(&key, "", topic_text(name)),
                               &out_log->topic);
    return status == SDB_NOTFOUND ? FAIL(status, "no such topic: %s", name) : status;
}

static sdb_status set_maintained(struct topic_store *store, sdb_slice name_key, bool is_maintained)
{
    struct topic_key key = {1, {TOPIC_MAINTAINED}};
    const sdb_slice marker = sdb__topic_key_add(&key, name_key);

    return is_maintained ? sdb_put(store->txn, store->keyspace, marker, topic_text(""))
                         : topic_errors_only(sdb_del(store->txn, store->keyspace, marker));
}

/* The heads exist from the start, so that dropping the topic conflicts with any publisher. */
static sdb_status create_partitions(struct topic_store *store, struct topic_record *topic)
{
    const sdb_slice counter = {&(uint8_t){TOPIC_LAST_ID}, 1};
    struct topic_log log = {.store = store};

    TRY(topic_errors_only(sdb__topic_get(store, counter, &topic->id, sizeof topic->id)));
    log.topic.id = ++topic->id;
    for (; log.partition < topic->partitions; log.partition++) TRY(sdb__topic_save_head(&log));
    return sdb__topic_put(store, counter, &topic->id, sizeof topic->id);
}

sdb_status sdb__topic_save(struct topic_store *store, sdb_slice name_key,
                           struct topic_record *topic)
{
    if (!topic->id) {
        TRY(sdb__topic_remove(store, name_key));
        TRY(create_partitions(store, topic));
    }
    if (topic->expiry_ms) sdb__txn_sets_deadline(store->txn, topic->expiry_ms);
    TRY(sdb__topic_put(store, name_key, topic, sizeof *topic));
    return set_maintained(store, name_key,
                          topic->retention_ms || topic->retention_messages ||
                              topic->retention_bytes || topic->compact_after_ms ||
                              topic->expiry_ms);
}

static sdb_status delete_sections(struct topic_store *store, enum topic_table table, uint64_t id)
{
    uint8_t prefix[1 + VARINT_MAX] = {(uint8_t)table};
    const sdb_range range = {.prefix = {prefix, 1 + sdb__varint_put(prefix + 1, id)}};

    return sdb_del_range(store->txn, store->keyspace, &range);
}

sdb_status sdb__topic_unlink(struct topic_store *store, sdb_slice name_key, uint64_t id)
{
    TRY(delete_sections(store, TOPIC_PUSHES, id));
    TRY(sdb_del(store->txn, store->keyspace, name_key));
    return set_maintained(store, name_key, false);
}

sdb_status sdb__topic_remove(struct topic_store *store, sdb_slice name_key)
{
    struct topic_record topic;
    const sdb_status status = sdb__topic_get(store, name_key, &topic, sizeof topic);

    if (status != SDB_OK) return topic_errors_only(status);
    TRY(sdb__topic_unlink(store, name_key, topic.id));
    return delete_sections(store, TOPIC_DATA, topic.id);
}

/* ---- the public functions ----------------------------------------------------------------- */

struct catalog_call {
    const char *topic, *after;
    sdb_topic_options options;
    struct topic_store *store;
    sdb_topic_name_fn fn;
    void *context;
    bool has_options;
};

static sdb_status create_topic(struct topic_store *store, void *context)
{
    const struct catalog_call *call = context;
    const sdb_topic_options *options = &call->options;
    struct topic_record topic;
    struct topic_key key;
    const sdb_slice name_key = sdb__topic_name_key(&key, "", topic_text(call->topic));

    TRY(topic_errors_only(sdb__topic_lookup(store, name_key, &topic)));
    if (topic.id && !call->has_options) return SDB_OK;
    if (!topic.id) topic.partitions = options->partitions ? options->partitions : 1;
    if (options->partitions && options->partitions != topic.partitions)
        return FAIL(SDB_CONSTRAINT, "the partition count of topic %s is %u and cannot change",
                    call->topic, (unsigned)topic.partitions);
    topic.max_message_bytes =
        options->max_message_bytes ? options->max_message_bytes : DEFAULT_MESSAGE_BYTES;
    topic.retention_ms = options->retention_ms;
    topic.retention_messages = options->retention_messages;
    topic.retention_bytes = options->retention_bytes;
    topic.compact_after_ms = options->compact_after_ms;
    topic.tombstone_ms = options->tombstone_ms ? options->tombstone_ms : DEFAULT_TOMBSTONE_MS;
    return sdb__topic_save(store, name_key, &topic);
}

sdb_status sdb_topic_create(sdb_db *db, sdb_txn *txn, const char *topic,
                            const sdb_topic_options *options)
{
    struct catalog_call call = {.topic = topic, .has_options = options != NULL};
    sdb_keyspace *keyspace;

    TRY(sdb__topic_check_name("topic", topic));
    if (options && options->size < sizeof *options)
        return FAIL(SDB_INVALID, "sdb_topic_options.size is not set");
    if (options) call.options = *options;
    if (call.options.partitions > SDB_TOPIC_PARTITIONS_MAX)
        return FAIL(SDB_INVALID, "partitions must be at most %d", SDB_TOPIC_PARTITIONS_MAX);
    if (call.options.max_message_bytes > SDB_TOPIC_MESSAGE_MAX)
        return FAIL(SDB_INVALID, "max_message_bytes must be at most %d", SDB_TOPIC_MESSAGE_MAX);
    TRY(sdb_keyspace_open(db, TOPIC_KEYSPACE, 0, &keyspace));
    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, create_topic, &call);
}

static sdb_status drop_topic(struct topic_store *store, void *context)
{
    const struct catalog_call *call = context;
    struct topic_log log;
    struct topic_key key;

    TRY(sdb__topic_open(store, call->topic, &log));
    return sdb__topic_remove(store, sdb__topic_name_key(&key, "", topic_text(call->topic)));
}

sdb_status sdb_topic_drop(sdb_db *db, sdb_txn *txn, const char *topic)
{
    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, drop_topic,
                               &(struct catalog_call){.topic = topic});
}

static sdb_status get_options(struct topic_store *store, void *context)
{
    struct catalog_call *call = context;
    struct topic_log log;

    TRY(sdb__topic_open(store, call->topic, &log));
    call->options = (sdb_topic_options){
        sizeof call->options,       log.topic.partitions,         log.topic.max_message_bytes,
        log.topic.retention_ms,     log.topic.retention_messages, log.topic.retention_bytes,
        log.topic.compact_after_ms, log.topic.tombstone_ms};
    return SDB_OK;
}

sdb_status sdb_topic_get_options(sdb_db *db, sdb_txn *txn, const char *topic,
                                 sdb_topic_options *out_options)
{
    struct catalog_call call = {.topic = topic};

    if (!out_options || out_options->size < sizeof *out_options)
        return FAIL(SDB_INVALID, "sdb_topic_options.size is not set");
    TRY(sdb__topic_transact(db, txn, SDB_TXN_READ, get_options, &call));
    sdb__mem_give(out_options, &call.options, sizeof call.options);
    return SDB_OK;
}

/* Skips the Redis streams that have expired, or whose key is not a valid topic name. */
static sdb_status visit_name(void *context, sdb_slice rest, sdb_slice value)
{
    const struct catalog_call *call = context;
    char name[SDB_TOPIC_NAME_MAX + 1] = "";
    struct topic_record topic = {0};

    if (rest.size < sizeof name) memcpy(name, rest.data, rest.size);
    if (strlen(name) != rest.size || sdb__topic_check_name("topic", name) != SDB_OK) return SDB_OK;
    if (!call->topic) TRY(sdb__topic_decode(&value, &topic, sizeof topic));
    if (topic.expiry_ms && topic.expiry_ms <= call->store->expiry_now_ms) return SDB_OK;
    return call->fn(call->context, name);
}

static sdb_status list_names(struct topic_store *store, void *context)
{
    struct catalog_call *call = context;
    struct topic_log log;
    struct topic_key key;
    sdb_slice prefix = sdb__topic_name_key(&key, "", topic_text("")), from = {0};
    sdb_status status;

    if (call->topic) {
        TRY(sdb__topic_open(store, call->topic, &log));
        prefix = sdb__topic_key(&key, log.topic.id, TOPIC_GROUPS);
    }
    if (call->after)
        from = sdb__topic_key_add(&key, (sdb_slice){call->after, strlen(call->after) + 1});
    call->store = store;
    status = sdb__topic_scan(store, prefix, from, visit_name, call);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_topic_list(sdb_db *db, sdb_txn *txn, const char *topic, const char *after,
                          sdb_topic_name_fn fn, void *context)
{
    struct catalog_call call = {topic, after, .fn = fn, .context = context};

    if (!fn) return FAIL(SDB_INVALID, "the callback is NULL");
    return sdb__topic_transact(db, txn, SDB_TXN_READ, list_names, &call);
}
