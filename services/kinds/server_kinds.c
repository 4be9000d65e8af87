/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_kinds.c: the kinds of data that only the server writes. They are described here because a
 * program that copies the file need not link the server. docs/format has their layouts.
 */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "services/kinds/redis_format.h"
#include "sql-lite-frontend/expr/sql_feature.h"

static sdb_status list_redis_keys(struct kind_scope *scope)
{
    TRY(sdb__kind_list_names(scope, (sdb_slice){&(char){RESP_TAG_HEADER}, 1}));
    return sdb__kind_list_names(scope, (sdb_slice){&(char){RESP_TAG_LIMITER}, 1});
}

static sdb_status list_redis_keys_of(struct kind_scope *scope, const char *owner)
{
    const char *space = sdb_keyspace_name(scope->keyspace) + strlen(RESP_PRIVATE_PREFIX);

    return strcmp(space, owner) == 0 ? list_redis_keys(scope) : SDB_OK;
}

static sdb_status check_redis_section(struct kind_scope *scope, uint64_t id, unsigned section,
                                      uint64_t expected)
{
    uint8_t prefix[RESP_MEMBER_PREFIX_SIZE];
    uint64_t count;

    resp_put_member_prefix(prefix, id, section);
    TRY(sdb_count(scope->txn, scope->keyspace, &(sdb_range){.prefix = {prefix, sizeof prefix}},
                  &count));
    if (count == expected) return SDB_OK;
    return FAIL(SDB_CORRUPT, "a Redis key has %llu entries where its header says %llu",
                (unsigned long long)count, (unsigned long long)expected);
}

static sdb_status check_redis_key(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    struct resp_entry entry;

    if (kind_tag(key) != RESP_TAG_HEADER) return SDB_OK;
    if (!resp_decode_header(key, value, &entry))
        return FAIL(SDB_CORRUPT, "the header of a Redis hash, list, set or bitmap is damaged");
    if (!entry.id || entry.type == RESP_STRING) return SDB_OK;
    if (entry.type == RESP_SORTED_SET)
        TRY(check_redis_section(scope, entry.id, RESP_SECTION_SCORES, entry.count));
    if (entry.type == RESP_HASH) {
        TRY(check_redis_section(scope, entry.id, RESP_SECTION_EXPIRIES, entry.expiring_fields));
        TRY(check_redis_section(scope, entry.id, RESP_SECTION_DEADLINES, entry.expiring_fields));
    }
    if (entry.height) TRY(check_redis_section(scope, entry.id, entry.height, entry.first));
    return check_redis_section(scope, entry.id, RESP_SECTION_MEMBERS, entry.count);
}

/* The name is older than the lists, sets and bitmaps that it also covers. */
const struct data_kind sdb__kind_redis = {
    KIND_FACTS("redis-hashes"), .keyspaces = KIND_NAMES(RESP_PRIVATE_PREFIX),
    .list = list_redis_keys, .list_keys_of = list_redis_keys_of, .check = check_redis_key};
const struct data_kind sdb__kind_redis_scripts = {KIND_FACTS("redis-scripts"),
                                                  .keyspaces = KIND_NAMES(RESP_SHARED_KEYSPACE)};

/* The file has only the catalog, which lists them even on a member without shard files. */
const struct data_kind sdb__kind_shards = {
    {"sharded-keyspaces", 0, "use 'sdb cluster backup', or export it with GET /v1/kv/KEYSPACE"},
    .keyspaces = KIND_NAMES("sdb/shards"), .remote_noun = "sharded keyspace",
    .catalog = {"name/", 5}, .is_in_other_files = true,
    .drop_advice = "use 'sdb cluster drop-keyspace'; in a file that has left its cluster, the "
                   "shell's 'drop sdb/shards' removes their list"};

/* The empty keyspace stays, because SDB_FUNCTION_DIRECT_ONLY_IF_SERVED looks for it. */
static sdb_status delete_tokens(struct kind_scope *scope, const char *name)
{
    sdb_keyspace *tokens;

    TRY(sdb_keyspace_open(scope->db, name, SDB_KEYSPACE_MUST_EXIST, &tokens));
    return sdb_del_range(scope->txn, tokens, NULL);
}

const struct data_kind sdb__kind_tokens = {
    KIND_FACTS("tokens"), .keyspaces = KIND_NAMES("sdb/tokens", "sdb/scoped-tokens"),
    .stays_unless_copied = true, .drop = delete_tokens};

const struct data_kind sdb__kind_leaderless = {KIND_FACTS("leaderless-replicas"),
                                               .keyspaces = KIND_NAMES("sdb/leaderless/")};
const struct data_kind sdb__kind_influx = {KIND_FACTS("influx-buckets"),
                                           .keyspaces = KIND_NAMES("sdb/influx-buckets")};
const struct data_kind sdb__kind_locks = {KIND_FACTS("locks"),
                                          .keyspaces = KIND_NAMES("sdb/locks", "sdb/fences")};
const struct data_kind sdb__kind_discovery = {KIND_FACTS("registered-services"),
                                              .keyspaces = KIND_NAMES("sdb/services")};
const struct data_kind sdb__kind_balancer = {KIND_FACTS("balancer-pools"),
                                             .keyspaces = KIND_NAMES("sdb/balancer")};
const struct data_kind sdb__kind_gateway = {
    KIND_FACTS("gateway-routes"),
    .keyspaces = KIND_NAMES("sdb/gateway", "sdb/gateway-keys", "sdb/gateway-purges")};
const struct data_kind sdb__kind_search = {
    KIND_FACTS("search-indexes"),
    .keyspaces = KIND_NAMES("sdb/search/", "sdb/search-text/", "sdb/search-words/",
                            "sdb/search-near/"),
    .is_cached = true};
const struct data_kind sdb__kind_chat = {
    KIND_FACTS("chats"), .keyspaces = KIND_NAMES("sdb/chat", "sdb/chat/"), .is_cached = true};
const struct data_kind sdb__kind_server = {
    KIND_FACTS("server-records"),
    .keyspaces = KIND_NAMES("sdb/requests", "sdb/replicas", "sdb/s3-master-key"),
    .drop_advice = "the server needs them to recognize repeated requests, replicas and S3 keys"};

const struct sql_feature sdb__feature_server_data = {
    .kinds = FEATURE_KINDS(&sdb__kind_redis, &sdb__kind_shards, &sdb__kind_tokens,
        &sdb__kind_leaderless, &sdb__kind_influx, &sdb__kind_locks, &sdb__kind_discovery,
        &sdb__kind_balancer, &sdb__kind_gateway, &sdb__kind_search, &sdb__kind_chat,
        &sdb__kind_server, &sdb__kind_redis_scripts),
};
