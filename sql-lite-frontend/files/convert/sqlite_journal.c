/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlite_journal.c: finds the committed pages in a SQLite write-ahead log or hot rollback journal.
 *
 * Both are read up to their first invalid record, as SQLite's recovery does. The -shm file is only
 * an index of the log, and is not needed. Memory: 16 bytes for each record.
 */
#include <stdlib.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/files/convert/sqlite_file.h"

enum { RECORD_MAX = 65536 + 24 };

static sdb_status add_page(struct sqlite_file *file, struct sidecar_page page)
{
    TRY(sdb__mem_reserve(file->allocator, &file->sidecar, &file->sidecar_capacity,
                         file->sidecar_count + 1, sizeof page));
    file->sidecar[file->sidecar_count++] = page;
    return SDB_OK;
}

static sdb_status read_at(const struct sqlite_file *file, void *to, size_t size, uint64_t offset)
{
    return sdb__sqlite_read(file, file->sidecar_fd, to, size, offset);
}

/* ---- the write-ahead log ------------------------------------------------------------------ */

enum { WAL_HEADER = 32, FRAME_HEADER = 24, WAL_MAGIC = 0x377f0682, WAL_VERSION = 3007000 };

struct wal_sum {
    uint32_t first, second;
    bool is_big_endian;
};

static void sum_words(struct wal_sum *sum, const uint8_t *at, size_t size)
{
    for (const uint8_t *end = at + size; at < end; at += 8) {
        sum->first += (sum->is_big_endian ? get_be32(at) : get_u32(at)) + sum->second;
        sum->second += (sum->is_big_endian ? get_be32(at + 4) : get_u32(at + 4)) + sum->first;
    }
}

static bool sum_matches(const struct wal_sum *sum, const uint8_t *stored)
{
    return sum->first == get_be32(stored) && sum->second == get_be32(stored + 4);
}

static sdb_status read_wal(struct sqlite_file *file, uint8_t *frame)
{
    uint8_t header[WAL_HEADER];
    struct wal_sum sum = {0};
    size_t committed = 0;
    uint32_t page_size;
    sdb_status status;

    TRY(read_at(file, header, sizeof header, 0));
    page_size = get_be32(header + 8);
    sum.is_big_endian = header[3] & 1;
    sum_words(&sum, header, 24);
    if ((get_be32(header) & ~1u) != WAL_MAGIC || !is_sqlite_page_size(page_size) ||
        !sum_matches(&sum, header + 24))
        return SDB_END;
    if (get_be32(header + 4) != WAL_VERSION)
        return FAIL(SDB_INVALID, "%s-wal has a newer format than sdb can read", file->path);
    for (uint64_t at = WAL_HEADER;; at += FRAME_HEADER + page_size) {
        status = read_at(file, frame, FRAME_HEADER + page_size, at);
        if (status != SDB_OK) break;
        sum_words(&sum, frame, 8);
        sum_words(&sum, frame + FRAME_HEADER, page_size);
        if (!get_be32(frame) || memcmp(frame + 8, header + 16, 8) != 0 ||
            !sum_matches(&sum, frame + 16))
            break;
        TRY(add_page(file, (struct sidecar_page){get_be32(frame), (uint32_t)file->sidecar_count,
                                                 at + FRAME_HEADER}));
        if (!get_be32(frame + 4)) continue; /* only a commit frame has the database's size */
        committed = file->sidecar_count;
        file->has_sidecar = true;
        file->page_size = page_size;
        file->page_count = get_be32(frame + 4);
    }
    if (!MUTANT(convert_keeps_uncommitted_frames)) file->sidecar_count = committed;
    return status;
}

/* ---- the rollback journal ----------------------------------------------------------------- */

static const uint8_t journal_magic[8] = {0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7};
enum { JOURNAL_HEADER = 28, JOURNAL_TRAILER = 16, CHECKSUM_STRIDE = 200, SECTOR_MIN = 32 };

/* A transaction over several files commits by deleting the super-journal that each one names. */
static bool super_journal_is_gone(const struct sqlite_file *file)
{
    uint8_t trailer[JOURNAL_TRAILER];
    char name[SQLITE_PATH_MAX] = "";
    const off_t end = lseek(file->sidecar_fd, 0, SEEK_END) - JOURNAL_TRAILER;
    uint32_t size, as_signed = 0, as_unsigned = 0; /* the sum depends on the writer's `char` */

    if (end < 0 || read_at(file, trailer, sizeof trailer, (uint64_t)end) != SDB_OK ||
        memcmp(trailer + 8, journal_magic, sizeof journal_magic) != 0)
        return false;
    size = get_be32(trailer);
    if (!size || size >= sizeof name || size > end ||
        read_at(file, name, size, (uint64_t)end - size) != SDB_OK)
        return false;
    for (uint32_t i = 0; i < size; i++) {
        const uint8_t byte = (uint8_t)name[i];

        as_unsigned += byte;
        as_signed += byte < 0x80 ? byte : byte - 0x100u;
    }
    return (as_signed == get_be32(trailer + 4) || as_unsigned == get_be32(trailer + 4)) &&
           access(name, F_OK) != 0;
}

/* Reads the records after one header, and moves *at past them. SDB_END: the journal ends. */
static sdb_status read_records(struct sqlite_file *file, const uint8_t *header, uint8_t *record,
                               uint64_t *at)
{
    const uint32_t size = file->page_size;

    /* A count of 0xffffffff means "up to the end of the file". */
    for (uint32_t left = get_be32(header + 8); left; left--, *at += size + 8) {
        uint32_t number, sum = get_be32(header + 12);

        TRY(read_at(file, record, size + 8, *at));
        number = get_be32(record);
        if (!number || number == SQLITE_PENDING_BYTE / size + 1) return SDB_END;
        if (number > file->page_count) continue;
        for (uint32_t back = CHECKSUM_STRIDE; back < size; back += CHECKSUM_STRIDE)
            sum += record[4 + size - back];
        if (sum != get_be32(record + 4 + size)) return SDB_END;
        TRY(add_page(file, (struct sidecar_page){number, (uint32_t)file->sidecar_count, *at + 4}));
    }
    return SDB_OK;
}

static sdb_status read_journal(struct sqlite_file *file, uint8_t *record)
{
    uint8_t header[JOURNAL_HEADER];
    uint32_t sector = 0;

    if (file->has_live_writer || super_journal_is_gone(file)) return SDB_END;
    for (uint64_t at = 0;; at = (at + sector - 1) / sector * sector) {
        TRY(read_at(file, header, sizeof header, at));
        if (memcmp(header, journal_magic, sizeof journal_magic) != 0) return SDB_END;
        if (!at) {
            sector = get_be32(header + 20);
            if (sector < SECTOR_MIN || sector > 65536 || sector & (sector - 1) ||
                !is_sqlite_page_size(get_be32(header + 24)))
                return SDB_END;
            file->has_sidecar = true;
            file->page_count = get_be32(header + 16);
            file->page_size = get_be32(header + 24);
        }
        at += sector;
        TRY(read_records(file, header, record, &at));
    }
}

/* ---- either ------------------------------------------------------------------------------- */

static int compare_pages(const void *left, const void *right)
{
    const struct sidecar_page *a = left, *b = right;

    if (a->number != b->number) return a->number < b->number ? -1 : 1;
    return (a->rank > b->rank) - (a->rank < b->rank);
}

static void keep_last_versions(struct sqlite_file *file)
{
    size_t kept = 0;

    if (!file->sidecar_count) return;
    qsort(file->sidecar, file->sidecar_count, sizeof *file->sidecar, compare_pages);
    for (size_t i = 0; i < file->sidecar_count; i++) {
        if (kept && file->sidecar[kept - 1].number == file->sidecar[i].number) kept--;
        file->sidecar[kept++] = file->sidecar[i];
    }
    file->sidecar_count = kept;
}

static sdb_status try_sidecar(struct sqlite_file *file, const char *suffix,
                              sdb_status (*read)(struct sqlite_file *file, uint8_t *record))
{
    uint8_t *record;
    sdb_status status;

    TRY(sdb__sqlite_open_beside(file, suffix, &file->sidecar_fd));
    if (file->sidecar_fd < 0) return SDB_OK;
    record = sdb__mem_alloc(file->allocator, RECORD_MAX);
    status = record ? read(file, record) : SDB_NOMEM;
    sdb__mem_free(file->allocator, record);
    if (!file->has_sidecar) {
        (void)close(file->sidecar_fd);
        file->sidecar_fd = -1;
    }
    return status == SDB_END ? SDB_OK : status;
}

/* SQLite never has commits in a log while it writes with a rollback journal. */
sdb_status sdb__sqlite_read_sidecar(struct sqlite_file *file)
{
    TRY(try_sidecar(file, "-wal", read_wal));
    if (!file->has_sidecar) TRY(try_sidecar(file, "-journal", read_journal));
    keep_last_versions(file);
    return SDB_OK;
}
