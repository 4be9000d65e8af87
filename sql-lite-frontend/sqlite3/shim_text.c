/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_text.c: memory and text that programs get from the library (sqlite.org/printf).
 *
 * shim_number.c formats numbers. Memory is that of malloc: sqlite3_free and free are the same.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/platform/os.h"
#include "sql-lite-frontend/sqlite3/shim_number.h"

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
    return memory ? sdb__os_heap_block_size(memory) : 0;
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

static inline void add(sqlite3_str *o, const char *data, size_t size)
{
    if (size >= o->capacity - o->size) size = reserve(o, size);
    if (!size) return;
    o->size += size;
    memcpy(o->data + o->size - size, data, size);
}

static void fill(sqlite3_str *o, int count)
{
    sqlite3_str_appendchar(o, count, ' ');
}

bool shim_str_is_full(const sqlite3_str *str)
{
    return str->fixed ? str->size + 1 >= str->capacity : str->code != SQLITE_OK;
}

static bool continues_character(char byte)
{
    return (byte & 0xc0) == 0x80;
}

/* The bytes of a text that the precision allows. With "!" it counts characters. */
static size_t clip(const struct directive *d, const char *text)
{
    size_t size = 0;

    if (d->precision < 0) return strlen(text);
    if (!d->exact) return strnlen(text, (size_t)d->precision);
    for (int count = 0; count < d->precision && text[size]; count++)
        if ((unsigned char)text[size++] >= 0xc0)
            while (continues_character(text[size])) size++;
    return size;
}

/* How a text is quoted. */
struct quoting {
    char doubled;                /* the quote that is written twice, or 0 */
    bool escapes, is_json;       /* backslashes and control characters are escaped */
    const char *before, *after;
};

static struct quoting choose_quoting(const struct directive *d, const char *text, size_t size,
                                     char conversion)
{
    bool has_control = false;

    switch (conversion) {
    case 'w': return (struct quoting){'"', false, false, "", ""};
    case 'q': return (struct quoting){'\'', d->alternate, false, "", ""};
    case 'j': return (struct quoting){0, true, true, "", ""};
    case 'J': return (struct quoting){0, true, true, "\"", "\""};
    case 'Q':
        for (size_t i = 0; d->alternate && i < size; i++)
            has_control |= (unsigned char)text[i] < ' ';
        return has_control ? (struct quoting){'\'', true, false, "unistr('", "')"}
                           : (struct quoting){'\'', false, false, "'", "'"};
    default: return (struct quoting){0, false, false, "", ""};
    }
}

enum { QUOTED_BYTE_MAX = sizeof "\\u0000" };

/* Writes what stands for a byte, and returns its size. */
static size_t quote_byte(const struct quoting *q, char byte, char out[QUOTED_BYTE_MAX])
{
    static const char json_bytes[] = "\"\b\f\n\r\t", json_letters[] = "\"bfnrt";
    const char *short_form = q->is_json ? strchr(json_bytes, byte) : NULL;

    out[0] = out[1] = byte;
    if (short_form) {
        out[0] = '\\';
        out[1] = json_letters[short_form - json_bytes];
    } else if (q->escapes && (unsigned char)byte < ' ') {
        return (size_t)snprintf(out, QUOTED_BYTE_MAX, "\\u%04x", (unsigned char)byte);
    }
    return short_form || byte == q->doubled || (q->escapes && byte == '\\') ? 2 : 1;
}

static void add_quoted(sqlite3_str *o, const struct quoting *q, const char *text, size_t size)
{
    char quoted[QUOTED_BYTE_MAX];

    for (size_t i = 0; i < size; i++) {
        const size_t plain = i;

        while (i < size && !q->escapes && text[i] != q->doubled) i++;
        add(o, text + plain, i - plain);
        if (i < size) add(o, quoted, quote_byte(q, text[i], quoted));
    }
}

static const char *null_text(char conversion)
{
    return conversion == 'Q' ? "NULL" : conversion == 'J' ? "null"
           : strchr("qw", conversion) ? "(NULL)" : "";
}

static void add_text(sqlite3_str *o, const struct directive *d, const char *given, char conversion)
{
    const char *text = given ? given : null_text(conversion);
    const size_t size = !given && conversion == 'J' ? strlen(text) : clip(d, text);
    const struct quoting q = choose_quoting(d, text, size, given ? conversion : 's');
    const bool is_plain = !q.doubled && !q.escapes;
    size_t written = size + strlen(q.before) + strlen(q.after);
    char quoted[QUOTED_BYTE_MAX];
    int width;

    for (size_t i = 0; d->width && i < size; i++) {
        written += quote_byte(&q, text[i], quoted) - 1;
        written -= d->exact && continues_character(text[i]);
    }
    width = (size_t)d->width > written ? d->width - (int)written : 0;
    if (width) (void)reserve(o, (size_t)d->width); /* too wide a field fails before it is filled */
    if (!d->left) fill(o, width);
    if (is_plain) {
        add(o, text, size);
    } else {
        sqlite3_str_appendall(o, q.before);
        add_quoted(o, &q, text, size);
        sqlite3_str_appendall(o, q.after);
    }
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
    *d = (struct directive){.precision = -1};
    for (; *at && *at <= '0' && strchr("-+ #0,!", *at); at++) {
        if (*at == '+' || *at == ' ') d->sign = *at;
        d->left |= *at == '-';
        d->zeros |= *at == '0';
        d->alternate |= *at == '#';
        d->exact |= *at == '!';
        d->thousands |= *at == ',';
    }
    d->width = read_count(&at, list);
    if (d->width < 0) {
        d->left = true;
        d->width = -d->width;
    }
    if (*at == '.') {
        at++;
        d->precision = abs(read_count(&at, list));
    }
    for (; *at == 'l'; at++) d->longs++;
    return at;
}

/* The precision is a repeat count. */
static void add_character(sqlite3_str *o, const struct directive *d, unsigned code, int count)
{
    const size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    char bytes[4];

    for (size_t i = size - 1; i > 0; i--, code >>= 6) bytes[i] = (char)(0x80 | (code & 0x3f));
    bytes[0] = (char)(size == 1 ? code : 0xf00u >> size | (code & 0x7fu >> size));
    if (!d->left) fill(o, d->width - count);
    if (size == 1) sqlite3_str_appendchar(o, count, bytes[0]);
    for (int i = 0; size > 1 && i < count && !shim_str_is_full(o); i++) add(o, bytes, size);
    if (d->left) fill(o, d->width - count);
}

static unsigned long long take_integer(const struct directive *d, char conversion, va_list *list)
{
    if (conversion == 'p') return (uintptr_t)va_arg(*list, void *);
    if (d->longs > 1) return va_arg(*list, unsigned long long);
    if (conversion != 'd' && conversion != 'i' && conversion != 'r')
        return d->longs ? va_arg(*list, unsigned long) : va_arg(*list, unsigned);
    return (unsigned long long)(d->longs ? va_arg(*list, long) : va_arg(*list, int));
}

static void format_all(sqlite3_str *o, const char *at, va_list *list)
{
    while (*at) {
        const char *plain = at;
        struct directive d;
        char *text, c;

        while (*at && *at != '%') at++;
        add(o, plain, (size_t)(at - plain));
        if (!*at) break;
        if (!*++at) add(o, "%", 1);
        at = read_directive(at, &d, list);
        c = *at++;
        switch (c) {
        case 'd': case 'i': case 'u': case 'o': case 'x': case 'X': case 'p': case 'r':
            shim_format_integer(o, &d, c, take_integer(&d, c, list));
            break;
        case 'e': case 'E': case 'f': case 'g': case 'G':
            shim_format_real(o, &d, c, va_arg(*list, double));
            break;
        case 's': case 'q': case 'Q': case 'w': case 'z': case 'j': case 'J':
            text = va_arg(*list, char *);
            add_text(o, &d, text, c);
            if (c == 'z') free(text);
            break;
        case 'c':
            add_character(o, &d, va_arg(*list, unsigned), d.precision > 1 ? d.precision : 1);
            break;
        case '%': add_character(o, &d, '%', 1); break;
        case 'n': *va_arg(*list, int *) = (int)o->size; break;
        default: return; /* as in SQLite, an unknown conversion ends the text */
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

void sqlite3_str_free(sqlite3_str *str)
{
    free(sqlite3_str_finish(str));
}

void sqlite3_result_str(sqlite3_context *context, sqlite3_str *str, int ownership)
{
    const int code = sqlite3_str_errcode(str);

    if (code == SQLITE_OK)
        sqlite3_result_text64(context, str->size ? str->data : "", str->size, SQLITE_TRANSIENT,
                              SQLITE_UTF8);
    else if (code == SQLITE_TOOBIG)
        sqlite3_result_error_toobig(context);
    else
        sqlite3_result_error_nomem(context);
    if (ownership == SQLITE_FINISH) sqlite3_str_free(str);
    else if (ownership == SQLITE_XFER && str) sqlite3_str_reset(str);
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

void sqlite3_str_truncate(sqlite3_str *str, int size)
{
    if (str && size >= 0 && (size_t)size < str->size) str->size = (size_t)size;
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

static uint32_t fold(uint32_t code)
{
    return code < 0x80 ? (uint32_t)ascii_to_lower((char)code) : code;
}

/* Returns 0 on a match. The character after `escape` stands for itself; 0 is no escape. */
int sqlite3_strlike(const char *pattern, const char *text, unsigned escape)
{
    const char *after_any = NULL, *retry = NULL; /* the last "%", and the text it has not taken */

    for (;;) {
        uint32_t wanted = next_character(&pattern), code;
        const bool is_escaped = wanted && wanted == escape && wanted != '%';

        if (wanted == '%') {
            after_any = pattern;
            retry = text;
            continue;
        }
        if (is_escaped && !(wanted = next_character(&pattern))) return 1;
        code = next_character(&text);
        if (!code) return wanted != 0;
        if ((wanted == '_' && !is_escaped) || fold(wanted) == fold(code)) continue;
        if (!after_any) return 1;
        (void)next_character(&retry);
        pattern = after_any;
        text = retry;
    }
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

/* Unlike in SQLite 3.54, a statement may be followed by a -- comment without a newline. */
int sqlite3_complete(const char *text)
{
    const sdb_text_ending ending = sdb_sql_ending(text, SDB_SQL_WHOLE);

    return !ending.is_blank && ending.missing == SDB_MISSING_NOTHING &&
           (!ending.unterminated || ending.unterminated == '-');
}

/* From the lowest byte: the result code, what is missing, what is open; and the parentheses. */
sqlite3_int64 sqlite3_incomplete(const char *text)
{
    sdb_text_ending ending;

    if (!text) return SQLITE_MISUSE;
    ending = sdb_sql_ending(text, SDB_SQL_WHOLE);
    if (ending.missing == SDB_MISSING_NOTHING) {
        if (!ending.unterminated) return ending.is_blank ? SQLITE_EMPTY : SQLITE_OK;
        ending.parentheses = 0;
    }
    return (sqlite3_int64)((uint64_t)ending.parentheses << 32 |
                           (uint64_t)(unsigned char)ending.unterminated << 16 |
                           (uint64_t)ending.missing << 8 | SQLITE_ERROR);
}
