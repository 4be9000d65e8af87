/* SPDX-License-Identifier: Apache-2.0 */
/* byte_stream.h: the decompressed bytes of a file, a pipe or an S3 object. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_BYTE_STREAM_H
#define SDB_ENGINE_FORMATS_TABULAR_BYTE_STREAM_H

#include <sdb/s3.h>

#include "engine/formats/tabular/import_config.h"

struct byte_stream {
    const sdb_import_options *options;
    int fd;             /* a regular file, or the copy of a pipe; -1: none */
    int pipe_fd;        /* what cannot be read twice; -1: none, or it has ended */
    sdb_s3_reader *object; /* instead of both */
    bool is_pipe;
    bool is_sheet;      /* the file is a workbook, and `fd` has one of its sheets as CSV */
    uint64_t start;     /* of the data in `fd` */
    uint64_t position;  /* stored bytes read so far */
    uint64_t size;      /* of a regular file, or of the copy so far */
    uint64_t version;   /* of a regular file: a digest of its identity, size and time of change */
    sdb_import_codec codec; /* 0 until the first read */
    void *decompressor;
    bool is_in_frame;   /* the compressed data must not end here */
    uint8_t *stored;    /* stored[stored_at, stored_end) is read but not used yet */
    size_t stored_at, stored_end;
};

/* `options` must outlive the stream. sdb__stream_done follows, also after a failure. */
SDB_MUST_USE sdb_status sdb__stream_open(struct byte_stream *s, const char *path,
                                         const sdb_import_options *options);
/* Opens a second stream on the copy of a pipe that `other` has read to its end. */
SDB_MUST_USE sdb_status sdb__stream_share(struct byte_stream *s, const struct byte_stream *other,
                                          const sdb_import_options *options);
/* Drops the copy of a pipe that has not been rewound, and makes no more. */
void sdb__stream_drop_copy(struct byte_stream *s);
/* Frees the buffers, and closes a regular file. Only sharing and closing may follow. */
void sdb__stream_park(struct byte_stream *s);
void sdb__stream_done(struct byte_stream *s);

/* Reads 1 to `capacity` bytes, or 0 at the end. */
SDB_MUST_USE sdb_status sdb__stream_read(struct byte_stream *s, uint8_t *to, size_t capacity,
                                         size_t *out_size);
SDB_MUST_USE sdb_status sdb__stream_rewind(struct byte_stream *s);
/* Continues at byte `position` of a regular file that is not compressed. */
void sdb__stream_jump(struct byte_stream *s, uint64_t position);

/* ---- sheet_stream.c, and what it needs ---------------------------------------------------- */

/* Opens an empty temporary file as a stream, which sdb__stream_append fills. */
SDB_MUST_USE sdb_status sdb__stream_open_temporary(struct byte_stream *s,
                                                   const sdb_import_options *options);
SDB_MUST_USE sdb_status sdb__stream_append(struct byte_stream *s, const void *data, size_t size);
SDB_MUST_USE sdb_status sdb__stream_poll(const struct byte_stream *s);

/* Replaces a workbook by the text of a sheet. `head` is all that has been read from the stream. */
SDB_MUST_USE sdb_status sdb__stream_enter_sheet(struct byte_stream *s, const void *head,
                                                size_t size);

#endif
