/* SPDX-License-Identifier: Apache-2.0 */
/* warning_list.c: see warning_list.h. */
#include "engine/text/warning_list.h"

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"

static const char truncation[] = "further warnings are not shown";

/* The size of the printable character at the start of `text`, or 0. */
static size_t printable_size(const char *text)
{
    enum { CHARACTER_BYTES_MAX = 4 };

    if ((unsigned char)*text < ' ' || *text == 0x7f) return 0;
    for (size_t size = 1; size <= CHARACTER_BYTES_MAX && text[size - 1]; size++)
        if (utf8_is_valid(text, size)) return size;
    return 0;
}

void sdb__warning_clean(const char *text, char out_line[WARNING_BYTES])
{
    size_t at = 0;

    while (text[at]) {
        const size_t printable = printable_size(text + at), size = printable ? printable : 1;

        if (at + size >= WARNING_BYTES) break;
        memcpy(out_line + at, printable ? text + at : "?", size);
        at += size;
    }
    out_line[at] = '\0';
}

const char *sdb__warnings_add(struct warning_list *list, const char *line)
{
    const char *texts = (const char *)list->texts.data;
    sdb_status status = SDB_LIMIT;

    assert(list->allocator && list->count <= WARNINGS_MAX);
    if (list->is_truncated) return NULL;
    for (size_t at = 0; at < list->texts.size; at += strlen(texts + at) + 1)
        if (strcmp(texts + at, line) == 0) return NULL;
    /* The caller may be about to return an error, whose message must stay. */
    if (list->count < WARNINGS_MAX)
        ASIDE(status = sdb__buffer_append(list->allocator, &list->texts, line, strlen(line) + 1));
    list->is_truncated = status != SDB_OK;
    if (list->is_truncated) return truncation;
    list->count++;
    return line;
}

void sdb__warnings_collect(void *list, const char *line)
{
    (void)sdb__warnings_add(list, line);
}

const char *sdb__warnings_next(const struct warning_list *list, const char *previous)
{
    const char *first = (const char *)list->texts.data;
    size_t at;

    if (previous == truncation) return NULL;
    at = previous ? (size_t)(previous - first) + strlen(previous) + 1 : 0;
    assert(at <= list->texts.size);
    if (at < list->texts.size) return first + at;
    return list->is_truncated ? truncation : NULL;
}

void sdb__warnings_clear(struct warning_list *list)
{
    if (warnings_are_empty(list)) return;
    sdb__buffer_done(list->allocator, &list->texts);
    *list = (struct warning_list){.allocator = list->allocator};
}
