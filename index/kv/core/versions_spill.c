/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions_spill.c: the runs and the versions in memory, read as one sorted sequence.
 *
 * Runs are in commit order, and memory comes after them. So a snapshot reads a key from the oldest
 * of them that has a version after it, and skips the runs that end before it.
 * Costs: an old snapshot reads a block from each run for a key. Such readers take turns, because
 *   they share one cursor and one cached block per run.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/versions_run.h"

struct version_merge {
    const struct versions *store;
    struct version_run *first;
    enum run_user user;
    struct version_walk *walk;
    const struct version_key *node; /* the next key in memory, or NULL */
    /* The current key, and the oldest run that has it; NULL if only memory does. */
    uint32_t keyspace;
    struct bytes key;
    struct version_run *leader;
};

/* Negative if the walk reaches this key before the current one, and 0 if they are equal. */
static int order_in_walk(const struct version_merge *m, uint32_t keyspace, struct bytes key)
{
    const int order = keyspace == m->keyspace ? compare_keys(key, m->key)
                      : keyspace < m->keyspace ? -1 : 1;

    return m->walk->backward ? -order : order;
}

/* The run's cursor if it is at the current key, or else NULL. */
static struct run_cursor *cursor_at_key(const struct version_merge *m, struct version_run *run)
{
    struct run_cursor *c = &run->cursors[m->user];

    return c->has_key && order_in_walk(m, c->keyspace, c->key) == 0 ? c : NULL;
}

static bool memory_is_at_key(const struct version_merge *m)
{
    return m->node && order_in_walk(m, m->node->keyspace, version_key_bytes(m->node)) == 0;
}

/* Makes the nearest key the current one. Returns false if none is left. */
static bool choose_merged_key(struct version_merge *m)
{
    m->leader = NULL;
    for (struct version_run *run = m->first; run; run = run->newer) {
        const struct run_cursor *c = &run->cursors[m->user];

        if (!c->has_key || (m->leader && order_in_walk(m, c->keyspace, c->key) >= 0)) continue;
        m->leader = run;
        m->keyspace = c->keyspace;
        m->key = c->key;
    }
    if (m->node &&
        (!m->leader || order_in_walk(m, m->node->keyspace, version_key_bytes(m->node)) < 0)) {
        m->leader = NULL;
        m->keyspace = m->node->keyspace;
        m->key = version_key_bytes(m->node);
    }
    return m->leader || m->node;
}

static sdb_status start_version_merge(struct version_merge *m)
{
    m->node = sdb__version_tree_first(m->store->root, m->walk);
    for (struct version_run *run = m->first; run; run = run->newer)
        TRY(sdb__version_run_seek(m->store, run, m->user, m->walk));
    return SDB_OK;
}

/* The leader moves last, because the current key lies in its block. */
static sdb_status pass_merged_key(struct version_merge *m)
{
    if (memory_is_at_key(m)) m->node = sdb__version_tree_next(m->node, m->walk);
    if (!m->leader) return SDB_OK;
    m->walk->steps++;
    for (struct version_run *run = m->leader->newer; run; run = run->newer)
        if (cursor_at_key(m, run))
            TRY(sdb__version_run_step(m->store, run, m->user, m->walk->backward));
    return sdb__version_run_step(m->store, m->leader, m->user, m->walk->backward);
}

/* The current key's first version after a commit, or NULL. `commit` must rise from call to call. */
static const struct version *merged_version_after(const struct version_merge *m, uint64_t commit)
{
    for (struct version_run *run = m->leader; run; run = run->newer) {
        struct run_cursor *c = cursor_at_key(m, run);
        const struct version *version = c ? sdb__version_run_after(c, commit) : NULL;

        if (version) return version;
    }
    return memory_is_at_key(m) ? version_for_snapshot(m->node, commit) : NULL;
}

/* ---- building a run ----------------------------------------------------------------------- */

static sdb_status copy_needed_versions(sdb_db *db, struct version_merge *m, struct run_builder *to)
{
    const uint64_t visible = sdb__snapshot_visible(db);

    TRY(start_version_merge(m));
    while (choose_merged_key(m)) {
        const struct version *version;

        for (uint64_t from = 0; (version = merged_version_after(m, from)); from = version->commit)
            if (!from || version->commit > visible ||
                sdb__snapshot_between(db, from + MUTANT(spill_drops_read_version), version->commit))
                TRY(sdb__version_run_add(to, m->keyspace, m->key, version));
        TRY(pass_merged_key(m));
    }
    return sdb__version_run_finish(to);
}

RARE sdb_status sdb__versions_build_run(sdb_db *db, const struct versions *v,
                                        struct version_run *first, enum run_place place,
                                        struct version_run **out_run)
{
    struct version_walk all = {.side = START_BEFORE_KEY};
    struct version_merge m = {.store = v, .first = first, .user = RUN_MERGER, .walk = &all};
    struct run_builder builder = {.store = m.store,
                                  .run = sdb__mem_zalloc(db->allocator, 1, sizeof **out_run)};
    sdb_status status;

    if (!builder.run) return SDB_NOMEM;
    builder.run->place = place;
    status = copy_needed_versions(db, &m, &builder);
    sdb__buffer_done(db->allocator, &builder.block);
    if (status == SDB_OK)
        *out_run = builder.run;
    else
        sdb__version_run_free(m.store, builder.run);
    return status;
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status begin_spilled_read(struct versions *v, struct version_walk *walk,
                                     struct version_merge *m)
{
    *m = (struct version_merge){.store = v, .first = v->runs, .user = RUN_READER, .walk = walk};
    while (m->first && m->first->max_commit <= walk->snapshot + MUTANT(needed_run_skipped))
        m->first = m->first->newer;
    return start_version_merge(m);
}

RARE sdb_status sdb__versions_walk_spilled(struct versions *v, struct version_walk *walk,
                                           version_fn fn, void *context)
{
    struct version_merge m;
    sdb_status status = begin_spilled_read(v, walk, &m);

    while (status == SDB_OK && choose_merged_key(&m) &&
           version_is_before_end(walk, m.keyspace, m.key)) {
        const struct version *version = merged_version_after(&m, walk->snapshot);

        if (version) status = fn(context, m.key, version);
        if (status == SDB_OK) status = pass_merged_key(&m);
    }
    return status;
}

RARE sdb_status sdb__versions_read_spilled(struct versions *v, uint32_t keyspace, struct bytes key,
                                           uint64_t snapshot, version_fn fn, void *context)
{
    /* A read without a snapshot must not see the rest of a commit whose first run is gone. */
    struct version_walk walk = {.keyspace = keyspace, .start = key, .side = START_BEFORE_KEY,
                                .snapshot = snapshot > v->pruned ? snapshot : v->pruned};
    struct version_merge m;
    sdb_status status = begin_spilled_read(v, &walk, &m);

    if (status == SDB_OK) {
        const bool is_found = choose_merged_key(&m) && order_in_walk(&m, keyspace, key) == 0;

        status = fn(context, key, is_found ? merged_version_after(&m, walk.snapshot) : NULL);
    }
    return status;
}
