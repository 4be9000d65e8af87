/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_explain.c: EXPLAIN: what a plan does, a row for each of its parts that reads or keeps rows, in
 * the order in which they were planned; queries within others have theirs under a row of their own.
 * The words for ways to a table are SQLite's. The statement is not run, but by EXPLAIN ANALYZE:
 * then each part says how many rows it gave, how often it was opened, and how long that took and
 * how many pages it asked for, with all that it made others do.
 */
#include <stdio.h>
#include <string.h>
#include <sdb/guard.h>

#include "engine/base/status.h"
#include "engine/text/json.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/connection.h"

static const char *column_name(const struct table *table, const struct path *path, unsigned part)
{
    const struct part *key = key_part_at(table, path->index, part);
    int column = key ? key->column : ROWID;

    if (column == EXPRESSION) return "<expr>";
    return column >= 0 && column != table->rowid ? table->columns[column].name : "rowid";
}

void sdb__explain_scan(struct sql_text *t, const char *name, const struct table *table,
                       const struct path *path)
{
    const bool bounded[] = {path->lower || path->pattern || path->not_null,
                            path->upper || path->pattern};
    bool found = path->equal_count || bounded[0] || bounded[1];
    unsigned at = path->skipped + path->equal_count;

    sdb__text_add(t, found ? "SEARCH " : "SCAN ");
    sdb__text_add(t, name);
    if (path->index) {
        sdb__text_add(t, path->covers ? " USING COVERING INDEX " : " USING INDEX ");
        sdb__text_add(t, path->index->name);
    } else if (found) {
        sdb__text_add(t, table->without_rowid ? " USING PRIMARY KEY"
                                              : " USING INTEGER PRIMARY KEY");
    }
    if (path->distinct) sdb__text_add(t, " FOR DISTINCT");
    if (!found) return;
    for (unsigned i = 0; i < at; i++) {
        sdb__text_add(t, i ? " AND " : " (");
        if (i < path->skipped) sdb__text_add(t, "ANY(");
        sdb__text_add(t, column_name(table, path, i));
        sdb__text_add(t, i < path->skipped ? ")" : "=?");
    }
    for (int upper = 0; upper < 2; upper++) {
        if (!bounded[upper]) continue;
        sdb__text_add(t, at || (upper && bounded[0]) ? " AND " : " (");
        sdb__text_add(t, column_name(table, path, at));
        sdb__text_add(t, path->is_converted_equal ? "=?" : upper ? "<?" : ">?");
    }
    for (const struct later_part *later = path->later; later; later = later->next) {
        sdb__text_add(t, " AND ");
        sdb__text_add(t, column_name(table, path, ++at));
        sdb__text_add(t, "=?");
    }
    sdb__text_add(t, ")");
}

static const char *keep_text(struct parse *p, struct sql_text *t)
{
    const char *text = NULL;
    sdb_status status = sdb__text_keep(t, p->arena, &text);

    if (p->status == SDB_OK) p->status = status;
    return text && *text ? text : NULL;
}

static const char *describe(struct parse *p, const struct op *op, bool measured)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    const struct measures *m = &op->measures;
    char figures[160];

    if (op->kind->describe) op->kind->describe(op, &t);
    if (measured && t.buffer.size) {
        (void)snprintf(figures, sizeof figures,
                       " (rows=%llu, opened=%llu, time=%llu.%03llu ms, pages=%llu)",
                       (unsigned long long)m->rows, (unsigned long long)m->opened,
                       (unsigned long long)(m->ns / SDB_MS_NS),
                       (unsigned long long)(m->ns % SDB_MS_NS / 1000),
                       (unsigned long long)m->pages);
        sdb__text_add(&t, figures);
    }
    return keep_text(p, &t);
}

/* The line of a group, which is added if need be, behind those that it is within. */
static unsigned line_of(struct group *group, struct plan_line *lines, unsigned *count)
{
    unsigned parent;

    if (!group || group->line) return group ? group->line : 0;
    parent = line_of(group->within, lines, count);
    lines[(*count)++] = (struct plan_line){parent, group->text, NULL};
    return group->line = *count;
}

/* The outermost hidden group around an operator, or NULL. */
static struct group *hidden_group_of(const struct op *op)
{
    struct group *hidden = NULL;

    for (struct group *group = op->group; group; group = group->within)
        if (group->is_hidden) hidden = group;
    return hidden;
}

struct plan_line *sdb__explain(struct planner *planner, bool measured, unsigned *out_count)
{
    const struct op **ops;
    struct plan_line *lines;
    unsigned count = 0;

    *out_count = 0;
    for (const struct op *i = planner->ops; i; i = i->made) count++;
    ops = sdb__plan_alloc(planner, count + 1, sizeof *ops);
    lines = sdb__plan_alloc(planner, count + planner->groups + 1, sizeof *lines);
    if (!ops || !lines) return NULL;
    for (const struct op *i = planner->ops; i; i = i->made) {
        ops[--count] = i; /* the last one is the first */
        for (struct group *group = i->group; group; group = group->within) group->line = 0;
    }
    for (; ops[count]; count++) {
        struct group *hidden = hidden_group_of(ops[count]);
        const char *text = hidden ? NULL : describe(planner->p, ops[count], measured);
        unsigned parent = line_of(text ? ops[count]->group : hidden, lines, out_count);

        if (text)
            lines[(*out_count)++] = (struct plan_line){parent, text, &ops[count]->measures};
    }
    return planner->p->status == SDB_OK ? lines : NULL;
}

/* ---- JSON --------------------------------------------------------------------------------- */

/* Lines by what they are under: for each, its first one and the next one beside it. */
struct tree {
    const struct plan_line *lines;
    unsigned *first, *next; /* from 1; 0: there is none */
    bool measured;
};

static void add_string(struct sql_text *t, const char *text)
{
    sdb__text_add(t, "\"");
    for (; *text; text++) {
        char escape[6];
        unsigned escaped = sdb__json_escape((uint8_t)*text, escape);

        sdb__text_add_bytes(t, escaped ? escape : text, escaped ? escaped : 1);
    }
    sdb__text_add(t, "\"");
}

static void add_figures(struct sql_text *t, const struct measures *m)
{
    char figures[160];

    (void)snprintf(figures, sizeof figures,
                   ", \"rows\": %llu, \"opened\": %llu, \"ns\": %llu, \"pages\": %llu",
                   (unsigned long long)m->rows, (unsigned long long)m->opened,
                   (unsigned long long)m->ns, (unsigned long long)m->pages);
    sdb__text_add(t, figures);
}

/* Adds those that are under a line, as deep as queries are within each other. */
static void add_lines(struct sql_text *t, const struct tree *tree, unsigned under)
{
    sdb__text_add(t, "[");
    for (unsigned i = tree->first[under]; i; i = tree->next[i]) {
        const struct plan_line *line = &tree->lines[i - 1];

        sdb__text_add(t, i == tree->first[under] ? "{\"detail\": " : ", {\"detail\": ");
        add_string(t, line->text);
        if (line->measures && tree->measured) add_figures(t, line->measures);
        if (tree->first[i]) {
            sdb__text_add(t, ", \"parts\": ");
            add_lines(t, tree, i);
        }
        sdb__text_add(t, "}");
    }
    sdb__text_add(t, "]");
}

const char *sdb__explain_json(struct planner *planner, bool measured)
{
    struct sql_text t = {.allocator = planner->p->arena->allocator};
    unsigned count;
    struct tree tree = {.lines = sdb__explain(planner, false, &count), .measured = measured};

    if (!tree.lines) return NULL;
    tree.first = sdb__plan_alloc(planner, count + 1, sizeof *tree.first);
    tree.next = sdb__plan_alloc(planner, count + 1, sizeof *tree.next);
    if (!tree.first || !tree.next) return NULL;
    for (unsigned i = count; i; i--) {
        tree.next[i] = tree.first[tree.lines[i - 1].parent];
        tree.first[tree.lines[i - 1].parent] = i;
    }
    add_lines(&t, &tree, 0);
    return keep_text(planner->p, &t);
}
