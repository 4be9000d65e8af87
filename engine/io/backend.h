/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backend.h: what a backend of the I/O floor supplies, and what io.c does for it. Internal to the
 * floor.
 *
 * A backend embeds struct io, io_file and io_queue as the *first* member of its own structures,
 * and fills in one table. The common parts (paths, flags, counters, the list of finished
 * operations) are kept by io.c.
 */
#ifndef SDB_ENGINE_IO_BACKEND_H
#define SDB_ENGINE_IO_BACKEND_H

#include <limits.h>
#include <sys/types.h>

#include "engine/io/descriptor.h"
#include "engine/io/io.h"
#include "engine/io/write_lease.h"

#include <stdatomic.h>

/* Paths and names longer than these are refused with SDB_INVALID. */
enum { IO_PATH_MAX = PATH_MAX, IO_NAME_MAX = 255 };

enum io_counter { COUNT_READS, COUNT_READ_BYTES, COUNT_WRITES, COUNT_WRITTEN_BYTES, COUNT_SYNCS };
enum { IO_COUNTERS = COUNT_SYNCS + 1 };

/*
 * The table of a backend. Functions that answer a status record a sentence when they fail. Paths
 * are not empty and shorter than IO_PATH_MAX.
 */
struct io_backend {
    const char *name;
    void (*free)(struct io *io);
    /* For sdb__io_resolve on a backend that is not native. NULL: a path stays as it is. */
    sdb_status (*resolve)(struct io *io, const char *path, unsigned flags,
                          char resolved[IO_PATH_MAX]);
    sdb_status (*open)(struct io *io, const char *path, unsigned flags, struct io_file **out_file);
    void (*close)(struct io_file *file); /* frees the structure; io.c frees the path */
    sdb_status (*size)(struct io_file *file, uint64_t *out_bytes);
    sdb_status (*truncate)(struct io_file *file, uint64_t bytes);
    uint64_t (*free_space)(struct io_file *file); /* NULL: unknown */
    sdb_status (*lock)(struct io_file *file, enum io_lock lock, int64_t *out_holder);
    sdb_status (*map)(struct io_file *file, uint64_t offset, size_t size,
                      uint8_t **out_memory); /* NULL: cannot */
    sdb_status (*remove)(struct io *io, const char *path);
    sdb_status (*rename)(struct io *io, const char *from, const char *to);
    sdb_status (*folder_make)(struct io *io, const char *path);
    sdb_status (*folder_remove)(struct io *io, const char *path);
    sdb_status (*folder_list)(struct io *io, const char *path, io_name_fn fn, void *context);
    sdb_status (*folder_sync)(struct io *io, const char *path);

    /* One judged operation (see sdb__io_judge), now, in this thread: sets status, error, done. */
    void (*run)(struct io_op *op);
    /* Records the message of a failed operation and returns its status. NULL or SDB_OK: io.c's. */
    sdb_status (*explain)(const struct io_op *op);

    /* NULL in all of these: operations run inside submit, one after the other. */
    sdb_status (*queue_new)(struct io *io, unsigned depth, struct io_queue **out_queue);
    void (*queue_free)(struct io_queue *queue);
    void (*submit)(struct io_queue *queue, struct io_op *const *ops, size_t count);
    /* Moves what has finished to the done list, and waits until that holds `least` or all. */
    void (*gather)(struct io_queue *queue, size_t least);

    /* For sdb__io_check_current. NULL: the files cannot be taken away. */
    sdb_status (*check_current)(struct io *io, bool may_wait);
};

struct io {
    const struct io_backend *backend;
    const sdb_allocator *allocator;
    char note[160];
    _Atomic(const char *) late_note; /* static storage; for what is found out after sdb__io_new */
    _Atomic uint64_t counters[IO_COUNTERS];
    struct io_anchor *anchors;          /* posix_paths.c */
    const struct io_file *access_model; /* posix_access.c */
    bool skips_locks;
    struct write_lease lease;
};

struct io_file {
    struct io *io;
    char *path; /* owned */
    unsigned flags;
    struct io_overlay *overlay; /* overlay.h; usually NULL */
    struct cipher *cipher;      /* cipher.h; owned; NULL unless it is an encrypted database */
    _Atomic uint64_t min_bytes;   /* the size that this handle knows it to have (file_state.c) */
    _Atomic uint64_t truncations; /* by this handle */
    _Atomic uint64_t last_write;  /* a sector that it has written, with its hash; 0: none */
};

struct io_queue {
    struct io *io;
    unsigned depth;
    size_t done_count;
    struct io_op *done_head; /* finished, not yet collected, oldest first */
    struct io_op **done_tail;
    struct {
        struct io_op *head, *last; /* oldest first */
        unsigned count;
        unsigned polls; /* that have found `head` not ready */
    } hinted;           /* hinted_reads.c */
};

/* The status of an operation that failed with this errno: SDB_FULL, SDB_INVALID or SDB_IO. */
sdb_status sdb__io_errno_status(const struct io_op *op, int error);

/* Ends an operation: SDB_OK for error 0, otherwise by sdb__io_errno_status. */
void sdb__io_end(struct io_op *op, int error);

/* Ends an operation whose predecessor has failed: SDB_CANCELLED. */
void sdb__io_cancel(struct io_op *op);

/*
 * Sets an operation to its beginning, and ends it where there is nothing to do: no bytes, a range
 * that no file can have (SDB_IO, EINVAL), one not in whole blocks for direct I/O (SDB_INVALID), a
 * change to a file that is open for reading (SDB_IO,
 * EBADF). True if the backend has to run it.
 */
bool sdb__io_judge(struct io_op *op);

/* Runs a judged operation in this thread, on the file or on its overlay. */
void sdb__io_run_now(struct io_op *op);

/* Counts an ended operation; sdb__io_finish does it too. */
void sdb__io_count(struct io_op *op);

/* ---- direct.c ---- */

/* False for an operation on a direct file whose offset, size or memory is not in whole blocks. */
bool sdb__direct_is_right(const struct io_op *op);
/*
 * True if a direct operation stopped inside a block: there the file ends, and carrying on from
 * there is not possible.
 */
bool sdb__direct_is_cut(const struct io_op *op);
/* Runs one operation now, through a buffer if need be. */
void sdb__direct_run(struct io_op *op);

/* ---- queues ---- */

/* Appends an ended operation to the done list and counts it. */
void sdb__io_finish(struct io_queue *queue, struct io_op *op);
/* The same for one that another queue has counted. */
void sdb__io_append_done(struct io_queue *queue, struct io_op *op);
/* sdb__io_submit by system calls on this thread. Reads that miss the page cache stay in flight. */
void sdb__io_submit_plain(struct io_queue *queue, struct io_op *const *ops, size_t count);

/* Starts a judged, unlinked read. False if it is not of a kind that the page cache can serve. */
bool sdb__hinted_read_begin(struct io_queue *queue, struct io_op *op);
/* Finishes those that are ready, and waits until the done list holds `least` or all. */
void sdb__hinted_reads_gather(struct io_queue *queue, size_t least);

/* Prepares the common part of a queue. */
void sdb__io_queue_init(struct io_queue *queue, struct io *io, unsigned depth);

/* ---- posix, whose files io_uring shares ---- */

/* A file of the operating system. */
struct posix_file {
    struct io_file base;
    struct descriptor descriptor;
    pid_t locker; /* the process that has locked it; 0: none */
    struct descriptor direct; /* for IO_UNCACHED reads, opened by the first */
    _Atomic bool has_tried_direct, has_direct;
};

static inline int posix_fd(const struct io_file *file)
{
    return ((const struct posix_file *)(const void *)file)->descriptor.fd;
}

/* A path as the *at system calls take it. */
struct posix_name {
    int folder;
    const char *path;
};

/* posix_paths.c */
sdb_status sdb__posix_resolve(struct io *io, const char *path, unsigned flags,
                              char resolved[IO_PATH_MAX]);
struct posix_name sdb__posix_name(const struct io *io, const char *path);
void sdb__posix_anchors_free(struct io *io);

/* posix_access.c: open(2) with O_CREAT, and mkdir(2). They return 0 or an errno. */
int sdb__posix_create(const struct io *io, struct posix_name name, int flags,
                      struct descriptor *out);
int sdb__posix_create_folder(const struct io *io, struct posix_name name);

/* Records "cannot VERB PATH" with the errno and advice, and returns the matching status. */
sdb_status sdb__posix_fail(const char *verb, const char *path, int error);

sdb_status sdb__posix_new(const sdb_allocator *allocator, struct io **out_io);
void sdb__posix_run(struct io_op *op);
/* Moves what it can, and sets `done`. Ordinary calls move the rest, and report any error. */
void sdb__posix_try_uncached(struct io_op *op);

void sdb__posix_free(struct io *io);
sdb_status sdb__posix_open(struct io *io, const char *path, unsigned flags,
                           struct io_file **out_file);
void sdb__posix_close(struct io_file *file);
sdb_status sdb__posix_size(struct io_file *file, uint64_t *out_bytes);
sdb_status sdb__posix_truncate(struct io_file *file, uint64_t bytes);
uint64_t sdb__posix_free_space(struct io_file *file);
sdb_status sdb__posix_lock(struct io_file *file, enum io_lock lock, int64_t *out_holder);
sdb_status sdb__posix_map(struct io_file *file, uint64_t offset, size_t size,
                          uint8_t **out_memory);
sdb_status sdb__posix_remove(struct io *io, const char *path);
sdb_status sdb__posix_rename(struct io *io, const char *from, const char *to);
sdb_status sdb__posix_folder_make(struct io *io, const char *path);
sdb_status sdb__posix_folder_remove(struct io *io, const char *path);
sdb_status sdb__posix_folder_list(struct io *io, const char *path, io_name_fn fn, void *context);
sdb_status sdb__posix_folder_sync(struct io *io, const char *path);

/* ---- io_uring ---- */

/*
 * A backend on io_uring. SDB_INVALID with a sentence where the kernel or the build does not have
 * it. With `fall_back` only the threads of io_choice.h use a ring. A queue creates its ring when it
 * first needs one, and uses plain system calls if the kernel refuses then.
 */
sdb_status sdb__uring_new(const sdb_allocator *allocator, bool fall_back, struct io **out_io);

#endif
