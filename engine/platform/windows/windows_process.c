/* SPDX-License-Identifier: Apache-2.0 */
/* windows_process.c: this process, its environment, its libraries and its children. */
#include "engine/platform/windows/windows_internal.h"

#include <bcrypt.h>
#include <wchar.h>

pid_t getpid(void)
{
    return (pid_t)GetCurrentProcessId();
}

int gethostname(char *to, size_t capacity)
{
    return GetComputerNameExA(ComputerNameDnsHostname, to, &(DWORD){(DWORD)capacity})
               ? 0 : sdb__windows_fail();
}

int getrlimit(int resource, struct rlimit *out)
{
    (void)resource;
    *out = (struct rlimit){RLIM_INFINITY, RLIM_INFINITY};
    return 0;
}

long sysconf(int name)
{
    enum { PAGE_BYTES = 4096 };
    MEMORYSTATUSEX memory = {.dwLength = sizeof memory};

    if (name == _SC_PAGESIZE) return PAGE_BYTES;
    if (name == _SC_NPROCESSORS_ONLN) return (long)GetActiveProcessorCount(ALL_PROCESSOR_GROUPS);
    if (!GlobalMemoryStatusEx(&memory)) return sdb__windows_fail();
    return memory.ullTotalPhys / PAGE_BYTES < LONG_MAX ? (long)(memory.ullTotalPhys / PAGE_BYTES)
                                                       : LONG_MAX;
}

int getentropy(void *to, size_t size)
{
    return BCryptGenRandom(NULL, to, (ULONG)size, BCRYPT_USE_SYSTEM_PREFERRED_RNG) < 0
               ? os_fail(EIO) : 0;
}

void sdb__os_discard_sigpipe(void) {}

/* ---- the environment ---------------------------------------------------------------------- */

static char *read_variable(const char *name)
{
    wchar_t *wide = sdb__windows_wide(name);
    const DWORD count = wide ? GetEnvironmentVariableW(wide, NULL, 0) : 0;
    wchar_t *value = count ? calloc(count, sizeof *value) : NULL;
    char *text = value && GetEnvironmentVariableW(wide, value, count) < count
                     ? sdb__windows_utf8(value) : NULL;

    free(value);
    free(wide);
    return text;
}

/* A result must stay valid, so each distinct value is kept. Two names get Windows' defaults. */
char *getenv(const char *name)
{
    static struct kept_value {
        struct kept_value *next;
        char *text;
    } *values;
    static SRWLOCK lock;
    char *text = read_variable(name);
    struct kept_value *value;

    if (!text && strcmp(name, "HOME") == 0) return getenv("USERPROFILE");
    if (!text && strcmp(name, "TMPDIR") == 0) return getenv(getenv("TMP") ? "TMP" : "TEMP");
    if (!text) return NULL;
    AcquireSRWLockExclusive(&lock);
    for (value = values; value && strcmp(value->text, text) != 0;) value = value->next;
    if (!value && (value = malloc(sizeof *value))) {
        *value = (struct kept_value){values, text};
        values = value;
        text = NULL;
    }
    ReleaseSRWLockExclusive(&lock);
    free(text);
    return value ? value->text : NULL;
}

/* ---- libraries ---------------------------------------------------------------------------- */

static _Thread_local char load_error[48];

/* A library's own imports are looked for beside it, and never in the current folder. */
void *dlopen(const char *path, int flags)
{
    const bool has_folder = os_name_offset(path) > 0;
    wchar_t *wide = has_folder ? sdb__windows_path(AT_FDCWD, path) : sdb__windows_wide(path);
    HMODULE library = wide ? LoadLibraryExW(wide, NULL, LOAD_LIBRARY_SEARCH_DEFAULT_DIRS |
                                            (has_folder ? LOAD_LIBRARY_SEARCH_DLL_LOAD_DIR : 0u))
                           : NULL;

    (void)flags;
    if (!library && GetLastError() == ERROR_MOD_NOT_FOUND)
        (void)snprintf(load_error, sizeof load_error, "the DLL, or one that it needs, is missing");
    else if (!library)
        (void)snprintf(load_error, sizeof load_error, "Windows error %lu", GetLastError());
    free(wide);
    return library;
}

void *dlsym(void *library, const char *name)
{
    if (library != RTLD_DEFAULT) return (void *)(uintptr_t)GetProcAddress(library, name);
    return strcmp(name, "dlopen") == 0 ? (void *)(uintptr_t)dlopen : NULL;
}

int dlclose(void *library)
{
    return FreeLibrary(library) ? 0 : -1;
}

char *dlerror(void)
{
    return load_error;
}

int sdb__os_library_isolation(void)
{
    return 0; /* each import of a library already names the library that it comes from */
}

/* ---- children, whose ids are their handles ------------------------------------------------ */

static HANDLE inheritable(int fd)
{
    const int source = fd < 0 ? open("/dev/null", O_RDWR) : fd;
    HANDLE process = GetCurrentProcess(), own = sdb__windows_handle(source), copy = NULL;

    if (own != INVALID_HANDLE_VALUE)
        (void)DuplicateHandle(process, own, process, &copy, 0, TRUE, DUPLICATE_SAME_ACCESS);
    if (source != fd) (void)close(source);
    return copy;
}

static int start_command(wchar_t *line, const int standard[3], pid_t *out_pid)
{
    STARTUPINFOW start = {.cb = sizeof start, .dwFlags = STARTF_USESTDHANDLES,
                          .hStdInput = inheritable(standard[0]),
                          .hStdOutput = inheritable(standard[1]),
                          .hStdError = inheritable(standard[2])};
    wchar_t shell[MAX_PATH + 16] = L"";
    PROCESS_INFORMATION child;
    int error = 0;

    (void)GetSystemDirectoryW(shell, MAX_PATH);
    (void)wcscat_s(shell, sizeof shell / sizeof *shell, L"\\cmd.exe");
    if (CreateProcessW(shell, line, NULL, NULL, TRUE, 0, NULL, NULL, &start, &child)) {
        (void)CloseHandle(child.hThread);
        *out_pid = HandleToLong(child.hProcess);
    } else {
        error = (sdb__windows_fail(), errno);
    }
    (void)CloseHandle(start.hStdInput);
    (void)CloseHandle(start.hStdOutput);
    (void)CloseHandle(start.hStdError);
    return error;
}

/* It runs `sh -c COMMAND` with cmd.exe, which has no safe way to pass further arguments. */
int posix_spawn(pid_t *out_pid, const char *path, const posix_spawn_file_actions_t *files,
                const posix_spawnattr_t *attributes, char *const argv[], char *const variables[])
{
    static const int own[3] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    wchar_t *line;
    char *text;
    int error;

    (void)attributes, (void)variables;
    if (strcmp(path, "/bin/sh") != 0 || (argv[3] && argv[4])) return EOPNOTSUPP;
    size_t size = strlen(argv[2]);

    if (size && argv[2][size - 1] == '\n') size--; /* it would be part of the last word */
    if (asprintf(&text, "cmd.exe /d /s /c \"%.*s\"", (int)size, argv[2]) < 0) return ENOMEM;
    line = sdb__windows_wide(text);
    error = line ? start_command(line, files ? files->standard : own, out_pid) : errno;
    free(line);
    free(text);
    return error;
}

pid_t waitpid(pid_t pid, int *out_status, int options)
{
    HANDLE child = LongToHandle(pid);
    const DWORD result = WaitForSingleObject(child, options & WNOHANG ? 0 : INFINITE);
    DWORD status;

    if (result == WAIT_TIMEOUT) return 0;
    if (result == WAIT_FAILED || !GetExitCodeProcess(child, &status)) return os_fail(ECHILD);
    if (out_status) *out_status = (int)status; /* an exception's code is negative */
    (void)CloseHandle(child);
    return pid;
}

int kill(pid_t pid, int number)
{
    if (number != SIGKILL) return os_fail(EOPNOTSUPP);
    return TerminateProcess(LongToHandle(pid), 1) ? 0 : sdb__windows_fail();
}
