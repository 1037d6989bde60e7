import type { Instruction } from '../dockerfile/instruction.ts'
import type { ImageConfig } from '../../src/api/engine/engine-json.ts'
import type { CopyPlan } from './copy/copy-step.ts'
import type { RunPlan } from './run/run-step.ts'
import type { BuildSession } from './build-session.ts'
import { keyOf, type Tree } from './solver/tree.ts'

type RunInstruction = Extract<Instruction, { readonly kind: 'run' }>

/** Digest of everything that a RUN step depends on. A changed label or port reruns nothing. */
export function runKey(
  parent: Tree,
  { network, security }: RunInstruction,
  plan: RunPlan,
  given: {
    readonly config: ImageConfig
    readonly hostConfig: BuildSession['request']['hostConfig']
    /** Keys of the files that are mounted. */
    readonly mounts: readonly string[]
    /** Another architecture than this host's: programs see it, also where all files are the same. */
    readonly foreign?: string | undefined
  },
): string {
  const { Env, User, WorkingDir, Volumes } = given.config
  return keyOf(
    parent.key,
    'run',
    plan.createdBy,
    plan.command,
    Env ?? [],
    User ?? '',
    WorkingDir ?? '',
    Object.keys(Volumes ?? {}),
    network ?? given.hostConfig.NetworkMode ?? '',
    security,
    given.hostConfig.ExtraHosts ?? [],
    given.mounts,
    ...(given.foreign === undefined ? [] : [given.foreign]),
  )
}

/** The text of a COPY or ADD in the history has the checksum of its files. */
export function copyKey(parent: Tree, { createdBy, instruction, destination }: CopyPlan): string {
  const { kind, exclude, parents, unpack, checksum, sources } = instruction
  return keyOf(
    parent.key,
    kind,
    createdBy.slice(createdBy.indexOf('#(nop)')),
    destination,
    exclude,
    unpack ?? '',
    checksum ?? '',
    parents ? sources : [],
  )
}

/** @param user owner of a new directory; '' for root */
export function workdirKey(parent: Tree, path: string, user = ''): string {
  return keyOf(parent.key, 'workdir', path, ...(user === '' ? [] : [user]))
}
