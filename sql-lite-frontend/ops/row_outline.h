/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_outline.h: length(), typeof() and IS NULL of large values, without reading them.
 *
 * Idea: a large row is stored outside its page. If a query needs no stored value of a table, only
 *   types and blob sizes, its scan reads just the record's header and size fields: the outline.
 *   A column then holds stand-ins of the right type. Where length() or octet_length() is asked for,
 *   each blob becomes a blob that contains its size, and those calls are compiled to decode it.
 * Invariants: I1 no stand-in reaches any other expression. I2 the checksum of a large row covers
 *   all of it, so an outline is checked only by its sizes adding up to the row's. If they do not,
 *   the row is read whole. Column values are never taken from unverified bytes.
 * Costs: one read of at most 8 KiB for the header, and one for each later size field.
 * Not here: length() of text, which counts characters; queries that also read a stored value.
 */
#ifndef SDB_SQL_OPS_ROW_OUTLINE_H
#define SDB_SQL_OPS_ROW_OUTLINE_H

#include "sql-lite-frontend/exec/op.h"

/* A source of which only outlines are needed, while its SELECT is being planned. */
struct outlined {
    const struct outlined *next;
    int source;
    uint64_t sized; /* a bit for each column whose length is asked for */
};

struct scan_op;

/* Adds the sources of `core` that qualify to planner->outlined. The caller restores that later. */
void sdb__outline_sources(struct planner *planner, const struct select *core);
/* The entry of a source, or NULL. */
const struct outlined *sdb__outline_of(const struct planner *planner, int source);
/* The function that computes `call`: its own, or one that decodes stand-ins. NULL: no memory. */
const struct function *sdb__outline_function(struct planner *planner, const struct expr *call);

/*
 * Reads the row with this key into the scan's next batch row. If the row is small, or must be read
 * whole, it sets *out_record instead, and *out_taken is false. SDB_NOTFOUND.
 */
SDB_MUST_USE sdb_status sdb__outline_row(struct scan_op *s, sdb_slice key, sdb_slice *out_record,
                                         bool *out_taken);
/* Replaces the blobs of the batch's `sized` columns with their sizes. */
SDB_MUST_USE sdb_status sdb__outline_batch(struct scan_op *s);

#endif
