/* SPDX-License-Identifier: Apache-2.0 */
/* func_geo_edit.c: the ST_ functions that reshape a geometry, by themselves or through GEOS. */
#include "engine/base/status.h"
#include "index/geo/geometry/geo_build.h"
#include "index/geo/geometry/geo_edit.h"
#include "index/geo/geometry/geos_bridge.h"
#include "index/geo/geometry/measure.h"
#include "index/geo/geometry/nearest_edges.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

static sdb_status return_empty(const struct geo_call *c, unsigned type, struct value *out)
{
    struct geo_writer w = geo_sql_writer(c);

    sdb__wkb_write_header(&w, type, 0, c->g[0].srid);
    if (type != GEO_POINT) sdb__wkb_write_u32(&w, 0);
    for (unsigned i = 0; type == GEO_POINT && i < 2; i++) sdb__wkb_write_double(&w, NAN);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_edit(struct geo_call *c, struct value *out)
{
    struct geo_writer w = geo_sql_writer(c);
    double number = 0;
    int keeps = 0;

    if (c->count > 1) TRY(sdb__geo_sql_number(c, 1, &number));
    TRY(sdb__geo_sql_integer(c, 2, "preserveCollapsed", 0, 1, &keeps));
    if (c->variant == GEO_REMOVE_REPEATS && c->g[0].type >= GEO_MULTIPOINT &&
        c->g[0].type != GEO_MULTILINESTRING && c->g[0].type != GEO_MULTIPOLYGON)
        return FAIL(SDB_INVALID, "a %s is not supported; ST_UnaryUnion() removes repeated points",
                    sdb__geo_type_name(c->g[0].type));
    TRY(sdb__geo_edit(c->env, &w, &c->g[0],
                      keeps ? GEO_SIMPLIFY_KEEPING : (enum geo_edit_kind)c->variant, number));
    if (w.to->size) return geo_sql_finish(c, &w, VALUE_BLOB, out);
    return c->variant == GEO_SIMPLIFY ? SDB_OK : return_empty(c, c->g[0].type, out);
}

sdb_status sdb__st_affine(struct geo_call *c, struct value *out)
{
    struct geo_writer w = geo_sql_writer(c);
    double n[GEO_ARGS_MAX] = {0};
    struct geo_affine m = {0, 1, 1, 0, 0, 0}; /* swaps X and Y */

    for (unsigned i = 1; i < c->count; i++) TRY(sdb__geo_sql_number(c, i, &n[i]));
    if (c->variant == GEO_TRANSLATE) m = (struct geo_affine){1, 0, 0, 1, n[1], n[2]};
    if (c->variant == GEO_SCALE) m = (struct geo_affine){n[1], 0, 0, n[2], 0, 0};
    if (c->variant == GEO_MATRIX) m = (struct geo_affine){n[1], n[2], n[3], n[4], n[5], n[6]};
    if (c->variant == GEO_ROTATE) {
        const double sine = sin(n[1]), cosine = cos(n[1]);

        if (c->count == 3) return FAIL(SDB_INVALID, "give the origin as two numbers, X and Y");
        m = (struct geo_affine){cosine, -sine, sine, cosine, n[2] - cosine * n[2] + sine * n[3],
                                n[3] - sine * n[2] - cosine * n[3]};
    }
    TRY(sdb__geo_affine(c->env, &w, &c->g[0], &m));
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_expand(struct geo_call *c, struct value *out)
{
    const struct geo_box *box = &c->g[0].box;
    struct geo_writer w = geo_sql_writer(c);
    struct geo_box wider;
    double dx, dy;

    TRY(sdb__geo_sql_number(c, 1, &dx));
    TRY(sdb__geo_sql_number(c, c->count - 1, &dy));
    if (geo_is_empty(&c->g[0])) return return_empty(c, c->g[0].type, out);
    wider = (struct geo_box){box->min_x - dx, box->min_y - dy, box->max_x + dx, box->max_y + dy};
    if (!isfinite(wider.max_x - wider.min_x) || !isfinite(wider.max_y - wider.min_y))
        return FAIL(SDB_INVALID, "a coordinate is not finite");
    sdb__geo_build_rectangle(&w, &wider, c->g[0].srid);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

/* With one fraction, a point of a line; with two, the part between them. */
sdb_status sdb__st_line_part(struct geo_call *c, struct value *out)
{
    struct geo_writer w = geo_sql_writer(c);
    double from, to;

    TRY(sdb__geo_sql_expect(c, 0, GEO_LINESTRING));
    TRY(sdb__geo_sql_number(c, 1, &from));
    TRY(sdb__geo_sql_number(c, c->count - 1, &to));
    if (from < 0 || to > 1 || from > to)
        return FAIL(SDB_INVALID, "fractions must be between 0 and 1, and in ascending order");
    if (geo_is_empty(&c->g[0])) return c->count == 2 ? return_empty(c, GEO_POINT, out) : SDB_OK;
    sdb__geo_line_part(&w, &c->g[0], from, to);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

/* ---- through GEOS ------------------------------------------------------------------------- */

/* An operation on one geometry, or GEO_SNAP on two, whose last argument may be a number. */
sdb_status sdb__st_reshape(struct geo_call *c, struct value *out)
{
    const enum geo_operation operation = (enum geo_operation)c->variant;
    const unsigned geometries = operation == GEO_SNAP ? 2 : 1;
    struct geo_buffer_style style = {.mitre_limit = 5, .quadrant_segments = 8,
                                     .join = GEO_JOIN_ROUND};

    if (c->count > geometries) TRY(sdb__geo_sql_number(c, geometries, &style.radius));
    if (operation == GEO_OFFSET_CURVE) TRY(sdb__geo_sql_expect(c, 0, GEO_LINESTRING));
    if (operation == GEO_POINT_ON_SURFACE && geo_is_empty(&c->g[0]))
        return return_empty(c, GEO_POINT, out);
    if (operation == GEO_CLEARANCE_LINE && geo_is_empty(&c->g[0]))
        return return_empty(c, GEO_LINESTRING, out);
    if (operation == GEO_VORONOI_LINES && c->g[0].point_count < 2)
        return return_empty(c, GEO_COLLECTION, out);
    TRY(sdb__geos_build(c->env, operation, &c->g[0], geometries == 2 ? &c->g[1] : NULL, &style,
                        c->scratch));
    if (operation == GEO_BUILD_AREA && !geo_is_empty(&c->g[0])) {
        TRY(sdb__geo_view(c->scratch->data, c->scratch->size, &c->g[1]));
        if (geo_is_empty(&c->g[1])) return SDB_OK;
    }
    return sdb__geo_sql_return(c, VALUE_BLOB, c->scratch->data, c->scratch->size, out);
}

/* The variant is GEO_POINT for the closest point of the first operand, or GEO_LINESTRING. */
sdb_status sdb__st_closest(struct geo_call *c, struct value *out)
{
    struct geo_xy ends[2];
    struct geo_edge edges[2];
    struct geometry parts[2], line;
    struct geo_walk walk;

    if (geo_is_empty(&c->g[0]) || geo_is_empty(&c->g[1])) return SDB_OK;
    TRY(sdb__geo_nearest_edges(c->env, &c->g[0], &c->g[1], edges));
    for (unsigned i = 0; i < 2; i++) {
        struct value wkb;

        TRY(sdb__geo_sql_return_positions(c, edges[i].ends, edges[i].count, c->g[i].srid, &wkb));
        TRY(sdb__geo_view(wkb.data, wkb.size, &parts[i]));
    }
    TRY(sdb__geos_build(c->env, GEO_SHORTEST_LINE, &parts[0], &parts[1], NULL, c->scratch));
    TRY(sdb__geo_view(c->scratch->data, c->scratch->size, &line));
    walk = geo_walk_begin(&line);
    if (!sdb__geo_walk_next(&walk)) return SDB_OK;
    ends[0] = path_xy(&walk.path, 0);
    ends[1] = path_xy(&walk.path, walk.path.count - 1);
    return sdb__geo_sql_return_positions(c, ends, c->variant == GEO_POINT ? 1 : 2, line.srid, out);
}

sdb_status sdb__st_geos_number(struct geo_call *c, struct value *out)
{
    double number;

    if (c->variant == GEO_LINE_FRACTION) {
        TRY(sdb__geo_sql_expect(c, 0, GEO_LINESTRING));
        TRY(sdb__geo_sql_expect(c, 1, GEO_POINT));
    }
    if (geo_is_empty(&c->g[0]) || geo_is_empty(&c->g[1])) return SDB_OK;
    TRY(sdb__geos_number(c->env, (enum geo_number)c->variant, &c->g[0], &c->g[1], &number));
    *out = value_real(number);
    return SDB_OK;
}

/* The variant is true if the geometry must also be a closed line. */
sdb_status sdb__st_simple(struct geo_call *c, struct value *out)
{
    double is_simple = !c->variant;

    if (!geo_is_empty(&c->g[0])) {
        if (c->variant) TRY(sdb__geo_sql_expect(c, 0, GEO_LINESTRING));
        TRY(sdb__geos_number(c->env, GEO_IS_SIMPLE, &c->g[0], NULL, &is_simple));
    }
    *out = value_int(is_simple != 0 && (!c->variant || sdb__geo_is_closed(&c->g[0])));
    return SDB_OK;
}

/* It is infinite if no movement of a vertex makes the geometry invalid. */
sdb_status sdb__st_clearance(struct geo_call *c, struct value *out)
{
    struct geometry line;

    TRY(sdb__geos_build(c->env, GEO_CLEARANCE_LINE, &c->g[0], NULL, NULL, c->scratch));
    TRY(sdb__geo_view(c->scratch->data, c->scratch->size, &line));
    *out = value_real(geo_is_empty(&line) ? HUGE_VAL : hypot(line.box.max_x - line.box.min_x,
                                                             line.box.max_y - line.box.min_y));
    return SDB_OK;
}

sdb_status sdb__st_clip(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0], *window = &c->g[1];
    struct geo_writer w = geo_sql_writer(c);

    TRY(sdb__geo_check_srids(g, window));
    if (geo_is_empty(window)) return SDB_OK;
    if (!geo_box_intersects(&window->box, &g->box)) return return_empty(c, g->type, out);
    if (geo_box_covers(&window->box, &g->box))
        (void)sdb__wkb_copy(&w, g->wkb, &(struct wkb_format){.srid = g->srid});
    else
        TRY(sdb__geos_build(c->env, GEO_CLIP_TO_BOX, g, window, NULL, w.to));
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}
