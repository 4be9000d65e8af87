/* SPDX-License-Identifier: Apache-2.0 */
/* above.h: what the floors above ask of a database's handle. */
#ifndef SDB_INDEX_KV_ABOVE_H
#define SDB_INDEX_KV_ABOVE_H

#include <stdbool.h>
#include <sdb/kv.h>
#include <sdb/sync.h>

const sdb_allocator *sdb__db_allocator(const sdb_db *db);
const sdb_options *sdb__db_options(const sdb_db *db); /* with their defaults filled in */
struct io *sdb__db_io(const sdb_db *db);               /* its backend; NULL in a guest */
bool sdb__db_is_readonly(const sdb_db *db);
sdb_durability sdb__db_durability(const sdb_db *db); /* of commits that choose none */
const char *sdb__db_path(const sdb_db *db); /* sdb_path */
/* Has nothing ever been committed to it? */
bool sdb__db_is_unused(const sdb_db *db);
/* Whether another process or node may write to the database too. */
bool sdb__db_has_other_writers(sdb_db *db);
/* A counter by which the users of a handle tell each other of their changes. */
void sdb__db_raise_data_version(sdb_db *db);
uint64_t sdb__db_data_version(const sdb_db *db);
/* A number above `after`, and above all that this has given since the database was opened. */
uint64_t sdb__db_next_schema(sdb_db *db, uint64_t after);

/*
 * From now on only those who know `feature` (engine/pager/superblock.h) open the file: for what
 * the log does not show to be new. The first time that takes a checkpoint. It fails, and changes
 * nothing, while a member or a replica has not confirmed the feature (format_level.h).
 * `feature` may have any number of bits; the owner checks all before it stores one.
 * The writes of a transaction use txn_features.h instead, which waits for the commit.
 */
SDB_MUST_USE sdb_status sdb__db_need_feature(sdb_db *db, uint32_t feature);
/*
 * False while that would fail. On a follower, it is also false for a new feature that the leader
 * has not used yet. In a guest, it asks the owner, and is false without an answer.
 */
bool sdb__db_may_use_feature(sdb_db *db, uint32_t feature);

/* The size of all that is committed, written to the file or not, and of `more_bytes`, in pages. */
uint64_t sdb__db_content_pages(sdb_db *db, uint64_t more_bytes);
/* Frees now what was deleted or dropped, and would be freed soon. */
SDB_MUST_USE sdb_status sdb__db_tidy(sdb_db *db);
/* sdb_keyspace_make and sdb_keyspace_drop, with the durability of their commit. */
SDB_MUST_USE sdb_status sdb__keyspace_make(sdb_db *db, const char *name,
                                           const sdb_keyspace_options *options,
                                           sdb_durability durability, sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__keyspace_drop(sdb_keyspace *keyspace, sdb_durability durability);
/* The same, but SDB_BUSY if a commit after `seen_commit` has changed the keyspace. */
SDB_MUST_USE sdb_status sdb__keyspace_drop_unchanged(sdb_keyspace *keyspace, uint64_t seen_commit,
                                                     sdb_durability durability);

/* A number that is another one once anything has been committed to the keyspace's database. */
uint64_t sdb__keyspace_commits(const sdb_keyspace *keyspace);
/* sdb_count_approx of all keys, from a smaller sample. */
SDB_MUST_USE sdb_status sdb__count_roughly(sdb_keyspace *keyspace, uint64_t *out_count);
/* Pages that were asked for since it was opened, by whomever. */
uint64_t sdb__db_pages(const sdb_db *db);

/*
 * Another transaction that reads just what this one does, for another thread; it ends first. END:
 * this one may write.
 */
SDB_MUST_USE sdb_status sdb__txn_twin(sdb_txn *txn, sdb_txn **out);
/* The threads that scan and join, beside the caller's. END: there are none. */
SDB_MUST_USE sdb_status sdb__db_scanners(sdb_db *db, sdb_workers **out);

/*
 * sdb_get of several keys of eight bytes, quicker than one by one. `take` is told each value in
 * turn, which is borrowed until it returns, and leaves the transaction alone. It ends with the
 * first answer that is not SDB_OK, a get's or take's. `omits_large`: as sdb__get_unless_large;
 * `take` may then read through the transaction when it gets an empty value.
 */
typedef sdb_status (*take_fn)(void *context, sdb_slice key, sdb_slice value);
SDB_MUST_USE sdb_status sdb__get_each(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t (*keys)[8],
                                      unsigned count, bool omits_large, take_fn take,
                                      void *context);

/*
 * Opens the keyspace `name` that was created to go with `first`. It may have been dropped since,
 * and both names may have been used again. SDB_NOTFOUND: there is none.
 */
SDB_MUST_USE sdb_status sdb__keyspace_companion(const sdb_keyspace *first, const char *name,
                                                sdb_keyspace **out);

/*
 * A replicated commit can create and drop many keyspaces, and fill them. Until it is published,
 * lookups give the names as they were before it. These two return that commit, or UINT64_MAX if
 * there is none, and the catalog_version of those names. Under keyspace_lock.
 */
uint64_t sdb__keyspace_unpublished_commit(const sdb_db *db);
uint64_t sdb__keyspace_published_version(const sdb_db *db);

/* The keyspace of this name as of the last published commit, or NULL. It asks no other process. */
sdb_keyspace *sdb__keyspace_by_name(sdb_db *db, const char *name);

/*
 * The keyspace that had a name for a transaction's snapshot, though it may have been dropped since;
 * else the one that has it now. SDB_NOTFOUND.
 */
SDB_MUST_USE sdb_status sdb__keyspace_seen(const sdb_txn *txn, const char *name,
                                           sdb_keyspace **out);
/* The same, or NULL. The result is not borrowed: it is valid while the snapshot is open. */
sdb_keyspace *sdb__keyspace_find_seen(const sdb_txn *txn, const char *name);
/* A number, never 0, that changes before a transaction can see a keyspace that is new. */
uint64_t sdb__txn_catalog_version(const sdb_txn *txn);
/* Whether the keyspace has a time to live, or may hold values that have an expiry. */
bool sdb__keyspace_may_expire(const sdb_keyspace *keyspace);
sdb_db *sdb__keyspace_db(const sdb_keyspace *keyspace);
/* A mark of the present; and whether the making of a keyspace had begun by such a one. */
uint32_t sdb__keyspaces_mark(sdb_db *db);
bool sdb__keyspace_is_before(const sdb_keyspace *keyspace, uint32_t mark);
/*
 * Once after each promotion of a replicated database: the mark from that time. No transaction that
 * created a keyspace before it can still commit. Otherwise 0.
 */
uint32_t sdb__replication_take_mark(sdb_db *db);
/* True while a transaction is prepared. It may own keyspaces that no schema names yet. */
bool sdb__db_has_prepared(const sdb_db *db);
/* Of how many keyspaces `counts` says so. It is called under a lock, also with empty names. */
size_t sdb__keyspaces_count(sdb_db *db, bool (*counts)(const char *name));

/* Identifies a value that is stored outside its page. */
struct large_value {
    uint64_t size, checksum;
};

static inline bool large_values_equal(struct large_value a, struct large_value b)
{
    return a.size == b.size && a.checksum == b.checksum;
}

/*
 * Like sdb_get, but if the value is stored outside its page, *out_part is only `size` of its bytes
 * from `offset` on, or fewer at its end, which no checksum has verified. Otherwise *out_part is the
 * whole value and out_value->size is 0.
 */
SDB_MUST_USE sdb_status sdb__get_part(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                      uint64_t offset, size_t size, sdb_slice *out_part,
                                      struct large_value *out_value);

/*
 * sdb_get for a caller that reads large values in parts. A committed value of LARGE_VALUE_MIN bytes
 * or more is returned empty if it is stored outside its page. In a guest, a smaller one may be too.
 */
enum { LARGE_VALUE_MIN = 16384 };
SDB_MUST_USE sdb_status sdb__get_unless_large(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                              sdb_slice *out_value);
/* The same for the values of a cursor. */
void sdb__cursor_omit_large(sdb_cursor *cursor);
/* For a caller that needs only keys: any value may be empty. None is read outside its page. */
void sdb__cursor_omit_values(sdb_cursor *cursor);

/* Removes a key that is known to be there: it is not looked for. */
SDB_MUST_USE sdb_status sdb__del_known(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key);

/*
 * Does the value that a cursor gave, at `data`, outlive its next step in the same direction? Then
 * it need not be copied before.
 */
bool sdb__cursor_holds(const sdb_cursor *cursor, const void *data);

/*
 * Takes the entries that come next, as far as they are at hand and have keys of eight bytes: up to
 * `most`; may be none though there are more: sdb_cursor_next has those. The cursor stands at the
 * last one then. Of their values sdb__cursor_holds is true of all, or of none.
 */
unsigned sdb__cursor_take(sdb_cursor *cursor, sdb_slice *values, uint8_t (*keys)[8],
                          unsigned most);
/* The same with keys of any size, put into `room`; values are borrowed until it moves. */
unsigned sdb__cursor_list(sdb_cursor *cursor, sdb_slice *keys, sdb_slice *values, unsigned most,
                          uint8_t *room, size_t room_size);
/* The same for whoever counts them: only the last key is told. */
unsigned sdb__cursor_skip(sdb_cursor *cursor, unsigned most, sdb_slice *out_key);

/*
 * A number for a new key of a keyspace whose highest one, as the transaction sees it, is `highest`
 * (below 2^63 - 1): the next one, or, while others are open that have taken some, one behind
 * theirs. So transactions that add rows at the same time do not meet.
 */
int64_t sdb__number_next(sdb_txn *txn, sdb_keyspace *keyspace, int64_t highest);
/* Merges with MERGE_SEQUENCE (ops.h), in place of the transaction's last, lower operand. */
SDB_MUST_USE sdb_status sdb__sequence_raise(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                            sdb_slice operand);

/*
 * Has a transaction that may write have a keyspace to itself, until it ends: commits of others that
 * change it answer SDB_CONFLICT, and if this one commits, so do those of all who began before that.
 * A savepoint takes it back like a change. SDB_CONFLICT: it has been changed since the snapshot, or
 * is another's.
 */
SDB_MUST_USE sdb_status sdb__txn_claim(sdb_txn *txn, sdb_keyspace *keyspace);

/* Has a transaction keep this much in memory before it spills, if that is more than the option. */
void sdb__txn_hold(sdb_txn *txn, uint64_t bytes);
/* Has it spill earlier, if its connection has asked for a small cache (cache_size.h). */
void sdb__txn_follow_cache(sdb_txn *txn, uint64_t cache_bytes);
bool sdb__txn_has_changed(const sdb_txn *txn);
/* Whether it has read since it began, or since sdb__txn_disregard_reads. */
bool sdb__txn_has_read(const sdb_txn *txn);
void sdb__txn_disregard_reads(sdb_txn *txn);
/* Gives it a new snapshot, and keeps its savepoints. SDB_END: it depends on the old one. */
SDB_MUST_USE sdb_status sdb__txn_renew(sdb_txn *txn);
uint64_t sdb__txn_written_bytes(const sdb_txn *txn); /* of all its operations */
/* A number that readers of a database have in common who see the same commits; 0: it may write. */
uint64_t sdb__txn_sight(const sdb_txn *txn);
/* In a guest, what it adds to sdb__db_data_version for the other processes; otherwise 0. */
uint64_t sdb__txn_foreign_commits(const sdb_txn *txn);
/* A number that changes with the owner of a shared database or the role of a replicated one. */
uint64_t sdb__txn_epoch(const sdb_txn *txn);
/* Counts the calls in this process that returned SDB_CONFLICT because an owner had gone. */
uint64_t sdb__guest_losses(void);
/*
 * Commits transactions of as many databases: all of them, or none. Across a crash that holds for
 * local, unreplicated files. They end in any case; `txns` is in another order afterwards.
 * `as_one`: if any has changed something, what the serializable ones have read must still be so in
 * all. Of a database that was opened with SDB_OPEN_SERIALIZABLE that is asked anyway.
 */
SDB_MUST_USE sdb_status sdb__txns_commit(sdb_txn **txns, size_t count, bool as_one);
/*
 * Runs fn again while it returns SDB_CONFLICT and either sets *out_again or has lost the owner of
 * a shared database, as sdb_txn_run does.
 */
SDB_MUST_USE sdb_status sdb__txn_try(sdb_status (*fn)(void *context, bool *out_again),
                                     void *context, unsigned timeout_ms);

/* A number that changes with each rollback to a savepoint. */
uint64_t sdb__txn_rollbacks(const sdb_txn *txn);
/* Gives a savepoint up, and those behind it: what was changed since is kept. */
void sdb__savepoint_release(sdb_txn *txn, uint64_t savepoint);

#endif
