/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_op_lookup.c: the operator where a pattern starts: a scan, an id seek or an index seek.
 *
 * A scan with an equality becomes a hash join once it has run a few times on an unchanged graph. A
 * write discards the hash table. If memory is short, the operator goes on scanning.
 */
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"

enum { SCANS_BEFORE_HASH = 3 };
#define NO_NODE UINT32_MAX

/* The nodes of a scan by the value of a property. */
struct node_hash {
    struct keyset values;
    struct node_chain {
        uint32_t first, last;
    } *chains; /* by value */
    struct hashed_node {
        uint64_t id;
        uint32_t next;
    } *nodes;
    size_t chain_capacity, node_capacity;
    uint64_t counted, writes; /* the second: of the statement, when the scans began */
    unsigned scans;
    uint32_t at;
    bool is_built;
};

struct lookup_op {
    struct cy_generator generator;
    struct cy_lookup lookup;
    struct graph_ids *ids;
    struct graph_edges *edges;
    enum { READS_NOTHING, READS_IDS, READS_EDGES, READS_HASH } reads;
    struct node_hash hash;
    struct value values; /* of a seek: one, or a list */
    size_t next, count;
    struct keyset seen;  /* the values of that list so far */
    struct graph_edge found[ROWS];
};

static sdb_status start_scan(struct lookup_op *l, const struct cy_eval *e)
{
    const uint32_t label = l->lookup.label ? cy_find_name(e->context, l->lookup.label) : 0;

    if (l->lookup.label && !label) return SDB_END;
    l->reads = l->lookup.on_edges ? READS_EDGES : READS_IDS;
    return l->lookup.on_edges ? sdb__graph_scan_edges(e->context->graph, label, &l->edges)
                              : sdb__graph_scan_nodes(e->context->graph, label, &l->ids);
}

/* ---- the hash join ------------------------------------------------------------------------ */

static void forget_hash(struct node_hash *h, struct run *run)
{
    sdb__keyset_done(&h->values, run);
    sdb__mem_free(run->allocator, h->chains);
    sdb__mem_free(run->allocator, h->nodes);
    run->memory -= h->counted;
    *h = (struct node_hash){.values = h->values, .writes = h->writes};
}

static sdb_status make_hash_key(struct cy_context *context, const struct value *v)
{
    context->scratch.size = 0;
    return sdb__cy_key(context->run->allocator, &context->scratch, v);
}

static sdb_status hash_node(struct node_hash *h, struct cy_context *context, uint32_t number,
                            uint64_t id)
{
    struct run *run = context->run;
    size_t value;
    bool is_new;

    TRY(sdb__keyset_add(&h->values, run, context->scratch.data, context->scratch.size, &value,
                        &is_new));
    TRY(sdb__mem_reserve(run->allocator, &h->chains, &h->chain_capacity, value + 1,
                         sizeof *h->chains));
    TRY(sdb__mem_reserve(run->allocator, &h->nodes, &h->node_capacity, (size_t)number + 1,
                         sizeof *h->nodes));
    h->nodes[number] = (struct hashed_node){id, NO_NODE};
    *(is_new ? &h->chains[value].first : &h->nodes[h->chains[value].last].next) = number;
    h->chains[value].last = number;
    return sdb__run_hold(run, &h->counted, h->chain_capacity * sizeof *h->chains +
                                               h->node_capacity * sizeof *h->nodes);
}

/* Reads the scan that has been started. SDB_END: there is no room for it. */
static sdb_status build_hash(struct lookup_op *l, struct cy_eval *e)
{
    const struct run *run = e->context->run;
    uint32_t count = 0;
    sdb_status status;
    uint64_t id;

    while ((status = sdb__graph_next_id(l->ids, &id)) == SDB_OK) {
        const struct value node = cy_node(id);
        struct value v;

        if (run->memory > run->memory_most / 4 || count == NO_NODE) return SDB_END;
        sdb__arena_reset(e->arena);
        TRY(cy_tick(e->context));
        TRY(sdb__cy_property(e, &node, l->lookup.hashed_key, &v));
        if (cy_is_null(&v)) continue;
        TRY(make_hash_key(e->context, &v));
        TRY(hash_node(&l->hash, e->context, count++, id));
    }
    return status == SDB_END ? SDB_OK : status;
}

static uint64_t count_writes(const struct cy_context *context)
{
    uint64_t writes = context->property_updates;

    for (size_t i = 0; i < sizeof context->counts / sizeof *context->counts; i++)
        writes += context->counts[i];
    return writes;
}

/* The equality is tested again, so the hash table may find too much. */
static sdb_status start_hashed_scan(struct lookup_op *l, struct cy_eval *e)
{
    struct cy_context *context = e->context;
    struct node_hash *h = &l->hash;
    sdb_status found;
    struct value v;
    size_t value;

    if (h->writes != count_writes(context)) forget_hash(h, context->run);
    h->writes = count_writes(context);
    if (h->scans <= SCANS_BEFORE_HASH && h->scans++ == SCANS_BEFORE_HASH) {
        struct arena texts = {.allocator = context->run->allocator};
        sdb_status status = start_scan(l, e);

        if (status == SDB_OK) status = build_hash(l, &(struct cy_eval){context, &texts, 0, e->at});
        sdb__arena_done(&texts);
        if (status != SDB_OK) forget_hash(h, context->run);
        if (status < SDB_OK) return status;
        h->is_built = status == SDB_OK;
        h->scans = SCANS_BEFORE_HASH + 1;
    }
    if (!h->is_built) return start_scan(l, e);
    /* An earlier condition may guard the key. If not, the filter raises its error again. */
    ASIDE(found = cy_eval(e, l->lookup.low, &v));
    if (found != SDB_OK) return start_scan(l, e);
    TRY(make_hash_key(context, &v));
    value = sdb__keyset_find(&h->values, context->scratch.data, context->scratch.size);
    h->at = value == SIZE_MAX ? NO_NODE : h->chains[value].first;
    l->reads = READS_HASH;
    return SDB_OK;
}

/* ---- the operator ------------------------------------------------------------------------- */

/* No UTF-8 string has the byte 0xff, so the prefix and that byte are an upper bound. */
static sdb_status bound_prefix(struct cy_eval *e, const struct value *prefix, struct value *out)
{
    uint8_t *text;

    if (!cy_is(prefix, T_STRING)) return SDB_END;
    TRY(sdb__cy_alloc(e, (size_t)prefix->size + 1, 1, &text));
    if (prefix->size) memcpy(text, prefix->data, prefix->size);
    text[prefix->size] = 0xff;
    *out = value_text(text, (size_t)prefix->size + 1);
    return SDB_OK;
}

/* The conditions are tested again, so the range may be too wide. */
static sdb_status start_range(struct lookup_op *l, struct cy_eval *e)
{
    const struct cy_expr *const bounds[] = {l->lookup.low, l->lookup.high};
    struct value values[2] = {0};
    sdb_graph_value stored[2];

    for (int i = 0; i < 2; i++) {
        if (!bounds[i]) continue;
        TRY(cy_eval(e, bounds[i], &values[i]));
        if (cy_is(&values[i], T_LIST | T_BOOL)) return start_scan(l, e);
        if (sdb__cy_compare(&values[i], &values[i]) != CY_SAME) return SDB_END;
    }
    if (l->lookup.is_prefix) TRY(bound_prefix(e, &values[0], &values[1]));
    if (bounds[0] && bounds[1] && sdb__cy_compare(&values[0], &values[1]) > CY_SAME) return SDB_END;
    for (int i = 0; i < 2; i++) TRY(sdb__cy_to_stored(e, &values[i], &stored[i]));
    l->reads = READS_IDS;
    return sdb__graph_scan_range(e->context->graph, &l->lookup.index,
                                 cy_is_null(&values[0]) ? NULL : &stored[0],
                                 cy_is_null(&values[1]) ? NULL : &stored[1], &l->ids);
}

static sdb_status lookup_start(struct cy_generator *g, struct cy_eval *e)
{
    struct lookup_op *l = (struct lookup_op *)g;

    l->reads = READS_NOTHING;
    l->next = l->count = 0;
    if (!e->context->graph) return SDB_END;
    if (l->lookup.hashed_key) return start_hashed_scan(l, e);
    if (l->lookup.kind == CY_SCAN) return start_scan(l, e);
    if (l->lookup.kind == CY_SEEK_RANGE) return start_range(l, e);
    TRY(cy_eval(e, l->lookup.low, &l->values));
    l->count = 1;
    if (!l->lookup.is_list) return SDB_OK;
    e->at = l->lookup.low->at;
    TRY(sdb__cy_require(e, &l->values, T_LIST, "the operand after IN"));
    l->count = cy_is_null(&l->values) ? 0 : cy_count(&l->values);
    sdb__keyset_done(&l->seen, e->context->run);
    return SDB_OK;
}

/* Returns the next value that some property could equal, and each only once. */
static sdb_status next_value(struct lookup_op *l, struct cy_eval *e, struct value *out)
{
    struct run *run = e->context->run;
    struct buffer *key = &e->context->scratch;
    bool is_new = false;
    size_t number;

    while (!is_new) {
        if (l->next == l->count) return SDB_END;
        *out = l->lookup.is_list ? cy_item(&l->values, l->next) : l->values;
        l->next++;
        TRY(cy_tick(e->context));
        is_new = sdb__cy_equal(out, out) == 1;
        if (!is_new || l->count == 1) continue;
        key->size = 0;
        TRY(sdb__cy_key(run->allocator, key, out));
        TRY(sdb__keyset_add(&l->seen, run, key->data, key->size, &number, &is_new));
    }
    return SDB_OK;
}

static bool to_id(const struct value *v, uint64_t *out_id)
{
    if (!cy_is(v, T_NUMBER) || !(cy_double(v) >= 0 && cy_double(v) < 0x1p62)) return false;
    *out_id = v->type == VALUE_INT ? (uint64_t)v->i : (uint64_t)v->r;
    return *out_id <= GRAPH_ID_MAX && (v->type == VALUE_INT || v->r == (double)*out_id);
}

static sdb_status next_id(struct lookup_op *l, struct cy_eval *e, uint64_t *out_id)
{
    for (;;) {
        sdb_status status = l->reads == READS_IDS ? sdb__graph_next_id(l->ids, out_id) : SDB_END;
        sdb_graph_value stored;
        struct value v;

        if (status != SDB_END) return status;
        l->reads = READS_NOTHING;
        TRY(next_value(l, e, &v));
        if (l->lookup.kind == CY_SEEK_ID) {
            if (to_id(&v, out_id)) return SDB_OK;
            continue;
        }
        status = sdb__cy_to_stored(e, &v, &stored);
        if (status == SDB_END) continue;
        TRY(status);
        TRY(sdb__graph_scan_equal(e->context->graph, &l->lookup.index, &stored, &l->ids));
        l->reads = READS_IDS;
    }
}

static sdb_status lookup_next(struct cy_generator *g, struct cy_eval *e,
                              struct value out[CY_OUTPUTS])
{
    struct lookup_op *l = (struct lookup_op *)g;
    struct graph_edge *edge = &l->found[g->op.count];
    sdb_status status = SDB_OK;
    uint64_t id = 0;

    out[0] = cy_edge(edge);
    if (l->reads == READS_EDGES) return sdb__graph_next_edge(l->edges, edge);
    if (l->reads == READS_HASH) {
        if (l->hash.at == NO_NODE) return SDB_END;
        out[0] = cy_node(l->hash.nodes[l->hash.at].id);
        l->hash.at = l->hash.nodes[l->hash.at].next;
        return SDB_OK;
    }
    do {
        TRY(next_id(l, e, &id));
        if (l->lookup.on_edges)
            status = sdb__graph_read_edge(e->context->graph, id, edge);
        else if (l->lookup.kind == CY_SEEK_ID && !l->lookup.skips_existence)
            status = sdb__graph_node_exists(e->context->graph, id);
    } while (status == SDB_NOTFOUND);
    if (!l->lookup.on_edges) out[0] = cy_node(id);
    return status;
}

static void lookup_close(struct cy_generator *g)
{
    struct lookup_op *l = (struct lookup_op *)g;

    if (l->ids) sdb__graph_close_ids(l->ids);
    if (l->edges) sdb__graph_close_edges(l->edges);
    l->ids = NULL;
    l->edges = NULL;
    if (l->lookup.is_list) sdb__keyset_done(&l->seen, g->op.eval.run);
    if (l->lookup.hashed_key) forget_hash(&l->hash, g->op.eval.run);
}

static const char *describe(struct cy_planner *p, const struct cy_lookup *lookup)
{
    static const char *const verbs[] = {"SCAN", "SEEK BY ID", "SEEK INDEX", "SCAN INDEX RANGE"};
    const char *brackets = lookup->on_edges ? "[]" : "()";
    const struct cy_name *key = lookup->hashed_key ? lookup->hashed_key : lookup->key;
    const char *keys = key ? key->text : "";

    for (unsigned i = 1; p->describes && i < graph_index_key_count(&lookup->index); i++)
        keys = sdb__cy_describe(p, "%.80s, %.80s", keys, lookup->low->names.at[i]->text);
    return sdb__cy_describe(p, "%s %c%.80s%s%.80s%c%s%.80s",
                            lookup->hashed_key ? "HASH JOIN" : verbs[lookup->kind], brackets[0],
                            lookup->variable->name ? lookup->variable->name : "",
                            lookup->label ? ":" : "", lookup->label ? lookup->label->text : "",
                            brackets[1], key ? " ON " : "", keys);
}

struct cy_lookup *sdb__cy_plan_lookup(struct cy_planner *p, struct cy_stream *s,
                                      const struct cy_clause *clause,
                                      const struct cy_lookup *lookup)
{
    static const struct cy_generator_kind kind = {sizeof(struct lookup_op), lookup_start,
                                                  lookup_next, lookup_close};
    const struct scope scope = cy_scope_of(s);
    const struct cy_expr *low = sdb__cy_bind(p, lookup->low, &scope);
    const struct cy_expr *high = sdb__cy_bind(p, lookup->high, &scope);
    struct lookup_op *l = sdb__cy_generator(p, s, &kind, clause, clause->first, lookup->variable,
                                            NULL);

    sdb__keyset_init(&l->seen, p->context->run);
    sdb__keyset_init(&l->hash.values, p->context->run);
    l->lookup = *lookup;
    l->lookup.low = low;
    l->lookup.high = high;
    l->generator.description = describe(p, lookup);
    return &l->lookup;
}
