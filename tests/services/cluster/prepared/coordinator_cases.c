/* SPDX-License-Identifier: Apache-2.0 */
/* coordinator_cases.c: racing coordinators on a network that loses, repeats and delays messages. */
#include "tests/services/cluster/prepared/prepared_cases.h"

#include <sdb/coordinator.h>

enum { PARTICIPANTS = 3, COORDINATORS = 64, MESSAGES = 32, CHAOS_STEPS = 80 };
enum state { IDLE, PREPARED, READ_ONLY, COMMITTED, ABORTED };

struct world {
    unsigned random, count, now_ms;
    sdb_coordinator *coordinators[COORDINATORS]; /* NULL: it has crashed */
    struct message {
        unsigned sender;
        sdb_coordinator_action action; /* step 0: the slot is free */
    } messages[MESSAGES];
    enum state states[PARTICIPANTS];
    bool is_decided, is_fenced, is_forgotten;
};

static unsigned below(struct world *w, unsigned limit)
{
    return (unsigned)rand_r(&w->random) % limit;
}

static void add_coordinator(struct world *w)
{
    const sdb_coordinator_options options = {.size = sizeof options, .participants = PARTICIPANTS,
                                             .vote_timeout_ms = 30, .retry_ms = 4,
                                             .recover = w->count > 0};

    ck_assert_uint_lt(w->count, COORDINATORS);
    MUST(sdb_coordinator_new(&options, w->now_ms, &w->coordinators[w->count++]));
}

static sdb_coordinator_reply perform(struct world *w, sdb_coordinator_action action)
{
    enum state *state = &w->states[action.participant];

    switch (action.step) {
    case SDB_COORDINATOR_PREPARE:
        if (*state == IDLE) *state = below(w, 5) ? PREPARED : below(w, 3) ? READ_ONLY : ABORTED;
        if (*state == READ_ONLY) return SDB_COORDINATOR_READ_ONLY;
        return *state == ABORTED ? SDB_COORDINATOR_NO : SDB_COORDINATOR_YES;
    case SDB_COORDINATOR_DECIDE:
        w->is_decided |= !w->is_fenced;
        return w->is_decided ? SDB_COORDINATOR_YES : SDB_COORDINATOR_NO;
    case SDB_COORDINATOR_RESOLVE:
        w->is_fenced = true;
        return w->is_decided && !w->is_forgotten ? SDB_COORDINATOR_YES : SDB_COORDINATOR_NO;
    case SDB_COORDINATOR_FORGET: w->is_forgotten = true; break;
    default:
        if (*state == PREPARED) *state = action.step == SDB_COORDINATOR_ABORT ? ABORTED : COMMITTED;
    }
    return SDB_COORDINATOR_YES;
}

/* Returns false if nothing is left to do. A new message may overwrite an older one. */
static bool step(struct world *w, bool is_chaos)
{
    sdb_coordinator_action action;
    bool is_busy = false;

    w->now_ms++;
    for (unsigned i = 0; i < w->count; i++) {
        sdb_coordinator *c = w->coordinators[i];

        while (c && sdb_coordinator_deadline(c) <= w->now_ms &&
               sdb_coordinator_next(c, w->now_ms, &action))
            w->messages[below(w, MESSAGES)] = (struct message){i, action};
        is_busy |= c && sdb_coordinator_deadline(c) != UINT64_MAX;
    }
    for (struct message *m = w->messages; m < w->messages + MESSAGES; m++) {
        sdb_coordinator_reply reply;

        is_busy |= m->action.step != 0;
        if (!m->action.step || (is_chaos && below(w, 5))) continue;
        reply = perform(w, m->action);
        if (w->coordinators[m->sender] && (!is_chaos || below(w, 10)))
            sdb_coordinator_report(w->coordinators[m->sender], m->action, reply);
        if (!is_chaos || below(w, 5)) *m = (struct message){0};
    }
    return is_busy;
}

static bool run_transaction(unsigned seed)
{
    struct world w = {.random = seed};

    add_coordinator(&w);
    while (w.now_ms < CHAOS_STEPS) {
        const unsigned victim = below(&w, 60);

        sdb_coordinator_free(w.coordinators[victim]);
        w.coordinators[victim] = NULL;
        if (!below(&w, 40)) add_coordinator(&w);
        (void)step(&w, true);
    }
    while (step(&w, false)) ck_assert_uint_lt(w.now_ms, 10000);
    add_coordinator(&w);
    while (step(&w, false)) ck_assert_uint_lt(w.now_ms, 10000);
    for (unsigned i = 0; i < PARTICIPANTS; i++)
        ck_assert(w.states[i] == READ_ONLY ||
                  (w.states[i] != PREPARED && (w.states[i] == COMMITTED) == w.is_decided));
    ck_assert_int_eq(w.is_forgotten, w.is_decided);
    if (w.coordinators[0])
        ck_assert_int_eq(sdb_coordinator_outcome(w.coordinators[0]),
                         w.is_decided ? SDB_COORDINATOR_COMMITTED : SDB_COORDINATOR_ABORTED);
    for (unsigned i = 0; i < w.count; i++) sdb_coordinator_free(w.coordinators[i]);
    return w.is_decided;
}

START_TEST(all_participants_commit_or_none)
{
    const unsigned seed = (unsigned)suite_seed("coordinator", 1), runs = suite_count(2000, 200000);
    const sdb_coordinator_options none = {.size = sizeof none};
    sdb_coordinator *c;
    unsigned commits = 0;

    IS(sdb_coordinator_new(&none, 0, &c), SDB_INVALID);
    for (unsigned i = 0; i < runs; i++) commits += run_transaction(seed + i);
    ck_assert(commits > runs / 10 && commits < runs - runs / 10);
}
END_TEST

TCase *coordinator_cases(void)
{
    TCase *cases = tcase_create("coordinator");

    tcase_set_timeout(cases, 300);
    tcase_add_test(cases, all_participants_commit_or_none);
    return cases;
}
