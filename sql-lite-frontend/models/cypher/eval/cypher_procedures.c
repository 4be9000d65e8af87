/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_procedures.c: db.labels() and the other procedures that describe a graph.
 *
 * Labels, types and keys share one dictionary, from which nothing is removed. So the procedures
 * look at the data, and list the names that are in use, in the order of their first use.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"

enum name_use { USE_LABEL, USE_TYPE, USE_KEY };

struct name_search {
    struct cy_eval *e;
    enum name_use use;
    uint8_t *is_used; /* by the number of a name */
    uint32_t count;
    struct arena scratch;
    struct graph_ids *ids;
    struct graph_edges *edges;
};

static void mark_name(struct name_search *s, uint32_t name)
{
    if (name <= s->count) s->is_used[name] = 1;
}

static void mark_keys(struct name_search *s, struct value entity,
                      const struct graph_property *stored, size_t count)
{
    const struct cy_record *record = sdb__cy_record_find(s->e->context, &entity);

    for (size_t i = 0; i < count; i++)
        if (!sdb__cy_record_buffered(record, stored[i].key)) mark_name(s, stored[i].key);
    for (const struct cy_buffered *b = record ? record->buffered : NULL; b; b = b->next)
        if (!cy_is_null(&b->value)) mark_name(s, b->key);
}

static sdb_status find_labels(struct name_search *s)
{
    for (uint32_t name = 1; name <= s->count; name++) {
        sdb_status status;
        uint64_t id;

        TRY(cy_tick(s->e->context));
        TRY(sdb__graph_scan_nodes(s->e->context->graph, name, &s->ids));
        status = sdb__graph_next_id(s->ids, &id);
        if (status < SDB_OK) return status;
        if (status == SDB_OK) mark_name(s, name);
    }
    return SDB_END;
}

static sdb_status find_in_nodes(struct name_search *s)
{
    struct graph *graph = s->e->context->graph;

    TRY(sdb__graph_scan_nodes(graph, 0, &s->ids));
    for (;;) {
        struct graph_node node;

        sdb__arena_reset(&s->scratch);
        TRY(cy_tick(s->e->context));
        TRY(sdb__graph_next_id(s->ids, &node.id));
        TRY(sdb__graph_read_node(graph, node.id, &s->scratch, &node));
        mark_keys(s, cy_node(node.id), node.properties, node.property_count);
    }
}

static sdb_status find_in_edges(struct name_search *s)
{
    struct graph *graph = s->e->context->graph;

    TRY(sdb__graph_scan_edges(graph, 0, &s->edges));
    for (;;) {
        const struct graph_property *properties;
        struct graph_edge edge;
        size_t count = 0;

        sdb__arena_reset(&s->scratch);
        TRY(cy_tick(s->e->context));
        TRY(sdb__graph_next_edge(s->edges, &edge));
        if (s->use == USE_TYPE) {
            mark_name(s, edge.type);
        } else {
            TRY(sdb__graph_edge_properties(graph, edge.id, &s->scratch, &properties, &count));
            mark_keys(s, cy_edge(&edge), properties, count);
        }
    }
}

static sdb_status find_names(struct name_search *s)
{
    sdb_status status = s->use == USE_KEY ? find_in_nodes(s) : SDB_END;

    if (status == SDB_END) status = s->use == USE_LABEL ? find_labels(s) : find_in_edges(s);
    if (s->ids) sdb__graph_close_ids(s->ids);
    if (s->edges) sdb__graph_close_edges(s->edges);
    sdb__arena_done(&s->scratch);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status p_names(struct cy_eval *e, const struct cy_call *call, struct value *out)
{
    struct graph *graph = e->context->graph;
    struct name_search s = {.e = e, .use = (enum name_use)call->function->variant,
                            .count = graph ? sdb__graph_name_count(graph) : 0,
                            .scratch.allocator = e->context->run->allocator};
    struct cy_array names = {0};

    TRY(sdb__cy_alloc(e, (size_t)s.count + 1, 1, &s.is_used));
    memset(s.is_used, 0, (size_t)s.count + 1);
    if (graph) TRY(find_names(&s));
    for (uint32_t name = 1; name <= s.count; name++) {
        const sdb_slice text = sdb__graph_name(graph, name);

        if (s.is_used[name]) TRY(sdb__cy_array_add(e, &names, value_text(text.data, text.size)));
    }
    return sdb__cy_pack(e, CY_LIST, names.items, names.count, out);
}

/* One row. An index is complete when its CREATE returns, so there is never one to wait for. */
static sdb_status p_success(struct cy_eval *e, const struct cy_call *call, struct value *out)
{
    struct value success = cy_bool(true);

    (void)call;
    return sdb__cy_pack(e, CY_LIST, &success, 1, out);
}

#define NAMES_PROCEDURE(text, use, column)                                                         \
    {{.name = (text), 0, 0, {0}, T_LIST, p_names, (use), .item_types = T_STRING}, (column)}

const struct cy_procedure *sdb__cy_find_procedure(const char *name)
{
    static const struct cy_procedure procedures[] = {
        NAMES_PROCEDURE("db.labels", USE_LABEL, "label"),
        NAMES_PROCEDURE("db.relationshipTypes", USE_TYPE, "relationshipType"),
        NAMES_PROCEDURE("db.propertyKeys", USE_KEY, "propertyKey"),
        {{.name = "db.ping", 0, 0, {0}, T_LIST, p_success, .item_types = T_BOOL}, "success"},
        {{.name = "db.awaitIndexes", 0, 1, {T_INT}, T_LIST, p_success}, NULL},
    };

    for (size_t i = 0; i < sizeof procedures / sizeof *procedures; i++)
        if (ascii_casecmp(procedures[i].function.name, name) == 0) return &procedures[i];
    return NULL;
}
