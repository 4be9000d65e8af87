/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_cases.c: filters, updates, expressions and pipelines with known results.
 *
 * Each result in the tables is the one that MongoDB 8.3 gives, and each error is an error there.
 */
#include "tests/models/document/doc_fixture.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char documents[] =
    "[{'_id':1,'a':1,'s':'Ab'},{'_id':2,'a':[1,5],'s':'b'},{'_id':3,'a':[[1],{'b':2}],"
    "'s':['ab']},{'_id':4,'a':[{'b':1,'c':2},{'b':2,'c':1}]},{'_id':5,'a':{'b':[1,3]}},"
    "{'_id':6,'a':null},{'_id':7},{'_id':8,'a':[]},{'_id':9,'a':'1','s':'b'},{'_id':10,'a':2.5}]";

/* A filter, and the ids of its matches. */
static const char *const filters[][2] = {
#ifdef HAVE_PCRE2
    {"{'s':{'$regex':'^a','$options':'i'}}", "1 3"},
    {"{'s':{'$not':{'$regex':'^b'}},'_id':{'$lt':4}}", "1 3"},
#endif
    {"{'a':1.0}", "1 2"},
    {"{'a':[1]}", "3"},
    {"{'a':null}", "6 7"},
    {"{'a':{'$ne':1}}", "3 4 5 6 7 8 9 10"},
    {"{'a':{'$gt':1,'$lt':5}}", "2 10"},
    {"{'a':{'$elemMatch':{'$gt':1,'$lt':5}}}", ""},
    {"{'a':{'$gte':'0'}}", "9"},
    {"{'a':{'$in':[5,null]}}", "2 6 7"},
    {"{'a':{'$nin':[5,null]}}", "1 3 4 5 8 9 10"},
    {"{'a':{'$not':{'$gt':1}}}", "1 3 4 5 6 7 8 9"},
    {"{'a.b':1}", "4 5"},
    {"{'a.b':null}", "1 6 7 9 10"},
    {"{'a.0':1}", "2"},
    {"{'a.1.b':2}", "3 4"},
    {"{'a.b':1,'a.c':1}", "4"},
    {"{'a':{'$elemMatch':{'b':1,'c':1}}}", ""},
    {"{'a':{'$elemMatch':{'b':1,'c':2}}}", "4"},
    {"{'a':{'$all':[5,1]}}", "2"},
    {"{'a':{'$all':[]}}", ""},
    {"{'a':{'$size':2}}", "2 3 4"},
    {"{'a.b':{'$exists':true}}", "3 4 5"},
    {"{'a':{'$exists':false}}", "7"},
    {"{'a':{'$type':['double','object']}}", "3 4 5 10"},
    {"{'a':{'$type':4}}", "2 3 4 8"},
    {"{'a':{'$mod':[2,0]}}", "10"},
    {"{'a':{'$bitsAllSet':[0,2]}}", "2"},
    {"{'$or':[{'a':5},{'s':'Ab'}]}", "1 2"},
    {"{'$nor':[{'a':{'$type':'array'}},{'s':'b'}]}", "1 5 6 7 10"},
    {"{'$expr':{'$gt':['$a','$_id']}}", "2 3 4 5 8 9"},
    {"{'a':{'$in':1}}", "error: $in and $nin need an array"},
    {"{'a':{'$size':-1}}", "error: non-negative integer"},
    {"{'a':{'$nearly':1}}", "error: unsupported query operator: $nearly"},
};

START_TEST(filters_select_what_mongodb_does)
{
    SUCCEEDS(insert(c, documents));
    for (size_t i = 0; i < 2 * COUNT(filters); i++) {
        const char *const *row = filters[i % COUNT(filters)];
        const char *found = find_with(c, row[0], (sdb_doc_options){.projection = "{'_id':1}",
                                                                   .sort = "{'_id':1}"});
        char ids[200], *to = ids;

        for (const char *at = found; *at && *found == '{'; at++)
            if (strchr(" 0123456789", *at)) *to++ = *at;
        *to = '\0';
        expect_at(*found == '{' ? ids : found, row[1], row[0], __LINE__);
        if (i + 1 != COUNT(filters)) continue;
        SUCCEEDS(sdb_doc_create_index(c, json("{'a':1}")));
        SUCCEEDS(sdb_doc_create_index(c, json("{'a.b':1,'a.c':1}")));
        SUCCEEDS(sdb_doc_create_index(c, json("{'s':-1}")));
    }
}
END_TEST

/* A document, an update, and the result. */
static const char *const updates[][3] = {
    {"{'z':1}", "{'$set':{'c':1,'b.x':2}}", "{'z':1,'b':{'x':2},'c':1}"},
    {"{'a':[1]}", "{'$set':{'a.3':4}}", "{'a':[1,null,null,4]}"},
    {"{'a':[1,2],'b':1}", "{'$unset':{'a.0':1,'b':1,'c.d':1}}", "{'a':[null,2]}"},
    {"{'a':2147483647,'b':1}", "{'$inc':{'a':1,'b':0.5,'c':2}}", "{'a':2147483648,'b':1.5,'c':2}"},
    {"{'a':3}",
     "{'$mul':{'a':{'$numberDecimal':'1.10'},'b':2}}",
     "{'a':{'$numberDecimal':'3.30'},'b':0}"},
    {"{'a':5,'b':5}", "{'$min':{'a':null},'$max':{'b':'x','c':1}}", "{'a':null,'b':'x','c':1}"},
    {"{'a':{'b':1},'c':2}", "{'$rename':{'a.b':'d.e','x':'c'}}", "{'a':{},'c':2,'d':{'e':1}}"},
    {"{'a':[3,1]}",
     "{'$push':{'a':{'$each':[2,9],'$sort':-1,'$slice':3},'b':[1]}}",
     "{'a':[9,3,2],'b':[[1]]}"},
    {"{'a':[1,2]}", "{'$push':{'a':{'$each':[7],'$position':-1}}}", "{'a':[1,7,2]}"},
    {"{'a':[1,1]}", "{'$addToSet':{'a':{'$each':[1.0,2,2]}}}", "{'a':[1,1,2]}"},
    {"{'a':[1,5,9],'b':[{'x':1,'y':1},{'x':2}]}",
     "{'$pull':{'a':{'$gt':4},'b':{'x':1}}}",
     "{'a':[1],'b':[{'x':2}]}"},
    {"{'a':[1,2,1],'b':[1,2]}", "{'$pullAll':{'a':[1]},'$pop':{'b':-1}}", "{'a':[2],'b':[2]}"},
    {"{'a':[{'n':1},{'n':2}]}", "{'$inc':{'a.$[].n':1}}", "{'a':[{'n':2},{'n':3}]}"},
    {"{'a':1}", "[{'$set':{'b':{'$add':['$a',1]}}},{'$unset':'a'}]", "{'b':2}"},
    {"{'a':1}", "{'$set':{'a.b':1}}", "error: inside 'a', which has type int"},
    {"{'a':'x'}", "{'$inc':{'a':1}}", "error: cannot apply $inc"},
    {"{'a':9223372036854775807}", "{'$inc':{'a':1}}", "error: overflows"},
    {"{}", "{'$set':{'a':1},'$inc':{'a.b':1}}", "error: conflicts"},
    {"{}", "{'$set':{'_id':2}}", "error: cannot change or remove _id"},
    {"{}", "{'$swap':{'a':1}}", "error: unsupported update operator: $swap"},
};

START_TEST(updates_change_what_mongodb_does)
{
    const sdb_doc_options without_id = {.flags = SDB_DOC_EXACT, .projection = "{'_id':0}"};

    for (size_t i = 0; i < COUNT(updates); i++) {
        SUCCEEDS(insert(c, updates[i][0]));
        expect_at(update(c, NULL, updates[i][1], 0) == SDB_OK ? find_with(c, NULL, without_id)
                                                              : json(sdb_errmsg()),
                  updates[i][2], updates[i][1], __LINE__);
        SUCCEEDS(update(c, NULL, NULL, 0));
    }
    for (int i = 0; i < 2; i++)
        SUCCEEDS(update(c, "{'k.x':1,'l':{'$ne':2}}", "{'$push':{'a':{'v':1}},'$inc':{'n':1},"
                        "'$setOnInsert':{'new':true}}", SDB_DOC_UPSERT));
    SUCCEEDS(update(c, "{'a.v':1}", "{'$set':{'a.$.v':5}}", 0));
    EXPECT(find_with(c, NULL, without_id), "{'k':{'x':1},'a':[{'v':5},{'v':1}],'n':2,'new':true}");
    SUCCEEDS(update(c, "{'_id':3,'b':1}", "{'c':[1,2,3]}", SDB_DOC_UPSERT));
    EXPECT(find_with(c, "{'_id':3}", (sdb_doc_options){.projection = "{'c':{'$slice':-2}}"}),
           "{'_id':3,'c':[2,3]}");
}
END_TEST

static const char *const expressions[][2] = {
    {"[{'$add':['$n',1,0.5]},{'$subtract':['$n',9]},{'$multiply':['$n',2147483647]},"
     "{'$divide':['$n',2]}]",
     "[8.5,-2,15032385529,3.5]"},
    {"[{'$mod':[-7,2]},{'$abs':-2.5},{'$ceil':1.2},{'$floor':-1.2},{'$pow':[2,40]},{'$sqrt':16}]",
     "[-1,2.5,2.0,-2.0,1099511627776,4.0]"},
    {"[{'$round':[2.5]},{'$round':[1.005,2]},{'$round':[1250,-2]},{'$trunc':[-1.99,1]},"
     "{'$add':['$x',1]}]",
     "[2.0,1.0,1200,-1.9,null]"},
    {"[{'$divide':[{'$numberDecimal':'1'},3]},{'$add':[{'$numberDecimal':'0.10'},"
     "{'$numberDecimal':'1E+34'}]}]",
     "[{'$numberDecimal':'0.3333333333333333333333333333333333'},"
     "{'$numberDecimal':'1.000000000000000000000000000000000E+34'}]"},
    {"[{'$mod':[{'$numberDecimal':'1E+40'},7]},{'$round':[{'$numberDecimal':'2.345'},2]}]",
     "[{'$numberDecimal':'4'},{'$numberDecimal':'2.34'}]"},
    {"[{'$add':['$d',750]},{'$subtract':['$d','$d']},{'$dayOfYear':'$d'},"
     "{'$dayOfWeek':'$d'},{'$week':'$d'}]",
     "[{'$date':'2024-02-29T13:05:10Z'},{'$numberLong':'0'},60,5,8]"},
    {"{'$dateToString':{'date':'$d','format':'%d.%m.%Y %H:%M%%'}}", "'29.02.2024 13:05%'"},
    {"[{'$trim':{'input':'$s'}},{'$toUpper':'$s'},{'$strLenCP':'$s'},{'$strLenBytes':'$s'}]",
     "['añb,c',' AñB,C ',7,8]"},
    {"[{'$substrCP':['$s',2,2]},{'$indexOfCP':['$s','b']},{'$split':['$s',',']},"
     "{'$concat':['a','$x']}]",
     "['ñb',3,[' añb','c '],null]"},
    {"[{'$replaceAll':{'input':'aXa','find':'a','replacement':'bb'}},{'$strcasecmp':['a','B']}]",
     "['bbXbb',-1]"},
    {"[{'$size':'$a'},{'$arrayElemAt':['$a',-1]},{'$slice':['$a',1,5]},{'$in':[1,'$a']},'$o.x']",
     "[3,2,[1,2],true,[1]]"},
    {"[{'$reverseArray':'$a'},{'$range':[5,0,-2]},{'$sortArray':{'input':'$a','sortBy':1}}]",
     "[[2,1,3],[5,3,1],[1,2,3]]"},
    {"[{'$concatArrays':['$a',[0]]},{'$indexOfArray':['$a',2]},{'$zip':{'inputs':['$a',[8,9]]}}]",
     "[[3,1,2,0],2,[[3,8],[1,9]]]"},
    {"{'$map':{'input':{'$filter':{'input':'$a','cond':{'$gt':['$$this',1]}}},'as':'v',"
     "'in':['$$v']}}",
     "[[3],[2]]"},
    {"{'$reduce':{'input':'$a','initialValue':'','in':{'$concat':['$$value',"
     "{'$toString':'$$this'}]}}}",
     "'312'"},
    {"[{'$setUnion':['$a',[1,0]]},{'$setDifference':['$a',[1]]},{'$setIsSubset':[[1],'$a']}]",
     "[[0,1,2,3],[3,2],true]"},
    {"[{'$sum':'$a'},{'$avg':'$a'},{'$max':['$n','$x',9]},{'$stdDevSamp':'$a'},"
     "{'$mergeObjects':'$o'}]",
     "[6,2.0,9,1.0,{'x':1,'y':2}]"},
    {"{'$arrayToObject':{'$objectToArray':{'k':'$n','gone':'$$REMOVE'}}}", "{'k':7}"},
    {"[{'$cond':[0,'a','b']},{'$ifNull':['$x',null,3]},{'$and':[1,'']},{'$cmp':['$x',null]}]",
     "['b',3,true,-1]"},
    {"{'$let':{'vars':{'m':{'$add':['$n',1]}},"
     "'in':{'$switch':{'branches':[{'case':{'$lt':['$$m',8]},'then':1}],'default':'$$m'}}}}",
     "8"},
    {"[{'$toInt':'42'},{'$toDouble':true},{'$toLong':'$d'},{'$type':'$x'},"
     "{'$convert':{'input':'x','to':'int','onError':-1}}]",
     "[42,1.0,1709211909250,'missing',-1]"},
    {"{'$divide':[1,0]}", "error: division by zero"},
    {"{'$size':'$n'}", "error: $size needs an array, got int"},
    {"{'$substrBytes':['$s',0,3]}", "error: split a UTF-8 character"},
    {"'$$nowhere'", "error: undefined variable: $$nowhere"},
    {"{'$sine':1}", "error: unsupported expression operator: $sine"},
};

START_TEST(expressions_compute_what_mongodb_does)
{
    SUCCEEDS(insert(c, "{'n':7,'s':' añb,c ','a':[3,1,2],'o':[{'x':1},{'y':2}],"
                    "'d':{'$date':'2024-02-29T13:05:09.25Z'}}"));
    for (size_t i = 0; i < COUNT(expressions); i++) {
        const char *result = expressions[i][1];
        char pipeline[300], expected[300];

        (void)snprintf(pipeline, sizeof pipeline, "[{'$project':{'_id':0,'r':%s}}]",
                       expressions[i][0]);
        (void)snprintf(expected, sizeof expected, "{'r':%s}", result);
        expect_at(aggregate(c, pipeline), *result == 'e' ? result : expected, pipeline, __LINE__);
    }
}
END_TEST

static const char *const pipelines[][2] = {
    {"[{'$sort':{'a':1,'_id':1}},{'$group':{'_id':0,'ids':{'$push':'$_id'}}}]",
     "{'_id':0,'ids':[8,6,7,1,2,10,9,4,3,5]}"},
    {"[{'$sort':{'a.b':-1,'_id':1}},{'$skip':1},{'$limit':3},{'$skip':1},{'$project':{'_id':1}}]",
     "{'_id':4} {'_id':1}"},
    {"[{'$match':{'_id':{'$in':[3,5]}}},{'$project':{'_id':0,'a.b':1,'k':'$_id'}}]",
     "{'a':[[],{'b':2}],'k':3} {'a':{'b':[1,3]},'k':5}"},
    {"[{'$match':{'_id':2}},{'$addFields':{'a.x':0,'s':'$$REMOVE'}}]",
     "{'_id':2,'a':[{'x':0},{'x':0}]}"},
    {"[{'$match':{'_id':4}},{'$project':{'a.c':0}}]", "{'_id':4,'a':[{'b':1},{'b':2}]}"},
    {"[{'$unwind':'$a'},{'$count':'n'}]", "{'n':10}"},
    {"[{'$match':{'_id':{'$in':[2,8]}}},{'$unwind':{'path':'$a','includeArrayIndex':'s',"
     "'preserveNullAndEmptyArrays':true}}]",
     "{'_id':2,'a':1,'s':{'$numberLong':'0'}} {'_id':2,'a':5,"
     "'s':{'$numberLong':'1'}} {'_id':8,'s':null}"},
    {"[{'$group':{'_id':'$s','n':{'$sum':1},'t':{'$sum':'$a'},'m':{'$max':'$a'},"
     "'l':{'$last':'$_id'}}},{'$match':{'n':{'$gt':1}}},{'$sort':{'n':1}}]",
     "{'_id':'b','n':2,'t':0,'m':[1,5],'l':9} {'_id':null,'n':6,'t':2.5,'m':[{'b':1,'c':2},"
     "{'b':2,'c':1}],'l':10}"},
    {"[{'$project':{'v':{'$cond':[{'$eq':['$_id',2]},null,'$none']}}},"
     "{'$group':{'_id':{'k':'$v'}}}]", "{'_id':{'k':null}}"},
    {"[{'$project':{'v':{'$cond':[{'$eq':['$_id',2]},null,'$none']}}},"
     "{'$group':{'_id':{'j':'$none','k':'$v'}}},{'$sort':{'_id':1}}]",
     "{'_id':{}} {'_id':{'k':null}}"},
    {"[{'$sortByCount':'$s'},{'$limit':1}]", "{'_id':null,'count':6}"},
    {"[{'$match':{'_id':-1}},{'$count':'n'}]", ""},
    {"[{'$match':{'_id':{'$in':[2,7]}}},{'$lookup':{'from':'c','localField':'a',"
     "'foreignField':'a','as':'j'}},{'$project':{'j':'$j._id'}}]",
     "{'_id':2,'j':[1,2]} {'_id':7,'j':[6,7]}"},
    {"[{'$match':{'_id':2}},{'$lookup':{'from':'c','localField':'a','foreignField':'_id',"
     "'as':'j'}},{'$project':{'j':'$j._id'}}]",
     "{'_id':2,'j':[1,5]}"},
    {"[{'$limit':2},{'$lookup':{'from':'c','let':{'i':'$_id'},'as':'j',"
     "'pipeline':[{'$match':{'$expr':{'$gt':['$_id','$$i']}}},{'$limit':1},"
     "{'$lookup':{'from':'c','localField':'s','foreignField':'s','as':'k',"
     "'pipeline':[{'$project':{'i':'$$i'}}]}},{'$project':{'k':1}}]}},{'$project':{'j':1}}]",
     "{'_id':1,'j':[{'_id':2,'k':[{'_id':2,'i':1},{'_id':9,'i':1}]}]} {'_id':2,"
     "'j':[{'_id':3,'k':[{'_id':3,'i':2}]}]}"},
    {"[{'$limit':1},{'$lookup':{'from':'none','localField':'a','foreignField':'a','as':'s'}}]",
     "{'_id':1,'a':1,'s':[]}"},
    {"[{'$match':{'_id':5}},{'$replaceRoot':{'newRoot':'$a'}}]", "{'b':[1,3]}"},
    {"[{'$project':{'a':1,'s':0}}]", "error: cannot both include"},
    {"[{'$limit':0}]", "error: $limit needs an integer of at least 1"},
    {"[{'$group':{'_id':0,'n':{'$total':1}}}]", "error: unsupported accumulator: $total"},
};

START_TEST(pipelines_return_what_mongodb_does)
{
    SUCCEEDS(insert(c, documents));
    for (int is_indexed = 0; is_indexed < 2; is_indexed++) {
        for (size_t i = 0; i < COUNT(pipelines); i++)
            expect_at(aggregate(c, pipelines[i][0]), pipelines[i][1], pipelines[i][0], __LINE__);
        SUCCEEDS(sdb_doc_create_index(c, json("{'a':1}")));
    }
}
END_TEST

void add_semantics_tests(TCase *cases)
{
    tcase_add_test(cases, filters_select_what_mongodb_does);
    tcase_add_test(cases, updates_change_what_mongodb_does);
    tcase_add_test(cases, expressions_compute_what_mongodb_does);
    tcase_add_test(cases, pipelines_return_what_mongodb_does);
}
