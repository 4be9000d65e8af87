/* SPDX-License-Identifier: Apache-2.0 */
/* planted_faults.c: small programs with one fault each, which the kernel must report. */
#include "tests/engine/sim/workload/planted_faults.h"

#include "tests/engine/sim/kernel/calls.h"

static pthread_mutex_t mutexes[2] = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER};

static void *lock_first(void *unused)
{
    (void)sys_pthread_mutex_lock(&mutexes[0]);
    return unused;
}

static void join_under_lock(void)
{
    (void)lock_first(NULL);
    sim_thread_join(sim_thread_start("second", lock_first, NULL));
}

static void lock_in_both_orders(void)
{
    for (int first = 0; first < 2; first++) {
        (void)sys_pthread_mutex_lock(&mutexes[first]);
        (void)sys_pthread_mutex_lock(&mutexes[!first]);
        (void)sys_pthread_mutex_unlock(&mutexes[0]);
        (void)sys_pthread_mutex_unlock(&mutexes[1]);
    }
}

static void poll_forever(void)
{
    for (sim_progress();;) sim_sleep(SIM_SECOND);
}

static void write_after_free(void)
{
    char *block = sys_malloc(16);

    sys_free(block);
    block[3] = 1;
    sys_free(sys_malloc(16));
}

bool run_planted_fault(void)
{
    switch (sim_knob_if_set("planted_fault", 4)) {
    case 1: join_under_lock(); return true;
    case 2: lock_in_both_orders(); return true;
    case 3: poll_forever(); return true;
    case 4: write_after_free(); return true;
    default: return false;
    }
}
