/* SPDX-License-Identifier: Apache-2.0 */
#include "tools/shell/startup.h"

#include <string.h>

#include "tools/shell/shell.h"

static const struct {
    const char *name, *value, *line, *help;
} table[] = {
    {"c", "COMMAND", NULL, "run a command and exit; may be repeated"},
    {"cmd", "COMMAND", NULL, "run a command before reading input"},
    {"batch", NULL, NULL, "read a script, even from a terminal"},
    {"interactive", NULL, NULL, "prompt, even if the input is not a terminal"},
    {"init", "FILE", ".read", "run a script before reading input"},
    {"header", NULL, ".headers on", "turn column headers on"},
    {"noheader", NULL, ".headers off", "turn column headers off"},
    {"separator", "TEXT", ".separator", "column separator (default |)"},
    {"nullvalue", "TEXT", ".nullvalue", "text printed for NULL"},
    {"bail", NULL, ".bail on", "stop after an error (the default for scripts)"},
    {"echo", NULL, ".echo on", "print commands before running them"},
    {"guard", NULL, ".guard on", "guard csv and tabs cells that look like formulas"},
    {"dialect", "NAME", "PRAGMA dialect =", "store the SQL dialect: sqlite or standard"},
    {"untrusted", NULL, NULL, "open every database with PRAGMA trusted_schema = OFF"},
    {"file-access", NULL, NULL, "let SQL reach other files despite -readonly"},
    {"ascii", NULL, ".mode ascii", NULL},
    {"box", NULL, ".mode box", NULL},
    {"column", NULL, ".mode column", NULL},
    {"csv", NULL, ".mode csv", NULL},
    {"html", NULL, ".mode html", NULL},
    {"json", NULL, ".mode json", NULL},
    {"line", NULL, ".mode line", NULL},
    {"list", NULL, ".mode list", NULL},
    {"markdown", NULL, ".mode markdown", NULL},
    {"quote", NULL, ".mode quote", NULL},
    {"table", NULL, ".mode table", NULL},
    {"tabs", NULL, ".mode tabs", NULL},
};

enum { COUNT = sizeof table / sizeof *table };

static size_t find(const struct word *word)
{
    const char *name = word->text + strspn(word->text, "-");
    size_t i = 0;

    while (i < COUNT && strcmp(table[i].name, name) != 0) i++;
    return i;
}

/* Adds a command; its value, if it has one, as a quoted word, or as the command itself. */
static void add_line(struct bytebuf *out, size_t option, const struct word *value)
{
    const char *line = table[option].line;

    if (line) bytebuf_add_text(out, line);
    if (line && value) {
        bytebuf_add_byte(out, ' ');
        bytebuf_add_quoted(out, value->text, value->size, '\'');
    } else if (value) {
        bytebuf_add(out, value->text, value->size);
    }
    bytebuf_add(out, "\n", 2); /* with the NUL */
}

int startup_take(struct tool *tool, const struct command *command, struct word *words,
                 size_t *count, struct bytebuf *out, bool *interactive)
{
    size_t kept = 0, operands = 0, at = 0;
    struct bytebuf last = {0}; /* the commands of -c run after all other options */

    for (; at < *count && operands < 2; at++) {
        size_t option = words[at].size > 1 && *words[at].text == '-' ? find(&words[at]) : COUNT;

        if (strcmp(words[at].text, "--") == 0) break;
        if (option == COUNT) {
            operands += *words[at].text != '-';
            words[kept++] = words[at];
            if (args_takes_next(command, &words[at]) && at + 1 < *count)
                words[kept++] = words[++at];
        } else if (strcmp(table[option].name, "untrusted") == 0) {
            tool->distrusts_schema = true;
        } else if (strcmp(table[option].name, "file-access") == 0) {
            tool->allows_files = true;
        } else if (!table[option].value && !table[option].line) {
            *interactive = strcmp(table[option].name, "interactive") == 0;
        } else if (!table[option].value) {
            add_line(out, option, NULL);
        } else if (at + 1 == *count) {
            bytebuf_done(&last);
            return tool_misuse(tool, "missing argument to -%s", table[option].name);
        } else {
            add_line(strcmp(table[option].name, "c") == 0 ? &last : out, option, &words[++at]);
        }
    }
    if (at < *count) operands += *count - at - 1; /* those after -- */
    while (at < *count) words[kept++] = words[at++];
    *count = kept;
    if (!last.size && !last.failed) return STATUS_DONE;
    *interactive = false;
    bytebuf_add(out, last.data, last.size);
    bytebuf_add(out, STARTUP_EXIT, sizeof STARTUP_EXIT);
    if (last.failed) out->failed = last.failed;
    bytebuf_done(&last);
    if (out->failed) return tool_fail(tool, "out of memory");
    return operands > 1 ? tool_misuse(tool, "with -c, each command needs its own -c") : STATUS_DONE;
}

void startup_help(FILE *out)
{
    (void)fputs("\nsqlite3 options, with one or two dashes:\n", out);
    for (size_t i = 0; i < COUNT; i++) {
        char head[64];

        if (!table[i].help) continue;
        (void)snprintf(head, sizeof head, "-%s %s", table[i].name,
                       table[i].value ? table[i].value : "");
        (void)fprintf(out, "  %-25s %s\n", head, table[i].help);
    }
    (void)fprintf(out, "  %-25s %s\n", "-MODE", "output mode: -csv, -json, -box ...");
}
