/* SPDX-License-Identifier: Apache-2.0 */
/* collection_values.c: SQL values from and to documents, and the arguments of table functions. */
#include <time.h>

#include "sql-lite-frontend/models/document/collection_method.h"
#include "sql-lite-frontend/exec/op.h"

sdb_status sdb__doc_row(struct arena *arena, doc_ref document, const struct doc_meta *meta,
                        struct value *out)
{
    const size_t size = doc_size(document);
    uint8_t *row = sdb__arena_alloc(arena, size + sizeof *meta);

    if (!row) return FAIL(SDB_NOMEM, "out of memory copying a document");
    memcpy(row, document, size);
    memcpy(row + size, meta, sizeof *meta);
    *out = value_blob(row, size + sizeof *meta);
    return SDB_OK;
}

sdb_status sdb__doc_text_value(const struct run *run, struct doc_builder *scratch,
                               struct arena *arena, doc_ref v, struct value *out)
{
    doc_builder_reset(scratch);
    scratch->max_size = DOC_TEXT_MAX;
    sdb__doc_print(scratch, v, DOC_JSON_EXACT);
    TRY(scratch->status);
    TRY(run_judge_size(run, scratch->size));
    *out = value_text(scratch->data, scratch->size);
    out->subtype = SUBTYPE_JSON;
    return sdb__value_keep(arena, out);
}

sdb_status sdb__doc_parse_value(struct doc_program *p, const char *what, const struct value *v,
                                doc_ref *out)
{
    if (v->type != VALUE_TEXT) return FAIL(SDB_INVALID, "%s must be JSON text", what);
    return sdb__doc_program_parse(p, what, v->size ? (sdb_slice){v->data, v->size} : slice_of(""),
                                  out);
}

static sdb_status poll_run(void *context, size_t memory_bytes)
{
    struct run *run = context;
    uint64_t held = 0;
    sdb_status status = run_check(run);

    if (status != SDB_OK || !memory_bytes) return status;
    status = sdb__run_hold(run, &held, memory_bytes);
    (void)!sdb__run_hold(run, &held, 0);
    return status;
}

struct doc_host sdb__doc_host(struct run *run)
{
    struct timespec now;

    if (!run->now_ms && clock_gettime(CLOCK_REALTIME, &now) == 0)
        run->now_ms = now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
    return (struct doc_host){poll_run, run, run->now_ms};
}

/* ---- table functions ---------------------------------------------------------------------- */

sdb_status sdb__doc_plan_arguments(struct method_path *path, int first, int count)
{
    unsigned used = 0, waiting = 0;

    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];
        const int argument = term->column - first;

        if (term->op != TERM_EQ || argument < 0 || argument >= count || used >> argument & 1)
            continue;
        term->used = term->exact = term->usable;
        *(term->usable ? &used : &waiting) |= 1u << argument;
    }
    path->verdict = waiting & ~used ? PATH_IMPOSSIBLE : PATH_FOUND;
    path->rows = path->cost = 100;
    return SDB_OK;
}

const struct value *sdb__doc_argument(const struct method_scan *scan, int column)
{
    for (unsigned i = 0; i < scan->path->term_count; i++) {
        const struct method_term *term = &scan->path->terms[i];

        if (term->used && term->column == column) return term->args[0];
    }
    return NULL;
}

void sdb__doc_close_function(struct instance *instance) { (void)instance; }

sdb_status sdb__collection_named(struct run *run, const char *default_schema,
                                 const struct value *schema, const struct value *name,
                                 struct instance **out)
{
    struct arena arena = {.allocator = run->allocator};
    const bool has_schema = schema && schema->type == VALUE_TEXT;
    const char *table, *database;
    sdb_status status = SDB_NOMEM;

    if (!name || name->type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "the first argument must be the name of a collection");
    table = sdb__string_keep(&arena, name->data, name->size);
    database = has_schema ? sdb__string_keep(&arena, schema->data, schema->size) : default_schema;
    if (table && (database || !has_schema)) status = sdb__method_use(run, database, table, out);
    if (status == SDB_OK && (*out)->method != &sdb__collection_method) {
        sdb__method_unuse(*out);
        *out = NULL;
        status = SDB_NOTFOUND;
    }
    if (status == SDB_NOTFOUND) status = FAIL(SDB_INVALID, "no such collection: %s", table);
    sdb__arena_done(&arena);
    return status;
}
