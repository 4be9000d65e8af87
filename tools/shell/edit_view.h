/* SPDX-License-Identifier: Apache-2.0 */
/* edit_view.h: draws the text that is being edited, with prompts and colors. It does no I/O. */
#ifndef SDB_TOOLS_EDIT_VIEW_H
#define SDB_TOOLS_EDIT_VIEW_H

#include "tools/common/bytebuf.h"
#include "tools/output/screen.h"

#define CONTINUATION_PROMPT "...> "

struct edit_view {
    struct screen screen;
    const char *prompt; /* ASCII, and narrower than any screen */
    struct bytebuf text;
    size_t cursor;     /* an offset in `text` */
    size_t top;        /* the first visible row of a text that is taller than the screen */
    size_t cursor_row; /* where the last drawing left the cursor, counted from `top` */
    bool is_drawn;
};

/* Appends the sequences that replace the last drawing. */
void edit_view_draw(struct edit_view *view, struct bytebuf *out);
/* The same for all rows, with the cursor at the end. The next drawing is a new one. */
void edit_view_finish(struct edit_view *view, struct bytebuf *out);
/* Takes a new size, to which the terminal has rewrapped the last drawing. */
void edit_view_resize(struct edit_view *view, struct screen screen);

#endif
