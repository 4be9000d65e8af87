/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_names.c: machines, directories and paths.
 *
 * Power loss undoes the newest name changes, back to a random one, except those whose directory has
 * been synced. There are no symbolic links and no permissions, and the working directory is /.
 */
#include <assert.h>
#include <limits.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

struct place {
    struct inode *directory; /* NULL: none */
    char name[NAME_MAX + 1];
};

/* `inode` has left `from`, and has taken the place of `replaced` at `to`. */
struct name_change {
    struct name_change *older;
    struct place from, to;
    struct inode *inode, *replaced;
};

/* ---- directories ---- */

static struct directory_entry **find_entry(const struct place *place)
{
    struct directory_entry **link = &place->directory->entries;

    while (*link && strcmp((*link)->name, place->name) != 0) link = &(*link)->next;
    return link;
}

static struct inode *inode_at(const struct place *place)
{
    const struct directory_entry *entry = *find_entry(place);

    if (!place->name[0] || strcmp(place->name, ".") == 0) return place->directory;
    if (strcmp(place->name, "..") == 0) return place->directory->parent;
    return entry ? entry->inode : NULL;
}

/* NULL removes the name. A new name goes to the front or the back, so listings have no order. */
static void set_name(const struct place *place, struct inode *inode)
{
    struct directory_entry **link = find_entry(place), *entry = *link;

    if (inode) inode->links++;
    if (entry) {
        *link = entry->next;
        entry->inode->links--;
        inode_collect(entry->inode);
    }
    if (!inode) return;
    if (sim_one_in(2)) link = &place->directory->entries;
    entry = sim_allocate(sizeof *entry + strlen(place->name) + 1);
    *entry = (struct directory_entry){*link, inode};
    memcpy(entry->name, place->name, strlen(place->name));
    inode->parent = place->directory;
    *link = entry;
}

static void change_name(const struct place *from, const struct place *to, struct inode *inode)
{
    struct machine *machine = inode->machine;

    if (machine->tracks_syncs) {
        struct name_change *change = sim_allocate(sizeof *change);

        *change = (struct name_change){machine->changes, .inode = inode};
        if (from) change->from = *from;
        if (to) change->to = *to;
        change->replaced = to ? inode_at(to) : NULL;
        if (change->replaced) change->replaced->pins++;
        inode->pins++;
        machine->changes = change;
    }
    if (to) set_name(to, inode);
    if (from) set_name(from, NULL);
}

static void drop_change(struct name_change **link)
{
    const struct name_change *change = *link;

    assert(change->inode);
    *link = change->older;
    change->inode->pins--;
    inode_collect(change->inode);
    if (!change->replaced) return;
    change->replaced->pins--;
    inode_collect(change->replaced);
}

void directory_sync(struct inode *directory)
{
    for (struct name_change **link = &directory->machine->changes; *link;) {
        if ((*link)->from.directory == directory || (*link)->to.directory == directory)
            drop_change(link);
        else
            link = &(*link)->older;
    }
}

/* ---- machines ---- */

static struct inode *add_directory(struct inode *parent, const char *name, bool is_metered)
{
    struct inode *directory = inode_new(parent->machine, S_IFDIR | 0755, is_metered);
    struct place place = {.directory = parent};

    (void)snprintf(place.name, sizeof place.name, "%s", name);
    set_name(&place, directory);
    return directory;
}

struct machine *machine_get(unsigned number)
{
    static struct machine machines[SIM_MACHINES_MAX];

    if (number >= SIM_MACHINES_MAX) sim_fail("there are more than %d machines", SIM_MACHINES_MAX);
    struct machine *machine = &machines[number];

    if (machine->root) return machine;
    machine->capacity_pages = SIM_FOREVER;
    machine->root = inode_new(machine, S_IFDIR | 0755, false);
    machine->root->parent = machine->root;
    machine->root->links = 1;
    (void)add_directory(machine->root, "data", true);
    (void)add_directory(machine->root, "backup", false);
    (void)add_directory(machine->root, "tmp", false);
    (void)add_directory(add_directory(machine->root, "var", false), "tmp", false);
    return machine;
}

void sim_machine_track_syncs(unsigned number)
{
    machine_get(number)->tracks_syncs = true;
}

void sim_machine_lose_power(unsigned number)
{
    struct machine *machine = machine_get(number);
    uint64_t count = 0;

    if (!machine->tracks_syncs) sim_fail("machine %u does not track syncs", number);
    network_lose_power(number);
    processes_kill_on(number);
    for (const struct name_change *c = machine->changes; c; c = c->older) count++;
    uint64_t undone = sim_one_in(3) ? count : sim_below(count + 1);

    sim_trace("power loss: the last %u of %u unsynced name changes are undone", (unsigned)undone,
              (unsigned)count);
    while (machine->changes) {
        const struct name_change *change = machine->changes;

        /* A file in a directory that is gone for good would take space, and have no path. */
        if (undone && change->from.directory && change->from.directory->links)
            set_name(&change->from, change->inode);
        if (undone && change->to.directory && inode_at(&change->to) == change->inode)
            set_name(&change->to, change->replaced);
        undone -= undone > 0;
        drop_change(&machine->changes);
    }
    for (struct inode *inode = machine->inodes; inode; inode = inode->next) inode_lose_power(inode);
}

/* ---- paths ---- */

/* Finds the directory of the last component. Returns -1 with errno. */
static int walk(struct inode *directory, const char *path, struct place *out)
{
    *out = (struct place){.directory = directory};
    if (!*path) return fail_with(ENOENT);
    for (path += strspn(path, "/"); *path; path += strspn(path, "/")) {
        const size_t size = strcspn(path, "/");

        out->directory = inode_at(out);
        if (!out->directory || !out->directory->links) return fail_with(ENOENT);
        if (!S_ISDIR(out->directory->mode)) return fail_with(ENOTDIR);
        if (size > NAME_MAX) return fail_with(ENAMETOOLONG);
        memcpy(out->name, path, size);
        out->name[size] = 0;
        path += size;
    }
    return 0;
}

static int resolve(int directory_fd, const char *path, struct place *out)
{
    static const char own_descriptors[] = "/proc/self/fd/";
    const size_t prefix = sizeof own_descriptors - 1;
    const struct open_file *file;
    char *rest;

    if (strncmp(path, own_descriptors, prefix) == 0) {
        file = descriptor_get((int)strtol(path + prefix, &rest, 10));
        if (!file || !file->inode) return fail_with(ENOENT);
        *out = (struct place){.directory = file->inode}; /* an empty name stands for itself */
        return *rest ? walk(file->inode, rest, out) : 0;
    }
    if (*path == '/' || directory_fd == AT_FDCWD)
        return walk(machine_get(current->process->machine)->root, path, out);
    file = descriptor_get(directory_fd);
    if (!file) return -1;
    return file->inode ? walk(file->inode, path, out) : fail_with(ENOTDIR);
}

static struct inode *find_at(int directory_fd, const char *path, struct place *out)
{
    struct inode *inode;

    if (resolve(directory_fd, path, out) != 0) return NULL;
    inode = inode_at(out);
    if (!inode) errno = ENOENT;
    return inode;
}

struct inode *path_find(int directory_fd, const char *path)
{
    struct place place;

    return find_at(directory_fd, path, &place);
}

static int resolve_new(int directory_fd, const char *path, struct place *out)
{
    if (resolve(directory_fd, path, out) != 0) return -1;
    if (inode_at(out)) return fail_with(EEXIST);
    if (is_fault_due(current->process->faults.write, "failed name changes")) return fail_with(EIO);
    if (out->directory->is_metered && !machine_free_pages(out->directory->machine) && sim_one_in(4))
        return fail_with(ENOSPC);
    return 0;
}

struct inode *path_create(int directory_fd, const char *path, mode_t mode)
{
    struct place place;
    struct inode *inode;

    if (resolve_new(directory_fd, path, &place) != 0) return NULL;
    inode = inode_new(place.directory->machine, mode, place.directory->is_metered);
    change_name(NULL, &place, inode);
    sim_trace("create %s as inode %lu", path, (unsigned long)inode->number);
    return inode;
}

static void remove_tree(const struct place *place)
{
    struct inode *inode = inode_at(place);

    while (inode && inode->entries) {
        struct place child = {.directory = inode};

        (void)snprintf(child.name, sizeof child.name, "%s", inode->entries->name);
        remove_tree(&child);
    }
    if (inode) set_name(place, NULL);
}

void sim_machine_remove(unsigned machine, const char *path)
{
    struct place place;

    if (walk(machine_get(machine)->root, path, &place) != 0) return;
    remove_tree(&place);
    directory_sync(place.directory);
}

void sim_machine_damage(unsigned machine, const char *path)
{
    struct place place;
    struct inode *inode = walk(machine_get(machine)->root, path, &place) ? NULL : inode_at(&place);

    if (!inode) sim_fail("there is no file %s to damage", path);
    inode_damage(inode);
}

void sim_machine_replace_disk(unsigned number)
{
    struct machine *machine = machine_get(number);

    network_lose_power(number);
    processes_kill_on(number);
    while (machine->changes) drop_change(&machine->changes);
    sim_machine_remove(number, "/data");
    (void)add_directory(machine->root, "data", true);
}

/* ---- calls ---- */

int sys_mkdirat(int directory_fd, const char *path, mode_t mode)
{
    SWITCH_POINT();
    return path_create(directory_fd, path, S_IFDIR | mode) ? 0 : -1;
}

int sys_mkdir(const char *path, mode_t mode)
{
    return sys_mkdirat(AT_FDCWD, path, mode);
}

int sys_unlinkat(int directory_fd, const char *path, int flags)
{
    struct place place;
    struct inode *inode;

    SWITCH_POINT();
    inode = find_at(directory_fd, path, &place);
    if (!inode) return -1;
    if (S_ISDIR(inode->mode) != ((flags & AT_REMOVEDIR) != 0))
        return fail_with(S_ISDIR(inode->mode) ? EISDIR : ENOTDIR);
    if (inode->entries) return fail_with(ENOTEMPTY);
    if (is_fault_due(current->process->faults.write, "failed name changes")) return fail_with(EIO);
    sim_trace("remove %s", path);
    change_name(&place, NULL, inode);
    return 0;
}

int sys_unlink(const char *path)
{
    return sys_unlinkat(AT_FDCWD, path, 0);
}

int sys_rmdir(const char *path)
{
    return sys_unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int sys_renameat(int from_fd, const char *from_path, int to_fd, const char *to_path)
{
    struct place from, to;
    struct inode *inode, *replaced;

    SWITCH_POINT();
    inode = find_at(from_fd, from_path, &from);
    if (!inode || resolve(to_fd, to_path, &to) != 0) return -1;
    replaced = inode_at(&to);
    if (replaced == inode) return 0;
    if (from.directory->is_metered != to.directory->is_metered) return fail_with(EXDEV);
    if (replaced && S_ISDIR(replaced->mode) != S_ISDIR(inode->mode))
        return fail_with(S_ISDIR(inode->mode) ? ENOTDIR : EISDIR);
    if (replaced && replaced->entries) return fail_with(ENOTEMPTY);
    if (is_fault_due(current->process->faults.write, "failed name changes")) return fail_with(EIO);
    sim_trace("rename %s to %s", from_path, to_path);
    change_name(&from, &to, inode);
    return 0;
}

int sys_rename(const char *from, const char *to)
{
    return sys_renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int sys_linkat(int from_fd, const char *from_path, int to_fd, const char *to_path, int flags)
{
    struct inode *inode;
    struct place to;

    (void)flags;
    SWITCH_POINT();
    inode = path_find(from_fd, from_path);
    if (!inode || resolve_new(to_fd, to_path, &to) != 0) return -1;
    if (inode->is_metered != to.directory->is_metered) return fail_with(EXDEV);
    sim_trace("link %s to %s", from_path, to_path);
    change_name(NULL, &to, inode);
    return 0;
}

int sys_link(const char *from, const char *to)
{
    return sys_linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int sys_faccessat(int directory_fd, const char *path, int mode, int flags)
{
    (void)mode;
    (void)flags;
    return path_find(directory_fd, path) ? 0 : -1;
}

int sys_access(const char *path, int mode)
{
    return sys_faccessat(AT_FDCWD, path, mode, 0);
}

ssize_t sys_readlink(const char *path, char *buffer, size_t size)
{
    (void)buffer;
    (void)size;
    return path_find(AT_FDCWD, path) ? fail_with(EINVAL) : -1;
}

char *sys_getcwd(char *buffer, size_t size)
{
    (void)snprintf(buffer, size, "/");
    return buffer;
}

/* Workloads use plain absolute paths. */
char *sys_realpath(const char *path, char *out_path)
{
    if (!path_find(AT_FDCWD, path)) return NULL;
    if (!out_path || *path != '/' || strstr(path, "/.") || strstr(path, "//"))
        sim_fail("the simulator does not implement realpath for %s", path);
    (void)snprintf(out_path, PATH_MAX, "%s", path);
    return out_path;
}

/* ---- listings, which show the names of the moment at which they were opened ---- */

struct listing {
    int fd;
    size_t count, next;
    struct dirent entries[];
};

DIR *sys_fdopendir(int fd)
{
    const struct open_file *file = descriptor_get(fd);
    struct listing *listing;
    size_t count = 0;

    if (!file) return NULL;
    for (const struct directory_entry *e = file->inode->entries; e; e = e->next) count++;
    listing = sys_calloc(1, sizeof *listing + count * sizeof *listing->entries);
    if (!listing) return NULL;
    listing->fd = fd;
    for (const struct directory_entry *e = file->inode->entries; e; e = e->next) {
        struct dirent *entry = &listing->entries[listing->count++];

        entry->d_ino = e->inode->number;
        (void)snprintf(entry->d_name, sizeof entry->d_name, "%s", e->name);
    }
    return (DIR *)listing;
}

DIR *sys_opendir(const char *path)
{
    const int fd = sys_open(path, O_RDONLY | O_DIRECTORY);
    DIR *listing = fd < 0 ? NULL : sys_fdopendir(fd);

    if (fd >= 0 && !listing) (void)sys_close(fd);
    return listing;
}

struct dirent *sys_readdir(DIR *directory)
{
    struct listing *listing = (struct listing *)directory;

    SWITCH_POINT();
    return listing->next < listing->count ? &listing->entries[listing->next++] : NULL;
}

int sys_dirfd(DIR *directory)
{
    return ((const struct listing *)directory)->fd;
}

int sys_closedir(DIR *directory)
{
    const int fd = sys_dirfd(directory);

    sys_free(directory);
    return sys_close(fd);
}
