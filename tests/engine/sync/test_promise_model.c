/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_promise_model.c: a million operations on webs of promises, which follow, join and answer
 * with each other, against a model that has no references to count. SEED repeats a run.
 */
#include "engine/base/clock.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/promise.h>

#define OK(call) ck_assert_int_eq(call, SDB_OK)

enum { NODES = 16, MEMBERS = 3, TURNS = NODES * MEMBERS, OPERATIONS = 1000000, WEB = 50 };

enum kind { PLAIN, THEN, JOIN };
enum answer { OWN_VALUE, THE_SAME, BROKEN, OTHER_PROMISE, ANSWERS };

/* That of `node`, because `before` has ended. */
struct turn {
    struct node *node, *before;
};

/* A promise, and its model. The value that it makes is its address. */
static struct node {
    sdb_promise *promise; /* NULL: released */
    int calls, values;    /* of its function; made, and not dropped */
    sdb_status told;
    enum kind kind;
    sdb_promise_when when;
    enum answer answer;
    sdb_promise_of of;
    struct node *other, *members[MEMBERS];
    /* the model's */
    bool has_ended, was_called, is_list; /* the last: its value is its members' outcomes */
    sdb_status status, to_be_told;
    struct node *maker; /* of its value */
    unsigned members_ended, follower_count;
    struct node *followers[TURNS];
} nodes[NODES];
static unsigned node_count;

static struct sparing sparing;
static sdb_allocator allocator;
static uint64_t chance;

static unsigned below(unsigned count) { return (unsigned)random_below(&chance, count); }

/* ---- the model ---------------------------------------------------------------------------- */

static struct turn turns[TURNS];
static unsigned turn_count, turns_taken;

static void end(struct node *n, sdb_status status, struct node *maker)
{
    if (n->has_ended) return;
    n->has_ended = true;
    n->status = status;
    n->maker = maker;
    for (unsigned i = 0; i < n->follower_count; i++)
        turns[turn_count++] = (struct turn){n->followers[i], n};
}

static void follow(struct node *n, struct node *before)
{
    if (before->has_ended) turns[turn_count++] = (struct turn){n, before};
    else before->followers[before->follower_count++] = n;
}

static void turn_of_join(struct node *n, struct node *member)
{
    bool is_kept = member->status == SDB_OK;

    if (n->of == SDB_PROMISE_FIRST || n->of == (is_kept ? SDB_PROMISE_ANY : SDB_PROMISE_ALL))
        end(n, member->status, member->maker);
    if (++n->members_ended < MEMBERS || n->has_ended) return;
    n->is_list = n->of != SDB_PROMISE_ANY;
    end(n, n->is_list ? SDB_OK : n->members[MEMBERS - 1]->status, n);
}

static void turn_of_then(struct node *n, struct node *before)
{
    bool fits = n->when == (before->status == SDB_OK ? SDB_THEN_KEPT : SDB_THEN_BROKEN);

    if (n->was_called || (n->when != SDB_THEN_ENDED && (!fits || n->has_ended))) {
        end(n, before->status, before->maker);
        return;
    }
    n->was_called = true;
    n->to_be_told = before->status;
    if (n->answer == OWN_VALUE) end(n, SDB_OK, n);
    else if (n->answer == THE_SAME) end(n, before->status, before->maker);
    else if (n->answer == OTHER_PROMISE && n->other->promise) follow(n, n->other);
    else end(n, SDB_PEER, NULL);
}

static void take_turns(void)
{
    for (; turns_taken < turn_count; turns_taken++) {
        struct turn turn = turns[turns_taken];

        (turn.node->kind == JOIN ? turn_of_join : turn_of_then)(turn.node, turn.before);
    }
}

/* ---- both --------------------------------------------------------------------------------- */

static void drop(void *value) { ck_assert_int_ge(--((struct node *)value)->values, 0); }

static sdb_outcome answer(void *context, sdb_status status, void *value)
{
    struct node *n = context;

    n->calls++;
    n->told = status;
    if (n->answer == THE_SAME) return (sdb_outcome){.status = status, .value = value};
    if (n->answer == OTHER_PROMISE && n->other->promise)
        return (sdb_outcome){.promise = sdb_promise_retain(n->other->promise)};
    if (n->answer != OWN_VALUE) return (sdb_outcome){.status = SDB_PEER};
    n->values++;
    return (sdb_outcome){.value = n, .drop = drop};
}

/* One that has not been released, or NULL. */
static struct node *any_node(void)
{
    unsigned from = below(NODES);

    for (unsigned i = 0; i < node_count; i++)
        if (nodes[(from + i) % node_count].promise) return &nodes[(from + i) % node_count];
    return NULL;
}

/* It depends on older ones only: there are no circles. */
static void add(enum kind kind)
{
    struct node *n = &nodes[node_count], *before = any_node();
    sdb_promise *members[MEMBERS];

    *n = (struct node){.kind = before ? kind : PLAIN};
    if (n->kind == PLAIN) {
        OK(sdb_promise_new(&allocator, &n->promise));
    } else if (n->kind == THEN) {
        n->when = (sdb_promise_when)below(SDB_THEN_ENDED + 1);
        n->answer = (enum answer)below(ANSWERS);
        n->other = any_node();
        follow(n, before);
        OK(sdb_promise_then(before->promise, NULL, n->when, answer, n, &n->promise));
    } else {
        n->of = (sdb_promise_of)below(SDB_PROMISE_FIRST + 1);
        for (unsigned i = 0; i < MEMBERS; i++) {
            n->members[i] = any_node();
            members[i] = n->members[i]->promise;
            follow(n, n->members[i]);
        }
        OK(sdb_promise_join(&allocator, n->of, members, MEMBERS, &n->promise));
    }
    node_count++;
}

static void end_both(struct node *n, sdb_status status)
{
    n->values++;
    ck_assert_int_eq(sdb_promise_end(n->promise, status, n, drop), !n->has_ended);
    end(n, status, n);
}

/* Nobody but the test can end a plain one. */
static void release_both(struct node *n)
{
    sdb_promise *promise = n->promise;

    n->promise = NULL;
    sdb_promise_release(promise);
    if (n->kind == PLAIN) end(n, SDB_CANCELLED, NULL);
}

static void compare_value(const struct node *maker, const void *value)
{
    const sdb_outcome *outcomes = value;

    if (!maker->is_list) {
        ck_assert(value == maker && maker->values == 1);
        return;
    }
    for (unsigned i = 0; i < MEMBERS; i++) {
        const struct node *member = maker->members[i];

        ck_assert_int_eq(outcomes[i].status, member->status);
        if (member->status == SDB_OK && !member->maker->is_list)
            compare_value(member->maker, outcomes[i].value);
    }
}

/* Which have ended and were called; of one, how. */
static void compare(void)
{
    struct node *n;
    void *value;

    take_turns();
    for (n = nodes; n < nodes + node_count; n++) {
        ck_assert(n->calls == n->was_called && n->told == n->to_be_told);
        ck_assert(!n->promise || sdb_promise_has_ended(n->promise) == n->has_ended);
    }
    if ((n = any_node()) == NULL || !n->has_ended) return;
    ck_assert_int_eq(sdb_promise_wait(n->promise, 0, &value), n->status);
    if (n->status == SDB_OK) compare_value(n->maker, value);
}

static void operate(void)
{
    static const sdb_status ends[] = {SDB_OK, SDB_OK, SDB_FULL, SDB_CANCELLED};
    struct node *n = any_node();
    unsigned kind = below(10);

    if (node_count < NODES && (!n || kind < 7)) add(kind < 2 ? PLAIN : kind < 6 ? THEN : JOIN);
    else if (n && below(3)) end_both(n, ends[below(4)]);
    else if (n) release_both(n);
}

START_TEST(promises_end_as_their_model_and_leave_nothing)
{
    chance = suite_seed("promise_model", sdb__random_seed());
    allocator = sparing_allocator(&sparing);
    for (unsigned web = 0; web < OPERATIONS / WEB; web++) {
        node_count = turn_count = turns_taken = 0;
        for (unsigned i = 0; i < WEB; i++) {
            operate();
            compare();
        }
        for (struct node *n; (n = any_node()) != NULL; compare()) release_both(n);
        for (unsigned i = 0; i < node_count; i++) ck_assert_int_eq(nodes[i].values, 0);
        ck_assert_int_eq(sparing.out, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("promise_model");
    TCase *cases = tcase_create("model");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, promises_end_as_their_model_and_leave_nothing);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
