/* SPDX-License-Identifier: Apache-2.0 */
/* token.h: the words of a statement. Their codes are the grammar's. */
#ifndef SDB_SQL_TOKEN_H
#define SDB_SQL_TOKEN_H

#include <stdbool.h>

#include <stddef.h>
#include <stdint.h>

struct token {
    const char *text;
    uint32_t size;
};

/* What is no word of the grammar. */
enum { TOKEN_END = 0, TOKEN_BLANK = -1, TOKEN_WRONG = -2 };

/*
 * The code of what stands at `at`, and its size: blanks and comments too. WRONG: no statement has
 * this, or it does not end.
 */
int sdb__token_read(const char *at, const char *end, uint32_t *out_size);

/* Writes what a quoted token stands for, and a NUL, to token.size bytes. Returns its size. */
size_t sdb__token_unquote(struct token token, char *to);

/* Is the literal at `at` the integer 2^63, perhaps with leading zeros or digit separators? */
bool sdb__token_is_two_to_the_63(const char *at, const char *end);

/* May a name stand in a statement as it is, without quotes? */
bool sdb__token_is_name(const char *name);

/* Are these the same, but for the case of A to Z? */
int sdb__name_compare(const char *a, const char *b);

#endif
