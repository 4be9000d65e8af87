/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_paths.c: see json_paths.h.
 *
 * The scanner descends the trie and the document together, and only validates the values that no
 * path enters. An index from the end is known once its array has been passed, so that element is
 * read a second time.
 */
#include "engine/text/json_paths.h"

#include <assert.h>

#include "engine/base/status.h"
#include "engine/text/json_walk.h"

/* ---- the trie ----------------------------------------------------------------------------- */

static bool is_same_step(const struct json_path_node *a, const struct json_path_node *b)
{
    if (!a->name || !b->name) return !a->name && !b->name && a->index == b->index;
    return a->name_size == b->name_size && memcmp(a->name, b->name, a->name_size) == 0;
}

/* Moves *at to its child for a step, which is added if it is new. */
static sdb_status descend_path(struct json_paths *paths, struct arena *arena,
                               const struct json_step *step, struct json_path_node **at)
{
    struct json_path_node wanted = {.name_size = step->size, .index = step->number};
    struct json_path_node **link = &(*at)->children;

    if (step->name) {
        char *name = sdb__arena_alloc(arena, step->size + 1);

        if (!name) return SDB_NOMEM;
        wanted.name = memcpy(name, step->name, step->size);
        if (step->string.from) wanted.name_size = sdb__json_unescape(step->string, (uint8_t *)name);
    }
    while (*link && !is_same_step(*link, &wanted)) link = &(*link)->next;
    if (!*link) {
        *link = sdb__arena_alloc(arena, sizeof **link);
        if (!*link) return SDB_NOMEM;
        wanted.number = ++paths->last_number;
        **link = wanted;
    }
    *at = *link;
    return SDB_OK;
}

sdb_status sdb__json_paths_add(struct json_paths *paths, struct arena *arena, const char *path,
                               size_t size, unsigned *out_number)
{
    struct json_path_node *node = &paths->root;
    const char *end;

    if (!size || *path != '$') return SDB_END;
    end = path + size;
    path++;
    for (unsigned steps = 0; path < end; steps++) {
        struct json_step step;

        if (steps == JSON_PATH_STEPS_MAX || !sdb__json_step(&path, end, &step)) return SDB_END;
        TRY(descend_path(paths, arena, &step, &node));
    }
    *out_number = node->number;
    return SDB_OK;
}

/* ---- the search --------------------------------------------------------------------------- */

struct path_search {
    const uint8_t *text, *end;
    struct json_span *spans;
    struct json_notes notes;
};

static const uint8_t *search_object(struct path_search *s, const struct json_path_node *node,
                                    const uint8_t *at, int depth);
static const uint8_t *search_array(struct path_search *s, const struct json_path_node *node,
                                   const uint8_t *at, int depth);

/* Passes a value, and records it as that of a node unless this is NULL. */
static INLINE const uint8_t *search_value(struct path_search *s, const struct json_path_node *node,
                                          const uint8_t *at, const uint8_t *end, int depth)
{
    const uint8_t *to;

    if (node && node->children && json_opens_items(*at))
        to = *at == '{' ? search_object(s, node, at, depth + 1)
                        : search_array(s, node, at, depth + 1);
    else
        to = json_value_end(at, end, depth, &s->notes);
    if (node && to)
        s->spans[node->number] = (struct json_span){(uint32_t)(at - s->text), (uint32_t)(to - at)};
    return to;
}

static const uint8_t *search_object(struct path_search *s, const struct json_path_node *node,
                                    const uint8_t *at, int depth)
{
    const uint8_t *const end = s->end;
    struct json_items items = {.is_object = true};

    while (json_advance(&at, end, &items, &s->notes)) {
        const struct json_path_node *child = node->children;

        while (child && !(json_key_equals(&items, &s->notes, child->name, child->name_size) &&
                          child->name))
            child = child->next;
        at = search_value(s, child && !s->spans[child->number].size ? child : NULL, at, end, depth);
    }
    return at;
}

/* The element at an index of a valid array, which has it. */
static const uint8_t *find_element_again(struct path_search *s, const uint8_t *at, int64_t index)
{
    struct json_items items = {.is_object = false};

    while (json_advance(&at, s->end, &items, &s->notes) && index--)
        at = json_value_end(at, s->end, 0, &s->notes);
    assert(at);
    return at;
}

static const uint8_t *search_array(struct path_search *s, const struct json_path_node *node,
                                   const uint8_t *at, int depth)
{
    const uint8_t *const end = s->end, *const bracket = at, *last = NULL;
    struct json_items items = {.is_object = false};
    const struct json_path_node *child;
    int64_t count = 0;

    for (; json_advance(&at, end, &items, &s->notes); count++) {
        for (child = node->children; child && (child->name || child->index != count);)
            child = child->next;
        last = at;
        at = search_value(s, child, at, end, depth);
    }
    for (child = at && last ? node->children : NULL; child; child = child->next) {
        const int64_t index = child->name || child->index >= 0 ? -1 : count + child->index;

        if (index >= 0)
            (void)search_value(s, child,
                               index == count - 1 ? last : find_element_again(s, bracket, index),
                               end, depth);
    }
    return at;
}

bool sdb__json_paths_find(const struct json_paths *paths, const uint8_t *text, uint32_t size,
                          struct json_span *spans, bool *out_has_blanks)
{
    struct path_search s = {.text = text, .end = size ? text + size : text, .spans = spans};
    const uint8_t *at = json_blanks_end(text, s.end, &s.notes);

    static_assert((int)JSON_PATH_STEPS_MAX < (int)DEPTH_JSON, "the trie cannot lead too deep");
    if (at == s.end) return false;
    memset(spans, 0, (paths->last_number + 1) * sizeof *spans);
    at = search_value(&s, &paths->root, at, s.end, 0);
    *out_has_blanks = s.notes.has_blanks;
    return at && (at == s.end || sdb__json_blanks_end(at, s.end, &s.notes) == s.end);
}
