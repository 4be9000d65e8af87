/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_s3.c: gives the input to every parser of the S3 client, and to the matcher of keys. */
#include <stdlib.h>

#include "engine/formats/tabular/path_pattern.h"
#include "engine/remote/s3/s3_credentials.h"
#include "engine/remote/s3/s3_xml.h"
#include "engine/remote/s3/sigv4.h"
#include "engine/text/percent.h"
#include "engine/text/timestamp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static void parse_xml(const uint8_t *data, size_t size)
{
    struct s3_document document = {.arena.allocator = &sdb__mem_default};

    if (sdb__s3_xml_load() == SDB_OK && sdb__s3_xml_parse(data, size, &document) == SDB_OK) {
        require(document.root);
        for (size_t i = 0; i < document.count; i++) {
            require(strlen(document.entries[i].key) <= OBJECT_KEY_MAX);
            require(!i || strcmp(document.entries[i - 1].key, document.entries[i].key) <= 0);
        }
    }
    sdb__s3_document_done(&document);
}

static void check_keys(sdb_status status, const struct s3_keys *keys)
{
    if (status != SDB_OK) return;
    require(*keys->id && *keys->secret && !strpbrk(keys->id, "\r\n"));
    require(!keys->token || !strpbrk(keys->token, "\r\n"));
}

static void parse_keys(struct arena *arena, const uint8_t *data, size_t size)
{
    struct s3_keys keys;

    check_keys(sdb__s3_parse_keys(arena, data, size, false, &keys), &keys);
    check_keys(sdb__s3_parse_keys(arena, data, size, true, &keys), &keys);
    if (sdb__s3_xml_load() == SDB_OK)
        check_keys(sdb__s3_parse_role_keys(arena, data, size, &keys), &keys);
}

static void parse_head(const char *text)
{
    struct s3_reply_head head = {0};

    for (size_t size; *text; text += size + (text[size] != '\0')) {
        size = strcspn(text, "\n");
        sdb__s3_parse_header(&head, text, size);
        require(!head.has_range ||
                (head.range_first <= head.range_last && head.range_last < head.range_total));
    }
}

static void parse_urls(struct arena *arena, const char *text)
{
    const struct sigv4_pair pair = {text, text};
    const struct sigv4_request request = {"GET", text, &pair, 1, &pair, 1, "", text, "r", "s3",
                                          strlen(text) % 2};
    char *encoded = sdb__s3_encode(arena, text, false);
    struct sigv4_result result;
    struct s3_endpoint endpoint;
    struct s3_url url;

    if (sdb__s3_parse_url(text, &url) == SDB_OK)
        require(*url.bucket && !strpbrk(url.bucket, "/@:"));
    if (sdb__s3_parse_endpoint(text, &endpoint) == SDB_OK)
        require(*endpoint.host && !strpbrk(endpoint.host, "/@?#\\ \r\n"));
    require(sdb__percent_decode_form(encoded) && !strcmp(encoded, text));
    require(sdb__sigv4_sign(arena, &request, text, &result) == SDB_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    char *text = calloc(size + 1, 1), *key;
    struct s3_profile profile = {0};

    if (size) memcpy(text, data, size);
    parse_xml(data, size);
    parse_keys(&arena, data, size);
    parse_head(text);
    parse_urls(&arena, text);
    (void)sdb__http_date_ms(text);
    (void)!sdb__s3_parse_profile(text, size, "default", (enum s3_section)(size % 3), &profile);
    if (size) memcpy(text, data, size);
    key = strchr(text, ' ');
    if (key) *key++ = '\0';
    if (key && sdb__glob_check(text) == SDB_OK) (void)sdb__glob_matches_key(text, key);
    (void)sdb__percent_decode_form(text);
    sdb__arena_done(&arena);
    free(text);
    return 0;
}
