/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_records.h: a write-back buffer for the properties of large nodes and relationships.
 *
 * The graph stores an entity as one record, which each SET would copy. From the second write of a
 * large record on, the written properties are buffered: SET changes them in memory, reads find them
 * there, and they are flushed when the outermost updating clause ends.
 *
 * Labels and indexed properties are written at once. If that happens often, all other properties
 * move from the record to the buffer, so that the record is small until the flush. A statement that
 * fails before the flush is rolled back.
 *
 * A buffered property is in no index, so only reads of properties need to know of the buffer. It
 * may be missing from the stored record, and is null if it was removed. Reads borrow its value
 * until the next SET or DELETE, which is safe because an updating clause first copies its input.
 */
#ifndef SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_RECORDS_H
#define SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_RECORDS_H

#include <sdb/table.h>

#include "sql-lite-frontend/models/cypher/value/cypher_decoded.h"
#include "sql-lite-frontend/models/cypher/value/cypher_growing.h"

struct cy_buffered {
    struct cy_buffered *next;
    uint32_t key;
    bool is_dirty;
    struct value value;
    struct cy_growing storage;
    uint64_t counted;
};

/* A large record that the statement has met. It stays until the statement ends. */
struct cy_record {
    struct value entity;
    uint64_t version; /* grows when the stored record changes */
    bool has_list;    /* a large one has been read */
    bool is_listed;   /* for the next flush, since it was written */
    uint64_t writes;  /* of the stored record, since it was listed */
    struct cy_record *next_listed;
    struct cy_buffered *buffered;
    size_t buffered_count;
    sdb_table *buffered_by_key; /* NULL while there are few */
};

/* These return NULL if there is none. `record` may be NULL. */
struct cy_record *sdb__cy_record_find(const struct cy_context *context, const struct value *entity);
struct cy_buffered *sdb__cy_record_buffered(const struct cy_record *record, uint32_t key);
/* *out is NULL if the records already take `max_bytes`. */
SDB_MUST_USE sdb_status sdb__cy_record_add(struct cy_context *context, const struct value *entity,
                                           uint64_t max_bytes, struct cy_record **out);
/* Notes that the entity has lost all its properties. */
void sdb__cy_record_clear(struct cy_context *context, const struct value *entity);

/* As sdb__graph_set_node_properties, for any entity and through the buffer. */
SDB_MUST_USE sdb_status sdb__cy_record_set(struct cy_eval *e, const struct value *entity,
                                           const struct graph_property *properties, size_t count,
                                           bool replaces);
/* Notes a change in place. sdb__cy_record_set must follow, which flushes a full buffer. */
void sdb__cy_record_changed(struct cy_context *context, struct cy_buffered *b);
/* Notes that the caller has just added or removed a label. */
SDB_MUST_USE sdb_status sdb__cy_record_relabeled(struct cy_eval *e, uint64_t node);
SDB_MUST_USE sdb_status sdb__cy_records_flush(struct cy_eval *e);
/* Discards what has not been flushed. */
void sdb__cy_records_done(struct cy_context *context);

#endif
