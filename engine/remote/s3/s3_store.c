/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_store.c: the operations of an object store as S3 requests.
 *
 * A create-only PUT and the completion of an upload are not idempotent: if the reply is lost, the
 * next attempt fails because the first one succeeded. Both store a random write ID in the object's
 * metadata, and look for it before they report that failure.
 *
 * GCS ignores conditions on a multipart upload. There, the parts are assembled under a temporary
 * key, and a copy, which can be create-only, makes the object.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_request.h"

enum {
    EMPTY_PAGES_MAX = 1000,
    COMPLETION_TIMEOUT_FACTOR = 30 /* a store may take minutes to assemble the parts */
};

#define REQUEST(verb_, method_, key_)                                                              \
    .store = (struct s3_store *)store, .cancel = cancel, .verb = (verb_), .method = (method_),     \
    .key = (key_)

/* ---- objects ------------------------------------------------------------------------------ */

static sdb_status get_range(struct object_store *store, const char *key, struct object_read *read,
                            const struct object_cancel *cancel)
{
    char range[64];
    struct s3_request request = {REQUEST("read", "GET", key), .read = read,
                                 .headers = {{"range", range}}};

    if (!read->size || read->offset > INT64_MAX)
        return sdb__s3_request_fail(&request, FAIL(SDB_INVALID, "the range is not valid"));
    if (read->size > INT64_MAX - read->offset)
        (void)snprintf(range, sizeof range, "bytes=%llu-", (unsigned long long)read->offset);
    else
        (void)snprintf(range, sizeof range, "bytes=%llu-%llu", (unsigned long long)read->offset,
                       (unsigned long long)(read->offset + read->size - 1));
    return sdb__s3_request_run(&request);
}

static sdb_status get_head(struct object_store *store, const char *key,
                           struct s3_reply_head *out_head, const struct object_cancel *cancel)
{
    struct s3_request request = {REQUEST("read", "HEAD", key)};
    const sdb_status status = sdb__s3_request_run(&request);
    char byte, message[512];
    sdb_status explained;

    *out_head = request.head;
    if (status == SDB_OK && !request.head.has_length)
        return sdb__s3_request_fail(&request, FAIL(SDB_IO, "the store's reply has no length"));
    if (request.head.status / 100 != 4 ||
        (status == SDB_NOTFOUND && atomic_load(&request.store->has_seen_bucket)))
        return status;
    /* A reply to HEAD has no body. A GET tells a missing bucket from a missing key, and so on. */
    (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    explained = get_range(store, key, &(struct object_read){.size = 1, .memory = &byte}, cancel);
    return explained < 0 ? explained : FAIL(status, "%s", message);
}

static sdb_status s3_head(struct object_store *store, const char *key, struct object_info *out_info,
                          const struct object_cancel *cancel)
{
    struct s3_reply_head head;

    TRY(get_head(store, key, &head, cancel));
    *out_info = (struct object_info){head.length, head.modified_ms, head.etag};
    return SDB_OK;
}

static sdb_status s3_get(struct object_store *store, const char *key, struct object_read *read,
                         const struct object_cancel *cancel)
{
    const sdb_status status = get_range(store, key, read, cancel);

    if (status != SDB_END) return status;
    TRY(s3_head(store, key, &read->info, cancel));
    if (read->info.size <= read->offset) return SDB_OK;
    return FAIL(SDB_IO, "cannot read %.150s/%.150s: the object was replaced while it was being "
                        "read", store->url, key);
}

static void new_write_id(char out_id[OBJECT_WRITE_ID_SIZE])
{
    (void)snprintf(out_id, OBJECT_WRITE_ID_SIZE, "%016llx%016llx",
                   (unsigned long long)sdb__random_seed(), (unsigned long long)sdb__random_seed());
}

/* Returns SDB_OK if the object has this write ID, and SDB_NOTFOUND if it does not. */
static sdb_status find_own_write(struct object_store *store, const char *key, const char *write_id,
                                 const struct object_cancel *cancel)
{
    struct s3_reply_head head;

    TRY(get_head(store, key, &head, cancel));
    return !strcmp(head.write_id, write_id) || MUTANT(s3_claims_foreign_object) ? SDB_OK
                                                                                : SDB_NOTFOUND;
}

static sdb_status s3_put(struct object_store *store, const char *key, const void *data, size_t size,
                         enum object_put_mode mode, const struct object_cancel *cancel)
{
    struct s3_request request = {REQUEST("write", "PUT", key), .body = data, .body_size = size,
                                 .creates_object = true};
    char write_id[OBJECT_WRITE_ID_SIZE];
    sdb_status status;

    if (mode == OBJECT_CREATE) {
        new_write_id(write_id);
        request.headers[0] = (struct sigv4_pair){"if-none-match", "*"};
        request.headers[1] = (struct sigv4_pair){S3_WRITE_ID_HEADER, write_id};
    }
    status = sdb__s3_request_run(&request);
    if (status != SDB_EXISTS || mode != OBJECT_CREATE) return status > 0 ? SDB_PEER : status;
    /* Even a first attempt may be a second one: libcurl resends if a kept connection was closed. */
    status = find_own_write(store, key, write_id, cancel);
    if (status != SDB_NOTFOUND) return status;
    return sdb__s3_request_fail(&request, FAIL(SDB_EXISTS, "the object already exists"));
}

static sdb_status s3_remove(struct object_store *store, const char *key,
                            const struct object_cancel *cancel)
{
    struct s3_request request = {REQUEST("delete", "DELETE", key)};
    const sdb_status status = sdb__s3_request_run(&request);

    return status == SDB_NOTFOUND ? SDB_OK : status > 0 ? SDB_PEER : status;
}

/* ---- listings ----------------------------------------------------------------------------- */

static sdb_status fail_listing(const struct s3_request *request, const char *why)
{
    return sdb__s3_request_fail(request, FAIL(SDB_IO, "the store's listing %s", why));
}

/* Joins the store's prefix and a key. Keys that are too long are cut, and rejected later. */
static const char *full_key(const struct object_store *store, const char *key,
                            char out[OBJECT_KEY_MAX + 2])
{
    (void)snprintf(out, OBJECT_KEY_MAX + 2, "%s%s", ((const struct s3_store *)store)->prefix, key);
    return out;
}

static sdb_status visit_page(const struct s3_request *request, const struct object_list *list,
                             const char *prefix)
{
    const size_t skipped = strlen(request->store->prefix);

    for (size_t i = 0; i < request->document.count; i++) {
        const struct s3_entry *entry = &request->document.entries[i];

        if (strncmp(entry->key, prefix, strlen(prefix)) != 0)
            return fail_listing(request, "has a key outside the requested prefix");
        /* An empty relative key is the marker that some tools create for a folder. */
        if (strcmp(entry->key + skipped, list->after ? list->after : "") > 0)
            TRY(list->visit(list->context, entry->key + skipped, &entry->info));
    }
    return SDB_OK;
}

/* Copies the marker of the next page to `marker`, which holds that of the current one. */
static sdb_status advance(const struct s3_request *request, const char *next,
                          char marker[S3_XML_TEXT_MAX + 1], unsigned *empty_pages)
{
    *empty_pages = request->document.count ? 0 : *empty_pages + 1;
    if (!next || !*next || !strcmp(next, marker) || *empty_pages > EMPTY_PAGES_MAX)
        return fail_listing(request, "does not advance");
    (void)snprintf(marker, S3_XML_TEXT_MAX + 1, "%s", next);
    return SDB_OK;
}

static sdb_status s3_list(struct object_store *store, const struct object_list *list,
                          const struct object_cancel *cancel)
{
    char prefix[OBJECT_KEY_MAX + 2], after[OBJECT_KEY_MAX + 2], page_size[16];
    char token[S3_XML_TEXT_MAX + 1] = "";
    const char *key = list->prefix ? list->prefix : "";
    struct s3_request request = {
        REQUEST("list", "GET", key), .is_for_bucket = true, .expected_root = "ListBucketResult",
        .query = {{"list-type", "2"}, {"encoding-type", "url"}, {"max-keys", page_size},
                  {"prefix", full_key(store, key, prefix)}}};
    struct sigv4_pair *position = &request.query[4];
    unsigned empty_pages = 0;
    sdb_status status;

    (void)snprintf(page_size, sizeof page_size, "%u", list->page_size ? list->page_size : 1000);
    if (list->groups_folders) *position++ = (struct sigv4_pair){"delimiter", "/"};
    if (list->after && *list->after)
        *position = (struct sigv4_pair){"start-after", full_key(store, list->after, after)};
    do {
        status = sdb__s3_request_run(&request);
        if (status > 0) status = fail_listing(&request, "was not found; check the endpoint");
        if (status == SDB_OK) status = visit_page(&request, list, prefix);
        if (status != SDB_OK || !request.document.is_truncated) break;
        status = advance(&request, request.document.next_token, token, &empty_pages);
        *position = (struct sigv4_pair){"continuation-token", token};
    } while (status == SDB_OK);
    sdb__s3_request_done(&request);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- multipart uploads -------------------------------------------------------------------- */

/* Keys that are too long are cut, and rejected later. */
static const char *upload_key(const struct object_upload *upload, char out[OBJECT_KEY_MAX + 2])
{
    if (!upload->is_staged) return upload->key;
    (void)snprintf(out, OBJECT_KEY_MAX + 2, "%s.upload-%s", upload->key, upload->write_id);
    return out;
}

static sdb_status copy_upload_id(const struct s3_request *request, const char *id,
                                 struct object_upload *upload)
{
    if (!id || !*id || strlen(id) > OBJECT_UPLOAD_ID_MAX)
        return sdb__s3_request_fail(request, FAIL(SDB_IO, "the store sent no valid upload ID"));
    memcpy(upload->id, id, strlen(id) + 1);
    return SDB_OK;
}

static sdb_status s3_upload_begin(struct object_store *store, struct object_upload *upload,
                                  const struct object_cancel *cancel)
{
    char key[OBJECT_KEY_MAX + 2];
    struct s3_request request = {REQUEST("write", "POST", NULL), .query = {{"uploads", ""}},
                                 .headers = {{S3_WRITE_ID_HEADER, upload->write_id}},
                                 .expected_root = "InitiateMultipartUploadResult"};
    sdb_status status;

    new_write_id(upload->write_id);
    upload->is_staged = request.store->config.provider == S3_PROVIDER_GCS;
    request.key = upload_key(upload, key);
    request.creates_object = !upload->is_staged;
    status = sdb__s3_request_run(&request);
    if (status == SDB_OK) status = copy_upload_id(&request, request.document.upload_id, upload);
    sdb__s3_request_done(&request);
    return status > 0 ? SDB_PEER : status;
}

static sdb_status s3_upload_part(struct object_store *store, const struct object_upload *upload,
                                 unsigned number, const void *data, size_t size,
                                 struct object_etag *out_etag, const struct object_cancel *cancel)
{
    char text[16], key[OBJECT_KEY_MAX + 2];
    struct s3_request request = {REQUEST("write", "PUT", upload_key(upload, key)), .body = data,
                                 .body_size = size,
                                 .query = {{"partNumber", text}, {"uploadId", upload->id}}};
    sdb_status status;

    (void)snprintf(text, sizeof text, "%u", number);
    status = sdb__s3_request_run(&request);
    if (status != SDB_OK) return status > 0 ? SDB_PEER : status;
    *out_etag = request.head.etag;
    if (*out_etag->text && !strpbrk(out_etag->text, "<>&")) return SDB_OK;
    return sdb__s3_request_fail(&request, FAIL(SDB_IO, "the store sent no valid ETag for a part"));
}

static sdb_status format_parts(const sdb_allocator *a, const struct object_etag *parts,
                               size_t count, struct buffer *xml)
{
    static const char begin[] = "<CompleteMultipartUpload>", end[] = "</CompleteMultipartUpload>";

    TRY(sdb__buffer_append(a, xml, begin, sizeof begin - 1));
    for (size_t i = 0; i < count; i++) {
        char part[OBJECT_ETAG_MAX + 96];
        const int size = snprintf(part, sizeof part,
                                  "<Part><PartNumber>%zu</PartNumber><ETag>\"%s\"</ETag></Part>",
                                  i + 1, parts[i].text);

        TRY(sdb__buffer_append(a, xml, part, (size_t)size));
    }
    return sdb__buffer_append(a, xml, end, sizeof end - 1);
}

static sdb_status assemble_parts(struct object_store *store, const struct object_upload *upload,
                                 const struct object_etag *parts, size_t count,
                                 const struct object_cancel *cancel)
{
    char key[OBJECT_KEY_MAX + 2];
    struct s3_request request = {REQUEST("write", "POST", upload_key(upload, key)),
                                 .query = {{"uploadId", upload->id}},
                                 .timeout_factor = COMPLETION_TIMEOUT_FACTOR,
                                 .expected_root = "CompleteMultipartUploadResult"};
    struct buffer xml = {0};
    sdb_status status = format_parts(store->allocator, parts, count, &xml);
    bool exists;

    if (upload->mode == OBJECT_CREATE && !upload->is_staged)
        request.headers[0] = (struct sigv4_pair){"if-none-match", "*"};
    if (status == SDB_OK) {
        request.body = xml.data;
        request.body_size = xml.size;
        status = sdb__s3_request_run(&request);
        sdb__s3_request_done(&request);
    }
    sdb__buffer_done(store->allocator, &xml);
    exists = status == SDB_EXISTS;
    if (status > 0) status = find_own_write(store, request.key, upload->write_id, cancel);
    if (status <= 0) return status;
    if (exists)
        return sdb__s3_request_fail(&request, FAIL(SDB_EXISTS, "the object already exists"));
    return sdb__s3_request_fail(&request, FAIL(SDB_PEER, "the multipart upload was aborted"));
}

/* The copy keeps the metadata, and so the write ID. */
static sdb_status copy_staged(struct object_store *store, const struct object_upload *upload,
                              const char *staged, const struct object_cancel *cancel)
{
    struct s3_request request = {REQUEST("write", "PUT", upload->key), .creates_object = true,
                                 .timeout_factor = COMPLETION_TIMEOUT_FACTOR,
                                 .expected_root = "CopyObjectResult"};
    struct arena arena = {.allocator = store->allocator};
    const char *source = sdb__s3_format(&arena, "%s/%s%s", request.store->bucket,
                                        request.store->prefix, staged);
    struct sigv4_pair *header = request.headers;
    sdb_status status = SDB_NOMEM;

    if (upload->mode == OBJECT_CREATE) *header++ = (struct sigv4_pair){"if-none-match", "*"};
    header->name = "x-amz-copy-source";
    header->value = source ? sdb__s3_encode(&arena, source, true) : NULL;
    if (header->value) {
        status = sdb__s3_request_run(&request);
        sdb__s3_request_done(&request);
    }
    sdb__arena_done(&arena);
    if (status != SDB_EXISTS) return status > 0 ? SDB_PEER : status;
    status = find_own_write(store, upload->key, upload->write_id, cancel);
    if (status != SDB_NOTFOUND) return status;
    return sdb__s3_request_fail(&request, FAIL(SDB_EXISTS, "the object already exists"));
}

static sdb_status s3_upload_commit(struct object_store *store, const struct object_upload *upload,
                                   const struct object_etag *parts, size_t count,
                                   const struct object_cancel *cancel)
{
    char key[OBJECT_KEY_MAX + 2];
    struct s3_request removal = {.store = (struct s3_store *)store, .verb = "delete",
                                 .method = "DELETE", .key = upload_key(upload, key),
                                 .is_cleanup = true};
    sdb_status status = assemble_parts(store, upload, parts, count, cancel);

    if (!upload->is_staged) return status;
    if (status == SDB_OK) status = copy_staged(store, upload, removal.key, cancel);
    ASIDE(sdb__s3_request_run(&removal));
    return status;
}

static sdb_status s3_upload_abort(struct object_store *store, const struct object_upload *upload,
                                  const struct object_cancel *cancel)
{
    char key[OBJECT_KEY_MAX + 2];
    struct s3_request request = {REQUEST("abort the upload of", "DELETE", upload_key(upload, key)),
                                 .query = {{"uploadId", upload->id}}, .is_cleanup = true};
    const sdb_status status = sdb__s3_request_run(&request);

    return status > 0 ? SDB_OK : status;
}

static sdb_status abort_page(const struct s3_request *request, const char *prefix)
{
    for (size_t i = 0; i < request->document.count; i++) {
        const struct s3_entry *entry = &request->document.entries[i];
        struct object_upload upload = {0};

        if (strncmp(entry->key, prefix, strlen(prefix)) != 0)
            return fail_listing(request, "has a key outside the requested prefix");
        upload.key = entry->key + strlen(request->store->prefix);
        TRY(copy_upload_id(request, entry->upload_id, &upload));
        TRY(s3_upload_abort(&request->store->base, &upload, request->cancel));
    }
    return SDB_OK;
}

/* Aborted uploads leave the listing, so it is always read from its start. */
static sdb_status s3_abort_uploads(struct object_store *store, const char *key,
                                   const struct object_cancel *cancel)
{
    char prefix[OBJECT_KEY_MAX + 2], first_id[S3_XML_TEXT_MAX + 1] = "";
    struct s3_request request = {
        REQUEST("list the uploads of", "GET", key), .is_for_bucket = true,
        .expected_root = "ListMultipartUploadsResult",
        .query = {{"uploads", ""}, {"prefix", full_key(store, key, prefix)}}};
    const struct s3_document *page = &request.document;
    unsigned empty_pages = 0;
    sdb_status status;

    do {
        status = sdb__s3_request_run(&request);
        if (status == SDB_OK) status = abort_page(&request, prefix);
        if (status != SDB_OK || !page->is_truncated || !page->count) break;
        status = advance(&request, page->entries[0].upload_id, first_id, &empty_pages);
    } while (status == SDB_OK);
    sdb__s3_request_done(&request);
    return status > 0 ? SDB_OK : status;
}

/* ---- opening and closing ------------------------------------------------------------------ */

static void s3_close(struct object_store *base)
{
    struct s3_store *store = (struct s3_store *)base;

    while (store->idle_count) sdb__s3_connection_done(&store->idle[--store->idle_count]);
    sdb_breaker_free(store->breaker);
    (void)pthread_mutex_destroy(&store->mutex);
    (void)pthread_mutex_destroy(&store->keys.mutex);
    sdb__arena_done(&store->keys.arena);
    sdb__arena_done(&store->arena);
    sdb__mem_free(base->allocator, store);
}

static const struct object_store_ops s3_ops = {
    .close = s3_close, .get = s3_get, .head = s3_head, .put = s3_put, .remove = s3_remove,
    .list = s3_list, .upload_begin = s3_upload_begin, .upload_part = s3_upload_part,
    .upload_commit = s3_upload_commit, .upload_abort = s3_upload_abort,
    .abort_uploads = s3_abort_uploads};

static sdb_status set_up(struct s3_store *store, const struct s3_url *url,
                         const sdb_s3_options *options)
{
    sdb_breaker_options breaker = SDB_BREAKER_OPTIONS_INIT;
    int size = (int)strlen(url->key);

    while (size && url->key[size - 1] == '/') size--;
    store->bucket = sdb__s3_format(&store->arena, "%s", url->bucket);
    store->prefix = sdb__s3_format(&store->arena, "%.*s%s", size, url->key, size ? "/" : "");
    store->base.url = sdb__s3_format(&store->arena, "s3://%s%s%.*s", url->bucket, size ? "/" : "",
                                     size, url->key);
    if (!store->bucket || !store->prefix || !store->base.url) return SDB_NOMEM;
    TRY(sdb__s3_http_load());
    TRY(sdb__s3_xml_load());
    TRY(sdb__s3_config_load(&store->arena, options, url->bucket, &store->config));
    store->base.equal_part_size = (size_t)store->config.part_mib << 20;
    /* It opens when three calls in a row have used up their retries. */
    breaker.calls = 3;
    breaker.failed_percent = 100;
    breaker.open_ns = SDB_SECOND_NS;
    breaker.probes = 1;
    return sdb_breaker_new(store->base.allocator, &breaker, &store->breaker);
}

sdb_status sdb__s3_open_bucket(const char *url, const sdb_s3_options *options,
                               struct object_store **out_store, const char **out_key)
{
    const sdb_s3_options defaults = SDB_S3_OPTIONS_INIT;
    const sdb_allocator *a;
    struct s3_store *store;
    struct s3_url parsed;
    sdb_status status;

    if (!options) options = &defaults;
    if (options->size != sizeof *options)
        return FAIL(SDB_INVALID, "sdb_s3_options.size is %zu, not %zu: initialize it with "
                                 "SDB_S3_OPTIONS_INIT", options->size, sizeof *options);
    TRY(sdb__s3_parse_url(url, &parsed));
    if (out_key) {
        *out_key = parsed.key;
        parsed.key = "";
    }
    a = options->allocator ? options->allocator : &sdb__mem_default;
    store = sdb__mem_alloc(a, sizeof *store);
    if (!store) return SDB_NOMEM;
    *store = (struct s3_store){.base = {.ops = &s3_ops, .allocator = a}, .arena.allocator = a,
                               .keys = {.mutex = PTHREAD_MUTEX_INITIALIZER, .arena.allocator = a},
                               .is_cancelled = options->is_cancelled, .context = options->context,
                               .mutex = PTHREAD_MUTEX_INITIALIZER};
    status = set_up(store, &parsed, options);
    if (status != SDB_OK) {
        s3_close(&store->base);
        return sdb__status_add(status, "cannot open %.200s", url);
    }
    *out_store = &store->base;
    return SDB_OK;
}

sdb_status sdb__s3_open(const char *url, const sdb_s3_options *options,
                        struct object_store **out_store)
{
    return sdb__s3_open_bucket(url, options, out_store, NULL);
}
