/* Finds directories below a root that no path leads out of, even while a process changes them: each part is opened
 * relative to the directory before, links are resolved the same way, and ".." returns to the descriptor that is open
 * already. As confined-root.ts does. */
#define _GNU_SOURCE
#include "place.h"
#include "confine.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LEVELS_MAX 1000
#define LINKS_MAX 40

static struct place levels[LEVELS_MAX + 1]; /* the directory that was used last, and those above it */
static int top;
static char where[PLACE_MAX];       /* its path, without links */
static struct mount *mounts;
static int mount_count;

static struct place place_of(const char *path, const char *flags) {
    bool is_mapped = strchr(flags, 'm') != NULL, is_writable = strchr(flags, 'w') != NULL;
    return (struct place){ .fd = open_fenced(path, is_writable), .is_mapped = is_mapped, .is_writable = is_writable };
}

/* Opens all sources now: confine() hides their paths. */
void places_begin(const char *root, const char *flags, char **groups, int count) {
    levels[0] = place_of(root, flags);
    if (levels[0].fd < 0) refuse_call(root);
    mounts = calloc((size_t)count + 1, sizeof *mounts);
    if (mounts == NULL) die("out of memory");
    for (; mount_count < count; mount_count++, groups += 3) {
        struct place place = place_of(groups[1], groups[2]);
        mounts[mount_count] = (struct mount){ groups[0], place, place.fd < 0 ? errno : 0 };
    }
}

const struct place *here(void) { return &levels[top]; }

int open_here(void) { return openat(levels[top].fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC); }

const char *path_here(const char *name) {
    static char path[PLACE_MAX + 256];
    size_t n = levels[top].end;
    memcpy(path, where, n);
    if (n > 0) path[n++] = '/';
    strncpy(path + n, name, sizeof path - n - 1);
    return path;
}

const struct mount *mount_here(const char *name) {
    if (mount_count == 0) return NULL;
    const char *path = path_here(name);
    for (int i = 0; i < mount_count; i++) if (strcmp(mounts[i].destination, path) == 0) return &mounts[i];
    return NULL;
}

bool has_mount_below(const char *name) {
    const char *path = path_here(name);
    size_t n = strlen(path);
    for (int i = 0; i < mount_count; i++) {
        const char *destination = mounts[i].destination;
        if (strncmp(destination, path, n) == 0 && (destination[n] == '/' || destination[n] == 0)) return true;
    }
    return false;
}

static void return_to(int level) {
    while (top > level) close(levels[top--].fd);
    where[levels[top].end] = 0;
}

/* How many parts of the path are open, which it no longer has then. */
static int skip_open(const char **path) {
    int same = 0;
    for (; same < top; same++) {
        const char *part = where + levels[same].end + (levels[same].end > 0);
        size_t n = levels[same + 1].end - (size_t)(part - where);
        if (strncmp(*path, part, n) != 0 || ((*path)[n] != '/' && (*path)[n] != 0)) break;
        *path += n + ((*path)[n] == '/');
    }
    return same;
}

static int open_child(const char *name, struct place *found) {
    const struct mount *mount = mount_here(name);
    *found = mount == NULL ? levels[top] : mount->place;
    if (mount == NULL) found->fd = openat(found->fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    else if (mount->error == 0) found->fd = fcntl(found->fd, F_DUPFD_CLOEXEC, 0);
    else errno = mount->error;
    return found->fd;
}

static bool go_down(const char *name, struct place found) {
    size_t end = levels[top].end, n = strlen(name);
    if (top == LEVELS_MAX || end + n + 2 > sizeof where) {
        close(found.fd);
        errno = ENAMETOOLONG;
        return false;
    }
    if (end > 0) where[end++] = '/';
    memcpy(where + end, name, n + 1);
    found.end = end + n;
    levels[++top] = found;
    return true;
}

/* What a link says, and then the rest of the path. NULL: it is no link. */
static char *through_link(const char *name, const char *rest, size_t *from_link) {
    char target[4097], *next;
    ssize_t n = readlinkat(levels[top].fd, name, target, sizeof target - 1);
    if (n < 0) { errno = ENOTDIR; return NULL; }
    target[n] = 0;
    if (*target == '/') return_to(0);
    if (asprintf(&next, "%s/%s", target, rest) < 0) die("out of memory");
    *from_link = (size_t)n;
    return next;
}

static bool go(const char *name, bool (*make)(const char *name)) {
    struct place found;
    if (strcmp(name, "..") == 0) { return_to(top > 0 ? top - 1 : 0); return true; }
    if (*name == 0 || strcmp(name, ".") == 0) return true;
    if (open_child(name, &found) < 0) {
        if (errno != ENOENT || make == NULL || !make(name) || open_child(name, &found) < 0) return false;
    }
    return go_down(name, found);
}

bool enter(const char *path, bool (*make)(const char *name)) {
    return_to(skip_open(&path));
    char *todo = strdup(path);
    size_t from_link = 0;           /* so many bytes are those of a link: nothing is made for them */
    int links = 0;
    bool is_here = true;
    for (char *at = todo; is_here && *at != 0;) {
        char *name = at, *slash = strchrnul(at, '/');
        at = slash + (*slash != 0);
        *slash = 0;
        if (go(name, (size_t)(name - todo) < from_link ? NULL : make)) continue;
        char *next = errno != ENOTDIR && errno != ELOOP ? NULL : through_link(name, at, &from_link);
        is_here = next != NULL && ++links <= LINKS_MAX;
        if (next != NULL && !is_here) errno = ELOOP;
        if (next != NULL) { free(todo); at = todo = next; }
    }
    free(todo);
    return is_here;
}
