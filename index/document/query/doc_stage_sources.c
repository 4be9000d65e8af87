/* SPDX-License-Identifier: Apache-2.0 */
/* doc_stage_sources.c: compiles the stages that decide where documents come from or go to. */
#include "index/document/query/doc_geo.h"
#include "index/document/query/doc_stage_compile.h"

sdb_status sdb__doc_compile_sample(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                   int variant)
{
    struct doc_stage *limit = sdb__doc_add_stage(c->program, &c->end, STAGE_LIMIT);

    (void)s, (void)variant; /* a $sort without fields is random */
    if (!limit) return SDB_NOMEM;
    TRY(sdb__doc_check_names(spec, "$sample", "size"));
    if (sdb__number_truncate(doc_get(spec, "size"), &limit->count) && limit->count > 0)
        return SDB_OK;
    return FAIL(SDB_INVALID, "$sample needs a positive size");
}

sdb_status sdb__doc_compile_facet(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                  int variant)
{
    struct doc_stage **end = &s->lookup.pipeline;

    (void)variant;
    if (c->is_in_facet) return FAIL(SDB_INVALID, "$facet cannot be used inside $facet");
    if (!doc_is_object(spec) || !doc_payload(spec).size || sdb__doc_count(spec) > DOC_FACETS_MAX)
        return FAIL(SDB_INVALID, "$facet needs an object with 1 to %d pipelines", DOC_FACETS_MAX);
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);) {
        struct doc_stage *facet = sdb__doc_add_stage(c->program, &end, STAGE_LOOKUP);

        if (!facet) return SDB_NOMEM;
        TRY(sdb__doc_path(c->program, it.name, PATH_FIELD, &facet->lookup.as));
        sdb__doc_allow_reference(c->program->reads); /* it names no field of the input */
        if (facet->lookup.as.count > 1)
            return FAIL(SDB_INVALID, "the name of a facet cannot contain a dot");
        TRY(sdb__doc_inner_pipeline(c, it.value, true, &facet->lookup.pipeline));
    }
    return SDB_OK;
}

sdb_status sdb__doc_compile_union(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                  int variant)
{
    const doc_ref pipeline = doc_get(spec, "pipeline");

    (void)variant;
    if (!doc_is_string(spec)) TRY(sdb__doc_check_names(spec, "$unionWith", "coll pipeline"));
    TRY(sdb__doc_collection_name(c, "$unionWith",
                                 doc_is_string(spec) ? spec : doc_get(spec, "coll"),
                                 &s->lookup.from));
    return pipeline ? sdb__doc_inner_pipeline(c, pipeline, false, &s->lookup.pipeline) : SDB_OK;
}

sdb_status sdb__doc_compile_graph(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                  int variant)
{
    const doc_ref start = doc_get(spec, "startWith"), max_depth = doc_get(spec, "maxDepth");
    struct doc_traversal *t = sdb__doc_alloc(c->program, sizeof *t);

    (void)variant;
    if (!t) return SDB_NOMEM;
    s->lookup.traversal = t;
    TRY(sdb__doc_check_names(spec, "$graphLookup", "from startWith connectFromField connectToField "
                             "as maxDepth depthField restrictSearchWithMatch"));
    TRY(sdb__doc_collection_name(c, "$graphLookup", doc_get(spec, "from"), &s->lookup.from));
    TRY(sdb__doc_path_argument(c, spec, "connectFromField", &s->lookup.local));
    TRY(sdb__doc_path_argument(c, spec, "connectToField", &s->lookup.foreign));
    TRY(sdb__doc_path_argument(c, spec, "as", &s->lookup.as));
    TRY(sdb__doc_path_argument(c, spec, "depthField", &t->depth_path));
    if (!start || !s->lookup.local.count || !s->lookup.foreign.count || !s->lookup.as.count)
        return FAIL(SDB_INVALID, "$graphLookup needs from, startWith, connectFromField, "
                    "connectToField and as");
    t->max_depth = INT64_MAX;
    if (max_depth && (!sdb__number_exact(max_depth, &t->max_depth) || t->max_depth < 0))
        return FAIL(SDB_INVALID, "maxDepth must be a non-negative integer");
    TRY(sdb__doc_expr(c->program, start, &t->start));
    TRY(sdb__doc_filter(c->program, doc_get(spec, "restrictSearchWithMatch"), &t->restriction));
    return sdb__doc_refuse_searches(t->restriction, "restrictSearchWithMatch");
}

/* ---- $geoNear ----------------------------------------------------------------------------- */

/* Adds {$set: {field: {$multiply: [{$meta: "geoNearDistance"}, multiplier]}}}. */
static sdb_status add_distance_field(struct stage_compiler *c, sdb_slice field, doc_ref multiplier)
{
    struct doc_stage *set = sdb__doc_add_stage(c->program, &c->end, STAGE_PROJECT);
    struct doc_builder b = {.arena = &c->program->arena};
    size_t call, args;
    doc_ref distance;

    if (!set) return SDB_NOMEM;
    TRY(sdb__doc_program_parse(c->program, "$geoNear", slice_of("{\"$meta\":\"geoNearDistance\"}"),
                               &distance));
    sdb__doc_open(&b, TAG_OBJECT);
    sdb__doc_add_name(&b, field);
    call = sdb__doc_open(&b, TAG_OBJECT);
    doc_add_key(&b, "$multiply");
    args = sdb__doc_open(&b, TAG_ARRAY);
    sdb__doc_add(&b, distance);
    if (multiplier) sdb__doc_add(&b, multiplier);
    sdb__doc_close(&b, args);
    sdb__doc_close(&b, call);
    sdb__doc_close(&b, 0);
    TRY(b.status);
    return sdb__doc_projection(c->program, b.data, PROJECTION_ADD, &set->projection);
}

/* The variant is whether it reads a collection directly. */
sdb_status sdb__doc_compile_geo_near(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                     int variant)
{
    const doc_ref multiplier = doc_get(spec, "distanceMultiplier");
    struct doc_filter *near = sdb__doc_alloc(c->program, sizeof *near);
    struct doc_path field = {.count = 0};

    if (!near) return SDB_NOMEM;
    if (!variant) return FAIL(SDB_INVALID, "$geoNear must be the first stage of a pipeline");
    TRY(sdb__doc_check_names(spec, "$geoNear", "near distanceField minDistance maxDistance query "
                             "key distanceMultiplier spherical"));
    if (multiplier && (!doc_is_number(multiplier) || sdb__doc_double(multiplier) < 0))
        return FAIL(SDB_INVALID, "distanceMultiplier must be a non-negative number");
    TRY(sdb__doc_filter(c->program, doc_get(spec, "query"), &s->filter));
    TRY(sdb__doc_refuse_searches(s->filter, "the query of $geoNear"));
    *near = (struct doc_filter){.kind = FILTER_NEAR, .next = s->filter->first};
    s->filter->first = near;
    TRY(sdb__doc_path_argument(c, spec, "key", &near->path));
    TRY(sdb__doc_geo_near(c->program, doc_get(spec, "near"), doc_get(spec, "minDistance"),
                          doc_get(spec, "maxDistance"), &near->geo));
    TRY(sdb__doc_path_argument(c, spec, "distanceField", &field));
    return field.count ? add_distance_field(c, field.text, multiplier) : SDB_OK;
}

/* ---- $out and $merge ---------------------------------------------------------------------- */

static sdb_status begin_merge(struct stage_compiler *c, struct doc_stage *s, const char *what,
                              doc_ref into)
{
    s->merge = sdb__doc_alloc(c->program, sizeof *s->merge);
    if (!s->merge) return SDB_NOMEM;
    s->merge->stage = what;
    if (doc_is_object(into)) TRY(sdb__doc_check_names(into, what, "coll"));
    return sdb__doc_collection_name(c, what, doc_is_object(into) ? doc_get(into, "coll") : into,
                                    &s->merge->into);
}

sdb_status sdb__doc_compile_out(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                int variant)
{
    (void)variant;
    TRY(begin_merge(c, s, "$out", spec));
    s->merge->replaces_all = true;
    return SDB_OK;
}

/* Leaves *out if the argument is omitted. */
static sdb_status read_action(doc_ref spec, const char *name, const char *allowed,
                              enum merge_action *out)
{
    static const char *const actions[] = {"merge", "replace", "keepExisting", "insert", "discard",
                                          "fail"};
    const doc_ref v = doc_get(spec, name);

    if (!v) return SDB_OK;
    if (!doc_is_string(v) || !sdb__doc_is_listed(doc_payload(v), allowed))
        return FAIL(SDB_INVALID, "%s of $merge must be one of: %s", name, allowed);
    for (*out = MERGE_FIELDS; *out < MERGE_FAIL && !slice_is(doc_payload(v), actions[*out]);)
        ++*out;
    return SDB_OK;
}

static sdb_status add_merge_key(struct doc_program *p, struct doc_merge *m, doc_ref name)
{
    if (!doc_is_string(name) || m->key_count == DOC_ORDER_FIELDS_MAX)
        return FAIL(SDB_INVALID, "on of $merge must be a path, or an array of 1 to %d paths",
                    DOC_ORDER_FIELDS_MAX);
    return sdb__doc_path(p, doc_payload(name), PATH_FIELD, &m->keys[m->key_count++]);
}

static sdb_status compile_merge_pipeline(struct stage_compiler *c, struct doc_merge *m,
                                         doc_ref spec)
{
    const struct doc_binding *outer = c->program->scope;
    const doc_ref variables = doc_get(spec, "let");

    m->when_matched = MERGE_PIPELINE;
    if (variables && (!doc_is_object(variables) || doc_get(variables, "new")))
        return FAIL(SDB_INVALID, "let of $merge must be an object, and cannot define new");
    if (variables) TRY(sdb__doc_expr(c->program, variables, &m->variables));
    TRY(sdb__doc_declare(c->program, slice_of("new")));
    for (struct doc_iter it = doc_iterate(variables); doc_next(&it);)
        TRY(sdb__doc_declare(c->program, it.name));
    TRY(sdb__doc_inner_pipeline(c, doc_get(spec, "whenMatched"), true, &m->pipeline));
    c->program->scope = outer;
    return sdb__doc_check_update_pipeline(m->pipeline);
}

sdb_status sdb__doc_compile_merge(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                  int variant)
{
    static const uint8_t id[] = {TAG_SHORT_STRING + 3, '_', 'i', 'd'};
    const doc_ref keys = doc_get(spec, "on");
    struct doc_merge *m;

    (void)variant;
    if (!doc_is_string(spec))
        TRY(sdb__doc_check_names(spec, "$merge", "into on let whenMatched whenNotMatched"));
    TRY(begin_merge(c, s, "$merge", doc_is_string(spec) ? spec : doc_get(spec, "into")));
    m = s->merge;
    m->when_not_matched = MERGE_INSERT;
    if (!sdb__doc_element(keys, 0)) TRY(add_merge_key(c->program, m, keys ? keys : id));
    for (struct doc_iter it = doc_iterate(keys); doc_next(&it);)
        TRY(add_merge_key(c->program, m, it.value));
    TRY(read_action(spec, "whenNotMatched", "insert discard fail", &m->when_not_matched));
    if (doc_is_array(doc_get(spec, "whenMatched"))) return compile_merge_pipeline(c, m, spec);
    if (doc_get(spec, "let")) return FAIL(SDB_INVALID, "let of $merge needs a pipeline");
    return read_action(spec, "whenMatched", "merge replace keepExisting fail", &m->when_matched);
}
