/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover_names.c: finds the table of a keyspace whose name the catalog has lost.
 *
 * The schema is recognized by its entries, and names the keyspace of each table. A keyspace gets
 * such a name only if its rows fit that table and no other, and no other keyspace's rows fit too.
 * Other rows get the name sql/unnamed/N, and so become a lost_and_found table. Chunks belong to the
 * rows whose digests they match.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/schema/chunk_audit.h"
#include "sql-lite-frontend/schema/rowkey.h"

enum { SAMPLED_ENTRIES = 256, SAMPLED_COLUMNS_MAX = 2000 };

/* A keyspace without a name, and what its first entries look like. */
struct nameless {
    struct nameless *next;
    uint32_t id;
    sdb_keyspace *keyspace;
    const char *name; /* once it is found */
    unsigned entries, columns;
    bool has_other_values, has_other_keys; /* than records, and than rowids */
    bool has_table_definition;
    uint8_t *types; /* for each column, a bit for each type that it has */
};

/* A table whose keyspace is missing. */
struct unmatched_table {
    struct unmatched_table *next;
    struct saved_entry saved;
};

struct name_search {
    struct salvage *s;
    sdb_db *db;
    struct nameless *nameless, *current;
    struct unmatched_table *tables;
    bool has_named;
    struct arena arena; /* for one row */
    /* while chunks are compared with rows: */
    sdb_txn *txn;
    sdb_keyspace *rows;
    unsigned sampled;
};

static sdb_keyspace *find_keyspace(const struct name_search *n, const char *name)
{
    for (const struct nameless *k = n->nameless; k; k = k->next)
        if (k->name && strcmp(k->name, name) == 0) return k->keyspace;
    return sdb_trie_get(n->db->names, (sdb_slice){name, strlen(name)});
}

static sdb_status give_name(struct name_search *n, struct nameless *k, const char *name,
                            const char *message)
{
    k->name = sdb__salvage_keep(n->s, name, strlen(name));
    if (!k->name) return SDB_NOMEM;
    n->has_named = true;
    return sdb__salvage_name(n->s, k->id, k->name, message);
}

/* ---- what the keyspaces hold -------------------------------------------------------------- */

static sdb_status sample_entry(void *context, sdb_slice key, sdb_slice value)
{
    struct name_search *n = context;
    struct nameless *k = n->current;
    struct value *values;
    unsigned columns;

    sdb__arena_reset(&n->arena);
    TRY(sdb__audit_decode_row(&n->arena, value, &values, &columns));
    if (columns > SAMPLED_COLUMNS_MAX) columns = 0;
    k->has_other_values |= !columns;
    k->has_other_keys |= key.size != ROW_NUMBER_SIZE;
    if (k->columns < columns) k->columns = columns;
    for (unsigned i = 0; i < columns; i++) k->types[i] |= (uint8_t)(1U << values[i].type);
    if (key.size == 4 && columns && !k->has_table_definition) {
        struct saved_entry saved = {0};
        const sdb_status status = sdb__recover_read_table(n->s, value, &saved);

        if (status == SDB_NOMEM) return status;
        k->has_table_definition = status == SDB_OK;
    }
    return ++k->entries < SAMPLED_ENTRIES ? SDB_OK : SDB_END;
}

/* The entries of the catalog are sorted by keyspace. */
static sdb_status list_nameless(struct name_search *n)
{
    struct salvage *s = n->s;

    for (size_t i = 0, end; i < s->entry_count; i = end) {
        struct nameless k = {n->nameless, .id = s->entries[i].keyspace};
        bool has_name = false;

        for (end = i; end < s->entry_count && s->entries[end].keyspace == k.id; end++)
            has_name |= s->entries[end].type == 'k';
        k.keyspace = sdb__keyspace_by_id(n->db, k.id);
        if (has_name || !k.keyspace) continue;
        k.types = sdb__arena_alloc(&s->arena, SAMPLED_COLUMNS_MAX);
        n->current = n->nameless = sdb__salvage_keep(s, &k, sizeof k);
        if (!k.types || !n->current) return SDB_NOMEM;
        memset(k.types, 0, SAMPLED_COLUMNS_MAX);
        TRY(sdb__salvage_progress(s, 0));
        TRY(sdb__recover_scan(n->db, k.keyspace, sample_entry, n));
    }
    return SDB_OK;
}

static sdb_status name_schema(struct name_search *n)
{
    struct nameless *found = NULL;

    if (find_keyspace(n, SCHEMA_KEYSPACE)) return SDB_OK;
    for (struct nameless *k = n->nameless; k; k = k->next) {
        if (k->has_table_definition && found) return SDB_OK;
        if (k->has_table_definition) found = k;
    }
    return found ? give_name(n, found, SCHEMA_KEYSPACE, "it was recognized by its entries")
                 : SDB_OK;
}

/* ---- tables ------------------------------------------------------------------------------- */

static sdb_status list_unmatched(void *context, sdb_slice key, sdb_slice value)
{
    struct name_search *n = context;
    struct unmatched_table table = {.next = n->tables};
    const sdb_status status = sdb__recover_read_table(n->s, value, &table.saved);
    const char *name = table.saved.entry.keyspace;

    (void)key;
    if (status != SDB_OK) return status == SDB_NOMEM ? status : SDB_OK;
    if (table.saved.table->spec || sdb__keyspace_judge_name((struct bytes){(const uint8_t *)name,
                                                                          strlen(name)}) ||
        strlen(name) > SDB_KEYSPACE_NAME_MAX || find_keyspace(n, name))
        return SDB_OK;
    n->tables = sdb__salvage_keep(n->s, &table, sizeof table);
    return n->tables ? SDB_OK : SDB_NOMEM;
}

/* Unless `is_typical`, the rows may predate a column, and hold text in a numeric one. */
static bool rows_fit(const struct nameless *k, const struct table *table, bool is_typical)
{
    const unsigned null = 1U << VALUE_NULL, numbers = 1U << VALUE_INT | 1U << VALUE_REAL;

    if (k->name || !k->entries || k->has_other_values || k->columns > table->column_count ||
        (k->has_other_keys && !table->without_rowid) ||
        (is_typical && (k->columns < table->column_count ||
                        k->has_other_keys != table->without_rowid)))
        return false;
    for (unsigned i = 0; i < k->columns; i++) {
        const struct column *column = &table->columns[i];
        unsigned excluded = column->not_null ? null : 0;

        if (column->affinity == AFFINITY_TEXT) excluded |= numbers;
        if (column->affinity > AFFINITY_TEXT && is_typical) excluded |= ~(null | numbers);
        if ((int)i == table->rowid) excluded = ~null;
        if (k->types[i] & excluded) return false;
    }
    return true;
}

/* The only table that the rows fit, or NULL. */
static const struct saved_entry *only_table(const struct name_search *n, const struct nameless *k,
                                            bool is_typical)
{
    const struct saved_entry *found = NULL;

    for (const struct unmatched_table *t = n->tables; t; t = t->next) {
        if (!rows_fit(k, t->saved.table, is_typical) || find_keyspace(n, t->saved.entry.keyspace))
            continue;
        if (found) return NULL;
        found = &t->saved;
    }
    return found;
}

static sdb_status name_tables(struct name_search *n, bool is_typical)
{
    for (struct nameless *k = n->nameless; k; k = k->next) {
        const struct saved_entry *table = only_table(n, k, is_typical);

        for (const struct nameless *other = n->nameless; table && other; other = other->next)
            if (other != k && rows_fit(other, table->table, is_typical)) table = NULL;
        if (table)
            TRY(give_name(n, k, table->entry.keyspace,
                          "its name was lost, and inferred from the columns of its rows"));
    }
    return SDB_OK;
}

static sdb_status name_other_rows(struct name_search *n)
{
    char name[32];

    for (struct nameless *k = n->nameless; k; k = k->next) {
        (void)snprintf(name, sizeof name, "sql/unnamed/%u", k->id);
        if (!k->name && k->entries && !k->has_other_values && !k->has_other_keys &&
            !find_keyspace(n, name))
            TRY(give_name(n, k, name, "it holds rows that fit no table, or several"));
    }
    return SDB_OK;
}

/* ---- chunks ------------------------------------------------------------------------------- */

/* SDB_NOTFOUND: n->current does not hold this value of a row. */
static sdb_status match_value(struct name_search *n, sdb_slice key, struct value reference)
{
    struct chunked_row row = {.txn = n->txn, .key = key, .chunks = n->current->keyspace};
    uint64_t digest = 0;

    for (uint32_t i = 0; i < chunk_count(reference.size); i++) {
        sdb_slice chunk;
        const sdb_status status = sdb__chunk_get(&row, &reference, i, &chunk);

        TRY(status == SDB_CORRUPT ? SDB_NOTFOUND : status);
        digest += sdb__chunk_digest(i, chunk);
    }
    return digest == (uint64_t)reference.i ? SDB_OK : SDB_NOTFOUND;
}

static sdb_status match_chunk(void *context, sdb_slice key, sdb_slice value)
{
    struct name_search *n = context;
    struct chunk_key chunk;
    struct value *values;
    unsigned columns;
    sdb_slice record;

    (void)value;
    if (!sdb__chunk_key_parse(key, &chunk)) return SDB_NOTFOUND;
    if (chunk.number && n->sampled) return SDB_OK;
    TRY(sdb_get(n->txn, n->rows, chunk.row, &record));
    sdb__arena_reset(&n->arena);
    TRY(sdb__audit_decode_row(&n->arena, record, &values, &columns));
    for (unsigned i = 0; i < columns; i++) {
        if (!value_is_reference(&values[i]) || values[i].spare != chunk.slot) continue;
        TRY(match_value(n, chunk.row, values[i]));
        return ++n->sampled < SAMPLED_ENTRIES ? SDB_OK : SDB_END;
    }
    return SDB_NOTFOUND;
}

static sdb_status name_chunks(struct name_search *n, const char *rows)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    n->rows = find_keyspace(n, rows);
    if (!n->rows ||
        snprintf(name, sizeof name, "%s" CHUNK_KEYSPACE_SUFFIX, rows) >= (int)sizeof name ||
        find_keyspace(n, name))
        return SDB_OK;
    for (n->current = n->nameless; n->current; n->current = n->current->next) {
        sdb_status status;

        if (n->current->name || !n->current->entries) continue;
        n->sampled = 0;
        TRY(sdb_txn_begin(n->db, SDB_TXN_READ, &n->txn));
        status = sdb__recover_scan(n->db, n->current->keyspace, match_chunk, n);
        sdb_txn_abort(n->txn);
        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        return give_name(n, n->current, name, "its name was lost, and found by its rows' digests");
    }
    return SDB_OK;
}

static sdb_status find_names(struct name_search *n)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";
    sdb_keyspace *schema;
    sdb_status status;

    TRY(list_nameless(n));
    TRY(name_schema(n));
    schema = find_keyspace(n, SCHEMA_KEYSPACE);
    if (!schema || !n->nameless) return SDB_OK;
    TRY(sdb__recover_scan(n->db, schema, list_unmatched, n));
    TRY(name_tables(n, true));
    TRY(name_tables(n, false));
    if (n->tables) TRY(name_other_rows(n));
    for (const struct nameless *k = n->nameless; k; k = k->next)
        if (k->name && !k->has_other_values) TRY(name_chunks(n, k->name));
    while ((status = sdb_keyspace_next(n->db, name, name)) == SDB_OK && !strncmp(name, "sql/", 4))
        TRY(name_chunks(n, name));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__recover_names(struct salvage *s, sdb_db *db, bool *out_has_named)
{
    struct name_search n = {s, db, .arena = {.allocator = s->options.allocator}};
    const sdb_status status = find_names(&n);

    *out_has_named = n.has_named;
    sdb__arena_done(&n.arena);
    return status;
}
