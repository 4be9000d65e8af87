/* SPDX-License-Identifier: Apache-2.0 */
/* auth.h: turns the text of a token into a role. sdb/server.h creates and revokes tokens. */
#ifndef SDB_SERVICES_CORE_AUTH_H
#define SDB_SERVICES_CORE_AUTH_H

#include "services/core/durable.h"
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

/* The result of a check that has to wait. It is passed to wait->done later, on the loop. */
#define AUTH_PENDING SDB_END
#define AUTH_NO_QUORUM \
    "cannot check the credentials, because this node is still joining or cannot reach a majority"

/*
 * Checks a token in constant time, and sets *out_credential. It returns the result if the token's
 * record is cached, and otherwise AUTH_PENDING; the last two arguments must then stay valid. A
 * follower that does not know the token asks again after a read barrier.
 *
 * SDB_DENIED: the token is unknown, expired or revoked; that is counted and logged with the peer's
 * address. Every message may be shown to the client. Without authentication any text is an admin's.
 */
sdb_status sdb__auth_check(sdb_server *server, sdb_slice token, const struct net_address *peer,
                           struct credential *out_credential, struct durable_wait *wait);
/* The same for a credential from earlier: SDB_DENIED if the local database lacks its token. */
sdb_status sdb__auth_confirm(sdb_server *server, struct credential credential,
                             struct durable_wait *wait);

/* Not on the loop. Reads the token's scope, which is empty without one. SDB_DENIED: it is gone. */
sdb_status sdb__auth_scope(const sdb_server *server, struct credential credential,
                           struct token_scope *out_scope);
/* Not on the loop. sdb__auth_scope and then sdb__scope_check. */
sdb_status sdb__auth_require(const sdb_server *server, struct credential credential,
                             struct scope_need need);
/*
 * The same two for the loop, after a check or confirmation of the token. They use the scope that it
 * has found, and fail with SDB_DENIED once service.revoked has been called for the token.
 */
sdb_status sdb__auth_cached_scope(const sdb_server *server, struct credential credential,
                                  struct token_scope *out_scope);
sdb_status sdb__auth_cached_require(const sdb_server *server, struct credential credential,
                                    struct scope_need need);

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

/* Starts a search for revoked tokens, which notifies the services. It also runs twice a second. */
void sdb__auth_sweep(sdb_server *server);
/* Notifies the services at once of a token that is known to be revoked. */
void sdb__auth_note_revoked(sdb_server *server, const char *id);

#endif
