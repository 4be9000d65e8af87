/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_spelled.c: paths by a column that a comparison converts to a time, a UUID or a number.
 *
 * The scan finds a superset of the rows (types/spelled_keys.h), so the term is always applied too.
 */
#include <math.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/plan_sources.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum {
    UUID_SEEKS = 8,
    PREFIX_SEEKS = 40,                /* past the other years, months and days, or digits */
    TIMESTAMP_SEEKS = 3 * 2 * 24 * 60, /* at most, for the minutes that an offset can span */
    KEYS_PER_SEEK = 16                /* a smaller index needs fewer */
};

/* The comparison of a term with the spelled column on the left. */
struct spelled_term {
    enum spelling spelling;
    enum expr_op op;
    const struct expr *known;
};

static bool is_time(enum spelling spelling)
{
    return spelling == SPELLING_TIMESTAMP || spelling == SPELLING_DATE;
}

static bool can_search(const struct spelled_term *t, const struct part *part,
                       const struct expr *column)
{
    const bool is_equality = t->op == OP_EQ || t->op == OP_IS;

    if (part->is_exact) return false;
    if (part->collation != ORDERED_BYTES &&
        !(part->collation == ORDERED_NOCASE ? is_equality
                                            : part->collation == ORDERED_TIMESTAMP &&
                                                  is_time(t->spelling)))
        return false;
    if (is_equality) return t->spelling != SPELLING_DECIMAL;
    /* A range of numbers would have to read all keys that are text. */
    if (t->spelling == SPELLING_BOOLEAN || t->spelling == SPELLING_DECIMAL)
        return sdb__expr_affinity(column) >= AFFINITY_NUMERIC;
    return t->spelling != SPELLING_JSON_NUMBER;
}

/* The known side is evaluated for the scan, and again for its rows. */
static bool can_repeat(const struct from *f, const struct expr *known)
{
    return sdb__expr_is_repeatable(known) && !(f->planner->live && sdb__expr_has_select(known));
}

/* Whether `column = CAST(constant AS NUMERIC)` reads the texts of a column as numbers. */
static bool meets_cast_number(const struct from *f, const struct expr *column, enum expr_op op,
                              const struct expr *known)
{
    return op == OP_EQ && column->kind == EXPR_COLUMN && !strict_is_own(column->strict) &&
           sdb__expr_affinity(column) < AFFINITY_NUMERIC && known->kind == EXPR_CAST &&
           sdb__expr_affinity(known) >= AFFINITY_NUMERIC && !strict_is_own(known->strict) &&
           !sdb__from_needs(f, known);
}

const struct expr *sdb__from_tried_column(const struct expr *x)
{
    const struct expr *input;

    if (x->strict.type != STRICT_TIME && x->strict.type != STRICT_INTERVAL) return NULL;
    x = sdb__expr_without_wrapper(x);
    if (x->kind != EXPR_CALL || x->function != &sdb__typed_ops[TYPED_TRY_CAST]) return NULL;
    input = x->list.first->expr;
    return input->kind == EXPR_COLUMN && !strict_is_own(input->strict) ? input : NULL;
}

/* The spelling of `TRY_CAST(column AS type) = constant`, or none. It moves *x to the column. */
static enum spelling tried_cast_spelling(const struct from *f, const struct expr **x,
                                         const struct spelled_term *t)
{
    const struct expr *column = sdb__from_tried_column(*x);

    if (!column || t->op != OP_EQ || t->known->strict.type != (*x)->strict.type ||
        sdb__from_needs(f, t->known))
        return SPELLING_NONE;
    *x = column;
    return t->known->strict.type == STRICT_TIME ? SPELLING_TIME_OF_DAY : SPELLING_INTERVAL;
}

static bool is_collation_of(enum spelling spelling, enum ordered_text collation)
{
    if (spelling == SPELLING_DECIMAL) return collation == ORDERED_DECIMAL;
    if (spelling == SPELLING_INTERVAL) return collation == ORDERED_INTERVAL;
    return collation == ORDERED_BYTES || collation == ORDERED_TIMESTAMP;
}

static bool read_spelled_term(const struct from *f, unsigned i, const struct part *part,
                              const struct term *term, struct spelled_term *out)
{
    const struct expr *x = term->expr;

    if (x->kind != EXPR_BINARY || x->op < OP_EQ || x->op > OP_IS || x->op == OP_NE ||
        (f->alone && term->outside) || (term->only >= 0 && term->only != (int)i))
        return false;
    for (int side = 0; side < 2; side++) {
        const struct expr *column = side ? x->right : x->left;
        bool is_number;

        *out = (struct spelled_term){sdb__operand_spelling(column, &column),
                                     side ? turned((enum expr_op)x->op) : (enum expr_op)x->op,
                                     side ? x->left : x->right};
        if (!out->spelling) out->spelling = tried_cast_spelling(f, &column, out);
        is_number = !out->spelling && meets_cast_number(f, column, out->op, out->known);
        if (is_number) out->spelling = SPELLING_JSON_NUMBER; /* which has all of SQL's spellings */
        if (!out->spelling || term->sides[!side] & ~f->placed ||
            sdb__from_column(column, f->sources[i]) != part->column)
            continue;
        return (is_number ||
                is_collation_of(out->spelling, sdb__compare_collation(x->left, x->right))) &&
               can_search(out, part, column) && can_repeat(f, out->known);
    }
    return false;
}

static void take_equality(struct choice *c, const struct spelled_term *t, const struct term *by)
{
    c->converts = (uint8_t)t->spelling;
    c->is_converted_equal = true;
    c->is |= (uint32_t)(t->op == OP_IS) << c->equal_count;
    c->lower = t->known;
    c->lower_by = by;
    c->upper = NULL;
    c->upper_by = NULL;
}

static void take_bound(struct choice *c, const struct spelled_term *t, const struct term *by)
{
    if (c->converts && c->converts != t->spelling &&
        !(is_time(c->converts) && is_time(t->spelling)))
        return;
    c->converts = (uint8_t)t->spelling;
    if (t->op == OP_GT || t->op == OP_GE) {
        c->lower = t->known;
        c->lower_by = by;
    } else {
        c->upper = t->known;
        c->upper_by = by;
    }
}

void sdb__from_spelled(const struct from *f, unsigned i, bool with_lists, struct choice *c)
{
    const struct part *part = &c->parts[c->equal_count];
    struct spelled_term t;

    assert(!c->skipped && !c->lower && !c->upper && !c->pattern && c->equal_count < PARTS_MOST);
    if (part->expr || part->column < 0 || MUTANT(converted_column_loses_index)) return;
    for (const struct term *term = f->terms; term < terms_end(f); term++) {
        if (!term_may_lead(f, term, i) || !read_spelled_term(f, i, part, term, &t)) continue;
        if (t.op == OP_EQ || t.op == OP_IS) {
            take_equality(c, &t, term);
            return;
        }
        take_bound(c, &t, term);
    }
    for (const struct key_list *list = with_lists ? f->lists : NULL; list; list = list->next) {
        if (list->equation.sides[0] != UINT64_C(1) << i || f->terms[list->origin].done ||
            !list->is_exact || !read_spelled_term(f, i, part, &list->equation, &t))
            continue;
        take_equality(c, &t, &list->equation);
        c->equal_by[c->equal_count] = &list->equation;
        c->lists |= (uint16_t)(1u << c->equal_count);
        return;
    }
}

/* The constant that the `n`th part after the converted one must equal, or NULL. */
static const struct expr *find_later_constant(const struct from *f, unsigned i,
                                              const struct choice *c, unsigned n,
                                              uint8_t *out_converts)
{
    const unsigned at = c->equal_count + 1 + n;
    const struct expr *known;
    struct choice own;

    if (!c->is_converted_equal || at >= count_key_parts(f->sources[i]->table, c->index) ||
        at >= PARTS_MOST || c->parts[at].expr ||
        !sdb__from_part_terms(f, i, &c->parts[at], &own) || own.is)
        return NULL;
    known = own.equal_count ? own.equal[0] : own.is_converted_equal ? own.lower : NULL;
    *out_converts = own.converts;
    return known && sdb__expr_is_constant(known->kind == EXPR_CAST ? known->left : known) ? known
                                                                                          : NULL;
}

unsigned sdb__count_later_parts(const struct from *f, unsigned i, const struct choice *c)
{
    unsigned count = 0;
    uint8_t converts;

    while (find_later_constant(f, i, c, count, &converts)) count++;
    return count;
}

struct later_part *sdb__later_parts(const struct from *f, unsigned i, const struct choice *c)
{
    struct later_part *first = NULL, **at = &first;
    const struct expr *known;
    uint8_t converts;

    for (unsigned n = 0; (known = find_later_constant(f, i, c, n, &converts)); n++) {
        *at = sdb__plan_alloc(f->planner, 1, sizeof **at);
        if (!*at || sdb__compile(f->planner, known, &(struct scope){0}, &(*at)->equal) != SDB_OK)
            return NULL;
        (*at)->converts = converts;
        at = &(*at)->next;
    }
    return first;
}

const struct expr *sdb__from_unconverted(const struct expr *x)
{
    const struct expr *column = without_collate(x);

    (void)sdb__operand_spelling(x, &column);
    return column;
}

double sdb__spelled_cost(const struct from *f, unsigned i, const struct choice *c, double rows)
{
    double seeks = PREFIX_SEEKS;

    if (c->converts == SPELLING_BOOLEAN || c->converts == SPELLING_DECIMAL) return 0;
    if (c->equal_count)
        rows = sdb__estimate_alike(f->planner, f->sources[i]->table, c->index, c->equal_count);
    if (c->is_converted_equal && c->converts == SPELLING_UUID) seeks = UUID_SEEKS;
    if (c->is_converted_equal ? c->converts == SPELLING_TIMESTAMP : is_time(c->converts))
        seeks = TIMESTAMP_SEEKS;
    return SPELLED_SEEK_COST * fmin(seeks, rows / KEYS_PER_SEEK);
}

const struct expr *sdb__spelled_bound(struct parse *p, const struct choice *c, const struct expr *x)
{
    struct select holder = {.where = (struct expr *)x};
    const struct select *copy;

    if (!c->converts || !sdb__expr_has_select(x)) return x;
    copy = sdb__select_copy(p, &holder);
    return p->status == SDB_OK ? copy->where : x;
}
