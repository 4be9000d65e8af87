/* SPDX-License-Identifier: Apache-2.0 */
/* translate.c: the lifetime of translations and calls, and the headers that a call passes on. */
#include <stdio.h>

#include "services/web/translate/translate_call.h"

/* Clients of public routes must not be able to occupy all workers, or to fill their queue. */
enum { MAX_JOBS = 2 };

sdb_status sdb__translation_parse(const sdb_allocator *allocator, enum translation_kind kind,
                                  struct json configuration, struct translation **out_translation)
{
    const struct translate_protocol *protocol =
        kind == TRANSLATE_GRPC ? &sdb__translate_grpc : &sdb__translate_graphql;
    struct translation *translation = sdb__mem_alloc(allocator, sizeof *translation);
    sdb_status status;

    if (!translation) return SDB_NOMEM;
    *translation =
        (struct translation){.protocol = protocol, .references = 1, .arena.allocator = allocator};
    status = protocol->parse(translation, configuration);
    if (status != SDB_OK) {
        sdb__translation_release(translation);
        return sdb__status_add(status, "\"%s\"", protocol->name);
    }
    *out_translation = translation;
    return SDB_OK;
}

void sdb__translation_release(struct translation *translation)
{
    const sdb_allocator *allocator;

    if (!translation || --translation->references) return;
    allocator = translation->arena.allocator;
    sdb__arena_done(&translation->arena);
    sdb__mem_free(allocator, translation);
}

sdb_status sdb__translator_new(sdb_server *server, struct balancer *balancer,
                               struct translator **out_translator)
{
    struct translator *translator = sdb__mem_alloc(server->allocator, sizeof *translator);

    if (!translator) return SDB_NOMEM;
    *translator = (struct translator){
        server, balancer, .grpc = {.allocator = server->allocator, .loop = server->loop}};
    link_init(&translator->grpc.connections);
    link_init(&translator->waiting);
    *out_translator = translator;
    return SDB_OK;
}

unsigned sdb__translator_job_count(const struct translator *translator)
{
    return translator->job_count;
}

void sdb__translator_stop(struct translator *translator)
{
    sdb__grpc_client_done(&translator->grpc);
}

void sdb__translator_free(struct translator *translator)
{
    if (translator) sdb__mem_free(translator->grpc.allocator, translator);
}

/* False for headers about the client's connection, or about bodies that translation replaces. */
static bool is_forwarded(const char *name, bool is_from_client)
{
    static const char *const prefixes[] = {"content-", "if-", "proxy-"};

    if (has_prefix(name, "x-forwarded-") || sdb__http_has_token("forwarded,host", name))
        return !is_from_client;
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (has_prefix(name, prefixes[i])) return false;
    return !sdb__http_has_token("accept,accept-encoding,connection,expect,http2-settings,"
                                "keep-alive,range,te,trailer,transfer-encoding,upgrade", name);
}

static sdb_status copy_headers(struct translate_call *call, const struct translate_request *request)
{
    call->forwarded = arena_array(&call->arena, request->header_count + 2, sizeof *call->forwarded);
    if (!call->forwarded) return SDB_NOMEM;
    for (size_t i = 0; i < request->header_count; i++) {
        const struct http_header *header = &request->headers[i];
        const bool is_from_client = i < request->client_header_count;
        char *name, *value;

        if (!header->value || !is_forwarded(header->name, is_from_client)) continue;
        name = arena_join(&call->arena, "", slice_of_text(header->name));
        value = arena_join(&call->arena, "", slice_of_text(header->value));
        if (!name || !value) return SDB_NOMEM;
        for (char *at = name; *at; at++) *at = (char)ascii_to_lower(*at);
        call->forwarded[call->forwarded_count++] = (struct http_header){name, value};
        call->client_header_count += is_from_client;
    }
    return SDB_OK;
}

void sdb__translate_cancel(struct translate_call *call)
{
    sdb__timer_stop(call->loop, &call->deadline);
    sdb__loop_undefer(call->loop, &call->delivery);
    link_remove(&call->worker.link);
    call->worker.is_cancelled = true;
    if (call->worker.is_running) return; /* end_job frees it */
    call->translation->protocol->destroy(call);
    sdb__translation_release(call->translation);
    sdb__arena_done(&call->arena);
    writer_done(&call->body);
    sdb__mem_free(call->body.allocator, call);
}

static void on_deadline(void *context)
{
    struct translate_call *call = context;

    link_remove(&call->worker.link);
    call->worker.has_expired = call->worker.is_running;
    if (!call->worker.is_running) call->translation->protocol->expire(call);
}

static void run_job(void *context)
{
    struct translate_call *call = context;

    call->worker.status = call->worker.conversion.run(call);
    if (call->worker.status != SDB_OK)
        (void)snprintf(call->worker.error, sizeof call->worker.error, "%s", sdb_errmsg());
}

static void start_next_job(struct translator *translator)
{
    struct translate_call *call;

    if (translator->job_count == MAX_JOBS || link_is_alone(&translator->waiting)) return;
    call = CONTAINER_OF(link_pop(&translator->waiting), struct translate_call, worker.link);
    call->worker.is_running = true;
    translator->job_count++;
    sdb__job_continue(translator->server, &call->worker.job);
}

static void end_job(void *context)
{
    struct translate_call *call = context;

    call->worker.is_running = false;
    call->translator->job_count--;
    start_next_job(call->translator);
    if (call->worker.status != SDB_OK) (void)FAIL(call->worker.status, "%s", call->worker.error);
    if (call->worker.is_cancelled)
        sdb__translate_cancel(call);
    else if (call->worker.has_expired)
        on_deadline(call);
    else
        call->worker.conversion.done(call, call->worker.status);
}

void sdb__translate_convert(struct translate_call *call, struct conversion conversion,
                            bool is_large)
{
    if (!is_large) {
        conversion.done(call, conversion.run(call));
        return;
    }
    call->worker.conversion = conversion;
    call->worker.job = (struct job){.run = run_job, .done = end_job, .context = call};
    link_append(&call->translator->waiting, &call->worker.link);
    start_next_job(call->translator);
}

static void deliver(void *context)
{
    static const char no_memory[] = "{\"error\":\"out of memory\"}";
    struct translate_call *call = context;
    const sdb_slice body = slice_of_writer(&call->body);
    struct translate_reply reply = {call->status, call->headers, call->header_count, body.data,
                                    body.size};

    if (call->body.failed)
        reply = (struct translate_reply){503, call->headers, 0, no_memory, sizeof no_memory - 1};
    call->done(call->context, &reply);
    sdb__translate_cancel(call);
}

sdb_status sdb__translate_start(struct translator *translator, struct translation *translation,
                                const struct translate_request *request, translate_done *done,
                                void *context, struct translate_call **out_call)
{
    const struct translate_protocol *protocol = translation->protocol;
    const sdb_allocator *allocator = translator->grpc.allocator;
    struct translate_call *call = sdb__mem_zalloc(allocator, 1, protocol->call_size);

    if (!call) return SDB_NOMEM;
    *call = (struct translate_call){
        .translator = translator, .translation = translation, .loop = translator->grpc.loop,
        .origin = request->origin, .arena.allocator = allocator, .body.allocator = allocator,
        .deadline = {.run = on_deadline, .context = call},
        .delivery = {.run = deliver, .context = call}, .done = done, .context = context};
    link_init(&call->worker.link);
    translation->references++;
    if (copy_headers(call, request) != SDB_OK) {
        sdb__translate_cancel(call);
        return SDB_NOMEM;
    }
    sdb__timer_start(call->loop, &call->deadline,
                     request->timeout_ns ? request->timeout_ns : 30 * NET_SECOND);
    protocol->start(call, request);
    *out_call = call;
    return SDB_OK;
}

void sdb__translate_add_header(struct translate_call *call, const char *name, const char *value)
{
    const struct http_header header = {arena_join(&call->arena, "", slice_of_text(name)),
                                       arena_join(&call->arena, "", slice_of_text(value))};

    if (!header.name || !header.value)
        call->body.failed = true;
    else if (call->header_count < HTTP_MAX_HEADERS)
        call->headers[call->header_count++] = header;
}

void sdb__translate_finish(struct translate_call *call, int status)
{
    call->status = status;
    sdb__timer_stop(call->loop, &call->deadline);
    sdb__loop_defer(call->loop, &call->delivery);
}
