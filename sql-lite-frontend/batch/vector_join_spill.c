/* SPDX-License-Identifier: Apache-2.0 */
/* vector_join_spill.c: loads a relation or spills it, and partitions the sides of its join. */
#include <stdatomic.h>

#include "sql-lite-frontend/batch/spilled_rows.h"

enum {
    LISTED_ROW_BYTES = 8,    /* for each row and key: the row lists of an index */
    COMPUTED_KEY_BYTES = 12, /* an array of keys, unless the column serves as one */
    HASHED_ROW_BYTES = 56    /* a hash table, unless a bitmap is smaller */
};

/* ---- loading ------------------------------------------------------------------------------ */

struct loading {
    struct pipeline pipeline; /* first, so that its sink finds the rest */
    struct spilled_rows *spilled; /* NULL: it cannot spill */
    uint64_t max_bytes;
    /* What the indexes will take. */
    uint64_t key_count, row_bytes;
    double bitmap_bytes;
    atomic_uint_fast64_t rows, batch_bytes, text_bytes;
    atomic_bool is_full;
};

/* The size of a bitmap for a key, from its zone maps. Infinite: it may have other than integers. */
static double bitmap_bytes_of(const struct input *input, const struct node *key)
{
    double low = INFINITY, high = -INFINITY;
    struct vector_bounds b;

    if (!key->slot || !input->source->bounds) return INFINITY;
    for (uint64_t morsel = 0; morsel < input->info.morsel_count; morsel++) {
        /* Such a morsel holds the few rows that are not merged yet. */
        if (!input->source->bounds(input->scan, morsel, key->slot->source_column, &b) ||
            !b.has_values)
            continue;
        if (b.min.type != VALUE_INT || b.max.type != VALUE_INT) return INFINITY;
        low = fmin(low, (double)b.min.i);
        high = fmax(high, (double)b.max.i);
    }
    return low <= high ? (high - low) / 4 : INFINITY;
}

static void estimate_indexes(struct loading *l, const struct execution *e, unsigned relation)
{
    const struct typed_query *q = e->query;

    for (unsigned i = 0; i < 2 * q->condition_count; i++) {
        const struct node *key = q->conditions[i / 2].sides[i % 2].node;
        double bitmap_bytes;

        if (!key || key->relations != relation_bit(relation)) continue;
        bitmap_bytes = bitmap_bytes_of(&e->inputs[relation], key);
        l->key_count++;
        l->bitmap_bytes += bitmap_bytes;
        l->row_bytes += LISTED_ROW_BYTES;
        if (isinf(bitmap_bytes)) l->row_bytes += COMPUTED_KEY_BYTES;
    }
    if (!l->key_count && q->relation_count > 1)
        l->row_bytes = LISTED_ROW_BYTES + COMPUTED_KEY_BYTES;
}

/* The batches exist beside the table that is made of them, and are freed before the indexes. */
static bool exceeds_budget(const struct loading *l, uint64_t rows, uint64_t batches, uint64_t texts)
{
    const double indexes = (double)(rows * l->row_bytes) +
                           fmin(l->bitmap_bytes, (double)(rows * l->key_count * HASHED_ROW_BYTES));

    return (double)(texts + batches) + fmax((double)batches, indexes) > (double)l->max_bytes;
}

/* A range of morsels goes to each partition, so that reading them in turn keeps the order. */
static sdb_status spill_batch(void *worker, uint64_t morsel, const struct vector *vectors,
                              struct selection s)
{
    const struct worker *w = worker;
    const struct loading *l = (const struct loading *)w->pipeline;
    const uint64_t partition = morsel * PARTITION_COUNT / l->pipeline.morsel_count;
    struct spilled_seat *seat = sdb__spilled_seat(l->spilled, w);

    if (!seat) return SDB_NOMEM;
    for (unsigned i = 0; i < s.count; i++)
        seat->hashes[s.rows[i]] = (uint32_t)partition << (32 - PARTITION_BITS);
    seat->rows += s.count;
    return sdb__row_partitions_add(seat->partitions, vectors, s, seat->hashes, morsel);
}

static sdb_status load_batch(struct worker *w)
{
    struct loading *l = (struct loading *)w->pipeline;
    const struct relation *r = w->execution->inputs[l->pipeline.relation].relation;
    const struct selection s = w->batch->selection;
    struct table_builder *builder = w->builder;
    uint64_t batches = builder->batches.used_bytes, texts = builder->texts.used_bytes;

    for (unsigned i = 0; i < r->stored_count; i++)
        TRY(sdb__vector_eval(w, r->stored[i], s, &w->vectors[i]));
    if (atomic_load(&l->is_full)) {
        TRY(sdb__vector_table_unload(builder, spill_batch, w));
        return spill_batch(w, w->morsel, w->vectors, s);
    }
    TRY(sdb__vector_table_append(builder, w->morsel, w->vectors, r->stored_count, s));
    batches = builder->batches.used_bytes - batches;
    texts = builder->texts.used_bytes - texts;
    if (l->spilled && exceeds_budget(l, atomic_fetch_add(&l->rows, s.count) + s.count,
                                     atomic_fetch_add(&l->batch_bytes, batches) + batches,
                                     atomic_fetch_add(&l->text_bytes, texts) + texts))
        atomic_store(&l->is_full, true);
    return SDB_OK;
}

static sdb_status prepare_to_spill(struct loading *l, struct execution *e, unsigned relation)
{
    const uint64_t left = sdb__vector_memory_left(e), used = e->pool.used_bytes;
    /* A quarter of what the query could take is left for the operators above. */
    const uint64_t reserved = left / 4 + used / 4;

    l->max_bytes = left > reserved + JOIN_BYTES_MIN ? left - reserved : JOIN_BYTES_MIN;
    estimate_indexes(l, e, relation);
    return sdb__spilled_new(e, relation_bit(relation), false, &l->spilled);
}

sdb_status sdb__vector_load(struct execution *e, unsigned relation)
{
    const struct arena empty = {.allocator = &e->pool.allocator};
    struct input *input = &e->inputs[relation];
    struct loading l = {.pipeline = sdb__vector_pipeline(e, relation)};

    for (unsigned i = 0; i < WORKERS_MAX; i++)
        e->builders[i] = (struct table_builder){.batches = empty, .texts = empty};
    l.pipeline.sink = load_batch;
    if (e->can_spill) TRY(prepare_to_spill(&l, e, relation));
    TRY(sdb__vector_run(&l.pipeline));
    sdb__vector_close_input(e, relation);
    if (!atomic_load(&l.is_full)) {
        sdb__spilled_free(l.spilled);
        input->is_loaded = true;
        return sdb__vector_table_finish(e->builders, e->worker_count, input->relation->stored_count,
                                        input->relation->role == ROLE_LEFT, &input->table);
    }
    for (unsigned i = 0; i < e->worker_count; i++) {
        e->workers[i]->pipeline = &l.pipeline;
        TRY(sdb__vector_table_unload(&e->builders[i], spill_batch, e->workers[i]));
    }
    TRY(sdb__spilled_finish(l.spilled));
    input->spilled = l.spilled;
    input->info.rows = l.spilled->rows;
    input->unsized_rows = 0;
    return SDB_OK;
}

/* ---- partitioning ------------------------------------------------------------------------- */

struct partitioning {
    struct pipeline pipeline; /* first, so that its sink finds the rest */
    struct spilled_rows *target;
    const struct join_key *keys;
    unsigned key_count;
    bool is_build, keeps_null_keys, keeps_order;
};

static sdb_status partition_batch(struct worker *w)
{
    const struct partitioning *p = (const struct partitioning *)w->pipeline;
    const struct typed_query *q = w->execution->query;
    const struct vector_keys *k = &w->keys;
    struct spilled_seat *seat = sdb__spilled_seat(p->target, w);
    struct selection s = w->batch->selection;
    unsigned column = 0;

    if (!seat) return SDB_NOMEM;
    TRY(sdb__vector_batch_keys(w, p->keys, p->key_count));
    seat->has_null_key |= k->selection.count < s.count;
    if (!p->keeps_null_keys) s = k->selection;
    if (!s.count) return SDB_OK;
    memset(seat->hashes, 0, selection_end(s) * sizeof *seat->hashes);
    /* The index of a partition uses the high bits of key_hash, so they must not choose it. */
    for (unsigned i = 0; i < k->selection.count; i++) {
        const unsigned row = k->selection.rows[i];

        seat->hashes[row] = (uint32_t)(key_hash(key_hash((uint64_t)k->keys[row])) >> 32);
    }
    for (uint64_t left = p->target->relations; left; left &= left - 1) {
        const struct relation *r = &q->relations[__builtin_ctzll(left)];

        for (unsigned i = 0; i < r->stored_count; i++)
            TRY(sdb__vector_eval(w, r->stored[i], s, &seat->vectors[column++]));
    }
    if (p->is_build) seat->vectors[column] = (struct vector){.type = VECTOR_INT, .ints = k->keys};
    assert(k->key_class < 64);
    seat->key_classes |= UINT64_C(1) << k->key_class;
    seat->rows += s.count;
    return sdb__row_partitions_add(seat->partitions, seat->vectors, s, seat->hashes,
                                   p->keeps_order ? w->morsel : 0);
}

/* Runs a pipeline into p->target, and frees the spilled rows that it has read. */
static sdb_status run_partitioning(struct execution *e, struct partitioning *p, uint64_t relations)
{
    const struct pipeline *from = &p->pipeline;

    p->pipeline.sink = partition_batch;
    TRY(sdb__spilled_new(e, relations, p->is_build, &p->target));
    TRY(sdb__vector_run(&p->pipeline));
    sdb__vector_close_input(e, from->relation);
    sdb__spilled_free(from->spilled);
    if (from->step_count) sdb__spilled_free(from->steps->spilled);
    return sdb__spilled_finish(p->target);
}

/* Of these relations, those that have a current row: a semi or anti join only filters. */
static uint64_t with_rows(const struct typed_query *q, uint64_t relations)
{
    for (unsigned r = 0; r < q->relation_count; r++)
        if (q->relations[r].role > ROLE_LEFT) relations &= ~relation_bit(r);
    return relations;
}

/* Runs the steps before a spilled one, and makes e->main begin with that. */
static sdb_status divide_pipeline(struct execution *e, unsigned number)
{
    struct join_step *step = &e->main.steps[number];
    struct partitioning build = {sdb__vector_pipeline(e, step->relation), NULL, step->build->keys,
                                 step->build->key_count, true, false, step->asof != NULL};
    struct partitioning probe = {e->main, NULL, step->probes, step->build->key_count, false,
                                 step->role == ROLE_LEFT || step->role == ROLE_ANTI, false};

    TRY(run_partitioning(e, &build, relation_bit(step->relation)));
    probe.pipeline.step_count = number;
    /* NOT IN is true of nothing if there is a NULL, and otherwise of unmatched keys. */
    if (step->role == ROLE_NOT_IN && build.target->has_null_key) probe.pipeline.morsel_count = 0;
    if (step->role == ROLE_NOT_IN) step->role = ROLE_ANTI;
    TRY(run_partitioning(e, &probe, with_rows(e->query, step->earlier)));
    step->spilled = build.target;
    e->main.spilled = probe.target;
    e->main.morsel_count = PARTITION_COUNT;
    e->main.steps = step;
    e->main.step_count -= number;
    return SDB_OK;
}

sdb_status sdb__vector_partition_joins(struct execution *e)
{
    for (unsigned i = 0; i < e->main.step_count; i++) {
        if (!e->inputs[e->main.steps[i].relation].spilled) continue;
        if (!e->chunk_bytes) e->chunk_bytes = sdb__vector_memory_left(e) / 4;
        TRY(divide_pipeline(e, i));
        i = 0;
    }
    return SDB_OK;
}

void sdb__vector_end_spills(struct execution *e)
{
    for (; e->spills; e->spills = e->spills->next) sdb__spilled_free(e->spills);
    e->chunk_bytes = 0;
}
