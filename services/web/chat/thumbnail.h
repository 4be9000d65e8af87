/* SPDX-License-Identifier: Apache-2.0 */
/* thumbnail.h: small copies of PNG and JPEG images. Any thread may create one. */
#ifndef SDB_SERVICES_WEB_CHAT_THUMBNAIL_H
#define SDB_SERVICES_WEB_CHAT_THUMBNAIL_H

#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "services/core/parser_process.h"

enum { THUMBNAIL_MAX_SIDE = 400 };

/* It has the format of the original, and none of its metadata. */
struct thumbnail {
    sdb_slice data;
    const char *type; /* the media type; static */
    size_t width, height;
};

extern const struct isolated_parser sdb__parser_image;

/*
 * The result and the decoded image, of up to 4 bytes a pixel, are allocated in the arena.
 * SDB_NOTFOUND: the file has another format. SDB_LIMIT: its header announces more than
 * `max_pixels`. SDB_INVALID: it is damaged, or the library for it is missing.
 */
sdb_status sdb__thumbnail_create(struct arena *arena, sdb_slice file, uint64_t max_pixels,
                                 struct thumbnail *out_thumbnail);
/* The same in a child process, which also holds the decoded image. SDB_IO: it did not start. */
sdb_status sdb__thumbnail_create_isolated(struct arena *arena, sdb_slice file, uint64_t max_pixels,
                                          struct thumbnail *out_thumbnail);

#endif
