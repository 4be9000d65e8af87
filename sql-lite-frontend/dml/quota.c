/* SPDX-License-Identifier: Apache-2.0 */
/* quota.c: how large a connection lets its databases become (quota.h). */
#include "sql-lite-frontend/dml/quota.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"

#define PAGES_MOST (UINT32_MAX - 1) /* a file has no more ids for them */

uint32_t sdb__quota_pages(const struct database *d, int64_t wanted)
{
    int64_t has = d->db ? (int64_t)sdb__db_content_pages(d->db, 0) : 0;

    if (wanted < 1) return d->pages_most ? d->pages_most : PAGES_MOST;
    if (wanted < has) wanted = has;
    return wanted < PAGES_MOST ? (uint32_t)wanted : PAGES_MOST;
}

static bool removes(const struct statement *s)
{
    return s->kind == STATEMENT_DELETE ||
           (s->kind >= STATEMENT_DROP_TABLE && s->kind <= STATEMENT_DROP_TRIGGER);
}

const struct quota *sdb__quota_begin(const struct sdb_stmt *stmt, struct quota *room)
{
    if (stmt->sql->depth || removes(stmt->parse.statement)) return NULL; /* the outermost counts */
    for (int i = 0; i < DATABASES_MOST; i++)
        room->before_bytes[i] = stmt->run.txns[i] ? sdb__txn_written_bytes(stmt->run.txns[i]) : 0;
    return room;
}

static sdb_status judge_database(const struct database *d, uint64_t more_bytes)
{
    if (sdb__db_content_pages(d->db, more_bytes) <= d->pages_most) return SDB_OK;
    TRY(sdb__db_tidy(d->db));
    if (sdb__db_content_pages(d->db, more_bytes) <= d->pages_most) return SDB_OK;
    return FAIL(SDB_FULL, "database or disk is full; \"%s\" is limited to %u pages: delete rows "
                "and commit, or raise PRAGMA max_page_count", d->name, d->pages_most);
}

sdb_status sdb__quota_judge(const struct run *run)
{
    for (int i = 0; i < DATABASES_MOST; i++) {
        const struct database *d = &run->sql->databases[i];
        uint64_t bytes;

        if (!d->pages_most || !run->txns[i]) continue;
        bytes = sdb__txn_written_bytes(run->txns[i]);
        if (bytes != run->quota->before_bytes[i]) TRY(judge_database(d, bytes));
    }
    return SDB_OK;
}
