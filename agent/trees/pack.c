/* `shoal-monitor --pack START NAME SELECTION UIDS GIDS [DESTINATION SOURCE IDS]...`: writes a tar of a directory to
 * standard output, as agent/engine/files/pack-tree.ts does, at a tenth of the processor time. Only this
 * one notes attributes in the layers of builds.
 *   START        the directory, or a file; no link below it is followed
 *   NAME         path of the first entry; empty: only what is in it
 *   SELECTION    all, layer or layer-without-mount-points (pack-arguments.ts)
 *   UIDS, GIDS   ids of a user namespace, CONTAINER:HOST:SIZE,…; empty: none
 *   DESTINATION  a path below START where SOURCE is mounted. IDS: 1 when its owners are those of the namespace; the
 *                first such argument group, with an empty DESTINATION, is about START itself. IDS g[UID:GID][/MODE]
 *                grafts instead: the empty directory DESTINATION gets the entries of SOURCE, with that owner
 *                and mode */
#define _GNU_SOURCE
#include "trees.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#define NAME_LENGTH 100
#define ID_MAX 07777777
#define SIZE_MAX_OCTAL 077777777777LL
#define OVERFLOW_ID 65534           /* owner of files whose owner is not mapped */

static bool is_layer, skips_mount_points;
static const char *uid_map, *gid_map;
static char **mounts;               /* groups of three */
static int mount_count;
static bool has_owner, has_mode;    /* within a graft */
static unsigned owner_uid, owner_gid, graft_mode;

struct member {
    const char *name, *link;        /* link: "" for none */
    char type;
    mode_t mode;
    unsigned uid, gid;
    long long size, mtime;
    dev_t device;
    const char *capability;
    size_t capability_length;
    char attributes[65];            /* digest of further extended attributes; "" for none */
};

/* ---- headers: POSIX.1-2001 (pax), with an extended header where the old fields do not suffice ---- */

static void octal(char *field, int width, long long value) {
    for (int i = width - 2; i >= 0; i--, value /= 8) field[i] = (char)('0' + value % 8);
    field[width - 1] = 0;
}

static long long between(long long value, long long max) { return value < 0 ? 0 : value > max ? max : value; }

static void put_block(const struct member *m) {
    char block[BLOCK] = { 0 };
    memcpy(block, m->name, strnlen(m->name, NAME_LENGTH));
    octal(block + 100, 8, m->mode & 07777);
    octal(block + 108, 8, between(m->uid, ID_MAX));
    octal(block + 116, 8, between(m->gid, ID_MAX));
    octal(block + 124, 12, between(m->size, SIZE_MAX_OCTAL));
    octal(block + 136, 12, between(m->mtime, SIZE_MAX_OCTAL));
    block[156] = m->type;
    memcpy(block + 157, m->link, strnlen(m->link, NAME_LENGTH));
    memcpy(block + 257, "ustar\0" "00", 8);
    octal(block + 329, 8, major(m->device));
    octal(block + 337, 8, minor(m->device));
    memset(block + 148, ' ', 8);
    long long sum = 0;
    for (int i = 0; i < BLOCK; i++) sum += (unsigned char)block[i];
    octal(block + 148, 7, sum);
    put(block, BLOCK);
}

/* Records are UTF-8: other names stay in the old field as they are. */
static bool is_utf8(const unsigned char *text) {
    while (*text != 0) {
        int more = *text < 0x80 ? 0 : *text >= 0xc2 && *text < 0xe0 ? 1 : (*text & 0xf0) == 0xe0 ? 2
            : *text >= 0xf0 && *text < 0xf5 ? 3 : -1;
        if (more < 0) return false;
        unsigned char first = *text++, second = *text;
        if (first == 0xe0 && second < 0xa0) return false;
        if (first == 0xed && second >= 0xa0) return false;
        if (first == 0xf0 && second < 0x90) return false;
        if (first == 0xf4 && second >= 0x90) return false;
        for (; more > 0; more--) if ((*text++ & 0xc0) != 0x80) return false;
    }
    return true;
}

static bool needs_record(const char *text) {
    if (strlen(text) > NAME_LENGTH) return true;
    for (const char *at = text; *at != 0; at++)
        if ((unsigned char)*at >= 0x80) return is_utf8((const unsigned char *)text);
    return false;
}

/* "25 key=value\n", where the number counts itself. */
static void add_record(struct buffer *records, const char *key, const char *value, size_t n) {
    size_t rest = strlen(key) + n + 3, length = rest + 1;
    char number[24];
    while (length != rest + (size_t)snprintf(number, sizeof number, "%zu", length)) length = rest + strlen(number);
    buffer_append(records, number, strlen(number));
    buffer_append(records, " ", 1);
    buffer_append(records, key, strlen(key));
    buffer_append(records, "=", 1);
    buffer_append(records, value, n);
    buffer_append(records, "\n", 1);
}

static void add_number(struct buffer *records, const char *key, long long value) {
    char text[24];
    add_record(records, key, text, (size_t)snprintf(text, sizeof text, "%lld", value));
}

static void put_header(const struct member *m) {
    struct buffer records = { 0 };
    if (needs_record(m->name)) add_record(&records, "path", m->name, strlen(m->name));
    if (needs_record(m->link)) add_record(&records, "linkpath", m->link, strlen(m->link));
    if (m->uid > ID_MAX) add_number(&records, "uid", m->uid);
    if (m->gid > ID_MAX) add_number(&records, "gid", m->gid);
    if (m->size > SIZE_MAX_OCTAL) add_number(&records, "size", m->size);
    if (m->mtime > SIZE_MAX_OCTAL || m->mtime < 0) add_number(&records, "mtime", m->mtime);
    if (m->capability_length > 0)
        add_record(&records, "SCHILY.xattr." CAPABILITY, m->capability, m->capability_length);
    if (*m->attributes != 0) add_record(&records, "comment", m->attributes, strlen(m->attributes));
    size_t n = buffer_length(&records);
    if (n > 0) {
        put_block(&(struct member){
            .name = "PaxHeaders.0/entry", .link = "", .type = 'x', .mode = 0644, .size = (long long)n,
            .mtime = m->mtime,
        });
        put(records.data + records.start, n);
        put_zeros(padding((long long)n));
        buffer_drop(&records, n);
    }
    put_block(m);
}

/* ---- files ---- */

static unsigned container_id(const char *map, unsigned id) {
    unsigned long container, host, size;
    for (; sscanf(map, "%lu:%lu:%lu", &container, &host, &size) == 3; map++) {
        if (id >= host && id < host + size) return (unsigned)(container + id - host);
        map = strchr(map, ',');
        if (map == NULL) break;
    }
    return OVERFLOW_ID;
}

struct link { dev_t dev; ino_t ino; char *name; struct link *next; };
static struct link *links[4096];

/* The first name of a file with several; NULL when this is it. */
static const char *first_name(const struct stat *s, const char *name) {
    struct link **at = &links[s->st_ino % (sizeof links / sizeof *links)];
    for (struct link *l = *at; l != NULL; l = l->next) if (l->ino == s->st_ino && l->dev == s->st_dev) return l->name;
    struct link *l = malloc(sizeof *l);
    if (l == NULL) die("out of memory");
    *l = (struct link){ s->st_dev, s->st_ino, strdup(name), *at };
    *at = l;
    return NULL;
}

/* Docker's layers carry no attributes but capabilities, while the files on disk keep all. Layers of the same digest
 * share their files, so the tar of a build's step gets a comment that tells them apart. */
static void note_attributes(int fd, struct member *m) {
    static char names[65536], value[65536];
    ssize_t length = is_layer && !skips_mount_points ? flistxattr(fd, names, sizeof names) : 0;
    struct sha256 h;
    bool has_any = false;
    for (const char *name = names; name - names < length; name += strlen(name) + 1) {
        if (strncmp(name, "security.", 9) == 0 || strncmp(name, "trusted.overlay.", 16) == 0) continue;
        ssize_t n = fgetxattr(fd, name, value, sizeof value);
        if (n < 0) continue;
        if (!has_any) sha256_start(&h);
        has_any = true;
        sha256_add(&h, name, strlen(name) + 1);
        sha256_add(&h, &n, sizeof n);
        sha256_add(&h, value, (size_t)n);
    }
    if (has_any) sha256_text(&h, m->attributes);
}

static void put_file(int pinned, struct member *m) {
    int fd = open_pinned(pinned, O_RDONLY);
    if (fd < 0) die(m->name);
    char capability[256];
    ssize_t n = fgetxattr(fd, CAPABILITY, capability, sizeof capability);
    m->capability = capability;
    m->capability_length = n > 0 ? (size_t)n : 0;
    note_attributes(fd, m);
    put_header(m);
    put_contents(fd, 0, m->size);
    put_zeros(padding(m->size));
    close(fd);
}

static void put_tree(int pinned, const struct stat *s, char *name, const char *path, bool is_mapped);

static char *joined(const char *a, const char *b, const char *c) {
    char *text;
    if (asprintf(&text, "%s%s%s", a, b, c) < 0) die("out of memory");
    return text;
}

static void put_empty(const char *prefix, const char *mark, const char *name, long long mtime) {
    char *path = joined(prefix, mark, name);
    put_header(&(struct member){ .name = path, .link = "", .type = '0', .mode = 0600, .mtime = mtime });
    free(path);
}

static void put_entry(int directory, const char *entry, const char *prefix, const char *path, bool is_mapped,
                      long long mtime) {
    char *name = joined(prefix, entry, ""), *below = joined(path, *path == 0 ? "" : "/", entry);
    int fd = -1;
    for (int i = 0; i < mount_count && fd < 0; i++)
        if (*mounts[3 * i + 2] != 'g' && strcmp(mounts[3 * i], below) == 0) {
            fd = open(mounts[3 * i + 1], O_PATH | O_CLOEXEC);
            if (fd < 0) die(mounts[3 * i + 1]);
            is_mapped = *mounts[3 * i + 2] == '1';
        }
    if (fd < 0) fd = openat(directory, entry, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat s;
    if (fd < 0 && errno != ENOENT) die(below);
    /* What vanishes while it is read is left out. */
    if (fd >= 0 && fstat(fd, &s) == 0) {
        if (is_layer && S_ISCHR(s.st_mode) && s.st_rdev == 0) put_empty(prefix, ".wh.", entry, mtime);
        else if (!skips_mount_points || !is_mount_point(below, &s)) put_tree(fd, &s, name, below, is_mapped);
    }
    if (fd >= 0) close(fd);
    free(name);
    free(below);
}

static char **graft_at(const char *path) {
    for (int i = 0; i < mount_count; i++)
        if (*mounts[3 * i + 2] == 'g' && strcmp(mounts[3 * i], path) == 0) return mounts + 3 * i;
    return NULL;
}

static void put_directory(int pinned, struct member *m, const char *path, bool is_mapped) {
    char *prefix = joined(m->name, *m->name == 0 || m->name[strlen(m->name) - 1] == '/' ? "" : "/", "");
    m->name = prefix;
    char **graft = graft_at(path);
    int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
    int fd = graft == NULL ? open_pinned(pinned, flags) : open(graft[1], flags);
    if (fd < 0) die(path);
    note_attributes(fd, m);
    if (*prefix != 0) put_header(m);
    if (graft != NULL) has_owner = sscanf(graft[2], "g%u:%u", &owner_uid, &owner_gid) == 2;
    if (graft != NULL) has_mode = sscanf(graft[2], "%*[^/]/%o", &graft_mode) == 1;
    if (is_layer && is_opaque(fd)) put_empty(prefix, ".wh..wh..opq", "", m->mtime);
    struct names names = names_in(fd);
    for (size_t i = 0; i < names.count; i++) put_entry(fd, names.list[i], prefix, path, is_mapped, m->mtime);
    if (graft != NULL) has_owner = has_mode = false;
    names_free(names);
    close(fd);
    free(prefix);
}

static void put_tree(int pinned, const struct stat *s, char *name, const char *path, bool is_mapped) {
    if (S_ISSOCK(s->st_mode)) return;
    struct member m = {
        .name = name,
        .link = "",
        .mode = has_mode && !S_ISLNK(s->st_mode) ? graft_mode : s->st_mode,
        .uid = has_owner ? owner_uid : is_mapped ? container_id(uid_map, s->st_uid) : s->st_uid,
        .gid = has_owner ? owner_gid : is_mapped ? container_id(gid_map, s->st_gid) : s->st_gid,
        .mtime = s->st_mtim.tv_sec,
    };
    if (S_ISDIR(s->st_mode)) { m.type = '5'; put_directory(pinned, &m, path, is_mapped); return; }
    const char *first = s->st_nlink > 1 ? first_name(s, name) : NULL;
    char target[4097];
    if (first != NULL) { m.type = '1'; m.link = first; put_header(&m); }
    else if (S_ISLNK(s->st_mode)) {
        ssize_t n = readlinkat(pinned, "", target, sizeof target - 1);
        target[n > 0 ? n : 0] = 0;
        m.type = '2';
        m.link = target;
        put_header(&m);
    } else if (S_ISREG(s->st_mode)) { m.type = '0'; m.size = s->st_size; put_file(pinned, &m); }
    else {
        m.type = S_ISFIFO(s->st_mode) ? '6' : S_ISBLK(s->st_mode) ? '4' : '3';
        m.device = s->st_rdev;
        put_header(&m);
    }
}

int pack_main(int argc, char **argv) {
    if (argc < 10 || (argc - 7) % 3 != 0) return 2;
    is_layer = strncmp(argv[4], "layer", 5) == 0;
    skips_mount_points = strcmp(argv[4], "layer-without-mount-points") == 0;
    uid_map = argv[5];
    gid_map = argv[6];
    mounts = argv + 10;
    mount_count = (argc - 10) / 3;
    int fd = open(argv[2], O_PATH | O_CLOEXEC);
    struct stat s;
    if (fd < 0 || fstat(fd, &s) != 0) die(argv[2]);
    put_tree(fd, &s, argv[3], "", *argv[9] == '1');
    put_zeros(2 * BLOCK);
    flush_out();
    return 0;
}

/* `shoal-monitor --pack-body …`: the same as the body of a response, on descriptor 3, the client's connection. The
 * daemon adds the last chunk, and only after success. */
int pack_body_main(int argc, char **argv) {
    /* The client would wait for the connection's end after the daemon's. */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    put_chunks_to(3);
    return pack_main(argc, argv);
}
