/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_geo_boxes.c: the operators &&, &&& and ~= on bounding boxes.
 *
 * As in PostGIS, each bound is first rounded outwards to single precision.
 */
#include <float.h>
#include <math.h>

#include "engine/base/status.h"
#include "index/geo/geometry/geos_bridge.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

struct ordinate_range {
    double min, max;
};

/* A number that is too large for single precision stays as it is. */
static double single_below(double x)
{
    if (fabs(x) >= FLT_MAX) return x;
    return (float)x <= x ? (float)x : nextafterf((float)x, -FLT_MAX);
}

/* An ordinate that the geometry lacks has no bounds. */
static struct ordinate_range rounded_range(const struct geometry *g, unsigned ordinate)
{
    struct ordinate_range r = {INFINITY, -INFINITY};

    if (ordinate == GEO_ORDINATE_X) {
        r = (struct ordinate_range){g->box.min_x, g->box.max_x};
    } else if (ordinate == GEO_ORDINATE_Y) {
        r = (struct ordinate_range){g->box.min_y, g->box.max_y};
    } else if (!(g->ordinates & (ordinate == GEO_ORDINATE_Z ? GEO_HAS_Z : GEO_HAS_M))) {
        r = (struct ordinate_range){-INFINITY, INFINITY};
    } else {
        if (ordinate == GEO_ORDINATE_M) ordinate = geo_width(g->ordinates) - 1;
        for (struct geo_walk walk = geo_walk_begin(g); sdb__geo_walk_next(&walk);)
            for (uint32_t i = 0; i < walk.path.count; i++) {
                r.min = fmin(r.min, path_ordinate(&walk.path, i, ordinate));
                r.max = fmax(r.max, path_ordinate(&walk.path, i, ordinate));
            }
    }
    return (struct ordinate_range){single_below(r.min), -single_below(-r.max)};
}

sdb_status sdb__st_compare_boxes(struct geo_call *c, struct value *out)
{
    const unsigned last = c->variant == GEO_BOXES_MEET_ND ? GEO_ORDINATE_M : GEO_ORDINATE_Y;
    const int empty_count = geo_is_empty(&c->g[0]) + geo_is_empty(&c->g[1]);
    bool holds = !empty_count;

    TRY(sdb__geo_check_srids(&c->g[0], &c->g[1]));
    for (unsigned i = GEO_ORDINATE_X; holds && i <= last; i++) {
        const struct ordinate_range a = rounded_range(&c->g[0], i), b = rounded_range(&c->g[1], i);

        holds = c->variant == GEO_BOXES_EQUAL ? a.min == b.min && a.max == b.max
                                              : a.min <= b.max && b.min <= a.max;
    }
    *out = value_int(holds || (c->variant == GEO_BOXES_EQUAL && empty_count == 2));
    return SDB_OK;
}
