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

#include "bindings/node/src/node_dispatch.h"
#include "engine/base/clock.h"
#include "engine/base/dynamic_library.h"
#include "engine/platform/os.h"

enum { POLLS_PER_CHECK = 64, SLOW_NS = 1000 * 1000 };

/* One for each thread or context that loads the addon. */
struct addon {
    struct addon *next;
    napi_env env;
    pid_t process;
    uint8_t *shared;
    napi_ref shared_buffer, on_callback;
    napi_threadsafe_function on_message;
    unsigned background_requests; /* they keep the event loop alive */
    struct link_table links;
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
    link_seal_message(link, message);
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
    struct link *link;

    if (napi_get_cb_info(env, info, &count, &large, NULL, (void **)&addon) != napi_ok) return NULL;
    message = import_message(addon, count ? large : NULL);
    if (out_message) *out_message = message;
    *in = wire_read(message);
    link = links_find(&addon->links, take_count(in));
    if (!link) (void)fail(env, LINK_IS_CLOSED);
    return link;
}

static struct link *receive_request(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    sdb_slice message;
    struct link *link = receive(env, info, &message, &in);
    const char *problem = link ? link_accept(link, message, &in) : NULL;

    if (problem) (void)fail(env, problem);
    return problem ? NULL : link;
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

    if (!link) return NULL;
    link_enter_background(link);
    if (!link_resume(link)) {
        link->is_busy = link->session.is_in_background = false;
        return fail(env, "cannot start a thread for an asynchronous query");
    }
    if (link->addon->background_requests++ == 0)
        (void)napi_ref_threadsafe_function(env, link->addon->on_message);
    return NULL;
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

static napi_value js_watch(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    struct link *link = receive(env, info, NULL, &in);

    return link && link_change_watch(link, &in) != SDB_OK ? fail(env, sdb_errmsg()) : NULL;
}

/* ---- links -------------------------------------------------------------------------------- */

static napi_value js_connect(napi_env env, napi_callback_info info)
{
    struct addon *addon;
    struct link *link;
    napi_value result;

    if (napi_get_cb_info(env, info, NULL, NULL, NULL, (void **)&addon) != napi_ok) return NULL;
    link = links_add(&addon->links);
    if (!link) return fail(env, "out of memory");
    link->addon = addon;
    link->wake = wake;
    link->session.call_javascript = call_javascript;
    link->session.is_cancelled = is_cancelled;
    link->session.on_lock_wait = on_lock_wait;
    return napi_create_uint32(env, link->id, &result) == napi_ok ? result : NULL;
}

static napi_value js_disconnect(napi_env env, napi_callback_info info)
{
    struct wire_reader in;
    struct link *link = receive(env, info, NULL, &in);

    if (!link) return NULL;
    if (link_is_on_stack(link)) return fail(env, LINK_IS_RUNNING);
    if (link->is_busy) end_background_request(link->addon);
    links_remove(link);
    return NULL;
}

/* ---- loading and unloading ---------------------------------------------------------------- */

static napi_value js_close_all(napi_env env, napi_callback_info info)
{
    void *addon = NULL;

    if (napi_get_cb_info(env, info, NULL, NULL, NULL, &addon) == napi_ok)
        links_close(&((struct addon *)addon)->links);
    return NULL;
}

/*
 * process.exit() and uncaught exceptions skip the main thread's cleanup hooks. On Windows the other
 * threads have been killed by the time of a DLL's atexit, so native.js calls js_close_all before.
 */
static void close_at_exit(void)
{
    for (struct addon *addon = addons; addon; addon = addon->next)
        if (addon->process == getpid()) links_close(&addon->links);
}

static void initialize_process(void)
{
    dispatch_init();
    sdb__library_isolate_from_host();
    if (OS_HAS_THREADS_AT_EXIT) (void)atexit(close_at_exit);
}

static void unload(void *context)
{
    struct addon *addon = context, **at = &addons;

    links_close(&addon->links);
    while (*at != addon) at = &(*at)->next;
    *at = addon->next;
    (void)napi_delete_reference(addon->env, addon->shared_buffer);
    (void)napi_delete_reference(addon->env, addon->on_callback);
    free(addon->links.by_id);
    free(addon);
}

static bool export_operations(struct addon *addon, napi_value exports)
{
    const struct operation *operation;
    napi_value numbers, number;

    if (napi_create_object(addon->env, &numbers) != napi_ok) return false;
    for (uint32_t i = 0; (operation = operation_by_number(i)); i++) {
        if (napi_create_uint32(addon->env, i, &number) != napi_ok ||
            napi_set_named_property(addon->env, numbers, operation->name, number) != napi_ok)
            return false;
    }
    return napi_set_named_property(addon->env, exports, "operations", numbers) == napi_ok;
}

static bool export_functions(struct addon *addon, napi_value exports, napi_value shared)
{
    const napi_property_descriptor properties[] = {
        {.utf8name = "shared", .value = shared},
        {.utf8name = "connect", .method = js_connect, .data = addon},
        {.utf8name = "disconnect", .method = js_disconnect, .data = addon},
        {.utf8name = "closeAtExit", .method = js_close_all, .data = addon},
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
    (void)pthread_once(&once, initialize_process);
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
    return exports;
}

napi_value napi_register_module_v1(napi_env env, napi_value exports);

__attribute__((visibility("default"))) napi_value napi_register_module_v1(napi_env env,
                                                                          napi_value exports)
{
    const napi_property_descriptor start = {.utf8name = "start", .method = js_start};

    return napi_define_properties(env, exports, 1, &start) == napi_ok ? exports : NULL;
}
