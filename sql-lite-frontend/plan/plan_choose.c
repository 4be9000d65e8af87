/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_choose.c: how the rows of a source are found, given those before it.
 *
 * Idea: by its key, by an index whose first columns are known, or one after the other: whatever
 *   costs least. What counts is time in rows that are read one after the other. plan_access.c
 *   weighs that against keeping the rows.
 *   Where the size of a key range is only a guess, the index is preferred to a scan: that is a few
 *   times slower at worst, and the scan may be slower without bound.
 * Costs: the terms times the indexes.
 */
#include <math.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/types/spelled_keys.h"

#define OPTIMISM 16.0 /* an unknown range may be narrow: then what joins it should be searched */
enum { SKIPPED_LEAST = 64 }; /* rows for each value of a part of a key that is skipped */
enum { FEW = 1000 }; /* searches, of which none is remembered */
enum { PROBED_TABLE = 1000, PROBED_RANGE = 16 }; /* rows, from which a range is worth counting */

int sdb__from_column(const struct expr *x, const struct source *source)
{
    if (x->kind != EXPR_COLUMN || x->source != source->number) return ROWID - 1;
    if (!source->table) return x->column;
    if (x->column > (int)source->table->column_count) return ROWID - 1; /* an index declares it */
    return fact_is_rowid(&source->columns[x->column]) || x->column == source->table->rowid
               ? ROWID : x->column;
}

/* Whether the column's values are compared as they are. */
static bool keeps_column(const struct expr *column, const struct expr *other)
{
    enum affinity mine = sdb__expr_affinity(column);
    enum affinity compared = sdb__compare_affinity(column, other);

    return mine >= AFFINITY_NUMERIC || mine == compared || compared <= AFFINITY_BLOB;
}

/* Is it what an index has: the expression `part`, or if that is NULL a column? */
static bool is_part(const struct expr *x, const struct source *source, int column,
                    const struct expr *part)
{
    x = without_collate(x); /* the caller compares collations */
    return part ? sdb__expr_same(x, without_collate(part)) : sdb__from_column(x, source) == column;
}

/* Does a term say how a column compares with something known? Then that, and *op. */
static INLINE const struct expr *known_side(const struct from *f, const struct term *term,
                                            unsigned i, int column, const struct expr *part,
                                            int collation, enum expr_op *op)
{
    static const struct expr nothing = {.kind = EXPR_VALUE};
    struct expr *x = term->expr;

    if (term->only >= 0 && term->only != (int)i) return NULL;
    if (x->kind == EXPR_UNARY && x->op == OP_IS_NULL) {
        *op = OP_IS;
        return is_part(x->left, f->sources[i], column, part) ? &nothing : NULL;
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

/* Makes the next key part take the values of a list, if there is one for it. */
static bool take_list(const struct from *f, unsigned i, const struct part *part,
                      const struct expr *own, struct choice *c)
{
    const struct key_list *best = NULL;
    enum expr_op op;

    for (const struct key_list *list = f->lists; list; list = list->next)
        if (list->equation.sides[0] == UINT64_C(1) << i && !f->terms[list->origin].done &&
            (!best || list->values->among_rows < best->values->among_rows) &&
            known_side(f, &list->equation, i, part ? part->column : ROWID, own,
                       part ? sdb__collate_part(f->planner->schema, part) : -1, &op))
            best = list;
    if (!best) return false;
    c->equal[c->equal_count] = best->equation.expr->right;
    c->equal_by[c->equal_count] = &best->equation;
    c->lists |= (uint16_t)(1u << c->equal_count);
    return true;
}

/* What the terms say of column `column`: equality, or bounds and a pattern. */
static void look_at_part(const struct from *f, unsigned i, const struct part *part,
                         bool with_lists, struct choice *c, bool *out_equal)
{
    const struct expr *own =
        part && part->expr ? sdb__from_over(f, f->sources[i], part->expr) : NULL;
    int column = part ? part->column : ROWID;
    int collation = part ? sdb__collate_part(f->planner->schema, part) : -1;
    enum expr_op op;

    *out_equal = false;
    if (part && part->is_exact) return;
    for (unsigned t = 0; t < f->term_count && !*out_equal; t++) {
        const struct expr *x = f->terms[t].expr, *known, *matched = sdb__from_matched(x);

        if (!term_may_lead(f, &f->terms[t], i)) continue;
        if (part && (x->op == OP_NOT_NULL || x->op == OP_IS_NOT) && sdb__expr_not_null(x) &&
            is_part(x->left, f->sources[i], column, own))
            c->not_null = true;
        if (matched && !c->pattern &&
            (collation == ORDERED_BYTES || collation == ORDERED_NOCASE ||
             collation == ORDERED_TIMESTAMP) &&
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
    if (!*out_equal && with_lists) *out_equal = take_list(f, i, part, own, c);
    if (!*out_equal) return;
    c->lower = c->upper = NULL;
    c->not_null = false;
    c->pattern = NULL;
}

static bool may_use_keys(const struct from *f, unsigned i)
{
    return planner_optimizes(f->planner, OPTIMIZE_INDEXES) || f->sources[i]->indexed_by;
}

bool sdb__from_has_rows(const struct from *f, unsigned i, const struct index *index)
{
    const struct source *source = f->sources[i];
    struct expr *where;

    if (source->indexed_by && (!index || sdb__name_compare(index->name, source->indexed_by) != 0))
        return false;
    if (!index) return true;
    if (!index->spec && !may_use_keys(f, i)) return false;
    if (!index_is_readable(index)) return false;
    where = index->where ? sdb__from_over(f, source, index->where) : NULL;
    return !source->not_indexed && (!index->where || (where && sdb__from_says(f, i, where)));
}

/* Takes bounds on the row's key, which follows the parts of a non-unique index. */
static void look_at_row_key(const struct from *f, unsigned i, struct choice *c)
{
    struct choice row = {0};
    bool equal;

    look_at_part(f, i, key_part_at(f->sources[i]->table, NULL, 0), false, &row, &equal);
    c->lower = row.lower;
    c->upper = row.upper;
    if (row.lower) c->lower_by = row.lower_by;
    if (row.upper) c->upper_by = row.upper_by;
    c->lower_included = row.lower_included;
    c->upper_included = row.upper_included;
}

/* What the terms say of the parts of a key behind those that are skipped. False: nothing. */
static bool look_at_parts(const struct from *f, unsigned i, unsigned count, bool with_lists,
                          struct choice *c)
{
    bool equal = true;

    c->not_null = false;
    while (equal && c->skipped + c->equal_count < count && c->equal_count < PARTS_MOST) {
        look_at_part(f, i, c->parts ? &c->parts[c->skipped + c->equal_count] : NULL, with_lists, c,
                     &equal);
        c->equal_count += equal;
    }
    if (c->equal_count == count && c->index && !c->index->unique && f->term_count > count)
        look_at_row_key(f, i, c);
    if (!equal && c->parts && !c->skipped && !c->lower && !c->upper && !c->pattern)
        sdb__from_spelled(f, i, with_lists, c);
    return c->equal_count || c->lower || c->upper || c->pattern;
}

/* Whether another index begins with this part, and so needs no skip scan. */
static bool begins_index(const struct from *f, unsigned i, const struct part *part)
{
    for (const struct index *x = f->sources[i]->table->indexes; x && !part->expr; x = x->next)
        if (parts_are_alike(x->parts, part) && from_has_keys(f, i, x)) return true;
    return false;
}

/* Skips the parts of which nothing is known, if they have few values. Returns how many; or 0. */
static double skip_parts(const struct from *f, unsigned i, unsigned count, double rows,
                         struct choice *c)
{
    struct choice skipping = *c;
    double alike;

    do {
        if (++skipping.skipped >= count) return 0;
    } while (!look_at_parts(f, i, count, false, &skipping));
    if (skipping.skipped + 1 == count && c->index && !sdb__index_covers(f->sources[i], c->index) &&
        begins_index(f, i, &c->parts[skipping.skipped]))
        return 0;
    alike = sdb__estimate_alike(f->planner, f->sources[i]->table, c->index, skipping.skipped);
    if (alike < SKIPPED_LEAST) return 0;
    *c = skipping;
    return fmax(rows / alike, 1);
}

/* What consider_key does beside the usual. */
enum {
    KEY_ALWAYS = 1, /* it takes the key though no term leads there */
    KEY_PROBED = 2, /* it counts the range, however small the mean is */
    KEY_LISTS = 4   /* key parts may take the values of f->lists */
};

/* Whether the size of a range could decide between its path and another one. */
static bool is_worth_probing(const struct from *f, const struct choice *c, double rows,
                             double found, bool looks)
{
    if (looks && found * SEEK_COST * 4 > rows) return true;
    return found > PROBED_RANGE &&
           (f->count > 1 || !f->core || from_is_top_n(f) ||
            f->term_count > c->equal_count + (c->lower != NULL) + (c->upper != NULL));
}

/* How many keys the lists of a path make; adds what computing them costs. */
static double count_keys(const struct choice *c, double *cost)
{
    double keys = 1;

    for (unsigned k = 0; c->lists >> k; k++) {
        if (!(c->lists >> k & 1)) continue;
        keys *= fmax(key_list_of(c->equal_by[k])->values->among_rows, 1);
        *cost += key_list_of(c->equal_by[k])->cost;
    }
    return keys;
}

/* Whether the rows so far come only from lists and subqueries, whose sizes are guesses too. */
static bool follows_no_table(const struct from *f)
{
    for (unsigned i = 0; i < f->count; i++)
        if (f->placed >> i & 1 && f->sources[i]->table) return false;
    return true;
}

/*
 * What reading rows through an index may cost at most for each row so far, if their number is a
 * guess: less than a scan. The values of a list share that, since each finds other rows.
 */
static double max_guessed_cost(const struct from *f, unsigned i, const struct choice *c)
{
    const double rows = (double)f->sources[i]->table->rows;
    const double cost = fmax(rows, ROWS_LEAST) * (0.5 + 0.4 * fmin(c->visited / fmax(rows, 1), 1));

    if (!c->equal_count || !f->placed) return cost;
    if (follows_no_table(f) && !sdb__from_lacks_equation(f, i, c)) return cost / fmax(f->rows, 1);
    return f->rows <= 2 ? cost : INFINITY;
}

static bool is_sampled(const struct choice *c)
{
    for (unsigned k = 0; k < c->equal_count; k++)
        if (!c->equal_by[k]->passes) return false;
    return (!c->lower || c->lower_by->passes) && (!c->upper || c->upper_by->passes);
}

/* Whether an index range is taken rather than a scan, however large its estimate is. */
static bool beats_scan(const struct from *f, const struct choice *c, bool looks)
{
    if (c->skipped && c->equal_count) return false;
    if (!looks) return c->equal_count && (c->is_guess || !f->placed);
    /* Under a LIMIT, a scan has to find the rows first, and they may all come last. */
    return c->is_guess || (f->count == 1 && f->wanted < c->rows);
}

/* Sets the rows and cost of a path over an index or table of `rows` rows. */
static void estimate_path(const struct from *f, unsigned i, double rows, double skips, unsigned how,
                          struct choice *c)
{
    const bool looks = c->index && !sdb__index_covers(f->sources[i], c->index); /* for each row */
    const bool is_range = !c->one && (c->equal_count || c->lower || c->upper);
    const double keys = c->lists ? count_keys(c, &c->cost) : 1;
    const unsigned known = c->equal_count + c->is_converted_equal;
    const unsigned later = sdb__count_later_parts(f, i, c);
    double found = rows, probed = -1, fetching;

    if (known && !c->one)
        found = fmax(sdb__estimate_alike(f->planner, f->sources[i]->table, c->index,
                                         c->skipped + known) * fmax(skips, 1),
                     rows * sdb__from_common(f, i, c));
    if (!c->one) found *= sdb__from_between(f, i, c);
    if (is_range && !c->skipped && !c->pattern && !c->converts && rows > PROBED_TABLE &&
        (how & KEY_PROBED || is_worth_probing(f, c, rows, found * keys, looks)))
        probed = sdb__probe_rows(f, i, c, found);
    if (probed >= 0) found = probed;
    if (c->one || found < 1) found = 1;
    c->rows = found * keys * sdb__from_left(f, i, c);
    if (later) /* whose terms are among those that are left */
        found = fmin(found, fmax(sdb__estimate_alike(f->planner, f->sources[i]->table, c->index,
                                                     known + later), 1));
    c->visited = found * keys;
    fetching = c->visited * (looks ? SEEK_COST : 1);
    c->is_guess = is_range && probed < 0 && !is_sampled(c);
    if (c->is_guess && (c->lower || c->upper) && !c->is_converted_equal && f->count > 1 &&
        !f->placed)
        c->rows /= OPTIMISM;
    if (is_range && c->index && beats_scan(f, c, looks))
        fetching = fmin(fetching, max_guessed_cost(f, i, c));
    c->cost += SEEK_COST * (keys + 2 * skips) + fetching;
    if (c->converts) c->cost += keys * sdb__spelled_cost(f, i, c, rows);
    if (c->one && f->placed && f->rows > FEW) c->cost = c->cost * sdb__from_new(f, i) + 1;
}

/* Of two paths that cost the same, as on a table without committed rows: which knows more? */
static unsigned count_known(const struct choice *c)
{
    return c->one ? 4 * PARTS_MOST : 3 * c->equal_count + (c->lower != NULL) + (c->upper != NULL);
}

/* By the row's number, or the parts of a key. Returns whether a term leads there. */
static bool consider_key(const struct from *f, unsigned i, struct index *index, unsigned how,
                         struct choice *best)
{
    const struct table *table = f->sources[i]->table;
    const struct part *parts = index ? index->parts : table->without_rowid ? table->key : NULL;
    unsigned count = count_key_parts(table, index);
    bool partial = index && index->where, unique = !index || index->unique;
    double rows = partial ? sdb__estimate_partial(index) : (double)f->sources[i]->table->rows;
    struct choice c = {.index = index, .parts = parts, .by_key = true};
    const bool leads = look_at_parts(f, i, count, how & KEY_LISTS, &c);
    double skips = 0;

    if (!leads && !(how & KEY_ALWAYS)) {
        if (rows > ROWS_LEAST && best->cost > SKIPPED_LEAST)
            skips = skip_parts(f, i, count, rows, &c);
        if (!c.skipped && !partial) return false;
    }
    /* nothing may be there twice, but no row is without a number */
    c.one = unique && c.equal_count == count && (!c.is || !parts);
    estimate_path(f, i, rows, skips, how, &c);
    if (c.cost < best->cost ||
        (c.cost <= best->cost && best->by_key && count_known(&c) > count_known(best)))
        *best = c;
    if (c.lists) (void)consider_key(f, i, index, how & ~(unsigned)KEY_LISTS, best);
    return leads;
}

void sdb__from_path(const struct from *f, unsigned i, struct index *index, bool with_lists,
                    struct choice *out)
{
    *out = (struct choice){.cost = INFINITY};
    (void)consider_key(f, i, index, KEY_ALWAYS | (with_lists && f->lists ? KEY_LISTS : 0), out);
}

bool sdb__from_key_terms(const struct from *f, unsigned i, struct index *index, struct choice *out)
{
    const struct table *table = f->sources[i]->table;

    *out = (struct choice){.index = index, .parts = key_part_at(table, index, 0)};
    return look_at_parts(f, i, count_key_parts(table, index), true, out);
}

bool sdb__from_part_terms(const struct from *f, unsigned i, const struct part *part,
                          struct choice *out)
{
    *out = (struct choice){.parts = part};
    return look_at_parts(f, i, 1, false, out);
}

static uint64_t column_bit(const struct expr *x)
{
    const struct expr *tried = x ? sdb__from_tried_column(x) : NULL;

    if (x) x = tried ? tried : sdb__from_unconverted(x);
    return x && x->kind == EXPR_COLUMN ? UINT64_C(1) << (x->column & 63) : 0;
}

/* A bit for each column number, modulo 64, that a term may bound in any source. */
static uint64_t compared_columns(const struct from *f)
{
    uint64_t columns = 0;

    for (unsigned t = 0; t < f->term_count; t++) {
        const struct expr *x = f->terms[t].expr;

        columns |= x->kind == EXPR_CALL ? UINT64_MAX : column_bit(x->left) | column_bit(x->right);
    }
    return columns;
}

/* A quick test that spares most indexes of a table the search through the terms. */
static bool may_be_bounded(const struct index *index, uint64_t columns)
{
    for (unsigned k = 0; k < index->count; k++)
        if (index->parts[k].column < 0 || columns >> (index->parts[k].column & 63) & 1) return true;
    return index->where != NULL;
}

/* Returns the number of B-trees to which a term leads. */
static unsigned consider_trees(const struct from *f, unsigned i, unsigned how, struct choice *best)
{
    unsigned count = consider_key(f, i, NULL, how, best);
    uint64_t columns;

    if (best->one && !best->lists && f->rows <= FEW && !f->sources[i]->indexed_by) return count;
    columns = f->sources[i]->indexed_by ? UINT64_MAX : compared_columns(f);
    for (struct index *index = f->sources[i]->table->indexes; index; index = index->next) {
        if (!may_be_bounded(index, columns) || !from_has_keys(f, i, index)) continue;
        if (f->sources[i]->indexed_by) /* whatever it costs */
            sdb__from_path(f, i, index, true, best);
        count += consider_key(f, i, index, how, best);
    }
    return count;
}

/* By its key, or an index: whatever leads to its rows. */
void sdb__rows_consider(const struct from *f, unsigned i, struct choice *best)
{
    const struct table *table = f->sources[i]->table;
    const unsigned how = f->lists ? KEY_LISTS : 0;
    const double scan_cost = best->cost, scan_rows = best->rows;
    const struct index *index = table->indexes;

    if (f->alone && f->sources[i]->join & JOIN_RIGHT) {
        sdb__method_consider_indexes(f, i, best); /* for the arguments of FROM t(…) */
        return;
    }
    if (may_use_keys(f, i) && consider_trees(f, i, how, best) > 1 && best->by_key && !best->one &&
        table->rows > PROBED_TABLE) { /* the winner's value may be far more common than the mean */
        *best = (struct choice){.cost = scan_cost, .rows = scan_rows};
        (void)consider_trees(f, i, how | KEY_PROBED, best);
    }
    while (index && !index->spec) index = index->next;
    if (index) sdb__method_consider_indexes(f, i, best);
}
