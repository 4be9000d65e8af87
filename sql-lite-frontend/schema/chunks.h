/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chunks.h: large text and blob values, which are stored in chunks outside their row.
 *
 * The row's record holds a *reference* (engine/value/record.h): the value's type, size, digest and
 * *slot*, a number that no other reference of the row has. The chunks are ordinary keys of the
 * table's *chunk keyspace*, so logging, MVCC, savepoints and replication need nothing new:
 *
 *     row key | slot (u16) | chunk number (u32)  ->  CHUNK_BYTES of the value, or the rest of it
 *
 * Invariants: I1 every chunk of a reference is stored, at its full size, and no other chunk is.
 *   I2 a transaction that changes a chunk also writes or deletes the row, so the row's key decides
 *   conflicts and DDL locks. I3 a reference is used only with the state of the transaction in which
 *   it was read, and never reaches an expression.
 * See docs/format/sql.md and docs/design/sql.md.
 */
#ifndef SDB_SQL_SCHEMA_CHUNKS_H
#define SDB_SQL_SCHEMA_CHUNKS_H

#include "engine/value/record.h"
#include "sql-lite-frontend/schema/schema.h"

/* The chunk keyspace is named like the table's, plus this. It begins with EXTRA_KEYSPACE_MARK. */
#define CHUNK_KEYSPACE_SUFFIX "+chunks"

enum {
    CHUNK_BYTES = 16384,
    CHUNKED_VALUE_MIN = 4096, /* writers keep smaller values in the record */
    CHUNK_ROW_KEY_MAX = 1024, /* and all values of a row with a longer key */
    CHUNK_KEY_SUFFIX_BYTES = 6
};

/* A row whose chunks are read or written. Everything is borrowed. */
struct chunked_row {
    sdb_txn *txn;
    const struct table *table; /* may be NULL for reading one value, if `chunks` is set */
    sdb_slice key;        /* must stay valid across reads and writes of `txn` */
    sdb_keyspace *chunks; /* may be NULL: the functions below then look it up and set it */
    const bool *needs;    /* by column, whether sdb__row_load must read its chunks; NULL: all */
};

static inline uint32_t chunk_count(uint32_t value_size)
{
    return value_size / CHUNK_BYTES + (value_size % CHUNK_BYTES != 0);
}

/* The size of a chunk that the value has. */
static inline size_t chunk_size(uint32_t value_size, uint32_t number)
{
    const size_t rest = value_size - (size_t)number * CHUNK_BYTES;

    return rest < CHUNK_BYTES ? rest : CHUNK_BYTES;
}

/* An empty value of the same type, for a reader that needs no more of a chunked value. */
static inline struct value chunk_stand_in(const struct value *reference)
{
    return (struct value){.data = (const uint8_t *)"", .type = reference->type};
}

/* A reference's digest is the sum of this over its chunks. Ordinary reads do not verify it. */
uint64_t sdb__chunk_digest(uint32_t number, sdb_slice chunk);

struct chunk_key {
    sdb_slice row;
    uint16_t slot;
    uint32_t number;
};

/* False if the key is too short. out->row points into it. */
bool sdb__chunk_key_parse(sdb_slice key, struct chunk_key *out);

/* ---- the keyspace (chunk_keyspace.c) ------------------------------------------------------- */

void sdb__chunk_keyspace_name(const sdb_keyspace *rows, char out[SDB_KEYSPACE_NAME_MAX + 1]);
/* The chunk keyspace that belongs to a table's keyspace, or NULL if there is none yet. */
sdb_keyspace *sdb__chunk_keyspace(const sdb_txn *txn, const sdb_keyspace *rows);
/*
 * Decides whether the row may get chunks. If so, it requests the feature bit, creates the
 * keyspace if necessary, and sets row->chunks. Otherwise values must stay in the record.
 */
SDB_MUST_USE sdb_status sdb__chunks_prepare(struct chunked_row *row, bool *out_is_allowed);
/* Drops a keyspace that no schema entry names, after its chunk keyspace if it has one. */
SDB_MUST_USE sdb_status sdb__keyspace_drop_with_chunks(sdb_keyspace *rows,
                                                       sdb_durability durability);

/* ---- one value (chunks.c). A missing chunk, or one of the wrong size, is SDB_CORRUPT. ------ */

/* One chunk, which is valid until the transaction's next read or write. */
SDB_MUST_USE sdb_status sdb__chunk_get(struct chunked_row *row, const struct value *reference,
                                       uint32_t number, sdb_slice *out);
/* Copies a range that lies within the value. */
SDB_MUST_USE sdb_status sdb__chunks_read(struct chunked_row *row, const struct value *reference,
                                         size_t offset, void *to, size_t size);
/* Overwrites such a range, and updates the digest in *reference. The caller stores the row (I2). */
SDB_MUST_USE sdb_status sdb__chunks_write(struct chunked_row *row, struct value *reference,
                                          size_t offset, const void *from, size_t size);
/* Replaces a reference with its value, which is allocated in `arena`. Other values stay. */
SDB_MUST_USE sdb_status sdb__chunks_load(struct chunked_row *row, struct arena *arena,
                                         struct value *v);
/*
 * Stores text or a blob in `slot`, and replaces *v with its reference. `old` is the reference that
 * had the slot, or NULL. The caller has called sdb__chunks_prepare.
 */
SDB_MUST_USE sdb_status sdb__chunks_store(struct chunked_row *row, const struct value *old,
                                          uint16_t slot, struct value *v);
SDB_MUST_USE sdb_status sdb__chunks_delete(struct chunked_row *row, const struct value *reference);

/* ---- whole rows (stored_row.c) ------------------------------------------------------------- */

/*
 * The loader for a table's records: sdb__record_get, with chunked values read into `arena`, or
 * replaced by stand-ins if row->needs says so. If it reads chunks, `record` may become invalid, so
 * it then copies the other values to `arena` too. SDB_CORRUPT.
 */
SDB_MUST_USE sdb_status sdb__row_load(struct chunked_row *row, sdb_slice record,
                                      const struct record_columns *columns, struct arena *arena);
/*
 * Decodes all columns of a record into `out`, and leaves references as they are. Text and blobs
 * are copied into `arena`. The rowid column is NULL. SDB_CORRUPT.
 */
SDB_MUST_USE sdb_status sdb__row_decode(const struct table *table, sdb_slice record,
                                        struct arena *arena, struct value *out);
/*
 * Puts a row with `count` values under row->key. Large values go to chunks if that is allowed, and
 * `values` then has their references. `old` is NULL for a new row, or else sdb__row_decode of the
 * stored one. Its references may be among `values`; the chunks of the others are reused or deleted.
 * `record` is scratch space of the arena's allocator. No value may point into the transaction.
 */
SDB_MUST_USE sdb_status sdb__row_store(struct chunked_row *row, const struct value *old,
                                       struct value *values, unsigned count, struct arena *arena,
                                       struct buffer *record);
/* Decodes the record under row->key. NULL: there is none, or it is large and has no reference. */
SDB_MUST_USE sdb_status sdb__row_read_references(const struct chunked_row *row, struct arena *arena,
                                                 struct value **out_values);
/* Deletes the chunks of the record that is stored under row->key, if any. The record stays. */
SDB_MUST_USE sdb_status sdb__row_delete_chunks(struct chunked_row *row, struct arena *arena);
/* Moves the row with this record to the free key `to`. None of them may lie in the transaction. */
SDB_MUST_USE sdb_status sdb__row_move(struct chunked_row *row, sdb_slice record, sdb_slice to,
                                      const sdb_allocator *allocator);
/* Fails with SDB_CORRUPT for a record that cannot be decoded. */
sdb_status sdb__row_fail_corrupt(const struct table *table);

#endif
