import type { IdMapping } from './id-mapping.ts'

/**
 * A network namespace: the path that it is bound to, or undefined for the daemon's own. Synchronous calls take a
 * fraction of a millisecond. Asynchronous ones wait for the kernel's grace periods on another thread (deleting links,
 * changing rules).
 */
export type NetnsPath = string | undefined

/**
 * User namespace that owns a new network namespace: a new one with this mapping, or an existing one (`join` is
 * /proc/PID/ns/user).
 */
export interface UserNamespace {
  readonly ids: IdMapping
  readonly join?: string
}

export interface Netns {
  /** Creates a namespace with its loopback up and binds it to `path`. @throws `netns-exists` (already-exists) */
  create(path: string): void
  /** Like create(), for a namespace that a user namespace owns. @throws `netns-exists`, `userns-failed` */
  createMapped(path: string, userns: UserNamespace): Promise<void>
  /** Removes the binding; idempotent. The namespace ends with its last process. */
  remove(path: string): void
  /** True when a namespace is bound to `path`. */
  exists(path: string): boolean
  /** File names in `directory`, including those left from before a reboot; empty if it does not exist. */
  list(directory: string): readonly string[]
  /** All namespaces that are bound to a path, by any program. */
  bound(): readonly string[]
  /** Reads /proc/sys/net/<key> in the namespace; empty if the kernel does not have the setting. */
  readSysctl(netns: NetnsPath, key: string): string
  /** Number of TCP segments and UDP datagrams that arrived with a wrong checksum. */
  wrongChecksums(netns: NetnsPath): number
  /** Number of TCP connections that were begun, from either side. */
  tcpOpens(netns: NetnsPath): number
  /** Writes /proc/sys/net/<key> in the namespace, e.g. "ipv4/ip_forward". @throws `sysctl-failed` */
  writeSysctl(netns: NetnsPath, key: string, value: string): void
  /**
   * Enables IPv6 forwarding. Links that use router advertisements keep doing so, which the kernel would otherwise stop.
   * @throws `sysctl-failed`
   */
  forwardIpv6(netns: NetnsPath): void
}
