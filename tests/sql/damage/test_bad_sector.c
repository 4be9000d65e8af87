/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_bad_sector.c: damages one sector of each kind of block, and counts what sdb_recover saves.
 *
 * A row has returned if the copy has it, unchanged, in its own table or keyspace. A row that the
 * copy has changed or undeleted must lie in a range that was reported as uncertain.
 * SDB_TEST_FULL=1 prints the figures of docs/engine/damage.md. KIND=n tries only that block_kind,
 * and SDB_TEST_VERBOSE=1 prints the findings.
 */
#include <fcntl.h>
#include <sdb/encryption.h>
#include <sdb/recover.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "index/kv/salvage/salvage.h"
#include "tests/sql/damage/sector_files.h"

enum { SECTOR = 512, RANGES_MAX = 256, BOUND_BYTES = 1024 };
enum { NAME_BYTES = SDB_KEYSPACE_NAME_MAX + 32 };
enum file_type { FRESH, UPDATED, COMPRESSED, ENCRYPTED, FILE_TYPES };

static const char *const file_names[FILE_TYPES] = {"fresh", "updated", "compressed", "encrypted"};

/* The lowest shares of all rows that must be saved and must return, in thousandths. */
static const struct {
    const char *name;
    unsigned saved_min, returned_min;
    bool may_be_outdated;
} kinds[BLOCK_KINDS] = {
    [BLOCK_SUPERBLOCK] = {.name = "superblock", 1000, 1000},
    [BLOCK_DIRECTORY] = {.name = "map directory", 1000, 1000},
    [BLOCK_MAP_CHUNK] = {.name = "map chunk", 995, 995},
    [BLOCK_CATALOG] = {.name = "catalog", 1000, 750},
    [BLOCK_SCHEMA] = {.name = "SQL schema", 1000, 250},
    [BLOCK_INNER] = {.name = "inner page", 1000, 1000},
    [BLOCK_INDEX_LEAF] = {.name = "index leaf", 1000, 1000},
    [BLOCK_LEAF] = {.name = "leaf", 970, 970},
    [BLOCK_EXTENT] = {.name = "large value", 999, 999},
    [BLOCK_CHUNK_LEAF] = {.name = "leaf of chunks", 1000, 1000},
    [BLOCK_KEY_TAILS] = {.name = "key tails", 990, 990},
    [BLOCK_DICTIONARY] = {.name = "dictionary", 880, 880},
    [BLOCK_LSM_FILTER] = {.name = "LSM filter", 1000, 1000},
    [BLOCK_LSM_TABLE] = {.name = "LSM table", 980, 980},
    [BLOCK_LSM_MEMTABLE] = {.name = "LSM memtable", 950, 950, true},
};

/* A range that was reported as uncertain. An empty name or bound stands for any. */
struct range {
    char keyspace[NAME_BYTES];
    uint8_t lower[BOUND_BYTES], upper[BOUND_BYTES];
    size_t lower_size, upper_size;
};

struct outcome {
    uint64_t rows, returned;
    uint64_t saved; /* returned, or found in lost+found or a lost_and_found table */
    uint64_t wrong;
    sdb_recover_result result;
};

static struct kv_folder folder;
static char path[512], bad_path[512], copy_path[512], trial_name[128];
static sdb_options options;
static sdb_encryption_key *key_of_file;
static sdb_db *original;
static struct range ranges[RANGES_MAX];
static size_t range_count;
static uint64_t seed;

static void set_up(void)
{
    kv_folder_make(&folder);
    (void)snprintf(path, sizeof path, "%s", kv_in(&folder, "a.sdb"));
    (void)snprintf(bad_path, sizeof bad_path, "%s", kv_in(&folder, "bad.sdb"));
    (void)snprintf(copy_path, sizeof copy_path, "%s", kv_in(&folder, "new.sdb"));
    options = (sdb_options){.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                            .durability = SDB_DURABILITY_NONE};
    seed = suite_seed("test_bad_sector", 1);
}

static void tear_down(void)
{
    OK(sdb_close(original));
    sdb_encryption_key_free(key_of_file);
    original = NULL;
    key_of_file = NULL;
    kv_folder_remove(&folder);
}

static void copy_file(const char *from, const char *to)
{
    static char data[65536];
    FILE *in = fopen(from, "rb"), *out = fopen(to, "wb");

    ck_assert(in && out);
    for (size_t size; (size = fread(data, 1, sizeof data, in)) > 0;)
        if (fwrite(data, 1, size, out) != size) ck_abort_msg("cannot write %s", to);
    ck_assert(fclose(in) == 0 && fclose(out) == 0);
}

/* Opens `path` as the original, and lists the blocks of the copy that is to be damaged. */
static struct blocks prepare(void)
{
    copy_file(path, bad_path);
    OK(sdb_open(path, &options, &original));
    return list_blocks(bad_path, &options);
}

/* ---- comparing ---------------------------------------------------------------------------- */

static void note_finding(void *context, const sdb_finding *f)
{
    struct range *range = &ranges[range_count];

    (void)context;
    if (getenv("SDB_TEST_VERBOSE"))
        (void)printf("# %s: %d %s: %s\n", trial_name, f->type, f->keyspace ? f->keyspace : "",
                     f->message);
    if (f->type != SDB_FINDING_UNCERTAIN || !f->keyspace || range_count == RANGES_MAX) return;
    (void)snprintf(range->keyspace, sizeof range->keyspace, "%s", f->keyspace);
    range->lower_size = f->lower ? f->lower->size : 0;
    range->upper_size = f->upper ? f->upper->size : 0;
    ck_assert(range->lower_size <= BOUND_BYTES && range->upper_size <= BOUND_BYTES);
    if (f->lower) memcpy(range->lower, f->lower->data, f->lower->size);
    if (f->upper) memcpy(range->upper, f->upper->data, f->upper->size);
    range_count++;
}

static bool is_reported(const char *keyspace, sdb_slice key)
{
    for (const struct range *r = ranges; r < ranges + range_count; r++)
        if (strcmp(r->keyspace, keyspace) == 0 &&
            compare_bytes(key.data, key.size, r->lower, r->lower_size) >= 0 &&
            (!r->upper_size || compare_bytes(key.data, key.size, r->upper, r->upper_size) < 0))
            return true;
    return false;
}

static sdb_keyspace *find_keyspace(sdb_db *db, const char *name)
{
    sdb_keyspace *keyspace;

    return sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_OK ? keyspace
                                                                                    : NULL;
}

/* The entries of `from` that `in` has too. With `reported_as`, each other must be reported. */
static uint64_t count_common(sdb_keyspace *from, sdb_keyspace *in, const char *reported_as,
                             uint64_t *out_others)
{
    sdb_txn *txn = kv_begin(from->db, SDB_TXN_READ);
    sdb_txn *other = in ? kv_begin(in->db, SDB_TXN_READ) : NULL;
    sdb_slice key, value, found;
    sdb_cursor *cursor;
    uint64_t common = 0;

    OK(sdb_cursor_open(txn, from, NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) {
        if (in && sdb_get(other, in, key, &found) == SDB_OK &&
            compare_bytes(value.data, value.size, found.data, found.size) == 0) {
            common++;
            continue;
        }
        ++*out_others;
        if (reported_as && !is_reported(reported_as, key))
            ck_abort_msg("%s: %s has a wrong value that was not reported", trial_name, reported_as);
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    if (other) sdb_txn_abort(other);
    return common;
}

/* The keyspace "sql/NAME/ID" serves only if the table NAME still exists. */
static bool is_in_use(sdb_db *copy, const char *keyspace)
{
    char text[NAME_BYTES];
    sdb_status status;
    sdb_sql *sql;

    if (strncmp(keyspace, "sql/", 4) != 0) return true;
    (void)snprintf(text, sizeof text, "SELECT * FROM \"%.*s\" LIMIT 0",
                   (int)strcspn(keyspace + 4, "/"), keyspace + 4);
    OK(sdb_sql_open(copy, NULL, &sql));
    status = sdb_sql_exec(sql, text, NULL, NULL);
    sdb_sql_close(sql);
    return status == SDB_OK;
}

static void compare_keyspace(sdb_db *copy, const char *name, struct outcome *out)
{
    sdb_keyspace *rows = kv_keyspace(original, name), *copied = find_keyspace(copy, name);
    uint64_t missing = 0, common, ignored = 0;
    char other[NAME_BYTES];

    if (copied) (void)count_common(copied, rows, name, &out->wrong);
    if (strchr(name, '+')) return; /* the chunks of a table, whose rows count instead */
    common = count_common(rows, copied, NULL, &missing);
    out->rows += common + missing;
    out->returned += common && is_in_use(copy, name) ? common : 0;
    for (int i = 0; i < 3 && !common; i++) {
        if (i == 2) (void)snprintf(other, sizeof other, "lost+found/%s", name);
        else (void)snprintf(other, sizeof other, i ? "sql/unnamed/%u" : "lost+found/%u",
                            rows->tree.id);
        common = count_common(rows, find_keyspace(copy, other), NULL, &ignored);
    }
    out->saved += common;
}

static struct outcome recover_and_compare(void)
{
    struct outcome outcome = {.result.size = sizeof outcome.result};
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sdb_db *copy;

    range_count = 0;
    (void)unlink(copy_path);
    OK(sdb_recover(bad_path, copy_path, &options, note_finding, NULL, NULL, &outcome.result));
    OK(sdb_open(copy_path, &options, &copy));
    kv_check_sound(copy);
    while (sdb_keyspace_next(original, name, name) == SDB_OK)
        if (strcmp(name, "sql/schema") != 0 && strcmp(name, "sql/settings") != 0 &&
            !strstr(name, "autoindex"))
            compare_keyspace(copy, name, &outcome);
    OK(sdb_close(copy));
    ck_assert_msg(outcome.returned == outcome.rows ||
                      outcome.result.lost || outcome.result.uncertain,
                  "%s: rows were lost, and nothing was reported", trial_name);
    return outcome;
}

/* Overwrites some sectors, and restores them afterward. False: they had those bytes already. */
static bool try_damage(uint64_t first, size_t sectors, bool is_random, struct outcome *out)
{
    static uint8_t before[8 * SECTOR], damage[8 * SECTOR];
    const ssize_t size = (ssize_t)(sectors * SECTOR);
    const off_t offset = (off_t)(first * SECTOR);
    const int file = open(bad_path, O_RDWR);
    bool differs;

    memset(before, 0, sizeof before);
    memset(damage, 0, sizeof damage);
    if (is_random) kv_fill(damage, (size_t)size, 3 * (seed + first));
    ck_assert(file >= 0 && pread(file, before, (size_t)size, offset) > 0);
    differs = memcmp(before, damage, (size_t)size) != 0;
    ck_assert(pwrite(file, damage, (size_t)size, offset) == size);
    if (differs) *out = recover_and_compare();
    ck_assert(pwrite(file, before, (size_t)size, offset) == size && close(file) == 0);
    return differs;
}

/* ---- each kind of block ------------------------------------------------------------------- */

struct tally {
    unsigned trials, exact;
    uint64_t rows, returned, returned_min, saved_min, wrong;
};

static void damage_block(const char *file, const struct block *block, struct tally *tally)
{
    const uint64_t samples = suite_counts(1, 2, block->kind <= BLOCK_SCHEMA ? 64 : 4);
    const uint64_t count = samples < block->sectors ? samples : block->sectors;

    for (uint64_t i = 0; i < count * suite_count(1, 2); i++) {
        const uint64_t sector = count > 1 ? i % count * (block->sectors - 1) / (count - 1) : 0;
        const bool is_random = i >= count;
        struct outcome o;

        (void)snprintf(trial_name, sizeof trial_name, "%s file, %s at sector %llu + %llu, %s", file,
                       kinds[block->kind].name, (unsigned long long)block->first_sector,
                       (unsigned long long)sector, is_random ? "random" : "zeroed");
        if (!try_damage(block->first_sector + sector, 1, is_random, &o)) continue;
        if (o.saved * 1000 < o.rows * kinds[block->kind].saved_min ||
            o.returned * 1000 < o.rows * kinds[block->kind].returned_min ||
            (o.wrong && !kinds[block->kind].may_be_outdated))
            ck_abort_msg("%s: %llu of %llu rows were saved, %llu returned, %llu are wrong",
                         trial_name, (unsigned long long)o.saved, (unsigned long long)o.rows,
                         (unsigned long long)o.returned, (unsigned long long)o.wrong);
        if (!tally->trials++) tally->returned_min = tally->saved_min = o.rows;
        if (tally->returned_min > o.returned) tally->returned_min = o.returned;
        if (tally->saved_min > o.saved) tally->saved_min = o.saved;
        tally->exact += !o.result.lost && !o.result.uncertain;
        tally->rows = o.rows;
        tally->returned += o.returned;
        tally->wrong += o.wrong;
    }
}

/* Damages a few blocks of a kind, spread evenly over the list. */
static struct tally damage_kind(const char *file, struct blocks list, enum block_kind kind)
{
    const size_t wanted = suite_count(kind == BLOCK_SUPERBLOCK ? 2 : 1, 4);
    struct tally tally = {0};
    size_t count = 0, seen = 0;

    for (size_t i = 0; i < list.count; i++) count += list.items[i].kind == kind;
    for (size_t i = 0; i < list.count; i++)
        if (list.items[i].kind == kind && seen++ * wanted % count < wanted)
            damage_block(file, &list.items[i], &tally);
    if (tally.trials)
        (void)printf("# %-10s %-14s trials %3u, no loss in %3u; of %llu rows, returned mean %6.2f "
                     "%%, worst %6.2f %%; saved worst %6.2f %%; outdated %llu\n", file,
                     kinds[kind].name, tally.trials, tally.exact, (unsigned long long)tally.rows,
                     100.0 * (double)tally.returned / (double)(tally.rows * tally.trials),
                     100.0 * (double)tally.returned_min / (double)tally.rows,
                     100.0 * (double)tally.saved_min / (double)tally.rows,
                     (unsigned long long)tally.wrong);
    (void)fflush(stdout);
    return tally;
}

static void use_encryption(void)
{
    static const uint8_t secret[SDB_RAW_KEY_BYTES] = {1};

    OK(sdb_encryption_key_from_bytes(secret, sizeof secret, &key_of_file));
    options.encryption_key = key_of_file;
}

static struct blocks create_file(enum file_type type)
{
    if (type == ENCRYPTED) use_encryption();
    write_every_block(path, &options, type == COMPRESSED, type == FRESH ? 0 : 4);
    return prepare();
}

START_TEST(a_bad_sector_costs_about_the_rows_of_its_block)
{
    const struct blocks list = create_file((enum file_type)_i);

    for (unsigned kind = 0; kind < BLOCK_KINDS; kind++) {
        struct tally tally;

        if (kv_number("KIND", kind) != kind) continue;
        tally = damage_kind(file_names[_i], list, (enum block_kind)kind);
        ck_assert_msg(tally.trials || (kind == BLOCK_DICTIONARY && _i != COMPRESSED),
                      "the file has no %s", kinds[kind].name);
    }
    free(list.items);
}
END_TEST

/* The 8 sectors that end with the directory also cover the end of a chunk, as a rule. */
START_TEST(large_sectors_of_the_map_cost_little)
{
    const struct blocks list = create_file((enum file_type)_i);

    for (const struct block *b = list.items; b < list.items + list.count; b++) {
        struct outcome o;

        if (b->kind != BLOCK_DIRECTORY && (b->kind != BLOCK_MAP_CHUNK || suite_count(1, 0)))
            continue;
        (void)snprintf(trial_name, sizeof trial_name, "%s file, 4 KiB of the %s", file_names[_i],
                       kinds[b->kind].name);
        ck_assert(try_damage(b->kind == BLOCK_DIRECTORY ? b->first_sector - 7 : b->first_sector, 8,
                             false, &o));
        (void)printf("# %s: %llu of %llu rows returned, %llu outdated\n", trial_name,
                     (unsigned long long)o.returned, (unsigned long long)o.rows,
                     (unsigned long long)o.wrong);
        ck_assert_uint_ge(o.saved * 100, o.rows * 90);
    }
    free(list.items);
}
END_TEST

/* ---- a lost directory --------------------------------------------------------------------- */

static struct block first_block(struct blocks list, enum block_kind kind)
{
    size_t i = 0;

    while (i < list.count && list.items[i].kind != kind) i++;
    ck_assert_uint_lt(i, list.count);
    return list.items[i];
}

static void zero_block(struct block block)
{
    static const uint8_t zeros[SECTOR];
    const int file = open(bad_path, O_RDWR);

    for (uint64_t at = block.first_sector; at < block.first_sector + block.sectors; at++)
        ck_assert(pwrite(file, zeros, SECTOR, (off_t)(at * SECTOR)) == SECTOR);
    ck_assert_int_eq(close(file), 0);
}

/* In an encrypted chunk, sector 31 has the seal of the segment with the entries. */
START_TEST(a_chunk_with_a_bad_sector_is_found_without_the_directory)
{
    static const unsigned sectors[] = {4, 0, 31};
    const struct blocks list = create_file((enum file_type)_i);
    const struct block chunk = first_block(list, BLOCK_MAP_CHUNK);

    zero_block(first_block(list, BLOCK_DIRECTORY));
    for (size_t i = 0; i < sizeof sectors / sizeof *sectors && sectors[i] < chunk.sectors; i++) {
        struct outcome o;

        (void)snprintf(trial_name, sizeof trial_name, "%s file, directory and sector %u of a chunk",
                       file_names[_i], sectors[i]);
        ck_assert(try_damage(chunk.first_sector + sectors[i], 1, true, &o));
        ck_assert_msg(o.returned * 100 >= o.rows * 99, "%s: %llu of %llu rows returned", trial_name,
                      (unsigned long long)o.returned, (unsigned long long)o.rows);
    }
    free(list.items);
}
END_TEST

/* Writes an encrypted file with 100 values in one session, and loses its directory. */
static struct blocks create_values_without_directory(size_t size, bool is_random)
{
    static uint8_t value[20000];
    sdb_keyspace *keyspace;
    struct blocks list;
    sdb_db *db;

    use_encryption();
    OK(sdb_open(path, &options, &db));
    keyspace = kv_keyspace(db, "values");
    memset(value, 0, size);
    for (uint32_t i = 0; i < 100; i++) {
        if (is_random) kv_fill(value, size, 3 * (uint64_t)i);
        OK(sdb_put(NULL, keyspace, (sdb_slice){&i, sizeof i}, (sdb_slice){value, size}));
    }
    OK(sdb_close(db));
    list = prepare();
    zero_block(first_block(list, BLOCK_DIRECTORY));
    return list;
}

START_TEST(an_older_page_map_is_reported_as_a_loss)
{
    const struct blocks list = create_values_without_directory(1000, true);
    struct outcome o = recover_and_compare();

    ck_assert(o.returned == o.rows && !o.result.lost);
    zero_block(first_block(list, BLOCK_MAP_CHUNK));
    o = recover_and_compare();
    ck_assert(o.returned < o.rows && o.result.lost);
    free(list.items);
}
END_TEST

static sdb_status run_sql(const char *file, const char *text)
{
    sdb_status status;
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb_open(file, &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    status = sdb_sql_exec(sql, text, NULL, NULL);
    sdb_sql_close(sql);
    OK(sdb_close(db));
    return status;
}

/* Of the last checkpoint, only the superblocks reach the damaged file. */
START_TEST(an_older_page_map_activates_no_dropped_trigger)
{
    static uint8_t superblocks[SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE];
    FILE *from, *to;

    use_encryption();
    OK(run_sql(path, "CREATE TABLE t(a); INSERT INTO t VALUES (1), (2); CREATE TRIGGER refuse "
                     "BEFORE INSERT ON t BEGIN SELECT RAISE(ABORT, 'refused'); END"));
    copy_file(path, bad_path);
    OK(run_sql(path, "DROP TRIGGER refuse; DELETE FROM t WHERE a = 2"));
    from = fopen(path, "rb");
    to = fopen(bad_path, "r+b");
    ck_assert(from && to && fread(superblocks, sizeof superblocks, 1, from) == 1);
    ck_assert(fwrite(superblocks, sizeof superblocks, 1, to) == 1);
    ck_assert(fclose(from) == 0 && fclose(to) == 0);
    OK(sdb_open(path, &options, &original));
    ck_assert_uint_eq(recover_and_compare().wrong, 1); /* the deleted row, in an uncertain range */
    OK(run_sql(copy_path, "INSERT INTO t VALUES (3)"));
}
END_TEST

/* The first segment of such a value has a seal where a chunk has one. Zeros are valid entries. */
START_TEST(large_values_cause_no_search_for_nonces)
{
    const struct blocks list = create_values_without_directory(20000, _i);
    struct salvage s = {.path = bad_path};

    OK(sdb__options_fill(&options, &s.options));
    OK(sdb__salvage_open(&s));
    OK(sdb__salvage_catalog(&s));
    ck_assert_uint_lt(s.trial_bytes, 10 * s.file_bytes);
    sdb__salvage_done(&s);
    ck_assert_uint_eq(recover_and_compare().returned, 100);
    free(list.items);
}
END_TEST

/* ---- other damage, and older files -------------------------------------------------------- */

/* Changes a few bytes, or copies one sector over another, in the blocks that recovery parses. */
static void mutate_block(int file, const struct block *block, uint64_t *state)
{
    const off_t start = (off_t)(block->first_sector * SECTOR);
    uint8_t bytes[SECTOR], noise[32];

    kv_fill(noise, sizeof noise, 3 * ++*state);
    const uint64_t sector = noise[0] % 2 ? noise[1] % block->sectors
                                         : noise[1] % 2 * (block->sectors - 1);
    const uint64_t source = noise[2] % 4 ? sector : noise[3] % block->sectors;

    ck_assert(pread(file, bytes, SECTOR, start + (off_t)(source * SECTOR)) == SECTOR);
    for (size_t i = 0; i <= noise[4] % 8U; i++)
        bytes[get_u16(noise + 8 + 3 * i) % (noise[5] % 2 ? SECTOR : 64)] = noise[10 + 3 * i];
    if (noise[6] % 4 == 0) memset(bytes, 0, SECTOR);
    ck_assert(pwrite(file, bytes, SECTOR, start + (off_t)(sector * SECTOR)) == SECTOR);
}

START_TEST(fuzzed_metadata_gives_a_sound_copy)
{
    const unsigned parsed = 1U << BLOCK_DIRECTORY | 1U << BLOCK_MAP_CHUNK | 1U << BLOCK_CATALOG |
                            1U << BLOCK_SCHEMA | 1U << BLOCK_CHUNK_LEAF | 1U << BLOCK_DICTIONARY |
                            1U << BLOCK_LSM_MEMTABLE;
    const struct blocks list = create_file((enum file_type)_i);
    uint64_t state = seed << 20;

    copy_file(bad_path, kv_in(&folder, "good.sdb"));
    for (unsigned round = 0; round < suite_counts(2, 3, 60); round++) {
        int file;

        copy_file(kv_in(&folder, "good.sdb"), bad_path);
        file = open(bad_path, O_RDWR);
        for (size_t i = 0; i < list.count; i++) {
            uint8_t dice;

            kv_fill(&dice, 1, 3 * ++state);
            if (parsed >> list.items[i].kind & 1 && dice < 48)
                mutate_block(file, &list.items[i], &state);
        }
        ck_assert_int_eq(close(file), 0);
        (void)snprintf(trial_name, sizeof trial_name, "%s file, round %u", file_names[_i], round);
        (void)recover_and_compare();
    }
    free(list.items);
}
END_TEST

START_TEST(the_map_of_an_older_file_is_rebuilt)
{
    static const char *const names[] = {"format1", "chunks1", "dictionary1", "lsm2", "kept1"};
    const char *top = getenv("srcdir");
    struct blocks list;

    (void)snprintf(trial_name, sizeof trial_name, "tests/golden/%s.sdb", names[_i]);
    (void)snprintf(copy_path, sizeof copy_path, "%.300s/%s", top ? top : ".", trial_name);
    copy_file(copy_path, path);
    (void)snprintf(copy_path, sizeof copy_path, "%s", kv_in(&folder, "new.sdb"));
    list = prepare();
    ck_assert_uint_gt(damage_kind(names[_i], list, BLOCK_DIRECTORY).trials, 0);
    ck_assert_uint_gt(damage_kind(names[_i], list, BLOCK_MAP_CHUNK).trials, 0);
    free(list.items);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bad_sector");
    TCase *cases = tcase_create("sectors");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 1200);
    tcase_add_loop_test(cases, a_bad_sector_costs_about_the_rows_of_its_block, 0, FILE_TYPES);
    tcase_add_loop_test(cases, large_sectors_of_the_map_cost_little, 0, FILE_TYPES);
    tcase_add_loop_test(cases, a_chunk_with_a_bad_sector_is_found_without_the_directory, 0,
                        FILE_TYPES);
    tcase_add_test(cases, an_older_page_map_is_reported_as_a_loss);
    tcase_add_test(cases, an_older_page_map_activates_no_dropped_trigger);
    tcase_add_loop_test(cases, large_values_cause_no_search_for_nonces, 0, 2);
    tcase_add_loop_test(cases, fuzzed_metadata_gives_a_sound_copy, 0, FILE_TYPES);
    tcase_add_loop_test(cases, the_map_of_an_older_file_is_rebuilt, 0, 5);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
