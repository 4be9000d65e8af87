/* SPDX-License-Identifier: Apache-2.0 */
/* test_ids.c: identifiers grow, whatever the clock does, and their texts say what they are. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/base/clock.h"
#include "engine/base/ids.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"

enum { MANY = 20000, THREADS = 4 };

static const uint64_t start = UINT64_C(1700000000000);

static void fill(uint8_t random[16], uint64_t *state)
{
    for (unsigned i = 0; i < 16; i += 8) {
        uint64_t bits = random_next(state);

        memcpy(random + i, &bits, sizeof bits);
    }
}

typedef void (*next_fn)(struct id_state *state, uint64_t now_ms, const uint8_t random[16],
                        sdb_id *out_id);
static const next_fn makers[] = {sdb__uuid7_next, sdb__ulid_next};

START_TEST(each_is_greater_though_the_clock_goes_back)
{
    struct id_state state = {0};
    uint64_t random = suite_seed("ids", sdb__random_seed()), now = start;
    sdb_id last = {{0}}, id;

    for (unsigned i = 0; i < MANY; i++) {
        uint8_t bits[16];

        fill(bits, &random);
        now += random_below(&random, 4);
        if (random_below(&random, 100) == 0) now -= 1000;
        makers[_i](&state, now, bits, &id);
        if (memcmp(last.bytes, id.bytes, 16) >= 0) ck_abort_msg("number %u", i);
        ck_assert_uint_ge(sdb_ulid_time(&id), now);
        last = id;
    }
}
END_TEST

/* As many in one millisecond as the counter has, and one more. */
START_TEST(a_counter_that_is_full_goes_on_into_the_time)
{
    struct id_state state = {.uuid_ms = start, .uuid_count = UINT32_MAX - 1};
    uint8_t full[16];
    sdb_id first, second;

    memset(full, 0xff, sizeof full);
    sdb__uuid7_next(&state, start, full, &first);
    sdb__uuid7_next(&state, start, full, &second);
    ck_assert_uint_eq(sdb_uuid_time(&first), start);
    ck_assert_uint_eq(sdb_uuid_time(&second), start + 1);
    sdb__ulid_next(&state, start, full, &first);
    sdb__ulid_next(&state, start, full, &second);
    ck_assert_uint_eq(sdb_ulid_time(&second), start + 1);
    ck_assert_int_lt(memcmp(first.bytes, second.bytes, 16), 0);
}
END_TEST

START_TEST(of_a_millisecond_there_are_4096_snowflakes)
{
    struct id_state state = {0};
    uint64_t last = 0, id;

    for (unsigned i = 0; i < 4096; i++) {
        ck_assert(sdb__snowflake_next(&state, start, 77, &id));
        if (id <= last) ck_abort_msg("number %u", i);
        last = id;
    }
    ck_assert_uint_eq(sdb_snowflake_time(id), start);
    ck_assert_uint_eq(sdb_snowflake_machine(id), 77);
    ck_assert(!sdb__snowflake_next(&state, start, 77, &id));
    ck_assert_uint_eq(id, start + 1);
    ck_assert(!sdb__snowflake_next(&state, start - 5000, 77, &id)); /* set back */
    ck_assert_uint_eq(id, start + 1);
    ck_assert(sdb__snowflake_next(&state, start + 1, SDB_MACHINE_MOST, &id));
    ck_assert_uint_gt(id, last);
    ck_assert_uint_eq(sdb_snowflake_machine(id), SDB_MACHINE_MOST);
}
END_TEST

static sdb_ids *ids;
static uint64_t made[THREADS][MANY];

static void *make_many(void *context)
{
    uint64_t *out = context;

    for (unsigned i = 0; i < MANY; i++)
        if (sdb_snowflake_make(ids, &out[i]) != SDB_OK) abort();
    return NULL;
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

START_TEST(threads_never_get_the_same)
{
    pthread_t threads[THREADS];
    uint64_t *all = made[0];

    ck_assert_int_eq(sdb_ids_new(NULL, 3, &ids), SDB_OK);
    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, make_many, made[i]), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    qsort(all, THREADS * MANY, sizeof *all, compare);
    for (size_t i = 1; i < THREADS * MANY; i++)
        if (all[i] == all[i - 1]) ck_abort_msg("%llu is there twice", (unsigned long long)all[i]);
    sdb_ids_free(ids);
}
END_TEST

START_TEST(another_generator_does_not_repeat_the_last_ones)
{
    uint64_t last = 0, id;

    for (int i = 0; i < 30; i++) {
        ck_assert_int_eq(sdb_ids_new(NULL, 5, &ids), SDB_OK);
        for (int k = 0; k < 10; k++, last = id) {
            ck_assert_int_eq(sdb_snowflake_make(ids, &id), SDB_OK);
            ck_assert_uint_gt(id, last);
        }
        sdb_ids_free(ids);
    }
}
END_TEST

/* ---- text --------------------------------------------------------------------------------- */

/* Of RFC 9562, appendices A and B. */
static const struct {
    const char *text;
    unsigned version;
} known[] = {{"C232AB00-9414-11EC-B3C8-9F6BDECED846", 1},
             {"5df41881-3aed-3515-88a7-2f4a814cf09e", 3},
             {"919108f7-52d1-4320-9bac-f847db4148a8", 4},
             {"2ed6657d-e927-568b-95e1-2665a8aea6a2", 5},
             {"1EC9414C-232A-6B00-B3C8-9F6BDECED846", 6},
             {"017F22E2-79B0-7CC3-98C4-DC0C0C07398F", 7},
             {"2489E9AD-2EE2-8E00-8EC9-32D5F69181C0", 8},
             {"00000000-0000-0000-0000-000000000000", 0}};

START_TEST(known_uuids_are_read_and_written)
{
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        char text[SDB_UUID_TEXT];
        sdb_id id;

        ck_assert_int_eq(sdb_uuid_parse(known[i].text, strlen(known[i].text), &id), SDB_OK);
        ck_assert_uint_eq(sdb_uuid_version(&id), known[i].version);
        sdb_uuid_text(&id, text);
        ck_assert_int_eq(strcasecmp(text, known[i].text), 0);
        ck_assert_uint_eq(sdb_uuid_time(&id), known[i].version == 7 ? 1645557742000 : 0);
    }
}
END_TEST

START_TEST(texts_come_back_as_they_went)
{
    uint64_t random = 1;

    ck_assert_int_eq(sdb_ids_new(NULL, 0, &ids), SDB_OK);
    for (unsigned i = 0; i < 2000; i++) {
        char uuid[SDB_UUID_TEXT], ulid[SDB_ULID_TEXT], before[SDB_ULID_TEXT];
        sdb_id id, back;

        fill(id.bytes, &random);
        if (i % 3 == 1) sdb_uuid4_make(ids, &id);
        if (i % 3 == 2) sdb_uuid7_make(ids, &id);
        if (i % 3) ck_assert_uint_eq(sdb_uuid_version(&id), i % 3 == 1 ? 4 : 7);
        sdb_uuid_text(&id, uuid);
        sdb_ulid_text(&id, ulid);
        ck_assert_uint_eq(strlen(ulid), 26);
        ck_assert_int_eq(sdb_uuid_parse(uuid, 36, &back), SDB_OK);
        ck_assert_mem_eq(back.bytes, id.bytes, 16);
        ck_assert_int_eq(sdb_ulid_parse(ulid, 26, &back), SDB_OK);
        ck_assert_mem_eq(back.bytes, id.bytes, 16);
        sdb_ulid_make(ids, &id); /* texts have the order of the bytes */
        sdb_ulid_text(&id, before);
        sdb_ulid_make(ids, &id);
        sdb_ulid_text(&id, ulid);
        ck_assert_int_lt(strcmp(before, ulid), 0);
    }
    sdb_ids_free(ids);
}
END_TEST

START_TEST(other_ways_to_write_them_are_read_too)
{
    static const char *const ways[] = {"017f22e279b07cc398c4dc0c0c07398f",
                                       "{017f22e2-79b0-7cc3-98c4-dc0c0c07398f}",
                                       "urn:uuid:017F22E2-79B0-7CC3-98C4-DC0C0C07398F"};
    sdb_id id, one;

    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(sdb_uuid_parse(ways[i], strlen(ways[i]), &id), SDB_OK);
        ck_assert_uint_eq(sdb_uuid_time(&id), 1645557742000);
    }
    ck_assert_int_eq(sdb_ulid_parse("01ARYZ6S41TSV4RRFFQ69G5FAV", 26, &id), SDB_OK);
    ck_assert_uint_eq(sdb_ulid_time(&id), 1469918176385);
    ck_assert_int_eq(sdb_ulid_parse("oLaryz6s4ltsv4rrffq69g5fav", 26, &one), SDB_OK);
    ck_assert_mem_eq(one.bytes, id.bytes, 16);
}
END_TEST

START_TEST(a_name_always_has_the_same_uuid)
{
    static const char *const wanted[] = {"5df41881-3aed-3515-88a7-2f4a814cf09e",
                                         "2ed6657d-e927-568b-95e1-2665a8aea6a2"}; /* RFC 9562, A */
    static const char domains[] = "6ba7b810-9dad-11d1-80b4-00c04fd430c8";
    static const char name[] = "www.example.com";
    char text[SDB_UUID_TEXT];
    sdb_id space, id;

    ck_assert_int_eq(sdb_uuid_parse(domains, strlen(domains), &space), SDB_OK);
    sdb_uuid3_make(&space, name, strlen(name), &id);
    sdb_uuid_text(&id, text);
    ck_assert_str_eq(text, wanted[0]);
    sdb_uuid5_make(&space, name, strlen(name), &id);
    sdb_uuid_text(&id, text);
    ck_assert_str_eq(text, wanted[1]);
}
END_TEST

static const struct {
    const char *text, *why;
    bool is_ulid;
} wrong[] = {{"017f22e2-79b0-7cc3-98c4-dc0c0c07398", "got 35", false},
             {"017f22e2-79b0-7cc3-98c4_dc0c0c07398f", "a hyphen at character 24", false},
             {"017f22e2-79b0-7cc3-98c4-dc0c0c07398g", "character 36 ", false},
             {"x17f22e279b07cc398c4dc0c0c07398f", "character 1 ", false},
             {"", "got 0", false},
             {"01ARYZ6S41TSV4RRFFQ69G5FA", "got 25", true},
             {"01ARYZ6S41TSV4RRFFQ69G5FAU", "character 26 ", true},
             {"81ARYZ6S41TSV4RRFFQ69G5FAV", "too large", true}};

START_TEST(what_is_no_identifier_is_refused_with_the_place)
{
    sdb_id id;

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        size_t size = strlen(wrong[i].text);

        ck_assert_int_eq(wrong[i].is_ulid ? sdb_ulid_parse(wrong[i].text, size, &id)
                                          : sdb_uuid_parse(wrong[i].text, size, &id), SDB_INVALID);
        ck_assert_msg(strstr(sdb_errmsg(), wrong[i].why) != NULL, "%s", sdb_errmsg());
    }
    ck_assert_int_eq(sdb_ids_new(NULL, SDB_MACHINE_MOST + 1, &ids), SDB_INVALID);
}
END_TEST

START_TEST(a_generator_needs_memory_only_to_be_made)
{
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_ids *own = NULL;
    uint64_t snowflake;
    sdb_id id;

    ck_assert_int_eq(sdb_ids_new(&allocator, 0, &own), SDB_NOMEM);
    ck_assert_ptr_null(own);
    sparing.refusals = 2;
    ck_assert_int_eq(sdb_ids_new(&allocator, 0, &own), SDB_OK);
    sdb_uuid4_make(own, &id);
    sdb_uuid7_make(own, &id);
    sdb_ulid_make(own, &id);
    ck_assert_int_eq(sdb_snowflake_make(own, &snowflake), SDB_OK);
    ck_assert_int_eq(sparing.refusals, 1);
    sdb_ids_free(own);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ids");
    TCase *cases = tcase_create("ids");

    tcase_add_loop_test(cases, each_is_greater_though_the_clock_goes_back, 0, 2);
    tcase_add_test(cases, a_counter_that_is_full_goes_on_into_the_time);
    tcase_add_test(cases, of_a_millisecond_there_are_4096_snowflakes);
    tcase_add_test(cases, threads_never_get_the_same);
    tcase_add_test(cases, another_generator_does_not_repeat_the_last_ones);
    tcase_add_test(cases, known_uuids_are_read_and_written);
    tcase_add_test(cases, texts_come_back_as_they_went);
    tcase_add_test(cases, a_name_always_has_the_same_uuid);
    tcase_add_test(cases, other_ways_to_write_them_are_read_too);
    tcase_add_test(cases, what_is_no_identifier_is_refused_with_the_place);
    tcase_add_test(cases, a_generator_needs_memory_only_to_be_made);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
