/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sphere.c: distances, arcs and polygons on the sphere.
 *
 * An edge is the shorter great-circle arc between its ends. A ring divides the sphere in two. If it
 * winds round the axis, its interior is the side of the nearer pole; otherwise it is the side that
 * has neither pole. The direction of a ring does not matter.
 */
#include "engine/base/status.h"
#include "index/geo/geometry/measure.h"

/* ---- coordinates -------------------------------------------------------------------------- */

static sdb_status check_edges(const struct geometry *g)
{
    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);) {
        for (uint32_t i = 1; i < walk.path.count; i++) {
            struct geo_xy a = path_xy(&walk.path, i - 1), b = path_xy(&walk.path, i);

            if (fabs(a.y + b.y) > 1e-6 || sdb__sphere_angle(a, b) < GEO_PI - 1e-8) continue;
            return FAIL(SDB_INVALID, "an edge joins two opposite points of the globe, so its "
                        "route is undefined; add a vertex between them");
        }
    }
    return SDB_OK;
}

sdb_status sdb__sphere_check_range(uint32_t srid, const struct geo_box *box)
{
    if (srid && srid != GEO_SRID_WGS84)
        return FAIL(SDB_INVALID, "longitude and latitude (SRID 4326) are needed, but the geometry "
                    "has SRID %u; see ST_Transform(), or measure in the plane with ::geometry",
                    (unsigned)srid);
    if (box->min_y < -90 - GEO_RANGE_SLACK || box->max_y > 90 + GEO_RANGE_SLACK)
        return FAIL(SDB_INVALID, "latitude %.12g is outside -90 to 90; are the coordinates "
                    "swapped? X is the longitude and Y the latitude",
                    box->max_y > 90 ? box->max_y : box->min_y);
    if (box->min_x < -180 - GEO_RANGE_SLACK || box->max_x > 180 + GEO_RANGE_SLACK)
        return FAIL(SDB_INVALID, "longitude %.12g is outside -180 to 180",
                    box->max_x > 180 ? box->max_x : box->min_x);
    return SDB_OK;
}

sdb_status sdb__sphere_check(const struct geometry *g)
{
    const struct geo_box *box = &g->box;

    TRY(sdb__sphere_check_range(g->srid, box));
    if (box->max_x - box->min_x < 179 && box->max_y - box->min_y < 179) return SDB_OK;
    return check_edges(g);
}

void sdb__sphere_sincos(double degrees, double *out_sin, double *out_cos)
{
    int quadrant = (int)(degrees / 90 + (degrees < 0 ? -0.5 : 0.5));
    double rest = (degrees - 90.0 * quadrant) * GEO_DEGREE, s = sin(rest), c = cos(rest);

    *out_sin = quadrant & 1 ? c : s;
    *out_cos = quadrant & 1 ? 0 - s : c;
    if (quadrant & 2) {
        *out_sin = 0 - *out_sin;
        *out_cos = 0 - *out_cos;
    }
}

static double haversine(double degrees)
{
    double s = sin(degrees * (GEO_DEGREE / 2));

    return s * s;
}

static double cos_latitude(double latitude)
{
    return sin(geo_max(0, 90 - fabs(latitude)) * GEO_DEGREE);
}

double sdb__sphere_angle(struct geo_xy a, struct geo_xy b)
{
    double step = fabs(sphere_longitude_step(a.x, b.x));
    double cosines = cos_latitude(a.y) * cos_latitude(b.y);
    double h = haversine(b.y - a.y) + cosines * haversine(step);

    if (h <= 0.75) return 2 * asin(sqrt(h));
    /* The formula loses half of its digits near the antipode, so measure from there. */
    return GEO_PI - 2 * asin(sqrt(haversine(b.y + a.y) + cosines * haversine(180 - step)));
}

struct geo_vector sdb__sphere_vector(struct geo_xy position)
{
    double sin_x, cos_x, sin_y, cos_y;

    sdb__sphere_sincos(position.x, &sin_x, &cos_x);
    sdb__sphere_sincos(position.y, &sin_y, &cos_y);
    return (struct geo_vector){cos_y * cos_x, cos_y * sin_x, sin_y};
}

struct geo_xy sdb__sphere_position(struct geo_vector v)
{
    return (struct geo_xy){atan2(v.y, v.x) / GEO_DEGREE,
                           atan2(v.z, geo_hypot(v.x, v.y)) / GEO_DEGREE};
}

/* ---- arcs --------------------------------------------------------------------------------- */

static double dot(struct geo_vector a, struct geo_vector b)
{
    return a.x * b.x + a.y * b.y + a.z * b.z;
}

static struct geo_vector cross(struct geo_vector a, struct geo_vector b)
{
    return (struct geo_vector){a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x};
}

/* s * a + t * b */
static struct geo_vector combine(double s, struct geo_vector a, double t, struct geo_vector b)
{
    return (struct geo_vector){s * a.x + t * b.x, s * a.y + t * b.y, s * a.z + t * b.z};
}

/* Returns the zero vector if `v` is too short to have a direction. */
static struct geo_vector normalize(struct geo_vector v)
{
    double square = dot(v, v);

    return combine(square > 1e-280 ? 1 / sqrt(square) : 0, v, 0, v);
}

/* The unit normal of an arc's plane. (a + b) x (b - a) stays accurate for very short arcs. */
static struct geo_vector normal_of(const struct geo_vector arc[2])
{
    return normalize(cross(combine(1, arc[0], 1, arc[1]), combine(-1, arc[0], 1, arc[1])));
}

static double chord(struct geo_vector a, struct geo_vector b)
{
    struct geo_vector difference = combine(1, a, -1, b);

    return sqrt(dot(difference, difference));
}

/* Whether the projection of p on the arc's great circle falls strictly between its ends. */
static bool is_beside(struct geo_vector p, const struct geo_vector arc[2], struct geo_vector normal)
{
    return dot(cross(normal, arc[0]), combine(1, p, -1, arc[0])) > 0 &&
           dot(cross(arc[1], normal), combine(1, p, -1, arc[1])) > 0 &&
           dot(p, combine(1, arc[0], 1, arc[1])) > 0;
}

static struct geo_vector closest_on_arc(struct geo_vector p, const struct geo_vector arc[2],
                                        struct geo_vector normal)
{
    if (is_beside(p, arc, normal)) {
        double height = dot(normal, p);

        if (height == 0) return p;
        /* From the pole of the great circle all of the arc is equally far. */
        if (fabs(height) < 1 - 1e-15) return normalize(combine(1, p, -height, normal));
    }
    return chord(p, arc[0]) <= chord(p, arc[1]) ? arc[0] : arc[1];
}

static void consider(struct geo_closest *best, struct geo_vector a, struct geo_vector b)
{
    double distance = chord(a, b);

    if (distance < best->distance) *best = (struct geo_closest){a, b, distance};
}

void sdb__sphere_arcs_closest(const struct geo_vector a[2], const struct geo_vector b[2],
                              struct geo_closest *best)
{
    bool a_is_point = chord(a[0], a[1]) == 0, b_is_point = chord(b[0], b[1]) == 0;
    struct geo_vector normal_a, normal_b;
    double height0, height1;

    if (a_is_point) {
        consider(best, a[0], closest_on_arc(a[0], b, normal_of(b)));
        return;
    }
    normal_a = normal_of(a);
    consider(best, closest_on_arc(b[0], a, normal_a), b[0]);
    if (b_is_point) return;
    normal_b = normal_of(b);
    consider(best, closest_on_arc(b[1], a, normal_a), b[1]);
    consider(best, a[0], closest_on_arc(a[0], b, normal_b));
    consider(best, a[1], closest_on_arc(a[1], b, normal_b));
    height0 = dot(normal_a, b[0]);
    height1 = dot(normal_a, b[1]);
    if (height0 * height1 < 0) { /* b passes through the plane of a */
        double share = height0 / (height0 - height1);
        struct geo_vector through = normalize(combine(1 - share, b[0], share, b[1]));

        if (is_beside(through, a, normal_a)) consider(best, through, through);
    }
}

/* ---- polygons ----------------------------------------------------------------------------- */

double sdb__sphere_edge_area(struct geo_xy a, struct geo_xy b)
{
    double tan_a = tan(a.y * (GEO_DEGREE / 2)), tan_b = tan(b.y * (GEO_DEGREE / 2)), s, c;

    sdb__sphere_sincos(sphere_longitude_step(a.x, b.x) / 2, &s, &c);
    return 2 * atan2(s * (tan_a + tan_b), c * (1 + tan_a * tan_b));
}

int sdb__sphere_ring_pole(const struct geo_path *ring)
{
    double turn = 0, area = 0;

    for (uint32_t i = 1; i < ring->count; i++)
        turn += sphere_longitude_step(path_xy(ring, i - 1).x, path_xy(ring, i).x);
    if (lround(turn / 360) % 2 == 0) return 0;
    for (uint32_t i = 1; i < ring->count; i++)
        area += sdb__sphere_edge_area(path_xy(ring, i - 1), path_xy(ring, i));
    return (area < 0) == (turn < 0) ? 1 : -1;
}

bool sdb__sphere_passes_north(struct geo_xy p, struct geo_xy a, struct geo_xy b)
{
    double step = sphere_longitude_step(a.x, b.x);
    bool wraps = step != b.x - a.x;
    struct geo_vector arc[2];

    if (((a.x > p.x) != (b.x > p.x)) == wraps) return false;
    if (fabs(a.y) >= 90 || fabs(b.y) >= 90 || fabs(step) == 180) return a.y + b.y > 0;
    arc[0] = sdb__sphere_vector(a);
    arc[1] = sdb__sphere_vector(b);
    return (dot(normal_of(arc), sdb__sphere_vector(p)) < 0) == (step > 0);
}

bool sdb__sphere_contains(const struct geometry *g, struct geo_xy p)
{
    bool odd = false, may_wind = g->box.max_x - g->box.min_x >= 180;

    /* On the antimeridian, vertices at 180 and -180 would fall on different sides of p. */
    p.x = geo_max(-180 + 2 * GEO_RANGE_SLACK, geo_min(p.x, 180 - 2 * GEO_RANGE_SLACK));
    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);) {
        const struct geo_path *ring = &walk.path;

        if (odd && ring->kind != PATH_HOLE) return true;
        if (!path_is_ring(ring)) continue;
        odd ^= may_wind && sdb__sphere_ring_pole(ring) > 0;
        for (uint32_t i = 1; i < ring->count; i++)
            odd ^= sdb__sphere_passes_north(p, path_xy(ring, i - 1), path_xy(ring, i));
    }
    return odd;
}
