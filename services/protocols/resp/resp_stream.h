/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_stream.h: Redis streams, which are stored as topics with one partition
 * (services/messaging/topic/store).
 *
 * The streams of the keyspace "redis" share their names with topics. Stream commands reach any
 * topic there, but commands for keys, such as DEL and FLUSHDB, see only those that Redis created.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_STREAM_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_STREAM_H

#include "services/protocols/resp/resp_store.h"

#define LAST_ENTRY_ID ((struct entry_id){UINT64_MAX, UINT64_MAX})
#define STREAM_BAD_ID "ERR Invalid stream ID specified as stream command argument"
#define STREAM_NO_GROUP "NOGROUP No such key '%.*s' or consumer group '%.*s'"

/* ---- resp_stream_keys.c ------------------------------------------------------------------- */

/* If the streams of the selected keyspace are the topics, returns true and the topic of a key. */
bool sdb__xstream_names_topic(const struct resp_call *call, sdb_slice key, sdb_slice *out_topic);
/* If there is no such stream, the log is empty and its topic.id is 0. Refuses other types. */
sdb_status sdb__xstream_open(struct resp_call *call, sdb_slice key, struct topic_log *out_log);
/* Creates the stream that sdb__xstream_open did not find. */
sdb_status sdb__xstream_create(struct resp_call *call, sdb_slice key, struct topic_log *log);
/* Builds the key of a stream's record in `name`. `key` has at most TOPIC_PART_MAX bytes. */
sdb_slice sdb__xstream_name_key(struct topic_key *name, const struct resp_call *call,
                                sdb_slice key);
/* Its inverse. Returns false for any other key of the topics' keyspace. */
bool sdb__xstream_split_name_key(sdb_slice name, const char **out_space, sdb_slice *out_key);

/* For the commands on keys of any type. The first changes `entry` only if it finds a stream. */
sdb_status sdb__xstream_lookup(struct resp_call *call, sdb_slice key, struct resp_entry *entry);
sdb_status sdb__xstream_get_expiry(struct resp_call *call, sdb_slice key, uint64_t *out_expiry_ms);
/* Stores the stream `from` under `to`, which may be the same key. */
sdb_status sdb__xstream_move(struct resp_call *call, sdb_slice from, sdb_slice to,
                             uint64_t expiry_ms);
/* Sets *existed if it deletes one. */
sdb_status sdb__xstream_delete(struct resp_call *call, sdb_slice key, bool *existed);
sdb_status sdb__xstream_walk_keys(struct resp_call *call, const struct resp_walk *walk);
sdb_status sdb__xstream_flush(struct resp_call *call);

/* ---- resp_stream_text.c ------------------------------------------------------------------- */

/* Parses MS-SEQUENCE, or MS, which gets the default sequence. */
bool sdb__xstream_parse_id(sdb_slice text, uint64_t default_sequence, struct entry_id *out_id);

/* These read the argument at an index, or refuse it. */
sdb_status sdb__xstream_id_arg(struct resp_call *call, size_t at, struct entry_id *out_id);
/* An inclusive bound, from an id, "-", "+" or an id after "(". */
sdb_status sdb__xstream_bound_arg(struct resp_call *call, size_t at, bool is_end,
                                  struct entry_id *out_id);
/* An integer; a negative one becomes 0. `error` is the reply for anything else. */
sdb_status sdb__xstream_count_arg(struct resp_call *call, size_t at, const char *error,
                                  uint64_t *out_count);

sdb_status sdb__reply_entry_id(struct resp_reply *reply, struct entry_id id);
sdb_status sdb__reply_entry(struct resp_reply *reply, const struct topic_entry *entry);

/* ---- resp_stream_entries.c ---------------------------------------------------------------- */

struct entry_range {
    struct entry_id first, last;
    uint64_t limit;
    bool is_reverse;
};

/* Writes the entries without an array header. The limit must not be 0. */
sdb_status sdb__xstream_write_range(struct resp_reply *reply, const struct topic_log *log,
                                    struct entry_range range, size_t *out_count);
/* The number of entries that were ever added. */
sdb_status sdb__xstream_get_added(const struct topic_log *log, uint64_t *out_count);
sdb_status sdb__xstream_set_added(const struct topic_log *log, uint64_t count);
/* SDB_END if there is no entry with this id. */
sdb_status sdb__xstream_find_entry(const struct topic_log *log, struct entry_id id,
                                   struct topic_entry *out_entry);

/* ---- resp_stream_state.c: groups, their consumers and their pending entries --------------- */

struct stream_group_record {
    struct entry_id last_id;
    uint64_t offset;                /* no entry before it is above last_id */
    struct entry_id max_pending_id; /* no higher one has ever been pending */
    uint64_t next_read;             /* entries-read plus 1; if 0, the offsets give that count */
};

struct stream_consumer_record {
    uint64_t seen_ms, pending;
};

struct pending_entry {
    struct {
        uint64_t offset, delivered_ms, deliveries;
    } record;
    struct entry_id id;
    sdb_slice consumer; /* valid until the next read or write; `data` is NULL if not pending */
};

struct stream_group {
    struct resp_call *call;
    struct topic_log log;
    sdb_slice key, name;
    bool exists, has_new_consumer;
    struct stream_group_record record, stored_record;

    /* One consumer is cached, so that a run of its entries writes it once. */
    struct topic_key consumer_key; /* empty if none is */
    struct stream_consumer_record consumer;
    bool is_consumer_changed;
};

/* The stream or the group may be missing. Changes are complete after sdb__xgroup_save. */
sdb_status sdb__xgroup_open(struct resp_call *call, sdb_slice key, sdb_slice name,
                            struct stream_group *out_group);
sdb_status sdb__xgroup_save(struct stream_group *group);
sdb_status sdb__xgroup_destroy(struct stream_group *group);
/* The group's key, or the prefix of its consumers or pending entries. */
sdb_slice sdb__xgroup_key(struct topic_key *key, const struct stream_group *group,
                          enum topic_section section);
/* Moves record.offset to the first entry that was not delivered. SDB_END if there is none. */
sdb_status sdb__xgroup_find_new(struct stream_group *group);

/* Loads group->consumer, whose seen_ms is 0 if it does not exist. */
sdb_status sdb__xgroup_use_consumer(struct stream_group *group, sdb_slice name);
/* The same, and creates it or records that it was seen. Saving reports a new consumer. */
sdb_status sdb__xgroup_see_consumer(struct stream_group *group, sdb_slice name);

sdb_status sdb__xgroup_get_pending(struct stream_group *group, struct entry_id id,
                                   struct pending_entry *out_pending);
/* Stores the entry as pending for `consumer`, and takes it from pending->consumer. */
sdb_status sdb__xgroup_assign(struct stream_group *group, const struct pending_entry *pending,
                              sdb_slice consumer);
sdb_status sdb__xgroup_acknowledge(struct stream_group *group, const struct pending_entry *pending);

typedef sdb_status pending_entry_fn(void *context, struct pending_entry *pending);

/* Visits the pending entries in the range, of one consumer or of all (NULL), until SDB_END. */
sdb_status sdb__xgroup_walk_pending(struct stream_group *group, struct entry_range range,
                                    const sdb_slice *consumer, pending_entry_fn *fn, void *context);

/* ---- resp_stream_groups.c ----------------------------------------------------------------- */

/* Opens the group args[3] of the key args[2], or refuses. `without_key` is one of the errors. */
sdb_status sdb__xgroup_open_existing(struct resp_call *call, const char *without_key,
                                     struct stream_group *out_group);

/* ---- types/resp_stream_info.c ------------------------------------------------------------- */

/* The lag is -1 if it is unknown. */
sdb_status sdb__xgroup_progress(struct stream_group *group, uint64_t *out_read, int64_t *out_lag);

/* ---- resp_stream_read.c ------------------------------------------------------------------- */

/* The BLOCK option of XREAD or XREADGROUP. Returns false without one, or after a mistake. */
bool sdb__xread_blocks(struct resp_call *call, uint64_t *out_timeout_ms);
/* Finds the range of the arguments that are keys. Returns false after a mistake. */
bool sdb__xread_find_keys(struct resp_call *call, size_t *out_first, size_t *out_end);
/* Writes the command itself as the reply, with each "$" replaced by the stream's last id. */
sdb_status sdb__xread_pin_ids(struct resp_call *call);
/* For XREADGROUP: replies with a null array if the command would, but changes nothing. */
sdb_status sdb__xread_predict(struct resp_call *call);

#endif
