/* SPDX-License-Identifier: Apache-2.0 */
/* json_paths.h: finds the values at many paths of a JSON text in one pass, which validates it. */
#ifndef SDB_ENGINE_TEXT_JSON_PATHS_H
#define SDB_ENGINE_TEXT_JSON_PATHS_H

#include "engine/base/mem.h"
#include "engine/text/json.h"

enum { JSON_PATH_STEPS_MAX = 32 };

/* A step that some paths share. */
struct json_path_node {
    const char *name; /* NULL: it is the element at `index`, which is as in struct json_step */
    size_t name_size;
    int64_t index;
    struct json_path_node *children, *next;
    unsigned number; /* of its span */
};

/* A trie of paths. Zero it. Its root is the path $, which has the number 0. */
struct json_paths {
    struct json_path_node root;
    unsigned last_number;
};

/* A value in a text. The size is 0 if the path leads nowhere. */
struct json_span {
    uint32_t offset, size;
};

/*
 * Adds a path such as $.a."b c"[2][#-1], and returns the number of its span. SDB_END: the path is
 * malformed, or has more than JSON_PATH_STEPS_MAX steps.
 */
SDB_MUST_USE sdb_status sdb__json_paths_add(struct json_paths *paths, struct arena *arena,
                                            const char *path, size_t size, unsigned *out_number);

/*
 * Sets spans 0 to paths->last_number. Of equal keys in an object, the first counts.
 * *out_has_blanks: there are blanks between tokens. False: the text is not RFC 8259.
 */
bool sdb__json_paths_find(const struct json_paths *paths, const uint8_t *text, uint32_t size,
                          struct json_span *spans, bool *out_has_blanks);

#endif
