/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_invariant.c: keeps the parts of a loop's body that do not depend on its variables.
 *
 * In {$filter: {input: "$a", cond: {$in: ["$$this", "$b.id"]}}}, "$b.id" is computed once for each
 * run of the loop. A large value gets a view (doc_view.h), so that it is indexed once too.
 * Without both, the loop would take quadratic time.
 */
#include "index/document/query/doc_expr.h"

enum { LISTED_BYTES_MIN = 256 }; /* a smaller array is scanned as fast */

struct doc_invariant {
    const uint64_t *run; /* counts the runs of the loop */
    uint64_t computed_in;
    struct doc_operand result;
};

unsigned sdb__doc_scope_depth(const struct doc_binding *scope)
{
    unsigned depth = 0;

    for (; scope && depth < DOC_SCOPE_DEPTH_MAX; scope = scope->outer) depth++;
    return depth;
}

static bool can_have_view(doc_ref v) { return doc_is_container(v) || doc_is_string(v); }

sdb_status sdb__doc_mark_invariants(struct doc_program *p, const struct doc_expr *body,
                                    const uint64_t *run)
{
    const unsigned depth = sdb__doc_scope_depth(p->scope);
    struct doc_expr *x = (struct doc_expr *)body; /* it is still being compiled */

    if (!x || depth == DOC_SCOPE_DEPTH_MAX ||
        (x->form == FORM_LITERAL && !doc_is_container(x->literal) &&
         !(doc_is_string(x->literal) && doc_size(x->literal) >= LISTED_BYTES_MIN)))
        return SDB_OK;
    if (x->variables >> depth) {
        for (unsigned i = 0; i < x->count; i++) TRY(sdb__doc_mark_invariants(p, x->args[i], run));
        return SDB_OK;
    }
    if (!x->invariant) x->invariant = sdb__doc_alloc(p, sizeof *x->invariant);
    if (!x->invariant) return SDB_NOMEM;
    x->invariant->run = run;
    return SDB_OK;
}

struct doc_operand sdb__doc_eval_invariant(const struct doc_expr *x, struct doc_env *env)
{
    struct doc_invariant *kept = x->invariant;
    struct doc_operand *result = &kept->result;

    if (kept->computed_in == *kept->run) return *result;
    kept->computed_in = *kept->run;
    *result = x->memo ? sdb__doc_eval_memoized(x, env) : sdb__doc_compute(x, env);
    if (result->view || !can_have_view(result->value) ||
        doc_size(result->value) < LISTED_BYTES_MIN || env->status != SDB_OK)
        return *result;
    /* Variables rely on the depth of a view's value. */
    if (x->form != FORM_PATH && doc_is_container(result->value))
        sdb__doc_fail(env, sdb__doc_validate(result->value, doc_size(result->value)));
    result->view = sdb__doc_view_new(env->arena, result->value, env);
    return *result;
}
