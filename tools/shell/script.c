/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script.c: runs the commands of a script: standard input, a file of .read or -init, or -cmd.
 *
 * A script is UTF-8, with or without a byte order mark. If its first line ends with CR LF, every
 * CR LF in it is read as LF, so it stores the same text as its Unix form. Otherwise every CR is
 * kept as data. But in a script without any LF, CR ends lines if a comment or a shell command
 * depends on that. UTF-16 is refused.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "tools/shell/reader.h"
#include "tools/shell/shell.h"

struct script {
    struct shell *shell;
    FILE *file;
    struct reader reader;
    char *line;
    size_t capacity;
    uint64_t lines;      /* read so far */
    uint64_t first_line; /* of the text in `reader` */
    bool crlf;           /* the first line ends with CR LF */
    bool cr_only;        /* there is no LF, and text follows a CR */
    bool utf16;
};

static void detect_format(struct script *script, size_t size)
{
    const char *line = script->line, *cr = memchr(line, '\r', size);

    script->crlf = size >= 2 && memcmp(line + size - 2, "\r\n", 2) == 0;
    script->cr_only = line[size - 1] != '\n' && cr && cr[strspn(cr, " \t\r")];
    script->utf16 = size >= 2 && (memcmp(line, "\377\376", 2) == 0 ||
                                  memcmp(line, "\376\377", 2) == 0 || !line[0] || !line[1]);
}

/* Appends the next line to the reader. Returns false at the end, or after a read error. */
static bool read_line(struct script *script)
{
    ssize_t got = getline(&script->line, &script->capacity, script->file);
    size_t size = (size_t)got;

    if (got <= 0 || ferror(script->file)) return false;
    if (!script->lines++) detect_format(script, size);
    if (!script->reader.text.size) script->first_line = script->lines;
    if (script->line[size - 1] == '\n') {
        size--;
        if (script->crlf && size && script->line[size - 1] == '\r') size--;
    }
    bytebuf_add(&script->reader.text, script->line, size);
    bytebuf_add_byte(&script->reader.text, '\n');
    return true;
}

/* Runs a whole script whose lines end with CR. */
static int run_cr_lines(struct shell *shell, struct bytebuf *text)
{
    FILE *file;
    int done;

    for (size_t i = 0; i < text->size; i++)
        if (text->data[i] == '\r') text->data[i] = '\n';
    file = text->failed ? NULL : fmemopen(text->data, text->size, "r");
    if (!file) return tool_fail(shell->tool, "out of memory while reading a script");
    done = shell_script(shell, file);
    (void)fclose(file);
    return done;
}

/* Runs what the reader holds. Returns whether it succeeded; a key that is not found does. */
static bool run_command(struct script *script, enum reader_result result)
{
    struct shell *shell = script->shell;
    struct reader *reader = &script->reader;
    const char *text = bytebuf_text(&reader->text);
    size_t size = reader->end ? reader->end : reader->text.size;
    int done;

    shell->tool->line = script->first_line;
    for (size_t i = 0; i < reader->start; i++) shell->tool->line += text[i] == '\n';
    if (script->cr_only &&
        (reader->kind == KIND_WORDS || reader->scan.comment_has_cr || strstr(text, ";\r."))) {
        done = run_cr_lines(shell, &reader->text);
        reader->end = 0;
    } else {
        if (shell->echo) (void)fwrite(text, 1, size, stdout);
        done = shell_run_command(shell, reader, result);
    }
    tool_flush_output(); /* the program that feeds the script may be waiting for the answer */
    for (size_t i = 0; i < reader->end; i++) script->first_line += text[i] == '\n';
    reader_reset(reader);
    return done == STATUS_DONE || done == STATUS_NOT_FOUND;
}

static int run_lines(struct script *script)
{
    struct shell *shell = script->shell;
    struct reader *reader = &script->reader;
    int status = STATUS_DONE;
    bool unscanned = false; /* the last command has left text in the reader */

    while (!shell->leave && !tool_interrupted() && (unscanned || read_line(script))) {
        enum reader_result result;
        bool overflowed = reader->text.failed != BYTEBUF_FINE, succeeded;

        if (script->utf16) {
            shell->tool->line = 1;
            return tool_fail(shell->tool, "the script is UTF-16 or binary; convert it to UTF-8, "
                                          "for example with iconv -f UTF-16 -t UTF-8");
        }
        result = reader_scan(reader);
        unscanned = false;
        if (result == READER_MORE) continue;
        succeeded = run_command(script, result);
        unscanned = reader->text.size;
        if (succeeded) continue;
        status = STATUS_FAILED;
        /* After an overflow the next line may be in the middle of a comment or string. */
        if (shell->bail || overflowed) return status;
    }
    if (shell->leave || tool_interrupted()) return status;
    /* A statement that a read error has cut short must not run. */
    if (!feof(script->file)) {
        shell->tool->line = script->lines + 1;
        return tool_fail(shell->tool, "cannot read the rest of the script: %s", strerror(errno));
    }
    if (reader->text.size && !run_command(script, reader_finish(reader))) status = STATUS_FAILED;
    return status;
}

/*
 * The words that may wait for the next line. A program that feeds a pipe may itself be waiting for
 * a commit to take effect, or for the number that savepoint prints.
 */
static const char *lone_verbs_for(FILE *file)
{
    struct stat facts;
    int fd = fileno(file);

    if (fd >= 0 && (fstat(fd, &facts) != 0 || !S_ISREG(facts.st_mode))) return "begin rollback";
    return "begin rollback commit savepoint";
}

int shell_script(struct shell *shell, FILE *file)
{
    struct script *script = calloc(1, sizeof *script);
    int status;

    if (!script) return tool_fail(shell->tool, "out of memory while reading a script");
    script->shell = shell;
    script->file = file;
    script->reader.lone_verbs = lone_verbs_for(file);
    script->reader.is_standard = shell_is_standard;
    script->reader.context = shell;
    status = run_lines(script);
    reader_done(&script->reader);
    free(script->line);
    free(script);
    return status;
}
