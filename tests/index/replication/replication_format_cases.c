/* SPDX-License-Identifier: Apache-2.0 */
/* replication_format_cases.c: a database uses only the formats that its readers have confirmed. */
#include <stdio.h>

#include "engine/pager/map.h"
#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/txn_features.h"
#include "index/kv/read/read.h"
#include "index/kv/replication/replication_entry.h"
#include "index/kv/replication/replication_state.h"
#include "tests/index/replication/replication_fixture.h"

/* This process stands in for the next release, which has added NEW_FEATURE. */
enum { PREVIOUS = FORMAT_LEVEL_CURRENT, NEXT = FORMAT_LEVEL_END };
enum { NEW_FEATURE = FEATURE_SQL_STANDARD };

static struct group g;

static void limit_to(enum format_readers readers, unsigned level)
{
    sdb__db_set_format_limit(g.leader->db, readers, &(struct format_limit){level, "member seven"});
}

static void set_up(void)
{
    sdb__format_level_set_next(NEW_FEATURE);
    sdb__format_level_set_own(NEXT);
    group_open(&g);
    limit_to(READERS_MEMBERS, PREVIOUS);
    ck_assert_str_eq(sql_rows(g.leader->sql, "CREATE TABLE t(a, b)"), "");
}

static void tear_down(void)
{
    sdb__format_level_set_next(0);
    sdb__format_level_set_own(FORMAT_LEVEL_CURRENT);
    group_close(&g);
}

static bool file_has(const struct member *m, uint32_t feature)
{
    return sdb__pager_superblock(m->db->pager)->features & feature;
}

static bool last_entry_states(uint32_t feature)
{
    struct entry_head head;
    struct bytes payload;

    OK(sdb__entry_parse(g.log[g.last_index].bytes, &head, &payload));
    return head.features & feature;
}

static const char *const new_statements[] = {
    "CREATE TABLE n(a INT[]) STRICT", "CREATE MATERIALIZED VIEW n AS SELECT count(*) FROM t"};

START_TEST(a_new_format_waits_for_the_oldest_reader)
{
    sdb_sql *sql = g.leader->sql;

    BALKS(new_statements[_i], "member seven has not confirmed it");
    DO("INSERT INTO t VALUES (1, 2)");
    ck_assert(!file_has(g.leader, NEW_FEATURE) && !last_entry_states(NEW_FEATURE));
    limit_to(READERS_MEMBERS, NEXT);
    DO(new_statements[_i]);
    member_apply(g.follower);
    ck_assert(file_has(g.follower, NEW_FEATURE));
}
END_TEST

/* _i: a level that is unconfirmed, or was stored for a release that is now refused. */
START_TEST(no_reader_holds_back_a_format_of_the_oldest_level)
{
    sdb__format_level_set_next(0);
    limit_to(READERS_MEMBERS, (unsigned)_i);
    limit_to(READERS_REPLICAS, (unsigned)_i);
    ck_assert_uint_eq(sdb__db_format_version(g.leader->db).level, FORMAT_LEVEL_OLDEST);
    OK(sdb__db_need_feature(g.leader->db, FEATURE_SQL_TYPES | FEATURE_SQL_STANDARD |
                                              FEATURE_SQL_CHUNKS | FEATURE_SQL_RECORDED_RESULTS));
    kv_put_text(kv_keyspace(g.leader->db, "data"), "key", "value");
    member_apply(g.follower);
    ck_assert(file_has(g.follower, FEATURE_SQL_RECORDED_RESULTS));
}
END_TEST

START_TEST(a_follower_refuses_an_entry_above_its_level)
{
    member_apply(g.follower);
    limit_to(READERS_MEMBERS, NEXT);
    const uint64_t index = g.last_index + 1;

    OK(sdb__db_need_feature(g.leader->db, NEW_FEATURE));
    ck_assert_str_eq(sql_rows(g.leader->sql, "INSERT INTO t VALUES (1, 2)"), "");
    sdb__format_level_set_own(PREVIOUS);
    IS(sdb_replication_apply(g.follower->replication, (sdb_position){g.log[index].term, index},
                             g.log[index].bytes), SDB_INVALID);
    ck_assert(!file_has(g.follower, NEW_FEATURE));
}
END_TEST

START_TEST(large_values_reach_a_follower_in_chunks)
{
    sdb_sql *sql = g.leader->sql;

    DO("INSERT INTO t VALUES (1, hex(zeroblob(10000))); UPDATE t SET a = 3; UPDATE t SET a = 2");
    member_apply(g.follower);
    ck_assert(file_has(g.follower, FEATURE_SQL_CHUNKS));
    ck_assert_ptr_nonnull(sdb__keyspace_by_name(g.follower->db, "sql/t/1+chunks"));
    sql = g.follower->sql;
    GIVES("SELECT a, b = hex(zeroblob(10000)) FROM t", "2|1");
}
END_TEST

START_TEST(an_index_on_a_view_reaches_a_follower)
{
    sdb_sql *sql = g.leader->sql;

    limit_to(READERS_MEMBERS, NEXT);
    DO("CREATE MATERIALIZED VIEW v AS SELECT a, sum(b) s FROM t GROUP BY a");
    DO("CREATE INDEX i ON v(s); INSERT INTO t VALUES (1, 5), (2, 3)");
    member_apply(g.follower);
    ck_assert(file_has(g.follower, FEATURE_SQL_3_54));
    sql = g.follower->sql;
    GIVES("SELECT a FROM v INDEXED BY i; PRAGMA quick_check", "2;1;ok");
}
END_TEST

START_TEST(a_level_in_use_stays_usable_and_is_stated_after_a_restart)
{
    sdb__format_level_set_next(NEW_FEATURE | FEATURE_SQL_SHAPES);
    limit_to(READERS_MEMBERS, NEXT);
    limit_to(READERS_REPLICAS, FORMAT_LEVEL_UNKNOWN);
    ck_assert(!sdb__db_may_use_feature(g.leader->db, FEATURE_SQL_SHAPES));
    ck_assert(sdb__db_may_use_feature(g.leader->db, FEATURE_SQL_ENGINES));
    limit_to(READERS_REPLICAS, NEXT);
    ck_assert_str_eq(sql_rows(g.leader->sql, new_statements[0]), "");
    member_apply(g.follower);
    member_close(g.follower);
    member_open(g.follower);
    group_switch(&g);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_UNKNOWN);
    ck_assert(sdb__db_may_use_feature(g.leader->db, FEATURE_SQL_SHAPES));
    ck_assert_str_eq(sql_rows(g.leader->sql, "INSERT INTO t VALUES (1, 2)"), "");
    ck_assert(last_entry_states(NEW_FEATURE));
}
END_TEST

static sdb_txn *begin_with_new_feature(void)
{
    sdb_keyspace *data = kv_keyspace(g.leader->db, "data");
    sdb_txn *txn = kv_begin(g.leader->db, SDB_TXN_WRITE);

    OK(sdb__txn_need_feature(txn, NEW_FEATURE));
    OK(sdb_put(txn, data, TEXT("key"), TEXT("value")));
    return txn;
}

START_TEST(a_format_is_in_use_only_from_its_commit)
{
    sdb_sql *sql = g.leader->sql;

    limit_to(READERS_MEMBERS, NEXT);
    sdb_txn_abort(begin_with_new_feature());
    DO("INSERT INTO t VALUES (1, 2)");
    ck_assert(!last_entry_states(NEW_FEATURE));
    sdb_txn *txn = begin_with_new_feature();

    limit_to(READERS_REPLICAS, PREVIOUS);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    DO("INSERT INTO t VALUES (3, 4)");
    member_apply(g.follower);
    ck_assert(!file_has(g.follower, NEW_FEATURE));
    limit_to(READERS_REPLICAS, NEXT);
    OK(sdb_txn_commit(begin_with_new_feature()));
    member_apply(g.follower);
    ck_assert(file_has(g.follower, NEW_FEATURE));
    kv_expect(kv_keyspace(g.follower->db, "data"), "key", "value");
}
END_TEST

static bool is_value_compressed(const struct member *m, const char *key)
{
    struct stored_value stored;
    struct extent extent;

    OK(sdb__read_unless_large(kv_keyspace(m->db, "z"), bytes_of(kv_slice(key)), 0, NULL, &stored));
    OK(sdb__pager_extent_find(m->db->pager, stored.extent_id, stored.size, &extent));
    return place_is_packed_extent(extent.place);
}

START_TEST(every_member_compresses_from_the_first_value_that_shrinks)
{
    const sdb_keyspace_options how = {.size = sizeof how, .compression = SDB_COMPRESSION_LZ4};
    static uint8_t zeros[20000], random[20000];
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_make(g.leader->db, "z", &how, &keyspace));
    kv_fill(random, sizeof random, 0);
    OK(sdb_put(NULL, keyspace, TEXT("random"), (sdb_slice){random, sizeof random}));
    ck_assert(!file_has(g.leader, FEATURE_COMPRESSED_VALUES));
    OK(sdb_put(NULL, keyspace, TEXT("late"), (sdb_slice){zeros, sizeof zeros}));
    member_apply(g.follower);
    ck_assert(file_has(g.follower, FEATURE_COMPRESSED_VALUES));
    ck_assert(is_value_compressed(g.leader, "late") && is_value_compressed(g.follower, "late"));
    member_close(g.follower);
    member_open(g.follower);
    group_switch(&g);
    ck_assert(g.leader->db->needed_features & FEATURE_COMPRESSED_VALUES);
}
END_TEST

START_TEST(a_refused_write_does_not_mark_a_follower)
{
    sdb_sql *sql = g.follower->sql;

    member_apply(g.follower);
    BALKS(new_statements[0], "not the leader");
    ck_assert_int_eq(sdb__db_need_feature(g.follower->db, NEW_FEATURE), SDB_READONLY);
    ck_assert(!file_has(g.follower, NEW_FEATURE));
}
END_TEST

START_TEST(a_format_that_was_not_committed_ends_with_the_term)
{
    struct member *first = g.leader;

    member_apply(g.follower);
    limit_to(READERS_MEMBERS, NEXT);
    OK(sdb__db_need_feature(first->db, NEW_FEATURE));
    ck_assert_uint_eq(sdb__db_format_level_in_use(first->db), NEXT);
    group_switch(&g);
    group_switch(&g);
    ck_assert_ptr_eq(g.leader, first);
    kv_put_text(kv_keyspace(first->db, "data"), "key", "value");
    ck_assert(!last_entry_states(NEW_FEATURE));
    ck_assert(!file_has(first, NEW_FEATURE));
    OK(sdb__db_need_feature(first->db, NEW_FEATURE));
    kv_put_text(kv_keyspace(first->db, "data"), "key", "other");
    ck_assert(file_has(first, NEW_FEATURE));
}
END_TEST

static void lose_and_regain_the_term(void)
{
    group_switch(&g);
    group_switch(&g);
}

/* Replaces the leader by a member with a shared file, and returns a guest of it. */
static sdb_db *lead_with_guest(struct member *owner, const char *path)
{
    sdb_replication_options replication = g.leader->replication->options;
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *guest;

    options.flags = SDB_OPEN_SHARED;
    replication.context = owner;
    OK(sdb_open(path, &options, &owner->db));
    OK(sdb_replication_open(owner->db, &replication, &owner->replication));
    g.follower = owner;
    group_switch(&g);
    OK(sdb_open(path, &options, &guest));
    return guest;
}

/* _i: whether its first request finds no majority. */
START_TEST(a_format_that_a_guest_was_granted_outlasts_the_term)
{
    struct member owner = {.group = &g};
    struct kv_folder folder;

    kv_folder_make(&folder);
    sdb_db *guest = lead_with_guest(&owner, kv_in(&folder, "db"));
    sdb_keyspace *data = kv_keyspace(guest, "data");

    g.has_no_quorum = _i;
    IS(sdb__db_need_feature(guest, NEW_FEATURE), _i ? SDB_BUSY : SDB_OK);
    g.has_no_quorum = false;
    member_apply(&owner);
    const uint64_t last_index = g.last_index;

    OK(sdb__db_need_feature(guest, NEW_FEATURE));
    ck_assert_uint_eq(g.last_index, last_index);
    lose_and_regain_the_term();
    kv_put_text(data, "key", "value");
    member_apply(g.follower);
    ck_assert(last_entry_states(NEW_FEATURE));
    ck_assert(file_has(g.follower, NEW_FEATURE));
    OK(sdb_close(guest));
    member_close(&owner);
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(a_grant_does_not_conflict_with_the_transaction_that_needs_it)
{
    struct member owner = {.group = &g};
    struct kv_folder folder;
    sdb_sql *sql;

    kv_folder_make(&folder);
    sdb_db *guest = lead_with_guest(&owner, kv_in(&folder, "db"));

    OK(sdb_sql_open(guest, NULL, &sql));
    DO("BEGIN; INSERT INTO t VALUES (1, 2); CREATE INDEX i ON t(a)");
    DO(new_statements[0]);
    DO("COMMIT");
    member_apply(g.follower);
    ck_assert_str_eq(sql_rows(g.follower->sql, "SELECT b FROM t; SELECT * FROM n"), "2");
    sdb_sql_close(sql);
    OK(sdb_close(guest));
    member_close(&owner);
    kv_folder_remove(&folder);
}
END_TEST

static void expect_commit(void *context, sdb_status status)
{
    (void)context;
    OK(status);
}

START_TEST(an_append_that_waits_into_a_new_term_sends_the_whole_value)
{
    static const char large[20 * KIB];
    sdb_db *db = g.leader->db;
    sdb_keyspace *data = kv_keyspace(db, "data");
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

    db->options.flags |= SDB_OPEN_REPLICATE_APPENDS;
    OK(sdb_put(txn, data, TEXT("key"), (sdb_slice){large, sizeof large}));
    IS(sdb_txn_commit_async(txn, expect_commit, NULL), SDB_END);
    const uint64_t last_index = g.last_index;

    g.leader->replication->options.pending_max_bytes = 1; /* so that the append waits */
    g.meanwhile = lose_and_regain_the_term;
    OK(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("key"), TEXT("more")));
    ck_assert(!file_has(g.leader, FEATURE_REPLICATED_APPENDS));
    ck_assert_uint_gt(g.last_index - last_index, sizeof large / KIB); /* entries have 1 KiB */
}
END_TEST

TCase *format_cases(void)
{
    TCase *cases = tcase_create("formats");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, a_new_format_waits_for_the_oldest_reader, 0,
                        sizeof new_statements / sizeof *new_statements);
    tcase_add_loop_test(cases, no_reader_holds_back_a_format_of_the_oldest_level, 0,
                        FORMAT_LEVEL_OLDEST);
    tcase_add_test(cases, a_follower_refuses_an_entry_above_its_level);
    tcase_add_test(cases, large_values_reach_a_follower_in_chunks);
    tcase_add_test(cases, an_index_on_a_view_reaches_a_follower);
    tcase_add_test(cases, a_level_in_use_stays_usable_and_is_stated_after_a_restart);
    tcase_add_test(cases, a_format_is_in_use_only_from_its_commit);
    tcase_add_test(cases, every_member_compresses_from_the_first_value_that_shrinks);
    tcase_add_test(cases, a_refused_write_does_not_mark_a_follower);
    tcase_add_test(cases, a_format_that_was_not_committed_ends_with_the_term);
    tcase_add_loop_test(cases, a_format_that_a_guest_was_granted_outlasts_the_term, 0, 2);
    tcase_add_test(cases, a_grant_does_not_conflict_with_the_transaction_that_needs_it);
    tcase_add_test(cases, an_append_that_waits_into_a_new_term_sends_the_whole_value);
    return cases;
}
