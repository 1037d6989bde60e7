/** The label by which a task's container tells the networks how to lay out its interfaces. */
import type { LinkLayout, Task } from '../../src/api/generated/objects.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { COMPOSE_LINKS_LABEL, ONE_ADDRESS } from '../network/container-networks.ts'

type Labels = Readonly<Record<string, string>>

/** A leader before 0.6.0 names no layout, and its tasks get that of 0.5.0. */
export function linkLayoutLabel({ linkLayout, serviceAnnotations }: Task): Labels {
  const layout = linkLayout ?? (isComposeService(serviceAnnotations) ? 'separate' : 'docker')
  return layout === 'docker' ? {} : { [COMPOSE_LINKS_LABEL]: layout === 'single' ? ONE_ADDRESS : 'true' }
}

export function linkLayoutIn(labels: Labels): LinkLayout {
  const value = labels[COMPOSE_LINKS_LABEL]
  return value === undefined ? 'docker' : value === ONE_ADDRESS ? 'single' : 'separate'
}
