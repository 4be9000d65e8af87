/* SPDX-License-Identifier: Apache-2.0 */
/* pipeline_tables.c: the table functions doc_aggregate(), and two for generated queries. */
#include "index/document/value/doc_key.h"
#include "sql-lite-frontend/models/pipeline/pipeline_query.h"

/* Each has a result and two arguments. */
enum { RESULT, FIRST_ARGUMENT, SECOND_ARGUMENT };

static sdb_status plan_function(struct instance *instance, struct method_path *path)
{
    (void)instance;
    return sdb__doc_plan_arguments(path, FIRST_ARGUMENT, 2);
}

static void add_row(struct method_batch *batch, struct value result)
{
    for (int i = RESULT; i <= SECOND_ARGUMENT; i++)
        if (batch->columns[i])
            batch->columns[i][batch->count] = i == RESULT ? result : value_null();
    batch->rowids[batch->count++] = 0;
}

/* ---- sdb_doc_unwind(stage, row) ----------------------------------------------------------- */

struct unwind_cursor {
    struct run *run;
    struct doc_unwinder unwinder;
    struct arena input;
    struct doc_meta meta;
    const uint8_t *rows, *end; /* of a partition, which are returned as they are; or NULL */
};

static sdb_status open_unwind(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance, "CREATE TABLE x(d, stage HIDDEN, input HIDDEN)");
}

static sdb_status start_unwind(struct instance *instance, const struct method_scan *scan,
                               void **self)
{
    const struct value *stage = sdb__doc_argument(scan, FIRST_ARGUMENT);
    const struct value *row = sdb__doc_argument(scan, SECOND_ARGUMENT);
    const struct doc_host host = sdb__doc_host(scan->run);
    struct unwind_cursor *cursor = *self;
    struct doc_env env = {.host = &host};
    doc_ref document;

    if (!stage || !row || !pointer_of(stage) || row->type != VALUE_BLOB)
        return FAIL(SDB_INVALID, "sdb_doc_unwind() is for internal use");
    if (!cursor) cursor = sdb__mem_alloc(instance->allocator, sizeof *cursor);
    if (!cursor) return FAIL(SDB_NOMEM, "out of memory in $unwind");
    if (!*self) *cursor = (struct unwind_cursor){.input.allocator = instance->allocator};
    *self = cursor;
    cursor->run = scan->run;
    cursor->rows = cursor->end = NULL;
    if (((const struct doc_stage *)pointer_of(stage))->kind == STAGE_PARTITION) {
        cursor->rows = row->data;
        cursor->end = row->data + row->size;
        return SDB_OK;
    }
    sdb__arena_reset(&cursor->input);
    env.arena = &cursor->input;
    document = sdb__doc_unwind_input(pointer_of(stage), row->data, &env);
    TRY(env.status);
    cursor->unwinder = sdb__doc_unwind(pointer_of(stage), document);
    memcpy(&cursor->meta, row->data + doc_size(row->data), sizeof cursor->meta);
    return SDB_OK;
}

static sdb_status next_of_partition(struct unwind_cursor *cursor, struct method_batch *batch)
{
    while (cursor->rows < cursor->end && batch->count < batch->want) {
        const size_t size = doc_size(cursor->rows) + sizeof(struct doc_meta);

        add_row(batch, value_blob(cursor->rows, size));
        cursor->rows += size;
    }
    return batch->count ? SDB_OK : SDB_END;
}

static sdb_status next_unwound(void *self, struct method_batch *batch)
{
    struct unwind_cursor *cursor = self;
    const struct doc_host host = sdb__doc_host(cursor->run);
    struct doc_env env = {.host = &host};

    if (cursor->rows) return next_of_partition(cursor, batch);
    env.arena = cursor->unwinder.stage->scratch;
    do {
        struct value row;
        doc_ref document;

        sdb__arena_reset(env.arena);
        document = sdb__doc_unwind_next(&cursor->unwinder, &env);
        TRY(env.status);
        if (!document) break;
        TRY(sdb__doc_row(batch->texts, document, &cursor->meta, &row));
        add_row(batch, row);
    } while (batch->count < batch->want && batch->texts->used_bytes < DOC_SIZE_MAX / 16);
    return batch->count ? SDB_OK : SDB_END;
}

static void close_unwind(void *self)
{
    struct unwind_cursor *cursor = self;

    sdb__arena_done(&cursor->input);
    sdb__mem_free(cursor->run->allocator, cursor);
}

const struct method sdb__doc_unwind_method = {
    .name = "sdb_doc_unwind", .is_eponymous = true, .is_eponymous_only = true, .open = open_unwind,
    .close = sdb__doc_close_function, .plan = plan_function, .start = start_unwind,
    .next = next_unwound, .close_cursor = close_unwind};

/* ---- sdb_doc_keys(stage, input) ----------------------------------------------------------- */

/* The join keys of a foreign document, each with its _id, or those of an array of local values. */
enum { KEYS_ID = SECOND_ARGUMENT + 1 };

struct keys_cursor {
    struct arena arena;
    struct doc_iter values;
    struct value id;
};

static sdb_status open_keys(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance, "CREATE TABLE x(k, stage HIDDEN, input HIDDEN, id)");
}

static sdb_status start_keys(struct instance *instance, const struct method_scan *scan, void **self)
{
    const struct value *stage = sdb__doc_argument(scan, FIRST_ARGUMENT);
    const struct value *input = sdb__doc_argument(scan, SECOND_ARGUMENT);
    struct keys_cursor *cursor = *self;
    struct doc_env env;

    if (!stage || !input || !pointer_of(stage) || input->type != VALUE_BLOB)
        return FAIL(SDB_INVALID, "sdb_doc_keys() is for internal use");
    if (!cursor) *self = cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *cursor);
    if (!cursor) return FAIL(SDB_NOMEM, "out of memory in $lookup");
    cursor->arena.allocator = instance->allocator;
    sdb__arena_reset(&cursor->arena);
    cursor->values = doc_iterate(input->data);
    if (doc_is_array(input->data)) return SDB_OK;
    env = (struct doc_env){.arena = &cursor->arena, .root = input->data};
    cursor->values = doc_iterate(sdb__doc_lookup_targets(pointer_of(stage), &env));
    TRY(env.status);
    return sdb__doc_row(&cursor->arena, doc_get(env.root, "_id"), &env.meta, &cursor->id);
}

static sdb_status next_keys(void *self, struct method_batch *batch)
{
    struct keys_cursor *cursor = self;
    struct doc_builder key = {.arena = batch->texts, .max_size = DOC_KEY_BYTES_MAX};

    while (batch->count < batch->want && doc_next(&cursor->values)) {
        const size_t start = key.size;

        sdb__doc_add_sort_key(&key, cursor->values.value);
        TRY(key.status);
        if (batch->columns[KEYS_ID]) batch->columns[KEYS_ID][batch->count] = cursor->id;
        add_row(batch, value_blob(key.data + start, key.size - start));
    }
    return batch->count ? SDB_OK : SDB_END;
}

static void close_keys(void *self)
{
    struct keys_cursor *cursor = self;
    const sdb_allocator *allocator = cursor->arena.allocator;

    sdb__arena_done(&cursor->arena);
    sdb__mem_free(allocator, cursor);
}

const struct method sdb__doc_keys_method = {
    .name = "sdb_doc_keys", .is_eponymous = true, .is_eponymous_only = true, .open = open_keys,
    .close = sdb__doc_close_function, .plan = plan_function, .start = start_keys, .next = next_keys,
    .close_cursor = close_keys};

/* ---- doc_aggregate(collection, pipeline) -------------------------------------------------- */

struct aggregate_cursor {
    struct pipeline_query query;
    struct doc_builder text;
};

static sdb_status open_aggregate(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance,
                               "CREATE TABLE x(doc TEXT, collection HIDDEN, pipeline HIDDEN)");
}

static sdb_status start_aggregate(struct instance *instance, const struct method_scan *scan,
                                  void **self)
{
    const struct value *name = sdb__doc_argument(scan, FIRST_ARGUMENT);
    const struct value *pipeline = sdb__doc_argument(scan, SECOND_ARGUMENT);
    struct aggregate_cursor *cursor = *self;
    struct pipeline_query *q;
    doc_ref spec;

    if (!cursor) {
        *self = cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *cursor);
        if (!cursor) return FAIL(SDB_NOMEM, "out of memory in doc_aggregate()");
        sdb__pipeline_init(&cursor->query, instance->sql);
        cursor->text.allocator = instance->allocator;
    }
    q = &cursor->query;
    sdb__pipeline_reset(q);
    if (!pipeline) return FAIL(SDB_INVALID, "doc_aggregate() needs a collection and a pipeline");
    q->schema = instance_home(instance);
    TRY(sdb__collection_named(scan->run, q->schema, NULL, name, &instance));
    sdb__method_unuse(instance);
    q->caller = scan->run;
    q->collection = sdb__string_keep(&q->program.arena, name->data, name->size);
    if (!q->collection) return SDB_NOMEM;
    TRY(sdb__doc_parse_value(&q->program, "the pipeline", pipeline, &spec));
    TRY(sdb__doc_pipeline(&q->program, spec, &q->stages));
    return sdb__pipeline_prepare(q);
}

static sdb_status next_aggregated(void *self, struct method_batch *batch)
{
    struct aggregate_cursor *cursor = self;
    struct value text;
    doc_ref document;

    TRY(sdb__pipeline_next(&cursor->query, &document));
    TRY(sdb__doc_text_value(cursor->query.caller, &cursor->text, batch->texts, document, &text));
    add_row(batch, text);
    return SDB_OK;
}

static void close_aggregate(void *self)
{
    struct aggregate_cursor *cursor = self;

    sdb__pipeline_done(&cursor->query);
    doc_builder_done(&cursor->text);
    sdb__mem_free(cursor->text.allocator, cursor);
}

const struct method sdb__doc_aggregate_method = {
    .name = "doc_aggregate", .is_eponymous = true, .is_eponymous_only = true, .prepares_sql = true,
    .open = open_aggregate, .close = sdb__doc_close_function, .plan = plan_function,
    .start = start_aggregate, .next = next_aggregated, .close_cursor = close_aggregate,
    .returns_documents = true};
