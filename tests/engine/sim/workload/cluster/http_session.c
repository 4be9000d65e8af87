/* SPDX-License-Identifier: Apache-2.0 */
/* http_session.c: requests to a member, and the errors that they may return. */
#include "tests/engine/sim/workload/cluster/http_session.h"

#include <stdarg.h>

#define PATIENCE_NS (8 * SIM_SECOND)

enum { BODY_BYTES = 200 };

static int is_cancelled(void *context)
{
    const struct http_session *session = context;

    if (session->pending_ns) *session->pending_ns = sim_now_ns();
    return (session->owner && !client_goes_on(session->owner)) ||
           sim_now_ns() > session->deadline_ns;
}

bool http_open(struct http_session *session, const struct client *owner, unsigned machine)
{
    const sdb_client_options options = {sizeof options, .is_cancelled = is_cancelled,
                                        .context = session};
    char url[ADDRESS_BYTES];

    *session = (struct http_session){.name = owner ? owner->name : "a client", .owner = owner,
                                     .machine = machine, .patience_ns = PATIENCE_NS};
    format_address("http://", machine, HTTP_PORT, url);
    return SUCCEEDS(&(struct client){.name = session->name},
                    sdb_client_open(url, &options, &session->connection));
}

void http_close(struct http_session *session)
{
    sdb_client_close(session->connection);
    session->connection = NULL;
}

void http_begin(struct http_session *session)
{
    session->deadline_ns = sim_now_ns() + session->patience_ns;
}

sdb_status http_request(struct http_session *session, const char *method, const char *target,
                        sdb_slice body, sdb_slice *out_reply)
{
    http_begin(session);
    const sdb_status status = sdb_client_call(session->connection, method, target, body, out_reply);

    sim_trace("%s %s on machine %u: %s %s", method, target, session->machine,
              sdb_status_name(status), status < 0 ? sdb_errmsg() : "");
    return status;
}

sdb_status http_json(struct http_session *session, const char *method, const char *target,
                     struct json *out_reply, const char *format, ...)
{
    char body[BODY_BYTES];
    sdb_slice reply;
    va_list arguments;

    va_start(arguments, format);
    const size_t size = (size_t)vsnprintf(body, sizeof body, format, arguments);

    va_end(arguments);
    if (size >= sizeof body) sim_fail("the body for %s is too long", target);
    const sdb_status status = http_request(session, method, target, slice_of(body, size), &reply);

    if (status == SDB_OK && out_reply && !sdb__json_whole(reply.data, reply.size, out_reply))
        sim_fail("the reply to %s is not JSON: %s", target, (const char *)reply.data);
    return status;
}

sdb_status http_judge(const struct http_session *session, sdb_status status)
{
    switch (status) {
    case SDB_IO: /* also while a server is not listening yet */
    case SDB_PEER:
    case SDB_CANCELLED:
    case SDB_TIMEOUT:
    case SDB_IN_DOUBT:
    case SDB_READONLY: return status;
    default: return judge(&(struct client){.name = session->name}, "an HTTP request", status);
    }
}

sdb_status http_get_json(struct http_session *session, const char *target, struct json *out_reply)
{
    return http_judge(session, http_json(session, "GET", target, out_reply, "%s", ""));
}

uint64_t reply_number(struct json object, const char *name)
{
    const struct json value = json_member(object, name);
    const size_t quotes = value.from && *value.from == '"';
    int64_t number;

    if (!value.from ||
        !sdb__fields_decode_integer(value.from + quotes, json_size(value) - 2 * quotes, &number))
        sim_fail("a reply has no number \"%s\": %.*s", name, (int)json_size(object),
                 (const char *)object.from);
    return (uint64_t)number;
}
