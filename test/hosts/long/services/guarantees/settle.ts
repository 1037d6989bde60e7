/** Once commands and faults stop, the cluster converges, and its status says exactly what is not as declared. */
import assert from 'node:assert/strict'
import type { Service } from '../../../../../src/api/engine/swarm-json.ts'
import type { TroubleJson } from '../../../../../src/api/engine/trouble-json.ts'
import { hostOf, HOSTS, untilPasses, type Cluster } from './cluster.ts'
import { DATABASE, versionOf, WEB } from './stack-file.ts'

const isPaused = ({ UpdateStatus }: Service): boolean => UpdateStatus?.State?.endsWith('paused') === true

/** Waits until all is as declared, except for an update of the web service that has paused. @returns that service */
export async function untilSettled(cluster: Cluster): Promise<Service> {
  return untilPasses('the cluster settles', async () => {
    for (const node of await cluster.nodes()) {
      const state = `${node.Status?.State}, ${node.ManagerStatus?.Reachability ?? 'reachable'}`
      assert(state === 'ready, reachable', `h${hostOf(node)} is ${state}`)
    }
    const volume = await cluster.volume()
    assert(volume.State === 'here', `the volume is ${JSON.stringify(volume)}`)
    const [web, database] = [await cluster.service(WEB), await cluster.service(DATABASE)]
    await assertRuns(cluster, database)
    if (!isPaused(web)) await assertRuns(cluster, web)
    return web
  })
}

/** Asserts that the service's update has ended, and that the hosts run exactly its replicas, with its spec. */
async function assertRuns(cluster: Cluster, { ID = '', Spec, UpdateStatus }: Service): Promise<void> {
  const state = UpdateStatus?.State ?? 'completed'
  assert(state.endsWith('completed'), `${Spec?.Name} is ${state}: ${UpdateStatus?.Message}`)
  const tasks = await cluster.tasks({ service: [ID] })
  const wanted = `running ${versionOf(Spec?.TaskTemplate)}`
  assert.deepEqual(
    tasks.map(task => `${task.Status?.State} ${versionOf(task.Spec)}`),
    Array.from({ length: Spec?.Mode?.Replicated?.Replicas ?? 0 }, () => wanted),
  )
  const active = (await cluster.nodes()).filter(node => node.Spec?.Availability === 'active').map(node => node.ID)
  assert(
    tasks.every(({ NodeID }) => active.includes(NodeID)),
    `${Spec?.Name} has a task on a drained node`,
  )
  const label = [`com.docker.swarm.service.id=${ID}`]
  const containers = await Promise.all(HOSTS.map(async host => cluster.containers(host, { label })))
  assert.deepEqual(containers.flat().sort(), tasks.map(task => task.Status?.ContainerStatus?.ContainerID ?? '').sort())
}

/** Asserts that each replica has the version of the service's spec, and the secret that was deployed with that spec. */
export async function checkReplicas(cluster: Cluster, web: Service): Promise<void> {
  if (isPaused(web)) return
  const wanted = `${versionOf(web.Spec?.TaskTemplate)} ${web.Spec?.Labels?.['secret']}`
  const label = [`com.docker.swarm.service.id=${web.ID}`]
  const checks = HOSTS.map(async host => {
    for (const id of await cluster.containers(host, { label })) {
      const page = await cluster.lab.ok(host, 'exec', id, 'cat', '/www/index.html')
      assert(page === wanted, `a replica on h${host} serves "${page}" instead of "${wanted}"`)
    }
  })
  await Promise.all(checks)
}

/**
 * Waits until the status lists a paused update, and nothing else. Events, such as a failover, stay for hours. Three
 * reboots of its host in a row make a crash loop of the database, which stays for up to ten minutes.
 */
export async function untilStatusIsTrue(cluster: Cluster, web: Service | undefined): Promise<void> {
  const isExpected = ({ IsEvent, Kind, Subject }: TroubleJson): boolean =>
    IsEvent ||
    (Kind === 'crash-loop' && Subject.Name !== WEB) ||
    (web !== undefined && isPaused(web) && Subject.Name === WEB)
  await untilPasses('the status is true', async () => {
    const { Troubles } = await cluster.status()
    const untrue = Troubles.filter(trouble => !isExpected(trouble)).map(({ Title, Cause }) => `${Title}: ${Cause}`)
    assert(untrue.length === 0, `it lists ${untrue.join('; ')}`)
    const listsWeb = Troubles.some(({ IsEvent, Subject }) => !IsEvent && Subject.Name === WEB)
    assert(web === undefined || !isPaused(web) || listsWeb, 'it does not list the paused update')
  })
}
