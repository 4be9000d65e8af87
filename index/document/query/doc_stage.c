/* SPDX-License-Identifier: Apache-2.0 */
/* doc_stage.c: compiles pipelines, and applies their stages to single documents and groups. */
#include "index/document/query/doc_stage_compile.h"
#include "index/document/value/doc_key.h"

static sdb_status compile_stages(struct stage_compiler *c, doc_ref spec);

struct doc_stage *sdb__doc_add_stage(struct doc_program *p, struct doc_stage ***end,
                                     enum stage_kind kind)
{
    struct doc_stage *stage = sdb__doc_alloc(p, sizeof *stage);

    if (!stage) return NULL;
    stage->kind = kind;
    stage->scratch = &p->scratch;
    p->scratch.allocator = p->arena.allocator;
    **end = stage;
    *end = &stage->next;
    return stage;
}

/* ---- compiling ---------------------------------------------------------------------------- */

static sdb_status compile_match(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                int is_first)
{
    TRY(sdb__doc_filter(c->program, spec, &s->filter));
    if (sdb__doc_filter_find(s->filter, FILTER_NEAR))
        return FAIL(SDB_INVALID, "$near cannot be used in $match; use $geoNear");
    if (is_first || !sdb__doc_filter_find(s->filter, FILTER_TEXT)) return SDB_OK;
    return FAIL(SDB_INVALID, "$text is allowed only in the first stage of a pipeline");
}

static sdb_status compile_project(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                  int syntax)
{
    return sdb__doc_projection(c->program, spec, (enum projection_syntax)syntax, &s->projection);
}

static sdb_status compile_replace(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                  int is_wrapped)
{
    if (is_wrapped) {
        TRY(sdb__doc_check_names(spec, "$replaceRoot", "newRoot"));
        spec = doc_get(spec, "newRoot");
    }
    return spec ? sdb__doc_expr(c->program, spec, &s->replace.new_root)
                : FAIL(SDB_INVALID, "$replaceRoot needs the argument newRoot");
}

static sdb_status compile_sort(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                               int unused)
{
    const struct doc_read *earlier = c->program->reads;

    (void)unused;
    TRY(sdb__doc_order(c->program, spec, &s->order));
    sdb__doc_allow_references(c->program, earlier);
    s->order.program = c->program;
    return SDB_OK;
}

static sdb_status compile_limit(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                int min)
{
    (void)c;
    if (sdb__number_exact(spec, &s->count) && s->count >= min) return SDB_OK;
    return FAIL(SDB_INVALID, "%s needs an integer of at least %d", min ? "$limit" : "$skip", min);
}

sdb_status sdb__doc_path_argument(const struct stage_compiler *c, doc_ref spec, const char *name,
                                  struct doc_path *out)
{
    const doc_ref v = doc_get(spec, name);

    if (v && !doc_is_string(v)) return FAIL(SDB_INVALID, "%s must be a string", name);
    return v ? sdb__doc_path(c->program, doc_payload(v), PATH_FIELD, out) : SDB_OK;
}

static sdb_status compile_unwind(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                 int unused)
{
    const doc_ref path = doc_is_object(spec) ? doc_get(spec, "path") : spec;
    const doc_ref keeps = doc_get(spec, "preserveNullAndEmptyArrays");
    sdb_slice text;

    (void)unused;
    if (doc_is_object(spec))
        TRY(sdb__doc_check_names(spec, "$unwind",
                                 "path includeArrayIndex preserveNullAndEmptyArrays"));
    if (!doc_is_string(path) || !slice_is_operator(doc_payload(path)))
        return FAIL(SDB_INVALID, "$unwind needs a path that begins with $");
    if (keeps && doc_type(keeps) != DOC_BOOL)
        return FAIL(SDB_INVALID, "preserveNullAndEmptyArrays must be true or false");
    s->unwind.keeps_empty = sdb__doc_is_true(keeps);
    text = doc_payload(path);
    TRY(sdb__doc_path(c->program, (sdb_slice){(const char *)text.data + 1, text.size - 1},
                      PATH_FIELD, &s->unwind.path));
    sdb__doc_allow_reference(c->program->reads);
    return sdb__doc_path_argument(c, spec, "includeArrayIndex", &s->unwind.index_path);
}

static sdb_status reserve_outputs(const struct stage_compiler *c, struct doc_stage *s, size_t count)
{
    if (count > DOC_TREE_NODES_MAX)
        return FAIL(SDB_LIMIT, "$group may have at most %d fields", DOC_TREE_NODES_MAX);
    s->group.outputs = sdb__doc_alloc(c->program, count * sizeof *s->group.outputs);
    return s->group.outputs ? SDB_OK : SDB_NOMEM;
}

static sdb_status add_output(struct doc_stage *s, struct doc_output output)
{
    if (!output.name.size || slice_is_operator(output.name) ||
        memchr(output.name.data, '.', output.name.size))
        return FAIL(SDB_INVALID, "invalid output field \"%.*s\": it is empty, begins with $ or "
                    "contains a dot", SLICE_ARGS(output.name));
    for (unsigned i = 0; i < s->group.count; i++)
        if (slice_equals(s->group.outputs[i].name, output.name))
            return FAIL(SDB_INVALID, "duplicate output field \"%.*s\"", SLICE_ARGS(output.name));
    s->group.outputs[s->group.count++] = output;
    return SDB_OK;
}

static sdb_status add_key(struct stage_compiler *c, struct doc_stage *s, doc_ref spec)
{
    TRY(sdb__doc_expr(c->program, spec, &s->group.key));
    return add_output(s, (struct doc_output){slice_of("_id"), ACC_FIRST, s->group.key});
}

sdb_status sdb__doc_group_by(const struct stage_compiler *c, struct doc_stage *s,
                             const struct doc_expr *key, doc_ref outputs)
{
    const doc_ref id = doc_get(outputs, "_id");

    TRY(reserve_outputs(c, s, sdb__doc_count(outputs) + !id));
    s->group.key = key;
    if (key) TRY(add_output(s, (struct doc_output){slice_of("_id"), ACC_FIRST, key}));
    for (struct doc_iter it = doc_iterate(outputs); doc_next(&it);) {
        const sdb_slice name = sdb__doc_first_name(it.value);
        const doc_ref operand = sdb__doc_field(it.value, name);
        struct doc_output output = {.name = it.name};

        if (it.value == id) continue;
        if (!operand || sdb__doc_count(it.value) != 1)
            return FAIL(SDB_INVALID, "the field \"%.*s\" of $group must be one accumulator, such "
                        "as {\"$sum\":1}", SLICE_ARGS(it.name));
        if (!sdb__doc_accumulator_kind(name, &output.kind))
            return FAIL(SDB_INVALID, "unsupported accumulator: %.*s", SLICE_ARGS(name));
        if (output.kind == ACC_COUNT ? !doc_is_identical(operand, sdb__doc_empty_object) &&
                                           *operand != TAG_SMALL_INT + 1
                                     : doc_is_array(operand))
            return FAIL(SDB_INVALID, "the accumulator %.*s takes %s", SLICE_ARGS(name),
                        output.kind == ACC_COUNT ? "only {} or 1" : "one expression, not an array");
        if (output.kind != ACC_COUNT) TRY(sdb__doc_expr(c->program, operand, &output.expr));
        TRY(add_output(s, output));
    }
    return SDB_OK;
}

/* As in MongoDB, a missing value is null if the key has only one field, but not among several. */
static sdb_status default_sole_field(struct doc_program *p, doc_ref *id)
{
    struct doc_builder b = {.arena = &p->arena};
    size_t key, call, args;
    sdb_slice name;

    if (!doc_is_object(*id) || sdb__doc_count(*id) != 1) return SDB_OK;
    name = sdb__doc_first_name(*id);
    if (name.size && *(const char *)name.data == '$') return SDB_OK;
    key = sdb__doc_open(&b, TAG_OBJECT);
    sdb__doc_add_name(&b, name);
    call = sdb__doc_open(&b, TAG_OBJECT);
    doc_add_key(&b, "$ifNull");
    args = sdb__doc_open(&b, TAG_ARRAY);
    sdb__doc_add(&b, sdb__doc_field(*id, name));
    sdb__doc_add(&b, sdb__doc_null);
    sdb__doc_close(&b, args);
    sdb__doc_close(&b, call);
    sdb__doc_close(&b, key);
    return sdb__doc_finish(&b, id);
}

static sdb_status compile_group(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                int unused)
{
    doc_ref id = doc_get(spec, "_id");
    const struct doc_expr *key;

    (void)unused;
    if (!id) return FAIL(SDB_INVALID, "$group needs an object with an _id");
    TRY(default_sole_field(c->program, &id));
    TRY(sdb__doc_expr(c->program, id, &key));
    return sdb__doc_group_by(c, s, key, spec);
}

static sdb_status compile_count(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                int unused)
{
    (void)unused;
    if (!doc_is_string(spec)) return FAIL(SDB_INVALID, "$count needs the name of a field");
    TRY(reserve_outputs(c, s, 1));
    return add_output(s, (struct doc_output){doc_payload(spec), ACC_COUNT, NULL});
}

static sdb_status compile_sort_by_count(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                        int unused)
{
    struct doc_stage *sort = sdb__doc_add_stage(c->program, &c->end, STAGE_SORT);
    doc_ref order;

    if (!sort) return SDB_NOMEM;
    TRY(reserve_outputs(c, s, 2));
    TRY(add_key(c, s, spec));
    if (s->group.key->form != FORM_PATH && s->group.key->form != FORM_CALL)
        return FAIL(SDB_INVALID, "$sortByCount needs a path or an operator");
    TRY(add_output(s, (struct doc_output){slice_of("count"), ACC_COUNT, NULL}));
    TRY(sdb__doc_program_parse(c->program, "$sortByCount", slice_of("{\"count\":-1}"), &order));
    return compile_sort(c, sort, order, unused);
}

sdb_status sdb__doc_inner_pipeline(const struct stage_compiler *c, doc_ref spec, bool is_facet,
                                   struct doc_stage **out)
{
    struct stage_compiler inner = {c->program, out, c->stage_count, c->depth + 1, is_facet,
                                   .inherits_references = c->passes_references};

    if (inner.depth <= DOC_LOOKUP_DEPTH_MAX) return compile_stages(&inner, spec);
    return FAIL(SDB_LIMIT, "$lookup and the like may be nested at most %d deep",
                DOC_LOOKUP_DEPTH_MAX);
}

sdb_status sdb__doc_collection_name(const struct stage_compiler *c, const char *what, doc_ref name,
                                    const char **out)
{
    const sdb_slice text = doc_is_string(name) ? doc_payload(name) : slice_of("");
    char *copy;

    if (!text.size || memchr(text.data, 0, text.size))
        return FAIL(SDB_INVALID, "%s needs the name of a collection", what);
    *out = copy = sdb__doc_alloc(c->program, text.size + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, text.data, text.size);
    return SDB_OK;
}

static sdb_status compile_lookup_pipeline(struct stage_compiler *c, struct doc_stage *s,
                                          doc_ref spec)
{
    const struct doc_binding *outer = c->program->scope;
    const doc_ref variables = doc_get(spec, "let"), pipeline = doc_get(spec, "pipeline");

    if (variables && (!doc_is_object(variables) || !pipeline))
        return FAIL(SDB_INVALID, "the argument let of $lookup must be an object, with a pipeline");
    s->lookup.program = c->program;
    c->program->notes_reads |= variables != NULL;
    if (variables) TRY(sdb__doc_expr(c->program, variables, &s->lookup.variables));
    for (struct doc_iter it = doc_iterate(variables); doc_next(&it);)
        TRY(sdb__doc_declare(c->program, it.name));
    if (pipeline) TRY(sdb__doc_inner_pipeline(c, pipeline, false, &s->lookup.pipeline));
    c->program->scope = outer;
    return SDB_OK;
}

/* Takes $eq of a top-level field and a variable of `let` as the join key. */
static void find_lookup_key(struct doc_stage *s, const struct doc_expr *x)
{
    const struct doc_expr *variables = s->lookup.variables;

    if (x->form != FORM_CALL) return;
    for (unsigned i = 0; i < x->count && !strcmp(x->op->name, "$and"); i++)
        find_lookup_key(s, x->args[i]);
    for (unsigned i = 0; i < 2 && !s->lookup.key && !strcmp(x->op->name, "$eq"); i++) {
        const struct doc_expr *field = x->args[i], *other = x->args[1 - i];

        if (field->form != FORM_PATH || field->variable.size || field->path.count != 1 ||
            other->form != FORM_PATH || other->path.count)
            continue;
        for (unsigned k = 0; k < variables->count; k++) {
            if (!slice_equals(variables->names[k], other->variable) ||
                variables->args[k]->variables)
                continue;
            s->lookup.key = variables->args[k];
            s->lookup.foreign = field->path;
        }
    }
}

/* The join then finds a superset of what the first $match of the pipeline accepts. */
static void find_lookup_key_in_filter(struct doc_stage *s, const struct doc_filter *filter)
{
    if (filter->kind == FILTER_EXPR) find_lookup_key(s, filter->expr);
    for (const struct doc_filter *f = filter->first; f && filter->kind == FILTER_AND; f = f->next)
        find_lookup_key_in_filter(s, f);
}

static sdb_status compile_lookup(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                 int unused)
{
    const doc_ref from = doc_get(spec, "from");
    const struct doc_read *earlier = c->program->reads;

    (void)unused;
    TRY(sdb__doc_check_names(spec, "$lookup", "from as localField foreignField let pipeline"));
    TRY(sdb__doc_path_argument(c, spec, "localField", &s->lookup.local));
    TRY(sdb__doc_path_argument(c, spec, "foreignField", &s->lookup.foreign));
    sdb__doc_allow_references(c->program, earlier);
    TRY(sdb__doc_path_argument(c, spec, "as", &s->lookup.as));
    if (!from || !s->lookup.as.count || !s->lookup.local.count != !s->lookup.foreign.count ||
        (!s->lookup.local.count && !doc_get(spec, "pipeline")))
        return FAIL(SDB_INVALID, "$lookup needs from and as, and also localField and "
                    "foreignField, or a pipeline");
    TRY(sdb__doc_collection_name(c, "$lookup", from, &s->lookup.from));
    TRY(compile_lookup_pipeline(c, s, spec));
    if (!s->lookup.local.count && s->lookup.variables && s->lookup.pipeline &&
        s->lookup.pipeline->kind == STAGE_MATCH)
        find_lookup_key_in_filter(s, s->lookup.pipeline->filter);
    return SDB_OK;
}

static const struct stage_type {
    const char *name;
    stage_compile_fn *compile;
    enum stage_kind kind;
    int variant;
} stage_types[] = {
    {"$match", compile_match, STAGE_MATCH, 0},
    {"$project", compile_project, STAGE_PROJECT, PROJECTION_STAGE},
    {"$addFields", compile_project, STAGE_PROJECT, PROJECTION_ADD},
    {"$set", compile_project, STAGE_PROJECT, PROJECTION_ADD},
    {"$unset", compile_project, STAGE_PROJECT, PROJECTION_UNSET},
    {"$replaceRoot", compile_replace, STAGE_REPLACE, true},
    {"$replaceWith", compile_replace, STAGE_REPLACE, false},
    {"$sort", compile_sort, STAGE_SORT, 0},
    {"$skip", compile_limit, STAGE_SKIP, 0},
    {"$limit", compile_limit, STAGE_LIMIT, 1},
    {"$unwind", compile_unwind, STAGE_UNWIND, 0},
    {"$group", compile_group, STAGE_GROUP, 0},
    {"$count", compile_count, STAGE_GROUP, 0},
    {"$sortByCount", compile_sort_by_count, STAGE_GROUP, 0},
    {"$lookup", compile_lookup, STAGE_LOOKUP, 0},
    {"$unionWith", sdb__doc_compile_union, STAGE_UNION, 0},
    {"$graphLookup", sdb__doc_compile_graph, STAGE_GRAPH, 0},
    {"$facet", sdb__doc_compile_facet, STAGE_FACET, 0},
    {"$bucket", sdb__doc_compile_bucket, STAGE_GROUP, 0},
    {"$bucketAuto", sdb__doc_compile_bucket_auto, STAGE_PARTITION, 0},
    {"$setWindowFields", sdb__doc_compile_windows, STAGE_PARTITION, 0},
    {"$sample", sdb__doc_compile_sample, STAGE_SORT, 0},
    {"$geoNear", sdb__doc_compile_geo_near, STAGE_MATCH, 0},
    {"$vectorSearch", sdb__doc_compile_vector_search, STAGE_MATCH, 0},
    {"$out", sdb__doc_compile_out, STAGE_WRITE, 0},
    {"$merge", sdb__doc_compile_merge, STAGE_WRITE, 0},
    {NULL, NULL, STAGE_MATCH, 0}};

/* The first stage from `s` on that may put references in its results, or NULL. */
static const struct doc_stage *first_sharing_stage(const struct doc_stage *s)
{
    while (s && s->kind != STAGE_UNWIND && !(s->kind == STAGE_PROJECT && s->projection.program) &&
           !(s->kind == STAGE_REPLACE && s->replace.program))
        s = s->next;
    return s;
}

/* A final {$replaceWith: "$$ROOT"} allows sharing even if no later stage builds new documents. */
static sdb_status end_sharing(struct stage_compiler *c, struct doc_stage *unended)
{
    const struct doc_stage *sharing = first_sharing_stage(unended);
    struct doc_stage *last;
    doc_ref root;

    if (!c->inherits_references && (!sharing || !sharing->next)) return SDB_OK;
    last = sdb__doc_add_stage(c->program, &c->end, STAGE_REPLACE);
    if (!last) return SDB_NOMEM;
    last->is_implicit = true;
    TRY(sdb__doc_program_parse(c->program, "$unwind", slice_of("\"$$ROOT\""), &root));
    TRY(sdb__doc_expr(c->program, root, &last->replace.new_root));
    sdb__doc_end_reads(c->program, unended);
    return SDB_OK;
}

/* Whether later stages see only the fields that this one has read. */
static bool builds_documents(const struct doc_stage *s, bool passes_references)
{
    if (s->kind == STAGE_REPLACE)
        return !passes_references || !sdb__doc_root_keeps_fields(s->replace.new_root);
    return s->kind == STAGE_GROUP || s->kind == STAGE_FACET ||
           (s->kind == STAGE_PROJECT && !s->projection.keeps_others);
}

static sdb_status compile_stages(struct stage_compiler *c, doc_ref spec)
{
    struct doc_stage *const *first = c->end, *const *unended = first;

    if (!doc_is_array(spec)) return FAIL(SDB_INVALID, "a pipeline must be an array of stages");
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);) {
        const sdb_slice name = sdb__doc_first_name(it.value);
        const struct stage_type *type = stage_types;
        const bool may_get_references = c->inherits_references || first_sharing_stage(*unended);
        struct doc_stage *const *place = c->end;
        struct doc_stage *stage;
        bool shares_root;

        if (!doc_is_object(it.value) || sdb__doc_count(it.value) != 1)
            return FAIL(SDB_INVALID, "a pipeline stage must be an object with exactly one field");
        while (type->name && !slice_is(name, type->name)) type++;
        if (!type->name)
            return FAIL(SDB_INVALID, "unsupported pipeline stage: %.*s", SLICE_ARGS(name));
        if (++*c->stage_count > DOC_STAGES_MAX)
            return FAIL(SDB_LIMIT, "a pipeline may have at most %d stages", DOC_STAGES_MAX);
        if (type->kind == STAGE_WRITE && (c->depth || it.at != it.end))
            return FAIL(SDB_INVALID, "%s must be the last stage of the whole pipeline", type->name);
        if (type->kind == STAGE_WRITE) {
            TRY(end_sharing(c, *unended));
            unended = c->end;
        }
        stage = sdb__doc_add_stage(c->program, &c->end, type->kind);
        if (!stage) return SDB_NOMEM;
        if (type->kind == STAGE_UNWIND) {
            c->program->notes_reads = true;
            stage->unwind.program = c->program;
            stage->unwind.earlier_reads = c->program->reads;
        }
        c->passes_references = type->kind == STAGE_FACET && may_get_references;
        TRY(type->compile(c, stage, sdb__doc_field(it.value, name),
                          type->kind == STAGE_MATCH ? stage == *first && !c->is_in_facet
                                                    : type->variant));
        shares_root = type->kind == STAGE_REPLACE && may_get_references && it.at != it.end &&
                      sdb__doc_root_can_share(stage->replace.new_root);
        if (builds_documents(stage, shares_root)) {
            sdb__doc_end_reads(c->program, *unended);
            unended = type->kind == STAGE_PROJECT || shares_root ? place : c->end;
            c->inherits_references = false;
        }
        if (type->kind == STAGE_PROJECT && may_get_references) {
            stage->projection.program = c->program;
            stage->projection.earlier_reads = c->program->reads;
        } else if (shares_root) {
            sdb__doc_share_root(c->program, stage);
        }
    }
    return end_sharing(c, *unended);
}

sdb_status sdb__doc_pipeline(struct doc_program *p, doc_ref spec, struct doc_stage **out_first)
{
    *out_first = NULL;
    return compile_stages(&(struct stage_compiler){p, out_first, &(unsigned){0}, .depth = 0}, spec);
}

sdb_status sdb__doc_check_update_pipeline(const struct doc_stage *first)
{
    for (const struct doc_stage *s = first; s; s = s->next)
        if (s->kind != STAGE_PROJECT && s->kind != STAGE_REPLACE)
            return FAIL(SDB_INVALID, "an update pipeline may have only $addFields, $set, "
                        "$project, $unset, $replaceRoot and $replaceWith");
    return SDB_OK;
}

/* ---- applying ----------------------------------------------------------------------------- */

/* Each stage can deepen a document, so each checks its result. */
doc_ref sdb__doc_checked(doc_ref document, struct doc_env *env)
{
    if (document && env->status == SDB_OK)
        sdb__doc_fail(env, sdb__doc_validate(document, doc_size(document)));
    return env->status == SDB_OK ? document : NULL;
}

doc_ref sdb__doc_map(const struct doc_stage *stage, doc_ref document, struct doc_env *env)
{
    for (; stage_is_map(stage) && document; stage = stage->next) {
        env->root = document;
        if (stage->kind == STAGE_MATCH) {
            if (!sdb__doc_matches(stage->filter, document, env)) return NULL;
        } else if (stage->kind == STAGE_SCORE) {
            if (!sdb__doc_score(stage->scorer, env)) return NULL;
        } else if (stage->kind == STAGE_PROJECT) {
            document = sdb__doc_project(&stage->projection, env);
            if (stage->projection.root.creates) document = sdb__doc_checked(document, env);
        } else {
            document = sdb__doc_checked(sdb__doc_new_root(stage, env), env);
            if (!doc_is_object(document))
                return EVAL_FAIL(env, "the new root must be an object, got %s",
                                 sdb__doc_type_name(doc_type(document)));
        }
    }
    return document;
}

struct doc_unwinder sdb__doc_unwind(const struct doc_stage *stage, doc_ref document)
{
    const doc_ref value = sdb__doc_follow(document, &stage->unwind.path);

    return (struct doc_unwinder){stage, document, value,
                                 doc_iterate(doc_is_array(value) ? value : NULL), 0};
}

static doc_ref with_value(doc_ref document, const struct doc_path *path, doc_ref v,
                          struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    sdb__doc_add_with(&b, document, path, 0, v);
    return doc_env_finish(env, &b);
}

doc_ref sdb__doc_unwind_next(struct doc_unwinder *u, struct doc_env *env)
{
    const struct doc_stage *stage = u->stage;
    doc_ref result = u->document, index = sdb__doc_null;
    struct doc_number position;

    if (doc_next(&u->elements)) {
        result = with_value(result, &stage->unwind.path, u->elements.value, env);
        index = number_of_int64(&position, TAG_LONG, u->position);
    } else if (u->position || (!stage->unwind.keeps_empty &&
                               (doc_is_nullish(u->value) || doc_is_array(u->value)))) {
        return NULL;
    } else if (doc_is_array(u->value)) {
        result = with_value(result, &stage->unwind.path, NULL, env);
    }
    u->position++;
    if (!stage->unwind.index_path.count) return result;
    return sdb__doc_checked(with_value(result, &stage->unwind.index_path, index, env), env);
}

/* {$last: "$$ROOT"} resolves references to shared values only in its result. */
static bool keeps_references(const struct doc_output *output)
{
    const struct doc_expr *x = output->expr;

    return output->kind == ACC_LAST && x->form == FORM_PATH && x->program && !x->variable.size &&
           !x->path.count;
}

/* $last borrows a shared value. The others skip its repetitions, if those change nothing. */
static void add_to_output(const struct doc_output *output, struct doc_accumulator *a,
                          struct arena *arena, struct doc_env *env)
{
    const enum accumulator_kind kind = output->kind;
    const struct doc_operand input = keeps_references(output)
                                         ? (struct doc_operand){env->root, NULL}
                                         : sdb__doc_operand(output->expr, env);

    if (kind >= ACC_MIN && kind != ACC_PUSH) {
        const doc_ref previous = a->values.shared;

        a->values.shared = input.view && input.view->is_shared ? input.value : NULL;
        if (a->values.shared && (kind == ACC_LAST || a->values.shared == previous)) return;
    }
    sdb__doc_accumulate(a, kind, doc_operand_value(input, env), arena, env);
}

void sdb__doc_group_add(const struct doc_stage *stage, struct doc_accumulator *accumulators,
                        struct arena *arena, struct doc_env *env)
{
    for (unsigned i = 0; i < stage->group.count; i++) {
        const struct doc_output *output = &stage->group.outputs[i];

        if (output->kind != ACC_FIRST || !accumulators[i].count)
            add_to_output(output, &accumulators[i], arena, env);
    }
}

doc_ref sdb__doc_group_result(const struct doc_stage *stage,
                              const struct doc_accumulator *accumulators, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    sdb__doc_open(&b, TAG_OBJECT);
    for (unsigned i = 0; i < stage->group.count; i++) {
        const struct doc_output *output = &stage->group.outputs[i];
        doc_ref v = sdb__doc_accumulated(&accumulators[i], output->kind, env);

        if (keeps_references(output)) v = sdb__doc_unshare(output->expr->program, v, env);
        sdb__doc_add_field(&b, output->name, v);
    }
    return sdb__doc_checked(doc_env_close(env, &b), env);
}

static bool add_values(void *builder, doc_ref v, bool is_element)
{
    (void)is_element;
    if (doc_is_array(v)) doc_append(builder, doc_payload(v).data, doc_payload(v).size);
    else if (v) sdb__doc_add(builder, v);
    return false;
}

doc_ref sdb__doc_lookup_values(const struct doc_stage *stage, struct doc_env *env)
{
    const struct doc_path *local = &stage->lookup.local;
    const doc_ref v = stage->lookup.key
                          ? sdb__doc_eval(stage->lookup.key, env)
                          : sdb__doc_unshare_path(stage->lookup.program, env->root, local, env);
    struct doc_builder b = doc_env_builder(env);

    sdb__doc_open(&b, TAG_ARRAY);
    if (!stage->lookup.key) (void)sdb__doc_walk(v, local, 0, add_values, &b);
    else if (v) sdb__doc_add(&b, v);
    if (b.size == DOC_EMPTY_SIZE) sdb__doc_add(&b, sdb__doc_null);
    return doc_env_close(env, &b);
}

/* These are the values that $in would test. */
static bool add_targets(void *builder, doc_ref v, bool is_element)
{
    sdb__doc_add(builder, doc_is_nullish(v) ? NULL : v);
    for (struct doc_iter it = doc_iterate(v); !is_element && !it.has_names && doc_next(&it);)
        add_targets(builder, it.value, true);
    return false;
}

doc_ref sdb__doc_lookup_targets(const struct doc_stage *stage, struct doc_env *env)
{
    struct doc_builder b = {.arena = env->arena, .max_size = DOC_KEY_BYTES_MAX};

    sdb__doc_open(&b, TAG_ARRAY);
    (void)sdb__doc_walk(env->root, &stage->lookup.foreign, 0, add_targets, &b);
    return doc_env_close(env, &b);
}

doc_ref sdb__doc_lookup_result(const struct doc_stage *stage, doc_ref found, struct doc_env *env)
{
    return sdb__doc_checked(with_value(env->root, &stage->lookup.as, found, env), env);
}

/* A large value is shared, so that the inner pipeline indexes it once for all its documents. */
static doc_ref lookup_variable(const struct doc_stage *stage, unsigned i, struct doc_env *env)
{
    const struct doc_operand operand = sdb__doc_operand(stage->lookup.variables->args[i], env);
    const struct doc_view *known = operand.view ? sdb__doc_find_derived(operand.view, stage) : NULL;
    doc_ref v, reference;

    if (known) return known->value;
    v = sdb__doc_checked(doc_operand_value(operand, env), env);
    if (!doc_is_container(v) || doc_size(v) <= DOC_UNSHARED_BYTES_MAX) return v;
    reference = sdb__doc_share(stage->lookup.program, v, env);
    if (operand.view && reference != v) sdb__doc_keep_derived(operand.view, stage, reference, env);
    return reference;
}

doc_ref sdb__doc_lookup_variables(const struct doc_stage *stage, struct doc_env *env)
{
    const struct doc_expr *own = stage->lookup.variables;
    struct doc_builder b = doc_env_builder(env);

    sdb__doc_open(&b, TAG_OBJECT);
    for (unsigned i = 0; own && i < own->count; i++)
        sdb__doc_add_field(&b, own->names[i], lookup_variable(stage, i, env));
    for (struct doc_iter it = doc_iterate(env->variables); doc_next(&it);) {
        bool is_hidden = false;

        for (unsigned i = 0; own && i < own->count; i++)
            is_hidden |= slice_equals(own->names[i], it.name);
        if (!is_hidden) sdb__doc_add_field(&b, it.name, it.value);
    }
    return doc_env_close(env, &b);
}
