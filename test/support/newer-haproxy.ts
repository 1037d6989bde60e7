import { mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from './debian-suite.ts'

/** Debian 13 and testing. */
export const NEWER_SUITES = ['trixie', 'forky'] as const
const LIBRARIES =
  'libc6 libcrypt1 libgcc-s1 libjemalloc2 liblua5.4-0 libopentracing-c-wrapper0t64 libopentracing1 libpcre2-8-0 ' +
  'libssl3t64 libstdc++6 libzstd1 zlib1g'

/**
 * Unpacks the HAProxy of a newer Debian suite if need be, with its libraries down to the C library.
 * @returns a folder for PATH, in which `haproxy` runs it
 * @throws Error when it cannot be had
 */
export async function newerHaproxy(suite: (typeof NEWER_SUITES)[number]): Promise<string> {
  const root = join(homedir(), `.cache/shoal/haproxy-${suite}`)
  await unpackDebianPackages(root, suite, ['haproxy', ...LIBRARIES.split(' ')])
  const libraries = join(root, 'usr/lib', `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`)
  const loader = join(libraries, readdirSync(libraries).find(name => name.startsWith('ld-linux')) ?? 'ld.so')
  const folder = join(root, 'path')
  const script = join(folder, 'haproxy')
  mkdirSync(folder, { recursive: true })
  // At a reload HAProxy runs its first argument again. Another test may be running the script right now.
  const command = `'${loader}' --library-path '${libraries}' --argv0 "$0" '${root}/usr/sbin/haproxy'`
  writeFileSync(`${script}-${process.pid}`, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
  renameSync(`${script}-${process.pid}`, script)
  return folder
}
