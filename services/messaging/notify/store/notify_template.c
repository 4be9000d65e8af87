/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_template.c: interprets a template directly from its text.
 *
 * For HTML, a small tokenizer follows the output, so the context of a value is known whichever
 * sections were taken. A value is allowed only where escaping makes it inert: in text, and in the
 * quoted value of a listed attribute. There is no way to insert a value unescaped.
 */
#include "services/messaging/notify/store/notify_template.h"

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"

enum { MAX_TAG = 128, TAG_WORK = 128 };

enum html_state {
    HTML_TEXT,
    HTML_TAG_OPEN,
    HTML_TAG,
    HTML_BEFORE_VALUE,
    HTML_UNQUOTED,
    HTML_QUOTED,
    HTML_RAW /* a comment, script or style sheet */
};

struct renderer {
    enum template_kind kind;
    bool is_check;
    struct notify_text out;
    size_t work;
    struct json scopes[TEMPLATE_MAX_DEPTH + 1];

    enum html_state state;
    size_t tag, attribute, value; /* offsets in `out` at which the current ones start */
    const char *raw_end;
};

struct template_tag {
    char sigil; /* '#', '^', '/', '!', or 0 for a value */
    bool is_url_part;
    char name[MAX_TAG + 1];
};

/* ---- HTML contexts ------------------------------------------------------------------------ */

static bool starts_with(const char *text, const char *prefix)
{
    return !ascii_ncasecmp(text, prefix, strlen(prefix));
}

static bool ends_with(const char *text, size_t size, const char *suffix)
{
    return size >= strlen(suffix) && starts_with(text + size - strlen(suffix), suffix);
}

static enum html_state end_tag(struct renderer *r)
{
    const char *tag = notify_string(&r->out) + r->tag;

    r->raw_end = starts_with(tag, "<script")  ? "</script"
                 : starts_with(tag, "<style") ? "</style"
                                              : NULL;
    return r->raw_end ? HTML_RAW : HTML_TEXT;
}

static enum html_state next_state(struct renderer *r, const char *html, size_t at)
{
    const char c = html[at];

    switch (r->state) {
    case HTML_TEXT:
    case HTML_TAG_OPEN:
        if (r->state == HTML_TAG_OPEN && (ascii_is_alpha(c) || strchr("/!?", c))) return HTML_TAG;
        r->tag = r->attribute = at;
        return c == '<' ? HTML_TAG_OPEN : HTML_TEXT;
    case HTML_TAG:
        r->raw_end = "-->";
        if (at == r->tag + 3 && starts_with(html + r->tag, "<!--")) return HTML_RAW;
        if (c == '=') return HTML_BEFORE_VALUE;
        if (!ascii_is_space(c) && strchr(" \t\r\n\f/\"'", html[at - 1])) r->attribute = at;
        return c == '>' ? end_tag(r) : HTML_TAG;
    case HTML_BEFORE_VALUE:
        r->value = at + 1;
        if (c == '"' || c == '\'') return HTML_QUOTED;
        return c == '>' ? end_tag(r) : ascii_is_space(c) ? HTML_BEFORE_VALUE : HTML_UNQUOTED;
    case HTML_UNQUOTED: return c == '>' ? end_tag(r) : ascii_is_space(c) ? HTML_TAG : HTML_UNQUOTED;
    case HTML_QUOTED: return c == html[r->value - 1] ? HTML_TAG : HTML_QUOTED;
    case HTML_RAW: break;
    }
    if (!ends_with(html, at + 1, r->raw_end)) return HTML_RAW;
    r->tag = r->attribute = at;
    return c == '>' ? HTML_TEXT : HTML_TAG;
}

static bool is_name_at(const struct renderer *r, size_t at, const char *name)
{
    const char *text = notify_string(&r->out) + at;

    return starts_with(text, name) && strchr("= \t\r\n", text[strlen(name)]);
}

static bool is_in_url(const struct renderer *r)
{
    return (is_name_at(r, r->tag, "<a") && is_name_at(r, r->attribute, "href")) ||
           (is_name_at(r, r->tag, "<img") && is_name_at(r, r->attribute, "src"));
}

static bool is_in_plain_attribute(const struct renderer *r)
{
    static const char *const names[] = {"alt", "title", "class", "lang", "width", "height"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (is_name_at(r, r->attribute, names[i])) return true;
    return false;
}

static bool has_safe_scheme(const char *url)
{
    return starts_with(url, "https://") || starts_with(url, "http://") ||
           starts_with(url, "mailto:") || starts_with(url, "tel:");
}

/* ---- output ------------------------------------------------------------------------------- */

static sdb_status emit(struct renderer *r, const char *text, size_t size)
{
    const struct buffer *out = &r->out.writer.buffer;
    size_t at = out->size;

    if (at + size > TEMPLATE_MAX_OUTPUT)
        return FAIL(SDB_LIMIT, "the result may have at most %d bytes", TEMPLATE_MAX_OUTPUT);
    sdb__notify_append(&r->out, text, size);
    for (; at < out->size && r->kind != TEMPLATE_TEXT; at++) {
        if (r->kind == TEMPLATE_HTML) r->state = next_state(r, (const char *)out->data, at);
        else if (out->data[at] < ' ' || out->data[at] == 0x7f) out->data[at] = ' ';
    }
    return r->out.pool->failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status emit_html(struct renderer *r, const struct template_tag *tag, const char *text)
{
    static const char special[] = "&<>\"'";
    static const char *const entities[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&#39;"};

    if (r->state == HTML_QUOTED && is_in_url(r)) {
        const char *before = notify_string(&r->out) + r->value;

        if (!has_safe_scheme(*before ? before : text))
            return FAIL(SDB_INVALID, "the URL with {{%s}} must start with https://, http://, "
                        "mailto: or tel:", tag->name);
        if (*before && !tag->is_url_part) text = sdb__notify_percent_encode(r->out.pool, text);
    } else if (r->state != HTML_TEXT && !(r->state == HTML_QUOTED && is_in_plain_attribute(r))) {
        return FAIL(SDB_INVALID, "{{%s}} must be in text, or in a quoted href of <a>, src of "
                    "<img>, alt, title, class, lang, width or height", tag->name);
    }
    for (;; text++) {
        const size_t size = strcspn(text, MUTANT(notify_html_not_escaped) ? "" : special);
        const char *entity;

        TRY(emit(r, text, size));
        text += size;
        if (!*text) return SDB_OK;
        entity = entities[strchr(special, *text) - special];
        TRY(emit(r, entity, strlen(entity)));
    }
}

/* ---- tags --------------------------------------------------------------------------------- */

/* The first part of a dotted name is searched from the innermost section outwards. */
static struct json look_up(struct renderer *r, unsigned depth, struct template_tag tag)
{
    char *rest = NULL;
    const char *part = strtok_r(tag.name, ".", &rest);
    struct json value = {0};

    if (!part) return r->scopes[depth];
    for (unsigned i = depth + 1; i-- && !value.from;) {
        r->work += notify_size(r->scopes[i]);
        value = json_member(r->scopes[i], part);
    }
    while ((part = strtok_r(NULL, ".", &rest)) != NULL) {
        r->work += notify_size(value);
        value = json_member(value, part);
    }
    return value;
}

static sdb_status emit_value(struct renderer *r, unsigned depth, const struct template_tag *tag)
{
    const struct json value = look_up(r, depth, *tag);
    const char *text = r->is_check ? "tel:" : sdb__notify_decode(r->out.pool, value);

    if (!r->is_check && !value.from)
        return FAIL(SDB_INVALID, "the data has no value for {{%s}}", tag->name);
    if (notify_is(value, '{') || notify_is(value, '['))
        return FAIL(SDB_INVALID, "{{%s}} is an array or object; use a section", tag->name);
    if (notify_is(value, '"') && !sdb__notify_is_text(r->out.pool, value))
        return FAIL(SDB_INVALID, "{{%s}} has a NUL character or an unpaired surrogate", tag->name);
    if (tag->is_url_part) text = sdb__notify_percent_encode(r->out.pool, text);
    return r->kind == TEMPLATE_HTML ? emit_html(r, tag, text) : emit(r, text, strlen(text));
}

/* Reads the tag that starts at *cursor. */
static sdb_status read_tag(const char **cursor, struct template_tag *out_tag)
{
    const char *start = *cursor, *at = start + 2, *end = strstr(at, "}}");
    size_t size = 0;

    if (!end) return FAIL(SDB_INVALID, "{{ has no matching }}");
    *cursor = end + 2;
    at += strspn(at, " ");
    if (strchr("#^/!", *at)) out_tag->sigil = *at++;
    if (out_tag->sigil == '!') return SDB_OK;
    at += strspn(at, " ");
    while (size < MAX_TAG && (ascii_is_alnum(*at) || (uint8_t)*at > 127 || strchr("_-.", *at)))
        out_tag->name[size++] = *at++;
    out_tag->is_url_part = !out_tag->sigil && starts_with(at, "|url");
    if (out_tag->is_url_part) at += strlen("|url");
    if (size && at + strspn(at, " ") == end) return SDB_OK;
    return FAIL(SDB_INVALID, "unsupported tag %.*s; use {{name}}, {{name|url}}, {{#name}}, "
                "{{^name}} or {{/name}}", (int)(end - start < 40 ? *cursor - start : 40), start);
}

static bool is_truthy(struct json value)
{
    if (notify_is(value, '[')) return sdb__json_next(&(struct json_steps){.of = value});
    if (notify_is(value, '"')) return notify_size(value) > 2;
    if (notify_is(value, '0') || notify_is(value, '-')) {
        for (const uint8_t *at = value.from; at < value.to && *at != 'e' && *at != 'E'; at++)
            if (*at >= '1' && *at <= '9') return true;
        return false;
    }
    return value.from && !notify_is(value, 'f') && !notify_is(value, 'n');
}

static sdb_status render_block(struct renderer *r, const char **cursor, unsigned depth,
                               const char *section, bool is_shown);

static sdb_status render_section(struct renderer *r, const char **cursor, unsigned depth,
                                 const struct template_tag *tag, bool is_shown)
{
    const struct json value = is_shown ? look_up(r, depth, *tag) : (struct json){0};
    const char *start = *cursor;

    if (depth == TEMPLATE_MAX_DEPTH)
        return FAIL(SDB_LIMIT, "sections may nest at most %d deep", TEMPLATE_MAX_DEPTH);
    r->work += notify_size(value);
    is_shown = r->is_check || (is_shown && is_truthy(value) == (tag->sigil == '#'));
    r->scopes[depth + 1] = tag->sigil == '#' ? value : r->scopes[depth];
    if (!is_shown || tag->sigil == '^' || !notify_is(value, '['))
        return render_block(r, cursor, depth + 1, tag->name, is_shown);
    for (struct json_steps items = {.of = value}; sdb__json_next(&items);) {
        *cursor = start;
        r->scopes[depth + 1] = items.value;
        TRY(render_block(r, cursor, depth + 1, tag->name, true));
    }
    return SDB_OK;
}

/* Renders up to the end of `section`, or of the template if that is "". */
static sdb_status render_block(struct renderer *r, const char **cursor, unsigned depth,
                               const char *section, bool is_shown)
{
    for (;;) {
        const char *start = *cursor, *open = strstr(start, "{{");
        struct template_tag tag = {0};

        if (is_shown) TRY(emit(r, start, open ? (size_t)(open - start) : strlen(start)));
        if (!open) return depth ? FAIL(SDB_INVALID, "{{/%s}} is missing", section) : SDB_OK;
        *cursor = open;
        TRY(read_tag(cursor, &tag));
        r->work += TAG_WORK + (size_t)(*cursor - start);
        if (r->work > TEMPLATE_MAX_WORK)
            return FAIL(SDB_LIMIT, "rendering may examine at most %d bytes of template and data",
                        TEMPLATE_MAX_WORK);
        if (tag.sigil == '/')
            return strcmp(tag.name, section) ? FAIL(SDB_INVALID, "unexpected {{/%s}}", tag.name)
                                             : SDB_OK;
        if (tag.sigil == '#' || tag.sigil == '^')
            TRY(render_section(r, cursor, depth, &tag, is_shown));
        else if (!tag.sigil && is_shown)
            TRY(emit_value(r, depth, &tag));
    }
}

sdb_status sdb__notify_render(struct notify_pool *pool, enum template_kind kind, const char *source,
                              struct json data, size_t *work, const char **out_text)
{
    struct renderer r = {kind, !data.from, {.pool = pool}, *work, {data}, .raw_end = ""};
    const sdb_status status = render_block(&r, &source, 0, "", true);

    *work = r.work;
    *out_text = notify_string(&r.out);
    return status;
}
