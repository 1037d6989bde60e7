import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Service } from '../../../../src/api/generated/objects.ts'
import type { Container } from '../container.ts'
import type { Commit } from '../feature.ts'
import { imageOf, nameOf } from '../services.ts'
import type { StackFile } from '../stack-file.ts'
import type { World } from '../world.ts'
import { labelOf, SINGLE_WRITER, volumeMounts } from './mounts.ts'

/** Knows which containers must not write the same files at once. */
export class WriterRules {
  readonly #world: World
  /** By task id: its service has declared one writer ever since the task was created. */
  readonly #declared = new Set<string>()
  /** By service id: the services that the deployment which created it left behind, with the same program and data. */
  readonly #twins = new Map<string, readonly string[]>()

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ view, changes }: Commit): void {
    for (const change of changes) {
      if (
        change.kind === 'task' &&
        change.action === 'create' &&
        hasOneWriter(view.get('service', change.object.serviceId))
      )
        this.#declared.add(change.object.id)
      if (change.kind !== 'service') continue
      const service = change.object
      if (change.action === 'create') this.#twins.set(service.id, this.#twinsOf(view, service))
      if (!hasOneWriter(service)) for (const { id } of view.tasksOfService(service.id)) this.#declared.delete(id)
    }
  }

  /** Why the container may not start to write beside the other one; undefined if it may. */
  whyNot({ task }: Container, { task: other }: Container): string | undefined {
    if (this.#declared.has(task.id) || this.#declared.has(other.id)) return 'although it has one writer'
    const isTwin = this.#twins.get(task.serviceId)?.includes(other.serviceId) === true
    return isTwin ? 'although the deployment of a renamed service must be refused' : undefined
  }

  #twinsOf(view: StoreView, service: Service): readonly string[] {
    const has = (file: StackFile, wanted: Service): boolean =>
      file.services.some(({ name }) => `${file.name}_${name}` === nameOf(wanted))
    // The commit does not say which file was deployed, so each one that could have created the service counts.
    const files = this.#world.story.steps
      .flatMap(({ args }) => (args as { readonly file?: StackFile }).file ?? [])
      .filter(file => has(file, service) && file.services.some(({ image }) => image === imageOf(service.spec)))
    const isLeftBehind = (other: Service): boolean =>
      files.length > 0 && files.every(file => nameOf(other).startsWith(`${file.name}_`) && !has(file, other))
    return view
      .list('service')
      .filter(other => isLeftBehind(other) && programOf(other) === programOf(service))
      .filter(other => writtenBy(other).some(source => writtenBy(service).includes(source)))
      .map(({ id }) => id)
  }
}

function hasOneWriter(service: Service | undefined): boolean {
  return labelOf(service, SINGLE_WRITER) === 'true'
}

function programOf({ spec }: Service): string | undefined {
  return imageOf(spec).split(':')[0]
}

/** The volumes that its replicas write, unless it says that other writers are meant. */
function writtenBy(service: Service): readonly string[] {
  if (labelOf(service, SINGLE_WRITER) === 'false' || (service.spec?.replicated?.replicas ?? 0) === 0) return []
  return volumeMounts(service.spec?.task).flatMap(({ source, readOnly }) => (readOnly ? [] : source))
}
