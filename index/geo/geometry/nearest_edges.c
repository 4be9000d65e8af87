/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nearest_edges.c: see nearest_edges.h.
 *
 * GEOS cannot be interrupted in this search. Where several pairs are equally near, the result must
 * still be the one that GEOS chooses: the first in the order of the vertices, with lines before
 * points. An index, such as an edge tree or a prepared geometry, would find another one.
 * Rounding also decides ties, so the formulas here round as GEOS does, unlike those of planar.c.
 */
#include "index/geo/geometry/nearest_edges.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/geo/geometry/edge_tree.h"

struct boxed_path {
    struct geo_path path;
    struct geo_box box;
};

struct edge_search {
    struct geo_env *env;
    struct geo_edge *best;
    double distance;
    struct buffer paths; /* scratch: struct boxed_path */
};

static struct geo_edge path_edge(const struct geo_path *path, uint32_t i)
{
    const uint32_t step = path->count > 1;

    return (struct geo_edge){{path_xy(path, i), path_xy(path, i + step)}, 1 + step};
}

static uint32_t path_edge_count(const struct geo_path *path)
{
    return path->count - (path->count > 1);
}

static struct geo_box box_with(struct geo_box box, struct geo_xy p)
{
    return (struct geo_box){.min_x = geo_min(box.min_x, p.x), .max_x = geo_max(box.max_x, p.x),
                            .min_y = geo_min(box.min_y, p.y), .max_y = geo_max(box.max_y, p.y)};
}

static struct geo_box edge_box(struct geo_edge edge)
{
    const struct geo_xy p = edge.ends[0];

    return box_with((struct geo_box){.min_x = p.x, .max_x = p.x, .min_y = p.y, .max_y = p.y},
                    edge.ends[1]);
}

static struct geo_box path_box(const struct geo_path *path)
{
    struct geo_box box = edge_box(path_edge(path, 0));

    for (uint32_t i = 2; i < path->count; i++) box = box_with(box, path_xy(path, i));
    return box;
}

static double interval_gap(double a_min, double a_max, double b_min, double b_max)
{
    const double span = geo_max(a_max, b_max) - geo_min(a_min, b_min);

    return geo_max(0, span - (a_max - a_min) - (b_max - b_min));
}

static double squared_gap(struct geo_box a, struct geo_box b)
{
    const double x = interval_gap(a.min_x, a.max_x, b.min_x, b.max_x);
    const double y = interval_gap(a.min_y, a.max_y, b.min_y, b.max_y);

    return x * x + y * y;
}

static bool is_too_far(const struct edge_search *s, struct geo_box a, struct geo_box b)
{
    return squared_gap(a, b) > s->distance * s->distance;
}

static bool edges_cross(struct geo_edge a, struct geo_edge b)
{
    const struct geo_box a_box = edge_box(a), b_box = edge_box(b);
    const struct geo_xy u = {a.ends[1].x - a.ends[0].x, a.ends[1].y - a.ends[0].y};
    const struct geo_xy v = {b.ends[1].x - b.ends[0].x, b.ends[1].y - b.ends[0].y};
    const struct geo_xy w = {a.ends[0].x - b.ends[0].x, a.ends[0].y - b.ends[0].y};
    const double cross = u.x * v.y - u.y * v.x;

    if (cross == 0 || geo_box_distance(&a_box, &b_box) > 0) return false;
    const double on_a = (w.y * v.x - w.x * v.y) / cross, on_b = (w.y * u.x - w.x * u.y) / cross;

    return on_a >= 0 && on_a <= 1 && on_b >= 0 && on_b <= 1;
}

static bool has_no_length(const struct geo_xy ends[2])
{
    return ends[0].x == ends[1].x && ends[0].y == ends[1].y;
}

static double distance_to_edge(struct geo_xy p, const struct geo_xy ends[2])
{
    const double x = p.x - ends[0].x, y = p.y - ends[0].y;
    const double dx = ends[1].x - ends[0].x, dy = ends[1].y - ends[0].y;
    const double along = x * dx + y * dy, square = dx * dx + dy * dy;

    if (along <= 0) return geo_hypot(x, y);
    if (along >= square) return geo_hypot(p.x - ends[1].x, p.y - ends[1].y);
    return fabs((x * dy - y * dx) / square) * sqrt(square);
}

static void compare_edges(struct edge_search *s, struct geo_edge a, struct geo_edge b)
{
    const struct geo_xy *p = a.ends, *q = b.ends;
    double distance = 0;

    if (has_no_length(p)) distance = distance_to_edge(p[0], q);
    else if (has_no_length(q)) distance = distance_to_edge(q[0], p);
    else if (!edges_cross(a, b))
        distance = geo_min(geo_min(distance_to_edge(p[0], q), distance_to_edge(p[1], q)),
                           geo_min(distance_to_edge(q[0], p), distance_to_edge(q[1], p)));
    if (!(distance < s->distance)) return;
    s->distance = distance;
    s->best[0] = a;
    s->best[1] = b;
}

static sdb_status compare_paths(struct edge_search *s, const struct geo_path *a,
                                const struct geo_path *b, struct geo_box b_box)
{
    for (uint32_t i = 0; i < path_edge_count(a) && s->distance > 0; i++) {
        const struct geo_edge edge = path_edge(a, i);
        const struct geo_box box = edge_box(edge);

        if (b->count > 1 && is_too_far(s, box, b_box)) continue;
        for (uint32_t k = 0; k < path_edge_count(b); k++) {
            const struct geo_edge other = path_edge(b, k);

            if (b->count == 1 || !is_too_far(s, box, edge_box(other)))
                compare_edges(s, edge, other);
        }
        TRY(geo_poll(s->env, b->count));
    }
    return geo_poll(s->env, a->count);
}

/* Compares the points or else the lines of `a` with the points or else the lines of `b`. */
static sdb_status compare_parts(struct edge_search *s, const struct geometry *a, bool a_points,
                                const struct geometry *b, bool b_points)
{
    s->paths.size = 0;
    for (struct geo_walk q = geo_walk_begin(b); s->distance > 0 && sdb__geo_walk_next(&q);) {
        if ((q.path.kind == PATH_POINT) != b_points) continue;
        const struct boxed_path part = {q.path, path_box(&q.path)};

        TRY(sdb__buffer_append(s->env->allocator, &s->paths, &part, sizeof part));
    }
    const struct boxed_path *parts = (const void *)s->paths.data;
    const uint32_t count = (uint32_t)(s->paths.size / sizeof *parts);

    for (struct geo_walk p = geo_walk_begin(a); s->distance > 0 && sdb__geo_walk_next(&p);) {
        if ((p.path.kind == PATH_POINT) != a_points) continue;
        const struct geo_box box = path_box(&p.path);

        for (uint32_t i = 0; i < count; i++)
            if (sqrt(squared_gap(box, parts[i].box)) <= s->distance)
                TRY(compare_paths(s, &p.path, &parts[i].path, parts[i].box));
        TRY(geo_poll(s->env, count));
    }
    return SDB_OK;
}

static sdb_status find_enclosed_start(struct edge_search *s, const struct geometry *inner,
                                      const struct geometry *outer)
{
    struct geo_walk walk = geo_walk_begin(inner);
    struct edge_tree *tree;
    sdb_status status = SDB_OK;

    if (outer->dimension != 2 || geo_box_distance(&inner->box, &outer->box) > 0) return SDB_OK;
    TRY(sdb__edge_tree_new(s->env->allocator, outer, false, &tree));
    while (status == SDB_OK && s->distance > 0 && sdb__geo_walk_next(&walk)) {
        const struct geo_xy p = path_xy(&walk.path, 0);
        const struct geo_edge point = {{p, p}, 1};

        if (walk.path.kind != PATH_HOLE && sdb__edge_tree_covers(tree, p))
            compare_edges(s, point, point);
        status = geo_poll(s->env, outer->point_count);
    }
    sdb__mem_free(s->env->allocator, tree);
    return status;
}

static void swap_edges(struct geo_edge edges[2])
{
    const struct geo_edge first = edges[0];

    edges[0] = edges[1];
    edges[1] = first;
}

static sdb_status compare_geometries(struct edge_search *s, const struct geometry *a,
                                     const struct geometry *b)
{
    TRY(find_enclosed_start(s, a, b));
    TRY(find_enclosed_start(s, b, a));
    TRY(compare_parts(s, a, false, b, false));
    TRY(compare_parts(s, a, false, b, true));
    swap_edges(s->best);
    TRY(compare_parts(s, b, false, a, true));
    swap_edges(s->best);
    TRY(compare_parts(s, a, true, b, true));
    return s->best->count ? SDB_OK : FAIL(SDB_INVALID, "the distance is not finite");
}

sdb_status sdb__geo_nearest_edges(struct geo_env *env, const struct geometry *a,
                                  const struct geometry *b, struct geo_edge out[2])
{
    struct edge_search s = {env, out, .distance = INFINITY};
    sdb_status status;

    assert(!geo_is_empty(a) && !geo_is_empty(b));
    out[0] = out[1] = (struct geo_edge){.count = 0};
    status = compare_geometries(&s, a, b);
    sdb__buffer_done(env->allocator, &s.paths);
    return status;
}
