/* SPDX-License-Identifier: Apache-2.0 */
/* stored.c: see stored.h. The functions on superblocks are in superblock.c. */
#include "engine/pager/stored.h"

#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"

static_assert(sizeof(struct page_seal) == SEAL_BYTES, "the map stores whole seals");

static sdb_status transfer_on_queue(const struct sealed_run *run, enum io_kind kind,
                                    uint64_t offset, void *memory, size_t size)
{
    return kind == IO_READ ? sdb__io_read(run->context, run->file, memory, size, offset)
                           : sdb__io_write(run->context, run->file, memory, size, offset);
}

struct sealed_run sdb__stored_run(struct io_queue *queue, struct io_file *file, struct map_entry at)
{
    return (struct sealed_run){transfer_on_queue, queue, file, place_offset(at.place),
                               place_bytes(at.place), at.checksum};
}

sdb_status sdb__stored_read_range(struct io_queue *queue, struct io_file *file, struct map_entry at,
                                  uint64_t offset, void *to, size_t size)
{
    const struct sealed_run run = sdb__stored_run(queue, file, at);
    struct cipher *cipher = sdb__io_cipher(file);

    return cipher ? cipher->read_run(cipher, &run, offset, to, size)
                  : sdb__io_read(queue, file, to, size, run.offset + offset);
}

sdb_status sdb__stored_read(struct io_queue *queue, struct io_file *file, struct map_entry at,
                            void *to, size_t size)
{
    TRY(sdb__stored_read_range(queue, file, at, 0, to, size));
    return sdb__io_cipher(file) || sdb__digest(to, size, 0) == at.checksum ? SDB_OK : SDB_CORRUPT;
}

sdb_status sdb__stored_write(struct io_queue *queue, struct io_file *file, struct map_entry *at,
                             const void *data, size_t size)
{
    struct cipher *cipher = sdb__io_cipher(file);
    struct sealed_run run;

    at->checksum = cipher ? sdb__random_seed() : sdb__digest(data, size, 0);
    run = sdb__stored_run(queue, file, *at);
    return cipher ? cipher->write_run(cipher, &run, 0, data, size)
                  : sdb__io_write(queue, file, data, size, run.offset);
}

sdb_status sdb__stored_open_page(const struct io_file *file, uint64_t checksum,
                                 const struct page_seal *seal, void *bytes, size_t size)
{
    struct cipher *cipher = sdb__io_cipher(file);

    if (!cipher) return sdb__digest(bytes, size, 0) == checksum ? SDB_OK : SDB_CORRUPT;
    return cipher->decrypt(cipher, &(struct cipher_label){CIPHER_PAGE, {0}}, bytes, bytes, size,
                           seal->bytes);
}
