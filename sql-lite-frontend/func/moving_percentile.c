/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moving_percentile.c: median and percentiles over a window frame (see func_percentile.c).
 *
 * The numbers of the frame are in an order-statistic tree: a treap (Seidel and Aragon, "Randomized
 * search trees") whose nodes count the numbers below them. Equal numbers share a node. A node's
 * priority is a hash of its slot with a random seed, so the depth is logarithmic for any input.
 * A decimal is stored as a whole number of units of its last place.
 * Cost: expected O(log n) for each row, and 24 bytes for each distinct number in the frame.
 */
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/func/moving_aggregates.h"
#include "sql-lite-frontend/types/typed_value.h"

struct rank_node {
    double number;
    uint32_t child[2];     /* slots; 0: none */
    uint32_t copies, size; /* of this number; of all numbers in the subtree */
};

struct rank_tree {
    struct rank_node *nodes; /* slot 0 is the empty subtree */
    size_t capacity;
    uint32_t used, root, free; /* the last slot in use; free slots are chained by child[0] */
    uint64_t seed, counted;
    double fraction; /* 0 to 1 */
    bool has_fraction;
    uint8_t type;   /* of all values, if the result has their type; VALUE_NULL before the first */
    uint8_t places; /* of all decimals, whose type is VALUE_TEXT */
};

static uint64_t priority(const struct rank_tree *t, uint32_t slot)
{
    uint64_t x = (t->seed + slot) * UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ (x >> 32)) * UINT64_C(0xd6e8feb86659fd93);
    return x ^ (x >> 32);
}

/* Makes the child on `side` the root of the subtree at *link. */
static void rotate(struct rank_tree *t, uint32_t *link, bool side)
{
    const uint32_t old = *link, new = t->nodes[old].child[side];
    struct rank_node *lower = &t->nodes[old], *upper = &t->nodes[new];

    lower->child[side] = upper->child[!side];
    upper->child[!side] = old;
    upper->size = lower->size;
    lower->size = lower->copies + t->nodes[lower->child[0]].size + t->nodes[lower->child[1]].size;
    *link = new;
}

/* A slot must be available. */
static void insert(struct rank_tree *t, uint32_t *link, double number)
{
    struct rank_node *node = &t->nodes[*link];
    bool side;

    if (!*link) {
        *link = t->free ? t->free : ++t->used;
        if (t->free) t->free = t->nodes[t->free].child[0];
        t->nodes[*link] = (struct rank_node){.number = number, .copies = 1, .size = 1};
        return;
    }
    node->size++;
    if (number == node->number) {
        node->copies++;
        return;
    }
    side = number > node->number;
    insert(t, &node->child[side], number);
    if (node->child[side] && priority(t, node->child[side]) > priority(t, *link))
        rotate(t, link, side);
}

/* The number must be in the tree. */
static void erase(struct rank_tree *t, double number)
{
    uint32_t *link = &t->root, slot;
    struct rank_node *node;

    for (;; link = &node->child[number > node->number]) {
        node = &t->nodes[*link];
        node->size--;
        if (number == node->number) break;
    }
    if (--node->copies) return;
    slot = *link;
    while (node->child[0] && node->child[1]) {
        const bool side = priority(t, node->child[1]) > priority(t, node->child[0]);

        rotate(t, link, side);
        link = &t->nodes[*link].child[!side];
    }
    *link = node->child[0] | node->child[1];
    node->child[0] = t->free;
    t->free = slot;
}

/* The number with `rank` numbers before it. */
static double select_rank(const struct rank_tree *t, uint32_t rank)
{
    for (const struct rank_node *node = &t->nodes[t->root];;) {
        const uint32_t smaller = t->nodes[node->child[0]].size;

        if (rank >= smaller && rank - smaller < node->copies) return node->number;
        if (rank < smaller) {
            node = &t->nodes[node->child[0]];
        } else {
            rank -= smaller + node->copies;
            node = &t->nodes[node->child[1]];
        }
    }
}

/* SDB_END: the tree would not fit in the statement's memory. */
static sdb_status reserve_slot(struct run *run, struct rank_tree *t)
{
    const size_t capacity = t->capacity ? 2 * t->capacity : 16, bytes = capacity * sizeof *t->nodes;
    struct rank_node *nodes;

    if (t->root && t->nodes[t->root].size == INT32_MAX) return SDB_END;
    if (t->free || t->used + 1 < t->capacity) return SDB_OK;
    if (run->memory - t->counted + bytes > run->memory_most) return SDB_END;
    nodes = sdb__mem_resize(run->allocator, t->nodes, bytes);
    if (!nodes) return SDB_NOMEM;
    nodes[0] = (struct rank_node){0};
    t->nodes = nodes;
    t->capacity = capacity;
    if (!t->seed) t->seed = *run->random | 1;
    run->memory += bytes - t->counted;
    t->counted = bytes;
    return SDB_OK;
}

/* The ordinary aggregate reports a fraction that is out of range or differs between rows. */
static sdb_status change(const struct call *call, struct rank_tree *t, const struct value *x,
                         double fraction, int sign)
{
    if (!(fraction >= 0 && fraction <= 1) || (t->has_fraction && fraction != t->fraction))
        return SDB_END;
    t->fraction = fraction;
    t->has_fraction = true;
    if (x->type == VALUE_NULL) return SDB_OK;
    if (!value_is_number(x)) return SDB_END;
    if (sign < 0) {
        erase(t, sdb__value_double(x));
        return SDB_OK;
    }
    TRY(reserve_slot(call->run, t));
    insert(t, &t->root, sdb__value_double(x));
    return SDB_OK;
}

static double fraction_of(const struct value *v, double whole)
{
    return value_is_number(v) ? sdb__value_double(v) / whole : -1;
}

static sdb_status change_fraction(const struct call *call, void *state,
                                  const struct value *const *args, unsigned count, int sign)
{
    return change(call, state, args[0], count > 1 ? fraction_of(args[1], 1) : 0.5, sign);
}

static sdb_status change_percent(const struct call *call, void *state,
                                 const struct value *const *args, unsigned count, int sign)
{
    (void)count;
    return change(call, state, args[0], fraction_of(args[1], 100), sign);
}

static struct value percentile(const struct rank_tree *t, bool interpolates)
{
    uint32_t last, rank;
    double place, lower;

    if (!t->root) return value_null();
    last = t->nodes[t->root].size - 1;
    place = t->fraction * last;
    rank = (uint32_t)place;
    lower = select_rank(t, rank);
    if (!interpolates || rank == last) return value_real(lower);
    return value_real(lower + (place - rank) * (select_rank(t, rank + 1) - lower));
}

static sdb_status value_continuous(const struct call *call, void *state, struct value *out)
{
    (void)call;
    *out = percentile(state, true);
    return SDB_OK;
}

static sdb_status value_discrete(const struct call *call, void *state, struct value *out)
{
    (void)call;
    *out = percentile(state, false);
    return SDB_OK;
}

/* The tree knows only the ascending order, which a fraction of -0.0 does not mean. */
static sdb_status change_quantile(const struct call *call, void *state,
                                  const struct value *const *args, unsigned count, int sign)
{
    if (signbit(fraction_of(args[1], 1))) return SDB_END;
    return change_fraction(call, state, args, count, sign);
}

/* False: the text is not exactly what decimal_of_units() would return, or it is too long. */
static bool units_of_decimal(const struct value *x, struct value *out_units, uint8_t *out_places)
{
    char text[DECIMAL_TEXT];
    struct decimal d;

    if (!sdb__decimal_read(x->data, x->size, &d) || d.count > QUANTILE_DOUBLE_DIGITS ||
        d.places > QUANTILE_DOUBLE_DIGITS || sdb__decimal_write(&d, text) != x->size ||
        memcmp(text, x->data, x->size) != 0)
        return false;
    *out_units = value_real(round(sdb__value_double(x) * pow(10, d.places)));
    *out_places = (uint8_t)d.places;
    return true;
}

static sdb_status decimal_of_units(const struct call *call, int64_t units, unsigned places,
                                   struct value *out)
{
    const struct value whole = value_int(units);
    struct decimal d;

    TRY(sdb__decimal_from_value(call->arena, &whole, &d));
    d.places = places;
    return sdb__decimal_to_value(call->arena, &d, out);
}

static sdb_status change_decimal(const struct call *call, struct rank_tree *t,
                                 const struct value *const *args, int sign)
{
    struct value units;
    uint8_t places;

    if (call->collation != ORDERED_DECIMAL || !units_of_decimal(args[0], &units, &places) ||
        (t->root && places != t->places))
        return SDB_END;
    t->places = places;
    return change_quantile(call, t, (const struct value *const[]){&units, args[1]}, 2, sign);
}

/* The result has the type of the inputs, so all must have one type and fit a double exactly. */
static sdb_status change_exact(const struct call *call, void *state,
                               const struct value *const *args, unsigned count, int sign)
{
    struct rank_tree *t = state;
    const struct value *x = args[0];

    if (t->type == VALUE_NULL) t->type = x->type;
    if ((x->type != VALUE_NULL && x->type != t->type) ||
        (x->type == VALUE_INT && fabs((double)x->i) >= 0x1p53))
        return SDB_END;
    if (x->type == VALUE_TEXT) return change_decimal(call, t, args, sign);
    return change_quantile(call, state, args, count, sign);
}

static sdb_status value_exact(const struct call *call, void *state, struct value *out)
{
    const struct rank_tree *t = state;
    double x;

    if (!t->root) return SDB_OK;
    x = select_rank(t, (uint32_t)quantile_discrete_rank(t->fraction, t->nodes[t->root].size));
    if (t->type == VALUE_TEXT) return decimal_of_units(call, (int64_t)x, t->places, out);
    *out = t->type == VALUE_INT ? value_int((int64_t)x) : value_real(x);
    return SDB_OK;
}

/* Only the quantile_cont() of a DECIMAL(p, s) returns the type of its argument. */
static sdb_status change_interpolated(const struct call *call, void *state,
                                      const struct value *const *args, unsigned count, int sign)
{
    if (call->function->returns == RETURNS_FIRST)
        return change_exact(call, state, args, count, sign);
    return change_quantile(call, state, args, count, sign);
}

/* Decimals are truncated to their scale, as in func_quantile.c. */
static sdb_status value_interpolated(const struct call *call, void *state, struct value *out)
{
    const struct rank_tree *t = state;
    double rank, share, lower, upper;

    if (t->type != VALUE_TEXT || !t->root) return value_continuous(call, state, out);
    share = modf(t->fraction * (t->nodes[t->root].size - 1), &rank);
    lower = select_rank(t, (uint32_t)rank);
    upper = share == 0 ? lower : select_rank(t, (uint32_t)rank + 1);
    return decimal_of_units(call, (int64_t)lower + (int64_t)((upper - lower) * share), t->places,
                            out);
}

static void tree_done(const struct call *call, void *state)
{
    struct rank_tree *t = state;

    sdb__mem_free(call->run->allocator, t->nodes);
    call->run->memory -= t->counted;
}

#define PERCENTILE(name, change, value)                                                            \
    {name, sizeof(struct rank_tree), change, value, tree_done, true}

const struct moving_aggregate sdb__moving_percentiles[] = {
    PERCENTILE("median", change_fraction, value_continuous),
    PERCENTILE("percentile", change_percent, value_continuous),
    PERCENTILE("percentile_cont", change_fraction, value_continuous),
    PERCENTILE("percentile_disc", change_fraction, value_discrete),
    PERCENTILE("quantile", change_exact, value_exact),
    PERCENTILE("quantile_cont", change_interpolated, value_interpolated),
    PERCENTILE("quantile_disc", change_exact, value_exact),
    {.name = NULL},
};
