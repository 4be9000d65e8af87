/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_access.c: admits a request: its API key or JWT, its scopes, and the rate limits. */
#include <openssl/crypto.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/guard/rate.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/web/gateway/gateway.h"

enum { PREFIX_BYTES = sizeof GATEWAY_KEY_PREFIX - 1, KEY_TEXT = PREFIX_BYTES + SDB_TOKEN_TEXT };
enum { CACHED_RECORD_BYTES = 2048 }; /* a reader reads a larger record */
enum { KEY_READS_MAX = 20000 };      /* a read may outlast its connection */

#define INVALID_KEY "the API key is unknown, expired or revoked"

static uint64_t unix_ms(const struct gateway_call *call)
{
    return sdb__loop_unix_ns(call->gateway->server->loop) / NET_MS;
}

/* `granted` is an array of names, or a string of names that spaces separate. */
static sdb_status check_scopes(struct gateway_call *call, struct json granted)
{
    const struct gateway_list *scopes = &call->route->rules.scopes;
    const char *words = "";

    if (scopes->count && granted.from && *granted.from == '"')
        TRY(sdb__field_text(&(struct json_field){"scope", granted}, &call->arena, &words));
    for (size_t i = 0; i < scopes->count; i++) {
        const char *name = scopes->items[i].name;
        bool is_granted = sdb__jwt_lists(granted, name);

        for (const char *at = words; *at && !is_granted; at += *at == ' ') {
            const size_t size = strcspn(at, " ");

            is_granted = size == strlen(name) && memcmp(at, name, size) == 0;
            at += size;
        }
        if (is_granted) continue;
        call->error_status = 403;
        return FAIL(SDB_DENIED, "this route needs the scope %s", name);
    }
    return SDB_OK;
}

static sdb_status read_consumer(struct gateway_call *call, struct json object, const char *name)
{
    const struct json_field field = {name, json_member(object, name)};

    /* Some issuers write a numeric user id as "sub". */
    if (field.value.from && ascii_is_digit(*field.value.from))
        return sdb__field_json(&field, &call->arena, &call->values.consumer);
    return sdb__field_text(&field, &call->arena, &call->values.consumer);
}

/* ---- credentials -------------------------------------------------------------------------- */

sdb_status sdb__gateway_key_info(sdb_slice record, struct json *out_info)
{
    if (record.size > TOKEN_HASH_BYTES &&
        sdb__json_whole((const uint8_t *)record.data + TOKEN_HASH_BYTES,
                        record.size - TOKEN_HASH_BYTES, out_info))
        return SDB_OK;
    return FAIL(SDB_CORRUPT, "a record in " GATEWAY_KEYS " is damaged");
}

static sdb_status check_key_record(struct gateway_call *call, const char *token, sdb_slice record)
{
    uint8_t hash[TOKEN_HASH_BYTES];
    uint64_t expires_ms = UINT64_MAX;
    struct json info;

    TRY(sdb__gateway_key_info(record, &info));
    TRY(sdb__token_hash(call->gateway->hasher, token, hash));
    TRY(sdb__field_number(&(struct json_field){"expires_ms", json_member(info, "expires_ms")},
                          0, INT64_MAX, &expires_ms));
    if (CRYPTO_memcmp(hash, record.data, sizeof hash) != 0 || unix_ms(call) >= expires_ms)
        return FAIL(SDB_DENIED, INVALID_KEY);
    TRY(read_consumer(call, info, "consumer"));
    return check_scopes(call, json_member(info, "scopes"));
}

static const char *id_of_key(const char *key, char out_id[SDB_TOKEN_ID_TEXT])
{
    out_id[TOKEN_ID_DIGITS] = '\0';
    return memcpy(out_id, key + PREFIX_BYTES + TOKEN_ID_AT, TOKEN_ID_DIGITS);
}

static sdb_status copy_key_record(sdb_txn *txn, void *context)
{
    struct gateway_call *call = context;
    const struct stored_config config = {call->gateway->server->db, txn, GATEWAY_KEYS};
    char id[SDB_TOKEN_ID_TEXT];
    sdb_slice record;

    TRY(sdb__stored_get(&config, "key", id_of_key(call->credential, id), &record));
    call->key_record =
        (sdb_slice){gateway_copy(&call->arena, record.data, record.size), record.size};
    return call->key_record.data ? SDB_OK : SDB_NOMEM;
}

static sdb_status read_key_record(void *context)
{
    struct gateway_call *call = context;

    return sdb_txn_run(call->gateway->server->db, SDB_TXN_READ, copy_key_record, call, 0);
}

static void after_key_record(void *context, sdb_status status)
{
    struct gateway_call *call = context;

    call->gateway->key_reads--;
    if (status == SDB_OK || status == SDB_NOTFOUND) call->resume.run(call);
    else sdb__gateway_fail(call, status);
}

/* Keys are read on each request, so a revocation has no cache to invalidate. */
static sdb_status check_key(struct gateway_call *call, const char *key)
{
    sdb_server *server = call->gateway->server;
    char id[SDB_TOKEN_ID_TEXT], bytes[CACHED_RECORD_BYTES];
    size_t size = 0;

    if (strlen(key) != KEY_TEXT - 1 || strncmp(key, GATEWAY_KEY_PREFIX, PREFIX_BYTES) != 0 ||
        !sdb__token_has_prefix(key + PREFIX_BYTES, TOKEN_SECRET_AT, NULL))
        return FAIL(SDB_DENIED, INVALID_KEY);
    call->credential = key;
    if (call->key_record.data) return check_key_record(call, key + PREFIX_BYTES, call->key_record);
    if (call->key_read.run) return FAIL(SDB_DENIED, INVALID_KEY);
    if (sdb__stored_get_cached(server->db, GATEWAY_KEYS, "key", id_of_key(key, id), bytes,
                               sizeof bytes, &size))
        return check_key_record(call, key + PREFIX_BYTES, (sdb_slice){bytes, size});
    if (call->gateway->key_reads == KEY_READS_MAX)
        return FAIL(SDB_BUSY, "%d requests wait for the check of their API key", KEY_READS_MAX);
    call->gateway->key_reads++;
    call->key_read =
        (struct server_read){.run = read_key_record, .done = after_key_record, .context = call};
    sdb__read_submit(server, &call->key_read);
    return SDB_END;
}

static sdb_status check_jwt(struct gateway_call *call, const char *token)
{
    struct json *claims = &call->values.claims, scopes;

    call->credential = token;
    if (call->route->jwks) TRY(sdb__gateway_jwks_verify(call, token, unix_ms(call)));
    else TRY(sdb__jwt_verify(&call->route->rules.jwt, token, unix_ms(call), &call->arena, claims));
    TRY(read_consumer(call, *claims, "sub"));
    scopes = json_member(*claims, "scope");
    return check_scopes(call, scopes.from ? scopes : json_member(*claims, "scp"));
}

/* Of a repeated header, the back end might read another value than the verified one. */
static sdb_status find_credential(const struct http_request *http, const char *name,
                                  const char **out_text)
{
    for (size_t i = 0; i < http->header_count; i++) {
        const char *text = http->headers[i].value;

        if (strcmp(http->headers[i].name, name) != 0) continue;
        if (*out_text) return FAIL(SDB_INVALID, "the header %s is repeated", name);
        if (ascii_ncasecmp(text, "Bearer ", 7) == 0) text += 7;
        *out_text = text + strspn(text, " ");
    }
    return SDB_OK;
}

static sdb_status authenticate(struct gateway_call *call)
{
    const struct gateway_rules *rules = &call->route->rules;
    const char *key = NULL, *token = NULL;

    if (!rules->has_auth) return SDB_OK;
    if (rules->key_header) TRY(find_credential(call->http, rules->key_header, &key));
    if (jwt_is_configured(&rules->jwt)) TRY(find_credential(call->http, "authorization", &token));
    /* A token reaches the back end, so it is verified even if there is also a key. */
    if (token && (token != key || strchr(token, '.'))) return check_jwt(call, token);
    if (!key && rules->key_parameter) {
        char *text = sdb__arena_alloc(&call->arena, KEY_TEXT);
        sdb_status status;

        if (!text) return SDB_NOMEM;
        status = sdb__url_query_get(call->http->query, rules->key_parameter, text, KEY_TEXT, NULL);
        if (status != SDB_NOTFOUND) key = status == SDB_OK ? text : "";
    }
    if (key) return check_key(call, key);
    if (!rules->key_header) return FAIL(SDB_DENIED, "this route needs a bearer token");
    return FAIL(SDB_DENIED, "this route needs %san API key in the header %s",
                jwt_is_configured(&rules->jwt) ? "a bearer token, or " : "", rules->key_header);
}

/* ---- rate limits -------------------------------------------------------------------------- */

/* An IPv6 client usually controls a whole /64. */
static sdb_slice network_of(const struct net_address *peer)
{
    static const uint8_t zeros[8];

    return (sdb_slice){peer->ip, peer->is_v6 && memcmp(peer->ip, zeros, 8) != 0 ? 8 : 16};
}

/* The key has the limit's values and no route version, so other changes do not refill a bucket. */
static sdb_status pin_bucket(struct gateway_call *call, const struct gateway_limit *limit,
                             sdb_cached **out_bucket)
{
    const struct gateway *gateway = call->gateway;
    const char *consumer = limit->by == LIMIT_BY_CONSUMER ? call->values.consumer : NULL;
    const sdb_slice client = limit->by == LIMIT_BY_ROUTE ? (sdb_slice){"", 0}
                             : consumer                  ? (sdb_slice){consumer, strlen(consumer)}
                                                         : network_of(&call->http->peer);
    const uint64_t kind[] = {limit->rate.count, limit->rate.period_ns, limit->rate.burst, limit->by,
                             consumer && call->values.claims.from};
    const uint64_t digest = sdb__digest(call->route->name, strlen(call->route->name),
                                        sdb__digest(kind, sizeof kind, 0));
    uint8_t *bytes = sdb__arena_alloc(&call->arena, sizeof digest + client.size);
    const sdb_slice key = {bytes, sizeof digest + client.size};
    struct rate_state *state;
    sdb_status status;

    if (!bytes) return SDB_NOMEM;
    put_u64(bytes, digest);
    memcpy(bytes + sizeof digest, client.data, client.size);
    *out_bucket = sdb_cache_pin(gateway->buckets, key);
    if (*out_bucket) return SDB_OK;
    state = sdb__mem_zalloc(gateway->server->allocator, 1, sizeof *state);
    if (!state) return SDB_NOMEM;
    status = sdb_cache_put(gateway->buckets, key, state, sizeof *state, 0, out_bucket);
    if (status != SDB_OK) sdb__mem_free(gateway->server->allocator, state);
    return status;
}

/* Applies the limits by IP address, or the others. A refusal uses up none of them. */
static sdb_status apply_limits(struct gateway_call *call, bool by_ip)
{
    const struct gateway_rules *rules = &call->route->rules;
    sdb_cached *buckets[GATEWAY_MAX_LIMITS];
    struct rate_state states[GATEWAY_MAX_LIMITS];
    sdb_status status = SDB_OK;
    size_t count = 0;

    for (size_t i = 0; status == SDB_OK && i < rules->limit_count; i++) {
        const struct gateway_limit *limit = &rules->limits[i];
        sdb_rate_answer answer;

        if ((limit->by == LIMIT_BY_IP) != by_ip) continue;
        status = pin_bucket(call, limit, &buckets[count]);
        if (status != SDB_OK) break;
        states[count] = *(struct rate_state *)buckets[count]->value;
        if (!sdb__rate_take(&limit->rate, &states[count++], 1, call->http->start_ns, 0, &answer)) {
            sdb__gateway_add_number(call, "retry-after", answer.wait_ns / NET_SECOND + 1);
            call->error_status = 429;
            status = FAIL(SDB_BUSY, "the rate limit is exceeded");
        }
        if (call->limit && call->allowance.left < answer.left) continue;
        call->limit = limit;
        call->allowance = answer;
    }
    for (size_t i = 0; i < count; i++) {
        if (status == SDB_OK) *(struct rate_state *)buckets[i]->value = states[i];
        sdb_cache_unpin(call->gateway->buckets, buckets[i]);
    }
    return status;
}

sdb_status sdb__gateway_admit(struct gateway_call *call)
{
    /* Limits by address come first, so that they also bound the work for invalid credentials. */
    sdb_status status = call->has_passed_address_limits ? SDB_OK : apply_limits(call, true);

    call->has_passed_address_limits = status == SDB_OK;
    if (status == SDB_OK) status = authenticate(call);
    if (status == SDB_END) return status;
    if (status == SDB_OK) status = apply_limits(call, false);
    if (status == SDB_DENIED && !call->error_status) {
        call->error_status = 401;
        (void)sdb__http_add_header(call->http, "www-authenticate",
                                   jwt_is_configured(&call->route->rules.jwt) ? "Bearer"
                                                                              : "ApiKey");
    }
    if (call->limit) {
        sdb__gateway_add_number(call, "ratelimit-limit", call->limit->rate.count);
        sdb__gateway_add_number(call, "ratelimit-remaining", call->allowance.left);
        sdb__gateway_add_number(call, "ratelimit-reset",
                                (call->allowance.free_ns + NET_SECOND - 1) / NET_SECOND);
    }
    return status;
}
