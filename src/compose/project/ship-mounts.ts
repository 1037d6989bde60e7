import { readFileSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import { previewIdOf, withPreviewMark } from '../../api/swarm/labels/preview.ts'
import { CONFIG_BYTES_MAX, SECRET_BYTES_MAX } from '../../api/swarm/validate-blob-spec.ts'
import { isGitCrypt } from '../git-crypt.ts'
import type { Faults } from '../load/faults.ts'
import type { FileReferenceModel } from '../model-parts.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { ConfigModel, KeyPath, StackModel } from '../model.ts'
import { isSops } from '../sops/sops-document.ts'
import type { SopsFiles } from '../sops/sops-files.ts'
import { writePlain } from '../sops/write-plain.ts'
import { reporterAt, type Reporter } from './reporter.ts'
import { withConstraint } from './host-data.ts'
import { isPrivate, type TreeEntry } from './local-tree.ts'
import { nameForPath } from './names.ts'
import { decideMount, emptyShipment, type MountRules, type Shipment, type WrittenSource } from './relative-mounts.ts'
import type { DeployedCopies } from './written-mounts.ts'

const OBJECT_NAME_MAX = 64
const IMAGE_NAME_MAX = 40
/**
 * Total size limit for files sent as configs and secrets, which are in the managers' memory and in each request.
 * Further files become images.
 */
const INLINE_BYTES_MAX = 8 * 2 ** 20
/** Larger files of a mounted folder are not searched for signs of encryption. */
const SCANNED_BYTES_MAX = 64 * 1024
const PREVIEW_FILE = /compose\.preview\.ya?ml$/
const CONFIDENTIAL_NAME = /(^|\.)(env|htpasswd|key|p12|pfx|jks)(\.|$)|secret|password|credential/i

/** Files that must be stored as an image. Until then, mounts have `name` as their source. */
export interface ShippedFolder {
  readonly name: string
  /** The absolute path on this computer. */
  readonly source: string
  readonly entries: readonly TreeEntry[]
}
export interface StoredFolder {
  /** The reference of the image that holds the files. */
  readonly reference: string
  /** The path of the mounted file or folder in the image. */
  readonly subpath: string
}
export interface ShipOptions extends Omit<MountRules, 'mayBind' | 'written'> {
  readonly stack: string
  /** The id of the only node, if that is this computer. */
  readonly localNode?: string | undefined
  readonly emptyFolders?: DeployedCopies | undefined
  /** Absent: encrypted files are sent as they are. */
  readonly sops?: SopsFiles | undefined
}

/** Replaces relative bind mounts by configs, secrets and mounts of images. */
export class MountShipper {
  readonly #folders = new Map<string, ShippedFolder>()
  readonly #objects = { configs: new Map<string, ConfigModel>(), secrets: new Map<string, ConfigModel>() }
  /** By service: each remaining mount's original index under `volumes`, to locate errors in the Compose files. */
  readonly #origins = new Map<string, readonly number[]>()
  #inlineBytes = 0
  readonly #options: ShipOptions
  readonly #faults: Faults
  constructor(options: ShipOptions, faults: Faults) {
    this.#options = options
    this.#faults = faults
  }

  get folders(): readonly ShippedFolder[] {
    return [...this.#folders.values()]
  }

  /**
   * Returns the model with its relative mounts replaced. Refused mounts are left out.
   * @param written sources that services write to, whose read-only copies would go stale
   */
  ship(model: StackModel, written: readonly WrittenSource[]): StackModel {
    const mayBind = this.#options.localNode !== undefined
    const rules = { ...this.#options, mayBind, written }
    const services = Object.entries(model.services).map(
      entry => [entry[0], this.#shipServiceMounts(model, entry, rules)] as const,
    )
    return {
      ...model,
      placeOf: path => model.placeOf(this.#originalKeyPath(path)),
      services: Object.fromEntries(services),
      configs: { ...model.configs, ...Object.fromEntries(this.#objects.configs) },
      secrets: { ...model.secrets, ...Object.fromEntries(this.#objects.secrets) },
    }
  }

  #originalKeyPath(path: KeyPath): KeyPath {
    const [section, name = '', key, at] = path
    const isMount = section === 'services' && key === 'volumes' && typeof at === 'number'
    return isMount ? path.with(3, this.#origins.get(String(name))?.[at] ?? at) : path
  }

  #shipServiceMounts(
    model: StackModel,
    [name, service]: readonly [string, ServiceModel],
    rules: MountRules,
  ): ServiceModel {
    if (service.volumes?.some(({ relative }) => relative !== undefined) !== true) return service
    const volumes = new Map<number, MountModel>()
    let result = service
    for (const [at, mount] of service.volumes.entries()) {
      const path = ['services', name, 'volumes', at]
      const reporter = reporterAt(model, this.#faults, path)
      const mayBeEmpty = this.#options.emptyFolders?.get(name)?.includes(mount.target ?? '') ?? true
      const decided =
        (mayBeEmpty ? emptyShipment(mount, rules, reporter) : undefined) ?? decideMount(mount, rules, reporter)
      if (decided === 'keep') volumes.set(at, mount)
      else if (decided === 'bind') {
        const { relative: _, ...bind } = mount
        volumes.set(at, { ...bind, bind: { create_host_path: true, ...bind.bind } })
        result = withConstraint(result, `node.id==${this.#options.localNode}`)
      } else if (decided !== undefined) {
        const file = model.placeOf(path)?.file ?? ''
        const isFromProduction = previewIdOf(service.deploy?.labels) !== undefined && !PREVIEW_FILE.test(file)
        const inline = this.#asConfigOrSecret(decided, mount, reporter, isFromProduction)
        if (inline === undefined) {
          warnOfEncrypted(decided, reporter)
          volumes.set(at, this.#asImageMount(decided, mount, service))
        } else result = { ...result, [inline.kind]: [...(result[inline.kind] ?? []), inline.reference] }
      }
    }
    this.#origins.set(name, [...volumes.keys()])
    return { ...result, volumes: [...volumes.values()] }
  }

  /**
   * Sends a single file as a config, or as a secret if it looks confidential. Undefined if it must become an image: a
   * folder, an empty file or a large one.
   */
  #asConfigOrSecret(
    { path, tree }: Shipment,
    { target = '' }: MountModel,
    reporter: Reporter,
    isFromProduction: boolean,
  ): { readonly kind: 'configs' | 'secrets'; readonly reference: FileReferenceModel } | undefined {
    const [{ path: file, size = 0, mode = 0, uid, gid } = {}] = tree.entries
    if (file === undefined || size === 0 || size >= CONFIG_BYTES_MAX) return undefined
    const read = readFileSync(file)
    const plain = this.#decrypted(read, path, reporter, isFromProduction)
    const data = plain ?? read
    if (/^#!.*\r\n/.test(data.toString('latin1', 0, 256)))
      reporter.warn([], `${path} is a script with line ends of Windows, which Linux cannot run; save it with LF`)
    const isSecret =
      plain !== undefined ||
      isPrivate(mode) ||
      CONFIDENTIAL_NAME.test(posix.basename(path)) ||
      data.includes('PRIVATE KEY-----')
    const kind = isSecret ? 'secrets' : 'configs'
    const source = nameForPath(path, OBJECT_NAME_MAX - this.#options.stack.length - 1)
    if (!this.#objects[kind].has(source)) {
      const isLarge = (isSecret && size >= SECRET_BYTES_MAX) || this.#inlineBytes + size > INLINE_BYTES_MAX
      // A decrypted file never becomes an image, because images are stored on the nodes' disks.
      if (isLarge && plain === undefined) return undefined
      this.#inlineBytes += size
      this.#objects[kind].set(source, { file, data })
    }
    return { kind, reference: { source, target, uid: String(uid), gid: String(gid), mode } }
  }

  /** @param isFromProduction a preview inherits this mount from the production files, so it must not be decrypted */
  #decrypted(bytes: Buffer, path: string, reporter: Reporter, isFromProduction: boolean): Buffer | undefined {
    const { sops } = this.#options
    if (sops === undefined || !isSops(bytes)) return undefined
    const opened = isFromProduction
      ? "it has production's values; repeat the mount in the file for previews to share it"
      : sops.open(bytes)
    if (typeof opened !== 'string') return writePlain(opened, path)
    reporter.fault([], `cannot decrypt ${path}: ${opened}. To send it encrypted, make it a secret with "x-sops: false"`)
    return undefined
  }

  #asImageMount({ path, source, tree }: Shipment, { target = '' }: MountModel, service: ServiceModel): MountModel {
    const { entries, added } = withMountPoints(tree.entries, target, service)
    const plain = nameForPath([path, ...added].join(' '), IMAGE_NAME_MAX)
    const name = withPreviewMark(plain, previewIdOf(service.deploy?.labels))
    this.#folders.set(name, { name, source, entries })
    return { type: 'image', source: name, target, read_only: true }
  }
}

/** Files in an image are not decrypted, since an image is on the nodes' disks. */
function warnOfEncrypted({ path, tree }: Shipment, reporter: Reporter): void {
  const found = tree.entries.find(({ path: file, size }) => {
    const data = file === undefined || size > SCANNED_BYTES_MAX ? undefined : readFileSync(file)
    return data !== undefined && (isGitCrypt(data) || (data.includes('ENC[AES256_GCM,') && isSops(data)))
  })
  if (found !== undefined)
    reporter.warn(
      [],
      `${posix.join(path, found.name)} is encrypted, and is sent as it is: ` +
        'only a sops file that is mounted by itself is decrypted',
    )
}

/** Puts the references of stored images in place of the names of `ShippedFolder`s. */
export function withStoredFolders(model: StackModel, byName: ReadonlyMap<string, StoredFolder>): StackModel {
  const stored = (mount: MountModel): MountModel => {
    const found = mount.type === 'image' ? byName.get(mount.source ?? '') : undefined
    return found === undefined ? mount : { ...mount, source: found.reference, image: { subpath: found.subpath } }
  }
  const services = Object.entries(model.services).map(
    ([name, service]) =>
      [name, service.volumes === undefined ? service : { ...service, volumes: service.volumes.map(stored) }] as const,
  )
  return { ...model, services: Object.fromEntries(services) }
}

/**
 * Adds an empty folder or file as the mount point of each of the service's mounts below `target`, such as an uploads
 * volume inside a web root. The runtime cannot create mount points in a read-only mount.
 */
function withMountPoints(
  entries: readonly TreeEntry[],
  target: string,
  service: ServiceModel,
): { readonly entries: readonly TreeEntry[]; readonly added: readonly string[] } {
  const known = new Map(entries.map(entry => [entry.name, entry]))
  const added: string[] = []
  for (const [inner, isFile] of targetsOf(service)) {
    const parts = posix.relative(posix.resolve('/', target), posix.resolve('/', inner)).split('/')
    if (parts[0] === '..' || parts[0] === '') continue
    for (const depth of parts.keys()) {
      const [parent, name] = [parts.slice(0, depth).join('/'), parts.slice(0, depth + 1).join('/')]
      if (known.has(name) || known.get(parent)?.type !== 'directory') continue
      const type = isFile && depth === parts.length - 1 ? 'file' : 'directory'
      known.set(name, { name, type, size: 0, mtimeMs: 0, mode: 0o755, uid: 0, gid: 0 })
      added.push(name)
    }
  }
  return { entries: [...known.values()], added }
}

function targetsOf(service: ServiceModel): readonly (readonly [target: string, isFile: boolean])[] {
  const { volumes = [], tmpfs = [], configs = [], secrets = [] } = service
  return [
    ...volumes.map(({ target = '', source = '', relative }) => {
      const isFile = relative !== undefined && statSync(source, { throwIfNoEntry: false })?.isFile() === true
      return [target, isFile] as const
    }),
    ...tmpfs.map(text => [text.split(':')[0] ?? '', false] as const),
    ...configs.map(({ source = '', target = source }) => [target, true] as const),
    ...secrets.map(({ source = '', target = source }) => [posix.resolve('/run/secrets', target), true] as const),
  ]
}
