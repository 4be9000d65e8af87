/* SPDX-License-Identifier: Apache-2.0 */
/* remote.c: finds the user's token, and connects. */
#include "tools/serve/remote.h"

#include <errno.h>
#include <sdb/server.h>
#include <stdlib.h>
#include <string.h>

enum { TOKEN_FILE_BYTES = 256 };

/* The file has one token. White space and a byte order mark around it are ignored. */
static int read_token(const struct tool *tool, const char *path, char text[TOKEN_FILE_BYTES],
                      const char **out_token)
{
    static const char blanks[] = " \t\r\n";
    FILE *file = fopen(path, "re");
    size_t size, length;
    char *token;
    int error;

    if (!file) return tool_fail(tool, "cannot open %s: %s", path, strerror(errno));
    size = fread(text, 1, TOKEN_FILE_BYTES - 1, file);
    error = ferror(file) ? errno : 0;
    (void)fclose(file);
    if (error) return tool_fail(tool, "cannot read %s: %s", path, strerror(error));
    text[size] = '\0';
    token = text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
    token += strspn(token, blanks);
    length = strcspn(token, blanks);
    /* The contents of some other file must not be sent to the server. */
    if (length != SDB_TOKEN_TEXT - 1 || strncmp(token, "sdb_", 4) != 0 ||
        token + length + strspn(token + length, blanks) != text + size)
        return tool_fail(tool, "%s does not hold one token, in ASCII or UTF-8", path);
    token[length] = '\0';
    *out_token = token;
    return STATUS_DONE;
}

int remote_connect(struct tool *tool, const struct args *args, sdb_client **out_client)
{
    sdb_client_options options = {.size = sizeof options,
                                  .token = getenv("SDB_TOKEN"),
                                  .ca_file = args_text(args, OPTION_TLS_CA),
                                  .certificate_file = args_text(args, OPTION_TLS_CERT),
                                  .key_file = args_text(args, OPTION_TLS_KEY),
                                  .is_cancelled = tool_poll_interrupt};
    const char *path = args_text(args, OPTION_TOKEN_FILE);
    char text[TOKEN_FILE_BYTES];
    sdb_client *client = NULL;
    sdb_status status;

    if (options.token && !*options.token) options.token = NULL;
    if (!path && !options.token) path = getenv("SDB_TOKEN_FILE");
    if (path && *path && read_token(tool, path, text, &options.token)) return STATUS_FAILED;
    status = sdb_client_open(args->operand[0].text, &options, &client);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    tool->path = args->operand[0].text;
    status = sdb_client_call(client, "GET", "/v1/whoami", (sdb_slice){NULL, 0}, NULL);
    if (status == SDB_OK) {
        *out_client = client;
        return STATUS_DONE;
    }
    if (status == SDB_DENIED && !options.token && strstr(sdb_errmsg(), "token"))
        (void)tool_fail(tool, "the server needs a token; use --token-file FILE, or set SDB_TOKEN");
    else
        (void)tool_fail_status(tool, status);
    sdb_client_close(client);
    return STATUS_FAILED;
}
