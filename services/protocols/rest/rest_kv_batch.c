/* SPDX-License-Identifier: Apache-2.0 */
/* rest_kv_batch.c: POST /v1/kv/KEYSPACE, which sets many keys in one transaction. */
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/slice_compare.h"
#include "services/protocols/rest/query_values.h"
#include "services/protocols/rest/rest.h"

struct entry_batch {
    sdb_keyspace *keyspace;
    struct json entries;
    struct token_scope scope;
};

/* `forms` are the members NAME and NAME_base64. */
static sdb_status read_entry_bytes(const struct json_field forms[2], struct arena *arena,
                                   sdb_slice *out_bytes)
{
    const bool is_base64 = forms[1].value.from;
    const struct json string = forms[is_base64].value;

    if (!string.from || *string.from != '"' || (is_base64 && forms[0].value.from))
        return FAIL(SDB_INVALID, "give either \"%s\" or \"%s\", as a string", forms[0].name,
                    forms[1].name);
    TRY(sdb__fields_decode_string(string, arena, out_bytes));
    return is_base64 ? sdb__query_decode_base64(*out_bytes, arena, out_bytes) : SDB_OK;
}

/* The caller then writes the key, so a concurrent change of it is a conflict. */
static sdb_status check_old_value(struct api_job *job, sdb_slice key,
                                  const struct json_field forms[2], uint64_t *out_expires_ms)
{
    const struct entry_batch *batch = job->data;
    sdb_slice expected = {NULL, 0}, value = {NULL, 0};
    sdb_status status;

    TRY(read_entry_bytes(forms, &job->arena, &expected));
    status = sdb_get(job->txn, batch->keyspace, key, &value);
    if (status == SDB_OK && !slices_equal(value, expected)) status = SDB_NOTFOUND;
    if (status == SDB_OK) status = sdb_expiry_get(job->txn, batch->keyspace, key, out_expires_ms);
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_CONSTRAINT, "the key has changed since it was read");
}

static sdb_status put_batch_entry(struct api_job *job, struct json entry)
{
    enum { KEY_FORMS = 0, VALUE_FORMS = 2, OLD_FORMS = 4, EXPIRES = 6, FIELDS };
    struct json_field fields[FIELDS] = {{.name = "key"},   {.name = "key_base64"},
                                        {.name = "value"}, {.name = "value_base64"},
                                        {.name = "if_value"}, {.name = "if_value_base64"},
                                        {.name = "expires_ms"}};
    const struct entry_batch *batch = job->data;
    sdb_slice key = {NULL, 0}, value = {NULL, 0};
    uint64_t expires_ms = 0;

    TRY(sdb__api_job_check(job));
    sdb__arena_reset(&job->arena);
    TRY(sdb__fields_find(entry, fields, FIELDS));
    TRY(read_entry_bytes(&fields[KEY_FORMS], &job->arena, &key));
    TRY(sdb__scope_check(&batch->scope,
                         (struct scope_need){SCOPE_KEYSPACE, job->request->captures[0],
                                             .writes = true, .prefix = key}));
    TRY(read_entry_bytes(&fields[VALUE_FORMS], &job->arena, &value));
    if (fields[OLD_FORMS].value.from || fields[OLD_FORMS + 1].value.from)
        TRY(check_old_value(job, key, &fields[OLD_FORMS], &expires_ms));
    else if (!fields[EXPIRES].value.from)
        return sdb_put(job->txn, batch->keyspace, key, value);
    if (fields[EXPIRES].value.from)
        TRY(sdb__field_number(&fields[EXPIRES], 0, INT64_MAX, &expires_ms));
    return sdb_put_expiring(job->txn, batch->keyspace, key, value, expires_ms);
}

static sdb_status put_batch_entries(struct api_job *job)
{
    struct json_steps entry = {.of = ((const struct entry_batch *)job->data)->entries};

    for (size_t index = 0; sdb__json_next(&entry); index++) {
        const sdb_status status = put_batch_entry(job, entry.value);

        if (status != SDB_OK) return sdb__status_add(status, "entry %zu", index);
    }
    return SDB_OK;
}

static sdb_status step_put_batch(struct api_job *job)
{
    const struct http_request *http = job->request->http;
    struct json_field entries = {.name = "entries"};
    struct entry_batch *batch = job->data;

    TRY(sdb__fields_of_body(http->body, http->body_size, &entries, 1));
    if (!entries.value.from || *entries.value.from != '[')
        return FAIL(SDB_INVALID, "\"entries\" must be an array");
    batch->entries = entries.value;
    TRY(sdb__auth_scope(job->server, job->request->credential, &batch->scope));
    TRY(sdb__rest_open_keyspace(job->request, true, &batch->keyspace));
    TRY(sdb__api_job_transaction(job, false, put_batch_entries));
    return SDB_END;
}

const struct api_job_type sdb__rest_put_batch_job = {step_put_batch, NULL,
                                                     sizeof(struct entry_batch), false};
