/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_merge.c: whether a table is joined by merging (op_merge.c).
 *
 * Idea: all joins keep the order of their left side, so rows come in that of the first source's
 *   path. If a key or an index of the next table has its rows in the same order, by columns that
 *   equal those, reading it once may cost less than the way that was chosen: a search for each row,
 *   or a hash of all. That is asked when the order of the joins stands (decision 040).
 * Invariants: I1 both columns are compared as they are stored, by the collation of both orders.
 * Costs: the terms times the indexes, for joins of many rows.
 * Not here: sorting a side for it; expressions; queries within expressions; RIGHT and FULL JOIN.
 */
#include <math.h>

#include "sql-lite-frontend/plan/plan_from.h"

enum { CACHED_MOST = 32768 }; /* rows of such a one */
enum { MERGED_LEAST = 200 }; /* rows of each side */

/* Does neither of them change to be compared with the other? */
static bool are_alike(const struct expr *x, const struct expr *y)
{
    enum affinity a = sdb__expr_affinity(x), b = sdb__expr_affinity(y);

    return a == b || (a >= AFFINITY_NUMERIC && b >= AFFINITY_NUMERIC);
}

/* Does a term say that a part of a key of source `i` equals a column of the first source (I1)? */
static bool equates(const struct from *f, unsigned i, const struct part *part, struct term *term,
                    struct merged *out)
{
    const struct source *source = f->sources[i];
    int column = part->column == source->table->rowid ? ROWID : part->column;
    bool written;

    *out = (struct merged){.term = term, .part = part};
    return !part->expr && !part->is_exact && is_op(term->expr, OP_EQ) &&
           sdb__from_equation(f, term, i, &out->right, &out->left) &&
           sdb__from_column(out->right, source) == column &&
           sdb__from_column(out->left, f->sources[f->order[0]]) >= ROWID &&
           are_alike(out->left, out->right) &&
           sdb__compare_collation(term->expr->left, term->expr->right) == part->collation &&
           sdb__expr_collation(out->left, &written) == part->collation;
}

/* Do the rows so far come in the order of these columns? */
static bool is_in_order(const struct from *f, const struct merged *keys, unsigned count)
{
    struct item items[PARTS_MOST];

    for (unsigned k = 0; k < count; k++)
        items[k] = (struct item){.expr = keys[k].left, .descending = keys[k].part->descending,
                                 .next = k + 1 < count ? &items[k + 1] : NULL};
    return sdb__from_comes_by(f, &(struct items){.first = items, .count = count});
}

static bool add_key(const struct from *f, unsigned i, const struct part *part, struct merge *m)
{
    for (unsigned t = 0; t < f->term_count && m->count < PARTS_MOST; t++)
        if (equates(f, i, part, &f->terms[t], &m->keys[m->count]) &&
            is_in_order(f, m->keys, m->count + 1)) {
            m->count++;
            return true;
        }
    return false;
}

/*
 * Equations that it does not merge by are tried on its pairs. Those may be many more than the rows
 * that are left; and a LEFT JOIN has to know by itself whether any is.
 */
static bool is_enough(const struct from *f, unsigned i, const struct merge *m)
{
    struct expr *mine;
    unsigned count = 0;

    for (unsigned t = 0; t < f->term_count; t++)
        count += sdb__from_finds(f, &f->terms[t], i, &mine);
    return count == m->count || (m->unique && !(f->sources[i]->join & JOIN_LEFT));
}

/* Can it be merged by an index, or by its own key (NULL)? */
static bool find_merge(struct from *f, unsigned i, struct index *index, struct merge *m)
{
    static const struct part number = {.column = ROWID, .collation = ORDERED_BYTES};
    const struct table *table = f->sources[i]->table;
    unsigned count = index ? index->count : table->without_rowid ? table->key_count : 1, at;
    uint64_t placed = f->placed;

    if (!from_has_keys(f, i, index)) return false;
    f->placed = 0; /* by what is said of it alone */
    sdb__from_path(f, i, index, false, &m->path);
    f->placed = placed;
    if (m->path.converts) return false;
    m->count = 0;
    for (at = m->path.equal_count; at < count; at++)
        if (!add_key(f, i, m->path.parts ? &m->path.parts[at] : &number, m)) break;
    m->unique = at == count && (!index || index->unique) && !m->path.is;
    return m->count && is_enough(f, i, m);
}

/* Of all of it, for `rows` on the left. */
static double cost_of(const struct from *f, unsigned i, const struct merge *m,
                      const struct choice *chosen, double rows)
{
    double cost = m->path.cost + (m->path.rows + rows * (1 + chosen->rows)) * STEP_COST;
    double read = fmin(m->path.cost, from_rows(f->sources[i]));

    if (m->path.index && m->path.index != f->own[i].index)
        cost += read * (MERGED_ENTRY_COST + (chosen->hash && read < CACHED_MOST ? CACHED_GAIN : 0));
    if (chosen->hash && chosen->rows < 1) cost += rows * (1 - chosen->rows) * SIFTED_COST;
    return cost;
}

/* Has the path begin where the left row is, unless it has a beginning of its own. */
static void begin_at_left(struct merge *m)
{
    const struct merged *key = &m->keys[0];
    struct choice *c = &m->path;

    if (key->part->descending && !c->upper) {
        c->upper = key->left;
        c->upper_by = key->term;
        c->upper_included = true;
    } else if (!key->part->descending && !c->lower) {
        c->lower = key->left;
        c->lower_by = key->term;
        c->lower_included = true;
    }
}

bool sdb__from_merges(struct from *f, unsigned i, const struct choice *chosen, double rows,
                      struct merge *out)
{
    const struct table *table = f->sources[i]->table;
    struct index *index = NULL;
    double least;
    bool found = false;
    struct merge m;

    rows = fmin(rows, f->wanted);
    if (!table || !f->scan || f->cells || f->last_right >= 0 || rows < MERGED_LEAST ||
        table->rows < MERGED_LEAST || chosen->method || f->own[i].method)
        return false;
    least = rows * chosen->cost;
    do {
        double cost = find_merge(f, i, index, &m) ? cost_of(f, i, &m, chosen, rows) : INFINITY;

        if (cost < least) {
            least = cost;
            *out = m;
            found = true;
        }
        index = index ? index->next : table->indexes;
    } while (index);
    if (found) begin_at_left(out);
    return found;
}
