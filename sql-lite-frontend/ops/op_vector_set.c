/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_vector_set.c: DISTINCT, UNION, INTERSECT and EXCEPT, as groupings by all columns.
 *
 * DISTINCT keeps the position of each group's first row. UNION passes both sides to one channel.
 * INTERSECT and EXCEPT count the rows of each side, in a channel of its own.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/plan/expr_effects.h"

struct set_op {
    struct stream_op base;
    const char *name;
    struct op *sides[2]; /* the second is NULL for DISTINCT */
    struct group_plan plan;
    struct group_channel channels[2];
    struct group_input counts[2];
    struct grouper *grouper;
};

static void set_close(struct op *op)
{
    struct set_op *s = (struct set_op *)op;

    sdb__stream_op_close(op);
    sdb__grouper_free(s->grouper);
    s->grouper = NULL;
}

static sdb_status add_side(struct set_op *s, unsigned side, uint64_t *morsels)
{
    struct op *input = s->sides[side];
    struct vector_stream stream;
    sdb_status status = sdb__open_stream(input, &stream);

    if (status == SDB_OK && !s->grouper)
        status = sdb__grouper_new(s->base.op.eval.run, &s->plan, &s->grouper);
    if (status == SDB_OK) {
        status = sdb__grouper_drain(s->grouper, &stream, side % s->plan.channel_count, *morsels);
        *morsels += stream.info.morsel_count;
    }
    if (sdb__op_has_vectors(input)) op_close(input);
    return status;
}

static sdb_status set_open(struct op *op)
{
    struct set_op *s = (struct set_op *)op;
    uint64_t morsels = 0;
    sdb_status status;

    set_close(op);
    if (s->plan.position_column != NO_COLUMN && s->base.root->is_distinct_unordered) {
        s->plan.position_column = NO_COLUMN;
        s->channels->width = --s->plan.layout.value_count;
    }
    status = add_side(s, 0, &morsels);
    if (status == SDB_OK && s->sides[1]) status = add_side(s, 1, &morsels);
    if (status == SDB_OK) status = sdb__grouper_finish(s->grouper, &s->base.stream);
    return sdb__stream_op_end(op, status);
}

static void set_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, "VECTOR HASH FOR ");
    sdb__text_add(to, ((const struct set_op *)op)->name);
}

static bool are_built_in(const uint8_t *collations, unsigned count)
{
    while (count && !collation_is_own(collations[count - 1])) count--;
    return !count;
}

static struct set_op *new_set_op(struct typed_query *root, struct op *left,
                                 struct group_layout layout)
{
    static const struct op_kind kind = {.name = "vector set", set_open, sdb__stream_next_rows,
                                        set_close, set_describe};
    struct set_op *s = sdb__op_new(root->planner, &kind, sizeof *s, layout.value_count, true);

    if (!s) return NULL;
    s->base.root = root;
    s->base.op.rows = left->rows;
    s->sides[0] = left;
    s->channels[0].width = s->channels[1].width = layout.value_count;
    s->plan = (struct group_plan){.layout = layout, .channels = s->channels, .channel_count = 1,
                                  .inputs = s->counts, .position_column = NO_COLUMN};
    return s;
}

struct op *sdb__vector_distinct(struct typed_query *root, struct op *input,
                                const uint8_t *collations, unsigned key_count)
{
    const struct group_layout layout = {key_count, input->width + 1, collations, 0, false};
    struct set_op *s = are_built_in(collations, key_count) ? new_set_op(root, input, layout) : NULL;

    if (!s) return NULL;
    s->name = "DISTINCT";
    s->plan.position_column = (int)input->width;
    return &s->base.op;
}

static bool is_on_both_sides(const uint8_t *counts)
{
    return get_u64(counts) && get_u64(counts + sizeof(int64_t));
}

static bool is_only_left(const uint8_t *counts) { return !get_u64(counts + sizeof(int64_t)); }

static struct op *plan_set(struct typed_query *root, struct op *const sides[2], enum compound how,
                           const uint8_t *collations)
{
    const unsigned width = sides[0]->width;
    const bool is_union = how == COMPOUND_UNION;
    const struct group_layout layout = {width, width, collations,
                                        is_union ? 0 : 2 * sizeof(int64_t), is_union};
    struct set_op *s = new_set_op(root, sides[0], layout);
    bool is_binary = true;

    if (!s) return NULL;
    s->name = is_union ? "UNION" : how == COMPOUND_EXCEPT ? "EXCEPT" : "INTERSECT";
    s->sides[1] = sides[1];
    for (unsigned i = 0; !is_union && i < 2; i++) {
        s->counts[i] = (struct group_input){{.kind = &sdb__accumulate_rows,
                                             .offset = i * sizeof(int64_t)},
                                            .channel = i, .filter = NO_COLUMN};
        s->plan.channel_count = s->plan.input_count = 2;
        s->plan.keeps = how == COMPOUND_EXCEPT ? is_only_left : is_on_both_sides;
    }
    /* In another collation, the order of a side decides which spelling stays. */
    for (unsigned i = 0; i < width; i++) is_binary &= collations[i] == ORDERED_BYTES;
    for (unsigned i = 0; is_binary && i < 2; i++) sdb__vector_ignore_order(sides[i]);
    return sdb__vector_order_by_keys(root, &s->base.op, collations, width);
}

static bool is_not_materialized(void *context, struct source *source)
{
    return !source->with ||
           (!with_is_kept(source->with) &&
            sdb__select_walk(source->with->select, is_not_materialized, NULL, context));
}

/* The standby plan opens the same sides again. A CTE with one reader may have dropped its rows. */
static bool can_repeat_sides(struct select *last)
{
    return !sdb__expr_has_side_effects(&(struct expr){.kind = EXPR_EXISTS, .select = last}) &&
           sdb__select_walk(last, is_not_materialized, NULL, NULL);
}

struct op *sdb__vector_compound(struct planner *planner, struct op *left, struct op *right,
                                struct select *last, const uint8_t *collations)
{
    const enum compound how = (enum compound)last->compound;
    struct op *const sides[2] = {left, right};
    struct op *rows = sdb__op_compound(planner, left, right, how, collations), *typed;
    struct typed_query *root;

    if (!rows || planner->p->status != SDB_OK) return NULL;
    if (!sdb__op_has_vectors(left) && !sdb__op_has_vectors(right)) return rows;
    if (how != COMPOUND_UNION_ALL && !are_built_in(collations, left->width)) {
        sdb__vector_explain_rows(planner, "COMPOUND", "a user-defined collation");
        return planner->p->status == SDB_OK ? rows : NULL;
    }
    root = sdb__plan_alloc(planner, 1, sizeof *root);
    if (!root) return NULL;
    root->planner = planner;
    root->root = root;
    root->is_repeatable = how != COMPOUND_UNION_ALL && can_repeat_sides(last);
    typed = how == COMPOUND_UNION_ALL ? sdb__vector_union_all(root, sides)
                                      : plan_set(root, sides, how, collations);
    if (!typed) return planner->p->status == SDB_OK ? rows : NULL;
    return sdb__vector_finish_compound(root, typed, rows, how == COMPOUND_UNION_ALL ? sides : NULL);
}
