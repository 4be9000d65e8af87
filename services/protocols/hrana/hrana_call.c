/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_call.c: takes a call to the leader, and there through the read barrier to its session.
 *
 * Integers are little-endian. A client sees a baton in hexadecimal.
 *
 *     baton         flags (u8), ticket, last rowid, changes, total changes (u64 each)
 *     to the leader kind (u8), role (u8), token id (u64), ticket, baton, JSON
 *     its reply     output or error message, status (i8), is closed (u8), has more (u8), baton
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "services/protocols/hrana/hrana_encode.h"
#include "services/protocols/hrana/hrana_session.h"

enum { BATON_HAS_SESSION = 1, BATON_FOREIGN_KEYS = 2, BATON_DEFERS_FOREIGN_KEYS = 4 };
enum {
    CALL_TICKET_AT = 10,
    CALL_BATON_AT = CALL_TICKET_AT + HRANA_TICKET_BYTES,
    CALL_HEAD_BYTES = CALL_BATON_AT + HRANA_BATON_BYTES,
    CALL_OUTCOME_BYTES = 3 + HRANA_BATON_BYTES,
    CALL_ATTEMPTS_MAX = 16
};

/* ---- batons ------------------------------------------------------------------------------- */

static void put_baton(uint8_t *to, const struct hrana_baton *baton)
{
    *to++ = (uint8_t)((baton->has_session ? BATON_HAS_SESSION : 0) |
                      (baton->state.foreign_keys ? BATON_FOREIGN_KEYS : 0) |
                      (baton->state.defers_foreign_keys ? BATON_DEFERS_FOREIGN_KEYS : 0));
    memcpy(to, baton->ticket.bytes, HRANA_TICKET_BYTES);
    to += HRANA_TICKET_BYTES;
    put_u64(to, (uint64_t)baton->state.last_rowid);
    put_u64(to + 8, (uint64_t)baton->state.changes);
    put_u64(to + 16, (uint64_t)baton->state.total_changes);
}

/* A client that forges the state misleads only itself. The mask keeps a sum from overflowing. */
static struct hrana_baton get_baton(const uint8_t *from)
{
    const uint8_t *numbers = from + 1 + HRANA_TICKET_BYTES;
    struct hrana_baton baton = {
        .has_session = *from & BATON_HAS_SESSION,
        .state = {.last_rowid = (int64_t)get_u64(numbers),
                  .changes = (int64_t)get_u64(numbers + 8),
                  .total_changes = (int64_t)(get_u64(numbers + 16) & UINT64_MAX >> 2),
                  .foreign_keys = *from & BATON_FOREIGN_KEYS,
                  .defers_foreign_keys = *from & BATON_DEFERS_FOREIGN_KEYS}};

    memcpy(baton.ticket.bytes, from + 1, HRANA_TICKET_BYTES);
    return baton;
}

static sdb_status parse_baton(const char *text, struct hrana_baton *out_baton)
{
    uint8_t bytes[HRANA_BATON_BYTES] = {0};

    if (hex_decode(text, 2 * sizeof bytes, bytes) != sizeof bytes || text[2 * sizeof bytes])
        return FAIL(SDB_INVALID, "the baton is malformed");
    *out_baton = get_baton(bytes);
    return SDB_OK;
}

void sdb__hrana_write_baton(struct text_writer *out, const struct hrana_call *call)
{
    uint8_t bytes[HRANA_BATON_BYTES];
    char text[2 * HRANA_BATON_BYTES + 1];

    put_baton(bytes, &call->baton);
    hex_encode(bytes, sizeof bytes, text);
    write_text(out, "\"baton\":");
    if (call->is_closed) write_text(out, "null");
    else write_cstring(out, text);
    write_text(out, ",\"base_url\":null");
}

/* ---- on the leader ------------------------------------------------------------------------ */

static bool leader_is_elsewhere(const sdb_server *server)
{
    return sdb__server_forwards(server) && !sdb__server_is_leader(server);
}

static void set_call_status(struct hrana_call *call, sdb_status status)
{
    call->status = status;
    if (status != SDB_OK)
        (void)snprintf(call->message, sizeof call->message, "%s", sdb__hrana_error_message(status));
}

static sdb_status check_call(const struct hrana_call *call)
{
    sdb_server *server = call->service->server;

    if (sdb__jobs_cancelled(server)) return FAIL(SDB_BUSY, "the server is shutting down");
    if (call->is_abandoned) return FAIL(SDB_CANCELLED, "the stream was closed");
    if (leader_is_elsewhere(server)) return sdb__server_refuse_write(server);
    return SDB_OK;
}

static void run_call(void *context, sdb_status status)
{
    struct hrana_call *call = context;

    if (status == SDB_OK) status = check_call(call);
    if (status == SDB_OK) status = sdb__hrana_session_run(call);
    if (status != SDB_OK) sdb__hrana_call_finish(call, status);
}

static void check_and_run_call(struct hrana_call *call)
{
    sdb_status status;

    call->barrier = (struct durable_wait){.done = run_call, .context = call};
    status = sdb__auth_confirm(call->service->server, call->credential, &call->barrier);
    if (status != AUTH_PENDING) run_call(call, status);
}

static void admit_call(void *call, sdb_status status)
{
    if (status == SDB_OK) check_and_run_call(call);
    else sdb__hrana_call_finish(call, sdb__status_add(SDB_BUSY, "the request has not run"));
}

static sdb_status decode_call_body(struct hrana_call *call)
{
    struct json json = {NULL, NULL};

    if (call->kind == HRANA_CALL_FETCH) return SDB_OK;
    TRY(sdb__fields_parse(call->json.data, call->json.size, &json));
    if (call->kind == HRANA_CALL_SINGLE) return sdb__hrana_decode_single(&call->body, json);
    return call->kind == HRANA_CALL_CURSOR ? sdb__hrana_decode_cursor(&call->body, json)
                                           : sdb__hrana_decode_pipeline(&call->body, json);
}

/* Any thread. */
static void decode_call(void *call)
{
    set_call_status(call, decode_call_body(call));
}

static void after_decoding_call(void *context)
{
    struct hrana_call *call = context;
    sdb_server *server = call->service->server;
    sdb_status status = call->body.baton ? parse_baton(call->body.baton, &call->baton) : SDB_OK;

    if (call->status != SDB_OK) status = FAIL(call->status, "%s", call->message);
    if (status != SDB_OK) {
        sdb__hrana_call_finish(call, status);
    } else if (sdb__server_needs_barrier(server) && !sdb__jobs_cancelled(server)) {
        call->barrier = (struct durable_wait){.done = admit_call, .context = call};
        sdb__read_barrier(server, &call->barrier);
    } else {
        admit_call(call, SDB_OK);
    }
}

/* The call may not have reached its session yet, which then still has the baton's ticket. */
static void abandon_locally(const struct hrana_call *call)
{
    struct hrana_service *service = call->service;

    HRANA_EACH(hrana_call, other, &service->calls)
        other->is_abandoned |= !memcmp(&other->ticket, &call->ticket, sizeof call->ticket);
    sdb__hrana_session_abandon(service, call->credential, &call->ticket);
    if (call->baton.has_session)
        sdb__hrana_session_abandon(service, call->credential, &call->baton.ticket);
}

/* ---- between nodes ------------------------------------------------------------------------ */

void sdb__hrana_call_write_outcome(struct hrana_call *call)
{
    uint8_t outcome[CALL_OUTCOME_BYTES] = {(uint8_t)call->status, call->is_closed, call->has_more};

    put_baton(outcome + 3, &call->baton);
    if (call->status != SDB_OK) write_text(&call->out, call->message);
    sdb__write_bytes(&call->out, outcome, sizeof outcome);
}

static sdb_status read_outcome(struct hrana_call *call, sdb_slice reply)
{
    const uint8_t *outcome;

    if (reply.size < CALL_OUTCOME_BYTES)
        return FAIL(SDB_IN_DOUBT, "the outcome is unknown: the leader's reply is malformed");
    reply.size -= CALL_OUTCOME_BYTES;
    outcome = (const uint8_t *)reply.data + reply.size;
    if (*outcome)
        return FAIL((sdb_status)(int8_t)*outcome, "%.*s", (int)reply.size,
                    (const char *)reply.data);
    call->is_closed = outcome[1];
    call->has_more = outcome[2];
    call->baton = get_baton(outcome + 3);
    sdb__write_bytes(&call->out, reply.data, reply.size);
    return call->out.failed ? FAIL(SDB_IN_DOUBT, "the outcome is unknown: out of memory") : SDB_OK;
}

static void after_forwarding(void *context, sdb_status status, sdb_slice reply)
{
    struct hrana_call *call = context;

    writer_done(&call->out);
    sdb__hrana_call_finish(call, status == SDB_OK ? read_outcome(call, reply) : status);
}

/* A bit of the role byte. A leader that has no scopes refuses it as an unknown role. */
enum { CALL_IS_SCOPED = 0x80 };

/* `out` holds the request until the reply arrives. */
static sdb_status forward_to_leader(struct hrana_call *call)
{
    uint8_t head[CALL_HEAD_BYTES] = {(uint8_t)call->kind, (uint8_t)call->credential.role};

    if (call->credential.is_scoped) head[1] |= CALL_IS_SCOPED;
    put_u64(head + 2, call->credential.token_id);
    memcpy(head + CALL_TICKET_AT, call->ticket.bytes, HRANA_TICKET_BYTES);
    put_baton(head + CALL_BATON_AT, &call->baton);
    sdb__write_bytes(&call->out, head, sizeof head);
    sdb__write_bytes(&call->out, call->json.data, call->json.size);
    if (call->out.failed) return SDB_NOMEM;
    call->forward.body = (sdb_slice){call->out.buffer.data, call->out.buffer.size};
    return sdb__leader_call(call->service->server, &call->forward);
}

/* ---- the life of a call ------------------------------------------------------------------- */

static void route_call(struct hrana_call *call)
{
    sdb_server *server = call->service->server;

    writer_done(&call->out);
    call->body = (struct hrana_body){.arena.allocator = server->allocator};
    if (leader_is_elsewhere(server)) {
        const sdb_status status =
            call->is_from_peer ? sdb__server_refuse_write(server) : forward_to_leader(call);

        if (status != SDB_OK) sdb__hrana_call_finish(call, status);
    } else if (call->kind == HRANA_CALL_ABANDON) {
        abandon_locally(call);
        sdb__hrana_call_finish(call, SDB_OK);
    } else if (call->json.size > HRANA_INLINE_BYTES) {
        call->job = (struct job){.run = decode_call, .done = after_decoding_call, .context = call};
        sdb__job_continue(server, &call->job);
    } else {
        decode_call(call);
        after_decoding_call(call);
    }
}

static void complete_call(void *context)
{
    struct hrana_call *call = context;

    if (call->status == SDB_READONLY && !call->is_from_peer) {
        if (++call->attempts < CALL_ATTEMPTS_MAX && !call->is_abandoned) {
            route_call(call);
            return;
        }
        call->status = SDB_BUSY;
    }
    if (call->status != SDB_OK) writer_done(&call->out);
    if ((call->status != SDB_OK || call->is_abandoned) && call->kind != HRANA_CALL_ABANDON)
        sdb__hrana_call_abandon(call);
    link_remove(&call->link);
    call->is_active = false;
    call->done(call->context);
}

void sdb__hrana_call_finish(struct hrana_call *call, sdb_status status)
{
    assert(call->is_active);
    set_call_status(call, status);
    sdb__arena_done(&call->body.arena);
    sdb__loop_defer(call->service->server->loop, &call->completion);
}

void sdb__hrana_call_init(struct hrana_call *call, struct hrana_service *service,
                          void (*done)(void *context), void *context)
{
    *call = (struct hrana_call){
        .service = service,
        .done = done,
        .context = context,
        .out.allocator = service->server->allocator,
        .baton.state.foreign_keys = service->foreign_keys,
        .completion = {.run = complete_call, .context = call},
        .forward = {.path = HRANA_PEER_PATH, .done = after_forwarding, .context = call}};
}

void sdb__hrana_call_start(struct hrana_call *call, enum hrana_call_kind kind, sdb_slice json)
{
    assert(!call->is_active);
    /* A cursor keeps its ticket, because an HTTP client gets the baton before the entries. */
    if (kind != HRANA_CALL_FETCH && kind != HRANA_CALL_ABANDON && !call->is_from_peer)
        sdb__loop_random(call->service->server->loop, &call->ticket, sizeof call->ticket);
    call->kind = kind;
    call->json = json;
    call->is_active = true;
    call->has_more = false;
    call->attempts = 0;
    call->forward.deadline_ns = 0;
    link_append(&call->service->calls, &call->link);
    route_call(call);
}

sdb_status sdb__hrana_call_start_for_peer(struct hrana_call *call, sdb_slice request)
{
    const uint8_t *head = request.data;

    if (request.size < CALL_HEAD_BYTES || head[0] > HRANA_CALL_ABANDON ||
        (head[1] & ~CALL_IS_SCOPED) > SDB_ROLE_ADMIN)
        return FAIL(SDB_INVALID, "the forwarded request is malformed");
    call->is_from_peer = true;
    call->credential = (struct credential){(sdb_role)(head[1] & ~CALL_IS_SCOPED), get_u64(head + 2),
                                           .is_scoped = head[1] & CALL_IS_SCOPED};
    memcpy(call->ticket.bytes, head + CALL_TICKET_AT, HRANA_TICKET_BYTES);
    call->baton = get_baton(head + CALL_BATON_AT);
    sdb__hrana_call_start(call, (enum hrana_call_kind)head[0],
                          (sdb_slice){head + CALL_HEAD_BYTES, request.size - CALL_HEAD_BYTES});
    return SDB_OK;
}

static void free_notice(void *context)
{
    struct hrana_call *notice = context;

    writer_done(&notice->out);
    sdb__mem_free(notice->service->server->allocator, notice);
}

void sdb__hrana_call_abandon(struct hrana_call *call)
{
    const sdb_server *server = call->service->server;
    struct hrana_call *notice;

    call->is_abandoned = true;
    if (!call->is_active && !call->baton.has_session) return;
    abandon_locally(call);
    if (!leader_is_elsewhere(server) || call->is_from_peer || sdb__jobs_cancelled(server)) return;
    notice = sdb__mem_alloc(server->allocator, sizeof *notice);
    if (!notice) return; /* the leader's timeouts end the session, as they do if a notice is lost */
    sdb__hrana_call_init(notice, call->service, free_notice, notice);
    notice->credential = call->credential;
    notice->ticket = call->ticket;
    notice->baton = call->baton;
    sdb__hrana_call_start(notice, HRANA_CALL_ABANDON, (sdb_slice){"", 0});
}
