/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_workers.c: runs a pipeline on the database's scan threads, a morsel at a time.
 *
 * The connection's thread takes part, and a pipeline has ended on all threads when sdb__vector_run
 * returns. Each other worker has its own copy of the run and of its read transactions. A
 * transaction that may write cannot be copied, so its pipelines run on one thread.
 */
#include <time.h>

#include "engine/base/clock.h"
#include "sql-lite-frontend/batch/spilled_rows.h"
#include "sql-lite-frontend/exec/spill_policy.h"
#include "sql-lite-frontend/schema/connection.h"

/* What a pipeline may allocate beyond the budget for its buffers of fixed size. */
enum { STREAMING_SLACK_BYTES = 32 << 20, JOIN_BUFFER_BYTES = 2 << 20 };

void sdb__vector_count_memory(struct execution *e)
{
    struct run *run = e->run;
    const uint64_t others = run->memory - e->counted;
    const uint64_t left = others < run->memory_most ? run->memory_most - others : 0;

    e->counted = e->pool.used_bytes + e->chunk_bytes;
    /* Only a join's fixed buffers can fill the budget. They must not starve a later subquery. */
    if (e->is_streaming && e->can_spill && e->query->relation_count > 1 && e->counted > left / 4)
        e->counted = e->counted > left / 4 + JOIN_BUFFER_BYTES ? e->counted - JOIN_BUFFER_BYTES
                                                               : left / 4;
    run->memory = others + e->counted;
    if (__builtin_add_overflow(run->memory_most, STREAMING_SLACK_BYTES, &e->pool.max_bytes))
        e->pool.max_bytes = UINT64_MAX;
}

uint64_t sdb__vector_memory_left(struct execution *e)
{
    const struct run *run = e->run;

    sdb__vector_count_memory(e);
    return run->memory < run->memory_most ? run->memory_most - run->memory : 0;
}

sdb_status sdb__vector_memory_failure(const struct run *run, struct memory_pool *pool)
{
    bool was_exceeded;

    (void)pthread_mutex_lock(&pool->lock);
    was_exceeded = pool->was_exceeded;
    (void)pthread_mutex_unlock(&pool->lock);
    if (!was_exceeded) return SDB_NOMEM;
    return FAIL(SDB_LIMIT, "the statement needs more than %llu bytes of memory; raise "
                "memory_bytes (PRAGMA soft_heap_limit)%s", (unsigned long long)run->memory_most,
                spill_refusal_note(run->sql));
}

sdb_status sdb__vector_check(struct worker *w)
{
    const struct execution *e = w->execution;

    if (e->is_shared &&
        (sdb_fan_is_stopped() ||
         (w->twin && atomic_load_explicit(&e->run->watch->interrupted, memory_order_relaxed))))
        return FAIL(SDB_CANCELLED, "interrupted");
    return run_check(w->eval.run);
}

/* ---- workers ------------------------------------------------------------------------------ */

static sdb_status add_worker(struct execution *e, struct twin *twin)
{
    const struct typed_query *q = e->query;
    const struct arena empty = {.allocator = &e->pool.allocator};
    struct worker *w = execution_alloc(e, 1, sizeof *w);

    if (!w) return SDB_NOMEM;
    w->execution = e;
    w->twin = twin;
    w->eval = (struct eval){twin ? &twin->run : e->run, empty};
    w->arena = w->keys.texts = empty;
    w->states = execution_alloc(e, q->node_count, sizeof(struct node_state *));
    w->columns = execution_alloc(e, q->slot_count, sizeof *w->columns);
    w->vectors = execution_alloc(e, q->slot_count + q->op->width + 1, sizeof *w->vectors);
    if (!w->states || !w->columns || !w->vectors) return SDB_NOMEM;
    w->builder = &e->builders[e->worker_count];
    e->workers[e->worker_count++] = w;
    return SDB_OK;
}

sdb_status sdb__vector_first_worker(struct execution *e)
{
    struct timespec now;

    /* All threads must agree on 'now', which is otherwise read when it is first needed. */
    if (e->query->reads_clock && !e->run->now_ms && clock_gettime(CLOCK_REALTIME, &now) == 0)
        e->run->now_ms = now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
    e->builders = execution_alloc(e, WORKERS_MAX, sizeof *e->builders);
    e->is_deferred = execution_alloc(e, e->query->node_count, sizeof *e->is_deferred);
    return e->builders && e->is_deferred ? add_worker(e, NULL) : SDB_NOMEM;
}

sdb_status sdb__vector_add_helper(struct execution *e)
{
    struct twin *twin = execution_alloc(e, 1, sizeof *twin);
    sdb_status status;

    if (!twin) return SDB_NOMEM;
    sdb__twin_init(twin, e->run);
    status = twin->parse.status == SDB_OK ? add_worker(e, twin) : twin->parse.status;
    if (status != SDB_OK) sdb__twin_done(twin);
    return status;
}

void sdb__vector_end_workers(struct execution *e)
{
    for (unsigned i = 1; i < e->worker_count; i++) {
        if (e->workers[i]->twin) sdb__twin_done(e->workers[i]->twin);
        e->workers[i]->twin = NULL;
    }
}

/* ---- pipelines ---------------------------------------------------------------------------- */

struct pipeline sdb__vector_pipeline(struct execution *e, unsigned relation)
{
    const struct input *input = &e->inputs[relation];
    const uint64_t table_morsels =
        ((uint64_t)input->table.rows + TABLE_MORSEL_ROWS - 1) / TABLE_MORSEL_ROWS;

    if (input->spilled)
        return (struct pipeline){.execution = e, .relation = relation, .spilled = input->spilled,
                                 .morsel_count = PARTITION_COUNT};
    return (struct pipeline){.execution = e, .relation = relation,
                             .morsel_count =
                                 input->is_loaded ? table_morsels : input->info.morsel_count};
}

uint64_t sdb__vector_pipeline_rows(const struct pipeline *p)
{
    if (!p->spilled) return input_rows(&p->execution->inputs[p->relation]);
    return p->spilled->rows + (p->step_count && p->steps->spilled ? p->steps->spilled->rows : 0);
}

sdb_status sdb__vector_begin_pipeline(struct worker *w, const struct pipeline *p)
{
    w->pipeline = p;
    w->error = NULL;
    TRY(sdb__vector_begin_scan(w));
    return sdb__vector_begin_steps(w);
}

static sdb_status run_morsel(void *context, size_t morsel, unsigned seat)
{
    const struct pipeline *p = context;
    struct worker *w = p->execution->workers[seat];
    sdb_status status = sdb__vector_seek(w, morsel);

    if (w->twin) sql_count(&p->execution->run->sql->databases[DATABASE_MAIN].counters->morsels);
    while (status == SDB_OK && (status = sdb__vector_next(w)) == SDB_OK) status = p->sink(w);
    return status == SDB_END ? SDB_OK : status;
}

bool sdb__vector_may_share(const struct pipeline *p)
{
    const struct input *input = &p->execution->inputs[p->relation];

    return p->morsel_count > 1 && (p->spilled || input->is_loaded || input->info.is_parallel) &&
           !p->execution->query->is_in_write && !p->execution->query->has_row_code;
}

/* Sets fan->most_at_once to the number of workers that a pipeline gets, and creates them. */
static sdb_status find_workers(const struct pipeline *p, sdb_fan *fan)
{
    struct execution *e = p->execution;
    sdb_workers *threads = NULL;
    sdb_status status = SDB_OK;
    unsigned seats = 1;

    if (sdb__vector_may_share(p))
        TRY(sdb__stream_threads(e->run, sdb__vector_pipeline_rows(p), &threads));
    if (threads) e->threads = threads;
    fan->most_at_once = WORKERS_MAX;
    if (threads) seats = sdb_fan_seats(e->threads, fan);
    while (status == SDB_OK && e->worker_count < seats) status = sdb__vector_add_helper(e);
    fan->most_at_once = seats < e->worker_count ? seats : e->worker_count;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__vector_run(struct pipeline *p)
{
    struct execution *e = p->execution;
    struct op *line = e->query->relations[p->relation].line;
    const uint64_t begun = e->run->measures ? sdb__clock_now_ns() : 0;
    sdb_fan fan = SDB_FAN_INIT;
    sdb_status status = SDB_OK;

    fan.count = p->morsel_count;
    fan.part = run_morsel;
    fan.context = p;
    sdb__vector_count_memory(e);
    TRY(find_workers(p, &fan));
    for (unsigned i = 0; i < fan.most_at_once && status == SDB_OK; i++) {
        status = sdb__vector_begin_pipeline(e->workers[i], p);
        if (status != SDB_END) continue;
        fan.most_at_once = i; /* a stream has no further reader */
        status = SDB_OK;
    }
    e->is_shared = fan.most_at_once > 1;
    if (status == SDB_OK && e->is_shared) status = sdb_fan_run(e->threads, &fan);
    e->is_shared = false;
    for (size_t i = 0; fan.most_at_once == 1 && i < fan.count && status == SDB_OK; i++)
        status = run_morsel(fan.context, i, 0);
    for (unsigned i = 0; i < fan.most_at_once; i++) {
        if (line) line->measures.rows += e->workers[i]->passed_rows;
        sdb__vector_end_scan(e->workers[i]);
    }
    if (line && e->run->measures) line->measures.ns += sdb__clock_now_ns() - begun;
    return status;
}
