/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_fts5_parity.c: tokenizers, the query parser, highlights and snippets, compared with those of
 * the system's SQLite on random input. Without FTS5 in that library the test is skipped.
 */
#include <sqlite3.h>
#include "index/inverted/analysis/text_unicode.h"
#include "tests/models/text/analysis/analysis_fixture.h"

enum { COLUMNS = 3, ROWS = 40, ROW_WORDS = 7, INSTANCE_MAX = 4096, EXIT_SKIP = 77 };

#define PICK(array) (array)[random_below(COUNT_OF(array))]

static const char *const column_names[COLUMNS] = {"x", "y", "z"};
static uint64_t random_state;
static sqlite3 *db;
static fts5_api *fts5;

static unsigned random_below(size_t bound)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)((random_state >> 33) % bound);
}

static sqlite3_stmt *prepare(const char *sql)
{
    sqlite3_stmt *statement = NULL;

    ck_assert_msg(sqlite3_prepare_v2(db, sql, -1, &statement, NULL) == SQLITE_OK, "%s",
                  sqlite3_errmsg(db));
    return statement;
}

static void create_table(const char *options)
{
    char *sql = sqlite3_mprintf(
        "DROP TABLE IF EXISTS t; CREATE VIRTUAL TABLE t USING fts5(x, y, z, %s)", options);

    ck_assert_msg(sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK, "%s", sqlite3_errmsg(db));
    sqlite3_free(sql);
}

static void insert_row(struct buffer texts[COLUMNS])
{
    sqlite3_stmt *insert = prepare("INSERT INTO t VALUES (?, ?, ?)");

    for (int i = 0; i < COLUMNS; i++)
        sqlite3_bind_text(insert, i + 1, buffer_text(&texts[i]), -1, SQLITE_STATIC);
    ck_assert_int_eq(sqlite3_step(insert), SQLITE_DONE);
    sqlite3_finalize(insert);
}

/* ---- Tokenizers ---- */

struct tokenizer_pair {
    struct tokenizer *ours;
    fts5_tokenizer methods;
    Fts5Tokenizer *theirs;
    struct buffer our_tokens, their_tokens;
};

static const uint8_t *trigram_input; /* NULL for other tokenizers */

static int append_their_token(void *buffer, int flags, const char *text, int size, int start,
                              int end)
{
    /* FTS5 makes an empty token of a removed diacritic that stands alone; sdb makes none. */
    if (!size) return SQLITE_OK;
    /* SQLite 3.40 derives the end of a trigram from its folded size, so count the characters. */
    if (trigram_input) {
        uint32_t offset = (uint32_t)start;

        for (int i = 0; i < 3; i++) (void)unicode_decode(trigram_input, UINT32_MAX, &offset);
        end = (int)offset;
    }
    (void)append_token(buffer, &(struct text_token){(const uint8_t *)text, (uint32_t)size,
                                                    (uint32_t)start, (uint32_t)end, flags != 0,
                                                    false});
    return SQLITE_OK;
}

static void pair_open(struct tokenizer_pair *pair, const char **words, bool has_sqlite_unicode)
{
    const struct tokenizer_registry registry = {.has_sqlite_unicode = has_sqlite_unicode};
    void *context = NULL;
    int count = 0;

    *pair = (struct tokenizer_pair){0};
    while (words[count]) count++;
    ASSERT_OK(sdb__tokenizer_new(&sdb__mem_default, &registry, words, (size_t)count, &pair->ours));
    ck_assert_int_eq(fts5->xFindTokenizer(fts5, words[0], &context, &pair->methods), SQLITE_OK);
    ck_assert_int_eq(pair->methods.xCreate(context, words + 1, count - 1, &pair->theirs),
                     SQLITE_OK);
}

static void pair_compare(struct tokenizer_pair *pair, struct buffer *text)
{
    (void)buffer_text(text);
    trigram_input = pair->ours->pattern != TOKENIZER_PATTERN_NONE ? text->data : NULL;
    pair->our_tokens.size = pair->their_tokens.size = 0;
    ASSERT_OK(sdb__tokenizer_run(pair->ours, TOKENIZE_DOCUMENT, text->data, text->size,
                                 append_token, &pair->our_tokens));
    pair->methods.xTokenize(pair->theirs, &pair->their_tokens, FTS5_TOKENIZE_DOCUMENT,
                            buffer_text(text), (int)text->size, append_their_token);
    ck_assert_msg(!strcmp(buffer_text(&pair->our_tokens), buffer_text(&pair->their_tokens)),
                  "%s\nsdb:  %s\nFTS5: %s", text->data, pair->our_tokens.data,
                  pair->their_tokens.data);
}

static void pair_close(struct tokenizer_pair *pair)
{
    sdb__tokenizer_free(pair->ours);
    pair->methods.xDelete(pair->theirs);
    sdb__buffer_done(&sdb__mem_default, &pair->our_tokens);
    sdb__buffer_done(&sdb__mem_default, &pair->their_tokens);
}

/* Characters whose properties have not changed since Unicode 6.1, on which FTS5 is based. */
static uint32_t random_character(void)
{
    static const uint32_t ranges[][2] = {
        {1, 0x7f},        {' ', 'z'},         {'a', 'z'},
        {' ', ' '},       {0xa0, 0x1df},
#ifdef HAVE_UTF8PROC
        {0x1e2, 0x24f},   {0x300, 0x36f},     {0x386, 0x3ff},
        {0x400, 0x523},   {0x1e00, 0x1fff},   {0x2000, 0x2064},
        {0x3041, 0x30ff}, {0x10400, 0x1044f}, {0x1f601, 0x1f610},
#endif
    };
#ifdef HAVE_UTF8PROC
    const uint32_t *range = PICK(ranges);
#else
    const uint32_t *range = ranges[random_below(4)];
#endif

    return range[0] + random_below(range[1] - range[0] + 1);
}

START_TEST(tokenizers_split_and_fold_as_in_fts5)
{
    static const char *specs[][8] = {
        {"unicode61"},
        {"unicode61", "remove_diacritics", "0"},
        {"unicode61", "remove_diacritics", "2"},
        {"unicode61", "tokenchars", "-._ ", "separators", "xY7"},
        {"unicode61", "categories", "Lu Nd P* Sm Mn"},
        {"unicode61", "separators", "a", "categories", "Ll S* Z* Cc"},
        {"ascii"},
        {"ascii", "tokenchars", "-.\u00e9", "separators", "aB\u00fc"},
        {"trigram"},
        {"trigram", "case_sensitive", "1"},
        {"porter", "ascii"},
#ifdef HAVE_UTF8PROC
        {"unicode61", "tokenchars", "\u2013\u00ab\u0301", "separators", "\u00e9\u0436\u00c0"},
#endif
    };
    struct buffer text = {0};

    for (size_t s = 0; s < COUNT_OF(specs); s++) {
        struct tokenizer_pair pair;

        pair_open(&pair, specs[s], _i);
        for (unsigned round = suite_count(1000, 50000); round--;) {
            text.size = 0;
            for (unsigned n = random_below(24); n--;) {
                uint8_t bytes[4];

                append_bytes(&text, bytes, unicode_encode(bytes, random_character()));
            }
            pair_compare(&pair, &text);
        }
        pair_close(&pair);
    }
    sdb__buffer_done(&sdb__mem_default, &text);
}
END_TEST

/* Before 3.54, SQLite took the ideographs, Hangul and private characters for unassigned. */
static bool has_changed_in_fts5(uint32_t code)
{
    return (code > 0x3400 && code < 0x4db5) || (code > 0x4e00 && code < 0x9fcc) ||
           (code > 0xac00 && code < 0xd7a3) || (code > 0xe000 && code < 0xf8ff) ||
           (code > 0x20000 && code < 0x2b81d) || (code > 0xf0000 && code < 0xffffd);
}

/* Each category is in another subset of the five lists. Planes 3 to 13 are only sampled. */
START_TEST(every_character_has_the_properties_that_fts5_gives_it)
{
    static const char *options[][2] = {
        {"remove_diacritics", "0"}, {"remove_diacritics", "1"}, {"remove_diacritics", "2"},
        {"categories", "Lu Lt Lo Mc Nd No Pd Pe Pf Sm Sk Zs Zp Cf Co"},
        {"categories", "Ll Lt Mn Mc Nl No Ps Pe Po Sm So Zs Cc Cf"},
        {"categories", "Lm Lo Mn Mc Pc Pd Ps Pe Sc Sk So Zs Cs Co"},
        {"categories", "Me Nd Nl No Pc Pd Ps Pe Zl Zp Cc Cf Cs Co"},
        {"categories", "Pi Pf Po Sm Sc Sk So Zs Zl Zp Cc Cf Cs Co"}};
    struct buffer text = {0};

    for (size_t i = 0; i < COUNT_OF(options); i++) {
        struct tokenizer_pair pair;

        pair_open(&pair, (const char *[]){"unicode61", options[i][0], options[i][1], "separators",
                                          " ", NULL}, true);
        for (uint32_t code = 0x80; code <= 0x10ffff;
             code += code < 0x30000 || code >> 12 == 0xe0 ? 1 : 64) {
            uint8_t bytes[4];

            if (*options[i][0] == 'c' && has_changed_in_fts5(code)) continue;
            append_bytes(&text, bytes, unicode_encode(bytes, code));
            append_text(&text, " ");
            if (text.size < 200) continue;
            pair_compare(&pair, &text);
            text.size = 0;
        }
        pair_close(&pair);
    }
    sdb__buffer_done(&sdb__mem_default, &text);
}
END_TEST

START_TEST(malformed_text_has_the_tokens_of_fts5)
{
    static const char *const pieces[] = {"a", " ", "\xaa", "\xb5 ", "\xc3", "\xe9", "\xf0",
                                         "\xfb", "\xff", "\xc1\x81", "\xed\xa0\x80"};
    struct tokenizer_pair pair;
    struct buffer text = {0};

    pair_open(&pair, (const char *[]){"unicode61", NULL}, true);
    for (unsigned round = suite_count(5000, 500000); round--;) {
        text.size = 0;
        for (unsigned n = random_below(4); n--;) append_text(&text, PICK(pieces));
        pair_compare(&pair, &text);
    }
    pair_close(&pair);
    sdb__buffer_done(&sdb__mem_default, &text);
}
END_TEST

START_TEST(porter_gives_the_stems_of_fts5)
{
    /* clang-format off */
    static const char *const parts[] = {
        "a", "e", "i", "o", "u", "y", "y", "b", "t", "l", "s", "z", "w", "x", "tt", "ll", "ss",
        "hop", "relat", "sses", "ies", "eed", "ed", "ing", "at", "bl", "iz", "ational", "tional",
        "enci", "anci", "izer", "logi", "bli", "alli", "entli", "eli", "ousli", "ization", "ation",
        "ator", "alism", "iveness", "fulness", "ousness", "aliti", "iviti", "biliti", "icate",
        "ative", "alize", "iciti", "ical", "ful", "ness", "al", "ance", "ence", "er", "ic", "able",
        "ible", "ant", "ement", "ment", "ent", "ion", "ou", "ism", "ate", "iti", "ous", "ive",
        "ize", "1", "\u00e9", "abcdefghijklmnopqrstuvwxyzabcdefghijklmnopqrstuvwxyzabcdef"};
    /* clang-format on */
    struct tokenizer_pair pair;
    struct buffer text = {0};

    pair_open(&pair, (const char *[]){"porter", "ascii", NULL}, false);
    for (unsigned round = suite_count(100000, 5000000); round--;) {
        text.size = 0;
        for (unsigned n = 1 + random_below(5); n--;) append_text(&text, PICK(parts));
        pair_compare(&pair, &text);
    }
    pair_close(&pair);
    sdb__buffer_done(&sdb__mem_default, &text);
}
END_TEST

/* ---- Queries ---- */

static const char *const vocabulary[] = {"a", "b", "c", "ab", "x", "near"};
static const char *rows[ROWS][COLUMNS][ROW_WORDS];

static bool phrase_is_at(const struct text_phrase *phrase, const char *const *words, unsigned start)
{
    if (start + phrase->term_count > ROW_WORDS || (phrase->anchored && start)) return false;
    for (uint32_t i = 0; i < phrase->term_count; i++) {
        const struct text_term *term = &phrase->terms[i];
        const char *word = words[start + i];

        if (strncmp(word, (const char *)term->text, term->size) != 0) return false;
        if (term->kind == TEXT_TERM_EXACT && word[term->size]) return false;
    }
    return true;
}

/* Whether each phrase occurs at or before `last`, and ends close enough to it. */
static bool leaf_is_at(const struct text_node *leaf, const char *const *words, unsigned last)
{
    for (uint32_t i = 0; i < leaf->phrase_count; i++) {
        const struct text_phrase *phrase = leaf->phrases[i];
        bool found = false;

        for (unsigned start = 0; start <= last; start++)
            found |= start + phrase->term_count + leaf->near_distance >= last &&
                     phrase_is_at(phrase, words, start);
        if (!found) return false;
    }
    return true;
}

static bool row_matches(const struct text_node *node, unsigned row)
{
    uint32_t count = 0;

    if (node->kind == TEXT_NODE_NOT)
        return row_matches(node->children[0], row) && !row_matches(node->children[1], row);
    for (uint32_t i = 0; i < node->child_count; i++) count += row_matches(node->children[i], row);
    for (unsigned i = 0; node->kind == TEXT_NODE_MATCH && i < COLUMNS * ROW_WORDS; i++)
        count += text_node_has_column(node, i / ROW_WORDS) &&
                 leaf_is_at(node, rows[row][i / ROW_WORDS], i % ROW_WORDS);
    return node->kind == TEXT_NODE_AND ? count == node->child_count : count > 0;
}

/* What FTS5 knows about the current row. */
static struct {
    int phrase_count, phrase_sizes[INSTANCE_MAX];
    int instance_count;
    struct text_instance instances[INSTANCE_MAX];
} captured;

/* The auxiliary SQL function capture(t). */
static void capture(const Fts5ExtensionApi *api, Fts5Context *row, sqlite3_context *context,
                    int argc, sqlite3_value **argv)
{
    (void)context, (void)argc, (void)argv;
    captured.phrase_count = api->xPhraseCount(row);
    api->xInstCount(row, &captured.instance_count);
    ck_assert(captured.phrase_count <= INSTANCE_MAX && captured.instance_count <= INSTANCE_MAX);
    for (int i = 0; i < captured.phrase_count; i++)
        captured.phrase_sizes[i] = api->xPhraseSize(row, i);
    for (int i = 0; i < captured.instance_count; i++) {
        int phrase = 0, column = 0, position = 0;

        api->xInst(row, i, &phrase, &column, &position);
        captured.instances[i] =
            (struct text_instance){(uint32_t)phrase, (uint32_t)column, (uint32_t)position};
    }
}

/*
 * Appends a valid query. No single filter excludes every column, since SQLite 3.40 then evaluates
 * an enclosing NOT wrongly.
 */
static void append_query(struct buffer *out, unsigned depth)
{
    static const char *const filters[] = {"", "", "", "", "x:", "{y Z} : ", "-y:", "-{x y}:"};
    static const char *const phrases[] = {"a",         "b",       "c",         "ab",
                                          "a*",        "\"a b\"", "b + c",     "\"\"",
                                          "\"b a\" *", "x",       "a* + \"\"", "a + \".\"*"};
    static const char *const operators[] = {" AND ", " OR ", " NOT ", " OR "};

    if (depth && random_below(3)) {
        bool parentheses = random_below(2);

        if (parentheses) append_text(out, PICK(filters));
        if (parentheses) append_text(out, "(");
        append_query(out, depth - 1);
        append_text(out, PICK(operators));
        append_query(out, depth - 1);
        if (parentheses) append_text(out, ")");
        return;
    }
    do {
        unsigned form = random_below(8);

        append_text(out, PICK(filters));
        append_text(out, form == 0 ? "NEAR(" : form == 1 ? "^" : "");
        for (unsigned n = form ? 1 : 1 + random_below(3); n--;) {
            append_text(out, PICK(phrases));
            append_text(out, " ");
        }
        if (form == 0) append_text(out, random_below(2) ? ") " : ", 1) ");
    } while (!random_below(3));
}

/* Inserts symbols at random offsets, which usually makes the query invalid. */
static void damage_query(struct buffer *query)
{
    static const char *const symbols[] = {"(", ")", "{", "}",     ":",     ",",     "+",
                                          "*", "-", "^", "\"",    " AND ", " NOT ", " q ",
                                          "~", ".", " ", "NEAR(", "7",     "\t"};

    for (unsigned n = 1 + random_below(2); n--;) {
        const char *symbol = PICK(symbols);
        size_t offset = random_below(query->size + 1), size = strlen(symbol);

        append_text(query, symbol);
        memmove(query->data + offset + size, query->data + offset, query->size - size - offset);
        for (size_t i = 0; i < size; i++) query->data[offset + i] = (uint8_t)symbol[i];
    }
    if (!random_below(8)) query->size = random_below(query->size);
}

static void fill_rows(void)
{
    struct buffer texts[COLUMNS] = {{0}};

    for (unsigned row = 0; row < ROWS; row++) {
        for (unsigned column = 0; column < COLUMNS; column++) {
            texts[column].size = 0;
            for (unsigned i = 0; i < ROW_WORDS; i++) {
                rows[row][column][i] = vocabulary[(row + random_below(2 + row % 3)) % 6];
                append_text(&texts[column], rows[row][column][i]);
                append_text(&texts[column], " ");
            }
        }
        insert_row(texts);
    }
    for (unsigned i = 0; i < COLUMNS; i++) sdb__buffer_done(&sdb__mem_default, &texts[i]);
}

static void assert_same_tree(const struct text_query *query, struct text_query_options options,
                             const char *text)
{
    struct buffer plain = {0}, extended = {0};
    struct text_query *other = NULL;

    options.syntax = TEXT_SYNTAX_EXTENDED;
    ASSERT_OK(sdb__text_query_parse(&options, text, strlen(text), &other, NULL));
    ASSERT_OK(sdb__text_query_format(query, NULL, &sdb__mem_default, &plain));
    ASSERT_OK(sdb__text_query_format(other, NULL, &sdb__mem_default, &extended));
    ck_assert_str_eq(buffer_text(&plain), buffer_text(&extended));
    sdb__text_query_free(other);
    sdb__buffer_done(&sdb__mem_default, &plain);
    sdb__buffer_done(&sdb__mem_default, &extended);
}

/* Returns whether the query was valid. */
static bool compare_query(const struct text_query_options *options, sqlite3_stmt *select,
                          const char *text)
{
    struct text_query *query = NULL;
    uint64_t theirs = 0, ours = 0;
    size_t offset;
    sdb_status status = sdb__text_query_parse(options, text, strlen(text), &query, &offset);
    int code;

    sqlite3_reset(select);
    sqlite3_bind_text(select, 1, text, -1, SQLITE_TRANSIENT);
    while ((code = sqlite3_step(select)) == SQLITE_ROW)
        theirs |= (uint64_t)1 << (sqlite3_column_int(select, 0) - 1);
    if (status != SDB_OK || code != SQLITE_DONE) {
        ck_assert_msg(status != SDB_OK && !strcmp(sdb_errmsg(), sqlite3_errmsg(db)),
                      "%s\nsdb:  %s\nFTS5: %s", text, status ? sdb_errmsg() : "",
                      sqlite3_errmsg(db));
        return false;
    }
    for (unsigned row = 0; row < ROWS; row++)
        ours |= (uint64_t)row_matches(query->root, row) << row;
    ck_assert_msg(ours == theirs, "%s: rows %#llx, FTS5 has %#llx", text, (unsigned long long)ours,
                  (unsigned long long)theirs);
    if (theirs) ck_assert_msg((int)query->phrase_count == captured.phrase_count, "%s", text);
    for (uint32_t i = 0; theirs && i < query->phrase_count; i++)
        ck_assert_msg((int)query->phrases[i]->term_count == captured.phrase_sizes[i], "%s", text);
    assert_same_tree(query, *options, text);
    sdb__text_query_free(query);
    return true;
}

START_TEST(queries_find_the_same_rows_or_fail_with_the_same_message)
{
    static const char *const details[] = {"detail=full", "detail=column", "detail=none"};
    struct text_query_options options = {
        &sdb__mem_default, new_tokenizer(NULL),        column_names,
        COLUMNS,           (enum text_query_detail)_i, TEXT_SYNTAX_FTS5};
    unsigned rounds = suite_counts(1200, 4000, 60000), valid = 0;
    struct buffer text = {0};
    sqlite3_stmt *select;

    create_table(details[_i]);
    fill_rows();
    select = prepare("SELECT rowid, capture(t) FROM t WHERE t MATCH ?");
    for (unsigned round = 0; round < rounds; round++) {
        text.size = 0;
        append_query(&text, random_below(4));
        if (round % 2) damage_query(&text);
        /* FTS5 takes a leading star for a special query before it parses. */
        if (buffer_text(&text)[0] != '*')
            valid += compare_query(&options, select, buffer_text(&text));
    }
    ck_assert(valid > rounds / 40 && valid < rounds * 9 / 10);
    sqlite3_finalize(select);
    sdb__tokenizer_free(options.tokenizer);
    sdb__buffer_done(&sdb__mem_default, &text);
}
END_TEST

/* ---- Highlights and snippets ---- */

static void fill_prose(void)
{
    static const char *const words[] = {"a",     "B",    "c",    "ab",  "Word",
                                        "other", "more", "text", "fill"};
    static const char *const gaps[] = {" ",  " ",    " ", " ",   " ", ", ",
                                       ". ", ":\n ", ".", " . ", "-"};
    struct buffer texts[COLUMNS] = {{0}};

    for (unsigned row = 0; row < ROWS; row++) {
        for (unsigned column = 0; column < COLUMNS; column++) {
            texts[column].size = 0;
            if (!random_below(4)) append_text(&texts[column], PICK(gaps));
            for (unsigned n = random_below(2 + row); n--;) {
                append_text(&texts[column], PICK(words));
                if (n || random_below(2)) append_text(&texts[column], PICK(gaps));
            }
        }
        insert_row(texts);
    }
    for (unsigned i = 0; i < COLUMNS; i++) sdb__buffer_done(&sdb__mem_default, &texts[i]);
}

static void compare_row(struct text_highlight *highlight, sqlite3_stmt *select, const char *query,
                        int column, int max_tokens)
{
    uint32_t highlighted = column < 0 ? 0 : (uint32_t)column;
    struct buffer out = {0};
    sdb_slice texts[COLUMNS];

    for (int i = 0; i < COLUMNS; i++) {
        texts[i].data = sqlite3_column_text(select, i);
        texts[i].size = (size_t)sqlite3_column_bytes(select, i);
    }
    highlight->instance_count = (size_t)captured.instance_count;
    for (int i = 0; i < 2; i++) {
        const char *theirs = (const char *)sqlite3_column_text(select, COLUMNS + i);

        out.size = 0;
        if (i == 0)
            ASSERT_OK(sdb__text_highlight(highlight, highlighted, texts[highlighted], &out));
        else
            ASSERT_OK(sdb__text_snippet(highlight, column, texts, "~", max_tokens, &out, NULL));
        ck_assert_msg(!strcmp(buffer_text(&out), theirs ? theirs : ""),
                      "%s, %d tokens\nsdb:  %s\nFTS5: %s", query, max_tokens, out.data, theirs);
    }
    sdb__buffer_done(&sdb__mem_default, &out);
}

START_TEST(highlights_and_snippets_are_those_of_fts5)
{
    struct text_query_options options = {&sdb__mem_default,      new_tokenizer(NULL),
                                         column_names,           COLUMNS,
                                         TEXT_QUERY_DETAIL_FULL, TEXT_SYNTAX_FTS5};
    struct text_highlight highlight = {
        &sdb__mem_default, options.tokenizer, NULL, captured.instances, 0, "[", "]", false, NULL};
    unsigned rounds = suite_count(500, 10000), compared = 0;
    struct buffer text = {0};
    sqlite3_stmt *select;

    create_table("detail=full");
    fill_prose();
    select = prepare("SELECT x, y, z, highlight(t, max(?2, 0), '[', ']'),"
                     " snippet(t, ?2, '[', ']', '~', ?3), capture(t) FROM t WHERE t MATCH ?1");
    for (unsigned round = 0; round < rounds; round++) {
        /* Older versions of FTS5 mishandle a snippet of one token at the start of a column. */
        int column = (int)random_below(COLUMNS + 2) - 2, max_tokens = 2 + (int)random_below(12);
        struct text_query *query = NULL;

        text.size = 0;
        append_query(&text, random_below(3));
        /* For a NEAR below an OR or NOT, SQLite 3.40 can report the instances of another row. */
        if (strstr(buffer_text(&text), "NEAR") &&
            (strstr(buffer_text(&text), " OR ") || strstr(buffer_text(&text), " NOT ")))
            continue;
        ASSERT_OK(sdb__text_query_parse(&options, buffer_text(&text), text.size, &query, NULL));
        highlight.query = query;
        sqlite3_bind_text(select, 1, buffer_text(&text), -1, SQLITE_TRANSIENT);
        sqlite3_bind_int(select, 2, column);
        sqlite3_bind_int(select, 3, max_tokens);
        for (; sqlite3_step(select) == SQLITE_ROW; compared++)
            compare_row(&highlight, select, buffer_text(&text), column, max_tokens);
        ck_assert_msg(sqlite3_reset(select) == SQLITE_OK, "%s: %s", text.data, sqlite3_errmsg(db));
        sdb__text_query_free(query);
    }
    ck_assert_uint_gt(compared, rounds);
    sqlite3_finalize(select);
    sdb__tokenizer_free(options.tokenizer);
    sdb__buffer_done(&sdb__mem_default, &text);
}
END_TEST

static void open_sqlite(void)
{
    sqlite3_stmt *statement;

    ck_assert_int_eq(sqlite3_open(":memory:", &db), SQLITE_OK);
    statement = prepare("SELECT fts5(?)");
    sqlite3_bind_pointer(statement, 1, &fts5, "fts5_api_ptr", NULL);
    sqlite3_step(statement);
    sqlite3_finalize(statement);
    ck_assert_int_eq(fts5->xCreateFunction(fts5, "capture", NULL, capture, NULL), SQLITE_OK);
}

static void close_sqlite(void)
{
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}

int main(void)
{
    Suite *suite;
    TCase *cases;

    if (!sqlite3_compileoption_used("ENABLE_FTS5")) return EXIT_SKIP;
    random_state = suite_seed("test_fts5_parity", 1);
    suite = suite_create("fts5_parity");
    cases = tcase_create("parity");
    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_sqlite, close_sqlite);
    tcase_add_loop_test(cases, tokenizers_split_and_fold_as_in_fts5, 0, 2);
    tcase_add_test(cases, every_character_has_the_properties_that_fts5_gives_it);
    tcase_add_test(cases, malformed_text_has_the_tokens_of_fts5);
    tcase_add_test(cases, porter_gives_the_stems_of_fts5);
    tcase_add_loop_test(cases, queries_find_the_same_rows_or_fail_with_the_same_message, 0, 3);
    tcase_add_test(cases, highlights_and_snippets_are_those_of_fts5);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
