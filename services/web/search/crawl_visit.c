/* SPDX-License-Identifier: Apache-2.0 */
/* crawl_visit.c: fetches one URL, updates its document, and queues its links. */
#include <stdio.h>
#include <time.h>

#include "engine/base/mutant.h"
#include "engine/net/url.h"
#include "services/web/search/crawler.h"
#include "services/web/search/search_tally.h"

enum { ATTEMPTS_MAX = 3, LINKS_BYTES_MAX = 4 << 20, LINKS_MAX = 100000 };

struct page_visit {
    struct crawl *crawl;
    struct frontier_item item;
    uint64_t rowid;
    struct page_record old, page;
    bool has_document, is_indexed; /* before and after the visit */
    struct fetched fetched;
    struct page_content content;
    struct text_writer links, json;
    struct tally distinct;
    struct parser_process *parser;
};

sdb_status sdb__crawl_outcome(struct fetched *out, enum fetch_outcome outcome, const char *note)
{
    out->outcome = outcome;
    (void)snprintf(out->note, sizeof out->note, "%s", note);
    return SDB_OK;
}

static sdb_status load_old(struct page_visit *v)
{
    const struct crawl *crawl = v->crawl;
    const char *copy;
    sdb_slice value;
    sdb_status status;

    TRY(sdb__site_get(crawl->txn, crawl->index, RECORD_PAGE, v->rowid, &value));
    TRY(keep_slice(&v->fetched.arena, value, &copy));
    TRY(sdb__crawl_decode_page((sdb_slice){copy, value.size}, &v->old));
    status = sdb__site_get(crawl->txn, crawl->index, RECORD_ATTRIBUTES, v->rowid, &value);
    v->has_document = status == SDB_OK;
    if (!v->has_document || v->old.options_digest != crawl->options.digest)
        v->old.etag = v->old.modified = ""; /* the content is needed, changed or not */
    return status;
}

/* ---- links -------------------------------------------------------------------------------- */

/* A link that is out of scope ends here, before its host could be looked up. */
static sdb_status add_link(struct page_visit *v, const char *link, const struct web_url *base)
{
    const size_t start = v->links.buffer.size, known = v->distinct.count;
    const char *url;

    if (start > LINKS_BYTES_MAX || known == LINKS_MAX) {
        v->crawl->numbers[CRAWL_OVER_LIMIT]++;
        return SDB_OK;
    }
    if (sdb__crawl_resolve(text_slice(link), base, &v->links) != SDB_OK)
        return v->links.failed ? SDB_NOMEM : SDB_OK;
    url = (const char *)v->links.buffer.data + start;
    if (sdb__crawl_wants(&v->crawl->options, url) && strcmp(url, v->item.url) != 0)
        TRY(sdb__tally_add(&v->distinct, text_slice(url), 1, 0));
    if (v->distinct.count == known) v->links.buffer.size = start;
    return SDB_OK;
}

static sdb_status resolve_links(struct page_visit *v, sdb_slice links, sdb_slice base_link)
{
    const char *link = links.data, *end = link + links.size;
    struct web_url own, base;

    TRY(sdb__crawl_base(v->item.url, &own));
    if (sdb__web_url_parse(base_link.data, base_link.size, &own, &base) != SDB_OK) base = own;
    for (size_t count = 1; link < end; link += strlen(link) + 1, count++) {
        if (count % 1024 == 0) TRY(sdb__site_poll(v->crawl->index));
        TRY(add_link(v, link, &base));
    }
    v->page.links = written(&v->links);
    return SDB_OK;
}

static sdb_status follow_links(const struct page_visit *v)
{
    const bool is_redirect = v->fetched.outcome == FETCH_REDIRECT;
    struct frontier_item next = {v->page.links.data, v->item.depth + !is_redirect,
                                 .redirects = (uint8_t)(is_redirect ? v->item.redirects + 1 : 0)};

    for (const char *end = next.url + v->page.links.size; next.url < end;
         next.url += strlen(next.url) + 1)
        if (sdb__crawl_wants(&v->crawl->options, next.url)) TRY(sdb__crawl_enqueue(v->crawl, next));
    return SDB_OK;
}

static sdb_status take_redirect(struct page_visit *v)
{
    const char *location = v->fetched.location;

    if (v->item.redirects == CRAWL_REDIRECTS_MAX)
        return sdb__crawl_report(v->crawl, CRAWL_ERRORS, v->item.url, "more than 10 redirects");
    TRY(resolve_links(v, (sdb_slice){location, strlen(location) + 1}, text_slice("")));
    if (v->page.links.size) return SDB_OK;
    (void)snprintf(v->fetched.note, CRAWL_NOTE_BYTES, "redirects to itself or out of scope: %s",
                   location);
    return sdb__crawl_report(v->crawl, CRAWL_SKIPPED, v->item.url, v->fetched.note);
}

/* ---- documents ---------------------------------------------------------------------------- */

static void write_member(struct text_writer *out, const char *name, sdb_slice text)
{
    if (!text.size) return;
    sdb__write_format(out, "%c\"%s\":", out->buffer.size ? ',' : '{', name);
    sdb__write_string(out, text.data, text.size);
}

static void write_segment(struct text_writer *out, const char *name, const char *segment)
{
    size_t size = strcspn(segment, "/?");
    char text[SEARCH_ID_MAX];

    if (size < sizeof text && sdb__url_decode(segment, size, false, text, &size) == SDB_OK)
        write_member(out, name, (sdb_slice){text, size});
}

static sdb_status store_page(struct page_visit *v)
{
    static const char *const parts[] = {"title", "headings", "description", "body"};
    static const char *const formats[] = {"", "html", "markdown", "text"};
    const char *url = v->item.url, *host = url + strcspn(url, "/") + 2;
    const char *rest = url + strlen(sdb__crawl_scope_of(&v->crawl->options, url));
    const time_t date = v->content.date ? v->content.date : v->fetched.date;
    struct text_writer *out = &v->json;
    struct tm t;

    write_member(out, "url", text_slice(url));
    write_segment(out, "site", host);
    if (rest[strcspn(rest, "/?")] == '/') write_segment(out, "section", rest);
    write_member(out, "format", text_slice(formats[v->fetched.format]));
    if (date > 0 && gmtime_r(&date, &t) && t.tm_year < 1000)
        sdb__write_format(out, ",\"date\":\"%d-%02d-%02dT%02d:%02d:%02dZ\"", t.tm_year + 1900,
                          t.tm_mon + 1, t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec);
    if (!v->content.parts[PART_TITLE].buffer.size)
        write_segment(out, "title", strrchr(url, '/') + 1);
    for (size_t i = 0; i <= PART_BODY; i++)
        write_member(out, parts[i], written(&v->content.parts[i]));
    write_text(out, "}");
    if (out->failed) return SDB_NOMEM;
    return sdb__crawl_backlog_add(v->crawl, out);
}

/*
 * All nodes must agree on this. A page's text may differ between their requests, and a folder's
 * location between their machines, so only the URL below the scope counts.
 */
static bool is_own_part(const struct crawl_options *options, const char *url)
{
    const char *relative = url + strlen(sdb__crawl_scope_of(options, url));

    return rowid_of(text_slice(relative)) % options->parts == options->part;
}

/* The first URL with some content gets the document. */
static sdb_status claim_content(struct page_visit *v)
{
    struct crawl *crawl = v->crawl;
    const uint64_t content = v->page.content;
    sdb_slice first;
    const sdb_status status = sdb__site_get(crawl->txn, crawl->index, RECORD_CONTENT, content,
                                            &first);

    if (status == SDB_OK) {
        (void)snprintf(v->fetched.note, CRAWL_NOTE_BYTES, "a duplicate of %.*s", (int)first.size,
                       (const char *)first.data);
        return sdb__crawl_report(crawl, CRAWL_DUPLICATES, v->item.url, v->fetched.note);
    }
    TRY(ok_if_missing(status));
    crawl->numbers[CRAWL_READ]++;
    v->is_indexed = is_own_part(&crawl->options, v->item.url);
    crawl->numbers[v->has_document && content == v->old.content ? CRAWL_UNCHANGED : CRAWL_INDEXED]
        += v->is_indexed;
    return sdb__site_put(crawl->txn, crawl->index, RECORD_CONTENT, content,
                         text_slice(v->item.url));
}

static sdb_status take_content(struct page_visit *v)
{
    const struct fetched *f = &v->fetched;
    const struct text_writer *parts = v->content.parts;
    const sdb_status status = sdb__content_read(v->links.allocator, written(&f->body), f->format,
                                                f->content_type, v->parser, &v->content);
    const sdb_slice title = written(&parts[PART_TITLE]), body = written(&parts[PART_BODY]);

    TRY(v->crawl->backlog.status); /* that is not this page's error */
    if (status == SDB_INVALID || status == SDB_LIMIT)
        return sdb__crawl_report(v->crawl, CRAWL_ERRORS, v->item.url, sdb_errmsg());
    TRY(status);
    if (!f->no_follow && !v->content.no_follow)
        TRY(resolve_links(v, written(&parts[PART_LINKS]), written(&parts[PART_BASE])));
    if (f->no_index || v->content.no_index)
        return sdb__crawl_report(v->crawl, CRAWL_SKIPPED, v->item.url, "marked noindex");
    if (!title.size && !body.size)
        return sdb__crawl_report(v->crawl, CRAWL_SKIPPED, v->item.url, "no text");
    if (f->etag) v->page.etag = f->etag;
    if (f->modified) v->page.modified = f->modified;
    v->page.content = sdb__digest(body.data, body.size, rowid_of(title)) | UINT64_C(1) << 63;
    TRY(claim_content(v));
    return v->is_indexed ? store_page(v) : SDB_OK;
}

static sdb_status take_outcome(struct page_visit *v)
{
    const char *note = v->fetched.note;

    switch (v->fetched.outcome) {
    case FETCH_CONTENT: return take_content(v);
    case FETCH_REDIRECT: return take_redirect(v);
    case FETCH_SKIPPED: return sdb__crawl_report(v->crawl, CRAWL_SKIPPED, v->item.url, note);
    case FETCH_GONE: return sdb__crawl_report(v->crawl, CRAWL_ERRORS, v->item.url, note);
    case FETCH_UNCHANGED:
        v->page = v->old;
        return claim_content(v);
    case FETCH_UNAVAILABLE: /* the page and the pages behind it stay */
        v->page = v->old;
        v->is_indexed = !MUTANT(crawler_removes_unavailable_page);
        return sdb__crawl_report(v->crawl, CRAWL_ERRORS, v->item.url, note);
    default: return SDB_OK;
    }
}

/* While robots.txt is unavailable, so are its sitemaps, and the pages that they list must stay. */
static sdb_status follow_sitemaps(struct page_visit *v)
{
    if (v->fetched.outcome == FETCH_UNAVAILABLE && !v->fetched.has_rules)
        v->crawl->numbers[CRAWL_OVER_LIMIT]++;
    return sdb__crawl_queue_sitemaps(v->crawl, v->item.url, v->fetched.sitemaps);
}

static sdb_status visit(struct crawler *crawler, struct page_visit *v)
{
    struct crawl *crawl = v->crawl;
    const bool is_web = !crawl->options.folder;

    TRY(sdb__crawl_peek(crawl, &v->fetched.arena, &v->item));
    v->rowid = rowid_of(text_slice(v->item.url));
    v->old = v->page = (struct page_record){.url = v->item.url, "", "", text_slice("")};
    TRY(ok_if_missing(load_old(v)));
    if (v->item.depth == SITEMAP_DEPTH) v->old = v->page; /* it is always read in full */
    if (v->item.depth != SITEMAP_DEPTH &&
        !sdb__crawl_wants(&crawl->options, v->item.url)) /* the folder has moved */
        TRY(sdb__crawl_outcome(&v->fetched, FETCH_SKIPPED, "out of scope"));
    else if (is_web)
        TRY(sdb__crawl_fetch(crawler, crawl, &v->item, &v->old, &v->fetched));
    else
        TRY(sdb__crawl_read_file(crawl, &v->item, &v->old, &v->fetched));
    if (v->fetched.outcome == FETCH_LATER) return SDB_OK;
    crawler->visits++;
    TRY(sdb__site_del(crawl->txn, crawl->index, RECORD_FRONTIER, crawl->numbers[CRAWL_HEAD]++));
    if (v->fetched.outcome == FETCH_UNAVAILABLE && ++v->item.attempts < ATTEMPTS_MAX)
        return sdb__crawl_enqueue(crawl, v->item);
    if (v->item.depth == SITEMAP_DEPTH)
        return sdb__crawl_take_sitemap(crawl, &v->item, &v->fetched);
    TRY(take_outcome(v));
    if (v->has_document && !v->is_indexed) TRY(sdb__crawl_remove_document(crawl, v->rowid));
    if (is_web) TRY(follow_links(v));
    if (is_web && !v->item.depth && crawl->options.finds_sitemaps) TRY(follow_sitemaps(v));
    return sdb__crawl_save_page(crawl, &v->page);
}

sdb_status sdb__crawl_visit(struct crawler *crawler, struct crawl *crawl, uint64_t *out_wait_ms)
{
    const sdb_allocator *a = crawl->index->allocator;
    struct page_visit v = {crawl, .fetched = {.arena.allocator = a, .body.allocator = a},
                           .links.allocator = a, .json.allocator = a,
                           .distinct.arena.allocator = a, .parser = &crawler->parser};
    const sdb_status status = visit(crawler, &v);

    *out_wait_ms = v.fetched.wait_ms;
    sdb__arena_done(&v.fetched.arena);
    writer_done(&v.fetched.body);
    sdb__content_done(&v.content);
    writer_done(&v.links);
    writer_done(&v.json);
    sdb__tally_done(&v.distinct);
    return status;
}
