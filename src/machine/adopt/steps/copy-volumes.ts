/** Copies volumes between the two engines of each host. The data never leaves its host. */
import type { ContainerSummary, Volume } from '../../../api/engine/engine-json.ts'
import { ADOPTED_ROOT_FILE } from '../../../base/docker-root.ts'
import { messageOf } from '../../../base/errors.ts'
import type { ApiClient } from '../../../client/api-client.ts'
import type { AdoptHost, AdoptDeps, Clusters, EngineName } from '../adopt-host.ts'
import { anonymousVolumes, containerName, SERVICE_ID_LABEL, type PlannedService } from '../plan/service-needs.ts'
import { ifFound, inParallel, refusal, waitFor } from '../requests.ts'
import { hasOwnData, readStickyVolumes } from '../survey.ts'
import { withArguments } from '../../ssh/with-arguments.ts'
import { TEXT as COPY_VOLUME } from '../../scripts/copy-volume.sh.js'

/**
 * Records dockerd's data root on each host, so that Shoal redirects mounts of it to its own, which has the current data
 * of moved volumes.
 */
export async function recordDockerRoots(hosts: readonly AdoptHost[]): Promise<void> {
  const rootOf = async (api: ApiClient): Promise<string> => (await api.get('/info')).DockerRootDir ?? ''
  await inParallel(hosts, async ({ docker, shoal, run }) =>
    run(
      withArguments(
        'echo "$1" >"$2" && sync "$2"',
        await rootOf(docker),
        `${await rootOf(shoal)}/${ADOPTED_ROOT_FILE}`,
      ),
    ),
  )
}

/** Docker's data stays as it is. */
export async function copyVolumesToShoal(
  hosts: readonly AdoptHost[],
  names: readonly string[],
  deps: AdoptDeps,
): Promise<void> {
  await forEachCopy(hosts, names, 'docker', async (host, name, from, to) => {
    deps.report(`  copying the volume ${name} on ${host.hostname}`)
    await host.run(withArguments(COPY_VOLUME, from, to, `${from}/..`, ''))
  })
}

/** Tells Shoal's managers which node has the current data: Docker leaves stale volumes of the same name on others. */
export async function setVolumesNode(
  { shoal, hosts }: Clusters,
  names: readonly string[],
  node: string,
  deps: AdoptDeps,
): Promise<void> {
  const host = hosts.find(({ hostname }) => hostname === node)
  for (const name of names) {
    if (host === undefined || (await ifFound(host.shoal.get(apiPathOf(name)))) === undefined) continue
    // The request is refused until the node has reported its new volume.
    await waitFor(deps, deps.timeoutMs, async () =>
      shoal.post(`/shoal${apiPathOf(name)}/use`, { Node: node }).then(
        () => [],
        (error: unknown) => [messageOf(error)],
      ),
    )
  }
}

/** @param moveId names the folder that keeps Docker's earlier data */
export async function copyVolumesToDocker(
  { hosts, shoal }: Clusters,
  names: readonly string[],
  moveId: string,
  deps: AdoptDeps,
): Promise<void> {
  const sticky = await readStickyVolumes(shoal)
  await forEachCopy(hosts, names, 'shoal', async (host, name, from, to) => {
    // A move in Shoal leaves an empty volume on the old node, which must not replace Docker's data there.
    const homes = sticky.filter(({ Name }) => Name === name).map(({ Node }) => Node)
    const hasMoved = homes.length > 0 && !homes.includes(host.hostname)
    if (hasMoved && (await host.run(withArguments('ls -A "$1" | head -n 1', from))) === '')
      return deps.report(
        `  the volume ${name} has moved to ${homes.join(', ')}; ${host.hostname} keeps Docker's outdated copy`,
      )
    const kept = `${to}.before-${moveId}`
    const output = await host.run(withArguments(COPY_VOLUME, from, to, to.replace(/\/[^/]*$/, ''), kept))
    const note = output.includes('kept') ? `; its data from before the move is kept in ${kept}` : ''
    deps.report(`  moved the volume ${name} back on ${host.hostname}${note}`)
  })
}

/**
 * Removes Shoal's copies once Docker's are current. Returns a message for each that a container, even a stopped one,
 * still holds.
 */
export async function removeShoalVolumes(hosts: readonly AdoptHost[], names: readonly string[]): Promise<string[]> {
  const left = await inParallel(hosts, async ({ hostname, shoal }) => {
    const busy: string[] = []
    for (const name of names) {
      const [user] = await containersUsing(shoal, name, { all: true })
      if (user === undefined) await ifFound(shoal.delete(apiPathOf(name)))
      else busy.push(`container ${containerName(user)} of Shoal on ${hostname} holds the volume ${name}: remove it`)
    }
    return busy
  })
  return left.flat()
}

/**
 * Preserves the tasks' anonymous volumes by mounting them in containers that are never started. Swarm deletes such
 * volumes with the task's container, unless another container refers to them.
 */
export async function keepAnonymousVolumes(
  hosts: readonly AdoptHost[],
  services: readonly PlannedService[],
): Promise<void> {
  await inParallel(hosts, async ({ docker }) => {
    for (const container of await docker.get('/containers/json')) {
      const service = services.find(({ id }) => id === container.Labels?.[SERVICE_ID_LABEL])
      const Mounts = service === undefined ? [] : anonymousVolumes(container, service)
      const name = `shoal-adopt-kept-${containerName(container)}`
      if (Mounts.length === 0 || (await ifFound(docker.get(`/containers/${name}/json`))) !== undefined) continue
      const holder = { Image: container.ImageID, Cmd: ['true'], HostConfig: { Mounts, NetworkMode: 'none' } }
      await docker.post('/containers/create', holder, { name })
    }
  })
}

/** Creates each volume in the other engine, and calls `copy` with both folders if it has data of its own. */
async function forEachCopy(
  hosts: readonly AdoptHost[],
  names: readonly string[],
  source: EngineName,
  copy: (host: AdoptHost, name: string, from: string, to: string) => Promise<void>,
): Promise<void> {
  await inParallel(hosts, async host => {
    const target = host[source === 'docker' ? 'shoal' : 'docker']
    for (const name of names) {
      const volume = await ifFound(host[source].get(apiPathOf(name)))
      if (volume === undefined) continue
      const [user] = [...(await containersUsing(host.docker, name)), ...(await containersUsing(host.shoal, name))]
      if (user !== undefined)
        throw refusal(`container ${containerName(user)} on ${host.hostname} uses the volume ${name}: stop it`)
      const { Driver, Options: DriverOpts, Labels } = volume
      const counterpart =
        (await ifFound(target.get(apiPathOf(name)))) ??
        (await target.post('/volumes/create', { Name: name, Driver, DriverOpts, Labels }))
      if (hasOwnData(volume) !== hasOwnData(counterpart))
        throw refusal(`the volume ${name} on ${host.hostname} has other options in each engine: remove the unused one`)
      if (hasOwnData(volume)) await copy(host, name, folderOf(volume), folderOf(counterpart))
    }
  })
}

/**
 * The volume's data directory. Scripts delete and rename it as root, so any path that does not end in `/NAME/_data`, as
 * both engines' local volumes do, is refused.
 */
function folderOf({ Name = '', Mountpoint = '' }: Volume): string {
  if (Mountpoint.startsWith('/') && Mountpoint.endsWith(`/${Name}/_data`)) return Mountpoint
  throw refusal(`the volume ${Name} has the unexpected folder "${Mountpoint}": move this stack by hand`)
}

async function containersUsing(
  api: ApiClient,
  name: string,
  { all = false } = {},
): Promise<readonly ContainerSummary[]> {
  return api.get('/containers/json', { all, filters: JSON.stringify({ volume: [name] }) })
}

function apiPathOf(name: string): `/volumes/${string}` {
  return `/volumes/${encodeURIComponent(name)}`
}
