/* SPDX-License-Identifier: Apache-2.0 */
/*
 * range_stream.c: follows the change stream.
 *
 * It has no gap, and the changes of each commit turn a version of the model into the next one.
 * What it reports is durable, but may not be visible yet.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/range_model.h"

enum { WAIT_MS = 200 };

struct streamed_change {
    sdb_change_kind kind;
    unsigned first, end;
    uint32_t id, size;
};

struct follower {
    struct range_model *model;
    struct client *client;
    uint64_t last_commit;
    const struct version *last[RANGES_MAX];
    struct version *version; /* that the current commit names, or NULL */
    uint64_t ranges;         /* a bit for each that it changes */
    struct streamed_change *changes;
    size_t count, capacity;
};

static void record_change(struct follower *f, const sdb_change *change)
{
    struct streamed_change c = {change->kind, .id = value_id(change->value),
                                .size = (uint32_t)change->value.size};
    unsigned range;

    if (change->kind == SDB_CHANGE_KEYSPACE_LOAD) memset(f->last, 0, sizeof f->last);
    if (strncmp(change->keyspace_name, "ranges", 6) != 0 || !change->key.size ||
        change->kind == SDB_CHANGE_KEYSPACE_LOAD || change->kind == SDB_CHANGE_KEYSPACE_MAKE)
        return;
    range_key_parse(f->model, change->key, &range, &c.first);
    f->ranges |= UINT64_C(1) << range;
    if (c.first == HEAD_KEY) {
        f->version = version_of_head(f->model, f->client, range, &change->value);
        return;
    }
    c.end = c.first + 1;
    if (change->kind == SDB_CHANGE_DEL_RANGE)
        range_key_parse(f->model, change->value, &range, &c.end);
    if (f->count == f->capacity) {
        f->capacity = 2 * f->capacity + 64;
        f->changes = memcpy(sim_allocate(f->capacity * sizeof c), f->changes ? f->changes : &c,
                            f->count * sizeof c);
    }
    f->changes[f->count++] = c;
}

/* It compares sizes and ids. A key that ever had an expiry in the commit may be told as deleted. */
static void compare_with_model(const struct follower *f)
{
    const struct version *version = f->version;
    const size_t bytes = f->model->key_count * sizeof(struct entry);
    struct entry *entries = memcpy(sim_allocate(bytes), version->parent->entries, bytes);

    for (const struct streamed_change *c = f->changes; c < f->changes + f->count; c++) {
        /* A merge follows an expiring value only if that has expired. */
        if (entries[c->first].expiry_ms && c->first < c->end) entries[c->first].size = 0;
        if (c->kind == SDB_CHANGE_PUT)
            entries[c->first] = (struct entry){c->size < 4 ? 0 : c->id, c->size, 0};
        else if (c->kind == SDB_CHANGE_MERGE)
            entries[c->first] = (struct entry){0, entries[c->first].size + c->size - 1, 0};
        else
            memset(&entries[c->first], 0, (c->end - c->first) * sizeof *entries);
    }
    for (unsigned i = 0; i < f->model->key_count; i++) {
        const struct entry got = entries[i], expected = version->entries[i];
        /* An installed snapshot omits a value with the same bytes, which may lack the id. */
        const bool may_be_omitted = reads_may_lag && got.size < sizeof got.id && expected.id;

        if ((got.size == expected.size && (!got.id || got.id == expected.id || may_be_omitted)) ||
            (got.expiry_ms && got.expiry_ms <= sim_unix_ms() && !expected.id) ||
            (expected.expiry_ms && expected.expiry_ms <= sim_unix_ms()))
            continue;
        sim_fail(
            "%s: the change stream gives key %u in range %u value %u of %u bytes, not %u of %u",
            f->client->name, i, version->range, got.id, got.size, expected.id, expected.size);
    }
}

/* A follower may install a snapshot, which skips versions of any ranges in one commit. */
static bool may_be_install(const struct follower *f)
{
    const struct version *version = f->version, *last = version ? f->last[version->range] : NULL;

    if (!reads_may_lag || !f->ranges) return false;
    return !last || f->ranges != UINT64_C(1) << version->range ||
           last->number + 1 < version->number;
}

static void end_commit(struct follower *f, uint64_t commit)
{
    struct version *version = f->version;

    if (f->last_commit && commit != f->last_commit + 1)
        sim_fail("%s: commit %" PRIu64 " follows %" PRIu64 " in the change stream", f->client->name,
                 commit, f->last_commit);
    f->last_commit = commit;
    if (may_be_install(f)) {
        for (unsigned i = 0; i < RANGES_MAX; i++)
            if (f->ranges >> i & 1) f->last[i] = version && version->range == i ? version : NULL;
        return;
    }
    if (!version) return;
    const struct version *last = f->last[version->range];

    if (last && last != version && last != version->parent)
        sim_fail("%s: version %u of range %u follows %u in the change stream", f->client->name,
                 version->number, version->range, last->number);
    /* A commit of the head key alone may be a writer that resolves its doubts. */
    if (f->count && !version->is_load) compare_with_model(f);
    f->last[version->range] = version;
    version->is_durable = true;
    sim_count("streamed commits");
}

static void follow_stream(struct worker *worker)
{
    struct follower f = {worker->model, .client = worker->client};
    sdb_status status = SDB_OK;
    sdb_changes *changes;
    sdb_committed part;

    if (!SUCCEEDS(f.client,
                  sdb_changes_open(f.client->db, 0, sim_scale(64 << 10, 64 << 20), &changes))) {
        client_sleep(f.client, 100 * SIM_MS);
        return;
    }
    for (; client_goes_on(f.client) && (status == SDB_OK || status == SDB_TIMEOUT);
         sim_progress()) {
        status = sdb_changes_next_part(changes, WAIT_MS, &part);
        if (status == SDB_TIMEOUT || judge(f.client, "sdb_changes_next_part", status) != SDB_OK)
            continue;
        if (part.first) f.count = f.ranges = 0;
        if (part.first) f.version = NULL;
        for (size_t i = 0; i < part.count; i++) record_change(&f, &part.changes[i]);
        if (part.last) end_commit(&f, part.commit);
        if (sim_one_in(50)) client_sleep(f.client, sim_scale(SIM_MS, SIM_SECOND));
    }
    sdb_changes_close(changes);
}

static bool has_log(void)
{
    return !world->skips_log;
}

const struct activity change_streams = {"streams", 0, 1, .needs_writable = true,
                                        .is_chosen = has_log,
                                        .shares_with = &range_writers, .step = follow_stream};
