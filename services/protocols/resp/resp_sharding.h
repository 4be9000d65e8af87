/* SPDX-License-Identifier: Apache-2.0 */
/* resp_sharding.h: keeps a keyspace that has Redis keys from being sharded. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_SHARDING_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_SHARDING_H

struct resp_service;

/* Does nothing outside a cluster. */
void sdb__resp_set_sharding_check(struct resp_service *service);

#endif
