/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_mongo.c: replays the cases derived from DocumentDB's regression tests, and JSONTestSuite.
 *
 *     check_mongo cases FILE.jsonl [-v]     each line is a script of operations
 *     check_mongo json FILE...              y_* must parse, n_* must not, i_* must not crash
 *
 * A case is a query with expected documents, or an operation with an expected error. It is left out
 * if its text uses an operator or option that is not listed below; that is decided without running
 * it. Some scripts lack the statements that loaded their data or configured the server. A case is
 * counted as incomplete, again without running it, if it expects a stored document whose _id no
 * earlier operation inserts, or an error about the server's settings.
 *
 * Results are compared with their types and field order. Documents may come in any order unless
 * the query sorts, and so may the elements of arrays if the query builds a set. Doubles may differ
 * in the last 3 digits. Only the presence of an error is compared, not its text.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <sdb/doc.h>

#include "index/document/query/doc_query.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_number.h"

static const char operators[] =
    " $oid $date $numberInt $numberLong $numberDouble $numberDecimal $binary $timestamp $code"
    " $symbol $regularExpression $undefined $minKey $maxKey"
    " $eq $ne $gt $gte $lt $lte $in $nin $and $or $nor $not $exists $type $regex $options $all"
    " $elemMatch $size $expr $set $unset $inc $min $max $rename $push $pull $addToSet $each"
    " $match $project $addFields $group $sort $skip $limit $unwind $lookup $count"
    " $sum $avg $first $last $mergeObjects $stdDevPop $stdDevSamp $replaceRoot $replaceWith"
    " $sortByCount $literal $let $cond $switch $ifNull $cmp $add $subtract $multiply $divide $mod"
    " $abs $ceil $floor $round $trunc $sqrt $pow $exp $ln $log $log10 $concat $toLower $toUpper"
    " $strcasecmp $strLenBytes $strLenCP $substr $substrBytes $substrCP $indexOfBytes $indexOfCP"
    " $split $trim $ltrim $rtrim $replaceOne $replaceAll $regexMatch $regexFind $regexFindAll"
    " $isArray $arrayElemAt $concatArrays $indexOfArray $slice $reverseArray $range $map $filter"
    " $reduce $zip $sortArray $allElementsTrue $anyElementTrue $setUnion $setIntersection"
    " $setDifference $setIsSubset $setEquals $objectToArray $arrayToObject $getField $isNumber"
    " $toString $toBool $toInt $toLong $toDouble $toDecimal $toDate $dateToString"
    " $bitsAllSet $bitsAllClear $bitsAnySet $bitsAnyClear ";
static const char command_fields[] =
    " find filter projection sort skip limit aggregate pipeline cursor batchSize count query"
    " allowDiskUse insert documents update updates delete deletes ordered $db ";

struct replay {
    struct doc_program program;
    sdb_sql *sql;
    struct doc_builder results;
    bool is_verbose;
    struct doc_builder ids; /* every _id that the script has inserted so far */
    unsigned passed, failed, left_out, incomplete;
};

static void require(bool condition)
{
    if (condition) return;
    (void)fprintf(stderr, "check_mongo: %s\n", sdb_errmsg());
    exit(2);
}

static bool is_listed(const char *list, sdb_slice name)
{
    char word[64];

    (void)snprintf(word, sizeof word, " %.*s ", SLICE_ARGS(name));
    return strstr(list, word);
}

/* The value as NUL-terminated text, or a string's own characters. NULL if it is missing. */
static const char *text_of(struct replay *r, doc_ref v)
{
    struct doc_builder b = {.arena = &r->program.arena};

    if (!v) return NULL;
    if (doc_is_string(v)) doc_append(&b, doc_payload(v).data, doc_payload(v).size);
    else sdb__doc_print(&b, v, DOC_JSON_CANONICAL);
    doc_append_byte(&b, 0);
    require(b.status == SDB_OK);
    return (const char *)b.data;
}

/* Scripts hold their JSON in strings. NULL if it does not parse. */
static doc_ref parse(struct replay *r, doc_ref string)
{
    doc_ref v = NULL;

    if (string) (void)!sdb__doc_program_parse(&r->program, "case", doc_payload(string), &v);
    return v;
}

/* ---- scope -------------------------------------------------------------------------------- */

static bool uses_only_listed(const char *text)
{
    for (const char *at = text; (at = strstr(at, "\"$")); at++) {
        const size_t size = strcspn(at + 1, "\"");
        const char *after = at + 1 + size + (at[1 + size] != '\0');

        if (after[strspn(after, " \t\n")] == ':' &&
            !is_listed(operators, (sdb_slice){at + 1, size}))
            return false;
    }
    return !strstr(text, "\"collation\"");
}

static bool is_in_scope(struct replay *r, doc_ref op)
{
    const doc_ref given = doc_get(op, "cmd"), command = parse(r, given);
    const char *kind = text_of(r, doc_get(op, "op"));
    const char *text = text_of(r, given ? given : doc_get(op, "arg"));

    if (!is_listed(" match find aggregate count insert update delete ", slice_of(kind)))
        return false;
    for (struct doc_iter it = doc_iterate(command); doc_next(&it);)
        if (!is_listed(command_fields, it.name)) return false;
    if (command && !doc_is_string(doc_get(command, kind))) return false; /* no collection */
    if (doc_get(op, "operator") && strcmp(text_of(r, doc_get(op, "operator")), "@@") != 0)
        return false;
    return uses_only_listed(text);
}

static void note_ids(struct replay *r, doc_ref op)
{
    const doc_ref list = doc_get(parse(r, doc_get(op, "cmd")), "documents");

    sdb__doc_add(&r->ids, doc_get(parse(r, doc_get(op, "doc")), "_id"));
    for (struct doc_iter it = doc_iterate(list); doc_next(&it);)
        sdb__doc_add(&r->ids, doc_get(it.value, "_id"));
}

static bool was_inserted(const struct replay *r, doc_ref id)
{
    for (doc_ref at = r->ids.data; at && at < r->ids.data + r->ids.size; at += doc_size(at))
        if (!sdb__doc_compare(at, id)) return true;
    return false;
}

static bool is_incomplete(struct replay *r, doc_ref op)
{
    const char *error = text_of(r, doc_get(op, "error"));

    if (error) return strstr(error, "read-only mode") || strstr(error, "index to push down");
    if (strcmp(text_of(r, doc_get(op, "op")), "aggregate") == 0) return false;
    for (struct doc_iter it = doc_iterate(doc_get(op, "expect")); doc_next(&it);) {
        const doc_ref id = doc_get(parse(r, it.value), "_id");

        if (id && !was_inserted(r, id)) return true;
    }
    return false;
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_status collect(struct replay *r, sdb_status status, sdb_doc_cursor **cursor)
{
    sdb_slice json;

    while (status == SDB_OK && (status = sdb_doc_next(*cursor, &json)) == SDB_OK)
        status = sdb__doc_parse(&r->results, json, DOC_JSON_RELAXED);
    sdb_doc_cursor_close(*cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status read_count(doc_ref command, const char *name, uint64_t *out)
{
    const doc_ref v = doc_get(command, name);
    int64_t n = 0;

    if (!doc_is_nullish(v) && (!sdb__number_truncate(v, &n) || n < 0))
        return FAIL(SDB_INVALID, "%s must be a non-negative number", name);
    *out = (uint64_t)n;
    return SDB_OK;
}

static sdb_status run_count(struct replay *r, sdb_collection *c, doc_ref command,
                            const sdb_doc_options *options)
{
    char reply[64];
    uint64_t n;

    TRY(sdb_doc_count(c, text_of(r, doc_get(command, "query")), &n));
    n = n > options->skip ? n - options->skip : 0;
    if (options->limit && n > options->limit) n = options->limit;
    (void)snprintf(reply, sizeof reply, "{\"n\":%llu,\"ok\":1.0}", (unsigned long long)n);
    return sdb__doc_parse(&r->results, slice_of(reply), DOC_JSON_RELAXED);
}

static sdb_status run_changes(struct replay *r, sdb_collection *c, doc_ref changes)
{
    for (struct doc_iter it = doc_iterate(changes); doc_next(&it);) {
        const char *filter = text_of(r, doc_get(it.value, "q"));
        const char *update = text_of(r, doc_get(it.value, "u"));
        sdb_doc_options options = {.size = sizeof options};

        if (sdb__doc_is_true(doc_get(it.value, "upsert"))) options.flags |= SDB_DOC_UPSERT;
        if (sdb__doc_is_true(doc_get(it.value, update ? "multi" : "limit")) == (update != NULL))
            options.flags |= SDB_DOC_MANY;
        TRY(update ? sdb_doc_update(c, filter, update, &options, NULL)
                   : sdb_doc_delete(c, filter, &options, NULL));
    }
    return SDB_OK;
}

/* The options that DocumentDB adds do not affect results. */
static void create_indexes(struct replay *r, sdb_collection *c, doc_ref indexes)
{
    for (struct doc_iter it = doc_iterate(indexes); doc_next(&it);) {
        struct doc_builder b = {.arena = &r->program.arena};

        sdb__doc_open(&b, TAG_OBJECT);
        for (struct doc_iter field = doc_iterate(it.value); doc_next(&field);)
            if (is_listed(" key name unique sparse partialFilterExpression ", field.name))
                sdb__doc_add_field(&b, field.name, field.value);
        sdb__doc_close(&b, 0);
        require(b.status == SDB_OK);
        (void)!sdb_doc_create_index(c, text_of(r, b.data));
    }
}

static sdb_status run_on(struct replay *r, sdb_collection *c, doc_ref op, doc_ref command)
{
    const char *document = text_of(r, doc_get(op, "doc")), *filter = text_of(r, doc_get(op, "arg"));
    sdb_doc_options options = {.size = sizeof options, .flags = SDB_DOC_CANONICAL};
    const sdb_slice name = sdb__doc_first_name(command);
    sdb_doc_cursor *cursor = NULL;

    if (slice_is(name, "insert")) document = text_of(r, doc_get(command, "documents"));
    if (document) return sdb_doc_insert(c, document, SDB_SQL_WHOLE, NULL);
    if (filter) return collect(r, sdb_doc_find(c, filter, &options, &cursor), &cursor);
    if (slice_is(name, "createIndexes")) create_indexes(r, c, doc_get(command, "indexes"));
    if (slice_is(name, "update")) return run_changes(r, c, doc_get(command, "updates"));
    if (slice_is(name, "delete")) return run_changes(r, c, doc_get(command, "deletes"));
    if (slice_is(name, "aggregate"))
        return collect(r, sdb_doc_aggregate(c, text_of(r, doc_get(command, "pipeline")), &options,
                                            &cursor), &cursor);
    TRY(read_count(command, "skip", &options.skip));
    TRY(read_count(command, "limit", &options.limit));
    if (slice_is(name, "count")) return run_count(r, c, command, &options);
    if (!slice_is(name, "find")) return SDB_OK;
    options.projection = text_of(r, doc_get(command, "projection"));
    options.sort = text_of(r, doc_get(command, "sort"));
    return collect(r, sdb_doc_find(c, text_of(r, doc_get(command, "filter")), &options, &cursor),
                   &cursor);
}

static sdb_status run(struct replay *r, doc_ref op)
{
    const char *kind = text_of(r, doc_get(op, "op"));
    doc_ref name = doc_get(op, "coll"), command = NULL;
    sdb_collection *c;
    sdb_status status;
    char drop[200];

    if (is_listed(" begin commit rollback ", slice_of(kind)))
        return sdb_sql_exec(r->sql, kind, NULL, NULL);
    if (strcmp(kind, "drop_collection") == 0) {
        (void)snprintf(drop, sizeof drop, "DROP TABLE IF EXISTS \"%s\"",
                       text_of(r, doc_get(op, "cmd")));
        return sdb_sql_exec(r->sql, drop, NULL, NULL);
    }
    if (!name) command = parse(r, doc_get(op, "cmd"));
    if (!name) name = sdb__doc_field(command, sdb__doc_first_name(command));
    if (!name) return SDB_INVALID;
    TRY(sdb_collection_open(r->sql, text_of(r, name), SDB_DOC_CREATE, &c));
    status = run_on(r, c, op, command);
    sdb_collection_close(c);
    return status;
}

/* ---- comparing ---------------------------------------------------------------------------- */

static bool is_same(doc_ref a, doc_ref b, bool has_sets);

static bool has_same_elements(doc_ref a, doc_ref b, bool is_ordered, bool has_sets)
{
    const size_t count = sdb__doc_count(a);
    bool *is_taken = calloc(count + 1, 1), is_found = count == sdb__doc_count(b);
    size_t i = 0;

    require(is_taken);
    for (struct doc_iter x = doc_iterate(a); is_found && doc_next(&x); i++) {
        size_t k = 0;

        is_found = false;
        for (struct doc_iter y = doc_iterate(b); !is_found && doc_next(&y); k++)
            if (!is_taken[k] && (!is_ordered || i == k) && slice_equals(x.name, y.name))
                is_found = is_taken[k] = is_same(x.value, y.value, has_sets);
    }
    free(is_taken);
    return is_found;
}

static bool is_same(doc_ref a, doc_ref b, bool has_sets)
{
    if (doc_type(a) != doc_type(b)) return false;
    if (doc_is_container(a))
        return has_same_elements(a, b, doc_is_object(a) || !has_sets, has_sets);
    if (!sdb__doc_compare(a, b)) return true;
    return *a == TAG_DOUBLE &&
           fabs(sdb__doc_double(a) - sdb__doc_double(b)) <= 1e-13 * fabs(sdb__doc_double(a));
}

/* Does a sort decide the order of the results? */
static bool is_sorted(doc_ref command)
{
    bool sorts = sdb__doc_count(doc_get(command, "sort")) > 0;

    for (struct doc_iter it = doc_iterate(doc_get(command, "pipeline")); doc_next(&it);)
        sorts = doc_get(it.value, "$sort") || (sorts && !doc_get(it.value, "$group"));
    return sorts;
}

static void replay_op(struct replay *r, doc_ref op, const char *file, unsigned number)
{
    const doc_ref expect = doc_get(op, "expect"), error = doc_get(op, "error");
    const char *text = text_of(r, doc_get(op, doc_get(op, "arg") ? "arg" : "cmd"));
    struct doc_builder expected = {.arena = &r->program.arena};
    const bool counts = expect || error;
    sdb_status status;
    bool passes;

    if (counts && (!is_in_scope(r, op) || is_incomplete(r, op))) {
        *(is_in_scope(r, op) ? &r->incomplete : &r->left_out) += 1;
        return;
    }
    note_ids(r, op);
    r->results = expected;
    sdb__doc_open(&r->results, TAG_ARRAY);
    status = run(r, op);
    if (!counts) return;
    sdb__doc_close(&r->results, 0);
    sdb__doc_open(&expected, TAG_ARRAY);
    for (struct doc_iter it = doc_iterate(expect); doc_next(&it);)
        sdb__doc_add(&expected, parse(r, it.value));
    sdb__doc_close(&expected, 0);
    passes = error ? status == SDB_INVALID || status == SDB_CONSTRAINT || status == SDB_LIMIT
                   : status == SDB_OK &&
                         has_same_elements(expected.data, r->results.data,
                                           is_sorted(parse(r, doc_get(op, "cmd"))),
                                           strstr(text, "$addToSet") || strstr(text, "$setUnion") ||
                                               strstr(text, "$setIntersection"));
    *(passes ? &r->passed : &r->failed) += 1;
    if (!passes && r->is_verbose)
        printf("failed: %s %u\n  %s\n  expected %s\n  got      %s\n", file, number, text,
               text_of(r, error ? error : expected.data),
               status == SDB_OK ? text_of(r, r->results.data) : sdb_errmsg());
}

static void replay_script(struct replay *r, sdb_slice line)
{
    unsigned number = 0;
    doc_ref script;
    sdb_db *db;

    require(sdb_open(":memory:", NULL, &db) == SDB_OK && sdb_sql_open(db, NULL, &r->sql) == SDB_OK);
    require(sdb__doc_program_parse(&r->program, "script", line, &script) == SDB_OK);
    r->ids = (struct doc_builder){.arena = &r->program.arena};
    for (struct doc_iter it = doc_iterate(doc_get(script, "ops")); doc_next(&it); number++)
        replay_op(r, it.value, text_of(r, doc_get(script, "file")), number);
    require(sdb_sql_exec(r->sql, "PRAGMA integrity_check", NULL, NULL) == SDB_OK);
    sdb_sql_close(r->sql);
    require(sdb_close(db) == SDB_OK);
    sdb__doc_program_done(&r->program);
}

/* ---- JSONTestSuite ------------------------------------------------------------------------ */

/* What parses must also print and parse again to the same value. */
static void check_json(struct replay *r, const char *path)
{
    static char text[1 << 20];
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    FILE *file = fopen(path, "rb");
    struct doc_builder printed = {.arena = &r->program.arena};
    doc_ref v, again;
    size_t size;
    bool parses;

    require(file);
    size = fread(text, 1, sizeof text, file);
    parses = sdb__doc_program_parse(&r->program, name, (sdb_slice){text, size}, &v) == SDB_OK;
    (void)fclose(file);
    if (parses) {
        sdb__doc_print(&printed, v, DOC_JSON_EXACT);
        require(sdb__doc_program_parse(&r->program, name, doc_builder_bytes(&printed), &again) ==
                SDB_OK && doc_is_identical(v, again));
    }
    *(*name == 'i' ? &r->left_out : parses == (*name == 'y') ? &r->passed : &r->failed) += 1;
    if (*name != 'i' && parses != (*name == 'y')) printf("failed: %s\n", name);
    sdb__doc_program_done(&r->program);
}

int main(int argc, char **argv)
{
    struct replay r = {.program.arena.allocator = &sdb__mem_default, .is_verbose = argc > 3};
    const bool is_json = argc > 2 && strcmp(argv[1], "json") == 0;
    FILE *file = argc > 2 && !is_json ? fopen(argv[2], "r") : NULL;
    size_t capacity = 0;
    char *line = NULL;

    if (!is_json && !file) {
        (void)fputs("usage: check_mongo cases FILE.jsonl [-v] | check_mongo json FILE...\n",
                    stderr);
        return 2;
    }
    for (int i = 2; is_json && i < argc; i++) check_json(&r, argv[i]);
    for (ssize_t size; file && (size = getline(&line, &capacity, file)) > 0;)
        replay_script(&r, (sdb_slice){line, (size_t)size});
    free(line);
    if (file) (void)fclose(file);
    printf("%u passed, %u failed, %u incomplete, %u left out\n", r.passed, r.failed, r.incomplete,
           r.left_out);
    return 0;
}
