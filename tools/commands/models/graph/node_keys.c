/* SPDX-License-Identifier: Apache-2.0 */
/* node_keys.c: the id spaces of an import (node_keys.h). */
#include "tools/commands/models/graph/node_keys.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { SAME_ID_BYTES_MAX = 32 * 1024 * 1024, DIGITS_MAX = 24 };

struct id_space *node_keys_space(const struct node_keys *keys, const char *name)
{
    struct id_space *similar = NULL;

    for (struct id_space *space = keys->spaces; space; space = space->next) {
        if (!strcmp(space->name, name)) return space;
        if (!strcasecmp(space->name, name)) similar = space;
    }
    return similar;
}

struct id_space *node_keys_need_space(struct node_keys *keys, const char *name)
{
    struct id_space *space = node_keys_space(keys, name);

    if (space && !strcmp(space->name, name)) return space;
    space = calloc(1, sizeof *space);
    if (space) space->name = strdup(name);
    if (!space || !space->name || sdb_table_new(NULL, &space->others) != SDB_OK) {
        if (space) free(space->name);
        free(space);
        return NULL;
    }
    space->next = keys->spaces;
    keys->spaces = space;
    return space;
}

/* A string key never looks like an integer, so both kinds share a table as text. */
static sdb_slice key_text(const sdb_graph_value *key, char digits[DIGITS_MAX])
{
    uint64_t rest = key->integer < 0 ? 0 - (uint64_t)key->integer : (uint64_t)key->integer;
    char *at = digits + DIGITS_MAX;

    if (key->type == SDB_GRAPH_STRING) return (sdb_slice){key->string, key->size};
    do *--at = (char)('0' + rest % 10);
    while (rest /= 10);
    if (key->integer < 0) *--at = '-';
    return (sdb_slice){at, (size_t)(digits + DIGITS_MAX - at)};
}

sdb_status node_keys_add(struct id_space *space, const sdb_graph_value *key, uint64_t id)
{
    char digits[DIGITS_MAX];

    if (key->type != SDB_GRAPH_INTEGER || (uint64_t)key->integer != id ||
        id / 8 >= SAME_ID_BYTES_MAX)
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the table stores only pointers */
        return sdb_table_put(space->others, key_text(key, digits), (void *)(uintptr_t)(id + 1),
                             NULL);
    if (id / 8 >= space->same_id_bytes) {
        const size_t bytes = id / 4 + 1;
        uint8_t *larger = realloc(space->same_ids, bytes);

        if (!larger) return SDB_NOMEM;
        memset(larger + space->same_id_bytes, 0, bytes - space->same_id_bytes);
        space->same_ids = larger;
        space->same_id_bytes = bytes;
    }
    space->same_ids[id / 8] |= (uint8_t)(1 << id % 8);
    return SDB_OK;
}

static sdb_status find_in_index(struct node_keys *keys, const struct id_space *space,
                                const sdb_graph_value *value, uint64_t *out_id)
{
    const sdb_graph_index index = {SDB_GRAPH_NODE, *space->name ? space->name : NULL,
                                   space->indexed_key, 1};
    sdb_graph_step step;
    sdb_status status = sdb_graph_find(keys->txn, keys->graph, &index, value, &keys->cursor);

    if (status == SDB_OK) status = sdb_graph_next(keys->cursor, &step);
    if (status == SDB_OK) *out_id = step.node;
    return status == SDB_END ? SDB_NOTFOUND : status;
}

sdb_status node_keys_find(struct node_keys *keys, struct id_space *space,
                          const sdb_graph_value *key, uint64_t *out_id)
{
    const uint64_t integer = (uint64_t)key->integer;
    char digits[DIGITS_MAX];
    sdb_status status;
    sdb_slice text;

    if (key->type == SDB_GRAPH_INTEGER && integer / 8 < space->same_id_bytes &&
        space->same_ids[integer / 8] >> integer % 8 & 1) {
        *out_id = integer;
        return SDB_OK;
    }
    text = key_text(key, digits);
    *out_id = (uintptr_t)sdb_table_get(space->others, text) - 1;
    if (*out_id != UINTPTR_MAX) return SDB_OK;
    if (!space->indexed_key) return SDB_NOTFOUND;
    status = find_in_index(keys, space, key, out_id);
    if (status == SDB_NOTFOUND && key->type == SDB_GRAPH_INTEGER)
        status = find_in_index(keys, space, &(sdb_graph_value){SDB_GRAPH_STRING,
                                                               (uint32_t)text.size,
                                                               .string = text.data}, out_id);
    return status == SDB_OK ? node_keys_add(space, key, *out_id) : status;
}

void node_keys_done(struct node_keys *keys)
{
    sdb_graph_cursor_close(keys->cursor);
    for (struct id_space *space = keys->spaces, *next; space; space = next) {
        next = space->next;
        sdb_table_free(space->others);
        free(space->same_ids);
        free(space->indexed_key);
        free(space->name);
        free(space);
    }
    *keys = (struct node_keys){0};
}
