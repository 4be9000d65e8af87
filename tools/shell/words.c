/* SPDX-License-Identifier: Apache-2.0 */
/*
 * words.c
 *
 * Idea: a word's first byte says how it is written; quotes inside a bare word are nothing special,
 *   so that
 * JSON without spaces needs none.
 * Invariants: I1 each word is followed by a NUL in `text`. I2 what encode_shown quotes, words_split
 *   reads back as the same bytes.
 * Costs: one pass over the line, also if it comes in many pieces.
 * Not here: what the words mean.
 */
#include "tools/shell/words.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "tools/common/encode.h"

/* Where the splitting is. */
struct place {
    const char *p, *end;
    struct words *words;
};

static enum words_answer wrong(struct place *place, const char *problem)
{
    place->words->problem = problem;
    return WORDS_WRONG;
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* The size of a backslash that ends its line, with the LF or CR LF; 0 if there is none. */
static ptrdiff_t join_size(const struct place *place)
{
    ptrdiff_t left = place->end - place->p;

    if (*place->p != '\\') return 0;
    if (left == 1) return 1;
    if (place->p[1] == '\n') return 2;
    return left > 2 && place->p[1] == '\r' && place->p[2] == '\n' ? 3 : 0;
}

static bool is_join(const struct place *place)
{
    return join_size(place) > 0;
}

/* Passes over white space and joined line ends. WORDS_UNFINISHED if the line ends with a join. */
static enum words_answer skip_space(struct place *place)
{
    while (place->p < place->end) {
        if (is_join(place)) {
            if (place->end - place->p <= join_size(place)) return WORDS_UNFINISHED;
            place->p += join_size(place);
        } else if (is_space(*place->p)) {
            place->p++;
        } else {
            break;
        }
    }
    return WORDS_WHOLE;
}

static enum words_answer take_bare(struct place *place)
{
    while (place->p < place->end && !is_space(*place->p) && !is_join(place))
        bytebuf_add_byte(&place->words->text, *place->p++);
    return WORDS_WHOLE;
}

static enum words_answer take_single(struct place *place)
{
    for (; place->p < place->end; place->p++) {
        if (*place->p == '\'') {
            if (place->p + 1 == place->end || place->p[1] != '\'') {
                place->p++;
                return WORDS_WHOLE;
            }
            place->p++;
        }
        bytebuf_add_byte(&place->words->text, *place->p);
    }
    return WORDS_UNFINISHED;
}

/* Takes the escape at p. */
static enum words_answer take_escape(struct place *place)
{
    static const char names[] = "ntr0\\\"", bytes[] = "\n\t\r\0\\\"";
    struct bytebuf *text = &place->words->text;
    const char *found;
    int high, low;

    if (place->end - place->p < 2) return WORDS_UNFINISHED;
    if (is_join(place)) {
        place->p += join_size(place);
        return WORDS_WHOLE;
    }
    found = place->p[1] ? strchr(names, place->p[1]) : NULL;
    if (found) {
        bytebuf_add_byte(text, bytes[found - names]);
        place->p += 2;
        return WORDS_WHOLE;
    }
    if (place->p[1] != 'x')
        return wrong(place,
                     "invalid escape in double quotes; a backslash must be followed by n, t, r, 0, "
                     "\\, \" or xNN");
    high = place->end - place->p >= 4 ? ascii_hex_value(place->p[2]) : -1;
    low = place->end - place->p >= 4 ? ascii_hex_value(place->p[3]) : -1;
    if (high < 0 || low < 0) return wrong(place, "\\x requires two hex digits");
    bytebuf_add_byte(text, (char)(high << 4 | low));
    place->p += 4;
    return WORDS_WHOLE;
}

static enum words_answer take_double(struct place *place)
{
    while (place->p < place->end) {
        enum words_answer answer;

        if (*place->p == '"') {
            place->p++;
            return WORDS_WHOLE;
        }
        if (*place->p != '\\') {
            bytebuf_add_byte(&place->words->text, *place->p++);
            continue;
        }
        answer = take_escape(place);
        if (answer != WORDS_WHOLE) return answer;
    }
    return WORDS_UNFINISHED;
}

static enum words_answer take_hex(struct place *place)
{
    const char *from = place->p + 2;
    const char *close = memchr(from, '\'', (size_t)(place->end - from));

    if (!close && !memchr(from, '\n', (size_t)(place->end - from))) return WORDS_UNFINISHED;
    if (!close || !encode_from_hex(&place->words->text, from, (size_t)(close - from)))
        return wrong(place, "x'…' requires two hex digits per byte");
    place->p = close + 1;
    return WORDS_WHOLE;
}

/* Takes the rest of the word at p, whatever its kind. */
static enum words_answer take_rest(struct place *place, bool *out_quoted)
{
    bool is_hex = !place->words->open && place->end - place->p > 1 && place->p[1] == '\'' &&
                  (*place->p == 'x' || *place->p == 'X');

    *out_quoted = is_hex || place->words->open;
    if (place->words->open == '\'') return take_single(place);
    if (place->words->open == '"') return take_double(place);
    return is_hex ? take_hex(place) : take_bare(place);
}

/* Takes the word at p, or what is left of one that the line before has begun. */
static enum words_answer take_word(struct place *place)
{
    struct words *words = place->words;
    enum words_answer answer;
    bool quoted;

    if (!words->open) {
        if (words->count == WORDS_MAX)
            return wrong(place, "too many arguments: the limit is 256 words");
        words->from[words->count] = words->text.size;
        if (*place->p == '\'' || *place->p == '"') words->open = *place->p++;
    }
    answer = take_rest(place, &quoted);
    if (answer != WORDS_WHOLE) return answer;
    words->open = 0;
    if (quoted && place->p < place->end && !is_space(*place->p) && !is_join(place))
        return wrong(place, "unexpected text after a closing quote");
    words->list[words->count].size = words->text.size - words->from[words->count];
    words->list[words->count].quoted = quoted;
    words->count++;
    bytebuf_add_byte(&words->text, '\0');
    return WORDS_WHOLE;
}

/* Takes words to the end of the line. */
static enum words_answer take_words(struct place *place)
{
    struct words *words = place->words;

    for (;;) {
        enum words_answer answer = words->open ? WORDS_WHOLE : skip_space(place);

        if (answer != WORDS_WHOLE) return answer;
        if (place->p == place->end) return words->open ? WORDS_UNFINISHED : WORDS_WHOLE;
        if (words->count == 0 && !words->open && *place->p == '#') {
            const char *newline = memchr(place->p, '\n', (size_t)(place->end - place->p));

            place->p = newline ? newline : place->end;
            continue;
        }
        answer = take_word(place);
        if (answer != WORDS_WHOLE) return answer;
    }
}

enum words_answer words_split(struct words *words, const char *line, size_t size)
{
    struct place place = {line + words->read, line + size, words};
    enum words_answer answer;

    if (!words->read) {
        bytebuf_clear(&words->text);
        words->count = 0;
    }
    answer = take_words(&place);
    if (answer == WORDS_UNFINISHED) {
        words->read = (size_t)(place.p - line);
        return answer;
    }
    words_forget(words);
    if (answer == WORDS_WRONG) return answer;
    if (words->text.failed) return wrong(&place, "the command is too long");
    for (size_t i = 0; i < words->count; i++)
        words->list[i].text = words->text.data + words->from[i];
    return WORDS_WHOLE;
}

void words_forget(struct words *words)
{
    words->read = 0;
    words->open = 0;
}

void words_done(struct words *words)
{
    bytebuf_done(&words->text);
}
