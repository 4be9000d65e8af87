/* SPDX-License-Identifier: Apache-2.0 */
/* projection_catalog.c: the stored state of projections, and the calls that manage them. */
#include <stdio.h>

#include "services/messaging/events/sql/projection.h"
#include "sql-lite-frontend/parse/sql_text.h"

/* ---- records ------------------------------------------------------------------------------ */

static sdb_slice state_key(struct event_key *key, const struct projection_id *id)
{
    return sdb__events_key(key, EVENTS_PROJECTIONS, id->name, id->is_building);
}

static sdb_slice definition_key(struct event_key *key, const struct projection *projection)
{
    return sdb__events_key(key, EVENTS_DEFINITIONS, "", projection->generation);
}

sdb_status sdb__projection_load(const struct event_store *store, struct projection *projection)
{
    struct event_record record;
    struct event_key key;
    const sdb_status status =
        sdb__events_get(store, state_key(&key, &projection->id), NULL, &record);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_END : status;
    projection->generation = record.numbers[0];
    projection->position = record.numbers[1];
    (void)snprintf(projection->stream_prefix, sizeof projection->stream_prefix, "%s",
                   record.texts[0]);
    projection->is_inline = *record.texts[1] != '\0';
    (void)snprintf(projection->error, sizeof projection->error, "%s", record.texts[2]);
    projection->failed_at_event = *record.texts[3] != '\0';
    return SDB_OK;
}

sdb_status sdb__projection_next(const struct event_store *store, struct projection *projection)
{
    struct projection_id *id = &projection->id;
    sdb_status status = SDB_END;

    while (status == SDB_END) {
        if (id->is_building) TRY(sdb__events_next_name(store, EVENTS_PROJECTIONS, id->name));
        id->is_building = !id->is_building;
        status = sdb__projection_load(store, projection);
    }
    return status;
}

sdb_status sdb__projection_save(const struct event_store *store,
                                const struct projection *projection)
{
    const struct event_record record = {
        {projection->generation, projection->position},
        {projection->stream_prefix, projection->is_inline ? "inline" : "", projection->error,
         projection->failed_at_event ? "event" : ""}};
    struct event_key key;

    return sdb__events_put(store, state_key(&key, &projection->id), &record);
}

sdb_status sdb__projection_describe(const struct event_store *store,
                                    const struct projection *projection, struct arena *arena,
                                    sdb_projection_info *out_info)
{
    struct event_record record;
    struct event_key key;
    uint64_t head;

    TRY(sdb__events_head(store, NULL, &head));
    TRY(sdb__events_get_existing(store, definition_key(&key, projection), arena, &record));
    *out_info = (sdb_projection_info){
        projection->id.name, projection->id.is_building, projection->is_inline,
        projection->position, head - projection->position,
        *projection->error ? projection->error : NULL, record.texts[0]};
    return SDB_OK;
}

/* Rewrites the list that every append checks. */
static sdb_status save_inline_prefixes(struct projector *projector)
{
    struct sql_text text = {.allocator = projector->store.allocator};
    struct projection each = {0};
    struct event_record record = {0};
    struct event_key key;
    sdb_status status;

    while ((status = sdb__projection_next(&projector->store, &each)) == SDB_OK) {
        if (!each.is_inline || each.id.is_building) continue;
        sdb__text_add(&text, each.stream_prefix);
        sdb__text_add(&text, "\n");
    }
    if (status != SDB_END) text.status = status;
    TRY(sdb__text_keep(&text, &projector->arena, &record.texts[0]));
    return sdb__events_put(&projector->store, sdb__events_key(&key, EVENTS_INLINE_PREFIXES, "", 0),
                           &record);
}

/* ---- generations -------------------------------------------------------------------------- */

/* One that does not exist has generation 0. */
static sdb_status load_named(const struct event_store *store, const char *name, bool is_building,
                             struct projection *out_projection)
{
    sdb_status status;

    *out_projection = (struct projection){.id.is_building = is_building};
    TRY(sdb__events_check_name("a projection name", name));
    memcpy(out_projection->id.name, name, strlen(name) + 1);
    status = sdb__projection_load(store, out_projection);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status remove_generation(struct projector *projector,
                                    const struct projection *projection)
{
    const struct event_store *store = &projector->store;
    struct event_key key;

    if (!projection->generation) return SDB_OK;
    TRY(sdb__generation_drop(projector, projection->generation));
    TRY(sdb_del(store->txn, store->keyspace, definition_key(&key, projection)));
    return sdb_del(store->txn, store->keyspace, state_key(&key, &projection->id));
}

sdb_status sdb__projection_swap(struct projector *projector, void *context)
{
    const struct event_store *store = &projector->store;
    struct projection built = *(const struct projection *)context, live;
    struct event_key key;

    TRY(load_named(store, built.id.name, false, &live));
    TRY(remove_generation(projector, &live));
    TRY(sdb__generation_publish(projector, built.generation));
    TRY(sdb_del(store->txn, store->keyspace, state_key(&key, &built.id)));
    built.id.is_building = false;
    TRY(sdb__projection_save(store, &built));
    return live.is_inline || built.is_inline ? save_inline_prefixes(projector) : SDB_OK;
}

static sdb_status take_generation(struct projector *projector, uint64_t *out_generation)
{
    const struct event_store *store = &projector->store;
    struct event_key room;
    const sdb_slice key = sdb__events_key(&room, EVENTS_LAST_GENERATION, "", 0);
    struct event_record last = {0};
    const sdb_status status = sdb__events_get(store, key, NULL, &last);

    if (status != SDB_NOTFOUND) TRY(status);
    TRY(sdb__generation_highest(projector, out_generation));
    if (*out_generation < last.numbers[0]) *out_generation = last.numbers[0];
    ++*out_generation;
    return sdb__events_put(store, key, &(struct event_record){.numbers = {*out_generation}});
}

/*
 * A copy of the tables alone has generations that the event store does not know. They give up the
 * public names that a new one needs. Their rows stay, because the events may be gone.
 */
static sdb_status release_orphaned_names(struct projector *projector, uint64_t generation)
{
    for (;;) {
        struct projection rival = {0};
        struct event_record record;
        struct event_key key;
        sdb_status status;

        TRY(sdb__generation_find_rival(projector, generation, &rival.generation));
        if (!rival.generation) return SDB_OK;
        status = sdb__events_get(&projector->store, definition_key(&key, &rival), NULL, &record);
        if (status != SDB_NOTFOUND) return status;
        TRY(sdb__generation_unpublish(projector, rival.generation));
    }
}

static sdb_status check_room(const struct event_store *store)
{
    char name[SDB_EVENTS_NAME_MAX + 1] = "";

    for (int count = 0; count < SDB_PROJECTIONS_MAX; count++) {
        const sdb_status status = sdb__events_next_name(store, EVENTS_PROJECTIONS, name);

        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    }
    return FAIL(SDB_LIMIT, "a database may have at most %d projections", SDB_PROJECTIONS_MAX);
}

/* ---- commands ----------------------------------------------------------------------------- */

struct projection_command {
    enum { DEFINE, REBUILD, DROP, RETRY, SKIP } verb;
    const char *name, *definition;
    struct projection live, building;
};

static sdb_status start_build(struct projector *projector, const struct projection_command *command,
                              const char *definition)
{
    const struct event_store *store = &projector->store;
    struct projection build = {.id = command->building.id};
    struct event_key key;
    uint64_t head;

    TRY(remove_generation(projector, &command->building));
    if (!command->live.generation) TRY(check_room(store));
    TRY(take_generation(projector, &build.generation));
    TRY(sdb__generation_create(projector, definition, &build));
    TRY(release_orphaned_names(projector, build.generation));
    TRY(sdb__generation_check_names(projector, build.generation, command->live.generation));
    TRY(sdb__events_put(store, definition_key(&key, &build),
                        &(struct event_record){.texts = {definition}}));
    TRY(sdb__projection_save(store, &build));
    TRY(sdb__events_head(store, NULL, &head));
    return head ? SDB_OK : sdb__projection_swap(projector, &build);
}

static sdb_status resume(const struct event_store *store, struct projection *failed, bool skips)
{
    if (!*failed->error)
        return FAIL(SDB_INVALID, "projection \"%s\" has not failed", failed->id.name);
    if (skips && !failed->failed_at_event)
        return FAIL(SDB_INVALID, "there is no event to skip: %s", failed->error);
    failed->position += skips;
    *failed->error = '\0';
    return sdb__projection_save(store, failed);
}

static sdb_status run_command(struct projector *projector, void *context)
{
    struct projection_command *command = context;
    struct projection *live = &command->live, *building = &command->building;
    const struct event_store *store = &projector->store;
    sdb_projection_info newest;

    TRY(load_named(store, command->name, false, live));
    TRY(load_named(store, command->name, true, building));
    if (!live->generation && !building->generation)
        return command->verb == DEFINE
                   ? start_build(projector, command, command->definition)
                   : FAIL(SDB_NOTFOUND, "there is no projection \"%s\"", command->name);
    TRY(sdb__projection_describe(store, building->generation ? building : live, &projector->arena,
                                 &newest));
    switch (command->verb) {
    case DEFINE:
        if (strcmp(newest.definition, command->definition) == 0) return SDB_OK;
        return start_build(projector, command, command->definition);
    case REBUILD: return start_build(projector, command, newest.definition);
    case DROP:
        TRY(remove_generation(projector, building));
        TRY(remove_generation(projector, live));
        return live->is_inline ? save_inline_prefixes(projector) : SDB_OK;
    default: return resume(store, *building->error ? building : live, command->verb == SKIP);
    }
}

sdb_status sdb_projection_define(sdb_sql *sql, const char *name, const char *definition)
{
    struct projection_command command = {DEFINE, name, .definition = definition};

    if (definition && strlen(definition) > SDB_PROJECTION_DEFINITION_MAX)
        return FAIL(SDB_LIMIT, "a definition may have at most %d bytes",
                    SDB_PROJECTION_DEFINITION_MAX);
    if (definition && strncmp(definition, "\xef\xbb\xbf", 3) == 0) command.definition += 3;
    TRY(sdb__events_check_json("a definition", command.definition));
    return sdb__projector_write(sql, run_command, &command);
}

sdb_status sdb_projection_rebuild(sdb_sql *sql, const char *name)
{
    return sdb__projector_write(sql, run_command,
                                &(struct projection_command){REBUILD, .name = name});
}

sdb_status sdb_projection_drop(sdb_sql *sql, const char *name)
{
    return sdb__projector_write(sql, run_command, &(struct projection_command){DROP, .name = name});
}

sdb_status sdb_projection_retry(sdb_sql *sql, const char *name)
{
    return sdb__projector_write(sql, run_command,
                                &(struct projection_command){RETRY, .name = name});
}

sdb_status sdb_projection_skip(sdb_sql *sql, const char *name)
{
    return sdb__projector_write(sql, run_command, &(struct projection_command){SKIP, .name = name});
}

/* ---- listing ------------------------------------------------------------------------------ */

struct projection_listing {
    int (*fn)(void *context, const sdb_projection_info *info);
    void *context;
};

static sdb_status list_projections(struct event_store *store, void *context)
{
    const struct projection_listing *listing = context;
    struct arena arena = {.allocator = store->allocator};
    struct projection each = {0};
    sdb_projection_info info;
    sdb_status status;

    do {
        sdb__arena_reset(&arena);
        status = sdb__projection_next(store, &each);
        if (status == SDB_OK) status = sdb__projection_describe(store, &each, &arena, &info);
    } while (status == SDB_OK && !listing->fn(listing->context, &info));
    sdb__arena_done(&arena);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_projections_list(sdb_sql *sql,
                                int (*fn)(void *context, const sdb_projection_info *info),
                                void *context)
{
    sdb_db *db = NULL;

    if (!sql || !fn) return FAIL(SDB_INVALID, "the connection or the callback is NULL");
    (void)sdb_sql_database(sql, 0, &db);
    return sdb__events_reading(db, sdb_sql_txn(sql), list_projections,
                               &(struct projection_listing){fn, context});
}
