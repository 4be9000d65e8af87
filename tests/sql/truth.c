/* SPDX-License-Identifier: Apache-2.0 */
/* truth.c */
#include "tests/sql/truth.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Makes of a value what is compared; all numbers are reals then. */
static void convert(struct operand *v, enum leaning leaning, enum ordering ordering)
{
    size_t size = strlen(v->text);
    char *end;

    if (v->type == SDB_INTEGER || v->type == SDB_REAL)
        v->type = leaning == TO_TEXT ? SDB_TEXT : SDB_REAL;
    if (v->type != SDB_TEXT) return;
    (void)strtod(v->text, &end);
    if (leaning == TO_NUMBER && end > v->text && !end[strspn(end, " ")]) v->type = SDB_REAL;
    while (ordering == BY_RTRIM && size && v->text[size - 1] == ' ') v->text[--size] = '\0';
}

static double difference(const struct operand *a, const struct operand *b, enum ordering ordering)
{
    if (a->type != b->type || a->type == SDB_NULL) return (int)a->type - (int)b->type;
    if (a->type == SDB_REAL) return strtod(a->text, NULL) - strtod(b->text, NULL);
    if (a->type == SDB_TEXT && ordering == BY_NOCASE) return strcasecmp(a->text, b->text);
    return strcmp(a->text, b->text);
}

enum truth truth_compare(struct operand a, unsigned wanted, struct operand b)
{
    enum ordering ordering = a.rank >= b.rank ? a.ordering : b.ordering;
    enum leaning leaning = a.leaning > b.leaning ? a.leaning : b.leaning;
    double by;

    if ((a.type == SDB_NULL || b.type == SDB_NULL) && !(wanted & NULLS_TOO)) return UNKNOWN;
    if (leaning == TO_TEXT && a.leaning != TO_NONE && b.leaning != TO_NONE) leaning = TO_NONE;
    convert(&a, leaning, ordering);
    convert(&b, leaning, ordering);
    by = difference(&a, &b, ordering);
    return wanted & (by < 0 ? LESS : by > 0 ? GREATER : EQUAL) ? YES : NO;
}

static const char *next_character(const char *at)
{
    do at++;
    while ((*at & 0xc0) == 0x80);
    return at;
}

static bool matches(const char *at, const char *pattern, bool is_glob)
{
    if (*pattern == (is_glob ? '*' : '%'))
        return matches(at, pattern + 1, is_glob) ||
               (*at && matches(next_character(at), pattern, is_glob));
    if (!*pattern || !*at) return *pattern == *at;
    if (*pattern == (is_glob ? '?' : '_')) return matches(next_character(at), pattern + 1, is_glob);
    if (!is_glob && *pattern == '!') pattern++;
    return (is_glob ? *at == *pattern : tolower(*at & 0xff) == tolower(*pattern & 0xff)) &&
           matches(at + 1, pattern + 1, is_glob);
}

enum truth truth_match(struct operand a, const char *pattern, bool is_glob)
{
    return a.type == SDB_NULL ? UNKNOWN : matches(a.text, pattern, is_glob) ? YES : NO;
}
