/* SPDX-License-Identifier: Apache-2.0 */
/*
 * accumulator_select.c: aggregates that return the value of one row, such as min and first.
 *
 * Of equal candidates, the one with the lowest rank wins. Text is kept behind a word with its
 * capacity, so that a better candidate can reuse the memory.
 */
#include "engine/base/status.h"
#include "engine/batch/accumulator.h"

struct best_state {
    struct value key; /* NULL: there is no row yet */
    uint64_t rank;
    struct value result[]; /* one for arg_min and arg_max, whose key is the second argument */
};

struct edge_row {
    struct value value;
    uint64_t rank; /* plus 1; 0: there is no row yet */
};

struct mode_state {
    struct value value;
    int64_t count, position;
};

static APART sdb_status keep_text(struct arena *arena, struct value *kept, struct value text)
{
    uint8_t *room = cell_is_long(kept) ? (uint8_t *)kept->data : NULL;

    if (!room || get_u64(room - sizeof(uint64_t)) < text.size) {
        const size_t capacity = (size_t)text.size + (room ? text.size / 2 : 0);

        room = sdb__arena_alloc(arena, sizeof(uint64_t) + capacity);
        if (!room) return SDB_NOMEM;
        put_u64(room, capacity);
        room += sizeof(uint64_t);
    }
    if (text.size) memcpy(room, text.data, text.size);
    *kept = text;
    kept->data = room;
    return SDB_OK;
}

/* Text stays in its long form, so that its memory is not lost. */
static inline struct value candidate_at(const struct vector *v, unsigned row)
{
    if (vector_is_tagged(v) && value_is_bytes(vector_tagged_at(v, row)))
        return *vector_tagged_at(v, row);
    return cell_at(v, row);
}

static inline sdb_status keep_candidate(const struct accumulator_input *in, struct value *kept,
                                        struct value cell)
{
    if (cell_is_long(&cell)) return keep_text(in->context.arena, kept, cell);
    *kept = cell;
    return SDB_OK;
}

/* ---- min, max, arg_min and arg_max -------------------------------------------------------- */

static bool wants_min(const struct accumulator *a)
{
    return a->kind == &sdb__accumulate_min || a->kind == &sdb__accumulate_arg_min;
}

static const struct vector *key_of(const struct accumulator *a, const struct accumulator_input *in)
{
    return &in->args[a->kind->required_args - 1];
}

static inline sdb_status take_row(const struct accumulator *a, const struct accumulator_input *in,
                                  unsigned row, struct best_state *best)
{
    best->rank = in->rank;
    if (a->kind->required_args > 1)
        TRY(keep_candidate(in, best->result, candidate_at(in->args, row)));
    return keep_candidate(in, &best->key, candidate_at(key_of(a, in), row));
}

static sdb_status offer_row(const struct accumulator *a, const struct accumulator_input *in,
                            unsigned row, struct best_state *best)
{
    const struct value key = candidate_at(key_of(a, in), row);

    if (best->key.type != VALUE_NULL) {
        const int order = sdb__cells_compare(&key, &best->key, a->collation);

        if (wants_min(a) ? order >= 0 : order <= 0) return SDB_OK;
    }
    return take_row(a, in, row, best);
}

static INLINE unsigned best_word(const struct vector *v, struct selection s, bool has_ints,
                                 bool is_min)
{
    unsigned best = s.rows[0];
    int64_t whole = has_ints ? v->ints[best] : 0;
    double real = has_ints ? 0 : v->reals[best];

    for (unsigned i = 1; i < s.count; i++) {
        const unsigned row = s.rows[i];

        if (has_ints && SELDOM(is_min ? v->ints[row] < whole : v->ints[row] > whole))
            whole = v->ints[best = row];
        if (!has_ints && SELDOM(is_min ? v->reals[row] < real : v->reals[row] > real))
            real = v->reals[best = row];
    }
    return best;
}

/* The first 8 bytes of a text, as an integer with the same order. */
static inline uint64_t text_prefix(const struct value *text)
{
    if (text->size >= sizeof(uint64_t)) return __builtin_bswap64(get_u64(text->data));
    return __builtin_bswap64((uint64_t)cell_of_value(&(struct value){
        .data = text->data, .size = text->size, .type = VALUE_TEXT}).i);
}

static unsigned best_tagged(const struct accumulator *a, const struct vector *v, struct selection s)
{
    const bool is_min = wants_min(a);
    unsigned best_row = s.rows[0];
    const struct value *best = vector_tagged_at(v, best_row);
    bool has_prefix = best->type == VALUE_TEXT && a->collation == ORDERED_BYTES;
    uint64_t prefix = has_prefix ? text_prefix(best) : 0;

    for (unsigned i = 1; i < s.count; i++) {
        const struct value *value = vector_tagged_at(v, s.rows[i]);
        int order;

        if (has_prefix && value->type == VALUE_TEXT &&
            (is_min ? text_prefix(value) > prefix : text_prefix(value) < prefix))
            continue;
        order = value == best ? 0 : sdb__cells_compare(value, best, a->collation);
        if (is_min ? order >= 0 : order <= 0) continue;
        best = value;
        best_row = s.rows[i];
        has_prefix = best->type == VALUE_TEXT && a->collation == ORDERED_BYTES;
        if (has_prefix) prefix = text_prefix(best);
    }
    return best_row;
}

static sdb_status best_of_all(const struct accumulator *a, const struct accumulator_input *in,
                              uint8_t *state)
{
    const struct selection s = in->selection;
    const struct vector *v = key_of(a, in);
    struct best_state *best = state_of(a, state);

    sdb__dictionary_prefetch(v, s);
    if (vector_is_tagged(v)) return offer_row(a, in, best_tagged(a, v, s), best);
    if (vector_orders_as_ints(v, a->collation))
        return offer_row(
            a, in, wants_min(a) ? best_word(v, s, true, true) : best_word(v, s, true, false), best);
    if (!vector_has_ints(v)) return offer_row(a, in, best_word(v, s, false, wants_min(a)), best);
    for (unsigned i = 0; i < s.count; i++) TRY(offer_row(a, in, s.rows[i], best));
    return SDB_OK;
}

static sdb_status best_of_each(const struct accumulator *a, const struct accumulator_input *in,
                               uint8_t *const *states)
{
    const struct selection s = in->selection;
    const struct vector v = *key_of(a, in);
    const bool is_min = wants_min(a), has_ints = vector_orders_as_ints(&v, a->collation);
    const bool has_words = has_ints || v.type == VECTOR_REAL;
    const struct value form = has_ints ? cell_of_int(&v, 0) : value_real(0);

    sdb__dictionary_prefetch(&v, s);
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        struct best_state *best = state_of(a, states[row]);

        if (!has_words || best->key.type != form.type || best->key.size != form.size)
            TRY(offer_row(a, in, row, best));
        else if (has_ints ? (is_min ? v.ints[row] < best->key.i : v.ints[row] > best->key.i)
                          : (is_min ? v.reals[row] < best->key.r : v.reals[row] > best->key.r))
            TRY(take_row(a, in, row, best));
    }
    return SDB_OK;
}

static sdb_status combine_best(const struct accumulator *a, struct arena *arena, uint8_t *into,
                               const uint8_t *from)
{
    const struct best_state *other = const_state_of(a, from);
    struct best_state *best = state_of(a, into);
    int order;

    (void)arena;
    if (other->key.type == VALUE_NULL) return SDB_OK;
    order = sdb__cells_compare(&other->key, &best->key, a->collation);
    if (best->key.type == VALUE_NULL ||
        (order ? (order < 0) == wants_min(a) : other->rank < best->rank))
        memcpy(best, other, a->kind->size);
    return SDB_OK;
}

static sdb_status best_result(const struct accumulator *a,
                              const struct accumulator_context *context, uint8_t *state,
                              struct value *out)
{
    const struct best_state *best = state_of(a, state);

    (void)context;
    *out = a->kind->required_args > 1 ? best->result[0] : best->key;
    return SDB_OK;
}

#define BEST_KIND(args)                                                                            \
    {sizeof(struct best_state) + ((args) - 1) * sizeof(struct value), (args), best_of_all,         \
     best_of_each, combine_best, best_result}

const struct accumulator_kind sdb__accumulate_min = BEST_KIND(1);
const struct accumulator_kind sdb__accumulate_max = BEST_KIND(1);
const struct accumulator_kind sdb__accumulate_arg_min = BEST_KIND(2);
const struct accumulator_kind sdb__accumulate_arg_max = BEST_KIND(2);

/* ---- the row of a minimum or maximum ------------------------------------------------------ */

static bool passes(const struct vector *condition, unsigned row)
{
    uint8_t text[VECTOR_TEXT_MAX];
    const struct value truth = sdb__vector_get(condition, row, text);

    return sdb__value_truth(&truth) == 1;
}

static sdb_status follow_each(const struct accumulator *a, const struct accumulator_input *in,
                              uint8_t *const *states)
{
    const struct extreme_row *e = a->detail;

    for (unsigned i = 0; i < in->selection.count; i++) {
        const unsigned row = in->selection.rows[i];
        const struct value key = candidate_at(in->args, row);
        struct value *kept = state_of(a, states[row]), *best = kept + e->width, *is_set = best + 1;
        bool is_taken = !e->has_filter || passes(&in->args[1 + e->width], row);

        if (is_taken && best->type != VALUE_NULL)
            is_taken = key.type != VALUE_NULL &&
                       sdb__cells_compare(e->is_min ? &key : best, e->is_min ? best : &key,
                                          a->collation) < 0;
        if (is_taken) TRY(keep_candidate(in, best, key));
        for (unsigned k = 0; (is_taken || !is_set->i) && k < e->width; k++)
            TRY(keep_candidate(in, &kept[k], candidate_at(&in->args[1 + k], row)));
        is_set->i = 1;
    }
    return SDB_OK;
}

static sdb_status kept_result(const struct accumulator *a,
                              const struct accumulator_context *context, uint8_t *state,
                              struct value *out)
{
    (void)context;
    memcpy(out, state_of(a, state), sizeof *out);
    return SDB_OK;
}

const struct accumulator_kind sdb__accumulate_extreme_row = {.add_each = follow_each};
const struct accumulator_kind sdb__accumulate_kept_value = {.finish = kept_result};

/* ---- first, last and any_value ------------------------------------------------------------ */

static inline sdb_status offer_edge(const struct accumulator *a, const struct accumulator_input *in,
                                    unsigned row, uint8_t *state)
{
    struct edge_row *edge = state_of(a, state);

    if (edge->rank && a->kind != &sdb__accumulate_last) return SDB_OK;
    edge->rank = in->rank + 1;
    return keep_candidate(in, &edge->value, candidate_at(in->args, row));
}

static sdb_status edge_of_all(const struct accumulator *a, const struct accumulator_input *in,
                              uint8_t *state)
{
    const struct selection s = in->selection;

    return offer_edge(a, in, s.rows[a->kind == &sdb__accumulate_last ? s.count - 1 : 0], state);
}

static sdb_status edge_of_each(const struct accumulator *a, const struct accumulator_input *in,
                               uint8_t *const *states)
{
    const struct selection s = in->selection;

    for (unsigned i = 0; i < s.count; i++) TRY(offer_edge(a, in, s.rows[i], states[s.rows[i]]));
    return SDB_OK;
}

static sdb_status combine_edges(const struct accumulator *a, struct arena *arena, uint8_t *into,
                                const uint8_t *from)
{
    const struct edge_row *other = const_state_of(a, from);
    struct edge_row *edge = state_of(a, into);
    const bool is_last = a->kind == &sdb__accumulate_last;

    (void)arena;
    if (other->rank && (!edge->rank || (other->rank > edge->rank) == is_last)) *edge = *other;
    return SDB_OK;
}

/* For the states that begin with their result. */
static sdb_status leading_result(const struct accumulator *a,
                                 const struct accumulator_context *context, uint8_t *state,
                                 struct value *out)
{
    (void)context;
    *out = *(const struct value *)state_of(a, state);
    return SDB_OK;
}

#define EDGE_KIND(args)                                                                            \
    {sizeof(struct edge_row), (args), edge_of_all, edge_of_each, combine_edges, leading_result}

const struct accumulator_kind sdb__accumulate_first = EDGE_KIND(0);
const struct accumulator_kind sdb__accumulate_last = EDGE_KIND(0);
const struct accumulator_kind sdb__accumulate_any_value = EDGE_KIND(1);

/* ---- mode --------------------------------------------------------------------------------- */

static bool beats_mode(int64_t count, int64_t position, const struct mode_state *mode)
{
    return count > mode->count || (count == mode->count && position < mode->position);
}

static sdb_status mode_of_each(const struct accumulator *a, const struct accumulator_input *in,
                               uint8_t *const *states)
{
    const struct selection s = in->selection;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const int64_t count = cell_at(&in->args[1], row).i, position = cell_at(&in->args[2], row).i;
        struct mode_state *mode = state_of(a, states[row]);

        if (!beats_mode(count, position, mode)) continue;
        mode->count = count;
        mode->position = position;
        TRY(keep_candidate(in, &mode->value, candidate_at(in->args, row)));
    }
    return SDB_OK;
}

static sdb_status combine_modes(const struct accumulator *a, struct arena *arena, uint8_t *into,
                                const uint8_t *from)
{
    const struct mode_state *other = const_state_of(a, from);
    struct mode_state *mode = state_of(a, into);

    (void)arena;
    if (beats_mode(other->count, other->position, mode)) *mode = *other;
    return SDB_OK;
}

const struct accumulator_kind sdb__accumulate_mode = {sizeof(struct mode_state), 1, NULL,
                                                      mode_of_each, combine_modes, leading_result};
