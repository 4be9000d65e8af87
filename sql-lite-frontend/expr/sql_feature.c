/* SPDX-License-Identifier: Apache-2.0 */
/* sql_feature.c: the features that were built, and the names of those that were not. */
#include "sql-lite-frontend/expr/sql_feature.h"

#include <feature_lists.h>
#include <string.h>

#include "engine/base/ascii.h"

#define DECLARE_FEATURE(name) extern const struct sql_feature sdb__feature_##name;
#define LIST_FEATURE(name) &sdb__feature_##name,
#define LIST_MISSING(name, words) {(words), "; this build of sdb lacks the feature \"" name "\""},

SQL_FEATURES(DECLARE_FEATURE)

const struct sql_feature *const sdb__sql_features[] = {SQL_FEATURES(LIST_FEATURE) NULL};

bool sdb__words_contain(const char *words, const char *name)
{
    for (size_t size; (size = strcspn(words, " *")); words += size + strspn(words + size, " *"))
        if (ascii_ncasecmp(words, name, size) == 0 && (words[size] == '*' || !name[size]))
            return true;
    return false;
}

const char *sdb__feature_hint(const char *name)
{
    static const struct missing_feature {
        const char *words, *hint;
    } missing[] = {MISSING_FEATURES(LIST_MISSING){NULL, ""}};
    const struct missing_feature *each = missing;

    while (each->words && !sdb__words_contain(each->words, name)) each++;
    return each->hint;
}
