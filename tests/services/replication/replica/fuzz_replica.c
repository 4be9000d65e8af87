/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_replica.c: any bytes as a replica's request, as a primary's reply, and as what happens to a
 * backlog. What is accepted must encode to the same bytes, and a backlog must send whole, ordered
 * commits.
 */
#include <stdlib.h>

#include "services/replication/replica/replica_backlog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(condition) ((condition) ? (void)0 : abort())

enum { BACKLOG_BYTES = 1000, HEAD_BYTES = 56 };

static void read_messages(sdb_slice input)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    sdb_slice rest = input;
    struct entry_frame frame;
    struct batch_head head;
    struct pull pull;

    if (sdb__pull_read(input, &pull) == SDB_OK) {
        sdb__pull_write(&out, &pull);
        REQUIRE(out.buffer.size == input.size && !memcmp(out.buffer.data, input.data, input.size));
    } else if (sdb__batch_head_read(&rest, &head) == SDB_OK) {
        const void *frames = rest.data;

        while (sdb__entry_frame_read(&rest, &frame) == SDB_OK) sdb__entry_frame_write(&out, &frame);
        REQUIRE(out.buffer.size == input.size - HEAD_BYTES - rest.size);
        REQUIRE(!out.buffer.size || !memcmp(out.buffer.data, frames, out.buffer.size));
    }
    writer_done(&out);
}

/* Here the checksum of a commit's last entry is its sequence, and that of the others is 0. */
static void check_backlog(struct backlog *b, uint64_t sequence, uint64_t last)
{
    const struct pull pull = {.sequence = sequence, .checksum = sequence};
    struct text_writer out = {.allocator = &sdb__mem_default};
    const bool continues = sdb__backlog_match(b, sequence, sequence) == BACKLOG_CONTINUES;
    struct entry_frame frame;
    sdb_slice rest;

    sdb__backlog_write(b, &pull, last, SIZE_MAX, &out);
    rest = (sdb_slice){out.buffer.data, out.buffer.size};
    while (sdb__entry_frame_read(&rest, &frame) == SDB_OK) {
        REQUIRE(continues && frame.position.index == sequence + 1);
        if (frame.checksum) sequence++;
    }
    REQUIRE(b->bytes <= BACKLOG_BYTES && (continues ? sequence == last : sequence < last));
    writer_done(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t bytes[256];
    bool is_within = false;
    uint64_t sequence = 0;
    struct backlog b;

    read_messages((sdb_slice){data, size});
    sdb__backlog_init(&b, &sdb__mem_default, BACKLOG_BYTES);
    for (size_t i = 0; i < size; i++) {
        const bool is_last = data[i] & 1;

        sdb__backlog_add(&b, &(sdb_applied_entry){
                                 .position = {1, sequence + 1}, .entry = {bytes, data[i] | 1u},
                                 .sequence = sequence + 1, .checksum = is_last ? sequence + 1 : 0,
                                 .is_first = !is_within || (data[i] & 6) == 6, .is_last = is_last});
        is_within = !is_last;
        sequence += is_last;
        check_backlog(&b, sequence - (data[i] >> 5) % (sequence + 1), sequence);
    }
    sdb__backlog_done(&b);
    return 0;
}
