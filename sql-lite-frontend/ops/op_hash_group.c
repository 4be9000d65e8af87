/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_hash_group.c: the operator that passes its inputs to a grouper.
 *
 * It serves GROUP BY over row operators, and DISTINCT and set operations as groupings by all
 * columns. DISTINCT keeps the position of each group's first row. UNION passes both sides to one
 * channel. INTERSECT and EXCEPT count the rows of each side, in a channel of its own.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/few_rows.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/ops/sort_input.h"
#include "sql-lite-frontend/ops/vector_operators.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/connection.h"

struct set_op {
    struct stream_op base;
    const char *name; /* for EXPLAIN; NULL: it has no line */
    struct op *sides[2]; /* the second only for a set operation */
    struct group_plan plan;
    struct group_channel channels[2];
    struct group_input counts[2];
    struct grouper *grouper;
    struct few_rows *few; /* of each side, then of the result; NULL: a grouper takes all rows */
};

static void set_close(struct op *op)
{
    struct set_op *s = (struct set_op *)op;

    sdb__stream_op_close(op);
    sdb__grouper_free(s->grouper);
    s->grouper = NULL;
    sdb__arena_reset(&op->eval.texts);
}

/* How far an operator has read its sides. */
struct set_progress {
    unsigned few_sides; /* the first so many are in `few`, and have not gone to a grouper */
    uint64_t morsels;
    uint64_t memory_left; /* before the first row was read */
};

/* Creates the grouper, and gives it the side that had few rows, if there was one. */
static sdb_status start_grouper(struct set_op *s, const struct set_progress *progress)
{
    TRY(sdb__grouper_new(s->base.op.eval.run, &s->plan, progress->memory_left, &s->grouper));
    if (!progress->few_sides) return SDB_OK;
    const struct vector_stream first = sdb__few_rows_stream(&s->few[0]);

    return sdb__grouper_drain(s->grouper, &first, 0, 0);
}

static sdb_status read_side(struct set_op *s, unsigned side, struct set_progress *progress)
{
    const unsigned channel = side % s->plan.channel_count;
    struct eval *eval = &s->base.op.eval;
    struct vector_stream stream;

    TRY(sdb__open_stream(s->sides[side], &stream));
    const uint64_t first_morsel = progress->morsels;

    progress->morsels += stream.info.morsel_count;
    if (!side) progress->memory_left = run_memory_left(eval->run);
    if (s->few && !s->grouper) {
        const sdb_status status = sdb__few_rows_read(&s->few[side], &stream,
                                                     s->plan.channels[channel].width, &eval->texts);

        progress->few_sides += status == SDB_OK;
        if (status != SDB_END) return status;
    }
    if (!s->grouper) TRY(start_grouper(s, progress));
    return sdb__grouper_drain(s->grouper, &stream, channel, first_morsel);
}

static sdb_status add_side(struct set_op *s, unsigned side, struct set_progress *progress)
{
    const sdb_status status = read_side(s, side, progress);

    close_stream(s->sides[side]);
    return status;
}

static sdb_status finish_sides(struct set_op *s, const struct set_progress *progress)
{
    if (s->grouper) return sdb__grouper_finish(s->grouper, &s->base.stream);
    return sdb__few_rows_group(&s->plan, s->few, progress->few_sides, &s->base.op.eval,
                               &s->few[progress->few_sides], &s->base.stream);
}

static sdb_status set_open(struct op *op)
{
    struct set_op *s = (struct set_op *)op;
    struct set_progress progress = {0};
    sdb_status status;

    set_close(op);
    if (s->plan.position_column != NO_COLUMN && s->base.root->is_distinct_unordered) {
        s->plan.position_column = NO_COLUMN;
        s->channels->width = --s->plan.layout.value_count;
    }
    status = add_side(s, 0, &progress);
    if (status == SDB_OK && s->sides[1]) status = add_side(s, 1, &progress);
    if (status == SDB_OK) status = finish_sides(s, &progress);
    return sdb__stream_op_end(op, status);
}

static void set_describe(const struct op *op, struct sql_text *to)
{
    const struct set_op *s = (const struct set_op *)op;

    if (s->name) sdb__text_add(to, s->name);
}

static bool are_built_in(const uint8_t *collations, unsigned count)
{
    while (count && !collation_is_own(collations[count - 1])) count--;
    return !count;
}

static struct set_op *new_set_op(struct planner *planner, struct op *left,
                                 struct group_layout layout, unsigned result_count)
{
    static const struct op_kind kind = {.name = "hash group", set_open, sdb__stream_next_rows,
                                        set_close, set_describe};
    struct set_op *s = sdb__op_new(planner, &kind, sizeof *s, layout.value_count + result_count,
                                   true);

    if (!s) return NULL;
    s->base.op.rows = left->rows;
    s->sides[0] = left;
    s->channels[0].width = s->channels[1].width = layout.value_count;
    s->plan = (struct group_plan){.layout = layout, .channels = s->channels, .channel_count = 1,
                                  .inputs = s->counts, .position_column = NO_COLUMN,
                                  .keeps_table = planner->retry.is_second_plan};
    planner->retry.holds_rows |= !planner->retry.is_second_plan && !sdb__run_has_file(planner->run);
    return s;
}

/* Call this when the plan and the sides are complete. */
static void allow_few_rows(struct planner *planner, struct set_op *s)
{
    if (session_optimizes(planner->run->sql, OPTIMIZE_FEW_ROWS) &&
        sdb__few_rows_can_group(&s->plan))
        s->few = sdb__plan_alloc(planner, s->sides[1] ? 3 : 2, sizeof *s->few);
}

struct op *sdb__vector_distinct(struct typed_query *root, struct op *input,
                                const uint8_t *collations, unsigned key_count)
{
    const struct group_layout layout = {key_count, input->width + 1, collations, 0, false};
    struct set_op *s =
        are_built_in(collations, key_count) ? new_set_op(root->planner, input, layout, 0) : NULL;

    if (!s) return NULL;
    s->base.root = root;
    s->name = "VECTOR HASH FOR DISTINCT";
    s->plan.position_column = (int)input->width;
    return &s->base.op;
}

struct op *sdb__op_hash_group(struct planner *planner, struct op *input,
                              const struct group_plan *plan)
{
    struct set_op *s = input ? new_set_op(planner, input, plan->layout, plan->result_count) : NULL;

    if (!s) return NULL;
    s->name = "HASH FOR GROUP BY";
    s->plan = *plan;
    s->plan.keeps_table = planner->retry.is_second_plan;
    s->base.op.rows = input->rows / 10 + 1;
    allow_few_rows(planner, s);
    return sdb__vector_order_by_keys(planner, &s->base.op, plan->layout.collations,
                                     plan->layout.key_count);
}

/* ---- set operations ----------------------------------------------------------------------- */

static bool is_on_both_sides(const uint8_t *counts)
{
    return get_u64(counts) && get_u64(counts + sizeof(int64_t));
}

static bool is_only_left(const uint8_t *counts) { return !get_u64(counts + sizeof(int64_t)); }

/* Groups by the first layout.key_count columns of both sides. */
static struct op *plan_set(struct planner *planner, struct op *const sides[2], enum compound how,
                           struct group_layout layout)
{
    static const char *const names[] = {[COMPOUND_UNION] = "VECTOR HASH FOR UNION",
                                        [COMPOUND_EXCEPT] = "VECTOR HASH FOR EXCEPT",
                                        [COMPOUND_INTERSECT] = "VECTOR HASH FOR INTERSECT"};
    const bool is_union = how == COMPOUND_UNION;
    bool is_binary = layout.key_count == layout.value_count;
    struct set_op *s;

    /* In another collation, the order of a side decides which spelling stays. */
    for (unsigned i = 0; i < layout.key_count; i++)
        is_binary &= layout.collations[i] == ORDERED_BYTES;
    /*
     * As in SQLite, UNION keeps the first spelling of the right side, or else of the left one.
     * Reading the right side first holds it while the left one runs, so that is done only where
     * spellings differ by more than 1 and 1.0.
     */
    const unsigned first = is_union && !is_binary;

    layout.keeps_last = is_union && is_binary;
    layout.state_size = is_union ? 0 : 2 * sizeof(int64_t);
    s = sides[0] && sides[1] ? new_set_op(planner, sides[first], layout, 0) : NULL;
    if (!s) return NULL;
    s->sides[1] = sides[!first];
    s->base.op.rows += s->sides[1]->rows;
    if (sdb__op_has_vectors(sides[0]) || sdb__op_has_vectors(sides[1])) {
        s->name = names[how];
        s->base.root = sdb__plan_alloc(planner, 1, sizeof *s->base.root); /* for `is_unordered` */
    }
    for (unsigned i = 0; !is_union && i < 2; i++) {
        s->counts[i] = (struct group_input){{.kind = &sdb__accumulate_rows,
                                             .offset = i * sizeof(int64_t)},
                                            .channel = i, .filter = NO_COLUMN};
        s->plan.channel_count = s->plan.input_count = 2;
        s->plan.keeps = how == COMPOUND_EXCEPT ? is_only_left : is_on_both_sides;
    }
    allow_few_rows(planner, s);
    for (unsigned i = 0; is_binary && i < 2; i++) sdb__vector_ignore_order(sides[i]);
    return sdb__vector_order_by_keys(planner, &s->base.op, layout.collations, layout.key_count);
}

/* The columns of `input` that `orders` name, and then its first `count` columns. */
static struct op *reorder_columns(struct planner *planner, struct op *input,
                                  const struct order *orders, unsigned order_count, unsigned count)
{
    struct code **codes = sdb__plan_alloc(planner, order_count + count, sizeof(struct code *));

    for (unsigned i = 0; codes && input && i < order_count + count; i++)
        codes[i] = sdb__code_of_column(
            planner, &input->bindings[i < order_count ? orders[i].column : i - order_count]);
    return planner->p->status == SDB_OK
               ? sdb__op_project(planner, input, codes, order_count + count) : NULL;
}

/* With a user-defined collation, the groups have collation keys, and then the columns. */
static struct op *plan_collated_set(struct planner *planner, struct op *sides[2], enum compound how,
                                    const uint8_t *collations)
{
    const unsigned width = sides[0]->width;
    struct order *orders = sdb__plan_alloc(planner, width, sizeof *orders);
    uint8_t *built_in = sdb__plan_alloc(planner, width, 1);
    struct op *op;

    if (!orders || !built_in) return NULL;
    for (unsigned side = 0; side < 2; side++) {
        for (unsigned i = 0; i < width; i++)
            orders[i] = (struct order){.column = i, .collation = collations[i]};
        op = sdb__op_collation_keys(planner, sides[side], orders, width);
        sides[side] = reorder_columns(planner, op, orders, width, width);
    }
    for (unsigned i = 0; i < width; i++) {
        built_in[i] = orders[i].collation;
        orders[i].column = width + i;
    }
    op = plan_set(planner, sides, how, (struct group_layout){width, 2 * width, built_in, 0, false});
    return reorder_columns(planner, op, orders, width, 0);
}

struct op *sdb__op_compound(struct planner *planner, struct op *left, struct op *right,
                            enum compound kind, const uint8_t *collations)
{
    struct op *sides[2] = {left, right}, *op;

    if (kind == COMPOUND_UNION_ALL) return sdb__op_union_all(planner, left, right);
    if (!left || !right || !collations) return NULL;
    op = are_built_in(collations, left->width)
             ? plan_set(planner, sides, kind,
                        (struct group_layout){left->width, left->width, collations, 0, false})
             : plan_collated_set(planner, sides, kind, collations);
    if (op) sdb__op_name(op, left);
    return op;
}
