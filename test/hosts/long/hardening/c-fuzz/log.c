/* A container's output on its way into a log of JSON lines. It cannot end the string that holds it, and the log is
 * UTF-8 by the C library's own decoder. */
#include "monitor/monitor.h"
#include "target.h"
#include <locale.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define BEGINNING "{\"log\":\""
#define AFTER_TEXT "\",\"stream\":\"std"

static char path[32];
static int file;
static const struct options options = { .log_path = path, .json_attributes = "", .log_files_max = 1 };

int LLVMFuzzerInitialize(void) {
    file = memfd_create("log", 0);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    if (file < 0 || setlocale(LC_CTYPE, "C.UTF-8") == NULL) die("start");
    return 0;
}

/* Returns how many bytes of output the line stands for. */
__attribute__((no_sanitize("coverage")))
static size_t check_line(const char *line) {
    size_t bytes = 0;
    assert(strncmp(line, BEGINNING, strlen(BEGINNING)) == 0);
    for (line += strlen(BEGINNING); *line != '"'; line++, bytes++) {
        assert((unsigned char)*line >= ' ');
        if (*line != '\\') continue;
        line++;
        assert(*line != 0 && strchr("\"\\nru", *line) != NULL);
        if (*line != 'u') continue;
        assert(strspn(line + 1, "0123456789abcdef") >= 4);
        if (strncmp(line, "u202", 4) == 0) bytes += 2;
        line += 4;
    }
    assert(strncmp(line, AFTER_TEXT, strlen(AFTER_TEXT)) == 0 && bytes <= LINE_MAX_BYTES);
    return bytes;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    size_t piece = 1 + choice_of(data, size) * 7919 % (size + 1), logged = 0;
    if (ftruncate(file, 0) != 0) die("log");
    log_open(&options);
    for (size_t at = 0, turn = 0; at < size; at += piece, turn++)
        log_write(turn % 3 == 2 ? F_STDERR : F_STDOUT, (const char *)data + at, piece < size - at ? piece : size - at);
    log_finish();
    size_t length = (size_t)lseek(file, 0, SEEK_END);
    char *text = calloc(length + 1, 1), *next;
    if (pread(file, text, length, 0) != (ssize_t)length) die("log");
    assert(strlen(text) == length && mbstowcs(NULL, text, 0) != (size_t)-1);
    for (char *line = strtok_r(text, "\n", &next); line != NULL; line = strtok_r(NULL, "\n", &next))
        logged += check_line(line);
    assert(logged == size);
    free(text);
    return 0;
}
