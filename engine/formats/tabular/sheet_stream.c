/* SPDX-License-Identifier: Apache-2.0 */
/* sheet_stream.c: presents a sheet of a workbook as CSV, so that every form of import reads it. */
#include "engine/formats/tabular/byte_stream.h"
#include "engine/formats/xlsx/xlsx.h"

static sdb_status append_sheet_text(void *stream, const void *text, size_t size)
{
    return sdb__stream_append(stream, text, size);
}

static sdb_status poll_sheet(void *stream)
{
    return sdb__stream_poll(stream);
}

/* A ZIP archive is read from its end, which a pipe or a compressed file does not allow. */
static sdb_status copy_archive(struct byte_stream *from, const void *head, size_t size,
                               struct byte_stream *to)
{
    uint8_t block[16 << 10];

    TRY(sdb__stream_open_temporary(to, from->options));
    for (; size; head = block) {
        if (to->size > UINT32_MAX)
            return IMPORT_FAIL(from->options, SDB_LIMIT, "the workbook is larger than 4 GiB");
        TRY(sdb__stream_append(to, head, size));
        TRY(sdb__stream_read(from, block, sizeof block, &size));
    }
    return SDB_OK;
}

static sdb_status report_empty_cells(const sdb_import_options *o, const struct xlsx_report *report)
{
    const struct xlsx_tally errors = report->errors, formulas = report->uncomputed;

    if (formulas.count && !(o->flags & SDB_IMPORT_KEEP_GOING))
        return IMPORT_FAIL(o, SDB_INVALID, "row %llu has a formula without a saved result; open "
                           "and save the workbook in a spreadsheet, or use %s to read such cells "
                           "as empty", (unsigned long long)formulas.first_row,
                           OPTION(o, "keep-going", NULL));
    if (formulas.count)
        IMPORT_WARN(o, "read %llu cell%s with a formula but no saved result as empty, first in "
                    "row %llu", (unsigned long long)formulas.count, plural(formulas.count),
                    (unsigned long long)formulas.first_row);
    if (errors.count)
        IMPORT_DESCRIBE(o, "read %llu cell%s with an error such as #N/A as empty, first in row "
                        "%llu", (unsigned long long)errors.count, plural(errors.count),
                        (unsigned long long)errors.first_row);
    return SDB_OK;
}

static sdb_status convert_sheet(const struct byte_stream *archive, struct byte_stream *text)
{
    const sdb_import_options *o = archive->options;
    const struct xlsx_request request = {
        .fd = archive->fd, .size = archive->size, .sheet = o->sheet, .skip = o->skip,
        .skip_footer = o->skip_footer, .allocator = o->allocator, .write = append_sheet_text,
        .poll = poll_sheet, .context = text, .range = o->range};
    struct xlsx_report report;
    sdb_status status;

    TRY(sdb__stream_open_temporary(text, o));
    status = sdb__xlsx_convert(&request, &report);
    if (status == SDB_INVALID || status == SDB_LIMIT) return sdb__status_add(status, "%s", o->name);
    TRY(status);
    if (report.sheet_count > 1 && !o->sheet)
        IMPORT_DESCRIBE(o, "reading only sheet %s of %s (%s)", report.sheet, report.sheet_list,
                        OPTION(o, "sheet", "SHEET"));
    return report_empty_cells(o, &report);
}

sdb_status sdb__stream_enter_sheet(struct byte_stream *s, const void *head, size_t size)
{
    struct byte_stream archive = {0}, text = {0};
    sdb_status status = copy_archive(s, head, size, &archive);

    if (status == SDB_OK) status = convert_sheet(&archive, &text);
    sdb__stream_done(&archive);
    text.is_pipe = s->is_pipe;
    text.is_sheet = true;
    sdb__stream_done(status == SDB_OK ? s : &text);
    if (status == SDB_OK) *s = text;
    return status;
}
