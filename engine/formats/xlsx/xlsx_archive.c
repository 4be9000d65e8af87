/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_archive.c: packs a written sheet and the fixed parts of a workbook with libzip. */
#include <zstd.h>

#include "engine/formats/xlsx/xlsx_package.h"
#include "engine/formats/xlsx/xlsx_writer.h"
#include "engine/formats/xlsx/zip_library.h"

#ifdef HAVE_ZIP

#define LINK_TYPES XLSX_SCHEMAS "officeDocument/2006/relationships"
#define LINKS XLSX_PROLOG "<Relationships xmlns=\"" XLSX_SCHEMAS "package/2006/relationships\">"
#define LINK(id, type, target)                                                                     \
    "<Relationship Id=\"" id "\" Type=\"" LINK_TYPES "/" type "\" Target=\"" target "\"/>"
#define PART_TYPE(name, type)                                                                      \
    "<Override PartName=\"/xl/" name "\" ContentType=\"application/"                               \
    "vnd.openxmlformats-officedocument.spreadsheetml." type "+xml\"/>"
#define CELL_STYLE(format, font)                                                                   \
    "<xf numFmtId=\"" #format "\" fontId=\"" #font "\" fillId=\"0\" borderId=\"0\" xfId=\"0\" "    \
    "applyNumberFormat=\"1\" applyFont=\"1\"/>"
#define FONT_FACE "<sz val=\"11\"/><name val=\"Calibri\"/>"
#define SHEET_PART "worksheets/sheet1.xml"

static const struct {
    const char *name, *xml;
} fixed_parts[] = {
    {"[Content_Types].xml",
     XLSX_PROLOG "<Types xmlns=\"" XLSX_SCHEMAS "package/2006/content-types\">"
     "<Default Extension=\"rels\" "
     "ContentType=\"application/vnd.openxmlformats-package.relationships+xml\"/>"
     "<Default Extension=\"xml\" ContentType=\"application/xml\"/>"
     PART_TYPE("workbook.xml", "sheet.main") PART_TYPE(SHEET_PART, "worksheet")
     PART_TYPE("styles.xml", "styles") "</Types>"},
    {"_rels/.rels", LINKS LINK("rId1", "officeDocument", "xl/workbook.xml") "</Relationships>"},
    {"xl/_rels/workbook.xml.rels",
     LINKS LINK("rId1", "worksheet", SHEET_PART) LINK("rId2", "styles", "styles.xml")
     "</Relationships>"},
    {"xl/workbook.xml",
     XLSX_PROLOG "<workbook" XLSX_NAMESPACE " xmlns:r=\"" LINK_TYPES "\">"
     "<fileVersion appName=\"" XLSX_APP_NAME "\"/><workbookPr date1904=\"0\"/>"
     "<bookViews><workbookView/></bookViews>"
     "<sheets><sheet name=\"Sheet1\" sheetId=\"1\" r:id=\"rId1\"/></sheets></workbook>"},
    {"xl/styles.xml",
     XLSX_PROLOG "<styleSheet" XLSX_NAMESPACE "><numFmts count=\"2\">"
     "<numFmt numFmtId=\"164\" formatCode=\"yyyy\\-mm\\-dd\"/>"
     "<numFmt numFmtId=\"165\" formatCode=\"yyyy\\-mm\\-dd\\ hh:mm:ss\"/></numFmts>"
     "<fonts count=\"2\"><font>" FONT_FACE "</font><font><b/>" FONT_FACE "</font></fonts>"
     "<fills count=\"2\"><fill><patternFill patternType=\"none\"/></fill>"
     "<fill><patternFill patternType=\"gray125\"/></fill></fills>"
     "<borders count=\"1\"><border><left/><right/><top/><bottom/><diagonal/></border></borders>"
     "<cellStyleXfs count=\"1\"><xf numFmtId=\"0\" fontId=\"0\" fillId=\"0\" borderId=\"0\"/>"
     "</cellStyleXfs><cellXfs count=\"6\">" CELL_STYLE(0, 0) CELL_STYLE(164, 0) CELL_STYLE(21, 0)
     CELL_STYLE(165, 0) CELL_STYLE(49, 0) CELL_STYLE(49, 1) "</cellXfs><cellStyles count=\"1\">"
     "<cellStyle name=\"Normal\" xfId=\"0\" builtinId=\"0\"/></cellStyles></styleSheet>"}};

/* libzip reads the sheet once, while it closes the archive. */
struct sheet_source {
    struct xlsx_writer *writer;
    ZSTD_DCtx *zstd;
    ZSTD_inBuffer frames;
    uint64_t at, size;
    sdb_status status;
};

static zip_int64_t read_sheet_source(struct sheet_source *s, void *to, size_t room)
{
    const struct buffer *head = &s->writer->xml.buffer;
    ZSTD_outBuffer out = {to, room, 0};

    s->status = s->writer->poll(s->writer->context);
    if (s->at < head->size) {
        out.pos = head->size - s->at < room ? head->size - s->at : room;
        memcpy(to, head->data + s->at, out.pos);
    }
    while (s->status == SDB_OK && out.pos < room && s->at + out.pos < s->size)
        if (ZSTD_isError(ZSTD_decompressStream(s->zstd, &out, &s->frames))) s->status = SDB_NOMEM;
    s->at += out.pos;
    return s->status == SDB_OK ? (zip_int64_t)out.pos : -1;
}

static zip_int64_t serve_sheet(void *context, void *data, zip_uint64_t size, zip_source_cmd_t what)
{
    static const int error[2] = {ZIP_ER_READ, 0};
    struct sheet_source *s = context;

    if (what == ZIP_SOURCE_SUPPORTS) return ZIP_SOURCE_SUPPORTS_READABLE;
    if (what == ZIP_SOURCE_READ) return read_sheet_source(s, data, size);
    if (what == ZIP_SOURCE_ERROR) {
        memcpy(data, error, sizeof error);
        return sizeof error;
    }
    if (what == ZIP_SOURCE_STAT) {
        zip_stat_t *facts = data;

        sdb__zip()->zip_stat_init(facts);
        facts->size = s->size;
        facts->valid |= ZIP_STAT_SIZE;
        return sizeof *facts;
    }
    return 0;
}

/* Takes the source, which may be NULL. libzip's default level, 9, is slow on XML. */
static bool add_archive_part(zip_t *archive, const char *name, zip_source_t *source)
{
    enum { DEFLATE_LEVEL = 3 };
    const struct zip_functions *zip = sdb__zip();
    const zip_int64_t index = source ? zip->zip_file_add(archive, name, source, 0) : -1;

    if (index < 0) zip->zip_source_free(source);
    return index >= 0 && zip->zip_set_file_compression(archive, (zip_uint64_t)index,
                                                       ZIP_CM_DEFLATE, DEFLATE_LEVEL) == 0;
}

static sdb_status pack_workbook(zip_source_t *file, struct sheet_source *sheet)
{
    const struct zip_functions *zip = sdb__zip();
    zip_t *archive = zip->zip_open_from_source(file, ZIP_TRUNCATE, NULL);
    bool is_ok = true;

    if (!archive) return SDB_NOMEM;
    zip->zip_source_keep(file);
    for (size_t i = 0; is_ok && i < sizeof fixed_parts / sizeof *fixed_parts; i++) {
        const char *xml = fixed_parts[i].xml;

        is_ok = add_archive_part(archive, fixed_parts[i].name,
                                 zip->zip_source_buffer_create(xml, strlen(xml), 0, NULL));
    }
    is_ok = is_ok && add_archive_part(archive, "xl/" SHEET_PART,
                                      zip->zip_source_function_create(serve_sheet, sheet, NULL));
    if (is_ok && zip->zip_close(archive) == 0) return SDB_OK;
    if (sheet->status == SDB_OK)
        sheet->status = FAIL(SDB_IO, "cannot pack the workbook: %s", zip->zip_strerror(archive));
    zip->zip_discard(archive);
    return sheet->status;
}

static sdb_status deliver_workbook(zip_source_t *file, const struct sheet_source *sheet)
{
    const struct zip_functions *zip = sdb__zip();
    uint8_t block[16 << 10];
    zip_int64_t size = -1;
    zip_stat_t facts;

    if (zip->zip_source_stat(file, &facts) == 0 && zip->zip_source_open(file) == 0) {
        TRY(sdb__xlsx_check_expansion(facts.size, sheet->size, true)); /* as an import would */
        while ((size = zip->zip_source_read(file, block, sizeof block)) > 0)
            TRY(sheet->writer->write(sheet->writer->context, block, (size_t)size));
    }
    return size < 0 ? FAIL(SDB_IO, "cannot read the packed workbook") : SDB_OK;
}

sdb_status sdb__xlsx_write_archive(struct xlsx_writer *w)
{
    struct sheet_source sheet = {w, ZSTD_createDCtx(), {w->frames.data, w->frames.size, 0},
                                 .size = w->xml.buffer.size + w->frames_xml_size};
    zip_source_t *file = sdb__zip()->zip_source_buffer_create(NULL, 0, 0, NULL);
    sdb_status status = file && sheet.zstd ? pack_workbook(file, &sheet) : SDB_NOMEM;

    if (status == SDB_OK) status = deliver_workbook(file, &sheet);
    sdb__zip()->zip_source_free(file);
    (void)ZSTD_freeDCtx(sheet.zstd);
    return status;
}

#else

sdb_status sdb__xlsx_write_archive(struct xlsx_writer *w)
{
    (void)w;
    return sdb__zip_load("writing xlsx");
}

#endif
