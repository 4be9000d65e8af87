/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_lock.c: the advisory write lock of sdb/share.h, as a word on the board.
 *
 * A process that finds the lock taken first yields for as long as a small transaction takes, so
 * that its processor stays in use. If that fails, it joins the waiters.
 *
 * Handing the lock over costs context switches that take longer than ten commits. So the running
 * processes may take it again and again for one *quantum*, while the waiters sleep. Only the first
 * waiter, the *head*, watches the lock. After the quantum it asks for it, and the next release
 * reserves the lock for it. A holder that is about to wait for the disk hands over at once, so that
 * the next commit shares its sync. The other waiters sleep in the kernel's FIFO queue.
 *
 * A waiter loses its place in that queue whenever its sleep times out, which is every few ms if it
 * has an observer (core/wait_observer.h). So the oldest such waiter, the *senior*, posts its time
 * of arrival and sleeps on that word. The next head is the older of the senior and the first in the
 * queue. Only the latter can compare them, so it is woken, and passes the wake-up on if it is
 * younger. That costs it its place, so it then competes for seniority every few ms too.
 *
 * Only `holder` matters for exclusion. Any waiter may be stopped or killed, so the others make
 * themselves heads when the queue does not move. Several heads are harmless.
 *
 * Only the holder adds an entry to `long_turns`. So a holder that finds none of another member
 * knows that there will be none until it releases the lock.
 */
#include <sched.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "engine/platform/os.h"
#include "index/kv/core/wait_observer.h"
#include "index/kv/share/share_board.h"

enum { HOLDER_NONE, HOLDER_RESERVED };
enum { QUANTUM_MAX_US = 4000, QUANTUM_STEP_US = 1000, STEP_COMMITS_MIN = 2 };
enum { YIELD_NS = 100000, ARRIVAL_UNIT_NS = 16384 };
enum { HEAD_POLL_US = 10000, QUEUE_POLL_US = 200000 };
enum { LONG_TURN_POLL_MS = 1, LONG_TURN_AWAITED_MS = 200 };

/* True if it was woken. */
static bool sleep_on(_Atomic uint32_t *word, uint32_t seen, uint64_t us, uint64_t deadline_ns)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    const uint64_t left_ns = deadline_ns > now_ns ? deadline_ns - now_ns : 0;

    return sdb__futex_wait_shared(word, seen,
                                  sdb__wait_slice_ns(left_ns < us * 1000 ? left_ns : us * 1000));
}

/* The owner may be making a commit that a dead holder had sent. It starts no further one. */
static void await_running_commit(sdb_db *db)
{
    struct log_state state;

    (void)db_is_guest(db);
    ASIDE(sdb__log_state(db, true, &state)); /* which takes the owner's commit_lock */
}

static uint64_t new_hold(const struct member *member)
{
    return member->id + member->generation * LOCK_NUMBERS;
}

/* Takes the lock if it is free or reserved, or if its holder has died. */
static bool seize(const struct member *member)
{
    struct board *board = member->board;
    uint64_t holder = board->lock.holder;

    if (holder % LOCK_NUMBERS == member->id) return true;
    if (holder > HOLDER_RESERVED &&
        (sdb__file_lock_conflicts(member->fd, F_WRLCK, LOCKS_ALIVE, holder % LOCK_NUMBERS) ||
         MUTANT(dead_holder_keeps_write_lock)))
        return false;
    if (!atomic_compare_exchange_strong(&board->lock.holder, &holder, new_hold(member)))
        return false;
    if (holder > HOLDER_RESERVED) await_running_commit(member->db);
    return true;
}

/* A senior that is not asleep may be dead, so it has to post its time again. */
static bool wake_senior(struct board *board)
{
    uint32_t senior = board->lock.senior;

    if (sdb__futex_wake_shared(&board->lock.senior)) return true;
    (void)atomic_compare_exchange_strong(&board->lock.senior, &senior, 0);
    return false;
}

static bool wake_next_waiter(struct board *board)
{
    if (board->lock.senior)
        return sdb__futex_wake_shared(&board->lock.has_head) || wake_senior(board);
    /* A senior that an older waiter has displaced may still sleep on the word. */
    return wake_senior(board) || sdb__futex_wake_shared(&board->lock.has_head);
}

static void appoint_next_head(struct board *board)
{
    if (wake_next_waiter(board)) return;
    board->lock.has_head = false;
    (void)wake_next_waiter(board); /* one that has come in between */
}

/* Times of arrival wrap around. */
static bool is_older(uint32_t arrival, uint32_t other)
{
    return (int32_t)(arrival - other) < 0;
}

/* Returns false if an older waiter is the senior. */
static bool claim_seniority(struct board *board, uint32_t arrival)
{
    uint32_t senior = board->lock.senior;

    while (!senior || is_older(arrival, senior))
        if (atomic_compare_exchange_strong(&board->lock.senior, &senior, arrival)) return true;
    return senior == arrival;
}

/* True if the waiter was appointed head. Shortens *poll_us if it gives way to the senior. */
static bool sleep_in_queue(struct board *board, uint32_t arrival, bool is_senior,
                           uint64_t deadline_ns, uint64_t *poll_us)
{
    const bool is_woken = is_senior ? sleep_on(&board->lock.senior, arrival, *poll_us, deadline_ns)
                                    : sleep_on(&board->lock.has_head, true, *poll_us, deadline_ns);
    const uint32_t senior = board->lock.senior;

    if (!is_woken) return false;
    if (!senior || !is_older(senior, arrival) || !wake_senior(board)) return true;
    *poll_us = WAIT_SLICE_MS * UINT64_C(1000);
    return false;
}

/* SDB_TIMEOUT at the deadline. */
static sdb_status become_head(struct board *board, uint64_t deadline_ns)
{
    uint64_t moved_ns = sdb__clock_now_ns(), poll_us = QUEUE_POLL_US;
    uint32_t arrival = (uint32_t)(moved_ns / ARRIVAL_UNIT_NS) | 1U, turns = board->lock.turns;
    sdb_status status = sdb__wait_check();
    bool is_senior = false;

    while (status == SDB_OK && atomic_exchange(&board->lock.has_head, true) &&
           !sleep_in_queue(board, arrival, is_senior, deadline_ns, &poll_us)) {
        const uint64_t now_ns = sdb__clock_now_ns();

        if (turns != board->lock.turns) moved_ns = now_ns;
        if (now_ns - moved_ns >= QUEUE_POLL_US * UINT64_C(1000)) break;
        turns = board->lock.turns;
        status = now_ns < deadline_ns ? sdb__wait_check() : SDB_TIMEOUT;
        is_senior = status == SDB_OK && claim_seniority(board, arrival);
    }
    (void)atomic_compare_exchange_strong(&board->lock.senior, &arrival, 0);
    return status;
}

/*
 * Collisions send processes to the queue at a rate that grows with the square of those that run,
 * and each quantum lets one out. So it is shorter with more processors, and ends if commits stop.
 */
static void sleep_for_quantum(struct board *board, uint64_t deadline_ns)
{
    const int pairs = (int)(sdb__os_processor_count(0) / 2);

    for (int us = QUANTUM_MAX_US / (pairs > 1 ? pairs * pairs : 1);
         us > 0 && !board->lock.holder_syncs; us -= QUANTUM_STEP_US) {
        const uint64_t before = board->logged;

        if (sleep_on(&board->lock.bell, board->lock.bell,
                     (uint64_t)(us < QUANTUM_STEP_US ? us : QUANTUM_STEP_US), deadline_ns) ||
            board->logged - before < STEP_COMMITS_MIN)
            return;
    }
}

/* SDB_TIMEOUT at the deadline. */
static sdb_status wait_as_head(const struct member *member, uint64_t deadline_ns)
{
    struct board *board = member->board;
    sdb_status status = SDB_OK;

    sleep_for_quantum(board, deadline_ns);
    for (;;) {
        const uint32_t bell = board->lock.bell;

        board->lock.is_wanted = true;
        board->lock.turns++;
        if (seize(member)) break;
        status = sdb__clock_now_ns() < deadline_ns ? sdb__wait_check() : SDB_TIMEOUT;
        if (status != SDB_OK) break;
        (void)sleep_on(&board->lock.bell, bell, HEAD_POLL_US, deadline_ns);
    }
    board->lock.is_wanted = false;
    appoint_next_head(board);
    return status;
}

bool sdb__write_lock_try(const struct member *member)
{
    uint64_t holder = HOLDER_NONE;

    return atomic_compare_exchange_strong(&member->board->lock.holder, &holder, new_hold(member)) ||
           holder % LOCK_NUMBERS == member->id;
}

static bool take_after_yielding(const struct member *member)
{
    const uint64_t until_ns = sdb__clock_now_ns() + YIELD_NS;

    while (!member->board->lock.holder_syncs && sdb__clock_now_ns() < until_ns) {
        (void)sched_yield();
        if (sdb__write_lock_try(member)) return true;
    }
    return false;
}

static sdb_status fail_held(const struct member *member)
{
    return FAIL(SDB_BUSY, "another handle holds the write lock of %s", member->db->path);
}

sdb_status sdb__write_lock_take(const struct member *member, unsigned timeout_ms)
{
    struct board *board = member->board;
    uint64_t deadline_ns;
    sdb_status status;

    if (sdb__write_lock_try(member) || (timeout_ms && take_after_yielding(member))) return SDB_OK;
    deadline_ns = sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;
    status = timeout_ms ? become_head(board, deadline_ns) : SDB_TIMEOUT;
    if (status == SDB_OK) status = wait_as_head(member, deadline_ns);
    else if (status == SDB_TIMEOUT && seize(member)) status = SDB_OK;
    return status == SDB_TIMEOUT ? fail_held(member) : status;
}

void sdb__write_lock_release(struct board *board, uint64_t id)
{
    sdb__write_lock_end_hold(board, write_lock_hold(board, id));
}

void sdb__write_lock_end_hold(struct board *board, uint64_t hold)
{
    if (!hold ||
        !atomic_compare_exchange_strong(&board->lock.holder, &hold,
                                        board->lock.is_wanted ? HOLDER_RESERVED : HOLDER_NONE) ||
        !board->lock.is_wanted)
        return;
    board->lock.bell++;
    (void)sdb__futex_wake_shared(&board->lock.bell);
}

/* ---- long turns --------------------------------------------------------------------------- */

/* Removes the entries of members that have died. */
static void sweep_long_turns(const struct member *member)
{
    for (unsigned i = 0; i < BOARD_LONG_TURNS; i++) {
        _Atomic uint64_t *entry = &member->board->lock.long_turns[i];
        uint64_t id = *entry;

        if (!id || id == member->id ||
            sdb__file_lock_conflicts(member->fd, F_WRLCK, LOCKS_ALIVE, id))
            continue;
        await_running_commit(member->db);
        (void)atomic_compare_exchange_strong(entry, &id, 0);
    }
}

static bool replace_long_turn(struct board *board, uint64_t from, uint64_t to)
{
    for (unsigned i = 0; i < BOARD_LONG_TURNS; i++) {
        uint64_t expected = from;

        if (atomic_compare_exchange_strong(&board->lock.long_turns[i], &expected, to)) return true;
    }
    return false;
}

bool sdb__long_turn_add(const struct member *member)
{
    struct board *board = member->board;
    const uint64_t awaited_ns = board->lock.awaited_ns;

    /* Overlapping long turns would starve a waiter. The note expires, because that may die. */
    if (sdb__clock_now_ns() - awaited_ns < LONG_TURN_AWAITED_MS * SDB_MS_NS) return false;
    if (replace_long_turn(board, 0, member->id)) return true;
    sweep_long_turns(member);
    return replace_long_turn(board, 0, member->id);
}

void sdb__long_turn_remove(const struct member *member)
{
    (void)replace_long_turn(member->board, member->id, 0); /* a new board has no entry */
}

sdb_status sdb__long_turns_await(const struct member *member, uint64_t deadline_ns)
{
    for (sweep_long_turns(member); others_have_long_turns(member); sweep_long_turns(member)) {
        const uint64_t now_ns = sdb__clock_now_ns();

        member->board->lock.awaited_ns = now_ns;
        if (now_ns >= deadline_ns) return fail_held(member);
        TRY(sdb__wait_check());
        sdb__clock_sleep_ns(LONG_TURN_POLL_MS * SDB_MS_NS);
    }
    return SDB_OK;
}
