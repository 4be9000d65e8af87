/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_pipes.c: local sockets from named pipes in message mode.
 *
 * A handle that may only read a file can take exclusive locks on it, so here a lock does not prove
 * the right to write. Instead, both ends of a pipe must have the same uid: its access list admits
 * no other guest, and a guest checks who owns it.
 *
 * A message starts with 8 bytes: 0, or a handle that the sender has duplicated into the receiver.
 */
#include "engine/platform/windows/windows_internal.h"

#include <stdatomic.h>

enum { PIPE_BYTES = 64 * 1024, BUSY_WAIT_MS = 50, BUSY_ATTEMPTS = 4, POLLED_MAX = 80 };
enum { STATE_LISTENING = 2, STATE_CONNECTED = 3 }; /* of FILE_PIPE_LOCAL_INFORMATION */

static wchar_t *pipe_path(const char *name)
{
    char path[OS_SOCKET_NAME_MAX + 16];

    (void)snprintf(path, sizeof path, "\\\\.\\pipe\\%s", name);
    return sdb__windows_wide(path);
}

static HANDLE create_instance(const wchar_t *path, DWORD flags)
{
    SECURITY_ATTRIBUTES *security = path ? sdb__windows_private() : NULL;
    HANDLE pipe;

    if (!security) return INVALID_HANDLE_VALUE;
    pipe = CreateNamedPipeW(path, PIPE_ACCESS_DUPLEX | FILE_FLAG_OVERLAPPED | flags,
                            PIPE_TYPE_MESSAGE | PIPE_READMODE_MESSAGE | PIPE_REJECT_REMOTE_CLIENTS,
                            PIPE_UNLIMITED_INSTANCES, PIPE_BYTES, PIPE_BYTES, 0, security);
    if (pipe == INVALID_HANDLE_VALUE) (void)sdb__windows_fail();
    return pipe;
}

/* Returns the events of poll. A listener is its next instance, and is ready when that is taken. */
static int pipe_events(const struct description *pipe)
{
    FILE_PIPE_LOCAL_INFORMATION about;
    IO_STATUS_BLOCK status;

    if (pipe->is_shut || NtQueryInformationFile(pipe->handle, &status, &about, sizeof about,
                                                FilePipeLocalInformation) < 0)
        return POLLIN | POLLHUP;
    if (pipe->kind == DESCRIBES_LISTENER)
        return about.NamedPipeState == STATE_LISTENING ? 0 : POLLIN;
    if (about.NamedPipeState != STATE_CONNECTED) return POLLIN | POLLHUP;
    return about.ReadDataAvailable ? POLLIN : 0;
}

/* ---- connecting --------------------------------------------------------------------------- */

int sdb__os_local_listen(const char *name)
{
    wchar_t *path = pipe_path(name);
    HANDLE pipe = create_instance(path, FILE_FLAG_FIRST_PIPE_INSTANCE);

    if (pipe != INVALID_HANDLE_VALUE) return sdb__windows_adopt(pipe, DESCRIBES_LISTENER, path, 0);
    free(path);
    return -1;
}

int sdb__os_local_accept(int listener)
{
    struct description *from = sdb__windows_description(listener);
    HANDLE next, taken;

    if (!from) return -1;
    if (pipe_events(from) != POLLIN) return os_fail(EAGAIN);
    next = create_instance(from->path, 0);
    if (next == INVALID_HANDLE_VALUE) return -1;
    AcquireSRWLockExclusive(&from->mutex);
    taken = from->handle;
    from->handle = next;
    ReleaseSRWLockExclusive(&from->mutex);
    return sdb__windows_adopt(taken, DESCRIBES_PIPE, NULL, 0);
}

/* The owner may identify its guest, but cannot act as it. */
int sdb__os_local_connect(const char *name)
{
    const DWORD flags = FILE_FLAG_OVERLAPPED | SECURITY_SQOS_PRESENT | SECURITY_IDENTIFICATION;
    HANDLE pipe = INVALID_HANDLE_VALUE;
    wchar_t *path = pipe_path(name);
    int error = path ? EAGAIN : errno;

    for (unsigned attempts = 0; error == EAGAIN && attempts < BUSY_ATTEMPTS;) {
        pipe = CreateFileW(path, GENERIC_READ | GENERIC_WRITE, 0, NULL, OPEN_EXISTING, flags, NULL);
        error = pipe == INVALID_HANDLE_VALUE ? (sdb__windows_fail(), errno) : 0;
        if (error == EAGAIN && !WaitNamedPipeW(path, BUSY_WAIT_MS)) attempts++;
    }
    free(path);
    if (error) return os_fail(error == ENOENT ? ECONNREFUSED : error);
    (void)SetNamedPipeHandleState(pipe, &(DWORD){PIPE_READMODE_MESSAGE}, NULL, NULL);
    return sdb__windows_adopt(pipe, DESCRIBES_PIPE, NULL, 0);
}

static bool find_peer(HANDLE pipe, ULONG *out_pid)
{
    DWORD flags;

    return GetNamedPipeInfo(pipe, &flags, NULL, NULL, NULL) &&
           (flags & PIPE_SERVER_END ? GetNamedPipeClientProcessId(pipe, out_pid)
                                    : GetNamedPipeServerProcessId(pipe, out_pid));
}

int sdb__os_local_peer(int socket, pid_t *out_pid, uid_t *out_uid)
{
    HANDLE pipe = sdb__windows_handle(socket);
    ULONG pid;

    if (!find_peer(pipe, &pid)) return os_fail(ECONNREFUSED);
    *out_pid = (pid_t)pid;
    *out_uid = sdb__windows_owner(pipe, false);
    return *out_uid == geteuid() ? 0 : os_fail(EACCES);
}

int shutdown(int socket, int how)
{
    struct description *pipe = sdb__windows_description(socket);

    (void)how;
    if (!pipe) return -1;
    AcquireSRWLockExclusive(&pipe->mutex);
    pipe->is_shut = true;
    (void)CancelIoEx(pipe->handle, NULL);
    ReleaseSRWLockExclusive(&pipe->mutex);
    return 0;
}

void sdb__os_local_unlisten(int listener, const char *name)
{
    (void)name;
    (void)shutdown(listener, SHUT_RD);
}

/* ---- waiting ------------------------------------------------------------------------------ */

/* The event may be shared with other requests. */
static void cancel_request(HANDLE pipe, OVERLAPPED *request)
{
    if (!HasOverlappedIoCompleted(request)) (void)CancelIoEx(pipe, request);
    while (ResetEvent(request->hEvent) && !HasOverlappedIoCompleted(request))
        (void)WaitForSingleObject(request->hEvent, INFINITE);
}

static struct description *polled_pipe(const struct pollfd *entry)
{
    struct description *pipe = sdb__windows_description(entry->fd);

    return pipe && (pipe->kind == DESCRIBES_PIPE || pipe->kind == DESCRIBES_LISTENER) ? pipe : NULL;
}

static int gather_events(struct pollfd *fds, nfds_t count)
{
    int ready = 0;

    for (struct pollfd *at = fds; at < fds + count; at++) {
        const struct description *pipe = polled_pipe(at);

        at->revents = (short)(pipe ? pipe_events(pipe) & (at->events | POLLHUP) : 0);
        ready += at->revents != 0;
    }
    return ready;
}

/* A read of no bytes ends when a message comes, and leaves that in the pipe. */
static void await_events(struct pollfd *fds, nfds_t count, DWORD timeout_ms, HANDLE event)
{
    OVERLAPPED requests[POLLED_MAX];
    HANDLE pending[POLLED_MAX];
    bool has_news = false;
    nfds_t begun = 0;
    char none;

    for (nfds_t i = 0; i < count && !has_news; i++) {
        const struct description *pipe = polled_pipe(&fds[i]);

        if (!pipe) continue;
        requests[begun] = (OVERLAPPED){.hEvent = event};
        has_news = (pipe->kind == DESCRIBES_LISTENER
                        ? ConnectNamedPipe(pipe->handle, &requests[begun])
                        : ReadFile(pipe->handle, &none, 0, NULL, &requests[begun])) ||
                   GetLastError() != ERROR_IO_PENDING;
        if (!has_news) pending[begun++] = pipe->handle;
    }
    /* Each request has reset the event, and a shutdown may have come before its request. */
    for (nfds_t i = 0; i < begun; i++) has_news |= HasOverlappedIoCompleted(&requests[i]);
    if (!has_news && !gather_events(fds, count)) (void)WaitForSingleObject(event, timeout_ms);
    for (nfds_t i = 0; i < begun; i++) cancel_request(pending[i], &requests[i]);
}

static bool has_lost_reader(int fd)
{
    HANDLE pipe = sdb__windows_handle(fd);

    return GetFileType(pipe) == FILE_TYPE_PIPE && !WriteFile(pipe, "", 0, &(DWORD){0}, NULL) &&
           (sdb__windows_fail(), errno == EPIPE);
}

/* It waits either for local sockets, or for the input of one other descriptor. */
int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    const ULONGLONG end_ms = GetTickCount64() + (ULONGLONG)timeout_ms;
    int ready = gather_events(fds, count);
    HANDLE event;

    if (count == 1 && fds->fd >= 0 && fds->events & POLLIN && !polled_pipe(fds))
        return fds->revents = (short)sdb__os_wait_readable(fds->fd, timeout_ms);
    if (count == 1 && fds->events == POLLOUT && !polled_pipe(fds) && has_lost_reader(fds->fd))
        return fds->revents = POLLERR, 1;
    if (ready || !timeout_ms) return ready;
    if (count > POLLED_MAX) return os_fail(EINVAL);
    event = CreateEventW(NULL, TRUE, FALSE, NULL);
    if (!event) return sdb__windows_fail();
    for (ULONGLONG now_ms; !ready && ((now_ms = GetTickCount64()) < end_ms || timeout_ms < 0);) {
        await_events(fds, count, timeout_ms < 0 ? INFINITE : (DWORD)(end_ms - now_ms), event);
        ready = gather_events(fds, count);
    }
    (void)CloseHandle(event);
    return ready;
}

int setsockopt(int socket, int level, int name, const void *value, socklen_t size)
{
    struct description *pipe = sdb__windows_description(socket);
    const struct timeval *timeout = value;

    if (level != SOL_SOCKET || name != SO_RCVTIMEO || size != sizeof *timeout)
        return os_fail(EINVAL);
    if (pipe) pipe->receive_timeout_ms = (int)(timeout->tv_sec * 1000 + timeout->tv_usec / 1000);
    return pipe ? 0 : -1;
}

/* ---- messages ----------------------------------------------------------------------------- */

/* Returns the size of the message. A read needs one to be there; a write that would wait fails. */
static ssize_t transfer_message(HANDLE pipe, void *message, size_t size, bool writes)
{
    OVERLAPPED request = {.hEvent = CreateEventW(NULL, TRUE, FALSE, NULL)};
    DWORD done = 0;
    bool is_done;

    if (!request.hEvent) return sdb__windows_fail();
    is_done = writes ? WriteFile(pipe, message, (DWORD)size, NULL, &request)
                     : ReadFile(pipe, message, (DWORD)size, NULL, &request);
    if (!is_done && GetLastError() == ERROR_IO_PENDING) {
        cancel_request(pipe, &request);
        is_done = true;
    }
    is_done = is_done && GetOverlappedResult(pipe, &request, &done, FALSE);
    if (!is_done) (void)sdb__windows_fail();
    (void)CloseHandle(request.hEvent);
    return is_done ? (ssize_t)done : errno == EINTR ? os_fail(EAGAIN) : -1;
}

static int hand_over(HANDLE pipe, int fd, HANDLE *out_theirs)
{
    ULONG pid;
    HANDLE peer = find_peer(pipe, &pid) ? OpenProcess(PROCESS_DUP_HANDLE, FALSE, pid) : NULL;
    /* While the pipe is connected, the id is not yet another process's. */
    const bool is_connected = PeekNamedPipe(pipe, NULL, 0, NULL, NULL, NULL);
    int result = os_fail(is_connected ? EACCES : EPIPE);

    if (!peer) return result;
    if (is_connected && DuplicateHandle(GetCurrentProcess(), sdb__windows_handle(fd), peer,
                                        out_theirs, 0, FALSE, DUPLICATE_SAME_ACCESS))
        result = 0;
    (void)CloseHandle(peer);
    return result;
}

int sdb__os_packet_send(int socket, const void *data, size_t size, int fd)
{
    const struct description *pipe = sdb__windows_description(socket);
    HANDLE *message = pipe ? calloc(1, sizeof *message + size) : NULL;
    int result;

    if (!message) return -1;
    memcpy((void *)(message + 1), data, size);
    result = fd < 0 ? 0 : hand_over(pipe->handle, fd, message);
    if (result == 0 &&
        transfer_message(pipe->handle, (void *)message, sizeof *message + size, true) < 0)
        result = -1;
    free((void *)message);
    return result;
}

static int take_over(HANDLE handle)
{
    const bool is_file = GetFileType(handle) == FILE_TYPE_DISK;

    return sdb__windows_adopt(handle, is_file ? DESCRIBES_FILE : DESCRIBES_SECTION, NULL, 0);
}

ssize_t sdb__os_packet_receive(int socket, void *data, size_t capacity, int *out_fd)
{
    const struct description *pipe = sdb__windows_description(socket);
    DWORD message_size = 0;
    HANDLE *message;
    ssize_t size;

    *out_fd = -1;
    if (!pipe) return -1;
    if (!PeekNamedPipe(pipe->handle, NULL, 0, NULL, NULL, &message_size)) return 0;
    if (!message_size) return pipe->is_shut ? 0 : os_fail(EAGAIN);
    if (message_size < sizeof *message || message_size > PIPE_BYTES) return os_fail(EPROTO);
    message = (HANDLE *)malloc(message_size);
    if (!message) return -1;
    size = transfer_message(pipe->handle, (void *)message, message_size, false);
    if (size >= 0 && size != (ssize_t)message_size) size = os_fail(EPROTO);
    if (size >= 0 && *message && (*out_fd = take_over(*message)) < 0) size = os_fail(EMFILE);
    if (size >= 0) {
        size -= (ssize_t)sizeof *message;
        if ((size_t)size > capacity) size = (ssize_t)capacity; /* another version may send more */
        memcpy(data, (const void *)(message + 1), (size_t)size);
    }
    free((void *)message);
    return size;
}

ssize_t send(int socket, const void *data, size_t size, int flags)
{
    (void)flags;
    return sdb__os_packet_send(socket, data, size, -1) == 0 ? (ssize_t)size : -1;
}

ssize_t recv(int socket, void *to, size_t capacity, int flags)
{
    const struct description *pipe = sdb__windows_description(socket);
    struct pollfd input = {socket, POLLIN, 0};
    ssize_t size;
    int fd;

    if (!pipe || poll(&input, 1, flags & MSG_DONTWAIT       ? 0
                                 : pipe->receive_timeout_ms ? pipe->receive_timeout_ms : -1) < 0)
        return -1;
    size = sdb__os_packet_receive(socket, to, capacity, &fd);
    if (fd >= 0) (void)close(fd);
    return size;
}
