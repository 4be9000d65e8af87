/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_users.c: sends messages and long-polls for them over HTTP, and accounts for each attempt.
 *
 * One queue has a limit of attempts, and the other delivers at most once. Each member has workers
 * for both. The final database shows how many attempts each message has had. One that no worker
 * has received is lost, and the ledger must have a poll in doubt for it. The server may
 * take an attempt back, if its client has left during the commit.
 */
#include <inttypes.h>
#include <sdb/message_queue.h>
#include <stdlib.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/cluster/wait_ledger.h"

#define QUIET_MAX_NS (30 * SIM_SECOND)

enum { MESSAGES_MAX = SDB_MQ_BATCH_MAX, ATTEMPTS_MAX = 3, TARGET_BYTES = 64 };
enum { QUEUE_JOBS, QUEUE_ONCE, QUEUE_COUNT };

static const char *const queue_names[QUEUE_COUNT] = {"jobs", "once"};

struct attempt {
    uint64_t poll_ns;    /* when the poll that received it began; 0 if none did */
    uint64_t noticed_ns; /* when it was first known to have been made; or 0 */
};

/* Its body is its number. */
struct message {
    uint64_t send_ns, stored_ns; /* when its send began, and was acknowledged; or 0 */
    uint64_t last_received;      /* the highest attempt that a worker has received */
    bool is_refused, may_be_deleted, is_deleted;
    struct attempt attempts[ATTEMPTS_MAX];
};

struct queue {
    const char *name;
    bool is_at_most_once;
    unsigned max_attempts, count;
    struct message messages[MESSAGES_MAX];
    struct wait_ledger polls;
};

static const char *queue_target(const struct queue *queue, const char *action,
                                char out_target[TARGET_BYTES])
{
    (void)snprintf(out_target, TARGET_BYTES, "/v1/queues/%s/%s", queue->name, action);
    return out_target;
}

/* Records that a message exists, or has existed, with so many attempts. */
static struct message *notice(struct queue *queue, uint64_t number, uint64_t attempts)
{
    if (number >= queue->count || queue->messages[number].is_refused)
        sim_fail("the queue %s has a message %" PRIu64 " that was not sent", queue->name, number);
    if (attempts > queue->max_attempts)
        sim_fail("message %" PRIu64 " of %s has had too many attempts", number, queue->name);
    struct message *message = &queue->messages[number];

    for (unsigned i = 0; i < attempts; i++)
        if (!message->attempts[i].noticed_ns) message->attempts[i].noticed_ns = sim_now_ns();
    return message;
}

/* ---- senders ---- */

static bool send_message(struct queue *queue, struct http_session *session)
{
    char target[TARGET_BYTES];

    if (queue->count == MESSAGES_MAX) return false;
    const unsigned number = queue->count++;
    struct message *message = &queue->messages[number];

    message->send_ns = sim_now_ns();
    const sdb_status status =
        http_judge(session, http_json(session, "POST", queue_target(queue, "messages", target),
                                      NULL, "{\"body\":\"%u\"}", number));

    if (status > 0) sim_fail("a send returned %s: %s", sdb_status_name(status), sdb_errmsg());
    message->is_refused = is_refusal(status);
    if (status != SDB_OK) return false;
    message->stored_ns = sim_now_ns();
    sim_count("sent messages");
    return true;
}

/* It narrows the time in which an attempt was made, and so the polls that may explain it. */
static void inspect_queue(struct queue *queue, struct http_session *session)
{
    const uint64_t start_ns = sim_now_ns();
    bool is_listed[MESSAGES_MAX] = {false};
    char target[TARGET_BYTES];
    struct json reply;

    queue_target(queue, "messages?limit=1000", target);
    if (http_get_json(session, target, &reply) != SDB_OK) return;
    for (struct json_steps item = {.of = json_member(reply, "messages")}; sdb__json_next(&item);) {
        const uint64_t attempts = reply_number(item.value, "attempts");
        struct message *message = notice(queue, reply_number(item.value, "body"), attempts);

        is_listed[message - queue->messages] = true;
        for (uint64_t i = attempts; i < ATTEMPTS_MAX; i++) /* these were taken back */
            if (message->attempts[i].noticed_ns < start_ns) message->attempts[i].noticed_ns = 0;
    }
    for (unsigned i = 0; queue->is_at_most_once && i < queue->count; i++)
        if (!is_listed[i] && queue->messages[i].stored_ns &&
            queue->messages[i].stored_ns < start_ns)
            (void)notice(queue, i, 1);
}

/* Some messages come late in an outage, when its first polls have long failed. */
static void send_messages(struct worker *worker)
{
    struct queue *queue = (struct queue *)worker->model + sim_below(QUEUE_COUNT);
    struct http_session session;

    client_await_steps_for(worker->client, sim_scale(1, 40), sim_below(QUIET_MAX_NS));
    if (!client_goes_on(worker->client) ||
        !http_open(&session, worker->client, any_member_machine()))
        return;
    for (uint64_t left = sim_scale(1, 4); left && send_message(queue, &session);) left--;
    client_sleep(worker->client, sim_scale(SIM_MS, 200 * SIM_MS));
    inspect_queue(queue, &session);
    http_close(&session);
}

/* ---- workers ---- */

/* The lease of some deliveries runs out. A stale receipt is SDB_CONSTRAINT. */
static void settle(struct queue *queue, struct http_session *session, struct message *message,
                   struct json receipt)
{
    const bool is_ack = !sim_one_in(4);
    char target[TARGET_BYTES];

    if (!receipt.from) sim_fail("a delivery of %s has no receipt", queue->name);
    if (sim_one_in(8)) return;
    message->may_be_deleted |= is_ack;
    const sdb_status status =
        http_json(session, "POST", queue_target(queue, is_ack ? "ack" : "nack", target), NULL,
                  "{\"receipt\":%.*s}", (int)json_size(receipt), (const char *)receipt.from);

    if (status != SDB_CONSTRAINT && http_judge(session, status) == SDB_OK && is_ack)
        message->is_deleted = true;
}

static void take_delivery(struct queue *queue, struct http_session *session, struct json delivery,
                          uint64_t poll_ns)
{
    const uint64_t number = reply_number(delivery, "body");
    const uint64_t attempts = reply_number(delivery, "attempts");
    struct message *message = notice(queue, number, attempts);

    sim_trace("received attempt %" PRIu64 " of message %" PRIu64 " of %s", attempts, number,
              queue->name);
    if (!attempts || message->attempts[attempts - 1].poll_ns)
        sim_fail("an attempt of message %" PRIu64 " of %s was received twice", number, queue->name);
    message->attempts[attempts - 1].poll_ns = poll_ns;
    if (attempts > message->last_received) message->last_received = attempts;
    sim_count("received messages");
    if (!queue->is_at_most_once) settle(queue, session, message, json_member(delivery, "receipt"));
}

static void poll_queue(struct queue *queue, struct client *client)
{
    const uint64_t poll_ns = sim_now_ns();
    struct http_session session;
    char target[TARGET_BYTES];
    struct json reply;

    if (!http_open(&session, client, sim_machine_self())) return;
    const sdb_status status =
        ledger_wait(&queue->polls, &session, queue_target(queue, "receive", target), "", &reply);

    if (status > 0) sim_fail("a poll returned %s: %s", sdb_status_name(status), sdb_errmsg());
    if (status == SDB_OK) {
        struct json_steps item = {.of = json_member(reply, "messages")};

        if (sdb__json_next(&item)) take_delivery(queue, &session, item.value, poll_ns);
    }
    /* A cancelled poll must end although its session stays open. */
    if (status != SDB_OK) client_sleep(client, sim_scale(50 * SIM_MS, 3 * SIM_SECOND));
    http_close(&session);
}

static void poll_jobs(struct worker *worker)
{
    poll_queue((struct queue *)worker->model + QUEUE_JOBS, worker->client);
}

static void poll_once(struct worker *worker)
{
    poll_queue((struct queue *)worker->model + QUEUE_ONCE, worker->client);
}

/* ---- the final account ---- */

/* `kept` is the message in the final database, or NULL. Returns the number of its attempts. */
static uint64_t check_fate(const struct queue *queue, unsigned number, const sdb_mq_message *kept)
{
    const struct message *message = &queue->messages[number];
    const bool was_stored = message->stored_ns || message->last_received;

    if (!kept && was_stored && !queue->is_at_most_once && !message->may_be_deleted)
        sim_fail("message %u of %s is gone, but no worker has deleted it", number, queue->name);
    if (!kept) return queue->is_at_most_once ? was_stored : message->last_received;
    if (message->is_deleted || kept->attempts < message->last_received)
        sim_fail("a delivery or deletion of message %u of %s was undone", number, queue->name);
    if (kept->state == SDB_MQ_DEAD && kept->attempts < queue->max_attempts)
        sim_fail("message %u of %s is a dead letter with attempts left", number, queue->name);
    return kept->attempts;
}

static void explain_lost_attempts(struct queue *queue, unsigned number, uint64_t attempts)
{
    const struct message *message = notice(queue, number, attempts);
    uint64_t from_ns = message->send_ns;

    for (unsigned i = 0; i < attempts; i++) {
        const struct attempt *attempt = &message->attempts[i];

        if (attempt->poll_ns > from_ns) from_ns = attempt->poll_ns;
        if (attempt->poll_ns) continue;
        if (!ledger_add_loss(&queue->polls, (struct period){from_ns, attempt->noticed_ns}))
            sim_fail("attempt %u of message %u of %s went to a poll that had ended", i + 1, number,
                     queue->name);
        sim_count("deliveries in doubt");
    }
}

static void account_for_queue(struct queue *queue, struct client *client)
{
    const sdb_mq_message *kept[MESSAGES_MAX] = {NULL}, *message;
    sdb_mq_batch *batch;

    REQUIRE(sdb_mq_peek(client->db, NULL, queue->name, 0, 0, MESSAGES_MAX, &batch));
    for (size_t i = 0; (message = sdb_mq_batch_at(batch, i)) != NULL; i++) {
        const uint64_t number = strtoull(message->body.data, NULL, 10);

        (void)notice(queue, number, message->attempts);
        if (kept[number]) sim_fail("%s has message %" PRIu64 " twice", queue->name, number);
        kept[number] = message;
    }
    for (unsigned number = 0; number < queue->count; number++) {
        const uint64_t attempts = check_fate(queue, number, kept[number]);

        if (attempts) explain_lost_attempts(queue, number, attempts);
    }
    sdb_mq_batch_free(batch);
}

static void account_for_messages(void *model, struct client *client)
{
    for (unsigned i = 0; i < QUEUE_COUNT; i++) account_for_queue((struct queue *)model + i, client);
}

static void *create_queues(struct client *client)
{
    struct queue *queues = sim_allocate(QUEUE_COUNT * sizeof *queues);

    for (unsigned i = 0; i < QUEUE_COUNT; i++) {
        const sdb_mq_options options = {
            sizeof options, (uint64_t)sim_knob_scale("visibility_ms", 100, 10000),
            .max_attempts = i == QUEUE_ONCE ? 1 : (uint64_t)sim_knob("attempts", 1, ATTEMPTS_MAX),
            .retry_ms = 10, .at_most_once = i == QUEUE_ONCE};

        queues[i].name = queue_names[i];
        queues[i].is_at_most_once = options.at_most_once;
        queues[i].max_attempts = (unsigned)options.max_attempts;
        REQUIRE(sdb_mq_create(client->db, NULL, queues[i].name, &options));
    }
    return queues;
}

static bool queues_are_chosen(void)
{
    return world->topology == TOPOLOGY_CLUSTER && sim_flag("queues", 50);
}

const struct activity message_senders = {"message_senders", 1, 1, .is_chosen = queues_are_chosen,
                                         .create = create_queues, .step = send_messages,
                                         .conclude = account_for_messages};
const struct activity job_workers = {"job_workers", 1, 2, .is_chosen = queues_are_chosen,
                                     .shares_with = &message_senders, .step = poll_jobs};
const struct activity once_workers = {"once_workers", 1, 2, .is_chosen = queues_are_chosen,
                                      .shares_with = &message_senders, .step = poll_once};
