/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_merge.c: a slice of some runs, made into new tables.
 *
 * Idea: all runs are gone through together (lsm_scan.h) from the first key that the newer ones have
 *   left; what counts goes into new tables (lsm_build.h). Where tables begin the slice is parted,
 *   so that several threads have their share. Readers go on by the view that there is until the
 *   tables take their place (lsm_install.c).
 * Invariants: I1 a table of the oldest run is left alone unless a newer run has keys in it, or half
 *   of it has expired. I2 of a key that is deleted the cell stays, unless no run is older. I3 parts
 *   have no keys in common, and their tables one order.
 * Costs: each entry is read once and put once, some 200 ns. Not here: what is merged when
 *   (lsm_due.c).
 * Source: O'Neil et al. 1996, whose merges roll through the keys, too.
 */
#include "index/kv/lsm/lsm_merge.h"

#include <string.h>
#include <sdb/sync.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/mapped_read.h"
#include "index/kv/lsm/lsm_room.h"

enum { SLICE_TABLES = 8 }; /* of each part */
enum { LOOK_EACH = 1024 }; /* entries after which it is asked whether to go on */
enum { ASK_FIRST = 4096, ASK_OFTEN = 16, ASK_EACH = 512 }; /* entries that older runs may have */

static const struct lsm_run *run_of(const struct lsm_merge *m, size_t i)
{
    return &m->view->runs[m->first + i];
}

/* ---- where a slice begins and ends ---------------------------------------------------------- */

/* The first key that the newer runs have. SDB_END: none. */
static sdb_status find_begin(const struct lsm_merge *m, struct bytes *out_key)
{
    sdb_status status = SDB_END;

    for (size_t i = 0; i + 1 < m->count; i++) {
        const struct lsm_source *source = &m->parts[0].scan.sources[i];
        struct bytes key = view(&source->scan.key);

        if (source->status == SDB_END) continue;
        if (source->status != SDB_OK) return source->status;
        if (status == SDB_END || compare_keys(key, *out_key) < 0) *out_key = key;
        status = SDB_OK;
    }
    return status;
}

/* Of all runs the next table's beginning that comes first; NULL: none begins any more. */
static const struct lsm_table *find_next(const struct lsm_merge *m, struct lsm_source **out_source)
{
    const struct lsm_table *next = NULL;

    for (size_t i = 0; i < m->count; i++) {
        struct lsm_source *source = &m->parts[0].scan.sources[i];
        const struct lsm_table *table;

        if (source->status != SDB_OK || source->table + 1 >= source->run->count) continue;
        table = source->run->tables[source->table + 1];
        if (next && compare_keys(lsm_lower(table), lsm_lower(next)) >= 0) continue;
        next = table;
        *out_source = source;
    }
    return next;
}

/* Ends the last part where a table begins. False: the slice has as many as there may be. */
static bool next_part(struct lsm_merge *m, const struct lsm_table *next)
{
    struct lsm_part *part = &m->parts[m->part_count - 1];

    part->end = lsm_lower(next);
    part->has_end = true;
    if (m->part_count >= m->lsm->keyspace->db->merge_threads) return false;
    part[1].begin = part->end;
    m->part_count++;
    return true;
}

/* Ends the slice where a table begins, which is before its end so far. */
static void shorten_slice(struct lsm_merge *m, struct bytes end)
{
    while (m->part_count > 1 && compare_keys(m->parts[m->part_count - 1].begin, end) >= 0)
        m->part_count--;
    m->parts[m->part_count - 1].end = end;
    m->parts[m->part_count - 1].has_end = true;
}

/* Ends the slice before the first table of the oldest run in which no newer run has a key (I1). */
static sdb_status spare_untouched_tables(struct lsm_merge *m)
{
    const struct lsm_run *oldest = run_of(m, m->count - 1);
    const struct lsm_part *last = &m->parts[m->part_count - 1];

    for (size_t i = m->kept + 1; i < oldest->count; i++) {
        const struct bytes lower = lsm_lower(oldest->tables[i]);
        struct bytes key;

        if (last->has_end && compare_keys(lower, last->end) >= 0) break;
        sdb__lsm_sources_seek(&m->parts[0].scan, lower, false);
        const sdb_status status = find_begin(m, &key);

        if (status != SDB_OK && status != SDB_END) return status;
        if (status == SDB_END ||
            (i + 1 < oldest->count && compare_keys(key, lsm_lower(oldest->tables[i + 1])) >= 0)) {
            shorten_slice(m, lower);
            break;
        }
    }
    return SDB_OK;
}

/*
 * Chooses the slice: from the table of the oldest run that has the first key of the newer ones, or
 * would have it, until some tables have been gone through for each part. SDB_END: the newer ones
 * have nothing, and the oldest stays as it is.
 */
static sdb_status choose_slice(struct lsm_merge *m)
{
    const struct lsm_run *oldest = run_of(m, m->count - 1);
    const sdb_db *db = m->lsm->keyspace->db;
    const uint64_t wanted = SLICE_TABLES * sdb__lsm_table_bytes(db) * db->merge_threads;
    uint64_t bytes = 0, most = lsm_step_bytes(db, wanted) / db->merge_threads;
    const struct lsm_table *next;
    struct lsm_source *source;
    struct bytes key;
    size_t place;
    sdb_status status = find_begin(m, &key);

    if (status == SDB_END && !MUTANT(empty_runs_take_all_with_them)) m->kept = oldest->count;
    if (status != SDB_OK) return status;
    place = sdb__lsm_run_find(oldest, key);
    m->kept = place ? place - 1 : 0;
    if (place) m->parts[0].begin = lsm_lower(oldest->tables[m->kept]);
    for (size_t i = 0; i < m->count; i++) {
        place = sdb__lsm_run_find(run_of(m, i), key);
        m->parts[0].scan.sources[i].table = place ? place - 1 : 0;
    }
    while ((next = find_next(m, &source)) != NULL) {
        bytes += source->run->tables[source->table]->bytes;
        if (bytes >= most && compare_keys(lsm_lower(next), key) > 0) {
            if (!next_part(m, next)) break;
            key = lsm_lower(next);
            bytes = 0;
        }
        source->table++;
    }
    return spare_untouched_tables(m);
}

static bool needs_rewrite(const struct lsm_merge *m, const struct lsm_table *table)
{
    return m->is_erasing ? lsm_has_traces(table, m->erase_below) : table->stale_ms <= m->all.now_ms;
}

/*
 * The same of a run alone: neighbouring tables of which half has expired. SDB_END: none is left.
 */
static sdb_status choose_stale(struct lsm_merge *m)
{
    const struct lsm_run *run = run_of(m, 0);
    size_t end;

    while (m->kept < run->count && !needs_rewrite(m, run->tables[m->kept])) m->kept++;
    if (m->kept == run->count) return SDB_END;
    end = m->kept + 1;
    while (end < run->count && end - m->kept < SLICE_TABLES && needs_rewrite(m, run->tables[end]))
        end++;
    m->parts[0].begin = lsm_lower(run->tables[m->kept]);
    m->parts[0].has_end = end < run->count;
    if (end < run->count) m->parts[0].end = lsm_lower(run->tables[end]);
    return SDB_OK;
}

/* ---- one part ------------------------------------------------------------------------------- */

static sdb_status tell(const struct lsm_merge *m)
{
    const struct lsm_watch *watch = m->lsm->watch;
    uint64_t done;

    if (!watch) return SDB_OK;
    done = atomic_load(&m->lsm->merged_bytes) - watch->before + atomic_load(&m->built);
    if (!watch->fn(watch->context, done, watch->total < done ? done : watch->total)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "compaction was cancelled; completed work is kept");
}

/* Whether there is a reason to go on. */
static sdb_status may_go_on(const struct lsm_merge *m)
{
    const sdb_keyspace *keyspace = m->lsm->keyspace;

    return atomic_load(&keyspace->db->closing) || atomic_load(&m->is_void) ||
                   atomic_load(&m->stopped) || atomic_load(&keyspace->dropped)
               ? LSM_STOPPED : SDB_OK;
}

/* Of some keys: notes whether a run that is older than the merged ones has it, as filters say. */
static void ask_older(const struct lsm_merge *m, struct lsm_part *part, struct bytes key)
{
    uint64_t entry = part->entries++;
    struct lsm_search search;
    sdb_status status;

    if (entry % (entry < ASK_FIRST ? ASK_OFTEN : ASK_EACH)) return;
    search = lsm_search_of(m->view, key);
    search.run = m->first + m->count;
    search.without = UINT32_MAX; /* the common filter has the merged runs' keys, too */
    part->asked++;
    /* a filter that cannot be read fails whoever needs it to be right */
    if (sdb__lsm_next_table(&search, UINT64_MAX, &status) || status != SDB_OK) part->again++;
}

/* The part may begin at a deleted key, so its first table begins at a prefix of its first one. */
static void raise_begin(struct lsm_part *part, struct bytes first)
{
    if (common_size(part->begin, first) < part->begin.size)
        sdb__lsm_build_lower(&part->build,
                             (struct bytes){first.data, separator_size(part->begin, first)});
}

/* Adds the entry that the scan stands at. `seat`: 0 is the thread of who watches. */
static sdb_status add_entry(struct lsm_merge *m, struct lsm_part *part, enum scan_word word,
                            unsigned seat)
{
    static const uint8_t deleted[NODE_EXPIRY_HEAD] = {NODE_INLINE, EXPIRY_DELETED};
    const struct scan *at = &part->scan.sources[part->scan.from].scan;
    size_t tables = part->build.table_count;
    enum node_kind kind;
    struct bytes payload = node_payload(at->leaf.node, at->at, &kind);

    if (word == SCAN_DELETED) {
        payload = (struct bytes){deleted, sizeof deleted};
        kind = NODE_EXPIRING;
    }
    if (part->entries == 0 && m->lsm->keyspace->db->erasure.is_on)
        raise_begin(part, view(&at->key));
    ask_older(m, part, view(&at->key));
    TRY(sdb__lsm_build_add(&part->build, view(&at->key), kind, payload));
    if (part->build.table_count == tables) return SDB_OK;
    atomic_fetch_add(&m->built, part->build.tables[tables]->bytes);
    TRY(may_go_on(m));
    return seat == 0 ? tell(m) : SDB_OK;
}

/* Readies the sources of a part: the runs, from the first key of all on. */
static sdb_status ready(struct lsm_merge *m, struct lsm_part *part)
{
    part->scan.lsm = m->lsm;
    TRY(sdb__lsm_sources_make(&part->scan, m->lsm->keyspace, &m->all, m->count));
    for (size_t i = 0; i < m->count; i++) part->scan.sources[i].run = run_of(m, i);
    return SDB_OK;
}

/* Bits a key for the run that the merged ones become. */
static unsigned filter_bits(const struct lsm_merge *m)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < m->count; i++) bytes += run_of(m, i)->bytes;
    return sdb__filter_bits(bytes, m->view->bytes);
}

/*
 * A compaction keeps a partly merged table of each run, and most runs are flushed memtables. So
 * their tables are small.
 */
static uint64_t flushed_table_bytes(const sdb_db *db)
{
    enum { FLUSHED_TABLE_BYTES = 2 * 1024 * 1024 };
    const uint64_t bytes = sdb__lsm_table_bytes(db);

    return bytes < FLUSHED_TABLE_BYTES ? bytes : FLUSHED_TABLE_BYTES;
}

/*
 * By how much the first table of a fresh run is shorter. Slices end where tables do: if those of
 * all runs ended at about the same keys, one slice would take a table of each.
 */
static uint64_t stagger(const struct lsm_merge *m)
{
    uint64_t number = run_of(m, 0)->number;

    return random_next(&number) % (flushed_table_bytes(m->lsm->keyspace->db) / 8 * 7);
}

/* Puts what the runs say of the part's keys into new tables. */
static sdb_status fill_part(struct lsm_merge *m, struct lsm_part *part, unsigned seat)
{
    bool bottom = m->first + m->count == m->view->count || MUTANT(deleted_key_dropped_early);
    enum scan_word word;
    sdb_status status;

    if (part != m->parts) TRY(ready(m, part));
    sdb__lsm_build_begin(&part->build, m->lsm->keyspace, filter_bits(m));
    part->build.stopped = &m->stopped;
    if (m->is_fresh) {
        part->build.common = m->lsm->common;
        part->build.table_bytes = flushed_table_bytes(m->lsm->keyspace->db);
        part->build.shorter = stagger(m);
    }
    sdb__lsm_build_lower(&part->build, part->begin);
    sdb__lsm_sources_seek(&part->scan, part->begin, false);
    for (uint64_t n = 0; (status = sdb__lsm_sources_next(&part->scan, &word)) == SDB_OK;) {
        if (part->has_end &&
            compare_keys(view(&part->scan.sources[part->scan.at].scan.key), part->end) >= 0)
            break;
        if (word != SCAN_DELETED || !bottom) TRY(add_entry(m, part, word, seat));
        if (++n % LOOK_EACH == 0) TRY(may_go_on(m));
    }
    return status == SDB_OK || status == SDB_END ? sdb__lsm_build_finish(&part->build) : status;
}

static sdb_status merge_part(void *context, size_t index, unsigned seat)
{
    struct lsm_merge *m = context;
    sdb_status status;

    sdb__mapped_reads_suspend();
    status = fill_part(m, &m->parts[index], seat);
    sdb__mapped_reads_resume();
    if (status == SDB_OK) return SDB_OK;
    /* the first that fails has the word; the others end because of it */
    return atomic_exchange(&m->stopped, true) ? SDB_OK : status;
}

/* ---- one merge ------------------------------------------------------------------------------ */

static sdb_status merge_slice(struct lsm_merge *m)
{
    sdb_db *db = m->lsm->keyspace->db;
    sdb_fan fan = SDB_FAN_INIT;
    sdb_status status;

    m->all = (struct snapshot){.commit = UINT64_MAX, .now_ms = sdb__snapshot_floor_ms(db)};
    m->part_count = 1;
    TRY(ready(m, m->parts));
    if (!m->is_fresh) {
        sdb__lsm_sources_seek(&m->parts[0].scan, (struct bytes){NULL, 0}, false);
        status = m->count == 1 ? choose_stale(m) : choose_slice(m);
        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    }
    if (m->part_count > 1 && !db->mergers) {
        sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;
        sdb_workers *made;

        options.threads = db->merge_threads - 1; /* and this one */
        TRY(sdb_workers_new(db->allocator, &options, &made));
        atomic_store(&db->mergers, made);
    }
    fan.count = m->part_count;
    fan.part = merge_part;
    fan.context = m;
    status = sdb_fan_run(db->mergers, &fan);
    return status == SDB_OK && atomic_load(&m->stopped) ? LSM_STOPPED : status;
}

/* Of 255 keys that were merged, how many no older run has. */
static uint8_t find_new_part(const struct lsm_merge *m)
{
    uint64_t asked = 0, again = 0;

    for (size_t i = 0; i < m->part_count; i++) {
        asked += m->parts[i].asked;
        again += m->parts[i].again;
    }
    return asked ? (uint8_t)((asked - again) * UINT8_MAX / asked) : 0;
}

/* Has the new tables of all parts in one row. */
static sdb_status gather_tables(struct lsm_merge *m)
{
    uint8_t new_part = find_new_part(m);

    for (size_t i = 0; i < m->part_count; i++) {
        struct lsm_build *build = &m->parts[i].build;

        if (build->table_count == 0) continue;
        TRY(sdb__mem_reserve(m->lsm->keyspace->db->allocator, &m->tables, &m->table_capacity,
                             m->table_count + build->table_count, sizeof *m->tables));
        memcpy(m->tables + m->table_count, build->tables,
               build->table_count * sizeof *m->tables);
        m->table_count += build->table_count;
        build->table_count = 0;
    }
    for (size_t i = 0; i < m->table_count; i++) m->tables[i]->new_part = new_part;
    return SDB_OK;
}

/* Frees what the merge took, and the new tables if nobody has them. */
static void end_merge(struct lsm_merge *m)
{
    sdb_db *db = m->lsm->keyspace->db;

    for (size_t i = 0; i < m->part_count; i++)
        if (m->parts[i].build.keyspace) sdb__lsm_build_discard(&m->parts[i].build);
    for (size_t i = 0; i < m->table_count; i++) sdb__lsm_table_give_up(db, m->tables[i]);
    m->lsm->merge = NULL;
    sdb__lsm_leave(m->lsm, m->view);
    sdb__lsm_release(m->lsm);
    (void)pthread_mutex_unlock(&db->commit_lock);
    for (size_t i = 0; i < m->part_count; i++) {
        sdb__lsm_sources_done(&m->parts[i].scan, db->allocator);
        if (m->parts[i].build.keyspace) sdb__lsm_build_done(&m->parts[i].build);
    }
    sdb__mem_free(db->allocator, m->tables);
    sdb__lsm_cuts_done(m);
}

static APART void report_merge(const struct lsm_merge *m, uint64_t start_ns, uint64_t bytes)
{
    const sdb_keyspace *keyspace = m->lsm->keyspace;
    const sdb_activity merge = {.kind = m->is_fresh ? SDB_ACTIVITY_FLUSH : SDB_ACTIVITY_COMPACTION,
                                .keyspace = sdb_keyspace_name(keyspace),
                                .duration_ns = sdb__clock_now_ns() - start_ns, .bytes = bytes};

    sdb__listeners_notify(keyspace->db, merge);
}

sdb_status sdb__lsm_merge(struct lsm_merge *m)
{
    struct lsm *lsm = m->lsm;
    sdb_db *db = lsm->keyspace->db;
    const uint64_t start_ns = sdb__clock_now_ns();
    uint64_t bytes = 0;
    sdb_status status = merge_slice(m);

    if (status == SDB_OK) status = gather_tables(m);
    for (size_t i = 0; i < m->table_count; i++) bytes += m->tables[i]->bytes;
    (void)pthread_mutex_lock(&db->commit_lock);
    if (status == SDB_OK) status = may_go_on(m);
    if (status == SDB_OK) status = sdb__lsm_install(m);
    end_merge(m); /* lets go of commit_lock */
    atomic_fetch_add(&lsm->merged_bytes, bytes);
    atomic_fetch_add(&db->merged_since, bytes);
    if (status == SDB_OK) atomic_fetch_add(&lsm->merges, 1);
    atomic_store(&db->has_merged, true);
    if (status == SDB_OK) report_merge(m, start_ns, bytes);
    return status == LSM_STOPPED && m->is_void ? SDB_NOMEM : status;
}
