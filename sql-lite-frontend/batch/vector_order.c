/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_order.c: chooses at run time in which order relations are loaded and joined.
 *
 * The relation with the fewest rows after its filters is loaded first. Its join keys then filter
 * the scans of its neighbours, whose sizes are estimated again by running their scans on a few
 * batches. The last inner relation is the driver, and is not loaded. By then the sizes and key
 * counts of all others are exact, and they are joined by rising fan-out.
 *
 * Source: Yang et al., Predicate Transfer, CIDR 2024. There is only a forward pass here.
 */
#include "sql-lite-frontend/batch/spilled_rows.h"

enum {
    SAMPLED_ROWS_MIN = 8 * VECTOR_ROWS, /* a smaller relation is loaded without an estimate */
    SAMPLED_MORSELS = 3,
    SAMPLED_BATCHES = 2, /* of each morsel */
    SELECTIVE_SHARE = 16,
    SELECTIVE_KEYS = 8,
    SPILLED_FAN_OUT = 9 /* assumed, so that its step comes late and uses all keys */
};

/* The side of a condition that is a key of `relation`; -1: it is not an equality of keys. */
static int build_side_of(const struct condition *c, unsigned relation)
{
    for (int side = 0; side < 2 && c->sides[0].node; side++)
        if (c->sides[side].node->relations == relation_bit(relation)) return side;
    return -1;
}

/* ---- key filters -------------------------------------------------------------------------- */

/* Whether a row of `target` is of no use unless the equality finds it a partner in `source`. */
static bool transfers(const struct typed_query *q, const struct condition *c, int source,
                      int target)
{
    const uint8_t from = q->relations[source].role, to = q->relations[target].role;

    if (c->owner == target) return from == ROLE_INNER && to != ROLE_NOT_IN;
    if (c->owner == source) return from == ROLE_SEMI && to == ROLE_INNER;
    return c->owner < 0 && from == ROLE_INNER && to == ROLE_INNER;
}

/* The relation that side `side` of a condition can filter; -1: there is none. */
static int filter_target(const struct execution *e, const struct condition *c, unsigned side,
                         unsigned source)
{
    const struct node *own = c->sides[side].node, *other = c->sides[!side].node;
    const int target = own ? only_relation(other->relations) : -1;

    if (target < 0 || own->relations != relation_bit(source) || other->may_fail) return -1;
    /* A grouped subquery is worth the attempt, which saves it the groups that nothing needs. */
    if (own->may_fail && (!e->query->relations[target].child || e->query->has_row_code)) return -1;
    if (e->inputs[target].is_loaded || e->inputs[target].spilled) return -1;
    return transfers(e->query, c, (int)source, target) ? target : -1;
}

static sdb_status add_key_filter(struct execution *e, struct key_filter **list,
                                 struct key_filter filter)
{
    struct key_filter *added;

    for (const struct key_filter *f = *list; f; f = f->next)
        if (f->index == filter.index && is_same_key(&f->key, &filter.key)) return SDB_OK;
    added = execution_alloc(e, 1, sizeof *added);
    if (!added) return SDB_NOMEM;
    *added = filter;
    added->next = *list;
    *list = added;
    return SDB_OK;
}

static sdb_status transfer_keys(struct execution *e, unsigned source)
{
    const struct typed_query *q = e->query;

    for (unsigned i = 0; i < 2 * q->condition_count; i++) {
        const struct condition *c = &q->conditions[i / 2];
        const int target = filter_target(e, c, i % 2, source);
        struct key_filter filter = {.key = c->sides[!(i % 2)]};
        struct build_side *b;
        sdb_status status;

        if (target < 0) continue;
        e->workers[0]->has_rejected_value = false;
        status = sdb__vector_build_side(e, source, &c->sides[i % 2], 1, &b);
        /* The join step computes the key again, for the rows that reach it. */
        if (e->workers[0]->has_rejected_value) continue;
        TRY(status);
        filter.index = &b->index;
        filter.is_of_ints = b->key_class == KEYS_INT;
        TRY(add_key_filter(e, &e->inputs[target].key_filters, filter));
        e->inputs[target].estimate = -1;
    }
    return SDB_OK;
}

/* Has a grouped subquery apply the filters on its keys to the rows that it groups. */
static sdb_status pass_filters_down(struct execution *e, const struct input *input)
{
    struct typed_query *child = input->relation->child;

    for (const struct key_filter *f = input->key_filters; f; f = f->next) {
        const struct slot *slot = f->key.node->slot;
        struct key_filter filter = *f;

        if (!slot || (unsigned)slot->column >= child->aggregation->plan.layout.key_count) continue;
        filter.key.node = child->aggregation->values[slot->column];
        TRY(add_key_filter(e, &child->parent_filters, filter));
    }
    return SDB_OK;
}

static sdb_status take_parent_filters(struct execution *e)
{
    for (const struct key_filter *f = e->query->parent_filters; f; f = f->next) {
        const int target = only_relation(f->key.node->relations);

        if (target >= 0 && e->query->relations[target].role == ROLE_INNER && !f->key.node->may_fail)
            TRY(add_key_filter(e, &e->inputs[target].key_filters, *f));
    }
    return SDB_OK;
}

/* ---- loading ------------------------------------------------------------------------------ */

static sdb_status load(struct execution *e, unsigned relation)
{
    const struct input *input = &e->inputs[relation];
    const struct relation *r = input->relation;
    sdb_status status = r->child ? pass_filters_down(e, input) : SDB_OK;

    if (status == SDB_OK) status = sdb__vector_load(e, relation);
    if (r->child) r->child->parent_filters = NULL;
    if (status != SDB_OK || input->spilled) return status;
    e->is_empty = !input->table.rows && (r->role == ROLE_INNER || r->role == ROLE_SEMI);
    return transfer_keys(e, relation);
}

/* ---- estimates ---------------------------------------------------------------------------- */

static sdb_status sample_morsels(struct worker *w, uint64_t candidates)
{
    const struct pipeline *p = w->pipeline;
    uint64_t seen = 0, taken = 0;

    for (uint64_t morsel = 0; morsel < p->morsel_count && taken < SAMPLED_MORSELS; morsel++) {
        sdb_status status;

        if (!sdb__vector_morsel_may_match(p->execution, p->relation, morsel)) continue;
        if (seen++ < taken * candidates / SAMPLED_MORSELS) continue;
        taken++;
        status = sdb__vector_seek(w, morsel);
        for (unsigned i = 0; i < SAMPLED_BATCHES && status == SDB_OK; i++)
            status = sdb__vector_scan_next(w);
        if (status < SDB_OK) return status;
    }
    return SDB_OK;
}

static bool has_filters(const struct execution *e, unsigned relation)
{
    for (unsigned i = 0; i < e->query->condition_count; i++)
        if (e->query->conditions[i].local == (int)relation) return true;
    return e->inputs[relation].key_filters != NULL;
}

/* A stream that cannot be sampled counts as selective: it waits only for far smaller relations. */
static uint64_t assumed_rows(const struct input *input)
{
    return input->info.rows + input->unsized_rows / SELECTIVE_SHARE;
}

static sdb_status estimate(struct execution *e, unsigned relation)
{
    const struct pipeline p = sdb__vector_pipeline(e, relation);
    struct input *input = &e->inputs[relation];
    const struct typed_query *child = input->relation->child;
    struct worker *w = e->workers[0];
    uint64_t candidates = 0;
    sdb_status status;

    if (input->estimate >= 0) return SDB_OK;
    /* A subquery that takes filters waits for them. */
    input->estimate = child ? INFINITY : (double)assumed_rows(input);
    if (input->info.rows < SAMPLED_ROWS_MIN || !has_filters(e, relation)) return SDB_OK;
    if (e->query->is_volatile) return SDB_OK; /* a sample would repeat the calls */
    for (uint64_t morsel = 0; morsel < p.morsel_count; morsel++)
        candidates += sdb__vector_morsel_may_match(e, relation, morsel);
    status = sdb__vector_begin_pipeline(w, &p);
    if (status == SDB_OK) status = sample_morsels(w, candidates);
    sdb__vector_end_scan(w);
    input->estimate *= (double)candidates / fmax((double)p.morsel_count, 1) *
                       ((double)w->passed_rows + 0.5) / ((double)w->scanned_rows + 0.5);
    return status;
}

static sdb_status find_smallest(struct execution *e, uint64_t pending, unsigned *out)
{
    *out = (unsigned)__builtin_ctzll(pending);
    for (uint64_t left = pending; left; left &= left - 1) {
        const unsigned r = (unsigned)__builtin_ctzll(left);

        if (assumed_rows(&e->inputs[r]) < assumed_rows(&e->inputs[*out])) *out = r;
    }
    if (only_relation(pending) >= 0 ||
        (assumed_rows(&e->inputs[*out]) < SAMPLED_ROWS_MIN && !e->inputs[*out].relation->child))
        return SDB_OK;
    for (uint64_t left = pending; left; left &= left - 1)
        TRY(estimate(e, (unsigned)__builtin_ctzll(left)));
    for (uint64_t left = pending; left; left &= left - 1) {
        const unsigned r = (unsigned)__builtin_ctzll(left);

        if (e->inputs[r].estimate < e->inputs[*out].estimate) *out = r;
    }
    return SDB_OK;
}

/* Whether the last inner relation is better loaded too, before it drives the join. */
static sdb_status should_load_driver(struct execution *e, unsigned relation, bool *out)
{
    const struct typed_query *q = e->query;
    const struct input *input = &e->inputs[relation];
    const bool is_drained = q->aggregation || q->is_drained;
    bool filters_others = false;

    *out = input->source == &sdb__row_source && q->relation_count > 1;
    /* If it fits, a larger relation that has spilled can drive the join, without partitions. */
    for (unsigned r = 0; r < q->relation_count; r++)
        *out |= e->inputs[r].spilled && q->relations[r].role == ROLE_INNER &&
                input_rows(&e->inputs[r]) / 2 > input_rows(input);
    for (unsigned i = 0; i < 2 * q->condition_count; i++) {
        const int target = filter_target(e, &q->conditions[i / 2], i % 2, relation);

        filters_others |= target >= 0;
        /* That relation has to be loaded, and far fewer keys may leave little of it. */
        *out |= target >= 0 && input_rows(input) < e->inputs[target].info.rows / SELECTIVE_KEYS;
    }
    if (*out || (!filters_others && (is_drained || e->may_stop_early))) return SDB_OK;
    /* Rows are returned by one thread, so a selective scan gains from being run in advance. */
    TRY(estimate(e, relation));
    *out = input->estimate * (filters_others ? 2 : SELECTIVE_SHARE) < (double)input->info.rows ||
           (filters_others && input->info.rows < SAMPLED_ROWS_MIN);
    return SDB_OK;
}

/* Whether a relation can be joined to those that are `placed` by a key. */
static bool has_key_from(const struct typed_query *q, unsigned relation, uint64_t placed)
{
    const int owner = q->relations[relation].role == ROLE_INNER ? -1 : (int)relation;

    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++)
        if (c->owner == owner && build_side_of(c, relation) >= 0 &&
            (c->needs & ~placed) == relation_bit(relation))
            return true;
    return false;
}

/* Whether the relations that are `placed` give a bound for each branch of a range search. */
static bool has_bounds_from(const struct join_search *search, uint64_t placed)
{
    unsigned branches = 0;

    if (!search) return false;
    for (const struct search_bound *b = search->bounds; b < search->bounds + search->bound_count;
         b++)
        if (!(b->needs & ~placed)) branches |= 1u << b->key / 2;
    return branches == (1u << search->branch_count) - 1;
}

/* How many relations a driver reaches by keys. It cannot be probed by a key that reads several. */
static unsigned count_reached(const struct typed_query *q, unsigned driver, bool with_searches)
{
    uint64_t placed = relation_bit(driver), before;

    do {
        before = placed;
        for (unsigned r = 0; r < q->relation_count; r++)
            if (has_key_from(q, r, placed) ||
                (with_searches && has_bounds_from(q->relations[r].search, placed)))
                placed |= relation_bit(r);
    } while (placed != before);
    return (unsigned)__builtin_popcountll(placed);
}

/* The inner relations that leave the fewest cross products if they drive the join. */
static uint64_t find_drivers(const struct typed_query *q, uint64_t inner)
{
    uint64_t drivers = 0;
    unsigned most = 0;
    bool has_wide_key = false, has_search = false;

    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++)
        has_wide_key |= c->sides[0].node && c->owner < 0 &&
                        (__builtin_popcountll(c->needs) > 2 || c->needs & ~inner);
    for (unsigned r = 0; q->relation_count > 2 && r < q->relation_count; r++)
        has_search |= q->relations[r].search != NULL;
    for (unsigned r = 0; r < q->relation_count; r++) {
        unsigned reached = 0;

        if (!(inner & relation_bit(r))) continue;
        if (has_search) reached += count_reached(q, r, true) * (RELATIONS_MAX + 1);
        if (has_wide_key) reached += count_reached(q, r, false);
        if (reached > most) drivers = 0;
        if (reached >= most) drivers |= relation_bit(r);
        if (reached > most) most = reached;
    }
    return drivers;
}

/* The relation that has not been read drives the join, or else a spilled one, or the largest. */
static bool drives_rather(const struct input *a, const struct input *b)
{
    if (!b->is_loaded && !b->spilled) return false;
    if (!a->is_loaded && !a->spilled) return true;
    return a->is_loaded != b->is_loaded ? b->is_loaded : input_rows(a) > input_rows(b);
}

static sdb_status load_relations(struct execution *e, unsigned *out_driver)
{
    const struct typed_query *q = e->query;
    uint64_t pending = relation_bit(q->relation_count) - 1, inner = 0, drivers;

    for (unsigned r = 0; r < q->relation_count; r++)
        if (q->relations[r].role == ROLE_INNER) inner |= relation_bit(r);
    drivers = find_drivers(q, inner);
    while (pending && !e->is_empty) {
        bool should_load = true;
        unsigned r;

        TRY(find_smallest(e, pending, &r));
        if ((pending & drivers) == relation_bit(r)) TRY(should_load_driver(e, r, &should_load));
        if (should_load) TRY(load(e, r));
        pending &= ~relation_bit(r);
    }
    assert(drivers);
    *out_driver = (unsigned)__builtin_ctzll(drivers);
    for (unsigned r = 0; r < q->relation_count; r++)
        if (drivers & relation_bit(r) && drives_rather(&e->inputs[r], &e->inputs[*out_driver]))
            *out_driver = r;
    return SDB_OK;
}

/* ---- join steps --------------------------------------------------------------------------- */

/* Whether a condition filters the result at the first step that has its relations. */
static bool is_join_filter(const struct condition *c)
{
    return c->owner < 0 && c->local < 0 && c->timing != CHECK_LAST;
}

/* Whether a condition decides which rows of `relation` match the relations that are `placed`. */
static bool joins(const struct execution *e, const struct condition *c, unsigned relation,
                  uint64_t placed)
{
    const uint64_t bit = relation_bit(relation);

    if (e->query->relations[relation].role != ROLE_INNER)
        return c->owner == (int)relation && (c->local < 0 || is_deferred(e, c->node));
    return is_join_filter(c) && c->needs & bit && !(c->needs & ~(placed | bit));
}

/* The best single key of a relation, and the rows that it finds for each probe. */
struct candidate {
    const struct condition *key; /* NULL: there is none */
    struct build_side *build;
    double fan_out;
    bool has_search;             /* without a key: a range index can find its rows */
};

static bool can_search(const struct input *input, uint64_t placed)
{
    return !input->spilled && input->table.rows >= RANGE_INDEX_ROWS_MIN &&
           has_bounds_from(input->relation->search, placed);
}

static sdb_status consider(struct execution *e, unsigned relation, uint64_t placed,
                           struct candidate *out)
{
    const struct typed_query *q = e->query;

    *out = (struct candidate){.fan_out = (double)input_rows(&e->inputs[relation])};
    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++) {
        struct build_side *b;
        double fan_out;
        int side;

        if (!joins(e, c, relation, placed)) continue;
        if (c->needs & ~(placed | relation_bit(relation))) {
            out->fan_out = INFINITY;
            break;
        }
        side = build_side_of(c, relation);
        if (side < 0) continue;
        TRY(sdb__vector_build_side(e, relation, &c->sides[side], 1, &b));
        fan_out = e->inputs[relation].spilled ? SPILLED_FAN_OUT
                                              : b->index.count / fmax(b->index.distinct, 1);
        if (!out->key || fan_out < out->fan_out) *out = (struct candidate){c, b, fan_out, false};
    }
    out->has_search = !out->key && can_search(&e->inputs[relation], placed);
    return SDB_OK;
}

/* Steps that only remove rows come before those that multiply them, and cross joins last. */
static double rank(const struct input *input, const struct candidate *c)
{
    const uint8_t role = input->relation->role;

    if (isinf(c->fan_out)) return INFINITY;
    if (!c->key && c->fan_out > 1) return (c->has_search ? 1e5 : 1e15) * c->fan_out;
    if (role >= ROLE_SEMI && !input->spilled) return 1 + 1e-9 * (role - ROLE_SEMI + 1);
    return role == ROLE_LEFT ? fmax(c->fan_out, 1) + 1e-6 : c->fan_out;
}

static bool has_key(const struct join_key *keys, unsigned count, const struct join_key *key)
{
    for (unsigned i = 0; i < count; i++)
        if (is_same_key(&keys[i], key)) return true;
    return false;
}

/* Sorts the conditions of a step into its lists. Combines keys if the best one is not enough. */
static void add_conditions(const struct execution *e, struct join_step *step,
                           const struct candidate *best, struct join_key *keys,
                           unsigned *out_count)
{
    const struct typed_query *q = e->query;
    const uint64_t after = step->earlier | relation_bit(step->relation);
    const bool needs_more = step->asof || best->fan_out > (step->role == ROLE_INNER ? 1.25 : 8);
    unsigned count = 0;

    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++) {
        const bool is_own = joins(e, c, step->relation, step->earlier);
        const int side = is_own ? build_side_of(c, step->relation) : -1;
        struct node_list *list = &step->residuals;

        if (!is_own) {
            if (!is_join_filter(c)) continue;
            if (c->needs & ~after || !(c->needs & ~step->earlier)) continue;
            list = &step->filters;
        } else if (side >= 0 && (needs_more || c == best->key) && count < JOIN_KEYS_MAX &&
                   !has_key(keys, count, &c->sides[side])) {
            step->probes[count] = c->sides[!side];
            keys[count++] = c->sides[side];
            list = &step->equalities;
        }
        list->items[list->count++] = c->node;
    }
    *out_count = count;
}

static sdb_status add_step(struct execution *e, unsigned relation, uint64_t placed,
                           const struct candidate *best)
{
    const struct typed_query *q = e->query;
    const unsigned most = q->condition_count;
    const struct node **items = execution_alloc(e, 3 * (size_t)most, sizeof(struct node *));
    struct join_step *step = &e->main.steps[e->main.step_count++];
    struct join_key keys[JOIN_KEYS_MAX];
    struct build_side *b;
    unsigned count;

    if (!items) return SDB_NOMEM;
    *step = (struct join_step){.relation = relation, .role = q->relations[relation].role,
                               .asof = q->relations[relation].asof.node,
                               .earlier = placed, .equalities.items = items,
                               .residuals.items = items + most,
                               .filters.items = items + 2 * (size_t)most};
    add_conditions(e, step, best, keys, &count);
    TRY(sdb__vector_build_side(e, relation, keys, count, &b));
    step->build = b;
    if (e->inputs[relation].spilled) {
        step->expands = step->role <= ROLE_LEFT && !step->asof;
        return SDB_OK;
    }
    if (best->has_search) TRY(sdb__vector_build_ranges(e, relation, &step->ranges));
    step->expands = step->role <= ROLE_LEFT && b->index.distinct < b->index.count &&
                    !q->relations[relation].is_decorrelated && !step->asof;
    return sdb__join_index_list(&b->index, &e->pool.allocator, b->rows);
}

sdb_status sdb__vector_prepare_joins(struct execution *e)
{
    const unsigned count = e->query->relation_count;
    unsigned driver;
    uint64_t placed;

    TRY(take_parent_filters(e));
    TRY(load_relations(e, &driver));
    e->main = sdb__vector_pipeline(e, driver);
    e->main.steps = execution_alloc(e, count, sizeof *e->main.steps);
    if (!e->main.steps) return SDB_NOMEM;
    if (e->is_empty) e->main.morsel_count = 0;
    for (placed = relation_bit(driver); !e->is_empty && e->main.step_count + 1 < count;) {
        struct candidate best = {.fan_out = INFINITY}, candidate;
        unsigned chosen = driver;

        for (unsigned r = 0; r < count; r++) {
            if (placed & relation_bit(r)) continue;
            TRY(consider(e, r, placed, &candidate));
            if (rank(&e->inputs[r], &candidate) >= rank(&e->inputs[chosen], &best)) continue;
            best = candidate;
            chosen = r;
        }
        TRY(add_step(e, chosen, placed, &best));
        placed |= relation_bit(chosen);
    }
    return sdb__vector_partition_joins(e);
}
