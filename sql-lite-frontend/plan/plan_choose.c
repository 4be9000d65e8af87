/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_choose.c: how the rows of a source are found, given those before it.
 *
 * Idea: by its key, by an index whose first columns are known, by a hash of its rows where a term
 *   says that a column equals something known, or one after the other: whatever costs least. What
 *   counts is time in rows that are read one after the other.
 *   Where the size of a key range is only a guess, the index is preferred to a scan: that is a few
 *   times slower at worst, and the scan may be slower without bound.
 * Costs: the terms times the indexes.
 */
#include <math.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/resolve/migrate_keys.h"
#include "sql-lite-frontend/resolve/stale_results.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_search.h"
#include "sql-lite-frontend/types/spelled_keys.h"

#define OPTIMISM 16.0 /* an unknown range may be narrow: then what joins it should be searched */
enum { ROWS_LEAST = 500 }; /* as if a table had them: it may soon, and the plan stays */
enum { SKIPPED_LEAST = 64 }; /* rows for each value of a part of a key that is skipped */
enum { FEW = 1000 }; /* searches, of which none is remembered */
enum { RUNS_SUPPOSED = 100 }; /* of a query that needs rows outside */
enum { SCAN_SHARE = 300 }; /* a search that costs this part of a scan grows with its table */
enum { PROBED_TABLE = 1000, PROBED_RANGE = 16 }; /* rows, from which a range is worth counting */
enum { ROW_BYTES = 64, VALUE_BYTES = 24 }; /* of a row that is kept */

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
            !(list->keeps_table_order && c->index && !c->equal_count) &&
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
    if (collation == ORDERED_NOCASE &&
        !sdb__nocase_may_search(f->planner, f->sources[i]->table, part))
        return;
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
    if (!index_is_readable(f->planner->schema, index)) return false;
    where = index->where ? sdb__from_over(f, source, index->where) : NULL;
    return !source->not_indexed && (!index->where || (where && sdb__from_says(f, i, where))) &&
           !sdb__nocase_has_old_results(f->planner->schema, index);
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
        if (equal && !choice_note_spellings(c)) return true;
    }
    if (c->equal_count == count && c->index && !c->index->unique && f->term_count > count)
        look_at_row_key(f, i, c);
    if (!equal && c->parts && !c->skipped && !c->spelled && !c->lower && !c->upper && !c->pattern)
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

/* Whether a hash join with the sources so far would have a key that path `c` lacks. */
static bool lacks_equation(const struct from *f, unsigned i, const struct choice *c)
{
    struct expr *mine;

    for (const struct term *t = f->terms; t < terms_end(f); t++) {
        bool is_used = c->method && sdb__method_uses_term(c->method, t);

        for (unsigned k = 0; k < c->equal_count; k++) is_used |= c->equal_by[k] == t;
        if (!is_used && t->needs & f->placed && sdb__from_finds(f, t, i, &mine)) return true;
    }
    return false;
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
    if (follows_no_table(f) && !lacks_equation(f, i, c)) return cost / fmax(f->rows, 1);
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
    c.one = unique && c.equal_count == count && (!c.is || !parts) && !c.spelled;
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
    if (x) x = sdb__from_unconverted(x);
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

/* The cost of reading all rows of a source. */
static double cost_of_scan(const struct from *f, unsigned i)
{
    for (const struct view_lookup *lookup = f->lookups; lookup; lookup = lookup->next)
        if (lookup->source == i) return lookup->scan_cost;
    return fmax(from_rows(f->sources[i]), ROWS_LEAST);
}

static void consider_lookups(const struct from *f, unsigned i, struct choice *best)
{
    for (const struct view_lookup *lookup = f->lookups; lookup; lookup = lookup->next)
        if (lookup->source == i && lookup->cost < best->cost &&
            (f->terms[lookup->term].needs & ~f->placed) == UINT64_C(1) << i)
            *best = (struct choice){.by_key = true, .cost = lookup->cost, .rows = lookup->rows};
}

static void consider_keys(const struct from *f, unsigned i, struct choice *best)
{
    if (f->sources[i]->table) f->sources[i]->table->method->consider(f, i, best);
    if (f->lookups) consider_lookups(f, i, best);
}

void sdb__from_alone(struct from *f, unsigned i, struct choice *out)
{
    uint64_t placed = f->placed;
    double rows = from_rows(f->sources[i]);

    f->placed = 0;
    f->alone = true;
    *out = (struct choice){.cost = cost_of_scan(f, i), .rows = rows * sdb__from_left(f, i, NULL)};
    consider_keys(f, i, out);
    f->alone = false;
    f->placed = placed;
}

/* Whether a search of an access method is a filtered scan, as of a column table by zone maps. */
static bool is_filtered_scan(const struct from *f, unsigned i, const struct choice *c)
{
    return c->method && !c->is_required && c->cost * SCAN_SHARE > from_rows(f->sources[i]) &&
           c->cost > SKIPPED_LEAST && !sdb__virtual_sorts_like_index(f->sources[i]->table);
}

/* Whether a path finds the rows of source `i` by a value of an earlier source or an outer row. */
static bool is_search(const struct from *f, unsigned i, const struct choice *c)
{
    for (unsigned k = 0; k < c->equal_count; k++)
        if (c->equal_by[k]->outside || c->equal_by[k]->needs & f->placed) return true;
    /* A search for a timestamp in a large index may be too slow to repeat without bound. */
    if (c->is_converted_equal && (c->converts != SPELLING_TIMESTAMP || c->cost < ROWS_LEAST))
        return c->lower_by->outside || c->lower_by->needs & f->placed;
    return c->by_key && !f->sources[i]->table;
}

/*
 * How many runs of a subquery share the cost of materializing source `i`. An index wins if their
 * number is unknown. A run that stops after its first rows counts by how far it reads.
 */
static double count_runs(const struct from *f, unsigned i)
{
    const double runs = f->planner->runs, count = runs > 0 ? fmax(runs, 1) : RUNS_SUPPOSED;
    struct choice c = {.cost = INFINITY};

    /* The number may be too low, and the first runs keep nothing anyway (sdb__keep_late). */
    if (!f->sources[i]->table && !f->placed && !f->lookups) return fmax(count, RUNS_FEW);
    if (runs > 0 && !(f->core && f->core->limit)) return count;
    consider_keys(f, i, &c);
    if (!is_search(f, i, &c)) return count;
    return runs > 0 ? fmax(runs * sdb__from_share_read(f, i, &c), 1) : 1;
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
    for (unsigned t = 0; f->placed && t < f->term_count; t++)
        if (f->terms[t].outside && f->terms[t].needs == UINT64_C(1) << i &&
            !sdb__from_finds(f, &f->terms[t], i, &mine))
            return uses;
    return uses * count_runs(f, i);
}

/* What it costs to keep a source's rows, as it is said of it alone which; and to ask for some. */
static double cost_of_keeping(const struct from *f, unsigned i, double *out_asking)
{
    const struct choice *alone = &f->own[i];
    const struct with *with = f->sources[i]->with;
    double bytes = ROW_BYTES;

    *out_asking = 0;
    if (with && with->recursive && f->wanted < INFINITY) return ENDLESS_COST; /* but for a LIMIT */
    for (unsigned k = 0; k < f->sources[i]->column_count; k++)
        bytes += f->sources[i]->columns[k].used ? VALUE_BYTES : 0;
    *out_asking = alone->rows * bytes > (double)f->planner->run->memory_most / 2 ? SPILL_COST : 0;
    return alone->cost + alone->rows * KEEP_COST;
}

static bool follows_only_tables(const struct from *f)
{
    for (unsigned i = 0; i < f->count; i++)
        if (f->placed >> i & 1 && !f->sources[i]->table) return false;
    return true;
}

static bool varies(const struct from *f, const struct term *term)
{
    return term->outside || term->needs & f->placed;
}

/* Whether a path is the same for all rows of earlier sources, and for all outer rows. */
static bool is_fixed_path(const struct from *f, unsigned i, const struct choice *c)
{
    for (const struct term *t = f->terms; c->method && t < terms_end(f); t++)
        if (varies(f, t) && sdb__method_uses_term(c->method, t)) return false;
    return !c->lists && !c->one && !is_search(f, i, c) && !(c->lower && varies(f, c->lower_by)) &&
           !(c->upper && varies(f, c->upper_by));
}

/* A search of an index's range does not yield to speculative keys, which may prove useless. */
static bool yields_to_speculation(const struct from *f, unsigned i, const struct choice *c)
{
    return !c->by_key || is_filtered_scan(f, i, c) || is_fixed_path(f, i, c) ||
           (c->equal_count && !c->lower && !c->upper);
}

/* Whether a range index of the kept rows would find fewer of them than the best path so far. */
static bool has_better_search(const struct from *f, unsigned i, const struct choice *best)
{
    const bool speculates = yields_to_speculation(f, i, best);
    struct join_search search;

    if ((best->converts && !best->is_converted_equal) || is_fixed_path(f, i, best))
        return sdb__from_search(f, i, speculates, &search);
    if (best->by_key && !is_filtered_scan(f, i, best) &&
        (best->method || best->equal_count || !best->lower == !best->upper))
        return false;
    return sdb__from_search(f, i, speculates, &search) &&
           (!best->by_key || best->method || search.keys[1].own.expr);
}

/*
 * A hash or a range index of all rows pays if it is used more than once: for the rows so far, or
 * for the outer rows of a subquery.
 */
static void consider_hash(const struct from *f, unsigned i, double rows, struct choice *best)
{
    struct choice hash = {.hash = true, .rows = rows};
    double asking, uses;
    struct expr *mine;
    bool found = false;

    if (!f->placed && !f->cells) return;
    /* Between writes, only the rows of a materialized CTE stay the same. */
    if (f->planner->live && !(f->sources[i]->with && sdb__from_is_independent(f, i))) return;
    for (unsigned t = 0; t < f->term_count && !found; t++)
        found = sdb__from_finds(f, &f->terms[t], i, &mine) &&
                (f->placed || !sdb__from_calls(mine) || yields_to_speculation(f, i, best));
    if (!found && !has_better_search(f, i, best)) return;
    if (!f->placed && !f->sources[i]->table && !sdb__from_is_independent(f, i)) return;
    uses = count_uses(f, i);
    /* If the number of uses is a guess, repeated scans could cost without bound. */
    if ((is_filtered_scan(f, i, best) ||
         (best->method && best->rows > 1 && lacks_equation(f, i, best))) &&
        (f->placed ? !follows_only_tables(f) : uses > 1))
        uses = fmax(uses, 4 * SCAN_SHARE);
    if (is_filtered_scan(f, i, best) && best->by_key) hash.rows = fmin(rows, best->rows);
    hash.cost = cost_of_keeping(f, i, &asking) / uses;
    hash.cost += (found ? HASH_COST : SEEK_COST) + asking + hash.rows * GIVE_COST;
    if (hash.cost < best->cost) *best = hash;
}

/* The rows of an independent function are kept, if a term can find them. */
static struct choice consider_call(const struct from *f, unsigned i)
{
    struct choice c = {.by_key = true, .rows = ROW_FUNCTION_ROWS, .cost = SEEK_COST};
    struct join_search search;
    struct expr *mine;

    if (f->planner->live || !f->sources[i]->is_call || (!f->placed && !f->cells)) return c;
    for (unsigned t = 0; t < f->term_count && !c.hash; t++)
        c.hash = sdb__from_finds(f, &f->terms[t], i, &mine);
    c.hash = (c.hash || sdb__from_search(f, i, true, &search)) && sdb__from_is_independent(f, i);
    if (c.hash)
        c.rows = 1;
    else if (!follows_only_tables(f) && sdb__from_is_independent(f, i))
        c.cost *= SCAN_SHARE; /* a cross product of sources whose sizes are unknown */
    return c;
}

void sdb__from_consider(const struct from *f, unsigned i, struct choice *best)
{
    double rows, asking;

    if (f->sources[i]->is_call || f->sources[i]->lateral) {
        *best = consider_call(f, i);
        return;
    }
    rows = sdb__from_fan(f, i) * sdb__from_left(f, i, NULL);
    *best = (struct choice){.rows = rows, .cost = cost_of_scan(f, i)};
    if (f->placed) {
        best->cost = cost_of_keeping(f, i, &asking) / count_uses(f, i);
        /* A cross product with a source of unknown size could cost without bound. */
        best->cost += f->own[i].rows * (follows_only_tables(f) ? 1 : SCAN_SHARE) + asking;
    }
    consider_keys(f, i, best);
    if (!best->is_required) consider_hash(f, i, rows, best);
    best->rows = fmin(best->rows, rows);
    if (best->rows < 1 && f->sources[i]->join & JOIN_LEFT) best->rows = 1;
}
