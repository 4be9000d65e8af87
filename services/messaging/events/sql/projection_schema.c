/* SPDX-License-Identifier: Apache-2.0 */
/*
 * projection_schema.c: turns a definition into tables, views and triggers.
 *
 * Handlers become triggers so that the rules for stored SQL apply on every connection: they cannot
 * call read_csv or direct-only functions. All statements are prepared under the authorizer.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/text/json_fields.h"
#include "services/messaging/events/sql/projection.h"
#include "sql-lite-frontend/ddl/rename.h"

enum { PLACEHOLDER_MAX = 64, SCHEMA_STATEMENTS_MAX = 100 };

/* Starts each name of a generation. Alone, it names the input view. */
struct name_prefix {
    char text[40];
};

static struct name_prefix prefix_of(uint64_t generation)
{
    struct name_prefix prefix;

    (void)snprintf(prefix.text, sizeof prefix.text, "sdb_projection_%" PRIu64 "_", generation);
    return prefix;
}

/* ---- creating ----------------------------------------------------------------------------- */

struct builder {
    sdb_sql *sql;
    struct arena *arena;
    struct name_prefix prefix;
    const char *types[SDB_PROJECTION_HANDLERS_MAX], *bodies[SDB_PROJECTION_HANDLERS_MAX];
    size_t count;
};

/* The length of the name in "{name}", or 0. */
static size_t placeholder_size(const char *at)
{
    size_t size = 0;

    if (*at++ != '{' || !ascii_is_alpha(*at)) return 0;
    while (size < PLACEHOLDER_MAX && (ascii_is_alnum(at[size]) || at[size] == '_')) size++;
    return at[size] == '}' ? size : 0;
}

/* Replaces placeholders outside strings, removes comments, and ends with a semicolon. */
static void add_expanded(const struct builder *builder, struct sql_text *out, const char *at)
{
    const char *end = at + strlen(at);
    bool has_semicolon = false;

    while (at < end) {
        const size_t name_size = placeholder_size(at);
        uint32_t size = (uint32_t)name_size + 2;

        if (name_size) {
            sdb__text_add(out, builder->prefix.text);
            sdb__text_add_bytes(out, at + 1, name_size);
        } else if (sdb__token_read(at, end, &size) == TOKEN_BLANK) {
            sdb__text_add(out, " ");
        } else {
            sdb__text_add_bytes(out, at, size);
            has_semicolon = *at == ';';
        }
        at += size;
    }
    if (!has_semicolon) sdb__text_add(out, ";");
}

static sdb_status check_own_name(const struct builder *builder, const char *name)
{
    const size_t size = strlen(builder->prefix.text);

    if (strncmp(name, builder->prefix.text, size) == 0 && ascii_is_alpha(name[size])) return SDB_OK;
    return FAIL(SDB_INVALID, "a projection can create and change only its own tables and indexes, "
                "whose names are in braces: write {%s}", name);
}

static sdb_status check_schema_statement(const struct builder *builder, const sdb_stmt *stmt)
{
    const struct statement *statement = stmt->parse.statement;
    const struct definition *definition = statement->definition;
    const bool is_index = statement->kind == STATEMENT_CREATE_INDEX;
    const char *at = stmt->text;

    if ((!is_index && statement->kind != STATEMENT_CREATE_TABLE) || statement->explain ||
        definition->temporary || definition->schema || definition->select ||
        (!is_index && definition->method))
        return FAIL(SDB_INVALID, "only CREATE INDEX and a plain CREATE TABLE are allowed");
    /* They would be enforced on some connections only, so a rebuild could differ. */
    for (struct token word; (word = next_word(&at, stmt->text + stmt->size)).size;)
        if (is_word(word, "REFERENCES")) return FAIL(SDB_INVALID, "foreign keys are not allowed");
    if (is_index) TRY(check_own_name(builder, definition->on));
    return check_own_name(builder, definition->name);
}

/* Runs the statement if `checked` is SDB_OK, and frees it. */
static sdb_status run_checked(sdb_stmt *stmt, sdb_status checked)
{
    const sdb_status status = checked == SDB_OK ? sdb_stmt_step(stmt) : checked;

    sdb_stmt_free(stmt);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status create_tables(const struct builder *builder, const char *schema)
{
    struct sql_text text = {.allocator = builder->arena->allocator};

    add_expanded(builder, &text, schema);
    TRY(sdb__text_keep(&text, builder->arena, &schema));
    for (size_t count = 0, size = 0; schema[strspn(schema, " ")]; schema += size) {
        sdb_stmt *stmt;

        if (++count > SCHEMA_STATEMENTS_MAX)
            return FAIL(SDB_LIMIT, "at most %d statements are allowed", SCHEMA_STATEMENTS_MAX);
        TRY(sdb_stmt_prepare(builder->sql, schema, SDB_SQL_WHOLE, &stmt, &size));
        if (stmt) TRY(run_checked(stmt, check_schema_statement(builder, stmt)));
    }
    return SDB_OK;
}

static sdb_status check_trigger(const struct builder *builder, const sdb_stmt *stmt,
                                const char *rest)
{
    if (*rest) return FAIL(SDB_INVALID, "only INSERT, UPDATE, DELETE and SELECT are allowed");
    for (const struct statement *step = stmt->parse.statement->definition->steps; step;
         step = step->next)
        if (step->change) TRY(check_own_name(builder, step->change->table->name));
    return SDB_OK;
}

static sdb_status create_trigger(const struct builder *builder, size_t index)
{
    struct sql_text text = {.allocator = builder->arena->allocator};
    const bool is_default = strcmp(builder->types[index], "*") == 0;
    const char *statement, *separator = "";
    char head[200];
    sdb_stmt *stmt;
    size_t size;

    (void)snprintf(head, sizeof head,
                   "CREATE TRIGGER %s%zu INSTEAD OF INSERT ON %s WHEN new.type %s (",
                   builder->prefix.text, index + 1, builder->prefix.text,
                   is_default ? "NOT IN" : "IN");
    sdb__text_add(&text, head);
    for (size_t i = 0; i < builder->count; i++) {
        if ((i == index) == is_default) continue;
        sdb__text_add(&text, separator);
        sdb__text_quote(&text, builder->types[i], '\'');
        separator = ", ";
    }
    sdb__text_add(&text, ") BEGIN\n");
    add_expanded(builder, &text, builder->bodies[index]);
    sdb__text_add(&text, "\nEND");
    TRY(sdb__text_keep(&text, builder->arena, &statement));
    TRY(sdb_stmt_prepare(builder->sql, statement, SDB_SQL_WHOLE, &stmt, &size));
    return run_checked(stmt, check_trigger(builder, stmt, statement + size));
}

/* JSON strings cannot span lines, so SQL may also be an array of lines. */
static sdb_status read_sql(struct arena *arena, const struct json_field *field,
                           const char **out_sql)
{
    struct sql_text text = {.allocator = arena->allocator};
    struct json_steps lines = {.of = field->value};

    TRY(sdb__field_require(field));
    if (*field->value.from != '[') return sdb__field_text(field, arena, out_sql);
    while (text.status == SDB_OK && sdb__json_next(&lines)) {
        const char *line = "";

        text.status = sdb__field_text(&(struct json_field){field->name, lines.value}, arena, &line);
        sdb__text_add(&text, line);
        sdb__text_add(&text, "\n");
    }
    return sdb__text_keep(&text, arena, out_sql);
}

static sdb_status read_handlers(struct builder *builder, struct json handlers)
{
    struct json_steps steps = {.of = handlers};

    while (handlers.from && *handlers.from == '{' && sdb__json_next(&steps)) {
        const char *type = NULL;

        if (builder->count == SDB_PROJECTION_HANDLERS_MAX)
            return FAIL(SDB_LIMIT, "a projection may have at most %zu handlers", builder->count);
        TRY(sdb__field_text(&(struct json_field){"handlers", steps.key}, builder->arena, &type));
        TRY(sdb__events_check_name("an event type", type));
        for (size_t i = 0; i < builder->count; i++)
            if (strcmp(builder->types[i], type) == 0)
                return FAIL(SDB_INVALID, "the event type \"%s\" has two handlers", type);
        builder->types[builder->count] = type;
        TRY(read_sql(builder->arena, &(struct json_field){type, steps.value},
                     &builder->bodies[builder->count++]));
    }
    if (builder->count) return SDB_OK;
    return FAIL(SDB_INVALID, "\"handlers\" must be an object that maps event types to SQL");
}

sdb_status sdb__generation_create(struct projector *projector, const char *definition,
                                  struct projection *projection)
{
    struct json_field fields[] = {
        {.name = "schema"}, {.name = "handlers"}, {.name = "stream_prefix"}, {.name = "inline"}};
    struct builder builder = {projector->sql, &projector->arena,
                              .prefix = prefix_of(projection->generation)};
    const char *schema = "", *stream_prefix = "";
    sdb_stmt *input = NULL;
    sdb_status status;
    char view[200];

    TRY(sdb__fields_of_body(definition, strlen(definition), fields, 4));
    TRY(read_sql(builder.arena, &fields[0], &schema));
    TRY(read_handlers(&builder, fields[1].value));
    TRY(sdb__field_text(&fields[2], builder.arena, &stream_prefix));
    TRY(sdb__field_flag(&fields[3], &projection->is_inline));
    if (*stream_prefix) TRY(sdb__events_check_name("stream_prefix", stream_prefix));
    memcpy(projection->stream_prefix, stream_prefix, strlen(stream_prefix) + 1);

    status = create_tables(&builder, schema);
    if (status != SDB_OK) return sdb__status_add(status, "schema");
    (void)snprintf(view, sizeof view, "CREATE VIEW %s(position, version, time_ms, stream, type, "
                   "data, metadata, id) AS SELECT 0, 0, 0, '', '', '', '', '' WHERE 0",
                   builder.prefix.text);
    TRY(sdb_sql_exec_sqlite(builder.sql, view, NULL, NULL));
    for (size_t i = 0; i < builder.count; i++) {
        status = create_trigger(&builder, i);
        if (status != SDB_OK) return sdb__status_add(status, "handler \"%s\"", builder.types[i]);
    }
    /* The names in a trigger are resolved only when a statement that fires it is planned. */
    status = sdb__generation_prepare(builder.sql, projection->generation, &input);
    sdb_stmt_free(input);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "handlers");
}

sdb_status sdb__generation_prepare(sdb_sql *sql, uint64_t generation, sdb_stmt **out_input)
{
    char text[100];

    (void)snprintf(text, sizeof text, "INSERT INTO main.%s VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
                   prefix_of(generation).text);
    return sdb_stmt_prepare_sqlite(sql, text, SDB_SQL_WHOLE, out_input, NULL);
}

/* ---- publishing and dropping -------------------------------------------------------------- */

#define VIEW_SQL(prefix)                                                                           \
    "printf('CREATE VIEW \"%w\" AS SELECT * FROM \"%w\"', name, " prefix " || name)"
#define PUBLIC_NAMES                                                                               \
    "(SELECT substr(name, length(?1) + 1) AS name FROM main.sqlite_schema "                        \
    "WHERE type = 'table' AND name GLOB ?1 || '*')"

/* Concatenates the rows of a query whose parameters are the prefixes of `generations`. */
static sdb_status query_schema(struct projector *projector, const char *query,
                               const uint64_t generations[2], const char **out_text)
{
    struct sql_text text = {.allocator = projector->arena.allocator};
    sdb_status status = SDB_OK;
    sdb_stmt *stmt;

    TRY(sdb_stmt_prepare_sqlite(projector->sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    for (unsigned i = 0; status == SDB_OK && i < 2 && i < sdb_stmt_params(stmt); i++) {
        const struct name_prefix prefix = prefix_of(generations[i]);

        status = sdb_stmt_bind_text(stmt, i + 1, prefix.text, strlen(prefix.text));
    }
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        const sdb_slice row = sdb_stmt_text(stmt, 0);

        sdb__text_add_bytes(&text, row.data, row.size);
    }
    sdb_stmt_free(stmt);
    if (status != SDB_END) text.status = status;
    return sdb__text_keep(&text, &projector->arena, out_text);
}

static sdb_status run_generated(struct projector *projector, uint64_t generation, const char *query)
{
    const char *script;

    TRY(query_schema(projector, query, (uint64_t[2]){generation}, &script));
    return sdb_sql_exec_sqlite(projector->sql, script, NULL, NULL);
}

sdb_status sdb__generation_check_names(struct projector *projector, uint64_t generation,
                                       uint64_t live_generation)
{
    const char *taken;

    TRY(query_schema(projector,
                     "SELECT name FROM main.sqlite_schema WHERE type <> 'trigger' AND name COLLATE "
                     "NOCASE IN " PUBLIC_NAMES " AND sql IS NOT " VIEW_SQL("?2") " LIMIT 1",
                     (uint64_t[2]){generation, live_generation}, &taken));
    return *taken ? FAIL(SDB_EXISTS, "a table, view or index named \"%s\" already exists", taken)
                  : SDB_OK;
}

static sdb_status query_generation(struct projector *projector, uint64_t generation,
                                   const char *query, uint64_t *out_generation)
{
    const char *digits;

    TRY(query_schema(projector, query, (uint64_t[2]){generation}, &digits));
    *out_generation = strtoull(digits, NULL, 10);
    return SDB_OK;
}

#define GENERATION_OF_NAME "CAST(substr(name, length('sdb_projection_') + 1, 15) AS INTEGER)"

sdb_status sdb__generation_highest(struct projector *projector, uint64_t *out_generation)
{
    return query_generation(projector, 0,
                            "SELECT ifnull(max(" GENERATION_OF_NAME "), 0) FROM main.sqlite_schema "
                            "WHERE name GLOB 'sdb_projection_[1-9]*'", out_generation);
}

sdb_status sdb__generation_find_rival(struct projector *projector, uint64_t generation,
                                      uint64_t *out_rival)
{
    return query_generation(
        projector, generation,
        "SELECT number FROM main.sqlite_schema, (SELECT DISTINCT " GENERATION_OF_NAME " AS number "
        "FROM main.sqlite_schema WHERE name GLOB 'sdb_projection_[1-9]*') WHERE name COLLATE "
        "NOCASE IN " PUBLIC_NAMES " AND sql = " VIEW_SQL("'sdb_projection_' || number || '_'")
        " ORDER BY 1 LIMIT 1", out_rival);
}

sdb_status sdb__generation_unpublish(struct projector *projector, uint64_t generation)
{
    return run_generated(projector, generation,
                         "SELECT printf('DROP VIEW main.\"%w\";', name) FROM main.sqlite_schema "
                         "WHERE sql = " VIEW_SQL("?1"));
}

sdb_status sdb__generation_publish(struct projector *projector, uint64_t generation)
{
    return run_generated(projector, generation,
                         "SELECT " VIEW_SQL("?1") " || ';' FROM " PUBLIC_NAMES);
}

sdb_status sdb__generation_drop(struct projector *projector, uint64_t generation)
{
    return run_generated(
        projector, generation,
        "SELECT printf('DROP %s main.\"%w\";', type, name) FROM main.sqlite_schema WHERE type IN "
        "('table', 'view') AND (name GLOB ?1 || '*' OR sql = " VIEW_SQL("?1") ") ORDER BY type");
}
