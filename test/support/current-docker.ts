import { mkdirSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from './debian-suite.ts'

const ROOT = join(homedir(), '.cache/shoal/docker-forky')
const PACKAGES = ['docker.io', 'containerd', 'docker-cli', 'docker-buildx', 'docker-compose']

/** Docker 28 as Debian testing builds it. It runs on Debian 12, with that system's runc, iptables and docker-init. */
export const CURRENT_DOCKER = {
  docker: join(ROOT, 'usr/bin/docker'),
  buildx: join(ROOT, 'usr/libexec/docker/cli-plugins/docker-buildx'),
  compose: join(ROOT, 'usr/libexec/docker/cli-plugins/docker-compose'),
  dockerd: join(ROOT, 'usr/sbin/dockerd'),
  /** A PATH on which dockerd finds its own containerd and proxy, and scripts find the CLI. */
  path: [join(ROOT, 'usr/sbin'), join(ROOT, 'usr/bin'), process.env['PATH']].join(':'),
} as const

/** Debian 12's Docker 20.10, for tests that are about that version. */
export const OLD_DOCKER = {
  docker: '/usr/bin/docker',
  dockerd: '/usr/sbin/dockerd',
  path: process.env['PATH'],
} as const

/** Downloads the programs of `CURRENT_DOCKER`, unless deploy/setup/install.sh or another test has. */
export async function unpackCurrentDocker(): Promise<void> {
  await unpackDebianPackages(ROOT, 'forky', PACKAGES)
}

/**
 * The PATH for a dockerd, whose containerd does not inherit GODEBUG. Benchmarks hide the SHA instructions with it, and
 * the shim would print a warning that containerd takes for its address. Layers are hashed by dockerd itself.
 * @param folder gets a wrapper for containerd
 */
export function dockerdPath(folder: string, path = CURRENT_DOCKER.path): string {
  if (process.env['GODEBUG'] === undefined) return path
  const bin = join(folder, 'bin')
  mkdirSync(bin, { recursive: true })
  const wrapper = `#!/bin/sh\nexec env -u GODEBUG PATH='${path}' containerd "$@"\n`
  writeFileSync(join(bin, 'containerd'), wrapper, { mode: 0o755 })
  return `${bin}:${path}`
}
