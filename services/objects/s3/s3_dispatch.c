/* SPDX-License-Identifier: Apache-2.0 */
/* s3_dispatch.c: takes a request through admission, its body, its transaction and the sync. */
#include "services/core/leadership.h"
#include "services/objects/s3/s3_form.h"

struct s3api_request *sdb__s3api_request_new(struct s3_service *service, struct http_request *http)
{
    const sdb_allocator *allocator = service->server->allocator;
    struct s3api_request *r = sdb__mem_zalloc(allocator, 1, sizeof *r);

    if (!r) return NULL;
    r->service = service;
    r->db = service->server->db;
    r->http = http;
    r->client = http->peer;
    r->is_client_secure = http->is_tls;
    r->id = ++service->last_request_id;
    r->is_write = !sdb__s3api_is_listed("GET HEAD OPTIONS", ' ', http->method);
    r->arena.allocator = r->out.allocator = r->reply_headers.allocator = allocator;
    r->form_admission.content.allocator = allocator;
    r->options.size = sizeof r->options;
    link_append(&service->requests, &r->link);
    http->user = r;
    return r;
}

void sdb__s3api_request_free(struct s3api_request *r)
{
    link_remove(&r->link);
    sdb__s3api_checksum_reset(&r->payload.sha256);
    sdb__s3api_checksum_reset(&r->payload.checksum);
    sdb__s3api_checksum_reset(&r->payload.chunks.hash);
    writer_done(&r->out);
    writer_done(&r->reply_headers);
    writer_done(&r->form_admission.content);
    sdb__arena_done(&r->arena);
    sdb__mem_free(r->service->server->allocator, r);
}

static void reply(void *request, sdb_status status)
{
    sdb__s3api_reply(request, status);
}

/* ---- the transaction ---------------------------------------------------------------------- */

static sdb_status attempt(sdb_txn *txn, void *request)
{
    struct s3api_request *r = request;
    const char *root = r->operation->reply_root;

    r->txn = txn;
    r->http_status = 0;
    r->error_code = NULL;
    r->out.buffer.size = r->reply_headers.buffer.size = 0;
    if (r->is_write) sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    TRY(sdb__s3api_check_permission(r)); /* it may have changed while the body arrived */
    if (root)
        sdb__write_format(&r->out, XML_DECLARATION
                          "<%s xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">", root);
    TRY(r->operation->run(r));
    if (root) sdb__write_format(&r->out, "</%s>", root);
    return r->is_out_of_memory || r->out.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status attempt_in_batch(void *request, sdb_txn *txn)
{
    TRY(sdb__objects_prepare(((struct s3api_request *)request)->service->server));
    return attempt(txn, request);
}

static sdb_status read_document(struct s3api_request *r)
{
    const struct http_request *http = r->http;
    uint8_t md5[16] = {0};

    sdb__s3api_payload_observe(r, http->body, http->body_size);
    if (r->payload.has_md5 && !EVP_Digest(http->body, http->body_size, md5, NULL, EVP_md5(), NULL))
        return FAIL(SDB_NOMEM, "OpenSSL cannot compute MD5");
    TRY(sdb__s3api_payload_verify(r, md5));
    r->has_document = true;
    return sdb__s3api_parse_body(r);
}

static bool takes_document(const struct s3api_request *r)
{
    return r->operation->body_root || r->operation->flags & S3_JSON_BODY;
}

static sdb_status run_steps(struct s3api_request *r)
{
    if (takes_document(r)) TRY(read_document(r));
    if (r->operation->stage) TRY(r->operation->stage(r));
    return sdb_txn_run(r->db, r->is_write ? SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE : SDB_TXN_READ,
                       attempt, r, 0);
}

static void run_job(void *request)
{
    struct s3api_request *r = request;

    r->job_status = run_steps(r);
    if (r->job_status != SDB_OK) r->job_message = S3_FORMAT(r, "%s", sdb_errmsg());
}

static void after_job(void *request)
{
    struct s3api_request *r = request;

    r->wait = (struct durable_wait){.done = reply, .context = r};
    if (r->job_status != SDB_OK) reply(r, FAIL(r->job_status, "%s", r->job_message));
    else if (r->is_write) sdb__durable_wait(r->service->server, &r->wait);
    else reply(r, SDB_OK);
}

static void after_key_check(void *request, sdb_status status)
{
    struct s3api_request *r = request;

    if (status == SDB_DENIED) status = S3_DENY(r, "the access key was revoked during the request");
    if (status == SDB_OK && r->operation->flags & S3_BATCHED) {
        r->write = (struct server_write){.run = attempt_in_batch, .done = reply, .context = r};
        sdb__write_submit(r->service->server, &r->write);
    } else if (status == SDB_OK) {
        r->job = (struct job){.run = run_job, .done = after_job, .context = r};
        status = sdb__job_submit(r->service->server, &r->job);
    }
    if (status != SDB_OK) reply(r, status);
}

/* For a request that has had to wait for its body. */
static void submit(struct s3api_request *r)
{
    sdb_status status;

    r->wait = (struct durable_wait){.done = after_key_check, .context = r};
    status = sdb__auth_confirm(r->service->server, r->credential, &r->wait);
    if (status != AUTH_PENDING) after_key_check(r, status);
}

/* ---- the body ----------------------------------------------------------------------------- */

static void after_upload(void *request, sdb_status status, sdb_object_writer *writer)
{
    struct s3api_request *r = request;
    uint8_t md5[16];

    r->writer = writer;
    if (status == SDB_OK) status = sdb_object_writer_finish(writer, md5);
    if (status == SDB_OK) status = sdb__s3api_payload_verify(r, md5);
    if (status == SDB_OK) submit(r);
    else reply(r, status);
}

static sdb_status start_upload(struct s3api_request *r)
{
    static const struct object_upload_handler handler = {sdb__s3api_payload_observe, after_upload};

    return sdb__upload_new(r->service->server, r->http, r->options.storage, &handler, r,
                           &r->upload);
}

static sdb_status run_in_snapshot(struct s3api_request *r, s3_step *step)
{
    sdb_status status;

    TRY(sdb_txn_begin(r->db, SDB_TXN_READ, &r->txn));
    status = step(r);
    sdb_txn_abort(r->txn);
    r->txn = NULL;
    return status;
}

static void after_body(struct http_request *http, sdb_status status)
{
    struct s3api_request *r = http->user;

    if (read_is_running(&r->read)) {
        r->form_admission.has_ended = true;
        r->form_admission.end_status = status;
        return;
    }
    if (status != SDB_OK) status = S3_FAIL(r, 400, "IncompleteBody", "the body did not arrive");
    else if (r->form) status = sdb__s3api_form_end(r);
    if (status != SDB_OK) reply(r, status);
    else if (r->upload) sdb__upload_finish(r->upload);
    else submit(r);
}

static sdb_status admit_form(void *request)
{
    return run_in_snapshot(request, sdb__s3api_admit_form);
}

static void resume_form(void *request, sdb_status status);

/* The upload of a form starts after a reader has admitted its fields. */
static sdb_status consume_body(struct s3api_request *r, sdb_slice input)
{
    while (input.size && !read_is_running(&r->read)) {
        sdb_slice data;

        TRY(r->form ? sdb__s3api_form_next(r, &input, &data)
                    : sdb__s3api_payload_next(r, &input, &data));
        if (data.size) sdb__upload_write(r->upload, data.data, data.size);
        if (!r->form || !r->form->filename || r->upload) continue;
        sdb__http_pause_body(r->http, true);
        r->read = (struct server_read){.run = admit_form, .done = resume_form, .context = r};
        sdb__read_submit(r->service->server, &r->read);
    }
    if (input.size) sdb__write_bytes(&r->form_admission.content, input.data, input.size);
    return SDB_OK;
}

static void resume_form(void *request, sdb_status status)
{
    struct s3api_request *r = request;
    const struct buffer *content = &r->form_admission.content.buffer;

    status = sdb__s3api_check_rate(r, status);
    if (status == SDB_OK) status = r->form_admission.content.failed ? SDB_NOMEM : start_upload(r);
    sdb__http_pause_body(r->http, false);
    if (status == SDB_OK) status = consume_body(r, (sdb_slice){content->data, content->size});
    if (status != SDB_OK) reply(r, status);
    else if (r->form_admission.has_ended) after_body(r->http, r->form_admission.end_status);
}

static void on_piece(struct http_request *http, const uint8_t *bytes, size_t size)
{
    struct s3api_request *r = http->user;
    sdb_status status;

    metric_add(&r->service->received, (int64_t)size);
    status = consume_body(r, (sdb_slice){bytes, size});
    if (status != SDB_OK) reply(r, status);
}

static void receive_body(struct s3api_request *r)
{
    const bool is_upload = r->operation->flags & S3_UPLOAD;
    const sdb_status status = is_upload ? start_upload(r) : SDB_OK;

    if (status != SDB_OK) reply(r, status);
    else if (takes_document(r)) sdb__http_read_body(r->http, XML_MAX_BYTES, after_body);
    else if (is_upload || r->form) sdb__http_stream_body(r->http, INT64_MAX, on_piece, after_body);
    else after_key_check(r, SDB_OK); /* its admission has just read the key */
}

/* ---- admission ---------------------------------------------------------------------------- */

/* SDB_END: it is a write, and this server does not lead. */
static sdb_status prepare(struct s3api_request *r)
{
    TRY(sdb__s3api_admit(r));
    if (!r->operation) return SDB_OK;
    if (r->is_write && !sdb__server_is_leader(r->service->server)) return SDB_END;
    if (takes_document(r) || r->operation->flags & S3_UPLOAD) TRY(sdb__s3api_payload_init(r));
    return r->operation->prepare ? r->operation->prepare(r) : SDB_OK;
}

static sdb_status admit_on_reader(void *request)
{
    return run_in_snapshot(request, prepare);
}

static void after_admission(void *request, sdb_status status)
{
    struct s3api_request *r = request;
    const sdb_server *server = r->service->server;

    r->service->admissions--;
    for (size_t i = 0; i < r->cors_count; i++)
        (void)sdb__http_add_header(r->http, r->cors[i].name, r->cors[i].value);
    status = sdb__s3api_check_rate(r, status);
    if (status == SDB_OK && r->operation && r->operation->run) receive_body(r);
    else if (status != SDB_END) reply(r, status);
    else if (sdb__server_forwards(server)) sdb__s3api_forward(r);
    else reply(r, sdb__server_refuse_write(server));
}

static void after_barrier(void *request, sdb_status status)
{
    struct s3api_request *r = request;

    /* There are two listeners, and a request may outlast its connection. */
    if (status == SDB_OK && r->service->admissions >= 2 * r->service->server->max_connections)
        status = S3_FAIL(r, 503, "SlowDown", "too many requests are waiting (max_connections)");
    if (status != SDB_OK) {
        reply(r, status);
        return;
    }
    r->service->admissions++;
    sdb__s3api_check_host(r);
    r->read = (struct server_read){.run = admit_on_reader, .done = after_admission, .context = r};
    sdb__read_submit(r->service->server, &r->read);
}

void sdb__s3api_dispatch(struct s3api_request *r)
{
    sdb_server *server = r->service->server;
    const sdb_status status = sdb__s3api_parse_target(r);

    /* An empty body gets no "100 Continue". botocore then misreads the connection's next reply. */
    if (!r->http->content_length && s3_header(r, "expect")) sdb__http_close_after(r->http);
    r->wait = (struct durable_wait){.done = after_barrier, .context = r};
    if (status == SDB_OK && sdb__server_needs_barrier(server)) sdb__read_barrier(server, &r->wait);
    else after_barrier(r, status);
}
