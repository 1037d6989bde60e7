/* What the programs for trees of files share: pack.c, tree.c, survey.c, unpack.c, join.c. */
#ifndef SHOAL_TREES_H
#define SHOAL_TREES_H
#include "monitor.h"
#include <sys/stat.h>
#include <time.h>

#define BLOCK 512
#define CAPABILITY "security.capability"

/* output.c: buffered, to one descriptor at a time */
void put_to(int fd);                /* 1 until it is called */
void put(const void *data, size_t n);
void put_zeros(long long n);
void put_contents(int fd, long long offset, long long size);
void flush_out(void);
static inline long long padding(long long size) { return (BLOCK - size % BLOCK) % BLOCK; }

/* tree.c */
struct names { char **list; size_t count; };
struct names names_in(int directory);
void names_free(struct names names);
int open_pinned(int fd, int flags);
bool is_opaque(int directory);
bool is_mount_point(const char *path, const struct stat *s);
long long usage(int directory);
void remove_tree(int parent, const char *name);

/* refuse.c: the first word tells the daemon which error it is (agent/engine/files/refusal.ts) */
__attribute__((noreturn, format(printf, 2, 3))) void refuse(const char *kind, const char *text, ...);
__attribute__((noreturn)) void refuse_call(const char *path);

/* body.c: standard input, or the body of a request */
ssize_t read_input(char *to, size_t n);

/* read-tar.c: the archive in the input */
struct segment { long long offset, length; };
struct attribute { const char *name, *value; size_t length; };
struct entry {
    const char *name, *link;
    char type;                      /* '0' to '6' */
    mode_t mode;
    long long uid, gid, size;
    struct timespec mtime;
    dev_t device;
    const struct attribute *attributes;
    size_t attribute_count;
    const struct segment *segments; /* of the contents, in a file of `size` bytes */
    size_t segment_count;
};
bool tar_next(struct entry *e);     /* false at the end; all input is read then */
size_t tar_contents(const char **data, long long max); /* the next piece of the entry's contents */
void tar_hash(void);                /* before the first entry: tar_digest() is wanted */
void tar_digest(char text[65]);
long long tar_bytes(void);

/* parts.c: a tar without the contents of its files, which are in a directory */
void parts_begin(int root, const char *parts, const char *whole);
void parts_add(const void *data, size_t n);
void parts_add_file(const char *path, const struct segment *segment);
void parts_pass(const void *data, size_t n);
void parts_keep_whole(void);        /* before a file changes whose contents are needed */
void parts_end(void);
#endif
