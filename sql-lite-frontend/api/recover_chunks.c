/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover_chunks.c: reconciles the rows of a recovered database with their chunks.
 *
 * Chunks whose address is lost are searched for among the blocks that nothing owns, and recognized
 * by the digest in their row.
 *
 * A row with an incomplete value is lost, like one whose own page was: no value is made up for it.
 * Its record, and all chunks that are left without a row, move to lost+found/.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/chunk_audit.h"

struct chunk_repair {
    struct salvage *s;
    sdb_db *db;
    struct chunk_audit audit;
    const char *table;
    sdb_keyspace *set_aside; /* the part of lost+found/ that was reported last */
    struct arena arena;      /* for one row */
    uint64_t next_block;     /* after the chunks that were found last */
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
    struct chunk_repair r = {s, db, .audit = {.report = stop_at_problem}};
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

/* ---- chunks whose address is lost --------------------------------------------------------- */

/* The chunks of one value that are missing, or were taken from a guessed address. */
struct wanted_chunks {
    sdb_keyspace *keyspace;
    struct value reference;
    uint8_t *key, *data; /* room for those of one chunk */
    size_t key_size;
    uint32_t *numbers, count;
    uint64_t digest; /* that theirs must add up to */
};

static sdb_slice wanted_key(const struct wanted_chunks *w, uint32_t number)
{
    put_u32(w->key + w->key_size - 4, htobe32(number));
    return (sdb_slice){w->key, w->key_size};
}

static sdb_status list_wanted(struct chunk_repair *r, sdb_slice row, struct wanted_chunks *w)
{
    const uint32_t chunks = chunk_count(w->reference.size);

    w->key_size = row.size + CHUNK_KEY_SUFFIX_BYTES;
    w->key = sdb__arena_alloc(&r->arena, w->key_size);
    w->data = sdb__arena_alloc(&r->arena, CHUNK_BYTES);
    w->numbers = sdb__arena_alloc(&r->arena, chunks * sizeof *w->numbers);
    if (!w->key || !w->data || !w->numbers) return SDB_NOMEM;
    memcpy(w->key, row.data, row.size);
    put_u16(w->key + row.size, htobe16(w->reference.spare));
    w->digest = (uint64_t)w->reference.i;
    for (uint32_t i = 0; i < chunks; i++) {
        const sdb_slice key = wanted_key(w, i);
        sdb_slice chunk;
        const sdb_status status = sdb_get(r->audit.txn, w->keyspace, key, &chunk);

        if (status != SDB_NOTFOUND) TRY(status);
        if (status == SDB_NOTFOUND ||
            sdb__salvage_trust(r->s, w->keyspace->tree.id, key, chunk) != SALVAGE_CURRENT)
            w->numbers[w->count++] = i;
        else
            w->digest -= sdb__chunk_digest(i, chunk);
    }
    return SDB_OK;
}

/* Reads the wanted chunks one after another from *block on, and moves that past the first. */
static sdb_status read_wanted(struct chunk_repair *r, const struct wanted_chunks *w,
                              uint64_t *block, bool stores, uint64_t *out_digest)
{
    uint64_t next = *block;

    *out_digest = 0;
    for (uint32_t i = 0; i < w->count; i++) {
        const sdb_slice chunk = {w->data, chunk_size(w->reference.size, w->numbers[i])};
        uint64_t place;

        TRY(sdb__salvage_read_unowned(r->s, next, w->data, chunk.size, &place));
        if (!i) *block = place_first(place) + 1;
        next = place_first(place) + place_blocks(place);
        *out_digest += sdb__chunk_digest(w->numbers[i], chunk);
        if (stores) TRY(sdb_put(NULL, w->keyspace, wanted_key(w, w->numbers[i]), chunk));
    }
    if (stores) r->next_block = next;
    return SDB_OK;
}

/* Tries each start from `block` up to `end`. SDB_END: none has the wanted chunks. */
static sdb_status search_blocks(struct chunk_repair *r, const struct wanted_chunks *w,
                                uint64_t block, uint64_t end)
{
    while (block < end) {
        uint64_t start = block, digest;

        TRY(read_wanted(r, w, &block, false, &digest));
        if (digest == w->digest) return read_wanted(r, w, &start, true, &digest);
    }
    return SDB_END;
}

static sdb_status find_chunks(void *context, sdb_keyspace *rows, sdb_slice key, const char *problem)
{
    struct chunk_repair *r = context;
    sdb_keyspace *chunks = sdb__chunk_keyspace(r->audit.txn, r->audit.rows);
    struct value *values;
    sdb_slice record;
    unsigned count;

    (void)problem;
    if (rows != r->audit.rows || !chunks) return SDB_OK;
    sdb__arena_reset(&r->arena);
    TRY(sdb_get(r->audit.txn, rows, key, &record));
    TRY(sdb__audit_decode_row(&r->arena, record, &values, &count));
    for (unsigned i = 0; i < count; i++) {
        struct wanted_chunks wanted = {chunks, .reference = values[i]};
        sdb_status status;

        if (!value_is_reference(&values[i])) continue;
        TRY(list_wanted(r, key, &wanted));
        if (!wanted.count) continue;
        status = search_blocks(r, &wanted, r->next_block, UINT64_MAX);
        if (status == SDB_END) status = search_blocks(r, &wanted, 0, r->next_block);
        if (status != SDB_END) TRY(status);
    }
    return SDB_OK;
}

/* ---- rows that stay incomplete ------------------------------------------------------------ */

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
        struct chunk_repair r = {s, db, {.table = e->table, .report = find_chunks}, e->entry.name,
                                 .arena = {.allocator = s->options.allocator}};
        sdb_keyspace *rows;
        sdb_status status;

        if (strcmp(e->entry.kind, "table") != 0 || (e->table && e->table->spec)) continue;
        TRY(sdb_keyspace_open(db, e->entry.keyspace, SDB_KEYSPACE_MUST_EXIST, &rows));
        status = s->has_unowned_chunks ? audit_table(&r, rows) : SDB_OK;
        sdb__arena_done(&r.arena);
        TRY(status);
        r.audit.report = remove_entry;
        TRY(audit_table(&r, rows));
    }
    return SDB_OK;
}
