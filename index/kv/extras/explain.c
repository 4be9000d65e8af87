/* SPDX-License-Identifier: Apache-2.0 */
/*
 * explain.c: what a keyspace consists of, and what each part says to a read.
 *
 * Idea: the parts are asked as a read asks them, newest first, but one by one, with a look at the
 *   clock and at the pages that were read for it. So who wonders why a read takes long sees the run
 *   whose filter erred, or whose page was not in the cache.
 * Invariants: I1 the parts that a read would not come to are not asked.
 * Costs: those of a read, and a microsecond. Pages that others read meanwhile are counted, too.
 * Not here: what snapshots see: it is the newest commit that is read.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/txn/txn.h"

struct explaining {
    sdb_keyspace *keyspace;
    struct bytes key;
    sdb_step_fn fn;
    void *context;
    uint64_t now_ms;
    sdb_step step;
    uint64_t begun_ns, pages;
};

static uint64_t pages_read(const sdb_db *db)
{
    struct pager_stats stats;

    sdb__pager_stats(db->pager, &stats);
    return stats.misses;
}

/* Begins to ask a part, which has so many bytes. */
static void begin(struct explaining *e, const char *part, unsigned level, uint64_t bytes)
{
    e->step = (sdb_step){.size = sizeof e->step, .level = level, .bytes = bytes};
    (void)snprintf(e->step.part, sizeof e->step.part, "%s", part);
    e->pages = pages_read(e->keyspace->db);
    e->begun_ns = sdb__clock_now_ns();
}

/* Tells what it has said. False: there is no need to go on. */
static bool tell(struct explaining *e)
{
    e->step.took_ns = sdb__clock_now_ns() - e->begun_ns;
    e->step.pages_read = pages_read(e->keyspace->db) - e->pages;
    e->fn(e->context, &e->step);
    return e->step.answer == SDB_ANSWER_NOTHING || e->step.answer == SDB_ANSWER_FILTERED;
}

static sdb_status take_answer(void *context, const struct btree_value *value)
{
    struct explaining *e = context;

    e->step.answer = !value                               ? SDB_ANSWER_NOTHING
                     : is_gone(value->expiry, e->now_ms) ? SDB_ANSWER_DELETED
                                                         : SDB_ANSWER_VALUE;
    return SDB_OK;
}

/* Asks one run as sdb__lsm_next_table does. */
static sdb_status ask_run(struct explaining *e, const struct lsm_run *run, uint32_t without)
{
    uint64_t hash = sdb__filter_hash(e->key);
    bool maybe = false;
    size_t place;

    e->step.answer = SDB_ANSWER_FILTERED;
    if (lsm_is_without(run, without)) return SDB_OK;
    place = sdb__lsm_run_find(run, e->key);
    if (place) TRY(sdb__lsm_table_ask(run->tables[place - 1], hash, &maybe));
    return maybe ? sdb__btree_get(&run->tables[place - 1]->tree, e->key, take_answer, e) : SDB_OK;
}

/* The level at which a run is shown: none is above that of a newer one, which is `above`. */
static unsigned shown_level(const struct lsm *lsm, const struct lsm_run *run, unsigned above)
{
    uint64_t fill_bytes = lsm->keyspace->db->options.lsm_memory_bytes;
    unsigned level = run->level ? sdb__lsm_level(fill_bytes, run->bytes) : 0;

    return level > above ? level : above;
}

/* *out_more: nobody has said what the key has. */
static sdb_status ask_view(struct explaining *e, const struct lsm_view *view, bool *out_more)
{
    uint32_t without = sdb__lsm_common_ask(view, sdb__filter_hash(e->key));
    const struct lsm *lsm = e->keyspace->lsm;
    unsigned level = 0;

    begin(e, "gathered", 0, atomic_load(&lsm->top_bytes));
    TRY(sdb__btree_get(&view->top->tree, e->key, take_answer, e));
    *out_more = tell(e);
    for (size_t i = 0; *out_more && i < view->count; i++) {
        char part[sizeof e->step.part];

        level = shown_level(lsm, &view->runs[i], level);
        (void)snprintf(part, sizeof part, "run %" PRIu32, view->runs[i].number);
        begin(e, part, level, view->runs[i].bytes);
        TRY(ask_run(e, &view->runs[i], without));
        *out_more = tell(e);
    }
    return SDB_OK;
}

static sdb_status ask_tree(struct explaining *e, const char *part, const struct btree *tree)
{
    begin(e, part, 0, 0);
    TRY(sdb__btree_get(tree, e->key, take_answer, e));
    (void)tell(e);
    return SDB_OK;
}

/* Asks all parts, the newest first. */
static sdb_status ask_lsm(struct explaining *e, struct lsm *lsm)
{
    struct lsm_view *view = sdb__lsm_enter(lsm, NULL);
    bool more = true;
    sdb_status status = ask_view(e, view, &more);

    sdb__lsm_leave(lsm, view);
    /* of a key that has a large value the others say that it is deleted */
    if (status == SDB_OK && e->step.answer != SDB_ANSWER_VALUE && atomic_load(&lsm->has_large))
        status = ask_tree(e, "large values", &lsm->large->tree);
    return status;
}

sdb_status sdb_explain(sdb_keyspace *keyspace, sdb_slice key, sdb_step_fn fn, void *context)
{
    struct explaining e = {.keyspace = keyspace, .key = bytes_of(key), .fn = fn,
                           .context = context};
    struct snapshot snapshot; /* while it is open, a keyspace that is dropped stays */
    sdb_status status;

    if (!keyspace || !fn) return FAIL(SDB_INVALID, "sdb_explain: an argument is NULL");
    TRY(sdb__db_alive(keyspace->db));
    TRY(sdb__key_judge(key));
    if (!sdb__share_stay_local(keyspace->db))
        return sdb__guest_refuse(keyspace->db, "explain a read");
    e.now_ms = sdb__expiry_now_ms(&keyspace->db->expiry);
    sdb__snapshot_open(keyspace->db, &snapshot);
    status = sdb__keyspace_alive(keyspace);
    if (status == SDB_OK)
        status = keyspace->lsm ? ask_lsm(&e, keyspace->lsm)
                               : ask_tree(&e, "tree", &keyspace->tree);
    sdb__snapshot_close(keyspace->db, &snapshot);
    db_leave(keyspace->db);
    return status;
}

/* ---- levels ------------------------------------------------------------------------------- */

sdb_status sdb_keyspace_level(sdb_keyspace *keyspace, unsigned level, sdb_level *out_level)
{
    sdb_level l = {.size = sizeof l};
    struct lsm_view *view;
    unsigned deepest = 0;

    if (!keyspace || !out_level)
        return FAIL(SDB_INVALID, "sdb_keyspace_level: an argument is NULL");
    TRY(sdb__keyspace_alive(keyspace));
    TRY(sdb__db_alive(keyspace->db));
    if (db_is_guest(keyspace->db))
        return GUEST_ADMIN(keyspace->db, ADMIN_LEVEL, .keyspace = keyspace, .a = level,
                           .result = out_level);
    if (!keyspace->lsm) return SDB_END;
    TRY(sdb__keyspace_hold_alive(keyspace));
    view = sdb__lsm_enter(keyspace->lsm, NULL);
    if (level == 0) {
        l.runs = l.tables = 1;
        l.bytes = atomic_load(&keyspace->lsm->top_bytes);
    }
    for (size_t i = 0; i < view->count; i++) {
        const struct lsm_run *run = &view->runs[i];

        deepest = shown_level(keyspace->lsm, run, deepest);
        if (deepest != level) continue;
        l.runs++;
        l.tables += run->count;
        for (size_t k = 0; k < run->count; k++) {
            l.entries += run->tables[k]->entries;
            l.bytes += run->tables[k]->bytes;
        }
    }
    sdb__lsm_leave(keyspace->lsm, view);
    sdb__keyspace_release(keyspace);
    if (level > deepest) return SDB_END;
    sdb__mem_give(out_level, &l, sizeof l);
    return SDB_OK;
}
