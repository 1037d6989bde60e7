/** Decides which volumes `compose down --volumes` removes, and explains why it keeps the others. */
import type { Volume } from '../../../api/engine/engine-json.ts'
import type { Service, Task } from '../../../api/engine/swarm-json.ts'
import { DATA_FOLDER_LABEL, STACK_LABEL } from '../../../api/swarm/stack.ts'
import { isNamedBy } from '../../../api/swarm/volume/sticky-mounts.ts'
import { ShoalError } from '../../../base/errors.ts'
import { nameOf } from '../../../compose/convert/scope.ts'
import { keptVolumeKey } from '../../../compose/project/adapt-services.ts'
import { slug } from '../../../compose/project/names.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { nameInFile, stackFilter } from '../../stack/stack-services.ts'
import type { FolderStack } from './folder-stack.ts'

const REMOVAL_TIMEOUT_MS = 15_000
const RETRY_MS = 200
const HOW_TO_REMOVE = 'To remove it, run shoal volume rm on its node'

export interface PlacedVolume {
  readonly name: string
  readonly node: string
  /** Why the volume is kept; undefined if it is to be removed. */
  readonly keptBecause: string | undefined
}

/**
 * Finds the stack's sticky volumes, including those of removed services, and other volumes that its tasks mounted.
 * @param leaving the services that are about to be removed
 */
export async function findVolumes(folder: FolderStack, leaving: readonly Service[]): Promise<readonly PlacedVolume[]> {
  const { context, stack, services } = folder
  const api = context.api()
  const [{ Volumes }, tasks] = await Promise.all([
    api.get('/shoal/volumes'),
    api.get('/tasks', { filters: stackFilter(stack) }),
  ])
  const used = [
    ...Volumes.map(({ Name, NodeID }) => ({ name: Name, node: NodeID })),
    ...tasks.flatMap(({ Spec, NodeID: node }) => (node ? volumesIn(Spec).map(name => ({ name, node })) : [])),
  ]
  // A volume that no task has mounted may still exist, pre-filled with data. Its node is unknown, so try all ready
  // ones.
  const unused = leaving
    .flatMap(({ Spec }) => volumesIn(Spec?.TaskTemplate))
    .filter(name => !used.some(each => each.name === name))
  const nodes = unused.length === 0 ? [] : await api.get('/nodes')
  const ready = nodes.filter(({ Status }) => Status?.State === 'ready')
  const all = [...used, ...unused.flatMap(name => ready.map(({ ID: node = '' }) => ({ name, node })))]
  const whyKept = ({ Name: name = '', Labels }: Volume): string | undefined => {
    const usingService = [
      ...Volumes.flatMap(({ Name, Services }) => (Name === name ? Services : [])),
      ...services.flatMap(({ Spec }) => (volumesIn(Spec?.TaskTemplate).includes(name) ? (Spec?.Name ?? '') : [])),
    ].find(each => !leaving.some(({ Spec }) => Spec?.Name === each))
    if (usingService !== undefined) return `service ${usingService} uses it`
    if (Labels?.[DATA_FOLDER_LABEL] !== undefined) return `it has the data of a mounted folder. ${HOW_TO_REMOVE}`
    return wouldComposeRemove(folder, leaving, name)
      ? undefined
      : `no service of these files and profiles has it. ${HOW_TO_REMOVE}`
  }
  const found: PlacedVolume[] = []
  for (const { name, node } of new Map(all.map(each => [`${each.name} ${each.node}`, each])).values()) {
    const volume = await api.get(routeOf(name), { node }).catch((error: unknown) => {
      // Ignore errors for volumes without this stack's prefix: another stack's volume may be on a node that is down.
      if ((error instanceof ShoalError && error.kind === 'not-found') || !name.startsWith(`${stack}_`)) return undefined
      throw error
    })
    if (volume === undefined) continue
    const ownerStack = volume.Labels?.[STACK_LABEL]
    if (ownerStack === stack) found.push({ name, node, keptBecause: whyKept(volume) })
    else if (ownerStack === undefined && name.startsWith(`${stack}_`))
      found.push({ name, node, keptBecause: `it was restored or created by hand. ${HOW_TO_REMOVE}` })
  }
  return found
}

/** Removes the volumes without a `keptBecause`, and prints how to recover their data. */
export async function removeVolumes(context: CliContext, volumes: readonly PlacedVolume[]): Promise<void> {
  for (const volume of volumes) {
    const { name, node, keptBecause } = volume
    if (keptBecause !== undefined) {
      print(context, `Keeping volume ${name}: ${keptBecause}`)
      continue
    }
    // The node may keep the data under the first free name NAME.removed[-N]. Predict that name for the hint below.
    let removedCopyName = `${name}.removed`
    for (let count = 2; await exists(context, removedCopyName, node); count++)
      removedCopyName = `${name}.removed-${count}`
    await removeVolume(context, volume)
    if (!(await exists(context, removedCopyName, node))) continue
    const host = (await context.api().get(`/nodes/${node}`)).Description?.Hostname ?? node
    print(
      context,
      `  Its data is kept for a week. To get it back: ` +
        `shoal volume use ${name} --node ${host} --source ${removedCopyName}`,
    )
  }
}

export function volumesIn(spec: Task['Spec']): readonly string[] {
  return (spec?.ContainerSpec?.Mounts ?? []).flatMap(({ Type, Source = '' }) =>
    Type === 'volume' && /^[\w.-]+$/.test(Source) ? Source : [],
  )
}

/** Whether Compose would remove the volume: an active service of the files mounts it, or it is an anonymous one. */
function wouldComposeRemove({ stack, project }: FolderStack, leaving: readonly Service[], name: string): boolean {
  if (project === undefined) return true
  const { model } = project
  const mounted = Object.values(model.services).flatMap(({ volumes = [] }) => volumes.map(({ source }) => source))
  const declared = Object.entries(model.volumes).filter(([key, volume]) =>
    isNamedBy({ type: 'volume', source: nameOf({ stack, model, isShoal: true }, key, volume) }, name),
  )
  if (declared.length > 0)
    return declared.every(([, { external }]) => !external) && declared.some(([key]) => mounted.includes(key))
  const isMountedAnonymously = leaving.some(service =>
    service.Spec?.TaskTemplate?.ContainerSpec?.Mounts?.some(
      ({ Target = '' }) => name === `${stack}_${keptVolumeKey(nameInFile(stack, service), Target)}`,
    ),
  )
  // After an earlier `down`, only the name is left to tell whose anonymous volume it was.
  const isNamedFor = (service: string): boolean =>
    name.startsWith(`${stack}_${slug(service)}-`) && /-[0-9a-f]{8}$/.test(name)
  return isMountedAnonymously || (Object.keys(model.services).some(isNamedFor) && !project.inactive.some(isNamedFor))
}

/** Retries on conflicts, because a node removes containers shortly after their tasks are gone. */
async function removeVolume(context: CliContext, { name, node }: PlacedVolume): Promise<void> {
  const { clock, signal } = context
  print(context, `Removing volume ${name}`)
  const endMs = clock.monotonicMs() + REMOVAL_TIMEOUT_MS
  for (; ; await clock.sleep(RETRY_MS, signal))
    try {
      return await context.api().json('DELETE', routeOf(name), { query: { node } })
    } catch (error) {
      if (!(error instanceof ShoalError) || error.kind !== 'conflict' || clock.monotonicMs() > endMs) throw error
    }
}

async function exists(context: CliContext, name: string, node: string): Promise<boolean> {
  try {
    await context.api().get(routeOf(name), { node })
    return true
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return false
    throw error
  }
}

function routeOf(volume: string): `/shoal/volumes/${string}` {
  return `/shoal/volumes/${encodeURIComponent(volume)}`
}
