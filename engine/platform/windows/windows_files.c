/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_files.c: opening, examining and listing files.
 *
 * Every handle lets others read, write, rename and delete its file, as on POSIX.
 */
#include "engine/platform/windows/windows_internal.h"

#include <wchar.h>

enum { UNIQUE_ATTEMPTS = 100, PATTERN_SIZE = 6 };

static HANDLE create_handle(const wchar_t *path, DWORD access, SECURITY_ATTRIBUTES *security,
                            DWORD disposition, DWORD flags)
{
    unsigned attempts = 0;
    HANDLE file;

    if (!path) return INVALID_HANDLE_VALUE;
    do {
        file = CreateFileW(path, access, SHARE_ALL, security, disposition, flags, NULL);
    } while (file == INVALID_HANDLE_VALUE && sdb__windows_retries(&attempts, false));
    if (file == INVALID_HANDLE_VALUE) (void)sdb__windows_fail();
    return file;
}

HANDLE sdb__windows_existing(const wchar_t *path, DWORD access, DWORD flags)
{
    return create_handle(path, access, NULL, OPEN_EXISTING, flags | FILE_FLAG_BACKUP_SEMANTICS);
}

/* ReOpenFile does not take a folder. */
HANDLE sdb__windows_reopen(HANDLE file, DWORD access)
{
    UNICODE_STRING same = {0};
    OBJECT_ATTRIBUTES name = {.Length = sizeof name, .RootDirectory = file, .ObjectName = &same};
    IO_STATUS_BLOCK result;
    HANDLE again;
    const NTSTATUS status = NtOpenFile(&again, access | SYNCHRONIZE | FILE_READ_ATTRIBUTES, &name,
                                       &result, SHARE_ALL, FILE_SYNCHRONOUS_IO_NONALERT);

    if (status >= 0) return again;
    SetLastError(RtlNtStatusToDosError(status));
    return sdb__windows_fail(), INVALID_HANDLE_VALUE;
}

/* ---- examining ---------------------------------------------------------------------------- */

static struct timespec unix_time(FILETIME time)
{
    const int64_t ticks = (int64_t)((uint64_t)time.dwHighDateTime << 32 | time.dwLowDateTime) -
                          WINDOWS_TICKS_AT_1970;

    return os_timespec(ticks > 0 ? (uint64_t)ticks * 100 : 0);
}

/* Other reparse points, such as the files of a cloud drive, are ordinary files. */
static bool is_link(HANDLE file)
{
    FILE_ATTRIBUTE_TAG_INFO tag;

    return GetFileInformationByHandleEx(file, FileAttributeTagInfo, &tag, sizeof tag) &&
           IsReparseTagNameSurrogate(tag.ReparseTag);
}

static int examine(HANDLE file, struct stat *out)
{
    const DWORD type = GetFileType(file);
    BY_HANDLE_FILE_INFORMATION about;
    FILE_ID_INFO id;
    uint64_t halves[2];

    *out = (struct stat){.st_nlink = 1, .st_uid = geteuid()};
    if (type == FILE_TYPE_PIPE || type == FILE_TYPE_CHAR) {
        out->st_mode = (type == FILE_TYPE_PIPE ? S_IFIFO : S_IFCHR) | 0600;
        return 0;
    }
    if (!GetFileInformationByHandle(file, &about)) return sdb__windows_fail();
    const DWORD attributes = about.dwFileAttributes;

    out->st_dev = about.dwVolumeSerialNumber;
    out->st_ino = (uint64_t)about.nFileIndexHigh << 32 | about.nFileIndexLow;
    if (GetFileInformationByHandleEx(file, FileIdInfo, &id, sizeof id)) { /* ReFS has 128 bits */
        memcpy(halves, &id.FileId, sizeof halves);
        out->st_ino = halves[0] ^ halves[1] * UINT64_C(0x9e3779b97f4a7c15);
    }
    out->st_nlink = about.nNumberOfLinks;
    out->st_size = (off_t)((uint64_t)about.nFileSizeHigh << 32 | about.nFileSizeLow);
    out->st_blocks = (out->st_size + 511) / 512;
    out->st_mtim = out->st_ctim = unix_time(about.ftLastWriteTime);
    out->st_mode = attributes & FILE_ATTRIBUTE_REPARSE_POINT && is_link(file) ? S_IFLNK | 0777
                   : attributes & FILE_ATTRIBUTE_DIRECTORY                    ? S_IFDIR | 0755
                   : attributes & FILE_ATTRIBUTE_READONLY                     ? S_IFREG | 0444
                                                                              : S_IFREG | 0644;
    return 0;
}

static bool keeps_access_lists(HANDLE file)
{
    DWORD features;

    return GetVolumeInformationByHandleW(file, NULL, 0, NULL, NULL, &features, NULL, 0) &&
           features & FILE_PERSISTENT_ACLS;
}

/* A file with its own access list counts as private, so that its copies become private too. */
static int examine_with_owner(HANDLE file, struct stat *out)
{
    if (examine(file, out) != 0) return -1;
    if (S_ISDIR(out->st_mode)) {
        const uid_t owner = sdb__windows_owner(file, true);

        if (owner != out->st_uid && keeps_access_lists(file)) out->st_uid = owner;
    } else if (sdb__windows_has_own_access_list(file) && keeps_access_lists(file)) {
        out->st_mode &= ~(mode_t)(S_IRWXG | S_IRWXO);
    }
    return 0;
}

int fstat(int fd, struct stat *out)
{
    HANDLE file = sdb__windows_handle(fd);

    return file == INVALID_HANDLE_VALUE ? os_fail(EBADF) : examine_with_owner(file, out);
}

int sdb__os_examine(int fd, struct stat *out)
{
    return examine(sdb__windows_handle(fd), out);
}

int fstatat(int folder, const char *path, struct stat *out, int flags)
{
    wchar_t *wide = sdb__windows_path(folder, path);
    const DWORD how = flags & AT_SYMLINK_NOFOLLOW ? FILE_FLAG_OPEN_REPARSE_POINT : 0;
    HANDLE file = sdb__windows_existing(wide, FILE_READ_ATTRIBUTES | READ_CONTROL, how);
    int result;

    if (file == INVALID_HANDLE_VALUE && errno == EACCES)
        file = sdb__windows_existing(wide, FILE_READ_ATTRIBUTES, how);
    free(wide);
    if (file == INVALID_HANDLE_VALUE) return -1;
    result = examine_with_owner(file, out);
    (void)CloseHandle(file);
    return result;
}

int stat(const char *path, struct stat *out)
{
    return fstatat(AT_FDCWD, path, out, 0);
}

int lstat(const char *path, struct stat *out)
{
    return fstatat(AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW);
}

int faccessat(int folder, const char *path, int mode, int flags)
{
    wchar_t *wide = sdb__windows_path(folder, path);
    HANDLE file = sdb__windows_existing(wide, (mode & R_OK ? FILE_READ_DATA : 0u) |
                                              (mode & W_OK ? FILE_WRITE_DATA : 0u), 0);

    (void)flags;
    free(wide);
    return file == INVALID_HANDLE_VALUE || !CloseHandle(file) ? -1 : 0;
}

int access(const char *path, int mode)
{
    return faccessat(AT_FDCWD, path, mode, 0);
}

/* ---- opening ------------------------------------------------------------------------------ */

static HANDLE open_handle(const wchar_t *path, int flags, mode_t mode)
{
    const bool creates = flags & O_CREAT, is_new = creates && flags & O_EXCL;
    const bool is_private = creates && !(mode & (S_IRWXG | S_IRWXO));
    const DWORD writes = flags & O_APPEND ? FILE_GENERIC_WRITE & ~(DWORD)FILE_WRITE_DATA
                                          : GENERIC_WRITE;
    const DWORD access = ((flags & O_ACCMODE) == O_WRONLY ? FILE_READ_ATTRIBUTES : GENERIC_READ) |
                         ((flags & O_ACCMODE) == O_RDONLY ? 0 : writes);
    SECURITY_ATTRIBUTES *security = is_private ? sdb__windows_private() : NULL;
    struct stat about;

    if (is_private && !security) return INVALID_HANDLE_VALUE;
    if (flags & O_NOFOLLOW) {
        HANDLE name =
            sdb__windows_existing(path, FILE_READ_ATTRIBUTES, FILE_FLAG_OPEN_REPARSE_POINT);
        const bool is_refused = name != INVALID_HANDLE_VALUE && examine(name, &about) == 0 &&
                                S_ISLNK(about.st_mode);

        if (name != INVALID_HANDLE_VALUE) (void)CloseHandle(name);
        if (is_refused) return errno = ELOOP, INVALID_HANDLE_VALUE;
    }
    return create_handle(path, access, security,
                         is_new ? CREATE_NEW : creates ? OPEN_ALWAYS : OPEN_EXISTING,
                         is_new ? FILE_FLAG_OPEN_REPARSE_POINT : FILE_FLAG_BACKUP_SEMANTICS);
}

/* The paths by which POSIX reaches descriptors. Returns -1 for any other. */
static int descriptor_named(const char *path)
{
    static const char *const names[] = {"/dev/stdin", "/dev/stdout", "/dev/stderr"};
    const size_t prefix_size = strlen("/dev/fd/");

    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (strcmp(path, names[fd]) == 0) return fd;
    return strncmp(path, "/dev/fd/", prefix_size) == 0 ? (int)strtol(path + prefix_size, NULL, 10)
                                                       : -1;
}

int sdb__os_open(int folder, const char *path, int flags, mode_t mode)
{
    if (descriptor_named(path) >= 0) return fcntl(descriptor_named(path), F_DUPFD_CLOEXEC, 0);
    wchar_t *wide = sdb__windows_path(folder, path);
    HANDLE file = open_handle(wide, flags, mode);
    struct stat about = {0};
    int error;

    if (file == INVALID_HANDLE_VALUE || examine(file, &about) != 0) error = errno;
    else if (S_ISDIR(about.st_mode)) error = (flags & O_ACCMODE) == O_RDONLY ? 0 : EISDIR;
    else error = flags & O_DIRECTORY ? ENOTDIR : 0;
    if (error == EINVAL && !path[os_name_offset(path)]) error = ENOTDIR; /* "file/" */
    if (error || !S_ISDIR(about.st_mode)) {
        free(wide);
        wide = NULL;
    }
    if (error && file != INVALID_HANDLE_VALUE) (void)CloseHandle(file);
    if (error) return os_fail(error);
    const int fd = sdb__windows_adopt(file, DESCRIBES_FILE, wide, flags);

    if (fd < 0 || !(flags & O_TRUNC) || !S_ISREG(about.st_mode) || !about.st_size) return fd;
    return ftruncate(fd, 0) == 0 ? fd : os_close_failed(fd);
}

int openat(int folder, const char *path, int flags, ...)
{
    va_list arguments;

    va_start(arguments, flags);
    const mode_t mode = flags & O_CREAT ? va_arg(arguments, mode_t) : 0;

    va_end(arguments);
    return sdb__os_open(folder, path, flags, mode);
}

int open(const char *path, int flags, ...)
{
    va_list arguments;

    va_start(arguments, flags);
    const mode_t mode = flags & O_CREAT ? va_arg(arguments, mode_t) : 0;

    va_end(arguments);
    return sdb__os_open(AT_FDCWD, path, flags, mode);
}

FILE *fopen(const char *path, const char *mode)
{
    const int access = strchr(mode, '+') ? O_RDWR : *mode == 'r' ? O_RDONLY : O_WRONLY;
    const int fd = open(path, access | (*mode == 'w' ? O_CREAT | O_TRUNC : 0) |
                              (*mode == 'a' ? O_CREAT | O_APPEND : 0) |
                              (strchr(mode, 'x') ? O_EXCL : 0), 0666);
    FILE *stream = fd < 0 ? NULL : fdopen(fd, mode);

    if (fd >= 0 && !stream) (void)os_close_failed(fd);
    return stream;
}

/* Replaces the last 6 characters. Letter case does not tell names apart. */
static int create_unique(char *pattern, bool is_folder)
{
    char *const end = pattern + strlen(pattern) - PATTERN_SIZE;
    uint8_t random[PATTERN_SIZE];
    int result = os_fail(EEXIST);

    for (unsigned i = 0; i < UNIQUE_ATTEMPTS && result < 0 && errno == EEXIST; i++) {
        if (getentropy(random, sizeof random) != 0) return -1;
        for (size_t at = 0; at < sizeof random; at++)
            end[at] = "0123456789abcdefghijklmnopqrstuv"[random[at] % 32];
        result = is_folder ? mkdir(pattern, 0700) : open(pattern, O_RDWR | O_CREAT | O_EXCL, 0600);
    }
    return result;
}

int mkostemp(char *pattern, int flags)
{
    (void)flags;
    return create_unique(pattern, false);
}

char *mkdtemp(char *pattern)
{
    return create_unique(pattern, true) == 0 ? pattern : NULL;
}

/* ---- listing ------------------------------------------------------------------------------ */

DIR *fdopendir(int fd)
{
    DIR *listing = calloc(1, sizeof *listing);

    if (listing) listing->fd = fd;
    return listing;
}

DIR *opendir(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY);
    DIR *listing = fd < 0 ? NULL : fdopendir(fd);

    if (fd >= 0 && !listing) (void)os_close_failed(fd);
    return listing;
}

/* Returns an errno, which is ENOENT at the end. */
static int find_next(DIR *listing, WIN32_FIND_DATAW *out)
{
    if (listing->search)
        return FindNextFileW(listing->search, out) ? 0 : (sdb__windows_fail(), errno);
    wchar_t *pattern = sdb__windows_path(listing->fd, "*");

    if (!pattern) return errno;
    HANDLE search = FindFirstFileExW(pattern, FindExInfoBasic, out, FindExSearchNameMatch, NULL, 0);

    if (search == INVALID_HANDLE_VALUE) (void)sdb__windows_fail();
    else listing->search = search;
    free(pattern);
    return listing->search ? 0 : errno;
}

struct dirent *readdir(DIR *listing)
{
    const int before = errno;
    WIN32_FIND_DATAW found;
    int error;

    do {
        error = find_next(listing, &found);
    } while (!error && wcsncmp(found.cFileName, DELETED_PREFIX, wcslen(DELETED_PREFIX)) == 0);
    errno = error && error != ENOENT ? error : before;
    if (error) return NULL;
    (void)WideCharToMultiByte(CP_UTF8, 0, found.cFileName, -1, listing->entry.d_name,
                              sizeof listing->entry.d_name, NULL, NULL);
    return &listing->entry;
}

int dirfd(DIR *listing)
{
    return listing->fd;
}

int closedir(DIR *listing)
{
    const int fd = listing->fd;

    if (listing->search) (void)FindClose(listing->search);
    free(listing);
    return close(fd);
}

int sdb__os_write_error(int fd, int error)
{
    (void)fd;
    return error;
}

long sdb__os_find_opener(int fd, const char *absolute_path)
{
    (void)fd, (void)absolute_path;
    return 0;
}
