/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_addon.c: the Node-API functions, which carry messages between JavaScript and sessions.
 *
 * A message travels in one shared buffer, or in a Buffer of its own if it is larger. Each message
 * from JavaScript starts with the id of its link. lib/native.js describes the functions.
 */
#define NAPI_VERSION 8
#include <assert.h>
#include <node_api.h>
#include <stdlib.h>
#include <unistd.h>

#include "bindings/node/src/node_link.h"
#include "engine/base/clock.h"
#include "engine/base/dynamic_library.h"
#include "services/messaging/queue/store/queue_watch.h"

enum { OPERATIONS_MAX = 128, POLLS_PER_CHECK = 64, SLOW_NS = 1000 * 1000 };
enum { TXN_STATE_WRITE = 2 }; /* a result of sqlite3_txn_state */

/* One for each thread or context that loads the addon. */
struct addon {
    struct addon *next;
    napi_env env;
    pid_t process;
    uint8_t *shared;
    napi_ref shared_buffer, on_callback;
    napi_threadsafe_function on_message;
    unsigned background_requests; /* they keep the event loop alive */
    struct link **links;          /* by id */
    uint32_t link_count;
    const struct operation *operations[OPERATIONS_MAX];
};

static _Thread_local struct addon *addons;

/* ---- messages ----------------------------------------------------------------------------- */

static napi_value fail(napi_env env, const char *message)
{
    (void)napi_throw_error(env, NULL, message);
    return NULL;
}

/* `large` is NULL, or may be a Buffer that holds the message. Empty if it is malformed. */
static sdb_slice import_message(const struct addon *addon, napi_value large)
{
    size_t capacity = WIRE_SHARED_BYTES;
    void *data = addon->shared;
    bool is_large = false;
    uint32_t size = 0;

    if (large) (void)napi_is_buffer(addon->env, large, &is_large);
    if (is_large) (void)napi_get_buffer_info(addon->env, large, &data, &capacity);
    if (capacity >= WIRE_HEADER_BYTES) memcpy(&size, data, sizeof size);
    return (sdb_slice){data, size >= WIRE_HEADER_BYTES && size <= capacity ? size : 0};
}

/* Returns the pool, or NULL if that is empty; for a large message, [Buffer, pool]. */
static napi_value export_message(const struct link *link, struct wire_writer *message)
{
    struct wire_buffer *bytes = &message->bytes;
    napi_env env = link->addon->env;
    napi_value pool = NULL, large, pair;
    bool is_made;

    if (bytes->is_short) return fail(env, "out of memory");
    bytes->data[WIRE_TRANSACTION_AT] =
        link->session.sql && !link->session.is_reader && !sqlite3_get_autocommit(link->session.db);
    if (message->pool_size &&
        napi_create_string_latin1(env, message->pool, message->pool_size, &pool) != napi_ok)
        return fail(env, "out of memory");
    if (bytes->size <= WIRE_SHARED_BYTES) {
        memcpy(link->addon->shared, bytes->data, bytes->size);
        return pool;
    }
    is_made = napi_create_buffer_copy(env, bytes->size, bytes->data, NULL, &large) == napi_ok &&
              napi_create_array(env, &pair) == napi_ok &&
              napi_set_element(env, pair, 0, large) == napi_ok &&
              (!pool || napi_set_element(env, pair, 1, pool) == napi_ok);
    wire_clear(bytes);
    return is_made ? pair : fail(env, "out of memory");
}

/* Finds the link that a function's message is for. Otherwise it throws, and returns NULL. */
static struct link *receive(napi_env env, napi_callback_info info, sdb_slice *out_message,
                            struct wire_reader *in)
{
    struct addon *addon;
    napi_value large;
    size_t count = 1;
    sdb_slice message;
    uint64_t id;

    if (napi_get_cb_info(env, info, &count, &large, NULL, (void **)&addon) != napi_ok) return NULL;
    message = import_message(addon, count ? large : NULL);
    if (out_message) *out_message = message;
    *in = wire_read(message);
    id = take_count(in);
    if (id < addon->link_count && addon->links[id]) return addon->links[id];
    (void)fail(env, "the database connection is not open");
    return NULL;
}

static sdb_status open_reader(struct session *s, struct wire_reader *in);

static bool opens_session(const struct operation *operation)
{
    return operation == database_operations || operation->run == open_reader;
}

/* The arguments are copied, because a callback or another connection reuses the shared buffer. */
static struct link *receive_request(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    sdb_slice message;
    struct link *link = receive(env, info, &message, &in);
    const struct operation *operation;

    if (!link) return NULL;
    operation = link->addon->operations[take_count(&in) % OPERATIONS_MAX];
    if (link->is_busy || !operation ||
        (opens_session(operation) ? link->session.db != NULL : !link->session.sql)) {
        (void)fail(env, "the database connection cannot take this request now");
        return NULL;
    }
    wire_clear(&link->request);
    wire_append(&link->request, in.at, (size_t)(in.end - in.at));
    if (link->request.is_short) {
        (void)fail(env, "out of memory");
        return NULL;
    }
    link->operation = operation;
    link->first_poll_ns = 0;
    link->is_slow = link->session.may_need_main = false;
    link->session.refuses_writes = ((const uint8_t *)message.data)[WIRE_KIND_AT] == WIRE_READ_ONLY;
    link->arguments.at = link->request.data;
    link->arguments.end = link->request.data + link->request.size;
    atomic_store_explicit(&link->is_cancelled, false, memory_order_relaxed);
    link->is_busy = true;
    return link;
}

/* ---- synchronous requests ----------------------------------------------------------------- */

static sdb_slice call_javascript(struct session *session)
{
    struct link *link = (struct link *)session;
    napi_env env = link->addon->env;
    napi_value function, message, result;
    napi_handle_scope scope;

    if (session->is_in_background) return link_call_back(link);
    wire_clear(&link->inbox);
    if (napi_open_handle_scope(env, &scope) != napi_ok) return (sdb_slice){NULL, 0};
    message = export_message(link, &session->callback);
    if (napi_get_reference_value(env, link->addon->on_callback, &function) == napi_ok &&
        napi_call_function(env, function, function, message != NULL, &message, &result) ==
            napi_ok) {
        const sdb_slice answer = import_message(link->addon, result);

        wire_append(&link->inbox, answer.data, answer.size);
    }
    (void)napi_close_handle_scope(env, scope);
    return (sdb_slice){link->inbox.data, link->inbox.size};
}

static bool has_run_long(struct link *link)
{
    const uint64_t now = sdb__clock_now_ns();

    if (!link->first_poll_ns) link->first_poll_ns = now;
    return now - link->first_poll_ns >= SLOW_NS;
}

static int is_cancelled(void *session)
{
    struct session *s = session;
    struct link *link = session;
    napi_value null;
    bool is_equal;

    if (s->is_in_background) {
        if (s->is_reader && !s->may_need_main && !link->is_slow && has_run_long(link))
            link_report_slow(link);
        return atomic_load(&link->is_cancelled);
    }
    if (s->is_brief && has_run_long(link)) return s->was_cut_short = true;
    if (++link->polls % POLLS_PER_CHECK) return 0;
    /* Node-API refuses to compare once Worker.terminate() has been called. */
    return napi_get_null(link->addon->env, &null) != napi_ok ||
           napi_strict_equals(link->addon->env, null, null, &is_equal) != napi_ok;
}

static int on_lock_wait(void *session)
{
    struct link *link = session;

    if (!link->session.is_in_background) return 0;
    /* A reader that waits for a lock has no snapshot yet. */
    if (!link->session.is_reader) link_report_slow(link);
    return atomic_load(&link->is_cancelled);
}

static napi_value js_call(napi_env env, napi_callback_info info)
{
    struct link *link = receive_request(env, info);

    if (!link) return NULL;
    session_serve(&link->session, link->operation, &link->arguments);
    link->is_busy = false;
    wire_clear(&link->request);
    return export_message(link, &link->session.reply);
}

/* ---- asynchronous requests ---------------------------------------------------------------- */

static void wake(struct link *link)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the link may be gone when the call is made */
    void *id = (void *)(uintptr_t)link->id;

    (void)napi_call_threadsafe_function(link->addon->on_message, id, napi_tsfn_nonblocking);
}

static void call_on_message(napi_env env, napi_value function, void *context, void *id)
{
    napi_value number;

    (void)context;
    if (env && napi_create_uint32(env, (uint32_t)(uintptr_t)id, &number) == napi_ok)
        (void)napi_call_function(env, function, function, 1, &number, NULL);
}

static void end_background_request(struct addon *addon)
{
    assert(addon->background_requests > 0);
    if (--addon->background_requests == 0)
        (void)napi_unref_threadsafe_function(addon->env, addon->on_message);
}

static napi_value js_submit(napi_env env, napi_callback_info info)
{
    struct link *link = receive_request(env, info);
    napi_value result;

    if (!link) return NULL;
    const bool has_write_lock =
        !link->session.is_reader && sqlite3_txn_state(link->session.db, NULL) == TXN_STATE_WRITE;

    session_publish(&link->session);
    link->session.is_in_background = true;
    if (!link_resume(link)) {
        link->is_busy = link->session.is_in_background = false;
        return fail(env, "cannot start a thread for an asynchronous query");
    }
    if (link->addon->background_requests++ == 0)
        (void)napi_ref_threadsafe_function(env, link->addon->on_message);
    return napi_get_boolean(env, has_write_lock, &result) == napi_ok ? result : NULL;
}

static napi_value js_collect(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    struct link *link = receive(env, info, NULL, &in);
    bool is_slow = false;
    struct wire_writer *message = link ? link_collect(link, take_count(&in), &is_slow) : NULL;
    napi_value result;

    if (!message) return napi_get_boolean(env, is_slow, &result) == napi_ok ? result : NULL;
    if (message == &link->session.reply) {
        link->is_busy = link->session.is_in_background = false;
        wire_clear(&link->request);
        end_background_request(link->addon);
    }
    return export_message(link, message);
}

static napi_value js_answer(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    sdb_slice message;
    struct link *link = receive(env, info, &message, &in);

    if (!link || !link->session.is_in_background) return NULL;
    wire_clear(&link->inbox);
    wire_append(&link->inbox, message.data, message.size ? WIRE_HEADER_BYTES : 0);
    wire_append(&link->inbox, in.at, (size_t)(in.end - in.at));
    if (link->inbox.is_short) wire_clear(&link->inbox);
    (void)link_resume(link);
    return NULL;
}

static napi_value js_cancel(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    struct link *link = receive(env, info, NULL, &in);

    if (link) link_cancel(link);
    return NULL;
}

/* whether to add it, the name of a queue */
static napi_value js_watch(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    const struct link *link = receive(env, info, NULL, &in);

    if (!link) return NULL;
    assert(link->session.watch);
    if (!take_flag(&in)) sdb__queue_watch_remove(link->session.watch, take_string(&in));
    else if (sdb__queue_watch_add(link->session.watch, take_string(&in)) != SDB_OK)
        return fail(env, sdb_errmsg());
    return NULL;
}

/* ---- links -------------------------------------------------------------------------------- */

static napi_value js_connect(napi_env env, napi_callback_info info)
{
    struct addon *addon;
    struct link *link;
    napi_value result;
    uint32_t id = 0;

    if (napi_get_cb_info(env, info, NULL, NULL, NULL, (void **)&addon) != napi_ok) return NULL;
    while (id < addon->link_count && addon->links[id]) id++;
    if (id == addon->link_count) {
        struct link **links = realloc(addon->links, (id + 1) * sizeof(struct link *));

        if (!links) return fail(env, "out of memory");
        addon->links = links;
        addon->link_count++;
    }
    addon->links[id] = link = link_new();
    if (!link) return fail(env, "out of memory");
    link->addon = addon;
    link->id = id;
    link->wake = wake;
    link->session.call_javascript = call_javascript;
    link->session.is_cancelled = is_cancelled;
    link->session.on_lock_wait = on_lock_wait;
    return napi_create_uint32(env, id, &result) == napi_ok ? result : NULL;
}

/* the id of a new link, schema. Opens that link on a database of this one. */
static sdb_status clone_session(struct session *s, struct wire_reader *in)
{
    const struct addon *addon = ((struct link *)s)->addon;
    const uint64_t id = take_count(in);
    struct link *clone = !s->is_in_background && id < addon->link_count ? addon->links[id] : NULL;

    if (!clone || clone->session.db) return sdb_call_fail(NULL, SDB_INVALID, "no such new link");
    if (s->snapshot) return sdb_call_fail(NULL, SDB_READONLY, "a snapshot is read-only");
    if (s->is_reader && bridge_reader_is_stale(s->db)) return session_fail(s, BRIDGE_NEEDS_MAIN);
    PROPAGATE(session_check(s, bridge_clone(s->db, take_string(in), &clone->session.db)));
    session_attach(&clone->session);
    return SDB_OK;
}

/* the id of an open link, which may be busy. Opens this one as its reader. */
static sdb_status open_reader(struct session *s, struct wire_reader *in)
{
    const struct addon *addon = ((struct link *)s)->addon;
    const uint64_t id = take_count(in);
    struct session *original;

    assert(!s->is_in_background && id < addon->link_count && addon->links[id]);
    original = &addon->links[id]->session;
    session_publish(original);
    const int code = bridge_open_reader(original->db, &s->db);

    if (code != SQLITE_OK) return session_fail(s, code);
    s->is_reader = true;
    s->is_verbose = original->is_verbose;
    session_attach(s);
    return SDB_OK;
}

static bool is_on_stack(const struct link *link)
{
    return link->is_busy && !link->session.is_in_background;
}

static napi_value js_disconnect(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    struct link *link = receive(env, info, NULL, &in);

    if (!link) return NULL;
    if (is_on_stack(link)) return fail(env, "the database connection is running a query");
    if (link->is_busy) end_background_request(link->addon);
    link->addon->links[link->id] = NULL;
    link_free(link);
    return NULL;
}

/* ---- loading and unloading ---------------------------------------------------------------- */

/* Idle links are closed first, because the others may be waiting for their locks. */
static void close_links(struct addon *addon)
{
    for (uint32_t id = 0; id < addon->link_count; id++)
        if (addon->links[id]) link_cancel(addon->links[id]);
    for (int busy = 0; busy <= 1; busy++) {
        for (uint32_t id = 0; id < addon->link_count; id++) {
            struct link *link = addon->links[id];

            if (!link || link->is_busy != busy || is_on_stack(link)) continue;
            addon->links[id] = NULL;
            link_free(link);
        }
    }
}

/* process.exit() and uncaught exceptions skip the main thread's cleanup hooks. */
static void close_at_exit(void)
{
    for (struct addon *addon = addons; addon; addon = addon->next)
        if (addon->process == getpid()) close_links(addon);
}

static void initialize_process(void)
{
    bridge_init();
    sdb__library_isolate_from_host();
    (void)atexit(close_at_exit);
}

static void unload(void *context)
{
    struct addon *addon = context, **at = &addons;

    close_links(addon);
    while (*at != addon) at = &(*at)->next;
    *at = addon->next;
    (void)napi_delete_reference(addon->env, addon->shared_buffer);
    (void)napi_delete_reference(addon->env, addon->on_callback);
    free(addon->links);
    free(addon);
}

static bool export_operations(struct addon *addon, napi_value exports)
{
    static const struct operation link_operations[] = {
        {"clone", clone_session, ACCESS_NONE}, {"openReader", open_reader, ACCESS_NONE}, {0},
    };
    static const struct operation *const lists[] = {
        database_operations, statement_operations, function_operations, table_operations,
        keyspace_operations, document_operations, cypher_operations, queue_operations,
        history_operations, topic_operations, bucket_operations, link_operations, NULL,
    };
    napi_value numbers, number;
    uint32_t count = 0;

    if (napi_create_object(addon->env, &numbers) != napi_ok) return false;
    for (size_t i = 0; lists[i]; i++) {
        for (const struct operation *operation = lists[i]; operation->name; operation++) {
            assert(count < OPERATIONS_MAX);
            addon->operations[count] = operation;
            if (napi_create_uint32(addon->env, count++, &number) != napi_ok ||
                napi_set_named_property(addon->env, numbers, operation->name, number) != napi_ok)
                return false;
        }
    }
    return napi_set_named_property(addon->env, exports, "operations", numbers) == napi_ok;
}

static bool export_functions(struct addon *addon, napi_value exports, napi_value shared)
{
    const napi_property_descriptor properties[] = {
        {.utf8name = "shared", .value = shared},
        {.utf8name = "connect", .method = js_connect, .data = addon},
        {.utf8name = "disconnect", .method = js_disconnect, .data = addon},
        {.utf8name = "call", .method = js_call, .data = addon},
        {.utf8name = "submit", .method = js_submit, .data = addon},
        {.utf8name = "collect", .method = js_collect, .data = addon},
        {.utf8name = "answer", .method = js_answer, .data = addon},
        {.utf8name = "cancel", .method = js_cancel, .data = addon},
        {.utf8name = "watch", .method = js_watch, .data = addon},
    };

    return napi_define_properties(addon->env, exports, sizeof properties / sizeof *properties,
                                  properties) == napi_ok;
}

/* start(onCallback, onMessage) */
static napi_value js_start(napi_env env, napi_callback_info info)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct addon *addon = calloc(1, sizeof *addon);
    napi_value args[2], exports, shared, name;
    size_t count = 2;

    if (!addon) return fail(env, "out of memory");
    *addon = (struct addon){.next = addons, .env = env, .process = getpid()};
    /* Cleanup hooks run in reverse order, so the threads end before `on_message` is destroyed. */
    if (napi_get_cb_info(env, info, &count, args, NULL, NULL) != napi_ok ||
        napi_create_buffer(env, WIRE_SHARED_BYTES, (void **)&addon->shared, &shared) != napi_ok ||
        napi_create_reference(env, shared, 1, &addon->shared_buffer) != napi_ok ||
        napi_create_reference(env, args[0], 1, &addon->on_callback) != napi_ok ||
        napi_create_string_latin1(env, "sdb", NAPI_AUTO_LENGTH, &name) != napi_ok ||
        napi_create_threadsafe_function(env, args[1], NULL, name, 0, 1, NULL, NULL, NULL,
                                        call_on_message, &addon->on_message) != napi_ok ||
        napi_unref_threadsafe_function(env, addon->on_message) != napi_ok ||
        napi_create_object(env, &exports) != napi_ok || !export_operations(addon, exports) ||
        !export_functions(addon, exports, shared) ||
        napi_add_env_cleanup_hook(env, unload, addon) != napi_ok) {
        free(addon);
        return fail(env, "cannot initialize the sdb addon");
    }
    addons = addon;
    (void)pthread_once(&once, initialize_process);
    return exports;
}

napi_value napi_register_module_v1(napi_env env, napi_value exports);

__attribute__((visibility("default"))) napi_value napi_register_module_v1(napi_env env,
                                                                          napi_value exports)
{
    const napi_property_descriptor start = {.utf8name = "start", .method = js_start};

    return napi_define_properties(env, exports, 1, &start) == napi_ok ? exports : NULL;
}
