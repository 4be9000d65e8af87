/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_workbook.h: what the cells of a sheet refer to: shared strings, styles, the date system. */
#ifndef SDB_ENGINE_FORMATS_XLSX_XLSX_WORKBOOK_H
#define SDB_ENGINE_FORMATS_XLSX_XLSX_WORKBOOK_H

#include "engine/formats/xlsx/xlsx_cell.h"
#include "engine/formats/xlsx/xlsx_package.h"

struct xlsx_workbook {
    struct xlsx_package package;
    struct arena arena;
    const char *sheet_part; /* of the sheet that was asked for */
    bool counts_from_1904;
    bool is_export;             /* it follows the conventions of xlsx_writer.h */
    bool lacks_styles;          /* they are listed, but missing */
    struct text_writer forms;   /* one byte, an enum xlsx_form, for each cell style */
    struct text_writer strings; /* as sdb__xlsx_write_text gives them, one after the other */
    uint32_t *string_ends;
    size_t string_count, string_capacity;
};

/* Also fills in the report's sheets. The workbook must be closed, even after a failure. */
SDB_MUST_USE sdb_status sdb__xlsx_workbook_open(struct xlsx_workbook *book,
                                                const struct xlsx_request *request,
                                                struct xlsx_report *report);
void sdb__xlsx_workbook_close(struct xlsx_workbook *book);

/* The number that the text spells in at most nine digits, or UINT64_MAX. */
uint64_t sdb__xlsx_index(const char *text);

#endif
