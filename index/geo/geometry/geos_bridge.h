/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geos_bridge.h: the operations that sdb leaves to GEOS, and the state of a prepared geometry.
 *
 * The GEOS C library is loaded on first use. If it is absent, or sdb was built without it, these
 * calls fail with SDB_INVALID and a message that names the package. GEOS allocates with its own
 * allocator, outside sdb's memory budgets.
 */
#ifndef SDB_INDEX_GEO_GEOS_BRIDGE_H
#define SDB_INDEX_GEO_GEOS_BRIDGE_H

#include "index/geo/geometry/geometry.h"

/* Each member is built when it is first needed. */
struct geo_prepared {
    struct edge_tree *trees[2]; /* in the plane, on the sphere */
    bool is_on_globe;           /* it has passed sdb__sphere_check() */
    struct GEOSGeom_t *geos;
    const struct GEOSPrepGeom_t *geos_prepared;
};

void sdb__geos_unprepare(struct geo_env *env, struct geo_prepared *prepared);

/* SDB_INVALID if two geometries have different SRIDs, neither of which is 0. */
SDB_MUST_USE sdb_status sdb__geo_check_srids(const struct geometry *a, const struct geometry *b);

/* Any predicate but GEO_INTERSECTS and GEO_DISJOINT. */
SDB_MUST_USE sdb_status sdb__geos_test(struct geo_env *env, enum geo_predicate predicate,
                                       const struct geometry *a, const struct geometry *b,
                                       bool *out);
/* The DE-9IM matrix: 9 characters and a NUL. */
SDB_MUST_USE sdb_status sdb__geos_relate(struct geo_env *env, const struct geometry *a,
                                         const struct geometry *b, char out[10]);

enum { GEO_REASON_MAX = 160 };
/* OGC validity, and GEOS's description of the first defect or "Valid Geometry". */
SDB_MUST_USE sdb_status sdb__geos_validate(struct geo_env *env, const struct geometry *g,
                                           bool *out_valid, char out_reason[GEO_REASON_MAX]);

enum geo_operation {
    GEO_INTERSECTION, GEO_UNION, GEO_DIFFERENCE, GEO_SYM_DIFFERENCE, /* of two geometries */
    GEO_SNAP, GEO_INTERSECTION_ON_GRID /* of integers */, GEO_CLIP_TO_BOX /* of the second */,
    GEO_UNARY_UNION, GEO_CONVEX_HULL, GEO_BOUNDARY, GEO_MAKE_VALID, GEO_SIMPLIFY_TOPOLOGY,
    GEO_LINE_MERGE, GEO_NODE, GEO_BUILD_AREA, GEO_POLYGONIZE, GEO_NORMALIZE, GEO_REDUCE_PRECISION,
    GEO_DELAUNAY, GEO_CONCAVE_HULL, GEO_CONCAVE_HULL_WITH_HOLES, /* the radius is the ratio */
    /* The results of the rest have only X and Y. */
    GEO_BUFFER, GEO_OFFSET_CURVE, GEO_POINT_ON_SURFACE, GEO_ORIENTED_ENVELOPE, GEO_VORONOI,
    GEO_VORONOI_LINES, GEO_CLEARANCE_LINE, GEO_BOUNDING_CIRCLE_CENTER,
    GEO_SHORTEST_LINE /* of two geometries */
};

enum { GEO_QUADRANT_SEGMENTS_MAX = 1000 };
enum geo_cap { GEO_CAP_ROUND = 1, GEO_CAP_FLAT, GEO_CAP_SQUARE };
enum geo_join { GEO_JOIN_ROUND = 1, GEO_JOIN_MITRE, GEO_JOIN_BEVEL };

struct geo_buffer_style {
    double radius, mitre_limit;
    int quadrant_segments;
    enum geo_cap cap;
    enum geo_join join;
};

/*
 * Overwrites `out` with the EWKB of the result. `b` is NULL for an operation on one geometry, and
 * `style` may be NULL for one without a distance, which is style->radius. The operations before
 * GEO_BUFFER keep Z and refuse M, which GEOS would drop.
 */
SDB_MUST_USE sdb_status sdb__geos_build(struct geo_env *env, enum geo_operation operation,
                                        const struct geometry *a, const struct geometry *b,
                                        const struct geo_buffer_style *style, struct buffer *out);

enum geo_number { GEO_HAUSDORFF, GEO_FRECHET, GEO_LINE_FRACTION, GEO_IS_SIMPLE /* 1 or 0 */ };

/* The geometries must not be empty. `b` is NULL for GEO_IS_SIMPLE. */
SDB_MUST_USE sdb_status sdb__geos_number(struct geo_env *env, enum geo_number number,
                                         const struct geometry *a, const struct geometry *b,
                                         double *out);

#endif
