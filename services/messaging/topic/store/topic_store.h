/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_store.h: topics and their partitions in a keyspace, for sdb/topic.h and for Redis Streams.
 *
 * docs/format/topics.md has the keys and records. These functions are not atomic by themselves.
 */
#ifndef SDB_SERVICES_MESSAGING_TOPIC_STORE_TOPIC_STORE_H
#define SDB_SERVICES_MESSAGING_TOPIC_STORE_TOPIC_STORE_H

#include <sdb/topic.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

#define TOPIC_KEYSPACE "sdb/topics1"

/* The longest variable part of a key. A key has at most two. */
enum { TOPIC_PART_MAX = 1024, TOPIC_RECORD_NUMBERS = 16 };

/* The first byte of a key. */
enum topic_table {
    TOPIC_LAST_ID = 'i',
    TOPIC_NAMES = 'n',
    TOPIC_PUSHES = 'p',
    TOPIC_MAINTAINED = 'r',
    TOPIC_DATA = 't'
};

/* In TOPIC_DATA, the byte after the topic's id. */
enum topic_section {
    TOPIC_REDIS_ADDED = 'A',
    TOPIC_REDIS_CONSUMERS = 'C',
    TOPIC_REDIS_GROUPS = 'G',
    TOPIC_REDIS_PENDING = 'P',
    TOPIC_GROUPS = 'g',
    TOPIC_HEADS = 'h',
    TOPIC_LATEST = 'k',
    TOPIC_OFFSETS = 'o',
    TOPIC_PRODUCERS = 'p',
    TOPIC_MESSAGES = 'z'
};

struct topic_store {
    sdb_txn *txn;
    sdb_keyspace *keyspace; /* NULL before the first topic */
    const sdb_allocator *allocator;
    uint64_t now_ms;        /* for ids, ages and new deadlines */
    uint64_t expiry_now_ms; /* by the expiry clock, for sessions and topics that expire */
};

struct topic_key {
    size_t size;
    uint8_t bytes[2 * TOPIC_PART_MAX + 64];
};

/* The id of a Redis stream entry. Ids ascend with offsets, and `ms` is the message's time. */
struct entry_id {
    uint64_t ms, sequence;
};

/* A record is a struct of uint64_t, stored as varints in the order of its fields. */
struct topic_record {
    uint64_t id, partitions, max_message_bytes;
    uint64_t retention_ms, retention_messages, retention_bytes, compact_after_ms, tombstone_ms;
    uint64_t is_redis_key, expiry_ms;
};

struct partition_head {
    uint64_t first_offset, next_offset, messages, bytes;
    uint64_t compacted_offset; /* the keys of the messages before it are in TOPIC_LATEST */
    uint64_t purged_offset;    /* no tombstone is left before it */
    struct entry_id last_id, max_deleted_id;
};

struct topic_log {
    struct topic_store *store;
    struct topic_record topic;
    unsigned partition;
    struct partition_head head; /* a change to it is stored by sdb__topic_save_head */
};

/* A message as it is stored: a list of fields, which may include "key" and "value". */
struct topic_entry {
    uint64_t offset;
    struct entry_id id;
    uint64_t field_count;
    sdb_slice fields; /* validated; for topic_next_text, which returns names and values in turn */
};

static inline sdb_slice topic_text(const char *text)
{
    return (sdb_slice){text, strlen(text)};
}

static inline bool topic_text_is(sdb_slice text, const char *word)
{
    return text.size == strlen(word) && !memcmp(text.data, word, text.size);
}

static inline bool entry_id_less(struct entry_id a, struct entry_id b)
{
    return a.ms < b.ms || (a.ms == b.ms && a.sequence < b.sequence);
}

/* Returns false if it was the highest id. */
static inline bool entry_id_increment(struct entry_id *id)
{
    return ++id->sequence || ++id->ms;
}

/* Returns false if it was 0-0. */
static inline bool entry_id_decrement(struct entry_id *id)
{
    return id->sequence-- || id->ms--;
}

static inline bool topic_next_number(sdb_slice *rest, uint64_t *out_number)
{
    const uint8_t *at = rest->data;
    const size_t used = rest->size ? sdb__varint_get(at, at + rest->size, out_number) : 0;

    if (used) *rest = (sdb_slice){at + used, rest->size - used};
    return used;
}

static inline bool topic_next_text(sdb_slice *rest, sdb_slice *out_text)
{
    uint64_t size;

    if (!topic_next_number(rest, &size) || size > rest->size) return false;
    *out_text = (sdb_slice){rest->data, size};
    *rest = (sdb_slice){(const uint8_t *)rest->data + size, rest->size - size};
    return true;
}

/* For a call whose SDB_END or SDB_NOTFOUND needs no handling. */
static inline sdb_status topic_errors_only(sdb_status status)
{
    return status > SDB_OK ? SDB_OK : status;
}

/* ---- topic_store.c ------------------------------------------------------------------------ */

typedef sdb_status topic_store_fn(struct topic_store *store, void *context);

sdb_status sdb__topic_store_open(sdb_db *db, sdb_txn *txn, struct topic_store *out_store);
/* Runs `fn` in `txn`, or in a new transaction. With SDB_TXN_WRITE, a failure undoes its changes. */
sdb_status sdb__topic_transact(sdb_db *db, sdb_txn *txn, unsigned flags, topic_store_fn *fn,
                               void *context);
sdb_status sdb__topic_check_name(const char *kind, const char *name);

static inline sdb_status topic_fail_damaged(void)
{
    (void)FAIL(SDB_CORRUPT, "a record in " TOPIC_KEYSPACE " is damaged");
    return SDB_CORRUPT;
}

/* These return the key so far. The caller keeps each part within TOPIC_PART_MAX. */

/* `space` is "" for topics, or the Redis database of a stream that is not a topic. */
sdb_slice sdb__topic_name_key(struct topic_key *key, const char *space, sdb_slice name);
sdb_slice sdb__topic_key(struct topic_key *key, uint64_t topic_id, enum topic_section section);
sdb_slice sdb__topic_log_key(struct topic_key *key, const struct topic_log *log,
                             enum topic_section section);
sdb_slice sdb__topic_key_add(struct topic_key *key, sdb_slice part);
sdb_slice sdb__topic_key_add_number(struct topic_key *key, uint64_t number);

/* Reads a record from the start of `rest`, and advances it. */
sdb_status sdb__topic_decode(sdb_slice *rest, void *out_record, size_t size);
/* Needs VARINT_MAX bytes for each field. Returns the bytes used. */
size_t sdb__topic_encode(uint8_t *to, const void *record, size_t size);
/* After SDB_NOTFOUND, the record is zeroed. */
sdb_status sdb__topic_get(struct topic_store *store, sdb_slice key, void *out_record, size_t size);
sdb_status sdb__topic_put(struct topic_store *store, sdb_slice key, const void *record,
                          size_t size);
/* Deletes a key without looking it up again. */
sdb_status sdb__topic_delete_known(const struct topic_store *store, sdb_slice key);

/* `rest` is the key after the prefix. A write invalidates only `value`. */
typedef sdb_status topic_scan_fn(void *context, sdb_slice rest, sdb_slice value);

/* Visits the keys with a prefix, from the key `from` on. SDB_END: `fn` has stopped it. */
sdb_status sdb__topic_scan(struct topic_store *store, sdb_slice prefix, sdb_slice from,
                           topic_scan_fn *fn, void *context);

/* ---- topic_catalog.c; `name_key` is from sdb__topic_name_key ------------------------------ */

/* SDB_NOTFOUND, without a message, also if the topic has expired. */
sdb_status sdb__topic_lookup(struct topic_store *store, sdb_slice name_key,
                             struct topic_record *out_topic);
/* Looks up a topic of the public API, and sets out_log's `store` and `topic`. */
sdb_status sdb__topic_open(struct topic_store *store, const char *name, struct topic_log *out_log);
/* Stores the record. If its id is 0, it creates the topic in place of any other. */
sdb_status sdb__topic_save(struct topic_store *store, sdb_slice name_key,
                           struct topic_record *topic);
/* Removes the name and the push subscriptions, for a topic that gets another name. */
sdb_status sdb__topic_unlink(struct topic_store *store, sdb_slice name_key, uint64_t id);
/* Removes the topic, expired or not, if there is one. */
sdb_status sdb__topic_remove(struct topic_store *store, sdb_slice name_key);

/* ---- topic_log.c -------------------------------------------------------------------------- */

/* Loads the head of a partition into the log. */
sdb_status sdb__topic_select(struct topic_log *log, uint64_t partition);
sdb_status sdb__topic_save_head(const struct topic_log *log);
/* The id for a message that is published now. SDB_LIMIT if none is left. */
sdb_status sdb__topic_next_id(const struct topic_log *log, struct entry_id *out_id);
/* `texts` has a name and a value for each field. `id` must be above the last one. */
sdb_status sdb__topic_append(struct topic_log *log, struct entry_id id, const sdb_slice *texts,
                             size_t field_count, struct buffer *scratch);

sdb_status sdb__topic_decode_entry(uint64_t offset, sdb_slice value, struct topic_entry *out_entry);
/* The first field of this name. Its `data` is NULL if there is none. */
sdb_slice sdb__topic_field(const struct topic_entry *entry, const char *name);
/* The fields of an entry are valid until the next read or write. */
sdb_status sdb__topic_get_entry(const struct topic_log *log, uint64_t offset,
                                struct topic_entry *out_entry);

typedef sdb_status topic_entry_fn(void *context, const struct topic_entry *entry);

/* Visits the entries from `offset` on, or in reverse those before it, until SDB_END. */
sdb_status sdb__topic_walk(const struct topic_log *log, uint64_t offset, bool is_reverse,
                           topic_entry_fn *fn, void *context);
/* The same by lookups, for a `fn` that writes: a cursor makes a transaction sort all its writes. */
sdb_status sdb__topic_walk_writing(const struct topic_log *log, uint64_t offset, topic_entry_fn *fn,
                                   void *context);
/* The entry at which a walk starts. SDB_END if there is none. */
sdb_status sdb__topic_peek(const struct topic_log *log, uint64_t offset, bool is_reverse,
                           struct topic_entry *out_entry);
/* Raises *offset until the entries from it on are those with at least this id. */
sdb_status sdb__topic_find_id(const struct topic_log *log, struct entry_id id, uint64_t *offset);

/* ---- topic_cleaner.c; each visited message takes 1 from the budget ------------------------ */

struct trim_rule {
    uint64_t max_messages, max_bytes;
    struct entry_id min_id;
};

sdb_status sdb__topic_delete_entry(struct topic_log *log, const struct topic_entry *entry);
/* Deletes the oldest messages until the rule holds. */
sdb_status sdb__topic_trim(struct topic_log *log, struct trim_rule rule, uint64_t *budget);
/* Applies the topic's retention and compaction, enough to keep up with `added` new messages. */
sdb_status sdb__topic_clean_after_append(struct topic_log *log, uint64_t added);

/* A pass over all topics. Zero it, and copy `next` to `from` after each committed step. */
struct topic_sweep {
    struct topic_key from, next; /* `next` is empty when the pass is complete */
};

/* A topic_store_fn that does one bounded step of a topic_sweep. */
sdb_status sdb__topic_sweep(struct topic_store *store, void *sweep);

#endif
