/* SPDX-License-Identifier: Apache-2.0 */
/*
 * edit_view.c: layout and highlighting of the input (edit_view.h).
 *
 * One pass finds the cursor, and a second draws the rows around it. Long lines are left to the
 * terminal's own wrapping, so they can be copied as one line.
 */
#include "tools/shell/edit_view.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "tools/shell/lexeme.h"

enum { EDIT_TAB_WIDTH = 4 };

struct pen {
    const struct edit_view *view;
    struct bytebuf *out;
    size_t first_row, end_row; /* only these are drawn */
    size_t row, column, cursor_row, cursor_column;
    int color, drawn_color; /* SGR parameters */
};

static int lexeme_color(struct lexeme lexeme, const struct bytebuf *text)
{
    enum { PLAIN = 0, GREEN = 32, YELLOW = 33, MAGENTA = 35, CYAN = 36, GRAY = 90 };

    if (*text->data == '.' && !memchr(text->data, '\n', text->size < 256 ? text->size : 256))
        return lexeme.text <= text->data + 1 ? GREEN : PLAIN;
    switch (lexeme.kind) {
    case LEXEME_KEYWORD: return GREEN;
    case LEXEME_STRING: return YELLOW;
    case LEXEME_NUMBER: return MAGENTA;
    case LEXEME_COMMENT: return GRAY;
    case LEXEME_NAME: return lexeme.text[lexeme.size] == '(' ? CYAN : PLAIN;
    default: return PLAIN;
    }
}

static void pen_emit(struct pen *pen, const char *text)
{
    if (pen->row < pen->first_row || pen->row >= pen->end_row) return;
    if (pen->color != pen->drawn_color) bytebuf_add_format(pen->out, "\033[%dm", pen->color);
    pen->drawn_color = pen->color;
    bytebuf_add_text(pen->out, text);
}

static void pen_put(struct pen *pen, const char *text, size_t width, bool has_cursor)
{
    if (pen->column + width > pen->view->screen.width) {
        for (; pen->column < pen->view->screen.width; pen->column++) pen_emit(pen, " ");
        pen->row++;
        pen->column = 0;
    }
    if (has_cursor) {
        pen->cursor_row = pen->row;
        pen->cursor_column = pen->column;
    }
    pen_emit(pen, text);
    pen->column += width;
}

/* After a full row, the cursor needs a place on the next one. */
static void pen_end_line(struct pen *pen, bool has_cursor)
{
    pen->color = 0;
    pen_put(pen, pen->column == pen->view->screen.width ? " \b" : "", 1, has_cursor);
}

/* Returns the size of the character. */
static size_t pen_put_character(struct pen *pen, size_t at)
{
    const struct bytebuf *text = &pen->view->text;
    const struct glyph glyph = screen_glyph(text->data + at, text->size - at);
    const bool has_cursor = at == pen->view->cursor;

    if (text->data[at] == '\n') {
        pen_end_line(pen, has_cursor);
        if (pen->row + 1 < pen->end_row) pen_emit(pen, "\r\n");
        pen->row++;
        pen->column = 0;
        pen_put(pen, CONTINUATION_PROMPT, strlen(CONTINUATION_PROMPT), false);
    } else if (text->data[at] == '\t') {
        for (int i = 0; i < EDIT_TAB_WIDTH; i++) pen_put(pen, " ", 1, has_cursor && !i);
    } else {
        pen_put(pen, glyph.text, glyph.width, has_cursor);
    }
    return glyph.size;
}

static struct pen draw_rows(const struct edit_view *view, size_t first_row, size_t end_row,
                            struct bytebuf *out)
{
    struct pen pen = {.view = view, .out = out, .first_row = first_row, .end_row = end_row};
    const struct bytebuf *text = &view->text;

    assert(view->cursor <= text->size);
    pen_put(&pen, view->prompt, strlen(view->prompt), false);
    for (size_t at = 0; at < text->size;) {
        const struct lexeme lexeme = lexeme_read(text->data + at, text->size - at);
        const int color = view->screen.has_color ? lexeme_color(lexeme, text) : 0;

        for (const size_t end = at + lexeme.size; at < end;) {
            pen.color = color;
            at += pen_put_character(&pen, at);
        }
    }
    pen_end_line(&pen, view->cursor == text->size);
    if (pen.drawn_color) bytebuf_add_text(out, COLOR_RESET);
    return pen;
}

/* Erasing from the top left corner would make tmux copy the screen to its scrollback. */
static void erase_drawing(const struct edit_view *view, struct bytebuf *out)
{
    if (view->cursor_row) bytebuf_add_format(out, "\033[%zuA", view->cursor_row);
    if (view->is_drawn) bytebuf_add_text(out, "\r \033[J\r");
}

void edit_view_draw(struct edit_view *view, struct bytebuf *out)
{
    const struct pen all = draw_rows(view, 0, 0, NULL);
    const size_t rows = all.row < view->screen.height ? all.row + 1 : view->screen.height;

    if (view->top + rows > all.row + 1) view->top = all.row + 1 - rows;
    if (view->top > all.cursor_row) view->top = all.cursor_row;
    if (view->top + rows <= all.cursor_row) view->top = all.cursor_row + 1 - rows;
    erase_drawing(view, out);
    (void)draw_rows(view, view->top, view->top + rows, out);
    view->is_drawn = true;
    view->cursor_row = all.cursor_row - view->top;
    if (view->cursor == view->text.size) return;
    if (view->cursor_row + 1 < rows)
        bytebuf_add_format(out, "\033[%zuA", rows - 1 - view->cursor_row);
    bytebuf_add_byte(out, '\r');
    if (all.cursor_column) bytebuf_add_format(out, "\033[%zuC", all.cursor_column);
}

void edit_view_finish(struct edit_view *view, struct bytebuf *out)
{
    erase_drawing(view, out);
    (void)draw_rows(view, 0, SIZE_MAX, out);
    view->top = view->cursor_row = 0;
    view->is_drawn = false;
}

void edit_view_resize(struct edit_view *view, struct screen screen)
{
    view->screen = screen;
    if (view->is_drawn) view->cursor_row = draw_rows(view, 0, 0, NULL).cursor_row;
}
