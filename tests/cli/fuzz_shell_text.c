/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_shell_text.c: any text as a file: URI, a CSV cell, a Markdown cell and edited input. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/escape.h"
#include "tools/shell/edit_view.h"
#include "tools/shell/file_uri.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_uri(const uint8_t *data, size_t size)
{
    struct bytebuf uri = {0}, path = {0};
    unsigned flags = 0;

    bytebuf_add_text(&uri, "file:");
    bytebuf_add(&uri, data, size);
    if (!file_uri_parse(uri.data, &path, &flags) && (!path.size || strlen(path.data) != path.size))
        abort();
    bytebuf_done(&uri);
    bytebuf_done(&path);
}

/* A guarded row differs from the original only by an apostrophe in each cell that needs one. */
static void guard_cells(const uint8_t *data, size_t size)
{
    struct bytebuf row = {0};
    size_t before;

    bytebuf_add_quoted(&row, data, size, '"');
    bytebuf_add_text(&row, ",x,=y\n");
    before = row.size;
    escape_guard_row(&row, 0, ',');
    if (strcmp(row.data + row.size - 7, ",x,'=y\n") != 0) abort();
    if (formula_needs_guard(data, size) && (row.size != before + 2 || row.data[1] != '\'')) abort();
    bytebuf_done(&row);
}

/* The cell has no line end, and an odd number of backslashes precedes each bar. */
static void escape_cell(const uint8_t *data, size_t size)
{
    struct bytebuf cell = {0};
    size_t backslashes = 0;

    escape_markdown(&cell, (const char *)data, size);
    for (size_t i = 0; i < cell.size; i++) {
        if (cell.data[i] == '\n' || (cell.data[i] == '|' && backslashes % 2 == 0)) abort();
        backslashes = cell.data[i] == '\\' ? backslashes + 1 : 0;
    }
    bytebuf_done(&cell);
}

/* A first drawing without color has no escape sequence, and the cursor stays on the screen. */
static void draw_input(const uint8_t *data, size_t size)
{
    struct edit_view view = {.screen = {.width = 12 + size % 9, .height = 3}, .prompt = "sdb> "};
    struct bytebuf out = {0};

    bytebuf_add(&view.text, data, size);
    edit_view_finish(&view, &out);
    if (strpbrk(out.data, "\033\a\016\177")) abort();
    view.screen.has_color = true;
    for (size_t part = 1; part <= 3; part++) {
        view.cursor = size / part;
        edit_view_draw(&view, &out);
        if (view.cursor_row >= view.screen.height) abort();
    }
    bytebuf_done(&view.text);
    bytebuf_done(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    parse_uri(data, size);
    guard_cells(data, size);
    escape_cell(data, size);
    draw_input(data, size);
    return 0;
}
