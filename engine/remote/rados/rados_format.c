/* SPDX-License-Identifier: Apache-2.0 */
/* rados_format.c: parses URLs, and encodes and validates the header object. */
#include "engine/remote/rados/rados_format.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/ascii_text.h"
#include "engine/text/duration.h"
#include "engine/text/percent.h"

#define MAGIC "sdbrados"

enum { FORMAT_VERSION = 1, DEFAULT_TIMEOUT_S = 30, DEFAULT_LEASE_S = 10, SECONDS_MAX = 3600 };
enum { DEFAULT_PATIENCE_S = 900 };

/* ---- URLs --------------------------------------------------------------------------------- */

/* Copies a name and advances *text past it. */
static bool take_name(const char **text, char out[RADOS_NAME_MAX + 1])
{
    size_t size = 0;

    while (ascii_is_alnum((*text)[size]) || ((*text)[size] && strchr("._-", (*text)[size]))) size++;
    if (!size || size > RADOS_NAME_MAX) return false;
    memcpy(out, *text, size);
    out[size] = '\0';
    *text += size;
    return true;
}

static sdb_status take_number(const char *name, const char *text, unsigned min, unsigned max,
                              unsigned *out_number)
{
    uint64_t number;

    if (!ascii_read_number(&text, &number) || *text || number < min || number > max)
        return FAIL(SDB_INVALID, "%s in a rados:// URL must be from %u to %u", name, min, max);
    *out_number = (unsigned)number;
    return SDB_OK;
}

/* A duration in whole seconds, or a number of seconds. */
static sdb_status take_seconds(const char *name, const char *text, unsigned *out_seconds)
{
    uint64_t ms;

    if (!sdb__duration_parse_ms(text, strlen(text), 0, &ms) || !ms)
        return take_number(name, text, 1, SECONDS_MAX, out_seconds);
    if (ms % 1000 || ms / 1000 > SECONDS_MAX)
        return FAIL(SDB_INVALID, "%s in a rados:// URL must be from 1 to %d whole seconds", name,
                    SECONDS_MAX);
    *out_seconds = (unsigned)(ms / 1000);
    return SDB_OK;
}

static sdb_status set_option(struct rados_url *url, const char *name, const char *value)
{
    unsigned flag;

    if (!strcmp(name, "timeout")) return take_seconds(name, value, &url->timeout_s);
    if (!strcmp(name, "lease")) return take_seconds(name, value, &url->lease_s);
    if (!strcmp(name, "patience")) return take_seconds(name, value, &url->patience_s);
    if (!strcmp(name, "takeover") || !strcmp(name, "reconnect")) {
        TRY(take_number(name, value, 0, 1, &flag));
        *(*name == 't' ? &url->takes_over : &url->reconnects) = flag;
    } else if (!strcmp(name, "namespace")) {
        if (!take_name(&value, url->name_space) || *value)
            return FAIL(SDB_INVALID, "namespace in a rados:// URL has 1 to %d letters, digits, "
                                     "dots, hyphens and underscores", RADOS_NAME_MAX);
    } else if (!strcmp(name, "id")) {
        if (!take_name(&value, url->id) || *value)
            return FAIL(SDB_INVALID, "id in a rados:// URL must be a Ceph user, such as admin");
    } else if (!strcmp(name, "conf") || !strcmp(name, "keyring")) {
        (void)snprintf(*name == 'c' ? url->conf : url->keyring, RADOS_OPTION_MAX + 1, "%s", value);
    } else {
        return FAIL(SDB_INVALID, "the options of a rados:// URL are conf, id, keyring, lease, "
                                 "namespace, patience, reconnect, takeover and timeout");
    }
    return SDB_OK;
}

static sdb_status take_option(struct rados_url *url, const char *text, size_t size)
{
    char copy[RADOS_OPTION_MAX + 1], *equals;

    if (size > RADOS_OPTION_MAX)
        return FAIL(SDB_INVALID, "an option of a rados:// URL has at most %d bytes",
                    RADOS_OPTION_MAX);
    memcpy(copy, text, size);
    copy[size] = '\0';
    equals = strchr(copy, '=');
    if (!equals || !equals[1] || !sdb__percent_decode_form(equals + 1))
        return FAIL(SDB_INVALID, "an option of a rados:// URL has the form NAME=VALUE, as in "
                                 "?takeover=1, with percent escapes");
    *equals = '\0';
    return set_option(url, copy, equals + 1);
}

sdb_status sdb__rados_parse_url(const char *text, struct rados_url *out_url)
{
    const bool has_scheme = sdb_rados_is_url(text);

    *out_url = (struct rados_url){.lease_s = DEFAULT_LEASE_S, .reconnects = true};
    if (has_scheme) text += strlen(RADOS_SCHEME);
    if (!has_scheme || !take_name(&text, out_url->pool) || *text++ != '/' ||
        !take_name(&text, out_url->name) || (*text && *text != '?'))
        return FAIL(SDB_INVALID, "a Ceph URL has the form rados://POOL/NAME; each name has 1 to %d "
                                 "letters, digits, dots, hyphens and underscores", RADOS_NAME_MAX);
    (void)snprintf(out_url->base, sizeof out_url->base, RADOS_SCHEME "%s/%s", out_url->pool,
                   out_url->name);
    for (size_t size; *text; text += size) {
        size = strcspn(++text, "&");
        TRY(take_option(out_url, text, size));
    }
    if (!out_url->patience_s)
        out_url->patience_s = out_url->timeout_s ? out_url->timeout_s : DEFAULT_PATIENCE_S;
    if (!out_url->timeout_s) out_url->timeout_s = DEFAULT_TIMEOUT_S;
    return SDB_OK;
}

/* ---- the header object -------------------------------------------------------------------- */

void sdb__rados_put_entry(uint8_t *header, size_t index, const struct rados_entry *entry)
{
    uint8_t *to = header + RADOS_HEAD_SIZE + index * RADOS_ENTRY_SIZE;

    memset(to, 0, RADOS_ENTRY_SIZE);
    put_u64(to, entry->number);
    put_u64(to + 8, entry->size);
    put_u32(to + 16, entry->count);
    put_u32(to + 20, entry->reach);
    to[24] = entry->kind;
    memcpy(to + 25, entry->name, strlen(entry->name));
}

struct rados_entry sdb__rados_get_entry(const uint8_t *header, size_t index)
{
    const uint8_t *from = header + RADOS_HEAD_SIZE + index * RADOS_ENTRY_SIZE;
    struct rados_entry entry = {.number = get_u64(from), .size = get_u64(from + 8),
                                .count = get_u32(from + 16), .reach = get_u32(from + 20),
                                .kind = from[24]};

    memcpy(entry.name, from + 25, RADOS_SUFFIX_MAX);
    return entry;
}

void sdb__rados_put_head(uint8_t *header, const struct rados_head *head)
{
    const size_t checked = rados_header_size(head->entry_count) - 8;

    put_u64(header, get_u64(MAGIC));
    put_u32(header + 8, FORMAT_VERSION);
    put_u32(header + 12, head->entry_count);
    put_u64(header + 16, head->id);
    put_u64(header + 24, head->revision);
    put_u64(header + 32, head->epoch);
    put_u64(header + 40, head->owner);
    put_u64(header + 48, head->next_number);
    put_u64(header + checked, sdb__digest(header, checked, 0));
}

static bool is_valid(const struct rados_entry *entry, uint64_t next_number)
{
    return entry->kind >= RADOS_FILE && entry->kind <= RADOS_DELETED &&
           entry->number < next_number && entry->count <= entry->reach &&
           entry->reach <= RADOS_OBJECTS_MAX &&
           entry->size <= (uint64_t)entry->count * RADOS_OBJECT_BYTES;
}

sdb_status sdb__rados_get_head(const uint8_t *header, size_t size, struct rados_head *out_head)
{
    if (size < rados_header_size(0) || get_u64(header) != get_u64(MAGIC))
        return FAIL(SDB_CORRUPT, "is damaged, or is not an sdb database");
    if (get_u64(header + size - 8) != sdb__digest(header, size - 8, 0))
        return FAIL(SDB_CORRUPT, "is damaged: its checksum does not match");
    if (get_u32(header + 8) != FORMAT_VERSION)
        return FAIL(SDB_INVALID, "has format version %u, but this sdb reads only version %d",
                    get_u32(header + 8), FORMAT_VERSION);
    *out_head = (struct rados_head){get_u64(header + 16), get_u64(header + 24),
                                    get_u64(header + 32), get_u64(header + 40),
                                    get_u64(header + 48), get_u32(header + 12)};
    if (out_head->entry_count > RADOS_FILES_MAX ||
        size != rados_header_size(out_head->entry_count) || !out_head->epoch ||
        out_head->epoch > INT64_MAX || out_head->next_number > INT64_MAX)
        return FAIL(SDB_CORRUPT, "is damaged: a field is out of range");
    for (size_t i = 0; i < out_head->entry_count; i++) {
        const struct rados_entry entry = sdb__rados_get_entry(header, i);

        if (!is_valid(&entry, out_head->next_number))
            return FAIL(SDB_CORRUPT, "is damaged: entry %zu is not valid", i);
    }
    return SDB_OK;
}
