/** Gives the commands of a story as a person would, without waiting for their rollouts. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Output } from '../../../../support/lab.ts'
import { hostOf, HOSTS, untilPasses, type Cluster } from './cluster.ts'
import { DATABASE, imageOf, STACK, stackFile, VOLUME, WEB } from './stack-file.ts'
import type { Command, Mistake, Release } from './story.ts'

const DONE: Output = { status: 0, stdout: '', stderr: '' }

/** The cluster may refuse a command, and a fault may keep it from answering. */
export async function give(cluster: Cluster, command: Command): Promise<Output> {
  switch (command.kind) {
    case 'deploy':
    case 'rotate-secret':
      return deploy(cluster, command)
    case 'deploy-mistake':
      return deploy(cluster, command, command.mistake)
    case 'update': {
      const image = imageOf(command.version)
      // As in Docker, a deployment that resolves no images keeps the service's image if this label names the file's.
      const label = `com.docker.stack.image=${image}`
      const change = ['--image', image, '--label-add', label, '--env-add', `VERSION=${command.version}`]
      return cluster.shoal(['service', 'update', '-d', '--no-resolve-image', ...change, WEB])
    }
    case 'scale':
      return cluster.shoal(['service', 'scale', '-d', `${WEB}=${command.replicas}`])
    case 'rollback':
      return cluster.shoal(['service', 'rollback', '-d', WEB])
    case 'rollback-last-good':
      return cluster.shoal(['service', 'rollback', '-d', '--last-good', WEB])
    case 'rollback-stack':
      return cluster.shoal(['stack', 'rollback', '-d', STACK])
    case 'resume':
      return cluster.shoal(['service', 'resume', WEB])
    case 'drain':
      return cluster.shoal(['node', 'update', '--availability', 'drain', `h${await cluster.resolve(command.whom)}`])
    case 'activate':
      return activate(cluster)
    case 'move-volume':
      return cluster.shoal(['volume', 'move', '-d', VOLUME])
    case 'restart-database':
      return cluster.shoal(['service', 'update', '-d', '--no-resolve-image', '--force', DATABASE])
    case 'prune':
      return onEachHost(cluster, ['system', 'prune', '-f'])
    case 'prune-volumes':
      return onEachHost(cluster, ['volume', 'prune', '-af'])
  }
}

async function deploy(cluster: Cluster, release: Release, mistake?: Mistake): Promise<Output> {
  const [file, secretFile] = [join(cluster.lab.folder, 'stack.yaml'), join(cluster.lab.folder, 'token')]
  writeFileSync(secretFile, release.secret)
  // Version 0.2.0 does not report a failover, and on a busy machine even a short outage can lead to one.
  const hasFailover = cluster.isUpgraded
  writeFileSync(file, JSON.stringify(stackFile(release, { secretFile, hasFailover, mistake })))
  return cluster.shoal(['stack', 'deploy', '-d', '--resolve-image', 'never', '-c', file, STACK])
}

/** Insists, since drains would otherwise add up until no node is left. */
async function activate(cluster: Cluster): Promise<Output> {
  await untilPasses('all nodes are active', async () => {
    for (const node of await cluster.nodes()) {
      if (node.Spec?.Availability === 'active') continue
      const { status, stderr } = await cluster.shoal(['node', 'update', '--availability', 'active', `h${hostOf(node)}`])
      assert.equal(status, 0, stderr)
    }
  })
  return DONE
}

async function onEachHost(cluster: Cluster, args: readonly string[]): Promise<Output> {
  const hosts = HOSTS.filter(host => host !== cluster.faulty)
  const outputs = await Promise.all(hosts.map(async host => cluster.shoal(args, host)))
  return outputs.find(({ status }) => status !== 0) ?? DONE
}
