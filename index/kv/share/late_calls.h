/* SPDX-License-Identifier: Apache-2.0 */
/*
 * late_calls.h: the threads that wait for the owner in place of an event loop (guest_loop.h).
 *
 * Each late call has a thread, as it has in the owner, so none waits behind another. One more, the
 * *connector*, works in rounds: it connects or takes over, reads the catalog, and opens spare
 * channels. It also ends the transactions that could not be ended without waiting.
 */
#ifndef SDB_INDEX_KV_SHARE_LATE_CALLS_H
#define SDB_INDEX_KV_SHARE_LATE_CALLS_H

#include "index/kv/share/late_replies.h"

enum { LATE_CALLS_MAX = 256 };

struct late_calls {
    struct guest_hooks hooks; /* stays first */
    struct guest *guest;
    pthread_mutex_t mutex; /* guards the rest; no lock of the guest is taken under it */
    pthread_cond_t has_work, has_finished;
    struct late_call *pending, *finished;
    _Atomic unsigned count; /* of the pending ones */
    _Atomic unsigned in_a_row; /* late calls since the owner last answered one in time */
    struct late_end *ends;
    struct late_replies replies;
    uint64_t last_id, round_id; /* the second is 0 unless a round is due or running */
    pthread_t connector;
    bool has_connector, is_closing;
    struct {
        sdb_status status; /* SDB_OK after a round that has succeeded */
        int error;
        uint64_t time_ns;
        char message[512];
    } failure;
};

static inline struct late_calls *late_calls_of(const struct guest *guest)
{
    return (struct late_calls *)atomic_load(&guest->hooks);
}

SDB_MUST_USE sdb_status sdb__late_calls_new(struct guest *guest, struct late_calls **out_calls);
/* Ends the session if a call is pending. */
void sdb__late_calls_free(struct late_calls *calls);

/* Moves a late call to a thread, and gives `call` another lane. A failure ends the session. */
SDB_MUST_USE sdb_status sdb__late_calls_start(struct call *call, uint64_t *out_id);
/* Asks for a round of the connector. */
SDB_MUST_USE sdb_status sdb__late_calls_connect(struct late_calls *calls, uint64_t *out_id);
bool sdb__late_calls_is_pending(struct late_calls *calls, uint64_t id);
/* Returns the failure to reach an owner, if there was one at or after this time and it persists. */
SDB_MUST_USE sdb_status sdb__late_calls_failure(struct late_calls *calls, uint64_t since_ns);

/* The id of a pending call with the same request, or 0. */
uint64_t sdb__late_calls_find_same(const struct call *call);
/* Whether the transaction, which may be NULL, has a pending call. It can then make no other. */
bool sdb__late_calls_has_txn(struct late_calls *calls, const sdb_txn *txn);
/* Waits until it has none. */
void sdb__late_calls_await(struct late_calls *calls, const sdb_txn *txn);
/* If it has one, that takes over txn->remote and ends it afterwards. */
bool sdb__late_calls_adopt(struct late_calls *calls, const sdb_txn *txn);
/* The connector takes over txn->remote and ends it. False without memory or a thread. */
bool sdb__late_calls_end(struct late_calls *calls, const sdb_txn *txn);
/* True in the threads of this file. */
bool sdb__late_calls_is_own_thread(void);

/* sdb__late_replies_add and sdb__late_replies_find. */
void sdb__late_calls_keep_reply(const struct call *call, sdb_status status);
bool sdb__late_calls_find_reply(const struct call *call);

/* Takes an idle lane that has a channel, or one that has none. NULL if there is no such lane. */
struct lane *sdb__lane_take_idle(struct guest *guest, bool has_channel);

#endif
