/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_keys.c: maps Redis keys to topics, and renames, expires, lists and deletes them. */
#include "index/kv/core/txn_expiry.h"
#include "services/protocols/resp/resp_stream.h"

/* It is fixed, so that streams keep their place if the setting resp.keyspace changes. */
#define SHARED_SPACE "redis"

static sdb_status open_topics(struct resp_call *call)
{
    sdb_db *db = call->service->server->db;

    call->appended_key_size = 0;
    if (call->has_topics) return SDB_OK;
    TRY(sdb__topic_store_open(db, NULL, &call->topics));
    if (call->topics.keyspace && !call->txn) TRY(sdb_txn_begin(db, call->txn_flags, &call->txn));
    call->topics.txn = call->txn;
    if (call->service->snapshot_ms) call->topics.now_ms = call->service->snapshot_ms;
    if (call->topics.keyspace) call->topics.expiry_now_ms = sdb__txn_expiry_ms(call->txn);
    call->has_topics = true;
    return SDB_OK;
}

sdb_slice sdb__xstream_name_key(struct topic_key *name, const struct resp_call *call, sdb_slice key)
{
    return sdb__topic_name_key(name, strcmp(call->space, SHARED_SPACE) ? call->space : "", key);
}

bool sdb__xstream_split_name_key(sdb_slice name, const char **out_space, sdb_slice *out_key)
{
    const char *bytes = name.data;
    const char *end = name.size && *bytes == TOPIC_NAMES ? memchr(bytes, 0, name.size) : NULL;

    if (!end) return false;
    *out_space = bytes[1] ? bytes + 1 : SHARED_SPACE;
    *out_key = (sdb_slice){end + 1, name.size - (size_t)(end + 1 - bytes)};
    return true;
}

static sdb_status find_topic(struct resp_call *call, sdb_slice key, struct topic_log *out_log)
{
    struct topic_key name;

    *out_log = (struct topic_log){.store = &call->topics};
    TRY(open_topics(call));
    if (!call->topics.keyspace || key.size > TOPIC_PART_MAX) return SDB_OK;
    return topic_errors_only(
        sdb__topic_lookup(&call->topics, sdb__xstream_name_key(&name, call, key), &out_log->topic));
}

/* TOPIC/N is a partition of a topic that has several. */
static bool split_partition_key(sdb_slice key, sdb_slice *out_topic, int64_t *out_number)
{
    const char *text = key.data, *slash = key.size ? memchr(text, '/', key.size) : NULL;
    const size_t size = slash ? (size_t)(slash - text) : 0;

    *out_topic = (sdb_slice){text, size};
    return size && sdb__resp_parse_integer((sdb_slice){slash + 1, key.size - size - 1}, out_number);
}

bool sdb__xstream_names_topic(const struct resp_call *call, sdb_slice key, sdb_slice *out_topic)
{
    int64_t number;

    if (strcmp(call->space, SHARED_SPACE) != 0) return false;
    if (!split_partition_key(key, out_topic, &number)) *out_topic = key;
    return true;
}

static sdb_status find_partition(struct resp_call *call, sdb_slice key, struct topic_log *log)
{
    sdb_slice topic;
    int64_t number;

    if (!split_partition_key(key, &topic, &number)) return SDB_OK;
    TRY(find_topic(call, topic, log));
    if (log->topic.partitions < 2) {
        log->topic = (struct topic_record){0};
        return SDB_OK;
    }
    if ((uint64_t)number < log->topic.partitions) return sdb__topic_select(log, (uint64_t)number);
    return REFUSE(call, "ERR the topic has only %u partitions", (unsigned)log->topic.partitions);
}

sdb_status sdb__xstream_open(struct resp_call *call, sdb_slice key, struct topic_log *out_log)
{
    struct resp_entry other;

    TRY(find_topic(call, key, out_log));
    if (out_log->topic.partitions > 1)
        return REFUSE(call, "ERR the topic has %u partitions; name one, as in '%.*s/0'",
                      (unsigned)out_log->topic.partitions, QUOTE(key));
    if (out_log->topic.id) return sdb__topic_select(out_log, 0);
    TRY(find_partition(call, key, out_log));
    if (out_log->topic.id) return SDB_OK;
    TRY(sdb__resp_find(call, key, &other));
    return other.type == RESP_NONE ? SDB_OK : REFUSE(call, RESP_WRONG_TYPE);
}

static sdb_status save_topic(struct resp_call *call, sdb_slice key, struct topic_record *topic)
{
    struct topic_key name;

    if (key.size > TOPIC_PART_MAX)
        return FAIL(SDB_LIMIT, "the key of a stream may have at most %d bytes", TOPIC_PART_MAX);
    sdb__resp_touch(call, key);
    return sdb__topic_save(&call->topics, sdb__xstream_name_key(&name, call, key), topic);
}

sdb_status sdb__xstream_create(struct resp_call *call, sdb_slice key, struct topic_log *log)
{
    if (!call->topics.keyspace) {
        TRY(sdb__write_keyspace(call->service->server, TOPIC_KEYSPACE, &call->topics.keyspace));
        call->has_topics = false;
        TRY(open_topics(call));
        if (!call->topics.keyspace) return FAIL(SDB_CONFLICT, "the keyspace was dropped");
    }
    log->topic = (struct topic_record){
        .partitions = 1, .max_message_bytes = SDB_TOPIC_MESSAGE_MAX, .is_redis_key = true};
    return save_topic(call, key, &log->topic);
}

/* ---- for the commands on keys of any type ------------------------------------------------- */

sdb_status sdb__xstream_lookup(struct resp_call *call, sdb_slice key, struct resp_entry *entry)
{
    struct topic_log log;

    TRY(find_topic(call, key, &log));
    if (!log.topic.is_redis_key) return SDB_OK;
    TRY(sdb__topic_select(&log, 0));
    entry->type = RESP_STREAM;
    entry->count = log.head.messages;
    entry->bytes = log.head.bytes;
    entry->changes = log.head.next_offset ^ log.topic.id << 32;
    return SDB_OK;
}

sdb_status sdb__xstream_get_expiry(struct resp_call *call, sdb_slice key, uint64_t *out_expiry_ms)
{
    struct topic_log log;

    TRY(find_topic(call, key, &log));
    *out_expiry_ms = log.topic.expiry_ms;
    return SDB_OK;
}

sdb_status sdb__xstream_move(struct resp_call *call, sdb_slice from, sdb_slice to,
                             uint64_t expiry_ms)
{
    struct topic_log log;
    struct topic_key name;

    TRY(find_topic(call, to, &log));
    if (log.topic.id && !log.topic.is_redis_key)
        return FAIL(SDB_INVALID, "a topic named '%.*s' exists", QUOTE(to));
    TRY(find_topic(call, from, &log));
    if (compare_bytes(from.data, from.size, to.data, to.size)) {
        TRY(sdb__topic_unlink(&call->topics, sdb__xstream_name_key(&name, call, from),
                              log.topic.id));
        /* The new name may belong to an expired stream. */
        TRY(sdb__topic_remove(&call->topics, sdb__xstream_name_key(&name, call, to)));
        sdb__resp_touch(call, from);
    }
    log.topic.expiry_ms = expiry_ms;
    return save_topic(call, to, &log.topic);
}

sdb_status sdb__xstream_delete(struct resp_call *call, sdb_slice key, bool *existed)
{
    struct topic_log log;
    struct topic_key name;

    TRY(open_topics(call));
    if (!call->topics.keyspace) return SDB_OK; /* every SET comes here, and `log` is large */
    TRY(find_topic(call, key, &log));
    if (!log.topic.is_redis_key) return SDB_OK;
    *existed = true;
    return sdb__topic_remove(&call->topics, sdb__xstream_name_key(&name, call, key));
}

struct key_walk {
    struct resp_call *call;
    const struct resp_walk *walk;
};

static sdb_status visit_key(void *context, sdb_slice rest, sdb_slice value)
{
    const struct key_walk *keys = context;
    struct topic_key key;

    key.size = 0;
    (void)sdb__topic_key_add(&key, keys->walk->prefix);
    return keys->walk->visit(keys->call, sdb__topic_key_add(&key, rest), value,
                             keys->walk->context);
}

sdb_status sdb__xstream_walk_keys(struct resp_call *call, const struct resp_walk *walk)
{
    struct topic_key prefix, from;

    TRY(open_topics(call));
    return sdb__topic_scan(&call->topics, sdb__xstream_name_key(&prefix, call, walk->prefix),
                           sdb__xstream_name_key(&from, call, walk->from), visit_key,
                           &(struct key_walk){call, walk});
}

static sdb_status flush_key(struct resp_call *call, sdb_slice key, sdb_slice value, void *existed)
{
    (void)value;
    return sdb__xstream_delete(call, key, existed);
}

sdb_status sdb__xstream_flush(struct resp_call *call)
{
    bool existed;

    return sdb__xstream_walk_keys(call,
                                  &(struct resp_walk){.visit = flush_key, .context = &existed});
}
