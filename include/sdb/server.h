/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/server.h: the server of `sdb serve`, on a database that the program has opened. Link with
 * `pkg-config --libs sdb-server`. docs/server/server.md describes the routes and the settings.
 *
 *     sdb_server_config_new(&config);
 *     sdb_server_config_set(config, "listen", "127.0.0.1:7070");
 *     options.config = config;
 *     sdb_server_open(db, &options, &server);
 *     sdb_server_run(server);                    until sdb_server_stop
 *     sdb_server_close(server);
 *
 * The program may use the database from any thread while the server runs. The server installs no
 * signal handlers and prints nothing.
 *
 * With the settings cluster.*, the database becomes a member of a cluster
 * (docs/cluster/cluster.md). The program's own commits are then replicated too, and need the server
 * to be running. They fail with SDB_READONLY unless this member is the leader, and with
 * SDB_IN_DOUBT if their outcome is unknown.
 */
#ifndef SDB_SERVER_H
#define SDB_SERVER_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- settings ----------------------------------------------------------------------------- */

/* Named settings. One thread at a time may use it. */
typedef struct sdb_server_config sdb_server_config;

/* Every setting starts at its default. Fails with SDB_NOMEM. */
SDB_API SDB_MUST_USE sdb_status sdb_server_config_new(sdb_server_config **out_config);
/* Accepts NULL. */
SDB_API void sdb_server_config_free(sdb_server_config *config);

/* Copies the value. SDB_INVALID: the name is unknown, or the value is not valid for it. */
SDB_API SDB_MUST_USE sdb_status sdb_server_config_set(sdb_server_config *config, const char *name,
                                                      const char *value);
/*
 * Applies the `name = value` lines of a file of at most 1 MiB. Fails with SDB_IO, SDB_LIMIT, or
 * SDB_INVALID with the line number; the lines before that one stay applied.
 */
SDB_API SDB_MUST_USE sdb_status sdb_server_config_read(sdb_server_config *config, const char *path);

/*
 * Returns the name of setting number `index`, or NULL after the last. The outputs may be NULL. The
 * value is borrowed until the setting changes.
 */
SDB_API const char *sdb_server_config_at(const sdb_server_config *config, unsigned index,
                                         const char **out_value, const char **out_description);

/*
 * The value of a setting that is not text: a count, bytes, milliseconds, 0 or 1 for a flag, or the
 * position of a choice. Returns 0 for an unknown name.
 */
SDB_API uint64_t sdb_server_config_number(const sdb_server_config *config, const char *name);

/* ---- the server --------------------------------------------------------------------------- */

typedef struct sdb_server sdb_server;

/* Zero in a field selects its default. Set `size` to sizeof(sdb_server_options). */
typedef struct sdb_server_options {
    size_t size;
    const sdb_server_config *config; /* copied; the default has every setting at its default */
    /*
     * Receives each log line, without a newline, in order and from one thread at a time. It may
     * block: lines then wait in a buffer of `log.buffer` bytes, and further ones are dropped and
     * counted. sdb_server_open, _run, _reload and _log_error wait up to a second for their lines
     * to be received. sdb_server_close, and an open that fails, wait for all. Default: no log.
     */
    void (*log)(void *context, const char *line);
    /*
     * Called on a worker thread for each new SQL connection, to define functions and modules. Every
     * client that may run SQL can call them. An error fails the request that needed the connection.
     */
    sdb_status (*prepare_sql)(void *context, sdb_sql *sql);
    void *context;
    const sdb_allocator *allocator; /* borrowed until sdb_server_close; default: malloc */
} sdb_server_options;

/*
 * Binds the ports and starts the services. If authentication is on and the database has no token,
 * it creates an admin token and writes it to the file that the setting `token_file` names.
 * `options` may be NULL. Close the server before the database.
 *
 * SDB_BUSY: an address is in use. SDB_INVALID: the settings conflict, as when authentication is off
 * for an address that is not loopback. SDB_IO: a file or socket could not be opened.
 */
SDB_API SDB_MUST_USE sdb_status sdb_server_open(sdb_db *db, const sdb_server_options *options,
                                                sdb_server **out_server);

/* The HOST:PORT of "http", "resp" or "cluster", or NULL if it is off. Valid until the close. */
SDB_API const char *sdb_server_address(const sdb_server *server, const char *protocol);
/* The file to which sdb_server_open wrote a first token, or NULL if it created none. */
SDB_API const char *sdb_server_token_file(const sdb_server *server);
/* Any thread. Returns 1 if the server runs alone or leads its cluster, and so accepts commits. */
SDB_API int sdb_server_is_leader(const sdb_server *server);

/*
 * Serves on the calling thread until sdb_server_stop. It then refuses new connections, lets running
 * requests finish for up to `shutdown_timeout`, cancels the rest, and syncs the database. It may be
 * called once. SDB_IO: the event loop or the last sync failed. A member of a cluster also stops by
 * itself: with SDB_OK when it is removed, and with an error when it cannot join or go on.
 */
SDB_API SDB_MUST_USE sdb_status sdb_server_run(sdb_server *server);
/*
 * Reads the TLS files again, and takes from `config` the settings that can change without a restart
 * (docs/server/production.md); it logs a warning for each other one that differs. With NULL, the
 * settings stay. Any thread may call it, but no signal handler or callback of the server. After
 * SDB_INVALID (a bad file or value) or SDB_NOMEM, nothing has changed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_server_reload(sdb_server *server,
                                                  const sdb_server_config *config);
/* Any thread or a signal handler may call it, also before sdb_server_run. */
SDB_API void sdb_server_stop(sdb_server *server);
/* Frees a server that is not running, after the last call of its `log`. Accepts NULL. */
SDB_API void sdb_server_close(sdb_server *server);

/*
 * The body of the program sdb-parser, which the library starts to read HTML and images
 * (docs/server/production.md). It restricts the calling process for good, so call it from no other.
 */
SDB_API SDB_MUST_USE sdb_status sdb_server_run_parser(void);

/* ---- tokens; any thread may call these, with or without a running server ------------------ */

/* Each role includes those before it. */
typedef enum sdb_role {
    SDB_ROLE_NONE = 0,
    SDB_ROLE_READ = 1,  /* reads all data, and metrics */
    SDB_ROLE_WRITE = 2, /* also changes data and the schema */
    SDB_ROLE_ADMIN = 3  /* also manages tokens and runs maintenance */
} sdb_role;

enum {
    SDB_TOKEN_TEXT = 62,     /* bytes of a token, with the NUL */
    SDB_TOKEN_ID_TEXT = 17,  /* bytes of its public id, with the NUL */
    SDB_TOKEN_NAME_MAX = 100,
    SDB_TOKEN_SCOPE_MAX = 4096,
    SDB_TOKENS_MAX = 10000
};

/* Only the library creates one. */
typedef struct sdb_token_info {
    char id[SDB_TOKEN_ID_TEXT]; /* the token is "sdb_", the id, "_" and a secret */
    char name[SDB_TOKEN_NAME_MAX + 1];
    sdb_role role;
    uint64_t created_ms, expires_ms; /* Unix time; expires_ms is 0 for never */
} sdb_token_info;

/* "none", "read", "write" or "admin". */
SDB_API const char *sdb_role_name(sdb_role role);
/* The reverse. Returns SDB_ROLE_NONE for an unknown name. */
SDB_API sdb_role sdb_role_from_name(const char *name);

/*
 * Creates a token that expires after `ttl_ms` (0: never), and commits it durably. Only its hash is
 * stored, so `out_token` is the one copy. SDB_INVALID: a bad role, or a name that is empty, is not
 * UTF-8 or has control characters. SDB_LIMIT: the name is too long, or there are too many tokens.
 */
SDB_API SDB_MUST_USE sdb_status sdb_token_create(sdb_db *db, const char *name, sdb_role role,
                                                 uint64_t ttl_ms, char out_token[SDB_TOKEN_TEXT]);
/*
 * The same for a token that may use only what `scope` grants, such as "read:table:products
 * write:keyspace:carts:alice/" (docs/server/scopes.md). Its role is read or write, as the grants
 * need. SDB_INVALID: the scope is empty or malformed. SDB_LIMIT: it is too long.
 */
SDB_API SDB_MUST_USE sdb_status sdb_token_create_scoped(sdb_db *db, const char *name,
                                                        const char *scope, uint64_t ttl_ms,
                                                        char out_token[SDB_TOKEN_TEXT]);
/*
 * Deletes a token durably. A running server refuses it from the next request on, and ends the open
 * connections and queries that use it within a second. SDB_NOTFOUND: there is no such id.
 */
SDB_API SDB_MUST_USE sdb_status sdb_token_revoke(sdb_db *db, const char *id);
/* Calls `fn` for each token. A result other than 0 ends the walk with SDB_CANCELLED. */
SDB_API SDB_MUST_USE sdb_status sdb_token_list(sdb_db *db,
                                               int (*fn)(void *context, const sdb_token_info *info),
                                               void *context);
/* The same with each token's scope, which is "" if it has none. */
typedef int (*sdb_token_scope_fn)(void *context, const sdb_token_info *info, const char *scope);
SDB_API SDB_MUST_USE sdb_status sdb_token_list_scopes(sdb_db *db, sdb_token_scope_fn fn,
                                                      void *context);

#ifdef __cplusplus
}
#endif
#endif
