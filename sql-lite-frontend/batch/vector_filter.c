/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_filter.c: narrows a selection to the rows at which a node is true, or false.
 *
 * A filter never materializes truth values. NOT asks its argument for the opposite, and by De
 * Morgan's laws AND and OR then swap roles. A row with NULL passes neither way.
 */
#include "sql-lite-frontend/batch/execution.h"

enum { LIKE_WORK = 10 }; /* for each row, relative to a kernel */

struct selection sdb__selection_minus(struct selection all, struct selection some, uint16_t *room)
{
    uint8_t is_taken[VECTOR_ROWS];

    memset(is_taken, 0, selection_end(all));
    for (unsigned i = 0; i < some.count; i++) is_taken[some.rows[i]] = 1;
    return (struct selection){room, sdb__select_bytes(is_taken, 0, all, room)};
}

void sdb__vector_filter_truth(const struct vector *v, bool wanted, struct selection *s,
                              uint16_t *room)
{
    uint8_t date[VECTOR_TEXT_MAX];
    unsigned count = 0;

    if (v->type == VECTOR_INT) {
        const struct selection valid = sdb__vector_drop_nulls(v, *s, room);
        const int64_t *ints = v->ints;

        for (unsigned i = 0; i < valid.count; i++) {
            const uint16_t row = valid.rows[i];

            room[count] = row;
            count += (ints[row] != 0) == wanted;
        }
    } else {
        for (unsigned i = 0; i < s->count; i++) {
            const uint16_t row = s->rows[i];
            const struct value value = sdb__vector_get(v, row, date);

            room[count] = row;
            count += sdb__value_truth(&value) == wanted;
        }
    }
    *s = (struct selection){room, count};
}

static sdb_status filter_nulls(struct worker *w, const struct node *node, bool wants_nulls,
                               struct selection *s, uint16_t *room)
{
    struct selection valid;
    struct vector v;

    TRY(sdb__vector_eval(w, node->args[0], *s, &v));
    valid = sdb__vector_drop_nulls(&v, *s, w->states[node->id]->rows[0]);
    if (wants_nulls) {
        *s = sdb__selection_minus(*s, valid, room);
    } else {
        memmove(room, valid.rows, valid.count * sizeof *room);
        *s = (struct selection){room, valid.count};
    }
    return SDB_OK;
}

static sdb_status filter_like(struct worker *w, const struct node *node, bool wanted,
                              struct selection *s, uint16_t *room)
{
    uint8_t date[VECTOR_TEXT_MAX];
    struct vector v;
    unsigned count = 0;

    TRY(sdb__vector_eval(w, node->args[1], *s, &v));
    w->states[node->id]->args[1] = v;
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
    if (node->error) return sdb__raise_deferred(w, node->error);
    TRY(need_state(w, node));
    w->work += s->count;
    switch (node->kind) {
    case NODE_COMPARE: return sdb__vector_filter_comparison(w, node, wanted, s, room);
    case NODE_RANGE: return sdb__vector_filter_range(w, node, wanted, s, room);
    case NODE_MEMO: return sdb__vector_memo_filter(w, node, wanted, s, room);
    case NODE_NOT: return sdb__vector_filter(w, node->args[0], !wanted, s, room);
    case NODE_AND:
    case NODE_OR:
        if ((node->kind == NODE_OR) == wanted) return filter_either(w, node, wanted, s, room);
        TRY(sdb__vector_filter(w, node->args[0], wanted, s, room));
        return sdb__vector_filter(w, node->args[1], wanted, s, room);
    default: break;
    }
    if (node->kind == NODE_IN && node->code_count)
        return sdb__vector_filter_in(w, node, wanted, s, room);
    if (node->tagged.op == OP_IS_NULL || node->tagged.op == OP_NOT_NULL)
        return filter_nulls(w, node, wanted == (node->tagged.op == OP_IS_NULL), s, room);
    if (node->pattern) return filter_like(w, node, wanted, s, room);
    TRY(sdb__vector_eval(w, node, *s, &v));
    sdb__vector_filter_truth(&v, wanted, s, room);
    return SDB_OK;
}
