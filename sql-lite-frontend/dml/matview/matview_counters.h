/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_counters.h: the state of a group's aggregates, as a sparse vector of 64-bit counters.
 *
 * Adding a row adds its vector, and removing it subtracts that. Integer addition is exact and
 * commutes, so the state depends only on the rows that are present. An encoded vector lists its
 * nonzero counters by ascending slot (docs/format/materialized-views.md).
 */
#ifndef SDB_SQL_DML_MATVIEW_COUNTERS_H
#define SDB_SQL_DML_MATVIEW_COUNTERS_H

#include "engine/value/value.h"

/* What is kept of an aggregate's argument. Each state has up to STATE_RESULTS results. */
enum state_kind {
    STATE_COUNT = 'c',
    STATE_SUM = 's',     /* sum, avg, total */
    STATE_DECIMAL = 'd', /* decimal_sum */
    STATE_EXTREME = 'x'  /* min, max: these have entries of their own, and no counters */
};
enum { STATE_RESULTS = 3, ROW_COUNT_SLOT = 0 };

struct view_counter {
    uint64_t slot;
    int64_t value;
};

static inline sdb_slice matview_slice(const struct buffer *buffer)
{
    return (sdb_slice){buffer->data, buffer->size};
}

/* Returns SDB_CORRUPT with a message. */
sdb_status sdb__matview_corrupt(void);

/* Takes the first counter off a vector. Returns false at its end, or at invalid bytes. */
bool sdb__counters_next(sdb_slice *vector, struct view_counter *out);
bool sdb__counters_are_valid(sdb_slice vector);
int64_t sdb__counters_rows(sdb_slice vector);

/* These append to `out`, which has only lower slots so far. */
SDB_MUST_USE sdb_status sdb__counters_put(const sdb_allocator *allocator, struct buffer *out,
                                          uint64_t slot, int64_t value);
SDB_MUST_USE sdb_status sdb__counters_add(const sdb_allocator *allocator, struct buffer *out,
                                          sdb_slice left, sdb_slice right);
/* The counters of one argument of state number `state`, times `sign`. */
SDB_MUST_USE sdb_status sdb__counters_put_value(struct arena *arena, struct buffer *out,
                                                enum state_kind kind, unsigned state,
                                                const struct value *value, int sign);

/* Computes result number `result` of a state. Its text is in `arena`. */
SDB_MUST_USE sdb_status sdb__counters_result(struct arena *arena, sdb_slice vector,
                                             enum state_kind kind, unsigned state, unsigned result,
                                             struct value *out);

#endif
