/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_choose.c: how the rows of a source are found, given those before it.
 *
 * Idea: by its key, by an index whose first columns are known, by a hash of its rows where a term
 *   says that a column equals something known, or one after the other: whatever costs least. What
 *   counts is time in rows that are read one after the other.
 * Costs: the terms times the indexes.
 */
#include <math.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/method/table_method.h"
#include "sql-lite-frontend/ops/rowsource.h"

/* Rows that are read while one is searched for, kept, or found by a hash; and for each found. */
#define SEEK_COST 10.0
#define KEEP_COST 2.0
#define HASH_COST 0.3
#define GIVE_COST 0.3
#define SPILL_COST 200.0 /* a search among rows in the file */
#define ENDLESS 1e12
enum { ROWS_LEAST = 500 }; /* as if a table had them: it may soon, and the plan stays */
enum { SKIPPED_LEAST = 64 }; /* rows for each value of a part of a key that is skipped */
enum { FEW = 1000 }; /* searches, of which none is remembered */
enum { RUNS_SUPPOSED = 100 }; /* of a query that needs rows outside */
enum { ROW_BYTES = 64, VALUE_BYTES = 24 }; /* of a row that is kept */

static struct expr *resolve_over(const struct from *f, const struct source *source,
                                 const struct expr *of)
{
    struct resolver r = {.p = f->planner->p, .schema = f->planner->schema, .is_definition = true};
    struct source *copy = sdb__parse_alloc(r.p, sizeof *copy);
    struct select *over = sdb__parse_alloc(r.p, sizeof *over);
    struct expr *x = sdb__expr_copy(r.p, of);

    *copy = *source; /* with columns of its own: these are not used by what is looked at */
    copy->next = NULL;
    copy->alias = NULL;
    copy->name = source->table->name; /* which an index may say */
    copy->columns = sdb__plan_alloc(f->planner, source->column_count, sizeof *copy->columns);
    if (!copy->columns) return NULL;
    memcpy(copy->columns, source->columns, source->column_count * sizeof *copy->columns);
    for (unsigned i = 0; i < source->column_count; i++) copy->columns[i].merged = false;
    over->from = (struct sources){copy, copy, 1};
    sdb__resolve_over(&r, x, over);
    return r.p->status == SDB_OK ? x : NULL;
}

/* What stands in an index, over a source: to be compared with other terms. NULL: it fails. */
struct expr *sdb__from_over(const struct from *f, const struct source *source,
                            const struct expr *of)
{
    struct resolved *r = *f->resolved;

    while (r && (r->of != of || r->source != source)) r = r->next;
    if (r) return r->x;
    r = sdb__plan_alloc(f->planner, 1, sizeof *r);
    if (!r) return NULL;
    *r = (struct resolved){*f->resolved, of, source, resolve_over(f, source, of)};
    *f->resolved = r;
    return r->x;
}

int sdb__from_column(const struct expr *x, const struct source *source)
{
    if (x->kind != EXPR_COLUMN || x->source != source->number) return ROWID - 1;
    if (!source->table) return x->column;
    if (x->column > (int)source->table->column_count) return ROWID - 1; /* an index declares it */
    return fact_is_rowid(&source->columns[x->column]) || x->column == source->table->rowid
               ? ROWID : x->column;
}

/* Would the column's values be compared as they are, and the other side take its affinity? */
static bool keeps_column(const struct expr *column, const struct expr *other)
{
    enum affinity mine = sdb__expr_affinity(column);
    enum affinity compared = sdb__compare_affinity(column, other);

    if (mine >= AFFINITY_NUMERIC) return true;
    return mine == compared || (compared <= AFFINITY_BLOB && (mine == AFFINITY_BLOB ||
                                sdb__expr_affinity(other) == AFFINITY_TEXT));
}

/* Is it what an index has: the expression `part`, or if that is NULL a column? */
static bool is_part(const struct expr *x, const struct source *source, int column,
                    const struct expr *part)
{
    return part ? sdb__expr_same(x, part) : sdb__from_column(x, source) == column;
}

/* Does a term say how a column compares with something known? Then that, and *op. */
static const struct expr *known_side(const struct from *f, const struct term *term, unsigned i,
                                     int column, const struct expr *part, int collation,
                                     enum expr_op *op)
{
    static const struct expr nothing = {.kind = EXPR_VALUE};
    struct expr *x = term->expr;

    if (term->only >= 0 && term->only != (int)i) return NULL;
    if (x->kind == EXPR_UNARY && x->op == OP_IS_NULL && !part) {
        *op = OP_IS;
        return sdb__from_column(x->left, f->sources[i]) == column ? &nothing : NULL;
    }
    if (x->kind != EXPR_BINARY || x->op < OP_EQ || x->op > OP_IS || x->op == OP_NE) return NULL;
    for (int side = 0; side < 2; side++) {
        struct expr *mine = side ? x->right : x->left, *other = side ? x->left : x->right;

        if (term->sides[!side] & ~f->placed || (f->alone && term->outside) ||
            !is_part(mine, f->sources[i], column, part) || !keeps_column(mine, other))
            continue;
        if (collation >= 0 && (int)sdb__compare_collation(x->left, x->right) != collation) continue;
        *op = side ? turned((enum expr_op)x->op) : (enum expr_op)x->op;
        return other;
    }
    return NULL;
}

/* ---- choosing ----------------------------------------------------------------------------- */

/* What the terms say of column `column`: equality, or bounds and a pattern. */
static void look_at_part(const struct from *f, unsigned i, const struct part *part,
                         struct choice *c, bool *out_equal)
{
    const struct expr *own =
        part && part->expr ? sdb__from_over(f, f->sources[i], part->expr) : NULL;
    int column = part ? part->column : ROWID, collation = part ? part->collation : -1;
    enum expr_op op;

    *out_equal = false;
    for (unsigned t = 0; t < f->term_count && !*out_equal; t++) {
        const struct expr *known, *matched = sdb__from_matched(f->terms[t].expr);

        if (!term_may_lead(f, &f->terms[t], i)) continue;
        if (matched && !c->pattern && (collation == ORDERED_BYTES || collation == ORDERED_NOCASE) &&
            is_part(matched, f->sources[i], column, own)) {
            c->pattern = sdb__from_pattern(f->planner, f->terms[t].expr);
            c->pattern_by = &f->terms[t];
        }
        known = known_side(f, &f->terms[t], i, column, own, collation, &op);
        if (!known) continue;
        if (op == OP_EQ || op == OP_IS) {
            c->is |= (uint32_t)(op == OP_IS) << c->equal_count;
            c->equal[c->equal_count] = known;
            c->equal_by[c->equal_count] = &f->terms[t];
            *out_equal = true;
        } else if (op == OP_GT || op == OP_GE) {
            c->lower = known;
            c->lower_by = &f->terms[t];
            c->lower_included = op == OP_GE;
        } else {
            c->upper = known;
            c->upper_by = &f->terms[t];
            c->upper_included = op == OP_LE;
        }
    }
    if (!*out_equal) return;
    c->lower = c->upper = NULL;
    c->pattern = NULL;
}

bool sdb__from_has_rows(const struct from *f, unsigned i, const struct index *index)
{
    const struct source *source = f->sources[i];
    struct expr *where;

    if (source->indexed_by && (!index || sdb__name_compare(index->name, source->indexed_by) != 0))
        return false;
    if (!index) return true;
    if (index->state != INDEX_READY) return false;
    where = index->where ? sdb__from_over(f, source, index->where) : NULL;
    return !source->not_indexed && (!index->where || (where && sdb__from_says(f, i, where)));
}

/* What the terms say of the parts of a key behind those that are skipped. False: nothing. */
static bool look_at_parts(const struct from *f, unsigned i, unsigned count, struct choice *c)
{
    bool equal = true;

    while (equal && c->skipped + c->equal_count < count && c->equal_count < PARTS_MOST) {
        look_at_part(f, i, c->parts ? &c->parts[c->skipped + c->equal_count] : NULL, c, &equal);
        c->equal_count += equal;
    }
    return c->equal_count || c->lower || c->upper || c->pattern;
}

/* Skips the parts of which nothing is known, if they have few values. Returns how many; or 0. */
static double skip_parts(const struct from *f, unsigned i, unsigned count, double rows,
                         struct choice *c)
{
    struct choice skipping = *c;
    double alike;

    do {
        if (++skipping.skipped >= count) return 0;
    } while (!look_at_parts(f, i, count, &skipping));
    alike = sdb__estimate_alike(f->planner, f->sources[i]->table, c->index, skipping.skipped);
    if (alike < SKIPPED_LEAST) return 0;
    *c = skipping;
    return fmax(rows / alike, 1);
}

/* By the row's number, or the parts of a key; `all`: though no term leads there. */
static void consider_key(const struct from *f, unsigned i, struct index *index, bool all,
                         struct choice *best)
{
    const struct table *table = f->sources[i]->table;
    const struct part *parts = index ? index->parts : table->without_rowid ? table->key : NULL;
    unsigned count = index ? index->count : table->without_rowid ? table->key_count : 1;
    bool partial = index && index->where, unique = !index || index->unique;
    double rows = partial ? sdb__estimate_partial(index) : (double)f->sources[i]->table->rows;
    struct choice c = {.index = index, .parts = parts, .by_key = true};
    bool looks; /* for each row in the table */
    double found = rows, skips = 0;

    if (!look_at_parts(f, i, count, &c) && !all) {
        if (rows > ROWS_LEAST && best->cost > SKIPPED_LEAST)
            skips = skip_parts(f, i, count, rows, &c);
        if (!c.skipped && !partial) return;
    }
    /* nothing may be there twice, but no row is without a number */
    c.one = unique && c.equal_count == count && (!c.is || !parts);
    if (c.equal_count && !c.one)
        found = fmax(sdb__estimate_alike(f->planner, table, index, c.skipped + c.equal_count) *
                         fmax(skips, 1),
                     rows * sdb__from_common(f, i, &c));
    found *= sdb__from_between(f, i, &c);
    if (c.one || found < 1) found = 1;
    looks = index && !sdb__index_covers(f->sources[i], index);
    c.rows = found * sdb__from_left(f, i, &c);
    c.cost = SEEK_COST * (1 + 2 * skips) + found * (looks ? SEEK_COST : 1);
    if (c.one && f->placed && f->rows > FEW) c.cost = c.cost * sdb__from_new(f, i) + 1;
    if (c.cost < best->cost) *best = c;
}

void sdb__from_path(const struct from *f, unsigned i, struct index *index, struct choice *out)
{
    *out = (struct choice){.cost = INFINITY};
    consider_key(f, i, index, true, out);
}

bool sdb__from_equation(const struct from *f, const struct term *term, unsigned i,
                        struct expr **out_mine, struct expr **out_other)
{
    struct expr *x = term->expr;

    if (x->kind != EXPR_BINARY || x->op != OP_EQ || !term_may_lead(f, term, i)) return false;
    if (term->only >= 0 && term->only != (int)i) return false;
    for (int side = 0; side < 2; side++) {
        *out_mine = side ? x->right : x->left;
        *out_other = side ? x->left : x->right;
        if (term->sides[side] == UINT64_C(1) << i && !(term->sides[!side] & ~f->placed))
            return true;
    }
    return false;
}

bool sdb__from_finds(const struct from *f, const struct term *term, unsigned i,
                     struct expr **out_mine)
{
    struct expr *other;

    return sdb__from_equation(f, term, i, out_mine, &other) &&
           (f->placed || !sdb__from_calls(*out_mine)) &&
           (term->outside || sdb__from_needs(f, other)); /* if not, it says which rows are kept */
}

/* By its key, or an index: whatever leads to its rows. */
void sdb__rows_consider(const struct from *f, unsigned i, struct choice *best)
{
    struct table *table = f->sources[i]->table;
    bool has_methods = false;

    if (f->alone && f->sources[i]->join & JOIN_RIGHT) return;
    consider_key(f, i, NULL, false, best);
    for (struct index *index = table->indexes; index; index = index->next) {
        has_methods = has_methods || index->spec;
        if (!from_has_keys(f, i, index)) continue;
        if (f->sources[i]->indexed_by) sdb__from_path(f, i, index, best); /* whatever it costs */
        consider_key(f, i, index, false, best);
    }
    if (has_methods) sdb__method_consider_indexes(f, i, best);
}

static void consider_keys(const struct from *f, unsigned i, struct choice *best)
{
    if (f->sources[i]->table) f->sources[i]->table->method->consider(f, i, best);
}

void sdb__from_alone(struct from *f, unsigned i, struct choice *out)
{
    uint64_t placed = f->placed;
    double rows = from_rows(f->sources[i]);

    f->placed = 0;
    f->alone = true;
    *out = (struct choice){.cost = fmax(rows, ROWS_LEAST),
                           .rows = rows * sdb__from_left(f, i, NULL)};
    consider_keys(f, i, out);
    f->alone = false;
    f->placed = placed;
}

/*
 * How often the rows of a source are asked for that are kept once: for each row before it, and, of
 * a query within another, again in each of its runs, unless the row outside says which they are.
 */
static double count_uses(const struct from *f, unsigned i)
{
    double uses = f->placed ? fmax(fmin(f->rows, f->wanted), 1) : 1;
    struct expr *mine;

    if (!f->cells || f->cells->runs_once) return uses;
    for (unsigned t = 0; t < f->term_count; t++)
        if (f->terms[t].outside && f->terms[t].needs == UINT64_C(1) << i &&
            !sdb__from_finds(f, &f->terms[t], i, &mine))
            return uses;
    return uses * (f->planner->runs > 0 ? fmax(f->planner->runs, 1) : RUNS_SUPPOSED);
}

/* What it costs to keep a source's rows, as it is said of it alone which; and to ask for some. */
static double cost_of_keeping(const struct from *f, unsigned i, double *out_asking)
{
    const struct choice *alone = &f->own[i];
    const struct with *with = f->sources[i]->with;
    double bytes = ROW_BYTES;

    *out_asking = 0;
    if (with && with->recursive && f->wanted < INFINITY) return ENDLESS; /* but for a LIMIT */
    for (unsigned k = 0; k < f->sources[i]->column_count; k++)
        bytes += f->sources[i]->columns[k].used ? VALUE_BYTES : 0;
    *out_asking = alone->rows * bytes > (double)f->planner->run->memory_most / 2 ? SPILL_COST : 0;
    return alone->cost + alone->rows * KEEP_COST;
}

/*
 * A hash of all rows pays if it is used more than once: for the rows so far, or for those outside
 * of a query within another.
 */
static void consider_hash(const struct from *f, unsigned i, double rows, struct choice *best)
{
    double asking;
    struct choice hash = {.hash = true, .rows = rows};
    struct expr *mine;
    bool found = false;

    if (f->planner->live || (!f->placed && (!f->cells || !f->sources[i]->table))) return;
    for (unsigned t = 0; t < f->term_count && !found; t++)
        found = sdb__from_finds(f, &f->terms[t], i, &mine);
    if (!found) return;
    hash.cost = cost_of_keeping(f, i, &asking) / count_uses(f, i);
    hash.cost += HASH_COST + asking + rows * GIVE_COST;
    if (hash.cost < best->cost) *best = hash;
}

void sdb__from_consider(const struct from *f, unsigned i, struct choice *best)
{
    double rows, asking;

    if (f->sources[i]->is_call || f->sources[i]->lateral) {
        *best = (struct choice){.by_key = true, .rows = ROW_FUNCTION_ROWS, .cost = SEEK_COST};
        return;
    }
    rows = sdb__from_fan(f, i) * sdb__from_left(f, i, NULL);
    *best = (struct choice){.rows = rows, .cost = fmax(from_rows(f->sources[i]), ROWS_LEAST)};
    if (f->placed) {
        best->cost = cost_of_keeping(f, i, &asking) / count_uses(f, i);
        best->cost += f->own[i].rows + asking;
    }
    consider_keys(f, i, best);
    if (!best->is_required) consider_hash(f, i, rows, best);
    best->rows = fmin(best->rows, rows);
    if (best->rows < 1 && f->sources[i]->join & JOIN_LEFT) best->rows = 1;
}
