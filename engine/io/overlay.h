/* SPDX-License-Identifier: Apache-2.0 */
/*
 * overlay.h: a copy-on-write layer over an open file.
 *
 * While a file has an overlay, writes and size changes do not reach it, reads see them, and syncs
 * do nothing. This lets a database replay its log although the disk is full or read-only. The
 * written blocks are in memory or in a temporary file (block_store.h).
 *
 * Life cycle: begin, write, seal; then either close the file, which discards the overlay, or flush
 * every range and end it. Other threads may use the file from the seal on.
 */
#ifndef SDB_ENGINE_IO_OVERLAY_H
#define SDB_ENGINE_IO_OVERLAY_H

#include "engine/io/io.h"

enum { OVERLAY_BLOCK = 4096 };

/* The file may be open for reading only. */
SDB_MUST_USE sdb_status sdb__overlay_begin(struct io_file *file);
/* A write fails with SDB_FULL if it would keep more than this in memory. Call it before any. */
void sdb__overlay_limit_memory(struct io_file *file, uint64_t bytes);
/* From now on writes fail with SDB_FULL. */
void sdb__overlay_seal(struct io_file *file);

/*
 * Writes the overlay's blocks in [from, to) to the file and syncs it. `from` is a multiple of
 * OVERLAY_BLOCK. The overlay keeps the blocks, so a flush that failed can be repeated.
 */
SDB_MUST_USE sdb_status sdb__overlay_flush(struct io_file *file, uint64_t from, uint64_t to);
/* Makes the file's own block at `offset` durable, by writing it again and syncing. */
SDB_MUST_USE sdb_status sdb__overlay_confirm(struct io_file *file, uint64_t offset);
/* Frees the blocks, all of which have been flushed. Operations reach the file again. */
void sdb__overlay_end(struct io_file *file);

/* ---- for io.c; each returns false if the file has no active overlay ------------------------ */

bool sdb__overlay_is_active(const struct io_file *file);
bool sdb__overlay_run(struct io_op *op);
bool sdb__overlay_size(struct io_file *file, uint64_t *out_bytes);
bool sdb__overlay_truncate(struct io_file *file, uint64_t bytes);
void sdb__overlay_free(struct io_file *file);

#endif
