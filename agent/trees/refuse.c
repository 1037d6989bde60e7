/* How the programs for trees of files report why they end. */
#include "trees.h"
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void refuse(const char *kind, const char *text, ...) {
    va_list more;
    fprintf(stderr, "%s ", kind);
    va_start(more, text);
    vfprintf(stderr, text, more);
    va_end(more);
    fputc('\n', stderr);
    fflush(stderr);
    _exit(1);
}

void refuse_call(const char *path) {
    int error = errno;
    if (error == ENOSPC || error == EDQUOT) refuse("disk-full", "%s", path);
    /* The file system's user namespace does not map the owner. */
    if (error == EOVERFLOW) refuse("unmapped-root", "%s", path);
    refuse("malformed", "%s: %s", path, strerror(error));
}
