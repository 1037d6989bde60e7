import type { SecretReference } from '../../api/engine/swarm-json.ts'
import { PAUSE_AFTER_LABEL } from '../../api/swarm/labels/update-labels.ts'
import { secretNamedIn } from '../../api/engine/secret-address.ts'
import { missingSecretText, variableOfJson, variableTarget } from '../../api/swarm/secret-variables.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import type { Flags } from '../command/flag.ts'
import type { Input } from '../command/command.ts'
import { badUsage } from '../command/parse.ts'
import { environmentOf } from '../container/key-value-files.ts'
import { objectOf } from '../container/values.ts'
import { changeCapabilities } from './capabilities.ts'
import { getPath, setPath, type JsonObject } from './json-path.ts'
import { ENV_FLAG, LIST_FLAGS, type ListFlag, type ReferenceLookup } from './list-flags.ts'
import { GROUP_DEFAULTS, VALUE_FLAGS } from './value-flags.ts'

const CONTAINER = 'TaskTemplate.ContainerSpec'
const LOG_DRIVER = 'TaskTemplate.LogDriver'

/** The working directory and environment of a command line, and the lookup of names. */
export interface FlagSource {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly folder: string
  readonly lookup: ReferenceLookup
  readonly warn?: (message: string) => void
}

/**
 * Applies flags to a service spec. `create` and `update` differ only in the names of repeatable flags (--env;
 * --env-add, --env-rm).
 * @param spec changed in place
 * @throws ShoalError `bad-usage`
 */
export async function applyServiceFlags(
  spec: JsonObject,
  { flags, given }: Pick<Input<Flags>, 'flags' | 'given'>,
  source: FlagSource,
): Promise<void> {
  const all = (name: string): readonly string[] => (given.has(name) ? (flags[name] as readonly string[]) : [])
  for (const [prefix, path, defaults] of GROUP_DEFAULTS)
    if ([...given].some(name => name.startsWith(prefix)) && getPath(spec, path) == null)
      setPath(spec, path, { ...defaults })
  for (const [name, path] of VALUE_FLAGS) if (given.has(name)) setPath(spec, path, flags[name])
  if (flags['no-healthcheck'] === true) {
    if ([...given].some(name => name.startsWith('health-')))
      throw badUsage('--no-healthcheck cannot be combined with --health-…')
    setPath(spec, `${CONTAINER}.Healthcheck`, { Test: ['NONE'] })
  }
  const variables = environmentOf(all('env-file'), [...all('env'), ...all('env-add')], source)
  await changeVariables(spec, { added: variables, removed: all('env-rm'), source })
  for (const flag of LIST_FLAGS) {
    const added = [...all(flag.name), ...all(`${flag.name}-add`)]
    await changeList(spec, flag, { added, removed: all(`${flag.name}-rm`), source })
  }
  if (given.has('update-pause-after')) setPauseAfter(spec, flags['update-pause-after'] as number)
  if (given.has('cap-add') || given.has('cap-drop')) changeCapabilities(spec, all('cap-add'), all('cap-drop'))
  if (given.has('log-driver')) setPath(spec, `${LOG_DRIVER}.Options`, objectOf(all('log-opt')))
  else if (given.has('log-opt')) changeLogOptions(spec, all('log-opt'))
  if (given.has('credential-spec')) await setCredentialSpec(spec, flags['credential-spec'] as string, source.lookup)
}

/** A label, since the docker CLI would drop a field that it does not know. */
function setPauseAfter(spec: JsonObject, tasks: number): void {
  const { [PAUSE_AFTER_LABEL]: _, ...others } = (spec['Labels'] ?? {}) as JsonObject
  spec['Labels'] = tasks === 0 ? others : { ...others, [PAUSE_AFTER_LABEL]: String(tasks) }
}

interface Change {
  readonly added: readonly string[]
  readonly removed: readonly string[]
  readonly source: FlagSource
}

/** A variable is plain or a secret, and a new value of either kind replaces both. */
async function changeVariables(spec: JsonObject, { added, removed, source }: Change): Promise<void> {
  const nameOf = (entry: unknown): string => splitPair(String(entry))[0]
  const before = (getPath(spec, `${CONTAINER}.Secrets`) ?? []) as readonly SecretReference[]
  const secretNames = before.flatMap(reference => variableOfJson(reference) ?? [])
  await changeList(spec, ENV_FLAG, { added, removed: removed.filter(name => !secretNames.includes(name)), source })
  const entries = (getPath(spec, ENV_FLAG.path) ?? []) as readonly string[]
  const secrets = entries.filter(entry => added.includes(entry) && secretNamedIn(entry) !== undefined)
  const replaced = [...removed, ...added.map(nameOf)]
  const kept = before.filter(reference => !replaced.some(name => name === variableOfJson(reference)))
  if (secrets.length === 0 && kept.length === before.length) return
  const references = await Promise.all(
    secrets.map(entry => secretVariable(nameOf(entry), secretNamedIn(entry) ?? '', source)),
  )
  setPath(
    spec,
    ENV_FLAG.path,
    entries.filter(entry => !secrets.includes(entry)),
  )
  setPath(spec, `${CONTAINER}.Secrets`, [...kept, ...references])
}

async function secretVariable(variable: string, name: string, { lookup }: FlagSource): Promise<SecretReference> {
  try {
    return { File: variableTarget(variable), SecretID: await lookup('secret', name), SecretName: name }
  } catch (cause) {
    if (!hasCode(cause, 'no-such-object')) throw cause
    throw new ShoalError('not-found', 'no-such-object', missingSecretText(variable, name), { cause })
  }
}

async function changeList(spec: JsonObject, flag: ListFlag, { added, removed, source }: Change): Promise<void> {
  if (added.length === 0 && removed.length === 0) return
  const warnUnless = (isFound: boolean, text: string): void => {
    const rule = flag.key === undefined ? '' : `; it takes the ${flag.key}`
    if (!isFound) source.warn?.(`Warning: --${flag.name}-rm ${text} matches nothing${rule}`)
  }
  if (flag.isMap === true) {
    const before = Object.entries((getPath(spec, flag.path) ?? {}) as JsonObject)
    for (const text of removed)
      warnUnless(
        before.some(([name]) => name === text),
        text,
      )
    const kept = before.filter(([name]) => !removed.includes(name))
    return setPath(spec, flag.path, { ...Object.fromEntries(kept), ...objectOf(added) })
  }
  const { keyOf = String, isMeant = (item, text) => keyOf(item) === text } = flag
  const reading = { flag: flag.name, ...source }
  const items = (await Promise.all(added.map(async text => (await flag.read?.(text, reading)) ?? [text]))).flat()
  const gone = await Promise.all(
    removed.map(async text => {
      const id =
        flag.reference === undefined ? undefined : await source.lookup(flag.reference, text).catch(() => undefined)
      return (item: unknown): boolean => isMeant(item, text, id)
    }),
  )
  const keys = new Set(items.map(keyOf))
  const before = (getPath(spec, flag.path) ?? []) as readonly unknown[]
  gone.forEach((isGone, at) => warnUnless(before.some(isGone), removed[at] ?? ''))
  const kept = before.filter(item => !keys.has(keyOf(item)) && !gone.some(isGone => isGone(item)))
  setPath(spec, flag.path, [...kept, ...lastOfEach(items, keyOf)])
}

function lastOfEach(items: readonly unknown[], keyOf: (item: unknown) => string): readonly unknown[] {
  return [...new Map(items.map(item => [keyOf(item), item])).values()]
}

/** Without --log-driver, the options of the current driver change. */
function changeLogOptions(spec: JsonObject, options: readonly string[]): void {
  const before = getPath(spec, `${LOG_DRIVER}.Options`) as JsonObject | undefined
  setPath(spec, `${LOG_DRIVER}.Options`, { ...before, ...objectOf(options) })
}

async function setCredentialSpec(spec: JsonObject, text: string, lookup: ReferenceLookup): Promise<void> {
  const [, scheme = '', name = ''] = /^(config|file|registry):\/\/(.+)$/.exec(text) ?? []
  if (text !== '' && name === '')
    throw badUsage(
      `invalid argument "${text}" for "--credential-spec" flag: it must be config://…, file://… or registry://…`,
    )
  const value = scheme === 'config' ? await lookup('config', name) : name
  const place = (kind: string): string => (scheme === kind ? value : '')
  setPath(
    spec,
    `${CONTAINER}.Privileges.CredentialSpec`,
    text === '' ? null : { Config: place('config'), File: place('file'), Registry: place('registry') },
  )
  if (scheme !== 'config') return
  const configs = (getPath(spec, `${CONTAINER}.Configs`) ?? []) as readonly unknown[]
  setPath(spec, `${CONTAINER}.Configs`, [...configs, { Runtime: {}, ConfigID: value, ConfigName: name }])
}
