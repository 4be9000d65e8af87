/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geohash.h: geohashes. Each base-32 character holds 5 bits, which halve the range of longitude and
 * of latitude in turn, longitude first. A position on a border belongs to the cell east or north.
 */
#ifndef SDB_INDEX_GEO_GEOHASH_H
#define SDB_INDEX_GEO_GEOHASH_H

#include "index/geo/geometry/geometry.h"

enum { GEOHASH_MAX = 20 }; /* characters; more would exceed the precision of a double */

struct geohash {
    uint64_t column, row; /* counted from the west and the south, among cells of this length */
    unsigned length;
};

/*
 * The cell of `length` characters that holds the centre of the box of `g`, which must not be empty.
 * Length 0 asks for the smallest cell that holds all of the box. SDB_INVALID: the coordinates are
 * not longitude and latitude.
 */
SDB_MUST_USE sdb_status sdb__geohash_encode(const struct geometry *g, unsigned length,
                                            struct geohash *out);
/* Ignores case. SDB_INVALID names the position of a bad character. */
SDB_MUST_USE sdb_status sdb__geohash_parse(const void *text, size_t size, struct geohash *out);
/* Writes hash->length characters and a NUL. */
void sdb__geohash_format(const struct geohash *hash, char out[GEOHASH_MAX + 1]);
struct geo_box sdb__geohash_box(const struct geohash *hash);

enum { GEOHASH_DIRECTIONS = 8 }; /* clockwise from north: N, NE, E, SE, S, SW, W, NW */
/* Wraps round the antimeridian. False if the neighbour would lie beyond a pole. */
bool sdb__geohash_neighbor(const struct geohash *hash, unsigned direction, struct geohash *out);

#endif
