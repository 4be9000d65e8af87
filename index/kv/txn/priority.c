/* SPDX-License-Identifier: Apache-2.0 */
/*
 * priority.c: the ticket lock that gives one transaction priority. See core/priority.h.
 *
 * Transactions that want priority are served in the order of their tickets. The holder first stops
 * new writers (PRIORITY_CLOSING) and gives open ones a moment to commit. It then stops commits too
 * (PRIORITY_HELD), waits for those under way, and opens its snapshot. Ordinary commits do not
 * register anywhere, so one that is delayed just after its test can still make the holder lose.
 * The holder then tries again.
 *
 * Other writers wait for one holder only, so a queue of holders cannot starve them. They wait
 * before their snapshot if they can, so that they see the holder's commit and do not conflict.
 *
 * Every change of `state` is one compare-and-swap, and any waiter ends a lease that has expired. So
 * a thread may be stopped or killed at any point. A ticket that is served has CLAIM_MS to become
 * the holder; a thread that misses that takes a new ticket.
 */
#include "index/kv/txn/priority_wait.h"

#include <assert.h>
#include <sdb/share.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/platform/futex.h"
#include "index/kv/core/priority.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/wait_observer.h"

enum { TICKET_SHIFT = 2, DEADLINE_SHIFT = 18, HOLD_FLAG = 1 << 16 };
enum { CLAIM_MS = 100, POLL_MS = 20, DRAIN_POLL_NS = 200000 };
/* Each of the holder's two pauses is this part of its lease, and at most PAUSE_MAX_NS. */
enum { PAUSE_DIVISOR = 4096, PAUSE_MAX_NS = 2000000 };

_Atomic unsigned sdb__priority_requests;

static _Thread_local struct {
    struct priority_request request;
    struct priority_watch watch;
    uint64_t seed; /* of its id; 0 until that is needed */
    uint64_t waited_ns, last_wait_end_ns;
    bool ignores;
} self;

/* ---- the state ---------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    return sdb__clock_now_ns() / SDB_MS_NS;
}

static uint64_t make_state(uint16_t ticket, enum priority_phase phase, uint64_t deadline_ms)
{
    return deadline_ms << DEADLINE_SHIFT | (uint64_t)ticket << TICKET_SHIFT | phase;
}

static uint64_t make_lease(uint16_t ticket, enum priority_phase phase, uint64_t lease_ns)
{
    return make_state(ticket, phase, now_ms() + lease_ns / SDB_MS_NS + 1);
}

static uint16_t ticket_of(uint64_t state)
{
    return (uint16_t)(state >> TICKET_SHIFT);
}

static enum priority_phase phase_of(uint64_t state)
{
    return (enum priority_phase)(state & PRIORITY_PHASE_MASK);
}

static bool is_held_by(uint64_t state, uint16_t ticket)
{
    return ticket_of(state) == ticket && phase_of(state) != PRIORITY_FREE;
}

static bool change_state(struct priority *p, uint64_t from, uint64_t to)
{
    return atomic_compare_exchange_strong(&p->state, &from, to);
}

static void serve_next_ticket(struct priority *p, uint64_t state)
{
    if (!change_state(p, state, make_state((uint16_t)(ticket_of(state) + 1), PRIORITY_FREE, 0)))
        return;
    p->bell++;
    for (uint32_t left = p->waiters; left && sdb__futex_wake_shared(&p->bell);) left--;
}

/* Returns when `state` may have changed. Changes it if its time is up or its holder has died. */
static void await_change(const sdb_db *db, struct priority *p, uint64_t state)
{
    const uint64_t deadline_ms = state >> DEADLINE_SHIFT;
    const uint32_t bell = p->bell;

    if (!deadline_ms) {
        assert(phase_of(state) == PRIORITY_FREE);
        (void)change_state(p, state,
                           make_state(ticket_of(state), PRIORITY_FREE, now_ms() + CLAIM_MS));
        return;
    }
    if (now_ms() >= deadline_ms) {
        serve_next_ticket(p, state);
        return;
    }
    p->waiters++;
    if (p->state == state)
        (void)sdb__futex_wait_shared(&p->bell, bell, sdb__wait_slice_ns(POLL_MS * SDB_MS_NS));
    p->waiters--;
    if (p->state == state && phase_of(state) != PRIORITY_FREE &&
        !sdb__share_member_is_alive(db, p->member))
        serve_next_ticket(p, state);
}

/* ---- the calling thread ------------------------------------------------------------------- */

struct priority_request sdb__priority_request(struct priority_request request)
{
    const struct priority_request previous = self.request;

    if (request.lease_ns && !previous.lease_ns) sdb__priority_requests++;
    if (!request.lease_ns && previous.lease_ns) sdb__priority_requests--;
    self.request = request;
    return previous;
}

bool sdb__priority_ignore(bool ignores)
{
    const bool previous = self.ignores;

    self.ignores = ignores;
    return previous;
}

struct priority_watch sdb__priority_watch(struct priority_watch watch)
{
    const struct priority_watch previous = self.watch;

    self.watch = watch;
    return previous;
}

/* The check may run a program's callback, whose own writes must not call it again. */
static sdb_status check_watch(void)
{
    const struct priority_watch watch = sdb__priority_watch((struct priority_watch){0});
    const sdb_status status = watch.check ? watch.check(watch.context) : SDB_OK;

    self.watch = watch;
    return status == SDB_OK ? sdb__wait_check() : status;
}

/* The children of a fork() inherit the seed, and must not take each other for the holder. */
static uint64_t thread_id(void)
{
    if (!self.seed) self.seed = sdb__random_seed() | 1U;
    return self.seed ^ (uint64_t)getpid() << 1U;
}

static void note_wait(uint64_t begun_ns)
{
    self.last_wait_end_ns = sdb__clock_now_ns();
    self.waited_ns += self.last_wait_end_ns - begun_ns;
}

uint64_t sdb__priority_take_wait_ns(uint64_t since_ns)
{
    const uint64_t waited_ns = self.last_wait_end_ns >= since_ns ? self.waited_ns : 0;

    self.waited_ns = 0;
    return waited_ns;
}

/* False for the holder's own thread, on any handle, and for those that the holder depends on. */
static bool may_wait(sdb_db *db, const struct priority *p)
{
    if (self.ignores || db->inherited || maintenance_in_step(&db->maintenance) ||
        !sdb__thread_may_wait() || !sdb__replication_may_block(db))
        return false;
    return p->thread != thread_id() || phase_of(p->state) == PRIORITY_FREE;
}

/* ---- other writers ------------------------------------------------------------------------ */

static sdb_status await_holder(sdb_db *db, enum priority_phase from_phase)
{
    struct priority *p = priority_of(db);
    uint64_t state = p->state;
    const uint16_t ticket = ticket_of(state);
    struct expiry_hold hold = {0};
    sdb_status status = SDB_OK;

    if (phase_of(state) < from_phase || !may_wait(db, p)) return SDB_OK;
    ASSERT_NOT_HELD(&db->commit_lock);
    const uint64_t begun_ns = sdb__clock_now_ns();

    sdb__expiry_wait_begin(&db->expiry, &hold);
    for (; is_held_by(state, ticket) && (status = check_watch()) == SDB_OK; state = p->state)
        await_change(db, p, state);
    sdb__expiry_wait_end(&db->expiry, &hold);
    note_wait(begun_ns);
    return status;
}

sdb_status sdb__priority_await(sdb_db *db)
{
    return await_holder(db, PRIORITY_CLOSING);
}

sdb_status sdb__priority_await_before_lock(sdb_db *db, struct priority_watch watch)
{
    if (!priority_is_taken(db) || priority_of(db)->has_write_lock) return SDB_OK;
    const struct priority_watch previous = sdb__priority_watch(watch);
    const sdb_status status = await_holder(db, PRIORITY_CLOSING);

    self.watch = previous;
    return status;
}

bool sdb__priority_is_taken(sdb_db *db)
{
    return priority_is_taken(db);
}

bool sdb__txn_has_priority(const sdb_txn *txn)
{
    return txn->priority_hold != 0;
}

void sdb__txn_yield_priority(sdb_txn *txn)
{
    if (!txn || !txn->priority_hold) return;
    sdb__priority_release(txn->db, txn->priority_hold);
    txn->priority_hold = 0;
}

sdb_status sdb__priority_before_begin(sdb_db *db)
{
    if (self.request.lease_ns || sdb__share_is_locked_by_caller(db)) return SDB_OK;
    return await_holder(db, PRIORITY_CLOSING);
}

/* A transaction that has the write lock was promised its commit, and the holder may need that. */
sdb_status sdb__priority_before_commit(sdb_db *db, const sdb_txn *txn)
{
    if ((txn && (txn->priority_hold || txn->has_turn)) || sdb__share_is_locked_by_caller(db))
        return SDB_OK;
    return await_holder(db, txn && txn->has_snapshot ? PRIORITY_HELD : PRIORITY_CLOSING);
}

/* ---- the holder --------------------------------------------------------------------------- */

/* False if the ticket was skipped, or belongs to a board that has been replaced. */
static bool is_in_queue(const struct priority *p, uint64_t state, uint16_t ticket)
{
    return (uint16_t)(ticket - ticket_of(state)) < (uint16_t)(p->next_ticket - ticket_of(state));
}

/* Makes the thread the holder, perhaps with a new ticket. A cancelled wait abandons the ticket. */
static sdb_status await_own_ticket(const sdb_db *db, struct priority *p, uint16_t *ticket,
                                   uint64_t lease_ns)
{
    for (;;) {
        const uint64_t state = p->state;

        if (!is_in_queue(p, state, *ticket)) {
            *ticket = (uint16_t)p->next_ticket++;
        } else if (*ticket != ticket_of(state) || phase_of(state) != PRIORITY_FREE) {
            TRY(check_watch());
            await_change(db, p, state);
        } else if (change_state(p, state, make_lease(*ticket, PRIORITY_CLOSING, lease_ns))) {
            return SDB_OK;
        }
    }
}

/* Returns when there is a holder, or no ticket is left: their threads may have given up or died. */
static sdb_status pass_unclaimed_tickets(const sdb_db *db, struct priority *p)
{
    for (uint64_t state = p->state;
         phase_of(state) == PRIORITY_FREE && (uint16_t)p->next_ticket != ticket_of(state);
         state = p->state) {
        TRY(sdb__wait_check());
        await_change(db, p, state);
    }
    return SDB_OK;
}

/* False if it skips the queue and there is one. */
static bool take_ticket(struct priority *p, bool skips_queue, uint16_t *out_ticket)
{
    uint32_t next = p->next_ticket;

    if (!skips_queue)
        next = p->next_ticket++;
    else if ((uint16_t)next != ticket_of(p->state) ||
             !atomic_compare_exchange_strong(&p->next_ticket, &next, next + 1))
        return false;
    *out_ticket = (uint16_t)next;
    return true;
}

/* Gives the writers that are already past the current phase time to commit. */
static sdb_status drain_writers(sdb_db *db, uint64_t lease_ns, bool has_write_lock)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + lease_ns / 2;
    const uint64_t pause_ns = lease_ns / PAUSE_DIVISOR;

    sdb__clock_sleep_ns(pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
    while ((db->commits_waiting || (!has_write_lock && sdb__share_lock_is_in_use(db))) &&
           sdb__clock_now_ns() < deadline_ns) {
        TRY(sdb__wait_check());
        sdb__clock_sleep_ns(DRAIN_POLL_NS);
    }
    return SDB_OK;
}

/* If one of these waits fails, so does the transaction, which reports the cause. */
static void await_running_commits(sdb_db *db)
{
    sdb_replication *replication = atomic_load(&db->replication);
    struct log_state state;

    ASIDE(sdb__log_state(db, true, &state)); /* which takes the owner's commit_lock */
    if (replication) ASIDE(sdb_replication_wait(replication));
}

/* Does nothing if the lease has been ended. */
static void renew_lease(struct priority *p, uint16_t ticket, uint64_t lease_ns)
{
    const uint64_t state = p->state;

    if (is_held_by(state, ticket))
        (void)change_state(p, state, make_lease(ticket, PRIORITY_HELD, lease_ns));
}

static sdb_status stop_other_writers(sdb_db *db, struct priority *p, uint16_t ticket,
                                     uint64_t lease_ns)
{
    const bool has_write_lock = sdb__share_is_locked_by_thread(db);

    p->thread = thread_id();
    p->member = sdb__share_member_id(db);
    p->has_write_lock = has_write_lock;
    TRY(drain_writers(db, lease_ns, has_write_lock));
    renew_lease(p, ticket, lease_ns);
    TRY(drain_writers(db, lease_ns, has_write_lock));
    await_running_commits(db);
    renew_lease(p, ticket, lease_ns);
    return SDB_OK;
}

sdb_status sdb__priority_take(sdb_db *db, uint32_t *out_hold)
{
    const struct priority_request request = sdb__priority_request((struct priority_request){0});
    struct expiry_hold hold = {0};
    uint16_t ticket = 0;
    sdb_status status;

    *out_hold = 0;
    if (!request.lease_ns || MUTANT(retry_gets_no_priority)) return SDB_OK;
    if (db->options.flags & SDB_OPEN_LAZY) sdb__share_end_laziness(db);
    struct priority *p = priority_of(db);
    /* It must not queue with the write lock, which the holder's commit may need. */
    const bool skips_queue = request.skips_queue || sdb__share_is_locked_by_caller(db);
    const uint64_t begun_ns = sdb__clock_now_ns();

    if (!may_wait(db, p)) return SDB_OK;
    if (skips_queue) TRY(pass_unclaimed_tickets(db, p));
    if (!take_ticket(p, skips_queue, &ticket)) return SDB_OK;
    sdb__expiry_wait_begin(&db->expiry, &hold); /* the transaction may be a renewal */
    status = await_own_ticket(db, p, &ticket, request.lease_ns);
    if (status == SDB_OK) {
        status = stop_other_writers(db, p, ticket, request.lease_ns);
        if (status == SDB_OK) *out_hold = HOLD_FLAG | (uint32_t)ticket;
        else sdb__priority_release(db, HOLD_FLAG | (uint32_t)ticket);
    }
    sdb__expiry_wait_end(&db->expiry, &hold);
    note_wait(begun_ns);
    return status;
}

void sdb__priority_release(sdb_db *db, uint32_t hold)
{
    struct priority *p = priority_of(db);
    const uint64_t state = p->state;

    assert(hold & HOLD_FLAG);
    if (!is_held_by(state, (uint16_t)hold)) return;
    p->thread = 0;
    p->member = 0;
    p->has_write_lock = false;
    serve_next_ticket(p, state);
}
