/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/topic.h: partitioned message logs with consumer groups. See docs/messaging/topics.md.
 *
 * A topic has a fixed number of partitions. Each partition numbers its messages with offsets from
 * 0, in commit order. Reading removes nothing; retention and key compaction do.
 *
 * Every function takes a transaction, and its changes commit with the caller's. If `txn` is NULL,
 * it uses a transaction of its own and retries conflicts. Two transactions that publish to the same
 * partition, or move the same group offset, conflict. Any thread may call any function.
 *
 * SDB_NOTFOUND: there is no such topic or group. SDB_INVALID: a name, partition or option is wrong.
 * A call that fails changes nothing, except as noted at sdb_topic_poll.
 */
#ifndef SDB_TOPIC_H
#define SDB_TOPIC_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    /* Of a topic, group, member or producer: ASCII letters, digits and any of "_-.:". */
    SDB_TOPIC_NAME_MAX = 100,
    SDB_TOPIC_PARTITIONS_MAX = 256,
    SDB_TOPIC_MEMBERS_MAX = 256, /* of one group */
    SDB_TOPIC_KEY_MAX = 1024,
    SDB_TOPIC_HEADERS_MAX = 64,
    SDB_TOPIC_BATCH_MAX = 10000,
    SDB_TOPIC_MESSAGE_MAX = 16 * 1024 * 1024,
    SDB_TOPIC_SESSION_MAX_MS = 3600 * 1000
};

/* ---- topics ------------------------------------------------------------------------------- */

/* Set `size` to sizeof(sdb_topic_options). Zero selects a field's default. */
typedef struct sdb_topic_options {
    size_t size;
    uint64_t partitions;        /* default 1; it cannot change later */
    uint64_t max_message_bytes; /* key, value and headers, as stored; default 1 MiB */
    /* A partition drops its oldest messages beyond these, read or not. Default: no limit. */
    uint64_t retention_ms, retention_messages, retention_bytes;
    /* A message of this age replaces the earlier ones with its key. Default: no compaction. */
    uint64_t compact_after_ms;
    uint64_t tombstone_ms; /* the age at which compaction removes a tombstone; default 1 day */
} sdb_topic_options;

/*
 * Creates a topic, or replaces its options. With NULL, an existing topic is unchanged. The first
 * topic of a database also creates a keyspace, in a commit of its own.
 */
SDB_API SDB_MUST_USE sdb_status sdb_topic_create(sdb_db *db, sdb_txn *txn, const char *topic,
                                                 const sdb_topic_options *options);
/* Removes a topic with its messages, groups and producers. The limits of sdb_del_range apply. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_drop(sdb_db *db, sdb_txn *txn, const char *topic);
/* Set out_options->size first. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_get_options(sdb_db *db, sdb_txn *txn, const char *topic,
                                                      sdb_topic_options *out_options);

/* Callbacks return SDB_OK to continue, SDB_END to stop, or an error, which the call returns. */
typedef sdb_status (*sdb_topic_name_fn)(void *context, const char *name);

/* Lists the groups of a topic, or the topics if `topic` is NULL, in order. `after` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_list(sdb_db *db, sdb_txn *txn, const char *topic,
                                               const char *after, sdb_topic_name_fn fn,
                                               void *context);

typedef struct sdb_topic_partition {
    unsigned partition;
    uint64_t first_offset, next_offset; /* all messages are in this half-open range */
    uint64_t messages, bytes;
    uint64_t group_offset; /* at which the group continues; its lag is next_offset minus this */
    const char *member;    /* of the group that owns the partition, or NULL */
} sdb_topic_partition;

typedef sdb_status (*sdb_topic_partition_fn)(void *context, const sdb_topic_partition *partition);

/* Describes each partition. `group` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_partitions(sdb_db *db, sdb_txn *txn, const char *topic,
                                                     const char *group, sdb_topic_partition_fn fn,
                                                     void *context);

/*
 * Applies retention and compaction to all topics, in short transactions. Publishing does this for
 * its own partitions, and a server for all, so only idle topics without a server need the call.
 */
SDB_API SDB_MUST_USE sdb_status sdb_topic_maintain(sdb_db *db);

/* ---- publishing and reading --------------------------------------------------------------- */

typedef struct sdb_topic_header {
    sdb_slice name, value; /* the name must not be "key" or "value" */
} sdb_topic_header;

typedef struct sdb_topic_message {
    sdb_slice key;   /* optional; equal keys go to the same partition */
    sdb_slice value; /* `data` is NULL if there is none; a message with only a key is a tombstone */
    const sdb_topic_header *headers;
    size_t header_count;
    int has_partition; /* publish to `partition`, whatever the key is */
    /* Publishing and reading set these. The time is Unix milliseconds and never decreases. */
    unsigned partition;
    uint64_t offset, time_ms;
} sdb_topic_message;

/* An idempotent producer numbers its batches consecutively. It is forgotten after 7 idle days. */
typedef struct sdb_topic_producer {
    const char *name;
    uint64_t sequence;
} sdb_topic_producer;

/*
 * Appends a batch atomically. Its messages without a key go to one random partition. `producer` may
 * be NULL. SDB_EXISTS: that sequence number was published before, and no offsets are set.
 * SDB_CONSTRAINT: it skips a number, or repeats the last one with other messages. SDB_LIMIT: a
 * message or the batch is too large.
 */
SDB_API SDB_MUST_USE sdb_status sdb_topic_publish(sdb_db *db, sdb_txn *txn, const char *topic,
                                                  const sdb_topic_producer *producer,
                                                  sdb_topic_message *messages, size_t count);

/* The message is valid during the call, which may write in the transaction. */
typedef sdb_status (*sdb_topic_message_fn)(void *context, const sdb_topic_message *message);

/* Visits the messages of a partition at or after `offset`. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_read(sdb_db *db, sdb_txn *txn, const char *topic,
                                               unsigned partition, uint64_t offset,
                                               sdb_topic_message_fn fn, void *context);
/* Finds the offset from which reading returns the messages published at or after `time_ms`. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_offset_at(sdb_db *db, sdb_txn *txn, const char *topic,
                                                    unsigned partition, uint64_t time_ms,
                                                    uint64_t *out_offset);

/* ---- consumer groups ---------------------------------------------------------------------- */

/* Set `size` to sizeof(sdb_topic_consumer). */
typedef struct sdb_topic_consumer {
    size_t size;
    const char *topic, *group;
    const char *member;  /* NULL reads all partitions without joining the group */
    uint64_t session_ms; /* the member keeps its partitions this long after a poll; default 30 s */
    uint64_t limit;      /* messages per poll; default 100 */
    int auto_commit;     /* moves the group past the visited messages; needs a transaction */
} sdb_topic_consumer;

/*
 * Joins the group or renews the session, rebalances, and visits the messages of the member's
 * partitions from the group's offsets. It does not wait. A new group starts at the oldest message.
 * Messages are returned again until they are committed.
 *
 * With auto_commit, what `fn` writes in `txn` takes effect exactly once. If the call fails, abort
 * the transaction.
 */
SDB_API SDB_MUST_USE sdb_status sdb_topic_poll(sdb_db *db, sdb_txn *txn,
                                               const sdb_topic_consumer *consumer,
                                               sdb_topic_message_fn fn, void *context);
/*
 * Records that the group has processed the offsets from `first` to `last`, inclusive.
 * SDB_CONSTRAINT: `first` is not the group's next message, usually because another consumer has
 * committed it. Abort the transaction then, and poll again.
 */
SDB_API SDB_MUST_USE sdb_status sdb_topic_commit(sdb_db *db, sdb_txn *txn, const char *topic,
                                                 const char *group, unsigned partition,
                                                 uint64_t first, uint64_t last);
/* Sets the offset at which the group continues. One beyond the end means the end. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_seek(sdb_db *db, sdb_txn *txn, const char *topic,
                                               const char *group, unsigned partition,
                                               uint64_t offset);
/* Frees the member's partitions before its session ends. An unknown member is no error. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_leave(sdb_db *db, sdb_txn *txn, const char *topic,
                                                const char *group, const char *member);
/* Removes a group with its offsets. */
SDB_API SDB_MUST_USE sdb_status sdb_topic_drop_group(sdb_db *db, sdb_txn *txn, const char *topic,
                                                     const char *group);

#ifdef __cplusplus
}
#endif
#endif
