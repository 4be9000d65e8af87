/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/region.h: searching an rtree table with a shape or a ranking that the program computes.
 *
 *     SELECT id FROM places WHERE id MATCH ?
 *
 * The operand is a pointer value (sdb/connection.h) of type SDB_REGION_TYPE whose object is an
 * sdb_region. Rows come by increasing score. With several regions, a box must pass all of them and
 * gets the lowest of their scores.
 */
#ifndef SDB_REGION_H
#define SDB_REGION_H

#include <sdb/status.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_REGION_TYPE "sdb_region"

typedef enum sdb_within { SDB_NOT_WITHIN, SDB_PARTLY_WITHIN, SDB_FULLY_WITHIN } sdb_within;

/* A row's box, or that of a node of the tree. Only the library creates one. */
typedef struct sdb_region_box {
    size_t size;
    const double *coordinates; /* the minimum and maximum of each dimension */
    unsigned coordinate_count;
    unsigned level, max_level; /* a row has level 0, and the root has max_level */
    const unsigned *queued;    /* by level: how many boxes have passed and are waiting */
    int64_t id;                /* of a row */
    /* Outputs, which at first are those of the parent. */
    sdb_within within; /* SDB_NOT_WITHIN rejects the box and all that is in it */
    double score;      /* not negative */
} sdb_region_box;

typedef struct sdb_region {
    size_t size; /* sizeof(sdb_region) */
    /* An error fails the statement. The function must not write to the table. */
    sdb_status (*test)(void *context, sdb_region_box *box);
    void *context;
} sdb_region;

#ifdef __cplusplus
}
#endif
#endif
