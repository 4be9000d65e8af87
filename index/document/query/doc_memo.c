/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_memo.c: memoizes expressions over the fields that $unwind shares.
 *
 * After {$unwind: "$a"}, {$concatArrays: ["$b", "$c"]} is the same for all results of one document.
 * The key of an expression is the bytes of the fields that it reads, with references in place of
 * the large ones. The first shared value among them keeps the first key that it meets, and the
 * result if that key comes again. An expression that reads the unwound element thus keeps one
 * result for each document at most.
 *
 * Results take their memory from the shared fields. A nested expression therefore waits for one
 * more repetition than the one around it, and is not reached again if that one keeps its result.
 */
#include <assert.h>

#include "index/document/query/doc_expr.h"

enum { MEMO_PATHS_MAX = 16 };

/* Its address identifies the key among the derived values, and that of `paths` the result. */
struct doc_memo {
    const struct doc_program *program;
    unsigned depth; /* the number of memoized expressions around it */
    unsigned count;
    const struct doc_path *paths[MEMO_PATHS_MAX];
};

static bool has_implicit_input(const struct doc_expr *call)
{
    return strcmp(call->op->name, "$meta") == 0 ||
           (strcmp(call->op->name, "$getField") == 0 && !call->args[1]);
}

/* Returns false if the result depends on more than a few fields. */
static bool list_memo_paths(struct doc_memo *memo, const struct doc_expr *x)
{
    if (!x) return true;
    if (x->form == FORM_CALL && has_implicit_input(x)) return false;
    if (x->form == FORM_PATH && !x->variable.size) {
        if (!x->path.count || memo->count == MEMO_PATHS_MAX) return false;
        memo->paths[memo->count++] = &x->path;
    }
    for (unsigned i = 0; i < x->count; i++)
        if (!list_memo_paths(memo, x->args[i])) return false;
    return true;
}

static void deepen_memos(const struct doc_expr *x)
{
    if (!x) return;
    if (x->memo) x->memo->depth++;
    for (unsigned i = 0; i < x->count; i++) deepen_memos(x->args[i]);
}

sdb_status sdb__doc_add_memo(struct doc_program *p, struct doc_expr *x)
{
    struct doc_memo memo = {.program = p};

    if (!x->count || x->variables || !list_memo_paths(&memo, x) || !memo.count) return SDB_OK;
    deepen_memos(x);
    x->memo = sdb__doc_alloc(p, sizeof memo);
    if (!x->memo) return SDB_NOMEM;
    *x->memo = memo;
    return SDB_OK;
}

/* A string, or NULL if a large field is not shared. */
static doc_ref memo_key(const struct doc_memo *memo, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    sdb__doc_open(&b, TAG_STRING);
    for (unsigned i = 0; i < memo->count; i++) {
        const struct doc_path *path = memo->paths[i];
        doc_ref v = env->root;
        uint32_t depth = 0;

        while (depth < path->count && doc_is_object(v))
            v = sdb__doc_field(v, path->parts[depth++].name);
        if (v && doc_size(v) > DOC_UNSHARED_BYTES_MAX) return NULL;
        if (!v) depth = UINT32_MAX;
        doc_append(&b, &depth, sizeof depth);
        if (v) doc_append(&b, v, doc_size(v));
    }
    return doc_env_close(env, &b);
}

static bool key_repeats(const struct doc_memo *memo, struct doc_view *source, struct doc_env *env)
{
    struct doc_view *first = sdb__doc_find_derived(source, memo);
    const doc_ref key = memo_key(memo, env);

    if (!key) return false;
    if (first) return doc_is_identical(first->value, key) && ++first->reads > memo->depth;
    if (sdb__doc_has_room_to_share(memo->program, key, env))
        sdb__doc_keep_derived(source, memo, key, env);
    return false;
}

struct doc_operand sdb__doc_eval_memoized(const struct doc_expr *x, struct doc_env *env)
{
    const struct doc_memo *memo = x->memo;
    struct doc_view *source = NULL, *known;
    struct doc_operand result;
    doc_ref v;

    assert(memo && !x->variables);
    for (unsigned i = 0; memo->program->shared && !source && i < memo->count; i++)
        source = sdb__doc_shared_on_path(memo->program, env->root, memo->paths[i]);
    if (!source || !key_repeats(memo, source, env)) return sdb__doc_compute(x, env);
    known = sdb__doc_find_derived(source, (const void *)memo->paths);
    if (known) return doc_operand_of(known);
    result = sdb__doc_compute(x, env);
    if (result.view && result.view->is_shared) return result;
    v = doc_operand_value(result, env);
    /* Variables rely on the depth of a view's value. */
    if (v && env->status == SDB_OK && sdb__doc_has_room_to_share(memo->program, v, env) &&
        sdb__doc_validate(v, doc_size(v)) == SDB_OK)
        sdb__doc_keep_derived(source, (const void *)memo->paths, v, env);
    return result;
}
