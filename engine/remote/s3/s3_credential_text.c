/* SPDX-License-Identifier: Apache-2.0 */
/* s3_credential_text.c: reads keys from the replies of their sources. It does no I/O. */
#include "engine/base/status.h"
#include "engine/remote/s3/s3_credentials.h"
#include "engine/remote/s3/s3_xml.h"
#include "engine/text/json.h"
#include "engine/text/timestamp.h"

static sdb_status finish_keys(struct arena *arena, struct s3_keys keys, const char *expiration,
                              struct s3_keys *out_keys)
{
    struct timestamp time;

    if (!keys.id || !*keys.id || !keys.secret || !*keys.secret)
        return FAIL(SDB_IO, "the reply lacks AccessKeyId or SecretAccessKey");
    if (keys.token && !*keys.token) keys.token = NULL;
    if (expiration) {
        if (!sdb__timestamp_parse(expiration, strlen(expiration), TIMESTAMP_LENIENT, &time) ||
            time.seconds <= 0)
            return FAIL(SDB_IO, "the reply's Expiration is not a time in ISO 8601");
        keys.expires_ms = (uint64_t)timestamp_ms(&time);
    }
    return sdb__s3_copy_keys(arena, &keys, out_keys);
}

static sdb_status read_json_string(struct arena *arena, struct json value, const char **out_text)
{
    char *text;
    size_t size;

    if (*value.from == 'n') return SDB_OK;
    if (*value.from != '"') return FAIL(SDB_IO, "a key in the reply is not a string");
    text = sdb__arena_alloc(arena, (size_t)(value.to - value.from));
    if (!text) return SDB_NOMEM;
    size = sdb__json_unescape(value, (uint8_t *)text);
    text[size] = '\0';
    *out_text = text;
    return strlen(text) == size ? SDB_OK : FAIL(SDB_IO, "a key in the reply has a NUL");
}

sdb_status sdb__s3_parse_keys(struct arena *arena, const void *text, size_t size,
                              bool is_from_process, struct s3_keys *out_keys)
{
    struct s3_keys keys = {0};
    const char *expiration = NULL;
    const struct {
        const char *name, **field;
    } members[] = {{"AccessKeyId", &keys.id},
                   {"SecretAccessKey", &keys.secret},
                   {is_from_process ? "SessionToken" : "Token", &keys.token},
                   {"Expiration", &expiration}};
    struct json_steps steps = {0};
    bool is_version_1 = false;

    if (!size || !sdb__json_whole(text, size, &steps.of) || *steps.of.from != '{')
        return FAIL(SDB_IO, "the reply is not a JSON object");
    while (sdb__json_next(&steps)) {
        for (size_t i = 0; i < sizeof members / sizeof *members; i++)
            if (sdb__json_is_key(steps.key, members[i].name, strlen(members[i].name)))
                TRY(read_json_string(arena, steps.value, members[i].field));
        if (sdb__json_is_key(steps.key, "Version", strlen("Version")))
            is_version_1 = *steps.value.from == '1' && steps.value.to == steps.value.from + 1;
    }
    if (is_from_process && !is_version_1) return FAIL(SDB_IO, "the reply's Version is not 1");
    return finish_keys(arena, keys, expiration, out_keys);
}

sdb_status sdb__s3_parse_role_keys(struct arena *arena, const void *text, size_t size,
                                   struct s3_keys *out_keys)
{
    struct s3_document d = {.arena.allocator = arena->allocator};
    sdb_status status = sdb__s3_xml_parse(text, size, &d);

    if (status == SDB_OK)
        status = finish_keys(arena, (struct s3_keys){d.access_key_id, d.secret, d.session_token, 0},
                             d.expiration, out_keys);
    sdb__s3_document_done(&d);
    return status;
}
