/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_names.c: the dictionary of labels, edge types and property keys.
 *
 * Numbers are assigned in memory, once for all transactions, and are never taken back. A commit
 * stores the names up to the highest that it used, unless they are known to be stored. Each entry
 * has a suffix unique to its commit, so two transactions that introduce a name do not conflict.
 *
 * Other processes, leaders and prepared transactions would give the same number to different names.
 * There, a new name is committed at once as a maintenance step, and a process that finds names of
 * another reloads the dictionary. If a step is not possible, as in a graph that is not committed
 * yet, the name waits for its commit. All suffixes are 0 then, so two uses of one number conflict.
 */
#include <sdb/table.h>

#include "engine/base/mutant.h"
#include "index/graph/store/graph_store.h"
#include "index/kv/core/replicating.h"

enum { PAGE_NAMES = 1024, PAGES = GRAPH_NAMES_MAX / PAGE_NAMES };

struct name {
    uint32_t number, size;
    char text[];
};

struct graph_names {
    const sdb_allocator *allocator;
    sdb_table *by_text;         /* under model->lock, as is the arena */
    struct arena arena;
    _Atomic uint32_t count;     /* names 1 to count can be read without the lock */
    _Atomic uint32_t committed; /* names 1 to this are stored */
    const struct name **pages[PAGES];
};

static sdb_status append_name(struct graph_names *names, sdb_slice text)
{
    const uint32_t count = names->count;
    const struct name ***page;
    struct name *name;

    if (text.size > GRAPH_NAME_BYTES_MAX)
        return FAIL(SDB_LIMIT, "a label, edge type or property key has %zu bytes; the limit is %d",
                    text.size, GRAPH_NAME_BYTES_MAX);
    if (count == GRAPH_NAMES_MAX)
        return FAIL(SDB_LIMIT, "a graph can have at most %d labels, edge types and property keys",
                    GRAPH_NAMES_MAX);
    page = &names->pages[count / PAGE_NAMES];
    if (!*page) *page = sdb__arena_alloc(&names->arena, PAGE_NAMES * sizeof(void *));
    name = sdb__arena_alloc(&names->arena, sizeof *name + text.size + 1);
    if (!*page || !name) return SDB_NOMEM;
    name->number = count + 1;
    name->size = (uint32_t)text.size;
    if (text.size) memcpy(name->text, text.data, text.size);
    name->text[text.size] = '\0';
    TRY(sdb_table_put(names->by_text, (sdb_slice){name->text, name->size}, name, NULL));
    (*page)[count % PAGE_NAMES] = name;
    names->count = count + 1;
    return SDB_OK;
}

struct loading {
    struct graph_names *names;
    sdb_keyspace *keyspace;
};

static sdb_status load_name(void *context, sdb_slice key, sdb_slice text)
{
    const struct loading *loading = context;
    struct graph_names *names = loading->names;
    const struct name *known = sdb_table_get(names->by_text, text);
    const uint8_t *at = (const uint8_t *)key.data + 1;
    uint64_t number;

    if (!key_read_number(&at, at + key.size - 1, &number) || text.size > GRAPH_NAME_BYTES_MAX ||
        number != (known ? known->number : names->count + 1))
        return FAIL(SDB_CORRUPT, "graph \"%s\" is corrupt: its dictionary is inconsistent",
                    sdb_keyspace_name(loading->keyspace));
    return known ? SDB_OK : append_name(names, text);
}

sdb_status sdb__graph_names_load(sdb_txn *txn, const struct model *model, struct graph_names **out)
{
    struct graph_names *names = sdb__mem_zalloc(model->allocator, 1, sizeof *names);
    struct loading loading = {names, model->keyspace};

    if (!names) return SDB_NOMEM;
    *out = names;
    names->allocator = names->arena.allocator = model->allocator;
    TRY(sdb_table_new(model->allocator, &names->by_text));
    TRY(sdb__graph_each(txn, model->keyspace, PREFIX_NAME, NULL, load_name, &loading));
    names->committed = names->count;
    return SDB_OK;
}

static sdb_status read_last_number(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_number)
{
    const uint8_t prefix = PREFIX_NAME;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    *out_number = 0;
    TRY(sdb_cursor_open(txn, keyspace, &(sdb_range){.prefix = {&prefix, 1}}, &cursor));
    status = sdb_cursor_last(cursor, &key, NULL);
    if (status == SDB_OK) {
        const uint8_t *at = (const uint8_t *)key.data + 1;

        if (!key_read_number(&at, at + key.size - 1, out_number)) *out_number = 0;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__graph_names_are_old(sdb_txn *txn, const struct model *model,
                                    const struct graph_names *names, bool *out_old)
{
    const unsigned tracking = sdb__model_untracked_begin(txn);
    uint64_t stored;
    const sdb_status status = read_last_number(txn, model->keyspace, &stored);

    sdb__model_untracked_end(txn, tracking);
    *out_old = stored > names->committed;
    return status;
}

void sdb__graph_names_free(struct graph_names *names)
{
    if (!names) return;
    sdb_table_free(names->by_text);
    sdb__arena_done(&names->arena);
    sdb__mem_free(names->allocator, names);
}

uint32_t sdb__graph_name_count(const struct graph *graph)
{
    return graph->shared->names->count;
}

/*
 * A serializable transaction that finds no name reads nothing else, yet depends on nothing having
 * that name. It tracks the dictionary instead.
 */
static void track_new_names(const struct graph *graph)
{
    struct short_key first, last;

    key_init(&first, PREFIX_NAME);
    key_init(&last, PREFIX_NAME + 1);
    sdb__model_track(graph->txn, graph->keyspace, key_slice(&first), key_slice(&last));
}

static uint32_t look_up_name(const struct graph *graph, sdb_slice text)
{
    const struct name *name;

    (void)pthread_mutex_lock(&graph->model->lock);
    name = sdb_table_get(graph->shared->names->by_text, text);
    (void)pthread_mutex_unlock(&graph->model->lock);
    return name ? name->number : 0;
}

uint32_t sdb__graph_find_name(struct graph *graph, const char *text, size_t size)
{
    const uint32_t number = look_up_name(graph, (sdb_slice){text, size});

    if (!number) track_new_names(graph);
    return number;
}

/* Appends a stored name, unless this copy has given its number away. SDB_END if it has. */
static sdb_status adopt_name(const struct graph *graph, uint32_t number, sdb_slice text)
{
    struct graph_names *names = graph->shared->names;
    sdb_status status;

    (void)pthread_mutex_lock(&graph->model->lock);
    if (number <= names->committed) status = SDB_OK;
    else if (number != names->count + 1) status = SDB_END;
    else if ((status = append_name(names, text)) == SDB_OK) names->committed = number;
    (void)pthread_mutex_unlock(&graph->model->lock);
    return status;
}

/* A handle that has been alone stores names with other suffixes, so their keys do not conflict. */
static sdb_status guard_names(sdb_txn *txn, sdb_keyspace *keyspace)
{
    struct short_key first, last;

    key_init(&first, PREFIX_NAME);
    key_init(&last, PREFIX_NAME + 1);
    return sdb__model_guard(txn, keyspace, key_slice(&first), key_slice(&last));
}

struct new_name {
    const struct graph *graph;
    sdb_slice text;
    uint32_t number; /* under which the step has stored it, or 0 */
};

/* Adopts the names that others have stored, and stores the new one after them. */
static sdb_status store_new_name(struct model *model, sdb_txn *txn, void *context)
{
    struct new_name *name = context;
    struct short_key key;
    uint32_t number;

    name->number = 0;
    TRY(sdb__graph_read_header(txn, model->keyspace));
    for (number = name->graph->shared->names->committed + 1;; number++) {
        sdb_slice stored_key, text;
        sdb_cursor *cursor;
        sdb_status status;
        bool is_free;

        key_init(&key, PREFIX_NAME);
        key_add_number(&key, number);
        TRY(sdb_cursor_open(txn, model->keyspace, &(sdb_range){.prefix = key_slice(&key)},
                            &cursor));
        status = sdb_cursor_first(cursor, &stored_key, &text);
        is_free = status == SDB_END || MUTANT(graph_name_overwritten);
        if (!is_free && status == SDB_OK) status = adopt_name(name->graph, number, text);
        sdb_cursor_close(cursor);
        if (is_free) break;
        TRY(status);
    }
    if (number > GRAPH_NAMES_MAX || look_up_name(name->graph, name->text)) return SDB_OK;
    TRY(guard_names(txn, model->keyspace));
    name->number = number;
    key_add_number(&key, 0);
    return sdb_put(txn, model->keyspace, key_slice(&key), name->text);
}

struct unstored_names {
    const struct graph *graph;
    uint32_t last; /* that the step has stored, or 0 */
};

/* Stores the names that have waited, unless another process has used their numbers. */
static sdb_status store_unstored_names(struct model *model, sdb_txn *txn, void *context)
{
    struct unstored_names *unstored = context;
    const struct graph_names *names = unstored->graph->shared->names;
    const uint32_t committed = names->committed, count = names->count;
    struct short_key key;
    uint64_t stored;

    unstored->last = 0;
    TRY(sdb__graph_read_header(txn, model->keyspace));
    TRY(read_last_number(txn, model->keyspace, &stored));
    if (stored != committed) return SDB_OK;
    TRY(guard_names(txn, model->keyspace));
    for (uint32_t name = committed + 1; name <= count; name++) {
        key_init(&key, PREFIX_NAME);
        key_add_number(&key, name);
        key_add_number(&key, 0);
        TRY(sdb_put(txn, model->keyspace, key_slice(&key), sdb__graph_name(unstored->graph, name)));
    }
    unstored->last = count;
    return SDB_OK;
}

static void raise_committed(struct graph_names *names, uint32_t last)
{
    uint32_t seen = names->committed;

    while (seen < last && !atomic_compare_exchange_weak(&names->committed, &seen, last)) continue;
}

/* SDB_END if this thread cannot commit a step, or some names stay unstored. */
static sdb_status commit_unstored_names(struct graph *graph)
{
    struct graph_names *names = graph->shared->names;
    struct unstored_names unstored = {graph, 0};
    struct model *model = graph->model;
    bool has_unstored;

    if (!sdb__replication_may_block(model->db) || maintenance_in_step(&model->db->maintenance))
        return SDB_END;
    TRY(sdb__model_may_write(model, graph->txn));
    (void)pthread_mutex_lock(&model->lock);
    has_unstored = names->count != names->committed;
    (void)pthread_mutex_unlock(&model->lock);
    if (!has_unstored) return SDB_OK;
    TRY(sdb__model_run_as_step(model, store_unstored_names, &unstored));
    raise_committed(names, unstored.last);
    return unstored.last ? SDB_OK : SDB_END;
}

static sdb_status commit_new_name(struct graph *graph, sdb_slice text)
{
    struct new_name name = {graph, text, 0};

    if (text.size > GRAPH_NAME_BYTES_MAX) return SDB_END;
    TRY(commit_unstored_names(graph));
    TRY(sdb__model_run_as_step(graph->model, store_new_name, &name));
    return name.number ? adopt_name(graph, name.number, text) : SDB_OK;
}

sdb_status sdb__graph_add_name(struct graph *graph, const char *text, size_t size,
                               uint32_t *out_name)
{
    struct graph_names *names = graph->shared->names;
    const struct name *name;
    sdb_status status = SDB_OK;

    *out_name = look_up_name(graph, (sdb_slice){text, size});
    if (*out_name) return SDB_OK;
    if (sdb__model_is_shared(graph->model)) ASIDE(commit_new_name(graph, (sdb_slice){text, size}));
    (void)pthread_mutex_lock(&graph->model->lock);
    name = sdb_table_get(names->by_text, (sdb_slice){text, size});
    if (!name) status = append_name(names, (sdb_slice){text, size});
    if (status == SDB_OK) *out_name = name ? name->number : names->count;
    (void)pthread_mutex_unlock(&graph->model->lock);
    return status;
}

sdb_slice sdb__graph_name(const struct graph *graph, uint32_t name)
{
    const struct graph_names *names = graph->shared->names;
    const struct name *entry;

    if (!name || name > names->count) return (sdb_slice){"", 0};
    entry = names->pages[(name - 1) / PAGE_NAMES][(name - 1) % PAGE_NAMES];
    return (sdb_slice){entry->text, entry->size};
}

sdb_status sdb__graph_use_name(struct graph *graph, uint32_t name)
{
    if (!name || name > graph->shared->names->count)
        return FAIL(SDB_INVALID, "name number %u is not in the graph's dictionary", name);
    if (name > graph->highest_name) graph->highest_name = name;
    return SDB_OK;
}

sdb_status sdb__graph_names_store(struct graph *graph)
{
    const bool is_shared = sdb__model_is_shared(graph->model);
    uint32_t committed = graph->shared->names->committed;
    struct short_key key;

    if (committed < graph->highest_name && is_shared) {
        ASIDE(commit_unstored_names(graph));
        committed = graph->shared->names->committed;
    }
    if (committed < graph->highest_name && is_shared) TRY(guard_names(graph->txn, graph->keyspace));
    for (uint32_t name = committed + 1; name <= graph->highest_name; name++) {
        key_init(&key, PREFIX_NAME);
        key_add_number(&key, name);
        key_add_number(&key, is_shared ? 0 : sdb__model_next_id(graph->model));
        TRY(sdb_put(graph->txn, graph->keyspace, key_slice(&key), sdb__graph_name(graph, name)));
    }
    return SDB_OK;
}

void sdb__graph_names_committed(struct graph *graph)
{
    raise_committed(graph->shared->names, graph->highest_name);
}
