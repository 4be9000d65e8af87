/* SPDX-License-Identifier: Apache-2.0 */
/* replication_format_cases.c: a database uses only the formats that its readers have confirmed. */
#include <stdio.h>

#include "engine/pager/map.h"
#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "index/kv/read/read.h"
#include "index/kv/replication/replication_entry.h"
#include "index/kv/replication/replication_probe.h"
#include "index/kv/replication/replication_state.h"
#include "tests/index/replication/replication_fixture.h"

static struct group g;

static void limit_to(enum format_readers readers, unsigned level)
{
    sdb__db_set_format_limit(g.leader->db, readers, &(struct format_limit){level, "member seven"});
}

static void set_up(void)
{
    group_open(&g);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_3);
    ck_assert_str_eq(sql_rows(g.leader->sql, "CREATE TABLE t(a, b); CREATE TABLE u(a, b); "
                                             "CREATE TABLE e(v VECTOR(2)) STRICT"), "");
}

static void tear_down(void)
{
    sdb__format_level_set_own(FORMAT_LEVEL_CURRENT);
    group_close(&g);
}

static unsigned level_of_file(const struct member *m)
{
    return sdb__format_level_of(sdb__pager_superblock(m->db->pager)->features);
}

static unsigned level_of_last_entry(void)
{
    struct entry_head head;
    struct bytes payload;

    OK(sdb__entry_parse(g.log[g.last_index].bytes, &head, &payload));
    return sdb__format_level_of(head.features);
}

static const char *const new_statements[] = {
    "CREATE TABLE n(a INT[]) STRICT",
    "CREATE TABLE n(a DATE) TYPED, UNCHECKED",
    "CREATE TABLE n(a DEFAULT '1'::INT)",
    "CREATE MATERIALIZED VIEW n AS SELECT count(*) FROM t",
    "CREATE VIEW n AS SELECT a FROM t UNION BY NAME SELECT b FROM u",
    "CREATE VIEW n AS SELECT * FROM t PIVOT (count(*) FOR a IN (1, 2))",
    "CREATE VIEW n AS SELECT {x: a} FROM t",
    "CREATE VIEW n AS SELECT v <=> '[1, 2]' FROM e",
    "CREATE TRIGGER n AFTER INSERT ON t BEGIN TRUNCATE u; END",
    "CREATE TRIGGER n AFTER INSERT ON t BEGIN DELETE FROM u USING e; END",
    "CREATE TRIGGER n AFTER INSERT ON t BEGIN UPDATE u SET a = DEFAULT; END"};

START_TEST(a_new_format_waits_for_the_oldest_reader)
{
    sdb_sql *sql = g.leader->sql;

    BALKS(new_statements[_i], "member seven has confirmed only that of 0.3.0");
    DO("INSERT INTO t VALUES (1, 2)");
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_4);
    ck_assert_uint_lt(level_of_last_entry(), FORMAT_LEVEL_0_4);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    DO(new_statements[_i]);
    member_apply(g.follower);
    ck_assert_uint_eq(level_of_file(g.follower), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(what_the_old_release_accepted_keeps_its_form)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE VIEW words AS SELECT a::INT AS pivot, b AS truncate FROM t JOIN u USING (a, b); "
       "CREATE TABLE early AS SELECT DATE '2026-01-01' AS day");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'early'",
          "CREATE TABLE early(day DATE) TYPED");
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_4);
    sdb__db_set_format_limit(g.leader->db, READERS_MEMBERS, NULL);
    DO("CREATE TABLE later AS SELECT DATE '2026-01-01' AS day");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'later'",
          "CREATE TABLE later(day DATE) TYPED, UNCHECKED");
    ck_assert_uint_eq(level_of_file(g.leader), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(large_values_stay_in_their_rows_until_all_members_are_new)
{
    sdb_sql *sql = g.leader->sql;

    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    DO("INSERT INTO t VALUES (1, hex(zeroblob(10000)))");
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_5);
    ck_assert_ptr_null(sdb__keyspace_by_name(g.leader->db, "sql/t/1+chunks"));
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_5);
    DO("UPDATE t SET a = 2");
    member_apply(g.follower);
    ck_assert_uint_eq(level_of_file(g.follower), FORMAT_LEVEL_0_5);
    ck_assert_ptr_null(sdb__keyspace_by_name(g.follower->db, "sql/t/1+chunks")); /* the bit first */
    DO("UPDATE t SET a = 3; UPDATE t SET a = 2");
    member_apply(g.follower);
    ck_assert_ptr_nonnull(sdb__keyspace_by_name(g.follower->db, "sql/t/1+chunks"));
    sql = g.follower->sql;
    GIVES("SELECT a, b = hex(zeroblob(10000)) FROM t", "2|1");
}
END_TEST

START_TEST(an_index_on_a_view_waits_until_all_members_are_new)
{
    sdb_sql *sql = g.leader->sql;

    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    DO("CREATE MATERIALIZED VIEW v AS SELECT a, sum(b) s FROM t GROUP BY a");
    BALKS("CREATE INDEX i ON v(s)", "has confirmed only that of 0.4.0");
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_5);
    DO("CREATE INDEX i ON v(s); INSERT INTO t VALUES (1, 5), (2, 3)");
    member_apply(g.follower);
    ck_assert_uint_eq(level_of_file(g.follower), FORMAT_LEVEL_0_5);
    sql = g.follower->sql;
    GIVES("SELECT a FROM v INDEXED BY i; PRAGMA quick_check", "2;1;ok");
}
END_TEST

START_TEST(timestamp_keys_keep_the_old_form_until_all_members_are_new)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE k(at TIMESTAMP PRIMARY KEY, active BOOLEAN, s TEXT) STRICT;"
       "CREATE INDEX recent ON k(s, at) WHERE active = 1;"
       "INSERT INTO k VALUES ('2026-01-01 10:00:00.0', 1, 'a'); ALTER TABLE k RENAME s TO name;"
       "ALTER TABLE k ALTER name TYPE ANY; REINDEX");
    BALKS("INSERT INTO k VALUES ('2026-01-01 10:00:00', 1, 'b')", "UNIQUE constraint failed");
    BALKS("CREATE INDEX changed ON k(nullif(at, substr(at, 1, 19)))", "member seven");
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_4);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    DO("REINDEX");
    ck_assert_uint_eq(level_of_file(g.leader), FORMAT_LEVEL_0_4);
    GIVES("SELECT name FROM k WHERE at = '2026-01-01 10:00:00'; PRAGMA integrity_check", "a;ok");
}
END_TEST

#define TEN "'2026-01-01 10:00:00"

START_TEST(old_comparisons_in_indexes_are_maintained_until_all_members_are_new)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE k(n INT, at TIMESTAMP, fin TIMESTAMP, flag BOOLEAN, s TEXT) STRICT;"
       "INSERT INTO k VALUES (1, " TEN ".000', " TEN ".500', TRUE, 'a');"
       "CREATE UNIQUE INDEX later ON k(max(at, fin));"
       "CREATE INDEX listed ON k(n) WHERE trim(s) IN (flag, NULL) OR s = 'b';"
       "INSERT INTO k VALUES (2, " TEN ".70', " TEN ".70', TRUE, 'b'), (3, NULL, NULL, 0, 'b');"
       "UPDATE k SET fin = " TEN ".9' WHERE n = 2; DELETE FROM k WHERE n = 3");
    BALKS("INSERT INTO k(at, fin) VALUES (" TEN "', " TEN ".5')", "UNIQUE constraint failed");
    BALKS("INSERT INTO k(at, fin) VALUES (" TEN ".1', " TEN ".10')", "index \"later\": this needs");
    BALKS("UPDATE k SET s = '1.0'", "index \"listed\"");
    BALKS("UPDATE k SET s = '1.0'", "member seven");
    BALKS("CREATE INDEX spelled ON k(coalesce(replace(at, ' ', 'T'), at) < fin)", "member seven");
    member_apply(g.follower);
    ck_assert_uint_lt(level_of_file(g.follower), FORMAT_LEVEL_0_4);
    /* A stale index is read only if it has exactly the entries of the table's rows. */
    for (int i = 0; i < 2; i++) {
        const char *query = i ? "SELECT n FROM k WHERE max(at, fin) = " TEN ".9'"
                              : "SELECT n FROM k WHERE n > 0 AND "
                                "(trim(s) IN (flag, NULL) OR s = 'b')";
        char explain[160];

        GIVES(query, "2");
        (void)snprintf(explain, sizeof explain, "EXPLAIN QUERY PLAN %s", query);
        ck_assert_ptr_nonnull(strstr(sql_rows(sql, explain), i ? "later" : "listed"));
    }
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    GIVES("UPDATE k SET s = '1.0'; PRAGMA integrity_check", "ok");
    ck_assert_uint_eq(level_of_file(g.leader), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(old_comparisons_in_generated_columns_are_maintained_too)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE k(at TIMESTAMP, fin TIMESTAMP, g TIMESTAMP AS (nullif(fin, at))) STRICT;"
       "INSERT INTO k VALUES (" TEN ".0', " TEN ".0'), (" TEN "', " TEN ".50');"
       "CREATE INDEX by_g ON k(g); UPDATE k SET fin = " TEN ".60' WHERE g IS NOT NULL;"
       "DELETE FROM k WHERE g IS NULL");
    BALKS("UPDATE k SET at = " TEN ".6'", "generated column of table \"k\": this needs");
    GIVES("SELECT g FROM k", "2026-01-01 10:00:00.60");
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_4);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    GIVES("UPDATE k SET at = " TEN ".6'; SELECT g IS NULL FROM k; PRAGMA integrity_check", "1;ok");
}
END_TEST

START_TEST(definitions_that_only_resemble_corrected_ones_need_no_new_format)
{
    sdb_sql *sql = g.leader->sql;

    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    DO("CREATE TABLE cpu(at TIMESTAMP, fin TIMESTAMP, v REAL, used INT) STRICT;"
       "CREATE INDEX spare ON cpu(at) WHERE v - used > 0; CREATE MATERIALIZED VIEW hourly AS "
       "SELECT time_bucket('1h', at) AS hour, avg(v) FROM cpu WHERE v >= 0 GROUP BY hour;"
       "CREATE MATERIALIZED VIEW plain AS SELECT time_bucket('1h', a) AS hour, count(*) FROM t "
       "WHERE b > 0 GROUP BY hour HAVING hour > '2020-01-01';"
       "INSERT INTO cpu VALUES (" TEN "', NULL, 3, 1)");
    GIVES("SELECT * FROM hourly; PRAGMA integrity_check", "2026-01-01 10:00:00|3.0;ok");
    BALKS("CREATE INDEX late ON cpu(v) WHERE fin - at > 0", "member seven");
    BALKS("CREATE MATERIALIZED VIEW early AS SELECT time_bucket('1h', a) AS hour, count(*) FROM t "
          "WHERE hour <= '2024-01-31' GROUP BY hour", "member seven");
    ck_assert_uint_eq(level_of_file(g.leader), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(reindex_names_the_old_member_or_waits_for_it)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE k(at TIMESTAMP, fin TIMESTAMP) STRICT; CREATE INDEX later ON k(max(at, fin));"
       "CREATE TABLE s(at TIMESTAMP PRIMARY KEY) STRICT; INSERT INTO s VALUES (" TEN ".500')");
    BALKS("REINDEX", "member seven");
    DO("REINDEX s");
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(a_level_in_use_stays_usable_and_is_stated_after_a_restart)
{
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
    limit_to(READERS_REPLICAS, FORMAT_LEVEL_UNKNOWN);
    ck_assert(!sdb__db_may_use_feature(g.leader->db, FEATURE_SQL_TYPES));
    ck_assert(sdb__db_may_use_feature(g.leader->db, FEATURE_SQL_ENGINES));
    limit_to(READERS_REPLICAS, FORMAT_LEVEL_0_4);
    ck_assert_str_eq(sql_rows(g.leader->sql, new_statements[0]), "");
    member_apply(g.follower);
    member_close(g.follower);
    member_open(g.follower);
    group_switch(&g);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_UNKNOWN);
    ck_assert(sdb__db_may_use_feature(g.leader->db, FEATURE_SQL_TIME_KEYS));
    ck_assert_str_eq(sql_rows(g.leader->sql, "INSERT INTO t VALUES (1, 2)"), "");
    ck_assert_uint_eq(level_of_last_entry(), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(a_format_is_in_use_only_from_its_commit)
{
    sdb_sql *sql = g.leader->sql;

    limit_to(READERS_MEMBERS, FORMAT_LEVEL_CURRENT);
    DO("BEGIN; INSERT INTO t VALUES (1, zeroblob(5000)); ROLLBACK; INSERT INTO u VALUES (1, 2)");
    ck_assert_uint_lt(level_of_last_entry(), FORMAT_LEVEL_0_5);
    ck_assert_ptr_null(sdb__keyspace_by_name(g.leader->db, "sql/t/1+chunks"));
    DO("BEGIN; INSERT INTO t VALUES (1, zeroblob(5000))");
    limit_to(READERS_REPLICAS, FORMAT_LEVEL_0_4);
    BALKS("COMMIT", "CONFLICT");
    DO("INSERT INTO t VALUES (1, zeroblob(5000))");
    member_apply(g.follower);
    ck_assert_uint_lt(level_of_file(g.follower), FORMAT_LEVEL_0_5);
    limit_to(READERS_REPLICAS, FORMAT_LEVEL_CURRENT);
    DO("INSERT INTO t VALUES (2, zeroblob(5000))");
    member_apply(g.follower);
    ck_assert_uint_eq(level_of_file(g.follower), FORMAT_LEVEL_0_5);
    ck_assert_str_eq(sql_rows(g.follower->sql, "SELECT length(b) FROM t"), "5000;5000");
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

START_TEST(large_values_stay_uncompressed_until_all_members_are_new)
{
    const sdb_keyspace_options how = {.size = sizeof how, .compression = SDB_COMPRESSION_LZ4};
    static uint8_t zeros[20000], random[20000];
    sdb_keyspace *keyspace;

    limit_to(_i ? READERS_REPLICAS : READERS_MEMBERS, FORMAT_LEVEL_0_5);
    if (_i) limit_to(READERS_MEMBERS, FORMAT_LEVEL_CURRENT);
    OK(sdb_keyspace_make(g.leader->db, "z", &how, &keyspace));
    OK(sdb_put(NULL, keyspace, TEXT("early"), (sdb_slice){zeros, sizeof zeros}));
    member_apply(g.follower);
    ck_assert(!is_value_compressed(g.leader, "early") && !is_value_compressed(g.follower, "early"));
    limit_to(_i ? READERS_REPLICAS : READERS_MEMBERS, FORMAT_LEVEL_CURRENT);
    kv_fill(random, sizeof random, 0);
    OK(sdb_put(NULL, keyspace, TEXT("random"), (sdb_slice){random, sizeof random}));
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_6);
    OK(sdb_put(NULL, keyspace, TEXT("late"), (sdb_slice){zeros, sizeof zeros}));
    member_apply(g.follower);
    ck_assert_uint_eq(level_of_file(g.follower), FORMAT_LEVEL_0_6);
    ck_assert(is_value_compressed(g.leader, "late") && is_value_compressed(g.follower, "late"));
    member_close(g.follower);
    member_open(g.follower);
    group_switch(&g);
    ck_assert_uint_eq(sdb__db_format_level_in_use(g.leader->db), FORMAT_LEVEL_0_6);
}
END_TEST

START_TEST(a_refused_write_does_not_mark_a_follower)
{
    sdb_sql *sql = g.follower->sql;

    member_apply(g.follower);
    BALKS(new_statements[0], "not the leader");
    ck_assert_int_eq(sdb__db_need_feature(g.follower->db, FEATURE_SQL_STANDARD), SDB_READONLY);
    ck_assert_uint_lt(level_of_file(g.follower), FORMAT_LEVEL_0_4);
}
END_TEST

START_TEST(a_format_that_was_not_committed_ends_with_the_term)
{
    struct member *first = g.leader;

    member_apply(g.follower);
    limit_to(READERS_MEMBERS, FORMAT_LEVEL_CURRENT);
    OK(sdb__db_need_feature(first->db, FEATURE_SQL_STANDARD));
    ck_assert_uint_eq(sdb__db_format_level_in_use(first->db), FORMAT_LEVEL_0_4);
    group_switch(&g);
    group_switch(&g);
    ck_assert_ptr_eq(g.leader, first);
    kv_put_text(kv_keyspace(first->db, "data"), "key", "value");
    ck_assert_uint_lt(level_of_last_entry(), FORMAT_LEVEL_0_4);
    ck_assert_uint_lt(level_of_file(first), FORMAT_LEVEL_0_4);
    OK(sdb__db_need_feature(first->db, FEATURE_SQL_STANDARD));
    kv_put_text(kv_keyspace(first->db, "data"), "key", "other");
    ck_assert_uint_eq(level_of_file(first), FORMAT_LEVEL_0_4);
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
    IS(sdb__db_need_feature(guest, FEATURE_SQL_STANDARD), _i ? SDB_BUSY : SDB_OK);
    g.has_no_quorum = false;
    member_apply(&owner);
    const uint64_t last_index = g.last_index;

    OK(sdb__db_need_feature(guest, FEATURE_SQL_STANDARD));
    ck_assert_uint_eq(g.last_index, last_index);
    lose_and_regain_the_term();
    kv_put_text(data, "key", "value");
    member_apply(g.follower);
    ck_assert_uint_eq(level_of_last_entry(), FORMAT_LEVEL_0_4);
    ck_assert_uint_eq(level_of_file(g.follower), FORMAT_LEVEL_0_4);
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

    limit_to(READERS_MEMBERS, FORMAT_LEVEL_CURRENT);
    db->options.flags |= SDB_OPEN_REPLICATE_APPENDS;
    OK(sdb_put(txn, data, TEXT("key"), (sdb_slice){large, sizeof large}));
    IS(sdb_txn_commit_async(txn, expect_commit, NULL), SDB_END);
    const uint64_t last_index = g.last_index;

    g.leader->replication->options.pending_max_bytes = 1; /* so that the append waits */
    g.meanwhile = lose_and_regain_the_term;
    OK(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("key"), TEXT("more")));
    ck_assert_uint_lt(level_of_file(g.leader), FORMAT_LEVEL_0_5);
    ck_assert_uint_gt(g.last_index - last_index, sizeof large / KIB); /* entries have 1 KiB */
}
END_TEST

static void *join_and_leave(void *stops)
{
    while (!*(_Atomic bool *)stops) {
        limit_to(READERS_MEMBERS, FORMAT_LEVEL_0_4);
        limit_to(READERS_MEMBERS, FORMAT_LEVEL_CURRENT);
    }
    return NULL;
}

START_TEST(a_merge_commits_while_an_old_reader_joins)
{
    sdb_db *db = g.leader->db;
    sdb_keyspace *data = kv_keyspace(db, "data");
    _Atomic bool stops = false;
    pthread_t thread;

    db->options.flags |= SDB_OPEN_REPLICATE_APPENDS;
    ck_assert_int_eq(pthread_create(&thread, NULL, join_and_leave, (void *)&stops), 0);
    for (unsigned i = 0; i < 20000; i++) {
        db->needed_features &= ~(uint32_t)FEATURE_REPLICATED_APPENDS; /* as before its first use */
        MUST(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("key"), TEXT("")));
    }
    stops = true;
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
}
END_TEST

START_TEST(a_probe_leaves_no_trace)
{
    uint8_t room[PROBE_ENTRY_BYTES];
    uint64_t checksum;

    member_apply(g.follower);
    const sdb_replication_info info = member_info(g.follower);
    const struct probe_entry probe = {info.applied.term, info.sequence, info.checksum,
                                      sdb__format_level_features(FORMAT_LEVEL_0_4)};

    OK(sdb_replication_apply(g.follower->replication, (sdb_position){probe.term, INT64_MAX},
                             sdb__replication_probe_entry(&probe, room, &checksum)));
    ck_assert_str_eq(sql_rows(g.leader->sql, "INSERT INTO t VALUES (1, 2)"), "");
    member_apply(g.follower);
    ck_assert_uint_eq(content_digest(g.follower->db), content_digest(g.leader->db));
    ck_assert_uint_lt(level_of_file(g.follower), FORMAT_LEVEL_0_4);
}
END_TEST

TCase *format_cases(void)
{
    TCase *cases = tcase_create("formats");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, a_new_format_waits_for_the_oldest_reader, 0,
                        sizeof new_statements / sizeof *new_statements);
    tcase_add_test(cases, what_the_old_release_accepted_keeps_its_form);
    tcase_add_test(cases, an_index_on_a_view_waits_until_all_members_are_new);
    tcase_add_test(cases, large_values_stay_in_their_rows_until_all_members_are_new);
    tcase_add_test(cases, timestamp_keys_keep_the_old_form_until_all_members_are_new);
    tcase_add_test(cases, old_comparisons_in_indexes_are_maintained_until_all_members_are_new);
    tcase_add_test(cases, old_comparisons_in_generated_columns_are_maintained_too);
    tcase_add_test(cases, definitions_that_only_resemble_corrected_ones_need_no_new_format);
    tcase_add_test(cases, reindex_names_the_old_member_or_waits_for_it);
    tcase_add_test(cases, a_level_in_use_stays_usable_and_is_stated_after_a_restart);
    tcase_add_test(cases, a_format_is_in_use_only_from_its_commit);
    tcase_add_loop_test(cases, large_values_stay_uncompressed_until_all_members_are_new, 0, 2);
    tcase_add_test(cases, a_refused_write_does_not_mark_a_follower);
    tcase_add_test(cases, a_format_that_was_not_committed_ends_with_the_term);
    tcase_add_loop_test(cases, a_format_that_a_guest_was_granted_outlasts_the_term, 0, 2);
    tcase_add_test(cases, a_grant_does_not_conflict_with_the_transaction_that_needs_it);
    tcase_add_test(cases, an_append_that_waits_into_a_new_term_sends_the_whole_value);
    tcase_add_test(cases, a_merge_commits_while_an_old_reader_joins);
    tcase_add_test(cases, a_probe_leaves_no_trace);
    return cases;
}
