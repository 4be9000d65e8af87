/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_raft_log.c: arbitrary manifests and records to the reader of the Raft log.
 *
 * The input is a size byte, that many bytes of manifest, and the segments, which a record of type 0
 * separates. The checksums are made right, so that the fuzzer gets past them. If the log opens,
 * every entry must be readable, also after an append, a compaction and another open.
 */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "services/cluster/node/node_codec.h"
#include "services/cluster/node/raft_log_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { MAX_INPUT_BYTES = 4096, MAX_SEGMENTS = 4 };

static void require(bool holds)
{
    if (!holds) abort();
}

static void write_file(struct io *io, const char *path, const uint8_t *bytes, size_t size)
{
    struct io_queue *queue = NULL;
    struct io_file *file = NULL;

    require(sdb__io_queue_new(io, 1, &queue) == SDB_OK);
    require(sdb__io_open(io, path, IO_OPEN_WRITE | IO_OPEN_CREATE, &file) == SDB_OK);
    require(!size || sdb__io_write(queue, file, bytes, size, 0) == SDB_OK);
    sdb__io_close(file);
    sdb__io_queue_free(queue);
}

/* Returns the size of the segment. A record whose checksum field is not 0 stays damaged. */
static size_t fix_checksums(uint64_t salt, uint32_t segment, uint8_t *bytes, size_t size)
{
    size_t offset = 0;

    while (offset + RECORD_HEADER_BYTES <= size && bytes[offset + 12] != 0) {
        uint8_t *header = bytes + offset;
        const size_t data_size = get_u32(header + 4);
        const bool fits = offset + record_bytes(data_size) <= size;

        if (fits) put_u64(header + 32, sdb__digest(header + RECORD_HEADER_BYTES, data_size, 0));
        put_u32(header, get_u32(header) ^ (uint32_t)sdb__digest(
                            header + 4, RECORD_HEADER_BYTES - 4,
                            salt ^ ((uint64_t)segment << 32 | offset)));
        if (!fits) return size;
        offset += record_bytes(data_size);
    }
    return offset + RECORD_HEADER_BYTES <= size ? offset + RECORD_HEADER_BYTES : size;
}

static void write_folder(struct io *io, const uint8_t *data, size_t size)
{
    uint8_t manifest[256 + 8] = {0}, rest[MAX_INPUT_BYTES];
    const size_t manifest_size = data[0] < size ? data[0] : size - 1;
    size_t offset = 0;

    require(sdb__io_folder_make(io, "raft") == SDB_OK);
    memcpy(manifest, data + 1, manifest_size);
    put_u64(manifest + manifest_size, sdb__digest(manifest, manifest_size, 0));
    write_file(io, "raft/manifest", manifest, manifest_size + 8);
    size -= 1 + manifest_size;
    memcpy(rest, data + 1 + manifest_size, size);
    for (uint32_t segment = 1; segment <= MAX_SEGMENTS && offset < size; segment++) {
        char path[] = "raft/00000000.log";
        const size_t length =
            fix_checksums(get_u64(manifest + 16), segment, rest + offset, size - offset);

        path[12] = (char)('0' + segment);
        write_file(io, path, rest + offset, length);
        offset += length;
    }
}

static void read_all(struct raft_log *log)
{
    static struct node_metadata metadata;
    const struct raft_log_base base = sdb__raft_log_base(log);

    (void)sdb__node_metadata_decode(base.metadata, &metadata);
    for (uint64_t index = base.index + 1; index <= sdb__raft_log_last_index(log); index++) {
        struct raft_log_entry entry;

        require(sdb__raft_log_read(log, index, &entry) == SDB_OK && entry.index == index);
        (void)sdb__membership_decode(&(sdb_raft_entry){.index = index, .data = entry.data},
                                     &metadata.config, &metadata.table);
    }
}

static void use_log(const struct raft_log_options *options, struct raft_log *log)
{
    const uint64_t last = sdb__raft_log_last_index(log) + 1;
    struct raft_log_base base = sdb__raft_log_base(log);

    read_all(log);
    base.index += (last - base.index) / 2;
    require(sdb__raft_log_append(log, &(struct raft_log_entry){.index = last}) == SDB_OK);
    require(sdb__raft_log_compact(log, &base) == SDB_OK);
    sdb__raft_log_close(log);
    require(sdb__raft_log_open(options, &log) == SDB_OK);
    require(sdb__raft_log_last_index(log) == last);
    read_all(log);
    sdb__raft_log_close(log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct raft_log_options options = {
        .allocator = &sdb__mem_default, .folder = "raft", .segment_bytes = 512};
    struct raft_log *log = NULL;

    if (!size || size > MAX_INPUT_BYTES) return 0;
    require(sdb__io_new_memory(options.allocator, &options.io) == SDB_OK);
    write_folder(options.io, data, size);
    if (sdb__raft_log_open(&options, &log) == SDB_OK) use_log(&options, log);
    sdb__io_free(options.io);
    return 0;
}
