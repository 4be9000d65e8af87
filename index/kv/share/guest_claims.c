/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_claims.c: a guest's claims on keyspaces (txn/claim.c).
 *
 * A claim ends with its owner, so the guest remembers it and takes it again from the next. Like any
 * claim, that fails if the keyspace has changed since the transaction's snapshot.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/share/share_guest.h"

/* The list is in the order of taking, under guest->mutex. */
struct guest_claim {
    struct guest_claim *next;
    const sdb_txn *txn;
    uint32_t keyspace;
    uint64_t savepoint;
};

static sdb_status ask_claim(sdb_txn *txn, enum claim_op op, const struct guest_claim *claim,
                            bool is_renewal)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(txn->db, txn, REQUEST_CLAIM, &call));
    sdb__wire_put(call.out, op);
    sdb__wire_put(call.out, claim->keyspace);
    sdb__wire_put(call.out, claim->savepoint);
    call.is_final = is_renewal;
    status = sdb__call_end(&call, sdb__call_run(&call));
    return is_renewal && call.is_lost ? SDB_END : status;
}

/* False if the transaction has this keyspace already. */
static bool remember_claim(struct guest *guest, struct guest_claim *claim)
{
    struct guest_claim **link = &guest->claims;
    bool is_new;

    (void)pthread_mutex_lock(&guest->mutex);
    while (*link && ((*link)->txn != claim->txn || (*link)->keyspace != claim->keyspace))
        link = &(*link)->next;
    is_new = !*link;
    if (is_new) *link = claim;
    (void)pthread_mutex_unlock(&guest->mutex);
    return is_new;
}

/* txn->claims begins with the newest, so each is put in front of the others. */
sdb_status sdb__guest_adopt_claims(sdb_txn *txn)
{
    struct guest *guest = txn->db->guest;

    txn->remote.has_claims = true;
    while (txn->claims) {
        sdb_keyspace *keyspace = txn->claims;
        struct guest_claim *claim = sdb__mem_alloc(txn->db->allocator, sizeof *claim);

        if (!claim) return SDB_NOMEM;
        (void)pthread_mutex_lock(&guest->mutex);
        *claim = (struct guest_claim){guest->claims, txn, keyspace->tree.id,
                                      keyspace->state->claim.savepoint};
        guest->claims = claim;
        (void)pthread_mutex_unlock(&guest->mutex);
        txn->claims = keyspace->state->claim.next; /* the old engine makes no more commits */
    }
    return SDB_OK;
}

void sdb__guest_forget_claims(const sdb_txn *txn, uint64_t savepoint)
{
    struct guest *guest = txn->db->guest;

    (void)pthread_mutex_lock(&guest->mutex);
    for (struct guest_claim **link = &guest->claims, *claim; (claim = *link) != NULL;) {
        if (claim->txn == txn && claim->savepoint >= savepoint) {
            *link = claim->next;
            sdb__mem_free(txn->db->allocator, claim);
        } else {
            link = &claim->next;
        }
    }
    (void)pthread_mutex_unlock(&guest->mutex);
}

sdb_status sdb__guest_claim(sdb_txn *txn, const sdb_keyspace *keyspace, enum claim_op op,
                            uint64_t savepoint)
{
    const struct guest_claim wanted = {NULL, txn, keyspace ? keyspace->tree.id : 0, savepoint};
    struct guest_claim *claim;
    sdb_status status;

    if (op == CLAIM_RELEASE) sdb__guest_forget_claims(txn, savepoint);
    if (op != CLAIM_TAKE) return ask_claim(txn, op, &wanted, false);
    claim = sdb__mem_alloc(txn->db->allocator, sizeof *claim);
    if (!claim) return SDB_NOMEM;
    *claim = wanted;
    txn->remote.has_claims = true;
    status = ask_claim(txn, op, claim, false);
    if (status != SDB_OK || !remember_claim(txn->db->guest, claim))
        sdb__mem_free(txn->db->allocator, claim);
    return status;
}

sdb_status sdb__guest_renew_claims(sdb_txn *txn)
{
    struct guest *guest = txn->db->guest;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&guest->mutex);
    for (const struct guest_claim *c = guest->claims; c && status == SDB_OK; c = c->next) {
        if (c->txn != txn || MUTANT(lost_claim_ignored)) continue;
        (void)pthread_mutex_unlock(&guest->mutex); /* only this thread removes `c` */
        status = ask_claim(txn, CLAIM_TAKE, c, true);
        (void)pthread_mutex_lock(&guest->mutex);
    }
    (void)pthread_mutex_unlock(&guest->mutex);
    return status;
}
