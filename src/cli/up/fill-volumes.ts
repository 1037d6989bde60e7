/** Seeds the new volumes of a deployment with the files of the local folders that they replace. */
import { existsSync } from 'node:fs'
import { basename, join, posix } from 'node:path'
import type { Readable } from 'node:stream'
import { FOLDER, NOTHING_SENT } from '../../api/engine/sent-files.ts'
import type { NewVolume, StackChange, StackPlan } from '../../api/engine/stack-json.ts'
import { poll } from '../../base/async/poll.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { hasText } from '../../client/error-text.ts'
import { nameOf, placeText } from '../../compose/convert/scope.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { packTar } from '../../system/tar.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { packOne } from '../copy/pack-path.ts'
import { NO_ORIGIN, withOrigin } from './compare-folder.ts'
import {
  FIRST_REPORT_TIMEOUT_MS,
  isOutdated,
  notSent,
  OUTDATED_CLUSTER,
  POLL_MS,
  routeOf,
  sendChanges,
  type FolderState,
} from './send-folders.ts'

/** Timeout for a node to report a filled volume to the leader, which normally takes under a second. */
const REPORT_TIMEOUT_MS = 30_000

export interface VolumeFill extends FolderState {
  readonly volume: NewVolume
}

/**
 * The volumes that have to be filled before the plan is deployed.
 * @throws ShoalError `managers-outdated`; `no-such-volume` for an external volume that no node has
 */
export function volumesToFill(
  { stack, model }: Project,
  folders: readonly FolderState[],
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
  const needed = folders.filter(state => hasContent(state) || (hasOwner(state) && state.obstacle !== OUTDATED_CLUSTER))
  if (volumes === undefined && needed[0] !== undefined)
    throw new ShoalError(
      'not-implemented',
      'managers-outdated',
      `${needed[0].folder.path} can be copied into a volume only with Shoal 0.3.0 on the managers: upgrade them`,
    )
  return needed.flatMap(state => {
    const volume = newVolume(state.folder.volume)
    return volume === undefined ? [] : { ...state, volume }
  })
}

function hasContent({ folder, local }: FolderState): boolean {
  return folder.subpaths.length > 0 || (folder.isOfPreview ? local.files.size > 0 : folder.content !== 'none')
}

function hasOwner({ local }: FolderState): boolean {
  return local.files.has('')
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
  let plan = fills.some(({ volume }) => volume.NodeID === '') ? await planOnceKnown(context, planAgain) : undefined
  for (const fill of fills) {
    const { folder, volume } = fill
    // Use the latest plan: a filled volume pins its service to a node, and so the service's other volumes too.
    const planned = plan?.NewVolumes?.find(({ Name }) => Name === volume.Name) ?? volume
    const { NodeID: node, Hostname: host } = planned.NodeID === '' ? await connectedNode(context) : planned
    if (folder.content !== 'none') print(context, `Copying ${folder.path} into the volume ${volume.Name} on ${host}`)
    const query = { node, stack }
    const body = archiveOf(fill)
    let readError: unknown
    body.once('error', error => (readError = error))
    await context
      .api()
      .json('PUT', routeOf(volume.Name), { query, body, signal: context.signal })
      .catch((error: unknown) => {
        context.signal.throwIfAborted()
        const isAccessDenied = (readError as NodeJS.ErrnoException | undefined)?.code === 'EACCES'
        const remedy = isAccessDenied ? '. A container has written it as another user: run the command as root' : ''
        throw notSent(folder, `${messageOf(readError ?? error)}${remedy}`)
      })
    // An older node reports an empty volume as unfilled.
    if (!(await recordFill(context, fill, query)) && !hasContent(fill)) continue
    const planOnceReported = async (): Promise<StackPlan | undefined> => {
      const next = await planAgain()
      return next.NewVolumes?.some(({ Name }) => Name === volume.Name) === true ? undefined : next
    }
    const { clock, signal } = context
    plan = await poll(planOnceReported, { clock, signal, intervalMs: POLL_MS, timeoutMs: REPORT_TIMEOUT_MS })
    if (plan === undefined) throw notSent(folder, `node ${host} has not reported the volume to the leader`)
  }
}

/** Just after a join or an election, no task with a volume has a place, since the leader lacks the nodes' reports. */
async function planOnceKnown(
  { clock, signal }: CliContext,
  planAgain: () => Promise<StackPlan>,
): Promise<StackPlan | undefined> {
  const attempt = async (): Promise<StackPlan | undefined> => {
    const plan = await planAgain()
    return plan.Changes.some(({ Problems = [] }) => Problems.some(text => hasText(text, 'volumesUnknown')))
      ? undefined
      : plan
  }
  return poll(attempt, { clock, signal, intervalMs: POLL_MS, timeoutMs: FIRST_REPORT_TIMEOUT_MS })
}

/** Records the files of a new volume as sent. @returns false if its node or the manager is too old for that */
async function recordFill(
  context: CliContext,
  fill: VolumeFill,
  query: { readonly stack: string; readonly node: string },
): Promise<boolean> {
  const { folder, local, bound, sent = NOTHING_SENT } = fill
  // Containers have written the files of a folder that was a bind mount.
  const Files = [...local.files.values()].map(file => (bound && file.Path !== '' ? withOrigin(file, NO_ORIGIN) : file))
  const Sent = { Serial: sent.Serial + 1, Files, Versions: {} }
  try {
    await sendChanges(context, fill, { Changes: [], Sent }, query)
    return true
  } catch (error) {
    context.signal.throwIfAborted()
    if (!isOutdated(error)) throw notSent(folder, messageOf(error))
    printError(context, `Warning: later changes of ${folder.path} will not be sent: ${OUTDATED_CLUSTER}`)
    return false
  }
}

/** The node that the client is connected to. Holds the volume if its service has no replicas or is unschedulable. */
async function connectedNode(context: CliContext): Promise<Pick<NewVolume, 'NodeID' | 'Hostname'>> {
  const { Name = '', Swarm } = await context.api().get('/info')
  return { NodeID: Swarm?.NodeID ?? '', Hostname: Name }
}

/** Packs a data folder, preserving owners and modes because databases refuse files that they do not own. */
function archiveOf({ folder, local }: FolderState): Readable {
  const { source, content, subpaths, isOfPreview } = folder
  const isWhole = content === 'folder' && !isOfPreview
  return packTar(async tar => {
    const mtime = new Date()
    const addFolder = (path: string): Promise<void> => {
      const { Mode: mode = 0o755, Uid: uid = 0, Gid: gid = 0 } = local.files.get(path) ?? {}
      return tar.add({ type: 'directory', name: posix.join('data', path), mode, uid, gid, mtime })
    }
    await (isWhole ? packOne(tar, source, 'data', true) : addFolder(''))
    if (content === 'file') await packOne(tar, source, posix.join('data', basename(source)), true)
    for (const { Path, Content } of isOfPreview ? local.files.values() : [])
      await (Content === FOLDER ? addFolder(Path) : packOne(tar, join(source, Path), posix.join('data', Path)))
    // Create the mounted subpaths that are missing locally as folders, as Compose does for a missing bind source.
    for (const path of subpaths)
      if (!(isWhole ? existsSync(join(source, path)) : local.files.has(path))) await addFolder(path)
  })
}
