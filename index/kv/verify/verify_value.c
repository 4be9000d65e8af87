/* SPDX-License-Identifier: Apache-2.0 */
/* verify_value.c: checks that a compressed value has its checksum and expands to its size. */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/pager/value_codec.h"
#include "index/kv/verify/verify_run.h"

struct value_check {
    struct verify_run *run;
    struct map_entry at;
    sdb_status read_status;
};

static sdb_status read_checked_range(void *context, uint64_t offset, void *to, size_t size)
{
    struct value_check *c = context;
    struct verify_run *run = c->run;

    c->read_status = sdb__stored_read_range(run->queue, run->what->file, c->at, offset, to, size);
    TRY(c->read_status);
    return sdb__verify_step(run, (size + run->page_size - 1) / run->page_size);
}

sdb_status sdb__verify_compressed_value(struct verify_run *run, struct map_entry at, uint64_t size,
                                        char room[VERIFY_WRONG_ROOM], const char **out_wrong)
{
    const struct cipher *cipher = sdb__io_cipher(run->what->file);
    struct value_check check = {run, at, SDB_OK};
    const struct value_decoder decoder = {
        run->what->allocator, run->room,
        {read_checked_range, &check, run_capacity(cipher, place_bytes(at.place))}, size};
    uint64_t digest = 0;
    const sdb_status status = sdb__value_decode(&decoder, NULL, &digest);

    *out_wrong = NULL;
    if (status == SDB_NOMEM || status == SDB_CANCELLED) return status;
    if (check.read_status != SDB_OK) {
        (void)snprintf(room, VERIFY_WRONG_ROOM, "cannot be read (%s)", sdb_errmsg());
        *out_wrong = room;
    } else if (status != SDB_OK) {
        *out_wrong = "is corrupt (it does not decompress to the size recorded with its key)";
    } else if (!cipher && digest != at.checksum) {
        *out_wrong = "is corrupt (its checksum does not match)";
    }
    return SDB_OK;
}
