/* `shoal-monitor --unpack-body …`: as --unpack, of the body of a request. Its beginning is on standard input, and the
 * rest comes from descriptor 3, the client's connection, which does not block. It is chunked (RFC 9112, 7.1). */
#define _GNU_SOURCE
#include "trees.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define CONNECTION 3

static bool is_chunked, is_inside, has_ended;
static bool has_digit, has_extension;
static int from;
static unsigned long long left, size;   /* of the chunk, with the line break after it */
static const volatile long long *input_max;
static long long input_bytes;

static ssize_t read_raw(char *to, size_t n) {
    for (;;) {
        ssize_t got = read(from, to, n);
        if (got == 0 && is_chunked && from == 0) { from = CONNECTION; continue; }
        if (got >= 0 || (errno != EAGAIN && errno != EINTR)) return got;
        struct pollfd ready = { .fd = from, .events = POLLIN };
        if (errno == EAGAIN) ppoll(&ready, 1, NULL, NULL);
    }
}

static int digit(char c) {
    const char *digits = "0123456789abcdef", *found = c == 0 ? NULL : strchr(digits, c >= 'A' && c <= 'F' ? c + 32 : c);
    return found == NULL ? -1 : (int)(found - digits);
}

/* One byte of the line with a chunk's size. The last chunk has none; what may follow it is left unread. */
static void take_size(char c) {
    int value = has_extension ? -1 : digit(c);
    if (value >= 0) {
        if (size >> 56 != 0) refuse("malformed", "invalid chunk");
        size = size * 16 + (unsigned)value;
        has_digit = true;
    } else if (c != '\n') has_extension = true;
    else {
        if (!has_digit) refuse("malformed", "invalid chunk");
        has_ended = size == 0;
        is_inside = size > 0;
        left = size + 2;
        size = 0;
        has_digit = has_extension = false;
    }
}

/* Moves the contents together, and returns their length. */
static size_t decode(char *data, size_t n) {
    size_t kept = 0;
    for (size_t at = 0; at < n && !has_ended;) {
        if (!is_inside) { take_size(data[at++]); continue; }
        size_t piece = n - at < left ? n - at : (size_t)left;
        size_t contents = left <= 2 ? 0 : piece < left - 2 ? piece : (size_t)left - 2;
        for (size_t i = contents; i < piece; i++)
            if (data[at + i] != (left - i == 2 ? '\r' : '\n')) refuse("malformed", "invalid chunk");
        if (kept != at) memmove(data + kept, data + at, contents);
        kept += contents;
        at += piece;
        left -= piece;
        is_inside = left > 0;
    }
    return kept;
}

void limit_input(const volatile long long *max) { input_max = max; }

static ssize_t read_chunked(char *to, size_t n) {
    while (!has_ended) {
        ssize_t got = read_raw(to, n);
        if (got < 0) return got;
        if (got == 0) refuse("malformed", "unexpected EOF");
        size_t contents = decode(to, (size_t)got);
        if (contents > 0) return (ssize_t)contents;
    }
    return 0;
}

ssize_t read_input(char *to, size_t n) {
    ssize_t got = is_chunked ? read_chunked(to, n) : read_raw(to, n);
    if (got > 0) input_bytes += got;
    if (input_max != NULL && input_bytes > *input_max) refuse("too-large", "more than %lld bytes", *input_max);
    return got;
}

int unpack_body_main(int argc, char **argv) {
    is_chunked = true;
    return unpack_main(argc, argv);
}
