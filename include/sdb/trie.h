/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/trie.h: keys in their order, in memory, found letter by letter: for names and routes, what
 * begins like this, what comes near it. Works without a database.
 *
 * Keys are bytes, of any size below 4 GiB, copied; one may begin with another. Values are pointers
 * of yours, never NULL. A search costs as much as the key is long, however many there are.
 *
 * Threads: not locked. Any number may read, or one may change. A shared trie (below) is read
 * while it changes.
 */
#ifndef SDB_TRIE_H
#define SDB_TRIE_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_trie sdb_trie;

/* Memory from `allocator` (NULL: malloc). *out_trie is owned: sdb_trie_free. */
SDB_API SDB_MUST_USE sdb_status sdb_trie_new(const sdb_allocator *allocator, sdb_trie **out_trie);
SDB_API void sdb_trie_free(sdb_trie *trie); /* NULL is allowed; values are left alone */

SDB_API uint64_t sdb_trie_count(const sdb_trie *trie);

/* Sets key to value. *out_old (NULL is allowed): the value that it had, or NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_trie_put(sdb_trie *trie, sdb_slice key, void *value,
                                             void **out_old);
/* The key's value; NULL: it is not there. */
SDB_API void *sdb_trie_get(const sdb_trie *trie, sdb_slice key);
/* Removes the key, and returns its value; NULL: it was not there. */
SDB_API void *sdb_trie_del(sdb_trie *trie, sdb_slice key);

/*
 * The first key >= `key`, or with `behind` not 0 the first > `key`: 1, with *out_key, borrowed
 * until it is removed, and *out_value (each may be NULL); 0: there is none. So a walk goes from key
 * to key, whatever is changed between its steps:
 *
 *     for (more = sdb_trie_seek(t, first, 0, &key, &value); more;
 *          more = sdb_trie_seek(t, key, 1, &key, &value))
 */
SDB_API int sdb_trie_seek(const sdb_trie *trie, sdb_slice key, int behind, sdb_slice *out_key,
                          void **out_value);

/* The longest key that `text` begins with: its value, and *out_size, its bytes. NULL: none. */
SDB_API void *sdb_trie_longest(const sdb_trie *trie, sdb_slice text, size_t *out_size);

/*
 * Calls fn for each key that becomes `key` by changing, adding or leaving out at most `distance`
 * bytes, in their order, until it returns not 0. `key` has at most SDB_TRIE_NEAR_MOST bytes:
 * SDB_LIMIT.
 */
enum { SDB_TRIE_NEAR_MOST = 255 };
typedef int (*sdb_trie_fn)(void *context, sdb_slice key, void *value, unsigned distance);
SDB_API SDB_MUST_USE sdb_status sdb_trie_near(const sdb_trie *trie, sdb_slice key,
                                              unsigned distance, sdb_trie_fn fn, void *context);

/* ---- for many threads ----------------------------------------------------------------------- */

/*
 * A trie that is read all the time and changed now and then, as routes are. Readers never wait and
 * never begin again; each has the trie as it was when he came:
 *
 *     const sdb_trie *routes = sdb_shared_trie_enter(shared, &visit);
 *     handler = sdb_trie_longest(routes, path, NULL);
 *     sdb_shared_trie_leave(shared, visit);
 *
 * Changes take turns, and each copies the nodes on its key's way. What they replace is kept while
 * somebody is inside who came before. Any thread may call anything, but for the one that frees it.
 */
typedef struct sdb_shared_trie sdb_shared_trie;

/* *out_shared is owned: sdb_shared_trie_free. */
SDB_API SDB_MUST_USE sdb_status sdb_shared_trie_new(const sdb_allocator *allocator,
                                                    sdb_shared_trie **out_shared);
SDB_API void sdb_shared_trie_free(sdb_shared_trie *shared); /* nobody is inside; NULL is allowed */

/* As sdb_trie_put; the value NULL removes the key. SDB_NOMEM: nothing has changed. */
SDB_API SDB_MUST_USE sdb_status sdb_shared_trie_set(sdb_shared_trie *shared, sdb_slice key,
                                                    void *value, void **out_old);
/* The trie as it is now; it and its keys are borrowed until the visit is left. */
SDB_API const sdb_trie *sdb_shared_trie_enter(sdb_shared_trie *shared, unsigned *out_visit);
SDB_API void sdb_shared_trie_leave(sdb_shared_trie *shared, unsigned visit);
/* Waits until all who are inside now have left: then replaced values may be freed. Not inside. */
SDB_API void sdb_shared_trie_wait(sdb_shared_trie *shared);

#ifdef __cplusplus
}
#endif
#endif
