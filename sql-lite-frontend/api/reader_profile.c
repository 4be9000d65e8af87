/* SPDX-License-Identifier: Apache-2.0 */
/* reader_profile.c: copies the settings and private names of a connection. See reader_profile.h. */
#include "sql-lite-frontend/api/reader_profile.h"

#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/cache_size.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/exec/spill_policy.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/schema_entry.h"

struct reader_profile {
    atomic_uint uses;
    struct private_names names;
    struct sql_pragmas pragmas;
    uint32_t limits[LIMITS];
    uint64_t memory_bytes;
    /* The main connection uses the rest to notice changes. */
    unsigned settings, attached;
    const struct registration *newest_module; /* only compared; a removal raises `settings` */
    uint64_t temp_commits, temp_version;
};

/* ---- private names ------------------------------------------------------------------------ */

static sdb_status add_private_name(struct buffer *list, const char *name)
{
    return sdb__buffer_append(&sdb__mem_default, list, name, strlen(name) + 1);
}

static sdb_status add_temp_entries(struct private_names *names, const struct made_list *entries)
{
    for (size_t i = 0; i < entries->count; i++) {
        const struct entry *entry = &entries->items[i].entry;

        if (strcmp(entry->kind, "trigger") == 0) names->has_triggers = true;
        else TRY(add_private_name(&names->tables, entry->name));
    }
    return SDB_OK;
}

/* It reads what is committed, because the connection's schema is that of its open transaction. */
static sdb_status collect_temp_names(struct reader_profile *profile, const sdb_sql *sql)
{
    sdb_db *temp = sql->databases[DATABASE_TEMP].db;
    sdb_txn *txns[DATABASES_MOST] = {NULL};
    struct schema *schema;
    sdb_status status;

    if (!temp) return SDB_OK;
    profile->temp_commits = sdb__db_data_version(temp);
    TRY(sdb_txn_begin(temp, SDB_TXN_READ, &txns[DATABASE_TEMP]));
    status = sdb__schema_read(sql->databases, txns, 0, sql->allocator, NULL, &schema);
    if (status == SDB_OK) {
        profile->temp_version = schema->versions[DATABASE_TEMP];
        status = add_temp_entries(&profile->names, &schema->made[DATABASE_TEMP]);
        sdb__schema_free(schema, sql->allocator);
    }
    sdb_txn_abort(txns[DATABASE_TEMP]);
    return status;
}

/* sdb__method_name lists the program's modules after the built-in ones that they do not hide. */
static sdb_status collect_module_names(struct private_names *names, const sdb_sql *sql)
{
    unsigned number = 0;
    const char *name;

    EACH_BUILTIN_METHOD(m)
        number += sdb__method_find(sql, (*m)->name, false) == *m;
    while ((name = sdb__method_name(sql, number++))) TRY(add_private_name(&names->modules, name));
    return SDB_OK;
}

static sdb_status collect_private_names(struct reader_profile *profile, const sdb_sql *sql)
{
    struct private_names *names = &profile->names;

    for (int i = DATABASE_ATTACHED; i < DATABASES_MOST; i++)
        names->has_attached |= sql->databases[i].db != NULL;
    for (const struct own_function *f = sql->functions; f; f = f->next)
        if (!f->removed) TRY(add_private_name(&names->functions, f->own.name));
    TRY(collect_module_names(names, sql));
    return collect_temp_names(profile, sql);
}

/* ---- the main connection ------------------------------------------------------------------ */

/* In SQLite's dialect, a query outside a transaction ends PRAGMA defer_foreign_keys. */
static bool must_run_all_queries(const sdb_sql *sql)
{
    return sql->guard.fn || sql->databases[DATABASE_MAIN].is_exclusive ||
           (sql->defer_references && !session_is_open(sql));
}

struct reader_profile *sdb__reader_profile_new(const sdb_sql *sql)
{
    struct reader_profile *profile;
    sdb_status status;

    if (must_run_all_queries(sql) || sdb__spill_would_expose(sql)) return NULL;
    ASIDE(profile = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *profile));
    if (!profile) return NULL;
    atomic_init(&profile->uses, 1);
    memcpy(&profile->pragmas, &sql->pragmas, sizeof sql->pragmas);
    memcpy(profile->limits, sql->limits, sizeof profile->limits);
    profile->memory_bytes = sql->options.memory_bytes;
    profile->settings = sql->settings;
    profile->attached = sql->attached;
    profile->newest_module = sql->methods.registrations;
    ASIDE(status = collect_private_names(profile, sql));
    if (status == SDB_OK) return profile;
    sdb__reader_profile_release(profile);
    return NULL;
}

/* SDB_END: the schema of the temporary database has changed, and not only its rows. */
static sdb_status pass_temp_commits(struct reader_profile *profile, sdb_db *temp)
{
    uint64_t version;
    sdb_txn *txn;

    TRY(sdb_txn_begin(temp, SDB_TXN_READ, &txn));
    const sdb_status status = sdb__schema_version(temp, txn, &version);

    sdb_txn_abort(txn);
    TRY(status);
    if (version != profile->temp_version) return SDB_END;
    profile->temp_commits = sdb__db_data_version(temp);
    return SDB_OK;
}

bool sdb__reader_profile_is_current(struct reader_profile *profile, const sdb_sql *sql)
{
    sdb_db *temp = sql->databases[DATABASE_TEMP].db;
    sdb_status status = SDB_OK;
    const bool differs = profile->settings != sql->settings || profile->attached != sql->attached ||
                         profile->newest_module != sql->methods.registrations ||
                         memcmp(&profile->pragmas, &sql->pragmas, sizeof sql->pragmas) != 0;

    if (differs || must_run_all_queries(sql)) return false;
    if (temp && sdb__db_data_version(temp) != profile->temp_commits)
        ASIDE(status = pass_temp_commits(profile, temp));
    return status == SDB_OK;
}

/* ---- readers ------------------------------------------------------------------------------ */

void sdb__reader_profile_retain(struct reader_profile *profile)
{
    if (profile) profile->uses++;
}

void sdb__reader_profile_release(struct reader_profile *profile)
{
    if (!profile || --profile->uses) return;
    sdb__buffer_done(&sdb__mem_default, &profile->names.tables);
    sdb__buffer_done(&sdb__mem_default, &profile->names.functions);
    sdb__buffer_done(&sdb__mem_default, &profile->names.modules);
    sdb__mem_free(&sdb__mem_default, profile);
}

const struct private_names *sdb__reader_profile_names(const struct reader_profile *profile)
{
    return &profile->names;
}

sdb_status sdb__reader_profile_enroll(sdb_sql *reader)
{
    struct database *d = &reader->databases[DATABASE_MAIN];

    assert(d->is_readonly && !d->is_counted && d->has_cache_request);
    /* Its request for the default size would override a smaller PRAGMA cache_size. */
    sdb__cache_withdraw(d->db, d->cache_bytes);
    d->has_cache_request = false;
    /*
     * A lookup with an empty list of the program's functions wants a built-in one, and is not
     * guarded. Removing a function leaves an entry, so the reader's list is never empty.
     */
    TRY(sdb_sql_define(reader, &(sdb_function){.size = sizeof(sdb_function), .name = "reader"}));
    assert(reader->functions);
    return SDB_OK;
}

void sdb__reader_profile_apply(const struct reader_profile *profile, sdb_sql *reader)
{
    reader->pragmas = profile->pragmas;
    if (!reader->pragmas.has_set_references) reader->pragmas.references = reader->is_standard;
    memcpy(reader->limits, profile->limits, sizeof reader->limits);
    reader->options.memory_bytes = profile->memory_bytes;
    session_expire_plans(reader);
}

bool sdb__reader_profile_admits(const sdb_stmt *stmt)
{
    return stmt->parse.statement->kind == STATEMENT_SELECT && !is_writing_select(stmt);
}
