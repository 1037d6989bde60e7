/** Where the services of the faulty shop run. Visitors come through host 1 of the lab. */
import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import type { Lab } from '../lab.ts'
import type { Shop } from './shop.ts'

export interface Placement {
  /** Host names: of PostgreSQL and Redis, of the services that lack CPU or memory, and of all others. */
  readonly data: string
  readonly small: string
  readonly others: string
  /** The small host's cgroup that holds all its containers. */
  readonly cgroup: string
  /** The services run in an emulator, where a start takes most of the CPU time that there is. */
  readonly isEmulated: boolean
  /** Runs a script on a host, where `docker` talks to its daemon. @returns what it printed */
  sh(hostname: string, script: string): Promise<string>
  /** Lets these containers of the small host leave next to no CPU time to the others; with none, undoes that. */
  favour(containerIds: readonly string[]): Promise<void>
}

export const LAB_IMAGES = [[], ['python', 'postgres', 'redis'], ['python']] as const

/** Hosts 2 and 3 of a shop that was started with LAB_IMAGES. */
export function labPlacement({ lab }: Shop): Placement {
  const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers')
  const write = (file: string, text: string): void =>
    writeFileSync(`/sys/fs/cgroup/${isV2 ? '' : 'cpu/'}${lab.name}-lab/${file}`, text)
  return {
    ...{ data: 'h2', others: 'h2', small: 'h3', cgroup: `${lab.name}-lab/h3`, isEmulated: false },
    sh: (hostname, script) => shOnLabHost(lab, hostname, script),
    // A quota confines the busy loops, and makes the host a small one.
    favour: async ({ length }) =>
      write(isV2 ? 'h3/cpu.max' : 'h3/cpu.cfs_quota_us', length > 0 ? '70000' : isV2 ? 'max' : '-1'),
  }
}

export async function shOnLabHost(lab: Lab, hostname: string, script: string): Promise<string> {
  const host = Number(hostname.slice(1))
  const variable = `DOCKER_HOST=unix://${lab.socket(host)}`
  const { status, stdout, stderr } = await lab.lab('exec', String(host), 'env', variable, 'bash', '-ec', script)
  assert.equal(status, 0, `${script}\n${stderr}`)
  return stdout.trim()
}
