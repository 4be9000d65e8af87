/* SPDX-License-Identifier: Apache-2.0 */
/* import_options.c: passes flags to sdb_import_set, and prints what the reader reports. */
#include "tools/common/import_options.h"

#include <stdlib.h>
#include <string.h>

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
                 {OPTION_KEEP_GOING, NULL, "true"}};

    *feedback = (struct import_feedback){.hides_detected = false};
    progress_begin(&feedback->progress, "importing", PROGRESS_BYTES);
    *out = (sdb_import_options){.size = sizeof *out, .notice = import_print_notice,
                                .progress = show_progress, .context = feedback,
                                .temp_folder = getenv("TMPDIR")};
    if (args_has(args, OPTION_HEADER) && args_has(args, OPTION_NO_HEADER))
        return tool_misuse(tool, "--header and --no-header cannot be used together");
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        const enum option_id id = flags[i].id;

        if (args_has(args, id) &&
            sdb_import_set(out, flags[i].name ? flags[i].name : args_option_name(id),
                           flags[i].value ? flags[i].value : args_text(args, id)) != SDB_OK)
            return tool_misuse(tool, "%s", sdb_errmsg());
    }
    return STATUS_DONE;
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
