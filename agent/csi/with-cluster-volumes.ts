import { make } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { Controller } from '../exec/controller.ts'
import type { NodeVolumes } from './node-volumes.ts'

/** Creates and starts a task's container only while its cluster volumes are mounted. It gets them as bind mounts. */
export function withClusterVolumes(assigned: Task, inner: Controller, volumes: Pick<NodeVolumes, 'use'>): Controller {
  if (assigned.clusterVolumes === undefined) return inner
  let task = assigned
  let hostPaths: ReadonlyMap<string, string> = new Map()
  const whileMounted = (step: () => Promise<void>, signal: AbortSignal): Promise<void> =>
    volumes.use(
      task,
      paths => {
        hostPaths = paths
        inner.update(withBindMounts(task, hostPaths))
        return step()
      },
      signal,
    )
  return {
    update: newer => {
      task = newer
      inner.update(withBindMounts(task, hostPaths))
    },
    fetchNext: async (next, signal) => inner.fetchNext?.(next, signal) ?? false,
    prepare: signal => whileMounted(() => inner.prepare(signal), signal),
    start: (signal, clients) => whileMounted(() => inner.start(signal, clients), signal),
    wait: (signal, clients) => inner.wait(signal, clients),
    shutdown: (signal, clients) => inner.shutdown(signal, clients),
    remove: signal => inner.remove(signal),
    observe: () => inner.observe(),
    logs: (options, signal) => inner.logs(options, signal),
  }
}

function withBindMounts(task: Task, hostPaths: ReadonlyMap<string, string>): Task {
  if (task.spec?.container === undefined) return task
  const mounts = task.spec.container.mounts.map(mount => {
    const { target, readOnly } = mount
    const source = hostPaths.get(task.clusterVolumes?.mounts.find(one => one.target === target)?.volumeId ?? '')
    return source === undefined ? mount : make('Mount', { type: 'bind', source, target, readOnly })
  })
  return { ...task, spec: { ...task.spec, container: { ...task.spec.container, mounts } } }
}
