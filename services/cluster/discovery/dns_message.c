/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dns_message.c: the wire format of DNS.
 *
 * The parser makes one pass and never follows a compression pointer: the question is the first name
 * of a message and cannot have one, and the names of other records are only skipped.
 */
#include "services/cluster/discovery/dns_message.h"

#include <string.h>

enum {
    FLAG_RESPONSE = 0x8000,
    FLAG_OPCODE = 0x7800,
    FLAG_AUTHORITATIVE = 0x0400,
    FLAG_TRUNCATED = 0x0200,
    FLAG_RECURSION_DESIRED = 0x0100,
    FLAG_CHECKING_DISABLED = 0x0010,
    FLAG_DNSSEC_OK = 0x8000, /* in the OPT record */
    POINTER = 0xc000,
    POINTER_MAX = 0x3fff
};
enum { RECORD_FIELDS_BYTES = 10, OPT_BYTES = 1 + RECORD_FIELDS_BYTES };

bool sdb__dns_name_append(struct dns_name *name, const char *text)
{
    size_t at = name->size ? name->size - 1 : 0;

    while (*text) {
        const size_t size = strcspn(text, ".");

        if (!size || size > DNS_LABEL_MAX || at + size + 2 > DNS_NAME_MAX) return false;
        name->bytes[at++] = (uint8_t)size;
        memcpy(name->bytes + at, text, size);
        at += size;
        text += size + (text[size] == '.');
    }
    name->bytes[at] = 0;
    name->size = at + 1;
    return true;
}

/* ---- queries ------------------------------------------------------------------------------ */

struct dns_reader {
    const uint8_t *at;
    size_t left;
};

/* Returns the next `size` bytes, or NULL if the message ends before them. */
static const uint8_t *take(struct dns_reader *reader, size_t size)
{
    if (size > reader->left) return NULL;
    reader->at += size;
    reader->left -= size;
    return reader->at - size;
}

/* Returns the size of the name as it stands in the message, or 0 if it is malformed. */
static size_t skip_name(struct dns_reader *reader, bool allows_pointer)
{
    const uint8_t *start = reader->at, *label;

    while ((label = take(reader, 1)) && *label) {
        const bool is_pointer = allows_pointer && *label >= POINTER >> 8;

        if ((*label > DNS_LABEL_MAX && !is_pointer) || !take(reader, is_pointer ? 1 : *label))
            return 0;
        if (is_pointer) break;
    }
    return label && reader->at - start <= DNS_NAME_MAX ? (size_t)(reader->at - start) : 0;
}

static bool read_question(struct dns_reader *reader, struct dns_query *query)
{
    const uint8_t *name = reader->at;
    const size_t size = skip_name(reader, false);
    const uint8_t *fields = size ? take(reader, 4) : NULL;

    if (!fields) return false;
    memcpy(query->name.bytes, name, size);
    query->name.size = size;
    query->type = dns_get_u16(fields);
    query->record_class = dns_get_u16(fields + 2);
    return true;
}

/* The options of EDNS are ignored, but they must be well formed. */
static bool skip_options(struct dns_reader options)
{
    while (options.left) {
        const uint8_t *head = take(&options, 4);

        if (!head || !take(&options, dns_get_u16(head + 2))) return false;
    }
    return true;
}

static enum dns_rcode read_record(struct dns_reader *reader, bool is_additional,
                                  struct dns_query *query)
{
    const size_t name_size = skip_name(reader, true);
    const uint8_t *fields = name_size ? take(reader, RECORD_FIELDS_BYTES) : NULL;
    const struct dns_reader data = {reader->at, fields ? dns_get_u16(fields + 8) : 0};

    if (!fields || !take(reader, data.left)) return DNS_FORMERR;
    if (dns_get_u16(fields) != DNS_OPT) return DNS_NOERROR;
    if (query->has_edns || !is_additional || name_size != 1) return DNS_FORMERR;
    query->has_edns = true;
    query->udp_size = dns_get_u16(fields + 2);
    query->wants_dnssec = (dns_get_u16(fields + 6) & FLAG_DNSSEC_OK) != 0;
    if (fields[5]) return DNS_BADVERS;
    return skip_options(data) ? DNS_NOERROR : DNS_FORMERR;
}

static enum dns_rcode read_sections(const uint8_t *header, struct dns_reader *reader,
                                    struct dns_query *query)
{
    const size_t questions = dns_get_u16(header + 4);
    const size_t before_additional = (size_t)dns_get_u16(header + 6) + dns_get_u16(header + 8);
    const size_t records = before_additional + dns_get_u16(header + 10);

    if (questions > 1 || (questions && !read_question(reader, query))) return DNS_FORMERR;
    for (size_t i = 0; i < records; i++) {
        const enum dns_rcode error = read_record(reader, i >= before_additional, query);

        if (error != DNS_NOERROR) return error;
    }
    return questions && !reader->left ? DNS_NOERROR : DNS_FORMERR;
}

bool sdb__dns_parse(const uint8_t *data, size_t size, struct dns_query *out_query)
{
    struct dns_reader reader = {data, size};

    if (!take(&reader, DNS_HEADER_BYTES) || dns_get_u16(data + 2) & FLAG_RESPONSE) return false;
    *out_query = (struct dns_query){.id = dns_get_u16(data), .flags = dns_get_u16(data + 2)};
    out_query->error = read_sections(data, &reader, out_query);
    if (out_query->flags & FLAG_OPCODE) out_query->error = DNS_NOTIMP;
    return true;
}

/* ---- responses ---------------------------------------------------------------------------- */

void sdb__dns_begin(struct dns_response *response, const struct dns_query *query, bool is_tcp,
                    uint8_t *out)
{
    size_t limit = query->udp_size < DNS_PLAIN_UDP_MAX ? DNS_PLAIN_UDP_MAX : query->udp_size;
    uint8_t *at = out + DNS_HEADER_BYTES;

    if (limit > DNS_UDP_MAX) limit = DNS_UDP_MAX;
    if (is_tcp) limit = DNS_MESSAGE_MAX;
    if (query->name.size) {
        memcpy(at, query->name.bytes, query->name.size);
        at = dns_put_u16(dns_put_u16(at + query->name.size, query->type), query->record_class);
    }
    *response = (struct dns_response){.query = query, .data = out, .size = (size_t)(at - out),
                                      .limit = limit - (query->has_edns ? OPT_BYTES : 0)};
}

bool sdb__dns_add(struct dns_response *response, enum dns_section section,
                  const struct dns_record *record)
{
    const bool has_pointer = record->owner_offset && record->owner_offset <= POINTER_MAX;
    const size_t name_size = has_pointer ? 2 : record->name->size;
    const size_t size = name_size + RECORD_FIELDS_BYTES + record->size;
    uint8_t *at = response->data + response->size;

    if (size > response->limit - response->size) return false;
    if (has_pointer)
        (void)dns_put_u16(at, POINTER | record->owner_offset);
    else
        memcpy(at, record->name->bytes, name_size);
    at = dns_put_u16(dns_put_u16(at + name_size, record->type), DNS_CLASS_IN);
    at = dns_put_u16(dns_put_u32(at, record->ttl), record->size);
    memcpy(at, record->data, record->size);
    response->size += size;
    response->counts[section]++;
    return true;
}

static void add_opt(struct dns_response *response, enum dns_rcode rcode)
{
    uint8_t *at = response->data + response->size;

    *at++ = 0;
    at = dns_put_u16(dns_put_u16(at, DNS_OPT), DNS_UDP_MAX);
    at = dns_put_u16(at, (size_t)(rcode >> 4) << 8); /* the high bits of the code; version 0 */
    (void)dns_put_u16(dns_put_u16(at, response->query->wants_dnssec ? FLAG_DNSSEC_OK : 0), 0);
    response->size += OPT_BYTES;
    response->counts[DNS_ADDITIONAL]++;
}

size_t sdb__dns_finish(struct dns_response *response, enum dns_rcode rcode)
{
    const struct dns_query *query = response->query;
    size_t flags = query->flags & (FLAG_OPCODE | FLAG_RECURSION_DESIRED | FLAG_CHECKING_DISABLED);
    uint8_t *at = dns_put_u16(response->data, query->id);

    if (query->has_edns) add_opt(response, rcode);
    if (response->is_authoritative) flags |= FLAG_AUTHORITATIVE;
    if (response->is_truncated) flags |= FLAG_TRUNCATED;
    at = dns_put_u16(at, flags | FLAG_RESPONSE | (rcode & 15u));
    at = dns_put_u16(at, query->name.size != 0);
    for (size_t i = 0; i <= DNS_ADDITIONAL; i++) at = dns_put_u16(at, response->counts[i]);
    return response->size;
}
