/* SPDX-License-Identifier: Apache-2.0 */
/* windows_program.c: a program's start, its console and its signals. See windows_program.h. */
#include "engine/platform/windows/windows_internal.h"

#include <io.h>
#include <utf8proc.h>

enum { RUNTIME_BINARY = 0x8000, RUNTIME_FILES_MAX = 8192, CONSOLE_BUFFER_BYTES = 65536 };

/* ---- the start ---------------------------------------------------------------------------- */

int main(int argc, char **argv);
int wmain(int argc, wchar_t **wide_argv);

static UINT first_code_page;

static void restore_console(void)
{
    (void)fflush(NULL);
    if (first_code_page) (void)SetConsoleOutputCP(first_code_page);
}

/* The program gets its arguments as UTF-8, and its standard streams carry bytes unchanged. */
int wmain(int argc, wchar_t **wide_argv)
{
    static char **argv;
    DWORD mode;

    argv = (char **)calloc((size_t)argc + 1, sizeof *argv);
    for (int i = 0; argv && i < argc; i++)
        if (!(argv[i] = sdb__windows_utf8(wide_argv[i]))) return EXIT_FAILURE;
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        HANDLE handle = sdb__windows_handle(fd);

        if (handle != INVALID_HANDLE_VALUE) (void)_setmode(fd, RUNTIME_BINARY);
        if (fd == STDIN_FILENO || !GetConsoleMode(handle, &mode)) continue;
        (void)SetConsoleMode(handle, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
        if (!first_code_page) first_code_page = GetConsoleOutputCP();
        (void)SetConsoleOutputCP(CP_UTF8);
        /* The runtime has no line buffering, and would write a character's bytes one by one. */
        if (fd == STDOUT_FILENO) (void)setvbuf(stdout, NULL, _IOFBF, CONSOLE_BUFFER_BYTES);
        else (void)setvbuf(stderr, NULL, _IONBF, 0);
    }
    (void)_setmaxstdio(RUNTIME_FILES_MAX);
    (void)atexit(restore_console);
    return argv ? main(argc, argv) : EXIT_FAILURE;
}

/* ---- signals ------------------------------------------------------------------------------ */

static struct sigaction actions[SIGINT + 1];
static _Atomic unsigned console_events;

/* It runs on a thread of its own. After SIGHUP, the system ends the process when it returns. */
static BOOL WINAPI on_console_event(DWORD event)
{
    const int number = event == CTRL_C_EVENT || event == CTRL_BREAK_EVENT ? SIGINT : SIGHUP;
    const struct sigaction action = actions[number];

    if (action.sa_handler == SIG_DFL) return FALSE;
    if (action.sa_flags & SA_RESETHAND) actions[number].sa_handler = SIG_DFL;
    if (action.sa_handler != SIG_IGN) action.sa_handler(number);
    console_events++;
    if (number == SIGHUP) Sleep(INFINITE); /* until the program exits, or its time is up */
    return TRUE;
}

int sigaction(int number, const struct sigaction *action, struct sigaction *out_before)
{
    static bool has_handler;

    if (number != SIGINT && number != SIGHUP) return os_fail(EINVAL);
    if (out_before) *out_before = actions[number];
    if (action) actions[number] = *action;
    if (!has_handler) has_handler = SetConsoleCtrlHandler(on_console_event, TRUE);
    return has_handler ? 0 : sdb__windows_fail();
}

__p_sig_fn_t set_signal(int number, __p_sig_fn_t handler)
{
    struct sigaction before = {.sa_handler = SIG_DFL};

    (void)sigaction(number, &(struct sigaction){.sa_handler = handler}, &before);
    return before.sa_handler;
}

/* A program raises a signal only to end by it. */
int raise(int number)
{
    exit(number == SIGINT ? (int)STATUS_CONTROL_C_EXIT : 128 + number);
}

/* ---- the console -------------------------------------------------------------------------- */

int tcgetattr(int fd, struct termios *out)
{
    DWORD mode;

    if (!GetConsoleMode(sdb__windows_handle(fd), &mode)) return os_fail(ENOTTY);
    out->c_lflag = mode;
    return 0;
}

int tcsetattr(int fd, int when, const struct termios *mode)
{
    if (when == TCSAFLUSH) (void)FlushConsoleInputBuffer(sdb__windows_handle(fd));
    return SetConsoleMode(sdb__windows_handle(fd), mode->c_lflag) ? 0 : os_fail(ENOTTY);
}

int ioctl(int fd, int request, struct winsize *out)
{
    CONSOLE_SCREEN_BUFFER_INFO about;

    if (request != TIOCGWINSZ || !GetConsoleScreenBufferInfo(sdb__windows_handle(fd), &about))
        return os_fail(ENOTTY);
    out->ws_row = (unsigned short)(about.srWindow.Bottom - about.srWindow.Top + 1);
    out->ws_col = (unsigned short)(about.srWindow.Right - about.srWindow.Left + 1);
    return 0;
}

int wcwidth(uint32_t code_point)
{
    const utf8proc_int32_t code = (utf8proc_int32_t)code_point;

    return code && utf8proc_category(code) == UTF8PROC_CATEGORY_CC ? -1 : utf8proc_charwidth(code);
}

/* ---- streams ------------------------------------------------------------------------------ */

/* Input that comes after a Ctrl-C is kept for the next call, so that it is not discarded. */
static int console_byte(void)
{
    static int kept = EOF;
    const unsigned events = console_events;
    unsigned char byte = (unsigned char)kept;

    if (kept != EOF) return kept = EOF, byte;
    (void)fflush(stdout);
    if (read(STDIN_FILENO, &byte, 1) != 1) return EOF;
    if (console_events == events) return byte;
    kept = byte;
    return errno = EINTR, EOF;
}

/* stdio would read the console in its old code page. */
ssize_t getline(char **line, size_t *capacity, FILE *stream)
{
    const bool is_console = stream == stdin && isatty(STDIN_FILENO);
    size_t size = 0;
    char byte = 0;

    while (byte != '\n') {
        const int next = is_console ? console_byte() : getc(stream);

        if (next == EOF) break;
        if (!*line || size + 2 > *capacity) {
            char *larger = realloc(*line, 2 * size + 128);

            if (!larger) return -1;
            *line = larger;
            *capacity = 2 * size + 128;
        }
        (*line)[size++] = byte = (char)next;
        (*line)[size] = '\0';
    }
    return size ? (ssize_t)size : -1;
}

/* For reading. The runtime has no streams in memory, so a pipe holds the data. */
FILE *fmemopen(void *data, size_t size, const char *mode)
{
    HANDLE input, output;
    DWORD written;
    FILE *stream;
    int fd;

    if (*mode != 'r' || size >= INT32_MAX) return errno = EINVAL, NULL;
    if (!CreatePipe(&input, &output, NULL, (DWORD)size + 1)) return sdb__windows_fail(), NULL;
    fd = sdb__windows_adopt(input, DESCRIBES_FILE, NULL, 0);
    if (fd >= 0 && size && !WriteFile(output, data, (DWORD)size, &written, NULL))
        fd = (sdb__windows_fail(), os_close_failed(fd));
    (void)CloseHandle(output);
    stream = fd < 0 ? NULL : fdopen(fd, mode);
    if (fd >= 0 && !stream) (void)os_close_failed(fd);
    return stream;
}

FILE *popen(const char *command, const char *mode)
{
    wchar_t *wide = sdb__windows_wide(command);
    FILE *stream = wide ? _wpopen(wide, *mode == 'r' ? L"rb" : L"wb") : NULL;

    free(wide);
    return stream;
}

/* The console's input cannot be written, so that text goes to standard error. */
int dprintf(int fd, const char *format, ...)
{
    va_list arguments;
    char *text;
    int size;

    va_start(arguments, format);
    size = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (size < 0) return -1;
    if (GetNumberOfConsoleInputEvents(sdb__windows_handle(fd), &(DWORD){0})) fd = STDERR_FILENO;
    size = (int)write(fd, text, (size_t)size);
    free(text);
    return size;
}

/* ---- the rest ----------------------------------------------------------------------------- */

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    for (int i = 0; i < count; i++) /* the write may be short */
        if (parts[i].iov_len) return write(fd, parts[i].iov_base, parts[i].iov_len);
    return 0;
}

int truncate(const char *path, off_t size)
{
    const int fd = open(path, O_WRONLY);

    if (fd < 0) return -1;
    return ftruncate(fd, size) == 0 ? close(fd) : os_close_failed(fd);
}

int mkstemp(char *pattern)
{
    return mkostemp(pattern, 0);
}

int setenv(const char *name, const char *value, int replaces)
{
    wchar_t *wide_name = sdb__windows_wide(name), *wide_value = sdb__windows_wide(value);
    const int error = !wide_name || !wide_value   ? errno
                      : !replaces && getenv(name) ? 0 : _wputenv_s(wide_name, wide_value);

    free(wide_name);
    free(wide_value);
    return error ? os_fail(error) : 0;
}

char *strcasestr(const char *text, const char *part)
{
    for (const size_t size = strlen(part); strncasecmp(text, part, size) != 0; text++)
        if (!*text) return NULL;
    return (char *)text;
}

/* It knows only the star. */
int fnmatch(const char *pattern, const char *name, int flags)
{
    while (*pattern && *pattern != '*' && *pattern == *name) pattern++, name++;
    if (*pattern != '*') return *pattern || *name;
    return fnmatch(pattern + 1, name, flags) && (!*name || fnmatch(pattern, name + 1, flags));
}

void *reallocarray(void *memory, size_t count, size_t size)
{
    size_t bytes;

    if (!__builtin_mul_overflow(count, size, &bytes)) return realloc(memory, bytes);
    errno = ENOMEM;
    return NULL;
}

int nftw(const char *path, int (*visit)(const char *, const struct stat *, int, struct FTW *),
         int open_max, int flags)
{
    struct stat about;
    int result = lstat(path, &about);

    if (result != 0) return result;
    if (!S_ISDIR(about.st_mode))
        return visit(path, &about, S_ISLNK(about.st_mode) ? FTW_SL : FTW_F, NULL);
    if (!(flags & FTW_DEPTH) && (result = visit(path, &about, FTW_D, NULL))) return result;
    DIR *listing = opendir(path);

    if (!listing) return -1;
    for (const struct dirent *entry; !result && (entry = readdir(listing));) {
        char *inner;

        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        result = asprintf(&inner, "%s/%s", path, entry->d_name) < 0 ? -1 : 0;
        if (result) break;
        result = nftw(inner, visit, open_max, flags);
        free(inner);
    }
    (void)closedir(listing);
    return !result && flags & FTW_DEPTH ? visit(path, &about, FTW_DP, NULL) : result;
}
