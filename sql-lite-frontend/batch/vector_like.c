/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_like.c: LIKE for a constant pattern of ASCII text and %, matched by substring search.
 *
 * The pattern is split at each %. The first piece must begin the text, the last must end it, and
 * the others must follow each other between them. Text is searched 16 places at a time for a
 * piece's first and last letter. An ASCII byte is never part of a longer character in UTF-8, so
 * matching bytes is the same as matching characters.
 */
#include "engine/base/lanes.h"
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/func/whole_text.h"

/* A search can cost this much a byte. Longer pieces go to like(), which can be interrupted. */
enum { MAX_SEARCHED_BYTES = 64 };

struct piece {
    const uint8_t *letters; /* in lower case, if case is ignored */
    const uint8_t *folds;   /* for each letter, the bit to set in the text: 0x20 or 0 */
    size_t size;
};

struct like_pattern {
    unsigned count; /* 1: there is no % */
    bool reads_whole_text;
    struct piece pieces[];
};

static bool is_plain(const struct value *pattern)
{
    for (uint32_t i = 0; i < pattern->size; i++)
        if (!pattern->data[i] || pattern->data[i] >= 0x80 || pattern->data[i] == '_') return false;
    return true;
}

sdb_status sdb__like_prepare(struct execution *e, struct node *node)
{
    const struct value *text = &node->args[0]->value;
    struct like_pattern *pattern;
    uint8_t *letters, *folds;
    unsigned count = 1;
    const bool ignores_case = sdb__pattern_ignores_case(node->tagged.data, e->run);

    node->pattern = NULL;
    if (text->type != VALUE_TEXT || text->size > e->run->limits[SDB_LIMIT_PATTERN_BYTES] ||
        !is_plain(text))
        return SDB_OK;
    for (uint32_t i = 0; i < text->size; i++) count += text->data[i] == '%';
    pattern = execution_alloc(e, 1, sizeof *pattern + count * sizeof *pattern->pieces);
    letters = execution_alloc(e, 2, text->size);
    if (!pattern || !letters) return SDB_NOMEM;
    folds = letters + text->size;
    pattern->reads_whole_text = sdb__function_reads_whole_text(node->tagged.data);
    pattern->pieces[pattern->count++] = (struct piece){letters, folds, 0};
    for (uint32_t i = 0; i < text->size; i++) {
        const uint8_t lower = text->data[i] | 0x20;

        folds[i] = ignores_case && lower >= 'a' && lower <= 'z' ? 0x20 : 0;
        letters[i] = text->data[i] | folds[i];
        if (text->data[i] == '%')
            pattern->pieces[pattern->count++] = (struct piece){letters + i + 1, folds + i + 1, 0};
        else
            pattern->pieces[pattern->count - 1].size++;
    }
    for (unsigned i = 1; i + 1 < pattern->count; i++)
        if (pattern->pieces[i].size > MAX_SEARCHED_BYTES) return SDB_OK;
    node->pattern = pattern;
    return SDB_OK;
}

static inline bool is_at(const struct piece *piece, const uint8_t *text)
{
    for (size_t i = 0; i < piece->size; i++)
        if ((text[i] | piece->folds[i]) != piece->letters[i]) return false;
    return true;
}

/* The end of the first occurrence of a piece that is not empty; NULL: there is none. */
static const uint8_t *find(const struct piece *piece, const uint8_t *text, const uint8_t *end)
{
    const size_t last = piece->size - 1;
    size_t places;

    if ((size_t)(end - text) <= last) return NULL;
    places = (size_t)(end - text) - last;
    if (places < sizeof(lanes)) {
        for (size_t at = 0; at < places; at++)
            if (is_at(piece, text + at)) return text + at + piece->size;
        return NULL;
    }
    for (size_t next = 0; next < places; next += sizeof(lanes)) {
        /* The last step overlaps the one before it. */
        const uint8_t *at = text + (next + sizeof(lanes) < places ? next : places - sizeof(lanes));
        const lanes heads = (lanes)((lanes_at(at) | piece->folds[0]) == piece->letters[0]);
        const lanes tails =
            (lanes)((lanes_at(at + last) | piece->folds[last]) == piece->letters[last]);

        for (unsigned found = lanes_bits(heads & tails); found; found &= found - 1)
            if (is_at(piece, at + __builtin_ctz(found)))
                return at + __builtin_ctz(found) + piece->size;
    }
    return NULL;
}

static bool matches_bytes(const struct like_pattern *pattern, const uint8_t *text, size_t size)
{
    const struct piece *first = pattern->pieces, *last = first + pattern->count - 1;
    const uint8_t *end;

    if (first == last) return size == first->size && is_at(first, text);
    if (size < first->size + last->size || !is_at(first, text)) return false;
    end = text + size - last->size;
    if (!is_at(last, end)) return false;
    text += first->size;
    for (const struct piece *piece = first + 1; piece < last && text; piece++)
        if (piece->size) text = find(piece, text, end);
    return text != NULL;
}

bool sdb__like_matches(const struct like_pattern *pattern, const uint8_t *text, size_t size)
{
    /* SQLite's text ends at its first NUL. With a final %, cutting it cannot create a match. */
    const bool ends_open = pattern->count > 1 && !pattern->pieces[pattern->count - 1].size;

    if (!size) return matches_bytes(pattern, (const uint8_t *)"", 0);
    if (pattern->reads_whole_text) return matches_bytes(pattern, text, size);
    if (ends_open && !matches_bytes(pattern, text, size)) return false;
    return matches_bytes(pattern, text, strnlen((const char *)text, size));
}
