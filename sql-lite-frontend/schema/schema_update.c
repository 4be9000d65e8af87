/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_update.c: applies a connection's own CREATE and DROP statements to its loaded schema.
 *
 * Reading the schema again costs time for every entry. So a statement logs the entries that it
 * creates and drops, with the schema version after each. If those versions lead from the loaded
 * version to the transaction's, the log is the whole difference, and only those entries are
 * applied. Any other change, such as ALTER TABLE, a rollback or another connection's commit, breaks
 * the chain, and the schema is read again.
 *
 * A dropped entry stays in its list as a tombstone, and its objects stay in memory. Once dropped
 * entries outnumber the others the schema is read again, which frees them at amortized constant
 * cost.
 */
#include <stdatomic.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/process_version.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/schema/schema_entry.h"

#define NO_VERSION UINT64_MAX /* differs from every stored version */

enum { DROPPED_SLACK = 64 };

struct logged_change {
    uint32_t id;
    int database;
    bool is_drop;
};

void sdb__schema_log_clear(struct schema *schema)
{
    schema->log.changes.size = 0;
    memcpy(schema->log.versions, schema->versions, sizeof schema->versions);
}

sdb_status sdb__schema_write_logged(sdb_db *db, sdb_txn *txn, struct schema *schema, int database,
                                    const struct entry *entry)
{
    const struct logged_change change = {entry->id, database, !entry->kind};
    const uint64_t expected = schema->log.versions[database];
    uint64_t before, after;

    schema->log.versions[database] = NO_VERSION;
    TRY(sdb__schema_version(db, txn, &before));
    TRY(change.is_drop ? sdb__schema_del(db, txn, entry->id) : sdb__schema_put(db, txn, entry));
    TRY(sdb__schema_version(db, txn, &after));
    TRY(sdb__buffer_append(schema->arena.allocator, &schema->log.changes, &change, sizeof change));
    if (before == expected) schema->log.versions[database] = after;
    return SDB_OK;
}

static struct made *find_by_id(const struct made_list *list, uint32_t id)
{
    size_t low = 0, high = list->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (list->items[middle].entry.id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < list->count && list->items[low].entry.id == id ? &list->items[low] : NULL;
}

struct table *sdb__schema_table_by_id(const struct schema *schema, int database, uint32_t id)
{
    const struct made *made = find_by_id(&schema->made[database], id);

    return made && made->state == PARSED ? made->table : NULL;
}

/* The list has the temporary database first, then the others by number. */
static struct table *table_before(const struct schema *schema, int database)
{
    for (int i = database; database != DATABASE_TEMP && i >= 0; i--)
        if (i != DATABASE_TEMP && schema->tails[i]) return schema->tails[i];
    return schema->tails[DATABASE_TEMP];
}

void sdb__schema_link_table(struct schema *schema, struct table *table)
{
    struct table *previous = table_before(schema, table->database);
    struct table **at = previous ? &previous->next : &schema->tables;

    table->previous = previous;
    table->next = *at;
    if (table->next) table->next->previous = table;
    *at = schema->tails[table->database] = table;
}

static void unlink_table(struct schema *schema, const struct table *table)
{
    struct table *previous = table->previous;

    *(previous ? &previous->next : &schema->tables) = table->next;
    if (table->next) table->next->previous = previous;
    if (schema->tails[table->database] == table)
        schema->tails[table->database] =
            previous && previous->database == table->database ? previous : NULL;
}

static void unlink_index(const struct index *index)
{
    struct index **at = &index->table->indexes;

    while (*at != index) at = &(*at)->next;
    *at = index->next;
}

static void unlink_trigger(struct schema *schema, const struct trigger *trigger)
{
    struct trigger **at = trigger->table ? &trigger->table->triggers : &schema->strays;

    while (*at != trigger) at = &(*at)->next;
    *at = trigger->next;
}

/* SDB_END: the schema must be read again. */
static sdb_status apply_drop(struct schema *schema, int database, uint32_t id)
{
    struct made_list *list = &schema->made[database];
    struct made *made = find_by_id(list, id);

    if (!made || made->state != PARSED) return SDB_END;
    if (made->table && (made->table->indexes || made->table->triggers)) return SDB_END;
    if (made->table) unlink_table(schema, made->table);
    if (made->index && !MUTANT(dropped_index_stays_loaded)) unlink_index(made->index);
    if (made->trigger) unlink_trigger(schema, made->trigger);
    sdb__lookup_remove(schema, made);
    schema->outdated_entries -= made_is_outdated(made);
    schema->log.dropped++;
    *made = (struct made){.entry.id = id, .state = DROPPED};
    while (list->count && list->items[list->count - 1].state == DROPPED) list->count--;
    schema->next_ids[database] = list->count ? list->items[list->count - 1].entry.id + 1 : 1;
    return SDB_OK;
}

static sdb_status apply_create(sdb_db *db, sdb_txn *txn, struct schema *schema, int database,
                               uint32_t id)
{
    const struct made_list *list = &schema->made[database];

    if (list->count && list->items[list->count - 1].entry.id >= id) return SDB_END;
    /* A new table may be the one that a temporary trigger lost by DETACH. */
    if (schema->strays) return SDB_END;
    return sdb__schema_append(db, txn, schema, database, id);
}

static bool has_too_many_dropped(const struct schema *schema)
{
    return schema->log.dropped > schema->lookup.count + DROPPED_SLACK;
}

sdb_status sdb__schema_apply_log(const struct database *databases, sdb_txn *const *txns,
                                 struct schema *schema)
{
    const struct logged_change *changes = (const void *)schema->log.changes.data;
    const size_t count = schema->log.changes.size / sizeof *changes;
    sdb_status status = SDB_OK;

    if (!schema->is_whole || has_too_many_dropped(schema)) return SDB_OK;
    for (int i = 0; i < DATABASES_MOST; i++) {
        uint64_t version = schema->log.versions[i];

        if (txns[i]) TRY(sdb__schema_version(databases[i].db, txns[i], &version));
        if (version != schema->log.versions[i]) return SDB_OK;
    }
    for (size_t i = 0; i < count && status == SDB_OK; i++) {
        const int database = changes[i].database;

        status = changes[i].is_drop ? apply_drop(schema, database, changes[i].id)
                                    : apply_create(databases[database].db, txns[database], schema,
                                                   database, changes[i].id);
    }
    memset(schema->sights, 0, sizeof schema->sights);
    memcpy(schema->versions, schema->log.versions, sizeof schema->versions);
    if (status != SDB_OK) {
        schema->versions[DATABASE_MAIN] = NO_VERSION;
        schema->log.is_half_applied = true;
    }
    sdb__schema_log_clear(schema);
    return status == SDB_NOMEM ? status : SDB_OK; /* a full read reports any other problem */
}

uint64_t sdb__schema_stirred(bool stir)
{
    return stir ? process_version_raise() : process_version();
}
