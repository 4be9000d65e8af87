/* SPDX-License-Identifier: Apache-2.0 */
/*
 * strict_windows.c: a test double that enforces the rules of Windows in which Wine is lenient.
 *
 * Every test program links it, and it takes the place of the imports from kernel32.dll:
 *   - A file that this process has mapped can be neither shortened nor deleted.
 *   - Locks are mandatory: bytes that another handle has locked cannot be written, nor read if the
 *     lock is exclusive.
 *   - A flush needs write access, also for a folder.
 *   - On request, a virus scanner holds each file for a moment.
 *
 * Unless it plays FAT, it also adds what Wine 8 lacks: deleting and replacing an open file.
 */
#include "tests/engine/platform/windows/strict_windows.h"

#include "engine/platform/windows/windows_internal.h"

enum { RECORDS_MAX = 4096, DISPOSITION_EX = 21, RENAME_EX };
#define DATA_END (UINT64_C(1) << 61)

struct strict_rules strict;

/* A section, a view, or a lock on bytes that a file can have. */
static struct record {
    const void *key; /* NULL if it is free */
    enum { SECTION, VIEW, LOCK } kind;
    uint64_t file;
    struct locked_range range;
} records[RECORDS_MAX];
static size_t record_end;
static SRWLOCK records_lock;

/* Defines the import `name` as the function strict_`name`, which can call REAL(name). */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): a declaration */
#define REPLACE(name) __typeof__(name) *__imp_##name = strict_##name
#define REAL(name)                                                                                 \
    ({                                                                                             \
        static _Atomic(FARPROC) found;                                                             \
        if (!found) found = GetProcAddress(GetModuleHandleA("kernel32"), #name);                   \
        (__typeof__(name) *)(void (*)(void))found;                                                 \
    })

static BOOL fail_with(DWORD error)
{
    SetLastError(error);
    return FALSE;
}

static uint64_t file_id(HANDLE file)
{
    BY_HANDLE_FILE_INFORMATION about;

    return GetFileInformationByHandle(file, &about)
               ? (uint64_t)about.nFileIndexHigh << 32 | about.nFileIndexLow : 0;
}

static void add_record(struct record record)
{
    size_t at = 0;

    AcquireSRWLockExclusive(&records_lock);
    while (at < record_end && records[at].key) at++;
    if (at == RECORDS_MAX) abort();
    records[at] = record;
    if (at == record_end) record_end++;
    ReleaseSRWLockExclusive(&records_lock);
}

/* Returns its file, or 0. */
static uint64_t take_record(struct record like)
{
    uint64_t file = 0;

    AcquireSRWLockExclusive(&records_lock);
    for (struct record *at = records; at < records + record_end && !file; at++) {
        if (at->key != like.key || at->kind != like.kind || at->range.start != like.range.start)
            continue;
        file = at->file;
        at->key = NULL;
    }
    while (record_end && !records[record_end - 1].key) record_end--;
    ReleaseSRWLockExclusive(&records_lock);
    return file;
}

/* Whether a view, or another handle's lock, is in the way of `wanted`. */
static bool is_blocked(struct record wanted)
{
    bool is_found = false;

    AcquireSRWLockShared(&records_lock);
    for (const struct record *at = records; at < records + record_end && !is_found; at++) {
        if (!at->key || at->key == wanted.key || at->kind != wanted.kind) continue;
        if (!wanted.file) wanted.file = file_id((HANDLE)wanted.key);
        is_found = at->file == wanted.file && at->range.start < wanted.range.end &&
                   wanted.range.start < at->range.end &&
                   (at->range.is_exclusive || wanted.range.is_exclusive);
    }
    ReleaseSRWLockShared(&records_lock);
    return is_found;
}

static bool is_scanned(void)
{
    static _Thread_local unsigned failures;

    if (failures++ < strict.scanned_calls) return ++strict.scans;
    failures = 0;
    return false;
}

/* ---- mappings and names ------------------------------------------------------------------- */

static HANDLE strict_CreateFileMappingW(HANDLE file, SECURITY_ATTRIBUTES *security,
                                        DWORD protection, DWORD high, DWORD low,
                                        const wchar_t *name)
{
    HANDLE section = REAL(CreateFileMappingW)(file, security, protection, high, low, name);

    if (section && file != INVALID_HANDLE_VALUE)
        add_record((struct record){section, SECTION, file_id(file), {0}});
    return section;
}

static void *strict_MapViewOfFile(HANDLE section, DWORD access, DWORD high, DWORD low, SIZE_T size)
{
    const uint64_t file = take_record((struct record){.key = section, .kind = SECTION});
    void *view = REAL(MapViewOfFile)(section, access, high, low, size);

    if (view && file) add_record((struct record){view, VIEW, file, {0, 1, true}});
    return view;
}

static BOOL strict_UnmapViewOfFile(const void *view)
{
    (void)take_record((struct record){.key = view, .kind = VIEW});
    return REAL(UnmapViewOfFile)(view);
}

/* NTFS too moves the file to a hidden folder until its last handle is closed. */
static BOOL delete_open_file(HANDLE file)
{
    struct {
        FILE_RENAME_INFO request;
        wchar_t rest[MAX_PATH + 20];
    } away = {0};
    wchar_t *name = (wchar_t *)((char *)&away + offsetof(FILE_RENAME_INFO, FileName));
    FILE_DISPOSITION_INFO deletes = {TRUE};
    BY_HANDLE_FILE_INFORMATION about;

    if (GetFileInformationByHandle(file, &about) &&
        !(about.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY)) {
        static _Atomic unsigned count;

        (void)wcscpy_s(name, 5, L"\\\\?\\");
        (void)GetTempPathW(MAX_PATH, name + 4);
        (void)_ui64tow_s((uint64_t)getpid() << 32 | count++, name + wcslen(name), 17, 16);
        away.request.FileNameLength = (DWORD)(wcslen(name) * sizeof *name);
        (void)REAL(SetFileInformationByHandle)(file, FileRenameInfo, &away, sizeof away);
    }
    return REAL(SetFileInformationByHandle)(file, FileDispositionInfo, &deletes, sizeof deletes);
}

/* Unlike NTFS, it takes two steps. */
static BOOL replace_open_file(HANDLE file, FILE_RENAME_INFO *request, DWORD size)
{
    char *target = sdb__windows_utf8(request->FileName);

    request->ReplaceIfExists = TRUE;
    const bool is_done =
        REAL(SetFileInformationByHandle)(file, FileRenameInfo, request, size) ||
        (GetLastError() == ERROR_ACCESS_DENIED && unlink(target) == 0 &&
         REAL(SetFileInformationByHandle)(file, FileRenameInfo, request, size));

    free(target);
    return is_done;
}

static BOOL strict_SetFileInformationByHandle(HANDLE file, FILE_INFO_BY_HANDLE_CLASS class,
                                              void *request, DWORD size)
{
    const bool deletes = class == FileDispositionInfo || (int)class == DISPOSITION_EX;
    LARGE_INTEGER now;
    const bool shortens = class == FileEndOfFileInfo && GetFileSizeEx(file, &now) &&
                          ((FILE_END_OF_FILE_INFO *)request)->EndOfFile.QuadPart < now.QuadPart;

    if ((deletes || shortens) && is_blocked((struct record){file, VIEW, 0, {0, 1, true}})) {
        strict.refusals++;
        return fail_with(deletes ? ERROR_ACCESS_DENIED : ERROR_USER_MAPPED_FILE);
    }
    if (((int)class < DISPOSITION_EX || !strict.is_fat) && is_scanned())
        return fail_with(class == FileEndOfFileInfo ? ERROR_USER_MAPPED_FILE
                                                    : ERROR_SHARING_VIOLATION);
    if ((int)class >= DISPOSITION_EX && strict.is_fat) return fail_with(ERROR_INVALID_PARAMETER);
    if ((int)class == DISPOSITION_EX) return delete_open_file(file);
    if ((int)class == RENAME_EX) return replace_open_file(file, request, size);
    return REAL(SetFileInformationByHandle)(file, class, request, size);
}

static HANDLE strict_CreateFileW(const wchar_t *path, DWORD access, DWORD sharing,
                                 SECURITY_ATTRIBUTES *security, DWORD disposition, DWORD flags,
                                 HANDLE model)
{
    if (sharing && access & (GENERIC_WRITE | DELETE) && is_scanned())
        return (void)fail_with(ERROR_SHARING_VIOLATION), INVALID_HANDLE_VALUE;
    return REAL(CreateFileW)(path, access, sharing, security, disposition, flags, model);
}

static DWORD strict_GetFinalPathNameByHandleW(HANDLE file, wchar_t *to, DWORD capacity, DWORD flags)
{
    static const wchar_t remote[] = L"\\\\?\\UNC\\server\\share\\remote.sdb";
    BY_HANDLE_FILE_INFORMATION about;

    if (!strict.is_share || !GetFileInformationByHandle(file, &about) ||
        about.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY)
        return REAL(GetFinalPathNameByHandleW)(file, to, capacity, flags);
    return (DWORD)wcslen(remote) + (!to || wcscpy_s(to, capacity, remote) != 0);
}

/* ---- locks, flushes and pipes ------------------------------------------------------------- */

static struct locked_range range_at(const OVERLAPPED *at, uint64_t size, bool is_exclusive)
{
    const uint64_t start = (uint64_t)at->OffsetHigh << 32 | at->Offset;

    return (struct locked_range){start, start + size, is_exclusive};
}

static BOOL strict_LockFileEx(HANDLE file, DWORD flags, DWORD reserved, DWORD low, DWORD high,
                              OVERLAPPED *at)
{
    const struct locked_range range =
        range_at(at, (uint64_t)high << 32 | low, flags & LOCKFILE_EXCLUSIVE_LOCK);

    if (!REAL(LockFileEx)(file, flags, reserved, low, high, at)) return FALSE;
    if (!strict.lowest_lock || range.start < strict.lowest_lock)
        strict.lowest_lock = range.start + 1;
    if (range.start < DATA_END) add_record((struct record){file, LOCK, file_id(file), range});
    return TRUE;
}

/* SQLite closes a file without unlocking it, and a later file can get the same id. */
static BOOL strict_CloseHandle(HANDLE handle)
{
    AcquireSRWLockExclusive(&records_lock);
    for (struct record *at = records; at < records + record_end; at++)
        if (at->key == handle && at->kind == LOCK) at->key = NULL;
    ReleaseSRWLockExclusive(&records_lock);
    return REAL(CloseHandle)(handle);
}

static BOOL strict_UnlockFileEx(HANDLE file, DWORD reserved, DWORD low, DWORD high, OVERLAPPED *at)
{
    (void)take_record((struct record){file, LOCK, 0, range_at(at, 0, false)});
    return REAL(UnlockFileEx)(file, reserved, low, high, at);
}

static BOOL strict_ReadFile(HANDLE file, void *to, DWORD size, DWORD *out_done, OVERLAPPED *at)
{
    if (at && is_blocked((struct record){file, LOCK, 0, range_at(at, size, false)}))
        return fail_with(ERROR_LOCK_VIOLATION);
    return REAL(ReadFile)(file, to, size, out_done, at);
}

static BOOL strict_WriteFile(HANDLE file, const void *data, DWORD size, DWORD *out_done,
                             OVERLAPPED *at)
{
    if (at && is_blocked((struct record){file, LOCK, 0, range_at(at, size, true)}))
        return fail_with(ERROR_LOCK_VIOLATION);
    return REAL(WriteFile)(file, data, size, out_done, at);
}

static BOOL strict_FlushFileBuffers(HANDLE file)
{
    BY_HANDLE_FILE_INFORMATION about = {0};
    FILE_ACCESS_INFORMATION rights = {0};
    IO_STATUS_BLOCK status;

    (void)NtQueryInformationFile(file, &status, &rights, sizeof rights, FileAccessInformation);
    if (!(rights.AccessFlags & (FILE_WRITE_DATA | FILE_APPEND_DATA)))
        return fail_with(ERROR_ACCESS_DENIED);
    (void)GetFileInformationByHandle(file, &about);
    ++*(about.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY ? &strict.folder_flushes
                                                          : &strict.file_flushes);
    return REAL(FlushFileBuffers)(file);
}

static HANDLE strict_CreateNamedPipeW(const wchar_t *name, DWORD access, DWORD mode,
                                      DWORD instances, DWORD output_bytes, DWORD input_bytes,
                                      DWORD timeout_ms, SECURITY_ATTRIBUTES *security)
{
    strict.pipe_security = security ? security->lpSecurityDescriptor : NULL;
    strict.pipe_access = access;
    strict.pipe_mode = mode;
    return REAL(CreateNamedPipeW)(name, access, mode, instances, output_bytes, input_bytes,
                                  timeout_ms, security);
}

REPLACE(CreateFileMappingW);
REPLACE(MapViewOfFile);
REPLACE(UnmapViewOfFile);
REPLACE(SetFileInformationByHandle);
REPLACE(CreateFileW);
REPLACE(GetFinalPathNameByHandleW);
REPLACE(LockFileEx);
REPLACE(UnlockFileEx);
REPLACE(CloseHandle);
REPLACE(ReadFile);
REPLACE(WriteFile);
REPLACE(FlushFileBuffers);
REPLACE(CreateNamedPipeW);
