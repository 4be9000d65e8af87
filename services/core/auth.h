/* SPDX-License-Identifier: Apache-2.0 */
/* auth.h: turns the text of a token into a role. sdb/server.h creates and revokes tokens. */
#ifndef SDB_SERVICES_CORE_AUTH_H
#define SDB_SERVICES_CORE_AUTH_H

#include "services/core/service.h"
#include "services/core/token_scope.h"

struct credential {
    sdb_role role;
    uint64_t token_id; /* 0 without a token; compare it in service.revoked */
    bool is_scoped;    /* each access must also pass sdb__auth_require */
};

/* The credential of a client that has presented no token. */
static inline struct credential auth_anonymous(const sdb_server *server)
{
    return (struct credential){.role = server->requires_auth ? SDB_ROLE_NONE : SDB_ROLE_ADMIN};
}

/*
 * Checks a token in constant time. SDB_DENIED: it is unknown, expired or revoked; that is counted
 * and logged with the peer's address. Other errors come from reading the database. With
 * authentication off, any text is an admin's.
 */
sdb_status sdb__auth_check(sdb_server *server, const char *text, size_t size,
                           const struct net_address *peer, struct credential *out_credential);

/* Any thread. Reads the token's scope, which is empty without one. SDB_DENIED: it is gone. */
sdb_status sdb__auth_scope(const sdb_server *server, struct credential credential,
                           struct token_scope *out_scope);
/* Any thread. sdb__auth_scope and then sdb__scope_check. */
sdb_status sdb__auth_require(const sdb_server *server, struct credential credential,
                             struct scope_need need);

/* Whether the local database has a token with this id. */
bool sdb__auth_knows(sdb_server *server, uint64_t token_id);
/*
 * True if the text looks like a token that this follower may not have received yet. It should then
 * be checked after a read barrier.
 */
bool sdb__auth_may_lag(sdb_server *server, const char *text, size_t size);

/*
 * Creates an admin token and its file, unless authentication is off, there are tokens, or this
 * server is not the leader. It blocks, so it is only for the server's start.
 */
sdb_status sdb__auth_create_first_token(sdb_server *server);

/*
 * Counts a request against the token's `max_request_rate`. Returns 0 if it may run, or else the
 * milliseconds until it could.
 */
uint64_t sdb__auth_throttle(sdb_server *server, struct credential credential);

/* Notifies the services of revoked tokens, in slices of 1 ms. It also runs twice a second. */
void sdb__auth_sweep(sdb_server *server);
/* The same for a token that is known to be revoked. It needs no read, and so is never postponed. */
void sdb__auth_note_revoked(sdb_server *server, const char *id);

#endif
