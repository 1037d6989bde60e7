/* What the fuzz targets share. */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* A choice that follows from the input, so that a failure repeats. Byte 153 is the last digit of a tar checksum. */
static inline size_t choice_of(const uint8_t *data, size_t size) {
    return size == 0 ? 0 : size + data[size / 2] + data[size - 1] + (size > 153 ? data[153] : 0);
}
