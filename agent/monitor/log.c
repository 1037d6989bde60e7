/* The log file: lines of JSON (json.c), or records of {u64 little-endian wall-clock ns}{8-byte frame header}{bytes}, as
 * read from the container, so that reading it back without timestamps is a copy. Rotated at record boundaries: log,
 * log.1, log.2, ... the oldest is removed. compress.c makes log.1.gz of log.1. */
#define _GNU_SOURCE
#include "monitor.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

/* The time and the frame header of a record. */
#define RECORD_HEAD 16
/* Logs leave this much of the disk, or 1.5 % of a small one: a manager needs room to take the removal of the service
 * that fills it. It is less than where the node counts as full (src/daemon/disk-watch.ts). */
#define RESERVE_BYTES (24ULL << 20)
/* The free space is read again after this much output. */
#define MEASURE_BYTES (256 << 10)

static int log_fd = -1;
static long long log_size, lost_bytes, unmeasured_bytes;
static int64_t tried_ms;
/* For a log of JSON lines: lines ready to be written, and the unfinished line of each stream. */
static struct buffer lines, unfinished[2];
static uint64_t line_ns;                              /* the time of the next line */
static const struct options *options;

static void reopen(int extra) {
    if (log_fd >= 0) close(log_fd);
    log_fd = open(options->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | extra, 0640);
    struct stat st;
    log_size = log_fd >= 0 && fstat(log_fd, &st) == 0 ? st.st_size : 0;
}

void log_open(const struct options *o) {
    options = o;
    if (o->log_path == NULL) return;
    reopen(0);
    if (log_fd < 0) die("open log");
    char rotated[4096];
    snprintf(rotated, sizeof rotated, "%s.1", o->log_path);
    /* A killed worker may have left uncompressed files. */
    if (o->log_compress && access(rotated, F_OK) == 0) compress_rotated(o);
}

/* Renames the nth file to the next older position, or deletes the oldest. Files may be compressed or not. */
static void shift(int n) {
    char from[4096], to[4096];
    for (int packed = 0; packed < 2; packed++) {
        const char *suffix = packed ? ".gz" : "";
        snprintf(from, sizeof from, "%s.%d%s", options->log_path, n, suffix);
        snprintf(to, sizeof to, "%s.%d%s", options->log_path, n + 1, suffix);
        if (n == options->log_files_max - 1) unlink(from);
        else rename(from, to);
    }
}

static void rotate(void) {
    int lock = options->log_compress ? log_lock(options->log_path) : -1;
    char first[4096];
    snprintf(first, sizeof first, "%s.1", options->log_path);
    for (int n = options->log_files_max - 1; n > 0; n--) shift(n);
    if (options->log_files_max > 1) rename(options->log_path, first);
    /* A single file is replaced, never truncated, because readers may have it open. */
    if (options->log_files_max <= 1) unlink(options->log_path);
    reopen(0);
    if (lock >= 0) close(lock);
    compress_rotated(options);
}

static bool has_room(size_t n) {
    struct statfs disk;
    unmeasured_bytes += (long long)n;
    if (unmeasured_bytes < MEASURE_BYTES || fstatfs(log_fd, &disk) != 0) return true;
    unsigned long long block = (unsigned long long)disk.f_bsize, share = disk.f_blocks * block / 200 * 3;
    if (disk.f_bavail * block < (share < RESERVE_BYTES ? share : RESERVE_BYTES)) return false;
    unmeasured_bytes = 0;
    return true;
}

static bool put(struct iovec *parts, int count, size_t n) {
    if (!has_room(n)) { errno = ENOSPC; return false; }
    ssize_t wrote = writev(log_fd, parts, count);
    if (wrote == (ssize_t)n) { log_size += wrote; return true; }
    if (wrote >= 0) errno = ENOSPC;
    int reason = errno;
    /* With a full disk this record is lost, but the next one stays readable and the container keeps running. */
    if (wrote > 0 && ftruncate(log_fd, log_size) != 0) reopen(0);
    errno = reason;
    return false;
}

static bool append(int stream, const char *data, size_t n) {
    unsigned char head[RECORD_HEAD];
    uint64_t at = wall_ns();
    for (int i = 0; i < 8; i++) head[i] = (unsigned char)(at >> (8 * i));
    memset(head + 8, 0, 4);
    head[8] = (unsigned char)stream;
    for (int i = 0; i < 4; i++) head[12 + i] = (unsigned char)(n >> (24 - 8 * i));
    struct iovec parts[2] = { { head, sizeof head }, { (void *)data, n } };
    return put(parts, 2, n + sizeof head);
}

static bool put_lines(size_t n) {
    if (n == 0) return true;
    struct iovec part = { lines.data + lines.start, n };
    bool done = put(&part, 1, n);
    buffer_drop(&lines, n);
    return done;
}

/* Returns false if earlier lines could not be written; they are dropped. */
static bool add_line(int stream, const char *text, size_t n) {
    size_t before = buffer_length(&lines);
    json_line(&lines, stream, text, n, line_ns++, options->json_attributes);
    long long size = log_size + (long long)buffer_length(&lines);
    bool is_first = log_size + (long long)before == 0;
    if (options->log_bytes_max == 0 || is_first || size <= options->log_bytes_max) return true;
    bool done = put_lines(before);
    rotate();
    return done;
}

/* The length of the text without an unfinished UTF-8 character at its end, which JSON could not hold. */
static size_t whole_characters(const char *text, size_t n) {
    for (size_t back = 1; back <= 3 && back < n; back++) {
        unsigned char byte = (unsigned char)text[n - back];
        if ((byte & 0xc0) == 0x80) continue;
        size_t length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;
        return length > back ? n - back : n;
    }
    return n;
}

/* Lines are written when complete. Each has its own time, so that equal lines are distinguishable. */
static bool append_lines(int stream, const char *data, size_t n) {
    struct buffer *open = &unfinished[stream == F_STDERR];
    uint64_t now = wall_ns();
    bool done = true;
    if (line_ns < now) line_ns = now;
    while (n > 0) {
        const char *end = memchr(data, '\n', n);
        size_t room = LINE_MAX_BYTES - buffer_length(open), piece = end != NULL ? (size_t)(end - data) + 1 : n;
        bool whole = piece >= room || end != NULL;
        if (piece > room) piece = room;
        bool is_cut = whole && data[piece - 1] != '\n';
        if (whole && !is_cut && buffer_length(open) == 0) done = add_line(stream, data, piece) && done;
        else {
            buffer_append(open, data, piece);
            if (whole) {
                const char *text = open->data + open->start;
                size_t length = is_cut ? whole_characters(text, buffer_length(open)) : buffer_length(open);
                done = add_line(stream, text, length) && done;
                buffer_drop(open, length);
            }
        }
        data += piece;
        n -= piece;
    }
    return put_lines(buffer_length(&lines)) && done;
}

/* Records the size of the lost output in the log itself, once there is space, so that its readers see the gap. */
static bool log_loss(void) {
    if (lost_bytes == 0) return true;
    char text[128];
    int n = snprintf(text, sizeof text, "shoal-monitor: %lld bytes of output could not be logged here\n", lost_bytes);
    bool as_lines = options->json_attributes != NULL;
    if (!(as_lines ? append_lines(F_STDERR, text, (size_t)n) : append(F_STDERR, text, (size_t)n))) return false;
    lost_bytes = 0;
    return true;
}

static bool is_open(void) {
    if (log_fd >= 0) return true;
    if (now_ms() - tried_ms < LOG_RETRY_MS) return false;
    tried_ms = now_ms();
    reopen(0);
    return log_fd >= 0;
}

static void note_loss(size_t n) {
    if (lost_bytes == 0) fprintf(stderr, "shoal-monitor: log: %s\n", strerror(errno));
    lost_bytes += (long long)n;
}

void log_write(int stream, const char *data, size_t n) {
    if (options->log_path == NULL) return;
    if (options->json_attributes != NULL) {
        if (is_open() && log_loss() && append_lines(stream, data, n)) return;
        note_loss(n);
        return;
    }
    bool fits = options->log_bytes_max <= 0 || log_size + (long long)n + RECORD_HEAD <= options->log_bytes_max;
    if (log_fd >= 0 && log_size > 0 && !fits) rotate();
    if (is_open() && log_loss() && append(stream, data, n)) return;
    note_loss(n);
}

void log_finish(void) {
    if (options->log_path == NULL || options->json_attributes == NULL || !is_open()) return;
    for (int i = 0; i < 2; i++) {
        struct buffer *open = &unfinished[i];
        if (buffer_length(open) == 0) continue;
        add_line(i == 0 ? F_STDOUT : F_STDERR, open->data + open->start, buffer_length(open));
        buffer_drop(open, buffer_length(open));
    }
    put_lines(buffer_length(&lines));
}
