import type { RunMount } from './mount-option.ts'
import type { RunPlan } from './run-plan.ts'

/**
 * What the result of a RUN depends on. As in BuildKit, that leaves out the values of secrets and proxies, the contents
 * of caches, the addresses of extra hosts, and limits on memory and processors.
 * @param checksums of the mounts that read files
 */
export function runFacts(plan: RunPlan, checksums: ReadonlyMap<RunMount, string>): readonly unknown[] {
  const { User, WorkingDir, Hostname } = plan.config
  const { NetworkMode, Privileged, ExtraHosts, Ulimits, ShmSize, CgroupParent } = plan.hostConfig
  return [
    [plan.command, plan.script?.content, plan.keyedEnv, User, WorkingDir || '/', Hostname],
    [NetworkMode, Privileged, Ulimits ?? [], ShmSize ?? 0, CgroupParent ?? ''],
    (ExtraHosts ?? []).map(host => host.split(/[:=]/, 1)[0]),
    plan.mounts.map(mount => [mountFacts(mount, plan.cacheNamespace), checksums.get(mount)]),
  ]
}

/** The name of a stage does not count, only its files. */
function mountFacts(mount: RunMount, cacheNamespace: string): unknown {
  if (mount.kind === 'bind') return { ...mount, from: undefined }
  if (mount.kind !== 'cache') return mount
  const { kind, target, source, readOnly, owner, id, sharing } = mount
  // BuildKit's rule: an id of the user's choice may change without a new run.
  return { kind, target, source, readOnly, owner, id: id === target && sharing === 'shared' ? cacheNamespace : null }
}
