/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_choice.c: CASE and coalesce(), which take each row's value from one of their arguments.
 *
 * Each argument is computed only for the rows that choose it. The parts are then merged as words if
 * they have one form, as a dictionary if all are constant text, and otherwise as tagged values.
 *
 * The guard of an aggregate's argument (plan/select/filtered_args.h) costs more than arithmetic,
 * and nothing reads its NULLs. So arithmetic is computed for all rows, until that fails for one.
 */
#include "sql-lite-frontend/batch/vector_calls.h"

/* The parts so far. Argument i was chosen by state->chosen[i], and those rows are in `rows`. */
struct choice_parts {
    struct node_state *state;
    uint16_t *rows;
    unsigned count;
    struct selection rest; /* the rows that chose none, and are NULL */
};

static void add_part(struct choice_parts *parts, unsigned arg, struct selection s)
{
    memcpy(parts->rows + parts->count, s.rows, s.count * sizeof *s.rows);
    parts->state->chosen[arg] = (struct selection){parts->rows + parts->count, s.count};
    parts->count += s.count;
}

static sdb_status choose_by_case(struct worker *w, const struct node *node,
                                 struct choice_parts *parts)
{
    struct node_state *state = parts->state;

    for (unsigned i = 0; i < node->arg_count && parts->rest.count; i += 2) {
        const unsigned arg = i + 1 < node->arg_count ? i + 1 : i;
        struct selection taken = parts->rest;

        if (arg > i) TRY(sdb__vector_filter(w, node->args[i], true, &taken, state->rows[1]));
        if (!taken.count) continue;
        add_part(parts, arg, taken);
        TRY(sdb__vector_eval(w, node->args[arg], taken, &state->args[arg]));
        parts->rest = sdb__selection_minus(parts->rest, state->chosen[arg], state->rows[0]);
    }
    return SDB_OK;
}

static sdb_status choose_first_value(struct worker *w, const struct node *node,
                                     struct choice_parts *parts)
{
    struct node_state *state = parts->state;

    for (unsigned arg = 0; arg < node->arg_count && parts->rest.count; arg++) {
        TRY(sdb__vector_eval(w, node->args[arg], parts->rest, &state->args[arg]));
        add_part(parts, arg,
                 sdb__vector_drop_nulls(&state->args[arg], parts->rest, state->rows[1]));
        parts->rest = sdb__selection_minus(parts->rest, state->chosen[arg], state->rows[0]);
    }
    return SDB_OK;
}

/* ---- merging ------------------------------------------------------------------------------ */

static bool is_null_part(const struct node *node, unsigned arg)
{
    return constant_arg(node, arg, VALUE_NULL) != NULL;
}

/* Sets *out to the form of all parts, after converting text to it. SDB_END: they have none. */
static sdb_status find_form(struct worker *w, const struct node *node, struct vector *out)
{
    struct node_state *state = w->states[node->id];

    *out = (struct vector){.type = VECTOR_MIXED};
    for (unsigned i = 0; i < node->arg_count; i++)
        if (state->chosen[i].count && !is_null_part(node, i) && vector_has_words(&state->args[i]))
            *out = (struct vector){.type = state->args[i].type, .scale = state->args[i].scale};
    if (out->type == VECTOR_MIXED && node->is_decimal) out->type = VECTOR_DECIMAL;
    if (out->type == VECTOR_MIXED || out->type == VECTOR_NUMERIC) return SDB_END;
    for (unsigned i = 0, seen = 0; i < node->arg_count; i++) {
        struct vector *v = &state->args[i];

        if (!state->chosen[i].count || is_null_part(node, i)) continue;
        if (vector_is_coded_text(out))
            TRY(sdb__vector_coded_arg(w, node, i, out->type, state->chosen[i], v));
        if (!seen++) out->scale = v->scale;
        if (!vector_same_form(v, out)) return SDB_END;
    }
    return SDB_OK;
}

static void merge_words(const struct node *node, const struct choice_parts *parts,
                        struct selection all, struct vector *out)
{
    struct node_state *state = parts->state;
    uint8_t *nulls = state->buffer.nulls, any = parts->rest.count != 0;

    memset(nulls, 0, selection_end(all));
    for (unsigned i = 0; i < parts->rest.count; i++) nulls[parts->rest.rows[i]] = 1;
    for (unsigned arg = 0; arg < node->arg_count; arg++) {
        const struct selection s = state->chosen[arg];
        const struct vector v = s.count ? state->args[arg] : *out;

        for (unsigned i = 0; i < s.count; i++)
            memcpy(&state->buffer.ints[s.rows[i]], &v.ints[s.rows[i]], sizeof *v.ints);
        for (unsigned i = 0; v.nulls && i < s.count; i++)
            any |= nulls[s.rows[i]] = v.nulls[s.rows[i]];
    }
    out->ints = state->buffer.ints;
    out->nulls = any ? nulls : NULL;
}

/* SDB_END: some result of the CASE is not constant text. */
static sdb_status merge_labels(struct worker *w, const struct node *node,
                               const struct choice_parts *parts, struct vector *out)
{
    struct node_state *state = parts->state;
    const uint32_t count = node->arg_count / 2 + 1; /* the last entry is for ELSE */

    if (!state->labels.id) {
        struct value *entries;

        for (unsigned i = 0; i < node->arg_count; i++)
            if ((i % 2 || i + 1 == node->arg_count) && !constant_arg(node, i, VALUE_TEXT) &&
                !is_null_part(node, i))
                return SDB_END;
        entries = sdb__arena_alloc(&w->arena, count * sizeof *entries);
        if (!entries) return SDB_NOMEM;
        for (unsigned i = 0; i + 1 < count; i++) entries[i] = node->args[2 * i + 1]->value;
        entries[count - 1] =
            node->arg_count % 2 ? node->args[node->arg_count - 1]->value : value_null();
        state->labels = (struct vector_dictionary){entries, count, sdb__vector_dictionary_id()};
    }
    for (unsigned arg = 0; arg <= node->arg_count; arg++) {
        const struct selection s = arg < node->arg_count ? state->chosen[arg] : parts->rest;

        for (unsigned i = 0; i < s.count; i++) state->buffer.codes[s.rows[i]] = arg / 2;
    }
    *out = (struct vector){.type = VECTOR_DICTIONARY, .codes = state->buffer.codes,
                           .dictionary = &state->labels};
    return SDB_OK;
}

static sdb_status merge_values(struct worker *w, const struct node *node,
                               const struct choice_parts *parts)
{
    struct value *values = parts->state->buffer.values;
    uint8_t text[VECTOR_TEXT_MAX];

    for (unsigned i = 0; i < parts->rest.count; i++) values[parts->rest.rows[i]] = value_null();
    for (unsigned arg = 0; arg < node->arg_count; arg++) {
        const struct selection s = parts->state->chosen[arg];
        const struct vector *v = &parts->state->args[arg];
        const bool is_constant = node->args[arg]->kind == NODE_CONSTANT;

        for (unsigned i = 0; i < s.count; i++) {
            struct value *value = &values[s.rows[i]];

            *value = is_constant ? node->args[arg]->value : sdb__vector_get(v, s.rows[i], text);
            if (!is_constant && vector_is_coded_text(v))
                TRY(sdb__value_keep(&w->eval.texts, value));
        }
    }
    return SDB_OK;
}

sdb_status sdb__vector_eval_choice(struct worker *w, const struct node *node, struct selection s,
                                   struct vector *out)
{
    struct node_state *state = w->states[node->id];
    const size_t size = node->arg_count * sizeof *state->chosen;
    struct choice_parts parts = {state, state->rows[2], 0, s};
    sdb_status status;

    if (node->may_skip_guard && !state->needs_guard) {
        status = sdb__vector_eval(w, node->args[1], s, out);
        if (!status_rejects_value(status)) return status;
        w->has_rejected_value = false;
        state->needs_guard = true;
    }
    if (!state->chosen) state->chosen = sdb__arena_alloc(&w->arena, size);
    if (!state->chosen) return SDB_NOMEM;
    memset(state->chosen, 0, size);
    TRY((node->kind == NODE_CASE ? choose_by_case : choose_first_value)(w, node, &parts));
    for (unsigned arg = 0; arg < node->arg_count; arg++)
        if (state->chosen[arg].count == s.count && node->args[arg]->kind != NODE_CONSTANT) {
            *out = state->args[arg];
            return SDB_OK;
        }
    status = find_form(w, node, out);
    if (status == SDB_OK) merge_words(node, &parts, s, out);
    if (status == SDB_END && node->kind == NODE_CASE) status = merge_labels(w, node, &parts, out);
    if (status != SDB_END) return status;
    TRY(merge_values(w, node, &parts));
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
    return SDB_OK;
}
