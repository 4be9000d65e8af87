/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_text.h: what the conversions of FTS3 and FTS5 tables share.
 *
 * SQLite's index is ordered by term and sdb wants it by document, so the postings are sorted in a
 * scratch keyspace of the new database:
 *
 *     key: rowid (8 bytes, in order), term        value: SQLite's position list
 *
 * Segments are read from the oldest to the newest, so that a later entry replaces or deletes an
 * earlier one. A key without a term stands for a document, which may have no tokens.
 */
#ifndef SDB_SQL_MODELS_TEXT_CONVERT_TEXT_H
#define SDB_SQL_MODELS_TEXT_CONVERT_TEXT_H

#include "sql-lite-frontend/files/convert/conversion.h"
#include "sql-lite-frontend/models/text/fts_table.h"

struct text_copy {
    struct conversion *c;
    const char *name;
    const sdb_allocator *allocator;
    struct arena arena;
    struct fts_config config;
    uint32_t sizes, content; /* root pages; 0: there is no such table */
    sdb_stmt *insert;
    sdb_keyspace *postings;
    sdb_txn *txn;
    unsigned batch;
    struct buffer term, key;
    struct buffer *lists; /* the current document's tokens, by column */
};

static inline struct text_copy text_copy_begin(struct conversion *c, const struct source_object *o)
{
    return (struct text_copy){c, o->name, c->file->allocator,
                              .arena.allocator = c->file->allocator};
}

/* Frees everything. Returns `status`, unless that is SDB_OK and cleaning up fails. */
SDB_MUST_USE sdb_status sdb__text_copy_end(struct text_copy *f, sdb_status status);

/* Prepares f->insert: INSERT INTO t(t, second, the first `columns` columns). */
SDB_MUST_USE sdb_status sdb__text_copy_prepare(struct text_copy *f, const char *second,
                                               unsigned columns);
/* Inserts the rows of f->content. */
SDB_MUST_USE sdb_status sdb__text_copy_rows(struct text_copy *f);
/* Inserts the postings that `stage_all` passes to sdb__text_copy_stage. */
SDB_MUST_USE sdb_status sdb__text_copy_index(struct text_copy *f, sdb_status (*stage_all)(void *),
                                             void *context);
/* `positions` NULL deletes the posting. */
SDB_MUST_USE sdb_status sdb__text_copy_stage(struct text_copy *f, int64_t rowid, sdb_slice term,
                                             const sdb_slice *positions);

/* Reads a varint in the format of the table's module. Returns 0 after a failure. */
uint64_t sdb__text_copy_varint(const struct text_copy *f, struct sqlite_input *in);

static inline sdb_status text_copy_damaged(void)
{
    return sdb__sqlite_damaged(0, "invalid full-text index");
}

static inline struct sqlite_input text_copy_input(const void *data, size_t size)
{
    const uint8_t *start = size ? data : (const uint8_t *)"";

    return (struct sqlite_input){start, start + size, false};
}

#endif
