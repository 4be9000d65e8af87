/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collection_scan.c: reads a collection for SQL, as its own table or through doc_find().
 *
 * The terms `filter = x`, `doc_match(doc, x)` and `id = x` become one filter. Planning estimates
 * its cost if it is a literal. The index is chosen again when each scan starts, with the actual
 * values and the indexes of that snapshot.
 */
#include "index/document/value/doc_extended.h"
#include "index/document/value/doc_key.h"
#include "sql-lite-frontend/models/document/collection_method.h"
#include "sql-lite-frontend/plan/cost.h"

enum { FIND_COLLECTION = COLLECTION_FILTER, FIND_FILTER = COLLECTION_COMMAND };
enum { BATCH_BYTES = 1 << 20 }; /* a batch of large documents ends early */

struct collection_cursor {
    struct instance *instance;
    bool is_borrowed; /* by doc_find, from sdb__method_use */
    struct run *run;
    struct doc_program program;
    struct doc_filter filter; /* the conjunction of all terms */
    struct doc_scan scan;
    struct doc_builder text;
};

/* ---- from terms to a filter --------------------------------------------------------------- */

/* Puts conditions before those that `conjunction` has. The last of them is modified. */
static void prepend(struct doc_filter *conjunction, struct doc_filter *first)
{
    struct doc_filter **end = &first;

    while (*end) end = &(*end)->next;
    *end = conjunction->first;
    conjunction->first = first;
}

static sdb_status add_membership(struct doc_program *p, struct doc_filter *conjunction,
                                 const struct doc_path *path, doc_ref values)
{
    struct doc_filter *node = sdb__doc_alloc(p, sizeof *node);

    if (!node) return SDB_NOMEM;
    *node = (struct doc_filter){.kind = FILTER_IN, .path = *path, .operand = values};
    prepend(conjunction, node);
    return sdb__doc_list(&p->arena, values, true, &node->in.values, &node->in.count);
}

/* Lists each _id that the column id would show as `v`. SQL compares again. */
static sdb_status add_id(struct doc_program *p, struct doc_filter *conjunction,
                         const struct value *v)
{
    struct doc_builder b = {.arena = &p->arena};
    const sdb_slice text = {v->data, v->size};
    doc_ref values, parsed = NULL;

    sdb__doc_open(&b, TAG_ARRAY);
    if (v->type == VALUE_INT) sdb__doc_add_number(&b, v->i);
    if (v->type == VALUE_REAL) sdb__doc_add_double(&b, v->r);
    if (v->type == VALUE_TEXT) {
        sdb__status_aside_begin();
        const sdb_status status = sdb__doc_parse_value(p, "id", v, &parsed);

        sdb__status_aside_end();
        if (status == SDB_NOMEM) return status;
        if (parsed) sdb__doc_add(&b, parsed);
        sdb__doc_add_string(&b, text);
        (void)sdb__doc_add_oid(&b, text);
    }
    sdb__doc_close(&b, 0);
    TRY(sdb__doc_finish(&b, &values));
    return add_membership(p, conjunction, &sdb__doc_id_field.path, values);
}

/* NULL matches nothing, as in any SQL comparison. */
static sdb_status add_filter(struct doc_program *p, struct doc_filter *conjunction,
                             const struct value *v)
{
    struct doc_filter *filter;
    doc_ref spec;

    if (v->type == VALUE_NULL) return add_id(p, conjunction, v);
    TRY(sdb__doc_parse_value(p, "the filter", v, &spec));
    TRY(sdb__doc_filter(p, spec, &filter));
    if (sdb__doc_filter_find(filter, FILTER_TEXT) && sdb__doc_filter_find(conjunction, FILTER_TEXT))
        return FAIL(SDB_INVALID, "a filter may have only one $text");
    prepend(conjunction, filter->first);
    return SDB_OK;
}

static bool is_filter_term(const struct method_term *term, int filter_column)
{
    if (term->op == TERM_EQ) return term->column == filter_column;
    return term->op == TERM_CALL && term->column == COLLECTION_DOC && !term->is_user_function &&
           !term->position && term->arg_count == 1 && strcmp(term->function, "doc_match") == 0;
}

/* Terms whose operand is not known yet are left out. */
static sdb_status add_terms(struct doc_program *p, struct doc_filter *conjunction,
                            const struct method_path *path, int filter_column)
{
    for (unsigned i = 0; i < path->term_count; i++) {
        const struct method_term *term = &path->terms[i];

        if (!term->used || !term->args[0] || pointer_of(term->args[0])) continue;
        if (is_filter_term(term, filter_column)) TRY(add_filter(p, conjunction, term->args[0]));
        else if (term->column == COLLECTION_ID) TRY(add_id(p, conjunction, term->args[0]));
    }
    return SDB_OK;
}

/* ---- planning ----------------------------------------------------------------------------- */

static sdb_status estimate_literal(struct instance *instance, struct method_path *path,
                                   struct doc_program *p, sdb_txn *txn)
{
    struct collection_table *table = instance->self;
    struct doc_filter filter = {.kind = FILTER_AND};
    struct doc_builder description = {.arena = path->arena};
    struct doc_env env = {.arena = &p->arena, .host = &table->host};
    struct doc_access access;

    table->host = sdb__doc_host(path->run);
    TRY(sdb__collection_attach(&table->collection, txn, txn == instance->txn, &table->host));
    TRY(add_terms(p, &filter, path, COLLECTION_FILTER));
    TRY(sdb__doc_choose(&table->collection, &(struct doc_search){.filter = &filter}, &env,
                        &access));
    sdb__doc_describe(&table->collection, &access, &description);
    doc_append_byte(&description, 0);
    TRY(description.status);
    path->description = (const char *)description.data;
    if (access.is_full_scan) {
        path->cost = path->table_rows + 1;
    } else if (!access.text && !access.near) {
        path->rows = sdb__doc_estimate(&table->collection, access.ranges) + 1;
        path->cost = SEEK_COST + DOCUMENT_COST * path->rows;
    }
    return SDB_OK;
}

/* A filter that is wrong keeps the default estimate here, and fails when the scan starts. */
static void plan_literal(struct instance *instance, struct method_path *path)
{
    struct doc_program program = {.arena.allocator = instance->allocator};
    sdb_txn *txn = instance->sql->txns[instance->database], *own = NULL;

    if (!txn) ASIDE(sdb_txn_begin(instance->db, SDB_TXN_READ, &own));
    if (txn || own) ASIDE(estimate_literal(instance, path, &program, txn ? txn : own));
    sdb_txn_abort(own);
    sdb__doc_program_done(&program);
}

/* Returns how many of the used terms have an operand that is not a literal. */
static unsigned choose_terms(struct method_path *path, int filter_column, unsigned *out_used)
{
    unsigned unknown = 0;

    *out_used = 0;
    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];
        const bool is_argument = term->op == TERM_EQ && (term->column == filter_column ||
                                                         term->column >= COLLECTION_VARIABLES);
        const bool is_id = term->op == TERM_EQ && term->column == COLLECTION_ID &&
                           term->collation == ORDERED_BYTES && !term->converts_column;

        if (is_argument && !term->usable) path->verdict = PATH_IMPOSSIBLE;
        if (!term->usable || !(is_argument || is_id || is_filter_term(term, filter_column)))
            continue;
        term->used = true;
        term->exact = !is_id;
        if (is_id) path->rows = 1;
        unknown += !term->args[0];
        ++*out_used;
    }
    return unknown;
}

sdb_status sdb__collection_plan(struct instance *instance, struct method_path *path)
{
    unsigned used, unknown;

    path->verdict = PATH_FOUND;
    path->rows = path->table_rows / 10 + 2;
    unknown = choose_terms(path, COLLECTION_FILTER, &used);
    path->description = !used ? "full scan" : path->rows == 1 ? "index _id_"
                                                              : "index chosen at run time";
    if (!used) path->rows = path->table_rows;
    path->cost = used ? SEEK_COST + path->rows : path->rows + 1;
    if (used && !unknown && path->verdict == PATH_FOUND) plan_literal(instance, path);
    return SDB_OK;
}

/* ---- cursors ------------------------------------------------------------------------------ */

void sdb__collection_free_cursor(struct collection_cursor *cursor)
{
    if (!cursor) return;
    sdb__doc_scan_done(&cursor->scan);
    sdb__doc_program_done(&cursor->program);
    doc_builder_done(&cursor->text);
    sdb__mem_free(cursor->text.allocator, cursor);
}

void sdb__collection_close_cursor(void *self)
{
    struct collection_cursor *cursor = self;
    struct instance *instance = cursor->instance;
    struct collection_table *table = instance->self;
    const bool is_borrowed = cursor->is_borrowed;

    sdb__doc_scan_stop(&cursor->scan);
    sdb__doc_program_reset(&cursor->program);
    if (table->idle || cursor->text.capacity > BATCH_BYTES) sdb__collection_free_cursor(cursor);
    else table->idle = cursor;
    if (is_borrowed) sdb__method_unuse(instance);
}

static sdb_status open_cursor(struct instance *instance, bool is_borrowed, void **out)
{
    struct collection_table *table = instance->self;
    struct collection_cursor *cursor = table->idle;

    if (!cursor) cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *cursor);
    if (!cursor) return FAIL(SDB_NOMEM, "out of memory reading collection %s", instance->name);
    table->idle = NULL;
    cursor->instance = instance;
    cursor->is_borrowed = is_borrowed;
    cursor->program.arena.allocator = cursor->text.allocator = instance->allocator;
    *out = cursor;
    return SDB_OK;
}

/* The operands of these two columns come from generated SQL, like the request. */
static sdb_status apply_request(struct collection_cursor *cursor, const struct method_scan *scan,
                                const struct doc_request *request, struct doc_search *out)
{
    const struct value *variables = sdb__doc_argument(scan, COLLECTION_VARIABLES);
    const struct value *join = sdb__doc_argument(scan, COLLECTION_JOIN);

    *out = request->search;
    if (variables && variables->type == VALUE_BLOB) out->variables = variables->data;
    cursor->filter.first = request->search.filter ? request->search.filter->first : NULL;
    if (!join) return SDB_OK;
    return add_membership(&cursor->program, &cursor->filter, request->join_path,
                          join->type == VALUE_BLOB ? join->data : sdb__doc_empty_array);
}

static sdb_status start_scan(struct collection_cursor *cursor, const struct method_scan *scan,
                             int filter_column)
{
    struct doc_collection *c = &((struct collection_table *)cursor->instance->self)->collection;
    const struct value *filter = sdb__doc_argument(scan, filter_column);
    struct doc_request *request = filter ? pointer_of(filter) : NULL;
    struct doc_search search = {.filter = NULL};

    sdb__doc_scan_stop(&cursor->scan);
    sdb__doc_program_reset(&cursor->program);
    cursor->run = scan->run;
    cursor->filter = (struct doc_filter){.kind = FILTER_AND};
    if (request) TRY(apply_request(cursor, scan, request, &search));
    else TRY(add_terms(&cursor->program, &cursor->filter, scan->path, filter_column));
    search.filter = &cursor->filter;
    TRY(sdb__collection_use(cursor->instance, scan->run));
    TRY(sdb__doc_scan_start(&cursor->scan, c, &search));
    if (!request) return SDB_OK;
    request->lacks_order = search.order && !cursor->scan.access.is_sorted;
    if (request->lacks_order) return FAIL(SDB_INVALID, "no index has the requested order");
    if (!request->description) return SDB_OK;
    sdb__doc_describe(c, &cursor->scan.access, request->description);
    sdb__doc_scan_stop(&cursor->scan);
    return request->description->status;
}

sdb_status sdb__collection_start(struct instance *instance, const struct method_scan *scan,
                                 void **cursor)
{
    if (!*cursor) TRY(open_cursor(instance, false, cursor));
    return start_scan(*cursor, scan, COLLECTION_FILTER);
}

/* ---- rows --------------------------------------------------------------------------------- */

static sdb_status read_id(struct collection_cursor *cursor, doc_ref id, struct arena *arena,
                          struct value *out)
{
    if (doc_is_integer(id)) {
        *out = value_int(doc_integer(id));
    } else if (*id == TAG_DOUBLE) {
        *out = value_real(sdb__doc_double(id));
    } else if (doc_is_string(id)) {
        *out = value_text(doc_payload(id).data, doc_payload(id).size);
    } else if (*id == TAG_OID) {
        doc_builder_reset(&cursor->text);
        sdb__doc_append_hex(&cursor->text, doc_payload(id));
        TRY(cursor->text.status);
        *out = value_text(cursor->text.data, cursor->text.size);
    } else {
        return sdb__doc_text_value(cursor->run, &cursor->text, arena, id, out);
    }
    return sdb__value_keep(arena, out);
}

static sdb_status read_column(struct collection_cursor *cursor, const struct doc_record *record,
                              int column, struct arena *arena, struct value *out)
{
    switch (column) {
    case COLLECTION_ID: return read_id(cursor, doc_get(record->document, "_id"), arena, out);
    case COLLECTION_DOC:
        return sdb__doc_text_value(cursor->run, &cursor->text, arena, record->document, out);
    case COLLECTION_ROW: return sdb__doc_row(arena, record->document, &record->meta, out);
    case COLLECTION_KEY:
        *out = value_blob(record->key.data, record->key.size);
        return sdb__value_keep(arena, out);
    case COLLECTION_VERSION: *out = value_int((int64_t)record->meta.version); break;
    case COLLECTION_CREATED: *out = value_int(record->meta.created_ms); break;
    case COLLECTION_UPDATED: *out = value_int(record->meta.updated_ms); break;
    case COLLECTION_SCORE:
        *out = cursor->scan.access.text ? value_real(record->meta.text_score) : value_null();
        break;
    default: *out = value_null();
    }
    return SDB_OK;
}

sdb_status sdb__collection_next(void *self, struct method_batch *batch)
{
    struct collection_cursor *cursor = self;
    const int column_count = cursor->is_borrowed ? COLLECTION_KEY : COLLECTION_COLUMNS;

    do {
        struct doc_record record;
        const sdb_status status = sdb__doc_scan_next(&cursor->scan, &record);

        if (status != SDB_OK) return status == SDB_END && batch->count ? SDB_OK : status;
        for (int i = 0; i < column_count; i++)
            if (batch->columns[i])
                TRY(read_column(cursor, &record, i, batch->texts,
                                &batch->columns[i][batch->count]));
        batch->rowids[batch->count++] = 0;
    } while (batch->count < batch->want && batch->texts->used_bytes < BATCH_BYTES);
    return SDB_OK;
}

/* ---- doc_find(collection, filter) --------------------------------------------------------- */

static sdb_status open_find(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance, "CREATE TABLE x(id, doc TEXT, collection HIDDEN, "
                               "filter HIDDEN, version INTEGER HIDDEN, created INTEGER HIDDEN, "
                               "updated INTEGER HIDDEN, score REAL HIDDEN)");
}

static sdb_status plan_find(struct instance *instance, struct method_path *path)
{
    unsigned used;

    (void)instance;
    TRY(sdb__doc_plan_arguments(path, FIND_COLLECTION, 1));
    (void)choose_terms(path, FIND_FILTER, &used);
    path->description = "index chosen at run time";
    return SDB_OK;
}

static sdb_status start_find(struct instance *instance, const struct method_scan *scan,
                             void **cursor)
{
    const struct value *name = sdb__doc_argument(scan, FIND_COLLECTION);
    sdb_status status;

    if (*cursor) sdb__collection_close_cursor(*cursor);
    *cursor = NULL;
    TRY(sdb__collection_named(scan->run, instance_home(instance), NULL, name, &instance));
    status = open_cursor(instance, true, cursor);
    if (status == SDB_OK) return start_scan(*cursor, scan, FIND_FILTER);
    sdb__method_unuse(instance);
    return status;
}

const struct method sdb__doc_find_method = {
    .name = "doc_find", .is_eponymous = true, .is_eponymous_only = true, .open = open_find,
    .close = sdb__doc_close_function, .plan = plan_find, .start = start_find,
    .next = sdb__collection_next, .close_cursor = sdb__collection_close_cursor,
    .returns_documents = true};
