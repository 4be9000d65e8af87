/* SPDX-License-Identifier: Apache-2.0 */
/* windows_internal.h: what the files of the Windows platform have in common. */
#ifndef SDB_ENGINE_PLATFORM_WINDOWS_WINDOWS_INTERNAL_H
#define SDB_ENGINE_PLATFORM_WINDOWS_WINDOWS_INTERNAL_H

#include "engine/platform/os_internal.h"

#define WIN32_LEAN_AND_MEAN
#define IO_COUNTERS WINDOWS_IO_COUNTERS /* in the single C file, sdb has that name too */
#include <windows.h>
#include <winternl.h>

enum { SHARE_ALL = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE };

/* A file time counts ticks of 100 ns since 1601. */
#define WINDOWS_TICKS_AT_1970 INT64_C(116444736000000000)
/* Begins the name of a file that was deleted, and is still open. */
#define DELETED_PREFIX L".sdb-deleted-"

enum description_kind { DESCRIBES_FILE, DESCRIBES_SECTION, DESCRIBES_PIPE, DESCRIBES_LISTENER };

struct locked_range {
    uint64_t start, end;
    bool is_exclusive;
};

/* An open file description: what the duplicates of a descriptor share. */
struct description {
    enum description_kind kind;
    _Atomic unsigned uses;
    HANDLE handle;
    _Atomic(HANDLE) flusher; /* NULL before the first fsync */
    SRWLOCK mutex;
    wchar_t *path; /* of a folder or a listener */

    _Atomic bool has_moved; /* pread or pwrite has moved the file pointer from `position` */
    LARGE_INTEGER position;
    struct locked_range *locks; /* disjoint */
    size_t lock_count;
    bool is_local, shows_pid, has_guard;
    HANDLE flock; /* a mutex, which the thread that took it must release */

    _Atomic bool is_shut; /* of a pipe or a listener */
    int receive_timeout_ms;
};

/* ---- errors ------------------------------------------------------------------------------- */

/* Sets errno from GetLastError. Returns -1. */
int sdb__windows_fail(void);
/*
 * Call it after a failure, with a counter that starts at 0. If another program, such as a virus
 * scanner, may be holding the file for a moment, it pauses and returns true, for up to 1.4 s.
 */
bool sdb__windows_retries(unsigned *attempts, bool if_denied);

/* ---- descriptors -------------------------------------------------------------------------- */

/* Returns a descriptor for a handle and its `path`. Both are consumed, also after a failure. */
int sdb__windows_adopt(HANDLE handle, enum description_kind kind, wchar_t *path, int flags);
/* NULL, with EBADF, if sdb has not opened the descriptor. */
struct description *sdb__windows_description(int fd);
/* Also for the host's descriptors. INVALID_HANDLE_VALUE for one that is not open. */
HANDLE sdb__windows_handle(int fd);
void sdb__windows_unlock_all(struct description *file);
int sdb__windows_find_pid(int fd, struct flock *out);
ssize_t sdb__windows_read_console(HANDLE console, char *to, size_t capacity);

/* ---- text and paths. Results are allocated with malloc, or NULL with errno set. ------------ */

wchar_t *sdb__windows_wide(const char *text);
char *sdb__windows_utf8(const wchar_t *text);
/* The absolute form of a path, with the prefix that lifts the limit of 260 characters. */
wchar_t *sdb__windows_path(int folder, const char *path);
wchar_t *sdb__windows_final_path(HANDLE file);
/* Opens an existing file or folder. Returns INVALID_HANDLE_VALUE with errno set. */
HANDLE sdb__windows_existing(const wchar_t *path, DWORD access, DWORD flags);
HANDLE sdb__windows_reopen(HANDLE file, DWORD access);

/* ---- access ------------------------------------------------------------------------------- */

/* Gives access only to this user and the system. NULL, with errno set, after a failure. */
SECURITY_ATTRIBUTES *sdb__windows_private(void);
/*
 * This process's uid if that owns the object, and otherwise (uid_t)-1. If it `accepts_user`, an
 * elevated process also owns what its user has created without elevation.
 */
uid_t sdb__windows_owner(HANDLE object, bool accepts_user);
/* Whether a file does not inherit from its folder. True if in doubt. */
bool sdb__windows_has_own_access_list(HANDLE file);

#endif
