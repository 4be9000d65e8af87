/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_providers.c: builds each provider's request, and classifies its reply.
 *
 * An error keeps only the status and the provider's error code. The free text of a reply is
 * dropped, because it can repeat credentials, and because a user's URL may name an internal page.
 */
#include "services/messaging/notify/http/notify_providers.h"

#include <inttypes.h>
#include <sdb/id.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/md.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/remote/http/reply_policy.h"
#include "engine/text/json_fields.h"
#include "services/messaging/notify/http/notify_crypto.h"

#define JSON_TYPE "Content-Type: application/json"
#define FORMAT(...) sdb__notify_format(&call->attempt->pool, __VA_ARGS__)

enum {
    HOUR_S = 3600,
    MAX_TTL_S = 28 * 24 * HOUR_S,
    APNS_TOKEN_S = 40 * 60, /* APNs wants a new one after 20 to 60 minutes */
    MAX_CODE = 40
};

struct provider_call {
    struct notify_attempt *attempt;
    struct notify_pool *pool;
    struct notify_client *client;
    struct notify_token *token;
    const char *id, *to;
    uint64_t now_s, ttl_s;
    int priority;

    long code;
    struct json reply;
    const char *error_code, *provider_id;
    bool is_gone;
};

static const char *option(const struct provider_call *call, const char *name)
{
    return notify_field(call->pool, call->attempt->provider, name);
}

static const char *endpoint(const struct provider_call *call, const char *otherwise)
{
    return *option(call, "endpoint") ? option(call, "endpoint") : otherwise;
}

static const char *quoted_part(const struct provider_call *call, const char *name)
{
    return sdb__notify_quote(call->pool, notify_field(call->pool, call->attempt->content, name));
}

static const char *alert_members(const struct provider_call *call)
{
    return FORMAT("\"title\":%s,\"body\":%s", quoted_part(call, "subject"),
                  quoted_part(call, "text"));
}

static const char *data_members(const struct provider_call *call)
{
    return FORMAT("\"id\":\"%s\",\"url\":%s", call->id, quoted_part(call, "url"));
}

static sdb_status submit(struct provider_call *call, struct notify_exchange exchange)
{
    sdb_status status;

    exchange.reply.pool = call->pool;
    exchange.timeout_ms = sdb__notify_number(call->attempt->provider, "timeout_ms", 15000);
    status = sdb__notify_exchange(call->client, &exchange);
    call->code = exchange.code;
    call->reply = sdb__notify_parse(notify_bytes(&exchange.reply));
    call->attempt->delay_ms = exchange.retry_after_ms;
    return status;
}

/* Returns the text if it has only letters, digits and the given punctuation, and otherwise "". */
static const char *if_plain(const char *text, const char *punctuation, size_t max)
{
    for (const char *at = text; *at; at++)
        if (!ascii_is_alnum(*at) && !strchr(punctuation, *at)) return "";
    return strlen(text) <= max ? text : "";
}

/* ---- bearer tokens ------------------------------------------------------------------------ */

/* Returns the valid shared token. If there is none, `offer` becomes it. */
static const char *share_token(struct provider_call *call, const char *offer, uint64_t life_s)
{
    const struct json provider = call->attempt->provider;
    const uint64_t fingerprint = sdb__digest(provider.from, notify_size(provider), 0);
    struct notify_token *token = call->token;

    (void)pthread_mutex_lock(&token->lock);
    if (!*token->text || token->fingerprint != fingerprint ||
        token->expires_ms <= call->attempt->now_ms) {
        (void)snprintf(token->text, sizeof token->text, "%s", call->pool->failed ? "" : offer);
        token->fingerprint = fingerprint;
        token->expires_ms = call->attempt->now_ms + life_s * 1000;
    }
    offer = FORMAT("%s", token->text);
    (void)pthread_mutex_unlock(&token->lock);
    return offer;
}

static void discard_token(struct notify_token *token, const char *text)
{
    (void)pthread_mutex_lock(&token->lock);
    if (!strcmp(token->text, text)) *token->text = '\0';
    (void)pthread_mutex_unlock(&token->lock);
}

/* Trades a signed assertion for an OAuth 2.0 access token (RFC 7523). */
static sdb_status fetch_access_token(struct provider_call *call, const char **out_token)
{
    const char *claims = FORMAT(
        "{\"iss\":\"%s\",\"scope\":\"https://www.googleapis.com/auth/firebase.messaging\","
        "\"aud\":\"%s\",\"iat\":%" PRIu64 ",\"exp\":%" PRIu64 "}",
        option(call, "client_email"), option(call, "token_uri"), call->now_s, call->now_s + HOUR_S);
    const char *form, *token;
    struct notify_jwt jwt;
    uint64_t life_s;

    TRY(sdb__notify_sign_jwt(call->pool, call->attempt->provider, claims, &jwt));
    form = FORMAT("grant_type=%s&assertion=%s",
                  "urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer", jwt.token);
    TRY(submit(call, (struct notify_exchange){option(call, "token_uri"),
                                              .body = notify_slice(form)}));
    token = if_plain(notify_field(call->pool, call->reply, "access_token"), "-._~+/=",
                     sizeof call->token->text - 1);
    if (call->code != 200 || !*token)
        return FAIL(SDB_IO, "no access token: HTTP %ld %s", call->code,
                    if_plain(notify_field(call->pool, call->reply, "error"), "_", MAX_CODE));
    life_s = sdb__notify_number(call->reply, "expires_in", HOUR_S);
    *out_token = share_token(call, token, (life_s < HOUR_S ? life_s : HOUR_S) * 9 / 10);
    return SDB_OK;
}

/* ---- the providers ------------------------------------------------------------------------ */

static sdb_status send_mail(struct provider_call *call)
{
    const sdb_status status = submit(call, (struct notify_exchange){
        option(call, "endpoint"), .body = notify_slice(sdb__notify_compose_mail(call->attempt)),
        .username = option(call, "username"), .password = option(call, "password"),
        .mail_from = option(call, "from"), .mail_to = call->to,
        .requires_starttls = strcmp(option(call, "starttls"), "false") != 0});

    if (status == SDB_OK || !call->code) return status;
    /* 53x is about the provider's credentials, and not about this message. */
    if (call->code / 10 == 53) return FAIL(SDB_IO, "SMTP %ld: authentication failed", call->code);
    return FAIL(call->code >= 500 ? SDB_INVALID : SDB_IO, "SMTP %ld", call->code);
}

static sdb_status send_webhook(struct provider_call *call)
{
    const struct notify_attempt *attempt = call->attempt;
    const char *secret = notify_field(call->pool, attempt->address, "secret");
    const char *timestamp = FORMAT("%" PRIu64, call->now_s);
    const char *body = FORMAT(
        "{\"type\":\"%s\",\"user\":%s,\"created_ms\":%" PRIu64 ",%s,%s,\"data\":%s}",
        attempt->message.template, sdb__notify_quote(call->pool, attempt->message.user),
        attempt->message.created_ms, alert_members(call), data_members(call),
        notify_field(call->pool, attempt->content, "data"));
    const char *signature = sdb__notify_sign_webhook(
        call->pool, *secret ? secret : option(call, "secret"), call->id, timestamp, body);

    TRY(submit(call, (struct notify_exchange){
        call->to,
        {JSON_TYPE, FORMAT("webhook-id: %s", call->id), FORMAT("webhook-timestamp: %s", timestamp),
         FORMAT("webhook-signature: %s", signature), FORMAT("Idempotency-Key: %s", call->id)},
        .body = notify_slice(body)}));
    call->is_gone = call->code == 410;
    return SDB_OK;
}

const char *sdb__notify_origin(struct notify_attempt *attempt)
{
    struct url url;

    if (sdb__url_parse(notify_field(&attempt->pool, attempt->address, "to"), &url) != SDB_OK)
        return "";
    return sdb__notify_format(&attempt->pool, "http%s://%s", url.is_secure ? "s" : "",
                              url.authority);
}

static sdb_status send_web_push(struct provider_call *call)
{
    const char *claims = FORMAT("{\"aud\":\"%s\",\"exp\":%" PRIu64 ",\"sub\":\"%s\"}",
                                sdb__notify_origin(call->attempt), call->now_s + HOUR_S,
                                option(call, "contact"));
    const char *urgency =
        call->priority == NOTIFY_URGENT ? "high" : call->attempt->message.priority;
    struct notify_jwt jwt;
    sdb_slice body;

    TRY(sdb__notify_sign_jwt(call->pool, call->attempt->provider, claims, &jwt));
    TRY(sdb__notify_encrypt_push(call->pool, call->attempt->address,
                                 FORMAT("{%s,%s}", alert_members(call), data_members(call)),
                                 &body));
    TRY(submit(call, (struct notify_exchange){
        call->to,
        {"Content-Type: application/octet-stream", "Content-Encoding: aes128gcm",
         FORMAT("Authorization: vapid t=%s, k=%s", jwt.token, jwt.public_key),
         FORMAT("TTL: %" PRIu64, call->ttl_s), FORMAT("Urgency: %s", urgency)},
        .body = body}));
    call->is_gone = call->code == 404 || call->code == 410;
    return SDB_OK;
}

static sdb_status send_fcm(struct provider_call *call)
{
    const char *token = share_token(call, "", 0), *name;
    const char *body = FORMAT(
        "{\"message\":{\"token\":\"%s\",\"notification\":{%s},\"data\":{%s},\"android\":"
        "{\"priority\":\"%s\",\"ttl\":\"%" PRIu64 "s\",\"notification\":{\"tag\":\"%s\"}}}}",
        call->to, alert_members(call), data_members(call),
        call->priority == NOTIFY_LOW ? "NORMAL" : "HIGH", call->ttl_s, call->id);
    struct json error;

    if (!*token) TRY(fetch_access_token(call, &token));
    TRY(submit(call, (struct notify_exchange){
        FORMAT("%s/v1/projects/%s/messages:send", endpoint(call, "https://fcm.googleapis.com"),
               option(call, "project_id")),
        {JSON_TYPE, FORMAT("Authorization: Bearer %s", token)}, .body = notify_slice(body)}));
    name = strrchr(notify_field(call->pool, call->reply, "name"), '/');
    call->provider_id = name ? name + 1 : "";
    error = json_member(call->reply, "error");
    call->error_code = notify_field(call->pool, error, "status");
    for (struct json_steps details = {.of = json_member(error, "details")};
         sdb__notify_next(&details);)
        if (json_member(details.value, "errorCode").from)
            call->error_code = notify_field(call->pool, details.value, "errorCode");
    call->is_gone = !strcmp(call->error_code, "UNREGISTERED");
    if (call->code == 401) discard_token(call->token, token);
    if (strcmp(call->error_code, "SENDER_ID_MISMATCH") != 0) return SDB_OK;
    return FAIL(SDB_INVALID, "HTTP %ld SENDER_ID_MISMATCH", call->code);
}

static sdb_status send_apns(struct provider_call *call)
{
    const char *token = share_token(call, "", 0);
    const char *body =
        FORMAT("{\"aps\":{\"alert\":{%s}%s},%s}", alert_members(call),
               call->priority == NOTIFY_LOW ? "" : ",\"sound\":\"default\"", data_members(call));
    char uuid[SDB_UUID_TEXT];
    struct notify_jwt jwt;
    sdb_id id;

    if (!*token) {
        const char *claims =
            FORMAT("{\"iss\":\"%s\",\"iat\":%" PRIu64 "}", option(call, "team_id"), call->now_s);

        TRY(sdb__notify_sign_jwt(call->pool, call->attempt->provider, claims, &jwt));
        token = share_token(call, jwt.token, APNS_TOKEN_S);
    }
    sdb__md5(call->id, strlen(call->id), "", 0, id.bytes);
    sdb_uuid_text(&id, uuid);
    TRY(submit(call, (struct notify_exchange){
        FORMAT("%s/3/device/%s", endpoint(call, "https://api.push.apple.com"), call->to),
        {JSON_TYPE, FORMAT("authorization: bearer %s", token), "apns-push-type: alert",
         FORMAT("apns-topic: %s", option(call, "topic")), FORMAT("apns-id: %s", uuid),
         FORMAT("apns-collapse-id: %s", call->id),
         call->priority == NOTIFY_LOW ? "apns-priority: 5" : "apns-priority: 10",
         FORMAT("apns-expiration: %" PRIu64, call->now_s + call->ttl_s)},
        notify_slice(body), .uses_http2 = true}));
    call->provider_id = FORMAT("%s", uuid);
    call->error_code = notify_field(call->pool, call->reply, "reason");
    call->is_gone = call->code == 410;
    if (!strcmp(call->error_code, "ExpiredProviderToken")) discard_token(call->token, token);
    return SDB_OK;
}

static void add_parameter(struct notify_text *form, const char *name, const char *value)
{
    notify_add(form, name);
    notify_add(form, sdb__notify_percent_encode(form->pool, value));
}

static sdb_status send_sms(struct provider_call *call)
{
    const char *from = option(call, "from"), *account = option(call, "account_sid");
    const bool is_service = !strncmp(from, "MG", 2) && strlen(from) == 34;
    struct notify_text form = {.pool = call->pool};

    add_parameter(&form, "To=", call->to);
    add_parameter(&form, is_service ? "&MessagingServiceSid=" : "&From=", from);
    add_parameter(&form, "&Body=", notify_field(call->pool, call->attempt->content, "text"));
    if (*option(call, "public_url"))
        add_parameter(&form, "&StatusCallback=",
                      FORMAT("%s" NOTIFY_STATUS_PATH "%s?id=%s", option(call, "public_url"),
                             call->attempt->message.provider, call->id));
    TRY(submit(call, (struct notify_exchange){
        FORMAT("%s/2010-04-01/Accounts/%s/Messages.json", endpoint(call, "https://api.twilio.com"),
               account),
        .body = notify_bytes(&form), .username = account,
        .password = option(call, "auth_token")}));
    call->provider_id = notify_field(call->pool, call->reply, "sid");
    call->error_code = notify_field(call->pool, call->reply, "code");
    call->is_gone = !strcmp(call->error_code, "21610"); /* the recipient has replied STOP */
    return SDB_OK;
}

/* ---- the result --------------------------------------------------------------------------- */

static enum notify_result classify_reply(const struct provider_call *call)
{
    struct notify_attempt *attempt = call->attempt;
    const char *detail = if_plain(call->error_code, "_", MAX_CODE);
    const long code = call->code;

    if (attempt->type == NOTIFY_SMTP || http_reply_is_success(code)) {
        (void)snprintf(attempt->provider_id, sizeof attempt->provider_id, "%s",
                       if_plain(call->provider_id, "-_:%", sizeof attempt->provider_id - 1));
        return NOTIFY_ACCEPTED;
    }
    (void)snprintf(attempt->error, sizeof attempt->error, "HTTP %ld%s%s%s", code,
                   *detail ? " " : "", detail, call->is_gone ? "; the address was removed" : "");
    if (call->is_gone) return NOTIFY_GONE;
    if (http_reply_is_transient(code) || attempt->type == NOTIFY_WEBHOOK) return NOTIFY_TRANSIENT;
    /* Bad credentials can be corrected, but a push subscription is bound to its key. */
    return (code == 401 || code == 403) && attempt->type != NOTIFY_WEBPUSH ? NOTIFY_TRANSIENT
                                                                           : NOTIFY_REJECTED;
}

enum notify_result sdb__notify_deliver(struct notify_attempt *attempt, struct notify_client *client,
                                       struct notify_token *token)
{
    static sdb_status (*const senders[])(struct provider_call *) = {
        send_mail, send_webhook, send_web_push, send_fcm, send_apns, send_sms};
    const struct notify_message *message = &attempt->message;
    const uint64_t ttl_s =
        message->expires_ms ? (message->expires_ms - attempt->now_ms + 999) / 1000 : MAX_TTL_S;
    struct provider_call call = {
        attempt, &attempt->pool, client, token, message->id,
        notify_field(&attempt->pool, attempt->address, "to"), attempt->now_ms / 1000,
        ttl_s < MAX_TTL_S ? ttl_s : MAX_TTL_S,
        sdb__notify_choice(NOTIFY_PRIORITIES, message->priority), .error_code = "",
        .provider_id = ""};
    const sdb_status status = senders[attempt->type](&call);

    if (status == SDB_OK) return classify_reply(&call);
    (void)snprintf(attempt->error, sizeof attempt->error, "%s", sdb_errmsg());
    if (attempt->pool.failed) return NOTIFY_TRANSIENT;
    return status == SDB_INVALID || status == SDB_DENIED ? NOTIFY_REJECTED : NOTIFY_TRANSIENT;
}
