/* SPDX-License-Identifier: Apache-2.0 */
/* func_geo_parts.c: the ST_ functions for the vertices, rings and members of a geometry. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/geo/geometry/geo_build.h"
#include "index/geo/geometry/geos_bridge.h"
#include "index/geo/geometry/measure.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

/* Writes `count` vertices of a path, from `first` on. */
static void write_vertices(struct geo_writer *w, const struct geo_path *path, uint32_t first,
                           uint32_t count)
{
    for (uint32_t i = first; i < first + count; i++)
        for (unsigned k = 0; k < path->width; k++)
            sdb__wkb_write_double(w, path_ordinate(path, i, k));
}

/* The variant is the vertex number, unless an argument gives it. Negative ones count backwards. */
sdb_status sdb__st_point_n(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    struct geo_writer w = geo_sql_writer(c);
    struct geo_walk walk = geo_walk_begin(g);
    int number = c->variant;
    int64_t index;

    TRY(sdb__geo_sql_integer(c, 1, "the vertex number", INT32_MIN, INT32_MAX, &number));
    if ((g->type != GEO_LINESTRING && c->variant != 1) || !sdb__geo_walk_next(&walk)) return SDB_OK;
    index = number < 0 ? (int64_t)walk.path.count + number : (int64_t)number - 1;
    if (index < 0 || index >= walk.path.count) return SDB_OK;
    sdb__wkb_write_header(&w, GEO_POINT, g->ordinates, g->srid);
    write_vertices(&w, &walk.path, (uint32_t)index, 1);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

/* The shell, or with a second argument a hole. */
sdb_status sdb__st_ring_n(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    struct geo_writer w = geo_sql_writer(c);
    struct geo_walk walk = geo_walk_begin(g);
    int number = 0;

    TRY(sdb__geo_sql_integer(c, 1, "the ring number", INT32_MIN, INT32_MAX, &number));
    if (g->type != GEO_POLYGON || (c->count > 1 && number < 1)) return SDB_OK;
    for (int64_t i = 0; i <= number; i++)
        if (!sdb__geo_walk_next(&walk) && number) return SDB_OK;
    sdb__wkb_write_header(&w, GEO_LINESTRING, g->ordinates, g->srid);
    sdb__wkb_write_u32(&w, geo_is_empty(g) ? 0 : walk.path.count);
    if (!geo_is_empty(g)) write_vertices(&w, &walk.path, 0, walk.path.count);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_count(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    int64_t rings = 0;

    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);)
        rings += path_is_ring(&walk.path);
    if (c->variant == GEO_COUNT_RINGS) *out = value_int(rings);
    if (c->variant == GEO_COUNT_ORDINATES) *out = value_int(geo_width(g->ordinates));
    if (c->variant == GEO_COUNT_HOLES && g->type == GEO_POLYGON)
        *out = value_int(rings - (rings > 0));
    if (c->variant == GEO_COUNT_LINE_POINTS && g->type == GEO_LINESTRING)
        *out = value_int(g->point_count);
    return SDB_OK;
}

sdb_status sdb__st_is_closed(struct geo_call *c, struct value *out)
{
    *out = value_int(sdb__geo_is_closed(&c->g[0]));
    return SDB_OK;
}

sdb_status sdb__st_is_collection(struct geo_call *c, struct value *out)
{
    *out = value_int(c->g[0].type >= GEO_MULTIPOINT);
    return SDB_OK;
}

/* GeometryType(), whose names differ from those of ST_GeometryType(). */
sdb_status sdb__st_type_keyword(struct geo_call *c, struct value *out)
{
    char name[32];
    const int size = snprintf(name, sizeof name, "%s%s", sdb__geo_type_name(c->g[0].type),
                              c->g[0].ordinates == GEO_HAS_M ? "M" : "");

    for (char *at = name; *at; at++) *at = (char)ascii_to_upper(*at);
    return sdb__geo_sql_return(c, VALUE_TEXT, name, (size_t)size, out);
}

sdb_status sdb__st_multi(struct geo_call *c, struct value *out)
{
    struct geo_writer w = geo_sql_writer(c);

    if (c->g[0].type >= GEO_MULTIPOINT) return sdb__st_copy(c, out);
    sdb__geo_build_extract(&w, &c->g[0], (enum geo_type)c->g[0].type, NULL);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_extract(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    struct geo_writer w = geo_sql_writer(c);
    int type = 0;

    TRY(sdb__geo_sql_integer(c, 1, "the type", 0, GEO_POLYGON, &type));
    if (!type && !geo_is_empty(g)) type = GEO_POINT + g->dimension;
    if (!type || type == g->type) {
        (void)sdb__wkb_copy(&w, g->wkb, &(struct wkb_format){.srid = g->srid});
    } else if (g->type >= GEO_MULTIPOINT) {
        sdb__geo_build_extract(&w, g, (enum geo_type)type, NULL);
    } else {
        sdb__wkb_write_header(&w, (unsigned)type, g->ordinates, g->srid);
        if (type != GEO_POINT) sdb__wkb_write_u32(&w, 0);
        for (unsigned i = 0; type == GEO_POINT && i < geo_width(g->ordinates); i++)
            sdb__wkb_write_double(&w, NAN);
    }
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_points(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    struct geo_writer w = geo_sql_writer(c);

    sdb__wkb_write_header(&w, GEO_MULTIPOINT, g->ordinates, g->srid);
    sdb__wkb_write_u32(&w, g->point_count);
    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);)
        for (uint32_t i = 0; i < walk.path.count; i++) {
            sdb__wkb_write_header(&w, GEO_POINT, g->ordinates, 0);
            write_vertices(&w, &walk.path, i, 1);
        }
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_make_polygon(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    struct geo_writer w = geo_sql_writer(c);
    struct geo_walk walk = geo_walk_begin(g);

    TRY(sdb__geo_sql_expect(c, 0, GEO_LINESTRING));
    if (g->point_count < 4 || !sdb__geo_is_closed(g) || !sdb__geo_walk_next(&walk))
        return FAIL(SDB_INVALID, "the line must be closed and have at least 4 points");
    sdb__wkb_write_header(&w, GEO_POLYGON, g->ordinates, g->srid);
    sdb__wkb_write_u32(&w, 1);
    sdb__wkb_write_u32(&w, walk.path.count);
    write_vertices(&w, &walk.path, 0, walk.path.count);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

sdb_status sdb__st_same_vertices(struct geo_call *c, struct value *out)
{
    struct geo_writer w = geo_sql_writer(c);
    size_t size;

    TRY(sdb__geo_check_srids(&c->g[0], &c->g[1]));
    (void)sdb__wkb_copy(&w, c->g[0].wkb, &(struct wkb_format){0});
    size = w.to->size;
    (void)sdb__wkb_copy(&w, c->g[1].wkb, &(struct wkb_format){0});
    TRY(w.status);
    *out = value_int(w.to->size == 2 * size && memcmp(w.to->data, w.to->data + size, size) == 0);
    return SDB_OK;
}

/* ---- ST_Extent ---------------------------------------------------------------------------- */

sdb_status sdb__st_extent_step(const struct call *call, void *state,
                               const struct value *const *args, unsigned count)
{
    struct geo_extent *extent = state;
    struct geo_box *all = &extent->box;
    struct geo_call c;
    struct geometry g;

    (void)count;
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__geo_sql_begin(call, &c));
    TRY(sdb__geo_sql_blame("st_extent",
                           sdb__geo_from_value(c.env->allocator, args[0], c.scratch, &g)));
    if (geo_is_empty(&g)) return SDB_OK;
    if (!extent->has_box) *all = g.box;
    *all = (struct geo_box){geo_min(all->min_x, g.box.min_x), geo_min(all->min_y, g.box.min_y),
                            geo_max(all->max_x, g.box.max_x), geo_max(all->max_y, g.box.max_y)};
    extent->has_box = true;
    return SDB_OK;
}

sdb_status sdb__st_extent_finish(const struct call *call, void *state, struct value *out)
{
    const struct geo_extent *extent = state;
    struct geo_writer w;
    struct geo_call c;

    *out = value_null();
    if (!extent->has_box) return SDB_OK;
    TRY(sdb__geo_sql_begin(call, &c));
    w = geo_sql_writer(&c);
    sdb__wkt_write_box(&w, &extent->box);
    return geo_sql_finish(&c, &w, VALUE_TEXT, out);
}
