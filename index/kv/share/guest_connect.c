/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_connect.c: finding the owner, opening channels to it, and taking over when it has gone.
 *
 * A guest that takes over opens the engine as a second, hidden handle, and stays a guest of that.
 * Its keyspace handles and transactions therefore never change their nature while threads use them.
 */
#include <errno.h>
#include <poll.h>
#include <sdb/share.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "index/kv/share/share_guest.h"

enum { PAUSE_FIRST_NS = 100000, PAUSE_MAX_NS = 5000000, RECONNECT_MS = 20 };

sdb_status sdb__guest_new(sdb_db *db, struct guest **out_guest)
{
    struct guest *guest = sdb__mem_zalloc(db->allocator, 1, sizeof *guest);

    if (!guest) return SDB_NOMEM;
    guest->db = db;
    guest->fd = posix_fd(db->file);
    guest->catalog_version = UINT64_MAX;
    (void)pthread_mutex_init(&guest->connect_mutex, NULL);
    (void)pthread_mutex_init(&guest->mutex, NULL);
    (void)pthread_mutex_init(&guest->catalog_mutex, NULL);
    (void)pthread_cond_init(&guest->changed, NULL);
    *out_guest = guest;
    return SDB_OK;
}

static void end_local_session(struct guest *guest)
{
    struct session *session;

    (void)pthread_mutex_lock(&guest->mutex);
    while (guest->local_calls) (void)pthread_cond_wait(&guest->changed, &guest->mutex);
    session = guest->link.local;
    guest->link.local = NULL;
    (void)pthread_mutex_unlock(&guest->mutex);
    if (session) sdb__session_end(session);
}

sdb_status sdb__guest_close(struct guest *guest)
{
    sdb_db *hosted = guest->hosted;

    sdb__guest_disconnect(guest, atomic_load(&guest->epoch));
    end_local_session(guest);
    guest->hosted = NULL;
    return sdb_close(hosted);
}

void sdb__guest_free(struct guest *guest)
{
    const sdb_allocator *allocator = guest->db->allocator;

    ASIDE(sdb__guest_close(guest));
    while (guest->lanes) {
        struct lane *lane = guest->lanes;

        guest->lanes = lane->next;
        sdb__lane_free(lane);
    }
    if (guest->slot) sdb__rendezvous_free_slot(guest->fd, guest->slot - 1);
    sdb__io_close(guest->scratch_file);
    if (guest->scratch_io) sdb__io_free(guest->scratch_io);
    (void)pthread_cond_destroy(&guest->changed);
    (void)pthread_mutex_destroy(&guest->catalog_mutex);
    (void)pthread_mutex_destroy(&guest->mutex);
    (void)pthread_mutex_destroy(&guest->connect_mutex);
    sdb__mem_free(allocator, guest->owner_path);
    sdb__mem_free(allocator, guest);
}

/* ---- waiting for the owner ---------------------------------------------------------------- */

static unsigned timeout_of(const struct guest *guest)
{
    const unsigned timeout_ms = atomic_load(&guest->db->owner_timeout_ms);

    return timeout_ms ? timeout_ms : SDB_SHARE_TIMEOUT_MS;
}

sdb_status sdb__guest_fail_timeout(const struct guest *guest, pid_t pid)
{
    (void)FAIL(SDB_BUSY, "timed out after %u ms: process %ld, which owns %s, does not respond; it "
               "may be stopped", timeout_of(guest), (long)pid, guest->db->path);
    return sdb__status_system(ETIMEDOUT, SDB_BUSY);
}

bool sdb__share_knock(uint64_t token, const struct hello *hello, int watched, unsigned timeout_ms,
                      pid_t *out_pid)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;
    struct descriptor socket = {.fd = -1};
    int events = 0;
    uid_t uid;

    for (uint64_t now_ns = sdb__clock_now_ns(); events <= 0 && now_ns < deadline_ns;
         now_ns = sdb__clock_now_ns()) {
        struct pollfd inputs[2];

        if (socket.fd < 0 && sdb__rendezvous_connect(token, &socket, out_pid, &uid) == 0)
            (void)sdb__rendezvous_send(socket.fd, hello, sizeof *hello, -1);
        inputs[0] = (struct pollfd){socket.fd, POLLIN, 0};
        inputs[1] = (struct pollfd){watched, POLLIN, 0};
        events = poll(inputs, 2, socket.fd < 0 ? RECONNECT_MS : CHANNEL_SLICE_MS);
    }
    sdb__rendezvous_close(&socket);
    return events > 0;
}

/* A slow owner's listener still answers; a stopped one's does not. */
static bool owner_responds(struct channel *channel)
{
    const struct hello probe = {.version = PROTOCOL_VERSION, .kind = HELLO_PROBE};
    const struct lane *lane = (struct lane *)channel;
    const unsigned timeout_ms = timeout_of(lane->guest);
    pid_t pid;

    return sdb__share_knock(lane->link.address.token, &probe, channel->socket.fd,
                            timeout_ms > 2 * CHANNEL_SLICE_MS ? timeout_ms - CHANNEL_SLICE_MS
                                                              : CHANNEL_SLICE_MS, &pid);
}

/* ---- opening a channel -------------------------------------------------------------------- */

static sdb_status fail_system(const struct guest *guest, int error)
{
    const sdb_status status = error == EMFILE || error == ENFILE || error == ENOMEM ? SDB_NOMEM
                                                                                    : SDB_BUSY;

    (void)FAIL(status, "cannot connect to the process that owns %s: %s", guest->db->path,
               strerror(error));
    return sdb__status_system(error, status);
}

static sdb_status fail_refused(const struct lane *lane, uint32_t code)
{
    return FAIL(SDB_BUSY, "process %ld, which owns %s, %s", (long)lane->link.pid,
                lane->guest->db->path,
                code == WELCOME_EXHAUSTED ? "lacks the memory, threads or descriptors for another "
                                            "guest, or has the maximum of 4096 channels"
                : code == WELCOME_DENIED  ? "did not accept this process's descriptor of the file"
                                          : "runs an incompatible version of sdb");
}

static sdb_status await_welcome(struct lane *lane, struct welcome *welcome)
{
    struct pollfd input = {lane->channel.socket.fd, POLLIN, 0};
    struct descriptor memory;
    size_t size;
    int error;

    do {
        if (poll(&input, 1, CHANNEL_SLICE_MS) <= 0 && !owner_responds(&lane->channel))
            return sdb__guest_fail_timeout(lane->guest, lane->link.pid);
        size = sizeof *welcome - 1;
        error = sdb__rendezvous_receive(input.fd, welcome, &size, &memory);
    } while (error == EAGAIN || error == EINTR);
    if (error == ECONNRESET) return SDB_END;
    if (!error && size < (welcome->code == WELCOME_OK ? offsetof(struct welcome, path)
                                                      : sizeof welcome->code))
        error = EPROTO;
    if (!error && welcome->code == WELCOME_OK) {
        welcome->path[size - offsetof(struct welcome, path)] = 0;
        error = sdb__channel_attach(&lane->channel, memory.fd);
    }
    sdb__rendezvous_close(&memory);
    if (error) return fail_system(lane->guest, error);
    if (welcome->code == WELCOME_AGAIN || welcome->code == WELCOME_SLOT_IN_USE) return SDB_END;
    return welcome->code == WELCOME_OK ? SDB_OK : fail_refused(lane, welcome->code);
}

/*
 * The descriptor of the file is given only to a process that is known to be the owner: the lock
 * still names its socket after the connection was made, and its user is the one in the lock.
 * SDB_END: look for the owner again. SDB_NOTFOUND: no process listens at the address.
 */
static sdb_status greet(struct lane *lane, enum hello_kind kind, struct welcome *welcome)
{
    const struct guest *guest = lane->guest;
    struct link *link = &lane->link;
    const struct hello hello = {PROTOCOL_VERSION, kind, guest->slot,
                                {link->secret[0], link->secret[1]}, 0, 0};
    struct address now;
    uid_t uid;
    int error = sdb__rendezvous_connect(link->address.token, &lane->channel.socket, &link->pid,
                                        &uid);

    welcome->code = WELCOME_AGAIN;
    if (error == ECONNREFUSED || error == EAGAIN) return SDB_NOTFOUND;
    if (error) return fail_system(guest, error);
    if (!sdb__rendezvous_find_owner(guest->fd, &now) || now.token != link->address.token)
        return SDB_END;
    if (uid != now.uid) return SDB_NOTFOUND;
    error = sdb__rendezvous_send(lane->channel.socket.fd, &hello, sizeof hello, guest->fd);
    if (error == EPIPE || error == ECONNRESET) return SDB_END;
    if (error) return fail_system(guest, error);
    TRY(await_welcome(lane, welcome));
    sdb__channel_watch(&lane->channel, owner_responds);
    return SDB_OK;
}

static sdb_status open_channel(struct lane *lane, enum hello_kind kind, struct welcome *welcome)
{
    sdb_status status;

    sdb__channel_close(&lane->channel);
    lane->epoch = 0;
    lane->owes_reply = false;
    status = greet(lane, kind, welcome);
    if (status != SDB_OK) sdb__channel_close(&lane->channel);
    return status;
}

sdb_status sdb__lane_connect(struct lane *lane)
{
    struct welcome welcome;
    const sdb_status status = open_channel(lane, HELLO_JOIN, &welcome);

    return status == SDB_NOTFOUND ? SDB_END : status;
}

/* ---- sessions ----------------------------------------------------------------------------- */

static uint64_t start_epoch(struct guest *guest, const struct link *link)
{
    uint64_t epoch;

    (void)pthread_mutex_lock(&guest->mutex);
    guest->link = *link;
    guest->nonce = sdb__random_seed() >> 1;
    epoch = atomic_fetch_add(&guest->epoch, 1) + 1;
    atomic_store(&guest->is_connected, true);
    (void)pthread_mutex_unlock(&guest->mutex);
    return epoch;
}

void sdb__guest_disconnect(struct guest *guest, uint64_t epoch)
{
    (void)pthread_mutex_lock(&guest->mutex);
    if (epoch == atomic_load(&guest->epoch)) {
        atomic_store(&guest->is_connected, false);
        for (struct lane *lane = guest->lanes; lane; lane = lane->next) {
            sdb__channel_close(&lane->channel);
            lane->epoch = 0;
        }
    }
    (void)pthread_mutex_unlock(&guest->mutex);
}

/* Moves on to a higher slot. A guest keeps the slot that its first session had. */
static sdb_status take_slot(struct guest *guest)
{
    uint32_t slot = guest->slot;
    const int error = sdb__rendezvous_take_slot(guest->fd, &slot);

    if (error == EAGAIN)
        return FAIL(SDB_BUSY, "%s already has the maximum of %d writing guests", guest->db->path,
                    SLOTS_MAX);
    if (error) return fail_system(guest, error);
    if (guest->slot) sdb__rendezvous_free_slot(guest->fd, guest->slot - 1);
    guest->slot = slot + 1;
    return SDB_OK;
}

static void pause_longer(uint64_t *pause_ns)
{
    sdb__clock_sleep_ns(*pause_ns);
    if (*pause_ns < PAUSE_MAX_NS) *pause_ns *= 2;
}

static sdb_status open_session(struct lane *lane, struct welcome *welcome)
{
    struct guest *guest = lane->guest;
    uint64_t pause_ns = PAUSE_FIRST_NS, heard_ns = sdb__clock_now_ns();

    if (!guest->db->readonly && !guest->slot) TRY(take_slot(guest));
    lane->link = (struct link){.local = NULL};
    sdb__random_fill(lane->link.secret, sizeof lane->link.secret);
    while (sdb__rendezvous_find_owner(guest->fd, &lane->link.address)) {
        const sdb_status status = open_channel(lane, HELLO_OPEN, welcome);

        if (status != SDB_END && status != SDB_NOTFOUND) return status;
        if (status == SDB_END) heard_ns = sdb__clock_now_ns();
        if (sdb__clock_now_ns() - heard_ns > timeout_of(guest) * SDB_MS_NS) {
            (void)FAIL(SDB_BUSY, "%s is open in a process that cannot be reached: it is stopped, "
                       "or is on another machine or in another network or user namespace",
                       guest->db->path);
            return sdb__status_system(ETIMEDOUT, SDB_BUSY);
        }
        if (welcome->code == WELCOME_SLOT_IN_USE && atomic_load(&guest->epoch) == 0)
            TRY(take_slot(guest));
        else
            pause_longer(&pause_ns);
    }
    return SDB_END;
}

static sdb_status note_owner(struct guest *guest, const struct welcome *welcome)
{
    const sdb_db *db = guest->db;
    char *path;

    if (db->archive && !db->readonly && !welcome->archives)
        return FAIL(SDB_BUSY, "%s is open in a process that does not archive its log: give every "
                    "process the same archive folder", db->path);
    path = sdb__mem_strdup(db->allocator, welcome->path);
    if (!path) return SDB_NOMEM;
    sdb__mem_free(db->allocator, guest->owner_path);
    guest->owner_path = path;
    return SDB_OK;
}

sdb_status sdb__guest_find_owner(struct guest *guest, struct welcome *welcome)
{
    struct lane *lane;
    sdb_status status;

    TRY(sdb__lane_take(guest, &lane));
    status = open_session(lane, welcome);
    if (status == SDB_OK) status = note_owner(guest, welcome);
    if (status == SDB_OK) lane->epoch = start_epoch(guest, &lane->link);
    sdb__lane_put(lane);
    return status;
}

/* ---- taking over -------------------------------------------------------------------------- */

static bool leads_to_file(const sdb_db *db, const char *path)
{
    return path && sdb__io_is_same_file(db->file, path);
}

/* SDB_EXISTS if another process was first. */
static sdb_status open_engine(struct guest *guest)
{
    const sdb_db *db = guest->db;
    const char *path = leads_to_file(db, guest->owner_path) ? guest->owner_path : db->real_path;
    sdb_options options = db->options;

    options.flags &= SDB_OPEN_READONLY | SDB_OPEN_NO_THREADS | SDB_OPEN_KEEP_SPACE;
    options.flags |= SDB_OPEN_SHARED | OPEN_FOR_GUEST | SDB_OPEN_MUST_EXIST | SDB_OPEN_EMPTY_OK;
    options.progress = NULL;
    if (leads_to_file(db, path)) TRY(sdb_open(path, &options, &guest->hosted));
    if (guest->hosted && guest->hosted->device == db->device && guest->hosted->inode == db->inode)
        return SDB_OK;
    ASIDE(sdb_close(guest->hosted));
    guest->hosted = NULL;
    return FAIL(SDB_IO, "%s was renamed or deleted, and the process that owned it has gone: close "
                "the database and open it again", db->path);
}

static sdb_status join_engine(struct guest *guest)
{
    struct host *host = guest->hosted->host;
    struct link link = {.pid = getpid()};

    (void)pthread_mutex_lock(&host->mutex);
    link.local = sdb__session_new(host, !guest->db->readonly);
    (void)pthread_mutex_unlock(&host->mutex);
    if (!link.local) return SDB_NOMEM;
    (void)start_epoch(guest, &link);
    return SDB_OK;
}

static sdb_status reconnect(struct guest *guest)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + timeout_of(guest) * SDB_MS_NS;
    uint64_t pause_ns = PAUSE_FIRST_NS;
    struct welcome welcome;

    end_local_session(guest);
    if (guest->hosted && atomic_load(&guest->hosted->host->state) == HOST_CLOSED)
        ASIDE(sdb__guest_close(guest)); /* it was only reading, and has yielded */
    while (!guest->hosted) {
        sdb_status status = sdb__guest_find_owner(guest, &welcome);

        if (status != SDB_END) return status;
        status = open_engine(guest);
        if (status == SDB_BUSY && sdb__clock_now_ns() < deadline_ns)
            pause_longer(&pause_ns); /* a handle that does not share has come in between */
        else if (status != SDB_OK && status != SDB_EXISTS)
            return status == SDB_NOTFOUND ? SDB_IO : status;
    }
    return join_engine(guest);
}

sdb_status sdb__guest_connect(struct guest *guest)
{
    sdb_status status = SDB_OK;

    if (atomic_load(&guest->is_connected)) return SDB_OK;
    (void)pthread_mutex_lock(&guest->connect_mutex);
    if (!atomic_load(&guest->is_connected)) status = reconnect(guest);
    (void)pthread_mutex_unlock(&guest->connect_mutex);
    return status;
}
