/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_login.c: passwords, login tokens and rate limits.
 *
 * A worker hashes the password with scrypt, and a write then stores the result. A token is 256
 * random bits, stored as its SHA-256. Raising a user's generation ends all of that user's logins.
 */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/sha256.h"
#include "engine/text/hex.h"
#include "services/web/chat/chat.h"

#define TOKEN_PREFIX "chat_"
#define SCRYPT_MAX_MEMORY ((uint64_t)300 << 20)

enum { SALT_BYTES = 16, HASH_BYTES = 32, SCRYPT_R = 8, SCRYPT_P = 3 };
enum { PASSWORD_MIN = 8, PASSWORD_MAX = 1024, IPV6_NETWORK_BYTES = 8 };

/* What the worker passes to the write. */
struct credentials {
    struct chat_name name;
    uint64_t generation;         /* of the user whose password was verified */
    struct chat_record password; /* a new one, if its text is set */
    uint8_t salt_and_hash[SALT_BYTES + HASH_BYTES];
    char display_name[CHAT_LABEL_MAX + 1];
    bool sets_disabled, is_disabled;
};

/* ---- tokens and admission ----------------------------------------------------------------- */

static struct chat_key key_of_token(const char *token, size_t size)
{
    uint8_t digest[SHA256_SIZE];
    char hash[2 * sizeof digest + 1];

    sdb__sha256(token, size, NULL, 0, digest);
    hex_encode(digest, sizeof digest, hash);
    return KEY_LOGIN(hash);
}

struct chat_key sdb__chat_login_key(const struct api_request *request)
{
    const char *text = http_request_header(request->http, "authorization");

    if (text && ascii_ncasecmp(text, "Bearer ", 7) != 0) text = NULL;
    if (!text && request->route->flags & ROUTE_WEBSOCKET)
        text = http_request_header(request->http, "sec-websocket-protocol");
    if (text) text = strstr(text, TOKEN_PREFIX);
    return text ? key_of_token(text, strcspn(text, ", \t")) : KEY_LOGIN("");
}

sdb_status sdb__chat_check_login(struct chat_store *store, struct chat_key key,
                                 struct chat_name *out_name, struct chat_record *out_account)
{
    struct chat_record login;
    uint64_t expires_ms = 0;

    TRY(sdb__chat_load_or_empty(store, key, &login));
    if (login.text.size)
        TRY(sdb_expiry_get(store->txn, store->keyspace, chat_slice(key.text), &expires_ms));
    /* Writers can delay the expiry of the record, but must not prolong a login. */
    if (login.text.size && (!expires_ms || expires_ms > sdb__clock_unix_ms())) {
        TRY(sdb__chat_parse_name(login.text, out_name));
        TRY(sdb__chat_load(store, KEY_USER(out_name->text), out_account));
        if (login.login.generation == out_account->user.generation) return SDB_OK;
    }
    return FAIL(SDB_DENIED, "this route needs a valid login token from POST /v1/chat/login");
}

sdb_status sdb__chat_throttle(struct chat *chat, struct chat_limiter *limiter, sdb_slice key)
{
    const size_t slot = sdb__digest(key.data, key.size, chat->limiter_seed) % CHAT_LIMITER_SLOTS;
    sdb_rate_answer answer;
    bool passes;

    if (!limiter->rate.count) return SDB_OK;
    pthread_mutex_lock(&chat->lock);
    passes = sdb__rate_take(&limiter->rate, &limiter->slots[slot], 1, sdb_clock_ns(), 0, &answer);
    pthread_mutex_unlock(&chat->lock);
    if (passes) return SDB_OK;
    return FAIL(SDB_LIMIT, "too many requests (%s); try again in %" PRIu64 " s", limiter->setting,
                answer.wait_ns / NET_SECOND + 1);
}

sdb_status sdb__chat_admit_user(struct api_request *request)
{
    struct chat_store store = {.arena.allocator = request->server->allocator};
    struct chat *chat = request->state;
    struct chat_record account;
    struct chat_name name;
    sdb_status status;

    if (request->is_forwarded) return SDB_OK; /* each step checks the login again */
    status = sdb__chat_store_begin(request->server->db, &store);
    if (status == SDB_OK)
        status = sdb__chat_check_login(&store, sdb__chat_login_key(request), &name, &account);
    sdb__chat_store_end(&store);
    TRY(status);
    return sdb__chat_throttle(chat, &chat->requests, chat_slice(name.text));
}

sdb_status sdb__chat_admit_guest(struct api_request *request)
{
    const struct net_address *peer = &request->http->peer;
    /* One IPv6 client has a whole /64. Mapped IPv4 addresses all lie in ::/64. */
    const size_t size = peer->is_v6 && get_u64(peer->ip) ? IPV6_NETWORK_BYTES : sizeof peer->ip;
    struct chat *chat = request->state;

    if (request->is_forwarded) return SDB_OK;
    return sdb__chat_throttle(chat, &chat->logins_by_address, (sdb_slice){peer->ip, size});
}

static sdb_status fill_random(uint8_t *bytes, int size)
{
    return RAND_bytes(bytes, size) == 1 ? SDB_OK : FAIL(SDB_IO, "cannot get random bytes");
}

static sdb_status issue_token(struct chat_call *call, const char *name)
{
    const struct chat_record login = {.login = {call->account.user.generation},
                                      .text = chat_slice(name)};
    const uint64_t expires_ms = sdb__clock_unix_ms() + call->chat->login_ttl_ms;
    uint8_t secret[32];
    char token[sizeof TOKEN_PREFIX + 2 * sizeof secret] = TOKEN_PREFIX;
    struct chat_key key;

    TRY(fill_random(secret, sizeof secret));
    hex_encode(secret, sizeof secret, token + strlen(TOKEN_PREFIX));
    key = key_of_token(token, strlen(token));
    sdb__write_format(&call->out, "{\"name\":\"%s\",\"token\":\"%s\",\"expires_ms\":%" PRIu64 "}",
                      name, token, expires_ms);
    TRY(sdb__chat_save(&call->store, key, &login));
    return sdb_expiry_set(call->store.txn, call->store.keyspace, chat_slice(key.text), expires_ms);
}

sdb_status sdb__chat_logout(struct chat_call *call)
{
    TRY(sdb__chat_remove(&call->store, sdb__chat_login_key(call->request)));
    return sdb__chat_emit(call, (struct chat_event){CHAT_CHECK_LOGINS, .user = call->user});
}

/* ---- passwords, on a worker --------------------------------------------------------------- */

static sdb_status run_scrypt(const char *password, const struct chat_record *stored,
                             uint8_t out_hash[HASH_BYTES])
{
    if (stored->text.size != SALT_BYTES + HASH_BYTES || stored->scrypt.log_n > 63)
        return FAIL(SDB_CORRUPT, "a stored password hash is damaged");
    if (EVP_PBE_scrypt(password, strlen(password), stored->text.data, SALT_BYTES,
                       UINT64_C(1) << stored->scrypt.log_n, stored->scrypt.r, stored->scrypt.p,
                       SCRYPT_MAX_MEMORY, out_hash, HASH_BYTES) != 1)
        return FAIL(SDB_BUSY, "OpenSSL could not compute scrypt");
    return SDB_OK;
}

static struct chat_record new_password(const struct chat_call *call)
{
    const struct credentials *given = call->data;

    return (struct chat_record){.scrypt = {call->chat->password_cost, SCRYPT_R, SCRYPT_P},
                                .text = {given->salt_and_hash, sizeof given->salt_and_hash}};
}

static sdb_status hash_password(struct chat_call *call, const struct json_field *field)
{
    struct credentials *given = call->data;
    const char *password = "";

    TRY(sdb__field_text(field, &call->store.arena, &password));
    if (strlen(password) < PASSWORD_MIN || strlen(password) > PASSWORD_MAX)
        return FAIL(SDB_INVALID, "a password must have %d to %d bytes", PASSWORD_MIN, PASSWORD_MAX);
    given->password = new_password(call);
    TRY(fill_random(given->salt_and_hash, SALT_BYTES));
    return run_scrypt(password, &given->password, given->salt_and_hash + SALT_BYTES);
}

static sdb_status refuse_password(struct chat_call *call)
{
    metric_add(&call->chat->failed_logins, 1);
    return FAIL(SDB_DENIED, "wrong user name or password");
}

static sdb_status verify_password(struct chat_call *call, const struct json_field *field)
{
    struct credentials *given = call->data;
    const char *name = given->name.text, *password = "";
    struct chat_record stored, user;
    uint8_t hash[HASH_BYTES];

    TRY(sdb__field_require(field));
    TRY(sdb__field_text(field, &call->store.arena, &password));
    if (sdb__chat_throttle(call->chat, &call->chat->logins_by_name, chat_slice(name)) != SDB_OK) {
        call->http_status = 429;
        return SDB_LIMIT;
    }
    TRY(sdb__chat_load_or_empty(&call->store, KEY_USER(name), &user));
    TRY(sdb__chat_load_or_empty(&call->store, KEY_PASSWORD(name), &stored));
    if (!user.user.created_ms) stored = new_password(call); /* an unknown name takes as long */
    TRY(run_scrypt(password, &stored, hash));
    if (CRYPTO_memcmp(hash, (const uint8_t *)stored.text.data + SALT_BYTES, HASH_BYTES) != 0 ||
        !user.user.created_ms)
        return refuse_password(call);
    given->generation = user.user.generation;
    return user.user.is_disabled ? FAIL(SDB_DENIED, "this account is disabled") : SDB_OK;
}

static sdb_status read_display_name(struct chat_call *call, const struct json_field *field)
{
    struct credentials *given = call->data;
    sdb_slice text = {"", 0};

    TRY(sdb__chat_field_label(call, field, &text));
    memcpy(given->display_name, text.data, text.size);
    return SDB_OK;
}

/* ---- operations --------------------------------------------------------------------------- */

static sdb_status load_account(struct chat_call *call)
{
    const struct credentials *given = call->data;

    return sdb__chat_load_or_empty(&call->store, KEY_USER(given->name.text), &call->account);
}

/* Applies the credentials to call->account, which is empty for a new user. */
static sdb_status save_account(struct chat_call *call)
{
    const struct credentials *given = call->data;
    struct chat_record *account = &call->account, counters;
    const char *name = given->name.text;

    if (!account->user.created_ms) {
        if (!given->password.text.size) return FAIL(SDB_INVALID, "a new user needs a password");
        account->user.created_ms = sdb__clock_unix_ms();
        account->text = chat_slice(name);
        TRY(sdb__chat_load_or_empty(&call->store, KEY_COUNTERS, &counters));
        counters.counters.users++;
        TRY(sdb__chat_save(&call->store, KEY_COUNTERS, &counters));
    }
    if (*given->display_name) account->text = chat_slice(given->display_name);
    if (given->sets_disabled) account->user.is_disabled = given->is_disabled;
    if (given->password.text.size || given->is_disabled) account->user.generation++;
    if (given->password.text.size)
        TRY(sdb__chat_save(&call->store, KEY_PASSWORD(name), &given->password));
    TRY(sdb__chat_save(&call->store, KEY_USER(name), account));
    return sdb__chat_emit(call, (struct chat_event){CHAT_CHECK_LOGINS, .user = given->name});
}

static sdb_status prepare_registration(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "name"}, {.name = "password"}, {.name = "display_name"}};
    struct credentials *given = call->data;

    if (!call->chat->allows_registration)
        return FAIL(SDB_DENIED, "registration is closed; ask the operator for an account");
    TRY(CHAT_BODY(call, fields));
    TRY(sdb__chat_json_name(fields[0].value, &call->store.arena, &given->name));
    TRY(read_display_name(call, &fields[2]));
    TRY(hash_password(call, &fields[1]));
    return sdb__chat_create_index(call->chat->server->db);
}

static sdb_status finish_registration(struct chat_call *call)
{
    const struct credentials *given = call->data;

    TRY(load_account(call));
    if (call->account.user.created_ms)
        return FAIL(SDB_EXISTS, "the user name %s is taken", given->name.text);
    TRY(save_account(call));
    return issue_token(call, given->name.text);
}

static sdb_status prepare_login(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "name"}, {.name = "password"}};
    struct credentials *given = call->data;

    TRY(CHAT_BODY(call, fields));
    TRY(sdb__chat_json_name(fields[0].value, &call->store.arena, &given->name));
    return verify_password(call, &fields[1]);
}

static sdb_status prepare_password_change(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "password"}, {.name = "new_password"}};
    struct credentials *given = call->data;

    given->name = call->user;
    TRY(CHAT_BODY(call, fields));
    TRY(verify_password(call, &fields[0]));
    return hash_password(call, &fields[1]);
}

static sdb_status finish_login(struct chat_call *call)
{
    const struct credentials *given = call->data;

    TRY(load_account(call));
    if (call->account.user.generation != given->generation) return refuse_password(call);
    if (given->password.text.size) TRY(save_account(call));
    return issue_token(call, given->name.text);
}

static sdb_status prepare_user(struct chat_call *call)
{
    struct json_field fields[] = {
        {.name = "password"}, {.name = "display_name"}, {.name = "disabled"}};
    struct credentials *given = call->data;

    TRY(sdb__chat_parse_name(call->request->captures[0], &given->name));
    TRY(CHAT_BODY(call, fields));
    if (fields[0].value.from) TRY(hash_password(call, &fields[0]));
    TRY(read_display_name(call, &fields[1]));
    given->sets_disabled = fields[2].value.from != NULL;
    TRY(sdb__field_flag(&fields[2], &given->is_disabled));
    return sdb__chat_create_index(call->chat->server->db);
}

static sdb_status finish_user(struct chat_call *call)
{
    TRY(load_account(call));
    return save_account(call);
}

#define HASHING(read, write) {read, write, .data_size = sizeof(struct credentials), .is_slow = true}

const struct chat_operation sdb__chat_register = HASHING(prepare_registration, finish_registration);
const struct chat_operation sdb__chat_login = HASHING(prepare_login, finish_login);
const struct chat_operation sdb__chat_change_password =
    HASHING(prepare_password_change, finish_login);
const struct chat_operation sdb__chat_manage_user = HASHING(prepare_user, finish_user);
