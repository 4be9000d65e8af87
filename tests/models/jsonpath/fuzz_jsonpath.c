/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_jsonpath.c: any text as a query, optionally followed by a zero byte and a document.
 *
 * The normalized path of each selected node must parse, and must select a node with that path. A
 * pattern that passes as an I-Regexp must not be a syntax error for PCRE2.
 */
#include <stdlib.h>

#include "index/document/jsonpath/jsonpath.h"
#include "index/document/value/doc_json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct trial {
    struct arena arena;
    doc_ref root;
    unsigned budget;
};

static void require(bool condition)
{
    if (!condition) abort();
}

static sdb_status spend(void *context)
{
    return --((struct trial *)context)->budget ? SDB_OK : SDB_TIMEOUT;
}

static sdb_status compare_location(void *context, const struct jsonpath_node *node)
{
    const struct doc_builder *expected = context;
    struct doc_builder location = {.arena = expected->arena};

    sdb__jsonpath_print_location(&location, node);
    require(slice_equals(doc_builder_bytes(&location), doc_builder_bytes(expected)));
    return SDB_OK;
}

static sdb_status follow_location(void *context, const struct jsonpath_node *node)
{
    struct trial *t = context;
    struct doc_builder location = {.arena = &t->arena};
    const struct jsonpath_visitor visitor = {&sdb__mem_default, compare_location, NULL, &location};
    const struct path_segment *query;

    sdb__jsonpath_print_location(&location, node);
    require(sdb__jsonpath_parse(&t->arena, doc_builder_bytes(&location), &query) == SDB_OK);
    require(sdb__jsonpath_select(query, t->root, &visitor) == SDB_OK);
    return spend(t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char fallback[] =
        "{\"a\":[1,2.5,\"ab\",null,{\"b\":[true,[]],\"'\\n\":\"a.*\"}],\"c\":{}}";
    const uint8_t *zero = size ? memchr(data, 0, size) : NULL;
    const size_t query_size = zero ? (size_t)(zero - data) : size;
    struct trial t = {.arena = {.allocator = &sdb__mem_default}, .budget = 50};
    const struct jsonpath_visitor visitor = {&sdb__mem_default, follow_location, spend, &t};
    struct doc_builder document = {.arena = &t.arena};
    const struct path_segment *query;

    if (sdb__jsonpath_parse(&t.arena, (sdb_slice){data, query_size}, &query) == SDB_OK &&
        sdb__doc_parse(&document, zero ? (sdb_slice){zero + 1, size - query_size - 1}
                                       : slice_of(fallback), DOC_JSON_PLAIN) == SDB_OK) {
        t.root = document.data;
        if (sdb__jsonpath_select(query, t.root, &visitor) == SDB_INVALID)
            require(strstr(sdb_errmsg(), "too ") || strstr(sdb_errmsg(), "PCRE2") ||
                    strstr(sdb_errmsg(), "longer"));
    }
    sdb__arena_done(&t.arena);
    return 0;
}
