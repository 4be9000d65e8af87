/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_cell.h: the text of a cell's value. */
#ifndef SDB_ENGINE_FORMATS_XLSX_XLSX_CELL_H
#define SDB_ENGINE_FORMATS_XLSX_XLSX_CELL_H

#include "engine/text/text_writer.h"

/* A workbook stores times as numbers of days. Only the cell's number format tells them apart. */
enum xlsx_form { XLSX_NUMBER, XLSX_DATE, XLSX_TIME, XLSX_TIMESTAMP, XLSX_TEXT };

#define XLSX_APP_NAME "sdb" /* in the workbooks of xlsx_writer.h */

enum xlsx_form sdb__xlsx_builtin_form(uint64_t format_id);
/* For a format code such as dd/mm/yyyy. */
enum xlsx_form sdb__xlsx_custom_form(const char *code);

/* Writes a finite number as a CSV cell. One that is no valid time is written as a number. */
void sdb__xlsx_write_number(struct text_writer *out, double number, enum xlsx_form form,
                            bool counts_from_1904);
/* Writes the inside of a quoted CSV cell for a date, time or duration in ISO 8601. */
void sdb__xlsx_write_iso_time(struct text_writer *out, const char *text);
/* Writes the inside of a quoted CSV cell, and decodes escapes such as _x000D_. */
void sdb__xlsx_write_text(struct text_writer *out, const char *text);

#endif
