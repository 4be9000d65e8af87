/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_html.c: reads HTML with gumbo.
 *
 * gumbo has no limits, takes quadratic time on deep nesting, and cannot survive a failed
 * allocation. It therefore allocates from an arena, and the allocator leaves it with siglongjmp()
 * once the page exceeds its limit on memory, CPU time or depth. It runs in a child process
 * (page_isolation.c), which a failed assertion ends. Nothing here recurses over the tree.
 */
#include "services/web/search/page_content.h"

#ifdef HAVE_GUMBO
#include <gumbo.h>
#include <setjmp.h>
#include <time.h>

#include "engine/base/clock.h"
#include "engine/base/dynamic_library.h"

enum {
    BASE_NS = 250000000,
    NS_PER_BYTE = 1000,
    BASE_MEMORY = 4 << 20,
    MEMORY_PER_BYTE = 200,
    MEMORY_MAX = 512 << 20,
    DEPTH_MAX = 4096,
    TEXT_RUN_BYTES = 8192
};

#define TEXT_BREAK "<wbr/sdb>"

static __typeof__(gumbo_parse_with_options) *parse_with_options;
static struct library_problem problem;

/* A new soname may number the tags differently from the header that was compiled. */
static void load_gumbo(void)
{
    static const char *const names[] = {"libgumbo.so.3", "libgumbo.so.2", "libgumbo.so.1"};
    __typeof__(gumbo_normalized_tagname) *tag_name = NULL;
    const struct library_symbol symbols[] = {
        {"gumbo_parse_with_options", (void *)&parse_with_options, false},
        {"gumbo_normalized_tagname", (void *)&tag_name, true}};

    for (size_t i = 0; i < sizeof names / sizeof *names && !parse_with_options; i++) {
        sdb__library_load(names[i], symbols, 2, &problem);
        if (!parse_with_options || !tag_name ||
            (!strcmp(tag_name(GUMBO_TAG_WBR), "wbr") && !strcmp(tag_name(GUMBO_TAG_TT), "tt")))
            continue;
        parse_with_options = NULL;
        problem = (struct library_problem){"its version does not match this build of sdb"};
    }
}

/* ---- preparing the input ------------------------------------------------------------------ */

/*
 * gumbo 0.10 fails assertions on some misnested SVG, MathML, templates and frames. These tags are
 * renamed, to raw text elements where their content is not wanted.
 * Returns the rest of the input.
 */
static const char *rename_tag(const char *name, struct text_writer *out)
{
    static const char *const renamed[][2] = {{"svg", "noembed"}, {"template", "noframes"},
                                             {"math", "span"},   {"isindex", "br"},
                                             {"frameset", "div"}, {"frame", "embed"}};
    size_t size = 0;

    while (ascii_is_alpha(name[size])) size++;
    if (!strchr(" \t\n\f\r/>", name[size])) return name;
    for (size_t i = 0; i < sizeof renamed / sizeof *renamed; i++) {
        if (ascii_to_lower(*name) != *renamed[i][0]) continue;
        if (ascii_ncasecmp(name, renamed[i][0], size) != 0 || renamed[i][0][size]) continue;
        write_text(out, name[strcspn(name, "<>") - 1] == '/' ? "embed" : renamed[i][1]);
        return name + size;
    }
    return name;
}

/*
 * Also puts TEXT_BREAK into long text, in which gumbo would not call the allocator. In raw text and
 * in quoted values it is no tag, and remove_text_breaks() takes it out again.
 */
static void prepare(const char *html, struct text_writer *out)
{
    const char *copied = html;
    bool is_in_tag = false;
    char quote = 0;

    for (const char *at = html; *at;) {
        const char *name = at + 1 + (at[1] == '/');
        const ptrdiff_t excess = at - copied - TEXT_RUN_BYTES;

        if (*at == '<' && ascii_is_alpha(*name)) {
            sdb__write_bytes(out, copied, (size_t)(name - copied));
            copied = at = rename_tag(name, out);
            is_in_tag = true;
            quote = 0;
        } else if (excess > 0 && (!is_in_tag || quote) &&
                   (*at == ' ' || (excess > 64 && (*at & 0xc0) != 0x80))) {
            sdb__write_bytes(out, copied, (size_t)(at - copied));
            write_text(out, TEXT_BREAK);
            copied = at;
        } else if (!is_in_tag && excess < 0) { /* to the next tag or break */
            for (ptrdiff_t left = -excess; *++at && *at != '<' && --left;) continue;
        } else if (quote && *at != quote && excess < 0) {
            for (ptrdiff_t left = -excess; *++at && *at != '<' && *at != quote && --left;) continue;
        } else {
            if (*at == quote) quote = 0;
            else if (is_in_tag && !quote && (*at == '"' || *at == '\'')) quote = *at;
            else if (!quote && *at == '>') is_in_tag = false;
            at++;
        }
    }
    sdb__write_bytes(out, copied, strlen(copied) + 1);
}

/* ---- parsing within a budget -------------------------------------------------------------- */

struct parse_budget {
    struct arena arena;
    size_t max_bytes, calls;
    uint64_t cpu_deadline_ns, check_ns; /* the CPU clock is slow to read, so it is read late */
    const GumboNode *last_block;        /* the latest allocation with the size of a node */
    const GumboNode *last_element;
    sdb_status status; /* of the latest allocation */
    sigjmp_buf escape;
};

static uint64_t thread_cpu_ns(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static bool has_time(struct parse_budget *budget)
{
    uint64_t used_ns;

    if (++budget->calls % 16 || sdb__clock_now_ns() < budget->check_ns) return true;
    used_ns = thread_cpu_ns();
    if (used_ns >= budget->cpu_deadline_ns) return false;
    budget->check_ns = sdb__clock_now_ns() + (budget->cpu_deadline_ns - used_ns);
    return true;
}

/*
 * One misnested end tag takes time quadratic in the depth without allocating, so has_time cannot
 * interrupt it. gumbo does not report the depth, but its elements can be recognized among the
 * allocations: no string or pointer array of their size starts with the integer GUMBO_NODE_ELEMENT.
 * An element is measured when the next one appears, because by then it has a parent.
 */
static sdb_status check_depth(struct parse_budget *budget)
{
    size_t depth = 0;

    if (!budget->last_block || budget->last_block->type != GUMBO_NODE_ELEMENT) return SDB_OK;
    for (const GumboNode *node = budget->last_element; node; node = node->parent)
        if (depth++ > DEPTH_MAX)
            return FAIL(SDB_LIMIT, "the HTML has more than %d nested elements", DEPTH_MAX);
    budget->last_element = budget->last_block;
    return SDB_OK;
}

static sdb_status try_allocate(struct parse_budget *budget, size_t size, void **out_memory)
{
    if (budget->arena.used_bytes + size >= budget->max_bytes || !has_time(budget))
        return FAIL(SDB_LIMIT, "the HTML exceeds the parser's limit on time or memory");
    *out_memory = sdb__arena_alloc(&budget->arena, size ? size : 1);
    if (!*out_memory) return FAIL(SDB_NOMEM, "out of memory");
    if (size != sizeof(GumboNode)) return SDB_OK;
    TRY(check_depth(budget));
    budget->last_block = memset(*out_memory, 0, size);
    return SDB_OK;
}

static void *allocate(void *context, size_t size)
{
    struct parse_budget *budget = context;
    void *memory = NULL;

    budget->status = try_allocate(budget, size, &memory);
    if (budget->status != SDB_OK) siglongjmp(budget->escape, 1);
    return memory;
}

static void keep_memory(void *context, void *memory)
{
    (void)context;
    (void)memory;
}

static __attribute__((noinline)) sdb_status parse(struct parse_budget *budget,
                                                  const struct buffer *html, GumboNode **out_root)
{
    const GumboOptions options = {allocate, keep_memory, budget, .tab_stop = 8, .max_errors = 0,
                                  .fragment_context = GUMBO_TAG_LAST};

    if (sigsetjmp(budget->escape, 0)) return budget->status;
    *out_root = parse_with_options(&options, (const char *)html->data, html->size - 1)->root;
    return SDB_OK;
}

/* ---- reading the tree --------------------------------------------------------------------- */

struct tree_walk {
    struct page_content *out;
    const GumboNode *title, *heading, *hidden; /* the outermost open element of each kind */
};

static const char *attribute(const GumboElement *element, const char *name)
{
    for (unsigned i = 0; i < element->attributes.length; i++) {
        const GumboAttribute *found = element->attributes.data[i];

        if (!strcmp(found->name, name)) return found->value;
    }
    return "";
}

static void add_link(struct page_content *out, const char *target, size_t size)
{
    if (!size || *target == '#') return;
    sdb__write_bytes(&out->parts[PART_LINKS], target, size);
    sdb__write_bytes(&out->parts[PART_LINKS], "", 1);
}

static void read_meta(const GumboElement *meta, struct page_content *out)
{
    const char *name = attribute(meta, *attribute(meta, "name") ? "name" : "property");
    const char *content = attribute(meta, "content"), *target = strchr(content, '=');
    int64_t date;

    if (!ascii_casecmp(name, "robots") || !ascii_casecmp(name, CRAWLER_NAME)) {
        sdb__content_directives(out, content);
    } else if (!ascii_casecmp(name, "description") && !out->parts[PART_DESCRIPTION].buffer.size) {
        sdb__content_append(&out->parts[PART_DESCRIPTION], text_slice(content));
    } else if (!ascii_casecmp(name, "date") || !strcmp(name, "article:published_time") ||
               !strcmp(name, "article:modified_time")) {
        if (sdb__site_parse_date(text_slice(content), &date) && date > out->date) out->date = date;
    } else if (target && !ascii_casecmp(attribute(meta, "http-equiv"), "refresh")) {
        target += strspn(target, "= '\"");
        add_link(out, target, strcspn(target, "'\""));
    }
}

static void add_text(struct tree_walk *walk, const char *text)
{
    struct text_writer *parts = walk->out->parts;

    if (walk->hidden) return;
    sdb__content_append(&parts[walk->title ? PART_TITLE : PART_BODY], text_slice(text));
    if (walk->heading) sdb__content_append(&parts[PART_HEADINGS], text_slice(text));
}

/* Every tag but these ends a word. */
static void separate(struct tree_walk *walk, const GumboNode *node)
{
    static const GumboTag inline_tags[] = {
        GUMBO_TAG_A,    GUMBO_TAG_B,    GUMBO_TAG_I,     GUMBO_TAG_U,    GUMBO_TAG_EM,
        GUMBO_TAG_SPAN, GUMBO_TAG_CODE, GUMBO_TAG_TT,    GUMBO_TAG_FONT, GUMBO_TAG_STRONG,
        GUMBO_TAG_MARK, GUMBO_TAG_SUB,  GUMBO_TAG_SMALL, GUMBO_TAG_ABBR, GUMBO_TAG_WBR};

    for (size_t i = 0; i < sizeof inline_tags / sizeof *inline_tags; i++)
        if (node->v.element.tag == inline_tags[i]) return;
    add_text(walk, " ");
}

static void enter(struct tree_walk *walk, const GumboNode *node)
{
    const GumboElement *element = &node->v.element;
    const GumboTag tag = element->tag;
    struct page_content *out = walk->out;
    const char *target = "";

    separate(walk, node);
    if (tag == GUMBO_TAG_A || tag == GUMBO_TAG_AREA) {
        struct page_content link = {0};

        sdb__content_directives(&link, attribute(element, "rel"));
        if (!link.no_follow) target = attribute(element, "href");
    }
    if (tag == GUMBO_TAG_IFRAME || tag == GUMBO_TAG_EMBED) target = attribute(element, "src");
    add_link(out, target, strlen(target));
    if (tag == GUMBO_TAG_META) read_meta(element, out);
    if (tag == GUMBO_TAG_IMG) add_text(walk, attribute(element, "alt"));
    if (tag == GUMBO_TAG_BASE && !out->parts[PART_BASE].buffer.size)
        write_text(&out->parts[PART_BASE], attribute(element, "href"));
    if (tag == GUMBO_TAG_TITLE && !out->parts[PART_TITLE].buffer.size) walk->title = node;
    if (tag >= GUMBO_TAG_H1 && tag <= GUMBO_TAG_H6 && !walk->heading) walk->heading = node;
    if (!walk->hidden &&
        (tag == GUMBO_TAG_SCRIPT || tag == GUMBO_TAG_STYLE || tag == GUMBO_TAG_NOEMBED ||
         tag == GUMBO_TAG_NOFRAMES || tag == GUMBO_TAG_IFRAME || tag == GUMBO_TAG_SELECT ||
         tag == GUMBO_TAG_NAV || !strcmp(attribute(element, "role"), "navigation") ||
         !strcmp(attribute(element, "class"), "nosearch")))
        walk->hidden = node;
}

static void leave(struct tree_walk *walk, const GumboNode *node)
{
    separate(walk, node);
    if (walk->title == node) walk->title = NULL;
    if (walk->heading == node) walk->heading = NULL;
    if (walk->hidden == node) walk->hidden = NULL;
}

/* It sets each child's parent and index, and so relies only on the lists of children. */
static void walk_tree(GumboNode *root, struct page_content *out)
{
    struct tree_walk walk = {.out = out};
    GumboNode *parent = root;

    for (size_t next = 0; parent != root || next < root->v.element.children.length;) {
        GumboNode *node;

        if (next == parent->v.element.children.length) {
            leave(&walk, parent);
            next = parent->index_within_parent + 1;
            parent = parent->parent;
            continue;
        }
        node = parent->v.element.children.data[next];
        node->parent = parent;
        node->index_within_parent = next++;
        if (node->type == GUMBO_NODE_TEXT || node->type == GUMBO_NODE_WHITESPACE)
            add_text(&walk, node->v.text.text);
        if (node->type != GUMBO_NODE_ELEMENT) continue;
        enter(&walk, node);
        parent = node;
        next = 0;
    }
}

static void remove_text_breaks(struct buffer *text)
{
    const size_t break_size = strlen(TEXT_BREAK);
    size_t kept = 0;

    for (size_t at = 0; at < text->size;) {
        const uint8_t *found = memmem(text->data + at, text->size - at, TEXT_BREAK, break_size);
        const size_t size = found ? (size_t)(found - text->data) - at : text->size - at;

        if (kept != at) memmove(text->data + kept, text->data + at, size);
        kept += size;
        at += size + break_size;
    }
    text->size = kept;
}

sdb_status sdb__content_html(const char *html, struct page_content *out)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct text_writer prepared = {.allocator = out->parts->allocator};
    struct parse_budget budget = {.arena.allocator = prepared.allocator};
    GumboNode *root = NULL;
    sdb_status status;

    (void)pthread_once(&once, load_gumbo);
    if (!parse_with_options) return FAIL(SDB_IO, "reading HTML needs gumbo: %s", problem.text);
    prepare(html, &prepared);
    budget.max_bytes = BASE_MEMORY + MEMORY_PER_BYTE * prepared.buffer.size;
    if (budget.max_bytes > MEMORY_MAX) budget.max_bytes = MEMORY_MAX;
    budget.cpu_deadline_ns = thread_cpu_ns() + BASE_NS + NS_PER_BYTE * prepared.buffer.size;
    status = prepared.failed ? SDB_NOMEM : parse(&budget, &prepared.buffer, &root);
    if (root) walk_tree(root, out);
    for (size_t i = 0; i < PAGE_PARTS; i++) remove_text_breaks(&out->parts[i].buffer);
    sdb__arena_done(&budget.arena);
    writer_done(&prepared);
    return status;
}

#else

sdb_status sdb__content_html(const char *html, struct page_content *out)
{
    (void)html;
    (void)out;
    return FAIL(SDB_IO, "reading HTML needs gumbo; install libgumbo-dev and build sdb again");
}

#endif
