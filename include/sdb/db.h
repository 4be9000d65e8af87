/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/db.h: a database: one file.
 *
 * Caveats first.
 *   - `app.sdb` is the database. The folder `app.sdb-wal` stands beside it while it is open for
 *     writing, and after a crash; it belongs to the database: move or copy both, or neither. A
 *     clean close removes it.
 *   - With SDB_OPEN_SHARED any number of processes read and write. Without it one handle may be
 *     open for writing, or any number for reading; others get SDB_BUSY with the holder's pid.
 *   - The path is resolved once, in sdb_open: the log is beside the file itself, not beside a
 *     symbolic link, and chdir() has no effect on it. The log, archived segments and backups get
 *     the file's mode and owner.
 *   - A handle may be used by any number of threads at once, but not by a child after fork(): see
 *     sdb_is_inherited.
 *   - After SDB_IO from a failed sync, or a failure while a logged change was being applied, the
 *     handle answers every call with that error: close it and open it again, which recovers. Other
 *     handles that share the file recover it at once, and go on.
 *
 * Sizes are bytes, times are milliseconds unless the name says otherwise.
 */
#ifndef SDB_DB_H
#define SDB_DB_H

#include <stddef.h>
#include <stdint.h>
#include <sdb/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A database handle. From sdb_open, owned by the caller, ended by sdb_close. */
typedef struct sdb_db sdb_db;
/* The secret that opens an encrypted database. See sdb/encryption.h. */
typedef struct sdb_encryption_key sdb_encryption_key;
/* Memory that several databases share. See sdb/memory_budget.h. */
typedef struct sdb_memory_budget sdb_memory_budget;

/*
 * Where the library takes its memory from. `resize` behaves as realloc: a NULL pointer allocates,
 * a size of 0 frees and returns NULL. It may be called from any thread. Whatever is made with one
 * keeps the pointer to it until it is freed itself. (Page frames are mapped
 * from the operating system and do not pass through here.)
 */
typedef struct sdb_allocator {
    void *(*resize)(void *context, void *memory, size_t size);
    void *context;
} sdb_allocator;

/*
 * What a commit has survived when it returns. Every level survives the death of the process, except
 * NONE on a handle with SDB_OPEN_NO_LOG.
 *   FULL   it is on disk: power may fail at once.
 *   GROUP  power failure may cost the commits of the last `group_interval_ms`. With
 *          SDB_OPEN_NO_THREADS, or if the system refuses a thread, a commit syncs once per
 *          interval, so the last commits before a pause wait for the next one or for sdb_sync.
 *   NONE   power failure may cost what the operating system had not yet written.
 * Whatever the level, what is there after a failure is a prefix of the commits, each one whole.
 */
typedef enum sdb_durability {
    SDB_DURABILITY_DEFAULT = 0, /* in options: FULL; in a transaction: the database's level */
    SDB_DURABILITY_FULL = 1,
    SDB_DURABILITY_GROUP = 2,
    SDB_DURABILITY_NONE = 3
} sdb_durability;

/*
 * Which I/O backend to use. AUTO is what the environment variable SDB_BACKEND names ("io_uring" or
 * "posix"). Without it, only sdb's own threads use io_uring, if the kernel allows that. With URING
 * the calling threads use it too, and the kernel may interrupt their system calls later. POSIX
 * makes no io_uring call. See docs/engine/host.md.
 */
typedef enum sdb_backend {
    SDB_BACKEND_AUTO = 0,
    SDB_BACKEND_URING = 1, /* SDB_INVALID from sdb_open where it is missing or forbidden */
    SDB_BACKEND_POSIX = 2
} sdb_backend;

/*
 * Who leaves a full cache. S3FIFO keeps what is used again from being swept out by scans. TINYLFU
 * is better where much is read in circles that do not fit, and costs each use more; the others are
 * there to compare with. In the cache, LRU, LFU and TINYLFU are approximations: uses are noted by
 * readers without a lock and taken over each time a sixteenth of the cache has been replaced.
 */
typedef enum sdb_cache_policy {
    SDB_CACHE_DEFAULT = 0, /* S3FIFO */
    SDB_CACHE_S3FIFO = 1,
    SDB_CACHE_SIEVE = 2,
    SDB_CACHE_CLOCK = 3,
    SDB_CACHE_LRU = 4,
    SDB_CACHE_LFU = 5,
    SDB_CACHE_FIFO = 6,
    SDB_CACHE_TINYLFU = 7
} sdb_cache_policy;

/* Of the pages of a keyspace (sdb/kv.h), or of the log (LZ4 only). */
typedef enum sdb_compression {
    SDB_COMPRESSION_NONE = 0,
    SDB_COMPRESSION_LZ4 = 1,
    SDB_COMPRESSION_ZSTD = 2
} sdb_compression;

enum {
    SDB_OPEN_READONLY = 1 << 0,    /* changes no file of the database, also after a crash */
    SDB_OPEN_MUST_EXIST = 1 << 1,  /* SDB_NOTFOUND instead of making a new database */
    SDB_OPEN_MUST_MAKE = 1 << 2,   /* SDB_EXISTS instead of opening an old one */
    SDB_OPEN_NO_THREADS = 1 << 3,  /* background work runs inside the calls that cause it */
    /*
     * Open though the log is missing or damaged, or what it holds cannot be applied: of the commits
     * since the last checkpoint as many are lost as that takes.
     */
    SDB_OPEN_DISCARD_LOG = 1 << 4,
    SDB_OPEN_SERIALIZABLE = 1 << 5, /* every WRITE transaction is SDB_TXN_SERIALIZABLE */
    /*
     * Free space inside the file stays on the disk until sdb_vacuum. Otherwise each checkpoint
     * makes holes (at most 256 MiB of them) of runs of 1 MiB and more that the last two left free,
     * where the file system can, and keeps a quarter of what is in use at hand; sdb_close keeps
     * nothing, if much was written. A database that becomes idle after an LSM compaction makes
     * holes without waiting for those checkpoints. On a nearly full disk, all free space becomes
     * holes, also with this flag.
     */
    SDB_OPEN_KEEP_SPACE = 1 << 8,
    /* Open read-only if the file or its folder is write-protected; see sdb_is_readonly. */
    SDB_OPEN_READONLY_FALLBACK = 1 << 9,
    /* With READONLY or MUST_EXIST, a file of 0 bytes is an empty database, not SDB_INVALID. */
    SDB_OPEN_EMPTY_OK = 1 << 10,
    /* Keep the log in NAME-sdblog, for programs that treat NAME-wal as SQLite's file. */
    SDB_OPEN_SQLITE_NAMES = 1 << 20,
    /* Share the file with all other handles that have this flag, in any process (sdb/share.h). */
    SDB_OPEN_SHARED = 1 << 11,
    /* For file systems without locks. The caller ensures that no writer shares the file. */
    SDB_OPEN_NO_LOCKS = 1 << 14,
    /* With SHARED: commits wait while another handle holds the write lock (sdb/share.h). */
    SDB_OPEN_TAKE_TURNS = 1 << 16,
    /*
     * With replication: log and send the operand of an append to a large value, not the result.
     * Change streams then report SDB_CHANGE_MERGE for it. Give the flag to every member.
     */
    SDB_OPEN_REPLICATE_APPENDS = 1 << 21,
    /*
     * Write no log, for loads and caches (docs/engine/no-log.md). A crash or a power failure takes
     * the file back to its last checkpoint, which has a prefix of whole commits. sdb_sync,
     * sdb_checkpoint and sdb_close make all commits durable. The default durability is NONE; a FULL
     * or GROUP commit waits for a checkpoint. SDB_INVALID refuses what needs a log: sharing,
     * archives, replication, change streams, prepared transactions and the server. It has no effect
     * on a read-only handle or on :memory:.
     */
    SDB_OPEN_NO_LOG = 1 << 24
};

/*
 * A merge operator of the program's own (see sdb_merge). `merge` makes a new value of the one that
 * a key has (NULL: it has none) and an operand: it passes the bytes of the new value, which may
 * come in pieces, to sdb_merge_emit, and returns SDB_OK. Any other status refuses; the commit then
 * changes nothing.
 *   - It must make the same value of the same bytes each time, in this process or the next one that
 *     recovers the log: a file that was not closed cleanly is opened only with its operators.
 *   - It may be called from any thread, while commits wait for it, and must not call into sdb but
 *     for sdb_merge_emit.
 */
struct sdb_slice;
typedef struct sdb_merge_result sdb_merge_result;
typedef sdb_status (*sdb_merge_fn)(void *context, const struct sdb_slice *old_value,
                                   const struct sdb_slice *operand, sdb_merge_result *result);
typedef struct sdb_merge_operator {
    unsigned number; /* SDB_MERGE_USER…255; it stands in the log: never give it another meaning */
    sdb_merge_fn merge;
    void *context;
} sdb_merge_operator;

/* Adds bytes to the value that a merge makes. SDB_NOMEM, SDB_LIMIT: return them. */
SDB_API SDB_MUST_USE sdb_status sdb_merge_emit(sdb_merge_result *result, const void *data,
                                               size_t size);

/* What opening or restoring a database is busy with. */
typedef enum sdb_phase {
    SDB_PHASE_REPLAY = 1,     /* a log is read back; done and total: bytes of the log */
    SDB_PHASE_CHECKPOINT = 2, /* the outcome is written; done 0, total: bytes to write */
    SDB_PHASE_COPY = 3,       /* restoring: the backup is copied; bytes */
    SDB_PHASE_CHECK = 4       /* restoring: the outcome is verified; pages */
} sdb_phase;

/*
 * Called by sdb_open, in its thread, at most about ten times a second while a database is being
 * recovered. A non-zero return ends the opening with SDB_CANCELLED: the file is as before, and the
 * next sdb_open begins anew.
 */
typedef int (*sdb_open_progress_fn)(void *context, sdb_phase phase, uint64_t done, uint64_t total);

/*
 * Zero in any field means its default. Begin with SDB_OPTIONS_INIT.
 *
 * Memory is taken as it is needed, up to these sizes. Under a memory limit (of a cgroup, v1 or v2,
 * `ulimit -v` or `ulimit -d`) the defaults of cache_bytes and version_bytes are at most a quarter
 * of the limit, and that of txn_memory_bytes a sixteenth. Each open database has its own, unless it
 * has a memory_budget.
 */
typedef struct sdb_options {
    size_t size;               /* sizeof(sdb_options): how later fields are told from none */
    unsigned flags;            /* SDB_OPEN_… */
    uint32_t page_size;        /* at creation: a power of two, 4096…65536; default 8192 */
    uint64_t cache_bytes;      /* memory for pages and page map; default 256 MiB, at least 1 MiB */
    /*
     * The most log that is written before a checkpoint starts; default 256 MiB. LSM keyspaces start
     * one sooner if it would free much space, and their compaction may wait for it. A larger value
     * therefore gives them more speed, and takes more disk space.
     */
    uint64_t checkpoint_bytes;
    uint64_t version_bytes;    /* most memory for old versions that open snapshots need; 1 GiB */
    sdb_durability durability; /* of commits that do not choose; default FULL */
    unsigned group_interval_ms; /* for GROUP; default 100 */
    sdb_backend backend;
    const sdb_allocator *allocator; /* borrowed until sdb_close; default malloc */
    sdb_open_progress_fn progress;  /* of sdb_open; default: none is told */
    void *progress_context;
    /*
     * Most log that a crash may have to replay, which bounds the time of recovery: a checkpoint is
     * begun at half of it, and commits wait for one that is too slow; they fail with its status if
     * it cannot be made. Each thread that commits may go beyond by one commit. Default 4 *
     * checkpoint_bytes, at least 1 MiB. The files of the log may take four segments (each at most
     * a quarter of it, and 64 MiB) more. Here and for checkpoint_bytes, a merge into a large value
     * counts as 1/8 of that value, which a replay reads; all appends to one value count once.
     * While the disk is short of space, a quarter of what is free takes the place of this limit.
     */
    uint64_t log_limit_bytes;
    sdb_cache_policy cache_policy; /* who leaves when the cache is full; default S3FIFO */
    /*
     * Not 0: the database file is read and written past the kernel's cache (O_DIRECT), which then
     * holds no second copy of the pages; give cache_bytes what the kernel's cache would have had.
     * SDB_INVALID from sdb_open where the file system cannot do it, or its disk has blocks of more
     * than 512 bytes. The log and backups go through the kernel's cache as before.
     */
    unsigned direct_io;
    /* operators for sdb_merge beside those of sdb/kv.h; borrowed until sdb_close */
    const sdb_merge_operator *merge_operators;
    size_t merge_operator_count;
    /*
     * Folder in which the log is kept for sdb_restore: each segment is copied there, durably,
     * before it is used again or removed, and the rest when the database is closed or recovered.
     * The first commit makes the file remember it, and later writers use it without this option;
     * if they cannot, their commits fail (sdb/backup.h). A folder can serve many databases.
     * Where it cannot be written, checkpoints fail and the log grows; so does sdb_close, and the
     * next sdb_open goes on.
     * Checkpoints in the background try again after a failed write; when two in a row have failed
     * they leave the folder alone for half a minute. Copied. Default: the remembered one, or none.
     */
    const char *archive_folder;
    /*
     * Memory for the changes of one transaction; default 64 MiB, at least 4 KiB. What is more is
     * spilled into free space of the database file, which is given back when the transaction ends
     * (a crash leaves nothing of it), so a transaction may be of any size. In memory beside it: one
     * value or a batch of some 100 KiB, deleted ranges, a few bytes for each KiB spilled, 1.5 bytes
     * for each spilled key if the transaction reads on, and briefly up to half as much again while
     * replaced changes are dropped. The file grows by up to twice the transaction's size meanwhile.
     * Snapshots that are opened while the commit of a spilled transaction is applied wait for it,
     * unless an older one is open: for that, what it replaces is kept, and spilled if version_bytes
     * requires it.
     * Without effect for :memory:.
     */
    uint64_t txn_memory_bytes;
    /*
     * LZ4: commits are compressed in the log, each by itself, from 256 bytes on and where that
     * saves an eighth of them. That is less to write, sync, archive and read back, for some 0.4 µs
     * of the committing thread for 256 bytes, 5 µs for 8 KiB. Libraries that do not know it refuse
     * to recover such a log. Default: none. ZSTD is SDB_INVALID.
     */
    sdb_compression log_compression;
    /*
     * How much is gathered for each LSM keyspace (sdb_engine, sdb/kv.h) before it is merged with
     * what is there; default a sixth of the cache, at most 64 MiB. More of it is merged less often.
     * It is a part of cache_bytes; commits are slowed down when it grows beyond a quarter more.
     */
    uint64_t lsm_memory_bytes;
    /*
     * Bytes of keys and values a second that merges of LSM keyspaces may write, so that they leave
     * the disk to others; default 0: as many as they can. If more is put than can be merged so,
     * commits are slowed down.
     */
    uint64_t merge_rate;
    /*
     * Threads that merge an LSM keyspace side by side, at most 16; default half of the processors,
     * at least 1. With SDB_OPEN_NO_THREADS there is one, whoever's call it is.
     */
    unsigned merge_threads;
    /*
     * Threads that scan and join for one statement of SQL, with the one that runs it; default
     * all processors, at most 16. With SDB_OPEN_NO_THREADS there is one.
     */
    unsigned scan_threads;
    /*
     * So large SQL may make the cache, by PRAGMA cache_size, but no larger than half of the
     * machine's memory or of the memory limit. Default: it stays at cache_bytes.
     */
    uint64_t cache_most_bytes;
    /*
     * The key of an encrypted database. A new database is encrypted if it is set. It is borrowed
     * only during the call. Default: the database is not encrypted.
     */
    const sdb_encryption_key *encryption_key;
    const char *compatibility; /* reserved: leave it NULL */
    /*
     * Read up to this many bytes at the start of the file through a memory mapping, instead of
     * copying them into the cache. An I/O error then raises SIGBUS. It has no effect where the file
     * cannot be mapped (docs/engine/mapped-reads.md); see sdb_stats.mapped_bytes. Default: 0.
     */
    uint64_t mmap_bytes;
    /*
     * The cache takes its memory from this budget, and cache_bytes is only its upper limit. Other
     * defaults change too (sdb/memory_budget.h). Default: none.
     */
    sdb_memory_budget *memory_budget;
} sdb_options;

#ifdef __cplusplus
#define SDB_OPTIONS_INIT                                                                           \
    sdb_options{sizeof(sdb_options), 0, 0, 0, 0, 0, SDB_DURABILITY_DEFAULT, 0, SDB_BACKEND_AUTO,   \
                nullptr, nullptr, nullptr, 0, SDB_CACHE_DEFAULT, 0, nullptr, 0, nullptr, 0,        \
                SDB_COMPRESSION_NONE, 0, 0, 0, 0, 0, nullptr, nullptr, 0, nullptr}
#else
#define SDB_OPTIONS_INIT ((sdb_options){.size = sizeof(sdb_options)})
#endif

/*
 * Opens the database at `path`, makes it if it is not there (unless flags say otherwise), and
 * recovers it if it was not closed cleanly. `:memory:` is a database that ends with its handle.
 * `options` may be NULL; it is copied. *out_db is owned: sdb_close.
 *
 * If the handle is read-only or the disk is full, the replay changes neither the log nor the file.
 * Changed pages go to an unnamed file in $TMPDIR, /var/tmp or /tmp, or to memory if that fails.
 * On a full disk changes return SDB_FULL, and succeed again once there is room. A database that has
 * filled its own disk keeps a reserve, with which it can still delete.
 *
 * SDB_BUSY: another process (the message has its id) or handle has it open and does not share it
 * with this one; or its log folder is that of an open database whose file was renamed or deleted.
 * SDB_INVALID: not an sdb database, or one of a newer format. SDB_CORRUPT: damaged; see
 * sdb_check_file. SDB_WRONG_KEY: options->encryption_key does not open it.
 */
SDB_API SDB_MUST_USE sdb_status sdb_open(const char *path, const sdb_options *options,
                                         sdb_db **out_db);

/*
 * Writes a checkpoint, removes the log and frees the handle. All transactions, cursors and change
 * streams must have ended: SDB_BUSY otherwise, and the handle stays open. On any other failure the
 * handle is gone all the same, nothing acknowledged is lost, and the next sdb_open recovers. With
 * SDB_OPEN_NO_LOG, such a failure may lose the commits since the last sdb_sync. NULL is allowed.
 */
SDB_API sdb_status sdb_close(sdb_db *db);

/* The absolute path of the file, without symbolic links, or ":memory:". Valid until sdb_close. */
SDB_API const char *sdb_path(const sdb_db *db);

/*
 * For a handle whose file was deleted, renamed or replaced: writes a checkpoint, removes the log
 * and makes the handle read-only, so that another database can be opened at the path.
 * SDB_BUSY: the handle has a log archive, or another process serves it; close it instead.
 */
SDB_API SDB_MUST_USE sdb_status sdb_release_path(sdb_db *db);

/* Nonzero if the handle is read-only, by request or by SDB_OPEN_READONLY_FALLBACK. */
SDB_API int sdb_is_readonly(const sdb_db *db);

/*
 * Nonzero in a child process for a handle that was opened before fork(). Calls on such a handle and
 * on its transactions, cursors and other objects return SDB_INVALID; calls that close or abort them
 * succeed and do nothing. The child holds none of the parent's locks and may call sdb_open, which
 * returns SDB_BUSY while the parent has the file open for writing, unless both share it.
 *
 * A :memory: database is copied by fork() and stays usable, provided that no other thread was using
 * it and that it has no thread for expiry, compaction or a compaction filter.
 */
SDB_API int sdb_is_inherited(const sdb_db *db);

/*
 * Writes all committed changes into the database file now. Writers go on meanwhile. If none commits
 * from the start of this call on, a copy of the file opens without the log.
 */
SDB_API SDB_MUST_USE sdb_status sdb_checkpoint(sdb_db *db);

/*
 * Makes every commit so far durable, whatever its level. With SDB_OPEN_NO_LOG that is a checkpoint,
 * and after SDB_FULL the call can be repeated.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sync(sdb_db *db);

/*
 * Called during long work with the bytes (or, for a check, pages) done and expected in all. A
 * non-zero return ends the work with SDB_CANCELLED. Must not call into the same database.
 */
typedef int (*sdb_progress_fn)(void *context, uint64_t done, uint64_t total);

/*
 * Copies the database, as of one instant, to the new file `path` while readers and writers go on.
 * SDB_EXISTS if there is such a file. The copy is a complete database, synced to disk when the
 * call returns. `progress` may be NULL. Its pages can have deleted data, and the call returns
 * SDB_FULL if the database's disk has no room for a checkpoint. See also sdb_backup_clean.
 */
SDB_API SDB_MUST_USE sdb_status sdb_backup(sdb_db *db, const char *path, sdb_progress_fn progress,
                                           void *context);

enum {
    SDB_VACUUM_HOLES = 1 << 0 /* move nothing: make holes of free space inside the file instead */
};

/*
 * Gives free space back to the file system while readers and writers go on. It first repacks sparse
 * pages and compacts LSM keyspaces. Then it moves data from the end of the file to free space and
 * truncates the file, in steps of some 10 MiB with a checkpoint each. Afterwards the file is little
 * larger than its data. Data that named snapshots, old versions or a running backup need stays as
 * it is. So does data that is damaged or unreadable: the call then returns SDB_CORRUPT, after
 * moving everything else. SDB_FULL: there was no room to repack everything.
 *
 * SDB_VACUUM_HOLES moves nothing and leaves the file's size, but free runs of 64 KiB and more take
 * no space on the disk any more, which is quicker; SDB_INVALID where the file system cannot.
 *
 * `progress` (bytes given back, bytes to be given back) may be NULL. A failure, or a cancellation,
 * leaves a sound database, with what was given back until then.
 */
SDB_API SDB_MUST_USE sdb_status sdb_vacuum(sdb_db *db, unsigned flags, sdb_progress_fn progress,
                                           void *context);

/*
 * Removes values that have expired (sdb/kv.h), at most `limit` of them (0: all), in commits of some
 * hundred each, while others go on. A thread of the database's own does so from time to time; with
 * SDB_OPEN_NO_THREADS only this call does. What an open transaction may still see stays.
 * *out_removed, which may be NULL, is how many, also if the call fails. In LSM keyspaces merges
 * remove them, part by part, once half of a part has expired; this call makes those that are due,
 * and does not count them.
 */
SDB_API SDB_MUST_USE sdb_status sdb_expire(sdb_db *db, uint64_t limit, uint64_t *out_removed);

/* Where sdb_restore takes the log from, and where it stops. Zero in any field: not given. */
typedef struct sdb_restore_options {
    size_t size;                /* sizeof(sdb_restore_options), set by the caller */
    /*
     * As in sdb_options. Each restore whose result is archived there starts a branch. By default
     * the history that was written last is followed, or that of the time until_ms. If a copy of
     * the database may have written it, the restore fails unless `history` is set.
     */
    const char *archive_folder;
    const char *log_folder;     /* what a crash left: "-wal" folder of a database not open now */
    /* The last commit that is restored is the last one before the first that … */
    uint64_t until_lsn;         /* … begins at this LSN or behind it */
    uint64_t until_commit;      /* … has a larger number */
    uint64_t until_ms;          /* … was made later (Unix milliseconds), or of all there are */
    uint64_t cache_bytes;       /* default 256 MiB */
    sdb_open_progress_fn progress; /* as in sdb_options */
    void *progress_context;
    const sdb_merge_operator *merge_operators; /* as in sdb_options: the log may need them */
    size_t merge_operator_count;
    const sdb_encryption_key *encryption_key; /* of the backup; the result keeps it */
    /* The id of a log, from a result or a message: follow its history, and no later branch. */
    uint64_t history;
    /* Not 0: where commits are missing, stop before them and set log_ends_early, and not fail. */
    uint64_t allows_partial;
    const char *compatibility; /* reserved: leave it NULL */
} sdb_restore_options;

/* What was restored. */
typedef struct sdb_restore_result {
    size_t size;      /* sizeof(sdb_restore_result), set by the caller */
    uint64_t commits; /* replayed behind the backup */
    uint64_t commit;  /* number of the last one */
    uint64_t lsn;     /* behind it */
    uint64_t last_ms; /* when it was made (Unix milliseconds); 0 if none was replayed */
    /*
     * 1 if allows_partial has left commits out, or if the log ends before until_ms or before the
     * backup. In the last two cases no commit is known to be missing, but the archive cannot rule
     * out a writer that did not use it. Commits count as left out if they are in a later history
     * that the backup cannot reach, or in a new database at the original's path.
     */
    uint64_t log_ends_early;
    uint64_t as_of_ms;        /* last_ms, or else the time of the backup */
    uint64_t history;         /* id of the log of the last commit; 0 if unknown, and for S3 */
    uint64_t other_histories; /* that descend from the backup in the archive */
} sdb_restore_result;

/*
 * Makes the new database `path` out of a backup and the log that was written since: the backup is
 * copied to `path` + ".part", the commits of the log are applied, the outcome is verified as by
 * sdb_check and takes its name. It starts a new history, which later restores follow if it is
 * archived. Without archive_folder and log_folder it is as of the backup. out_result may be NULL.
 *
 * SDB_EXISTS: `path`, or what belongs to it, is there. SDB_NOTFOUND: commits up to the target are
 * missing, or the backup is of a later moment. SDB_INVALID: the target is in several histories or
 * in that of a copy, or the log needs a newer release. SDB_CORRUPT: the backup or the log is
 * damaged. The message names the last commit that can be restored, or the histories. After a
 * failure there is nothing at `path`.
 */
SDB_API SDB_MUST_USE sdb_status sdb_restore(const char *backup, const char *path,
                                            const sdb_restore_options *options,
                                            sdb_restore_result *out_result);

/* What sdb_check found. */
typedef struct sdb_check_result {
    size_t size;             /* sizeof(sdb_check_result), set by the caller */
    uint64_t problems;       /* how many; each was reported */
    uint64_t pages;          /* tree pages read and verified */
    uint64_t extents;        /* large values and key tails read and verified */
    uint64_t map_pages;      /* pages of the page map read and verified */
    uint64_t entries;        /* keys seen, over all keyspaces */
    uint64_t keyspaces;
    uint64_t used_bytes;     /* of the file, in use */
    uint64_t free_bytes;     /* of the file, in no use: damage there harms nothing */
    uint64_t log_records;    /* valid records in the log, if there is one */
    uint64_t snapshots;      /* named ones (sdb/snapshot.h), each verified like the database */
} sdb_check_result;

/* One problem, as a sentence. Borrowed during the call. */
typedef void (*sdb_problem_fn)(void *context, const char *problem);

/*
 * Reads the whole last checkpoint back from disk and verifies it: superblocks, page map, every
 * checksum, order and bounds of every tree, every large value, that no space is used twice, none
 * lost; then each named snapshot in the same way. SDB_OK when sound, SDB_CORRUPT when problems were
 * reported; other statuses mean that the check itself could not run. Commits since the last
 * checkpoint are covered by starting with a checkpoint (not for a read-only handle). `report`,
 * `progress` and `out_result` may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_check(sdb_db *db, sdb_problem_fn report,
                                          sdb_progress_fn progress, void *context,
                                          sdb_check_result *out_result);

/*
 * The same for a file that is not open, however damaged: nothing is written and nothing recovered;
 * a log left by a crash is verified too.
 */
SDB_API SDB_MUST_USE sdb_status sdb_check_file(const char *path, const sdb_options *options,
                                               sdb_problem_fn report, sdb_progress_fn progress,
                                               void *context, sdb_check_result *out_result);

/* Counters since the handle was opened, and present sizes. */
typedef struct sdb_stats {
    size_t size;                    /* sizeof(sdb_stats), set by the caller */
    char backend[16];               /* "io_uring", "posix", "memory" */
    char backend_note[160];         /* why io_uring was not used, or "" */
    uint32_t page_size;
    uint32_t keyspaces;
    uint64_t file_bytes;            /* size of the database file */
    uint64_t used_bytes;            /* of it in use */
    uint64_t log_bytes;             /* log that a crash now would replay */
    uint64_t pages;                 /* tree pages in use */
    uint64_t extents;               /* large values and key tails in use */
    uint64_t cache_bytes;           /* page memory in use */
    uint64_t cache_limit_bytes;     /* for pages now: less as the page map grows */
    uint64_t dirty_pages;
    uint64_t page_hits;             /* page found in memory; counted where a page is latched */
    uint64_t page_misses;           /* page read from disk */
    uint64_t pages_evicted;
    uint64_t pages_written;
    uint64_t bytes_read;            /* from the database file */
    uint64_t bytes_written;         /* to the database file and the log */
    uint64_t syncs;
    uint64_t commits;
    uint64_t conflicts;
    uint64_t log_records;
    uint64_t log_batches;           /* writes to the log; commits / log_batches is the grouping */
    uint64_t checkpoints;
    uint64_t last_checkpoint_ms;
    uint64_t open_snapshots;        /* of transactions */
    uint64_t version_entries;       /* old versions kept for open snapshots */
    uint64_t version_bytes;
    uint64_t recovered_commits;     /* replayed when this handle was opened */
    uint64_t recovery_ms;
    uint64_t commit_sequence;       /* number of the newest visible commit */
    uint64_t log_kept_bytes;        /* log that a crash would not replay, but something keeps */
    uint64_t log_waits;             /* commits that waited because of log_limit_bytes */
    /* page map, state words, frame tables: with cache_limit_bytes at most the option cache_bytes */
    uint64_t cache_other_bytes;
    uint64_t page_hit_per_mille;    /* page_hits in 1000 of page_hits + page_misses; 0: none yet */
    uint64_t compressed_pages;      /* of the pages, those that stand compressed in the file */
    uint64_t compressed_bytes;      /* what they take there */
    uint64_t hole_bytes;            /* of the file, free and known to take no space on the disk */
    uint64_t pages_read_ahead;      /* of page_misses, those read before a cursor came to them */
    uint64_t named_snapshots;       /* snapshots that stay (sdb/snapshot.h) */
    uint64_t snapshot_bytes;        /* of used_bytes, what only they need */
    uint64_t spilled_bytes;         /* of transactions, old versions and SQL, in all */
    uint64_t expired_removed;       /* values removed since they had expired */
    uint64_t expiry_rounds;         /* walks through keyspaces to find them */
    uint64_t expiring_keyspaces;    /* those whose values may have an expiry */
    uint64_t log_body_bytes;        /* of commits written to the log, before it compressed them */
    uint64_t log_written_bytes;     /* what they took in it */
    /*
     * Dropped keyspaces, and parts that deleted ranges cut off, whose space cannot be given back,
     * since a page of them is damaged; sdb_check names it. Tried anew at the next open. Backups are
     * refused meanwhile, as whenever a page is damaged: sdb_vacuum frees these trees.
     */
    uint64_t leaked_trees;
    uint64_t merge_waits; /* commits that waited because merges of LSM keyspaces did not keep up */
    uint64_t merge_helpers; /* threads that there are beside the one that merges */
    uint64_t merge_parts;   /* of merges, which they have taken */
    uint64_t checkpoint_age_ms; /* since the last checkpoint, by the system's clock */
    uint64_t space_per_mille;   /* file_bytes without hole_bytes, in 1000 of used_bytes; 0: none */
    uint64_t scan_helpers, scan_parts; /* threads that help SQL; morsels that it was cut into */
    uint64_t plan_hits;       /* statements of SQL that were prepared by taking a kept one */
    uint64_t archive_outages; /* times that the archive was left alone, since it kept failing */
    uint64_t plan_misses;     /* queries and changes that were prepared by planning them */
    uint64_t mapped_bytes;    /* of the file, that are mapped for reading (mmap_bytes) */
} sdb_stats;

/* Fills *out_stats, as far as its `size` says it reaches. */
SDB_API SDB_MUST_USE sdb_status sdb_stat(sdb_db *db, sdb_stats *out_stats);

/* "0.1.0": of the library that runs, not of the header. */
SDB_API const char *sdb_version(void);

#ifdef __cplusplus
}
#endif
#endif
