/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_facts.c
 *
 * Idea: check, stat and version print what is so, for people or as JSON, and change nothing.
 * Invariants: I1 "sound" is printed only when every page was read back and verified. I2 every
 *   problem that the check reports is printed.
 * Not here: the checks themselves (sdb_check, sdb_kinds_check).
 */
#include <sdb/backup.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/utf8.h"
#include "tools/common/bytebuf.h"
#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/common/encode.h"
#include "tools/common/lifetime.h"
#include "tools/common/progress.h"
#include "tools/common/tool_feature.h"

/* ---- check -------------------------------------------------------------------------------- */

struct check {
    struct progress progress; /* first: it is the context of progress_report */
    bool json;
    uint64_t problems;
};

static void print_problem(void *context, const char *problem)
{
    struct check *check = context;

    if (check->progress.shown) (void)progress_end(&check->progress);
    if (!check->json) {
        (void)printf("damaged: %s\n", problem);
    } else {
        struct bytebuf text = {0};

        if (utf8_is_valid(problem, strlen(problem))) {
            encode_json(&text, problem, strlen(problem));
        } else {
            struct bytebuf plain = {0};

            encode_shown(&plain, problem, strlen(problem));
            encode_json(&text, bytebuf_text(&plain), plain.size);
            bytebuf_done(&plain);
        }
        (void)printf("%s%s", check->problems ? "," : "", bytebuf_text(&text));
        bytebuf_done(&text);
    }
    check->problems++;
}

static void print_json_end(const sdb_check_result *result, const char *outcome)
{
    (void)printf("],\"outcome\":\"%s\",\"keyspaces\":%llu,\"entries\":%llu,\"pages\":%llu,"
                 "\"extents\":%llu,\"map_pages\":%llu,\"used_bytes\":%llu,\"free_bytes\":%llu,"
                 "\"log_records\":%llu,\"snapshots\":%llu}\n",
                 outcome, (unsigned long long)result->keyspaces,
                 (unsigned long long)result->entries, (unsigned long long)result->pages,
                 (unsigned long long)result->extents, (unsigned long long)result->map_pages,
                 (unsigned long long)result->used_bytes, (unsigned long long)result->free_bytes,
                 (unsigned long long)result->log_records, (unsigned long long)result->snapshots);
}

static void print_sound(const sdb_check_result *result, double seconds)
{
    char snapshots[64] = "";

    if (result->snapshots)
        (void)snprintf(snapshots, sizeof snapshots, " %s %s;", tool_number(result->snapshots),
                       result->snapshots == 1 ? "snapshot" : "snapshots");
    (void)printf("sound: %s %s in %s %s;%s %s pages, %s map pages, %s extents verified; "
                 "%s in use, %s free; %s log records; %s\n",
                 tool_number(result->entries), result->entries == 1 ? "entry" : "entries",
                 tool_number(result->keyspaces), result->keyspaces == 1 ? "keyspace" : "keyspaces",
                 snapshots,
                 tool_number(result->pages), tool_number(result->map_pages),
                 tool_number(result->extents), tool_bytes(result->used_bytes),
                 tool_bytes(result->free_bytes), tool_number(result->log_records),
                 tool_duration(seconds));
}

/* The file's pages are sound, so it is safe to open. Nothing is written. */
static sdb_status check_contents(const struct tool *tool, sdb_db *db, struct check *check)
{
    sdb_options options = tool->options;
    sdb_status status, closed;

    if (db) return kinds_check(db, print_problem, check);
    options.flags |= SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST | SDB_OPEN_SHARED;
    status = sdb_open(tool->path, &options, &db);
    if (status == SDB_INVALID) { /* its log needs a merge operator of the program's own */
        tool_note("full-text and spatial contents, if any, were not checked: %s", sdb_errmsg());
        return SDB_OK;
    }
    if (status != SDB_OK) return status;
    status = kinds_check(db, print_problem, check);
    closed = sdb_close(db);
    return status == SDB_OK ? closed : status;
}

/* Checks the file directly, or as a guest if an application has it open. */
static sdb_status check_path(const struct tool *tool, struct check *check, sdb_check_result *result)
{
    sdb_options options = tool->options;
    sdb_status status;
    sdb_db *db;

    options.flags |= SDB_OPEN_SHARED;
    status = sdb_check_file(tool->path, &options, print_problem, progress_report, check, result);
    if (status != SDB_BUSY) return status;
    options.flags |= SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST;
    status = sdb_open(tool->path, &options, &db);
    if (status != SDB_OK) return status;
    status = sdb_check(db, print_problem, progress_report, check, result);
    (void)sdb_close(db); /* it has changed nothing */
    return status;
}

int check_show(struct tool *tool, sdb_db *db, bool json)
{
    struct check check = {.json = json};
    sdb_check_result result = {.size = sizeof result};
    sdb_status status;
    double seconds;

    if (json) (void)fputs("{\"problems\":[", stdout);
    progress_begin(&check.progress, "checking", PROGRESS_PAGES);
    status = db ? sdb_check(db, print_problem, progress_report, &check, &result)
                : check_path(tool, &check, &result);
    if (status == SDB_OK && result.keyspaces) status = check_contents(tool, db, &check);
    seconds = progress_end(&check.progress);
    if (json)
        print_json_end(&result, status == SDB_OK        ? "sound"
                                : status == SDB_CORRUPT ? "damaged"
                                                        : "not checked");
    if (status == SDB_OK) {
        if (!json) print_sound(&result, seconds);
        return STATUS_DONE;
    }
    if (status == SDB_CANCELLED) return tool_fail(tool, "interrupted; the check is incomplete");
    if (status != SDB_CORRUPT || !check.problems) return tool_fail_status(tool, status);
    return tool_fail(tool, "integrity check failed: %s %s; before you restore a backup, try "
                     "REINDEX for an index, or 'sdb recover' to save what is readable",
                     tool_number(check.problems), check.problems == 1 ? "problem" : "problems");
}

int cmd_check(struct tool *tool, const struct args *args)
{
    int done = args_opening(tool, args);

    tool->path = args->operand[0].text;
    return done ? done : check_show(tool, NULL, args_has(args, OPTION_JSON));
}

/* ---- stat --------------------------------------------------------------------------------- */

/* Ratios and percentages are stored per mille. */
enum unit { UNIT_NUMBER, UNIT_BYTES, UNIT_MS, UNIT_TEXT, UNIT_RATIO, UNIT_PERCENT };

/* One line of `sdb stat`: where in sdb_stats it stands, and how people read it. */
struct fact {
    const char *name; /* as in sdb_stats, and in JSON */
    const char *label; /* the key in list and CSV output */
    const char *title; /* in a table; NULL: the label */
    size_t offset;
    size_t width; /* bytes: 4 or 8; 0 for text */
    enum unit unit;
};

#define TITLED(name, label, title, unit)                                                           \
    {#name, label, title, offsetof(sdb_stats, name), sizeof((sdb_stats *)0)->name, unit}
#define FACT(name, label, unit) TITLED(name, label, NULL, unit)

static const struct fact facts[] = {
    FACT(backend, "I/O backend", UNIT_TEXT),
    TITLED(backend_note, "why not io_uring", "io_uring status", UNIT_TEXT),
    FACT(page_size, "page size", UNIT_BYTES),
    FACT(keyspaces, "keyspaces", UNIT_NUMBER),
    TITLED(file_bytes, "file", "file size", UNIT_BYTES),
    TITLED(used_bytes, "of it in use", "used space", UNIT_BYTES),
    TITLED(hole_bytes, "holes in it", "sparse holes", UNIT_BYTES),
    TITLED(space_per_mille, "file to 1000 used", "space amplification", UNIT_RATIO),
    TITLED(leaked_trees, "leaked by damage", "leaked trees", UNIT_NUMBER),
    FACT(log_bytes, "log to replay", UNIT_BYTES),
    TITLED(log_kept_bytes, "log kept beyond", "retained log", UNIT_BYTES),
    TITLED(log_waits, "waits for the log", "log write stalls", UNIT_NUMBER),
    TITLED(merge_waits, "waits for merges", "compaction stalls", UNIT_NUMBER),
    TITLED(merge_helpers, "threads that help", "compaction workers", UNIT_NUMBER),
    TITLED(merge_parts, "parts they merged", "subcompactions", UNIT_NUMBER),
    TITLED(scan_helpers, "threads that scan", "scan workers", UNIT_NUMBER),
    TITLED(scan_parts, "parts they scanned", "parallel scan tasks", UNIT_NUMBER),
    TITLED(plan_hits, "plans used again", "plan cache hits", UNIT_NUMBER),
    TITLED(plan_misses, "plans made anew", "plan cache misses", UNIT_NUMBER),
    FACT(archive_outages, "archive outages", UNIT_NUMBER),
    FACT(pages, "tree pages", UNIT_NUMBER),
    FACT(extents, "large values", UNIT_NUMBER),
    FACT(mapped_bytes, "mapped for reading", UNIT_BYTES),
    FACT(cache_bytes, "cache in use", UNIT_BYTES),
    FACT(cache_limit_bytes, "cache limit", UNIT_BYTES),
    TITLED(cache_other_bytes, "page map, tables", "cache metadata", UNIT_BYTES),
    TITLED(dirty_pages, "changed pages", "dirty pages", UNIT_NUMBER),
    FACT(page_hits, "page hits", UNIT_NUMBER),
    FACT(page_misses, "page misses", UNIT_NUMBER),
    TITLED(page_hit_per_mille, "hits in 1000", "page hit rate", UNIT_PERCENT),
    TITLED(pages_read_ahead, "read ahead", "pages read ahead", UNIT_NUMBER),
    FACT(pages_evicted, "pages evicted", UNIT_NUMBER),
    FACT(pages_written, "pages written", UNIT_NUMBER),
    TITLED(bytes_read, "read", "data read", UNIT_BYTES),
    TITLED(bytes_written, "written", "data written", UNIT_BYTES),
    FACT(syncs, "syncs", UNIT_NUMBER),
    FACT(commits, "commits", UNIT_NUMBER),
    FACT(conflicts, "conflicts", UNIT_NUMBER),
    FACT(log_records, "log records", UNIT_NUMBER),
    FACT(log_batches, "log writes", UNIT_NUMBER),
    TITLED(log_body_bytes, "log, uncompressed", "log before compression", UNIT_BYTES),
    TITLED(log_written_bytes, "log, written", "log written", UNIT_BYTES),
    FACT(checkpoints, "checkpoints", UNIT_NUMBER),
    TITLED(last_checkpoint_ms, "the last one took", "last checkpoint duration", UNIT_MS),
    TITLED(checkpoint_age_ms, "its age", "time since checkpoint", UNIT_MS),
    FACT(open_snapshots, "open snapshots", UNIT_NUMBER),
    TITLED(version_entries, "old versions", "MVCC versions", UNIT_NUMBER),
    TITLED(version_bytes, "their memory", "MVCC memory", UNIT_BYTES),
    TITLED(spilled_bytes, "spilled", "spilled to disk", UNIT_BYTES),
    FACT(recovered_commits, "recovered commits", UNIT_NUMBER),
    TITLED(recovery_ms, "recovery", "recovery time", UNIT_MS),
    FACT(commit_sequence, "commit number", UNIT_NUMBER),
    FACT(named_snapshots, "named snapshots", UNIT_NUMBER),
    TITLED(snapshot_bytes, "only they need", "snapshot space", UNIT_BYTES),
    FACT(compressed_pages, "compressed pages", UNIT_NUMBER),
    TITLED(compressed_bytes, "they take", "compressed size", UNIT_BYTES),
    TITLED(expiring_keyspaces, "with expiries", "keyspaces with TTL", UNIT_NUMBER),
    TITLED(expired_removed, "expired, removed", "expired keys removed", UNIT_NUMBER),
    TITLED(expiry_rounds, "walks to find them", "expiry scans", UNIT_NUMBER),
};

#define FACT_COUNT (sizeof facts / sizeof *facts)

static uint64_t fact_number(const sdb_stats *stats, const struct fact *fact)
{
    const char *at = (const char *)stats + fact->offset;
    uint64_t wide = 0;
    uint32_t narrow = 0;

    if (fact->width == sizeof wide) {
        memcpy(&wide, at, sizeof wide);
        return wide;
    }
    memcpy(&narrow, at, sizeof narrow);
    return narrow;
}

/* What the compressed keyspaces save: a row each, or (render NULL) the members of a JSON array. */
static sdb_status show_compressed(sdb_db *db, struct render *render)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", label[sizeof name + 16], text[100];
    unsigned count = 0;

    while (data_next_keyspace(db, name)) {
        sdb_keyspace_stats s = {.size = sizeof s};
        sdb_keyspace *keyspace;
        sdb_status status = sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace);
        double part;

        if (status == SDB_OK) status = sdb_keyspace_stat(keyspace, &s);
        if (status == SDB_NOTFOUND) continue; /* it has been dropped meanwhile */
        if (status != SDB_OK) return status;
        if (s.compression == SDB_COMPRESSION_NONE) continue;
        part = s.page_bytes ? 100.0 * (double)s.stored_bytes / (double)s.page_bytes : 100;
        if (render) {
            sdb_slice cells[2];

            (void)snprintf(label, sizeof label, "compressed %s", name);
            (void)snprintf(text, sizeof text, "%s, pages take %.0f %%", data_compression(&s), part);
            if (s.dictionary_bytes)
                (void)snprintf(text + strlen(text), sizeof text - strlen(text),
                               ", a dictionary of %s", tool_bytes(s.dictionary_bytes));
            cells[0] = (sdb_slice){label, strlen(label)};
            cells[1] = (sdb_slice){text, strlen(text)};
            (void)render_row(render, cells);
        } else {
            struct bytebuf out = {0};

            encode_json_member(&out, "keyspace", name, strlen(name));
            (void)printf("%s{%s,\"compression\":\"%s\",\"page_bytes\":%llu,"
                         "\"stored_bytes\":%llu,\"dictionary_bytes\":%llu}",
                         count++ ? "," : "", bytebuf_text(&out), data_compression(&s),
                         (unsigned long long)s.page_bytes, (unsigned long long)s.stored_bytes,
                         (unsigned long long)s.dictionary_bytes);
            bytebuf_done(&out);
        }
    }
    return SDB_OK;
}

/* How long values live in the keyspaces that say so: as show_compressed. */
static sdb_status show_lifetimes(sdb_db *db, struct render *render, bool has_titles)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", label[sizeof name + 16];
    unsigned count = 0;

    while (data_next_keyspace(db, name)) {
        sdb_keyspace *keyspace;
        sdb_status status = sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace);
        uint64_t ttl_ms = 0;

        if (status == SDB_OK) status = sdb_keyspace_ttl(keyspace, &ttl_ms);
        if (status == SDB_NOTFOUND || (status == SDB_OK && ttl_ms == 0)) continue;
        if (status != SDB_OK) return status;
        if (render) {
            const char *text = lifetime_text(ttl_ms);
            sdb_slice cells[2];

            (void)snprintf(label, sizeof label, "%s %s",
                           has_titles ? "default TTL of" : "lifetime in", name);
            cells[0] = (sdb_slice){label, strlen(label)};
            cells[1] = (sdb_slice){text, strlen(text)};
            (void)render_row(render, cells);
        } else {
            struct bytebuf out = {0};

            encode_json_member(&out, "keyspace", name, strlen(name));
            (void)printf("%s{%s,\"ttl_ms\":%llu}", count++ ? "," : "", bytebuf_text(&out),
                         (unsigned long long)ttl_ms);
            bytebuf_done(&out);
        }
    }
    return SDB_OK;
}

static sdb_status stat_json(sdb_db *db, const sdb_stats *stats, const sdb_log_archive_info *archive)
{
    struct bytebuf text = {0};
    sdb_status status;

    for (size_t i = 0; i < FACT_COUNT; i++) {
        const char *at = (const char *)stats + facts[i].offset;

        bytebuf_add_byte(&text, i ? ',' : '{');
        if (facts[i].unit == UNIT_TEXT)
            encode_json_member(&text, facts[i].name, at, strnlen(at, facts[i].width));
        else
            bytebuf_add_format(&text, "\"%s\":%llu", facts[i].name,
                               (unsigned long long)fact_number(stats, &facts[i]));
    }
    bytebuf_add_byte(&text, ',');
    encode_json_member(&text, "log_archive", archive->location, strlen(archive->location));
    bytebuf_add_byte(&text, ',');
    encode_json_member(&text, "log_archive_warning", archive->warning, strlen(archive->warning));
    (void)fputs(bytebuf_text(&text), stdout);
    bytebuf_done(&text);
    EACH_TOOL_WITH(feature, stat) {
        (void)printf(",\"%s\":[", (*feature)->stat_name);
        (*feature)->stat(db, NULL);
        (void)putchar(']');
    }
    (void)printf(",\"lifetimes\":[");
    status = show_lifetimes(db, NULL, false);
    (void)printf("],\"compressed\":[");
    if (status == SDB_OK) status = show_compressed(db, NULL);
    (void)printf("]}\n");
    return status;
}

static const char *fact_text(const sdb_stats *stats, const struct fact *fact)
{
    switch (fact->unit) {
    case UNIT_BYTES: return tool_bytes(fact_number(stats, fact));
    case UNIT_MS: return tool_duration((double)fact_number(stats, fact) / 1e3);
    case UNIT_TEXT: return (const char *)stats + fact->offset;
    case UNIT_RATIO:
    case UNIT_PERCENT:
    case UNIT_NUMBER: break;
    }
    return tool_number(fact_number(stats, fact));
}

static bool show_text(struct render *render, const char *label, const char *text)
{
    return !*text ||
           render_row(render, (sdb_slice[]){{label, strlen(label)}, {text, strlen(text)}});
}

static bool show_fact(struct render *render, const sdb_stats *stats, const struct fact *fact,
                      bool has_titles)
{
    const char *label = has_titles && fact->title ? fact->title : fact->label;
    const char *text = fact_text(stats, fact);
    char scaled[32] = "";

    if (fact->unit == UNIT_RATIO)
        (void)snprintf(scaled, sizeof scaled, "%.2f", (double)fact_number(stats, fact) / 1000);
    if (fact->unit == UNIT_PERCENT)
        (void)snprintf(scaled, sizeof scaled, "%.1f %%", (double)fact_number(stats, fact) / 10);
    if (has_titles && *scaled) text = scaled;
    return show_text(render, label, text);
}

/* A handle knows only the holes that it has made. The file system knows the earlier ones too. */
static void count_earlier_holes(const sdb_db *db, sdb_stats *stats)
{
    uint64_t taken = bytes_on_disk(sdb_path(db));

    if (!taken || !stats->used_bytes) return;
    if (taken < stats->used_bytes) taken = stats->used_bytes; /* it may compress */
    if (taken + stats->hole_bytes >= stats->file_bytes) return;
    stats->hole_bytes = stats->file_bytes - taken;
    stats->space_per_mille = taken * 1000 / stats->used_bytes;
}

int stat_show(struct tool *tool, sdb_db *db, enum render_mode mode)
{
    const bool has_titles = mode == RENDER_TABLE;
    const struct render_column columns[2] = {{has_titles ? "statistic" : "what", false},
                                             {"value", false}};
    sdb_stats stats = {.size = sizeof stats};
    sdb_log_archive_info archive = {.size = sizeof archive};
    struct render render;
    sdb_status status = sdb_stat(db, &stats);

    if (status == SDB_OK) status = sdb_log_archive_stat(db, &archive);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    count_earlier_holes(db, &stats);
    if (mode == RENDER_JSON) {
        status = stat_json(db, &stats, &archive);
        return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
    }
    render_begin(&render, mode, columns, 2, NULL, stdout);
    for (size_t i = 0; i < FACT_COUNT; i++)
        if (!show_fact(&render, &stats, &facts[i], has_titles)) break;
    (void)show_text(&render, "log archive", archive.location);
    (void)show_text(&render, "log archive warning", archive.warning);
    EACH_TOOL_WITH(feature, stat) (*feature)->stat(db, &render);
    status = show_compressed(db, &render);
    if (status == SDB_OK) status = show_lifetimes(db, &render, has_titles);
    if (status != SDB_OK) {
        (void)render_end(&render, false);
        return tool_fail_status(tool, status);
    }
    return render_end(&render, false) ? STATUS_DONE : STATUS_FAILED;
}

int cmd_stat(struct tool *tool, const struct args *args)
{
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_READ, &db);
    if (done) return done;
    if (args->count > 1)
        done = keyspace_show(tool, db, args->operand[1].text, args_has(args, OPTION_JSON));
    else
        done = stat_show(tool, db, args_has(args, OPTION_JSON) ? RENDER_JSON : RENDER_TABLE);
    return tool_close(tool, db, done);
}
