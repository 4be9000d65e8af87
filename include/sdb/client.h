/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/client.h: a blocking client for `sdb serve`. It is part of libsdb-server (sdb/server.h).
 *
 *     const sdb_client_statement statement = {"SELECT name FROM users WHERE id = ?", "[42]"};
 *     const sdb_client_query query = {.size = sizeof query, .statements = &statement, .count = 1};
 *
 *     sdb_client_open("http://127.0.0.1:7070", &options, &client);
 *     sdb_client_send(client, &query);
 *     while (sdb_client_next_result(client) == SDB_OK)
 *         while (sdb_client_next_row(client) == SDB_OK) use(sdb_client_column(client, 0));
 *
 * A client is for one thread at a time, and has one request in progress; a new request abandons the
 * previous one. Rows are read as they arrive, so memory does not grow with their number.
 *
 * Errors. A request that the server refuses returns the server's status and message. SDB_IO and
 * SDB_PEER mean that the connection failed or the reply was malformed; a write may then have been
 * committed or not. SDB_LIMIT: a row or reply is larger than 1 GiB.
 */
#ifndef SDB_CLIENT_H
#define SDB_CLIENT_H

#include <sdb/hook.h>
#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_client sdb_client;

/* Zero in a field selects its default. Set `size` to sizeof(sdb_client_options). */
typedef struct sdb_client_options {
    size_t size;
    const char *token;   /* copied */
    const char *ca_file; /* for https: the certificates to trust instead of the system's */
    const char *certificate_file, *key_file; /* for a server that asks for a client certificate */
    /* Polled at least every 100 ms. A result other than 0 ends the request with SDB_CANCELLED. */
    int (*is_cancelled)(void *context);
    void *context;
} sdb_client_options;

/*
 * Resolves the host of an http or https URL; the first request connects. `options` may be NULL.
 * SDB_INVALID: a malformed URL or token, or a URL with a path. SDB_IO: an unknown host.
 */
SDB_API SDB_MUST_USE sdb_status sdb_client_open(const char *url, const sdb_client_options *options,
                                                sdb_client **out_client);
/* Accepts NULL. */
SDB_API void sdb_client_close(sdb_client *client);

/*
 * Calls any route. `target` is the percent-encoded path and query. The reply's body is followed by
 * a NUL, and is valid until the next request. `out_reply` may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_client_call(sdb_client *client, const char *method,
                                                const char *target, sdb_slice body,
                                                sdb_slice *out_reply);

/*
 * Calls a GET route, and passes a reply of any size to `write` in pieces. `total` is the size of
 * the whole reply, or 0 if it is unknown. A result other than SDB_OK ends the call with it.
 */
SDB_API SDB_MUST_USE sdb_status
sdb_client_download(sdb_client *client, const char *target,
                    sdb_status (*write)(void *context, sdb_slice piece, uint64_t total),
                    void *context);

/*
 * Sends a fencing token with all later requests, as the header Sdb-Fence, or as Sdb-External-Fence
 * if `is_external` is not 0 (docs/cluster/locks.md). `fence` is NAME=TOKEN and is copied; NULL
 * sends none.
 * A write with a stale token fails with SDB_DENIED. Errors: SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_client_set_fence(sdb_client *client, const char *fence,
                                                     int is_external);

/* ---- queries ------------------------------------------------------------------------------ */

typedef struct sdb_client_statement {
    const char *text;   /* UTF-8 */
    const char *params; /* a JSON array or object, as in docs/server/server.md; or NULL */
} sdb_client_statement;

enum {
    SDB_CLIENT_CYPHER = 1 << 0,      /* the statements are Cypher instead of SQL */
    SDB_CLIENT_FOREIGN_KEYS = 1 << 1, /* enforce them, whatever the server's setting */
    SDB_CLIENT_NO_FOREIGN_KEYS = 1 << 2,
    SDB_CLIENT_READ_ONLY = 1 << 3 /* a write fails with SDB_READONLY */
};

/* Zero in a field selects its default. Set `size` to sizeof(sdb_client_query). */
typedef struct sdb_client_query {
    size_t size;
    const sdb_client_statement *statements; /* they run in one transaction */
    size_t count;
    unsigned flags;
    const char *graph;   /* for Cypher */
    uint64_t timeout_ms; /* lowers the server's limit */
} sdb_client_query;

/* Sends the query, and waits for the reply to begin. After SDB_OK, its changes are committed. */
SDB_API SDB_MUST_USE sdb_status sdb_client_send(sdb_client *client, const sdb_client_query *query);

/* Moves to the result of the next statement. Returns SDB_END after the last. */
SDB_API SDB_MUST_USE sdb_status sdb_client_next_result(sdb_client *client);
/* Moves to the next row. Returns SDB_END after the last, or the error that cut the result short. */
SDB_API SDB_MUST_USE sdb_status sdb_client_next_row(sdb_client *client);

typedef struct sdb_client_value {
    sdb_type type;
    int64_t integer;
    double real;
    sdb_slice bytes; /* of text or a blob. A Cypher list, map or graph element is JSON text. */
} sdb_client_value;

SDB_API unsigned sdb_client_columns(const sdb_client *client);
/* Valid until the next result. Returns NULL if there is no such column. */
SDB_API const char *sdb_client_name(const sdb_client *client, unsigned column);
/* Valid until the next row. Its type is SDB_NULL if there is no such column or no current row. */
SDB_API sdb_client_value sdb_client_column(const sdb_client *client, unsigned column);
/* The rows that the statement changed, once sdb_client_next_row has returned SDB_END. */
SDB_API int64_t sdb_client_changes(const sdb_client *client);
/* Has `fn` called with each warning of a result, when its end is read. NULL drops them. */
SDB_API void sdb_client_on_warning(sdb_client *client, sdb_warning_fn fn, void *context);

/*
 * After sdb_client_send has failed: the index of the statement, and the offset of the mistake in
 * its text. Each is SDB_SQL_WHOLE if it is unknown.
 */
SDB_API void sdb_client_error_position(const sdb_client *client, size_t *out_statement,
                                       size_t *out_offset);

#ifdef __cplusplus
}
#endif
#endif
