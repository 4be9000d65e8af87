/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_writer.c: the XML of a sheet. */
#include "engine/formats/xlsx/xlsx_writer.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <zstd.h>

#include "engine/base/ascii.h"
#include "engine/formats/xlsx/xlsx_range.h"
#include "engine/formats/xlsx/zip_library.h"
#include "engine/text/calendar.h"
#include "engine/text/datetime.h"
#include "engine/text/timestamp.h"
#include "engine/text/utf8.h"
#include "engine/value/value.h"

enum { EXCEL_ROWS_MAX = 1 << 20, EXCEL_TEXT_UNITS_MAX = 32767 };
enum { XML_FRAME_BYTES = 1 << 20, COLUMN_WIDTH_MIN = 6, COLUMN_WIDTH_MAX = 60 };
#define SHEET_XML_BYTES_MAX (UINT64_C(3) << 30) /* which needs no ZIP64 */

sdb_status sdb__xlsx_writer_init(struct xlsx_writer *w, unsigned columns)
{
    w->xml.allocator = w->scratch.allocator = w->allocator;
    TRY(sdb__zip_load("writing xlsx"));
    if (!columns || columns > SHEET_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "an xlsx sheet holds 1 to 16,384 columns, got %u", columns);
    w->column_count = columns;
    w->widths = sdb__mem_alloc(w->allocator, columns);
    if (!w->widths) return SDB_NOMEM;
    memset(w->widths, COLUMN_WIDTH_MIN, columns);
    return SDB_OK;
}

void sdb__xlsx_writer_done(struct xlsx_writer *w)
{
    if (w->widths) sdb__mem_free(w->allocator, w->widths);
    writer_done(&w->xml);
    writer_done(&w->scratch);
    sdb__buffer_done(w->allocator, &w->frames);
}

static sdb_status compress_sheet_xml(struct xlsx_writer *w)
{
    const struct buffer *xml = &w->xml.buffer;
    const size_t room = ZSTD_COMPRESSBOUND(xml->size);
    size_t size;

    if (w->xml.failed || w->scratch.failed) return SDB_NOMEM;
    w->frames_xml_size += xml->size;
    if (w->frames_xml_size > SHEET_XML_BYTES_MAX)
        return FAIL(SDB_LIMIT, "an xlsx sheet holds at most 3 GiB of XML; use CSV or Parquet");
    TRY(sdb__mem_reserve(w->allocator, &w->frames.data, &w->frames.capacity, w->frames.size + room,
                         1));
    size = ZSTD_compress(w->frames.data + w->frames.size, room, xml->data, xml->size, 1);
    if (ZSTD_isError(size)) return SDB_NOMEM;
    w->frames.size += size;
    writer_reset(&w->xml);
    return w->poll(w->context);
}

sdb_status sdb__xlsx_add_row(struct xlsx_writer *w)
{
    assert(!w->row || w->column == w->column_count);
    if (w->row == EXCEL_ROWS_MAX)
        return FAIL(SDB_LIMIT, "an xlsx sheet holds at most 1,048,575 rows below its header; use "
                    "CSV or Parquet");
    if (w->row++) write_text(&w->xml, "</row>");
    sdb__write_format(&w->xml, "<row r=\"%u\">", w->row);
    w->column = 0;
    return w->xml.buffer.size >= XML_FRAME_BYTES || w->xml.failed ? compress_sheet_xml(w) : SDB_OK;
}

/* ---- cells -------------------------------------------------------------------------------- */

/* Writes the start tag without its closing bracket. */
static void open_written_cell(struct xlsx_writer *w, enum xlsx_form form, size_t width)
{
    const int style = w->row == 1 ? XLSX_HEADER_STYLE : (int)form;

    assert(w->row && w->column < w->column_count);
    if (width > w->widths[w->column])
        w->widths[w->column] = (uint8_t)(width < COLUMN_WIDTH_MAX ? width : COLUMN_WIDTH_MAX);
    sdb__write_format(&w->xml, "<c r=\"%s\"", sdb__xlsx_cell_name(w->row, ++w->column).text);
    if (style) sdb__write_format(&w->xml, " s=\"%d\"", style);
}

void sdb__xlsx_add_null(struct xlsx_writer *w)
{
    w->column++;
}

void sdb__xlsx_add_boolean(struct xlsx_writer *w, bool value)
{
    open_written_cell(w, XLSX_NUMBER, 0);
    sdb__write_format(&w->xml, " t=\"b\"><v>%d</v></c>", value);
}

static bool is_illegal_in_xml(uint32_t code)
{
    return (code < ' ' && code != '\t' && code != '\n' && code != '\r') || code == 0xfffe ||
           code == 0xffff;
}

/* Whether the text begins with _xHHHH_. The escape of the next character may supply the last _. */
static bool resembles_escape(const uint8_t *at, size_t size)
{
    const size_t start_size = strlen("_x000D");
    uint32_t next = 0;

    if (size <= start_size || at[0] != '_' || at[1] != 'x') return false;
    for (size_t i = 2; i < start_size; i++)
        if (!ascii_is_xdigit(at[i])) return false;
    return utf8_decode(at + start_size, size - start_size, &next) &&
           (next == '_' || is_illegal_in_xml(next));
}

static sdb_status add_text_cell(struct xlsx_writer *w, enum xlsx_form form, sdb_slice text)
{
    const uint8_t *bytes = text.data;
    size_t units = 0, length;

    open_written_cell(w, form, text.size);
    write_text(&w->xml, " t=\"inlineStr\"><is><t xml:space=\"preserve\">");
    for (size_t i = 0; i < text.size; i += length) {
        uint32_t code = 0;

        length = utf8_decode(bytes + i, text.size - i, &code);
        if (!length)
            return FAIL(SDB_INVALID, "xlsx cannot hold text that is not UTF-8; CAST it AS BLOB");
        units += code > 0xffff ? 2 : 1;
        if (units > EXCEL_TEXT_UNITS_MAX)
            return FAIL(SDB_LIMIT, "an xlsx cell holds at most 32,767 characters");
        if (code == '<' || code == '>' || code == '&' || code == '\r')
            sdb__write_format(&w->xml, "&#%u;", code);
        else if (is_illegal_in_xml(code) || resembles_escape(bytes + i, text.size - i))
            sdb__write_format(&w->xml, "_x%04X_", code);
        else
            sdb__write_bytes(&w->xml, bytes + i, length);
    }
    write_text(&w->xml, "</t></is></c>");
    return SDB_OK;
}

/* A spreadsheet keeps 15 digits of any number, and also the value of a double. */
static bool fits_number_cell(struct xlsx_writer *w, sdb_slice text)
{
    const char *bytes = text.data;
    struct value number;
    size_t digits = 0, trailing_zeros = 0;

    if (sdb__numeral_read(bytes, text.size, &number) != NUMERAL_WHOLE) return false;
    if (number.type == VALUE_REAL && number.r != 0 && !isnormal(number.r)) return false;
    for (size_t i = 0; i < text.size; i++) {
        if (!ascii_is_digit(bytes[i])) continue;
        digits++;
        trailing_zeros = bytes[i] == '0' ? trailing_zeros + 1 : 0;
    }
    if (number.type == VALUE_INT) return digits <= DBL_DIG;
    sdb__write_real(&w->scratch, number.r);
    return digits - trailing_zeros <= DBL_DIG ||
           (w->scratch.buffer.size == text.size &&
            memcmp(w->scratch.buffer.data, bytes, text.size) == 0);
}

/* Finds the serial number that reads back as this text. Programs differ before March 1900. */
static bool find_serial(struct xlsx_writer *w, enum xlsx_form form, sdb_slice text, double *out)
{
    struct timestamp stamp;
    struct datetime t;

    if (form == XLSX_TIME) {
        if (!sdb__time_of_day_parse(text.data, text.size, &t)) return false;
    } else {
        if (!sdb__timestamp_parse(text.data, text.size, TIMESTAMP_EXACT, &stamp) ||
            stamp.seconds < days_of(1900, 3, 1) * DATETIME_DAY_S)
            return false;
        t = (struct datetime){stamp.seconds - days_of(1899, 12, 30) * DATETIME_DAY_S,
                              (int32_t)stamp.nanoseconds};
    }
    *out = (double)datetime_micros(t) / (double)DATETIME_DAY_US;
    sdb__xlsx_write_number(&w->scratch, *out, form, false);
    return w->scratch.buffer.size == text.size + strlen("\"\"") &&
           memcmp(w->scratch.buffer.data + 1, text.data, text.size) == 0;
}

sdb_status sdb__xlsx_add_cell(struct xlsx_writer *w, enum xlsx_form form, sdb_slice text)
{
    double serial = 0;

    if (form == XLSX_TEXT || !text.size) return add_text_cell(w, XLSX_TEXT, text);
    w->scratch.buffer.size = 0;
    if (form == XLSX_NUMBER ? !fits_number_cell(w, text) : !find_serial(w, form, text, &serial))
        return add_text_cell(w, form, text);
    open_written_cell(w, form, text.size);
    write_text(&w->xml, "><v>");
    if (form == XLSX_NUMBER)
        sdb__write_bytes(&w->xml, text.data, text.size);
    else
        sdb__write_real(&w->xml, serial);
    write_text(&w->xml, "</v></c>");
    return SDB_OK;
}

sdb_status sdb__xlsx_writer_finish(struct xlsx_writer *w)
{
    assert(w->row && w->column == w->column_count);
    write_text(&w->xml, "</row></sheetData></worksheet>");
    TRY(compress_sheet_xml(w));
    sdb__write_format(&w->xml, XLSX_PROLOG "<worksheet" XLSX_NAMESPACE "><dimension ref=\"A1:%s\"/>"
                      "<sheetViews><sheetView workbookViewId=\"0\"><pane ySplit=\"1\" "
                      "topLeftCell=\"A2\" activePane=\"bottomLeft\" state=\"frozen\"/></sheetView>"
                      "</sheetViews><cols>", sdb__xlsx_cell_name(w->row, w->column_count).text);
    for (unsigned i = 1; i <= w->column_count; i++)
        sdb__write_format(&w->xml, "<col min=\"%u\" max=\"%u\" width=\"%d\" customWidth=\"1\"/>", i,
                          i, w->widths[i - 1] + 2);
    write_text(&w->xml, "</cols><sheetData>");
    return w->xml.failed ? SDB_NOMEM : sdb__xlsx_write_archive(w);
}
