/* A layer's tar, kept without the contents of its files: those are in the layer's directory already. So each byte is
 * written once, and `shoal-monitor --join DIRECTORY PARTS` still writes the same tar. PARTS is a row of
 *   length (8 bytes), so many bytes of the tar; length of a path (8), offset and length in that file (8, 8), the path
 * with numbers in little-endian order. A path of no bytes stands for no file. */
#define _GNU_SOURCE
#include "trees.h"
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define HELD_MAX (64 * 1024)

static int root, parts = -1, whole = -1;
static int whole_file;              /* becomes `whole` when parts do not suffice */
static const char *parts_path;
static pid_t remover;
static int remover_pipe;
static struct buffer held;          /* bytes of the tar since the last file */

static void put_number(long long value) {
    uint64_t bytes = htole64((uint64_t)value);
    put(&bytes, sizeof bytes);
}

static void put_part(const char *path, const struct segment *segment) {
    put_number((long long)buffer_length(&held));
    if (buffer_length(&held) > 0) put(held.data + held.start, buffer_length(&held));
    buffer_drop(&held, buffer_length(&held));
    put_number((long long)strlen(path));
    put_number(segment->offset);
    put_number(segment->length);
    put(path, strlen(path));
}

static int create(const char *path) {
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) refuse_call(path);
    return fd;
}

/* The confined process must not reach the directory of the two files. So both are made now, and a process that reads
 * nothing of the archive removes the unused one when the pipe closes. */
static void start_remover(const char *whole_path) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0 || (remover = fork()) < 0) die("fork");
    remover_pipe = ends[1];
    close(ends[remover == 0 ? 1 : 0]);
    if (remover > 0) return;
    char byte;
    struct stat s;
    close(0);
    bool has_ended = read(ends[0], &byte, 1) == 0 && fstat(whole_file, &s) == 0;
    _exit(has_ended && unlink(s.st_size > 0 ? parts_path : whole_path) == 0 ? 0 : 1);
}

void parts_begin(const char *path, const char *whole_path) {
    if (*path == 0) return;
    parts_path = path;
    put_to(parts = create(path));
    whole_file = create(whole_path);
    start_remover(whole_path);
}

void parts_read_from(int directory) { root = directory; }

void parts_add(const void *data, size_t n) {
    if (whole >= 0) put(data, n);
    if (parts < 0) return;
    buffer_append(&held, data, n);
    if (buffer_length(&held) > HELD_MAX) put_part("", &(struct segment){ 0, 0 });
}

/* Contents that follow in the tar, and lie in this file. */
void parts_add_file(const char *path, const struct segment *segment) {
    if (parts >= 0 && segment->length > 0) put_part(path, segment);
}

/* These contents, as they pass. */
void parts_pass(const void *data, size_t n) { if (whole >= 0) put(data, n); }

/* ---- joining ---- */

static void read_all(FILE *file, void *data, size_t n) {
    if (fread(data, 1, n, file) != n) refuse("malformed", "the parts of the tar end early");
}

static long long read_number(FILE *file) {
    uint64_t bytes;
    read_all(file, &bytes, sizeof bytes);
    return (long long)le64toh(bytes);
}

/* Paths have no links: they are where the files were written. */
static int open_below(int directory, const char *path) {
    struct open_how how = { .flags = O_RDONLY | O_CLOEXEC, .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS };
    int fd = (int)syscall(SYS_openat2, directory, path, &how, sizeof how);
    return fd < 0 && errno == ENOSYS ? openat(directory, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : fd;
}

/* A link in the tar can put a file further down than one call reaches. */
static int open_file(int directory, char *path) {
    char *slash = strlen(path) < PATH_MAX ? NULL : memrchr(path, '/', PATH_MAX);
    if (slash == NULL) return open_below(directory, path);
    *slash = 0;
    int above = open_below(directory, path);
    *slash = '/';
    if (above < 0) return -1;
    int fd = open_file(above, slash + 1);
    close(above);
    return fd;
}

static void join(int directory, FILE *file) {
    static char piece[64 * 1024], path[8192];
    for (int next; (next = getc(file)) != EOF;) {
        ungetc(next, file);
        for (long long left = read_number(file); left > 0;) {
            size_t n = left < (long long)sizeof piece ? (size_t)left : sizeof piece;
            read_all(file, piece, n);
            put(piece, n);
            left -= (long long)n;
        }
        size_t length = (size_t)read_number(file);
        long long offset = read_number(file), size = read_number(file);
        if (length >= sizeof path) refuse("malformed", "a path of the tar's parts is too long");
        read_all(file, path, length);
        path[length] = 0;
        if (length == 0) continue;
        int fd = open_file(directory, path);
        if (fd < 0) refuse_call(path);
        put_contents(fd, offset, size);
        close(fd);
    }
}

int join_main(int argc, char **argv) {
    if (argc != 4) return 2;
    int directory = open(argv[2], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    FILE *file = fopen(argv[3], "re");
    if (directory < 0 || file == NULL) refuse_call(directory < 0 ? argv[2] : argv[3]);
    join(directory, file);
    flush_out();
    return 0;
}

/* An archive with a name twice: the first file's contents would be lost. From here on the whole tar is kept. */
void parts_keep_whole(void) {
    if (parts < 0) return;
    put_part("", &(struct segment){ 0, 0 });
    flush_out();
    FILE *file = fdopen(parts, "r");
    if (file == NULL || fseek(file, 0, SEEK_SET) != 0) refuse_call(parts_path);
    parts = -1;
    put_to(whole = whole_file);
    join(root, file);
    fclose(file);
}

void parts_end(void) {
    if (parts >= 0) put_part("", &(struct segment){ 0, 0 });
    flush_out();
    put_to(1);
    if (remover == 0) return;
    int status;
    close(remover_pipe);
    if (waitpid(remover, &status, 0) != remover || status != 0) refuse("failed", "the kept tar is incomplete");
}
