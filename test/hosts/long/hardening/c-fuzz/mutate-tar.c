/* Mutations that keep blocks in their places and checksums right: others rarely get past the first header. */
#include "target.h"
#include <stdbool.h>
#include <stdio.h>

#define BLOCK 512
#define CHECKSUM 148

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max);

__attribute__((no_sanitize("coverage", "address", "undefined")))
static unsigned sum_of(const uint8_t *block) {
    unsigned sum = 8 * ' ';
    for (int i = 0; i < BLOCK; i++) sum += i < CHECKSUM || i >= CHECKSUM + 8 ? block[i] : 0;
    return sum;
}

static bool is_header(const uint8_t *block) {
    char field[9] = { 0 };
    memcpy(field, block + CHECKSUM, 8);
    return strtoul(field, NULL, 8) == sum_of(block);
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max, unsigned seed) {
    /* Where the fields of a header begin. */
    static const size_t FIELDS[] = { 0, 100, 108, 116, 124, 136, 156, 157, 257, 329, 345, 386, 410, 482, 483 };
    if (size < BLOCK || rand_r(&seed) % 16 == 0) return LLVMFuzzerMutate(data, size, max);
    uint8_t *block = data + (size_t)rand_r(&seed) % (size / BLOCK) * BLOCK;
    bool was_header = is_header(block);
    size_t from = was_header ? FIELDS[(size_t)rand_r(&seed) % (sizeof FIELDS / sizeof *FIELDS)]
        : (size_t)rand_r(&seed) % (strnlen((char *)block, BLOCK - 1) + 1);
    size_t n = 1 + (size_t)rand_r(&seed) % 24;
    if (n > BLOCK - from) n = BLOCK - from;
    LLVMFuzzerMutate(block + from, n, n);
    if (was_header) snprintf((char *)block + CHECKSUM, 8, "%06o", sum_of(block));
    return size;
}

/* The first blocks of one archive, then the last ones of another. */
size_t LLVMFuzzerCustomCrossOver(const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size, uint8_t *out,
                                 size_t max, unsigned seed) {
    size_t head = (size_t)rand_r(&seed) % (a_size / BLOCK + 1) * BLOCK;
    size_t from = (size_t)rand_r(&seed) % (b_size / BLOCK + 1) * BLOCK;
    if (head > max) head = max;
    size_t tail = b_size - from < max - head ? b_size - from : max - head;
    memcpy(out, a, head);
    memcpy(out + head, b + from, tail);
    return head + tail;
}
