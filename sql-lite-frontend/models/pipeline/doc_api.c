/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_api.c: <sdb/doc.h>.
 *
 * A write is the statement INSERT INTO c(command) VALUES(?), and so gets SQL's transactions,
 * retries and atomicity. A find is a pipeline of $match, $sort, $skip, $limit and $project.
 */
#include <sdb/doc.h>

#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/models/pipeline/pipeline_query.h"

enum { KEPT_TEXT_MAX = 1 << 20 }; /* a cursor with a larger buffer is not reused */

struct sdb_collection {
    struct sdb_sql *sql;
    char *name;
    sdb_stmt *writer;
    struct doc_program program; /* of the running write */
    struct doc_builder last_id;
    sdb_doc_cursor *idle;
};

struct sdb_doc_cursor {
    sdb_collection *collection;
    struct pipeline_query query;
    sdb_stmt *indexes; /* instead of the query, for the indexes or the validator */
    unsigned flags;
    bool is_over;
    struct doc_builder text;
};

static sdb_slice optional_text(const char *text)
{
    return text ? slice_of(text) : (sdb_slice){NULL, 0};
}

/* Copies the fields that both the caller and this version know. */
static sdb_status read_options(const sdb_collection *c, const sdb_doc_options *given,
                               sdb_doc_options *out)
{
    *out = (sdb_doc_options){.size = sizeof *out};
    if (!c) return FAIL(SDB_INVALID, "the collection is NULL");
    if (!given) return SDB_OK;
    if (given->size < offsetof(sdb_doc_options, projection))
        return FAIL(SDB_INVALID, "the size field of sdb_doc_options is not set");
    for (size_t i = sizeof *out; i < given->size; i++)
        if (((const uint8_t *)given)[i])
            return FAIL(SDB_INVALID, "these document options need a newer version of sdb");
    memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    return SDB_OK;
}

static sdb_status prepare_with_name(struct sdb_sql *sql, const char *head, const char *name,
                                    const char *tail, sdb_stmt **out)
{
    struct sql_text t = {.allocator = sql->allocator};

    sdb__text_add(&t, head);
    sdb__text_name(&t, name);
    sdb__text_add(&t, tail);
    if (t.status == SDB_OK)
        t.status = sdb_stmt_prepare_sqlite(sql, (const char *)t.buffer.data, t.buffer.size, out,
                                           NULL);
    sdb__buffer_done(sql->allocator, &t.buffer);
    return t.status;
}

/* ---- collections -------------------------------------------------------------------------- */

static sdb_status create_collection(struct sdb_sql *sql, const char *name)
{
    sdb_stmt *stmt = NULL;
    sdb_status status;

    TRY(prepare_with_name(sql, "CREATE VIRTUAL TABLE IF NOT EXISTS ", name, " USING collection",
                          &stmt));
    status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    return status == SDB_END ? sdb__collection_exists(sql, name) : status;
}

sdb_status sdb_collection_open(sdb_sql *sql, const char *name, unsigned flags,
                               sdb_collection **out_collection)
{
    sdb_collection *c;
    sdb_status status;

    if (!sql || !name || !*name || !out_collection)
        return FAIL(SDB_INVALID, "a collection needs a connection, a name and an output");
    TRY(session_check_process(sql));
    status = sdb__collection_exists(sql, name);
    if (status == SDB_NOTFOUND && flags & SDB_DOC_CREATE) status = create_collection(sql, name);
    if (status == SDB_NOTFOUND) return FAIL(status, "no such collection: %s", name);
    TRY(status);
    c = sdb__mem_zalloc(sql->allocator, 1, sizeof *c + strlen(name) + 1);
    if (!c) return FAIL(SDB_NOMEM, "out of memory opening collection %s", name);
    *c = (sdb_collection){.sql = sql, .name = memcpy(c + 1, name, strlen(name) + 1),
                          .program.arena.allocator = sql->allocator,
                          .last_id.allocator = sql->allocator};
    *out_collection = c;
    return SDB_OK;
}

static void free_cursor(sdb_doc_cursor *cursor)
{
    if (!cursor) return;
    sdb__pipeline_done(&cursor->query);
    doc_builder_done(&cursor->text);
    sdb__mem_free(cursor->text.allocator, cursor);
}

void sdb_collection_close(sdb_collection *collection)
{
    if (!collection) return;
    free_cursor(collection->idle);
    sdb_stmt_free(collection->writer);
    sdb__doc_program_done(&collection->program);
    doc_builder_done(&collection->last_id);
    sdb__mem_free(collection->sql->allocator, collection);
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status begin_write(sdb_collection *c)
{
    if (!c) return FAIL(SDB_INVALID, "the collection is NULL");
    if (c->writer && c->writer->steps)
        return FAIL(SDB_BUSY, "a callback cannot write through the handle of %s that called it",
                    c->name);
    sdb__doc_program_reset(&c->program);
    if (c->writer) return SDB_OK;
    return prepare_with_name(c->sql, "INSERT INTO ", c->name, "(command) VALUES(?)", &c->writer);
}

static sdb_status run_command(sdb_collection *c, struct doc_command *command, sdb_doc_result *out)
{
    sdb_status status;

    if (out && out->size < sizeof out->size)
        return FAIL(SDB_INVALID, "the size field of sdb_doc_result is not set");
    command->last_id = out ? &c->last_id : NULL;
    TRY(sdb__stmt_bind(c->writer, 1, value_pointer(command)));
    while ((status = sdb_stmt_step(c->writer)) == SDB_OK) continue; /* PRAGMA count_changes */
    if (status != SDB_END) return status;
    if (out)
        sdb__mem_give(out, &(sdb_doc_result){sizeof *out, command->inserted,
                                             command->modification.matched,
                                             command->modification.modified,
                                             command->inserted ? (char *)c->last_id.data : NULL},
                      sizeof *out);
    return SDB_OK;
}

sdb_status sdb_doc_insert(sdb_collection *collection, const char *json, size_t size,
                          sdb_doc_result *out_result)
{
    struct doc_command command = {.kind = COMMAND_INSERT};

    TRY(begin_write(collection));
    TRY(sdb__doc_program_parse(&collection->program, "the document",
                               size == SDB_SQL_WHOLE ? optional_text(json)
                                                     : (sdb_slice){json, size},
                               &command.operand));
    return run_command(collection, &command, out_result);
}

static sdb_status compile_filter(struct doc_program *p, const char *text, struct doc_filter **out)
{
    doc_ref spec;

    TRY(sdb__doc_program_parse(p, "the filter", optional_text(text), &spec));
    return sdb__doc_filter(p, spec, out);
}

/* `update` is NULL for a deletion. */
static sdb_status modify(sdb_collection *c, const char *filter, const char *update,
                         const sdb_doc_options *given, sdb_doc_result *out)
{
    struct doc_command command = {.kind = COMMAND_MODIFY};
    struct doc_modification *m = &command.modification;
    struct doc_filter *compiled_filter;
    struct doc_update compiled;
    sdb_doc_options options;
    doc_ref spec, array_filters;

    TRY(read_options(c, given, &options));
    if (options.array_filters && !update)
        return FAIL(SDB_INVALID, "array filters apply only to updates");
    if (options.projection || options.sort || options.skip || options.limit ||
        options.flags & SDB_DOC_EXPLAIN)
        return FAIL(SDB_INVALID, "projection, sort, skip, limit and explain apply only to queries");
    TRY(begin_write(c));
    TRY(compile_filter(&c->program, filter, &compiled_filter));
    m->search = (struct doc_search){.filter = compiled_filter, .hint = options.hint};
    m->is_many = options.flags & SDB_DOC_MANY;
    m->is_upsert = options.flags & SDB_DOC_UPSERT;
    m->version = options.version;
    if (update) {
        TRY(sdb__doc_program_parse(&c->program, "the update", slice_of(update), &spec));
        TRY(sdb__doc_program_parse(&c->program, "the array filters",
                                   optional_text(options.array_filters), &array_filters));
        TRY(sdb__doc_update(&c->program, spec, array_filters, compiled_filter, &compiled));
        if (compiled.replacement && m->is_many)
            return FAIL(SDB_INVALID, "an update of many documents needs operators, such as $set");
        m->update = &compiled;
    }
    return run_command(c, &command, out);
}

sdb_status sdb_doc_update(sdb_collection *collection, const char *filter, const char *update,
                          const sdb_doc_options *options, sdb_doc_result *out_result)
{
    if (!update) return FAIL(SDB_INVALID, "the update is NULL");
    return modify(collection, filter, update, options, out_result);
}

sdb_status sdb_doc_delete(sdb_collection *collection, const char *filter,
                          const sdb_doc_options *options, sdb_doc_result *out_result)
{
    return modify(collection, filter, NULL, options, out_result);
}

sdb_status sdb_doc_create_index(sdb_collection *collection, const char *definition)
{
    struct doc_command command = {.kind = COMMAND_CREATE_INDEX};

    TRY(begin_write(collection));
    TRY(sdb__doc_program_parse(&collection->program, "the index", optional_text(definition),
                               &command.operand));
    return run_command(collection, &command, NULL);
}

sdb_status sdb_doc_drop_index(sdb_collection *collection, const char *name)
{
    struct doc_command command = {.kind = COMMAND_DROP_INDEX, .name = slice_of(name ? name : "")};

    TRY(begin_write(collection));
    return run_command(collection, &command, NULL);
}

sdb_status sdb_doc_set_validator(sdb_collection *collection, const char *filter)
{
    struct doc_command command = {.kind = COMMAND_SET_VALIDATOR};

    TRY(begin_write(collection));
    TRY(sdb__doc_program_parse(&collection->program, "the validator", optional_text(filter),
                               &command.operand));
    return run_command(collection, &command, NULL);
}

/* A target that does not exist is created in the same transaction. */
static sdb_status write_pipeline(struct pipeline_query *q, const char *target)
{
    sdb_status status = sdb__collection_exists(q->sql, target);

    if (status != SDB_NOTFOUND) return status == SDB_OK ? sdb__pipeline_write(q) : status;
    TRY(sdb_sql_exec(q->sql, "SAVEPOINT sdb_doc_write", NULL, NULL));
    status = create_collection(q->sql, target);
    if (status == SDB_OK) status = sdb__pipeline_write(q);
    if (status == SDB_OK) status = sdb_sql_exec(q->sql, "RELEASE sdb_doc_write", NULL, NULL);
    if (status != SDB_OK)
        ASIDE(sdb_sql_exec(q->sql, "ROLLBACK TO sdb_doc_write; RELEASE sdb_doc_write", NULL, NULL));
    return status;
}

/* ---- reading ------------------------------------------------------------------------------ */

void sdb_doc_cursor_close(sdb_doc_cursor *cursor)
{
    if (!cursor) return;
    if (cursor->indexes) sdb_stmt_free(cursor->indexes);
    cursor->indexes = NULL;
    sdb__pipeline_reset(&cursor->query);
    if (cursor->collection->idle || cursor->text.capacity > KEPT_TEXT_MAX) free_cursor(cursor);
    else cursor->collection->idle = cursor;
}

static sdb_status add_window(struct doc_program *p, struct doc_stage ***end, enum stage_kind kind,
                             uint64_t count)
{
    struct doc_stage *stage = count ? sdb__doc_add_stage(p, end, kind) : NULL;

    if (stage) stage->count = count < INT64_MAX ? (int64_t)count : INT64_MAX;
    return stage || !count ? SDB_OK : SDB_NOMEM;
}

static sdb_status compile_find(sdb_doc_cursor *cursor, const char *filter,
                               const sdb_doc_options *options)
{
    struct doc_program *p = &cursor->query.program;
    struct doc_stage **end = &cursor->query.stages;
    struct doc_stage *stage = sdb__doc_add_stage(p, &end, STAGE_MATCH);
    doc_ref spec;

    if (!stage) return SDB_NOMEM;
    TRY(compile_filter(p, filter, &stage->filter));
    TRY(sdb__doc_program_parse(p, "the sort order", optional_text(options->sort), &spec));
    if (spec && !doc_is_identical(spec, sdb__doc_empty_object)) {
        stage = sdb__doc_add_stage(p, &end, STAGE_SORT);
        TRY(stage ? sdb__doc_order(p, spec, &stage->order) : SDB_NOMEM);
    }
    TRY(add_window(p, &end, STAGE_SKIP, options->skip));
    TRY(add_window(p, &end, STAGE_LIMIT, options->limit));
    TRY(sdb__doc_program_parse(p, "the projection", optional_text(options->projection), &spec));
    if (spec) {
        stage = sdb__doc_add_stage(p, &end, STAGE_PROJECT);
        TRY(stage ? sdb__doc_projection(p, spec, PROJECTION_FIND, &stage->projection) : SDB_NOMEM);
    }
    return sdb__pipeline_prepare(&cursor->query);
}

static sdb_status compile_aggregate(sdb_doc_cursor *cursor, const char *pipeline,
                                    const sdb_doc_options *options)
{
    struct pipeline_query *q = &cursor->query;
    const struct doc_merge *target;
    doc_ref spec;

    if (options->projection || options->sort || options->skip || options->limit)
        return FAIL(SDB_INVALID, "a pipeline takes projection, sort, skip and limit as stages");
    TRY(sdb__doc_program_parse(&q->program, "the pipeline", optional_text(pipeline), &spec));
    TRY(sdb__doc_pipeline(&q->program, spec, &q->stages));
    target = sdb__pipeline_target(q);
    if (!target || !(options->flags & SDB_DOC_WRITE)) return sdb__pipeline_prepare(q);
    if (options->flags & SDB_DOC_EXPLAIN)
        return FAIL(SDB_INVALID, "explain does not support %s; leave that out", target->stage);
    cursor->is_over = true;
    return write_pipeline(q, target->into);
}

static sdb_status compile_count(sdb_doc_cursor *cursor, const char *filter,
                                const sdb_doc_options *options)
{
    struct pipeline_query *q = &cursor->query;
    struct doc_stage **end = &q->stages;
    struct doc_stage *match = sdb__doc_add_stage(&q->program, &end, STAGE_MATCH);

    (void)options;
    if (!match) return SDB_NOMEM;
    TRY(compile_filter(&q->program, filter, &match->filter));
    return sdb__pipeline_prepare_count(q);
}

/* `query` has the collection's name as its parameter. */
static sdb_status compile_definitions(sdb_doc_cursor *cursor, const char *query,
                                      const sdb_doc_options *options)
{
    const char *name = cursor->collection->name;

    (void)options;
    TRY(sdb_stmt_prepare_sqlite(cursor->query.sql, query, SDB_SQL_WHOLE, &cursor->indexes, NULL));
    return sdb_stmt_bind_text(cursor->indexes, 1, name, strlen(name));
}

typedef sdb_status (*compile_fn)(sdb_doc_cursor *cursor, const char *text,
                                 const sdb_doc_options *options);

static sdb_status open_cursor(sdb_collection *c, compile_fn compile, const char *text,
                              const sdb_doc_options *given, sdb_doc_cursor **out)
{
    sdb_doc_options options;
    sdb_doc_cursor *cursor;
    sdb_status status = SDB_NOMEM;

    TRY(read_options(c, given, &options));
    if (!out) return FAIL(SDB_INVALID, "a document query needs an output");
    if (options.array_filters) return FAIL(SDB_INVALID, "array filters apply only to updates");
    cursor = c->idle;
    c->idle = NULL;
    if (!cursor) {
        cursor = sdb__mem_alloc(c->sql->allocator, sizeof *cursor);
        if (!cursor) return FAIL(SDB_NOMEM, "out of memory reading collection %s", c->name);
        *cursor = (sdb_doc_cursor){c, .text = {.allocator = c->sql->allocator,
                                               .max_size = DOC_TEXT_MAX}};
        sdb__pipeline_init(&cursor->query, c->sql);
    }
    cursor->flags = options.flags;
    cursor->is_over = false;
    cursor->query.collection = c->name;
    if (options.hint)
        cursor->query.hint = sdb__string_keep(&cursor->query.program.arena, options.hint,
                                              strlen(options.hint));
    if (cursor->query.hint || !options.hint) status = compile(cursor, text, &options);
    if (status == SDB_OK) *out = cursor;
    else sdb_doc_cursor_close(cursor);
    return status;
}

sdb_status sdb_doc_find(sdb_collection *collection, const char *filter,
                        const sdb_doc_options *options, sdb_doc_cursor **out_cursor)
{
    return open_cursor(collection, compile_find, filter, options, out_cursor);
}

sdb_status sdb_doc_aggregate(sdb_collection *collection, const char *pipeline,
                             const sdb_doc_options *options, sdb_doc_cursor **out_cursor)
{
    return open_cursor(collection, compile_aggregate, pipeline, options, out_cursor);
}

sdb_status sdb_doc_list_indexes(sdb_collection *collection, sdb_doc_cursor **out_cursor)
{
    return open_cursor(collection, compile_definitions, "SELECT definition FROM doc_indexes(?)",
                       NULL, out_cursor);
}

sdb_status sdb_doc_get_validator(sdb_collection *collection, sdb_doc_cursor **out_cursor)
{
    return open_cursor(collection, compile_definitions, "SELECT definition FROM doc_validator(?)",
                       NULL, out_cursor);
}

sdb_status sdb_doc_count(sdb_collection *collection, const char *filter, uint64_t *out_count)
{
    sdb_doc_cursor *cursor = NULL;
    sdb_status status;

    TRY(open_cursor(collection, compile_count, filter, NULL, out_count ? &cursor : NULL));
    status = sdb_stmt_step(cursor->query.stmt);
    if (status == SDB_OK) *out_count = (uint64_t)sdb_stmt_int(cursor->query.stmt, 0);
    sdb_doc_cursor_close(cursor);
    return status;
}

static sdb_status print_next(sdb_doc_cursor *cursor)
{
    doc_ref document;

    if (cursor->indexes) {
        sdb_slice definition;

        TRY(sdb_stmt_step(cursor->indexes));
        definition = sdb_stmt_text(cursor->indexes, 0);
        doc_append(&cursor->text, definition.data, definition.size);
    } else {
        TRY(cursor->flags & SDB_DOC_EXPLAIN ? sdb__pipeline_explain(&cursor->query, &document)
                                            : sdb__pipeline_next(&cursor->query, &document));
        sdb__doc_print(&cursor->text, document,
                       cursor->flags & SDB_DOC_CANONICAL ? DOC_JSON_CANONICAL
                       : cursor->flags & SDB_DOC_EXACT   ? DOC_JSON_EXACT : DOC_JSON_RELAXED);
    }
    doc_append_byte(&cursor->text, 0);
    return cursor->text.status;
}

sdb_status sdb_doc_next(sdb_doc_cursor *cursor, sdb_slice *out_json)
{
    sdb_status status;

    if (!cursor || !out_json) return FAIL(SDB_INVALID, "sdb_doc_next needs a cursor and an output");
    if (cursor->is_over) return SDB_END;
    doc_builder_reset(&cursor->text);
    status = print_next(cursor);
    cursor->is_over = status != SDB_OK || cursor->flags & SDB_DOC_EXPLAIN;
    if (status == SDB_OK) *out_json = (sdb_slice){cursor->text.data, cursor->text.size - 1};
    return status;
}
