/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_rekey.c: sdb encrypt, sdb decrypt and sdb rekey, which all call sdb_rekey. */
#include "tools/commands/cmd_rekey.h"

#include <sdb/backup.h>
#include <sdb/kinds.h>
#include <string.h>

#include "tools/common/keys.h"
#include "tools/common/progress.h"

struct key_change {
    const sdb_encryption_key *from, *to;
    unsigned flags;
    const char *activity, *result;
    bool ends_backups; /* it rewrites a file that has a log archive */
};

static int change_key(struct tool *tool, const struct args *args, struct key_change change)
{
    sdb_options options = tool->options;
    struct progress progress;
    sdb_status status;
    double seconds;

    options.encryption_key = change.from;
    progress_begin(&progress, change.activity, PROGRESS_BYTES);
    status = sdb_rekey(tool->path, &options, change.to, change.flags, progress_report, &progress);
    seconds = progress_end(&progress);
    if (status == SDB_CANCELLED) return tool_fail(tool, "interrupted; nothing was changed");
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (args_has(args, OPTION_JSON))
        (void)printf("{\"seconds\":%.6f}\n", seconds);
    else
        (void)printf("%s %s\n", change.result, tool->path);
    if (change.ends_backups)
        tool_note("sdb: warning: make a new backup of %s%s: its log archive cannot roll earlier "
                  "backups forward past this change", tool->path,
                  change.to ? "" : " after a write with --archive");
    return STATUS_DONE;
}

static void note_drives(void *context, const char *message)
{
    (void)context;
    if (strstr(message, "object-drives"))
        tool_note("sdb: the objects on drives stay plain text until you run 'sdb objects claim'");
}

/* Opens the database once, so that a wrong path or key is reported before a prompt. */
static int check_old_key(struct tool *tool, const struct args *args, const sdb_encryption_key *key,
                         bool *out_has_archive)
{
    sdb_log_archive_info archive = {.size = sizeof archive};
    struct tool probe = *tool;
    sdb_db *db;
    int done;

    tool->path = args->operand[0].text;
    probe.options.encryption_key = key;
    done = tool_open(&probe, tool->path, TOOL_WRITE, &db);
    if (done) return done;
    sdb_status status = sdb_log_archive_stat(db, &archive);

    if (status == SDB_OK && strcmp(args->command->name, "encrypt") == 0)
        status = sdb_kinds_omitted(db, SDB_COPY_BACKUP, note_drives, NULL);
    if (status != SDB_OK) done = tool_fail_status(tool, status);
    *out_has_archive = archive.location[0] != '\0';
    return tool_close(&probe, db, done);
}

int cmd_encrypt(struct tool *tool, const struct args *args)
{
    const sdb_encryption_key *given = tool->options.encryption_key;
    sdb_encryption_key *typed = NULL;
    bool has_archive = false;
    int done;

    tool->path = args->operand[0].text;
    if (sdb_file_is_encrypted(tool->path))
        return tool_fail(tool, "it is already encrypted; 'sdb rekey' changes its key");
    done = check_old_key(tool, args, NULL, &has_archive);
    if (!done && !given) done = keys_read_new(tool, NULL, "--key-file", &typed);
    if (!done)
        done = change_key(tool, args, (struct key_change){NULL, given ? given : typed, 0,
                                                          "encrypting", "encrypted", has_archive});
    sdb_encryption_key_free(typed);
    return done;
}

static int check_encrypted(struct tool *tool, const struct args *args, bool *out_has_archive)
{
    const int done = check_old_key(tool, args, tool->options.encryption_key, out_has_archive);

    if (done || tool->options.encryption_key) return done;
    return tool_fail(tool, "it is not encrypted; see 'sdb encrypt'");
}

int cmd_decrypt(struct tool *tool, const struct args *args)
{
    bool has_archive = false;
    const int done = check_encrypted(tool, args, &has_archive);

    if (done) return done;
    return change_key(tool, args, (struct key_change){tool->options.encryption_key, NULL, 0,
                                                      "decrypting", "decrypted", has_archive});
}

int cmd_rekey(struct tool *tool, const struct args *args)
{
    const unsigned flags = args_given(args, "data-key") ? SDB_REKEY_DATA_KEY : 0;
    sdb_encryption_key *key = NULL;
    bool has_archive = false;
    int done = check_encrypted(tool, args, &has_archive);

    if (!done) done = keys_read_new(tool, args_value(args, "new-key-file"), "--new-key-file", &key);
    if (!done)
        done = change_key(tool, args, (struct key_change){tool->options.encryption_key, key, flags,
                                                          "rewriting", "changed the key of",
                                                          has_archive && flags});
    if (!done && !flags && !args_has(args, OPTION_JSON))
        (void)puts("its data key is unchanged; if the old key has leaked, run 'sdb rekey "
                   "--data-key'");
    sdb_encryption_key_free(key);
    return done;
}
