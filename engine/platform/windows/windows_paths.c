/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_paths.c: conversions between sdb's paths and the system's.
 *
 * sdb's are UTF-8, and those that it gets back have the form C:/folder/name. The system is given
 * UTF-16 with the prefix \\?\, which lifts the limit of 260 characters.
 */
#include "engine/platform/windows/windows_internal.h"

#include <wchar.h>

#define LONG_PREFIX L"\\\\?\\"
#define SHARE_PREFIX LONG_PREFIX L"UNC\\"

static void *fail_text(int error)
{
    errno = error;
    return NULL;
}

wchar_t *sdb__windows_wide(const char *text)
{
    const int count = MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, text, -1, NULL, 0);
    wchar_t *wide = count ? calloc((size_t)count, sizeof *wide) : NULL;

    if (!wide) return fail_text(count ? ENOMEM : EILSEQ);
    (void)MultiByteToWideChar(CP_UTF8, 0, text, -1, wide, count);
    return wide;
}

char *sdb__windows_utf8(const wchar_t *text)
{
    const int size = WideCharToMultiByte(CP_UTF8, 0, text, -1, NULL, 0, NULL, NULL);
    char *narrow = size ? malloc((size_t)size) : NULL;

    if (!narrow) return fail_text(size ? ENOMEM : EILSEQ);
    (void)WideCharToMultiByte(CP_UTF8, 0, text, -1, narrow, size, NULL, NULL);
    return narrow;
}

static wchar_t *join_wide(const wchar_t *first, const wchar_t *second, const wchar_t *third)
{
    const size_t count = wcslen(first) + wcslen(second) + wcslen(third) + 1;
    wchar_t *joined = calloc(count, sizeof *joined);

    if (!joined) return fail_text(ENOMEM);
    (void)wcscat_s(joined, count, first);
    (void)wcscat_s(joined, count, second);
    (void)wcscat_s(joined, count, third);
    return joined;
}

static bool starts_with(const wchar_t *text, const wchar_t *prefix)
{
    return wcsncmp(text, prefix, wcslen(prefix)) == 0;
}

/* A colon after the drive's would name an alternate data stream. */
static wchar_t *with_prefix(const wchar_t *full)
{
    if (starts_with(full, LONG_PREFIX) || starts_with(full, L"\\\\.\\"))
        return join_wide(full, L"", L"");
    if (wcschr(full + 2, L':')) return fail_text(EINVAL);
    return starts_with(full, L"\\\\") ? join_wide(SHARE_PREFIX, full + 2, L"")
                                      : join_wide(LONG_PREFIX, full, L"");
}

static wchar_t *full_path(const wchar_t *path)
{
    const DWORD count = GetFullPathNameW(path, 0, NULL, NULL);
    wchar_t *full = count ? calloc(count, sizeof *full) : NULL, *result;

    if (!full) return fail_text(count ? ENOMEM : ENOENT);
    const DWORD used = GetFullPathNameW(path, count, full, NULL);

    result = used > 2 && used < count ? with_prefix(full) : fail_text(ENOENT);
    free(full);
    return result;
}

wchar_t *sdb__windows_path(int folder, const char *path)
{
    const struct description *base = NULL;
    wchar_t *wide, *result;

    if (!path) return fail_text(EINVAL);
    if (strcmp(path, "/dev/null") == 0) path = "//./NUL";
    if (*path == '/' && path[1] && path[2] == ':') path++; /* from a file: URI */
    if (folder != AT_FDCWD && !os_is_absolute(path)) {
        base = sdb__windows_description(folder);
        if (!base || !base->path) return fail_text(base ? ENOTDIR : EBADF);
        if (strchr(path, ':')) return fail_text(EINVAL);
        if (strcmp(path, ".") == 0) return join_wide(base->path, L"", L""); /* C:\ keeps its end */
    }
    wide = sdb__windows_wide(path);
    if (wide && base) {
        result = join_wide(base->path, L"\\", wide);
        free(wide);
        wide = result;
    }
    result = wide ? full_path(wide) : NULL;
    free(wide);
    return result;
}

wchar_t *sdb__windows_final_path(HANDLE file)
{
    const DWORD count = GetFinalPathNameByHandleW(file, NULL, 0, 0);
    wchar_t *path = count ? calloc(count + 1, sizeof *path) : NULL;

    if (!path) return fail_text(count ? ENOMEM : ENOENT);
    if (GetFinalPathNameByHandleW(file, path, count + 1, 0) - 1 < count) return path;
    free(path);
    return fail_text(ENOENT);
}

/* Writes a path in sdb's form, and frees it. */
static char *give_path(wchar_t *path, char *to, size_t capacity)
{
    const bool is_share = path && starts_with(path, SHARE_PREFIX);
    const size_t skipped = is_share ? wcslen(SHARE_PREFIX) - 1
                           : path && starts_with(path, LONG_PREFIX) && path[5] == L':' ? 4 : 0;
    char *text = path ? sdb__windows_utf8(path + skipped) : NULL;
    size_t size;

    free(path);
    if (!text) return NULL;
    for (char *at = text; (at = strchr(at, '\\'));) *at = '/';
    size = (size_t)snprintf(to, capacity, "%s%s", is_share ? "/" : "", text);
    free(text);
    return size < capacity ? to : fail_text(ENAMETOOLONG);
}

/* Some file systems cannot give a final path. The given one then serves, unless it is a link. */
static wchar_t *resolve(int folder, const char *path)
{
    wchar_t *wide = sdb__windows_path(folder, path);
    HANDLE file = sdb__windows_existing(wide, 0, 0);
    wchar_t *final = file == INVALID_HANDLE_VALUE ? NULL : sdb__windows_final_path(file);
    struct stat about;

    if (file != INVALID_HANDLE_VALUE && CloseHandle(file) && !final &&
        fstatat(folder, path, &about, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISLNK(about.st_mode))
        return wide;
    free(wide);
    return final;
}

char *realpath(const char *path, char *to)
{
    char *room = to ? to : malloc(PATH_MAX);
    char *result = room ? give_path(resolve(AT_FDCWD, path), room, PATH_MAX) : fail_text(ENOMEM);

    if (!result && !to) free(room);
    return result;
}

int sdb__os_normalize_path(char path[PATH_MAX], bool follows_link)
{
    struct stat about;

    if (follows_link && lstat(path, &about) == 0) return realpath(path, path) ? 0 : -1;
    return give_path(sdb__windows_path(AT_FDCWD, path), path, PATH_MAX) ? 0 : -1;
}

ssize_t readlink(const char *path, char *to, size_t capacity)
{
    struct stat about;

    if (lstat(path, &about) != 0) return -1;
    if (!S_ISLNK(about.st_mode)) return os_fail(EINVAL);
    return give_path(resolve(AT_FDCWD, path), to, capacity) ? (ssize_t)strlen(to) : -1;
}

char *getcwd(char *to, size_t capacity)
{
    return to ? give_path(sdb__windows_path(AT_FDCWD, "."), to, capacity) : realpath(".", NULL);
}

/* The current folder cannot have the prefix. */
int chdir(const char *path)
{
    wchar_t *wide = sdb__windows_wide(path);
    const int result = !wide ? -1 : SetCurrentDirectoryW(wide) ? 0 : sdb__windows_fail();

    free(wide);
    return result;
}

char *dirname(char *path)
{
    static char current[] = ".";
    const size_t at = os_name_offset(path);

    if (!at) return current;
    path[at] = '\0'; /* the separator stays, because C: is not C:/ */
    return path;
}

bool sdb__os_program_path(char out[PATH_MAX])
{
    wchar_t *path = calloc(PATH_MAX, sizeof *path);

    if (path) (void)GetModuleFileNameW(NULL, path, PATH_MAX - 1);
    return give_path(path, out, PATH_MAX) != NULL;
}

const char *sdb__os_program_name(void)
{
    return "";
}

bool sdb__os_is_local_file(int fd)
{
    wchar_t *path = sdb__windows_final_path(sdb__windows_handle(fd));
    FILE_REMOTE_PROTOCOL_INFO protocol = {0};
    const bool is_remote = /* a mapped drive has a share's path too */
        (path && starts_with(path, SHARE_PREFIX)) ||
        GetFileInformationByHandleEx(sdb__windows_handle(fd), FileRemoteProtocolInfo, &protocol,
                                     sizeof protocol);

    free(path);
    return !is_remote;
}

uint64_t sdb__os_free_space(int fd)
{
    wchar_t *path = sdb__windows_final_path(sdb__windows_handle(fd));
    wchar_t *name = path ? wcsrchr(path, L'\\') : NULL;
    ULARGE_INTEGER bytes;

    if (name) name[1] = L'\0';
    if (!name || !GetDiskFreeSpaceExW(path, &bytes, NULL, NULL)) bytes.QuadPart = UINT64_MAX;
    free(path);
    return bytes.QuadPart;
}

static void find_own_module(wchar_t path[PATH_MAX])
{
    static const char in_this_module = 0;
    HMODULE module;

    if (GetModuleHandleExW(GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS |
                           GET_MODULE_HANDLE_EX_FLAG_UNCHANGED_REFCOUNT,
                           (const void *)&in_this_module, &module))
        (void)GetModuleFileNameW(module, path, PATH_MAX - 1);
}

/* libzip.so.5 is libzip.dll: first beside the module that holds sdb, and then on the PATH. */
bool sdb__os_library_file(const char *soname, unsigned attempt, char out[PATH_MAX])
{
    const char *stem = strncmp(soname, "libcrypto.", 10) == 0  ? "libcrypto-3-x64"
                       : strncmp(soname, "libproj.", 8) == 0   ? "proj_9"
                       : strncmp(soname, "libgeos_c.", 10) == 0 ? "geos_c" : soname;
    wchar_t *path = attempt < 2 ? calloc(PATH_MAX, sizeof *path) : NULL;
    char name[NAME_MAX];

    if (!path) return false;
    (void)snprintf(name, sizeof name, "%.*s" OS_LIBRARY_SUFFIX, (int)strcspn(stem, "."), stem);
    if (attempt == 0) {
        find_own_module(path);
    } else {
        wchar_t *folders = getenv("PATH") ? sdb__windows_wide(getenv("PATH")) : NULL;
        wchar_t *wide = sdb__windows_wide(name);

        if (folders && *folders && wide)
            (void)SearchPathW(folders, wide, NULL, PATH_MAX, path, NULL);
        free(wide);
        free(folders);
    }
    if (!give_path(path, out, PATH_MAX) || !os_is_absolute(out)) return false;
    const size_t at = os_name_offset(out);

    return (size_t)snprintf(out + at, PATH_MAX - at, "%s", name) < PATH_MAX - at;
}
