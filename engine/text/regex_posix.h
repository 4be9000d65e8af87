/* SPDX-License-Identifier: Apache-2.0 */
/* regex_posix.h: searches text for a POSIX extended regular expression, for the shell's REGEXP. */
#ifndef SDB_ENGINE_TEXT_REGEX_POSIX_H
#define SDB_ENGINE_TEXT_REGEX_POSIX_H

#include <stdbool.h>
#include <sdb/status.h>

/* Holds the last pattern in compiled form. For one thread at a time. */
struct regexp;

struct regexp *regexp_new(void); /* NULL: out of memory */
void regexp_free(struct regexp *regexp);

/* Returns SDB_OK, SDB_NOMEM, or an error that regexp_problem describes. */
sdb_status regexp_search(struct regexp *regexp, const char *pattern, const char *subject,
                         bool *out_found);
const char *regexp_problem(const struct regexp *regexp);

#endif
