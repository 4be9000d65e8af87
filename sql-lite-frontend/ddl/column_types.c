/* SPDX-License-Identifier: Apache-2.0 */
#include "sql-lite-frontend/ddl/column_types.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/standard_table.h"

static bool ends_type(struct token word)
{
    static const char *const words[] = {",", ")", ";", "CONSTRAINT", "PRIMARY", "UNIQUE", "NOT",
                                        "NULL", "CHECK", "DEFAULT", "GENERATED", "AS", "COLLATE",
                                        "REFERENCES", "DEFERRABLE", "USING"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (is_word(word, words[i])) return true;
    return false;
}

const char *sdb__column_type_end(const char *at, const char *end)
{
    for (int depth = 0;;) {
        const char *ahead = at;
        const struct token word = next_word(&ahead, end);

        if (!word.size || (!depth && ends_type(word))) return at;
        depth += is_word(word, "(") - is_word(word, ")");
        at = ahead;
    }
}

sdb_status sdb__column_types_normalize(struct parse *p, const char **text)
{
    const struct definition *d = p->statement->definition;
    struct sql_text t = {.allocator = p->arena->allocator};
    const bool renames = d->strict && !d->is_standard;
    const char *copied = *text;
    size_t size;

    for (const struct column_definition *c = d->columns; c && renames; c = c->next) {
        const char *at = *text + c->at;
        char name[STRICT_NAME_MAX];
        struct strict type;

        if (sdb__strict_find(c->type, &type) || !sdb__strict_find_alias(c->type, &type) ||
            sdb__column_has_mark(p, c) ||
            sdb__name_compare(c->type, "STRING") == 0) /* in a series table it differs from TEXT */
            continue;
        (void)next_word(&at, p->end); /* the column's name */
        sdb__text_add_bytes(&t, copied, (size_t)(at - copied));
        sdb__text_add(&t, " ");
        /* As in other tables, BIGINT PRIMARY KEY is not the rowid. */
        sdb__text_add(&t, type.type == STRICT_INTEGER ? "INT" : sdb__strict_name(type, name));
        copied = sdb__column_type_end(at, p->end);
        if (ascii_is_alnum(*copied)) sdb__text_add(&t, " ");
    }
    if (copied == *text) return SDB_OK;
    sdb__text_add(&t, copied);
    TRY(sdb__text_keep(&t, p->arena, text));
    return sdb__parse_statement(p->arena, *text, strlen(*text), p, &size);
}

/* Whether a column would compute or compare differently under the rules of an older table. */
static bool has_standard_meaning(const struct definition *d, const struct column_definition *c)
{
    struct column column = {.type = c->type};

    if (sdb__type_name_is_nested(c->type, true))
        return !d->strict && !sdb__type_name_is_nested(c->type, false);
    if (!sdb__standard_column_define(&column) || strict_is_dynamic(column.strict) ||
        column.strict.type == STRICT_JSON || sdb__column_is_numbered(c))
        return false;
    return strict_is_own(column.strict) || column.affinity != sdb__affinity_of(c->type);
}

static bool needs_mark(const struct definition *d, const struct column_definition *c,
                       bool is_standard)
{
    bool needs;

    EACH_FEATURE(feature)
        if ((*feature)->decides_mark && (*feature)->decides_mark(d, c, is_standard, &needs))
            return needs;
    return is_standard && !d->is_standard && has_standard_meaning(d, c);
}

sdb_status sdb__column_types_declare(struct parse *p, const char **text, unsigned first,
                                     unsigned end, bool is_standard)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    const struct definition *d;
    const char *copied;
    unsigned place = 0;
    size_t size;

    TRY(sdb__column_types_normalize(p, text));
    assert(p->text == *text);
    d = p->statement->definition;
    copied = *text;
    for (const struct column_definition *c = d->columns; c && place < end; c = c->next) {
        const char *at = *text + c->at;

        if (place++ < first || sdb__column_has_mark(p, c) || !needs_mark(d, c, is_standard))
            continue;
        (void)next_word(&at, p->end); /* the column's name */
        sdb__text_add_bytes(&t, copied, (size_t)(at - copied));
        sdb__text_add(&t, " " DIALECT_STANDARD);
        copied = at;
    }
    if (copied == *text) return SDB_OK;
    sdb__text_add(&t, copied);
    TRY(sdb__text_keep(&t, p->arena, text));
    return sdb__parse_statement(p->arena, *text, strlen(*text), p, &size);
}
