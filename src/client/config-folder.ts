import { existsSync, mkdirSync, readFileSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { decodeOrThrow } from '../base/text/decode-text.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import { replaceFileSync } from '../system/replace-file.ts'
import { variable, type Environment } from './environment.ts'

/** The keys of config.json that select a daemon; all others are preserved. */
export interface ClientConfig {
  readonly currentContext?: string
}

/** The docker CLI's configuration directory. */
export function configFolder(environment: Environment): string {
  const home = variable(environment, process.platform === 'win32' ? 'USERPROFILE' : 'HOME')
  return variable(environment, 'DOCKER_CONFIG') ?? join(home ?? homedir(), '.docker')
}

/**
 * Reads config.json; empty when the file is missing.
 * @throws ShoalError `bad-cli-config`
 */
export function readClientConfig(folder: string): ClientConfig {
  const path = join(folder, 'config.json')
  let text: string
  try {
    text = decodeOrThrow(readFileSync(path))
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return {}
    throw badConfig(path, cause)
  }
  return parseClientConfig(text, path)
}

/** Accepts an empty file, which some CI systems create. @throws ShoalError `bad-cli-config` */
export function parseClientConfig(text: string, source: string): ClientConfig {
  try {
    const json = text.replace(/^\uFEFF/, '')
    return json.trim() === '' ? {} : (JSON.parse(json) as ClientConfig)
  } catch (cause) {
    throw badConfig(source, cause)
  }
}

function badConfig(source: string, cause: unknown): ShoalError {
  const message = `${source} cannot be read: ${messageOf(cause)}; correct it or move it away`
  return new ShoalError('failed-precondition', 'bad-cli-config', message, { cause })
}

/** Writes config.json as the docker CLI does: readable by the user alone, atomically, and through a symbolic link. */
export function writeClientConfig(folder: string, config: object): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const name = join(folder, 'config.json')
  const path = existsSync(name) ? realpathSync(name) : name
  replaceFileSync(path, `${JSON.stringify(config, undefined, '\t')}\n`, { sync: false })
}
