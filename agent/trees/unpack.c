/* `shoal-monitor --unpack ROOT FLAGS BASE KIND OWNER UIDS GIDS PARTS WHOLE ENTRIES [DESTINATION SOURCE FLAGS]...`:
 * unpacks the tar on standard input, and prints its digest (of a layer), its length and the bytes of the files.
 *   ROOT         no path and no link in the archive leads out of it (place.c explains FLAGS)
 *   BASE         the directory below it that names begin at, without links; or "/" and its bytes in hexadecimal
 *   KIND         layer: an empty root gets a layer in overlayfs's format; layer-in-place: it has its files already;
 *                layer-of-files: the same as layer, but names that begin with .wh. are no whiteouts;
 *                files; files-of-same-kind: replaces no directory by another file, or the reverse
 *   OWNER        of all entries, UID:GID; empty: as in the archive
 *   UIDS, GIDS   ids of a user namespace, CONTAINER:HOST:SIZE,…
 *   PARTS, WHOLE where the tar is kept (parts.c), usually as parts; empty: it is not
 *   ENTRIES      the most that it may have; 0: any. After a comma: the most bytes
 *   DESTINATION  a path below ROOT where SOURCE is mounted
 * It is confined (confine.c) before it reads the first byte. */
#define _GNU_SOURCE
#include "confine.h"
#include "place.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#define WRITE_BEHIND (8 * 1024 * 1024) /* a layer's data starts to go to disk after so many bytes */
#define WRITE_ALONE (64 * 1024)        /* smaller files wait for the flush, which joins their writes */

static bool is_layer, has_whiteouts, is_in_place, keeps_kind, has_owner;
static unsigned owner_uid, owner_gid;
static const char *base, *uid_map, *gid_map;
static long long file_bytes;
static bool has_removed;            /* so the sum above is too high */

struct later { char *path; struct timespec mtime; };
struct list { struct later *items; size_t count, room; };
static struct list directories;     /* get their times at the end: files in them change these */
static struct list leftovers;       /* files of older storage drivers, to be removed at the end */

static void add_later(struct list *list, const char *path, struct timespec mtime) {
    if (list->count == list->room) {
        list->room = list->room * 2 + 64;
        list->items = realloc(list->items, list->room * sizeof *list->items);
        if (list->items == NULL) die("out of memory");
    }
    list->items[list->count++] = (struct later){ strdup(path), mtime };
}

/* ---- names ---- */

/* "a/./b/../c" is "a/c". Returns its last part and cuts it off; NULL: the directory itself. */
static char *parse(const char *name, char path[PLACE_MAX]) {
    size_t start = strlen(base), n = start;
    if (strlen(name) + start + 2 > PLACE_MAX) refuse("malformed", "%.100s…: File name too long", name);
    memcpy(path, base, start + 1);
    for (const char *part = name; *part != 0;) {
        size_t length = strcspn(part, "/");
        if (length == 2 && memcmp(part, "..", 2) == 0) {
            if (n == start) refuse("outside", "%s", name);
            while (n > start && path[n] != '/') n--;
        } else if (length > 1 || (length == 1 && *part != '.')) {
            path[n++] = '/';
            memcpy(path + n, part, length);
            n += length;
        }
        part += length + (part[length] == '/');
        path[n] = 0;
    }
    if (n == start) return NULL;
    char *last = strrchr(path, '/');
    *last = 0;
    return last + 1;
}

static const char *from_hexadecimal(const char *digits) {
    static unsigned char bytes[PLACE_MAX];
    if (strlen(digits) / 2 >= sizeof bytes) refuse("malformed", "File name too long");
    for (size_t i = 0; i < strlen(digits) / 2; i++) sscanf(digits + 2 * i, "%2hhx", &bytes[i]);
    return (const char *)bytes;
}

static const char *below(const char *path) { return path + (*path == '/'); }

/* ---- owners, permissions, times ---- */

static unsigned host_id(const char *map, long long id) {
    unsigned long container, host, size;
    for (; map != NULL && sscanf(map, "%lu:%lu:%lu", &container, &host, &size) == 3; map = strchr(map, ',')) {
        long long at = id < 0 ? -1 : id - (long long)container;
        if (at >= 0 && at < (long long)size) return (unsigned)(host + (unsigned long)at);
        map++;
    }
    refuse("unmapped-id", "Container ID %lld cannot be mapped to a host ID", id);
}

static void set_owner(int fd, const char *name, long long uid, long long gid) {
    if (here()->is_mapped) { uid = host_id(uid_map, uid); gid = host_id(gid_map, gid); }
    int flags = *name == 0 ? AT_EMPTY_PATH : AT_SYMLINK_NOFOLLOW;
    if (fchownat(fd, name, (uid_t)uid, (gid_t)gid, flags) != 0)
        refuse_call(path_here(name));
}

static void own(int fd, const char *name, const struct entry *e) {
    set_owner(fd, name, has_owner ? owner_uid : e->uid, has_owner ? owner_gid : e->gid);
}

static bool is_roots(const struct entry *e) {
    return !here()->is_mapped && (has_owner ? owner_uid == 0 && owner_gid == 0 : e->uid == 0 && e->gid == 0);
}

static bool is_kept(const char *attribute) {
    return strcmp(attribute, CAPABILITY) == 0 || strncmp(attribute, "user.", 5) == 0;
}

/* After the owner, whose change would take away capabilities and the set-user-id bit. */
static void finish(int fd, const char *name, const struct entry *e) {
    /* Each change of an inode is a transaction in the file system's journal. Most files need neither. */
    struct stat s;
    bool is_right = is_roots(e) && fstat(fd, &s) == 0 && s.st_uid == 0 && s.st_gid == 0 && S_ISREG(s.st_mode) &&
        (s.st_mode & 07777) == e->mode;
    if (!is_right) own(fd, "", e);
    if (!is_right && fchmod(fd, e->mode) != 0) refuse_call(name);
    for (size_t i = 0; i < e->attribute_count; i++) {
        const struct attribute *a = &e->attributes[i];
        if (!is_kept(a->name)) continue;
        if (fsetxattr(fd, a->name, a->value, a->length, 0) != 0 && errno != ENOTSUP) refuse_call(path_here(name));
    }
}

static void set_time(int fd, const char *name, struct timespec mtime) {
    struct timespec times[2] = { mtime, mtime };
    utimensat(fd, name, times, AT_SYMLINK_NOFOLLOW);
}

/* ---- files ---- */

static void go_to(const char *path, bool (*make)(const char *name)) {
    if (!enter(path, make)) refuse_call(path);
}

static bool make_missing(const char *name) {
    if (!here()->is_writable) refuse("read-only", "%s", path_here(name));
    if (mkdirat(here()->fd, name, 0755) != 0) refuse_call(path_here(name));
    if (here()->is_mapped) set_owner(here()->fd, name, 0, 0);
    if (has_whiteouts && strncmp(name, ".wh.", 4) == 0) add_later(&leftovers, path_here(name), (struct timespec){ 0 });
    return true;
}

/* Of a mount, only whether it is a directory. */
static bool stat_here(const char *name, struct stat *s) {
    const struct mount *mount = mount_here(name);
    if (mount == NULL) return fstatat(here()->fd, name, s, AT_SYMLINK_NOFOLLOW) == 0;
    *s = (struct stat){ .st_mode = mount->error == 0 ? S_IFDIR : S_IFREG };
    errno = mount->error;
    return errno == 0 || errno == ENOTDIR;
}

/* Removes what has the name, but keeps a directory for a directory. Returns whether it did. */
static bool make_room(const char *name, const struct entry *e) {
    struct stat s;
    if (!stat_here(name, &s)) {
        if (errno == ENOENT) return false;
        refuse_call(path_here(name));
    }
    bool is_directory = S_ISDIR(s.st_mode);
    if (is_directory && e->type == '5') return true;
    const char *path = path_here(name);
    if (keeps_kind && is_directory)
        refuse("in-the-way", "cannot overwrite directory \"/%s\" with non-directory \"%s\"", path, e->name);
    if (keeps_kind && e->type == '5')
        refuse("in-the-way", "cannot overwrite non-directory \"/%s\" with directory \"%s\"", path, e->name);
    if (has_mount_below(name))
        refuse("in-the-way", "unlinkat /%s: device or resource busy: something is mounted there", path);
    if (is_directory || s.st_size > 0) parts_keep_whole();
    has_removed = true;
    remove_tree(here()->fd, name);
    return false;
}

/* Until the file is finished nobody else may write to it, and only those may read it who may in the end. */
static int create(const char *name, const struct entry *e) {
    bool is_final = is_roots(e) && (e->mode & 07022) == 0 && (e->mode >> 3 & 7) == (e->mode & 7);
    return openat(here()->fd, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, is_final ? e->mode : 0600);
}

static void write_segment(int fd, const char *name, const struct segment *segment) {
    long long offset = segment->offset, last = offset + segment->length, begun = offset;
    parts_add_file(path_here(name), segment);
    while (offset < last) {
        const char *data;
        size_t n = tar_contents(&data, last - offset);
        for (size_t done = 0; done < n;) {
            ssize_t written = pwrite(fd, data + done, n - done, offset);
            if (written < 0 && errno == EINTR) continue;
            if (written < 0) refuse_call(path_here(name));
            done += (size_t)written;
            offset += written;
        }
        if (is_layer && offset - begun >= (offset == last ? WRITE_ALONE : WRITE_BEHIND)) {
            sync_file_range(fd, begun, offset - begun, SYNC_FILE_RANGE_WRITE);
            begun = offset;
        }
    }
}

static void put_file(const char *name, const struct entry *e) {
    if (mount_here(name) != NULL) make_room(name, e);
    int fd = create(name, e);
    if (fd < 0 && errno == EEXIST) {
        make_room(name, e);
        fd = create(name, e);
    }
    if (fd < 0) refuse_call(path_here(name));
    for (size_t i = 0; i < e->segment_count; i++) write_segment(fd, name, &e->segments[i]);
    bool has_holes = e->segment_count != 1 || e->segments[0].length != e->size;
    if (has_holes && e->size > 0 && ftruncate(fd, e->size) != 0) refuse_call(path_here(name));
    finish(fd, name, e);
    struct timespec times[2] = { e->mtime, e->mtime };
    futimens(fd, times);
    if (close(fd) != 0) refuse_call(path_here(name));
    file_bytes = size_sum(file_bytes, e->size);
}

static void put_directory(const char *name, const struct entry *e) {
    bool is_mount = mount_here(name) != NULL;
    if (!make_room(name, e) && mkdirat(here()->fd, name, 0755) != 0) refuse_call(path_here(name));
    if (is_mount) return;
    int fd = openat(here()->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) refuse_call(path_here(name));
    finish(fd, name, e);
    close(fd);
    add_later(&directories, path_here(name), e->mtime);
}

static void put_link(const char *name, const char *parent, const struct entry *e) {
    char path[PLACE_MAX];
    const char *target = parse(e->link, path);
    if (target == NULL) refuse("malformed", "%s: Invalid argument", e->name);
    if (strcmp(path, parent) == 0 && strcmp(target, name) == 0) return;
    go_to(below(path), NULL);
    int fd = fcntl(here()->fd, F_DUPFD_CLOEXEC, 0);
    go_to(below(parent), NULL);
    make_room(name, e);
    if (linkat(fd, target, here()->fd, name, 0) != 0) {
        if (errno == ENOENT) refuse("malformed", "%s is a hard link to %s, which does not exist", e->name, e->link);
        refuse_call(path_here(name));
    }
    close(fd);
}

/* Permissions come with the file: chmod(2) would follow a link that a container puts in its place meanwhile. */
static void put_special(const char *name, const struct entry *e) {
    mode_t type = e->type == '3' ? S_IFCHR : e->type == '4' ? S_IFBLK : S_IFIFO;
    make_room(name, e);
    int failed = e->type == '2' ? symlinkat(e->link, here()->fd, name)
        : mknodat(here()->fd, name, type | e->mode, e->device);
    if (failed != 0) refuse_call(path_here(name));
    own(here()->fd, name, e);
    set_time(here()->fd, name, e->mtime);
}

/* ---- layers: a file .wh.NAME says that NAME of the layers below is deleted ---- */

static void hide(const char *name) {
    if (strcmp(name, ".wh..wh..opq") == 0) {
        int fd = open_here();
        if (fd < 0 || fsetxattr(fd, "trusted.overlay.opaque", "y", 1, 0) != 0) refuse_call(path_here(name));
        close(fd);
        return;
    }
    const char *hidden = name + 4;
    if (*hidden == 0 || strcmp(hidden, ".") == 0 || strcmp(hidden, "..") == 0) return;
    if (mknodat(here()->fd, hidden, S_IFCHR, 0) != 0 && errno != EEXIST) refuse_call(path_here(hidden));
}

/* Notes where the contents are. */
static void pass_entry(const char *parent, const char *name, const struct entry *e) {
    char path[PLACE_MAX + 256];
    snprintf(path, sizeof path, "%s%s%s", below(parent), *below(parent) == 0 ? "" : "/", name);
    for (size_t i = 0; e->type == '0' && i < e->segment_count; i++) {
        const char *data;
        parts_add_file(path, &e->segments[i]);
        for (long long left = e->segments[i].length; left > 0;) left -= (long long)tar_contents(&data, left);
    }
    file_bytes = size_sum(file_bytes, e->size);
}

static void put_entry(const struct entry *e) {
    char parent[PLACE_MAX];
    const char *name = parse(e->name, parent);
    if (is_in_place) {
        if (name != NULL) pass_entry(parent, name, e);
        return;
    }
    if (name == NULL) {
        /* A layer's root directory is that of its containers. */
        if (!is_layer || e->type != '5') return;
        go_to("", NULL);
        int fd = open_here();
        if (fd < 0) refuse_call(e->name);
        finish(fd, e->name, e);
        close(fd);
        add_later(&directories, "", e->mtime);
        return;
    }
    go_to(below(parent), make_missing);
    if (!here()->is_writable) refuse("read-only", "%s", path_here(name));
    if (has_whiteouts && strncmp(name, ".wh.", 4) == 0) {
        if (strncmp(name, ".wh..wh.", 8) != 0 || strcmp(name, ".wh..wh..opq") == 0) { hide(name); return; }
        add_later(&leftovers, path_here(name), e->mtime);
    }
    if (e->type == '0') put_file(name, e);
    else if (e->type == '5') put_directory(name, e);
    else if (e->type == '1') put_link(name, parent, e);
    else put_special(name, e);
}

static void remove_leftovers(void) {
    for (size_t i = 0; i < leftovers.count; i++) {
        char *path = leftovers.items[i].path, *slash = strrchr(path, '/');
        parts_keep_whole();
        if (slash != NULL) *slash = 0;
        if (!enter(slash == NULL ? "" : path, NULL)) continue;
        remove_tree(here()->fd, slash == NULL ? path : slash + 1);
        has_removed = true;
    }
}

/* Directories that were replaced meanwhile have no time to get. */
static void set_times(void) {
    for (size_t i = directories.count; i-- > 0;) {
        char *path = directories.items[i].path, *slash = strrchr(path, '/');
        char *name = slash == NULL ? path : slash + 1;
        struct stat s;
        if (slash != NULL) *slash = 0;
        if (!enter(slash == NULL ? "" : path, NULL)) continue;
        if (*name == 0) name = ".";
        if (fstatat(here()->fd, name, &s, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(s.st_mode))
            set_time(here()->fd, name, directories.items[i].mtime);
    }
}

/* `shoal-monitor --pipe COUNT …`: a program with so many arguments, whose output another one reads. */
int pipe_main(int argc, char **argv) {
    int ends[2], count = argc < 4 ? 0 : atoi(argv[2]), status;
    if (count < 1 || argc < count + 4 || pipe2(ends, O_CLOEXEC) != 0) return 2;
    fcntl(ends[1], F_SETPIPE_SZ, PIPE_BYTES);
    pid_t packer = fork();
    if (packer < 0) die("fork");
    if (packer == 0) {
        dup2(ends[1], 1);
        close(ends[0]);
        close(ends[1]);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        argv[count + 3] = NULL;
        exit(pack_main(count + 1, argv + 2));
    }
    dup2(ends[0], 0);
    close(ends[0]);
    close(ends[1]);
    int failed = unpack_main(argc - count - 2, argv + count + 2);
    if (waitpid(packer, &status, 0) != packer || status != 0) refuse("malformed", "packing failed");
    return failed;
}

int unpack_main(int argc, char **argv) {
    if (argc < 12 || (argc - 12) % 3 != 0) return 2;
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    umask(0);
    base = *argv[4] == '/' ? from_hexadecimal(argv[4] + 1) : argv[4];
    has_whiteouts = strcmp(argv[5], "layer") == 0;
    is_layer = has_whiteouts || strcmp(argv[5], "layer-of-files") == 0;
    is_in_place = strcmp(argv[5], "layer-in-place") == 0;
    keeps_kind = strcmp(argv[5], "files-of-same-kind") == 0;
    has_owner = sscanf(argv[6], "%u:%u", &owner_uid, &owner_gid) == 2;
    uid_map = argv[7];
    gid_map = argv[8];
    parts_begin(argv[9], argv[10]);
    places_begin(argv[2], argv[3], argv + 12, (argc - 12) / 3);
    parts_read_from(here()->fd);
    unsigned needs = NEEDS_FILES | (has_whiteouts ? NEEDS_OPAQUE : 0) | (*argv[9] != 0 ? NEEDS_READING : 0);
    confine(here()->fd, is_in_place ? 0 : needs);
    if (is_layer || is_in_place) tar_hash();
    long long entries = 0, entries_max = atoll(argv[11]);
    static long long bytes_max;
    if (sscanf(argv[11], "%*d,%lld", &bytes_max) == 1) limit_input(&bytes_max);
    for (struct entry e; tar_next(&e);) {
        if (++entries > entries_max && entries_max > 0)
            refuse("malformed", "a layer has more than %lld files", entries_max);
        put_entry(&e);
    }
    remove_leftovers();
    set_times();
    parts_end();
    char digest[65] = "-";
    if (is_layer || is_in_place) tar_digest(digest);
    go_to("", NULL);
    printf("%s %lld %lld\n", digest, tar_bytes(), has_removed && is_layer ? usage(open_here()) : file_bytes);
    return 0;
}
