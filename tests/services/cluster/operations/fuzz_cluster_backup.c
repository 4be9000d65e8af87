/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_cluster_backup.c: reads its input as a backup, as a key of an archive, and as records that
 * it gives valid checksums and restores. Each record is a type, a group, a size and a payload.
 * The same records in an encrypted stream must give the same result.
 */
#include <sdb/encryption.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "services/cluster/backup/backup_bucket.h"
#include "services/cluster/backup/backup_restore.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_status read_in_pieces(sdb_slice bytes, size_t piece, const sdb_encryption_key *key)
{
    struct backup_reader reader = {.allocator = &sdb__mem_default, .key = key};
    sdb_status status = SDB_OK;

    for (size_t at = 0; status == SDB_OK && at < bytes.size; at += piece)
        status = sdb__backup_read(&reader, (sdb_slice){(const char *)bytes.data + at,
                                                       bytes.size - at < piece ? bytes.size - at
                                                                               : piece});
    if (status == SDB_OK) status = sdb__backup_reader_finish(&reader);
    sdb__backup_reader_done(&reader);
    return status;
}

/* The main database is a real, empty one, so that the records after it reach their parsers. */
static void restore_records(sdb_slice stream)
{
    struct backup_reader reader = {&sdb__mem_default, .visit = sdb__restoration_visit};
    const char *folder = getenv("TMPDIR");
    struct restoration *restoration = NULL;
    char path[ASSEMBLY_MAX_PATH];

    (void)snprintf(path, sizeof path, "%s/fuzz-backup-%ld.sdb", folder ? folder : "/tmp",
                   (long)getpid());
    if (sdb__restoration_new(path, UINT64_MAX, &restoration) != SDB_OK ||
        sdb_open(":memory:", NULL, &restoration->files.dbs[0]) != SDB_OK)
        abort();
    restoration->groups[0].copied_bytes = 1;
    reader.context = restoration;
    if (sdb__backup_read(&reader, stream) == SDB_OK &&
        sdb__backup_reader_finish(&reader) == SDB_OK)
        (void)sdb__restoration_finish(restoration, &(sdb_cluster_result){0});
    sdb__backup_reader_done(&reader);
    sdb__restoration_free(restoration);
}

static void write_records(sdb_slice input, struct cipher *cipher, struct text_writer *stream)
{
    struct field_reader in = {.rest = input};
    struct backup_writer writer = {.cipher = cipher};

    while (in.rest.size && !in.failed) {
        struct backup_record record;

        record.type = (enum backup_record_type)sdb__shard_read_number(&in, RECORD_KEY);
        record.group = (uint32_t)sdb__shard_read_number(&in, SDB_SHARD_MAX_GROUPS);
        record.payload = sdb__shard_read_bytes(&in, input.size);
        if (!in.failed) sdb__backup_write(&writer, stream, record);
    }
}

static void read_encrypted(sdb_slice input, sdb_status expected)
{
    static const uint8_t raw[SDB_RAW_KEY_BYTES];
    struct text_writer stream = {.allocator = &sdb__mem_default};
    sdb_encryption_key *key;
    struct cipher *cipher;

    if (sdb_encryption_key_from_bytes(raw, sizeof raw, &key) != SDB_OK) return; /* not built */
    if (key->open(key, NULL, &cipher) != SDB_OK) abort();
    (void)read_in_pieces(input, input.size, key);
    write_records(input, cipher, &stream);
    if (read_in_pieces(written_bytes(&stream), 7, key) != expected ||
        read_in_pieces(written_bytes(&stream), 64, NULL) != expected)
        abort();
    writer_done(&stream);
    cipher->close(cipher);
    sdb_encryption_key_free(key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct text_writer stream = {.allocator = &sdb__mem_default};
    const sdb_slice input = {data, size};
    struct archived_backup backup;
    char key[CLUSTER_KEY_MAX];
    sdb_status status;

    (void)read_in_pieces(input, size, NULL);
    (void)snprintf(key, sizeof key, "%.*s", (int)size, size ? (const char *)data : "");
    if (sdb__cluster_parse_index_key(key, &backup) && !backup.sequence) abort();
    write_records(input, NULL, &stream);
    status = read_in_pieces(written_bytes(&stream), 7, NULL);
    if (status != read_in_pieces(written_bytes(&stream), stream.buffer.size, NULL)) abort();
    read_encrypted(input, status);
    if (stream.buffer.size) restore_records(written_bytes(&stream));
    writer_done(&stream);
    return 0;
}
