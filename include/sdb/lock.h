/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/lock.h: many who read, and a few who change. Works without a database.
 *
 *     rwlock  who writes is alone; who reads is not
 *     cell    a small value that is read whole, without a lock
 *     epoch   what has been taken out of sight is freed once nobody can be looking at it any more
 *
 * What takes long to read, or is written often, wants a rwlock. What is read all the time and
 * seldom changed wants a cell, or an epoch: those who read there wait for nobody.
 *
 * Deadlines are nanoseconds of sdb_clock_ns (sdb/guard.h); 0: nobody waits; SDB_FOREVER: as long as
 * it takes. Any thread may call anything here, but for the one that frees something: it must be the
 * last.
 */
#ifndef SDB_LOCK_H
#define SDB_LOCK_H

#include <sdb/sync.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- read-write locks --------------------------------------------------------------------- */

typedef struct sdb_rwlock sdb_rwlock;

/* Whose turn it is when some wait to read and some to write. */
typedef enum sdb_preference {
    SDB_PREFER_FIRST = 0, /* who came first */
    SDB_PREFER_READERS,   /* writers wait until nobody reads: perhaps for ever */
    SDB_PREFER_WRITERS    /* readers wait until nobody writes */
} sdb_preference;

typedef struct sdb_rwlock_options {
    size_t size;               /* sizeof(sdb_rwlock_options) */
    sdb_preference preference;
    /*
     * Not 0: a thread that has the lock may take it again, and gives it back as often. Who reads
     * and then wants to write takes part in what sdb_rwlock_upgrade says.
     */
    int reentrant;
} sdb_rwlock_options;

#ifdef __cplusplus
#define SDB_RWLOCK_OPTIONS_INIT                                                                    \
    sdb_rwlock_options{sizeof(sdb_rwlock_options), SDB_PREFER_FIRST, 0}
#else
#define SDB_RWLOCK_OPTIONS_INIT ((sdb_rwlock_options){.size = sizeof(sdb_rwlock_options)})
#endif

/* How many reentrant locks a thread may have at a time; SDB_LIMIT if it takes another. */
enum { SDB_RWLOCK_HELD_MOST = 16 };

/* options NULL: defaults. *out_lock is owned: sdb_rwlock_free. */
SDB_API SDB_MUST_USE sdb_status sdb_rwlock_new(const sdb_allocator *allocator,
                                               const sdb_rwlock_options *options,
                                               sdb_rwlock **out_lock);
SDB_API void sdb_rwlock_free(sdb_rwlock *lock); /* nobody has it; NULL is allowed */

/* SDB_OK: this thread has the lock. SDB_TIMEOUT: it was not to be had by the deadline. */
SDB_API SDB_MUST_USE sdb_status sdb_rwlock_read(sdb_rwlock *lock, uint64_t deadline_ns);
SDB_API SDB_MUST_USE sdb_status sdb_rwlock_write(sdb_rwlock *lock, uint64_t deadline_ns);
/* Gives back what was taken last. */
SDB_API void sdb_rwlock_end(sdb_rwlock *lock);

/*
 * Who reads becomes the one who writes; nobody writes in between. SDB_CONFLICT: another reader has
 * asked for the same, and waits for this one to end. After a failure this one reads as before.
 */
SDB_API SDB_MUST_USE sdb_status sdb_rwlock_upgrade(sdb_rwlock *lock, uint64_t deadline_ns);
/*
 * Who writes becomes one who reads; nobody writes in between. Of a reentrant lock that was taken
 * several times that is true of all of them.
 */
SDB_API void sdb_rwlock_downgrade(sdb_rwlock *lock);

/* ---- cells -------------------------------------------------------------------------------- */

/*
 * A value of some words, such as a configuration or a position: a copy is always of one time.
 * Reading costs a copy, and another where somebody was writing; it changes nothing that others use.
 */
typedef struct sdb_cell sdb_cell;

enum { SDB_CELL_MOST = 4096 }; /* bytes */

/* `value` (NULL: zeros) has `size` bytes, 1 to SDB_CELL_MOST. *out_cell is owned: sdb_cell_free. */
SDB_API SDB_MUST_USE sdb_status sdb_cell_new(const sdb_allocator *allocator, const void *value,
                                             size_t size, sdb_cell **out_cell);
SDB_API void sdb_cell_free(sdb_cell *cell); /* NULL is allowed */
SDB_API void sdb_cell_set(sdb_cell *cell, const void *value);
SDB_API void sdb_cell_get(const sdb_cell *cell, void *out_value);

/* ---- epochs ------------------------------------------------------------------------------- */

/*
 * For what is reached by a pointer that others may change meanwhile: lists, tables, trees.
 *
 *     who reads                               who changes
 *       visit = sdb_epoch_enter(epoch);         old = atomic_exchange(&current, changed);
 *       look(atomic_load(&current));            old->retired.free = free_it;
 *       sdb_epoch_leave(epoch, visit);          sdb_epoch_retire(epoch, &old->retired);
 *
 * Entering and leaving cost some nanoseconds, and never wait; retiring costs some microseconds, and
 * interrupts the other threads that run (membarrier(2)). Pointers are atomic, with the default
 * order. A visit may be long, and be within another; what is retired meanwhile is kept.
 */
typedef struct sdb_epoch sdb_epoch;

/* Part of what is to be freed, or all of it. Set `free`; it is called once. */
typedef struct sdb_retired {
    void (*free)(struct sdb_retired *retired);
    struct sdb_retired *next; /* the library's */
} sdb_retired;

SDB_API SDB_MUST_USE sdb_status sdb_epoch_new(const sdb_allocator *allocator,
                                              sdb_epoch **out_epoch);
/* Nobody is inside. Frees what was retired. NULL is allowed. */
SDB_API void sdb_epoch_free(sdb_epoch *epoch);

SDB_API unsigned sdb_epoch_enter(sdb_epoch *epoch);
/* `visit` is what entering answered; any thread may leave for another. */
SDB_API void sdb_epoch_leave(sdb_epoch *epoch, unsigned visit);

/*
 * Nobody who enters from now on can reach it: it is freed once all who are inside have left, by
 * this thread or another that retires something, or waits.
 */
SDB_API void sdb_epoch_retire(sdb_epoch *epoch, sdb_retired *retired);
/* Waits until all who are inside now have left. Not to be called inside. */
SDB_API void sdb_epoch_wait(sdb_epoch *epoch);

#ifdef __cplusplus
}
#endif
#endif
