/** Once the cluster is at rest, a node loses its power, and what follows is compared with the forecast. */
import { NODE_LOSS_RPC } from '../../../../src/api/generated/methods.ts'
import type { LossForecast } from '../../../../src/api/generated/node-loss.ts'
import type { Service } from '../../../../src/api/generated/objects.ts'
import { heartbeatPeriodMsOf } from '../../../../src/api/swarm/defaults.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { isGoodImage } from '../behaviour.ts'
import type { WorldFeature } from '../feature.ts'
import { healthyContainers, imageOf, isServer, nameOf } from '../services.ts'
import { RECOVERY_MS, type World } from '../world.ts'

const NAME = 'node-loss'
const LOOK_MS = 1_000
/** What a forecast leaves out: an election, and the pull and start of a replacement. */
const START_MS_MAX = 45_000

export const NODE_LOSS: WorldFeature = {
  name: NAME,
  share: 0,
  inEveryNthSeed: 7,
  covers: [NAME],
  observe: world => (world.story.features?.includes(NAME) === true ? { atRest: () => loseNode(world) } : {}),
}

interface Watched {
  readonly service: Service
  readonly replicas: number
  readonly onNode: number
  downMs: number
}

async function loseNode(world: World): Promise<void> {
  const hosts = world.hosts.filter(({ isGone }) => !isGone)
  const busy = hosts.filter(({ containers }) => [...containers.values()].some(({ isRunning }) => isRunning))
  const host = world.dice.pick(busy)
  if (host === undefined || world.failure !== undefined) return
  const forecast = await world.call(NODE_LOSS_RPC.forecast, { node: host.name })
  const watched = world.view
    .list('service')
    .filter(service => isServer(service) && startsWell(imageOf(service.spec)))
    .map((service): Watched => {
      const containers = healthyContainers(world, service)
      return {
        service,
        replicas: containers.length,
        onNode: containers.filter(each => each.host === host).length,
        downMs: 0,
      }
    })
    .filter(
      ({ service, replicas }) =>
        replicas > 0 && healthyContainers(world, service).every(each => startsWell(each.image)),
    )
  const leases = world.view.list('volume').map(({ leaseMs = 0 }) => leaseMs)
  const awayMs = Math.max(0, ...leases) + 3 * START_MS_MAX
  world.log(`power cut on ${host.name}, with the forecast ${JSON.stringify(forecast.services)}`)
  await world.during(async () => {
    await host.cutPower()
    for (let ms = 0; ms < awayMs; ms += LOOK_MS, await world.clock.sleep(LOOK_MS))
      for (const each of watched) if (healthyContainers(world, each.service).length === 0) each.downMs += LOOK_MS
    const mistake = [...watched.map(each => serviceMistake(world, forecast, each)), otherMistake(world, forecast)].find(
      Boolean,
    )
    if (mistake) world.violate('StatusIsTrue', `the forecast for ${host.name} was wrong: ${mistake}`)
    host.start()
  })
  await world.clock.sleep(2 * RECOVERY_MS)
}

/** A forecast assumes that a replacement works. */
function startsWell(image: string): boolean {
  return isGoodImage(image) && !/hangs|imports/.test(image)
}

function serviceMistake(world: World, { services }: LossForecast, watched: Watched): string | undefined {
  const { service, replicas, onNode, downMs } = watched
  const loss = services.find(({ name }) => name === nameOf(service))
  const expected = loss?.remaining ?? (service.spec?.global === undefined ? replicas : replicas - onNode)
  const remaining = healthyContainers(world, service).length
  world.count(`forecast: ${loss === undefined ? 'no cost' : loss.obstacle === 'none' ? 'a pause' : loss.obstacle}`)
  if (remaining !== expected) return `${nameOf(service)} has ${remaining} replicas, and not ${expected}`
  const expectedMs = loss?.downMs ?? 0
  const earlyMs = heartbeatPeriodMsOf(world.view.cluster()) + LOOK_MS
  const isInTime = downMs >= expectedMs - earlyMs && downMs <= (expectedMs && expectedMs + START_MS_MAX)
  return remaining === 0 || isInTime ? undefined : `${nameOf(service)} was down for ${downMs} ms, and not ${expectedMs}`
}

function otherMistake(
  world: World,
  { nodeId, managers, remainingManagers, volumes }: LossForecast,
): string | undefined {
  if (2 * remainingManagers > managers !== (world.leader !== undefined)) return 'the majority of managers'
  const left = world.view.list('volume').flatMap(volume => (volume.nodeId === nodeId ? volumeName(volume) : []))
  const wrong = volumes.find(({ name, failsOver }) => failsOver === left.includes(name))
  if (volumes.some(({ failsOver }) => failsOver)) world.count('forecast: a failover')
  return wrong && `the failover of ${wrong.name}`
}
