/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_records.c: see cypher_records.h. */
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"

#include <assert.h>

enum { ARENA_OVERHEAD_BYTES = 1024, WRITES_BEFORE_SHRINKING = 8 };
enum { UNHASHED_PROPERTIES_MAX = 16, HASH_ENTRY_BYTES = 48 };

struct cy_records {
    struct keyset keys;
    struct buffer pointers; /* to the record of each key */
    struct arena arena;
    struct cy_record *listed;
    uint64_t counted, buffered_bytes;
};

struct cy_record *sdb__cy_record_find(const struct cy_context *context, const struct value *entity)
{
    const struct cy_records *all = context->records;
    const uint64_t key[] = {cy_id_of(entity), cy_is(entity, T_EDGE)};
    const size_t number =
        all && all->keys.count ? sdb__keyset_find(&all->keys, key, sizeof key) : SIZE_MAX;

    return number == SIZE_MAX ? NULL : ((struct cy_record **)(void *)all->pointers.data)[number];
}

sdb_status sdb__cy_record_add(struct cy_context *context, const struct value *entity,
                              uint64_t max_bytes, struct cy_record **out)
{
    const uint64_t key[] = {cy_id_of(entity), cy_is(entity, T_EDGE)};
    struct cy_records *all = context->records;
    struct run *run = context->run;
    size_t number;
    bool is_new;

    *out = NULL;
    if ((all && all->counted > max_bytes) || run->memory > run->memory_most / 8 * 7) return SDB_OK;
    if (!all) {
        all = context->records = sdb__mem_zalloc(run->allocator, 1, sizeof *all);
        if (!all) return SDB_NOMEM;
        sdb__keyset_init(&all->keys, run);
        all->arena.allocator = run->allocator;
    }
    *out = sdb__arena_alloc(&all->arena, sizeof **out);
    if (!*out) return SDB_NOMEM;
    **out = (struct cy_record){.entity = *entity};
    TRY(sdb__value_keep(&all->arena, &(*out)->entity));
    TRY(sdb__buffer_append(run->allocator, &all->pointers, (const void *)out, sizeof(void *)));
    TRY(sdb__keyset_add(&all->keys, run, key, sizeof key, &number, &is_new));
    assert(is_new);
    return sdb__run_hold(run, &all->counted, all->arena.used_bytes + all->pointers.capacity);
}

/* ---- buffered properties ------------------------------------------------------------------ */

struct cy_buffered *sdb__cy_record_buffered(const struct cy_record *record, uint32_t key)
{
    struct cy_buffered *b = record ? record->buffered : NULL;

    if (b && record->buffered_by_key)
        return sdb_table_get(record->buffered_by_key, (sdb_slice){&key, sizeof key});
    while (b && b->key != key) b = b->next;
    return b;
}

/* An excess leads to a flush, and not to an error. */
static void count_buffered(struct cy_context *context, struct cy_buffered *b, uint64_t bytes)
{
    context->run->memory = context->run->memory - b->counted + bytes;
    context->records->buffered_bytes = context->records->buffered_bytes - b->counted + bytes;
    b->counted = bytes;
}

static uint64_t size_of_buffered(const struct cy_buffered *b)
{
    const size_t bytes = b->storage.arena.used_bytes;

    return sizeof *b + HASH_ENTRY_BYTES + (bytes ? bytes + ARENA_OVERHEAD_BYTES : 0);
}

static void drop_buffered(struct cy_context *context, struct cy_buffered **link)
{
    struct cy_buffered *b = *link;

    *link = b->next;
    count_buffered(context, b, 0);
    sdb__arena_done(&b->storage.arena);
    sdb__mem_free(context->run->allocator, b);
}

void sdb__cy_record_clear(struct cy_context *context, const struct value *entity)
{
    struct cy_record *record = sdb__cy_record_find(context, entity);

    sdb__cy_decoded_forget(context, entity);
    if (!record) return;
    while (record->buffered) drop_buffered(context, &record->buffered);
    sdb_table_free(record->buffered_by_key);
    record->buffered_by_key = NULL;
    record->buffered_count = 0;
    record->version++;
}

static sdb_status is_indexed_key(struct graph *graph, bool on_edges, uint32_t key, bool *out)
{
    const struct graph_index *indexes;
    size_t count;

    *out = false;
    TRY(sdb__graph_indexes(graph, &indexes, &count));
    for (size_t i = 0; i < count; i++)
        for (unsigned k = 0; k < graph_index_key_count(&indexes[i]); k++)
            *out |= indexes[i].on_edges == on_edges && graph_index_key(&indexes[i], k) == key;
    return SDB_OK;
}

/* Puts a property at the front of the record's list. */
static sdb_status add_buffered(const sdb_allocator *allocator, struct cy_record *record,
                               uint32_t key)
{
    const struct cy_buffered *hashed = record->buffered_by_key ? record->buffered : NULL;
    struct cy_buffered *b = sdb__mem_alloc(allocator, sizeof *b);

    if (!b) return SDB_NOMEM;
    *b = (struct cy_buffered){record->buffered, key, .storage.arena.allocator = allocator};
    record->buffered = b;
    if (++record->buffered_count <= UNHASHED_PROPERTIES_MAX) return SDB_OK;
    if (!record->buffered_by_key) TRY(sdb_table_new(allocator, &record->buffered_by_key));
    for (; b != hashed; b = b->next)
        TRY(sdb_table_put(record->buffered_by_key, (sdb_slice){&b->key, sizeof b->key}, b, NULL));
    return SDB_OK;
}

static sdb_status buffer_property(struct cy_eval *e, struct cy_record *record, uint32_t key,
                                  struct value v, bool is_dirty)
{
    struct cy_buffered *b = sdb__cy_record_buffered(record, key);
    bool is_indexed;

    assert(record->is_listed);
    if (!b) {
        TRY(is_indexed_key(e->context->graph, cy_is(&record->entity, T_EDGE), key, &is_indexed));
        assert(!is_indexed || !is_dirty);
        if (is_indexed) return SDB_OK;
        TRY(add_buffered(e->context->run->allocator, record, key));
        b = record->buffered;
    }
    b->value = v;
    b->is_dirty = is_dirty;
    TRY(sdb__cy_growing_set(e, &b->storage, &b->value));
    count_buffered(e->context, b, size_of_buffered(b));
    return SDB_OK;
}

/* The new values may borrow from the old ones, so all are copied first. */
static sdb_status buffer_properties(struct cy_eval *e, struct cy_record *record,
                                    const struct graph_property *properties, size_t count,
                                    bool is_dirty)
{
    struct value *values;

    TRY(sdb__cy_alloc(e, count, sizeof *values, &values));
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__cy_from_stored(e, &properties[i].value, &values[i]));
        if (cy_is(&values[i], T_STRING)) TRY(sdb__cy_keep(e, &values[i]));
    }
    for (size_t i = 0; i < count; i++)
        TRY(buffer_property(e, record, properties[i].key, values[i], is_dirty));
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status write_entity(struct cy_context *context, const struct value *entity,
                               const struct graph_property *properties, size_t count, bool replaces)
{
    struct graph *graph = context->graph;
    struct graph_edge edge;

    sdb__cy_decoded_forget(context, entity);
    if (cy_is(entity, T_NODE))
        return sdb__graph_set_node_properties(graph, cy_id_of(entity), properties, count, replaces);
    edge = cy_edge_of(entity);
    return sdb__graph_set_edge_properties(graph, &edge, properties, count, replaces);
}

static sdb_status write_dirty(struct cy_eval *e, const struct cy_record *record)
{
    struct graph_property *properties;
    size_t count = 0;

    for (const struct cy_buffered *b = record->buffered; b; b = b->next) count += b->is_dirty;
    if (!count) return SDB_OK;
    TRY(cy_tick(e->context));
    TRY(sdb__cy_alloc(e, count, sizeof *properties, &properties));
    count = 0;
    for (const struct cy_buffered *b = record->buffered; b; b = b->next) {
        if (!b->is_dirty) continue;
        properties[count].key = b->key;
        TRY(sdb__cy_to_stored(e, &b->value, &properties[count++].value));
    }
    return write_entity(e->context, &record->entity, properties, count, false);
}

static void unlist_first_record(struct cy_context *context)
{
    struct cy_record *record = context->records->listed;

    context->records->listed = record->next_listed;
    record->is_listed = false;
    record->writes = 0;
    if (record->buffered) sdb__cy_record_clear(context, &record->entity);
}

sdb_status sdb__cy_records_flush(struct cy_eval *e)
{
    struct cy_context *context = e->context;

    while (context->records && context->records->listed) {
        struct arena arena = {.allocator = context->run->allocator};
        const sdb_status status =
            write_dirty(&(struct cy_eval){context, &arena, 0, e->at}, context->records->listed);

        sdb__arena_done(&arena);
        assert(status != SDB_END); /* only values that can be stored are buffered */
        TRY(status);
        unlist_first_record(context);
    }
    return SDB_OK;
}

static sdb_status flush_if_full(struct cy_eval *e)
{
    const struct run *run = e->context->run;
    const bool is_full = e->context->records->buffered_bytes > run->memory_most / 4 ||
                         run->memory > run->memory_most / 8 * 7;

    return is_full ? sdb__cy_records_flush(e) : SDB_OK;
}

void sdb__cy_record_changed(struct cy_context *context, struct cy_buffered *b)
{
    assert(!cy_is_null(&b->value));
    b->is_dirty = true;
    count_buffered(context, b, size_of_buffered(b));
}

static void list_record(struct cy_context *context, struct cy_record *record)
{
    assert(!record->is_listed);
    record->is_listed = true;
    record->next_listed = context->records->listed;
    context->records->listed = record;
}

/* e->arena holds only `stored`. Converting a value, and flushing it, take temporary copies. */
static bool has_room_to_buffer(const struct cy_eval *e, const struct graph_node *stored)
{
    const struct run *run = e->context->run;
    const uint64_t value_bytes = 3 * (uint64_t)e->arena->used_bytes;
    uint64_t bytes = value_bytes;

    for (size_t i = 0; i < stored->property_count; i++)
        bytes += sizeof(struct cy_buffered) + HASH_ENTRY_BYTES +
                 (stored->properties[i].value.size ? ARENA_OVERHEAD_BYTES : 0);
    return e->context->records->buffered_bytes + bytes <= run->memory_most / 4 &&
           run->memory + 3 * bytes <= run->memory_most / 8 * 7 &&
           run_judge_size(run, value_bytes) == SDB_OK;
}

/* Moves the properties that are in no index from the stored record to the buffer. */
static sdb_status shrink_record(struct cy_eval *e, struct cy_record *record)
{
    struct graph_property *indexed;
    struct graph_node stored;
    size_t count = 0;

    TRY(sdb__cy_decode(e->context->graph, &record->entity, e->arena, &stored));
    if (!has_room_to_buffer(e, &stored)) return SDB_OK;
    TRY(sdb__cy_alloc(e, stored.property_count, sizeof *indexed, &indexed));
    for (size_t i = 0; i < stored.property_count; i++) {
        const struct graph_property *property = &stored.properties[i];
        struct cy_buffered *b;

        if (!sdb__cy_record_buffered(record, property->key))
            TRY(buffer_properties(e, record, property, 1, false));
        b = sdb__cy_record_buffered(record, property->key);
        if (b) b->is_dirty = true;
        else indexed[count++] = *property;
    }
    record->version++;
    return write_entity(e->context, &record->entity, indexed, count, true);
}

static sdb_status count_write(struct cy_eval *e, struct cy_record *record)
{
    struct arena arena = {.allocator = e->context->run->allocator};
    sdb_status status;

    assert(record->is_listed);
    if (++record->writes % WRITES_BEFORE_SHRINKING ||
        sdb__graph_written_bytes(e->context->graph) < CY_LARGE_RECORD_BYTES)
        return SDB_OK;
    status = shrink_record(&(struct cy_eval){e->context, &arena, 0, e->at}, record);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__cy_record_relabeled(struct cy_eval *e, uint64_t node)
{
    struct cy_context *context = e->context;
    const struct value entity = cy_node(node);
    struct cy_record *record;

    if (sdb__graph_written_bytes(context->graph) < CY_LARGE_RECORD_BYTES) return SDB_OK;
    record = sdb__cy_record_find(context, &entity);
    if (!record) TRY(sdb__cy_record_add(context, &entity, context->run->memory_most / 64, &record));
    if (!record) return SDB_OK;
    if (!record->is_listed) list_record(context, record);
    return count_write(e, record);
}

sdb_status sdb__cy_record_set(struct cy_eval *e, const struct value *entity,
                              const struct graph_property *properties, size_t count, bool replaces)
{
    struct cy_context *context = e->context;
    struct cy_record *record = sdb__cy_record_find(context, entity);
    bool is_deferred = record && record->buffered && !replaces;

    for (size_t i = 0; is_deferred && i < count; i++) {
        bool is_indexed;

        if (sdb__cy_record_buffered(record, properties[i].key)) continue;
        TRY(is_indexed_key(context->graph, cy_is(entity, T_EDGE), properties[i].key, &is_indexed));
        is_deferred = !is_indexed;
    }
    if (!is_deferred) {
        TRY(write_entity(context, entity, properties, count, replaces));
        if (!record && sdb__graph_written_bytes(context->graph) >= CY_LARGE_RECORD_BYTES)
            TRY(sdb__cy_record_add(context, entity, context->run->memory_most / 64, &record));
        if (!record) return SDB_OK;
        record->version++;
    }
    if (replaces) {
        sdb__cy_record_clear(context, entity);
    } else if (record->is_listed) {
        TRY(buffer_properties(e, record, properties, count, is_deferred));
    } else {
        list_record(context, record);
    }
    if (!is_deferred && !replaces) TRY(count_write(e, record));
    return flush_if_full(e);
}

void sdb__cy_records_done(struct cy_context *context)
{
    struct cy_records *all = context->records;

    if (!all) return;
    while (all->listed) unlist_first_record(context);
    assert(!all->buffered_bytes);
    sdb__keyset_done(&all->keys, context->run);
    sdb__buffer_done(context->run->allocator, &all->pointers);
    sdb__arena_done(&all->arena);
    context->run->memory -= all->counted;
    sdb__mem_free(context->run->allocator, all);
    context->records = NULL;
}
