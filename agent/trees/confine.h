/* Limits what a fault in a reader of archives can do. */
#ifndef SHOAL_CONFINE_H
#define SHOAL_CONFINE_H
#include "../monitor/base.h"

enum need {
    NEEDS_FILES = 1,                /* makes and removes files of any owner and kind */
    NEEDS_OPAQUE = 2,               /* sets trusted.overlay.opaque */
    NEEDS_READING = 4,              /* opens files that exist */
};

/* Opens a directory with O_PATH, as a mount of its own: ".." does not leave it, and its devices do not open. */
int open_fenced(const char *path, bool is_writable);
/* From here on the process reaches only this directory and its open descriptors, with the calls of unpack.c. */
void confine(int root, unsigned needs);
#endif
