/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_bypass.c: a writing guest whose owner is stopped, and cannot be deposed.
 *
 * The guest *bypasses* that owner: it opens a reader's engine, as a read-only guest would. A probe
 * waits in the owner's socket, and the bypass ends when that is answered or the owner has gone.
 *
 * If the owner has a role in replication, that engine serves write transactions as readers, and
 * refuses whatever would change the file. Otherwise the owner is inside a call, such as a commit,
 * and writers wait for it until their timeout.
 */
#include <assert.h>
#include <errno.h>
#include <poll.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/takeover.h"
#include "index/kv/share/share_guest.h"

bool sdb__guest_must_bypass(const struct guest *guest)
{
    struct address owner;

    return !guest->db->readonly && guest->member.silent_token &&
           sdb__board_find_owner(&guest->member, guest->member.fd, &owner) &&
           owner.token == guest->member.silent_token;
}

/* Under connect_mutex. */
static bool owner_is_back(struct guest *guest, bool may_depose)
{
    struct link link = {.uses_socket_file = true};
    struct pollfd input;

    if (!sdb__board_find_owner(&guest->member, guest->member.fd, &link.address) ||
        link.address.token != guest->hosted->host->ignored_token)
        return true;
    if (guest->probe.fd < 0) sdb__guest_probe(guest, &link, &guest->probe);
    input = (struct pollfd){guest->probe.fd, POLLIN, 0};
    if (link.pid) guest->silent_pid = link.pid;
    /* It may have run just long enough to leave its call. */
    return poll(&input, 1, 0) > 0 ||
           (may_depose && sdb__board_depose(&guest->member, &link.address));
}

void sdb__guest_begin_bypass(struct guest *guest)
{
    assert(guest->hosted->host->is_reader && guest->probe.fd < 0);
    guest->is_bypassing = true;
    (void)owner_is_back(guest, false); /* which sends the probe */
}

void sdb__guest_end_bypass(struct guest *guest)
{
    if (!guest->is_bypassing) return;
    guest->is_bypassing = false;
    guest->member.silent_token = 0;
    sdb__rendezvous_close(&guest->probe);
}

bool sdb__guest_retry_owner(struct guest *guest, bool may_depose)
{
    bool is_over;

    (void)pthread_mutex_lock(&guest->connect_mutex);
    is_over = !guest->is_bypassing || !guest->is_connected;
    if (!is_over && owner_is_back(guest, may_depose)) {
        sdb__guest_disconnect(guest, guest->epoch);
        is_over = true;
    }
    (void)pthread_mutex_unlock(&guest->connect_mutex);
    return is_over;
}

static sdb_status fail_owner_stopped(const struct guest *guest)
{
    if (!guest->member.silent_has_role) return sdb__guest_fail_timeout(guest, guest->silent_pid);
    (void)FAIL(SDB_BUSY, "%s can only be read: the process that owns it is stopped, and no other "
               "can take its role in replication; continue or end that process", guest->db->path);
    return sdb__status_system(ETIMEDOUT, SDB_BUSY);
}

/* Beside an owner with a role, a writer waits only in case that has just continued. */
static unsigned writer_wait_ms(const struct guest *guest)
{
    return guest->member.silent_has_role ? CHANNEL_SLICE_MS : sdb__guest_timeout(guest);
}

static sdb_status await_owner(struct guest *guest, unsigned wait_ms)
{
    enum { PAUSE_MS = 5 };

    for (uint64_t ms = 0; !sdb__guest_retry_owner(guest, ms >= CHANNEL_SLICE_MS); ms += PAUSE_MS) {
        if (ms >= wait_ms) return fail_owner_stopped(guest);
        sdb__clock_sleep_ns(PAUSE_MS * SDB_MS_NS);
    }
    return SDB_OK;
}

sdb_status sdb__share_admit_writer(sdb_db *db)
{
    struct guest *guest = db->guest;

    return guest && guest->is_bypassing ? await_owner(guest, writer_wait_ms(guest)) : SDB_OK;
}

bool sdb__txn_bypasses_owner(const sdb_txn *txn)
{
    return txn->remote.ticket && txn->remote.ticket->is_reader;
}

/* Only the owner knows the outcome of a commit that it had accepted, so that is waited for. */
static unsigned bypass_wait_ms(const struct call *call)
{
    switch (*call->out->buffer.data) {
    case REQUEST_RECEIPT: return sdb__guest_timeout(call->guest);
    case REQUEST_NUMBER: return 0;
    default: return writer_wait_ms(call->guest);
    }
}

sdb_status sdb__call_refused_in_bypass(struct call *call)
{
    struct guest *guest = call->guest;
    const sdb_status status = await_owner(guest, bypass_wait_ms(call));

    call->has_reply = false; /* so its transaction is still open */
    call->is_lost = status == SDB_OK && !call->txn;
    TRY(status);
    return FAIL(SDB_CONFLICT, "the process that owns %s was stopped during this transaction: "
                "retry it", guest->db->path);
}

bool sdb__guest_has_owner(sdb_db *db)
{
    struct guest *guest = db->guest;
    struct address owner;

    if (pthread_mutex_trylock(&guest->connect_mutex) != 0) return true; /* it is finding one */
    const bool has = guest->hosted ? !guest->hosted->host->is_reader
                                   : sdb__guest_sees_owner(guest, &owner);

    (void)pthread_mutex_unlock(&guest->connect_mutex);
    return has;
}
