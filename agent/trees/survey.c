/* `shoal-monitor --survey DIRECTORY KINDS EARLIER_MS SINCE_MS`: one scan of a volume for its transfer
 * (src/features/volumes/node/transfer/survey.ts). Prints the records whose letter is in KINDS, each ended by NUL:
 *   c PATH          no directory, with a ctime of SINCE_MS or later
 *   e PATH          no directory, with a ctime from EARLIER_MS up to SINCE_MS
 *   h PATH          no directory, with several hard links
 *   l PATH          a large file
 *   d DIGEST PATH   a directory; the letter is D if its ctime is EARLIER_MS or later
 *   t TOTALS        bytes on disk, files, large files, bytes in holes
 * Paths begin with ./ because rsync takes # and ; for comments. No symbolic link is followed. */
#define _GNU_SOURCE
#include "trees.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LARGE_FILE (16 * 1024 * 1024) /* LARGE_FILE_BYTES of source.ts */
#define HOLE_MIN 8192                 /* less may be the rounding or inline data of a file system */
#define DIGEST_LENGTH 32

static const char *kinds;
static long long earlier_ms, since_ms, bytes, files, large_files, hole_bytes;
static char path[PATH_MAX] = "./";

static void put_record(char kind, const char *digest) {
    if (strchr(kinds, kind == 'D' ? 'd' : kind) == NULL) return;
    put(&kind, 1);
    if (digest != NULL) put(digest, DIGEST_LENGTH);
    put(path, strlen(path) + 1);
}

static long long ctime_ms(const struct stat *s) { return s->st_ctim.tv_sec * 1000LL + s->st_ctim.tv_nsec / 1000000; }

/* What rsync's quick check compares. Sizes of directories and link counts differ between equal trees. */
static void hash_metadata(struct sha256 *hash, const struct stat *s) {
    long long fields[] = {
        s->st_mode, s->st_uid, s->st_gid, s->st_mtim.tv_sec, s->st_mtim.tv_nsec,
        S_ISREG(s->st_mode) ? s->st_size : 0, (long long)s->st_rdev,
    };
    sha256_add(hash, fields, sizeof fields);
}

static void survey_file(int directory, const char *name, const struct stat *s, struct sha256 *hash) {
    static char target[PATH_MAX];
    ssize_t length = S_ISLNK(s->st_mode) ? readlinkat(directory, name, target, sizeof target - 1) : 0;
    target[length < 0 ? 0 : length] = 0;
    hash_metadata(hash, s);
    sha256_add(hash, target, strlen(target) + 1);
    if (ctime_ms(s) >= since_ms) put_record('c', NULL);
    else if (ctime_ms(s) >= earlier_ms) put_record('e', NULL);
    if (s->st_nlink > 1) put_record('h', NULL);
    if (!S_ISREG(s->st_mode)) return;
    long long stored = s->st_blocks * 512LL;
    files++;
    bytes += stored / (s->st_nlink > 1 ? (long long)s->st_nlink : 1);
    if (s->st_size - stored >= HOLE_MIN) hole_bytes = size_sum(hole_bytes, s->st_size - stored);
    if (s->st_size < LARGE_FILE) return;
    large_files++;
    put_record('l', NULL);
}

/* Files of a running service come and go during the scan. */
static void pass_over_vanished(void) {
    if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP) die(path);
}

/* `path` is that of the directory, with a slash at its end. Its digest covers the path, its own metadata and that of
 * its entries, but of subdirectories only the names. Closes the descriptor. */
static void survey(int directory) {
    struct stat own, s;
    struct sha256 hash;
    char digest[65];
    size_t end = strlen(path);
    if (fstat(directory, &own) != 0) die(path);
    sha256_start(&hash);
    sha256_add(&hash, path, end + 1);
    hash_metadata(&hash, &own);
    struct names names = names_in(directory);
    for (size_t i = 0; i < names.count; i++) {
        const char *name = names.list[i];
        errno = ENAMETOOLONG;
        if (end + strlen(name) + 2 > sizeof path) die("path");
        strcpy(path + end, name);
        if (fstatat(directory, name, &s, AT_SYMLINK_NOFOLLOW) != 0) { pass_over_vanished(); continue; }
        if (S_ISDIR(s.st_mode)) strcat(path + end, "/");
        sha256_add(&hash, path + end, strlen(path + end) + 1);
        if (!S_ISDIR(s.st_mode)) { survey_file(directory, name, &s, &hash); continue; }
        int below = openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (below >= 0) survey(below);
        else pass_over_vanished();
    }
    names_free(names);
    path[end] = 0;
    /* Read last, the ctime also shows an entry that has vanished during the scan. */
    if (fstat(directory, &own) != 0) die(path);
    close(directory);
    sha256_text(&hash, digest);
    put_record(ctime_ms(&own) >= earlier_ms ? 'D' : 'd', digest);
}

int survey_main(int argc, char **argv) {
    if (argc != 6) return 2;
    int root = open(argv[2], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root < 0) die(argv[2]);
    kinds = argv[3];
    earlier_ms = atoll(argv[4]);
    since_ms = atoll(argv[5]);
    survey(root);
    snprintf(path, sizeof path, "%lld %lld %lld %lld", bytes, files, large_files, hole_bytes);
    put_record('t', NULL);
    flush_out();
    return 0;
}
