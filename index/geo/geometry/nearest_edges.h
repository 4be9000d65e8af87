/* SPDX-License-Identifier: Apache-2.0 */
/* nearest_edges.h: the edges between which the shortest line of two planar geometries runs. */
#ifndef SDB_INDEX_GEO_NEAREST_EDGES_H
#define SDB_INDEX_GEO_NEAREST_EDGES_H

#include "index/geo/geometry/measure.h"

struct geo_edge {
    struct geo_xy ends[2];
    uint32_t count; /* 1 for a point, whose ends are equal; otherwise 2 */
};

/*
 * Neither geometry may be empty. If a part of one starts in a polygon of the other, both results
 * are that point. The worst case compares every pair of edges, and can be cancelled.
 */
SDB_MUST_USE sdb_status sdb__geo_nearest_edges(struct geo_env *env, const struct geometry *a,
                                               const struct geometry *b, struct geo_edge out[2]);

#endif
