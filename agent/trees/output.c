/* Output of the programs for trees of files. */
#define _GNU_SOURCE
#include "trees.h"
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#define SMALL_FILE (128 * 1024)     /* larger ones go from the page cache to the reader without a copy here */
#define PIECE_MAX (16 * 1024 * 1024)

static char out[256 * 1024];
static size_t filled;
static int out_fd = 1;
static bool is_chunked;
static size_t chunk_left;

/* After a call that has failed. Waits until a connection takes more. */
static bool may_retry(void) {
    if (errno != EAGAIN) return errno == EINTR;
    ppoll(&(struct pollfd){ .fd = out_fd, .events = POLLOUT }, 1, NULL, NULL);
    return true;
}

static void write_raw(const char *data, size_t n) {
    while (n > 0) {
        ssize_t done = write(out_fd, data, n);
        if (done < 0 && may_retry()) continue;
        if (done < 0 && errno != EPIPE) refuse_call("output");
        if (done < 0) _exit(1);     /* the reader has left */
        data += done;
        n -= (size_t)done;
    }
}

/* How many of n bytes may be written now. Begins a chunk (RFC 9112, 7.1) where one is needed. */
static size_t begin_piece(size_t n) {
    char line[24];
    if (!is_chunked) return n;
    if (chunk_left == 0) write_raw(line, (size_t)snprintf(line, sizeof line, "%zx\r\n", chunk_left = n));
    return n < chunk_left ? n : chunk_left;
}

static void end_piece(size_t written) {
    if (is_chunked && (chunk_left -= written) == 0) write_raw("\r\n", 2);
}

static void write_all(const char *data, size_t n) {
    for (size_t piece; n > 0; data += piece, n -= piece) {
        write_raw(data, piece = begin_piece(n));
        end_piece(piece);
    }
}

void put_chunks_to(int connection) {
    put_to(connection);
    is_chunked = true;
}

void put_to(int fd) {
    flush_out();
    out_fd = fd;
}

void flush_out(void) {
    write_all(out, filled);
    filled = 0;
}

void put(const void *data, size_t n) {
    if (n == 0) return;
    if (n > sizeof out - filled) flush_out();
    if (n > sizeof out) { write_all(data, n); return; }
    memcpy(out + filled, data, n);
    filled += n;
}

void put_zeros(long long n) {
    static const char zeros[BLOCK];
    for (; n > 0; n -= BLOCK) put(zeros, n < BLOCK ? (size_t)n : BLOCK);
}

/* Exactly as many bytes as asked for, also when the file grows or shrinks meanwhile. */
void put_contents(int fd, long long start, long long size) {
    long long left = size;
    off_t offset = start;
    if (size > SMALL_FILE) {
        flush_out();
        while (left > 0) {
            ssize_t n = sendfile(out_fd, fd, &offset, begin_piece(left > PIECE_MAX ? PIECE_MAX : (size_t)left));
            if (n < 0 && may_retry()) continue;
            if (n <= 0) break;
            end_piece((size_t)n);
            left -= n;
        }
    }
    /* Also for file systems that sendfile(2) does not know. */
    while (left > 0) {
        if (filled == sizeof out) flush_out();
        size_t room = sizeof out - filled;
        ssize_t n = pread(fd, out + filled, left < (long long)room ? (size_t)left : room, offset);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) break;
        filled += (size_t)n;
        offset += n;
        left -= n;
    }
    put_zeros(left);
}
