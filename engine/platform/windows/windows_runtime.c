/* SPDX-License-Identifier: Apache-2.0 */
/* windows_runtime.c: functions that the C runtime lacks or gets wrong, and console input. */
#include "engine/platform/windows/windows_internal.h"

#include <emmintrin.h>

char *strndup(const char *text, size_t size)
{
    const size_t length = strnlen(text, size);
    char *copy = calloc(1, length + 1);

    return copy ? memcpy(copy, text, length) : NULL;
}

char *stpcpy(char *to, const char *text)
{
    const size_t length = strlen(text);

    return (char *)memcpy(to, text, length + 1) + length;
}

void *memmem(const void *data, size_t size, const void *part, size_t part_size)
{
    if (!part_size) return (void *)data;
    for (const char *at = data, *end = at + size; (size_t)(end - at) >= part_size; at++) {
        at = memchr(at, *(const char *)part, (size_t)(end - at) - part_size + 1);
        if (!at || memcmp(at, part, part_size) == 0) return (void *)at;
    }
    return NULL;
}

void explicit_bzero(void *memory, size_t size)
{
    (void)SecureZeroMemory(memory, size);
}

struct comparison {
    int (*compare)(const void *, const void *, void *);
    void *context;
};

static int compare_with_context(void *context, const void *a, const void *b)
{
    const struct comparison *with = context;

    return with->compare(a, b, with->context);
}

void qsort_r(void *items, size_t count, size_t size,
             int (*compare)(const void *, const void *, void *), void *context)
{
    if (count) qsort_s(items, count, size, compare_with_context,
                       &(struct comparison){compare, context});
}

/* ---- results that must be exact, which MinGW's x87 code rounds twice ------------------------ */

double sqrt(double x)
{
    return _mm_cvtsd_f64(_mm_sqrt_sd(_mm_set_sd(x), _mm_set_sd(x)));
}

double fma(double x, double y, double z)
{
    static _Atomic(FARPROC) runtime_fma; /* the linker would find MinGW's */

    if (!runtime_fma) runtime_fma = GetProcAddress(GetModuleHandleW(L"ucrtbase.dll"), "fma");
    return ((double (*)(double, double, double))(void (*)(void))runtime_fma)(x, y, z);
}

/* ---- the "C" locale for one thread, as engine/base/c_locale.h uses it ---------------------- */

/* NULL if numbers have a decimal point already. */
locale_t newlocale(int mask, const char *name, locale_t base)
{
    (void)mask, (void)name, (void)base;
    if (*localeconv()->decimal_point == '.') return NULL;
    const char *previous = setlocale(LC_NUMERIC, NULL);
    locale_t locale = calloc(1, sizeof *locale + strlen(previous) + 1);

    if (locale) (void)stpcpy(locale->previous_name, previous);
    return locale;
}

/* The first call switches to the locale, and the second switches back. */
locale_t uselocale(locale_t locale)
{
    if (locale->previous_mode) {
        (void)setlocale(LC_NUMERIC, locale->previous_name);
        (void)_configthreadlocale(locale->previous_mode);
    } else {
        locale->previous_mode = _configthreadlocale(_ENABLE_PER_THREAD_LOCALE);
        (void)setlocale(LC_NUMERIC, "C");
    }
    return locale;
}

/* ---- the console -------------------------------------------------------------------------- */

/*
 * The console edits the line, and gives it as UTF-16 with CR LF. Ctrl-Z at its start is the end of
 * the input, and Ctrl-C ends the read with nothing. Only one thread may read.
 */
ssize_t sdb__windows_read_console(HANDLE console, char *to, size_t capacity)
{
    enum { UNITS_MAX = 1024, CTRL_Z = 26 };
    static char text[3 * (UNITS_MAX + 1)];
    static size_t used, size;
    size_t given = 0;

    while (used == size) {
        wchar_t units[UNITS_MAX + 1];
        DWORD count = 0, more = 0;

        if (!ReadConsoleW(console, units, UNITS_MAX, &count, NULL)) return sdb__windows_fail();
        if (!count) return Sleep(50), os_fail(EINTR); /* another thread runs Ctrl-C's handler */
        if (units[0] == CTRL_Z) return 0;
        if (IS_HIGH_SURROGATE(units[count - 1]))
            (void)ReadConsoleW(console, units + count, 1, &more, NULL);
        size = (size_t)WideCharToMultiByte(CP_UTF8, 0, units, (int)(count + more), text,
                                           sizeof text, NULL, NULL);
        explicit_bzero(units, sizeof units);
        for (used = 0; used < size && text[used] == '\r';) used++;
    }
    for (; used < size && (given < capacity || text[used] == '\r'); used++)
        if (text[used] != '\r') to[given++] = text[used];
    explicit_bzero(text, used); /* it may be a passphrase */
    return (ssize_t)given;
}
