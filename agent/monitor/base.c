/* Fatal errors and the byte buffer. */
#include "base.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void die(const char *what) {
    fprintf(stderr, "shoal-monitor: %s: %s\n", what, strerror(errno));
    _exit(125);
}

void buffer_append(struct buffer *b, const void *data, size_t n) {
    if (n == 0) return;
    if (b->start > 0 && b->end + n > b->size) {
        memmove(b->data, b->data + b->start, b->end - b->start);
        b->end -= b->start;
        b->start = 0;
    }
    if (b->end + n > b->size) {
        size_t size = b->size ? b->size : 4096;
        while (size < b->end + n) size *= 2;
        char *grown = realloc(b->data, size);
        if (grown == NULL) die("out of memory");
        b->data = grown;
        b->size = size;
    }
    memcpy(b->data + b->end, data, n);
    b->end += n;
}

/* Frees the memory of an empty buffer: most monitors are idle most of the time. */
void buffer_drop(struct buffer *b, size_t n) {
    b->start += n;
    if (b->start < b->end) return;
    free(b->data);
    memset(b, 0, sizeof *b);
}
