/* SPDX-License-Identifier: Apache-2.0 */
/* chat_call.c: takes a request through its steps, and has the helpers for its input and output. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/text/utf8.h"
#include "services/web/chat/chat.h"
#include "services/core/jobs.h"
#include "services/core/write_batch.h"

enum { MAX_SLOW_CALLS = 16, MAX_ACCOUNT_CALLS = 32, DEFAULT_PAGE = 100 };

/* The calls of one account that need a worker. Only the oldest runs. It exists while not empty. */
struct account_queue {
    struct running_call *last;
    unsigned count;
    struct chat_name user;
};

struct running_call {
    struct chat_call call;
    const struct chat_operation *operation;
    struct account_queue *queue; /* or NULL */
    struct running_call *next;   /* in the queue */
    bool counts_as_slow;
    struct job job;
    struct server_write write;
    sdb_status status; /* of the last step */
    char message[512];
    max_align_t data[];
};

/* ---- access ------------------------------------------------------------------------------- */

sdb_status sdb__chat_enter(struct chat_call *call, uint64_t id)
{
    const sdb_status status =
        sdb__chat_load(&call->store, KEY_MEMBER(id, call->user.text), &call->member);

    if (status < SDB_OK) return status;
    if (status != SDB_OK && !MUTANT(chat_admits_strangers))
        return FAIL(SDB_NOTFOUND, "no such conversation");
    call->id = id;
    return sdb__chat_load(&call->store, KEY_CONVERSATION(id), &call->conversation);
}

/* The checks before a step. */
static sdb_status authorize_chat_call(struct chat_call *call)
{
    const struct api_request *request = call->request;
    sdb_status status;
    uint64_t id = 0;

    if (!(request->route->flags & ROUTE_ACCOUNT)) return SDB_OK;
    status = sdb__chat_check_login(&call->store, sdb__chat_login_key(request), &call->user,
                                   &call->account);
    if (status == SDB_DENIED) call->http_status = 401;
    if (status != SDB_OK || !strstr(request->route->path, "/conversations/{id}")) return status;
    TRY(sdb__chat_parse_id(request->captures[0], &id));
    return sdb__chat_enter(call, id);
}

struct short_read {
    struct chat_call call;
    chat_step *step;
    void (*done)(struct chat_call *call, sdb_status status);
};

static sdb_status authorize_and_read(struct chat_call *call, chat_step *step)
{
    sdb_status status = sdb__chat_store_begin(call->chat->server->db, &call->store);

    if (status == SDB_OK) status = authorize_chat_call(call);
    if (status == SDB_OK && step) status = step(call);
    sdb__chat_store_end(&call->store);
    return status;
}

static sdb_status run_short_read(void *context)
{
    struct short_read *read = context;

    return authorize_and_read(&read->call, read->step);
}

static void finish_short_read(void *context, sdb_status status)
{
    struct short_read *read = context;

    read->done(&read->call, status);
    sdb__mem_free(read->call.store.arena.allocator, read);
}

void sdb__chat_read(struct api_request *request, chat_step *step,
                    void (*done)(struct chat_call *call, sdb_status status))
{
    const sdb_allocator *allocator = request->server->allocator;
    struct short_read *read = sdb__mem_alloc(allocator, sizeof *read);

    if (!read) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *read = (struct short_read){
        {request->state, request, .store.arena.allocator = allocator}, step, done};
    request->read =
        (struct server_read){.run = run_short_read, .done = finish_short_read, .context = read};
    sdb__read_submit(request->server, &request->read);
}

/* ---- one worker for each account ---------------------------------------------------------- */

static sdb_status find_queue(struct chat_call *call, struct account_queue **out_queue)
{
    sdb_status status;

    *out_queue = sdb_table_get(call->chat->queues, chat_slice(call->user.text));
    if (*out_queue) return SDB_OK;
    *out_queue = sdb__mem_zalloc(call->out.allocator, 1, sizeof **out_queue);
    if (!*out_queue) return SDB_NOMEM;
    (*out_queue)->user = call->user;
    status = sdb_table_put(call->chat->queues, chat_slice(call->user.text), *out_queue, NULL);
    if (status != SDB_OK) sdb__mem_free(call->out.allocator, *out_queue);
    return status;
}

static sdb_status join_queue(struct running_call *running)
{
    struct account_queue *queue;

    TRY(find_queue(&running->call, &queue));
    if (queue->count == MAX_ACCOUNT_CALLS) {
        running->call.http_status = 429;
        return FAIL(SDB_LIMIT, "an account can have at most %d reads and uploads in progress",
                    MAX_ACCOUNT_CALLS);
    }
    if (queue->count++) queue->last->next = running;
    queue->last = running;
    running->queue = queue;
    return SDB_OK;
}

/* Returns the call that may start now, or NULL. */
static struct running_call *leave_queue(const struct running_call *running)
{
    struct account_queue *queue = running->queue;

    if (queue && !--queue->count) {
        (void)sdb_table_del(running->call.chat->queues, chat_slice(queue->user.text));
        sdb__mem_free(running->call.out.allocator, queue);
    }
    return running->next;
}

/* ---- steps -------------------------------------------------------------------------------- */

sdb_status sdb__chat_emit(struct chat_call *call, struct chat_event event)
{
    if (event.frame.size) {
        void *copy = sdb__arena_alloc(&call->store.arena, event.frame.size);

        if (!copy) return SDB_NOMEM;
        event.frame.data = memcpy(copy, event.frame.data, event.frame.size);
    }
    return sdb__buffer_append(call->out.allocator, &call->events, &event, sizeof event);
}

static void reply_with_success(struct chat_call *call)
{
    const int usual = call->request->route->status ? call->request->route->status : 200;
    const struct chat_event *events = (const void *)call->events.data;

    for (size_t i = 0; i < call->events.size / sizeof *events; i++)
        sdb__chat_publish(call->chat, &events[i]);
    metric_add(&call->chat->messages, call->sends_message);
    (void)sdb__http_add_header(call->request->http, "Cache-Control", "no-store");
    if (usual == 204) sdb__http_reply(call->request->http, 204, NULL, NULL, 0);
    else sdb__api_reply(call->request, call->http_status ? call->http_status : usual, &call->out);
}

static void start_call(struct running_call *running);

static void finish_call(void *context, sdb_status status)
{
    struct running_call *running = context, *next;
    struct chat_call *call = &running->call;
    const sdb_allocator *allocator = call->out.allocator;

    if (status == SDB_OK)
        reply_with_success(call);
    else if (call->http_status >= 400 && status == running->status)
        sdb__api_error(call->request, call->http_status, status, "%s", sdb_errmsg());
    else
        sdb__api_fail(call->request, status);
    call->chat->slow_calls -= running->counts_as_slow;
    next = leave_queue(running);
    if (running->operation->release) running->operation->release(call->data);
    writer_done(&call->out);
    sdb__buffer_done(allocator, &call->events);
    sdb__arena_done(&call->store.arena);
    sdb__mem_free(allocator, running);
    if (next) start_call(next);
}

static sdb_status run_step(struct chat_call *call, chat_step *step)
{
    call->out.buffer.size = call->events.size = 0;
    call->http_status = 0;
    call->sends_message = false;
    sdb__arena_reset(&call->store.arena);
    TRY(authorize_chat_call(call));
    TRY(step(call));
    return call->out.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status run_write(void *context, sdb_txn *txn)
{
    struct running_call *running = context;
    struct chat_call *call = &running->call;

    call->store.txn = txn;
    TRY(sdb__write_keyspace(call->chat->server, CHAT_KEYSPACE, &call->store.keyspace));
    return running->status = run_step(call, running->operation->write);
}

static void run_read(void *context)
{
    struct running_call *running = context;
    struct chat_call *call = &running->call;

    running->status = sdb__chat_store_begin(call->chat->server->db, &call->store);
    if (running->status == SDB_OK) running->status = run_step(call, running->operation->read);
    (void)snprintf(running->message, sizeof running->message, "%s", sdb_errmsg());
    sdb__chat_store_end(&call->store);
}

static void after_read(void *context)
{
    struct running_call *running = context;
    struct api_request *request = running->call.request;

    if (running->status != SDB_OK) {
        finish_call(running, FAIL(running->status, "%s", running->message));
    } else if (running->call.chat->is_stopped) {
        finish_call(running, FAIL(SDB_BUSY, "the server is shutting down"));
    } else if (running->operation->write) {
        sdb__write_submit(request->server, &running->write);
    } else if (request->server->syncs_commits) {
        /* A power failure must not give a sequence number that was shown to another message. */
        request->wait = (struct durable_wait){.done = finish_call, .context = running};
        sdb__durable_wait(request->server, &request->wait);
    } else {
        finish_call(running, SDB_OK);
    }
}

static void start_call(struct running_call *running)
{
    struct chat *chat = running->call.chat;
    sdb_status status = SDB_OK;

    running->counts_as_slow = running->operation->is_slow;
    if (running->counts_as_slow && ++chat->slow_calls > MAX_SLOW_CALLS)
        status = FAIL(SDB_BUSY, "the server is busy with %d logins and uploads", MAX_SLOW_CALLS);
    else if (running->operation->read)
        status = sdb__job_submit(chat->server, &running->job);
    else
        sdb__write_submit(chat->server, &running->write);
    if (status != SDB_OK) finish_call(running, status);
}

static sdb_status identify_account(void *running)
{
    return authorize_and_read(&((struct running_call *)running)->call, NULL);
}

static void queue_call(void *context, sdb_status status)
{
    struct running_call *running = context;

    running->status = status == SDB_OK ? join_queue(running) : status;
    if (running->status != SDB_OK) finish_call(running, running->status);
    else if (running->queue->count == 1) start_call(running);
}

void sdb__chat_handle(struct api_request *request)
{
    const struct chat_operation *operation = request->route->argument;
    const sdb_allocator *allocator = request->server->allocator;
    struct running_call *running =
        sdb__mem_zalloc(allocator, 1, sizeof *running + operation->data_size);
    struct chat *chat = request->state;

    if (!running) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    running->call = (struct chat_call){chat, request, .store.arena.allocator = allocator,
                                       .out.allocator = allocator, .data = running->data};
    running->operation = operation;
    running->job = (struct job){.run = run_read, .done = after_read, .context = running};
    running->write =
        (struct server_write){.run = run_write, .done = finish_call, .context = running};
    if (!operation->read || !(request->route->flags & ROUTE_ACCOUNT)) {
        start_call(running);
        return;
    }
    request->read =
        (struct server_read){.run = identify_account, .done = queue_call, .context = running};
    sdb__read_submit(request->server, &request->read);
}

/* ---- input -------------------------------------------------------------------------------- */

sdb_status sdb__chat_parse_id(sdb_slice text, uint64_t *out_id)
{
    int64_t number;

    if (!sdb__fields_decode_integer(text.data, text.size, &number) ||
        (uint64_t)number > CHAT_ID_MAX)
        return FAIL(SDB_INVALID, "an id or sequence number must be a whole number below 2^48");
    *out_id = (uint64_t)number;
    return SDB_OK;
}

sdb_status sdb__chat_parse_name(sdb_slice text, struct chat_name *out_name)
{
    const char *given = text.data;
    size_t size = 0;

    *out_name = (struct chat_name){""};
    for (; size < text.size && size < CHAT_NAME_MAX; size++) {
        const char c = given[size];

        if (!ascii_is_alnum(c) && (!size || (c != '.' && c != '-' && c != '_'))) break;
        out_name->text[size] = (char)ascii_to_lower(c);
    }
    if (size && size == text.size) return SDB_OK;
    return FAIL(SDB_INVALID, "a user name has 1 to %d ASCII letters, digits, '.', '-' and '_', and "
                "starts with a letter or digit", CHAT_NAME_MAX);
}

sdb_status sdb__chat_json_name(struct json value, struct arena *arena, struct chat_name *out_name)
{
    sdb_slice text = {"", 0};

    if (value.from && *value.from == '"') TRY(sdb__fields_decode_string(value, arena, &text));
    return sdb__chat_parse_name(text, out_name);
}

sdb_status sdb__chat_check_label(const char *what, sdb_slice text, size_t max)
{
    const uint8_t *bytes = text.data;
    size_t spaces = 0, size = 0;

    for (; size < text.size && bytes[size] >= ' ' && bytes[size] != 0x7f; size++)
        spaces += bytes[size] == ' ';
    if (size == text.size && spaces < size && size <= max && utf8_is_valid(bytes, size))
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s must have 1 to %zu bytes of UTF-8 without control characters",
                what, max);
}

sdb_status sdb__chat_field_label(struct chat_call *call, const struct json_field *field,
                                 sdb_slice *out_text)
{
    const char *text = NULL;

    TRY(sdb__field_text(field, &call->store.arena, &text));
    if (!text) return SDB_OK;
    *out_text = chat_slice(text);
    return sdb__chat_check_label(field->name, *out_text, CHAT_LABEL_MAX);
}

/* ---- lists -------------------------------------------------------------------------------- */

void sdb__chat_separate(struct text_writer *out)
{
    if (out->buffer.size && out->buffer.data[out->buffer.size - 1] != '[') write_text(out, ",");
}

struct page {
    struct chat_call *call;
    chat_visitor *visit;
    uint64_t limit, count;
};

static sdb_status write_item(void *context, const char *name, const struct chat_record *record)
{
    struct page *page = context;

    if (++page->count > page->limit) return SDB_END;
    sdb__chat_separate(&page->call->out);
    return page->visit(page->call, name, record);
}

sdb_status sdb__chat_write_page(struct chat_call *call, const char *list, struct chat_key prefix,
                                chat_visitor *visit)
{
    struct page page = {call, visit, DEFAULT_PAGE, 0};
    struct chat_name after = {""};
    sdb_slice given = {"", 0};

    TRY(sdb__api_query_number(call->request, "limit", 1, CHAT_PAGE_MAX, &page.limit));
    TRY(sdb__api_query_bytes(call->request, "after", &call->store.arena, &given));
    if (given.size) TRY(sdb__chat_parse_name(given, &after));
    sdb__write_format(&call->out, "{\"%s\":[", list);
    TRY(sdb__chat_scan(&call->store, prefix, after.text, write_item, &page));
    sdb__write_format(&call->out, "],\"more\":%s}", chat_flag(page.count > page.limit));
    return SDB_OK;
}
