/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_write.c: creates, changes and deletes nodes and relationships, and counts the changes. */
#include "sql-lite-frontend/models/cypher/plan/cypher_write.h"

#include "engine/base/bloom.h"
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"
#include "sql-lite-frontend/models/graph/graph_sql.h"

enum { ASSIGNMENTS_MAX = 32, BLOCKER_DEGREE_MIN = 16 };

struct properties {
    struct graph_property *items;
    size_t count, null_count;
};

struct postponed {
    uint64_t node;
    uint32_t at;
};

sdb_status sdb__cy_locate(const struct cy_eval *e, sdb_status status)
{
    if (status != SDB_CONSTRAINT && status != SDB_LIMIT) return sdb__cy_check_deleted(e, status);
    return CY_FAIL(e, status == SDB_LIMIT ? CY_E_LIMIT : CY_E_CONSTRAINT, "%s", sdb_errmsg());
}

sdb_status sdb__cy_intern(const struct cy_eval *e, struct cy_name *name)
{
    if (name->number) return SDB_OK;
    return sdb__cy_locate(e, sdb__graph_add_name(e->context->graph, name->text, name->size,
                                                 &name->number));
}

/* ---- properties --------------------------------------------------------------------------- */

static sdb_status add_property(struct cy_eval *e, struct properties *to, struct cy_name *key,
                               const struct value *v)
{
    struct graph_property *property = &to->items[to->count];
    const sdb_status status = sdb__cy_to_stored(e, v, &property->value);

    if (status == SDB_END)
        return CY_FAIL(e, CY_E_PROPERTY_TYPE, "property `%.*s` must be a boolean, a number, a "
                       "string, a temporal value or a list of those",
                       key->size < 80 ? (int)key->size : 80, key->text);
    TRY(status);
    TRY(sdb__cy_intern(e, key));
    property->key = key->number;
    to->null_count += cy_is_null(v);
    to->count++;
    return SDB_OK;
}

/* Evaluates a map, or the properties of a node or relationship. `x` may be NULL. */
static sdb_status eval_properties(struct cy_eval *e, const struct cy_expr *x,
                                  struct properties *out)
{
    struct value v, map;

    *out = (struct properties){0};
    if (!x) return SDB_OK;
    if (x->kind == X_MAP) {
        TRY(sdb__cy_alloc(e, x->args.count, sizeof *out->items, &out->items));
        for (unsigned i = 0; i < x->args.count; i++) {
            TRY(cy_eval(e, x->args.at[i], &v));
            e->at = x->args.at[i]->at;
            TRY(add_property(e, out, x->names.at[i], &v));
        }
        return SDB_OK;
    }
    TRY(cy_eval(e, x, &v));
    e->at = x->at;
    if (!cy_is(&v, T_KEYED))
        return CY_FAIL(e, CY_E_TYPE, "properties must come from a map, a node or a relationship, "
                       "not from %s", sdb__cy_type_name(&v));
    TRY(sdb__cy_properties(e, &v, &map));
    TRY(sdb__cy_alloc(e, cy_count(&map) / 2, sizeof *out->items, &out->items));
    for (size_t i = 0; i < cy_count(&map); i += 2) {
        const struct value text = cy_item(&map, i);
        struct cy_name key = {(const char *)text.data, text.size, 0};

        v = cy_item(&map, i + 1);
        TRY(add_property(e, out, &key, &v));
    }
    return SDB_OK;
}

/* ---- CREATE ------------------------------------------------------------------------------- */

static sdb_status create_node(struct cy_eval *e, const struct cy_creation *c,
                              const struct properties *properties)
{
    const unsigned count = c->element->labels.count;
    struct graph_node node;
    uint32_t *labels;

    TRY(sdb__cy_alloc(e, count, sizeof *labels, &labels));
    for (unsigned i = 0; i < count; i++) labels[i] = c->element->labels.at[i]->number;
    node = (struct graph_node){GRAPH_NEW_ID, labels, count, properties->items, properties->count};
    TRY(sdb__cy_locate(e, sdb__graph_create_node(e->context->graph, &node)));
    e->context->counts[SDB_CYPHER_NODES_CREATED]++;
    e->context->counts[SDB_CYPHER_LABELS_ADDED] += count;
    *c->slot = cy_node(node.id);
    return SDB_OK;
}

static sdb_status create_edge(struct cy_eval *e, struct cy_creation *c,
                              const struct properties *properties)
{
    sdb_status status = sdb__cy_node_of(e, c->source, &c->edge.source);

    if (status == SDB_OK) status = sdb__cy_node_of(e, c->target, &c->edge.target);
    if (status == SDB_END)
        return CY_FAIL(e, CY_E_VALUE,
                       "a relationship cannot be created, because this node is null");
    TRY(status);
    c->edge.id = GRAPH_NEW_ID;
    c->edge.type = c->element->labels.at[0]->number;
    TRY(sdb__cy_locate(e, sdb__graph_create_edge(e->context->graph, &c->edge, properties->items,
                                                 properties->count)));
    e->context->counts[SDB_CYPHER_RELATIONSHIPS_CREATED]++;
    *c->slot = cy_edge(&c->edge);
    return SDB_OK;
}

sdb_status sdb__cy_create(struct cy_eval *e, struct cy_creation *creation, bool is_merge)
{
    const struct cy_element *element = creation->element;
    struct properties properties;

    if (!element) return cy_eval(e, creation->value, creation->slot);
    TRY(eval_properties(e, creation->value, &properties));
    e->at = element->at;
    if (is_merge && properties.null_count)
        return CY_FAIL(e, CY_E_MERGE_NULL, "MERGE cannot match or create a property that is null");
    for (unsigned i = 0; i < element->labels.count; i++)
        TRY(sdb__cy_intern(e, element->labels.at[i]));
    e->context->counts[SDB_CYPHER_PROPERTIES_SET] += properties.count - properties.null_count;
    return creation->source ? create_edge(e, creation, &properties)
                            : create_node(e, creation, &properties);
}

/* ---- SET and REMOVE ----------------------------------------------------------------------- */

static sdb_status update_labels(struct cy_eval *e, const struct cy_update *u, uint64_t node)
{
    const bool adds = u->kind == U_ADD_LABELS;
    const sdb_cypher_counter counter = adds ? SDB_CYPHER_LABELS_ADDED : SDB_CYPHER_LABELS_REMOVED;

    for (unsigned i = 0; i < u->names.count; i++) {
        bool is_changed = false;

        if (adds) TRY(sdb__cy_intern(e, u->names.at[i]));
        if (!cy_find_name(e->context, u->names.at[i])) continue;
        TRY(sdb__cy_locate(e, sdb__graph_set_label(e->context->graph, node, u->names.at[i]->number,
                                                   adds, &is_changed)));
        e->context->counts[counter] += is_changed;
        if (is_changed) TRY(sdb__cy_locate(e, sdb__cy_record_relabeled(e, node)));
    }
    return SDB_OK;
}

static sdb_status eval_key(struct cy_eval *e, const struct cy_expr *x, struct cy_name *out)
{
    struct value v;

    TRY(cy_eval(e, x, &v));
    e->at = x->at;
    if (!cy_is(&v, T_STRING))
        return CY_FAIL(e, CY_E_TYPE, "a property key must be a string, not %s",
                       sdb__cy_type_name(&v));
    TRY(sdb__cy_keep(e, &v)); /* it may borrow from the property that it names */
    *out = (struct cy_name){(const char *)v.data, v.size, 0};
    return SDB_OK;
}

static sdb_status eval_one_property(struct cy_eval *e, const struct cy_update *u,
                                    struct properties *out)
{
    struct cy_name key;
    struct value v;

    if (u->key) TRY(eval_key(e, u->key, &key));
    TRY(cy_eval(e, u->value, &v));
    e->at = u->value->at;
    return add_property(e, out, u->key ? &key : u->names.at[0], &v);
}

/* Evaluates an assignment. One that cannot be made in place is added to `others`. */
static sdb_status eval_assignment(struct cy_eval *e, const struct cy_record *record,
                                  struct cy_assignment *a, struct properties *others)
{
    struct cy_buffered *b = sdb__cy_record_buffered(record, cy_find_name(e->context, a->name));
    struct value v;

    a->property = b && !cy_is_null(&b->value) ? b : NULL;
    if (a->property) return sdb__cy_plan_assignment(e, a);
    TRY(cy_eval(e, a->value, &v));
    TRY(sdb__cy_keep(e, &v));
    e->at = a->value->at;
    return add_property(e, others, a->name, &v);
}

/* A short map literal without repeated keys, whose entries can be assigned one by one. */
static bool is_simple_map(const struct cy_expr *x)
{
    if (x->kind != X_MAP || x->names.count > ASSIGNMENTS_MAX) return false;
    for (unsigned i = 0; i < x->names.count; i++)
        for (unsigned j = 0; j < i; j++)
            if (strcmp(x->names.at[i]->text, x->names.at[j]->text) == 0) return false;
    return true;
}

/* All values of a map see the old properties, so they are evaluated before any is assigned. */
static sdb_status update_buffered(struct cy_eval *e, const struct cy_update *u,
                                  const struct cy_record *record)
{
    const bool is_map = u->kind != U_PROPERTY;
    const unsigned count = is_map ? u->value->args.count : 1;
    struct properties others = {0};
    struct cy_assignment *all;
    struct cy_name key;

    TRY(sdb__cy_alloc(e, count, sizeof *all, &all));
    TRY(sdb__cy_alloc(e, count, sizeof *others.items, &others.items));
    if (u->key) TRY(eval_key(e, u->key, &key));
    for (unsigned i = 0; i < count; i++) {
        all[i] = (struct cy_assignment){u, .value = is_map ? u->value->args.at[i] : u->value};
        all[i].name = is_map ? u->value->names.at[i] : u->key ? &key : u->names.at[0];
        TRY(eval_assignment(e, record, &all[i], &others));
    }
    e->context->counts[SDB_CYPHER_PROPERTIES_SET] += count;
    e->context->property_updates++;
    for (const struct cy_assignment *a = all; a < all + count; a++) {
        sdb_status status;

        if (!a->property) continue;
        status = sdb__cy_set_in_place(e, a);
        if (status == SDB_OK) sdb__cy_record_changed(e->context, a->property);
        TRY(status == SDB_END ? add_property(e, &others, a->name, &a->property->value) : status);
    }
    e->at = u->target->at;
    return sdb__cy_locate(
        e, sdb__cy_record_set(e, &record->entity, others.items, others.count, false));
}

sdb_status sdb__cy_update(struct cy_eval *e, const struct cy_update *update)
{
    const bool is_labels = update->kind >= U_ADD_LABELS, replaces = update->kind == U_REPLACE;
    struct graph_property one;
    struct properties p = {.items = &one};
    struct value target;

    TRY(cy_eval(e, update->target, &target));
    e->at = update->target->at;
    TRY(sdb__cy_require(e, &target, is_labels ? T_NODE : T_ENTITY, "the target of SET or REMOVE"));
    if (cy_is_null(&target)) return SDB_OK;
    if (is_labels) return update_labels(e, update, cy_id_of(&target));
    if (e->context->records && !replaces) {
        const struct cy_record *record = sdb__cy_record_find(e->context, &target);

        if (record && record->buffered &&
            (update->kind == U_PROPERTY || is_simple_map(update->value)))
            return update_buffered(e, update, record);
    }
    TRY(update->kind == U_PROPERTY ? eval_one_property(e, update, &p)
                                   : eval_properties(e, update->value, &p));
    e->at = update->target->at;
    e->context->counts[SDB_CYPHER_PROPERTIES_SET] += p.count;
    e->context->property_updates++;
    if (p.null_count && update->kind == U_PROPERTY && !update->key) {
        const struct cy_record *record = sdb__cy_record_find(e->context, &target);
        struct value old;

        /* Removing a missing property would only copy a large record that is already written. */
        if (record && record->is_listed) {
            TRY(sdb__cy_locate(e, sdb__cy_property(e, &target, update->names.at[0], &old)));
            if (cy_is_null(&old)) return SDB_OK;
        }
    }
    return sdb__cy_locate(e, sdb__cy_record_set(e, &target, p.items, p.count, replaces));
}

/* ---- DELETE ------------------------------------------------------------------------------- */

static sdb_status note_detached_edges(struct cy_context *context, uint64_t node)
{
    struct graph_edges *cursor = NULL;
    struct graph_edge edge;
    sdb_status status = sdb__graph_scan_neighbors(context->graph, node, SDB_GRAPH_BOTH, 0, &cursor);

    while (status == SDB_OK && (status = sdb__graph_next_edge(cursor, &edge)) == SDB_OK) {
        const struct value entity = cy_edge(&edge);

        sdb__cy_record_clear(context, &entity);
        context->counts[SDB_CYPHER_RELATIONSHIPS_DELETED]++;
        status = cy_tick(context);
    }
    if (cursor) sdb__graph_close_edges(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* Deleting twice is not an error. SDB_CONSTRAINT: the node has relationships. */
static sdb_status delete_node(struct cy_context *context, uint64_t node, bool detach)
{
    const struct graph_guard guard = sdb__graph_sql_guard(context->run);
    const struct value entity = cy_node(node);
    sdb_status status;

    if (detach) TRY(note_detached_edges(context, node));
    status = sdb__graph_delete_node(context->graph, node, detach, &guard);
    if (status == SDB_OK) sdb__cy_record_clear(context, &entity);
    context->counts[SDB_CYPHER_NODES_DELETED] += status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status postpone(const struct cy_eval *e, uint64_t node)
{
    const struct postponed entry = {node, e->at};
    struct buffer *list = &e->context->postponed;
    struct run *run = e->context->run;

    TRY(sdb__buffer_append(run->allocator, list, &entry, sizeof entry));
    return sdb__run_hold(run, &e->context->postponed_bytes, list->capacity);
}

/* Chooses by hash, so that about half of the node's relationships are deleted before it. */
static sdb_status add_blocker(struct cy_context *context, uint64_t node, sdb_slice key)
{
    struct graph_edges *cursor = NULL;
    struct graph_edge edge;
    struct value blocker = value_int(0);
    uint64_t degree = 0;
    sdb_status status = sdb__graph_scan_neighbors(context->graph, node, SDB_GRAPH_BOTH, 0, &cursor);

    while (status == SDB_OK && (status = sdb__graph_next_edge(cursor, &edge)) == SDB_OK) {
        if (!degree++ || bloom_mix(edge.id) > bloom_mix((uint64_t)blocker.i))
            blocker = value_int((int64_t)edge.id);
        status = cy_tick(context);
    }
    if (cursor) sdb__graph_close_edges(cursor);
    if (status != SDB_END) return status;
    if (degree < BLOCKER_DEGREE_MIN) return SDB_OK;
    return sdb__cy_cache_add(context, &context->blockers, key, &blocker);
}

/*
 * Each attempt scans the relationships that are already deleted. To avoid quadratic time, a
 * postponed node is not tried again while one chosen relationship, its blocker, exists.
 */
static sdb_status delete_or_postpone(const struct cy_eval *e, uint64_t node)
{
    struct cy_context *context = e->context;
    struct { uint64_t node, attempt; } place = {node, 0};
    const sdb_slice key = {&place, sizeof place};
    struct value blocker = value_null();
    struct graph_edge edge;
    sdb_status status;

    while (sdb__cy_cache_find(&context->blockers, key, &blocker)) place.attempt++;
    if (place.attempt) {
        status = sdb__graph_read_edge(context->graph, (uint64_t)blocker.i, &edge);
        if (status != SDB_NOTFOUND) return status;
    }
    status = delete_node(context, node, false);
    if (status != SDB_CONSTRAINT) return status;
    TRY(postpone(e, node));
    return add_blocker(context, node, key);
}

sdb_status sdb__cy_delete(struct cy_eval *e, const struct value *v, bool detach)
{
    sdb_status status = SDB_OK;

    TRY(cy_tick(e->context));
    TRY(sdb__cy_require(e, v, T_ENTITY | T_PATH | T_LIST, "the operand of DELETE"));
    if (cy_is(v, T_EDGE)) {
        const struct graph_edge edge = cy_edge_of(v);

        sdb__cy_record_clear(e->context, v);
        status = sdb__graph_delete_edge(e->context->graph, &edge);
        e->context->counts[SDB_CYPHER_RELATIONSHIPS_DELETED] += status == SDB_OK;
        return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    if (cy_is(v, T_NODE))
        return detach ? delete_node(e->context, cy_id_of(v), true)
                      : delete_or_postpone(e, cy_id_of(v));
    for (size_t i = 0; !cy_is_null(v) && i < cy_count(v); i++) {
        const struct value item = cy_item(v, i);

        TRY(sdb__cy_delete(e, &item, detach));
    }
    return SDB_OK;
}

sdb_status sdb__cy_delete_postponed(struct cy_context *context, bool is_final)
{
    struct postponed *entries = (struct postponed *)(void *)context->postponed.data;
    const size_t count = context->postponed.size / sizeof *entries;
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        const struct cy_eval e = {context, NULL, 0, entries[i].at};
        const sdb_status status = delete_node(context, entries[i].node, false);

        if (status != SDB_CONSTRAINT)
            TRY(status);
        else if (is_final)
            return CY_FAIL(&e, CY_E_CONNECTED, "node %llu still has relationships; delete them "
                           "first, or use DETACH DELETE", (unsigned long long)entries[i].node);
        else
            entries[kept++] = entries[i];
        TRY(cy_tick(context));
    }
    context->postponed.size = kept * sizeof *entries;
    return SDB_OK;
}
