/* SPDX-License-Identifier: Apache-2.0 */
/* types.c: what the name of a type, or of a collation, means (parse.h). */
#include "sql-lite-frontend/parse/parse.h"

#include <string.h>

static bool has_word(const char *type, const char *word)
{
    size_t size = strlen(word);

    for (; *type; type++) {
        size_t i = 0;

        while (i < size && (type[i] | 0x20) == word[i]) i++;
        if (i == size) return true;
    }
    return false;
}

const char *sdb__type_reported(const char *type)
{
    static const char *const known[] = {"ANY", "BLOB", "INT", "INTEGER", "REAL", "TEXT"};

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (sdb__name_compare(type, known[i]) == 0) return known[i];
    return type;
}

enum affinity sdb__affinity_of(const char *type)
{
    if (has_word(type, "int")) return AFFINITY_INTEGER;
    if (has_word(type, "char") || has_word(type, "clob") || has_word(type, "text"))
        return AFFINITY_TEXT;
    if (!*type || has_word(type, "blob")) return AFFINITY_BLOB;
    if (has_word(type, "real") || has_word(type, "floa") || has_word(type, "doub"))
        return AFFINITY_REAL;
    return AFFINITY_NUMERIC;
}

struct expr *sdb__parse_typed_cast(struct parse *p, enum expr_op op, struct expr *x,
                                   const char *type)
{
    struct expr *cast = sdb__parse_unary(p, op, (struct token){p->text + x->at, 0}, x);

    cast->kind = EXPR_CAST;
    cast->name = type ? type : "";
    cast->affinity = (uint8_t)sdb__affinity_of(cast->name);
    return cast;
}

/* By enum ordered_text. The last name is one that no program has registered. */
static const char *const collations[] = {"BINARY", "NOCASE", "RTRIM", "DECIMAL", "SDB_INTERVAL",
                                         "SDB_TIMESTAMP", "SDB_NESTED"};

const char *sdb__collation_name(enum ordered_text collation)
{
    return collations[collation];
}

bool sdb__collation_of(const char *name, enum ordered_text *out)
{
    for (size_t i = 0; i < sizeof collations / sizeof *collations; i++)
        if (sdb__name_compare(name, collations[i]) == 0) {
            *out = (enum ordered_text)i;
            return true;
        }
    return false;
}

bool sdb__name_is_rowid(const char *name)
{
    return sdb__name_compare(name, "rowid") == 0 || sdb__name_compare(name, "_rowid_") == 0 ||
           sdb__name_compare(name, "oid") == 0;
}
