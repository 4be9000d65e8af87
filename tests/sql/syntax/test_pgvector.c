/* SPDX-License-Identifier: Apache-2.0 */
/* test_pgvector.c: pgvector's operators, casts and indexes. */
#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE item(id INTEGER PRIMARY KEY, e vector(2));"
       "INSERT INTO item VALUES (1, '[3,4]'), (2, '[1,0]')");
}

START_TEST(operators_are_distances)
{
    GIVES("SELECT e <-> '[0,0]', round(e <=> '[1,0]', 3), e <#> '[1,1]' FROM item WHERE id = 1",
          "5.0|0.4|-7.0");
    GIVES("SELECT id FROM (SELECT * FROM item) WHERE '[0,0]' <-> e < 2", "2");
    GIVES("SELECT '[0,3]' <-> '[4,0]'::halfvec(2), ST_Point(0, 0) <-> ST_Point(0, 2)", "5.0|2.0");
    BALKS("SELECT '[1,2]'::vector(3)", "expected a vector of 3 dimensions");
    BALKS("SELECT 1 <=> 1", "a vector must be");
}
END_TEST

START_TEST(hnsw_is_a_vector_index)
{
    DO("CREATE INDEX ON item USING hnsw (e vector_cosine_ops) WITH (m = 16, ef_construction = 64);"
       "CREATE INDEX flat ON item USING ivfflat (e vector_l2_ops) WITH (lists = 9) WHERE id > 1");
    GIVES("SELECT sql FROM sqlite_schema WHERE type = 'index'",
          "CREATE INDEX \"item_e_idx\" ON item USING vector(e) WITH (metric = cosine);"
          "CREATE INDEX \"flat\" ON item USING vector(e) WITH (metric = l2) WHERE id > 1");
    GIVES("SELECT id FROM item INDEXED BY item_e_idx ORDER BY e <=> '[6,8]'::vector LIMIT 1", "1");
    BALKS("CREATE INDEX ON item USING hnsw (e vector_l2_ops) WITH (n = 1)", "invalid vector index");
    BALKS("CREATE INDEX ON item USING vector (e vector_l2_ops)", "operator classes");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pgvector");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, operators_are_distances);
    tcase_add_test(cases, hnsw_is_a_vector_index);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
