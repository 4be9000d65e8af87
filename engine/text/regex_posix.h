/* SPDX-License-Identifier: Apache-2.0 */
/* regex_posix.h: searches text for a POSIX extended regular expression, for the shell's REGEXP. */
#ifndef SDB_ENGINE_TEXT_REGEX_POSIX_H
#define SDB_ENGINE_TEXT_REGEX_POSIX_H

#include <stdbool.h>
#include <sdb/status.h>

#include "engine/base/work_meter.h"

/* Holds the last pattern in compiled form. For one thread at a time. */
struct regex_posix;

struct regex_posix *sdb__regex_posix_new(void); /* NULL: out of memory */
void sdb__regex_posix_free(struct regex_posix *r);
/* From now on, searches have lower limits, and fail where they would need regcomp(3). */
void sdb__regex_posix_bound(struct regex_posix *r);

/*
 * Fails with SDB_INVALID, SDB_LIMIT, SDB_NOMEM or as `cancel` does. The result depends on LC_CTYPE,
 * so this is for programs that set the locale, and the library itself must not call it.
 */
sdb_status sdb__regex_posix_search(struct regex_posix *r, const char *pattern, const char *subject,
                                   struct cancel_check cancel, bool *out_found);

#endif
