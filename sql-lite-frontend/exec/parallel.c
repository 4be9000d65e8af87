/* SPDX-License-Identifier: Apache-2.0 */
/* parallel.c */
#include "sql-lite-frontend/exec/parallel.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sdb/guard.h>
#include <sdb/sync.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/platform/futex.h"
#include "engine/sync/workers.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/connection.h"

enum { MORSEL_BYTES = 1 << 18, MORSELS_EACH = 4, MORSELS_MOST = 32, MEMORY_LEAST = 64 << 20 };
enum { LOOKS = 64, WAIT_MS = 10 }; /* before it sleeps; and looks whether it is to end */

/* Rows, column by column. */
struct store {
    struct stored {
        struct value *values;
        size_t capacity;
    } *columns;
    unsigned width;
    size_t count, text_bytes;
    struct arena texts;
};

/* How something has ended, for whoever comes there. */
struct outcome {
    sdb_status status; /* OK: it has not */
    char why[512];
};

enum { IDLE, BUSY, AWAITED };

/* All but `state` is his who runs it, unless that is IDLE. */
struct morsel {
    futex state;
    struct parallel *of;
    sdb_task task;
    struct twin twin;
    struct op *op;
    struct store in, out;
    uint64_t size;
    bool is_begun;
    struct outcome outcome;
};

struct parallel {
    struct parallel *next; /* of its run */
    struct op *op;
    const struct sharing *how;
    unsigned width;
    const struct database *main;
    sdb_workers *workers; /* its */
    struct morsel *morsels[MORSELS_MOST]; /* first those in use, in order; NULL: not made yet */
    unsigned used, room, most;            /* room: so many may be in use */
    size_t at;                            /* in the rows of the first */
    uint64_t size;                        /* of the next that is cut */
    struct outcome cutting;
    _Atomic bool is_heavy;                /* I4 */
    bool was_heavy;                       /* the first has been */
};

static void note_outcome(struct outcome *outcome, sdb_status status)
{
    outcome->status = status;
    if (status < SDB_OK) (void)snprintf(outcome->why, sizeof outcome->why, "%s", sdb_errmsg());
}

static sdb_status tell_outcome(const struct outcome *outcome)
{
    return outcome->status < SDB_OK ? FAIL(outcome->status, "%s", outcome->why) : outcome->status;
}

/* Is it about the statement, not about a row? Then it does not wait for the reader. */
static bool ends_all(sdb_status status)
{
    return status == SDB_CANCELLED || status == SDB_TIMEOUT;
}

/* ---- stores ------------------------------------------------------------------------------- */

static void store_init(struct store *s, struct twin *t, unsigned width)
{
    s->columns = sdb__plan_alloc(&t->planner, width, sizeof *s->columns);
    s->width = s->columns ? width : 0;
    s->texts.allocator = t->run.allocator;
}

static void store_empty(struct store *s)
{
    s->count = s->text_bytes = 0;
    sdb__arena_reset(&s->texts);
}

static void store_done(struct store *s)
{
    for (unsigned i = 0; i < s->width; i++) sdb__mem_free(s->texts.allocator, s->columns[i].values);
    sdb__arena_done(&s->texts);
}

static size_t store_bytes(const struct store *s)
{
    return s->count * (s->width * sizeof(struct value) + 1) + s->text_bytes;
}

/* Copies what `count` values point to, in one piece. */
static sdb_status keep_texts(struct store *s, struct value *values, unsigned count)
{
    size_t size = 0;
    uint8_t *to;

    for (unsigned k = 0; k < count; k++) size += value_is_bytes(&values[k]) ? values[k].size : 0;
    if (!size || MUTANT(morsel_borrows_texts)) return SDB_OK;
    s->text_bytes += size;
    to = sdb__arena_alloc(&s->texts, size);
    if (!to) return SDB_NOMEM;
    for (struct value *v = values; v < values + count; v++) {
        if (!value_is_bytes(v) || !v->size) continue;
        v->data = memcpy(to, v->data, v->size);
        to += v->size;
    }
    return SDB_OK;
}

static sdb_status store_add(struct store *s, const struct binding *bindings, unsigned from,
                            unsigned count)
{
    for (unsigned i = 0; i < s->width; i++) {
        const struct binding *b = &bindings[i];
        struct stored *column = &s->columns[i];
        struct value *to;

        TRY(sdb__mem_reserve(s->texts.allocator, &column->values, &column->capacity,
                             s->count + count, sizeof *to));
        to = column->values + s->count;
        if (b->mask)
            memcpy(to, b->values + from, count * sizeof *to);
        else
            for (unsigned k = 0; k < count; k++) to[k] = *b->values;
        TRY(keep_texts(s, to, count));
    }
    s->count += count;
    return SDB_OK;
}

/* Makes the rows from *at on an operator's batch. END. */
static sdb_status store_give(const struct store *s, size_t *at, struct op *op)
{
    op->count = s->count - *at < ROWS ? (unsigned)(s->count - *at) : ROWS;
    if (!op->count) return SDB_END;
    for (unsigned i = 0; i < s->width; i++)
        memcpy(op->bindings[i].values, s->columns[i].values + *at,
               op->count * sizeof(struct value));
    *at += op->count;
    return SDB_OK;
}

/* ---- a morsel ----------------------------------------------------------------------------- */

struct feed_op {
    struct op op;
    const struct store *of;
    size_t at;
};

static sdb_status feed_open(struct op *op)
{
    ((struct feed_op *)op)->at = 0;
    return SDB_OK;
}

static sdb_status feed_next(struct op *op, unsigned want)
{
    struct feed_op *feed = (struct feed_op *)op;

    (void)want;
    return store_give(feed->of, &feed->at, op);
}

sdb_status sdb__morsel_add(struct morsel *m, const struct binding *bindings, unsigned from,
                           unsigned count)
{
    return store_add(&m->in, bindings, from, count);
}

bool sdb__morsel_is_full(const struct morsel *m)
{
    return store_bytes(&m->in) >= MORSEL_BYTES;
}

static bool is_heavy(const struct morsel *m)
{
    return store_bytes(&m->in) + store_bytes(&m->out) > 8 * (size_t)MORSEL_BYTES;
}

/* Finds its next rows, on whatever thread (I3). */
static void work(struct morsel *m)
{
    sdb_status status = m->is_begun ? SDB_OK : op_open(m->op);

    m->is_begun = true;
    store_empty(&m->out);
    while (status == SDB_OK && store_bytes(&m->out) < MORSEL_BYTES &&
           (status = op_next(m->op, ROWS)) == SDB_OK)
        status = store_add(&m->out, m->op->bindings, 0, m->op->count);
    note_outcome(&m->outcome, status);
    if (is_heavy(m)) atomic_store(&m->of->is_heavy, true);
}

/* The pool outlives its tasks, and they have no deadline: `status` is OK. */
static void help(void *context, sdb_status status)
{
    struct morsel *m = context;

    (void)status;
    if (!atomic_load(&m->of->is_heavy)) work(m); /* else it is left for when it is wanted */
    if (atomic_exchange(&m->state, IDLE) == AWAITED) sdb__futex_wake(&m->state, 1);
}

/* On the statement's thread, whose program is asked whether it is to go on. */
static sdb_status work_here(const struct parallel *p, struct morsel *m)
{
    m->twin.run.watch = p->op->eval.run->watch;
    work(m);
    m->twin.run.watch = &m->twin.watch;
    atomic_store(&m->state, IDLE);
    return ends_all(m->outcome.status) ? tell_outcome(&m->outcome) : SDB_OK;
}

static bool is_idle(const struct morsel *m)
{
    return atomic_load_explicit(&m->state, memory_order_acquire) == IDLE;
}

/* Waits for a while for the thread that runs it. False: that goes on. */
static bool wait_for(struct morsel *m)
{
    uint32_t state = BUSY;

    for (unsigned i = 0; i < LOOKS && !is_idle(m); i++) pause_between_looks();
    if (atomic_compare_exchange_strong(&m->state, &state, AWAITED) || state == AWAITED)
        (void)sdb__futex_wait(&m->state, AWAITED, sdb__clock_now_ns() + WAIT_MS * SDB_MS_NS);
    return is_idle(m);
}

static void free_morsel(struct morsel *m)
{
    const sdb_allocator *allocator = m->twin.run.allocator;

    store_done(&m->in);
    store_done(&m->out);
    sdb__twin_done(&m->twin);
    sdb__mem_free(allocator, m);
}

/* END: the operator can have no twin. */
static sdb_status new_morsel(struct parallel *p, struct morsel **out)
{
    static const struct op_kind kind = {.name = "feed", feed_open, feed_next, sdb__op_nothing};
    const struct run *run = p->op->eval.run;
    struct morsel *m = sdb__mem_zalloc(run->allocator, 1, sizeof *m);
    struct feed_op *feed;
    sdb_status status;

    if (!m) return SDB_NOMEM;
    m->of = p;
    sdb__twin_init(&m->twin, run);
    store_init(&m->in, &m->twin, p->width);
    store_init(&m->out, &m->twin, p->op->width);
    feed = sdb__op_new(&m->twin.planner, &kind, sizeof *feed, p->width, true);
    if (feed) {
        feed->of = &m->in;
        m->op = p->how->twin(p->op, &m->twin, &feed->op);
    }
    status = m->twin.parse.status;
    if (status == SDB_OK)
        *out = m;
    else
        free_morsel(m);
    return status;
}

/* ---- all of them -------------------------------------------------------------------------- */

/* So much will be a morsel's work, if `size` was `work`; but at most four times that. */
static uint64_t fitting_size(const struct run *run, uint64_t size, uint64_t work)
{
    double factor = fmin((double)run->morsel_work / ((double)work + 1), 4);

    return (uint64_t)fmin(ceil(((double)size + 0.5) * factor), 0x1p62);
}

/* Cuts morsels, as many as there is room for, and has them worked on. */
static sdb_status hand_out(struct parallel *p)
{
    while (p->used < p->room && p->cutting.status == SDB_OK) {
        struct morsel *m = p->morsels[p->used];
        sdb_status status = SDB_OK;

        if (!m) ASIDE(status = new_morsel(p, &p->morsels[p->used]));
        if (status != SDB_OK) { /* those that there are will do */
            p->room = p->most = p->used;
            break;
        }
        m = p->morsels[p->used];
        note_outcome(&p->cutting, p->how->cut(p->op, m, m->size = p->size));
        if (ends_all(p->cutting.status)) return p->cutting.status;
        if (is_heavy(m)) p->room = 1;
        if (!m->in.count) continue;
        m->is_begun = false;
        m->outcome.status = SDB_OK;
        m->twin.run.work = 0;
        m->task = (sdb_task){.run = help, .context = m};
        atomic_store(&m->state, BUSY);
        p->used++;
        sql_count(&p->main->counters->morsels);
        ASIDE(status = sdb_workers_give(p->workers, &m->task));
        if (status != SDB_OK) TRY(work_here(p, m));
    }
    return SDB_OK;
}

/* Works on those that nobody has begun, until morsel `m` is done. */
static sdb_status await(struct parallel *p, struct morsel *m)
{
    for (unsigned i = 0; i < p->used && !is_idle(m); i++) {
        struct morsel *other = p->morsels[i];

        if (is_idle(other) || !sdb_workers_cancel(p->workers, &other->task)) continue;
        if (atomic_load(&p->is_heavy))
            atomic_store(&other->state, IDLE);
        else
            TRY(work_here(p, other));
    }
    while (!is_idle(m) && !wait_for(m)) TRY(run_check(p->op->eval.run));
    return SDB_OK;
}

/*
 * The first one has been given. There may be more of them from now on, unless rows are so large
 * that a batch is many times what a morsel should have.
 */
static void retire(struct parallel *p)
{
    struct morsel *m = p->morsels[0];
    struct run *run = p->op->eval.run;

    p->size = fitting_size(run, m->size, m->twin.run.work);
    p->room = p->room < p->most ? p->room + 1 : p->most;
    if (p->used == 1) atomic_store(&p->is_heavy, p->was_heavy);
    if (atomic_load(&p->is_heavy)) p->room = 1;
    p->was_heavy = false;
    store_empty(&m->in);
    store_empty(&m->out);
    memmove(p->morsels, p->morsels + 1, --p->used * sizeof *p->morsels);
    p->morsels[p->used] = m;
}

sdb_status sdb__parallel_next(struct parallel *p)
{
    for (;;) {
        struct morsel *m;

        if (2 * p->used <= p->room) TRY(hand_out(p)); /* several at once: threads are woken less */
        if (!p->used) return tell_outcome(&p->cutting);
        m = p->morsels[0];
        TRY(await(p, m));
        if (store_give(&m->out, &p->at, p->op) == SDB_OK) return SDB_OK;
        if (m->outcome.status < SDB_OK && !MUTANT(morsel_fails_unheard))
            return tell_outcome(&m->outcome);
        p->at = 0;
        p->was_heavy = p->was_heavy || is_heavy(m);
        if (m->outcome.status == SDB_OK && !MUTANT(morsel_not_gone_on_with))
            TRY(work_here(p, m));
        else
            retire(p);
        TRY(run_check(p->op->eval.run));
    }
}

sdb_status sdb__parallel_rest(struct run *run)
{
    for (struct parallel *p = run->parallels; p; p = p->next)
        for (unsigned i = 0; i < p->used; i++) TRY(await(p, p->morsels[i]));
    return SDB_OK;
}

void sdb__parallel_end(struct parallel *p)
{
    struct run *run = p->op->eval.run;
    struct parallel **link = &run->parallels;

    for (unsigned i = 0; i < p->used; i++) {
        struct morsel *m = p->morsels[i];

        atomic_store(&m->twin.watch.interrupted, true);
        if (!is_idle(m) && sdb_workers_cancel(p->workers, &m->task)) atomic_store(&m->state, IDLE);
    }
    for (unsigned i = 0; i < MORSELS_MOST && p->morsels[i]; i++) {
        while (!wait_for(p->morsels[i])) continue;
        free_morsel(p->morsels[i]);
    }
    while (*link != p) link = &(*link)->next;
    *link = p->next;
    sdb__mem_free(run->allocator, p);
}

void sdb__parallel_abandon(const struct run *run)
{
    for (const struct parallel *p = run->parallels; p; p = p->next)
        for (unsigned i = 0; i < MORSELS_MOST && p->morsels[i]; i++)
            sdb__txns_abort(p->morsels[i]->twin.run.txns);
}

/* Is its work that of its rows? Then the twin is its operator and the feed, and no other. */
static bool is_bounded(const struct morsel *m)
{
    return m->twin.planner.ops == m->op && !m->op->made->made;
}

static sdb_status begin(struct effort *effort, struct op *op, const struct sharing *how,
                        unsigned width)
{
    struct run *run = op->eval.run;
    sdb_workers *workers;
    struct parallel *p;
    unsigned threads;
    sdb_status status;

    if (run->memory_most < MEMORY_LEAST || run->measures) return SDB_END;
    TRY(session_scanners(run->sql, &workers));
    threads = 1 + sdb__workers_seats(workers);
    p = sdb__mem_alloc(run->allocator, sizeof *p);
    if (!p) return SDB_NOMEM;
    *p = (struct parallel){.next = run->parallels, .op = op, .how = how, .width = width,
                           .main = &run->sql->databases[DATABASE_MAIN],
                           .workers = workers, .room = run->drains ? 2 * threads : 2,
                           .most = MORSELS_EACH * threads,
                           .size = fitting_size(run, effort->size, effort->work)};
    if (p->most > MORSELS_MOST) p->most = MORSELS_MOST;
    if (p->room > p->most) p->room = p->most;
    status = new_morsel(p, &p->morsels[0]);
    if (status == SDB_OK && !run->drains && !is_bounded(p->morsels[0])) {
        free_morsel(p->morsels[0]);
        status = SDB_END;
    }
    if (status == SDB_OK)
        effort->parallel = run->parallels = p;
    else
        sdb__mem_free(run->allocator, p);
    return status;
}

void sdb__parallel_begin(struct effort *effort, struct op *op, const struct sharing *how,
                         unsigned width)
{
    ASIDE(begin(effort, op, how, width));
    effort->alone = !effort->parallel;
}
