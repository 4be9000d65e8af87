/* SPDX-License-Identifier: Apache-2.0 */
/* share_undo.c: what an idle reader in another handle costs its owners, and what it reads later. */
#include <sdb/load.h>
#include <stdio.h>
#include <sys/stat.h>

#include "engine/base/clock.h"
#include "index/kv/share/undo_file.h"
#include "tests/index/share/share_fixture.h"

enum { UNDO_ROWS = 4000, UNDO_VALUE_BYTES = 100, UNDO_LARGE_BYTES = 9000 };
enum { UNDO_DATA_BYTES = UNDO_ROWS * UNDO_VALUE_BYTES };

#define ROWID(n) ((sdb_slice){&(uint64_t){htobe64(n)}, sizeof(uint64_t)})

/* What keyspace "k" holds: the seed of each value, or 0. */
struct undo_rows {
    uint32_t seeds[UNDO_ROWS];
    sdb_txn *txn;
};

static struct undo_rows current_rows;

static sdb_slice value_of_seed(uint32_t seed, uint8_t room[UNDO_LARGE_BYTES])
{
    const size_t size = seed % 500 ? UNDO_VALUE_BYTES : UNDO_LARGE_BYTES;

    kv_fill(room, size, seed);
    return (sdb_slice){room, size};
}

/* Row i gets the seed `base` + i. A base of 0 deletes the rows. */
static void change_rows(sdb_db *db, unsigned first, unsigned end, uint32_t base)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
    uint8_t room[UNDO_LARGE_BYTES];

    for (unsigned i = first; i < end; i++) {
        current_rows.seeds[i] = base ? base + i : 0;
        MUST(base ? sdb_put(txn, keyspace, ROWID(i), value_of_seed(base + i, room))
                  : sdb_del(txn, keyspace, ROWID(i)));
    }
    OK(sdb_txn_commit(txn));
}

static void bulk_load_rows(sdb_db *db, unsigned first, unsigned end, uint32_t base)
{
    uint8_t room[UNDO_LARGE_BYTES];
    sdb_load *load;

    OK(sdb_load_begin(kv_keyspace(db, "k"), &load));
    for (unsigned i = first; i < end; i++) {
        current_rows.seeds[i] = base + i;
        MUST(sdb_load_put(load, ROWID(i), value_of_seed(base + i, room)));
    }
    OK(sdb_load_commit(load));
}

static void begin_reader(struct undo_rows *reader, sdb_db *guest)
{
    *reader = current_rows;
    reader->txn = kv_begin(guest, SDB_TXN_READ);
}

static void expect_value(sdb_slice value, uint32_t seed, unsigned row)
{
    uint8_t room[UNDO_LARGE_BYTES];
    const sdb_slice wanted = value_of_seed(seed, room);

    if (value.size != wanted.size || memcmp(value.data, room, value.size) != 0)
        ck_abort_msg("row %u does not have the value of seed %u", row, seed);
}

/* Scans the rows, looks some of them up, and ends the transaction. */
static void end_reader(struct undo_rows *reader, sdb_keyspace *keyspace)
{
    sdb_slice key, value;
    sdb_cursor *cursor;

    OK(sdb_cursor_open(reader->txn, keyspace, NULL, &cursor));
    for (unsigned i = 0; i < UNDO_ROWS; i++) {
        if (!reader->seeds[i]) continue;
        MUST(sdb_cursor_next(cursor, &key, &value));
        expect_value(value, reader->seeds[i], i);
    }
    IS(sdb_cursor_next(cursor, &key, &value), SDB_END);
    sdb_cursor_close(cursor);
    for (unsigned i = 0; i < UNDO_ROWS; i += 37) {
        IS(sdb_get(reader->txn, keyspace, ROWID(i), &value),
           reader->seeds[i] ? SDB_OK : SDB_NOTFOUND);
        if (reader->seeds[i]) expect_value(value, reader->seeds[i], i);
    }
    sdb_txn_abort(reader->txn);
}

/* An owner that makes checkpoints only on request, and whose memtables and versions fill early. */
static sdb_db *open_owner(void)
{
    sdb_options options = share_options(SDB_OPEN_NO_THREADS);
    sdb_db *db;

    options.checkpoint_bytes = 256 * (uint64_t)MIB;
    options.lsm_memory_bytes = 256 * (uint64_t)KIB;
    options.version_bytes = MIB;
    OK(sdb_open(share_path, &options, &db));
    return db;
}

struct undo_scene {
    sdb_db *owner, *guest;
    sdb_keyspace *keyspace; /* the guest's */
};

static struct undo_scene open_scene(bool is_lsm)
{
    struct undo_scene s = {.owner = open_owner()};

    s.guest = share_open(0);
    s.keyspace = kv_make(s.guest, "k", is_lsm ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    memset(&current_rows, 0, sizeof current_rows);
    change_rows(s.owner, 0, UNDO_ROWS, 1);
    OK(sdb_compact(kv_keyspace(s.owner, "k"), 0, NULL, NULL));
    return s;
}

static void change_owner(struct undo_scene *s, bool deposes)
{
    if (deposes) share_depose(s->owner);
    OK(sdb_close(s->owner));
    s->owner = open_owner();
}

static void close_scene(struct undo_scene *s)
{
    kv_check_sound(s->guest);
    OK(sdb_close(s->guest));
    OK(sdb_close(s->owner));
}

static uint64_t largest_undo_file(void)
{
    uint64_t largest = 0;

    for (unsigned i = 0; i < UNDO_FILES; i++) {
        char path[PATH_MAX];
        struct stat about;

        sdb__sidecar_path(share_path, i, path);
        if (stat(path, &about) == 0 && (uint64_t)about.st_size > largest)
            largest = (uint64_t)about.st_size;
    }
    return largest;
}

/* The last row is in the memtable, and is changed by the last of the commit's batches. */
START_TEST(snapshot_outlasts_a_replayed_commit_that_fills_a_memtable)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(true);
    sdb_txn *txn;

    change_rows(s.owner, UNDO_ROWS - 200, UNDO_ROWS, 10000);
    OK(sdb_checkpoint(s.owner));
    begin_reader(&reader, s.guest);
    txn = kv_begin(s.owner, SDB_TXN_BATCH);
    for (unsigned i = 0; i < 3 * UNDO_ROWS; i++) {
        static const uint8_t filler[200];

        MUST(sdb_put(txn, kv_keyspace(s.owner, "k"), ROWID(UNDO_ROWS + i),
                     (sdb_slice){filler, sizeof filler}));
    }
    OK(sdb_put(txn, kv_keyspace(s.owner, "k"), ROWID(UNDO_ROWS - 1), TEXT("new")));
    OK(sdb_txn_commit(txn));
    change_owner(&s, true);
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

/* _i: whether the keyspace is an LSM one. */
START_TEST(later_owners_write_only_their_own_changes)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(_i);

    begin_reader(&reader, s.guest);
    change_rows(s.owner, 10, UNDO_ROWS, 10000);
    OK(sdb_keyspace_drop(kv_keyspace(s.owner, "dropped")));
    OK(sdb_checkpoint(s.owner));
    ck_assert_uint_gt(s.owner->host->undo_bytes, UNDO_DATA_BYTES);
    for (unsigned i = 0; i < 4; i++) {
        if (i) change_owner(&s, false);
        change_rows(s.owner, 4 * i, 4 * i + 1, 20000);
        if (_i && i == 2) bulk_load_rows(s.owner, 5, 7, 30000);
        OK(sdb_checkpoint(s.owner));
        ck_assert_uint_lt(s.owner->host->undo_bytes, 1000);
        if (i) ck_assert_uint_le(s.owner->versions.count, 1);
    }
    change_owner(&s, false);
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

START_TEST(undo_file_stays_in_proportion_to_the_data)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(false);

    begin_reader(&reader, s.guest);
    for (unsigned i = 1; i <= 12; i++) {
        change_rows(s.owner, 0, UNDO_ROWS, 10000 * i);
        change_owner(&s, false);
        ck_assert_uint_lt(largest_undo_file(), 3 * UNDO_DATA_BYTES + MIB);
    }
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

/* The file grows until it is rewritten, with both loads in one interval. */
START_TEST(snapshot_outlasts_loads_of_different_ranges)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(true);

    begin_reader(&reader, s.guest);
    bulk_load_rows(s.owner, 0, 100, 10000);
    bulk_load_rows(s.owner, 3000, 3100, 20000);
    for (unsigned i = 1; i <= 12; i++) {
        change_rows(s.owner, 200, 2900, 30000 * i);
        OK(sdb_checkpoint(s.owner));
    }
    change_owner(&s, false);
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

/* _i: whether the keyspace is an LSM one. */
START_TEST(keyspace_is_dropped_after_the_undo_file_was_written)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(_i);

    begin_reader(&reader, s.guest);
    change_rows(s.owner, 0, UNDO_ROWS / 2, 10007);
    change_owner(&s, false);
    OK(sdb_keyspace_drop(kv_keyspace(s.owner, "k")));
    for (unsigned i = 0; i < 3; i++) {
        change_owner(&s, false);
        kv_put_text(kv_keyspace(s.owner, "other"), "k", "v");
    }
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

START_TEST(snapshot_outlasts_an_older_one_that_read_a_dropped_keyspace)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(false);
    sdb_db *other = share_open(0);
    sdb_keyspace *dropped = kv_keyspace(s.owner, "dropped");
    sdb_txn *older = kv_begin(other, SDB_TXN_READ);

    OK(sdb_keyspace_drop(dropped));
    begin_reader(&reader, s.guest);
    change_rows(s.owner, 0, 10, 10000);
    OK(sdb_checkpoint(s.owner));
    sdb_txn_abort(older);
    OK(sdb_close(other));
    for (unsigned i = 0; i < 2; i++) change_owner(&s, false);
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

/* As if the owner had died while it appended for a checkpoint that was never completed. */
START_TEST(torn_append_is_ignored)
{
    static struct undo_rows reader;
    struct undo_scene s = open_scene(false);
    char path[PATH_MAX];
    FILE *file;

    begin_reader(&reader, s.guest);
    change_rows(s.owner, 0, 100, 10000);
    OK(sdb_keyspace_drop(kv_keyspace(s.owner, "k")));
    OK(sdb_checkpoint(s.owner));
    sdb__sidecar_path(share_path, undo_file_of(s.owner->host->board, s.owner->last_commit), path);
    OK(sdb_close(s.owner));
    ck_assert_ptr_nonnull(file = fopen(path, "ae"));
    ck_assert(fputs("a part of a chunk", file) >= 0 && fclose(file) == 0);
    s.owner = open_owner();
    kv_put_text(kv_keyspace(s.owner, "other"), "k", "v");
    change_owner(&s, false);
    end_reader(&reader, s.keyspace);
    close_scene(&s);
}
END_TEST

/* _i: whether the keyspace is an LSM one. Each reader has a handle, so it wakes no other. */
START_TEST(idle_readers_agree_with_a_model)
{
    enum { IDLE_READERS = 3 };
    static struct undo_rows readers[IDLE_READERS];
    uint64_t random = suite_seed("idle_readers_agree_with_a_model", 79);
    struct undo_scene s = open_scene(_i);
    sdb_db *guests[IDLE_READERS];

    for (unsigned i = 0; i < IDLE_READERS; i++)
        begin_reader(&readers[i], guests[i] = share_open(0));
    for (unsigned n = 1; n < suite_counts(60, 150, 3000); n++) {
        const unsigned first = (unsigned)random_below(&random, UNDO_ROWS);
        const unsigned end = first + 1 + (unsigned)random_below(&random, UNDO_ROWS - first) / 2;
        const uint64_t choice = random_below(&random, 16), which = n % IDLE_READERS;

        if (_i && choice % 4 == 0) bulk_load_rows(s.owner, first, end, 10007 * n);
        else change_rows(s.owner, first, end, n % 5 ? 10007 * n : 0);
        if (n % 13 == 0) OK(sdb_compact(kv_keyspace(s.owner, "k"), 0, NULL, NULL));
        if (n % 3 == 0) OK(sdb_checkpoint(s.owner));
        if (choice < 5) change_owner(&s, choice == 1);
        if (random_below(&random, 6)) continue;
        end_reader(&readers[which], kv_keyspace(guests[which], "k"));
        begin_reader(&readers[which], guests[which]);
    }
    for (unsigned i = 0; i < IDLE_READERS; i++) {
        end_reader(&readers[i], kv_keyspace(guests[i], "k"));
        OK(sdb_close(guests[i]));
    }
    close_scene(&s);
}
END_TEST

TCase *share_undo_case(void)
{
    TCase *tcase = share_case("undo");

    tcase_add_test(tcase, snapshot_outlasts_a_replayed_commit_that_fills_a_memtable);
    tcase_add_loop_test(tcase, later_owners_write_only_their_own_changes, 0, 2);
    tcase_add_test(tcase, undo_file_stays_in_proportion_to_the_data);
    tcase_add_test(tcase, snapshot_outlasts_loads_of_different_ranges);
    tcase_add_loop_test(tcase, keyspace_is_dropped_after_the_undo_file_was_written, 0, 2);
    tcase_add_test(tcase, snapshot_outlasts_an_older_one_that_read_a_dropped_keyspace);
    tcase_add_test(tcase, torn_append_is_ignored);
    tcase_add_loop_test(tcase, idle_readers_agree_with_a_model, 0, 2);
    return tcase;
}
