/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_codec.h: the messages between members, and the membership that they store.
 * docs/format/raft.md has the bytes. Decoders fail with SDB_CORRUPT, and allocate nothing.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_CODEC_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_CODEC_H

#include "engine/base/mem.h"
#include "services/cluster/node/node.h"

/* What the group knows of a member, beside its role. */
struct member_record {
    struct peer_node peer;
    bool is_permanent_learner;
    char client_address[NODE_CLIENT_ADDRESS_MAX];
};

/* Every CONFIG entry has the whole table as its context. */
struct member_table {
    uint64_t index; /* of that entry */
    size_t count;
    struct member_record records[NODE_MAX_MEMBERS];
};

/* The metadata of the Raft log: who this member is, and the membership as of the log's base. */
struct node_metadata {
    uint64_t id, cluster_id;
    bool is_removed;
    struct member_table table;
    sdb_raft_config config; /* empty until the first snapshot; the table is then the join's */
};

/* The encoders append to `out`, and fail with SDB_NOMEM. */
sdb_status sdb__member_table_encode(const sdb_allocator *allocator,
                                    const struct member_table *table, struct buffer *out);
sdb_status sdb__node_metadata_encode(const sdb_allocator *allocator,
                                     const struct node_metadata *metadata, struct buffer *out);
sdb_status sdb__node_metadata_decode(sdb_slice bytes, struct node_metadata *out_metadata);
/* Decodes a CONFIG entry. */
sdb_status sdb__membership_decode(const sdb_raft_entry *entry, sdb_raft_config *out_config,
                                  struct member_table *out_table);

/* The position of a member in the table, or its count. */
size_t sdb__member_table_find(const struct member_table *table, uint64_t id);

/* The numbers are part of the protocol. Each type has the fields in its comment. */
enum node_message_type {
    MESSAGE_RAFT = 1,       /* data: a message of the core */
    MESSAGE_JOIN,           /* id: its database's cluster, or 0; offset: its level; member */
    MESSAGE_JOIN_REPLY,     /* code: a join_result; id: the cluster; offset; table */
    MESSAGE_ANNOUNCE,       /* code: an announce_kind; member */
    MESSAGE_NOT_MEMBER,     /* offset: the index of a membership without the receiver */
    MESSAGE_PROGRESS,       /* id: the term; offset: the commit index; data: progress items */
    MESSAGE_SNAPSHOT_OFFER, /* id; offset: the size; table; data: the core's SNAPSHOT message */
    MESSAGE_SNAPSHOT_CHUNK, /* id; offset; data */
    MESSAGE_SNAPSHOT_REPLY, /* code: a snapshot_result; id; offset: where to continue */
    MESSAGE_KEEPALIVE,      /* code: 1 from a leader; id: the term */
    MESSAGE_DUPLICATE,      /* member: the recorded one of two that run with the receiver's id */
    MESSAGE_FEATURES,       /* code: FEATURES_* bits; id and offset: levels; data: a level list */
    MESSAGE_TYPE_END
};

enum { FEATURES_PROVISIONAL = 2 }; /* after a restart, the sender may not know its replicas */
enum { FEATURES_PROBLEM_SHIFT = 4 }; /* the upper bits are the sender's node_options.problem */

enum { LEVEL_ITEM_BYTES = 9, LEVELS_NAME_MAX = 110 };
enum { LEVELS_MAX_BYTES = 1 + NODE_MAX_MEMBERS * LEVEL_ITEM_BYTES + LEVELS_NAME_MAX };

/* One node's view of the format levels. */
struct level_list {
    size_t count;
    const uint8_t *items;              /* borrowed; each is an id and a level */
    char replica[LEVELS_NAME_MAX + 1]; /* describes the one that lowers that node's level */
};

/* Returns false if it is malformed. */
bool sdb__level_list_decode(sdb_slice bytes, struct level_list *out_list);

enum join_result {
    JOIN_ACCEPTED,
    JOIN_PENDING, /* this change or another is in progress */
    JOIN_NO_LEADER,
    JOIN_REDIRECT,      /* the table has only the leader */
    JOIN_OTHER_CLUSTER, /* the database is of another cluster */
    JOIN_FULL,
    JOIN_ADDRESS_IN_USE, /* by a member that cannot be replaced now */
    JOIN_TOO_OLD         /* offset: the level in use */
};

/* A hint has the leader instead of the sender. Only a request is answered. */
enum announce_kind { ANNOUNCE_REQUEST, ANNOUNCE_REPLY, ANNOUNCE_HINT };

enum snapshot_result { SNAPSHOT_CONTINUE, SNAPSHOT_BUSY, SNAPSHOT_INSTALLED, SNAPSHOT_FAILED };

enum { PROGRESS_ITEM_BYTES = 25 }; /* id, match index, silence, whether it gets a snapshot */

struct node_message {
    enum node_message_type type;
    uint32_t group;
    uint8_t code;
    uint64_t id, offset;
    const struct member_table *table; /* `member` is a table of one */
    sdb_slice data;
};

/* Appends all of the message but its data, which follows it. */
sdb_status sdb__node_message_encode(const sdb_allocator *allocator,
                                    const struct node_message *message, struct buffer *out);
/* The result borrows from `bytes` and `table_room`. Fails with SDB_INVALID for another version. */
sdb_status sdb__node_message_decode(sdb_slice bytes, struct member_table *table_room,
                                    struct node_message *out_message);

#endif
