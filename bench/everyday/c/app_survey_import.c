/* SPDX-License-Identifier: Apache-2.0 */
/* A conversion tool that prepares no statement. It formats an INSERT for each answer of a survey,
 * cleans the table, indexes it, and prints reports. */
#include "bench/everyday/c/c_harness.h"

enum { RESPONDENTS = 4000, QUESTIONS = 10, REGIONS = 40 };

static void import_respondent(sqlite3 *db, int id)
{
    word region = word_for(random_skewed(REGIONS));
    exec(db, "INSERT INTO respondent VALUES (%d, ' %q ', %d, '2024-%02d-%02d')", id, region.text,
         15 + random_below(70), 1 + id % 12, 1 + id % 28);
    for (int question = 1; question <= QUESTIONS; question++) {
        word comment = word_for(random_skewed(900));
        int score = random_below(12);
        exec(db, "INSERT INTO answer VALUES (%d, %d, %d, %Q)", id, question, score,
             score < 3 ? comment.text : NULL);
    }
}

void run_survey_import(const char *path)
{
    sqlite3 *db = open_database(path);
    exec(db, "CREATE TABLE respondent(id INTEGER PRIMARY KEY, region TEXT, age INTEGER, day TEXT);"
             "CREATE TABLE answer(respondent INTEGER, question INTEGER, score INTEGER,"
             "  comment TEXT); BEGIN");
    for (int id = 1; id <= RESPONDENTS; id++) {
        import_respondent(db, id);
        if (id % 1000 == 0)
            exec(db, "COMMIT; BEGIN");
    }
    exec(db, "UPDATE respondent SET region = upper(trim(region));"
             "UPDATE answer SET score = NULL WHERE score > 10;"
             "DELETE FROM answer WHERE respondent IN (SELECT id FROM respondent WHERE age < 18);"
             "DELETE FROM respondent WHERE age < 18;"
             "CREATE INDEX answer_question ON answer(question, score);"
             "CREATE INDEX answer_respondent ON answer(respondent); COMMIT");
    for (int question = 1; question <= QUESTIONS; question++)
        exec(db, "SELECT score, count(*) FROM answer WHERE question = %d GROUP BY 1 ORDER BY 1;"
                 "SELECT region, count(score), sum(score) FROM answer"
                 "  JOIN respondent ON id = respondent WHERE question = %d GROUP BY 1 ORDER BY 1",
             question, question);
    for (int id = 1; id <= RESPONDENTS; id += 4)
        exec(db, "SELECT question, score, comment FROM answer WHERE respondent = %d ORDER BY 1",
             id);
    exec(db, "SELECT strftime('%%m', day), count(*), min(age), max(age) FROM respondent"
             "  GROUP BY 1 ORDER BY 1;"
             "SELECT comment, count(*) FROM answer WHERE comment IS NOT NULL"
             "  GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20");
    close_database(db);
}
