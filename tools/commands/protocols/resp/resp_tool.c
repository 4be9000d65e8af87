/* SPDX-License-Identifier: Apache-2.0 */
/* resp_tool.c: the option of `sdb serve` for the Redis protocol, and `sdb import` from Redis. */
#include <inttypes.h>
#include <sdb/redis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/progress.h"
#include "tools/common/tool.h"
#include "tools/common/tool_feature.h"

static const struct tool_option resp_tool_options[] = {
    {"resp", "HOST:PORT", "also serve the Redis protocol at this address",
     .commands = "serve", .setting = "resp.listen", .rank = 50},
    {0},
};

static bool imports_from_redis(const struct args *args)
{
    const char *source = args->operand[args->count - 1].text;

    return args->count > 1 &&
           (strncmp(source, "redis://", 8) == 0 || strncmp(source, "rediss://", 9) == 0);
}

/* sdb import FILE [KEYSPACE] URL */
static int import_from_redis(struct tool *tool, const struct args *args)
{
    struct progress progress;
    const sdb_redis_import_options options = {
        sizeof options, args->count == 3 ? args->operand[1].text : NULL, getenv("REDISCLI_AUTH"),
        progress_report, &progress};
    sdb_status status;
    uint64_t keys;
    sdb_db *db;
    int done;

    for (enum option_id id = 0; id < OPTION_COUNT; id++)
        if (id != OPTION_JSON && args_has(args, id))
            return tool_fail(tool, "an import from Redis takes no option but --json");
    done = tool_open(tool, args->operand[0].text, TOOL_MAKE, &db);
    if (done) return done;
    progress_begin(&progress, "importing", PROGRESS_ROWS);
    status = sdb_redis_import(db, args->operand[args->count - 1].text, &options, &keys);
    (void)progress_end(&progress);
    if (status != SDB_OK) done = tool_fail_status(tool, status);
    else if (args_has(args, OPTION_JSON)) printf("{\"imported\":%" PRIu64 "}\n", keys);
    else printf("imported %s key%s\n", tool_number(keys), keys == 1 ? "" : "s");
    return tool_close(tool, db, done);
}

const struct tool_feature tool_feature_resp = {
    .options = resp_tool_options,
    .importer = {import_from_redis, NULL, imports_from_redis},
};
