/** The two places where the examples run: a Shoal cluster, and Compose on dockerd. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { installPlugins } from '../current-clients.ts'
import { CURRENT_DOCKER } from '../current-docker.ts'
import { Lab } from '../lab.ts'
import { Peer } from '../peer.ts'
import type { ImageName } from './image-configs.ts'
import { imageArchive } from './images.ts'

export interface Platform {
  readonly lab: Lab | Peer
  readonly isShoal: boolean
  /** `shoal` or `docker`. */
  readonly program: string
  /** The hosts that run containers. */
  readonly workers: readonly number[]
  /** The stock CLI, which has to succeed. Returns trimmed standard output. */
  docker(host: number, ...args: readonly string[]): Promise<string>
  /** The labels of a service's containers. */
  labelsOf(stack: string, service: string): readonly string[]
  /** Kills every process of a host, and boots it again. */
  reboot(host: number): Promise<void>
}

export function clusterPlatform(lab: Lab): Platform {
  return {
    lab,
    isShoal: true,
    program: resolve('deploy/bin/shoal'),
    workers: [2, 3],
    docker: async (host, ...args) => lab.ok(host, ...args),
    labelsOf: (stack, service) => [`com.docker.swarm.service.name=${stack}_${service}`],
    async reboot(host) {
      assert.equal((await lab.lab('reboot', String(host))).status, 0)
      await lab.start(host)
    },
  }
}

/** A manager with the HTTP ingress and two workers. The manager gets no tasks, so clients can always reach it. */
export async function startCluster(name: string, images: readonly ImageName[]): Promise<Platform> {
  const lab = await Lab.up(name, 3, { images: false })
  const platform = clusterPlatform(lab)
  return prepared(platform, async () => {
    await loadImages(platform, [1, 2, 3], images)
    await lab.form(3, 1)
    await lab.ok(1, 'node', 'update', '--availability', 'pause', 'h1')
    const { status, stderr } = await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
    assert.equal(status, 0, stderr)
  })
}

export async function startCompose(name: string, images: readonly ImageName[]): Promise<Platform> {
  const peer = await Peer.up(name)
  const platform: Platform = {
    lab: peer,
    isShoal: false,
    program: CURRENT_DOCKER.docker,
    workers: [1],
    async docker(host, ...args) {
      const { status, stdout, stderr } = await peer.docker(args, host)
      assert.equal(status, 0, `docker ${args.join(' ')}: ${stdout}${stderr}`)
      return stdout.trim()
    },
    labelsOf: (stack, service) => [`com.docker.compose.project=${stack}`, `com.docker.compose.service=${service}`],
    async reboot(host) {
      assert.equal((await peer.lab('reboot', String(host))).status, 0)
      // A real host has these in /run.
      for (const file of ['docker-exec', 'docker.pid']) rmSync(join(peer.folder, `h${host}`, file), { recursive: true })
      await peer.start(host)
    },
  }
  return prepared(platform, async () => {
    installPlugins(join(peer.folder, '.docker'))
    await loadImages(platform, [1], images)
  })
}

export async function loadImages(
  platform: Platform,
  hosts: readonly number[],
  images: readonly ImageName[],
): Promise<void> {
  for (const image of images) {
    const archive = await imageArchive(image)
    await Promise.all(hosts.map(async host => platform.docker(host, 'load', '-i', archive)))
  }
}

/** Takes the hosts down if `prepare` fails. */
async function prepared(platform: Platform, prepare: () => Promise<void>): Promise<Platform> {
  try {
    await prepare()
    return platform
  } catch (error) {
    await platform.lab[Symbol.asyncDispose]()
    throw error
  }
}
