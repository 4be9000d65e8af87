/* SPDX-License-Identifier: Apache-2.0 */
/*
 * c_locale.h: formatting and parsing of doubles with a decimal point, whatever the host's locale.
 *
 * Each function switches the calling thread to the "C" locale for one call of the C library. Other
 * threads and the process locale are not affected. glibc and musl return a static object for "C",
 * so the switch allocates nothing and cannot fail.
 */
#ifndef SDB_ENGINE_BASE_C_LOCALE_H
#define SDB_ENGINE_BASE_C_LOCALE_H

#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* Switches this thread to the "C" locale. Pass the result to c_locale_leave(). */
static inline locale_t c_locale_enter(void)
{
    locale_t c = newlocale(LC_ALL_MASK, "C", (locale_t)0);

    return c ? uselocale(c) : c;
}

static inline void c_locale_leave(locale_t previous)
{
    if (previous) freelocale(uselocale(previous));
}

__attribute__((format(printf, 3, 0))) static inline int
c_vsnprintf(char *to, size_t capacity, const char *format, va_list arguments)
{
    locale_t previous = c_locale_enter();
    int size = vsnprintf(to, capacity, format, arguments);

    c_locale_leave(previous);
    return size;
}

__attribute__((format(printf, 3, 4))) static inline int
c_snprintf(char *to, size_t capacity, const char *format, ...)
{
    va_list arguments;
    int size;

    va_start(arguments, format);
    size = c_vsnprintf(to, capacity, format, arguments);
    va_end(arguments);
    return size;
}

static inline double c_strtod(const char *text, char **out_end)
{
    locale_t previous = c_locale_enter();
    double r = strtod(text, out_end);

    c_locale_leave(previous);
    return r;
}

static inline long double c_strtold(const char *text, char **out_end)
{
    locale_t previous = c_locale_enter();
    long double r = strtold(text, out_end);

    c_locale_leave(previous);
    return r;
}

#endif
