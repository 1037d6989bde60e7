/** What Shoal needs of a host. The daemon, `machine add`, the packages and the install script read it. */

/** A distribution family, named after its package manager. */
export type Family = 'apt' | 'dnf'

/**
 * How much a host needs a program. `runtime`: an OCI runtime, of which one must be installed. `required`: a dependency
 * of Shoal's package. `recommended`: installed if the distribution has it. `optional`: left to the user to install.
 */
export type Need = 'runtime' | 'required' | 'recommended' | 'optional'

export interface HostProgram {
  readonly need: Need
  /** Completes "needed for …". */
  readonly purpose: string
  /** The minimum supported version. */
  readonly least?: string
  /** The name of the program's package in each family that has one. */
  readonly apt: string
  readonly dnf?: string
}

export const LEAST_KERNEL = '5.14'
export const LEAST_GLIBC = '2.28'
/** Debian's names, which are also Go's. */
export const ARCHITECTURES = ['amd64', 'arm64'] as const

const TABLE = {
  // Older runtimes ignore the mount option `rro`, and leave the submounts of a read-only bind writable.
  crun: { need: 'runtime', purpose: 'containers', least: '1.8', apt: 'crun', dnf: 'crun' },
  runc: { need: 'runtime', purpose: 'containers', least: '1.1', apt: 'runc', dnf: 'runc' },
  libnftables: { need: 'required', purpose: 'networks', least: '1.0.2', apt: 'libnftables1', dnf: 'nftables' },
  nft: { need: 'required', purpose: 'showing firewall rules', apt: 'nftables', dnf: 'nftables' },
  modprobe: { need: 'required', purpose: 'loading kernel modules', apt: 'kmod', dnf: 'kmod' },
  ps: { need: 'required', purpose: 'docker top', apt: 'procps', dnf: 'procps-ng' },
  find: { need: 'required', purpose: 'builds and volumes', apt: 'findutils', dnf: 'findutils' },
  setpriv: { need: 'required', purpose: 'backups of volumes', apt: 'util-linux', dnf: 'util-linux' },
  grep: { need: 'required', purpose: 'searching logs', apt: 'grep', dnf: 'grep' },
  prlimit: { need: 'required', purpose: 'searching logs', apt: 'util-linux', dnf: 'util-linux' },
  libzstd: { need: 'required', purpose: 'keeping logs', apt: 'libzstd1', dnf: 'libzstd' },
  xz: { need: 'required', purpose: 'archives in its format', apt: 'xz-utils', dnf: 'xz' },
  zstd: { need: 'required', purpose: 'archives in its format', apt: 'zstd', dnf: 'zstd' },
  bzip2: { need: 'required', purpose: 'archives in its format', apt: 'bzip2', dnf: 'bzip2' },
  igzip: { need: 'recommended', purpose: 'faster pulls', apt: 'isal' },
  // Older HAProxy versions lack Lua filters and the HTTP client.
  haproxy: { need: 'recommended', purpose: 'the HTTP ingress', least: '2.6', apt: 'haproxy', dnf: 'haproxy' },
  restic: { need: 'recommended', purpose: 'backups of volumes', least: '0.14', apt: 'restic', dnf: 'restic' },
  rsync: { need: 'recommended', purpose: 'copying volumes between nodes', apt: 'rsync', dnf: 'rsync' },
  ssh: { need: 'recommended', purpose: 'SFTP and git over SSH', apt: 'openssh-client', dnf: 'openssh-clients' },
  ip: { need: 'recommended', purpose: 'shoal machine', apt: 'iproute2', dnf: 'iproute' },
  apparmor_parser: { need: 'recommended', purpose: "containers' AppArmor profile", apt: 'apparmor' },
  git: { need: 'recommended', purpose: 'builds and stacks from repositories', apt: 'git', dnf: 'git-core' },
  lego: { need: 'optional', purpose: 'certificates by DNS providers', apt: 'lego' },
} as const satisfies Readonly<Record<string, HostProgram>>

export type ProgramName = keyof typeof TABLE
export const PROGRAMS: Readonly<Record<ProgramName, HostProgram>> = TABLE

/** Kernel modules, each with what it is needed for. */
export const MODULES = {
  overlay: 'images',
  veth: 'networks',
  bridge: 'networks',
  br_netfilter: 'overlay networks',
  vxlan: 'overlay networks',
  nf_tables: 'networks',
  nft_chain_nat: 'published ports',
  nft_ct: 'published ports',
  nft_masq: 'published ports',
  nft_nat: 'published ports',
  nft_fib_ipv4: 'published ports',
} as const
export type ModuleName = keyof typeof MODULES

/**
 * Name prefix of the package with the kernel modules that minimal images omit. Append the running kernel's release,
 * since the bare name may install a newer kernel's modules. Among apt systems only Ubuntu has it, before Linux 7.0.
 */
export const EXTRA_MODULES: Readonly<Record<Family, string>> = {
  apt: 'linux-modules-extra-',
  dnf: 'kernel-modules-extra-',
}

/** Sorted names of the packages at the given level of need. */
export function packagesFor(family: Family, need: Need): readonly string[] {
  return [...new Set(Object.values(PROGRAMS).flatMap(row => (row.need === need ? (row[family] ?? []) : [])))].sort()
}

/** Every Debian system has them, and its policy forbids naming them. */
const ESSENTIAL = ['findutils', 'grep', 'util-linux']

/**
 * What Shoal's package depends on, in the family's syntax. Either runtime will do, since a package is removed with its
 * dependencies, and Docker's containerd.io takes the place of runc. It provides no version, so none is asked for.
 */
export function dependenciesFor(family: Family): readonly string[] {
  const [runtimes, required] = [packagesFor(family, 'runtime'), packagesFor(family, 'required')]
  if (family === 'dnf') {
    const base = ['ca-certificates', `glibc >= ${LEAST_GLIBC}`, 'libgcc', 'libstdc++', 'systemd']
    return [...base, `(${runtimes.join(' or ')})`, ...required]
  }
  const base = ['adduser', 'ca-certificates', `libc6 (>= ${LEAST_GLIBC})`, 'libgcc-s1', 'libstdc++6', 'netbase']
  return [...base, runtimes.join(' | '), ...required.filter(name => !ESSENTIAL.includes(name))]
}

/** The command that installs packages, or upgrades them. */
export function installCommand(family: Family, ...packages: readonly string[]): string {
  return `${family === 'apt' ? 'apt-get' : 'dnf'} install ${packages.join(' ')}`
}

/** The first version in the first line of a program's output, such as "1.8.1"; empty if there is none. */
export function versionIn(printed: string): string {
  return /\d+(?:\.\d+)+/.exec(printed.split('\n', 1)[0] ?? '')?.[0] ?? ''
}

/** Compares the numbers between the dots, and ignores what follows them, as in "5.14.0-427.el9". */
export function isAtLeast(version: string, least: string): boolean {
  const numbers = versionIn(version).split('.').map(Number)
  const differences = least.split('.').map((part, at) => (numbers[at] ?? 0) - Number(part))
  return (differences.find(difference => difference !== 0) ?? 0) >= 0
}
