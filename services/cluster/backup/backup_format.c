/* SPDX-License-Identifier: Apache-2.0 */
/* backup_format.c: writes and reads the records of a backup. */
#include "services/cluster/backup/backup_format.h"

#include <assert.h>
#include <inttypes.h>
#include <lz4.h>
#include <stdio.h>
#include <time.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"

#define BACKUP_MAGIC "sdb-cluster\n"

enum { PLAIN_VERSION = 1, ENCRYPTED_VERSION = 2 };
enum { MAGIC_BYTES = sizeof BACKUP_MAGIC - 1, ERROR_BYTES = 511 };
enum { AT_GROUP = 2, AT_STORED = 4, AT_RAW = 8, AT_DIGEST = 12, RECORD_HEADER = 20 };

sdb_status sdb__backup_malformed(void)
{
    return FAIL(SDB_CORRUPT, "a record of the backup is malformed");
}

const char *sdb__backup_format_time(uint64_t time_ms, char out_text[BACKUP_TIME_TEXT])
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm = {0};

    (void)gmtime_r(&seconds, &tm);
    (void)snprintf(out_text, BACKUP_TIME_TEXT, "%04d-%02hhu-%02hhuT%02hhu:%02hhu:%02hhu.%03uZ",
                   tm.tm_year + 1900, (uint8_t)(tm.tm_mon + 1), (uint8_t)tm.tm_mday,
                   (uint8_t)tm.tm_hour, (uint8_t)tm.tm_min, (uint8_t)tm.tm_sec,
                   (unsigned)(time_ms % 1000));
    return out_text;
}

/* The bytes that follow a header. */
static size_t body_size(const uint8_t *header)
{
    return (size_t)get_u32(header + AT_STORED) + (header[0] == ENCRYPTED_VERSION ? SEAL_BYTES : 0);
}

/* Each digest covers the one before, so a missing or repeated record is noticed. */
static uint64_t record_digest(const uint8_t *header, uint64_t previous)
{
    return sdb__digest(header + RECORD_HEADER, body_size(header),
                       sdb__digest(header, AT_DIGEST, previous));
}

/* ---- Encryption ---- */

/* The other records are only authenticated, so that downloading a backup needs no key. */
static bool holds_user_data(const uint8_t *header)
{
    return header[1] >= RECORD_COPY && header[1] <= RECORD_VERSIONS;
}

/*
 * Applies cipher_seal or cipher_unseal to a record. The label covers the previous seal, so a record
 * is valid only at its own place in its own stream.
 */
static sdb_status transform_record(__typeof__(cipher_seal) *transform, struct cipher *cipher,
                                   uint8_t *header, uint8_t last_seal[SEAL_BYTES])
{
    const size_t stored = get_u32(header + AT_STORED), plain = holds_user_data(header) ? 0 : stored;
    uint8_t covered[SEAL_BYTES + AT_DIGEST + CIPHER_MAC_BYTES], mac[CIPHER_MAC_BYTES];
    struct cipher_label label = {CIPHER_CLUSTER_BACKUP, {0}};
    uint8_t *payload = header + RECORD_HEADER;

    assert(header[0] == ENCRYPTED_VERSION);
    memcpy(covered, last_seal, SEAL_BYTES);
    memcpy(covered + SEAL_BYTES, header, AT_DIGEST);
    cipher->sign(cipher, label.purpose, payload, plain, covered + SEAL_BYTES + AT_DIGEST);
    cipher->sign(cipher, label.purpose, covered, sizeof covered, mac);
    for (size_t i = 0; i < sizeof mac / 8; i++) label.fields[i] = get_u64(mac + 8 * i);
    TRY(transform(cipher, &label, payload + plain, stored - plain));
    if (!MUTANT(backup_seals_not_chained)) memcpy(last_seal, payload + stored, SEAL_BYTES);
    return SDB_OK;
}

/* ---- Writing ---- */

static sdb_status append_record(struct backup_writer *writer, struct text_writer *out,
                                struct backup_record record)
{
    const size_t raw = record.payload.size;
    uint8_t *header;
    int stored = 0;

    assert(raw <= BACKUP_MAX_RECORD && record.group <= SDB_SHARD_MAX_GROUPS);
    if (out->failed) return SDB_NOMEM;
    TRY(sdb__buffer_reserve(out->allocator, &out->buffer,
                            out->buffer.size + RECORD_HEADER + raw + SEAL_BYTES));
    header = out->buffer.data + out->buffer.size;
    if (raw > 1 && record.type != RECORD_KEY)
        stored = LZ4_compress_default(record.payload.data, (char *)header + RECORD_HEADER, (int)raw,
                                      (int)raw - 1);
    if (!stored && raw) memcpy(header + RECORD_HEADER, record.payload.data, raw);
    if (!stored) stored = (int)raw;
    header[0] = writer->cipher ? ENCRYPTED_VERSION : PLAIN_VERSION;
    header[1] = (uint8_t)record.type;
    put_u16(header + AT_GROUP, (uint16_t)record.group);
    put_u32(header + AT_STORED, (uint32_t)stored);
    put_u32(header + AT_RAW, (uint32_t)raw);
    if (writer->cipher)
        TRY(transform_record(cipher_seal, writer->cipher, header, writer->last_seal));
    writer->digest = record_digest(header, writer->digest);
    put_u64(header + AT_DIGEST, writer->digest);
    out->buffer.size += RECORD_HEADER + body_size(header);
    return SDB_OK;
}

void sdb__backup_write(struct backup_writer *writer, struct text_writer *out,
                       struct backup_record record)
{
    if (!writer->has_begun) write_text(out, BACKUP_MAGIC);
    if (!writer->has_begun && writer->cipher) {
        const struct backup_record key = {RECORD_KEY, 0,
                                          {writer->cipher->header, KEY_HEADER_BYTES}};

        out->failed = append_record(writer, out, key) != SDB_OK;
    }
    writer->has_begun = true;
    out->failed = append_record(writer, out, record) != SDB_OK;
}

static void write_payload(struct backup_writer *writer, struct text_writer *out,
                          enum backup_record_type type, struct text_writer *payload)
{
    out->failed |= payload->failed;
    sdb__backup_write(writer, out, (struct backup_record){type, 0, written_bytes(payload)});
    writer_done(payload);
}

void sdb__backup_write_cut(struct backup_writer *writer, struct text_writer *out,
                           enum backup_record_type type, const struct backup_cut *cut)
{
    struct text_writer payload = {.allocator = out->allocator};

    sdb__shard_write_number(&payload, cut->kind);
    sdb__shard_write_number(&payload, cut->time_ms);
    sdb__shard_write_number(&payload, cut->run);
    sdb__shard_write_number(&payload, cut->group_count);
    for (uint32_t g = 0; g <= cut->group_count; g++) {
        sdb__shard_write_number(&payload, cut->groups[g].raft_id);
        sdb__shard_write_number(&payload, cut->groups[g].next);
    }
    write_payload(writer, out, type, &payload);
}

void sdb__backup_write_error(struct backup_writer *writer, struct text_writer *out,
                             sdb_status status)
{
    struct text_writer payload = {.allocator = out->allocator};

    sdb__shard_write_number(&payload, (uint64_t)-(status < 0 ? status : SDB_IO));
    write_text(&payload, status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
    write_payload(writer, out, RECORD_ERROR, &payload);
}

/* ---- Reading ---- */

static sdb_status read_cut(sdb_slice payload, struct backup_cut *out_cut)
{
    struct field_reader in = {.rest = payload};

    out_cut->kind = (enum backup_kind)sdb__shard_read_number(&in, BACKUP_LEADERLESS);
    out_cut->time_ms = sdb__shard_read_number(&in, INT64_MAX);
    out_cut->run = sdb__shard_read_number(&in, INT64_MAX);
    out_cut->group_count = (uint32_t)sdb__shard_read_number(&in, SDB_SHARD_MAX_GROUPS);
    for (uint32_t g = 0; g <= out_cut->group_count; g++) {
        out_cut->groups[g].raft_id = sdb__shard_read_number(&in, UINT64_MAX);
        out_cut->groups[g].next = sdb__shard_read_number(&in, INT64_MAX);
    }
    return in.failed || in.rest.size ? sdb__backup_malformed() : SDB_OK;
}

static sdb_status read_error(sdb_slice payload)
{
    struct field_reader in = {.rest = payload};
    const int code = (int)sdb__shard_read_number(&in, (uint64_t)-SDB_WRONG_KEY);

    if (!code || in.rest.size > ERROR_BYTES) return sdb__backup_malformed();
    return FAIL((sdb_status)-code, "%.*s", (int)in.rest.size, (const char *)in.rest.data);
}

static sdb_status take_record(struct backup_reader *reader, const struct backup_record *record)
{
    if (record->type == RECORD_ERROR) return read_error(record->payload);
    if (reader->has_end || reader->has_start == (record->type == RECORD_START))
        return sdb__backup_malformed();
    if (record->type == RECORD_START) TRY(read_cut(record->payload, &reader->start));
    if (record->type == RECORD_END) TRY(read_cut(record->payload, &reader->end));
    reader->has_start = true;
    reader->has_end = record->type == RECORD_END;
    if (record->group > reader->start.group_count ||
        (reader->has_end && (reader->end.kind != reader->start.kind ||
                             reader->end.group_count != reader->start.group_count)))
        return sdb__backup_malformed();
    return reader->visit ? reader->visit(reader->context, reader, record) : SDB_OK;
}

static sdb_status damaged_at(const struct backup_reader *reader)
{
    return FAIL(SDB_CORRUPT, "the backup is damaged in the record at byte %" PRIu64,
                reader->offset);
}

/* The first record decides whether the stream is encrypted. */
static sdb_status open_stream_key(struct backup_reader *reader, const uint8_t *header)
{
    reader->is_encrypted = header[1] == RECORD_KEY;
    if (reader->is_encrypted ? reader->visit && !reader->key : reader->key != NULL)
        return FAIL(SDB_WRONG_KEY, reader->key ? "the backup is not encrypted, but a key was given"
                                               : "the backup is encrypted, and no key was given");
    if (!reader->is_encrypted) return SDB_OK;
    if (get_u32(header + AT_STORED) != KEY_HEADER_BYTES) return sdb__backup_malformed();
    memcpy(reader->key_header, header + RECORD_HEADER, KEY_HEADER_BYTES);
    return reader->key ? reader->key->open(reader->key, reader->key_header, &reader->cipher)
                       : SDB_OK;
}

/* Verifies a whole record, and decrypts it in place if there is a key. */
static sdb_status open_record(struct backup_reader *reader, uint8_t *header)
{
    const bool is_first = reader->offset == MAGIC_BYTES;
    sdb_status status;

    reader->digest = record_digest(header, reader->digest);
    if (reader->digest != get_u64(header + AT_DIGEST)) return damaged_at(reader);
    if (is_first) TRY(open_stream_key(reader, header));
    if (header[0] != (reader->is_encrypted ? ENCRYPTED_VERSION : PLAIN_VERSION) ||
        header[1] < RECORD_START || header[1] > (is_first ? RECORD_KEY : RECORD_ERROR))
        return sdb__backup_malformed();
    if (!reader->cipher) return SDB_OK;
    status = transform_record(cipher_unseal, reader->cipher, header, reader->last_seal);
    if (status != SDB_CORRUPT) return status;
    return FAIL(status, "the record at byte %" PRIu64 " of the backup failed authentication",
                reader->offset);
}

/* Sets *out_used to the size of the record, or to 0 if it is incomplete. */
static sdb_status read_record(struct backup_reader *reader, uint8_t *header, size_t size,
                              size_t *out_used)
{
    const uint32_t stored = get_u32(header + AT_STORED), raw = get_u32(header + AT_RAW);
    struct backup_record record = {(enum backup_record_type)header[1], get_u16(header + AT_GROUP),
                                   {header + RECORD_HEADER, raw}};

    *out_used = 0;
    if (!reader->has_start && header[0] > ENCRYPTED_VERSION)
        return FAIL(SDB_INVALID, "the backup has format %d, which needs a newer sdb", header[0]);
    if (raw > BACKUP_MAX_RECORD || stored > raw) return damaged_at(reader);
    if (size - RECORD_HEADER < body_size(header)) return SDB_OK;
    TRY(open_record(reader, header));
    *out_used = RECORD_HEADER + body_size(header);
    if (record.type == RECORD_KEY) return SDB_OK;
    if (reader->is_encrypted && !reader->cipher && holds_user_data(header)) {
        assert(!reader->visit);
        record.payload.size = 0;
    } else if (stored < raw) {
        TRY(sdb__buffer_reserve(reader->allocator, &reader->payload, raw));
        if (LZ4_decompress_safe(record.payload.data, (char *)reader->payload.data, (int)stored,
                                (int)raw) != (int)raw)
            return damaged_at(reader);
        record.payload.data = reader->payload.data;
    }
    return take_record(reader, &record);
}

sdb_status sdb__backup_read(struct backup_reader *reader, sdb_slice bytes)
{
    struct buffer *input = &reader->input;
    size_t at = 0, used = 1;

    if (!bytes.size) return SDB_OK;
    TRY(sdb__buffer_append(reader->allocator, input, bytes.data, bytes.size));
    if (!reader->offset) {
        if (input->size < MAGIC_BYTES) return SDB_OK;
        if (memcmp(input->data, BACKUP_MAGIC, MAGIC_BYTES) != 0)
            return FAIL(SDB_INVALID, "it is not a backup of a cluster; for a backup of one "
                                     "database, use 'sdb restore'");
        reader->offset = at = MAGIC_BYTES;
    }
    for (; used && input->size - at >= RECORD_HEADER; at += used, reader->offset += used)
        TRY(read_record(reader, input->data + at, input->size - at, &used));
    input->size -= at;
    if (at) memmove(input->data, input->data + at, input->size);
    return SDB_OK;
}

sdb_status sdb__backup_reader_finish(const struct backup_reader *reader)
{
    if (reader->has_end) return reader->input.size ? damaged_at(reader) : SDB_OK;
    return FAIL(SDB_CORRUPT, "the backup is incomplete: it ends after %" PRIu64 " bytes",
                reader->offset + reader->input.size);
}

void sdb__backup_reader_done(struct backup_reader *reader)
{
    if (reader->cipher) reader->cipher->close(reader->cipher);
    reader->cipher = NULL;
    sdb__buffer_done(reader->allocator, &reader->input);
    sdb__buffer_done(reader->allocator, &reader->payload);
}
