/* SPDX-License-Identifier: Apache-2.0 */
/* node_dispatch.c: the tables of links and operations, and the operations that open a link. */
#include "bindings/node/src/node_dispatch.h"

#include <assert.h>
#include <sdb/connection.h>
#include <stdlib.h>

#include "services/messaging/queue/store/queue_watch.h"

enum { OPERATIONS_MAX = 128 };

static const struct operation *operations[OPERATIONS_MAX];

/* ---- operations --------------------------------------------------------------------------- */

/* the id of a new link, schema. Opens that link on a database of this one. */
static sdb_status clone_session(struct session *s, struct wire_reader *in)
{
    const uint64_t id = take_count(in);
    struct link *clone = s->is_in_background ? NULL : links_find(((struct link *)s)->table, id);

    if (!clone || clone->session.db) return sdb_call_fail(NULL, SDB_INVALID, "no such new link");
    if (s->snapshot) return sdb_call_fail(NULL, SDB_READONLY, "a snapshot is read-only");
    if (s->is_reader && bridge_reader_is_stale(s->db)) return session_fail(s, BRIDGE_NEEDS_MAIN);
    PROPAGATE(session_check(s, bridge_clone(s->db, take_string(in), &clone->session.db)));
    session_attach(&clone->session);
    (void)sdb_sql_feature(clone->session.sql, SDB_FEATURE_TRUSTED_SCHEMA,
                          sdb_sql_feature(s->sql, SDB_FEATURE_TRUSTED_SCHEMA, -1));
    return SDB_OK;
}

/* the id of an open link, which may be busy. Opens this one as its reader. */
static sdb_status open_reader(struct session *s, struct wire_reader *in)
{
    struct link *link = links_find(((struct link *)s)->table, take_count(in));
    struct session *original;

    assert(!s->is_in_background && link);
    original = &link->session;
    session_publish(original);
    const int code = bridge_open_reader(original->db, &s->db);

    if (code != SQLITE_OK) return session_fail(s, code);
    s->is_reader = true;
    s->is_verbose = original->is_verbose;
    session_attach(s);
    return SDB_OK;
}

void dispatch_init(void)
{
    static const struct operation link_operations[] = {
        {"clone", clone_session, ACCESS_NONE}, {"openReader", open_reader, ACCESS_NONE}, {0},
    };
    static const struct operation *const lists[] = {
        database_operations, statement_operations, function_operations, table_operations,
        archive_operations,
        keyspace_operations, document_operations, cypher_operations, queue_operations,
        history_operations, topic_operations, bucket_operations, link_operations,
        tuple_operations, job_operations, NULL,
    };
    size_t count = 0;

    bridge_init();
    for (size_t i = 0; lists[i]; i++) {
        for (const struct operation *operation = lists[i]; operation->name; operation++) {
            assert(count < OPERATIONS_MAX);
            operations[count++] = operation;
        }
    }
}

const struct operation *operation_by_number(uint64_t number)
{
    return number < OPERATIONS_MAX ? operations[number] : NULL;
}

/* ---- the table of links ------------------------------------------------------------------- */

struct link *links_add(struct link_table *table)
{
    struct link *link;
    uint32_t id = 0;

    while (id < table->count && table->by_id[id]) id++;
    if (id == table->count) {
        struct link **by_id = realloc(table->by_id, (id + 1) * sizeof(struct link *));

        if (!by_id) return NULL;
        table->by_id = by_id;
        table->count++;
    }
    table->by_id[id] = link = link_new();
    if (!link) return NULL;
    link->table = table;
    link->id = id;
    return link;
}

struct link *links_find(const struct link_table *table, uint64_t id)
{
    return id < table->count ? table->by_id[id] : NULL;
}

void links_remove(struct link *link)
{
    link->table->by_id[link->id] = NULL;
    link_free(link);
}

/* Idle links are closed first, because the others may be waiting for their locks. */
void links_close(struct link_table *table)
{
    for (uint32_t id = 0; id < table->count; id++)
        if (table->by_id[id]) link_cancel(table->by_id[id]);
    for (int busy = 0; busy <= 1; busy++) {
        for (uint32_t id = 0; id < table->count; id++) {
            struct link *link = table->by_id[id];

            if (link && link->is_busy == busy && !link_is_on_stack(link)) links_remove(link);
        }
    }
}

/* ---- requests ----------------------------------------------------------------------------- */

static bool can_serve(const struct session *s, const struct operation *operation)
{
    if (operation == database_operations || operation->run == open_reader) return !s->db;
    return s->sql || operation->access == ACCESS_NO_DATABASE;
}

/* The arguments are copied, because a callback or another connection reuses the shared buffer. */
const char *link_accept(struct link *link, sdb_slice message, struct wire_reader *in)
{
    const struct operation *operation = operation_by_number(take_count(in));

    if (link->is_busy || !operation || !can_serve(&link->session, operation))
        return "the database connection cannot take this request now";
    wire_clear(&link->request);
    wire_append(&link->request, in->at, (size_t)(in->end - in->at));
    if (link->request.is_short) return "out of memory";
    link->operation = operation;
    link->first_poll_ns = 0;
    link->is_slow = link->session.may_need_main = false;
    link->session.refuses_writes = ((const uint8_t *)message.data)[WIRE_KIND_AT] == WIRE_READ_ONLY;
    link->arguments.at = link->request.data;
    link->arguments.end = link->request.data + link->request.size;
    atomic_store_explicit(&link->is_cancelled, false, memory_order_relaxed);
    link->is_busy = true;
    return NULL;
}

void link_enter_background(struct link *link)
{
    session_publish(&link->session);
    link->session.is_in_background = true;
}

bool link_is_on_stack(const struct link *link)
{
    return link->is_busy && !link->session.is_in_background;
}

void link_seal_message(const struct link *link, struct wire_writer *message)
{
    assert(!message->bytes.is_short);
    message->bytes.data[WIRE_TRANSACTION_AT] =
        link->session.sql && !link->session.is_reader && !sqlite3_get_autocommit(link->session.db);
}

sdb_status link_change_watch(struct link *link, struct wire_reader *in)
{
    assert(link->session.watch);
    if (take_flag(in)) return sdb__queue_watch_add(link->session.watch, take_string(in));
    sdb__queue_watch_remove(link->session.watch, take_string(in));
    return SDB_OK;
}
