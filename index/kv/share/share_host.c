/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_host.c: sessions, the dispatch of requests, and the orderly end of an owner.
 *
 * A guest's transaction is an ordinary transaction of the owner's handle, so isolation, conflicts
 * and group commit are those of threads. Every request passes a gate, at which it waits while the
 * owner is starting or closing. A request that the gate turns away has had no effect, and the guest
 * repeats it with the next owner.
 */
#include "index/kv/share/share_host.h"

#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/core/txn_state.h"

/* A closing owner waits this long for transactions, which saves them a resumption. */
enum { DRAIN_MS = 50 };

sdb_status sdb__host_new(sdb_db *db, struct host **out_host)
{
    struct host *host = sdb__mem_zalloc(db->allocator, 1, sizeof *host);

    if (!host) return SDB_NOMEM;
    if (!sdb__cond_init(&host->changed)) {
        sdb__mem_free(db->allocator, host);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&host->mutex, NULL);
    (void)pthread_mutex_init(&host->retire_mutex, NULL);
    (void)pthread_mutex_init(&host->lazy_mutex, NULL);
    (void)pthread_mutex_init(&host->orphan_mutex, NULL);
    (void)pthread_mutex_init(&host->cache_mutex, NULL);
    (void)pthread_mutex_init(&host->latest_mutex, NULL);
    host->db = db;
    host->fd = host->cache_memory.fd = host->socket.fd = -1;
    host->catalog_base = sdb__random_seed() >> 2;
    host->own_commits = host->catalog_base;
    host->commits = &host->own_commits;
    host->local.host = host;
    *out_host = host;
    return SDB_OK;
}

void sdb__host_free(struct host *host)
{
    sdb__host_close_undo(host);
    (void)pthread_cond_destroy(&host->changed);
    (void)pthread_mutex_destroy(&host->mutex);
    (void)pthread_mutex_destroy(&host->retire_mutex);
    (void)pthread_mutex_destroy(&host->lazy_mutex);
    (void)pthread_mutex_destroy(&host->orphan_mutex);
    (void)pthread_mutex_destroy(&host->cache_mutex);
    (void)pthread_mutex_destroy(&host->latest_mutex);
    sdb__read_cache_detach(host->cache);
    sdb__rendezvous_close(&host->cache_memory);
    sdb__mem_free(host->db->allocator, host);
}

static void set_state_locked(struct host *host, enum host_state state)
{
    atomic_store(&host->state, state);
    if (state != HOST_READY) sdb__latest_suspend(host);
    (void)pthread_cond_broadcast(&host->changed);
}

void sdb__host_set_state(struct host *host, enum host_state state)
{
    (void)pthread_mutex_lock(&host->mutex);
    set_state_locked(host, state);
    (void)pthread_mutex_unlock(&host->mutex);
}

/* ---- sessions ----------------------------------------------------------------------------- */

struct session *sdb__session_new(struct host *host, bool may_write)
{
    struct session *session = sdb__mem_zalloc(host->db->allocator, 1, sizeof *session);

    if (!session) return NULL;
    host->has_had_guests = true;
    session->host = host;
    session->commits = &session->own_commits;
    session->may_write = may_write;
    session->role_epoch = atomic_load(&host->db->role_epoch);
    session->next = host->sessions;
    host->sessions = session;
    return session;
}

void sdb__session_identify(struct session *session, const struct hello *hello)
{
    struct board *board = session->host->board;

    session->ticket = hello->ticket;
    session->member = hello->member;
    if (board && hello->slot < BOARD_SLOTS) session->commits = &board->slot_commits[hello->slot];
}

/* Call it only after unlinking the session: sdb_readers_list reads the entries until then. */
static void free_session(const sdb_allocator *allocator, struct session *session)
{
    for (size_t i = 0; i < session->txn_count; i++) {
        sdb__buffer_done(allocator, &session->txns[i]->value);
        sdb__mem_free(allocator, session->txns[i]);
    }
    sdb__mem_free(allocator, session->txns);
    sdb__mem_free(allocator, session);
}

void sdb__session_end(struct session *session)
{
    struct host *host = session->host;
    sdb_db *db = host->db;
    struct session **link = &host->sessions;

    (void)pthread_mutex_lock(&host->mutex);
    while (atomic_load(&host->state) == HOST_PAUSED) /* is_in_use is counting transactions */
        (void)pthread_cond_wait(&host->changed, &host->mutex);
    host->running++;
    (void)pthread_mutex_unlock(&host->mutex);
    for (size_t i = 0; i < session->txn_count; i++) {
        struct served_txn *served = session->txns[i];

        if (served->has_scan) sdb__scan_done(&served->scan);
        if (served->txn && session->role_epoch != db->role_epoch)
            sdb__host_unpublish(host, served->published, session->ticket);
        else if (served->txn && served->published) /* the guest may resume it, here or elsewhere */
            sdb__host_add_orphan(host, served->published, served->commit);
        sdb_txn_abort(served->txn);
    }
    sdb__latest_suspend(host);
    sdb__host_drop_orphans(host, ORPHANS_ABANDONED);
    if (atomic_load(&host->state) == HOST_READY) sdb__attached_recover(db);
    (void)pthread_mutex_lock(&host->mutex);
    while (*link != session) link = &(*link)->next;
    *link = session->next;
    host->running--;
    (void)pthread_cond_broadcast(&host->changed);
    (void)pthread_mutex_unlock(&host->mutex);
    free_session(db->allocator, session);
}

uint64_t sdb__session_foreign(const struct session *session)
{
    return atomic_load(session->host->commits) - atomic_load(session->commits);
}

bool sdb__host_has_writers(struct host *host)
{
    const struct session *session;
    struct address deposed;

    if (host->orphans ||
        (host->board && host->board->has_deposed && sdb__seat_find(host->fd, 0, &deposed)))
        return true;
    (void)pthread_mutex_lock(&host->mutex);
    for (session = host->sessions; session && !session->may_write;) session = session->next;
    (void)pthread_mutex_unlock(&host->mutex);
    return session != NULL;
}

static sdb_status add_entry(struct session *session)
{
    const sdb_allocator *allocator = session->host->db->allocator;
    struct served_txn *served;

    if (session->txn_count >= TXNS_MAX)
        return FAIL(SDB_LIMIT, "a guest of a shared database can have at most %d open transactions",
                    TXNS_MAX);
    TRY(sdb__mem_reserve(allocator, &session->txns, &session->txn_capacity, session->txn_count + 1,
                         sizeof(struct served_txn *)));
    served = sdb__mem_zalloc(allocator, 1, sizeof *served);
    if (!served) return SDB_NOMEM;
    session->txns[session->txn_count++] = served;
    served->id = (uint32_t)session->txn_count;
    session->free_txns = served;
    return SDB_OK;
}

sdb_status sdb__request_adopt(struct request *r, sdb_txn *txn, struct published_snapshot *published)
{
    struct session *session = r->session;
    sdb_status status;

    (void)pthread_mutex_lock(&session->host->mutex);
    status = session->free_txns ? SDB_OK : add_entry(session);
    if (status == SDB_OK) {
        if (r->served) r->served->is_busy = false;
        r->served = session->free_txns;
        session->free_txns = r->served->next_free;
        r->served->txn = txn;
        r->served->is_busy = true;
        r->served->published = published;
        r->served->commit = txn->has_snapshot ? txn->snapshot.commit : UINT64_MAX;
        session->open_txns++;
        txn->session = session;
        txn->published = published;
    }
    (void)pthread_mutex_unlock(&session->host->mutex);
    return status;
}

/* ---- requests ----------------------------------------------------------------------------- */

sdb_status sdb__request_find(struct request *r, uint64_t id, sdb_keyspace **out_keyspace)
{
    sdb_keyspace *keyspace;

    (void)pthread_mutex_lock(&r->db->keyspace_lock);
    keyspace = sdb__keyspace_by_id(r->db, (uint32_t)id);
    if (keyspace && (!keyspace->name[0] || keyspace_is_internal(keyspace))) keyspace = NULL;
    if (keyspace) sdb__keyspace_hold(keyspace);
    (void)pthread_mutex_unlock(&r->db->keyspace_lock);
    if (!keyspace) return FAIL(SDB_NOTFOUND, "keyspace %" PRIu64 " has been dropped", id);
    sdb__keyspace_release(r->keyspace);
    *out_keyspace = r->keyspace = keyspace;
    return SDB_OK;
}

sdb_status sdb__request_keyspace(struct request *r, sdb_keyspace **out_keyspace)
{
    const uint64_t id = sdb__wire_get(&r->in, UINT32_MAX);

    return r->in.is_bad ? sdb__wire_fail() : sdb__request_find(r, id, out_keyspace);
}

bool sdb__request_is_abandoned(const struct request *r)
{
    return atomic_load(&r->session->host->state) >= HOST_PAUSED || r->caller->has_gone(r->caller);
}

static sdb_status serve_ping(struct request *r)
{
    return sdb__wire_finish(&r->in);
}

enum { NEEDS_TXN = 1, NEEDS_WRITER = 2 };

static const struct {
    sdb_status (*serve)(struct request *r);
    unsigned needs;
} handlers[REQUEST_OPS] = {
    [REQUEST_PING] = {serve_ping, 0},
    [REQUEST_CATALOG] = {sdb__serve_catalog, 0},
    [REQUEST_BEGIN] = {sdb__serve_begin, 0},
    [REQUEST_END] = {sdb__serve_end, NEEDS_TXN},
    [REQUEST_GET] = {sdb__serve_get, 0},
    [REQUEST_PART] = {sdb__serve_part, NEEDS_TXN},
    [REQUEST_SCAN] = {sdb__serve_scan, NEEDS_TXN},
    [REQUEST_COUNT] = {sdb__serve_count, 0},
    [REQUEST_WRITE] = {sdb__serve_write, NEEDS_TXN | NEEDS_WRITER},
    [REQUEST_COMMIT] = {sdb__serve_commit, NEEDS_TXN | NEEDS_WRITER},
    [REQUEST_RECEIPT] = {sdb__serve_receipt, NEEDS_WRITER},
    [REQUEST_CLAIM] = {sdb__serve_claim, NEEDS_TXN | NEEDS_WRITER},
    [REQUEST_NUMBER] = {sdb__serve_number, NEEDS_TXN | NEEDS_WRITER},
    [REQUEST_COUNTER] = {sdb__serve_counter, 0},
    [REQUEST_FENCE] = {sdb__serve_fence, NEEDS_TXN | NEEDS_WRITER},
    [REQUEST_FLUSH] = {sdb__serve_flush, 0},
    [REQUEST_ADMIN] = {sdb__serve_admin, 0},
    [REQUEST_SIZE] = {sdb__serve_size, 0},
    [REQUEST_READERS] = {sdb__serve_readers, 0},
};

/* Waits until the request may run, and takes the transaction that it names, if that is free. */
static bool enter(struct request *r, uint32_t txn_id)
{
    struct session *session = r->session;
    struct host *host = session->host;
    int state;

    /* The guest connects again, and then drops the ids and caches of its last epoch. */
    if (session->role_epoch != atomic_load(&host->db->role_epoch)) return false;
    if (!(host->is_reader && txn_id) && sdb__host_is_outdated(host)) return false;
    (void)pthread_mutex_lock(&host->mutex);
    while ((state = atomic_load(&host->state)) != HOST_READY && state != HOST_CLOSED &&
           !(state == HOST_DRAINING && (session->open_txns || txn_id)))
        (void)pthread_cond_wait(&host->changed, &host->mutex);
    if (state != HOST_CLOSED) {
        struct served_txn *served =
            txn_id && txn_id <= session->txn_count ? session->txns[txn_id - 1] : NULL;

        r->served = served && served->txn && !served->is_busy ? served : NULL;
        if (r->served) r->served->is_busy = true;
        r->foreign = sdb__session_foreign(session);
        host->running++;
    }
    (void)pthread_mutex_unlock(&host->mutex);
    return state != HOST_CLOSED;
}

static void leave(struct request *r)
{
    struct session *session = r->session;
    struct host *host = session->host;
    struct served_txn *served = r->served;

    sdb__keyspace_release(r->keyspace);
    sdb__keyspace_release(r->step_keyspace);
    if (served) sdb__wire_trim(r->db->allocator, &served->value);
    (void)pthread_mutex_lock(&host->mutex);
    if (served) served->is_busy = false;
    if (served && !served->txn) {
        sdb__host_unpublish(host, served->published, session->ticket);
        session->open_txns--;
        served->commit = UINT64_MAX;
        served->next_free = session->free_txns;
        session->free_txns = served;
    }
    host->running--;
    if (atomic_load(&host->state) != HOST_READY) (void)pthread_cond_broadcast(&host->changed);
    (void)pthread_mutex_unlock(&host->mutex);
}

static sdb_status dispatch(struct request *r, unsigned op, uint32_t txn_id)
{
    if (op >= REQUEST_OPS || (!r->served && (txn_id || (handlers[op].needs & NEEDS_TXN))))
        return sdb__wire_fail();
    if ((handlers[op].needs & NEEDS_WRITER) && !r->session->may_write &&
        !MUTANT(reading_guest_may_write))
        return FAIL(SDB_READONLY, "%s is open read-only", r->db->path);
    TRY(r->out->status);
    TRY(handlers[op].serve(r));
    return r->out->status;
}

static sdb_status dispatch_unserved(struct request *r, unsigned op, uint32_t txn_id)
{
    sdb_status status;

    if (!(txn_id & TXN_HANDS_OVER) && !request_only_reads(op)) return sdb__wire_fail();
    TRY(sdb__request_open_unserved(r, txn_id));
    status = dispatch(r, op, txn_id);
    if (!(txn_id & TXN_HANDS_OVER)) {
        sdb_txn_abort(r->served->txn);
        r->served->txn = NULL;
    }
    return status;
}

static void finish_reply(const struct request *r, unsigned op, sdb_status status)
{
    struct host *host = r->session->host;
    struct wire_out *out = r->out;
    uint8_t *head = out->buffer.data;

    if (out->buffer.size < REPLY_HEAD) return; /* out->status says so */
    head[REPLY_STATUS] = (uint8_t)(status + STATUS_BIAS);
    head[REPLY_FLAGS] = (uint8_t)r->flags;
    put_u64(head + REPLY_CATALOG, host->catalog_base + atomic_load(&r->db->catalog_version));
    put_u64(head + REPLY_FOREIGN, r->foreign);
    put_u64(head + REPLY_VISIBLE, sdb__snapshot_visible(r->db));
    put_u32(head + REPLY_TXN, r->new_txn_id);
    if (status == SDB_OK) return;
    out->buffer.size = REPLY_HEAD;
    out->status = SDB_OK;
    if (status == SDB_END || (status == SDB_NOTFOUND && (op == REQUEST_GET || op == REQUEST_PART)))
        return;
    put_u16(head + REPLY_ERRNO, (uint16_t)sdb_errno());
    sdb__wire_raw(out, sdb_errmsg(), strlen(sdb_errmsg()));
    out->status = SDB_OK; /* the status matters more than its message */
}

static bool serve_message(struct session *session, struct caller *caller, struct bytes message,
                          struct wire_out *reply)
{
    const bool is_whole = message.size >= REQUEST_HEAD;
    const unsigned op = is_whole ? message.data[0] : REQUEST_OPS;
    const uint32_t txn_id = is_whole ? get_u32(message.data + REQUEST_TXN) : 0;

    for (;;) {
        struct request r = {.session = session, .db = session->host->db, .caller = caller,
                            .out = reply};

        if (is_whole)
            r.in = (struct wire_in){message.data + REQUEST_HEAD, message.data + message.size,
                                    false};
        if (!enter(&r, txn_id)) return false;
        sdb__wire_start(reply, REPLY_HEAD);
        finish_reply(&r, op, (txn_id & TXN_UNSERVED ? dispatch_unserved : dispatch)(&r, op,
                                                                                    txn_id));
        leave(&r);
        /* A failure is reported in the engine's own process. Other guests ask the next owner. */
        if (host_is_deposed(session->host) && !(session->is_local && r.db->dead)) return false;
        if (!r.is_deferred) return true;
        if (caller->has_gone(caller)) return false;
    }
}

bool sdb__host_serve(struct session *session, struct caller *caller, struct bytes message,
                     struct wire_out *reply)
{
    const bool holds_file = sdb__lazy_hold_file(session->host);
    const bool is_served = serve_message(session, caller, message, reply);

    if (holds_file) sdb__share_end_read(session->host->db);
    return is_served;
}

/* ---- closing ------------------------------------------------------------------------------ */

static uint64_t count_guest_txns(const struct host *host)
{
    uint64_t count = 0;

    for (const struct session *s = host->sessions; s; s = s->next) count += s->open_txns;
    return count;
}

/* Lets short transactions finish, while new ones wait. Under host->mutex. */
static void drain(struct host *host)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + DRAIN_MS * SDB_MS_NS;

    set_state_locked(host, HOST_DRAINING);
    while (count_guest_txns(host) &&
           sdb__cond_wait_until(&host->changed, &host->mutex, deadline_ns))
        continue;
}

/* Stops serving, and returns when no request is running. Under host->mutex. */
static void pause_requests(struct host *host)
{
    set_state_locked(host, HOST_PAUSED);
    while (host->running) (void)pthread_cond_wait(&host->changed, &host->mutex);
}

sdb_status sdb__share_close(sdb_db *db)
{
    struct host *host = db->host;
    uint64_t guest_txns;
    sdb_status status;

    if (!host || host_is_lazy_reader(host)) return sdb__db_check_unused(db, 0);
    if (!sdb__share_hold(db)) {
        sdb__host_shut(host);
        return sdb__db_check_unused(db, 0);
    }
    if (host->standby) sdb__write_lock_release(host->board, host->member->id);
    (void)pthread_mutex_lock(&host->mutex);
    drain(host);
    pause_requests(host);
    guest_txns = count_guest_txns(host);
    (void)pthread_mutex_unlock(&host->mutex);
    status = sdb__db_check_unused(db, guest_txns);
    sdb__host_set_state(host, status == SDB_OK ? HOST_CLOSED : HOST_READY);
    if (status == SDB_OK) sdb__host_dismiss(host); /* and it stays the owner to the end */
    else sdb__share_release(db);
    return status;
}
