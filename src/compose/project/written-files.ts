/** The single files that are sent read-only although they lack `:ro`, until a container is seen to write them. */
import { readFileSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import type { MountModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { isSops } from '../sops/sops-document.ts'
import { mapServices } from './map-services.ts'
import { constraintsOf, groupsOf, isGlobal, localVolumesOf, tiesOf } from './ties.ts'
import { isWritten, kindOf, needsSeveralNodes } from './written-mounts.ts'

/** The question mark is nginx's, whose entrypoint only tests whether it may write. */
const READ_ONLY = /read-only file system(?!\?)|\bEROFS\b/i
const DENIED = /permission denied|\bEACCES\b/i

export interface CopiedFile {
  readonly service: string
  /** The path as written in the Compose file. */
  readonly path: string
  /** The absolute path on this computer. */
  readonly source: string
  readonly target: string
}

export function copiedFilesOf({ services }: StackModel): readonly CopiedFile[] {
  return Object.entries(services).flatMap(([service, { volumes = [] }]) =>
    volumes.flatMap(mount => {
      const { source = '', target = '', relative, read_only: isReadOnly } = mount
      if (relative === undefined || isReadOnly === true || kindOf(source) !== 'file') return []
      return isWritten(mount, new Set()) ? [] : { service, path: relative.path, source, target }
    }),
  )
}

/** Treats the mounts of these files as if they had `:rw`. */
export function withWrittenFiles(model: StackModel, files: readonly CopiedFile[]): StackModel {
  const written = (mount: MountModel): MountModel =>
    mount.relative !== undefined && files.some(({ source }) => source === mount.source)
      ? { ...mount, relative: { ...mount.relative, asksToWrite: true } }
      : mount
  return mapServices(model, service =>
    service.volumes ? { ...service, volumes: service.volumes.map(written) } : service,
  )
}

/** Whether a line of a container's output says that it could not write the file. */
export function isRefusedWrite({ source, target }: CopiedFile, line: string): boolean {
  const paths = line.split(/[\s'"`‘’:,()[\]]+/).map(word => posix.normalize(word))
  if (!paths.some(path => path === target || target.endsWith(`/${path}`))) return false
  return READ_ONLY.test(line) || (DENIED.test(line) && losesWriters(source))
}

/**
 * Whether users who may write the file may not write its copy, which belongs to root. They are denied before the mount
 * counts. For a private file or a script, a denial is more likely about reading or running it.
 */
function losesWriters(source: string): boolean {
  const { mode, uid } = statSync(source)
  return (mode & 0o004) !== 0 && (uid !== 0 || (mode & 0o022) !== 0) && readFileSync(source).indexOf('#!/') !== 0
}

/**
 * Whether a volume can take the place of a file: its services can share a node, and it needs no decryption.
 * @param adapted the model with the volumes and constraints that were deployed
 * @param keyOf a service's key in `adapted`
 */
export function mayBecomeVolume(
  { source }: CopiedFile,
  model: StackModel,
  adapted: StackModel,
  keyOf: (name: string) => string,
): boolean {
  const users = Object.entries(model.services).filter(([, { volumes }]) =>
    volumes?.some(each => each.source === source),
  )
  if (users.some(([, service]) => isGlobal(service)) || needsSeveralNodes(model, source)) return false
  const settled = users
    .map(([name]) => keyOf(name))
    .filter(key => localVolumesOf(adapted, key).length + constraintsOf(adapted.services[key]).length > 0)
  const isTogether = groupsOf(tiesOf(adapted)).some(({ services }) => settled.every(key => services.includes(key)))
  return (settled.length <= 1 || isTogether) && !isSops(readFileSync(source))
}
