/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_rados.c: `sdb rados takeover` and `sdb rados delete`. */
#include <string.h>
#include <sdb/rados.h>

#include "tools/commands/commands.h"
#include "tools/common/bytebuf.h"
#include "tools/common/tool_feature.h"

/* Sets tool->path to the operand, and copies it to `url`, with takeover=1 if that is wanted. */
static int take_url(struct tool *tool, const struct args *args, bool takes_over,
                    struct bytebuf *url)
{
    const char *text = args->operand[0].text;

    if (!sdb_rados_is_url(text))
        return tool_misuse(tool, "expected rados://POOL/NAME, got '%s'", text);
    tool->path = text;
    bytebuf_add_text(url, text);
    if (takes_over) bytebuf_add_format(url, "%ctakeover=1", strchr(text, '?') ? '&' : '?');
    return url->failed ? tool_fail(tool, "out of memory") : STATUS_DONE;
}

static int cmd_rados_takeover(struct tool *tool, const struct args *args)
{
    struct bytebuf url = {0};
    sdb_db *db;
    int done = take_url(tool, args, true, &url);

    if (!done) done = args_opening(tool, args);
    if (!done) done = tool_open(tool, bytebuf_text(&url), TOOL_WRITE, &db);
    if (!done) done = tool_close(tool, db, done);
    tool->path = args->operand[0].text;
    if (!done) (void)printf("took over %s; its previous owner can no longer write\n", tool->path);
    bytebuf_done(&url);
    return done;
}

static int cmd_rados_delete(struct tool *tool, const struct args *args)
{
    struct bytebuf url = {0};
    int done = take_url(tool, args, args_has(args, OPTION_FORCE), &url);
    const sdb_status status = done ? SDB_OK : sdb_rados_delete(bytebuf_text(&url));

    if (status != SDB_OK) done = tool_fail_status(tool, status);
    if (!done) (void)printf("deleted %s\n", tool->path);
    bytebuf_done(&url);
    return done;
}

static const char rados_details[] =
    "URL is rados://POOL/NAME, which every command also accepts as FILE. The cluster is the one\n"
    "in /etc/ceph/ceph.conf or $CEPH_CONF. Options follow a '?' and are joined by '&':\n"
    "conf=FILE, id=USER, keyring=FILE, timeout=SECONDS, lease=SECONDS and takeover=1.";

static const struct command rados_subcommands[] = {
    {"rados takeover", "URL",
     "Fence the owner of a database in Ceph, and recover the database",
     rados_details, ACCEPT_READING & ~ACCEPT(READONLY), 1, 1, cmd_rados_takeover},
    {"rados delete", "URL",
     "Delete a database in Ceph; with --force, even while it is open",
     rados_details, ACCEPT(FORCE), 1, 1, cmd_rados_delete},
    {0},
};

const struct tool_feature tool_feature_rados = {
    .commands = rados_subcommands,
    .group = HELP_MAINTENANCE,
};
