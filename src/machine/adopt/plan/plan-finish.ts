/** What prevents the end of the Docker swarm, and what is lost or left with it. Pure. */
import type { Survey } from '../survey.ts'
import { titleOf } from './describe-plan.ts'
import { runningTasks, staysInDocker } from './placement.ts'
import { findRedeployed, planMoves } from './plan-moves.ts'
import { containerName, isUserNetwork, SERVICE_ID_LABEL } from './service-needs.ts'

export interface FinishPlan {
  readonly obstacles: readonly string[]
  /** Objects that only the Docker swarm has, and that end with it. */
  readonly lost: readonly string[]
  /** Data that stays on the hosts. */
  readonly kept: readonly string[]
}

export function planFinish(survey: Survey): FinishPlan {
  const { docker, shoal, hosts, records } = survey
  const obstacles = planMoves(survey, [])
    .filter(({ record }) => record?.phase !== 'adopted')
    .map(move => `${titleOf(move)} has not moved to Shoal: adopt it, or remove it from Docker`)
  obstacles.push(...records.flatMap(record => findRedeployed(record, docker)))
  for (const { ID, Spec } of shoal?.services ?? []) {
    const saved = records.flatMap(({ services }) => services).find(({ name }) => name === Spec?.Name)
    const isWanted = (saved?.running ?? 0) > 0 && Spec?.Mode?.Replicated?.Replicas !== 0
    if (isWanted && runningTasks(shoal?.tasks ?? [], ID).length === 0)
      obstacles.push(`${Spec?.Name ?? ''} has no running task in Shoal: repair it, scale it to 0, or use --back`)
  }
  for (const host of hosts)
    for (const container of host.docker.containers) {
      // Ignore containers of services that the survey omits, such as our temporary service for reading secrets.
      const service = container.Labels?.[SERVICE_ID_LABEL]
      if (service === undefined || docker.services.some(({ ID }) => ID === service))
        obstacles.push(
          `container ${containerName(container)} still runs in dockerd on ${host.hostname}: ` +
            (service === undefined ? 'stop it' : 'move or remove its service'),
        )
    }
  const onlyInDocker = (kind: 'secrets' | 'configs'): readonly string[] =>
    docker[kind]
      .map(({ Spec }) => Spec?.Name ?? '')
      .filter(name => shoal?.[kind].some(({ Spec }) => Spec?.Name === name) !== true)
  const lost = [
    ...onlyInDocker('secrets').map(name => `secret ${name}`),
    ...onlyInDocker('configs').map(name => `config ${name}`),
    ...docker.networks
      .filter(network => isUserNetwork(network) && shoal?.networks.some(({ Name }) => Name === network.Name) !== true)
      .map(({ Name = '' }) => `network ${Name}`),
    ...docker.services
      .filter(service => staysInDocker(service, docker.tasks))
      .map(({ Spec }) => `job ${Spec?.Name ?? ''}`),
  ]
  const moved = records.flatMap(({ volumes }) => volumes)
  const kept = hosts.map(({ hostname, docker: { info, volumes } }) => {
    const others = volumes.map(({ Name = '' }) => Name).filter(name => !moved.includes(name))
    const detail = others.length === 0 ? '' : `, with the only copy of the volumes ${others.join(', ')}`
    return `${info.DockerRootDir ?? ''} on ${hostname}${detail}`
  })
  return { obstacles, lost, kept }
}
