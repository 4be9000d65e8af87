/* SPDX-License-Identifier: Apache-2.0 */
/* archive_settings.c: from the options of `sdb serve` to settings, and from those to the open. */
#include <limits.h>
#include <sdb/server.h>
#include <string.h>
#include <unistd.h>

#include "index/kv/core/log_shipper.h"
#include "tools/commands/replication/archive/archive_tool.h"

static bool is_archive_url(const char *text)
{
    return sdb_s3_is_url(text) || is_folder_url(text);
}

int archive_configure(const struct tool *tool, const struct args *args, sdb_server_config *config)
{
    const char *archive = args_text(args, OPTION_ARCHIVE);
    const bool follows = args_given(args, "follow");
    sdb_status status = SDB_OK;

    if (follows && args_given(args, "take-over"))
        return tool_misuse(tool, "--follow and --take-over exclude each other");
    if (archive && is_archive_url(archive))
        status = sdb_server_config_set(config, "archive.url", archive);
    if (status == SDB_OK && (follows || args_given(args, "take-over")))
        status = sdb_server_config_set(config, "archive.mode", follows ? "follow" : "take-over");
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

const char *config_text(const sdb_server_config *config, const char *wanted)
{
    const char *name, *value;

    for (unsigned i = 0; (name = sdb_server_config_at(config, i, &value, NULL)); i++)
        if (strcmp(name, wanted) == 0) return value;
    return "";
}

static bool is_cluster_member(const char *path, const sdb_server_config *config)
{
    char log[PATH_MAX];

    (void)snprintf(log, sizeof log, "%s-raft", path);
    return *config_text(config, "cluster.listen") || *config_text(config, "cluster.join") ||
           sdb_server_config_number(config, "cluster.bootstrap") || access(log, F_OK) == 0;
}

int archive_prepare_open(struct tool *tool, const char *path, const sdb_server_config *config)
{
    const char *url = config_text(config, "archive.url"), *folder = tool->options.archive_folder;
    sdb_archive_options *archive = &tool->archive;

    *archive = SDB_ARCHIVE_OPTIONS_INIT;
    /* The choices of the setting are in the order of the enum. */
    archive->mode = (sdb_archive_mode)sdb_server_config_number(config, "archive.mode");
    if (!*url && archive->mode != SDB_ARCHIVE_WRITE)
        return tool_misuse(tool, "--follow, --take-over and archive.mode require --archive "
                                 "s3://BUCKET/PREFIX");
    if (!*url) return STATUS_DONE;
    if (!is_archive_url(url))
        return tool_misuse(tool, "archive.url must begin with s3:// or file://");
    if (folder && !is_archive_url(folder))
        return tool_misuse(tool, "archive.url cannot be used with an archive folder");
    if (is_cluster_member(path, config)) { /* the server archives the whole cluster */
        tool->options.archive_folder = NULL;
        return STATUS_DONE;
    }
    if (tool->options.flags & SDB_OPEN_READONLY)
        return tool_misuse(tool, "--readonly cannot be used with an S3 archive; a read replica "
                                 "uses --follow");
    tool->options.archive_folder = url;
    archive->interval_ms = (unsigned)sdb_server_config_number(config, "archive.interval");
    archive->poll_ms = (unsigned)sdb_server_config_number(config, "archive.poll");
    archive->close_timeout_ms = (unsigned)sdb_server_config_number(config, "archive.close_timeout");
    archive->backlog_bytes = sdb_server_config_number(config, "archive.backlog");
    archive->checkpoint_interval_ms =
        sdb_server_config_number(config, "archive.checkpoint_interval");
    archive->checkpoint_bytes = sdb_server_config_number(config, "archive.checkpoint_bytes");
    archive->retention_ms = sdb_server_config_number(config, "archive.retention");
    return STATUS_DONE;
}
