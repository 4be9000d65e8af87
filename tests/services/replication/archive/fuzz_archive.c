/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_archive.c: any bytes as a log object, a key and a state file.
 *
 * The input is decoded as it is, and again with the sizes and checksums put right, so that the
 * fuzzer gets past them. What decodes must encode to the same bytes.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "services/replication/archive/store/archive_files.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint8_t scratch[ARCHIVE_BLOCK_MAX];

static void must(bool held)
{
    if (!held) abort();
}

static sdb_status check_frame(void *context, const struct archive_frame *frame)
{
    (void)context;
    must(frame->bytes >= scratch);
    must(frame->size <= sizeof scratch - (size_t)(frame->bytes - scratch));
    must(!frame->first || frame->size >= 16);
    return SDB_OK;
}

static void decode_object(const uint8_t *data, size_t size)
{
    uint8_t again[ARCHIVE_HEADER_BYTES];
    struct archive_header header;
    sdb_status status;

    if (sdb__archive_header_decode(data, size, &header) != SDB_OK) return;
    sdb__archive_header_encode(&header, again);
    must(memcmp(again, data, sizeof again) == 0);
    status = sdb__archive_frames_walk(&header, data, size, scratch, check_frame, NULL);
    must(status == SDB_OK || status == SDB_CORRUPT);
}

static void repair_object(uint8_t *data, size_t size)
{
    uint64_t seed = get_u64(data + 104);

    put_u64(data + 96, size - ARCHIVE_HEADER_BYTES);
    put_u64(data + 120, sdb__digest(data, 120, 0));
    for (size_t at = ARCHIVE_HEADER_BYTES; size - at >= ARCHIVE_BLOCK_HEADER;) {
        const size_t stored = get_u32(data + at + 12);

        if (stored > size - at - ARCHIVE_BLOCK_HEADER) break;
        put_u64(data + at, sdb__digest(data + at + 8, 8 + stored, seed++));
        at += ARCHIVE_BLOCK_HEADER + stored;
    }
}

static void decode_key(const char *key)
{
    struct archive_checkpoint checkpoint;
    char again[ARCHIVE_KEY_BYTES];
    uint64_t sequence;

    if (sdb__archive_parse_log_key(key, &sequence))
        sdb__archive_log_key(sequence, again);
    else if (sdb__archive_parse_checkpoint_key(key, &checkpoint))
        sdb__archive_checkpoint_key(&checkpoint, again);
    else
        return;
    must(strcmp(key, again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *copy = malloc(size + 1);
    struct local_state state;

    must(copy);
    if (size) memcpy(copy, data, size);
    copy[size] = '\0';
    decode_key((const char *)copy);
    decode_object(data, size);
    if (size >= ARCHIVE_HEADER_BYTES) {
        repair_object(copy, size);
        decode_object(copy, size);
    } else if (size == ARCHIVE_STATE_BYTES) {
        put_u64(copy + size - 8, sdb__digest(copy, size - 8, 0));
        must(!sdb__local_state_decode(copy, size, &state) || state.role <= LOCAL_PROMOTED);
    }
    free(copy);
    return 0;
}
