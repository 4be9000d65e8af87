/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_raft_node_threads.c: three nodes with their worker threads, on loopback and a real disk.
 * The main thread turns their loops, while other threads commit and block.
 */
#include <pthread.h>

#include "engine/base/clock.h"
#include "services/cluster/node/node.h"
#include "tests/index/kv/kv_fixture.h"

enum { NODES = 3, WRITERS = 4 };

static struct member {
    sdb_db *db;
    struct net_loop *loop;
    struct raft_node *node;
    struct peer_transport *transport;
} members[NODES];

static struct kv_folder folder;
static atomic_uint committed, running_writers;
static atomic_bool is_ending;

#define TURN_UNTIL(condition)                                                                      \
    while (!(condition)) turn_loops(NODES)

static void turn_loops(size_t stalled)
{
    for (size_t i = 0; i < NODES; i++)
        if (i != stalled) MUST(sdb__loop_turn(members[i].loop, 0));
    sdb__clock_sleep_ns(NET_MS / 4);
}

static void start_member(size_t i, uint32_t election_ms)
{
    const char name[] = {(char)('a' + i), 0};
    const sdb_options db_options = {.size = sizeof db_options, .cache_bytes = MIB};
    struct member *member = &members[i];
    struct node_options options = {.bootstrap = i == 0, .heartbeat_ms = 10,
                                   .election_timeout_ms = election_ms,
                                   .request_timeout_ms = 60000, .retained_log_bytes = 65536};
    struct peer_options peer = {.listen = {.ip = {127, 0, 0, 1}}, .timeout_ns = 60 * NET_SECOND};

    OK(sdb_open(kv_in(&folder, name), &db_options, &member->db));
    OK(sdb__loop_new(NULL, NET_BACKEND_AUTO, &member->loop));
    options.db = member->db;
    options.loop = member->loop;
    if (i) {
        options.join = &sdb__peer_self(members[0].transport)->address;
        options.join_count = 1;
    } else {
        (void)kv_keyspace(member->db, "k");
    }
    OK(sdb__node_open(&options, &member->node));
    peer.node_id = sdb__node_status(member->node)->id;
    peer.cluster_id = sdb__node_status(member->node)->cluster_id;
    OK(sdb__peer_open(member->loop, &peer, &member->transport));
    OK(sdb__node_start(member->node, member->transport, name));
}

static void start_members(uint32_t election_ms)
{
    kv_folder_make(&folder);
    for (size_t i = 0; i < NODES; i++) start_member(i, election_ms);
}

static void await_voters(void)
{
    for (size_t i = 1; i < NODES; i++)
        TURN_UNTIL(sdb__node_status(members[i].node)->role != NODE_LEARNER);
}

static void stop_members(void)
{
    for (size_t i = 0; i < NODES; i++) {
        sdb__node_stop(members[i].node);
        sdb__peer_close(members[i].transport);
        sdb__loop_free(members[i].loop);
        sdb__node_free(members[i].node);
        OK(sdb_close(members[i].db));
    }
    kv_folder_remove(&folder);
}

/* Adds 1 to a counter, on whichever member takes it. */
static void *write_until_the_end(void *context)
{
    static const uint8_t filler[2000];
    const int64_t one = 1;

    for (size_t target = 0; !atomic_load(&is_ending);) {
        sdb_db *db = members[target].db;
        sdb_keyspace *keyspace = NULL;
        sdb_txn *txn = NULL;
        sdb_status status = sdb_keyspace_open(db, "k", SDB_KEYSPACE_MUST_EXIST, &keyspace);

        if (status == SDB_OK) status = sdb_txn_begin(db, SDB_TXN_WRITE, &txn);
        if (status == SDB_OK)
            status = sdb_merge(txn, keyspace, SDB_MERGE_ADD, TEXT("n"), (sdb_slice){&one, 8});
        if (status == SDB_OK)
            status = sdb_put(txn, keyspace, (sdb_slice){context, 1}, (sdb_slice){filler, 2000});
        if (status == SDB_OK)
            status = sdb_txn_commit(txn);
        else
            sdb_txn_abort(txn);
        ck_assert_msg(status != SDB_IN_DOUBT && status != SDB_IO, "%s", sdb_errmsg());
        if (status == SDB_OK)
            atomic_fetch_add(&committed, 1);
        else
            target = (target + 1) % NODES;
    }
    atomic_fetch_sub(&running_writers, 1);
    return NULL;
}

static void on_done(void *context, sdb_status status)
{
    OK(status);
    *(bool *)context = true;
}

static void commit_more(void)
{
    const unsigned goal = atomic_load(&committed) + suite_count(200, 2000);

    TURN_UNTIL(atomic_load(&committed) >= goal);
}

START_TEST(blocking_commits_count_exactly_through_joins_and_a_transfer)
{
    static char names[WRITERS] = "wxyz";
    bool is_done = false;
    struct node_wait wait = {.done = on_done, .context = &is_done};
    pthread_t writers[WRITERS];

    start_members(60000);
    atomic_store(&running_writers, WRITERS);
    for (size_t i = 0; i < WRITERS; i++)
        ck_assert_int_eq(pthread_create(&writers[i], NULL, write_until_the_end, &names[i]), 0);
    await_voters();
    commit_more();
    sdb__node_transfer(members[0].node, 0, &wait);
    TURN_UNTIL(is_done);
    commit_more();
    atomic_store(&is_ending, true);
    TURN_UNTIL(atomic_load(&running_writers) == 0);
    for (size_t i = 0; i < WRITERS; i++) ck_assert_int_eq(pthread_join(writers[i], NULL), 0);
    for (size_t i = 0; i < NODES; i++) {
        int64_t count = 0;
        size_t size = 0;

        is_done = false;
        sdb__node_read_barrier(members[i].node, &wait);
        TURN_UNTIL(is_done);
        OK(sdb_get_copy(kv_keyspace(members[i].db, "k"), TEXT("n"), &count, 8, &size));
        ck_assert_int_eq(count, atomic_load(&committed));
    }
    stop_members();
}
END_TEST

static bool survives_stall(uint32_t election_ms)
{
    uint64_t until_ns;
    bool survives = true;

    start_members(election_ms);
    await_voters();
    until_ns = sdb__clock_now_ns() + election_ms * NET_MS * 5 / 2;
    while (sdb__clock_now_ns() < until_ns) {
        turn_loops(0);
        sdb__clock_sleep_ns(5 * NET_MS);
    }
    for (size_t i = 1; i < NODES; i++)
        survives &= sdb__node_status(members[i].node)->leader ==
                    sdb__node_status(members[0].node)->id;
    stop_members();
    return survives;
}

/* A busy machine may starve the keepalive thread too, so a failure is retried with more time. */
START_TEST(a_leader_with_a_stalled_loop_is_not_replaced)
{
    ck_assert(survives_stall(400) || survives_stall(1500) || survives_stall(6000));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node threads");
    TCase *cases = tcase_create("threads");

    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, blocking_commits_count_exactly_through_joins_and_a_transfer);
    tcase_add_test(cases, a_leader_with_a_stalled_loop_is_not_replaced);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
