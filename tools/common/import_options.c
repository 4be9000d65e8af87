/* SPDX-License-Identifier: Apache-2.0 */
/* import_options.c: passes flags to sdb_import_set, and prints what the reader reports. */
#include "tools/common/import_options.h"

#include <stdlib.h>
#include <string.h>

#include "engine/formats/tabular/memory_copy.h"
#include "tools/common/encode.h"
#include "tools/common/keys.h"

void import_print_notice(void *context, sdb_import_notice kind, const char *text)
{
    struct import_feedback *feedback = context;

    if (kind == SDB_NOTICE_DETECTED && (!feedback || feedback->hides_detected)) return;
    if (feedback) (void)progress_end(&feedback->progress);
    tool_note("sdb: %s", text);
}

static int show_progress(void *context, uint64_t done, uint64_t total)
{
    struct import_feedback *feedback = context;

    return progress_report(&feedback->progress, done, total);
}

int import_options_from_args(const struct tool *tool, const struct args *args,
                             struct import_feedback *feedback, sdb_import_options *out)
{
    static const struct {
        enum option_id id;
        const char *name;  /* NULL: that of the flag */
        const char *value; /* NULL: the one that was given */
    } flags[] = {{.id = OPTION_ENCODING},    {.id = OPTION_DECOMPRESS}, {.id = OPTION_MAX_ROW_SIZE},
                 {.id = OPTION_SEPARATOR},   {.id = OPTION_QUOTE},      {.id = OPTION_LINE_END},
                 {.id = OPTION_SKIP},        {.id = OPTION_RECORDS},    {.id = OPTION_SKIP_FOOTER},
                 {.id = OPTION_DECIMAL},     {.id = OPTION_DATE_ORDER}, {.id = OPTION_NULL_TEXT},
                 {.id = OPTION_TYPES},       {.id = OPTION_SHEET},      {OPTION_RAW, NULL, "true"},
                 {OPTION_TRIM, NULL, "true"},     {OPTION_NO_TRIM, "trim", "false"},
                 {OPTION_HEADER, NULL, "true"},   {OPTION_NO_HEADER, "header", "false"},
                 {OPTION_PAD_ROWS, NULL, "true"}, {OPTION_KEEP_EMPTY_ROWS, NULL, "true"},
                 {OPTION_KEEP_GOING, NULL, "true"}, {OPTION_SKIP_EMPTY_ROWS, NULL, "true"},
                 {.id = OPTION_ESCAPE},      {.id = OPTION_CENTURY}};

    *feedback = (struct import_feedback){.hides_detected = false};
    progress_begin(&feedback->progress, "importing", PROGRESS_BYTES);
    *out = (sdb_import_options){.size = sizeof *out, .notice = import_print_notice,
                                .progress = show_progress, .context = feedback,
                                .temp_folder = getenv("TMPDIR")};
    out->range = args_value(args, "range");
    if (keys_is_encrypted(tool)) out->temp_folder = MEMORY_COPY_FOLDER;
    if (args_has(args, OPTION_HEADER) && args_has(args, OPTION_NO_HEADER))
        return tool_misuse(tool, "--header and --no-header cannot be used together");
    if (args_has(args, OPTION_KEEP_EMPTY_ROWS) && args_has(args, OPTION_SKIP_EMPTY_ROWS))
        return tool_misuse(tool, "--keep-empty-rows and --skip-empty-rows cannot be used together");
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        const enum option_id id = flags[i].id;

        if (args_has(args, id) &&
            sdb_import_set(out, flags[i].name ? flags[i].name : args_option_name(id),
                           flags[i].value ? flags[i].value : args_text(args, id)) != SDB_OK)
            return tool_misuse(tool, "%s", sdb_errmsg());
    }
    return STATUS_DONE;
}

int import_read_text(const struct tool *tool, const struct args *args, const char *source,
                     struct bytebuf *out)
{
    const sdb_import_options options = {.size = sizeof options,
                                        .encoding_name = args_text(args, OPTION_ENCODING)};
    sdb_input *input = NULL;
    sdb_status status = sdb_input_open(import_path(source), &options, &input);
    sdb_slice text;
    int done;

    while (status == SDB_OK && !out->failed && (status = sdb_input_read(input, &text)) == SDB_OK)
        bytebuf_add(out, text.data, text.size);
    done = status < SDB_OK ? tool_fail_status(tool, status) : STATUS_DONE;
    sdb_input_close(input);
    return done;
}

const char *import_path(const char *source)
{
    return strcmp(source, "-") == 0 ? NULL : source;
}

const char *import_error_after(const char *name)
{
    const char *message = sdb_errmsg();
    const size_t size = strlen(name);

    if (strncmp(message, name, size) != 0 || strncmp(message + size, ": ", 2) != 0) return message;
    return message + size + 2;
}

int import_table_options(const struct tool *tool, const struct args *args,
                         struct import_feedback *feedback, sdb_import_options *out)
{
    static const enum option_id for_keyspaces[] = {
        OPTION_KEY,         OPTION_VALUE,       OPTION_BATCH, OPTION_BULK,
        OPTION_PROGRESS_FD, OPTION_COMPRESSION, OPTION_TTL,   OPTION_FORCE};
    const char *format = args_text(args, OPTION_FORMAT);

    for (size_t i = 0; i < sizeof for_keyspaces / sizeof *for_keyspaces; i++)
        if (args_has(args, for_keyspaces[i]))
            return tool_misuse(tool, "--%s applies to keyspaces, not to --table",
                               args_option_name(for_keyspaces[i]));
    if (import_options_from_args(tool, args, feedback, out)) return STATUS_MISUSED;
    if (args_given(args, "add-columns")) out->flags |= SDB_IMPORT_ADD_COLUMNS;
    if (args_given(args, "no-nested")) out->flags |= SDB_IMPORT_NO_NESTED;
    if (args_given(args, "geometry")) out->flags |= SDB_IMPORT_GEOMETRY;
    if (format && sdb_import_set(out, "format", format) != SDB_OK)
        return tool_misuse(tool, "with --table, %s", sdb_errmsg());
    return STATUS_DONE;
}

void import_table_report(const struct args *args, const sdb_import_result *result, double seconds)
{
    const char *table = args_text(args, OPTION_TABLE);
    struct bytebuf text = {0};

    if (args_has(args, OPTION_JSON)) {
        bytebuf_add_byte(&text, '{');
        encode_json_member(&text, "table", table, strlen(table));
        bytebuf_add_format(&text, ",\"rows\":%llu,\"skipped\":%llu,\"columns\":%u,\"created\":%s,"
                           "\"seconds\":%.6f}", (unsigned long long)result->rows,
                           (unsigned long long)result->skipped, result->columns,
                           result->created ? "true" : "false", seconds);
    } else {
        bytebuf_add_format(
            &text, "imported %s row%s into %stable %s: %s, %s rows/s", tool_number(result->rows),
            result->rows == 1 ? "" : "s", result->created ? "new " : "", table,
            tool_duration(seconds),
            tool_number((uint64_t)((double)result->rows / (seconds > 0 ? seconds : 1))));
        if (result->skipped)
            bytebuf_add_format(&text, "; %s bad row%s skipped", tool_number(result->skipped),
                               result->skipped == 1 ? "" : "s");
    }
    (void)printf("%s\n", bytebuf_text(&text));
    bytebuf_done(&text);
}
