/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_open.c: opens and starts a node: bootstrap, join, restart and forced recovery.
 *
 * A database is a member once its Raft log exists. Its label then repeats the cluster id, so that
 * a file which has lost its log, or lies beside another's, is recognized. The label is written
 * after the log, so an empty one is accepted.
 */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/cluster/raft/raft_fetch.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/unlock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/replication/replication_pieces.h"
#include "index/kv/replication/replication_time.h"
#include "services/cluster/node/node_files.h"
#include "services/cluster/node/node_state.h"

#define LABEL_RECOVERING UINT64_MAX /* a forced recovery has begun, and the old cluster is lost */

enum { MIB = 1024 * 1024, MIN_CHUNK_BYTES = 1024, MAX_TIMER_MS = 3600 * 1000 };

#define DEFAULT_CHUNK_BYTES ((uint32_t)TUNABLE("raft_chunk_bytes", MIB, MIN_CHUNK_BYTES))

static uint64_t random_id(const struct raft_node *node)
{
    uint64_t id = 0;

    while (id == 0 || id == LABEL_RECOVERING) sdb__loop_random(node->loop, &id, sizeof id);
    return id;
}

static struct raft_log_options log_options(const struct raft_node *node)
{
    return (struct raft_log_options){.io = sdb__db_io(node->options.db),
                                     .allocator = node->allocator, .folder = node->folder,
                                     .segment_bytes = node->options.segment_bytes,
                                     .cipher = sdb__db_cipher(node->options.db)};
}

bool sdb__node_exists(sdb_db *db)
{
    char folder[4200];
    const struct raft_log_options options = {.io = sdb__db_io(db), .folder = folder};

    (void)snprintf(folder, sizeof folder, "%s" NODE_FOLDER_SUFFIX, sdb_path(db));
    return options.io && sdb__raft_log_exists(&options);
}

/* ---- The database and the log ---- */

static sdb_replication_info database_info(const struct raft_node *node)
{
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(node->replication, &info);
    return info;
}

static sdb_status set_label(struct raft_node *node, uint64_t cluster_id)
{
    uint8_t label[16] = {0};

    put_u64(label, cluster_id);
    return sdb_replication_set_label(node->replication, label);
}

static sdb_status open_replication(struct raft_node *node)
{
    const sdb_replication_options options = {
        .size = sizeof options, .replicate = sdb__node_replicate, .context = node,
        .timeout_ms = node->options.request_timeout_ms,
        .entry_max_bytes = node->options.chunk_bytes, .commit_max_bytes = NODE_MAX_TXN_BYTES,
        .pending_max_bytes = node->options.max_pending_bytes};

    TRY(sdb_replication_open(node->options.db, &options, &node->replication));
    db_expect_readers(node->options.db);
    sdb__node_spool_remove_file(&node->shared.spool);
    sdb__replication_set_time(node->replication, 1, false); /* a backup needs times in order */
    if (!node->options.send) /* the other groups of a process commit only small batches */
        sdb__replication_use_pieces(node->replication,
                                    (uint64_t)NODE_CHUNKS_IN_MEMORY * node->options.chunk_bytes);
    return SDB_OK;
}

sdb_status sdb__node_store_base(struct raft_node *node, sdb_position position,
                                const struct node_metadata *metadata, bool keeps_entries)
{
    const struct raft_log_options options = log_options(node);
    struct buffer bytes = {0};
    sdb_status status = sdb__node_metadata_encode(node->allocator, metadata, &bytes);
    const struct raft_log_base base = {position.index, position.term, {bytes.data, bytes.size}};

    if (status == SDB_OK && !node->storage.log)
        status = sdb__raft_log_create(&options, random_id(node), &base, &node->storage.log);
    else if (status == SDB_OK && keeps_entries)
        status = sdb__raft_log_compact(node->storage.log, &base);
    else if (status == SDB_OK)
        status = sdb__raft_log_reset(node->storage.log, &base);
    sdb__buffer_done(node->allocator, &bytes);
    return status;
}

/* ---- Becoming a member ---- */

/*
 * The log begins after a position that stands for the data so far. No member can get that from
 * the log, so each starts from a snapshot.
 */
static sdb_status found_cluster(struct raft_node *node, sdb_position position)
{
    struct node_metadata metadata = {.id = random_id(node), .cluster_id = random_id(node)};
    sdb_position synced;

    metadata.table.index = position.index;
    metadata.table.count = 1;
    metadata.table.records[0].peer.id = metadata.id;
    metadata.config = (sdb_raft_config){.count = 1, .members = {{metadata.id, SDB_RAFT_VOTER}}};
    TRY(sdb_replication_apply(node->replication, position, (sdb_slice){NULL, 0}));
    TRY(sdb_replication_sync(node->replication, &synced));
    TRY(sdb__node_store_base(node, position, &metadata, false));
    sdb__node_log(node, NODE_LOG_INFO, "created cluster " NODE_ID, metadata.cluster_id);
    return set_label(node, metadata.cluster_id);
}

static sdb_status bootstrap(struct raft_node *node, uint64_t label)
{
    sdb_db *db = node->options.db;

    if (label && !node->options.force_new_cluster)
        return FAIL(SDB_INVALID, "%s belongs to cluster " NODE_ID ", but its Raft log %s is "
                    "missing; join that cluster again, or run `sdb replica detach` on the file to "
                    "bootstrap a new one from it", sdb_path(db), label, node->folder);
    TRY(sdb_replication_detach(db));
    TRY(sdb__request_table_create(&node->requests));
    TRY(open_replication(node));
    return found_cluster(node, (sdb_position){1, 1});
}

/* Returns SDB_EXISTS if any keyspace has a key. */
static sdb_status find_data(sdb_db *db, sdb_txn *txn)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sdb_status status;

    while ((status = sdb_keyspace_next(db, *name ? name : NULL, name)) == SDB_OK) {
        sdb_keyspace *keyspace = NULL;
        sdb_cursor *cursor = NULL;
        sdb_slice key;

        if (strcmp(name, "sdb/replication") == 0) continue;
        TRY(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
        TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
        status = sdb_cursor_first(cursor, &key, NULL);
        sdb_cursor_close(cursor);
        if (status != SDB_END) return status == SDB_OK ? SDB_EXISTS : status;
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status check_no_data(const struct raft_node *node)
{
    sdb_db *db = node->options.db;
    sdb_txn *txn = NULL;
    sdb_status status;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = find_data(db, txn);
    sdb_txn_abort(txn);
    if (status != SDB_EXISTS) return status;
    return FAIL(SDB_INVALID, "%s holds data that joining a cluster would replace; join with a new "
                "file, or bootstrap a cluster from this one", sdb_path(db));
}

static sdb_status prepare_join(struct raft_node *node, uint64_t label)
{
    if (!label) TRY(check_no_data(node));
    node->join.label = label;
    node->status.id = random_id(node);
    node->self.is_permanent_learner = node->options.is_learner;
    return open_replication(node);
}

/* Any entry may have been acknowledged, so all of them are kept. */
static sdb_status force_new_cluster(struct raft_node *node)
{
    const struct raft_log *log = node->storage.log;
    const uint64_t last = sdb__raft_log_last_index(log);
    sdb_position position = database_info(node).applied;
    uint64_t term = sdb__raft_log_hard_state(log).term;

    if (!sdb__raft_log_base(log).index)
        return FAIL(SDB_INVALID, "this member has not received the cluster's data, and cannot "
                                 "recover it");
    TRY(set_label(node, LABEL_RECOVERING));
    while (position.index < last) {
        sdb_raft_entry entry;

        TRY(sdb__node_read_entry(node, position.index + 1, &entry));
        position = (sdb_position){entry.term, entry.index};
        if (entry.type != SDB_RAFT_ENTRY_DATA) entry.data = (sdb_slice){NULL, 0};
        TRY(sdb_replication_apply(node->replication, position, entry.data));
    }
    if (term < position.term) term = position.term;
    sdb__node_log(node, NODE_LOG_WARN, "forcing a new cluster with this member's data up to index "
                  "%" PRIu64 "; the other members must join it with new files", position.index);
    return found_cluster(node, (sdb_position){term + 1, position.index + 1});
}

/* ---- Resuming ---- */

static sdb_status read_entry(void *context, uint64_t index, sdb_raft_entry *out_entry)
{
    return sdb__node_read_entry(context, index, out_entry);
}

/*
 * After a snapshot the database may be ahead of a log that still has entries of a deposed leader.
 * The core therefore starts from what both agree on, and the database skips what it has.
 */
static uint64_t agreed_index(const struct raft_node *node)
{
    const struct raft_log *log = node->storage.log;
    const uint64_t base = sdb__raft_log_base(log).index, last = sdb__raft_log_last_index(log);
    const uint64_t commit = sdb__raft_log_hard_state(log).commit;
    uint64_t index = database_info(node).applied.index;

    if (index > commit) index = commit;
    if (index > last) index = last;
    return index > base ? index : base;
}

/* node_now_ms for any thread. */
static uint64_t opening_time_ms(const struct raft_node *node)
{
    return node->options.has_no_threads ? node_now_ms(node) : sdb__clock_now_ns() / NET_MS + 1;
}

static sdb_status create_core(struct raft_node *node)
{
    const struct raft_log *log = node->storage.log;
    const struct raft_log_base base = sdb__raft_log_base(log);
    const struct raft_log_hard_state hard_state = sdb__raft_log_hard_state(log);
    struct node_metadata metadata;
    sdb_raft_options options = {
        .size = sizeof options, .seed = random_id(node), .allocator = node->allocator,
        .read_entry = read_entry, .context = node,
        .hard_state = {hard_state.term, hard_state.vote, hard_state.commit},
        .compacted_index = base.index, .compacted_term = base.term,
        .last_index = sdb__raft_log_last_index(log), .applied = agreed_index(node),
        .heartbeat_ms = node->options.heartbeat_ms,
        .election_ms = node->options.election_timeout_ms,
        .max_message_bytes = node->options.chunk_bytes, .max_inflight_bytes = (size_t)8 * MIB,
        .max_pending_bytes = (size_t)16 * MIB,
        .cache_bytes = node->options.segment_bytes / 2}; /* more than a follower has in flight */

    TRY(sdb__node_metadata_at(node, options.applied, &metadata));
    if (options.hard_state.commit < options.applied) options.hard_state.commit = options.applied;
    options.id = node->status.id = metadata.id;
    options.config = metadata.config.count ? &metadata.config : NULL;
    TRY(sdb_raft_new(&options, opening_time_ms(node), &node->raft));
    sdb__raft_set_fetch(node->raft, sdb__node_fetch_entry);
    node->status.cluster_id = metadata.cluster_id;
    node->status.state = base.index ? NODE_RUNNING : NODE_JOINING;
    node->status.log_bytes = sdb__raft_log_bytes(log);
    node->storage.stored_commit = node->storage.gathering.commit = options.hard_state.commit;
    node->apply.applying_index = node->apply.gathered_index = options.applied;
    node->apply.stored_index = options.applied;
    sdb__node_set_table(node, &metadata.table);
    return SDB_OK;
}

/* On the log worker. */
static sdb_status store_join(void *context)
{
    struct raft_node *node = context;
    const struct node_metadata metadata = {
        .id = node->status.id, .cluster_id = node->join.cluster_id, .table = node->join.table};

    TRY(sdb__node_store_base(node, (sdb_position){0, 0}, &metadata, false));
    return set_label(node, metadata.cluster_id);
}

/* The log is empty, so the core reads nothing. */
static void on_join_stored(void *context, sdb_status status)
{
    struct raft_node *node = context;

    if (!node_is_live(node)) return;
    if (status == SDB_OK) status = create_core(node);
    if (status == SDB_OK)
        sdb__node_log(node, NODE_LOG_INFO, "joined cluster " NODE_ID " as member " NODE_ID,
                      node->status.cluster_id, node->status.id);
    else
        sdb__node_end(node, NODE_FAILED, status);
    node_schedule(node);
}

void sdb__node_create_joined(struct raft_node *node, uint64_t cluster_id,
                             const struct member_table *table)
{
    node->join.cluster_id = cluster_id;
    node->join.table = *table;
    node->join.job = (struct node_job){.run = store_join, .done = on_join_stored, .context = node};
    sdb__node_worker_submit(&node->log_worker, &node->join.job);
}

/* Checks that the database and the log belong together, before it changes either. */
static sdb_status resume(struct raft_node *node, const sdb_replication_info *info)
{
    const struct raft_log_base base = sdb__raft_log_base(node->storage.log);
    const char *path = sdb_path(node->options.db);
    const uint64_t label = get_u64(info->label);
    const bool is_forced = node->options.force_new_cluster;
    struct node_metadata metadata;

    TRY(sdb__node_metadata_decode(base.metadata, &metadata));
    node->status.id = metadata.id;
    node->status.cluster_id = metadata.cluster_id;
    if (metadata.is_removed && !is_forced) return sdb__node_removed_error(node);
    if (label && label != metadata.cluster_id && label != LABEL_RECOVERING)
        return FAIL(SDB_INVALID, "%s belongs to cluster " NODE_ID ", but %s to cluster " NODE_ID,
                    path, label, node->folder, metadata.cluster_id);
    if (info->applied.index < base.index)
        return FAIL(SDB_INVALID, "%s is new, or older than its Raft log; to join again as a new "
                    "member, delete %s", path, node->folder);
    if (!base.index && !label) TRY(check_no_data(node));
    TRY(open_replication(node));
    if (is_forced) return force_new_cluster(node);
    sdb__node_levels_load(node);
    return label ? SDB_OK : set_label(node, metadata.cluster_id);
}

static sdb_status attach(struct raft_node *node)
{
    const struct raft_log_options options = log_options(node);
    const char *path = sdb_path(node->options.db);
    sdb_replication_info info = {.size = sizeof info};
    sdb_status status = sdb_replication_peek(node->options.db, &info);
    const uint64_t label = get_u64(info.label);

    if (status != SDB_NOTFOUND) TRY(status);
    if (label == LABEL_RECOVERING && !node->options.force_new_cluster)
        return FAIL(SDB_INVALID, "the forced recovery of %s was interrupted; repeat it", path);
    if (label && info.was_modified)
        return FAIL(SDB_INVALID, "%s was changed outside its cluster; join with a new file", path);
    status = sdb__raft_log_open(&options, &node->storage.log);
    if (status == SDB_OK)
        status = resume(node, &info);
    else if (status != SDB_NOTFOUND)
        return status;
    else if (node->options.bootstrap || node->options.force_new_cluster)
        status = bootstrap(node, label);
    else if (node->options.join_count)
        return prepare_join(node, label);
    else
        return FAIL(SDB_INVALID, "%s is not a member of a cluster; bootstrap one, or join one",
                    path);
    return status == SDB_OK ? create_core(node) : status;
}

/* ---- Options ---- */

static void fill_defaults(struct node_options *options)
{
    if (!options->allocator) options->allocator = &sdb__mem_default;
    if (!options->heartbeat_ms) options->heartbeat_ms = 100;
    if (!options->election_timeout_ms) options->election_timeout_ms = 1000;
    if (!options->request_timeout_ms)
        options->request_timeout_ms = 5 * options->election_timeout_ms;
    if (!options->join_timeout_ms) options->join_timeout_ms = 60000;
    if (!options->retained_log_bytes) options->retained_log_bytes = (uint64_t)64 * MIB;
    if (!options->segment_bytes)
        options->segment_bytes = options->retained_log_bytes < (uint64_t)64 * MIB
                                     ? (uint32_t)(options->retained_log_bytes / 4 + 2) : 16 * MIB;
    if (!options->chunk_bytes) options->chunk_bytes = DEFAULT_CHUNK_BYTES;
    if (!options->max_pending_bytes) options->max_pending_bytes = (uint64_t)256 * MIB;
}

static sdb_status check_options(const struct node_options *options)
{
    if (strcmp(sdb_path(options->db), ":memory:") == 0 || !sdb__db_io(options->db))
        return FAIL(SDB_INVALID, "a cluster member needs a file that no other process has open");
    if (options->bootstrap && options->join_count)
        return FAIL(SDB_INVALID, "a node cannot both bootstrap a cluster and join one");
    if (options->bootstrap && options->is_learner)
        return FAIL(SDB_INVALID, "a learner cannot bootstrap a cluster");
    if (options->join_count > NODE_MAX_SEEDS)
        return FAIL(SDB_INVALID, "a node joins through at most %d addresses", NODE_MAX_SEEDS);
    if (options->election_timeout_ms / 4 < options->heartbeat_ms ||
        options->election_timeout_ms > MAX_TIMER_MS)
        return FAIL(SDB_INVALID, "the election timeout must be between 4 heartbeats of %" PRIu32
                    " ms and %d ms, got %" PRIu32 " ms", options->heartbeat_ms, MAX_TIMER_MS,
                    options->election_timeout_ms);
    if (options->chunk_bytes < MIN_CHUNK_BYTES || options->chunk_bytes > NODE_MAX_CHUNK_BYTES)
        return FAIL(SDB_INVALID, "a chunk must have %d to %d bytes, got %" PRIu32, MIN_CHUNK_BYTES,
                    NODE_MAX_CHUNK_BYTES, options->chunk_bytes);
    if (options->retained_log_bytes > UINT64_C(1) << 40)
        return FAIL(SDB_INVALID, "at most 1 TiB of the Raft log can be retained");
    return SDB_OK;
}

static void init(struct raft_node *node, const struct node_options *options)
{
    node->options = *options;
    node->allocator = options->allocator;
    node->loop = options->loop;
    node->requests.db = options->db;
    sdb__node_set_seeds(node, options->join, options->join_count);
    (void)pthread_mutex_init(&node->shared.lock, NULL);
    sdb__node_spool_init(&node->shared.spool, sdb__db_io(node->options.db), node->folder);
    node->shared.spool.cipher = sdb__db_cipher(node->options.db);
    link_init(&node->shared.commits);
    link_init(&node->shared.outcomes);
    link_init(&node->reads);
    link_init(&node->quorum_checks);
    link_init(&node->changes);
    sdb__node_worker_init(&node->log_worker, node->loop, options->disk_delay_ns);
    sdb__node_worker_init(&node->apply_worker, node->loop, options->disk_delay_ns);
    sdb__node_worker_init(&node->copy_worker, node->loop, options->disk_delay_ns);
    sdb__node_worker_init(&node->read_worker, node->loop, options->disk_delay_ns);
    sdb__node_worker_init(&node->close_worker, node->loop, 0);
    sdb__node_step_init(node);
    sdb__node_storage_init(node);
    sdb__node_apply_init(node);
    sdb__node_source_init(node);
}

sdb_status sdb__node_open(const struct node_options *options, struct raft_node **out_node)
{
    struct node_options filled = *options;
    const size_t size = strlen(sdb_path(options->db)) + sizeof NODE_FOLDER_SUFFIX;
    const struct node_member *self;
    struct raft_node *node;
    sdb_status status;

    fill_defaults(&filled);
    TRY(check_options(&filled));
    node = sdb__mem_zalloc(filled.allocator, 1, sizeof *node + size);
    if (!node) return SDB_NOMEM;
    init(node, &filled);
    (void)snprintf(node->folder, size, "%s" NODE_FOLDER_SUFFIX, sdb_path(options->db));
    status = attach(node);
    if (status != SDB_OK) {
        sdb__status_aside_begin();
        node->status.state = NODE_FAILED;
        sdb__node_free(node);
        sdb__status_aside_end();
        return status > 0 ? SDB_INVALID : status;
    }
    self = sdb__node_member(node, node->status.id);
    if (self) {
        node->status.address = self->peer.address;
        node->self.is_permanent_learner = self->is_permanent_learner;
    }
    *out_node = node;
    return SDB_OK;
}

/* ---- Starting ---- */

sdb_status sdb__node_start(struct raft_node *node, struct peer_transport *transport,
                           const char *client_address)
{
    if (node->transport || node->is_halted) return FAIL(SDB_INVALID, "a node starts only once");
    if (!node->options.send && (sdb__peer_self(transport)->id != node->status.id ||
                                sdb__peer_cluster_id(transport) != node->status.cluster_id))
        return FAIL(SDB_INVALID, "the transport must have the node's id and cluster id");
    if (client_address && strlen(client_address) >= NODE_CLIENT_ADDRESS_MAX)
        return FAIL(SDB_INVALID, "a client address may have at most %d bytes",
                    NODE_CLIENT_ADDRESS_MAX - 1);
    if (!node->options.has_no_threads) {
        TRY(sdb__node_worker_start_thread(&node->log_worker, "sdb-raft-log"));
        TRY(sdb__node_worker_start_thread(&node->apply_worker, "sdb-raft-apply"));
        TRY(sdb__node_worker_start_thread(&node->copy_worker, "sdb-raft-copy"));
    }
    node->self.peer = *sdb__peer_self(transport);
    node->self.peer.id = node->status.id;
    (void)snprintf(node->self.client_address, sizeof node->self.client_address, "%s",
                   client_address ? client_address : "");
    node->status.address = node->self.peer.address;
    node->join.deadline_ns = node_now_ns(node) + node->options.join_timeout_ms * NET_MS;
    node->transport = transport;
    node->decoded_table = node->table;
    sdb__node_set_table(node, &node->decoded_table); /* with this member's new addresses */
    if (!node->options.send) sdb__node_open_channels(node);
    sdb__timer_start(node->loop, &node->tick_timer, 0);
    return SDB_OK;
}
