/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_workbook.c: follows the package's relationships to the sheet, its styles and its strings. */
#include "engine/formats/xlsx/xlsx_workbook.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/value/value.h"

enum { FORMAT_IDS = 1 << 16, SHARED_STRING_BYTES_MAX = 1 << 30 };

struct workbook_load {
    struct xlsx_workbook *book;
    struct xlsx_report *report;
    const char *main_part, *styles_part, *strings_part;
    const char *sheet_id;
    int sheet_rank;     /* how well that sheet matches the request */
    size_t folder_size; /* of the start of main_part that relative targets follow */
    uint8_t *format_forms;
    bool is_in_formats, is_in_cell_styles, is_in_phonetics;
};

uint64_t sdb__xlsx_index(const char *text)
{
    const size_t digits = strspn(text, "0123456789");

    return digits && digits <= 9 && !text[digits] ? strtoul(text, NULL, 10) : UINT64_MAX;
}

/* ---- relationships ------------------------------------------------------------------------ */

/* Resolves "." and ".." in place, as in RFC 3986, 5.2.4, and drops a leading slash. */
static void normalize_part_name(char *name)
{
    size_t used = 0;

    for (const char *at = name; *at;) {
        const size_t size = strcspn(at, "/\\");

        if (size == 2 && memcmp(at, "..", 2) == 0) {
            while (used && name[--used] != '/') continue;
        } else if (size > 1 || (size && *at != '.')) {
            if (used) name[used++] = '/';
            memmove(name + used, at, size);
            used += size;
        }
        at += size + (at[size] != '\0');
    }
    name[used] = '\0';
}

static sdb_status keep_target(struct workbook_load *load, const char *target, const char **out)
{
    struct text_writer path = {.arena = &load->book->arena};

    if (*out) return SDB_OK;
    if (*target != '/' && *target != '\\' && load->folder_size)
        sdb__write_bytes(&path, load->main_part, load->folder_size);
    sdb__write_terminated(&path, target, strlen(target));
    if (path.failed) return SDB_NOMEM;
    normalize_part_name((char *)path.buffer.data);
    *out = (const char *)path.buffer.data;
    return SDB_OK;
}

static sdb_status on_relationship(void *context, const char *name, const char **attributes)
{
    struct workbook_load *load = context;
    const char *type = strrchr(sdb__xlsx_attribute(attributes, "Type"), '/');
    const char *target = sdb__xlsx_attribute(attributes, "Target");

    if (strcmp(name, "Relationship") != 0 || !type) return SDB_OK;
    if (strcmp(type, "/officeDocument") == 0) return keep_target(load, target, &load->main_part);
    if (strcmp(type, "/styles") == 0) return keep_target(load, target, &load->styles_part);
    if (strcmp(type, "/sharedStrings") == 0) return keep_target(load, target, &load->strings_part);
    if (strcmp(type, "/worksheet") == 0 && load->sheet_id &&
        strcmp(sdb__xlsx_attribute(attributes, "Id"), load->sheet_id) == 0)
        return keep_target(load, target, &load->book->sheet_part);
    return SDB_OK;
}

/* ---- sheets ------------------------------------------------------------------------------- */

static void append_sheet_name(char *list, size_t capacity, const char *name)
{
    const size_t used = strlen(list);

    if (used && list[used - 1] == '.') return;
    if (used + strlen(name) + sizeof ", \"\", ..." > capacity)
        (void)snprintf(list + used, capacity - used, "%s...", used ? ", " : "");
    else
        (void)snprintf(list + used, capacity - used, "%s\"%s\"", used ? ", " : "", name);
    for (char *at = list + used; *at; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f) *at = '?';
}

/* A name is preferred to a number, and a visible sheet to a hidden one. */
static int rank_sheet(const char *wanted, const char *name, const char *state, size_t number)
{
    if (!wanted) return !*state || strcmp(state, "visible") == 0 ? 2 : 1;
    return ascii_casecmp(name, wanted) == 0 ? 2 : sdb__xlsx_index(wanted) == number;
}

static sdb_status on_workbook_element(void *context, const char *element, const char **attributes)
{
    struct workbook_load *load = context;
    struct xlsx_report *report = load->report;
    const char *system = sdb__xlsx_attribute(attributes, "date1904");
    const char *name = sdb__xlsx_attribute(attributes, "name");
    const char *id = sdb__xlsx_attribute(attributes, "id");
    int rank;

    load->book->counts_from_1904 |= *system == '1' || *system == 't';
    load->book->is_export |= strcmp(sdb__xlsx_attribute(attributes, "appName"), XLSX_APP_NAME) == 0;
    if (strcmp(element, "sheet") != 0) return SDB_OK;
    append_sheet_name(report->sheet_list, sizeof report->sheet_list, name);
    rank = rank_sheet(load->book->package.request->sheet, name,
                      sdb__xlsx_attribute(attributes, "state"), ++report->sheet_count);
    if (rank <= load->sheet_rank) return SDB_OK;
    *report->sheet = '\0';
    append_sheet_name(report->sheet, sizeof report->sheet, name);
    load->sheet_rank = rank;
    load->sheet_id = sdb__string_keep(&load->book->arena, id, strlen(id));
    return load->sheet_id ? SDB_OK : SDB_NOMEM;
}

static sdb_status find_parts(struct workbook_load *load)
{
    static const struct xlsx_handler relationships = {.start = on_relationship};
    static const struct xlsx_handler workbook = {.start = on_workbook_element};
    struct xlsx_package *package = &load->book->package;
    const struct xlsx_report *report = load->report;
    const char *slash;
    char part[XLSX_PART_NAME_MAX];

    TRY(sdb__xlsx_parse(package, "_rels/.rels", &relationships, load));
    if (load->main_part && !strstr(load->main_part, ".bin"))
        TRY(sdb__xlsx_parse(package, load->main_part, &workbook, load));
    if (!load->main_part || !report->sheet_count)
        return FAIL(SDB_INVALID, "the file is an Office document, but not an xlsx workbook");
    if (!load->sheet_id)
        return FAIL(SDB_INVALID, "no such sheet; the workbook has %s", report->sheet_list);
    slash = strrchr(load->main_part, '/');
    load->folder_size = slash ? (size_t)(slash + 1 - load->main_part) : 0;
    (void)snprintf(part, sizeof part, "%.*s_rels/%s.rels", (int)load->folder_size, load->main_part,
                   load->main_part + load->folder_size);
    TRY(sdb__xlsx_parse(package, part, &relationships, load));
    if (load->book->sheet_part) return SDB_OK;
    return FAIL(SDB_INVALID, "sheet %s is not a worksheet; choose another sheet of %s",
                report->sheet, report->sheet_list);
}

/* ---- styles ------------------------------------------------------------------------------- */

static sdb_status on_style_start(void *context, const char *name, const char **attributes)
{
    struct workbook_load *load = context;
    const uint64_t id = sdb__xlsx_index(sdb__xlsx_attribute(attributes, "numFmtId"));

    load->book->lacks_styles = false;
    load->is_in_formats |= strcmp(name, "numFmts") == 0;
    load->is_in_cell_styles |= strcmp(name, "cellXfs") == 0;
    if (load->is_in_formats && strcmp(name, "numFmt") == 0) {
        if (id >= FORMAT_IDS) return sdb__xlsx_fail_damaged("a number format has an invalid id");
        load->format_forms[id] =
            (uint8_t)sdb__xlsx_custom_form(sdb__xlsx_attribute(attributes, "formatCode"));
    }
    if (load->is_in_cell_styles && strcmp(name, "xf") == 0)
        sdb__write_bytes(&load->book->forms, &load->format_forms[id < FORMAT_IDS ? id : 0], 1);
    return load->book->forms.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status on_style_end(void *context, const char *name, const char *text)
{
    struct workbook_load *load = context;

    (void)text;
    load->is_in_formats &= strcmp(name, "numFmts") != 0;
    load->is_in_cell_styles &= strcmp(name, "cellXfs") != 0;
    return SDB_OK;
}

static sdb_status read_styles(struct workbook_load *load)
{
    static const struct xlsx_handler styles = {on_style_start, on_style_end, .is_optional = true};
    enum { BUILTIN_FORMATS = 164 };

    load->format_forms = sdb__arena_alloc(&load->book->arena, FORMAT_IDS);
    if (!load->format_forms) return SDB_NOMEM;
    memset(load->format_forms, XLSX_NUMBER, FORMAT_IDS);
    for (unsigned id = 0; id < BUILTIN_FORMATS; id++)
        load->format_forms[id] = (uint8_t)sdb__xlsx_builtin_form(id);
    load->book->lacks_styles = true; /* until their first element */
    return sdb__xlsx_parse(&load->book->package, load->styles_part, &styles, load);
}

/* ---- shared strings ----------------------------------------------------------------------- */

static sdb_status on_string_start(void *context, const char *name, const char **attributes)
{
    (void)attributes;
    ((struct workbook_load *)context)->is_in_phonetics |= strcmp(name, "rPh") == 0;
    return SDB_OK;
}

/* A string consists of runs of text. Its phonetic hints are not part of it. */
static sdb_status on_string_end(void *context, const char *name, const char *text)
{
    struct workbook_load *load = context;
    struct xlsx_workbook *book = load->book;

    load->is_in_phonetics &= strcmp(name, "rPh") != 0;
    if (strcmp(name, "t") == 0 && !load->is_in_phonetics)
        sdb__xlsx_write_text(&book->strings, text);
    if (book->strings.failed) return SDB_NOMEM;
    if (book->strings.buffer.size + book->string_count * sizeof *book->string_ends >
        SHARED_STRING_BYTES_MAX)
        return FAIL(SDB_LIMIT, "the workbook has more than 1 GiB of distinct text");
    if (strcmp(name, "si") != 0) return SDB_OK;
    TRY(sdb__mem_reserve(book->arena.allocator, &book->string_ends, &book->string_capacity,
                         book->string_count + 1, sizeof *book->string_ends));
    book->string_ends[book->string_count++] = (uint32_t)book->strings.buffer.size;
    return SDB_OK;
}

/* ---- the workbook ------------------------------------------------------------------------- */

sdb_status sdb__xlsx_workbook_open(struct xlsx_workbook *book, const struct xlsx_request *request,
                                   struct xlsx_report *report)
{
    static const struct xlsx_handler strings = {on_string_start, on_string_end,
                                                .is_optional = true};
    struct workbook_load load = {.book = book, .report = report};

    *book = (struct xlsx_workbook){.package.request = request};
    book->arena.allocator = book->forms.allocator = book->strings.allocator = request->allocator;
    TRY(sdb__xlsx_open(&book->package));
    TRY(find_parts(&load));
    if (load.styles_part) TRY(read_styles(&load));
    if (!load.strings_part) return SDB_OK;
    return sdb__xlsx_parse(&book->package, load.strings_part, &strings, &load);
}

void sdb__xlsx_workbook_close(struct xlsx_workbook *book)
{
    sdb__xlsx_close(&book->package);
    sdb__mem_free(book->arena.allocator, book->string_ends);
    writer_done(&book->strings);
    writer_done(&book->forms);
    sdb__arena_done(&book->arena);
}
