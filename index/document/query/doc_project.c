/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_project.c: projections.
 *
 * Fields that are kept stay in the document's order, and computed ones follow in the order of the
 * specification. $addFields replaces an existing field in place.
 */
#include "index/document/query/doc_project.h"

#include "index/document/query/doc_expr.h"
#include "index/document/query/doc_filter.h"

enum { INCLUDE = 1, EXCLUDE, COMPUTE, SLICE, FIRST_MATCH };

struct compiler {
    struct doc_program *program;
    enum projection_syntax syntax;
    sdb_slice included, excluded; /* the first such path, other than _id */
    bool has_match, has_slice;    /* $elemMatch alone is an inclusion, and $slice is not */
    struct doc_tree *root;
    uint64_t *runs;
};

struct slice_range {
    int64_t start, count;
};

static sdb_status compile_slice(struct compiler *c, struct doc_tree *leaf, doc_ref spec)
{
    struct slice_range *range = leaf->compiled = sdb__doc_alloc(c->program, sizeof *range);

    if (!range) return SDB_NOMEM;
    leaf->operation = SLICE;
    c->has_slice = true;
    if (sdb__number_truncate(spec, &range->count)) {
        if (range->count < 0) *range = (struct slice_range){range->count, INT64_MAX};
        return SDB_OK;
    }
    if (sdb__number_truncate(sdb__doc_element(spec, 0), &range->start) &&
        sdb__number_truncate(sdb__doc_element(spec, 1), &range->count) && range->count > 0)
        return SDB_OK;
    return FAIL(SDB_INVALID, "$slice needs a count, or [skip, count] with a positive count");
}

static sdb_status compile_first_match(struct compiler *c, struct doc_tree *leaf, doc_ref spec)
{
    struct doc_filter *filter;

    if (doc_tree_child(c->root, leaf->part.name) != leaf)
        return FAIL(SDB_INVALID, "$elemMatch cannot project a nested field");
    if (!doc_is_object(spec)) return FAIL(SDB_INVALID, "$elemMatch needs an object");
    TRY(sdb__doc_value_filter(c->program, spec, &filter));
    leaf->operation = FIRST_MATCH;
    leaf->compiled = filter;
    c->has_match = true;
    return SDB_OK;
}

static sdb_status compile_leaf(struct compiler *c, struct doc_tree *leaf, sdb_slice path, doc_ref v)
{
    const bool is_find = c->syntax == PROJECTION_FIND;
    const doc_ref slice = doc_get(v, "$slice"), match = doc_get(v, "$elemMatch");
    const struct doc_expr *expr;

    if (c->syntax != PROJECTION_ADD && (doc_is_number(v) || doc_type(v) == DOC_BOOL)) {
        leaf->operation = sdb__doc_is_true(v) ? INCLUDE : EXCLUDE;
        if (leaf != doc_tree_child(c->root, slice_of("_id")))
            *(leaf->operation == INCLUDE ? &c->included : &c->excluded) = path;
        return SDB_OK;
    }
    if (is_find && (doc_is_number(slice) || doc_is_number(sdb__doc_element(slice, 0))))
        return compile_slice(c, leaf, slice);
    if (is_find && match) return compile_first_match(c, leaf, match);
    if (!is_find || !doc_get(v, "$meta")) c->included = path;
    TRY(sdb__doc_expr(c->program, v, &expr));
    leaf->operation = COMPUTE;
    leaf->compiled = (void *)expr;
    leaf->creates = true;
    if (doc_tree_child(c->root, leaf->part.name) == leaf) return SDB_OK;
    /* If the path crosses an array, each element gets the same value. */
    if (!c->runs) c->runs = sdb__doc_alloc(c->program, sizeof *c->runs);
    return c->runs ? sdb__doc_mark_invariants(c->program, expr, c->runs) : SDB_NOMEM;
}

static sdb_status add_path(struct compiler *c, struct doc_tree *node, unsigned *depth,
                           sdb_slice text, struct doc_tree **out)
{
    struct doc_path path;

    TRY(sdb__doc_path(c->program, text, PATH_FIELD, &path));
    sdb__doc_allow_reference(c->program->reads);
    *depth += path.count;
    if (*depth > DOC_PATH_PARTS_MAX)
        return FAIL(SDB_LIMIT, "a path may have at most %d parts", DOC_PATH_PARTS_MAX);
    return sdb__doc_tree_add(c->program, node, &path, false, out);
}

static sdb_status compile_fields(struct compiler *c, struct doc_tree *node, unsigned depth,
                                 doc_ref spec)
{
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);) {
        const bool is_nested = doc_is_object(it.value) &&
                               !slice_is_operator(sdb__doc_first_name(it.value));
        struct doc_tree *child = doc_tree_child(node, it.name);
        unsigned below = depth + (child != NULL);

        if (!child || !is_nested || child->operation || !doc_payload(it.value).size)
            TRY(add_path(c, node, &below, it.name, &child));
        else /* the paths below are relative to this one */
            TRY(sdb__doc_note_read(c->program, NULL));
        if (is_nested && doc_payload(it.value).size)
            TRY(compile_fields(c, child, below, it.value));
        else if (is_nested && c->syntax != PROJECTION_ADD)
            return FAIL(SDB_INVALID, "the projection of \"%.*s\" is empty", SLICE_ARGS(it.name));
        else
            TRY(compile_leaf(c, child, it.name, it.value));
    }
    return SDB_OK;
}

static sdb_status compile_unset(struct compiler *c, doc_ref name)
{
    struct doc_tree *leaf;
    unsigned depth = 0;

    if (!doc_is_string(name))
        return FAIL(SDB_INVALID, "$unset needs a path or a non-empty array of paths");
    TRY(add_path(c, c->root, &depth, doc_payload(name), &leaf));
    leaf->operation = EXCLUDE;
    return SDB_OK;
}

sdb_status sdb__doc_projection(struct doc_program *p, doc_ref spec, enum projection_syntax syntax,
                               struct doc_projection *out)
{
    struct compiler c = {.program = p, .syntax = syntax, .root = &out->root};
    struct doc_tree *id;

    *out = (struct doc_projection){.keeps_others = true};
    if (syntax == PROJECTION_UNSET) {
        if (!sdb__doc_element(spec, 0)) return compile_unset(&c, spec);
        for (struct doc_iter it = doc_iterate(spec); doc_next(&it);)
            TRY(compile_unset(&c, it.value));
        return SDB_OK;
    }
    if (!doc_is_object(spec) || (syntax == PROJECTION_STAGE && !doc_payload(spec).size))
        return FAIL(SDB_INVALID, "a projection must be an object with at least one field");
    TRY(compile_fields(&c, &out->root, 0, spec));
    sdb__doc_tree_finish(&out->root);
    out->runs = c.runs;
    if (syntax == PROJECTION_ADD) return SDB_OK;
    if (c.included.data && c.excluded.data)
        return FAIL(SDB_INVALID, "a projection cannot both include \"%.*s\" and exclude \"%.*s\"",
                    SLICE_ARGS(c.included), SLICE_ARGS(c.excluded));
    id = doc_tree_child(&out->root, slice_of("_id"));
    out->keeps_others = c.excluded.data || (!c.included.data && (!c.has_match || c.has_slice) &&
                                            (!id || id->operation != INCLUDE));
    if (id || out->keeps_others) return SDB_OK;
    TRY(add_path(&c, c.root, &(unsigned){0}, slice_of("_id"), &id));
    id->operation = INCLUDE;
    return SDB_OK;
}

/* ---- applying ----------------------------------------------------------------------------- */

struct projector {
    struct doc_builder out;
    struct doc_env *env;
    bool keeps_others;
    struct doc_program *program;
    bool may_share; /* the current object may get references */
};

static void add_object(struct projector *p, const struct doc_tree *node, doc_ref object);

/* Does an inner node of the tree leave anything of this value? */
static bool has_result(const struct projector *p, const struct doc_tree *node, doc_ref v)
{
    return node->creates || p->keeps_others || doc_is_container(v);
}

static void add_nested(struct projector *p, const struct doc_tree *node, doc_ref v)
{
    size_t start;

    if (!doc_is_array(v)) {
        if (doc_is_object(v) || node->creates) add_object(p, node, doc_is_object(v) ? v : NULL);
        else sdb__doc_add(&p->out, v);
        return;
    }
    start = sdb__doc_open(&p->out, TAG_ARRAY);
    for (struct doc_iter it = doc_iterate(v); doc_next(&it) && doc_env_step(p->env);)
        if (has_result(p, node, it.value)) add_nested(p, node, it.value);
    sdb__doc_close(&p->out, start);
}

static void add_slice(struct projector *p, struct slice_range range, doc_ref array)
{
    const size_t start = sdb__doc_open(&p->out, TAG_ARRAY);

    if (range.start < 0) range.start += (int64_t)sdb__doc_count(array);
    for (struct doc_iter it = doc_iterate(array); range.count && doc_next(&it);) {
        if (range.start-- > 0) continue;
        sdb__doc_add(&p->out, it.value);
        range.count--;
    }
    sdb__doc_close(&p->out, start);
}

static void add_first_match(struct projector *p, const struct doc_tree *leaf, doc_ref array)
{
    for (struct doc_iter it = doc_iterate(array); !it.has_names && doc_next(&it);) {
        size_t start;

        if (!sdb__doc_value_matches(leaf->compiled, it.value, p->env)) continue;
        sdb__doc_add_name(&p->out, leaf->part.name);
        start = sdb__doc_open(&p->out, TAG_ARRAY);
        sdb__doc_add(&p->out, it.value);
        sdb__doc_close(&p->out, start);
        return;
    }
}

/* Returns a reference to `v` if it is large, and keeps that or a small `v` for the next row. */
static doc_ref share_result(const struct projector *p, const struct doc_tree *node,
                            struct doc_view *source, doc_ref v)
{
    if (v && doc_size(v) > DOC_UNSHARED_BYTES_MAX && p->may_share && !node->needs_value)
        v = sdb__doc_share(p->program, v, p->env);
    if (v && doc_size(v) <= DOC_UNSHARED_BYTES_MAX) sdb__doc_keep_derived(source, node, v, p->env);
    return v;
}

static doc_ref compute_field(const struct projector *p, const struct doc_tree *leaf)
{
    const struct doc_operand result = sdb__doc_operand(leaf->compiled, p->env);
    const struct doc_view *known;

    if (!p->may_share || !result.view || !result.view->is_shared)
        return doc_operand_value(result, p->env);
    known = sdb__doc_find_derived(result.view, leaf);
    return known ? known->value
                 : share_result(p, leaf, result.view, doc_operand_value(result, p->env));
}

/* An inner node that computes nothing gives the same for all documents that share the value. */
static doc_ref project_shared(const struct projector *p, const struct doc_tree *node,
                              struct doc_view *shared)
{
    const struct doc_view *known = sdb__doc_find_derived(shared, node);
    struct projector inner = {doc_env_builder(p->env), p->env, p->keeps_others, p->program, false};

    if (known) return known->value;
    add_nested(&inner, node, shared->value);
    return share_result(p, node, shared, doc_env_finish(p->env, &inner.out));
}

static void add_field(struct projector *p, const struct doc_tree *node, doc_ref v)
{
    struct doc_view *shared = p->program ? sdb__doc_find_shared(p->program, v) : NULL;
    const sdb_slice name = node->part.name;
    const bool may_share = p->may_share;

    if (shared && (node->operation != INCLUDE || !may_share || node->needs_value))
        v = shared->value;
    if (node->operation == COMPUTE) {
        sdb__doc_add_field(&p->out, name, compute_field(p, node));
    } else if (node->operation == FIRST_MATCH) {
        add_first_match(p, node, v);
    } else if (node->operation == SLICE && doc_is_array(v)) {
        sdb__doc_add_name(&p->out, name);
        add_slice(p, *(const struct slice_range *)node->compiled, v);
    } else if (node->operation == INCLUDE || node->operation == SLICE) {
        sdb__doc_add_field(&p->out, name, v);
    } else if (node->operation || !has_result(p, node, v)) {
        return;
    } else if (shared && !node->creates) {
        sdb__doc_add_field(&p->out, name, project_shared(p, node, shared));
    } else {
        sdb__doc_add_name(&p->out, name);
        p->may_share = may_share && !node->is_read_whole && !doc_is_array(v);
        add_nested(p, node, v);
        p->may_share = may_share;
    }
}

/* Is the field written after those that are kept? */
static bool comes_last(const struct projector *p, const struct doc_tree *node)
{
    return node->operation == FIRST_MATCH || (node->operation == COMPUTE && !p->keeps_others);
}

static void add_object(struct projector *p, const struct doc_tree *node, doc_ref object)
{
    const size_t start = sdb__doc_open(&p->out, TAG_OBJECT);

    for (struct doc_tree *child = node->first; child; child = child->next) child->was_seen = false;
    for (struct doc_iter it = doc_iterate(object); doc_next(&it);) {
        struct doc_tree *child = doc_tree_child(node, it.name);

        if (!child && p->keeps_others) sdb__doc_add_field(&p->out, it.name, it.value);
        if (!child || child->was_seen || comes_last(p, child)) continue;
        child->was_seen = true;
        add_field(p, child, it.value);
    }
    for (const struct doc_tree *child = node->first; child; child = child->next) {
        if (child->operation == FIRST_MATCH)
            add_field(p, child, sdb__doc_field(object, child->part.name));
        else if (child->creates && !child->was_seen)
            add_field(p, child, NULL);
    }
    sdb__doc_close(&p->out, start);
}

doc_ref sdb__doc_project(const struct doc_projection *projection, struct doc_env *env)
{
    struct projector p = {doc_env_builder(env), env, projection->keeps_others,
                          projection->program, projection->shares_results};

    if (projection->runs) ++*projection->runs;
    add_object(&p, &projection->root, env->root);
    return doc_env_finish(env, &p.out);
}
