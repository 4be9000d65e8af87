/* SPDX-License-Identifier: Apache-2.0 */
/* behaviors.c: the names of legacy behaviors and of their sets. See behaviors.h. */
#include "engine/legacy/behaviors.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"

_Static_assert(LEGACY_BEHAVIOR_COUNT <= 64, "a set of behaviors is a uint64_t");

enum { SHOWN_WORD_MAX = 80 };

struct legacy_row {
    const char *name;
    unsigned sets;
};

#define LEGACY_ROW(id, name, sets) {name, sets},
static const struct legacy_row legacy_behaviors[] = {LEGACY_BEHAVIORS(LEGACY_ROW)};

/* "0.4" was released as the name of the default, which keeps no behavior. */
static const struct legacy_row legacy_releases[] = {
    {"0.4", 0}, {"0.3", IN_0_3}, {"0.4.0", IN_0_4_0}, {"0.5.0", IN_0_5_0}};
enum { LEGACY_RELEASE_COUNT = sizeof legacy_releases / sizeof *legacy_releases };

static uint64_t behaviors_of(const struct legacy_row *release)
{
    uint64_t set = 0;

    for (unsigned i = 0; i < LEGACY_BEHAVIOR_COUNT; i++)
        if (legacy_behaviors[i].sets & release->sets) set |= UINT64_C(1) << i;
    return set;
}

static bool row_is_named(const struct legacy_row *row, const char *word, size_t size)
{
    return strlen(row->name) == size && memcmp(row->name, word, size) == 0;
}

static bool find_behaviors(const char *word, size_t size, uint64_t *out_set)
{
    for (unsigned i = 0; i < LEGACY_RELEASE_COUNT; i++) {
        if (!row_is_named(&legacy_releases[i], word, size)) continue;
        *out_set = behaviors_of(&legacy_releases[i]);
        return true;
    }
    for (unsigned i = 0; i < LEGACY_BEHAVIOR_COUNT; i++) {
        if (!row_is_named(&legacy_behaviors[i], word, size)) continue;
        *out_set = UINT64_C(1) << i;
        return true;
    }
    return false;
}

sdb_status sdb__legacy_parse(const char *what, const char *text, uint64_t *out_set)
{
    uint64_t set = 0, named;

    do {
        text += strspn(text, " ");
        const bool removes = *text == '-';
        const char *word = text + removes;
        const size_t end = strcspn(word, ",");
        size_t size = end;

        while (size && word[size - 1] == ' ') size--;
        if (!find_behaviors(word, size, &named))
            return FAIL(SDB_INVALID, "%s must be one of 0.3|0.4|0.4.0|0.5.0, or a list of the "
                        "names in PRAGMA legacy_behaviors, got '%.*s'", what,
                        (int)(size < SHOWN_WORD_MAX ? size : SHOWN_WORD_MAX), word);
        set = removes ? set & ~named : set | named;
        text = word + end;
    } while (*text++);
    *out_set = set;
    return SDB_OK;
}

const char *sdb__legacy_set_name(uint64_t set)
{
    for (unsigned i = 0; i < LEGACY_RELEASE_COUNT; i++)
        if (behaviors_of(&legacy_releases[i]) == set) return legacy_releases[i].name;
    return "custom";
}

const char *sdb__legacy_name(enum legacy_behavior behavior)
{
    assert(behavior < LEGACY_BEHAVIOR_COUNT);
    return legacy_behaviors[behavior].name;
}

const char *sdb__legacy_releases(enum legacy_behavior behavior)
{
    /* Indexed by the bits IN_0_3, IN_0_4_0 and IN_0_5_0. */
    static const char *const lists[] = {
        "", "0.3", "0.4.0", "0.3,0.4.0", "0.5.0", "0.3,0.5.0", "0.4.0,0.5.0", "0.3,0.4.0,0.5.0"};

    assert(behavior < LEGACY_BEHAVIOR_COUNT);
    return lists[legacy_behaviors[behavior].sets];
}
