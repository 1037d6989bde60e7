/** Separate from Docker's profile, which a dockerd on the same host replaces at each start. */
export const DEFAULT_PROFILE = 'shoal-default'
/** Matches containers' AppArmor labels. With no-new-privileges, crun may stack profiles: `crun//&shoal-default`. */
const PEERS = `"{,*//&}${DEFAULT_PROFILE}{,//&*}"`

/** Patterns for all paths in a folder that do not begin with `name`, since AppArmor has no negation. */
function allBut(folder: string, name: string): readonly string[] {
  return [...name].map((letter, at) => `${folder}/${name.slice(0, at)}[^${letter}]**`)
}

/**
 * The default AppArmor profile for containers. Denies mounts, writes to host settings, and AF_ALG sockets, which
 * seccomp cannot deny to 32-bit programs. `abi` selects the feature set that the text is written for, where the host
 * has it; newer sets would deny features that it does not mention.
 */
export function defaultProfileText(abi: string | undefined): string {
  const readOnly = [
    '/proc/*',
    // Folders of /proc other than processes, except sys.
    '/proc/[^0-9s]*/**',
    '/proc/s[^y]*/**',
    '/proc/sy[^s]*/**',
    '/proc/sys?*/**',
    // Of the kernel settings, only those of the IPC namespace are writable.
    ...allBut('/proc/sys', 'kernel/'),
    '/proc/sys/kernel/[^s]**',
    '/proc/sys/kernel/s[^eh]**',
    ...allBut('/sys', 'fs/cgroup'),
  ]
  const hidden = [
    '/proc/sysrq-trigger',
    '/proc/kcore',
    '/sys/firmware/**',
    '/sys/devices/virtual/powercap/**',
    '/sys/kernel/security/**',
  ]
  const rules = [
    'file',
    'capability',
    'network',
    'unix',
    'umount',
    'deny mount',
    'deny network alg',
    // From any sender: the runtime, the monitor and the administrator run under other profiles, or unconfined.
    'signal (receive)',
    `signal (send) peer=${PEERS}`,
    'ptrace (readby, tracedby)',
    `ptrace (read, trace) peer=${PEERS}`,
    ...readOnly.map(path => `deny ${path} wkl`),
    ...hidden.map(path => `deny ${path} rwklx`),
  ]
  return [
    ...(abi === undefined ? [] : [`abi <${abi}>,`]),
    `profile ${DEFAULT_PROFILE} flags=(attach_disconnected, mediate_deleted) {`,
    ...rules.map(rule => `  ${rule},`),
    '}',
    '',
  ].join('\n')
}
