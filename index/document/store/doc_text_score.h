/* SPDX-License-Identifier: Apache-2.0 */
/* doc_text_score.h: the textScore of MongoDB, which depends only on the search and the document. */
#ifndef SDB_INDEX_DOCUMENT_DOC_TEXT_SCORE_H
#define SDB_INDEX_DOCUMENT_DOC_TEXT_SCORE_H

#include "index/document/store/doc_scan.h"

/* `words` are those of a search that are not excluded. The index must outlive the scorer. */
SDB_MUST_USE sdb_status sdb__text_scorer_new(struct doc_collection *c, sdb_slice words,
                                             struct doc_text_scorer **out);
/* Accepts NULL. */
void sdb__text_scorer_free(struct doc_text_scorer *scorer);
/* The score of a valid document that the search has found. It is positive. */
SDB_MUST_USE sdb_status sdb__text_scorer_run(struct doc_text_scorer *scorer, doc_ref document,
                                             double *out_score);

#endif
