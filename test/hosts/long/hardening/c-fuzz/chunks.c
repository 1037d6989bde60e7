/* The decoder of HTTP chunks. Its result does not depend on how the bytes arrive, and it undoes the encoding. */
#include "target.h"
#include <setjmp.h>
#include <stdio.h>
#include <unistd.h>

static ssize_t read_wire(int fd, void *to, size_t n);
#define read read_wire
#include "trees/body.c"

static jmp_buf refused;
static const uint8_t *wire;
static size_t wire_left, head_left, read_max;

void refuse(const char *kind, const char *text, ...) {
    (void)text;
    assert(strcmp(kind, "malformed") == 0);
    longjmp(refused, 1);
}

int unpack_main(int argc, char **argv) { return argc + (argv != NULL); }

/* The head comes on standard input, the rest on the connection. */
static ssize_t read_wire(int fd, void *to, size_t n) {
    if (n > read_max) n = read_max;
    if (n > wire_left) n = wire_left;
    if (fd == 0 && n > head_left) n = head_left;
    if (fd == 0) head_left -= n;
    memcpy(to, wire, n);
    wire += n;
    wire_left -= n;
    return (ssize_t)n;
}

/* The length of the contents, or -1 when they are refused. `to` has room for n bytes. */
static ssize_t decoded(const uint8_t *data, size_t n, size_t piece, char *to) {
    wire = data;
    wire_left = n;
    head_left = piece % (n + 1);
    read_max = piece;
    is_chunked = true;
    is_inside = has_ended = has_digit = has_extension = false;
    left = size = 0;
    from = 0;
    if (setjmp(refused) != 0) return -1;
    size_t length = 0;
    for (ssize_t got; (got = read_input(to + length, n - length)) > 0;) length += (size_t)got;
    return (ssize_t)length;
}

static void check_round_trip(const uint8_t *data, size_t n, size_t piece) {
    char *encoded;
    size_t length;
    FILE *out = open_memstream(&encoded, &length);
    for (size_t at = 0, chunk; at < n; at += chunk) {
        chunk = (size_t)data[at] + 1 < n - at ? (size_t)data[at] + 1 : n - at;
        fprintf(out, chunk % 2 == 0 ? "%zx\r\n" : "%04zX;a=b\r\n", chunk);
        fwrite(data + at, 1, chunk, out);
        fputs("\r\n", out);
    }
    fputs("0\r\n\r\n", out);
    fclose(out);
    char *back = malloc(length);
    assert(decoded((uint8_t *)encoded, length, piece, back) == (ssize_t)n && memcmp(back, data, n) == 0);
    free(back);
    free(encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n) {
    size_t piece = 1 + choice_of(data, n) % 37;
    char *whole = malloc(n), *pieces = malloc(n);
    ssize_t length = decoded(data, n, n, whole);
    assert(decoded(data, n, piece, pieces) == length && (length < 0 || memcmp(whole, pieces, (size_t)length) == 0));
    free(whole);
    free(pieces);
    check_round_trip(data, n, piece);
    return 0;
}
