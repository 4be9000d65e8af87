/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_reload.c: the settings and certificates that change while the server runs.
 *
 * A reload runs on the caller's thread, so the loop reads no files. It first does everything that
 * can fail, and then publishes each value atomically.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/tls_certificate.h"
#include "services/core/reload.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

/* Each is read at every use, or is copied by publish_settings. */
static const char reloadable_settings[] =
    "allowed_hosts, allowed_origins, max_queue, max_request_rate, max_result, query_timeout, "
    "shutdown_timeout, ready.min_free, log.level, log.format, log.buffer, log.requests, "
    "log.slow_queries";

struct watched_tls {
    const struct tls_settings *settings;
    bool is_server;
    struct net_tls *tls;
    struct net_tls *renewed; /* during a reload */
    char names[2][TLS_NAME_SIZE]; /* of sdb__server_tls_keep_names, or empty */
};

static const struct tls_settings peer_tls_settings = {
    .certificate = "cluster.tls_certificate", .key = "cluster.tls_key", .ca = "cluster.tls_ca"};

/* ---- certificates ------------------------------------------------------------------------- */

/* Returns NULL if there is no such file. */
static const char *tls_file(const sdb_server_config *config, const char *name, const char *fallback)
{
    const char *path = name ? sdb__config_text(config, name) : "";

    if (!*path && fallback) path = sdb__config_text(config, fallback);
    return *path ? path : NULL;
}

/* Takes the next item of a list with commas. *list becomes NULL after the last. */
static sdb_status take_listed_path(const char **list, char out_path[PATH_MAX])
{
    const char *start = *list + strspn(*list, " ");
    size_t size = strcspn(start, ",");

    *list = start[size] ? start + size + 1 : NULL;
    while (size && start[size - 1] == ' ') size--;
    if (!size || size >= PATH_MAX)
        return FAIL(SDB_INVALID, "a list of TLS files has an item that is empty or too long");
    memcpy(out_path, start, size);
    out_path[size] = '\0';
    return SDB_OK;
}

/* The caller frees watched->renewed, also after a failure. */
static sdb_status load_watched_tls(const sdb_server *server, const sdb_server_config *config,
                                   struct watched_tls *watched)
{
    const struct tls_settings *names = watched->settings;
    const char *certificates = tls_file(config, names->sni_certificates, NULL);
    const char *keys = tls_file(config, names->sni_keys, NULL);
    const struct net_tls_options files = {tls_file(config, names->certificate, "tls.certificate"),
                                          tls_file(config, names->key, "tls.key"),
                                          tls_file(config, names->ca, NULL)};
    char certificate[PATH_MAX], key[PATH_MAX];

    if (!files.certificate_file || !files.key_file)
        return FAIL(SDB_INVALID, "TLS needs both a certificate and a key");
    if (!watched->is_server) {
        if (!files.ca_file) return FAIL(SDB_INVALID, "TLS between nodes needs %s", names->ca);
        return sdb__tls_new_client(server->allocator, &files, &watched->renewed);
    }
    TRY(sdb__tls_new_server(server->allocator, &files, &watched->renewed));
    while (certificates && keys) {
        TRY(take_listed_path(&certificates, certificate));
        TRY(take_listed_path(&keys, key));
        TRY(sdb__tls_add_certificate(watched->renewed,
                                     &(struct net_tls_options){certificate, key, files.ca_file}));
    }
    if (!certificates && !keys) return SDB_OK;
    return FAIL(SDB_INVALID, "%s and %s must list the same number of files",
                names->sni_certificates, names->sni_keys);
}

sdb_status sdb__server_tls_new(sdb_server *server, const struct tls_settings *settings,
                               bool is_server, struct net_tls **out_tls)
{
    struct reloader *reloader = &server->parts->reloader;
    struct watched_tls watched = {.settings = settings, .is_server = is_server};
    sdb_status status;

    TRY(sdb__mem_reserve(server->allocator, &reloader->contexts, &reloader->capacity,
                         reloader->count + 1, sizeof watched));
    status = load_watched_tls(server, server->parts->config, &watched);
    if (status != SDB_OK) {
        sdb__tls_free(watched.renewed);
        return status;
    }
    if (is_server && sdb__tls_check_dates(watched.renewed, NULL) != SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "clients will refuse a certificate",
                   LOG_TEXT("setting", settings->certificate), LOG_TEXT("problem", sdb_errmsg()));
    *out_tls = watched.tls = watched.renewed;
    watched.renewed = NULL;
    reloader->contexts[reloader->count++] = watched;
    return SDB_OK;
}

sdb_status sdb__server_peer_tls_new(sdb_server *server, struct net_tls **out_server,
                                    struct net_tls **out_client)
{
    TRY(sdb__server_tls_new(server, &peer_tls_settings, true, out_server));
    return sdb__server_tls_new(server, &peer_tls_settings, false, out_client);
}

static const char *find_kept_name(const struct watched_tls *watched, struct net_tls *tls)
{
    for (size_t i = 0; i < sizeof watched->names / sizeof *watched->names; i++)
        if (sdb__tls_has_name(tls, watched->names[i])) return watched->names[i];
    return NULL;
}

void sdb__server_tls_keep_names(sdb_server *server, const struct net_tls *tls, const char *first,
                                const char *second)
{
    const struct reloader *reloader = &server->parts->reloader;

    for (size_t i = 0; i < reloader->count; i++) {
        if (reloader->contexts[i].tls != tls) continue;
        (void)snprintf(reloader->contexts[i].names[0], TLS_NAME_SIZE, "%s", first);
        (void)snprintf(reloader->contexts[i].names[1], TLS_NAME_SIZE, "%s", second);
        if (!find_kept_name(&reloader->contexts[i], reloader->contexts[i].tls))
            SERVER_LOG(server, LEVEL_WARN, "peers will refuse a certificate without this name",
                       LOG_TEXT("name", *first ? first : second));
    }
}

/* A fault that the current certificate already has does not block the reload of other settings. */
static sdb_status check_renewal(const struct watched_tls *watched)
{
    const char *name = find_kept_name(watched, watched->tls);

    TRY(sdb__tls_check_dates(watched->renewed, watched->tls));
    if (name && !find_kept_name(watched, watched->renewed))
        return FAIL(SDB_INVALID, "the certificate is not for %s, which other nodes verify", name);
    if (watched->settings != &peer_tls_settings || sdb__tls_check_chain(watched->tls) != SDB_OK)
        return SDB_OK;
    return sdb__tls_check_chain(watched->renewed);
}

static sdb_status renew_watched_tls(sdb_server *server, const sdb_server_config *config,
                                    struct watched_tls *watched)
{
    sdb_status status;

    TRY(load_watched_tls(server, config, watched));
    status = check_renewal(watched);
    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(status, "%s", watched->settings->certificate);
}

void sdb__server_tls_metrics(const sdb_server *server, struct text_writer *out)
{
    static const char name[] = "sdb_tls_certificate_expiry_timestamp_seconds";
    const struct reloader *reloader = &server->parts->reloader;

    if (reloader->count)
        sdb__write_format(out, "# HELP %s Unix time at which the certificate in use expires.\n"
                               "# TYPE %s gauge\n", name, name);
    for (size_t i = 0; i < reloader->count; i++) {
        const struct watched_tls *watched = &reloader->contexts[i], *first = reloader->contexts;

        while (first->settings != watched->settings) first++; /* contexts may share their files */
        if (first == watched)
            sdb__write_format(out, "%s{setting=\"%s\"} %" PRId64 "\n", name,
                              watched->settings->certificate, sdb__tls_expiry(watched->tls));
    }
}

/* ---- settings ----------------------------------------------------------------------------- */

static sdb_status check_reloadable(const sdb_server_config *config)
{
    return sdb__allowed_lists_check(sdb__config_text(config, "allowed_hosts"),
                                    sdb__config_text(config, "allowed_origins"));
}

static void publish_settings(sdb_server *server)
{
    struct server_parts *parts = server->parts;

    parts->router.allowed_hosts = sdb__setting_text(server, "allowed_hosts");
    parts->router.allowed_origins = sdb__setting_text(server, "allowed_origins");
    parts->router.logs_requests = sdb__setting_number(server, "log.requests") != 0;
    parts->jobs.max_queue = sdb__setting_number(server, "max_queue");
    parts->auth.max_rate = sdb__setting_number(server, "max_request_rate");
    parts->queries.max_result = sdb__setting_number(server, "max_result");
    parts->queries.timeout_ms = sdb__setting_number(server, "query_timeout");
    parts->statements.slow_ms = sdb__setting_number(server, "log.slow_queries");
    parts->logger.level = (enum log_level)sdb__setting_number(server, "log.level");
    (void)pthread_mutex_lock(&parts->logger.lock);
    parts->logger.is_json = sdb__setting_number(server, "log.format") == 1;
    parts->logger.buffer_bytes = sdb__setting_number(server, "log.buffer");
    (void)pthread_mutex_unlock(&parts->logger.lock);
}

static bool is_among_tls_settings(const struct tls_settings *settings, const char *name)
{
    const char *const names[] = {settings->certificate, settings->key, settings->ca,
                                 settings->sni_certificates, settings->sni_keys};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (names[i] && strcmp(names[i], name) == 0) return true;
    return false;
}

sdb_status sdb__reloader_init(sdb_server *server)
{
    static const struct tls_settings names = {"tls.certificate", "tls.key", "tls.client_ca",
                                              "tls.sni_certificates", "tls.sni_keys"};
    const sdb_server_config *config = server->parts->config;
    const char *name, *value;

    TRY(check_reloadable(config));
    publish_settings(server);
    for (unsigned i = 0; (name = sdb_server_config_at(config, i, &value, NULL)); i++)
        if (*value && is_among_tls_settings(&names, name))
            return sdb__server_tls_new(server, &names, true, &server->tls);
    return SDB_OK;
}

static bool is_reloadable(const struct reloader *reloader, const char *name)
{
    for (size_t i = 0; i < reloader->count; i++)
        if (is_among_tls_settings(reloader->contexts[i].settings, name)) return true;
    return sdb__http_has_token(reloadable_settings, name);
}

static void adopt_settings(sdb_server *server, sdb_server_config *fresh)
{
    sdb_server_config *config = server->parts->config;
    const char *name;

    for (unsigned i = 0; (name = sdb_server_config_at(config, i, NULL, NULL)); i++) {
        if (!sdb__config_differs(config, fresh, name)) continue;
        if (!is_reloadable(&server->parts->reloader, name)) {
            SERVER_LOG(server, LEVEL_WARN, "this setting changes only at a restart",
                       LOG_TEXT("setting", name));
            continue;
        }
        sdb__config_move(config, fresh, name);
        SERVER_LOG(server, LEVEL_INFO, "changed a setting", LOG_TEXT("setting", name),
                   LOG_TEXT("value", sdb__config_text(config, name)));
    }
    publish_settings(server);
}

static sdb_status reload_from(sdb_server *server, sdb_server_config *fresh)
{
    const struct reloader *reloader = &server->parts->reloader;
    sdb_status status = check_reloadable(fresh);

    for (size_t i = 0; i < reloader->count && status == SDB_OK; i++)
        status = renew_watched_tls(server, fresh, &reloader->contexts[i]);
    for (size_t i = 0; i < reloader->count; i++) {
        struct watched_tls *watched = &reloader->contexts[i];

        if (status == SDB_OK) sdb__tls_exchange(watched->tls, watched->renewed);
        sdb__tls_free(watched->renewed);
        watched->renewed = NULL;
    }
    if (status == SDB_OK) adopt_settings(server, fresh);
    return status;
}

sdb_status sdb_server_reload(sdb_server *server, const sdb_server_config *config)
{
    sdb_server_config *fresh = NULL;
    sdb_status status;

    if (!server) return FAIL(SDB_INVALID, "sdb_server_reload: server is NULL");
    (void)pthread_mutex_lock(&server->parts->reloader.lock);
    status = sdb__config_clone(server->allocator, config ? config : server->parts->config, &fresh);
    if (status == SDB_OK) status = reload_from(server, fresh);
    (void)pthread_mutex_unlock(&server->parts->reloader.lock);
    sdb_server_config_free(fresh);
    if (status == SDB_OK)
        sdb__log(server, LEVEL_INFO, "reloaded", NULL);
    else
        SERVER_LOG(server, LEVEL_ERROR, "cannot reload; nothing has changed",
                   LOG_TEXT("error", sdb_errmsg()));
    sdb__logger_flush(server);
    return status;
}
