/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_shared.c: large fields that all results of one $unwind have in common.
 *
 * If all that reads such a field can resolve a reference (doc_reads.c), the program keeps one copy,
 * and each result has a reference in its place: a binary value with a random marker and a number.
 * A later stage builds new documents, so none leaves the pipeline.
 * Large variables of $lookup are shared in the same way.
 */
#include <assert.h>

#include "engine/base/bloom.h"
#include "engine/base/clock.h"
#include "engine/base/sha256.h"
#include "index/document/query/doc_expr.h"
#include "index/document/value/doc_key.h"

enum { MARKER_SIZE = 16, REFERENCE_SIZE = MARKER_SIZE + 4 };

struct doc_shared {
    uint8_t marker[MARKER_SIZE];
    struct doc_builder views; /* pointers, by number */
};

/* A digital search tree on the hash of `reader`, because each expression may add a node. */
struct doc_derived {
    struct doc_derived *children[2];
    const void *reader;
    struct doc_view view;
};

/* Shared values and their indexes stay until the query ends, so they get 1/4 of its memory. */
bool sdb__doc_has_room_to_share(const struct doc_program *p, doc_ref v, struct doc_env *env)
{
    const size_t bytes = p->arena.used_bytes + doc_size(v) +
                         sdb__doc_count(v) * 2 * sizeof(doc_ref);
    const sdb_status status = env->host->poll(env->host->context, 4 * bytes);

    if (status != SDB_LIMIT) sdb__doc_fail(env, status);
    return status == SDB_OK;
}

doc_ref sdb__doc_share(struct doc_program *p, doc_ref v, struct doc_env *env)
{
    uint8_t reference[2 + REFERENCE_SIZE] = {TAG_BINARY, REFERENCE_SIZE};
    struct doc_view *view;

    if (!sdb__doc_has_room_to_share(p, v, env)) return v;
    if (!p->shared) {
        p->shared = sdb__doc_view_alloc(&p->arena, sizeof *p->shared, env);
        if (!p->shared) return NULL;
        sdb__random_fill(p->shared->marker + 1, MARKER_SIZE - 1); /* after the subtype */
        p->shared->views.arena = &p->arena;
    }
    view = sdb__doc_view_new(&p->arena, NULL, env);
    if (!view) return NULL;
    view->is_shared = true;
    sdb__doc_fail(env, sdb__doc_copy(&p->arena, v, &view->value));
    memcpy(reference + 2, p->shared->marker, MARKER_SIZE);
    put_u32(reference + 2 + MARKER_SIZE, (uint32_t)(p->shared->views.size / sizeof(void *)));
    doc_append(&p->shared->views, (const void *)&view, sizeof(void *));
    sdb__doc_fail(env, p->shared->views.status);
    return sdb__doc_keep(env, reference);
}

struct doc_view *sdb__doc_find_shared(const struct doc_program *p, doc_ref v)
{
    uint32_t number;

    if (!p->shared || !v || *v != TAG_BINARY || v[1] != REFERENCE_SIZE ||
        memcmp(v + 2, p->shared->marker, MARKER_SIZE) != 0)
        return NULL;
    number = get_u32(v + 2 + MARKER_SIZE);
    assert(number < p->shared->views.size / sizeof(void *));
    return ((struct doc_view **)(void *)p->shared->views.data)[number];
}

struct doc_view *sdb__doc_shared_on_path(const struct doc_program *p, doc_ref v,
                                         const struct doc_path *path)
{
    struct doc_view *shared = NULL;

    for (unsigned i = 0; p->shared && !shared && i < path->count; i++) {
        v = sdb__doc_field(v, path->parts[i].name);
        shared = sdb__doc_find_shared(p, v);
    }
    return shared;
}

/* References lie only in objects, which include those that a later $unwind has shared. */
static void add_unshared(struct doc_builder *b, const struct doc_program *p, doc_ref v)
{
    const struct doc_view *view = sdb__doc_find_shared(p, v);
    size_t start;

    if (view) v = view->value;
    if (!doc_is_object(v)) {
        sdb__doc_add(b, v);
        return;
    }
    start = sdb__doc_open(b, TAG_OBJECT);
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);) {
        sdb__doc_add_name(b, it.name);
        add_unshared(b, p, it.value);
    }
    sdb__doc_close(b, start);
}

doc_ref sdb__doc_unshare(const struct doc_program *p, doc_ref document, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    if (!p->shared || !document) return document;
    add_unshared(&b, p, document);
    return doc_env_finish(env, &b);
}

doc_ref sdb__doc_unshare_path(const struct doc_program *p, doc_ref document,
                              const struct doc_path *path, struct doc_env *env)
{
    struct doc_path prefix = *path;
    doc_ref v = document;

    for (prefix.count = 1; p->shared && document && prefix.count <= path->count; prefix.count++) {
        struct doc_builder b = doc_env_builder(env);
        const struct doc_view *shared;

        v = sdb__doc_field(v, path->parts[prefix.count - 1].name);
        shared = sdb__doc_find_shared(p, v);
        if (!shared) continue;
        v = shared->value;
        sdb__doc_add_with(&b, document, &prefix, 0, v);
        document = doc_env_finish(env, &b);
    }
    return document;
}

struct doc_view *sdb__doc_find_derived(const struct doc_view *source, const void *reader)
{
    uint64_t hash = bloom_mix((uintptr_t)reader);

    for (struct doc_derived *d = source->derived; d; d = d->children[hash & 1], hash >>= 1)
        if (d->reader == reader) return &d->view;
    return NULL;
}

void sdb__doc_keep_derived(struct doc_view *source, const void *reader, doc_ref v,
                           struct doc_env *env)
{
    struct doc_derived *d, **link = &source->derived;

    if (!source->is_shared || env->status != SDB_OK) return;
    d = sdb__doc_view_alloc(source->arena, sizeof *d, env);
    if (!d) return;
    *d = (struct doc_derived){{NULL, NULL}, reader, {.arena = source->arena, .is_shared = true}};
    sdb__doc_fail(env, sdb__doc_copy(source->arena, v, &d->view.value));
    sdb__doc_fail(env, env->host->poll(env->host->context, source->arena->used_bytes));
    for (uint64_t hash = bloom_mix((uintptr_t)reader); *link; hash >>= 1)
        link = &(*link)->children[hash & 1];
    *link = d;
}

/* The key of one sort field, as a string. It is the same for all documents that share the value. */
static doc_ref key_of_shared(const struct doc_order *one, struct doc_view *shared,
                             struct doc_env *env)
{
    const struct doc_view *known = sdb__doc_find_derived(shared, one->fields);
    struct doc_builder b = {.arena = env->arena, .max_size = DOC_KEY_BYTES_MAX};
    doc_ref key;

    if (known) return known->value;
    sdb__doc_open(&b, TAG_STRING);
    sdb__doc_order_key(one, sdb__doc_unshare(one->program, env->root, env), 0, &b);
    key = doc_env_close(env, &b);
    sdb__doc_keep_derived(shared, one->fields, key, env);
    return key;
}

void sdb__doc_shared_order_key(const struct doc_order *order, struct doc_env *env,
                               struct doc_builder *key)
{
    for (struct doc_order_field *f = order->fields; f < order->fields + order->count; f++) {
        const struct doc_order one = {f, 1, order->program};
        struct doc_view *shared = one.program && !f->is_text_score
                                      ? sdb__doc_shared_on_path(one.program, env->root, &f->path)
                                      : NULL;
        const doc_ref part = shared ? key_of_shared(&one, shared, env) : NULL;

        if (part) doc_append(key, doc_payload(part).data, doc_payload(part).size);
        if (!shared) sdb__doc_order_key(&one, env->root, env->meta.text_score, key);
    }
}

/* Where the value may be shared, a digest replaces the end of a long key. */
void sdb__doc_group_key(const struct doc_expr *x, struct doc_env *env, struct doc_builder *key)
{
    const struct doc_operand operand = sdb__doc_operand(x, env);
    const void *reader = x ? &x->count : NULL; /* `x` itself identifies an operator's result */
    const struct doc_view *known = operand.view ? sdb__doc_find_derived(operand.view, reader)
                                                : NULL;
    struct doc_builder b = doc_env_builder(env);
    uint8_t digest[SHA256_SIZE];
    doc_ref v;

    assert(!key->size);
    if (known) {
        doc_append(key, doc_payload(known->value).data, doc_payload(known->value).size);
        return;
    }
    v = doc_operand_value(operand, env);
    sdb__doc_add_sort_key(key, v ? v : sdb__doc_null);
    if (!x || (!x->program && !x->memo)) return;
    if (key->size <= DOC_UNSHARED_BYTES_MAX || key->status != SDB_OK) return;
    sdb__sha256(key->data, key->size, "", 0, digest);
    key->size = DOC_UNSHARED_BYTES_MAX;
    doc_append(key, digest, sizeof digest);
    if (!operand.view) return;
    sdb__doc_add_string(&b, (sdb_slice){key->data, key->size});
    sdb__doc_keep_derived(operand.view, reader, doc_env_finish(env, &b), env);
}
