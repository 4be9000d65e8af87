/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_bind.c: rewrites ST_ calls and casts while a statement is resolved.
 *
 * A geography is stored like any geometry. It differs only in its static type, TYPE_GEOGRAPHY,
 * which comes from a column's declaration or a cast. A call with such an operand becomes a call of
 * the form that works on the globe, so indexes and the executor need not know about the type.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/types/typing.h"

static bool is_geography(const struct item *operand)
{
    return operand && operand->expr->strict.flags & TYPE_GEOGRAPHY;
}

static void call_instead(struct expr *x, const struct function *f)
{
    assert(f);
    x->function = f;
    x->name = f->name;
}

static const struct function *builtin(const char *name, unsigned count)
{
    bool exists;

    return sdb__function_find(NULL, name, count, &exists);
}

static void append_constant(struct parse *p, struct expr *x, struct value v)
{
    struct items list = {0}; /* a copy, because BETWEEN may share the old one */

    for (const struct item *i = x->list.first; i; i = i->next) list = items_with(p, list, i->expr);
    x->list = items_with(p, list, sdb__expr_constant(p, v));
}

/* ---- calls with resolved operands --------------------------------------------------------- */

void sdb__geo_bind_metres(struct parse *p, struct expr *x)
{
    const struct item *first = x->list.first;

    if (x->list.count < (unsigned)x->function->most &&
        (is_geography(first) || is_geography(first->next)))
        append_constant(p, x, value_int(1));
}

/* As in PostGIS, a <-> b measures on the sphere. */
void sdb__geo_bind_nearness(struct parse *p, struct expr *x)
{
    if (is_geography(x->list.first) || is_geography(x->list.last))
        append_constant(p, x, value_int(0));
    call_instead(x, builtin("st_distance", x->list.count));
}

void sdb__geo_bind_globe(struct parse *p, struct expr *x)
{
    const struct function *form = sdb__geography_form(x->function->name);

    if (!is_geography(x->list.first) && !is_geography(x->list.first->next)) return;
    if (!form) {
        sdb__parse_fail(p, SDB_INVALID, x->at, "%s is not supported for a geography; cast it with "
                        "::geometry to compute in the plane", x->name);
        return;
    }
    call_instead(x, form);
    if (form->bind) x->strict.flags = TYPE_GEOGRAPHY;
}

/* The edges of a geometry are straight, whatever is tested against them. */
void sdb__geo_bind_container(struct parse *p, struct expr *x)
{
    if (is_geography(strcmp(x->function->name, "st_within") == 0 ? x->list.last : x->list.first))
        sdb__geo_bind_globe(p, x);
}

/* The sort keys of an aggregate follow its arguments, and do not count. */
void sdb__geo_bind_same(struct parse *p, struct expr *x)
{
    (void)p;
    if (is_geography(x->list.first) || (expr_arg_count(x) > 1 && is_geography(x->list.first->next)))
        x->strict.flags = TYPE_GEOGRAPHY;
}

static void wrap_geography(struct parse *p, struct item *operand, const char *form)
{
    if (is_geography(operand))
        operand->expr = sdb__expr_internal_call(p, sdb__geography_form(form), operand->expr,
                                                strict_of(STRICT_ANY));
}

void sdb__geo_bind_plane(struct parse *p, struct expr *x)
{
    wrap_geography(p, x->list.first, "planar");
    if (expr_arg_count(x) > 1) wrap_geography(p, x->list.first->next, "planar");
}

void sdb__geo_bind_overlay(struct parse *p, struct expr *x)
{
    sdb__geo_bind_same(p, x);
    sdb__geo_bind_plane(p, x);
}

/* A cast that changes nothing must not hide a column from its index. */
void sdb__geo_bind_geography(struct parse *p, struct expr *x)
{
    (void)p;
    if (x->list.count == 1 && is_geography(x->list.first) &&
        x->list.first->expr->kind == EXPR_COLUMN && strcmp(x->function->name, "geography") == 0)
        *x = *x->list.first->expr;
    else
        x->strict.flags = TYPE_GEOGRAPHY;
}

/* A column keeps what was inserted, so the default SRID of a geography is applied on reading. */
void sdb__geo_bind_srid(struct parse *p, struct expr *x)
{
    wrap_geography(p, x->list.first, "default_srid");
}

/* ---- before resolution -------------------------------------------------------------------- */

/* "geometry" or "geography" if `x` is a cast to that type; otherwise NULL. */
static const char *spatial_cast_type(const struct expr *x)
{
    const size_t size = x->kind == EXPR_CAST && x->name ? strcspn(x->name, " \t\r\n(") : 0;
    const char *name = size == strlen("geography") ? "geography" : "geometry";

    return size == strlen(name) && ascii_ncasecmp(x->name, name, size) == 0 ? name : NULL;
}

/* A column keeps text as it was inserted, so `column = x::geography` converts the column too. */
static void convert_compared(struct parse *p, struct expr **column, const struct expr *other)
{
    const char *type = spatial_cast_type(other);

    if (!type || (*column)->kind != EXPR_NAME) return;
    *column = sdb__parse_named_call(p, "geometry", items_of_one(p, *column), other->at);
    if (strcmp(type, "geography") == 0)
        *column = sdb__parse_named_call(p, type, items_of_one(p, *column), other->at);
}

/* x::geometry(Point, 4326) is geometry(x, 'Point, 4326'). */
static void expand_cast(struct parse *p, struct expr *x)
{
    const char *name = spatial_cast_type(x);
    const char *open = strchr(x->name, '('), *close = strrchr(x->name, ')');
    struct items args;

    if (!name) return;
    if (x->op == OP_TRY_CAST) {
        sdb__parse_fail(p, SDB_INVALID, x->at, "TRY_CAST to %s is not supported", name);
        return;
    }
    args = items_of_one(p, x->left);
    if (open && close > open)
        args = items_with(p, args, sdb__expr_constant(p, value_text(open + 1,
                                                                    (size_t)(close - open - 1))));
    if (p->status == SDB_OK)
        *x = (struct expr){.kind = EXPR_CALL, .name = name, .list = args, .at = x->at,
                           .depth = x->depth};
}

static const struct source *find_row_source(const struct expr *row, const struct select *core)
{
    if (row->kind != EXPR_NAME || row->table) return NULL;
    for (const struct source *s = core ? core->from.first : NULL; s; s = s->next) {
        const char *name = s->alias ? s->alias : s->name;

        if (name && s->columns && sdb__name_compare(name, row->name) == 0) return s;
    }
    return NULL;
}

/* ST_AsMVT(t, …) gets TILE_SETTINGS arguments, and then the name and value of each column of t. */
static void expand_tile_row(const struct resolver *r, struct expr *x, const struct select *core)
{
    struct parse *p = r->p;
    const struct expr *row = x->list.first->expr;
    const struct source *source = find_row_source(row, core);
    const struct item *item = x->list.first->next;
    struct items args = {0};

    if (!source || expr_arg_count(x) > 1 + TILE_SETTINGS) {
        sdb__parse_fail(p, SDB_INVALID, x->at, "ST_AsMVT takes the name of a table or subquery in "
                        "FROM, and then up to %d settings", TILE_SETTINGS);
        return;
    }
    for (unsigned i = 1; i <= TILE_SETTINGS; i++) {
        const bool is_given = item && i < expr_arg_count(x);

        args = items_with(p, args, is_given ? item->expr : sdb__expr_constant(p, value_null()));
        if (is_given) item = item->next;
    }
    /* ALTER TABLE looks for names to rewrite in the text, where these do not stand. */
    for (unsigned i = 0; i < source->column_count && !r->watch; i++) {
        const char *name = source->columns[i].name;

        if (source->columns[i].hidden) continue;
        args = items_with(p, args, sdb__expr_constant(p, value_text(name, strlen(name))));
        args = items_with(p, args, sdb__expr_clone(p, &(struct expr){.kind = EXPR_NAME,
                                                                     .table = row->name,
                                                                     .name = name, .at = row->at}));
    }
    if (args.count > ARGS_MOST)
        sdb__parse_fail(p, SDB_LIMIT, x->at, "a row of ST_AsMVT may have at most %d columns",
                        (ARGS_MOST - TILE_SETTINGS) / 2);
    if (item) args = sdb__parse_append(args, (struct items){(struct item *)item, x->list.last,
                                                            x->sorted});
    x->list = args;
}

/* Only its presence matters: a bound call counts as resolved, and is not expanded twice. */
void sdb__geo_bind_once(struct parse *p, struct expr *x)
{
    (void)p, (void)x;
}

void sdb__geo_expand(struct resolver *r, struct expr *x, const struct select *core)
{
    bool is_own = false;

    if (x->kind == EXPR_BINARY) {
        convert_compared(r->p, &x->left, x->right);
        convert_compared(r->p, &x->right, x->left);
        return;
    }
    if (!x->name || (*x->name | 0x20) != (x->kind == EXPR_CAST ? 'g' : 's')) return;
    if (x->kind == EXPR_CAST) {
        expand_cast(r->p, x);
    } else if (sdb__name_compare(x->name, "st_asmvt") == 0 && expr_arg_count(x)) {
        (void)sdb__function_own(r->schema->functions, x->name, expr_arg_count(x), false, &is_own);
        if (!is_own) expand_tile_row(r, x, core);
    }
}
