/* SPDX-License-Identifier: Apache-2.0 */
/* create_as.c: derives column definitions from the result of a select. */
#include "sql-lite-frontend/ddl/create_as.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/text/embedding.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/typing.h"

/* How long SQLite takes a name to be, when it decides whether a table fits into a line. */
static size_t length_of(const char *name)
{
    size_t size = strlen(name) + 2;

    for (; *name; name++) size += *name == '"';
    return size;
}

static void add_derived_type(struct sql_text *text, const struct fact *column, bool is_typed,
                             bool is_standard)
{
    static const char *const by_affinity[] = {"", "", "TEXT", "NUM", "INT", "REAL"};
    const struct strict type = strict_unless_weak(column->strict);
    const char *name = by_affinity[column->affinity];
    char buffer[STRICT_NAME_MAX];

    if (type.flags & TYPE_DOMAINS)
        name = sdb__domain_name(type);
    else if (type.type == STRICT_DECIMAL && type.flags & TYPE_UNCERTAIN)
        name = "TEXT COLLATE DECIMAL";
    else if (is_typed)
        name = strict_is_dynamic(type) || type.flags & TYPE_UNCERTAIN
                   ? name : sdb__strict_name(type, buffer);
    else if (type.hint && (type.type || column->affinity == AFFINITY_NUMERIC))
        name = sdb__strict_name(strict_of(type.hint), buffer);
    sdb__text_add(text, *name ? " " : "");
    if (is_typed && strict_is_undecided_decimal(type) && !(type.flags & TYPE_UNCERTAIN))
        sdb__note_write(text, type);
    if (type.type == STRICT_LIST && !is_standard) { /* there, INT[] is SQLite's INT */
        sdb__text_add(text, "ARRAY<");
        sdb__text_add_bytes(text, name, strlen(name) - strlen("[]"));
        name = ">";
    }
    sdb__text_add(text, name);
}

/* The static type of a vector has its format, but only the declaration has its dimension. */
static bool is_declared_vector(const struct fact *column)
{
    return strict_is_vector(column->strict) && column->type &&
           sdb__embedding_find_type(column->type, &(struct embedding){0});
}

/* A standard column converts its values, so it gets a type only if all of them have that. */
static void add_standard_type(struct sql_text *text, const struct fact *column)
{
    if (is_declared_vector(column)) {
        sdb__text_add(text, " ");
        sdb__text_add(text, column->type);
    } else if (strict_has_note(column->strict)) {
        sdb__text_add(text, " ");
        sdb__note_write(text, column->strict);
        sdb__text_add(text, sdb__strict_base_name(column->strict));
    } else if (column->strict.flags & TYPE_DOMAINS ||
               (!strict_is_dynamic(column->strict) && !(column->strict.flags & TYPE_UNCERTAIN))) {
        struct fact typed = *column;

        if (strict_is_weak(typed.strict)) typed.strict.places = 0;
        add_derived_type(text, &typed, true, true);
    }
}

static bool has_inferred_column(const struct select *s)
{
    for (const struct fact *column = s->columns; column < s->columns + s->column_count; column++)
        if (strict_is_nested(column->strict) ? column->strict.flags & NESTED_OF_JSON
                                             : strict_has_shape(column->strict))
            return true;
    return false;
}

sdb_status sdb__create_as_text(struct sdb_stmt *stmt, sdb_txn *txn, const char *name,
                               const struct select *s, const char **out)
{
    const struct definition *definition = stmt->parse.statement->definition;
    struct sql_text text = {.allocator = stmt->run.allocator};
    size_t length = length_of(name);
    const char *options = "";
    bool fits, is_typed = false;

    sdb__facts_tell_apart(&stmt->parse, s->columns, s->column_count);
    TRY(stmt->parse.status);
    for (unsigned i = 0; i < s->column_count; i++) /* refuses fields without names */
        if (strict_is_nested(s->columns[i].strict))
            TRY(sdb__nested_type_parse(&stmt->arena, sdb__strict_base_name(s->columns[i].strict),
                                       &(struct strict){0}));
    for (unsigned i = 0; i < s->column_count; i++) length += length_of(s->columns[i].name) + 5;
    for (unsigned i = 0; i < s->column_count; i++) is_typed |= strict_is_own(s->columns[i].strict);
    if (is_typed && !definition->is_standard) {
        /* The statement declares no types, so the derived ones should not refuse later rows. */
        TRY(sdb__txn_need_feature(txn, FEATURE_UNCHECKED_TABLES));
        options = " TYPED, UNCHECKED";
    }
    fits = length < 50;
    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_add(&text, dialect_comment(definition->is_standard));
    sdb__text_word(&text, name);
    sdb__text_add(&text, has_inferred_column(s) ? "(" INFERRED_TYPES_COMMENT " " : "(");
    for (unsigned i = 0; i < s->column_count; i++) {
        sdb__text_add(&text, fits ? i ? "," : "" : i ? ",\n  " : "\n  ");
        sdb__text_word(&text, s->columns[i].name);
        if (definition->is_standard) add_standard_type(&text, &s->columns[i]);
        else add_derived_type(&text, &s->columns[i], is_typed, false);
    }
    sdb__text_add(&text, fits ? ")" : "\n)");
    sdb__text_add(&text, options);
    if (*options && (definition->method || definition->engine)) sdb__text_add(&text, ",");
    sdb__engine_text(&text, definition);
    return sdb__text_keep(&text, &stmt->arena, out);
}
