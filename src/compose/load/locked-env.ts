import { readDocument, SopsFault } from '../sops/sops-document.ts'
import type { EnvSources } from './environment.ts'

/** A `.env` that cannot be decrypted. */
export interface LockedEnv {
  readonly message: string
  /** @param lacks tests whether a variable is needed; called without a name if the file's names are unreadable */
  isNeededFor(lacks: (name?: string) => boolean): boolean
}

/**
 * Detects a `.env` that cannot be decrypted. The file is read implicitly, so it fails a load only if one of its values
 * is needed: `sops exec-env` may have set them all, or the file may only be meant to be sent as a secret.
 */
export function lockedEnv(path: string, { files, faults, decrypted }: EnvSources): LockedEnv | undefined {
  const text = files.text(path, faults)
  const bytes = Buffer.from(text ?? '')
  const message = decrypted.open(bytes, path)
  if (typeof message !== 'string') return undefined
  return { message, isNeededFor: lacks => namesIn(bytes)?.some(name => lacks(name)) ?? lacks() }
}

function namesIn(bytes: Uint8Array): readonly string[] | undefined {
  try {
    const { format, trees } = readDocument(bytes)
    return format === 'dotenv' ? trees.flatMap(({ entries }) => entries.map(([name]) => name)) : undefined
  } catch (error) {
    if (error instanceof SopsFault) return undefined
    throw error
  }
}
