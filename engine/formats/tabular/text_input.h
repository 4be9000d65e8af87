/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_input.h: a sliding window over the UTF-8 text of a file.
 *
 * A scanner reads data[at, end). If a row does not end there, it calls sdb__input_extend and scans
 * the row again. INPUT_PADDING bytes after `end` can be read, but mean nothing.
 */
#ifndef SDB_ENGINE_FORMATS_TABULAR_TEXT_INPUT_H
#define SDB_ENGINE_FORMATS_TABULAR_TEXT_INPUT_H

#include "engine/formats/tabular/byte_stream.h"
#include "engine/formats/tabular/text_decoder.h"

enum { INPUT_PADDING = 64 };

struct sdb_input {
    sdb_import_options options;
    char *data;
    size_t at, end;
    size_t filled;   /* data[end, filled) may be the footer */
    size_t capacity;
    bool is_last;    /* `end` is the end of the text */
    uint64_t offset; /* of data[0] in the text */
    uint64_t line;   /* of data[at], from 1; the scanner advances it */
    struct byte_stream stream;
    struct text_decoder decoder;
    uint8_t *block;  /* decompressed bytes; the first `undecoded` are left from the last read */
    size_t undecoded;
    bool has_started, has_stream_ended;
    bool problem;    /* the text stops at `filled`, because the next bytes are invalid */
    char *path;      /* NULL: standard input */
};

static inline uint64_t input_offset(const struct sdb_input *in) { return in->offset + in->at; }

/* sdb__input_done follows, also after a failure. The struct must not move. */
SDB_MUST_USE sdb_status sdb__input_init(struct sdb_input *in, const char *path,
                                        const sdb_import_options *options);
/* Opens the file of `other` again, with its options and encoding, but without notices. */
SDB_MUST_USE sdb_status sdb__input_init_like(struct sdb_input *in, const struct sdb_input *other,
                                             int (*progress)(void *, uint64_t, uint64_t),
                                             void *context);
/* Frees the buffers. Only sdb__input_init_like and sdb__input_done may follow. */
void sdb__input_park(struct sdb_input *in);
void sdb__input_done(struct sdb_input *in);

/*
 * Adds text to the window, or sets `is_last`. The window may move. SDB_LIMIT: it holds more than
 * max_row_bytes already.
 */
SDB_MUST_USE sdb_status sdb__input_extend(struct sdb_input *in);
/*
 * The same, until the window has `bytes` bytes or `lines` lines. It stops early at an encoding
 * error, which a later sdb__input_extend reports.
 */
SDB_MUST_USE sdb_status sdb__input_sample(struct sdb_input *in, size_t bytes, uint64_t lines);
/* Drops the text before `offset`, which is on line `line`. */
SDB_MUST_USE sdb_status sdb__input_seek(struct sdb_input *in, uint64_t offset, uint64_t line);
/* Whether the text so far is the bytes of a regular file, as the next two calls require. */
bool sdb__input_can_jump(const struct sdb_input *in);
/* Continues at `offset`, which starts a character on line `line`, in either direction. */
void sdb__input_jump(struct sdb_input *in, uint64_t offset, uint64_t line);
/* Jumps to the first line start in [from, end), and calls it line 1. SDB_END: there is none. */
SDB_MUST_USE sdb_status sdb__input_jump_to_line(struct sdb_input *in, uint64_t from, uint64_t end);
SDB_MUST_USE sdb_status sdb__input_skip_lines(struct sdb_input *in, uint64_t count);
/* Fails with SDB_LIMIT for the row that starts at `at`. */
sdb_status sdb__input_fail_long_row(const struct sdb_input *in);

/* Counts LF, CR LF and CR. */
uint64_t sdb__count_line_ends(const char *at, const char *end);

#endif
