/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_xml.c: collects the fields of a reply from expat's events. Children of the root are fields or
 * entries; children of an entry are its fields; STS has its keys one level deeper; anything else is
 * ignored. A document type declaration is rejected, so no entity is ever expanded or fetched.
 */
#include "engine/remote/s3/s3_xml.h"

#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/text/expat_library.h"
#include "engine/remote/s3/s3_text.h"
#include "engine/text/ascii_text.h"
#include "engine/text/percent.h"
#include "engine/text/timestamp.h"

void sdb__s3_document_done(struct s3_document *document)
{
    const sdb_allocator *a = document->arena.allocator;

    sdb__mem_free(a, document->entries);
    sdb__arena_done(&document->arena);
    *document = (struct s3_document){.arena.allocator = a};
}

sdb_status sdb__s3_xml_load(void)
{
    return sdb__expat_load("S3");
}

#ifdef HAVE_EXPAT

struct xml_reader {
    XML_Parser parser;
    struct s3_document *document;
    sdb_status status;
    unsigned depth;
    bool is_in_entry, is_url_encoded;
    size_t text_size; /* S3_XML_TOKEN_MAX + 1 if the text did not fit */
    char text[S3_XML_TOKEN_MAX + 1];
};

static sdb_status malformed(const char *why)
{
    return FAIL(SDB_IO, "the store sent a malformed reply: %s", why);
}

static void stop_unless_ok(struct xml_reader *reader, sdb_status status)
{
    if (status == SDB_OK) return;
    reader->status = status;
    (void)sdb__expat()->StopParser(reader->parser, XML_FALSE);
}

static sdb_status begin_element(struct xml_reader *reader, const char *name)
{
    struct s3_document *d = reader->document;

    reader->text_size = 0;
    if (++reader->depth > S3_XML_DEPTH_MAX) return malformed("its elements are nested too deeply");
    if (reader->depth == 1) {
        d->root = sdb__s3_format(&d->arena, "%.64s", name);
        return d->root ? SDB_OK : SDB_NOMEM;
    }
    if (reader->depth > 2) return SDB_OK;
    reader->is_in_entry =
        !strcmp(name, "Contents") || !strcmp(name, "CommonPrefixes") || !strcmp(name, "Upload");
    if (!reader->is_in_entry) return SDB_OK;
    if (d->count == S3_XML_ENTRIES_MAX) return malformed("one page has over 10,000 entries");
    TRY(sdb__mem_reserve(d->arena.allocator, (void *)&d->entries, &d->capacity, d->count + 1,
                         sizeof *d->entries));
    d->entries[d->count++] = (struct s3_entry){0};
    return SDB_OK;
}

static sdb_status copy_text(struct xml_reader *reader, char **out_text)
{
    const bool is_token = out_text == &reader->document->session_token;

    if (reader->text_size > (is_token ? S3_XML_TOKEN_MAX : S3_XML_TEXT_MAX))
        return malformed(is_token ? "a token has over 16 KiB" : "a field has over 4,096 bytes");
    *out_text = sdb__s3_format(&reader->document->arena, "%s", reader->text);
    return *out_text ? SDB_OK : SDB_NOMEM;
}

static sdb_status end_entry_field(struct xml_reader *reader, const char *name)
{
    struct s3_entry *entry = &reader->document->entries[reader->document->count - 1];
    const char *text = reader->text;

    if (!strcmp(name, "Key") || !strcmp(name, "Prefix")) return copy_text(reader, &entry->key);
    if (!strcmp(name, "UploadId")) return copy_text(reader, &entry->upload_id);
    if (!strcmp(name, "LastModified")) entry->info.modified_ms = sdb__http_date_ms(text);
    if (!strcmp(name, "ETag") && !sdb__s3_parse_etag(text, &entry->info.etag))
        return malformed("an ETag is not valid");
    if (!strcmp(name, "Size") && (!ascii_read_number(&text, &entry->info.size) || *text))
        return malformed("a size is not a number");
    return SDB_OK;
}

static sdb_status end_credential(struct xml_reader *reader, const char *name)
{
    struct s3_document *d = reader->document;

    if (!strcmp(name, "AccessKeyId")) return copy_text(reader, &d->access_key_id);
    if (!strcmp(name, "SecretAccessKey")) return copy_text(reader, &d->secret);
    if (!strcmp(name, "SessionToken")) return copy_text(reader, &d->session_token);
    return strcmp(name, "Expiration") != 0 ? SDB_OK : copy_text(reader, &d->expiration);
}

static sdb_status end_element(struct xml_reader *reader, const char *name)
{
    struct s3_document *d = reader->document;
    const unsigned depth = reader->depth--;

    reader->text[reader->text_size > S3_XML_TOKEN_MAX ? 0 : reader->text_size] = '\0';
    if (depth == 3 && reader->is_in_entry) return end_entry_field(reader, name);
    if (depth == 4) return end_credential(reader, name);
    if (depth != 2) return SDB_OK;
    if (!strcmp(name, "Region")) return copy_text(reader, &d->region);
    if (!strcmp(name, "Code")) return copy_text(reader, &d->code);
    if (!strcmp(name, "Message") && *reader->text) return copy_text(reader, &d->message);
    if (!strcmp(name, "UploadId")) return copy_text(reader, &d->upload_id);
    if (!strcmp(name, "NextContinuationToken")) return copy_text(reader, &d->next_token);
    if (!strcmp(name, "IsTruncated")) d->is_truncated = !strcmp(reader->text, "true");
    if (!strcmp(name, "EncodingType")) reader->is_url_encoded = !strcmp(reader->text, "url");
    return SDB_OK;
}

/* Expat may deliver a few more events after it was stopped, so each handler checks the status. */
static void on_start(void *context, const XML_Char *name, const XML_Char **attributes)
{
    struct xml_reader *reader = context;

    (void)attributes;
    if (reader->status == SDB_OK) stop_unless_ok(reader, begin_element(reader, name));
}

static void on_end(void *context, const XML_Char *name)
{
    struct xml_reader *reader = context;

    if (reader->status == SDB_OK) stop_unless_ok(reader, end_element(reader, name));
}

static void on_text(void *context, const XML_Char *text, int size)
{
    struct xml_reader *reader = context;

    if (reader->text_size + (size_t)size > S3_XML_TOKEN_MAX) {
        reader->text_size = S3_XML_TOKEN_MAX + 1;
        return;
    }
    memcpy(reader->text + reader->text_size, text, (size_t)size);
    reader->text_size += (size_t)size;
}

static void on_doctype(void *context, const XML_Char *name, const XML_Char *system_id,
                       const XML_Char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    stop_unless_ok(context, malformed("it has a DOCTYPE, as a web page does"));
}

static int compare_entries(const void *a, const void *b)
{
    return strcmp(((const struct s3_entry *)a)->key, ((const struct s3_entry *)b)->key);
}

/* A listing has its objects first and its folders after them. */
static sdb_status finish_entries(struct s3_document *d, bool is_url_encoded)
{
    for (size_t i = 0; i < d->count; i++) {
        char *key = d->entries[i].key;

        if (!key) return malformed("an entry has no key");
        if (is_url_encoded && !sdb__percent_decode_form(key))
            return malformed("a key has a bad escape");
        if (strlen(key) > OBJECT_KEY_MAX) return malformed("a key has over 1,024 bytes");
    }
    if (d->count) qsort(d->entries, d->count, sizeof *d->entries, compare_entries);
    return SDB_OK;
}

sdb_status sdb__s3_xml_parse(const void *data, size_t size, struct s3_document *document)
{
    const struct expat_functions *expat = sdb__expat();
    struct xml_reader reader = {.document = document};
    const char *text = data;

    if (size > S3_XML_MAX) return malformed("it is larger than 16 MiB");
    /* While it completes an upload, a store sends spaces to keep the connection alive. */
    for (; size && (*text == ' ' || *text == '\n' || *text == '\r'); size--) text++;
    if (!size) return malformed("it is empty");
    reader.parser = expat->ParserCreate(NULL);
    if (!reader.parser) return FAIL(SDB_NOMEM, "out of memory for an XML parser");
    expat->SetUserData(reader.parser, &reader);
    expat->SetElementHandler(reader.parser, on_start, on_end);
    expat->SetCharacterDataHandler(reader.parser, on_text);
    expat->SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    if (expat->Parse(reader.parser, text, (int)size, XML_TRUE) != XML_STATUS_OK &&
        reader.status == SDB_OK)
        reader.status = malformed(expat->ErrorString(expat->GetErrorCode(reader.parser)));
    expat->ParserFree(reader.parser);
    TRY(reader.status);
    return finish_entries(document, reader.is_url_encoded);
}

#else

sdb_status sdb__s3_xml_parse(const void *data, size_t size, struct s3_document *document)
{
    (void)data, (void)size, (void)document;
    return sdb__s3_xml_load();
}

#endif
