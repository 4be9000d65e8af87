/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pipeline_query.c: translates a pipeline to SQL.
 *
 * Each stage is a SELECT around the one before it, with one column `d`, which holds a document.
 * The SQL operators sort, group, join and limit; the functions in pipeline_builtins.c supply the
 * keys and the results. A stage is passed as a parameter, so only collection names enter the text:
 *
 *     [{$match: …}, {$group: …}, {$sort: …}, {$limit: 3}]
 *
 *     SELECT d FROM (SELECT sdb_doc_group(?4, d, NULL) AS d
 *                    FROM (SELECT doc_row AS d FROM "c" WHERE filter = ?5)
 *                    GROUP BY sdb_doc_key(?4, d, NULL))
 *     ORDER BY sdb_doc_key(?1, d, NULL) LIMIT ?2 OFFSET ?3
 *
 * A $lookup is a correlated subquery. The third argument above is then its variables. If the
 * foreign field has no index, a hash join with all its keys supplies the _id of each match.
 *
 * The input of a $facet is a materialized CTE. So is the result that $out or $merge writes, which
 * is therefore complete before the target changes.
 *
 * Whether an index has the order of a leading $sort depends on the snapshot. The query first asks
 * the scan for that order, and is generated again with ORDER BY if the scan refuses.
 */
#include "sql-lite-frontend/models/pipeline/pipeline_query.h"

#include "engine/base/ascii.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/models/pipeline/pipeline_graph.h"

enum { SELECTS_MAX = 48 }; /* around one source; each takes up to two levels of SQL */

/* A stage, or several that share one SELECT. */
struct level {
    const struct level *inner;
    const struct doc_stage *stage;
    int64_t offset, limit; /* -1: no limit */
    unsigned depth;
};

struct generator {
    struct pipeline_query *query;
    const char *collection;
    struct doc_request *request;
    unsigned lookup; /* the parameter number of the enclosing $lookup, or 0 */
    bool has_variables, is_hash_join;
    unsigned facet; /* the parameter number of the $facet whose input this reads, or 0 */
};

static sdb_status add_pipeline(struct generator *g, const struct doc_stage *stage);

/* ---- writing SQL -------------------------------------------------------------------------- */

static void add_number(struct doc_builder *text, unsigned n)
{
    if (n >= 10) add_number(text, n / 10);
    doc_append_byte(text, '0' + n % 10);
}

/* In `format`, # stands for the number `n`, and @ for the variables that are in scope. */
static void add(const struct generator *g, const char *format, unsigned n)
{
    struct doc_builder *text = &g->query->text;

    for (size_t size; *format; format += size + (format[size] != '\0')) {
        size = strcspn(format, "#@");
        doc_append(text, format, size);
        if (format[size] == '#') add_number(text, n);
        if (format[size] == '@') add(g, g->has_variables ? "l#.v" : "NULL", g->lookup);
    }
}

static void add_name(const struct generator *g, const char *name)
{
    struct doc_builder *text = &g->query->text;

    doc_append_byte(text, '"');
    for (const char *quote; (quote = strchr(name, '"')); name = quote + 1) {
        doc_append(text, name, (size_t)(quote - name));
        doc_append(text, "\"\"", 2);
    }
    doc_append(text, name, strlen(name));
    doc_append_byte(text, '"');
}

static void add_collection(const struct generator *g, const char *name)
{
    if (g->query->schema) {
        add_name(g, g->query->schema);
        doc_append_byte(&g->query->text, '.');
    }
    add_name(g, name);
}

/* Returns the parameter's number. */
static unsigned add_parameter(const struct generator *g, struct value v)
{
    struct pipeline_query *q = g->query;

    if (sdb__buffer_append(q->sql->allocator, &q->parameters, &v, sizeof v) != SDB_OK)
        q->text.status = SDB_NOMEM;
    return (unsigned)(q->parameters.size / sizeof v);
}

/*
 * A pipeline's implicit last stage, unless it is part of a run of mapping stages. The reader of the
 * results applies it, because a SELECT of its own could exceed the nesting limit of SQL.
 */
static const struct doc_stage *stage_for_reader(const struct doc_stage *stage)
{
    if (stage && stage->is_implicit) return stage; /* of an empty facet */
    while (stage && stage->next && !stage->next->is_implicit) stage = stage->next;
    return stage && !stage_is_map(stage) ? stage->next : NULL;
}

/* Writes the expression that reads a result of these stages, and then `rest`. */
static void add_result(const struct generator *g, const struct doc_stage *stages, const char *rest)
{
    const struct doc_stage *last = stage_for_reader(stages);

    if (last) add(g, "sdb_doc_map(?#, d, NULL)", add_parameter(g, value_pointer(last)));
    else add(g, "d", 0);
    add(g, rest, 0);
}

static void add_source(const struct generator *g)
{
    add(g, "SELECT doc_row AS d FROM ", 0);
    add_collection(g, g->collection);
    add(g, " WHERE filter = ?#", add_parameter(g, value_pointer(g->request)));
    if (g->has_variables) add(g, " AND doc_variables = @", 0);
    if (g->is_hash_join)
        add(g, " AND doc_join = (SELECT sdb_doc_array(?#, f.id) FROM sdb_doc_keys(?#, l#.j) AS p "
            "CROSS JOIN sdb_doc_f# AS f ON f.k = p.k)", g->lookup);
    else if (g->request->join_path)
        add(g, " AND doc_join = l#.j", g->lookup);
}

static sdb_status find_collection(struct sdb_sql *sql, const struct run *caller,
                                  const char *database, const char *name, const struct table **out)
{
    const struct schema *schema;
    const struct table *table;

    if (!caller) TRY(sdb__session_look(sql));
    schema = caller ? caller->schema : sql->schema;
    TRY(sdb__schema_parse(schema, NULL));
    *out = table = sdb__schema_table(schema, sdb__schema_database(schema, database), name);
    if (!table) return SDB_NOTFOUND;
    if (table->spec && ascii_casecmp(table->spec->name, sdb__collection_method.name) == 0)
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s is a %s, not a collection", name,
                table->is_view ? "view" : "table");
}

/* The answer may be out of date when the query runs, which can only make it slower. */
static sdb_status has_index(struct sdb_sql *sql, const struct table *table,
                            const struct doc_path *path, bool *out)
{
    sdb_txn *txn = sql->txns[table->database], *own = NULL;
    struct doc_collection c;
    sdb_status status;

    if (!txn) TRY(sdb_txn_begin(sql->databases[table->database].db, SDB_TXN_READ, &own));
    sdb__collection_init(&c, table->keyspace, sql->allocator, table->name);
    status = sdb__collection_attach(&c, txn ? txn : own, false, NULL);
    *out = slice_is(path->text, "_id");
    for (unsigned i = 0; status == SDB_OK && i < c.catalog->count; i++) {
        const struct doc_index *index = c.catalog->indexes[i];

        *out |= slice_equals(index->fields[0].path.text, path->text) && !index->is_text &&
                !index->is_geo && !index->is_sparse && !index->partial;
    }
    sdb__collection_done(&c);
    sdb_txn_abort(own);
    return status;
}

static sdb_status add_level(struct generator *g, const struct level *level);

/* As in MongoDB, a collection that does not exist has no documents. */
static sdb_status add_lookup(struct generator *g, const struct level *level, unsigned n)
{
    const struct doc_stage *stage = level->stage;
    struct generator inner = {g->query, stage->lookup.from, NULL, n,
                              g->has_variables || stage->lookup.variables, false, 0};
    const struct table *table = NULL;
    const sdb_status status = find_collection(g->query->sql, g->query->caller, g->query->schema,
                                              inner.collection, &table);
    bool is_indexed = true;

    if (status < SDB_OK) return status;
    if (status == SDB_NOTFOUND) inner.collection = NULL;
    inner.request = sdb__doc_alloc(&g->query->program, sizeof *inner.request);
    if (!inner.request) return SDB_NOMEM;
    if (stage->lookup.foreign.count) inner.request->join_path = &stage->lookup.foreign;
    if (stage->lookup.foreign.count && table)
        TRY(has_index(g->query->sql, table, &stage->lookup.foreign, &is_indexed));
    if (!is_indexed) {
        inner.is_hash_join = true;
        inner.request->join_path = &sdb__doc_id_field.path;
        add(g, "WITH sdb_doc_f# AS MATERIALIZED (SELECT u.k, u.id FROM ", n);
        add_collection(g, table->name);
        add(g, " AS c CROSS JOIN sdb_doc_keys(?#, c.doc_row) AS u) ", n);
    }
    add(g, "SELECT sdb_doc_join(?#, l#.d, (SELECT sdb_doc_array(?#, ", n);
    add_result(g, stage->lookup.pipeline, ") FROM (");
    TRY(add_pipeline(&inner, stage->lookup.pipeline));
    add(g, "))) AS d FROM (SELECT d", n);
    if (inner.has_variables) add(g, ", sdb_doc_variables(?#, d, @) AS v", n);
    if (inner.request->join_path) add(g, ", sdb_doc_values(?#, d) AS j", n);
    add(g, " FROM (", n);
    TRY(add_level(g, level->inner));
    add(g, ")) AS l#", n);
    return SDB_OK;
}

static sdb_status add_union(struct generator *g, const struct level *level)
{
    const struct doc_stage *stage = level->stage;
    struct generator other = {g->query, stage->lookup.from, NULL, g->lookup, g->has_variables,
                              .facet = 0};
    const sdb_status status = find_collection(g->query->sql, g->query->caller, g->query->schema,
                                              other.collection, &(const struct table *){NULL});

    if (status < SDB_OK) return status;
    if (status == SDB_NOTFOUND) other.collection = NULL;
    other.request = sdb__doc_alloc(&g->query->program, sizeof *other.request);
    if (!other.request) return SDB_NOMEM;
    add(g, "SELECT d FROM (", 0);
    TRY(add_level(g, level->inner));
    add(g, ") UNION ALL SELECT ", 0);
    add_result(g, stage->lookup.pipeline, " FROM (");
    TRY(add_pipeline(&other, stage->lookup.pipeline));
    add(g, ")", 0);
    return SDB_OK;
}

/* The subquery random() is computed once for each execution, and so tells them apart. */
static sdb_status add_graph_lookup(struct generator *g, const struct level *level)
{
    struct pipeline_query *q = g->query;
    struct graph_lookup *lookup = sdb__doc_alloc(&q->program, sizeof *lookup);
    const struct table *table = NULL;
    const sdb_status status = find_collection(q->sql, q->caller, q->schema,
                                              level->stage->lookup.from, &table);

    if (status < SDB_OK || !lookup) return lookup ? status : SDB_NOMEM;
    *lookup = (struct graph_lookup){*level->stage, q->schema, table != NULL,
                                    .arena.allocator = q->sql->allocator};
    TRY(sdb__doc_on_reset(&q->program, sdb__graph_lookup_forget, lookup));
    if (table) TRY(has_index(q->sql, table, &lookup->stage.lookup.foreign, &lookup->has_index));
    add(g, "SELECT sdb_doc_graph(?#, d, @, (SELECT random())) AS d FROM (",
        add_parameter(g, value_pointer(lookup)));
    TRY(add_level(g, level->inner));
    add(g, ")", 0);
    return SDB_OK;
}

/* Each facet is joined to what the earlier ones have made of an empty row. */
static sdb_status add_facets(struct generator *g, const struct level *level, unsigned n)
{
    static const uint8_t empty_row[DOC_EMPTY_SIZE + sizeof(struct doc_meta)] = {TAG_OBJECT};
    const struct doc_stage *const first = level->stage->lookup.pipeline;
    struct generator inner = *g;
    unsigned row, last;

    add(g, "WITH sdb_doc_m# AS MATERIALIZED (", n);
    TRY(add_level(g, level->inner));
    add(g, ") SELECT ", n);
    last = row = add_parameter(g, value_blob(empty_row, sizeof empty_row));
    for (const struct doc_stage *f = first; f; f = f->next)
        last = add_parameter(g, value_pointer(f));
    for (; last > row; last--) add(g, "sdb_doc_join(?#, ", last);
    add(g, "?#", row);
    inner.facet = n;
    for (const struct doc_stage *f = first; f; f = f->next) {
        add(g, ", (SELECT sdb_doc_array(?#, ", ++last);
        add_result(g, f->lookup.pipeline, ") FROM (");
        TRY(add_pipeline(&inner, f->lookup.pipeline));
        add(g, ")))", 0);
    }
    add(g, " AS d", 0);
    return SDB_OK;
}

static bool has_match(const struct doc_stage *stage)
{
    while (stage_is_map(stage) && stage->kind > STAGE_SCORE) stage = stage->next;
    return stage_is_map(stage);
}

static sdb_status add_level(struct generator *g, const struct level *level)
{
    const struct doc_stage *stage = level ? level->stage : NULL;
    const char *head = "SELECT d FROM (", *tail = ")";
    unsigned n = 0;

    if (!stage) {
        if (g->facet) add(g, "SELECT d FROM sdb_doc_m#", g->facet);
        else if (g->collection) add_source(g);
        else add(g, "SELECT NULL AS d WHERE 0", 0);
        return SDB_OK;
    }
    if (stage->kind == STAGE_UNION) return add_union(g, level);
    if (stage->kind == STAGE_GRAPH) return add_graph_lookup(g, level);
    if (stage->kind != STAGE_SKIP && stage->kind != STAGE_LIMIT)
        n = add_parameter(g, value_pointer(stage));
    if (stage->kind == STAGE_LOOKUP) return add_lookup(g, level, n);
    if (stage->kind == STAGE_FACET) return add_facets(g, level, n);
    if (has_match(stage)) {
        head = "SELECT d FROM (SELECT sdb_doc_map(?#, d, @) AS d FROM (";
        tail = ")) WHERE typeof(d) = 'blob'";
    } else if (stage_is_map(stage)) {
        head = "SELECT sdb_doc_map(?#, d, @) AS d FROM (";
    } else if (stage->kind == STAGE_UNWIND) {
        head = "SELECT u.d FROM (";
        tail = ") AS s CROSS JOIN sdb_doc_unwind(?#, s.d) AS u";
    } else if (stage->kind == STAGE_GROUP) {
        head = "SELECT sdb_doc_group(?#, d, @) AS d FROM (";
        tail = ") GROUP BY sdb_doc_key(?#, d, @)";
    } else if (stage->kind == STAGE_PARTITION) {
        head = "SELECT u.d FROM (SELECT sdb_doc_partition(?#, d, @) AS d FROM ("
               "SELECT d, sdb_doc_key(?#, d, @) AS k FROM (";
        tail = ")) GROUP BY k ORDER BY k) AS s CROSS JOIN sdb_doc_unwind(?#, s.d) AS u";
    } else if (stage->kind == STAGE_SORT) {
        tail = stage->order.count ? ") ORDER BY sdb_doc_key(?#, d, @)" : ") ORDER BY random()";
    }
    add(g, head, n);
    TRY(add_level(g, level->inner));
    add(g, tail, n);
    if (level->limit < 0 && !level->offset) return SDB_OK;
    add(g, " LIMIT ?#", add_parameter(g, value_int(level->limit)));
    add(g, " OFFSET ?#", add_parameter(g, value_int(level->offset)));
    return SDB_OK;
}

/* ---- from stages to levels ---------------------------------------------------------------- */

static bool is_window(const struct doc_stage *stage)
{
    return stage && (stage->kind == STAGE_SKIP || stage->kind == STAGE_LIMIT);
}

/* Folds consecutive $skip and $limit stages into the level. Returns the stage after them. */
static const struct doc_stage *take_window(struct level *level, const struct doc_stage *stage)
{
    for (; is_window(stage); stage = stage->next) {
        if (stage->kind == STAGE_LIMIT) {
            if (level->limit < 0 || stage->count < level->limit) level->limit = stage->count;
            continue;
        }
        if (__builtin_add_overflow(level->offset, stage->count, &level->offset))
            level->offset = INT64_MAX;
        if (level->limit >= 0)
            level->limit = level->limit > stage->count ? level->limit - stage->count : 0;
    }
    return stage;
}

/* The scan applies a leading $match, and may deliver the order of the $sort after it. */
static const struct doc_stage *push_down(const struct generator *g, const struct doc_stage *stage)
{
    struct doc_search *search = &g->request->search;

    if (g->facet) return stage;
    if (stage && stage->kind == STAGE_MATCH) {
        search->filter = stage->filter;
        stage = stage->next;
    }
    if (!stage || stage->kind != STAGE_SORT || !stage->order.count ||
        g->request != g->query->request || g->query->sorts_first)
        return stage;
    search->order = &stage->order;
    for (const struct doc_stage *s = stage->next; is_window(s); s = s->next)
        search->has_limit |= s->kind == STAGE_LIMIT;
    return stage->next;
}

static sdb_status add_pipeline(struct generator *g, const struct doc_stage *stage)
{
    const struct level *outer = NULL;

    for (stage = push_down(g, stage); stage && stage->kind != STAGE_WRITE && !stage->is_implicit;) {
        struct level *level = sdb__doc_alloc(&g->query->program, sizeof *level);

        if (!level) return SDB_NOMEM;
        *level = (struct level){outer, stage, 0, -1, outer ? outer->depth + 1 : 1};
        if (level->depth > SELECTS_MAX)
            return FAIL(SDB_LIMIT, "a pipeline may have at most %d stages, where a run of $match, "
                        "$project and the like counts as one", SELECTS_MAX);
        outer = level;
        if (stage->kind == STAGE_SORT || is_window(stage))
            stage = take_window(level, stage->kind == STAGE_SORT ? stage->next : stage);
        else if (!stage_is_map(stage))
            stage = stage->next;
        else
            while (stage_is_map(stage)) stage = stage->next;
    }
    return add_level(g, outer);
}

/* ---- running ------------------------------------------------------------------------------ */

sdb_status sdb__collection_exists(struct sdb_sql *sql, const char *name)
{
    return find_collection(sql, NULL, NULL, name, &(const struct table *){NULL});
}

void sdb__pipeline_init(struct pipeline_query *q, struct sdb_sql *sql)
{
    *q = (struct pipeline_query){.sql = sql, .program.arena.allocator = sql->allocator,
                                 .text.allocator = sql->allocator};
}

void sdb__pipeline_reset(struct pipeline_query *q)
{
    if (q->stmt) sdb_stmt_reset(q->stmt);
    sdb__doc_program_reset(&q->program);
    q->stages = NULL;
    q->hint = NULL;
    q->sorts_first = false;
}

void sdb__pipeline_done(struct pipeline_query *q)
{
    sdb_stmt_free(q->stmt);
    sdb__doc_program_done(&q->program);
    doc_builder_done(&q->text);
    sdb__buffer_done(q->sql->allocator, &q->parameters);
}

const struct doc_merge *sdb__pipeline_target(const struct pipeline_query *q)
{
    const struct doc_stage *last = q->stages;

    while (last && last->next) last = last->next;
    return last && last->kind == STAGE_WRITE ? last->merge : NULL;
}

/* The first row counts the results, which ensures that all are computed, and starts the write. */
static sdb_status add_insertion(const struct generator *g, const struct doc_merge *target)
{
    struct doc_command *command = sdb__doc_alloc(&g->query->program, sizeof *command);

    if (!command) return SDB_NOMEM;
    *command = (struct doc_command){.kind = COMMAND_MERGE, .merge = target};
    add(g, " INSERT INTO ", 0);
    add_collection(g, target->into);
    add(g, "(command, doc) SELECT ?#, d FROM (SELECT count(*) AS d FROM sdb_doc_results "
        "UNION ALL SELECT ", add_parameter(g, value_pointer(command)));
    add_result(g, g->query->stages, " FROM sdb_doc_results)");
    return SDB_OK;
}

static sdb_status prepare(struct pipeline_query *q, const char *head, const char *tail)
{
    const struct doc_merge *target = sdb__pipeline_target(q);
    struct generator g = {.query = q, .collection = q->collection};

    q->request = g.request = sdb__doc_alloc(&q->program, sizeof *g.request);
    if (!g.request) return SDB_NOMEM;
    g.request->search.hint = q->hint;
    doc_builder_reset(&q->text);
    q->parameters.size = 0;
    add(&g, head, 0);
    TRY(add_pipeline(&g, q->stages));
    add(&g, tail, 0);
    if (target) TRY(add_insertion(&g, target));
    TRY(q->text.status);
    if (!q->stmt ||
        !slice_equals(doc_builder_bytes(&q->text), (sdb_slice){q->stmt->text, q->stmt->size})) {
        const char *text = (const char *)q->text.data;

        sdb_stmt_free(q->stmt);
        q->stmt = NULL;
        TRY(q->caller ? sdb__nested_text(q->sql, text, q->text.size, &q->stmt)
                      : sdb_stmt_prepare_sqlite(q->sql, text, q->text.size, &q->stmt, NULL));
    }
    for (unsigned i = 0; i < q->parameters.size / sizeof(struct value); i++) {
        struct value v;

        memcpy(&v, q->parameters.data + i * sizeof v, sizeof v);
        TRY(sdb__stmt_bind(q->stmt, i + 1, v));
    }
    return SDB_OK;
}

sdb_status sdb__pipeline_prepare(struct pipeline_query *q)
{
    const struct doc_merge *target = sdb__pipeline_target(q);

    if (!target) return prepare(q, "", "");
    return FAIL(SDB_DENIED, "%s writes to a collection, and this request may only read",
                target->stage);
}

sdb_status sdb__pipeline_write(struct pipeline_query *q)
{
    sdb_status status;

    assert(sdb__pipeline_target(q) && !q->caller);
    q->sorts_first = true;
    TRY(prepare(q, "WITH sdb_doc_results AS MATERIALIZED (", ")"));
    while ((status = sdb_stmt_step(q->stmt)) == SDB_OK) continue; /* PRAGMA count_changes */
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__pipeline_prepare_count(struct pipeline_query *q)
{
    return prepare(q, "SELECT count(*) FROM (", ")");
}

static sdb_status step(struct pipeline_query *q)
{
    return q->caller ? sdb__method_step(q->caller, q->stmt) : sdb_stmt_step(q->stmt);
}

/* The result lasts until the next step. */
static sdb_status resolve_references(struct pipeline_query *q, doc_ref *document)
{
    struct doc_env env = {.arena = &q->program.scratch};

    sdb__arena_reset(env.arena);
    *document = sdb__doc_checked(sdb__doc_unshare(&q->program, *document, &env), &env);
    return env.status;
}

sdb_status sdb__pipeline_next(struct pipeline_query *q, doc_ref *out)
{
    struct doc_builder *description = q->request->description;
    sdb_status status = step(q);
    const struct value *row;

    if (status != SDB_OK && q->request->lacks_order) {
        q->sorts_first = true;
        TRY(prepare(q, "", ""));
        q->request->description = description;
        status = step(q);
    }
    TRY(status);
    row = sdb__method_column(q->stmt, 0);
    if (row->type != VALUE_BLOB) return FAIL(SDB_INVALID, "%s is not a collection", q->collection);
    *out = row->data;
    return q->program.shared && stage_for_reader(q->stages) ? resolve_references(q, out) : SDB_OK;
}

sdb_status sdb__pipeline_explain(struct pipeline_query *q, doc_ref *out)
{
    struct doc_builder b = {.arena = &q->program.arena};
    size_t start;
    sdb_status status;

    sdb__doc_open(&b, TAG_OBJECT);
    doc_add_key(&b, "scan");
    start = sdb__doc_open(&b, TAG_STRING);
    q->request->description = &b;
    status = sdb__pipeline_next(q, out);
    q->request->description = NULL;
    if (status < SDB_OK) return status;
    sdb__doc_close(&b, start);
    doc_add_key(&b, "plan");
    start = sdb__doc_open(&b, TAG_ARRAY);
    TRY(prepare(q, "EXPLAIN QUERY PLAN ", ""));
    while ((status = step(q)) == SDB_OK)
        sdb__doc_add_string(&b, sdb_stmt_text(q->stmt, sdb_stmt_columns(q->stmt) - 1));
    if (status != SDB_END) return status;
    sdb__doc_close(&b, start);
    sdb__doc_close(&b, 0);
    return sdb__doc_finish(&b, out);
}
