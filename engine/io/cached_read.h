/* SPDX-License-Identifier: Apache-2.0 */
/* cached_read.h: a read that the kernel answers from its page cache, or not at all. */
#ifndef SDB_ENGINE_IO_CACHED_READ_H
#define SDB_ENGINE_IO_CACHED_READ_H

#include "engine/io/io.h"

/*
 * True if all the bytes were read without waiting for a device. Always false for direct I/O, and
 * for a file that is not a local one. Any thread.
 */
bool sdb__io_read_cached(struct io_file *file, void *memory, size_t size, uint64_t offset);

/* Brings a range into the kernel's cache, if possible. It is aligned to 256 KiB. */
void sdb__io_prefault(struct io_file *file, uint64_t offset, size_t size);

#endif
