/* Reads a tar: POSIX.1-1988 and 2001 (pax), GNU's long names, large numbers and sparse files, and those before both. */
#define _GNU_SOURCE
#include "trees.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define EXTENSION_MAX (1024 * 1024) /* long names and attributes are held in memory */
#define SEGMENTS_MAX (1024 * 1024)
#define ATTRIBUTES_MAX 256
#define BYTES_MAX (1LL << 60)       /* of a size or an offset, so that no sum of two overflows */

static char in[256 * 1024];
static size_t at, end;
static bool has_ended;
static struct sha256 hash;
static bool is_hashed;
static long long total;
static long long stored;            /* bytes of the entry's contents in the archive */
static long long left, filler;      /* those not read yet, and what fills up their last block */
static struct buffer global, local, long_name, long_link;
static struct segment *segments;
static size_t segment_count, segment_room;
static struct attribute attributes[ATTRIBUTES_MAX];

static bool is_size(long long value) { return value >= 0 && value <= BYTES_MAX; }

/* Reads until n bytes are there. Fewer: the input has ended. */
static size_t look(size_t n) {
    if (end - at >= n) return n;
    memmove(in, in + at, end - at);
    end -= at;
    at = 0;
    while (end < n && !has_ended) {
        ssize_t got = read_input(in + end, sizeof in - end);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) refuse_call("input");
        has_ended = got == 0;
        if (is_hashed) sha256_add(&hash, in + end, (size_t)got);
        total += got;
        end += (size_t)got;
    }
    return end < n ? end : n;
}

/* The next block, which stays valid until the next call. */
static const char *next_block(void) {
    if (look(BLOCK) < BLOCK) refuse("malformed", "unexpected EOF");
    parts_add(in + at, BLOCK);
    at += BLOCK;
    return in + at - BLOCK;
}

/* Skips, or holds, so many bytes, and skips what fills up their last block. */
static void pass(long long wanted, long long fill, struct buffer *kept) {
    for (long long rest = wanted + fill; rest > 0;) {
        size_t n = look(1) == 0 ? 0 : end - at;
        if (n == 0 && wanted <= 0) return; /* some archives end without filling up */
        if (n == 0) refuse("malformed", "unexpected EOF");
        if ((long long)n > rest) n = (size_t)rest;
        if (kept != NULL && wanted > 0) buffer_append(kept, in + at, (long long)n < wanted ? n : (size_t)wanted);
        parts_add(in + at, n);
        at += n;
        rest -= (long long)n;
        wanted -= (long long)n;
    }
}

static void skip(long long size) {
    if (!is_size(size)) refuse("malformed", "invalid tar header");
    pass(size, padding(size), NULL);
}

static long long number(const char *field, int width) {
    const unsigned char *digits = (const unsigned char *)field;
    long long value = 0;
    if (*digits & 0x80) {           /* GNU: binary */
        value = *digits & 0x40 ? -1 : 0;
        for (int i = 0; i < width; i++) {
            if (value > (1LL << 54) || value < -(1LL << 54)) refuse("malformed", "a number in a header is too large");
            value = value * 256 + (i == 0 ? (*digits & 0x40 ? 0xff : *digits & 0x3f) : digits[i]);
        }
        return value;
    }
    int i = 0;
    while (i < width && digits[i] == ' ') i++;
    for (; i < width && digits[i] != 0 && digits[i] != ' '; i++) {
        if (digits[i] < '0' || digits[i] > '7') refuse("malformed", "invalid tar header");
        value = value * 8 + digits[i] - '0';
    }
    return value;
}

static void check_sum(const char *block) {
    long long plain = 0, with_signs = 0;
    for (int i = 0; i < BLOCK; i++) {
        char c = i >= 148 && i < 156 ? ' ' : block[i];
        plain += (unsigned char)c;
        with_signs += (signed char)c;
    }
    long long wanted = number(block + 148, 8);
    if (wanted != plain && wanted != with_signs) refuse("malformed", "invalid tar header");
}

static void add_segment(long long offset, long long length) {
    if (!is_size(offset) || !is_size(length) || segment_count >= SEGMENTS_MAX)
        refuse("malformed", "invalid sparse file");
    if (segment_count == segment_room) {
        segment_room = segment_room * 2 + 16;
        segments = realloc(segments, segment_room * sizeof *segments);
        if (segments == NULL) die("out of memory");
    }
    segments[segment_count++] = (struct segment){ offset, length };
}

static void add_segments(const char *fields, int count) {
    for (int i = 0; i < count && fields[24 * i] != 0; i++)
        add_segment(number(fields + 24 * i, 12), number(fields + 24 * i + 12, 12));
}

/* ---- pax records, "25 key=value\n" ---- */

struct sparse { int major; long long offset, size; const char *name; bool is_there; };

static struct timespec time_of(const char *text) {
    char *point;
    struct timespec t = { .tv_sec = strtoll(text, &point, 10) };
    if (*point == '.')
        for (long i = 100000000, digit = 1; i > 0 && point[digit] >= '0' && point[digit] <= '9'; i /= 10, digit++)
            t.tv_nsec += i * (point[digit] - '0');
    if (t.tv_sec == LLONG_MIN) refuse("malformed", "a number in a header is too large");
    if (*text == '-' && t.tv_nsec > 0) { t.tv_sec--; t.tv_nsec = 1000000000 - t.tv_nsec; }
    return t;
}

static void apply_sparse(const char *key, const char *value, struct sparse *sparse) {
    if (strcmp(key, "major") == 0) sparse->major = atoi(value);
    else if (strcmp(key, "name") == 0) sparse->name = value;
    else if (strcmp(key, "size") == 0 || strcmp(key, "realsize") == 0) sparse->size = strtoll(value, NULL, 10);
    else if (strcmp(key, "offset") == 0) sparse->offset = strtoll(value, NULL, 10);
    else if (strcmp(key, "numbytes") == 0) add_segment(sparse->offset, strtoll(value, NULL, 10));
    else if (strcmp(key, "map") == 0)
        for (char *next = (char *)value; *next != 0; next += *next == ',') {
            long long offset = strtoll(next, &next, 10);
            if (*next != ',') refuse("malformed", "invalid sparse file");
            add_segment(offset, strtoll(next + 1, &next, 10));
            if (*next != ',' && *next != 0) refuse("malformed", "invalid sparse file");
        }
    sparse->is_there = true;
}

static void apply_record(struct entry *e, const char *key, const char *value, size_t length, struct sparse *sparse) {
    if (strcmp(key, "path") == 0) e->name = value;
    else if (strcmp(key, "linkpath") == 0) e->link = value;
    else if (strcmp(key, "uid") == 0) e->uid = strtoll(value, NULL, 10);
    else if (strcmp(key, "gid") == 0) e->gid = strtoll(value, NULL, 10);
    else if (strcmp(key, "size") == 0) stored = strtoll(value, NULL, 10);
    else if (strcmp(key, "mtime") == 0) e->mtime = time_of(value);
    else if (strncmp(key, "GNU.sparse.", 11) == 0) apply_sparse(key + 11, value, sparse);
    else if (strncmp(key, "SCHILY.xattr.", 13) == 0) {
        if (e->attribute_count == ATTRIBUTES_MAX) refuse("malformed", "an entry has more than 256 extended attributes");
        attributes[e->attribute_count++] = (struct attribute){ key + 13, value, length };
    }
}

/* The text ends with a zero byte, which stops strtoll(). Keys and values get one in place of "=" and the newline. */
static void apply_records(struct entry *e, struct buffer *text, struct sparse *sparse) {
    char *record = text->data + text->start, *last = record + buffer_length(text) - 1;
    while (record < last) {
        char *key;
        long long length = strtoll(record, &key, 10);
        if (length < 5 || length > last - record || *key != ' ' || key + 1 >= record + length ||
            record[length - 1] != '\n')
            refuse("malformed", "invalid tar header");
        key++;
        char *value = memchr(key, '=', (size_t)(record + length - key));
        if (value == NULL) refuse("malformed", "invalid tar header");
        *value++ = 0;
        record[length - 1] = 0;
        apply_record(e, key, value, (size_t)(record + length - 1 - value), sparse);
        record += length;
    }
}

/* Version 1.0 has the segments before the contents: lines of digits that fill up blocks. */
static void read_map(void) {
    long long value = 0, offset = 0, count = -1, seen = 0;
    while (count < 0 || seen < 2 * count) {
        const char *block = next_block();
        stored -= BLOCK;
        for (int i = 0; i < BLOCK && (count < 0 || seen < 2 * count); i++) {
            if (block[i] >= '0' && block[i] <= '9' && value < (1LL << 58)) {
                value = value * 10 + block[i] - '0';
                continue;
            }
            if (block[i] != '\n') refuse("malformed", "invalid sparse file");
            if (count < 0) count = value;
            else if (seen++ % 2 == 0) offset = value;
            else add_segment(offset, value);
            value = 0;
        }
    }
}

static void check_segments(const struct entry *e) {
    long long sum = 0;
    bool is_inside = true;
    for (size_t i = 0; i < segment_count && is_inside; i++) {
        sum += segments[i].length;
        is_inside = sum <= stored && segments[i].offset <= e->size - segments[i].length;
    }
    if (!is_inside || sum != stored) refuse("malformed", "invalid sparse file");
}

/* ---- entries ---- */

static char *copied(struct buffer *to, const char *a, size_t a_max, const char *b, size_t b_max) {
    buffer_drop(to, buffer_length(to));
    if (a != NULL && *a != 0) {
        buffer_append(to, a, strnlen(a, a_max));
        buffer_append(to, "/", 1);
    }
    buffer_append(to, b, strnlen(b, b_max));
    buffer_append(to, "", 1);
    return to->data + to->start;
}

static void extend(long long size, struct buffer *to) {
    if (size < 0 || size > EXTENSION_MAX)
        refuse("malformed", "one of its headers is larger than %d bytes", EXTENSION_MAX);
    buffer_drop(to, buffer_length(to));
    pass(size, padding(size), to);
    buffer_append(to, "", 1);
}

static void read_old_sparse(struct entry *e, char *block) {
    e->size = number(block + 483, 12);
    add_segments(block + 386, 4);
    for (bool is_extended = block[482] != 0; is_extended;) {
        const char *more = next_block();
        is_extended = more[504] != 0;
        add_segments(more, 21);
    }
}

static void read_entry(struct entry *e, char *block, bool has_name, bool has_link) {
    static struct buffer name, link, records;
    struct sparse sparse = { 0 };
    bool is_posix = memcmp(block + 257, "ustar", 6) == 0;
    const char *prefix = is_posix ? block + 345 : NULL;
    *e = (struct entry){
        .name = has_name ? long_name.data + long_name.start : copied(&name, prefix, 155, block, 100),
        .link = has_link ? long_link.data + long_link.start : copied(&link, NULL, 0, block + 157, 100),
        .type = block[156],
        .mode = (mode_t)number(block + 100, 8) & 07777,
        .uid = number(block + 108, 8),
        .gid = number(block + 116, 8),
        .mtime = { .tv_sec = number(block + 136, 12) },
        .attributes = attributes,
    };
    stored = number(block + 124, 12);
    segment_count = 0;
    if (e->type >= '3' && e->type <= '4')
        e->device = makedev((unsigned)number(block + 329, 8), (unsigned)number(block + 337, 8));
    if (buffer_length(&global) > 0) { /* a copy: they are read again for each entry */
        buffer_drop(&records, buffer_length(&records));
        buffer_append(&records, global.data + global.start, buffer_length(&global));
        apply_records(e, &records, &sparse);
    }
    if (buffer_length(&local) > 0) apply_records(e, &local, &sparse);
    if (!is_size(stored)) refuse("malformed", "invalid tar header");
    /* Before POSIX, a directory was a file whose name ends with a slash. */
    size_t length = strlen(e->name);
    if ((e->type == 0 || e->type == '0') && length > 0 && e->name[length - 1] == '/') e->type = '5';
    if (e->type == 'D') e->type = '5';  /* GNU: with a list of names as contents */
    else if (e->type >= '1' && e->type <= '6') stored = 0;
    e->size = stored;
    if (e->type == 'S') read_old_sparse(e, block);
    else if (sparse.is_there) {
        e->size = sparse.size;
        if (sparse.name != NULL) e->name = sparse.name;
        if (sparse.major == 1) read_map();
    } else if (stored > 0) add_segment(0, stored);
    if (!is_size(e->size) || stored < 0) refuse("malformed", "invalid sparse file");
    if (e->type != '5') check_segments(e);
    if (e->type < '0' || e->type > '6') e->type = '0';
    e->segments = segments;
    e->segment_count = segment_count;
    left = stored;
    filler = padding(stored);
}

static bool is_empty(const char *block) {
    for (int i = 0; i < BLOCK; i++) if (block[i] != 0) return false;
    return true;
}

bool tar_next(struct entry *e) {
    bool has_name = false, has_link = false;
    pass(left, filler, NULL);
    left = filler = 0;
    buffer_drop(&local, buffer_length(&local));
    for (;;) {
        static char block[BLOCK];
        if (look(1) == 0) return false; /* some archives have no end marker */
        memcpy(block, next_block(), BLOCK);
        if (is_empty(block)) {
            for (; look(1) > 0; at = end) parts_add(in + at, end - at);
            return false;
        }
        check_sum(block);
        char type = block[156];
        if (type == 'x' || type == 'X') extend(number(block + 124, 12), &local);
        else if (type == 'g') extend(number(block + 124, 12), &global);
        else if (type == 'L') { extend(number(block + 124, 12), &long_name); has_name = true; }
        else if (type == 'K') { extend(number(block + 124, 12), &long_link); has_link = true; }
        else if (type == 'V' || type == 'M' || type == 'N') skip(number(block + 124, 12));
        else { read_entry(e, block, has_name, has_link); return true; }
    }
}

size_t tar_contents(const char **data, long long max) {
    if (look(1) == 0) refuse("malformed", "unexpected EOF");
    size_t n = end - at < (unsigned long long)max ? end - at : (size_t)max;
    *data = in + at;
    parts_pass(in + at, n);
    at += n;
    left -= (long long)n;
    return n;
}

void tar_hash(void) {
    sha256_start(&hash);
    is_hashed = true;
}

void tar_digest(char text[65]) { sha256_text(&hash, text); }
long long tar_bytes(void) { return total; }
