/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_sampler.h: reads the keys of a keyspace for a planner's estimates.
 *
 * A sampler reads either the newest committed state, or only the keys that one transaction has put.
 * It never adds to that transaction's read set, so an estimate cannot cause a conflict.
 */
#ifndef SDB_INDEX_KV_READ_KEY_SAMPLER_H
#define SDB_INDEX_KV_READ_KEY_SAMPLER_H

#include <stdbool.h>
#include <sdb/kv.h>

struct key_sampler;

/* False if the transaction has certainly put no key into the keyspace. */
bool sdb__txn_may_have_written(const sdb_txn *txn, const sdb_keyspace *keyspace);

/* `writer`: read its own writes, which must not change until the sampler is closed; may be NULL. */
SDB_MUST_USE sdb_status sdb__sampler_open(sdb_keyspace *keyspace, sdb_txn *writer,
                                          struct key_sampler **out);
void sdb__sampler_close(struct key_sampler *sampler);
/*
 * As sdb__cursor_omit_large. Returns the sampler's transaction, in which to read an omitted value,
 * or NULL if it reads a writer's keys, whose values it never omits.
 */
sdb_txn *sdb__sampler_omit_large(struct key_sampler *sampler);

/*
 * These move as a cursor does, but `next` must follow a successful seek or `next`. They may return
 * SDB_END early, at a long run of deleted keys. `out_value` may be NULL.
 */
SDB_MUST_USE sdb_status sdb__sampler_seek(struct key_sampler *sampler, sdb_slice key,
                                          sdb_slice *out_key, sdb_slice *out_value);
SDB_MUST_USE sdb_status sdb__sampler_next(struct key_sampler *sampler, sdb_slice *out_key,
                                          sdb_slice *out_value);
SDB_MUST_USE sdb_status sdb__sampler_last(struct key_sampler *sampler, sdb_slice *out_key);

/*
 * Estimates the keys between the `lower` and `upper` of a range. A transaction's own keys are
 * counted one by one, up to `max`. The sampler's position is lost.
 */
SDB_MUST_USE sdb_status sdb__sampler_count(struct key_sampler *sampler, const sdb_range *range,
                                           uint64_t max, uint64_t *out_count);

#endif
