/* SPDX-License-Identifier: Apache-2.0 */
/* import_options.h: the reader's flags, notices and progress bar, for every kind of import. */
#ifndef SDB_TOOLS_COMMON_IMPORT_OPTIONS_H
#define SDB_TOOLS_COMMON_IMPORT_OPTIONS_H

#include <sdb/import.h>

#include "tools/common/args.h"
#include "tools/common/bytebuf.h"
#include "tools/common/progress.h"

/* How the text is stored; how it is split into cells; how cells get types. */
#define ACCEPT_ENCODING (ACCEPT(ENCODING) | ACCEPT(DECOMPRESS) | ACCEPT(MAX_ROW_SIZE))
#define ACCEPT_DIALECT                                                                             \
    (ACCEPT_ENCODING | ACCEPT(SEPARATOR) | ACCEPT(QUOTE) | ACCEPT(LINE_END) | ACCEPT(SKIP) |       \
     ACCEPT(SKIP_FOOTER) | ACCEPT(TRIM) | ACCEPT(NO_TRIM) | ACCEPT(RECORDS) | ACCEPT(SHEET) |      \
     ACCEPT(ESCAPE))
#define ACCEPT_TYPING                                                                              \
    (ACCEPT(HEADER) | ACCEPT(DECIMAL) | ACCEPT(DATE_ORDER) | ACCEPT(NULL_TEXT) | ACCEPT(TYPES) |   \
     ACCEPT(RAW) | ACCEPT(PAD_ROWS) | ACCEPT(KEEP_EMPTY_ROWS) | ACCEPT(SKIP_EMPTY_ROWS) |          \
     ACCEPT(CENTURY))

/* The context of the reader's callbacks. */
struct import_feedback {
    struct progress progress; /* end it with progress_end */
    bool hides_detected;      /* print warnings only */
};

/*
 * Fills *out from the flags above, --no-header and --keep-going, but not --format. Notices go to
 * standard error, a progress bar is shown, and Ctrl-C cancels. `feedback` must outlive the reader.
 * Returns STATUS_DONE, or STATUS_MISUSED after a message.
 */
int import_options_from_args(const struct tool *tool, const struct args *args,
                             struct import_feedback *feedback, sdb_import_options *out);

/* A notice callback for standard error. `context` is a struct import_feedback, or NULL. */
void import_print_notice(void *context, sdb_import_notice kind, const char *text);

/* Appends a text file, or "-", in UTF-8, by --encoding. STATUS_FAILED follows a message. */
int import_read_text(const struct tool *tool, const struct args *args, const char *source,
                     struct bytebuf *out);

/* The path for the library: NULL for "-", which is standard input. */
const char *import_path(const char *source);
/* sdb_errmsg() without the file's name, which the reader puts first. */
const char *import_error_after(const char *name);

/* The options and the summary of `import --table`. */
int import_table_options(const struct tool *tool, const struct args *args,
                         struct import_feedback *feedback, sdb_import_options *out);
void import_table_report(const struct args *args, const sdb_import_result *result, double seconds);

#endif
