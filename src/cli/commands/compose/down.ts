import type { Node, Service, Task } from '../../../api/engine/swarm-json.ts'
import { firstToStop } from '../../../api/swarm/labels/stop-order.ts'
import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { parseInput } from '../../command/parse.ts'
import { warnIfFollowed } from '../../../features/git-sync/cli/follow-api.ts'
import { readRevisions } from '../../stack/read-revisions.ts'
import { removeStack } from '../../stack/remove-stack.ts'
import { ofStack, nameInFile } from '../../stack/stack-services.ts'
import { otherProjectRisks, readOrigin } from '../../up/check-plan.ts'
import { findVolumes, removeVolumes, volumesIn } from './down-volumes.ts'
import { FOLDER_FLAGS, openFolderStack, type FolderFlags, type FolderStack } from './folder-stack.ts'

/** The status of the guard if the stack is deployed. deploy/bin/shoal stops the host after any other. */
const EXIT_DEPLOYED = 3
/** A host must be able to go down while its cluster does not answer. */
const GUARD_LIMIT_MS = 10_000
const POLL_MS = 200
const SILENT_WAIT_MS = 15_000

export const COMPOSE_DOWN = command({
  usage: '[OPTIONS]',
  examples: ['shoal compose down', 'shoal compose down --volumes  # also deletes the data'],
  words: [0, 0],
  flags: {
    ...FOLDER_FLAGS,
    'remove-orphans': toggle("Also remove the stack's services that the files do not have"),
    volumes: toggle('Also remove its volumes, except external ones and those of folders such as ./data', {
      short: 'v',
    }),
  },
  run: async (given, { flags }) => {
    using folder = await openFolderStack(given, flags, { readsNamedFiles: true })
    const { context, stack, services } = folder
    if (flags['project-name'] === undefined) await refuseOtherProject(folder)
    const kept = services.flatMap(service => {
      const reason = whyKept(folder, service, flags['remove-orphans'])
      return reason === undefined ? [] : { service, reason }
    })
    const leaving = services.filter(service => !kept.some(each => each.service === service))
    const volumes = flags.volumes ? await findVolumes(folder, leaving) : []
    await removeInOrder(folder, leaving)
    if (kept.length === 0) await removeStack(context, stack, true, { mayBeEmpty: leaving.length > 0 })
    for (const { service, reason } of kept) print(context, `Keeping service ${service.Spec?.Name}: ${reason}`)
    await removeVolumes(context, volumes)
    const spared = new Set(flags.volumes ? [] : leaving.flatMap(({ Spec }) => volumesIn(Spec?.TaskTemplate)))
    for (const name of spared) print(context, `Keeping volume ${name}: the next shoal up uses its data`)
    await warnIfFollowed(context, stack)
  },
})

export const GUARD_DOWN = command({
  usage: '',
  examples: ['shoal __guard-down'],
  words: [0, 0],
  flags: {},
  run: async context => {
    const flags = parseInput({ flags: FOLDER_FLAGS }, []).flags as FolderFlags
    const late = context.clock.sleep(GUARD_LIMIT_MS, context.signal).then(() => undefined)
    using folder = await Promise.race([openFolderStack(context, flags), late]).catch(() => undefined)
    if (folder === undefined || folder.services.length === 0) return
    printError(
      context,
      `Nothing was stopped. This folder is deployed as the stack ${folder.stack}, and "shoal down" is not the ` +
        'opposite of "shoal up".\n' +
        '  to remove the stack:             shoal compose down\n' +
        '  to stop everything on this host: shoal down --force',
    )
    context.setExitCode(EXIT_DEPLOYED)
  },
})

/** Stacks are named after their folders, and two projects may have folders of the same name. */
async function refuseOtherProject({ context, stack, services, project }: FolderStack): Promise<void> {
  if (project === undefined || services.length === 0) return
  const [[last], origin] = await Promise.all([
    readRevisions(context, stack),
    readOrigin(context, project.folder, new Map()),
  ])
  const names = [...Object.keys(project.model.services), ...project.inactive]
  const sharesService = services.some(service => names.includes(nameInFile(stack, service)))
  if (sharesService && otherProjectRisks(stack, last?.Origin, origin).length === 0) return
  const why = sharesService ? 'was deployed from another repository or folder' : "has none of this file's services"
  throw new ShoalError(
    'failed-precondition',
    'not-confirmed',
    `nothing was removed: the stack ${stack} ${why}. To remove it anyway: shoal compose -p ${stack} down`,
  )
}

/** Why a service stays, as it would under Compose; undefined if it is removed. */
function whyKept({ stack, project }: FolderStack, service: Service, removesOrphans: boolean): string | undefined {
  const name = nameInFile(stack, service)
  if (project === undefined || Object.hasOwn(project.model.services, name)) return undefined
  if (project.inactive.includes(name)) return "its profile is not active. To remove it too, add --profile '*'"
  if (removesOrphans || project.settings.removesOrphans) return undefined
  return 'these files do not have it. To remove it too, add --remove-orphans'
}

/** Removes each service once those that depend on it have stopped, and waits for the last. */
async function removeInOrder({ context, stack }: FolderStack, services: readonly Service[]): Promise<void> {
  const api = context.api()
  const removed = new Set<Service>()
  let left = services
  const advance = async (): Promise<boolean> => {
    for (const service of firstToStop(left, ({ Spec }) => ({ name: Spec?.Name ?? '', labels: Spec?.Labels ?? {} }))) {
      if (removed.has(service)) continue
      print(context, `Removing service ${service.Spec?.Name}`)
      await api.delete(`/services/${service.ID}`).catch(ignoring('not-found'))
      removed.add(service)
    }
    const [tasks, nodes = []] = await Promise.all([
      api.get<readonly Task[]>('/tasks', { filters: ofStack(stack) }),
      // A deployer may not list nodes.
      api.get<readonly Node[]>('/nodes').catch(ignoring('permission-denied')),
    ])
    const down = new Set(nodes.filter(({ Status }) => Status?.State === 'down').map(({ ID }) => ID))
    const stopping = new Set(tasks.filter(({ NodeID }) => !down.has(NodeID)).map(({ ServiceID }) => ServiceID))
    left = left.filter(service => !removed.has(service) || stopping.has(service.ID))
    return left.length === 0
  }
  const pace = { clock: context.clock, signal: context.signal, intervalMs: POLL_MS }
  if (await poll(advance, { ...pace, timeoutMs: SILENT_WAIT_MS })) return
  const names = left.filter(service => removed.has(service)).map(({ Spec }) => Spec?.Name)
  if (names.length > 0) printError(context, `Waiting for ${names.join(', ')} to stop, for up to stop_grace_period`)
  await poll(advance, pace)
}

function ignoring(kind: ShoalError['kind']): (error: unknown) => undefined {
  return error => {
    if (!(error instanceof ShoalError) || error.kind !== kind) throw error
  }
}
