/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_controller.c: on the main group's leader, brings the cluster to the catalog's goal.
 *
 * It records when groups are ready, and moves one shard at a time:
 *
 *     QUEUED -> COPYING -> FROZEN -> CLEANING -> STABLE
 *                  ^---------'  after any failure, so that the source serves again
 *
 * The shard changes its group between FROZEN and CLEANING. The controller has no durable state of
 * its own. Each edit is based on replies from one epoch, and commits only if that is still current.
 */
#include <assert.h>

#include "index/kv/replication/replication_time.h"
#include "services/cluster/shard/host_state.h"

/* A shard whose writers outrun this many pages of its change log is frozen anyway. */
enum { MAX_LOG_PAGES = 1000 };
/* The state of moves may take the catalog past the limit for users' edits. */
enum { CONTROLLER_MAX_BYTES = 4 * CATALOG_MAX_BYTES };

/* Returns the catalog to store, usually the changed argument; or NULL to store none. */
typedef struct shard_catalog *edit_fn(struct shard_host *host, struct shard_catalog *catalog);

static void advance(struct shard_host *host);

/* ---- Edits ---- */

/* On the main node's apply worker. An edit that is still pending makes the commit conflict. */
static sdb_status store_edit(void *context, sdb_txn *txn)
{
    const struct shard_host *host = context;
    sdb_keyspace *store = NULL;
    uint64_t epoch = 0;

    TRY(sdb_keyspace_open(host->main->db, SHARDS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store));
    TRY(sdb__shard_catalog_epoch(store, &epoch));
    if (epoch != host->controller.edited_epoch)
        return FAIL(SDB_CONFLICT, "the shard catalog has changed");
    return sdb__shard_catalog_store(host->controller.edited, txn, store, CONTROLLER_MAX_BYTES);
}

static void on_committed(void *context, sdb_status status)
{
    struct shard_host *host = context;
    struct shard_catalog *edited = host->controller.edited;

    host->controller.edited = NULL;
    if (status != SDB_OK) {
        sdb__shard_catalog_free(edited);
        return;
    }
    sdb__shard_take_catalog(host, edited);
    advance(host);
}

/* The host takes the edited catalog without its commit's time, so the clock must cover that. */
static void choose_edit_time(struct shard_host *host)
{
    sdb_replication *replication = sdb_replication_of(host->main->db);
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(replication, &info);
    sdb__replication_set_time(replication, sdb__shard_advance_clock(host, info.time_ms), false);
}

/* Returns whether a commit has started. If not, the controller comes to the same edit again. */
static bool edit(struct shard_host *host, uint64_t epoch, edit_fn *change)
{
    struct shard_controller *controller = &host->controller;
    struct shard_catalog *catalog = NULL, *changed;

    assert(!controller->edited);
    if (sdb__shard_check_catalog(host) != SDB_OK || host->catalog->epoch != epoch ||
        !sdb__node_status(host->options.main_node)->is_writable ||
        sdb__shard_catalog_copy(host->catalog, &catalog) != SDB_OK)
        return false;
    changed = change(host, catalog);
    if (changed != catalog) {
        sdb__shard_catalog_free(catalog);
        if (!changed || sdb__shard_catalog_copy(changed, &catalog) != SDB_OK) return false;
    }
    controller->edited = catalog;
    controller->edited_epoch = epoch;
    controller->commit = (struct node_wait){.done = on_committed, .context = host};
    choose_edit_time(host);
    sdb__node_commit(host->options.main_node, store_edit, &controller->commit);
    return true;
}

static struct shard *current_shard(const struct shard_host *host, struct shard_catalog *catalog)
{
    const struct sharded_keyspace *keyspace =
        sdb__shard_keyspace(catalog, host->controller.keyspace);

    return keyspace ? sdb__shard_with_id(&keyspace->map, host->controller.shard) : NULL;
}

static struct shard_catalog *next_phase(struct shard_host *host, struct shard_catalog *catalog)
{
    struct shard *shard = current_shard(host, catalog);

    if (!shard) return NULL;
    if (shard->phase == SHARD_QUEUED) shard->move = catalog->epoch + 1;
    if (shard->phase == SHARD_FROZEN) {
        const uint32_t source = shard->group;

        shard->group = shard->other;
        shard->other = source;
        sdb__shard_keyspace(catalog, host->controller.keyspace)->version = catalog->epoch + 1;
        host->stats.moves++;
    }
    shard->phase = shard->phase == SHARD_CLEANING ? SHARD_STABLE : shard->phase + 1;
    return catalog;
}

static struct shard_catalog *unfreeze(struct shard_host *host, struct shard_catalog *catalog)
{
    struct shard *shard = current_shard(host, catalog);

    if (!shard || shard->phase != SHARD_FROZEN) return NULL;
    shard->phase = SHARD_COPYING;
    return catalog;
}

/* ---- Groups ---- */

static bool has_news(const struct shard_host *host, const struct shard_catalog *catalog, uint32_t g)
{
    const struct group_slot *slot = &host->slots[g];

    return catalog->groups[g].state != GROUP_READY && slot->polled_epoch == catalog->epoch &&
           (slot->is_settled || !catalog->groups[g].raft_id);
}

static struct shard_catalog *update_groups(struct shard_host *host, struct shard_catalog *catalog)
{
    const struct node_set nodes = sdb__shard_eligible_nodes(host->options.main_node);
    bool has_changed = false;

    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        struct shard_group *group = &catalog->groups[g];

        if (!has_news(host, catalog, g)) continue;
        has_changed = true;
        group->raft_id = host->slots[g].raft_id;
        if (!host->slots[g].is_settled) continue;
        group->state = GROUP_READY;
        group->node_count = group->replica_count;
    }
    return sdb__shard_repair(catalog, &nodes) || has_changed ? catalog : NULL;
}

static bool groups_need_update(const struct shard_host *host)
{
    const struct node_set nodes = sdb__shard_eligible_nodes(host->options.main_node);

    for (uint32_t g = 1; g <= host->catalog->group_count; g++) {
        const struct shard_group *group = &host->catalog->groups[g];

        if (has_news(host, host->catalog, g) || sdb__shard_can_repair(group, &nodes)) return true;
    }
    return false;
}

static struct shard_catalog *adopt(struct shard_host *host, struct shard_catalog *inherited)
{
    (void)inherited;
    return sdb__shard_adopt(host);
}

static void on_status(void *host, const struct shard_message *reply)
{
    struct group_slot *slot = &((struct shard_host *)host)->slots[reply->group];

    slot->is_polled = false;
    slot->polled_epoch = reply->status == SDB_OK ? reply->epoch : 0;
    slot->is_settled = reply->flags & SHARD_SETTLED;
    slot->raft_id = reply->version;
}

/* ---- Moves ---- */

static shard_reply_fn on_move_reply;

/* A frozen shard stalls its clients, so its calls give up sooner. */
static void call(struct shard_host *host, const struct shard *shard, struct shard_message request)
{
    struct shard_controller *controller = &host->controller;
    const uint64_t deadline_ns = shard->phase == SHARD_FROZEN
                                     ? host_now_ns(host) + host_election_ns(host) / 2
                                     : host_deadline_ns(host);

    request.keyspace = controller->keyspace;
    request.version = controller->move;
    request.lower = row_slice(&controller->cursor);
    controller->is_calling =
        sdb__shard_call(host, request, deadline_ns, on_move_reply, host) == SDB_OK;
}

static void import_page(struct shard_host *host, const struct shard *shard,
                        const struct shard_message *page)
{
    struct shard_controller *controller = &host->controller;
    struct field_reader in = {.rest = page->ops};
    struct shard_op op;

    while (sdb__shard_read_op(&in, &op)) host->stats.moved_rows++;
    host->stats.moved_bytes += page->ops.size;
    controller->page_flags = page->flags;
    controller->log_pages += (page->flags & SHARD_IN_LOG) != 0;
    controller->next_cursor.size = 0;
    call(host, shard,
         (struct shard_message){.type = SHARD_IMPORT, .group = shard->other, .ops = page->ops,
                                .upper = row_append(&controller->next_cursor, page->lower)});
}

/* Takes any reply but an export. Returns whether the phase is complete. */
static bool note_progress(struct shard_controller *controller, const struct shard *shard,
                          const struct shard_message *reply)
{
    const enum move_step step = controller->step;

    controller->cursor.size = 0;
    (void)row_append(&controller->cursor, reply->lower);
    if (reply->type == SHARD_STATUS) {
        controller->next_cursor.size = 0;
        (void)row_append(&controller->next_cursor, reply->upper);
        controller->step = MOVE_CLEAN_OTHER;
        return false;
    }
    if (reply->type == SHARD_CLEAN) {
        if (!(reply->flags & SHARD_MORE)) controller->step = MOVE_CLEAN_OWNER;
        return step == MOVE_CLEAN_OWNER;
    }
    controller->step = MOVE_COPY;
    if (step == MOVE_ASK_CURSOR ||
        slice_order(reply->lower, row_slice(&controller->next_cursor)) != 0)
        return false;
    if (shard->phase == SHARD_FROZEN) return controller->page_flags & SHARD_FINAL;
    return !(controller->page_flags & SHARD_MORE) || controller->log_pages >= MAX_LOG_PAGES;
}

static void on_move_reply(void *context, const struct shard_message *reply)
{
    struct shard_host *host = context;
    struct shard_controller *controller = &host->controller;
    const sdb_status status = sdb__shard_reply_status(reply);
    const struct shard *shard = current_shard(host, host->catalog);

    controller->is_calling = false;
    if (!shard || host->is_stopped) return;
    if (status != SDB_OK) {
        controller->has_failed = true;
        if (host_now_ns(host) >= controller->warn_ns) {
            sdb__shard_warn(host, reply->group, "a move is delayed");
            controller->warn_ns = host_deadline_ns(host);
        }
        if (shard->phase == SHARD_FROZEN) (void)edit(host, host->catalog->epoch, unfreeze);
    } else if (reply->type == SHARD_EXPORT) {
        if (shard_is_exporting(shard)) import_page(host, shard, reply);
    } else if (note_progress(controller, shard, reply)) {
        if (!edit(host, controller->epoch, next_phase) && host->catalog->epoch != controller->epoch)
            advance(host);
    } else {
        advance(host);
    }
}

/* A frozen shard comes first, then the current one, and then those after it in turn. */
static const struct shard *choose_shard(struct shard_host *host)
{
    struct shard_controller *controller = &host->controller;
    const struct shard_catalog *catalog = host->catalog;
    const uint64_t first =
        ((uint64_t)controller->keyspace << 32 | controller->shard) + controller->has_failed;
    const struct shard *best = NULL;
    uint64_t best_distance = 0;

    for (uint32_t k = 0; k < catalog->keyspace_count; k++) {
        const struct sharded_keyspace *keyspace = &catalog->keyspaces[k];

        for (size_t i = 0; i < keyspace->map.count; i++) {
            const struct shard *shard = &keyspace->map.shards[i];
            const uint64_t distance = ((uint64_t)keyspace->id << 32 | shard->id) - first;

            if (shard->phase == SHARD_STABLE || group_is_lost(&catalog->groups[shard->group]) ||
                group_is_lost(&catalog->groups[shard->other]) ||
                catalog->groups[shard->group].state == GROUP_FORMING ||
                catalog->groups[shard->other].state == GROUP_FORMING)
                continue;
            if (best && shard->phase != SHARD_FROZEN && distance >= best_distance) continue;
            best = shard;
            best_distance = shard->phase == SHARD_FROZEN ? 0 : distance;
            controller->keyspace = keyspace->id;
            controller->shard = shard->id;
        }
    }
    controller->has_failed = false;
    return best;
}

static void continue_move(struct shard_host *host, const struct shard *shard)
{
    struct shard_controller *controller = &host->controller;
    const bool cleans = shard->phase == SHARD_CLEANING;
    struct shard_message request = {.type = SHARD_CLEAN, .group = shard->group};

    if (controller->move != shard->move || cleans != (controller->step >= MOVE_ASK_OWNER)) {
        controller->move = shard->move;
        controller->step = cleans ? MOVE_ASK_OWNER : MOVE_ASK_CURSOR;
        controller->cursor.size = controller->log_pages = 0;
    }
    controller->epoch = host->catalog->epoch;
    if (!cleans) request.type = controller->step == MOVE_COPY ? SHARD_EXPORT : SHARD_IMPORT;
    if (controller->step == MOVE_ASK_OWNER) request.type = SHARD_STATUS;
    if (controller->step == MOVE_CLEAN_OTHER) request.upper = row_slice(&controller->next_cursor);
    if (controller->step == MOVE_ASK_CURSOR || controller->step == MOVE_CLEAN_OTHER)
        request.group = shard->other;
    call(host, shard, request);
}

static bool is_in_charge(const struct shard_host *host)
{
    return !host->is_stopped && !host->controller.edited &&
           sdb__node_status(host->options.main_node)->is_writable;
}

static void advance(struct shard_host *host)
{
    const struct shard *shard;
    uint64_t epoch;

    if (!is_in_charge(host) || host->controller.is_calling) return;
    epoch = sdb__shard_host_catalog(host)->epoch;
    if (sdb__shard_is_inherited(host->catalog, host->options.main_node)) {
        if (host->is_current &&
            sdb__shard_eligible_nodes(host->options.main_node).ids[0] == host->id)
            (void)edit(host, epoch, adopt);
        return;
    }
    sdb__shard_adoption_free(host);
    if (groups_need_update(host) && edit(host, epoch, update_groups)) return;
    shard = choose_shard(host);
    if (shard && shard->phase == SHARD_QUEUED) (void)edit(host, epoch, next_phase);
    else if (shard) continue_move(host, shard);
}

void sdb__shard_controller_tick(struct shard_host *host)
{
    advance(host);
    if (!is_in_charge(host)) return;
    for (uint32_t g = 1; g <= host->catalog->group_count; g++) {
        const struct shard_message request = {.type = SHARD_STATUS, .group = g};

        if (host->catalog->groups[g].state != GROUP_READY && !host->slots[g].is_polled)
            host->slots[g].is_polled =
                sdb__shard_call(host, request, host_deadline_ns(host), on_status, host) == SDB_OK;
    }
}
