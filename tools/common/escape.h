/* SPDX-License-Identifier: Apache-2.0 */
/* escape.h: keeps users' text from acting as commands in a terminal, spreadsheet or document. */
#ifndef SDB_TOOLS_ESCAPE_H
#define SDB_TOOLS_ESCAPE_H

#include <stdio.h>

#include "engine/text/formula_guard.h"
#include "tools/common/bytebuf.h"

/*
 * Writes text to `out`, unchanged unless that is a terminal. There, control characters other than
 * tab and line ends appear as ^[ or \x9b. Returns false if the write failed.
 */
bool escape_write(FILE *out, const void *text, size_t size);
/* The same for a stream that is known to reach a terminal, as that of a pager does. */
bool escape_write_visible(FILE *out, const void *text, size_t size);

/* Guards the cells of the CSV row that starts at row->data[from] and extends to the end. */
void escape_guard_row(struct bytebuf *row, size_t from, char separator);

/* Appends the text of a Markdown table cell, on one line and without markup or raw HTML. */
void escape_markdown(struct bytebuf *out, const char *text, size_t size);

#endif
