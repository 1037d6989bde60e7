import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { decodeText } from '../../base/text/decode-text.ts'
import { messageOf } from '../../base/errors.ts'
import type { Environment } from '../load/environment.ts'
import { shellWords } from '../load/keys/words.ts'

/** A user's private age keys. */
export interface Identities {
  readonly keys: readonly string[]
  /** For messages: where the keys are from, or where they were looked for. */
  readonly places: readonly string[]
  /** Errors from reading the key sources, for messages. */
  readonly notes: readonly string[]
}
/** @returns the program's output */
export type RunKeyCommand = (words: readonly string[]) => Promise<Uint8Array>

/** @param place names the source in messages */
export function identitiesIn(text: string, place: string): Identities {
  const content = text.replace(/^\s*#.*$/gm, '')
  const keys = content.match(/AGE-SECRET-KEY-(?:PQ-)?1[0-9A-Z]+/g) ?? []
  const note = /^age-encryption\.org\/|BEGIN AGE ENCRYPTED FILE/.test(content)
    ? 'is protected by a passphrase; set SOPS_AGE_KEY_CMD to "age -d FILE"'
    : content.includes('AGE-PLUGIN-')
      ? 'has a key of a plugin, which is not supported'
      : keys.length === 0 && content.trim() !== ''
        ? 'has no text that begins with AGE-SECRET-KEY-1'
        : undefined
  return { keys, places: [place], notes: note === undefined ? [] : [`${place} ${note}`] }
}

/** The keys of all places where sops looks for them. */
export async function findIdentities(
  environment: Environment,
  run?: RunKeyCommand,
  platform = process.platform,
): Promise<Identities> {
  const { SOPS_AGE_KEY: key = '', SOPS_AGE_KEY_FILE: file, SOPS_AGE_KEY_CMD: command } = environment
  const defaultPath = defaultFile(environment, platform)
  const found = [
    identitiesIn(key, 'SOPS_AGE_KEY'),
    file ? await read('SOPS_AGE_KEY_FILE', () => readFileSync(file)) : identitiesIn('', 'SOPS_AGE_KEY_FILE'),
    ...(command && run !== undefined ? [await read('SOPS_AGE_KEY_CMD', async () => run(wordsOf(command)))] : []),
    ...(defaultPath === undefined ? [] : [await read(defaultPath, () => readFileSync(defaultPath), true)]),
  ]
  const sourcesWithKeys = found.filter(({ keys }) => keys.length > 0)
  return {
    keys: sourcesWithKeys.flatMap(({ keys }) => keys),
    places: (sourcesWithKeys.length > 0 ? sourcesWithKeys : found).flatMap(({ places }) => places),
    notes: found.flatMap(({ notes }) => notes),
  }
}

async function read(place: string, bytes: () => Uint8Array | Promise<Uint8Array>, isOptional = false) {
  try {
    const data = await bytes()
    const text = decodeText(data)
    return identitiesIn(typeof text === 'string' ? text : Buffer.from(data).toString('latin1'), place)
  } catch (error) {
    const isAbsent = isOptional && (error as NodeJS.ErrnoException).code === 'ENOENT'
    // Redact the key, in case the user set SOPS_AGE_KEY_FILE to the key itself.
    const reason = messageOf(error).replace(/AGE-SECRET-KEY-[\w-]+/g, '(a key, which belongs in SOPS_AGE_KEY)')
    return { keys: [], places: [place], notes: isAbsent ? [] : [`${place}: ${reason}`] }
  }
}

function wordsOf(command: string): readonly string[] {
  const words = shellWords(command)
  if (typeof words === 'string') throw new SyntaxError(words)
  return words
}

function defaultFile({ XDG_CONFIG_HOME, HOME, APPDATA }: Environment, platform: string): string | undefined {
  const configFolder = platform === 'darwin' ? 'Library/Application Support' : '.config'
  const folder = platform === 'win32' ? APPDATA : XDG_CONFIG_HOME || (HOME && join(HOME, configFolder))
  return folder ? join(folder, 'sops', 'age', 'keys.txt') : undefined
}
