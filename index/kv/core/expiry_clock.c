/* SPDX-License-Identifier: Apache-2.0 */
/* expiry_clock.c: computes the time of expiry from the source, the holds and the extensions. */
#include "index/kv/core/expiry_clock.h"

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"

enum {
    HELD_POLL_MS = 10,
    FOLLOW_MS = 500,
    GRACE_MS = 100,
    MIN_REFUSED_WAIT_MS = 1000, /* a program that polls the write lock must not delay expiry */
    /*
     * An extension also delays other deadlines, for as long as its leases last. So it is only for a
     * wait that matters to a lease. A step of the source looks like a wait, hence the last limit.
     */
    MIN_WAIT_MS = 25,
    LEASE_PER_WAIT = 16,
    MAX_EXTENDED_LEASE_MS = 300000
};

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void sdb__expiry_clock_init(struct expiry_clock *clock, uint64_t (*source)(void *context),
                            void *context)
{
    *clock = (struct expiry_clock){.source = source, .context = context};
    (void)pthread_mutex_init(&clock->lock, NULL);
}

void sdb__expiry_clock_done(struct expiry_clock *clock)
{
    (void)pthread_mutex_destroy(&clock->lock);
}

/* Ends a change under the lock, so that the next reading is computed again. */
static void unlock_changed(struct expiry_clock *clock)
{
    atomic_store_explicit(&clock->source_ms, 0, memory_order_release);
    (void)pthread_mutex_unlock(&clock->lock);
}

void sdb__expiry_clock_reset(struct expiry_clock *clock)
{
    (void)pthread_mutex_lock(&clock->lock);
    clock->extension_count = 0;
    clock->leader_until_ms = clock->grace.until_ms = 0;
    atomic_store(&clock->now_ms, 0);
    unlock_changed(clock);
}

/* ---- sharing ------------------------------------------------------------------------------ */

static uint64_t post_delay(struct expiry_clock *clock, struct expiry_delay delay,
                           uint64_t source_ms)
{
    ASSERT_HELD(&clock->lock);
    if (!clock->peer || delay.until_ms <= source_ms) return 0;
    return sdb__expiry_table_post(clock->peer, delay, source_ms);
}

/* One entry covers all holds of a kind. It has a time limit, because the process may be stopped. */
static void post_holds(struct expiry_clock *clock)
{
    struct expiry_delay delays[DELAY_HOLD_KINDS] = {{DELAY_HOLD, .limit_ms = UINT64_MAX},
                                                    {DELAY_RENEWAL, .limit_ms = UINT64_MAX}};
    uint64_t replaced[DELAY_HOLD_KINDS];

    if (!clock->peer) return;
    const uint64_t source_ms = clock->holds ? clock->source(clock->context) : 0;

    for (const struct expiry_hold *hold = clock->holds; hold; hold = hold->next) {
        struct expiry_delay *delay = &delays[hold->is_renewal ? DELAY_RENEWAL : DELAY_HOLD];

        if (hold->until_ms <= source_ms) continue;
        delay->limit_ms = earlier(delay->limit_ms, hold->limit_ms);
        delay->until_ms =
            later(delay->until_ms, earlier(hold->until_ms, source_ms + EXPIRY_MAX_HOLD_MS));
    }
    for (size_t i = 0; i < DELAY_HOLD_KINDS; i++) {
        replaced[i] = clock->posted[i];
        clock->posted[i] = post_delay(clock, delays[i], source_ms);
    }
    for (size_t i = 0; i < DELAY_HOLD_KINDS; i++)
        sdb__expiry_table_remove(clock->peer, replaced[i]);
}

void sdb__expiry_clock_share(struct expiry_clock *clock, const struct expiry_peer *peer)
{
    (void)pthread_mutex_lock(&clock->lock);
    for (size_t i = 0; clock->peer && i < DELAY_HOLD_KINDS; i++) {
        sdb__expiry_table_remove(clock->peer, clock->posted[i]);
        clock->posted[i] = 0;
    }
    clock->peer = peer;
    if (peer && !MUTANT(new_owner_revives_values))
        clock->now_ms = later(clock->now_ms, peer->table->reached_ms);
    post_holds(clock);
    unlock_changed(clock);
}

static struct expiry_limits shared_limits(struct expiry_clock *clock, uint64_t source_ms,
                                          uint64_t deadline_ms)
{
    ASSERT_HELD(&clock->lock);
    const struct expiry_query query = {
        source_ms, deadline_ms, {clock->posted[DELAY_HOLD], clock->posted[DELAY_RENEWAL]}};

    return sdb__expiry_table_read(clock->peer, &query);
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Also removes the extensions whose deadlines have all passed. */
static uint64_t apply_extensions(struct expiry_clock *clock, uint64_t source_ms)
{
    uint64_t now_ms = source_ms;

    for (size_t i = clock->extension_count; i-- > 0;) {
        struct expiry_extension *each = &clock->extensions[i];
        const uint64_t delayed_ms = source_ms - earlier(source_ms, each->delay_ms);

        if (delayed_ms >= each->deadlines.last_ms)
            *each = clock->extensions[--clock->extension_count];
        else
            now_ms = earlier(now_ms, later(each->deadlines.first_ms - 1, delayed_ms));
    }
    return now_ms;
}

static bool is_following(const struct expiry_clock *clock, uint64_t source_ms)
{
    return source_ms < clock->leader_until_ms && clock->leader_until_ms - source_ms <= FOLLOW_MS;
}

static uint64_t apply_delays(struct expiry_clock *clock, uint64_t source_ms, bool with_renewals)
{
    const struct expiry_limits shared = shared_limits(clock, source_ms, 0);
    uint64_t now_ms = earlier(apply_extensions(clock, source_ms), shared.other_ms);

    if (with_renewals) now_ms = earlier(now_ms, shared.renewal_ms);
    for (const struct expiry_hold *hold = clock->holds; hold; hold = hold->next)
        if (source_ms < hold->until_ms && (with_renewals || !hold->is_renewal) &&
            !MUTANT(expiry_ignores_holds))
            now_ms = earlier(now_ms, hold->limit_ms);
    return source_ms < clock->grace.until_ms ? earlier(now_ms, clock->grace.limit_ms) : now_ms;
}

static uint64_t shared_changes(const struct expiry_clock *clock)
{
    const struct expiry_peer *peer = clock->peer;

    return peer ? peer->table->changes : 0;
}

/* The source is read under the lock, because an older reading would look like a step back. */
static uint64_t advance(struct expiry_clock *clock, uint64_t *out_source_ms)
{
    const uint64_t source_ms = clock->source(clock->context), last_ms = clock->now_ms;
    const uint64_t changes = shared_changes(clock);
    uint64_t now_ms = apply_delays(clock, source_ms, true);

    if (last_ms - earlier(last_ms, source_ms) <= EXPIRY_MAX_STEP_BACK_MS)
        now_ms = later(now_ms, last_ms);
    if (is_following(clock, source_ms)) now_ms = clock->leader_ms;
    sdb__expiry_table_note_time(clock->peer, last_ms, now_ms);
    atomic_store_explicit(&clock->now_ms, now_ms, memory_order_release);
    atomic_store_explicit(&clock->source_ms, source_ms, memory_order_release);
    atomic_store_explicit(&clock->changes, changes, memory_order_release);
    *out_source_ms = source_ms;
    return now_ms;
}

uint64_t sdb__expiry_now_ms(struct expiry_clock *clock)
{
    uint64_t source_ms = clock->source(clock->context), now_ms;

    if (source_ms && source_ms == atomic_load_explicit(&clock->source_ms, memory_order_acquire) &&
        shared_changes(clock) == clock->changes)
        return atomic_load_explicit(&clock->now_ms, memory_order_acquire);
    (void)pthread_mutex_lock(&clock->lock);
    now_ms = advance(clock, &source_ms);
    (void)pthread_mutex_unlock(&clock->lock);
    return now_ms;
}

uint64_t sdb__expiry_start_ms(struct expiry_clock *clock)
{
    const uint64_t source_ms = clock->source(clock->context);

    if (source_ms >= atomic_load_explicit(&clock->now_ms, memory_order_acquire)) return source_ms;
    return later(source_ms, sdb__expiry_now_ms(clock));
}

uint64_t sdb__expiry_arrival_ms(struct expiry_clock *clock)
{
    const uint64_t start_ms = sdb__expiry_start_ms(clock);

    (void)pthread_mutex_lock(&clock->lock);
    const uint64_t retry_ms = shared_limits(clock, start_ms, 0).retry_ms;

    (void)pthread_mutex_unlock(&clock->lock);
    return earlier(start_ms, retry_ms);
}

uint64_t sdb__expiry_remaining_ms(struct expiry_clock *clock, uint64_t deadline_ms)
{
    uint64_t end_ms, source_ms = 0, now_ms;

    (void)pthread_mutex_lock(&clock->lock);
    now_ms = advance(clock, &source_ms);
    end_ms = shared_limits(clock, source_ms, deadline_ms).end_ms;
    if (is_following(clock, source_ms)) source_ms = now_ms;
    for (size_t i = 0; i < clock->extension_count; i++) {
        const struct expiry_extension *each = &clock->extensions[i];

        if (each->deadlines.first_ms <= deadline_ms)
            end_ms = later(end_ms, earlier(deadline_ms, each->deadlines.last_ms) + each->delay_ms);
    }
    (void)pthread_mutex_unlock(&clock->lock);
    if (deadline_ms <= now_ms) return 0;
    return end_ms > source_ms ? end_ms - source_ms : earlier(source_ms - now_ms, HELD_POLL_MS);
}

/* ---- holds -------------------------------------------------------------------------------- */

static void set_hold(struct expiry_clock *clock, struct expiry_hold *hold, uint64_t limit_ms,
                     uint64_t until_ms)
{
    ASSERT_HELD(&clock->lock);
    hold->limit_ms = limit_ms;
    hold->until_ms = until_ms;
    if (!hold->is_active) {
        hold->is_active = true;
        hold->link = &clock->holds;
        hold->next = clock->holds;
        if (hold->next) hold->next->link = &hold->next;
        clock->holds = hold;
    }
    post_holds(clock);
}

void sdb__expiry_hold(struct expiry_clock *clock, struct expiry_hold *hold, uint64_t limit_ms,
                      uint64_t until_ms)
{
    (void)pthread_mutex_lock(&clock->lock);
    set_hold(clock, hold, limit_ms, until_ms);
    unlock_changed(clock);
}

bool sdb__expiry_hold_renewal(struct expiry_clock *clock, struct expiry_hold *hold,
                              uint64_t deadline_ms, uint64_t until_ms)
{
    uint64_t source_ms = 0;

    (void)pthread_mutex_lock(&clock->lock);
    const bool is_in_time = advance(clock, &source_ms) < deadline_ms &&
                            apply_delays(clock, source_ms, false) < deadline_ms;

    if (is_in_time) {
        hold->is_renewal = true;
        set_hold(clock, hold, deadline_ms - 1, until_ms);
    }
    unlock_changed(clock);
    return is_in_time;
}

void sdb__expiry_release(struct expiry_clock *clock, struct expiry_hold *hold)
{
    if (!hold->is_active) return;
    (void)pthread_mutex_lock(&clock->lock);
    assert(*hold->link == hold);
    *hold->link = hold->next;
    if (hold->next) hold->next->link = hold->link;
    hold->is_active = hold->is_renewal = false;
    post_holds(clock);
    unlock_changed(clock);
}

void sdb__expiry_wait_begin(struct expiry_clock *clock, struct expiry_hold *hold)
{
    sdb__expiry_hold(clock, hold, sdb__expiry_arrival_ms(clock), UINT64_MAX);
}

static void post_grace(struct expiry_clock *clock, uint64_t source_ms)
{
    const struct expiry_delay delay = {DELAY_GRACE, clock->grace.limit_ms, clock->grace.until_ms,
                                       0};
    const uint64_t replaced = clock->grace.tag;

    if (!clock->peer) return;
    clock->grace.tag = post_delay(clock, delay, source_ms);
    sdb__expiry_table_remove(clock->peer, replaced);
}

/* Only waits that overlap the first one share a grace, so that no series of them prolongs it. */
void sdb__expiry_wait_end(struct expiry_clock *clock, struct expiry_hold *hold)
{
    if (!hold->is_active) return;
    const uint64_t source_ms = clock->source(clock->context);

    if (source_ms >= hold->limit_ms + MIN_WAIT_MS && source_ms < hold->until_ms) {
        (void)pthread_mutex_lock(&clock->lock);
        if (source_ms < clock->grace.until_ms && hold->limit_ms < clock->grace.begun_ms) {
            clock->grace.limit_ms = earlier(clock->grace.limit_ms, hold->limit_ms);
        } else {
            clock->grace.limit_ms = hold->limit_ms;
            clock->grace.begun_ms = source_ms;
        }
        clock->grace.until_ms = source_ms + GRACE_MS;
        post_grace(clock, source_ms);
        unlock_changed(clock);
    }
    sdb__expiry_release(clock, hold);
}

void sdb__expiry_lock_wait_begin(struct expiry_clock *clock, struct expiry_hold *hold)
{
    if (hold->is_active) return;
    sdb__expiry_hold(clock, hold, sdb__expiry_arrival_ms(clock),
                     clock->source(clock->context) + EXPIRY_MAX_HOLD_MS);
}

void sdb__expiry_lock_wait_end(struct expiry_clock *clock, struct expiry_hold *hold,
                               bool is_refused)
{
    if (!hold->is_active) return;
    const uint64_t begun_ms = hold->until_ms - EXPIRY_MAX_HOLD_MS;

    if (is_refused && clock->source(clock->context) >= begun_ms + MIN_REFUSED_WAIT_MS)
        sdb__expiry_await_retry(clock, hold->limit_ms);
    sdb__expiry_wait_end(clock, hold);
}

void sdb__expiry_await_retry(struct expiry_clock *clock, uint64_t limit_ms)
{
    const uint64_t source_ms = clock->source(clock->context);

    if (limit_ms >= source_ms + EXPIRY_RETRY_MS || MUTANT(refused_renewal_loses_lease)) return;
    const uint64_t until_ms = earlier(source_ms + EXPIRY_RETRY_MS, limit_ms + EXPIRY_MAX_HOLD_MS);

    (void)pthread_mutex_lock(&clock->lock);
    (void)post_delay(clock, (struct expiry_delay){DELAY_RETRY, limit_ms, until_ms, 0}, source_ms);
    unlock_changed(clock);
}

void sdb__expiry_follow(struct expiry_clock *clock, uint64_t leader_ms)
{
    (void)pthread_mutex_lock(&clock->lock);
    clock->leader_ms = leader_ms;
    clock->leader_until_ms = leader_ms ? clock->source(clock->context) + FOLLOW_MS : 0;
    unlock_changed(clock);
}

void sdb__expiry_catch_up(struct expiry_clock *clock)
{
    (void)pthread_mutex_lock(&clock->lock);
    clock->leader_until_ms = 0;
    clock->now_ms = later(clock->now_ms, clock->source(clock->context));
    unlock_changed(clock);
}

/* ---- extensions --------------------------------------------------------------------------- */

static uint64_t distance(uint64_t a, uint64_t b)
{
    return later(a, b) - earlier(a, b);
}

/* The extension with the most similar delay comes to cover both. */
static void merge_extension(struct expiry_clock *clock, const struct expiry_extension *added)
{
    struct expiry_extension *nearest = clock->extensions;

    for (size_t i = 1; i < clock->extension_count; i++)
        if (distance(clock->extensions[i].delay_ms, added->delay_ms) <
            distance(nearest->delay_ms, added->delay_ms))
            nearest = &clock->extensions[i];
    deadline_range_add(&nearest->deadlines, added->deadlines.first_ms);
    deadline_range_add(&nearest->deadlines, added->deadlines.last_ms);
    nearest->delay_ms = later(nearest->delay_ms, added->delay_ms);
}

void sdb__expiry_extend(struct expiry_clock *clock, struct deadline_range deadlines,
                        uint64_t start_ms)
{
    if (deadlines.last_ms <= start_ms || MUTANT(waiting_shortens_lease)) return;
    const uint64_t source_ms = clock->source(clock->context);
    const uint64_t delay_ms = source_ms - earlier(source_ms, start_ms);
    const uint64_t longest_ms = earlier(LEASE_PER_WAIT * delay_ms, MAX_EXTENDED_LEASE_MS);
    const struct expiry_extension added = {{later(deadlines.first_ms, start_ms + 1),
                                            earlier(deadlines.last_ms, start_ms + longest_ms)},
                                           delay_ms};

    if (delay_ms < MIN_WAIT_MS || added.deadlines.first_ms > added.deadlines.last_ms) return;
    (void)pthread_mutex_lock(&clock->lock);
    (void)apply_extensions(clock, source_ms);
    if (clock->extension_count < EXPIRY_MAX_EXTENSIONS)
        clock->extensions[clock->extension_count++] = added;
    else
        merge_extension(clock, &added);
    (void)post_delay(clock, (struct expiry_delay){DELAY_EXTENSION, added.deadlines.first_ms - 1,
                                                  added.deadlines.last_ms + delay_ms, delay_ms},
                     source_ms);
    unlock_changed(clock);
}
