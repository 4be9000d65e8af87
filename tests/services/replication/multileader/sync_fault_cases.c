/* SPDX-License-Identifier: Apache-2.0 */
/* sync_fault_cases.c: syncs that are interrupted, damaged, refused or raced by other writers. */
#include <pthread.h>

#include "tests/services/replication/multileader/multileader_cases.h"

#define STATE_KEYSPACE "sdb/sync/" KEYSPACE

/* A remote endpoint for copy B. */
struct faulty_link {
    sdb_encoded reply;
    unsigned requests, fault_at;
    enum { LOSE_REQUEST, LOSE_REPLY, CUT_REPLY, EDIT_BOTH, FAULT_KINDS } fault;
};

static sdb_status call_with_fault(void *context, sdb_slice request, sdb_slice *out_reply)
{
    struct faulty_link *link = context;
    const bool is_due = link->requests++ == link->fault_at;

    if (is_due && link->fault == LOSE_REQUEST) return SDB_IO;
    if (is_due && link->fault == EDIT_BOTH) {
        edit(B, "a0", "during");
        edit(A, "b0", "during");
    }
    OK(sdb_multileader_serve(copies[B].db, request, &link->reply));
    *out_reply = sdb_encoded_slice(&link->reply);
    if (is_due && link->fault == CUT_REPLY && out_reply->size-- == 0) *out_reply = text("x");
    return is_due && link->fault == LOSE_REPLY ? SDB_IO : SDB_OK;
}

START_TEST(a_fault_at_any_request_loses_no_edit)
{
    static const sdb_status outcomes[] = {SDB_IO, SDB_IO, SDB_INVALID, SDB_OK};
    struct faulty_link link = {.fault = (unsigned)_i};
    const sdb_endpoint remote = {.call = call_with_fault, .context = &link};

    OK(sdb_multileader_enable(&copies[A], KEYSPACE, SDB_POLICY_LAST_WRITER));
    sync_copies(A, B);
    for (;; link.fault_at++, link.requests = 0) {
        const char value[] = {(char)('A' + link.fault_at), '\0'};
        sdb_status status;

        fill(A, "a", 20, text(value));
        fill(B, "b", 20, text(value));
        edit(B, "a1", NULL);
        status = sdb_multileader_sync(&copies[A], &remote, KEYSPACE, NULL, NULL);
        if (link.requests <= link.fault_at) break;
        EXPECT(outcomes[_i], status);
        sync_copies(B, C);
        sync_copies(C, A);
        ck_assert_str_eq(state_of(C, "a0"), _i == EDIT_BOTH ? "during" : value);
        ck_assert_str_eq(state_of(C, "b0"), _i == EDIT_BOTH ? "during" : value);
        ck_assert_str_eq(state_of(C, "a1"), "-");
    }
    ck_assert_uint_ge(link.fault_at, 8);
    sdb_encoded_done(&link.reply);
}
END_TEST

/* The bytes also pin the format: a merge of a=1 and b=2, of which the second is then damaged. */
START_TEST(a_malformed_batch_changes_nothing)
{
    uint8_t request[] = {1, 3, 1, 5, 'n', 'o', 't', 'e', 's', 28, 27,
                         1, 'a', 9, 0, 1, 7, 1, 5, 0, 0, 1, '1',
                         1, 'b', 12, 1, 1, 7, 1, 5, 7, 2, 5, 0, 0, 1, '2'};
    static const uint8_t damage[][2] = {{0, 2}, {1, 9}, {2, 3}, {5, 0}, {26, 2}, {27, 0}, {28, 0},
                                        {32, 1}, {34, 2}, {36, 2}, {36, 0}};
    sdb_encoded reply = {0};

    OK(sdb_multileader_enable(&copies[A], KEYSPACE, SDB_POLICY_SIBLINGS));
    for (size_t size = 0; size < sizeof request; size++)
        EXPECT(SDB_INVALID,
               sdb_multileader_serve(copies[A].db, (sdb_slice){request, size}, &reply));
    const uint64_t before = checksum(copies[A].db, STATE_KEYSPACE);
    const sdb_slice whole = {request, sizeof request};

    for (size_t i = 0; i < sizeof damage / sizeof *damage; i++) {
        const uint8_t original = request[damage[i][0]];

        request[damage[i][0]] = damage[i][1];
        EXPECT(SDB_INVALID, sdb_multileader_serve(copies[A].db, whole, &reply));
        request[damage[i][0]] = original;
    }
    ck_assert_uint_eq(checksum(copies[A].db, STATE_KEYSPACE), before);
    ck_assert_uint_eq(checksum(copies[A].db, KEYSPACE), 0);
    OK(sdb_multileader_serve(copies[A].db, whole, &reply));
    ck_assert_str_eq(state_of(A, "b"), "2");
    /* A golden value: it changes only with STORE_FORMAT. */
    ck_assert_uint_eq(checksum(copies[A].db, STATE_KEYSPACE), UINT64_C(16939330973939785480));

    request[2] = SDB_POLICY_CRDT;
    OK(sdb_multileader_enable(&copies[B], KEYSPACE, SDB_POLICY_CRDT));
    EXPECT(SDB_INVALID, sdb_multileader_serve(copies[B].db, whole, &reply));
    ck_assert_uint_eq(checksum(copies[B].db, KEYSPACE), 0);
    sdb_encoded_done(&reply);
}
END_TEST

static sdb_status try_sync(int a, int b, const char *keyspace)
{
    return sdb_multileader_sync(&copies[a], &copies[b], keyspace, NULL, NULL);
}

START_TEST(limits_and_mistakes_are_reported_and_can_be_corrected)
{
    static char large[SDB_MULTILEADER_VALUE_MAX + 1];
    const sdb_slice long_key = {large, SDB_VERSIONED_KEY_MAX + 1};

    EXPECT(SDB_NOTFOUND, try_sync(A, B, KEYSPACE));
    EXPECT(SDB_DENIED, try_sync(A, B, "sdb/tokens"));
    OK(sdb_multileader_enable(&copies[A], KEYSPACE, SDB_POLICY_UNSET));
    OK(sdb_multileader_enable(&copies[C], KEYSPACE, SDB_POLICY_CRDT));
    EXPECT(SDB_INVALID, try_sync(A, C, KEYSPACE));
    fill(A, "big", 1, (sdb_slice){large, sizeof large});
    EXPECT(SDB_LIMIT, try_sync(A, B, KEYSPACE));
    ck_assert(strstr(sdb_errmsg(), "big0"));
    edit(A, "big0", "small");
    OK(sdb_put(NULL, data_of(A), long_key, text("")));
    EXPECT(SDB_LIMIT, try_sync(A, B, KEYSPACE));
    OK(sdb_del(NULL, data_of(A), long_key));
    OK(sdb_put(NULL, data_of(A), (sdb_slice){large, SDB_VERSIONED_KEY_MAX}, text("")));
    sync_copies(A, B);
    OK(sdb_keyspace_drop(data_of(B)));
    EXPECT(SDB_NOTFOUND, try_sync(A, B, KEYSPACE));
    OK(sdb_multileader_disable(&copies[B], KEYSPACE));
    ck_assert_uint_eq(sync_copies(A, B).updated_b, 2);
    OK(sdb_multileader_disable(&copies[B], KEYSPACE));
    edit(B, "k", "untracked");
}
END_TEST

static void *limited_resize(void *left, void *memory, size_t size)
{
    if (size) return --*(long *)left == 0 ? NULL : realloc(memory, size);
    free(memory);
    return NULL;
}

START_TEST(a_sync_without_memory_fails_cleanly)
{
    long left = 0;
    const sdb_allocator allocator = {limited_resize, &left};
    const sdb_options options = {.size = sizeof options, .allocator = &allocator,
                                 .flags = SDB_OPEN_NO_THREADS, .cache_bytes = 1 << 20};
    bool has_failed = true;

    edit(B, "k", "b");
    for (long limit = 1; has_failed; limit += suite_count(3, 1)) {
        sdb_endpoint local = {0};
        sdb_status status;

        OK(sdb_open(":memory:", &options, &local.db));
        OK(sdb_multileader_enable(&local, KEYSPACE, SDB_POLICY_UNSET));
        left = limit;
        status = sdb_multileader_sync(&local, &copies[B], KEYSPACE, NULL, NULL);
        has_failed = left <= 0;
        left = 0;
        if (status == SDB_NOMEM)
            status = sdb_multileader_sync(&local, &copies[B], KEYSPACE, NULL, NULL);
        if (status != SDB_IO) { /* a failure while a commit is applied ends the handle */
            OK(status);
            ck_assert_uint_eq(checksum(local.db, KEYSPACE), checksum(copies[B].db, KEYSPACE));
        }
        (void)sdb_close(local.db);
    }
}
END_TEST

static atomic_bool writer_must_stop;

static void *write_hot_key(void *value)
{
    for (unsigned i = 0; !i || !writer_must_stop; i++) {
        (void)snprintf(value, 16, "%u", i);
        edit(A, "hot", value);
        sdb__clock_sleep_ns(200000);
    }
    return NULL;
}

START_TEST(a_busy_key_neither_starves_a_sync_nor_conflicts_with_itself)
{
    pthread_t writer;
    char last[16];

    OK(sdb_multileader_enable(&copies[A], KEYSPACE, SDB_POLICY_SIBLINGS));
    ck_assert_int_eq(pthread_create(&writer, NULL, write_hot_key, last), 0);
    for (unsigned i = 0; i < suite_counts(4, 12, 100); i++) {
        fill(A, "k", 300, text("value"));
        OK(try_sync(i % 2, !(i % 2), KEYSPACE));
    }
    writer_must_stop = true;
    ck_assert_int_eq(pthread_join(writer, NULL), 0);
    ck_assert_uint_eq(sync_copies(A, B).conflicts, 0);
    ck_assert_str_eq(state_of(B, "hot"), last);
}
END_TEST

void add_fault_cases(Suite *suite)
{
    TCase *faults = add_sync_case(suite, "faults");

    tcase_add_test(faults, a_busy_key_neither_starves_a_sync_nor_conflicts_with_itself);
    if (suite_is_quick_tsan()) return;
    tcase_add_loop_test(faults, a_fault_at_any_request_loses_no_edit, 0, FAULT_KINDS);
    tcase_add_test(faults, a_malformed_batch_changes_nothing);
    tcase_add_test(faults, limits_and_mistakes_are_reported_and_can_be_corrected);
    tcase_add_test(faults, a_sync_without_memory_fails_cleanly);
}
