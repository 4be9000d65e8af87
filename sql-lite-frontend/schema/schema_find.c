/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_find.c: what a name means in a schema.
 *
 * A whole schema has every name in a hash table (schema_lookup.c). In one that is only partly
 * parsed, a name that a statement has used is kept in a trie, in lower case, with the first table
 * that has it.
 * Not here: which database is meant (resolve.c).
 */
#include <assert.h>
#include <string.h>
#include <sdb/trie.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/schema/schema_entry.h"

enum { KEY_MOST = 128 };       /* longer names are looked for each time */
enum { LAZY_NAMES_MAX = 256 }; /* tables parsed one by one, before all are */

int sdb__schema_database(const struct schema *schema, const char *name)
{
    int number = 0;

    if (!name) return DATABASE_ANY;
    while (number < DATABASES_MOST &&
           (!schema->names[number] || sdb__name_compare(schema->names[number], name) != 0))
        number++;
    if (number != DATABASE_MAIN) sdb__guard_trip();
    return number;
}

static bool is_in(int database, int wanted)
{
    return wanted == DATABASE_ANY || wanted == database;
}

/* False: it is too long for one. */
static bool key_of(const char *name, char room[KEY_MOST], sdb_slice *out_key)
{
    size_t size = 0;

    for (; name[size] && size < KEY_MOST; size++)
        room[size] = name[size] >= 'A' && name[size] <= 'Z' ? (char)(name[size] + 'a' - 'A')
                                                            : name[size];
    *out_key = (sdb_slice){room, size};
    return !name[size];
}

/* The first table of a name that has been used; NULL: it has not. */
static struct table *used_table(const struct schema *schema, const char *name)
{
    char room[KEY_MOST];
    sdb_slice key;

    return schema->used && key_of(name, room, &key) ? sdb_trie_get(schema->used, key) : NULL;
}

struct table *sdb__table_named(struct table *table, int database, const char *name)
{
    while (table && (!is_in(table->database, database) ||
                     sdb__name_compare(table->name, name) != 0))
        table = table->next;
    return table;
}

static struct table *guard_found_table(int database, const char *name, struct table *found)
{
    if (database == DATABASE_ANY) sdb__guard_table(name, found != NULL);
    return found;
}

struct table *sdb__schema_table(const struct schema *schema, int database, const char *name)
{
    const struct made *made;
    struct table *first;

    if (schema->is_whole) {
        made = sdb__lookup_find(schema, database, NAME_TABLE, name);
        return guard_found_table(database, name, made ? made->table : NULL);
    }
    first = used_table(schema, name);
    return guard_found_table(database, name,
                             sdb__table_named(first ? first : schema->tables, database, name));
}

static sdb_status use(struct schema *schema, const char *name, struct table **out_first)
{
    char room[KEY_MOST];
    sdb_slice key;

    TRY(sdb__schema_parse(schema, name));
    *out_first = sdb__table_named(schema->tables, DATABASE_ANY, name);
    if (!*out_first || !key_of(name, room, &key)) return SDB_OK;
    if (!schema->used) TRY(sdb_trie_new(schema->arena.allocator, &schema->used));
    TRY(sdb_trie_put(schema->used, key, *out_first, NULL));
    /* Each new name costs a pass over all entries. A damaged schema stays partly parsed. */
    if (sdb_trie_count(schema->used) == LAZY_NAMES_MAX) ASIDE(sdb__schema_parse(schema, NULL));
    return SDB_OK;
}

sdb_status sdb__schema_use(const struct schema *schema, int database, const char *name,
                           struct table **out)
{
    struct table *first;

    if (schema->is_whole) {
        *out = sdb__schema_table(schema, database, name);
        return SDB_OK;
    }
    first = used_table(schema, name);
    if (!first) TRY(use((struct schema *)schema, name, &first));
    *out = guard_found_table(database, name, sdb__table_named(first, database, name));
    return SDB_OK;
}

struct table *sdb__schema_fires(const struct schema *schema, int database,
                                const struct definition *trigger)
{
    if (trigger->on_schema)
        database = sdb__schema_database(schema, trigger->on_schema);
    else if (database == DATABASE_TEMP)
        database = DATABASE_ANY;
    return sdb__schema_table(schema, database, trigger->on);
}

struct index *sdb__schema_index(const struct schema *schema, int database, const char *name)
{
    const struct made *made = sdb__lookup_find(schema, database, NAME_INDEX, name);

    assert(schema->is_whole);
    if (database == DATABASE_ANY) sdb__guard_table(name, made != NULL);
    return made ? made->index : NULL;
}

struct trigger *sdb__schema_trigger(const struct schema *schema, int database, const char *name)
{
    const struct made *made = sdb__lookup_find(schema, database, NAME_TRIGGER, name);

    assert(schema->is_whole);
    return made ? made->trigger : NULL;
}

const struct index **sdb__table_indexes(struct arena *arena, const struct table *table)
{
    const struct index **list;
    size_t count = 0;

    for (const struct index *i = table->indexes; i; i = i->next) count++;
    list = sdb__arena_alloc(arena, (count + 1) * sizeof(const struct index *));
    if (!list) return NULL;
    list[count] = NULL;
    for (const struct index *i = table->indexes; i; i = i->next) list[--count] = i;
    return list;
}

int sdb__table_column(const struct table *table, const char *name)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (sdb__name_compare(table->columns[i].name, name) == 0) return (int)i;
    return ROWID - 1;
}

int sdb__catalog_of(int database, const char *name)
{
    static const char *const names[] = {"sqlite_schema", "sqlite_master", "sqlite_temp_schema",
                                        "sqlite_temp_master"};

    for (int i = 0; i < 4; i++) {
        if (sdb__name_compare(name, names[i]) != 0) continue;
        if (i < 2) return database == DATABASE_ANY ? DATABASE_MAIN : database;
        sdb__guard_trip();
        if (database == DATABASE_ANY || database == DATABASE_TEMP) return DATABASE_TEMP;
    }
    return DATABASE_ANY;
}
