/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/table.h: keys in memory, in no order, each found at once: a hash table. Works without a
 * database. For keys in their order, or by how they begin, there is sdb/trie.h.
 *
 * Keys are bytes, of any size below 4 GiB, copied; up to SDB_TABLE_SHORT of them cost no memory of
 * their own. Values are pointers of yours, never NULL. A table grows in small steps, so no call
 * takes long, however many keys there are; what it has grown to it keeps until it is freed. Who
 * chooses the keys cannot make them collide.
 *
 * Threads: not locked. Any number may read, or one may change.
 */
#ifndef SDB_TABLE_H
#define SDB_TABLE_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_table sdb_table;

enum { SDB_TABLE_SHORT = 8 }; /* bytes */

/* Memory from `allocator` (NULL: malloc). *out_table is owned: sdb_table_free. */
SDB_API SDB_MUST_USE sdb_status sdb_table_new(const sdb_allocator *allocator,
                                              sdb_table **out_table);
SDB_API void sdb_table_free(sdb_table *table); /* NULL is allowed; values are left alone */

SDB_API uint64_t sdb_table_count(const sdb_table *table);

/* Sets key to value. *out_old (NULL is allowed): the value that it had, or NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_table_put(sdb_table *table, sdb_slice key, void *value,
                                              void **out_old);
/* The key's value; NULL: it is not there. */
SDB_API void *sdb_table_get(const sdb_table *table, sdb_slice key);
/* Removes the key, and returns its value; NULL: it was not there. */
SDB_API void *sdb_table_del(sdb_table *table, sdb_slice key);

/*
 * A walk through all keys; begin with zeros. There is nothing to end:
 *
 *     sdb_table_walk walk = {0};
 *
 *     while (sdb_table_next(t, &walk, &key, &value))
 *
 * What is there all the time is met once, whatever is put and removed meanwhile.
 */
typedef struct sdb_table_walk {
    uint32_t at, slot, group_bits, segment_bits, ended, left;
    uint64_t changes;
    const void *bucket;
} sdb_table_walk;

/* 1, with *out_key, borrowed until the table changes, and *out_value (each may be NULL). 0: end. */
SDB_API int sdb_table_next(const sdb_table *table, sdb_table_walk *walk, sdb_slice *out_key,
                           void **out_value);

#ifdef __cplusplus
}
#endif
#endif
