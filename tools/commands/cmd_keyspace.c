/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_keyspace.c
 *
 * Idea: `sdb stat FILE KEYSPACE` says how one keyspace is stored, and draws the levels of one that
 *   is a log-structured merge tree; `sdb compact` makes one run of them; `explain` goes with a
 *   read.
 * Invariants: I1 an interrupted compact keeps what it has merged.
 * Costs: those of sdb_keyspace_stat and sdb_compact. Not here: what a level is (sdb/kv.h).
 */
#include <string.h>

#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/common/encode.h"
#include "tools/common/progress.h"

enum { LEVELS_MOST = 64, BAR = 40, LINE = 200 };

struct levels {
    sdb_level level[LEVELS_MOST];
    unsigned count;
    uint64_t most; /* bytes of the largest */
};

static sdb_status read_levels(sdb_keyspace *keyspace, struct levels *levels)
{
    sdb_status status = SDB_OK;

    *levels = (struct levels){.count = 0};
    while (levels->count < LEVELS_MOST) {
        sdb_level *level = &levels->level[levels->count];

        level->size = sizeof *level;
        status = sdb_keyspace_level(keyspace, levels->count, level);
        if (status != SDB_OK) break;
        if (level->bytes > levels->most) levels->most = level->bytes;
        levels->count++;
    }
    return status == SDB_END ? SDB_OK : status;
}

enum { STEP_COLUMNS = 6 };

static bool row(struct render *render, const char *what, const char *value)
{
    const sdb_slice cells[2] = {{what, strlen(what)}, {value, strlen(value)}};

    return render_row(render, cells);
}

/* "3 runs in 12 tables, 180 MiB  ##########" */
static void draw_level(struct render *render, const struct levels *levels, unsigned i)
{
    const sdb_level *level = &levels->level[i];
    unsigned length = levels->most ? (unsigned)(level->bytes * BAR / levels->most) : 0;
    char label[32], text[LINE];
    size_t at;

    (void)snprintf(label, sizeof label, "level %u", i);
    (void)snprintf(text, sizeof text, "%s %s in ", tool_number(level->runs),
                   level->runs == 1 ? "run" : "runs");
    at = strlen(text);
    (void)snprintf(text + at, sizeof text - at, "%s %s, ", tool_number(level->tables),
                   level->tables == 1 ? "table" : "tables");
    at = strlen(text);
    (void)snprintf(text + at, sizeof text - at, "%-11s", tool_bytes(level->bytes));
    at = strlen(text);
    if (at + length + 1 < sizeof text) {
        memset(text + at, '#', length);
        text[at + length] = '\0';
    }
    (void)row(render, label, text);
}

static void show_json(const char *name, const sdb_keyspace_stats *s, const struct levels *levels)
{
    struct bytebuf text = {0};

    encode_json_member(&text, "keyspace", name, strlen(name));
    (void)printf("{%s,\"engine\":\"%s\",\"compression\":\"%s\",\"pages\":%llu,"
                 "\"stored_bytes\":%llu,\"merges\":%llu,\"put_bytes\":%llu,\"merged_bytes\":%llu,"
                 "\"held_up_ms\":%llu,\"levels\":[", bytebuf_text(&text), data_engine(s->engine),
                 data_compression(s), (unsigned long long)s->pages,
                 (unsigned long long)s->stored_bytes,
                 (unsigned long long)s->merges, (unsigned long long)s->put_bytes,
                 (unsigned long long)s->merged_bytes, (unsigned long long)s->held_up_ms);
    for (unsigned i = 0; i < levels->count; i++) {
        const sdb_level *level = &levels->level[i];

        (void)printf("%s{\"level\":%u,\"runs\":%llu,\"tables\":%llu,\"entries\":%llu,"
                     "\"bytes\":%llu}", i ? "," : "", i, (unsigned long long)level->runs,
                     (unsigned long long)level->tables, (unsigned long long)level->entries,
                     (unsigned long long)level->bytes);
    }
    (void)printf("]}\n");
    bytebuf_done(&text);
}

static void show_compactions(struct render *render, const sdb_keyspace_stats *s)
{
    char text[LINE];

    (void)row(render, "compactions", tool_number(s->merges));
    (void)snprintf(text, sizeof text, "%.1f",
                   s->put_bytes ? (double)s->merged_bytes / (double)s->put_bytes : 0.0);
    (void)row(render, "write amplification", text);
    (void)row(render, "write stall time", tool_duration((double)s->held_up_ms / 1000.0));
}

static int show_table(const sdb_keyspace_stats *s, const struct levels *levels)
{
    const struct render_column columns[2] = {{"statistic", false}, {"value", false}};
    struct render render;

    render_begin(&render, RENDER_TABLE, columns, 2, NULL, stdout);
    (void)row(&render, "engine", data_engine(s->engine));
    (void)row(&render, "compression", data_compression(s));
    (void)row(&render, "tree pages", tool_number(s->pages));
    (void)row(&render, "stored size", tool_bytes(s->stored_bytes));
    if (s->engine != SDB_ENGINE_BTREE) show_compactions(&render, s);
    for (unsigned i = 0; i < levels->count; i++) draw_level(&render, levels, i);
    return render_end(&render, false) ? STATUS_DONE : STATUS_FAILED;
}

int keyspace_show(struct tool *tool, sdb_db *db, const char *name, bool json)
{
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_keyspace *keyspace;
    struct levels levels;
    sdb_status status;
    int done = data_keyspace(tool, db, name, &keyspace);

    if (done) return done;
    status = sdb_keyspace_stat(keyspace, &stats);
    if (status == SDB_OK) status = read_levels(keyspace, &levels);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (!json) return show_table(&stats, &levels);
    show_json(name, &stats, &levels);
    return STATUS_DONE;
}

/* ---- one read ----------------------------------------------------------------------------- */

static void add_step(void *context, const sdb_step *step)
{
    static const char *const answers[] = {"looked into in vain", "not there, by the filter",
                                          "deleted", "has the value"};
    static const char *const labels[] = {"not found", "excluded by the filter", "deleted", "found"};
    const char *answer = render_label(context, answers[step->answer], labels[step->answer]);
    char level[16], bytes[24], read[24], us[24];
    const char *texts[STEP_COLUMNS] = {step->part, level, bytes, answer, read, us};
    sdb_slice cells[STEP_COLUMNS];

    (void)snprintf(level, sizeof level, "%u", step->level);
    (void)snprintf(bytes, sizeof bytes, "%llu", (unsigned long long)step->bytes);
    (void)snprintf(read, sizeof read, "%llu", (unsigned long long)step->pages_read);
    (void)snprintf(us, sizeof us, "%.1f", (double)step->took_ns / 1e3);
    for (int i = 0; i < STEP_COLUMNS; i++)
        cells[i] = (sdb_slice){texts[i], strlen(texts[i])};
    (void)render_row(context, cells);
}

int explain_show(const struct tool *tool, sdb_keyspace *keyspace, sdb_slice key,
                 enum render_mode mode)
{
    static const struct render_column columns[STEP_COLUMNS] = {
        {"part", false}, {"level", true}, {"bytes", true}, {"answer", false},
        {"pages_read", true}, {"microseconds", true}};
    struct render render;
    sdb_status status;
    bool good;

    render_begin(&render, mode, columns, STEP_COLUMNS, NULL, stdout);
    status = sdb_explain(keyspace, key, add_step, &render);
    good = render_end(&render, false);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    return good ? STATUS_DONE : STATUS_FAILED;
}

int compact_show(struct tool *tool, sdb_db *db, const char *name, bool json)
{
    struct progress progress;
    sdb_keyspace *keyspace;
    double seconds;
    sdb_status status;
    int done = data_keyspace(tool, db, name, &keyspace);

    if (done) return done;
    progress_begin(&progress, "compacting", PROGRESS_BYTES);
    status = sdb_compact(keyspace, 0, progress_report, &progress);
    seconds = progress_end(&progress);
    if (status == SDB_CANCELLED)
        return tool_fail(tool, "interrupted; the compaction done so far is kept");
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (json)
        (void)printf("{\"seconds\":%.6f}\n", seconds);
    else
        (void)printf("compacted: %s\n", tool_duration(seconds));
    return STATUS_DONE;
}

int cmd_compact(struct tool *tool, const struct args *args)
{
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_WRITE, &db);
    if (done) return done;
    done = compact_show(tool, db, args->operand[1].text, args_has(args, OPTION_JSON));
    return tool_close(tool, db, done);
}
