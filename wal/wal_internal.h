/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_internal.h: a log that is being written, as its own files see it.
 *
 *   segments  head … settled … current … tail      linked by `next`, numbers and LSNs without gaps
 *             head…        durable and closed; trim may take them at any time
 *             settled…     may hold bytes that are not yet durable; open
 *             current      appends go here
 *             …tail        prepared: durable, empty, open
 *   buffers   two; `active` is appended to. A leader swaps them and owns the other one until it has
 *   finished.
 *
 * I1  durable <= written <= position, end <= position; each only grows.
 * I2  The buffer that is not active is empty unless `leading`.
 * I3  Bytes in the active buffer belong to [written, position) when not leading.
 * I4  Once `dead`, nothing is written any more.
 * I5  A record is stored through the map only if everything before it is written; the buffer is
 *     then empty, and remains so.
 * I6  While `leading` or `syncing`, segments from `settled` on stay in the list.
 *
 * Threads: `mutex` guards everything but what stands under "the maker's" and "the leader's"
 * (touched only while `making` or `leading` is one's own). Appends come from one thread at a time,
 * that which holds the caller's commit lock: it alone changes `position` and `current`.
 */
#ifndef SDB_WAL_WAL_INTERNAL_H
#define SDB_WAL_WAL_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include "engine/base/thread.h"
#include "engine/io/cipher.h"
#include "engine/platform/tunable.h"
#include "wal/wal_pack.h"

enum {
    WAL_BUFFER_LEAST = 80 * 1024, /* a full record, a closing one, and some */
    WAL_BUFFER_MOST = 1024 * 1024,
    WAL_RUNS = 8,          /* segments one buffer can reach into */
    WAL_SPARES = 4,        /* trimmed segments kept for reuse */
    WAL_SEGMENT_LARGE = 16 * 1024 * 1024, /* the syncs of one so large cost little */
    WAL_STORE_MOST = 32 * 1024, /* bytes stored through the map at once */
    WAL_PREFAULT = 2048 * 1024, /* bytes brought into the kernel's cache at once */
    WAL_DEPTH = 32,        /* operations in flight */
    WAL_FOLDER_MAX = 4096, /* bytes of the folder's path */
    WAL_PATH_MAX = WAL_FOLDER_MAX + 1 + WAL_NAME_SIZE
};

struct wal_segment {
    struct wal_segment *next;
    struct io_file *file; /* NULL: closed */
    /* A sync of what was dirty has not ended; his who syncs. In a word that is not the leader's. */
    bool syncing;
    uint64_t number, first_lsn, file_bytes;
    bool dirty; /* written since its last sync began; under the mutex */
    bool fresh; /* stored to through the map since a leader last looked */
    bool unmappable;
    bool is_recycled;
    bool has_stale_tail; /* bytes after its last record may be left from earlier ones */
    bool archived;
    uint64_t prefaulted; /* the end of the last prefaulted range; under the mutex */
};

/* Bytes [from, from + size) of segment `number`'s file as memory; NULL: none. */
struct wal_map {
    uint64_t number;
    uint8_t *memory;
    size_t from, size;
};

/* A contiguous piece of a buffer that goes to one segment. */
struct wal_run {
    struct wal_segment *segment;
    uint64_t offset;   /* in the file */
    size_t from, size; /* in the buffer */
};

struct wal_buffer {
    uint8_t *data;
    size_t used, capacity;
    unsigned run_count;
    struct wal_run runs[WAL_RUNS];
};

struct wal {
    struct io *io;
    const sdb_allocator *allocator;
    char *folder;
    struct wal_identity identity;
    uint64_t previous; /* id of the log before */
    uint64_t skipped;  /* see wal_options */
    uint64_t usual_segment_bytes;
    _Atomic uint64_t segment_bytes; /* the same, or less; changed under the mutex */
    _Atomic bool saves_space;       /* no segment is preallocated; changed under the mutex */
    char *archive; /* NULL: none */
    struct wal_statement statement; /* for the archive; belongs to the thread that trims */
    bool packing;  /* records are packed */
    /*
     * Any write may fail for lack of space (sdb__io_overwrites_in_place). Each record is then
     * written as it is appended, while its commit can still be refused. Nothing is mapped or
     * buffered, and there is no leader.
     */
    bool writes_through;

    /* the appender's */
    struct wal_packer packer;

    /* the maker's: whoever has set `making` */
    struct io_queue *make_queue;

    /* the leader's */
    struct io_queue *queue;

    /* his who has set `syncing` */
    struct io_queue *sync_queue;

    pthread_mutex_t mutex;
    pthread_cond_t changed; /* leading, making, written, durable or dead has */
    bool leading;
    bool syncing;
    bool making; /* a segment */
    _Atomic bool dead;
    _Atomic bool is_missing; /* wal_missing.c */
    char reason[512]; /* why it is dead */
    int reason_errno;
    /* somebody flushes without syncing: records go to the map where they can */
    _Atomic bool mapping;
    bool saves_memory; /* as in wal_options */
    uint64_t unsynced_records; /* since the last sync began */
    unsigned small_syncs;      /* consecutive syncs of few records (wal_group.c) */
    _Atomic bool storing; /* they did with the last records: maps are of use */
    uint64_t storing_from; /* the record count from which `storing` may be set again */
    uint64_t position, durable;
    _Atomic uint64_t written, end; /* changed under the mutex; read without it, too */
    uint64_t prepare_from;        /* nothing is made ahead before `end` has reached this LSN */
    _Atomic bool wants_segment;   /* fewer are ahead than there shall be */
    _Atomic bool wants_window;    /* `ahead` was taken, or came too late */
    bool helped; /* a thread beside the appender's has come to fetch windows */
    struct wal_map map, ahead, old;
    struct wal_segment *preparing; /* whose file is being mapped */
    struct wal_segment *head, *settled, *current, *tail;
    struct wal_segment *spares[WAL_SPARES]; /* closed */
    struct wal_segment *trimmed; /* their files are still to be removed; the trimming thread's */
    bool avoids_reuse;   /* wal_erase.h: there are no spares */
    uint64_t erased_lsn; /* the records before it are gone, or going */
    uint64_t zeroed_lsn; /* those before it are gone; belongs to the thread that trims */
    uint64_t made_bytes; /* least size of the segment made last */
    unsigned waiting;  /* threads that have come for a sync since the last one began */
    unsigned crowd;    /* those whom the last one served, and who came while it ran */
    uint64_t sync_ns;  /* what it took */
    _Atomic unsigned syncs_ended; /* for those who wait awake, without the mutex */
    uint64_t busy_until_ns; /* so long the processors are taken to be others', too */
    struct wal_buffer buffers[2];
    unsigned active;
    struct wal_stats stats;
};

/* Waits for `changed`. False: the deadline, of sdb__clock_now_ns, has come. */
static inline bool wal_wait_locked(struct wal *wal, uint64_t deadline_ns)
{
    return sdb__cond_wait_until(&wal->changed, &wal->mutex, deadline_ns);
}

static inline uint64_t wal_segment_end(const struct wal_segment *segment)
{
    return segment->first_lsn + (segment->file_bytes - WAL_SEGMENT_HEADER);
}

/* The oldest LSN that can be read. Under the mutex. */
static inline uint64_t wal_first_lsn(const struct wal *wal)
{
    return wal->erased_lsn > wal->head->first_lsn ? wal->erased_lsn : wal->head->first_lsn;
}

/* The bytes that a record with this payload takes in the log. */
static inline size_t wal_stored_bytes(const struct wal *wal, size_t payload)
{
    return wal_record_bytes(payload + cipher_overhead(wal->identity.cipher));
}

static inline size_t wal_payload_limit(void)
{
    return (size_t)TUNABLE("log_record_bytes", WAL_RECORD_MAX, 256);
}

/* Payload of the next record, given the segment's room; 0: nothing more goes into this segment. */
static inline size_t wal_cut(const struct wal *wal, uint64_t room, uint64_t left)
{
    enum { STUB = 64 }; /* a body is not split for the sake of less room than this */
    const size_t limit = wal_payload_limit();
    size_t most = left < limit ? (size_t)left : limit;
    const size_t seal = cipher_overhead(wal->identity.cipher);

    if (wal_stored_bytes(wal, most) <= room) return most;
    return room < STUB + seal ? 0 : (size_t)room - WAL_RECORD_HEADER - seal;
}

/* ---- wal_segment.c: files ----------------------------------------------------------------- */

/* Path of a segment. SDB_LIMIT when the folder's path is longer than WAL_FOLDER_MAX. */
SDB_MUST_USE sdb_status sdb__wal_segment_path(const char *folder, uint64_t number,
                                              char out_path[WAL_PATH_MAX]);
/*
 * Makes segment `number`, anew or from a spare, durable when it returns. `coming`: about so many
 * bytes will be written to it at once; may be more than it takes. The maker's.
 */
SDB_MUST_USE sdb_status sdb__wal_segment_make(struct wal *wal, uint64_t number, uint64_t first_lsn,
                                              uint64_t coming, struct wal_segment **out_segment);
/*
 * Removes all segment files of a folder, of whatever log. SDB_BUSY: nothing, for a log in it is
 * open. *out_foreign: there is something else.
 */
SDB_MUST_USE sdb_status sdb__wal_segment_clear(struct io *io, const char *folder,
                                               bool *out_foreign);
/* Closes its file, if it is open. */
void sdb__wal_segment_close(struct wal_segment *segment);
void sdb__wal_segment_free(struct wal *wal, struct wal_segment *segment); /* NULL is allowed */

/* ---- wal_map.c: the end of the log as memory ----------------------------------------------- */

/*
 * The memory of file bytes [offset, offset + size) of the current segment, size at most
 * WAL_STORE_MOST. NULL: it cannot be had, for whatever reason: records are written then, and what
 * is wrong shows there.
 */
uint8_t *sdb__wal_map_locked(struct wal *wal, size_t offset, size_t size);
/* Fetches the next window; by one thread, not the appender's. */
void sdb__wal_map_prepare(struct wal *wal);
void sdb__wal_map_done(struct wal *wal);

/* ---- wal_missing.c ------------------------------------------------------------------------- */

void sdb__wal_note_missing(struct wal *wal);

/* ---- wal_archive.c ------------------------------------------------------------------------- */

/* Archives the segments that end before `lsn` and are durable. The log has an archive. */
SDB_MUST_USE sdb_status sdb__wal_archive_before(struct wal *wal, uint64_t lsn);

/* ---- wal_group.c: writing and syncing ------------------------------------------------------ */

/* Takes the lead and writes (and syncs) what has been appended so far. Not leading, not dead. */
void sdb__wal_group_lead_locked(struct wal *wal, bool sync);
/* Copies this thread's sentence, before something overwrites it. */
void sdb__wal_group_reason(char out_reason[512]);
/* Ends the log's life for the failure just recorded; the first one wins. */
void sdb__wal_group_die_locked(struct wal *wal);
/* SDB_OK, or SDB_IO with the reason of its death. */
SDB_MUST_USE sdb_status sdb__wal_group_alive_locked(struct wal *wal);

/* Deep check of I1…I6 that can be seen at rest; for tests and asserts. */
bool sdb__wal_group_check_locked(const struct wal *wal);

#endif
