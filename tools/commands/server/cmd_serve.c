/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_serve.c: `sdb serve`: turns options into settings, and runs the server until a signal. */
#include <sdb/server.h>
#include <sdb/server_log.h>
#include <sdb/share.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/commands/replication/archive/archive_tool.h"
#include "tools/commands/server/remote_transfer.h"
#include "tools/common/encode.h"
#include "tools/commands/server/serve_output.h"
#include "tools/commands/server/serve_tool.h"
#include "tools/commands/server/supervision.h"
#include "tools/common/tool_feature.h"
#include "tools/common/regexp_function.h"

/* ---- settings ----------------------------------------------------------------------------- */

static int set(const struct tool *tool, sdb_server_config *config, const char *name,
               const char *value)
{
    if (!value || sdb_server_config_set(config, name, value) == SDB_OK) return STATUS_DONE;
    return tool_misuse(tool, "%s", sdb_errmsg());
}

static int set_pair(const struct tool *tool, sdb_server_config *config, const char *pair)
{
    const char *equals = strchr(pair, '=');
    char name[128];

    if (!equals) return tool_misuse(tool, "--set requires NAME=VALUE, got '%s'", pair);
    (void)snprintf(name, sizeof name, "%.*s", (int)(equals - pair), pair);
    return set(tool, config, name, equals + 1);
}

/* The other commands call the two levels full and group. */
static const char *durability_of(const struct args *args)
{
    const char *level = args_text(args, OPTION_DURABILITY);

    if (level && strcmp(level, "full") == 0) return "always";
    return level && strcmp(level, "group") == 0 ? "everysec" : level;
}

/* Options override the config file. Their values do not change, so only the first call can fail. */
static int apply_options(const struct tool *tool, const struct args *args,
                         sdb_server_config *config)
{
    const char *const settings[][2] = {
        {"replica.ca", args_text(args, OPTION_TLS_CA)},
        {"replica.force", args_has(args, OPTION_FORCE) ? "on" : NULL},
        {"auth", args_given(args, "no-auth") ? "off" : NULL},
        {"token_file", args_text(args, OPTION_TOKEN_FILE)},
        {"tls.certificate", args_text(args, OPTION_TLS_CERT)},
        {"tls.key", args_text(args, OPTION_TLS_KEY)},
        {"durability", durability_of(args)},
        {"cluster.tls_ca", args_text(args, OPTION_TLS_CA)},
    };
    const char *pair;
    int done = STATUS_DONE;

    for (size_t i = 0; !done && (pair = args_nth(args, "set", i)) != NULL; i++)
        done = set_pair(tool, config, pair);
    for (size_t i = 0; !done && i < args->given_count; i++) {
        const struct tool_option *option = args->given[i].option;
        const char *value = option->value ? args->given[i].value.text : "on";

        if (option->setting) done = set(tool, config, option->setting, value);
    }
    for (size_t i = 0; !done && i < sizeof settings / sizeof *settings; i++)
        done = set(tool, config, settings[i][0], settings[i][1]);
    return done ? done : archive_configure(tool, args, config);
}

static sdb_status read_config_file(const struct args *args, sdb_server_config **out_config)
{
    const char *path = args_value(args, "config");
    sdb_status status = sdb_server_config_new(out_config);

    /* The default, epoll, is for a program that io_uring must not interrupt. */
    if (status == SDB_OK) status = sdb_server_config_set(*out_config, "event_loop", "auto");
    return status == SDB_OK && path ? sdb_server_config_read(*out_config, path) : status;
}

/* The output is a valid config file. */
static int show_config(const sdb_server_config *config)
{
    const char *name, *value, *description;

    for (unsigned i = 0; (name = sdb_server_config_at(config, i, &value, &description)); i++) {
        const char *quote = !*value || strpbrk(value, " #") ? "\"" : "";
        const char *last_stop = strrchr(description, '.');

        (void)printf("%s# %s%s\n%s = %s%s%s\n", i ? "\n" : "", description,
                     last_stop && !last_stop[1] ? "" : ".", name, quote, value, quote);
    }
    return STATUS_DONE;
}

/* ---- running ------------------------------------------------------------------------------ */

struct serve_command {
    const struct tool *tool;
    const struct args *args;
};

static bool reload_server(void *context, sdb_server *server)
{
    const struct serve_command *command = context;
    const char *path = args_value(command->args, "config");
    sdb_server_config *config = NULL;
    bool is_reloaded = false;
    struct stat file;

    /* A pipe would be empty by now, which would reset every setting. */
    if (!path || (stat(path, &file) == 0 && !S_ISREG(file.st_mode)))
        return sdb_server_reload(server, NULL) == SDB_OK;
    if (read_config_file(command->args, &config) != SDB_OK ||
        apply_options(command->tool, command->args, config))
        sdb_server_log_error(server, "cannot reload; nothing has changed", sdb_errmsg());
    else
        is_reloaded = sdb_server_reload(server, config) == SDB_OK;
    sdb_server_config_free(config);
    return is_reloaded;
}

/* The usual soft limit of 1024 files is for programs that use select(). */
static void raise_file_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

static int announce(const struct tool *tool, const sdb_server *server, bool is_tls, bool has_chat,
                    bool as_json)
{
    char console[128], chat[sizeof console + 4];
    const char *const facts[][2] = {{"http", sdb_server_address(server, "http")},
                                    {"resp", sdb_server_address(server, "resp")},
                                    {"s3", sdb_server_address(server, "s3")},
                                    {"links", sdb_server_address(server, "links")},
                                    {"dns", sdb_server_address(server, "dns")},
                                    {"cluster", sdb_server_address(server, "cluster")},
                                    {"gateway", sdb_server_address(server, "gateway")},
                                    {"balancer", sdb_server_address(server, "balancer")},
                                    {"console", console},
                                    {"chat", has_chat ? chat : NULL},
                                    {"token_file", sdb_server_token_file(server)}};
    struct bytebuf text = {0};
    int done;

    (void)snprintf(console, sizeof console, "%s://%s/", is_tls ? "https" : "http", facts[0][1]);
    (void)snprintf(chat, sizeof chat, "%schat", console);
    for (size_t i = 0; i < sizeof facts / sizeof *facts; i++) {
        if (!facts[i][1]) continue;
        if (as_json) {
            bytebuf_add_byte(&text, i ? ',' : '{');
            encode_json_member(&text, facts[i][0], facts[i][1], strlen(facts[i][1]));
        } else {
            bytebuf_add_format(&text, "%-11s %s\n", facts[i][0], facts[i][1]);
        }
    }
    if (as_json) bytebuf_add_text(&text, "}\n");
    /* In one piece, for a script that waits for it. */
    done = serve_output_announce(tool, bytebuf_text(&text));
    bytebuf_done(&text);
    return done;
}

static int serve(struct tool *tool, const struct args *args, const sdb_server_config *config)
{
    const sdb_server_options options = {.size = sizeof options, .config = config,
                                        .log = serve_output_log,
                                        .prepare_sql = regexp_define};
    struct serve_command command = {tool, args};
    struct args opening = *args;
    sdb_server *server = NULL;
    sdb_db *db = NULL;
    sdb_status status;
    int done;

    supervision_prepare();
    opening.option[OPTION_DURABILITY] = NULL;
    done = args_opening(tool, &opening);
    /* The server syncs before it replies, so no commit of its own needs to wait for the disk. */
    tool->options.durability = SDB_DURABILITY_NONE;
    if (args_given(args, "become-owner")) tool->options.flags |= SDB_OPEN_BECOME_OWNER;
    tool->copied_from = config_text(config, "replica.of");
    if (!done) done = archive_prepare_open(tool, args->operand[0].text, config);
    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_MAKE, &db);
    if (done) return done;
    raise_file_limit();
    status = sdb_server_open(db, &options, &server);
    if (status == SDB_OK) done = supervision_start(tool, server, reload_server, &command);
    if (status == SDB_OK && !done) {
        done = announce(tool, server, *config_text(config, "tls.certificate"),
                        args_given(args, "chat"), args_has(args, OPTION_JSON));
        if (!done) status = sdb_server_run(server);
        supervision_end();
    }
    serve_output_limit_waits();
    if (status != SDB_OK) done = tool_fail_status(tool, status);
    sdb_server_close(server);
    return tool_close(tool, db, done);
}

static int serve_with_watched_output(struct tool *tool, const struct args *args,
                                     const sdb_server_config *config)
{
    int done = serve_output_begin(tool);

    if (done) return done;
    done = serve(tool, args, config);
    serve_output_end();
    return done;
}

int cmd_serve(struct tool *tool, const struct args *args)
{
    sdb_server_config *config = NULL;
    const sdb_status status = read_config_file(args, &config);
    int done = status == SDB_OK ? apply_options(tool, args, config)
                                : tool_fail_status(tool, status);

    if (!done && args_given(args, "show-config"))
        done = show_config(config);
    else if (!done && !args->count)
        done = tool_misuse(tool, "serve requires FILE");
    else if (!done)
        done = serve_with_watched_output(tool, args, config);
    sdb_server_config_free(config);
    return done;
}

static const struct command server_subcommands[] = {
    {"serve", "FILE",
     "Serve a database over HTTP, WebSocket and the Redis protocol",
     SERVE_DETAILS, ACCEPT_SERVE, 0, 1, cmd_serve},
    {"token create", "DATABASE NAME",
     "Create a token for the server, and print its only copy",
     TOKEN_DETAILS, ACCEPT(TTL) | ACCEPT_DATABASE, 2, 2, cmd_token_create},
    {"token list", "DATABASE",
     "List tokens: id, role or scope, creation time, expiry and name",
     TOKEN_DETAILS, ACCEPT(JSON) | ACCEPT_DATABASE, 1, 1, cmd_token_list},
    {"token revoke", "DATABASE ID",
     "Revoke a token, and end its connections",
     TOKEN_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_token_revoke},
    {"statements list", "URL",
     "List the statements that a server is running",
     STATEMENTS_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 1, cmd_statements_list},
    {"statements cancel", "URL ID",
     "Cancel a running statement, and roll back its transaction",
     STATEMENTS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_statements_cancel},
    {"s3 env", "URL",
     "Print the S3 endpoint and access key for a token",
     "URL is the HTTP address of a server that runs with --s3. The key has the token's role, and\n"
     "ends with it. To set the AWS_* variables: eval \"$(sdb s3 env URL --token-file FILE)\"",
     ACCEPT_CLIENT, 1, 1, cmd_s3_env},
    {0},
};

static const struct tool_option server_tool_options[] = {
    {"listen", "HOST:PORT", "address for HTTP (default 127.0.0.1:7070)",
     .commands = "serve", .setting = "listen", .rank = 10},
    {"config", "FILE", "read the server's settings from this file",
     .commands = "serve", .rank = 120},
    {"show-config", NULL, "print all settings as a config file, and exit",
     .commands = "serve", .after = OPTION_SET},
    {"no-auth", NULL, "serve without tokens; on loopback only",
     .commands = "serve", .after = OPTION_SET},
    {"become-owner", NULL, "become the owner of a file that another process has open",
     .commands = "serve", .after = OPTION_SET},
    {"role", "read|write|admin", "what the token may do",
     .commands = "token create"},
    {"scope", "GRANTS", "only this, as in 'read:table:t write:keyspace:k:PREFIX'",
     .commands = "token create"},
    {0},
};

const struct tool_feature tool_feature_server = {
    .options = server_tool_options,
    .commands = server_subcommands,
    .group = HELP_SERVER,
    .open_backend = remote_shell_open,
    .close_backend = remote_shell_close,
    .transfer_remotely = remote_transfer_run,
};
