/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_inv_format.c: bit packing, the golden file, damaged data, and the limits of the index.
 *
 * SDB_WRITE_GOLDEN=PATH writes the golden file of the current format.
 */
#include "tests/models/text/store/inv_exercise.h"
#include "tests/models/text/store/inv_fixture.h"

/* ---- bit packing -------------------------------------------------------------------------- */

enum { VALUES_MAX = 1024 };

static uint64_t random_bits(uint64_t *random, unsigned width)
{
    return width ? random_next(random) >> (64 - width) : 0;
}

/* A copy with exactly the promised padding, so that a sanitizer sees any read beyond it. */
static uint8_t *padded_copy(const uint8_t *data, size_t size)
{
    uint8_t *copy = malloc(size + BITPACK_PADDING);

    ck_assert_ptr_nonnull(copy);
    memset(copy + size, 0xff, BITPACK_PADDING);
    return memcpy(copy, data, size);
}

static void round_trip32(uint64_t *random, size_t count, unsigned width)
{
    static uint8_t packed[4 * VALUES_MAX + BITPACK_PADDING];
    uint32_t values[VALUES_MAX] = {0}, fast[VALUES_MAX], portable[VALUES_MAX];
    const uint32_t base = (uint32_t)random_next(random);
    uint8_t *copy;

    for (size_t i = 0; i < count; i++) values[i] = base + (uint32_t)random_bits(random, width);
    copy = padded_copy(packed, sdb__bitpack_put32(packed, values, count, base, width));
    sdb__bitpack_get32(copy, count, base, width, fast);
    sdb__bitpack_get32_portable(copy, count, base, width, portable);
    ck_assert(memcmp(portable, values, count * sizeof *values) == 0);
    ck_assert(memcmp(fast, portable, count * sizeof *values) == 0);
    sdb__bitpack_delta(fast, count, base, width);
    memcpy(portable, fast, count * sizeof *values);
    sdb__bitpack_undelta(fast, count, base, width);
    sdb__bitpack_undelta_portable(portable, count, base, width);
    ck_assert(memcmp(portable, values, count * sizeof *values) == 0);
    ck_assert(memcmp(fast, portable, count * sizeof *values) == 0);
    free(copy);
}

static void round_trip64(uint64_t *random, size_t count, unsigned width)
{
    static uint8_t packed[8 * VALUES_MAX + BITPACK_PADDING];
    uint64_t values[VALUES_MAX] = {0}, decoded[VALUES_MAX];
    const uint64_t base = random_next(random);
    uint8_t *copy;

    for (size_t i = 0; i < count; i++) values[i] = base + random_bits(random, width);
    copy = padded_copy(packed, sdb__bitpack_put64(packed, values, count, base, width));
    sdb__bitpack_get64(copy, count, base, width, decoded);
    ck_assert(memcmp(decoded, values, count * sizeof *values) == 0);
    free(copy);
}

START_TEST(packed_values_round_trip_at_every_width)
{
    static const size_t counts[] = {1, 3, 7, 8, 9, 31, 127, 128, VALUES_MAX};
    uint64_t random = suite_seed("test_inv_format", 31);

    for (unsigned width = 0; width <= 64; width++) {
        for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
            if (width <= 32) round_trip32(&random, counts[i], width);
            round_trip64(&random, counts[i], width);
        }
    }
}
END_TEST

START_TEST(patched_blocks_round_trip_and_reject_truncation)
{
    uint8_t packed[BITPACK_PATCHED_MAX + BITPACK_PADDING];
    uint32_t values[BITPACK_BLOCK] = {0}, decoded[BITPACK_BLOCK];
    uint64_t random = suite_seed("test_inv_format", 31);
    size_t size;

    for (unsigned round = 0; round < 3000; round++) {
        const size_t count = 1 + random_below(&random, BITPACK_BLOCK);
        const unsigned usual = round % 33, rare = (unsigned)random_below(&random, 33);
        uint32_t all = 0;

        for (size_t i = 0; i < count; i++)
            all |= values[i] =
                (uint32_t)random_bits(&random, random_below(&random, 12) ? usual : rare);
        size = sdb__bitpack_patched_put(packed, values, count);
        ck_assert_uint_le(size, 1 + bitpack_size(count, bitpack_width(all)));
        ck_assert_uint_eq(sdb__bitpack_patched_get(packed, packed + size, count, 0, decoded), size);
        ck_assert(memcmp(decoded, values, count * sizeof *values) == 0);
        ck_assert_uint_eq(bitpack_patched_width(packed), bitpack_width(all));
        ck_assert_uint_eq(sdb__bitpack_patched_size(packed, packed + size - 1, count), 0);
    }
    for (size_t i = 0; i < BITPACK_BLOCK; i++) values[i] = i == 77 ? UINT32_MAX : i % 4;
    ck_assert_uint_eq(sdb__bitpack_patched_put(packed, values, BITPACK_BLOCK), 3 + 1 + 32 + 4);
}
END_TEST

/* ---- the golden file ---------------------------------------------------------------------- */

static sdb_db *open_memory(void)
{
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    return db;
}

/* A large segment, inline ones, tombstones, and an unfinished merge. */
static struct buffer build_image(struct corpus *corpus)
{
    sdb_db *db = open_memory();
    const struct inv_index index = open_index(db, INV_DETAIL_FULL);
    struct buffer image = {0};
    struct inv_writer *writer;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_txn *txn;

    *corpus = (struct corpus){{0}};
    for (unsigned i = 0; i < 9; i++) {
        const unsigned first = i ? 295 + 5 * i : 0, count = i ? 9 : 300;

        OK(commit_slots(db, &index, first, count, 54 + 1000 * i));
        note_slots(corpus, first, count, 54 + 1000 * i);
        if (i) continue;
        txn = kv_begin(db, SDB_TXN_WRITE);
        OK(sdb__inv_writer_open(txn, &index, &writer));
        OK(sdb__inv_writer_optimize(writer, NULL, NULL));
        sdb__inv_writer_close(writer);
        OK(sdb_txn_commit(txn));
    }
    OK(commit_slots(db, &index, 20, 130, 0));
    note_slots(corpus, 20, 130, 0);
    ck_assert_uint_eq(count_keys(db, &index, INV_KEY_MERGE), 1);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_cursor_open(txn, index.keyspace, NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) OK(image_append(&image, key, value));
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    OK(sdb_close(db));
    return image;
}

static size_t read_golden(uint8_t *to, size_t capacity)
{
    const char *folder = getenv("srcdir");
    char path[4096];
    FILE *file;
    size_t size;

    (void)snprintf(path, sizeof path, "%s/tests/models/text/store/text1.keys",
                   folder ? folder : ".");
    file = fopen(path, "rb");
    ck_assert_msg(file != NULL, "cannot open %s", path);
    size = fread(to, 1, capacity, file);
    ck_assert_int_eq(fclose(file), 0);
    return size;
}

START_TEST(the_golden_file_is_written_and_read_unchanged)
{
    static uint8_t golden[64 * KIB];
    static struct corpus corpus;
    struct buffer image = build_image(&corpus);
    const char *output = getenv("SDB_WRITE_GOLDEN");
    sdb_db *db = open_memory();
    struct inv_index index;
    size_t size;

    if (output) {
        FILE *file = fopen(output, "wb");

        ck_assert(file && fwrite(image.data, image.size, 1, file) == 1 && fclose(file) == 0);
    }
    size = read_golden(golden, sizeof golden);
    OK(image_load(db, kv_keyspace(db, "text"), golden, size));
    index = open_index(db, INV_DETAIL_FULL);
    (void)expect_index(db, &index, &corpus);
    OK(sdb__model_maintain(index.keyspace, 0));
    ck_assert_uint_eq(expect_index(db, &index, &corpus).deleted_count, 0);
    ck_assert_int_eq(compare_bytes(golden, size, image.data, image.size), 0);
    sdb__buffer_done(&sdb__mem_default, &image);
    OK(sdb_close(db));
}
END_TEST

/* ---- damaged data ------------------------------------------------------------------------- */

/* Flips in an unfinished merge's output, or of an impact to a looser one, change no content. */
START_TEST(a_flipped_bit_is_reported_or_harmless)
{
    static struct corpus corpus;
    const struct inv_index index = {NULL, TEST_COLUMNS, INV_DETAIL_FULL};
    const unsigned flips = suite_counts(80, 250, 5000);
    struct buffer image = build_image(&corpus);
    const uint64_t expected = corpus_checksum(&corpus, index.detail);
    uint64_t random = suite_seed("test_inv_format", 31), checksum;
    sdb_db *db = open_memory();
    unsigned noticed = 0;

    for (unsigned i = 0; i < flips; i++) {
        const uint64_t bit = random_below(&random, 8 * image.size);

        image.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        noticed += !image_exercise(db, index, image.data, image.size, &checksum) ||
                   checksum != expected;
        image.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    ck_assert_uint_gt(noticed, flips * 7 / 10);
    ck_assert(image_exercise(db, index, image.data, image.size, &checksum));
    ck_assert_uint_eq(checksum, expected);
    sdb__buffer_done(&sdb__mem_default, &image);
    OK(sdb_close(db));
}
END_TEST

START_TEST(another_version_or_definition_is_refused)
{
    const struct inv_key key = inv_segment_key(9, 9);
    sdb_db *db = open_memory();
    struct inv_index index = open_index(db, INV_DETAIL_FULL), other = index;
    struct inv_reader *reader;
    uint64_t count;
    sdb_txn *txn;

    OK(commit_slots(db, &index, 0, 3, 7));
    OK(sdb__inv_count_documents(&index, &count));
    ck_assert_uint_eq(count, 3);
    other.detail = INV_DETAIL_NONE;
    SAYS(sdb__inv_count_documents(&other, &count), SDB_CORRUPT, "differ from its definition");
    OK(sdb_put(NULL, index.keyspace, inv_key_slice(&key), TEXT("\2")));
    txn = kv_begin(db, SDB_TXN_READ);
    SAYS(sdb__inv_reader_open(txn, &index, &reader), SDB_INVALID, "format version 2");
    sdb_txn_abort(txn);
    OK(sdb_close(db));
}
END_TEST

/* ---- limits ------------------------------------------------------------------------------- */

START_TEST(bad_tokens_are_refused_and_abandon_the_document)
{
    static const char long_term[INV_TERM_MAX + 1];
    sdb_db *db = open_memory();
    struct inv_index index = open_index(db, INV_DETAIL_FULL), wide = index;
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE), *read_only = kv_begin(db, SDB_TXN_READ);
    struct inv_writer *w;

    wide.column_count = INV_COLUMNS_MAX + 1;
    SAYS(sdb__inv_writer_open(txn, &wide, &w), SDB_LIMIT, "1 to 2000 columns");
    IS(sdb__inv_writer_open(read_only, &index, &w), SDB_READONLY);
    OK(sdb__inv_writer_open(txn, &index, &w));
    OK(sdb__inv_writer_begin(w, 1));
    SAYS(sdb__inv_writer_token(w, long_term, sizeof long_term, 0, 0), SDB_LIMIT, "32768");
    SAYS(sdb__inv_writer_end(w), SDB_INVALID, "no document");
    OK(sdb__inv_writer_begin(w, 1));
    SAYS(sdb__inv_writer_token(w, "a", 1, TEST_COLUMNS, 0), SDB_INVALID, "3 columns");
    OK(sdb__inv_writer_begin(w, 1));
    OK(sdb__inv_writer_token(w, "a", 1, 1, 4));
    SAYS(sdb__inv_writer_token(w, "a", 1, 1, 3), SDB_INVALID, "in order");
    OK(sdb__inv_writer_begin(w, 1));
    OK(sdb__inv_writer_token(w, "a", 1, 0, INT32_MAX - 1));
    OK(sdb__inv_writer_token(w, "a", 1, 1, INT32_MAX - 1));
    SAYS(sdb__inv_writer_end(w), SDB_LIMIT, "2147483647");
    OK(sdb__inv_writer_flush(w));
    sdb__inv_writer_close(w);
    sdb_txn_abort(read_only);
    OK(sdb_txn_commit(txn));
    ck_assert_uint_eq(summarize(db, &index).stored_bytes, 0);
    OK(sdb_close(db));
}
END_TEST

static int cancel(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    return done <= total;
}

static void add_token(struct inv_writer *w, struct inv_checksum *checksum, sdb_slice term,
                      uint32_t column, uint32_t offset)
{
    MUST(sdb__inv_writer_token(w, term.data, term.size, column, offset));
    sdb__inv_checksum_token(checksum, term.data, term.size, column, offset);
}

START_TEST(the_largest_terms_columns_and_documents_survive_a_merge)
{
    static uint8_t long_term[INV_TERM_MAX];
    sdb_db *db = open_memory();
    const struct inv_index index = {kv_keyspace(db, "text"), INV_COLUMNS_MAX, INV_DETAIL_FULL};
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    struct inv_checksum checksum;
    struct inv_summary summary;
    struct inv_writer *w;

    sdb__inv_checksum_init(&checksum, index.detail);
    OK(sdb__inv_writer_open(txn, &index, &w));
    for (uint32_t doc = 0; doc < 200; doc++) {
        OK(sdb__inv_writer_begin(w, doc * 7 % 200));
        sdb__inv_checksum_document(&checksum, doc * 7 % 200);
        long_term[INV_TERM_MAX - 1] = (uint8_t)(doc % 5);
        add_token(w, &checksum, (sdb_slice){long_term, INV_TERM_MAX}, doc, 0);
        for (uint32_t i = 0; i < (doc == 5 ? 70000 : 1 + doc % 9); i++)
            add_token(w, &checksum, TEXT("often"), 1000, i);
        add_token(w, &checksum, TEXT("last"), INV_COLUMNS_MAX - 1, INT32_MAX - 80000);
        OK(sdb__inv_writer_end(w));
        if (doc % 70 == 0) OK(sdb__inv_writer_flush(w));
    }
    IS(sdb__inv_writer_optimize(w, cancel, NULL), SDB_CANCELLED);
    IS(sdb__inv_check(txn, &index, cancel, NULL, &summary), SDB_CANCELLED);
    for (uint64_t segments = 4; segments > 0; segments /= 4) {
        OK(sdb__inv_check(txn, &index, NULL, NULL, &summary));
        ck_assert_uint_eq(summary.segment_count, segments);
        ck_assert_uint_eq(summary.checksum, checksum.sum);
        OK(sdb__inv_writer_optimize(w, NULL, NULL));
    }
    sdb__inv_writer_close(w);
    sdb_txn_abort(txn);
    OK(sdb_close(db));
}
END_TEST

/* ---- space -------------------------------------------------------------------------------- */

START_TEST(chunks_fill_their_pages_though_higher_keys_exist)
{
    sdb_db *db = open_memory();
    const struct inv_index index = {kv_keyspace(db, "text"), 1, INV_DETAIL_FULL};
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    struct inv_writer *w;
    uint64_t random = 1;

    OK(sdb_put(NULL, index.keyspace, TEXT("\x10options"), TEXT("")));
    OK(sdb__inv_writer_open(txn, &index, &w));
    OK(sdb__inv_writer_begin(w, 1));
    for (uint32_t i = 0; i < 20000; i++) {
        const uint64_t term[] = {random_next(&random), i, i, i, i};

        MUST(sdb__inv_writer_token(w, term, sizeof term, 0, i));
    }
    OK(sdb__inv_writer_end(w));
    OK(sdb__inv_writer_flush(w));
    sdb__inv_writer_close(w);
    OK(sdb_txn_commit(txn));
    OK(sdb_keyspace_stat(index.keyspace, &stats));
    ck_assert_uint_lt(stats.page_bytes, summarize(db, &index).stored_bytes * 11 / 10);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("inv_format");
    TCase *cases = tcase_create("format");

    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, packed_values_round_trip_at_every_width);
    tcase_add_test(cases, patched_blocks_round_trip_and_reject_truncation);
    tcase_add_test(cases, the_golden_file_is_written_and_read_unchanged);
    tcase_add_test(cases, a_flipped_bit_is_reported_or_harmless);
    tcase_add_test(cases, another_version_or_definition_is_refused);
    tcase_add_test(cases, bad_tokens_are_refused_and_abandon_the_document);
    tcase_add_test(cases, the_largest_terms_columns_and_documents_survive_a_merge);
    tcase_add_test(cases, chunks_fill_their_pages_though_higher_keys_exist);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
