/* SPDX-License-Identifier: Apache-2.0 */
/* http_client_cases.c: the HTTP client, and TLS. */
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/net/tls.h"
#include "tests/engine/net/net_cases.h"

static struct http_client *client;
static struct http_response response;

static void new_client(const char *url, struct net_tls *tls)
{
    const struct http_client_options options = {
        .url = url, .tls = tls, .address = &world.address, .max_connections = 3};

    MUST(sdb__http_client_new(world.client, &options, &client));
}

static void start(int kind, size_t max_segment)
{
    world_open((enum world_kind)kind, net_seed, max_segment);
    world_serve(NULL);
    new_client("http://h", NULL);
}

static void finish(void)
{
    sdb__http_client_free(client);
    world_close();
}

static sdb_status fetch(const char *method, const char *target)
{
    const struct http_fetch_options options = {
        .call = {.method = method, .target = target}, .max_body_bytes = 1000000};

    return sdb__http_fetch(client, &options, &response);
}

/* A call that sends `size` bytes of the pattern, and expects as many back. */
struct transfer {
    struct http_call *call;
    size_t size, sent, received;
    bool is_done;
    sdb_status status;
};

static void send_more(void *context)
{
    struct transfer *transfer = context;
    uint8_t piece[3000];

    while (transfer->sent < transfer->size) {
        size_t size = 0;

        while (size < sizeof piece && transfer->sent < transfer->size)
            piece[size++] = routes_pattern(transfer->sent++);
        if (!sdb__http_call_write(transfer->call, piece, size)) return;
    }
    sdb__http_call_end(transfer->call);
}

static void check_body(void *context, const uint8_t *data, size_t size)
{
    struct transfer *transfer = context;

    for (size_t i = 0; i < size; i++)
        if (data[i] != routes_pattern(transfer->received++)) ck_abort_msg("the body differs");
}

static void note_done(void *context, sdb_status status)
{
    struct transfer *transfer = context;

    ck_assert(!transfer->is_done);
    if (status == SDB_OK) ck_assert_uint_eq(transfer->received, transfer->size);
    transfer->is_done = true;
    transfer->status = status;
}

static void start_transfer(struct transfer *transfer, size_t size, uint64_t style)
{
    static const struct http_call_handler handler = {
        .body = check_body, .writable = send_more, .done = note_done};
    char target[40];
    struct http_call_options options = {.method = "POST",
                                        .target = style & 1 ? "/relay" : "/echo",
                                        .body_size = style & 2 ? HTTP_UNKNOWN_LENGTH : size,
                                        .stream_body = true,
                                        .expect_continue = style & 4};

    (void)snprintf(target, sizeof target, "/stream?%zu", size);
    if (style & 8) options = (struct http_call_options){.target = target};
    *transfer = (struct transfer){.size = size};
    MUST(sdb__http_call_start(client, &options, &handler, transfer, &transfer->call));
}

/* Returns how many failed. */
static unsigned run_transfers(uint64_t seed)
{
    struct transfer transfers[12];
    unsigned failures = 0;

    for (size_t i = 0; i < COUNT_OF(transfers); i++)
        start_transfer(&transfers[i], (size_t)random_below(&seed, i % 6 == 1 ? 700000 : 5000), i);
    for (size_t i = 0; i < COUNT_OF(transfers); i++) {
        RUN_UNTIL(transfers[i].is_done);
        failures += transfers[i].status != SDB_OK;
    }
    return failures;
}

START_TEST(concurrent_calls_share_the_pool)
{
    start(_i, 9000);
    ck_assert_uint_eq(run_transfers(net_seed), 0);
    ck_assert_uint_eq(sdb__http_server_stats(world.http).accepted, 3);
    finish();
}

START_TEST(resets_fail_calls_but_never_truncate_them)
{
    struct net_sim_faults faults = {
        .max_delay_ns = NET_MS, .max_segment = 2000, .window = 20000, .resets_per_million = 30000};
    unsigned failures = 0;

    start(WORLD_SIMULATED, 0);
    sdb__netsim_set_faults(world.sim, &faults);
    for (unsigned i = 0; i < suite_count(10, 1000); i++) failures += run_transfers(net_seed + i);
    ck_assert_uint_gt(failures, 0);
    faults.resets_per_million = 0;
    sdb__netsim_set_faults(world.sim, &faults);
    sdb__netsim_run(world.sim, NET_SECOND);
    ck_assert_uint_eq(run_transfers(net_seed), 0);
    finish();
}

START_TEST(a_paused_call_stops_the_server)
{
    struct transfer transfer;

    start(WORLD_SIMULATED, 0);
    start_transfer(&transfer, 2000000, 8);
    sdb__http_call_pause(transfer.call, true);
    sdb__netsim_run(world.sim, 50 * NET_SECOND);
    ck_assert(!transfer.received && world.routes.streamed < 1000000);
    sdb__http_call_pause(transfer.call, false);
    RUN_UNTIL(transfer.is_done);
    ck_assert_int_eq(transfer.status, SDB_OK);
    finish();
}

START_TEST(only_idempotent_calls_are_retried)
{
    start(WORLD_SIMULATED, 0);
    MUST(fetch("HEAD", "/stream?5"));
    ck_assert(response.status == 200 && response.body_size == 0);
    sdb__netsim_reset(world.sim, &world.address, &world.client_address);
    MUST(fetch("GET", "?q"));
    ck_assert_str_eq(response.body, "GET h / q");
    ck_assert_str_eq(sdb__http_find_header(response.headers, response.header_count, "date"),
                     "Tue, 14 Nov 2023 22:30:00 GMT");
    sdb__netsim_reset(world.sim, &world.address, &world.client_address);
    ck_assert_int_eq(fetch("POST", "/"), SDB_IO);
    assert_contains(sdb_errmsg(), "lost the connection with 127.0.0.1:80");
    finish();
}

static bool is_held(void *context) { return ((struct routes *)context)->held != NULL; }

START_TEST(a_fetch_has_limits_and_checks_its_request)
{
    const struct http_header injected = {"A", "b\r\nC: d"};
    struct http_fetch_options options = {.call = {.headers = &injected, .header_count = 1}};

    start(WORLD_SIMULATED, 0);
    ck_assert_int_eq(sdb__http_fetch(client, &options, &response), SDB_INVALID);
    ck_assert_int_eq(fetch("GET", "/ HTTP/1.1\r\n"), SDB_INVALID);
    ck_assert_int_eq(fetch("GET /", "/"), SDB_INVALID);
    ck_assert_int_eq(fetch("GET", "/stream?1000001"), SDB_LIMIT);
    ck_assert_int_eq(fetch("GET", "/hold"), SDB_TIMEOUT);
    sdb__http_abort(world.routes.held);
    world.routes.held = NULL;
    options = (struct http_fetch_options){
        .call.target = "/hold", .is_cancelled = is_held, .context = &world.routes};
    ck_assert_int_eq(sdb__http_fetch(client, &options, &response), SDB_CANCELLED);
    MUST(fetch("GET", "/"));
    finish();
}

START_TEST(responses_are_framed_strictly)
{
    static const struct {
        const char *bytes, *body; /* no body: it is refused */
    } cases[] = {
        {"HTTP/1.0 200\r\n\r\nuntil the end", "until the end"},
        {"HTTP/1.1 103 Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab", "a"},
        {"HTTP/1.1 304 Same\r\nContent-Length: 9\r\n\r\n", ""},
        {"", NULL},
        {"-ERR unknown command\r\n", NULL},
        {"HTTP/1.1 101 Switching\r\n\r\n", NULL},
        {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na", NULL},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n", NULL},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 0\r\n\r\n", NULL},
    };
    struct canned_server server;

    world_open(WORLD_SIMULATED, net_seed, 5);
    canned_listen(&server);
    new_client("http://h", NULL);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        server.reply = cases[i].bytes;
        server.size = strlen(cases[i].bytes);
        ck_assert_int_eq(fetch("GET", "/"), cases[i].body ? SDB_OK : SDB_PEER);
        if (cases[i].body) ck_assert_str_eq(response.body, cases[i].body);
        sdb__netsim_run(world.sim, NET_SECOND); /* stray bytes must precede the next request */
    }
    finish();
}

START_TEST(a_failed_allocation_fails_one_call)
{
    bool has_failed = true;

    for (size_t n = 1; has_failed; n++) {
        struct http_client_options options = {.url = "http://localhost"};
        sdb_status status;

        world_open(WORLD_SIMULATED, net_seed, 40);
        world_serve(NULL);
        world.failing_allocation = world.allocations + n;
        client = NULL;
        status = sdb__http_client_new(world.server, &options, &client);
        if (status == SDB_OK) status = fetch("GET", "/later");
        has_failed = world.allocations >= world.failing_allocation;
        ck_assert(has_failed || status == SDB_OK);
        world.failing_allocation = 0;
        if (client) MUST(fetch("GET", "/"));
        finish();
    }
}

void write_identity(char *path)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509_EXTENSION *names = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, "DNS:h");
    X509 *certificate = X509_new();
    FILE *file = fdopen(mkstemp(path), "w");

    ck_assert(key && names && certificate && file);
    ck_assert(X509_set_version(certificate, 2) && X509_set_pubkey(certificate, key) &&
              X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "O", MBSTRING_ASC,
                                         (const uint8_t *)path, -1, -1, 0) &&
              X509_set_issuer_name(certificate, X509_get_subject_name(certificate)) &&
              X509_gmtime_adj(X509_getm_notBefore(certificate), -60) &&
              X509_gmtime_adj(X509_getm_notAfter(certificate), 3600) &&
              X509_add_ext(certificate, names, -1) && X509_sign(certificate, key, EVP_sha256()));
    ck_assert(PEM_write_X509(file, certificate) &&
              PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) && fclose(file) == 0);
    X509_EXTENSION_free(names);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

static void assert_tls_fails(const char *url, const struct net_tls_options *files, const char *why)
{
    struct net_tls *tls;

    MUST(sdb__tls_new_client(NULL, files, &tls));
    new_client(url, tls);
    ck_assert_int_lt(fetch("GET", "/"), 0);
    assert_contains(sdb_errmsg(), why);
    sdb__http_client_free(client);
    sdb__tls_free(tls);
}

START_TEST(tls_verifies_both_sides)
{
    char ours[] = "/tmp/sdb-tls-XXXXXX", other[] = "/tmp/sdb-tls-XXXXXX";
    const struct net_tls_options mutual = {ours, ours, ours};
    struct http_server_options options = {0};
    struct net_tls *tls;

    write_identity(ours);
    write_identity(other);
    ck_assert_int_eq(sdb__tls_new_server(NULL, &(struct net_tls_options){ours, other, NULL}, &tls),
                     SDB_INVALID);
    MUST(sdb__tls_new_server(NULL, &mutual, &options.tls));
    world_open((enum world_kind)_i, net_seed, 700);
    world_serve(&options);
    assert_tls_fails("https://i", &mutual, "hostname mismatch");
    assert_tls_fails("https://h", &(struct net_tls_options){ours, ours, other}, "self-signed");
    assert_tls_fails("https://h", &(struct net_tls_options){NULL, NULL, ours}, "127.0.0.1");
    assert_tls_fails("http://h", &mutual, "");
    ck_assert_uint_eq(world.routes.requests, 0);
    MUST(sdb__tls_new_client(NULL, &mutual, &tls));
    ck_assert(unlink(ours) == 0 && unlink(other) == 0);
    new_client("https://h", tls);
    ck_assert_uint_eq(run_transfers(net_seed), 0);
    finish();
    sdb__tls_free(tls);
    sdb__tls_free(options.tls);
}

void add_http_client_cases(TCase *cases)
{
    tcase_add_loop_test(cases, concurrent_calls_share_the_pool, 0, WORLD_KINDS);
    tcase_add_test(cases, resets_fail_calls_but_never_truncate_them);
    tcase_add_test(cases, a_paused_call_stops_the_server);
    tcase_add_test(cases, only_idempotent_calls_are_retried);
    tcase_add_test(cases, a_fetch_has_limits_and_checks_its_request);
    tcase_add_test(cases, responses_are_framed_strictly);
    tcase_add_test(cases, a_failed_allocation_fails_one_call);
    tcase_add_loop_test(cases, tls_verifies_both_sides, 0, WORLD_KINDS);
}
