/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ascii.h: character classes and case folding that do not depend on the locale.
 *
 * <ctype.h> and strcasecmp() follow the locale of the host process: in Turkish, 'I' is not the
 * upper case of 'i'. These functions know ASCII only. They accept a char or an unsigned char;
 * bytes above 127 are in no class and have no case.
 */
#ifndef SDB_ENGINE_BASE_ASCII_H
#define SDB_ENGINE_BASE_ASCII_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static inline bool ascii_is_digit(int c) { return c >= '0' && c <= '9'; }
static inline bool ascii_is_lower(int c) { return c >= 'a' && c <= 'z'; }
static inline bool ascii_is_upper(int c) { return c >= 'A' && c <= 'Z'; }
static inline bool ascii_is_alpha(int c) { return ascii_is_lower(c) || ascii_is_upper(c); }
static inline bool ascii_is_alnum(int c) { return ascii_is_alpha(c) || ascii_is_digit(c); }
static inline bool ascii_is_space(int c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
static inline bool ascii_is_print(int c) { return c >= ' ' && c <= '~'; }

static inline int ascii_to_lower(int c) { return ascii_is_upper(c) ? c + ('a' - 'A') : c; }
static inline int ascii_to_upper(int c) { return ascii_is_lower(c) ? c - ('a' - 'A') : c; }

/* Returns the value of a hexadecimal digit, or -1. */
static inline int ascii_hex_value(int c)
{
    if (ascii_is_digit(c)) return c - '0';
    c = ascii_to_lower(c);
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static inline bool ascii_is_xdigit(int c) { return ascii_hex_value(c) >= 0; }

/* strncasecmp() of the "C" locale. */
static inline int ascii_ncasecmp(const char *a, const char *b, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        int order = ascii_to_lower((unsigned char)a[i]) - ascii_to_lower((unsigned char)b[i]);

        if (order || !a[i]) return order;
    }
    return 0;
}

/* strcasecmp() of the "C" locale. */
static inline int ascii_casecmp(const char *a, const char *b)
{
    return ascii_ncasecmp(a, b, SIZE_MAX);
}

#endif
