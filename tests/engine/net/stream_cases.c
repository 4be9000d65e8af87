/* SPDX-License-Identifier: Apache-2.0 */
/* stream_cases.c: streams and listeners. Most cases run on every back end. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "engine/base/clock.h"
#include "engine/net/net_backend.h"
#include "tests/engine/net/net_cases.h"

static struct raw_peer client, server;
static struct net_listener *listener;
static unsigned accept_failures;

static void adopt(void *context, struct net_stream *stream) { raw_adopt(context, stream); }

static void count_failure(void *context, int error)
{
    (void)context;
    ck_assert_int_eq(error, EMFILE);
    accept_failures++;
}

static void start_listening(enum world_kind kind, uint64_t seed, size_t max_segment)
{
    struct net_listen_options options = {
        .accepted = adopt, .failed = count_failure, .context = &server};

    world_open(kind, seed, max_segment);
    options.address = world.address;
    server = (struct raw_peer){0};
    MUST(sdb__listener_open(world.server, &options, &listener));
    world.address = *sdb__listener_address(listener);
}

static void connect_pair(int kind)
{
    start_listening((enum world_kind)kind, net_seed, 3000);
    raw_connect(&client);
    RUN_UNTIL(server.stream);
}

static void close_pair(void)
{
    raw_done(&client);
    raw_done(&server);
    world_close();
}

static void run_some_turns(void)
{
    for (int i = 0; i < 5; i++) MUST(sdb__loop_turn(world.client, NET_MS));
    if (world.sim) sdb__netsim_run(world.sim, 10 * NET_MS);
}

/* An echo server that consumes random amounts, pauses at random, and respects back-pressure. */
static uint64_t random_state;

static void resume_echo(void *context)
{
    (void)context;
    if (server.stream) sdb__stream_resume(server.stream);
}

static size_t echo_randomly(void *context, uint8_t *data, size_t size)
{
    static struct net_task later = {.run = resume_echo};
    struct net_blob *blob;

    (void)context;
    if (random_below(&random_state, 4) == 0) {
        size = (size_t)random_below(&random_state, size + 1);
        sdb__stream_pause(server.stream);
        sdb__loop_post(world.server, &later);
    }
    if (random_below(&random_state, 2)) {
        sdb__stream_write(server.stream, data, size);
    } else {
        ck_assert((blob = sdb__blob_new(world.server, size)));
        memcpy(blob->data, data, size);
        sdb__stream_write_blob(server.stream, blob);
        sdb__blob_release(world.server, blob);
    }
    if (sdb__stream_is_full(server.stream)) sdb__stream_pause(server.stream);
    return size;
}

static void forget_server(void *context, sdb_status status)
{
    (void)context;
    server = (struct raw_peer){.status = status};
}

/* Returns the hash of a simulated run. */
static uint64_t echo_through(enum world_kind kind, uint64_t seed, size_t total)
{
    static const struct net_stream_handler handler = {
        .data = echo_randomly, .drained = resume_echo, .closed = forget_server};
    static uint8_t piece[100000];
    uint64_t hash;

    random_state = seed;
    start_listening(kind, seed, 20000);
    raw_connect(&client);
    RUN_UNTIL(server.stream);
    sdb__stream_set_handler(server.stream, &handler, NULL);
    sdb__stream_set_input_limit(server.stream, SIZE_MAX);
    for (size_t at = 0, size; at < total; at += size) {
        size = 1 + random_below(&random_state, random_below(&random_state, 2) ? 100 : sizeof piece);
        if (size > total - at) size = total - at;
        for (size_t i = 0; i < size; i++) piece[i] = routes_pattern(at + i);
        sdb__stream_write(client.stream, piece, size);
        RUN_UNTIL(!sdb__stream_is_full(client.stream));
    }
    sdb__stream_shutdown(client.stream);
    RUN_UNTIL(!client.stream && !server.stream);
    ck_assert(client.status == SDB_OK && server.status == SDB_OK);
    ck_assert_uint_eq(client.input.size, total);
    for (size_t i = 0; i < total; i++)
        if (client.input.data[i] != routes_pattern(i)) ck_abort_msg("byte %zu differs", i);
    hash = world.sim ? sdb__netsim_hash(world.sim) : 0;
    close_pair();
    return hash;
}

START_TEST(bytes_arrive_intact_and_in_order)
{
    (void)echo_through((enum world_kind)_i, net_seed, suite_count(2000000, 100000000));
}

START_TEST(a_simulation_repeats_with_its_seed)
{
    uint64_t first = echo_through(WORLD_SIMULATED, net_seed, 200000);

    ck_assert(echo_through(WORLD_SIMULATED, net_seed, 200000) == first);
    ck_assert(echo_through(WORLD_SIMULATED, net_seed + 1, 200000) != first);
}

START_TEST(a_paused_reader_stops_the_writer)
{
    static const uint8_t piece[256 * 1024];
    size_t sent = 0;

    connect_pair(_i);
    for (int round = 0; round < 2; round++) {
        const size_t before = sent;

        sdb__stream_pause(server.stream);
        for (; !sdb__stream_is_full(client.stream); run_some_turns()) {
            sdb__stream_write(client.stream, piece, sizeof piece);
            sent += sizeof piece;
            /* The kernel buffers some. */
            ck_assert_uint_lt(sent - before, world.sim ? 1 << 20 : 64 << 20);
        }
        ck_assert_uint_eq(server.input.size, before);
        /* io_uring can read further ahead, but only the first time. */
        if (round && !world.sim) ck_assert_uint_le(server.stream->input.size, 128 << 10);
        sdb__stream_resume(server.stream);
        RUN_UNTIL(server.input.size == sent && !sdb__stream_is_full(client.stream));
    }
    close_pair();
}

static void fail_commit(void *context) { sdb__stream_abort(context); }

static size_t reply_before_commit(void *context, uint8_t *data, size_t size)
{
    static struct net_task commit = {.run = fail_commit};

    (void)data;
    sdb__stream_write(context, "+OK", 3);
    commit.context = context;
    sdb__loop_defer(world.server, &commit);
    return size;
}

START_TEST(no_reply_leaves_before_the_deferred_tasks)
{
    static const struct net_stream_handler handler = {.data = reply_before_commit,
                                                      .closed = forget_server};

    connect_pair(_i);
    sdb__stream_set_handler(server.stream, &handler, server.stream);
    raw_send(&client, "SET");
    RUN_UNTIL(!client.stream);
    ck_assert(client.status == SDB_IO && server.status == SDB_CANCELLED);
    ck_assert_uint_eq(client.input.size, 0);
    close_pair();
}

START_TEST(a_corked_stream_holds_its_output)
{
    connect_pair(_i);
    sdb__stream_cork(server.stream, true);
    raw_send(&server, "held");
    run_some_turns();
    ck_assert_uint_eq(client.input.size, 0);
    sdb__stream_cork(server.stream, false);
    RUN_UNTIL(client.input.size == 4);
    close_pair();
}

/* A SIGPIPE would end the test. */
START_TEST(writing_to_a_closed_peer_is_an_error)
{
    connect_pair(_i);
    sdb__stream_pause(server.stream);
    sdb__stream_close_idle(client.stream);
    while (server.stream) {
        raw_send(&server, "anyone?");
        run_some_turns();
    }
    ck_assert_int_eq(server.status, SDB_IO);
    close_pair();
}

START_TEST(input_can_outlive_a_lost_connection)
{
    static const uint8_t piece[NET_HIGH_WATER];

    connect_pair(_i);
    sdb__stream_outlive_peer(server.stream);
    sdb__stream_pause(server.stream);
    raw_send(&client, "last words");
    RUN_UNTIL(server.stream->input.size == strlen("last words"));
    sdb__stream_abort(client.stream);
    while (server.stream && !server.stream->has_lost_output) {
        sdb__stream_write(server.stream, piece, sizeof piece);
        run_some_turns();
    }
    ck_assert(server.stream);
    RUN_UNTIL(!sdb__stream_is_full(server.stream));
    raw_send(&server, "anyone?");
    ck_assert_uint_eq(sdb__stream_queued(server.stream), 0);
    sdb__stream_resume(server.stream);
    RUN_UNTIL(!server.stream);
    ck_assert_str_eq(raw_text(&server), "last words");
    close_pair();
}

static size_t consume_nothing(void *context, uint8_t *data, size_t size)
{
    (void)context, (void)data, (void)size;
    return 0;
}

START_TEST(unconsumed_input_is_limited)
{
    static const struct net_stream_handler handler = {.data = consume_nothing,
                                                      .closed = forget_server};

    connect_pair(_i);
    sdb__stream_set_handler(server.stream, &handler, NULL);
    sdb__stream_set_input_limit(server.stream, 4);
    raw_send(&client, "12345");
    RUN_UNTIL(!server.stream);
    ck_assert_int_eq(server.status, SDB_LIMIT);
    close_pair();
}

START_TEST(ports_report_busy_and_refused)
{
    struct net_listen_options options = {.accepted = adopt};
    struct net_listener *second;

    start_listening((enum world_kind)_i, net_seed, 0);
    options.address = world.address;
    run_some_turns();
    ck_assert_int_eq(sdb__listener_open(world.server, &options, &second), SDB_BUSY);
    sdb__listener_close(listener);
    MUST(sdb__listener_open(world.server, &options, &second));
    sdb__listener_close(second);
    raw_connect(&client);
    RUN_UNTIL(!client.stream);
    ck_assert_int_eq(client.status, SDB_IO);
    assert_contains(sdb_errmsg(), "cannot connect to 127.0.0.1:");
    ck_assert_int_eq(sdb_errno(), ECONNREFUSED);
    close_pair();
}

START_TEST(running_out_of_descriptors_does_not_spin)
{
    struct rlimit saved, none;
    unsigned turns = 0;

    start_listening((enum world_kind)_i, 0, 0);
    raw_connect(&client);
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &saved), 0);
    none = (struct rlimit){3, saved.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &none), 0);
    for (accept_failures = 0; accept_failures < 2; turns++) world_turn();
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &saved), 0);
    ck_assert_uint_lt(turns, 10);
    RUN_UNTIL(server.stream);
    close_pair();
}

/* The filter stays with this test's process, as a container's would. */
START_TEST(the_fallback_to_epoll_is_reported)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_io_uring_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const struct sock_fprog program = {COUNT_OF(code), code};
    struct net_loop *loop;

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) {
        puts("the_fallback_to_epoll_is_reported: skipped, seccomp is unavailable");
        return;
    }
    ck_assert_int_eq(sdb__loop_new(NULL, NET_BACKEND_URING, &loop), SDB_INVALID);
    MUST(sdb__loop_new(NULL, NET_BACKEND_AUTO, &loop));
    ck_assert_str_eq(sdb__loop_backend(loop), "epoll");
    assert_contains(sdb__loop_fallback_reason(loop), "io_uring is unavailable");
    sdb__loop_free(loop);
}

START_TEST(partitions_and_pauses_delay_but_lose_nothing)
{
    connect_pair(WORLD_SIMULATED);
    run_some_turns();
    MUST(sdb__netsim_partition(world.sim, &world.client_address, &world.address));
    raw_send(&client, "up");
    raw_send(&server, "down");
    sdb__netsim_run(world.sim, 5 * NET_SECOND);
    ck_assert(server.input.size == 0 && client.input.size == 4);
    sdb__netsim_pause(world.server, true);
    sdb__netsim_heal(world.sim);
    sdb__netsim_run(world.sim, 5 * NET_SECOND);
    ck_assert_uint_eq(server.input.size, 0);
    sdb__netsim_pause(world.server, false);
    RUN_UNTIL(server.input.size == 2);
    sdb__netsim_skew_clock(world.server, -5);
    ck_assert(sdb__loop_unix_ns(world.server) == sdb__loop_unix_ns(world.client) - 5);
    sdb__netsim_reset(world.sim, &world.address, &world.client_address);
    RUN_UNTIL(!client.stream && !server.stream);
    ck_assert(client.status == SDB_IO && server.status == SDB_IO);
    sdb__netsim_run(world.sim, NET_SECOND);
    ck_assert_int_eq(sdb__loop_run(world.client), SDB_TIMEOUT);
    close_pair();
}

START_TEST(a_killed_host_resets_and_then_times_out)
{
    connect_pair(WORLD_SIMULATED);
    run_some_turns();
    sdb__loop_free(world.server);
    RUN_UNTIL(!client.stream);
    ck_assert_int_eq(client.status, SDB_IO);
    raw_connect(&client);
    RUN_UNTIL(!client.stream);
    ck_assert_int_eq(client.status, SDB_TIMEOUT);
    raw_connect(&client);
    MUST(sdb__netsim_add_host(world.sim, NULL, &world.address, &world.server));
    RUN_UNTIL(!client.stream);
    ck_assert_int_eq(sdb_errno(), ECONNREFUSED);
    close_pair();
}

START_TEST(a_peer_that_never_reads_times_out)
{
    static const uint8_t piece[1024 * 1024];

    connect_pair(WORLD_SIMULATED);
    sdb__stream_pause(client.stream);
    sdb__stream_write(server.stream, piece, sizeof piece);
    sdb__stream_close(server.stream);
    sdb__netsim_run(world.sim, 59 * NET_SECOND);
    ck_assert(server.stream);
    RUN_UNTIL(!server.stream);
    ck_assert_int_eq(server.status, SDB_TIMEOUT);
    close_pair();
}

static void adopt_next(void *context, struct net_stream *stream)
{
    struct raw_peer **next = context;

    raw_adopt((*next)++, stream);
}

START_TEST(stalled_streams_share_one_limit)
{
    enum { COUNT = 4, FULL_BYTES = 1536 * 1024 };
    static const uint8_t piece[1024 * 1024];
    struct raw_peer clients[COUNT] = {0}, servers[COUNT] = {0}, *next = servers;
    struct net_listen_options options = {.accepted = adopt_next, .context = &next};

    world_open(WORLD_SIMULATED, net_seed, 20000);
    options.address = world.address;
    MUST(sdb__listener_open(world.server, &options, &listener));
    world.address = *sdb__listener_address(listener);
    sdb__loop_limit_stalls(world.server, UINT64_C(2) * FULL_BYTES);
    for (size_t i = 0; i < COUNT; i++) {
        raw_connect(&clients[i]);
        RUN_UNTIL(servers[i].stream);
        if (i) sdb__stream_pause(clients[i].stream);
        sdb__stream_write(servers[i].stream, piece, sizeof piece);
        sdb__netsim_run(world.sim, 5 * NET_SECOND);
        ck_assert_uint_eq(servers[i].stream->stalled_bytes, 0);
        sdb__netsim_run(world.sim, 10 * NET_SECOND);
    }
    ck_assert(servers[0].stream && !servers[1].stream && servers[2].stream && servers[3].stream);
    ck_assert_int_eq(servers[1].status, SDB_LIMIT);
    ck_assert_uint_eq(sdb__loop_stall_stats(world.server).bytes, UINT64_C(2) * FULL_BYTES);

    /* A backlog that grows counts at once. The last stream may exceed the limit. */
    for (int i = 0; i < 4; i++) sdb__stream_write(servers[3].stream, piece, sizeof piece);
    ck_assert(!sdb__stream_is_open(servers[2].stream) && sdb__stream_is_open(servers[3].stream));
    sdb__stream_resume(clients[3].stream);
    RUN_UNTIL(clients[3].input.size == 5 * sizeof piece);
    ck_assert_uint_eq(sdb__loop_stall_stats(world.server).bytes, 0);
    ck_assert_uint_eq(sdb__loop_stall_stats(world.server).failed_streams, 2);
    for (size_t i = 0; i < COUNT; i++) {
        raw_done(&clients[i]);
        raw_done(&servers[i]);
    }
    world_close();
}

/* What the kernel holds is what a peer may have to read before the stream sees any progress. */
START_TEST(a_stall_limit_keeps_unsent_output_out_of_the_kernel)
{
    static const uint8_t piece[8 * 1024 * 1024];
    int unsent = 0;

    start_listening((enum world_kind)_i, net_seed, 0);
    sdb__loop_limit_stalls(world.server, 1);
    raw_connect(&client);
    RUN_UNTIL(server.stream);
    sdb__stream_pause(client.stream);
    sdb__stream_write(server.stream, piece, sizeof piece);
    RUN_UNTIL(sdb__stream_queued(server.stream) < sizeof piece);
    run_some_turns();
    ck_assert_int_eq(ioctl(server.stream->fd, SIOCOUTQNSD, &unsent), 0);
    ck_assert_int_le(unsent, NET_HIGH_WATER);
    sdb__stream_resume(client.stream);
    RUN_UNTIL(client.input.size == sizeof piece);
    close_pair();
}

void add_stream_cases(TCase *cases)
{
    tcase_add_loop_test(cases, bytes_arrive_intact_and_in_order, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, a_paused_reader_stops_the_writer, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, no_reply_leaves_before_the_deferred_tasks, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, a_corked_stream_holds_its_output, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, writing_to_a_closed_peer_is_an_error, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, input_can_outlive_a_lost_connection, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, unconsumed_input_is_limited, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, ports_report_busy_and_refused, 0, WORLD_KINDS);
    tcase_add_loop_test(cases, running_out_of_descriptors_does_not_spin, WORLD_EPOLL, WORLD_KINDS);
    tcase_add_test(cases, the_fallback_to_epoll_is_reported);
    tcase_add_test(cases, a_simulation_repeats_with_its_seed);
    tcase_add_test(cases, partitions_and_pauses_delay_but_lose_nothing);
    tcase_add_test(cases, a_killed_host_resets_and_then_times_out);
    tcase_add_test(cases, a_peer_that_never_reads_times_out);
    tcase_add_test(cases, stalled_streams_share_one_limit);
    tcase_add_loop_test(cases, a_stall_limit_keeps_unsent_output_out_of_the_kernel, WORLD_EPOLL,
                        WORLD_KINDS);
}
