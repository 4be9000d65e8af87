/* SPDX-License-Identifier: Apache-2.0 */
/* sheet_output.c: writes a result to its file, terminal or pager. */
#include <errno.h>
#include <string.h>

#include "tools/common/escape.h"
#include "tools/common/tool.h"
#include "tools/output/sheet.h"

enum { SCREEN_CHUNK_BYTES = 1024 }; /* written between two checks for Ctrl-C */

static bool write_to_screen(FILE *out, const char *text, size_t size)
{
    while (size && !tool_interrupted()) {
        size_t chunk = size < SCREEN_CHUNK_BYTES ? size : SCREEN_CHUNK_BYTES;

        /* Neither a character nor CR LF is split. */
        for (int i = 0; i < 3 && chunk < size; i++)
            chunk += (text[chunk] & 0xc0) == 0x80 || text[chunk] == '\n';
        if (!escape_write_visible(out, text, chunk)) return false;
        text += chunk;
        size -= chunk;
    }
    return !size;
}

static bool write_to_pager(struct sheet *sheet, const char *text, size_t size)
{
    if (!sheet->pager) {
        tool_flush_output();
        sheet->pager = sheet->style->start_program(sheet->style->pager, "w");
    }
    if (!sheet->pager) {
        tool_note("sdb: cannot start the pager: %s", strerror(errno));
        return false;
    }
    if (!sheet->pager_has_quit && !write_to_screen(sheet->pager, text, size))
        sheet->pager_has_quit = true;
    return true;
}

bool sheet_write(struct sheet *sheet, const char *text, size_t size)
{
    if (!size) return true;
    if (sheet->is_on_screen && *sheet->style->pager && !sheet->takes_messages)
        return write_to_pager(sheet, text, size);
    if (sheet->is_on_screen ? write_to_screen(sheet->out, text, size)
                            : fwrite(text, 1, size, sheet->out) == size)
        return true;
    if (!sheet->is_on_screen || !tool_interrupted()) tool_output_failed();
    return false;
}

bool sheet_flush_messages(struct sheet *sheet)
{
    if (!sheet->takes_messages) return true;
    if (fflush(sheet->out) != 0) tool_output_failed();
    if (ferror(sheet->out) || sheet->text.failed) return false;
    sheet->flushed_rows = sheet->rows - sheet->held_rows;
    return true;
}

bool sheet_close_output(struct sheet *sheet)
{
    if (sheet->pager) (void)fflush(sheet->pager); /* it may quit before it has read everything */
    if (sheet->pager && pclose(sheet->pager) != 0 && !tool_interrupted()) {
        tool_note("sdb: the pager '%s' failed; choose another, or use .pager off",
                  sheet->style->pager);
        return false;
    }
    if (sheet->is_on_screen && tool_interrupted()) {
        clearerr(sheet->out); /* the signal may have cut a write short */
        (void)fputc('\n', sheet->out);
    }
    return !ferror(sheet->out);
}
