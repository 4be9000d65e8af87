/* SPDX-License-Identifier: Apache-2.0 */
/* doc_index.h: index definitions, the keys that a document has in an index, and the text index. */
#ifndef SDB_INDEX_DOCUMENT_DOC_INDEX_H
#define SDB_INDEX_DOCUMENT_DOC_INDEX_H

#include "index/document/store/doc_collection.h"

enum { ENTRY_PREFIX_SIZE = 2 }; /* PREFIX_ENTRY and the index's number */
enum { DOC_TEXT_VERSION = 3 };  /* the textIndexVersion of a new index, as in MongoDB */

/* Compiles a definition, and gives it a name if it has none. `spec` must outlive the program. */
SDB_MUST_USE sdb_status sdb__index_compile(struct doc_program *p, doc_ref spec,
                                           struct doc_index **out);

/* Appends the key of one field's value. */
void sdb__index_add_key(struct doc_builder *b, const struct doc_index_field *field, doc_ref v);

/* A document's entries in one index. */
struct doc_entries {
    doc_ref *keys; /* distinct whole keys, in order, each encoded as a string */
    size_t count;
    sdb_slice value; /* the same for all */
    bool has_array;
    bool may_drift; /* another build may give the document other entries */
};

/* Computes them in c->scratch. A NULL record has none. */
SDB_MUST_USE sdb_status sdb__index_entries(struct doc_collection *c, const struct doc_index *index,
                                           const struct doc_record *record,
                                           struct doc_entries *out);
/* For entries that may drift: looks up all that any build can compute, and returns those found. */
SDB_MUST_USE sdb_status sdb__index_stored_entries(struct doc_collection *c,
                                                  const struct doc_index *index,
                                                  const struct doc_record *record,
                                                  struct doc_entries *out);
/* The key of the _id, without a prefix, to which an entry leads. False if it is malformed. */
bool sdb__index_entry_target(const struct doc_index *index, sdb_slice key, sdb_slice value,
                             sdb_slice *out_id_key);

/* Has any document had an array in one of the index's fields? */
SDB_MUST_USE sdb_status sdb__index_is_multikey(struct doc_collection *c, struct doc_index *index,
                                               bool *out);
SDB_MUST_USE sdb_status sdb__index_set_multikey(struct doc_collection *c, struct doc_index *index);

/* When a TTL index (may be NULL) expires a document, in Unix milliseconds. 0 is never. */
SDB_MUST_USE sdb_status sdb__index_expiry(struct doc_collection *c, const struct doc_index *ttl,
                                          doc_ref document, uint64_t *out_ms);

/* The expiry of a stored record, which is also that of its entries. */
SDB_MUST_USE sdb_status sdb__record_expiry(struct doc_collection *c,
                                           const struct doc_record *record, uint64_t *out_ms);

/* ---- the text index (doc_text.c) ---------------------------------------------------------- */

enum { TEXT_NUMBER_KEY_SIZE = 9 };

static inline sdb_slice text_number_key(uint8_t to[TEXT_NUMBER_KEY_SIZE], uint64_t number)
{
    to[0] = PREFIX_TEXT_NUMBER;
    put_u64(to + 1, __builtin_bswap64(number));
    return (sdb_slice){to, TEXT_NUMBER_KEY_SIZE};
}

/* Opens c->catalog->text if it is not open. */
SDB_MUST_USE sdb_status sdb__doc_text_open(struct doc_collection *c);
/* Indexes `record` in place of `old`, and sets its text_number. Either may be NULL. */
SDB_MUST_USE sdb_status sdb__doc_text_write(struct doc_collection *c, const struct doc_record *old,
                                            struct doc_record *record);
/*
 * Refuses a document whose field `language` would choose another stemmer in MongoDB, unless that of
 * its `old` version did too. `index` is a text index. It and `old` may be NULL.
 */
SDB_MUST_USE sdb_status sdb__doc_text_check_language(const struct doc_index *index, doc_ref old,
                                                     doc_ref document);
SDB_MUST_USE sdb_status sdb__doc_text_clear(struct doc_collection *c);
/* Appends the strings that an indexed path reaches, each with a line feed. */
void sdb__doc_add_text(struct doc_builder *b, doc_ref document, const struct doc_path *path);
/* Starts a search in $text's syntax. scan->text stays NULL if nothing can match. */
struct doc_scan;
SDB_MUST_USE sdb_status sdb__doc_text_search(struct doc_scan *scan, sdb_slice search);

#endif
