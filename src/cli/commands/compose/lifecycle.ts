/** The commands that stop, start and scale the folder's services without deploying anything. */
import type { Service } from '../../../api/engine/swarm-json.ts'
import { DATA_FOLDER_LABEL, HELD_REPLICAS_LABEL, STOPPED_LABEL } from '../../../api/swarm/stack.ts'
import { dependenciesOf } from '../../../api/engine/stack-jobs.ts'
import { ShoalError } from '../../../base/errors.ts'
import { warnIfFollowed } from '../../../features/follow/cli/follow-api.ts'
import { confirm } from '../../ask.ts'
import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle, unsupported } from '../../command/flag.ts'
import { delegate } from '../../command/parse.ts'
import { parseScales } from '../../service/service-mode.ts'
import { containersOf } from '../../service/service-names.ts'
import { asStarted, asStopped, isStopped } from '../../service/stopped.ts'
import { nameInFile } from '../../stack/stack-services.ts'
import { TIMEOUT_FLAG } from '../../up/compose-flags.ts'
import { withForceUpdate } from '../../up/make-request.ts'
import { SERVICE_SCALE } from '../service/scale.ts'
import {
  FOLDER_FLAGS,
  openFolderStack,
  refuseOtherProject,
  serviceNamed,
  servicesNamed,
  type FolderFlags,
  type FolderStack,
} from './folder-stack.ts'
import { changeSpec, removeInOrder, startInOrder, stopInOrder } from './dependency-order.ts'

const QUIET = toggle('Do not show progress', { short: 'q' })
const NO_DEPS = toggle('Accepted as by Compose: only the named services change', { isHidden: true })

export const COMPOSE_STOP = command({
  usage: '[OPTIONS] [SERVICE...]',
  note: "The services keep their volumes, ports and host names. 'shoal compose start' or 'shoal up' starts them again.",
  examples: ['shoal compose stop', 'shoal compose stop worker'],
  words: [0],
  flags: { ...FOLDER_FLAGS, ...TIMEOUT_FLAG },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags, { readsNamedFiles: true })
    await stop(folder, await servicesToEnd(folder, 'stop', words, flags))
  },
})

export const COMPOSE_KILL = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose kill worker', 'shoal compose kill --signal HUP proxy'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...unsupported({ 'remove-orphans': 'name those services too' }),
    signal: text('Signal to send (default KILL, which also keeps the services stopped)', { short: 's' }),
  },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags, { readsNamedFiles: true })
    const { context } = folder
    const services = await servicesToEnd(folder, 'kill', words, flags)
    const containers = new Map<Service, readonly string[]>()
    for (const service of services) containers.set(service, await containersOf(context, service))
    const send = async (id: string): Promise<unknown> =>
      context.api().post(`/containers/${id}/kill`, undefined, { signal: flags.signal })
    if (/^((SIG)?KILL|9)$/i.test(flags.signal ?? 'KILL'))
      // A container may have stopped by itself meanwhile.
      return await stop(folder, services, service => Promise.allSettled((containers.get(service) ?? []).map(send)))
    for (const id of [...containers.values()].flat()) await send(id)
  },
})

export const COMPOSE_RM = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose rm --stop --force worker'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...unsupported({ 'volumes/v': "leave it out; shoal volume status lists the service's volumes, which stay" }),
    force: toggle('Do not ask', { short: 'f' }),
    stop: toggle('Also remove running services', { short: 's' }),
  },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags, { readsNamedFiles: true })
    const services = (await servicesToEnd(folder, 'rm', words, flags)).filter(
      ({ Spec }) => flags.stop || isStopped(Spec),
    )
    if (services.length === 0) return print(baseContext, 'No stopped services')
    if (!flags.force && !(await confirm(baseContext, `Remove ${services.map(({ Spec }) => Spec?.Name).join(', ')}?`)))
      throw new ShoalError(
        'failed-precondition',
        'not-confirmed',
        'nothing was removed; --force removes without asking',
      )
    await removeInOrder(folder, services)
  },
})

export const COMPOSE_START = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose start'],
  words: [0],
  flags: { ...FOLDER_FLAGS, quiet: QUIET },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const wanted = new Set(servicesNamed(folder, words))
    // The loop also visits the dependencies that it adds.
    for (const service of wanted)
      for (const other of folder.services)
        if (dependenciesOf(service).some(({ name }) => name === other.Spec?.Name)) wanted.add(other)
    const stopped = [...wanted].filter(({ Spec }) => isStopped(Spec))
    if (stopped.length === 0) print(baseContext, 'No stopped services')
    await startInOrder(folder, stopped, asStarted, flags)
  },
})

export const COMPOSE_RESTART = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose restart web'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...TIMEOUT_FLAG,
    ...unsupported({ 'no-deps': 'leave it out; only restart: true under depends_on restarts other services' }),
    quiet: QUIET,
  },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const services = servicesNamed(folder, words)
    // A rollback scales a run-to-completion service (a "job" here) to zero. Like `compose stop`, it saves the replica
    // count in HELD_REPLICAS_LABEL, but it does not set STOPPED_LABEL.
    const rolledBackJob = services.find(
      ({ Spec }) => Spec?.Labels?.[HELD_REPLICAS_LABEL] && !Spec.Labels[STOPPED_LABEL],
    )
    if (rolledBackJob !== undefined && words.length > 0)
      throw new ShoalError(
        'conflict',
        'not-running',
        `the job ${rolledBackJob.Spec?.Name} was rolled back; shoal up runs it again`,
      )
    if (services.some(hasProjectFiles))
      printError(baseContext, 'Mounted files stay as they were deployed; shoal up deploys changes to them')
    await startInOrder(
      folder,
      services,
      spec => (isStopped(spec) ? asStarted(spec) : withForceUpdate(spec, { Spec: spec })),
      flags,
    )
  },
})

export const COMPOSE_SCALE = command({
  usage: '[OPTIONS] SERVICE=REPLICAS...',
  examples: ['shoal compose scale web=3'],
  words: [1],
  flags: { ...FOLDER_FLAGS, 'no-deps': NO_DEPS },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const scales = [...parseScales(words)].map(
      ([name, replicas]) => `${serviceNamed(folder, name).Spec?.Name}=${replicas}`,
    )
    await delegate(folder.context, SERVICE_SCALE, scales)
  },
})

/**
 * The named services, or else those of the files and active profiles. Throws if the stack seems to be another
 * project's.
 */
async function servicesToEnd(
  folder: FolderStack,
  verb: string,
  names: readonly string[],
  flags: FolderFlags,
): Promise<readonly Service[]> {
  const { stack, project, services } = folder
  if (flags['project-name'] === undefined) await refuseOtherProject(folder, [verb, ...names].join(' '))
  if (names.length > 0) return servicesNamed(folder, names)
  return services.filter(
    each => project === undefined || Object.hasOwn(project.model.services, nameInFile(stack, each)),
  )
}

/**
 * Stops services by scaling them to zero. Skips those with a cron schedule, and those that have run to completion,
 * which a later start would run again.
 * @param afterStopRequest runs for each service as soon as its stop is requested
 */
async function stop(
  folder: FolderStack,
  services: readonly Service[],
  afterStopRequest?: (service: Service) => Promise<unknown>,
): Promise<void> {
  const isScheduled = ({ Spec }: Service): boolean => Spec?.Labels?.['swarm.cronjob.enable'] === 'true'
  for (const { Spec } of services.filter(isScheduled))
    printError(folder.context, `${Spec?.Name} keeps its schedule; shoal compose down SERVICE removes it`)
  const active = services.filter(service => {
    const { RunningTasks = 0, DesiredTasks = 0, CompletedTasks = 0 } = service.ServiceStatus ?? {}
    return !isScheduled(service) && (RunningTasks > 0 || DesiredTasks > CompletedTasks) && !isStopped(service.Spec)
  })
  // `asStopped` throws for a service that cannot be stopped. Check all of them before stopping any.
  for (const { Spec } of active) asStopped(Spec ?? {})
  await stopInOrder(folder, active, async service => {
    print(folder.context, `Stopping service ${service.Spec?.Name}`)
    await changeSpec(folder, service, asStopped)
    await afterStopRequest?.(service)
  })
  await warnIfFollowed(folder.context, folder.stack)
}

/**
 * Whether the service may mount files from the project folder, which `shoal up` deploys as configs, secrets, image
 * mounts or volumes.
 */
function hasProjectFiles({ Spec }: Service): boolean {
  const { Configs, Secrets, Mounts } = Spec?.TaskTemplate?.ContainerSpec ?? {}
  const hasFolder = Mounts?.some(
    ({ Type, VolumeOptions }) => Type === 'image' || VolumeOptions?.Labels?.[DATA_FOLDER_LABEL],
  )
  return Boolean(Configs?.length || Secrets?.length || hasFolder)
}
