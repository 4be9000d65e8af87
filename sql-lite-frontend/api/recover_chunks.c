/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover_chunks.c: reconciles the rows of a recovered database with their chunks.
 *
 * A row with an incomplete value is lost, like one whose own page was: no value is made up for it.
 * Its record, and all chunks that are left without a row, move to lost+found/.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/chunk_audit.h"

struct chunk_repair {
    struct salvage *s;
    sdb_db *db;
    struct chunk_audit audit;
    const char *table;
    sdb_keyspace *set_aside; /* the part of lost+found/ that was reported last */
};

static sdb_status poll_recovery(void *context)
{
    return sdb__salvage_progress(((struct chunk_repair *)context)->s, 0);
}

/* Runs both audits, each in a snapshot that has what the one before has changed. */
static sdb_status audit_table(struct chunk_repair *r, sdb_keyspace *rows)
{
    sdb_status status = SDB_OK;

    r->audit.allocator = r->s->options.allocator;
    r->audit.rows = rows;
    r->audit.poll = poll_recovery;
    r->audit.context = r;
    for (int pass = 0; pass < 2 && status == SDB_OK; pass++) {
        TRY(sdb_txn_begin(r->db, SDB_TXN_READ, &r->audit.txn));
        status = (pass ? sdb__audit_orphaned_chunks : sdb__audit_chunked_values)(&r->audit);
        sdb_txn_abort(r->audit.txn);
    }
    return status;
}

static sdb_status stop_at_problem(void *context, sdb_keyspace *keyspace, sdb_slice key,
                                  const char *problem)
{
    (void)context;
    (void)keyspace;
    (void)key;
    return FAIL(SDB_CORRUPT, "%s", problem);
}

sdb_status sdb__recover_has_bad_chunks(struct salvage *s, sdb_db *db, bool *out)
{
    struct chunk_repair r = {s, db, {.report = stop_at_problem}, NULL, NULL};
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";
    sdb_keyspace *rows;
    sdb_status status;

    *out = false;
    if (!(s->superblock.features & FEATURE_SQL_CHUNKS)) return SDB_OK;
    while ((status = sdb_keyspace_next(db, name, name)) == SDB_OK && !strncmp(name, "sql/", 4)) {
        if (strchr(strrchr(name, '/'), EXTRA_KEYSPACE_MARK)) continue;
        TRY(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &rows));
        status = audit_table(&r, rows);
        if (status != SDB_OK) break;
    }
    *out = status == SDB_CORRUPT;
    return status == SDB_END || *out ? SDB_OK : status;
}

static sdb_status move_to_lost_and_found(struct chunk_repair *r, sdb_keyspace *keyspace,
                                         sdb_slice key)
{
    char name[sizeof LOST_AND_FOUND + SDB_KEYSPACE_NAME_MAX];
    sdb_keyspace *copy;
    sdb_slice value;

    (void)snprintf(name, sizeof name, LOST_AND_FOUND "%s", sdb_keyspace_name(keyspace));
    TRY(sdb_keyspace_open(r->db, name, 0, &copy));
    TRY(sdb_get(r->audit.txn, keyspace, key, &value));
    TRY(sdb_put(NULL, copy, key, value));
    TRY(sdb_del(NULL, keyspace, key));
    if (copy == r->set_aside) return SDB_OK;
    r->set_aside = copy;
    return sdb__salvage_report(r->s, (sdb_finding){
        SDB_FINDING_UNCERTAIN,
        keyspace == r->audit.rows ? "it holds the records of rows that have lost a large value"
                                  : "it holds the chunks of large values whose row is lost",
        .keyspace = name});
}

static sdb_status remove_entry(void *context, sdb_keyspace *keyspace, sdb_slice key,
                               const char *problem)
{
    struct chunk_repair *r = context;

    if (keyspace == r->audit.rows) {
        const sdb_slice next = {sdb__salvage_keep(r->s, key.data, key.size), key.size + 1};

        if (!next.data) return SDB_NOMEM;
        TRY(sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_LOST, problem,
                                                    sdb_keyspace_name(keyspace), r->table, &key,
                                                    &next}));
    }
    return move_to_lost_and_found(r, keyspace, key);
}

sdb_status sdb__recover_chunks(struct salvage *s, sdb_db *db, const struct saved_entry *entries)
{
    for (const struct saved_entry *e = entries; e; e = e->next) {
        struct chunk_repair r = {s, db, {.table = e->table, .report = remove_entry}, e->entry.name,
                                 NULL};
        sdb_keyspace *rows;

        if (strcmp(e->entry.kind, "table") != 0 || (e->table && e->table->spec)) continue;
        TRY(sdb_keyspace_open(db, e->entry.keyspace, SDB_KEYSPACE_MUST_EXIST, &rows));
        TRY(audit_table(&r, rows));
    }
    return SDB_OK;
}
