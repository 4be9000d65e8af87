/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_filter.c: narrows a selection to the rows at which a node is true, or false.
 *
 * A filter never materializes truth values. NOT asks its argument for the opposite, and by De
 * Morgan's laws AND and OR then swap roles. A row with NULL passes neither way.
 */
#include "sql-lite-frontend/batch/execution.h"

enum { LIKE_WORK = 10, LIST_WORK = 3 }; /* for each row, relative to a kernel */

struct selection sdb__selection_minus(struct selection all, struct selection some, uint16_t *room)
{
    uint8_t is_taken[VECTOR_ROWS];

    memset(is_taken, 0, selection_end(all));
    for (unsigned i = 0; i < some.count; i++) is_taken[some.rows[i]] = 1;
    return (struct selection){room, sdb__select_bytes(is_taken, 0, all, room)};
}

static void filter_by_truth(const struct vector *v, bool wanted, struct selection *s,
                            uint16_t *room)
{
    uint8_t date[VECTOR_TEXT_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < s->count; i++) {
        const uint16_t row = s->rows[i];

        room[count] = row;
        if (v->type == VECTOR_INT && !v->nulls) {
            count += (v->ints[row] != 0) == wanted;
        } else {
            const struct value value = sdb__vector_get(v, row, date);

            count += sdb__value_truth(&value) == wanted;
        }
    }
    *s = (struct selection){room, count};
}

/* ---- comparisons -------------------------------------------------------------------------- */

static unsigned accepted_by(enum expr_op op)
{
    switch (op) {
    case OP_EQ: return ACCEPT_EQUAL;
    case OP_NE: return ACCEPT_LESS | ACCEPT_GREATER;
    case OP_LT: return ACCEPT_LESS;
    case OP_LE: return ACCEPT_LESS | ACCEPT_EQUAL;
    case OP_GT: return ACCEPT_GREATER;
    default: return ACCEPT_GREATER | ACCEPT_EQUAL;
    }
}

static sdb_status filter_comparison(struct worker *w, const struct node *node, bool wanted,
                                    struct selection *s, uint16_t *room)
{
    const unsigned accept = accepted_by((enum expr_op)node->tagged.op) ^ (wanted ? 0 : ACCEPT_ALL);
    struct node_state *state = w->states[node->id];
    const struct vector *a = &state->args[0], *b = &state->args[1];
    const double *left, *right;
    struct selection valid;
    struct vector result;

    TRY(sdb__vector_eval_args(w, node, *s));
    if (!vector_is_tagged(a) && !vector_is_tagged(b)) {
        valid = sdb__vector_drop_nulls(a, *s, state->rows[0]);
        valid = sdb__vector_drop_nulls(b, valid, state->rows[0]);
        if (a->type == b->type && (a->type == VECTOR_INT || a->type == VECTOR_DATE)) {
            *s = (struct selection){room, sdb__select_ints(a->ints, b->ints, accept, valid, room)};
            return SDB_OK;
        }
        left = sdb__vector_arg_reals(w, node, 0, valid);
        right = left ? sdb__vector_arg_reals(w, node, 1, valid) : NULL;
        if (right) {
            *s = (struct selection){room, sdb__select_reals(left, right, accept, valid, room)};
            return SDB_OK;
        }
    }
    TRY(sdb__vector_eval_tagged(w, node, *s, &result));
    filter_by_truth(&result, wanted, s, room);
    return SDB_OK;
}

static bool compares_with_null(const struct node *node)
{
    if (node->kind == NODE_AND)
        return compares_with_null(node->args[0]) || compares_with_null(node->args[1]);
    return node->value.type == VALUE_NULL;
}

static sdb_status filter_range(struct worker *w, const struct node *node, bool wanted,
                               struct selection *s, uint16_t *room)
{
    struct node_state *state = w->states[node->id];
    uint16_t *inside = wanted ? room : state->rows[1];
    struct selection valid;
    struct vector v;
    unsigned count;

    TRY(sdb__vector_eval(w, node->args[0], *s, &v));
    if (vector_is_tagged(&v) || (!wanted && compares_with_null(node->args[1])))
        return sdb__vector_filter(w, node->args[1], wanted, s, room);
    valid = sdb__vector_drop_nulls(&v, *s, state->rows[0]);
    if (v.type == VECTOR_INT)
        count = sdb__select_int_range(v.ints, node->ranges.ints, valid, inside);
    else if (v.type == VECTOR_DATE)
        count = sdb__select_int_range(v.ints, node->ranges.dates, valid, inside);
    else
        count = sdb__select_real_range(v.reals, node->ranges.reals, valid, inside);
    *s = (struct selection){inside, count};
    if (!wanted) *s = sdb__selection_minus(valid, *s, room);
    return SDB_OK;
}

/* ---- lists and patterns ------------------------------------------------------------------- */

sdb_status sdb__vector_is_listed(struct worker *w, const struct node *node, struct value value,
                                 bool *out_found)
{
    unsigned low = 0, high = node->list_count;

    TRY(convert_for_comparison(&w->eval.texts, node->tagged.affinity, &value));
    *out_found = false;
    while (low < high && !*out_found) {
        const unsigned middle = (low + high) / 2;
        const int order = sdb__value_compare(&value, &node->list[middle],
                                             (enum ordered_text)node->tagged.collation);

        *out_found = order == 0;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return SDB_OK;
}

/* A binary search without branches, in a list that is not empty. */
static inline bool has_int(const struct value *list, unsigned count, int64_t x)
{
    for (; count > 1; count -= count / 2) list += list[count / 2].i <= x ? count / 2 : 0;
    return list->i == x;
}

static sdb_status filter_in(struct worker *w, const struct node *node, bool wanted,
                            struct selection *s, uint16_t *room)
{
    uint8_t date[VECTOR_TEXT_MAX];
    struct selection valid;
    struct vector v;
    unsigned count = 0;

    TRY(sdb__vector_eval(w, node->args[0], *s, &v));
    valid = sdb__vector_drop_nulls(&v, *s, w->states[node->id]->rows[0]);
    if (!wanted && node->list_count < node->code_count) valid.count = 0; /* the list has a NULL */
    for (unsigned i = 0; i < valid.count; i++) {
        const uint16_t row = valid.rows[i];
        bool is_found;

        if (v.type == VECTOR_INT && node->is_int_list)
            is_found = has_int(node->list, node->list_count, v.ints[row]);
        else
            TRY(sdb__vector_is_listed(w, node, sdb__vector_get(&v, row, date), &is_found));
        room[count] = row;
        count += is_found == wanted;
    }
    w->work += (uint64_t)valid.count * (v.type == VECTOR_INT ? LIST_WORK : LIKE_WORK);
    *s = (struct selection){room, count};
    return SDB_OK;
}

static sdb_status filter_like(struct worker *w, const struct node *node, bool wanted,
                              struct selection *s, uint16_t *room)
{
    uint8_t date[VECTOR_TEXT_MAX];
    struct vector v;
    unsigned count = 0;

    TRY(sdb__vector_eval(w, node->args[1], *s, &v));
    for (unsigned i = 0; i < s->count; i++) {
        const uint16_t row = s->rows[i];
        struct value text =
            vector_is_tagged(&v) ? *vector_tagged_at(&v, row) : sdb__vector_get(&v, row, date);

        if (text.type == VALUE_NULL) continue;
        if (!value_is_bytes(&text)) TRY(sdb__value_to_text(&w->eval.texts, &text, &text));
        room[count] = row;
        count += sdb__like_matches(node->pattern, text.data, text.size) == wanted;
    }
    w->work += (uint64_t)s->count * LIKE_WORK;
    *s = (struct selection){room, count};
    return SDB_OK;
}

/* ---- AND and OR --------------------------------------------------------------------------- */

/* The rows that either argument accepts. The second sees only those that the first rejects. */
static sdb_status filter_either(struct worker *w, const struct node *node, bool wanted,
                                struct selection *s, uint16_t *room)
{
    struct node_state *state = w->states[node->id];
    struct selection rejected = *s;

    for (unsigned i = 0; i < 2; i++) {
        struct selection accepted = rejected;

        TRY(sdb__vector_filter(w, node->args[i], wanted, &accepted, state->rows[1]));
        rejected = sdb__selection_minus(rejected, accepted, state->rows[0]);
    }
    *s = sdb__selection_minus(*s, rejected, room);
    return SDB_OK;
}

sdb_status sdb__vector_filter(struct worker *w, const struct node *node, bool wanted,
                              struct selection *s, uint16_t *room)
{
    struct vector v;

    if (!s->count) return SDB_OK;
    TRY(need_state(w, node));
    w->work += s->count;
    switch (node->kind) {
    case NODE_COMPARE: return filter_comparison(w, node, wanted, s, room);
    case NODE_RANGE: return filter_range(w, node, wanted, s, room);
    case NODE_MEMO: return sdb__vector_memo_filter(w, node, wanted, s, room);
    case NODE_NOT: return sdb__vector_filter(w, node->args[0], !wanted, s, room);
    case NODE_AND:
    case NODE_OR:
        if ((node->kind == NODE_OR) == wanted) return filter_either(w, node, wanted, s, room);
        TRY(sdb__vector_filter(w, node->args[0], wanted, s, room));
        return sdb__vector_filter(w, node->args[1], wanted, s, room);
    default: break;
    }
    if (node->kind == NODE_IN && node->code_count) return filter_in(w, node, wanted, s, room);
    if (node->pattern) return filter_like(w, node, wanted, s, room);
    TRY(sdb__vector_eval(w, node, *s, &v));
    filter_by_truth(&v, wanted, s, room);
    return SDB_OK;
}
