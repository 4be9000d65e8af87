/* SPDX-License-Identifier: Apache-2.0 */
/*
 * secure_delete.c: PRAGMA secure_delete, and PRAGMA wal_checkpoint, which carries it out.
 *
 * The engine purges the data models that are open in its handle. Deletions may also be left from
 * another process, so this file first opens every table and index that can have a model.
 */
#include "sql-lite-frontend/pragma/secure_delete.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/erasure.h"
#include "sql-lite-frontend/dml/matview/matview_store.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/sql_text.h"

/* The temporary database is in memory, so it has a level but nothing to erase. */
static bool is_erasure_user(const struct sdb_sql *sql, int place, uint8_t level)
{
    return level != SECURE_DELETE_OFF && place != DATABASE_TEMP && sql->databases[place].db;
}

sdb_status sdb__secure_delete_set(struct sdb_sql *sql, int place, uint8_t level)
{
    const int first = place == DATABASE_ANY ? 0 : place;
    const int end = place == DATABASE_ANY ? DATABASES_MOST : place + 1;
    bool is_refused[DATABASES_MOST] = {false};

    for (int i = first; i < end; i++) {
        const sdb_status status =
            is_erasure_user(sql, i, level) ? sdb__erasure_acquire(sql->databases[i].db) : SDB_OK;

        is_refused[i] = status == SDB_INVALID;
        if (status == SDB_OK || is_refused[i]) continue;
        while (i-- > first)
            if (is_erasure_user(sql, i, level) && !is_refused[i])
                sdb__erasure_release(sql->databases[i].db);
        return status;
    }
    for (int i = first; i < end; i++) {
        struct database *d = &sql->databases[i];

        if (is_refused[i]) continue;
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
    struct opened *opened;
    sdb_status status;

    if (!method || !method->write || sdb__method_is_registered(sql, method->name)) return SDB_OK;
    TRY(sdb__instance_get(sql, &ref, false, &opened));
    status = method->open_models ? method->open_models(&opened->instance) : SDB_OK;
    sdb__instance_put(opened);
    return status;
}

/* A table that fails to open, as for lack of its tokenizer, does not keep the others closed. */
static sdb_status open_schema_models(struct sdb_sql *sql, const struct schema *schema, int place,
                                     bool *out_has_all)
{
    TRY(sdb__schema_parse(schema, NULL));
    for (const struct table *t = schema->tables; t; t = t->next) {
        if (t->database != place) continue;
        if (t->is_view && t->keyspace) TRY(sdb__matview_open_model(t->keyspace));
        for (const struct index *i = t->is_view ? t->indexes : NULL; i; i = i->next)
            TRY(sdb__matview_open_model(i->keyspace));
        if (open_instance_model(sql, (struct method_ref){.table = t}) != SDB_OK)
            *out_has_all = false;
        for (const struct index *i = t->indexes; i; i = i->next)
            if (open_instance_model(sql, (struct method_ref){.table = t, .index = i}) != SDB_OK)
                *out_has_all = false;
    }
    return SDB_OK;
}

static sdb_status open_all_models(struct sdb_sql *sql, int place, bool *out_has_all)
{
    struct schema *schema;
    sdb_status status;

    TRY(sdb__session_look(sql));
    schema = sql->schema;
    schema->uses++; /* opening an instance may run statements */
    status = open_schema_models(sql, schema, place, out_has_all);
    sdb__schema_free(schema, sql->allocator);
    return status;
}

/* A program may register its tokenizers later, so a table that fails to open is no error here. */
sdb_status sdb__secure_delete_pragma(struct sdb_sql *sql, int place, uint8_t level)
{
    bool has_all;

    TRY(sdb__secure_delete_set(sql, place, level));
    for (int i = 0; i < DATABASES_MOST; i++) {
        const struct database *d = &sql->databases[i];

        if ((place == DATABASE_ANY || place == i) && is_erasure_user(sql, i, d->secure_delete) &&
            sdb__erasure_is_on(d->db))
            ASIDE(open_all_models(sql, i, &has_all));
    }
    return SDB_OK;
}

static sdb_status checkpoint_database(struct sdb_sql *sql, int place)
{
    sdb_db *db = sql->databases[place].db;
    enum erasure_delay delay;
    bool has_all = true;

    if (sdb__erasure_is_on(db)) TRY(open_all_models(sql, place, &has_all));
    TRY(sdb__erasure_checkpoint(db, &delay));
    sql->databases[place].is_erasure_delayed =
        sql->databases[place].secure_delete && (delay != DELAY_NONE || !has_all);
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

/* A model that this handle has changed is open already, so a failure leaves none of its data. */
void sdb__secure_delete_before_close(struct sdb_sql *sql, int place)
{
    const struct database *d = &sql->databases[place];
    bool has_all;

    if (d->db && sql->schema && sdb__erasure_is_due_at_close(d->db))
        ASIDE(open_all_models(sql, place, &has_all));
}
