/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h: a row as bytes: docs/format/sql.md.
 *
 *     number of columns (varint) | a kind each (1 byte) | their data, one behind the other
 *
 * A kind tells how many bytes the data has, so a column is found by adding up the kinds before it.
 *
 *     0 nothing · 1, 2 the integers 0 and 1 · 3 … 10 an integer of 1 … 8 bytes · 11 a double ·
 *     12, 13 text, bytes: their size (varint), then they · 14 … 191 text of 0 … 177 bytes ·
 *     192 … 255 0 … 63 bytes
 *
 * Kind 12 or 13 with the size 0 is a *reference* to a value that is stored outside the record
 * (sql-lite-frontend/schema/chunks.h). Its size (u32), slot (u16) and digest (u64) follow.
 *
 * Columns that were added to a table later are missing at the end.
 */
#ifndef SDB_SQL_RECORD_H
#define SDB_SQL_RECORD_H

#include "engine/value/value.h"

/* Writes a row at the end of `to`. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__record_put(const sdb_allocator *a, struct buffer *to,
                                        const struct value *values, unsigned count);
/* The same, but it writes nothing and returns SDB_END if the record may take `limit` bytes. */
SDB_MUST_USE sdb_status sdb__record_put_small(const sdb_allocator *a, struct buffer *to,
                                              const struct value *values, unsigned count,
                                              size_t limit);

/*
 * Reads the columns whose numbers `wanted` has, in rising order, into *out[0], *out[1] …; text and
 * bytes point into the record. `missing` has what columns are that the record does not have. False:
 * it is damaged, or a wanted column is a reference.
 */
bool sdb__record_get(const void *record, size_t size, const uint16_t *wanted, unsigned count,
                     const struct value *missing, struct value *const *out);
/* sdb__record_get of several: those of the k-th go to out[0][k], out[1][k] … */
bool sdb__records_get(const sdb_slice *records, unsigned rows, const uint16_t *wanted,
                      unsigned count, const struct value *missing, struct value *const *out);

/* ---- references --------------------------------------------------------------------------- */

/*
 * A decoded reference has the type and size of its value, the slot in `spare`, and the digest in
 * `i`. It has no data, so only functions that are documented to take references may get one.
 */
enum { SUBTYPE_REFERENCE = UINT8_MAX };

static inline bool value_is_reference(const struct value *v)
{
    return v->subtype == SUBTYPE_REFERENCE;
}

/* The arguments of sdb__record_get that say which columns to read, and where to. */
struct record_columns {
    const uint16_t *wanted;
    unsigned count;
    const struct value *missing;
    struct value *const *out;
};

/* sdb__record_get and sdb__record_put for values that may be references. */
bool sdb__record_get_stored(sdb_slice record, const struct record_columns *columns);
SDB_MUST_USE sdb_status sdb__record_put_stored(const sdb_allocator *a, struct buffer *to,
                                               const struct value *values, unsigned count);

/* ---- outlines ----------------------------------------------------------------------------- */

/*
 * Reads a record of `size` bytes piece by piece. `read` sets *out to bytes from `offset`: at least
 * RECORD_PIECE_MIN at offset 0 and VARINT_MAX elsewhere, if there are so many. They stay valid
 * until its next call.
 */
enum { RECORD_PIECE_MIN = 4096 };
struct record_reader {
    sdb_status (*read)(void *context, uint64_t offset, sdb_slice *out);
    void *context;
    uint64_t size;
};

/*
 * Like sdb__record_get, but text and blobs have their offset in `i` instead of their data. That
 * holds for the first *out_found wanted columns; the others get their `missing`, unless it is NULL.
 * SDB_END: the sizes do not add up to the record's, or a wanted column is a reference.
 */
SDB_MUST_USE sdb_status sdb__record_outline(const struct record_reader *reader,
                                            const struct record_columns *columns,
                                            unsigned *out_found);

#endif
