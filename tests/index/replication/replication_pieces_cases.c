/* SPDX-License-Identifier: Apache-2.0 */
/* replication_pieces_cases.c: large transactions that are sent in pieces, and what passes them. */
#include "index/kv/core/txn_state.h"
#include "index/kv/replication/replication_join.h"
#include "index/kv/replication/replication_pieces.h"
#include "tests/index/replication/replication_fixture.h"

enum { ROWS = 600, ROW_BYTES = 100, MIN_BYTES = 4 * KIB, SOME_PIECES = 20 };

static struct group g;
static sdb_keyspace *data, *other;
static void (*interruption)(void);
static unsigned countdown;

static void set_up(void)
{
    group_open(&g);
    group_use_pieces(&g, MIN_BYTES);
    data = kv_keyspace(g.leader->db, "data");
    other = kv_keyspace(g.leader->db, "other");
}

static uint64_t count_keys(sdb_keyspace *keyspace, sdb_slice prefix)
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_READ);
    uint64_t count = 0;

    OK(sdb_count(txn, keyspace, &(sdb_range){.prefix = prefix}, &count));
    sdb_txn_abort(txn);
    return count;
}

static uint64_t stored_pieces(const struct member *m)
{
    return count_keys(m->db->replication_keyspace, (sdb_slice){&(char){PIECE_PREFIX}, 1});
}

static void expect_rows(uint64_t count)
{
    for (unsigned i = 0; i < MEMBERS; i++) {
        member_apply(&g.members[i]);
        ck_assert_uint_eq(count_keys(kv_keyspace(g.members[i].db, "data"), TEXT("")), count);
        ck_assert_uint_eq(stored_pieces(&g.members[i]), 0);
    }
    ck_assert_uint_eq(content_digest(g.follower->db), content_digest(g.leader->db));
}

static void tear_down(void)
{
    group_close(&g);
}

static sdb_txn *large_txn(unsigned flags, char prefix)
{
    sdb_txn *txn = kv_begin(g.leader->db, flags);
    uint8_t value[ROW_BYTES];
    char key[8];

    for (unsigned i = 0; i < ROWS; i++) {
        (void)snprintf(key, sizeof key, "%c%03u", prefix, i);
        kv_fill(value, sizeof value, i);
        MUST(sdb_put(txn, data, kv_slice(key), (sdb_slice){value, sizeof value}));
    }
    return txn;
}

/* The leader applies the pending piece, so that the next one is sent. */
static void count_down(void)
{
    const bool is_join = sdb__replication_entry_joins(g.log[g.last_index].bytes);

    if (is_join || !--countdown) {
        interruption();
        return;
    }
    member_apply(g.leader);
    g.meanwhile = count_down;
}

/* Calls `fn` while the piece with this number is pending, or else the join. */
static sdb_status commit_with_interruption(sdb_txn *txn, unsigned piece, void (*fn)(void))
{
    interruption = fn;
    countdown = piece;
    g.meanwhile = count_down;
    return sdb_txn_commit(txn);
}

static void write_small(void)
{
    kv_put_text(other, "small", "1");
    member_apply(g.follower);
    kv_expect(kv_keyspace(g.follower->db, "other"), "small", "1");
    kv_expect(data, "a000", NULL);
    ck_assert_uint_eq(stored_pieces(g.follower), SOME_PIECES);
}

static void crash_follower(void)
{
    sdb_position synced;

    member_apply(g.follower);
    OK(sdb_replication_sync(g.follower->replication, &synced));
    member_crash(g.follower, 1);
    ck_assert_uint_eq(g.follower->fed, g.last_index);
}

static void install_on_follower(void)
{
    member_apply_to(g.follower, g.last_index - SOME_PIECES / 2);
    member_apply(g.leader);
    member_install(g.follower, g.leader);
    ck_assert_uint_eq(stored_pieces(g.follower), SOME_PIECES);
}

static void drop_other(void)
{
    OK(sdb_keyspace_drop(other));
}

START_TEST(other_work_passes_a_large_transaction)
{
    void (*const work[])(void) = {write_small, crash_follower, install_on_follower, drop_other};

    OK(commit_with_interruption(large_txn(SDB_TXN_WRITE, 'a'), SOME_PIECES, work[_i]));
    ck_assert_uint_lt(g.log[g.last_index].bytes.size, ROW_BYTES);
    expect_rows(ROWS);
}
END_TEST

/* The decoded pieces spill, and the crash makes the follower's join read them back. */
START_TEST(a_spilled_transaction_keeps_its_large_values)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    static uint8_t value[20 * KIB];
    sdb_keyspace *lsm;
    sdb_txn *txn;

    for (unsigned i = 0; i < MEMBERS; i++)
        g.members[i].db->options.txn_memory_bytes = g.members[i].options.txn_memory_bytes =
            UINT64_C(64) * KIB;
    options.engine = SDB_ENGINE_LSM;
    OK(sdb_keyspace_make(g.leader->db, "lsm", &options, &lsm));
    txn = large_txn(SDB_TXN_WRITE, 'a');
    for (uint32_t i = 0; i < 16; i++) {
        kv_fill(value, sizeof value, i);
        MUST(sdb_put(txn, i % 2 ? lsm : other, (sdb_slice){&i, sizeof i},
                     (sdb_slice){value, sizeof value}));
    }
    ck_assert_ptr_nonnull(txn->writes.spill);
    OK(commit_with_interruption(txn, SOME_PIECES, _i ? crash_follower : write_small));
    expect_rows(ROWS);
    for (uint32_t i = 0; i < 16; i++) {
        static uint8_t stored[sizeof value];
        size_t size = 0;

        kv_fill(value, sizeof value, i);
        OK(sdb_get_copy(kv_keyspace(g.follower->db, i % 2 ? "lsm" : "other"),
                        (sdb_slice){&i, sizeof i}, stored, sizeof stored, &size));
        ck_assert_uint_eq(size, sizeof value);
        ck_assert_mem_eq(stored, value, size);
    }
}
END_TEST

static void recreate_data(void)
{
    OK(sdb_keyspace_drop(data));
    (void)kv_keyspace(g.leader->db, "data");
}

/* Pieces name their keyspaces, and must not land in a later one of that name. */
START_TEST(a_transaction_does_not_outlive_its_keyspace)
{
    IS(commit_with_interruption(large_txn(_i ? SDB_TXN_BATCH : SDB_TXN_WRITE, 'a'), SOME_PIECES,
                                recreate_data),
       _i ? SDB_BUSY : SDB_CONFLICT);
    expect_rows(0);
}
END_TEST

static void commit_second(void)
{
    OK(sdb_txn_commit(large_txn(SDB_TXN_BATCH, 'b')));
}

START_TEST(two_large_transactions_interleave)
{
    OK(commit_with_interruption(large_txn(SDB_TXN_WRITE, 'a'), SOME_PIECES, commit_second));
    expect_rows((uint64_t)2 * ROWS);
}
END_TEST

static void write_same_key(void)
{
    kv_put_text(data, "a500", "small");
}

START_TEST(a_conflict_discards_the_pieces)
{
    IS(commit_with_interruption(large_txn(SDB_TXN_WRITE, 'a'), SOME_PIECES, write_same_key),
       SDB_CONFLICT);
    expect_rows(1);
}
END_TEST

static void write_beside_join(void)
{
    sdb_txn *txn = kv_begin(g.leader->db, SDB_TXN_WRITE);

    OK(sdb_put(txn, data, TEXT("a500"), TEXT("small")));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
}

START_TEST(a_pending_join_conflicts_and_older_readers_see_none_of_it)
{
    sdb_txn *reader = kv_begin(g.leader->db, SDB_TXN_READ);

    OK(commit_with_interruption(large_txn(SDB_TXN_WRITE, 'a'), UINT32_MAX, write_beside_join));
    kv_expect_in(reader, data, "a000", NULL);
    kv_expect_in(reader, data, "a599", NULL);
    sdb_txn_abort(reader);
    expect_rows(ROWS);
}
END_TEST

static void change_leader(void)
{
    group_switch(&g);
}

static void lose_entry_and_change_leader(void)
{
    group_truncate(&g, g.last_index - 1);
    group_switch(&g);
}

/* A batch has no snapshot that could show that the leader has changed. */
static void lead_again(void)
{
    group_switch(&g);
    group_switch(&g);
}

START_TEST(the_outcome_is_true_across_a_change_of_leader)
{
    static const struct {
        unsigned piece;
        sdb_status outcome;
        void (*event)(void);
    } cases[] = {{SOME_PIECES, SDB_READONLY, change_leader},
                 {SOME_PIECES, SDB_BUSY, lose_entry_and_change_leader},
                 {SOME_PIECES, SDB_BUSY, lead_again},
                 {UINT32_MAX, SDB_OK, change_leader},
                 {UINT32_MAX, SDB_BUSY, lose_entry_and_change_leader}};

    IS(commit_with_interruption(large_txn(SDB_TXN_BATCH, 'a'), cases[_i].piece, cases[_i].event),
       cases[_i].outcome);
    expect_rows(cases[_i].outcome == SDB_OK ? ROWS : 0);
}
END_TEST

static void lose_quorum(void)
{
    g.has_no_quorum = true;
}

START_TEST(only_a_join_can_be_in_doubt)
{
    SAYS(commit_with_interruption(large_txn(SDB_TXN_WRITE, 'a'), SOME_PIECES, lose_quorum),
         SDB_BUSY, "not committed");
    g.has_no_quorum = false;
    expect_rows(0);
    IS(commit_with_interruption(large_txn(SDB_TXN_WRITE, 'a'), UINT32_MAX, lose_quorum),
       SDB_IN_DOUBT);
    g.has_no_quorum = false;
    expect_rows(ROWS);
}
END_TEST

START_TEST(merges_and_ranges_go_with_the_pieces)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, v); CREATE INDEX by_v ON t(v)");
    DO("INSERT INTO t(v) SELECT printf('%050d', value) FROM generate_series(1, 2000)");
    DO("BEGIN; DELETE FROM t; "
       "INSERT INTO t(v) SELECT printf('%050d', value) FROM generate_series(1, 1000); COMMIT");
    ck_assert(sdb__replication_entry_joins(g.log[g.last_index].bytes));
    expect_rows(0);
    sql = g.follower->sql;
    GIVES("SELECT count(*), min(id), (SELECT seq FROM sqlite_sequence) FROM t", "1000|2001|3000");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

TCase *piece_cases(void)
{
    TCase *cases = tcase_create("pieces");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, other_work_passes_a_large_transaction, 0, 4);
    tcase_add_loop_test(cases, a_spilled_transaction_keeps_its_large_values, 0, 2);
    tcase_add_loop_test(cases, a_transaction_does_not_outlive_its_keyspace, 0, 2);
    tcase_add_test(cases, two_large_transactions_interleave);
    tcase_add_test(cases, a_conflict_discards_the_pieces);
    tcase_add_test(cases, a_pending_join_conflicts_and_older_readers_see_none_of_it);
    tcase_add_loop_test(cases, the_outcome_is_true_across_a_change_of_leader, 0, 5);
    tcase_add_test(cases, only_a_join_can_be_in_doubt);
    tcase_add_test(cases, merges_and_ranges_go_with_the_pieces);
    return cases;
}
