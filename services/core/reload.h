/* SPDX-License-Identifier: Apache-2.0 */
/* reload.h: TLS contexts whose files sdb_server_reload reads again. */
#ifndef SDB_SERVICES_CORE_RELOAD_H
#define SDB_SERVICES_CORE_RELOAD_H

#include "services/core/service.h"

/*
 * The names of the settings that name the files; the last three may be NULL. An empty certificate
 * or key stands for tls.certificate or tls.key.
 */
struct tls_settings {
    const char *certificate, *key, *ca, *sni_certificates, *sni_keys;
};

/* For service.start. `settings` is static. Free the context in service.free, or if start fails. */
sdb_status sdb__server_tls_new(sdb_server *server, const struct tls_settings *settings,
                               bool is_server, struct net_tls **out_tls);
/* The same for both ends of the connections between nodes, from the settings cluster.tls_*. */
sdb_status sdb__server_peer_tls_new(sdb_server *server, struct net_tls **out_server,
                                    struct net_tls **out_client);
/* For service.start. A reload keeps the certificate of `tls` valid for one of these two names. */
void sdb__server_tls_keep_names(sdb_server *server, const struct net_tls *tls, const char *first,
                                const char *second);
/* Writes the gauge with the expiry of each context's certificates. */
void sdb__server_tls_metrics(const sdb_server *server, struct text_writer *out);

#endif
