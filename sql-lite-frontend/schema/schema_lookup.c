/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_lookup.c: a hash table of the names in a whole schema.
 *
 * It holds the name of each table, index and trigger, the name of its keyspace, and the parent of
 * each foreign key. Chains are doubly linked, because one parent may have thousands of children.
 * Invariant: nodes with the same name are chained from the newest entry to the oldest.
 * Cost: expected constant time. Nodes live in the schema's arena.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "sql-lite-frontend/schema/schema_entry.h"

struct name_node {
    struct name_node *next, **link; /* in its bucket; `link` points to this node */
    struct name_node *sibling;      /* the next node of the same entry */
    const char *name;
    const struct reference *reference; /* NAME_PARENT */
    uint32_t hash;                     /* of the kind, the database and the name */
    uint32_t position;                 /* in schema->made[database] */
    uint8_t kind, database;
};

/* A multiplicative hash of eight bytes at a time, ignoring ASCII case. */
static uint32_t hash_name(enum name_kind kind, int database, const char *name, size_t length)
{
    const uint64_t multiplier = UINT64_C(0x9e3779b97f4a7c15), lower = UINT64_C(0x2020202020202020);
    uint64_t hash = ((uint64_t)kind * DATABASES_MOST + (uint64_t)database) * multiplier, tail = 0;

    for (; length >= sizeof hash; length -= sizeof hash, name += sizeof hash) {
        hash = (hash ^ (get_u64((const uint8_t *)name) | lower)) * multiplier;
        hash ^= hash >> 32;
    }
    while (length) tail = tail << 8 | (uint8_t)name[--length];
    hash = (hash ^ (tail | lower)) * multiplier;
    return (uint32_t)(((hash ^ (hash >> 32)) * multiplier) >> 32);
}

static void insert_at(struct name_node **link, struct name_node *node)
{
    node->next = *link;
    node->link = link;
    if (node->next) node->next->link = &node->next;
    *link = node;
}

/* Doubles the buckets. Each chain splits into two that keep its order. */
static sdb_status grow(const sdb_allocator *allocator, struct name_lookup *lookup)
{
    const size_t half = lookup->size, size = half ? 2 * half : 16;
    struct name_node **buckets = sdb__mem_zalloc(allocator, size, sizeof(struct name_node *));

    if (!buckets) return SDB_NOMEM;
    for (size_t i = 0; i < half; i++) {
        struct name_node **ends[2] = {&buckets[i], &buckets[i + half]}, *next;

        for (struct name_node *node = lookup->buckets[i]; node; node = next) {
            const bool is_upper = node->hash & half;

            next = node->next;
            insert_at(ends[is_upper], node);
            ends[is_upper] = &node->next;
        }
    }
    sdb__mem_free(allocator, (void *)lookup->buckets);
    lookup->buckets = buckets;
    lookup->size = size;
    return SDB_OK;
}

static sdb_status add_name(struct schema *schema, struct name_node node, enum name_kind kind,
                           const char *name)
{
    struct name_lookup *lookup = &schema->lookup;
    struct made *made = &schema->made[node.database].items[node.position];
    struct name_node *added;

    if (lookup->count == lookup->size && grow(schema->arena.allocator, lookup) != SDB_OK)
        return SDB_NOMEM;
    added = sdb__arena_alloc(&schema->arena, sizeof *added);
    if (!added) return SDB_NOMEM;
    node.kind = (uint8_t)kind;
    node.name = name;
    node.hash = hash_name(kind, node.database, name, strlen(name));
    node.sibling = made->names;
    *added = node;
    made->names = added;
    insert_at(&lookup->buckets[node.hash & (lookup->size - 1)], added);
    lookup->count++;
    return SDB_OK;
}

sdb_status sdb__lookup_add(struct schema *schema, int database, size_t position)
{
    const struct made *made = &schema->made[database].items[position];
    struct name_node node = {.position = (uint32_t)position, .database = (uint8_t)database};
    sdb_status status = made->table   ? add_name(schema, node, NAME_TABLE, made->table->name)
                        : made->index ? add_name(schema, node, NAME_INDEX, made->index->name)
                                      : add_name(schema, node, NAME_TRIGGER, made->trigger->name);

    if (status == SDB_OK && made->keyspace)
        status = add_name(schema, node, NAME_KEYSPACE, made->entry.keyspace);
    node.reference = made->table ? made->table->references : NULL;
    for (; status == SDB_OK && node.reference; node.reference = node.reference->next)
        status = add_name(schema, node, NAME_PARENT, node.reference->parent);
    return status;
}

void sdb__lookup_remove(struct schema *schema, struct made *made)
{
    for (; made->names; made->names = made->names->sibling) {
        *made->names->link = made->names->next;
        if (made->names->next) made->names->next->link = made->names->link;
        schema->lookup.count--;
    }
}

void sdb__lookup_clear(struct schema *schema)
{
    for (int database = 0; schema->lookup.count && database < DATABASES_MOST; database++)
        for (size_t i = 0; i < schema->made[database].count; i++)
            schema->made[database].items[i].names = NULL;
    sdb__mem_free(schema->arena.allocator, (void *)schema->lookup.buckets);
    schema->lookup = (struct name_lookup){0};
}

/* The next node with a name: the first one if `after` is NULL. Keyspace names match exactly. */
static const struct name_node *next_named(const struct schema *schema, int database,
                                          enum name_kind kind, sdb_slice name,
                                          const struct name_node *after)
{
    const struct name_lookup *lookup = &schema->lookup;
    const uint32_t hash = hash_name(kind, database, name.data, name.size);
    const struct name_node *node;

    if (!lookup->size) return NULL;
    node = after ? after->next : lookup->buckets[hash & (lookup->size - 1)];
    for (; node; node = node->next)
        if (node->hash == hash && node->kind == kind && node->database == database &&
            (kind == NAME_KEYSPACE ? strncmp(node->name, name.data, name.size)
                                   : ascii_ncasecmp(node->name, name.data, name.size)) == 0 &&
            !node->name[name.size])
            break;
    return node;
}

/* A damaged schema may have a name twice. The older entry counts. */
static struct made *find_in(const struct schema *schema, int database, enum name_kind kind,
                            sdb_slice name)
{
    struct made *found = NULL;

    if (database >= DATABASES_MOST || !schema->made[database].count) return NULL;
    for (const struct name_node *n = NULL; (n = next_named(schema, database, kind, name, n));)
        found = &schema->made[database].items[n->position];
    return found;
}

struct made *sdb__lookup_find(const struct schema *schema, int database, enum name_kind kind,
                              const char *name)
{
    const sdb_slice key = {name, strlen(name)};
    struct made *found;

    if (database != DATABASE_ANY) return find_in(schema, database, kind, key);
    found = find_in(schema, DATABASE_TEMP, kind, key);
    for (int i = 0; !found && i < DATABASES_MOST; i++)
        if (i != DATABASE_TEMP) found = find_in(schema, i, kind, key);
    return found;
}

bool sdb__schema_has_keyspace(const struct schema *schema, int database, sdb_slice name)
{
    assert(schema->is_whole);
    return find_in(schema, database, NAME_KEYSPACE, name) != NULL;
}

bool sdb__schema_next_child(const struct schema *schema, const struct table *parent,
                            struct child_key *key)
{
    const sdb_slice name = {parent->name, strlen(parent->name)};

    assert(schema->is_whole);
    key->node = next_named(schema, parent->database, NAME_PARENT, name, key->node);
    if (!key->node) return false;
    key->table = schema->made[parent->database].items[key->node->position].table;
    key->reference = key->node->reference;
    return true;
}

size_t sdb__schema_keyspaces(const struct schema *schema, int database)
{
    const struct made_list *list = &schema->made[database];
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) count += list->items[i].keyspace != NULL;
    return count;
}

bool sdb__schema_defines(const struct schema *schema, int database, const sdb_keyspace *keyspace,
                         const char *text)
{
    const struct made_list *list = &schema->made[database];

    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].keyspace == keyspace)
            return list->items[i].entry.text && strcmp(list->items[i].entry.text, text) == 0;
    return false;
}

static int compare_id_with_entry(const void *id, const void *made)
{
    const uint32_t a = *(const uint32_t *)id, b = ((const struct made *)made)->entry.id;

    return (a > b) - (a < b);
}

struct made *sdb__lookup_entry(const struct schema *schema, const struct table *table,
                               const struct index *index)
{
    const struct made_list *list = &schema->made[table->database];
    const uint32_t id = index ? index->id : table->id;

    if (!list->count) return NULL;
    return bsearch(&id, list->items, list->count, sizeof *list->items, compare_id_with_entry);
}
