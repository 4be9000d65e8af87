/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_geo.h: positions in sorted sets. As in Redis, a score interleaves 26 bits of the longitude
 * with 26 of the latitude, which is limited to the range of the Web Mercator projection.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_TYPES_RESP_GEO_H
#define SDB_SERVICES_PROTOCOLS_RESP_TYPES_RESP_GEO_H

#include "index/geo/geometry/measure.h"
#include "services/protocols/resp/types/resp_zset.h"

enum { RESP_GEO_BITS = 26 };

#define RESP_LATITUDE_MAX 85.05112878
#define RESP_EARTH_RADIUS 6372797.560856

static inline double resp_geo_distance(struct geo_xy a, struct geo_xy b)
{
    return RESP_EARTH_RADIUS * sdb__sphere_angle(a, b);
}

/* The score of a cell, or with fewer bits its prefix. */
uint64_t sdb__resp_geo_interleave(uint32_t column, uint32_t row);
/* The center of a score's cell. */
struct geo_xy sdb__resp_geo_position(double score);

/* These read arguments from args[at] on, or refuse them. */
sdb_status sdb__resp_position_args(struct resp_call *call, size_t at, struct geo_xy *out_position);
sdb_status sdb__resp_unit_arg(struct resp_call *call, size_t at, double *out_metres);

sdb_status sdb__reply_position(struct resp_reply *reply, struct geo_xy position);
sdb_status sdb__reply_distance(struct resp_reply *reply, double distance);

#endif
