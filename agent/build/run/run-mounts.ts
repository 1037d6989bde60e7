import { chmod, chown, mkdir, rm, rmdir, lstat, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { Mount } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { toHost } from '../../kernel/id-mapping.ts'
import type { MappedFolders } from '../../engine/files/mapped-folders.ts'
import { MOUNT_POINTS } from '../../engine/files/overlay-changes.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import type { CacheMounts, CacheUse } from './cache-mounts.ts'
import { TAKES_ALL } from '../copy/copy-filter.ts'
import { copyTree } from '../copy/copy-tree.ts'
import type { RunMount } from './mount-option.ts'
import type { StepRoot } from '../step-root.ts'
import { treeChecksum } from '../copy/tree-checksum.ts'

export interface RunMountParts {
  readonly caches: CacheMounts
  /** Separates this build's caches from others of the same id; '' for none (BUILDKIT_CACHE_MOUNT_NS). */
  readonly cacheNamespace: string
  readonly mounts: Pick<KernelMounts, 'mount' | 'unmount' | 'attribute' | 'setAttribute' | 'makeNode'>
  /** Directory for the step's secrets; must not exist yet. */
  readonly secretsDirectory: string
  readonly readSecret: (id: string) => Promise<Uint8Array | undefined>
  readonly openAgent: BuildRequest['openAgent']
  /** Opens a writable source for this step: the context (undefined), a stage or an image. */
  readonly openRoot: (from: string | undefined) => Promise<StepRoot>
  readonly mapped: MappedFolders | undefined
}

/** Mounts of one RUN step. Dispose removes them. */
export interface PreparedMounts extends AsyncDisposable {
  readonly mounts: readonly Mount[]
  readonly env: readonly string[]
}

/** Digits of a base's checksum in the name of its cache. */
const CHECKSUM_DIGITS = 12
/** Options of the tmpfs for the secrets of one step. */
const SECRETS_TMPFS = 'nosuid,nodev,mode=0700,size=4m'

/** Prepares the sources of all mounts. @throws `no-such-secret`, `copy-failed` */
export async function prepareMounts(wanted: readonly RunMount[], parts: RunMountParts): Promise<PreparedMounts> {
  const undo: AsyncDisposable[] = []
  const dispose = async (): Promise<void> => {
    for (const one of undo.splice(0).reverse()) await one[Symbol.asyncDispose]()
  }
  const env: string[] = []
  let agents = 0
  const mounts: Mount[] = []
  try {
    for (const [index, mount] of wanted.entries()) {
      switch (mount.kind) {
        case 'tmpfs':
          mounts.push({
            Type: 'tmpfs',
            Target: mount.target,
            ...(mount.sizeBytes > 0 ? { TmpfsOptions: { SizeBytes: mount.sizeBytes } } : {}),
          })
          break
        case 'cache': {
          const use = await openCache(mount, parts)
          undo.push(use)
          const folder = mount.from === undefined ? await folderIn(use.path, mount.source) : use.path
          mounts.push({
            Type: 'bind',
            Source: parts.mapped?.view(folder) ?? folder,
            Target: mount.target,
            ReadOnly: mount.readOnly,
            BindOptions: { NonRecursive: true },
          })
          break
        }
        case 'bind': {
          const root = await parts.openRoot(mount.from)
          undo.push(root)
          const source = await resolveInRoot(root.root, mount.source)
          if ((await lstat(source).catch(() => undefined)) === undefined)
            throw new ShoalError(
              'invalid-argument',
              'bad-mount',
              `invalid --mount: ${mount.source} is not in ${mount.from ?? 'the build context'}`,
            )
          mounts.push({
            Type: 'bind',
            Source: source,
            Target: mount.target,
            ReadOnly: !mount.writable,
            BindOptions: { NonRecursive: true },
          })
          break
        }
        case 'ssh': {
          const agent = await parts.openAgent?.(mount.id)
          if (agent === undefined) {
            if (mount.required)
              throw new ShoalError(
                'invalid-argument',
                'no-such-agent',
                `no SSH key ${JSON.stringify(mount.id)} forwarded from the client; give it with: docker build --ssh ` +
                  mount.id,
              )
            break
          }
          undo.push(agent)
          const target = mount.target ?? `/run/buildkit/ssh_agent.${agents}`
          const owner = parts.mapped === undefined ? mount : toHost(parts.mapped.ids, mount)
          await chown(agent.path, owner.uid, owner.gid)
          await chmod(agent.path, mount.mode)
          if (agents++ === 0) env.push(`SSH_AUTH_SOCK=${target}`)
          mounts.push({ Type: 'bind', Source: agent.path, Target: target, BindOptions: { NonRecursive: true } })
          break
        }
        case 'secret': {
          const contents = await parts.readSecret(mount.id)
          if (contents === undefined) {
            if (mount.required)
              throw new ShoalError(
                'invalid-argument',
                'no-such-secret',
                `secret ${mount.id}: not found; give it with: shoal build --secret id=${mount.id},src=FILE`,
              )
            break
          }
          if (mount.env !== undefined) env.push(`${mount.env}=${Buffer.from(contents).toString()}`)
          if (mount.target === undefined) break
          if (!undo.some(one => one instanceof SecretFolder)) undo.push(await SecretFolder.open(parts))
          const path = join(parts.secretsDirectory, String(index))
          await writeFile(path, contents, { mode: 0o600 })
          const owner = parts.mapped === undefined ? mount : toHost(parts.mapped.ids, mount)
          await chown(path, owner.uid, owner.gid)
          await chmod(path, mount.mode)
          mounts.push({
            Type: 'bind',
            Source: path,
            Target: mount.target,
            ReadOnly: true,
            BindOptions: { NonRecursive: true },
          })
        }
      }
    }
    return { mounts, env, [Symbol.asyncDispose]: dispose }
  } catch (error) {
    await dispose()
    throw error
  }
}

/** The folder of a cache mount. A new one begins with the files that the mount names, and changes with them. */
async function openCache(
  mount: Extract<RunMount, { readonly kind: 'cache' }>,
  parts: RunMountParts,
): Promise<CacheUse> {
  const { id, sharing, from } = mount
  const name = parts.cacheNamespace === '' ? id : `${parts.cacheNamespace}/${id}`
  if (from === undefined) return parts.caches.use(name, sharing, mount)
  await using base = await parts.openRoot(from)
  const source = await resolveInRoot(base.root, mount.source)
  const found = await lstat(source).catch(() => undefined)
  if (found?.isDirectory() !== true)
    throw new ShoalError('invalid-argument', 'bad-mount', `invalid --mount: ${mount.source} is no directory in ${from}`)
  const checksum = (await treeChecksum(source, '', () => false)).slice(0, CHECKSUM_DIGITS)
  const owner = { uid: found.uid, gid: found.gid, mode: found.mode & 0o7777 }
  return await parts.caches.use(`${name} of ${from} ${checksum}`, sharing, owner, async path => {
    await copyTree(source, path, { mounts: parts.mounts, owner: undefined, mode: undefined, filter: TAKES_ALL })
  })
}

/** A directory in a cache: `source` of a mount without `from`. */
async function folderIn(cache: string, source: string): Promise<string> {
  const folder = await resolveInRoot(cache, source)
  if ((await lstat(folder).catch(() => undefined))?.isDirectory() === true) return folder
  throw new ShoalError('invalid-argument', 'bad-mount', `invalid --mount: ${source} is no directory in the cache`)
}

/** A tmpfs for secrets, so that they are never written to disk. */
class SecretFolder implements AsyncDisposable {
  readonly #parts: RunMountParts

  private constructor(parts: RunMountParts) {
    this.#parts = parts
  }

  static async open(parts: RunMountParts): Promise<SecretFolder> {
    await mkdir(parts.secretsDirectory, { recursive: true, mode: 0o700 })
    await parts.mounts.mount('tmpfs', parts.secretsDirectory, 'tmpfs', SECRETS_TMPFS)
    return new SecretFolder(parts)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.mounts.unmount(this.#parts.secretsDirectory)
    await rm(this.#parts.secretsDirectory, { recursive: true, force: true })
  }
}

/**
 * Removes the mount points that the runtime created from a step's changes: empty files and folders at these paths,
 * unless the image has them.
 * @param upper an overlay's upper directory, not mounted
 * @param layers directories below it, bottom first
 */
export async function removeMountPoints(
  upper: string,
  layers: readonly string[],
  targets: readonly string[],
): Promise<void> {
  const own = targets.flatMap(target => {
    const parts = target.slice(1).split('/')
    return parts.map((_part, at) => `/${parts.slice(0, at + 1).join('/')}`)
  })
  for (const path of [...new Set([...MOUNT_POINTS, ...own])].sort().reverse()) {
    const place = join(upper, path)
    if (await isThroughLink(upper, path)) continue
    const stat = await lstat(place).catch(() => undefined)
    if (
      stat === undefined ||
      (stat.isCharacterDevice() && stat.rdev === 0) ||
      (await isBelow(layers, path, stat.isDirectory()))
    )
      continue
    if (stat.isDirectory()) {
      if ((await readdir(place)).length === 0) await rmdir(place)
    } else if (
      stat.isCharacterDevice() ||
      (stat.isFile() && stat.size === 0) ||
      (stat.isSymbolicLink() && path === '/etc/mtab')
    )
      await rm(place)
  }
}

async function isThroughLink(upper: string, path: string): Promise<boolean> {
  const parts = path.slice(1).split('/').slice(0, -1)
  for (const [at] of parts.entries()) {
    const stat = await lstat(join(upper, ...parts.slice(0, at + 1))).catch(() => undefined)
    if (stat !== undefined && !stat.isDirectory()) return true
  }
  return false
}

/**
 * Whether the image has this path. Overlay copies a directory up when an entry in it changes, but never a file that is
 * only mounted over.
 */
async function isBelow(layers: readonly string[], path: string, isDirectory: boolean): Promise<boolean> {
  if (MOUNT_POINTS.includes(path) && !isDirectory) return false
  for (const layer of layers)
    if ((await lstat(join(layer, path)).catch(() => undefined))?.isDirectory() === isDirectory) return true
  return false
}
