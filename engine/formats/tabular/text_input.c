/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_input.c: the window of decoded text, and the public calls that return blocks and lines.
 *
 * An encoding error is held back until the scanner has used the text before it, so that errors
 * come in file order and name the right line. The window grows only for a row that does not fit,
 * and then doubles, so rescanning that row takes linear time in all.
 */
#include "engine/formats/tabular/text_input.h"

#include "engine/base/ascii.h"

enum { BLOCK_BYTES = 64 << 10, START_BYTES = DECODER_MARK_MAX, UTF8_MARK_BYTES = 3 };

sdb_status sdb__input_init(struct sdb_input *in, const char *path,
                           const sdb_import_options *options)
{
    *in = (struct sdb_input){.options = *options, .line = 1};
    in->decoder.is_unchecked = options->flags & SDB_IMPORT_ANY_BYTES;
    if (path && !(in->path = sdb__mem_strdup(options->allocator, path))) return SDB_NOMEM;
    if (options->name == path) in->options.name = in->path;
    return sdb__stream_open(&in->stream, path, &in->options);
}

sdb_status sdb__input_init_like(struct sdb_input *in, const struct sdb_input *other,
                                int (*progress)(void *, uint64_t, uint64_t), void *context)
{
    *in = (struct sdb_input){.options = other->options, .line = 1};
    in->decoder.is_unchecked = other->decoder.is_unchecked;
    in->decoder.has_bom = other->decoder.has_bom;
    in->options.notice = NULL;
    in->options.progress = progress;
    in->options.context = context;
    if (!other->stream.options) return SDB_OK; /* it stands for several files */
    if (other->stream.is_pipe) return sdb__stream_share(&in->stream, &other->stream, &in->options);
    return sdb__stream_open(&in->stream, other->path, &in->options);
}

void sdb__input_park(struct sdb_input *in)
{
    if (in->data) sdb__mem_free(in->options.allocator, in->data);
    if (in->block) sdb__mem_free(in->options.allocator, in->block);
    in->data = NULL;
    in->block = NULL;
    sdb__decoder_close(&in->decoder);
    if (in->stream.options) sdb__stream_park(&in->stream);
}

void sdb__input_done(struct sdb_input *in)
{
    sdb__input_park(in);
    sdb__stream_done(&in->stream);
    if (in->path) sdb__mem_free(in->options.allocator, in->path);
}

uint64_t sdb__count_line_ends(const char *at, const char *end)
{
    uint64_t count = 0;

    for (; at < end; at++)
        count += *at == '\n' || (*at == '\r' && (at + 1 == end || at[1] != '\n'));
    return count;
}

/* ---- decoding ----------------------------------------------------------------------------- */

/* The line on which the decoded text ends. */
static unsigned long long last_line(const struct sdb_input *in)
{
    return in->line + sdb__count_line_ends(in->data + in->at, in->data + in->filled);
}

static sdb_status fail_encoding(const struct sdb_input *in)
{
    const sdb_import_options *o = &in->options;

    if (in->decoder.has_bom)
        return IMPORT_FAIL(o, SDB_INVALID, "line %llu is not valid %s, which the file's byte order "
                           "mark declares", last_line(in), decoder_name(&in->decoder));
    return IMPORT_FAIL(o, SDB_INVALID, "line %llu is not valid %s; save the file as UTF-8, or give "
                       "its encoding with %s, such as " LIKELY_ENCODINGS, last_line(in),
                       decoder_name(&in->decoder), OPTION(o, "encoding", "NAME"));
}

static sdb_status decode(struct sdb_input *in, const uint8_t *from, const uint8_t *end)
{
    enum { CHARACTER_BYTES_MAX = 32 }; /* one character may give several code points */
    enum decode_result result;

    do {
        const size_t room = (size_t)(end - from) + CHARACTER_BYTES_MAX;
        uint8_t *to;

        TRY(sdb__mem_reserve(in->options.allocator, &in->data, &in->capacity,
                             in->filled + room + INPUT_PADDING, 1));
        to = (uint8_t *)in->data + in->filled;
        result = sdb__decoder_run(&in->decoder, &from, end, in->has_stream_ended, &to,
                                  (uint8_t *)in->data + in->capacity - INPUT_PADDING);
        in->filled = (size_t)(to - (uint8_t *)in->data);
    } while (result == DECODE_FULL);
    in->problem = result == DECODE_INVALID;
    in->undecoded = (size_t)(end - from);
    memmove(in->block, from, in->undecoded);
    memset(in->data + in->filled, 0, INPUT_PADDING);
    return SDB_OK;
}

static bool has_magic(const uint8_t *data, size_t size, const char *magic, size_t length)
{
    return size >= length && memcmp(data, magic, length) == 0;
}

#define HAS_MAGIC(data, size, magic) has_magic((data), (size), (magic), sizeof(magic) - 1)

/* Describes a file that starts like a known format other than text; otherwise NULL. */
static const char *foreign_format(const uint8_t *data, size_t size)
{
    if (HAS_MAGIC(data, size, "\xd0\xcf\x11\xe0\xa1\xb1"))
        return "an xls or encrypted Excel workbook; save the sheet as CSV or plain xlsx";
    if (HAS_MAGIC(data, size, "PAR1\x15"))
        return "Parquet, which must be read from a regular file, by read_parquet() or --table";
    if (HAS_MAGIC(data, size, "SQLite format 3\0"))
        return "an SQLite database; import it with: sdb import FILE SOURCE --format sqlite";
    if (HAS_MAGIC(data, size, "\xfd" "7zXZ\0")) return "compressed with xz; decompress it first";
    if (size >= 10 && HAS_MAGIC(data, size, "BZh") && memcmp(data + 4, "1AY&SY", 6) == 0)
        return "compressed with bzip2; decompress it first";
    return HAS_MAGIC(data, size, "%PDF-1.") ? "a PDF document" : NULL;
}

/* Chooses the encoding from the first `size` bytes. *out_mark: those of a byte order mark. */
static sdb_status start_text(struct sdb_input *in, size_t size, size_t *out_mark)
{
    const sdb_import_options *o = &in->options;
    const char *format = foreign_format(in->block, size);
    const char *encoding = in->stream.is_sheet ? "UTF-8" : o->encoding_name;

    if (format && !o->encoding_name) return IMPORT_FAIL(o, SDB_INVALID, "the file is %s", format);
    if ((o->sheet || o->range) && !in->stream.is_sheet)
        return IMPORT_FAIL(o, SDB_INVALID, "a %s is given, but the file is not a workbook",
                           o->sheet ? "sheet" : "range");
    *out_mark = sdb__decoder_mark(in->block, size, &encoding);
    if (!encoding && !in->decoder.is_unchecked && sdb__decoder_looks_wide(in->block, size))
        return IMPORT_FAIL(o, SDB_INVALID, "the file has NUL bytes, so it is binary, or UTF-16 "
                           "without a byte order mark; if it is text, use %s, such as utf-16le, "
                           "utf-16be or utf-8", OPTION(o, "encoding", "NAME"));
    in->decoder.has_bom = *out_mark > 0;
    TRY(sdb__decoder_open(&in->decoder, encoding));
    in->has_started = true;
    return SDB_OK;
}

static sdb_status read_block(struct sdb_input *in)
{
    const sdb_import_options *o = &in->options;
    size_t size = in->undecoded, mark = 0, got;

    if (!in->block && !(in->block = sdb__mem_alloc(o->allocator, BLOCK_BYTES))) return SDB_NOMEM;
    do {
        TRY(sdb__stream_read(&in->stream, in->block + size, BLOCK_BYTES - size, &got));
        size += got;
    } while (got && !in->has_started && size < START_BYTES);
    if (!in->has_started && size >= START_BYTES && memcmp(in->block, "PK\3\4", START_BYTES) == 0) {
        TRY(sdb__stream_enter_sheet(&in->stream, in->block, size));
        TRY(sdb__stream_read(&in->stream, in->block, BLOCK_BYTES, &got));
        size = got;
    }
    in->has_stream_ended = !got;
    if (!in->has_started) TRY(start_text(in, size, &mark));
    return decode(in, in->block + mark, in->block + size);
}

/* ---- the window --------------------------------------------------------------------------- */

static bool is_line_end(char c)
{
    return c == '\n' || c == '\r';
}

/* Where the last `skip_footer` lines start. Lines of spaces and separators do not count. */
static size_t footer_start(const struct sdb_input *in)
{
    size_t at = in->filled;

    if (in->stream.is_sheet) return at; /* its footer is gone already */
    for (uint64_t lines = in->options.skip_footer; lines && at > in->end;) {
        bool has_text = false;

        while (at > in->end && is_line_end(in->data[at - 1])) at--;
        for (; at > in->end && !is_line_end(in->data[at - 1]); at--)
            has_text |= !strchr(" \t,;|", in->data[at - 1]);
        lines -= has_text;
    }
    return at;
}

sdb_status sdb__input_fail_long_row(const struct sdb_input *in)
{
    const sdb_import_options *o = &in->options;
    const size_t limit = o->max_row_bytes;
    const bool is_round = limit % (1 << 20) == 0;

    return IMPORT_FAIL(o, SDB_LIMIT, "line %llu: the row is longer than the limit of %zu %s; check "
                       "for an unterminated quote, or raise the limit with %s",
                       (unsigned long long)in->line, is_round ? limit >> 20 : limit,
                       is_round ? "MiB" : "bytes", OPTION(o, "max-row-size", "SIZE"));
}

/* Sets in->problem, not an error, if the text stops before anything was added. */
static sdb_status slide(struct sdb_input *in)
{
    const size_t limit = in->options.max_row_bytes + 2, kept = in->end - in->at;
    const size_t wanted = kept < BLOCK_BYTES ? kept : kept < limit / 2 ? 2 * kept : limit;

    if (in->at && in->data)
        memmove(in->data, in->data + in->at, in->filled - in->at + INPUT_PADDING);
    in->offset += in->at;
    in->filled -= in->at;
    in->end = kept;
    in->at = 0;
    while (in->end <= wanted && !in->is_last && !in->problem) {
        const size_t held = in->filled - in->end;

        if (held > limit) return sdb__input_fail_long_row(in);
        /* The search for the footer starts over each time, so its text must double too. */
        do {
            TRY(read_block(in));
        } while (in->filled - in->end < 2 * held && !in->has_stream_ended && !in->problem);
        in->end = footer_start(in);
        in->is_last = in->has_stream_ended && !in->problem;
    }
    return SDB_OK;
}

sdb_status sdb__input_extend(struct sdb_input *in)
{
    const size_t kept = in->end - in->at;

    if (kept > in->options.max_row_bytes + 2) return sdb__input_fail_long_row(in);
    TRY(slide(in));
    return in->problem && in->end == kept ? fail_encoding(in) : SDB_OK;
}

sdb_status sdb__input_sample(struct sdb_input *in, size_t bytes, uint64_t lines)
{
    uint64_t found = 0;
    size_t counted = 0;

    if (bytes > in->options.max_row_bytes) bytes = in->options.max_row_bytes;
    while (!in->is_last && !in->problem && in->end - in->at < bytes) {
        if (in->data)
            found += sdb__count_line_ends(in->data + in->at + counted, in->data + in->end);
        counted = in->end - in->at;
        if (found >= lines) break;
        TRY(slide(in));
    }
    return SDB_OK;
}

sdb_status sdb__input_seek(struct sdb_input *in, uint64_t offset, uint64_t line)
{
    while (in->offset + in->end < offset && !in->is_last) {
        in->at = in->end;
        TRY(sdb__input_extend(in));
    }
    in->at = in->offset + in->end < offset ? in->end : (size_t)(offset - in->offset);
    in->line = line;
    return SDB_OK;
}

bool sdb__input_can_jump(const struct sdb_input *in)
{
    return in->path && in->stream.version && in->stream.codec == SDB_IMPORT_UNCOMPRESSED &&
           !in->stream.is_sheet && !in->decoder.name && !in->problem && !in->options.skip_footer;
}

static void empty_window(struct sdb_input *in, uint64_t offset, uint64_t line)
{
    in->at = in->end = in->filled = in->undecoded = 0;
    in->offset = offset;
    in->line = line;
    in->is_last = in->has_stream_ended = in->problem = false;
}

void sdb__input_jump(struct sdb_input *in, uint64_t offset, uint64_t line)
{
    sdb__stream_jump(&in->stream, offset + (in->decoder.has_bom ? UTF8_MARK_BYTES : 0));
    empty_window(in, offset, line);
    in->has_started = true;
}

sdb_status sdb__input_jump_to_line(struct sdb_input *in, uint64_t from, uint64_t end)
{
    uint8_t bytes[4096]; /* undecoded, since `from` may be inside a character */
    size_t size = 1;

    sdb__input_jump(in, from - 1, 1);
    for (uint64_t at = from; at < end && size; at += size) {
        const uint8_t *found;

        TRY(sdb__stream_read(&in->stream, bytes, sizeof bytes, &size));
        found = memchr(bytes, '\n', size);
        if (!found) continue;
        at += (uint64_t)(found - bytes);
        sdb__input_jump(in, at, 1);
        return at < end ? SDB_OK : SDB_END;
    }
    return SDB_END;
}

/* The next line end in the window, or NULL. */
static const char *find_line_end(const struct sdb_input *in)
{
    enum { STEP_BYTES = 512 }; /* so that a file without LF is not searched to the end each time */
    const char line_end = in->options.line_end;

    for (size_t at = in->at; at < in->end; at += STEP_BYTES) {
        const char *from = in->data + at;
        const size_t size = in->end - at < STEP_BYTES ? in->end - at : STEP_BYTES;
        const char *found = memchr(from, line_end ? line_end : '\n', size);
        const char *cr =
            line_end ? NULL : memchr(from, '\r', found ? (size_t)(found - from) : size);

        if (cr || found) return cr ? cr : found;
    }
    return NULL;
}

static sdb_status next_line(struct sdb_input *in, sdb_slice *out_line)
{
    const char *stop, *from;
    size_t size;

    while (!(stop = find_line_end(in)) ||
           (*stop == '\r' && stop + 1 == in->data + in->end && !in->options.line_end)) {
        if (in->is_last) break;
        TRY(sdb__input_extend(in));
    }
    if (in->at == in->end) return SDB_END;
    from = in->data + in->at;
    size = stop ? (size_t)(stop - from) : in->end - in->at;
    if (size > in->options.max_row_bytes) return sdb__input_fail_long_row(in);
    in->at += size + (stop != NULL);
    if (stop && *stop == '\r' && in->at < in->end && stop[1] == '\n' && !in->options.line_end)
        in->at++;
    if (size && from[size - 1] == '\r' && in->options.line_end == '\n') size--;
    in->line++;
    *out_line = (sdb_slice){from, size};
    return SDB_OK;
}

sdb_status sdb__input_skip_lines(struct sdb_input *in, uint64_t count)
{
    sdb_status status = SDB_OK;
    sdb_slice line;

    while (status == SDB_OK && in->line <= count) status = next_line(in, &line);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- public calls ------------------------------------------------------------------------- */

sdb_status sdb_input_open(const char *path, const sdb_import_options *options,
                          sdb_input **out_input)
{
    sdb_import_options full;
    sdb_status status;
    sdb_input *in;

    TRY(sdb__import_configure(options, path, &full));
    in = sdb__mem_alloc(full.allocator, sizeof *in);
    if (!in) return SDB_NOMEM;
    status = sdb__input_init(in, path, &full);
    if (status == SDB_OK)
        *out_input = in;
    else
        sdb_input_close(in);
    return status;
}

void sdb_input_close(sdb_input *input)
{
    if (!input) return;
    sdb__input_done(input);
    sdb__mem_free(input->options.allocator, input);
}

sdb_status sdb_input_read(sdb_input *input, sdb_slice *out_bytes)
{
    TRY(sdb__input_skip_lines(input, input->options.skip));
    if (input->at == input->end && !input->is_last) TRY(sdb__input_extend(input));
    if (input->at == input->end) return SDB_END;
    *out_bytes = (sdb_slice){input->data + input->at, input->end - input->at};
    input->line += sdb__count_line_ends(input->data + input->at, input->data + input->end);
    input->at = input->end;
    return SDB_OK;
}

sdb_status sdb_input_line(sdb_input *input, sdb_slice *out_line, uint64_t *out_number)
{
    TRY(sdb__input_skip_lines(input, input->options.skip));
    if (out_number) *out_number = input->line;
    return next_line(input, out_line);
}

sdb_status sdb_input_rewind(sdb_input *input)
{
    TRY(sdb__stream_rewind(&input->stream));
    empty_window(input, 0, 1);
    input->has_started = false;
    return SDB_OK;
}
