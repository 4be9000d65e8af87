/* SPDX-License-Identifier: Apache-2.0 */
/* test_vector_values.c: vector columns, formats and functions, without an index. */
#include <math.h>
#include <sdb/function.h>

#include "engine/base/clock.h"
#include "index/ann/ann_code.h"
#include "index/ann/ann_sketch.h"
#include "sql-lite-frontend/models/vector/vector_model.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "tests/models/vector/vector_fixture.h"

static sdb_db *db;
static sdb_sql *sql;

static void set_up(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void tear_down(void)
{
    sdb__ann_disable_simd(false);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

START_TEST(distances_have_their_peers_names)
{
    GIVES("SELECT l2_distance('[0,0]', '[3,4]'), vector_distance_l2('[0,0]', vector('[3,4]')), "
          "l1_distance('[0,0]', '[3,-4]')", "5.0|5.0|7.0");
    GIVES(
        "SELECT inner_product('[1,2]', '[3,4]'), vector_negative_inner_product('[1,2]', '[3,4]'), "
        "vector_distance_dot('[1,2]', '[3,4]')",
        "11.0|-11.0|-11.0");
    GIVES("SELECT cosine_distance('[1,2]', '[2,4]'), vector_distance_cos('[1,0]', '[0,1]'), "
          "cosine_distance('[1,1]', '[-1,-1]'), cosine_distance('[1,1]', '[0,0]')",
          "0.0|1.0|2.0|1.0");
    GIVES("SELECT hamming_distance('101010101', '111010100'), hamming_distance('[1,0]', '11'), "
          "jaccard_distance('1100', '1010') = 2.0 / 3, jaccard_distance('00', '00'), "
          "vector_distance_cos(vector1bit('[1,-2]'), vector1bit('[-1,3]'))", "2.0|1.0|1|1.0|2.0");
    GIVES("CREATE TABLE mixed(v); WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n "
          "LIMIT 200) INSERT INTO mixed SELECT iif(i % 2, vector1bit('[1,1]'), '[1,1]') FROM n;"
          "SELECT round(sum(vector_distance_cos(v, '[1,0]'))) FROM mixed", "129.0");
    GIVES("SELECT l2_distance(NULL, '[1]'), vector(NULL), vector_dims(NULL)", "NULL|NULL|NULL");
    GIVES("SELECT l2_distance(vector16('[1,2]'), vector_int8('[4,6]'))", "5.0");
    GIVES("SELECT round(l2_distance('[3e38]', '[-3e38]') / 1e38, 3), "
          "round(cosine_distance('[1e-40,0]', '[1e-40,1e-40]'), 3)", "6.0|0.293");
}
END_TEST

START_TEST(vectors_are_built_and_taken_apart)
{
    GIVES("SELECT vector_dims('[1,2,3]'), vector_norm('[3,4]'), l2_norm(vector16('[3,4]')), "
          "vector_extract(l2_normalize('[3,4]')), vector_extract(l2_normalize('[0,0]'))",
          "3|5.0|5.0|[0.6,0.8]|[0,0]");
    GIVES(
        "SELECT vector_extract(subvector('[1,2,3,4]', 2, 2)), "
        "vector_extract(subvector('[1,2,3,4]', -1, 4)), vector_extract(subvector('[1,2]', 2, 9)), "
        "vector_extract(vector_slice('[1,2,3,4]', 1, 3)), "
        "vector_extract(vector_concat('[1]', vector16('[2,3]')))",
        "[2,3]|[1,2]|[2]|[2,3]|[1,2,3]");
    BALKS("SELECT subvector('[1,2]', 3, 1)", "at least one element");
    BALKS("SELECT vector_slice('[1,2]', 0, 9223372036854775807)", "within the 2");
    GIVES("SELECT vector_extract(binary_quantize('[0.5,0,-3]')), vector_extract(' [ 0.1 ,+2e3] '), "
          "vector_extract(vector64('[0.1234567890123]')), vector_extract('[16777216,1.0000001]')",
          "[1,-1,-1]|[0.1,2000]|[0.1234567890123]|[16777216,1.0000001]");
    GIVES("SELECT vector_extract(vector_from_blob(x'01ff', 'int8')), "
          "vector_extract(vector_from_blob(x'003c00c0', 'float16')), "
          "vector_dims(vector_from_blob(x'0102', 'bit'))", "[1,-1]|[1,-2]|16");
    BALKS("SELECT vector_from_blob(x'010203', 'float16')", "3 bytes");
    BALKS("SELECT vector_from_blob(x'01', 'int9')", "the format must be");
}
END_TEST

/* These bytes are in users' files (docs/format/vector.md). */
START_TEST(blobs_keep_their_format)
{
    GIVES("SELECT hex(vector32('[1,-2]')), hex(vector64('[1]')), hex(vector16('[1,-2]')), "
          "hex(vectorb16('[1,-2]'))", "0000803F000000C0|000000000000F03F02|003C00C005|803F00C006");
    GIVES("SELECT hex(vector1bit('[1,0,1]')), hex(vector1bit('100000001')), "
          "hex(vector_int8('[1,-2]')), hex(vector_int8('[7]'))",
          "050D03|0101001703|01FE000210|070110");
    GIVES("SELECT hex(vector8('[1,256]')), vector_extract(vector8('[1,2,256]'))",
          "00FF00000000803F0000803F000204|[1,2,256]");
    GIVES("SELECT vector_extract(x'0000803F01'), hex(vector(x'0000803F01'))", "[1]|0000803F");
}
END_TEST

START_TEST(every_half_float_converts_both_ways)
{
    struct arena arena = {.allocator = &sdb__mem_default};

    for (unsigned half = 0; half <= UINT16_MAX; half++) {
        const uint8_t bytes[2] = {(uint8_t)half, (uint8_t)(half >> 8)};
        const struct embedding vector = {bytes, 1, EMBEDDING_FLOAT16};
        const int exponent = (int)(half >> 10 & 31), fraction = (int)(half & 1023);
        const double magnitude = exponent ? ldexp(1024 + fraction, exponent - 25)
                                          : ldexp(fraction, -24);
        struct value blob;

        sdb__arena_reset(&arena);
        IS(sdb__embedding_check(&vector), exponent == 31 ? SDB_INVALID : SDB_OK);
        IS(sdb__embedding_write(&vector, EMBEDDING_FLOAT16, &arena, &blob),
           exponent == 31 ? SDB_INVALID : SDB_OK);
        if (exponent == 31) continue;
        ck_assert_double_eq(fabs(sdb__embedding_at(&vector, 0)), magnitude);
        ck_assert_mem_eq(blob.data, bytes, sizeof bytes);
    }
    sdb__arena_done(&arena);
    GIVES("SELECT vector_extract(vector16('[2049,2051,65519,1e-9]'))", "[2048,2052,65504,0]");
}
END_TEST

START_TEST(bad_vectors_are_refused)
{
    BALKS("SELECT l2_distance('[1,2]', '[1,2,3]')", "different dimensions: 2 and 3");
    BALKS("SELECT vector('[1,NaN]')", "element 2 is not a finite number: \"NaN\"");
    BALKS("SELECT vector('[1e999]')", "element 1 is infinite");
    BALKS("SELECT vector('[1e39]')", "out of range for float32");
    BALKS("SELECT vector(x'0000803F0000803F0000C07F')", "element 3 is NaN");
    BALKS("SELECT l2_distance(x'0000807F', '[1]')", "element 1 is infinite");
    BALKS("SELECT inner_product('[0]', x'0000C07F')", "element 1 is NaN");
    BALKS("SELECT cosine_distance(x'007C05', '[1]')", "element 1 is infinite");
    BALKS("SELECT vector16('[65520]')", "out of range for float16");
    BALKS("SELECT vector_int8('[128]')", "between -128 and 127");
    BALKS("SELECT vector_int8('[0.5]')", "between -128 and 127");
    BALKS("SELECT hamming_distance('[2]', '1')", "is not a bit");
    BALKS("SELECT l2_distance('10', '11')", "hamming_distance");
    BALKS("SELECT vector('[]')", "1 to 16000 dimensions, got 0");
    BALKS("SELECT vector(x'')", "1 to 16000 dimensions, got 0");
    BALKS("SELECT vector(zeroblob(64004))", "got 16001");
    GIVES("SELECT vector_dims(zeroblob(64000))", "16000");
    BALKS("SELECT vector_concat(zeroblob(64000), '[1]')", "got 16001");
    BALKS("SELECT vector('[1,]')", "element 2");
    BALKS("SELECT vector('[[1]]')", "element 1");
    BALKS("SELECT vector('1,2')", "JSON array");
    BALKS("SELECT vector(7)", "got a number");
    BALKS("SELECT vector(x'010299')", "names no other format");
    BALKS("SELECT vector(x'01FF03')", "not a vector of bit");
    BALKS("SELECT l2_distance('[1]', '[1]', 0)", "effort must be");
}
END_TEST

START_TEST(strict_columns_check_and_convert)
{
    DO("CREATE TABLE s(f VECTOR(2), h halfvec ( 2 ), i INT8VEC(2), b BIT(3), l F32_BLOB(1), "
       "n REAL AS (vector_norm(f)), size INT AS (length(h))) STRICT;"
       "INSERT INTO s VALUES ('[3,4]', vector('[1,2]'), '[-128,127]', '101', '[9]')");
    GIVES("SELECT hex(f), hex(h), hex(i), hex(b), typeof(l), n, size FROM s",
          "0000404000008040|003C004005|807F000210|050D03|blob|5.0|5");
    BALKS("INSERT INTO s(f) VALUES ('[1,2,3]')",
          "SDB_CONSTRAINT: VECTOR(2) column s.f: expected a vector of 2 dimensions, got 3");
    BALKS("UPDATE s SET f = zeroblob(16)", "a plain blob holds 32-bit floats");
    BALKS("UPDATE s SET h = x'0000C07F00000000'", "column s.h: vector element 1 is NaN");
    BALKS("UPDATE s SET b = '[1,2,3]'", "is not a bit");
    BALKS("UPDATE s SET i = 5", "got a number");
    BALKS("ALTER TABLE s ADD x VECTOR(2) DEFAULT x'00000000'", "expected a vector of 2");
    GIVES("ALTER TABLE s ADD x VECTOR(1) DEFAULT '[1]'; SELECT hex(x) FROM s", "0000803F");
    GIVES("INSERT INTO s(f) VALUES (NULL); PRAGMA integrity_check", "ok");
    BALKS("CREATE TABLE bad(v VECTOR(16001)) STRICT", "VECTOR(1 to 16000)");
    BALKS("CREATE TABLE bad(v VECTOR) STRICT", "VECTOR(1 to 16000)");
    DO("CREATE TABLE c(v VECTOR(2)) STRICT, ENGINE = column; INSERT INTO c SELECT '[1,2]' FROM s");
    GIVES("SELECT typeof(v), l2_distance(v, '[1,3]') FROM c LIMIT 1", "blob|1.0");
    BALKS("INSERT INTO c SELECT '[1]' FROM s", "expected a vector of 2");
}
END_TEST

START_TEST(comparisons_convert_to_the_column_format)
{
    DO("CREATE TABLE s(f VECTOR(2), h HALFVEC(2), i INT8VEC(2), b BIT(3)) STRICT;"
       "INSERT INTO s VALUES ('[3,0.1]', '[1,0.1]', '[1,2]', '101'), ('[0,0]', NULL, NULL, NULL);"
       "CREATE INDEX by_f ON s(f); CREATE VIEW w AS SELECT f AS g FROM s");
    GIVES("SELECT f = '[3, 0.1]', vector('[1,0.1]') = h, i <> '[1,2]', b IS '101', h IS NOT NULL, "
          "f = '[3]', f = '', f = 3, f = h FROM s WHERE rowid = 1", "1|1|0|1|1|0|0|0|0");
    GIVES("SELECT rowid FROM s INDEXED BY by_f WHERE f IN ('[0,0]', '[9,9]', NULL)", "2");
    for (int i = 0; i < 2; i++) {
        DO(i ? "PRAGMA dialect = sqlite" : "PRAGMA dialect = standard");
        GIVES("SELECT coalesce(f, f) = '[3, 0.1]', CASE WHEN rowid = 1 THEN h END = '[1, 0.1]', "
              "coalesce(i, NULL) IN ('[1,2]'), coalesce(f, f) = '[0,0]' FROM s WHERE rowid = 1",
              "1|1|1|0");
        if (!i)
            GIVES("SELECT rowid FROM s WHERE f = [3, 0.1] AND [1, 2] = i AND h <> [1, 2] AND "
                  "f IN ([0, 0], [3, 0.1])", "1");
    }
    GIVES("SELECT f IN (SELECT '[3,0.1]'), h IN (SELECT value FROM json_each('[[1,0.1]]')), "
          "i NOT IN (VALUES ('[9,9]'), ('[1,2]')), b IN (SELECT '111' UNION SELECT '101'), "
          "(f, 1) IN (SELECT '[3,0.1]', 1), f IN (SELECT '[3,0.2]'), f IN (SELECT g FROM w), "
          "'[1,2]' IN (SELECT i FROM s), (SELECT h FROM s WHERE rowid = 1) = '[1,0.1]' "
          "FROM s WHERE rowid = 1", "1|1|0|1|1|0|1|1|1");
    GIVES("CREATE TABLE q(t TEXT); INSERT INTO q VALUES ('[0, 0]'), ('[3, 0.1]');"
          "SELECT rowid FROM s WHERE f IN (SELECT t FROM q ORDER BY t LIMIT 1);"
          "SELECT count(*) FROM s WHERE f IN q", "2;2");
    GIVES("SELECT '[0,0]' IN (SELECT f FROM s UNION SELECT '[7,7]'), "
          "'[0,0]' IN (SELECT f FROM s INTERSECT SELECT g FROM w)", "1|1");
#define SECOND_SPELLING "SELECT DISTINCT * FROM (VALUES ('[0,0]'), ('[0, 0]')) LIMIT 1 OFFSET 1"
    BALKS("SELECT rowid FROM s WHERE f IN (" SECOND_SPELLING ")", "write IN (SELECT * FROM");
    GIVES("SELECT rowid FROM s WHERE f IN (SELECT * FROM (" SECOND_SPELLING "))", "2");
#define FIRST_TEXT "SELECT t FROM q UNION SELECT '[9,9]' ORDER BY 1 LIMIT 1"
    BALKS("SELECT rowid FROM s WHERE f IN (" FIRST_TEXT ")", "write IN (SELECT * FROM");
    GIVES("SELECT rowid FROM s WHERE f IN (SELECT * FROM (" FIRST_TEXT "))", "2");
    GIVES("SELECT count(*) FROM w WHERE g = '[0,0]'", "1");
    GIVES("SELECT count(*) FROM (SELECT f FROM s UNION ALL SELECT x'01') WHERE f = x'01'", "1");
    GIVES("SELECT count(*) FROM (SELECT f FROM s UNION ALL SELECT g FROM w UNION ALL SELECT NULL) "
          "WHERE f = '[0,0]'; SELECT count(*) FROM (SELECT f FROM s UNION SELECT g FROM w) "
          "WHERE f <> '[0,0]'", "2;1");
    GIVES("CREATE TABLE wide(f VECTOR(3)) STRICT; INSERT INTO wide VALUES ('[1,2,3]');"
          "/* sdb:standard */ CREATE TABLE u AS SELECT f FROM s UNION ALL SELECT f FROM wide;"
          "SELECT count(*) FROM u", "3");
    GIVES("DELETE FROM s WHERE f = '[0, 0]'; SELECT count(*) FROM s", "1");
    BALKS("SELECT * FROM s WHERE f = 'three'", "JSON array");
}
END_TEST

START_TEST(vector_arithmetic_is_refused)
{
    DO(_i ? "CREATE TABLE s(v VECTOR(2))" : "CREATE TABLE s(v VECTOR(2)) STRICT");
    BALKS("SELECT v + v FROM s", "arithmetic is not supported for vectors");
    BALKS("SELECT 2 * v FROM s", "arithmetic is not supported for vectors");
    BALKS("SELECT vector(v) + vector('[1,2]') FROM s", "arithmetic is not supported for vectors");
    BALKS("SELECT sum(l2_normalize(v)) FROM s", "sum() is not supported for vectors");
    BALKS("SELECT CAST('[1,2]' AS vector(2))", "use vector(x)");
    BALKS("SELECT avg(v) FROM s", "avg() is not supported for vectors");
    GIVES("SELECT count(v), sum(vector_norm(v)) FROM s", "0|NULL");
}
END_TEST

START_TEST(plain_columns_check_but_do_not_convert)
{
    static const char *const tables[] = {
        "CREATE TABLE p(id, v vector(2))", "CREATE TEMP TABLE p(id, v F32_BLOB (2)) TYPED",
        "CREATE TABLE p(id PRIMARY KEY, v halfvec(2)) WITHOUT ROWID",
        "CREATE TABLE p(id, v F32_BLOB(2)) ENGINE = column",
        "CREATE TABLE o(id); ALTER TABLE o ADD v INT8VEC(2); ALTER TABLE o RENAME TO p"};

    DO(tables[_i]);
    DO("INSERT INTO p VALUES (1, '[1, 2]'), (2, NULL)");
    BALKS("INSERT INTO p VALUES (3, '[3,4]'), (4, '[1]')",
          "column p.v: expected a vector of 2 dimensions, got 1");
    BALKS("INSERT INTO p SELECT id + 2, '[1,NaN]' FROM p", "not a finite number");
    BALKS("INSERT INTO p SELECT id + 2, id FROM p", "got a number");
    BALKS("UPDATE p SET v = x'0000807F00000000'", "element 1 is infinite");
    BALKS("REPLACE INTO p VALUES (1, 'anything')", "SDB_CONSTRAINT");
    BALKS("ALTER TABLE p ADD w VECTOR(2) DEFAULT '[1]'", "column p.w: expected a vector of 2");
    GIVES("SELECT * FROM p WHERE v = '[1, 2]' OR id > 1", "1|[1, 2];2|NULL");
    GIVES("PRAGMA ignore_check_constraints = ON; INSERT INTO p VALUES (3, 'old');"
          "PRAGMA ignore_check_constraints = OFF; UPDATE p SET id = 4 WHERE id = 3;"
          "SELECT v FROM p WHERE id = 4", "old");
}
END_TEST

START_TEST(float_types_with_a_precision_take_numbers)
{
    DO("CREATE TABLE p(f FLOAT64(10), v float32(2), wide FLOAT32(65));"
       "INSERT INTO p(f, v) VALUES (2.5, ' [3,4]'), ('1', NULL), ('n/a', NULL)");
    GIVES("SELECT sum(f), max(f * 2), max(vector_norm(v)) FROM p", "3.5|5.0|5.0");
    BALKS("INSERT INTO p(v) VALUES (' [1]')", "expected a vector of 2 dimensions, got 1");
    BALKS("UPDATE p SET v = x'0000807F00000000'", "element 1 is infinite");
    BALKS("INSERT INTO p(wide) VALUES (2.5)", "got a number");
    BALKS("CREATE TABLE s(f FLOAT64(10)) STRICT; INSERT INTO s VALUES (2.5)", "got a number");
}
END_TEST

START_TEST(a_dump_of_an_earlier_release_loads)
{
    DO("CREATE TABLE before(v VECTOR(3));\nPRAGMA loading_dump=ON;\nBEGIN TRANSACTION;\n"
       "CREATE TABLE p(v VECTOR(3) CHECK (v <> 0)); CREATE TABLE c(v F32_BLOB(3))"
       " ENGINE = column;"
       "INSERT INTO p VALUES('hello'); INSERT INTO c VALUES(1.5)");
    BALKS("INSERT OR FAIL INTO p VALUES(0)", "CHECK constraint failed");
    BALKS("INSERT INTO before VALUES('[1]')", "expected a vector of 3");
    GIVES("COMMIT; SELECT * FROM p, c", "hello|1.5");
    BALKS("INSERT INTO p VALUES('hello')", "change the column's type or set PRAGMA ignore_check");
    BALKS("SELECT sum(v) FROM c", "CAST it or change its type");
    GIVES("SELECT sum(CAST(v AS REAL)) FROM c", "1.5");
    DO("ALTER TABLE p ALTER v TO v NUMERIC; INSERT INTO p VALUES('hello')");
    BALKS("BEGIN; CREATE TABLE n(v VECTOR(3)); INSERT INTO n VALUES('[1]')", "a vector of 3");
    DO("ROLLBACK");
}
END_TEST

START_TEST(a_new_column_type_must_fit_the_rows_and_indexes)
{
    DO("CREATE TABLE s(v VECTOR(2), b BLOB) STRICT; ALTER TABLE s ALTER v TO v F32_BLOB(2);"
       "CREATE TABLE p(v VECTOR(2), untyped); INSERT INTO p(v) VALUES ('[1,2]')");
    BALKS("ALTER TABLE s ALTER v TO v VECTOR(3)", "cannot change its type");
    BALKS("ALTER TABLE s ALTER v TO v HALFVEC(2)", "cannot change its type");
    BALKS("ALTER TABLE s ALTER b TO b VECTOR(2)", "cannot change its type");
    BALKS("ALTER TABLE p ALTER v TO v VECTOR(3)", "expected a vector of 3 dimensions, got 2");
    DO("ALTER TABLE p ALTER v TO v HALFVEC(2); CREATE INDEX i ON p USING vector(v)");
    BALKS("ALTER TABLE p ALTER v TO v NUMERIC", "drop index i first");
}
END_TEST

START_TEST(jsonb_is_not_read_as_floats)
{
    DO("CREATE TABLE s(v VECTOR(3)) STRICT");
    BALKS("INSERT INTO s VALUES (jsonb('[1.5,2.5,30]'))", "convert it with json()");
    BALKS("SELECT vector_norm(jsonb('[-0.12345678901234,1e-3]'))", "convert it with json()");
    GIVES("SELECT vector_dims(x'BB35312E3535322E35233340')", "3");
}
END_TEST

START_TEST(case_compares_as_equality_does)
{
    GIVES("CREATE TABLE s(v HALFVEC(2)) STRICT; INSERT INTO s VALUES ('[1,2]');"
          "SELECT CASE v WHEN '[2,1]' THEN 'a' WHEN '[1,2]' THEN 'b' ELSE 'c' END FROM s", "b");
}
END_TEST

START_TEST(plain_bit_fields_stay_numbers)
{
    GIVES("CREATE TABLE p(flag BIT(1), mask BIT(64), x FLOAT8(17), b BIT(66), l F1BIT_BLOB(3));"
          "INSERT INTO p VALUES (1, '255', 0.5, hex(zeroblob(33)), '011');"
          "ALTER TABLE p ADD d FLOAT1BIT(3) DEFAULT '001';"
          "SELECT flag + mask + x, vector_dims(b), l, d FROM p WHERE l = '011'",
          "256.5|66|011|001");
    BALKS("UPDATE p SET b = '01'", "expected a vector of 66 dimensions, got 2");
    DO("CREATE TABLE j(l F1BIT_BLOB(3), b BIT(3)); INSERT INTO j VALUES ('[1,0,1]', '[1,0,1]')");
    GIVES("SELECT l, vector_extract(l), vector_extract(b), vector_distance_cos(l, '[0,1,1]'), "
          "hamming_distance(b, '[0,1,1]') FROM (SELECT * FROM j)",
          "[1,0,1]|[1,-1,1]|[1,-1,1]|2.0|2.0");
    BALKS("SELECT l2_distance(b, '[0,1,1]') FROM j", "bit vectors need hamming_distance");
}
END_TEST

/* Rewrites a schema entry as a release without that group of names stored it. */
static void unmark_schema_entry(enum name_kind kind, const char *name, uint8_t group)
{
    struct made *made;

    GIVES("BEGIN; SELECT count(*) > 0 FROM sqlite_schema", "1");
    OK(sdb__schema_parse(sql->schema, NULL));
    made = sdb__lookup_find(sql->schema, DATABASE_MAIN, kind, name);
    ck_assert_int_eq(made->needs_program, 0);
    made->needs_program = group;
    OK(sdb__schema_write(db, sql->txns[DATABASE_MAIN], made));
    DO("COMMIT");
}

START_TEST(tables_of_earlier_releases_keep_what_they_are_given)
{
    DO("CREATE TABLE o(v VECTOR(2)); CREATE TABLE y(v VECTOR(2)) TYPED");
    unmark_schema_entry(NAME_TABLE, "o", NEW_NAMES_VECTOR_TYPE);
    unmark_schema_entry(NAME_TABLE, "y", NEW_NAMES_VECTOR_TYPE);
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("ALTER TABLE o RENAME TO p; ALTER TABLE p ADD n; ALTER TABLE p DROP n; VACUUM;"
          "INSERT INTO p VALUES ('[1, 2]'), ('anything'); INSERT INTO y SELECT * FROM p;"
          "SELECT * FROM y", "[1, 2];anything");
    BALKS("CREATE INDEX i ON p USING vector(v)", "index i, row 2: a vector must be a JSON array");
    GIVES("DELETE FROM p WHERE rowid = 2; CREATE INDEX i ON p USING vector(v); SELECT * FROM p",
          "[1, 2]");
    BALKS("INSERT INTO p VALUES ('[1]')", "index i, row 2: expected a vector of 2 dimensions");
    BALKS("INSERT INTO p VALUES (x'0000C07F00000000')", "element 1 is NaN");
    BALKS("INSERT INTO p VALUES ('[1e31,0]')", "at most 1e30");
}
END_TEST

static sdb_status give_seven(sdb_call *call)
{
    sdb_give_int(call, 7);
    return SDB_OK;
}

START_TEST(a_program_keeps_its_own_functions)
{
    sdb_sql *const own = sql;
    const sdb_function seven = {.size = sizeof seven, .name = "l2_distance", .args = 2,
                                .flags = SDB_FUNCTION_PURE, .each = give_seven};

    OK(sdb_sql_define(sql, &seven));
    DO(CREATE_TABLE CREATE_INDEX
       "CREATE TABLE old(a); CREATE INDEX by_own ON old(l2_distance(a, a))");
    model_fill(sql, NULL, 0, 300, 1);
    ck_assert(!plan_has(sql, NEAREST_WHERE(""), "near"));
    unmark_schema_entry(NAME_INDEX, "by_own", NEW_NAMES_VECTOR);
    OK(sdb_sql_open(db, NULL, &sql));
    BALKS("INSERT INTO old VALUES ('[1]')", "by_own needs the one of the program");
    sdb_sql_close(sql);
    sql = own;
    GIVES("INSERT INTO old VALUES (1); SELECT l2_distance(a, a) FROM old", "7");
    for (const struct function *f = sdb__vector_sql_functions; f->name; f++)
        ck_assert_msg(sdb__semantics_is_vector_name(f->name), "%s is not listed", f->name);
}
END_TEST

static double plain_distance(enum ann_metric metric, const struct embedding *a,
                             const struct embedding *b)
{
    double sums[5] = {0};

    for (uint32_t i = 0; i < a->dimensions; i++) {
        const double x = sdb__embedding_at(a, i), y = sdb__embedding_at(b, i);
        const double terms[5] = {(x - y) * (x - y), x * y, x * x, y * y, fabs(x - y)};

        for (int k = 0; k < 5; k++) sums[k] += terms[k];
    }
    if (metric == METRIC_COSINE) return 1 - sums[1] / sqrt(sums[2] * sums[3]);
    return metric == METRIC_L2 ? sqrt(sums[0]) : metric == METRIC_L1 ? sums[4] : -sums[1];
}

static struct embedding random_embedding(uint64_t *random, uint32_t size,
                                         enum embedding_format format, struct arena *arena)
{
    double *numbers = sdb__arena_alloc(arena, size * sizeof *numbers);
    struct embedding vector;
    struct value blob;

    for (uint32_t i = 0; i < size; i++) numbers[i] = 2 * (double)random_below(random, 100) - 99;
    MUST(sdb__embedding_write_numbers(numbers, size, format, arena, &blob));
    MUST(sdb__embedding_read(&blob, arena, &vector));
    return vector;
}

static const uint32_t sizes[] = {1, 7, 8, 31, 33, 64, 100, 784, 1025, 16000};

/* With `_i`, the portable kernels. */
START_TEST(kernels_match_a_plain_loop)
{
    static const enum embedding_format formats[] = {EMBEDDING_FLOAT32, EMBEDDING_FLOAT16,
                                                    EMBEDDING_INT8, EMBEDDING_FLOAT8};
    static const enum ann_metric metrics[] = {METRIC_L2, METRIC_COSINE, METRIC_NEGATIVE_DOT,
                                              METRIC_L1};
    struct arena arena = {.allocator = &sdb__mem_default};
    uint64_t random = 1;

    sdb__ann_disable_simd(_i);
    for (size_t s = 0; s < sizeof sizes / sizeof *sizes; s++)
        for (size_t k = 0; k < 16; k++) {
            const struct embedding a = random_embedding(&random, sizes[s], formats[k / 4], &arena);
            const struct embedding b = random_embedding(&random, sizes[s], formats[k % 3], &arena);
            const double wanted = plain_distance(metrics[k % 4], &a, &b);
            double found;

            MUST(sdb__ann_distance(metrics[k % 4], &a, &b, &found));
            ck_assert_double_eq_tol(found, wanted, 1e-5 * (fabs(wanted) + (k % 4 == 2 ? 1e4 : 1)));
            sdb__arena_reset(&arena);
        }
    sdb__arena_done(&arena);
}
END_TEST

/* The estimate of an inner product lies within six of its standard deviations. */
START_TEST(codes_estimate_inner_products)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    uint64_t random = 2;

    sdb__ann_disable_simd(_i);
    for (size_t s = 0; s < sizeof sizes / sizeof *sizes; s++) {
        enum { CODES = 13 };
        const struct ann_shape shape = sdb__ann_shape(SPACE_EUCLIDEAN, sizes[s]);
        const struct embedding query = random_embedding(&random, sizes[s], EMBEDDING_INT8, &arena);
        struct ann_point point = {.values = sdb__arena_alloc(&arena, shape.padded)};
        uint8_t *codes = sdb__arena_alloc(&arena, CODES * shape.code_bytes);
        double wanted[CODES], found[CODES];
        uint32_t positions[CODES];
        struct ann_encoder encoder;

        MUST(sdb__ann_encoder_init(&encoder, &sdb__mem_default, &shape));
        MUST(sdb__ann_encode_query(&encoder, &query, &point));
        for (size_t i = 0; i < CODES; i++) {
            const struct embedding v =
                i ? random_embedding(&random, sizes[s], EMBEDDING_INT8, &arena) : query;

            MUST(sdb__ann_encode(&encoder, &v, codes + i * shape.code_bytes));
            positions[i] = (uint32_t)i;
            wanted[i] = -plain_distance(METRIC_NEGATIVE_DOT, &v, &query);
        }
        sdb__ann_code_products(&shape, &point, codes, positions, CODES, found);
        for (size_t i = 0; i < CODES; i++) {
            const double norm = ann_get_float(codes + i * shape.code_bytes + CODE_NORM);
            const double error = ann_get_float(codes + i * shape.code_bytes + CODE_ERROR);

            ck_assert_double_lt(error, 0.2 * norm);
            ck_assert_double_eq_tol(found[i], wanted[i],
                                    6 * (error * point.norm + norm * point.error) /
                                        sqrt((double)shape.padded));
        }
        sdb__ann_encoder_done(&encoder, &sdb__mem_default);
    }
    sdb__arena_done(&arena);
}
END_TEST

START_TEST(bits_decode_to_one_and_minus_one)
{
    const struct ann_shape shape = sdb__ann_shape(SPACE_BITS, 8 * 256);
    int8_t values[8 * 256];
    uint8_t code[256];

    for (size_t i = 0; i < sizeof code; i++) code[i] = (uint8_t)i;
    sdb__ann_decode(&shape, code, &(struct ann_point){.values = values});
    for (size_t i = 0; i < sizeof values; i++)
        ck_assert(values[i] == (code[i / 8] >> i % 8 & 1 ? 1 : -1));
}
END_TEST

/* A bound must not exceed the distance, and must be tight enough to rule out unrelated vectors. */
START_TEST(sketches_bound_distances_from_below)
{
    static const enum ann_metric metrics[] = {METRIC_L2, METRIC_COSINE, METRIC_NEGATIVE_DOT};
    struct arena arena = {.allocator = &sdb__mem_default};
    uint64_t random = 3;

    sdb__ann_disable_simd(_i);
    for (size_t s = 0; s < sizeof sizes / sizeof *sizes; s++) {
        const struct ann_shape shape = sdb__ann_shape(SPACE_EUCLIDEAN, sizes[s]);
        const struct embedding q = random_embedding(&random, sizes[s], EMBEDDING_INT8, &arena);
        struct ann_point point = {.values = sdb__arena_alloc(&arena, shape.padded)};
        struct ann_sketch_query query = {.signs = sdb__arena_alloc(&arena, shape.padded / 8)};
        uint8_t *code = sdb__arena_alloc(&arena, shape.code_bytes + ann_sketch_bytes(&shape));
        struct ann_encoder encoder;

        MUST(sdb__ann_encoder_init(&encoder, &sdb__mem_default, &shape));
        MUST(sdb__ann_encode_query(&encoder, &q, &point));
        sdb__ann_sketch_query(&encoder, 4, &query);
        query.norm = point.norm;
        for (size_t i = 0; i < 12; i++) {
            const struct embedding v =
                i < 3 ? q : random_embedding(&random, sizes[s], EMBEDDING_INT8, &arena);
            double bound, exact = plain_distance(metrics[i % 3], &q, &v);

            query.metric = metrics[i % 3];
            if (query.metric == METRIC_L2) exact *= exact;
            MUST(sdb__ann_encode(&encoder, &v, code));
            sdb__ann_sketch_codes(&shape, code, 1, code + shape.code_bytes);
            sdb__ann_sketch_bounds(&shape, &query, code + shape.code_bytes, 1, &bound);
            ck_assert_double_le(bound, exact + 1e-4 * (1 + fabs(exact)));
            if (i >= 3 && sizes[s] >= 784 && query.metric != METRIC_NEGATIVE_DOT)
                ck_assert_double_gt(bound, exact / 2);
        }
        sdb__ann_encoder_done(&encoder, &sdb__mem_default);
    }
    sdb__arena_done(&arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_values");
    TCase *cases = tcase_create("values");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, distances_have_their_peers_names);
    tcase_add_test(cases, vectors_are_built_and_taken_apart);
    tcase_add_test(cases, blobs_keep_their_format);
    tcase_add_test(cases, every_half_float_converts_both_ways);
    tcase_add_test(cases, bad_vectors_are_refused);
    tcase_add_test(cases, strict_columns_check_and_convert);
    tcase_add_test(cases, comparisons_convert_to_the_column_format);
    tcase_add_loop_test(cases, vector_arithmetic_is_refused, 0, 2);
    tcase_add_loop_test(cases, plain_columns_check_but_do_not_convert, 0, 5);
    tcase_add_test(cases, float_types_with_a_precision_take_numbers);
    tcase_add_test(cases, a_dump_of_an_earlier_release_loads);
    tcase_add_test(cases, a_new_column_type_must_fit_the_rows_and_indexes);
    tcase_add_test(cases, jsonb_is_not_read_as_floats);
    tcase_add_test(cases, case_compares_as_equality_does);
    tcase_add_test(cases, plain_bit_fields_stay_numbers);
    tcase_add_test(cases, tables_of_earlier_releases_keep_what_they_are_given);
    tcase_add_test(cases, a_program_keeps_its_own_functions);
    tcase_add_loop_test(cases, kernels_match_a_plain_loop, 0, 2);
    tcase_add_loop_test(cases, codes_estimate_inner_products, 0, 2);
    tcase_add_loop_test(cases, sketches_bound_distances_from_below, 0, 2);
    tcase_add_test(cases, bits_decode_to_one_and_minus_one);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
