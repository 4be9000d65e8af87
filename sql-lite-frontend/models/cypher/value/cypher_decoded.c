/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_decoded.c: see cypher_decoded.h. */
#include "sql-lite-frontend/models/cypher/value/cypher_decoded.h"

#include <assert.h>
#include <stdlib.h>

enum { DECODED_RECORDS_MAX = 16, SCANS_BEFORE_DECODING = 16 };

struct decoded_record {
    uint64_t id, scans, last_use; /* an entry without scans is free */
    bool is_edge;
    struct graph_node content; /* has no properties until it is decoded */
    struct arena arena;
};

struct cy_decoded {
    struct decoded_record records[DECODED_RECORDS_MAX];
    uint64_t uses, bytes;
};

sdb_status sdb__cy_decode(struct graph *graph, const struct value *entity, struct arena *arena,
                          struct graph_node *out)
{
    *out = (struct graph_node){0};
    if (cy_is(entity, T_NODE)) return sdb__graph_read_node(graph, cy_id_of(entity), arena, out);
    return sdb__graph_edge_properties(graph, cy_id_of(entity), arena, &out->properties,
                                      &out->property_count);
}

static struct decoded_record *find_decoded(struct cy_decoded *all, const struct value *entity)
{
    const uint64_t id = cy_id_of(entity);

    for (size_t i = 0; all && i < DECODED_RECORDS_MAX; i++) {
        struct decoded_record *r = &all->records[i];

        if (r->id == id && r->scans && r->is_edge == cy_is(entity, T_EDGE)) return r;
    }
    return NULL;
}

static void evict_decoded(struct cy_context *context, struct decoded_record *r)
{
    assert(context->decoded->bytes >= r->arena.used_bytes);
    context->decoded->bytes -= r->arena.used_bytes;
    context->run->memory -= r->arena.used_bytes;
    if (r->arena.allocator) sdb__arena_done(&r->arena);
    *r = (struct decoded_record){0};
}

static struct decoded_record *least_recently_used(struct cy_decoded *all, size_t min_bytes)
{
    struct decoded_record *oldest = NULL;

    for (struct decoded_record *r = all->records; r < all->records + DECODED_RECORDS_MAX; r++)
        if (r->arena.used_bytes >= min_bytes && (!oldest || r->last_use < oldest->last_use))
            oldest = r;
    assert(oldest);
    return oldest;
}

static int compare_property_key(const void *key, const void *property)
{
    const uint32_t a = *(const uint32_t *)key, b = ((const struct graph_property *)property)->key;

    return (a > b) - (a < b);
}

bool sdb__cy_decoded_find(struct cy_context *context, const struct value *entity, uint32_t key,
                          sdb_graph_value *out)
{
    struct decoded_record *r = find_decoded(context->decoded, entity);
    const struct graph_property *found;

    if (!r || !r->content.property_count) return false;
    r->last_use = ++context->decoded->uses;
    found = bsearch(&key, r->content.properties, r->content.property_count, sizeof *found,
                    compare_property_key);
    *out = found ? found->value : (sdb_graph_value){.type = SDB_GRAPH_NULL};
    return true;
}

/* The cache takes at most 1/8 of the budget. A record that does not fit is always scanned. */
static sdb_status cache_decoded(struct cy_context *context, const struct value *entity,
                                struct decoded_record *r)
{
    struct run *run = context->run;
    struct arena arena = {.allocator = run->allocator};
    struct graph_node content;
    const sdb_status status = sdb__cy_decode(context->graph, entity, &arena, &content);

    if (status != SDB_OK || arena.used_bytes > run->memory_most / 8 ||
        run->memory + arena.used_bytes > run->memory_most / 8 * 7) {
        sdb__arena_done(&arena);
        return status;
    }
    while (context->decoded->bytes + arena.used_bytes > run->memory_most / 8)
        evict_decoded(context, least_recently_used(context->decoded, 1));
    r->content = content;
    r->arena = arena;
    context->decoded->bytes += arena.used_bytes;
    run->memory += arena.used_bytes;
    return SDB_OK;
}

sdb_status sdb__cy_decoded_note_scan(struct cy_context *context, const struct value *entity,
                                     size_t bytes)
{
    struct decoded_record *r = find_decoded(context->decoded, entity);

    /* Long scans must not delay the check of the time limit. */
    for (size_t i = 0; i < bytes / CY_LARGE_RECORD_BYTES; i++) TRY(cy_tick(context));
    if (bytes > context->run->memory_most / 8) return SDB_OK;
    if (!context->decoded)
        context->decoded = sdb__mem_zalloc(context->run->allocator, 1, sizeof *context->decoded);
    if (!context->decoded) return SDB_NOMEM;
    if (!r) {
        r = least_recently_used(context->decoded, 0);
        evict_decoded(context, r);
        r->id = cy_id_of(entity);
        r->is_edge = cy_is(entity, T_EDGE);
    }
    r->last_use = ++context->decoded->uses;
    return ++r->scans == SCANS_BEFORE_DECODING ? cache_decoded(context, entity, r) : SDB_OK;
}

void sdb__cy_decoded_forget(struct cy_context *context, const struct value *entity)
{
    struct decoded_record *r = find_decoded(context->decoded, entity);

    if (r) evict_decoded(context, r);
}

void sdb__cy_decoded_done(struct cy_context *context)
{
    if (!context->decoded) return;
    for (size_t i = 0; i < DECODED_RECORDS_MAX; i++)
        evict_decoded(context, &context->decoded->records[i]);
    sdb__mem_free(context->run->allocator, context->decoded);
    context->decoded = NULL;
}
