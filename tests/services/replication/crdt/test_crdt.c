/* SPDX-License-Identifier: Apache-2.0 */
/* test_crdt.c: the format, errors and limits of CRDTs, and the helpers of the other cases. */
#include <inttypes.h>

#include "engine/cluster/crdt/crdt_operator.h"
#include "tests/services/replication/crdt/crdt_tests.h"

#define APPLY(crdt, ...) sdb_crdt_apply(crdt, SDB_CRDT_UPDATE(__VA_ARGS__), NULL, NULL)

/* The header and actor table of a state whose only actor is 7. */
#define STATE(type) "\xc1\1\1" type "\1\7"
#define TEXT_STATE STATE("\x09")
/* A list of one range: the actor's first dots. */
#define FIRST(count) "\1\1\1" count
#define NONE "\0"
#define TWO_TO_THE_49 "\x80\x80\x80\x80\x80\x80\x80\1"

uint64_t test_seed;

sdb_crdt *new_replica(sdb_crdt_type type, uint64_t actor)
{
    sdb_crdt *crdt;

    MUST(sdb_crdt_new(type, actor, NULL, &crdt));
    return crdt;
}

static sdb_status append_value(void *context, sdb_slice value)
{
    char *text = context;
    size_t used = strlen(text);

    ck_assert_uint_lt(used + value.size, VALUE_TEXT_MAX);
    memcpy(text + used, value.data, value.size);
    text[used + value.size] = '\0';
    return SDB_OK;
}

void read_value(sdb_crdt *crdt, const sdb_crdt_path *path, char out[VALUE_TEXT_MAX])
{
    sdb_crdt_type type = path->depth ? path->fields[path->depth - 1].type : sdb_crdt_type_of(crdt);
    sdb_encoded text = {0};
    int64_t number;

    *out = '\0';
    if (type == SDB_CRDT_TEXT) {
        MUST(sdb_crdt_text(crdt, &text));
        MUST(append_value(out, BYTES(text)));
        sdb_encoded_done(&text);
    } else if (type <= SDB_CRDT_PN_COUNTER) {
        MUST(sdb_crdt_counter(crdt, path, &number));
        (void)snprintf(out, VALUE_TEXT_MAX, "%" PRId64, number);
    } else {
        MUST(sdb_crdt_values(crdt, path, append_value, out));
        if (type <= SDB_CRDT_OR_SET)
            IS(sdb_crdt_contains(crdt, path, TEXT("b")), strchr(out, 'b') ? SDB_OK : SDB_NOTFOUND);
    }
}

void expect_value(sdb_crdt *crdt, const char *expected)
{
    char actual[VALUE_TEXT_MAX];

    read_value(crdt, &(sdb_crdt_path){0}, actual);
    ck_assert_str_eq(actual, expected);
}

void expect_encoding(const sdb_crdt *crdt, sdb_slice expected)
{
    sdb_encoded state = {0};

    MUST(sdb_crdt_encode(crdt, &state));
    ck_assert_msg(same_bytes(BYTES(state), expected), "the encoded state differs");
    sdb_encoded_done(&state);
}

static sdb_status merge_from(sdb_crdt *crdt, const sdb_crdt *other)
{
    sdb_encoded state = {0};
    sdb_status status;

    OK(sdb_crdt_encode(other, &state));
    status = sdb_crdt_merge(crdt, BYTES(state));
    sdb_encoded_done(&state);
    return status;
}

START_TEST(encodings_match_format_version_1)
{
    const sdb_crdt_field field = {"n", SDB_CRDT_PN_COUNTER};
    const sdb_crdt_update *update =
        SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .path = {&field, 1}, .amount = -2);
    sdb_crdt *text = new_replica(SDB_CRDT_TEXT, 7), *map = new_replica(SDB_CRDT_MAP, 7);
    sdb_encoded out = {0};

    OK(APPLY(text, SDB_CRDT_SPLICE, .value = TEXT("cat")));
    OK(APPLY(text, SDB_CRDT_SPLICE, .position = 1, .length = 1, .value = TEXT("u")));
    expect_encoding(text,
                    TEXT(TEXT_STATE FIRST("\4") "\1\3\1\1" "\2" "\1\1\3\0\0" "\0\1\0\1\5" "ctu"));
    OK(sdb_crdt_version(text, &out));
    ck_assert(same_bytes(BYTES(out), TEXT("\xc1\1\4\x09\1\7" FIRST("\4"))));
    for (int i = 0; i < 2; i++) OK(sdb_crdt_apply(map, update, NULL, &out));
    ck_assert(same_bytes(BYTES(out), TEXT("\xc1\1\2\x08\1\7" FIRST("\1") "\1\3\1\1" FIRST("\1")
                                          "\1" "\3n\0\2" "\1\2\7")));
    OK(sdb__crdt_encode_update(SDB_CRDT_MAP, (struct crdt_author){7, false}, update, &out));
    ck_assert(same_bytes(BYTES(out), TEXT("\xc1\1\x08\x08" "\7\0\1\3\0\0\0\0\0" "\3n\0\2")));
    IS(sdb_crdt_merge(map, BYTES(out)), SDB_INVALID); /* a peer may not send an update */
    IS(sdb_crdt_join(TEXT(""), BYTES(out), &out), SDB_INVALID);
    sdb_encoded_done(&out);
    sdb_crdt_free(text);
    sdb_crdt_free(map);
}
END_TEST

START_TEST(malformed_states_are_refused_with_little_memory)
{
    const struct {
        sdb_slice bytes;
        const char *message;
    } cases[] = {
        {TEXT("\xc1\2\1\1"), "format version 2"},
        {TEXT("\xc1\1\1\x0a"), "unknown CRDT type"},
        {TEXT("\xc1\1\1\1\x80\x80\x10"), "actor table"},              /* claims 2^18 actors */
        {TEXT(STATE("\1") "\x80\x80\x10"), "dot set"},                /* claims 2^18 ranges */
        {TEXT(STATE("\1") "\1\1\2\1" NONE NONE), "dot set"},          /* an unknown actor */
        {TEXT(STATE("\1") FIRST("\1") NONE "\1\0\1\1\1"), "entry"},   /* a negative G counter */
        {TEXT(STATE("\2") FIRST("\1") NONE "\1\0\1\2\1"), "entry"},   /* a dot that is not seen */
        {TEXT(STATE("\x08") FIRST("\1") NONE "\1\1n\1\1\0"), "entry"}, /* a field without a type */
        {TEXT(STATE("\3") FIRST("\1") FIRST("\1") NONE), "g-set"},
        {TEXT(STATE("\5") NONE NONE NONE "x"), "entry list"},
        {TEXT(TEXT_STATE FIRST(TWO_TO_THE_49) NONE FIRST(TWO_TO_THE_49) "\0\0x"), "text"},
        {TEXT(TEXT_STATE FIRST("\1") NONE FIRST("\1") "\0\0\xff"), "UTF-8"},
        {TEXT(TEXT_STATE FIRST("\1") NONE FIRST("\1") "\0\1\0x"), "parent"}, /* its own parent */
    };
    struct kv_ledger ledger = {.left = -1};
    sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_crdt *crdt;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        SAYS(sdb_crdt_decode(cases[i].bytes, 1, &allocator, &crdt), SDB_INVALID, cases[i].message);
    /* 2^49 deleted characters are valid, and as cheap as one. */
    OK(sdb_crdt_decode(TEXT(TEXT_STATE FIRST(TWO_TO_THE_49) FIRST(TWO_TO_THE_49)
                            FIRST(TWO_TO_THE_49) "\0\0"), 7, &allocator, &crdt));
    OK(APPLY(crdt, SDB_CRDT_SPLICE, .value = TEXT("x")));
    expect_value(crdt, "x");
    sdb_crdt_free(crdt);
    ck_assert_uint_le(ledger.largest, 4096);
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

START_TEST(contradictory_texts_are_refused)
{
    const sdb_slice first = TEXT(TEXT_STATE FIRST("\1") NONE FIRST("\1") "\0\1\2x");
    const sdb_slice second = TEXT(TEXT_STATE "\1\3\1\1" NONE "\1\3\1\1" "\2\1\1y");
    sdb_encoded out = {0};

    /* Each is the other's parent. */
    OK(sdb_crdt_validate(first, NULL));
    OK(sdb_crdt_validate(second, NULL));
    SAYS(sdb_crdt_join(first, second, &out), SDB_INVALID, "parent");
    SAYS(sdb_crdt_join(second, first, &out), SDB_INVALID, "parent");
    SAYS(sdb_crdt_join(first, TEXT(TEXT_STATE FIRST("\1") NONE FIRST("\1") "\0\1\2z"), &out),
         SDB_INVALID, "as actor 7");
}
END_TEST

START_TEST(invalid_updates_are_refused)
{
    sdb_crdt *text = new_replica(SDB_CRDT_TEXT, 1), *map = new_replica(SDB_CRDT_MAP, 1);
    sdb_crdt *reader = new_replica(SDB_CRDT_MAP, 0);
    sdb_crdt_field fields[SDB_CRDT_DEPTH_MAX + 1];
    sdb_crdt_path deepest = {fields + 1, SDB_CRDT_DEPTH_MAX};
    char name[SDB_CRDT_NAME_MAX + 2] = "";
    int64_t number;

    OK(APPLY(text, SDB_CRDT_SPLICE, .value = TEXT("né")));
    SAYS(APPLY(text, SDB_CRDT_SPLICE, .position = 3), SDB_INVALID, "2 code points");
    IS(APPLY(text, SDB_CRDT_SPLICE, .position = 1, .length = UINT64_MAX), SDB_INVALID);
    SAYS(APPLY(text, SDB_CRDT_SPLICE, .length = 1, .value = TEXT("\xc3")), SDB_INVALID, "UTF-8");
    SAYS(APPLY(text, SDB_CRDT_ADD), SDB_INVALID, "text does not support add");
    SAYS(merge_from(text, map), SDB_INVALID, "type text, not map");
    IS(sdb_crdt_counter(text, NULL, &number), SDB_INVALID);
    expect_value(text, "né");

    memset(name, 'n', SDB_CRDT_NAME_MAX + 1);
    for (int i = 0; i <= SDB_CRDT_DEPTH_MAX; i++)
        fields[i] = (sdb_crdt_field){name + (i > 0), SDB_CRDT_MAP};
    fields[SDB_CRDT_DEPTH_MAX].type = SDB_CRDT_G_COUNTER;
    OK(APPLY(map, SDB_CRDT_INCREMENT, .path = deepest, .amount = 5));
    SAYS(APPLY(map, SDB_CRDT_INCREMENT, .path = deepest, .amount = -1), SDB_INVALID, "decrease");
    IS(APPLY(map, SDB_CRDT_CLEAR, .path = {fields, SDB_CRDT_DEPTH_MAX + 1}), SDB_LIMIT);
    SAYS(APPLY(map, SDB_CRDT_CLEAR, .path = {fields, 1}), SDB_INVALID, "255 bytes");
    OK(merge_from(reader, map));
    SAYS(APPLY(reader, SDB_CRDT_CLEAR), SDB_INVALID, "actor 0");
    OK(sdb_crdt_counter(reader, &deepest, &number));
    ck_assert_int_eq(number, 5);
    sdb_crdt_free(reader);
    sdb_crdt_free(text);
    sdb_crdt_free(map);
}
END_TEST

START_TEST(counter_survives_a_missing_delta_and_reports_overflow)
{
    sdb_crdt *a = new_replica(SDB_CRDT_PN_COUNTER, 1), *b = new_replica(SDB_CRDT_PN_COUNTER, 2);
    sdb_encoded delta = {0};
    int64_t number;

    for (int i = 0; i < 3; i++) {
        OK(sdb_crdt_apply(a, SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .amount = 1), &delta, NULL));
        if (i != 1) OK(sdb_crdt_merge(b, BYTES(delta)));
    }
    expect_value(b, "3");
    OK(APPLY(a, SDB_CRDT_INCREMENT, .amount = INT64_MAX - 3));
    IS(APPLY(a, SDB_CRDT_INCREMENT, .amount = 1), SDB_LIMIT);
    OK(APPLY(b, SDB_CRDT_INCREMENT, .amount = 7));
    OK(merge_from(a, b));
    IS(sdb_crdt_counter(a, NULL, &number), SDB_LIMIT);
    OK(APPLY(a, SDB_CRDT_INCREMENT, .amount = -INT64_MAX));
    expect_value(a, "7");
    sdb_encoded_done(&delta);
    sdb_crdt_free(a);
    sdb_crdt_free(b);
}
END_TEST

START_TEST(removed_elements_leave_no_tombstones)
{
    sdb_crdt *set = new_replica(SDB_CRDT_OR_SET, 7);

    for (int i = 0; i < 60; i++) {
        OK(APPLY(set, SDB_CRDT_ADD, .value = {&i, sizeof i}));
        OK(APPLY(set, SDB_CRDT_REMOVE, .value = {&i, sizeof i}));
    }
    expect_encoding(set, TEXT(STATE("\5") FIRST("\x78") FIRST("\x78") NONE));
    sdb_crdt_free(set);
}
END_TEST

START_TEST(oversized_state_is_refused)
{
    sdb_crdt *set = new_replica(SDB_CRDT_OR_SET, 1);
    char *large = calloc(1, SDB_CRDT_BYTES_MAX);
    sdb_encoded out = {0};

    SAYS(sdb_crdt_apply(set, SDB_CRDT_UPDATE(SDB_CRDT_ADD, .value = {large, SDB_CRDT_BYTES_MAX}),
                        &out, NULL), SDB_LIMIT, "16777216 bytes");
    expect_encoding(set, TEXT("\xc1\1\1\5" NONE NONE NONE NONE));
    if (suite_runs_large_cases()) {
        for (uint32_t i = 0; i <= SDB_CRDT_ITEMS_MAX; i++)
            MUST(APPLY(set, SDB_CRDT_ADD, .value = {&(uint32_t){htobe32(i)}, sizeof i}));
        SAYS(sdb_crdt_encode(set, &out), SDB_LIMIT, "262144 items");
    }
    sdb_crdt_free(set);
    free(large);
}
END_TEST

/* Placing these siblings one at a time would take count^2 / 2 steps. */
START_TEST(many_concurrent_inserts_at_one_position_merge)
{
    sdb_crdt *a = new_replica(SDB_CRDT_TEXT, 1), *b = new_replica(SDB_CRDT_TEXT, 2);
    size_t count = suite_counts(2000, 20000, SDB_CRDT_ITEMS_MAX);
    sdb_encoded text = {0};

    for (size_t i = 0; i < count; i++) {
        MUST(APPLY(a, SDB_CRDT_SPLICE, .value = TEXT("a")));
        MUST(APPLY(b, SDB_CRDT_SPLICE, .value = TEXT("b")));
    }
    OK(merge_from(a, b));
    OK(sdb_crdt_text(a, &text));
    ck_assert_uint_eq(text.size, 2 * count);
    for (size_t i = 0; i < text.size; i++) ck_assert_int_eq(text.data[i], "ba"[i % 2]);
    sdb_encoded_done(&text);
    sdb_crdt_free(a);
    sdb_crdt_free(b);
}
END_TEST

static TCase *example_cases(void)
{
    TCase *cases = tcase_create("examples");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, encodings_match_format_version_1);
    tcase_add_test(cases, malformed_states_are_refused_with_little_memory);
    tcase_add_test(cases, contradictory_texts_are_refused);
    tcase_add_test(cases, invalid_updates_are_refused);
    tcase_add_test(cases, counter_survives_a_missing_delta_and_reports_overflow);
    tcase_add_test(cases, removed_elements_leave_no_tombstones);
    tcase_add_test(cases, oversized_state_is_refused);
    tcase_add_test(cases, many_concurrent_inserts_at_one_position_merge);
    return cases;
}

int main(void)
{
    Suite *suite = suite_create("crdt");

    test_seed = suite_seed("test_crdt", 1);
    suite_add_tcase(suite, stored_cases());
    if (!suite_is_quick_tsan()) {
        suite_add_tcase(suite, example_cases());
        suite_add_tcase(suite, clock_cases());
        suite_add_tcase(suite, property_cases());
    }
    return suite_run(suite);
}
