import type { OciSeccomp } from './seccomp.ts'

const OCI_ARCH: Readonly<Record<string, string>> = { amd64: 'SCMP_ARCH_X86_64', arm64: 'SCMP_ARCH_AARCH64' }

interface Condition {
  readonly caps?: readonly string[] | null
  readonly arches?: readonly string[] | null
  /** Minimum kernel version, such as "4.8". */
  readonly minKernel?: string | null
}
interface CustomRule {
  readonly names?: readonly string[]
  readonly name?: string
  readonly action: string
  readonly errnoRet?: number
  readonly args?: readonly unknown[] | null
  readonly includes?: Condition | null
  readonly excludes?: Condition | null
}
/** Fields that are passed to the runtime unchanged. */
type PlainFields = Omit<OciSeccomp, 'defaultAction' | 'architectures' | 'syscalls'>
interface CustomProfile extends PlainFields {
  readonly defaultAction?: string
  readonly architectures?: readonly string[] | null
  readonly archMap?:
    | readonly { readonly architecture: string; readonly subArchitectures?: readonly string[] | null }[]
    | null
  readonly syscalls?: readonly CustomRule[] | null
}

/** What a profile's conditions refer to: the container's capabilities, and the host's architecture and kernel. */
export interface SeccompHost {
  readonly capabilities: readonly string[]
  /** "amd64", "arm64" */
  readonly architecture: string
  /** Kernel version as printed by `uname -r`. */
  readonly kernelRelease: string
}

/**
 * Resolves a profile in Docker's format (--security-opt seccomp=FILE sends its text); OCI profiles pass unchanged.
 * Undefined for an empty profile, which disables the filter.
 * @throws if it is not JSON, or a condition is invalid
 */
export function resolveCustomSeccomp(text: string, host: SeccompHost): OciSeccomp | undefined {
  const profile = (JSON.parse(text) ?? {}) as CustomProfile
  const { defaultAction = '', defaultErrnoRet, flags, listenerPath, listenerMetadata } = profile
  const rules = profile.syscalls ?? []
  if (defaultAction === '' && rules.length === 0) return undefined
  const map = profile.archMap?.find(entry => entry.architecture === OCI_ARCH[host.architecture])
  return {
    defaultAction,
    ...withoutUnset({ defaultErrnoRet, flags, listenerPath, listenerMetadata }),
    architectures:
      profile.architectures ?? (map === undefined ? [] : [map.architecture, ...(map.subArchitectures ?? [])]),
    syscalls: rules
      .filter(({ includes, excludes }) => isIncluded(includes ?? {}, host) && !isExcluded(excludes ?? {}, host))
      .map(({ names, name = '', action, errnoRet, args }) => ({
        names: names ?? [name],
        action,
        ...withoutUnset({ errnoRet, args }),
      })),
  }
}

/** Whether all conditions hold. */
function isIncluded({ arches, caps, minKernel }: Condition, host: SeccompHost): boolean {
  return (
    (!arches?.length || arches.includes(host.architecture)) &&
    (caps ?? []).every(name => host.capabilities.includes(name)) &&
    (!minKernel || isAtLeast(host.kernelRelease, minKernel))
  )
}

/** Whether any condition holds. */
function isExcluded({ arches, caps, minKernel }: Condition, host: SeccompHost): boolean {
  return (
    (arches ?? []).includes(host.architecture) ||
    (caps ?? []).some(name => host.capabilities.includes(name)) ||
    (!!minKernel && isAtLeast(host.kernelRelease, minKernel))
  )
}

function isAtLeast(release: string, version: string): boolean {
  const [, major, minor] = /^(\d+)\.(\d+)$/.exec(version) ?? []
  if (major === undefined || minor === undefined)
    throw new Error(`minKernel is a version such as "4.8", not ${JSON.stringify(version)}`)
  const [ownMajor = 0, ownMinor = 0] = release.split(/[.-]/).map(Number)
  return ownMajor > Number(major) || (ownMajor === Number(major) && ownMinor >= Number(minor))
}

function withoutUnset<T extends object>(fields: T): { [K in keyof T]?: NonNullable<T[K]> } {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined && value !== null),
  ) as never
}
