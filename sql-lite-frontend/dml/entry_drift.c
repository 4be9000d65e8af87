/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entry_drift.c: finds the index entry of a row whose indexed results have drifted.
 *
 * Every entry names its row. If the computed key is missing or names another row, two cursors move
 * away from it in turns, within the leading parts that are plain columns. A result that is off by
 * its last bits is found in a few steps. A long run of entries with equal results costs one probe.
 * The worst case is one pass over the index.
 *
 * If the index's WHERE can drift too, any deleted row might have an entry anywhere. Such an index
 * therefore has a *locator* for each entry, from the row's key to the entry's. The tag alone is the
 * marker which says that none is missing. Emptying the index removes it, and a write adds it again.
 * Connections can disagree on what drifts, so each maintains the locators if it finds the marker.
 * An index that reads the time zone has them too, since another zone moves every entry far.
 */
#include "sql-lite-frontend/dml/entry_drift.h"

#include <stdio.h>
#include <sdb/hook.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "engine/text/warning_list.h"
#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/txn_features.h"

enum {
    RUN_STEPS = 8,   /* a cursor passes so many entries with equal results before it jumps */
    FAR_STEPS = 4096 /* a search that takes more warns */
};

/* One direction of a search. */
struct side {
    sdb_cursor *cursor;
    bool is_backward, is_done;
    unsigned run_steps;
    struct buffer run; /* the parts of the last entry, up to the last result */
    sdb_slice key, value;
};

struct search {
    struct writer *w;
    const struct index *index;
    sdb_slice row;
    unsigned result_parts; /* the number of parts up to the last expression; 0: do not jump */
    sdb_slice tail;        /* of the computed key, after those */
    struct buffer key;     /* the entry that was found */
    struct side sides[2];
};

void sdb__drift_plan_writer(struct writer *w, unsigned index_count)
{
    unsigned at = 0;

    for (const struct index *i = w->table->indexes; i; i = i->next, at++) {
        const unsigned parts =
            i->where || i->has_expressions ? sdb__index_drift(w->planner->run->sql, i) : 0;
        const bool seeks_locators =
            index_may_have_locators(i) && (i->reads_zone || sdb__index_both_may_drift(i));

        if ((parts || seeks_locators) && !w->drifts)
            w->drifts = sdb__plan_alloc(w->planner, index_count, sizeof *w->drifts);
        if (!w->drifts) continue;
        w->drifts[at].parts = (uint8_t)parts;
        w->drifts[at].seeks_locators = seeks_locators;
    }
}

/* ---- searching ---------------------------------------------------------------------------- */

static sdb_slice bytes_of(const struct buffer *b)
{
    return (sdb_slice){b->data, b->size};
}

static bool is_equal(sdb_slice a, sdb_slice b)
{
    return compare_bytes(a.data, a.size, b.data, b.size) == 0;
}

static sdb_status assign(const struct search *s, struct buffer *to, sdb_slice from)
{
    to->size = 0;
    return sdb__buffer_append(s->w->eval.run->allocator, to, from.data, from.size);
}

/* SDB_NOTFOUND unless the index has `key`, and that names `row`. */
static sdb_status probe(const struct writer *w, const struct index *index, sdb_slice key,
                        sdb_slice row)
{
    sdb_slice value;

    TRY(sdb_get(writer_txn(w), index->keyspace, key, &value));
    return is_equal(entry_row_key(key, value), row) ? SDB_OK : SDB_NOTFOUND;
}

static sdb_status arrive(struct side *side, sdb_status moved)
{
    side->is_done = moved == SDB_END;
    return side->is_done ? SDB_OK : moved;
}

/* Moves beyond the entries that begin with side->run. The bytes exceed any part or rowid. */
static sdb_status jump(const struct search *s, struct side *side)
{
    static const uint8_t above[] = {UINT8_MAX, UINT8_MAX, UINT8_MAX, UINT8_MAX, UINT8_MAX,
                                    UINT8_MAX, UINT8_MAX, UINT8_MAX, UINT8_MAX};

    side->run_steps = 0;
    if (side->is_backward)
        return sdb_cursor_seek_back(side->cursor, bytes_of(&side->run), &side->key, &side->value);
    TRY(sdb__buffer_append(s->w->eval.run->allocator, &side->run, above, sizeof above));
    return sdb_cursor_seek(side->cursor, bytes_of(&side->run), &side->key, &side->value);
}

/* Examines the cursor's entry. SDB_NOTFOUND: it has moved on. */
static sdb_status examine(struct search *s, struct side *side)
{
    const sdb_slice run = {side->key.data,
                           key_parts_size(side->key, s->index->parts, s->result_parts)};

    if (is_equal(entry_row_key(side->key, side->value), s->row))
        return assign(s, &s->key, side->key);
    side->run_steps = run.size && is_equal(run, bytes_of(&side->run)) ? side->run_steps + 1 : 0;
    TRY(assign(s, &side->run, run));
    if (side->run_steps < RUN_STEPS) {
        TRY(arrive(side, (side->is_backward ? sdb_cursor_prev : sdb_cursor_next)(
                             side->cursor, &side->key, &side->value)));
        return SDB_NOTFOUND;
    }
    TRY(assign(s, &s->key, run));
    TRY(sdb__buffer_append(s->w->eval.run->allocator, &s->key, s->tail.data, s->tail.size));
    const sdb_status status = s->key.size <= SDB_KEY_MAX
                                  ? probe(s->w, s->index, bytes_of(&s->key), s->row) : SDB_NOTFOUND;

    if (status != SDB_NOTFOUND) return status;
    TRY(arrive(side, jump(s, side)));
    return SDB_NOTFOUND;
}

/*
 * Labels hide where a part ends. A UNIQUE key has the row's key only if a part is NULL, so its tail
 * is not known. Such indexes are searched entry by entry.
 */
static sdb_status start_search(struct search *s, sdb_slice computed)
{
    const struct index *index = s->index;
    const bool has_known_parts = !index_has_labels(index);
    unsigned leading = 0;

    while (has_known_parts && leading < index->count && !index->parts[leading].expr) leading++;
    for (unsigned i = 0; has_known_parts && !index->unique && i < index->count; i++)
        if (index->parts[i].expr) s->result_parts = i + 1;
    const size_t head = key_parts_size(computed, index->parts, s->result_parts);
    const sdb_range range = {.prefix = {computed.data,
                                        key_parts_size(computed, index->parts, leading)},
                             .upper = entries_end(index)};

    s->tail = (sdb_slice){(const uint8_t *)computed.data + head, computed.size - head};
    s->sides[1].is_backward = true;
    for (struct side *side = s->sides; side < s->sides + 2; side++) {
        TRY(sdb_cursor_open(writer_txn(s->w), index->keyspace, &range, &side->cursor));
        TRY(arrive(side, (side->is_backward ? sdb_cursor_seek_back : sdb_cursor_seek)(
                             side->cursor, computed, &side->key, &side->value)));
    }
    return SDB_OK;
}

static void warn_of_long_search(const struct search *s)
{
    char message[WARNING_BYTES];

    (void)snprintf(message, sizeof message, "index %.200s has drifted, which slows updates and "
                   "deletes; run REINDEX", s->index->name);
    sdb_sql_warn(s->w->eval.run->sql, message);
}

static sdb_status search_outward(struct search *s, uint64_t steps_max)
{
    struct run *run = s->w->eval.run;

    TRY(start_search(s, bytes_of(&s->w->entry)));
    for (uint64_t steps = 0; steps < steps_max && !(s->sides[0].is_done && s->sides[1].is_done);
         steps++) {
        TRY(run_check(run));
        if (steps == FAR_STEPS) warn_of_long_search(s);
        for (struct side *side = s->sides; side < s->sides + 2; side++) {
            const sdb_status status = side->is_done ? SDB_NOTFOUND : examine(s, side);

            if (status != SDB_NOTFOUND) return status;
        }
    }
    return SDB_NOTFOUND;
}

static APART sdb_status delete_moved_entry(struct writer *w, const struct index *index,
                                           sdb_slice row, uint64_t steps_max)
{
    const sdb_allocator *allocator = w->eval.run->allocator;
    struct search s = {.w = w, .index = index, .row = row};
    sdb_status status = search_outward(&s, steps_max);

    for (struct side *side = s.sides; side < s.sides + 2; side++) {
        sdb_cursor_close(side->cursor);
        sdb__buffer_done(allocator, &side->run);
    }
    if (status == SDB_OK) status = sdb__del_known(writer_txn(w), index->keyspace, bytes_of(&s.key));
    sdb__buffer_done(allocator, &s.key);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__drift_delete_entry(struct writer *w, const struct index *index, sdb_slice row,
                                   uint64_t steps_max)
{
    const sdb_slice computed = bytes_of(&w->entry);

    assert(index->has_expressions && !index->spec);
    if (computed.size > SDB_KEY_MAX) return SDB_OK; /* it cannot have been stored */
    const sdb_status status = probe(w, index, computed, row);

    if (status == SDB_OK) return sdb__del_known(writer_txn(w), index->keyspace, computed);
    if (status != SDB_NOTFOUND) return status;
    return steps_max ? delete_moved_entry(w, index, row, steps_max) : SDB_OK;
}

/* ---- locators ----------------------------------------------------------------------------- */

/* The key lasts as long as the writer's row. */
static sdb_status locator_key(struct writer *w, sdb_slice row, sdb_slice *out)
{
    uint8_t *key = sdb__arena_alloc(&w->eval.texts, 1 + row.size);

    if (!key) return SDB_NOMEM;
    key[0] = UINT8_MAX;
    memcpy(key + 1, row.data, row.size);
    *out = (sdb_slice){key, 1 + row.size};
    return SDB_OK;
}

typedef sdb_status (*entry_fn)(struct writer *w, const struct index *index, sdb_slice key,
                               sdb_slice row, void *context);

static sdb_status for_each_entry(struct writer *w, const struct index *index, entry_fn visit,
                                 void *context)
{
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(writer_txn(w), index->keyspace, &(sdb_range){.upper = entries_end(index)},
                        &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = run_check(w->eval.run);
        if (status != SDB_OK) break;
        const sdb_slice row = entry_row_key(key, value);

        status = row.size ? visit(w, index, key, row, context)
                          : FAIL(SDB_CORRUPT, "index %s has a malformed entry", index->name);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* Sets `both` to the locator's key and then its value, since a put ends what a cursor has lent. */
static sdb_status locator_of_entry(const struct writer *w, const struct index *index,
                                   sdb_slice key, sdb_slice row, struct buffer *both)
{
    const sdb_allocator *allocator = w->eval.run->allocator;

    both->size = 0;
    TRY(sdb__buffer_append(allocator, both, entries_end(index)->data, 1));
    TRY(sdb__buffer_append(allocator, both, row.data, row.size));
    return sdb__buffer_append(allocator, both, key.data, key.size);
}

static sdb_status add_locator(struct writer *w, const struct index *index, sdb_slice key,
                              sdb_slice row, void *buffer)
{
    struct buffer *both = buffer;

    TRY(locator_of_entry(w, index, key, row, both));
    return sdb_put(writer_txn(w), index->keyspace, (sdb_slice){both->data, 1 + row.size},
                   (sdb_slice){both->data + 1 + row.size, key.size});
}

static sdb_status has_marker(const struct writer *w, const struct index *index, bool *out)
{
    sdb_slice value;
    const sdb_status status = index_may_have_locators(index)
                                  ? sdb_get(writer_txn(w), index->keyspace, *entries_end(index),
                                            &value) : SDB_NOTFOUND;

    *out = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/*
 * Adds the locators if the index needs them and has none. For the time zone they only save
 * searches, and release 0.6.0 would take them for entries, so they wait until it has gone.
 */
static sdb_status ensure_locators(struct writer *w, const struct index *index, unsigned drift,
                                  bool *out_has)
{
    const uint32_t features =
        FEATURE_SQL_RECORDED_RESULTS | (drift == DRIFT_BOTH ? 0 : FEATURES_OF_0_7);
    sdb_db *db = w->eval.run->sql->databases[w->table->database].db;
    struct buffer both = {0};

    TRY(has_marker(w, index, out_has));
    if (*out_has) return SDB_OK;
    if (drift != DRIFT_BOTH && !(index->reads_zone && sdb__db_may_use_feature(db, features)))
        return SDB_OK;
    TRY(sdb__txn_need_feature(writer_txn(w), features));
    *out_has = true;
    TRY(sdb__txn_claim(writer_txn(w), w->table->keyspace));
    const sdb_status status = for_each_entry(w, index, add_locator, &both);

    sdb__buffer_done(w->eval.run->allocator, &both);
    TRY(status);
    return sdb_put(writer_txn(w), index->keyspace, *entries_end(index), (sdb_slice){"", 0});
}

sdb_status sdb__drift_put_locator(struct writer *w, const struct index *index, unsigned drift,
                                  sdb_slice row)
{
    bool has_locators;
    sdb_slice key;

    TRY(ensure_locators(w, index, drift, &has_locators));
    if (!has_locators) return SDB_OK;
    TRY(locator_key(w, row, &key));
    return sdb_put(writer_txn(w), index->keyspace, key, bytes_of(&w->entry));
}

sdb_status sdb__drift_delete_located(struct writer *w, const struct index *index, unsigned drift,
                                     sdb_slice row)
{
    bool has_locators;
    sdb_slice key, entry;

    TRY(ensure_locators(w, index, drift, &has_locators));
    if (!has_locators) return SDB_END;
    TRY(locator_key(w, row, &key));
    const sdb_status status = sdb_get(writer_txn(w), index->keyspace, key, &entry);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    w->entry.size = 0;
    TRY(sdb__buffer_append(w->eval.run->allocator, &w->entry, entry.data, entry.size));
    TRY(sdb__del_known(writer_txn(w), index->keyspace, key));
    return sdb__drift_delete_entry(w, index, row, 0);
}

/* ---- checking ----------------------------------------------------------------------------- */

/* Hashes what no build computes differently: the row's key and the plain columns. */
static uint64_t hash_without_results(const struct index *index, sdb_slice key, sdb_slice row)
{
    const uint8_t *at = key.data, *end = at + key.size;
    uint64_t hash = sdb__digest(row.data, row.size, 0);

    for (unsigned i = 0; i < index->count && at < end && !index_has_labels(index); i++) {
        const size_t size = sdb__ordered_size(at, (size_t)(end - at), index->parts[i].descending);

        if (!index->parts[i].expr) hash = sdb__digest(at, size, hash);
        at += size;
    }
    return hash;
}

void sdb__drift_expect_entry(const struct writer *w, const struct index *index,
                             struct index_drift *drift)
{
    drift->checksum += hash_without_results(index, bytes_of(&w->entry), bytes_of(&w->key));
}

static sdb_status fail_as_unmatched(const struct index *index)
{
    return FAIL(SDB_CORRUPT, "index %s does not have one entry for each row", index->name);
}

static sdb_status add_to_hashes(struct writer *w, const struct index *index, sdb_slice key,
                                sdb_slice row, void *checksum)
{
    (void)w;
    *(uint64_t *)checksum += hash_without_results(index, key, row);
    return SDB_OK;
}

static sdb_status require_row(struct writer *w, const struct index *index, sdb_slice key,
                              sdb_slice row, void *context)
{
    sdb_slice record;
    const sdb_status status = sdb_get(writer_txn(w), w->table->keyspace, row, &record);

    (void)key, (void)context;
    return status == SDB_NOTFOUND ? fail_as_unmatched(index) : status;
}

static sdb_status require_locator(struct writer *w, const struct index *index, sdb_slice key,
                                  sdb_slice row, void *buffer)
{
    struct buffer *both = buffer;
    sdb_slice located;

    TRY(locator_of_entry(w, index, key, row, both));
    const sdb_status status =
        sdb_get(writer_txn(w), index->keyspace, (sdb_slice){both->data, 1 + row.size}, &located);

    if (status != SDB_NOTFOUND) TRY(status);
    return status == SDB_OK && is_equal(located, key) ? SDB_OK : fail_as_unmatched(index);
}

sdb_status sdb__drift_check_locators(struct writer *w, const struct index *index)
{
    uint64_t entries, locators;
    struct buffer both = {0};
    bool has_locators;

    TRY(has_marker(w, index, &has_locators));
    if (!has_locators) return SDB_OK;
    TRY(sdb_count(writer_txn(w), index->keyspace, &(sdb_range){.upper = entries_end(index)},
                  &entries));
    TRY(sdb_count(writer_txn(w), index->keyspace, &(sdb_range){.lower = entries_end(index)},
                  &locators));
    if (locators != entries + 1) return fail_as_unmatched(index);
    const sdb_status status = for_each_entry(w, index, require_locator, &both);

    sdb__buffer_done(w->eval.run->allocator, &both);
    return status;
}

sdb_status sdb__drift_judge_index(struct writer *w, const struct index *index,
                                  const struct index_drift *drift)
{
    uint64_t checksum = 0;

    assert(drift->parts);
    if (!index->reads_zone && sdb__index_calls_program(w->eval.run->sql, index))
        return FAIL(SDB_CORRUPT, "row missing from index %s: a function of the program has changed "
                    "its results; run REINDEX", index->name);
    if (drift->parts & DRIFT_FILTER) {
        TRY(for_each_entry(w, index, require_row, NULL));
    } else {
        TRY(for_each_entry(w, index, add_to_hashes, &checksum));
        if (checksum != drift->checksum) return fail_as_unmatched(index);
    }
    return sdb__drift_fail_index(index);
}
