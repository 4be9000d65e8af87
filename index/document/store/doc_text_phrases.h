/* SPDX-License-Identifier: Apache-2.0 */
/* doc_text_phrases.h: the phrases of $text, which match literally except for case and accents. */
#ifndef SDB_INDEX_DOCUMENT_DOC_TEXT_PHRASES_H
#define SDB_INDEX_DOCUMENT_DOC_TEXT_PHRASES_H

#include "index/document/store/doc_scan.h"

/* Creates the set in `arena` if *phrases is NULL. The caller ends it, also after an error. */
SDB_MUST_USE sdb_status sdb__text_phrases_add(struct arena *arena,
                                              struct doc_text_phrases **phrases, sdb_slice text,
                                              bool is_excluded);
/* Accepts NULL. */
void sdb__text_phrases_done(struct doc_text_phrases *phrases);
/* Whether a valid document has each required phrase, and no excluded one. */
bool sdb__text_phrases_match(struct doc_text_phrases *phrases, const struct doc_index *index,
                             doc_ref document, struct doc_env *env);

#endif
