/* SPDX-License-Identifier: Apache-2.0 */
/* geo_text.h: what the WKT and GeoJSON readers and writers share. */
#ifndef SDB_INDEX_GEO_TEXT_H
#define SDB_INDEX_GEO_TEXT_H

#include "engine/base/ascii.h"
#include "index/geo/geometry/wkb.h"

/*
 * Converts text to EWKB in one pass. A header has to state its ordinates before the text may have
 * shown them, so the reader assumes X and Y. If the first evidence says otherwise it stops with
 * SDB_END, and sdb__geo_reader_run() starts it again with the right ordinates.
 */
struct geo_reader {
    const char *format; /* for messages */
    const uint8_t *start, *at, *end;
    struct geo_writer out;
    unsigned ordinates;
    bool ordinates_known;
    struct geo_xy position; /* the last one that was read */
};

/* Runs `read` on the text after any byte order mark, and checks that only whitespace follows. */
SDB_MUST_USE sdb_status sdb__geo_reader_run(const sdb_allocator *a, const char *format,
                                            const void *text, size_t size,
                                            sdb_status (*read)(struct geo_reader *r),
                                            struct buffer *out);

/* Skips whitespace and returns the next byte, or -1 at the end. */
static inline int reader_peek(struct geo_reader *r)
{
    while (r->at < r->end && ascii_is_space(*r->at)) r->at++;
    return r->at < r->end ? *r->at : -1;
}

static inline bool reader_accept(struct geo_reader *r, int c)
{
    if (reader_peek(r) != c) return false;
    r->at++;
    return true;
}

/* Fails with SDB_INVALID, naming r->at and quoting the text there. */
sdb_status sdb__geo_reader_fail(const struct geo_reader *r, const char *problem);
/* SDB_LIMIT if `depth` exceeds GEO_DEPTH_MAX. */
SDB_MUST_USE sdb_status sdb__geo_reader_depth(const struct geo_reader *r, unsigned depth);
/* Records the ordinates that the text has just shown. SDB_END: see struct geo_reader. */
SDB_MUST_USE sdb_status sdb__geo_reader_ordinates(struct geo_reader *r, unsigned ordinates);
/* Reads a finite number and writes it as ordinate `index` of a vertex. */
SDB_MUST_USE sdb_status sdb__geo_reader_number(struct geo_reader *r, unsigned index);
/* Writes the ordinates of an empty point. */
void sdb__geo_reader_empty_point(struct geo_reader *r);

static inline void geo_write_text(struct geo_writer *w, const char *text)
{
    sdb__geo_write(w, text, strlen(text));
}

/* Writes the ordinates of a vertex, with `separator` between them. */
void sdb__geo_write_vertex(struct geo_writer *w, const struct geo_path *path, uint32_t vertex,
                           char separator, int decimals);

#endif
