/* SPDX-License-Identifier: Apache-2.0 */
/* standard_table.c: see standard_table.h. */
#include "sql-lite-frontend/schema/standard_table.h"

#include <stdio.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static const char serial_names[] = "serial serial2 serial4 serial8 smallserial bigserial";

/* Whether a type, without its parenthesis, is one of some blank-separated words. */
static bool type_is_among(const char *type, const char *words)
{
    const size_t size = strcspn(type, " (");
    const char next = type[size + strspn(type + size, " ")];
    char word[STRICT_NAME_MAX];

    if (!size || size >= sizeof word || (next && (next != '(' || strchr(type, '[')))) return false;
    (void)snprintf(word, sizeof word, "%.*s", (int)size, type);
    return sdb__words_contain(words, word);
}

const char *sdb__standard_type_name(const char *name, const struct integer_range **out_range)
{
    static const struct {
        const char *names, *type;
        struct integer_range range;
    } types[] = {
        {"tinyint int1", "BIGINT", {"TINYINT", INT8_MIN, INT8_MAX}},
        {"smallint int2 int16 short", "BIGINT", {"SMALLINT", INT16_MIN, INT16_MAX}},
        {"int4 int32", "BIGINT", {"INT32", INT32_MIN, INT32_MAX}},
        {"utinyint uint8", "BIGINT", {"UTINYINT", 0, UINT8_MAX}},
        {"usmallint uint16", "BIGINT", {"USMALLINT", 0, UINT16_MAX}},
        {"uinteger uint32", "BIGINT", {"UINTEGER", 0, UINT32_MAX}},
        {"ubigint uint64 uhugeint", "BIGINT", {"UBIGINT", 0, INT64_MAX}},
        {"long signed int128", "BIGINT", {0}},
        {"character nchar nvarchar bpchar clob", "TEXT", {0}},
        {"binary varbinary", "BLOB", {0}},
        {"float", "DOUBLE", {0}},
        {"logical", "BOOLEAN", {0}},
        {"timestamp_us timestamp_ns", "TIMESTAMP", {0}},
    };

    *out_range = NULL;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (!type_is_among(name, types[i].names)) continue;
        if (types[i].range.name) *out_range = &types[i].range;
        return types[i].type;
    }
    return sdb__name_compare(name, "timestamp(6)") == 0 ? "TIMESTAMP" : name;
}

const char *sdb__standard_name(struct strict type, const char *declared,
                               char buffer[STRICT_NAME_MAX])
{
    const struct integer_range *range = NULL;

    if (declared) (void)sdb__standard_type_name(declared, &range);
    if (type.flags & TYPE_UNCERTAIN) return NULL;
    switch (type.type) {
    case STRICT_INT:
    case STRICT_INTEGER:
        if (range) return range->max == INT32_MAX ? "INTEGER" : range->name;
        return declared && !type_is_among(declared, "int integer serial") ? "BIGINT" : "INTEGER";
    case STRICT_LIST:
    case STRICT_STRUCT: return sdb__nested_type(type)->standard_name;
    case STRICT_REAL: return "DOUBLE";
    case STRICT_TEXT: return "VARCHAR";
    case STRICT_TIMESTAMPTZ: return "TIMESTAMP WITH TIME ZONE";
    default: return strict_is_own(type) ? sdb__strict_name(type, buffer) : NULL;
    }
}

bool sdb__type_name_is_geography(const char *name)
{
    return type_is_among(name, "geography");
}

bool sdb__type_name_is_spatial(const char *name)
{
    return type_is_among(name, "geometry geography");
}

bool sdb__column_has_mark(const struct parse *p, const struct column_definition *column)
{
    static const char mark[] = " " DIALECT_STANDARD;
    const char *at = p->text + column->at, *end = p->end ? p->end : strchr(at, 0);

    (void)next_word(&at, end);
    return (size_t)(end - at) >= strlen(mark) && memcmp(at, mark, strlen(mark)) == 0;
}

sdb_status sdb__has_later_column(const char *text, bool *out_has)
{
    const char *columns = strchr(text, '(');
    struct arena arena = {.allocator = &sdb__mem_default};
    const struct definition *d = NULL;
    sdb_status status;
    struct parse p;
    size_t size;

    *out_has = false;
    if (!columns || !(strstr(columns, DIALECT_STANDARD) ||
                      sdb__semantics_mentions(columns, "geometry") ||
                      sdb__semantics_mentions(columns, "geography")))
        return SDB_OK;
    ASIDE(status = sdb__parse_statement(&arena, text, strlen(text), &p, &size));
    if (status == SDB_OK) d = p.statement->definition;
    for (const struct column_definition *c = d ? d->columns : NULL; c; c = c->next)
        *out_has |= sdb__column_has_mark(&p, c) ||
                    (d->strict && !d->is_standard && sdb__type_name_is_spatial(c->type));
    sdb__arena_done(&arena);
    if (status == SDB_LIMIT) TRY(stack_check(p.stack_bytes, STACK_FOR_STORAGE));
    return status == SDB_NOMEM ? SDB_NOMEM : SDB_OK;
}

bool sdb__standard_column_define(struct column *column)
{
    const char *name = sdb__standard_type_name(column->type, &column->range);

    /* The values of these are checked by the functions or the engine that read them. */
    if (!*name || type_is_among(name, "tag") ||
        (sdb__type_name_is_spatial(name) && !column->is_marked)) {
        column->affinity = AFFINITY_BLOB;
        return true;
    }
    if (type_is_among(name, serial_names)) name = "INTEGER";
    if (!sdb__strict_find_alias(name, &column->strict)) return false;
    column->affinity = (uint8_t)sdb__strict_affinity(column->strict);
    column->collation = (uint8_t)sdb__strict_collation(column->strict);
    return true;
}

static const struct constraint *identity_of(const struct column_definition *column)
{
    const struct constraint *c = column->constraints.first;

    while (c && c->kind != CONSTRAINT_IDENTITY) c = c->next;
    return c;
}

bool sdb__type_is_serial(const char *type)
{
    return type_is_among(type, serial_names);
}

bool sdb__column_is_numbered(const struct column_definition *column)
{
    return identity_of(column) || sdb__type_is_serial(column->type);
}

static const char *numbering_obstacle(const struct table *table, const struct column *column)
{
    if (table->rowid >= 0) return "a table can have only one";
    if (table->without_rowid || table->spec) return "it needs a row table with rowids";
    if (column->standard || column->generated) return "it has a default or generated value";
    if (column->strict.type != STRICT_INT && column->strict.type != STRICT_INTEGER)
        return "it is not an integer";
    return NULL;
}

void sdb__standard_table_number(struct parse *p, struct table *table, const struct definition *d)
{
    int place = 0;

    for (const struct column_definition *c = d->columns; c; c = c->next, place++) {
        const struct constraint *identity = identity_of(c);
        const char *obstacle = numbering_obstacle(table, &table->columns[place]);

        if (!sdb__column_is_numbered(c)) continue;
        if (obstacle)
            sdb__parse_fail(p, SDB_INVALID, c->at, "%s cannot be a SERIAL or identity column: %s",
                            c->name, obstacle);
        table->rowid = place;
        table->autoincrement = true;
        table->first_number = identity ? identity->expr->value.i : 1;
        table->is_always_numbered = identity && identity->is_always;
    }
}

static bool depends_on_dialect(const struct expr *x)
{
    if (x && x->kind == EXPR_CALL && !x->list.count)
        return !sdb__words_contain("current_date current_time current_timestamp now", x->name);
    return x && x->kind != EXPR_NAME && !sdb__expr_is_literal(x);
}

static bool constraints_depend_on_dialect(const struct constraint *c)
{
    while (c && !depends_on_dialect(c->expr)) c = c->next;
    return c != NULL;
}

sdb_status sdb__standard_table_may_alter(const struct table *table, const struct definition *alter)
{
    bool depends = alter->alter == ALTER_REDEFINE_COLUMN || depends_on_dialect(alter->where) ||
                   constraints_depend_on_dialect(alter->constraints.first);

    if (table->first_number && alter->old && sdb__table_column(table, alter->old) == table->rowid &&
        (alter->alter >= ALTER_REDEFINE_COLUMN || (alter->alter == ALTER_LAYOUT && !alter->to)))
        return FAIL(SDB_INVALID, "cannot drop %s, or change its type or default: a SERIAL or "
                    "identity column is the rowid of its table", alter->old);
    for (const struct column_definition *c = alter->columns; c; c = c->next)
        depends |=
            sdb__column_is_numbered(c) || constraints_depend_on_dialect(c->constraints.first);
    if (!depends || table->is_standard == alter->is_standard) return SDB_OK;
    return FAIL(SDB_INVALID, "table %s was created in the other dialect, which this change would "
                "have too; begin the statement with %s", table->name,
                table->is_standard ? DIALECT_STANDARD : DIALECT_SQLITE);
}
