/* SPDX-License-Identifier: Apache-2.0 */
/* io_choice.h: which backend a database gets, and which threads may use io_uring. */
#ifndef SDB_ENGINE_IO_IO_CHOICE_H
#define SDB_ENGINE_IO_IO_CHOICE_H

#include <sdb/db.h>
#include <stdbool.h>
#include <string.h>

#define IO_BACKEND_NAMES "auto, io_uring or posix"

/* False if `name` is none of those. It is inline for the drop-in library. */
static inline bool io_parse_backend(const char *name, sdb_backend *out_backend)
{
    if (strcmp(name, "auto") == 0) *out_backend = SDB_BACKEND_AUTO;
    else if (strcmp(name, "io_uring") == 0) *out_backend = SDB_BACKEND_URING;
    else if (strcmp(name, "posix") == 0) *out_backend = SDB_BACKEND_POSIX;
    else return false;
    return true;
}

/* Replaces SDB_BACKEND_AUTO with the environment variable SDB_BACKEND, if that is set. */
SDB_MUST_USE sdb_status sdb__io_backend_from_environment(sdb_backend *backend);

/*
 * The kernel interrupts a thread that has used a ring, when an operation completes and when the
 * ring is closed. So with SDB_BACKEND_AUTO, only the threads that have called this use one. They
 * must not run a program's tasks.
 */
void sdb__io_allow_rings(void);
bool sdb__io_may_use_rings(void);

#endif
