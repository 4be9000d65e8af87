/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dbstat.c: the virtual table dbstat, with a row for each page of each table and index.
 *
 * Its columns are those of sqlite.org/dbstat.html, and its figures those of sdb's own pages. Pages
 * are listed depth-first. The cursor's position is the path of the last one (btree_survey.h).
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "index/kv/read/keyspace_survey.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/plan/cost.h"

enum {
    DBSTAT_NAME, DBSTAT_PATH, DBSTAT_PAGE, DBSTAT_TYPE, DBSTAT_CELLS, DBSTAT_PAYLOAD, DBSTAT_UNUSED,
    DBSTAT_MAX_PAYLOAD, DBSTAT_OFFSET, DBSTAT_SIZE, DBSTAT_SCHEMA, DBSTAT_AGGREGATE, DBSTAT_COLUMNS
};

/* A table or index. */
struct dbstat_object {
    struct dbstat_object *next;
    const char *name;
    sdb_keyspace *keyspaces[METHOD_KEYSPACES_MAX + 1]; /* ends with NULL */
    const sdb_keyspace *chunks;                        /* one of them, or NULL */
};

struct dbstat_cursor {
    struct arena arena;
    struct run *run;
    sdb_db *db;
    const char *schema;
    const struct value *only_name; /* NULL: all objects */
    bool aggregates;
    struct dbstat_object *object, **tail;
    unsigned keyspace;
    uint64_t tree;
    char path[SURVEY_PATH_MAX];
    int64_t rowid;
};

/* ---- planning ----------------------------------------------------------------------------- */

/* The database of CREATE VIRTUAL TABLE t USING dbstat(name); DATABASES_MOST if it is unknown. */
static int dbstat_default_database(const struct instance *instance)
{
    const char *given = instance->arg_count ? instance->args[0] : "main";
    const int quotes = *given && strchr("'\"`[", *given);
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    (void)snprintf(name, sizeof name, "%.*s", (int)strlen(given) - 2 * quotes, given + quotes);
    return sdb__schema_database(instance->sql->schema, name);
}

static sdb_status dbstat_open(struct instance *instance, bool is_new)
{
    if (is_new && dbstat_default_database(instance) == DATABASES_MOST)
        return FAIL(SDB_INVALID, "no such database: %s", instance->args[0]);
    instance->is_direct_only = true;
    return sdb__method_declare(
        instance, "CREATE TABLE x(name TEXT, path TEXT, pageno INTEGER, pagetype TEXT, "
                  "ncell INTEGER, payload INTEGER, unused INTEGER, mx_payload INTEGER, "
                  "pgoffset INTEGER, pgsize INTEGER, schema TEXT HIDDEN, "
                  "aggregate BOOLEAN HIDDEN)");
}

static void dbstat_close(struct instance *instance) { (void)instance; }

static sdb_status dbstat_plan(struct instance *instance, struct method_path *path)
{
    bool is_given[DBSTAT_COLUMNS] = {false};

    (void)instance;
    path->verdict = PATH_FOUND;
    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        const bool is_argument = term->column >= DBSTAT_SCHEMA;
        const bool is_name = term->column == DBSTAT_NAME && term->collation == ORDERED_BYTES &&
                             !term->converts_column;

        if (term->op != TERM_EQ || !(is_argument || is_name) || is_given[term->column]) continue;
        if (term->usable) is_given[term->column] = term->used = term->exact = true;
        else if (is_argument) path->verdict = PATH_IMPOSSIBLE;
    }
    path->rows = is_given[DBSTAT_NAME] ? 100 : 10000;
    path->cost = SEEK_COST * path->rows;
    return SDB_OK;
}

/* ---- the objects -------------------------------------------------------------------------- */

static sdb_status dbstat_add(struct dbstat_cursor *c, const char *name, sdb_keyspace *keyspace,
                             bool has_method)
{
    const struct value text = value_text(name, strlen(name));
    struct dbstat_object *object;

    if (!keyspace || (c->only_name && sdb__value_compare(c->only_name, &text, ORDERED_BYTES) != 0))
        return SDB_OK;
    object = sdb__arena_alloc(&c->arena, sizeof *object);
    name = sdb__string_keep(&c->arena, name, text.size);
    if (!object || !name) return SDB_NOMEM;
    *object = (struct dbstat_object){.name = name, .keyspaces = {keyspace}};
    *c->tail = object;
    c->tail = &object->next;
    if (!has_method) {
        char chunks[SDB_KEYSPACE_NAME_MAX + 1];

        sdb__chunk_keyspace_name(keyspace, chunks);
        object->chunks = object->keyspaces[1] = sdb__keyspace_by_name(c->db, chunks);
    }
    for (unsigned i = 1; has_method && i < METHOD_KEYSPACES_MAX; i++) {
        char extra[SDB_KEYSPACE_NAME_MAX + 1];
        sdb_status status;

        sdb__method_keyspace_name(keyspace, i, extra);
        status = sdb_keyspace_open(c->db, extra, SDB_KEYSPACE_MUST_EXIST, &object->keyspaces[i]);
        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    return SDB_OK;
}

static sdb_status dbstat_list(struct dbstat_cursor *c, const struct sdb_sql *sql, int database)
{
    const struct schema *schema = sql->schema;
    sdb_keyspace *catalog = NULL;
    sdb_status status;

    c->db = database < DATABASES_MOST ? sql->databases[database].db : NULL;
    if (!c->db) return SDB_OK;
    c->schema = sdb__string_keep(&c->arena, schema->names[database],
                                 strlen(schema->names[database]));
    if (!c->schema) return SDB_NOMEM;
    status = sdb_keyspace_open(c->db, "sql/schema", SDB_KEYSPACE_MUST_EXIST, &catalog);
    if (status != SDB_NOTFOUND) TRY(status);
    TRY(dbstat_add(c, "sqlite_schema", catalog, false));
    TRY(sdb__schema_parse(schema, NULL));
    for (const struct table *t = schema->tables; t; t = t->next) {
        if (t->database != database) continue;
        TRY(dbstat_add(c, t->name, t->keyspace, t->spec != NULL));
        for (const struct index *i = t->indexes; i; i = i->next)
            TRY(dbstat_add(c, i->name, i->keyspace, i->spec != NULL));
    }
    return SDB_OK;
}

static sdb_status dbstat_start(struct instance *instance, const struct method_scan *scan,
                               void **cursor)
{
    int database = dbstat_default_database(instance);
    struct dbstat_cursor *c = *cursor;

    if (c) sdb__arena_done(&c->arena);
    else *cursor = c = sdb__mem_alloc(instance->allocator, sizeof *c);
    if (!c) return SDB_NOMEM;
    *c = (struct dbstat_cursor){.arena = {.allocator = instance->allocator}, .run = scan->run,
                                .tail = &c->object};
    for (unsigned i = 0; i < scan->path->term_count; i++) {
        const struct method_term *term = &scan->path->terms[i];
        const struct value *v = term->args[0];
        const char *name;

        if (!term->used) continue;
        if (term->column == DBSTAT_NAME) c->only_name = v;
        if (term->column == DBSTAT_AGGREGATE) c->aggregates = sdb__value_truth(v) == 1;
        if (term->column != DBSTAT_SCHEMA) continue;
        if (v->type != VALUE_TEXT) return SDB_OK;
        name = sdb__string_keep(&c->arena, v->data, v->size);
        if (!name) return SDB_NOMEM;
        database = sdb__schema_database(instance->sql->schema, name);
    }
    return dbstat_list(c, instance->sql, database);
}

/* ---- the pages ---------------------------------------------------------------------------- */

/* Removes the last slot from a path other than the root's, and returns it. */
static unsigned dbstat_pop(char *path)
{
    char *last = path + strlen(path) - 1;
    unsigned slot;

    while (last[-1] != '/') last--;
    slot = (unsigned)strtoul(last, NULL, 16);
    *last = '\0';
    return slot;
}

static sdb_status dbstat_push(struct dbstat_cursor *c, const struct page_survey *page)
{
    const size_t used = strlen(c->path), room = sizeof c->path - used;

    if (room < sizeof "ffffffff/")
        return FAIL(SDB_LIMIT, "dbstat: a page of %s has a path of over %d bytes", c->object->name,
                    SURVEY_PATH_MAX);
    if (used) (void)snprintf(c->path + used, room, "%03x/", (unsigned)page->slot);
    else memcpy(c->path, "/", sizeof "/");
    return SDB_OK;
}

/* The pages of chunks count as overflow pages, so a table's leaves have one cell for each row. */
static bool dbstat_is_in_chunks(const struct dbstat_cursor *c)
{
    return c->object->keyspaces[c->keyspace] == c->object->chunks;
}

/* Moves to the next page of the current object. SDB_END: it has no more. */
static sdb_status dbstat_next_page(struct dbstat_cursor *c, struct page_survey *out)
{
    unsigned slot = 0;

    TRY(run_check(c->run));
    while (c->object->keyspaces[c->keyspace]) {
        const sdb_status status =
            sdb__keyspace_survey(c->object->keyspaces[c->keyspace], c->tree, c->path, slot, out);

        if (dbstat_is_in_chunks(c)) out->cells = 0;
        if (status != SDB_NOTFOUND) return status == SDB_OK ? dbstat_push(c, out) : status;
        if (!c->path[0]) { /* there is no such tree */
            c->keyspace++;
            c->tree = 0;
        } else if (!c->path[1]) { /* the root has no more children */
            c->tree++;
            c->path[0] = '\0';
            slot = 0;
        } else {
            slot = dbstat_pop(c->path) + 1;
        }
    }
    return SDB_END;
}

/* Sums the remaining pages of the object; out->id is their number. SDB_END: there are none. */
static sdb_status dbstat_sum_pages(struct dbstat_cursor *c, struct page_survey *out)
{
    struct page_survey page;
    sdb_status status;

    *out = (struct page_survey){0};
    while ((status = dbstat_next_page(c, &page)) == SDB_OK) {
        out->id++;
        out->cells += page.cells;
        out->payload_bytes += page.payload_bytes;
        out->unused_bytes += page.unused_bytes;
        out->bytes += page.bytes;
        if (page.max_payload_bytes > out->max_payload_bytes)
            out->max_payload_bytes = page.max_payload_bytes;
    }
    return status == SDB_END && out->id ? SDB_OK : status;
}

static sdb_status dbstat_put_row(struct dbstat_cursor *c, const struct page_survey *page,
                                 struct method_batch *batch)
{
    const bool is_extent = page->type == SURVEY_EXTENT;
    const char *type = is_extent || dbstat_is_in_chunks(c) ? "overflow"
                       : page->type == SURVEY_LEAF         ? "leaf" : "internal";
    char path[sizeof c->path + sizeof "+000000"];
    struct value row[DBSTAT_COLUMNS] = {
        [DBSTAT_NAME] = value_text(c->object->name, strlen(c->object->name)),
        [DBSTAT_PAGE] = value_int((int64_t)page->id),
        [DBSTAT_CELLS] = value_int((int64_t)page->cells),
        [DBSTAT_PAYLOAD] = value_int((int64_t)page->payload_bytes),
        [DBSTAT_UNUSED] = value_int((int64_t)page->unused_bytes),
        [DBSTAT_MAX_PAYLOAD] = value_int((int64_t)page->max_payload_bytes),
        [DBSTAT_SIZE] = value_int((int64_t)page->bytes),
        [DBSTAT_SCHEMA] = value_text(c->schema, strlen(c->schema)),
        [DBSTAT_AGGREGATE] = value_int(c->aggregates)};

    if (!c->aggregates) {
        (void)snprintf(path, sizeof path, "%.*s%s", (int)strlen(c->path) - 1, c->path,
                       is_extent ? "+000000" : "/");
        row[DBSTAT_TYPE] = value_text(type, strlen(type));
        row[DBSTAT_PATH] = value_text(path, strlen(path));
        TRY(sdb__value_keep(batch->texts, &row[DBSTAT_PATH]));
    }
    for (unsigned i = 0; i < DBSTAT_COLUMNS; i++)
        if (batch->columns[i]) batch->columns[i][batch->count] = row[i];
    batch->rowids[batch->count++] = ++c->rowid;
    return SDB_OK;
}

static sdb_status dbstat_next(void *cursor, struct method_batch *batch)
{
    struct dbstat_cursor *c = cursor;

    while (c->object && batch->count < batch->want) {
        struct page_survey page;
        const sdb_status status =
            c->aggregates ? dbstat_sum_pages(c, &page) : dbstat_next_page(c, &page);

        if (status == SDB_END) {
            c->object = c->object->next;
            c->keyspace = 0;
            continue;
        }
        TRY(status);
        TRY(dbstat_put_row(c, &page, batch));
    }
    return batch->count ? SDB_OK : SDB_END;
}

static void dbstat_close_cursor(void *cursor)
{
    struct dbstat_cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    sdb__arena_done(&c->arena);
    sdb__mem_free(allocator, c);
}

static const struct method dbstat_method = {
    .name = "dbstat", .is_eponymous = true, .needs_connection = true,
    .open = dbstat_open, .close = dbstat_close,
    .plan = dbstat_plan, .start = dbstat_start, .next = dbstat_next,
    .close_cursor = dbstat_close_cursor};

const struct sql_feature sdb__feature_dbstat = {.methods = FEATURE_METHODS(&dbstat_method)};
