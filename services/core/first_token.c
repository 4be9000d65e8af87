/* SPDX-License-Identifier: Apache-2.0 */
/* first_token.c: creates the admin token of a database that has none, and its file. */
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/rados.h>

#include "engine/base/status.h"
#include "services/core/jobs.h"
#include "services/core/secret_file.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/token_store.h"

/* A mistyped `token_file` must not destroy another file. */
static sdb_status check_replaceable(const char *path)
{
    char text[SDB_TOKEN_TEXT + 1];
    struct stat facts;
    ssize_t size = -1;
    int fd;

    if (lstat(path, &facts) != 0) return SDB_OK;
    fd = S_ISREG(facts.st_mode) ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
    if (fd >= 0) {
        size = read(fd, text, sizeof text);
        (void)close(fd);
    }
    if (size == 0 || (size == SDB_TOKEN_TEXT && sdb__token_has_prefix(text, (size_t)size, NULL)))
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s exists and is not a token file; remove it, or set token_file",
                path);
}

/* Scoped tokens do not count, as for a release that does not know them. */
static int stop_at_first(void *context, const sdb_token_info *info, const char *scope)
{
    (void)context;
    (void)info;
    return !*scope;
}

static sdb_status choose_token_file(sdb_server *server)
{
    const char *setting = sdb__setting_text(server, "token_file"), *database = sdb_path(server->db);
    const size_t size = strlen(setting) + strlen(database) + sizeof ".token";

    if (sdb_is_readonly(server->db))
        return FAIL(SDB_READONLY, "the database is read-only and has no tokens; create one with "
                                  "'sdb token create', or turn authentication off");
    if (!*setting && strcmp(database, ":memory:") == 0)
        return FAIL(SDB_INVALID, "a database in memory needs the setting token_file for its first "
                                 "token, or authentication turned off");
    /* A database in Ceph has no folder, so its token goes to the working directory. */
    if (sdb_rados_is_url(database)) database = strrchr(database, '/') + 1;
    server->parts->token_file = sdb__mem_alloc(server->allocator, size);
    if (!server->parts->token_file) return SDB_NOMEM;
    (void)snprintf(server->parts->token_file, size, *setting ? "%s" : "%s.token",
                   *setting ? setting : database);
    return SDB_OK;
}

static bool has_tokens(const sdb_server *server, sdb_status *out_status)
{
    *out_status = sdb_token_list_scopes(server->db, stop_at_first, NULL);
    if (*out_status != SDB_CANCELLED) return false;
    *out_status = SDB_OK;
    return true;
}

static sdb_status create_token(sdb_server *server)
{
    char token[SDB_TOKEN_TEXT];
    sdb_status status;

    TRY(check_replaceable(server->parts->token_file));
    TRY(sdb__token_generate(token));
    /* The file comes first: after a crash in between, the next start simply begins again. */
    status = sdb__secret_file_write(server->parts->token_file, token);
    if (status == SDB_OK)
        status = sdb__token_store(server->db, token,
                                  (struct token_spec){.name = "admin", .role = SDB_ROLE_ADMIN});
    OPENSSL_cleanse(token, sizeof token);
    TRY(status);
    SERVER_LOG(server, LEVEL_INFO, "created an admin token",
               LOG_TEXT("file", server->parts->token_file));
    return SDB_OK;
}

/*
 * The keyspace of tokens, even if empty, tells SDB_FUNCTION_DIRECT_ONLY_IF_SERVED that clients may
 * have stored SQL. A database that cannot be written, such as on a full disk, is still served.
 */
static void mark_as_served(sdb_server *server)
{
    sdb_keyspace *tokens;

    if (!sdb_is_readonly(server->db) &&
        sdb_keyspace_open(server->db, TOKEN_KEYSPACE, 0, &tokens) != SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "cannot mark the database as served",
                   LOG_TEXT("error", sdb_errmsg()));
}

sdb_status sdb__auth_create_first_token(sdb_server *server)
{
    sdb_status status = SDB_OK;

    if (!sdb__server_is_leader(server)) return SDB_OK;
    if (!server->requires_auth) {
        mark_as_served(server);
        return SDB_OK;
    }
    if (has_tokens(server, &status) || status != SDB_OK) return status;
    TRY(choose_token_file(server));
    return create_token(server);
}

static void create_token_on_worker(void *context)
{
    sdb_server *server = context;
    struct authenticator *auth = &server->parts->auth;
    sdb_status status = SDB_OK;

    if (has_tokens(server, &status) || status != SDB_OK) return;
    if (!server->requires_auth) {
        mark_as_served(server);
        return;
    }
    if (!server->parts->token_file && choose_token_file(server) != SDB_OK) return;
    auth->creation_status = create_token(server);
    if (auth->creation_status == SDB_OK) return;
    (void)snprintf(auth->creation_error, sizeof auth->creation_error, "%s", sdb_errmsg());
    SERVER_LOG(server, LEVEL_ERROR, "cannot create an admin token",
               LOG_TEXT("error", auth->creation_error));
}

static void after_token_job(void *context)
{
    ((sdb_server *)context)->parts->auth.is_creating_token = false;
}

void sdb__auth_ensure_token(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;

    if (!server->parts->leadership.replicator->has_quorum_commits || auth->is_creating_token)
        return;
    auth->is_creating_token =
        sdb__job_spawn(server, create_token_on_worker, after_token_job, server) == SDB_OK;
}
