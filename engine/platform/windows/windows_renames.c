/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_renames.c: creating, changing and removing names.
 *
 * Since Windows 10 version 1709, NTFS can remove or replace the name of a file that is open. Other
 * file systems keep the name until the last handle is closed, so there a file is first renamed to
 * one that listings leave out. They cannot replace an open file atomically, so that is refused.
 */
#include "engine/platform/windows/windows_internal.h"

#include <wchar.h>

/* FileDispositionInfoEx, FileRenameInfoEx and their flags, which older headers lack. */
#define DISPOSITION_EX ((FILE_INFO_BY_HANDLE_CLASS)21)
#define RENAME_EX ((FILE_INFO_BY_HANDLE_CLASS)22)
enum { DELETES = 1, DELETES_AT_ONCE = 2, DELETES_READ_ONLY = 0x10 };
enum { REPLACES = 1, REPLACES_OPEN_FILE = 2 };

static bool lacks_posix_semantics(void)
{
    const DWORD error = GetLastError();

    return error == ERROR_INVALID_PARAMETER || error == ERROR_INVALID_FUNCTION ||
           error == ERROR_NOT_SUPPORTED || error == ERROR_CALL_NOT_IMPLEMENTED;
}

static int rename_handle(HANDLE file, const wchar_t *to, bool replaces)
{
    const size_t name_size = wcslen(to) * sizeof *to;
    const DWORD size = (DWORD)(sizeof(FILE_RENAME_INFO) + name_size);
    FILE_RENAME_INFO *request = calloc(1, size);
    const DWORD flags = REPLACES | REPLACES_OPEN_FILE;
    unsigned attempts = 0;
    bool is_done = false;

    if (!request) return os_fail(ENOMEM);
    request->FileNameLength = (DWORD)name_size;
    memcpy((char *)request + offsetof(FILE_RENAME_INFO, FileName), to, name_size + sizeof *to);
    do {
        memcpy(request, &flags, sizeof flags);
        if (replaces) is_done = SetFileInformationByHandle(file, RENAME_EX, request, size);
        if (is_done || (replaces && !lacks_posix_semantics())) continue;
        request->ReplaceIfExists = replaces;
        is_done = SetFileInformationByHandle(file, FileRenameInfo, request, size);
    } while (!is_done && sdb__windows_retries(&attempts, replaces));
    if (!is_done) (void)sdb__windows_fail();
    free(request);
    return is_done ? 0 : -1;
}

/* Write-through is what MOVEFILE_WRITE_THROUGH asks for. Callers sync the folder as well. */
static int rename_path(int from_folder, const char *from, int folder, const char *to, bool replaces)
{
    wchar_t *old = sdb__windows_path(from_folder, from), *new = sdb__windows_path(folder, to);
    HANDLE file = sdb__windows_existing(new ? old : NULL, DELETE,
                                        FILE_FLAG_OPEN_REPARSE_POINT | FILE_FLAG_WRITE_THROUGH);
    int result = -1;

    if (new && file != INVALID_HANDLE_VALUE) {
        result = rename_handle(file, new, replaces);
        (void)CloseHandle(file);
        if (result != 0 && errno == EACCES) /* Windows also says that of a target that is open */
            errno = faccessat(folder, to, W_OK, 0) == 0 ? ETXTBSY : EACCES;
    }
    free(old);
    free(new);
    return result;
}

int renameat(int from_folder, const char *from, int folder, const char *to)
{
    return rename_path(from_folder, from, folder, to, true);
}

int rename(const char *from, const char *to)
{
    return rename_path(AT_FDCWD, from, AT_FDCWD, to, true);
}

int sdb__os_rename_exclusive(const char *from, const char *to)
{
    return rename_path(AT_FDCWD, from, AT_FDCWD, to, false);
}

int linkat(int from_folder, const char *from, int folder, const char *to, int flags)
{
    wchar_t *old = sdb__windows_path(from_folder, from), *new = sdb__windows_path(folder, to);
    unsigned attempts = 0;
    int result = old && new ? 0 : -1;

    (void)flags;
    while (result == 0 && !CreateHardLinkW(new, old, NULL))
        if (!sdb__windows_retries(&attempts, false)) result = sdb__windows_fail();
    if (result != 0 && errno == EINVAL) errno = EOPNOTSUPP; /* on FAT */
    free(old);
    free(new);
    return result;
}

int link(const char *from, const char *to)
{
    return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

/* ---- removing ----------------------------------------------------------------------------- */

/* Returns the file's new name, or NULL if it keeps its own. */
static wchar_t *rename_away(HANDLE file, const wchar_t *path)
{
    const size_t kept = (size_t)(wcsrchr(path, L'\\') + 1 - path);
    const size_t count = kept + wcslen(DELETED_PREFIX) + 17;
    wchar_t *away = calloc(count, sizeof *away);
    uint64_t random;

    if (away && getentropy(&random, sizeof random) == 0) {
        (void)wcsncpy_s(away, count, path, kept);
        (void)wcscat_s(away, count, DELETED_PREFIX);
        (void)_ui64tow_s(random, away + wcslen(away), count - wcslen(away), 16);
        if (rename_handle(file, away, false) == 0) return away;
    }
    free(away);
    return NULL;
}

static int delete_at_last_close(HANDLE file, const wchar_t *path, bool is_folder)
{
    FILE_DISPOSITION_INFO deletes = {TRUE};
    wchar_t *away = is_folder ? NULL : rename_away(file, path);
    unsigned attempts = 0;
    int error = 0;

    while (!error && !SetFileInformationByHandle(file, FileDispositionInfo, &deletes,
                                                 sizeof deletes))
        if (!sdb__windows_retries(&attempts, true)) error = (sdb__windows_fail(), errno);
    if (error && away) (void)rename_handle(file, path, false);
    free(away);
    return error ? os_fail(error) : 0;
}

/* No file system deletes a file that is mapped, and it reports that as ERROR_ACCESS_DENIED. */
static int delete_handle(HANDLE file, const wchar_t *path, bool is_folder)
{
    DWORD flags = DELETES | DELETES_AT_ONCE | DELETES_READ_ONLY;
    unsigned attempts = 0;

    while (!SetFileInformationByHandle(file, DISPOSITION_EX, &flags, sizeof flags)) {
        if (lacks_posix_semantics()) return delete_at_last_close(file, path, is_folder);
        if (!sdb__windows_retries(&attempts, true)) return sdb__windows_fail();
    }
    return 0;
}

static bool looks_empty(int folder, const char *path)
{
    const int fd = openat(folder, path, O_RDONLY | O_DIRECTORY);
    DIR *listing = fd < 0 ? NULL : fdopendir(fd);
    bool is_empty = listing != NULL;

    for (const struct dirent *entry; is_empty && (entry = readdir(listing));)
        is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
    if (fd >= 0) (void)(listing ? closedir(listing) : close(fd));
    return is_empty;
}

/* EPERM: a folder holds only deleted files, and cannot be removed while they are open. */
int unlinkat(int folder, const char *path, int flags)
{
    const bool is_folder = flags & AT_REMOVEDIR;
    struct stat about;
    int result = -1;

    if (fstatat(folder, path, &about, AT_SYMLINK_NOFOLLOW) != 0) return -1;
    if (S_ISDIR(about.st_mode) != is_folder) return os_fail(is_folder ? ENOTDIR : EISDIR);
    wchar_t *wide = sdb__windows_path(folder, path);
    HANDLE file = sdb__windows_existing(wide, DELETE, FILE_FLAG_OPEN_REPARSE_POINT);

    if (file != INVALID_HANDLE_VALUE) {
        result = delete_handle(file, wide, is_folder);
        (void)CloseHandle(file);
    }
    free(wide);
    if (result == 0 || errno != ENOTEMPTY) return result;
    return os_fail(looks_empty(folder, path) ? EPERM : ENOTEMPTY);
}

int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path)
{
    return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int remove(const char *path)
{
    return unlink(path) == 0 ? 0 : errno == EISDIR ? rmdir(path) : -1;
}

int mkdirat(int folder, const char *path, mode_t mode)
{
    const bool is_private = !(mode & (S_IRWXG | S_IRWXO));
    SECURITY_ATTRIBUTES *security = is_private ? sdb__windows_private() : NULL;
    wchar_t *wide = security || !is_private ? sdb__windows_path(folder, path) : NULL;
    unsigned attempts = 0;
    int result = wide ? 0 : -1;

    while (result == 0 && !CreateDirectoryW(wide, security))
        if (!sdb__windows_retries(&attempts, false)) result = sdb__windows_fail();
    free(wide);
    return result;
}

int mkdir(const char *path, mode_t mode)
{
    return mkdirat(AT_FDCWD, path, mode);
}
