/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_functions.inc: the functions of libsdb-server that the sdb program calls, each with its
 * parameters and their names. server_library.c includes this list twice.
 */
FORWARD(sdb_status, sdb_client_open, (const char *url, const sdb_client_options *options,
        sdb_client **out_client), url, options, out_client)
FORWARD_VOID(sdb_client_close, (sdb_client *client), client)
FORWARD(sdb_status, sdb_client_call, (sdb_client *client, const char *method, const char *target,
        sdb_slice body, sdb_slice *out_reply), client, method, target, body, out_reply)
FORWARD(sdb_status, sdb_client_download, (sdb_client *client, const char *target,
        sdb_status (*write)(void *context, sdb_slice piece, uint64_t total), void *context),
        client, target, write, context)
FORWARD(sdb_status, sdb_client_set_fence, (sdb_client *client, const char *fence, int is_external),
        client, fence, is_external)
FORWARD(sdb_status, sdb_client_send, (sdb_client *client, const sdb_client_query *query), client,
        query)
FORWARD(sdb_status, sdb_client_next_result, (sdb_client *client), client)
FORWARD(sdb_status, sdb_client_next_row, (sdb_client *client), client)
FORWARD(unsigned, sdb_client_columns, (const sdb_client *client), client)
FORWARD(const char *, sdb_client_name, (const sdb_client *client, unsigned column), client, column)
FORWARD(sdb_client_value, sdb_client_column, (const sdb_client *client, unsigned column), client,
        column)
FORWARD(int64_t, sdb_client_changes, (const sdb_client *client), client)
FORWARD_VOID(sdb_client_on_warning, (sdb_client *client, sdb_warning_fn fn, void *context), client,
        fn, context)
FORWARD_VOID(sdb_client_error_position, (const sdb_client *client, size_t *out_statement,
        size_t *out_offset), client, out_statement, out_offset)

FORWARD(sdb_status, sdb_cluster_backup, (sdb_client *client, const char *target,
        const sdb_cluster_options *options, sdb_cluster_result *out_result), client, target,
        options, out_result)
FORWARD(sdb_status, sdb_cluster_restore, (const char *source, const char *path,
        const sdb_cluster_options *options, sdb_cluster_result *out_result), source, path, options,
        out_result)
FORWARD(sdb_status, sdb_cluster_recover, (const char *const *survivors, size_t count,
        const char *path, const sdb_cluster_options *options, sdb_cluster_result *out_result),
        survivors, count, path, options, out_result)
FORWARD(sdb_status, sdb_cluster_detach, (sdb_db *db, uint64_t *out_commits), db, out_commits)

FORWARD(sdb_status, sdb_lock_open, (const char *urls, const char *name,
        const sdb_lock_options *options, sdb_lock **out_lock), urls, name, options, out_lock)
FORWARD(sdb_status, sdb_redlock_open, (const char *urls, const char *name,
        const sdb_lock_options *options, sdb_lock **out_lock), urls, name, options, out_lock)
FORWARD_VOID(sdb_lock_close, (sdb_lock *lock), lock)
FORWARD(sdb_status, sdb_lock_acquire, (sdb_lock *lock, uint64_t wait_ms), lock, wait_ms)
FORWARD(sdb_status, sdb_lock_renew, (sdb_lock *lock, uint64_t timeout_ms), lock, timeout_ms)
FORWARD(sdb_status, sdb_lock_release, (sdb_lock *lock), lock)
FORWARD(uint64_t, sdb_lock_token, (const sdb_lock *lock), lock)
FORWARD(const char *, sdb_lock_fence, (const sdb_lock *lock), lock)
FORWARD(uint64_t, sdb_lock_remaining_ms, (const sdb_lock *lock), lock)

FORWARD(sdb_status, sdb_redis_import, (sdb_db *db, const char *url,
        const sdb_redis_import_options *options, uint64_t *out_keys), db, url, options, out_keys)

FORWARD(sdb_status, sdb_saga_define_json, (sdb_db *db, sdb_txn *txn, const char *type, sdb_slice
        json), db, txn, type, json)
FORWARD(sdb_status, sdb_saga_to_json, (const sdb_saga_info *saga, sdb_status (*fn)(void *context,
        sdb_slice json), void *context), saga, fn, context)
FORWARD(sdb_status, sdb_saga_check_json, (sdb_slice data), data)

FORWARD(sdb_status, sdb_search_create, (sdb_db *db, const char *name, sdb_slice options), db, name,
        options)
FORWARD(sdb_status, sdb_search_drop, (sdb_db *db, const char *name), db, name)
FORWARD(sdb_status, sdb_search_open, (sdb_db *db, const char *name, unsigned flags,
        sdb_search **out_index), db, name, flags, out_index)
FORWARD_VOID(sdb_search_close, (sdb_search *index), index)
FORWARD_VOID(sdb_search_on_progress, (sdb_search *index, sdb_progress_fn progress, void *context),
        index, progress, context)
FORWARD(sdb_status, sdb_search_add, (sdb_txn *txn, sdb_search *index, sdb_slice json,
        uint64_t *out_count), txn, index, json, out_count)
FORWARD(sdb_status, sdb_search_delete, (sdb_txn *txn, sdb_search *index, sdb_slice id), txn, index,
        id)
FORWARD(sdb_status, sdb_search_query, (sdb_search *index, const char *text, const char *parameters,
        sdb_slice *out_reply), index, text, parameters, out_reply)
FORWARD(sdb_status, sdb_search_suggest, (sdb_search *index, const char *text,
        const char *parameters, sdb_slice *out_reply), index, text, parameters, out_reply)
FORWARD(sdb_status, sdb_search_status, (sdb_search *index, sdb_slice *out_reply), index, out_reply)
FORWARD(sdb_status, sdb_search_problems, (sdb_search *index, sdb_slice *out_reply), index,
        out_reply)
FORWARD(sdb_status, sdb_search_crawl, (sdb_search *index, sdb_slice options,
        const sdb_search_access *access), index, options, access)

FORWARD(sdb_status, sdb_server_config_new, (sdb_server_config **out_config), out_config)
FORWARD_VOID(sdb_server_config_free, (sdb_server_config *config), config)
FORWARD(sdb_status, sdb_server_config_set, (sdb_server_config *config, const char *name,
        const char *value), config, name, value)
FORWARD(sdb_status, sdb_server_config_read, (sdb_server_config *config, const char *path), config,
        path)
FORWARD(const char *, sdb_server_config_at, (const sdb_server_config *config, unsigned index,
        const char **out_value, const char **out_description), config, index, out_value,
        out_description)
FORWARD(uint64_t, sdb_server_config_number, (const sdb_server_config *config, const char *name),
        config, name)
FORWARD(sdb_status, sdb_server_open, (sdb_db *db, const sdb_server_options *options,
        sdb_server **out_server), db, options, out_server)
FORWARD(const char *, sdb_server_address, (const sdb_server *server, const char *protocol), server,
        protocol)
FORWARD(const char *, sdb_server_token_file, (const sdb_server *server), server)
FORWARD(sdb_status, sdb_server_run, (sdb_server *server), server)
FORWARD(sdb_status, sdb_server_reload, (sdb_server *server, const sdb_server_config *config),
        server, config)
FORWARD_VOID(sdb_server_stop, (sdb_server *server), server)
FORWARD_VOID(sdb_server_close, (sdb_server *server), server)
FORWARD(const char *, sdb_role_name, (sdb_role role), role)
FORWARD(sdb_role, sdb_role_from_name, (const char *name), name)
FORWARD(sdb_status, sdb_token_create, (sdb_db *db, const char *name, sdb_role role, uint64_t ttl_ms,
        char out_token[SDB_TOKEN_TEXT]), db, name, role, ttl_ms, out_token)
FORWARD(sdb_status, sdb_token_create_scoped, (sdb_db *db, const char *name, const char *scope,
        uint64_t ttl_ms, char out_token[SDB_TOKEN_TEXT]), db, name, scope, ttl_ms, out_token)
FORWARD(sdb_status, sdb_token_revoke, (sdb_db *db, const char *id), db, id)
FORWARD(sdb_status, sdb_token_list_scopes, (sdb_db *db, sdb_token_scope_fn fn, void *context), db,
        fn, context)

FORWARD_VOID(sdb_server_log_error, (sdb_server *server, const char *message, const char *error),
        server, message, error)
