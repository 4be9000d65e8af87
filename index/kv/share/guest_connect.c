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
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/platform/os.h"
#include "index/kv/core/unlock.h"
#include "index/kv/share/key_proof.h"
#include "index/kv/share/share_guest.h"

enum { PAUSE_FIRST_NS = 100000, PAUSE_MAX_NS = 5000000, TAKEOVERS_MAX = 1000 };

static unsigned patience_ms = 450; /* after one CHANNEL_SLICE_MS */

void sdb__guest_set_patience(unsigned ms)
{
    patience_ms = ms;
}

sdb_status sdb__guest_new(sdb_db *db, struct guest **out_guest)
{
    struct guest *guest = sdb__mem_zalloc(db->allocator, 1, sizeof *guest);

    if (!guest) return SDB_NOMEM;
    guest->db = db;
    guest->member.db = db;
    guest->member.fd = posix_fd(db->file);
    guest->member.id = sdb__file_lock_token();
    if (!db->readonly) /* if locks fail, so does the open */
        (void)sdb__file_lock_set(guest->member.fd, F_RDLCK, LOCKS_ALIVE, guest->member.id);
    guest->nonce = guest->member.id << 10;
    guest->catalog_version = UINT64_MAX;
    guest->probe.fd = -1;
    (void)pthread_mutex_init(&guest->connect_mutex, NULL);
    (void)pthread_mutex_init(&guest->mutex, NULL);
    (void)pthread_mutex_init(&guest->catalog_mutex, NULL);
    (void)pthread_cond_init(&guest->changed, NULL);
    *out_guest = guest;
    return SDB_OK;
}

static sdb_status new_ticket(struct guest *guest, struct ticket **out)
{
    struct ticket *ticket = sdb__mem_zalloc(guest->db->allocator, 1, sizeof *ticket);

    if (!ticket) return SDB_NOMEM;
    ticket->id = sdb__file_lock_token();
    ticket->uses = 1;
    /* Without the lock, its transactions end with the owner. */
    (void)sdb__file_lock_set(guest->member.fd, F_RDLCK, LOCKS_ALIVE, ticket->id);
    *out = ticket;
    return SDB_OK;
}

void sdb__ticket_drop(struct guest *guest, struct ticket *ticket)
{
    if (!ticket || --ticket->uses) return;
    (void)sdb__file_lock_set(guest->member.fd, F_UNLCK, LOCKS_ALIVE, ticket->id);
    if (ticket->local) sdb__session_end(ticket->local);
    ASIDE(sdb_close(ticket->engine));
    sdb__read_cache_detach(ticket->cache);
    sdb__mem_free(guest->db->allocator, ticket);
}

/* Lets go of a session that is disconnected, and of its engine if that is of no more use. */
static void leave_session(struct guest *guest)
{
    struct ticket *ticket;

    (void)pthread_mutex_lock(&guest->mutex);
    while (guest->local_calls) (void)pthread_cond_wait(&guest->changed, &guest->mutex);
    ticket = guest->link.ticket;
    guest->link.ticket = NULL;
    (void)pthread_mutex_unlock(&guest->mutex);
    if (!ticket) return;
    sdb__guest_end_bypass(guest);
    if (ticket->local && !ticket->is_reader) {
        sdb__session_end(ticket->local);
        ticket->local = NULL;
    }
    if (guest->hosted && guest->hosted->host->held_bytes)
        sdb__guest_continue_version(guest, sdb__snapshot_visible(guest->hosted),
                                    guest->hosted->host->own_commits + guest->version_offset);
    if (guest->hosted && (ticket->is_reader || host_is_deposed(guest->hosted->host))) {
        ticket->engine = guest->hosted;
        guest->hosted = NULL;
    }
    sdb__ticket_drop(guest, ticket);
}

void sdb__guest_forget_session(struct guest *guest)
{
    if (guest->is_connected || pthread_mutex_trylock(&guest->connect_mutex) != 0) return;
    if (!guest->is_connected && !guest->hosted) leave_session(guest);
    (void)pthread_mutex_unlock(&guest->connect_mutex);
}

sdb_status sdb__guest_close(struct guest *guest)
{
    sdb_db *hosted;

    if (!guest->db->readonly) sdb__write_lock_release(guest->member.board, guest->member.id);
    sdb__guest_disconnect(guest, atomic_load(&guest->epoch));
    leave_session(guest);
    hosted = guest->hosted;
    guest->hosted = NULL;
    return sdb_close(hosted);
}

static void free_slot(const struct guest *guest)
{
    if (guest->slot)
        (void)sdb__file_lock_set(guest->member.fd, F_UNLCK, LOCKS_SLOTS, guest->slot - 1);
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
    free_slot(guest);
    const bool has_moved =
        guest->owner_path && !sdb__board_has_name(&guest->member, guest->db->real_path);

    sdb__board_leave(&guest->member, has_moved ? guest->owner_path : guest->db->real_path);
    sdb__pager_close(guest->spill_pager);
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

unsigned sdb__guest_timeout(const struct guest *guest)
{
    const unsigned timeout_ms = atomic_load(&guest->db->owner_timeout_ms);

    return timeout_ms ? timeout_ms : SDB_SHARE_TIMEOUT_MS;
}

sdb_status sdb__guest_fail_timeout(const struct guest *guest, pid_t pid)
{
    (void)FAIL(SDB_BUSY, "timed out after %u ms: process %ld, which owns %s, does not respond; it "
               "may be stopped inside a call", sdb__guest_timeout(guest), (long)pid,
               guest->db->path);
    return sdb__status_system(ETIMEDOUT, SDB_BUSY);
}

bool sdb__guest_has_given_up(const struct guest *guest, const struct address *owner)
{
    return owner->token == guest->member.silent_token ||
           sdb__board_is_deposed(&guest->member, owner);
}

bool sdb__guest_sees_owner(const struct guest *guest, struct address *out)
{
    return sdb__board_find_owner(&guest->member, guest->member.fd, out) &&
           out->token != guest->member.silent_token;
}

/* The length of a short wait, without the time for which this process may have been stopped. */
static uint64_t time_awake(uint64_t begun_ns)
{
    const uint64_t ns = sdb__clock_now_ns() - begun_ns, max_ns = 2 * SDB_MS_NS * CHANNEL_SLICE_MS;

    return ns < max_ns ? ns : max_ns;
}

/* In another namespace, the owner's abstract name is free for anyone, and its uid differs. */
static int reach_owner(const struct guest *guest, struct link *link, struct descriptor *out)
{
    char name[SOCKET_NAME_MAX];
    uid_t uid;
    int error;

    sdb__rendezvous_name(link->address.token, name);
    error = sdb__rendezvous_connect(name, out, &link->pid, &uid);
    if (!error && uid == link->address.uid) return 0;
    if (error && error != ECONNREFUSED) return error;
    sdb__rendezvous_close(out);
    if (link->uses_socket_file)
        return sdb__socket_file_connect(&guest->member, &link->address, out, &link->pid);
    return ECONNREFUSED;
}

void sdb__guest_probe(const struct guest *guest, struct link *link, struct descriptor *out)
{
    const struct hello probe = {.version = PROTOCOL_VERSION, .kind = HELLO_PROBE};

    if (reach_owner(guest, link, out) == 0)
        (void)sdb__rendezvous_send(out->fd, &probe, sizeof probe, -1);
}

/*
 * A slow owner's listener still answers; a stopped one's does not. False after the timeout, or when
 * the guest has given up on it.
 */
static bool owner_responds(struct channel *channel)
{
    struct lane *lane = (struct lane *)channel;
    struct guest *guest = lane->guest;
    struct descriptor socket = {.fd = -1};
    uint64_t waited_ns = 0;
    int events = 0;

    while (events <= 0 && !sdb__guest_has_given_up(guest, &lane->link.address)) {
        const uint64_t begun_ns = sdb__clock_now_ns();
        struct pollfd inputs[2];

        if (waited_ns >= patience_ms * SDB_MS_NS &&
            (sdb__board_give_up_on(&guest->member, &lane->link.address) ||
             waited_ns >= sdb__guest_timeout(guest) * SDB_MS_NS))
            break;
        if (socket.fd < 0) sdb__guest_probe(guest, &lane->link, &socket);
        inputs[0] = (struct pollfd){socket.fd, POLLIN, 0};
        inputs[1] = (struct pollfd){channel->socket.fd, POLLIN, 0};
        events = poll(inputs, 2, CHANNEL_SLICE_MS);
        waited_ns += time_awake(begun_ns);
    }
    sdb__rendezvous_close(&socket);
    return events > 0;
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
                : code == WELCOME_DENIED  ? "did not accept this process's rights to the file"
                : code == WELCOME_NO_SHARED_MEMORY
                                          ? "may not create shared memory: its system or sandbox "
                                            "refuses " OS_SHARED_MEMORY_CALL
                                          : "runs an incompatible version of sdb: a release shares "
                                            "a file only with the one before and the one after it");
}

/* SDB_END: look for the owner again. */
static sdb_status await_packet(struct lane *lane, void *data, size_t *size, struct descriptor *out)
{
    struct pollfd input = {lane->channel.socket.fd, POLLIN, 0};
    const size_t capacity = *size;
    int error;

    do {
        if (poll(&input, 1, CHANNEL_SLICE_MS) <= 0 && !owner_responds(&lane->channel))
            return sdb__guest_has_given_up(lane->guest, &lane->link.address)
                       ? SDB_END : sdb__guest_fail_timeout(lane->guest, lane->link.pid);
        *size = capacity;
        error = sdb__rendezvous_receive(input.fd, data, size, out);
    } while (error == EAGAIN || error == EINTR);
    return !error ? SDB_OK : error == ECONNRESET ? SDB_END : fail_system(lane->guest, error);
}

static sdb_status await_board(struct lane *lane)
{
    struct descriptor board = {.fd = -1};
    size_t size = 1;
    char byte;
    int error;

    TRY(await_packet(lane, &byte, &size, &board));
    error = sdb__board_adopt(&lane->guest->member, board.fd);
    sdb__rendezvous_close(&board);
    return error ? fail_system(lane->guest, error) : SDB_OK;
}

static sdb_status await_cache(struct lane *lane)
{
    struct descriptor memory = {.fd = -1};
    size_t size = 1;
    char byte;

    TRY(await_packet(lane, &byte, &size, &memory));
    sdb__read_cache_detach(lane->link.ticket->cache); /* of an owner that has just gone */
    lane->link.ticket->cache = memory.fd >= 0 ? sdb__read_cache_attach(memory.fd) : NULL;
    sdb__rendezvous_close(&memory);
    return SDB_OK;
}

static sdb_status await_welcome(struct lane *lane, struct welcome *welcome)
{
    struct descriptor memory = {.fd = -1};
    size_t size = sizeof *welcome - 1;
    int error = 0;

    TRY(await_packet(lane, welcome, &size, &memory));
    if (size < (welcome->code == WELCOME_OK ? offsetof(struct welcome, path) : sizeof(uint32_t)))
        error = EPROTO;
    if (!error && welcome->code == WELCOME_OK) {
        welcome->path[size - offsetof(struct welcome, path)] = 0;
        error = sdb__channel_attach(&lane->channel, memory.fd);
    }
    if (!error && welcome->code == WELCOME_AGAIN && memory.fd >= 0 && !lane->guest->member.board)
        error = sdb__board_adopt(&lane->guest->member, memory.fd); /* from a deposed owner */
    sdb__rendezvous_close(&memory);
    if (error) return fail_system(lane->guest, error);
    if (welcome->code == WELCOME_AGAIN || welcome->code == WELCOME_SLOT_IN_USE) return SDB_END;
    if (welcome->code == WELCOME_OK || welcome->code == WELCOME_CHALLENGE) return SDB_OK;
    return fail_refused(lane, welcome->code);
}

/* Answers the owner's challenge, verifies its proof, and replaces `welcome` with the real one. */
static sdb_status exchange_proofs(struct lane *lane, struct welcome *welcome)
{
    sdb_db *db = lane->guest->db;
    struct key_transcript transcript = {.inode = db->inode};
    struct descriptor unused = {.fd = -1};
    const struct cipher *cipher;
    struct key_answer answer;
    size_t size = sizeof answer.signature;

    if (!db->options.encryption_key || welcome->code != WELCOME_CHALLENGE)
        return sdb__cipher_fail_mismatch(db->path, welcome->code == WELCOME_CHALLENGE);
    TRY(sdb__db_unlock(db, false));
    cipher = sdb__io_cipher(db->file);
    memcpy(transcript.owner_nonce, welcome->path, PROOF_NONCE_BYTES);
    sdb__random_fill(answer.nonce, PROOF_NONCE_BYTES);
    memcpy(transcript.guest_nonce, answer.nonce, PROOF_NONCE_BYTES);
    cipher->sign(cipher, CIPHER_GUEST_PROOF, &transcript, sizeof transcript, answer.signature);
    if (sdb__rendezvous_send(lane->channel.socket.fd, &answer, sizeof answer, -1)) return SDB_END;
    TRY(await_packet(lane, answer.signature, &size, &unused));
    sdb__rendezvous_close(&unused);
    if (size == sizeof(uint32_t) && get_u32(answer.signature) == WELCOME_AGAIN) return SDB_END;
    if (size != sizeof answer.signature ||
        !cipher->verify(cipher, CIPHER_OWNER_PROOF, &transcript, sizeof transcript,
                        answer.signature))
        return FAIL(SDB_WRONG_KEY, "process %ld, which owns %s, has another encryption key",
                    (long)lane->link.pid, db->path);
    TRY(await_welcome(lane, welcome));
    return welcome->code == WELCOME_OK ? SDB_OK : fail_refused(lane, welcome->code);
}

/*
 * The proof is given only to a process that is known to be the owner: the lock
 * still names its socket after the connection was made, and its user is the one in the lock.
 * SDB_END: look for the owner again. SDB_NOTFOUND: no process listens at the address.
 */
static sdb_status greet(struct lane *lane, enum hello_kind kind, const struct rights_proof *proof,
                        struct welcome *welcome)
{
    const struct guest *guest = lane->guest;
    struct link *link = &lane->link;
    const struct hello hello = {link->version, kind, guest->slot,
                                {link->secret[0], link->secret[1]},
                                kind == HELLO_OPEN ? link->ticket->id : 0, guest->member.id,
                                *proof};
    struct address now;
    int error = reach_owner(guest, link, &lane->channel.socket);

    welcome->code = WELCOME_AGAIN;
    if (error == ECONNREFUSED || error == EAGAIN) return SDB_NOTFOUND;
    if (error) return fail_system(guest, error);
    if (!sdb__guest_sees_owner(guest, &now) || now.token != link->address.token) return SDB_END;
    error = sdb__rendezvous_send(lane->channel.socket.fd, &hello, sizeof hello, -1);
    if (error == EPIPE || error == ECONNRESET) return SDB_END;
    if (error) return fail_system(guest, error);
    TRY(await_welcome(lane, welcome));
    if (guest->db->options.encryption_key || welcome->code == WELCOME_CHALLENGE)
        TRY(exchange_proofs(lane, welcome));
    if (kind == HELLO_OPEN && guest->slot) TRY(await_board(lane));
    /* Its successor may be in the same process, and have answered in its place. */
    if (sdb__board_is_deposed(&guest->member, &link->address)) return SDB_END;
    if (kind == HELLO_OPEN) TRY(await_cache(lane));
    sdb__channel_watch(&lane->channel, owner_responds);
    return SDB_OK;
}

static sdb_status open_channel(struct lane *lane, enum hello_kind kind, struct welcome *welcome)
{
    const struct guest *guest = lane->guest;
    struct rights_proof proof = {0};
    const int error = sdb__rights_prove(guest->member.fd, guest->slot != 0, &proof);
    sdb_status status;

    sdb__channel_close(&lane->channel);
    lane->epoch = 0;
    lane->owes_reply = false;
    status = error ? fail_system(guest, error) : greet(lane, kind, &proof, welcome);
    sdb__rights_withdraw(guest->member.fd, &proof);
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
    link->ticket->board_id = guest->member.board ? guest->member.board->id : 0;
    guest->link = *link;
    epoch = atomic_fetch_add(&guest->epoch, 1) + 1;
    atomic_store(&guest->is_connected, true);
    (void)pthread_mutex_unlock(&guest->mutex);
    return epoch;
}

void sdb__guest_disconnect(struct guest *guest, uint64_t epoch)
{
    (void)pthread_mutex_lock(&guest->mutex);
    if (epoch == atomic_load(&guest->epoch)) {
        if (atomic_exchange(&guest->is_connected, false)) guest->member.generation++;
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
    int error = EAGAIN;

    while (slot < SLOTS_MAX &&
           (error = sdb__file_lock_set(guest->member.fd, F_WRLCK, LOCKS_SLOTS, slot)) == EAGAIN)
        slot++;
    if (error == EAGAIN)
        return FAIL(SDB_BUSY, "%s already has the maximum of %d writing guests", guest->db->path,
                    SLOTS_MAX);
    if (error) return fail_system(guest, error);
    free_slot(guest);
    guest->slot = slot + 1;
    return SDB_OK;
}

static void pause_longer(uint64_t *pause_ns)
{
    sdb__clock_sleep_ns(*pause_ns);
    if (*pause_ns < PAUSE_MAX_NS) *pause_ns *= 2;
}

/* Opens a session's first channel, with the newest version that the owner accepts. */
static sdb_status open_first_channel(struct lane *lane, struct welcome *welcome)
{
    sdb_status status;

    welcome->code = WELCOME_AGAIN;
    lane->link.version = PROTOCOL_VERSION;
    status = open_channel(lane, HELLO_OPEN, welcome);
    lane->link.ticket->has_old_owner = welcome->code == WELCOME_VERSION;
    if (welcome->code != WELCOME_VERSION) return status;
    lane->link.version = PROTOCOL_VERSION_PREVIOUS;
    TRY(open_channel(lane, HELLO_OPEN, welcome));
    status = sdb__lane_expect_0_6(lane);
    if (status != SDB_OK) sdb__channel_close(&lane->channel);
    return status == SDB_NOTFOUND ? fail_refused(lane, WELCOME_VERSION) : status;
}

static sdb_status open_session(struct lane *lane, struct welcome *welcome)
{
    struct guest *guest = lane->guest;
    struct link *link = &lane->link;
    uint64_t pause_ns = PAUSE_FIRST_NS, silent_ns = 0, token = 0;

    if (!guest->db->readonly && !guest->slot) TRY(take_slot(guest));
    sdb__random_fill(link->secret, sizeof link->secret);
    for (;;) {
        const uint64_t begun_ns = sdb__clock_now_ns();
        sdb_status status;

        sdb__board_find(&guest->member, guest->db->real_path);
        if (!sdb__guest_sees_owner(guest, &link->address)) return SDB_END;
        if (link->address.token != token) silent_ns = 0;
        token = link->address.token;
        /* An owner that is exiting refuses connections too, but only for a moment. */
        link->uses_socket_file = OS_HAS_CONTAINERS && silent_ns >= PAUSE_MAX_NS;
        status = open_first_channel(lane, welcome);
        if (status != SDB_END && status != SDB_NOTFOUND) return status;
        if (welcome->code == WELCOME_SLOT_IN_USE && atomic_load(&guest->epoch) == 0)
            TRY(take_slot(guest));
        else
            pause_longer(&pause_ns);
        /* Without a board, an answer may come from a deposed owner, which never lets anyone in. */
        silent_ns = status == SDB_END && guest->member.board ? 0 : silent_ns + time_awake(begun_ns);
        if (silent_ns < (CHANNEL_SLICE_MS + patience_ms) * SDB_MS_NS ||
            sdb__board_give_up_on(&guest->member, &link->address) ||
            silent_ns < sdb__guest_timeout(guest) * SDB_MS_NS)
            continue;
        (void)FAIL(SDB_BUSY, "%s is open in a process that cannot be reached: it is stopped inside "
                   "a call, or does not share this machine and directory", guest->db->path);
        return sdb__status_system(ETIMEDOUT, SDB_BUSY);
    }
}

static sdb_status note_owner(struct guest *guest, const struct welcome *welcome)
{
    const sdb_db *db = guest->db;
    char *path;

    if (db->options.archive_folder && !db->shipper && !db->readonly && !welcome->archives)
        return FAIL(SDB_BUSY, "%s is open in a process that does not archive its log: give every "
                    "process the same archive folder", db->path);
    guest->db->owner_archives = welcome->archives;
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
    lane->link = (struct link){0};
    status = new_ticket(guest, &lane->link.ticket);
    if (status == SDB_OK) status = open_session(lane, welcome);
    (void)sdb__file_lock_set(guest->member.fd, F_UNLCK, LOCKS_WANTS_SOCKET, 0);
    /* Only a writer is sent the board, and an owner takes its seat before it creates that. */
    if (status == SDB_OK && !guest->slot) sdb__board_find(&guest->member, guest->db->real_path);
    if (status == SDB_OK) status = note_owner(guest, welcome);
    if (status == SDB_OK) lane->epoch = start_epoch(guest, &lane->link);
    else sdb__ticket_drop(guest, lane->link.ticket);
    sdb__lane_put(lane);
    return status;
}

/* ---- taking over -------------------------------------------------------------------------- */

static bool leads_to_file(const sdb_db *db, const char *path)
{
    return path && sdb__io_is_same_file(db->file, path);
}

/*
 * An owner keeps its file under any name, so a handle that has only deferred becoming one does too.
 * A deleted file can be read, but has no place for a log. SDB_END: the file cannot be opened so.
 */
static sdb_status open_moved_engine(struct guest *guest)
{
    const sdb_db *db = guest->db;
    char link[32], *path;
    struct stat about;

    (void)snprintf(link, sizeof link, OS_FD_PATH, guest->member.fd);
    if (!OS_IS_LINUX_PLATFORM || !db->host || !db->host->may_own || stat(link, &about) != 0)
        return SDB_END;
    if (!about.st_nlink)
        return db->host->is_lazy && !guest->member.board ? sdb__guest_open_engine(guest, link)
                                                         : SDB_END;
    TRY(sdb__io_resolve(db->io, db->allocator, link, IO_RESOLVE_LINK, &path));
    sdb__mem_free(db->allocator, guest->owner_path);
    guest->owner_path = path;
    return sdb__guest_open_engine(guest, path);
}

/* SDB_EXISTS if another process was first. */
static sdb_status open_engine(struct guest *guest)
{
    const sdb_db *db = guest->db;
    const char *path = leads_to_file(db, guest->owner_path) ? guest->owner_path : db->real_path;
    const sdb_status status =
        leads_to_file(db, path) ? sdb__guest_open_engine(guest, path) : open_moved_engine(guest);

    if (status != SDB_END) return status;
    return FAIL(SDB_IO, "%s was renamed or deleted, and the process that owned it has gone: close "
                "the database and open it again", db->path);
}

static sdb_status join_engine(struct guest *guest)
{
    struct host *host = guest->hosted->host;
    const bool is_reader = guest->db->readonly || host->is_reader;
    struct link link = {.pid = getpid()};
    struct session *session;

    TRY(new_ticket(guest, &link.ticket));
    (void)pthread_mutex_lock(&host->mutex);
    session = sdb__session_new(host, !is_reader);
    if (session)
        sdb__session_identify(session, &(struct hello){.slot = guest->slot,
                                                       .ticket = link.ticket->id,
                                                       .member = guest->member.id});
    (void)pthread_mutex_unlock(&host->mutex);
    if (!session) {
        sdb__ticket_drop(guest, link.ticket);
        return SDB_NOMEM;
    }
    session->is_local = true;
    link.ticket->local = session;
    link.ticket->is_reader = is_reader;
    if (is_reader && !guest->db->readonly && !host->held_bytes) sdb__guest_begin_bypass(guest);
    (void)start_epoch(guest, &link);
    return SDB_OK;
}

sdb_status sdb__guest_host_itself(struct guest *guest)
{
    TRY(open_engine(guest));
    return join_engine(guest);
}

static sdb_status reconnect(struct guest *guest)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + sdb__guest_timeout(guest) * SDB_MS_NS;
    uint64_t pause_ns = PAUSE_FIRST_NS;
    struct welcome welcome;
    unsigned lost = 0;

    leave_session(guest);
    while (!guest->hosted) {
        TRY(sdb__guest_check_history(guest));
        sdb__guest_note_history(guest);
        sdb_status status = sdb__guest_find_owner(guest, &welcome);

        if (status != SDB_END) return status;
        status = open_engine(guest);
        if (status == SDB_EXISTS && ++lost == TAKEOVERS_MAX)
            return FAIL(SDB_BUSY, "%s: its owner has changed %d times during one call",
                        guest->db->path, TAKEOVERS_MAX);
        if (status == SDB_BUSY && sdb__clock_now_ns() < deadline_ns)
            pause_longer(&pause_ns); /* a handle that does not share has come in between */
        else if (status != SDB_OK && status != SDB_EXISTS)
            return status == SDB_NOTFOUND ? SDB_IO : status;
    }
    sdb__cache_resize(guest->hosted, guest->db->cache_requests.bytes);
    sdb__mmap_follow(guest->hosted, guest->db);
    return join_engine(guest);
}

void sdb__guest_visit_engine(sdb_db *db, void (*visit)(sdb_db *engine, const sdb_db *db))
{
    struct guest *guest = db->guest;

    (void)pthread_mutex_lock(&guest->connect_mutex);
    if (guest->hosted) visit(guest->hosted, db);
    (void)pthread_mutex_unlock(&guest->connect_mutex);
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
