/* SPDX-License-Identifier: Apache-2.0 */
/* doc_text_phrases.c: checks phrases in the text, since the index has only the stems of words. */
#include "index/document/store/doc_text_phrases.h"

#include "engine/base/ascii.h"
#include "index/document/value/doc_key.h"
#include "index/inverted/analysis/text_unicode.h"

struct literal_phrase {
    struct literal_phrase *next;
    struct doc_builder folded;
    bool is_excluded;
};

struct doc_text_phrases {
    const sdb_allocator *allocator;
    struct unicode_cache characters;
    struct literal_phrase *first;
};

static sdb_status fold_phrase_text(struct doc_text_phrases *phrases, sdb_slice text,
                                   struct doc_builder *out)
{
    for (uint32_t at = 0; at < text.size;) {
        const uint32_t code = unicode_decode(text.data, (uint32_t)text.size, &at);
        struct unicode_char c;
        uint8_t bytes[4];

        if (code < 0x80) {
            doc_append_byte(out, (uint8_t)ascii_to_lower((int)code));
            continue;
        }
        TRY(unicode_lookup(phrases->allocator, &phrases->characters, code, &c));
        if (c.folded) doc_append(out, bytes, unicode_encode(bytes, c.folded));
    }
    return out->status;
}

sdb_status sdb__text_phrases_add(struct arena *arena, struct doc_text_phrases **phrases,
                                 sdb_slice text, bool is_excluded)
{
    struct literal_phrase *phrase = sdb__arena_alloc(arena, sizeof *phrase);
    struct doc_text_phrases *set = *phrases ? *phrases : sdb__arena_alloc(arena, sizeof *set);

    if (!phrase || !set) return FAIL(SDB_NOMEM, "out of memory in $text");
    if (!*phrases)
        *set = (struct doc_text_phrases){
            arena->allocator, {.remove_diacritics = DIACRITICS_ALL_SCRIPTS}, NULL};
    *phrases = set;
    *phrase = (struct literal_phrase){set->first, {.arena = arena}, is_excluded};
    TRY(fold_phrase_text(set, text, &phrase->folded));
    if (phrase->folded.size) set->first = phrase;
    return SDB_OK;
}

void sdb__text_phrases_done(struct doc_text_phrases *phrases)
{
    if (phrases) sdb__mem_free(phrases->allocator, phrases->characters.entries);
}

bool sdb__text_phrases_match(struct doc_text_phrases *phrases, const struct doc_index *index,
                             doc_ref document, struct doc_env *env)
{
    struct doc_builder text = {.arena = env->arena, .max_size = DOC_KEY_BYTES_MAX}, folded = text;

    for (unsigned i = 0; i < index->field_count; i++)
        sdb__doc_add_text(&text, document, &index->fields[i].path);
    sdb__doc_fail(env, text.status);
    sdb__doc_fail(env, fold_phrase_text(phrases, doc_builder_bytes(&text), &folded));
    for (const struct literal_phrase *p = phrases->first; p && doc_env_step(env); p = p->next) {
        const bool is_found = folded.size &&
                              memmem(folded.data, folded.size, p->folded.data, p->folded.size);

        if (is_found == p->is_excluded) return false;
    }
    return env->status == SDB_OK;
}
