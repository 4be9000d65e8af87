/* SPDX-License-Identifier: Apache-2.0 */
/*
 * multileader_client.c: the calls of sdb/multileader.h, as requests to endpoints. A local database
 * gets the same requests as a remote one.
 */
#include "engine/base/status.h"
#include "engine/cluster/quorum/reconciler.h"
#include "index/kv/core/above.h"
#include "services/replication/multileader/store/synced_store.h"

/* The requests to one endpoint about one keyspace. */
struct sync_link {
    const sdb_endpoint *endpoint;
    const char *keyspace;
    sdb_multileader_options options;
    struct varint_writer body; /* of the next request */
    struct arena memory;       /* reset for each request */
    struct varint_reader reply;
    uint64_t requests, bytes;
    const struct sync_link *metered; /* whose bytes are the progress */
};

static struct sync_link open_link(const sdb_endpoint *endpoint, const char *keyspace)
{
    const sdb_allocator *allocator =
        endpoint->db ? sdb__db_allocator(endpoint->db) : &sdb__mem_default;

    return (struct sync_link){endpoint, keyspace, .body.allocator = allocator,
                              .memory.allocator = allocator};
}

/* Returns `status`. */
static sdb_status close_link(struct sync_link *link, sdb_status status)
{
    sdb__buffer_done(link->body.allocator, &link->body.bytes);
    sdb__arena_done(&link->memory);
    return status;
}

static sdb_status deliver(struct sync_link *link, sdb_slice request, sdb_slice *out_reply)
{
    const sdb_endpoint *endpoint = link->endpoint;
    sdb_encoded local = {.allocator = link->memory.allocator};
    sdb_status status;

    if (endpoint->db) {
        status = sdb_multileader_serve(endpoint->db, request, &local);
        *out_reply = sdb_encoded_slice(&local);
    } else {
        if (!endpoint->call) return FAIL(SDB_INVALID, "an endpoint needs `db` or `call`");
        status = endpoint->call(endpoint->context, request, out_reply);
    }
    if (status == SDB_END) status = FAIL(SDB_PEER, "the other copy has sent no reply");
    if (status == SDB_OK) status = sdb__slice_keep(&link->memory, out_reply);
    sdb_encoded_done(&local);
    return status;
}

/* Sends and empties link->body, and sets link->reply. */
static sdb_status call(struct sync_link *link, unsigned type)
{
    struct varint_writer writer = {.allocator = link->memory.allocator};
    sdb_slice request;

    TRY(link->body.status);
    if (link->options.progress &&
        link->options.progress(link->options.context, link->metered->bytes, 0))
        return FAIL(SDB_CANCELLED, "the sync was interrupted; run it again to finish it");
    sdb__varint_write(&writer, STORE_FORMAT);
    sdb__varint_write(&writer, type);
    sdb__varint_write(&writer, link->options.policy);
    sdb__varint_write_string(&writer, (sdb_slice){link->keyspace, strlen(link->keyspace)});
    sdb__varint_write_string(&writer, written_bytes(&link->body));
    link->body.bytes.size = 0;
    sdb__arena_reset(&link->memory);
    TRY(sdb__writer_keep(&link->memory, &writer, &request));
    TRY(deliver(link, request, &link->reply.rest));
    link->requests++;
    link->bytes += request.size + link->reply.rest.size;
    return SDB_OK;
}

/* The same for a request whose reply is empty. */
static sdb_status command(struct sync_link *link, unsigned type)
{
    TRY(call(link, type));
    return sdb__message_end(&link->reply);
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

static sdb_status describe(struct sync_link *link, unsigned type, sdb_synced_keyspace *out,
                           bool *out_exists)
{
    struct varint_reader *in = &link->reply;
    sdb_synced_keyspace found = {.name = ""};
    sdb_slice name;

    TRY(call(link, type));
    if (type == SYNC_NEXT && !in->rest.size) return SDB_END;
    name = sdb__varint_read_string(in);
    if (name.size < sizeof found.name) memcpy(found.name, name.data, name.size);
    varint_require(in, type == SYNC_NEXT ? strcmp(found.name, link->keyspace) > 0
                                         : strcmp(found.name, link->keyspace) == 0);
    *out_exists = sdb__varint_read(in, 1);
    found.policy = (sdb_conflict_policy)sdb__varint_read(in, SDB_POLICY_CRDT);
    found.conflicts = sdb__varint_read(in, UINT64_MAX);
    TRY(sdb__message_end(in));
    *out = found;
    return SDB_OK;
}

/* Each reply of a scan is the body of its next request. */
static sdb_status enable_and_scan(struct sync_link *link)
{
    uint64_t phase = SCAN_STAMPS;
    sdb_slice key = {NULL, 0};

    TRY(command(link, SYNC_ENABLE));
    while (phase != SCAN_DONE) {
        const uint64_t position = sdb__digest(key.data, key.size, phase);

        sdb__varint_write(&link->body, phase);
        sdb__varint_write_string(&link->body, key);
        TRY(call(link, SYNC_SCAN));
        phase = sdb__varint_read(&link->reply, phase + 1);
        key = sdb__key_read(&link->reply);
        varint_require(&link->reply, sdb__digest(key.data, key.size, phase) != position);
        TRY(sdb__message_end(&link->reply));
    }
    return SDB_OK;
}

sdb_status sdb_multileader_enable(const sdb_endpoint *endpoint, const char *keyspace,
                                  sdb_conflict_policy policy)
{
    struct sync_link link = open_link(endpoint, keyspace);

    link.options.policy = policy;
    return close_link(&link, enable_and_scan(&link));
}

sdb_status sdb_multileader_disable(const sdb_endpoint *endpoint, const char *keyspace)
{
    struct sync_link link = open_link(endpoint, keyspace);

    return close_link(&link, command(&link, SYNC_DISABLE));
}

/* A keyspace has no policy if enabling it was interrupted. */
sdb_status sdb_multileader_next(const sdb_endpoint *endpoint, sdb_synced_keyspace *keyspace)
{
    struct sync_link link = open_link(endpoint, keyspace->name);
    sdb_status status;
    bool exists;

    do {
        status = describe(&link, SYNC_NEXT, keyspace, &exists);
    } while (status == SDB_OK && !keyspace->policy);
    return close_link(&link, status);
}

/* ---- syncing ------------------------------------------------------------------------------ */

/* A copy whose policy differs refuses the request, before either has changed. */
static sdb_status agree_on_policy(struct sync_link links[2], sdb_multileader_stats *stats)
{
    sdb_synced_keyspace found[2];
    bool exists[2];

    for (int i = 0; i < 2; i++) {
        TRY(describe(&links[i], SYNC_DESCRIBE, &found[i], &exists[i]));
        if (found[i].policy) links[1].options.policy = found[i].policy;
    }
    if (!exists[0] && !exists[1])
        return FAIL(SDB_NOTFOUND, "neither copy has a keyspace \"%s\"", links[0].keyspace);
    stats->policy = links[1].options.policy ? links[1].options.policy : SDB_POLICY_SIBLINGS;
    stats->had_no_history = exists[0] && exists[1] && (!found[0].policy || !found[1].policy);
    links[0].options.policy = links[1].options.policy = stats->policy;
    return SDB_OK;
}

static sdb_status reconcile(struct sync_link links[2], sdb_multileader_stats *stats)
{
    struct reconciler r;
    sdb_status status = sdb__reconciler_init(&r, links[0].memory.allocator);

    while (status == SDB_OK) {
        struct sync_link *link = &links[r.side];

        sdb__varint_write_raw(&link->body, r.request.bytes.data, r.request.bytes.size);
        status = call(link, r.type);
        if (status == SDB_OK) status = sdb__reconciler_step(&r, link->reply.rest);
    }
    stats->updated_a = r.updated[0];
    stats->updated_b = r.updated[1];
    sdb__reconciler_done(&r);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status sync_links(struct sync_link links[2], sdb_multileader_stats *out_stats)
{
    sdb_multileader_stats stats = {.size = sizeof stats};
    sdb_synced_keyspace after;
    bool exists;

    TRY(agree_on_policy(links, &stats));
    TRY(enable_and_scan(&links[0]));
    TRY(enable_and_scan(&links[1]));
    TRY(reconcile(links, &stats));
    TRY(describe(&links[0], SYNC_DESCRIBE, &after, &exists));
    stats.conflicts = after.conflicts;
    stats.requests = links[1].requests;
    stats.bytes = links[1].bytes;
    if (out_stats) sdb__mem_give(out_stats, &stats, sizeof stats);
    return SDB_OK;
}

sdb_status sdb_multileader_sync(const sdb_endpoint *a, const sdb_endpoint *b, const char *keyspace,
                                const sdb_multileader_options *options,
                                sdb_multileader_stats *out_stats)
{
    struct sync_link links[2] = {open_link(a, keyspace), open_link(b, keyspace)};

    if ((options && options->size != sizeof *options) ||
        (out_stats && out_stats->size < sizeof out_stats->size))
        return FAIL(SDB_INVALID, "sdb_multileader_sync: `size` is not set");
    if (options) links[0].options = links[1].options = *options;
    links[0].metered = links[1].metered = &links[1];
    return close_link(&links[0], close_link(&links[1], sync_links(links, out_stats)));
}

/* ---- siblings ----------------------------------------------------------------------------- */

static sdb_status visit_conflict(struct version_rules rules, sdb_slice key, sdb_slice encoded,
                                 sdb_conflict_fn fn, void *context)
{
    struct version_set set;
    sdb_siblings siblings;

    TRY(sdb__vset_receive(rules, encoded, &set));
    TRY(sdb__vset_siblings(rules, &set, &siblings));
    TRY(sdb__context_format(rules.arena, key, &set, &siblings.context));
    return siblings.count > 1 ? fn(context, key, &siblings) : SDB_OK;
}

static sdb_status list_conflicts(struct sync_link *link, sdb_slice from, sdb_conflict_fn fn,
                                 void *context)
{
    struct varint_reader *in = &link->reply;
    struct version_rules rules = {.arena = &link->memory};
    uint8_t last[SDB_VERSIONED_KEY_MAX];
    bool is_exclusive = false;

    TRY(sdb__sibling_check(SDB_POLICY_UNSET, from, &(sdb_sibling){.is_deleted = true}, 0));
    for (;;) {
        sdb__varint_write_string(&link->body, from);
        sdb__varint_write(&link->body, is_exclusive);
        TRY(call(link, SYNC_CONFLICTS));
        rules.policy = (sdb_conflict_policy)sdb__varint_read(in, SDB_POLICY_CRDT);
        if (!in->rest.size) return sdb__message_end(in);
        while (in->rest.size) {
            const sdb_slice key = sdb__key_read(in), encoded = sdb__varint_read_string(in);

            varint_require(in, compare_slices(key, from) >= (int)is_exclusive);
            if (in->failed) return sdb__message_end(in);
            TRY(visit_conflict(rules, key, encoded, fn, context));
            from = (sdb_slice){memcpy(last, key.data, key.size), key.size};
            is_exclusive = true;
        }
    }
}

sdb_status sdb_multileader_conflicts(const sdb_endpoint *endpoint, const char *keyspace,
                                     sdb_slice from, sdb_conflict_fn fn, void *context)
{
    struct sync_link link = open_link(endpoint, keyspace);

    return close_link(&link, list_conflicts(&link, from, fn, context));
}

sdb_status sdb_multileader_resolve(const sdb_endpoint *endpoint, const char *keyspace,
                                   sdb_slice key, const char *context, const sdb_sibling *choice)
{
    struct sync_link link = open_link(endpoint, keyspace);
    sdb_sibling content = *choice;

    if (context && !*context) return FAIL(SDB_INVALID, "the context is empty");
    TRY(sdb__sibling_check(SDB_POLICY_UNSET, key, choice, SDB_MULTILEADER_VALUE_MAX));
    content.timestamp = 0;
    sdb__varint_write_string(&link.body, key);
    sdb__varint_write_string(&link.body, (sdb_slice){context, context ? strlen(context) : 0});
    sdb__sibling_write(&link.body, &content);
    return close_link(&link, command(&link, SYNC_RESOLVE));
}
