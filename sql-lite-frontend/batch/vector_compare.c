/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_compare.c: filters by comparisons and by lists.
 *
 * A comparison with a constant of any type accepts a range of the elements of a vector. That range
 * is found by a binary search with the ordinary comparison of values, so no conversion rule is
 * written a second time. A worker keeps it until a vector of another form arrives.
 */
#include "engine/base/bytes.h"
#include "engine/base/decimal.h"
#include "sql-lite-frontend/batch/vector_calls.h"

enum { VALUE_LIST_WORK = 10, INT_LIST_WORK = 3 }; /* for each row, relative to a kernel */

/* ---- ranges ------------------------------------------------------------------------------- */

#define INFINITY_BITS INT64_C(0x7ff0000000000000)

/* Reals are numbered in their order: by their bits, negated below zero. */
static double real_at(int64_t number)
{
    const int64_t bits = number < 0 ? -number : number;
    double r;

    memcpy(&r, &bits, sizeof r);
    return number < 0 ? -r : r;
}

static int compare_at(const struct vector *form, int64_t number, const struct node *comparison)
{
    const struct vector one = {.type = form->type, .scale = form->scale, .ints = &number};
    uint8_t text[VECTOR_TEXT_MAX];
    const struct value own =
        vector_has_ints(form) ? sdb__vector_get(&one, 0, text) : value_real(real_at(number));

    return sdb__value_compare(&own, &comparison->value,
                              (enum ordered_text)comparison->tagged.collation);
}

/* Removes the numbers below the constant, or above it if `sign` is -1; and the equal ones too. */
static void cut(struct int_range *range, const struct vector *form, const struct node *comparison,
                int sign, bool cuts_equal)
{
    int64_t *moved = sign > 0 ? &range->low : &range->high;
    int64_t kept = sign > 0 ? range->high : range->low;

    if (range->low > range->high) return;
    if (sign * compare_at(form, kept, comparison) < (int)cuts_equal) {
        *range = (struct int_range){1, 0};
        return;
    }
    while (*moved != kept) {
        const uint64_t distance =
            sign > 0 ? (uint64_t)kept - (uint64_t)*moved : (uint64_t)*moved - (uint64_t)kept;
        const int64_t middle = *moved + sign * (int64_t)(distance / 2);

        if (sign * compare_at(form, middle, comparison) < (int)cuts_equal)
            *moved = middle + sign;
        else
            kept = middle;
    }
}

/* OP_NE gives the range of OP_EQ. */
static void narrow_range(struct int_range *range, const struct vector *form,
                         const struct node *node)
{
    const uint8_t op = node->tagged.op;

    if (node->kind == NODE_AND) {
        narrow_range(range, form, node->args[0]);
        narrow_range(range, form, node->args[1]);
    } else {
        if (op != OP_LT && op != OP_LE) cut(range, form, node, 1, op == OP_GT);
        if (op != OP_GT && op != OP_GE) cut(range, form, node, -1, op == OP_LT);
    }
}

static struct int_range all_elements(const struct vector *v)
{
    switch (v->type) {
    case VECTOR_REAL:
    case VECTOR_NUMERIC: return (struct int_range){-INFINITY_BITS, INFINITY_BITS};
    case VECTOR_DATE: return (struct int_range){VECTOR_DATE_MIN, VECTOR_DATE_MAX};
    case VECTOR_TIMESTAMP: return (struct int_range){VECTOR_TIMESTAMP_MIN, VECTOR_TIMESTAMP_MAX};
    case VECTOR_INTERVAL: return (struct int_range){-VECTOR_INTERVAL_MAX, VECTOR_INTERVAL_MAX};
    default: return (struct int_range){INT64_MIN, INT64_MAX};
    }
}

/* Whether a comparison leaves the values as they are, and orders them as their elements. */
static bool compares_words(const struct vector *v, const struct code *how)
{
    if (!vector_is_coded_text(v)) return vector_has_words(v) && how->affinity != AFFINITY_TEXT;
    return vector_orders_as_ints(v, how->collation) &&
           (v->type != VECTOR_DECIMAL || how->affinity < AFFINITY_NUMERIC);
}

/* Keeps the values inside, or outside, what comparisons with constants accept. */
static void select_range(struct node_state *state, const struct vector *v,
                         const struct node *comparisons, bool is_inside, struct selection *s,
                         uint16_t *room)
{
    const struct selection valid = sdb__vector_drop_nulls(v, *s, state->rows[0]);
    uint16_t *inside = is_inside ? room : state->rows[1];

    if (!vector_same_form(&state->bound, v)) {
        state->bound = *v;
        state->range = all_elements(v);
        narrow_range(&state->range, v, comparisons);
    }
    *s = (struct selection){
        inside, vector_has_ints(v)
                    ? sdb__select_int_range(v->ints, state->range, valid, inside)
                    : sdb__select_real_range(v->reals,
                                             (struct real_range){real_at(state->range.low),
                                                                 real_at(state->range.high)},
                                             valid, inside)};
    if (!is_inside) *s = sdb__selection_minus(valid, *s, room);
}

/* A constant that has failed counts as NULL. */
static bool compares_with_null(const struct node *node)
{
    if (node->kind == NODE_AND)
        return compares_with_null(node->args[0]) || compares_with_null(node->args[1]);
    return node->value.type == VALUE_NULL;
}

sdb_status sdb__vector_filter_range(struct worker *w, const struct node *node, bool wanted,
                                    struct selection *s, uint16_t *room)
{
    struct vector v;

    TRY(sdb__vector_eval(w, node->args[0], *s, &v));
    if (!compares_words(&v, &node->tagged) || compares_with_null(node->args[1]))
        return sdb__vector_filter(w, node->args[1], wanted, s, room);
    select_range(w->states[node->id], &v, node->args[1], wanted, s, room);
    return SDB_OK;
}

/* ---- two vectors -------------------------------------------------------------------------- */

unsigned sdb__vector_accepted(const struct node *comparison)
{
    switch (comparison->tagged.op) {
    case OP_EQ: return ACCEPT_EQUAL;
    case OP_NE: return ACCEPT_LESS | ACCEPT_GREATER;
    case OP_LT: return ACCEPT_LESS;
    case OP_LE: return ACCEPT_LESS | ACCEPT_EQUAL;
    case OP_GT: return ACCEPT_GREATER;
    default: return ACCEPT_GREATER | ACCEPT_EQUAL;
    }
}

/* Whether the elements of both compare as the values do. Timestamps may differ in padding. */
static bool compare_as_ints(const struct vector *a, const struct vector *b, const struct code *how)
{
    if (!vector_has_ints(a) || a->type != b->type) return false;
    if (a->type == VECTOR_INT) return true;
    return compares_words(a, how) &&
           (a->scale == b->scale || (a->type == VECTOR_TIMESTAMP &&
                                     how->collation == ORDERED_TIMESTAMP &&
                                     (a->scale | b->scale) < TIMESTAMP_ZONED));
}

/* Converts decimals as the comparison does: to numbers, or to a common scale. */
static sdb_status convert_decimals(struct worker *w, const struct node *node, struct selection s)
{
    struct node_state *state = w->states[node->id];
    struct vector args[2] = {state->args[0], state->args[1]};
    sdb_status status;

    for (unsigned i = 0; node->tagged.affinity >= AFFINITY_NUMERIC && i < 2; i++)
        if (args[i].type == VECTOR_DECIMAL &&
            sdb__decimal_to_numbers(&args[i], sdb__vector_drop_nulls(&args[i], s, state->rows[0]),
                                    w->states[node->args[i]->id]->reals))
            state->args[i] = args[i];
    if (node->tagged.affinity != AFFINITY_TEXT || node->tagged.collation != ORDERED_DECIMAL)
        return SDB_OK;
    status = sdb__decimal_align(w, node, s, args);
    for (unsigned i = 0; status == SDB_OK && i < 2; i++) {
        state->args[i] = args[i];
        state->args[i].type = VECTOR_INT; /* nothing but their order is needed */
        state->args[i].scale = 0;
    }
    return status == SDB_END ? SDB_OK : status;
}

/* SDB_END: the arguments have no kernel. */
static sdb_status compare_words(struct worker *w, const struct node *node, unsigned accept,
                                struct selection *s, uint16_t *room)
{
    struct node_state *state = w->states[node->id];
    const struct vector *a = &state->args[0], *b = &state->args[1];
    const double *left, *right;
    struct selection valid;

    if (a->type == VECTOR_DECIMAL || b->type == VECTOR_DECIMAL) TRY(convert_decimals(w, node, *s));
    if (vector_is_tagged(a) || vector_is_tagged(b)) return SDB_END;
    valid = sdb__vector_drop_nulls(a, *s, state->rows[0]);
    valid = sdb__vector_drop_nulls(b, valid, state->rows[0]);
    if (compare_as_ints(a, b, &node->tagged)) {
        *s = (struct selection){room, sdb__select_ints(a->ints, b->ints, accept, valid, room)};
        return SDB_OK;
    }
    left = sdb__vector_arg_reals(w, node, 0, valid);
    right = left ? sdb__vector_arg_reals(w, node, 1, valid) : NULL;
    if (!right) return SDB_END;
    *s = (struct selection){room, sdb__select_reals(left, right, accept, valid, room)};
    return SDB_OK;
}

static void compare_texts(struct node_state *state, unsigned accept, struct selection *s,
                          uint16_t *room)
{
    const bool needs_order = !(accept & ACCEPT_LESS) != !(accept & ACCEPT_GREATER);
    struct selection valid = sdb__vector_drop_nulls(&state->args[0], *s, state->rows[0]);
    unsigned count = 0;

    valid = sdb__vector_drop_nulls(&state->args[1], valid, state->rows[0]);
    for (unsigned i = 0; i < valid.count; i++) {
        const uint16_t row = valid.rows[i];
        const struct value *a = &state->args[0].values[row], *b = &state->args[1].values[row];
        const int order = needs_order || a->size == b->size
                              ? compare_bytes(a->data, a->size, b->data, b->size) : 1;

        room[count] = row;
        count += accept >> ((order >= 0) + (order > 0)) & 1;
    }
    *s = (struct selection){room, count};
}

sdb_status sdb__vector_filter_comparison(struct worker *w, const struct node *node, bool wanted,
                                         struct selection *s, uint16_t *room)
{
    const unsigned accept = sdb__vector_accepted(node) ^ (wanted ? 0 : ACCEPT_ALL);
    struct node_state *state = w->states[node->id];
    const struct vector *a = &state->args[0], *b = &state->args[1];
    struct vector result;
    sdb_status status;

    TRY(sdb__vector_eval_args(w, node, *s));
    if (node->args[1]->kind == NODE_CONSTANT && node->value.type != VALUE_NULL &&
        compares_words(a, &node->tagged)) {
        select_range(state, a, node, wanted != (node->tagged.op == OP_NE), s, room);
        return SDB_OK;
    }
    if (a->type == VECTOR_TEXT && b->type == VECTOR_TEXT &&
        node->tagged.collation == ORDERED_BYTES && node->tagged.affinity < AFFINITY_NUMERIC) {
        compare_texts(state, accept, s, room);
        return SDB_OK;
    }
    status = compare_words(w, node, accept, s, room);
    if (status != SDB_END) return status;
    TRY(sdb__vector_memo_call(w, node, *s, &result));
    sdb__vector_filter_truth(&result, wanted, s, room);
    return SDB_OK;
}

/* ---- lists -------------------------------------------------------------------------------- */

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

/* The element of a vector that equals an item of a list. False: there is none. */
static bool element_of(const struct vector *v, struct value item, uint8_t collation, int64_t *out)
{
    char text[DECIMAL_TEXT];
    struct decimal d;

    *out = item.i;
    if (v->type == VECTOR_INT || item.type != VALUE_TEXT) return v->type == VECTOR_INT;
    if (v->type == VECTOR_DECIMAL) {
        if (!sdb__decimal_read(item.data, item.size, &d) ||
            !sdb__decimal_fit(&d, VECTOR_SCALE_MAX + 1, v->scale))
            return false;
        item = value_text(text, sdb__decimal_write(&d, text));
    }
    if (collation == ORDERED_TIMESTAMP)
        return sdb__vector_parse(v->type, TIMESTAMP_TRIMMED, item.data,
                                 ordered_timestamp_size(item.data, item.size), out);
    return sdb__vector_parse(v->type, v->scale, item.data, item.size, out);
}

/* Makes state->list the listed elements, which are in order as the values are. SDB_END. */
static sdb_status bind_elements(struct worker *w, const struct node *node, const struct vector *v)
{
    struct node_state *state = w->states[node->id];
    const uint8_t collation = node->tagged.collation;
    const bool is_by_value = v->type == VECTOR_DECIMAL ||
                             (collation == ORDERED_TIMESTAMP && v->scale < TIMESTAMP_ZONED);

    if (v->type == VECTOR_INT ? !node->is_int_list
                              : !vector_is_coded_text(v) || !compares_words(v, &node->tagged) ||
                                    (collation && !is_by_value))
        return SDB_END;
    if (vector_same_form(&state->bound, v)) return SDB_OK;
    if (!state->list)
        state->list = sdb__arena_alloc(&w->arena, (node->list_count + 1) * sizeof *state->list);
    if (!state->list) return SDB_NOMEM;
    state->bound = *v;
    state->list_count = 0;
    for (unsigned i = 0; i < node->list_count; i++)
        state->list_count +=
            element_of(v, node->list[i], collation, &state->list[state->list_count]);
    return SDB_OK;
}

/* A binary search without branches. */
static inline bool has_element(const int64_t *list, unsigned count, int64_t x)
{
    for (; count > 1; count -= count / 2) list += list[count / 2] <= x ? count / 2 : 0;
    return count && *list == x;
}

sdb_status sdb__vector_filter_in(struct worker *w, const struct node *node, bool wanted,
                                 struct selection *s, uint16_t *room)
{
    struct node_state *state = w->states[node->id];
    const struct vector *v = &state->args[0];
    uint8_t text[VECTOR_TEXT_MAX];
    struct selection valid;
    unsigned count = 0;
    sdb_status status;

    TRY(sdb__vector_eval(w, node->args[0], *s, &state->args[0]));
    valid = sdb__vector_drop_nulls(v, *s, state->rows[0]);
    if (!wanted && node->list_count < node->code_count) valid.count = 0; /* the list has a NULL */
    status = bind_elements(w, node, v);
    if (status < SDB_OK) return status;
    for (unsigned i = 0; i < valid.count; i++) {
        const uint16_t row = valid.rows[i];
        bool is_found;

        if (status == SDB_OK)
            is_found = has_element(state->list, state->list_count, v->ints[row]);
        else
            TRY(sdb__vector_is_listed(w, node, sdb__vector_get(v, row, text), &is_found));
        room[count] = row;
        count += is_found == wanted;
    }
    w->work += (uint64_t)valid.count * (status == SDB_OK ? INT_LIST_WORK : VALUE_LIST_WORK);
    *s = (struct selection){room, count};
    return SDB_OK;
}
