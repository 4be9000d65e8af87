/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_archive.c
 *
 * Idea: an archived log is a log: the same names, headers and records, so that reading it back is
 *   reading a log. Before a segment is recycled its records are read, checked and copied.
 * Invariants: I1 a copy is durable, and then has its name durably, before its segment may go; and
 *   what was copied is durable before the copy is. I2 a
 *   segment with others behind it is copied whole or not at all. I3 what lies behind the last
 *   record (zeros, or an earlier life) is not copied.
 * Costs: each segment is read and written once more, by the thread that makes checkpoints.
 * Not here: which logs follow each other (index/kv/recovery/timeline.h).
 */
#include "wal/wal_archive.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "engine/base/status.h"
#include "wal/wal_internal.h"
#include "wal/wal_reader.h"

enum { PATH_MOST = WAL_PATH_MAX + 32 };

struct archiving {
    struct wal_reader r;
    const char *archive;
    char folder[PATH_MOST]; /* in it, of this log */
    uint64_t reached;       /* LSN behind what was archived last */
    uint64_t end_lsn;       /* behind what is to be archived */
    const struct wal_statement *statement; /* or NULL */
    const struct wal_writer *writer;       /* for the file "begin"; or NULL */
    struct cipher *writer_cipher;          /* of the writer in that file; or NULL */
    struct wal_header first; /* of the first segment that was looked at; number 0: none */
};

static sdb_status begin(struct archiving *a, struct io *io, const sdb_allocator *allocator,
                        const char *folder, const struct wal_identity *identity,
                        const char *archive)
{
    *a = (struct archiving){.r = {.io = io, .allocator = allocator, .folder = folder,
                                  .identity = *identity},
                            .archive = archive, .end_lsn = UINT64_MAX};
    if (strlen(archive) > WAL_FOLDER_MAX - 17)
        return FAIL(SDB_LIMIT, "the archive path is longer than %d bytes",
                    WAL_FOLDER_MAX - 17);
    (void)snprintf(a->folder, sizeof a->folder, "%s/%016llx", archive,
                   (unsigned long long)identity->log_id);
    TRY(sdb__io_queue_new(io, 1, &a->r.queue));
    a->r.window = sdb__mem_alloc(allocator, WAL_WINDOW);
    return a->r.window ? SDB_OK : SDB_NOMEM;
}

/* Makes a folder durably, if it is not there. */
static sdb_status make_folder(struct io *io, const char *path)
{
    sdb_status status = sdb__io_folder_make(io, path);

    if (status != SDB_OK && status != SDB_EXISTS) return status;
    return sdb__io_parent_sync(io, path);
}

/*
 * The end of the records in the open segment, as an offset in its file; *out_whole: nothing can
 * follow in it.
 */
static sdb_status measure(struct archiving *a, uint64_t *out_end, bool *out_whole)
{
    const struct wal_header *header = &a->r.header;
    uint64_t offset = WAL_SEGMENT_HEADER;
    struct wal_record record = {0};

    while (header->file_bytes - offset >= WAL_RECORD_HEADER && record.kind != WAL_KIND_CLOSE) {
        uint64_t lsn = header->first_lsn + (offset - WAL_SEGMENT_HEADER);
        uint8_t *at;

        if (lsn >= a->end_lsn) break;
        TRY(sdb__wal_window_get(&a->r, offset, WAL_RECORD_HEADER, &at));
        if (!at || !sdb__wal_format_peek(at, header->file_bytes - offset, &record)) break;
        TRY(sdb__wal_window_get(&a->r, offset, record.bytes, &at));
        if (!at || !sdb__wal_format_verify(at, &record, header->identity.log_id, lsn)) break;
        offset += record.bytes;
    }
    *out_end = offset;
    *out_whole = record.kind == WAL_KIND_CLOSE || header->file_bytes - offset < WAL_RECORD_HEADER;
    return SDB_OK;
}

/* Writes `header`, and then bytes up to `end` of the open segment, to a new and durable file. */
static sdb_status copy_to(struct archiving *a, const char *path, struct wal_header header,
                          uint64_t end)
{
    uint8_t start[WAL_SEGMENT_HEADER];
    struct io_file *file;
    sdb_status status;

    if (a->statement) header.statement = *a->statement;
    sdb__wal_format_put_header(start, &header);
    if (a->writer) {
        sdb__wal_format_put_writer(start, a->writer);
        TRY(sdb__wal_format_seal_writer(start, a->writer_cipher));
    }
    TRY(sdb__io_open(a->r.io, path, IO_OPEN_WRITE | IO_OPEN_CREATE, &file));
    status = sdb__io_truncate(file, 0); /* left by an attempt that a crash ended */
    if (status == SDB_OK) status = sdb__io_write(a->r.queue, file, start, sizeof start, 0);
    for (uint64_t at = sizeof start; status == SDB_OK && at < end;) {
        size_t size = end - at < WAL_WINDOW ? (size_t)(end - at) : WAL_WINDOW;
        uint8_t *bytes;

        status = sdb__wal_window_get(&a->r, at, size, &bytes);
        if (status == SDB_OK && !bytes)
            status = FAIL(SDB_CORRUPT, "%s was truncated while being archived",
                          sdb__io_path(a->r.file));
        if (status == SDB_OK) status = sdb__io_write(a->r.queue, file, bytes, size, at);
        at += size;
    }
    if (status == SDB_OK) status = sdb__io_sync(a->r.queue, file);
    sdb__io_close(file);
    return status;
}

/* Durably writes the file "begin" or "end" of the log. */
static sdb_status write_mark(struct archiving *a, const char *name, struct wal_header header)
{
    char path[PATH_MOST + 16], part[PATH_MOST + 24];

    (void)snprintf(path, sizeof path, "%s/%s", a->folder, name);
    (void)snprintf(part, sizeof part, "%s.part", path);
    TRY(make_folder(a->r.io, a->archive));
    TRY(make_folder(a->r.io, a->folder));
    TRY(copy_to(a, part, header, WAL_SEGMENT_HEADER));
    TRY(sdb__io_rename(a->r.io, part, path));
    return sdb__io_folder_sync(a->r.io, a->folder);
}

/* *out_size: of an archived segment; 0: it is not there. */
static sdb_status archived_size(struct archiving *a, const char *path, uint64_t *out_size)
{
    struct io_file *file;
    sdb_status status = sdb__io_open(a->r.io, path, 0, &file);

    *out_size = 0;
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    status = sdb__io_size(file, out_size);
    sdb__io_close(file);
    return status;
}

/* Did another log go on from farther behind? Then the archive has another history, too. */
static sdb_status is_followed(struct archiving *a, bool *out_is)
{
    struct wal_archived *logs;
    size_t count;

    *out_is = false;
    TRY(sdb__wal_archive_list(a->r.io, a->r.allocator, a->archive, a->r.identity.database_id, &logs,
                              &count));
    for (size_t i = 0; i < count && !*out_is; i++)
        *out_is = logs[i].previous == a->r.identity.log_id &&
                  wal_archived_continues_at(&logs[i]) > a->end_lsn;
    sdb__mem_free(a->r.allocator, logs);
    return SDB_OK;
}

/*
 * The archive has more of a segment, `*size` bytes, than the log. If the log ends in it, a recovery
 * that came to nothing has archived what the log has lost since, and it goes: *size is 0. If it
 * does not, the segment was damaged after it had been archived, and was whole.
 */
static sdb_status judge_longer(struct archiving *a, const char *path, uint64_t *size, bool *whole)
{
    bool followed;

    if (a->reached < a->end_lsn) {
        *whole = true;
        a->reached = wal_header_end(&a->r.header);
        return SDB_OK;
    }
    TRY(is_followed(a, &followed));
    if (followed) return SDB_OK;
    *size = 0;
    return sdb__io_remove(a->r.io, path);
}

/*
 * Archives one segment, if it is the log's. *out_whole: all records that it can hold are there;
 * only then others may follow. A crash can leave an archived segment half recycled, with its old
 * name and a new or torn header. It counts as whole.
 */
static sdb_status archive_one(struct archiving *a, uint64_t number, bool *out_ours,
                              bool *out_whole)
{
    char path[WAL_PATH_MAX], part[PATH_MOST];
    enum wal_found found;
    uint64_t end, size;

    *out_whole = false;
    TRY(sdb__wal_segment_path(a->folder, number, path));
    (void)snprintf(part, sizeof part, "%s.part", path);
    TRY(sdb__wal_window_open(&a->r, number, &found));
    *out_ours = found == WAL_FOUND_OURS;
    TRY(archived_size(a, path, &size));
    if (!*out_ours) {
        *out_whole = size > 0;
        return SDB_OK;
    }
    if (!a->first.number) a->first = a->r.header;
    TRY(measure(a, &end, out_whole));
    a->reached = *out_whole ? wal_header_end(&a->r.header)
                            : a->r.header.first_lsn + (end - WAL_SEGMENT_HEADER);
    if (size > end && !*out_whole) TRY(judge_longer(a, path, &size, out_whole));
    if (size == 0 && end == WAL_SEGMENT_HEADER) return SDB_OK;
    TRY(make_folder(a->r.io, a->archive));
    TRY(make_folder(a->r.io, a->folder));
    if (size == 0) {
        TRY(sdb__io_sync(a->r.queue, a->r.file)); /* who wrote it may have died before he did */
        TRY(copy_to(a, part, a->r.header, end));
        TRY(sdb__io_rename(a->r.io, part, path));
    }
    return sdb__io_folder_sync(a->r.io, a->folder);
}

static int compare_numbers(const void *left, const void *right)
{
    const uint64_t *a = left, *b = right;

    return (*a > *b) - (*a < *b);
}

static sdb_status archive_all(struct archiving *a, uint64_t end_lsn)
{
    sdb_status status = sdb__wal_window_list(&a->r);
    bool ours = false, whole = true, any = false;

    a->end_lsn = end_lsn;
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    if (a->r.count) qsort(a->r.numbers, a->r.count, sizeof *a->r.numbers, compare_numbers);
    for (size_t i = 0; i < a->r.count && (!any || a->reached < end_lsn); i++) {
        TRY(archive_one(a, a->r.numbers[i], &ours, &whole));
        any |= ours;
        if (any && !whole) break; /* also at one whose header is damaged */
    }
    a->first.end_lsn = end_lsn;
    if (any && a->statement) TRY(write_mark(a, "end", a->first));
    if (!any || a->reached >= end_lsn) return SDB_OK;
    return FAIL(SDB_CORRUPT,
                "the log in %s is corrupt at LSN %llu and continues to %llu: make a new backup",
                a->r.folder, (unsigned long long)a->reached, (unsigned long long)end_lsn);
}

/* Says what failed, and that it was archiving. */
static sdb_status finish(struct archiving *a, sdb_status status)
{
    sdb__wal_window_done(&a->r);
    if (status == SDB_OK || status == SDB_NOMEM) return status;
    return sdb__status_add(status, "the log cannot be archived in %s", a->archive);
}

sdb_status sdb__wal_archive_begin(struct wal *wal, uint64_t restored_ms,
                                  const struct wal_statement *statement,
                                  const struct wal_writer *writer)
{
    const struct wal_header header = {
        .identity = wal->identity, .number = wal->head->number, .first_lsn = wal->head->first_lsn,
        .file_bytes = wal->head->file_bytes, .previous = wal->previous, .skipped = wal->skipped,
        .restored_ms = restored_ms};
    struct archiving a;
    sdb_status status = begin(&a, wal->io, wal->allocator, wal->folder, &wal->identity,
                              wal->archive);

    a.statement = statement;
    a.writer = writer;
    a.writer_cipher = wal->identity.cipher;
    if (status == SDB_OK) status = write_mark(&a, "begin", header);
    return finish(&a, status);
}

void sdb__wal_archive_state(struct wal *wal, const struct wal_statement *statement)
{
    wal->statement = *statement;
}

sdb_status sdb__wal_archive_rest(struct io *io, const sdb_allocator *allocator, const char *folder,
                                 const struct wal_identity *identity, uint64_t end_lsn,
                                 const char *archive, const struct wal_statement *statement)
{
    struct archiving a;
    sdb_status status = begin(&a, io, allocator, folder, identity, archive);

    a.statement = statement;
    if (status == SDB_OK) status = archive_all(&a, end_lsn);
    return finish(&a, status);
}

sdb_status sdb__wal_archive_before(struct wal *wal, uint64_t lsn)
{
    struct wal_segment *segment;
    struct archiving a;
    sdb_status status = begin(&a, wal->io, wal->allocator, wal->folder, &wal->identity,
                              wal->archive);

    a.statement = &wal->statement;
    for (segment = wal->head; status == SDB_OK;) {
        uint64_t number = 0;
        bool ours, whole;

        pthread_mutex_lock(&wal->mutex);
        while (segment != wal->current && segment->archived) segment = segment->next;
        if (segment != wal->current && wal_segment_end(segment) <= lsn &&
            wal_segment_end(segment) <= wal->durable)
            number = segment->number;
        pthread_mutex_unlock(&wal->mutex);
        if (number == 0) break;
        status = archive_one(&a, number, &ours, &whole);
        if (status == SDB_OK && !whole)
            status = FAIL(SDB_CORRUPT, "log segment %llu in %s is corrupt: make a new backup",
                          (unsigned long long)number, wal->folder);
        if (status == SDB_OK) segment->archived = true;
    }
    return finish(&a, status);
}

/* ---- what is in an archive ---------------------------------------------------------------- */

struct listing {
    struct archiving a;
    struct wal_archived *logs;
    size_t count, capacity;
    bool lists_all;
    uint8_t database_id[16];
};

/* Enters a folder of the archive whose name is a log's id. */
static sdb_status note_log(void *context, const char *name)
{
    struct listing *l = context;
    char file[WAL_NAME_SIZE];
    uint64_t id;

    if (strlen(name) != 16) return SDB_OK;
    (void)snprintf(file, sizeof file, "%s.log", name);
    if (!sdb__wal_format_number(file, &id) || id == 0) return SDB_OK;
    TRY(sdb__mem_reserve(l->a.r.allocator, &l->logs, &l->capacity, l->count + 1,
                         sizeof *l->logs));
    l->logs[l->count] = (struct wal_archived){.identity = l->a.r.identity};
    l->logs[l->count].identity.log_id = id;
    memcpy(l->logs[l->count].name, name, sizeof l->logs->name);
    l->count++;
    return SDB_OK;
}

static void note_header(struct wal_archived *log, const struct wal_header *header)
{
    log->previous = header->previous;
    log->skipped = header->skipped;
    log->features |= header->statement.features;
    log->has_old_segment |= !header->statement.time_ms;
    if (header->first_lsn < log->first_lsn) log->first_lsn = header->first_lsn;
}

/* Finds the first LSN of a log, and what it follows, in the folder that the reader is at. */
static sdb_status look_into(struct wal_reader *r, struct wal_archived *log)
{
    log->first_lsn = UINT64_MAX;
    r->identity = log->identity;
    r->count = 0;
    TRY(sdb__wal_window_list(r));
    for (size_t i = 0; i < r->count; i++) {
        enum wal_found found;

        TRY(sdb__wal_window_open(r, r->numbers[i], &found));
        if (found == WAL_FOUND_OURS) note_header(log, &r->header);
    }
    return SDB_OK;
}

/* SDB_END if the file is absent, damaged, or of another log. Its bytes stay in the window. */
static sdb_status read_mark(struct archiving *a, const char *name, uint64_t log_id,
                            struct wal_header *out_header)
{
    char path[PATH_MOST + 16];
    struct io_file *file;
    sdb_status status;

    (void)snprintf(path, sizeof path, "%s/%s", a->folder, name);
    status = sdb__io_open(a->r.io, path, 0, &file);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_END : status;
    a->r.window_size = 0;
    status = sdb__io_read(a->r.queue, file, a->r.window, WAL_SEGMENT_HEADER, 0);
    sdb__io_close(file);
    if (status != SDB_OK) return status == SDB_CORRUPT ? SDB_END : status;
    return sdb__wal_format_get_header(a->r.window, out_header) == SDB_OK &&
                   out_header->identity.log_id == log_id
               ? SDB_OK : SDB_END;
}

sdb_status sdb__wal_archive_writer(struct io *io, const sdb_allocator *allocator,
                                   const char *archive, uint64_t log_id, struct cipher *cipher,
                                   struct wal_writer *out_writer)
{
    struct wal_header header;
    struct archiving a;
    sdb_status status = begin(&a, io, allocator, archive, &(struct wal_identity){.log_id = log_id},
                              archive);

    memset(out_writer, 0, sizeof *out_writer);
    if (status == SDB_OK) status = read_mark(&a, "begin", log_id, &header);
    if (status == SDB_OK) status = sdb__wal_format_unseal_writer(a.r.window, cipher);
    if (status == SDB_OK) sdb__wal_format_get_writer(a.r.window, out_writer);
    sdb__wal_window_done(&a.r);
    return status == SDB_END ? SDB_OK : status;
}

/* The file "begin" is in the window. */
static sdb_status note_writer(struct archiving *a, struct wal_archived *log)
{
    struct wal_writer writer;

    TRY(sdb__wal_format_unseal_writer(a->r.window, a->writer_cipher));
    sdb__wal_format_get_writer(a->r.window, &writer);
    log->place = sdb__wal_place(writer.host, writer.path, writer.reference);
    log->succession = writer.succession;
    return SDB_OK;
}

static sdb_status note_mark(struct archiving *a, bool is_end, struct wal_archived *log)
{
    struct wal_header header;
    const sdb_status status = read_mark(a, is_end ? "end" : "begin", log->identity.log_id, &header);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    log->identity = header.identity;
    note_header(log, &header);
    *(is_end ? &log->ended_ms : &log->begun_ms) = header.statement.time_ms;
    if (is_end) log->end_lsn = header.end_lsn;
    else log->restored_ms = header.restored_ms;
    log->has_ended = is_end;
    return is_end ? SDB_OK : note_writer(a, log);
}

/* Completes what look_into has found for the listed database. */
static sdb_status look_further(struct listing *l, struct wal_archived *log)
{
    struct wal_reader *r = &l->a.r;

    if (log->first_lsn == UINT64_MAX && r->count && r->header.identity.log_id) {
        if (memcmp(r->header.identity.database_id, l->database_id, sizeof l->database_id) == 0) {
            /* The fields of a damaged header are a guess, but the log cannot be read anyway. */
            log->previous = r->header.previous;
            log->skipped = r->header.skipped;
            log->first_lsn = r->header.first_lsn / WAL_ALIGN * WAL_ALIGN;
        } else {
            memcpy(log->identity.database_id, r->header.identity.database_id,
                   sizeof log->identity.database_id);
            const sdb_status status = look_into(r, log);

            if (status != SDB_INVALID) TRY(status);
            if (status == SDB_INVALID) log->first_lsn = UINT64_MAX;
            if (status == SDB_INVALID) return SDB_OK;
        }
    }
    TRY(note_mark(&l->a, false, log));
    return note_mark(&l->a, true, log);
}

static int compare_logs(const void *left, const void *right)
{
    const struct wal_archived *a = left, *b = right;

    return (a->first_lsn > b->first_lsn) - (a->first_lsn < b->first_lsn);
}

static sdb_status list(struct listing *l)
{
    size_t kept = 0;

    TRY(sdb__io_folder_list(l->a.r.io, l->a.archive, note_log, l));
    for (size_t i = 0; i < l->count; i++) {
        (void)snprintf(l->a.folder, sizeof l->a.folder, "%s/%s", l->a.archive, l->logs[i].name);
        l->a.r.folder = l->a.folder;
        TRY(look_into(&l->a.r, &l->logs[i]));
        if (l->lists_all) TRY(look_further(l, &l->logs[i]));
        if (l->logs[i].first_lsn != UINT64_MAX) l->logs[kept++] = l->logs[i];
    }
    l->count = kept;
    if (kept > 1) qsort(l->logs, kept, sizeof *l->logs, compare_logs);
    return SDB_OK;
}

static sdb_status list_logs(struct io *io, const sdb_allocator *allocator, const char *archive,
                            const uint8_t database_id[16], bool lists_all, struct cipher *cipher,
                            struct wal_archived **out_logs, size_t *out_count)
{
    struct wal_identity identity = {.log_id = 0};
    struct listing l = {.lists_all = lists_all};
    sdb_status status;

    memcpy(l.database_id, database_id, sizeof l.database_id);
    memcpy(identity.database_id, database_id, sizeof identity.database_id);
    status = begin(&l.a, io, allocator, archive, &identity, archive);
    l.a.writer_cipher = cipher;
    if (status == SDB_OK) status = list(&l);
    sdb__wal_window_done(&l.a.r);
    if (status != SDB_OK) {
        sdb__mem_free(allocator, l.logs);
        return status;
    }
    *out_logs = l.logs;
    *out_count = l.count;
    return SDB_OK;
}

sdb_status sdb__wal_archive_list(struct io *io, const sdb_allocator *allocator,
                                 const char *archive, const uint8_t database_id[16],
                                 struct wal_archived **out_logs, size_t *out_count)
{
    return list_logs(io, allocator, archive, database_id, false, NULL, out_logs, out_count);
}

sdb_status sdb__wal_archive_list_all(struct io *io, const sdb_allocator *allocator,
                                     const char *archive, const uint8_t database_id[16],
                                     struct cipher *cipher, struct wal_archived **out_logs,
                                     size_t *out_count)
{
    return list_logs(io, allocator, archive, database_id, true, cipher, out_logs, out_count);
}

static sdb_status find_encrypted_record(struct wal_reader *r, bool *out_is_found)
{
    TRY(sdb__wal_window_list(r));
    for (size_t i = 0; i < r->count && !*out_is_found; i++) {
        struct wal_record record;
        enum wal_found found;
        uint8_t *at = NULL;

        TRY(sdb__wal_window_open(r, r->numbers[i], &found));
        if (found == WAL_FOUND_OURS)
            TRY(sdb__wal_window_get(r, WAL_SEGMENT_HEADER, WAL_RECORD_HEADER, &at));
        *out_is_found = at && sdb__wal_format_peek(at, r->header.file_bytes - WAL_SEGMENT_HEADER,
                                                   &record) && record.is_encrypted;
    }
    return SDB_OK;
}

sdb_status sdb__wal_archive_is_encrypted(struct io *io, const sdb_allocator *allocator,
                                         const char *archive, const struct wal_identity *identity,
                                         bool *out_is_encrypted)
{
    struct archiving a;
    sdb_status status = begin(&a, io, allocator, archive, identity, archive);

    *out_is_encrypted = false;
    a.r.folder = a.folder;
    if (status == SDB_OK) status = find_encrypted_record(&a.r, out_is_encrypted);
    sdb__wal_window_done(&a.r);
    return status;
}

/* Takes over the log's id from the first segment that is this database's. */
static sdb_status find_id(struct wal_reader *r, struct wal_archived *log)
{
    TRY(sdb__wal_window_list(r));
    for (size_t i = 0; i < r->count && log->identity.log_id == 0; i++) {
        enum wal_found found;

        r->header.identity.log_id = 0;
        TRY(sdb__wal_window_open(r, r->numbers[i], &found));
        if (memcmp(r->header.identity.database_id, log->identity.database_id,
                   sizeof log->identity.database_id) == 0 && found == WAL_FOUND_NONE)
            log->identity.log_id = r->header.identity.log_id;
    }
    return log->identity.log_id ? look_into(r, log) : SDB_NOTFOUND;
}

sdb_status sdb__wal_archive_look(struct io *io, const sdb_allocator *allocator, const char *folder,
                                 const uint8_t database_id[16], struct wal_archived *out_log)
{
    struct wal_archived log = {.first_lsn = UINT64_MAX};
    struct archiving a;
    sdb_status status;

    memcpy(log.identity.database_id, database_id, sizeof log.identity.database_id);
    status = begin(&a, io, allocator, folder, &log.identity, folder);
    if (status == SDB_OK) status = find_id(&a.r, &log);
    sdb__wal_window_done(&a.r);
    if (status == SDB_OK && log.first_lsn == UINT64_MAX) status = SDB_NOTFOUND;
    if (status == SDB_NOTFOUND)
        return FAIL(SDB_NOTFOUND, "%s holds no log of this database", folder);
    if (status == SDB_OK) *out_log = log;
    return status;
}
