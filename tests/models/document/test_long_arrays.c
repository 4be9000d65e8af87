/* SPDX-License-Identifier: Apache-2.0 */
/* test_long_arrays.c: the work and the results of expressions that read or build long arrays. */
#include "tests/models/document/doc_fixture.h"
#include "tests/models/work_count.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))
#define APPEND(to, item) "{'$concatArrays':['" to "',[" item "]]}"
#define IF_ODD(then, otherwise) "{'$cond':[{'$mod':['$$this',2]}," then "," otherwise "]}"
#define KEY "{'$toString':{'$floor':{'$divide':['$$this',2]}}}"

/* An initial value and a body. The first LINEAR_BODIES must take linear work. */
enum { LINEAR_BODIES = 12 };
static const char *const reductions[][2] = {
    {"[]", "{'$concatArrays':[['$$this',1],[2],'$$value',[{'$first':'$$value'}]]}"},
    {"''", "{'$concat':[" KEY ",'-','$$value','+']}"},
    {"[]", "{'$cond':[{'$in':[" KEY ",'$$value']},'$$value'," APPEND("$$value", KEY) "]}"},
    {"[]", "{'$cond':[{'$in':[" KEY ",'$$value.k']},'$$value',"
           APPEND("$$value", "{'k':" KEY "},1") "]}"},
    {"[0]", APPEND("$$value", "{'$add':[{'$last':'$$value'},{'$size':'$$value'}]}")},
    {"[]", "{'$concatArrays':[[" KEY "],'$$value',[{'$indexOfArray':['$$value'," KEY "]}]]}"},
    {"{'n':0,'l':[]}", "{'l':" APPEND("$$value.l", "'$$value.n'") ",'n':{'$size':'$$value.l'}}"},
    {"{'l':[],'k':1}", "{'$let':{'vars':{'v':'$$value'},'in':{'$mergeObjects':['$$v',"
                       "{'k':'$none','l':" APPEND("$$v.l", "'$$this'") "}]}}}"},
    {"[]", IF_ODD("{'$setUnion':['$$value',[" KEY ",{'$size':'$$value'},7]]}", "'$$value'")},
    {"{}", IF_ODD("{'$mergeObjects':['$$value',{'$arrayToObject':[[[" KEY ",1]]]}]}", "'$$value'")},
    {"{}", "{'$setField':{'input':'$$value','field':" KEY ",'value':{'$sum':[1,"
           "{'$getField':{'input':'$$value','field':" KEY "}}]}}}"},
    {"{}", "{'$mergeObjects':[{'$arrayToObject':[[[" KEY ",'$$this']]]},'$$value']}"},
    {"{}", "{'$mergeObjects':[{'7':0,'z':1},{'$arrayToObject':[[[" KEY ",1],['9',2]]]},null,"
           "{'$arrayToObject':[[[" KEY ",3]]]},'$$value',"
           "{'$arrayToObject':[[[{'$toString':{'$multiply':['$$this',3]}},4]]]}]}"},
    {"{'l':[]}", "{'l':" APPEND("$$value.l", "'$$this'") ",'old':'$$value.l'}"},
    {"{'l':[],'m':[]}", IF_ODD("{'m':'$$value.l','l':'$$value.m','x':1}",
                               "{'l':" APPEND("$$value.l", KEY) ",'m':'$$value.l'}")},
    {"[]", "{'$cond':[{'$mod':['$$this',5]},{'$setUnion':['$$value',[" KEY ",'$$this']]},"
           APPEND("$$value", "{'$last':'$$value'}") "]}"},
    {"[]", "{'$concatArrays':['$$value',{'$cond':[{'$eq':['$$this',290]},null,['$$this']]}]}"},
    {"[]", "{'$concatArrays':['$$value',{'$cond':[{'$eq':['$$this',290]},1,['$$this']]}]}"},
};

/* Stages that get a = [0, n) and b = [n, 2n), and must give the result 2n - 1. */
#define MAX_OVER_A(body) "{'$project':{'r':{'$max':{'$map':{'input':'$a','in':" body "}}}}}"
#define FOUR(stages) stages stages stages stages
#define MAX_OF(field) "{'$group':{'_id':0,'r':{'$max':" field "}}},{'$unset':'_id'}"
static const char *const readers[] = {
    MAX_OVER_A("{'$let':{'vars':{'v':'$b','i':'$$this'},'in':{'$arrayElemAt':['$$v','$$i']}}}"),
    MAX_OVER_A("{'$first':{'$setIntersection':['$b',[{'$add':['$$this',{'$size':'$b'}]}]]}}"),
    "{'$unwind':'$a'},{'$project':{'b':{'$arrayElemAt':['$b','$a']}}}," MAX_OF("'$b'"),
    "{'$unwind':'$a'},{'$sort':{'a':-1}}," MAX_OF("{'$add':['$a',{'$min':'$b'}]}"),
    "{'$unwind':'$a'},{'$group':{'_id':0,'b':{'$first':'$b'}}}," MAX_OF("{'$last':'$b'}"),
    "{'$unwind':'$a'},{'$group':{'_id':0,'d':{'$first':'$$ROOT'}}}," MAX_OF("{'$last':'$d.b'}"),
    "{'$unwind':'$a'},{'$set':{'r':{'$last':'$b'}}},{'$sort':{'a':-1}},{'$limit':1},"
    "{'$unset':['a','b']}",
    "{'$unwind':'$a'},{'$match':{'b':{'$ne':0,'$elemMatch':{'$gt':9}},'b.1':{'$exists':true}}},"
    MAX_OF("{'$last':'$b'}"),
    "{'$unwind':'$a'},{'$group':{'_id':0,'b':{'$last':'$b'},'s':{'$addToSet':'$b'}}},"
    MAX_OF("{'$min':[{'$last':'$b'},{'$last':{'$last':'$s'}}]}"),
    "{'$unwind':'$a'},{'$group':{'_id':0,'d':{'$last':'$$ROOT'}}},"
    MAX_OF("{'$add':['$d.a',{'$first':'$d.b'}]}"),
    "{'$lookup':{'from':'c','as':'f','let':{'v':'$b'},'pipeline':[{'$set':{'x':'$$v'}},"
    "{'$unwind':'$x'},{'$match':{'$expr':{'$in':['$x','$$v']}}}]}}," MAX_OF("{'$max':'$f.x'}"),
    "{'$unwind':'$a'},{'$lookup':{'from':'c','as':'f','let':{'v':'$b','i':'$a'},'pipeline':["
    "{'$set':{'x':{'$arrayElemAt':['$$v','$$i']}}}]}}," MAX_OF("{'$max':'$f.x'}"),
    "{'$set':{'a.x':{'$max':{'$reverseArray':'$b'}}}}," MAX_OF("{'$max':'$a.x'}"),
    "{'$unwind':'$a'},{'$sort':{'b':-1,'a':1}}," MAX_OF("{'$last':'$b'}"),
    "{'$unwind':'$a'},{'$project':{'a':1,'b':1}},{'$sort':{'a':-1}},{'$limit':1},"
    "{'$set':{'r':{'$last':'$b'}}},{'$unset':['a','b']}",
    "{'$unwind':'$a'},{'$project':{'c':'$b'}},{'$set':{'o.d':'$c'}},{'$project':{'o.d':1}},"
    "{'$sort':{'o.d':1}}," MAX_OF("{'$last':'$o.d'}"),
    "{'$set':{'b':{'$map':{'input':'$b','in':{'x':'$$this','y':1,'z':2}}}}},{'$unwind':'$a'},"
    "{'$unset':'b.y'},{'$project':{'b':{'x':1}}},{'$sort':{'b.x':1}}," MAX_OF("{'$last':'$b.x'}"),
    "{'$unwind':'$a'},{'$facet':{'n':[{'$count':'n'}],'page':[{'$sort':{'a':-1}},{'$limit':1}],"
    "'b':[{'$project':{'b':1}}," MAX_OF("{'$last':'$b'}") "]}},{'$replaceWith':{'$first':'$b'}}",
    "{'$unwind':'$a'},{'$lookup':{'from':'c','localField':'a','foreignField':'_id','as':'f'}},"
    MAX_OF("{'$last':'$b'}"),
    "{'$unwind':'$a'}," FOUR(FOUR("{'$match':{}},")) "{'$sort':{'a':-1}},{'$limit':1},"
    "{'$set':{'r':{'$last':'$b'}}},{'$unset':['a','b']}",
    "{'$unwind':'$a'},{'$match':{'$jsonSchema':{'required':['b'],'properties':{'a':{'minimum':1},"
    "'b':{'type':'array','items':{'minimum':9}}}}}}," MAX_OF("{'$last':'$b'}"),
    "{'$unwind':'$a'},{'$match':{'a':7}},{'$unwind':'$b'}," MAX_OF("'$b'"),
    "{'$unwind':'$a'},{'$match':{'a':7}},{'$lookup':{'from':'c','localField':'b',"
    "'foreignField':'_id','as':'f'}}," MAX_OF("{'$last':'$b'}"),
    "{'$set':{'c':'$a'}},{'$unwind':'$a'},{'$set':{'d':{'$concatArrays':['$c',[1],'$b']}}},"
    "{'$match':{'$expr':{'$in':['$a','$d']}}}," MAX_OF("{'$last':'$d'}"),
    "{'$set':{'k':5}},{'$unwind':'$a'}," MAX_OF("{'$arrayElemAt':[{'$filter':{'input':'$b',"
                                                "'cond':{'$gt':['$$this','$k']}}},'$a']}"),
    "{'$set':{'k':5}},{'$unwind':'$a'},{'$group':{'_id':{'k':'$k','b':'$b'},'n':{'$sum':1}}},"
    MAX_OF("{'$add':['$n',-1,{'$first':'$_id.b'}]}"),
    "{'$unwind':'$a'},{'$sortByCount':'$b'}," MAX_OF("{'$add':['$count',-1,{'$first':'$_id'}]}"),
    "{'$unwind':'$a'},{'$replaceWith':{'i':'$a','c':'$b'}}," MAX_OF("{'$arrayElemAt':['$c','$i']}"),
    "{'$set':{'a':{'$map':{'input':'$a','in':{'i':'$$this'}}}}},{'$unwind':'$a'},{'$replaceRoot':"
    "{'newRoot':{'$mergeObjects':['$$ROOT','$a']}}}," MAX_OF("{'$arrayElemAt':['$b','$i']}"),
    "{'$unwind':'$a'},{'$replaceWith':{'$mergeObjects':[{'c':'$b','r':{'$last':'$b'}},'$$ROOT']}},"
    "{'$sort':{'a':-1}},{'$limit':1},{'$unset':['a','b','c']}",
    "{'$replaceWith':{'o':'$$ROOT'}},{'$unwind':'$o.a'},{'$replaceWith':'$o'},"
    MAX_OF("{'$arrayElemAt':['$b','$a']}"),
};

static void open_counted(void)
{
    work_open(&db, &sql);
    c = open_collection(sql, "c");
    SUCCEEDS(insert(c, "{}"));
}

static void close_counted(void)
{
    sdb_collection_close(c);
    work_close(db, sql);
}

static const char *run_on_ranges(const char *stages, int n)
{
    char pipeline[1200];

    (void)snprintf(pipeline, sizeof pipeline, "[{'$replaceWith':{'a':{'$range':[0,%d]},"
                   "'b':{'$range':[%d,%d]}}},%s]", n, n, 2 * n, stages);
    return aggregate(c, pipeline);
}

/* Inside $first, a body is evaluated as a whole. */
START_TEST(changes_in_place_give_the_result_of_copying)
{
    char stage[1000], *copied = NULL;

    for (int copies = 1; copies >= 0; copies--) {
        (void)snprintf(stage, sizeof stage, "{'$project':{'r':{'$reduce':{'input':'$a',"
                       "'initialValue':%s,'in':%s%s%s}}}}", reductions[_i][0],
                       copies ? "{'$first':[[" : "", reductions[_i][1], copies ? "]]}" : "");
        if (copies) copied = strdup(run_on_ranges(stage, 300));
    }
    ck_assert(copied && strcmp(run_on_ranges(stage, 300), copied) == 0);
    ck_assert_int_eq(*copied == '{', _i < COUNT(reductions) - 1);
    free(copied);
}
END_TEST

START_TEST(a_lookup_by_an_expression_takes_linear_work)
{
    struct work work[2];
    char text[200];

    for (int i = 0; i < 2; i++) {
        (void)snprintf(text, sizeof text, "DELETE FROM c; INSERT INTO c(doc) SELECT "
                       "json_object('k', value) FROM generate_series(1, %d)", i ? 5000 : 500);
        EXPECT(sql_rows(sql, text), "");
        (void)work_take();
        EXPECT(aggregate(c, "[{'$lookup':{'from':'c','as':'f','let':{'next':{'$add':['$k',1]}},"
                            "'pipeline':[{'$match':{'$expr':{'$eq':['$k','$$next']}}}]}},"
                            "{'$unwind':'$f'},{'$count':'n'}]"), i ? "{'n':4999}" : "{'n':499}");
        work[i] = work_take();
    }
    work_check_tenfold(work, "$lookup");
}
END_TEST

START_TEST(reduce_takes_linear_work)
{
    struct work work[2];
    char stage[1000];

    (void)snprintf(stage, sizeof stage, "{'$project':{'r':{'$not':{'$reduce':{'input':'$a',"
                   "'initialValue':%s,'in':%s}}}}}", reductions[_i][0], reductions[_i][1]);
    for (int i = 0; i < 2; i++) {
        (void)work_take();
        EXPECT(run_on_ranges(stage, i ? 10000 : 1000), "{'r':false}");
        work[i] = work_take();
    }
    work_check_tenfold(work, stage);
}
END_TEST

START_TEST(a_second_array_is_not_read_for_each_element)
{
    struct work work[2];

    for (int i = 0; i < 2; i++) {
        (void)work_take();
        EXPECT(run_on_ranges(readers[_i], i ? 10000 : 1000), i ? "{'r':19999}" : "{'r':1999}");
        work[i] = work_take();
    }
    work_check_tenfold(work, readers[_i]);
}
END_TEST

START_TEST(shared_fields_return_to_the_results)
{
#define NESTED(a) "{'$replaceWith':{'o':{'a':" a ",'b':'$b'},'p':" a ",'q':'$b'}}"
    char *expected = strdup(run_on_ranges(NESTED("7"), 600));

    ck_assert(expected && *expected == '{');
    ck_assert(strcmp(run_on_ranges(NESTED("'$a'") ",{'$unwind':'$o.a'},{'$match':{'o.a':7}},"
                                   "{'$unwind':'$p'},{'$match':{'p':7}}", 600), expected) == 0);
    ck_assert(strcmp(run_on_ranges(NESTED("'$a'") ",{'$replaceWith':{'d':'$$ROOT'}},"
                                   "{'$unwind':'$d.o.a'},{'$match':{'d.o.a':7}},{'$unwind':'$d.p'},"
                                   "{'$replaceWith':'$d'},{'$match':{'p':7}},"
                                   "{'$replaceWith':{'o':'$o','p':'$p','q':'$q'}}", 600),
                     expected) == 0);
    free(expected);
}
END_TEST

START_TEST(cached_results_follow_their_shared_value)
{
    /* One path meets one array after a different number of its parts. */
    EXPECT(run_on_ranges("{'$set':{'o':{'p':{'$map':{'input':'$b','in':{'q':1}}}}}},"
                         "{'$unwind':'$a'}," MAX_OF("{'$let':{'vars':{'v':{'$cond':["
                         "{'$lt':['$a',9]},'$o.p','$o']}},'in':{'$size':'$$v.p.q'}}}"), 600),
           "{'r':600}");
    EXPECT(run_on_ranges("{'$set':{'b':['$a','$b',[700]]}},{'$unwind':'$b'},{'$unwind':'$a'},"
                         "{'$match':{'b':700}},{'$group':{'_id':0,'n':{'$sum':1},"
                         "'b':{'$last':'$b'}}}", 600), "{'_id':0,'n':1200,'b':[700]}");
}
END_TEST

/* This reads the whole document, which keeps the $unwind before it from sharing. */
#define NO_SHARING ",'$expr':{'$not':{'$getField':'none'}}"

START_TEST(sharing_gives_the_result_of_copying)
{
    static const char *const stages[] = {
        "{'$project':{'a':1,'b':1,'o':1}}", "{'$project':{'a':1,'b':1,'o.p':1}}",
        "{'$project':{'o':{'p':{'x':1}},'b':'$o.p'}}", "{'$project':{'o.p.y':0}}",
        "{'$set':{'o.q':'$b'}}", "{'$set':{'b':'$o','o':'$b'}}", "{'$set':{'o.p.z':'$a'}}",
        "{'$set':{'_id':'$b','w.v':'$b'}}", "{'$set':{'b':'$o.p.x'}}", "{'$unset':'b'}",
        "{'$sort':{'b':-1,'a':1}}", "{'$sort':{'o.p.x':-1,'o':1,'a':-1}}",
        "{'$match':{'b':{'$type':'array'}}}", "{'$unwind':'$w'}", "{'$replaceWith':{'o':'$$ROOT'}}",
        "{'$replaceWith':{'a':'$a','b':'$o.p','o':'$b','_id':'$b'}}", "{'$replaceWith':'$$ROOT'}",
        "{'$replaceWith':{'$mergeObjects':['$$ROOT',{'c':'$b','b':'$o'},null]}}",
        "{'$replaceWith':{'$mergeObjects':[{'f':'$b'},'$o','$$ROOT']}}",
        "{'$facet':{'o':[{'$replaceWith':{'$mergeObjects':['$$ROOT',{'c':'$b'}]}},{'$limit':2}]}}",
        "{'$set':{'t':{'$type':{'$getField':'b'}}}}", "{'$replaceWith':'$o'}",
        "{'$replaceWith':'$o'},{'$set':{'t':{'$type':{'$getField':'p'}}}}",
        "{'$unwind':'$b'},{'$limit':3}", "{'$unwind':'$o.p'},{'$limit':3}",
        "{'$group':{'_id':0,'o':{'$last':'$$ROOT'},'b':{'$first':'$o'}}}",
        "{'$facet':{'b':[{'$project':{'b':1}},{'$limit':1}]}}",
        "{'$facet':{'b':[],'o':[{'$set':{'c':'$b'}}]}}", "{'$facet':{'o':[{'$unwind':'$w'}]}}",
        "{'$facet':{'b':[{'$count':'n'}],'o':[{'$project':{'o.p':1,'c':'$b'}}]}}",
        "{'$facet':{'o':[{'$project':{'c':'$b'}},{'$unwind':'$c'},{'$limit':2}]}}",
        "{'$match':{'$jsonSchema':{'properties':{'b':{'type':'array','items':{'minimum':1}}}}}}",
        "{'$match':{'$jsonSchema':{'properties':{'o':{'properties':{'p':{'type':'array'}}}}}}}",
        "{'$set':{'b':['$b','$w']}}", "{'$set':{'b':['$o.p.x',{'$gt':['$a',2]},'$none']}}",
        "{'$set':{'o':{'$mergeObjects':[{'p':'$b'},{'q':'$o.p'}]}}}", "{'$unwind':'$o'}",
        "{'$group':{'_id':['$b','$w'],'a':{'$sum':1}}},{'$sort':{'_id':1}}",
        "{'$lookup':{'from':'c','localField':'o.p.x','foreignField':'k','as':'f'}}",
        "{'$lookup':{'from':'c','localField':'b','foreignField':'none','as':'o.f'}}"};
    unsigned seed = (unsigned)suite_seed("sharing", 1);
    char pipeline[1000], *copied = NULL;

    SUCCEEDS(insert(c, "{'k':7}"));
    for (unsigned round = 0; round < suite_count(100, 3000); round++) {
        const char *chosen[3];

        for (int i = 0; i < COUNT(chosen); i++) chosen[i] = stages[rand_r(&seed) % COUNT(stages)];
        for (int copies = 1; copies >= 0; copies--) {
            (void)snprintf(pipeline, sizeof pipeline, "{'$set':{'w':[{},{}],'b':['$a','$b']}},"
                           "{'$unwind':'$b'},{'$set':{'o.p':{'$map':{'input':'$b','in':"
                           "{'x':'$$this','y':1}}}}},{'$unwind':'$a'},{'$match':{'a':{'$lt':4}%s}},"
                           "%s,%s,%s,{'$limit':5}", copies ? NO_SHARING : "", chosen[0],
                           chosen[1], chosen[2]);
            if (copies) copied = strdup(run_on_ranges(pipeline, 400));
        }
        ck_assert_msg(copied && !strstr(copied, "$binary") &&
                          strcmp(run_on_ranges(pipeline, 400), copied) == 0, "%s", pipeline);
        free(copied);
    }
}
END_TEST

START_TEST(long_group_keys_compare_by_their_whole_value)
{
    EXPECT(run_on_ranges("{'$set':{'k':[1,2,1.0]}},{'$unwind':'$k'},{'$unwind':'$a'},"
                         "{'$group':{'_id':['$b','$k'],'n':{'$sum':1}}},{'$sort':{'n':1}},"
                         "{'$group':{'_id':0,'n':{'$push':'$n'}}}", 600),
           "{'_id':0,'n':[600,1200]}");
}
END_TEST

START_TEST(intermediate_results_leave_room_for_shared_fields)
{
    const sdb_sql_options small = {.size = sizeof small, .memory_bytes = UINT64_C(4) << 20};
    struct work work[2];
    const char *stages = "{'$unwind':'$a'}," MAX_OF(
        "{'$size':" FOUR(FOUR("{'$concatArrays':[")) "'$b','$b','$b'" FOUR(FOUR(",[]]}")) "}");

    sdb_collection_close(c);
    sdb_sql_close(sql);
    SUCCEEDS(sdb_sql_open(db, &small, &sql));
    sdb_sql_on_progress(sql, work_poll, NULL);
    c = open_collection(sql, "c");
    for (int i = 0; i < 2; i++) {
        for (int added = 0; added < 9 * i; added++) SUCCEEDS(insert(c, "{}"));
        (void)work_take();
        EXPECT(run_on_ranges(stages, 1000), "{'r':3000}");
        work[i] = work_take();
    }
    work_check_tenfold(work, stages);
}
END_TEST

START_TEST(each_reader_of_a_pipeline_gets_the_shared_values)
{
#define ONE_ROW "{'$set':{'a':{'$range':[0,600]},'b':{'$range':[0,600]}}},{'$unwind':'$a'}," \
                "{'$project':{'b':1}},{'$limit':1}"
#define SIZE_OF(path) "{'$project':{'_id':0,'n':{'$size':" path "}}}"
    const sdb_doc_options writes = {.size = sizeof writes, .flags = SDB_DOC_WRITE};
    sdb_doc_cursor *cursor;

    EXPECT(aggregate(c, "[{'$facet':{'f':[" ONE_ROW "]}}," SIZE_OF("{'$first':'$f.b'}") "]"),
           "{'n':600}");
    EXPECT(aggregate(c, "[{'$lookup':{'from':'c','as':'f','pipeline':[" ONE_ROW "]}},"
                        SIZE_OF("{'$first':'$f.b'}") "]"), "{'n':600}");
    ck_assert(strstr(aggregate(c, "[{'$unionWith':{'coll':'c','pipeline':[" ONE_ROW "]}}]"),
                     "598,599]"));
    SUCCEEDS(sdb_doc_aggregate(c, json("[" ONE_ROW ",{'$out':'c'}]"), &writes, &cursor));
    sdb_doc_cursor_close(cursor);
    EXPECT(aggregate(c, "[" SIZE_OF("'$b'") "]"), "{'n':600}");
    SUCCEEDS(sdb_doc_aggregate(c, json("[{'$set':{'o.p':'$b'}},{'$unwind':'$b'},{'$limit':1},"
                                       "{'$replaceWith':'$o'},{'$out':'c'}]"), &writes, &cursor));
    sdb_doc_cursor_close(cursor);
    EXPECT(aggregate(c, "[" SIZE_OF("'$p'") "]"), "{'n':600}");
}
END_TEST

START_TEST(sharing_takes_none_of_the_48_stages)
{
    NESTS_DEEPLY();
#define SORT "{'$sort':{'a':1}},"
    EXPECT(run_on_ranges("{'$unwind':'$a'}," FOUR(FOUR(SORT SORT) SORT SORT SORT) SORT SORT
                         "{'$limit':1}", 1), "{'a':0,'b':[1]}");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("long arrays");
    TCase *cases = tcase_create("long arrays");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_counted, close_counted);
    tcase_add_loop_test(cases, changes_in_place_give_the_result_of_copying, 0, COUNT(reductions));
    tcase_add_test(cases, a_lookup_by_an_expression_takes_linear_work);
    tcase_add_loop_test(cases, reduce_takes_linear_work, 0, LINEAR_BODIES);
    tcase_add_loop_test(cases, a_second_array_is_not_read_for_each_element, 0, COUNT(readers));
    tcase_add_test(cases, shared_fields_return_to_the_results);
    tcase_add_test(cases, cached_results_follow_their_shared_value);
    tcase_add_test(cases, sharing_gives_the_result_of_copying);
    tcase_add_test(cases, long_group_keys_compare_by_their_whole_value);
    tcase_add_test(cases, intermediate_results_leave_room_for_shared_fields);
    tcase_add_test(cases, each_reader_of_a_pipeline_gets_the_shared_values);
    tcase_add_test(cases, sharing_takes_none_of_the_48_stages);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
