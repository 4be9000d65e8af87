/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shared_budget.c: divides a memory budget among the caches of several databases.
 *
 * Each cache keeps its own frames and eviction policy, so a hit costs nothing more. A member whose
 * full cache has missed a step's worth of bytes asks for a step more. It gets unassigned memory, or
 * else that of the member which has been idle longest, or else that of the largest member, if that
 * stays the larger one (max-min fairness). Time is measured in bytes missed, over all members.
 *
 * The thread that asks evicts the other member's pages, as any reader of that database might. It
 * may hold latches and locks of its own database, so it only tries the budget's lock. Eviction
 * waits for no latch, and for no lock that is held during a miss.
 *
 * Invariants: I1 `assigned` is the sum of the shares and overheads. I2 it exceeds the budget only
 *   by memory that members cannot give up, or until the next member asks. I3 only the holder of the
 *   lock changes a share, and it shrinks only its own member and those that are ready.
 */
#include "index/kv/core/shared_budget.h"

#include <inttypes.h>

#include "engine/base/fork_watch.h"
#include "engine/base/invariant.h"
#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/database.h"
#include "index/kv/core/model_caches.h"

enum {
    BUDGET_BYTES_MIN = 2 << 20,
    MEMBER_OVERHEAD_BYTES = 400 << 10, /* the handle, and the buffers of its log and transactions */
    STEP_BYTES_MIN = 128 << 10,
    STEP_BYTES_MAX = 4 << 20,
    STEPS_PER_SHARE = 8,
    STEPS_AFTER_REFUSAL = 8, /* that a member misses before it asks again */
    TRIM_BUDGET_DIVISOR = 8,
    PART_BUDGET_DIVISOR = 16,
    IDLE_BUDGET_DIVISOR = 4  /* a member is idle once others have missed that part of the budget */
};

struct budget_member {
    sdb_db *db;
    struct budget_member *next;
    uint64_t smallest_share; /* with which it was admitted */
    bool is_ready;
    bool is_stuck; /* it has failed to shrink in the current call of reclaim() */
    _Atomic uint64_t share;
    _Atomic uint64_t missed_bytes, asks_at_bytes; /* since it last asked */
    _Atomic uint64_t missed_at;                   /* the budget's clock at its last miss */
};

struct sdb_memory_budget {
    uint64_t bytes;
    uint64_t address_bytes; /* for the frames of all members; UINT64_MAX without `ulimit` */
    _Atomic size_t references;
    _Atomic uint64_t clock;
    struct fork_watch fork_watch;

    pthread_mutex_t lock;
    struct budget_member *members;
    uint64_t assigned, reclaimed;
    uint64_t trimmed_at; /* `reclaimed` when the heap was last trimmed */
};

static uint64_t lesser_size(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- the budget ----------------------------------------------------------------------------- */

/* Inherited handles are never used or freed. */
static void forget_members(void *context)
{
    sdb_memory_budget *budget = context;

    budget->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    budget->members = NULL;
    budget->assigned = 0;
}

sdb_status sdb_memory_budget_new(uint64_t bytes, sdb_memory_budget **out_budget)
{
    if (!out_budget) return FAIL(SDB_INVALID, "sdb_memory_budget_new: out_budget is NULL");
    if (bytes < BUDGET_BYTES_MIN)
        return FAIL(SDB_INVALID, "a memory budget must have at least 2 MiB, got %" PRIu64 " bytes",
                    bytes);
    sdb_memory_budget *budget = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *budget);
    const uint64_t address_limit = sdb__memory_address_limit();

    if (!budget) return SDB_NOMEM;
    budget->bytes = bytes;
    budget->address_bytes = address_limit == UINT64_MAX ? UINT64_MAX : address_limit / 2;
    budget->references = 1;
    (void)pthread_mutex_init(&budget->lock, NULL);
    sdb__fork_watch_add(&budget->fork_watch, forget_members, budget);
    *out_budget = budget;
    return SDB_OK;
}

void sdb__budget_retain(sdb_memory_budget *budget)
{
    if (budget) atomic_fetch_add(&budget->references, 1);
}

void sdb_memory_budget_free(sdb_memory_budget *budget)
{
    if (!budget || atomic_fetch_sub(&budget->references, 1) > 1) return;
    assert(!budget->members && !budget->assigned);
    sdb__fork_watch_remove(&budget->fork_watch);
    (void)pthread_mutex_destroy(&budget->lock);
    sdb__mem_free(&sdb__mem_default, budget);
}

uint64_t sdb__budget_bytes(const sdb_memory_budget *budget)
{
    return budget->bytes;
}

uint64_t sdb__budget_part(const sdb_db *db, uint64_t usual)
{
    const sdb_memory_budget *budget = db->options.memory_budget;

    return budget ? sdb__memory_share(budget->bytes, db->options.cache_bytes, PART_BUDGET_DIVISOR)
                  : usual;
}

/* A member that is being opened may have no pager yet, and one that has failed must not write. */
static bool can_shrink(const struct budget_member *member)
{
    return member->is_ready && (member->db->dead == SDB_OK || MUTANT(failed_database_evicts));
}

static uint64_t least_share(const struct budget_member *member)
{
    const uint64_t bytes = sdb__pager_least_bytes(member->db->pager);

    return sdb__model_caches_bytes(member->db) ? 2 * bytes : bytes; /* they take up to half */
}

sdb_status sdb_memory_budget_stat(sdb_memory_budget *budget, sdb_memory_budget_stats *out_stats)
{
    if (!budget || !out_stats || out_stats->size < sizeof(size_t))
        return FAIL(SDB_INVALID, "sdb_memory_budget_stat: an argument is NULL, or size is not set");
    sdb_memory_budget_stats stats = {.size = sizeof stats, .limit_bytes = budget->bytes};

    (void)pthread_mutex_lock(&budget->lock);
    for (const struct budget_member *m = budget->members; m; m = m->next) {
        stats.databases++;
        stats.least_bytes += MEMBER_OVERHEAD_BYTES +
                             (can_shrink(m) ? lesser_size(least_share(m), m->share) : m->share);
    }
    stats.assigned_bytes = budget->assigned;
    stats.reclaimed_bytes = budget->reclaimed;
    (void)pthread_mutex_unlock(&budget->lock);
    sdb__mem_give(out_stats, &stats, sizeof stats);
    return SDB_OK;
}

/* ---- shares --------------------------------------------------------------------------------- */

uint64_t sdb__budget_share(const sdb_db *db)
{
    return db->budget_member ? db->budget_member->share : UINT64_MAX;
}

/* It repeats if the share has changed meanwhile, so concurrent calls end with the newest one. */
void sdb__budget_apply(sdb_db *db)
{
    for (uint64_t applied = 0; db->budget_member && applied != sdb__budget_share(db);) {
        applied = sdb__budget_share(db);
        sdb__model_caches_resize(db);
        const uint64_t model_bytes = lesser_size(sdb__model_caches_bytes(db), applied);

        sdb__pager_set_share(db->pager, applied - model_bytes);
    }
}

static void set_share(sdb_memory_budget *budget, struct budget_member *member, uint64_t share)
{
    ASSERT_HELD(&budget->lock);
    assert(budget->assigned >= member->share + MEMBER_OVERHEAD_BYTES);
    if (share == member->share) return;
    budget->assigned += share - member->share;
    member->share = share;
    if (!MUTANT(reclaimed_cache_keeps_its_size)) sdb__budget_apply(member->db);
}

static bool is_idle(const sdb_memory_budget *budget, const struct budget_member *member)
{
    const uint64_t missed_at = member->missed_at; /* first, so that the clock is not behind it */

    return budget->clock - missed_at > budget->bytes / IDLE_BUDGET_DIVISOR;
}

static bool is_better_donor(const sdb_memory_budget *budget, const struct budget_member *member,
                            const struct budget_member *than)
{
    if (!than) return true;
    if (is_idle(budget, member) || is_idle(budget, than))
        return member->missed_at < than->missed_at;
    return member->share > than->share;
}

/* A busy member gives only what it has above `fair_share`. Returns NULL if none can give. */
static struct budget_member *find_donor(sdb_memory_budget *budget,
                                        const struct budget_member *taker, uint64_t fair_share)
{
    struct budget_member *best = NULL;

    for (struct budget_member *m = budget->members; m; m = m->next)
        if (m != taker && !m->is_stuck && can_shrink(m) && m->share > least_share(m) &&
            (m->share > fair_share || is_idle(budget, m)) && is_better_donor(budget, m, best))
            best = m;
    return best;
}

/* False if it has kept pages that are in use or cannot be written, as on a full disk. */
static bool shrink_donor(sdb_memory_budget *budget, struct budget_member *donor, uint64_t bytes)
{
    struct pager *pager = donor->db->pager;
    const uint64_t share = donor->share;

    set_share(budget, donor, share - bytes);
    const uint64_t kept = lesser_size(sdb__pager_excess_bytes(pager), bytes);

    if (kept && !MUTANT(kept_pages_reassigned)) {
        set_share(budget, donor, share - bytes + kept);
        donor->missed_at = budget->clock; /* so that idle members are asked before it */
    }
    if (donor->share <= least_share(donor) + STEP_BYTES_MIN) sdb__pager_free_spares(pager);
    budget->reclaimed += share - donor->share;
    /* Large values and the models' caches are on the heap, which keeps what is freed. */
    if (budget->reclaimed - budget->trimmed_at > budget->bytes / TRIM_BUDGET_DIVISOR) {
        budget->trimmed_at = budget->reclaimed;
        sdb__mem_trim(donor->db->allocator);
    }
    return !kept;
}

/* Shrinks other members until `bytes` are unassigned, or none can give. Returns how many are. */
static uint64_t reclaim(sdb_memory_budget *budget, const struct budget_member *taker,
                        uint64_t bytes, uint64_t fair_share)
{
    struct budget_member *donor;

    while (budget->assigned + bytes > budget->bytes &&
           (donor = find_donor(budget, taker, fair_share)) != NULL) {
        const uint64_t least = least_share(donor), share = donor->share;
        const uint64_t kept = is_idle(budget, donor) || least > fair_share ? least : fair_share;

        if (share <= kept) break; /* it has changed since it was chosen */
        const uint64_t taken = lesser_size(share - kept, budget->assigned + bytes - budget->bytes);

        donor->is_stuck = !shrink_donor(budget, donor, taken);
    }
    for (struct budget_member *m = budget->members; m; m = m->next) m->is_stuck = false;
    return budget->bytes - lesser_size(budget->assigned, budget->bytes);
}

/* Takes memory that a member cannot do without from the others, or else from its own cache. */
static void settle_overdraft(sdb_memory_budget *budget, struct budget_member *member)
{
    const uint64_t least = least_share(member);

    if (member->share < least) set_share(budget, member, least);
    (void)reclaim(budget, member, 0, member->share);
    if (budget->assigned > budget->bytes)
        set_share(budget, member,
                  member->share - lesser_size(member->share - least,
                                              budget->assigned - budget->bytes));
    (void)reclaim(budget, member, 0, 0);
}

/*
 * Frames stay mapped when a cache shrinks, and take up to twice their size (frames.c). So under a
 * limit on address space, a cache may map at most half of what the others have left.
 */
static uint64_t addressable_share(const sdb_memory_budget *budget,
                                  const struct budget_member *member)
{
    const uint64_t own = sdb__pager_frame_address_bytes(member->db->pager);
    uint64_t left = budget->address_bytes;

    for (const struct budget_member *m = budget->members; m; m = m->next)
        if (m != member && m->is_ready)
            left -= lesser_size(sdb__pager_frame_address_bytes(m->db->pager), left);
    return left / 4 > own / 2 ? left / 4 : own / 2;
}

static uint64_t largest_share(const sdb_memory_budget *budget, const struct budget_member *member)
{
    const sdb_options *options = &member->db->options;
    const uint64_t allowed = options->cache_most_bytes > options->cache_bytes
                                 ? options->cache_most_bytes
                                 : options->cache_bytes;
    const uint64_t wanted = lesser_size(member->db->cache_requests.bytes, allowed);

    if (budget->address_bytes == UINT64_MAX) return wanted;
    return lesser_size(wanted, addressable_share(budget, member));
}

static uint64_t step_of(uint64_t share)
{
    const uint64_t step = lesser_size(share / STEPS_PER_SHARE, STEP_BYTES_MAX);

    return step > STEP_BYTES_MIN ? step : STEP_BYTES_MIN;
}

static void grow(sdb_memory_budget *budget, struct budget_member *member)
{
    settle_overdraft(budget, member);
    const uint64_t share = member->share, largest = largest_share(budget, member);
    const uint64_t wanted = largest > share ? lesser_size(largest - share, step_of(share)) : 0;
    const uint64_t granted = lesser_size(wanted, reclaim(budget, member, wanted, share + wanted));

    set_share(budget, member, share + granted);
    /* While memory is unassigned, a cache grows without evicting anything. */
    if (granted && budget->assigned < budget->bytes) member->asks_at_bytes = 0;
    else member->asks_at_bytes = step_of(share) * (granted ? 1 : STEPS_AFTER_REFUSAL);
}

void sdb__budget_on_pressure(void *context, uint64_t bytes)
{
    const sdb_db *db = context;
    sdb_memory_budget *budget = db->options.memory_budget;
    struct budget_member *member = db->budget_member;

    if (!member || db->inherited) return;
    member->missed_at = atomic_fetch_add(&budget->clock, bytes) + bytes;
    if (atomic_fetch_add(&member->missed_bytes, bytes) + bytes < member->asks_at_bytes ||
        pthread_mutex_trylock(&budget->lock) != 0)
        return;
    member->missed_bytes = 0;
    grow(budget, member);
    (void)pthread_mutex_unlock(&budget->lock);
}

/* ---- members -------------------------------------------------------------------------------- */

static sdb_status admit(const sdb_memory_budget *budget, const struct budget_member *member)
{
    uint64_t needed = MEMBER_OVERHEAD_BYTES + member->smallest_share;
    size_t count = 0;

    for (const struct budget_member *m = budget->members; m; m = m->next, count++)
        needed += MEMBER_OVERHEAD_BYTES + m->smallest_share;
    /* A guest that takes over must not fail, because other guests may depend on it. */
    if (needed <= budget->bytes || sdb__share_public_handle(member->db) != member->db)
        return SDB_OK;
    return FAIL(SDB_LIMIT, "cannot open %s: the memory budget of %" PRIu64 " bytes has no room for "
                "it beside %zu open databases; close one, or use a larger budget",
                member->db->path, budget->bytes, count);
}

sdb_status sdb__budget_join(sdb_db *db)
{
    sdb_memory_budget *budget = db->options.memory_budget;

    if (!budget) return SDB_OK;
    struct budget_member *member = sdb__mem_zalloc(db->allocator, 1, sizeof *member);

    if (!member) return SDB_NOMEM;
    member->db = db;
    member->smallest_share = (uint64_t)PAGER_FRAMES_MIN * db->options.page_size;
    member->share = member->smallest_share;
    (void)pthread_mutex_lock(&budget->lock);
    const sdb_status status = admit(budget, member);

    if (status == SDB_OK) {
        member->missed_at = budget->clock;
        member->next = budget->members;
        budget->members = db->budget_member = member;
        budget->assigned += MEMBER_OVERHEAD_BYTES + member->share;
    }
    (void)pthread_mutex_unlock(&budget->lock);
    if (status != SDB_OK) sdb__mem_free(db->allocator, member);
    return status;
}

void sdb__budget_ready(sdb_db *db)
{
    sdb_memory_budget *budget = db->options.memory_budget;
    struct budget_member *member = db->budget_member;

    if (!member) return;
    (void)pthread_mutex_lock(&budget->lock);
    member->is_ready = true;
    member->smallest_share = (uint64_t)PAGER_FRAMES_MIN * sdb__pager_page_size(db->pager);
    settle_overdraft(budget, member);
    (void)pthread_mutex_unlock(&budget->lock);
    sdb__pager_free_spares(db->pager);
}

void sdb__budget_begin_close(sdb_db *db)
{
    sdb_memory_budget *budget = db->options.memory_budget;

    if (!db->budget_member) return;
    (void)pthread_mutex_lock(&budget->lock);
    db->budget_member->is_ready = false;
    (void)pthread_mutex_unlock(&budget->lock);
}

void sdb__budget_leave(sdb_db *db)
{
    sdb_memory_budget *budget = db->options.memory_budget;
    struct budget_member *member = db->budget_member, **link;

    if (!member) return;
    (void)pthread_mutex_lock(&budget->lock);
    for (link = &budget->members; *link != member;) link = &(*link)->next;
    *link = member->next;
    budget->assigned -= MEMBER_OVERHEAD_BYTES + member->share;
    (void)pthread_mutex_unlock(&budget->lock);
    db->budget_member = NULL;
    sdb__mem_free(db->allocator, member);
}
