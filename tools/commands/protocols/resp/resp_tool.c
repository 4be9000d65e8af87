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
    {"skip-key", "PATTERN", "leave out the Redis keys that match; may be repeated",
     .is_repeatable = true, .commands = "import", .rank = 90},
    {0},
};

struct redis_job {
    struct progress progress;
    uint64_t skipped;
};

static bool is_redis_url(const char *source)
{
    static const char *const schemes[] = {"redis://", "rediss://", "valkey://", "valkeys://"};

    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
        if (strncmp(source, schemes[i], strlen(schemes[i])) == 0) return true;
    return false;
}

static bool is_rdb_file(const struct args *args, const char *source)
{
    FILE *file = strcmp(transfer_format(args, source), "rdb") == 0 ? fopen(source, "rb") : NULL;
    char magic[sizeof "VALKEY" - 1];
    const bool has_magic = file && fread(magic, sizeof magic, 1, file) == 1;

    if (file) (void)fclose(file);
    return has_magic &&
           (!memcmp(magic, "REDIS0", sizeof magic) || !memcmp(magic, "VALKEY", sizeof magic));
}

static bool imports_from_redis(const struct args *args)
{
    const char *source = args->operand[args->count - 1].text;

    return args->count > 1 && (is_redis_url(source) || is_rdb_file(args, source));
}

static int report_keys(void *context, uint64_t done, uint64_t total)
{
    return progress_report(&((struct redis_job *)context)->progress, done, total);
}

static void count_skipped_key(void *context, sdb_slice key)
{
    (void)key;
    ((struct redis_job *)context)->skipped++;
}

static void print_redis_warning(void *context, const char *message)
{
    (void)context;
    tool_note("sdb: warning: %s", message);
}

static void print_key_counts(const struct args *args, uint64_t keys, uint64_t skipped)
{
    if (args_has(args, OPTION_JSON)) {
        printf("{\"imported\":%" PRIu64, keys);
        if (args_given(args, "skip-key")) printf(",\"skipped\":%" PRIu64, skipped);
        printf("}\n");
        return;
    }
    printf("imported %s key%s", tool_number(keys), keys == 1 ? "" : "s");
    if (args_given(args, "skip-key")) printf("; skipped %s", tool_number(skipped));
    printf("\n");
}

/* sdb import FILE [KEYSPACE] URL */
static int import_from_redis(struct tool *tool, const struct args *args)
{
    const char *source = args->operand[args->count - 1].text, *pattern;
    sdb_slice patterns[sizeof args->given / sizeof *args->given];
    struct redis_job job = {.skipped = 0};
    sdb_redis_import_options options = {
        .size = sizeof options, .keyspace = args->count == 3 ? args->operand[1].text : NULL,
        .password = getenv("REDISCLI_AUTH"), .progress = report_keys, .context = &job,
        .skip = patterns, .skipped = count_skipped_key, .warning = print_redis_warning};
    sdb_status status;
    uint64_t keys;
    sdb_db *db;
    int done;

    if (!imports_from_redis(args)) return tool_misuse(tool, "--skip-key needs a redis:// source");
    if (!is_redis_url(source))
        return tool_misuse(tool, "RDB files are not supported; start redis-server with '%s' as its "
                                 "dbfilename, and import its redis:// URL", source);
    while ((pattern = args_nth(args, "skip-key", options.skip_count)))
        patterns[options.skip_count++] = (sdb_slice){pattern, strlen(pattern)};
    for (enum option_id id = 0; id < OPTION_COUNT; id++)
        if (id != OPTION_JSON && args_has(args, id))
            return tool_fail(tool, "an import from Redis takes only --json and --skip-key");
    done = tool_open(tool, args->operand[0].text, TOOL_MAKE, &db);
    if (done) return done;
    progress_begin(&job.progress, "importing", PROGRESS_ROWS);
    status = sdb_redis_import(db, source, &options, &keys);
    (void)progress_end(&job.progress);
    if (status != SDB_OK) done = tool_fail_status(tool, status);
    else print_key_counts(args, keys, job.skipped);
    return tool_close(tool, db, done);
}

const struct tool_feature tool_feature_resp = {
    .options = resp_tool_options,
    .importer = {import_from_redis, "skip-key", imports_from_redis},
};
