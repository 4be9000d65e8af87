/* SPDX-License-Identifier: Apache-2.0 */
/*
 * current_names.c: maps the keyspaces of renamed tables and indexes to names for a copy.
 *
 * A keyspace is named after its table, as in "sql/orders/7", and keeps that name when the table is
 * renamed. The name is also in the table's schema entry, and begins those of its extra keyspaces,
 * such as "sql/orders/7+chunks". A copy replaces it in all three places.
 */
#include "sql-lite-frontend/api/current_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/api/clean_backup.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/schema/schema_entry.h"

enum { ENTRY_KEYSPACE_FIELD = 3, ENTRY_FIELDS_MAX = 16 }; /* docs/format/sql.md */

struct keyspace_names {
    const char *stored;
    const char *current; /* NULL: the same */
};

static int compare_stored_names(const void *a, const void *b)
{
    return strcmp(((const struct keyspace_names *)a)->stored,
                  ((const struct keyspace_names *)b)->stored);
}

static const struct keyspace_names *find_owner(const struct current_names *names,
                                               const char *stored)
{
    if (!names->count) return NULL;
    return bsearch(&(struct keyspace_names){stored, NULL}, names->owners, names->count,
                   sizeof *names->owners, compare_stored_names);
}

static bool is_schema_header(sdb_slice key)
{
    return key.size == sizeof(uint32_t) && memcmp(key.data, "\0\0\0", key.size) == 0;
}

/* Whether two keyspace names are equal up to their ids. */
static bool have_same_stem(const char *stored, const char *current)
{
    const size_t length = (size_t)(strrchr(current, '/') - current) + 1;

    return strncmp(stored, current, length) == 0 && !strchr(stored + length, '/');
}

static sdb_status add_owner(struct current_names *names, const sdb_txn *txn,
                            const struct entry *entry)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1], *current = NULL;

    sdb__ddl_keyspace_name(entry->name, entry->id, 0, name);
    if (!have_same_stem(entry->keyspace, name)) {
        /* New names differ from each other by their ids, but an orphan may have this one. */
        for (unsigned serial = 1; sdb__keyspace_find_seen(txn, name); serial++)
            sdb__ddl_keyspace_name(entry->name, entry->id, serial, name);
        current = sdb__arena_alloc(&names->arena, strlen(name) + 1);
        if (!current) return SDB_NOMEM;
        memcpy(current, name, strlen(name) + 1);
        if (!names->renamed) names->renamed = entry->name;
    }
    TRY(sdb__mem_reserve(names->arena.allocator, &names->owners, &names->capacity,
                         names->count + 1, sizeof *names->owners));
    names->owners[names->count++] = (struct keyspace_names){entry->keyspace, current};
    return SDB_OK;
}

static sdb_status add_owners(struct current_names *names, const sdb_txn *txn, sdb_cursor *cursor)
{
    sdb_slice key, value;
    sdb_status status;

    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        struct entry entry;

        if (is_schema_header(key)) continue;
        TRY(sdb__entry_decode(key, value, &names->arena, &entry));
        if (entry.keyspace) TRY(add_owner(names, txn, &entry));
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__current_names_read(struct current_names *names, const sdb_allocator *allocator,
                                   sdb_txn *txn)
{
    sdb_keyspace *schema = sdb__keyspace_find_seen(txn, SCHEMA_KEYSPACE);
    sdb_cursor *cursor;

    *names = (struct current_names){.arena.allocator = allocator};
    if (!schema) return SDB_OK;
    TRY(sdb_cursor_open(txn, schema, NULL, &cursor));
    const sdb_status status = add_owners(names, txn, cursor);

    sdb_cursor_close(cursor);
    if (names->count)
        qsort(names->owners, names->count, sizeof *names->owners, compare_stored_names);
    return status;
}

void sdb__current_names_done(struct current_names *names)
{
    const sdb_allocator *allocator = names->arena.allocator;

    if (!allocator) return;
    sdb__buffer_done(allocator, &names->record);
    sdb__mem_free(allocator, names->owners);
    sdb__arena_done(&names->arena);
    *names = (struct current_names){0};
}

bool sdb__current_names_keyspace(const struct current_names *names, const char *stored,
                                 char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    const size_t length = sdb__keyspace_owner_length(stored);

    (void)snprintf(out, SDB_KEYSPACE_NAME_MAX + 1, "%.*s", (int)length, stored);
    const struct keyspace_names *owner = find_owner(names, out);

    if (owner && owner->current)
        (void)snprintf(out, SDB_KEYSPACE_NAME_MAX + 1, "%s%s", owner->current, stored + length);
    else
        (void)snprintf(out, SDB_KEYSPACE_NAME_MAX + 1, "%s", stored);
    return owner || !sdb__keyspace_has_rows(stored);
}

sdb_status sdb__schema_record_move(sdb_slice record, const char *keyspace,
                                   const sdb_allocator *allocator, struct buffer *out)
{
    const struct value missing[ENTRY_FIELDS_MAX] = {{.type = VALUE_NULL}};
    struct value fields[ENTRY_FIELDS_MAX], *at[ENTRY_FIELDS_MAX];
    uint16_t wanted[ENTRY_FIELDS_MAX];
    unsigned count = ENTRY_FIELDS_MAX;

    for (unsigned i = 0; i < count; i++) {
        wanted[i] = (uint16_t)i;
        at[i] = &fields[i];
    }
    if (!sdb__record_get(record.data, record.size, wanted, count, missing, at))
        return FAIL(SDB_CORRUPT, "a schema entry is corrupt; run sdb check");
    fields[ENTRY_KEYSPACE_FIELD] = value_text(keyspace, strlen(keyspace));
    while (count > ENTRY_KEYSPACE_FIELD + 2 && fields[count - 1].type == VALUE_NULL) count--;
    return sdb__record_put(allocator, out, fields, count);
}

sdb_status sdb__current_names_record(struct current_names *names, sdb_slice key, sdb_slice *record)
{
    struct entry entry;

    if (!names->renamed || is_schema_header(key)) return SDB_OK;
    TRY(sdb__entry_decode(key, *record, &names->arena, &entry));
    const struct keyspace_names *owner = entry.keyspace ? find_owner(names, entry.keyspace) : NULL;

    if (!owner || !owner->current) return SDB_OK;
    names->record.size = 0;
    TRY(sdb__schema_record_move(*record, owner->current, names->arena.allocator, &names->record));
    *record = (sdb_slice){names->record.data, names->record.size};
    return SDB_OK;
}
