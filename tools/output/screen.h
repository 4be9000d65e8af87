/* SPDX-License-Identifier: Apache-2.0 */
/* screen.h: the size of a terminal, and how text appears on it. */
#ifndef SDB_TOOLS_SCREEN_H
#define SDB_TOOLS_SCREEN_H

#include <stdbool.h>
#include <stddef.h>

#define COLOR_RESET "\033[0m"
#define COLOR_BOLD "\033[1m"
#define COLOR_GRAY "\033[90m"

struct screen {
    size_t width, height; /* at least 12 columns and 2 rows */
    bool has_cursor;      /* it understands ANSI sequences */
    bool has_color;
};

/* A terminal that reports no size has 80 columns and 24 rows. */
struct screen screen_of(int fd);

/* One character in a form that is safe to print. */
struct glyph {
    char text[8];
    size_t width; /* in columns, at most 6 */
    size_t size;  /* of the source, in bytes */
};

/* The first character of a text that is not empty. Controls and invalid bytes are escaped. */
struct glyph screen_glyph(const char *text, size_t size);
size_t screen_text_width(const char *text, size_t size);

#endif
