/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_adopt.c: the founder of a cluster takes over the shard groups of an earlier one.
 *
 * A cluster that is founded on a backup, or by cluster.force_new, inherits a catalog whose nodes no
 * longer exist. The founder makes each replica that it has the only member of a new Raft group, and
 * records that in the catalog. The places of the old nodes stay open for the nodes that join. A
 * group without a replica here is marked as lost, unless it has no shards.
 *
 * Replicas of a survivor may be older or newer than its catalog. Moves are therefore cancelled, and
 * rows that may be the only copy are given to the group that the catalog names.
 *
 * A marker file shows that a replica has been founded for this cluster. The catalog's commit may be
 * in doubt, so that must not happen twice.
 *
 * The file worker does all of this on a copy of the catalog, which the controller then commits.
 */
#include <assert.h>
#include <stdio.h>

#include "services/cluster/shard/group_dependencies.h"
#include "services/cluster/shard/host_state.h"

enum { MARKER_BYTES = 32, REPORT_BYTES = 512, REHOMED_BYTES = 4 * 1024 * 1024 };

struct adopted_group {
    sdb_db *db; /* NULL: it is lost */
    sdb_keyspace *rows;
    uint64_t epoch, raft_id, term;
    bool is_founded;
};

struct adoption {
    struct shard_host *host;
    uint64_t inherited_epoch;
    bool is_complete;
    struct node_job job; /* owns the next fields */
    struct shard_catalog *catalog;
    char marker[MARKER_BYTES];
    struct adopted_group groups[SDB_SHARD_MAX_GROUPS + 1];
};

bool sdb__shard_is_foreign(const struct shard_catalog *catalog, uint64_t cluster_id,
                           const struct node_member *members, size_t count)
{
    if (!catalog->group_count || catalog->owner == cluster_id) return false;
    for (uint32_t g = 1; g <= catalog->group_count; g++)
        for (size_t i = 0; i < count; i++)
            if (group_position(&catalog->groups[g], members[i].peer.id) <
                catalog->groups[g].node_count)
                return false;
    return true;
}

bool sdb__shard_is_inherited(const struct shard_catalog *catalog, struct raft_node *node)
{
    size_t count;
    const struct node_member *members = sdb__node_members(node, &count);

    return sdb__shard_is_foreign(catalog, sdb__node_status(node)->cluster_id, members, count);
}

/* ---- Opening ---- */

static struct group_files adopted_files(const struct adoption *adoption, uint32_t number)
{
    return (struct group_files){adoption->host->main->db, adoption->catalog->id, number};
}

static sdb_status create_empty(struct group_files files, struct adopted_group *group)
{
    TRY(sdb__group_open_database(files, 0, &group->db));
    return sdb_keyspace_open(group->db, GROUP_KEYSPACE, 0, &group->rows);
}

static sdb_status open_group(struct adoption *adoption, uint32_t number)
{
    const struct group_files files = adopted_files(adoption, number);
    struct adopted_group *group = &adoption->groups[number];
    struct group_state_row state;
    struct node_extent extent;
    uint64_t commits;
    sdb_status status = sdb__group_open_stopped(files, &group->db, &extent);

    if (status == SDB_NOTFOUND) {
        TRY(sdb__group_create_folder(files));
        TRY(sdb__group_delete_files(files));
        return sdb__shard_group_has_data(adoption->catalog, number) ? SDB_OK
                                                                    : create_empty(files, group);
    }
    TRY(status);
    status = sdb__group_find_file(files, adoption->marker);
    if (status != SDB_NOTFOUND) TRY(status);
    group->is_founded = status == SDB_OK;
    group->raft_id = extent.cluster_id;
    group->term = extent.last.term;
    if (!group->is_founded) TRY(sdb__node_files_detach(group->db, &commits));
    TRY(sdb_keyspace_open(group->db, GROUP_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &group->rows));
    TRY(sdb__group_read_state(group->rows, &state));
    group->epoch = state.epoch;
    return SDB_OK;
}

static void report_incomplete(void *context, uint32_t group, const char *message)
{
    const struct shard_host *host = context;

    host->options.log(host->options.context, NODE_LOG_ERROR, group, message);
}

/* A forced recovery accepts a loss, but the operator needs to know where it is. */
static sdb_status check_groups(struct adoption *adoption)
{
    const uint32_t count = adoption->catalog->group_count;
    struct group_copy copies[SDB_SHARD_MAX_GROUPS + 1] = {{0}};

    for (uint32_t g = 1; g <= count; g++) {
        if (adoption->groups[g].is_founded) return SDB_OK; /* an earlier attempt got past this */
        copies[g] = (struct group_copy){adoption->groups[g].db, adoption->groups[g].term};
    }
    TRY(sdb__groups_find_incomplete(copies, count, report_incomplete, adoption->host));
    for (uint32_t g = 1; g <= count; g++)
        if (copies[g].db) TRY(sdb__group_clear_dependencies(adoption->groups[g].rows));
    return SDB_OK;
}

/* ---- Rows in the wrong group ---- */

struct rehoming {
    struct adoption *adoption;
    const struct sharded_keyspace *keyspace;
    uint32_t holder;
    sdb_txn *source;
    sdb_txn *targets[SDB_SHARD_MAX_GROUPS + 1]; /* the holder's has the deletions */
    size_t bytes;
    uint64_t moved, differing; /* rows; the second had another value in their owner */
};

/* The holder may have taken the shard over since this catalog, or the owner may lack it. */
static bool may_be_only_copy(const struct rehoming *rehoming, const struct shard *shard)
{
    const struct adoption *adoption = rehoming->adoption;
    const struct adopted_group *owner = &adoption->groups[shard->group];

    if (shard->group == rehoming->holder || !owner->db) return false;
    return adoption->groups[rehoming->holder].epoch > adoption->catalog->epoch ||
           (owner->epoch < rehoming->keyspace->version && !shard_is_exporting(shard));
}

static sdb_status begin_target(struct rehoming *rehoming, uint32_t group)
{
    if (rehoming->targets[group]) return SDB_OK;
    return sdb_txn_begin(rehoming->adoption->groups[group].db, SDB_TXN_WRITE,
                         &rehoming->targets[group]);
}

static sdb_status end_target(struct rehoming *rehoming, uint32_t group, sdb_status status)
{
    sdb_txn *txn = rehoming->targets[group];

    rehoming->targets[group] = NULL;
    if (txn && status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

/* The deletions commit last. */
static sdb_status end_targets(struct rehoming *rehoming, sdb_status status)
{
    for (uint32_t g = 1; g <= rehoming->adoption->catalog->group_count; g++)
        if (g != rehoming->holder) status = end_target(rehoming, g, status);
    rehoming->bytes = 0;
    return end_target(rehoming, rehoming->holder, status);
}

static sdb_status rehome_row(struct rehoming *rehoming, sdb_slice row, sdb_slice value)
{
    const struct shard *shard =
        shard_of_key(&rehoming->keyspace->map, slice_after(row, ROW_PREFIX_BYTES));
    sdb_keyspace *from = rehoming->adoption->groups[rehoming->holder].rows;
    sdb_keyspace *to = rehoming->adoption->groups[shard->group].rows;
    uint64_t expiry_ms = 0;
    sdb_slice present;
    sdb_status status;

    if (!may_be_only_copy(rehoming, shard)) return SDB_OK;
    TRY(begin_target(rehoming, shard->group));
    TRY(begin_target(rehoming, rehoming->holder));
    sdb_txn *txn = rehoming->targets[shard->group];

    status = sdb_get(txn, to, row, &present);
    if (status == SDB_OK && slice_order(present, value) != 0) rehoming->differing++;
    if (status == SDB_NOTFOUND) {
        rehoming->moved++;
        TRY(sdb_expiry_get(rehoming->source, from, row, &expiry_ms));
        status = expiry_ms ? sdb_put_expiring(txn, to, row, value, expiry_ms)
                           : sdb_put(txn, to, row, value);
    }
    TRY(status);
    status = sdb_del(rehoming->targets[rehoming->holder], from, row);
    if (status != SDB_NOTFOUND) TRY(status);
    rehoming->bytes += row.size + value.size;
    return rehoming->bytes < REHOMED_BYTES ? SDB_OK : end_targets(rehoming, SDB_OK);
}

/* Nothing shows which group has the newer state of such a key. */
static void report_rehomed(struct rehoming *rehoming)
{
    const struct shard_host *host = rehoming->adoption->host;
    char line[REPORT_BYTES];

    if (!rehoming->moved && !rehoming->differing) return;
    (void)snprintf(line, sizeof line, "a move in keyspace %s was cut short, so keys may have older "
                   "values: %" PRIu64 " were taken from this group, and %" PRIu64 " had another "
                   "value in the group that owns them", rehoming->keyspace->name, rehoming->moved,
                   rehoming->differing);
    host->options.log(host->options.context, NODE_LOG_WARN, rehoming->holder, line);
    rehoming->moved = rehoming->differing = 0;
}

static sdb_status rehome_keyspace(struct rehoming *rehoming)
{
    const struct adopted_group *holder = &rehoming->adoption->groups[rehoming->holder];
    const sdb_shard_map *map = &rehoming->keyspace->map;
    sdb_cursor *cursor = NULL;
    struct row_key prefix;
    const sdb_range range = {
        .prefix = row_of_key(&prefix, rehoming->keyspace->id, ROW_DATA, (sdb_slice){"", 0})};
    sdb_slice row, value;
    sdb_status status;
    size_t i = 0;

    while (i < map->count && !may_be_only_copy(rehoming, &map->shards[i])) i++;
    if (i == map->count) return SDB_OK;
    TRY(sdb_txn_begin(holder->db, SDB_TXN_READ, &rehoming->source));
    status = sdb_cursor_open(rehoming->source, holder->rows, &range, &cursor);
    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &row, &value)) == SDB_OK)
        status = rehome_row(rehoming, row, value);
    sdb_cursor_close(cursor);
    sdb_txn_abort(rehoming->source);
    return end_targets(rehoming, status == SDB_END ? SDB_OK : status);
}

static sdb_status rehome_rows(struct adoption *adoption)
{
    const struct shard_catalog *catalog = adoption->catalog;
    struct rehoming rehoming = {.adoption = adoption};

    for (uint32_t g = 1; g <= catalog->group_count; g++)
        if (adoption->groups[g].is_founded) return SDB_OK; /* an earlier attempt got past this */
    for (rehoming.holder = 1; rehoming.holder <= catalog->group_count; rehoming.holder++)
        for (uint32_t k = 0; adoption->groups[rehoming.holder].db && k < catalog->keyspace_count;
             k++) {
            rehoming.keyspace = &catalog->keyspaces[k];
            TRY(rehome_keyspace(&rehoming));
            report_rehomed(&rehoming);
        }
    return SDB_OK;
}

/* ---- Founding ---- */

static sdb_status found_group(struct adoption *adoption, uint32_t number)
{
    struct adopted_group *group = &adoption->groups[number];
    struct node_options options = *adoption->host->main;
    struct raft_node *node = NULL;

    options.db = group->db;
    options.bootstrap = true;
    options.join_count = 0;
    options.is_learner = options.force_new_cluster = false;
    options.log = NULL;
    options.changed = NULL;
    TRY(sdb__node_open(&options, &node));
    group->raft_id = sdb__node_status(node)->cluster_id;
    sdb__node_free(node);
    return sdb__group_create_marker(adopted_files(adoption, number), adoption->marker);
}

/* A replica may have rows of a keyspace that is newer than the catalog. Its id is not reused. */
static sdb_status note_last_keyspace(struct shard_catalog *catalog, struct adopted_group *group)
{
    sdb_cursor *cursor = NULL;
    sdb_txn *txn = NULL;
    sdb_slice row;
    sdb_status status;

    TRY(sdb_txn_begin(group->db, SDB_TXN_READ, &txn));
    status = sdb_cursor_open(txn, group->rows, NULL, &cursor);
    if (status == SDB_OK) status = sdb_cursor_prev(cursor, &row, NULL);
    if (status == SDB_OK) {
        const uint32_t id = row.size < ROW_PREFIX_BYTES ? UINT32_MAX
                                                        : __builtin_bswap32(get_u32(row.data));

        if (id > INT32_MAX) status = sdb__group_damaged();
        else if (id > catalog->last_keyspace) catalog->last_keyspace = id;
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- The catalog ---- */

static void report_lost(const struct shard_host *host, uint32_t group)
{
    host->options.log(host->options.context, NODE_LOG_ERROR, group,
                      "this node has no replica of the group, so its shards are unavailable; "
                      GROUP_LOST_ADVICE);
}

static sdb_status record_group(struct adoption *adoption, uint32_t number)
{
    struct adopted_group *adopted = &adoption->groups[number];
    struct shard_catalog *catalog = adoption->catalog;
    struct shard_group *group = &catalog->groups[number];

    group->state = GROUP_CHANGING;
    group->node_count = group->replica_count;
    if (!adopted->db) {
        group->nodes[group->node_count++] = GROUP_LOST_NODE;
        report_lost(adoption->host, number);
        return SDB_OK;
    }
    if (!adopted->is_founded) TRY(found_group(adoption, number));
    assert(adopted->raft_id);
    group->raft_id = adopted->raft_id;
    group->nodes[0] = adoption->host->id;
    if (catalog->epoch < adopted->epoch) catalog->epoch = adopted->epoch;
    return note_last_keyspace(catalog, adopted);
}

static sdb_status adopt_groups(struct adoption *adoption)
{
    struct shard_catalog *catalog = adoption->catalog;

    for (uint32_t g = 1; g <= catalog->group_count; g++) TRY(open_group(adoption, g));
    TRY(check_groups(adoption));
    TRY(rehome_rows(adoption));
    for (uint32_t g = 1; g <= catalog->group_count; g++) TRY(record_group(adoption, g));
    for (uint32_t k = 0; k < catalog->keyspace_count; k++) {
        const sdb_shard_map *map = &catalog->keyspaces[k].map;

        for (size_t i = 0; i < map->count; i++)
            TRY(sdb__shard_move(catalog, &map->shards[i], map->shards[i].group));
    }
    return SDB_OK;
}

static sdb_status run_adoption(void *context)
{
    struct adoption *adoption = context;
    sdb_status status = adopt_groups(adoption);

    for (uint32_t g = 1; g <= adoption->catalog->group_count; g++) {
        if (!adoption->groups[g].db) continue;
        if (status == SDB_OK) status = sdb_close(adoption->groups[g].db);
        else ASIDE(sdb_close(adoption->groups[g].db));
    }
    return status;
}

/* ---- On the loop ---- */

static void fail_adoption(const struct shard_host *host, sdb_status status)
{
    (void)sdb__status_add(status, "cannot take over the shard groups");
    host->options.failed(host->options.context, status, sdb_errmsg());
}

static void after_adoption(void *context, sdb_status status)
{
    struct adoption *adoption = context;

    adoption->is_complete = status == SDB_OK;
    if (status == SDB_OK) sdb__timer_start(adoption->host->loop, &adoption->host->tick, 0);
    else fail_adoption(adoption->host, status);
}

static sdb_status start_adoption(struct shard_host *host)
{
    struct adoption *adoption = sdb__mem_zalloc(host->allocator, 1, sizeof *adoption);
    sdb_status status = SDB_NOMEM;

    for (uint32_t g = 1; g <= host->catalog->group_count; g++) assert(!host->slots[g].replica);
    host->controller.adoption = adoption;
    if (adoption) status = sdb__shard_catalog_copy(host->catalog, &adoption->catalog);
    if (status != SDB_OK) return status == SDB_NOMEM ? FAIL(status, "out of memory") : status;
    TRY(sdb__shard_start_threads(host));
    adoption->host = host;
    adoption->inherited_epoch = host->catalog->epoch;
    adoption->catalog->owner = sdb__node_status(host->options.main_node)->cluster_id;
    (void)snprintf(adoption->marker, sizeof adoption->marker, "/adopted-%016" PRIx64,
                   adoption->catalog->owner);
    adoption->job = (struct node_job){run_adoption, after_adoption, .context = adoption};
    sdb__node_worker_submit(&host->file_worker, &adoption->job);
    return SDB_OK;
}

struct shard_catalog *sdb__shard_adopt(struct shard_host *host)
{
    const struct adoption *adoption = host->controller.adoption;

    if (!adoption) {
        const sdb_status status = start_adoption(host);

        if (status != SDB_OK) fail_adoption(host, status);
    } else if (adoption->inherited_epoch != host->catalog->epoch) {
        sdb__shard_adoption_free(host);
    } else if (adoption->is_complete) {
        return adoption->catalog;
    }
    return NULL;
}

bool sdb__shard_host_is_adopting(const struct shard_host *host)
{
    return host->controller.adoption && host->controller.adoption->job.is_active;
}

void sdb__shard_adoption_free(struct shard_host *host)
{
    struct adoption *adoption = host->controller.adoption;

    if (!adoption || (adoption->job.is_active && !host->is_stopped)) return;
    sdb__shard_catalog_free(adoption->catalog);
    sdb__mem_free(host->allocator, adoption);
    host->controller.adoption = NULL;
}
