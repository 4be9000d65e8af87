/* SPDX-License-Identifier: Apache-2.0 */
/* measure.h: computational geometry in the plane, on the sphere and on the WGS84 ellipsoid. */
#ifndef SDB_INDEX_GEO_MEASURE_H
#define SDB_INDEX_GEO_MEASURE_H

#include <math.h>

#include "index/geo/geometry/wkb.h"

#define GEO_PI 3.14159265358979323846
#define GEO_DEGREE (GEO_PI / 180)

#define WGS84_A 6378137.0                      /* equatorial radius, in metres */
#define WGS84_F (1 / 298.257223563)            /* flattening */
#define WGS84_B (WGS84_A * (1 - WGS84_F))      /* polar radius */
#define SPHERE_RADIUS ((2 * WGS84_A + WGS84_B) / 3)
/*
 * The smallest and largest radius of curvature. A distance on the ellipsoid lies between these two
 * multiples of the angle between the same coordinates on a sphere.
 */
#define WGS84_RADIUS_MIN (WGS84_B * WGS84_B / WGS84_A)
#define WGS84_RADIUS_MAX (WGS84_A * WGS84_A / WGS84_B)

/* Degrees by which a longitude or latitude may exceed its range, as rounded data often does. */
#define GEO_RANGE_SLACK 1e-9

/* Unlike fmin() and fmax(), these compile to one instruction. */
static inline double geo_min(double a, double b) { return a < b ? a : b; }
static inline double geo_max(double a, double b) { return a > b ? a : b; }

/* Counts `steps` of work, and polls for cancellation now and then. */
SDB_MUST_USE static inline sdb_status geo_poll(struct geo_env *env, uint32_t steps)
{
    enum { POLL_STEPS = 1 << 16 };

    env->work += steps;
    if (env->work < POLL_STEPS) return SDB_OK;
    env->work = 0;
    return env->check ? env->check(env->context) : SDB_OK;
}

/* ---- the plane (planar.c) ----------------------------------------------------------------- */

/* hypot(), but faster where the squares neither overflow nor underflow. */
static inline double geo_hypot(double x, double y)
{
    double square = x * x + y * y;

    if (square > 1e-280 && square < 1e280) return sqrt(square);
    return x == 0 && y == 0 ? 0 : hypot(x, y);
}

static inline double geo_box_distance(const struct geo_box *a, const struct geo_box *b)
{
    return geo_hypot(geo_max(0, geo_max(a->min_x - b->max_x, b->min_x - a->max_x)),
                     geo_max(0, geo_max(a->min_y - b->max_y, b->min_y - a->max_y)));
}

/* The exact side of c from the line a to b: 1 left, -1 right, 0 on it. */
int sdb__planar_orientation(struct geo_xy a, struct geo_xy b, struct geo_xy c);
/* Exact. A segment may be a single point. */
bool sdb__planar_segments_meet(struct geo_xy a, struct geo_xy b, struct geo_xy c, struct geo_xy d);
double sdb__planar_segment_distance(struct geo_xy p, struct geo_xy a, struct geo_xy b);

enum geo_location { GEO_OUTSIDE, GEO_ON_PATH /* on a point, line or ring */, GEO_INSIDE };

/*
 * Relates p to one edge: GEO_ON_PATH if p lies on it, GEO_INSIDE if the ray from p towards +X
 * crosses it. An edge owns its lower end only, so that a ray through a vertex counts once.
 */
static inline enum geo_location planar_crossing(struct geo_xy p, struct geo_xy a, struct geo_xy b)
{
    int side;

    if (geo_max(a.y, b.y) < p.y || geo_min(a.y, b.y) > p.y || geo_max(a.x, b.x) < p.x)
        return GEO_OUTSIDE;
    side = sdb__planar_orientation(a, b, p);
    if (!side) return geo_min(a.x, b.x) <= p.x ? GEO_ON_PATH : GEO_OUTSIDE;
    return (a.y > p.y) != (b.y > p.y) && (side > 0) == (b.y > a.y) ? GEO_INSIDE : GEO_OUTSIDE;
}

/* Locates a point by scanning every edge. Each polygon follows the even-odd rule. */
enum geo_location sdb__planar_locate(const struct geometry *g, struct geo_xy p);
/* Whether it is a polygon that fills its box. */
bool sdb__planar_is_rectangle(const struct geometry *g);
double sdb__planar_ring_area(const struct geo_path *ring);
/* The centre of mass of the highest dimension that has any. `g` must not be empty. */
struct geo_xy sdb__planar_centroid(const struct geometry *g);

/* ---- the sphere (sphere.c); positions are (longitude, latitude) in degrees ---------------- */

struct geo_vector {
    double x, y, z;
};

/* SDB_INVALID unless the SRID and the coordinates suit longitude and latitude. */
SDB_MUST_USE sdb_status sdb__sphere_check_range(uint32_t srid, const struct geo_box *box);
/* The same, and no edge may join antipodes. */
SDB_MUST_USE sdb_status sdb__sphere_check(const struct geometry *g);
/* Exact at multiples of 90 degrees. */
void sdb__sphere_sincos(double degrees, double *out_sin, double *out_cos);

/* The change of longitude the short way round, from -180 to 180. */
static inline double sphere_longitude_step(double from, double to)
{
    double step = to - from;

    return step > 180 ? step - 360 : step < -180 ? step + 360 : step;
}

/* The angle between two positions in radians, by the haversine formula. */
double sdb__sphere_angle(struct geo_xy a, struct geo_xy b);
struct geo_vector sdb__sphere_vector(struct geo_xy position);
struct geo_xy sdb__sphere_position(struct geo_vector v);

/* The closest points found so far, and the distance between them (a chord, on the sphere). */
struct geo_closest {
    struct geo_vector a, b;
    double distance;
};

/* Improves *best with the closest points of two arcs of unit vectors; either may be a point. */
void sdb__sphere_arcs_closest(const struct geo_vector a[2], const struct geo_vector b[2],
                              struct geo_closest *best);
/* 1 or -1 if a ring encloses the north or south pole, else 0. */
int sdb__sphere_ring_pole(const struct geo_path *ring);
/* Whether an edge crosses the meridian of p, north of p. An edge owns its western end only. */
bool sdb__sphere_passes_north(struct geo_xy p, struct geo_xy a, struct geo_xy b);
/* Whether a polygon of `g` contains p. On the boundary either answer is possible. */
bool sdb__sphere_contains(const struct geometry *g, struct geo_xy p);
/* The area between an edge and the equator on the unit sphere; positive eastwards in the north. */
double sdb__sphere_edge_area(struct geo_xy a, struct geo_xy b);

/* ---- the ellipsoid (geodesic.c) ----------------------------------------------------------- */

/* The length of the shortest path in metres. */
double sdb__geodesic_distance(struct geo_xy a, struct geo_xy b);
/* As sdb__sphere_edge_area(), in square metres. */
double sdb__geodesic_edge_area(struct geo_xy a, struct geo_xy b);
/* The radius of the sphere that has the ellipsoid's area, squared. */
double sdb__geodesic_authalic_square(void);

/* ---- whole geometries (geo_measure.c) ----------------------------------------------------- */

enum geo_quantity { GEO_AREA, GEO_LENGTH /* of lines */, GEO_PERIMETER /* of polygons */ };

SDB_MUST_USE sdb_status sdb__geo_measure(struct geo_env *env, const struct geometry *g,
                                         enum geo_quantity quantity, enum geo_metric metric,
                                         double *out);

#endif
