/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_delta.c: applies each changed row of a table to the views that read it.
 *
 * A delta plan is the view's input query with the table taken out of FROM, and its columns bound to
 * the row. It runs while the row is stored: after an insert, and before a delete. If the table is
 * joined with itself, the input rows that contain the row are counted by inclusion and exclusion
 * over the subsets of its occurrences.
 *
 * What a plan reads of other rows is validated at commit, at any isolation level. So its result is
 * the one that it would have had after all earlier commits.
 *
 * A row must be removable even if a join condition fails for it (matview_filters.c). If a view has
 * such a condition, a removal first runs its plans without effect. After an error it uses plans
 * that skip the failing rows. They are made only then, because they cannot use every index.
 *
 * A view that records its input rows (matview_inputs.h) runs no plan for a removal. It recognizes
 * a row that a self-join finds twice, so an addition needs only the plans of single occurrences.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/model/model.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview/matview_inputs.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/dml/matview_index.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/rowkey.h"

/* Delta plans count their runs from here, so that they keep no rows and the statement loses none */
#define FIRST_DELTA_RUN (UINT64_C(1) << 62)

struct delta_plan {
    struct delta_plan *next;
    struct op *rows;
    struct scope scope;
    struct cells cells;
    unsigned bound; /* the number of occurrences that stand for the changed row */
    int sign;
};

struct followed_view {
    struct followed_view *next;
    const struct table *view;
    struct matview_query query;
    struct delta_plan *plans;
    struct matview_indexer *indexer;
    bool *reads;          /* by column of the table */
    unsigned occurrences; /* of the table in FROM */
    bool is_unaffected;   /* by the update in progress */
    bool is_recorded;     /* it has recorded input rows, as of the change in progress */
    bool cannot_record;   /* its query has failed for a row */
    bool is_hidden;       /* the connection may not read it, or one of its tables */
};

struct matviews {
    struct followed_view *first;
    struct value *row, **places, *missing; /* the row is followed by its rowid */
    uint16_t *numbers;
    uint64_t runs;
    struct buffer record;
    struct matview_encoder encoder;
    struct matview_writer store;
    struct matview_inputs inputs;
    const struct followed_view *running;
    struct buffer unindexed; /* the identity of a row that the indexes lack while it changes */
};

static sdb_status index_changed_row(struct matviews *m)
{
    const sdb_slice identity = matview_slice(&m->unindexed);

    m->unindexed.size = 0;
    return identity.size ? sdb__matview_indexer_apply(m->running->indexer, identity, 1) : SDB_OK;
}

/* Takes the entries of the encoder. Consecutive ones of one row change its index entries once. */
static sdb_status write_entry(void *views, const struct matview_entry *entry)
{
    struct matviews *m = views;
    struct matview_indexer *indexer = m->running->indexer;
    const sdb_slice identity = *indexer->layout.shape == MATVIEW_GROUPS
                                   ? matview_slice(&m->encoder.group) : entry->key;

    if (indexer->plans && (identity.size != m->unindexed.size ||
                           memcmp(identity.data, m->unindexed.data, identity.size) != 0)) {
        TRY(index_changed_row(m));
        TRY(sdb__matview_indexer_apply(indexer, identity, -1));
        TRY(sdb__buffer_append(m->store.allocator, &m->unindexed, identity.data, identity.size));
    }
    return sdb__matview_writer_add(&m->store, entry);
}

/* ---- planning ----------------------------------------------------------------------------- */

static sdb_status allocate_views(struct writer *w)
{
    const unsigned count = w->table->column_count;
    struct planner *planner = w->planner;
    struct matviews *m = sdb__plan_alloc(planner, 1, sizeof *m);

    if (!m) return SDB_NOMEM;
    m->row = sdb__plan_alloc(planner, count + 1, sizeof *m->row);
    m->places = sdb__plan_alloc(planner, count, sizeof(struct value *));
    m->missing = sdb__plan_alloc(planner, count, sizeof *m->missing);
    m->numbers = sdb__plan_alloc(planner, count, sizeof *m->numbers);
    TRY(planner->p->status);
    for (unsigned i = 0; i < count; i++) {
        m->places[i] = &m->row[i];
        m->missing[i] = w->table->columns[i].missing;
        m->numbers[i] = (uint16_t)i;
    }
    m->runs = FIRST_DELTA_RUN;
    m->store.allocator = sdb__db_allocator(planner->run->sql->databases[w->table->database].db);
    m->inputs.allocator = m->store.allocator;
    m->encoder = (struct matview_encoder){.arena.allocator = planner->run->allocator,
                                          .take = write_entry, .context = m, .inputs = &m->inputs};
    w->views = m;
    return SDB_OK;
}

/* `subset` has a bit for each occurrence of the table that stands for the changed row. */
static sdb_status plan_delta(const struct writer *w, struct planner *planner,
                             struct followed_view *v, unsigned subset)
{
    const unsigned width = w->table->column_count + 1, bound = (unsigned)__builtin_popcount(subset);
    struct delta_plan *plan = sdb__plan_alloc(planner, 1, sizeof *plan);
    struct binding *bindings = sdb__plan_alloc(planner, (size_t)bound * width, sizeof *bindings);
    struct select *select = sdb__select_copy(planner->p, v->query.input);
    unsigned occurrence = 0;

    TRY(planner->p->status);
    *plan = (struct delta_plan){.next = v->plans, .scope = {bindings, bound * width, NULL},
                                .cells.outside = &plan->scope, .bound = bound,
                                .sign = bound % 2 ? 1 : -1};
    select->from.last = NULL;
    for (struct source **at = &select->from.first, *s; (s = *at);) {
        assert(!s->on);
        s->join = JOIN_INNER;
        if (s->table != w->table || !(subset >> occurrence++ & 1)) {
            select->from.last = s;
            at = &s->next;
            continue;
        }
        for (unsigned i = 0; i < width; i++)
            *bindings++ = (struct binding){s->number, (int)i, &w->views->row[i], 0, false};
        *at = s->next;
        select->from.count--;
    }
    TRY(planner->p->status);
    plan->rows = sdb__plan_select(planner, select, &plan->cells, planner->next_source++);
    v->plans = plan;
    return planner->p->status;
}

static bool is_view_hidden(const struct sdb_sql *sql, const struct followed_view *v)
{
    for (const struct source *s = v->query.input->from.first; s; s = s->next)
        if (!sdb__use_may_read(sql, s->table)) return true;
    return !sdb__use_may_read(sql, v->view);
}

/* Plans or changes one view. Its errors name the view, and are withheld if that is hidden. */
static sdb_status work_on_view(struct writer *w, struct followed_view *v,
                               sdb_status (*work)(struct writer *w, struct followed_view *v))
{
    struct sdb_sql *sql = w->planner->run->sql;

    if (!v->is_hidden) return matview_named(work(w, v), v->view);
    const struct table *outer = sdb__hidden_work_begin(sql, v->view, true);

    return sdb__hidden_work_end(sql, outer, matview_named(work(w, v), v->view));
}

static sdb_status plan_deltas(struct writer *w, struct followed_view *v)
{
    struct planner *planner = w->planner;
    struct group *group;

    TRY(sdb__matview_indexer_plan(planner, v->view, &v->query, NULL, v->indexer));
    for (const struct source *s = v->query.input->from.first; s; s = s->next) {
        if (s->table != w->table) continue;
        v->occurrences++;
        sdb__writer_note_reads(w, s);
        for (unsigned i = 0; i < w->table->column_count; i++) v->reads[i] |= s->columns[i].used;
    }
    assert(v->occurrences && v->occurrences <= MATVIEW_SELF_JOINS_MAX);
    group = sdb__group_begin(planner, "MAINTAIN VIEW ", v->view->name);
    if (group) group->is_hidden = v->is_hidden;
    for (unsigned subset = 1; subset < 1U << v->occurrences; subset++)
        TRY(plan_delta(w, planner, v, subset));
    sdb__group_end(planner, group);
    return SDB_OK;
}

static sdb_status follow_view(struct writer *w, const struct table *view)
{
    struct planner *planner = w->planner;
    struct followed_view *v = sdb__plan_alloc(planner, 1, sizeof *v);
    bool *reads = sdb__plan_alloc(planner, w->table->column_count, sizeof *reads);
    struct matview_indexer *indexer = sdb__plan_alloc(planner, 1, sizeof *indexer);
    sdb_status status = planner->p->status;

    if (status == SDB_OK && !w->views) status = allocate_views(w);
    if (status == SDB_OK) {
        *v = (struct followed_view){.next = w->views->first, .view = view, .indexer = indexer,
                                    .reads = reads};
        status = sdb__matview_query(planner->p->arena, planner->schema, view, NULL,
                                    planner->next_source, &v->query);
    }
    if (status != SDB_OK) return matview_named(status, view);
    planner->next_source = v->query.next_source;
    v->is_hidden = is_view_hidden(planner->run->sql, v);
    TRY(work_on_view(w, v, plan_deltas));
    w->views->first = v;
    return SDB_OK;
}

/* Whether ALTER TABLE is copying the rows. It calls sdb__matviews_rebuild afterwards. */
static bool is_being_copied(const struct writer *w)
{
    for (const struct sdb_stmt *s = w->planner->run->sql->stmts; s; s = s->next)
        if (s->calls_method && s->parse.statement->kind == STATEMENT_ALTER_TABLE &&
            s->parse.statement->definition->alter == ALTER_ADD_CONSTRAINT &&
            sdb__name_compare(s->parse.statement->definition->name, w->table->name) == 0)
            return true;
    return false;
}

sdb_status sdb__matviews_plan(struct writer *w)
{
    struct planner *planner = w->planner;
    const bool exact_like = planner->run->exact_like;
    const double runs = planner->runs;
    const struct table *view;
    size_t position = 0;
    sdb_status status;

    if (!planner->schema->has_materialized || is_being_copied(w)) return SDB_OK;
    planner->runs = 1;
    planner->run->exact_like = false;
    do {
        status = sdb__matviews_next(planner->schema, w->table, &position, &view);
        if (status == SDB_OK && !view->is_stale) status = follow_view(w, view);
    } while (status == SDB_OK);
    planner->run->exact_like = exact_like;
    planner->runs = runs;
    return status == SDB_END ? SDB_OK : status;
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_status discard_rows(struct op *rows)
{
    sdb_status status = op_open(rows);

    while (status == SDB_OK) status = op_drain(rows);
    op_close(rows);
    return status == SDB_END ? SDB_OK : status;
}

/* Additions come first, so that the indexer never reads a group that lacks rows. */
static sdb_status run_plans(struct matviews *m, const struct followed_view *v, int sign)
{
    for (int effect = 1; effect >= -1; effect -= 2)
        for (struct delta_plan *plan = v->plans; plan; plan = plan->next) {
            if ((sign < 0 ? -plan->sign : plan->sign) != effect) continue;
            cells_set(&plan->cells, 0);
            TRY(sign ? sdb__matview_encode(&m->encoder, &v->query.layout, plan->rows, effect)
                     : discard_rows(plan->rows));
        }
    return SDB_OK;
}

static sdb_status change_recorded(struct writer *w, const struct followed_view *v, int sign)
{
    struct matviews *m = w->views;
    sdb_status status = SDB_OK;

    assert(sign && v->query.drift);
    m->inputs.query = &v->query;
    m->inputs.txn = writer_txn(w);
    m->inputs.keyspace = v->view->keyspace;
    m->inputs.may_repeat = v->occurrences > 1;
    if (sign < 0) return sdb__matview_inputs_remove(&m->inputs, w->table, m->row, &m->encoder);
    m->encoder.record_input = sdb__matview_inputs_add;
    for (struct delta_plan *plan = v->plans; plan && status == SDB_OK; plan = plan->next) {
        if (plan->bound > 1) continue;
        cells_set(&plan->cells, 0);
        status = sdb__matview_encode(&m->encoder, &v->query.layout, plan->rows, 1);
    }
    m->encoder.record_input = NULL;
    return status;
}

/* With a `sign` of 0, the view does not change. */
static sdb_status run_deltas(struct writer *w, const struct followed_view *v, int sign)
{
    struct matviews *m = w->views;
    struct run *run = v->plans->rows->eval.run;
    const bool exact_like = run->exact_like;
    const uint64_t runs = run->runs;
    struct read_set *guarding = NULL;
    sdb_status status;

    TRY(sdb__matview_writer_begin(&m->store, writer_txn(w), v->view->keyspace));
    if (v->query.input->from.count > 1 && !MUTANT(view_join_reads_not_validated))
        TRY(sdb__model_guarded_begin(writer_txn(w), &guarding));
    run->exact_like = false;
    run->runs = ++m->runs;
    m->running = v;
    m->unindexed.size = 0;
    status = v->is_recorded ? change_recorded(w, v, sign) : run_plans(m, v, sign);
    if (status == SDB_OK) status = index_changed_row(m);
    run->runs = runs;
    run->exact_like = exact_like;
    sdb__model_guarded_end(writer_txn(w), guarding);
    sdb__uncommitted_add(run->sql, v->view, m->store.growth);
    return status;
}

static sdb_status remove_skipping_failures(struct writer *w, const struct followed_view *v,
                                           sdb_stmt *host)
{
    struct followed_view tolerant = {.view = v->view, .indexer = v->indexer};
    struct planner *planner = &host->planner;

    TRY(sdb__matview_query(&host->arena, planner->schema, v->view, NULL, planner->next_source,
                           &tolerant.query));
    planner->next_source = tolerant.query.next_source;
    sdb__matview_skip_failures(planner->p, tolerant.query.input);
    TRY(planner->p->status);
    for (unsigned subset = 1; subset < 1U << v->occurrences; subset++)
        TRY(plan_delta(w, planner, &tolerant, subset));
    assert(tolerant.plans);
    return run_deltas(w, &tolerant, -1);
}

static sdb_status find_records(struct writer *w, struct followed_view *v, bool *out_lacks)
{
    TRY(sdb__matview_indexer_lacks_records(v->indexer, out_lacks));
    if (!v->query.drift) return SDB_OK;
    TRY(sdb__matview_is_recorded(writer_txn(w), v->view->keyspace, &v->is_recorded));
    *out_lacks = *out_lacks || !v->is_recorded;
    return SDB_OK;
}

/*
 * Sets v->is_recorded. A view that should record and does not, as when the program has replaced one
 * of its functions, is computed again from the rows that are stored now.
 */
static sdb_status prepare_records(struct writer *w, struct followed_view *v, bool *out_is_refilled)
{
    bool lacks_records;

    *out_is_refilled = false;
    if (!v->query.drift && !v->indexer->may_drift) return SDB_OK;
    TRY(find_records(w, v, &lacks_records));
    if (!lacks_records || v->cannot_record) return SDB_OK;
    const sdb_status status =
        sdb__matview_start_recording(w->eval.run, w->planner->schema, v->view);

    v->cannot_record = status == SDB_END;
    if (status != SDB_OK) return v->cannot_record ? SDB_OK : status;
    *out_is_refilled = true;
    return find_records(w, v, &v->cannot_record);
}

static sdb_status add_to_view(struct writer *w, struct followed_view *v)
{
    bool has_row;

    TRY(prepare_records(w, v, &has_row));
    return has_row ? SDB_OK : run_deltas(w, v, 1);
}

static sdb_status remove_from_view(struct writer *w, struct followed_view *v)
{
    TRY(prepare_records(w, v, &(bool){false}));
    sdb_status status = v->query.join_may_fail && !v->is_recorded ? run_deltas(w, v, 0) : SDB_OK;
    const uint32_t *own_limits;
    uint32_t limits[LIMITS];
    sdb_stmt *host;

    if (!matview_is_row_error(status)) return status == SDB_OK ? run_deltas(w, v, -1) : status;
    TRY(sdb__matview_open_host(w->eval.run, w->planner->schema, &host));
    /* The connection that added a row may have had higher limits. */
    own_limits = host->run.limits;
    sdb__limits_init(limits);
    host->run.limits = limits;
    host->run.exact_like = false;
    status = remove_skipping_failures(w, v, host);
    host->run.limits = own_limits;
    nested_free(host);
    return status;
}

/* The plans get the row as a scan would return it, whatever the statement has read or computed. */
static sdb_status decode_changed_row(struct writer *w, sdb_slice key, const struct buffer *record)
{
    const struct table *table = w->table;
    const struct matviews *m = w->views;
    const struct record_columns all = {m->numbers, table->column_count, m->missing, m->places};
    struct chunked_row row = {writer_txn(w), table, key, NULL, w->reads};

    TRY(sdb__row_load(&row, matview_slice(record), &all, &w->eval.texts));
    if (!table->without_rowid) m->row[table->column_count] = value_int(get_row_number(key.data));
    if (table->rowid >= 0) m->row[table->rowid] = m->row[table->column_count];
    return SDB_OK;
}

static bool update_affects(const struct writer *w, const struct followed_view *v)
{
    for (unsigned i = 0; i < w->table->column_count; i++) {
        const struct value *old = &w->views->row[i];

        if (v->reads[i] && (old->type != w->row[i].type ||
                            sdb__value_compare(old, &w->row[i], ORDERED_BYTES) != 0))
            return true;
    }
    return false;
}

sdb_status sdb__matviews_remove(struct writer *w, sdb_slice key, bool is_update)
{
    struct matviews *m = w->views;
    const sdb_status found = sdb__model_get(writer_txn(w), w->table->keyspace, key, &m->record);

    if (found != SDB_NOTFOUND) { /* a hook may have deleted it */
        TRY(found);
        TRY(decode_changed_row(w, key, &m->record));
    }
    for (struct followed_view *v = m->first; v; v = v->next) {
        v->is_unaffected = found == SDB_OK && is_update && !update_affects(w, v);
        if (found == SDB_OK && !v->is_unaffected) TRY(work_on_view(w, v, remove_from_view));
    }
    return SDB_OK;
}

sdb_status sdb__matviews_add(struct writer *w, bool is_update)
{
    TRY(decode_changed_row(w, matview_slice(&w->key), &w->record));
    for (struct followed_view *v = w->views->first; v; v = v->next)
        if (!is_update || !v->is_unaffected) TRY(work_on_view(w, v, add_to_view));
    return SDB_OK;
}

void sdb__matviews_done(struct writer *w)
{
    for (const struct followed_view *v = w->views->first; v; v = v->next)
        sdb__matview_indexer_done(v->indexer);
    sdb__buffer_done(w->views->store.allocator, &w->views->record);
    sdb__buffer_done(w->views->store.allocator, &w->views->unindexed);
    sdb__matview_writer_done(&w->views->store);
    sdb__matview_inputs_done(&w->views->inputs);
    sdb__matview_encoder_done(&w->views->encoder);
}
