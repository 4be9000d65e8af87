/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_scan.c: the trees of an LSM keyspace in one order.
 *
 * Idea: each tree has a scan of its own (scan.c); the one with the nearest key is the next. Where
 *   several have the same key the newest that says something of it counts, and all go on together.
 *   A tree of losers (engine/base/losers.h) knows both. If filters know what all wanted keys begin
 *   with (filter_prefix), trees without such keys are passed over.
 *
 *     top     b=deleted         f=6        a (level 1), then f: b is deleted, c has a newer one
 *     level 1 a=1  b=2      e=5
 *     level 2      b=0  c=3                a c e f
 *
 * Invariants: I1 all sources stand at or beyond the entry, in the direction of the scan. I2 the
 *   view that they are of is pinned from a seek until the scan rests.
 * Costs: log2 of the number of sources comparisons a step: of numbers, unless keys begin with the
 *   same sixteen bytes. None within a leaf in which no other source has a key.
 * Not here: merging for good (lsm_merge.c), which goes through the same sources.
 */
#include "index/kv/lsm/lsm_scan.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { LOOK_EACH = 8 }; /* steps, after which it is asked whether one source leads */

static struct bytes key_of(const struct lsm_source *s)
{
    return (struct bytes){s->scan.key.data, s->scan.key.size};
}

/* Of sources with the same rank. One that has ended comes last. */
static int order_keys(const struct lsm_source *x, const struct lsm_source *y, int direction)
{
    if (x->status != SDB_OK || y->status != SDB_OK) return x->status == SDB_OK ? -1 : 1;
    return direction * compare_keys(key_of(x), key_of(y));
}

/* Compares sources in the direction of the scan: by first bytes, if these tell. */
static inline int order(const void *context, uint32_t a, uint32_t b)
{
    const struct lsm_scan *s = context;
    const struct lsm_source *x = &s->sources[a], *y = &s->sources[b];
    unsigned i = x->rank[0] == y->rank[0];

    if (x->rank[i] == y->rank[i]) return order_keys(x, y, s->direction);
    return 2 * (x->rank[i] > y->rank[i]) - 1;
}

/* Notes what a seek or a step of a source came to. */
static inline void stand(struct lsm_source *s, int direction, sdb_status status)
{
    uint64_t flip = direction < 0 ? UINT64_MAX : 0;

    s->status = status;
    s->rank[0] = status == SDB_OK ? node_word(key_of(s)) ^ flip : UINT64_MAX;
    s->rank[1] = status == SDB_OK ? node_word_behind(key_of(s), 8) ^ flip : UINT64_MAX;
}

/* ---- one source --------------------------------------------------------------------------- */

/* The table that a source is at, if keys of its tree do not count. */
static const struct lsm_table *clipped_table(const struct lsm_source *s)
{
    const struct lsm_table *table = s->run ? s->run->tables[s->table] : NULL;

    return table && table->is_clipped ? table : NULL;
}

/* To the first entry of the table that the source is at with a key >= key (`behind`: > key). */
static sdb_status seek_table(struct lsm_source *s, struct bytes key, bool behind)
{
    const struct lsm_table *table = clipped_table(s);

    if (!table || compare_bytes(key.data, key.size, table->lower, table->lower_size) >= 0)
        return sdb__scan_seek(&s->scan, key, behind);
    return sdb__scan_seek(&s->scan, lsm_lower(table), false);
}

/* What a step backwards came to, which may have passed the table's beginning. */
static sdb_status clip(const struct lsm_source *s, sdb_status status)
{
    const struct lsm_table *table = status == SDB_OK ? clipped_table(s) : NULL;
    struct bytes key = key_of(s);

    return table && compare_bytes(key.data, key.size, table->lower, table->lower_size) < 0 &&
                   !MUTANT(clipped_keys_count)
               ? SDB_END : status;
}

/* Has a source stand at the first entry of the next table that has one. */
static sdb_status next_table(struct lsm_source *s, int direction)
{
    sdb_status status = SDB_END;

    while (status == SDB_END && s->run && (direction > 0 ? s->table + 1 < s->run->count
                                                         : s->table > 0)) {
        s->table = direction > 0 ? s->table + 1 : s->table - 1;
        sdb__scan_table(&s->scan, SCAN_TABLE, s->run->tables[s->table]);
        status = direction > 0 ? seek_table(s, (struct bytes){NULL, 0}, false)
                               : clip(s, sdb__scan_seek_before(&s->scan, NULL));
    }
    return status;
}

static void step(struct lsm_source *s, int direction)
{
    sdb_status status = SDB_OK;
    struct bytes value;

    if (!sdb__scan_step(&s->scan, direction < 0, &value))
        status = direction > 0 ? sdb__scan_next(&s->scan) : sdb__scan_prev(&s->scan);
    if (direction < 0) status = clip(s, status);
    stand(s, direction, status == SDB_END ? next_table(s, direction) : status);
}

/*
 * Do filters say that a run has none of the wanted keys? Asked are the tables that may have some,
 * from the one that a seek begins in on. What cannot be asked is looked into.
 */
static bool is_without(const struct lsm_scan *s, const struct lsm_source *source)
{
    const struct lsm_run *run = source->run;
    struct bytes lower = source->scan.lower, upper = source->scan.upper;

    if (!s->has_prefix || !run) return false;
    for (size_t i = source->table;; i += (size_t)s->direction) {
        const struct lsm_table *table = run->tables[i];
        struct bytes begin = lsm_lower(table);
        bool maybe = true;

        if (s->direction > 0 && i != source->table && source->scan.has_upper &&
            compare_keys(begin, upper) >= 0)
            return true;
        if (sdb__filter_ask(&table->filter, s->prefix_hash, &maybe) != SDB_OK || maybe)
            return false;
        if (s->direction > 0 ? i + 1 == run->count : i == 0 || compare_keys(begin, lower) <= 0)
            return true;
    }
}

/* Chooses the table of a source's run in which a seek begins. */
static void choose_table(struct lsm_source *s, const struct bytes *key)
{
    size_t place;

    if (!s->run) return;
    place = key ? sdb__lsm_run_find(s->run, *key) : s->run->count;
    s->table = place ? place - 1 : 0;
    sdb__scan_table(&s->scan, SCAN_TABLE, s->run->tables[s->table]);
}

/*
 * Begins to read the pages that the sources will need for a key, all at once, and chooses their
 * tables.
 */
static void look_ahead(struct lsm_scan *s, const struct bytes *key)
{
    uint64_t ids[READAHEAD_MOST];
    bool has_several = key && s->ahead.pager && s->view->count > 1;
    unsigned count = 0;

    for (size_t i = 0; i < s->count; i++) {
        struct lsm_source *source = &s->sources[i];

        choose_table(source, key);
        source->page = PAGE_NONE;
        source->is_without = is_without(s, source);
        if (source->is_without) continue;
        if (!has_several || !source->run || count == READAHEAD_MOST) continue;
        source->page = sdb__btree_missing_to_read(&source->run->tables[source->table]->tree, *key,
                                                  s->direction < 0);
        if (source->page != PAGE_NONE) ids[count++] = source->page;
    }
    if (count > 1) (void)sdb__readahead_begin(&s->ahead, ids, count);
}

/* Waits for what a source needs. */
static void land(struct lsm_scan *s, const struct lsm_source *source)
{
    if (s->ahead.flying) sdb__readahead_land(&s->ahead, source->page);
}

/* Has all sources stand at a key or (`behind`) after it; backwards: before it, NULL is the end. */
static void seek_all(struct lsm_scan *s, int direction, const struct bytes *key, bool behind)
{
    s->direction = direction;
    s->at = LOSERS_NOBODY;
    look_ahead(s, key);
    for (size_t i = 0; i < s->count; i++) {
        struct lsm_source *source = &s->sources[i];
        sdb_status status = SDB_END;

        if (!source->is_without) {
            land(s, source);
            status = direction > 0 ? seek_table(source, *key, behind)
                                   : clip(source, sdb__scan_seek_before(&source->scan, key));
            if (status == SDB_END) status = next_table(source, direction);
        }
        stand(source, direction, status);
    }
}

void sdb__lsm_sources_seek(struct lsm_scan *s, struct bytes key, bool behind)
{
    seek_all(s, 1, &key, behind);
}

/* ---- all of them -------------------------------------------------------------------------- */

static bool has_failed(const struct lsm_source *source)
{
    return source->status != SDB_OK && source->status != SDB_END;
}

static bool is_tied(const struct lsm_scan *s)
{
    return losers_is_tied(s->matches, (uint32_t)s->count, s->at);
}

/* Finds the newest source with the nearest key, after a seek. SDB_END: all are at their end. */
static sdb_status find_nearest(struct lsm_scan *s)
{
    for (size_t i = 0; i < s->count; i++)
        if (has_failed(&s->sources[i])) return s->sources[i].status;
    s->at = losers_begin(order, s, s->matches, (uint32_t)s->count);
    return s->sources[s->at].status;
}

/* The same behind the key that s->at has: all sources that have it go on. */
static sdb_status pass(struct lsm_scan *s)
{
    for (bool more = s->sources[s->at].status == SDB_OK; more;) {
        more = is_tied(s);
        step(&s->sources[s->at], s->direction);
        if (has_failed(&s->sources[s->at])) break;
        s->at = losers_replay(order, s, s->matches, (uint32_t)s->count, s->at);
    }
    return s->sources[s->at].status;
}

/* What all sources together say of the key that source s->at has; s->from is who said it. */
static enum scan_word judge(struct lsm_scan *s)
{
    uint64_t before = UINT64_MAX;
    enum scan_word word = SCAN_OLDER;

    for (uint32_t i = s->at; i < s->count; i++) {
        struct lsm_source *source = &s->sources[i];

        if (i != s->at && order(s, i, s->at) != 0) continue;
        if (source->is_large) { /* what trees say of a large value is that they have none */
            s->from = i;
            return SCAN_VALUE;
        }
        if (word == SCAN_DELETED ||
            (source->run && atomic_load(source->scan.frozen_at) >= before))
            continue;
        word = sdb__scan_says(&source->scan, &before);
        s->from = i;
        if ((word == SCAN_VALUE && !MUTANT(oldest_run_counts)) || !is_tied(s)) break;
    }
    return word;
}

/* Moves to the next key that any source has. */
static inline sdb_status next_key(struct lsm_scan *s, enum scan_word *out_word)
{
    TRY(s->at == LOSERS_NOBODY ? find_nearest(s) : pass(s));
    *out_word = judge(s);
    return SDB_OK;
}

sdb_status sdb__lsm_sources_next(struct lsm_scan *s, enum scan_word *out_word)
{
    do {
        TRY(next_key(s, out_word));
    } while (*out_word == SCAN_OLDER);
    return SDB_OK;
}

/* ---- of a view, or of some runs ------------------------------------------------------------ */

sdb_status sdb__lsm_sources_make(struct lsm_scan *s, sdb_keyspace *keyspace,
                                 const struct snapshot *snapshot, size_t count)
{
    const sdb_allocator *allocator = keyspace->db->allocator;

    if (count > s->capacity) {
        struct lsm_source *sources =
            sdb__mem_resize(allocator, s->sources, count * (sizeof *sources + sizeof *s->matches));

        if (!sources) return SDB_NOMEM;
        s->sources = sources;
        s->matches = (struct match *)(void *)(sources + count);
        for (; s->capacity < count; s->capacity++)
            sdb__scan_init(&sources[s->capacity].scan, keyspace, snapshot);
    }
    for (size_t i = 0; i < count; i++) {
        struct lsm_source *source = &s->sources[i];

        sdb__scan_reset(&source->scan, keyspace, snapshot);
        source->run = NULL;
        source->is_large = false;
        source->status = SDB_END;
    }
    s->count = count;
    return SDB_OK;
}

void sdb__lsm_sources_done(struct lsm_scan *s, const sdb_allocator *allocator)
{
    for (size_t i = 0; i < s->capacity; i++) sdb__scan_done(&s->sources[i].scan);
    if (s->ahead.pager) sdb__readahead_done(&s->ahead);
    sdb__mem_free(allocator, s->sources);
    s->sources = NULL;
    s->count = s->capacity = 0;
}

/* Finds out whether all wanted keys begin with the same bytes, as many as filters know. */
static void find_prefix(const struct scan *scan, struct lsm_scan *s)
{
    size_t size = s->lsm->filter_prefix, last = size;
    uint8_t end[SDB_FILTER_PREFIX_MAX];

    s->has_prefix = false;
    if (!size || !scan->has_lower || scan->lower.size < size) return;
    memcpy(end, scan->lower.data, size);
    while (last && end[last - 1] == 0xff) last--;
    if (last) {
        end[last - 1]++; /* the first key that begins otherwise */
        if (!scan->has_upper || compare_keys(scan->upper, (struct bytes){end, last}) > 0) return;
    }
    s->has_prefix = true;
    s->prefix_hash = sdb__filter_hash((struct bytes){scan->lower.data, size});
}

/* Enters the view that the scan's snapshot reads by, and sets its sources up. */
static sdb_status enter(struct scan *scan)
{
    struct lsm *lsm = scan->keyspace->lsm;
    struct lsm_scan *s = scan->lsm;
    const struct lsm_view *view;
    bool has_large;
    sdb_status status;

    if (!s) {
        s = sdb__mem_zalloc(scan->keyspace->db->allocator, 1, sizeof *s);
        if (!s) return SDB_NOMEM;
        scan->lsm = s;
    }
    if (s->view) return SDB_OK;
    s->lsm = lsm;
    s->ahead.pager = lsm->keyspace->db->pager;
    s->view = sdb__lsm_enter(lsm, scan->snapshot);
    find_prefix(scan, s);
    view = s->view;
    has_large = atomic_load(&lsm->has_large);
    status = sdb__lsm_sources_make(s, scan->keyspace, scan->snapshot, view->count + 1 + has_large);
    if (status != SDB_OK) {
        sdb__lsm_scan_rest(scan);
        return status;
    }
    sdb__scan_table(&s->sources[0].scan, SCAN_TOP, view->top);
    for (size_t i = 0; i < view->count; i++) s->sources[i + 1].run = &view->runs[i];
    if (has_large) {
        sdb__scan_reset(&s->sources[s->count - 1].scan, lsm->large, scan->snapshot);
        s->sources[s->count - 1].scan.gaps = scan->gaps;
        s->sources[s->count - 1].is_large = true;
    }
    for (size_t i = 0; i < s->count; i++)
        sdb__scan_limit(&s->sources[i].scan, scan->has_lower ? &scan->lower : NULL,
                        scan->has_upper ? &scan->upper : NULL);
    return SDB_OK;
}

/* Is the rest of the nearest source's leaf before all others? Those that it has beaten tell. */
static bool is_leading(const struct lsm_scan *s)
{
    const struct lsm_source *nearest = &s->sources[s->at];
    struct node n = nearest->scan.leaf.node;
    struct bytes fence = s->direction > 0 ? node_upper(n) : node_lower(n);

    if (nearest->scan.leaf.layers || (s->direction < 0 && clipped_table(nearest))) return false;
    for (size_t m = (s->count + s->at) / 2; m; m /= 2) {
        const struct lsm_source *other = &s->sources[s->matches[m].loser];

        if (other->status == SDB_OK && !MUTANT(leader_passes_others) &&
            (!fence.size || s->direction * compare_keys(key_of(other), fence) <= 0))
            return false;
    }
    return true;
}

sdb_status sdb__lsm_scan_next(struct scan *scan)
{
    struct lsm_scan *s = scan->lsm;
    bool may_lead = scan->leader || s->at == LOSERS_NOBODY || ++s->steps % LOOK_EACH == 0;
    enum scan_word word;

    scan->leader = NULL;
    for (unsigned dead = 1;; dead++) {
        TRY(next_key(s, &word));
        if (word == SCAN_VALUE) break;
        if (dead == DEAD_BATCH) return sdb__scan_pause(scan, key_of(&s->sources[s->at]));
    }
    TRY(sdb__scan_stand_with(scan, &s->sources[s->from].scan));
    if (may_lead && is_leading(s)) scan->leader = &s->sources[s->at].scan;
    return SDB_OK;
}

sdb_status sdb__lsm_scan_seek(struct scan *scan, struct bytes key, bool behind)
{
    TRY(enter(scan));
    sdb__lsm_note_seek(scan->lsm->lsm, scan->lsm->view);
    sdb__lsm_sources_seek(scan->lsm, key, behind);
    return sdb__lsm_scan_next(scan);
}

sdb_status sdb__lsm_scan_seek_before(struct scan *scan, const struct bytes *key)
{
    TRY(enter(scan));
    sdb__lsm_note_seek(scan->lsm->lsm, scan->lsm->view);
    seek_all(scan->lsm, -1, key, false);
    return sdb__lsm_scan_next(scan);
}

struct scan *sdb__lsm_scan_at(const struct scan *scan)
{
    return &scan->lsm->sources[scan->lsm->from].scan;
}

uint64_t sdb__lsm_scan_expiry(const struct scan *scan)
{
    uint64_t expiry = 0;

    for (size_t i = 0; i < scan->lsm->count; i++)
        if (scan->lsm->sources[i].scan.expiry > expiry) expiry = scan->lsm->sources[i].scan.expiry;
    return expiry;
}

uint64_t sdb__lsm_scan_steps(const struct scan *scan)
{
    uint64_t steps = 0;

    for (size_t i = 0; i < scan->lsm->count; i++) steps += scan->lsm->sources[i].scan.steps;
    return steps;
}

void sdb__lsm_scan_rest(struct scan *scan)
{
    struct lsm_scan *s = scan->lsm;

    scan->leader = NULL;
    sdb__readahead_stop(&s->ahead);
    for (size_t i = 0; i < s->capacity; i++) sdb__scan_rest(&s->sources[i].scan);
    if (s->view) sdb__lsm_leave(s->lsm, s->view);
    s->view = NULL;
}

void sdb__lsm_scan_done(struct scan *scan)
{
    const sdb_allocator *allocator = scan->leaf.allocator;

    sdb__lsm_scan_rest(scan);
    sdb__lsm_sources_done(scan->lsm, allocator);
    sdb__mem_free(allocator, scan->lsm);
    scan->lsm = NULL;
}
