/* SPDX-License-Identifier: Apache-2.0 */
/* schema_free.c: the end of a schema, and of its holds on keyspaces. */
#include <sdb/trie.h>

#include "engine/base/mem.h"
#include "sql-lite-frontend/schema/schema_entry.h"

void sdb__schema_free(struct schema *schema, const sdb_allocator *allocator)
{
    if (!schema || --schema->uses) return;
    if (schema->link) *schema->link = schema->next;
    if (schema->next) schema->next->link = schema->link;
    sdb__keyspace_holds_done(&schema->keyspaces, allocator);
    sdb__mem_free(allocator, schema->lookup.buckets);
    sdb__buffer_done(allocator, &schema->log.changes);
    for (int i = 0; i < DATABASES_MOST; i++) sdb__mem_free(allocator, schema->made[i].items);
    if (schema->parsed && --schema->parsed->uses == 0) {
        sdb__arena_done(&schema->parsed->arena);
        sdb__mem_free(allocator, schema->parsed);
    }
    sdb_trie_free(schema->used);
    sdb__arena_done(&schema->arena);
    sdb__mem_free(allocator, schema);
}
