/* SPDX-License-Identifier: Apache-2.0 */
/* text_xapian.cpp: Xapian as an engine of text_driver.c, with tokens like those of unicode61. */
#include <memory>
#include <string>
#include <xapian.h>
#include "bench/models/text/text_engine.h"

static const size_t TERM_BYTES_MAX = 240; /* Xapian refuses longer terms */
static std::unique_ptr<Xapian::WritableDatabase> writer;
static std::unique_ptr<Xapian::Database> reader;

const char *engine_version(void)
{
    return Xapian::version_string();
}

int engine_cache_mb(void)
{
    return 0;
}

void engine_open(const char *path, int create)
{
    if (create)
        writer.reset(new Xapian::WritableDatabase(path, Xapian::DB_CREATE | Xapian::DB_NO_SYNC |
                                                            Xapian::DB_NO_TERMLIST));
    else
        reader.reset(new Xapian::Database(path));
}

void engine_close(void)
{
    writer.reset();
    reader.reset();
}

void engine_begin(void)
{
    writer->begin_transaction();
}

void engine_commit(void)
{
    writer->commit_transaction();
}

static bool is_token_character(unsigned character)
{
    using namespace Xapian::Unicode;
    category kind = get_category(character);

    return (kind >= UPPERCASE_LETTER && kind <= OTHER_LETTER) ||
           (kind >= DECIMAL_DIGIT_NUMBER && kind <= OTHER_NUMBER) || kind == PRIVATE_USE;
}

static void add_text(Xapian::Document &document, const char *text, Xapian::termpos &position)
{
    Xapian::Utf8Iterator at(text), end;
    std::string term;

    while (at != end) {
        term.clear();
        for (; at != end && is_token_character(*at); ++at)
            Xapian::Unicode::append_utf8(term, Xapian::Unicode::tolower(*at));
        if (term.size() > TERM_BYTES_MAX) term.resize(TERM_BYTES_MAX);
        if (term.empty()) ++at;
        else document.add_posting(term, ++position);
    }
}

void engine_add(int64_t id, const char *title, const char *body)
{
    Xapian::Document document;
    Xapian::termpos position = 0;

    add_text(document, title, position);
    position++; /* a phrase does not span columns */
    add_text(document, body, position);
    writer->replace_document(static_cast<Xapian::docid>(id), document);
}

static Xapian::MSet search(const bench_query *query, Xapian::doccount check_at_least)
{
    static const Xapian::Query::op operators[] = {Xapian::Query::OP_OR, Xapian::Query::OP_AND,
                                                  Xapian::Query::OP_PHRASE};
    Xapian::Enquire enquire(*reader);

    enquire.set_weighting_scheme(Xapian::BM25Weight(1.2, 0, 1, 0.75, 0));
    if (query->op == BENCH_PREFIX)
        enquire.set_query(Xapian::Query(Xapian::Query::OP_WILDCARD, query->words[0]));
    else
        enquire.set_query(
            Xapian::Query(operators[query->op], query->words, query->words + query->word_count));
    return enquire.get_mset(0, BENCH_TOP, check_at_least);
}

int engine_top(const bench_query *query, bench_hit *hits)
{
    Xapian::MSet found = search(query, 0);
    int count = 0;

    for (Xapian::MSetIterator at = found.begin(); at != found.end(); ++at)
        hits[count++] = bench_hit{*at, at.get_weight()};
    return count;
}

uint64_t engine_count(const bench_query *query)
{
    return search(query, reader->get_doccount()).get_matches_estimated();
}
