/* The tar reader alone. Each entry's segments lie inside its file, and each byte that it reads is passed on once. */
#include "trees/read-tar.c"
#include "target.h"
#include <setjmp.h>

static jmp_buf refused;
static const uint8_t *input;
static size_t input_size, read_bytes, passed_bytes, read_max;

void refuse(const char *kind, const char *text, ...) {
    (void)text;
    assert(strcmp(kind, "malformed") == 0);
    longjmp(refused, 1);
}

void die(const char *what) { (void)what; abort(); }
void refuse_call(const char *path) { die(path); }

/* Buffers without spare room, so that AddressSanitizer sees a read past their end. */
void buffer_append(struct buffer *b, const void *data, size_t n) {
    if (n == 0) return;
    b->data = realloc(b->data, b->end + n);
    memcpy(b->data + b->end, data, n);
    b->end += n;
}

void buffer_drop(struct buffer *b, size_t n) {
    assert(n == buffer_length(b));
    free(b->data);
    *b = (struct buffer){ 0 };
}

ssize_t read_input(char *to, size_t n) {
    if (n > read_max) n = read_max;
    if (n > input_size - read_bytes) n = input_size - read_bytes;
    memcpy(to, input + read_bytes, n);
    read_bytes += n;
    return (ssize_t)n;
}

void parts_add(const void *data, size_t n) {
    assert(n <= read_bytes - passed_bytes && memcmp(data, input + passed_bytes, n) == 0);
    passed_bytes += n;
}

void parts_pass(const void *data, size_t n) { parts_add(data, n); }

static void check_entry(const struct entry *e) {
    assert(e->type >= '0' && e->type <= '6' && e->size >= 0);
    assert(e->mtime.tv_nsec >= 0 && e->mtime.tv_nsec < 1000000000);
    assert(strlen(e->name) <= input_size && strlen(e->link) <= input_size);
    for (size_t i = 0; i < e->attribute_count; i++) assert(e->attributes[i].value[e->attributes[i].length] == 0);
    for (size_t i = 0; e->type == '0' && i < e->segment_count; i++) {
        const struct segment *s = &e->segments[i];
        const char *data;
        assert(s->offset >= 0 && s->length >= 0 && s->offset + s->length <= e->size);
        for (long long rest = s->length; rest > 0;) rest -= (long long)tar_contents(&data, rest);
    }
    assert(e->type != '0' || left == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const size_t READS[] = { 100, 511, 513, sizeof in };
    input = data;
    input_size = size;
    read_max = READS[choice_of(data, size) % 4];
    read_bytes = passed_bytes = at = end = 0;
    total = left = filler = 0;
    has_ended = false;
    buffer_drop(&global, buffer_length(&global));
    if (setjmp(refused) != 0) return 0;
    for (struct entry e; tar_next(&e);) check_entry(&e);
    assert(passed_bytes == size && tar_bytes() == (long long)size);
    return 0;
}
