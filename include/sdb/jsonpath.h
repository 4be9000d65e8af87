/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/jsonpath.h: JSONPath queries (RFC 9535) of JSON text. No database is needed.
 *
 *     sdb_jsonpath_compile(text, strlen(text), &path);      such as $.books[?@.price < 10].title
 *     sdb_jsonpath_select(path, json, json_size, print_node, NULL);
 *     sdb_jsonpath_free(path);
 *
 * A compiled query does not change, so any number of threads may use it. docs/models/documents.md
 * lists the limits, and the SQL functions jsonpath_query() and jsonpath_paths().
 */
#ifndef SDB_JSONPATH_H
#define SDB_JSONPATH_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_jsonpath sdb_jsonpath;

/*
 * Compiles `size` bytes of UTF-8. Free *out_path with sdb_jsonpath_free. SDB_INVALID: the query is
 * malformed or ill-typed; the message has the offset. SDB_LIMIT, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_jsonpath_compile(const char *text, size_t size,
                                                     sdb_jsonpath **out_path);
/* NULL is allowed. */
SDB_API void sdb_jsonpath_free(sdb_jsonpath *path);

/*
 * Receives a node: its normalized path, such as $['books'][0], and its value as JSON. Neither is
 * NUL-terminated, and both last until it returns. Returns 0 to go on.
 */
typedef int (*sdb_jsonpath_node_fn)(void *context, sdb_slice location, sdb_slice value);

/*
 * Calls `fn` for each node that the query selects, in order. SDB_INVALID: `json` is not JSON.
 * SDB_CANCELLED: `fn` did not return 0. SDB_LIMIT, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_jsonpath_select(const sdb_jsonpath *path, const char *json,
                                                    size_t size, sdb_jsonpath_node_fn fn,
                                                    void *context);

#ifdef __cplusplus
}
#endif
#endif
