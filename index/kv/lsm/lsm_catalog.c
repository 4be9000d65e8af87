/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_catalog.c: the tables of LSM keyspaces, as the file has them.
 *
 * An entry's value, little-endian:
 *    0 root page u64    8 root page of the filter u64, 0: none    16 entries u64    24 bytes u64
 *   32 level u16       34 u8: 1 plain (btree.h), 2 clipped, 4 waste        35 new part u8
 *   36 run u32
 *   40 if there is waste: deleted keys u64, when half of its entries have expired u64
 *   40 or 56 key at which the table begins
 *
 * Invariants: I1 the tables of a run share no keys, and each begins where its entry says.
 * Costs: opening a database reads one page of each filter.
 * Not here: what the top is: the tree of the keyspace's own entry.
 */
#include "engine/base/heap_local.h"
#include "index/kv/lsm/lsm.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum entry_flags { ENTRY_PLAIN = 1, ENTRY_CLIPPED = 2, ENTRY_WASTE = 4, ENTRY_KNOWN = 7 };

struct table_key {
    uint8_t data[9];
    struct bytes bytes;
};

static void make_key(struct table_key *key, uint32_t keyspace, uint32_t number)
{
    key->data[0] = 'l';
    put_u32(key->data + 1, htobe32(keyspace));
    put_u32(key->data + 5, htobe32(number));
    key->bytes = (struct bytes){key->data, sizeof key->data};
}

size_t sdb__lsm_write(const struct lsm_table *table, uint8_t data[LSM_ENTRY_MOST])
{
    bool waste = table->deleted || table->stale_ms != UINT64_MAX;
    uint8_t *lower = data + LSM_ENTRY_HEAD;

    put_u64(data, table->tree.root);
    put_u64(data + 8, table->filter_root);
    put_u64(data + 16, table->entries);
    put_u64(data + 24, table->bytes);
    put_u16(data + 32, (uint16_t)table->level);
    data[34] = (uint8_t)((table->tree.plain ? ENTRY_PLAIN : 0) |
                         (table->is_clipped ? ENTRY_CLIPPED : 0) | (waste ? ENTRY_WASTE : 0));
    data[35] = table->new_part;
    put_u32(data + 36, table->run);
    if (waste) {
        put_u64(lower, table->deleted);
        put_u64(lower + 8, table->stale_ms);
        lower += LSM_ENTRY_WASTE;
    }
    memcpy(lower, table->lower, table->lower_size);
    return (size_t)(lower - data) + table->lower_size;
}

sdb_status sdb__lsm_keep_table(sdb_db *db, const struct lsm_table *table)
{
    uint8_t data[LSM_ENTRY_MOST];
    struct btree_value value = {.data = {data, sdb__lsm_write(table, data)}};
    struct table_key key;

    make_key(&key, table->tree.id, table->number);
    return sdb__btree_put(&db->catalog, key.bytes, &value, sdb__btree_ignore, NULL);
}

sdb_status sdb__lsm_forget_table(sdb_db *db, const struct lsm_table *table)
{
    struct table_key key;

    make_key(&key, table->tree.id, table->number);
    return sdb__btree_del(&db->catalog, key.bytes, sdb__btree_ignore, NULL);
}

const char *sdb__lsm_parse(struct bytes key, struct bytes value, struct lsm_table *out)
{
    unsigned flags = value.size < LSM_ENTRY_HEAD ? UINT_MAX : value.data[34];
    size_t head = LSM_ENTRY_HEAD + (flags & ENTRY_WASTE ? LSM_ENTRY_WASTE : 0);

    if (key.size != 9 || flags > ENTRY_KNOWN || value.size < head ||
        value.size > head + LSM_LOWER_MOST)
        return "has an unknown format";
    *out = (struct lsm_table){.tree = {.root = get_u64(value.data),
                                       .id = be32toh(get_u32(key.data + 1)),
                                       .plain = flags & ENTRY_PLAIN},
                              .is_clipped = flags & ENTRY_CLIPPED,
                              .filter_root = get_u64(value.data + 8),
                              .entries = get_u64(value.data + 16),
                              .bytes = get_u64(value.data + 24),
                              .level = get_u16(value.data + 32),
                              .new_part = value.data[35],
                              .run = get_u32(value.data + 36),
                              .number = be32toh(get_u32(key.data + 5)),
                              .stale_ms = UINT64_MAX, .lower_size = value.size - head};
    if (flags & ENTRY_WASTE) {
        out->deleted = get_u64(value.data + LSM_ENTRY_HEAD);
        out->stale_ms = get_u64(value.data + LSM_ENTRY_HEAD + 8);
    }
    memcpy(out->lower, value.data + head, out->lower_size);
    if (out->number >= LSM_NUMBERS || out->run >= LSM_NUMBERS) return "has an invalid id";
    return out->level < LSM_LEVELS ? NULL : "has an invalid level";
}

const char *sdb__lsm_read(uint32_t keyspace, uint32_t number, struct bytes value,
                          struct lsm_table *out)
{
    struct table_key key;

    make_key(&key, keyspace, number);
    return sdb__lsm_parse(key.bytes, value, out);
}

/* ---- making ------------------------------------------------------------------------------- */

static struct lsm_table *new_top(sdb_keyspace *keyspace)
{
    struct lsm_table *top = sdb__mem_zalloc(keyspace->db->allocator, 1, sizeof *top);

    if (!top) return NULL;
    top->tree = keyspace->tree;
    top->tree.last_leaf = NULL;
    top->stale_ms = UINT64_MAX;
    atomic_store(&top->frozen_at, UINT64_MAX);
    return top;
}

sdb_status sdb__lsm_new(sdb_keyspace *keyspace, enum lsm_strategy strategy, sdb_keyspace *large)
{
    const sdb_allocator *allocator = keyspace->db->allocator;
    struct lsm *lsm = sdb__mem_zalloc(allocator, 1, sizeof *lsm);
    struct lsm_table *top = lsm ? new_top(keyspace) : NULL;
    struct lsm_view *view = NULL;

    if (top) {
        lsm->keyspace = keyspace;
        lsm->strategy = strategy;
        lsm->large = large;
        lsm->next_number = 1;
        lsm->stale_ms = UINT64_MAX;
        if (sdb__lsm_view_make(lsm, top, NULL, 0, 0, &view) != SDB_OK) view = NULL;
    }
    if (!view) {
        sdb__mem_free(allocator, top);
        sdb__mem_free(allocator, lsm);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&lsm->lock, NULL);
    (void)pthread_mutex_init(&lsm->gap_lock, NULL);
    sdb__lsm_view_enter(lsm, view);
    keyspace->lsm = lsm;
    return SDB_OK;
}

void sdb__lsm_free(sdb_keyspace *keyspace)
{
    struct lsm *lsm = keyspace->lsm;
    struct lsm_table *gone = NULL, *next;
    sdb_db *db = keyspace->db;

    if (!lsm) return;
    for (struct lsm_view *view = lsm->newest, *older; view; view = older) {
        older = view->older;
        sdb__lsm_view_free(db, view, &gone);
    }
    for (; gone; gone = next) {
        next = gone->next;
        sdb__lsm_table_free(db, gone);
    }
    lsm->common_count = 0;
    sdb__lsm_common_done(lsm);
    sdb__gaps_clear(&lsm->gaps);
    (void)pthread_mutex_destroy(&lsm->gap_lock);
    (void)pthread_mutex_destroy(&lsm->lock);
    sdb__mem_free(db->allocator, lsm);
    keyspace->lsm = NULL;
}

/* ---- loading ------------------------------------------------------------------------------ */

/* Tables as they are found, of all keyspaces. */
struct found {
    struct lsm_table **tables;
    size_t count, capacity;
};

static sdb_status damaged(sdb_db *db, const char *what)
{
    return FAIL(SDB_CORRUPT,
                "%s: the keyspace catalog is corrupt (an LSM table %s): run sdb check, then "
                "restore a backup",
                db->path, what);
}

/* For reads at open that only gather hints. A later read of the damaged page reports the error. */
static sdb_status ignore_damage(sdb_status status)
{
    return status == SDB_CORRUPT ? SDB_OK : status;
}

static sdb_status take_entry(sdb_db *db, struct found *found, struct bytes key, struct bytes value)
{
    struct lsm_table entry, *table;
    const char *wrong = sdb__lsm_parse(key, value, &entry);
    sdb_keyspace *keyspace = wrong ? NULL : sdb__keyspace_by_id(db, entry.tree.id);

    if (wrong) return damaged(db, wrong);
    if (!keyspace || !keyspace->lsm) return damaged(db, "belongs to no keyspace");
    TRY(sdb__mem_reserve(db->allocator, &found->tables, &found->capacity, found->count + 1,
                         sizeof *found->tables));
    table = sdb__mem_alloc(db->allocator, sizeof *table);
    if (!table) return SDB_NOMEM;
    *table = entry;
    table->tree.pager = db->pager;
    found->tables[found->count++] = table;
    if (entry.filter_root)
        TRY(ignore_damage(sdb__filter_open(db->allocator, db->pager, entry.tree.id,
                                           entry.filter_root, &table->filter)));
    return SDB_OK;
}

/* By keyspace, then as views have them: newest run first, and a run's tables by their keys. */
static int compare_tables(const void *a, const void *b)
{
    const struct lsm_table *x = *(struct lsm_table *const *)a, *y = *(struct lsm_table *const *)b;

    if (x->tree.id != y->tree.id) return x->tree.id < y->tree.id ? -1 : 1;
    if (x->run != y->run) return x->run > y->run ? -1 : 1;
    return compare_bytes(x->lower, x->lower_size, y->lower, y->lower_size);
}

/* Makes the view of one keyspace out of its tables, which are in order. */
static sdb_status take_tables(struct lsm *lsm, struct lsm_table **tables, size_t count)
{
    sdb_db *db = lsm->keyspace->db;
    struct lsm_run *runs = sdb__mem_zalloc(db->allocator, count, sizeof *runs);
    struct lsm_view *view;
    size_t run_count = 0;
    sdb_status status;

    if (!runs) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        const struct lsm_table *t = tables[i];
        struct lsm_run *run = run_count ? &runs[run_count - 1] : NULL;

        if (!run || run->number != t->run) {
            run = &runs[run_count++];
            *run = (struct lsm_run){.level = t->level, .number = t->run, .tables = tables + i};
        }
        run->count++;
        run->bytes += t->bytes;
        if (t->number >= lsm->next_number) lsm->next_number = t->number + 1;
        if (t->run >= lsm->next_number) lsm->next_number = t->run + 1;
    }
    status = sdb__lsm_view_make(lsm, lsm->newest->top, runs, run_count, 0, &view);
    if (status == SDB_OK) sdb__lsm_view_enter(lsm, view);
    sdb__mem_free(db->allocator, runs);
    return status;
}

static sdb_status take_all(sdb_db *db, const struct found *found)
{
    size_t from = 0;

    if (found->count == 0) return SDB_OK;
    qsort(found->tables, found->count, sizeof *found->tables, compare_tables);
    for (size_t i = 1; i <= found->count; i++) {
        uint32_t id = found->tables[from]->tree.id;

        if (i < found->count && found->tables[i]->tree.id == id) continue;
        TRY(take_tables(sdb__keyspace_by_id(db, id)->lsm, found->tables + from, i - from));
        from = i;
    }
    return SDB_OK;
}

static sdb_status note_empty(void *context, const struct btree_leaf *leaf)
{
    *(bool *)context = node_count(leaf->node) == 0 && node_is_last(leaf->node);
    return SDB_OK;
}

sdb_status sdb__lsm_is_empty(sdb_db *db, const struct btree *tree, bool *out_empty)
{
    const struct btree_place first = {{NULL, 0}, BTREE_NATURAL, false};
    struct btree_leaf leaf = {.allocator = db->allocator};
    sdb_status status = sdb__btree_leaf_read(tree, first, false, 0, note_empty, out_empty, &leaf);

    sdb__btree_leaf_done(&leaf);
    return status;
}

static void count_page(void *context, uint64_t id)
{
    (void)id;
    ++*(uint64_t *)context;
}

/* Finds out about how much the top has. If it is nothing, a filter knows. */
static sdb_status measure_top(struct lsm *lsm)
{
    const struct btree *top = &lsm->newest->top->tree;
    uint64_t pages = 0;
    bool empty = false;

    TRY(sdb__btree_pages(top, count_page, &pages));
    if (pages == 1) TRY(sdb__lsm_is_empty(lsm->keyspace->db, top, &empty));
    if (empty) lsm->newest->top->live = sdb__live_new(lsm->keyspace->db->allocator, 0);
    atomic_store(&lsm->top_bytes, (pages - 1) * sdb__pager_page_size(top->pager) / 3 * 2);
    return SDB_OK;
}

/* ---- figures ------------------------------------------------------------------------------ */

static struct bytes figures_key(const struct lsm *lsm, uint8_t room[5])
{
    room[0] = 'b';
    put_u32(room + 1, htobe32(lsm->keyspace->tree.id));
    return (struct bytes){room, 5};
}

sdb_status sdb__lsm_keep_figures(struct lsm *lsm)
{
    uint8_t room[5], data[LSM_FIGURES];
    struct btree_value value = {.data = {data, sizeof data}};

    put_u64(data, lsm->large->tree.root);
    put_u64(data + 8, atomic_load(&lsm->put_bytes));
    put_u64(data + 16, atomic_load(&lsm->merged_bytes));
    put_u64(data + 24, atomic_load(&lsm->merges));
    put_u64(data + 32, atomic_load(&lsm->held_up_ns));
    lsm->kept_bytes = get_u64(data + 8) + get_u64(data + 16);
    return sdb__btree_put(&lsm->keyspace->db->catalog, figures_key(lsm, room), &value,
                          sdb__btree_ignore, NULL);
}

sdb_status sdb__lsm_keep_all_figures(sdb_db *db)
{
    for (size_t i = 0; i < db->keyspace_count; i++) {
        struct lsm *lsm = db->keyspaces[i]->lsm;

        if (!lsm || atomic_load(&lsm->keyspace->dropped) ||
            lsm->kept_bytes == atomic_load(&lsm->put_bytes) + atomic_load(&lsm->merged_bytes))
            continue;
        TRY(sdb__pager_reserve(db->pager, RESERVE_PAGES));
        db->changed = true;
        TRY(sdb__lsm_keep_figures(lsm));
    }
    return SDB_OK;
}

static sdb_status take_figures(void *context, const struct btree_value *value)
{
    struct lsm *lsm = context;

    if (!value || value->data.size < LSM_FIGURES) return SDB_OK;
    atomic_store(&lsm->put_bytes, get_u64(value->data.data + 8));
    atomic_store(&lsm->merged_bytes, get_u64(value->data.data + 16));
    atomic_store(&lsm->merges, get_u64(value->data.data + 24));
    atomic_store(&lsm->held_up_ns, get_u64(value->data.data + 32));
    lsm->kept_bytes = atomic_load(&lsm->put_bytes) + atomic_load(&lsm->merged_bytes);
    return SDB_OK;
}

/* Finds where each LSM keyspace has its large values, and whether there are some. */
static sdb_status find_large(sdb_db *db)
{
    sdb_status status = SDB_OK;

    for (size_t i = 0; status == SDB_OK && i < db->keyspace_count; i++) {
        struct lsm *lsm = db->keyspaces[i]->lsm;
        bool empty = false;
        uint8_t room[5];

        if (!lsm) continue;
        TRY(sdb__btree_get(&db->catalog, figures_key(lsm, room), take_figures, lsm));
        lsm->large = sdb__keyspace_by_id(db, db->keyspaces[i]->tree.id | LSM_LARGE);
        if (!lsm->large || atomic_load(&lsm->large->dropped))
            status = damaged(db, "has no tree for large values");
        if (status == SDB_OK)
            status = ignore_damage(sdb__lsm_is_empty(db, &lsm->large->tree, &empty));
        atomic_store(&lsm->has_large, !empty);
        if (status == SDB_OK) status = ignore_damage(measure_top(lsm));
    }
    return status;
}

sdb_status sdb__lsm_load(sdb_db *db)
{
    struct btree_leaf leaf = {.allocator = db->allocator};
    HEAP_LOCAL(uint8_t, room, PAGE_SIZE_MOST / 8 + 8, db->allocator);
    HEAP_LOCAL(uint8_t, key, PAGE_SIZE_MOST / 8, db->allocator);
    uint8_t from[1] = {'l'};
    struct btree_place place = {{from, sizeof from}, BTREE_NATURAL, false};
    struct found found = {.tables = NULL};
    sdb_status status = SDB_OK;
    bool more = true;

    if (!room || !key) return SDB_NOMEM;
    TRY(find_large(db));
    while (status == SDB_OK && more) {
        status = sdb__btree_leaf_read(&db->catalog, place, false, 0, NULL, NULL, &leaf);
        for (unsigned i = leaf.slot; status == SDB_OK && more && i < node_count(leaf.node); i++) {
            enum node_kind kind;
            struct bytes payload = node_payload(leaf.node, i, &kind);
            size_t size = sdb__node_key(leaf.node, i, key);

            more = size && key[0] == 'l';
            if (more) status = take_entry(db, &found, (struct bytes){key, size}, payload);
        }
        more = status == SDB_OK && more && sdb__btree_leaf_after(&leaf, room, &place);
    }
    if (status == SDB_OK) status = take_all(db, &found);
    for (size_t i = 0; i < found.count; i++)
        if (found.tables[i]->uses == 0) sdb__lsm_table_free(db, found.tables[i]);
    sdb__mem_free(db->allocator, found.tables);
    sdb__btree_leaf_done(&leaf);
    return status;
}
