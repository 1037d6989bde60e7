import { posix } from 'node:path'
import { badMount, readMountFields, type CacheSharing, type MountFields } from './mount-fields.ts'

export interface FileOwner {
  readonly uid: number
  readonly gid: number
  readonly mode: number
}

/** A RUN --mount with its defaults. Targets and sources are absolute. */
export type RunMount = BindMount | CacheMount | TmpfsMount | SecretMount | AgentMount

export interface BindMount {
  readonly kind: 'bind'
  readonly target: string
  readonly source: string
  /** Undefined for the build context. */
  readonly from: string | undefined
  readonly readOnly: boolean
}

export interface CacheMount {
  readonly kind: 'cache'
  readonly target: string
  readonly id: string
  /** Stage or image whose files a new cache begins with; undefined for none. */
  readonly from: string | undefined
  /** Directory in it, or in the cache itself. */
  readonly source: string
  readonly sharing: CacheSharing
  readonly readOnly: boolean
  /** With one, the cache begins as an empty directory of this owner. Each owner has a cache of its own. */
  readonly owner: FileOwner | undefined
  /** The id that versions up to 0.2 gave this mount. */
  readonly formerId: string
}

export interface TmpfsMount {
  readonly kind: 'tmpfs'
  readonly target: string
  /** 0 for the kernel's default. */
  readonly sizeBytes: number
  readonly readOnly: boolean
}

export interface SecretMount extends FileOwner {
  readonly kind: 'secret'
  /** Undefined for a variable only. */
  readonly target: string | undefined
  readonly env: string | undefined
  readonly id: string
  readonly required: boolean
}

/** Socket of the client's SSH agent with this id. */
export interface AgentMount extends FileOwner {
  readonly kind: 'ssh'
  readonly target: string
  readonly id: string
  readonly required: boolean
}

/**
 * Parses the values of RUN --mount, such as "type=cache,target=/x".
 * @param workdir base of relative targets, and the target of a mount without one
 * @throws `bad-mount` (invalid-argument)
 */
export function parseRunMounts(
  options: readonly string[],
  workdir: string,
  expand: (word: string) => string,
): readonly RunMount[] {
  let agents = 0
  return options.map(option => {
    const fields = readMountFields(option, expand)
    const { type, sharing } = fields
    if (sharing !== undefined && type !== 'cache') throw badMount(`invalid cache sharing set for ${type} mount`)
    if (type === 'secret') return secretMount(fields, workdir)
    return type === 'ssh' ? agentMount(fields, workdir, agents++) : folderMount(fields, workdir)
  })
}

function folderMount(fields: MountFields, workdir: string): RunMount {
  const { type, sizeBytes, readOnly = type === 'bind' } = fields
  const target = targetOf(fields.target, workdir)
  const source = posix.resolve('/', fields.source)
  const from = fields.from || undefined
  const given = (['mode', 'uid', 'gid'] as const).find(key => fields[key] !== undefined)
  if (type === 'cache') {
    const owner = given !== undefined && source === '/' ? ownerOf(fields, 0o755) : undefined
    const id = fields.id || clean(fields.target)
    const formerId = clean(fields.id || target)
    return { kind: type, target, id, from, source, sharing: fields.sharing ?? 'shared', readOnly, owner, formerId }
  }
  if (given !== undefined) throw badMount(`${given} not allowed for "${type}" type mounts`)
  return type === 'bind'
    ? { kind: type, target, source, from, readOnly }
    : { kind: 'tmpfs', target, sizeBytes, readOnly }
}

function secretMount(fields: MountFields, workdir: string): SecretMount {
  const { source, env, required } = fields
  if (fields.from !== '') throw badMount('secret mount should not have a from')
  if (source !== '' && fields.id !== '') throw badMount("both source and id can't be set")
  // Unlike BuildKit, the variable's name serves as the id too.
  const id = source || fields.id || posix.basename(fields.target) || env
  if (!id) throw badMount('invalid secret mount. one of source, target required')
  if (env === '' || env?.includes('=') === true) throw badMount(`invalid value for env: ${env}`)
  const file = fields.target || (env === undefined ? `/run/secrets/${posix.basename(id)}` : undefined)
  const target = file === undefined ? undefined : targetOf(file, workdir)
  return { kind: 'secret', target, env, id, required, ...ownerOf(fields, 0o400) }
}

function agentMount(fields: MountFields, workdir: string, index: number): AgentMount {
  if (fields.source !== '') throw badMount('ssh does not support source')
  const target = targetOf(fields.target || `/run/buildkit/ssh_agent.${index}`, workdir)
  const { id, required } = fields
  return { kind: 'ssh', target, id: id || 'default', required, ...ownerOf(fields, 0o600) }
}

function ownerOf({ uid = 0, gid = 0, mode }: MountFields, modeDefault: number): FileOwner {
  return { uid, gid, mode: (mode ?? modeDefault) & 0o777 }
}

function targetOf(path: string, workdir: string): string {
  const target = posix.resolve('/', workdir, path)
  if (target === '/') throw badMount('invalid mount target "/"')
  return target
}

function clean(path: string): string {
  return posix.normalize(path).replace(/(?<=.)\/$/, '')
}
