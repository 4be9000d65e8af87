/* SPDX-License-Identifier: Apache-2.0 */
/*
 * planar.c: orientation, point location, area and centroid in the plane.
 *
 * Every yes-or-no answer rests on the orientation test, which is exact: a floating-point
 * determinant with an error bound, then expansion arithmetic if the sign is in doubt (Shewchuk,
 * "Adaptive Precision Floating-Point Arithmetic and Fast Robust Geometric Predicates", 1997).
 */
#include "engine/base/mutant.h"
#include "index/geo/geometry/measure.h"

/* A sum of doubles that do not overlap, in order of magnitude. */
struct expansion {
    double terms[12];
    unsigned count;
};

static void expansion_add(struct expansion *e, double value)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < e->count; i++) {
        double term = e->terms[i], sum = value + term, part = sum - value;
        double error = (value - (sum - part)) + (term - part);

        if (error != 0) e->terms[kept++] = error;
        value = sum;
    }
    if (value != 0) e->terms[kept++] = value;
    e->count = kept;
}

static void expansion_add_product(struct expansion *e, double a, double b)
{
    volatile double product = a * b; /* volatile: it must not be fused into an addition */

    expansion_add(e, fma(a, b, -product));
    expansion_add(e, product);
}

/* Scales by a power of two, so that products neither overflow nor lose their low half. */
static void rescale(double v[3])
{
    int exponent;

    (void)frexp(geo_max(fabs(v[0]), geo_max(fabs(v[1]), fabs(v[2]))), &exponent);
    for (unsigned i = 0; i < 3; i++) v[i] = ldexp(v[i], 500 - exponent);
}

static int exact_orientation(struct geo_xy a, struct geo_xy b, struct geo_xy c)
{
    double x[3] = {a.x, b.x, c.x}, y[3] = {a.y, b.y, c.y};
    struct expansion sum = {.count = 0};

    if ((a.x == c.x || b.y == c.y) && (a.y == c.y || b.x == c.x)) return 0;
    rescale(x);
    rescale(y);
    for (unsigned i = 0; i < 3; i++) {
        expansion_add_product(&sum, x[i], y[(i + 1) % 3]);
        expansion_add_product(&sum, -y[i], x[(i + 1) % 3]);
    }
    return !sum.count ? 0 : sum.terms[sum.count - 1] > 0 ? 1 : -1;
}

int sdb__planar_orientation(struct geo_xy a, struct geo_xy b, struct geo_xy c)
{
    double left = (a.x - c.x) * (b.y - c.y), right = (a.y - c.y) * (b.x - c.x);
    double determinant = left - right, error = 4e-16 * (fabs(left) + fabs(right)) + 1e-300;

    if (MUTANT(geo_orientation_inexact)) return (determinant > 0) - (determinant < 0);
    if (determinant > error) return 1;
    if (determinant < -error) return -1;
    return exact_orientation(a, b, c); /* also after an overflow, which fails both tests */
}

bool sdb__planar_segments_meet(struct geo_xy a, struct geo_xy b, struct geo_xy c, struct geo_xy d)
{
    if (geo_max(a.x, b.x) < geo_min(c.x, d.x) || geo_max(c.x, d.x) < geo_min(a.x, b.x) ||
        geo_max(a.y, b.y) < geo_min(c.y, d.y) || geo_max(c.y, d.y) < geo_min(a.y, b.y))
        return false;
    return sdb__planar_orientation(a, b, c) * sdb__planar_orientation(a, b, d) <= 0 &&
           sdb__planar_orientation(c, d, a) * sdb__planar_orientation(c, d, b) <= 0;
}

double sdb__planar_segment_distance(struct geo_xy p, struct geo_xy a, struct geo_xy b)
{
    double length = geo_hypot(b.x - a.x, b.y - a.y), ux, uy;

    if (length == 0) return geo_hypot(p.x - a.x, p.y - a.y);
    ux = (b.x - a.x) / length;
    uy = (b.y - a.y) / length;
    if (!((p.x - a.x) * ux + (p.y - a.y) * uy > 0)) return geo_hypot(p.x - a.x, p.y - a.y);
    if (!((p.x - b.x) * ux + (p.y - b.y) * uy < 0)) return geo_hypot(p.x - b.x, p.y - b.y);
    return fabs((p.x - a.x) * uy - (p.y - a.y) * ux);
}

enum geo_location sdb__planar_locate(const struct geometry *g, struct geo_xy p)
{
    bool inside = false, odd = false;

    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);) {
        const struct geo_path *path = &walk.path;
        struct geo_xy a = path_xy(path, 0);

        if (a.x == p.x && a.y == p.y) return GEO_ON_PATH;
        if (path->kind != PATH_HOLE) {
            inside |= odd;
            odd = false;
        }
        for (uint32_t i = 1; i < path->count; i++) {
            struct geo_xy b = path_xy(path, i);
            enum geo_location crossing = planar_crossing(p, a, b);

            if (crossing == GEO_ON_PATH) return GEO_ON_PATH;
            odd ^= crossing == GEO_INSIDE && path_is_ring(path);
            a = b;
        }
    }
    return inside || odd ? GEO_INSIDE : GEO_OUTSIDE;
}

bool sdb__planar_is_rectangle(const struct geometry *g)
{
    struct geo_walk walk = geo_walk_begin(g);
    unsigned corners = 0;

    if (g->type != GEO_POLYGON || g->point_count != 5 || !sdb__geo_walk_next(&walk)) return false;
    for (uint32_t i = 0; i < 4; i++) {
        struct geo_xy p = path_xy(&walk.path, i), next = path_xy(&walk.path, i + 1);

        if ((p.x != g->box.min_x && p.x != g->box.max_x) ||
            (p.y != g->box.min_y && p.y != g->box.max_y) || (p.x != next.x && p.y != next.y))
            return false;
        corners |= 1U << ((p.x == g->box.max_x) * 2 + (p.y == g->box.max_y));
    }
    return corners == 15;
}

/* A weighted sum of positions. */
struct moment {
    double x, y, weight;
};

static void moment_add(struct moment *m, double x, double y, double weight)
{
    m->x += x * weight;
    m->y += y * weight;
    m->weight += weight;
}

/* Sums the triangles from the first vertex, relative to it. The weight is twice the signed area. */
static struct moment ring_moment(const struct geo_path *ring)
{
    struct geo_xy origin = path_xy(ring, 0), a = {0, 0};
    struct moment m = {0};

    for (uint32_t i = 1; i + 1 < ring->count; i++) {
        struct geo_xy b = path_xy(ring, i);

        b = (struct geo_xy){b.x - origin.x, b.y - origin.y};
        moment_add(&m, a.x + b.x, a.y + b.y, a.x * b.y - a.y * b.x);
        a = b;
    }
    return m;
}

double sdb__planar_ring_area(const struct geo_path *ring)
{
    return fabs(ring_moment(ring).weight) / 2;
}

struct geo_xy sdb__planar_centroid(const struct geometry *g)
{
    struct moment areas = {0}, lines = {0}, points = {0};

    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);) {
        const struct geo_path *path = &walk.path;
        struct geo_xy a = path_xy(path, 0);

        if (path_is_ring(path)) {
            struct moment ring = ring_moment(path);
            double sign = (ring.weight < 0) == (path->kind == PATH_SHELL) ? -1 : 1;

            areas.x += sign * (ring.x + 3 * a.x * ring.weight);
            areas.y += sign * (ring.y + 3 * a.y * ring.weight);
            areas.weight += sign * 3 * ring.weight;
        }
        moment_add(&points, a.x, a.y, 1);
        for (uint32_t i = 1; i < path->count; i++) {
            struct geo_xy b = path_xy(path, i);

            moment_add(&lines, (a.x + b.x) / 2, (a.y + b.y) / 2, geo_hypot(b.x - a.x, b.y - a.y));
            a = b;
        }
    }
    if (areas.weight == 0) areas = lines.weight == 0 ? points : lines;
    return (struct geo_xy){areas.x / areas.weight + 0.0, areas.y / areas.weight + 0.0};
}
