/** What prevents going back to Docker, and what stays behind in Shoal. Pure. */
import type { StickyVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import type { Survey } from '../survey.ts'
import { withObstacles, type Move } from './plan-moves.ts'
import { containerName, SERVICE_ID_LABEL } from './service-needs.ts'
import { mountsOf } from './service-specs.ts'

const ANONYMOUS = /^[0-9a-f]{64}$/

export function planReturn(
  move: Move,
  { docker, shoal, hosts }: Survey,
  sticky: readonly StickyVolumeJson[] = [],
): Move {
  const saved = move.record?.services ?? []
  const all = shoal?.services ?? []
  const movedServices = all.filter(({ Spec }) => saved.some(({ name }) => name === Spec?.Name))
  const obstacles = saved
    .filter(({ id }) => !docker.services.some(({ ID }) => ID === id))
    .map(({ name }) => `service ${name} was removed from Docker: copy the volumes and deploy the stack by hand`)
  for (const { Name, State, Installing } of sticky)
    if (move.record?.phase === 'adopted' && move.volumes.includes(Name) && (State === 'moving' || Installing === true))
      obstacles.push(`the volume ${Name} is being moved: wait for that, or run shoal volume move --cancel ${Name}`)
  const notes: string[] = []
  for (const service of all) {
    const { Name = '', Labels } = service.Spec ?? {}
    const volumes = mountsOf(service.Spec ?? {}).flatMap(({ Type, Source = '' }) => (Type === 'volume' ? Source : []))
    if (movedServices.includes(service)) {
      if ((service.PreviousSpec ?? undefined) !== undefined)
        notes.push(`${Name} was updated in Shoal, but Docker runs it with the image and settings from before the move`)
      for (const volume of volumes.filter(name => name !== '' && !name.includes('{{') && !move.volumes.includes(name)))
        notes.push(`the volume ${volume} was added in Shoal and stays there`)
    } else if (volumes.some(name => move.volumes.includes(name)))
      obstacles.push(`service ${Name} was added in Shoal and uses these volumes: remove it`)
    else if (move.stacks.includes(Labels?.['com.docker.stack.namespace'] ?? ''))
      notes.push(`${Name} was added in Shoal and stays there`)
  }
  for (const host of hosts) {
    if (host.shoal === undefined) obstacles.push(`Shoal does not answer on ${host.hostname}: start it`)
    const ids = [...movedServices.map(({ ID }) => ID), ...saved.map(({ id }) => id)]
    // Task containers count as obstacles only in the phase `adopted`. In other phases, they may belong to moved
    // services that are already removed and still stopping.
    const isSettled = move.record?.phase === 'adopted'
    for (const container of [...(host.shoal?.containers ?? []), ...host.docker.containers]) {
      const service = container.Labels?.[SERVICE_ID_LABEL]
      const name = movedServices.find(({ ID }) => ID === service)?.Spec?.Name
      const anonymous = (container.Mounts ?? []).filter(({ Name = '' }) => ANONYMOUS.test(Name))
      for (const { Destination = '' } of name === undefined ? [] : anonymous)
        notes.push(`the anonymous volume of ${name ?? ''} at ${Destination} is deleted with its task`)
      if (service !== undefined && (!isSettled || ids.includes(service))) continue
      for (const { Name = '' } of container.Mounts ?? [])
        if (move.volumes.includes(Name))
          obstacles.push(`container ${containerName(container)} on ${host.hostname} uses the volume ${Name}: remove it`)
    }
  }
  return withObstacles({ ...move, notes: [...new Set(notes)] }, obstacles)
}
