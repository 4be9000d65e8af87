/* SPDX-License-Identifier: Apache-2.0 */
/*
 * source.h: the bytes of a dump or other binary file, standard input, or a pipe; by byte or block,
 * and again from the start when that was asked for.
 *
 * Failures are kept as a sentence in `problem`.
 */
#ifndef SDB_TOOLS_SOURCE_H
#define SDB_TOOLS_SOURCE_H

#include <stdint.h>
#include <sdb/s3.h>

#include "tools/common/bytebuf.h"

struct source {
    int fd;
    sdb_s3_reader *object; /* instead of fd, for an s3:// URL */
    uint8_t *block;
    size_t at, have;   /* unread bytes are block[at…have) */
    uint64_t consumed; /* bytes before block[0] */
    uint64_t size;     /* of the whole source; 0 when not known */
    bool ended;
    bool failed; /* reading failed: it looks like the end, `problem` says why */
    char problem[256];
};

/*
 * Opens `path` ("-": standard input). With `rewindable`, what is not a regular file is copied to an
 * unnamed temporary file first, in $TMPDIR or /tmp. False with `problem` set. source_close after
 * both.
 */
bool source_open(struct source *source, const char *path, bool rewindable);
/* The same, with the copy in memory if `temp_folder` asks for that (memory_copy.h). */
bool source_open_for_import(struct source *source, const char *path, bool rewindable,
                            const char *temp_folder);
void source_close(struct source *source);
/* Back to the first byte; only if it was opened for that. */
bool source_rewind(struct source *source);
/* How many bytes were read by the caller. */
uint64_t source_position(const struct source *source);

/* Reads the next block. False at the end and on failure. */
bool source_fill(struct source *source);

/* The next byte, or -1. */
static inline int source_byte(struct source *source)
{
    if (source->at == source->have && !source_fill(source)) return -1;
    return source->block[source->at++];
}

/* The byte that source_byte would give, or -1. */
static inline int source_peek(struct source *source)
{
    if (source->at == source->have && !source_fill(source)) return -1;
    return source->block[source->at];
}

/* Appends the next `size` bytes; how many there were. Stops early when the buffer fails. */
size_t source_read(struct source *source, struct bytebuf *out, size_t size);

#endif
