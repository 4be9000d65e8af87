/* SPDX-License-Identifier: Apache-2.0 */
/* edge_tree.c: see edge_tree.h. */
#include "index/geo/geometry/edge_tree.h"

#include <float.h>

#include "engine/base/status.h"

enum { LEAF_EDGES = 8, FANOUT = 4 };

struct edge_node {
    struct geo_vector min, max;
    uint32_t first;   /* vertex of a leaf, child of a parent */
    uint32_t count;   /* edges (0 for a point), or children */
    uint32_t polygon; /* of a leaf: the number of its polygon, from 1; 0 if it is not of a ring */
};

/* One allocation. The leaves come first among the nodes, and the root last. */
struct edge_tree {
    struct geo_vector *vertices;
    uint32_t leaf_count, node_count;
    bool on_sphere;
    struct edge_node nodes[];
};

/* ---- building ----------------------------------------------------------------------------- */

static void node_extend(struct edge_node *node, struct geo_vector min, struct geo_vector max)
{
    node->min = (struct geo_vector){geo_min(node->min.x, min.x), geo_min(node->min.y, min.y),
                                    geo_min(node->min.z, min.z)};
    node->max = (struct geo_vector){geo_max(node->max.x, max.x), geo_max(node->max.y, max.y),
                                    geo_max(node->max.z, max.z)};
}

static void add_leaf(struct edge_tree *tree, uint32_t first, uint32_t edges, uint32_t polygon)
{
    const struct geo_vector *v = tree->vertices + first;
    struct edge_node *leaf = &tree->nodes[tree->node_count++];
    double bulge = 0;

    *leaf = (struct edge_node){v[0], v[0], first, edges, polygon};
    for (uint32_t i = 1; i <= edges; i++) {
        double x = v[i].x - v[i - 1].x, y = v[i].y - v[i - 1].y, z = v[i].z - v[i - 1].z;

        node_extend(leaf, v[i], v[i]);
        /* An arc stays within a quarter of the square of its chord from that chord. */
        if (tree->on_sphere) bulge = geo_max(bulge, (x * x + y * y + z * z) / 4);
    }
    node_extend(leaf,
                (struct geo_vector){leaf->min.x - bulge, leaf->min.y - bulge, leaf->min.z - bulge},
                (struct geo_vector){leaf->max.x + bulge, leaf->max.y + bulge, leaf->max.z + bulge});
}

static uint32_t leaves_of(const struct geo_path *path)
{
    return path->count == 1 ? 1 : (path->count - 2) / LEAF_EDGES + 1;
}

static void add_leaves(struct edge_tree *tree, const struct geometry *g)
{
    uint32_t first = 0, polygon = 0;

    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);) {
        const struct geo_path *path = &walk.path;

        for (uint32_t i = 0; i < path->count; i++) {
            struct geo_xy p = path_xy(path, i);

            tree->vertices[first + i] = tree->on_sphere ? sdb__sphere_vector(p)
                                                        : (struct geo_vector){p.x, p.y, 0};
        }
        polygon += path->kind == PATH_SHELL;
        for (uint32_t i = 0; i < leaves_of(path); i++) {
            uint32_t left = path->count - 1 - i * LEAF_EDGES;

            add_leaf(tree, first + i * LEAF_EDGES, left < LEAF_EDGES ? left : LEAF_EDGES,
                     path_is_ring(path) ? polygon : 0);
        }
        first += path->count;
    }
    tree->leaf_count = tree->node_count;
}

static void add_parents(struct edge_tree *tree)
{
    for (uint32_t child = 0; tree->node_count - child > 1;) {
        for (uint32_t level_end = tree->node_count; child < level_end;) {
            struct edge_node *parent = &tree->nodes[tree->node_count++];

            *parent = (struct edge_node){tree->nodes[child].min, tree->nodes[child].max, child,
                                         0, 0};
            for (; parent->count < FANOUT && child < level_end; parent->count++, child++)
                node_extend(parent, tree->nodes[child].min, tree->nodes[child].max);
        }
    }
}

sdb_status sdb__edge_tree_new(const sdb_allocator *a, const struct geometry *g, bool on_sphere,
                              struct edge_tree **out)
{
    size_t level = 0, nodes;
    struct edge_tree *tree;

    for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);)
        level += leaves_of(&walk.path);
    for (nodes = level; level > 1; nodes += level) level = (level + FANOUT - 1) / FANOUT;
    tree = sdb__mem_alloc(a, sizeof *tree + nodes * sizeof tree->nodes[0] +
                                 g->point_count * sizeof *tree->vertices);
    if (!tree) return SDB_NOMEM;
    *tree = (struct edge_tree){.vertices = (struct geo_vector *)(tree->nodes + nodes),
                               .on_sphere = on_sphere};
    add_leaves(tree, g);
    add_parents(tree);
    *out = tree;
    return SDB_OK;
}

/* ---- point location ----------------------------------------------------------------------- */

static struct geo_xy flat(struct geo_vector v) { return (struct geo_xy){v.x, v.y}; }

/* Leaves are visited in order, so the crossings of one polygon are counted together. */
struct ray {
    struct geo_xy p;
    bool on_sphere; /* then it runs north along a meridian, otherwise towards +X */
    bool only_polygons;
    uint32_t polygon;
    bool odd, inside, on_path;
};

static bool may_meet(const struct ray *ray, const struct edge_node *node)
{
    if (ray->on_sphere) return node->min.x <= ray->p.x && ray->p.x <= node->max.x;
    return node->min.y <= ray->p.y && ray->p.y <= node->max.y && ray->p.x <= node->max.x;
}

static void cast_ray(const struct edge_tree *tree, uint32_t index, struct ray *ray)
{
    const struct edge_node *node = &tree->nodes[index];
    const struct geo_vector *v;

    if (index >= tree->leaf_count) {
        for (uint32_t i = node->first; i < node->first + node->count; i++)
            if (may_meet(ray, &tree->nodes[i])) cast_ray(tree, i, ray);
        return;
    }
    if (ray->only_polygons && !node->polygon) return;
    if (node->polygon != ray->polygon) {
        ray->inside |= ray->odd;
        ray->odd = false;
        ray->polygon = node->polygon;
    }
    v = tree->vertices + node->first;
    if (ray->on_sphere) {
        for (uint32_t i = 0; node->polygon && i < node->count; i++)
            ray->odd ^= sdb__sphere_passes_north(ray->p, flat(v[i]), flat(v[i + 1]));
        return;
    }
    ray->on_path |= v[0].x == ray->p.x && v[0].y == ray->p.y;
    for (uint32_t i = 0; i < node->count; i++) {
        enum geo_location crossing = planar_crossing(ray->p, flat(v[i]), flat(v[i + 1]));

        ray->on_path |= crossing == GEO_ON_PATH;
        ray->odd ^= crossing == GEO_INSIDE && node->polygon;
    }
}

enum geo_location sdb__edge_tree_locate(const struct edge_tree *tree, struct geo_xy p)
{
    struct ray ray = {.p = p};

    cast_ray(tree, tree->node_count - 1, &ray);
    return ray.on_path ? GEO_ON_PATH : ray.inside || ray.odd ? GEO_INSIDE : GEO_OUTSIDE;
}

bool sdb__edge_tree_covers(const struct edge_tree *tree, struct geo_xy p)
{
    struct ray ray = {.p = p, .only_polygons = true};

    cast_ray(tree, tree->node_count - 1, &ray);
    return ray.on_path || ray.inside || ray.odd;
}

bool sdb__edge_tree_contains_on_sphere(const struct edge_tree *tree, struct geo_xy p)
{
    struct ray ray = {.p = p, .on_sphere = true};

    cast_ray(tree, tree->node_count - 1, &ray);
    return ray.inside || ray.odd;
}

/* ---- closest points ----------------------------------------------------------------------- */

struct search {
    struct geo_env *env;
    const struct edge_tree *a, *b;
    double enough;
    struct geo_closest *best;
};

static double node_distance(const struct edge_node *a, const struct edge_node *b)
{
    double x = geo_max(0, geo_max(a->min.x - b->max.x, b->min.x - a->max.x));
    double y = geo_max(0, geo_max(a->min.y - b->max.y, b->min.y - a->max.y));
    double z = geo_max(0, geo_max(a->min.z - b->max.z, b->min.z - a->max.z));

    return z == 0 ? geo_hypot(x, y) : sqrt(x * x + y * y + z * z);
}

static double node_size(const struct edge_node *node)
{
    return (node->max.x - node->min.x) + (node->max.y - node->min.y) + (node->max.z - node->min.z);
}

static void segments_closest(const struct geo_vector a[2], const struct geo_vector b[2],
                             struct geo_closest *best)
{
    struct geo_xy p = flat(a[0]), q = flat(a[1]), r = flat(b[0]), s = flat(b[1]);
    bool a_is_point = p.x == q.x && p.y == q.y, b_is_point = r.x == s.x && r.y == s.y;
    double distance;

    if (sdb__planar_segments_meet(p, q, r, s)) {
        best->distance = 0;
        return;
    }
    if (best->distance <= DBL_TRUE_MIN) return; /* only an intersection would be closer */
    if (a_is_point) distance = sdb__planar_segment_distance(p, r, s);
    else if (b_is_point) distance = sdb__planar_segment_distance(r, p, q);
    else
        distance = geo_min(
            geo_min(sdb__planar_segment_distance(p, r, s), sdb__planar_segment_distance(q, r, s)),
            geo_min(sdb__planar_segment_distance(r, p, q), sdb__planar_segment_distance(s, p, q)));
    if (distance < best->distance) best->distance = geo_max(distance, DBL_TRUE_MIN);
}

static sdb_status search_leaves(const struct search *s, const struct edge_node *a,
                                const struct edge_node *b)
{
    uint32_t a_count = a->count ? a->count : 1, b_count = b->count ? b->count : 1;

    for (uint32_t i = a->first; i < a->first + a_count; i++) {
        struct geo_vector p[2] = {s->a->vertices[i], s->a->vertices[i + (a->count > 0)]};

        for (uint32_t k = b->first; k < b->first + b_count; k++) {
            struct geo_vector q[2] = {s->b->vertices[k], s->b->vertices[k + (b->count > 0)]};

            if (s->a->on_sphere) sdb__sphere_arcs_closest(p, q, s->best);
            else segments_closest(p, q, s->best);
            if (s->best->distance <= s->enough) return SDB_OK;
        }
    }
    return geo_poll(s->env, a_count * b_count);
}

/* Splits the larger node and visits its children, nearest first. The depth is at most 30. */
static sdb_status search_nodes(const struct search *s, uint32_t a_index, uint32_t b_index)
{
    const struct edge_node *a = &s->a->nodes[a_index], *b = &s->b->nodes[b_index];
    bool a_is_leaf = a_index < s->a->leaf_count, b_is_leaf = b_index < s->b->leaf_count;
    bool split_a = b_is_leaf || (!a_is_leaf && node_size(a) > node_size(b));
    const struct edge_node *parent = split_a ? a : b, *nodes = split_a ? s->a->nodes : s->b->nodes;
    struct {
        double distance;
        uint32_t index;
    } order[FANOUT];
    uint32_t count = parent->count;

    if (a_is_leaf && b_is_leaf) return search_leaves(s, a, b);
    for (uint32_t i = 0; i < count; i++) {
        double distance = node_distance(&nodes[parent->first + i], split_a ? b : a);
        uint32_t at = i;

        for (; at && order[at - 1].distance > distance; at--) order[at] = order[at - 1];
        order[at].distance = distance;
        order[at].index = parent->first + i;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (s->best->distance <= s->enough || order[i].distance >= s->best->distance) break;
        TRY(search_nodes(s, split_a ? order[i].index : a_index,
                         split_a ? b_index : order[i].index));
    }
    return geo_poll(s->env, 1);
}

sdb_status sdb__edge_tree_closest(struct geo_env *env, const struct edge_tree *a,
                                  const struct edge_tree *b, double enough,
                                  struct geo_closest *best)
{
    struct search s = {env, a, b, enough, best};

    return search_nodes(&s, a->node_count - 1, b->node_count - 1);
}
