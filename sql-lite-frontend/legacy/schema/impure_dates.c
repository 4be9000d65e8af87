/* SPDX-License-Identifier: Apache-2.0 */
/* impure_dates.c: see impure_dates.h. Calls go by name, so that all connections agree on them. */
#include "sql-lite-frontend/legacy/schema/impure_dates.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"

static bool spells(const void *text, size_t size, const char *word)
{
    return size == strlen(word) && ascii_ncasecmp(text, word, size) == 0;
}

/* The date functions read a text or a blob up to its first NUL. */
static bool value_spells(const struct value *v, const char *word)
{
    return value_is_bytes(v) && v->size &&
           spells(v->data, strnlen((const char *)v->data, v->size), word);
}

int sdb__date_time_position(const char *name, size_t size)
{
    static const char *const names[] = {"date", "datetime", "julianday",
                                        "time", "timediff", "unixepoch"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (spells(name, size, names[i])) return 0;
    return spells(name, size, "strftime") ? 1 : -1;
}

bool sdb__date_is_now(const struct value *time)
{
    return value_spells(time, "now") || value_spells(time, "subsec") ||
           value_spells(time, "subsecond");
}

bool sdb__date_is_zone(const struct value *modifier)
{
    return value_spells(modifier, "localtime") || value_spells(modifier, "utc");
}

static bool names_date_function(struct token token)
{
    const size_t quote = token.size > 2 && strchr("\"`[", *token.text) ? 1 : 0;

    return sdb__date_time_position(token.text + quote, token.size - 2 * quote) >= 0;
}

bool sdb__entry_calls_date(const struct entry *entry)
{
    const char *at = entry->text;
    size_t default_depth = 0; /* of parentheses within a DEFAULT */

    if (!at || (strcmp(entry->kind, "table") != 0 && strcmp(entry->kind, "index") != 0))
        return false;
    const char *end = strchr(at, 0);
    const bool has_lists = sdb__dialect_is_standard(at, end, false);

    for (struct token token = next_word(&at, end), next; token.size; token = next) {
        next = sdb__next_word_in(&at, end, has_lists);
        if (spells(next.text, next.size, ")") && default_depth) default_depth--;
        if (!spells(next.text, next.size, "(")) continue;
        if (default_depth || spells(token.text, token.size, "default"))
            default_depth++;
        else if (names_date_function(token))
            return true;
    }
    return false;
}

/* `days || ' days'` cannot become such a modifier, and neither can `'+' || days`. */
static bool may_be_part_of_zone(const struct expr *x)
{
    if (x->kind == EXPR_BINARY && x->op == OP_CONCAT)
        return may_be_part_of_zone(x->left) && may_be_part_of_zone(x->right);
    for (size_t i = 0; x->kind == EXPR_VALUE && value_is_bytes(&x->value) && i < x->value.size; i++)
        if (!strchr("localtimeutc", ascii_to_lower(x->value.data[i]))) return false;
    return true;
}

static bool has_no_zone_modifier(void *context, struct expr *x)
{
    const int time = x->kind == EXPR_CALL ? sdb__date_time_position(x->name, strlen(x->name)) : -1;
    int position = 0;

    (void)context;
    if (time < 0 || sdb__name_compare(x->name, "timediff") == 0) return true;
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        if (position > time && (i->expr->kind == EXPR_VALUE ? sdb__date_is_zone(&i->expr->value)
                                                            : may_be_part_of_zone(i->expr)))
            return false;
    return true;
}

bool sdb__expr_may_read_zone(struct expr *x)
{
    return !sdb__expr_walk(x, has_no_zone_modifier, NULL);
}

bool sdb__index_may_read_zone(const struct index *index)
{
    for (unsigned i = 0; index->has_expressions && i < index->count; i++)
        if (sdb__expr_may_read_zone(index->parts[i].expr)) return true;
    return sdb__expr_may_read_zone(index->where);
}
