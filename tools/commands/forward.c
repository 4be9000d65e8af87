/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward.c: restore with --archive, --log or --until, or from s3://: a backup rolled forward.
 *
 * Idea: the library does it; here are the words for a moment, and what is said about the outcome.
 * Invariants: I1 nothing that is there is replaced, --force or not.
 * Not here: restoring the backup alone (cmd_backup.c).
 */
#include <stdlib.h>
#include <string.h>

#include "engine/text/timestamp.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/recovery/restore_plan.h"
#include "tools/commands/commands.h"
#include "tools/common/encode.h"
#include "tools/common/progress.h"

/* Reads digits to the end of the text; 0 is no number. */
static bool read_number(const char *text, uint64_t *out)
{
    char *end;

    if (*text < '0' || *text > '9') return false;
    *out = strtoull(text, &end, 10);
    return *end == '\0' && *out > 0 && *out < UINT64_MAX;
}

/* A restore point must be unambiguous: it has an offset, and seconds or milliseconds in full. */
bool restore_read_time(const char *text, uint64_t *out_ms)
{
    struct timestamp time;

    if (!sdb__timestamp_parse(text, strlen(text), TIMESTAMP_LENIENT, &time)) return false;
    *out_ms = (uint64_t)timestamp_ms(&time);
    return timestamp_ms(&time) > 0 && time.has_offset && time.has_seconds &&
           (time.fraction_digits == 0 || time.fraction_digits >= 3);
}

static int read_until(struct tool *tool, const char *text, sdb_restore_options *options)
{
    bool good;

    if (!text) return STATUS_DONE;
    if (strncmp(text, "commit:", 7) == 0)
        good = read_number(text + 7, &options->until_commit);
    else if (strncmp(text, "lsn:", 4) == 0)
        good = read_number(text + 4, &options->until_lsn);
    else
        good = restore_read_time(text, &options->until_ms);
    if (good) return STATUS_DONE;
    return tool_misuse(tool,
                       "--until must be a time such as 2026-01-31T12:34:56.789Z or "
                       "2026-01-31T14:34:56+02:00, commit:N or lsn:N, got '%s'", text);
}

static int read_history(struct tool *tool, const char *text, sdb_restore_options *options)
{
    enum { DIGITS = 16 };

    if (!text) return STATUS_DONE;
    if (strlen(text) == DIGITS && strspn(text, "0123456789abcdefABCDEF") == DIGITS)
        options->history = strtoull(text, NULL, 16);
    if (options->history) return STATUS_DONE;
    return tool_misuse(tool, "--history must be 16 hexadecimal digits, got '%s'", text);
}

static int show(void *context, sdb_phase phase, uint64_t done, uint64_t total)
{
    struct progress *progress = context;
    static const char *const names[] = {
        [SDB_PHASE_REPLAY] = "applying the log", [SDB_PHASE_CHECKPOINT] = "writing",
        [SDB_PHASE_COPY] = "copying the backup", [SDB_PHASE_CHECK] = "checking the result"};

    progress->what = names[phase];
    progress->unit = phase == SDB_PHASE_CHECK ? PROGRESS_PAGES : PROGRESS_BYTES;
    progress_at(progress, done, total);
    return tool_interrupted();
}

static void report(const sdb_restore_result *result, const char *file, const char *since,
                   double seconds, bool json)
{
    char time[TIMESTAMP_TEXT_BYTES];

    if (json) {
        (void)printf("{\"commits\":%llu,\"commit\":%llu,\"lsn\":%llu,\"last_ms\":%llu,"
                     "\"as_of_ms\":%llu,\"history\":\"%016llx\",\"other_histories\":%llu,"
                     "\"seconds\":%.6f%s}\n", (unsigned long long)result->commits,
                     (unsigned long long)result->commit, (unsigned long long)result->lsn,
                     (unsigned long long)result->last_ms, (unsigned long long)result->as_of_ms,
                     (unsigned long long)result->history,
                     (unsigned long long)result->other_histories, seconds,
                     result->log_ends_early ? ",\"log_ends_early\":true" : "");
        return;
    }
    (void)printf("restored %s as of commit %s: %s commits %s%s of %s: %s\n", file,
                 tool_number(result->commit), tool_number(result->commits), since,
                 result->commits ? ", the last" : "",
                 sdb__timestamp_format_ms(result->as_of_ms, time), tool_duration(seconds));
    if (result->other_histories)
        (void)printf("followed history %016llx; the archive has %s more from this backup\n",
                     (unsigned long long)result->history, tool_number(result->other_histories));
}

static void add_choice(void *context, const struct restore_choice *choice)
{
    struct bytebuf *text = context;
    char time[TIMESTAMP_TEXT_BYTES];

    bytebuf_add_format(text, "  --history %016llx  up to commit %s of %s",
                       (unsigned long long)choice->history, tool_number(choice->last_commit),
                       sdb__timestamp_format_ms(choice->last_ms, time));
    if (choice->writer.path[0]) {
        bytebuf_add_text(text, ", written by ");
        encode_shown(text, choice->writer.path, strlen(choice->writer.path));
    }
    if (choice->writer.host[0]) {
        bytebuf_add_text(text, " on ");
        encode_shown(text, choice->writer.host, strlen(choice->writer.host));
    }
    bytebuf_add_text(text, choice->is_copy ? " (may be a copy)\n" : "\n");
}

static int fail_with_choices(struct tool *tool, sdb_status status, struct bytebuf *choices)
{
    const int done = tool_fail_status(tool, status);

    if (choices->size)
        (void)fprintf(stderr, "The histories of this backup are:\n%s", bytebuf_text(choices));
    bytebuf_done(choices);
    return done;
}

static sdb_status restore(const char *source, const char *file, const sdb_restore_options *options,
                          struct restore_report *notes, sdb_restore_result *result)
{
    EACH_TOOL_WITH(feature, restore_archived)
        if (sdb_s3_is_url(source) || is_folder_url(source))
            return (*feature)->restore_archived(source, file, options, result);
    return sdb__restore_with_report(source, file, options, notes, result);
}

int restore_forward(struct tool *tool, const struct args *args)
{
    sdb_restore_options options = {.size = sizeof options, .progress = show,
                                   .encryption_key = tool->options.encryption_key};
    sdb_restore_result result = {.size = sizeof result};
    const char *source = args->operand[0].text, *file = args->operand[1].text;
    const bool is_s3 = sdb_s3_is_url(source) || is_folder_url(source);
    struct bytebuf choices = {0};
    struct restore_report notes = {.on_choice = add_choice, .context = &choices};
    struct progress progress;
    sdb_status status;
    double seconds;

    if (is_s3 && features_require(tool, "url:", "s3", "an archive in S3")) return STATUS_FAILED;
    if (is_s3 && (args_has(args, OPTION_FORCE) || args_has(args, OPTION_ARCHIVE) ||
                  args_has(args, OPTION_LOG)))
        return tool_misuse(tool, "a restore from s3:// creates a new file, and takes no --force, "
                                 "--archive or --log");
    if (args_has(args, OPTION_FORCE))
        return tool_misuse(tool,
                           "--force cannot be used with --archive, --log or --until; restore to a "
                           "new file");
    if (read_until(tool, args_text(args, OPTION_UNTIL), &options)) return STATUS_MISUSED;
    if (read_history(tool, args_text(args, OPTION_HISTORY), &options)) return STATUS_MISUSED;
    options.allows_partial = args_has(args, OPTION_PARTIAL);
    options.archive_folder = args_text(args, OPTION_ARCHIVE);
    options.log_folder = args_text(args, OPTION_LOG);
    options.progress_context = &progress;
    progress_begin(&progress, "restoring", PROGRESS_BYTES);
    status = restore(source, file, &options, &notes, &result);
    seconds = progress_end(&progress);
    if (status != SDB_OK) return fail_with_choices(tool, status, &choices);
    report(&result, file, is_s3 ? "after the checkpoint" : "after the backup", seconds,
           args_has(args, OPTION_JSON));
    if (notes.warning[0])
        tool_note("sdb: warning: %s", notes.warning);
    else if (result.log_ends_early)
        tool_note("sdb: warning: the archived log ends with commit %s, before %s; any later "
                  "commits are missing from %s", tool_number(result.commit),
                  args_has(args, OPTION_UNTIL) ? args_text(args, OPTION_UNTIL) : "a gap", file);
    return STATUS_DONE;
}
