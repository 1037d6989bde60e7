/* Directories below a confined root. */
#ifndef SHOAL_PLACE_H
#define SHOAL_PLACE_H
#include "trees.h"

#define PLACE_MAX 4096

struct place {
    int fd;                         /* with O_PATH */
    size_t end;                     /* of its path */
    bool is_mapped, is_writable;    /* whether owners are those of the user namespace */
};
struct mount {
    const char *destination;
    struct place place;
    int error;                      /* why its source did not open; ENOTDIR: it is a file */
};
/* FLAGS: "m" for mapped owners, "w" for writable. MOUNTS: groups of destination, source and flags */
void places_begin(const char *root, const char *flags, char **mounts, int count);
/* Goes to a directory. `make` makes a missing one. Returns false, with errno, where there is none. */
bool enter(const char *path, bool (*make)(const char *name));
const struct place *here(void);
int open_here(void);                /* for reading */
const char *path_here(const char *name); /* of a file in it */
const struct mount *mount_here(const char *name); /* NULL: none */
bool has_mount_below(const char *name);
#endif
