/* SPDX-License-Identifier: Apache-2.0 */
/* formula_guard.h: recognizes the CSV cells that a spreadsheet would run as formulas. */
#ifndef SDB_ENGINE_TEXT_FORMULA_GUARD_H
#define SDB_ENGINE_TEXT_FORMULA_GUARD_H

#include <stdbool.h>
#include <string.h>

static inline size_t formula_skip_digits(const char *text, size_t at, size_t size)
{
    while (at < size && text[at] >= '0' && text[at] <= '9') at++;
    return at;
}

/* -12, -1.5 or -2.5e-7 */
static inline bool formula_is_number(const char *text, size_t size)
{
    size_t at = formula_skip_digits(text, 1, size);

    if (*text != '-' || at == 1) return false;
    if (at < size && text[at] == '.') at = formula_skip_digits(text, at + 1, size);
    if (at + 1 < size && (text[at] == 'e' || text[at] == 'E')) {
        size_t exponent = at + (text[at + 1] == '+' || text[at + 1] == '-' ? 2 : 1);

        at = formula_skip_digits(text, exponent, size);
        if (at == exponent) return false;
    }
    return at == size;
}

/*
 * Whether a cell needs a leading apostrophe to stay text in a spreadsheet: it starts with = + - @,
 * tab or CR, and is not a negative number. Apostrophes before that character count too, so that an
 * import can tell the guard from the text.
 */
static inline bool formula_needs_guard(const void *cell, size_t size)
{
    const char *text = cell;
    size_t at = 0;

    while (at < size && text[at] == '\'') at++;
    return at < size && text[at] && strchr("=+-@\t\r", text[at]) && !formula_is_number(text, size);
}

#endif
