/* SPDX-License-Identifier: Apache-2.0 */
/* html_report.h: the results as one HTML file, with plots of throughput and latency. */
#ifndef SDB_BENCH_DRIVER_HTML_REPORT_H
#define SDB_BENCH_DRIVER_HTML_REPORT_H

#include <stdio.h>

#include "bench/workload.h"

enum { BENCH_HTML_RESULTS_MAX = 1024 };

typedef struct bench_html {
    FILE *file;
    const char *program;
    const char *const *arguments;
    bool replaces; /* the file holds an earlier report, which stays if there is no result */
    struct bench_html_row *rows[BENCH_HTML_RESULTS_MAX];
    size_t count;
} bench_html;

/*
 * Opens the file, unless it holds something other than a report. `program` and `arguments`, which
 * end with NULL, are borrowed. On failure html->file is NULL.
 */
bench_answer bench_html_open(bench_html *html, const char *path, const char *program,
                             const char *const *arguments);

/* Copies the result. `engine` is borrowed. */
bench_answer bench_html_add(bench_html *html, const char *engine, const bench_result *result);

/* Writes the results and `notes`, which are lines of plain text, and frees everything. */
bench_answer bench_html_close(bench_html *html, const char *notes);

#endif
