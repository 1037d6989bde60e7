/** Secrets and configs: their rotation, their removal, and the nodes that they reach. */
import type { Dependency } from '../../../../agent/exec/executor.ts'
import { blobIdsOf, blobIdsOfStack } from '../../../../manager/store/blob-versions.ts'
import { hasStopped, isTaskDesired } from '../../../../src/api/swarm/task-state.ts'
import { action, type Commit, type Observer, type WorldFeature } from '../feature.ts'
import type { Host } from '../host.ts'
import { nameOf } from '../services.ts'
import type { World } from '../world.ts'

export const SECRETS: WorldFeature = {
  name: 'secrets',
  share: 0.6,
  decorate: (service, _stack, { dice }) => ({
    ...service,
    ...(dice.chance(0.5) && { secret: true }),
    ...(dice.chance(0.3) && { config: true }),
  }),
  actions: [
    action<{ readonly secret: string; readonly data: string }>({
      kind: 'secret update',
      weight: 1.5,
      draw: draft => ({ secret: `${draft.anyStack()?.name}_secret`, data: `data${draft.next()}` }),
      tell: ({ secret, data }) => `echo ${data} | shoal secret update ${secret} -`,
      run: async (world, { secret, data }) => {
        const control = world.control()
        const { id, meta, spec } = await control.get('secret', secret)
        const version = meta?.version ?? 0
        await control.update({ kind: 'secret', id, version, spec: spec && { ...spec, data: Buffer.from(data) } })
      },
    }),
    action<{ readonly kind: 'secret' | 'config' | 'network'; readonly stack: string }>({
      kind: 'secret, config or network rm',
      weight: 1,
      draw: draft => ({
        kind: draft.dice.pick(['secret', 'config', 'network'] as const),
        stack: draft.anyStack()?.name ?? 'shop',
      }),
      tell: ({ kind, stack }) => `docker ${kind} rm ${stack}_${kind}`,
      run: (world, { kind, stack }) => world.control().remove(kind, `${stack}_${kind}`),
    }),
  ],
  observe: world => new SecretObserver(world),
}

/** Checks that a secret reaches only nodes that were given a task with it, and that needed versions are kept. */
class SecretObserver implements Observer {
  readonly #world: World
  /** "node/secret id" */
  readonly #entitled = new Set<string>()

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ view, changes }: Commit): void {
    for (const { kind, action, object } of changes) {
      if (kind === 'task')
        for (const id of blobIdsOf(object.spec, 'secret')) this.#entitled.add(`${object.nodeId}/${id}`)
      if ((kind !== 'secret' && kind !== 'config') || action !== 'remove') continue
      const uses = (spec: Parameters<typeof blobIdsOf>[0]): boolean => blobIdsOf(spec, kind).includes(object.id)
      // The newest version goes only when a person removes it, and takes the earlier ones along.
      const isCleanup = view.findByName(kind, object.earlierVersionOf) !== undefined
      const users = [
        ...view
          .list('service')
          .filter(({ spec }) => uses(spec?.task))
          .map(nameOf),
        ...view
          .list('task')
          .flatMap(task =>
            isTaskDesired(task) && !hasStopped(task) && uses(task.spec) && view.get('service', task.serviceId)
              ? `the task ${task.annotations?.name}`
              : [],
          ),
        ...view
          .list('service')
          .flatMap(each => (isCleanup && uses(each.lastGood?.spec?.task) ? `the rollback of ${nameOf(each)}` : [])),
        ...view
          .list('stack')
          .flatMap(stack =>
            isCleanup && blobIdsOfStack(stack, kind).includes(object.id) ? `a revision of ${stack.id}` : [],
          ),
      ]
      if (users.length > 0) this.#world.violate('CleanupKeepsNeeded', `a ${kind} is gone that ${users[0]} needs`)
    }
  }

  onProvide(host: Host, { kind, value }: Dependency): void {
    if (kind === 'secret' && !this.#entitled.has(`${host.name}/${value.id}`))
      this.#world.violate('SecretsStayPrivate', `${host.name} got the secret ${nameOf(value)}, and has no task with it`)
  }

  atRest(): void {
    const { view, hosts } = this.#world
    for (const { name, daemon } of hosts) {
      const needed = view.tasksOfNode(name).flatMap(task => blobIdsOf(task.spec, 'secret'))
      for (const { kind, id } of daemon?.executor.provided() ?? [])
        if (kind === 'secret' && !needed.includes(id))
          this.#world.violate('SecretsStayPrivate', `${name} keeps a secret that none of its tasks has`)
    }
  }
}
