/* SPDX-License-Identifier: Apache-2.0 */
/* spelling.h: the edit distance between short names, for suggestions in error messages. */
#ifndef SDB_ENGINE_TEXT_SPELLING_H
#define SDB_ENGINE_TEXT_SPELLING_H

#include <string.h>

enum { SPELLING_WORD_MAX = 24 };

static inline size_t fewer_edits(size_t a, size_t b) { return a < b ? a : b; }

/*
 * Counts insertions, removals, replacements and swaps of neighbours. Returns SPELLING_WORD_MAX if
 * a word is longer than that.
 */
static inline size_t spelling_distance(const char *a, const char *b)
{
    const size_t n = strlen(a), m = strlen(b);
    size_t rows[SPELLING_WORD_MAX + 1][SPELLING_WORD_MAX + 1];

    if (n > SPELLING_WORD_MAX || m > SPELLING_WORD_MAX) return SPELLING_WORD_MAX;
    for (size_t i = 0; i <= n; i++) {
        for (size_t j = 0; j <= m; j++) {
            rows[i][j] = i + j;
            if (!i || !j) continue;
            rows[i][j] = fewer_edits(fewer_edits(rows[i - 1][j], rows[i][j - 1]) + 1,
                                     rows[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                rows[i][j] = fewer_edits(rows[i][j], rows[i - 2][j - 2] + 1);
        }
    }
    return rows[n][m];
}

#endif
