/* `shoal-monitor --list DIRECTORY`: what the build cache needs of the files below it (tree-checksum.ts), depth first
 * and in the order of bytes. Each record ends with a zero byte:
 *   MODE UID:GID SHA256 PATH   a small regular file; a directory has no SHA256
 *   0   PATH                   anything else, left to the caller with all below it: a link, a special or large file,
 *                              one with several names or extended attributes, one that cannot be read */
#define _GNU_SOURCE
#include "trees.h"
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#define SMALL_BYTES (256 * 1024)
#define LEVELS_MAX 100              /* each holds a descriptor */

static char path[LEVELS_MAX * (NAME_MAX + 1) + 1];

static bool hash_file(int fd, off_t size, char digest[65]) {
    static char data[SMALL_BYTES + 1];
    if (read(fd, data, sizeof data) != size) return false;
    struct sha256 hash;
    sha256_start(&hash);
    sha256_add(&hash, data, (size_t)size);
    sha256_text(&hash, digest);
    return true;
}

/* Opens a file or directory that this program describes itself; else -1. */
static int open_plain(int directory, const char *name, bool may_descend, struct stat *s) {
    if (fstatat(directory, name, s, AT_SYMLINK_NOFOLLOW) != 0) return -1;
    bool is_small = S_ISREG(s->st_mode) && s->st_nlink == 1 && s->st_size <= SMALL_BYTES;
    if (!is_small && !(S_ISDIR(s->st_mode) && may_descend)) return -1;
    int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || flistxattr(fd, NULL, 0) == 0) return fd;
    close(fd);
    return -1;
}

static void list(int directory, size_t end, int level) {
    struct names names = names_in(directory);
    for (size_t i = 0; i < names.count; i++) {
        struct stat s;
        char digest[65] = "", head[128] = "0   ";
        size_t length = (size_t)snprintf(path + end, NAME_MAX + 1, "%s", names.list[i]) + end;
        if (length - end > NAME_MAX) die("name");
        int fd = open_plain(directory, names.list[i], level < LEVELS_MAX, &s);
        bool is_plain = fd >= 0 && (S_ISDIR(s.st_mode) || hash_file(fd, s.st_size, digest));
        if (is_plain) snprintf(head, sizeof head, "%u %u:%u %s ", s.st_mode, s.st_uid, s.st_gid, digest);
        put(head, strlen(head));
        put(path, length + 1);
        if (is_plain && S_ISDIR(s.st_mode)) {
            path[length] = '/';
            list(fd, length + 1, level + 1);
        }
        if (fd >= 0) close(fd);
    }
    names_free(names);
}

int list_main(int argc, char **argv) {
    if (argc != 3) return 2;
    int root = open(argv[2], O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (root < 0) die(argv[2]);
    list(root, 0, 1);
    flush_out();
    return 0;
}
