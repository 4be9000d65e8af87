/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crdt_properties.c: random histories of each type, on replicas that exchange all three forms. They
 * are checked against the model, the laws of a semilattice and convergence.
 */
#include "tests/services/replication/crdt/crdt_model.h"
#include "tests/lib/sparing.h"

enum { REPLICAS = 4 };

/* The last `depth` fields are the path to a target. */
#define PATH(type, depth)                                                                          \
    ((sdb_crdt_path){(sdb_crdt_field[]){{"f", SDB_CRDT_MAP}, {"f", (type)}} + 2 - (depth), (depth)})

static struct history {
    sdb_crdt_type type;
    uint64_t random;
    bool is_causal; /* deltas arrive in causal order, which the model assumes */
    bool fails_allocations;
    struct sparing memory;
    sdb_allocator allocator;
    sdb_crdt *replicas[REPLICAS];
    uint64_t known[REPLICAS], cursor[REPLICAS];
    int count;
    uint64_t observed[EVENTS];
    sdb_encoded deltas[EVENTS], operations[EVENTS], states[EVENTS], scratch[3];
    struct model model;
} h;

static size_t below(size_t limit)
{
    return random_below(&h.random, limit);
}

/* With `fails_allocations`, fails each allocation of the call in turn. None may change `crdt`. */
#define RETRY(status, crdt, call)                                                                  \
    do {                                                                                           \
        if (h.fails_allocations) MUST(sdb_crdt_encode(crdt, &h.scratch[2]));                       \
        for (int nth = h.fails_allocations;; nth++) {                                              \
            h.memory.refusals = nth;                                                               \
            (status) = (call);                                                                     \
            h.memory.refusals = 0;                                                                 \
            if ((status) != SDB_NOMEM) break;                                                      \
            expect_encoding(crdt, BYTES(h.scratch[2]));                                            \
        }                                                                                          \
    } while (0)

static void choose_splice(size_t r, struct event *event)
{
    uint64_t length;

    MUST(sdb_crdt_text_length(h.replicas[r], &length));
    event->position = below(2) && h.cursor[r] <= length ? h.cursor[r] : below(length + 1);
    if (event->position && !below(4)) { /* backspace */
        event->position--;
        event->deleted = 1;
    } else {
        event->deleted = below(4) ? 0 : below(length - event->position + 1) % 8;
        event->inserted = below(INSERT_MAX + 1);
    }
    h.cursor[r] = event->position + event->inserted;
}

static struct event choose_event(size_t r)
{
    struct event event = {.actor = r + 1, .observed = h.known[r], .type = h.type};

    event.element = (char)('a' + below(ELEMENTS));
    if (h.type == SDB_CRDT_MAP) {
        event.type = (sdb_crdt_type)(1 + below(SDB_CRDT_MAP));
        event.depth = event.type == SDB_CRDT_MAP ? below(4) > 0 : 1 + below(2);
    }
    event.number = (int64_t)below(9) - (event.type == SDB_CRDT_PN_COUNTER ? 4 : 0);
    switch (event.type) {
    case SDB_CRDT_G_COUNTER:
    case SDB_CRDT_PN_COUNTER: event.action = SDB_CRDT_INCREMENT; break;
    case SDB_CRDT_G_SET: event.action = SDB_CRDT_ADD; break;
    case SDB_CRDT_2P_SET:
    case SDB_CRDT_OR_SET: event.action = below(3) ? SDB_CRDT_ADD : SDB_CRDT_REMOVE; break;
    case SDB_CRDT_MAP: event.action = SDB_CRDT_CLEAR; break;
    case SDB_CRDT_TEXT: event.action = SDB_CRDT_SPLICE; break;
    default: event.action = SDB_CRDT_ASSIGN;
    }
    if ((event.depth || h.type == SDB_CRDT_OR_SET || h.type == SDB_CRDT_MV_REGISTER) && !below(8))
        event.action = SDB_CRDT_CLEAR;
    if (h.type == SDB_CRDT_TEXT) choose_splice(r, &event);
    return event;
}

static void update_replica(size_t r)
{
    struct event event = choose_event(r);
    char value[4 * INSERT_MAX + 1] = "";
    sdb_crdt *crdt = h.replicas[r];
    sdb_crdt_update *update = SDB_CRDT_UPDATE(
        event.action, .path = PATH(event.type, event.depth), .amount = event.number,
        .timestamp = (uint64_t)event.number, .position = event.position, .length = event.deleted);
    int first_char = h.is_causal ? h.model.char_count : h.count * INSERT_MAX;
    sdb_status status;

    if (h.type != SDB_CRDT_TEXT) *value = event.element;
    for (int i = 0; i < (int)event.inserted; i++) model_append_char(value, first_char + i);
    update->value = kv_slice(value);
    h.deltas[h.count].allocator = h.operations[h.count].allocator = &h.allocator;
    RETRY(status, crdt, sdb_crdt_apply(crdt, update, &h.deltas[h.count], &h.operations[h.count]));
    if (h.is_causal) IS(status, model_add(&h.model, event) ? SDB_OK : SDB_CONSTRAINT);
    if (status == SDB_CONSTRAINT && event.type == SDB_CRDT_2P_SET) return;
    MUST(status);
    MUST(sdb_crdt_encode(crdt, &h.states[h.count]));
    h.observed[h.count] = h.known[r];
    h.known[r] |= UINT64_C(1) << h.count++;
}

static void deliver(size_t r, sdb_slice message, uint64_t events, sdb_status expected)
{
    sdb_status status;

    RETRY(status, h.replicas[r], sdb_crdt_merge(h.replicas[r], message));
    IS(status, expected);
    if (status == SDB_OK) h.known[r] |= events;
}

static void catch_up(size_t r, size_t from)
{
    sdb_encoded *message = &h.scratch[0];
    sdb_status status;

    MUST(sdb_crdt_version(h.replicas[r], message));
    RETRY(status, h.replicas[from], sdb_crdt_delta(h.replicas[from], BYTES(*message), message));
    MUST(status);
    deliver(r, BYTES(*message), h.known[from], SDB_OK);
}

static void receive(size_t r)
{
    size_t i = below((size_t)h.count), form = below(8);
    uint64_t event = UINT64_C(1) << i;
    bool is_ready = !(h.observed[i] & ~h.known[r]);

    if (form == 0) catch_up(r, below(REPLICAS));
    else if (form == 1) deliver(r, BYTES(h.states[i]), h.observed[i] | event, SDB_OK);
    else if (form > 3 && (is_ready || !h.is_causal)) deliver(r, BYTES(h.deltas[i]), event, SDB_OK);
    else deliver(r, BYTES(h.operations[i]), event, is_ready ? SDB_OK : SDB_CONSTRAINT);
}

/* Compares a replica with the model or, without causal delivery, with its decoded state. */
static void check_value(size_t r)
{
    bool is_map = h.type == SDB_CRDT_MAP;
    sdb_crdt *copy = NULL;

    if (!h.is_causal) {
        MUST(sdb_crdt_encode(h.replicas[r], &h.scratch[0]));
        MUST(sdb_crdt_decode(BYTES(h.scratch[0]), 0, NULL, &copy));
    }
    for (unsigned i = 0; i < (is_map ? 2 * SDB_CRDT_MV_REGISTER : 1); i++) {
        sdb_crdt_type type = is_map ? (sdb_crdt_type)(1 + i / 2) : h.type;
        size_t depth = is_map ? 1 + i % 2 : 0;
        char actual[VALUE_TEXT_MAX], expected[VALUE_TEXT_MAX];

        read_value(h.replicas[r], &PATH(type, depth), actual);
        if (copy) read_value(copy, &PATH(type, depth), expected);
        else model_value(&h.model, h.known[r], type, depth, expected);
        ck_assert_str_eq(actual, expected);
    }
    sdb_crdt_free(copy);
}

static sdb_slice any_state(void)
{
    const sdb_encoded *states = below(2) ? h.states : h.deltas;

    return BYTES(states[below(EVENTS)]);
}

static sdb_slice join(sdb_slice a, sdb_slice b, int slot)
{
    MUST(sdb_crdt_join(a, b, &h.scratch[slot]));
    return BYTES(h.scratch[slot]);
}

static void check_laws(void)
{
    sdb_slice a = any_state(), b = any_state(), c = any_state();

    ck_assert_msg(same_bytes(join(TEXT(""), a, 0), a), "identity");
    ck_assert_msg(same_bytes(join(a, a, 0), a), "idempotence");
    ck_assert_msg(same_bytes(join(a, b, 0), join(b, a, 1)), "commutativity");
    ck_assert_msg(same_bytes(join(join(a, b, 0), c, 0), join(a, join(b, c, 1), 1)),
                  "associativity");
}

/* Each replica catches up through a different form, and all end with the same bytes. */
static void check_convergence(void)
{
    for (size_t from = 0; from < REPLICAS; from++) catch_up(3, from);
    for (int i = 0; i < EVENTS; i++) {
        deliver(0, BYTES(h.operations[i]), UINT64_MAX, SDB_OK);
        deliver(1, BYTES(h.deltas[EVENTS - 1 - i]), UINT64_MAX, SDB_OK);
        deliver(2, BYTES(h.states[i]), UINT64_MAX, SDB_OK);
    }
    MUST(sdb_crdt_encode(h.replicas[0], &h.scratch[1]));
    for (size_t r = 0; r < REPLICAS; r++) {
        expect_encoding(h.replicas[r], BYTES(h.scratch[1]));
        check_value(r);
    }
}

/* A truncated message is refused. A damaged one is refused or leaves a valid state. */
static void check_damage(void)
{
    sdb_slice base = any_state(), message = any_state();
    uint8_t *damaged = malloc(message.size);
    size_t at = below(message.size);
    sdb_crdt *crdt;

    ck_assert_ptr_nonnull(damaged);
    memcpy(damaged, message.data, message.size);
    damaged[at] ^= (uint8_t)(1 << below(8));
    MUST(sdb_crdt_decode(base, 0, NULL, &crdt));
    IS(sdb_crdt_merge(crdt, (sdb_slice){damaged, at}), SDB_INVALID);
    if (sdb_crdt_merge(crdt, (sdb_slice){damaged, message.size}) != SDB_OK)
        expect_encoding(crdt, base);
    MUST(sdb_crdt_encode(crdt, &h.scratch[0]));
    MUST(sdb_crdt_validate(BYTES(h.scratch[0]), NULL));
    sdb_crdt_free(crdt);
    free(damaged);
}

static void free_history(void)
{
    for (int i = 0; i < EVENTS; i++) {
        sdb_encoded_done(&h.deltas[i]);
        sdb_encoded_done(&h.operations[i]);
        sdb_encoded_done(&h.states[i]);
    }
    for (int i = 0; i < 3; i++) sdb_encoded_done(&h.scratch[i]);
    for (int r = 0; r < REPLICAS; r++) sdb_crdt_free(h.replicas[r]);
    ck_assert_int_eq(h.memory.out, 0);
}

static void run_history(sdb_crdt_type type, uint64_t seed)
{
    size_t r = 0;

    h = (struct history){.type = type, .random = seed, .is_causal = seed % 2,
                         .fails_allocations = seed % 16 < 2};
    h.allocator = sparing_allocator(&h.memory);
    for (size_t i = 0; i < REPLICAS; i++)
        MUST(sdb_crdt_new(type, i + 1, &h.allocator, &h.replicas[i]));
    while (h.count < EVENTS) {
        if (below(2)) r = below(REPLICAS);
        if (h.count && below(3)) receive(r);
        else update_replica(r);
        check_value(r);
    }
    for (int i = 0; i < 16; i++) {
        check_laws();
        check_damage();
    }
    check_convergence();
    free_history();
}

START_TEST(histories_follow_the_model_obey_the_laws_and_converge)
{
    for (unsigned i = 0; i < suite_counts(64, 256, 2000); i++)
        run_history((sdb_crdt_type)_i, test_seed + i);
}
END_TEST

TCase *property_cases(void)
{
    TCase *cases = tcase_create("properties");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, histories_follow_the_model_obey_the_laws_and_converge,
                        SDB_CRDT_G_COUNTER, SDB_CRDT_TEXT + 1);
    return cases;
}
