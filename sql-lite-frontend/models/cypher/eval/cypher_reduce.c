/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_reduce.c: reduce(), without a copy of the accumulator in each step.
 *
 * A step first evaluates its operands against the old value and lists the changes, and then applies
 * them. What is added to a list or string goes into free space beside it (cypher_growing.h).
 *
 * An accumulator such as {sum: 0, all: []} or [0, []] is split into one for each member, if every
 * step builds the same shape and reads only single members.
 *
 * A property that SET changes again and again (cypher_records.h) is an accumulator too.
 */
#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"

enum { REDUCE_INITIAL = 1, REDUCE_STEP = 2 };

/* ---- splitting the accumulator ------------------------------------------------------------ */

static bool is_accumulator(const struct cy_expr *loop, const struct cy_expr *x)
{
    return x->kind == X_VARIABLE && x->values == loop->values + 1;
}

/* The position of a key in a map expression, or the number of keys. */
static unsigned find_key(const struct cy_expr *map, const struct cy_name *key)
{
    for (unsigned i = 0; i < map->names.count; i++)
        if (map->names.at[i]->size == key->size &&
            memcmp(map->names.at[i]->text, key->text, key->size) == 0)
            return i;
    return map->names.count;
}

/* Where a map or list expression has member `i` of the accumulator. */
static unsigned member_position(const struct cy_expr *loop, const struct cy_expr *x, unsigned i)
{
    return x->kind == X_MAP ? find_key(x, loop->args.at[REDUCE_INITIAL]->names.at[i]) : i;
}

/* Whether `x` reads only single members. With `rewrites`, those reads become variables. */
static bool reads_members(const struct cy_expr *loop, struct cy_expr *x, bool rewrites)
{
    const struct cy_expr *shape = loop->args.at[REDUCE_INITIAL];
    uint64_t member = UINT64_MAX;

    if (x->kind == (shape->kind == X_MAP ? X_PROPERTY : X_INDEX) &&
        is_accumulator(loop, x->args.at[0])) {
        if (x->kind == X_PROPERTY)
            member = find_key(shape, x->names.at[0]);
        else if (x->args.at[1]->kind == X_LITERAL && cy_is(&x->args.at[1]->value, T_INT))
            member = (uint64_t)x->args.at[1]->value.i;
        if (rewrites)
            *x = (struct cy_expr){.kind = X_VARIABLE, .types = T_ANY, .at = x->at,
                                  .variable = loop->accumulator,
                                  .values = loop->values + 2 + member};
        return member < shape->args.count;
    }
    for (unsigned i = 0; i < x->args.count; i++)
        if (!reads_members(loop, x->args.at[i], rewrites)) return false;
    return !is_accumulator(loop, x);
}

static bool keeps_shape(const struct cy_expr *loop, struct cy_expr *x, bool rewrites)
{
    const struct cy_expr *shape = loop->args.at[REDUCE_INITIAL];

    if (is_accumulator(loop, x)) return true;
    if (x->kind == X_CASE) {
        for (unsigned i = 0; i < x->args.count; i++) {
            const bool is_result = i + 1 == x->args.count || (i > x->flag && (i - x->flag) % 2);

            if (!(is_result ? keeps_shape : reads_members)(loop, x->args.at[i], rewrites))
                return false;
        }
        return true;
    }
    if (x->kind != shape->kind || x->args.count != shape->args.count) return false;
    for (unsigned i = 0; i < x->args.count; i++)
        if (member_position(loop, x, i) == x->args.count) return false;
    return reads_members(loop, x, rewrites);
}

void sdb__cy_split_accumulator(struct cy_expr *loop)
{
    const struct cy_expr *shape = loop->args.at[REDUCE_INITIAL];

    if ((shape->kind != X_MAP && shape->kind != X_LIST) || !shape->args.count ||
        shape->args.count > CY_MEMBERS_MAX)
        return;
    for (unsigned i = 0; i < shape->args.count; i++)
        if (member_position(loop, shape, i) != i) return; /* a repeated key */
    loop->flag = keeps_shape(loop, loop->args.at[REDUCE_STEP], false) &&
                 keeps_shape(loop, loop->args.at[REDUCE_STEP], true);
}

/* ---- one step ----------------------------------------------------------------------------- */

enum member_action { MEMBER_ASSIGN, MEMBER_PREPEND, MEMBER_APPEND };

/* The accumulator, or one member of a split one. */
struct reduce_member {
    struct value *value;
    struct cy_growing storage;
    struct cy_array changes; /* pairs of an action and its operand */
    const struct cy_assignment *assignment; /* not NULL: the member is the property that it sets */
};

/* Whether two bound expressions are sure to give the same property key. */
static bool is_same_key(const struct cy_expr *a, const struct cy_expr *b)
{
    if (a->kind != b->kind || a->kind > X_COALESCE || a->is_random || a->flag != b->flag ||
        a->function != b->function || a->values != b->values || a->args.count != b->args.count ||
        a->names.count != b->names.count || cy_type_of(&a->value) != cy_type_of(&b->value) ||
        cy_is(&a->value, T_FLOAT) /* 0.0 equals -0.0 */ || !sdb__cy_equal(&a->value, &b->value) ||
        (a->ops && memcmp(a->ops, b->ops, a->args.count - 1) != 0))
        return false;
    for (unsigned i = 0; i < a->names.count; i++)
        if (find_key(a, b->names.at[i]) != i) return false;
    for (unsigned i = 0; i < a->args.count; i++)
        if (!is_same_key(a->args.at[i], b->args.at[i])) return false;
    return true;
}

static bool is_member(const struct cy_expr *x, const struct reduce_member *m)
{
    const struct cy_update *u = m->assignment ? m->assignment->update : NULL;

    if (!u) return x->kind == X_VARIABLE && x->values == m->value;
    if (x->kind == X_COALESCE) x = x->args.at[0]; /* the property is not null */
    if ((x->kind != X_PROPERTY && x->kind != X_INDEX) || u->target->kind != X_VARIABLE ||
        x->args.at[0]->kind != X_VARIABLE || x->args.at[0]->values != u->target->values)
        return false;
    return x->kind == X_PROPERTY ? find_key(x, m->assignment->name) == 0
                                 : u->key && is_same_key(u->key, x->args.at[1]);
}

/* Whether the member is `x`, or is reached from it through + and CASE. */
static bool may_extend(const struct cy_expr *x, const struct reduce_member *m)
{
    for (unsigned i = 0; (x->kind == X_ADD || x->kind == X_CASE) && i < x->args.count; i++)
        if (may_extend(x->args.at[i], m)) return true;
    return is_member(x, m);
}

static sdb_status plan_change(struct cy_eval *e, struct reduce_member *m, enum member_action action,
                              const struct cy_expr *x)
{
    struct value v;

    TRY(cy_eval(e, x, &v));
    if (m->assignment && action == MEMBER_ASSIGN && cy_stamp(&v) &&
        cy_stamp(&v) == cy_stamp(m->value))
        return SDB_OK;
    TRY(sdb__cy_keep(e, &v));
    TRY(sdb__cy_array_add(e, &m->changes, value_int(action)));
    return sdb__cy_array_add(e, &m->changes, v);
}

static sdb_status plan_member(struct cy_eval *e, struct reduce_member *m, const struct cy_expr *x)
{
    while (x->kind == X_CASE) TRY(sdb__cy_choose(e, x, &x));
    if (is_member(x, m)) return SDB_OK;
    for (unsigned i = 0; i < 2 && x->kind == X_ADD && cy_is(m->value, T_LIST | T_STRING); i++) {
        if (!may_extend(x->args.at[i], m)) continue;
        TRY(plan_member(e, m, x->args.at[i]));
        return plan_change(e, m, i ? MEMBER_PREPEND : MEMBER_APPEND, x->args.at[1 - i]);
    }
    return plan_change(e, m, MEMBER_ASSIGN, x);
}

static sdb_status extend_list(struct cy_eval *e, struct reduce_member *m, const struct value *more,
                              bool at_front)
{
    const size_t count = cy_is(more, T_LIST) ? cy_count(more) : 1;

    for (size_t i = 0; i < count; i++) {
        const struct value item = cy_is(more, T_LIST) ? cy_item(more, at_front ? count - 1 - i : i)
                                                      : *more;
        const uint64_t stamp = cy_stamp(m->value);

        TRY(cy_tick(e->context));
        TRY(sdb__cy_growing_add(e, &m->storage, m->value, item, at_front));
        TRY(sdb__cy_list_grew(e->context, stamp, m->value, &item));
    }
    return SDB_OK;
}

static sdb_status change_member(struct cy_eval *e, struct reduce_member *m,
                                enum member_action action, const struct value *operand)
{
    const bool at_front = action == MEMBER_PREPEND;
    struct value v = *operand, args[CY_ARGS_MAX] = {v, v};

    if (action != MEMBER_ASSIGN) {
        if (cy_is(m->value, T_LIST) && !cy_is_null(operand))
            return extend_list(e, m, operand, at_front);
        if (cy_is(m->value, T_STRING) && cy_is(operand, T_SCALAR | T_TEMPORAL)) {
            TRY(sdb__cy_to_string(e, operand, &v));
            return sdb__cy_growing_add(e, &m->storage, m->value, v, at_front);
        }
        args[at_front] = *m->value;
        TRY(sdb__cy_operate(e, X_ADD, args, &v));
    }
    *m->value = v;
    return sdb__cy_growing_set(e, &m->storage, m->value);
}

static sdb_status apply_changes(struct cy_eval *e, struct reduce_member *m)
{
    for (size_t i = 0; i < m->changes.count; i += 2)
        TRY(change_member(e, m, (enum member_action)m->changes.items[i].i,
                          &m->changes.items[i + 1]));
    return SDB_OK;
}

sdb_status sdb__cy_plan_assignment(struct cy_eval *e, struct cy_assignment *a)
{
    struct reduce_member m = {.value = &a->property->value, .assignment = a};

    TRY(plan_member(e, &m, a->value));
    a->changes = m.changes;
    return SDB_OK;
}

sdb_status sdb__cy_set_in_place(struct cy_eval *e, const struct cy_assignment *a)
{
    struct reduce_member m = {&a->property->value, a->property->storage, a->changes, a};
    sdb_graph_value stored;
    sdb_status status;

    e->at = a->value->at;
    status = apply_changes(e, &m);
    a->property->storage = m.storage;
    TRY(status);
    for (size_t i = 1; i < m.changes.count; i += 2)
        TRY(sdb__cy_to_stored(e, &m.changes.items[i], &stored));
    return cy_is_null(m.value) ? SDB_END : SDB_OK;
}

/* Gives the accumulator the value of `x`. */
static sdb_status reduce_step(struct cy_eval *e, const struct cy_expr *loop,
                              const struct cy_expr *x, struct reduce_member *members,
                              unsigned count)
{
    TRY(cy_tick(e->context));
    sdb__arena_reset(e->arena);
    while (x->kind == X_CASE) TRY(sdb__cy_choose(e, x, &x));
    if (is_accumulator(loop, x)) return SDB_OK;
    if (!loop->flag && !value_is_bytes(members->value)) { /* nothing can borrow from a number */
        struct value v;

        TRY(cy_eval(e, x, &v));
        *members->value = v;
        return value_is_bytes(&v) ? sdb__cy_growing_set(e, &members->storage, members->value)
                                  : SDB_OK;
    }
    for (unsigned i = 0; i < count; i++) {
        members[i].changes = (struct cy_array){0};
        TRY(plan_member(e, &members[i], loop->flag ? x->args.at[member_position(loop, x, i)] : x));
    }
    e->at = x->at;
    for (struct reduce_member *m = members; m < members + count; m++) TRY(apply_changes(e, m));
    return SDB_OK;
}

/* ---- the loop ----------------------------------------------------------------------------- */

static sdb_status reduce_result(struct cy_eval *e, const struct cy_expr *loop, struct value *out)
{
    const struct cy_expr *shape = loop->args.at[REDUCE_INITIAL];
    struct cy_array items = {0};

    *out = loop->values[1];
    if (!loop->flag) return sdb__cy_keep(e, out);
    for (unsigned i = 0; i < shape->args.count; i++) {
        if (shape->kind == X_MAP)
            TRY(sdb__cy_array_add(e, &items, value_text(shape->names.at[i]->text,
                                                        shape->names.at[i]->size)));
        TRY(sdb__cy_array_add(e, &items, loop->values[2 + i]));
    }
    return sdb__cy_pack(e, shape->kind == X_MAP ? CY_MAP : CY_LIST, items.items, items.count, out);
}

sdb_status sdb__cy_reduce(struct cy_eval *e, struct cy_eval *inner, const struct cy_expr *loop,
                          const struct value *list, struct value *out)
{
    const unsigned count = loop->flag ? loop->args.at[REDUCE_INITIAL]->args.count : 1;
    struct reduce_member only, *members = &only;
    sdb_status status;

    if (count > 1) TRY(sdb__cy_alloc(e, count, sizeof *members, &members));
    for (unsigned i = 0; i < count; i++)
        members[i] = (struct reduce_member){.value = loop->values + 1 + loop->flag + i,
                                            .storage.arena.allocator = e->context->run->allocator};
    status = reduce_step(inner, loop, loop->args.at[REDUCE_INITIAL], members, count);
    for (size_t i = 0; status == SDB_OK && i < cy_count(list); i++) {
        loop->values[0] = cy_item(list, i);
        status = reduce_step(inner, loop, loop->args.at[REDUCE_STEP], members, count);
    }
    if (status == SDB_OK) status = reduce_result(e, loop, out);
    for (unsigned i = 0; i < count; i++) sdb__arena_done(&members[i].storage.arena);
    return status;
}
