/* SPDX-License-Identifier: Apache-2.0 */
/* page_isolation.c: both ends of reading HTML in a child process. */
#include "services/web/search/page_content.h"

/* Above the budget of page_html.c, which gives the better message. */
#define HTML_PROCESS_MEMORY (UINT64_C(1) << 30)

/* A reply is this, and then the parts. */
struct page_summary {
    uint64_t sizes[PAGE_PARTS];
    int64_t date, no_index, no_follow;
};

static sdb_status read_html_in_child(sdb_slice html, uint64_t argument, struct text_writer *out)
{
    struct page_content content = {0};
    struct page_summary summary;
    sdb_status status;

    (void)argument;
    for (size_t i = 0; i < PAGE_PARTS; i++) content.parts[i].allocator = out->allocator;
    status = sdb__content_html(html.data, &content);
    summary = (struct page_summary){{0}, content.date, content.no_index, content.no_follow};
    for (size_t i = 0; i < PAGE_PARTS; i++) summary.sizes[i] = content.parts[i].buffer.size;
    sdb__write_bytes(out, &summary, sizeof summary);
    for (size_t i = 0; i < PAGE_PARTS; i++) {
        sdb__write_bytes(out, content.parts[i].buffer.data, summary.sizes[i]);
        out->failed |= content.parts[i].failed;
    }
    sdb__content_done(&content);
    return status;
}

const struct isolated_parser sdb__parser_html = {"HTML", read_html_in_child};

bool sdb__content_unpack(sdb_slice reply, struct page_content *out)
{
    const char *bytes = reply.data;
    struct page_summary summary;
    size_t at = sizeof summary;

    if (reply.size < at) return false;
    memcpy(&summary, bytes, at);
    for (size_t i = 0; i < PAGE_PARTS; i++) {
        const size_t size = summary.sizes[i];

        if (size > reply.size - at || (i == PART_LINKS && size && bytes[at + size - 1]))
            return false;
        sdb__write_bytes(&out->parts[i], bytes + at, size);
        at += size;
    }
    out->date = summary.date;
    out->no_index = summary.no_index;
    out->no_follow = summary.no_follow;
    return at == reply.size;
}

sdb_status sdb__content_html_isolated(struct parser_process *process, const char *html,
                                      struct page_content *out)
{
    const struct parser_call call = {&sdb__parser_html, text_slice(html), 0, HTML_PROCESS_MEMORY};
    struct arena arena = {.allocator = out->parts->allocator};
    sdb_slice reply;
    sdb_status status = sdb__parser_call(process, &call, &arena, &reply);

    if (status == SDB_OK && !sdb__content_unpack(reply, out)) {
        sdb__parser_stop(process);
        status = FAIL(SDB_INVALID, "the HTML parser's result is malformed");
    }
    sdb__arena_done(&arena);
    return status;
}
