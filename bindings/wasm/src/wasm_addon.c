/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wasm_addon.c: the functions that the module exports, from which lib/addon.js builds the interface
 * of the Node-API addon.
 *
 * No link starts a thread. An asynchronous request is accepted at once, and runs on JavaScript's
 * thread when its reply is collected. Messages from JavaScript are copied into `incoming`.
 */
#include <assert.h>

#include "bindings/node/src/node_dispatch.h"
#include "engine/platform/wasm/wasm_host.h"

#ifdef __wasm__
#define MODULE_EXPORT(name) __attribute__((export_name(#name))) module_##name
#else
#define MODULE_EXPORT(name) module_##name
#endif

/* A message for JavaScript. Its size is 0 if memory has run out. */
struct delivery {
    host_address bytes, pool;
    uint32_t size, pool_size;
};

enum { MODULE_FAILED = -1 }; /* module_problem says why */

/* Runs a callback, and returns the size of the answer that it has put into `incoming`, or 0. */
uint32_t HOST_IMPORT(callback)(uint32_t id, host_address delivery);

void MODULE_EXPORT(start)(void);
/* NULL after the last operation. */
host_address MODULE_EXPORT(operation_name)(uint32_t number);
host_address MODULE_EXPORT(problem)(void);
/* Returns room for the next message, or NULL. */
host_address MODULE_EXPORT(reserve)(uint32_t size);
/* Returns the id of a new link. */
int MODULE_EXPORT(connect)(void);
int MODULE_EXPORT(disconnect)(uint32_t id);
/* Makes the message its link's request. Returns whether an asynchronous one has a write lock. */
int MODULE_EXPORT(accept)(uint32_t size, int is_asynchronous);
/* Runs the request and returns a delivery, or NULL if it has to be run again later. */
host_address MODULE_EXPORT(serve)(uint32_t id);
void MODULE_EXPORT(cancel)(uint32_t id);
int MODULE_EXPORT(watch)(uint32_t size);
void MODULE_EXPORT(close_all)(void);

static struct link_table links;
static struct wire_buffer incoming;
static const char *problem = "";

static int fail(const char *message)
{
    problem = message;
    return MODULE_FAILED;
}

static host_address deliver(const struct link *link, struct wire_writer *message)
{
    static struct delivery delivery;

    delivery = (struct delivery){0};
    if (!message->bytes.is_short) {
        link_seal_message(link, message);
        delivery = (struct delivery){host_address_of(message->bytes.data),
                                     host_address_of(message->pool),
                                     (uint32_t)message->bytes.size, (uint32_t)message->pool_size};
    }
    return host_address_of(&delivery);
}

static sdb_slice call_javascript(struct session *session)
{
    struct link *link = (struct link *)session;
    const uint32_t size = sdb__js_callback(link->id, deliver(link, &session->callback));

    wire_clear(&link->inbox);
    wire_append(&link->inbox, incoming.data, size);
    return (sdb_slice){link->inbox.data, link->inbox.size};
}

static int is_cancelled(void *link)
{
    return atomic_load(&((struct link *)link)->is_cancelled);
}

static struct link *receive(uint32_t size, struct wire_reader *in)
{
    assert(size >= WIRE_HEADER_BYTES && size <= incoming.capacity);
    *in = wire_read((sdb_slice){incoming.data, size});
    return links_find(&links, take_count(in));
}

void module_start(void)
{
    dispatch_init();
}

host_address module_operation_name(uint32_t number)
{
    const struct operation *operation = operation_by_number(number);

    return host_address_of(operation ? operation->name : NULL);
}

host_address module_problem(void)
{
    return host_address_of(problem);
}

host_address module_reserve(uint32_t size)
{
    wire_clear(&incoming);
    if (size > incoming.capacity && !wire_grow(&incoming, size)) return 0;
    return host_address_of(incoming.data);
}

int module_connect(void)
{
    struct link *link = links_add(&links);

    if (!link) return fail("out of memory");
    link->session.call_javascript = call_javascript;
    link->session.is_cancelled = link->session.on_lock_wait = is_cancelled;
    link->session.is_polled = true;
    return (int)link->id;
}

int module_disconnect(uint32_t id)
{
    struct link *link = links_find(&links, id);

    if (!link || link_is_on_stack(link)) return fail(link ? LINK_IS_RUNNING : LINK_IS_CLOSED);
    links_remove(link);
    return 0;
}

int module_accept(uint32_t size, int is_asynchronous)
{
    struct wire_reader in;
    struct link *link = receive(size, &in);
    const char *refusal =
        link ? link_accept(link, (sdb_slice){incoming.data, size}, &in) : LINK_IS_CLOSED;

    if (refusal) return fail(refusal);
    if (is_asynchronous) link_enter_background(link);
    return 0;
}

host_address module_serve(uint32_t id)
{
    struct link *link = links_find(&links, id);
    struct wire_reader arguments;

    assert(link && link->is_busy);
    arguments = link->arguments;
    link->session.must_repeat = false;
    session_serve(&link->session, link->operation, &arguments);
    if (link->session.must_repeat) return 0;
    link->is_busy = link->session.is_in_background = false;
    wire_clear(&link->request);
    return deliver(link, &link->session.reply);
}

void module_cancel(uint32_t id)
{
    struct link *link = links_find(&links, id);

    if (link) link_cancel(link);
}

int module_watch(uint32_t size)
{
    struct wire_reader in;
    struct link *link = receive(size, &in);

    if (!link) return fail(LINK_IS_CLOSED);
    return link_change_watch(link, &in) == SDB_OK ? 0 : fail(sdb_errmsg());
}

void module_close_all(void)
{
    links_close(&links);
}
