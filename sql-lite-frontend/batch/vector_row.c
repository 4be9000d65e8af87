/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_row.c: runs an expression that has no nodes by the row executor's code, inside a pipeline.
 *
 * Such an expression calls a program's function or collation, or a function like random(), or has a
 * correlated subquery. Its code keeps state in the plan, so the pipelines of its query run on the
 * connection's thread.
 */
#include "sql-lite-frontend/batch/execution.h"

static sdb_status run_row_code(struct worker *w, const struct node *node, struct selection part)
{
    struct node_state *state = w->states[node->id];
    struct eval *eval = &w->eval;

    for (unsigned i = 0; i < node->arg_count; i++)
        TRY(sdb__vector_to_values(&state->args[i], part, &eval->texts, node->bindings[i].values));
    TRY(code_run(node->code, eval, sdb__all_rows, part.count));
    for (unsigned i = 0; i < part.count; i++) {
        struct value *value = &state->buffer.values[part.rows[i]];

        *value = *code_at(node->code, i);
        TRY(sdb__value_keep(&eval->texts, value)); /* the code's next run may overwrite it */
    }
    return sdb__vector_check(w);
}

sdb_status sdb__vector_eval_row(struct worker *w, const struct node *node, struct selection s,
                                struct vector *out)
{
    struct node_state *state = w->states[node->id];

    assert(!w->twin && !w->execution->is_shared);
    TRY(sdb__vector_eval_args(w, node, s));
    if (node->code->queries) sdb__vector_count_memory(w->execution);
    for (unsigned at = 0; at < s.count; at += ROWS)
        TRY(run_row_code(w, node, (struct selection){s.rows + at,
                                                     s.count - at < ROWS ? s.count - at : ROWS}));
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
    return SDB_OK;
}
