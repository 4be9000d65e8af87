/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_collation.c: collations of a program (sqlite3_create_collation).
 *
 * Idea: SQLite asks the program to compare two texts. sdb orders by bytes, so each text gets a
 *   label: digits that stand between those of the texts before and behind it, as numbers do
 *   between others. A text that comes later never changes them. All that a statement has met are in
 *   a tree; when nothing is being read it is forgotten.
 * Invariants: I1 labels are ordered as the program orders their texts; those that it calls equal
 *   have the same. I2 a label does not end with the digit 0, so that there is room before it.
 *   I3 the program may ask for other texts while it compares two: the tree is not changed before it
 *   has answered, and who finds it changed begins anew.
 * Costs: some log2(n) comparisons a text; 100 bytes and the text itself, while it is kept. Labels
 *   have 4 bytes, and 4 more for every half a million texts that came in order behind (or before)
 *   the one that came last there. Texts from both ends in turn are the worst: 4 for each thirty.
 * Source: treaps: Seidel and Aragon, 1996.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

enum { STEP = 4096 }; /* from a text to the next, when they come in order */

struct met {
    struct met *left, *right;
    uint32_t priority; /* none below it has a higher one */
    uint32_t age;      /* who came later has a higher one */
    unsigned digits;
    uint32_t *label;
    int size;
    char text[]; /* at an even address, for UTF-16 */
};

struct shim_collation {
    struct shim_collation *next;
    sqlite3 *db;
    int (*compare)(void *, int, const void *, int, const void *);
    void *context;
    sqlite3_free_fn done;
    int encoding; /* in which it wants them */
    char name[201];
    struct met *root;
    uint32_t random, count; /* texts that ever were in the tree */
};

/* ---- labels ------------------------------------------------------------------------------- */

/*
 * Writes digits between those of two texts; NULL: there is none on that side. They are near those
 * of the younger one, for texts often come in order. False: no memory.
 */
static bool make_label(const struct met *low, const struct met *high, struct met *to)
{
    const unsigned most = (low ? low->digits : 0) + (high ? high->digits : 0) + 2;
    const bool upwards = low && (!high || low->age > high->age);
    const bool downwards = high && (!low || high->age > low->age);

    to->label = malloc(most * sizeof *to->label);
    if (!to->label) return false;
    for (unsigned i = 0;; i++) {
        uint64_t from = low && i < low->digits ? low->label[i] : 0;
        uint64_t end = high ? high->label[i] : UINT64_C(1) << 32, gap = end - from;
        uint64_t step = gap / 2 < STEP ? gap / 2 : STEP;

        if (gap > 1) {
            to->label[i] = (uint32_t)(upwards             ? from + step
                                      : downwards && high ? end - step : from + gap / 2);
            to->digits = i + 1;
            return true;
        }
        to->label[i] = (uint32_t)from;
        if (gap) high = NULL; /* whatever follows is before it */
    }
}

static int compare_labels(const struct met *a, const struct met *b)
{
    for (unsigned i = 0; i < a->digits && i < b->digits; i++)
        if (a->label[i] != b->label[i]) return a->label[i] < b->label[i] ? -1 : 1;
    return (a->digits > b->digits) - (a->digits < b->digits);
}

/* ---- texts that were met ------------------------------------------------------------------ */

static void turn(struct met **at, bool right)
{
    struct met *top = *at, *below = right ? top->left : top->right;

    if (right) {
        top->left = below->right;
        below->right = top;
    } else {
        top->right = below->left;
        below->left = top;
    }
    *at = below;
}

static void insert(struct met **at, struct met *new)
{
    bool left;

    if (!*at) {
        *at = new;
        return;
    }
    left = compare_labels(new, *at) < 0;
    insert(left ? &(*at)->left : &(*at)->right, new);
    if ((left ? (*at)->left : (*at)->right)->priority > (*at)->priority) turn(at, left);
}

/*
 * The text that the program calls the same; NULL: there is none, and it belongs between these two.
 */
static const struct met *look_for(struct shim_collation *c, int size, const char *text,
                                  const struct met **out_low, const struct met **out_high)
{
    const struct met *at = c->root, *low = NULL, *high = NULL;

    while (at) {
        const uint32_t count = c->count;
        int order;

        if (low && compare_labels(at, low) <= 0) { /* that was asked before the tree changed */
            at = at->right;
        } else if (high && compare_labels(at, high) >= 0) {
            at = at->left;
        } else {
            order = c->compare(c->context, size, text, at->size, at->text);
            if (order == 0) return at;
            *(order < 0 ? &high : &low) = at;
            at = count != c->count ? c->root : order < 0 ? at->left : at->right;
        }
    }
    *out_low = low;
    *out_high = high;
    return NULL;
}

/* The text with its label, which is made if need be. NULL: no memory. */
static const struct met *find(struct shim_collation *c, int size, const char *text)
{
    const struct met *low, *high, *there = look_for(c, size, text, &low, &high);
    struct met *new = there ? NULL : calloc(1, sizeof *new + (size_t)size + 1);

    if (there) return there;
    if (!new || !make_label(low, high, new)) {
        free(new);
        return NULL;
    }
    if (size) memcpy(new->text, text, (size_t)size);
    new->size = size;
    new->age = ++c->count;
    new->priority = c->random = c->random * 1103515245u + 12345u;
    insert(&c->root, new);
    return new;
}

/* Takes the tree apart from its top: however it looks, this needs no memory. */
static void forget(struct shim_collation *c)
{
    while (c->root) {
        struct met *top = c->root;

        if (top->left) {
            turn(&c->root, true);
            continue;
        }
        c->root = top->right;
        free(top->label);
        free(top);
    }
}

void shim_collations_forget(sqlite3 *db)
{
    for (struct shim_collation *c = db->collations; c; c = c->next) forget(c);
}

/* ---- definitions -------------------------------------------------------------------------- */

/* COLLATE name: the text's label. */
static sdb_status give_label(sdb_call *call)
{
    struct shim_collation *c = sdb_call_context(call);
    const sdb_slice text = sdb_arg_text(call, 0);
    const struct met *met = NULL;
    struct shim_text wide = {0};
    uint32_t *digits;
    size_t bytes;

    if (c->encoding == SQLITE_UTF8)
        met = find(c, (int)text.size, text.data);
    else if (shim_keep_16(&wide, text, c->encoding, &bytes) && bytes <= INT32_MAX)
        met = find(c, (int)bytes, wide.data);
    free(wide.data);
    digits = met ? malloc(met->digits * sizeof *digits) : NULL;
    if (!digits) return sdb_call_fail(call, SDB_NOMEM, "out of memory");
    for (unsigned i = 0; i < met->digits; i++) digits[i] = htonl(met->label[i]);
    sdb_give_text(call, (const char *)digits, met->digits * sizeof *digits);
    free(digits);
    return SDB_OK;
}

static void free_collation(void *context)
{
    struct shim_collation *c = context, **at;

    if (!c) return;
    for (at = &c->db->collations; *at && *at != c;) at = &(*at)->next;
    if (*at) *at = c->next;
    forget(c);
    if (c->done) c->done(c->context);
    free(c);
}

static bool is_builtin(const char *name)
{
    return sqlite3_stricmp(name, "BINARY") == 0 || sqlite3_stricmp(name, "NOCASE") == 0 ||
           sqlite3_stricmp(name, "RTRIM") == 0 || sqlite3_stricmp(name, "DECIMAL") == 0;
}

/* When it fails, `done` is not called. */
int sqlite3_create_collation_v2(sqlite3 *db, const char *name, int encoding, void *context,
                                int (*compare)(void *, int, const void *, int, const void *),
                                sqlite3_free_fn done)
{
    sdb_function function = {.size = sizeof function, .args = 1,
                             .flags = SDB_FUNCTION_PURE | SDB_FUNCTION_INNOCUOUS};
    struct shim_collation *c = NULL;
    char own[256];
    int code;

    if (shim_refuses(db) || !db->sql || !name) return SQLITE_MISUSE;
    if (encoding == SQLITE_UTF16_ALIGNED) encoding = SQLITE_UTF16;
    if (encoding < SQLITE_UTF8 || encoding > SQLITE_UTF16)
        return shim_fail(db, SQLITE_MISUSE, "the encoding of a collation must be UTF-8 or UTF-16");
    if (compare && (is_builtin(name) || strlen(name) > 200))
        return shim_fail(db, SQLITE_ERROR, "a collation name must have at most 200 bytes and must "
                         "not be BINARY, NOCASE, RTRIM or DECIMAL");
    (void)snprintf(own, sizeof own, "collate %.200s", name);
    function.name = own;
    shim_lock(db);
    if (compare) {
        c = shim_new(sizeof *c);
        if (c) *c = (struct shim_collation){.db = db, .compare = compare, .context = context,
                                            .encoding = encoding, .random = 1};
        function.each = give_label;
        function.context = c;
        function.done = free_collation;
    }
    code = shim_note(db, compare && !c ? SDB_NOMEM : sdb_sql_define(db->sql, &function));
    if (code == SQLITE_OK && c) {
        c->done = done;
        (void)snprintf(c->name, sizeof c->name, "%s", name);
        c->next = db->collations;
        db->collations = c;
        shim_changed(db);
    }
    shim_unlock(db);
    return code;
}

int shim_lend_collations(const sqlite3 *from, sqlite3 *to)
{
    int code = SQLITE_OK;

    for (const struct shim_collation *c = from->collations; c && code == SQLITE_OK; c = c->next)
        code = sqlite3_create_collation_v2(to, c->name, c->encoding, c->context, c->compare, NULL);
    return code;
}

int sqlite3_create_collation(sqlite3 *db, const char *name, int encoding, void *context,
                             int (*compare)(void *, int, const void *, int, const void *))
{
    return sqlite3_create_collation_v2(db, name, encoding, context, compare, NULL);
}
