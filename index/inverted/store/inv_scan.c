/* SPDX-License-Identifier: Apache-2.0 */
/* inv_scan.c: merging the term cursors and posting lists of a reader's segments. */
#include "index/inverted/store/inv_scan.h"

#include "index/inverted/store/inv_view.h"

/* ---- terms -------------------------------------------------------------------------------- */

struct vocab_input {
    struct inv_terms terms;
    bool has_term;
};

struct inv_vocab {
    const sdb_allocator *allocator;
    const struct inv_reader *reader;
    struct inv_postings postings;
    struct buffer term;
    size_t count;
    struct vocab_input inputs[];
};

static sdb_status note_term(struct vocab_input *input, sdb_status status)
{
    input->has_term = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__inv_vocab_open(const struct inv_reader *reader, sdb_slice from,
                               struct inv_vocab **out_vocab)
{
    const sdb_allocator *allocator = reader->view->allocator;
    struct inv_vocab *v =
        sdb__mem_zalloc(allocator, 1, sizeof *v + reader->segment_count * sizeof *v->inputs);
    sdb_status status = SDB_OK;

    if (!v) return SDB_NOMEM;
    v->allocator = allocator;
    v->reader = reader;
    v->count = reader->segment_count;
    for (size_t i = 0; i < v->count && status == SDB_OK; i++)
        status = note_term(&v->inputs[i],
                           sdb__inv_terms_seek(&v->inputs[i].terms, &reader->segments[i], from));
    if (status == SDB_OK)
        *out_vocab = v;
    else
        sdb__inv_vocab_close(v);
    return status;
}

/* Passes the smallest term of all inputs, and counts its live documents. */
static sdb_status pass_term(struct inv_vocab *v, uint64_t *out_doc_count)
{
    const struct inv_terms *smallest = NULL;

    for (size_t i = 0; i < v->count; i++)
        if (v->inputs[i].has_term &&
            (!smallest || inv_term_compare(v->inputs[i].terms.text, smallest->text) < 0))
            smallest = &v->inputs[i].terms;
    if (!smallest) return SDB_END;
    v->term.size = 0;
    TRY(sdb__buffer_append(v->allocator, &v->term, smallest->text.data, smallest->text.size));
    *out_doc_count = 0;
    for (size_t i = 0; i < v->count; i++) {
        struct inv_terms *terms = &v->inputs[i].terms;
        uint32_t live = terms->term.doc_count;

        if (!v->inputs[i].has_term ||
            inv_term_compare(terms->text, (sdb_slice){v->term.data, v->term.size}) != 0)
            continue;
        if (v->reader->segments[i].deleted) {
            TRY(sdb__inv_postings_open(&v->postings, &v->reader->segments[i], &terms->term));
            TRY(sdb__inv_postings_live_count(&v->postings, &live));
        }
        *out_doc_count += live;
        TRY(note_term(&v->inputs[i], sdb__inv_terms_next(terms)));
    }
    return SDB_OK;
}

sdb_status sdb__inv_vocab_next(struct inv_vocab *vocab, sdb_slice *out_term,
                               uint64_t *out_doc_count)
{
    do {
        TRY(pass_term(vocab, out_doc_count));
    } while (*out_doc_count == 0);
    *out_term = (sdb_slice){vocab->term.size ? (const void *)vocab->term.data : "",
                            vocab->term.size};
    return SDB_OK;
}

void sdb__inv_vocab_close(struct inv_vocab *vocab)
{
    if (!vocab) return;
    for (size_t i = 0; i < vocab->count; i++) sdb__inv_terms_done(&vocab->inputs[i].terms);
    sdb__inv_postings_done(&vocab->postings);
    sdb__buffer_done(vocab->allocator, &vocab->term);
    sdb__mem_free(vocab->allocator, vocab);
}

/* ---- the documents of a term -------------------------------------------------------------- */

struct scan_input {
    struct inv_postings postings;
    bool has_term;
    int64_t at; /* an index into the whole list; outside it at the end */
};

struct inv_scan {
    const sdb_allocator *allocator;
    const struct inv_reader *reader;
    int step; /* 1 or -1 */
    struct inv_terms terms;
    struct scan_input *current; /* has been returned, and has not moved yet */
    size_t count;
    struct scan_input inputs[];
};

sdb_status sdb__inv_scan_open(const struct inv_reader *reader, bool descending,
                              struct inv_scan **out_scan)
{
    const sdb_allocator *allocator = reader->view->allocator;
    struct inv_scan *scan =
        sdb__mem_zalloc(allocator, 1, sizeof *scan + reader->segment_count * sizeof *scan->inputs);

    if (!scan) return SDB_NOMEM;
    scan->allocator = allocator;
    scan->reader = reader;
    scan->step = descending ? -1 : 1;
    scan->count = reader->segment_count;
    *out_scan = scan;
    return SDB_OK;
}

sdb_status sdb__inv_scan_start(struct inv_scan *scan, sdb_slice term)
{
    scan->current = NULL;
    for (size_t i = 0; i < scan->count; i++) scan->inputs[i].has_term = false;
    for (size_t i = 0; i < scan->count; i++) {
        const struct inv_segment *segment = &scan->reader->segments[i];
        const sdb_status status = sdb__inv_terms_find(&scan->terms, segment, term);
        struct scan_input *input = &scan->inputs[i];

        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        TRY(sdb__inv_postings_open(&input->postings, segment, &scan->terms.term));
        input->has_term = true;
        input->at = scan->step > 0 ? 0 : (int64_t)input->postings.doc_count - 1;
    }
    return SDB_OK;
}

/* Moves an input to a live document, unless it is on one. SDB_END if it has none left. */
static sdb_status find_live(struct scan_input *input, int step, int64_t *out_rowid)
{
    struct inv_postings *p = &input->postings;

    for (; input->has_term && input->at >= 0 && input->at < p->doc_count; input->at += step) {
        uint32_t ordinal;

        TRY(sdb__inv_postings_load(p, (uint32_t)(input->at / INV_BLOCK)));
        ordinal = p->docs[input->at % INV_BLOCK];
        *out_rowid = inv_segment_rowid(p->segment, ordinal);
        if (!inv_segment_is_deleted(p->segment, ordinal)) return SDB_OK;
    }
    return SDB_END;
}

sdb_status sdb__inv_scan_next(struct inv_scan *scan, int64_t *out_rowid, uint32_t *out_freq)
{
    struct scan_input *best = NULL;

    if (scan->current) scan->current->at += scan->step;
    scan->current = NULL;
    for (size_t i = 0; i < scan->count; i++) {
        int64_t rowid = 0;
        const sdb_status status = find_live(&scan->inputs[i], scan->step, &rowid);

        if (status == SDB_END) continue;
        TRY(status);
        if (best && (scan->step > 0 ? rowid > *out_rowid : rowid < *out_rowid)) continue;
        best = &scan->inputs[i];
        *out_rowid = rowid;
    }
    if (!best) return SDB_END;
    TRY(sdb__inv_postings_freqs(&best->postings));
    *out_freq = best->postings.freqs[best->at % INV_BLOCK];
    scan->current = best;
    return SDB_OK;
}

/* Moves an input to its first posting whose ordinal is at least `ordinal`. */
static sdb_status seek_ordinal(struct scan_input *input, uint32_t ordinal)
{
    struct inv_postings *p = &input->postings;
    const uint32_t block = sdb__inv_postings_find(p, 0, ordinal);
    uint32_t i = 0;

    input->at = p->doc_count;
    if (block == p->block_count) return SDB_OK;
    TRY(sdb__inv_postings_load(p, block));
    while (p->docs[i] < ordinal) i++;
    input->at = (int64_t)block * INV_BLOCK + i;
    return SDB_OK;
}

sdb_status sdb__inv_scan_seek(struct inv_scan *scan, int64_t rowid)
{
    scan->current = NULL;
    for (size_t i = 0; i < scan->count; i++) {
        const struct inv_segment *segment = &scan->reader->segments[i];
        uint32_t ordinal;

        if (!scan->inputs[i].has_term) continue;
        ordinal = sdb__inv_segment_seek(segment, rowid);
        if (scan->step < 0 && ordinal < segment->doc_count)
            ordinal += inv_segment_rowid(segment, ordinal) == rowid;
        TRY(seek_ordinal(&scan->inputs[i], ordinal));
        if (scan->step < 0) scan->inputs[i].at--;
    }
    return SDB_OK;
}

sdb_status sdb__inv_scan_positions(struct inv_scan *scan, const uint64_t **out_positions,
                                   uint32_t *out_count)
{
    if (!scan->current) return FAIL(SDB_INVALID, "the scan is not on a document");
    return sdb__inv_postings_positions(&scan->current->postings,
                                       (uint32_t)(scan->current->at % INV_BLOCK), out_positions,
                                       out_count);
}

void sdb__inv_scan_close(struct inv_scan *scan)
{
    if (!scan) return;
    for (size_t i = 0; i < scan->count; i++) sdb__inv_postings_done(&scan->inputs[i].postings);
    sdb__inv_terms_done(&scan->terms);
    sdb__mem_free(scan->allocator, scan);
}
