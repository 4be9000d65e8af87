/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_sync.c: `sdb sync A B`, and `sdb sync enable`, `disable` and `status`. */
#include <inttypes.h>
#include <unistd.h>

#include "tools/commands/data.h"
#include "tools/common/encode.h"
#include "tools/common/progress.h"
#include "tools/output/render.h"
#include "tools/commands/replication/multileader/sync_tool.h"
#include "tools/common/tool_feature.h"

#define NOTHING_SYNCED "no keyspace is synced yet; name one: sdb sync A B KEYSPACE"

struct sync_run {
    struct tool *tool;
    struct sync_copy a, b;
    sdb_conflict_policy policy;
    bool as_json;
};

static int read_policy(const struct tool *tool, const struct args *args, sdb_conflict_policy *out)
{
    const char *name = args_value(args, "policy");

    *out = SDB_POLICY_UNSET;
    if (!name || sdb_conflict_policy_parse(name, out) == SDB_OK) return STATUS_DONE;
    return tool_misuse(tool, "%s", sdb_errmsg());
}

static void print_stats(const struct sync_run *run, const char *name,
                        const sdb_multileader_stats *stats)
{
    const char *policy = sdb_conflict_policy_name(stats->policy);
    struct bytebuf text = {0};

    if (run->as_json) {
        encode_json_member(&text, "keyspace", name, strlen(name));
        (void)printf("{%s,\"policy\":\"%s\",\"updated_a\":%" PRIu64 ",\"updated_b\":%" PRIu64
                     ",\"conflicts\":%" PRIu64 ",\"requests\":%" PRIu64 ",\"bytes\":%" PRIu64 "}\n",
                     bytebuf_text(&text), policy, stats->updated_a, stats->updated_b,
                     stats->conflicts, stats->requests, stats->bytes);
    } else {
        encode_shown(&text, name, strlen(name));
        (void)printf("%s (%s): %" PRIu64 " updated in %s, %" PRIu64 " in %s, %" PRIu64
                     " in conflict%s\n", bytebuf_text(&text), policy, stats->updated_a, run->a.name,
                     stats->updated_b, run->b.name, stats->conflicts,
                     stats->conflicts ? "; see 'sdb sync conflicts'" : "");
    }
    bytebuf_done(&text);
    tool_flush_output();
    if (stats->had_no_history && stats->updated_a + stats->updated_b)
        tool_note("a copy had not recorded its edits, so any keys that it deleted are back, and "
                  "values that it changed may be in conflict. Both record them now. To avoid "
                  "this, run 'sdb sync enable' before you copy a file.");
}

static int sync_keyspace(struct sync_run *run, const char *name)
{
    struct progress progress;
    const sdb_multileader_options options = {sizeof options, run->policy, progress_report,
                                             &progress};
    sdb_multileader_stats stats = {.size = sizeof stats};
    sdb_status status;

    progress_begin(&progress, "syncing", PROGRESS_BYTES);
    status = sdb_multileader_sync(&run->a.endpoint, &run->b.endpoint, name, &options, &stats);
    (void)progress_end(&progress);
    if (status != SDB_OK) return sync_result(run->tool, status);
    print_stats(run, name, &stats);
    sync_copy_warn(&run->a, name);
    sync_copy_warn(&run->b, name);
    return STATUS_DONE;
}

/* Walks both lists of names together. A keyspace that fails does not hold up the others. */
static int sync_all(struct sync_run *run)
{
    sdb_synced_keyspace last = {.name = ""};
    int done = STATUS_DONE;

    while (!tool_interrupted()) {
        sdb_synced_keyspace in_a = last, in_b = last;
        sdb_status from_a = sdb_multileader_next(&run->a.endpoint, &in_a), from_b;

        if (sync_result(run->tool, from_a)) return STATUS_FAILED;
        from_b = sdb_multileader_next(&run->b.endpoint, &in_b);
        if (sync_result(run->tool, from_b)) return STATUS_FAILED;
        if (from_a == SDB_END && from_b == SDB_END)
            return *last.name ? done : tool_misuse(run->tool, NOTHING_SYNCED);
        last = from_b == SDB_END || (from_a == SDB_OK && strcmp(in_a.name, in_b.name) < 0) ? in_a
                                                                                           : in_b;
        done |= sync_keyspace(run, last.name);
    }
    return STATUS_FAILED;
}

/* A command that is bound to fail should not leave a new file behind. */
static int check_before_creating(struct sync_run *run, const struct args *args)
{
    sdb_synced_keyspace first = {.name = ""};
    sdb_keyspace *keyspace;
    sdb_status status = SDB_OK;

    if (strstr(args->operand[1].text, "://") || access(args->operand[1].text, F_OK) == 0)
        return STATUS_DONE;
    if (args->count == 2)
        status = sdb_multileader_next(&run->a.endpoint, &first);
    else if (run->a.db)
        status = sdb_keyspace_open(run->a.db, args->operand[2].text, SDB_KEYSPACE_MUST_EXIST,
                                   &keyspace);
    return status == SDB_END ? tool_misuse(run->tool, NOTHING_SYNCED)
                             : sync_result(run->tool, status);
}

static int sync_named(struct sync_run *run, const struct args *args)
{
    int done = STATUS_DONE;

    for (size_t i = 2; i < args->count && !tool_interrupted(); i++) {
        const char *name = args->operand[i].text;

        if ((run->a.db && data_check_local(run->tool, run->a.db, name)) ||
            (run->b.db && data_check_local(run->tool, run->b.db, name)))
            done |= STATUS_FAILED;
        else
            done |= sync_keyspace(run, name);
    }
    return done;
}

int cmd_sync(struct tool *tool, const struct args *args)
{
    struct sync_run run = {.tool = tool, .as_json = args_has(args, OPTION_JSON)};
    int done = read_policy(tool, args, &run.policy);

    if (!done && strcmp(args->operand[0].text, args->operand[1].text) == 0)
        done = tool_misuse(tool, "A and B must be different databases");
    if (!done) done = sync_copy_open(tool, args, 0, TOOL_WRITE, &run.a);
    if (!done) done = check_before_creating(&run, args);
    tool->copied_from = args->operand[0].text;
    if (!done) done = sync_copy_open(tool, args, 1, TOOL_MAKE, &run.b);
    if (!done) done = args->count == 2 ? sync_all(&run) : sync_named(&run, args);
    if (!done && args->count == 2) {
        sync_copy_warn(&run.a, NULL);
        sync_copy_warn(&run.b, NULL);
    }
    return sync_copy_close(&run.a, sync_copy_close(&run.b, done));
}

int cmd_sync_enable(struct tool *tool, const struct args *args)
{
    struct sync_copy copy = {0};
    sdb_conflict_policy policy;
    int done = read_policy(tool, args, &policy);

    if (!done) done = sync_copy_open(tool, args, 0, TOOL_MAKE, &copy);
    for (size_t i = 1; !done && i < args->count; i++)
        done = sync_result(tool,
                           sdb_multileader_enable(&copy.endpoint, args->operand[i].text, policy));
    return sync_copy_close(&copy, done);
}

int cmd_sync_disable(struct tool *tool, const struct args *args)
{
    struct sync_copy copy;
    int done = sync_copy_open(tool, args, 0, TOOL_WRITE, &copy);

    if (!done)
        done = sync_result(tool, sdb_multileader_disable(&copy.endpoint, args->operand[1].text));
    return sync_copy_close(&copy, done);
}

int cmd_sync_status(struct tool *tool, const struct args *args)
{
    static const struct render_column columns[] = {
        {"keyspace", false}, {"policy", false}, {"conflicts", true}};
    sdb_synced_keyspace keyspace = {.name = ""};
    struct sync_copy copy;
    struct render render;
    sdb_status status;
    int done = sync_copy_open(tool, args, 0, TOOL_READ, &copy);

    if (done) return sync_copy_close(&copy, done);
    render_begin(&render, args_has(args, OPTION_JSON) ? RENDER_JSON : RENDER_TABLE, columns, 3,
                 NULL, stdout);
    while ((status = sdb_multileader_next(&copy.endpoint, &keyspace)) == SDB_OK) {
        char count[24];

        (void)snprintf(count, sizeof count, "%" PRIu64, keyspace.conflicts);
        done |= !render_row(&render,
                            (sdb_slice[]){sync_cell(keyspace.name),
                                          sync_cell(sdb_conflict_policy_name(keyspace.policy)),
                                          sync_cell(count)});
    }
    done |= !render_end(&render, false);
    return sync_copy_close(&copy, done | sync_result(tool, status));
}

static const struct command sync_subcommands[] = {
    {"sync enable", "DATABASE KEYSPACE...",
     "Record the edits of keyspaces, so that copies can be synced",
     SYNC_ENABLE_DETAILS, ACCEPT_SYNC, 2, ARGS_MAX, cmd_sync_enable},
    {"sync status", "DATABASE",
     "List the synced keyspaces",
     NULL, ACCEPT(JSON) | ACCEPT_SYNC, 1, 1, cmd_sync_status},
    {"sync conflicts", "DATABASE KEYSPACE",
     "List the keys that have siblings",
     SYNC_CONFLICTS_DETAILS, ACCEPT(JSON) | ACCEPT(HEX) | ACCEPT_SYNC, 2, 2, cmd_sync_conflicts},
    {"sync resolve", "DATABASE KEYSPACE KEY [VALUE]",
     "Replace the siblings of a key",
     SYNC_RESOLVE_DETAILS, ACCEPT(DELETE) | ACCEPT(HEX) | ACCEPT_SYNC, 3, 4,
     cmd_sync_resolve},
    {"sync disable", "DATABASE KEYSPACE",
     "Stop recording the edits of a keyspace",
     SYNC_DISABLE_DETAILS, ACCEPT_SYNC, 2, 2, cmd_sync_disable},
    /* The first match wins, so this follows its subcommands. */
    {"sync", "A B [KEYSPACE...]",
     "Reconcile two files or servers that were edited separately",
     SYNC_DETAILS, ACCEPT(JSON) | ACCEPT_SYNC, 2, ARGS_MAX,
     cmd_sync},
    {0},
};

static const struct tool_option sync_tool_options[] = {
    {"policy", "NAME", "for conflicts: siblings (the default), lww or crdt",
     .commands = "sync,sync enable"},
    {"pick", "N", "keep this sibling",
     .commands = "sync resolve"},
    {"token-file-b", "FILE", "token for server B, if it has its own",
     .commands = "sync", .after = OPTION_TOKEN_FILE},
    {0},
};

const struct tool_feature tool_feature_sync = {
    .options = sync_tool_options,
    .commands = sync_subcommands,
    .group = HELP_REPLICATION,
};
