/* SPDX-License-Identifier: Apache-2.0 */
/* test_backup_encryption.c: changes to an encrypted stream that keep its checksums valid. */
#include <sdb/encryption.h>

#include "services/cluster/backup/backup_format.h"
#include "tests/lib/suite.h"

#define MARKER "a secret marker"

enum { MAGIC_BYTES = 12, AT_STORED = 4, AT_DIGEST = 12, HEADER_BYTES = 20, FIRST_LOG = 2 };

static sdb_encryption_key *key;
static struct cipher *cipher;
static struct text_writer stream, other;

static void write_stream(struct text_writer *out, struct cipher *with)
{
    const struct backup_cut cut = {BACKUP_FULL, .time_ms = 7};
    const struct backup_record log = {RECORD_LOG, 0, {MARKER, sizeof MARKER}};
    struct backup_writer writer = {.cipher = with};

    writer_reset(out);
    sdb__backup_write_cut(&writer, out, RECORD_START, &cut);
    sdb__backup_write(&writer, out, log);
    sdb__backup_write(&writer, out, log);
    sdb__backup_write_cut(&writer, out, RECORD_END, &cut);
    ck_assert(!out->failed);
}

static void set_up(void)
{
    ck_assert(!sdb_encryption_key_from_bytes((char[SDB_RAW_KEY_BYTES]){1}, SDB_RAW_KEY_BYTES,
                                             &key));
    ck_assert(!key->open(key, NULL, &cipher));
    stream = other = (struct text_writer){.allocator = &sdb__mem_default};
    write_stream(&stream, cipher);
    write_stream(&other, cipher);
}

static void tear_down(void)
{
    writer_done(&stream);
    writer_done(&other);
    cipher->close(cipher);
    sdb_encryption_key_free(key);
}

static sdb_status expect_marker(void *context, const struct backup_reader *reader,
                                const struct backup_record *record)
{
    (void)context, (void)reader;
    if (record->type == RECORD_LOG) ck_assert_str_eq(record->payload.data, MARKER);
    return SDB_OK;
}

static sdb_status read_stream(const sdb_encryption_key *with, bool visits)
{
    struct backup_reader reader = {&sdb__mem_default, visits ? expect_marker : NULL, .key = with};
    sdb_status status = sdb__backup_read(&reader, written_bytes(&stream));

    if (status == SDB_OK) status = sdb__backup_reader_finish(&reader);
    sdb__backup_reader_done(&reader);
    return status;
}

/* Both streams have the same layout, and `other` is never changed. */
static size_t record_offset(unsigned number)
{
    size_t at = MAGIC_BYTES;

    while (number--) at += HEADER_BYTES + get_u32(other.buffer.data + at + AT_STORED) + SEAL_BYTES;
    return at;
}

static void correct_digests(void)
{
    uint64_t digest = 0;

    for (unsigned i = 0; record_offset(i) < stream.buffer.size; i++) {
        uint8_t *header = stream.buffer.data + record_offset(i);

        digest = sdb__digest(header + HEADER_BYTES,
                             record_offset(i + 1) - record_offset(i) - HEADER_BYTES,
                             sdb__digest(header, AT_DIGEST, digest));
        put_u64(header + AT_DIGEST, digest);
    }
}

START_TEST(only_the_contents_need_the_key)
{
    ck_assert_ptr_null(memmem(stream.buffer.data, stream.buffer.size, MARKER, sizeof MARKER));
    ck_assert_int_eq(read_stream(key, true), SDB_OK);
    ck_assert_int_eq(read_stream(NULL, false), SDB_OK);
    ck_assert_int_eq(read_stream(NULL, true), SDB_WRONG_KEY);
    write_stream(&stream, NULL);
    ck_assert_int_eq(read_stream(key, true), SDB_WRONG_KEY);
}
END_TEST

START_TEST(every_changed_byte_is_detected)
{
    for (size_t at = 0; at < stream.buffer.size; at++) {
        const uint8_t before = stream.buffer.data[at];

        stream.buffer.data[at] ^= (uint8_t)(1 << at % 8);
        correct_digests(); /* which undoes a change to a digest */
        ck_assert_msg((read_stream(key, true) == SDB_OK) == (stream.buffer.data[at] == before),
                      "byte %zu", at);
        stream.buffer.data[at] = before;
        correct_digests();
    }
}
END_TEST

START_TEST(a_record_from_another_place_or_stream_is_detected)
{
    const size_t at = record_offset(FIRST_LOG), size = record_offset(FIRST_LOG + 1) - at;

    memcpy(stream.buffer.data + at, _i ? other.buffer.data + at : stream.buffer.data + at + size,
           size);
    correct_digests();
    ck_assert_int_eq(read_stream(NULL, false), SDB_OK);
    ck_assert_int_eq(read_stream(key, true), SDB_CORRUPT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup_encryption");
    TCase *cases = tcase_create("streams");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, only_the_contents_need_the_key);
    tcase_add_test(cases, every_changed_byte_is_detected);
    tcase_add_loop_test(cases, a_record_from_another_place_or_stream_is_detected, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
