/* `shoal-monitor --usage DIRECTORY...`: bytes of the files below each directory, a line each; hard links count once.
 * `shoal-monitor --changes UPPER LOWER...`: what an overlay's upper directory changes in the lower ones (topmost
 * first), as overlay-changes.ts does: A, C or D and a path for each, ended by a zero byte.
 * `shoal-monitor --remove PATH`: removes a tree of any depth without following a link. Also what pack.c shares. */
#define _GNU_SOURCE
#include "trees.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

/* Opens again what a descriptor with O_PATH stands for. Needs /proc. */
int open_pinned(int fd, int flags) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return open(path, flags | O_CLOEXEC);
}

/* What the runtime creates in every container to mount something on (overlay-changes.ts). */
bool is_mount_point(const char *path, const struct stat *s) {
    static const char *const names[] = {
        ".dockerenv", "dev", "dev/console", "dev/pts", "dev/shm", "dev/mqueue", "proc", "sys", "etc/hosts",
        "etc/hostname", "etc/resolv.conf", "etc/mtab",
    };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(path, names[i]) == 0)
            return S_ISDIR(s->st_mode) || (S_ISREG(s->st_mode) && s->st_size == 0) || S_ISCHR(s->st_mode) ||
                (S_ISLNK(s->st_mode) && strcmp(path, "etc/mtab") == 0);
    return false;
}

/* Whether a directory hides the contents of lower layers. */
bool is_opaque(int directory) {
    char value[2];
    return fgetxattr(directory, "trusted.overlay.opaque", value, sizeof value) == 1 && *value == 'y';
}

static bool is_whiteout(const struct stat *s) { return S_ISCHR(s->st_mode) && s->st_rdev == 0; }

static int by_bytes(const void *a, const void *b) { return strcmp(*(char *const *)a, *(char *const *)b); }

/* Names in a directory that is open for reading, in the order of bytes. */
struct names names_in(int directory) {
    struct names names = { 0 };
    size_t room = 0;
    int fd = fcntl(directory, F_DUPFD_CLOEXEC, 0);
    DIR *entries = fd < 0 ? NULL : fdopendir(fd);
    if (entries == NULL) die("directory");
    for (struct dirent *e; (e = readdir(entries)) != NULL;) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        if (names.count == room) {
            room = room * 2 + 64;
            names.list = realloc(names.list, room * sizeof *names.list);
            if (names.list == NULL) die("out of memory");
        }
        names.list[names.count++] = strdup(e->d_name);
    }
    closedir(entries);
    if (names.count > 0) qsort(names.list, names.count, sizeof *names.list, by_bytes);
    return names;
}

void names_free(struct names names) {
    for (size_t i = 0; i < names.count; i++) free(names.list[i]);
    free(names.list);
}

/* ---- usage ---- */

struct seen { dev_t dev; ino_t ino; struct seen *next; };
static struct seen *seen[4096];

static bool is_new(const struct stat *s) {
    struct seen **at = &seen[s->st_ino % (sizeof seen / sizeof *seen)];
    for (struct seen *i = *at; i != NULL; i = i->next) if (i->ino == s->st_ino && i->dev == s->st_dev) return false;
    struct seen *i = malloc(sizeof *i);
    if (i == NULL) die("out of memory");
    *i = (struct seen){ s->st_dev, s->st_ino, *at };
    *at = i;
    return true;
}

/* What vanishes meanwhile, or cannot be read, does not count. Closes the descriptor. */
long long usage(int directory) {
    DIR *entries = directory < 0 ? NULL : fdopendir(directory);
    long long bytes = 0;
    if (entries == NULL) return 0;
    for (struct dirent *e; (e = readdir(entries)) != NULL;) {
        struct stat s;
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        if (fstatat(dirfd(entries), e->d_name, &s, AT_SYMLINK_NOFOLLOW) != 0) continue;
        if (S_ISDIR(s.st_mode)) {
            int below = openat(dirfd(entries), e->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
            bytes = size_sum(bytes, usage(below));
        } else if (s.st_nlink == 1 || is_new(&s)) bytes = size_sum(bytes, s.st_size);
    }
    closedir(entries);
    return bytes;
}

int usage_main(int argc, char **argv) {
    for (int i = 2; i < argc; i++) {
        printf("%lld\n", usage(open(argv[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC)));
        memset(seen, 0, sizeof seen);
    }
    return 0;
}

/* ---- changes ---- */

static struct buffer changes;

static void add_change(char kind, const char *path) {
    buffer_append(&changes, &kind, 1);
    buffer_append(&changes, path, strlen(path) + 1);
}

/* Directories that merge into one, topmost first. */
struct lower { int *list; int count; };

/* Finds an entry in the lower directories. Returns whether it is there. */
static bool look_down(struct lower lower, const char *name, struct stat *found, struct lower *below) {
    bool is_there = false;
    below->list = malloc(((size_t)lower.count + 1) * sizeof *below->list);
    if (below->list == NULL) die("out of memory");
    for (int i = 0; i < lower.count; i++) {
        struct stat s;
        if (fstatat(lower.list[i], name, &s, AT_SYMLINK_NOFOLLOW) != 0) continue;
        if (is_whiteout(&s)) break;
        if (!is_there) *found = s;
        is_there = true;
        if (!S_ISDIR(s.st_mode)) break;
        int fd = openat(lower.list[i], name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0) below->list[below->count++] = fd;
    }
    return is_there;
}

static void lower_free(struct lower lower) {
    for (int i = 0; i < lower.count; i++) close(lower.list[i]);
    free(lower.list);
}

static void compare(int upper, struct lower lower, const char *path);

static void compare_entry(int upper, struct lower lower, const char *path, const char *name) {
    struct stat s, old = { 0 };
    struct lower below = { 0 };
    if (fstatat(upper, name, &s, AT_SYMLINK_NOFOLLOW) != 0) return;
    char *here;
    if (asprintf(&here, "%s/%s", path, name) < 0) die("out of memory");
    bool was_there = look_down(lower, name, &old, &below), is_hidden = false;
    if (is_whiteout(&s)) {
        if (was_there) add_change('D', here);
    } else {
        /* A directory stands before what is in it, and is taken back when neither it nor that has changed. */
        size_t before = changes.end;
        add_change(was_there ? 'C' : 'A', here);
        size_t inside = changes.end;
        if (S_ISDIR(s.st_mode)) {
            int fd = openat(upper, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
            if (fd >= 0) {
                is_hidden = is_opaque(fd);
                compare(fd, is_hidden ? (struct lower){ 0 } : below, here);
                close(fd);
            }
        }
        bool is_same = S_ISDIR(s.st_mode) && was_there && S_ISDIR(old.st_mode) && !is_hidden &&
            s.st_mode == old.st_mode && s.st_uid == old.st_uid && s.st_gid == old.st_gid;
        if (changes.end == inside && (is_same || is_mount_point(here + 1, &s))) changes.end = before;
    }
    free(here);
    lower_free(below);
}

static void compare(int upper, struct lower lower, const char *path) {
    struct names names = names_in(upper);
    for (size_t i = 0; i < names.count; i++) compare_entry(upper, lower, path, names.list[i]);
    names_free(names);
}

int changes_main(int argc, char **argv) {
    int upper = argc > 2 ? open(argv[2], O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (upper < 0) die("upper directory");
    struct lower lower = { calloc((size_t)argc, sizeof(int)), 0 };
    for (int i = 3; i < argc; i++) {
        int fd = open(argv[i], O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0) lower.list[lower.count++] = fd;
    }
    compare(upper, lower, "");
    if (buffer_length(&changes) == 0) return 0;
    return fwrite(changes.data + changes.start, 1, buffer_length(&changes), stdout) != buffer_length(&changes);
}

/* ---- remove ---- */

/* A directory on the way down. Its names before `next` are removed. */
struct level { struct names names; size_t next; dev_t dev; ino_t ino; struct level *up; };

/* Returns false for a directory. */
static bool remove_file(int directory, const char *name) {
    if (unlinkat(directory, name, 0) == 0 || errno == ENOENT) return true;
    if (errno != EISDIR) die(name);
    return false;
}

static void remove_empty(int directory, const char *name) {
    if (unlinkat(directory, name, AT_REMOVEDIR) != 0 && errno != ENOENT) die(name);
}

/* Replaces the open directory by one in it. */
static struct stat change_to(int *directory, const char *name) {
    struct stat s;
    int fd = openat(*directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &s) != 0) die(name);
    if (*directory >= 0) close(*directory);
    *directory = fd;
    return s;
}

static struct level *descend(int *directory, const char *name, struct level *up) {
    struct stat s = change_to(directory, name);
    struct level *level = malloc(sizeof *level);
    if (level == NULL) die("out of memory");
    *level = (struct level){ names_in(*directory), 0, s.st_dev, s.st_ino, up };
    return level;
}

/* Holds one directory open, whatever the depth. The way back is "..", which must still be where it came from: a
 * running container may move directories. */
void remove_tree(int parent, const char *name) {
    if (remove_file(parent, name)) return;
    int fd = parent == AT_FDCWD ? parent : fcntl(parent, F_DUPFD_CLOEXEC, 0);
    for (struct level *level = descend(&fd, name, NULL); level != NULL;) {
        if (level->next < level->names.count) {
            const char *entry = level->names.list[level->next];
            if (remove_file(fd, entry)) level->next++;
            else level = descend(&fd, entry, level);
            continue;
        }
        struct level *up = level->up;
        names_free(level->names);
        free(level);
        if ((level = up) == NULL) break;
        struct stat s = change_to(&fd, "..");
        if (s.st_dev != level->dev || s.st_ino != level->ino) { errno = ESTALE; die(name); }
        remove_empty(fd, level->names.list[level->next++]);
    }
    close(fd);
    remove_empty(parent, name);
}

int remove_main(int argc, char **argv) {
    if (argc != 3) return 2;
    remove_tree(AT_FDCWD, argv[2]);
    return 0;
}
