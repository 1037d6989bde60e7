/* Counts the requests of the access log as their lines arrive, by route, task and path, in a table of fixed size.
 * Each step ends as a file FOLDER/counts.NUMBER.jsonl, which src/features/ingress/node/request-steps.ts reads and
 * removes. The rules and the buckets are those of src/api/swarm/response-times.ts. */
#define _GNU_SOURCE
#include "monitor.h"
#include <ctype.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEP_MS 10000
#define STEPS_KEPT 6                /* for a daemon that restarts */
#define UNANSWERED_AFTER_MS 1000
#define UPLOAD_BYTES_MIN 65536
#define BUCKETS 65
#define TASK_ROWS_MAX 4096
#define PATH_ROWS_MAX 2048
#define PATHS_PER_TASK_MAX 32
#define SLOTS 16384                 /* more than there are rows, so that a search ends */
#define NAME_BYTES 80               /* of a route, and of a task's address */
#define PATH_BYTES 96
#define SEGMENT_BYTES_MAX 32
#define SEGMENTS_MAX 6

/* The key is the JSON of route, task and path. A task's row has the path "", and takes the paths that get no row. */
struct row {
    char key[2 * NAME_BYTES + PATH_BYTES + 16];
    uint32_t paths, requests, errors, unanswered, times[BUCKETS];
    uint64_t total_ms;
};

struct request {
    const char *path, *route, *task, *end;
    bool is_probe;
    long status, wait_ms, transfer_ms, upload_bytes;
};

static struct row rows[TASK_ROWS_MAX + PATH_ROWS_MAX];
static uint16_t slots[SLOTS];       /* a hash table of row numbers, from 1 */
static unsigned task_rows, path_rows;
static uint64_t step, uncounted;

/* The value after a field's name, or "". No value can fake a name, since its quotes are escaped. */
static const char *field(const char **cursor, const char *name) {
    const char *found = strstr(*cursor, name);
    return *cursor = found == NULL ? "" : found + strlen(name);
}

static size_t name_length(const char *value) {
    size_t length = strcspn(value, "\"\\\n");
    return length < NAME_BYTES ? length : NAME_BYTES;
}

/* HAProxy logs -1 for a phase that did not take place. */
static long at_least_zero(long ms) { return ms > 0 ? ms : 0; }

/* False for a line without counts, as from an HAProxy with the configuration of an older daemon. */
static bool parse(const char *line, struct request *request) {
    request->path = field(&line, ",\"path\":\"");
    request->status = atol(field(&line, ",\"status\":"));
    long total_ms = atol(field(&line, ",\"ms\":"));
    request->route = field(&line, ",\"route\":\"");
    request->task = field(&line, ",\"task\":\"");
    const char *via = field(&line, ",\"via\":\"");
    if (name_length(via) > 1) request->task = via;
    request->end = field(&line, ",\"end\":\"");
    request->is_probe = *field(&line, ",\"counts\":[\"") == '1';
    long request_ms = atol(field(&line, ","));
    request->transfer_ms = atol(field(&line, ","));
    request->upload_bytes = atol(field(&line, ","));
    request->wait_ms = total_ms - at_least_zero(request_ms) - at_least_zero(request->transfer_ms);
    return *line != 0;
}

/* Whether a segment of a path is a name, like "orders" or "v2", rather than an id, a token or a user's text. */
static bool is_name(const char *segment, size_t length) {
    size_t digits = 0;
    for (size_t at = 0; at < length; at++) {
        unsigned char letter = (unsigned char)segment[at];
        if (!isalnum(letter) && letter != '-' && letter != '_' && letter != '.') return false;
        if (isdigit(letter)) digits++;
    }
    return length <= SEGMENT_BYTES_MAX && (digits == 0 || (digits < length && length < 8));
}

/* Writes a logged path with a star for each id, and one for the rest of a long path. @returns the end of the text */
static char *write_path(char *to, const char *path) {
    const char *limit = to + PATH_BYTES - 2;
    for (int count = 0; path[0] == '\\' && path[1] == '/'; count++) {
        const char *segment = path += 2;
        while (*path != 0 && *path != '"' && !(path[0] == '\\' && path[1] == '/'))
            path += path[0] == '\\' && path[1] != 0 ? 2 : 1;
        size_t length = (size_t)(path - segment);
        if (!is_name(segment, length)) {
            segment = "*";
            length = 1;
        }
        *to++ = '/';
        if (count == SEGMENTS_MAX || (ptrdiff_t)length > limit - to) return mempcpy(to, "*", 1);
        to = mempcpy(to, segment, length);
    }
    return to;
}

/* Finds a row, or adds it and raises `count`, unless that is NULL. */
static struct row *row_of(const char *key, unsigned *count) {
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (const char *at = key; *at != 0; at++) hash = (hash ^ (unsigned char)*at) * 16777619u;
    for (hash %= SLOTS; slots[hash] != 0; hash = (hash + 1) % SLOTS)
        if (strcmp(rows[slots[hash] - 1].key, key) == 0) return &rows[slots[hash] - 1];
    if (count == NULL) return NULL;
    ++*count;
    slots[hash] = (uint16_t)(task_rows + path_rows);
    struct row *row = memset(&rows[slots[hash] - 1], 0, sizeof *row);
    strcpy(row->key, key);
    return row;
}

static struct row *row_for(const struct request *request) {
    char key[sizeof rows[0].key], *end = key;
    end = mempcpy(end, request->route, name_length(request->route));
    end = mempcpy(stpcpy(end, "\",\""), request->task, name_length(request->task));
    end = stpcpy(end, "\",\"");
    struct row *task = row_of(key, task_rows < TASK_ROWS_MAX ? &task_rows : NULL);
    /* Scanners ask for endless paths that do not exist. */
    if (task == NULL || request->status == 404) return task;
    *write_path(end, request->path) = 0;
    unsigned before = path_rows;
    struct row *path = row_of(key, task->paths < PATHS_PER_TASK_MAX && before < PATH_ROWS_MAX ? &path_rows : NULL);
    task->paths += path_rows - before;
    return path == NULL ? task : path;
}

/* 1 + floor(4 * log2(ms)), which is the number of bits in the fourth power. */
static int bucket_of(long ms) {
    if (ms <= 0) return 0;
    if (ms > UINT16_MAX) return BUCKETS - 1;
    uint64_t square = (uint64_t)ms * (uint64_t)ms;
    return 64 - __builtin_clzll(square * square);
}

void request_counts_add(const char *line) {
    struct request request;
    if (!parse(line, &request)) {
        uncounted++;
        return;
    }
    /* Only the backends of routes have a colon in their names. */
    if (request.is_probe || memchr(request.route, ':', name_length(request.route)) == NULL) return;
    const char *end = request.end;
    bool has_left = request.status < 0 || (end[0] == 'C' && (end[1] == 'Q' || end[1] == 'C' || end[1] == 'H'));
    bool is_upload = request.upload_bytes >= UPLOAD_BYTES_MIN;
    if (has_left && (is_upload || request.wait_ms < UNANSWERED_AFTER_MS)) return;
    struct row *row = row_for(&request);
    if (row == NULL) {
        uncounted++;
        return;
    }
    row->requests++;
    if (has_left) row->unanswered++;
    else if (request.status >= 500) row->errors++;
    /* Without a task, the address is "-:-", or "unix:-" for the relay. */
    bool has_task = memchr(request.task, '-', name_length(request.task)) == NULL && strncmp(request.task, "unix", 4);
    if (has_left || is_upload || !has_task || request.transfer_ms < 0) return;
    row->times[bucket_of(request.wait_ms)]++;
    if (request.wait_ms > 0) row->total_ms += (uint64_t)request.wait_ms;
}

void request_counts_miss(uint32_t count) { uncounted += count; }

static void write_row(FILE *file, const struct row *row) {
    int used = BUCKETS;
    while (used > 0 && row->times[used - 1] == 0) used--;
    fprintf(file, "[\"%s\",%u,%u,%u,%" PRIu64 ",[", row->key, row->requests, row->errors, row->unanswered,
            row->total_ms);
    for (int at = 0; at < used; at++) fprintf(file, at == 0 ? "%u" : ",%u", row->times[at]);
    fputs("]]\n", file);
}

static void write_step(const char *folder) {
    char draft[4096], path[4096];
    snprintf(draft, sizeof draft, "%s/counts.new", folder);
    snprintf(path, sizeof path, "%s/counts.%" PRIu64 ".jsonl", folder, step % STEPS_KEPT);
    FILE *file = fopen(draft, "we");
    if (file == NULL) return;
    fprintf(file, "{\"endMs\":%" PRIu64 ",\"uncounted\":%" PRIu64 "}\n", (step + 1) * STEP_MS, uncounted);
    for (unsigned at = 0; at < task_rows + path_rows; at++)
        if (rows[at].requests > 0) write_row(file, &rows[at]);
    bool is_whole = !ferror(file);
    if (fclose(file) == 0 && is_whole) rename(draft, path);
}

int request_counts_flush(const char *folder) {
    uint64_t now = wall_ns() / 1000000;
    if (step != 0 && step != now / STEP_MS) {
        write_step(folder);
        memset(slots, 0, sizeof slots);
        uncounted = task_rows = path_rows = 0;
    }
    step = now / STEP_MS;
    return (int)(STEP_MS - now % STEP_MS);
}
