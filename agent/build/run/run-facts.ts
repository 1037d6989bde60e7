import type { RunMount } from './mount-option.ts'
import type { RunPlan } from './run-plan.ts'

/**
 * The inputs of a RUN's cache key. As in BuildKit, they exclude the values of secrets and proxies, the contents of
 * caches, the addresses of extra hosts, and memory and CPU limits.
 * @param checksums the checksums of the mounts that have source files
 */
export function runKeyInputs(plan: RunPlan, checksums: ReadonlyMap<RunMount, string>): readonly unknown[] {
  const { User, WorkingDir, Hostname } = plan.config
  const { NetworkMode, Privileged, ExtraHosts, Ulimits, ShmSize, CgroupParent } = plan.hostConfig
  return [
    [plan.command, plan.script?.content, plan.keyedEnv, User, WorkingDir || '/', Hostname],
    [NetworkMode, Privileged, Ulimits ?? [], ShmSize ?? 0, CgroupParent ?? ''],
    (ExtraHosts ?? []).map(host => host.split(/[:=]/, 1)[0]),
    plan.mounts.map(mount => [mountKeyInputs(mount, plan.cacheNamespace), checksums.get(mount)]),
  ]
}

/** A mount's part of the cache key. The source stage's name is left out: only its files matter. */
function mountKeyInputs(mount: RunMount, cacheNamespace: string): unknown {
  if (mount.kind === 'bind') return { ...mount, from: undefined }
  if (mount.kind !== 'cache') return mount
  const { kind, target, source, readOnly, owner, id, sharing } = mount
  // As in BuildKit, changing a custom cache id does not invalidate the step.
  return { kind, target, source, readOnly, owner, id: id === target && sharing === 'shared' ? cacheNamespace : null }
}
