/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_rows.c: about how many rows there will be.
 *
 * Idea: what is said of one source is tried on a sample of its rows (sample.h), if the plan is one
 *   that takes long; otherwise an equation leaves a tenth, and anything else a third. Of a join by
 *   equations it is known how many rows each has on the other side: one, where they are a unique
 *   key; as many as there are for each key, where the other side's are one (each order has some
 *   lines); else there are as many kinds of rows as the side has that has more.
 * Costs: for each source a pass over the terms.
 * Not here: columns of two tables that depend on each other: of each further equation only the
 *   square root of what it would leave counts.
 */
#include <math.h>
#include <string.h>

#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/plan/sample.h"

enum { REMEMBERED_MOST = 20000 /* searches: memo.h */ };
enum { SHORT_SEARCH_ROWS = 16 }; /* a search for fewer is never worth a hash table */
enum { EQUATIONS_MOST = 16, SEEN_LEAST = 4 /* rows of a sample that say something */ };

/* ---- what is said of one source ----------------------------------------------------------- */

/* Terms that hold together: of the sample, and of those that were not tried. */
struct together {
    uint64_t passes[SAMPLE_WORDS];
    bool tried;
    double guess;
};

static struct together none_yet(void)
{
    struct together all = {.guess = 1};

    memset(all.passes, 0xff, sizeof all.passes);
    return all;
}

static void add_term(struct together *all, const struct term *term, double guess)
{
    if (!term->passes) {
        all->guess *= guess;
        return;
    }
    all->tried = true;
    for (unsigned i = 0; i < SAMPLE_WORDS; i++) all->passes[i] &= term->passes[i];
}

static double part_of(const struct from *f, unsigned i, const struct together *all)
{
    return all->guess * (all->tried ? sdb__sample_part(f->sampled[i], all->passes) : 1);
}

/* Does a path lead by this term? */
static bool leads(const struct from *f, const struct choice *c, const struct term *term)
{
    bool found = c && (c->lower_by == term || c->upper_by == term ||
                       (c->pattern && c->pattern_by == term));

    if (c && c->method) return sdb__method_uses_term(c->method, term);
    for (unsigned i = 0; c && (i < c->equal_count || c->lists >> i) && !found; i++)
        found = term == (c->lists >> i & 1 ? &f->terms[key_list_of(c->equal_by[i])->origin]
                                           : c->equal_by[i]);
    return found;
}

double sdb__from_left(const struct from *f, unsigned i, const struct choice *c)
{
    struct together all = none_yet();

    for (unsigned t = 0; t < f->term_count; t++) {
        const struct term *term = &f->terms[t];

        if (term->needs == UINT64_C(1) << i && !term->done && !term->runs && !term->is_implied &&
            !leads(f, c, term))
            add_term(&all, term, is_op(term->expr, OP_EQ) ? 0.1 : 0.3);
    }
    return part_of(f, i, &all);
}

double sdb__from_between(const struct from *f, unsigned i, const struct choice *c)
{
    struct together all = none_yet();

    if (c->lower && !c->is_converted_equal) add_term(&all, c->lower_by, 0.25);
    if (c->upper) add_term(&all, c->upper_by, 0.25);
    if (c->pattern) add_term(&all, c->pattern_by, 0.03);
    return part_of(f, i, &all);
}

double sdb__from_common(const struct from *f, unsigned i, const struct choice *c)
{
    struct together all = none_yet();
    double part;

    for (unsigned k = 0; k < c->equal_count; k++) {
        if (!c->equal_by[k]->passes) return 0;
        add_term(&all, c->equal_by[k], 1);
    }
    part = all.tried ? part_of(f, i, &all) : 0;
    return part * f->sampled[i] >= SEEN_LEAST ? part : 0;
}

/* ---- joins -------------------------------------------------------------------------------- */

enum { MINE, OTHER };

/* What a join is by: columns of two sources. */
struct equation {
    struct side {
        int source;
        int column; /* below ROWID: it is none */
        int of;     /* what is computed of one column: that one */
    } sides[2];
    const struct expr *mine;
    bool used;
};

struct columns {
    const struct expr *one;
    bool others;
};

static bool note_column(void *context, struct expr *x)
{
    struct columns *c = context;

    if (x->kind != EXPR_COLUMN) return true;
    c->others = c->others || (c->one && !sdb__expr_same(c->one, x));
    c->one = x;
    return !c->others;
}

static struct side side_of(const struct from *f, const struct expr *x, uint64_t needs)
{
    struct side side = {needs & (needs - 1) ? -1 : __builtin_ctzll(needs), ROWID - 1, ROWID - 1};
    const struct source *source = side.source < 0 ? NULL : f->sources[side.source];
    struct columns columns = {0};

    if (!source || !source->table) return side;
    side.column = sdb__from_column(without_collate(x), source);
    (void)sdb__expr_walk_deep((struct expr *)(uintptr_t)x, note_column, &columns);
    if (columns.one && !columns.others) side.of = sdb__from_column(columns.one, source);
    return side;
}

static unsigned find_equations(const struct from *f, unsigned i, struct equation *list)
{
    unsigned count = 0;

    for (unsigned t = 0; t < f->term_count && count < EQUATIONS_MOST; t++) {
        uint64_t mine_needs = UINT64_C(1) << i, needs = f->terms[t].needs & ~mine_needs;
        struct expr *mine, *other;
        unsigned k = 0;

        if (!needs || !sdb__from_equation(f, &f->terms[t], i, &mine, &other)) continue;
        while (k < count && !sdb__expr_same(list[k].mine, mine)) k++;
        if (k < count) continue; /* a = b AND b = c AND a = c say the same twice */
        list[count++] = (struct equation){
            {side_of(f, mine, mine_needs), side_of(f, other, needs)}, mine, false};
    }
    return count;
}

/* The equation that has a column of a source on some side; `count`: none has. */
static unsigned find_column(const struct equation *list, unsigned count, int side, int source,
                            int column)
{
    unsigned k = 0;

    while (k < count && (list[k].sides[side].source != source ||
                         list[k].sides[side].column != column))
        k++;
    return k;
}

/* Are all columns of a key on a side? Then those equations are used. */
static bool has_key(struct equation *list, unsigned count, int side, int source,
                    const struct part *parts, unsigned part_count)
{
    for (int mark = 0; mark < 2; mark++)
        for (unsigned p = 0; p < part_count; p++) {
            unsigned k = find_column(list, count, side, source, parts ? parts[p].column : ROWID);

            if (k == count) return false;
            list[k].used = list[k].used || mark;
        }
    return true;
}

/* Is what equations have of a source a unique key of it? */
static bool is_unique(const struct from *f, struct equation *list, unsigned count, int side,
                      int source)
{
    const struct table *table = source < 0 ? NULL : f->sources[source]->table;

    if (!table) return false;
    if (has_key(list, count, side, source, table->without_rowid ? table->key : NULL,
                table->without_rowid ? table->key_count : 1))
        return true;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->unique && !index->where && !index->has_expressions &&
            has_key(list, count, side, source, index->parts, index->count))
            return true;
    return false;
}

/* How many different values a side has; `supposed` if that is not known. */
static double count_values(const struct from *f, const struct side *side, double supposed)
{
    const struct table *table = side->source < 0 ? NULL : f->sources[side->source]->table;
    double rows = side->source < 0 ? ROWS_SUPPOSED : from_rows(f->sources[side->source]);

    if (side->of == ROWID) return rows;
    if (side->source >= 0 && f->sources[side->source]->among) return rows;
    if (side->of < ROWID) return rows * supposed + 1;
    if (table->without_rowid && table->key_count == 1 && table->key[0].column == side->of)
        return rows;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->parts[0].column == side->of && !index->where && !index->spec)
            return rows / sdb__estimate_alike(f->planner, table, index, 1);
    if (!f->samples[side->source]) return rows * supposed + 1;
    return sdb__sample_distinct(f->samples[side->source], (unsigned)side->of);
}

double sdb__from_fan(const struct from *f, unsigned i)
{
    double rows = from_rows(f->sources[i]), weight = 1;
    struct equation list[EQUATIONS_MOST];
    unsigned count = find_equations(f, i, list);

    if (is_unique(f, list, count, MINE, (int)i)) {
        rows = 1;
    } else {
        for (unsigned k = 0; k < count; k++) {
            int other = list[k].sides[OTHER].source;

            if (!list[k].used && is_unique(f, list, count, OTHER, other))
                rows /= fmax((double)f->sources[other]->table->rows, 1);
        }
    }
    for (unsigned k = 0; k < count; k++) {
        if (list[k].used) continue;
        rows /= pow(fmax(fmax(count_values(f, &list[k].sides[MINE], 0.1),
                              count_values(f, &list[k].sides[OTHER], 0.1)), 1), weight);
        weight /= 2;
    }
    return rows;
}

double sdb__from_share_read(const struct from *f, unsigned i, const struct choice *c)
{
    double values = 0;

    if (c->visited < SHORT_SEARCH_ROWS) return 0;
    for (const struct term *term = f->terms; term < terms_end(f); term++) {
        struct expr *mine;
        struct side side;

        if (leads(f, c, term) || !sdb__from_finds(f, term, i, &mine)) continue;
        side = side_of(f, mine, UINT64_C(1) << i);
        values = fmax(values, count_values(f, &side, 0.1));
    }
    if (!c->lower && !c->upper && sdb__from_has_window(f, i)) values = fmax(values, c->visited / 2);
    return fmin(values / c->visited, 1);
}

double sdb__from_new(const struct from *f, unsigned i)
{
    struct equation list[EQUATIONS_MOST];
    unsigned count = find_equations(f, i, list);
    double different = 1;

    for (unsigned k = 0; k < count; k++) different *= count_values(f, &list[k].sides[OTHER], 1);
    return different < REMEMBERED_MOST && different < f->rows ? different / f->rows : 1;
}

/* ---- the sample --------------------------------------------------------------------------- */

void sdb__from_sample(struct from *f)
{
    unsigned taken = 0;

    for (unsigned i = 0; i < f->count; i++) {
        const struct table *table = f->sources[i]->table;

        if (!table || !table->keyspace || table->spec || taken == SAMPLES_MOST) continue;
        f->samples[i] = sdb__sample(f->planner, table);
        if (!f->samples[i]) continue;
        taken++;
        f->sampled[i] = f->samples[i]->count;
        for (unsigned t = 0; t < f->term_count; t++) {
            struct term *term = &f->terms[t];
            uint64_t *passes;

            if (term->needs != UINT64_C(1) << i || term->outside || term->runs || term->passes ||
                (term->only >= 0 && term->only != (int)i))
                continue;
            passes = sdb__plan_alloc(f->planner, SAMPLE_WORDS, sizeof *passes);
            if (passes && sdb__sample_try(f->planner, f->sources[i], f->samples[i], term->expr,
                                          passes))
                term->passes = passes;
        }
    }
}
