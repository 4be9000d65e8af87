/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_state.c: the state that transactions on a graph share, and that of each transaction.
 *
 * A transaction writes straight into its write set, so a savepoint needs no work, and a rollback
 * only drops caches. No counter is stored: ids continue after the highest stored one.
 */
#include "index/graph/store/adjacency.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_hold.h"

enum { LOADS_MAX = 100 };

static const uint8_t header_key[] = {PREFIX_HEADER};
static const uint8_t header_magic[] = {'g', 'r', 'a', 'p', 'h'};

sdb_status (sdb__graph_corrupt)(const struct graph *graph, const char *problem)
{
    return FAIL(SDB_CORRUPT, "graph \"%s\" is corrupt: %s", sdb_keyspace_name(graph->keyspace),
                problem);
}

/* ---- ranges of keys ----------------------------------------------------------------------- */

struct prefix_range {
    uint8_t bytes[2];
    sdb_slice bounds[2];
    sdb_range range;
};

static const sdb_range *prefix_range(struct prefix_range *r, enum graph_prefix prefix)
{
    const bool has_ids = prefix >= PREFIX_NODE && prefix <= PREFIX_EDGE_SOURCES;

    r->bytes[0] = (uint8_t)prefix;
    r->bytes[1] = (uint8_t)(prefix + (has_ids ? 0x10 : 1));
    r->bounds[0] = (sdb_slice){&r->bytes[0], 1};
    r->bounds[1] = (sdb_slice){&r->bytes[1], 1};
    r->range = (sdb_range){.lower = &r->bounds[0], .upper = &r->bounds[1]};
    return &r->range;
}

sdb_status sdb__graph_each(sdb_txn *txn, sdb_keyspace *keyspace, enum graph_prefix prefix,
                           const struct graph_guard *guard, graph_entry_fn fn, void *context)
{
    struct prefix_range range;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, keyspace, prefix_range(&range, prefix), &cursor));
    for (uint64_t i = 0; (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK; i++) {
        status = guard_tick(guard, i);
        if (status == SDB_OK) status = fn(context, key, value);
        if (status != SDB_OK) break;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

uint64_t sdb__graph_estimate_keys(sdb_keyspace *keyspace, enum graph_prefix prefix)
{
    struct prefix_range range;
    uint64_t count = 0;

    ASIDE(sdb_count_approx(keyspace, prefix_range(&range, prefix), &count));
    return count;
}

/* Raises *last to the highest id under a prefix. */
static sdb_status read_last_id(sdb_txn *txn, sdb_keyspace *keyspace, enum graph_prefix prefix,
                               uint64_t *last)
{
    struct prefix_range range;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;
    uint64_t id;

    TRY(sdb_cursor_open(txn, keyspace, prefix_range(&range, prefix), &cursor));
    status = sdb_cursor_last(cursor, &key, NULL);
    if (status == SDB_OK && key_read_id(key, prefix, &id) && id > *last) *last = id;
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- the header --------------------------------------------------------------------------- */

sdb_status sdb__graph_create(sdb_txn *txn, sdb_keyspace *keyspace)
{
    uint8_t header[sizeof header_magic + 1];

    memcpy(header, header_magic, sizeof header_magic);
    header[sizeof header_magic] = GRAPH_FORMAT_VERSION;
    return sdb_put(txn, keyspace, (sdb_slice){header_key, 1}, (sdb_slice){header, sizeof header});
}

sdb_status sdb__graph_read_header(sdb_txn *txn, sdb_keyspace *keyspace)
{
    const char *name = sdb_keyspace_name(keyspace);
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    status = sdb_cursor_seek(cursor, (sdb_slice){header_key, 1}, &key, &value);
    if (status == SDB_OK && key.size == 1 && !memcmp(key.data, header_key, 1) &&
        value.size > sizeof header_magic &&
        !memcmp(value.data, header_magic, sizeof header_magic)) {
        const unsigned version = ((const uint8_t *)value.data)[sizeof header_magic];

        if (version < GRAPH_FORMAT_FIRST || version > GRAPH_FORMAT_VERSION)
            status = FAIL(SDB_INVALID, "graph \"%s\" has format version %u, but this release "
                          "reads up to version %d", name, version, GRAPH_FORMAT_VERSION);
    } else if (status >= SDB_OK) {
        status = sdb_cursor_first(cursor, &key, NULL);
        if (status == SDB_OK) status = FAIL(SDB_INVALID, "keyspace \"%s\" is not a graph", name);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_NOTFOUND : status;
}

/* ---- shared state ------------------------------------------------------------------------- */

static void release_shared(const struct model *model, struct graph_shared *shared)
{
    if (!shared || atomic_fetch_sub(&shared->references, 1) > 1) return;
    sdb__graph_names_free(shared->names);
    sdb__mem_free(model->allocator, shared);
}

static void clear_model(struct model *model)
{
    struct graph_shared **slot = model->state, *shared;

    (void)pthread_mutex_lock(&model->lock);
    shared = *slot;
    *slot = NULL;
    (void)pthread_mutex_unlock(&model->lock);
    release_shared(model, shared);
}

static sdb_status run_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    struct graph *graph;

    TRY(sdb__graph_attach(txn, model->keyspace, &graph));
    return sdb__adjacency_fold(graph, out_backlog);
}

static sdb_status fold_all_deltas(struct model *model)
{
    return sdb__graph_compact(model->db, model->keyspace);
}

static sdb_status find_removal(const struct graph *graph, sdb_cursor *cursor, unsigned prefix)
{
    struct adjacency_key delta;
    sdb_slice key;

    do {
        TRY(sdb_cursor_next(cursor, &key, NULL));
        TRY(sdb__adjacency_read_key(graph, key, prefix, &delta));
    } while (delta.sequence % 2 == 0);
    return SDB_OK;
}

static sdb_status find_removed_edge(struct model *model, sdb_txn *txn)
{
    sdb_status status = SDB_END;
    struct graph *graph;

    TRY(sdb__graph_attach(txn, model->keyspace, &graph));
    for (uint8_t prefix = PREFIX_DELTA; prefix <= PREFIX_DELTA + 1 && status == SDB_END; prefix++) {
        sdb_cursor *cursor;

        TRY(sdb_cursor_open(txn, model->keyspace, &(sdb_range){.prefix = {&prefix, 1}}, &cursor));
        status = find_removal(graph, cursor, prefix);
        sdb_cursor_close(cursor);
    }
    return status;
}

static const struct model_type graph_type = {
    .name = "graph", .state_size = sizeof(void *), .clear = clear_model, .step = run_step,
    .purge = fold_all_deltas, .find_deleted = find_removed_edge,
    .replace_unused_names = sdb__graph_replace_unused_names};

sdb_status sdb__graph_open_model(sdb_keyspace *keyspace)
{
    struct model *model;

    return sdb__model_open(keyspace, &graph_type, &model);
}

static sdb_status read_shared(sdb_txn *txn, struct model *model, struct graph_shared *shared)
{
    sdb_keyspace *keyspace = model->keyspace;
    const sdb_status status = sdb__graph_read_header(txn, keyspace);
    uint64_t last_node = 0, last_edge = 0;

    if (status < SDB_OK) return status; /* the header of a new graph is not committed yet */
    TRY(read_last_id(txn, keyspace, PREFIX_NODE, &last_node));
    TRY(read_last_id(txn, keyspace, PREFIX_EDGE, &last_edge));
    TRY(read_last_id(txn, keyspace, PREFIX_EDGE_SOURCES, &last_edge));
    (void)sdb__model_counter_raise(model, COUNTER_NODES, last_node);
    (void)sdb__model_counter_raise(model, COUNTER_EDGES, last_edge);
    shared->deltas = sdb__graph_estimate_keys(keyspace, PREFIX_DELTA) +
                     sdb__graph_estimate_keys(keyspace, PREFIX_DELTA + 1);
    shared->fold_threshold = sdb__adjacency_fold_threshold(keyspace);
    return sdb__graph_names_load(txn, model, &shared->names);
}

/* Reads the newest commit. A dropped graph is visible only to the caller's older snapshot. */
static sdb_status load_shared(sdb_txn *own, struct model *model, struct graph_shared **out)
{
    static _Atomic uint64_t copies;
    struct graph_shared *shared = sdb__mem_zalloc(model->allocator, 1, sizeof *shared);
    sdb_status status = SDB_OK;
    sdb_txn *newest = NULL;

    if (!shared) return SDB_NOMEM;
    shared->references = 1;
    shared->identity = ++copies;
    shared->epoch = sdb__model_epoch(model);
    if (!sdb__model_is_dropped(model)) status = sdb_txn_begin(model->db, SDB_TXN_READ, &newest);
    if (status == SDB_OK) status = read_shared(newest ? newest : own, model, shared);
    sdb_txn_abort(newest);
    if (status == SDB_OK) *out = shared;
    else release_shared(model, shared);
    return status;
}

/* Returns a reference to the installed state, after installing `loaded` if there is none. */
static struct graph_shared *share(struct model *model, struct graph_shared *loaded)
{
    struct graph_shared **slot = model->state, *shared;

    (void)pthread_mutex_lock(&model->lock);
    if (!*slot && loaded && !sdb__model_is_dropped(model)) {
        *slot = loaded;
        loaded->references++;
    }
    shared = *slot ? *slot : loaded;
    if (shared) shared->references++;
    (void)pthread_mutex_unlock(&model->lock);
    return shared;
}

static sdb_status acquire_shared(sdb_txn *txn, struct model *model, struct graph_shared **out)
{
    struct graph_shared *loaded;

    *out = share(model, NULL);
    if (*out) return SDB_OK;
    TRY(load_shared(txn, model, &loaded));
    *out = share(model, loaded);
    if (*out == loaded) loaded->references--;
    else release_shared(model, loaded);
    return SDB_OK;
}

/* The state is loaded again if another process has added names, or has become the owner. */
static sdb_status acquire_current(sdb_txn *txn, struct model *model, struct graph_shared **out)
{
    for (unsigned loads = 0; loads < LOADS_MAX; loads++) {
        sdb_status status = SDB_OK;
        bool is_old;

        TRY(acquire_shared(txn, model, out));
        if (!sdb__model_has_others(model)) return SDB_OK;
        is_old = (*out)->epoch != sdb__model_epoch(model);
        if (!is_old) status = sdb__graph_names_are_old(txn, model, (*out)->names, &is_old);
        if (status == SDB_OK && !is_old) return SDB_OK;
        release_shared(model, *out);
        TRY(status);
        clear_model(model);
    }
    return FAIL(SDB_CONFLICT, "the dictionary of graph \"%s\" keeps changing: retry",
                sdb_keyspace_name(model->keyspace));
}

/*
 * A change of owner or role resets the counter to 0. It is valid again only after the handle has
 * reloaded the graph's state.
 */
bool sdb__graph_may_have_id(struct graph *graph, enum model_counter counter, uint64_t id)
{
    return id != GRAPH_NEW_ID && (sdb__model_has_others(graph->model) ||
                                  id <= sdb__model_counter_add(graph->model, counter, 0) ||
                                  graph->shared->epoch != sdb__model_epoch(graph->model));
}

sdb_status sdb__graph_take_ids(struct graph *graph, enum model_counter counter, uint64_t count,
                               uint64_t *id)
{
    uint64_t last;

    if (*id != GRAPH_NEW_ID) {
        if (*id > GRAPH_ID_MAX)
            return FAIL(SDB_LIMIT, "the id of a node or edge must be between 0 and 2^60 - 1");
        (void)sdb__model_counter_raise(graph->model, counter, *id);
        return SDB_OK;
    }
    last = sdb__model_counter_add(graph->model, counter, count);
    if (last > GRAPH_ID_MAX || count > GRAPH_ID_MAX - last) {
        sdb__model_counter_return(graph->model, counter, graph->shared->epoch, last + count, last);
        return FAIL(SDB_LIMIT, "cannot generate an id: the graph has reached 2^60 - 1");
    }
    *id = last + 1;
    return SDB_OK;
}

/* ---- a transaction's state ---------------------------------------------------------------- */

void sdb__graph_forget(struct graph *graph)
{
    graph->changes++;
    graph->cached_node = GRAPH_NEW_ID;
    graph->deltas = DELTAS_UNKNOWN;
    graph->has_indexes = false;
}

static void free_graph(struct graph *graph)
{
    const sdb_allocator *allocator = graph->allocator;

    release_shared(graph->model, graph->shared);
    sdb__keyspace_release(graph->keyspace);
    sdb__buffer_done(allocator, &graph->node_record);
    sdb__buffer_done(allocator, &graph->edge_record);
    sdb__buffer_done(allocator, &graph->value);
    sdb__buffer_done(allocator, &graph->key);
    sdb__buffer_done(allocator, &graph->other_key);
    sdb__arena_done(&graph->scratch);
    sdb__arena_done(&graph->arguments);
    sdb__arena_done(&graph->result);
    sdb__mem_free(allocator, graph->indexes);
    graph->txn = NULL;
    if (!graph->pins) sdb__mem_free(allocator, graph);
}

void sdb__graph_unpin(struct graph *graph)
{
    if (graph && !--graph->pins && !graph->txn) sdb__mem_free(graph->allocator, graph);
}

static sdb_status before_commit(struct graph *graph)
{
    struct graph_shared *shared = graph->shared;

    if (!graph->has_written || sdb__model_is_dropped(graph->model)) return SDB_OK;
    TRY(sdb__graph_names_store(graph));
    if (!graph->deltas_written) return SDB_OK;
    /* Counted now, so that the step which this commit starts sees them. */
    shared->deltas += graph->deltas_written;
    if (shared->deltas < shared->fold_threshold) return SDB_OK;
    return sdb__model_schedule(graph->model, graph->txn, MODEL_DUE);
}

static sdb_status on_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct graph *graph = (struct graph *)hook;

    if (event == TXN_BEFORE_COMMIT) return before_commit(graph);
    if (event == TXN_AFTER_ROLLBACK) sdb__graph_forget(graph);
    if (event == TXN_COMMITTED && graph->has_written) {
        sdb__graph_names_committed(graph);
        graph->shared->changes += graph->changes;
    }
    if (event == TXN_COMMITTED || event == TXN_ABORTED) free_graph(graph);
    return SDB_OK;
}

sdb_status sdb__graph_attach(sdb_txn *txn, sdb_keyspace *keyspace, struct graph **out)
{
    static const uint8_t load_lock[] = {PREFIX_LOAD_LOCK};
    struct graph_shared *shared;
    struct model *model;
    struct graph *graph;

    TRY(sdb__model_open(keyspace, &graph_type, &model));
    *out = (struct graph *)sdb__txn_hook_find(txn, model);
    if (*out) return SDB_OK;
    TRY(acquire_current(txn, model, &shared));
    graph = sdb__mem_alloc(model->allocator, sizeof *graph);
    if (!graph) {
        release_shared(model, shared);
        return SDB_NOMEM;
    }
    *graph = (struct graph){.hook = {.owner = model, .notify = on_event}, .txn = txn,
                            .keyspace = keyspace, .model = model, .shared = shared,
                            .allocator = model->allocator, .cached_node = GRAPH_NEW_ID};
    graph->scratch.allocator = graph->arguments.allocator = model->allocator;
    graph->result.allocator = model->allocator;
    sdb__keyspace_hold(keyspace);
    sdb__txn_hook_add(txn, &graph->hook);
    sdb__model_track(txn, keyspace, (sdb_slice){load_lock, 1}, (sdb_slice){load_lock, 1});
    *out = graph;
    return SDB_OK;
}

sdb_status sdb__graph_begin_write(struct graph *graph)
{
    sdb__arena_reset(&graph->scratch);
    graph->changes++;
    if (graph->has_written) return SDB_OK;
    TRY(sdb__model_may_write(graph->model, graph->txn));
    sdb__model_expect_runs(graph->model);
    graph->has_written = true;
    return SDB_OK;
}

sdb_status sdb__graph_get(struct graph *graph, sdb_slice key, struct buffer *value)
{
    sdb__model_track(graph->txn, graph->keyspace, key, key);
    return sdb__model_get(graph->txn, graph->keyspace, key, value);
}

sdb_txn *sdb__graph_txn(const struct graph *graph)
{
    return graph->txn;
}

uint64_t sdb__graph_change_count(const struct graph *graph)
{
    return graph->changes;
}

uint64_t sdb__graph_identity(const struct graph *graph)
{
    return graph->shared->identity;
}

/* ---- estimates ---------------------------------------------------------------------------- */

static uint64_t estimate_nodes(const struct graph *graph, uint32_t label)
{
    struct short_key prefix;
    uint64_t count = 0;

    if (!label) return sdb__graph_estimate_keys(graph->keyspace, PREFIX_NODE);
    key_init(&prefix, PREFIX_LABEL);
    key_add_number(&prefix, label);
    ASIDE(sdb_count_approx(graph->keyspace, &(sdb_range){.prefix = key_slice(&prefix)}, &count));
    return count;
}

static uint64_t estimate_edges(sdb_keyspace *keyspace)
{
    enum { EDGES_PER_BLOCK = 300 };

    return sdb__graph_estimate_keys(keyspace, PREFIX_BLOCK) * EDGES_PER_BLOCK +
           sdb__graph_estimate_keys(keyspace, PREFIX_DELTA);
}

enum { SUBJECT_EDGES = 1, SUBJECT_NODES /* plus a label */ };

/* Sampling the tree costs as much as 50 hops, so a result is kept until it may be 1/16 off. */
static uint64_t cached_estimate(const struct graph *graph, uint64_t subject)
{
    struct graph_estimate *slot = &graph->shared->estimates[subject % CACHED_ESTIMATES], estimate;
    const uint64_t changes = graph->shared->changes;

    (void)pthread_mutex_lock(&graph->model->lock);
    estimate = *slot;
    (void)pthread_mutex_unlock(&graph->model->lock);
    if (estimate.subject == subject && changes <= estimate.changes + estimate.count / 16)
        return estimate.count;
    estimate = (struct graph_estimate){
        .subject = subject, .changes = changes,
        .count = subject == SUBJECT_EDGES
                     ? estimate_edges(graph->keyspace)
                     : estimate_nodes(graph, (uint32_t)(subject - SUBJECT_NODES))};
    (void)pthread_mutex_lock(&graph->model->lock);
    *slot = estimate;
    (void)pthread_mutex_unlock(&graph->model->lock);
    return estimate.count;
}

uint64_t sdb__graph_estimate_nodes(struct graph *graph, uint32_t label)
{
    return cached_estimate(graph, (uint64_t)SUBJECT_NODES + label);
}

uint64_t sdb__graph_estimate_edges(struct graph *graph)
{
    const uint64_t count = cached_estimate(graph, SUBJECT_EDGES);
    const uint64_t last = sdb__model_counter_add(graph->model, COUNTER_EDGES, 0);

    return count < last ? count : last;
}

uint64_t sdb__graph_estimate_size(sdb_keyspace *keyspace)
{
    return sdb__graph_estimate_keys(keyspace, PREFIX_NODE) + estimate_edges(keyspace);
}
