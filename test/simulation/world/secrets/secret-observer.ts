import type { Dependency } from '../../../../agent/exec/executor.ts'
import { blobIdsOf, blobIdsOfStack, type Blob, type BlobKind } from '../../../../manager/store/blob-versions.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Secret } from '../../../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../../../src/api/generated/specs.ts'
import { hasStopped, isTaskDesired } from '../../../../src/api/swarm/task-state.ts'
import { isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import type { Host } from '../host.ts'
import { nameOf } from '../services.ts'
import type { World } from '../world.ts'

/** Checks that a secret reaches only nodes that were given a task with it, and that needed versions are kept. */
export class SecretObserver implements Observer {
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
      const [user] = usersOf(view, kind, object)
      if (user !== undefined) this.#world.violate('CleanupKeepsNeeded', `a ${kind} is gone that ${user} needs`)
    }
  }

  onProvide(host: Host, { kind, value }: Dependency): void {
    if (kind === 'secret' && !isOfIngress(value) && !this.#entitled.has(`${host.name}/${storedId(value.id)}`))
      this.#world.violate('SecretsStayPrivate', `${host.name} got the secret ${nameOf(value)}, and has no task with it`)
  }

  atRest(): void {
    const { view, hosts } = this.#world
    for (const { name, daemon } of hosts) {
      const needed = view.tasksOfNode(name).flatMap(task => blobIdsOf(task.spec, 'secret'))
      for (const { kind, value } of daemon?.executor.dependencies.values() ?? [])
        if (kind === 'secret' && !isOfIngress(value) && !needed.includes(storedId(value.id)))
          this.#world.violate('SecretsStayPrivate', `${name} keeps a secret that none of its tasks has`)
    }
  }
}

function isOfIngress(secret: Secret): boolean {
  return isExcused('SecretsStayPrivate', {
    'HTTP ingress nodes receive the certificates and password files of all routes':
      secret.certificate !== undefined || /_(tls|users)\b/.test(nameOf(secret)),
  })
}

/** A plugin's value for one task has the task's id after that of its secret. */
function storedId(id: string): string {
  return id.replace(/\..*/, '')
}

function* usersOf(view: StoreView, kind: BlobKind, blob: Blob): Iterable<string> {
  const uses = (spec: TaskSpec | undefined): boolean => blobIdsOf(spec, kind).includes(blob.id)
  const isCleanup = !isExcused('CleanupKeepsNeeded', {
    'Removing a secret by name removes its earlier versions':
      view.findByName(kind, blob.earlierVersionOf) === undefined,
  })
  for (const service of view.list('service')) {
    if (uses(service.spec?.task)) yield nameOf(service)
    if (isCleanup && uses(service.lastGood?.spec?.task)) yield `the rollback of ${nameOf(service)}`
    for (const task of view.tasksOfService(service.id))
      if (isCleanup && isTaskDesired(task) && !hasStopped(task) && uses(task.spec))
        yield `the task ${task.annotations?.name}`
  }
  for (const stack of view.list('stack'))
    if (isCleanup && blobIdsOfStack(stack, kind).includes(blob.id)) yield `a revision of ${stack.id}`
}
