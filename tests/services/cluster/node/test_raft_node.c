/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_raft_node.c: the Raft log, and scenarios for whole nodes. tests/services/cluster/sim adds
 * the chaos.
 */
#include "tests/services/cluster/node/node_cases.h"

uint64_t node_seed;

static void open_cluster(void) { cluster_open(node_seed); }

static void add_part(Suite *suite, const char *name, void (*add)(TCase *cases), bool has_cluster)
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 300);
    if (has_cluster) tcase_add_checked_fixture(cases, open_cluster, cluster_close);
    add(cases);
    suite_add_tcase(suite, cases);
}

int main(void)
{
    Suite *suite = suite_create("node");

    node_seed = suite_seed("test_raft_node", 1);
    add_part(suite, "log", add_log_cases, false);
    add_part(suite, "requests", add_request_cases, true);
    add_part(suite, "writes", add_write_cases, true);
    add_part(suite, "members", add_member_cases, true);
    add_part(suite, "waits", add_wait_cases, true);
    add_part(suite, "health", add_health_cases, true);
    add_part(suite, "levels", add_level_cases, true);
    return suite_run(suite);
}
