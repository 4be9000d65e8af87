/* SPDX-License-Identifier: Apache-2.0 */
/* func_geo.c: the table of the ST_ functions. docs/models/geo.md is their reference. */
#include "index/geo/geometry/geos_bridge.h"
#include "index/geo/geometry/measure.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

/* X(name, min arguments, max arguments, how many of them are geometries, body, variant) */
#define SCALARS(X)                                                                                 \
    X(st_point, 2, 3, 0, point, 0)                                                                 \
    X(st_makepoint, 2, 4, 0, make_point, 0)                                                        \
    X(st_makeenvelope, 4, 5, 0, make_envelope, 0)                                                  \
    X(st_makeline, 2, 2, 2, gather_pair, GEO_GATHER_LINE)                                          \
    X(st_collect, 2, 2, 2, gather_pair, GEO_GATHER_COLLECTION)                                     \
    X(st_geomfromtext, 1, 2, 0, from_text, GEO_AS_WKT)                                             \
    X(st_geomfromewkt, 1, 1, 0, from_text, GEO_AS_EWKT)                                            \
    X(st_geomfromgeojson, 1, 1, 0, from_text, GEO_AS_GEOJSON)                                      \
    X(st_geomfromwkb, 1, 2, 1, copy, 0)                                                            \
    X(st_geomfromewkb, 1, 1, 1, copy, 0)                                                           \
    X(st_setsrid, 2, 2, 1, copy, 0)                                                                \
    X(st_astext, 1, 2, 1, as_text, GEO_AS_WKT)                                                     \
    X(st_asewkt, 1, 2, 1, as_text, GEO_AS_EWKT)                                                    \
    X(st_asgeojson, 1, 2, 1, as_text, GEO_AS_GEOJSON)                                              \
    X(st_asbinary, 1, 2, 1, as_binary, GEO_AS_WKB)                                                 \
    X(st_asewkb, 1, 2, 1, as_binary, GEO_AS_EWKB)                                                  \
    X(st_x, 1, 1, 1, ordinate, GEO_ORDINATE_X)                                                     \
    X(st_y, 1, 1, 1, ordinate, GEO_ORDINATE_Y)                                                     \
    X(st_z, 1, 1, 1, ordinate, GEO_ORDINATE_Z)                                                     \
    X(st_m, 1, 1, 1, ordinate, GEO_ORDINATE_M)                                                     \
    X(st_xmin, 1, 1, 1, bound, GEO_MIN_X)                                                          \
    X(st_ymin, 1, 1, 1, bound, GEO_MIN_Y)                                                          \
    X(st_xmax, 1, 1, 1, bound, GEO_MAX_X)                                                          \
    X(st_ymax, 1, 1, 1, bound, GEO_MAX_Y)                                                          \
    X(st_srid, 1, 1, 1, property, GEO_GET_SRID)                                                    \
    X(st_npoints, 1, 1, 1, property, GEO_GET_POINTS)                                               \
    X(st_numgeometries, 1, 1, 1, property, GEO_GET_MEMBERS)                                        \
    X(st_dimension, 1, 1, 1, property, GEO_GET_DIMENSION)                                          \
    X(st_isempty, 1, 1, 1, property, GEO_GET_EMPTY)                                                \
    X(st_geometrytype, 1, 1, 1, geometry_type, 0)                                                  \
    X(st_geometryn, 2, 2, 1, geometry_n, 0)                                                        \
    X(st_envelope, 1, 1, 1, derive, GEO_MAKE_ENVELOPE)                                             \
    X(st_centroid, 1, 1, 1, derive, GEO_MAKE_CENTROID)                                             \
    X(st_force2d, 1, 1, 1, derive, GEO_MAKE_2D)                                                    \
    X(st_transform, 2, 2, 1, transform, 0)                                                         \
    X(st_geohash, 1, 2, 1, geohash, 0)                                                             \
    X(st_pointfromgeohash, 1, 2, 0, from_geohash, GEO_POINT)                                       \
    X(st_geomfromgeohash, 1, 2, 0, from_geohash, GEO_POLYGON)                                      \
    X(st_geohashneighbors, 1, 1, 0, geohash_neighbors, 0)                                          \
    X(st_intersects, 2, 2, 2, predicate, GEO_INTERSECTS)                                           \
    X(st_disjoint, 2, 2, 2, predicate, GEO_DISJOINT)                                               \
    X(st_contains, 2, 2, 2, predicate, GEO_CONTAINS)                                               \
    X(st_within, 2, 2, 2, predicate, GEO_WITHIN)                                                   \
    X(st_covers, 2, 2, 2, predicate, GEO_COVERS)                                                   \
    X(st_coveredby, 2, 2, 2, predicate, GEO_COVERED_BY)                                            \
    X(st_touches, 2, 2, 2, predicate, GEO_TOUCHES)                                                 \
    X(st_crosses, 2, 2, 2, predicate, GEO_CROSSES)                                                 \
    X(st_overlaps, 2, 2, 2, predicate, GEO_OVERLAPS)                                               \
    X(st_equals, 2, 2, 2, predicate, GEO_EQUALS)                                                   \
    X(st_relate, 2, 3, 2, relate, 0)                                                               \
    X(st_isvalid, 1, 1, 1, validity, VALUE_INT)                                                    \
    X(st_isvalidreason, 1, 1, 1, validity, VALUE_TEXT)                                             \
    X(st_distance, 2, 3, 2, distance, GEO_PLANAR)                                                  \
    X(st_distancesphere, 2, 2, 2, distance, GEO_SPHERE)                                            \
    X(st_distancespheroid, 2, 2, 2, distance, GEO_SPHEROID)                                        \
    X(st_dwithin, 3, 4, 2, dwithin, 0)                                                             \
    X(st_area, 1, 2, 1, measure, GEO_AREA)                                                         \
    X(st_length, 1, 2, 1, measure, GEO_LENGTH)                                                     \
    X(st_perimeter, 1, 2, 1, measure, GEO_PERIMETER)                                               \
    X(st_intersection, 2, 2, 2, overlay, GEO_INTERSECTION)                                         \
    X(st_union, 2, 2, 2, overlay, GEO_UNION)                                                       \
    X(st_difference, 2, 2, 2, overlay, GEO_DIFFERENCE)                                             \
    X(st_symdifference, 2, 2, 2, overlay, GEO_SYM_DIFFERENCE)                                      \
    X(st_unaryunion, 1, 1, 1, overlay, GEO_UNARY_UNION)                                            \
    X(st_convexhull, 1, 1, 1, overlay, GEO_CONVEX_HULL)                                            \
    X(st_boundary, 1, 1, 1, overlay, GEO_BOUNDARY)                                                 \
    X(st_buffer, 2, 3, 1, buffer, 0)

/* X(name, variant) */
#define AGGREGATES(X)                                                                              \
    X(st_collect, GEO_GATHER_COLLECTION)                                                           \
    X(st_makeline, GEO_GATHER_LINE)                                                                \
    X(st_union, GEO_GATHER_UNION)

#define DEFINE_SCALAR(id, min, max, geometries, body, variant)                                     \
    static_assert((max) <= GEO_ARGS_MAX, "struct geo_call holds the arguments");                   \
    static const struct geo_function id = {#id, geometries, sdb__st_##body, variant};              \
    static sdb_status id##_row(const struct call *call, const struct value *const *args,           \
                               unsigned count, struct value *out)                                  \
    {                                                                                              \
        return sdb__geo_sql_row(&(id), call, args, count, out);                                    \
    }                                                                                              \
    static sdb_status id##_batch(struct code *code, struct eval *e, const uint16_t *rows,          \
                                 unsigned count)                                                   \
    {                                                                                              \
        return sdb__geo_sql_batch(&(id), code, e, rows, count);                                    \
    }
SCALARS(DEFINE_SCALAR)

#define DEFINE_AGGREGATE(id, variant)                                                              \
    static sdb_status id##_finish(const struct call *call, void *state, struct value *out)         \
    {                                                                                              \
        return sdb__geo_sql_blame(#id, sdb__st_gather_finish(call, state, variant, out));          \
    }
AGGREGATES(DEFINE_AGGREGATE)

#define LIST_SCALAR(id, min, max, geometries, body, variant)                                       \
    {.name = #id, min, max, PURE, id##_row, .loop = id##_batch},
#define LIST_AGGREGATE(id, variant)                                                                \
    {.name = #id, 1, 1, PURE, NULL, sdb__st_gather_step, id##_finish, sizeof(struct geo_gathered)},

static const struct function geo_functions[] = {
    SCALARS(LIST_SCALAR) AGGREGATES(LIST_AGGREGATE){.name = NULL},
};

const struct sql_feature sdb__feature_geo = {
    .functions = geo_functions,
};
