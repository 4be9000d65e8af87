/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_auth.c: checks tokens, and notices when they are revoked.
 *
 * Each check reads the token's record from the database, so no cache can be stale, whichever thread
 * or process revoked it. The loop reads a cached record itself; a reader reads any other.
 * Connections that stay open are covered by a sweep over the tokens that clients have presented.
 */
#include <openssl/crypto.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/core/server_parts.h"
#include "services/core/token_store.h"

#define SWEEP_INTERVAL_NS (500 * NET_MS)

struct presented_token {
    uint64_t id;
    char id_text[SDB_TOKEN_ID_TEXT];
    sdb_limiter *limiter; /* NULL until its rate is limited */
    uint64_t rate;        /* of the limiter */
    char *scope;          /* NULL until a record with one has been read */
};

/* What is checked: the id of a token, and its secret if a client has presented one. */
struct token_claim {
    uint64_t id;
    bool has_secret;
    uint8_t hash[TOKEN_HASH_BYTES];
    struct net_address peer;
    struct credential *out_credential;
};

/* A check that waits for a reader, or for a barrier and then for a reader again. */
struct pending_check {
    sdb_server *server;
    struct token_claim claim;
    struct durable_wait *wait;
    struct server_read read;
    struct durable_wait barrier; /* its `done` is set once it has been used */
    struct token_record record;
    uint64_t revocations; /* when the read was submitted */
};

/* ---- presented tokens --------------------------------------------------------------------- */

static struct presented_token *find_presented(const sdb_server *server, uint64_t id)
{
    return sdb_table_get(server->parts->auth.presented, (sdb_slice){&id, sizeof id});
}

static void free_presented(sdb_server *server, struct presented_token *token)
{
    sdb_limiter_free(token->limiter);
    sdb__mem_free(server->allocator, token->scope);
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

static sdb_status remember_record(sdb_server *server, uint64_t id,
                                  const struct token_record *record)
{
    struct presented_token *token;

    TRY(remember(server, id));
    if (!*record->scope.text) return SDB_OK;
    token = find_presented(server, id);
    if (!token->scope) token->scope = sdb__mem_strdup(server->allocator, record->scope.text);
    return token->scope ? SDB_OK : SDB_NOMEM;
}

/* ---- checking ----------------------------------------------------------------------------- */

/* In constant time. OpenSSL compares 16 bytes at once, but any other size byte by byte. */
static bool token_hashes_differ(const uint8_t *a, const uint8_t *b)
{
    enum { HALF = TOKEN_HASH_BYTES / 2 };

    return CRYPTO_memcmp(a, b, HALF) | CRYPTO_memcmp(a + HALF, b + HALF, TOKEN_HASH_BYTES - HALF);
}

static sdb_status refuse_token(sdb_server *server, const struct net_address *peer)
{
    char address[NET_ADDRESS_TEXT_MAX];

    metric_add(&server->parts->auth.failures, 1);
    SERVER_LOG(server, LEVEL_WARN, "refused a token",
               LOG_TEXT("peer", sdb__address_format(peer, address)));
    return FAIL(SDB_DENIED, "the token is not valid; it may have expired or been revoked");
}

static sdb_status refuse_revoked(void)
{
    return FAIL(SDB_DENIED, "the token has expired or was revoked");
}

/* `status` is the result of reading the record. */
static sdb_status judge(sdb_server *server, const struct token_claim *claim, sdb_status status,
                        const struct token_record *record)
{
    if (status == SDB_OK && claim->has_secret && token_hashes_differ(claim->hash, record->hash) &&
        !MUTANT(server_ignores_secret))
        status = SDB_NOTFOUND;
    if (status == SDB_NOTFOUND)
        return claim->has_secret ? refuse_token(server, &claim->peer) : refuse_revoked();
    if (status == SDB_OK) status = remember_record(server, claim->id, record);
    if (status != SDB_OK) { /* the details may name files, and the client may be unknown */
        SERVER_LOG(server, LEVEL_ERROR, "cannot check a token", LOG_TEXT("error", sdb_errmsg()));
        return FAIL(status, "cannot check the token; see the server's log");
    }
    if (claim->out_credential)
        *claim->out_credential =
            (struct credential){record->info.role, claim->id, *record->scope.text != '\0'};
    return SDB_OK;
}

static sdb_status read_record(const sdb_server *server, uint64_t id,
                              struct token_record *out_record)
{
    char digits[TOKEN_ID_DIGITS];
    sdb_status status;

    format_id(id, digits);
    status = sdb__token_find(server->db, false, digits, out_record);
    return status == SDB_NOTFOUND ? sdb__token_find(server->db, true, digits, out_record) : status;
}

static sdb_status read_claimed_record(void *context)
{
    struct pending_check *check = context;

    return read_record(check->server, check->claim.id, &check->record);
}

static void submit_check(struct pending_check *check)
{
    check->revocations = check->server->parts->auth.revocations;
    sdb__read_submit(check->server, &check->read);
}

static void finish_check(struct pending_check *check, sdb_status status)
{
    struct durable_wait *wait = check->wait;

    sdb__mem_free(check->server->allocator, check);
    wait->done(wait->context, status);
}

static void read_after_barrier(void *context, sdb_status status)
{
    struct pending_check *check = context;

    if (status == SDB_OK) submit_check(check);
    else finish_check(check, FAIL(SDB_BUSY, AUTH_NO_QUORUM));
}

/* Only a token that this node does not know waits, so without a quorum it cannot be judged. */
static void after_record(void *context, sdb_status status)
{
    struct pending_check *check = context;
    sdb_server *server = check->server;

    if (status == SDB_NOTFOUND && check->claim.has_secret && !check->barrier.done &&
        !sdb__server_is_leader(server) && sdb__server_needs_barrier(server)) {
        check->barrier = (struct durable_wait){.done = read_after_barrier, .context = check};
        sdb__read_barrier(server, &check->barrier);
    } else if (status == SDB_OK && check->revocations != server->parts->auth.revocations) {
        submit_check(check); /* if it was this token's, the client has missed the announcement */
    } else {
        finish_check(check, judge(server, &check->claim, status, &check->record));
    }
}

static sdb_status check_claim(sdb_server *server, const struct token_claim *claim,
                              struct durable_wait *wait)
{
    struct pending_check *check;
    struct token_record record;
    char digits[TOKEN_ID_DIGITS];

    format_id(claim->id, digits);
    if (sdb__token_find_cached(server->db, digits, &record) == SDB_OK)
        return judge(server, claim, SDB_OK, &record);
    /* A reader would wait for the store. The details name files, and the client may be unknown. */
    if (sdb__server_check_current(server) != SDB_OK)
        return FAIL(SDB_BUSY, "the server has lost its lease on the database");
    if (claim->has_secret) TRY(sdb__read_check_room(server));
    check = sdb__mem_alloc(server->allocator, sizeof *check);
    if (!check) return FAIL(SDB_NOMEM, "out of memory");
    *check = (struct pending_check){
        .server = server, .claim = *claim, .wait = wait,
        .read = {.run = read_claimed_record, .done = after_record, .context = check}};
    submit_check(check);
    return AUTH_PENDING;
}

sdb_status sdb__auth_check(sdb_server *server, sdb_slice token, const struct net_address *peer,
                           struct credential *out_credential, struct durable_wait *wait)
{
    struct token_claim claim = {
        .has_secret = true, .peer = *peer, .out_credential = out_credential};

    if (!server->requires_auth) {
        *out_credential = auth_anonymous(server);
        return SDB_OK;
    }
    if (token.size != SDB_TOKEN_TEXT - 1 ||
        !sdb__token_has_prefix(token.data, token.size, &claim.id))
        return refuse_token(server, peer);
    TRY(sdb__token_hash(server->parts->auth.hasher, token.data, claim.hash));
    return check_claim(server, &claim, wait);
}

sdb_status sdb__auth_confirm(sdb_server *server, struct credential credential,
                             struct durable_wait *wait)
{
    if (!credential.token_id) return SDB_OK;
    return check_claim(server, &(struct token_claim){.id = credential.token_id}, wait);
}

/* ---- scopes and rates --------------------------------------------------------------------- */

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
    if (status == SDB_NOTFOUND) return refuse_revoked();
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

sdb_status sdb__auth_cached_scope(const sdb_server *server, struct credential credential,
                                  struct token_scope *out_scope)
{
    const struct presented_token *token;

    *out_scope->text = '\0';
    if (!credential.is_scoped) return SDB_OK;
    token = find_presented(server, credential.token_id);
    if (!token || !token->scope) return refuse_revoked();
    memcpy(out_scope->text, token->scope, strlen(token->scope) + 1);
    return SDB_OK;
}

sdb_status sdb__auth_cached_require(const sdb_server *server, struct credential credential,
                                    struct scope_need need)
{
    struct token_scope scope;

    TRY(sdb__auth_cached_scope(server, credential, &scope));
    return sdb__scope_check(&scope, need);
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
    token = find_presented(server, credential.token_id);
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
    server->parts->auth.revocations++;
    while (sdb_table_next(server->parts->auth.presented, &walk, NULL, &token))
        if (strcmp(((struct presented_token *)token)->id_text, id) == 0)
            drop_revoked(server, token);
}

static sdb_status find_revoked(void *context)
{
    const sdb_server *server = context;
    struct authenticator *auth = &server->parts->auth;
    size_t gone = 0;

    for (size_t i = 0; i < auth->swept_count && !sdb__jobs_cancelled(server); i++) {
        struct token_record record;
        const sdb_status status = read_record(server, auth->swept_ids[i], &record);

        if (status == SDB_NOTFOUND || status == SDB_CORRUPT || status == SDB_INVALID)
            auth->swept_ids[gone++] = auth->swept_ids[i];
    }
    auth->swept_count = gone;
    return SDB_OK;
}

static void finish_sweep(void *context, sdb_status status)
{
    sdb_server *server = context;
    struct authenticator *auth = &server->parts->auth;

    (void)status;
    for (size_t i = 0; i < auth->swept_count && !server->parts->has_stopped; i++) {
        struct presented_token *token = find_presented(server, auth->swept_ids[i]);

        if (token) drop_revoked(server, token);
    }
    sdb__mem_free(server->allocator, auth->swept_ids);
    auth->swept_ids = NULL;
}

/* While a sweep runs, or without memory, the timer tries again. */
void sdb__auth_sweep(sdb_server *server)
{
    struct authenticator *auth = &server->parts->auth;
    const size_t count = sdb_table_count(auth->presented);
    sdb_table_walk walk = {0};
    void *token;

    if (!server->requires_auth || server->parts->has_stopped || !count || auth->swept_ids) return;
    auth->swept_ids = sdb__mem_zalloc(server->allocator, count, sizeof *auth->swept_ids);
    if (!auth->swept_ids) return;
    for (auth->swept_count = 0; sdb_table_next(auth->presented, &walk, NULL, &token);)
        auth->swept_ids[auth->swept_count++] = ((struct presented_token *)token)->id;
    auth->sweep =
        (struct server_read){.run = find_revoked, .done = finish_sweep, .context = server};
    sdb__read_submit(server, &auth->sweep);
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
