/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_client.c: the only file that calls librados.
 *
 * Each request is one compound operation: a comparison of the object's tag, then the action. The
 * OSD applies all of it or none. Tags are 16 hexadecimal digits, so they compare as strings.
 */
#include "engine/remote/rados/rados_client.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <rados/librados.h>

#include "engine/base/clock.h"
#include "engine/base/heap_local.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/dynamic_library.h"

#define TAG_NAME "sdb.tag"
#define LOCK_NAME "sdb"

enum { CONNECT_TIMEOUT_MAX_S = 10, HOLDER_TEXT_SIZE = 32 << 10, BLOCKLIST_PAUSE_MAX_S = 10 };

#define RADOS_FUNCTIONS(X)                                                                         \
    X(create) X(shutdown) X(connect) X(conf_read_file) X(conf_parse_env) X(conf_set) X(conf_get)   \
    X(ioctx_create) X(ioctx_destroy) X(ioctx_pool_requires_alignment2) X(set_pool_full_try)        \
    X(aio_create_completion2) X(aio_wait_for_complete) X(aio_is_complete) X(aio_release)           \
    X(aio_get_return_value) X(create_read_op) X(release_read_op) X(read_op_cmpxattr)               \
    X(read_op_read) X(aio_read_op_operate) X(create_write_op) X(release_write_op)                  \
    X(write_op_assert_exists) X(write_op_cmpxattr) X(write_op_create) X(write_op_setxattr)         \
    X(write_op_write) X(write_op_write_full) X(write_op_zero) X(write_op_truncate)                 \
    X(write_op_remove) X(aio_write_op_operate) X(nobjects_list_open) X(nobjects_list_next)         \
    X(nobjects_list_close) X(lock_exclusive) X(lock_shared) X(unlock) X(list_lockers)              \
    X(break_lock) X(ioctx_set_namespace)

static struct {
#define X(name) __typeof__(rados_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    RADOS_FUNCTIONS(X)
#undef X
} rados;
static struct library_problem rados_problem;

static void load_rados(void)
{
#define X(name) {"rados_" #name, (void *)&rados.name, false},
    static const struct library_symbol symbols[] = {RADOS_FUNCTIONS(X)};
#undef X

    sdb__library_load("librados.so.2", symbols, sizeof symbols / sizeof *symbols, &rados_problem);
}

static int to_errno(long result)
{
    return result < 0 ? (int)-result : 0;
}

/* ---- the connection ----------------------------------------------------------------------- */

static unsigned connect_timeout_s(const struct rados_url *url)
{
    return url->timeout_s < CONNECT_TIMEOUT_MAX_S ? url->timeout_s : CONNECT_TIMEOUT_MAX_S;
}

static int set_seconds(rados_t cluster, const char *option, unsigned seconds)
{
    char text[16];

    (void)snprintf(text, sizeof text, "%u", seconds);
    return rados.conf_set(cluster, option, text);
}

static bool is_set(rados_t cluster, const char *option)
{
    char text[2] = "";

    return rados.conf_get(cluster, option, text, sizeof text) == -ENAMETOOLONG || *text;
}

static sdb_status configure(rados_t cluster, const struct rados_url *url)
{
    int error;

    /* librados would print its errors, and those may quote a malformed key. */
    (void)rados.conf_set(cluster, "log_to_stderr", "false");
    (void)rados.conf_set(cluster, "err_to_stderr", "false");
    error = to_errno(rados.conf_read_file(cluster, *url->conf ? url->conf : NULL));
    if (error && (*url->conf || error != ENOENT))
        return FAIL(SDB_INVALID, "cannot read the Ceph configuration %.200s: %s",
                    *url->conf ? url->conf : "file", strerror(error));
    if (rados.conf_parse_env(cluster, NULL) < 0) return FAIL(SDB_INVALID, "CEPH_ARGS is not valid");
    /* Without an address, librados would search the DNS for monitors. */
    if (!is_set(cluster, "mon_host") && !is_set(cluster, "monmap"))
        return FAIL(SDB_INVALID, "no Ceph monitor is configured; set mon_host in "
                                 "/etc/ceph/ceph.conf, or name a file with CEPH_CONF or ?conf=");
    if ((*url->keyring && rados.conf_set(cluster, "keyring", url->keyring) < 0) ||
        set_seconds(cluster, "client_mount_timeout", connect_timeout_s(url)) < 0 ||
        set_seconds(cluster, "rados_mon_op_timeout", url->timeout_s) < 0 ||
        set_seconds(cluster, "rados_osd_op_timeout", url->timeout_s) < 0)
        return FAIL(SDB_INVALID, "librados rejected the keyring or a timeout");
    return SDB_OK;
}

static sdb_status fail_connect(const struct rados_url *url, int error)
{
    if (error == ETIMEDOUT)
        return FAIL(SDB_TIMEOUT, "the Ceph cluster is unreachable: no monitor replied within %u s",
                    connect_timeout_s(url));
    if (error == EACCES || error == EPERM || error == EOPNOTSUPP)
        return FAIL(SDB_DENIED, "the Ceph cluster rejected the credentials of %s%s; check the user "
                                "and the keyring", *url->id ? "client." : "the default user",
                    url->id);
    if (error == ENOENT)
        return FAIL(SDB_DENIED, "no Ceph key was found for the user; check ?id= and ?keyring=");
    return FAIL(SDB_IO, "cannot connect to the Ceph cluster: %s; check mon_host and the keyring",
                strerror(error));
}

static sdb_status open_session(struct rados_session *session, const struct rados_url *url)
{
    int needs_alignment = 0;
    int error = to_errno(rados.create(&session->cluster, *url->id ? url->id : NULL));

    if (error) return fail_connect(url, error);
    TRY(configure(session->cluster, url));
    error = to_errno(rados.connect(session->cluster));
    if (error) return fail_connect(url, error);
    error = to_errno(rados.ioctx_create(session->cluster, url->pool, &session->pool));
    if (error == ENOENT) return FAIL(SDB_INVALID, "the Ceph pool %s does not exist", url->pool);
    if (error) return fail_connect(url, error);
    rados.ioctx_set_namespace(session->pool, url->name_space);
    rados.set_pool_full_try(session->pool); /* otherwise a write to a full pool waits */
    if (rados.ioctx_pool_requires_alignment2(session->pool, &needs_alignment) == 0 &&
        needs_alignment)
        return FAIL(SDB_INVALID, "the erasure-coded pool %s needs allow_ec_overwrites", url->pool);
    return SDB_OK;
}

static void close_session(struct rados_session *session)
{
    assert(!session->users);
    if (session->pool) rados.ioctx_destroy(session->pool);
    if (session->cluster) rados.shutdown(session->cluster);
    *session = (struct rados_session){0};
}

sdb_status sdb__rados_connect(struct rados_client *client, const struct rados_url *url)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    *client = (struct rados_client){.url = url, .mutex = PTHREAD_MUTEX_INITIALIZER,
                                    .current = client->sessions};
    (void)pthread_once(&once, load_rados);
    if (*rados_problem.text)
        return FAIL(SDB_INVALID, "Ceph needs librados: %s", rados_problem.text);
    return open_session(client->current, url);
}

void sdb__rados_disconnect(struct rados_client *client)
{
    if (!client->url) return;
    close_session(client->current);
    (void)pthread_mutex_destroy(&client->mutex);
    client->url = NULL;
}

/* librados itself sends a slow operation again when its OSD changes, and applies it only once. */
static void apply_patience(const struct rados_client *client)
{
    if (client->current->pool)
        (void)set_seconds(client->current->cluster, "rados_osd_op_timeout",
                          client->is_patient ? client->url->patience_s : client->url->timeout_s);
}

void sdb__rados_set_patient(struct rados_client *client, bool is_patient)
{
    if (!client->url) return;
    (void)pthread_mutex_lock(&client->mutex);
    client->is_patient = is_patient;
    apply_patience(client);
    (void)pthread_mutex_unlock(&client->mutex);
}

static struct rados_session *enter_session(struct rados_client *client)
{
    struct rados_session *session;

    (void)pthread_mutex_lock(&client->mutex);
    session = client->current;
    session->users++;
    (void)pthread_mutex_unlock(&client->mutex);
    return session;
}

static void replace_session(struct rados_client *client)
{
    struct rados_session *fresh = client->sessions;
    sdb_status status;

    while (fresh < client->sessions + RADOS_SESSIONS_MAX && fresh->cluster) fresh++;
    if (fresh == client->sessions + RADOS_SESSIONS_MAX) return;
    ASIDE(status = open_session(fresh, client->url));
    if (status != SDB_OK) {
        close_session(fresh);
        return;
    }
    client->current = fresh;
    apply_patience(client);
}

/* Replaces the session if its operation was blocklisted. Returns the operation's `error`. */
static int leave_session(struct rados_client *client, struct rados_session *session, int error)
{
    (void)pthread_mutex_lock(&client->mutex);
    assert(session->users);
    if (error == RADOS_BLOCKLISTED && client->url->reconnects && session == client->current)
        replace_session(client);
    if (!--session->users && session != client->current) close_session(session);
    (void)pthread_mutex_unlock(&client->mutex);
    return error;
}

/* A whole host may be blocklisted, and then every new session is too, until the entry ends. */
static bool waits_for_blocklist(struct rados_client *client, unsigned *waited_s, unsigned retries)
{
    const unsigned pause_s = retries < BLOCKLIST_PAUSE_MAX_S ? retries : BLOCKLIST_PAUSE_MAX_S;
    bool is_patient;

    (void)pthread_mutex_lock(&client->mutex);
    is_patient = client->is_patient;
    (void)pthread_mutex_unlock(&client->mutex);
    *waited_s += pause_s;
    if (!client->url->reconnects || *waited_s > (is_patient ? client->url->patience_s : 0))
        return false;
    sdb__clock_sleep_ns(pause_s * UINT64_C(1000000000));
    return true;
}

/* ---- requests ----------------------------------------------------------------------------- */

struct tag_text {
    char digits[17];
    size_t size;
};

/* The OSD compares a missing attribute as an empty string. */
static struct tag_text format_tag(uint64_t tag)
{
    struct tag_text text = {.size = tag ? 16 : 0};

    (void)snprintf(text.digits, sizeof text.digits, "%016llx", (unsigned long long)tag);
    return text;
}

static int start_read(rados_ioctx_t pool, const char *object, struct rados_request *r)
{
    const struct tag_text guard = format_tag(r->guard);

    r->operation = rados.create_read_op();
    if (r->guard)
        rados.read_op_cmpxattr(r->operation, TAG_NAME, LIBRADOS_CMPXATTR_OP_EQ, guard.digits,
                               guard.size);
    rados.read_op_read(r->operation, r->offset, r->size, r->memory, &r->done, &r->read_error);
    return rados.aio_read_op_operate(r->operation, pool, r->completion, object, 0);
}

static void add_guard(rados_write_op_t op, const struct rados_request *r)
{
    const struct tag_text guard = format_tag(r->guard);

    if (r->action == RADOS_CREATE) {
        rados.write_op_create(op, LIBRADOS_CREATE_EXCLUSIVE, NULL);
        return;
    }
    rados.write_op_assert_exists(op);
    if (r->action == RADOS_WRITE && MUTANT(rados_write_is_unguarded)) return;
    /* GTE holds if our value is at least the object's. */
    rados.write_op_cmpxattr(op, TAG_NAME, r->action < RADOS_STAMP ? LIBRADOS_CMPXATTR_OP_EQ
                                                                  : LIBRADOS_CMPXATTR_OP_GTE,
                            guard.digits, guard.size);
}

/* A data object always has its full size, and is sparse. So a short read reveals damage. */
static int start_write(rados_ioctx_t pool, const char *object, struct rados_request *r)
{
    const enum rados_action action = r->action;
    const struct tag_text tag = format_tag(action == RADOS_REPLACE ? r->tag : r->guard);
    rados_write_op_t op = r->operation = rados.create_write_op();

    add_guard(op, r);
    if (action == RADOS_WRITE) rados.write_op_write(op, r->memory, r->size, r->offset);
    if (action == RADOS_REPLACE) rados.write_op_write_full(op, r->memory, r->size);
    if (action == RADOS_DESTROY || action == RADOS_REMOVE) rados.write_op_remove(op);
    if (action == RADOS_RESET) rados.write_op_truncate(op, 0);
    if (action == RADOS_ZERO) rados.write_op_zero(op, r->offset, r->size);
    /* The OSD turns the zeroing of an object's end into a truncation. */
    if (action == RADOS_CREATE || action == RADOS_RESET || action == RADOS_ZERO)
        rados.write_op_truncate(op, RADOS_OBJECT_BYTES);
    if (action == RADOS_CREATE || action == RADOS_RESET || action == RADOS_STAMP ||
        action == RADOS_REPLACE)
        rados.write_op_setxattr(op, TAG_NAME, tag.digits, tag.size);
    return rados.aio_write_op_operate(op, pool, r->completion, object, NULL, 0);
}

static void send_request(struct rados_request *request)
{
    request->session = enter_session(request->client);
    request->completion = request->operation = NULL;
    request->done = 0;
    request->read_error = 0;
    request->error = to_errno(rados.aio_create_completion2(NULL, NULL, &request->completion));
    if (!request->error)
        request->error = to_errno((request->action == RADOS_READ ? start_read : start_write)(
            request->session->pool, request->object, request));
}

void sdb__rados_start(struct rados_client *client, const char *object,
                      struct rados_request *request)
{
    assert(strlen(object) < sizeof request->object);
    request->client = client;
    memcpy(request->object, object, strlen(object) + 1);
    send_request(request);
}

bool sdb__rados_is_done(const struct rados_request *request)
{
    return !request->completion || request->error || rados.aio_is_complete(request->completion);
}

static int await_request(struct rados_request *request)
{
    if (request->completion && !request->error) {
        (void)rados.aio_wait_for_complete(request->completion);
        request->error = to_errno(rados.aio_get_return_value(request->completion));
    }
    if (request->completion) rados.aio_release(request->completion);
    if (request->operation)
        (request->action == RADOS_READ ? rados.release_read_op
                                       : rados.release_write_op)(request->operation);
    request->completion = request->operation = NULL;
    return leave_session(request->client, request->session,
                         request->error ? request->error : to_errno(request->read_error));
}

/* An object that has the new tag was written by this request, before the blocklisting. */
static int confirm_replacement(const struct rados_request *request)
{
    char byte;
    struct rados_request read = {RADOS_READ, .guard = request->tag, .memory = &byte, .size = 1};

    sdb__rados_start(request->client, request->object, &read);
    return await_request(&read);
}

/*
 * A blocklisted request may have been applied, but cannot be applied later. Repeating it is
 * harmless: callers accept that a created object exists, and that a removed one does not.
 */
int sdb__rados_finish(struct rados_request *request)
{
    int error = await_request(request);

    for (unsigned retries = 0, waited_s = 0;
         error == RADOS_BLOCKLISTED && waits_for_blocklist(request->client, &waited_s, retries);
         retries++) {
        send_request(request);
        error = await_request(request);
        if (error == ECANCELED && request->action == RADOS_REPLACE)
            error = confirm_replacement(request);
    }
    return error;
}

int sdb__rados_run(struct rados_client *client, const char *object,
                   struct rados_request *request)
{
    sdb__rados_start(client, object, request);
    return sdb__rados_finish(request);
}

int sdb__rados_list(struct rados_client *client, int (*visit)(void *context, const char *object),
                    void *context)
{
    struct rados_session *session = enter_session(client);
    rados_list_ctx_t list;
    int error = to_errno(rados.nobjects_list_open(session->pool, &list));

    if (error) return leave_session(client, session, error);
    while (!error) {
        const char *object;

        error = to_errno(rados.nobjects_list_next(list, &object, NULL, NULL));
        if (!error) error = visit(context, object);
    }
    rados.nobjects_list_close(list);
    return leave_session(client, session, error == ENOENT ? 0 : error);
}

/* ---- locks -------------------------------------------------------------------------------- */

int sdb__rados_lock(struct rados_client *client, const struct rados_lock *lock, bool renews)
{
    struct timeval duration = {.tv_sec = lock->seconds};
    const uint8_t flags = renews ? LIBRADOS_LOCK_FLAG_MUST_RENEW : LIBRADOS_LOCK_FLAG_MAY_RENEW;
    struct rados_session *session = enter_session(client);
    const int result = lock->is_shared
                           ? rados.lock_shared(session->pool, lock->object, LOCK_NAME, lock->cookie,
                                               "", "", &duration, flags)
                           : rados.lock_exclusive(session->pool, lock->object, LOCK_NAME,
                                                  lock->cookie, "", &duration, flags);

    return leave_session(client, session, to_errno(result));
}

int sdb__rados_unlock(struct rados_client *client, const struct rados_lock *lock)
{
    struct rados_session *session = enter_session(client);
    const int result = rados.unlock(session->pool, lock->object, LOCK_NAME, lock->cookie);

    return leave_session(client, session, to_errno(result));
}

int sdb__rados_holders(struct rados_client *client, const struct rados_lock *lock,
                       const sdb_allocator *allocator, struct rados_holder *out_holders,
                       size_t *out_count)
{
    struct holder_texts {
        char tag[64], clients[HOLDER_TEXT_SIZE / 4], cookies[HOLDER_TEXT_SIZE];
        char addresses[HOLDER_TEXT_SIZE / 2];
    };
    HEAP_LOCAL(struct holder_texts, t, 1, allocator);
    size_t sizes[] = {sizeof t->tag, sizeof t->clients, sizeof t->cookies, sizeof t->addresses};

    *out_count = 0;
    if (!t) return ENOMEM;
    const char *name = t->clients, *cookie = t->cookies;
    struct rados_session *session = enter_session(client);
    int is_exclusive;
    const ssize_t count =
        rados.list_lockers(session->pool, lock->object, LOCK_NAME, &is_exclusive, t->tag, &sizes[0],
                           t->clients, &sizes[1], t->cookies, &sizes[2], t->addresses, &sizes[3]);

    while ((ssize_t)*out_count < count && *out_count < RADOS_HOLDERS_MAX) {
        struct rados_holder *holder = &out_holders[(*out_count)++];

        (void)snprintf(holder->client, sizeof holder->client, "%.63s", name);
        (void)snprintf(holder->cookie, sizeof holder->cookie, "%.*s", RADOS_COOKIE_MAX, cookie);
        name += strlen(name) + 1;
        cookie += strlen(cookie) + 1;
    }
    return leave_session(client, session, to_errno(count));
}

int sdb__rados_break_lock(struct rados_client *client, const struct rados_lock *lock,
                          const struct rados_holder *holder)
{
    struct rados_session *session = enter_session(client);
    const int result =
        rados.break_lock(session->pool, lock->object, LOCK_NAME, holder->client, holder->cookie);

    return leave_session(client, session, to_errno(result));
}
