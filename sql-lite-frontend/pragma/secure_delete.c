/* SPDX-License-Identifier: Apache-2.0 */
/*
 * secure_delete.c: PRAGMA secure_delete, and the erasures that statements and a close ask for.
 *
 * The engine purges the data models that are open in its handle. Deletions may also be left from
 * another process, so this file first opens every table and index that can have a model.
 */
#include "sql-lite-frontend/pragma/secure_delete.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/erasure.h"
#include "sql-lite-frontend/dml/matview/matview_store.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/session_calls.h"

/* The temporary database is in memory, so it has a level but nothing to erase. */
static bool is_erasure_user(const struct sdb_sql *sql, int place, uint8_t level)
{
    return level != SECURE_DELETE_OFF && place != DATABASE_TEMP && sql->databases[place].db;
}

sdb_status sdb__secure_delete_set(struct sdb_sql *sql, int place, uint8_t level)
{
    const int first = place == DATABASE_ANY ? 0 : place;
    const int end = place == DATABASE_ANY ? DATABASES_MOST : place + 1;

    for (int i = first; i < end; i++) {
        const sdb_status status =
            is_erasure_user(sql, i, level) ? sdb__erasure_acquire(sql->databases[i].db) : SDB_OK;

        if (status == SDB_OK) continue;
        while (i-- > first)
            if (is_erasure_user(sql, i, level)) sdb__erasure_release(sql->databases[i].db);
        return status;
    }
    for (int i = first; i < end; i++) {
        struct database *d = &sql->databases[i];

        if (is_erasure_user(sql, i, d->secure_delete)) sdb__erasure_release(d->db);
        if (d->name) d->secure_delete = level;
    }
    return SDB_OK;
}

/* A program's own module stores its rows in ordinary tables, or outside the database. */
static sdb_status open_instance_model(struct sdb_sql *sql, struct method_ref ref)
{
    const struct method_spec *spec = ref_spec(&ref);
    const struct method *method = spec ? sdb__method_of(sql, spec, ref.index != NULL) : NULL;
    sdb_keyspace *keyspace = ref.index ? ref.index->keyspace : ref.table->keyspace;
    struct opened *opened;

    if (!method || !method->write || sdb__method_is_registered(sql, method->name)) return SDB_OK;
    /* An instance may need a function that this connection lacks. */
    if (method->open_models) return keyspace ? method->open_models(keyspace) : SDB_OK;
    TRY(sdb__instance_get(sql, &ref, false, &opened));
    sdb__instance_put(opened);
    return SDB_OK;
}

/* A table that fails to open does not keep the others closed. *failure keeps the first status. */
static void try_instance_model(struct sdb_sql *sql, struct method_ref ref, sdb_status *failure)
{
    if (*failure != SDB_OK) {
        ASIDE(open_instance_model(sql, ref));
        return;
    }
    *failure = open_instance_model(sql, ref);
    if (*failure != SDB_OK && *failure != SDB_NOMEM)
        *failure = sdb__status_add(*failure, "cannot remove the deleted rows of \"%s\"",
                                   ref.index ? ref.index->name : ref.table->name);
}

static sdb_status open_schema_models(struct sdb_sql *sql, const struct schema *schema, int place,
                                     sdb_status *failure)
{
    TRY(sdb__schema_parse(schema, NULL));
    for (const struct table *t = schema->tables; t; t = t->next) {
        if (t->database != place) continue;
        if (t->is_view && t->keyspace) TRY(sdb__matview_open_model(t->keyspace));
        for (const struct index *i = t->is_view ? t->indexes : NULL; i; i = i->next)
            TRY(sdb__matview_open_model(i->keyspace));
        try_instance_model(sql, (struct method_ref){.table = t}, failure);
        for (const struct index *i = t->indexes; i; i = i->next)
            try_instance_model(sql, (struct method_ref){.table = t, .index = i}, failure);
    }
    return SDB_OK;
}

static sdb_status open_all_models(struct sdb_sql *sql, int place, sdb_status *failure)
{
    struct schema *schema;
    sdb_status status;

    TRY(sdb__session_look(sql));
    schema = sql->schema;
    schema->uses++; /* opening an instance may run statements */
    status = open_schema_models(sql, schema, place, failure);
    sdb__schema_free(schema, sql->allocator);
    return status;
}

sdb_status sdb__secure_delete_open_models(struct sdb_sql *sql, int place)
{
    sdb_status failure = SDB_OK;

    TRY(open_all_models(sql, place, &failure));
    return failure;
}

/* A program may register its tokenizers later, so a table that fails to open is no error here. */
sdb_status sdb__secure_delete_pragma(struct sdb_sql *sql, int place, uint8_t level)
{
    TRY(sdb__secure_delete_set(sql, place, level));
    for (int i = 0; i < DATABASES_MOST; i++) {
        const struct database *d = &sql->databases[i];

        if ((place == DATABASE_ANY || place == i) && is_erasure_user(sql, i, d->secure_delete) &&
            sdb__erasure_is_on(d->db))
            ASIDE(sdb__secure_delete_open_models(sql, i));
    }
    return SDB_OK;
}

static sdb_status checkpoint_database(struct sdb_sql *sql, int place)
{
    sdb_db *db = sql->databases[place].db;
    sdb_status failure = SDB_OK;
    enum erasure_delay delay;

    if (sdb__erasure_is_on(db)) TRY(open_all_models(sql, place, &failure));
    TRY(sdb__erasure_checkpoint(db, &delay));
    sql->databases[place].is_erasure_delayed =
        sql->databases[place].secure_delete && (delay != DELAY_NONE || failure != SDB_OK);
    return SDB_OK;
}

sdb_status sdb__checkpoint_run(struct sdb_sql *sql, int place)
{
    for (int i = 0; i < DATABASES_MOST; i++) {
        struct database *d = &sql->databases[i];

        d->is_erasure_delayed = false;
        if ((place == DATABASE_ANY || place == i) && d->db && i != DATABASE_TEMP && !d->is_readonly)
            TRY(checkpoint_database(sql, i));
    }
    return SDB_OK;
}

struct select *sdb__checkpoint_answer(struct parse *p, sdb_db *db)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    sdb_stats s = {.size = sizeof s};
    char text[80];

    if (db && (p->status = sdb_stat(db, &s)) != SDB_OK) return NULL;
    (void)snprintf(text, sizeof text, "%" PRIu64 " AS log, 0 AS checkpointed",
                   db ? (s.log_bytes + s.page_size - 1) / s.page_size : 0);
    sdb__text_add(&t, "SELECT setting('wal_checkpoint', 0) AS busy, ");
    sdb__text_add(&t, text);
    return sdb__text_select(p, &t);
}

bool sdb__checkpoint_is_busy(const struct sdb_sql *sql)
{
    for (int i = 0; i < DATABASES_MOST; i++)
        if (sql->databases[i].is_erasure_delayed) return true;
    return false;
}

/* ---- erasures without the setting --------------------------------------------------------- */

#define NOT_ERASED "deleted data is not yet erased from the file: %s"

static void warn_of_remains(struct sdb_sql *sql, const char *cause)
{
    char text[400];

    (void)snprintf(text, sizeof text, NOT_ERASED, cause);
    sdb__session_calls.warn(sql, text);
}

/* A table that cannot be opened does not keep the others from being erased. */
static sdb_status open_models_or_warn(struct sdb_sql *sql, int place)
{
    const sdb_status status = sdb__secure_delete_open_models(sql, place);

    if (status == SDB_NOMEM || status == SDB_IO || status == SDB_CANCELLED) return status;
    if (status != SDB_OK) warn_of_remains(sql, sdb_errmsg());
    return SDB_OK;
}

/* With the setting on, the erasure is part of the request, so a delay fails the statement. */
sdb_status sdb__secure_delete_vacuum(struct sdb_sql *sql, int place, sdb_progress_fn progress,
                                     void *context)
{
    const bool must_erase = sql->databases[place].secure_delete != SECURE_DELETE_OFF;
    enum erasure_delay delay = DELAY_NONE;

    TRY(must_erase ? sdb__secure_delete_open_models(sql, place) : open_models_or_warn(sql, place));
    TRY(sdb__vacuum_and_erase(sql->databases[place].db, progress, context, &delay));
    if (delay == DELAY_NONE) return SDB_OK;
    if (must_erase) return FAIL(SDB_BUSY, NOT_ERASED, sdb__erasure_cause(delay));
    warn_of_remains(sql, sdb__erasure_cause(delay));
    return SDB_OK;
}

sdb_status sdb__secure_delete_erase(struct sdb_sql *sql, int place)
{
    sdb_db *db = sql->databases[place].db;
    enum erasure_delay delay = DELAY_NONE;
    sdb_status status;

    if (!sdb__erasure_is_possible(db)) return SDB_OK;
    status = open_models_or_warn(sql, place);
    if (status == SDB_OK) status = sdb__erase_once(db, NULL, NULL, &delay);
    if (status != SDB_OK) {
        warn_of_remains(sql, status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg());
        return sdb__erasure_plain_checkpoint(db);
    }
    if (delay != DELAY_NONE) warn_of_remains(sql, sdb__erasure_cause(delay));
    return SDB_OK;
}

/* ---- closing ------------------------------------------------------------------------------ */

/*
 * The handle may stay open for other connections. What fails or is delayed here stays scheduled. A
 * model that this handle has changed is open already, so a failure to open leaves none of its data.
 */
void sdb__secure_delete_before_close(struct sdb_sql *sql, int place)
{
    const struct database *d = &sql->databases[place];

    if (!d->db || !sql->schema) return;
    if (sdb__erasure_is_due_at_close(d->db)) ASIDE(sdb__secure_delete_open_models(sql, place));
    if ((d->own_commits || d->has_two_phase) && !MUTANT(connection_close_does_not_erase))
        ASIDE(sdb__erasure_run_pending(d->db));
}
