/** A cluster with a stack `bank`, and the ways in which a deployer of `shop` reaches its managers. */
import { ControlService } from '../../manager/control/control-service.ts'
import { StackService } from '../../manager/stack/stack-service.ts'
import { createTestStore } from '../../manager/store/test-store.ts'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { ObjectSpec } from '../../src/api/generated/control.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import type { ContainerSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import { STACK_LABEL } from '../../src/api/swarm/stack.ts'
import type { ChangeStackRequest, StackContent } from '../../src/api/generated/stacks.ts'
import { messageOf } from '../../src/base/errors.ts'
import { unreachablePost } from '../../src/base/secure-post.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'

export const DEPLOYER = { deployer: { stacks: ['shop'] } }
export const NEVER: AbortSignal = new AbortController().signal
const CLUSTER_LABELS = { 'shoal.allow': 'privileged', 'shoal.http.ingress': 'true' }

export function named(name: string, labels: Readonly<Record<string, string>> = {}) {
  return { annotations: { name, labels: { [STACK_LABEL]: name.split('_')[0] ?? '', ...labels } } }
}

export function serviceSpec(
  name: string,
  container: Draft<ContainerSpec> = {},
  labels: Readonly<Record<string, string>> = {},
  networks: Draft<ServiceSpec['networks']> = [],
): Draft<ServiceSpec> {
  const task = { container: { image: 'nginx', ...container }, networks }
  return { ...named(name, labels), replicated: { replicas: 1 }, task }
}

export async function createDeployerWorld(...objects: readonly Draft<StoreObject>[]) {
  const { store } = await createTestStore({
    hooks: managerFeatures(),
    objects: [
      { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: CLUSTER_LABELS } } } },
      { node: { id: 'n', role: 'manager', description: { capability: CAPABILITY } } },
      { network: { id: 'in', spec: { annotations: { name: 'ingress' }, ingress: true } } },
      ...objects,
    ],
  })
  const parts = { store, clock: new FakeClock(), random: new SeededRandom(1) }
  const stacks = new StackService(parts)
  const control = new ControlService({
    ...parts,
    membership: { isMember: () => true, canRemove: () => true, managerStatus: () => undefined },
    confirmRead: async () => {},
    post: unreachablePost,
    secrets: { joinToken: () => '', unlockKey: () => '' },
  })
  const request = (more: Draft<ChangeStackRequest>) => make('ChangeStackRequest', { name: 'shop', ...more })
  return {
    store,
    control,
    stacks,
    request,
    deploy: (content: Draft<StackContent> | undefined, more: Draft<ChangeStackRequest> = DEPLOYER) =>
      stacks.deploy(request({ content, ...more }), NEVER),
    create: (spec: Draft<ObjectSpec>, sender = {}) =>
      control.create(make('CreateObjectRequest', { spec, ...sender }), NEVER),
  }
}

/** The message of the refusal; empty if there was none. */
export async function refusalOf(work: () => unknown): Promise<string> {
  try {
    await work()
    return ''
  } catch (error) {
    return messageOf(error)
  }
}
