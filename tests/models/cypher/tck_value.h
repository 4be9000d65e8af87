/* SPDX-License-Identifier: Apache-2.0 */
/* tck_value.h: strings, lists of them, and a canonical form for the values of the TCK's tables. */
#ifndef SDB_TESTS_MODELS_CYPHER_TCK_VALUE_H
#define SDB_TESTS_MODELS_CYPHER_TCK_VALUE_H

#include <stdbool.h>
#include <stddef.h>

/* All memory comes from a pool, which tck_free_all empties. Running out of it ends the program. */
char *tck_format(const char *format, ...) __attribute__((format(printf, 1, 2), returns_nonnull));
void tck_free_all(void);

struct strings {
    const char **at;
    size_t count;
};

void tck_add(struct strings *list, const char *text);
void tck_sort(struct strings *list);
char *tck_join(const struct strings *list, const char *separator);

/*
 * Returns a text that is the same for two literals if they mean the same value, or NULL if the
 * literal is malformed. Without graph elements and NaN it is JSON.
 * With `sorts_lists` the order within lists is ignored.
 */
const char *tck_canonical(const char *literal, bool sorts_lists);

#endif
