/* SPDX-License-Identifier: Apache-2.0 */
/* reader_report.c: the notices that describe a whole file. */
#include <stdio.h>

#include "engine/formats/tabular/row_reader.h"

enum { UNNAMED_SHOWN = 10 };

static const char *line_end_name(const sdb_reader *r)
{
    const struct sdb_input *in = &r->input;
    const char line_end = r->layout.dialect.line_end;
    const char *end = in->data + in->end;

    if (line_end && line_end != '\n') return line_end == '\r' ? "CR" : "custom";
    for (const char *at = in->data; at < end; at++) {
        if (*at == '\n') return at > in->data && at[-1] == '\r' ? "CR LF" : "LF";
        if (*at == '\r' && !line_end && (at + 1 == end || at[1] != '\n')) return "CR";
    }
    return "no";
}

void sdb__report_layout(const sdb_reader *r)
{
    static const char *const codecs[] = {"", "", ", gzip", ", zstd"};
    const struct sdb_input *in = &r->input;
    const struct file_layout *layout = &r->layout;
    char encoding[64], header[48] = "no header";

    (void)snprintf(encoding, sizeof encoding, "%.40s%s%s", decoder_name(&in->decoder),
                   in->decoder.has_bom ? " with BOM" : "", codecs[in->stream.codec]);
    if (layout->format == SDB_IMPORT_JSON) {
        sdb__import_notify(&in->options, SDB_NOTICE_DETECTED, "%s, %s",
                           layout->is_geojson ? "GeoJSON"
                           : layout->is_array ? "JSON array" : "JSON Lines", encoding);
        return;
    }
    if (layout->has_header)
        (void)snprintf(header, sizeof header, "header on line %llu",
                       (unsigned long long)layout->header_line);
    if (in->stream.is_sheet) {
        sdb__import_notify(&in->options, SDB_NOTICE_DETECTED, "xlsx, %s", header);
        return;
    }
    IMPORT_DESCRIBE(&in->options, "CSV, separator %s%s%s, %s, %s line ends, %s",
                    SEPARATOR(layout->dialect.separator), layout->trims ? " with spaces" : "",
                    layout->dialect.escape ? ", escaped quotes" : "", header, line_end_name(r),
                    encoding);
}

static void report_columns(const sdb_reader *r)
{
    enum { LIST_BYTES = 240 };
    const sdb_import_options *o = reader_options(r);
    char list[LIST_BYTES + 2 * sizeof(struct phrase)] = "";
    unsigned listed = 0, unnamed = 0;
    size_t size = 0;

    for (unsigned i = 0; i < r->column_count; i++) {
        const struct reader_column *c = &r->columns[i];
        const struct phrase name = sdb__import_excerpt(c->name, strlen(c->name));

        if (c->is_optional && r->layout.has_header && !c->format.is_dropped &&
            unnamed++ < UNNAMED_SHOWN)
            IMPORT_DESCRIBE(o, "column %u has no name; named it %s", i + 1, name.text);
        if (c->format.is_dropped || size >= LIST_BYTES) continue;
        size += (size_t)snprintf(list + size, sizeof list - size, "%s%.*s %.80s",
                                 listed ? ", " : "", (int)strlen(name.text) - 2, name.text + 1,
                                 c->format.is_empty ? "(empty)" : reader_column_type_name(c));
        listed++;
    }
    if (listed < r->shown_count)
        (void)snprintf(list + size, sizeof list - size, " and %u more", r->shown_count - listed);
    if (r->shown_count < r->column_count)
        sdb__import_notify(o, SDB_NOTICE_DETECTED, "dropped %u empty column%s without a name",
                           r->column_count - r->shown_count,
                           plural(r->column_count - r->shown_count));
    if (listed) sdb__import_notify(o, SDB_NOTICE_DETECTED, "columns: %s", list);
}

/* An API response is often one object that wraps the array of rows. */
static void suggest_records(const sdb_reader *r)
{
    if (r->layout.format != SDB_IMPORT_JSON || r->layout.is_array || r->pass.rows != 1) return;
    for (const struct reader_column *c = r->columns; c < r->columns + r->column_count; c++) {
        struct phrase name = sdb__import_excerpt(c->name, strlen(c->name));

        if (c->format.type != SDB_READER_JSON ||
            c->profile.firsts[CLASS_NESTED].quoted.text[1] != '[')
            continue;
        name.text[0] = name.text[strlen(name.text) - 1] = '\'';
        IMPORT_DESCRIBE(reader_options(r), "the file is one object, so it gives one row; to read "
                        "the array in it, use %s", OPTION(reader_options(r), "records", name.text));
        return;
    }
}

static void report_tally(const sdb_reader *r, sdb_import_notice kind, struct tally tally,
                         const char *verb, const char *noun, const char *option)
{
    if (!tally.count) return;
    sdb__import_notify(reader_options(r), kind, "%s %llu %s%s, %s line %llu (%s)", verb,
                       (unsigned long long)tally.count, noun, plural(tally.count),
                       tally.count == 1 ? "on" : "first on", (unsigned long long)tally.first_line,
                       OPTION(reader_options(r), option, NULL));
}

void sdb__report_rows(const sdb_reader *r)
{
    const struct pass *pass = &r->pass;

    report_tally(r, SDB_NOTICE_DETECTED, pass->empty_rows, "skipped", "empty row",
                 "keep-empty-rows");
    report_tally(r, SDB_NOTICE_DETECTED, pass->guards,
                 "removed the apostrophe that guards a formula from", "cell", "raw");
    report_tally(r, SDB_NOTICE_WARNING, pass->padded_rows, "added NULLs to", "short row",
                 "pad-rows");
}

void sdb__report_pass(const sdb_reader *r)
{
    sdb__report_rows(r);
    if (r->files)
        sdb__import_notify(reader_options(r), SDB_NOTICE_DETECTED, "%zu file%s", r->pass.file,
                           plural(r->pass.file));
    if (r->phase == PHASE_TEXT || !r->column_count) return;
    suggest_records(r);
    report_columns(r);
}
