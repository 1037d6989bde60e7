import { chmod, mkdir, rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import type { StepMount } from '../../engine/step/step-request.ts'
import type { BuildSession } from '../build-session.ts'
import type { OnMessage } from '../interpreter/operation.ts'
import type { WantedCache } from './cache-mounts.ts'
import { Cleanups } from './cleanups.ts'
import { ClientMounts } from './client-mounts.ts'
import { badMount } from './mount-fields.ts'
import type { CacheMount, RunMount } from './mount-option.ts'
import type { MountSources } from './mount-sources.ts'
import { SCRIPT_FOLDER, type RunPlan, type Script } from './run-plan.ts'

export interface RunMountParts {
  readonly session: BuildSession
  readonly sources: MountSources
  /** Of the mounts that read files. */
  readonly checksums: ReadonlyMap<RunMount, string>
  readonly onMessage: OnMessage
}

/** Mounts of one RUN step. Dispose removes them. */
export interface PreparedMounts extends AsyncDisposable {
  readonly mounts: readonly StepMount[]
  /** Secrets as variables. */
  readonly secretEnv: readonly string[]
}

/** Digits of a base's checksum in the name of its cache. */
const CHECKSUM_DIGITS = 12
const ROOT = { uid: 0, gid: 0, mode: 0o755 }

/** Prepares the sources of all mounts. Waits for locked caches. @throws `no-such-secret`, `bad-mount` */
export async function prepareMounts(plan: RunPlan, parts: RunMountParts): Promise<PreparedMounts> {
  const { session, sources } = parts
  await using undo = new Cleanups()
  const client = new ClientMounts(session, undo)
  const caches = await useCaches(plan, parts, undo)
  const prepare = async (mount: RunMount): Promise<StepMount | undefined> => {
    if (mount.kind === 'secret') return client.secret(mount)
    if (mount.kind === 'ssh') return client.agent(mount)
    const { target, readOnly } = mount
    if (mount.kind === 'tmpfs')
      return { target, readOnly, source: undefined, ...(mount.sizeBytes > 0 ? { sizeBytes: mount.sizeBytes } : {}) }
    const source = mount.kind === 'bind' ? await sources.open(mount, undo, session.parts.mapped) : caches.get(mount)
    return { target, readOnly, source }
  }
  const mounts = plan.script === undefined ? [] : [await scriptMount(plan.script, session)]
  for (const mount of plan.mounts) {
    const prepared = await prepare(mount)
    if (prepared !== undefined) mounts.push(prepared)
  }
  const kept = undo.move()
  return { mounts, secretEnv: client.env, [Symbol.asyncDispose]: () => kept[Symbol.asyncDispose]() }
}

/** @returns the directory of each cache mount */
async function useCaches(
  plan: RunPlan,
  parts: RunMountParts,
  undo: Cleanups,
): Promise<ReadonlyMap<CacheMount, string>> {
  const { session, onMessage } = parts
  const mounts = plan.mounts.filter(mount => mount.kind === 'cache')
  const used = await session.caches.use(
    mounts.map(mount => wantedCache(mount, plan.cacheNamespace, parts)),
    {
      // Stages have sessions of their own, but one counter.
      build: session.next,
      beginsEmpty: session.request.noCache,
      signal: session.signal,
      onWait: name => onMessage({ stream: `waiting for the locked cache ${name}, which another step uses\n` }),
    },
  )
  undo.use(used)
  const folders = new Map<CacheMount, string>()
  for (const [at, mount] of mounts.entries()) {
    const path = used.paths[at] ?? ''
    const cache = session.parts.mapped?.view(path) ?? path
    const isWhole = mount.from !== undefined || mount.source === '/'
    folders.set(mount, isWhole ? cache : await folderIn(cache, mount.source, session, undo))
  }
  return folders
}

/** A cache with `from` begins with the files that the mount names, and changes with them. */
function wantedCache(mount: CacheMount, namespace: string, { sources, checksums }: RunMountParts): WantedCache {
  const { id, formerId, from, owner, sharing } = mount
  const checksum = checksums.get(mount) ?? ''
  const name = namespace === '' ? formerId : `${namespace}/${formerId}`
  return {
    key: { id: `${namespace}/${id}`, base: owner ? `${owner.uid}:${owner.gid}:${owner.mode}${checksum}` : checksum },
    name: from === undefined ? name : `${name} of ${from} ${checksum.slice(0, CHECKSUM_DIGITS)}`,
    owner,
    sharing,
    fill: async path => owner ?? (from === undefined ? ROOT : sources.copy(mount, path)),
  }
}

/**
 * `source` of a mount without `from`. Another step may put a link in its place at any time, so the directory is opened
 * within the cache and mounted by its descriptor.
 */
async function folderIn(cache: string, source: string, session: BuildSession, undo: Cleanups): Promise<string> {
  const { parts, token, next } = session
  await using root = await ConfinedRoot.open(cache, { writable: false })
  await using found = await root.find(source, { follow: true }).catch(() => undefined)
  if (found?.stat.isDirectory() !== true) throw badMount(`${source} is no directory in the cache`)
  // Among the secrets, which the daemon's next start unmounts.
  const place = join(parts.root, 'secrets', `${token}-${next()}`)
  await mkdir(place, { recursive: true, mode: 0o700 })
  undo.defer(() => rmdir(place))
  parts.kernel.mounts.bind(found.path, place)
  undo.defer(() => parts.kernel.mounts.unmount(place))
  return place
}

async function scriptMount({ name, content }: Script, { scratch, next, parts }: BuildSession): Promise<StepMount> {
  const folder = join(scratch, `script-${next()}`)
  await mkdir(folder)
  await writeFile(join(folder, name), content)
  for (const path of [folder, join(folder, name)]) await chmod(path, 0o755)
  return { target: SCRIPT_FOLDER, source: parts.mapped?.view(folder) ?? folder, readOnly: true }
}
