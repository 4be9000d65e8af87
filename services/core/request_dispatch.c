/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_dispatch.c: decides on which node a request runs, and what it waits for first.
 *
 * A request is forwarded at most one hop. If it reaches a node that is not the leader, the reply is
 * 421, and the node that has the client's connection tries again.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "engine/net/loop_threads.h"
#include "engine/net/url.h"
#include "index/kv/core/database.h"
#include "services/core/server_parts.h"
#include "services/core/sharded.h"

unsigned sdb__route_placement(const struct route *route)
{
    if (route->flags & ROUTE_LOCAL) return ROUTE_LOCAL;
    if (route->flags & (ROUTE_LEADER | ROUTE_WRITE_BATCH)) return ROUTE_LEADER;
    if (route->flags & ROUTE_READS) return ROUTE_READS;
    if (route->flags & ROUTE_PUBLIC) return ROUTE_LOCAL;
    return route->method[0] == 'G' ? ROUTE_READS : ROUTE_LEADER;
}

static sdb_status read_consistency(const struct api_request *request, bool *out_is_stale)
{
    char text[16];
    const sdb_status status =
        sdb__url_query_get(request->http->query, CONSISTENCY_PARAMETER, text, sizeof text, NULL);

    *out_is_stale = status == SDB_OK && strcmp(text, "stale") == 0;
    if (status == SDB_NOTFOUND || *out_is_stale ||
        (status == SDB_OK && strcmp(text, "linearizable") == 0))
        return SDB_OK;
    return FAIL(SDB_INVALID, CONSISTENCY_PARAMETER " must be linearizable or stale");
}

void sdb__api_reroute(struct api_request *request)
{
    const struct leadership *leadership = &request->server->parts->leadership;

    request->stage = STAGE_LEADER;
    request->needs_leader = true;
    request->user = NULL;
    request->revoked = NULL;
    sdb__http_watch(request->http, NULL);
    if (leadership->replicator->forward && !request->is_forwarded) {
        leadership->replicator->forward(leadership->context, request);
        return;
    }
    (void)sdb__server_refuse_write(request->server);
    sdb__api_error(request, request->is_forwarded ? HTTP_NOT_LEADER : 403, SDB_READONLY, "%s",
                   sdb_errmsg());
}

bool sdb__api_lost_leader(const struct api_request *request)
{
    const struct leadership *leadership = &request->server->parts->leadership;

    return !sdb__server_is_leader(request->server) || leadership->epoch != request->epoch;
}

static bool belongs_elsewhere(const struct api_request *request)
{
    return !sdb__server_is_leader(request->server) &&
           (request->needs_leader || request->is_forwarded ||
            sdb__route_placement(request->route) == ROUTE_LEADER);
}

static bool is_intercepted(struct api_request *request)
{
    const struct sharding_hooks *sharding = request->server->sharding;

    return sharding && (request->route->flags & ROUTE_SHARDED) && !request->is_revoked &&
           sharding->intercept(sharding->context, request);
}

static void run_handler(struct api_request *request)
{
    sdb__loop_label_callback(request->server->loop, request->route->path);
    request->stage = STAGE_HANDLER;
    request->epoch = request->server->parts->leadership.epoch;
    if (request->is_revoked)
        sdb__api_refuse_credentials(request, "the token was revoked");
    else
        request->route->handle(request);
}

static void after_token_check(void *context, sdb_status status)
{
    struct api_request *request = context;

    assert(request->stage == STAGE_BARRIER);
    if (status == SDB_DENIED) request->is_revoked = true;
    if (status != SDB_OK && status != SDB_DENIED) sdb__api_fail(request, status);
    else if (belongs_elsewhere(request)) sdb__api_reroute(request);
    else if (!is_intercepted(request)) run_handler(request);
}

bool sdb__api_may_renew(const struct api_request *request)
{
    return request->credential.role >= SDB_ROLE_WRITE &&
           strcmp(request->route->method, "GET") != 0 && sdb__server_is_leader(request->server);
}

/* On a follower, the token was checked against data that may have lacked its revocation. */
static void after_barrier(void *context, sdb_status status)
{
    struct api_request *request = context;

    sdb__expiry_wait_end(&request->server->db->expiry, &request->hold);
    if (status != SDB_OK) {
        status = sdb__status_add(status, "the request has not run");
    } else if (!sdb__server_is_leader(request->server)) {
        request->wait.done = after_token_check;
        status = sdb__auth_confirm(request->server, request->credential, &request->wait);
    }
    if (status != AUTH_PENDING) after_token_check(request, status);
}

void sdb__api_dispatch(struct api_request *request)
{
    const unsigned placement = sdb__route_placement(request->route);
    bool is_stale = false;
    sdb_status status = SDB_OK;

    if (placement == ROUTE_READS && *request->http->query)
        status = read_consistency(request, &is_stale);
    if (is_stale && !sdb__server_allows_stale_reads(request->server)) is_stale = false;
    if (status == SDB_OK && is_intercepted(request)) return;
    if (status != SDB_OK) {
        sdb__api_fail(request, status);
    } else if (placement != ROUTE_LOCAL && belongs_elsewhere(request)) {
        sdb__api_reroute(request);
    } else if (placement == ROUTE_LOCAL || !sdb__server_needs_barrier(request->server) ||
               request->route->flags & ROUTE_WRITE_BATCH ||
               (is_stale && !request->needs_leader && !request->is_forwarded)) {
        run_handler(request);
    } else {
        request->stage = STAGE_BARRIER;
        if (sdb__api_may_renew(request))
            sdb__expiry_wait_begin(&request->server->db->expiry, &request->hold);
        request->wait = (struct durable_wait){.done = after_barrier, .context = request};
        sdb__read_barrier(request->server, &request->wait);
    }
}
