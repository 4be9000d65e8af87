/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_merge.c: the maintenance step, which rewrites deltas and small groups as row groups.
 *
 * A step takes the first of these that it finds: a group with many deltas, adjacent groups that fit
 * into one, or a long tail. It deletes exactly the keys that its snapshot holds. A delta that is
 * committed meanwhile has another key, so it stays, and applies to the new group by its rowid.
 *
 * A step must not create a group across rowids for which a transaction is writing a group of its
 * own. Such a transaction sets a barrier, which lasts until steps are sure to see its commit.
 * Steps of other processes do not see the barrier, and are held off by a fence instead. The writer
 * sets both and then reads the rowid that merges have covered; a step does the opposite.
 */
#include "engine/base/mutant.h"
#include "index/column/column_store.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/small_disk.h"

enum { DELTA_SHARE = 64 }; /* a group is rewritten for 1/64 of its rows */
#define DELTAS_MIN TUNABLE("column_deltas_min", 64, 1)

/* ---- barriers ----------------------------------------------------------------------------- */

/* Frees those that ended before step number `before`. The state is locked. */
static void free_barriers(struct model *model, uint64_t before)
{
    struct column_state *state = model->state;

    for (struct barrier **at = &state->barriers; *at;) {
        struct barrier *barrier = *at;

        if (!barrier->has_ended || barrier->ended_in_step >= before) {
            at = &barrier->next;
            continue;
        }
        *at = barrier->next;
        sdb__mem_free(model->allocator, barrier);
    }
}

void sdb__column_clear_barriers(struct model *model)
{
    (void)lock_state(model);
    free_barriers(model, UINT64_MAX);
    unlock_state(model);
}

static sdb_status on_barrier_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct barrier *barrier = (struct barrier *)hook;
    struct model *model = barrier->model;
    const struct column_state *state;

    if (event != TXN_COMMITTED && event != TXN_ABORTED) return SDB_OK;
    state = lock_state(model);
    barrier->has_ended = true;
    barrier->ended_in_step = event == TXN_COMMITTED ? state->steps + 1 : 0;
    free_barriers(model, 1);
    unlock_state(model);
    sdb__keyspace_release(model->keyspace);
    return SDB_OK;
}

sdb_status sdb__column_set_barrier(struct model *model, sdb_txn *txn, int64_t first,
                                   bool *out_is_set)
{
    struct barrier *barrier = (struct barrier *)sdb__txn_hook_find(txn, model->state);
    struct column_state *state;
    const bool is_new = !barrier;
    int64_t before;

    if (is_new) {
        TRY(sdb__model_fence(txn));
        barrier = sdb__mem_alloc(model->allocator, sizeof *barrier);
        if (!barrier) return SDB_NOMEM;
        *barrier = (struct barrier){.hook = {model->state, .notify = on_barrier_event},
                                    .model = model,
                                    .first = INT64_MAX};
        sdb__keyspace_hold(model->keyspace);
        sdb__txn_hook_add(txn, &barrier->hook);
    }
    state = lock_state(model);
    if (is_new) {
        barrier->next = state->barriers;
        state->barriers = barrier;
    }
    before = barrier->first;
    if (first < before && !MUTANT(column_merge_crosses_barrier)) barrier->first = first;
    unlock_state(model);
    *out_is_set = (uint64_t)first > sdb__model_counter_add(model, COUNTER_COVERED, 0);
    if (*out_is_set) return SDB_OK;
    (void)lock_state(model);
    barrier->first = before;
    unlock_state(model);
    return SDB_OK;
}

static int64_t lowest_barrier(const struct column_state *state)
{
    int64_t lowest = INT64_MAX;

    for (const struct barrier *b = state->barriers; b; b = b->next)
        if (b->first < lowest) lowest = b->first;
    return lowest;
}

/* *out_is_free is false if a barrier is in the way by now. SDB_CONFLICT if a fence is. */
static sdb_status cover(struct model *model, sdb_txn *txn, int64_t last, bool *out_is_free)
{
    bool is_fenced;

    (void)sdb__model_counter_raise(model, COUNTER_COVERED, (uint64_t)last);
    *out_is_free = last < lowest_barrier(lock_state(model));
    unlock_state(model);
    TRY(sdb__model_is_fenced(txn, &is_fenced)); /* last: a prepare turns a barrier into a fence */
    if (is_fenced)
        return FAIL(SDB_CONFLICT, "another process or a prepared transaction is loading a column "
                                  "table");
    return SDB_OK;
}

/* ---- choosing ----------------------------------------------------------------------------- */

struct merge {
    struct model *model;
    sdb_txn *txn;
    struct column_view view;
    bool is_full;     /* any delta is worth a rewrite */
    bool is_purge;    /* and so is a dropped column */
    int64_t barrier;
    uint64_t bytes_limit; /* of a group */
    sdb_cursor *cursor;
    /* The choice. */
    size_t first_morsel, morsel_count;
    int64_t last_rowid;
    uint64_t deltas;
};

static int64_t morsel_start(const struct merge *m, size_t morsel)
{
    return morsel ? m->view.groups[morsel - 1].last + 1 : 1;
}

/*
 * Counts the deltas of the rows from `first` to *last, but of no more than `max` rows, and lowers
 * *last to the last of those. Appends their keys to `keys`, unless that is NULL.
 */
static sdb_status list_deltas(struct merge *m, int64_t first, int64_t *last, uint64_t max,
                              struct buffer *keys)
{
    const struct column_key start = rowid_key(KEY_DELTA, first);
    const int64_t limit = *last;
    sdb_slice key;
    sdb_status status = sdb_cursor_seek(m->cursor, key_slice(&start), &key, NULL);

    m->deltas = 0;
    for (*last = 0; status == SDB_OK; status = sdb_cursor_next(m->cursor, &key, NULL)) {
        int64_t rowid;

        TRY(sdb__column_delta_rowid(key, &rowid));
        if (rowid > limit || (rowid != *last && !max--)) break;
        if (keys) TRY(sdb__buffer_append(m->model->allocator, keys, key.data, key.size));
        *last = rowid;
        m->deltas++;
    }
    return status < SDB_OK ? status : SDB_OK;
}

/*
 * How many groups from `first` on to combine; 0: none. No group may outweigh the others, so that a
 * row is rewritten only a logarithmic number of times.
 */
static size_t combinable(const struct merge *m, size_t first)
{
    uint64_t rows = 0, bytes = 0, largest = 0;
    size_t count = 0;

    for (size_t g = first; g < m->view.group_count && m->view.groups[g].last < m->barrier; g++) {
        const struct row_group *group = &m->view.groups[g];

        rows += group->rows;
        bytes += group->raw_bytes;
        if (rows > GROUP_ROWS_MAX || bytes >= m->bytes_limit) break;
        if (group->rows > largest) largest = group->rows;
        if (g > first && (m->is_full || 2 * largest <= rows)) count = g - first + 1;
    }
    return count;
}

/* On a small disk, a step takes only as much of the tail as fills one group. */
static sdb_status shorten_tail(struct merge *m)
{
    const struct column_key start = rowid_key(KEY_DELTA, morsel_start(m, m->first_morsel));
    uint64_t rows = 0, bytes = 0;
    int64_t rowid = 0;
    sdb_slice key, value;
    sdb_status status = sdb_cursor_seek(m->cursor, key_slice(&start), &key, &value);

    for (; status == SDB_OK; status = sdb_cursor_next(m->cursor, &key, &value)) {
        const int64_t previous = rowid;

        TRY(sdb__column_delta_rowid(key, &rowid));
        if (rowid >= m->last_rowid) break;
        rows += rowid != previous;
        bytes += value.size;
        if (rows >= GROUP_ROWS_MIN && bytes >= m->bytes_limit) m->last_rowid = rowid;
    }
    return status < SDB_OK ? status : SDB_OK;
}

/* Leaves morsel_count 0 if there is nothing to do. */
static sdb_status choose(struct merge *m)
{
    const struct column_view *view = &m->view;
    size_t g = 0;

    for (; g < view->group_count && view->groups[g].last < m->barrier; g++) {
        const uint64_t share = view->groups[g].rows / DELTA_SHARE;
        const uint64_t needed = m->is_full ? 1 : share > DELTAS_MIN ? share : DELTAS_MIN;
        int64_t last = view->groups[g].last;

        m->first_morsel = g;
        m->morsel_count = combinable(m, g);
        if (!m->morsel_count) {
            TRY(list_deltas(m, morsel_start(m, g), &last, needed, NULL));
            m->morsel_count =
                m->deltas >= needed || (m->is_purge && view->groups[g].has_dropped_columns);
        }
        if (!m->morsel_count) continue;
        m->last_rowid = view->groups[g + m->morsel_count - 1].last;
        return SDB_OK;
    }
    if (g < view->group_count) return SDB_OK;
    m->first_morsel = g;
    m->last_rowid = m->barrier - 1;
    TRY(list_deltas(m, morsel_start(m, g), &m->last_rowid, GROUP_ROWS_MAX, NULL));
    m->morsel_count = m->deltas >= (m->is_full ? 1 : BACKLOG_DUE);
    return m->morsel_count && m->bytes_limit < GROUP_BYTES_MAX ? shorten_tail(m) : SDB_OK;
}

/* ---- rewriting ---------------------------------------------------------------------------- */

struct rewrite {
    struct column_reader *reader;
    struct vector_buffer *buffers; /* by column; the rowid is last */
    struct vector *vectors;
    struct value *row;
    uint8_t (*dates)[VECTOR_TEXT_MAX];
    struct group_builder builder;
};

static sdb_status copy_batch(struct merge *m, struct rewrite *w, struct selection s)
{
    const unsigned count = m->view.layout.count;

    for (unsigned i = 0; i <= count; i++)
        TRY(sdb__column_reader_read(w->reader, i < count ? (int)i : COLUMN_ROWID, s, &w->buffers[i],
                                    &w->vectors[i]));
    for (unsigned r = 0; r < s.count; r++) {
        const int64_t rowid = w->vectors[count].ints[s.rows[r]];

        if (rowid < 1 || rowid > m->last_rowid ||
            (w->builder.rows && rowid <= group_rowid(&w->builder, w->builder.rows - 1)))
            return sdb__column_corrupt("rowid segment");
        for (unsigned i = 0; i < count; i++)
            w->row[i] = sdb__vector_get(&w->vectors[i], s.rows[r], w->dates[i]);
        TRY(sdb__group_add_row(m->model->allocator, &w->builder, rowid, w->row));
        if (!group_is_full(&w->builder)) continue;
        TRY(sdb__group_write(m->model, m->txn, &m->view.layout, &w->builder));
        sdb__group_truncate(&w->builder, 0);
    }
    return SDB_OK;
}

static sdb_status copy_rows(struct merge *m, struct rewrite *w)
{
    TRY(sdb__group_builder_init(m->model->allocator, &w->builder, m->view.layout.count));
    w->builder.bytes_limit = m->bytes_limit;
    TRY(sdb__column_reader_open(&m->view, m->txn, NULL, &w->reader));
    for (size_t g = m->first_morsel; g < m->first_morsel + m->morsel_count; g++) {
        struct selection s;
        sdb_status status = sdb__column_reader_seek(w->reader, g, false);

        while (status == SDB_OK && (status = sdb__column_reader_next(w->reader, &s)) == SDB_OK)
            status = copy_batch(m, w, s);
        if (status != SDB_END) return status;
    }
    return w->builder.rows ? sdb__group_write(m->model, m->txn, &m->view.layout, &w->builder)
                           : SDB_OK;
}

static sdb_status write_groups(struct merge *m)
{
    const size_t count = m->view.layout.count + 1;
    struct arena *arena = &m->view.arena;
    struct rewrite w = {.buffers = sdb__arena_alloc(arena, count * sizeof *w.buffers),
                        .vectors = sdb__arena_alloc(arena, count * sizeof *w.vectors),
                        .row = sdb__arena_alloc(arena, count * sizeof *w.row),
                        .dates = sdb__arena_alloc(arena, count * sizeof *w.dates)};
    const sdb_status status = w.buffers && w.vectors && w.row && w.dates ? copy_rows(m, &w)
                                                                         : SDB_NOMEM;

    sdb__column_reader_close(w.reader);
    sdb__group_builder_done(m->model->allocator, &w.builder);
    return status;
}

/* The old groups go first, because a new one may take the key of one. Readers still find them. */
static sdb_status rewrite_choice(struct merge *m)
{
    struct buffer keys = {0};
    int64_t last = m->last_rowid;
    sdb_status status = list_deltas(m, morsel_start(m, m->first_morsel), &last, UINT64_MAX, &keys);

    m->view.last = m->last_rowid;
    for (size_t g = m->first_morsel; g < m->first_morsel + m->morsel_count; g++)
        if (status == SDB_OK && g < m->view.group_count)
            status = sdb__group_delete(m->model, m->txn, &m->view.layout, &m->view.groups[g]);
    if (status == SDB_OK) status = write_groups(m);
    for (size_t at = 0; at < keys.size && status == SDB_OK; at += DELTA_KEY_SIZE)
        status = sdb__del_known(m->txn, m->model->keyspace,
                                (sdb_slice){keys.data + at, DELTA_KEY_SIZE});
    sdb__buffer_done(m->model->allocator, &keys);
    return status;
}

/* ---- steps -------------------------------------------------------------------------------- */

/*
 * The step that follows a commit may have taken its snapshot before it; the one after cannot.
 * Returns whether a barrier is waiting for that.
 */
static bool begin_step(struct merge *m)
{
    struct column_state *state = lock_state(m->model);
    bool is_waiting = false;

    free_barriers(m->model, ++state->steps);
    for (const struct barrier *b = state->barriers; b; b = b->next) is_waiting |= b->has_ended;
    m->barrier = lowest_barrier(state);
    m->is_full = state->full_merges;
    m->is_purge = state->purges;
    state->backlog = 0;
    unlock_state(m->model);
    return is_waiting;
}

static sdb_status run_merge(struct merge *m)
{
    bool is_free = false;

    TRY(sdb__column_view_open(&m->view, m->model, m->txn, 1, INT64_MAX));
    TRY(sdb__column_cursor(m->model, m->txn, KEY_DELTA, &m->cursor));
    TRY(choose(m));
    if (m->morsel_count) TRY(cover(m->model, m->txn, m->last_rowid, &is_free));
    return is_free ? rewrite_choice(m) : SDB_OK;
}

sdb_status sdb__column_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    struct merge m = {.model = model, .txn = txn};
    sdb_status status;
    bool is_waiting;

    TRY(sdb__column_prepare(model));
    m.bytes_limit = sdb__disk_room_limit_unit(model->db, GROUP_BYTES_MAX);
    is_waiting = begin_step(&m);
    status = run_merge(&m);
    sdb_cursor_close(m.cursor);
    sdb__column_view_close(&m.view);
    *out_backlog = m.morsel_count && m.deltas >= BACKLOG_OVERDUE ? MODEL_OVERDUE
                   : m.morsel_count || is_waiting                ? MODEL_DUE : MODEL_IDLE;
    return status;
}

/* The number of steps is limited, because other writers may keep adding work. */
sdb_status sdb__column_merge_all(struct model *model, column_poll_fn poll, void *context)
{
    sdb_status status = SDB_END;
    uint64_t steps_left;

    TRY(sdb__column_prepare(model));
    steps_left = 8 + 3 * sdb__model_counter_add(model, COUNTER_LAST_ROWID, 0) / GROUP_ROWS_MIN;
    lock_state(model)->full_merges++;
    unlock_state(model);
    while (status == SDB_END && steps_left--) {
        status = poll ? poll(context) : SDB_OK;
        if (status == SDB_OK) status = sdb__model_maintain(model->keyspace, 1);
    }
    lock_state(model)->full_merges--;
    unlock_state(model);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__column_purge(struct model *model)
{
    struct column_state *state;
    sdb_status status;

    lock_state(model)->purges++;
    unlock_state(model);
    status = sdb__column_merge_all(model, NULL, NULL);
    state = lock_state(model);
    state->purges--;
    if (status == SDB_OK && state->barriers) status = SDB_END; /* later rows were not merged */
    unlock_state(model);
    return status;
}
