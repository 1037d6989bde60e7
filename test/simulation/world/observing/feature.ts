/** What people look at while they work: lists, logs, shells, events and the dashboard. */
import { make } from '../../../../src/api/codec/codec.ts'
import {
  BACKUPS_RPC,
  LOAD_RPC,
  MANAGER_ADMIN_RPC,
  RECOVERY_RPC,
  STICKY_VOLUMES_RPC,
  TROUBLES_RPC,
} from '../../../../src/api/generated/methods.ts'
import type { Filters } from '../../../../src/api/engine/filters.ts'
import { STACK_LABEL, stackOf } from '../../../../src/api/swarm/stack.ts'
import type { ControlKind } from '../../../../src/http/routes/control-backend.ts'
import { oneOf, type Commands, type Target } from '../commands.ts'
import type { Observer, WorldFeature } from '../feature.ts'
import type { World } from '../world.ts'
import { followDashboard, followEvents } from './feeds.ts'
import { answerShell, openShell, readLogs } from './task-access.ts'

const LOAD_READS = 3
const LOAD_PAUSE_MS = 8_000

const LISTS: Commands = {
  'docker service ls --filter label=STACK --filter mode=replicated': async (world, { stack }) => {
    const filters = { label: [`${STACK_LABEL}=${stack}`], mode: ['replicated'], runtime: ['container'] }
    const { services, statuses } = await world.control().listWithStatuses(filters)
    if (services.some(({ spec }) => stackOf(spec?.annotations) !== stack) || statuses.length !== services.length)
      world.violate('StatusIsTrue', `the list of the stack ${stack} has other services, or lacks their counts`)
  },
  'docker service ps --filter node=HOST SERVICE': async (world, { service, host }) => {
    const tasks = await world.control().list('task', { service: [service], node: [host] })
    if (tasks.some(task => task.nodeId !== host || task.serviceAnnotations?.name.startsWith(service) === false))
      world.violate('StatusIsTrue', `the list of ${service} on ${host} has other tasks`)
  },
  'docker node ls, secret ls, config ls and volume ls, with filters': async (world, { stack, host }) => {
    const lists: readonly (readonly [ControlKind, Filters])[] = [
      ['node', { id: [host], role: ['worker'], membership: ['accepted'] }],
      ['node', { label: ['disk'] }],
      ['secret', { names: [`${stack}_secret`] }],
      ['config', { names: [`${stack}_config`], label: [STACK_LABEL] }],
      ...(['secret', 'volume', 'clustervolume', 'cluster'] as const).map(kind => [kind, {}] as const),
    ]
    for (const [kind, filters] of lists) checkRedacted(world, await world.control().list(kind, filters))
  },
  'shoal task explain, for each task of SERVICE': async (world, { service }) => {
    const control = world.control()
    for (const { id } of await control.list('task', { service: [service] }))
      if ((await control.explainPlacement(id)).summary === '')
        world.violate('StatusIsTrue', `a task of ${service} has no explanation`)
  },
  'shoal volume ls; shoal volume backups': async world => {
    await world.call(STICKY_VOLUMES_RPC.list, {})
    await world.call(BACKUPS_RPC.status, {})
  },
  'shoal status; shoal swarm managers; a scrape of the metrics': async world => {
    await world.call(MANAGER_ADMIN_RPC.status, {})
    await world.call(MANAGER_ADMIN_RPC.countObjects, {})
    await world.call(RECOVERY_RPC.survey, {})
    await world.call(TROUBLES_RPC.list, {})
  },
  'shoal top': watchLoad,
}

export const OBSERVING: WorldFeature = {
  name: 'observing',
  share: 0.15,
  actions: [
    oneOf('list', 14, LISTS),
    oneOf('logs or exec', 8, {
      'docker service logs SERVICE': (world, { service }) => readLogs(world, service, false),
      'docker service logs --follow SERVICE': (world, { service }) => readLogs(world, service, true),
      'docker exec SERVICE.1 hostname': (world, { service }) => openShell(world, `${service}.1`),
      'docker exec SERVICE.2 hostname': (world, { service }) => openShell(world, `${service}.2`),
    }),
    oneOf('feed', 4, { 'docker events': followEvents, 'open the dashboard': followDashboard }),
  ],
  observe: observer,
}

function observer(world: World): Observer {
  return {
    agentOptions: host => ({
      ...(world.mentions('docker exec') && { serve: answerShell(host) }),
      ...(world.mentions('shoal top') && {
        load: () => {
          const running = [...host.containers.values()].filter(({ isRunning }) => isRunning)
          const tasks = running.map(({ task }) => ({ taskId: task.id, serviceId: task.serviceId, microCpus: 1 }))
          return make('NodeLoad', { number: Math.ceil(world.nowMs / 1000), microCpus: tasks.length, tasks })
        },
      }),
    }),
  }
}

async function watchLoad(world: World, { host }: Target): Promise<void> {
  for (let count = 0; count < LOAD_READS; count++, await world.clock.sleep(LOAD_PAUSE_MS)) {
    const { loads } = await world.call(LOAD_RPC.read, { keys: ['cluster', 'node:*', 'service:*', `recent:${host}`] })
    const stranger = loads.find(
      ({ key }) => key.startsWith('node:') && !world.hosts.some(each => key.endsWith(each.name)),
    )
    if (stranger !== undefined) world.violate('StatusIsTrue', `shoal top shows ${stranger.key}`)
  }
}

/** No list has a private key. */
function checkRedacted(world: World, objects: readonly object[]): void {
  JSON.stringify(objects, function (this: Record<string, unknown>, key, value: unknown) {
    const bytes = this[key]
    if (bytes instanceof Uint8Array && Buffer.from(bytes).includes('PRIVATE KEY'))
      world.violate('SecretsStayPrivate', `a list shows a private key in ${key}`)
    return bytes instanceof Uint8Array ? undefined : value
  })
}
