/* SPDX-License-Identifier: Apache-2.0 */
/*
 * xlsx.h: converts one sheet of an Excel workbook (ECMA-376) to CSV, for the file reader.
 *
 * Row N of the sheet becomes row N of the text. Numbers and booleans are unquoted. Text, and dates
 * and times in ISO 8601, are quoted. A formula gives the result that was saved with it.
 * A space follows the closing quote of text that is known to be text, whatever it looks like.
 */
#ifndef SDB_ENGINE_FORMATS_XLSX_XLSX_H
#define SDB_ENGINE_FORMATS_XLSX_XLSX_H

#include "engine/base/mem.h"

struct xlsx_request {
    int fd; /* of a regular file; it stays open */
    uint64_t size;
    const char *sheet;          /* a name, or a number from 1; NULL: the first visible one */
    const char *range;          /* such as B2:E10; NULL: all cells */
    uint64_t skip, skip_footer; /* first rows to leave blank; last filled rows to leave out */
    const sdb_allocator *allocator;
    sdb_status (*write)(void *context, const void *text, size_t size);
    sdb_status (*poll)(void *context); /* anything but SDB_OK stops the work */
    void *context;
};

struct xlsx_tally {
    uint64_t count, first_row;
};

/* Its texts are cut to fit, and have no control characters. */
struct xlsx_report {
    char sheet[128], sheet_list[256];
    size_t sheet_count;
    struct xlsx_tally errors, uncomputed; /* cells such as #N/A, and formulas without a result */
};

/* SDB_INVALID: it is not a workbook, is damaged, or lacks the sheet. SDB_LIMIT, SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__xlsx_convert(const struct xlsx_request *request,
                                          struct xlsx_report *out_report);

#endif
