/* SPDX-License-Identifier: Apache-2.0 */
/*
 * porter.c: the Porter stemming algorithm, in the variant that FTS5 uses.
 *
 * libstemmer's "porter" follows the 1980 paper, and FTS5 does not: like Porter's own later code it
 * turns "bli" into "ble" and "logi" into "log", and it undoubles any final consonant but l, s and
 * z. Programs written for FTS5 expect its stems, so the algorithm is implemented here.
 *
 * The measure of a stem is the number of times that a consonant follows a vowel in it. The letter y
 * is a vowel after a consonant. Any byte that is not a lower-case vowel is a consonant. Each step
 * considers only the first rule whose suffix matches, and a suffix is never the whole word.
 *
 * In FTS3's variant a suffix may be the whole word, and "yy" is undoubled only if the last y is a
 * consonant.
 */
#include <string.h>
#include "index/inverted/analysis/tokenizer_builtin.h"

struct word {
    uint8_t *text;
    uint32_t size;
    bool is_fts3;
};

struct rule {
    char suffix[8];
    char replacement[6];
    uint8_t suffix_size, replacement_size;
};

#define RULE(suffix, replacement)                                                                  \
    {                                                                                              \
        suffix, replacement, sizeof(suffix) - 1, sizeof(replacement) - 1                           \
    }

static const struct rule step2_rules[] = {
    RULE("ational", "ate"), RULE("tional", "tion"), RULE("enci", "ence"), RULE("anci", "ance"),
    RULE("izer", "ize"),    RULE("logi", "log"),    RULE("bli", "ble"),   RULE("alli", "al"),
    RULE("entli", "ent"),   RULE("eli", "e"),       RULE("ousli", "ous"), RULE("ization", "ize"),
    RULE("ation", "ate"),   RULE("ator", "ate"),    RULE("alism", "al"),  RULE("iveness", "ive"),
    RULE("fulness", "ful"), RULE("ousness", "ous"), RULE("aliti", "al"),  RULE("iviti", "ive"),
    RULE("biliti", "ble"),  RULE("", ""),
};

static const struct rule step3_rules[] = {
    RULE("icate", "ic"), RULE("ative", ""), RULE("alize", "al"), RULE("iciti", "ic"),
    RULE("ical", "ic"),  RULE("ful", ""),   RULE("ness", ""),    RULE("", ""),
};

static const struct rule step4_rules[] = {
    RULE("al", ""),   RULE("ance", ""), RULE("ence", ""), RULE("er", ""),    RULE("ic", ""),
    RULE("able", ""), RULE("ible", ""), RULE("ant", ""),  RULE("ement", ""), RULE("ment", ""),
    RULE("ent", ""),  RULE("ion", ""),  RULE("ou", ""),   RULE("ism", ""),   RULE("ate", ""),
    RULE("iti", ""),  RULE("ous", ""),  RULE("ive", ""),  RULE("ize", ""),   RULE("", ""),
};

static bool is_plain_vowel(uint8_t c)
{
    return c == 'a' || c == 'e' || c == 'i' || c == 'o' || c == 'u';
}

/* Returns a bit for each of the first `size` letters that is a vowel. The last letter is bit 0. */
static uint64_t vowels(const struct word *word, uint32_t size)
{
    uint64_t bits = 0;

    for (uint32_t i = 0; i < size; i++) {
        bool after_consonant = i && !(bits & 1);

        bits = bits << 1 |
               (is_plain_vowel(word->text[i]) || (word->text[i] == 'y' && after_consonant));
    }
    return bits;
}

static int measure(const struct word *word, uint32_t size)
{
    uint64_t bits = vowels(word, size);

    return __builtin_popcountll(bits >> 1 & ~bits);
}

/* Whether the first `size` letters end in consonant, vowel, consonant, the last not w, x or y. */
static bool ends_in_short_syllable(const struct word *word, uint32_t size)
{
    uint8_t last = word->text[size - 1];

    return size >= 3 && (vowels(word, size) & 7) == 2 && last != 'w' && last != 'x' && last != 'y';
}

static inline bool has_suffix(const struct word *word, const char *suffix, uint32_t size)
{
    return word->size + word->is_fts3 > size &&
           word->text[word->size - 1] == (uint8_t)suffix[size - 1] &&
           !memcmp(word->text + word->size - size, suffix, size);
}

#define ENDS(word, suffix) has_suffix(word, suffix, sizeof(suffix) - 1)

static void remove_plural(struct word *word)
{
    if (ENDS(word, "sses") || ENDS(word, "ies"))
        word->size -= 2;
    else if (ENDS(word, "s") && word->text[word->size - 2] != 's')
        word->size--;
}

static void remove_ed_or_ing(struct word *word)
{
    uint32_t suffix_size = ENDS(word, "ed") ? 2 : ENDS(word, "ing") ? 3 : 0;
    uint8_t last;

    if (ENDS(word, "eed")) {
        if (measure(word, word->size - 3) > 0) word->size--;
        return;
    }
    if (!suffix_size || !vowels(word, word->size - suffix_size)) return;
    word->size -= suffix_size;
    last = word->text[word->size - 1];
    if (word->size >= 2 && last == word->text[word->size - 2] && !is_plain_vowel(last) &&
        last != 'l' && last != 's' && last != 'z' &&
        !(word->is_fts3 && vowels(word, word->size) & 1))
        word->size--;
    else if (ENDS(word, "at") || ENDS(word, "bl") || ENDS(word, "iz") ||
             (measure(word, word->size) == 1 && ends_in_short_syllable(word, word->size)))
        word->text[word->size++] = 'e';
}

/* Applies the first rule that matches, if its stem has at least the given measure. */
static void apply_rules(struct word *word, const struct rule *rule, int min_measure)
{
    for (; rule->suffix_size; rule++) {
        uint32_t stem_size = word->size - rule->suffix_size;

        if (!has_suffix(word, rule->suffix, rule->suffix_size)) continue;
        if (measure(word, stem_size) < min_measure) return;
        if (!strcmp(rule->suffix, "ion") && word->text[stem_size - 1] != 's' &&
            word->text[stem_size - 1] != 't')
            return;
        memcpy(word->text + stem_size, rule->replacement, rule->replacement_size);
        word->size = stem_size + rule->replacement_size;
        return;
    }
}

static uint32_t stem_word(uint8_t *text, uint32_t size, bool is_fts3)
{
    struct word word = {text, size, is_fts3};

    remove_plural(&word);
    remove_ed_or_ing(&word);
    if (ENDS(&word, "y") && vowels(&word, word.size - 1)) text[word.size - 1] = 'i';
    apply_rules(&word, step2_rules, 1);
    apply_rules(&word, step3_rules, 1);
    apply_rules(&word, step4_rules, 2);
    if (ENDS(&word, "e")) {
        int m = measure(&word, word.size - 1);

        if (m > 1 || (m == 1 && !ends_in_short_syllable(&word, word.size - 1))) word.size--;
    }
    if (ENDS(&word, "ll") && measure(&word, word.size - 1) > 1) word.size--;
    return word.size;
}

uint32_t sdb__porter_stem(uint8_t *text, uint32_t size)
{
    return stem_word(text, size, false);
}

uint32_t sdb__porter_stem_fts3(uint8_t *text, uint32_t size)
{
    return stem_word(text, size, true);
}
