/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_clock.h: the clock that decides whether a key, a lease or a session has expired.
 *
 * docs/engine/expiry.md states the rule. The clock follows a *source* of time, with 3 differences:
 *
 *   - A *hold* stops it at a limit. A write that may renew something has one until it is visible,
 *     so nothing expires between the renewal's arrival and its commit. Each hold begins at its own
 *     time, so a constant stream of writes delays the clock but does not stop it.
 *   - An *extension* makes it pass some deadlines late, by the time for which the write that set
 *     them has waited. That gives the holder a full lease without a change to what is stored.
 *   - It stands still while the source repeats up to EXPIRY_MAX_STEP_BACK_MS.
 *
 *     source  0      200              3200      4200
 *             put    renew to 1200 .. commit
 *     clock   0      200 ............ 200 1199  1200    first the hold, then the extension
 *
 * The clocks of the handles that share a file obey each other's delays (expiry_table.h).
 *
 * A reader must read the clock before it chooses its snapshot. Otherwise it could combine the state
 * before a renewal with a time after the end of the renewal's hold.
 *
 * Any thread may call these functions. The mutex is a leaf lock. A reading takes it only if the
 * source has reached another millisecond, or a hold has changed.
 */
#ifndef SDB_INDEX_KV_CORE_EXPIRY_CLOCK_H
#define SDB_INDEX_KV_CORE_EXPIRY_CLOCK_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "index/kv/core/expiry_table.h"

enum {
    EXPIRY_MAX_HOLD_MS = 60000,     /* for a hold that depends on an idle or stopped program */
    EXPIRY_RETRY_MS = 2000,         /* in which a write that was refused keeps its place */
    EXPIRY_MAX_STEP_BACK_MS = 5000, /* a larger step corrects a wrong time, and is followed */
    EXPIRY_MAX_EXTENSIONS = 32      /* further ones are merged, which only makes expiry later */
};

/* The caller owns it, zeroes it at first, and releases it before its memory is freed. */
struct expiry_hold {
    struct expiry_hold *next, **link; /* private */
    uint64_t limit_ms, until_ms;      /* its owner may read these */
    bool is_active;                   /* only its owner reads and changes this */
    bool is_renewal;                  /* private */
};

/* The earliest and the latest of some deadlines. Both are 0 if there are none. */
struct deadline_range {
    uint64_t first_ms, last_ms;
};

struct expiry_extension {
    struct deadline_range deadlines;
    uint64_t delay_ms;
};

/* All fields are private. */
struct expiry_clock {
    uint64_t (*source)(void *context);
    void *context;
    _Atomic uint64_t now_ms;    /* the last reading */
    _Atomic uint64_t source_ms; /* the time for which that is valid, or 0 */
    _Atomic uint64_t changes;   /* of the shared table, for which it is valid */
    const struct expiry_peer *_Atomic peer; /* or NULL */
    pthread_mutex_t lock;                   /* guards changes of these four, and the rest */
    uint64_t posted[DELAY_HOLD_KINDS];      /* tags of the entries that stand for the holds */
    struct expiry_hold *holds;
    struct {
        uint64_t limit_ms, begun_ms, until_ms, tag;
    } grace;                             /* see sdb__expiry_wait_end */
    uint64_t leader_ms, leader_until_ms; /* see sdb__expiry_follow */
    size_t extension_count;
    struct expiry_extension extensions[EXPIRY_MAX_EXTENSIONS];
};

/* `source` returns milliseconds, and must not take a lock. */
void sdb__expiry_clock_init(struct expiry_clock *clock, uint64_t (*source)(void *context),
                            void *context);
void sdb__expiry_clock_done(struct expiry_clock *clock);
/* Forgets the past readings and the extensions, after the source has been replaced. */
void sdb__expiry_clock_reset(struct expiry_clock *clock);
/*
 * Joins the clocks of a table, or with NULL leaves them. `peer` must stay valid until then. Each
 * call catches up with their latest reading, because a delay may have been posted after its limit.
 */
void sdb__expiry_clock_share(struct expiry_clock *clock, const struct expiry_peer *peer);

/* A deadline has passed if it is not later than this. */
uint64_t sdb__expiry_now_ms(struct expiry_clock *clock);
/* The time from which a new lease counts: that of the source, or the clock's if that is later. */
uint64_t sdb__expiry_start_ms(struct expiry_clock *clock);
/* The limit for a write that arrives now: that time, or an earlier one if it may be a retry. */
uint64_t sdb__expiry_arrival_ms(struct expiry_clock *clock);
/*
 * The time until a deadline passes, or 0 if it has. If only a hold keeps it from passing, the
 * result is a few milliseconds, after which a timer should ask again.
 */
uint64_t sdb__expiry_remaining_ms(struct expiry_clock *clock, uint64_t deadline_ms);

/*
 * Starts or changes a hold. The clock does not advance beyond `limit_ms` before the release, or
 * before the source reaches `until_ms`. It never goes back for a hold.
 */
void sdb__expiry_hold(struct expiry_clock *clock, struct expiry_hold *hold, uint64_t limit_ms,
                      uint64_t until_ms);
/*
 * Holds the clock just before a deadline. Returns false, and does nothing, if that has passed or
 * only such holds keep it from passing: overlapping writes could otherwise stop the clock forever.
 */
bool sdb__expiry_hold_renewal(struct expiry_clock *clock, struct expiry_hold *hold,
                              uint64_t deadline_ms, uint64_t until_ms);
/* Does nothing if the hold is not active. */
void sdb__expiry_release(struct expiry_clock *clock, struct expiry_hold *hold);
/*
 * These bracket a wait that precedes a write's transaction, when it is not known yet what that
 * renews. After a long wait, the clock is held for another 100 ms, in which the write can take its
 * own hold. The second function does nothing if the hold is not active.
 */
void sdb__expiry_wait_begin(struct expiry_clock *clock, struct expiry_hold *hold);
void sdb__expiry_wait_end(struct expiry_clock *clock, struct expiry_hold *hold);
/*
 * The same for the write lock, whose holder may be idle, so the hold lasts EXPIRY_MAX_HOLD_MS at
 * most. A repeat of the first does nothing. A refusal after a second or more awaits a retry.
 */
void sdb__expiry_lock_wait_begin(struct expiry_clock *clock, struct expiry_hold *hold);
void sdb__expiry_lock_wait_end(struct expiry_clock *clock, struct expiry_hold *hold,
                               bool is_refused);
/*
 * A write has timed out at the write lock of a shared file. Holds the clock at `limit_ms` for
 * EXPIRY_RETRY_MS, but not beyond EXPIRY_MAX_HOLD_MS after that limit.
 */
void sdb__expiry_await_retry(struct expiry_clock *clock, uint64_t limit_ms);
/*
 * Extends the deadlines of a write that has waited since `start_ms`, a result of
 * sdb__expiry_start_ms. Call it when the write has committed, and before its hold ends.
 */
void sdb__expiry_extend(struct expiry_clock *clock, struct deadline_range deadlines,
                        uint64_t start_ms);

/*
 * On a follower: shows a reading of the leader's clock for the next half second, in which the reads
 * that have asked for it begin. It may be earlier than the last reading. 0 ends that at once.
 */
void sdb__expiry_follow(struct expiry_clock *clock, uint64_t leader_ms);
/* On a new leader: skips to the source's time, which the last leader's clock may have reached. */
void sdb__expiry_catch_up(struct expiry_clock *clock);

static inline void deadline_range_add(struct deadline_range *range, uint64_t deadline_ms)
{
    if (!range->first_ms || deadline_ms < range->first_ms) range->first_ms = deadline_ms;
    if (deadline_ms > range->last_ms) range->last_ms = deadline_ms;
}

#endif
