/* SPDX-License-Identifier: Apache-2.0 */
/* random_text.h: dice, and a text that is added to: for programs that make statements by chance. */
#ifndef SDB_TESTS_SQL_RANDOM_TEXT_H
#define SDB_TESTS_SQL_RANDOM_TEXT_H

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>

enum { TEXT_MOST = 1 << 16 };

static uint64_t state;
static char text[TEXT_MOST];
static size_t size;

static unsigned dice(unsigned below)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return (unsigned)(state >> 33) % below;
}

/* From here on all follows from these two. */
static void shake(uint64_t seed, uint64_t number)
{
    state = seed * 1000003 + number + 1;
    for (int k = 0; k < 5; k++) (void)dice(2);
}

static void add(const char *format, ...) __attribute__((format(printf, 1, 2)));
static void add(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    size += (size_t)vsnprintf(text + size, sizeof text - size, format, arguments);
    va_end(arguments);
    if (size >= sizeof text) size = sizeof text - 1;
}

#endif
