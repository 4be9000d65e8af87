/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spelled_keys.h: searches an index of text for the keys that convert to a typed value.
 *
 * A plain column that is compared with a UUID or a time is converted, so one value has many
 * spellings, which are not adjacent in the column's index. A scan passes each key that it finds to
 * sdb__spelled_judge. That rules out the shortest prefix that no wanted spelling can begin with,
 * and the scan seeks past it. The comparison itself is still applied to the rows that remain.
 *
 * Invariant: no key is skipped for which the comparison is true or raises an error.
 * Costs: a few seeks for each level at which the keys branch. A time can end in a UTC offset, so
 * its search also covers a day on either side: an equality with a few seeks for each minute that
 * has keys, and a range by reading those keys. An interval is a sum of terms, so no prefix rules it
 * out: its search takes a seek for each distinct text.
 */
#ifndef SDB_SQL_TYPES_SPELLED_KEYS_H
#define SDB_SQL_TYPES_SPELLED_KEYS_H

#include "engine/text/datetime.h"
#include "engine/value/value.h"

/* What the keys are converted to. */
enum spelling {
    SPELLING_NONE, SPELLING_TIMESTAMP, SPELLING_DATE, SPELLING_UUID, SPELLING_JSON_NUMBER,
    SPELLING_BOOLEAN, SPELLING_DECIMAL, SPELLING_TIME_OF_DAY, SPELLING_INTERVAL
};

enum { SPELLED_TEXT_MAX = 40, SPELLED_KEY_MAX = 96 };

struct spelled_bound {
    bool is_known; /* otherwise this side is open */
    struct datetime time;
    char text[SPELLED_TEXT_MAX]; /* a UUID, a number's leading digits, or the key of a value */
    size_t key_size;
};

struct spelled_search {
    enum spelling spelling;
    bool is_equality, takes_all;
    struct spelled_bound lower, upper; /* an equality has both */
    struct value number;
    /*
     * An equality also wants the keys that begin with these bytes, such as a UUID as a blob. For a
     * range they are the key of NULL, which it does not want.
     */
    uint8_t other[SPELLED_TEXT_MAX];
    size_t other_size;
};

enum spelled_verdict {
    SPELLED_TAKE,  /* the key may be wanted */
    SPELLED_SKIP,  /* it is not, but its neighbor may be */
    SPELLED_ENTER, /* go on with the nearest key that begins with the prefix */
    SPELLED_LEAVE  /* go on beyond all keys that begin with the prefix */
};

struct spelled_move {
    enum spelled_verdict verdict;
    uint8_t prefix[SPELLED_KEY_MAX + SPELLED_TEXT_MAX];
    size_t size;
};

/* Begins a search for keys that equal `v`. `is_folded`: the index has them in lower case. */
void sdb__spelled_equal(struct spelled_search *s, enum spelling spelling, const struct value *v,
                        bool is_folded);
/* Begins a search for a range of timestamps, UUIDs or numbers. Either bound may be NULL. */
void sdb__spelled_between(struct spelled_search *s, enum spelling spelling,
                          const struct value *lower, const struct value *upper);
/*
 * `key` begins with an ascending part (engine/base/ordered.h), and is cut to SPELLED_KEY_MAX bytes.
 * `ascends`: the scan goes from smaller to larger values.
 */
void sdb__spelled_judge(const struct spelled_search *s, sdb_slice key, bool ascends,
                        struct spelled_move *out);

#endif
