/** Seeds the new volumes of a deployment with the files of the local folders that they replace. */
import { existsSync } from 'node:fs'
import { basename, join, posix } from 'node:path'
import type { Readable } from 'node:stream'
import type { NewVolume, StackChange, StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import { poll } from '../../base/async/poll.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { nameOf, placeText } from '../../compose/convert/scope.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import type { DataFolder } from '../../compose/project/data-folders.ts'
import { packTar } from '../../system/tar.ts'
import { print, type CliContext } from '../cli-context.ts'
import { packOne } from '../copy/pack-path.ts'

/** Timeout for a node to report a filled volume to the leader, which normally takes under a second. */
const REPORT_TIMEOUT_MS = 30_000
const POLL_MS = 200
const FOLDER_HEADER = { type: 'directory', mode: 0o755, uid: 0, gid: 0 } as const

export interface VolumeFill {
  readonly folder: DataFolder
  readonly volume: NewVolume
}

/**
 * The volumes that have to be filled before the plan is deployed.
 * @throws ShoalError `managers-outdated`; `no-such-volume` for an external volume that no node has
 */
export function volumesToFill(
  { stack, model, data }: Project,
  { NewVolumes: volumes }: StackPlan,
): readonly VolumeFill[] {
  const scope = { stack, model, isShoal: true }
  const newVolume = (key: string): NewVolume | undefined =>
    volumes?.find(({ Name }) => Name === nameOf(scope, key, model.volumes[key]))
  const missing = Object.entries(model.volumes).flatMap(([key, { external }]) => {
    const volume = external === true ? newVolume(key) : undefined
    if (volume?.Exists !== false) return []
    const remedy = 'check its name, or create it with shoal volume create'
    return `${placeText(model, ['volumes', key])}no node has the external volume ${volume.Name}: ${remedy}`
  })
  if (missing.length > 0) throw new ShoalError('not-found', 'no-such-volume', missing.join('\n'))
  const needed = data.filter(({ content, subpaths }) => content !== 'none' || subpaths.length > 0)
  if (volumes === undefined && needed[0] !== undefined)
    throw new ShoalError(
      'not-implemented',
      'managers-outdated',
      `${needed[0].path} can be copied into a volume only with Shoal 0.3.0 on the managers: upgrade them`,
    )
  return needed.flatMap(folder => {
    const volume = newVolume(folder.volume)
    return volume === undefined ? [] : { folder, volume }
  })
}

/** Plan lines about the project's data folders: one per new volume, and one for all existing volumes. */
export function dataLines(
  { stack, model, data }: Project,
  { Services }: StackRequest,
  plan: StackPlan,
): readonly string[] {
  const mounted = (Services ?? [])
    .flatMap(spec => spec.TaskTemplate?.ContainerSpec?.Mounts ?? [])
    .map(({ Source }) => Source)
  const lines: string[] = []
  const kept: string[] = []
  for (const { volume: key, path, content } of data) {
    const name = nameOf({ stack, model, isShoal: true }, key, model.volumes[key])
    const isNew = plan.NewVolumes?.some(({ Name }) => Name === name) === true
    const how =
      content === 'none'
        ? `starts empty; shoal volume cp ${name}:/ FOLDER fetches its files`
        : 'is filled from it once: nothing may write to it meanwhile'
    if (isNew) lines.push(`+ volume ${name} takes the place of ${path}, and ${how}`)
    else if (content !== 'none' && mounted.includes(name)) kept.push(`${path} (volume ${name})`)
  }
  const note =
    `The cluster keeps the data of ${kept.join(', ')}, so changes on this computer are not deployed. ` +
    'Mount with :ro what is only read, or copy files with shoal volume cp'
  return kept.length === 0 ? lines : [...lines, note]
}

/** Drops the plan's notes on volumes that are about to be filled, which the managers describe as empty. */
export function withoutFilledVolumeNotes(
  changes: readonly StackChange[],
  fills: readonly VolumeFill[],
): readonly StackChange[] {
  const isFilled = (line: string): boolean => fills.some(({ volume }) => line.split(' ').includes(volume.Name))
  return changes.map(change => ({ ...change, Volumes: change.Volumes?.filter(line => !isFilled(line)) }))
}

/**
 * Fills the volumes on the planned nodes, and waits until the leader knows of each volume, because only then does the
 * scheduler place its tasks on that node.
 * @throws ShoalError `volume-not-filled`
 */
export async function fillVolumes(
  context: CliContext,
  stack: string,
  fills: readonly VolumeFill[],
  planAgain: () => Promise<StackPlan>,
): Promise<void> {
  let plan: StackPlan | undefined
  for (const { folder, volume } of fills) {
    // Use the latest plan: a filled volume pins its service to a node, and so the service's other volumes too.
    const planned = plan?.NewVolumes?.find(({ Name }) => Name === volume.Name) ?? volume
    const { NodeID: node, Hostname: host } = planned.NodeID === '' ? await connectedNode(context) : planned
    if (folder.content !== 'none') print(context, `Copying ${folder.path} into the volume ${volume.Name} on ${host}`)
    const query = { node, stack }
    const body = archiveOf(folder)
    let readError: unknown
    body.once('error', error => (readError = error))
    await context
      .api()
      .json('PUT', `/shoal/volumes/${encodeURIComponent(volume.Name)}`, { query, body, signal: context.signal })
      .catch((error: unknown) => {
        context.signal.throwIfAborted()
        const isAccessDenied = (readError as NodeJS.ErrnoException | undefined)?.code === 'EACCES'
        const remedy = isAccessDenied ? '. A container has written it as another user: run the command as root' : ''
        throw notFilled(folder, `${messageOf(readError ?? error)}${remedy}`)
      })
    const planOnceReported = async (): Promise<StackPlan | undefined> => {
      const next = await planAgain()
      return next.NewVolumes?.some(({ Name }) => Name === volume.Name) === true ? undefined : next
    }
    const { clock, signal } = context
    plan = await poll(planOnceReported, { clock, signal, intervalMs: POLL_MS, timeoutMs: REPORT_TIMEOUT_MS })
    if (plan === undefined) throw notFilled(folder, `node ${host} has not reported the volume to the leader`)
  }
}

/** The node that the client is connected to. Holds the volume if its service has no replicas or is unschedulable. */
async function connectedNode(context: CliContext): Promise<Pick<NewVolume, 'NodeID' | 'Hostname'>> {
  const { Name = '', Swarm } = await context.api().get('/info')
  return { NodeID: Swarm?.NodeID ?? '', Hostname: Name }
}

/** Packs a data folder, preserving owners and modes because databases refuse files that they do not own. */
function archiveOf({ source, content, subpaths }: DataFolder): Readable {
  return packTar(async tar => {
    const mtime = new Date()
    if (content === 'folder') await packOne(tar, source, 'data', true)
    else await tar.add({ ...FOLDER_HEADER, name: 'data', mtime })
    if (content === 'file') await packOne(tar, source, posix.join('data', basename(source)), true)
    // Create the mounted subpaths that are missing locally as folders, as Compose does for a missing bind source.
    for (const path of subpaths)
      if (content === 'none' || !existsSync(join(source, path)))
        await tar.add({ ...FOLDER_HEADER, name: posix.join('data', path), mtime })
  })
}

function notFilled({ path }: DataFolder, why: string): ShoalError {
  return new ShoalError('failed-precondition', 'volume-not-filled', `nothing was deployed: cannot copy ${path}: ${why}`)
}
