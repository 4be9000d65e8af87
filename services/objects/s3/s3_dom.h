/* SPDX-License-Identifier: Apache-2.0 */
/* s3_dom.h: reads XML into a tree with expat, and writes XML. Any thread may call these. */
#ifndef SDB_SERVICES_OBJECTS_S3_S3_DOM_H
#define SDB_SERVICES_OBJECTS_S3_S3_DOM_H

#include "engine/text/text_writer.h"

enum { XML_MAX_BYTES = 4 << 20, XML_MAX_ELEMENTS = 60000 };

struct xml_node {
    const char *name;
    const char *text; /* "" if it has children */
    struct xml_node *parent, *first, *last, *next;
};

/* Attributes are ignored. SDB_INVALID: malformed, past a limit, or with a DOCTYPE. */
sdb_status sdb__s3api_xml_parse(struct arena *arena, sdb_slice text, struct xml_node **out_root);

/* The first of a node and its later siblings that has this name. */
static inline const struct xml_node *xml_find(const struct xml_node *node, const char *name)
{
    while (node && strcmp(node->name, name) != 0) node = node->next;
    return node;
}

/* `parent` may be NULL. */
static inline const struct xml_node *xml_child(const struct xml_node *parent, const char *name)
{
    return parent ? xml_find(parent->first, name) : NULL;
}

static inline const struct xml_node *xml_next(const struct xml_node *node)
{
    return xml_find(node->next, node->name);
}

/* The text of a child, or NULL if there is no such child. */
static inline const char *xml_text(const struct xml_node *parent, const char *name)
{
    const struct xml_node *child = xml_child(parent, name);

    return child ? child->text : NULL;
}

#define XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

/* Each writes one element. A NULL text writes nothing. */
void sdb__s3api_xml_string(struct text_writer *out, const char *name, const char *text);
void sdb__s3api_xml_number(struct text_writer *out, const char *name, uint64_t number);
void sdb__s3api_xml_time(struct text_writer *out, const char *name, uint64_t unix_ms);

static inline void xml_write_flag(struct text_writer *out, const char *name, bool flag)
{
    sdb__s3api_xml_string(out, name, flag ? "true" : "false");
}

static inline void xml_write_etag(struct text_writer *out, const char *etag)
{
    sdb__write_format(out, "<ETag>&quot;%s&quot;</ETag>", etag);
}

#endif
