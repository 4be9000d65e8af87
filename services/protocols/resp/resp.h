/* SPDX-License-Identifier: Apache-2.0 */
/* resp.h: the state of the Redis service, of a connection and of a running command. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/base/list.h"
#include "engine/base/status.h"
#include "services/messaging/topic/store/topic_store.h"
#include "services/core/api.h"
#include "services/core/durable.h"
#include "services/core/metrics.h"
#include "services/core/reads.h"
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
    RESP_CACHED_VALUE_MAX = 4096, /* that the loop reads itself */
    RESP_SCRATCH_KEPT_BYTES = 1024 * 1024, /* of each buffer, between commands */
    RESP_BATCH_REPLY_BYTES = 256 * 1024 /* no more pipelined commands join a transaction */
};

/* The Redis version whose behavior the commands follow. Clients choose features by it. */
#define RESP_REDIS_VERSION "7.0.0"

#define RESP_SYNTAX_ERROR "ERR syntax error"
#define RESP_NOT_INTEGER "ERR value is not an integer or out of range"
#define RESP_BAD_EXPIRY "ERR invalid expire time in '%s' command"
#define RESP_WRONG_TYPE "WRONGTYPE Operation against a key holding the wrong kind of value"

extern const struct service sdb__service_resp;

struct resp_blocked; /* resp_blocking.c */
struct resp_read;    /* resp_read.h */
struct resp_scans;   /* resp_scan.c */
struct resp_write;   /* resp_write.c */

/* admin/resp_wait.c: the state of WAIT. */
struct resp_copies {
    struct net_timer timer;
    uint64_t position, timeout_ms;
    int64_t wanted;
    size_t found;
};

enum resp_reply_mode { RESP_REPLY_ON, RESP_REPLY_OFF, RESP_REPLY_SKIP };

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
    enum resp_reply_mode reply_mode; /* for the next command */
    bool is_muted;                   /* the running commands get no reply */

    struct resp_progress progress;
    struct net_timer timer;
    bool is_waiting, is_quitting, has_hung_up;
    struct resp_blocked *blocked;
    struct resp_copies copies;
    struct resp_write *write; /* in flight, or the rest of it while the output is full */
    struct resp_read *read;   /* in flight, or the rest of it while the output is full */

    /* In a cluster, a read must have arrived before the last read barrier began. */
    struct durable_wait barrier;
    size_t confirmed_bytes; /* of the unconsumed input */
    bool has_barrier_failed, reads_stale;

    bool in_multi, multi_failed, queued_writes;
    atomic_bool watch_failed; /* the writer sets it too */
    atomic_bool is_revoked;   /* its token is; the writer reads it */
    size_t queued_count;
    struct buffer queued;  /* the requests since MULTI */
    struct buffer watches; /* what the watched keys held (resp_multi.c) */
    struct subscriber channels, patterns, watched;
};

/* resp_upkeep.c */
struct resp_upkeep {
    struct net_timer timer;
    uint64_t due_ms, sweep_ms; /* of the timer; the earliest time of the next sweep */
    bool is_busy;              /* the survey or the write has the fields below */
    struct server_read survey;
    struct server_write write;
    struct resp_service *context; /* of the survey; it has the eviction table */
    struct buffer messages;
    bool has_more, is_behind;
    sdb_status last_status;
};

/* resp_blocking.c: the read that finds the blocked commands that have data. */
struct resp_poll {
    struct server_read read;
    struct resp_service *context;
    struct resp_blocked *first;
    bool is_due; /* again, when this one ends */
};

/* The state of the loop that INFO reports. */
struct resp_stats {
    uint64_t uptime_ns, clients, max_clients, blocked_clients, total_connections, total_commands;
    uint64_t evicted_keys, channels, patterns, used_bytes;
    bool has_used_bytes;
};

/* The service, which belongs to the loop, or a context for another thread (resp_context.c). */
struct resp_service {
    sdb_server *server;
    struct resp_service *origin; /* of a context; otherwise NULL */

    const char *keyspace; /* the name of database 0 */
    size_t max_request, max_backlog, script_memory;
    uint64_t timeout_ns, script_timeout_ns;
    bool chunks_strings, dumps_for_valkey;

    /* Only in the service. */
    struct net_listener *listener;
    struct resp_connection *connections;
    uint64_t last_id, started_ns;
    struct resp_service *writer; /* the context of all writes */
    struct resp_read *idle_reads;
    size_t idle_read_count;
    struct resp_tracking *tracking; /* NULL unless a connection tracks */
    struct resp_upkeep upkeep;
    struct list_link blocked; /* the commands that wait for data, oldest first */
    struct net_timer block_timer;
    struct resp_poll poll;
    struct wakeup wakeup;

    /* Contexts use these of their origin. No thread calls the database while it has a lock. */
    pthread_mutex_t topics_lock; /* only the loop changes these two, so it reads them without */
    struct topics channels, patterns;
    struct resp_snapshot *snapshot; /* of those two, or NULL; a context has the one it uses */
    pthread_mutex_t watched_lock;
    struct topics watched; /* named by the digest of a keyspace and a key */
    pthread_mutex_t scans_lock;
    struct resp_scans *scans;
    atomic_uint_fast64_t long_scripts, script_kills;

    struct resp_config config; /* the writer and the upkeep each read it; the service has a copy */

    /* The loop passes these to contexts. */
    struct resp_stats stats; /* the service keeps only the size of the data here */
    bool is_full, is_fanout_full, has_trackers, is_config_stale;

    /* Writes leave these for sdb__resp_after_write, which passes some on to the upkeep. */
    bool may_unblock, has_set_config, must_remeasure;
    uint64_t next_expiry_ms;
    uint64_t script_flushes;   /* a Lua state from before the last one is replaced */
    struct buffer changed;     /* keys, for the size limit */
    struct buffer invalidated; /* keys, for tracking */
    bool is_invalidated_incomplete;

    /* Only in a context. */
    struct resp_eviction *eviction; /* of the upkeep, on a leader that has a size limit */
    struct resp_scripts *scripts;
    struct resp_connection stand_in; /* the connection that its commands see */
    const struct resp_connection *sender; /* of the running write, if it is on this node */
    uint64_t snapshot_ms;            /* when the call began, for ids and idle times */
    struct buffer touched;           /* digests of the keys that the running write has changed */
    bool is_touched_incomplete, has_killed_script;

    /* Scratch space for the running command. */
    struct resp_request request;
    struct resp_reply reply;
    struct buffer key, value, name, bound, split_bound, held_key, scan_start;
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
    sdb_txn *txn; /* of the write batch or the read; if NULL, begun at first use */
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
    sdb__resp_config_commands[], sdb__resp_client_commands[], sdb__resp_tracking_commands[],
    sdb__resp_field_expiry_commands[], sdb__resp_xinfo_commands[], sdb__resp_dump_commands[],
    sdb__resp_wait_commands[], sdb__resp_lcs_commands[];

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

static inline const char *resp_space_of(const struct resp_connection *c)
{
    return c->space ? c->space : c->service->keyspace;
}

static inline sdb_slice resp_bytes_of(const struct buffer *buffer)
{
    return (sdb_slice){buffer->data, buffer->size};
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
/* Queues the reply unless the connection has closed. If the reply is incomplete, it must close. */
void sdb__resp_send_reply(struct resp_connection *connection, const struct resp_reply *reply);
/* The same for complete replies. CLIENT REPLY can turn both off. */
void sdb__resp_send_bytes(struct resp_connection *connection, sdb_slice replies);

/* Fails unless the keyspace of database 0 has a usable name. */
sdb_status sdb__resp_check_keyspace(const struct resp_service *service);

/* resp_context.c */

void sdb__resp_init_scratch(struct resp_service *service);
/* Frees the scratch buffers that are larger than `max_size`, and with 0 all scratch memory. */
void sdb__resp_trim_scratch(struct resp_service *service, size_t max_size);
/* Returns NULL without memory. */
struct resp_service *sdb__resp_new_context(struct resp_service *service);
/* NULL is allowed. */
void sdb__resp_free_context(struct resp_service *context);
/* On the loop, while the context is idle: copies what INFO and PUBLISH need. */
void sdb__resp_update_context(struct resp_service *context);
/* Returns a call without a selected keyspace. `txn` is the write batch's, or NULL for a read. */
struct resp_call sdb__resp_begin_call(struct resp_service *context, sdb_txn *txn);
/* Each write calls these: in its `prepare`, at the start of its `run`, and in its `done`. */
void sdb__resp_before_write(struct resp_service *service);
sdb_status sdb__resp_begin_write(struct resp_call *call);
void sdb__resp_after_write(struct resp_service *service, const struct server_write *write);

/* resp_upkeep.c */

void sdb__resp_start_upkeep(struct resp_service *service);
/* Has the upkeep run by this Unix time, or after its present step. */
void sdb__resp_schedule_upkeep(struct resp_service *service, uint64_t due_ms);
void sdb__resp_follow_leadership(void *state, bool is_leader);

/* resp_commands.c */

/* Builds the process's table of commands, unless it exists. */
void sdb__resp_index_commands(void);
/* Finds the command, or its subcommand. Returns NULL for an unknown name. */
const struct resp_command *sdb__resp_resolve(const sdb_slice *args, size_t count);
sdb_status sdb__resp_wrong_arity(struct resp_call *call);
sdb_status sdb__resp_unknown_subcommand(struct resp_call *call);

/* resp_run.c */

/*
 * Runs a batch of the requests in `data` and queues the replies, or starts a wait. Returns the
 * bytes consumed, which are 0 if the first request is incomplete or waits for a read barrier.
 */
size_t sdb__resp_run(struct resp_connection *connection, const uint8_t *data, size_t size);
void sdb__resp_truncate_reply(struct resp_reply *reply, size_t size);
/* Adds the error reply for a call that has just failed to the service's reply. */
sdb_status sdb__resp_reply_failure(struct resp_service *service, sdb_status status);

/* resp_cached.c */

/*
 * On the loop: copies the value if the parsed command is a GET. SDB_NOTFOUND: the key is missing.
 * SDB_BUSY: it is another command, or a reader must run it.
 */
sdb_status sdb__resp_get_cached(struct resp_call *call, char value[RESP_CACHED_VALUE_MAX],
                                size_t *out_size);

/* resp_scope.c */

/* For a command whose arity fits. SDB_DENIED: the token's scope does not allow it. */
sdb_status sdb__resp_check_scope(struct resp_call *call);
/* The same for a key that only the running command knows. It replies, and returns RESP_REFUSED. */
sdb_status sdb__resp_require_key(struct resp_call *call, sdb_slice key, bool writes);
/* The same for the contents of a stream, which may be a topic. */
sdb_status sdb__resp_require_stream(struct resp_call *call, sdb_slice key, bool writes);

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
/* Starts such a command. The connection waits for its reply. */
sdb_status sdb__resp_start_blocking(struct resp_call *call, sdb_slice command);
/* Returns true if this reply is to be dropped. Otherwise the connection is no longer blocked. */
bool sdb__resp_keeps_blocking(struct resp_connection *connection, sdb_slice reply);
/* Whether the connection is blocked in a command whose first attempt has found nothing. */
bool sdb__resp_has_waited(const struct resp_connection *connection);
/* Whether the connection is blocked in a command that must take nothing: its client has left. */
bool sdb__resp_is_abandoned(const struct resp_connection *connection);
/* Ends a wait as if it had timed out. It may call sdb__resp_wake. */
void sdb__resp_unblock(struct resp_connection *connection);
/* The same in a later task. */
void sdb__resp_time_out(struct resp_connection *connection, bool with_error);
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
/* At the end of a successful run: fails the watchers of its keys, except for `own` connection. */
sdb_status sdb__resp_fail_watchers(const struct resp_service *writer,
                                   const struct resp_connection *own);

/* resp_pubsub.c */

/* Ends all subscriptions of the connection. */
void sdb__resp_unsubscribe_all(struct resp_connection *connection);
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

/* admin/resp_wait.c */

/* Answers a WAIT that is counting copies. It may call sdb__resp_wake. */
void sdb__resp_end_wait(struct resp_connection *connection);

/* admin/resp_info.c */

/* For a context, these are its origin's at the last sdb__resp_update_context. */
struct resp_stats sdb__resp_stats(const struct resp_service *service);

/* script/script_state.c */

void sdb__resp_free_scripts(struct resp_service *service);

/* Whether this node accepts writes, itself or by forwarding them. */
bool sdb__resp_is_master(const sdb_server *server);

#endif
