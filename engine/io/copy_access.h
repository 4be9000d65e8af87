/* SPDX-License-Identifier: Apache-2.0 */
/* copy_access.h: keeps users who cannot read a source file from reading its copy. */
#ifndef SDB_ENGINE_IO_COPY_ACCESS_H
#define SDB_ENGINE_IO_COPY_ACCESS_H

#include <sys/stat.h>

#include "engine/io/io.h"

/* The permissions that a copy may have. In another group, only what everyone has is safe. */
mode_t sdb__access_allowed(const struct stat *source, bool is_same_group);
/* All permissions of a copy's group, and of other users, if they may not read it. */
mode_t sdb__access_denied(const struct stat *source, bool is_same_group);

/*
 * Removes the denied permissions from a regular file or a folder. It is the open file `fd`, or the
 * one at `path` if `fd` is negative. Any other kind of file is left alone, and so are a missing
 * one and one on a file system without permissions. SDB_READONLY: another user owns it.
 */
SDB_MUST_USE sdb_status sdb__access_narrow(int fd, const char *path, const struct stat *source);

/* False if the file is not the operating system's, and so has no permissions. */
bool sdb__io_stat(const struct io_file *file, struct stat *out);
/* sdb__access_narrow for two files of any backend. */
SDB_MUST_USE sdb_status sdb__io_narrow(const struct io_file *copy, const struct io_file *source);

#endif
