/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record_locks.c: the byte-range locks of fcntl, owned by a process or by an open file.
 *
 * As on Linux, the ranges of one owner are split and merged, and a query reports any conflict.
 */
#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

#define NO_END (UINT64_C(1) << 63)

struct record_lock {
    struct record_lock *next;
    const void *owner;
    pid_t pid; /* -1 if an open file owns it */
    short type;
    uint64_t start, end;
};

static void add_lock(struct inode *inode, struct record_lock lock)
{
    struct record_lock *added = malloc(sizeof *added);

    if (!added) sim_fail("out of memory for a record lock");
    *added = lock;
    added->next = inode->locks;
    inode->locks = added;
}

/* Replaces what the owner has in the range. */
static void set_lock(struct inode *inode, struct record_lock wanted)
{
    struct record_lock left = {0}, right = {0};
    const uint64_t start = wanted.start, end = wanted.end;

    for (struct record_lock **link = &inode->locks; *link;) {
        struct record_lock *lock = *link;

        if (lock->owner != wanted.owner || lock->end < start || lock->start > end) {
            link = &lock->next;
            continue;
        }
        if (lock->start < start && lock->type == wanted.type) wanted.start = lock->start;
        if (lock->end > end && lock->type == wanted.type) wanted.end = lock->end;
        if (lock->start < start && lock->type != wanted.type) left = *lock;
        if (lock->end > end && lock->type != wanted.type) right = *lock;
        *link = lock->next;
        free(lock);
    }
    left.end = start;
    right.start = end;
    if (left.owner) add_lock(inode, left);
    if (right.owner) add_lock(inode, right);
    if (wanted.type != F_UNLCK) add_lock(inode, wanted);
}

void record_locks_drop(struct inode *inode, const void *owner)
{
    set_lock(inode, (struct record_lock){.owner = owner, .type = F_UNLCK, .end = NO_END});
}

static const struct record_lock *find_conflict(const struct inode *inode,
                                               const struct record_lock *wanted)
{
    const struct record_lock *chosen = NULL;
    uint64_t count = 0;

    for (const struct record_lock *lock = inode->locks; lock; lock = lock->next)
        if (lock->owner != wanted->owner && lock->start < wanted->end &&
            wanted->start < lock->end && (lock->type == F_WRLCK || wanted->type == F_WRLCK) &&
            sim_one_in(++count))
            chosen = lock;
    return chosen;
}

int record_lock_call(struct open_file *file, int command, struct flock *lock)
{
    const bool is_of_file = command == F_OFD_GETLK || command == F_OFD_SETLK;
    const uint64_t start = (uint64_t)lock->l_start;
    const struct record_lock wanted = {
        .owner = is_of_file ? (void *)file : (void *)current->process,
        .pid = is_of_file ? -1 : current->process->pid, .type = lock->l_type, .start = start,
        .end = lock->l_len ? start + (uint64_t)lock->l_len : NO_END};
    const struct record_lock *conflict;

    if (!file->inode || lock->l_whence != SEEK_SET || lock->l_start < 0 || lock->l_len < 0 ||
        wanted.end > NO_END || (is_of_file && lock->l_pid))
        return fail_with(EINVAL);
    conflict = wanted.type == F_UNLCK ? NULL : find_conflict(file->inode, &wanted);
    if (command == F_GETLK || command == F_OFD_GETLK) {
        lock->l_type = F_UNLCK;
        if (conflict)
            *lock = (struct flock){
                .l_type = conflict->type, .l_start = (off_t)conflict->start, .l_pid = conflict->pid,
                .l_len = conflict->end == NO_END ? 0 : (off_t)(conflict->end - conflict->start)};
        return 0;
    }
    if (wanted.type == F_WRLCK && (file->flags & O_ACCMODE) == O_RDONLY) return fail_with(EBADF);
    if (conflict) return fail_with(EAGAIN);
    set_lock(file->inode, wanted);
    return 0;
}
