/* SPDX-License-Identifier: Apache-2.0 */
/*
 * xlsx_writer.h: writes a workbook of one sheet, whose first row is its header.
 *
 * No cell is a formula. Text has the number format "@". A number or a time that a spreadsheet would
 * round is a text cell without that format, from which the reader restores it.
 *
 * libzip must know the sheet's size in advance, or it writes ZIP64 headers, which some programs
 * refuse. So the rows wait in memory, compressed with zstd.
 */
#ifndef SDB_ENGINE_FORMATS_XLSX_XLSX_WRITER_H
#define SDB_ENGINE_FORMATS_XLSX_XLSX_WRITER_H

#include "engine/formats/xlsx/xlsx_cell.h"

/* The caller sets the first four members, and zeroes the rest. */
struct xlsx_writer {
    const sdb_allocator *allocator;
    sdb_status (*write)(void *context, const void *data, size_t size);
    sdb_status (*poll)(void *context); /* anything but SDB_OK stops the work */
    void *context;
    unsigned row, column, column_count;
    uint8_t *widths; /* of the columns, in characters */
    struct text_writer xml, scratch;
    struct buffer frames; /* the XML that came before `xml` */
    uint64_t frames_xml_size;
};

/* sdb__xlsx_writer_done follows, also after a failure. */
SDB_MUST_USE sdb_status sdb__xlsx_writer_init(struct xlsx_writer *w, unsigned columns);
void sdb__xlsx_writer_done(struct xlsx_writer *w);
SDB_MUST_USE sdb_status sdb__xlsx_add_row(struct xlsx_writer *w);
/*
 * Adds the next cell from its SQL text. SDB_INVALID: that is not UTF-8. SDB_LIMIT: it is too long.
 * XLSX_NUMBER also takes other text that an import gives a type, such as a blob in hexadecimal.
 */
SDB_MUST_USE sdb_status sdb__xlsx_add_cell(struct xlsx_writer *w, enum xlsx_form form,
                                           sdb_slice text);
void sdb__xlsx_add_boolean(struct xlsx_writer *w, bool value);
void sdb__xlsx_add_null(struct xlsx_writer *w);
/* Passes the whole file to `write`. */
SDB_MUST_USE sdb_status sdb__xlsx_writer_finish(struct xlsx_writer *w);

/* ---- xlsx_archive.c ----------------------------------------------------------------------- */

#define XLSX_SCHEMAS "http://schemas.openxmlformats.org/"
#define XLSX_PROLOG "<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\"?>\n"
#define XLSX_NAMESPACE " xmlns=\"" XLSX_SCHEMAS "spreadsheetml/2006/main\""

/* The other styles are numbered by enum xlsx_form. */
enum { XLSX_HEADER_STYLE = XLSX_TEXT + 1 };

/* Writes the archive, with a sheet that consists of w->xml and then w->frames. */
SDB_MUST_USE sdb_status sdb__xlsx_write_archive(struct xlsx_writer *w);

#endif
