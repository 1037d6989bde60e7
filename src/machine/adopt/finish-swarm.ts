import { withUnfinishedNote } from '../../base/unfinished.ts'
import type { ApiClient } from '../../client/api-client.ts'
import type { AdoptHost, AdoptDeps } from './adopt-host.ts'
import type { Selection } from './adopt-swarm.ts'
import { connectDocker, connectShoal, negotiateApiVersion, swarmOf } from './connect.ts'
import { hostnameOf } from './plan/placement.ts'
import { planFinish } from './plan/plan-finish.ts'
import { ifFound, inParallel, refusal } from './requests.ts'
import { survey } from './survey.ts'

/**
 * Name of a marker config in Shoal that lists the hosts to finish. It lets an interrupted run resume, because the
 * checks cannot be repeated once nodes have left the Docker swarm.
 */
const FINISHING = 'shoal-adopt-finishing'

/**
 * Ends the Docker swarm: every dockerd leaves it and is disabled. Its data root stays.
 * @throws ShoalError `adopt-refused` while anything still needs dockerd
 */
export async function finishSwarm(
  hosts: readonly AdoptHost[],
  options: Omit<Selection, 'stacks'>,
  deps: AdoptDeps,
): Promise<void> {
  const shoal = await connectShoal(hosts)
  const marker = await ifFound(shoal.get(`/configs/${FINISHING}`))
  const running = await inParallel(hosts, async host => negotiateApiVersion(host).catch(() => undefined))
  if (marker === undefined) {
    if (running.every(host => host === undefined)) return deps.report('Nothing to finish: no dockerd runs.')
    await check(hosts, shoal, deps)
    if (options.isCheck) return
    await options.confirm('Every dockerd leaves its swarm and is disabled. There is no way back after this. Go on?')
    const Data = Buffer.from(JSON.stringify(hosts.map(({ hostname }) => hostname))).toString('base64')
    await shoal.post('/configs/create', { Name: FINISHING, Data })
  } else {
    const names = JSON.parse(Buffer.from(marker.Spec?.Data ?? '', 'base64').toString()) as readonly string[]
    if (names.length !== hosts.length || hosts.some(({ hostname }) => !names.includes(hostname)))
      throw refusal(`an earlier --finish was interrupted: name the same hosts, ${names.join(', ')}`)
    deps.report('An earlier --finish was interrupted; the remaining nodes still have to leave.')
    if (options.isCheck) return
  }
  const members = await inParallel(hosts, async host => {
    const docker = running.find(each => each?.hostname === host.hostname)?.docker
    return { host, docker, swarm: docker === undefined ? {} : await swarmOf(docker) }
  })
  // Workers first: they would keep looking for managers that have gone.
  members.sort((one, other) => Number(one.swarm.ControlAvailable ?? 0) - Number(other.swarm.ControlAvailable ?? 0))
  for (const { host, docker, swarm } of members) {
    const note = `The Docker swarm is partly dissolved: --finish stopped at ${host.hostname}. Shoal is not affected.`
    await withUnfinishedNote(
      () => note,
      async () => {
        deps.signal.throwIfAborted()
        if (swarm.LocalNodeState !== 'inactive') await docker?.post('/swarm/leave', undefined, { force: true })
        await host.disableDocker()
      },
    )
    deps.report(`dockerd on ${host.hostname} has left its swarm and is disabled`)
  }
  await shoal.delete(`/configs/${FINISHING}`)
}

async function check(hosts: readonly AdoptHost[], shoal: ApiClient, deps: AdoptDeps): Promise<void> {
  const { obstacles, lost, kept } = planFinish(await survey(await connectDocker(hosts)))
  const ready = (await shoal.get('/nodes')).filter(({ Status }) => Status?.State === 'ready')
  const absent = hosts.filter(({ hostname }) => !ready.some(node => hostnameOf(node) === hostname))
  const all = [...obstacles, ...absent.map(({ hostname }) => `node ${hostname} is not ready in Shoal`)]
  if (all.length > 0) throw refusal(`Docker is still needed:\n  ${all.join('\n  ')}`)
  deps.report('Deleted with the Docker swarm: its stopped services and their logs')
  for (const object of lost) deps.report(`Deleted with the Docker swarm, and not in Shoal: ${object}`)
  for (const folder of kept) deps.report(`Kept until you delete it: ${folder}`)
  deps.report("Backups that run outside of containers must read the volumes in Shoal's data root, not these copies")
}
