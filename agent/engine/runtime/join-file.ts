import { CAPABILITIES } from '../../kernel/capabilities.ts'
import type { OciProcess } from './oci-spec.ts'

/** A running container as recorded by the runtime. */
export interface JoinedContainer {
  readonly pid: number
  readonly startTicks: number
  readonly cgroupPath: string
  /** Path of its compiled seccomp filter; absent without a filter. */
  readonly seccompPath?: string
}

/** Resources of setrlimit(2) by number. */
const RESOURCES = [
  ...['CPU', 'FSIZE', 'DATA', 'STACK', 'CORE', 'RSS', 'NPROC', 'NOFILE', 'MEMLOCK', 'AS', 'LOCKS', 'SIGPENDING'],
  ...['MSGQUEUE', 'NICE', 'RTPRIO', 'RTTIME'],
].map(name => `RLIMIT_${name}`)
const UNLIMITED = 18_446_744_073_709_551_615n

/**
 * Input for agent/monitor/join.c, which starts an exec: zero-terminated strings, each with a letter for its type.
 * Undefined if the OCI runtime must start the exec instead: it has a terminal, or a string contains a zero byte.
 */
export function joinFile(container: JoinedContainer, wanted: OciProcess): string | undefined {
  const { user, capabilities } = wanted
  if (wanted.terminal) return undefined
  const words = [
    `p${container.pid} ${container.startTicks}`,
    `c${container.cgroupPath}`,
    ...(container.seccompPath === undefined ? [] : [`s${container.seccompPath}`]),
    `d${wanted.cwd}`,
    `u${user.uid} ${user.gid}`,
    ...(user.additionalGids ?? []).map(gid => `g${gid}`),
    ...(user.umask === undefined ? [] : [`m${user.umask}`]),
    `b${bitsOf(capabilities['bounding'])}`,
    `k${bitsOf(capabilities['permitted'])}`,
    ...(wanted.noNewPrivileges ? ['n'] : []),
    ...(wanted.rlimits ?? []).map(
      ({ type, soft, hard }) => `l${RESOURCES.indexOf(type)} ${limitText(soft)} ${limitText(hard)}`,
    ),
    ...(wanted.oomScoreAdj === undefined ? [] : [`o${wanted.oomScoreAdj}`]),
    ...(wanted.apparmorProfile === undefined ? [] : [`r${wanted.apparmorProfile}`]),
    ...wanted.args.map(arg => `a${arg}`),
    ...wanted.env.map(entry => `e${entry}`),
  ]
  return words.some(word => word.includes('\0')) ? undefined : words.map(word => `${word}\0`).join('')
}

function bitsOf(names: readonly string[] = []): string {
  return names.reduce((bits, name) => bits | (1n << BigInt(CAPABILITIES.indexOf(name))), 0n).toString(16)
}

/** RLIM_INFINITY exceeds the precision of a number. */
function limitText(value: number): string {
  return String(value >= Number(UNLIMITED) ? UNLIMITED : BigInt(value))
}
