/* SPDX-License-Identifier: Apache-2.0 */
/* file_state.h: what other programs have done to an open file of the operating system. */
#ifndef SDB_ENGINE_IO_FILE_STATE_H
#define SDB_ENGINE_IO_FILE_STATE_H

#include "engine/io/io.h"

struct file_state {
    bool is_truncated; /* it is shorter than this handle has seen it or made it */
    bool is_deleted;   /* it has no name left */
};

/* Starts to track the size, when this handle has become the file's only writer. */
void sdb__io_track_size(struct io_file *file);
/* Any thread may call it. What the system does not tell counts as unchanged. */
struct file_state sdb__io_file_state(const struct io_file *file);
/* Whether another file has its path. Any thread may call it. */
bool sdb__io_is_displaced(const struct io_file *file);
/* Whether no file has this path. What the system does not tell counts as present. */
bool sdb__io_is_absent(struct io *io, const char *path);
/*
 * Reads IO_BLOCK bytes from the file itself and not from its overlay, without counting them. What
 * is beyond the end reads as zeros. False if the read fails. `out` must be aligned for direct I/O.
 */
bool sdb__io_peek(const struct io_file *file, uint64_t offset, uint8_t out[IO_BLOCK]);

/*
 * Whether the sector that this handle has written last now holds something else. That shows a copy
 * of the same size that was put back. Sectors before `from` do not count. Any thread may call it.
 */
bool sdb__io_has_lost_write(const struct io_file *file, uint64_t from);

/* For io.c. */
void sdb__io_before_change(const struct io_op *op);
void sdb__io_after_write(const struct io_op *op);
void sdb__io_before_truncate(struct io_file *file, uint64_t bytes);

#endif
