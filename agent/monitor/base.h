/* What the monitor shares with the programs of agent/trees. */
#ifndef SHOAL_BASE_H
#define SHOAL_BASE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

__attribute__((noreturn)) void die(const char *what);

struct buffer { char *data; size_t start, end, size; };
void buffer_append(struct buffer *b, const void *data, size_t n);
void buffer_drop(struct buffer *b, size_t n);
static inline size_t buffer_length(const struct buffer *b) { return b->end - b->start; }
#endif
