/* SPDX-License-Identifier: Apache-2.0 */
/* resp.h: the state of the Redis service, of a connection and of a running command. */
#ifndef SDB_SERVICES_RESP_RESP_H
#define SDB_SERVICES_RESP_RESP_H

#include "engine/base/status.h"
#include "services/core/auth.h"
#include "services/core/durable.h"
#include "services/core/metrics.h"
#include "services/core/topics.h"
#include "services/resp/resp_parse.h"
#include "services/resp/resp_reply.h"

enum {
    RESP_DATABASES = 16,
    RESP_SPACE_NAME_MAX = 200,    /* of a keyspace that can be selected */
    RESP_NAME_MAX = 1024,         /* of a channel, a pattern or a client */
    RESP_SUBSCRIPTIONS_MAX = 10000, /* channels, and also watched keys, of one connection */
    RESP_PATTERNS_MAX = 1000,     /* of the whole server, because PUBLISH tries each */
    RESP_COMMAND_SLOTS = 512
};

/* The Redis version whose behavior the commands follow. Clients choose features by it. */
#define RESP_REDIS_VERSION "7.0.0"

#define RESP_SYNTAX_ERROR "ERR syntax error"
#define RESP_NOT_INTEGER "ERR value is not an integer or out of range"
#define RESP_BAD_EXPIRY "ERR invalid expire time in '%s' command"
#define RESP_WRONG_TYPE "WRONGTYPE Operation against a key holding the wrong kind of value"

extern const struct service sdb__service_resp;

struct resp_scans; /* resp_scan.c */

struct resp_service {
    sdb_server *server;
    struct net_listener *listener;
    struct resp_connection *connections;
    uint64_t last_id, started_ns;

    const char *keyspace; /* the name of database 0 */
    size_t max_request, max_backlog;
    uint64_t timeout_ns;

    const struct resp_command *commands[RESP_COMMAND_SLOTS]; /* a hash table */
    struct topics channels, patterns;
    struct topics watched; /* named by the digest of a keyspace and a key */
    struct resp_scans *scans;

    /* Scratch space for the connection that is being served. */
    struct resp_request request;
    struct resp_reply reply;
    struct buffer key, value;
    struct buffer messages; /* published in the running transaction */

    struct metric connection_count, command_count, dropped_count;
};

struct resp_connection {
    struct resp_service *service;
    struct resp_connection *next, **link;
    struct net_stream *stream; /* NULL once it has closed */
    uint64_t id;
    char *name;
    char *space; /* the selected keyspace; NULL for database 0 */
    struct credential credential;
    bool is_resp3;

    struct resp_progress progress;
    size_t unbatched; /* so many of the next commands get a transaction each */
    struct net_timer timer;
    struct durable_wait wait;
    bool is_waiting, is_quitting;

    bool in_multi, multi_failed, watch_failed, queued_writes;
    size_t queued_count;
    struct buffer queued;  /* the requests since MULTI */
    struct buffer watches; /* what the watched keys held (resp_multi.c) */
    struct subscriber channels, patterns, watched;
};

/* One transaction, and the command that is running in it. */
struct resp_call {
    struct resp_service *service;
    struct resp_connection *connection;
    struct resp_reply *reply;
    const struct resp_command *command;
    const sdb_slice *args; /* args[0] is the command's name */
    size_t count;

    unsigned txn_flags;
    sdb_txn *txn; /* begun at first use */
    bool has_written;

    /* The selected keyspace. It becomes the connection's at commit. */
    char space[RESP_SPACE_NAME_MAX + 1];
    bool has_selected;
    sdb_keyspace *keyspaces[2]; /* by enum resp_part; NULL if it does not exist */
    bool is_open[2];
};

enum {
    RESP_READ = 1 << 0,       /* reads keys */
    RESP_WRITE = 1 << 1,      /* changes keys */
    RESP_PUBLISH = 1 << 2,    /* needs the write role, but changes no keys */
    RESP_NO_AUTH = 1 << 3,    /* allowed before AUTH */
    RESP_SESSION = 1 << 4,    /* changes the connection, so it cannot be batched or retried */
    RESP_IMMEDIATE = 1 << 5,  /* runs at once inside MULTI */
    RESP_SUBSCRIBED = 1 << 6, /* allowed on a RESP2 connection that has subscriptions */
};

/*
 * A command writes one reply. An error of the client, such as WRONGTYPE, is a reply too: it must be
 * found before anything is changed, and the command returns SDB_OK. Any other status aborts the
 * transaction; after SDB_CONFLICT the command is run again.
 */
struct resp_command {
    const char *name; /* in lower case; NULL ends a list */
    sdb_status (*run)(struct resp_call *call);
    int arity; /* with the name; -n means at least n */
    unsigned flags;
    int first_key, last_key, key_step; /* as COMMAND reports them */
    unsigned variant;                  /* for commands that share a function */
};

extern const struct resp_command sdb__resp_string_commands[], sdb__resp_counter_commands[],
    sdb__resp_key_commands[], sdb__resp_hash_commands[], sdb__resp_scan_commands[],
    sdb__resp_multi_commands[], sdb__resp_pubsub_commands[], sdb__resp_session_commands[],
    sdb__resp_info_commands[];

/* resp_commands.c */

void sdb__resp_index_commands(struct resp_service *service);
/* Returns NULL for an unknown name. */
const struct resp_command *sdb__resp_find_command(const struct resp_service *service,
                                                  sdb_slice name);
sdb_status sdb__resp_wrong_arity(struct resp_call *call);
sdb_status sdb__resp_unknown_subcommand(struct resp_call *call);

/* resp_run.c */

/*
 * Runs a batch of the requests in `data` and queues the replies. Returns the bytes consumed, which
 * are 0 if the first request is incomplete. Sets *out_has_written if it committed a change.
 */
size_t sdb__resp_run(struct resp_connection *connection, const uint8_t *data, size_t size,
                     bool *out_has_written);
/* Calls `fn` and commits, again after a conflict. On failure, nothing is added to the reply. */
sdb_status sdb__resp_transact(struct resp_call *call, unsigned txn_flags,
                              sdb_status (*fn)(struct resp_call *call));

/* resp_multi.c */

/* Adds the parsed request to the connection's MULTI block. */
sdb_status sdb__resp_queue(struct resp_call *call, const uint8_t *request, size_t size);
/* Ends a MULTI block and forgets the watched keys. */
void sdb__resp_discard(struct resp_connection *connection);
/* Fails the EXEC of each connection that watches this key. */
void sdb__resp_touch(struct resp_call *call, sdb_slice key);

/* resp_pubsub.c */

/* Sends the messages of a transaction that has committed. */
void sdb__resp_deliver(struct resp_service *service);

static inline size_t resp_subscription_count(const struct resp_connection *connection)
{
    return connection->channels.count + connection->patterns.count;
}

/* resp_session.c */

/* Frees the connection's name, selection, subscriptions and MULTI block. */
void sdb__resp_clear_session(struct resp_connection *connection);
/* Whether a client may select the keyspace of this name. */
bool sdb__resp_is_space_name(sdb_slice name);
/* Database 0 is the keyspace of the setting resp.keyspace, and the others add "-1" and so on. */
void sdb__resp_database_name(const struct resp_service *service, int number,
                             char out_name[RESP_SPACE_NAME_MAX + 1]);
/* Switches the running transaction to another keyspace. */
void sdb__resp_use_space(struct resp_call *call, const char *name);

/* resp_scan.c */

void sdb__resp_free_scans(struct resp_service *service);

#endif
