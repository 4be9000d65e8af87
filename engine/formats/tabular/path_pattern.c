/* SPDX-License-Identifier: Apache-2.0 */
/*
 * path_pattern.c: expands *, ?, [a-z] and ** in a path. glob(3) lacks ** and follows the locale.
 *
 * As in a shell, a wildcard does not match a leading dot, and ** does not follow symbolic links.
 */
#include "engine/formats/tabular/path_pattern.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/base/status.h"
#include "engine/platform/os.h"

struct walk {
    const struct object_cancel *cancel;
    sdb_status (*found)(void *context, const char *path);
    void *context;
    char path[PATH_MAX];
};

bool sdb__glob_is_pattern(const char *path)
{
    struct stat st;

    return strpbrk(path, GLOB_WILDCARDS) && lstat(path, &st) != 0;
}

/* Returns the pattern after the element that matches byte `c`, or NULL. */
static const char *match_byte(const char *at, const char *end, unsigned char c)
{
    const bool is_negated = *at == '[' && (at[1] == '!' || at[1] == '^');
    const char *first = at + 1 + is_negated;
    const char *close = *at == '[' && end - first > 1
                            ? memchr(first + 1, ']', (size_t)(end - first - 1)) : NULL;
    bool is_member = false;

    if (!close) return *at == '?' || (unsigned char)*at == c ? at + 1 : NULL;
    for (at = first; at < close; at++) {
        const unsigned char low = (unsigned char)*at;

        if (close - at > 2 && at[1] == '-') at += 2;
        is_member |= c >= low && c <= (unsigned char)*at;
    }
    return is_member != is_negated ? close + 1 : NULL;
}

/* Only the last star is ever retried, so the time is at most the product of the sizes. */
static bool matches(const char *at, const char *end, const char *name)
{
    const char *after_star = NULL, *retry = NULL;

    if (*name == '.' && *at != '.') return false;
    while (*name) {
        const char *next =
            at < end && *at != '*' ? match_byte(at, end, (unsigned char)*name) : NULL;

        if (next) {
            do name++;
            while (*at == '?' && (*name & 0xc0) == 0x80); /* the rest of a UTF-8 character */
            at = next;
        } else if (at < end && *at == '*') {
            after_star = ++at;
            retry = name;
        } else if (after_star) {
            at = after_star;
            name = ++retry;
        } else {
            return false;
        }
    }
    while (at < end && *at == '*') at++;
    return at == end;
}

static bool is_any_folder(const char *pattern)
{
    return strncmp(pattern, "**", 2) == 0 && (os_is_separator(pattern[2]) || !pattern[2]);
}

static size_t count_slashes(const char *text)
{
    size_t count = 0;

    for (; *text; text++) count += *text == '/';
    return count;
}

/* ** takes as many components as the key has more than the rest of the pattern. */
bool sdb__glob_matches_key(const char *pattern, const char *key)
{
    for (;;) {
        const size_t size = strcspn(key, "/");
        const bool is_recursive = is_any_folder(pattern);
        const char *end = pattern + strcspn(pattern, "/");
        char name[OBJECT_KEY_MAX + 1];

        if (is_recursive && *end && count_slashes(key) < count_slashes(pattern)) {
            pattern = end + 1;
            continue;
        }
        if (size >= sizeof name) return false;
        memcpy(name, key, size);
        name[size] = '\0';
        if (!matches(pattern, end, name)) return false;
        if (!key[size]) return size && !*end;
        if (!is_recursive && !*end) return false;
        if (!is_recursive) pattern = end + 1;
        key += size + 1;
    }
}

/* Writes text at offset *size of the path, and moves *size past it. */
static sdb_status extend(struct walk *w, size_t *size, const char *text, size_t text_size)
{
    if (text_size >= sizeof w->path - *size)
        return FAIL(SDB_LIMIT, "a path is longer than %d bytes", PATH_MAX - 1);
    memcpy(w->path + *size, text, text_size);
    *size += text_size;
    w->path[*size] = '\0';
    return SDB_OK;
}

static sdb_status walk(struct walk *w, size_t size, const char *pattern, unsigned depth);

/* `pattern` begins with the component that the entry has matched. */
static sdb_status visit(struct walk *w, size_t size, const char *name, const char *pattern,
                        bool is_recursive, unsigned depth)
{
    struct stat st;

    TRY(extend(w, &size, name, strlen(name)));
    if (!is_recursive) return walk(w, size, pattern + os_name_size(pattern), depth + 1);
    if (lstat(w->path, &st) != 0 || !S_ISDIR(st.st_mode)) return SDB_OK;
    TRY(extend(w, &size, "/", 1));
    return walk(w, size, pattern, depth + 1);
}

static sdb_status list_folder(struct walk *w, size_t size, const char *pattern, bool is_recursive,
                              unsigned depth)
{
    const char *end = pattern + os_name_size(pattern);
    sdb_status status = SDB_OK;
    const struct dirent *entry;
    DIR *folder;

    w->path[size] = '\0';
    folder = opendir(size ? w->path : ".");
    if (!folder && (errno == ENOENT || errno == ENOTDIR)) return SDB_OK;
    if (!folder) return FAIL(SDB_IO, "cannot list %s: %s", w->path, strerror(errno));
    for (errno = 0; status == SDB_OK && (entry = readdir(folder)) != NULL; errno = 0) {
        const char *name = entry->d_name;

        if (w->cancel->check) status = w->cancel->check(w->cancel->context);
        if (status == SDB_OK && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 &&
            matches(pattern, end, name))
            status = visit(w, size, name, pattern, is_recursive, depth);
    }
    if (status == SDB_OK && errno)
        status = FAIL(SDB_IO, "cannot list a folder: %s", strerror(errno));
    (void)closedir(folder);
    return status;
}

/* The first `size` bytes of the path have matched; `pattern` is the rest. */
static sdb_status walk(struct walk *w, size_t size, const char *pattern, unsigned depth)
{
    size_t literal = strcspn(pattern, GLOB_WILDCARDS);
    bool is_recursive;
    struct stat st;

    if (depth > GLOB_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "folders are nested more than %d deep", GLOB_DEPTH_MAX);
    while (literal && pattern[literal] && !os_is_separator(pattern[literal - 1])) literal--;
    TRY(extend(w, &size, pattern, literal));
    pattern += literal;
    if (!*pattern)
        return stat(w->path, &st) == 0 && S_ISREG(st.st_mode) ? w->found(w->context, w->path)
                                                              : SDB_OK;
    is_recursive = is_any_folder(pattern);
    if (is_recursive) TRY(walk(w, size, pattern[2] ? pattern + 3 : "*", depth + 1));
    return list_folder(w, size, pattern, is_recursive, depth);
}

sdb_status sdb__glob_check(const char *pattern)
{
    const char *recursive = strstr(pattern, "**");

    while (recursive && !os_is_separator(recursive[2])) recursive = strstr(recursive + 1, "**");
    /* A second one would find a file more than once. */
    if (recursive && strstr(recursive + 3, "**"))
        return FAIL(SDB_INVALID, "a pattern may contain ** only once");
    return SDB_OK;
}

sdb_status sdb__glob_expand(const struct object_cancel *cancel, const char *pattern,
                            sdb_status (*found)(void *context, const char *path), void *context)
{
    struct walk w = {cancel, found, context, ""};

    TRY(sdb__glob_check(pattern));
    return walk(&w, 0, pattern, 0);
}

sdb_status sdb__glob_list_candidates(struct object_store *store, const char *pattern,
                                     struct object_list list, const struct object_cancel *cancel)
{
    const size_t literal = strcspn(pattern, GLOB_WILDCARDS);
    char prefix[OBJECT_KEY_MAX + 1];

    TRY(sdb__glob_check(pattern));
    (void)snprintf(prefix, sizeof prefix, "%.*s", (int)literal, pattern);
    list.prefix = prefix;
    list.groups_folders = !strchr(pattern + literal, '/') && !strstr(pattern, "**");
    return store->ops->list(store, &list, cancel);
}
