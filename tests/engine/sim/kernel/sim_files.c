/* SPDX-License-Identifier: Apache-2.0 */
/* sim_files.c: the calls on regular files, with their delays and injected faults. */
#include <inttypes.h>
#include <linux/magic.h>
#include <stdarg.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

enum { DIRECT_ALIGNMENT = 512, SHORT_ONE_IN = 100, SLOW_ONE_IN = 16, DISK_PAGES = 1 << 28 };

/* ---- transfers ---- */

/* Most transfers only copy to or from the cache. */
static void wait_for_disk(bool is_certain)
{
    static uint64_t max_ns;

    if (!max_ns) max_ns = (uint64_t)sim_knob_scale("disk_us", 10, 20000) * SIM_US;
    if (is_certain || sim_one_in(SLOW_ONE_IN))
        (void)thread_wait(
            (struct wait){"the disk", .deadline_ns = now_ns + sim_scale(SIM_US, max_ns)});
}

static int check_transfer(const struct open_file *file, int forbidden_mode, const void *memory,
                          size_t size, uint64_t offset)
{
    if ((file->flags & O_PATH) || (file->flags & O_ACCMODE) == forbidden_mode) return -EBADF;
    if (!S_ISREG(file->inode->mode)) return -EISDIR;
    if ((file->flags & O_DIRECT) && ((uintptr_t)memory | size | offset) % DIRECT_ALIGNMENT)
        return -EINVAL;
    return 0;
}

static ssize_t read_at(struct open_file *file, void *buffer, size_t size, uint64_t offset)
{
    const int error = check_transfer(file, O_WRONLY, buffer, size, offset);

    if (error) return error;
    if (file->inode->machine) {
        wait_for_disk(false);
        if (is_fault_due(current->process->faults.read, "failed reads")) return -EIO;
    }
    return (ssize_t)inode_read(file->inode, buffer, size, offset);
}

static ssize_t write_at(struct open_file *file, const void *data, size_t size, uint64_t offset)
{
    const int error = check_transfer(file, O_RDONLY, data, size, offset);
    bool fails = false;
    ssize_t result;

    if (error) return error;
    if (file->inode->machine) {
        wait_for_disk(false);
        fails = is_fault_due(current->process->faults.write, "failed writes");
        /* A short write ends at a page boundary. With a kill after it, it is a torn one. */
        if (fails || (size > PAGE_BYTES && sim_one_in(SHORT_ONE_IN))) {
            const uint64_t end = (offset + sim_below(size)) / PAGE_BYTES * PAGE_BYTES;

            if (end > offset || fails) size = end > offset ? end - offset : 0;
        }
    }
    result = inode_write(file->inode, data, size, offset);
    trace_bytes(data, size);
    sim_trace("write %zu bytes at %" PRIu64 " of inode %lu: %zd", size, offset,
              (unsigned long)file->inode->number, result);
    return fails ? -EIO : result;
}

static ssize_t receive_from_file(struct open_file *file, struct msghdr *message, int flags)
{
    const ssize_t done =
        read_at(file, message->msg_iov->iov_base, message->msg_iov->iov_len, file->position);

    (void)flags;
    if (done > 0) file->position += (uint64_t)done;
    return done;
}

static ssize_t send_to_file(struct open_file *file, const struct msghdr *message, int flags)
{
    const uint64_t offset = file->flags & O_APPEND ? file->inode->size : file->position;
    const ssize_t done =
        write_at(file, message->msg_iov->iov_base, message->msg_iov->iov_len, offset);

    (void)flags;
    if (done > 0) file->position = offset + (uint64_t)done;
    return done;
}

/* Returns NULL with errno unless it is a file or a directory. */
static struct open_file *disk_file(int fd)
{
    struct open_file *file = descriptor_get(fd);

    if (file && !file->inode) errno = EINVAL;
    return file && file->inode ? file : NULL;
}

ssize_t sys_pread(int fd, void *buffer, size_t size, off_t offset)
{
    struct open_file *file;

    SWITCH_POINT();
    file = disk_file(fd);
    return file ? system_result(read_at(file, buffer, size, (uint64_t)offset)) : -1;
}

ssize_t sys_preadv(int fd, const struct iovec *parts, int count, off_t offset)
{
    ssize_t total = 0;

    for (int i = 0; i < count; i++) {
        const ssize_t done = sys_pread(fd, parts[i].iov_base, parts[i].iov_len, offset + total);

        if (done < 0) return -1;
        total += done;
        if ((size_t)done < parts[i].iov_len) break;
    }
    return total;
}

ssize_t sys_preadv2(int fd, const struct iovec *parts, int count, off_t offset, int flags)
{
    if ((flags & RWF_NOWAIT) && sim_one_in(2)) return fail_with(EAGAIN);
    return sys_preadv(fd, parts, count, offset);
}

ssize_t sys_pwrite(int fd, const void *data, size_t size, off_t offset)
{
    struct open_file *file;
    ssize_t result;

    SWITCH_POINT();
    file = disk_file(fd);
    if (!file) return -1;
    result = write_at(file, data, size, (uint64_t)offset);
    switch_point((const char *)__builtin_return_address(0) + 1);
    return system_result(result);
}

off_t sys_lseek(int fd, off_t offset, int whence)
{
    struct open_file *file = disk_file(fd);

    if (!file) return -1;
    if (whence > SEEK_END) return fail_with(EINVAL);
    if (whence != SEEK_SET)
        offset += (off_t)(whence == SEEK_CUR ? file->position : file->inode->size);
    file->position = (uint64_t)offset;
    return offset;
}

/* ---- opening ---- */

static void release_file(struct open_file *file)
{
    record_locks_drop(file->inode, file);
    file->inode->opens--;
    inode_collect(file->inode);
}

int inode_open(struct inode *inode, int flags)
{
    static const struct file_ops ops = {.receive = receive_from_file, .send = send_to_file,
                                        .release = release_file};
    struct open_file *file =
        file_new(&ops, flags & ~(O_CREAT | O_EXCL | O_TRUNC | O_CLOEXEC), NULL);

    file->inode = inode;
    inode->opens++;
    return descriptor_add(file);
}

static int open_path(int directory_fd, const char *path, int flags, mode_t mode)
{
    struct inode *inode = path_find(directory_fd, path);

    if (inode && (flags & O_TMPFILE) == O_TMPFILE)
        return inode_open(inode_new(inode->machine, S_IFREG | mode, inode->is_metered), flags);
    if (inode && (flags & O_CREAT) && (flags & O_EXCL)) return fail_with(EEXIST);
    if (!inode && errno == ENOENT && (flags & O_CREAT))
        inode = path_create(directory_fd, path, S_IFREG | (mode & 0755));
    if (!inode) return -1;
    if ((flags & O_DIRECTORY) && !S_ISDIR(inode->mode)) return fail_with(ENOTDIR);
    if ((flags & O_ACCMODE) != O_RDONLY && S_ISDIR(inode->mode)) return fail_with(EISDIR);
    if (flags & O_TRUNC) inode_resize(inode, 0);
    return inode_open(inode, flags);
}

static mode_t mode_argument(int flags, va_list arguments)
{
    return (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
}

int sys_openat(int directory_fd, const char *path, int flags, ...)
{
    va_list arguments;
    mode_t mode;

    va_start(arguments, flags);
    mode = mode_argument(flags, arguments);
    va_end(arguments);
    SWITCH_POINT();
    return open_path(directory_fd, path, flags, mode);
}

int sys_open(const char *path, int flags, ...)
{
    va_list arguments;
    mode_t mode;

    va_start(arguments, flags);
    mode = mode_argument(flags, arguments);
    va_end(arguments);
    SWITCH_POINT();
    return open_path(AT_FDCWD, path, flags, mode);
}

int sys_mkostemp(char *path, int flags)
{
    static unsigned count;

    (void)snprintf(path + strlen(path) - 6, 7, "%06x", count++ & 0xffffff);
    return open_path(AT_FDCWD, path, flags | O_RDWR | O_CREAT | O_EXCL, 0600);
}

int sys_memfd_create(const char *name, unsigned flags)
{
    (void)name;
    (void)flags;
    if (is_fault_due(current->process->faults.allocation, "failed allocations"))
        return fail_with(ENOMEM);
    return inode_open(inode_new(NULL, S_IFREG | 0777, false), O_RDWR);
}

/* ---- size and space ---- */

/* Returns NULL with errno if the file cannot be changed now. */
static struct inode *inode_to_change(int fd)
{
    const struct open_file *file = disk_file(fd);

    if (!file) return NULL;
    errno = EBADF;
    if ((file->flags & O_ACCMODE) == O_RDONLY) return NULL;
    if (!file->inode->machine) return file->inode;
    wait_for_disk(false);
    errno = EIO;
    return is_fault_due(current->process->faults.write, "failed writes") ? NULL : file->inode;
}

int sys_ftruncate(int fd, off_t size)
{
    struct inode *inode;

    SWITCH_POINT();
    inode = inode_to_change(fd);
    if (!inode) return -1;
    mappings_check_truncation(descriptor_get(fd), (uint64_t)size);
    sim_trace("resize inode %lu to %ld", (unsigned long)inode->number, (long)size);
    inode_resize(inode, (uint64_t)size);
    return 0;
}

int sys_fallocate(int fd, int mode, off_t offset, off_t size)
{
    struct inode *inode;

    SWITCH_POINT();
    inode = inode_to_change(fd);
    if (!inode) return -1;
    sim_trace("%s %ld bytes at %ld of inode %lu", mode ? "punch" : "allocate", (long)size,
              (long)offset, (unsigned long)inode->number);
    if (!mode) return (int)system_result(inode_allocate(inode, (uint64_t)offset, (uint64_t)size));
    if (!(mode & FALLOC_FL_PUNCH_HOLE)) return fail_with(EOPNOTSUPP);
    inode_punch(inode, (uint64_t)offset, (uint64_t)size);
    return 0;
}

int sys_posix_fallocate(int fd, off_t offset, off_t size)
{
    return sys_fallocate(fd, 0, offset, size) == 0 ? 0 : errno;
}

/* ---- syncs ---- */

/* It takes effect in the middle of its time, so that other threads can write on either side. */
static int sync_file(int fd)
{
    const struct open_file *file = disk_file(fd);
    bool fails;

    if (!file) return -1;
    wait_for_disk(true);
    if (current->process->faults.sync_ns) sim_sleep(sim_below(current->process->faults.sync_ns));
    fails = is_fault_due(current->process->faults.sync, "failed syncs");
    sim_trace("sync inode %lu", (unsigned long)file->inode->number);
    if (!S_ISDIR(file->inode->mode)) inode_sync(file->inode, fails);
    else if (!fails) directory_sync(file->inode);
    wait_for_disk(true);
    return fails ? fail_with(EIO) : 0;
}

int sys_fsync(int fd)
{
    SWITCH_POINT();
    return sync_file(fd);
}

int sys_fdatasync(int fd)
{
    SWITCH_POINT();
    return sync_file(fd);
}

/* Neither of these hints makes anything durable. */
int sys_sync_file_range(int fd, off64_t offset, off64_t size, unsigned flags)
{
    (void)offset;
    (void)size;
    (void)flags;
    return disk_file(fd) ? 0 : -1;
}

int sys_posix_fadvise(int fd, off_t offset, off_t size, int advice)
{
    (void)offset;
    (void)size;
    (void)advice;
    return disk_file(fd) ? 0 : errno;
}

/* ---- attributes ---- */

static int describe(const struct inode *inode, struct stat *out)
{
    if (!inode) return -1;
    *out = (struct stat){.st_dev = inode->is_metered ? 3 : inode->machine ? 2 : 1,
                         .st_ino = inode->number, .st_mode = inode->mode, .st_nlink = inode->links,
                         .st_uid = sys_geteuid(), .st_size = (off_t)inode->size,
                         .st_blksize = PAGE_BYTES,
                         .st_blocks = (blkcnt_t)inode->allocated_pages * (PAGE_BYTES / 512)};
    return 0;
}

static struct inode *inode_of(int fd)
{
    const struct open_file *file = disk_file(fd);

    return file ? file->inode : NULL;
}

int sys_fstat(int fd, struct stat *out)
{
    SWITCH_POINT();
    return describe(inode_of(fd), out);
}

int sys_fstatat(int directory_fd, const char *path, struct stat *out, int flags)
{
    (void)flags;
    SWITCH_POINT();
    return describe(path_find(directory_fd, path), out);
}

int sys_stat(const char *path, struct stat *out)
{
    return sys_fstatat(AT_FDCWD, path, out, 0);
}

int sys_lstat(const char *path, struct stat *out)
{
    return sys_fstatat(AT_FDCWD, path, out, 0);
}

int sys_statx(int directory_fd, const char *path, int flags, unsigned mask, struct statx *out)
{
    (void)directory_fd;
    (void)path;
    (void)flags;
    (void)mask;
    (void)out;
    return fail_with(ENOSYS);
}

int sys_fstatfs(int fd, struct statfs *out)
{
    const struct inode *inode = inode_of(fd);
    uint64_t free_pages = DISK_PAGES;

    if (!inode) return -1;
    if (inode->is_metered && machine_free_pages(inode->machine) < free_pages)
        free_pages = machine_free_pages(inode->machine);
    *out = (struct statfs){.f_type = EXT4_SUPER_MAGIC, .f_bsize = PAGE_BYTES,
                           .f_frsize = PAGE_BYTES, .f_blocks = DISK_PAGES, .f_bfree = free_pages,
                           .f_bavail = free_pages};
    return 0;
}

/* The simulated code only probes for such a lock, and never holds one. */
int sys_flock(int fd, int operation)
{
    (void)operation;
    return inode_of(fd) ? 0 : -1;
}

int sys_fchmod(int fd, mode_t mode)
{
    struct inode *inode = inode_of(fd);

    if (inode) inode->mode = (inode->mode & S_IFMT) | mode;
    return inode ? 0 : -1;
}

int sys_chmod(const char *path, mode_t mode)
{
    struct inode *inode = path_find(AT_FDCWD, path);

    if (inode) inode->mode = (inode->mode & S_IFMT) | mode;
    return inode ? 0 : -1;
}
