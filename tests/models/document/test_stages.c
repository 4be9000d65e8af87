/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_stages.c: dates, the stages that read or write whole collections, and loops over arrays.
 */
#include <stdio.h>

#include "tests/models/document/doc_fixture.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define DATE(text) "{'$date':'" text "Z'}"
#define NEW_YORK ",'timezone':'America/New_York'}}"
#define WINDOW(output) \
    "[{'$setWindowFields':{'sortBy':{'k':1},'output':{'v':" output "}}}," \
    "{'$group':{'_id':0,'v':{'$push':'$v'}}},{'$unset':'_id'}]"

static const char documents[] =
    "[{'_id':1,'k':1,'g':'a','x':4,'to':[2,3]},{'_id':2,'k':2,'g':'b','x':1,'to':1},"
    "{'_id':3,'k':2,'g':'a','to':4},{'_id':4,'k':5,'g':'b','x':7}]";

/* An expression, and its value. `t` is half an hour before the clocks go back in New York. */
static const char *const expressions[][2] = {
    {"{'$hour':{'date':'$t'" NEW_YORK, "1"},
    {"{'$minute':{'date':'$t','timezone':'+05:45'}}", "15"},
    {"{'$hour':{'date':'$t','timezone':null}}", "null"},
    {"{'$hour':{'date':'$t','timezone':'Mars/Olympus'}}", "error: Mars/Olympus"},
    {"{'$hour':{'date':'$t','timezone':'../passwd'}}", "error: time zone"},
    {"{'$isoWeekYear':" DATE("2021-01-01T00:00:00") "}", "2020"},
    {"{'$isoWeek':" DATE("2021-01-01T00:00:00") "}", "53"},
    {"{'$dateToString':{'date':'$t','format':'%d %b %H:%M %z'" NEW_YORK, "'07 Nov 01:30 -0400'"},
    {"{'$dateFromParts':{'year':2021,'month':11,'day':7,'hour':1" NEW_YORK,
     DATE("2021-11-07T06:00:00")},
    {"{'$dateFromParts':{'year':2020,'month':14,'day':0}}", DATE("2021-01-31T00:00:00")},
    {"{'$dateFromString':{'dateString':'2021-03-14T02:30'" NEW_YORK, DATE("2021-03-14T07:30:00")},
    {"{'$dateFromString':{'dateString':'3/4/2021','format':'%d/%m/%Y'}}",
     DATE("2021-04-03T00:00:00")},
    {"{'$dateFromString':{'dateString':'2021-02-30','onError':0}}", "0"},
    {"{'$dateFromString':{'dateString':'3 May 2021','onError':0}}", "error: needs a format"},
    {"{'$dateAdd':{'startDate':'$t','unit':'day','amount':1" NEW_YORK, DATE("2021-11-08T06:30:00")},
    {"{'$dateAdd':{'startDate':" DATE("2021-11-06T05:30:00") ",'unit':'day','amount':1" NEW_YORK,
     DATE("2021-11-07T05:30:00")},
    {"{'$dateSubtract':{'startDate':" DATE("2020-03-31T00:00:00") ",'unit':'month','amount':1}}",
     DATE("2020-02-29T00:00:00")},
    {"{'$dateAdd':{'startDate':'$t','unit':'year','amount':1e15}}", "error: must be an integer"},
    {"{'$dateDiff':{'startDate':" DATE("2020-12-31T23:59:59") ",'endDate':'$t','unit':'year'}}",
     "{'$numberLong':'1'}"},
    {"{'$dateTrunc':{'date':'$t','unit':'week','startOfWeek':'monday'" NEW_YORK,
     DATE("2021-11-01T04:00:00")},
    {"{'$filter':{'input':'$a','cond':{'$in':['$$this','$b']}}}", "[3,3,2]"},
    {"{'$map':{'input':'$b','in':{'$indexOfArray':['$a','$$this']}}}", "[3,0,-1]"},
    {"{'$map':{'input':[0,1,2,599,32,64,96,600,31],'in':{'$substrCP':[{'$reduce':{'input':"
     "{'$range':[0,200]},'initialValue':'','in':{'$concat':['$$value','aé€']}}},'$$this',1]}}}",
     "['a','é','€','€','€','é','a','','é']"},
    {"{'$map':{'input':[-1,1,9],'in':{'$arrayElemAt':['$a','$$this']}}}", "[2,1,null]"},
    {"{'$map':{'input':[1,2],'as':'x','in':{'$map':{'input':[5],'in':{'$add':['$$x',1]}}}}}",
     "[[2],[3]]"},
    {"{'$reduce':{'input':'$b','initialValue':[0],'in':{'$concatArrays':['$$value',['$$this']]}}}",
     "[0,2,3,9]"},
    {"{'$reduce':{'input':['x',null],'initialValue':'','in':{'$concat':['$$value','$$this']}}}",
     "null"},
    {"{'$reduce':{'input':[1,null],'initialValue':'','in':{'$concat':['$$value','$$this']}}}",
     "error: $concat"},
    {"{'$strLenBytes':{'$reduce':{'input':{'$range':[0,12]},'initialValue':'x',"
     "'in':{'$concat':['$$value','$$value']}}}}", "4096"},
    {"{'$reduce':{'input':{'$range':[0,12]},'initialValue':'x',"
     "'in':{'$concat':['$$value',{'$cond':[{'$lt':['$$this',11]},'$$value',null]}]}}}", "null"},
    {"{'$reduce':{'input':{'$range':[0,12]},'initialValue':'x',"
     "'in':{'$concat':['$$value',{'$cond':[{'$lt':['$$this',11]},'$$value',1]}]}}}",
     "error: $concat"},
    {"{'$reduce':{'input':[1],'initialValue':0,"
     "'in':{'$switch':{'branches':[{'case':'$$value','then':1}]}}}}", "error: $switch"},
};

START_TEST(expressions_compute_dates_and_loops)
{
    char pipeline[400], expected[200];

    SUCCEEDS(insert(c, "{'t':" DATE("2021-11-07T05:30:00") ",'a':[3,1,3,2],'b':[2,3,9]}"));
    for (size_t i = 0; i < COUNT(expressions); i++) {
        const char *result = expressions[i][1];

        (void)snprintf(pipeline, sizeof pipeline, "[{'$replaceWith':{'v':%s}}]", expressions[i][0]);
        (void)snprintf(expected, sizeof expected, "{'v':%s}", result);
        expect_at(aggregate(c, pipeline), *result == 'e' ? result : expected, pipeline, __LINE__);
    }
}
END_TEST

static const char *const pipelines[][2] = {
    {"[{'$facet':{'n':[{'$count':'n'}],'e':[{'$match':{'k':0}}]}}]", "{'n':[{'n':4}],'e':[]}"},
    {"[{'$match':{'k':0}},{'$facet':{'e':[{'$limit':1}]}}]", "{'e':[]}"},
    {"[{'$bucket':{'groupBy':'$x','boundaries':[0,5,9],'default':'other'}}]",
     "{'_id':0,'count':2} {'_id':5,'count':1} {'_id':'other','count':1}"},
    {"[{'$bucket':{'groupBy':'$x','boundaries':[0,5]}}]", "error: $bucket"},
    {"[{'$bucketAuto':{'groupBy':'$k','buckets':2}}]",
     "{'_id':{'min':1,'max':5},'count':3} {'_id':{'min':5,'max':5},'count':1}"},
    {"[{'$sample':{'size':3}},{'$group':{'_id':'$_id'}},{'$count':'n'}]", "{'n':3}"},
    {"[{'$unionWith':'c'},{'$unionWith':'missing'},{'$count':'n'}]", "{'n':8}"},
    {"[{'$graphLookup':{'from':'c','startWith':'$to','connectFromField':'to','connectToField':'k',"
     "'as':'r','depthField':'d'}},"
     "{'$project':{'n':{'$size':'$r'},'d':{'$toInt':{'$max':'$r.d'}}}}]",
     "{'_id':1,'n':3,'d':1} {'_id':2,'n':3,'d':1} {'_id':3,'n':0,'d':null} "
     "{'_id':4,'n':0,'d':null}"},
    {"[{'$limit':1},{'$graphLookup':{'from':'c','startWith':1,'connectFromField':'to',"
     "'connectToField':'_id','as':'r','maxDepth':1,'restrictSearchWithMatch':{'g':'a'}}},"
     "{'$project':{'r':'$r._id'}}]", "{'_id':1,'r':[1,3]}"},
    {WINDOW("{'$rank':{}}"), "{'v':[1,2,2,4]}"},
    {WINDOW("{'$denseRank':{}}"), "{'v':[1,2,2,3]}"},
    {WINDOW("{'$locf':'$x'}"), "{'v':[4,1,1,7]}"},
    {WINDOW("{'$shift':{'output':'$_id','by':1,'default':0}}"), "{'v':[2,3,4,0]}"},
    {WINDOW("{'$sum':'$x'}"), "{'v':[12,12,12,12]}"},
    {WINDOW("{'$min':'$x','window':{'documents':[-1,0]}}"), "{'v':[4,1,1,7]}"},
    {WINDOW("{'$count':{},'window':{'range':[-1,0]}}"), "{'v':[1,3,3,1]}"},
    {WINDOW("{'$count':{},'window':{'range':[-1,'current']}}"), "{'v':[1,2,3,1]}"},
    {WINDOW("{'$sum':1,'window':{'documents':[1,0]}}"), "error: lower bound"},
    {"[{'$setWindowFields':{'partitionBy':'$g','output':{'v':{'$max':'$x'}}}},"
     "{'$project':{'v':1}}]", "{'_id':1,'v':4} {'_id':3,'v':4} {'_id':2,'v':7} {'_id':4,'v':7}"},
    /* What docs/models/documents.md lists as missing is refused by name. */
    {WINDOW("{'$integral':{'input':'$x'}}"), "error: $integral"},
    {"[{'$bucketAuto':{'groupBy':'$k','buckets':2,'granularity':'R5'}}]", "error: granularity"},
    {"[{'$fill':{}}]", "error: $fill"},
    {"[{'$group':{'_id':0,'v':{'$median':{}}}}]", "error: $median"},
    {"[{'$set':{'v':{'$function':{}}}}]", "error: $function"},
    {"[{'$match':{'$where':'1'}}]", "error: $where"},
};

START_TEST(stages_give_the_same_results_with_an_index)
{
    SUCCEEDS(insert(c, documents));
    for (int is_indexed = 0; is_indexed < 2; is_indexed++) {
        for (size_t i = 0; i < COUNT(pipelines); i++)
            expect_at(aggregate(c, pipelines[i][0]), pipelines[i][1], pipelines[i][0], __LINE__);
        SUCCEEDS(sdb_doc_create_index(c, json("{'k':1}")));
    }
}
END_TEST

static sdb_status materialize(const char *pipeline)
{
    const sdb_doc_options options = {.size = sizeof options, .flags = SDB_DOC_WRITE};
    sdb_doc_cursor *cursor = NULL;
    const sdb_status status = sdb_doc_aggregate(c, json(pipeline), &options, &cursor);

    sdb_doc_cursor_close(cursor);
    return status;
}

static const char *stored(void) { return sql_rows(sql, "SELECT group_concat(doc, ' ') FROM o"); }

START_TEST(out_and_merge_write_all_or_nothing)
{
    SUCCEEDS(insert(c, documents));
    EXPECT(aggregate(c, "[{'$out':'o'}]"), "error: $out");
    RETURNS(materialize("[{'$set':{'_id':1}},{'$out':'o'}]"), SDB_CONSTRAINT);
    EXPECT(stored(), "error: no such table");

    SUCCEEDS(materialize("[{'$group':{'_id':'$g','n':{'$sum':'$x'}}},{'$out':'o'}]"));
    SUCCEEDS(materialize("[{'$project':{'_id':'$g','k':1}},{'$merge':{'into':'o',"
                         "'whenMatched':[{'$set':{'n':{'$add':['$n','$$new.k']}}}]}}]"));
    EXPECT(stored(), json("{'_id':'a','n':7} {'_id':'b','n':15}"));
    RETURNS(materialize("[{'$set':{'_id':1}},{'$out':'o'}]"), SDB_CONSTRAINT);
    RETURNS(materialize("[{'$merge':{'into':'o','on':'k'}}]"), SDB_INVALID);
    SUCCEEDS(materialize("[{'$merge':{'into':'o','whenNotMatched':'discard'}}]"));
    EXPECT(stored(), json("{'_id':'a','n':7} {'_id':'b','n':15}"));

    SUCCEEDS(materialize("[{'$project':{'_id':{'$add':['$_id',1]}}},{'$out':'c'}]"));
    EXPECT(find(c, NULL), "{'_id':2} {'_id':3} {'_id':4} {'_id':5}");
    SUCCEEDS(materialize("[{'$match':{'k':0}},{'$out':'c'}]"));
    EXPECT(find(c, NULL), "");
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "ok");
}
END_TEST

/* Each pipeline gets two arrays of 300,000 numbers. At quadratic cost it would run for hours. */
static const char *const long_loops[][2] = {
    {"{'$project':{'n':{'$size':{'$filter':{'input':'$a','cond':{'$in':['$$this','$b']}}}}}}",
     "{'n':200000}"},
    {"{'$project':{'n':{'$max':{'$map':{'input':'$a','in':{'$arrayElemAt':['$b','$$this']}}}}}}",
     "{'n':399999}"},
    {"{'$project':{'n':{'$size':{'$reduce':{'input':'$a','initialValue':[],"
     "'in':{'$concatArrays':['$$value',['$$this']]}}}}}}", "{'n':300000}"},
    {"{'$project':{'n':{'$size':{'$reduce':{'input':'$a','initialValue':[],'in':{'$cond':[{'$mod':"
     "['$$this',2]},{'$concatArrays':['$$value',['$$this']]},'$$value']}}}}}}", "{'n':150000}"},
    {"{'$project':{'n':{'$strLenBytes':{'$reduce':{'input':'$a','initialValue':'','in':{'$concat':"
     "['$$value',{'$cond':[{'$eq':['$$value','']},'',',']},'x']}}}}}}", "{'n':599999}"},
    {"{'$replaceWith':{'o':'$$ROOT'}},{'$unwind':'$o.a'},{'$group':{'_id':0,'n':{'$max':'$o.a'}}}",
     "{'_id':0,'n':299999}"},
    {"{'$unwind':'$a'},{'$match':{'a':{'$gt':0}}},{'$count':'n'}", "{'n':299999}"},
    {"{'$unset':'b'},{'$unwind':'$a'},{'$setWindowFields':{'sortBy':{'a':1},'output':{'n':{'$min':"
     "'$a','window':{'documents':[-100000,0]}}}}},{'$skip':299999}", "{'a':299999,'n':199999}"},
};

START_TEST(long_arrays_are_not_scanned_for_each_element)
{
    char pipeline[500];

    SUCCEEDS(insert(c, "{}"));
    for (size_t i = 0; i < COUNT(long_loops); i++) {
        (void)snprintf(pipeline, sizeof pipeline, "[{'$replaceWith':{'a':{'$range':[0,300000]},"
                       "'b':{'$range':[100000,400000]}}},%s]", long_loops[i][0]);
        expect_at(aggregate(c, pipeline), long_loops[i][1], pipeline, __LINE__);
    }
}
END_TEST

/* Stages after $unwind, which each need `big` in another way. */
static const char *const uses_of_a_field[] = {
    "{'$match':{'big':999}}",
    "{'$match':{'$jsonSchema':{'required':['big']}}}",
    "{'$match':{'$expr':{'$isArray':{'$getField':'big'}}}}",
    "{'$replaceWith':'$$ROOT'},{'$match':{'big':999}}",
    "{'$project':{'big':1}},{'$match':{'big':999}}",
    "{'$project':{'a':0}},{'$match':{'big.0':0}}",
    "{'$group':{'_id':'$a','d':{'$first':'$$CURRENT'}}},{'$match':{'d.big':999}}",
    "{'$lookup':{'from':'c','localField':'big','foreignField':'_id','as':'r'}},{'$unwind':'$r'}",
};

START_TEST(unwind_keeps_the_fields_that_are_read)
{
    char pipeline[500];

    SUCCEEDS(insert(c, "{'_id':7,'a':[1,2,3]}"));
    for (size_t i = 0; i < COUNT(uses_of_a_field); i++) {
        (void)snprintf(pipeline, sizeof pipeline, "[{'$set':{'big':{'$range':[0,1000]}}},"
                       "{'$unwind':'$a'},%s,{'$count':'n'}]", uses_of_a_field[i]);
        expect_at(aggregate(c, pipeline), "{'n':3}", pipeline, __LINE__);
    }
}
END_TEST

START_TEST(unwind_keeps_the_nested_fields_that_are_read)
{
    static const char *const uses[] = {
        "{'$match':{'o.big':999}}",
        "{'$project':{'o':{'big':1}}},{'$match':{'o.big':999}}",
        "{'$project':{'o.a':1,'o':{'big':1}}},{'$match':{'o.big':999}}",
        "{'$replaceWith':'$o'},{'$match':{'big':999}}",
        "{'$project':{'o.x':1}},{'$match':{'o':{}}}"};
    char pipeline[500];

    SUCCEEDS(insert(c, "{'o':{'a':[1,2,3]}}"));
    for (size_t i = 0; i < COUNT(uses); i++) {
        (void)snprintf(pipeline, sizeof pipeline, "[{'$set':{'o.big':{'$range':[0,1000]}}},"
                       "{'$unwind':'$o.a'},%s,{'$count':'n'}]", uses[i]);
        expect_at(aggregate(c, pipeline), "{'n':3}", pipeline, __LINE__);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stages");
    TCase *cases = tcase_create("stages");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, doc_setup, doc_teardown);
    tcase_add_test(cases, expressions_compute_dates_and_loops);
    tcase_add_test(cases, stages_give_the_same_results_with_an_index);
    tcase_add_test(cases, out_and_merge_write_all_or_nothing);
    tcase_add_test(cases, long_arrays_are_not_scanned_for_each_element);
    tcase_add_test(cases, unwind_keeps_the_fields_that_are_read);
    tcase_add_test(cases, unwind_keeps_the_nested_fields_that_are_read);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
