/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inode.h: the files and directories of a simulated machine.
 *
 * The page cache of a file is a real memfd, so that processes can map it. A page whose durable
 * content differs keeps that content beside it. Names change at once, and are durable after a sync
 * of their directory.
 */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_INODE_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_INODE_H

#include <fcntl.h>

#include "tests/engine/sim/kernel/descriptors.h"

struct file_page {
    uint8_t *durable; /* NULL: the same as in the cache */
    uint16_t writable_mappings;
    bool is_allocated, is_dirty;
};

struct directory_entry {
    struct directory_entry *next;
    struct inode *inode;
    char name[];
};

struct inode {
    struct machine *machine; /* NULL for shared memory */
    struct inode *next;      /* of the machine */
    ino_t number;
    mode_t mode;
    unsigned links, opens, pins; /* a pin is a name change that power loss can undo */
    bool is_metered;             /* it is on the disk that can be full */
    int memory, seals;
    uint8_t *view; /* a mapping of `memory`, for reads without a system call; or NULL */
    uint64_t size, durable_size;
    size_t page_count, allocated_pages;
    struct file_page *pages;
    struct record_lock *locks;
    struct directory_entry *entries;
    struct inode *parent; /* of a directory */
};

struct machine {
    struct inode *root, *inodes;
    uint64_t capacity_pages;
    bool tracks_syncs;
    struct name_change *changes; /* those that are not durable, the newest first */
};

/* ---- sim_inode.c. Errors are negative errno values. ---- */

struct inode *inode_new(struct machine *machine, mode_t mode, bool is_metered);
/* Frees the content if nothing refers to the inode any more. */
void inode_collect(struct inode *inode);
uint64_t machine_free_pages(const struct machine *machine);
size_t inode_read(const struct inode *inode, void *buffer, size_t size, uint64_t offset);
/* On a full disk it may write only a part. */
ssize_t inode_write(struct inode *inode, const void *data, size_t size, uint64_t offset);
int inode_allocate(struct inode *inode, uint64_t offset, uint64_t size);
void inode_punch(struct inode *inode, uint64_t offset, uint64_t size);
void inode_resize(struct inode *inode, uint64_t size);
/* Counts the writable mappings of a range, through which it can change without a call. */
void inode_count_mapping(struct inode *inode, uint64_t offset, uint64_t size, int change);
/* After a failure, as on Linux, pages that were not written stay cached but count as clean. */
void inode_sync(struct inode *inode, bool fails);
void inode_lose_power(struct inode *inode);
/* As sim_machine_damage. */
void inode_damage(struct inode *inode);

/* ---- sim_names.c ---- */

struct machine *machine_get(unsigned number);
/* These return NULL with errno. */
struct inode *path_find(int directory_fd, const char *path);
struct inode *path_create(int directory_fd, const char *path, mode_t mode);
void directory_sync(struct inode *directory);

/* ---- sim_files.c ---- */

int inode_open(struct inode *inode, int flags);

/* ---- record_locks.c ---- */

int record_lock_call(struct open_file *file, int command, struct flock *lock);
/* `owner` is a process or an open file. */
void record_locks_drop(struct inode *inode, const void *owner);

#endif
