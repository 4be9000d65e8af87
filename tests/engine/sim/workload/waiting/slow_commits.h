/* SPDX-License-Identifier: Apache-2.0 */
/* slow_commits.h: a commit that occupies the commit pipeline, as a very large one would. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_WAITING_SLOW_COMMITS_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_WAITING_SLOW_COMMITS_H

#include "tests/engine/sim/workload/world.h"

struct slow_commit {
    struct client *client;
    struct sim_thread *thread;
    uint64_t duration_ns;
    uint64_t until_ns; /* no other commit of the handle passes before it; 0 if it has failed */
    bool has_begun;
};

/* Returns when the commit has entered the pipeline, or has failed. It runs on its own thread. */
void slow_commit_begin(struct slow_commit *slow, struct client *client, uint64_t duration_ns);
/* Waits for its end. Does nothing for a zeroed struct. */
void slow_commit_join(struct slow_commit *slow);

#endif
