/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_rekey.c: sdb encrypt, sdb decrypt and sdb rekey, which all call sdb_rekey. */
#include "tools/commands/cmd_rekey.h"

#include <sdb/kinds.h>
#include <string.h>

#include "tools/common/keys.h"
#include "tools/common/progress.h"

struct key_change {
    const sdb_encryption_key *from, *to;
    unsigned flags;
    const char *activity, *result;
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
    return STATUS_DONE;
}

static void note_drives(void *context, const char *message)
{
    (void)context;
    if (strstr(message, "object-drives"))
        tool_note("sdb: the objects on drives stay plain text until you run 'sdb objects claim'");
}

/* Opens the database once, so that a wrong path or key is reported before a prompt. */
static int check_old_key(struct tool *tool, const struct args *args, const sdb_encryption_key *key)
{
    struct tool probe = *tool;
    sdb_db *db;
    int done;

    tool->path = args->operand[0].text;
    probe.options.encryption_key = key;
    done = tool_open(&probe, tool->path, TOOL_WRITE, &db);
    if (done) return done;
    if (strcmp(args->command->name, "encrypt") == 0) {
        const sdb_status status = sdb_kinds_omitted(db, SDB_COPY_BACKUP, note_drives, NULL);

        if (status != SDB_OK) done = tool_fail_status(tool, status);
    }
    return tool_close(&probe, db, done);
}

int cmd_encrypt(struct tool *tool, const struct args *args)
{
    const sdb_encryption_key *given = tool->options.encryption_key;
    sdb_encryption_key *typed = NULL;
    int done;

    tool->path = args->operand[0].text;
    if (sdb_file_is_encrypted(tool->path))
        return tool_fail(tool, "it is already encrypted; 'sdb rekey' changes its key");
    done = check_old_key(tool, args, NULL);
    if (!done && !given) done = keys_read_new(tool, NULL, "--key-file", &typed);
    if (!done)
        done = change_key(tool, args, (struct key_change){NULL, given ? given : typed, 0,
                                                          "encrypting", "encrypted"});
    sdb_encryption_key_free(typed);
    return done;
}

static int check_encrypted(struct tool *tool, const struct args *args)
{
    const int done = check_old_key(tool, args, tool->options.encryption_key);

    if (done || tool->options.encryption_key) return done;
    return tool_fail(tool, "it is not encrypted; see 'sdb encrypt'");
}

int cmd_decrypt(struct tool *tool, const struct args *args)
{
    const int done = check_encrypted(tool, args);

    if (done) return done;
    return change_key(tool, args, (struct key_change){tool->options.encryption_key, NULL, 0,
                                                      "decrypting", "decrypted"});
}

int cmd_rekey(struct tool *tool, const struct args *args)
{
    const unsigned flags = args_given(args, "data-key") ? SDB_REKEY_DATA_KEY : 0;
    sdb_encryption_key *key = NULL;
    int done = check_encrypted(tool, args);

    if (!done) done = keys_read_new(tool, args_value(args, "new-key-file"), "--new-key-file", &key);
    if (!done)
        done = change_key(tool, args, (struct key_change){tool->options.encryption_key, key, flags,
                                                          "rewriting", "changed the key of"});
    sdb_encryption_key_free(key);
    return done;
}
