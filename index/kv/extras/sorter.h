/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sorter.h: entries in the order of their keys, as many as the database file has room for: what SQL
 * sorts and groups beyond its memory.
 *
 * They are gathered in memory. What is more than that is sorted and written to the file's free
 * space as a run, as the changes of a large transaction are (spill.h): nobody else knows of it, and
 * a crash leaves nothing behind. Entries with the same key come in the order in which they were
 * added. One thread at a time.
 */
#ifndef SDB_INDEX_KV_SORTER_H
#define SDB_INDEX_KV_SORTER_H

#include <stdbool.h>
#include <sdb/kv.h>

struct sorter;

/* Can a database's file take them? False: it is read alone, or it is memory itself. */
bool sdb__sorter_has_file(const sdb_db *db);
/* `memory_bytes`: about what it gathers; `file_bytes`: what it may write, beyond that SDB_LIMIT. */
SDB_MUST_USE sdb_status sdb__sorter_new(sdb_db *db, uint64_t memory_bytes, uint64_t file_bytes,
                                        struct sorter **out_sorter);
/*
 * What a key is kept as, borrowed until the next call: itself, unless it has SDB_KEY_MAX bytes or
 * more. Then it has just as many: what it begins with, and a digest of it. So keys that are the
 * same stay together, and of different ones only those may be in the wrong order that begin alike
 * for that long.
 */
SDB_MUST_USE sdb_status sdb__sorter_key(struct sorter *s, sdb_slice key, sdb_slice *out_kept);
/* Copies an entry in. */
SDB_MUST_USE sdb_status sdb__sorter_add(struct sorter *s, sdb_slice key, sdb_slice value);
/* Goes before the first entry; no more may be added then. It may be done again. */
SDB_MUST_USE sdb_status sdb__sorter_open(struct sorter *s);
/*
 * Goes before the first entry with a key >= this one, as it is kept. The first time all runs become
 * one. SDB_END: no entry has this very key.
 */
SDB_MUST_USE sdb_status sdb__sorter_find(struct sorter *s, sdb_slice key);
/* The same, whether or not an entry has this very key. SDB_END: there are no entries. */
SDB_MUST_USE sdb_status sdb__sorter_seek(struct sorter *s, sdb_slice key);
/* The next entry, borrowed until the next call. SDB_END. */
SDB_MUST_USE sdb_status sdb__sorter_next(struct sorter *s, sdb_slice *out_key,
                                         sdb_slice *out_value);
/* NULL is allowed. */
void sdb__sorter_free(struct sorter *s);

#endif
