/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script.c: runs the commands of a script: standard input, a file of .read or -init, or -cmd.
 *
 * A script is UTF-8, unless a byte order mark or the caller names another encoding. A dump is not
 * validated, because it has the bytes of stored text, whatever those are.
 *
 * If the first line ends with CR LF, every CR LF is read as LF, so the script stores the same text
 * as its Unix form. Otherwise every CR is kept as data. But in a script without any LF, CR ends
 * lines if a comment or a shell command depends on that.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/formats/tabular/text_decoder.h"
#include "tools/shell/reader.h"
#include "tools/shell/shell.h"

struct script {
    struct shell *shell;
    FILE *file;
    struct reader reader;
    char *piece; /* of the file, up to the byte 0x0a */
    size_t capacity;
    const char *encoding;
    struct text_decoder decoder;
    struct bytebuf bytes; /* read, but not yet decoded */
    struct bytebuf text;  /* decoded; the first `taken` bytes have been passed to `reader` */
    size_t taken;
    bool has_started, has_ended, is_invalid;
    bool has_failed;     /* and that has been reported */
    bool follows_pragma; /* the last line is the one with which a dump begins */
    uint64_t lines;      /* read so far */
    uint64_t first_line; /* of the text in `reader` */
    bool crlf;           /* the first line ends with CR LF */
    bool cr_only;        /* there is no LF, and text follows a CR */
};

static bool fail_script(struct script *script, const char *message)
{
    script->shell->tool->line = script->lines + 1;
    script->has_failed = true;
    (void)tool_fail(script->shell->tool, "%s", message);
    return false;
}

/* Chooses the encoding from the first piece. *out_mark: the size of its byte order mark. */
static bool start_decoding(struct script *script, size_t size, size_t *out_mark)
{
    *out_mark = sdb__decoder_mark(script->piece, size, &script->encoding);
    script->has_started = true;
    if (!script->encoding && size >= 2 && (!script->piece[0] || !script->piece[1]))
        return fail_script(script, "the script is binary, or UTF-16 without a byte order mark; if "
                                   "it is text, run it with .read --encoding utf-16le or utf-16be");
    return sdb__decoder_open(&script->decoder, script->encoding) == SDB_OK ||
           fail_script(script, sdb_errmsg());
}

/* Reads no further than a line end, because the writer of a pipe may wait for an answer. */
static bool decode_piece(struct script *script)
{
    const ssize_t got = getline(&script->piece, &script->capacity, script->file);
    const size_t size = got > 0 ? (size_t)got : 0;
    const uint8_t *from, *end;
    enum decode_result result;
    size_t mark = 0;

    if (ferror(script->file) || (!size && !feof(script->file))) return false;
    script->has_ended = !size;
    if (!script->has_started && !start_decoding(script, size, &mark)) return false;
    if (size > mark) bytebuf_add(&script->bytes, script->piece + mark, size - mark);
    from = (const uint8_t *)bytebuf_text(&script->bytes);
    end = from + script->bytes.size;
    do {
        uint8_t chunk[4096], *to = chunk;

        result = sdb__decoder_run(&script->decoder, &from, end, script->has_ended, &to,
                                  chunk + sizeof chunk);
        bytebuf_add(&script->text, chunk, (size_t)(to - chunk));
    } while (result == DECODE_FULL);
    script->is_invalid = result == DECODE_INVALID;
    if (from < end) memmove(script->bytes.data, from, (size_t)(end - from));
    script->bytes.size = (size_t)(end - from);
    return (!script->bytes.failed && !script->text.failed) ||
           fail_script(script, "the line is too long");
}

/* Gives the next line, with its line end. It is valid until the next call. */
static bool next_line(struct script *script, const char **out_line, size_t *out_size)
{
    struct bytebuf *text = &script->text;
    size_t searched = script->taken;
    const char *stop;
    char message[400];

    while (!(stop = memchr(bytebuf_text(text) + searched, '\n', text->size - searched)) &&
           !script->has_ended && !script->is_invalid) {
        searched = text->size -= script->taken;
        if (text->size) memmove(text->data, text->data + script->taken, text->size);
        script->taken = 0;
        if (!decode_piece(script)) return false;
    }
    if (!stop && script->is_invalid) {
        (void)snprintf(message, sizeof message, "the script is not valid %.40s; save it as UTF-8, "
                       "or run it with .read --encoding NAME, such as " LIKELY_ENCODINGS,
                       decoder_name(&script->decoder));
        return fail_script(script, message);
    }
    *out_line = bytebuf_text(text) + script->taken;
    *out_size = stop ? (size_t)(stop + 1 - *out_line) : text->size - script->taken;
    script->taken += *out_size;
    return *out_size > 0;
}

static void detect_line_ends(struct script *script, const char *line, size_t size)
{
    const char *cr = memchr(line, '\r', size);

    script->crlf = size >= 2 && memcmp(line + size - 2, "\r\n", 2) == 0;
    script->cr_only = line[size - 1] != '\n' && cr && cr[strspn(cr, " \t\r")];
}

static bool is_line(const char *line, size_t size, const char *text)
{
    return size == strlen(text) && memcmp(line, text, size) == 0;
}

/* Appends the next line to the reader. Returns false at the end, or after an error. */
static bool read_line(struct script *script)
{
    const char *line;
    size_t size;

    if (!next_line(script, &line, &size)) return false;
    if (!script->lines++) detect_line_ends(script, line, size);
    if (!script->reader.text.size) script->first_line = script->lines;
    if (line[size - 1] == '\n') {
        size--;
        if (script->crlf && size && line[size - 1] == '\r') size--;
    }
    if (script->follows_pragma && is_line(line, size, "BEGIN TRANSACTION;"))
        script->decoder.is_unchecked = true;
    script->follows_pragma = is_line(line, size, "PRAGMA foreign_keys=OFF;");
    bytebuf_add(&script->reader.text, line, size);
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
    done = shell_script(shell, file, NULL);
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
    /* A statement that an error has cut short must not run. */
    if (script->has_failed) return STATUS_FAILED;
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

int shell_script(struct shell *shell, FILE *file, const char *encoding)
{
    struct script *script = calloc(1, sizeof *script);
    int status;

    if (!script) return tool_fail(shell->tool, "out of memory while reading a script");
    script->shell = shell;
    script->file = file;
    script->encoding = encoding;
    script->reader.lone_verbs = lone_verbs_for(file);
    script->reader.is_standard = shell_is_standard;
    script->reader.context = shell;
    status = run_lines(script);
    reader_done(&script->reader);
    sdb__decoder_close(&script->decoder);
    bytebuf_done(&script->bytes);
    bytebuf_done(&script->text);
    free(script->piece);
    free(script);
    return status;
}
