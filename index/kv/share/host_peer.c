/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_peer.c: the thread that serves one channel of a guest.
 *
 * A channel is closed only after its last request has finished. So a guest that sees the end of
 * the connection knows that nothing it has sent can still take effect.
 */
#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/format_level.h"
#include "index/kv/share/key_proof.h"
#include "index/kv/share/share_host.h"

enum { PEERS_MAX = 4096 };
enum { PROOF_MS = 30000 }; /* for a guest to derive its key and answer */
enum { PREPARED_MS = 30000 }; /* that a guest may hold commit_lock while it commits elsewhere */

void sdb__peer_refuse(struct peer *peer, enum welcome_code code, int board_fd)
{
    const uint32_t answer = code;

    (void)sdb__rendezvous_send(peer->channel.socket.fd, &answer, sizeof answer, board_fd);
}

/* ---- the caller --------------------------------------------------------------------------- */

static bool has_gone(struct caller *caller)
{
    return sdb__channel_is_closed(&((struct peer *)caller)->channel);
}

static bool awaits_decision(struct channel *channel)
{
    const struct peer *peer = (struct peer *)((char *)channel - offsetof(struct peer, channel));

    return sdb__clock_now_ns() - peer->prepared_ns < PREPARED_MS * SDB_MS_NS;
}

static bool ask_decision(struct peer *peer)
{
    const uint8_t prepared[REPLY_HEAD] = {[REPLY_STATUS] = STATUS_BIAS,
                                          [REPLY_FLAGS] = REPLY_PREPARED};
    uint8_t decision = 0;
    struct buffer answer = {&decision, 0, sizeof decision};
    enum channel_result result;

    peer->prepared_ns = sdb__clock_now_ns();
    sdb__channel_watch(&peer->channel, awaits_decision);
    result = sdb__channel_send(&peer->channel, prepared, sizeof prepared);
    if (result == CHANNEL_OK)
        result = sdb__channel_receive(&peer->channel, NULL, &answer, sizeof decision);
    sdb__channel_watch(&peer->channel, NULL);
    peer->is_broken = result != CHANNEL_OK;
    return !peer->is_broken && decision == 1;
}

static sdb_status confirm(struct caller *caller, bool prepares)
{
    struct peer *peer = (struct peer *)caller;

    if ((!prepares || ask_decision(peer)) && sdb__channel_accept(&peer->channel)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the commit was withdrawn");
}

/* ---- the session -------------------------------------------------------------------------- */

/* False if the host has closed. Under host->mutex. */
static bool await_host(const struct peer *peer)
{
    struct host *host = peer->host;
    int state;

    while ((state = atomic_load(&host->state)) != HOST_READY && state != HOST_CLOSED &&
           !(state == HOST_DRAINING && peer->hello.kind == HELLO_JOIN))
        (void)pthread_cond_wait(&host->changed, &host->mutex);
    return state != HOST_CLOSED;
}

static enum welcome_code challenge_guest(const struct peer *peer, const struct cipher *cipher)
{
    struct key_transcript transcript = {.inode = peer->host->db->inode};
    struct pollfd input = {peer->channel.socket.fd, POLLIN, 0};
    struct welcome welcome = {.code = WELCOME_CHALLENGE};
    struct descriptor unused = {.fd = -1};
    struct key_answer answer;
    size_t size = sizeof answer;
    bool has_answer;

    sdb__random_fill(transcript.owner_nonce, PROOF_NONCE_BYTES);
    memcpy(welcome.path, transcript.owner_nonce, PROOF_NONCE_BYTES);
    has_answer = !sdb__rendezvous_send(input.fd, &welcome,
                                       offsetof(struct welcome, path) + PROOF_NONCE_BYTES, -1) &&
                 poll(&input, 1, PROOF_MS) > 0 &&
                 !sdb__rendezvous_receive(input.fd, &answer, &size, &unused) &&
                 size == sizeof answer;
    sdb__rendezvous_close(&unused);
    if (!has_answer) return WELCOME_AGAIN;
    memcpy(transcript.guest_nonce, answer.nonce, PROOF_NONCE_BYTES);
    if (!cipher->verify(cipher, CIPHER_GUEST_PROOF, &transcript, sizeof transcript,
                        answer.signature) && !MUTANT(guest_proof_unchecked))
        return WELCOME_DENIED;
    cipher->sign(cipher, CIPHER_OWNER_PROOF, &transcript, sizeof transcript, answer.signature);
    return sdb__rendezvous_send(input.fd, answer.signature, sizeof answer.signature, -1)
               ? WELCOME_AGAIN : WELCOME_OK;
}

/* Under host->mutex, which it releases while a guest proves that it has the key. */
static enum welcome_code find_session(struct peer *peer, struct session **out_session)
{
    const struct hello *hello = &peer->hello;
    struct host *host = peer->host;
    struct session *s;

    if (!await_host(peer)) return WELCOME_AGAIN;
    if (sdb__io_cipher(host->db->file)) {
        enum welcome_code code;

        (void)pthread_mutex_unlock(&host->mutex);
        code = challenge_guest(peer, sdb__io_cipher(host->db->file));
        (void)pthread_mutex_lock(&host->mutex);
        if (code != WELCOME_OK) return code;
        if (!await_host(peer)) return WELCOME_AGAIN;
    }
    for (s = host->sessions; s; s = s->next) {
        if (s->peers && s->slot == hello->slot && s->secret[0] == hello->secret[0] &&
            s->secret[1] == hello->secret[1])
            break;
        /* A commit of the slot's last user could still overwrite a receipt of the next. */
        if (hello->kind == HELLO_OPEN && s->slot && s->slot == hello->slot)
            return WELCOME_SLOT_IN_USE;
        /* A reader can resume its snapshots only once the end of its last session has kept them. */
        if (hello->kind == HELLO_OPEN && !s->slot && hello->member && s->member == hello->member &&
            !s->is_local)
            return WELCOME_AGAIN;
    }
    if (!s != (hello->kind == HELLO_OPEN)) return WELCOME_AGAIN;
    if (!s) {
        s = sdb__session_new(host, hello->slot != 0);
        if (!s) return WELCOME_EXHAUSTED;
        s->slot = (uint32_t)hello->slot;
        sdb__session_identify(s, hello);
        memcpy(s->secret, hello->secret, sizeof s->secret);
    }
    s->peers++;
    *out_session = s;
    return WELCOME_OK;
}

static bool send_welcome(struct peer *peer)
{
    sdb_db *db = peer->host->db;
    struct welcome welcome = {.code = WELCOME_OK, .page_size = sdb__pager_page_size(db->pager),
                              .archives = db->archive != NULL};
    struct descriptor memory;
    int error = sdb__channel_create(&peer->channel, &memory);

    (void)snprintf(welcome.path, sizeof welcome.path, "%s", db->real_path);
    if (error == ENOSYS || error == EPERM || error == EACCES || error == ENOENT || error == EROFS)
        sdb__peer_refuse(peer, WELCOME_NO_SHARED_MEMORY, -1);
    else if (error)
        sdb__peer_refuse(peer, WELCOME_EXHAUSTED, -1);
    else
        error = sdb__rendezvous_send(peer->channel.socket.fd, &welcome,
                                     offsetof(struct welcome, path) + strlen(welcome.path),
                                     memory.fd);
    if (error == EACCES && memory.fd >= 0) sdb__peer_refuse(peer, WELCOME_DENIED, -1);
    if (!error && peer->hello.kind == HELLO_OPEN && peer->hello.slot)
        error = sdb__rendezvous_send(peer->channel.socket.fd, "", 1, peer->host->member->file.fd);
    if (!error && peer->hello.kind == HELLO_OPEN)
        error = sdb__rendezvous_send(peer->channel.socket.fd, "", 1,
                                     sdb__host_cache_fd(peer->host));
    sdb__rendezvous_close(&memory);
    return !error;
}

static void serve_requests(struct peer *peer, struct session *session)
{
    const sdb_allocator *allocator = peer->host->db->allocator;
    const size_t max_size = session->may_write ? MESSAGE_MAX : READER_REQUEST_MAX;
    struct wire_out reply = {.allocator = allocator};
    struct buffer request = {0};

    /* Closing the channel is the one answer to a lack of memory that cannot be misunderstood. */
    while (sdb__channel_receive(&peer->channel, allocator, &request, max_size) == CHANNEL_OK &&
           sdb__host_serve(session, &peer->caller, (struct bytes){request.data, request.size},
                           &reply) &&
           !peer->is_broken && reply.status == SDB_OK &&
           sdb__channel_send(&peer->channel, reply.buffer.data, reply.buffer.size) == CHANNEL_OK) {
        sdb__wire_trim(allocator, &request);
        sdb__wire_trim(allocator, &reply.buffer);
    }
    sdb__buffer_done(allocator, &request);
    sdb__buffer_done(allocator, &reply.buffer);
}

static void *run_peer(void *context)
{
    struct peer *peer = context;
    struct host *host = peer->host;
    struct session *session = NULL;
    enum welcome_code code;
    bool is_last;

    sdb__thread_introduce("sdb-guest", false);
    sdb__worker_mark_engine_thread();
    (void)pthread_mutex_lock(&host->mutex);
    code = find_session(peer, &session);
    (void)pthread_mutex_unlock(&host->mutex);
    /* The owner of an overwritten file resigns, and the guest then opens the file itself. */
    if (code == WELCOME_OK && peer->hello.kind == HELLO_OPEN &&
        sdb__db_check_file(host->db) != SDB_OK)
        code = WELCOME_AGAIN;
    if (code != WELCOME_OK)
        sdb__peer_refuse(peer, code, -1);
    else if (send_welcome(peer))
        serve_requests(peer, session);
    (void)pthread_mutex_lock(&host->mutex);
    is_last = session && --session->peers == 0;
    peer->has_ended = true;
    host->peer_count--;
    (void)pthread_mutex_unlock(&host->mutex);
    if (is_last) sdb__session_end(session);
    sdb__channel_close(&peer->channel);
    atomic_store(&peer->is_joinable, true);
    return NULL;
}

/* ---- coming and going --------------------------------------------------------------------- */

static void join_peer(struct peer *peer)
{
    (void)pthread_join(peer->thread, NULL);
    sdb__mem_free(&sdb__mem_default, peer);
}

static bool is_new_format(uint32_t features)
{
    return sdb__format_level_of(features) > FORMAT_LEVEL_OLDEST;
}

static bool file_has_new_format(sdb_db *db)
{
    struct superblock superblock;

    sdb__pager_pin(db->pager, &superblock);
    sdb__pager_unpin(db->pager);
    return is_new_format(superblock.features);
}

sdb_status sdb__share_check_feature(sdb_db *db, uint32_t feature, bool will_use)
{
    struct host *host = db->host;
    bool has_old_guest = false;

    if (!host || !is_new_format(feature)) return SDB_OK;
    (void)pthread_mutex_lock(&host->mutex);
    for (const struct peer *peer = host->peers; peer; peer = peer->next)
        has_old_guest |= !peer->has_ended && peer->hello.version != PROTOCOL_VERSION;
    host->has_new_format |= will_use && !has_old_guest;
    (void)pthread_mutex_unlock(&host->mutex);
    if (!has_old_guest) return SDB_OK;
    return FAIL(SDB_INVALID, "this needs a new storage format, but a process of the previous "
                "release shares %s: end it, and try again", db->path);
}

/* A guest does not check the file's features. */
enum welcome_code sdb__host_admit(struct host *host, struct peer *peer)
{
    enum welcome_code code = WELCOME_OK;
    const bool is_old = peer->hello.version != PROTOCOL_VERSION;

    if (is_old && file_has_new_format(host->db)) return WELCOME_VERSION;
    peer->host = host;
    peer->caller = (struct caller){has_gone, confirm};
    (void)pthread_mutex_lock(&host->mutex);
    for (struct peer **link = &host->peers, *old; (old = *link) != NULL;) {
        if (atomic_load(&old->is_joinable)) {
            *link = old->next;
            join_peer(old);
        } else {
            link = &old->next;
        }
    }
    if (atomic_load(&host->state) == HOST_CLOSED) {
        code = WELCOME_AGAIN;
    } else if (is_old && host->has_new_format) {
        code = WELCOME_VERSION;
    } else if (host->peer_count >= PEERS_MAX || !sdb__thread_start(&peer->thread, run_peer, peer)) {
        code = WELCOME_EXHAUSTED;
    } else {
        peer->next = host->peers;
        host->peers = peer;
        host->peer_count++;
    }
    (void)pthread_mutex_unlock(&host->mutex);
    return code;
}

void sdb__host_dismiss(struct host *host)
{
    struct peer *peers;

    (void)pthread_mutex_lock(&host->mutex);
    peers = host->peers;
    host->peers = NULL;
    /* Only for reading, so that a reply which is under way still reaches its guest. */
    for (const struct peer *peer = peers; peer; peer = peer->next)
        if (!peer->has_ended) (void)shutdown(peer->channel.socket.fd, SHUT_RD);
    (void)pthread_mutex_unlock(&host->mutex);
    while (peers) {
        struct peer *next = peers->next;

        join_peer(peers);
        peers = next;
    }
}
