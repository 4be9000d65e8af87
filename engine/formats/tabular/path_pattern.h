/* SPDX-License-Identifier: Apache-2.0 */
/* path_pattern.h: finds the files or S3 objects that a pattern with *, ?, [a-z] and ** names. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_PATH_PATTERN_H
#define SDB_ENGINE_FORMATS_TABULAR_PATH_PATTERN_H

#include "engine/remote/s3/object_store.h"

#define GLOB_WILDCARDS "*?["

enum { GLOB_FILES_MAX = 100000, GLOB_DEPTH_MAX = 64 };

/* SDB_INVALID if the pattern has ** twice. */
SDB_MUST_USE sdb_status sdb__glob_check(const char *pattern);
/* Whether an object's key matches a checked pattern, as a path of folders would. */
bool sdb__glob_matches_key(const char *pattern, const char *key);
/* Whether the path has wildcards, and is not also the name of a file. */
bool sdb__glob_is_pattern(const char *path);
/* Calls `found` for each regular file that matches, in no particular order. */
SDB_MUST_USE sdb_status sdb__glob_expand(const struct object_cancel *cancel, const char *pattern,
                                         sdb_status (*found)(void *context, const char *path),
                                         void *context);
/* Calls list.visit for each object that may match, which sdb__glob_matches_key decides. */
SDB_MUST_USE sdb_status sdb__glob_list_candidates(struct object_store *store, const char *pattern,
                                                  struct object_list list,
                                                  const struct object_cancel *cancel);

#endif
