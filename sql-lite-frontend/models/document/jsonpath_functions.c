/* SPDX-License-Identifier: Apache-2.0 */
/* jsonpath_functions.c: jsonpath_query(json, path) and jsonpath_paths(json, path). */
#include "sql-lite-frontend/models/document/jsonpath_functions.h"

#include "engine/base/status.h"
#include "index/document/jsonpath/jsonpath.h"
#include "index/document/value/doc_json.h"
#include "sql-lite-frontend/exec/op.h"

struct node_list {
    const struct call *call;
    bool wants_paths;
    struct grown json;
    struct doc_builder item;
};

static sdb_status add_node(void *context, const struct jsonpath_node *node)
{
    struct node_list *list = context;
    struct doc_builder *item = &list->item;

    if (list->json.size > 1) TRY(sdb__grown_add(list->call, &list->json, ",", 1));
    doc_builder_reset(item);
    if (list->wants_paths)
        sdb__jsonpath_print_location(item, node);
    else
        sdb__doc_print(item, node->value, DOC_JSON_RELAXED);
    TRY(item->status);
    TRY(run_judge_size(list->call->run, list->json.size + item->size));
    return list->wants_paths ? sdb__json_string(list->call, &list->json, item->data, item->size)
                             : sdb__grown_add(list->call, &list->json, item->data, item->size);
}

static sdb_status check_run(void *context)
{
    return run_check(((const struct node_list *)context)->call->run);
}

static sdb_status collect(struct node_list *list, struct arena *scratch,
                          const struct value *const *args)
{
    const struct jsonpath_visitor visitor = {scratch->allocator, add_node, check_run, list};
    struct doc_builder document = {.arena = scratch};
    const struct path_segment *query;
    struct value json, path;

    TRY(sdb__value_to_text(scratch, args[0], &json));
    TRY(sdb__value_to_text(scratch, args[1], &path));
    TRY(sdb__jsonpath_parse(scratch, (sdb_slice){path.data, path.size}, &query));
    TRY(sdb__doc_parse(&document, (sdb_slice){json.data, json.size}, DOC_JSON_PLAIN));
    TRY(sdb__grown_add(list->call, &list->json, "[", 1));
    TRY(sdb__jsonpath_select(query, document.data, &visitor));
    return sdb__grown_add(list->call, &list->json, "]", 1);
}

static sdb_status evaluate(const struct call *call, const struct value *const *args,
                           bool wants_paths, struct value *out)
{
    struct arena scratch = {.allocator = call->arena->allocator};
    struct node_list list = {call, wants_paths,
                             .item = {.arena = &scratch, .max_size = DOC_TEXT_MAX}};
    sdb_status status;

    *out = value_null();
    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    status = collect(&list, &scratch, args);
    sdb__arena_done(&scratch);
    TRY(status);
    *out = value_text(list.json.data, list.json.size);
    out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

sdb_status sdb__jsonpath_query_function(const struct call *call, const struct value *const *args,
                                        unsigned count, struct value *out)
{
    (void)count;
    return evaluate(call, args, false, out);
}

sdb_status sdb__jsonpath_paths_function(const struct call *call, const struct value *const *args,
                                        unsigned count, struct value *out)
{
    (void)count;
    return evaluate(call, args, true, out);
}
