/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_reads.c: which fields of a document the stages after $unwind read.
 *
 * $unwind copies the document for each element, which is quadratic if it has a second large array.
 * Once a pipeline has an $unwind or a `let`, the program lists each path that it compiles.
 * If a later stage builds new documents, the fields that are not listed up to there are not copied.
 * Paths into other values are listed too, which only keeps more. A large field whose readers all
 * resolve references is not copied either, but shared (doc_shared.c).
 * A projection or $replaceWith passes a shared value on by the same rule, for the stages after it.
 */
#include "index/document/query/doc_stage_compile.h"

struct doc_read {
    struct doc_read *earlier;
    struct doc_path path; /* without parts: the whole document */
    bool allows_reference;
    bool allows_inner_references; /* in the object at the path */
};

enum { COPIED_BYTES_MAX = 256 * 1024 /* of one field, in all results */ };

void sdb__doc_allow_reference(struct doc_read *read)
{
    if (read) read->allows_reference = true;
}

void sdb__doc_allow_inner_references(struct doc_read *read)
{
    read->allows_inner_references = true;
}

void sdb__doc_allow_references(struct doc_program *p, const struct doc_read *earlier)
{
    for (struct doc_read *read = p->reads; read != earlier; read = read->earlier)
        read->allows_reference = true;
}

sdb_status sdb__doc_note_read(struct doc_program *p, const struct doc_path *path)
{
    struct doc_read *read;

    if (!p->notes_reads) return SDB_OK;
    read = sdb__doc_alloc(p, sizeof *read);
    if (!read) return SDB_NOMEM;
    read->earlier = p->reads;
    if (path) read->path = *path;
    p->reads = read;
    return SDB_OK;
}

/* Most readers do not resolve the references inside an object that they read whole. */
static void end_projection_reads(const struct doc_program *p, struct doc_projection *projection)
{
    struct doc_tree *id = doc_tree_child(&projection->root, slice_of("_id"));

    if (id) id->needs_value = id->is_read_whole = true;
    projection->shares_results = true;
    for (const struct doc_read *r = p->reads; r != projection->earlier_reads; r = r->earlier) {
        struct doc_tree *node = &projection->root;

        if (!r->path.count && !r->allows_reference) projection->shares_results = false;
        for (unsigned i = 0; i < r->path.count; i++) {
            node = doc_tree_child(node, r->path.parts[i].name);
            if (!node) break;
            node->needs_value |= !r->allows_reference;
            node->is_read_whole |= i + 1 == r->path.count;
        }
    }
}

void sdb__doc_end_reads(const struct doc_program *p, struct doc_stage *first)
{
    for (struct doc_stage *s = first; s; s = s->next) {
        const struct doc_read *read = p->reads;

        if (s->kind == STAGE_PROJECT && s->projection.program)
            end_projection_reads(p, &s->projection);
        if (s->kind == STAGE_REPLACE && s->replace.program) s->replace.reads = p->reads;
        if (s->kind != STAGE_UNWIND) continue;
        for (; read != s->unwind.earlier_reads && (read->path.count || read->allows_reference);
             read = read->earlier)
            s->unwind.keeps_unread_fields |= !read->path.count;
        if (read == s->unwind.earlier_reads) s->unwind.reads = p->reads;
    }
}

bool sdb__doc_accepts_reference(const struct doc_stage *replace, sdb_slice name)
{
    if (!replace->replace.reads) return false;
    for (const struct doc_read *r = replace->replace.reads; r != replace->replace.earlier_reads;
         r = r->earlier)
        if (!r->allows_reference && (!r->path.count || slice_equals(r->path.parts[0].name, name)))
            return false;
    return !slice_is(name, "_id");
}

/* The name of a field, and those of the objects around it. */
struct field_place {
    const struct field_place *outer;
    sdb_slice name;
    unsigned depth;
    bool keeps_members; /* it, or an object around it, is FIELD_MEMBERS_USED */
};

enum field_use { FIELD_UNUSED, FIELD_PARTLY_USED, FIELD_MEMBERS_USED, FIELD_USED };

static enum field_use use_by_path(const struct doc_path *path, const struct field_place *field)
{
    for (const struct field_place *f = field; f; f = f->outer)
        if (f->depth >= path->count || !slice_equals(path->parts[f->depth].name, f->name))
            return FIELD_UNUSED;
    return path->count == field->depth + 1 ? FIELD_USED : FIELD_PARTLY_USED;
}

static enum field_use use_of_field(const struct doc_stage *stage, const struct field_place *field,
                                   struct doc_env *env)
{
    enum field_use use = !field->depth && slice_is(field->name, "_id") ? FIELD_USED : FIELD_UNUSED;

    for (const struct doc_read *read = stage->unwind.reads;
         use != FIELD_USED && read != stage->unwind.earlier_reads && doc_env_step(env);
         read = read->earlier) {
        enum field_use other = use_by_path(&read->path, field);

        if (other == FIELD_USED && read->allows_inner_references) other = FIELD_MEMBERS_USED;
        if (other > use) use = other;
    }
    return use;
}

static bool should_share(const struct doc_stage *stage, const struct field_place *field, doc_ref v,
                         size_t copies)
{
    if (doc_size(v) <= DOC_UNSHARED_BYTES_MAX || copies <= 2 + COPIED_BYTES_MAX / doc_size(v) ||
        (!field->depth && slice_is(field->name, "_id")) ||
        use_by_path(&stage->unwind.path, field) != FIELD_UNUSED)
        return false;
    for (const struct doc_read *read = stage->unwind.reads; read != stage->unwind.earlier_reads;
         read = read->earlier)
        if (!read->allows_reference && use_by_path(&read->path, field) != FIELD_UNUSED)
            return false;
    return true;
}

/* Recurses at most as deep as a path has parts. */
static void add_used_fields(struct doc_builder *b, const struct doc_stage *stage, doc_ref object,
                            const struct field_place *outer, size_t copies, struct doc_env *env)
{
    for (struct doc_iter it = doc_iterate(object); doc_next(&it);) {
        struct field_place field = {outer, it.name, outer ? outer->depth + 1 : 0, false};
        const enum field_use use = use_of_field(stage, &field, env);

        field.keeps_members = use == FIELD_MEMBERS_USED || (outer && outer->keeps_members);
        if ((use == FIELD_PARTLY_USED || use == FIELD_MEMBERS_USED) && doc_is_object(it.value)) {
            size_t start;

            sdb__doc_add_name(b, it.name);
            start = sdb__doc_open(b, TAG_OBJECT);
            add_used_fields(b, stage, it.value, &field, copies, env);
            sdb__doc_close(b, start);
        } else if (use != FIELD_UNUSED || field.keeps_members ||
                   stage->unwind.keeps_unread_fields) {
            sdb__doc_add_field(b, it.name, should_share(stage, &field, it.value, copies)
                                             ? sdb__doc_share(stage->unwind.program, it.value, env)
                                             : it.value);
        }
    }
}

doc_ref sdb__doc_unwind_input(const struct doc_stage *stage, doc_ref document, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    document = sdb__doc_unshare_path(stage->unwind.program, document, &stage->unwind.path, env);
    if (!document || !stage->unwind.reads || doc_size(document) <= DOC_UNSHARED_BYTES_MAX)
        return document;
    sdb__doc_open(&b, TAG_OBJECT);
    add_used_fields(&b, stage, document, NULL,
                    sdb__doc_count(sdb__doc_follow(document, &stage->unwind.path)), env);
    return doc_env_close(env, &b);
}
