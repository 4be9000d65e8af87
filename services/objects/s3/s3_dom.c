/* SPDX-License-Identifier: Apache-2.0 */
/* s3_dom.c: builds the tree from expat's events, and escapes the text of replies. */
#include "services/objects/s3/s3_dom.h"

#include <inttypes.h>
#include <time.h>

#include "engine/base/status.h"
#include "engine/text/expat_library.h"
#include "engine/remote/s3/s3_text.h"
#include "engine/remote/s3/s3_xml.h"

#ifdef HAVE_EXPAT

struct tree_builder {
    XML_Parser parser;
    struct arena *arena;
    struct xml_node *root, *current;
    sdb_status status;
    size_t elements, depth, text_size;
    char text[S3_XML_TEXT_MAX];
};

static void stop_unless_ok(struct tree_builder *b, sdb_status status)
{
    if (status == SDB_OK) return;
    b->status = status;
    (void)sdb__expat()->StopParser(b->parser, XML_FALSE);
}

static sdb_status add_element(struct tree_builder *b, const char *name)
{
    struct xml_node *parent = b->current, *node = sdb__arena_alloc(b->arena, sizeof *node);

    if (++b->elements > XML_MAX_ELEMENTS || ++b->depth > S3_XML_DEPTH_MAX)
        return FAIL(SDB_INVALID, "over %d elements or %d levels", XML_MAX_ELEMENTS,
                    S3_XML_DEPTH_MAX);
    if (!node) return SDB_NOMEM;
    *node = (struct xml_node){.name = sdb__s3_format(b->arena, "%s", name), .parent = parent};
    *(!parent ? &b->root : parent->last ? &parent->last->next : &parent->first) = node;
    if (parent) parent->last = node;
    b->current = node;
    b->text_size = 0;
    return node->name ? SDB_OK : SDB_NOMEM;
}

/* Expat may deliver a few more events after it was stopped, so each handler checks the status. */
static void on_start(void *context, const XML_Char *name, const XML_Char **attributes)
{
    struct tree_builder *b = context;

    (void)attributes;
    if (b->status == SDB_OK) stop_unless_ok(b, add_element(b, name));
}

static void on_end(void *context, const XML_Char *name)
{
    struct tree_builder *b = context;
    struct xml_node *node = b->current;

    (void)name;
    if (b->status != SDB_OK) return;
    node->text = node->first ? "" : sdb__s3_format(b->arena, "%.*s", (int)b->text_size, b->text);
    b->current = node->parent;
    b->depth--;
    if (!node->text) stop_unless_ok(b, SDB_NOMEM);
}

static void on_text(void *context, const XML_Char *text, int size)
{
    struct tree_builder *b = context;

    if (b->status != SDB_OK || b->current->first) return;
    if ((size_t)size >= sizeof b->text - b->text_size) {
        stop_unless_ok(b, FAIL(SDB_INVALID, "a text has %zu bytes or more", sizeof b->text));
        return;
    }
    memcpy(b->text + b->text_size, text, (size_t)size);
    b->text_size += (size_t)size;
}

static void on_doctype(void *context, const XML_Char *name, const XML_Char *system_id,
                       const XML_Char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    stop_unless_ok(context, FAIL(SDB_INVALID, "a DOCTYPE is not allowed"));
}

sdb_status sdb__s3api_xml_parse(struct arena *arena, sdb_slice text, struct xml_node **out_root)
{
    const struct expat_functions *expat = sdb__expat();
    struct tree_builder b = {.arena = arena};

    TRY(sdb__s3_xml_load());
    if (text.size > XML_MAX_BYTES) return FAIL(SDB_INVALID, "over %d bytes", XML_MAX_BYTES);
    b.parser = expat->ParserCreate(NULL);
    if (!b.parser) return FAIL(SDB_NOMEM, "out of memory for an XML parser");
    expat->SetUserData(b.parser, &b);
    expat->SetElementHandler(b.parser, on_start, on_end);
    expat->SetCharacterDataHandler(b.parser, on_text);
    expat->SetStartDoctypeDeclHandler(b.parser, on_doctype);
    if (expat->Parse(b.parser, text.data, (int)text.size, XML_TRUE) != XML_STATUS_OK &&
        b.status == SDB_OK)
        b.status = FAIL(SDB_INVALID, "%s", expat->ErrorString(expat->GetErrorCode(b.parser)));
    expat->ParserFree(b.parser);
    *out_root = b.root;
    return b.status;
}

#else

sdb_status sdb__s3api_xml_parse(struct arena *arena, sdb_slice text, struct xml_node **out_root)
{
    (void)arena, (void)text, (void)out_root;
    return sdb__s3_xml_load();
}

#endif

/* XML 1.0 forbids most control characters even as references. Clients use encoding-type=url. */
void sdb__s3api_xml_string(struct text_writer *out, const char *name, const char *text)
{
    if (!text) return;
    sdb__write_format(out, "<%s>", name);
    for (const char *at = text; *at; at++) {
        const char *entity = *at == '<' ? "&lt;" : *at == '>' ? "&gt;" : *at == '&' ? "&amp;" : "";

        if (!*entity && (uint8_t)*at >= ' ') continue;
        sdb__write_bytes(out, text, (size_t)(at - text));
        if (*entity) write_text(out, entity);
        else sdb__write_format(out, "&#x%X;", (unsigned)*at);
        text = at + 1;
    }
    sdb__write_format(out, "%s</%s>", text, name);
}

void sdb__s3api_xml_number(struct text_writer *out, const char *name, uint64_t number)
{
    sdb__write_format(out, "<%s>%" PRIu64 "</%s>", name, number, name);
}

/* Whole seconds, as in Last-Modified: `aws s3 sync` compares the two. */
void sdb__s3api_xml_time(struct text_writer *out, const char *name, uint64_t unix_ms)
{
    const time_t seconds = (time_t)(unix_ms / 1000);
    struct tm t = {0};

    (void)gmtime_r(&seconds, &t);
    sdb__write_format(out, "<%s>%04d-%02d-%02dT%02d:%02d:%02d.000Z</%s>", name, t.tm_year + 1900,
                      t.tm_mon + 1, t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec, name);
}
