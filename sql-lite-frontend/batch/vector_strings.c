/* SPDX-License-Identifier: Apache-2.0 */
/* vector_strings.c: the kernels of length(), substr(), lower(), upper() and `||` on plain text. */
#include "engine/base/lanes.h"
#include "sql-lite-frontend/batch/vector_calls.h"

enum { STRING_KERNEL_WORK = 3 }; /* for each row, relative to a kernel of numbers */

/* The rows of a kernel whose first argument is text. Its result is NULL in the others. */
static sdb_status begin_strings(struct worker *w, const struct node *node, struct selection *s,
                                struct vector *out)
{
    struct node_state *state = w->states[node->id];

    if (node->args[0]->kind == NODE_CONSTANT || state->args[0].type != VECTOR_TEXT) return SDB_END;
    *out = (struct vector){.type = VECTOR_TEXT, .values = state->buffer.values,
                           .nulls = state->args[0].nulls};
    for (unsigned i = 0; out->nulls && i < s->count; i++)
        state->buffer.values[s->rows[i]] = value_null();
    *s = sdb__vector_drop_nulls(out, *s, state->rows[0]);
    w->work += (uint64_t)s->count * STRING_KERNEL_WORK;
    return SDB_OK;
}

/* Whether each byte is a character, and none is the NUL at which SQLite's functions stop. */
static inline bool is_plain_ascii(const uint8_t *text, size_t size)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t found = 0;

    for (size_t at = 0; size >= 8 && at < size; at += 8) {
        const uint64_t word = get_u64(text + (at + 8 < size ? at : size - 8));

        found |= word | (word - ones);
    }
    for (size_t at = 0; size < 8 && at < size; at++) found |= text[at] | (text[at] - 1u);
    return !(found & ones << 7);
}

static sdb_status length_kernel(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];
    const bool counts_bytes = *node_function(node)->name == 'o';

    TRY(begin_strings(w, node, &s, out));
    out->type = VECTOR_INT;
    for (unsigned i = 0; i < s.count; i++) {
        const struct value *text = &state->args[0].values[s.rows[i]];
        struct value length = value_int(text->size);

        if (!counts_bytes && !is_plain_ascii(text->data, text->size))
            TRY(sdb__vector_call_on_row(w, node, text, &length));
        state->buffer.ints[s.rows[i]] = length.i;
    }
    return SDB_OK;
}

static sdb_status substr_kernel(KERNEL_PARAMS)
{
    const struct value *from = constant_arg(node, 1, VALUE_INT);
    const struct value *size = constant_arg(node, 2, VALUE_INT);
    struct node_state *state = w->states[node->id];
    uint64_t start, end;

    if (!from || from->i < 1 || (node->arg_count > 2 && (!size || size->i < 0))) return SDB_END;
    start = (uint64_t)from->i - 1;
    end = size ? start + (uint64_t)size->i : UINT64_MAX;
    TRY(begin_strings(w, node, &s, out));
    for (unsigned i = 0; i < s.count; i++) {
        const struct value *text = &state->args[0].values[s.rows[i]];
        const size_t stop = end < text->size ? (size_t)end : text->size;

        if (start < stop && is_plain_ascii(text->data, stop))
            state->buffer.values[s.rows[i]] = value_text(text->data + start, stop - (size_t)start);
        else
            TRY(sdb__vector_call_on_row(w, node, text, &state->buffer.values[s.rows[i]]));
    }
    return SDB_OK;
}

/* Copies the texts side by side, and then changes 16 bytes at a time. */
static sdb_status change_case_kernel(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];
    const struct value *texts = state->args[0].values;
    const uint8_t first = *node_function(node)->name == 'l' ? 'A' : 'a';
    size_t size = 0;
    uint8_t *bytes;

    TRY(begin_strings(w, node, &s, out));
    for (unsigned i = 0; i < s.count; i++) {
        if (texts[s.rows[i]].size > w->eval.run->limits[SDB_LIMIT_VALUE_BYTES]) return SDB_END;
        size += texts[s.rows[i]].size;
    }
    bytes = sdb__arena_alloc(&w->eval.texts, size + sizeof(lanes));
    if (!bytes) return SDB_NOMEM;
    memset(bytes + size, 0, sizeof(lanes));
    for (size_t i = 0, at = 0; i < s.count; at += texts[s.rows[i++]].size) {
        const struct value *text = &texts[s.rows[i]];

        if (text->size) memcpy(bytes + at, text->data, text->size);
        state->buffer.values[s.rows[i]] = value_text(bytes + at, text->size);
    }
    for (size_t at = 0; at < size; at += sizeof(lanes)) {
        lanes changed = lanes_at(bytes + at);

        changed ^= (lanes)((lanes)(changed - first) < 26) & 0x20;
        memcpy(bytes + at, &changed, sizeof changed);
    }
    return SDB_OK;
}

sdb_status sdb__concat_kernel(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];
    struct vector a, b;
    size_t size = 0;
    uint8_t *to;

    TRY(sdb__vector_arg(w, node, 0, s, &a));
    TRY(sdb__vector_arg(w, node, 1, s, &b));
    if (!vector_is_tagged(&a) || !vector_is_tagged(&b)) return SDB_END;
    for (unsigned i = 0; i < s.count; i++) {
        const struct value *x = vector_tagged_at(&a, s.rows[i]);
        const struct value *y = vector_tagged_at(&b, s.rows[i]);

        if (x->type != VALUE_TEXT || y->type != VALUE_TEXT ||
            (uint64_t)x->size + y->size > w->eval.run->limits[SDB_LIMIT_VALUE_BYTES])
            return SDB_END;
        size += (size_t)x->size + y->size;
    }
    to = sdb__arena_alloc(&w->eval.texts, size + 1);
    if (!to) return SDB_NOMEM;
    for (unsigned i = 0; i < s.count; i++) {
        const struct value *x = vector_tagged_at(&a, s.rows[i]);
        const struct value *y = vector_tagged_at(&b, s.rows[i]);

        if (x->size) memcpy(to, x->data, x->size);
        if (y->size) memcpy(to + x->size, y->data, y->size);
        state->buffer.values[s.rows[i]] = value_text(to, (size_t)x->size + y->size);
        to += (size_t)x->size + y->size;
    }
    w->work += (uint64_t)s.count * STRING_KERNEL_WORK;
    *out = (struct vector){.type = VECTOR_TEXT, .values = state->buffer.values};
    return SDB_OK;
}

const struct named_kernel sdb__string_kernels[] = {
    {"length", length_kernel}, {"lower", change_case_kernel}, {"octet_length", length_kernel},
    {"substr", substr_kernel}, {"substring", substr_kernel},  {"upper", change_case_kernel},
    {NULL, NULL}};
