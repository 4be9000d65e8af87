/* SPDX-License-Identifier: Apache-2.0 */
/* shard_http_txn.c: POST /v1/shards/transaction, and single keys, which are short transactions. */
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/core/leadership.h"
#include "services/core/request_write.h"
#include "services/protocols/rest/query_values.h"
#include "services/protocols/rest/rest_kv.h"
#include "services/cluster/shard/shard_service.h"

#define RECEIPT_LIFE_MS (UINT64_C(24) * 3600 * 1000)

enum { OP, KEYSPACE, KEY, KEY_BASE64, VALUE, VALUE_BASE64, TTL, BY, MIN, EXISTS, FIELD_COUNT };
enum { HAS_VALUE = 1 << VALUE | 1 << VALUE_BASE64 };

static const struct {
    const char *name;
    enum shard_op_type type;
    unsigned allowed; /* a bit for each field from VALUE on */
} verbs[] = {{"get", SHARD_GET, 0},
             {"put", SHARD_PUT, HAS_VALUE | 1 << TTL},
             {"delete", SHARD_DELETE, 0},
             {"add", SHARD_ADD, 1 << BY | 1 << MIN},
             {"check", SHARD_IF_EQUAL, HAS_VALUE | 1 << EXISTS}};

/* ---- Parsing ---- */

sdb_status sdb__shard_field_bytes(const struct json_field fields[2], struct arena *arena,
                                  sdb_slice *out_bytes)
{
    const struct json_field *given = fields[1].value.from ? &fields[1] : &fields[0];

    TRY(sdb__field_require(given));
    if (given != fields && fields[0].value.from)
        return FAIL(SDB_INVALID, "give only one of \"%s\" and \"%s\"", fields[0].name, given->name);
    if (*given->value.from != '"') return FAIL(SDB_INVALID, "\"%s\" must be a string", given->name);
    TRY(sdb__fields_decode_string(given->value, arena, out_bytes));
    return given == fields ? SDB_OK : sdb__query_decode_base64(*out_bytes, arena, out_bytes);
}

static sdb_status read_integer(const struct json_field *field, int64_t *out_integer)
{
    if (!field->value.from ||
        sdb__fields_decode_integer(field->value.from, json_size(field->value), out_integer))
        return SDB_OK;
    return FAIL(SDB_INVALID, "\"%s\" must be a 64-bit integer", field->name);
}

static sdb_status read_verb(const struct json_field *fields, struct shard_op *op)
{
    const struct json name = fields[OP].value;

    for (size_t i = 0; name.from && *name.from == '"' && i < sizeof verbs / sizeof *verbs; i++) {
        if (!sdb__json_is_key(name, verbs[i].name, strlen(verbs[i].name))) continue;
        for (unsigned field = VALUE; field < FIELD_COUNT; field++)
            if (fields[field].value.from && !(verbs[i].allowed >> field & 1))
                return FAIL(SDB_INVALID, "%s takes no \"%s\"", verbs[i].name, fields[field].name);
        op->type = verbs[i].type;
        return SDB_OK;
    }
    return FAIL(SDB_INVALID, "\"op\" must be get, put, delete, add or check");
}

static sdb_status read_arguments(const struct json_field *fields, struct arena *arena,
                                 uint64_t now_ms, struct shard_op *op)
{
    const bool has_value = fields[VALUE].value.from || fields[VALUE_BASE64].value.from;
    uint64_t ttl_ms = 0;
    bool exists = false;

    if (op->type == SHARD_IF_EQUAL && has_value == (fields[EXISTS].value.from != NULL))
        return FAIL(SDB_INVALID, "check takes either \"value\" or \"exists\"");
    if (op->type == SHARD_PUT || has_value)
        TRY(sdb__shard_field_bytes(&fields[VALUE], arena, &op->value));
    TRY(sdb__field_flag(&fields[EXISTS], &exists));
    if (fields[EXISTS].value.from) op->type = exists ? SHARD_IF_PRESENT : SHARD_IF_ABSENT;
    TRY(sdb__field_duration(&fields[TTL], MAX_TTL_SECONDS, &ttl_ms));
    if (ttl_ms) op->number = (int64_t)(now_ms + ttl_ms);
    if (op->type == SHARD_ADD) TRY(sdb__field_require(&fields[BY]));
    TRY(read_integer(&fields[BY], &op->number));
    return read_integer(&fields[MIN], &op->min);
}

static sdb_status parse_op(struct shard_catalog *catalog, struct json object, const char *name,
                           struct arena *arena, uint64_t now_ms, struct shard_op *out_op)
{
    struct json_field fields[FIELD_COUNT] = {
        {.name = "op"},    {.name = "keyspace"},     {.name = "key"}, {.name = "key_base64"},
        {.name = "value"}, {.name = "value_base64"}, {.name = "ttl"}, {.name = "by"},
        {.name = "min"},   {.name = "exists"}};
    const struct sharded_keyspace *keyspace;

    *out_op = (struct shard_op){.min = INT64_MIN};
    TRY(sdb__fields_find(object, fields, FIELD_COUNT));
    TRY(read_verb(fields, out_op));
    TRY(sdb__shard_field_bytes(&fields[KEY], arena, &out_op->key));
    TRY(read_arguments(fields, arena, now_ms, out_op));
    TRY(sdb__field_text(&fields[KEYSPACE], arena, &name));
    if (!name) return FAIL(SDB_INVALID, "\"keyspace\" is missing");
    keyspace = sdb__shard_keyspace_named(catalog, (sdb_slice){name, strlen(name)});
    if (!keyspace) return FAIL(SDB_NOTFOUND, "no such sharded keyspace: %.255s", name);
    out_op->keyspace = keyspace->id;
    return SDB_OK;
}

sdb_status sdb__shard_parse_transaction(struct shard_catalog *catalog, sdb_slice body,
                                        uint64_t now_ms, struct arena *arena,
                                        struct shard_op **out_ops, size_t *out_count)
{
    struct json_field fields[] = {{.name = "keyspace"}, {.name = "ops"}};
    const char *name = NULL;
    struct json_steps item;
    struct shard_op *ops;
    size_t count = 0;

    TRY(sdb__fields_of_body(body.data, body.size, fields, 2));
    TRY(sdb__field_text(&fields[0], arena, &name));
    item = (struct json_steps){.of = fields[1].value};
    while (item.of.from && *item.of.from == '[' && count <= SHARD_MAX_OPS && sdb__json_next(&item))
        count++;
    if (count < 1 || count > SHARD_MAX_OPS)
        return FAIL(count ? SDB_LIMIT : SDB_INVALID,
                    "\"ops\" must be an array of 1 to %d operations", SHARD_MAX_OPS);
    ops = sdb__arena_alloc(arena, (count + 1) * sizeof *ops);
    if (!ops) return SDB_NOMEM;
    item = (struct json_steps){.of = fields[1].value};
    for (size_t i = 0; i < count; i++) {
        sdb_status status;

        (void)sdb__json_next(&item);
        status = parse_op(catalog, item.value, name, arena, now_ms, &ops[i + 1]);
        if (status == SDB_OK) continue;
        (void)sdb__status_add(status, "operation %zu", i);
        return status;
    }
    *out_ops = ops + 1;
    *out_count = count;
    return SDB_OK;
}

/* ---- Replies ---- */

struct pending {
    struct api_request *request;
    size_t count;
    bool has_receipt;
};

static void reply_for_key(struct api_request *request, sdb_status status,
                          const struct shard_op *result)
{
    if (status == SDB_CONSTRAINT)
        sdb__api_error(request, 412, SDB_EXISTS, "the key already exists");
    else if (request->route->status)
        sdb__http_reply(request->http, request->route->status, NULL, NULL, 0);
    else if (result->type == SHARD_PUT)
        sdb__http_reply(request->http, 200, CONTENT_BYTES, result->value.data, result->value.size);
    else
        sdb__api_error(request, 404, SDB_NOTFOUND, "no such key");
}

static void reply_for_transaction(const struct pending *pending, sdb_status status,
                                  const struct shard_op *results, size_t failed)
{
    struct text_writer out = {.allocator = pending->request->server->allocator};

    write_text(&out, "{");
    if (status == SDB_CONSTRAINT) {
        sdb__api_write_error(&out, status, sdb_errmsg());
        sdb__write_format(&out, ",\"operation\":%zu}", failed);
    } else if (status == SDB_EXISTS) {
        write_text(&out, "\"replayed\":true}");
    } else {
        write_text(&out, "\"results\":[");
        for (size_t i = 0; i < pending->count; i++) {
            write_text(&out, i ? ",{" : "{");
            if (results[i].type != SHARD_PUT) write_text(&out, "\"value\":null");
            else sdb__write_bytes_member(&out, "value", results[i].value);
            write_text(&out, "}");
        }
        write_text(&out, "]}");
    }
    sdb__api_reply(pending->request, status == SDB_CONSTRAINT ? 409 : 200, &out);
}

static void on_done(void *context, sdb_status status, const struct shard_op *results, size_t failed)
{
    const struct pending pending = *(struct pending *)context;
    struct api_request *request = pending.request;

    sdb__mem_free(request->server->allocator, context);
    results += pending.has_receipt;
    if (status == SDB_NOTFOUND) status = SDB_BUSY; /* the name may have a new keyspace by now */
    if (status == SDB_EXISTS) sdb__api_mark_replayed(request);
    if (status == SDB_DENIED)
        sdb__api_error(request, 422, SDB_CONSTRAINT, "%s", sdb_errmsg());
    else if (status != SDB_OK && status != SDB_EXISTS && status != SDB_CONSTRAINT)
        sdb__api_fail(request, status);
    else if (request->route->flags & ROUTE_SHARDED)
        reply_for_key(request, status, results);
    else
        reply_for_transaction(&pending, status, results, failed - pending.has_receipt);
}

/* ---- Requests ---- */

static struct shard_op receipt_for(const struct api_request *request, const struct shard_op *first,
                                   uint8_t out_bytes[RECEIPT_BYTES])
{
    const char *key = request->idempotency_key;

    put_u64(out_bytes, sdb__digest(key, strlen(key), request->credential.token_id));
    put_u64(out_bytes + 8, sdb__digest(key, strlen(key), ~request->credential.token_id));
    put_u64(out_bytes + RECEIPT_ID_BYTES, sdb__idempotency_fingerprint(request));
    return (struct shard_op){.type = SHARD_PUT_RECEIPT, .keyspace = first->keyspace,
                             .key = first->key, .value = {out_bytes, RECEIPT_BYTES},
                             .number = (int64_t)(sdb__clock_unix_ms() + RECEIPT_LIFE_MS)};
}

/* There is room for one operation before `ops`. */
static sdb_status submit(struct api_request *request, struct shard_op *ops, size_t count)
{
    uint8_t receipt[RECEIPT_BYTES];
    struct pending *pending;
    bool writes = false;
    sdb_status status;

    for (size_t i = 0; i < count; i++) writes |= shard_op_writes(&ops[i]);
    if (writes && request->credential.role < SDB_ROLE_WRITE)
        return FAIL(SDB_DENIED, "the token has the read role, which cannot write");
    pending = sdb__mem_alloc(request->server->allocator, sizeof *pending);
    if (!pending) return SDB_NOMEM;
    *pending = (struct pending){request, count, writes && request->idempotency_key};
    if (pending->has_receipt) ops[-1] = receipt_for(request, ops, receipt);
    status = sdb__shard_transact(host_of(request), ops - pending->has_receipt,
                                 count + pending->has_receipt, on_done, pending);
    if (status != SDB_OK) sdb__mem_free(request->server->allocator, pending);
    return status;
}

void sdb__shard_http_key(struct api_request *request, uint32_t keyspace)
{
    struct shard_op ops[3], *op = &ops[2];
    struct kv_change_query change = {0};
    sdb_status status = SDB_OK;

    *op = (struct shard_op){.type = SHARD_GET, .keyspace = keyspace, .key = request->captures[1]};
    ops[1] = *op;
    ops[1].type = SHARD_IF_ABSENT;
    if (request->route->role >= SDB_ROLE_WRITE) {
        status = sdb__kv_read_change_query(request, &change);
        op->type = change.is_delete ? SHARD_DELETE : SHARD_PUT;
        op->value = (sdb_slice){request->http->body, request->http->body_size};
        op->number = (int64_t)change.expiry_ms;
    }
    if (status == SDB_OK)
        status = submit(request, op - change.must_be_new, 1U + change.must_be_new);
    if (status != SDB_OK) sdb__api_fail(request, status);
}

static sdb_status start_transaction(struct api_request *request)
{
    struct shard_catalog *catalog = sdb__shard_host_catalog(host_of(request));
    struct arena arena = {.allocator = request->server->allocator};
    struct shard_op *ops = NULL;
    size_t count = 0;
    sdb_status status = sdb__shard_parse_transaction(
        catalog, (sdb_slice){request->http->body, request->http->body_size},
        sdb__expiry_start_ms(&request->server->db->expiry), &arena, &ops, &count);

    if (status == SDB_OK) status = submit(request, ops, count);
    sdb__arena_done(&arena);
    return status;
}

static void after_barrier(void *request, sdb_status status)
{
    if (status == SDB_OK) status = start_transaction(request);
    if (status != SDB_OK) sdb__api_fail(request, status);
}

void sdb__shard_http_transaction(struct api_request *request)
{
    const sdb_status status = start_transaction(request);

    if (status == SDB_NOTFOUND) { /* the keyspace may be newer than this node's catalog */
        request->wait = (struct durable_wait){.done = after_barrier, .context = request};
        sdb__read_barrier(request->server, &request->wait);
    } else if (status != SDB_OK) {
        sdb__api_fail(request, status);
    }
}
