/* SPDX-License-Identifier: Apache-2.0 */
/* page_content.c: plain text and Markdown, and what all formats share. */
#include "services/web/search/page_content.h"

#include "services/web/search/web_encodings.h"

enum { TITLE_BYTES = 500 };

#define DIRECTIVE_SEPARATORS ",; \t\r\n"

/* The size of the terminal colour code that starts with an escape character, or 0. */
static size_t colour_code_size(const uint8_t *text, size_t size)
{
    size_t at = 2;

    while (at < size && (ascii_is_digit(text[at]) || text[at] == ';')) at++;
    return at < size && text[1] == '[' && text[at] == 'm' ? at + 1 : 0;
}

void sdb__content_append(struct text_writer *out, sdb_slice text)
{
    const uint8_t *from = text.data;
    size_t size = out->buffer.size;
    uint8_t *to;

    if (sdb__buffer_reserve(out->allocator, &out->buffer, size + text.size) != SDB_OK) {
        out->failed = true;
        return;
    }
    to = out->buffer.data;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = from[i];
        const size_t code = c == 0x1b ? colour_code_size(from + i, text.size - i) : 0;

        if (code) {
            i += code - 1;
            continue;
        }
        if (c == 0xc2 && i + 1 < text.size && (from[i + 1] <= 0xa0 || from[i + 1] == 0xad)) {
            if (from[++i] == 0xad) continue; /* a soft hyphen */
            c = ' ';
        }
        if (c > ' ') to[size++] = c;
        else if (size && to[size - 1] != ' ') to[size++] = ' ';
    }
    out->buffer.size = size;
}

static bool is_word(const char *text, size_t size, const char *word)
{
    return size == strlen(word) && !ascii_ncasecmp(text, word, size);
}

void sdb__content_directives(struct page_content *content, const char *list)
{
    for (size_t size; *(list += strspn(list, DIRECTIVE_SEPARATORS)); list += size) {
        size = strcspn(list, DIRECTIVE_SEPARATORS ":");
        if (list[size] != ':') {
            content->no_index |= is_word(list, size, "noindex") || is_word(list, size, "none");
            content->no_follow |= is_word(list, size, "nofollow") || is_word(list, size, "none");
        } else if (is_word(list, size, CRAWLER_NAME)) {
            size++;
        } else if (!ascii_ncasecmp(list, "max-", 4) || is_word(list, size, "unavailable_after")) {
            size = strcspn(list, ",;");
        } else {
            return; /* the rest is for another crawler */
        }
    }
}

/* The first heading is the title. */
static void read_markdown(const char *line, struct page_content *out)
{
    bool is_code = false;

    for (size_t size; *(line += strspn(line, "\r\n")); line += size) {
        const size_t level = strspn(line, "#");
        sdb_slice text;

        size = strcspn(line, "\r\n");
        text = (sdb_slice){line, size + 1};
        if (!strncmp(line, "```", 3) || !strncmp(line, "~~~", 3)) is_code = !is_code;
        if (!is_code && level && (line[level] == ' ' || line[level] == '\t')) {
            const bool has_title = out->parts[PART_TITLE].buffer.size;

            text = (sdb_slice){line + level, text.size - level};
            sdb__content_append(&out->parts[has_title ? PART_HEADINGS : PART_TITLE], text);
        }
        sdb__content_append(&out->parts[PART_BODY], text);
    }
}

static sdb_status read_decoded(struct text_writer *text, enum page_format format,
                               struct parser_process *process, struct page_content *out)
{
    struct buffer *title = &out->parts[PART_TITLE].buffer;

    sdb__write_bytes(text, "", 1);
    if (text->failed) return SDB_NOMEM;
    for (size_t i = strlen(written(text).data); i + 1 < text->buffer.size; i++)
        if (!text->buffer.data[i]) text->buffer.data[i] = ' ';
    if (format == PAGE_HTML && process)
        TRY(sdb__content_html_isolated(process, written(text).data, out));
    else if (format == PAGE_HTML) TRY(sdb__content_html(written(text).data, out));
    else if (format == PAGE_MARKDOWN) read_markdown(written(text).data, out);
    else sdb__content_append(&out->parts[PART_BODY], written(text));
    if (title->size > TITLE_BYTES)
        for (title->size = TITLE_BYTES; title->size && (title->data[title->size] & 0xc0) == 0x80;)
            title->size--;
    for (size_t i = 0; i < PAGE_PARTS; i++) {
        struct buffer *part = &out->parts[i].buffer;

        if (out->parts[i].failed) return SDB_NOMEM;
        if (part->size && part->data[part->size - 1] == ' ') part->size--;
    }
    return SDB_OK;
}

static sdb_status encode_queries(struct text_writer *links, const char *encoding)
{
    struct text_writer old = *links;
    sdb_status status;

    *links = (struct text_writer){.allocator = old.allocator};
    status = sdb__encoding_escape_queries(written(&old), encoding, links);
    writer_done(&old);
    return status;
}

sdb_status sdb__content_read(const sdb_allocator *allocator, sdb_slice bytes,
                             enum page_format format, const char *content_type,
                             struct parser_process *process, struct page_content *out)
{
    struct text_writer text = {.allocator = allocator};
    const char *encoding = NULL;
    sdb_status status;

    *out = (struct page_content){0};
    for (size_t i = 0; i < PAGE_PARTS; i++) out->parts[i].allocator = allocator;
    status = sdb__content_decode(bytes, format == PAGE_HTML, content_type, &text, &encoding);
    if (status == SDB_OK) status = read_decoded(&text, format, process, out);
    if (status == SDB_OK && encoding) status = encode_queries(&out->parts[PART_LINKS], encoding);
    writer_done(&text);
    return status;
}

void sdb__content_done(struct page_content *content)
{
    for (size_t i = 0; i < PAGE_PARTS; i++) writer_done(&content->parts[i]);
}
