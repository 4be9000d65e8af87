/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_auth.c: checks tokens, notices when they are revoked, and creates the first one.
 *
 * Each check reads the token's record from the database, so no cache can be stale, whichever thread
 * or process revoked it. Connections that stay open are covered by a sweep over the tokens that
 * clients have presented.
 */
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/rados.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/core/jobs.h"
#include "services/core/loop_reads.h"
#include "services/core/secret_file.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/token_store.h"

#define SWEEP_INTERVAL_NS (500 * NET_MS)
#define SWEEP_SLICE_NS NET_MS

struct presented_token {
    uint64_t id;
    char id_text[SDB_TOKEN_ID_TEXT];
    sdb_limiter *limiter; /* NULL until its rate is limited */
    uint64_t rate;        /* of the limiter */
    bool is_checked;      /* in the current sweep */
};

/* ---- checking ----------------------------------------------------------------------------- */

static sdb_status load_record(sdb_server *server, const char *id, struct token_record *out_record)
{
    struct authenticator *auth = &server->parts->auth;
    sdb_status status = SDB_OK;

    if (!auth->tokens)
        status =
            sdb_keyspace_open(server->db, TOKEN_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &auth->tokens);
    if (status == SDB_OK) status = sdb__token_load(auth->tokens, id, out_record);
    if (status != SDB_NOTFOUND) return status;
    auth->tokens = NULL; /* it may have been dropped and recreated */
    return sdb__token_find(server->db, true, id, out_record);
}

static void free_presented(sdb_server *server, struct presented_token *token)
{
    sdb_limiter_free(token->limiter);
    sdb__mem_free(server->allocator, token);
}

static void format_id(uint64_t id, char out_digits[TOKEN_ID_DIGITS])
{
    for (size_t i = TOKEN_ID_DIGITS; i--; id >>= 4) out_digits[i] = "0123456789abcdef"[id & 15];
}

static sdb_status remember(sdb_server *server, uint64_t id)
{
    struct authenticator *auth = &server->parts->auth;
    const sdb_slice key = {&id, sizeof id};
    struct presented_token *token;
    sdb_status status;

    if (sdb_table_get(auth->presented, key)) return SDB_OK;
    token = sdb__mem_zalloc(server->allocator, 1, sizeof *token);
    if (!token) return SDB_NOMEM;
    token->id = id;
    format_id(id, token->id_text);
    status = sdb_table_put(auth->presented, key, token, NULL);
    if (status != SDB_OK) free_presented(server, token);
    return status;
}

/* In constant time. OpenSSL compares 16 bytes at once, but any other size byte by byte. */
static bool token_hashes_differ(const uint8_t *a, const uint8_t *b)
{
    enum { HALF = TOKEN_HASH_BYTES / 2 };

    return CRYPTO_memcmp(a, b, HALF) | CRYPTO_memcmp(a + HALF, b + HALF, TOKEN_HASH_BYTES - HALF);
}

/* Returns SDB_NOTFOUND for anything but a valid token. */
static sdb_status verify(sdb_server *server, const char *text, size_t size,
                         struct credential *out_credential)
{
    struct token_record record;
    uint8_t hash[TOKEN_HASH_BYTES];
    uint64_t id;

    if (size != SDB_TOKEN_TEXT - 1 || !sdb__token_has_prefix(text, size, &id)) return SDB_NOTFOUND;
    TRY(sdb__token_hash(server->parts->auth.hasher, text, hash));
    TRY(load_record(server, text + TOKEN_ID_AT, &record));
    if (token_hashes_differ(hash, record.hash) && !MUTANT(server_ignores_secret))
        return SDB_NOTFOUND;
    TRY(remember(server, id));
    *out_credential = (struct credential){record.info.role, id, *record.scope.text != '\0'};
    return SDB_OK;
}

sdb_status sdb__auth_check(sdb_server *server, const char *text, size_t size,
                           const struct net_address *peer, struct credential *out_credential)
{
    char address[NET_ADDRESS_TEXT_MAX];
    sdb_status status;

    if (!server->requires_auth) {
        *out_credential = auth_anonymous(server);
        return SDB_OK;
    }
    status = verify(server, text, size, out_credential);
    if (status != SDB_NOTFOUND) return status;
    metric_add(&server->parts->auth.failures, 1);
    SERVER_LOG(server, LEVEL_WARN, "refused a token",
               LOG_TEXT("peer", sdb__address_format(peer, address)));
    return FAIL(SDB_DENIED, "the token is not valid; it may have expired or been revoked");
}

sdb_status sdb__auth_scope(const sdb_server *server, struct credential credential,
                           struct token_scope *out_scope)
{
    struct token_record record;
    char id[TOKEN_ID_DIGITS];
    sdb_status status;

    *out_scope->text = '\0';
    if (!credential.is_scoped) return SDB_OK;
    format_id(credential.token_id, id);
    status = sdb__token_find(server->db, true, id, &record);
    if (status == SDB_NOTFOUND) return FAIL(SDB_DENIED, "the token has expired or was revoked");
    TRY(status);
    memcpy(out_scope->text, record.scope.text, strlen(record.scope.text) + 1);
    return SDB_OK;
}

sdb_status sdb__auth_require(const sdb_server *server, struct credential credential,
                             struct scope_need need)
{
    struct token_scope scope;

    TRY(sdb__auth_scope(server, credential, &scope));
    return sdb__scope_check(&scope, need);
}

bool sdb__auth_knows(sdb_server *server, uint64_t token_id)
{
    struct token_record record;
    char id[TOKEN_ID_DIGITS];

    format_id(token_id, id);
    return load_record(server, id, &record) != SDB_NOTFOUND;
}

bool sdb__auth_may_lag(sdb_server *server, const char *text, size_t size)
{
    uint64_t id;

    return server->requires_auth && !sdb__server_is_leader(server) &&
           sdb__server_needs_barrier(server) && size == SDB_TOKEN_TEXT - 1 &&
           sdb__token_has_prefix(text, size, &id) && !sdb__auth_knows(server, id);
}

uint64_t sdb__auth_throttle(sdb_server *server, struct credential credential)
{
    struct authenticator *auth = &server->parts->auth;
    const uint64_t max_rate = auth->max_rate;
    struct presented_token *token;
    sdb_rate_answer answer;

    if (!max_rate) return 0;
    /* An S3 client never presents the token itself. Without memory for a limiter, it must retry. */
    if (credential.token_id && remember(server, credential.token_id) != SDB_OK) return 1;
    token = sdb_table_get(auth->presented, (sdb_slice){&credential.token_id, sizeof(uint64_t)});
    if (!token) return 0;
    if (token->rate != max_rate) {
        const sdb_rate rate = {SDB_RATE_BUCKET, max_rate, NET_SECOND, 0};
        sdb_limiter *limiter;

        if (sdb_limiter_new(server->allocator, &rate, 1, &limiter) != SDB_OK) return 1;
        sdb_limiter_free(token->limiter);
        token->limiter = limiter;
        token->rate = max_rate;
    }
    if (sdb_limiter_take(token->limiter, 1, sdb__loop_now_ns(server->loop), &answer)) return 0;
    return answer.wait_ns / NET_MS + 1;
}

/* ---- revocation --------------------------------------------------------------------------- */

static void announce_revocation(sdb_server *server, const struct presented_token *token)
{
    const struct server_parts *parts = server->parts;

    SERVER_LOG(server, LEVEL_INFO, "a token is no longer valid", LOG_TEXT("id", token->id_text));
    sdb__router_revoke(server, token->id);
    for (size_t i = 0; i < parts->service_count; i++)
        if (parts->services[i].service->revoked)
            parts->services[i].service->revoked(parts->services[i].state, token->id);
}

static void drop_revoked(sdb_server *server, struct presented_token *token)
{
    (void)sdb_table_del(server->parts->auth.presented, (sdb_slice){&token->id, sizeof token->id});
    announce_revocation(server, token);
    free_presented(server, token);
}

void sdb__auth_note_revoked(sdb_server *server, const char *id)
{
    sdb_table_walk walk = {0};
    void *token;

    if (server->parts->has_stopped) return;
    while (sdb_table_next(server->parts->auth.presented, &walk, NULL, &token))
        if (strcmp(((struct presented_token *)token)->id_text, id) == 0)
            drop_revoked(server, token);
}

/* Returns false if it has started the timer to go on later. */
static bool sweep_slice(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;
    uint64_t end_ns = 0;
    sdb_table_walk walk = {0};
    void *value;

    while (sdb_table_next(auth->presented, &walk, NULL, &value)) {
        struct presented_token *token = value;
        struct token_record record;
        sdb_status status;

        if (token->is_checked) continue;
        if (!end_ns) end_ns = sdb_clock_ns() + SWEEP_SLICE_NS;
        sdb__reads_try(server, token);
        status = load_record(server, token->id_text, &record);
        if (sdb__reads_postpone_timer(server, &auth->sweep_timer)) return false;
        token->is_checked = true;
        if (status == SDB_NOTFOUND || status == SDB_CORRUPT) drop_revoked(server, token);
        if (sdb_clock_ns() >= end_ns) {
            sdb__timer_start(server->loop, &auth->sweep_timer, SWEEP_SLICE_NS);
            return false;
        }
    }
    return true;
}

void sdb__auth_sweep(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;
    sdb_table_walk walk = {0};
    void *token;

    if (!server->requires_auth || server->parts->has_stopped || !sweep_slice(server)) return;
    while (sdb_table_next(auth->presented, &walk, NULL, &token))
        ((struct presented_token *)token)->is_checked = false;
}

static void sweep_periodically(void *context)
{
    sdb_server *server = context;

    sdb__timer_start(server->loop, &server->parts->auth.sweep_timer, SWEEP_INTERVAL_NS);
    sdb__auth_sweep(server);
}

sdb_status sdb__auth_init(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;

    TRY(sdb_table_new(server->allocator, &auth->presented));
    sdb__metric_register(server, &auth->failures, METRIC_COUNTER, "sdb_auth_failures_total",
                         "Tokens that were presented and refused.");
    /* Without authentication, all clients share the rate of id 0. */
    if (!server->requires_auth) return remember(server, 0);
    TRY(sdb__token_hasher_new(&auth->hasher));
    auth->sweep_timer = (struct net_timer){.run = sweep_periodically, .context = server};
    sdb__timer_start(server->loop, &auth->sweep_timer, SWEEP_INTERVAL_NS);
    return SDB_OK;
}

void sdb__auth_done(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;
    sdb_table_walk walk = {0};
    void *token;

    while (auth->presented && sdb_table_next(auth->presented, &walk, NULL, &token))
        free_presented(server, token);
    sdb_table_free(auth->presented);
    sdb__token_hasher_free(auth->hasher);
}

/* ---- the first token ---------------------------------------------------------------------- */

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
static void mark_as_served(void *context)
{
    sdb_server *server = context;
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

static void ensure_token_again(void *context)
{
    sdb_server *server = context;

    server->parts->auth.is_creating_token = false;
    if (sdb__server_is_leader(server) && !server->parts->has_stopped)
        sdb__auth_ensure_token(server);
}

void sdb__auth_ensure_token(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;
    sdb_status status = SDB_OK;
    bool has_any;

    if (!server->parts->leadership.replicator->has_quorum_commits || auth->is_creating_token)
        return;
    sdb__reads_try(server, &auth->is_creating_token);
    has_any = has_tokens(server, &status);
    auth->is_creating_token = sdb__reads_postpone(server, ensure_token_again, server);
    if (auth->is_creating_token || has_any || status != SDB_OK) return;
    if (server->requires_auth && !server->parts->token_file && choose_token_file(server) != SDB_OK)
        return;
    auth->is_creating_token =
        sdb__job_spawn(server, server->requires_auth ? create_token_on_worker : mark_as_served,
                       after_token_job, server) == SDB_OK;
}
