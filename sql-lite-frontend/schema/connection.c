/* SPDX-License-Identifier: Apache-2.0 */
/* connection.c: keeps the schema of a connection current, and reads its switches. */
#include "sql-lite-frontend/schema/connection.h"

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/process_version.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_base.h"

unsigned sdb__locking_unread(const struct sdb_sql *sql)
{
    unsigned unread = 0;

    if (!sql->locking.is_used || !session_is_open(sql)) return 0;
    for (int i = 0; i < DATABASES_MOST; i++)
        if (sql->txns[i] && !sdb__txn_has_read(sql->txns[i])) unread |= 1u << i;
    return unread;
}

void sdb__locking_keep_unread(struct sdb_sql *sql, unsigned unread)
{
    for (int i = 0; unread >> i; i++)
        if (unread & 1u << i && sql->txns[i]) sdb__txn_disregard_reads(sql->txns[i]);
    if (unread) session_changed(sql);
}

static sdb_status is_current(struct sdb_sql *sql, sdb_txn *const *txns, bool *out)
{
    uint64_t version;

    *out = sql->schema && sql->schema->attached == sql->attached;
    if (!*out) return SDB_OK;
    if (session_has_only_main(sql) && txns[DATABASE_MAIN]) {
        const uint64_t sight = sdb__txn_base(txns[DATABASE_MAIN]);

        if (sight && sight == sql->schema->sights[DATABASE_MAIN]) return SDB_OK;
    }
    EACH_DATABASE(i) {
        uint64_t sight = txns[i] ? sdb__txn_base(txns[i]) : 0;

        if (!txns[i] || (sight && sight == sql->schema->sights[i])) continue;
        if (SELDOM(sql->schema->has_one_sight[i])) {
            sql->has_outlived_sight = true;
            *out = false;
            return SDB_OK;
        }
        TRY(sdb__schema_version(sql->databases[i].db, txns[i], &version));
        *out = version == sql->schema->versions[i];
        if (!*out) return SDB_OK;
        sql->schema->sights[i] = sight;
    }
    return SDB_OK;
}

sdb_status sdb__session_schema(struct sdb_sql *sql, sdb_txn *const *txns)
{
    const bool open = session_is_open(sql) && txns[DATABASE_MAIN] == sql->txns[DATABASE_MAIN];
    const uint64_t stirred = process_version() + 1;
    struct schema *schema;
    bool same = open && sql->schema_stirred == stirred && sql->schema &&
                sql->schema->attached == sql->attached;

    if (!same) TRY(is_current(sql, txns, &same));
    if (!same) {
        const unsigned unread = sdb__locking_unread(sql);

        TRY(sdb__schema_read(sql->databases, txns, sql->attached, sql->allocator, sql->schema,
                             &schema));
        sdb__schema_free(sql->schema, sql->allocator);
        sql->schema = schema;
        session_doubt_schema(sql);
        schema->next = sql->schemas;
        if (schema->next) schema->next->link = &schema->next;
        schema->link = &sql->schemas;
        sql->schemas = schema;
        for (struct table *table = schema->tables; table; table = table->next)
            if (!table->spec) table->sql = sql; /* those parsed later take it from the schema */
        sdb__locking_keep_unread(sql, unread);
        if (sql->is_standard != schema->is_standard[DATABASE_MAIN] &&
            !sql->pragmas.has_set_references && !MUTANT(standard_dialect_without_foreign_keys))
            sql->pragmas.references = !sql->is_standard;
        sql->is_standard = schema->is_standard[DATABASE_MAIN];
    }
    if (open) sql->schema_stirred = stirred;
    sql->schema->functions = sql->functions;
    sql->schema->collations = &sql->collations;
    sql->schema->sql = sql;
    return SDB_OK;
}

/* Reading the schema gives SDB_CONFLICT only if the owner of a shared database has gone. */
sdb_status sdb__session_look(struct sdb_sql *sql)
{
    enum { ATTEMPTS_MAX = 1000 };
    sdb_txn *txns[DATABASES_MOST];
    unsigned attempts = 0;
    sdb_status status;

    if (session_is_open(sql)) {
        status = sdb__session_schema(sql, sql->txns);
        return status == SDB_CONFLICT && sql->schema ? SDB_OK : status; /* ROLLBACK must work */
    }
    do {
        TRY(sdb__txns_begin(sql, SDB_TXN_READ, txns));
        status = sdb__session_schema(sql, txns);
        sdb__txns_abort(txns);
    } while (status == SDB_CONFLICT && ++attempts < ATTEMPTS_MAX);
    return status;
}

sdb_status sdb__session_loosen(struct sdb_sql *sql, int database, sdb_keyspace *keyspace)
{
    struct loose *loose = sdb__mem_alloc(sql->allocator, sizeof *loose);

    if (!loose) return SDB_NOMEM;
    sdb__keyspace_hold(keyspace);
    *loose = (struct loose){sql->loose, keyspace, database};
    sql->loose = loose;
    return SDB_OK;
}

sdb_status sdb__session_may_write(const struct sdb_sql *sql)
{
    if (sql->pragmas.query_only)
        return FAIL(SDB_READONLY, "attempt to write a readonly database; set PRAGMA query_only = "
                    "OFF to allow writes");
    return SDB_OK;
}

int sdb_sql_feature(sdb_sql *sql, sdb_feature feature, int on)
{
    if ((unsigned)feature > SDB_FEATURE_FOREIGN_KEY_ACTIONS) return 0;
    if (on >= 0 && feature == SDB_FEATURE_FILES) {
        const bool is_readonly = sql->databases[DATABASE_MAIN].is_readonly;

        sql->pragmas.file_access = on ? FILES_GRANTED
                                      : is_readonly ? FILES_CONFINED : FILES_BY_DEFAULT;
    }
    if (on >= 0 && session_has(sql, feature) != (on > 0)) {
        sql->pragmas.disabled ^= 1u << feature;
        session_expire_plans(sql);
    }
    return session_has(sql, feature);
}
