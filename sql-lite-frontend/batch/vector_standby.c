/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_standby.c: the operator that switches from a typed plan to its standby of row operators.
 *
 * Row operators need less memory for some queries: they have smaller buffers, and can join by an
 * index or a nested loop. So the standby plan takes over if the typed one reports
 * VECTOR_OVER_BUDGET before it has returned a row, and has no side effects that would be repeated.
 * An error ends the statement.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/typed_query.h"

static const char standby_title[] = "RETRY WITH ROW OPERATORS";

struct group *sdb__vector_begin_standby(struct planner *planner)
{
    struct group *group = sdb__group_begin(planner, "", "");

    if (group) group->text = standby_title;
    return group;
}

bool sdb__vector_is_standby(const struct group *group)
{
    while (group && group->text != standby_title) group = group->within;
    return group != NULL;
}

struct retry_op {
    struct op op;
    struct typed_query *query;
    struct op *typed, *standby, *current;
    struct op *sides[2]; /* of a UNION ALL; otherwise NULL */
    bool has_returned;
};

/* Whether the standby plan should run after this result of the typed one. If so, switches to it. */
static bool should_retry(struct retry_op *r, sdb_status status)
{
    if (status != VECTOR_OVER_BUDGET || r->has_returned || !r->query->is_repeatable) return false;
    assert(r->current == r->typed);
    op_close(r->typed);
    r->current = r->standby;
    r->standby->most = r->op.most;
    return true;
}

static sdb_status open_typed(struct retry_op *r)
{
    r->current = r->typed;
    r->has_returned = false;
    r->typed->most = r->op.most;
    return op_open(r->typed);
}

static sdb_status retry_open(struct op *op)
{
    struct retry_op *r = (struct retry_op *)op;
    sdb_status status;

    /* Its sides return rows as they are asked for, and have their own standby plans. */
    if (r->sides[0]) {
        r->current = r->standby;
        r->standby->most = op->most;
        return op_open(r->standby);
    }
    status = open_typed(r);
    return should_retry(r, status) ? op_open(r->standby) : status_without_standby(status);
}

static sdb_status retry_next(struct op *op, unsigned want)
{
    struct retry_op *r = (struct retry_op *)op;
    sdb_status status = op_next(r->current, want);

    if (should_retry(r, status)) {
        TRY(op_open(r->standby));
        status = op_next(r->standby, want);
    }
    TRY(status_without_standby(status));
    r->has_returned = true;
    sdb__op_copy(op, r->current);
    return SDB_OK;
}

static void retry_close(struct op *op) { op_close(((struct retry_op *)op)->typed); }

static const struct op_kind retry_kind = {.name = "vector retry", retry_open, retry_next,
                                          retry_close};

static struct op *new_retry_op(struct typed_query *query, struct op *typed, struct op *standby)
{
    struct retry_op *r = sdb__op_new(query->planner, &retry_kind, sizeof *r, typed->width, true);

    if (!r) return NULL;
    r->query = query;
    r->typed = typed;
    r->standby = standby;
    r->op.rows = standby->rows;
    return &r->op;
}

struct op *sdb__vector_finish(struct typed_query *query, struct op *typed, struct op *standby)
{
    if (!typed || !standby || !sdb__vector_plan_storage(query)) return NULL;
    return new_retry_op(query, typed, standby);
}

struct op *sdb__vector_finish_compound(struct typed_query *root, struct op *typed, struct op *rows,
                                       struct op *const *sides)
{
    struct op *op = new_retry_op(root, typed, rows);

    for (unsigned i = 0; op && sides && i < 2; i++) ((struct retry_op *)op)->sides[i] = sides[i];
    return op;
}

unsigned sdb__vector_side_count(const struct op *op)
{
    unsigned count = 1;

    for (; op->kind == &retry_kind && ((const struct retry_op *)op)->sides[0]; count++)
        op = ((const struct retry_op *)op)->sides[0];
    return count;
}

bool sdb__op_has_vectors(const struct op *op)
{
    return op_is_stream(op->kind == &retry_kind ? ((const struct retry_op *)op)->typed : op);
}

void sdb__vector_ignore_order(struct op *op)
{
    const struct retry_op *r = op->kind == &retry_kind ? (const struct retry_op *)op : NULL;
    const struct select *core = r ? r->query->core : NULL; /* NULL for a compound */

    if (!r || !op_is_stream(r->typed)) return;
    for (unsigned i = 0; i < 2 && r->sides[i]; i++) sdb__vector_ignore_order(r->sides[i]);
    if (!core || (!core->windowed && !core->distinct)) r->query->is_unordered = true;
    if (core && (!core->order.count || core->before)) r->query->is_distinct_unordered = true;
}

sdb_status sdb__open_stream(struct op *op, struct vector_stream *out)
{
    struct retry_op *r = op->kind == &retry_kind ? (struct retry_op *)op : NULL;
    sdb_status status;

    *out = sdb__stream_of_rows(op);
    if (!sdb__op_has_vectors(op)) return SDB_OK;
    op->most = 0;
    status = r ? open_typed(r) : op_open(op);
    if (status == SDB_OK) *out = ((const struct stream_op *)(r ? r->typed : op))->stream;
    if (!r) return status;
    if (!should_retry(r, status)) return status_without_standby(status);
    *out = sdb__stream_of_rows(r->standby);
    return SDB_OK;
}

bool sdb__op_gives_vectors(const struct op *op)
{
    const struct retry_op *r = op->kind == &retry_kind ? (const struct retry_op *)op : NULL;

    return r ? op_is_stream(r->typed) && r->current == r->typed && r->has_returned
             : op_is_stream(op);
}

sdb_status sdb__op_next_vectors(struct op *op, const struct vector **out_columns,
                                struct selection *out)
{
    if (!sdb__op_gives_vectors(op)) return SDB_NOTFOUND;
    if (!op_is_stream(op)) op = ((struct retry_op *)op)->typed;
    return status_without_standby(sdb__stream_next_vectors(op, out_columns, out));
}
