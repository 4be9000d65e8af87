/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_registry.c: the process's list and struct types, with reference counts (nested_type.h).
 *
 * One mutex guards the hash table, the counts and the free list. Slots never move, so a thread
 * that has a reference reads its type without the mutex.
 */
#include <pthread.h>
#include <string.h>

#include "engine/base/arena_cleanup.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/schema/nested_type.h"

enum { TYPE_NUMBERS = 1 << 24, CHUNK_SLOTS = 1 << 12, TYPE_BUCKET_BITS = 16 };

struct type_slot {
    struct nested_type *type;
    size_t references;
    uint32_t next; /* in its bucket, or in the free list; 0 ends both */
};

struct type_reference {
    struct arena_cleanup cleanup;
    size_t owner_bytes; /* the running total for sdb__nested_type_bytes */
    uint32_t number;
};

static pthread_mutex_t registry_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct type_slot *slot_chunks[TYPE_NUMBERS / CHUNK_SLOTS];
static uint32_t type_buckets[1 << TYPE_BUCKET_BITS], first_free_type, highest_type;

static void lock_types(void) { (void)pthread_mutex_lock(&registry_mutex); }
static void unlock_types(void) { (void)pthread_mutex_unlock(&registry_mutex); }
static void guard_types_in_fork(void)
{
    (void)pthread_atfork(lock_types, unlock_types, unlock_types);
}

static struct type_slot *type_slot(uint32_t number)
{
    return &slot_chunks[number / CHUNK_SLOTS][number % CHUNK_SLOTS];
}

const struct nested_type *sdb__nested_type(struct strict type)
{
    assert(strict_is_nested(type) && type.nested && type_slot(type.nested)->type);
    return type_slot(type.nested)->type;
}

/* The link that holds the number of the type, or else the 0 that ends its bucket. */
static uint32_t *find_type_link(const char *name)
{
    uint32_t hash = 0, *link;

    for (const char *at = name; *at; at++) hash = (hash ^ (uint8_t)*at) * UINT32_C(0x9e3779b1);
    link = &type_buckets[hash >> (32 - TYPE_BUCKET_BITS)];
    while (*link && strcmp(type_slot(*link)->type->name, name) != 0) link = &type_slot(*link)->next;
    return link;
}

static void release_type(uint32_t number)
{
    struct type_slot *slot = type_slot(number);
    struct nested_type *type = slot->type;

    assert(slot->references);
    if (--slot->references) return;
    *find_type_link(type->name) = slot->next;
    *slot = (struct type_slot){.next = first_free_type};
    first_free_type = number;
    for (unsigned i = 0; i < type->count; i++)
        if (type->fields[i].type.nested) release_type(type->fields[i].type.nested);
    sdb__mem_free(&sdb__mem_default, type);
}

static void drop_type_reference(struct arena_cleanup *cleanup)
{
    lock_types();
    release_type(((struct type_reference *)cleanup)->number);
    unlock_types();
}

static sdb_status reserve_type_slot(void)
{
    struct type_slot **chunk;

    if (first_free_type) return SDB_OK;
    if (highest_type + 1 == TYPE_NUMBERS)
        return FAIL(SDB_LIMIT, "%u list and struct types are in use at once", highest_type);
    chunk = &slot_chunks[(highest_type + 1) / CHUNK_SLOTS];
    if (!*chunk) *chunk = sdb__mem_zalloc(&sdb__mem_default, CHUNK_SLOTS, sizeof **chunk);
    if (!*chunk) return SDB_NOMEM;
    first_free_type = ++highest_type;
    return SDB_OK;
}

static sdb_status add_type(const struct nested_type *head, const struct nested_field *fields,
                           uint32_t *link, size_t *total_bytes)
{
    size_t size = sizeof *head + strlen(head->name) + strlen(head->standard_name) + 2;
    struct nested_type *made;
    char *text;

    for (unsigned i = 0; i < head->count; i++) size += sizeof *fields + strlen(fields[i].name) + 1;
    TRY(reserve_type_slot());
    made = sdb__mem_alloc(&sdb__mem_default, size);
    if (!made) return SDB_NOMEM;
    *made = *head;
    made->name = text = (char *)&made->fields[head->count];
    made->standard_name = text = stpcpy(text, head->name) + 1;
    text = stpcpy(text, head->standard_name) + 1;
    for (unsigned i = 0; i < head->count; i++) {
        made->fields[i] = (struct nested_field){text, member_type(fields[i].type), fields[i].range};
        text = stpcpy(text, fields[i].name) + 1;
        if (fields[i].type.nested) type_slot(fields[i].type.nested)->references++;
    }
    *link = first_free_type;
    first_free_type = type_slot(*link)->next;
    *type_slot(*link) = (struct type_slot){.type = made};
    *total_bytes += size;
    return SDB_OK;
}

size_t sdb__nested_type_bytes(const struct arena *owner)
{
    const struct arena_cleanup *last = sdb__arena_find_cleanup(owner, drop_type_reference);

    return last ? ((const struct type_reference *)last)->owner_bytes : 0;
}

sdb_status sdb__nested_type_intern(struct arena *owner, const struct nested_type *head,
                                   const struct nested_field *fields, struct strict *out)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct type_reference *reference = sdb__arena_alloc(owner, sizeof *reference);
    size_t bytes = sdb__nested_type_bytes(owner);
    sdb_status status;
    uint32_t *link;

    if (!reference) return SDB_NOMEM;
    (void)pthread_once(&once, guard_types_in_fork);
    lock_types();
    link = find_type_link(head->name);
    status = *link ? SDB_OK : add_type(head, fields, link, &bytes);
    if (status == SDB_OK) {
        type_slot(*link)->references++;
        *reference = (struct type_reference){{drop_type_reference, NULL}, bytes, *link};
        sdb__arena_add_cleanup(owner, &reference->cleanup);
        out->nested = *link & (TYPE_NUMBERS - 1);
    }
    unlock_types();
    return status;
}

sdb_status sdb__nested_type_keep(struct arena *owner, struct strict type)
{
    const struct nested_type *live = sdb__nested_type(type);

    return sdb__nested_type_intern(owner, live, live->fields, &type);
}
