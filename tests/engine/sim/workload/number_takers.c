/* SPDX-License-Identifier: Apache-2.0 */
/*
 * number_takers.c: takes numbers from a sequence, and adds them to a set and a maximum by merges.
 *
 * A number is never in two commits that both survive, so the set has as many members as there were
 * commits. Some transactions take the write lock first.
 */
#include <endian.h>
#include <inttypes.h>
#include <sdb/sequence.h>
#include <sdb/share.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"

struct member {
    uint32_t size;
    uint8_t number[8]; /* big-endian */
};

struct addition {
    sdb_keyspace *keyspace;
    struct member member;
};

static sdb_status add_number(sdb_txn *txn, void *context)
{
    const struct addition *a = context;
    const uint64_t one = 1;
    sdb_status status = sdb_merge(txn, a->keyspace, SDB_MERGE_UNION, slice_of("set", 3),
                                  slice_of(&a->member, sizeof a->member));

    if (status == SDB_OK)
        status = sdb_merge(txn, a->keyspace, SDB_MERGE_MAX, slice_of("max", 3),
                           slice_of(a->member.number, sizeof a->member.number));
    if (status != SDB_OK) return status;
    return sdb_merge(txn, a->keyspace, SDB_MERGE_ADD, slice_of("sum", 3),
                     slice_of(&one, sizeof one));
}

static void take_numbers(struct worker *worker)
{
    struct client *client = worker->client;
    struct addition a = {find_keyspace(client, "numbers"), .member.size = sizeof a.member.number};
    sdb_sequence *sequence;
    uint64_t number;

    if (!a.keyspace ||
        !SUCCEEDS(client, sdb_sequence_open(a.keyspace, slice_of("next", 4), 3, &sequence)))
        return;
    for (uint64_t left = sim_scale(1, 4); left; left--) {
        if (!SUCCEEDS(client, sdb_sequence_next(sequence, &number))) break;
        number = htobe64(number);
        memcpy(a.member.number, &number, sizeof number);
        const bool has_lock = sim_one_in(2) && SUCCEEDS(client, sdb_share_lock(client->db, 200));

        (void)SUCCEEDS(client, sdb_txn_run(client->db, SDB_TXN_WRITE, add_number, &a, 500));
        if (has_lock) sdb_share_unlock(client->db);
    }
    sdb_sequence_close(sequence);
}

/* Gets the size of a value, and its last 8 bytes. Both are 0 if there is none. */
static bool read_tail(struct client *client, sdb_txn *txn, const char *key, size_t *out_size,
                      uint64_t *out_tail)
{
    sdb_keyspace *numbers = find_keyspace(client, "numbers");
    sdb_slice value;
    const sdb_status status =
        numbers ? CALL(client, sdb_get(txn, numbers, slice_of(key, strlen(key)), &value)) : SDB_IO;

    *out_tail = *out_size = status == SDB_OK ? value.size : 0;
    if (*out_size >= sizeof *out_tail)
        memcpy(out_tail, (const char *)value.data + value.size - sizeof *out_tail,
               sizeof *out_tail);
    return status >= 0;
}

static bool verify_numbers(void *model, struct client *client, uint64_t moment)
{
    uint64_t commits, max, last_member;
    size_t size;
    sdb_txn *txn;
    bool is_ok;

    (void)model;
    (void)moment;
    if (!SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return false;
    is_ok = read_tail(client, txn, "sum", &size, &commits) &&
            read_tail(client, txn, "max", &size, &max) &&
            read_tail(client, txn, "set", &size, &last_member);
    sdb_txn_abort(txn);
    if (is_ok && (size != commits * sizeof(struct member) || max != last_member))
        sim_fail("%s: %" PRIu64 " commits have added %zu numbers up to %" PRIu64
                 ", with the maximum %" PRIu64, client->name, commits, size / sizeof(struct member),
                 be64toh(last_member), be64toh(max));
    return is_ok;
}

/* The invariant needs no model. */
static void *create_numbers(struct client *client)
{
    create_keyspace(client, "numbers");
    return world;
}

static bool numbers_are_chosen(void)
{
    return sim_flag("sequences", 50);
}

const struct activity number_takers = {
    "number_takers", 0, 1, .writes = true, .needs_writable = true, .is_chosen = numbers_are_chosen,
    .create = create_numbers, .step = take_numbers, .verify = verify_numbers};
