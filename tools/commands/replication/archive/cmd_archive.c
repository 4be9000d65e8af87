/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_archive.c: `sdb archive list`: what an archive in an object store can restore. */
#include <inttypes.h>

#include "engine/text/timestamp.h"
#include "tools/commands/replication/archive/archive_tool.h"
#include "tools/common/tool_feature.h"

struct listing {
    bool as_json;
    uint64_t count, missing;
};

static void print_json(const sdb_archive_generation *g)
{
    (void)printf("{\"checkpoint\":\"%s\",\"first_commit\":%" PRIu64 ",\"first_ms\":%" PRIu64
                 ",\"last_commit\":%" PRIu64 ",\"last_ms\":%" PRIu64
                 ",\"checkpoint_bytes\":%" PRIu64 ",\"log_objects\":%" PRIu64
                 ",\"log_bytes\":%" PRIu64 ",\"missing_objects\":%" PRIu64
                 ",\"starts_history\":%s}\n",
                 g->checkpoint, g->first_commit, g->first_ms, g->last_commit, g->last_ms,
                 g->checkpoint_bytes, g->log_objects, g->log_bytes, g->missing_objects,
                 g->starts_history ? "true" : "false");
}

static void print_row(const sdb_archive_generation *g, bool is_first)
{
    char from[TIMESTAMP_TEXT_BYTES], to[TIMESTAMP_TEXT_BYTES], commits[48];

    if (is_first)
        (void)printf("%-24s  %-24s  %-19s  %10s  %10s  %7s\n", "from", "to", "commits",
                     "checkpoint", "log", "objects");
    (void)snprintf(commits, sizeof commits, "%" PRIu64 "-%" PRIu64, g->first_commit,
                   g->last_commit);
    (void)printf("%s  %s  %-19s  %10s  %10s  %7" PRIu64,
                 sdb__timestamp_format_ms(g->first_ms, from),
                 sdb__timestamp_format_ms(g->last_ms, to), commits, tool_bytes(g->checkpoint_bytes),
                 tool_bytes(g->log_bytes), g->log_objects);
    if (g->starts_history && !is_first) (void)fputs("  new history", stdout);
    if (g->missing_objects) (void)printf("  %" PRIu64 " missing", g->missing_objects);
    (void)putchar('\n');
}

static int print_generation(void *context, const sdb_archive_generation *generation)
{
    struct listing *listing = context;

    if (listing->as_json)
        print_json(generation);
    else
        print_row(generation, listing->count == 0);
    listing->count++;
    listing->missing += generation->missing_objects;
    return tool_interrupted();
}

static int list_generations(struct tool *tool, const struct args *args)
{
    const char *url = args->operand[0].text;
    struct listing listing = {.as_json = args_has(args, OPTION_JSON)};
    sdb_s3_options s3 = SDB_S3_OPTIONS_INIT;
    sdb_status status;

    s3.is_cancelled = tool_poll_interrupt;
    status = sdb_archive_list(url, &s3, print_generation, &listing);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (listing.missing == 0) return STATUS_DONE;
    return tool_fail(tool, "log objects are missing from %s, and a restore cannot pass them", url);
}

static sdb_status open_with_archive(const struct tool *tool, const char *path,
                                    const sdb_options *options, sdb_db **out_db)
{
    sdb_archive_options archive = tool->archive;
    sdb_archive_status facts = {.size = sizeof facts};
    sdb_options local = *options;
    sdb_status status;

    /* Only `sdb serve` has settings. Other commands do not know what the owner wants to keep. */
    if (!archive.size) archive.retention_ms = UINT64_MAX;
    archive.size = sizeof archive;
    archive.url = options->archive_folder;
    local.archive_folder = NULL;
    if (local.flags & SDB_OPEN_READONLY) return sdb_open(path, &local, out_db);
    status = sdb_archive_open(path, &local, &archive, out_db);
    if (status == SDB_OK && !tool->archive.size) sdb_archive_stat(*out_db, &facts);
    if (facts.has_gap)
        tool_note("sdb: %s was changed without its archive; a new history starts", path);
    return status;
}

static sdb_status restore_from_archive(const char *url, const char *path,
                                       const sdb_restore_options *options,
                                       sdb_restore_result *result)
{
    return sdb_archive_restore(url, NULL, path, options, result);
}

static const struct tool_option archive_tool_options[] = {
    {"follow", NULL, "be a read replica of the S3 archive",
     .commands = "serve"},
    {"take-over", NULL, "become the S3 archive's writer; fence the old one",
     .commands = "serve"},
    {0},
};

const struct tool_feature tool_feature_archive = {
    .options = archive_tool_options,
    .open_archived = open_with_archive,
    .restore_archived = restore_from_archive,
    .list_archived = list_generations,
};
