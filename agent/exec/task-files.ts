import type { Config, Secret, Task } from '../../src/api/generated/objects.ts'
import type { FileTarget, SecretReference } from '../../src/api/generated/specs.ts'
import type { TemplateContext } from '../../src/api/swarm/template.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { expandPayload } from '../../src/api/swarm/payload-template.ts'
import { secretVariablesOf, variableOf, variableValue } from '../../src/api/swarm/secret-variables.ts'

/** A secret or config, as a file in a container. */
export interface TaskFile {
  /** Absolute path in the container. */
  readonly target: string
  readonly data: Uint8Array
  readonly uid: number
  readonly gid: number
  readonly mode: number
}

/** Stores the files on the host in memory. Real: src/platform/files/memory-files.ts. */
export interface TaskFileStore {
  /** Replaces a task's files. Resolves to their host paths, in order. */
  write(taskId: string, files: readonly TaskFile[]): Promise<readonly string[]>
  /** Removes all files of a task; idempotent. */
  remove(taskId: string): Promise<void>
}

export interface TaskSecretSource {
  secret(id: string): Secret | undefined
  config(id: string): Config | undefined
}

/**
 * The task's secrets and configs, with templates expanded: files, and variables as NAME=value.
 * @throws ShoalError `dependency-missing` (unavailable) until all have arrived from a manager, and those of
 * expandPayload() and variableValue()
 */
export function taskSecrets(
  task: Task,
  source: TaskSecretSource,
  context: TemplateContext,
): { readonly files: readonly TaskFile[]; readonly secretEnv: readonly string[] } {
  const container = task.spec?.container
  // A secret from a plugin for this task alone has both ids.
  const specOf = ({ secretId, secretName }: SecretReference): Secret['spec'] =>
    (source.secret(`${secretId}.${task.id}`) ?? source.secret(secretId) ?? missing('secret', secretName)).spec
  const secrets = (container?.secrets ?? [])
    .filter(ref => variableOf(ref) === undefined)
    .map(ref => ({ ref, spec: specOf(ref) }))
  const configs = (container?.configs ?? [])
    .filter(ref => !ref.runtime && ref.file !== undefined)
    .map(ref => ({ ref, spec: (source.config(ref.configId) ?? missing('config', ref.configName)).spec }))
  const plain = { secrets: dataByTarget(secrets), configs: dataByTarget(configs), variables: container?.env ?? [] }
  const values = secretVariablesOf(container).map(
    ref =>
      [
        ref.variable,
        variableValue(ref, expandPayload(`secret ${ref.secretName}`, specOf(ref), plain, context)),
      ] as const,
  )
  const granted = { ...plain, secretVariables: new Map(values) }
  const files = [
    ...secrets.map(({ ref, spec }) =>
      fileOf(
        ref.file,
        expandPayload(`secret ${ref.secretName}`, spec, granted, context),
        `/run/secrets/${ref.file?.name ?? ref.secretName}`,
      ),
    ),
    ...configs.map(({ ref, spec }) =>
      fileOf(
        ref.file,
        expandPayload(`config ${ref.configName}`, spec, granted, context),
        `/${ref.file?.name ?? ref.configName}`,
      ),
    ),
  ]
  return { files, secretEnv: values.map(([name, value]) => `${name}=${value}`) }
}

function dataByTarget(
  files: readonly {
    readonly ref: { readonly file?: FileTarget }
    readonly spec?: { readonly data: Uint8Array }
  }[],
): ReadonlyMap<string, Uint8Array> {
  return new Map(files.map(({ ref, spec }) => [ref.file?.name ?? '', spec?.data ?? new Uint8Array()]))
}

function fileOf(file: FileTarget | undefined, data: Uint8Array, relativeTarget: string): TaskFile {
  const target = file?.name.startsWith('/') === true ? file.name : relativeTarget
  return {
    target,
    data,
    uid: numeric(file?.uid),
    gid: numeric(file?.gid),
    mode: file?.mode ?? 0o444,
  }
}

function numeric(id: string | undefined): number {
  const text = id ?? ''
  if (!/^\d*$/.test(text))
    throw new ShoalError(
      'invalid-argument',
      'user-not-numeric',
      `uid and gid of secrets and configs must be numbers, not "${text}"`,
    )
  return Number(text)
}

function missing(kind: string, name: string): never {
  throw new ShoalError('unavailable', 'dependency-missing', `${kind} ${name} has not arrived on this node yet`)
}
