/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_json.h: labels and properties as JSON text, which is how SQL sees them.
 *
 * The conversion loses nothing. A float always has a point or an exponent, infinity is 9e999, and
 * NaN is {"$numberDouble":"NaN"}. No other object can be a property value.
 */
#ifndef SDB_SQL_MODELS_GRAPH_GRAPH_JSON_H
#define SDB_SQL_MODELS_GRAPH_GRAPH_JSON_H

#include "engine/value/value.h"
#include "index/graph/store/graph.h"
#include "sql-lite-frontend/parse/sql_text.h"

/* These append to `out`, which records a lack of memory. */
void sdb__graph_json_value(struct sql_text *out, const sdb_graph_value *value);
void sdb__graph_json_labels(struct sql_text *out, const struct graph *graph,
                            const struct graph_node *node);
void sdb__graph_json_properties(struct sql_text *out, const struct graph *graph,
                                const struct graph_node *node);
void sdb__graph_json_index(struct sql_text *out, const struct graph *graph,
                           const struct graph_index *index);

/* These add the names that they meet to the dictionary. SQL NULL is an empty array or object. */
SDB_MUST_USE sdb_status sdb__graph_parse_labels(struct graph *graph, const struct value *text,
                                                struct arena *arena, struct graph_node *node);
SDB_MUST_USE sdb_status sdb__graph_parse_properties(struct graph *graph, const struct value *text,
                                                    struct arena *arena, struct graph_node *node);
SDB_MUST_USE sdb_status sdb__graph_parse_index(struct graph *graph, const struct value *text,
                                               struct arena *arena, struct graph_index *out);

#endif
