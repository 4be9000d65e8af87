/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_collect.c: copies each group, chooses a cut, and reads each log up to it.
 *
 * A commit's time is no earlier than that of any commit that it depends on, so all commits up to
 * one time are a state that a crash could have left. Nothing is locked or paused. The cut takes two
 * rounds of SHARD_MARK. The first finds a time that covers every acknowledged write. The second
 * commits an entry with a later time in each shard group, which shows where its part of the cut
 * ends. The main group needs none: a catalog that a group has used before its mark is applied here.
 */
#include "services/cluster/backup/backup_collect.h"

#include <assert.h>
#include <inttypes.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/unlock.h"
#include "index/kv/replication/replication_time.h"
#include "services/cluster/backup/backup_extension.h"
#include "services/cluster/shard/host_state.h"

enum { POLL_MS = 5, MAX_IDLE_POLLS = 2000, MAX_RESTARTS = 8 };

/* ---- On the loop ---- */

struct main_mark {
    struct node_wait wait;
    struct shard_host *host;
    shard_reply_fn *done;
    void *context;
};

static void after_main_barrier(void *context, sdb_status status)
{
    const struct main_mark mark = *(struct main_mark *)context;
    struct shard_host *host = mark.host;
    sdb_replication_info info = {.size = sizeof info};
    struct shard_message reply = {0};

    if (status == SDB_OK) status = sdb__shard_check_catalog(host);
    sdb__mem_free(host->allocator, context);
    if (status == SDB_OK && sdb__shard_is_inherited(host->catalog, host->options.main_node))
        status = FAIL(SDB_BUSY, "the first node has not yet taken over the shard groups");
    if (status == SDB_OK) {
        sdb_replication_stat(sdb_replication_of(host->main->db), &info);
        reply.keyspace = host->catalog->group_count;
        reply.version = sdb__node_status(host->options.main_node)->cluster_id;
        reply.number = info.applied.index;
        reply.txn.random = sdb__shard_advance_clock(host, info.time_ms);
    } else {
        reply = sdb__shard_failure(status == SDB_TIMEOUT ? SDB_BUSY : status);
    }
    mark.done(mark.context, &reply);
}

static sdb_status ask_main(struct shard_host *host, const struct shard_message *request,
                           shard_reply_fn *done, void *context)
{
    struct text_writer ops = {.allocator = host->allocator};
    struct main_mark *mark;

    if (request->type != SHARD_MARK) {
        const struct shard_message reply =
            sdb__group_export(host->options.main_node, request, &ops);

        done(context, &reply);
        writer_done(&ops);
        return SDB_OK;
    }
    mark = sdb__mem_alloc(host->allocator, sizeof *mark);
    if (!mark) return SDB_NOMEM;
    *mark = (struct main_mark){{.done = after_main_barrier, .context = mark}, host, done, context};
    sdb__node_read_barrier(host->options.main_node, &mark->wait);
    return SDB_OK;
}

void sdb__backup_ask(struct shard_host *host, const struct shard_message *request,
                     shard_reply_fn *done, void *context)
{
    const struct node_status *main = sdb__node_status(host->options.main_node);
    sdb_status status;

    if (request->type == SHARD_MARK) (void)sdb__shard_advance_clock(host, request->txn.time);
    if (host->is_stopped || main->role != NODE_LEADER)
        status = FAIL(SDB_BUSY, "the leader of the cluster has changed; try again");
    else if (request->group)
        status = sdb__shard_call(host, *request, host_deadline_ns(host), done, context);
    else
        status = ask_main(host, request, done, context);
    if (status != SDB_OK) {
        const struct shard_message failure = sdb__shard_failure(status);

        done(context, &failure);
    }
}

/* ---- Requests ---- */

static sdb_status ask_group(struct backup_collector *c, struct shard_message request)
{
    request.txn.random = c->id;
    TRY(c->pause(c->context, 0));
    return c->ask(c->context, &request, &c->answer);
}

/* Appends the values of the answer's operations. */
static sdb_status join_pieces(struct backup_collector *c)
{
    struct field_reader in = {.rest = written_bytes(&c->answer.data)};
    struct shard_op piece;

    while (sdb__shard_read_op(&in, &piece))
        sdb__write_bytes(&c->payload, piece.value.data, piece.value.size);
    return c->payload.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status groups_changed(void)
{
    return FAIL(SDB_CONFLICT, "a shard group has been added or founded again");
}

static sdb_status clocks_differ(uint32_t group)
{
    return FAIL(SDB_CONFLICT, "the clock of group %u is, or was, off by more than %d minutes",
                group,
                REPLICATION_MAX_DRIFT_MS / 60000);
}

/* With `is_first` it adopts the groups, and otherwise checks that they are still the same. */
static sdb_status mark_group(struct backup_collector *c, uint32_t group, bool is_first)
{
    const struct shard_message *reply = &c->answer.reply;

    TRY(ask_group(c, (struct shard_message){.type = SHARD_MARK, .group = group}));
    if (is_first && !group) c->cut.group_count = reply->keyspace;
    if (is_first) c->cut.groups[group].raft_id = reply->version;
    if (c->cut.groups[group].raft_id != reply->version ||
        (!group && c->cut.group_count != reply->keyspace))
        return groups_changed();
    c->marks[group] = reply->number;
    if (c->mark_ms < reply->txn.random) c->mark_ms = reply->txn.random;
    return SDB_OK;
}

static sdb_status mark_groups(struct backup_collector *c, bool is_first)
{
    c->mark_ms = c->cut.time_ms;
    for (uint32_t g = 0; g <= c->cut.group_count; g++) TRY(mark_group(c, g, is_first));
    return SDB_OK;
}

/* The first entry after a shard group's cut is at the latest its mark, which commits alone. */
static bool is_idle(const struct backup_collector *c)
{
    for (uint32_t g = 0; g <= c->cut.group_count; g++)
        if (c->marks[g] >= c->cut.groups[g].next + (g != 0)) return false;
    return true;
}

/* ---- The phases ---- */

static void emit(struct backup_collector *c, struct text_writer *out, enum backup_record_type type)
{
    out->failed |= c->payload.failed;
    sdb__backup_write(&c->writer, out,
                      (struct backup_record){type, c->group, written_bytes(&c->payload)});
}

static void next_group(struct backup_collector *c)
{
    c->copy_id = c->offset = c->restarts = c->idle_polls = 0;
    if (c->group++ < c->cut.group_count) return;
    c->group = 0;
    c->phase++;
}

/* A new leader of the group lacks the copy, so that starts again at offset 0. */
static sdb_status collect_copy(struct backup_collector *c, struct text_writer *out)
{
    const struct shard_message *reply = &c->answer.reply;
    const sdb_status status =
        ask_group(c, (struct shard_message){.type = SHARD_COPY, .group = c->group,
                                            .version = c->copy_id, .number = c->offset});
    size_t head;

    if (status == SDB_NOTFOUND) {
        c->copy_id = c->offset = 0;
        if (++c->restarts < MAX_RESTARTS) return SDB_OK;
        return FAIL(SDB_BUSY, "the leader of group %u has changed %d times during its copy",
                    c->group, MAX_RESTARTS);
    }
    TRY(status);
    if (!reply->version) return c->pause(c->context, POLL_MS);
    c->copy_id = reply->version;
    c->cut.groups[c->group].next = reply->number + 1;
    sdb__shard_write_number(&c->payload, c->offset);
    head = c->payload.buffer.size;
    TRY(join_pieces(c));
    c->offset += c->payload.buffer.size - head;
    if (c->payload.buffer.size > head) emit(c, out, RECORD_COPY);
    else next_group(c);
    return SDB_OK;
}

static sdb_status make_cut(struct backup_collector *c)
{
    if (c->cut.kind == BACKUP_FULL) TRY(mark_groups(c, false));
    c->cut.time_ms = c->mark_ms;
    for (uint32_t g = 1; g <= c->cut.group_count; g++) {
        TRY(ask_group(c, (struct shard_message){.type = SHARD_MARK, .group = g, .number = 1,
                                                .txn.time = c->cut.time_ms + 1}));
        if (c->answer.reply.txn.random <= c->cut.time_ms) return clocks_differ(g);
    }
    const uint64_t acknowledged = c->marks[0];

    TRY(mark_group(c, 0, false)); /* a barrier, after which the catalog is applied here */
    c->main_end = c->marks[0];
    c->marks[0] = acknowledged;
    c->phase++;
    return SDB_OK;
}

static sdb_status ask_log(struct backup_collector *c, uint64_t from)
{
    return ask_group(c, (struct shard_message){.type = SHARD_LOG, .group = c->group, .number = from,
                                               .version = c->cut.groups[c->group].raft_id,
                                               .txn.time = c->cut.time_ms});
}

static sdb_status collect_log(struct backup_collector *c, struct text_writer *out)
{
    const struct shard_message *reply = &c->answer.reply;
    uint64_t *next = &c->cut.groups[c->group].next;
    const sdb_status status = ask_log(c, *next);

    if (status == SDB_NOTFOUND)
        return sdb__status_add(SDB_CONFLICT, "group %u has written more than cluster.retained_log "
                               "allows to keep", c->group);
    TRY(status);
    TRY(join_pieces(c));
    *next = reply->number;
    if (c->payload.buffer.size) emit(c, out, RECORD_LOG);
    c->has_main_commits |= c->payload.buffer.size && !c->group;
    if (c->payload.buffer.size) c->idle_polls = 0;
    if (reply->flags & SHARD_READING)
        return c->payload.buffer.size ? SDB_OK : c->pause(c->context, POLL_MS);
    /* An empty page of the main group ends at a commit, because only whole ones are applied. */
    if (!(reply->flags & SHARD_MORE) ||
        (!c->group && !c->payload.buffer.size && *next > c->main_end)) {
        if (*next <= c->marks[c->group]) return clocks_differ(c->group);
        if (c->cut.kind == BACKUP_FULL) TRY(ask_log(c, 0));
        next_group(c);
        return SDB_OK;
    }
    if (c->payload.buffer.size) return SDB_OK;
    if (++c->idle_polls < MAX_IDLE_POLLS) return c->pause(c->context, POLL_MS);
    return FAIL(SDB_BUSY, "the leader of group %u has not written or read its log", c->group);
}

static sdb_status collect_external(struct backup_collector *c, struct text_writer *out)
{
    const struct external_data *external = backup_external_data();
    sdb_slice key, value;
    sdb_status status = SDB_END;

    TRY(c->pause(c->context, 0));
    if (external && (c->has_main_commits || c->cut.kind == BACKUP_FULL)) {
        if (!c->offset++) TRY(external->list(c->db, c->since_ms, &c->external));
        status = external->next(c->external, &key, &value);
    }
    if (status == SDB_END) c->phase++;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    sdb__shard_write_bytes(&c->payload, key);
    sdb__write_bytes(&c->payload, value.data, value.size);
    emit(c, out, RECORD_EXTERNAL);
    return SDB_OK;
}

/* ---- The stream ---- */

sdb_status sdb__collector_begin(struct backup_collector *c, enum backup_kind kind)
{
    const bool is_first = kind == BACKUP_FULL || !c->cut.time_ms;

    assert(kind == BACKUP_FULL || kind == BACKUP_INCREMENT);
    if (!c->payload.allocator) c->payload.allocator = sdb__db_allocator(c->db);
    c->answer.data.allocator = c->payload.allocator;
    while (!c->id) c->id = sdb__random_seed();
    c->writer = (struct backup_writer){.cipher = sdb__db_cipher(c->db)};
    c->phase = COLLECT_START;
    c->group = 0;
    c->copy_id = c->offset = c->restarts = c->idle_polls = 0;
    c->has_main_commits = false;
    c->cut.kind = kind;
    if (is_first) c->cut.time_ms = 0;
    TRY(mark_groups(c, is_first));
    c->since_ms = kind == BACKUP_FULL ? 0 : is_first ? c->mark_ms : c->cut.time_ms;
    for (uint32_t g = 0; is_first && g <= c->cut.group_count; g++)
        c->cut.groups[g].next = kind == BACKUP_FULL ? 0 : c->marks[g] + 1;
    return !is_first && is_idle(c) ? SDB_END : SDB_OK;
}

static sdb_status run_phase(struct backup_collector *c, struct text_writer *out)
{
    writer_reset(&c->payload);
    switch (c->phase) {
    case COLLECT_START:
        sdb__backup_write_cut(&c->writer, out, RECORD_START, &c->cut);
        c->phase = c->cut.kind == BACKUP_FULL ? COLLECT_COPY : COLLECT_CUT;
        return SDB_OK;
    case COLLECT_COPY: return collect_copy(c, out);
    case COLLECT_CUT: return make_cut(c);
    case COLLECT_LOG: return collect_log(c, out);
    case COLLECT_EXTERNAL: return collect_external(c, out);
    default:
        sdb__backup_write_cut(&c->writer, out, RECORD_END, &c->cut);
        return SDB_END;
    }
}

sdb_status sdb__collector_next(struct backup_collector *c, struct text_writer *out)
{
    const size_t before = out->buffer.size;
    sdb_status status;

    do status = run_phase(c, out);
    while (status == SDB_OK && !out->failed && out->buffer.size == before);
    if (out->failed) return SDB_NOMEM;
    return status > SDB_OK && c->phase != COLLECT_END ? SDB_IO : status;
}

static sdb_status release_group(struct backup_collector *c, uint32_t group)
{
    const struct shard_message request = {.type = SHARD_LOG, .group = group, .txn.random = c->id,
                                          .version = c->cut.groups[group].raft_id};

    return c->ask(c->context, &request, &c->answer);
}

/* An unavailable group costs a timeout, so none is asked after the first that has failed. */
void sdb__collector_abandon(struct backup_collector *c)
{
    const uint32_t last = c->phase == COLLECT_COPY ? c->group : c->cut.group_count;
    const uint32_t failed = c->answer.reply.status == SDB_BUSY ? c->answer.reply.group : 0;
    sdb_status status = SDB_OK;

    if (c->phase == COLLECT_START || c->phase > COLLECT_LOG) return;
    for (uint32_t g = last + 1; status == SDB_OK && g--;)
        if (!g || g != failed) ASIDE(status = release_group(c, g));
}

void sdb__collector_done(struct backup_collector *c)
{
    if (c->external) backup_external_data()->free(c->external);
    c->external = NULL;
    if (!c->payload.allocator) return;
    writer_done(&c->answer.data);
    writer_done(&c->payload);
}
