/* SPDX-License-Identifier: Apache-2.0 */
/* search_fields.h: the typed values of a document's members, for filters, facets and sorting. */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_FIELDS_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_FIELDS_H

#include "services/web/search/search_index.h"

enum { FIELD_TEXT_MAX = 2048 }; /* bytes of a value that is counted or sorted */

struct field_value {
    size_t field; /* its position among the reader's names */
    sdb_slice text;
    bool is_string; /* and not a JSON number; true and false count as strings */
};

/* Reads some members of one document after another. Zero it, and set `index`, `txn` and `names`. */
struct field_reader {
    sdb_search *index;
    sdb_txn *txn;
    const sdb_slice *names; /* with a dot between the levels */
    size_t name_count;      /* at most 64 */

    struct field_value *values; /* of the last document; borrowed until the transaction is used */
    size_t count, capacity;
    uint64_t present, objects; /* a bit for each name that has had a value, or an object */
    struct arena arena;
};

/* Appends the pairs of a record of attributes (docs/format/search.md). */
sdb_status sdb__fields_write_attributes(const sdb_search *index, struct json document,
                                        uint32_t multivalued, struct text_writer *out);
/* A bit for each column that may have several values. All are set if the record does not say. */
uint32_t sdb__fields_multivalued(sdb_slice attributes);
/* Takes the values from `pairs` if those have all of them, and otherwise from the document. */
sdb_status sdb__field_reader_load(struct field_reader *reader, uint64_t rowid, sdb_slice pairs);
void sdb__field_reader_done(struct field_reader *reader);

/* Reads a JSON number of any length, or a string that is a number. */
bool sdb__field_value_number(const struct field_value *value, double *out_number);
/* Reads a string that is a date or a time in ISO 8601, as Unix seconds. */
bool sdb__field_value_instant(const struct field_value *value, double *out_seconds);
/* Compares two numbers. Their texts decide between integers that round to the same double. */
int sdb__site_compare_numbers(double a, sdb_slice a_text, double b, sdb_slice b_text);

#endif
