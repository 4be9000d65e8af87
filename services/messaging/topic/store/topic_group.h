/* SPDX-License-Identifier: Apache-2.0 */
/* topic_group.h: the members of a consumer group, their partitions, and the group's offsets. */
#ifndef SDB_SERVICES_MESSAGING_TOPIC_STORE_TOPIC_GROUP_H
#define SDB_SERVICES_MESSAGING_TOPIC_STORE_TOPIC_GROUP_H

#include "services/messaging/topic/store/topic_store.h"

struct group_member {
    uint64_t expiry_ms;
    char name[SDB_TOPIC_NAME_MAX + 1];
};

struct topic_group {
    struct topic_log log;
    const char *name;
    bool exists, has_changed;
    unsigned member_count;
    uint64_t epoch;   /* of the selected partition's offset; or 0 */
    uint64_t run_end; /* the first committed offset after that one; or UINT64_MAX */
    uint16_t owners[SDB_TOPIC_PARTITIONS_MAX]; /* member numbers, which count from 1; 0 is none */
    struct group_member members[SDB_TOPIC_MEMBERS_MAX];
};

/* ---- topic_group.c ------------------------------------------------------------------------ */

/* Loads a group without its expired members. One that does not exist is empty. */
sdb_status sdb__topic_group_load(struct topic_store *store, const char *topic, const char *name,
                                 struct topic_group *out_group);
/* Needs group->log.topic.partitions. */
sdb_status sdb__topic_group_decode(struct topic_group *group, sdb_slice value);
/* Writes the group if it is new or has changed. */
sdb_status sdb__topic_group_save(struct topic_group *group);
/* Returns the member's number, or 0. */
unsigned sdb__topic_group_find(const struct topic_group *group, const char *member);
/* Adds the consumer or renews its session, and rebalances its share, in memory. */
sdb_status sdb__topic_group_join(struct topic_group *group, const sdb_topic_consumer *consumer);

/* Selects a partition in group->log, and reads the offset at which the group continues there. */
sdb_status sdb__topic_group_select(struct topic_group *group, uint64_t partition,
                                   uint64_t *out_offset);
/* Commits all before `offset`, which is at most group->run_end, in the selected partition. */
sdb_status sdb__topic_group_advance(struct topic_group *group, uint64_t offset);
/* The key of the group's push subscription, which is dropped with the group. */
sdb_slice sdb__topic_push_key(struct topic_key *key, uint64_t topic_id, const char *group);

/*
 * The offsets that a poll has committed for its group in one partition. The epoch is a random
 * number that is stored with the group's offset, and lasts until a seek or a drop.
 */
struct topic_take {
    uint64_t partition, first, last, epoch;
};

/* In the transaction of the poll: sets take->epoch. */
sdb_status sdb__topic_note_take(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                struct topic_take *take);
/* Moves the group back. SDB_CONSTRAINT: it has consumed more, or the epoch has ended. */
sdb_status sdb__topic_give_back(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                struct topic_take take);
/*
 * Makes the take's messages uncommitted again, and leaves later ones as they are. It does nothing
 * if the epoch has ended.
 */
sdb_status sdb__topic_reopen(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                             struct topic_take take);
/* The same in the group's current epoch, if it has one. Sets take->epoch to that, or to 0. */
sdb_status sdb__topic_reopen_current(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                     struct topic_take *take);

/* ---- topic_consume.c ---------------------------------------------------------------------- */

enum poll_outlook { POLL_IS_IDLE, POLL_CHANGES_GROUP, POLL_HAS_MESSAGES };

/* Predicts a poll without writing. */
sdb_status sdb__topic_predict_poll(struct topic_store *store, const sdb_topic_consumer *consumer,
                                   enum poll_outlook *out_outlook);
/*
 * sdb_topic_poll with auto_commit. That visits one run of each partition, so that a range describes
 * its messages. This goes on with the next runs.
 */
sdb_status sdb__topic_consume(sdb_db *db, sdb_txn *txn, const sdb_topic_consumer *consumer,
                              sdb_topic_message_fn fn, void *context);
/* A topic_store_fn for the first half of a poll: joins and rebalances for a sdb_topic_consumer. */
sdb_status sdb__topic_heartbeat(struct topic_store *store, void *consumer);

#endif
