/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_collection.h: a collection of documents and its indexes, in one keyspace.
 *
 * Documents are stored in the order of their _id. A change writes only the keys of its document,
 * so two transactions conflict only if they write the same document or the same unique key.
 * docs/format/document.md has the layout.
 *
 * A handle serves one thread. Call sdb__collection_attach before each use. A call that fails with
 * SDB_CONSTRAINT has changed nothing unless it says otherwise; after any other failure the caller
 * must roll back, and call sdb__collection_forget.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_COLLECTION_H
#define SDB_INDEX_DOCUMENT_DOC_COLLECTION_H

#include <sdb/text.h>

#include "index/document/query/doc_filter.h"

enum {
    DOC_FORMAT_VERSION = 2,
    DOC_STORED_DEPTH_MAX = 100,
    DOC_ID_KEY_MAX = 4096,       /* bytes of the key of an _id */
    DOC_INDEX_KEY_MAX = 60000,   /* bytes of the key of an index entry */
    DOC_INDEX_ENTRIES_MAX = 1000000, /* of one document in one index */
    DOC_INDEXES_MAX = 64,
    DOC_INDEX_FIELDS_MAX = 32
};

/* The first byte of each key. Those below 0x10 belong to the text index (index/inverted). */
enum doc_prefix {
    PREFIX_CATALOG = 0x10, PREFIX_DOCUMENT, PREFIX_ENTRY, PREFIX_MULTIKEY, PREFIX_TEXT_NUMBER
};

struct doc_index_field {
    struct doc_path path;
    bool is_descending, is_hashed;
};

enum multikey { MULTIKEY_UNKNOWN, MULTIKEY_NO, MULTIKEY_YES };

struct doc_index {
    uint8_t number;
    sdb_slice name;
    doc_ref spec; /* as it is listed: name, key and options */
    struct doc_index_field fields[DOC_INDEX_FIELDS_MAX];
    unsigned field_count;
    bool is_unique, is_sparse, is_text, is_geo;
    int64_t ttl_ms; /* -1: none */
    const struct doc_filter *partial;
    bool has_drifting_filter; /* another build may decide `partial` differently */
    double weights[DOC_INDEX_FIELDS_MAX]; /* of a text index */
    char tokenizer[96];
    bool scores_by_bm25; /* and not by MongoDB's formula */
    enum multikey multikey; /* in the attached transaction: has any document had an array here? */
};

/* The indexes at one time. A scan keeps its catalog alive. */
struct doc_catalog {
    unsigned users;
    struct doc_program program;
    sdb_slice stored;
    struct doc_index *indexes[DOC_INDEXES_MAX], *ttl, *text_index;
    unsigned count;
    doc_ref validator_spec; /* NULL: there is no validator */
    struct doc_filter *validator;
    sdb_text *text; /* opened on first use */
};

struct doc_collection {
    sdb_keyspace *keyspace;
    const sdb_allocator *allocator;
    const char *name; /* for messages */
    sdb_txn *txn;
    const struct doc_host *host;
    struct doc_catalog *catalog;
    uint64_t snapshot;  /* at which the catalog was read, or 0 */
    bool is_current;    /* for the write transaction `txn` */
    struct arena scratch;
    int64_t last_id_ms; /* of the last generated _id */
    uint64_t last_id_rest, random;
};

/* A stored document. */
struct doc_record {
    sdb_slice key; /* with its prefix */
    doc_ref document;
    struct doc_meta meta;
    uint64_t text_number; /* its id in the text index, or 0 */
};

/* ---- handles (doc_catalog.c) -------------------------------------------------------------- */

void sdb__collection_init(struct doc_collection *c, sdb_keyspace *keyspace,
                          const sdb_allocator *allocator, const char *name);
void sdb__collection_done(struct doc_collection *c);
/* Writes the catalog of a new collection. */
SDB_MUST_USE sdb_status sdb__collection_create(struct doc_collection *c, sdb_txn *txn);
/*
 * Sets the transaction for the next calls, and reads the catalog unless that is known. `is_writer`:
 * the caller will call sdb__collection_forget when this transaction ends or rolls back.
 */
SDB_MUST_USE sdb_status sdb__collection_attach(struct doc_collection *c, sdb_txn *txn,
                                               bool is_writer, const struct doc_host *host);
static inline void sdb__collection_forget(struct doc_collection *c) { c->is_current = false; }
void sdb__catalog_release(struct doc_catalog *catalog);

/* NULL if there is none of that name. */
struct doc_index *sdb__catalog_find(const struct doc_catalog *catalog, sdb_slice name);

/*
 * Creates an index from {"key": {…}, "name": …, …} and fills it. Does nothing if the same one
 * exists. Both lock the keyspace, so they conflict with all concurrent writers. After any failure
 * the caller must roll back.
 */
SDB_MUST_USE sdb_status sdb__collection_create_index(struct doc_collection *c, doc_ref spec);
SDB_MUST_USE sdb_status sdb__collection_drop_index(struct doc_collection *c, sdb_slice name);
/* Sets the filter that later writes must match; {} removes it. It locks the keyspace too. */
SDB_MUST_USE sdb_status sdb__collection_set_validator(struct doc_collection *c, doc_ref spec);
/* SDB_CONSTRAINT, with the reason, if the validator rejects the document (doc_validator.c). */
SDB_MUST_USE sdb_status sdb__collection_validate(struct doc_collection *c, doc_ref document);

/* ---- documents (doc_write.c) -------------------------------------------------------------- */

/* Decodes a stored value, without validating the inside of the document. */
SDB_MUST_USE sdb_status sdb__record_decode(const struct doc_collection *c, sdb_slice key,
                                           sdb_slice value, struct doc_record *out);
SDB_MUST_USE sdb_status sdb__record_validate(const struct doc_collection *c,
                                             const struct doc_record *record);
/* Copies what a record points to, so that it outlasts changes to the transaction. */
SDB_MUST_USE sdb_status sdb__record_retain(struct arena *arena, struct doc_record *record);
/* The key of the document with this _id. Fails if no document can have it. */
SDB_MUST_USE sdb_status sdb__collection_key(struct arena *arena, doc_ref id, sdb_slice *out);
/* Reads a validated record, borrowed as from sdb_get. SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__collection_get(struct doc_collection *c, sdb_slice key,
                                            struct doc_record *out);

/*
 * Inserts a document, with a new ObjectId if it has no _id. `meta` may be NULL. *out_id is valid
 * until the next write. Repeated names are merged only if `meta` is NULL. A document that brings a
 * version other than 0 is being restored, and is not validated.
 */
SDB_MUST_USE sdb_status sdb__collection_insert(struct doc_collection *c, doc_ref document,
                                               const struct doc_meta *meta, doc_ref *out_id);
/* Gives a retained record the next version and new content with an equal _id. */
SDB_MUST_USE sdb_status sdb__collection_replace(struct doc_collection *c,
                                                const struct doc_record *old, doc_ref document);
/* Deletes a retained record. */
SDB_MUST_USE sdb_status sdb__collection_delete(struct doc_collection *c,
                                               const struct doc_record *old);
/* Writes a retained record's entries in a new index. NULL rewrites all, with their expiry. */
SDB_MUST_USE sdb_status sdb__collection_reindex(struct doc_collection *c, struct doc_record *record,
                                                struct doc_index *index);

/* Calls `fn` for each document, with a validated and retained record. */
typedef sdb_status (*doc_record_fn)(struct doc_collection *c, struct doc_record *record,
                                    void *context);
SDB_MUST_USE sdb_status sdb__collection_each(struct doc_collection *c, doc_record_fn fn,
                                             void *context);

/*
 * Verifies every document and index entry (doc_check.c). SDB_CORRUPT names the first fault. An
 * index whose entries another build has computed differently is no fault; it sets the bit of its
 * position in c->catalog->indexes.
 */
SDB_MUST_USE sdb_status sdb__collection_check(struct doc_collection *c, uint64_t *out_drifted);

static inline struct doc_env collection_env(const struct doc_collection *c, struct arena *arena)
{
    return (struct doc_env){.arena = arena, .host = c->host};
}

#endif
