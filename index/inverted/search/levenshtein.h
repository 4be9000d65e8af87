/* SPDX-License-Identifier: Apache-2.0 */
/*
 * levenshtein.h: finds the terms of a sorted dictionary that are within a few edits of a word.
 *
 * An edit inserts, deletes or replaces one UTF-8 character. The length of a character follows from
 * its first byte alone, so any bytes are valid input.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_LEVENSHTEIN_H
#define SDB_INDEX_INVERTED_SEARCH_LEVENSHTEIN_H

#include <stdbool.h>
#include <sdb/kv.h>

#define LEVENSHTEIN_CHARACTERS_MAX 255u
#define LEVENSHTEIN_EDITS_MAX 2u

struct levenshtein {
    uint32_t length, max_edits;
    uint64_t characters[LEVENSHTEIN_CHARACTERS_MAX];
    uint8_t target[4 * (LEVENSHTEIN_CHARACTERS_MAX + LEVENSHTEIN_EDITS_MAX + 1)];
};

enum levenshtein_result {
    LEVENSHTEIN_MATCH,
    LEVENSHTEIN_NEXT, /* no match; the next term may be one */
    LEVENSHTEIN_SEEK, /* no match before the target */
    LEVENSHTEIN_END,  /* no match from this term on */
};

/* SDB_LIMIT if the word has more than LEVENSHTEIN_CHARACTERS_MAX characters. */
sdb_status sdb__levenshtein_init(struct levenshtein *matcher, sdb_slice word, unsigned max_edits);

/* For LEVENSHTEIN_SEEK, *out_target is greater than `term`, and borrowed until the next call. */
enum levenshtein_result sdb__levenshtein_test(struct levenshtein *matcher, sdb_slice term,
                                              sdb_slice *out_target);

#endif
