/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_dispatch.h: finds the link and the operation that a message from JavaScript names.
 *
 * The Node-API addon and the WebAssembly module both use it. Only JavaScript's thread may call it.
 */
#ifndef SDB_NODE_DISPATCH_H
#define SDB_NODE_DISPATCH_H

#include "bindings/node/src/node_link.h"

#define LINK_IS_CLOSED "the database connection is not open"
#define LINK_IS_RUNNING "the database connection is running a query"

/* The links of one JavaScript context. Zero it to begin, and free `by_id` at the end. */
struct link_table {
    struct link **by_id;
    uint32_t count;
};

/* Call it once in a process, before anything else. */
void dispatch_init(void);
/* Operations are numbered from 0. Returns NULL after the last. */
const struct operation *operation_by_number(uint64_t number);

/* Returns a link without callbacks, or NULL if there is no memory. */
struct link *links_add(struct link_table *table);
struct link *links_find(const struct link_table *table, uint64_t id);
/* Also frees it. */
void links_remove(struct link *link);
/* Removes every link that is not on the stack. */
void links_close(struct link_table *table);

/* Makes the rest of a message the link's request. Returns NULL, or why it cannot. */
const char *link_accept(struct link *link, sdb_slice message, struct wire_reader *in);
/* Marks that request as asynchronous. */
void link_enter_background(struct link *link);
/* Whether a synchronous request is running. */
bool link_is_on_stack(const struct link *link);
/* Completes the header of a message for JavaScript, which must not be short. */
void link_seal_message(const struct link *link, struct wire_writer *message);
/* whether to add it, the name of a queue */
sdb_status link_change_watch(struct link *link, struct wire_reader *in);

#endif
