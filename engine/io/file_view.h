/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_view.h: a read-only mapping of the start of a file that grows and shrinks.
 *
 * Readers use it without a lock, and some read at addresses that are out of date. So no address
 * that was ever valid may fault. The file is mapped into a *region* of readable zero pages, and a
 * range that is about to be truncated is replaced by zero pages first. A file that outgrows its
 * region gets a larger one, and the old one stays until the view is closed.
 *
 *     | margin | the file ############ | zero pages ........ | margin |
 *
 * Only the handle's own truncations are known. Readers must keep other processes from shortening
 * the file. The caller serializes all calls.
 */
#ifndef SDB_ENGINE_IO_FILE_VIEW_H
#define SDB_ENGINE_IO_FILE_VIEW_H

#include "engine/io/io.h"

enum { FILE_VIEW_MARGIN = 1024 * 1024, FILE_VIEW_REGIONS_MAX = 40 };

struct view_region {
    uint8_t *memory, *start; /* `start` is the address of the file's first byte */
    size_t memory_bytes, capacity, mapped_bytes;
};

/* All zeros is a view of nothing. */
struct file_view {
    struct view_region *regions; /* the last one is current */
    unsigned region_count;
    uint64_t bytes; /* of the file, that the current region shows */
};

/* False for direct I/O, encryption, and backends, file systems or platforms that are unsuitable. */
bool sdb__file_view_is_possible(const struct io_file *file);

/*
 * Makes the view show the first `needed` bytes, and as much more as the file has, up to `most`.
 * False if the file is shorter or has an overlay, or if the system refuses.
 */
bool sdb__file_view_extend(struct file_view *view, struct io_file *file, uint64_t needed,
                           uint64_t most);
/* Must succeed before the file is truncated to `bytes`. Fails with SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__file_view_shorten(struct file_view *view, const struct io_file *file,
                                               uint64_t bytes);
/* Hint: the bytes from `from` on will not be read soon, and need not count as resident memory. */
void sdb__file_view_release(const struct file_view *view, uint64_t from);
/* A mapping keeps its file open and locked, so this comes before the file is closed. */
void sdb__file_view_done(struct file_view *view, const struct io_file *file);

/* The address of the file's first byte, in a view that shows something. */
static inline const uint8_t *file_view_start(const struct file_view *view)
{
    return view->regions[view->region_count - 1].start;
}

#endif
