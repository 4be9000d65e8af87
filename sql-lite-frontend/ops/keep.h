/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keep.h: rows that are read once and kept (op_keep.c), and joins with them (op_hash.c).
 *
 * Opened like another operator, it gives the rows that go with the present row outside, which is in
 * cells. A join asks for the rows of a whole batch instead: sdb__keep_find.
 */
#ifndef SDB_SQL_KEEP_H
#define SDB_SQL_KEEP_H

#include "sql-lite-frontend/exec/finder.h"

struct join_search;

/* The rows of `child`, kept. `cells`: what the child needs of rows outside. */
struct op *sdb__op_keep(struct planner *planner, struct op *child, struct cells *cells);
/*
 * Of kept rows, only those are given that fit. by may be NULL. The filters check its equations too,
 * so a speculative key that fails is left out, and they raise the error if the query reaches it.
 */
void sdb__keep_by(struct op *keep, const struct hashing *by, struct code **filters,
                  unsigned filter_count);
/* Which of the matching rows the reader needs. All but the last are in the order of the child. */
enum keep_need { KEEP_ALL, KEEP_FIRST, KEEP_ANY };
/*
 * Finds the candidates for its filters in a range index, once it has tried so many that this pays.
 * All keys and bounds are speculative.
 */
void sdb__keep_search(struct op *keep, const struct join_search *search, enum keep_need need);
/* The same as sdb__keep_by, for sdb__keep_find. EXPLAIN then shows only the join. */
void sdb__keep_for_batches(struct op *keep, const struct hashing *by);
/*
 * Of a query within another, for each row outside: they are read and found by a hash only once it
 * has been opened some times, unless it is known that it will be (`often`). Before that whoever
 * wants few rows reads few.
 */
void sdb__keep_late(struct op *keep, bool often);
/*
 * Later still, for costly keys: runs that end early go on until they have cost a whole scan.
 * The child must return its first rows without reading all of its input. Opening it costs as much
 * as reading `open_rows` rows.
 */
void sdb__keep_after_a_scan(struct op *keep, unsigned open_rows);
/* In SQLite's order, a plan that runs between writes reads the rows again after each write. */
void sdb__keep_follow_writes(const struct planner *planner, struct op *keep);
/* For a child that may be very long: it is kept only if it has fewer rows than were passed on. */
void sdb__keep_if_short(struct op *keep);

/*
 * RIGHT JOIN: has it note which rows were given. reset: none was; rest: those that were not, batch
 * by batch, up to END.
 */
bool sdb__keep_marks(struct planner *planner, struct op *keep); /* false: planner->p knows */
SDB_MUST_USE sdb_status sdb__keep_reset(struct op *keep);
SDB_MUST_USE sdb_status sdb__keep_rest(struct op *keep);

/*
 * For rows 0 … count of a batch that the probes were run for, the first kept row that goes with
 * each; NO_ROW. *out_rows and *out_next: the kept rows, and which comes behind each.
 */
SDB_MUST_USE sdb_status sdb__keep_find(struct op *keep, struct eval *e, unsigned count,
                                       uint32_t *first, struct value *const **out_rows,
                                       const uint32_t **out_next);
/* What they were found by. */
const struct finder *sdb__keep_finder(const struct op *keep);
/* Are there rows that found no room in memory? */
bool sdb__keep_has_more(const struct op *keep);
/*
 * Of those, the ones that go with row `row` of that batch become the batch of `keep`. `begin`: the
 * first of them. END.
 */
SDB_MUST_USE sdb_status sdb__keep_more(struct op *keep, struct eval *e, unsigned row, bool begin);

/*
 * Joins a left side with rows that are kept, and found by by->probes, which are of the left side's
 * batch. outer: LEFT JOIN.
 */
struct op *sdb__op_hash(struct planner *planner, struct op *left, struct op *keep,
                        const struct hashing *by, bool outer);
/* Of its rows, those are given of which all of these are true; not of a LEFT JOIN. */
void sdb__hash_filters(struct op *join, struct code **filters, unsigned count);
/* Tells it that its only probe is a column of a scan below it, whose rows need one (sieve.h). */
void sdb__hash_sift(struct op *join, struct op *scan, int column);

#endif
