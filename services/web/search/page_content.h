/* SPDX-License-Identifier: Apache-2.0 */
/* page_content.h: extracts the text and the links of a page or file. Any thread may call these. */
#ifndef SDB_SERVICES_WEB_SEARCH_PAGE_CONTENT_H
#define SDB_SERVICES_WEB_SEARCH_PAGE_CONTENT_H

#include "services/core/parser_process.h"
#include "services/web/search/search_index.h"

#define CRAWLER_NAME "sdbbot"

enum { PAGE_BYTES_MAX = 8 << 20 };

enum page_format { PAGE_OTHER, PAGE_HTML, PAGE_MARKDOWN, PAGE_TEXT };

enum page_part {
    PART_TITLE,
    PART_HEADINGS,
    PART_DESCRIPTION,
    PART_BODY,
    PART_BASE,
    PART_LINKS, /* as written, each followed by a NUL */
    PAGE_PARTS
};

struct page_content {
    struct text_writer parts[PAGE_PARTS];
    int64_t date; /* Unix seconds, or 0 */
    bool no_index, no_follow;
};

/*
 * `content_type` may name the charset, or be NULL. SDB_INVALID and SDB_LIMIT concern only this
 * page; SDB_IO means that gumbo or sdb-parser is missing. HTML is read in `process`; tests
 * pass NULL to read it here. Call sdb__content_done also after a failure.
 */
sdb_status sdb__content_read(const sdb_allocator *allocator, sdb_slice bytes,
                             enum page_format format, const char *content_type,
                             struct parser_process *process, struct page_content *out);
void sdb__content_done(struct page_content *content);
/* Applies the value of X-Robots-Tag, or of <meta name="robots">. */
void sdb__content_directives(struct page_content *content, const char *list);

/* Converts a page to UTF-8 (page_charset.c). The encoding is NULL unless it is a legacy one. */
sdb_status sdb__content_decode(sdb_slice bytes, bool is_html, const char *content_type,
                               struct text_writer *out, const char **out_encoding);
/* Parses NUL-terminated UTF-8 (page_html.c). */
sdb_status sdb__content_html(const char *html, struct page_content *out);
/* The same in a child process, and the reader of its reply (page_isolation.c). */
sdb_status sdb__content_html_isolated(struct parser_process *process, const char *html,
                                      struct page_content *out);
bool sdb__content_unpack(sdb_slice reply, struct page_content *out);
/* Appends text, with one space for each run of white space and control characters. */
void sdb__content_append(struct text_writer *out, sdb_slice text);

extern const struct isolated_parser sdb__parser_html;

#endif
