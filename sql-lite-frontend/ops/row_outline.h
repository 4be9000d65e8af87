/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_outline.h: length(), typeof() and IS NULL of large values, without reading them.
 *
 * Idea: a large row is stored outside its page. If a query needs only the type or size of a
 *   blob, its scan reads the record's header and size fields, the outline, and the other columns.
 *   The blob's column then holds stand-ins. Where length() or octet_length() is asked for,
 *   each blob becomes a blob that contains its size, and those calls are compiled to decode it.
 * Invariants: I1 no stand-in reaches any other expression. I2 column values are never taken from
 *   unverified bytes. The outline of a row without block checksums (schema/large_row.h) is checked
 *   only by its sizes adding up, and such a row is read whole if any value is needed.
 * Costs: a block and its checksum for the header, and for each later size field.
 * Not here: length() of text, which counts characters; columns after the 64th.
 */
#ifndef SDB_SQL_OPS_ROW_OUTLINE_H
#define SDB_SQL_OPS_ROW_OUTLINE_H

#include "sql-lite-frontend/exec/op.h"

/* A source whose large rows are read in parts, while its SELECT is being planned. */
struct outlined {
    const struct outlined *next;
    int source;
    uint64_t sized;  /* a bit for each column of which only the length is needed */
    uint64_t valued; /* and for each whose value is */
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
