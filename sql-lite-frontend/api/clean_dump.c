/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clean_dump.c: cleans, in a temporary database, only the keyspaces that may have deleted rows.
 *
 * A purge finds its model through the SQL schema, so the temporary database also gets the schema,
 * and an empty keyspace for every other table and index. A model with hints may compute them from
 * its table, which is therefore copied along if the model is purged.
 */
#include "sql-lite-frontend/api/clean_dump.h"

#include <sdb/kinds.h>
#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/db/content_features.h"
#include "index/kv/extras/clean_copy.h"
#include "index/model/model_deleted.h"
#include "sql-lite-frontend/api/clean_backup.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/connection.h"

enum treatment { LEAVE_EMPTY, REPLACE_HINTS, PURGE };

struct replaced_keyspace {
    sdb_keyspace *source; /* held */
    sdb_keyspace *target;
    enum treatment treatment;
};

struct clean_dump {
    sdb_db *db;
    const char *name;
    sdb_progress_fn progress;
    void *context;
    struct schema *schema;
    struct replaced_keyspace *replaced;
    size_t count, capacity;
    bool has_purges;
    struct unlogged_copy copy;
    sdb_txn *txn; /* on the temporary database */
};

static struct replaced_keyspace *find_replaced(const struct clean_dump *d,
                                               const sdb_keyspace *source)
{
    for (size_t i = 0; i < d->count; i++)
        if (d->replaced[i].source == source) return &d->replaced[i];
    return NULL;
}

static sdb_status note_replacement(void *out_found, sdb_keyspace *keyspace, sdb_slice key,
                                   sdb_slice value)
{
    (void)keyspace;
    (void)key;
    (void)value;
    *(bool *)out_found = true;
    return SDB_OK;
}

static sdb_status choose_treatment(void *context, sdb_keyspace *keyspace)
{
    struct clean_dump *d = context;
    enum treatment treatment = LEAVE_EMPTY;

    if (d->name && strcmp(d->name, keyspace->name) != 0) return SDB_OK;
    if (!sdb__keyspace_is_orphan(d->schema, DATABASE_MAIN, keyspace->name)) {
        const sdb_status status = sdb__model_find_deleted(d->copy.from, keyspace);
        bool has_replacements = sdb__model_has_hints(keyspace);

        if (status < SDB_OK) return status;
        if (status == SDB_END)
            TRY(sdb__model_replace_unused_names(keyspace, d->copy.from, note_replacement,
                                                &has_replacements));
        if (status == SDB_END && !has_replacements) return SDB_OK;
        treatment = status == SDB_OK ? PURGE : REPLACE_HINTS;
    }
    TRY(sdb__mem_reserve(d->db->allocator, &d->replaced, &d->capacity, d->count + 1,
                         sizeof *d->replaced));
    sdb__keyspace_hold(keyspace);
    d->replaced[d->count++] = (struct replaced_keyspace){keyspace, NULL, treatment};
    if (treatment == PURGE) d->has_purges = true;
    return SDB_OK;
}

static bool has_rows_of(const struct table *table, const sdb_keyspace *keyspace)
{
    char chunks[SDB_KEYSPACE_NAME_MAX + 1];

    sdb__chunk_keyspace_name(table->keyspace, chunks);
    return keyspace == table->keyspace || strcmp(keyspace->name, chunks) == 0;
}

static bool is_read_by_purge(const struct clean_dump *d, const sdb_keyspace *keyspace)
{
    if (!sdb__keyspace_has_rows(keyspace->name)) return true;
    for (const struct table *t = d->schema->tables; t; t = t->next)
        for (const struct index *i = t->indexes; i; i = i->next) {
            const struct replaced_keyspace *r = find_replaced(d, i->keyspace);

            if (r && r->treatment == PURGE && sdb__model_has_hints(r->source) &&
                has_rows_of(t, keyspace))
                return true;
        }
    return false;
}

static sdb_status put_hint(void *context, sdb_keyspace *source, sdb_slice key, sdb_slice value)
{
    struct clean_dump *d = context;

    return sdb__unlogged_copy_put(&d->copy, find_replaced(d, source)->target, key, value);
}

static sdb_status copy_if_needed(void *context, sdb_keyspace *source)
{
    struct clean_dump *d = context;
    struct replaced_keyspace *r = find_replaced(d, source);
    sdb_keyspace_options settings = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *target;

    if (!r && !d->has_purges) return SDB_OK;
    TRY(sdb_keyspace_settings(source, &settings));
    settings.compression = SDB_COMPRESSION_NONE;
    settings.level = 0;
    TRY(sdb_keyspace_make(d->copy.to, source->name, &settings, &target));
    if (r) r->target = target;
    if (r ? r->treatment == LEAVE_EMPTY : !is_read_by_purge(d, source)) return SDB_OK;
    TRY(sdb__unlogged_copy_keyspace(&d->copy, source, target));
    if (!r) return SDB_OK;
    if (r->treatment == REPLACE_HINTS)
        TRY(sdb__model_recompute_hints(source, d->copy.from, put_hint, d));
    TRY(sdb__model_replace_unused_names(source, d->copy.from, put_hint, d));
    return sdb__flush_unlogged(d->copy.to, &d->copy.batch);
}

/* The models that were left empty may fail to open, which matters only if a needed one does. */
static sdb_status purge_copied_models(const struct clean_dump *d)
{
    const sdb_status opened = sdb__sql_open_models(d->copy.to);

    for (size_t i = 0; i < d->count; i++) {
        sdb_keyspace *target = d->replaced[i].target;

        if (!target || d->replaced[i].treatment != PURGE) continue;
        if (!atomic_load(&target->state->attachment))
            return opened != SDB_OK ? opened : FAIL(SDB_BUSY, "the schema changed during the dump");
        TRY(sdb__sql_purge_model(target));
    }
    return SDB_OK;
}

static sdb_status poll_dump(void *context, uint64_t done_bytes)
{
    const struct clean_dump *d = context;

    if (!d->progress || !d->progress(d->context, done_bytes, done_bytes)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the dump was cancelled");
}

static sdb_status prepare_dump(struct clean_dump *d)
{
    TRY(sdb__sql_open_models(d->db));
    TRY(sdb__sql_read_whole_schema(d->db, d->copy.from, &d->schema));
    TRY(sdb__sql_each_keyspace(d->db, choose_treatment, d));
    if (!d->count) return SDB_END;
    TRY(sdb__temporary_db_open(d->db, &d->copy.to));
    TRY(sdb__sql_each_keyspace(d->db, copy_if_needed, d));
    if (d->has_purges) TRY(purge_copied_models(d));
    return sdb_txn_begin(d->copy.to, SDB_TXN_READ, &d->txn);
}

sdb_status sdb__clean_dump_open(sdb_db *db, sdb_txn *txn, const char *name,
                                sdb_progress_fn progress, void *context,
                                struct clean_dump **out_dump)
{
    const uint32_t with_models = FEATURE_SQL_METHODS | FEATURE_SQL_ENGINES | FEATURE_SQL_STANDARD;
    uint32_t features;

    *out_dump = NULL;
    TRY(sdb__db_content_features(db, &features));
    if (!(features & with_models) || (name && !sdb__keyspace_has_rows(name))) return SDB_OK;
    struct clean_dump *d = sdb__mem_alloc(db->allocator, sizeof *d);

    if (!d) return SDB_NOMEM;
    *d = (struct clean_dump){.db = db, .name = name, .progress = progress, .context = context,
                             .copy = {.from = txn, .poll = poll_dump, .context = d}};
    sdb__writes_init(&d->copy.batch, db->allocator, false);
    const sdb_status status = prepare_dump(d);

    if (status == SDB_OK) *out_dump = d;
    else sdb__clean_dump_close(d);
    return status == SDB_END ? SDB_OK : status;
}

void sdb__clean_dump_redirect(const struct clean_dump *dump, sdb_txn **txn, sdb_keyspace **keyspace)
{
    const struct replaced_keyspace *r = dump ? find_replaced(dump, *keyspace) : NULL;

    if (!r || !r->target) return; /* without a target, it has been dropped */
    *txn = dump->txn;
    *keyspace = r->target;
}

void sdb__clean_dump_close(struct clean_dump *dump)
{
    if (!dump) return;
    const sdb_allocator *allocator = dump->db->allocator;

    sdb_txn_abort(dump->txn);
    ASIDE(sdb_close(dump->copy.to)); /* nothing in it needs to last */
    for (size_t i = 0; i < dump->count; i++) sdb__keyspace_release(dump->replaced[i].source);
    sdb__schema_free(dump->schema, allocator);
    sdb__writes_done(&dump->copy.batch);
    sdb__mem_free(allocator, dump->replaced);
    sdb__mem_free(allocator, dump);
}
