/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_membership.c: plans x = ANY(list), x IN [list] and list_contains(list, x) like IN.
 *
 * These compare members (types/nested_value.h), without the affinity and collation of `x`. So the
 * list's values only find candidates in an index, and the predicate is still checked. Walking the
 * list for each candidate would be quadratic, so a constant list is searched as a set of members.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { LIST_ELEMENTS_SUPPOSED = 10 };

static struct strict element_type(const struct list_membership *m)
{
    return list_element_type(sdb__expr_type(m->list));
}

struct expr *sdb__membership_operand(const struct expr *predicate)
{
    struct list_membership m;
    struct strict type;

    if (!sdb__call_is_membership(predicate, &m)) return NULL;
    type = element_type(&m);
    if (strict_is_nested(type) || type.type == STRICT_JSON) return NULL;
    /* A column without that type may have a value in another spelling. */
    return !strict_is_own(type) || m.operand->strict.type == type.type ? m.operand : NULL;
}

/* left IN (SELECT value FROM unnest(list)), where `fact` describes the value. */
static struct expr *in_elements(struct planner *planner, struct expr *left, struct expr *list,
                                struct fact fact)
{
    struct parse *p = planner->p;
    struct source *source = sdb__parse_alloc(p, sizeof *source);
    struct fact *column = sdb__parse_alloc(p, sizeof *column);
    struct select *select = sdb__parse_alloc(p, sizeof *select);
    struct expr *value = sdb__parse_alloc(p, sizeof *value), *in = sdb__parse_alloc(p, sizeof *in);

    if (p->status != SDB_OK) return NULL;
    fact.name = "unnest";
    fact.used = true;
    *column = fact;
    *source = (struct source){.name = "unnest", .is_call = true, .columns = column,
                              .function = &sdb__unnest_function, .column_count = 1,
                              .args = sdb__parse_add(p, (struct items){0}, list, (struct token){0}),
                              .number = planner->next_source++, .at = list->at,
                              .among_rows = LIST_ELEMENTS_SUPPOSED};
    *value = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .at = list->at,
                           .name = fact.name, .affinity = fact.affinity,
                           .collation = fact.collation};
    *select = (struct select){.from = {source, source, 1}, .at = list->at,
                              .result = sdb__parse_add(p, (struct items){0}, value,
                                                       (struct token){0})};
    if (p->status == SDB_OK) select = sdb__select_copy(p, select); /* the term keeps its list */
    if (p->status != SDB_OK) return NULL;
    sdb__resolve_facts(&(struct resolver){.p = p, .schema = planner->schema}, select);
    *in = (struct expr){.kind = EXPR_IN, .left = left, .select = select, .at = left->at};
    return p->status == SDB_OK ? in : NULL;
}

struct expr *sdb__membership_as_in(struct planner *planner, const struct expr *predicate)
{
    struct expr *operand = sdb__membership_operand(predicate);
    struct list_membership m;
    struct strict type;

    if (!operand || planner->avoids_vectors || !sdb__call_is_membership(predicate, &m) ||
        !sdb__expr_is_repeatable(predicate))
        return NULL;
    planner->computes_ahead = true; /* a scan reads a malformed list only if it tests a row */
    type = element_type(&m);
    return in_elements(planner, operand, m.list,
                       (struct fact){.strict = type,
                                     .collation = (uint8_t)sdb__strict_collation(type)});
}

/* Returns a list of strings, each of which is the text of a member other than NULL. */
static sdb_status quote_members(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    struct text_writer w = nested_writer(call->arena, UINT32_MAX);
    struct json_steps steps;

    (void)count;
    TRY(sdb__nested_open(args[0], &steps));
    write_text(&w, "[null");
    while (sdb__json_next(&steps)) {
        if (member_is_null(steps.value)) continue;
        write_text(&w, ",");
        sdb__write_string_replacing(&w, steps.value.from, member_size(steps.value), NULL);
    }
    write_text(&w, "]");
    return sdb__nested_finish(&w, SDB_OK, call->arena, out);
}

static bool is_constant_list(const struct from *f, const struct expr *list)
{
    return !sdb__from_needs(f, list) && !sdb__expr_reads_outer_row(list, f->cells) &&
           sdb__expr_is_repeatable(list) && !(f->planner->live && sdb__expr_has_select(list));
}

void sdb__from_hash_memberships(struct from *f)
{
    static const struct function quoted = {.name = "quoted_members", 1, 1, PURE, quote_members};
    const struct fact member = {.strict = {.type = STRICT_TEXT}, .collation = ORDERED_NESTED};
    struct parse *p = f->planner->p;

    for (struct term *t = f->terms; t && t < f->terms + f->term_count; t++) {
        struct list_membership m;
        struct expr *in;

        if (t->done || !sdb__call_is_membership(t->expr, &m) || !is_constant_list(f, m.list))
            continue;
        in = in_elements(f->planner, m.member,
                         sdb__expr_internal_call(p, &quoted, m.list, strict_of(STRICT_TEXT)),
                         member);
        if (in) t->expr = in;
    }
}
