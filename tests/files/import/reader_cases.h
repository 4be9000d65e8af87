/* SPDX-License-Identifier: Apache-2.0 */
/* reader_cases.h: small files, and what the reader must make of them. */
#ifndef SDB_TESTS_FILES_IMPORT_READER_CASES_H
#define SDB_TESTS_FILES_IMPORT_READER_CASES_H

#include <stddef.h>

struct reader_case {
    const char *text;
    size_t size;
    const char *options; /* "name=value name=value" */
    /* "a INTEGER,b TEXT;1|x;2|NULL"; NULL if the file must be refused. */
    const char *table;
    const char *message; /* part of the error, or of a warning; NULL: there is no warning */
};

extern const struct reader_case reader_cases[];
extern const size_t reader_case_count;

#endif
