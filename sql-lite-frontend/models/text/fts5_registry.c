/* SPDX-License-Identifier: Apache-2.0 */
/* fts5_registry.c: a connection's fts5_api, and the SQL function that hands it out. */
#include "sql-lite-frontend/models/text/fts5_registry.h"

#include <sdb/connection.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/models/text/fts_locale.h"

int sdb__fts5_code(sdb_status status)
{
    switch (status) {
    case SDB_OK: return FTS5_OK;
    case SDB_END: return FTS5_DONE;
    case SDB_NOMEM: return FTS5_NOMEM;
    case SDB_CANCELLED: return FTS5_INTERRUPT;
    case SDB_IO: return FTS5_IOERR;
    case SDB_CORRUPT: return FTS5_CORRUPT;
    default: return FTS5_ERROR;
    }
}

struct fts5_entry *sdb__fts5_entry(struct fts5_entry *list, const char *name)
{
    while (list && ascii_casecmp(list->definition.name, name) != 0) list = list->next;
    return list;
}

static int add_fts5_entry(struct fts5_registry *registry, struct fts5_entry **list,
                          const char *name, struct fts5_entry entry)
{
    struct fts5_entry *kept = sdb__arena_alloc(&registry->arena, sizeof *kept);

    name = sdb__string_keep(&registry->arena, name, strlen(name));
    if (!kept || !name) return FTS5_NOMEM;
    *kept = entry;
    kept->definition = (struct fts_definition){name, FTS_PROGRAM, 0, FTS_RANK_ARGS_MAX};
    kept->registry = registry;
    kept->next = *list;
    *list = kept;
    return FTS5_OK;
}

static int create_fts5_function(struct fts5_api *api, const char *name, void *context,
                                fts5_function_fn function, void (*destroy)(void *))
{
    struct fts5_registry *registry = (struct fts5_registry *)api;

    if (!name || !function) return FTS5_ERROR;
    session_expire_plans(registry->sql); /* they may call the function that it hides */
    return add_fts5_entry(registry, &registry->functions, name, (struct fts5_entry){
        .context = context, .destroy = destroy, .function = function});
}

static int create_fts5_tokenizer(struct fts5_api *api, const char *name, void *context,
                                 struct fts5_tokenizer_api *tokenizer, void (*destroy)(void *))
{
    struct fts5_registry *registry = (struct fts5_registry *)api;

    if (!name || !tokenizer || !tokenizer->create || !tokenizer->tokenize) return FTS5_ERROR;
    return add_fts5_entry(registry, &registry->tokenizers, name, (struct fts5_entry){
        .context = context, .destroy = destroy, .tokenizer = *tokenizer});
}

static int create_fts5_tokenizer_v2(struct fts5_api *api, const char *name, void *context,
                                    const struct fts5_tokenizer_api_v2 *tokenizer,
                                    void (*destroy)(void *))
{
    struct fts5_registry *registry = (struct fts5_registry *)api;

    if (!name || !tokenizer || tokenizer->version > FTS5_TOKENIZER_VERSION || !tokenizer->create ||
        !tokenizer->tokenize)
        return FTS5_ERROR;
    return add_fts5_entry(registry, &registry->tokenizers, name, (struct fts5_entry){
        .context = context, .destroy = destroy, .tokenizer_v2 = *tokenizer});
}

/* Without a name it finds the built-in default. */
static int find_tokenizer_entry(struct fts5_api *api, const char *name, struct fts5_entry **out)
{
    struct fts5_registry *registry = (struct fts5_registry *)api;
    const struct fts5_entry builtin = {.tokenizer_v2 = sdb__fts5_builtin_tokenizer};

    *out = name ? sdb__fts5_entry(registry->tokenizers, name) : NULL;
    if (!name) name = "unicode61";
    if (!*out) *out = sdb__fts5_entry(registry->builtins, name);
    if (*out) return FTS5_OK;
    if (!sdb__tokenizer_is_builtin(name)) return FTS5_ERROR;
    if (add_fts5_entry(registry, &registry->builtins, name, builtin)) return FTS5_NOMEM;
    *out = registry->builtins;
    (*out)->context = *out;
    return FTS5_OK;
}

static int find_fts5_tokenizer(struct fts5_api *api, const char *name, void **out_context,
                               struct fts5_tokenizer_api *out)
{
    struct fts5_entry *entry;
    const int code = find_tokenizer_entry(api, name, &entry);

    *out = (struct fts5_tokenizer_api){0};
    if (code != FTS5_OK) return code;
    *out_context = entry->tokenizer.create ? entry->context : entry;
    *out = entry->tokenizer.create ? entry->tokenizer : sdb__fts5_adapter;
    return FTS5_OK;
}

static int find_fts5_tokenizer_v2(struct fts5_api *api, const char *name, void **out_context,
                                  const struct fts5_tokenizer_api_v2 **out)
{
    struct fts5_entry *entry;
    const int code = find_tokenizer_entry(api, name, &entry);

    *out = NULL;
    *out_context = NULL;
    if (code != FTS5_OK) return code;
    *out_context = entry->tokenizer_v2.create ? entry->context : entry;
    *out = entry->tokenizer_v2.create ? &entry->tokenizer_v2 : &sdb__fts5_adapter_v2;
    return FTS5_OK;
}

static void destroy_fts5_entries(const struct fts5_entry *entry)
{
    for (; entry; entry = entry->next)
        if (entry->destroy) entry->destroy(entry->context);
}

static void close_fts5_registry(void *state)
{
    struct fts5_registry *registry = state;

    destroy_fts5_entries(registry->functions);
    destroy_fts5_entries(registry->tokenizers);
    sdb__arena_done(&registry->arena);
}

static const struct method_state_type registry_type = {sizeof(struct fts5_registry),
                                                       close_fts5_registry};

struct fts5_registry *sdb__fts5_registry(const struct sdb_sql *sql)
{
    return sdb__method_state(sql, &registry_type);
}

struct fts5_registry *sdb__fts5_registry_open(struct sdb_sql *sql)
{
    struct fts5_registry *registry = sdb__fts5_registry(sql);

    if (registry) return registry;
    registry = sdb__method_state_add(sql, &registry_type);
    if (!registry) return NULL;
    registry->api = (struct fts5_api){FTS5_API_VERSION, create_fts5_tokenizer, find_fts5_tokenizer,
                                      create_fts5_function, create_fts5_tokenizer_v2,
                                      find_fts5_tokenizer_v2};
    registry->sql = sql;
    registry->arena.allocator = sql->allocator;
    return registry;
}

/* Only C code can bind a pointer, so SQL alone gets nothing but NULL from this. */
static sdb_status hand_out_api(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    const struct sdb_call own = {.call = call, .args = args, .count = count};
    const sdb_pointer *pointer = sdb_arg_pointer(&own, 0);
    struct fts5_registry *registry;

    *out = value_null();
    if (!pointer || !pointer->object) return SDB_OK;
    registry = sdb__fts5_registry_open(call->run->sql);
    if (!registry) return SDB_NOMEM;
    if (strcmp(pointer->type, FTS5_HOST_POINTER) == 0) {
        struct fts5_host *host = pointer->object;

        host->api = &registry->api;
        registry->host = *host;
    } else if (strcmp(pointer->type, FTS5_API_POINTER) == 0) {
        if (!registry->host.invoke) return FAIL(SDB_INVALID, "fts5_api needs libsdb-sqlite3");
        *(struct fts5_api **)pointer->object = &registry->api;
    }
    return SDB_OK;
}

const struct function sdb__fts5_functions[] = {
    {.name = "fts5", 1, 1, IMPURE, hand_out_api, .needs = NEEDS_CONNECTION},
    {.name = "fts5_insttoken", 1, 1, PURE, sdb__fts5_insttoken},
    {.name = "fts5_locale", 2, 2, PURE, sdb__fts5_locale},
    {0},
};
