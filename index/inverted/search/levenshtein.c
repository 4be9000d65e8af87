/* SPDX-License-Identifier: Apache-2.0 */
/*
 * levenshtein.c: edit distance by dynamic programming, one row per character of the term.
 *
 * Only the diagonal band of 2 * max_edits + 1 cells can stay within the limit. When no cell of a
 * row does, no term with that prefix matches. A character that the word does not contain never
 * gives a better row than another one, so the next candidate has a greater character of the word
 * in that place, or differs earlier. For "cat" with one edit, "dbx" fails at "db" and the search
 * continues at "dc". This skips what a Levenshtein automaton skips, without constructing one.
 */
#include "index/inverted/search/levenshtein.h"
#include <string.h>
#include "engine/base/mutant.h"
#include "engine/base/status.h"

#define BAND (2 * LEVENSHTEIN_EDITS_MAX + 1)
#define TOO_FAR (LEVENSHTEIN_EDITS_MAX + 1)

/* Reads a character as its bytes, left-aligned, and then their count: it orders like memcmp. */
static uint64_t read_character(sdb_slice text, size_t *at)
{
    const uint8_t *bytes = (const uint8_t *)text.data + *at;
    size_t size = bytes[0] < 0xc0 ? 1 : bytes[0] < 0xe0 ? 2 : bytes[0] < 0xf0 ? 3 : 4;
    uint64_t character = 0;

    if (size > text.size - *at) size = text.size - *at;
    for (size_t i = 0; i < size; i++) character |= (uint64_t)bytes[i] << (32 - 8 * i);
    *at += size;
    return character | size;
}

sdb_status sdb__levenshtein_init(struct levenshtein *matcher, sdb_slice word, unsigned max_edits)
{
    if (max_edits > LEVENSHTEIN_EDITS_MAX)
        return FAIL(SDB_LIMIT, "a fuzzy term allows at most %u edits", LEVENSHTEIN_EDITS_MAX);
    matcher->length = 0;
    matcher->max_edits = max_edits;
    for (size_t at = 0; at < word.size;) {
        if (matcher->length == LEVENSHTEIN_CHARACTERS_MAX)
            return FAIL(SDB_LIMIT, "a fuzzy term may have at most %u characters",
                        LEVENSHTEIN_CHARACTERS_MAX);
        matcher->characters[matcher->length++] = read_character(word, &at);
    }
    return SDB_OK;
}

/*
 * Computes row `depth` in place and returns its minimum. row[i] is the distance between the first
 * `depth` characters of the term and the first depth + i - LEVENSHTEIN_EDITS_MAX of the word.
 */
static unsigned next_row(const struct levenshtein *matcher, unsigned *row, unsigned depth,
                         uint64_t character)
{
    unsigned best = TOO_FAR, left = TOO_FAR;

    for (unsigned i = 0; i < BAND; i++) {
        unsigned column = depth + i - LEVENSHTEIN_EDITS_MAX, cell = TOO_FAR;

        if (column == 0) {
            cell = depth;
        } else if (column <= matcher->length) { /* a negative column has wrapped around */
            cell = row[i] + (matcher->characters[column - 1] != character);
            if (row[i + 1] + 1 < cell) cell = row[i + 1] + 1;
            if (left + 1 < cell) cell = left + 1;
        }
        row[i] = left = cell;
        if (cell < best) best = cell;
    }
    return best;
}

/* The first `size` bytes of `term` can start a match, but not if `character` follows them. */
static enum levenshtein_result skip(struct levenshtein *matcher, sdb_slice term, size_t size,
                                    uint64_t character, sdb_slice *out_target)
{
    uint64_t next = UINT64_MAX;

    memcpy(matcher->target, term.data, size);
    for (uint32_t i = 0; i < matcher->length; i++)
        if (matcher->characters[i] > character && matcher->characters[i] < next)
            next = matcher->characters[i];
    if (next != UINT64_MAX && !MUTANT(text_fuzzy_skips_too_far)) {
        for (unsigned i = 0; i < (next & 0xff); i++)
            matcher->target[size++] = (uint8_t)(next >> (32 - 8 * i));
    } else {
        while (size && matcher->target[size - 1] == 0xff) size--;
        if (!size) return LEVENSHTEIN_END;
        matcher->target[size - 1]++;
    }
    *out_target = (sdb_slice){matcher->target, size};
    return LEVENSHTEIN_SEEK;
}

enum levenshtein_result sdb__levenshtein_test(struct levenshtein *matcher, sdb_slice term,
                                              sdb_slice *out_target)
{
    unsigned row[BAND + 1], depth = 0, last;

    for (unsigned i = 0; i <= BAND; i++) {
        unsigned column = i - LEVENSHTEIN_EDITS_MAX;

        row[i] = column <= matcher->length ? column : TOO_FAR;
    }
    row[BAND] = TOO_FAR;
    for (size_t at = 0; at < term.size;) {
        size_t start = at;
        uint64_t character = read_character(term, &at);

        if (next_row(matcher, row, ++depth, character) > matcher->max_edits)
            return skip(matcher, term, start, character, out_target);
    }
    last = matcher->length + LEVENSHTEIN_EDITS_MAX - depth;
    return last < BAND && row[last] <= matcher->max_edits ? LEVENSHTEIN_MATCH : LEVENSHTEIN_NEXT;
}
