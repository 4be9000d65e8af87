/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_multileader.c: damages the messages of a real sync, or of three leaderless members.
 *
 * Byte 0 selects the protocol and the policy. Patches follow: the number of messages to skip, an
 * offset, the bytes to remove, the size of an insertion, and the insertion. A refused request must
 * commit nothing, and whatever is accepted must leave a store that can be read.
 */
#include <sdb/crdt.h>
#include <sdb/multileader.h>
#include <sdb/quorum.h>
#include <stdlib.h>
#include <string.h>

#define REQUIRE(condition) ((condition) ? (void)0 : abort())

enum { MEMBERS = 3, MESSAGE_MAX = 8192, QUEUE_MAX = 256, PATCH_HEAD = 4 };

struct message {
    unsigned from, to;
    size_t size;
    uint8_t data[MESSAGE_MAX];
};

static struct harness {
    const uint8_t *patch, *end;
    unsigned skipped, sent, received;
    sdb_db *dbs[MEMBERS];
    sdb_keyspace *keyspaces[MEMBERS];
    sdb_quorum *members[MEMBERS];
    sdb_encoded values[MEMBERS], reply;
    uint64_t now_ms;
} h;

static struct message queue[QUEUE_MAX], last_context;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_slice damage(sdb_slice bytes, struct message *m)
{
    m->size = bytes.size < MESSAGE_MAX / 2 ? bytes.size : MESSAGE_MAX / 2;
    if (m->size) memcpy(m->data, bytes.data, m->size);
    while (h.end - h.patch >= PATCH_HEAD && h.end - h.patch >= PATCH_HEAD + h.patch[3] &&
           m->size + h.patch[3] < MESSAGE_MAX && h.skipped++ >= h.patch[0]) {
        const size_t at = h.patch[1] % (m->size + 1), added = h.patch[3];
        const size_t removed = h.patch[2] < m->size - at ? h.patch[2] : m->size - at;

        memmove(m->data + at + added, m->data + at + removed, m->size - at - removed);
        memcpy(m->data + at, h.patch + PATCH_HEAD, added);
        m->size += added - removed;
        h.patch += PATCH_HEAD + added;
        h.skipped = 0;
    }
    m->data[m->size] = 0;
    return (sdb_slice){m->data, m->size};
}

static uint64_t commit_count(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    REQUIRE(sdb_stat(db, &stats) == SDB_OK);
    return stats.commits;
}

static sdb_status call(void *db, sdb_slice request, sdb_slice *out_reply)
{
    const uint64_t before = commit_count(db);
    const sdb_status status = sdb_multileader_serve(db, damage(request, queue), &h.reply);

    REQUIRE(status == SDB_OK || (status != SDB_CORRUPT && commit_count(db) == before));
    *out_reply = damage(sdb_encoded_slice(&h.reply), queue);
    return status;
}

static sdb_status resolve(void *endpoint, sdb_slice key, const sdb_siblings *siblings)
{
    return sdb_multileader_resolve(endpoint, "k", key, siblings->context, siblings->items);
}

static void fuzz_sync(sdb_conflict_policy policy)
{
    sdb_endpoint local = {.db = h.dbs[0]}, remote = {.call = call, .context = h.dbs[1]};
    sdb_synced_keyspace listed = {.name = ""};

    for (size_t i = 0; i < 2; i++) {
        REQUIRE(sdb_multileader_enable(&(sdb_endpoint){.db = h.dbs[i]}, "k", policy) == SDB_OK);
        for (size_t size = i; size < i + 2; size++)
            REQUIRE(sdb_put(NULL, h.keyspaces[i], (sdb_slice){"ab", size},
                            sdb_encoded_slice(&h.values[i])) == SDB_OK);
    }
    for (int round = 0; round < 3; round++) {
        REQUIRE(sdb_multileader_sync(&local, &remote, "k", NULL, NULL) != SDB_CORRUPT);
        (void)!sdb_multileader_conflicts(&remote, "k", (sdb_slice){0}, resolve, &remote);
        (void)!sdb_multileader_next(&remote, &listed);
    }
}

static void step(unsigned member, sdb_quorum_event event)
{
    sdb_quorum_output output;
    sdb_status status;
    sdb_txn *txn;

    event.now_ms = event.unix_ms = h.now_ms;
    REQUIRE(sdb_txn_begin(h.dbs[member], SDB_TXN_WRITE, &txn) == SDB_OK);
    status = sdb_quorum_step_txn(h.members[member], txn, h.keyspaces[member], &event, &output);
    REQUIRE(status != SDB_CORRUPT);
    if (status == SDB_OK)
        REQUIRE(sdb_txn_commit(txn) == SDB_OK);
    else
        sdb_txn_abort(txn);
    for (const sdb_quorum_message *m = output.messages; m && h.sent < QUEUE_MAX; m = m->next) {
        queue[h.sent].from = member;
        queue[h.sent].to = m->to;
        (void)damage(m->data, &queue[h.sent++]);
    }
    for (const sdb_quorum_result *result = output.results; result; result = result->next)
        if (result->siblings.context)
            (void)damage((sdb_slice){result->siblings.context, strlen(result->siblings.context)},
                         &last_context);
}

static void fuzz_quorum(sdb_conflict_policy policy)
{
    static const char *const names[MEMBERS] = {"a", "b", "c"};
    static const sdb_quorum_event_type script[] = {SDB_QUORUM_PUT, SDB_QUORUM_PUT, SDB_QUORUM_GET,
                                                   SDB_QUORUM_PUT, SDB_QUORUM_DELETE,
                                                   SDB_QUORUM_GET};

    last_context.data[0] = 0;
    for (unsigned i = 0; i < MEMBERS; i++)
        REQUIRE(sdb_quorum_new(&(sdb_quorum_options){sizeof(sdb_quorum_options), names, MEMBERS, i,
                                                     .policy = policy, .seed = 1,
                                                     .anti_entropy_ms = 2000},
                               &h.members[i]) == SDB_OK);
    for (unsigned i = 0; i < sizeof script / sizeof *script; i++, h.now_ms += 1000) {
        for (unsigned member = 0; member < MEMBERS; member++) step(member, (sdb_quorum_event){0});
        step(i % MEMBERS, (sdb_quorum_event){script[i], .key = {"k", 1},
                                             .data = sdb_encoded_slice(&h.values[i % MEMBERS]),
                                             .context = i == 3 ? (char *)last_context.data : NULL});
        while (h.received < h.sent) {
            const struct message *m = &queue[h.received++];

            if (i < 2 && m->to == 2) continue; /* so that it needs repair */
            step(m->to, (sdb_quorum_event){SDB_QUORUM_MESSAGE, .member = m->from,
                                           .data = {m->data, m->size}});
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                                 .cache_bytes = 1 << 20};

    if (!size) return 0;
    h = (struct harness){.patch = data + 1, .end = data + size};
    for (unsigned i = 0; i < MEMBERS; i++) {
        sdb_crdt *counter;

        REQUIRE(sdb_open(":memory:", &options, &h.dbs[i]) == SDB_OK);
        REQUIRE(sdb_keyspace_open(h.dbs[i], "k", 0, &h.keyspaces[i]) == SDB_OK);
        REQUIRE(sdb_crdt_new(SDB_CRDT_G_COUNTER, i + 1, NULL, &counter) == SDB_OK);
        REQUIRE(sdb_crdt_apply(counter, SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .amount = 1),
                               &h.values[i], NULL) == SDB_OK);
        sdb_crdt_free(counter);
    }
    (data[0] & 1 ? fuzz_quorum : fuzz_sync)(SDB_POLICY_SIBLINGS + data[0] % 3);
    for (unsigned i = 0; i < MEMBERS; i++) {
        sdb_quorum_free(h.members[i]);
        sdb_encoded_done(&h.values[i]);
        REQUIRE(sdb_close(h.dbs[i]) == SDB_OK);
    }
    sdb_encoded_done(&h.reply);
    return 0;
}
