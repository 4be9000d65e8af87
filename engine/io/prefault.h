/* SPDX-License-Identifier: Apache-2.0 */
/* prefault.h: filling the kernel's page cache ahead of use. */
#ifndef SDB_ENGINE_IO_PREFAULT_H
#define SDB_ENGINE_IO_PREFAULT_H

#include "engine/io/io.h"

/* Brings a range into the kernel's cache, if possible. It is aligned to 256 KiB. */
void sdb__io_prefault(struct io_file *file, uint64_t offset, size_t size);

#endif
