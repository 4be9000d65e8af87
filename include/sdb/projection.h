/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/projection.h: SQL tables that are computed from the events of sdb/events.h.
 * docs/messaging/events.md describes the JSON of a definition.
 *
 * Each event is applied exactly once, because the rows and the checkpoint share a commit. A new
 * definition is built in tables of its own, and replaces the live ones when it has caught up.
 *
 * These functions work on the connection's main database, under its authorizer and limits. They
 * join its open transaction, or else commit by themselves. A call that fails changes nothing.
 * SDB_NOTFOUND means that there is no projection of that name.
 */
#ifndef SDB_PROJECTION_H
#define SDB_PROJECTION_H

#include <sdb/events.h>
#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_PROJECTIONS_MAX = 100,
    SDB_PROJECTION_HANDLERS_MAX = 200,
    SDB_PROJECTION_DEFINITION_MAX = 1 << 18 /* bytes */
};

/* Like sdb_events_append, and also applies inline projections. If one fails, so does the append. */
SDB_API SDB_MUST_USE sdb_status sdb_events_append_sql(sdb_sql *sql, const sdb_event_batch *batch,
                                                      sdb_append_result *out_result);

/*
 * Starts to build a projection, and discards an unfinished build. Does nothing if the text is that
 * of the current definition. In an empty event store, the projection is live at once.
 * SDB_INVALID: the JSON or its SQL is wrong. SDB_EXISTS: a table name is taken.
 */
SDB_API SDB_MUST_USE sdb_status sdb_projection_define(sdb_sql *sql, const char *name,
                                                      const char *definition);
/* Builds the current definition again, from the first event. */
SDB_API SDB_MUST_USE sdb_status sdb_projection_rebuild(sdb_sql *sql, const char *name);
/* Removes a projection and its tables. */
SDB_API SDB_MUST_USE sdb_status sdb_projection_drop(sdb_sql *sql, const char *name);
/* These continue a failed projection, at or after its event. SDB_INVALID: it has not failed. */
SDB_API SDB_MUST_USE sdb_status sdb_projection_retry(sdb_sql *sql, const char *name);
SDB_API SDB_MUST_USE sdb_status sdb_projection_skip(sdb_sql *sql, const char *name);

/*
 * Applies the events that are stored now to all projections, in short transactions, and swaps in
 * finished builds. `sdb serve` does this by itself. A handler's error stops only its projection.
 * Returns SDB_CONSTRAINT with that error after advancing the others; their progress is kept.
 */
SDB_API SDB_MUST_USE sdb_status sdb_projections_run(sdb_sql *sql);

/* The strings are valid until the callback returns. */
typedef struct sdb_projection_info {
    const char *name;
    int is_building, is_inline;
    uint64_t position; /* the checkpoint: all events up to here have been applied */
    uint64_t lag;      /* the number of events after it */
    const char *error; /* NULL unless it has failed */
    const char *definition;
} sdb_projection_info;

/* Lists by name; during a rebuild a name appears twice. A result other than 0 ends the list. */
SDB_API SDB_MUST_USE sdb_status sdb_projections_list(
    sdb_sql *sql, int (*fn)(void *context, const sdb_projection_info *info), void *context);

#ifdef __cplusplus
}
#endif
#endif
