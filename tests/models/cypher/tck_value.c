/* SPDX-License-Identifier: Apache-2.0 */
/* tck_value.c: parses the TCK's notation for values. It shares no code with the library. */
#include "tests/models/cypher/tck_value.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct block {
    struct block *next;
    void *data[];
} *pool;

static void *allocate(size_t size)
{
    struct block *block = calloc(1, sizeof *block + size);

    if (!block) abort();
    block->next = pool;
    pool = block;
    return block->data;
}

void tck_free_all(void)
{
    while (pool) {
        struct block *next = pool->next;

        free(pool);
        pool = next;
    }
}

char *tck_format(const char *format, ...)
{
    va_list arguments;
    size_t size;
    char *text;

    va_start(arguments, format);
    size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    text = allocate(size);
    va_start(arguments, format);
    (void)vsnprintf(text, size, format, arguments);
    va_end(arguments);
    return text;
}

void tck_add(struct strings *list, const char *text)
{
    if (!(list->count & (list->count - 1))) {
        const char **larger = allocate((2 * list->count + 1) * sizeof *larger);

        if (list->count) memcpy(larger, list->at, list->count * sizeof *larger);
        list->at = larger;
    }
    list->at[list->count++] = text;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void tck_sort(struct strings *list)
{
    if (list->count) qsort(list->at, list->count, sizeof *list->at, compare_texts);
}

char *tck_join(const struct strings *list, const char *separator)
{
    size_t size = 1;
    char *text, *end;

    for (size_t i = 0; i < list->count; i++) size += strlen(list->at[i]) + strlen(separator);
    end = text = allocate(size);
    for (size_t i = 0; i < list->count; i++)
        end = stpcpy(stpcpy(end, i ? separator : ""), list->at[i]);
    return text;
}

/* ---- values ------------------------------------------------------------------------------- */

struct reader {
    const char *at;
    bool sorts_lists, has_failed;
};

static const char *read_value(struct reader *r);

static bool take(struct reader *r, const char *token)
{
    while (*r->at == ' ') r->at++;
    if (strncmp(r->at, token, strlen(token)) != 0) return false;
    r->at += strlen(token);
    return true;
}

static void expect(struct reader *r, const char *token)
{
    r->has_failed |= !take(r, token);
}

/* After the opening quote. */
static const char *read_quoted(struct reader *r, char quote)
{
    static const char escapes[] = "btnfr\\'\"", meanings[] = "\b\t\n\f\r\\'\"";
    char *text = allocate(6 * strlen(r->at) + 3), *end = stpcpy(text, "\"");

    for (; *r->at && (*r->at != quote || (quote == '`' && r->at[1] == '`')); r->at++) {
        const char *escape = *r->at == '\\' && r->at[1] ? strchr(escapes, r->at[1]) : NULL;
        unsigned char c = (unsigned char)(escape ? meanings[escape - escapes] : *r->at);

        r->at += escape || c == (unsigned char)quote;
        if (c < ' ' || c == '"' || (c == '\\' && (escape || r->at[1] != 'u')))
            end += snprintf(end, 7, "\\u%04x", c);
        else
            *end++ = (char)c;
    }
    r->has_failed |= !*r->at;
    r->at += *r->at != '\0';
    *end = '"';
    return text;
}

static const char *read_name(struct reader *r)
{
    const char *start;

    if (take(r, "`")) return read_quoted(r, '`');
    for (start = r->at; isalnum((unsigned char)*r->at) || *r->at == '_' || *r->at & 0x80;) r->at++;
    r->has_failed |= r->at == start;
    return tck_format("\"%.*s\"", (int)(r->at - start), start);
}

/* After the opening bracket of a list or map. */
static const char *read_items(struct reader *r, bool is_map)
{
    const char *closer = is_map ? "}" : "]";
    struct strings items = {0};

    while (!r->has_failed && !take(r, closer)) {
        const char *key = "";

        if (items.count) expect(r, ",");
        if (is_map) {
            key = tck_format("%s:", read_name(r));
            expect(r, ":");
        }
        tck_add(&items, tck_format("%s%s", key, read_value(r)));
    }
    if (is_map || r->sorts_lists) tck_sort(&items);
    return tck_format("%s%s%s", is_map ? "{" : "[", tck_join(&items, ","), closer);
}

/* After the opening bracket of a node or relationship. */
static const char *read_entity(struct reader *r, const char *closer)
{
    struct strings labels = {0};
    const char *properties;

    while (!r->has_failed && take(r, ":")) tck_add(&labels, read_name(r));
    tck_sort(&labels);
    properties = take(r, "{") ? read_items(r, true) : "{}";
    expect(r, closer);
    return tck_format("%s:%s%s%s", *closer == ')' ? "(" : "[", tck_join(&labels, ":"), properties,
                      closer);
}

static const char *read_path(struct reader *r)
{
    const char *path = tck_format("<%s", read_value(r));

    while (!r->has_failed && !take(r, ">")) {
        const bool is_backward = take(r, "<");
        const char *edge;

        expect(r, "-");
        edge = read_value(r);
        expect(r, is_backward ? "-" : "->");
        path = tck_format("%s%s%s%s", path, is_backward ? "<" : ">", edge, read_value(r));
    }
    return path;
}

static const char *read_number(struct reader *r)
{
    const char *start = r->at, *text;
    char *end, *integer_end;
    const double real = strtod(start, &end);
    const long long integer = strtoll(start, &integer_end, 10);

    r->at = end;
    r->has_failed |= end == start;
    if (end == integer_end) return tck_format("%lld", integer);
    if (real != real) return "NaN";
    text = tck_format("%.17g", real == 0 ? 0 : real); /* the TCK does not tell -0.0 from 0.0 */
    return strpbrk(text, ".ei") ? text : tck_format("%s.0", text);
}

static const char *read_value(struct reader *r)
{
    static const char *const words[] = {"null", "true", "false"};

    for (int i = 0; i < 3; i++)
        if (take(r, words[i])) return words[i];
    if (take(r, "'")) return read_quoted(r, '\'');
    if (take(r, "(")) return read_entity(r, ")");
    if (take(r, "{")) return read_items(r, true);
    if (take(r, "<")) return read_path(r);
    if (take(r, "[")) return *r->at == ':' ? read_entity(r, "]") : read_items(r, false);
    return read_number(r);
}

const char *tck_canonical(const char *literal, bool sorts_lists)
{
    struct reader r = {literal, sorts_lists, false};
    const char *text = read_value(&r);

    return r.has_failed || !take(&r, "") || *r.at ? NULL : text;
}
