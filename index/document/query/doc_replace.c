/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_replace.c: evaluates $replaceWith and $replaceRoot without copying shared fields.
 *
 * The new root may be $$ROOT, an object expression, or $mergeObjects of such values. The references
 * of $$ROOT keep their paths, so the stage that made them has checked their readers (doc_reads.c).
 * A field of an object expression gets a reference of its own if the later stages accept one.
 * The new root may also be an object of the document, whose references stay on the same condition.
 */
#include <assert.h>

#include "index/document/query/doc_stage_compile.h"

static bool is_whole_document(const struct doc_expr *x)
{
    return x->form == FORM_PATH && !x->variable.size && !x->path.count;
}

static bool is_field_path(const struct doc_expr *x)
{
    return x->form == FORM_PATH && !x->variable.size && x->path.count;
}

/* A single argument may be an array of objects. */
static bool merges_arguments(const struct doc_expr *x)
{
    return x->form == FORM_CALL && x->count > 1 && strcmp(x->op->name, "$mergeObjects") == 0;
}

bool sdb__doc_root_keeps_fields(const struct doc_expr *x)
{
    for (unsigned i = 0; merges_arguments(x) && i < x->count; i++)
        if (sdb__doc_root_keeps_fields(x->args[i])) return true;
    return is_whole_document(x);
}

bool sdb__doc_root_can_share(const struct doc_expr *x)
{
    return x->form == FORM_OBJECT || merges_arguments(x) || is_whole_document(x) ||
           is_field_path(x);
}

void sdb__doc_share_root(struct doc_program *p, struct doc_stage *stage)
{
    assert(p->reads);
    stage->replace.program = p;
    stage->replace.earlier_reads = p->reads;
    if (is_field_path(stage->replace.new_root)) sdb__doc_allow_inner_references(p->reads);
}

/* Objects among its fields are resolved, since later stages may not expect references in them. */
static doc_ref root_from_field(const struct doc_stage *stage, struct doc_env *env)
{
    const struct doc_program *p = stage->replace.program;
    const doc_ref object = sdb__doc_eval(stage->replace.new_root, env);
    struct doc_builder b = doc_env_builder(env);

    if (!p->shared || !doc_is_object(object)) return object;
    sdb__doc_open(&b, TAG_OBJECT);
    for (struct doc_iter it = doc_iterate(object); doc_next(&it);) {
        const struct doc_view *shared = sdb__doc_find_shared(p, it.value);
        const bool resolves = doc_is_object(shared ? shared->value : it.value) ||
                              (shared && !sdb__doc_accepts_reference(stage, it.name));

        sdb__doc_add_field(&b, it.name, resolves ? sdb__doc_unshare(p, it.value, env) : it.value);
    }
    return doc_env_close(env, &b);
}

static doc_ref root_field(const struct doc_stage *stage, const struct doc_expr *object, unsigned i,
                          struct doc_env *env)
{
    const struct doc_operand operand = sdb__doc_operand(object->args[i], env);
    const doc_ref v = doc_operand_value(operand, env);
    const sdb_slice *name = &object->names[i];
    const struct doc_view *known;
    doc_ref reference;

    if (!v || !operand.view || !operand.view->is_shared || doc_size(v) <= DOC_UNSHARED_BYTES_MAX)
        return v;
    known = sdb__doc_find_derived(operand.view, name);
    if (known) return known->value;
    if (!sdb__doc_accepts_reference(stage, *name)) return v;
    reference = sdb__doc_share(stage->replace.program, v, env);
    if (reference != v) sdb__doc_keep_derived(operand.view, name, reference, env);
    return reference;
}

static doc_ref root_with_references(const struct doc_stage *stage, const struct doc_expr *x,
                                    struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);
    struct doc_accumulator merged;

    if (is_whole_document(x)) return env->root;
    if (x->form == FORM_OBJECT) {
        sdb__doc_open(&b, TAG_OBJECT);
        for (unsigned i = 0; i < x->count && doc_env_step(env); i++)
            sdb__doc_add_field(&b, x->names[i], root_field(stage, x, i, env));
        return doc_env_close(env, &b);
    }
    if (!merges_arguments(x)) return sdb__doc_eval(x, env);
    memset(&merged, 0, sizeof merged);
    for (unsigned i = 0; i < x->count && doc_env_step(env); i++)
        sdb__doc_accumulate(&merged, ACC_MERGE_OBJECTS,
                            root_with_references(stage, x->args[i], env), env->arena, env);
    return sdb__doc_accumulated(&merged, ACC_MERGE_OBJECTS, env);
}

doc_ref sdb__doc_new_root(const struct doc_stage *stage, struct doc_env *env)
{
    assert(stage->kind == STAGE_REPLACE);
    if (stage->replace.program && is_field_path(stage->replace.new_root))
        return root_from_field(stage, env);
    return stage->replace.reads ? root_with_references(stage, stage->replace.new_root, env)
                                : sdb__doc_eval(stage->replace.new_root, env);
}
