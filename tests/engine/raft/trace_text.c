/* SPDX-License-Identifier: Apache-2.0 */
/* trace_text.c: reads the arguments of a trace's commands, and prints states in its notation. */
#include <stdarg.h>
#include <stdlib.h>

#include "tests/engine/raft/trace.h"

bool directive_is(const struct directive *directive, const char *command)
{
    size_t size = strcspn(directive->line, " ");

    return size == strlen(command) && !strncmp(directive->line, command, size);
}

const char *directive_option(const struct directive *directive, const char *key)
{
    size_t size = strlen(key);

    for (const char *at = strchr(directive->line, ' '); at; at = strchr(at + 1, ' '))
        if (!strncmp(at + 1, key, size) && at[1 + size] == '=') return at + size + 2;
    return NULL;
}

bool directive_has(const struct directive *directive, const char *key, const char *value)
{
    const char *text = directive_option(directive, key);

    return text && !strncmp(text, value, strlen(value));
}

uint64_t directive_number(const struct directive *directive, const char *key)
{
    const char *text = directive_option(directive, key);

    return text ? strtoull(text, NULL, 10) : 0;
}

size_t directive_list(const struct directive *directive, const char *key, uint64_t *out_items)
{
    const char *at = directive_option(directive, key);
    size_t count = 0;

    if (!at || directive_has(directive, key, "zero")) return 0;
    do {
        at += strspn(at, "(, ");
        if (*at == 'y') out_items[count++] = RAFT_VOTE_YES;
        else if (*at == 'n') out_items[count++] = RAFT_VOTE_NO;
        else out_items[count++] = strtoull(at, NULL, 10);
        at += strcspn(at, ",) ");
    } while (*at == ',' && count < TRACE_MAX_ITEMS);
    return count;
}

size_t directive_ids(const struct directive *directive, uint64_t *out_ids)
{
    const char *at = directive->line + strcspn(directive->line, " ");
    size_t count = 0;

    for (char *end; count < TRACE_MAX_ITEMS; at = end, count++) {
        out_ids[count] = strtoull(at, &end, 10);
        if (end == at) break;
    }
    return count;
}

/* "u" (update) and id 0 change nothing in etcd. sdb has no such requests, so they are dropped. */
size_t directive_changes(const struct directive *directive, sdb_raft_member *out_changes)
{
    size_t count = 0;

    for (const char *at = directive->input; *at && count < TRACE_MAX_ITEMS;) {
        char *end;
        sdb_raft_member change = {strtoull(at + 1, &end, 10), 0};

        if (*at == 'v') change.roles = SDB_RAFT_VOTER;
        if (*at == 'l') change.roles = SDB_RAFT_LEARNER;
        if (*at != 'u' && change.id) out_changes[count++] = change;
        at = end + strspn(end, " ");
    }
    return count;
}

void trace_add_members(const struct directive *directive, const char *key, unsigned role,
                       sdb_raft_config *config)
{
    uint64_t ids[TRACE_MAX_ITEMS];
    size_t count = directive_list(directive, key, ids);

    for (size_t i = 0; i < count && config->count < SDB_RAFT_MAX_MEMBERS; i++) {
        size_t at = sdb__raft_config_find(config, ids[i]);

        if (at == config->count) {
            for (config->count++; at && config->members[at - 1].id > ids[i]; at--)
                config->members[at] = config->members[at - 1];
            config->members[at] = (sdb_raft_member){ids[i], 0};
        }
        config->members[at].roles |= role;
    }
}

void put_fmt(FILE *out, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (vfprintf(out, format, arguments) < 0) abort();
    va_end(arguments);
}

/* The sets into which a trace divides the members. */
enum member_set { VOTERS, OUTGOING, LEARNERS, LEARNERS_NEXT };

static bool is_in_set(unsigned roles, enum member_set set)
{
    if (set == VOTERS) return roles & SDB_RAFT_VOTER;
    if (set == OUTGOING) return roles & SDB_RAFT_OUTGOING;
    return roles == (set == LEARNERS ? SDB_RAFT_LEARNER : SDB_RAFT_LEARNER | SDB_RAFT_OUTGOING);
}

/* Prints nothing for an empty set, unless `always`. */
static void print_set(FILE *out, const sdb_raft_config *config, enum member_set set,
                      const char *before, const char *after, bool always)
{
    size_t count = 0;

    for (size_t i = 0; i < config->count; i++)
        if (is_in_set(config->members[i].roles, set))
            put_fmt(out, "%s%" PRIu64, count++ ? " " : before, config->members[i].id);
    if (count || always) put_fmt(out, "%s%s", count ? "" : before, after);
}

void trace_print_config(FILE *out, const sdb_raft_config *config)
{
    print_set(out, config, VOTERS, "voters=(", ")", true);
    print_set(out, config, OUTGOING, "&&(", ")", false);
    print_set(out, config, LEARNERS, " learners=(", ")", false);
    print_set(out, config, LEARNERS_NEXT, " learners_next=(", ")", false);
    put_fmt(out, "%s\n", config->auto_leave ? " autoleave" : "");
}

void trace_print_progress(FILE *out, const sdb_raft *raft)
{
    static const char *const flows[] = {"StateProbe", "StateReplicate", "StateSnapshot"};

    for (size_t i = 0; i < raft->config.count; i++) {
        const sdb_raft_member *member = &raft->config.members[i];
        struct raft_peer peer = raft->peers[i];

        if (member->id == raft->id)
            peer = (struct raft_peer){.flow = SDB_RAFT_PIPELINING,
                                      .match = raft->log.durable,
                                      .next = raft->log.durable + 1,
                                      .active = true};
        put_fmt(out, "%" PRIu64 ": %s match=%" PRIu64 " next=%" PRIu64, member->id,
                flows[peer.flow], peer.match, peer.next);
        if (member->roles == SDB_RAFT_LEARNER) put_fmt(out, " learner");
        if (peer.paused || peer.flow == SDB_RAFT_SNAPSHOTTING) put_fmt(out, " paused");
        if (peer.flow == SDB_RAFT_SNAPSHOTTING)
            put_fmt(out, " pendingSnap=%" PRIu64, peer.next - 1);
        if (!peer.active) put_fmt(out, " inactive");
        if (peer.inflight_count)
            put_fmt(out, " inflight=%zu%s", peer.inflight_count,
                    sdb__raft_window_is_full(raft, &peer) ? "[full]" : "");
        put_fmt(out, "\n");
    }
}

/* A CONFIG entry holds its result; the text of the request is its context. */
void trace_print_entry(FILE *out, const sdb_raft_entry *entry)
{
    sdb_slice text = entry->data;
    sdb_raft_config config;

    put_fmt(out, "%" PRIu64 "/%" PRIu64 " ", entry->term, entry->index);
    if (entry->type != SDB_RAFT_ENTRY_CONFIG)
        put_fmt(out, "EntryNormal \"%.*s\"", (int)text.size,
                text.size ? (const char *)text.data : "");
    else if (sdb_raft_config_decode(entry->data, &config, &text) == SDB_OK)
        put_fmt(out, "EntryConfChange%s%.*s", text.size ? " " : "", (int)text.size,
                (const char *)text.data);
}

void trace_print_snapshot(FILE *out, const sdb_raft_snapshot *snapshot)
{
    const sdb_raft_config *config = &snapshot->config;

    put_fmt(out, "Index:%" PRIu64 " Term:%" PRIu64, snapshot->index, snapshot->term);
    print_set(out, config, VOTERS, " ConfState:Voters:[", "]", true);
    print_set(out, config, OUTGOING, " VotersOutgoing:[", "]", true);
    print_set(out, config, LEARNERS, " Learners:[", "]", true);
    print_set(out, config, LEARNERS_NEXT, " LearnersNext:[", "]", true);
    put_fmt(out, " AutoLeave:%s\n", config->auto_leave ? "true" : "false");
}

/* The commit index and its term in vote messages are an addition of sdb, and are left out. */
void trace_print_message(FILE *out, const sdb_raft_message *message)
{
    static const char *const names[] = {
        "",     "App",      "AppResp", "Heartbeat",  "HeartbeatResp", "PreVote",      "PreVoteResp",
        "Vote", "VoteResp", "Snap",    "TimeoutNow", "ReadIndex",     "ReadIndexResp"};
    bool is_vote = message->type >= SDB_RAFT_PRE_VOTE && message->type <= SDB_RAFT_VOTE_REPLY;
    const char *separator = message->entry_count > 1 ? "\n" : "";

    put_fmt(out, "%" PRIu64 "->%" PRIu64 " Msg%s Term:%" PRIu64 " Log:%" PRIu64 "/%" PRIu64,
            message->from, message->to, names[message->type], message->term, message->log_term,
            message->index);
    if (message->reject) put_fmt(out, " Rejected (Hint: %" PRIu64 ")", is_vote ? 0 : message->hint);
    if (message->commit && !is_vote) put_fmt(out, " Commit:%" PRIu64, message->commit);
    for (size_t i = 0; i < message->entry_count; i++) {
        put_fmt(out, "%s%s", i ? "" : " Entries:[", separator);
        trace_print_entry(out, &message->entries[i]);
    }
    put_fmt(out, "%s%s\n", separator, message->entry_count ? "]" : "");
    if (message->snapshot) {
        put_fmt(out, "Snapshot: ");
        trace_print_snapshot(out, message->snapshot);
    }
}
