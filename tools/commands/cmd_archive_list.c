/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_archive_list.c: `sdb archive list`: the histories or the commits of an archive folder. */
#include <inttypes.h>

#include "engine/text/timestamp.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/recovery/archive_listing.h"
#include "tools/commands/commands.h"
#include "tools/common/encode.h"
#include "tools/common/tool_feature.h"

enum { SHOWN_ID_BYTES = 4 }; /* of a database id in the table */

static const char *const branch_states[] = {
    [BRANCH_COMPLETE] = "complete", [BRANCH_OPEN] = "open", [BRANCH_DAMAGED] = "damaged",
    [BRANCH_ENCRYPTED] = "encrypted"};

struct folder_output {
    bool as_json, has_header;
    struct bytebuf line;
};

static sdb_status print_folder_line(struct folder_output *out)
{
    bytebuf_add_byte(&out->line, '\n');
    if (out->line.failed) return SDB_NOMEM;
    if (fputs(bytebuf_text(&out->line), stdout) == EOF) tool_output_failed();
    out->line.size = 0;
    out->has_header = true;
    return SDB_OK;
}

static void add_branch_json(struct bytebuf *line, const struct archive_branch *b)
{
    bytebuf_add_format(line, "{\"history\":\"%016" PRIx64 "\",\"database\":\"", b->history);
    encode_hex(line, b->database_id, sizeof b->database_id);
    if (b->parent) bytebuf_add_format(line, "\",\"parent\":\"%016" PRIx64 "\"", b->parent);
    else bytebuf_add_text(line, "\",\"parent\":null");
    bytebuf_add_format(line, ",\"first_commit\":%" PRIu64 ",\"first_ms\":%" PRIu64
                       ",\"last_commit\":%" PRIu64 ",\"last_ms\":%" PRIu64 ",\"state\":\"%s\",",
                       b->first_commit, b->first_ms, b->last_commit, b->last_ms,
                       branch_states[b->state]);
    encode_json_member(line, "host", b->writer.host, strlen(b->writer.host));
    bytebuf_add_byte(line, ',');
    encode_json_member(line, "path", b->writer.path, strlen(b->writer.path));
    bytebuf_add_byte(line, '}');
}

static void add_branch_row(struct bytebuf *line, const struct archive_branch *b)
{
    char from[TIMESTAMP_TEXT_BYTES], to[TIMESTAMP_TEXT_BYTES], commits[48] = "-", parent[17] = "-";

    if (b->parent) (void)snprintf(parent, sizeof parent, "%016" PRIx64, b->parent);
    if (b->first_commit)
        (void)snprintf(commits, sizeof commits, "%" PRIu64 "-%" PRIu64, b->first_commit,
                       b->last_commit);
    bytebuf_add_format(line, "%016" PRIx64 "  %-16s  ", b->history, parent);
    encode_hex(line, b->database_id, SHOWN_ID_BYTES);
    bytebuf_add_format(line, "  %-15s  %-24s  %-24s  %-9s  ", commits,
                       b->first_commit ? sdb__timestamp_format_ms(b->first_ms, from) : "-",
                       b->first_commit ? sdb__timestamp_format_ms(b->last_ms, to) : "-",
                       branch_states[b->state]);
    if (b->writer.host[0]) {
        encode_shown(line, b->writer.host, strlen(b->writer.host));
        bytebuf_add_byte(line, ':');
    }
    if (b->writer.path[0]) encode_shown(line, b->writer.path, strlen(b->writer.path));
    else bytebuf_add_byte(line, '-');
}

static sdb_status print_branch(void *context, const struct archive_branch *branch)
{
    struct folder_output *out = context;

    if (!out->as_json && !out->has_header)
        (void)printf("%-16s  %-16s  %-8s  %-15s  %-24s  %-24s  %-9s  %s\n", "history", "parent",
                     "database", "commits", "from", "to", "state", "writer");
    (out->as_json ? add_branch_json : add_branch_row)(&out->line, branch);
    return print_folder_line(out);
}

static sdb_status print_archived_commit(void *context, uint64_t history,
                                        const struct timeline_commit *commit)
{
    struct folder_output *out = context;
    char time[TIMESTAMP_TEXT_BYTES];

    if (!out->as_json && !out->has_header)
        (void)printf("%-16s  %12s  %-24s  %s\n", "history", "commit", "time", "lsn");
    if (out->as_json)
        bytebuf_add_format(&out->line, "{\"history\":\"%016" PRIx64 "\",\"commit\":%" PRIu64
                           ",\"time_ms\":%" PRIu64 ",\"lsn\":%" PRIu64 "}", history, commit->number,
                           commit->time_ms, commit->lsn);
    else
        bytebuf_add_format(&out->line, "%016" PRIx64 "  %12" PRIu64 "  %s  %" PRIu64, history,
                           commit->number, sdb__timestamp_format_ms(commit->time_ms, time),
                           commit->lsn);
    return print_folder_line(out);
}

static int poll_listing(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return tool_poll_interrupt(context);
}

static int list_object_store(struct tool *tool, const struct args *args)
{
    if (args->count > 1 || args_given(args, "commits"))
        return tool_misuse(tool, "DATABASE and --commits are only for an archive folder");
    EACH_TOOL_WITH(feature, list_archived) return (*feature)->list_archived(tool, args);
    return features_require(tool, "url:", "s3", "an archive in S3");
}

int cmd_archive_list(struct tool *tool, const struct args *args)
{
    struct folder_output out = {.as_json = args_has(args, OPTION_JSON)};
    struct archive_listing listing = {.folder = args->operand[0].text,
                                      .database = args->count > 1 ? args->operand[1].text : NULL,
                                      .key = tool->options.encryption_key,
                                      .progress = poll_listing, .context = &out};

    if (sdb_s3_is_url(listing.folder) || is_folder_url(listing.folder))
        return list_object_store(tool, args);
    if (args_given(args, "commits")) listing.commit = print_archived_commit;
    else listing.branch = print_branch;
    const sdb_status status = sdb__archive_folder_list(&listing);

    bytebuf_done(&out.line);
    tool_flush_output();
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}
