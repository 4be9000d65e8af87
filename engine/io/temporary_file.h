/* SPDX-License-Identifier: Apache-2.0 */
/* temporary_file.h: an unnamed file for data that does not fit into memory. */
#ifndef SDB_ENGINE_IO_TEMPORARY_FILE_H
#define SDB_ENGINE_IO_TEMPORARY_FILE_H

#include "engine/io/io.h"

/*
 * Creates a file in $TMPDIR, /var/tmp or /tmp, and removes its name. Only this user could have
 * opened it meanwhile. `io` is a POSIX backend. False if none of these directories is writable.
 */
bool sdb__io_open_temporary(struct io *io, struct io_file **out_file);
/* The same in the directory of `path`, which is absolute. `io` is a native backend. */
bool sdb__io_open_temporary_beside(struct io *io, const char *path, struct io_file **out_file);

#endif
