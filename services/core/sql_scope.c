/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_scope.c: maps what SQL uses to grants. A statement, PRAGMA, module or function that is not
 * listed here is refused, except for the built-in functions that depend only on their arguments.
 *
 * A scoped token cannot change the schema, because its triggers and views would later run with the
 * rights of other clients.
 */
#include "services/core/sql_scope.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "services/core/log.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/method_args.h"
#include "sql-lite-frontend/parse/ast.h"

/* These touch no stored data. */
static const char scoped_functions[] =
    "changes total_changes last_insert_rowid random randomblob uuid uuid7 raise "
    "sqlite_version sqlite_source_id sdb_doc_map sdb_doc_key sdb_doc_values sdb_doc_variables "
    "sdb_doc_join";
static const char scoped_sources[] =
    "generate_series range json_each json_tree jsonb_each jsonb_tree sdb_doc_unwind sdb_doc_keys";
/* These report what they read when they run. The first argument of the first two lists names it. */
static const char keyspace_sources[] = "keyspace keyspace_blobs";
static const char collection_sources[] = "doc_find doc_indexes doc_validator doc_aggregate";
static const char other_readers[] = "vector_top_k sdb_doc_graph";
/* These read their own table, and report any other when they run. */
static const char scoped_modules[] = "fts3 fts4 fts5 fts5vocab rtree rtree_i32 collection";
/* The argument is a table. */
static const char scoped_table_pragmas[] =
    "table_info table_xinfo table_list table_engine index_list foreign_key_list";

/* The first argument names the object. queue_create is missing because it can set a webhook. */
static const struct scoped_builtins {
    const char *names;
    enum scope_kind kind;
    bool has_key; /* or a prefix, as the second argument */
} scoped_builtins[] = {
    {"queue_send queue_receive queue_ack queue_nack queue_reject queue_extend queue_redrive "
     "queue_delete queue_purge queue_messages queue_drop", SCOPE_QUEUE, false},
    {"topic_create topic_drop topic_drop_group topic_publish topic_commit topic_seek topic_read "
     "topic_poll topic_consume topic_groups", SCOPE_TOPIC, false},
    {"bucket_create bucket_drop", SCOPE_BUCKET, false},
    {"object_put object_get object_delete object_list object_versions", SCOPE_BUCKET, true}};

static const char *check_scoped_pragma(const struct token_scope *scope, const sdb_access *access)
{
    if (sdb__words_contain("foreign_keys defer_foreign_keys", access->what)) return NULL;
    if (!sdb__words_contain(scoped_table_pragmas, access->what) || !access->detail)
        return "a scoped token cannot use this PRAGMA";
    return sdb__scope_lists(scope, SCOPE_TABLE, access->detail)
               ? NULL : "the token's scope does not allow reading this table";
}

const char *sdb__sql_scope_check_action(const struct sql_connection *connection,
                                        const sdb_access *access)
{
    if (access->action == SDB_CREATE_TABLE && connection->opens_collection) return NULL;
    switch (access->action) {
    case SDB_SELECT:
    case SDB_READ:
    case SDB_CALL:
    case SDB_RECURSIVE:
    case SDB_INSERT:
    case SDB_UPDATE:
    case SDB_DELETE:
    case SDB_SAVEPOINT: return NULL;
    case SDB_TRANSACTION: return access->detail ? SQL_SCOPED_PREPARE : NULL;
    case SDB_PRAGMA: return check_scoped_pragma(&connection->scope, access);
    default: return "a scoped token can only read and change rows, and not the schema";
    }
}

static sdb_status refuse_scoped_use(const char *name)
{
    return FAIL(SDB_DENIED, "a scoped token cannot use %.100s", name);
}

static const struct scoped_builtins *find_scoped_builtin(const char *name)
{
    for (size_t i = 0; i < sizeof scoped_builtins / sizeof *scoped_builtins; i++)
        if (sdb__words_contain(scoped_builtins[i].names, name)) return &scoped_builtins[i];
    return NULL;
}

static sdb_status check_scoped_name(const char *allowed, const char *name)
{
    const char *const lists[] = {allowed, keyspace_sources, collection_sources, other_readers};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        if (sdb__words_contain(lists[i], name)) return SDB_OK;
    return find_scoped_builtin(name) ? SDB_OK : refuse_scoped_use(name);
}

static sdb_status check_scoped_arguments(const struct token_scope *scope, const struct sql_use *use)
{
    const struct scoped_builtins *builtin = find_scoped_builtin(use->name);
    struct scope_need need = {.writes = use->writes};

    if (!builtin) return refuse_scoped_use(use->name);
    need.kind = builtin->kind;
    TRY(sdb__builtin_bytes(use->call, 0, &need.name));
    if (builtin->has_key && sdb_arg_type(use->call, 1) != SDB_NULL)
        TRY(sdb__builtin_bytes(use->call, 1, &need.prefix));
    return sdb__scope_check(scope, need);
}

static sdb_status check_scoped_table(const struct token_scope *scope, const struct sql_use *use)
{
    struct scope_need need = {SCOPE_TABLE, scope_name(use->name), .writes = use->writes};

    if (!use->module) return sdb__scope_check(scope, need);
    if (ascii_casecmp(use->module, "keyspace") == 0) return SDB_OK; /* it reports its keys */
    if (ascii_casecmp(use->module, "collection") == 0) need.kind = SCOPE_COLLECTION;
    TRY(sdb__scope_check(scope, need));
    if (sdb__words_contain(scoped_modules, use->module)) return SDB_OK;
    return FAIL(SDB_DENIED, "a scoped token cannot use tables of the module %.100s", use->module);
}

/* ---- what a materialized view has stored -------------------------------------------------- */

static sdb_status refuse_unknown_origin(const char *name)
{
    return FAIL(SDB_DENIED, "a scoped token cannot read stored results of %.100s, because the "
                "definition does not show that they are within its scope", name);
}

/* A backslash could spell the name of a stage. */
static bool may_read_other_collection(sdb_slice pipeline)
{
    static const char *const signs[] = {"$lookup", "$graphLookup", "$unionWith", "\\"};

    for (size_t i = 0; pipeline.data && i < sizeof signs / sizeof *signs; i++)
        if (memmem(pipeline.data, pipeline.size, signs[i], strlen(signs[i]))) return true;
    return !pipeline.data;
}

static sdb_status check_stored_call(const struct token_scope *scope, const struct sql_use *use)
{
    const struct scoped_builtins *builtin = find_scoped_builtin(use->name);
    struct scope_need need = {.name = use->literals[0]};

    if (sdb__words_contain(scoped_functions, use->name) ||
        sdb__words_contain(scoped_sources, use->name))
        return SDB_OK;
    if (builtin) need.kind = builtin->kind;
    else if (sdb__words_contain(keyspace_sources, use->name)) need.kind = SCOPE_KEYSPACE;
    else if (sdb__words_contain(collection_sources, use->name)) need.kind = SCOPE_COLLECTION;
    else return refuse_unknown_origin(use->name);
    if (!need.name.data || (ascii_casecmp(use->name, "doc_aggregate") == 0 &&
                            may_read_other_collection(use->literals[1])))
        return refuse_unknown_origin(use->name);
    if (builtin && builtin->has_key) need.prefix = use->literals[1];
    return sdb__scope_check(scope, need);
}

/* As in content = 'docs', which FTS5 lets one abbreviate. An empty value means no content. */
static bool names_external_content(const char *argument)
{
    const size_t size = strcspn(argument, " \t\r\n=");
    const char *value = strchr(argument, '=');

    return value && ascii_ncasecmp(argument, "content", size) == 0 &&
           value[strspn(value, "= \t\r\n'\"")];
}

static sdb_status check_stored_table(const struct sql_connection *connection,
                                     const struct sql_use *use)
{
    const struct method_spec *spec = use->spec;

    if (ascii_casecmp(spec->name, "keyspace") == 0 && spec->arg_count) {
        struct arena arena = {.allocator = connection->server->allocator};
        const char *name = argument_unquote(&arena, spec->args[0]);
        const sdb_status status =
            name ? sdb__scope_check(&connection->scope,
                                    (struct scope_need){SCOPE_KEYSPACE, .name = scope_name(name)})
                 : SDB_NOMEM;

        sdb__arena_done(&arena);
        return status;
    }
    if (sdb__words_contain("keyspace fts5vocab", spec->name))
        return refuse_unknown_origin(use->name);
    for (unsigned i = 0; i < spec->arg_count; i++)
        if (names_external_content(spec->args[i])) return refuse_unknown_origin(use->name);
    return SDB_OK;
}

/* ---- the use guard ------------------------------------------------------------------------ */

const char *sdb__sql_scope_withhold(void *context, const char *text)
{
    SERVER_LOG(((const struct sql_connection *)context)->server, LEVEL_WARN,
               "withheld a message from a scoped token", LOG_TEXT("text", text));
    return "the details are outside the token's scope, and go to the server's log";
}

sdb_status sdb__sql_scope_check_use(void *context, const struct sql_use *use)
{
    const struct token_scope *scope = &((const struct sql_connection *)context)->scope;

    switch (use->kind) {
    case SQL_USES_TABLE: return check_scoped_table(scope, use);
    case SQL_USES_FUNCTION: return check_scoped_name(scoped_functions, use->name);
    case SQL_USES_SOURCE: return check_scoped_name(scoped_sources, use->name);
    case SQL_USES_RESULTS:
        return use->spec ? check_stored_table(context, use) : check_stored_call(scope, use);
    case SQL_USES_ARGUMENTS: return check_scoped_arguments(scope, use);
    case SQL_USES_KEYS:
        return sdb__scope_check(scope, (struct scope_need){SCOPE_KEYSPACE, scope_name(use->name),
                                                           use->writes, use->prefix,
                                                           .is_any_prefix = use->is_empty});
    }
    return refuse_scoped_use(use->name);
}
