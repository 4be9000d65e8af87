/* SPDX-License-Identifier: Apache-2.0 */
/* window_slide.h: aggregates over a moving frame, without reading the whole frame for each row. */
#ifndef SDB_SQL_OPS_WINDOW_SLIDE_H
#define SDB_SQL_OPS_WINDOW_SLIDE_H

#include "sql-lite-frontend/ops/grid.h"

/*
 * A frame after EXCLUDE, as three ranges in order: the rows before the excluded ones, the current
 * row if EXCLUDE TIES keeps it, and the rows after. Without EXCLUDE the first range is the frame.
 */
enum { FRAME_PIECES = 3 };
struct frame_pieces {
    struct frame piece[FRAME_PIECES];
};

struct slider;

/*
 * Creates the state for one window call. *out is NULL if the ordinary aggregate is as good: it is a
 * program's own, or its frame only grows. Owned: sdb__slider_free.
 */
SDB_MUST_USE sdb_status sdb__slider_new(struct grid *grid, const struct windowed *call,
                                        struct slider **out);
void sdb__slider_free(struct slider *slider); /* NULL is allowed */
/* Empties the frame, before a partition. */
void sdb__slider_reset(struct slider *slider);
/*
 * Moves to the next frame. If its result may differ from the last one, sets *result, which is then
 * fit for sdb__grid_put. SDB_END: the ordinary aggregate must compute the rest of the partition.
 */
SDB_MUST_USE sdb_status sdb__slider_move(struct slider *slider, const struct frame_pieces *frame,
                                         struct value *result);

#endif
