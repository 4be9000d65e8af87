/* SPDX-License-Identifier: Apache-2.0 */
/*
 * projection.h: the parts of sdb/projection.h. See services/messaging/events/README.md.
 *
 * A *generation* is one build of a definition. It has its own tables, an input view, and one
 * INSTEAD OF trigger for each handler. A projection has a live generation, a building one, or both.
 */
#ifndef SDB_SERVICES_MESSAGING_EVENTS_SQL_PROJECTION_H
#define SDB_SERVICES_MESSAGING_EVENTS_SQL_PROJECTION_H

#include <sdb/projection.h>

#include "services/messaging/events/store/event_store.h"

/* Zeroed, an id is before the first one. */
struct projection_id {
    char name[SDB_EVENTS_NAME_MAX + 1];
    bool is_building;
};

struct projection {
    struct projection_id id;
    uint64_t generation, position;
    char stream_prefix[SDB_EVENTS_NAME_MAX + 1];
    bool is_inline;
    bool failed_at_event; /* the one after `position`, rather than in a schema change */
    char error[512];      /* empty unless it has failed */
};

/* A connection with an open transaction. */
struct projector {
    sdb_sql *sql;
    struct event_store store;
    struct arena arena;
};

/* ---- projection_txn.c --------------------------------------------------------------------- */

typedef sdb_status projector_fn(struct projector *projector, void *context);

/* Runs `fn` atomically in the open transaction, or else in a new one with conflict retries. */
sdb_status sdb__projector_write(sdb_sql *sql, projector_fn *fn, void *context);
/* Inserts an event into an input view. A handler cannot end the transaction or reenter. */
sdb_status sdb__projector_insert(sdb_stmt *input);

/* ---- projection_catalog.c ----------------------------------------------------------------- */

/* These read the generation at, or after, projection->id. SDB_END: there is none. */
sdb_status sdb__projection_load(const struct event_store *store, struct projection *projection);
sdb_status sdb__projection_next(const struct event_store *store, struct projection *projection);
sdb_status sdb__projection_save(const struct event_store *store,
                                const struct projection *projection);
sdb_status sdb__projection_describe(const struct event_store *store,
                                    const struct projection *projection, struct arena *arena,
                                    sdb_projection_info *out_info);
/* Takes a building `struct projection`, makes it live, and drops the generation that was live. */
projector_fn sdb__projection_swap;

/* ---- projection_schema.c ------------------------------------------------------------------ */

/* Creates the SQL objects of a generation, and sets the options of the definition. */
sdb_status sdb__generation_create(struct projector *projector, const char *definition,
                                  struct projection *projection);
/* SDB_EXISTS if one of its public names is taken, other than by the live generation. */
sdb_status sdb__generation_check_names(struct projector *projector, uint64_t generation,
                                       uint64_t live_generation);
/* The highest generation that has objects in the schema, or 0. */
sdb_status sdb__generation_highest(struct projector *projector, uint64_t *out_generation);
/* The lowest generation that has published one of this one's names, or 0. */
sdb_status sdb__generation_find_rival(struct projector *projector, uint64_t generation,
                                      uint64_t *out_rival);
/* Drops its public views, and keeps its tables. */
sdb_status sdb__generation_unpublish(struct projector *projector, uint64_t generation);
/* Creates the views that give its tables their public names. */
sdb_status sdb__generation_publish(struct projector *projector, uint64_t generation);
sdb_status sdb__generation_drop(struct projector *projector, uint64_t generation);
/* The parameters of the statement are the members of sdb_event, in order. */
sdb_status sdb__generation_prepare(sdb_sql *sql, uint64_t generation, sdb_stmt **out_input);

/* ---- projection_apply.c ------------------------------------------------------------------- */

/* Moves `id` round-robin to a generation with work up to position `head`, or returns SDB_END. */
sdb_status sdb__projection_next_due(const struct event_store *store, uint64_t head,
                                    struct projection_id *id);
/*
 * Applies events for a few milliseconds. A handler's error is stored, and is not the result.
 * `handler_timeout_ms` is for each event; 0 keeps the connection's limit.
 */
sdb_status sdb__projection_step(sdb_sql *sql, const struct projection_id *id,
                                uint64_t handler_timeout_ms);
/* sdb_projections_run, except that a failed projection is not an error. */
sdb_status sdb__projections_catch_up(sdb_sql *sql);
/* sdb_events_append_sql. With an inline projection, the positions are always assigned at once. */
sdb_status sdb__projections_append(sdb_sql *sql, const sdb_event_batch *batch,
                                   enum event_sequencing sequencing, sdb_append_result *out_result);

#endif
