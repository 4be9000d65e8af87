/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vtab_copy.c: reads the definition of a virtual table, and writes the SQL that copies it.
 *
 * The definition comes from a schema, so it is only split into tokens here and not validated. Any
 * text is safe to pass; the module rejects a bad one when the copy is created.
 */
#include "sql-lite-frontend/sqlite3/vtab_copy.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/convert.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/models/text/fts_locale_mark.h"

/* ---- tokens of a definition --------------------------------------------------------------- */

/* A word, a quoted name or string, or one other byte. It is empty at the end of the text. */
struct token {
    const char *begin, *end;
};

static const char *skip_past(const char *at, const char *end)
{
    const char *found = strstr(at, end);

    return found ? found + strlen(end) : at + strlen(at);
}

static bool is_word_byte(char c)
{
    return ascii_is_alnum(c) || c == '_' || c == '$' || c & 0x80;
}

static bool is_quote(char c)
{
    return c && strchr("\"'`[", c);
}

static struct token token_at(const char *at)
{
    const char *end;

    while (ascii_is_space(*at) || strncmp(at, "--", 2) == 0 || strncmp(at, "/*", 2) == 0)
        at = *at == '-' ? skip_past(at, "\n") : *at == '/' ? skip_past(at + 2, "*/") : at + 1;
    end = at;
    if (*at == '[')
        end = skip_past(at, "]");
    else if (is_quote(*at))
        while (*end == *at) end = skip_past(end + 1, (const char[]){*at, '\0'});
    else
        while (is_word_byte(*end)) end++;
    return (struct token){at, end == at && *at ? at + 1 : end};
}

static struct token next(struct token token)
{
    return token_at(token.end);
}

static struct token inside_quotes(struct token token)
{
    if (!is_quote(*token.begin) || token.end - token.begin < 2) return token;
    return (struct token){token.begin + 1, token.end - 1};
}

static bool is_prefix_of(struct token token, const char *word)
{
    const size_t size = (size_t)(token.end - token.begin);

    return size && size <= strlen(word) && ascii_ncasecmp(token.begin, word, size) == 0;
}

static bool is_word(struct token token, const char *word)
{
    return is_prefix_of(token, word) && (size_t)(token.end - token.begin) == strlen(word);
}

/* Returns the name without its quotes. Owned: free. NULL: no memory. */
static char *unquote(struct token token)
{
    const struct token inside = inside_quotes(token);
    const bool doubles = inside.begin != token.begin && *token.begin != '[';
    char *name = strndup(inside.begin, (size_t)(inside.end - inside.begin)), *to = name;

    if (!name) return NULL;
    for (const char *at = inside.begin; at < inside.end; at++) {
        *to++ = *at;
        if (doubles && *at == *token.begin) at++;
    }
    *to = '\0';
    return name;
}

/* Returns the token after USING, or the parenthesis or end of text that comes first. */
static struct token method_of(const char *sql)
{
    struct token token = token_at(sql);

    while (*token.begin && *token.begin != '(' && !is_word(token, "using")) token = next(token);
    return is_word(token, "using") ? next(token) : token;
}

bool vtab_is_definition(const char *sql)
{
    return is_word(token_at(sql), "create") && is_word(next(token_at(sql)), "virtual");
}

bool vtab_is_on_demand_view(const char *sql)
{
    struct token token = next(token_at(sql));

    if (!is_word(token, "materialized")) return false;
    while (*token.begin && !is_word(token, "as") && !is_word(token, "on")) token = next(token);
    return is_word(token, "on");
}

bool vtab_is_method_index(const char *sql)
{
    const struct token second = next(token_at(sql)), method = method_of(sql);

    return (is_word(second, "index") || is_word(second, "unique")) && *method.begin &&
           *method.begin != '(';
}

/* Returns the comma or parenthesis that ends the argument, or the end of the text. */
static struct token end_of_argument(struct token token)
{
    for (unsigned depth = 0; *token.begin; token = next(token)) {
        if (!depth && (*token.begin == ',' || *token.begin == ')')) break;
        if (*token.begin == '(') depth++;
        if (*token.begin == ')') depth--;
    }
    return token;
}

/* ---- writing SQL -------------------------------------------------------------------------- */

struct column {
    char *name;
    bool is_unindexed;
};

struct builder {
    struct vtab_copy *copy;
    struct column *columns;
    char *language; /* the column of FTS4's `languageid`, or NULL */
    char **text; /* the one being written */
    size_t size, capacity;
    bool failed;
};

static void add_byte(struct builder *b, char c)
{
    if (!b->failed && b->size + 2 > b->capacity) {
        char *larger = realloc(*b->text, b->capacity = 2 * b->capacity + 128);

        if (larger) *b->text = larger;
        b->failed = !larger;
    }
    if (b->failed) return;
    (*b->text)[b->size++] = c;
    (*b->text)[b->size] = '\0';
}

static void add_escaped(struct builder *b, const char *text, char quote)
{
    for (; *text; text++) {
        if (*text == quote) add_byte(b, quote);
        add_byte(b, *text);
    }
}

/* %w is the inside of a name in double quotes, and %q of a string. %s is text as it is. */
static void add(struct builder *b, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    for (; *format; format++) {
        if (*format != '%')
            add_byte(b, *format);
        else if (*++format == 's')
            add_escaped(b, va_arg(list, const char *), '\0');
        else
            add_escaped(b, va_arg(list, const char *), *format == 'w' ? '"' : '\'');
    }
    va_end(list);
}

static void begin(struct builder *b, char **text)
{
    b->text = text;
    b->size = b->capacity = 0;
}

static void add_table(struct builder *b, const char *suffix)
{
    add(b, "\"%w\".\"%w%s\"", b->copy->schema, b->copy->name, suffix);
}

/* FTS3 allows a text column named rowid. */
static const char *rowid_name(const struct builder *b)
{
    return b->copy->fts3_version ? "docid" : "rowid";
}

static void add_columns(struct builder *b)
{
    for (unsigned i = 0; i < b->copy->column_count; i++) add(b, ",\"%w\"", b->columns[i].name);
}

/* A table of (term, doc, col, offset). */
static void add_instances(struct builder *b)
{
    if (b->copy->from_sqlite)
        add(b, "temp.sdb_instances");
    else
        add(b, "fts5_instances('%q', '%q')", b->copy->name, b->copy->schema);
}

/* A table whose column `id` lists the indexed rows. */
static void add_documents(struct builder *b)
{
    if (!b->copy->from_sqlite)
        add(b, "fts5_documents('%q', '%q')", b->copy->name, b->copy->schema);
    else if (b->copy->fts3_version)
        add(b, "(SELECT docid AS id FROM \"%w\".\"%w%s\")", b->copy->schema, b->copy->name,
            b->copy->has_sizes ? "_docsize" : "");
    else if (b->copy->has_sizes)
        add_table(b, "_docsize");
    else
        add(b, "(SELECT DISTINCT doc AS id FROM temp.sdb_instances)");
}

static void write_all_rows(struct builder *b, unsigned width)
{
    struct vtab_step *step = &b->copy->rows;

    begin(b, &step->select);
    add(b, "SELECT * FROM ");
    add_table(b, "");
    begin(b, &step->into);
    add(b, "\"%w\"", b->copy->name);
    step->width = width;
}

static void write_model_step(struct builder *b, const sdb_copy_step *from, struct vtab_step *step)
{
    if (!from->select) return;
    begin(b, &step->select);
    for (const char *at = from->select; *at; at++) {
        if (*at != '%' || !at[1] || !strchr("TNS", at[1]))
            add_byte(b, *at);
        else if (*++at == 'T')
            add_table(b, "");
        else
            add(b, "'%q'", *at == 'N' ? b->copy->name : b->copy->schema);
    }
    begin(b, &step->into);
    add(b, "\"%w\"%s", b->copy->name, from->columns);
    step->width = from->width;
}

static void write_settings(struct builder *b)
{
    struct vtab_step *step = &b->copy->settings;

    begin(b, &step->select);
    add(b, "SELECT k, v FROM ");
    if (b->copy->from_sqlite)
        add_table(b, "_config");
    else
        add(b, "fts5_config('%q', '%q')", b->copy->name, b->copy->schema);
    add(b, " WHERE k <> 'version'");
    begin(b, &step->into);
    add(b, "\"%w\"(\"%w\",rank)", b->copy->name, b->copy->name);
    step->width = 2;
}

static void write_rows_target(struct builder *b, bool has_command)
{
    struct vtab_step *step = &b->copy->rows;

    begin(b, &step->into);
    add(b, has_command ? "\"%w\"(\"%w\"," : "\"%w\"(", b->copy->name, b->copy->name);
    add(b, rowid_name(b));
    add_columns(b);
    add(b, ")");
    step->width = b->copy->column_count + 1 + has_command;
}

static void write_stored_rows(struct builder *b)
{
    begin(b, &b->copy->rows.select);
    add(b, "SELECT %s", rowid_name(b));
    add_columns(b);
    add(b, " FROM ");
    add_table(b, "");
    write_rows_target(b, false);
}

/* Column `i` of NAME_content as sdb's fts5_locale() returns it, in SQL that SQLite also runs. */
static void add_localized_column(struct builder *b, unsigned i)
{
    char number[16], byte[3];

    (void)snprintf(number, sizeof number, "%u", i);
    if (b->columns[i].is_unindexed) {
        add(b, ", c%s", number);
        return;
    }
    add(b, ", iif(l%s IS NULL, c%s, CAST(x'", number, number);
    for (size_t k = 0; k < sizeof fts_locale_mark; k++) {
        (void)snprintf(byte, sizeof byte, "%02x", fts_locale_mark[k]);
        add(b, byte);
    }
    add(b, "' || l%s || x'00' || c%s AS BLOB))", number, number);
}

/* The locales of an fts5 table are in its shadow table. */
static void write_localized_rows(struct builder *b)
{
    struct vtab_copy *copy = b->copy;

    if (copy->to_sqlite) {
        write_stored_rows(b);
        begin(b, &copy->count_locales);
        add(b, "SELECT count(*) FROM ");
        add_table(b, "");
        add(b, " WHERE 0");
        for (unsigned i = 0; i < copy->column_count; i++) {
            char number[16];

            (void)snprintf(number, sizeof number, "%u", i);
            add(b, " OR fts5_get_locale(\"%w\", %s) NOT NULL", copy->name, number);
        }
        return;
    }
    begin(b, &copy->rows.select);
    add(b, "SELECT id");
    for (unsigned i = 0; i < copy->column_count; i++) add_localized_column(b, i);
    add(b, " FROM ");
    add_table(b, "_content");
    write_rows_target(b, false);
}

/* The command that loads tokens also says which version of Unicode they come from. */
static void add_token_command(struct builder *b)
{
    if (b->copy->from_sqlite)
        add(b, "'load-tokens'");
    else
        add(b, "(SELECT CASE WHEN version IS NULL THEN 'insert-tokens' ELSE 'load-tokens' END "
            "FROM fts5_unicode('%q', '%q'))", b->copy->name, b->copy->schema);
}

/* Each column is a list of HEX:offset. With detail=none, all tokens go to the first one. */
static void write_token_rows(struct builder *b)
{
    struct vtab_copy *copy = b->copy;
    bool is_first = true;

    begin(b, &copy->rows.select);
    add(b, "SELECT ");
    if (!copy->to_sqlite) add_token_command(b);
    add(b, copy->to_sqlite ? "doc" : ", doc");
    for (unsigned i = 0; i < copy->column_count; i++) {
        const char *name = b->columns[i].name;

        if (!b->columns[i].is_unindexed) {
            add(b, ", group_concat(item, ' ') FILTER (WHERE col = '%q'%s)", name,
                is_first ? " OR col IS NULL" : "");
            is_first = false;
        } else if (copy->keeps_unindexed) {
            add(b, ", (SELECT \"%w\" FROM ", name);
            add_table(b, "");
            add(b, " AS stored WHERE stored.rowid = tokens.doc)");
        } else {
            add(b, ", NULL");
        }
    }
    add(b, " FROM (SELECT doc, col, hex(term) || ifnull(':' || \"offset\", '') AS item FROM ");
    add_instances(b);
    add(b, " UNION ALL SELECT id, NULL, NULL FROM ");
    add_documents(b);
    add(b, ") AS tokens GROUP BY doc ORDER BY doc");
    write_rows_target(b, !copy->to_sqlite);
    copy->rows_are_tokens = true;
    if (!copy->from_sqlite) return;
    begin(b, &copy->setup);
    add(b, "DROP TABLE IF EXISTS temp.sdb_instances; CREATE VIRTUAL TABLE temp.sdb_instances "
        "USING fts5vocab('%q', '%q', instance)", copy->schema, copy->name);
}

/* One list has all columns, because the definition need not name them. */
static void write_fts4_token_rows(struct builder *b)
{
    struct vtab_copy *copy = b->copy;

    copy->rows_are_tokens = true;
    copy->cannot_copy_rows = copy->from_sqlite || copy->to_sqlite;
    if (copy->cannot_copy_rows) return;
    begin(b, &copy->rows.select);
    add(b, "SELECT ");
    add_token_command(b);
    add(b, " || '=' || group_concat(item, ' '), doc FROM "
        "(SELECT doc, hex(term) || ':' || \"offset\" || '@' || col AS item FROM ");
    add_instances(b);
    add(b, " UNION ALL SELECT id, '' FROM ");
    add_documents(b);
    add(b, ") GROUP BY doc ORDER BY doc");
    begin(b, &copy->rows.into);
    add(b, "\"%w\"(\"%w\",docid)", copy->name, copy->name);
    copy->rows.width = 2;
}

static void write_rebuild(struct builder *b)
{
    begin(b, &b->copy->can_rebuild);
    add(b, "SELECT (SELECT count(*) FROM ");
    add_documents(b);
    add(b, ") = count(*) AND count(*) = count(*) FILTER (WHERE rowid IN (SELECT id FROM ");
    add_documents(b);
    add(b, ")) FROM ");
    add_table(b, "");
    begin(b, &b->copy->rebuild);
    add(b, "INSERT INTO \"%w\"(\"%w\") VALUES('rebuild')", b->copy->name, b->copy->name);
}

/* ---- the definition ----------------------------------------------------------------------- */

static bool is_one_of(const char *name, const char *const *names)
{
    while (*names && ascii_casecmp(name, *names) != 0) names++;
    return *names != NULL;
}

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

static enum vtab_kind kind_of(const char *module)
{
    if (is_one_of(module, LIST("fts3", "fts4", "fts5"))) return VTAB_TEXT_STORED;
    if (is_one_of(module, LIST("fts5vocab", "fts4aux", "fts3tokenize"))) return VTAB_VOCABULARY;
    if (is_one_of(module, LIST("rtree", "rtree_i32"))) return VTAB_RTREE;
    return is_one_of(module,
                     LIST("geopoly", "sqlite_dbpage", "sqlite_stmt", "bytecode", "tables_used"))
               ? VTAB_UNSUPPORTED : VTAB_OF_PROGRAM;
}

/* FTS5 accepts any prefix of an option's name, and tries "content" before the longer ones. */
static void read_option(struct vtab_copy *copy, struct token key, struct token value)
{
    const bool is_empty = value.begin == value.end;

    if (is_prefix_of(key, "content")) {
        copy->has_content_option = true;
        if (copy->kind >= VTAB_TEXT_STORED)
            copy->kind = is_empty ? VTAB_TEXT_CONTENTLESS : VTAB_TEXT_EXTERNAL;
    } else if (is_prefix_of(key, "columnsize")) {
        copy->has_sizes = !is_word(value, "0");
    } else if (is_prefix_of(key, "tokenize")) {
        copy->has_tokenize_option = true;
    } else if (is_prefix_of(key, "locale")) {
        copy->has_locales = is_word(value, "1");
    } else if (is_word(key, "contentless_unindexed")) {
        copy->keeps_unindexed = is_word(value, "1");
    }
}

/* Takes the name, which is NULL if there was no memory. */
static void append_column(struct builder *b, char *name, bool is_unindexed)
{
    struct column *columns =
        name ? realloc(b->columns, (b->copy->column_count + 1) * sizeof *columns) : NULL;

    if (!columns) {
        b->failed = true;
        free(name);
        return;
    }
    b->columns = columns;
    columns[b->copy->column_count++] = (struct column){name, is_unindexed};
}

static void read_fts3_argument(struct builder *b, struct token first)
{
    struct vtab_copy *copy = b->copy;
    const struct token second = next(first), value = next(second);
    const bool has_value = !strchr(",)", *value.begin);

    if (is_word(first, "tokenize") && !copy->has_tokenize_option && !strchr(",)", *second.begin)) {
        copy->has_tokenize_option = true;
    } else if (*second.begin != '=' || copy->fts3_version == 3) {
        append_column(b, unquote(first), false);
    } else if (is_word(first, "content")) {
        read_option(copy, first, has_value ? inside_quotes(value) : token_at(""));
    } else if (is_word(first, "matchinfo")) {
        copy->has_sizes = false;
    } else if (is_word(first, "languageid")) {
        free(b->language);
        b->language = unquote(value);
        b->failed = !b->language;
    }
}

static void read_argument(struct builder *b, struct token first)
{
    struct vtab_copy *copy = b->copy;
    const struct token second = next(first);

    copy->arg_count++;
    copy->auxiliary_count += *first.begin == '+';
    if (copy->fts3_version)
        read_fts3_argument(b, first);
    else if (*second.begin == '=')
        read_option(copy, first, inside_quotes(next(second)));
    else
        append_column(b, unquote(first), is_word(inside_quotes(second), "unindexed"));
}

static bool can_read(struct builder *b, const char *suffix)
{
    sdb_stmt *stmt = NULL;
    char *select = NULL;
    bool is_readable;

    begin(b, &select);
    add(b, "SELECT 1 FROM ");
    add_table(b, suffix);
    is_readable = !b->failed &&
                  sdb_stmt_prepare_sqlite(b->copy->source, select, SDB_SQL_WHOLE, &stmt,
                                          NULL) == SDB_OK;
    sdb_stmt_free(stmt);
    free(select);
    b->text = NULL;
    return is_readable;
}

static void finish_fts3(struct builder *b)
{
    const bool is_stored = b->copy->kind == VTAB_TEXT_STORED;

    if (is_stored && !b->copy->column_count) append_column(b, strdup("content"), false);
    if (is_stored && b->language) append_column(b, b->language, true);
    else free(b->language);
    /* Version 0.2.0 kept only the definition and the shadow tables. They are copied as they are. */
    if (b->copy->source && can_read(b, "_segdir") && !can_read(b, ""))
        b->copy->kind = VTAB_UNSUPPORTED;
}

static void write_steps(struct builder *b)
{
    const enum vtab_kind kind = b->copy->kind;
    const sdb_table_copy *model = b->copy->model;

    if (model && !b->copy->to_sqlite) write_model_step(b, &model->settings, &b->copy->settings);
    if (model) write_model_step(b, &model->rows, &b->copy->rows);
    if (kind == VTAB_RTREE) write_all_rows(b, b->copy->arg_count);
    if (kind >= VTAB_TEXT_STORED && !b->copy->fts3_version) write_settings(b);
    if (kind == VTAB_TEXT_STORED && b->copy->has_locales) write_localized_rows(b);
    else if (kind == VTAB_TEXT_STORED) write_stored_rows(b);
    if (kind > VTAB_TEXT_STORED && b->copy->fts3_version) write_fts4_token_rows(b);
    else if (kind > VTAB_TEXT_STORED) write_token_rows(b);
    if (kind == VTAB_TEXT_EXTERNAL) write_rebuild(b);
}

bool vtab_copy_init(struct vtab_copy *copy, const char *definition)
{
    const struct token module = method_of(definition);
    struct builder b = {.copy = copy};

    copy->module = unquote(module);
    if (!copy->module) return false;
    copy->kind = kind_of(copy->module);
    /* In a file of SQLite's, the names of sdb's modules belong to some program. */
    if (copy->kind == VTAB_OF_PROGRAM && !copy->from_sqlite) {
        if (sdb_kind_table_copy(copy->module, &copy->model) != SDB_OK) copy->kind = VTAB_UNCOPYABLE;
        if (copy->model) copy->kind = VTAB_MODEL;
    }
    if (is_one_of(copy->module, LIST("fts3", "fts4")))
        copy->fts3_version = (unsigned)(copy->module[3] - '0');
    copy->has_sizes = copy->fts3_version != 3;
    copy->arguments_at = (size_t)(next(module).end - definition);
    for (struct token at = next(module); !b.failed && (*at.begin == '(' || *at.begin == ',');) {
        const struct token first = next(at);

        at = end_of_argument(first);
        if (at.begin != first.begin) read_argument(&b, first);
    }
    if (copy->fts3_version) finish_fts3(&b);
    if (!b.failed) write_steps(&b);
    for (unsigned i = 0; b.columns && i < copy->column_count; i++) free(b.columns[i].name);
    free(b.columns);
    return !b.failed;
}

void vtab_copy_done(struct vtab_copy *copy)
{
    char *const owned[] = {copy->module,        copy->setup,       copy->settings.select,
                           copy->settings.into, copy->rows.select, copy->rows.into,
                           copy->can_rebuild,   copy->rebuild,     copy->count_locales};

    for (size_t i = 0; i < sizeof owned / sizeof *owned; i++) free(owned[i]);
    *copy = (struct vtab_copy){.kind = VTAB_OF_PROGRAM};
}

enum vtab_shadow vtab_shadow_of(const struct vtab_copy *copy, const char *table)
{
    const size_t size = strlen(copy->name);
    const bool is_fts3 = copy->fts3_version;
    const bool is_fts5 = copy->kind >= VTAB_TEXT_STORED && !is_fts3;
    const char *suffix;

    if (ascii_ncasecmp(table, copy->name, size) != 0 || table[size] != '_') return SHADOW_NONE;
    suffix = table + size + 1;
    if (copy->kind == VTAB_RTREE && is_one_of(suffix, LIST("node", "parent", "rowid")))
        return SHADOW_DATA;
    if ((is_fts3 || is_fts5) && is_one_of(suffix, LIST("content")))
        return !copy->has_content_option || copy->keeps_unindexed ? SHADOW_DATA : SHADOW_NONE;
    if ((is_fts3 || is_fts5) && is_one_of(suffix, LIST("docsize")))
        return copy->has_sizes ? SHADOW_INDEX : SHADOW_NONE;
    if (is_fts5 && is_one_of(suffix, LIST("data", "idx", "config"))) return SHADOW_INDEX;
    return is_fts3 && is_one_of(suffix, LIST("segments", "segdir", "stat"))
               ? SHADOW_INDEX : SHADOW_NONE;
}

/* ---- the placeholder module --------------------------------------------------------------- */

sdb_status vtab_create_without_module(sdb_sql *sql, const struct vtab_copy *copy,
                                      const char *definition)
{
    sdb_status status = sdb_convert_placeholder(sql, copy->module);

    if (status == SDB_OK) status = sdb_sql_exec_sqlite(sql, definition, NULL, NULL);
    sdb_module_unregister(sql, copy->module);
    return status;
}
