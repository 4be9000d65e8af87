/* SPDX-License-Identifier: Apache-2.0 */
/* collection_table.c: CREATE VIRTUAL TABLE … USING collection: the instance, and all writes. */
#include <stdio.h>

#include "engine/text/warning_list.h"
#include "index/model/data_kind.h"
#include "index/inverted/store/inv_writer.h"
#include "index/document/value/doc_repeats.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/models/document/collection_method.h"
#include "sql-lite-frontend/method/drift.h"

static const char declaration[] =
    "CREATE TABLE x(id, doc TEXT, filter HIDDEN, command HIDDEN, version INTEGER HIDDEN, "
    "created INTEGER HIDDEN, updated INTEGER HIDDEN, score REAL HIDDEN, doc_key HIDDEN, "
    "doc_row HIDDEN, doc_variables HIDDEN, doc_join HIDDEN, PRIMARY KEY(doc_key)) WITHOUT ROWID";

static void close_table(struct instance *instance)
{
    struct collection_table *table = instance->self;

    sdb__collection_free_cursor(table->idle);
    sdb__doc_scan_done(&table->scan);
    sdb__doc_program_done(&table->program);
    sdb__collection_done(&table->collection);
    sdb__mem_free(instance->allocator, table);
}

static sdb_status open_table(struct instance *instance, bool is_new)
{
    struct collection_table *table;
    sdb_status status;

    if (instance->arg_count) return FAIL(SDB_INVALID, "a collection takes no arguments");
    TRY(sdb__method_declare(instance, declaration));
    instance->self = table = sdb__mem_zalloc(instance->allocator, 1, sizeof *table);
    if (!table) return FAIL(SDB_NOMEM, "out of memory opening collection %s", instance->name);
    sdb__collection_init(&table->collection, instance->keyspaces[0], instance->allocator,
                         instance->name);
    table->program.arena.allocator = instance->allocator;
    status = is_new ? sdb__collection_create(&table->collection, instance->txn) : SDB_OK;
    if (status != SDB_OK) close_table(instance);
    return status;
}

sdb_status sdb__collection_use(struct instance *instance, struct run *run)
{
    struct collection_table *table = instance->self;
    sdb_txn *txn = instance_txn(instance, run);

    table->host = sdb__doc_host(run);
    return sdb__collection_attach(&table->collection, txn, txn == instance->txn, &table->host);
}

static void forget_catalog(struct instance *instance)
{
    struct collection_table *table = instance->self;

    sdb__collection_forget(&table->collection);
    table->estimate_uses = 0;
}

/* Counting costs as much as many lookups, and cached plans ask again and again. */
static uint64_t estimate(struct instance *instance)
{
    enum { ESTIMATE_USES = 32 };
    struct collection_table *table = instance->self;
    const uint8_t prefix = PREFIX_DOCUMENT;

    if (table->estimate_uses++ % ESTIMATE_USES == 0)
        ASIDE(sdb_count_approx(instance->keyspaces[0], &(sdb_range){.prefix = {&prefix, 1}},
                               &table->estimate));
    return table->estimate;
}

static sdb_status check(struct instance *instance, struct run *run, struct method_rows *rows)
{
    struct doc_collection *c = &((struct collection_table *)instance->self)->collection;
    char name[WARNING_BYTES];
    uint64_t drifted = 0;

    (void)rows;
    TRY(sdb__collection_use(instance, run));
    TRY(sdb__collection_check(c, &drifted));
    for (unsigned i = 0; i < c->catalog->count; i++) {
        /* The cells of an arc have a margin for its rounding, so a search misses nothing. */
        if (!(drifted >> i & 1) || !c->catalog->indexes[i]->has_drifting_filter) continue;
        (void)snprintf(name, sizeof name, "%.*s of collection %s",
                       SLICE_ARGS(c->catalog->indexes[i]->name), instance->name);
        return sdb__drift_fail("index", name, "drop it and create it again");
    }
    return SDB_OK;
}

/* ---- commands ----------------------------------------------------------------------------- */

static sdb_status insert_all(struct doc_collection *c, struct doc_command *command, doc_ref *out_id)
{
    command->inserted = !doc_is_array(command->operand);
    if (command->inserted) return sdb__collection_insert(c, command->operand, NULL, out_id);
    for (struct doc_iter it = doc_iterate(command->operand); doc_next(&it);) {
        const sdb_status status = sdb__collection_insert(c, it.value, NULL, out_id);

        command->inserted++;
        if (status != SDB_OK)
            return sdb__status_add(status, "document %llu", (unsigned long long)command->inserted);
        TRY(c->host->poll(c->host->context, 0));
    }
    return SDB_OK;
}

static sdb_status run_command(struct collection_table *table, struct doc_command *command)
{
    struct doc_collection *c = &table->collection;
    doc_ref id = NULL;

    switch (command->kind) {
    case COMMAND_CREATE_INDEX: return sdb__collection_create_index(c, command->operand);
    case COMMAND_DROP_INDEX: return sdb__collection_drop_index(c, command->name);
    case COMMAND_SET_VALIDATOR: return sdb__collection_set_validator(c, command->operand);
    case COMMAND_INSERT: TRY(insert_all(c, command, &id)); break;
    default:
        TRY(sdb__collection_modify(c, &table->scan, &command->modification));
        id = command->modification.upserted_id;
        command->inserted = id != NULL;
    }
    if (!id || !command->last_id) return SDB_OK;
    doc_builder_reset(command->last_id);
    sdb__doc_print(command->last_id, id, DOC_JSON_EXACT);
    doc_append_byte(command->last_id, 0);
    return command->last_id->status;
}

static sdb_status run_text_command(struct collection_table *table, const struct value *values)
{
    const struct value *name = &values[COLLECTION_COMMAND], *operand = &values[COLLECTION_DOC];
    struct doc_command command = {.kind = COMMAND_DROP_INDEX};

    if (name->type != VALUE_TEXT || operand->type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "a command needs its name and its argument as text, as in INSERT "
                    "INTO c(command, doc) VALUES('create_index', '{\"key\":{\"a\":1}}')");
    command.name = (sdb_slice){operand->data, operand->size};
    if (slice_is((sdb_slice){name->data, name->size}, "create_index")) {
        command.kind = COMMAND_CREATE_INDEX;
        TRY(sdb__doc_parse_value(&table->program, "the index", operand, &command.operand));
    } else if (slice_is((sdb_slice){name->data, name->size}, "set_validator")) {
        command.kind = COMMAND_SET_VALIDATOR;
        TRY(sdb__doc_parse_value(&table->program, "the validator", operand, &command.operand));
    } else if (!slice_is((sdb_slice){name->data, name->size}, "drop_index")) {
        return FAIL(SDB_INVALID, "the commands of a collection are create_index and drop_index, "
                    "and set_validator");
    }
    return run_command(table, &command);
}

static sdb_status run_merge(struct collection_table *table, const struct doc_merge *merge,
                            const struct value *row)
{
    if (row->type != VALUE_BLOB) return sdb__collection_begin_merge(&table->collection, merge);
    return sdb__collection_merge(&table->collection, &table->scan, merge, row->data,
                                 &table->program.arena);
}

/* ---- rows --------------------------------------------------------------------------------- */

/* A dump gives the version and the times. A new document has version 0 until it is inserted. */
static sdb_status read_meta(const struct collection_table *table, const struct value *values,
                            struct doc_meta *out)
{
    int64_t numbers[] = {0, table->host.now_ms, table->host.now_ms};

    for (int i = 0; i < 3; i++) {
        const struct value *v = &values[COLLECTION_VERSION + i];

        if (v->type == VALUE_NULL) continue;
        if (v->type != VALUE_INT || v->i < (i == 0))
            return FAIL(SDB_INVALID, "version must be a positive integer, and created and updated "
                        "must be milliseconds since 1970");
        numbers[i] = v->i;
    }
    *out = (struct doc_meta){(uint64_t)numbers[0], numbers[1], numbers[2], 0};
    return SDB_OK;
}

static sdb_status read_retained(struct collection_table *table, sdb_slice key,
                                struct doc_record *out)
{
    TRY(sdb__collection_get(&table->collection, key, out));
    return sdb__record_retain(&table->program.arena, out);
}

static sdb_status insert_row(struct collection_table *table, struct method_change *change)
{
    struct doc_collection *c = &table->collection;
    struct doc_record old;
    struct doc_meta meta;
    doc_ref document, id;
    sdb_slice key;
    sdb_status status;

    if (change->values[COLLECTION_ID].type != VALUE_NULL)
        return FAIL(SDB_INVALID, "the column id cannot be inserted; put _id in the document");
    TRY(read_meta(table, change->values, &meta));
    TRY(sdb__doc_parse_value(&table->program, "the document", &change->values[COLLECTION_DOC],
                             &document));
    /* A row that brings its version comes from a dump or a copy, and is restored unchanged. */
    if (change->values[COLLECTION_VERSION].type == VALUE_NULL)
        TRY(sdb__doc_merge_repeats(&table->program.arena, &document));
    id = doc_get(document, "_id");
    if (change->conflict == CONFLICT_REPLACE && id) {
        TRY(sdb__collection_key(&table->program.arena, id, &key));
        status = read_retained(table, key, &old);
        if (status != SDB_NOTFOUND)
            return status == SDB_OK ? sdb__collection_replace(c, &old, document) : status;
    }
    return sdb__collection_insert(c, document, &meta, &id);
}

static sdb_status change_row(struct collection_table *table, const struct method_change *change)
{
    const struct value *key = &change->old_rowid;
    struct doc_record old;
    doc_ref document;
    sdb_status status;

    for (int i = 0; change->kind == CHANGE_UPDATE && i < COLLECTION_COLUMNS; i++)
        if (change->assigned[i] && i != COLLECTION_DOC)
            return FAIL(SDB_INVALID, "only the column doc of a collection can be updated");
    status = read_retained(table, (sdb_slice){key->data, key->size}, &old);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (change->kind == CHANGE_DELETE) return sdb__collection_delete(&table->collection, &old);
    TRY(sdb__doc_parse_value(&table->program, "the document", &change->values[COLLECTION_DOC],
                             &document));
    TRY(sdb__doc_merge_stored_repeats(&table->program.arena, old.document, &document));
    if (doc_is_identical(document, old.document)) return SDB_OK;
    return sdb__collection_replace(&table->collection, &old, document);
}

static sdb_status write_row(struct instance *instance, struct method_change *change)
{
    struct collection_table *table = instance->self;
    struct doc_command *command;

    TRY(sdb__collection_use(instance, change->run));
    sdb__doc_program_reset(&table->program);
    if (change->kind != CHANGE_INSERT) return change_row(table, change);
    if (change->values[COLLECTION_COMMAND].type == VALUE_NULL) return insert_row(table, change);
    change->conflict = CONFLICT_ABORT; /* a command can fail halfway */
    command = pointer_of(&change->values[COLLECTION_COMMAND]);
    if (command && command->kind == COMMAND_MERGE)
        return run_merge(table, command->merge, &change->values[COLLECTION_DOC]);
    return command ? run_command(table, command) : run_text_command(table, change->values);
}

const struct method sdb__collection_method = {
    .name = "collection", .reads_buffer = true, .compression = SDB_COMPRESSION_LZ4,
    .open = open_table, .close = close_table, .open_models = sdb__inv_open_model,
    .estimate = estimate, .plan = sdb__collection_plan, .start = sdb__collection_start,
    .next = sdb__collection_next, .close_cursor = sdb__collection_close_cursor, .write = write_row,
    .check = check, .rollback_to_mark = forget_catalog, .discard = forget_catalog,
    .returns_documents = true};

static const sdb_table_copy collection_copy_steps = {
    .noun = "collection",
    .settings = {"SELECT 'create_index', definition FROM doc_indexes(%N, %S) UNION ALL "
                 "SELECT 'set_validator', definition FROM doc_validator(%N, %S)",
                 "(command,doc)", 2},
    .rows = {"SELECT doc, version, created, updated FROM %T", "(doc,version,created,updated)", 4},
    .sqlite_columns = "(doc TEXT, version INT, created INT, updated INT)",
    .sqlite_note = "a table of JSON text, without its indexes",
};

static sdb_status reload_documents(struct table_reload *r)
{
    struct sql_text text = {.allocator = r->s->options.allocator};

    sdb__text_add(&text, "INSERT INTO " STAGING_TABLE "(command, doc) "
                         "SELECT 'create_index', definition FROM doc_indexes(");
    sdb__text_quote(&text, r->saved->entry.name, '\'');
    sdb__text_add(&text, ") UNION ALL SELECT 'set_validator', definition FROM doc_validator(");
    sdb__text_quote(&text, r->saved->entry.name, '\'');
    sdb__text_add(&text, ")");
    TRY(sdb__reload_run(r, &text));
    r->columns = "doc, version, created, updated";
    return sdb__reload_rows(r, "");
}

const struct data_kind sdb__kind_collections = {
    KIND_TABLE_FACTS("collections"), .methods = KIND_NAMES("collection"),
    .copy = &collection_copy_steps,
    .reload = reload_documents};
