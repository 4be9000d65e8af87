/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_segment.c
 *
 * Idea: a segment is paid for once. It is written full of zeros and synced before its first record,
 *   so that a commit changes neither its size nor its block map; trimmed, it gets a new name and
 *   header and serves again. Where commits do not wait for the disk, and as far as the body reaches
 *   for which it is made, the space is only allocated, and each block is written once, with its
 *   records. If these are stored through a map, zeros are written after the sync, into the page
 *   cache: records overwrite them before they reach the disk, and the first store to a page that
 *   was not written costs the kernel up to ten times as much.
 *   The first segment is zeroed only at its start.
 * Invariants: I1 a segment in the list is durable: bytes, size, header and name. I2 number n + 1 is
 *   begun only when n is durable, so after a crash at most the last one is unfinished. I3 a reused
 *   file has its new name before its new header: whichever of the two survives a crash alone, name
 *   and header disagree and the file counts as unfinished. I4 the segment that is written is
 *   locked: a folder with a locked one belongs to a database that is open, and nobody clears it.
 * Costs: a new one is two passes over the disk (zeros, records) and two syncs; a reused one two
 *   syncs; where commits do not wait, one pass less.
 * Source: WAL recycling in PostgreSQL (xlog.c, XLogFileInit and InstallXLogFileSegment). There
 *   stale records are told apart by page address; here by the seed of their checksum.
 * Not here: when a segment is needed (wal_append.c) or no longer is (wal_group.c).
 */
#include "engine/io/write_lease.h"
#include "wal/wal_internal.h"

#include <string.h>
#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { ZERO_BYTES = 256 * 1024 };
/* Of the first segment. Many logs end there, and the rest is allocated all the same. */
enum { FIRST_ZEROED_BYTES = 16 * 1024 };
enum { LOCK_TRIES = 50 }; /* a ms apart: who looks whether a folder is in use locks for a moment */

sdb_status sdb__wal_segment_path(const char *folder, uint64_t number, char out_path[WAL_PATH_MAX])
{
    size_t size = strlen(folder);

    if (size > WAL_FOLDER_MAX)
        return FAIL(SDB_LIMIT, "the log directory path has %zu bytes; the maximum is %d", size,
                    WAL_FOLDER_MAX);
    memcpy(out_path, folder, size);
    out_path[size] = '/';
    sdb__wal_format_name(number, out_path + size + 1);
    return SDB_OK;
}

/* Release 0.3.0 wrote a very large body into segments named so, and then renamed them. */
static sdb_status staged_path(const char *folder, uint64_t number, char out_path[WAL_PATH_MAX])
{
    TRY(sdb__wal_segment_path(folder, number, out_path));
    memcpy(strrchr(out_path, '.'), ".new", sizeof ".new");
    return SDB_OK;
}

/* Opens a segment for writing, and locks it. SDB_BUSY: another open log writes it. */
static sdb_status open_locked(struct io *io, const char *path, unsigned flags,
                              struct io_file **out_file)
{
    struct io_file *file;
    int64_t holder;
    sdb_status status;

    TRY(sdb__io_open(io, path, IO_OPEN_WRITE | flags, &file));
    status = sdb__io_lock(file, IO_LOCK_EXCLUSIVE, &holder);
    for (unsigned i = 0; i < LOCK_TRIES && status == SDB_BUSY; i++) {
        sdb__clock_sleep_ns(1000000);
        status = sdb__io_lock(file, IO_LOCK_EXCLUSIVE, &holder);
    }
    if (status == SDB_OK) {
        *out_file = file;
        return SDB_OK;
    }
    sdb__io_close(file);
    if (status != SDB_BUSY) return status;
    return FAIL(SDB_BUSY,
                "%s is the log of an open database whose file was renamed, deleted or replaced: "
                "close that database first",
                path);
}

/* Zeros up to offset `end`, from so many bytes after the header. */
static sdb_status write_zeros(struct wal *wal, struct wal_segment *segment, uint64_t skipped,
                              uint64_t end)
{
    uint64_t at = WAL_SEGMENT_HEADER + skipped / WAL_SEGMENT_HEADER * WAL_SEGMENT_HEADER;
    uint8_t *zeros = sdb__mem_zalloc(wal->allocator, 1, end < ZERO_BYTES ? end : ZERO_BYTES);
    sdb_status status = SDB_OK;

    if (!zeros) return SDB_NOMEM;
    while (at < end && status == SDB_OK) {
        uint64_t left = end - at;
        size_t size = left < ZERO_BYTES ? (size_t)left : ZERO_BYTES;

        status = sdb__io_write(wal->make_queue, segment->file, zeros, size, at);
        at += size;
    }
    sdb__mem_free(wal->allocator, zeros);
    return status;
}

/*
 * Asks for the space in one piece, so that a full disk answers before anything is written.
 * *out_done: the file has its size now, and reads as zeros.
 */
static sdb_status allocate(struct wal *wal, struct wal_segment *segment, bool *out_done)
{
    struct io_op op = {.file = segment->file,
                       .kind = IO_ALLOCATE,
                       .offset = 0,
                       .size = (size_t)segment->file_bytes};

    /* Not every file system can, and the caller may be about to report an earlier error. */
    ASIDE(sdb__io_run(wal->make_queue, &op, 1));
    *out_done = op.status == SDB_OK;
    return op.status == SDB_INVALID ? SDB_OK : sdb__io_fail(&op);
}

/* Writes the header and makes file and name durable. */
static sdb_status finish(struct wal *wal, struct wal_segment *segment)
{
    uint8_t bytes[WAL_SEGMENT_HEADER];
    struct wal_header header = {.identity = wal->identity,
                                .number = segment->number,
                                .first_lsn = segment->first_lsn,
                                .file_bytes = segment->file_bytes,
                                .previous = wal->previous,
                                .skipped = wal->skipped,
                                .packed = wal->packing};

    sdb__wal_format_put_header(bytes, &header);
    TRY(sdb__io_write(wal->make_queue, segment->file, bytes, sizeof bytes, 0));
    TRY(sdb__io_sync(wal->make_queue, segment->file));
    return MUTANT(segment_name_not_synced) ? SDB_OK : sdb__io_folder_sync(wal->io, wal->folder);
}

static sdb_status fill_new(struct wal *wal, struct wal_segment *segment, uint64_t coming)
{
    char path[WAL_PATH_MAX];
    uint64_t size;
    bool allocated;

    TRY(sdb__wal_segment_path(wal->folder, segment->number, path));
    TRY(open_locked(wal->io, path, IO_OPEN_CREATE, &segment->file));
    TRY(sdb__io_size(segment->file, &size));
    if (size) TRY(sdb__io_truncate(segment->file, 0)); /* left by an attempt that failed */
    TRY(allocate(wal, segment, &allocated));
    /* On a copy-on-write file system zeros would only use up what was just allocated. */
    if (allocated && !sdb__io_overwrites_in_place(segment->file)) return finish(wal, segment);
    if (!allocated || !atomic_load(&wal->mapping)) {
        const bool is_first = allocated && segment->number == 1;

        TRY(write_zeros(wal, segment, allocated ? coming : 0,
                        is_first ? FIRST_ZEROED_BYTES : segment->file_bytes));
        return finish(wal, segment);
    }
    TRY(finish(wal, segment));
    if (!atomic_load(&wal->storing)) return SDB_OK;
    /* A large body is written, not stored, even after small ones. */
    return write_zeros(wal, segment, coming > WAL_STORE_MOST ? coming : 0, segment->file_bytes);
}

/*
 * After a failure: frees the segment. When the disk still answers (FULL, NOMEM) its file goes too;
 * if that fails it is left, and the next attempt overwrites it. Keeps the failure's sentence.
 */
static sdb_status give_up(struct wal *wal, struct wal_segment *segment, sdb_status status)
{
    char why[sizeof wal->reason], path[WAL_PATH_MAX];
    uint64_t number = segment->number;
    int error = sdb_errno();
    sdb_status ignored = SDB_OK;

    sdb__wal_group_reason(why);
    sdb__wal_segment_free(wal, segment);
    if (status == SDB_FULL || status == SDB_NOMEM) {
        ignored = sdb__wal_segment_path(wal->folder, number, path);
        if (ignored == SDB_OK) ignored = sdb__io_remove(wal->io, path);
    }
    (void)ignored;
    return sdb__status_system(error, FAIL(status, "%s", why));
}

static sdb_status make_new(struct wal *wal, uint64_t number, uint64_t first_lsn,
                           uint64_t file_bytes, uint64_t coming, struct wal_segment **out_segment)
{
    struct wal_segment *segment = sdb__mem_zalloc(wal->allocator, 1, sizeof *segment);
    sdb_status status;

    if (!segment) return SDB_NOMEM;
    segment->number = number;
    segment->first_lsn = first_lsn;
    segment->file_bytes = file_bytes;
    status = fill_new(wal, segment, coming);
    if (status != SDB_OK) return give_up(wal, segment, status);
    *out_segment = segment;
    return SDB_OK;
}

/* Gives the spare, whose file is closed, its new name and header. It is taken in any case. */
static sdb_status make_reused(struct wal *wal, struct wal_segment *spare, uint64_t number,
                              uint64_t first_lsn, struct wal_segment **out_segment)
{
    char from[WAL_PATH_MAX], to[WAL_PATH_MAX];
    sdb_status status = sdb__wal_segment_path(wal->folder, spare->number, from);

    if (status == SDB_OK) status = sdb__wal_segment_path(wal->folder, number, to);
    if (status == SDB_OK) status = sdb__io_rename(wal->io, from, to);
    if (status != SDB_OK) return give_up(wal, spare, status);
    spare->number = number;
    spare->first_lsn = first_lsn;
    spare->next = NULL;
    spare->dirty = spare->fresh = false;
    spare->archived = false;
    spare->is_recycled = spare->has_stale_tail = true;
    status = open_locked(wal->io, to, 0, &spare->file);
    if (status == SDB_OK && !MUTANT(reused_segment_keeps_its_header)) status = finish(wal, spare);
    if (status != SDB_OK) return give_up(wal, spare, status);
    /* what the system has evicted of it is read before it is stored to: not while a commit waits */
    if (atomic_load(&wal->storing)) sdb__io_will_map(spare->file, spare->file_bytes);
    *out_segment = spare;
    return SDB_OK;
}

/* Of a new one: that of its turn, or what holds all that is coming and a little more. */
static uint64_t size_for(const struct wal *wal, uint64_t in_turn, uint64_t coming)
{
    uint64_t holding = (coming / WAL_SEGMENT_LEAST + 2) * WAL_SEGMENT_LEAST;

    if (coming < in_turn) return in_turn;
    return holding < wal->usual_segment_bytes ? holding : wal->usual_segment_bytes;
}

/*
 * The size of the next new segment. It doubles, but from WAL_SEGMENT_LARGE on only if the log would
 * fill WAL_SPARES such segments. A log that is trimmed often therefore takes little more space.
 */
static uint64_t next_size_locked(const struct wal *wal)
{
    const uint64_t made = wal->made_bytes;

    if (!made) return WAL_SEGMENT_LEAST;
    if (made >= WAL_SEGMENT_LARGE && (wal->position - wal_first_lsn(wal)) / WAL_SPARES < 2 * made)
        return made;
    return 2 * made < wal->segment_bytes ? 2 * made : wal->segment_bytes;
}

void sdb__wal_limit_segments(struct wal *wal, uint64_t bytes)
{
    uint64_t most = WAL_SEGMENT_LEAST;

    /* Powers of two, so that a small change of `bytes` leaves the spares usable. */
    while (most <= bytes / 2 && most < wal->usual_segment_bytes) most *= 2;
    if (most > wal->usual_segment_bytes) most = wal->usual_segment_bytes;
    if (most == wal->segment_bytes && wal->saves_space == (bytes < WAL_SEGMENT_LEAST)) return;
    pthread_mutex_lock(&wal->mutex);
    wal->saves_space = bytes < WAL_SEGMENT_LEAST;
    if (wal->saves_space) wal->wants_segment = false;
    wal->segment_bytes = most;
    if (wal->made_bytes > most) wal->made_bytes = most;
    pthread_mutex_unlock(&wal->mutex);
}

uint64_t sdb__wal_growth_bytes(struct wal *wal, uint64_t bytes)
{
    enum { SEGMENTS_AHEAD = 2, HEADER_SHARE = WAL_SEGMENT_LEAST / WAL_SEGMENT_HEADER / 2 };
    const size_t payload = wal_payload_limit();
    uint64_t growth = 0;

    bytes += (bytes / payload + 1) * (wal_stored_bytes(wal, payload) - payload);
    bytes += bytes / HEADER_SHARE + WAL_SEGMENT_HEADER; /* the headers and ends of segments */
    pthread_mutex_lock(&wal->mutex);
    uint64_t room = wal_segment_end(wal->tail) - wal->position;
    bool has_two = wal->head != wal->tail;

    for (unsigned i = 0; i < WAL_SPARES; i++) {
        if (!wal->spares[i]) continue;
        room += wal->spares[i]->file_bytes - WAL_SEGMENT_HEADER;
        has_two = true;
    }
    if (!has_two) growth = WAL_SEGMENT_LEAST;
    if (bytes > room) growth = bytes - room + wal->segment_bytes;
    if (bytes >= room + WAL_SEGMENT_LEAST) growth += WAL_SEGMENT_LEAST; /* see size_for */
    if (!wal->saves_space) growth += SEGMENTS_AHEAD * wal->segment_bytes;
    pthread_mutex_unlock(&wal->mutex);
    return growth;
}

/*
 * Takes the oldest spare, if there is one. A crash while it is recycled then leaves no unreadable
 * file between readable ones, which the archive would take for damage once its copy is pruned.
 */
static struct wal_segment *take_spare_locked(struct wal *wal)
{
    struct wal_segment **oldest = wal->spares, *spare;

    for (unsigned i = 1; i < WAL_SPARES; i++)
        if (wal->spares[i] && (!*oldest || wal->spares[i]->number < (*oldest)->number))
            oldest = &wal->spares[i];
    spare = *oldest;
    *oldest = NULL;
    return spare;
}

sdb_status sdb__wal_segment_make(struct wal *wal, uint64_t number, uint64_t first_lsn,
                                 uint64_t coming, struct wal_segment **out_segment)
{
    struct wal_segment *spare;
    uint64_t file_bytes;

    pthread_mutex_lock(&wal->mutex);
    file_bytes = next_size_locked(wal);
    spare = take_spare_locked(wal);
    pthread_mutex_unlock(&wal->mutex);
    if (spare) return make_reused(wal, spare, number, first_lsn, out_segment);
    TRY(make_new(wal, number, first_lsn, size_for(wal, file_bytes, coming), coming, out_segment));
    pthread_mutex_lock(&wal->mutex);
    wal->made_bytes = file_bytes < wal->segment_bytes ? file_bytes : wal->segment_bytes;
    pthread_mutex_unlock(&wal->mutex);
    return SDB_OK;
}

void sdb__wal_segment_close(struct wal_segment *segment)
{
    segment->unmappable = false;
    sdb__io_close(segment->file);
    segment->file = NULL;
}

void sdb__wal_segment_free(struct wal *wal, struct wal_segment *segment)
{
    if (!segment) return;
    sdb__wal_segment_close(segment);
    sdb__mem_free(wal->allocator, segment);
}

/* ---- emptying a folder -------------------------------------------------------------------- */

/* Names are gathered first and removed then: a listing does not mix well with changes. */
struct gathered {
    uint64_t numbers[64];
    bool is_staged[64];
    unsigned count;
    bool foreign, more;
};

static bool is_staged_name(const char *name, uint64_t *out_number)
{
    enum { DIGITS = WAL_NAME_SIZE - sizeof ".new" };
    char final[WAL_NAME_SIZE];

    if (strlen(name) != sizeof final - 1 || strcmp(name + DIGITS, ".new") != 0) return false;
    memcpy(final, name, DIGITS);
    memcpy(final + DIGITS, ".log", sizeof ".log");
    return sdb__wal_format_number(final, out_number);
}

static sdb_status gather(void *context, const char *name)
{
    struct gathered *g = context;
    uint64_t number;
    const bool is_staged = is_staged_name(name, &number);

    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) return SDB_OK;
    if (!is_staged && !sdb__wal_format_number(name, &number)) {
        g->foreign = true;
    } else if (g->count < sizeof g->numbers / sizeof *g->numbers) {
        g->is_staged[g->count] = is_staged;
        g->numbers[g->count++] = number;
    } else {
        g->more = true;
    }
    return SDB_OK;
}

/* Its lock then means nothing. A segment that is just being created has no id yet. */
static bool may_be_of_deposed_owner(struct io *io, const char *path)
{
    enum { ID_AT = 16, ID_SIZE = 16 }; /* in the header (wal.h) */
    const struct write_lease *lease = sdb__write_lease_of(io, path);
    const uint8_t none[ID_SIZE] = {0};
    uint8_t id[ID_SIZE] = {0};
    struct io_op op = {.kind = IO_READ, .memory = id, .offset = ID_AT, .size = sizeof id};
    struct io_queue *queue = NULL;
    bool is_read;

    if (!lease->follows_revoked || sdb__io_open(io, path, 0, &op.file) != SDB_OK) return false;
    is_read = sdb__io_queue_new(io, 1, &queue) == SDB_OK && sdb__io_run(queue, &op, 1) == SDB_OK;
    sdb__io_queue_free(queue);
    sdb__io_close(op.file);
    return is_read &&
           (memcmp(id, lease->database_id, ID_SIZE) == 0 || memcmp(id, none, ID_SIZE) == 0);
}

struct folder {
    struct io *io;
    const char *path;
};

/* SDB_BUSY if somebody writes the segment. One that cannot be written is written by nobody. */
static sdb_status judge_unused(void *context, const char *name)
{
    const struct folder *folder = context;
    char path[WAL_PATH_MAX];
    struct io_file *file;
    uint64_t number;
    sdb_status status;

    if (!sdb__wal_format_number(name, &number)) return SDB_OK;
    TRY(sdb__wal_segment_path(folder->path, number, path));
    if (may_be_of_deposed_owner(folder->io, path)) return SDB_OK;
    status = open_locked(folder->io, path, 0, &file);
    if (status == SDB_OK) sdb__io_close(file);
    return status == SDB_READONLY || status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__wal_segment_clear(struct io *io, const char *folder, bool *out_foreign)
{
    struct folder of = {io, folder};
    char path[WAL_PATH_MAX];
    struct gathered g;

    if (!MUTANT(log_in_use_removed)) TRY(sdb__io_folder_list(io, folder, judge_unused, &of));
    do {
        g = (struct gathered){0};
        TRY(sdb__io_folder_list(io, folder, gather, &g));
        for (unsigned i = 0; i < g.count; i++) {
            TRY(g.is_staged[i] ? staged_path(folder, g.numbers[i], path)
                               : sdb__wal_segment_path(folder, g.numbers[i], path));
            TRY(sdb__io_remove(io, path));
        }
    } while (g.more);
    *out_foreign = g.foreign;
    return SDB_OK;
}
