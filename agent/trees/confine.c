/* A root directory, few capabilities and a list of system calls. docs/architecture/native-code.md has the reasons. */
#define _GNU_SOURCE
#include "confine.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__) && !defined(__AARCH64EB__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

/* ---- mounts ---- */

/* From linux/mount.h, which collides with the headers of some C libraries. */
enum { TREE_CLONE = 1, WITH_SUBMOUNTS = 0x8000, READ_ONLY = 1, NO_DEVICES = 4 };
struct mount_attributes { uint64_t set, clear, propagation, user_namespace; };

int open_fenced(const char *path, bool is_writable) {
    int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return -1;
    int tree = (int)syscall(SYS_open_tree, fd, "", TREE_CLONE | WITH_SUBMOUNTS | AT_EMPTY_PATH | O_CLOEXEC);
    /* EINVAL: a container's tmpfs, where ".." ends at its root. EPERM: not root. ENOSYS: old Linux. */
    if (tree < 0 && (errno == EINVAL || errno == EPERM || errno == ENOSYS)) return fd;
    if (tree < 0) die("open_tree");
    close(fd);
    struct mount_attributes attributes = { .set = NO_DEVICES | (is_writable ? 0 : READ_ONLY) };
    long failed = syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | WITH_SUBMOUNTS, &attributes, sizeof attributes);
    if (failed != 0 && errno != ENOSYS) die("mount_setattr"); /* Linux 5.12 */
    return tree;
}

/* ---- capabilities ---- */

static void keep_capabilities(unsigned needs) {
    uint32_t kept = 0;
    if (needs & NEEDS_FILES)
        kept |= 1u << CAP_CHOWN | 1u << CAP_DAC_OVERRIDE | 1u << CAP_FOWNER | 1u << CAP_FSETID | 1u << CAP_MKNOD |
            1u << CAP_SETFCAP;
    if (needs & NEEDS_OPAQUE) kept |= 1u << CAP_SYS_ADMIN;
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct now[2] = { 0 };
    if (syscall(SYS_capget, &header, now) != 0) die("capget");
    kept &= now[0].permitted;
    struct __user_cap_data_struct then[2] = { { .effective = kept, .permitted = kept } };
    if (syscall(SYS_capset, &header, then) != 0) die("capset");
}

/* ---- system calls, on the processors for which there are packages ---- */

#ifdef ARCHITECTURE
#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define UNLESS_EQUAL_SKIP(value, count) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, count)
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, action)
#define DENIED (SECCOMP_RET_ERRNO | EPERM)
#define IF_EQUAL(value, action) UNLESS_EQUAL_SKIP(value, 1), RETURN(action)
#define ALLOW(call) IF_EQUAL(SYS_##call, SECCOMP_RET_ALLOW)

static void filter_calls(unsigned needs) {
    const uint32_t reading = needs & NEEDS_READING ? SECCOMP_RET_ALLOW : DENIED;
    struct sock_filter rules[] = {
        LOAD(arch),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0),
        RETURN(SECCOMP_RET_KILL_PROCESS),
        LOAD(nr),

        /* Directories and new files. A file that exists could be a device that the archive has just made. */
        UNLESS_EQUAL_SKIP(SYS_openat, 7),
        LOAD(args[2]),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, O_DIRECTORY, 0, 1),
        RETURN(SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, O_CREAT | O_EXCL),
        IF_EQUAL(O_CREAT | O_EXCL, SECCOMP_RET_ALLOW),
        RETURN(reading),
        IF_EQUAL(SYS_openat2, reading),

        /* Other commands send signals to any process of root. */
        UNLESS_EQUAL_SKIP(SYS_fcntl, 8),
        LOAD(args[1]),
        IF_EQUAL(F_DUPFD_CLOEXEC, SECCOMP_RET_ALLOW),
        IF_EQUAL(F_GETFL, SECCOMP_RET_ALLOW),
        IF_EQUAL(F_SETFD, SECCOMP_RET_ALLOW),
        RETURN(DENIED),

        ALLOW(read), ALLOW(write), ALLOW(writev), ALLOW(pread64), ALLOW(pwrite64), ALLOW(sendfile), ALLOW(lseek),
        ALLOW(close), ALLOW(ftruncate), ALLOW(sync_file_range), ALLOW(ppoll),
        ALLOW(fstat), ALLOW(newfstatat), ALLOW(statx), ALLOW(getdents64), ALLOW(readlinkat),
        ALLOW(mkdirat), ALLOW(mknodat), ALLOW(symlinkat), ALLOW(linkat), ALLOW(unlinkat),
        ALLOW(fchownat), ALLOW(fchmod), ALLOW(fsetxattr), ALLOW(utimensat),
        /* malloc() and qsort() */
        ALLOW(brk), ALLOW(mmap), ALLOW(mremap), ALLOW(munmap), ALLOW(madvise), ALLOW(getrandom), ALLOW(sysinfo),
        ALLOW(wait4), ALLOW(restart_syscall), ALLOW(exit_group),
#ifdef SANITIZED
        ALLOW(sigaltstack), ALLOW(futex), ALLOW(getpid), ALLOW(gettid), ALLOW(rt_sigprocmask), ALLOW(mprotect),
#endif
        RETURN(DENIED),
    };
    struct sock_fprog program = { sizeof rules / sizeof *rules, rules };
    /* Without the flag, kernels before 5.16 slow the process down to guard secrets, of which it has none. */
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &program) != 0) die("seccomp");
}
#endif

void confine(int root, unsigned needs) {
    if (fchdir(root) != 0) die("fchdir");
    /* Only root may change its root directory, and only root has much to lose. */
    if (chroot(".") != 0 && geteuid() == 0) die("chroot");
    keep_capabilities(needs);
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) die("no_new_privs");
#ifdef ARCHITECTURE
    filter_calls(needs);
#endif
}
