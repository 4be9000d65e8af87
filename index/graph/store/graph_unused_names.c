/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_unused_names.c: finds the dictionary's names that nothing uses, so a copy can omit them.
 *
 * Numbers have no gaps, so such a name is replaced by a placeholder: the byte ff and its number.
 *
 * Costs: a scan of the nodes and edges, which ends as soon as every name has been seen.
 */
#include <stdio.h>

#include "index/graph/store/graph_store.h"

struct name_census {
    struct graph *graph;
    bool *is_used; /* by number */
    uint32_t count, unseen;
    model_put_fn put;
    void *context;
};

/* SDB_END: all names are used. */
static sdb_status note_used_name(struct name_census *c, uint32_t name)
{
    if (name && name <= c->count && !c->is_used[name]) {
        c->is_used[name] = true;
        c->unseen--;
    }
    return c->unseen ? SDB_OK : SDB_END;
}

static sdb_status note_element_names(void *context, const struct graph_node *element)
{
    for (size_t i = 0; i < element->label_count; i++)
        TRY(note_used_name(context, element->labels[i]));
    for (size_t i = 0; i < element->property_count; i++)
        TRY(note_used_name(context, element->properties[i].key));
    return SDB_OK;
}

static sdb_status note_index_names(struct name_census *c)
{
    const struct graph_index *indexes;
    size_t count;

    TRY(sdb__graph_indexes(c->graph, &indexes, &count));
    for (size_t i = 0; i < count; i++) {
        TRY(note_used_name(c, indexes[i].label));
        TRY(note_used_name(c, indexes[i].name));
        for (unsigned k = 0; k < graph_index_key_count(&indexes[i]); k++)
            TRY(note_used_name(c, graph_index_key(&indexes[i], k)));
    }
    return SDB_OK;
}

/* An edge that was loaded in bulk may have no record. */
static sdb_status note_edge_types(struct name_census *c)
{
    struct graph_edges *cursor = NULL;
    struct graph_edge edge;
    sdb_status status = sdb__graph_scan_edges(c->graph, 0, &cursor);

    while (status == SDB_OK && (status = sdb__graph_next_edge(cursor, &edge)) == SDB_OK)
        status = note_used_name(c, edge.type);
    if (cursor) sdb__graph_close_edges(cursor);
    return status;
}

static sdb_status replace_if_unused(void *context, sdb_slice key, sdb_slice text)
{
    const struct name_census *c = context;
    const uint8_t *at = (const uint8_t *)key.data + 1;
    char placeholder[16];
    uint64_t number;

    if (!key_read_number(&at, at + key.size - 1, &number) || !number || number > c->count)
        return sdb__graph_corrupt(c->graph, "its dictionary is inconsistent");
    const size_t size = (size_t)snprintf(placeholder, sizeof placeholder, "\xff%u",
                                         (unsigned)number);

    if (c->is_used[number] || (text.size == size && memcmp(text.data, placeholder, size) == 0))
        return SDB_OK;
    if (sdb__graph_find_name(c->graph, placeholder, size))
        return FAIL(SDB_INVALID, "graph \"%s\" has a name that begins with the reserved byte ff; "
                    "make an ordinary backup", sdb_keyspace_name(c->graph->keyspace));
    return c->put(c->context, c->graph->keyspace, key, (sdb_slice){placeholder, size});
}

sdb_status sdb__graph_replace_unused_names(struct model *model, sdb_txn *txn, model_put_fn put,
                                           void *context)
{
    struct name_census c = {.put = put, .context = context};

    TRY(sdb__graph_attach(txn, model->keyspace, &c.graph));
    c.count = c.unseen = sdb__graph_name_count(c.graph);
    c.is_used = sdb__mem_zalloc(model->allocator, (size_t)c.count + 1, sizeof *c.is_used);
    if (!c.is_used) return SDB_NOMEM;
    sdb_status status = note_index_names(&c);

    for (int of_edges = 0; of_edges <= 1 && status >= SDB_OK && c.unseen; of_edges++)
        status = sdb__graph_each_element(c.graph, of_edges, NULL, note_element_names, &c);
    if (status >= SDB_OK && c.unseen) status = note_edge_types(&c);
    if (status >= SDB_OK && c.unseen)
        status = sdb__graph_each(txn, model->keyspace, PREFIX_NAME, NULL, replace_if_unused, &c);
    sdb__mem_free(model->allocator, c.is_used);
    return status == SDB_END ? SDB_OK : status;
}
