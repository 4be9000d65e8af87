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

/* These touch no stored data, or report what they touch to the use guard. */
static const char scoped_functions[] =
    "changes total_changes last_insert_rowid random randomblob uuid uuid7 raise "
    "sqlite_version sqlite_source_id sdb_doc_map sdb_doc_key sdb_doc_values sdb_doc_variables "
    "sdb_doc_join sdb_doc_graph";
static const char scoped_sources[] =
    "generate_series range json_each json_tree jsonb_each jsonb_tree keyspace "
    "keyspace_blobs doc_find doc_indexes doc_validator doc_aggregate sdb_doc_unwind sdb_doc_keys "
    "vector_top_k";
/* The same, apart from the rows of their own table. */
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
     "queue_give_back queue_delete queue_purge queue_messages queue_drop", SCOPE_QUEUE, false},
    {"topic_create topic_drop topic_drop_group topic_publish topic_commit topic_seek topic_read "
     "topic_poll topic_consume topic_give_back topic_groups", SCOPE_TOPIC, false},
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
    if (sdb__words_contain(allowed, name) || find_scoped_builtin(name)) return SDB_OK;
    return refuse_scoped_use(name);
}

static sdb_status check_scoped_arguments(const struct token_scope *scope, const struct sql_use *use)
{
    const struct scoped_builtins *builtin = find_scoped_builtin(use->name);
    struct scope_need need = {.name = use->object, .writes = use->writes};

    if (!builtin) return refuse_scoped_use(use->name);
    need.kind = builtin->kind;
    if (builtin->has_key) need.prefix = use->prefix;
    if (!use->call) return sdb__scope_check(scope, need);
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

const char *sdb__sql_scope_withhold(void *context, const char *text)
{
    SERVER_LOG(((const struct sql_connection *)context)->server, LEVEL_DEBUG,
               "withheld a message from a scoped token", LOG_TEXT("text", text));
    return "the details are outside the token's scope";
}

sdb_status sdb__sql_scope_check_use(void *context, const struct sql_use *use)
{
    const struct token_scope *scope = &((const struct sql_connection *)context)->scope;

    switch (use->kind) {
    case SQL_USES_TABLE: return check_scoped_table(scope, use);
    case SQL_USES_FUNCTION: return check_scoped_name(scoped_functions, use->name);
    case SQL_USES_SOURCE: return check_scoped_name(scoped_sources, use->name);
    case SQL_USES_UNKNOWN:
        return FAIL(SDB_DENIED, "a scoped token cannot read %.100s, because the origin of its "
                    "stored rows is not known; refresh it, after any on-demand view that it reads",
                    use->name);
    case SQL_USES_ARGUMENTS: return check_scoped_arguments(scope, use);
    case SQL_USES_KEYS:
        return sdb__scope_check(scope, (struct scope_need){SCOPE_KEYSPACE, scope_name(use->name),
                                                           use->writes, use->prefix,
                                                           .is_any_prefix = use->is_empty});
    }
    return refuse_scoped_use(use->name);
}
