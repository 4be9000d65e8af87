/* SPDX-License-Identifier: Apache-2.0 */
/* test_locks.c: the rules of sdb/lock_table.h, one by one. */
#include <sdb/cluster.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/services/cluster/locks/lock_tests.h"

static sdb_lock_table *table;
static const sdb_lock_output *output;

static void create_table(void)
{
    const sdb_lock_table_options options = {sizeof options, NULL, 5, 3};

    OK(sdb_lock_table_new(&options, &table));
}

static void free_table(void)
{
    sdb_lock_table_free(table);
}

static sdb_status step(uint64_t now_ms, sdb_lock_event event)
{
    event.size = sizeof event;
    if (!event.name) event.name = "a";
    return sdb_lock_table_step(table, now_ms, &event, &output);
}

#define STEP(now_ms, kind, ...) step(now_ms, (sdb_lock_event){.type = SDB_LOCK_##kind, __VA_ARGS__})
#define TICK(now_ms) OK(STEP(now_ms, TICK, .request = 0))

/* The replies of the last step, such as "1:OK=7 2:BUSY". */
static const char *replies(void)
{
    static char text[200];
    FILE *file = fmemopen(text, sizeof text, "w");

    text[0] = '\0';
    for (size_t i = 0; i < output->reply_count; i++) {
        const sdb_lock_reply *reply = &output->replies[i];

        (void)fprintf(file, "%s%d:%s", i ? " " : "", (int)reply->request,
                      sdb_status_name(reply->status) + 4);
        if (reply->token) (void)fprintf(file, "=%d", (int)reply->token);
    }
    (void)fclose(file);
    return text;
}

#define REPLIES(call, wanted)                                                                      \
    do {                                                                                           \
        OK(call);                                                                                  \
        ck_assert_str_eq(replies(), wanted);                                                       \
    } while (0)

START_TEST(a_lease_ends_at_its_deadline_unless_it_is_renewed)
{
    REPLIES(STEP(0, ACQUIRE, .request = 1, .ttl_ms = 100), "1:OK=1");
    REPLIES(STEP(50, ACQUIRE, .request = 2, .ttl_ms = 100), "2:BUSY");
    REPLIES(STEP(60, RENEW, .request = 3, .token = 1), "3:OK=1");
    ck_assert_uint_eq(output->write_count, 0);
    REPLIES(STEP(5, RENEW, .request = 4, .token = 1), "4:OK=1"); /* the clock has gone back */
    ck_assert_uint_eq(sdb_lock_table_deadline(table), 160);
    TICK(159);
    ck_assert_uint_eq(sdb_lock_table_counts(table).holders, 1);
    TICK(160);
    ck_assert_uint_eq(sdb_lock_table_counts(table).expiries, 1);
    ck_assert_uint_eq(sdb_lock_table_deadline(table), UINT64_MAX);
    REPLIES(STEP(161, RENEW, .request = 5, .token = 1), "5:NOTFOUND");
    REPLIES(STEP(162, ACQUIRE, .request = 6, .ttl_ms = 100), "6:OK=2");
    REPLIES(STEP(163, RELEASE, .request = 7, .token = 1), "7:NOTFOUND");
    REPLIES(STEP(164, RENEW, .request = 8, .token = 2, .min_token = 40), "8:OK=2");
    REPLIES(STEP(165, ACQUIRE, .request = 9, .name = "b", .ttl_ms = 100), "9:OK=41");
}
END_TEST

START_TEST(waiters_are_served_in_order_and_may_leave)
{
    REPLIES(STEP(0, ACQUIRE, .request = 1, .ttl_ms = 100), "1:OK=1");
    for (uint64_t i = 2; i <= 4; i++)
        REPLIES(STEP(0, ACQUIRE, .request = i, .ttl_ms = 100, .wait_ms = 50), "");
    REPLIES(STEP(1, ABANDON, .request = 2), "");
    REPLIES(STEP(2, RELEASE, .request = 5, .token = 1), "5:OK 3:OK=2");
    REPLIES(STEP(3, ACQUIRE, .request = 6, .ttl_ms = 100, .wait_ms = 10), "");
    REPLIES(STEP(4, ABANDON, .request = 3), "4:OK=3"); /* it left before it saw its grant */
    TICK(13);
    ck_assert_str_eq(replies(), "6:BUSY");
    REPLIES(STEP(14, ACQUIRE, .request = 7, .id = "x", .ttl_ms = 100, .keep_ms = 50), "7:BUSY");
    ck_assert_uint_eq(sdb_lock_table_counts(table).waiters, 1);
    REPLIES(STEP(15, ABANDON, .request = 7), "");
    ck_assert_uint_eq(sdb_lock_table_counts(table).waiters, 0);
}
END_TEST

START_TEST(a_retry_keeps_its_lease_or_its_place)
{
    REPLIES(STEP(0, ACQUIRE, .request = 1, .id = "x", .ttl_ms = 100), "1:OK=1");
    REPLIES(STEP(1, ACQUIRE, .request = 2, .id = "x", .ttl_ms = 100), "2:OK=1");
    REPLIES(STEP(2, ACQUIRE, .request = 3, .id = "y", .ttl_ms = 90, .wait_ms = 9, .keep_ms = 20),
            "");
    REPLIES(STEP(3, ACQUIRE, .request = 4, .id = "z", .ttl_ms = 90, .wait_ms = 90), "");
    REPLIES(STEP(4, ACQUIRE, .request = 5, .id = "y", .ttl_ms = 90, .wait_ms = 6), "3:CANCELLED");
    TICK(10);
    ck_assert_str_eq(replies(), "5:BUSY");
    REPLIES(STEP(11, RELEASE, .request = 6, .id = "x"), "6:OK"); /* it is reserved for y */
    REPLIES(STEP(12, ACQUIRE, .request = 7, .ttl_ms = 100), "7:BUSY");
    REPLIES(STEP(13, ACQUIRE, .request = 8, .id = "y", .ttl_ms = 90), "8:OK=2");
    REPLIES(STEP(14, RENEW, .request = 9, .token = 2), "9:OK=2");
    REPLIES(STEP(15, ABANDON, .request = 8), ""); /* the client has seen the grant after all */
    REPLIES(STEP(16, RELEASE, .request = 10, .id = "z"), "10:OK 4:CANCELLED");
    ck_assert_uint_eq(sdb_lock_table_counts(table).holders, 1);
}
END_TEST

START_TEST(bad_events_and_limits_change_nothing)
{
    char name[SDB_LOCK_NAME_MAX + 2] = "";

    memset(name, 'n', sizeof name - 1);
    SAYS(STEP(0, ACQUIRE, .request = 1, .name = name, .ttl_ms = 1), SDB_INVALID, "200 bytes");
    SAYS(STEP(0, ACQUIRE, .request = 1, .name = "", .ttl_ms = 1), SDB_INVALID, "empty");
    SAYS(STEP(0, ACQUIRE, .request = 1, .owner = "a\n", .ttl_ms = 1), SDB_INVALID, "control");
    SAYS(STEP(0, ACQUIRE, .request = 1), SDB_INVALID, "ttl_ms");
    SAYS(STEP(0, ACQUIRE, .request = 1, .ttl_ms = 1, .keep_ms = 1), SDB_INVALID, "request id");
    SAYS(STEP(0, ACQUIRE, .ttl_ms = 1), SDB_INVALID, "request number");
    SAYS(STEP(0, RENEW, .request = 1, .min_token = UINT64_MAX), SDB_INVALID, "min_token");
    for (uint64_t i = 1; i <= 4; i++) OK(STEP(0, ACQUIRE, .request = i, .ttl_ms = 9, .wait_ms = 9));
    SAYS(STEP(0, ACQUIRE, .request = 5, .ttl_ms = 9, .wait_ms = 9), SDB_LIMIT, "max_waiters");
    REPLIES(STEP(0, ACQUIRE, .request = 6, .name = name + 1, .ttl_ms = 9), "6:OK=2");
    SAYS(STEP(0, ACQUIRE, .request = 7, .name = "c", .ttl_ms = 9), SDB_LIMIT, "max_entries");
}
END_TEST

START_TEST(damaged_records_are_refused_or_harmless)
{
    uint64_t random = suite_seed("damaged records", 1);
    uint8_t key[SDB_LOCK_KEY_MAX], value[256];
    unsigned refused = 0;
    sdb_lock_write write;

    OK(STEP(0, ACQUIRE, .request = 1, .ttl_ms = 9));
    OK(STEP(0, ACQUIRE, .request = 2, .id = "id", .owner = "me", .ttl_ms = 9, .keep_ms = 9));
    write = output->writes[0];
    for (unsigned i = 0; i < 2000; i++) {
        const size_t key_size = write.key.size - (i % 7 ? 0 : random_below(&random, 9));
        const size_t size = write.value.size - (i % 5 ? 0 : random_below(&random, 12));
        sdb_lock_table *other;
        sdb_status status;

        memcpy(key, write.key.data, key_size);
        memcpy(value, write.value.data, size);
        *(i % 3 ? &value[random_below(&random, size)] : &key[random_below(&random, key_size)]) =
            (uint8_t)random_next(&random);
        MUST(sdb_lock_table_new(NULL, &other));
        status = sdb_lock_table_restore(other, 0, (sdb_slice){key, key_size},
                                        (sdb_slice){value, size});
        ck_assert(status == SDB_OK || status == SDB_CORRUPT);
        ck_assert_uint_eq(sdb_lock_table_counts(other).waiters, status == SDB_OK);
        refused += status == SDB_CORRUPT;
        sdb_lock_table_free(other);
    }
    ck_assert_uint_gt(refused, 1000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("locks");
    TCase *rules = tcase_create("rules");

    tcase_add_checked_fixture(rules, create_table, free_table);
    tcase_add_test(rules, a_lease_ends_at_its_deadline_unless_it_is_renewed);
    tcase_add_test(rules, waiters_are_served_in_order_and_may_leave);
    tcase_add_test(rules, a_retry_keeps_its_lease_or_its_place);
    tcase_add_test(rules, bad_events_and_limits_change_nothing);
    tcase_add_test(rules, damaged_records_are_refused_or_harmless);
    suite_add_tcase(suite, rules);
    add_lock_simulation(suite);
    add_lock_server_tests(suite);
    return suite_run(suite);
}
