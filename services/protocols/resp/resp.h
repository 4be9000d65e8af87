/* SPDX-License-Identifier: Apache-2.0 */
/* resp.h: the state of the Redis service, of a connection and of a running command. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/base/status.h"
#include "engine/net/list.h"
#include "services/messaging/topic/store/topic_store.h"
#include "services/core/api.h"
#include "services/core/durable.h"
#include "services/core/metrics.h"
#include "services/core/topics.h"
#include "services/core/wakeup.h"
#include "services/core/write_batch.h"
#include "services/cluster/peer/fanout.h"
#include "services/protocols/resp/resp_config.h"
#include "services/protocols/resp/resp_parse.h"
#include "services/protocols/resp/resp_reply.h"

enum {
    RESP_DATABASES = 16,
    RESP_SPACE_NAME_MAX = 200,    /* of a keyspace that can be selected */
    RESP_NAME_MAX = 1024,         /* of a channel, a pattern or a client */
    RESP_SUBSCRIPTIONS_MAX = 10000, /* channels, and also watched keys, of one connection */
    RESP_PATTERNS_MAX = 1000,     /* of the whole server, because PUBLISH tries each */
    RESP_COMMAND_SLOTS = 1024,
    RESP_LOOP_WORK = 4 * 1024 * 1024, /* bytes that one callback or write may count or match */
    RESP_LOOP_ARGS = 8192,            /* a command with more runs on a worker */
    RESP_LOOP_BLOCK_BYTES = 256 * 1024, /* so does a larger MULTI block */
    RESP_BATCH_REPLY_BYTES = 256 * 1024 /* no more pipelined commands join a transaction */
};

/* The Redis version whose behavior the commands follow. Clients choose features by it. */
#define RESP_REDIS_VERSION "7.0.0"

#define RESP_SYNTAX_ERROR "ERR syntax error"
#define RESP_NOT_INTEGER "ERR value is not an integer or out of range"
#define RESP_BAD_EXPIRY "ERR invalid expire time in '%s' command"
#define RESP_WRONG_TYPE "WRONGTYPE Operation against a key holding the wrong kind of value"

/* A command on the event loop returns this to start again on a worker. */
#define RESP_TOO_LONG SDB_TIMEOUT

extern const struct service sdb__service_resp;

struct resp_blocked; /* resp_blocking.c */
struct resp_scans;   /* resp_scan.c */
struct resp_write;   /* resp_write.c */

struct resp_connection {
    struct resp_service *service;
    struct resp_connection *next, **link;
    struct net_stream *stream; /* NULL once it has closed */
    uint64_t id, accepted_ns, active_ns;
    const struct resp_command *last_command;
    struct resp_tracker *tracker; /* NULL without CLIENT TRACKING */
    char *name;
    char *space; /* the selected keyspace; NULL for database 0 */
    struct credential credential;
    bool is_resp3;

    struct resp_progress progress;
    size_t unbatched; /* so many of the next commands get a transaction each */
    size_t prepaid;   /* so many are being repeated, and have counted against the rate already */
    struct net_timer timer;
    bool is_waiting, is_quitting, has_hung_up;
    struct resp_blocked *blocked;
    struct resp_write *write; /* in flight, or the rest of it while the output is full */

    /* In a cluster, a read must have arrived before the last read barrier began. */
    struct durable_wait barrier;
    size_t confirmed_bytes; /* of the unconsumed input */
    bool has_barrier_failed, reads_stale;

    bool in_multi, multi_failed, watch_failed, queued_writes, queued_pubsub;
    bool watch_in_doubt; /* a long write that changes a watched key is being committed */
    size_t queued_count;
    struct buffer queued;  /* the requests since MULTI */
    struct buffer watches; /* what the watched keys held (resp_multi.c) */
    struct subscriber channels, patterns, watched;
};

/* resp_upkeep.c */
struct resp_upkeep {
    struct net_timer timer;
    uint64_t due_ms, sweep_ms; /* of the timer; the earliest time of the next sweep */
    struct server_write write;
    struct buffer messages;
    /* As in struct resp_service, but of the writes that have ended. */
    bool must_remeasure;
    uint64_t next_expiry_ms;
    struct buffer changed;
    bool is_busy, is_behind, is_stopped;
    sdb_status last_status;
};

/* The state of the loop that INFO reports. */
struct resp_stats {
    uint64_t uptime_ns, clients, max_clients, blocked_clients, total_connections, total_commands;
    uint64_t evicted_keys, channels, patterns, used_bytes;
    bool has_used_bytes;
};

struct resp_service {
    sdb_server *server;
    struct resp_service *origin; /* of a copy for a worker (resp_scratch.c); otherwise NULL */
    struct net_listener *listener;
    struct resp_connection *connections;
    uint64_t last_id, started_ns;

    const char *keyspace; /* the name of database 0 */
    size_t max_request, max_backlog, script_memory;
    uint64_t timeout_ns, script_timeout_ns;
    bool chunks_strings;
    struct resp_config config;

    const struct resp_command *commands[RESP_COMMAND_SLOTS]; /* a hash table */
    struct topics channels, patterns;
    struct resp_snapshot *snapshot; /* of those two, or NULL */
    struct topics watched; /* named by the digest of a keyspace and a key */
    const struct resp_service *committing; /* the run that has set `watch_in_doubt`, or NULL */
    struct buffer touched; /* such digests of the keys that the running write has changed */
    bool defers_watchers;  /* the loop collects those too, if they are watched */
    struct resp_scans *scans; /* workers use those of the origin */
    pthread_mutex_t scans_lock;
    struct resp_scripts *scripts;
    struct resp_tracking *tracking; /* NULL unless a connection tracks */
    struct resp_eviction *eviction; /* NULL unless this is the leader, and has a size limit */
    bool is_full;
    atomic_uint_fast64_t long_scripts, script_kills;
    struct resp_upkeep upkeep;

    /* Only in a copy for a worker. */
    struct resp_stats stats;
    sdb_table *snapshot_index; /* the snapshot's channels by name; NULL before the first lookup */
    size_t unadmitted_bytes;   /* for sdb__resp_admit_messages */
    struct buffer invalidated; /* changed keys, for sdb__tracking_adopt_changes */
    uint64_t snapshot_ms;      /* when the run began; 0 on the loop */
    uint64_t valid_until_ms;   /* the first expiry of a key that a write has found; 0 if unused */
    uint64_t first_extended_ms; /* the same of one whose life an exclusive run has extended */
    unsigned listed_strings;    /* whose expiry a guest has asked the owner for */
    bool is_touched_incomplete, has_created_keyspace, has_killed_script;

    /* What running writes leave for sdb__resp_after_write. */
    bool may_unblock, is_config_stale, must_remeasure;
    bool is_config_unread; /* `config` is out of date, because reading it would have waited */
    uint64_t next_expiry_ms;
    struct buffer changed; /* keys, for the size limit */

    struct net_link blocked; /* the commands that wait for data, oldest first */
    struct net_timer block_timer;
    struct wakeup wakeup;

    /* Scratch space for the connection that is being served. */
    struct resp_connection stand_in; /* the connection that the commands of a write see */
    struct resp_request request;
    struct resp_reply reply;
    struct buffer key, value, name, bound, split_bound, held_key, scan_start;
    uint64_t work; /* towards RESP_LOOP_WORK */
    struct resp_rank_cache *ranks; /* may be NULL */
    struct arena arena; /* until the command ends */
    uint64_t random;
    struct buffer messages; /* published in the running transaction */

    struct metric connection_count, command_count, dropped_count, blocked_count, evicted_count;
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
    sdb_txn *txn; /* of the write batch; for reads, begun at first use */
    struct resp_held *held; /* may be NULL */
    uint64_t scan_author;   /* marks the cursors that it creates; 0 before the first */

    /* The selected keyspace. It becomes the connection's at commit. */
    char space[RESP_SPACE_NAME_MAX + 1];
    bool has_selected;
    sdb_keyspace *keyspaces[2]; /* by enum resp_part; NULL if it does not exist */
    bool is_open[2];
    bool is_rearranging; /* it adds no data, so the size limit does not apply */
    bool has_joined;     /* APPEND has left its plain string in service->value */
    bool has_topics;
    struct topic_store topics;
    /* The stream of the last XADD, for the next one. Any other use of a stream clears the size. */
    struct topic_log appended;
    size_t appended_key_size;
    char appended_key[SDB_TOPIC_NAME_MAX];
};

enum {
    RESP_READ = 1 << 0,       /* reads keys */
    RESP_WRITE = 1 << 1,      /* changes keys */
    RESP_PUBLISH = 1 << 2,    /* needs the write role, but changes no keys */
    RESP_NO_AUTH = 1 << 3,    /* allowed before AUTH */
    RESP_SESSION = 1 << 4,    /* changes the connection, so it cannot be batched or retried */
    RESP_IMMEDIATE = 1 << 5,  /* runs at once inside MULTI */
    RESP_SUBSCRIBED = 1 << 6, /* allowed on a RESP2 connection that has subscriptions */
    RESP_CURSOR = 1 << 7,     /* uses state of this node, so it shares no pipelined write */
    RESP_MAY_READ = 1 << 8,   /* WATCH and EXEC, which begin their own transaction */
    RESP_MAY_BLOCK = 1 << 9,
    RESP_CONTAINER = 1 << 10, /* has only subcommands, so COMMAND reports no flags */
    /* Its subcommands are entries of their own, named as in "config|get". */
    RESP_SUBCOMMANDS = 1 << 11 | RESP_CONTAINER,
    /* That argument gives the number of keys after it. `first_key` may name one more. */
    RESP_KEY_COUNT_AT_1 = 1 << 12,
    RESP_KEY_COUNT_AT_2 = 1 << 13,
    RESP_SCRIPT = 1 << 14,
    RESP_NO_SCRIPT = 1 << 15,  /* a script cannot call it */
    RESP_INSPECTS = 1 << 16,   /* it reports the server's state; a script cannot call it */
    /* It uses only the list or set in args[1], which may therefore be held (resp_store.h). */
    RESP_JOINS = 1 << 17,
    RESP_USES_PUBSUB = 1 << 18, /* on a worker, it needs a snapshot of the subscriptions */
    RESP_MEMBER_WRITE = RESP_WRITE | RESP_JOINS,
    RESP_BLOCKING_POP = RESP_WRITE | RESP_MAY_BLOCK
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
    sdb__resp_info_commands[], sdb__resp_entry_commands[], sdb__resp_xread_commands[],
    sdb__resp_group_commands[], sdb__resp_pending_commands[], sdb__resp_list_commands[],
    sdb__resp_set_commands[], sdb__resp_zset_commands[], sdb__resp_zset_range_commands[],
    sdb__resp_algebra_commands[], sdb__resp_sampling_commands[], sdb__resp_sort_commands[],
    sdb__resp_bitmap_commands[], sdb__resp_hyperloglog_commands[], sdb__resp_geo_commands[],
    sdb__resp_geo_search_commands[], sdb__resp_copy_commands[], sdb__resp_script_commands[],
    sdb__resp_config_commands[], sdb__resp_client_commands[], sdb__resp_tracking_commands[];

static inline bool resp_is_stream_command(const struct resp_command *command)
{
    return command->name[0] == 'x';
}

/* Whether one connection may see and close another. */
static inline bool resp_may_manage(const struct resp_connection *c,
                                   const struct resp_connection *other)
{
    return (c->credential.role == SDB_ROLE_ADMIN && !c->credential.is_scoped) ||
           c->credential.token_id == other->credential.token_id;
}

/* UINT64_MAX on a worker. */
static inline uint64_t resp_work_left(const struct resp_call *call)
{
    return call->service->origin ? UINT64_MAX : RESP_LOOP_WORK - call->service->work;
}

static inline void resp_expect_expiry(struct resp_service *service, uint64_t expiry_ms)
{
    if (expiry_ms < service->next_expiry_ms) service->next_expiry_ms = expiry_ms;
}

static inline bool resp_arity_fits(const struct resp_command *command, size_t count)
{
    return command->arity < 0 ? count >= (size_t)-command->arity : count == (size_t)command->arity;
}

/* resp_service.c */

/* A wait has ended: frees the connection if it has closed, and otherwise lets it go on. */
void sdb__resp_wake(struct resp_connection *connection);

/* Fails unless the keyspace of database 0 has a usable name. */
sdb_status sdb__resp_check_keyspace(const struct resp_service *service);

/* resp_scratch.c */

void sdb__resp_init_scratch(struct resp_service *service);
/* Frees the scratch buffers that are larger than `max_size`, and with 0 all scratch memory. */
void sdb__resp_trim_scratch(struct resp_service *service, size_t max_size);
/* Returns a service for commands on a worker, or NULL without memory. */
struct resp_service *sdb__resp_detach(struct resp_service *service);
/* On the loop: hands its results to the original, and frees it. NULL is allowed. */
void sdb__resp_rejoin(struct resp_service *detached);
/* resp_stream_keys.c: fixes the time by which the streams of a detached run expire. */
void sdb__resp_freeze_time(struct resp_service *detached);

/* resp_upkeep.c */

void sdb__resp_start_upkeep(struct resp_service *service);
void sdb__resp_stop_upkeep(struct resp_service *service);
void sdb__resp_follow_leadership(void *state, bool is_leader);
/* After the outcome of a write that ran on this node. */
void sdb__resp_after_write(struct resp_service *service);
/* Reads the configuration if it is unread. Fails only in an attempt that is void. */
sdb_status sdb__resp_refresh_config(struct resp_service *service);

/* resp_commands.c */

void sdb__resp_index_commands(struct resp_service *service);
/* Finds the command, or its subcommand. Returns NULL for an unknown name. */
const struct resp_command *sdb__resp_resolve(const struct resp_service *service,
                                             const sdb_slice *args, size_t count);
sdb_status sdb__resp_wrong_arity(struct resp_call *call);
sdb_status sdb__resp_unknown_subcommand(struct resp_call *call);

/* resp_run.c */

/*
 * Runs a batch of the requests in `data` and queues the replies, or starts a wait. Returns the
 * bytes consumed, which are 0 if the first request is incomplete or waits for a read barrier.
 */
size_t sdb__resp_run(struct resp_connection *connection, const uint8_t *data, size_t size);
/* Calls `fn` in a read transaction. On failure, nothing is added to the reply. */
sdb_status sdb__resp_read(struct resp_call *call, sdb_status (*fn)(struct resp_call *call));
void sdb__resp_truncate_reply(struct resp_reply *reply, size_t size);
/* Adds the error reply for a call that has just failed to the service's reply. */
sdb_status sdb__resp_reply_failure(struct resp_service *service, sdb_status status);

/* resp_scope.c */

/* For a command whose arity fits. SDB_DENIED: the token's scope does not allow it. */
sdb_status sdb__resp_check_scope(struct resp_call *call);
/* The same for a key that only the running command knows. It replies, and returns RESP_REFUSED. */
sdb_status sdb__resp_require_key(struct resp_call *call, sdb_slice key, bool writes);

/* resp_strings.c */

/*
 * After a command: if it was APPEND, also runs the APPENDs to the same key at offset *at, so that
 * the string is stored once for all of them. Adds their number to *count.
 */
sdb_status sdb__resp_join_appends(struct resp_call *call, sdb_slice commands, size_t *at,
                                  size_t *count);

/* resp_pipeline.c */

/* Parses the admitted command at offset `at` into the call. */
sdb_status sdb__resp_load_command(struct resp_call *call, sdb_slice commands, size_t at);
/* Runs commands in the call's transaction, until their replies are large. */
sdb_status sdb__resp_run_pipeline(struct resp_call *call, sdb_slice commands, size_t *out_used);
/* Runs a MULTI block in the call's transaction, unless a watched key has changed. */
sdb_status sdb__resp_run_block(struct resp_call *call, sdb_slice watches, sdb_slice commands);

/* resp_write.c */

extern const struct route sdb__resp_routes[];

/* Submits admitted commands, or the MULTI block. The connection waits until they are answered. */
sdb_status sdb__resp_start_write(struct resp_connection *connection, sdb_slice commands,
                                 bool is_block);
/* Submits or frees the commands of connection->write that have not run yet. */
void sdb__resp_continue_write(struct resp_connection *connection);
void sdb__resp_drop_write(struct resp_connection *connection);

/* resp_blocking.c */

/* Whether the parsed command asks to wait. Inside MULTI, it runs without waiting. */
bool sdb__resp_blocks(struct resp_call *call);
/* Runs such a command. Without a reply, the connection waits. */
sdb_status sdb__resp_start_blocking(struct resp_call *call);
/* Returns true if this reply is to be dropped. Otherwise the connection is no longer blocked. */
bool sdb__resp_keeps_blocking(struct resp_connection *connection, sdb_slice reply);
/* Ends a wait as if it had timed out. It may call sdb__resp_wake. */
void sdb__resp_unblock(struct resp_connection *connection);
/* The same in a later task. */
void sdb__resp_time_out(struct resp_connection *connection);
/* For a pop: refuses a wrong timeout if it is a blocking one. */
sdb_status sdb__resp_check_timeout(struct resp_call *call);
/* The context is the service. */
void sdb__resp_retry_blocked(void *context);

/* resp_multi.c */

/* Adds the parsed request to the connection's MULTI block. */
sdb_status sdb__resp_queue(struct resp_call *call, const uint8_t *request, size_t size);
/* Ends a MULTI block and forgets the watched keys. */
void sdb__resp_discard(struct resp_connection *connection);
/* Compares the keys with what WATCH has recorded. SDB_END: one has changed. */
sdb_status sdb__resp_check_watches(struct resp_call *call, sdb_slice watches);
/* Notes a change of a key, for WATCH, for tracking and for the size limit. */
void sdb__resp_touch(struct resp_call *call, sdb_slice key);
/* On the loop, before a worker's write commits: marks the watchers of the keys that it changed. */
sdb_status sdb__resp_doubt_watchers(const struct resp_service *detached);
/* Fails the watchers with that mark, or only removes it. */
void sdb__resp_settle_watchers(struct resp_service *service, bool may_have_committed);
/* After a run on the loop: fails the watchers of the keys in `touched`. */
void sdb__resp_fail_watchers(const struct resp_service *service);

/* resp_pubsub.c */

/* On the loop: fails if the other nodes cannot take what a worker has published. */
sdb_status sdb__resp_admit_messages(const struct resp_service *detached);
/* Adds a message on the channel `prefix` + `name` to those of the running transaction. */
sdb_status sdb__resp_add_message(struct resp_service *service, sdb_slice prefix, sdb_slice name,
                                 sdb_slice payload);
/* Sends the messages of a transaction that has committed, also to the other nodes. */
void sdb__resp_deliver(struct resp_service *service, sdb_slice messages);
/* Sends one message to the subscribers of this node. The context is the service. */
void sdb__resp_relay(void *context, sdb_slice channel, sdb_slice payload);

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
/* The reverse; -1 for any other keyspace. */
int sdb__resp_database_number(const struct resp_service *service, const char *name);
/* Makes a keyspace the connection's selected one. */
sdb_status sdb__resp_select(struct resp_connection *connection, sdb_slice name);
/* Switches the running transaction to another keyspace. */
void sdb__resp_use_space(struct resp_call *call, const char *name);
void sdb__resp_use_database(struct resp_call *call, int number);

/* For a command that visits other keyspaces. */
struct resp_selection {
    char space[RESP_SPACE_NAME_MAX + 1];
    bool has_selected;
};

static inline struct resp_selection resp_selection_of(const struct resp_call *call)
{
    struct resp_selection selection = {.has_selected = call->has_selected};

    memcpy(selection.space, call->space, sizeof selection.space);
    return selection;
}

void sdb__resp_restore_selection(struct resp_call *call, const struct resp_selection *selection);

/* resp_scan.c */

void sdb__resp_free_scans(struct resp_service *service);

/* admin/resp_clients.c */

struct resp_connection *sdb__resp_find_connection(const struct resp_service *service, uint64_t id);

/* admin/resp_info.c */

/* For a detached service, these are its origin's at the time when it left the loop. */
struct resp_stats sdb__resp_stats(const struct resp_service *service);

/* script/script_state.c */

void sdb__resp_free_scripts(struct resp_service *service);

/* Whether this node accepts writes, itself or by forwarding them. */
bool sdb__resp_is_master(const sdb_server *server);

#endif
