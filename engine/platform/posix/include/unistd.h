/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unistd.h: the system's header, except that close() keeps the process's file locks.
 *
 * Any file that a user names may be an open database, so no caller may forget that. A macro would
 * also rename the members called `close`.
 */
#ifndef SDB_ENGINE_PLATFORM_POSIX_INCLUDE_UNISTD_H
#define SDB_ENGINE_PLATFORM_POSIX_INCLUDE_UNISTD_H

#define close unused_declaration_of_close
#include_next <unistd.h>
#undef close

int close(int fd) __asm__("sdb__os_close");

#endif
