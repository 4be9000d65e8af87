/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blob_value.h: the value of open blob handles: the chunks that they hold in memory, on top of the
 * stored ones.
 *
 * A value is *resident* if all its chunks are in memory, as they are for one that is stored in its
 * row. Otherwise only the written chunks are, and the others are read from its *source*.
 * A value inside a large row starts out *lazy*: it is read from a snapshot block by block, and has
 * no digest. It becomes resident before it is written, or compared with a row.
 */
#ifndef SDB_SQL_API_BLOB_VALUE_H
#define SDB_SQL_API_BLOB_VALUE_H

#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/large_row.h"
#include "sql-lite-frontend/schema/rowkey.h"

struct blob_place {
    const char *database; /* NULL: where a statement would find the table */
    const char *table, *column;
    int64_t rowid;
};

/* A row as one transaction sees it. It is valid until the connection runs a statement. */
struct blob_row {
    struct arena arena; /* the caller initializes and frees it */
    struct chunked_row stored;
    uint8_t key[ROW_NUMBER_SIZE];
    int column;
    struct value *values; /* with references */
    uint64_t digest;      /* of the column's value; the same whether or not it is in chunks */
};

struct held_chunk {
    uint32_t number;
    uint32_t written; /* bytes since it was stored, counted up to the chunk's size */
    uint8_t *data;
};

struct blob_value {
    const sdb_allocator *allocator;
    const sdb_keyspace *rows; /* only compared */
    uint8_t key[ROW_NUMBER_SIZE];
    uint32_t size;
    uint64_t digest; /* of the value as it was last read or stored */
    struct held_chunk *held; /* in the order of their numbers */
    size_t held_count, held_capacity;
    bool is_resident;

    /* source.txn is the value's own snapshot, a transaction that a call lends, or NULL. */
    struct chunked_row source;
    struct value reference;
    bool owns_source;
    struct buffer last_read; /* a chunk of which a part was read; empty if there is none */
    uint32_t last_read_number;

    struct large_row lazy; /* lazy.txn is its own snapshot; NULL unless the value is lazy */
    uint64_t lazy_offset;  /* of the value in that record */

    /* The rest belongs to blobs.c. */
    unsigned handles;
    size_t unstored_bytes; /* written since the last store */
    bool is_dirty;         /* it was written, and its handles have not stored all of that */
    bool is_doubted;       /* the row, or the schema, may have changed */
    bool is_uncommitted;   /* it was stored in the open transaction */
};

/* Makes a value without a source. */
SDB_MUST_USE sdb_status sdb__blob_value_new(const sdb_allocator *allocator,
                                            const struct blob_row *row, struct blob_value **out);
/*
 * Makes a lazy value of a row that has not been read. `seen` identifies its record, which must be
 * the newest committed one. SDB_END: it is not, or the row has to be read whole.
 */
SDB_MUST_USE sdb_status sdb__blob_value_new_lazy(const sdb_allocator *allocator,
                                                 const struct blob_row *row,
                                                 struct large_value seen, struct blob_value **out);
/* Makes a lazy value resident. Does nothing to any other. */
SDB_MUST_USE sdb_status sdb__blob_value_end_lazy(struct blob_value *v);
void sdb__blob_value_free(struct blob_value *v);
/* Whether a row has the value as it was last read or stored. A lazy value matches no row. */
bool sdb__blob_value_matches(const struct blob_value *v, const struct blob_row *row);

/* Makes a matching row the source, with a lent transaction. The value may become resident. */
SDB_MUST_USE sdb_status sdb__blob_value_attach(struct blob_value *v, struct blob_row *row);
/* Forgets the source, and ends its transaction if the value owns it. */
void sdb__blob_value_detach(struct blob_value *v);
SDB_MUST_USE sdb_status sdb__blob_value_make_resident(struct blob_value *v);

/* Both take a range within the value. SDB_END: they need a source. A failed write has no effect. */
SDB_MUST_USE sdb_status sdb__blob_value_read(struct blob_value *v, size_t offset, uint8_t *to,
                                             size_t size);
SDB_MUST_USE sdb_status sdb__blob_value_write(struct blob_value *v, size_t offset,
                                              const uint8_t *from, size_t size);

/* Which written chunks are stored. A complete one has received as many bytes as it has. */
enum blob_chunks { BLOB_ALL_CHUNKS, BLOB_COMPLETE_CHUNKS };

/* Puts written chunks and the matching row, and updates `row`. A failure may leave a part. */
SDB_MUST_USE sdb_status sdb__blob_value_put(const struct blob_value *v, enum blob_chunks which,
                                            struct blob_row *row);
/* Call this when that put is final. It frees what the row's chunks now hold, and detaches. */
void sdb__blob_value_settle(struct blob_value *v, enum blob_chunks which,
                            const struct blob_row *row);

/* The digest that the reference of this text or blob has, or would have. */
uint64_t sdb__blob_digest(const struct value *value);

/* ---- the open handles of a connection ----------------------------------------------------- */

struct sdb_blob {
    struct sdb_sql *sql;
    struct sdb_blob *next;
    struct arena names;
    struct blob_place place;
    struct blob_value *value; /* NULL: the handle has expired */
    size_t size;
    bool writes;
    bool has_lost; /* its value was dirty when it expired, and not by a rollback */
};

void sdb__blob_value_release(struct sdb_blob *b);
/* Expires all handles of a handle's value. */
void sdb__blob_expire(struct sdb_blob *b);
/* Drops what is not stored; each looks whether its value is still there before it goes on. */
void sdb__blobs_undo(struct sdb_sql *sql);
/* A row of a table changes; NULL: all of them. */
void sdb__blobs_expire(struct sdb_sql *sql, const struct table *table, const int64_t *row);

#endif
