/* SPDX-License-Identifier: Apache-2.0 */
/*
 * complete.c
 *
 * Idea: what a word may become follows from its place: the first is a command, one that begins with
 *   dashes
 * an option of that command, the first operand of most commands a keyspace.
 * In a statement of SQL it may be a table or a column.
 * Invariants: I1 nothing is changed, and nothing read but names.
 * Not here: keys in line with what is typed: a look into the data on each key stroke costs too
 *   much.
 */
#include <dirent.h>
#include <limits.h>
#include <string.h>

#include "tools/commands/data.h"
#include "tools/common/files.h"
#include "tools/shell/shell.h"

/* Copies word number `index` (cut at white space) of line[0…size) into `out`. */
static void copy_word(const char *line, size_t size, size_t index, char *out, size_t out_size)
{
    size_t at = 0, length = 0;

    for (size_t i = 0;; i++) {
        while (at < size && strchr(" \t", line[at])) at++;
        if (i == index) break;
        while (at < size && !strchr(" \t", line[at])) at++;
    }
    while (at < size && !strchr(" \t", line[at]) && length + 1 < out_size)
        out[length++] = line[at++];
    out[length] = '\0';
}

/* How many words begin before the end of line[0…size); a trailing blank begins a new one. */
static size_t word_index(const char *line, size_t size)
{
    size_t words = 0;
    bool inside = false;

    for (size_t i = 0; i < size; i++) {
        bool blank = strchr(" \t", line[i]) != NULL;

        if (inside && blank) words++;
        inside = !blank;
    }
    return words;
}

static void offer_commands(struct candidates *out, const char *typed)
{
    for (const struct shell_command *c = shell_data_commands; c->command.name; c++)
        candidates_offer(out, typed, c->command.name);
    for (const struct shell_command *c = shell_dot_commands; c->command.name; c++)
        candidates_offer(out, typed, c->command.name);
}

static void offer_keyspaces(struct shell *shell, struct candidates *out, const char *typed)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";

    while (shell->db && data_next_keyspace(shell->db, name)) candidates_offer(out, typed, name);
}

static void offer_words(struct candidates *out, const char *typed, const char *const *words)
{
    for (; *words; words++) candidates_offer(out, typed, *words);
}

static void offer_options(struct candidates *out, const char *typed, const struct command *command)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];
    const size_t count = args_options(command, options) - 1; /* without --help */
    char option[32];

    for (size_t i = 0; i < count; i++) {
        (void)snprintf(option, sizeof option, "--%s", options[i]->name);
        candidates_offer(out, typed, option);
    }
}

static void offer_modes(struct candidates *out, const char *typed)
{
    candidates_offer(out, typed, "fit");
    for (int i = 0; i < SHEET_MODES; i++)
        candidates_offer(out, typed, sheet_mode_name((enum sheet_mode)i));
}

/* Offers the paths that start with typed[0…size). A directory ends with a slash. */
static void offer_files(struct candidates *out, const char *typed, size_t size, char quote)
{
    char prefix[PATH_MAX], path[PATH_MAX + NAME_MAX + 3];
    const char *name;
    const struct dirent *entry;
    int folder_size;
    DIR *folder;

    if (size >= sizeof prefix) return;
    (void)snprintf(prefix, sizeof prefix, "%.*s", (int)size, typed);
    name = strrchr(prefix, '/') ? strrchr(prefix, '/') + 1 : prefix;
    folder_size = (int)(name - prefix);
    (void)snprintf(path, sizeof path, "%.*s.", folder_size, prefix);
    folder = opendir(path);
    out->is_quoted = quote;
    while (folder && (entry = readdir(folder)) != NULL) {
        size_t end;

        if (strncmp(entry->d_name, name, strlen(name)) != 0) continue;
        if (entry->d_name[0] == '.' && name[0] != '.') continue;
        /* A name that would end the word or the quotes cannot be inserted as it is. */
        if (strpbrk(entry->d_name, quote == '"' ? "\"\\\n" : quote ? "'\n" : " \t\n")) continue;
        end = (size_t)snprintf(path, sizeof path, "%.*s%s", folder_size, prefix, entry->d_name);
        path[end] = tool_is_directory(path) ? '/' : quote;
        path[end + 1] = '\0';
        candidates_offer(out, prefix, path);
    }
    if (folder) (void)closedir(folder);
}

/* The quote that is still open at the end of the line, or NULL. */
static const char *open_quote(const char *line, size_t size)
{
    const char *quote = NULL;

    for (size_t i = 0; i < size; i++) {
        if (!quote && (line[i] == '\'' || line[i] == '"'))
            quote = &line[i];
        else if (quote && line[i] == *quote)
            quote = NULL;
    }
    return quote;
}

static bool takes_file(const struct command *command)
{
    static const char *const operands[] = {"FILE", "SOURCE", "TARGET", "DIRECTORY", "COMMAND..."};

    for (size_t i = 0; i < sizeof operands / sizeof *operands; i++)
        if (strstr(command->operands, operands[i])) return true;
    return false;
}

void shell_complete(void *context, const char *line, size_t size, struct candidates *out)
{
    static const char *const switches[] = {"on", "off", NULL};
    static const char *const changes[] = {"make", "drop", "list", NULL};
    char first[64], typed[SDB_KEYSPACE_NAME_MAX + 1];
    size_t index = word_index(line, size);
    const struct shell_command *command;
    const char *quote = open_quote(line, size), *word = line + size;
    const size_t indent = strspn(line, " \t\n");
    const bool is_sql = ((struct shell *)context)->in_sql ||
                        (indent < size && reader_is_sql(line + indent, size - indent));

    while (word > line && word[-1] != ' ' && word[-1] != '\t') word--;
    copy_word(line, size, 0, first, sizeof first);
    copy_word(line, size, index, typed, sizeof typed);
    if (is_sql) quote = shell_complete_sql(context, line, size, out);
    if (quote) offer_files(out, quote + 1, (size_t)(line + size - quote - 1), *quote);
    if (quote || is_sql) return;
    if (index == 0) {
        offer_commands(out, typed);
        if (!out->count) shell_offer_keywords(out, typed, strlen(typed));
        return;
    }
    command = shell_find(first);
    if (!command) return;
    if (typed[0] == '-')
        offer_options(out, typed, &command->command);
    else if (index == 1 && command->names_keyspace)
        offer_keyspaces(context, out, typed);
    else if (takes_file(&command->command))
        offer_files(out, word, (size_t)(line + size - word), '\0');
    else if (strcmp(first, ".help") == 0)
        offer_commands(out, typed);
    else if (strcmp(first, ".snapshot") == 0 && index == 1)
        offer_words(out, typed, changes);
    else if (strcmp(first, ".mode") == 0)
        offer_modes(out, typed);
    else if (strcmp(command->command.operands, "[on|off]") == 0)
        offer_words(out, typed, switches);
}
