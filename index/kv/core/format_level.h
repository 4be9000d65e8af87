/* SPDX-License-Identifier: Apache-2.0 */
/*
 * format_level.h: keeps a replicated database from using a format that one of its readers lacks.
 *
 * A *format level* is a set of file features (engine/pager/superblock.h), and includes the levels
 * below it. Members and read replicas confirm their level to the services that feed them, which
 * pass the lowest one here as a *limit*. sdb__db_need_feature (above.h) refuses a feature above a
 * limit, unless the database already uses a feature of that level.
 *
 * A release runs beside the one before it, and no older one. A reader below FORMAT_LEVEL_OLDEST is
 * refused by its service, so no limit is lower, and the features up to that level never wait.
 *
 * A release with a new replicated format adds a level to the enum, and a row to format_level.c.
 * Any thread may call these functions. docs/format/replication.md lists the levels.
 */
#ifndef SDB_INDEX_KV_CORE_FORMAT_LEVEL_H
#define SDB_INDEX_KV_CORE_FORMAT_LEVEL_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/pager/superblock.h"

enum { FEATURES_OF_0_7 = FEATURES_SQL_LATER_SEMANTICS };

/* The numbers are part of the protocols. A newer release may confirm a higher one. */
enum {
    FORMAT_LEVEL_UNKNOWN, /* not confirmed */
    FORMAT_LEVEL_0_6 = 5,
    FORMAT_LEVEL_0_7, /* it exists once it has a feature */
    FORMAT_LEVEL_END = FORMAT_LEVEL_0_7 + (FEATURES_OF_0_7 != 0),
    FORMAT_LEVEL_CURRENT = FORMAT_LEVEL_END - 1,
    FORMAT_LEVEL_OLDEST = FORMAT_LEVEL_0_6 /* that a member or a replica may have */
};

/* These formats have no bit of their own, and share one that is as new. */
enum {
    FEATURE_UNCHECKED_TABLES = FEATURE_SQL_STANDARD,
    FEATURE_FIELD_EXPIRY = FEATURE_SQL_STANDARD,  /* of Redis hashes */
    FEATURE_JOB_DAY_RULE = FEATURE_SQL_STANDARD,  /* version 3 of a job's record */
    FEATURE_REPLICATED_APPENDS = FEATURE_SQL_3_54 /* in entries */
};

/* The lowest level that has all of `features`, and at least FORMAT_LEVEL_OLDEST. */
unsigned sdb__format_level_of(uint32_t features);
/* The first release with this level, or "older" or "newer". The text is static. */
const char *sdb__format_level_release(unsigned level);

/* With this bit, ADMIN_NEED_FEATURE (sharing.h) only returns whether it would be refused. */
#define ADMIN_FEATURE_QUERY (UINT64_C(1) << 32)

enum { FORMAT_READER_BYTES = 192 };

/* The lowest level among some readers of a database. */
struct format_limit {
    unsigned level;
    char reader[FORMAT_READER_BYTES]; /* one that has it, such as "replica east" */
};

enum format_readers { READERS_MEMBERS, READERS_REPLICAS, READERS_END };

/* These four do nothing, or report no limit, unless the handle has had replication open. */

/* Replaces the limit of these readers, raised to FORMAT_LEVEL_OLDEST. NULL: there are none. */
void sdb__db_set_format_limit(sdb_db *db, enum format_readers readers,
                              const struct format_limit *limit);
/* The limit of these readers, or this process's own level and "" if it is not lower. */
struct format_limit sdb__db_format_limit(sdb_db *db, enum format_readers readers);
/* The level of the newest feature that the database uses. */
unsigned sdb__db_format_level_in_use(const sdb_db *db);
/* The highest level that the database may use now, with the reader that sets this limit. */
struct format_limit sdb__db_format_version(sdb_db *db);

/*
 * Fails with SDB_INVALID above the version, or with SDB_READONLY on a follower. Not for a guest.
 * With `will_use`, the feature is in use from then on: a caller that sets a limit and then reads
 * the level in use either prevents the feature or sees it.
 */
SDB_MUST_USE sdb_status sdb__db_check_feature(sdb_db *db, uint32_t feature, bool will_use);
/* sdb__db_need_feature without that check, for data that another database has committed. */
SDB_MUST_USE sdb_status sdb__db_mark_feature(sdb_db *db, uint32_t features);

/* The level that this process confirms. Replicated databases neither use nor apply a higher one. */
unsigned sdb__format_level_own(void);

/*
 * For tests, to stand in for two releases with one build. The first function moves `features` to
 * the level FORMAT_LEVEL_END, as if the next release had added them; 0 undoes that. The second
 * chooses the release that this process is, by a level of at most FORMAT_LEVEL_END.
 */
void sdb__format_level_set_next(uint32_t features);
void sdb__format_level_set_own(unsigned level);

#endif
