/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_clients.c: puts and gets keys through the HTTP server of any member.
 *
 * Each key is put once. A cluster's reads are linearizable, so on every member they must find a key
 * that was acknowledged or found before. A key whose put was refused must never be found.
 */
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/cluster/http_session.h"

#define KEYSPACE "http"

enum { KEYS_MAX = 16384, RECENT_KEYS = 6, TEXT_BYTES = 40 };

struct http_key {
    uint64_t certain_moment; /* when it was first known to be committed for good; or 0 */
    bool is_refused;
};

struct http_model {
    unsigned count;
    struct http_key keys[KEYS_MAX];
};

struct session {
    struct http_model *model;
    struct http_session http;
};

/* The key is its own value. */
static sdb_slice key_text(unsigned number, char room[TEXT_BYTES])
{
    return slice_of(room, (size_t)snprintf(room, TEXT_BYTES, "key%u", number));
}

static void check_answer(struct http_model *model, const char *reader, unsigned number,
                         const sdb_slice *value, uint64_t moment)
{
    const struct http_key *key = &model->keys[number];
    char room[TEXT_BYTES];
    const sdb_slice expected = key_text(number, room);

    if (!value && key->certain_moment && key->certain_moment < moment)
        sim_fail("%s: the HTTP key %u is missing, although it was committed", reader, number);
    if (value && key->is_refused)
        sim_fail("%s: the HTTP key %u exists, although its put was refused", reader, number);
    if (value && (value->size != expected.size || memcmp(value->data, room, value->size) != 0))
        sim_fail("%s: the HTTP key %u has a value that was never written", reader, number);
}

/* ---- requests ---- */

static sdb_status request(struct session *s, const char *method, unsigned number, sdb_slice body,
                          sdb_slice *out_reply)
{
    char target[TEXT_BYTES];

    (void)snprintf(target, sizeof target, "/v1/kv/" KEYSPACE "/key%u", number);
    return http_judge(&s->http, http_request(&s->http, method, target, body, out_reply));
}

static bool put_key(struct session *s)
{
    const unsigned number = s->model->count++;
    struct http_key *key = &s->model->keys[number];
    char room[TEXT_BYTES];

    if (number == KEYS_MAX) sim_fail("the model has too many HTTP keys");
    const sdb_status status = request(s, "PUT", number, key_text(number, room), NULL);

    if (status > 0) sim_fail("a PUT returned %s", sdb_status_name(status));
    if (status == SDB_OK && world->topology == TOPOLOGY_REPLICAS &&
        s->http.machine != DATABASE_MACHINE)
        sim_fail("a replica has accepted a PUT");
    key->is_refused = is_refusal(status);
    if (key->is_refused && key->certain_moment)
        sim_fail("the put of the HTTP key %u was refused, but was visible", number);
    if (status != SDB_OK) return false;
    if (!key->certain_moment) key->certain_moment = next_moment();
    sim_count("HTTP puts");
    return true;
}

static bool get_key(struct session *s)
{
    const bool is_cluster = world->topology == TOPOLOGY_CLUSTER;
    const uint64_t moment = is_cluster || s->http.machine == DATABASE_MACHINE ? next_moment() : 0;
    const unsigned count = s->model->count;
    const unsigned age = (unsigned)sim_below(count < RECENT_KEYS ? count : RECENT_KEYS);
    const unsigned number = count - 1 - age;
    struct http_key *key = &s->model->keys[number];
    sdb_slice value;
    const sdb_status status = request(s, "GET", number, slice_of("", 0), &value);

    if (status < 0) return false;
    check_answer(s->model, s->http.name, number, status == SDB_OK ? &value : NULL, moment);
    if (status == SDB_OK && is_cluster && !key->certain_moment) key->certain_moment = next_moment();
    sim_count("HTTP gets");
    return true;
}

static void run_session(struct worker *worker)
{
    struct session s = {.model = worker->model};

    /* A few requests for each step of the other activities, however fast the network is. */
    (void)sim_await(&world->steps, SIM_SECOND);
    if (!http_open(&s.http, worker->client, any_member_machine())) return;
    for (uint64_t left = sim_scale(1, 8); left && client_goes_on(worker->client); left--)
        if (!(!s.model->count || sim_one_in(2) ? put_key(&s) : get_key(&s))) break;
    http_close(&s.http);
}

/* ---- the model ---- */

static bool verify_keys(void *context, struct client *client, uint64_t moment)
{
    struct http_model *model = context;
    sdb_keyspace *keyspace = find_keyspace(client, KEYSPACE);
    const unsigned count = model->count;

    for (unsigned number = 0; keyspace && number < count; number++) {
        char key[TEXT_BYTES], room[TEXT_BYTES];
        sdb_slice value = {room, 0};
        const sdb_status status = CALL(
            client, sdb_get_copy(keyspace, key_text(number, key), room, sizeof room, &value.size));

        if (status < 0) return false;
        check_answer(model, client->name, number, status == SDB_OK ? &value : NULL,
                     current_moment(moment));
    }
    return keyspace != NULL;
}

static void *create_keys(struct client *client)
{
    create_keyspace(client, KEYSPACE);
    return sim_allocate(sizeof(struct http_model));
}

const struct activity http_clients = {"http_clients", 0, 1, .create = create_keys,
                                      .step = run_session, .verify = verify_keys};
