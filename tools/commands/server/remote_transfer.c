/* SPDX-License-Identifier: Apache-2.0 */
/* remote_transfer.c: the connection and the scratch database of a transfer. */
#include "tools/commands/server/remote_transfer.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "tools/common/keys.h"

int remote_name_scratch(struct remote_transfer *transfer)
{
    struct bytebuf *folder = &transfer->scratch_folder;
    const char *parent = getenv("TMPDIR");

    if (!parent || !*parent) parent = "/tmp";
    bytebuf_add_format(folder, "%s/sdb-XXXXXX", parent);
    if (folder->failed || !mkdtemp(folder->data)) {
        folder->size = 0;
        return tool_fail(transfer->tool, "cannot create a folder in %s: %s; set TMPDIR", parent,
                         strerror(errno));
    }
    bytebuf_add_format(&transfer->scratch_path, "%s/copy.sdb", folder->data);
    return transfer->scratch_path.failed ? tool_fail(transfer->tool, "out of memory") : STATUS_DONE;
}

static sdb_status create_random_key(sdb_encryption_key **out_key)
{
    uint8_t bytes[SDB_RAW_KEY_BYTES];
    const sdb_status status = getentropy(bytes, sizeof bytes) == 0
                                  ? sdb_encryption_key_from_bytes(bytes, sizeof bytes, out_key)
                                  : FAIL(SDB_IO, "cannot get random bytes: %s", strerror(errno));

    explicit_bzero(bytes, sizeof bytes);
    return status;
}

int remote_open_scratch(struct remote_transfer *transfer)
{
    sdb_options options = transfer->tool->options;
    sdb_encryption_key *key = NULL;
    sdb_status status = SDB_OK;

    if (remote_name_scratch(transfer)) return STATUS_FAILED;
    options.durability = SDB_DURABILITY_NONE;
    if (keys_is_encrypted(transfer->tool)) status = create_random_key(&key);
    options.encryption_key = key;
    if (status == SDB_OK)
        status = sdb_open(transfer->scratch_path.data, &options, &transfer->scratch);
    sdb_encryption_key_free(key);
    if (status == SDB_OK) status = sdb_sql_open(transfer->scratch, NULL, &transfer->sql);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(transfer->tool, status);
}

static int remove_scratch_entry(const char *path, const struct stat *facts, int type,
                                struct FTW *walk)
{
    (void)facts;
    (void)type;
    (void)walk;
    return remove(path);
}

static void remove_scratch(struct remote_transfer *transfer)
{
    enum { OPEN_FOLDERS = 4 };
    struct bytebuf *folder = &transfer->scratch_folder;

    sdb_sql_close(transfer->sql);
    (void)sdb_close(transfer->scratch);
    if (folder->size &&
        nftw(folder->data, remove_scratch_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS))
        tool_note("sdb: cannot remove %s: %s", folder->data, strerror(errno));
    bytebuf_done(folder);
    bytebuf_done(&transfer->scratch_path);
}

sdb_status remote_send_sql(sdb_client *client, const struct bytebuf *text,
                           const struct bytebuf *params)
{
    const sdb_client_statement statement = {bytebuf_text(text), params ? params->data : NULL};

    if (text->failed || (params && params->failed)) return SDB_NOMEM;
    return remote_send_statement(client, statement, 0);
}

bool remote_outcome_is_unknown(sdb_status status)
{
    return status == SDB_IO || status == SDB_PEER || status == SDB_IN_DOUBT ||
           status == SDB_CANCELLED;
}

/* The local importers and exporters refuse options that they do not know. */
static void drop_client_options(struct args *args)
{
    for (int id = 0; id < OPTION_TOTAL; id++) {
        size_t kept = 0;

        if (!(ACCEPT_CLIENT >> id & 1)) continue;
        args->option[id] = NULL;
        for (size_t i = 0; i < args->given_count; i++)
            if (strcmp(args->given[i].option->name, args_option_name((enum option_id)id)) != 0)
                args->given[kept++] = args->given[i];
        args->given_count = kept;
    }
}

int remote_transfer_run(struct tool *tool, const struct args *args)
{
    struct args own = *args;
    struct remote_transfer transfer = {tool, &own, .file = args->operand[args->count - 1].text};
    char token[REMOTE_TOKEN_BYTES];
    int done;

    /* The key opens a downloaded backup. */
    for (int id = 0; id < OPTION_TOTAL; id++)
        if ((ACCEPT_OPENING | ACCEPT(SNAPSHOT)) >> id & 1 && id != OPTION_KEY_FILE &&
            args_has(args, (enum option_id)id))
            return tool_misuse(tool, "--%s applies to a database file, not to a server",
                               args_option_name((enum option_id)id));
    if (remote_options(tool, args, token, &transfer.client_options) ||
        remote_connect_with(tool, args, &transfer.client_options, &transfer.client))
        return STATUS_FAILED;
    drop_client_options(&own);
    if (strcmp(args->command->name, "backup") == 0) done = remote_backup(&transfer);
    else if (strcmp(args->command->name, "export") == 0) done = remote_export(&transfer);
    else done = remote_import(&transfer);
    sdb_client_close(transfer.client);
    remove_scratch(&transfer);
    return done;
}
