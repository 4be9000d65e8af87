/* SPDX-License-Identifier: Apache-2.0 */
/*
 * edge_tree.h: a static bounding-box hierarchy over the edges of one geometry.
 *
 * Idea: consecutive edges lie close together, so no sorting is needed. A leaf is a run of up to 8
 *   edges of one path, or a single point; a parent covers up to 4 consecutive nodes. On the sphere
 *   the vertices are unit vectors and distances are chords, so that boxes need no special cases at
 *   the poles or the antimeridian. In the plane Z is 0.
 * Costs: linear time to build, and about 35 bytes a vertex. Point location and distance take about
 *   logarithmic time on real shapes; the worst case compares every pair of edges.
 */
#ifndef SDB_INDEX_GEO_EDGE_TREE_H
#define SDB_INDEX_GEO_EDGE_TREE_H

#include "index/geo/geometry/measure.h"

struct edge_tree;

/* `g` must not be empty. The tree does not refer to it. Free it with sdb__mem_free(). */
SDB_MUST_USE sdb_status sdb__edge_tree_new(const sdb_allocator *a, const struct geometry *g,
                                           bool on_sphere, struct edge_tree **out);

/* As sdb__planar_locate(), with a planar tree. */
enum geo_location sdb__edge_tree_locate(const struct edge_tree *tree, struct geo_xy p);
/* Whether p is in a polygon of a planar tree, or on its boundary. Other parts do not count. */
bool sdb__edge_tree_covers(const struct edge_tree *tree, struct geo_xy p);
/* As sdb__sphere_contains(), with the planar tree of a geometry less than 180 degrees wide. */
bool sdb__edge_tree_contains_on_sphere(const struct edge_tree *tree, struct geo_xy p);

/*
 * Improves *best with the closest points on the edges of two trees of the same kind; the interiors
 * of polygons do not count. Ignores pairs that are further apart than best->distance, and stops at
 * the first pair that is no further apart than `enough`. In the plane only the distance is set, and
 * it is 0 only if the edges really meet.
 */
SDB_MUST_USE sdb_status sdb__edge_tree_closest(struct geo_env *env, const struct edge_tree *a,
                                               const struct edge_tree *b, double enough,
                                               struct geo_closest *best);

#endif
