/* SPDX-License-Identifier: Apache-2.0 */
/* outbound.c: resolves host names on the workers, and checks the results against the allow list. */
#include "services/core/outbound.h"

#include <assert.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/list.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/http_client.h"
#include "engine/net/net_socket.h"
#include "engine/net/tls.h"
#include "engine/net/url.h"
#include "services/core/jobs.h"
#include "services/core/settings.h"

enum { MAX_RUNNING = 2, MAX_ADDRESSES = 16 };

static const struct setting settings[] = {
    {"outbound.allow", SETTING_TEXT, "loopback",
     "The addresses that services may connect to for clients, such as loopback, 10.0.0.0/8:8080",
     0, 0, NULL},
    {"outbound.ca_file", SETTING_TEXT, "",
     "The certificates to trust for those connections; empty means the system's", 0, 0, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

struct outbound {
    sdb_server *server;
    struct allow_list list;
    outbound_resolver *resolver;
    struct net_tls *tls;
    struct list_link queue;
    unsigned running;
};

struct outbound_lookup {
    struct outbound *outbound;
    outbound_resolved *done; /* NULL after a cancellation */
    void *context;
    struct list_link link; /* in the queue */
    struct net_task task;  /* reports a result that needed no worker */
    struct job job;
    char host[URL_HOST_MAX + 1];
    uint16_t port;

    sdb_status status;
    char message[256];
    struct net_address addresses[MAX_ADDRESSES];
    size_t count;
};

/* ---- lookups ------------------------------------------------------------------------------ */

static sdb_status fail_denied(const char *host, uint16_t port)
{
    return FAIL(SDB_DENIED, "port %u of %s is not allowed by the setting outbound.allow", port,
                host);
}

static bool is_own_address(struct net_address address)
{
    const int fd = socket(address.is_v6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    union socket_address name;
    bool is_bound;

    if (fd < 0) return false;
    address.port = 0;
    is_bound = bind(fd, &name.any, sdb__address_to_socket(&address, &name)) == 0;
    (void)close(fd);
    return is_bound;
}

/* Returns 0 for a name that needs a lookup. localhost includes ::1 if the machine has IPv6. */
static size_t addresses_without_lookup(const char *host, uint16_t port, struct net_address out[2])
{
    if (!sdb__address_from_host(host, port, &out[0])) return 0;
    if (ascii_casecmp(host, "localhost") != 0) return 1;
    return sdb__address_from_host("::1", port, &out[1]) && is_own_address(out[1]) ? 2 : 1;
}

static struct outbound_addresses select_allowed(const struct outbound *outbound,
                                                const struct net_address *all, size_t count)
{
    struct outbound_addresses allowed = {.count = 0};

    for (size_t i = 0; i < count && allowed.count < OUTBOUND_MAX_ADDRESSES; i++)
        if (sdb__allow_list_permits(&outbound->list, &all[i]) ||
            MUTANT(resolved_address_not_checked))
            allowed.at[allowed.count++] = all[i];
    return allowed;
}

sdb_status sdb__outbound_fixed_addresses(const struct outbound *outbound, const char *host,
                                         uint16_t port, struct outbound_addresses *out)
{
    struct net_address all[2];
    const size_t count = addresses_without_lookup(host, port, all);

    *out = select_allowed(outbound, all, count);
    return out->count || !count ? SDB_OK : fail_denied(host, port);
}

sdb_status sdb__outbound_precheck(const struct outbound *outbound, const char *host, uint16_t port)
{
    struct outbound_addresses addresses;

    return sdb__outbound_fixed_addresses(outbound, host, port, &addresses);
}

static void report(void *context)
{
    struct outbound_lookup *lookup = context;
    sdb_status status = lookup->status;
    const struct outbound_addresses allowed =
        select_allowed(lookup->outbound, lookup->addresses, status == SDB_OK ? lookup->count : 0);

    if (status != SDB_OK)
        status = FAIL(status, "%s", lookup->message);
    else if (!allowed.count)
        status = fail_denied(lookup->host, lookup->port);
    if (lookup->done) lookup->done(lookup->context, status, &allowed);
    sdb__mem_free(lookup->outbound->server->allocator, lookup);
}

static void set_result(struct outbound_lookup *lookup, sdb_status status)
{
    lookup->status = status;
    if (status != SDB_OK)
        (void)snprintf(lookup->message, sizeof lookup->message, "%s", sdb_errmsg());
}

static void run_resolver(void *context)
{
    struct outbound_lookup *lookup = context;

    set_result(lookup, lookup->outbound->resolver(lookup->host, lookup->port, lookup->addresses,
                                                  MAX_ADDRESSES, &lookup->count));
}

static void start_queued(struct outbound *outbound)
{
    while (outbound->running < MAX_RUNNING && !link_is_alone(&outbound->queue)) {
        struct outbound_lookup *lookup =
            CONTAINER_OF(link_pop(&outbound->queue), struct outbound_lookup, link);
        const sdb_status status = sdb__job_submit(outbound->server, &lookup->job);

        if (status == SDB_OK) {
            outbound->running++;
        } else {
            set_result(lookup, status);
            sdb__loop_defer(outbound->server->loop, &lookup->task);
        }
    }
}

static void after_resolver(void *context)
{
    struct outbound *outbound = ((struct outbound_lookup *)context)->outbound;

    outbound->running--;
    report(context);
    start_queued(outbound);
}

sdb_status sdb__outbound_resolve(struct outbound *outbound, const char *host, uint16_t port,
                                 outbound_resolved *done, void *context,
                                 struct outbound_lookup **out_lookup)
{
    struct outbound_lookup *lookup;

    if (strlen(host) > URL_HOST_MAX)
        return FAIL(SDB_INVALID, "a host name may have at most %d bytes", URL_HOST_MAX);
    lookup = sdb__mem_alloc(outbound->server->allocator, sizeof *lookup);
    if (!lookup) return FAIL(SDB_NOMEM, "out of memory");
    *lookup = (struct outbound_lookup){
        outbound, done, context, .task = {.run = report, .context = lookup},
        .job = {.run = run_resolver, .done = after_resolver, .context = lookup}, .port = port};
    memcpy(lookup->host, host, strlen(host));
    link_init(&lookup->link);
    lookup->count = addresses_without_lookup(host, port, lookup->addresses);
    if (lookup->count) {
        sdb__loop_defer(outbound->server->loop, &lookup->task);
    } else {
        link_append(&outbound->queue, &lookup->link);
        start_queued(outbound);
    }
    *out_lookup = lookup;
    return SDB_OK;
}

void sdb__outbound_cancel(struct outbound_lookup *lookup)
{
    lookup->done = NULL;
    if (link_is_alone(&lookup->link)) return;
    link_remove(&lookup->link);
    sdb__mem_free(lookup->outbound->server->allocator, lookup);
}

/* ---- life cycle --------------------------------------------------------------------------- */

sdb_status sdb__outbound_tls(struct outbound *outbound, struct net_tls **out_tls)
{
    const char *ca_file = sdb__setting_text(outbound->server, "outbound.ca_file");
    const struct net_tls_options options = {.ca_file = *ca_file ? ca_file : NULL};

    if (!outbound->tls)
        TRY(sdb__tls_new_client(outbound->server->allocator, &options, &outbound->tls));
    *out_tls = outbound->tls;
    return SDB_OK;
}

sdb_status sdb__outbound_new_client(const struct outbound *outbound,
                                    struct http_client_options options,
                                    const struct outbound_addresses *addresses, uint64_t timeout_ms,
                                    struct http_client **out_client)
{
    _Static_assert((int)OUTBOUND_MAX_ADDRESSES <= (int)HTTP_MAX_ADDRESSES, "a client takes all");

    assert(addresses->count);
    options.address = addresses->at;
    TRY(sdb__http_client_new(outbound->server->loop, &options, out_client));
    sdb__http_client_set_addresses(*out_client, addresses->at, addresses->count,
                                   timeout_ms * NET_MS);
    return SDB_OK;
}

sdb_status sdb__outbound_new(sdb_server *server, struct outbound **out_outbound)
{
    struct outbound *outbound = sdb__mem_zalloc(server->allocator, 1, sizeof *outbound);
    struct net_tls *tls;
    sdb_status status;

    if (!outbound) return SDB_NOMEM;
    outbound->server = server;
    outbound->resolver = sdb__address_resolve;
    link_init(&outbound->queue);
    status = sdb__allow_list_parse(sdb__setting_text(server, "outbound.allow"), &outbound->list);
    if (status == SDB_OK && *sdb__setting_text(server, "outbound.ca_file"))
        status = sdb__outbound_tls(outbound, &tls); /* reports a bad file at startup */
    if (status == SDB_OK)
        *out_outbound = outbound;
    else
        sdb__outbound_free(outbound);
    return status;
}

void sdb__outbound_set_resolver(struct outbound *outbound, outbound_resolver *resolver)
{
    outbound->resolver = resolver;
}

void sdb__outbound_free(struct outbound *outbound)
{
    if (!outbound) return;
    sdb__tls_free(outbound->tls);
    sdb__mem_free(outbound->server->allocator, outbound);
}

const struct service sdb__service_outbound = {.name = "outbound", .settings = settings};
