/* SPDX-License-Identifier: Apache-2.0 */
/* func_geo_hulls.c: ST_ConcaveHull and ST_MinimumBoundingCircle. */
#include "engine/base/status.h"
#include "index/geo/geometry/geo_build.h"
#include "index/geo/geometry/geos_bridge.h"
#include "index/geo/geometry/measure.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

/* GEOS triangulates polygons in quadratic time, and cannot be interrupted meanwhile. */
enum { HULL_POLYGON_VERTICES_MAX = 10000 };
enum { CIRCLE_QUADRANT_SEGMENTS = 48 };

/* GEOS assumes valid polygons, none of them empty. */
static sdb_status prepare_hull_polygons(const struct geo_call *c, struct geometry *out)
{
    struct geo_writer w = geo_sql_writer(c);
    char reason[GEO_REASON_MAX];
    struct value copy;
    bool is_valid;

    if (c->g[0].point_count > HULL_POLYGON_VERTICES_MAX)
        return FAIL(SDB_LIMIT, "polygons may have at most %d vertices; see ST_Simplify() and "
                    "ST_Points()", HULL_POLYGON_VERTICES_MAX);
    TRY(sdb__geos_validate(c->env, &c->g[0], &is_valid, reason));
    if (!is_valid) return FAIL(SDB_INVALID, "the polygon is invalid: %s", reason);
    if (c->g[0].type == GEO_POLYGON) return SDB_OK;
    sdb__geo_build_extract(&w, &c->g[0], GEO_POLYGON, NULL);
    TRY(geo_sql_finish(c, &w, VALUE_BLOB, &copy));
    return sdb__geo_view(copy.data, copy.size, out);
}

sdb_status sdb__st_concave_hull(struct geo_call *c, struct value *out)
{
    struct geo_buffer_style style = {0};
    struct geometry g = c->g[0];
    int has_holes = 0;

    TRY(sdb__geo_sql_number(c, 1, &style.radius));
    if (style.radius < 0 || style.radius > 1)
        return FAIL(SDB_INVALID, "the ratio must be between 0 and 1");
    TRY(sdb__geo_sql_integer(c, 2, "allow_holes", 0, 1, &has_holes));
    if (g.type == GEO_POLYGON || g.type == GEO_MULTIPOLYGON) TRY(prepare_hull_polygons(c, &g));
    TRY(sdb__geos_build(c->env, has_holes ? GEO_CONCAVE_HULL_WITH_HOLES : GEO_CONCAVE_HULL, &g,
                        NULL, &style, c->scratch));
    return sdb__geo_sql_return(c, VALUE_BLOB, c->scratch->data, c->scratch->size, out);
}

static double farthest_vertex(const struct geometry *g, struct geo_xy from)
{
    double distance = 0;

    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);)
        for (uint32_t i = 0; i < walk.path.count; i++) {
            const struct geo_xy vertex = path_xy(&walk.path, i);

            distance = geo_max(distance, hypot(vertex.x - from.x, vertex.y - from.y));
        }
    return distance;
}

/* The polygon's edges touch the circle from outside, so that it covers the geometry. */
sdb_status sdb__st_bounding_circle(struct geo_call *c, struct value *out)
{
    const struct geo_box *box = &c->g[0].box;
    struct geo_writer w = geo_sql_writer(c);
    int segments = CIRCLE_QUADRANT_SEGMENTS;
    struct geometry point;
    struct geo_xy center;
    double radius;

    TRY(sdb__geo_sql_integer(c, 1, "the segments per quarter circle", 1, GEO_QUADRANT_SEGMENTS_MAX,
                             &segments));
    segments *= 4;
    /* GEOS finds no circle for less than two distinct points. */
    if (box->min_x >= box->max_x && box->min_y >= box->max_y) {
        sdb__geo_build_centroid(&w, &c->g[0]);
        return geo_sql_finish(c, &w, VALUE_BLOB, out);
    }
    TRY(sdb__geos_build(c->env, GEO_BOUNDING_CIRCLE_CENTER, &c->g[0], NULL, NULL, c->scratch));
    TRY(sdb__geo_view(c->scratch->data, c->scratch->size, &point));
    center = (struct geo_xy){point.box.min_x, point.box.min_y};
    radius = farthest_vertex(&c->g[0], center) / cos(M_PI / segments);
    if (!isfinite(fabs(center.x) + fabs(center.y) + radius))
        return FAIL(SDB_INVALID, "a coordinate is not finite");
    w = geo_sql_writer(c);
    sdb__wkb_write_header(&w, GEO_POLYGON, 0, c->g[0].srid);
    sdb__wkb_write_u32(&w, 1);
    sdb__wkb_write_u32(&w, (uint32_t)segments + 1);
    for (int i = 0; i <= segments; i++) {
        const double azimuth = 2 * M_PI / segments * (i % segments);

        sdb__wkb_write_double(&w, center.x + radius * sin(azimuth));
        sdb__wkb_write_double(&w, center.y + radius * cos(azimuth));
    }
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}
