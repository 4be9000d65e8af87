/* SPDX-License-Identifier: Apache-2.0 */
/* search_model.c: random documents and queries, and the brute-force evaluator. */
#include "tests/models/text/search/search_model.h"
#include <math.h>
#include <string.h>
#include "tests/index/kv/kv_fixture.h"

enum { PHRASE_TERMS = 4, LETTERS = 4, COMMITS = 7 };

static const char *const column_names[MODEL_COLUMNS] = {"x", "y", "z"};

uint32_t model_random(struct search_model *model, uint32_t bound)
{
    uint64_t x = model->random += UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return (uint32_t)((x ^ x >> 31) % bound);
}

/* A few words are in most documents, and most words are rare. */
static uint8_t random_word(struct search_model *model)
{
    return (uint8_t)(pow(MODEL_WORDS + 1, model_random(model, 10000) / 10000.0) - 1);
}

/* ---- documents ---------------------------------------------------------------------------- */

static void append(char *text, const char *more)
{
    size_t used = strlen(text), size = strlen(more) + 1;

    if (used + size > MODEL_TEXT) ck_abort_msg("the text is too long");
    memcpy(text + used, more, size);
}

void model_column_text(const struct search_model *model, const struct model_document *document,
                       int column, char out[MODEL_TEXT])
{
    out[0] = 0;
    for (int i = 0; i < document->sizes[column]; i++) {
        append(out, model->words[document->words[column][i]]);
        append(out, " ");
    }
}

static void write_document(struct search_model *model, sdb_txn *txn, size_t index)
{
    struct model_document *document = &model->documents[index];
    const struct model_document *other = document - model_random(model, (uint32_t)index + 1);
    char texts[MODEL_COLUMNS][MODEL_TEXT];
    sdb_slice columns[MODEL_COLUMNS];
    bool is_copy = model_random(model, 4) == 0; /* copies make ties */

    for (int column = 0; column < MODEL_COLUMNS; column++) {
        uint32_t longest = model_random(model, 8) ? 8 : MODEL_COLUMN_WORDS;

        document->sizes[column] =
            is_copy ? other->sizes[column] : (uint8_t)model_random(model, longest + 1);
        for (int i = 0; i < document->sizes[column]; i++)
            document->words[column][i] = is_copy ? other->words[column][i] : random_word(model);
        model_column_text(model, document, column, texts[column]);
        columns[column] = kv_slice(texts[column]);
    }
    document->live = true;
    MUST(sdb_text_replace(txn, model->text, document->rowid, columns, MODEL_COLUMNS));
}

static void fill(struct search_model *model)
{
    for (uint32_t commit = 0; commit < COMMITS; commit++) {
        sdb_txn *txn = kv_begin(model->db, SDB_TXN_WRITE);

        for (size_t i = 0; i < model->document_count; i++) {
            if (model_random(model, 100) >= (commit == 0 ? 80 : commit == 1 ? 20 : 2)) continue;
            if (model->documents[i].live && model_random(model, 2)) {
                MUST(sdb_text_delete(txn, model->text, model->documents[i].rowid));
                model->documents[i].live = false;
            } else {
                write_document(model, txn, i);
            }
        }
        OK(sdb_txn_commit(txn));
    }
}

void model_open(struct search_model *model, uint64_t seed, size_t document_count)
{
    sdb_text_options index = {sizeof index, column_names, MODEL_COLUMNS, "ascii", 0};
    sdb_options options = SDB_OPTIONS_INIT;

    *model = (struct search_model){.random = seed, .document_count = document_count};
    for (int i = 0; i < MODEL_WORDS; i++) /* distinct, with many shared prefixes and suffixes */
        for (int n = i * 7 % 601 + 1, at = 0; n; n = (n - 1) / LETTERS)
            model->words[i][at++] = (char)('a' + (n - 1) % LETTERS);
    model->documents = calloc(document_count, sizeof *model->documents);
    ck_assert_ptr_nonnull(model->documents);
    for (size_t i = 0; i < document_count; i++)
        model->documents[i].rowid = 3 * (int64_t)i - 50 + model_random(model, 3);
    model->documents[0].rowid = INT64_MIN;
    model->documents[document_count - 1].rowid = INT64_MAX;
    options.flags = SDB_OPEN_NO_THREADS;
    OK(sdb_open(":memory:", &options, &model->db));
    OK(sdb_text_create(model->db, "t", &index, &model->text));
    fill(model);
}

void model_close(struct search_model *model)
{
    sdb_text_close(model->text);
    OK(sdb_close(model->db));
    free(model->documents);
}

/* ---- queries ------------------------------------------------------------------------------ */

static void append_phrase(struct search_model *model, bool extended, char *out)
{
    uint32_t terms = model_random(model, 4) ? 1 : 2 + model_random(model, 5) / 4;

    for (uint32_t i = 0; i < terms; i++) {
        uint32_t kind = model_random(model, extended ? 16 : 13);

        if (i) append(out, " + ");
        if (kind == 13 && i == 0) append(out, "*");
        append(out, model_random(model, 40) ? model->words[random_word(model)] : "abe");
        append(out, kind < 2 ? "*" : kind == 14 ? "~1" : kind == 15 ? "~2" : "");
    }
}

static void append_leaf(struct search_model *model, bool extended, char *out)
{
    static const char *const filters[] = {"x: ", "z: ", "{x y}: ", "- y: "};
    static const char *const distances[] = {", 0)", ", 1)", ", 3)", ")"};
    uint32_t kind = model_random(model, 16);

    if (model_random(model, 6) == 0) append(out, filters[model_random(model, 4)]);
    if (kind > 1) {
        if (kind == 2) append(out, "^");
        append_phrase(model, extended && kind != 2, out);
        return;
    }
    append(out, "NEAR(");
    for (uint32_t i = 2 + model_random(model, 2); i > 0; i--) {
        append_phrase(model, false, out);
        append(out, " ");
    }
    append(out, distances[model_random(model, 4)]);
}

static void append_node(struct search_model *model, bool extended, uint32_t depth, char *out)
{
    static const char *const operators[] = {" OR ", " OR ", " OR ", " AND ", " AND ", " NOT "};
    uint32_t choice = model_random(model, 6);
    uint32_t count = choice < 3 ? 2 + model_random(model, depth == 1 ? 4 : 2) : 2;

    if (depth == 0) {
        append_leaf(model, extended, out);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        append(out, i ? operators[choice] : "");
        append(out, "(");
        append_node(model, extended, model_random(model, depth), out);
        append(out, ")");
    }
}

void model_query_text(struct search_model *model, bool extended, char out[MODEL_TEXT])
{
    out[0] = 0;
    append_node(model, extended, model_random(model, 4), out);
}

struct text_query *model_parse(struct search_model *model, const char *text)
{
    struct text_query_options options = {.allocator = &sdb__mem_default,
                                         .column_names = column_names,
                                         .column_count = MODEL_COLUMNS,
                                         .syntax = TEXT_SYNTAX_EXTENDED};
    struct text_query *query = NULL;

    MUST(sdb__text_api_borrow_tokenizer(model->text, &options.tokenizer));
    if (sdb__text_query_parse(&options, text, strlen(text), &query, NULL) != SDB_OK)
        ck_abort_msg("%s: %s", text, sdb_errmsg());
    sdb__text_api_return_tokenizer(model->text, options.tokenizer);
    return query;
}

struct text_ranking model_ranking(struct search_model *model, double *weights)
{
    static const double choices[] = {0, 0.1, 1, 1, 2.5, 10};
    struct text_ranking ranking = {(enum text_formula)model_random(model, 3), weights, 0};

    if (model_random(model, 3) == 0) ranking.weight_count = 1 + model_random(model, MODEL_COLUMNS);
    for (size_t i = 0; i < MODEL_COLUMNS; i++)
        weights[i] = i < ranking.weight_count ? choices[model_random(model, 6)] : 1;
    return ranking;
}

/* ---- evaluation --------------------------------------------------------------------------- */

struct evaluation {
    const struct text_query *query;
    bool accepts[MODEL_PHRASES][PHRASE_TERMS][MODEL_WORDS];
    uint64_t starts[MODEL_PHRASES][MODEL_COLUMNS]; /* a bit for each position in the document */
};

static size_t edit_distance(const char *a, const char *b)
{
    size_t row[16], size = strlen(b);

    for (size_t k = 0; k <= size; k++) row[k] = k;
    for (; *a; a++) {
        size_t diagonal = row[0]++;

        for (size_t k = 1; k <= size; k++) {
            size_t best = diagonal + (*a != b[k - 1]);

            diagonal = row[k];
            if (row[k] + 1 < best) best = row[k] + 1;
            row[k] = row[k - 1] + 1 < best ? row[k - 1] + 1 : best;
        }
    }
    return row[size];
}

static bool accepts(const struct text_term *term, const char *word)
{
    char wanted[16] = "";
    size_t size = strlen(word);

    memcpy(wanted, term->text, term->size);
    switch (term->kind) {
    case TEXT_TERM_PREFIX: return strncmp(word, wanted, term->size) == 0;
    case TEXT_TERM_SUFFIX: return size >= term->size && !strcmp(word + size - term->size, wanted);
    case TEXT_TERM_FUZZY: return edit_distance(word, wanted) <= term->max_edits;
    default: return strcmp(word, wanted) == 0;
    }
}

/* Fills `starts` for each phrase alone. */
static void find_phrases(struct evaluation *run, const struct model_document *document)
{
    for (uint32_t p = 0; p < run->query->phrase_count; p++) {
        const struct text_phrase *phrase = run->query->phrases[p];

        for (uint32_t column = 0; column < MODEL_COLUMNS; column++) {
            run->starts[p][column] = 0;
            if (!text_node_has_column(phrase->node, column)) continue;
            for (uint32_t at = 0; at + phrase->term_count <= document->sizes[column]; at++) {
                const uint8_t *words = &document->words[column][at];
                uint32_t i = 0;

                while (i < phrase->term_count && run->accepts[p][i][words[i]]) i++;
                if (i == phrase->term_count && !(at && phrase->anchored))
                    run->starts[p][column] |= UINT64_C(1) << at;
            }
        }
    }
}

/* The starts of a phrase that end at most the leaf's distance before `last`, and not after it. */
static uint64_t starts_near(const struct evaluation *run, const struct text_phrase *phrase,
                            int column, uint32_t last)
{
    uint32_t reach = phrase->term_count + phrase->node->near_distance;
    uint64_t window = (UINT64_C(2) << last) - (UINT64_C(1) << (last > reach ? last - reach : 0));

    return run->starts[phrase->number][column] & window;
}

static bool match_leaf(struct evaluation *run, const struct text_node *leaf)
{
    bool found = false;

    for (int column = 0; column < MODEL_COLUMNS; column++) {
        uint64_t kept[PHRASE_TERMS] = {0};

        for (uint32_t last = 0; leaf->phrase_count > 1 && last < MODEL_COLUMN_WORDS; last++) {
            uint32_t i = 0;

            while (i < leaf->phrase_count && starts_near(run, leaf->phrases[i], column, last)) i++;
            for (uint32_t k = 0; i == leaf->phrase_count && k < i; k++)
                kept[k] |= starts_near(run, leaf->phrases[k], column, last);
        }
        for (uint32_t i = 0; leaf->phrase_count > 1 && i < leaf->phrase_count; i++)
            run->starts[leaf->phrases[i]->number][column] = kept[i];
        found |= run->starts[leaf->phrases[0]->number][column] != 0;
    }
    return found;
}

static void forget(struct evaluation *run, const struct text_node *node)
{
    for (uint32_t i = 0; i < node->child_count; i++) forget(run, node->children[i]);
    for (uint32_t i = 0; i < node->phrase_count; i++)
        memset(run->starts[node->phrases[i]->number], 0, sizeof *run->starts);
}

/* Leaves in `starts` only the instances that take part in the match. */
static bool match(struct evaluation *run, const struct text_node *node)
{
    bool found = node->kind == TEXT_NODE_MATCH && match_leaf(run, node);

    for (uint32_t i = 0; i < node->child_count; i++) {
        bool child = match(run, node->children[i]);

        if (i == 0) found = child;
        else if (node->kind == TEXT_NODE_OR) found = found || child;
        else found = found && child == (node->kind == TEXT_NODE_AND);
    }
    if (!found) forget(run, node);
    return found;
}

static double term_documents(const struct search_model *model, const bool *accepted)
{
    double count = 0;

    for (size_t i = 0; i < model->document_count; i++) {
        const struct model_document *document = &model->documents[i];
        bool found = false;

        for (int column = 0; document->live && column < MODEL_COLUMNS; column++)
            for (int at = 0; at < document->sizes[column]; at++)
                found |= accepted[document->words[column][at]];
        count += found;
    }
    return count;
}

static double idf(const struct search_model *model, const struct evaluation *run,
                  enum text_formula formula, uint32_t phrase, double total, double hits)
{
    double sum = 0;

    if (formula == TEXT_FORMULA_FTS5)
        return total > 2 * hits ? log((total - hits + 0.5) / (hits + 0.5)) : 1e-6;
    for (uint32_t i = 0; i < run->query->phrases[phrase]->term_count; i++) {
        hits = term_documents(model, run->accepts[phrase][i]);
        sum += formula == TEXT_FORMULA_BM25 ? log(1 + (total - hits + 0.5) / (hits + 0.5))
                                            : 1 + log((total + 1) / (hits + 1));
    }
    return sum;
}

uint64_t model_digest(uint64_t digest, uint32_t phrase, uint32_t column, uint32_t position)
{
    return (digest + 1 + (phrase << 16 | column << 8 | position)) * UINT64_C(0x100000001b3);
}

static struct model_match describe(const struct evaluation *run,
                                   const struct model_document *document,
                                   const struct text_ranking *ranking, const double *idfs,
                                   double average)
{
    struct model_match found = {document->rowid, 0, 0};
    double freqs[MODEL_PHRASES] = {0}, length = 0;

    for (uint32_t column = 0; column < MODEL_COLUMNS; column++) {
        length += document->sizes[column];
        for (uint32_t at = 0; at < document->sizes[column]; at++)
            for (uint32_t p = 0; p < run->query->phrase_count; p++) {
                if (!(run->starts[p][column] >> at & 1)) continue;
                found.digest = model_digest(found.digest, p, column, at);
                freqs[p] += column < ranking->weight_count ? ranking->weights[column] : 1;
            }
    }
    for (uint32_t p = 0; p < run->query->phrase_count; p++)
        found.score += idfs[p] * (ranking->formula == TEXT_FORMULA_TFIDF
                                      ? sqrt(freqs[p] / length)
                                      : 2.2 * freqs[p] / (freqs[p] + 0.3 + 0.9 * length / average));
    return found;
}

size_t model_evaluate(const struct search_model *model, const struct text_query *query,
                      const struct text_ranking *ranking, struct model_match *out_matches,
                      uint64_t out_phrase_documents[MODEL_PHRASES])
{
    static struct evaluation run;
    const struct model_document *end = model->documents + model->document_count;
    double total = 0, tokens = 0, idfs[MODEL_PHRASES] = {0};
    uint64_t *hits = out_phrase_documents;
    size_t count = 0;

    ck_assert_uint_le(query->phrase_count, MODEL_PHRASES);
    run.query = query;
    for (uint32_t p = 0; p < query->phrase_count; p++) {
        hits[p] = 0;
        for (uint32_t i = 0; i < query->phrases[p]->term_count; i++)
            for (int word = 0; word < MODEL_WORDS; word++)
                run.accepts[p][i][word] = accepts(&query->phrases[p]->terms[i], model->words[word]);
    }
    for (const struct model_document *document = model->documents; document < end; document++) {
        if (!document->live) continue;
        total++;
        tokens += document->sizes[0] + document->sizes[1] + document->sizes[2];
        find_phrases(&run, document);
        for (uint32_t p = 0; p < query->phrase_count; p++)
            hits[p] += (run.starts[p][0] | run.starts[p][1] | run.starts[p][2]) != 0;
    }
    for (uint32_t p = 0; p < query->phrase_count; p++)
        idfs[p] = idf(model, &run, ranking->formula, p, total, (double)hits[p]);
    for (const struct model_document *document = model->documents; document < end; document++) {
        if (!document->live) continue;
        find_phrases(&run, document);
        if (match(&run, query->root))
            out_matches[count++] = describe(&run, document, ranking, idfs, tokens / total);
    }
    return count;
}

struct model_match model_current(struct text_search *search, int64_t rowid)
{
    struct model_match current = {rowid, 0, 0};
    const struct text_instance *instances;
    size_t count;

    MUST(sdb__text_search_score(search, NULL, &current.score));
    MUST(sdb__text_search_instances(search, &instances, &count));
    for (size_t i = 0; i < count; i++)
        current.digest = model_digest(current.digest, instances[i].phrase, instances[i].column,
                                      instances[i].position);
    return current;
}
