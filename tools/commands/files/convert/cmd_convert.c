/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_convert.c: sdb convert, which replaces a SQLite file with an sdb database (sdb/convert.h). */
#include "tools/commands/files/convert/cmd_convert.h"

#include <stdlib.h>
#include <string.h>
#include <sdb/convert.h>

#include "tools/common/encode.h"
#include "tools/common/progress.h"
#include "tools/common/tool_feature.h"

const char convert_details[] =
    "Replaces FILE atomically with an sdb database that has the same content and permissions,\n"
    "including the commits in its -wal. The original stays as FILE.sqlite. No program may have\n"
    "FILE open. A file that is converted already is left as it is.\n"
    "It fails, and changes nothing, if sdb cannot hold an object: a Geopoly table,\n"
    "or an index or generated column that needs an application's function.\n"
    "--force reports each such object and converts the rest.";

static int report(const struct tool *tool, const sdb_convert_result *result, double seconds,
                  bool json)
{
    char *resolved = realpath(tool->path, NULL);
    struct bytebuf original = {0}, quoted = {0};
    bool failed;

    bytebuf_add_format(&original, "%s%s", resolved ? resolved : tool->path,
                       result->original_suffix);
    encode_json(&quoted, original.data, original.size);
    failed = original.failed || quoted.failed;
    if (json && !failed)
        (void)printf("{\"converted\":true,\"tables\":%llu,\"rows\":%llu,\"original\":%s,"
                     "\"seconds\":%.6f}\n", (unsigned long long)result->tables,
                     (unsigned long long)result->rows, bytebuf_text(&quoted), seconds);
    else if (!failed)
        (void)printf("converted %s row%s of %s table%s in %s; the original is %s\n",
                     tool_number(result->rows), result->rows == 1 ? "" : "s",
                     tool_number(result->tables), result->tables == 1 ? "" : "s",
                     tool_duration(seconds), bytebuf_text(&original));
    bytebuf_done(&original);
    bytebuf_done(&quoted);
    free(resolved);
    return failed ? tool_fail(tool, "converted, but out of memory for the report") : STATUS_DONE;
}

int cmd_convert(struct tool *tool, const struct args *args)
{
    const bool json = args_has(args, OPTION_JSON);
    struct progress progress;
    const sdb_convert_options options = {
        .size = sizeof options, .progress = progress_report, .skipped = tool_note_skipped,
        .flags = args_has(args, OPTION_FORCE) ? SDB_CONVERT_SKIP_UNSUPPORTED : 0,
        .context = &progress};
    sdb_convert_result result = {.size = sizeof result};
    sdb_status status;
    double seconds;

    tool->path = args->operand[0].text;
    progress_begin(&progress, "converting", PROGRESS_PAGES);
    status = sdb_convert(tool->path, &options, &result);
    seconds = progress_end(&progress);
    if (status == SDB_OK) return report(tool, &result, seconds, json);
    if (status == SDB_EXISTS) {
        (void)puts(json ? "{\"converted\":false}" : sdb_errmsg());
        return STATUS_DONE;
    }
    if (status == SDB_CANCELLED) return tool_fail(tool, "interrupted; the file is unchanged");
    if (status == SDB_INVALID && strncmp(sdb_errmsg(), "unsupported ", strlen("unsupported ")) == 0)
        return tool_fail(tool, "%s; --force leaves it out", sdb_errmsg());
    return tool_fail_status(tool, status);
}

static const struct command convert_subcommands[] = {
    {"convert", "FILE",
     "Convert an SQLite database in place, keeping the original",
     convert_details, ACCEPT(FORCE) | ACCEPT(JSON), 1, 1, cmd_convert},
    {0},
};

const struct tool_feature tool_feature_convert = {
    .commands = convert_subcommands,
    .group = HELP_TRANSFER,
};
