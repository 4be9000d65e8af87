/* SPDX-License-Identifier: Apache-2.0 */
/* leaderless_settings.c: turns the settings into members, keyspaces and a transport. */
#include <openssl/crypto.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "engine/text/json_fields.h"
#include "services/cluster/members/cluster.h"
#include "services/core/log.h"
#include "services/core/reload.h"
#include "services/replication/leaderless/leaderless.h"

#define SEPARATORS ", \t"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* The transport's id for every group. Each message names its group by a fingerprint. */
enum { LEADERLESS_CLUSTER_ID = 1 };

/* clang-format off */
const struct setting sdb__leaderless_settings[] = {
    {"leaderless.members", SETTING_TEXT, "",
     "HOST:PORT of every leaderless member, separated by commas; the same on all", 0, 0, NULL},
    {"leaderless.self", SETTING_TEXT, "",
     "This server's entry in leaderless.members", 0, 0, NULL},
    {"leaderless.listen", SETTING_TEXT, "",
     "Address at which to listen for the other members; default: leaderless.self", 0, 0, NULL},
    {"leaderless.keyspaces", SETTING_TEXT, "",
     "NAME[:n=3][:r=2][:w=2][:policy=siblings|lww|crdt], separated by commas", 0, 0, NULL},
    {"leaderless.timeout", SETTING_DURATION, "2s",
     "Time that a request waits for its quorum", 10, 600000, NULL},
    {"leaderless.handoff_interval", SETTING_DURATION, "1s",
     "Time between attempts to deliver hints", 10, 86400000, NULL},
    {"leaderless.anti_entropy_interval", SETTING_DURATION, "10s",
     "Time between Merkle comparisons with another member", 10, 86400000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL},
};
/* clang-format on */

struct leaderless_keyspace *sdb__leaderless_find(struct leaderless *service, sdb_slice name)
{
    for (unsigned i = 0; i < service->keyspace_count; i++) {
        struct leaderless_keyspace *keyspace = &service->keyspaces[i];

        if (compare_bytes(name.data, name.size, keyspace->name, strlen(keyspace->name)) == 0)
            return keyspace;
    }
    return NULL;
}

/* Calls `add` with a lasting copy of each item of a list. */
static sdb_status read_list(struct leaderless *service, const char *setting,
                            sdb_status (*add)(struct leaderless *service, char *item))
{
    const char *text = sdb__setting_text(service->server, setting);
    char *rest = sdb__arena_alloc(&service->names, strlen(text) + 1);

    if (!rest) return SDB_NOMEM;
    if (!text[strspn(text, SEPARATORS)]) return FAIL(SDB_INVALID, "%s must be set", setting);
    memcpy(rest, text, strlen(text) + 1);
    while (rest) {
        char *item = strsep(&rest, SEPARATORS);
        const sdb_status status = *item ? add(service, item) : SDB_OK;

        if (status != SDB_OK) return sdb__status_add(status, "%s: %s", setting, item);
    }
    return SDB_OK;
}

static bool parse_positive(const char *text, int64_t max, unsigned *out_number)
{
    int64_t number;

    if (!sdb__fields_decode_integer(text, strlen(text), &number) || number < 1 || number > max)
        return false;
    *out_number = (unsigned)number;
    return true;
}

static sdb_status add_member(struct leaderless *service, char *name)
{
    struct peer_node member = {.id = sdb__digest(name, strlen(name), 0) | 1};
    char *colon = strrchr(name, ':');
    sdb_status status = SDB_OK;
    unsigned port;
    size_t count;

    if (service->member_count == SDB_QUORUM_MEMBERS_MAX)
        return FAIL(SDB_LIMIT, "there can be at most %d members", SDB_QUORUM_MEMBERS_MAX);
    if (!colon || strchr(name, '/') || !parse_positive(colon + 1, UINT16_MAX, &port))
        return FAIL(SDB_INVALID, "expected HOST:PORT, with a port other than the one for HTTP");
    if (sdb__address_parse(name, &member.address) != SDB_OK) {
        *colon = '\0';
        status = sdb__address_resolve(name, (uint16_t)port, &member.address, 1, &count);
        *colon = ':';
    }
    TRY(status);
    for (unsigned i = 0; i < service->member_count; i++)
        if (address_equals(&service->members[i].address, &member.address))
            return FAIL(SDB_INVALID, "the address is listed twice");
    if (strcmp(name, sdb__setting_text(service->server, "leaderless.self")) == 0)
        service->self = service->member_count;
    service->member_names[service->member_count] = name;
    (void)snprintf(service->hosts[service->member_count].host, PEER_HOST_SIZE, "%.*s",
                   (int)(colon - name), name);
    service->hosts[service->member_count].node = member;
    service->members[service->member_count++] = member;
    return SDB_OK;
}

static sdb_status parse_option(char *text, sdb_quorum_options *options)
{
    const char *name = strsep(&text, "=");
    unsigned *number = strcmp(name, "n") == 0   ? &options->n
                       : strcmp(name, "r") == 0 ? &options->r
                       : strcmp(name, "w") == 0 ? &options->w
                                                : NULL;

    if (text && strcmp(name, "policy") == 0)
        return sdb_conflict_policy_parse(text, &options->policy);
    if (text && number && parse_positive(text, SDB_QUORUM_REPLICAS_MAX, number)) return SDB_OK;
    return FAIL(SDB_INVALID, "expected policy=NAME, or n=, r= or w= with a number from 1 to %d",
                SDB_QUORUM_REPLICAS_MAX);
}

static sdb_status add_keyspace(struct leaderless *service, char *text)
{
    const sdb_server *server = service->server;
    struct leaderless_keyspace keyspace = {service, .name = strsep(&text, ":")};
    const size_t size = strspn(keyspace.name, NAME_CHARACTERS);
    sdb_quorum_options options = {
        .size = sizeof options, .members = service->member_names,
        .member_count = service->member_count, .self = service->self,
        .timeout_ms = (uint32_t)sdb__setting_number(server, "leaderless.timeout"),
        .handoff_ms = (uint32_t)sdb__setting_number(server, "leaderless.handoff_interval"),
        .anti_entropy_ms =
            (uint32_t)sdb__setting_number(server, "leaderless.anti_entropy_interval"),
        .allocator = server->allocator};

    if (service->keyspace_count == LEADERLESS_KEYSPACES_MAX)
        return FAIL(SDB_LIMIT, "there can be at most %d keyspaces", LEADERLESS_KEYSPACES_MAX);
    if (!size || keyspace.name[size] || size > LEADERLESS_NAME_MAX)
        return FAIL(SDB_INVALID, "a name has 1 to %d letters, digits, '_', '.' or '-'",
                    LEADERLESS_NAME_MAX);
    if (sdb__leaderless_find(service, (sdb_slice){keyspace.name, size}))
        return FAIL(SDB_INVALID, "the keyspace is listed twice");
    while (text) TRY(parse_option(strsep(&text, ":"), &options));
    sdb__loop_random(server->loop, &options.seed, sizeof options.seed);
    TRY(sdb_quorum_new(&options, &keyspace.quorum));
    service->keyspaces[service->keyspace_count++] = keyspace;
    return SDB_OK;
}

/* ---- the transport, which takes its secret and certificates from the cluster's settings ---- */

static sdb_status load_certificates(struct leaderless *service, const struct net_address *listen)
{
    sdb_server *server = service->server;
    struct net_tls_options files = {
        .ca_file = sdb__setting_text(server, "cluster.tls_ca"),
        .certificate_file = sdb__setting_text(server, "cluster.tls_certificate"),
        .key_file = sdb__setting_text(server, "cluster.tls_key")};

    if (!*files.ca_file && !*files.certificate_file && !*files.key_file &&
        !*sdb__setting_text(server, "cluster.tls_name")) {
        if (!sdb__address_is_loopback(listen))
            sdb__log(server, LEVEL_WARN, "data travels unencrypted between the leaderless "
                     "members; set cluster.tls_ca", NULL);
        return SDB_OK;
    }
    if (!*files.certificate_file)
        files.certificate_file = sdb__setting_text(server, "tls.certificate");
    if (!*files.key_file) files.key_file = sdb__setting_text(server, "tls.key");
    if (!*files.ca_file || !*files.certificate_file || !*files.key_file)
        return FAIL(SDB_INVALID, "TLS between nodes needs cluster.tls_ca, a certificate and a key");
    return sdb__server_peer_tls_new(server, &service->tls_server, &service->tls_client);
}

static void log_warning(void *server, const char *message)
{
    SERVER_LOG(server, LEVEL_WARN, "leaderless connection", LOG_TEXT("problem", message));
}

static sdb_status open_transport(struct leaderless *service)
{
    sdb_server *server = service->server;
    const struct peer_node *self = &service->members[service->self];
    const char *listen = sdb__setting_text(server, "leaderless.listen");
    const char *path = sdb__setting_text(server, "cluster.secret_file");
    const char *tls_name = sdb__setting_text(server, "cluster.tls_name");
    char secret[2 * PEER_SECRET_MAX]; /* and the accepted one */
    struct peer_options options = {
        .allocator = server->allocator, .listen = self->address, .advertise = self->address,
        .node_id = self->id, .cluster_id = LEADERLESS_CLUSTER_ID, .secret = secret,
        .tls_name = *tls_name ? tls_name : NULL, .warn = log_warning, .context = server};
    sdb_status status;
    bool is_local;

    if (*listen && sdb__address_parse(listen, &options.listen) != SDB_OK)
        return sdb__status_add(SDB_INVALID, "leaderless.listen");
    is_local = sdb__address_is_loopback(&options.listen);
    TRY(load_certificates(service, &options.listen));
    options.tls_server = service->tls_server;
    options.tls_client = service->tls_client;
    options.host = service->hosts[service->self].host;
    options.names = service->hosts;
    options.name_count = service->member_count;
    sdb__cluster_keep_tls_names(server, &options);
    if (*path || server->requires_auth || !is_local)
        TRY(sdb__cluster_load_secret(server, path, is_local || service->self == 0, secret,
                                     &options.secret_size));
    status = sdb__cluster_load_accepted_secret(server, secret + PEER_SECRET_MAX, &options);
    if (status == SDB_OK) status = sdb__peer_open(server->loop, &options, &service->peers);
    OPENSSL_cleanse(secret, sizeof secret);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "leaderless.self");
}

sdb_status sdb__leaderless_configure(struct leaderless *service)
{
    service->self = SDB_QUORUM_MEMBERS_MAX;
    TRY(read_list(service, "leaderless.members", add_member));
    if (service->self >= service->member_count)
        return FAIL(SDB_INVALID, "leaderless.self must be an entry of leaderless.members");
    TRY(read_list(service, "leaderless.keyspaces", add_keyspace));
    return open_transport(service);
}
