/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_cleaner.c: retention and key compaction, in bounded steps.
 *
 * Three offsets follow the end of a partition, so each message is visited at most three times.
 * Retention deletes at first_offset. Compaction records the message at compacted_offset as the
 * latest of its key, and deletes the one before. Old tombstones are deleted at purged_offset.
 */
#include <assert.h>

#include "index/model/model.h"
#include "services/messaging/topic/store/topic_store.h"

enum { SWEEP_BUDGET = 2048, VISITS_PER_APPEND = 4, EXTRA_VISITS = 16 };
/* sdb__topic_trim deletes further messages as one range, which is quick to validate and log. */
enum { TRIMMED_SINGLY_MAX = 2048 };

struct cleaner {
    struct topic_log *log;
    uint64_t *budget;
    struct trim_rule rule;
    uint64_t singly_max, trimmed, range_offset;
};

/* Returns an empty slice for a message that compaction ignores. */
static sdb_slice latest_key(struct topic_key *key, const struct topic_log *log,
                            const struct topic_entry *entry)
{
    const sdb_slice name = sdb__topic_field(entry, "key");

    if (!name.size || name.size > SDB_TOPIC_KEY_MAX) return (sdb_slice){NULL, 0};
    (void)sdb__topic_log_key(key, log, TOPIC_LATEST);
    return sdb__topic_key_add(key, name);
}

/* If `is_in_range`, the caller deletes the message itself. */
static sdb_status remove_entry(struct topic_log *log, const struct topic_entry *entry,
                               bool is_in_range)
{
    const struct topic_store *store = log->store;
    struct topic_key key;

    if (entry->offset < log->head.compacted_offset) {
        const sdb_slice latest = latest_key(&key, log, entry);

        if (latest.size) TRY(topic_errors_only(sdb_del(store->txn, store->keyspace, latest)));
    }
    (void)sdb__topic_log_key(&key, log, TOPIC_MESSAGES);
    if (!is_in_range)
        TRY(sdb__topic_delete_known(store, sdb__topic_key_add_number(&key, entry->offset)));
    log->head.messages--;
    log->head.bytes -= entry->fields.size;
    if (!log->head.messages) log->head.first_offset = log->head.next_offset;
    return SDB_OK;
}

static bool is_too_large(const struct partition_head *head, const struct trim_rule *rule)
{
    return head->messages > rule->max_messages || head->bytes > rule->max_bytes;
}

static sdb_status trim_entry(void *context, const struct topic_entry *entry)
{
    struct cleaner *cleaner = context;

    if (!*cleaner->budget || (!is_too_large(&cleaner->log->head, &cleaner->rule) &&
                              !entry_id_less(entry->id, cleaner->rule.min_id)))
        return SDB_END;
    --*cleaner->budget;
    cleaner->log->head.first_offset = entry->offset + 1;
    if (cleaner->trimmed++ == cleaner->singly_max) cleaner->range_offset = entry->offset;
    return remove_entry(cleaner->log, entry, cleaner->trimmed > cleaner->singly_max);
}

static sdb_status delete_trimmed_range(const struct topic_log *log, uint64_t offset)
{
    struct topic_key keys[2];
    sdb_slice lower, upper;

    assert(offset < log->head.first_offset);
    for (int i = 0; i < 2; i++) (void)sdb__topic_log_key(&keys[i], log, TOPIC_MESSAGES);
    lower = sdb__topic_key_add_number(&keys[0], offset);
    upper = sdb__topic_key_add_number(&keys[1], log->head.first_offset);
    return sdb_del_range(log->store->txn, log->store->keyspace,
                         &(sdb_range){.lower = &lower, .upper = &upper});
}

static sdb_status trim_partition(struct cleaner *cleaner)
{
    const struct topic_log *log = cleaner->log;
    const struct trim_rule rule = cleaner->rule;

    if (!is_too_large(&log->head, &rule) && !rule.min_id.ms && !rule.min_id.sequence) return SDB_OK;
    TRY(sdb__topic_walk_writing(log, 0, trim_entry, cleaner));
    if (cleaner->trimmed <= cleaner->singly_max) return SDB_OK;
    return delete_trimmed_range(log, cleaner->range_offset);
}

sdb_status sdb__topic_trim(struct topic_log *log, struct trim_rule rule, uint64_t *budget)
{
    return trim_partition(&(struct cleaner){log, budget, rule, .singly_max = TRIMMED_SINGLY_MAX});
}

/* Messages before the returned time are at least `age_ms` old. */
static uint64_t cutoff_ms(const struct topic_log *log, uint64_t age_ms)
{
    return age_ms && age_ms <= log->store->now_ms ? log->store->now_ms - age_ms + 1 : 0;
}

sdb_status sdb__topic_delete_entry(struct topic_log *log, const struct topic_entry *entry)
{
    if (entry_id_less(log->head.max_deleted_id, entry->id)) log->head.max_deleted_id = entry->id;
    return remove_entry(log, entry, false);
}

static sdb_status compact_entry(void *context, const struct topic_entry *entry)
{
    const struct cleaner *cleaner = context;
    struct topic_log *log = cleaner->log;
    struct topic_entry older;
    struct topic_key key;
    const sdb_slice latest = latest_key(&key, log, entry);
    uint64_t offset;
    sdb_status status;

    if (!*cleaner->budget || entry->id.ms >= cutoff_ms(log, log->topic.compact_after_ms))
        return SDB_END;
    --*cleaner->budget;
    log->head.compacted_offset = entry->offset + 1;
    if (!latest.size) return SDB_OK;
    status = sdb__topic_get(log->store, latest, &offset, sizeof offset);
    if (status == SDB_OK) status = sdb__topic_get_entry(log, offset, &older);
    if (status == SDB_OK) status = sdb__topic_delete_entry(log, &older);
    TRY(topic_errors_only(status));
    return sdb__topic_put(log->store, latest, &entry->offset, sizeof entry->offset);
}

/* A tombstone stays until compaction has deleted the value that it replaces. */
static sdb_status purge_entry(void *context, const struct topic_entry *entry)
{
    const struct cleaner *cleaner = context;
    struct topic_log *log = cleaner->log;
    struct topic_key key;

    if (!*cleaner->budget || entry->offset >= log->head.compacted_offset ||
        entry->id.ms >= cutoff_ms(log, log->topic.tombstone_ms))
        return SDB_END;
    --*cleaner->budget;
    log->head.purged_offset = entry->offset + 1;
    if (entry->field_count > 1 || !latest_key(&key, log, entry).size) return SDB_OK;
    return sdb__topic_delete_entry(log, entry);
}

static sdb_status clean_partition(struct topic_log *log, uint64_t *budget)
{
    const struct topic_record *topic = &log->topic;
    struct cleaner cleaner = {log, budget,
                              {topic->retention_messages ? topic->retention_messages : UINT64_MAX,
                               topic->retention_bytes ? topic->retention_bytes : UINT64_MAX,
                               {cutoff_ms(log, topic->retention_ms), 0}},
                              .singly_max = UINT64_MAX};

    if (topic->compact_after_ms) {
        TRY(sdb__topic_walk_writing(log, log->head.compacted_offset, compact_entry, &cleaner));
        TRY(sdb__topic_walk_writing(log, log->head.purged_offset, purge_entry, &cleaner));
    }
    return trim_partition(&cleaner);
}

sdb_status sdb__topic_clean_after_append(struct topic_log *log, uint64_t added)
{
    return clean_partition(log, &(uint64_t){added * VISITS_PER_APPEND + EXTRA_VISITS});
}

/* ---- sweeping all topics ------------------------------------------------------------------ */

struct sweep_step {
    struct topic_store *store;
    struct topic_key *next;
    uint64_t budget;
};

static sdb_status sweep_topic(void *context, sdb_slice name_key, sdb_slice value)
{
    struct sweep_step *step = context;
    struct topic_log log = {.store = step->store};
    const sdb_status status = sdb__topic_lookup(step->store, name_key, &log.topic);

    (void)value;
    TRY(status == SDB_NOTFOUND ? sdb__topic_remove(step->store, name_key) : status);
    for (unsigned i = 0; i < log.topic.partitions && step->budget; i++) {
        const uint64_t before = --step->budget;

        TRY(sdb__topic_select(&log, i));
        TRY(clean_partition(&log, &step->budget));
        if (step->budget != before) TRY(sdb__topic_save_head(&log));
    }
    if (step->budget && --step->budget) return SDB_OK;
    *step->next = (struct topic_key){1, {TOPIC_MAINTAINED}};
    (void)sdb__topic_key_add(step->next, name_key);
    return SDB_END;
}

/* Its reads are untracked, so it conflicts only over the partitions that it changes. */
sdb_status sdb__topic_sweep(struct topic_store *store, void *sweep)
{
    struct topic_sweep *keys = sweep;
    struct sweep_step step = {store, &keys->next, SWEEP_BUDGET};
    const unsigned tracking = sdb__model_untracked_begin(store->txn);
    sdb_status status;

    keys->next.size = 0;
    status = sdb__topic_scan(store, (sdb_slice){&(uint8_t){TOPIC_MAINTAINED}, 1},
                             (sdb_slice){keys->from.bytes, keys->from.size}, sweep_topic, &step);
    sdb__model_untracked_end(store->txn, tracking);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_topic_maintain(sdb_db *db)
{
    struct topic_sweep sweep = {0};

    do {
        TRY(sdb__topic_transact(db, NULL, SDB_TXN_WRITE, sdb__topic_sweep, &sweep));
        sweep.from = sweep.next;
    } while (sweep.from.size);
    return SDB_OK;
}
