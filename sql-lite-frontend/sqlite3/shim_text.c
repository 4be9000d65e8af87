/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_text.c: memory and text that programs get from the library (sqlite.org/printf).
 *
 * %q, %Q, %w and %z are SQLite's own; what else there is printf formats. Absent: the flags "," and
 * "!", which change nothing. Memory is that of malloc: sqlite3_free and free are the same.
 */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- memory ------------------------------------------------------------------------------- */

void *sqlite3_malloc64(sqlite3_uint64 size)
{
    return size ? malloc(size) : NULL;
}

void *sqlite3_malloc(int size)
{
    return size > 0 ? malloc((size_t)size) : NULL;
}

void *sqlite3_realloc64(void *memory, sqlite3_uint64 size)
{
    if (size) return realloc(memory, size);
    free(memory);
    return NULL;
}

void *sqlite3_realloc(void *memory, int size)
{
    return sqlite3_realloc64(memory, size > 0 ? (sqlite3_uint64)size : 0);
}

void sqlite3_free(void *memory)
{
    free(memory);
}

sqlite3_uint64 sqlite3_msize(void *memory)
{
    return memory ? malloc_usable_size(memory) : 0;
}

/* ---- printf ------------------------------------------------------------------------------- */

enum { TEXT_MOST = 1 << 30 }; /* bytes, as of a value */

/* What has been written: into memory that grows, or as much as fits. */
struct sqlite3_str {
    char *data;
    size_t size, capacity;
    size_t most; /* that it may grow to */
    bool fixed;
    int code;    /* not SQLITE_OK: it could not grow, and stays empty */
};

/* Room for `size` bytes and a NUL; less is there if it cannot grow. */
static size_t reserve(sqlite3_str *o, size_t size)
{
    size_t left = o->capacity - o->size, more = 2 * (o->size + size) + 64;
    char *larger;

    if (size < left) return size;
    if (o->fixed) return left - 1;
    if (o->code != SQLITE_OK) return 0;
    if (more > o->most) more = o->most + 1;
    larger = o->size + size <= o->most ? realloc(o->data, more) : NULL;
    if (!larger) {
        o->code = o->size + size <= o->most ? SQLITE_NOMEM : SQLITE_TOOBIG;
        (void)sdb_call_fail(NULL, SDB_NOMEM, "out of memory"); /* as in shim_new */
        sqlite3_str_reset(o);
        return 0;
    }
    o->data = larger;
    o->capacity = more;
    return size;
}

static void add(sqlite3_str *o, const char *data, size_t size)
{
    size = reserve(o, size);
    if (!size) return;
    memcpy(o->data + o->size, data, size);
    o->size += size;
}

static void fill(sqlite3_str *o, int count)
{
    sqlite3_str_appendchar(o, count, ' ');
}

struct directive {
    char flags[8];
    int width, precision; /* precision -1: none */
    int longs;            /* how many l there are */
    bool left;
};

/* Writes the digits of a real as snprintf does in the "C" locale, and returns their length. */
static int write_real(char *to, size_t capacity, const struct directive *d, char conversion,
                      double real)
{
    char spec[16];

    (void)snprintf(spec, sizeof spec, "%%%s*.*%c", d->flags, conversion);
    return c_snprintf(to, capacity, spec, strchr(d->flags, '0') ? d->width : 0, d->precision, real);
}

static int write_integer(char *to, size_t capacity, const struct directive *d, char conversion,
                         long long integer)
{
    char spec[16];

    (void)snprintf(spec, sizeof spec, "%%%s*.*ll%c", d->flags, conversion);
    return snprintf(to, capacity, spec, strchr(d->flags, '0') ? d->width : 0, d->precision,
                    integer);
}

/* A number, by the C library. */
static void add_number(sqlite3_str *o, const struct directive *d, char conversion, va_list *list)
{
    enum { DIGITS_MAX = 400 }; /* of a double before its point, with sign and exponent */
    const bool is_real = strchr("eEfgG", conversion) != NULL;
    const size_t capacity = (size_t)d->width + (size_t)(d->precision > 0 ? d->precision : 0) +
                            DIGITS_MAX;
    char small[512], *room = capacity > sizeof small ? shim_new(capacity) : small;
    long long whole = 0;
    double real = 0;
    int size = -1;

    if (is_real) real = va_arg(*list, double);
    else if (d->longs > 1) whole = va_arg(*list, long long);
    else if (d->longs) whole = va_arg(*list, long);
    else if (strchr("di", conversion)) whole = va_arg(*list, int);
    else whole = va_arg(*list, unsigned);
    if (room)
        size = is_real ? write_real(room, capacity, d, conversion, real)
                       : write_integer(room, capacity, d, conversion, whole);
    if (size >= 0) {
        if (!d->left) fill(o, d->width - size);
        add(o, room, (size_t)size);
        if (d->left) fill(o, d->width - size);
    } else if (!o->fixed && o->code == SQLITE_OK) {
        o->code = SQLITE_NOMEM;
        sqlite3_str_reset(o);
    }
    if (room != small) free(room);
}

/* Text as it is, or with some of its quotes doubled. */
static void add_text(sqlite3_str *o, const struct directive *d, const char *text, char conversion)
{
    char quote = conversion == 'w' ? '"' : strchr("qQ", conversion) ? '\'' : '\0';
    bool nothing = !text, enclosed = conversion == 'Q' && text;
    size_t size, written;
    int width;

    if (nothing) text = conversion == 'Q' ? "NULL" : quote ? "(NULL)" : "";
    size = d->precision >= 0 ? strnlen(text, (size_t)d->precision) : strlen(text);
    written = size + 2 * enclosed;
    for (size_t i = 0; quote && i < size; i++) written += text[i] == quote;
    width = d->width > (int)written ? d->width - (int)written : 0;
    if (!d->left) fill(o, width);
    if (enclosed) add(o, &quote, 1);
    if (!quote) add(o, text, size);
    for (size_t i = 0; quote && i < size; i++) {
        add(o, text + i, 1);
        if (text[i] == quote) add(o, &quote, 1);
    }
    if (enclosed) add(o, &quote, 1);
    if (d->left) fill(o, width);
}

/* A width or precision. One above TEXT_MOST stands for any that makes the result too big. */
static int read_count(const char **at, va_list *list)
{
    long long count = 0;

    if (**at == '*') {
        (*at)++;
        count = va_arg(*list, int);
    } else {
        for (; ascii_is_digit(**at); (*at)++)
            if (count <= TEXT_MOST) count = 10 * count + (**at - '0');
    }
    return count > TEXT_MOST ? TEXT_MOST + 1 : count < -TEXT_MOST ? -TEXT_MOST - 1 : (int)count;
}

static const char *read_directive(const char *at, struct directive *d, va_list *list)
{
    size_t flags = 0;

    *d = (struct directive){.precision = -1};
    for (; *at && strchr("-+ #0,!", *at); at++) {
        if (*at == '-') d->left = true;
        else if (*at != ',' && *at != '!' && flags < 4 && !strchr(d->flags, *at))
            d->flags[flags++] = *at;
    }
    d->width = read_count(&at, list);
    if (d->width < 0) {
        d->left = true;
        d->width = -d->width;
    }
    if (*at == '.') {
        at++;
        d->precision = read_count(&at, list);
    }
    for (; *at == 'l'; at++) d->longs++;
    return at;
}

static void format_all(sqlite3_str *o, const char *at, va_list *list)
{
    while (*at) {
        size_t plain = strcspn(at, "%");
        struct directive d;
        char *text, c;

        add(o, at, plain);
        at += plain;
        if (!*at) break;
        at = read_directive(at + 1, &d, list);
        c = *at ? *at++ : '%';
        if (strchr("diuoxXeEfgG", c)) {
            add_number(o, &d, c, list);
        } else if (strchr("sqQwz", c)) {
            text = va_arg(*list, char *);
            add_text(o, &d, text, c);
            if (c == 'z') free(text);
        } else if (c == 'c') {
            char one = (char)va_arg(*list, int);

            for (int i = d.precision > 1 ? d.precision : 1; i; i--) add(o, &one, 1);
        } else if (c == 'p') {
            char room[24];

            add(o, room, (size_t)snprintf(room, sizeof room, "%llx",
                                          (unsigned long long)(uintptr_t)va_arg(*list, void *)));
        } else {
            add(o, &c, 1);
        }
    }
}

char *sqlite3_vmprintf(const char *format, va_list list)
{
    sqlite3_str o = {.most = TEXT_MOST};

    sqlite3_str_vappendf(&o, format, list);
    (void)reserve(&o, 0); /* an empty one has its NUL, too */
    if (o.data) o.data[o.size] = '\0';
    return o.data;
}

char *sqlite3_mprintf(const char *format, ...)
{
    va_list list;
    char *text;

    va_start(list, format);
    text = sqlite3_vmprintf(format, list);
    va_end(list);
    return text;
}

char *sqlite3_vsnprintf(int size, char *to, const char *format, va_list list)
{
    sqlite3_str o = {.data = to, .capacity = size > 0 ? (size_t)size : 0, .fixed = true};

    if (size <= 0) return to;
    sqlite3_str_vappendf(&o, format, list);
    to[o.size] = '\0';
    return to;
}

char *sqlite3_snprintf(int size, char *to, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    (void)sqlite3_vsnprintf(size, to, format, list);
    va_end(list);
    return to;
}

/* ---- texts that are built in pieces ------------------------------------------------------- */

static sqlite3_str no_memory = {.code = SQLITE_NOMEM}; /* no call writes to it */

sqlite3_str *sqlite3_str_new(sqlite3 *db)
{
    sqlite3_str *str = shim_new(sizeof *str);

    if (!str) return &no_memory;
    str->most = db && db->sql ? sdb_sql_limit(db->sql, SDB_LIMIT_VALUE_BYTES) : TEXT_MOST;
    return str;
}

char *sqlite3_str_finish(sqlite3_str *str)
{
    char *text = sqlite3_str_value(str);

    if (!str || str == &no_memory) return NULL;
    if (!text) free(str->data);
    free(str);
    return text;
}

void sqlite3_str_append(sqlite3_str *str, const char *text, int size)
{
    if (size > 0) add(str, text, (size_t)size);
}

void sqlite3_str_appendall(sqlite3_str *str, const char *text)
{
    add(str, text, strlen(text));
}

void sqlite3_str_appendchar(sqlite3_str *str, int count, char c)
{
    size_t size = count > 0 ? reserve(str, (size_t)count) : 0;

    if (!size) return;
    memset(str->data + str->size, c, size);
    str->size += size;
}

void sqlite3_str_vappendf(sqlite3_str *str, const char *format, va_list list)
{
    va_list own;

    va_copy(own, list);
    format_all(str, format, &own);
    va_end(own);
}

void sqlite3_str_appendf(sqlite3_str *str, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    sqlite3_str_vappendf(str, format, list);
    va_end(list);
}

/* An error stays. */
void sqlite3_str_reset(sqlite3_str *str)
{
    if (!str->data) return;
    free(str->data);
    str->data = NULL;
    str->size = str->capacity = 0;
}

int sqlite3_str_errcode(sqlite3_str *str)
{
    return str ? str->code : SQLITE_NOMEM;
}

int sqlite3_str_length(sqlite3_str *str)
{
    return str ? (int)str->size : 0;
}

char *sqlite3_str_value(sqlite3_str *str)
{
    if (!str || !str->size) return NULL;
    str->data[str->size] = '\0';
    return str->data;
}

/* ---- comparisons -------------------------------------------------------------------------- */

int sqlite3_stricmp(const char *a, const char *b)
{
    if (!a || !b) return (a != NULL) - (b != NULL);
    return ascii_casecmp(a, b);
}

int sqlite3_strnicmp(const char *a, const char *b, int size)
{
    if (!a || !b) return (a != NULL) - (b != NULL);
    return size > 0 ? ascii_ncasecmp(a, b, (size_t)size) : 0;
}

/* 0: it fits, as LIKE has it. `escape`: a character before those that stand for themselves; 0. */
int sqlite3_strlike(const char *pattern, const char *text, unsigned escape)
{
    for (; *pattern; pattern++, text++) {
        if (*pattern == '%' && escape != '%') {
            while (*pattern == '%') pattern++;
            while (sqlite3_strlike(pattern, text, escape) != 0)
                if (!*text++) return 1;
            return 0;
        }
        if (!*text) return 1;
        if (*pattern == '_' && escape != '_') {
            while ((text[1] & 0xc0) == 0x80) text++; /* the whole character */
            continue;
        }
        if (escape && (unsigned char)*pattern == escape && pattern[1]) pattern++;
        if (ascii_to_lower(*pattern) != ascii_to_lower(*text)) return 1;
    }
    return *text != '\0';
}

/* Decodes one UTF-8 character and moves past it. Returns 0, without moving, at the end. */
static uint32_t next_character(const char **at)
{
    uint32_t code = (unsigned char)**at;

    if (code) ++*at;
    if (code < 0xc0) return code;
    code &= code < 0xe0 ? 0x1f : code < 0xf0 ? 0x0f : 0x07;
    for (; (**at & 0xc0) == 0x80; ++*at) code = code << 6 | (**at & 0x3f);
    return code < 0x80 ? 0xfffd : code;
}

/* Does the set that follows a "[" contain `code`? Moves past its "]"; false if there is none. */
static bool set_contains(const char **pattern, uint32_t code)
{
    const bool inverted = **pattern == '^';
    uint32_t low = 0, member;
    bool found = false;

    *pattern += inverted;
    if (**pattern == ']') found = next_character(pattern) == code;
    while ((member = next_character(pattern)) != 0 && member != ']') {
        if (member == '-' && low && **pattern && **pattern != ']') {
            member = next_character(pattern);
            found = found || (code >= low && code <= member);
            low = 0;
        } else {
            found = found || code == member;
            low = member;
        }
    }
    return member && found != inverted;
}

/* Returns 0 on a match. fnmatch() would take characters and ranges from the locale. */
int sqlite3_strglob(const char *pattern, const char *text)
{
    const char *after_star = NULL, *retry = NULL; /* the last "*", and the text it has not taken */

    while (*text) {
        uint32_t wanted = next_character(&pattern), code;

        if (wanted == '*') {
            after_star = pattern;
            retry = text;
            continue;
        }
        code = next_character(&text);
        if (wanted == '[' ? set_contains(&pattern, code) : wanted == '?' || wanted == code)
            continue;
        if (!after_star) return 1;
        (void)next_character(&retry);
        pattern = after_star;
        text = retry;
    }
    return pattern[strspn(pattern, "*")] != '\0';
}

/* Behind blanks and comments. */
static const char *skip_nothing(const char *text)
{
    for (;;) {
        text += strspn(text, " \t\r\n\f");
        if (strncmp(text, "--", 2) == 0) {
            text += strcspn(text, "\n");
        } else if (strncmp(text, "/*", 2) == 0) {
            const char *end = strstr(text + 2, "*/");

            text = end ? end + 2 : text + strlen(text);
        } else {
            return text;
        }
    }
}

/* sdb_sql_is_whole differs in one point: it accepts text that has no statement at all. */
int sqlite3_complete(const char *text)
{
    return *skip_nothing(text) && sdb_sql_is_whole(text, strlen(text));
}
