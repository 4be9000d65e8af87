/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_group.c: GROUP BY, and functions of many rows.
 *
 * Idea: a group is found by its keys as bytes; its state lies in one piece: what the functions have
 *   gathered, then the values of its keys and of columns that are neither. Groups are given in the
 *   order of their keys. Without keys there is one group, whether there are rows or not.
 * When the statement's memory is short, rows of further groups wait in the database file (spool.h)
 *   until those that are there have been given. They come back in the order of their keys, so that
 *   groups can be given and forgotten whenever there are enough.
 *   Rows that come in that order anyway are grouped so from the start (streaming aggregation).
 *   Further values of a DISTINCT wait in the file, too, where those that are the same meet.
 * Not here: a state that is larger than the memory by itself, as group_concat's of very many.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/ordered_call.h"
#include "sql-lite-frontend/exec/spillset.h"
#include "sql-lite-frontend/exec/twin.h"

#define LATER SIZE_MAX /* as the number of a group */
enum { NEAR_GROUPS = 32768 }; /* so many stay in the processor's caches */
enum { STREAMED = 256 }; /* most groups that are given together, of rows that come in order */

struct group_op {
    struct op op;
    struct op *child;
    struct grouping by;
    uint32_t *offsets;     /* of each function's state in a group's */
    uint32_t size;         /* of a group's */
    bool *follows;         /* min and max: bare columns are of the rows that they take */
    bool any_follows;
    struct keyset keys;
    struct spillset seen;  /* for DISTINCT: group and function, and value; in the file with: */
    struct value *waiting; /* a call that may have to wait: call_number, arguments, ORDER BY */
    struct binding *columns; /* to those */
    unsigned waiting_width;
    struct ordered_calls ordered;
    struct arena told;     /* what functions make of those, until the next batch */
    uint8_t **groups;
    size_t capacity, made;
    struct arena arena;    /* groups, and what their states point to */
    uint64_t counted;
    struct buffer key;
    uint32_t *order;
    size_t at;
    struct spool later;    /* rows of groups that had no room */
    bool is_later, is_over; /* they are being read; there are no more rows at all */
    unsigned streamed;     /* so many this time: few at first, for no more may be wanted */
    unsigned row;          /* of the child's batch, the next one */
    bool repeats[ROWS];    /* of its rows, those that are of the same group as the one before */
};

static uint32_t state_size(const struct aggregate *f)
{
    return (f->function->state + 7u) & ~7u;
}

static struct value *values_of(const struct group_op *g, size_t group)
{
    return (struct value *)(g->groups[group] + g->size) - g->by.key_count - g->by.bare_count;
}

static struct call call_of(struct group_op *g, unsigned i)
{
    const struct aggregate *f = &g->by.aggregates[i];

    return (struct call){g->op.eval.run, f->order_count ? &g->told : &g->arena, f->collation,
                         f->function};
}

/* Ends what functions have gathered that nobody asked for. */
static void drop_states(struct group_op *g)
{
    for (unsigned i = 0; i < g->by.count; i++) {
        const struct call call = call_of(g, i);

        for (size_t k = 0; call.function->drop && k < g->made; k++)
            call.function->drop(&call, g->groups[k] + g->offsets[i]);
    }
    g->made = 0;
}

static void forget_groups(struct group_op *g)
{
    struct run *run = g->op.eval.run;

    drop_states(g);
    sdb__keyset_done(&g->keys, run);
    sdb__spillset_done(&g->seen, run);
    sdb__ordered_done(&g->ordered, run);
    sdb__arena_done(&g->told);
    sdb__mem_free(run->allocator, g->groups);
    sdb__mem_free(run->allocator, g->order);
    g->groups = NULL;
    g->order = NULL;
    g->capacity = 0;
    sdb__arena_done(&g->arena);
    g->arena = g->told = (struct arena){.allocator = run->allocator};
    run->memory -= g->counted;
    g->counted = 0;
}

static void group_close(struct op *op)
{
    struct group_op *g = (struct group_op *)op;

    forget_groups(g);
    sdb__buffer_done(op->eval.run->allocator, &g->key);
    sdb__spool_done(&g->later);
    g->is_later = g->is_over = false;
    g->row = g->child->count = 0;
}

static sdb_status new_group(struct group_op *g, size_t number)
{
    struct run *run = g->op.eval.run;
    uint8_t *group = sdb__arena_alloc(&g->arena, g->size);

    if (!group) return SDB_NOMEM;
    TRY(sdb__mem_reserve(run->allocator, &g->groups, &g->capacity, number + 1, sizeof *g->groups));
    g->groups[number] = memset(group, 0, g->size);
    g->made = number + 1;
    return SDB_OK;
}

/* Keeps the values of some columns as a group's, from value number `first` on. */
static sdb_status take_values(struct group_op *g, size_t group, unsigned first,
                              struct code *const *codes, unsigned count, unsigned row)
{
    struct value *values = values_of(g, group) + first;

    for (unsigned i = 0; i < count; i++) {
        values[i] = *code_at(codes[i], row);
        TRY(sdb__value_keep(&g->arena, &values[i]));
    }
    return SDB_OK;
}

static sdb_status hold(struct group_op *g)
{
    return sdb__run_hold(g->op.eval.run, &g->counted,
                         g->arena.used_bytes + g->capacity * sizeof *g->groups);
}

/* Bytes of all that is kept of groups. */
static uint64_t held(const struct group_op *g)
{
    return g->counted + g->keys.counted + g->seen.keys.counted;
}

/* One number for a function of a group. */
static int64_t call_number(const struct group_op *g, unsigned function, size_t group)
{
    return (int64_t)group * g->by.count + function;
}

/* Has g->waiting be a function's call for a row. */
static void note_call(struct group_op *g, unsigned function, size_t group, unsigned row)
{
    const struct aggregate *f = &g->by.aggregates[function];
    unsigned count = f->arg_count + f->order_count;

    g->waiting[0] = value_int(call_number(g, function, group));
    for (unsigned k = 0; 1 + k < g->waiting_width; k++)
        g->waiting[1 + k] = k < count ? *code_at(f->args[k], row) : value_null();
}

/* Has that call wait for its turn. */
static sdb_status wait_in_order(struct group_op *g, unsigned function, size_t group)
{
    uint8_t room[8];
    sdb_slice key = g->by.key_count ? sdb__keyset_key(&g->keys, group, room) : (sdb_slice){NULL, 0};

    return sdb__ordered_wait(&g->ordered, g->op.eval.run, key, function,
                             &g->by.aggregates[function], g->columns);
}

/* Makes the calls that have waited. */
static sdb_status catch_up(struct group_op *g)
{
    const struct value *values, *args[ARGS_MOST];
    sdb_status status;
    sdb_slice key;

    sdb__keyset_done(&g->seen.keys, g->op.eval.run);
    for (unsigned n = 1; (status = sdb__spool_next(&g->seen.more, &key, &values)) == SDB_OK; n++) {
        unsigned i = (unsigned)(values[0].i % g->by.count), count = g->by.aggregates[i].arg_count;
        size_t group = (size_t)(values[0].i / g->by.count);
        const struct call call = call_of(g, i);

        memcpy(g->waiting, values, g->waiting_width * sizeof *values);
        for (unsigned k = 0; k < count; k++) args[k] = &values[1 + k];
        if (g->by.aggregates[i].order_count)
            TRY(wait_in_order(g, i, group));
        else
            TRY(call.function->step(&call, g->groups[group] + g->offsets[i], args, count));
        TRY(hold(g));
        if (n % ROWS == 0) TRY(run_check(call.run));
    }
    sdb__spool_done(&g->seen.more);
    return status == SDB_END ? SDB_OK : status;
}

/* DISTINCT: is the call that was noted to be made now? */
static sdb_status is_new_value(struct group_op *g, unsigned function, bool *out_new)
{
    const struct aggregate *f = &g->by.aggregates[function];
    struct buffer *key = &g->seen.key;
    struct run *run = g->op.eval.run;

    TRY(sdb__buffer_reserve(run->allocator, key, VARINT_MAX));
    key->size = sdb__varint_put(key->data, (uint64_t)g->waiting[0].i);
    for (unsigned i = 0; i < (f->has_key ? 1 : f->arg_count); i++)
        TRY(collate_key(run, key, &g->waiting[1 + i],
                        i == f->function->compares_second ? f->collation : ORDERED_BYTES));
    return sdb__spillset_add(&g->seen, run, g->counted + g->keys.counted, g->columns,
                             g->waiting_width, 0, out_new);
}

/* Tells a function of a row. *out_passed, of the last min or max: it has a better one already. */
static sdb_status step(struct group_op *g, unsigned i, size_t group, unsigned row, bool *out_passed)
{
    const struct aggregate *f = &g->by.aggregates[i];
    const struct call call = call_of(g, i);
    void *state = g->groups[group] + g->offsets[i];
    const struct value *args[ARGS_MOST];
    struct value before;
    bool is_new = true;

    if (f->filter && sdb__value_truth(code_at(f->filter, row)) != 1) {
        *out_passed = *out_passed || g->follows[i];
        return SDB_OK;
    }
    for (unsigned k = 0; k < f->arg_count; k++) args[k] = code_at(f->args[k], row);
    if (f->distinct || f->order_count) note_call(g, i, group, row);
    if (f->distinct && !g->follows[i] && args[0]->type != VALUE_NULL)
        TRY(is_new_value(g, i, &is_new));
    if (!is_new) return SDB_OK;
    if (f->order_count) return wait_in_order(g, i, group);
    if (!g->follows[i]) return f->function->step(&call, state, args, f->arg_count);
    memcpy(&before, state, sizeof before); /* min and max begin with their value */
    TRY(f->function->step(&call, state, args, f->arg_count));
    *out_passed = before.type != VALUE_NULL && memcmp(&before, state, sizeof before) == 0;
    return SDB_OK;
}

static sdb_status make_key(struct group_op *g, unsigned row)
{
    g->key.size = 0;
    for (unsigned i = 0; i < g->by.key_count; i++)
        TRY(collate_key(g->op.eval.run, &g->key, code_at(g->by.keys[i], row), g->by.collations[i]));
    return SDB_OK;
}

/* Is there no room for the group whose key was made? */
static bool has_no_room(const struct group_op *g)
{
    const struct run *run = g->op.eval.run;
    /* once a group has rows in the file, all that are new have, though others have let go since */
    bool full = g->by.streams ? g->keys.count >= (run_is_tight(run) ? 1 : g->streamed)
                              : (!g->is_later && g->later.sorter) ||
                                    (run_is_tight(run) && run_is_short(run, held(g)));

    return full && sdb__keyset_find(&g->keys, g->key.data, g->key.size) == SIZE_MAX;
}

/*
 * The group of a row, made if need be; LATER: it waits in the file. *out_full: it was not taken,
 * for groups have to be given before there is room for it.
 */
static sdb_status find_group(struct group_op *g, unsigned row, size_t *out_group, bool *out_new,
                             bool *out_full)
{
    struct run *run = g->op.eval.run;

    *out_group = 0;
    if (g->by.key_count) {
        TRY(make_key(g, row));
        if (has_no_room(g)) {
            *out_group = LATER;
            *out_full = g->is_later || g->by.streams;
            return *out_full ? SDB_OK
                             : sdb__spool_add(&g->later, run, (sdb_slice){g->key.data, g->key.size},
                                              g->child->bindings, g->child->width, row);
        }
        TRY(sdb__keyset_add(&g->keys, run, g->key.data, g->key.size, out_group, out_new));
        if (*out_new) {
            TRY(new_group(g, *out_group));
            TRY(take_values(g, *out_group, 0, g->by.keys, g->by.key_count, row));
            TRY(hold(g));
        }
    } else {
        *out_new = g->at++ == 0;
    }
    return SDB_OK;
}

static inline bool is_identical(const struct value *v, const struct value *other)
{
    if (v->type != other->type) return false;
    if (!value_is_bytes(v)) return v->type == VALUE_NULL || v->i == other->i;
    return v->size == other->size && compare_bytes(v->data, v->size, other->data, v->size) == 0;
}

/* Which rows of the batch have the group of the one before, as far as can be seen at once. */
static void find_repeats(struct group_op *g)
{
    const unsigned count = g->child->count;

    memset(g->repeats, g->by.key_count != 0, sizeof g->repeats);
    g->repeats[0] = false;
    for (unsigned i = 0; i < g->by.key_count; i++) {
        const struct value *v = g->by.keys[i]->out;

        if (!g->by.keys[i]->mask) continue; /* it is the same for all */
        for (unsigned row = 1; row < count; row++)
            g->repeats[row] = g->repeats[row] && is_identical(&v[row], &v[row - 1]);
    }
}

/* Where groups are very many, has the places of the batch's waited for together. */
static sdb_status foresee_groups(struct group_op *g)
{
    if (g->keys.count < NEAR_GROUPS) return SDB_OK;
    for (unsigned i = 0; i < g->by.key_count; i++)
        if (collation_is_own(g->by.collations[i])) return SDB_OK; /* whose keys take long to make */
    for (unsigned row = 0; row < g->child->count; row++) {
        if (g->repeats[row]) continue;
        TRY(make_key(g, row));
        sdb__keyset_look(&g->keys, g->key.data, g->key.size);
    }
    return SDB_OK;
}

static sdb_status take_bare(struct group_op *g, size_t group, unsigned row)
{
    return take_values(g, group, g->by.key_count, g->by.bare, g->by.bare_count, row);
}

/* Tells a function of rows, each of a group. */
static sdb_status step_all(struct group_op *g, unsigned i, const size_t *groups,
                           const uint16_t *rows, unsigned count)
{
    const struct aggregate *f = &g->by.aggregates[i];
    void *states[ROWS];
    bool ignored = false;

    if (f->function->steps && !f->filter && !f->distinct && !f->order_count) {
        for (unsigned k = 0; k < count; k++) states[k] = g->groups[groups[k]] + g->offsets[i];
        f->function->steps(states, f->arg_count ? f->args[0] : NULL, rows, count);
        return SDB_OK;
    }
    for (unsigned k = 0; k < count; k++) TRY(step(g, i, groups[k], rows[k], &ignored));
    return SDB_OK;
}

/* Adds the batch to the only group, which has had its first row. */
static sdb_status add_batch(struct group_op *g)
{
    static const size_t only[ROWS];

    for (unsigned i = 0; i < g->by.count; i++)
        TRY(step_all(g, i, only, sdb__all_rows, g->child->count));
    g->row = g->child->count;
    return hold(g);
}

/* Groups the batch from g->row on; *out_full as find_group has it. */
static sdb_status add_rows(struct group_op *g, bool *out_full)
{
    size_t groups[ROWS];
    uint16_t rows[ROWS];
    unsigned count = 0;

    if (!g->by.key_count && g->at && !g->any_follows) return add_batch(g);
    while (g->row < g->child->count) {
        bool is_new = false, passed = false;

        if (count && rows[count - 1] + 1u == g->row && g->repeats[g->row])
            groups[count] = groups[count - 1];
        else
            TRY(find_group(g, g->row, &groups[count], &is_new, out_full));
        if (*out_full) break;
        rows[count] = (uint16_t)g->row++;
        if (groups[count] == LATER) continue;
        if (g->any_follows) /* what a row's other columns give depends on whether it is the best */
            for (unsigned i = 0; i < g->by.count; i++)
                TRY(step(g, i, groups[count], rows[count], &passed));
        if (is_new || (g->any_follows && !passed)) TRY(take_bare(g, groups[count], rows[count]));
        count++;
    }
    for (unsigned i = 0; i < g->by.count && !g->any_follows; i++)
        TRY(step_all(g, i, groups, rows, count));
    return hold(g);
}

static sdb_status run_codes(struct group_op *g)
{
    struct eval *e = &g->op.eval;
    unsigned count = g->child->count;

    sdb__arena_reset(&e->texts);
    for (unsigned i = 0; i < g->by.key_count; i++)
        TRY(code_run(g->by.keys[i], e, sdb__all_rows, count));
    find_repeats(g);
    for (unsigned i = 0; i < g->by.bare_count; i++)
        TRY(code_run(g->by.bare[i], e, sdb__all_rows, count));
    for (unsigned i = 0; i < g->by.count; i++) {
        const struct aggregate *f = &g->by.aggregates[i];

        if (f->filter) TRY(code_run(f->filter, e, sdb__all_rows, count));
        for (unsigned k = 0; k < f->arg_count + f->order_count; k++)
            TRY(code_run(f->args[k], e, sdb__all_rows, count));
    }
    return SDB_OK;
}

/* An empty grouping set has a group even if there are no rows. */
static sdb_status add_totals(struct group_op *g)
{
    const size_t terms = g->by.key_count - 1;
    size_t group;
    bool is_new;

    for (unsigned set = 0; set < g->by.set_count; set++) {
        if (memchr(&g->by.sets[set * terms], true, terms)) continue;
        TRY(sdb__keyset_add(&g->keys, g->op.eval.run, &set, sizeof set, &group, &is_new));
        TRY(new_group(g, group));
        values_of(g, group)[terms] = value_int(set);
    }
    return SDB_OK;
}

/* Groups rows until there are no more, or no more room. */
static sdb_status gather(struct group_op *g)
{
    bool full = false;
    sdb_status status;

    g->at = 0;
    g->streamed = g->streamed < STREAMED ? 4 * g->streamed : STREAMED;
    while (!full) {
        if (g->row == g->child->count) {
            status = g->is_later     ? spool_fill(&g->later, g->child)
                     : g->by.streams ? op_next(g->child, ROWS) : op_drain(g->child);
            g->row = 0;
            if (status == SDB_END) {
                g->child->count = 0;
                g->is_over = g->is_later || !g->later.sorter ||
                             MUTANT(group_without_room_forgotten);
                g->is_later = true;
                break;
            }
            TRY(status);
            TRY(run_codes(g));
            TRY(foresee_groups(g));
        }
        TRY(add_rows(g, &full));
    }
    g->at = 0;
    if (g->by.sets && !g->keys.count && !g->later.sorter) TRY(add_totals(g));
    if (g->seen.more.sorter) TRY(catch_up(g));
    TRY(sdb__ordered_sort(&g->ordered));
    if (!g->by.key_count || g->by.streams) return SDB_OK; /* a stream may be descending */
    return sdb__keyset_order(&g->keys, g->op.eval.run->allocator, &g->order);
}

static sdb_status group_open(struct op *op)
{
    struct group_op *g = (struct group_op *)op;

    group_close(op);
    g->streamed = 1;
    if (!g->by.key_count) TRY(new_group(g, 0));
    TRY(op_open(g->child));
    return gather(g);
}

static sdb_status give_group(struct group_op *g, size_t group)
{
    const struct value *values = values_of(g, group);
    struct op *op = &g->op;
    unsigned at = 0;

    for (unsigned i = 0; i < g->by.key_count; i++)
        op->bindings[at++].values[op->count] = values[i];
    for (unsigned i = 0; i < g->by.count; i++) {
        const struct call call = call_of(g, i);
        struct value out = value_null();

        if (g->by.aggregates[i].order_count)
            TRY(sdb__ordered_tell(&g->ordered, call_number(g, i, group), &call,
                                  g->by.aggregates[i].arg_count, g->groups[group] + g->offsets[i]));
        TRY(call.function->finish(&call, g->groups[group] + g->offsets[i], &out));
        op->bindings[at++].values[op->count] = out;
    }
    for (unsigned i = 0; i < g->by.bare_count; i++)
        op->bindings[at++].values[op->count] = values[g->by.key_count + i];
    op->count++;
    return SDB_OK;
}

static sdb_status group_next(struct op *op, unsigned want)
{
    struct group_op *g = (struct group_op *)op;
    size_t count = g->by.key_count ? g->keys.count : 1;

    (void)want;
    if (g->at == count && !g->is_over) {
        forget_groups(g);
        TRY(gather(g));
        count = g->keys.count;
    }
    sdb__arena_reset(&g->told);
    for (op->count = 0; op->count < ROWS && g->at < count; g->at++) {
        if (op->count && g->told.used_bytes > op->eval.run->memory_most / 16) break;
        TRY(give_group(g, g->order ? g->order[g->at] : g->at));
    }
    if (op->count) return SDB_OK;
    if (run_is_tight(op->eval.run)) {
        forget_groups(g);
        sdb__spool_done(&g->later);
        g->at = g->by.key_count ? 0 : 1; /* it is over still */
    }
    return SDB_END;
}

static void group_describe(const struct op *op, struct sql_text *to)
{
    const struct group_op *g = (const struct group_op *)op;

    sdb__text_add(to, !g->by.key_count ? "AGGREGATE"
                      : g->by.streams  ? "STREAM FOR GROUP BY" : "HASH FOR GROUP BY");
}

/* Of one group, whose state does not grow: counts, sums, the least and the greatest. */
static struct op *group_twin(const struct op *op, struct twin *t)
{
    const struct group_op *g = (const struct group_op *)op;
    struct op *child = g->by.key_count ? sdb__twin_refuse(t) : sdb__twin_op(t, g->child);
    struct grouping by = g->by;

    by.bare = sdb__twin_codes(t, by.bare, by.bare_count);
    by.aggregates = sdb__plan_alloc(&t->planner, by.count, sizeof *by.aggregates);
    for (unsigned i = 0; by.aggregates && i < by.count; i++) {
        struct aggregate *f = &by.aggregates[i];

        *f = g->by.aggregates[i];
        if (f->distinct || f->order_count || collation_is_own(f->collation) ||
            f->function->purity != PURE || !(f->function->steps || g->follows[i]))
            return sdb__twin_refuse(t);
        f->args = sdb__twin_codes(t, f->args, f->arg_count);
        f->filter = sdb__twin_code(t, f->filter);
    }
    return sdb__op_group(&t->planner, child, &by, 0);
}

/* Makes room for the longest call. */
static bool plan_waiting(struct planner *planner, struct group_op *g)
{
    unsigned width = 0;

    for (unsigned i = 0; i < g->by.count; i++) {
        const struct aggregate *f = &g->by.aggregates[i];
        unsigned own = f->distinct || f->order_count ? 1 + f->arg_count + f->order_count : 0;

        if (width < own) width = own;
    }
    g->waiting_width = width;
    g->waiting = sdb__plan_alloc(planner, width, sizeof *g->waiting);
    g->columns = sdb__plan_alloc(planner, width, sizeof *g->columns);
    if (!g->waiting || !g->columns) return false;
    for (unsigned i = 0; i < width; i++) g->columns[i].values = &g->waiting[i];
    return true;
}

struct op *sdb__op_group(struct planner *planner, struct op *child, const struct grouping *by,
                         int number)
{
    static const struct op_kind kind = {.name = "group", group_open, group_next, group_close,
                                         group_describe, group_twin};
    unsigned width = by->key_count + by->count + by->bare_count;
    struct group_op *g = child ? sdb__op_new(planner, &kind, sizeof *g, width, true) : NULL;

    if (!g) return NULL;
    g->child = child;
    g->by = *by;
    g->offsets = sdb__plan_alloc(planner, by->count, sizeof *g->offsets);
    g->follows = sdb__plan_alloc(planner, by->count, sizeof *g->follows);
    if (!g->offsets || !g->follows || !plan_waiting(planner, g)) return NULL;
    for (unsigned i = 0; i < by->count; i++) {
        const char *name = by->aggregates[i].function->name;

        g->offsets[i] = g->size;
        g->size += state_size(&by->aggregates[i]);
        g->follows[i] = strcmp(name, "min") == 0 || strcmp(name, "max") == 0;
        g->any_follows = g->any_follows || g->follows[i];
    }
    g->size += (by->key_count + by->bare_count) * (unsigned)sizeof(struct value);
    for (unsigned i = 0; i < width; i++) {
        g->op.bindings[i].source = number;
        g->op.bindings[i].column = (int)i;
    }
    g->op.rows = by->key_count ? child->rows / 10 + 1 : 1;
    sdb__ordered_init(&g->ordered, planner->run, by);
    g->arena.allocator = g->told.allocator = planner->run->allocator;
    sdb__keyset_init(&g->keys, planner->run);
    sdb__spillset_init(&g->seen, planner->run);
    return &g->op;
}
