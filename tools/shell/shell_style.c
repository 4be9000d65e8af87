/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_style.c: how the shell prints: .mode, .headers, .separator and the like, as SQLite's shell
 * has them. Facts about keys and the database follow the mode in the form that is most like it.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/platform/os.h"
#include "tools/shell/shell.h"

enum { DEFAULT_MAX_ROWS = 40 };

static const char *style_name(const struct sheet_style *style)
{
    return style->fits ? "fit" : sheet_mode_name(style->mode);
}

static enum render_mode facts_like(const struct sheet_style *style)
{
    if (style->mode == SHEET_JSON) return RENDER_JSON;
    if (style->mode == SHEET_CSV) return style->guards ? RENDER_GUARDED_CSV : RENDER_CSV;
    return sheet_is_grid(style->mode) ? RENDER_TABLE : RENDER_LINE;
}

void shell_style_begin(struct shell *shell, bool terminal)
{
    sheet_choose(&shell->style, SHEET_LIST);
    if (terminal) {
        sheet_choose(&shell->style, SHEET_COLUMN);
        (void)snprintf(shell->style.null, sizeof shell->style.null, "NULL");
    }
    shell->style.fits = terminal;
    shell->style.max_rows = DEFAULT_MAX_ROWS;
    shell->style.start_program = shell_program;
    shell->mode = facts_like(&shell->style);
}

int shell_mode_run(struct shell *shell, const struct args *args)
{
    const char *name = args->count ? args->operand[0].text : "", *table;
    const bool fits = strcmp(name, "fit") == 0;
    enum sheet_mode mode = fits ? SHEET_COLUMN : sheet_mode_named(name);
    struct bytebuf list = {0};
    int done;

    if (!args->count) {
        (void)printf("%s\n", style_name(&shell->style));
        return STATUS_DONE;
    }
    if (mode == SHEET_MODES) {
        for (int i = 0; i < SHEET_MODES; i++)
            bytebuf_add_format(&list, i ? ", %s" : "%s", sheet_mode_name((enum sheet_mode)i));
        done = tool_misuse(shell->tool, "mode should be one of: %s; got '%s'", bytebuf_text(&list),
                           name);
        bytebuf_done(&list);
        return done;
    }
    table = args->count > 1 ? args->operand[1].text : "";
    if (args->count > 1 && mode != SHEET_INSERT)
        return tool_misuse(shell->tool, "only .mode insert takes a table name, not .mode %s", name);
    if (strlen(table) >= sizeof shell->style.table)
        return tool_misuse(shell->tool, "table name too long: %zu bytes", strlen(table));
    (void)snprintf(shell->style.table, sizeof shell->style.table, "%s", table);
    sheet_choose(&shell->style, mode);
    shell->style.fits = fits;
    shell->mode = facts_like(&shell->style);
    return STATUS_DONE;
}

int shell_headers_run(struct shell *shell, const struct args *args)
{
    if (args->count) shell->style.headers_set = true;
    return shell_switch(shell, args, &shell->style.headers);
}

int shell_guard_run(struct shell *shell, const struct args *args)
{
    int done = shell_switch(shell, args, &shell->style.guards);

    shell->mode = facts_like(&shell->style);
    return done;
}

/* Copies an operand into one of the style's texts. */
static int take_text(const struct shell *shell, const struct args *args, unsigned operand, char *to,
                     size_t room)
{
    const struct word *word = &args->operand[operand];

    if (word->size >= room || memchr(word->text, '\0', word->size))
        return tool_misuse(shell->tool, "%s takes at most %zu bytes, with no NUL bytes",
                           args->command->name, room - 1);
    memcpy(to, word->text, word->size + 1);
    return STATUS_DONE;
}

/* \t and \n stand for themselves in a word without quotes; SQLite's shell takes them there, too. */
static void put_whites(char *text)
{
    char *to = text;

    for (; *text; text++) {
        bool white = *text == '\\' && (text[1] == 't' || text[1] == 'n' || text[1] == 'r');

        if (white) text++;
        *to++ = (char)(!white ? *text : *text == 't' ? '\t' : *text == 'n' ? '\n' : '\r');
    }
    *to = '\0';
}

int shell_separator_run(struct shell *shell, const struct args *args)
{
    int done = take_text(shell, args, 0, shell->style.between, sizeof shell->style.between);

    if (!done) put_whites(shell->style.between);
    if (done || args->count == 1) return done;
    done = take_text(shell, args, 1, shell->style.behind, sizeof shell->style.behind);
    if (!done) put_whites(shell->style.behind);
    return done;
}

int shell_nullvalue_run(struct shell *shell, const struct args *args)
{
    return take_text(shell, args, 0, shell->style.null, sizeof shell->style.null);
}

static int choose_default_pager(struct shell *shell)
{
    const char *command = getenv("PAGER");

    if (!command || !*command) command = OS_PAGER;
    if (strlen(command) >= sizeof shell->style.pager)
        return tool_fail(shell->tool, "$PAGER is longer than %zu bytes",
                         sizeof shell->style.pager - 1);
    memcpy(shell->style.pager, command, strlen(command) + 1);
    return STATUS_DONE;
}

int shell_pager_run(struct shell *shell, const struct args *args)
{
    struct sheet_style *style = &shell->style;

    if (!args->count)
        (void)puts(*style->pager ? style->pager : "off");
    else if (strcmp(args->operand[0].text, "off") == 0)
        *style->pager = '\0';
    else if (strcmp(args->operand[0].text, "on") == 0)
        return choose_default_pager(shell);
    else
        return take_text(shell, args, 0, style->pager, sizeof style->pager);
    return STATUS_DONE;
}

int shell_width_run(struct shell *shell, const struct args *args)
{
    int widths[SHEET_WIDTHS] = {0};

    if (args->count > SHEET_WIDTHS)
        return tool_misuse(shell->tool, ".width takes at most %d widths", SHEET_WIDTHS);
    for (size_t i = 0; i < args->count; i++) {
        const char *text = args->rest[i].text;
        char *end;
        long width = strtol(text, &end, 10);

        if (end == text || *end || width > INT16_MAX || width < -INT16_MAX)
            return tool_misuse(shell->tool, ".width requires integers, got '%s'", text);
        widths[i] = (int)width;
    }
    memcpy(shell->style.widths, widths, sizeof widths);
    if (args->count) shell->style.fits = false;
    return STATUS_DONE;
}

/* Prints a text as a word of the shell, in quotes. */
static void show_text(const char *name, const char *text)
{
    (void)printf("%12s: \"", name);
    for (; *text; text++) {
        if (sheet_escape(*text))
            (void)printf("\\%c", sheet_escape(*text));
        else
            (void)printf((unsigned char)*text < ' ' ? "\\x%02x" : "%c", (unsigned char)*text);
    }
    (void)puts("\"");
}

int shell_show_run(struct shell *shell, const struct args *args)
{
    const struct sheet_style *style = &shell->style;
    unsigned last = SHEET_WIDTHS;

    (void)args;
    (void)printf("%12s: %s\n", "echo", shell->echo ? "on" : "off");
    (void)printf("%12s: %s\n", "eqp", shell->plans ? "on" : "off");
    (void)printf("%12s: %s\n", "headers", style->headers ? "on" : "off");
    (void)printf("%12s: %s\n", "mode", style_name(style));
    show_text("nullvalue", style->null);
    show_text("colseparator", style->between);
    show_text("rowseparator", style->behind);
    (void)printf("%12s: %s\n%12s:", "timer", shell->timer ? "on" : "off", "width");
    while (last && !style->widths[last - 1]) last--;
    for (unsigned i = 0; i < last; i++) (void)printf(" %d", style->widths[i]);
    (void)printf("\n%12s: %s\n", "filename", shell->path);
    return STATUS_DONE;
}
