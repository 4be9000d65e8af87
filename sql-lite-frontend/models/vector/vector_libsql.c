/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_libsql.c: turns libSQL's CREATE INDEX i ON t(libsql_vector_idx(column, 'option=value'))
 * into a vector index. The schema stores only sdb's own syntax.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/models/vector/vector_model.h"
#include "sql-lite-frontend/parse/dialect.h"

#define MARKER_FUNCTION "libsql_vector_idx"

static bool libsql_option_begins(const struct value *option, const char *text)
{
    return option->size >= strlen(text) &&
           ascii_ncasecmp((const char *)option->data, text, strlen(text)) == 0;
}

static bool libsql_option_is(const struct value *option, const char *text)
{
    return option->size == strlen(text) && libsql_option_begins(option, text);
}

static sdb_status read_libsql_option(const struct expr *x, const char **metric)
{
    /* They tune a graph, and change no result that libSQL promises. */
    static const char *const graph_options[] = {"type=", "compress_neighbors=", "max_neighbors=",
                                                "alpha=", "search_l=", "insert_l=", NULL};
    const struct value *option = &x->value;

    if (x->kind != EXPR_VALUE || option->type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "an option of " MARKER_FUNCTION " must be a string");
    for (const char *const *name = graph_options; *name; name++)
        if (libsql_option_begins(option, *name)) return SDB_OK;
    if (libsql_option_is(option, "metric=l2")) *metric = "l2";
    else if (libsql_option_is(option, "metric=cosine")) *metric = "cosine";
    else
        return FAIL(SDB_INVALID, "invalid option of " MARKER_FUNCTION ": '%.*s'",
                    (int)(option->size < 60 ? option->size : 60), (const char *)option->data);
    return SDB_OK;
}

/* The text after the list of keys: nothing, or the WHERE clause. */
static const char *after_index_keys(const char *at, const char *end)
{
    int depth = 0;

    for (struct token word; (word = next_word(&at, end)).size;) {
        depth += *word.text == '(';
        if (*word.text == ')' && --depth == 0) break;
    }
    return at;
}

static bool has_bit_column(const struct table *table, const char *name)
{
    const int column = sdb__table_column(table, name);
    struct embedding type;

    return column >= 0 && sdb__embedding_find_type(table->columns[column].type, &type) &&
           type.format == EMBEDDING_BIT;
}

sdb_status sdb__vector_adopt_index(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct schema *schema = stmt->sql->schema;
    const struct expr *call = d->keys.first->expr, *column;
    struct sql_text t = {.allocator = stmt->run.allocator};
    const char *metric = "cosine", *rest;
    bool exists = false;

    if (d->method) return sdb__pgvector_adopt_index(stmt, d);
    if (call->kind != EXPR_CALL ||
        sdb__name_compare(call->name, MARKER_FUNCTION) != 0 ||
        sdb__function_own(schema->functions, call->name, call->list.count, false, &exists))
        return SDB_END;
    column = call->list.first ? call->list.first->expr : NULL;
    if (d->keys.count != 1 || d->unique || !column || column->kind != EXPR_NAME)
        return FAIL(SDB_INVALID, MARKER_FUNCTION "(column) must be the only key of an index that "
                                                 "is not UNIQUE");
    for (const struct item *option = call->list.first->next; option; option = option->next)
        TRY(read_libsql_option(option->expr, &metric));
    if (has_bit_column(sdb__schema_table(schema, d->database, d->on), column->name))
        metric = "hamming";
    rest = after_index_keys(stmt->parse.text + d->at, stmt->parse.at);
    sdb__text_add(&t, "CREATE INDEX ");
    sdb__text_add(&t, dialect_comment(d->is_standard));
    sdb__text_place(&t, schema->names[d->database], d->name);
    sdb__text_add(&t, " ON ");
    sdb__text_word(&t, d->on);
    sdb__text_add(&t, " USING vector(");
    sdb__text_word(&t, column->name);
    sdb__text_add(&t, ") WITH (metric = ");
    sdb__text_add(&t, metric);
    sdb__text_add(&t, ")");
    sdb__text_add_bytes(&t, rest, (size_t)(stmt->parse.at - rest));
    stmt->calls_method = true;
    const sdb_status status = sdb__nested_run(stmt->sql, &t);

    return status == SDB_END ? SDB_OK : status;
}
