/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_decoded.h: an LRU cache of decoded records.
 *
 * The graph finds a property by scanning its record. A large record that is scanned often is
 * decoded once, and then searched by key. Readers get copies, so an entry can be evicted at any
 * time. The cache has the stored properties only, without those of cypher_records.h.
 */
#ifndef SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_DECODED_H
#define SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_DECODED_H

#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

enum { CY_LARGE_RECORD_BYTES = 512 };

/* Reads the stored properties of a node or relationship, sorted by key, into `arena`. */
SDB_MUST_USE sdb_status sdb__cy_decode(struct graph *graph, const struct value *entity,
                                       struct arena *arena, struct graph_node *out);

/* Returns false if the record is not cached. *out is valid until the cache next changes. */
bool sdb__cy_decoded_find(struct cy_context *context, const struct value *entity, uint32_t key,
                          sdb_graph_value *out);
/* Counts a scan of a large record of that size, and may cache the record. */
SDB_MUST_USE sdb_status sdb__cy_decoded_note_scan(struct cy_context *context,
                                                  const struct value *entity, size_t bytes);
/* Must be called when the stored properties change, or the entity is deleted. */
void sdb__cy_decoded_forget(struct cy_context *context, const struct value *entity);
void sdb__cy_decoded_done(struct cy_context *context);

#endif
